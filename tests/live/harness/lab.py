"""A real cluster on loopback: a DCS, and nodes of a released Patroni with PostgreSQL.

As root, Patroni and PostgreSQL run as the user postgres. Patroni's releases are kept below Cargo's target folder.
"""
import functools
import grp
import itertools
import json
import os
import pathlib
import pwd
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable

from harness import programs as installed
from harness.network import Loopback
from harness.patroni import BaseCluster, BaseMember
from harness.servers import LIVE, SECRET, Etcd, Etcd2, end, wait_for

# Patroni takes no shorter ttl.
TTL_SECONDS = 20
LOOP_WAIT_SECONDS = 2
# How long an election may take: the leader key expires, everybody looks for it, the winner promotes.
ELECTION_SECONDS = TTL_SECONDS + 10 * LOOP_WAIT_SECONDS
# The leader's role has had several names; the last one is that of a standby cluster.
LEADING = ('master', 'primary', 'standby_leader')
RUNNING = ('running', 'streaming')


class Lab(BaseCluster):
    """A running cluster `demo` with the nodes pg1, pg2, …

    `mode` is that of `synchronous_mode`: off, on or quorum; `tags` and `sites` are by node, `settings` dynamic ones. With a `network`
    each node has a host of its own. A `store` is used in place of one etcd. `postgresql` is a major version. Sites need Patroni 5.
    """
    scope = 'demo'
    prefix = f'/service/{scope}/'

    def __init__(self, servers, release, mode='off', nodes=3, dcs='etcd3', tags=None, settings=None, network=None, store=None,
                 scope=None, postgresql=None, sites=None):
        self.servers, self.release = servers, release
        if scope:
            self.scope, self.prefix = scope, f'/service/{scope}/'
        self.programs = installed.postgresql(postgresql) if postgresql else programs()
        self.environment = environment(release)
        self.owner = owner()
        self.folder = self.make_folder(pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix=f'lab-{release}-')))
        self.network = network
        # What was done to it and what was refused, each with its time, in the words of tests/drivers/simulation.
        self.notes = []
        etcd = store or Etcd(servers, host=(network or Loopback).address)
        self.store = Etcd2(etcd) if dcs == 'etcd' else etcd
        self.settings = {
            'ttl': TTL_SECONDS, 'loop_wait': LOOP_WAIT_SECONDS, 'retry_timeout': 5, 'maximum_lag_on_failover': 1 << 20,
            'synchronous_mode': {'off': False, 'on': True}.get(mode, mode),
            'postgresql': {'use_pg_rewind': True, 'use_slots': True, 'parameters': {
                'max_connections': 40, 'shared_buffers': '16MB', 'wal_keep_size': '64MB'}},
            **(settings or {})}
        self.nodes = {}
        for number in range(1, nodes + 1):
            name = f'pg{number}'
            self.nodes[name] = Node(self, name, (tags or {}).get(name, {}), (sites or {}).get(name))
        first, *others = self.nodes.values()
        first.start()
        wait_for(lambda: self.leader() == first.name and first.status().get('state') in RUNNING, 'the first leader', 240)
        for node in others:
            node.start()
        self.wait_until_healthy()

    def note(self, *words):
        self.notes.append((time.monotonic(), ' '.join(map(str, words))))

    def make_folder(self, path):
        path.mkdir(exist_ok=True)
        path.chmod(0o755)
        if self.owner:
            os.chown(path, self.owner['user'], self.owner['group'])
        return path

    @property
    def configuration(self):
        """Of a node: the way to the cluster."""
        return next(iter(self.nodes.values())).configuration

    def keys(self):
        return self.store.keys(self.prefix)

    def leader(self):
        return self.keys().get('leader')

    def request(self):
        """The pending change of leader; empty if there is none, as Patroni itself empties the key."""
        return json.loads(self.keys().get('failover') or '{}')

    def ctl(self, *arguments):
        """Runs patronictl."""
        return subprocess.run([self.environment / 'bin' / 'patronictl', '-c', self.configuration, *arguments], cwd='/',
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300,
                              env={**os.environ, 'COLUMNS': '180', 'LC_ALL': 'C.UTF-8', **self.store.variables()})

    def set(self, **settings):
        """Changes the dynamic configuration, as patronictl would; `None` removes a key."""
        self.note('set', json.dumps(settings))
        changed = {**json.loads(self.keys()['config']), **settings}
        self.store.put(self.prefix + 'config', json.dumps({name: value for name, value in changed.items() if value is not None}))

    def wait_until_healthy(self):
        """Until the leader leads, all that run stream from it, and /sync says what it has to, twice in a row."""
        def twice():
            return not self.ailment() and not (time.sleep(1) or self.ailment())
        self.wait_for_health(twice, 240)

    def count_loops(self, count: int) -> Callable[[], bool]:
        """A condition that holds once each running node has read the DCS in so many more seconds, and so has run as many HA loops."""
        seen = {node: {node.status().get('dcs_last_seen'), None} for node in self.nodes.values() if node.runs()}
        wanted = {node: len(times) + count for node, times in seen.items()}

        def have_passed() -> bool:
            for node, times in seen.items():
                times.add(node.status().get('dcs_last_seen'))
            return all(wanted[node] <= len(times) for node, times in seen.items())
        return have_passed

    def recover(self):
        """Like `wait_until_healthy`; each member that does not find back by itself gets a new copy, as from an operator."""
        for _ in self.nodes:
            try:
                wait_for(lambda: not self.ailment(), 'a healthy cluster', 90)
                return
            except TimeoutError:
                name = (self.ailment() or 'nobody').split()[0]
                if name in self.nodes:
                    self.note('reinit', name)
                    self.nodes[name].ask('POST', '/reinitialize', {'force': True})
        self.wait_until_healthy()

    def ailment(self):
        """What is not as it should be; `None`: nothing."""
        keys = self.keys()
        running = [node for node in self.nodes.values() if node.runs()]
        leader = self.nodes.get(keys.get('leader'))
        if leader not in running:
            return 'there is no leader'
        if self.request():
            return 'a change of leader is pending'
        members = {name: json.loads(keys.get(f'members/{name}', '{}')) for name in self.nodes}
        status = leader.status()
        if status.get('role') not in LEADING or members[leader.name].get('role') not in LEADING:
            return f'{leader.name} does not lead yet'
        for node in running:
            own, told = node.status(), members[node.name]
            if own.get('state') not in RUNNING or told.get('state') not in RUNNING:
                return f'{node.name} does not run'
            if own.get('timeline') != status.get('timeline') or told.get('timeline') not in (None, status.get('timeline')):
                return f'{node.name} is on another timeline'
            if told.get('tags', {}) != node.tags:
                return f'the tags of {node.name} are not known yet'
            upstream = self.nodes.get(node.tags.get('replicatefrom'))
            upstream = upstream if upstream in running else leader
            if node is not leader and (node.name not in upstream.standbys() or own.get('role') in LEADING):
                return f'{node.name} does not stream'
        return self.ailment_of_sync(keys, leader, running)

    def ailment_of_sync(self, keys, leader, running):
        config = json.loads(keys['config'])
        mode, count = config.get('synchronous_mode'), config.get('synchronous_node_count', 1)
        sync = json.loads(keys.get('sync') or '{}')
        standbys = [name for name in (sync.get('sync_standby') or '').split(',') if name]
        if not mode:
            return '/sync is not empty yet' if standbys else None
        able = [node for node in running if node is not leader and not node.tags.get('nosync')]
        able = chosen_by_site(config, leader, able)
        voters = [node for node in able if not node.tags.get('nofailover')]
        wanted = len(voters) if mode == 'quorum' else min(count, len(able))
        is_steady = mode != 'quorum' or sync.get('quorum') == max(0, len(standbys) - count)
        if sync.get('leader') != leader.name or len(standbys) < wanted or not is_steady:
            return '/sync is not steady'
        in_wrong_site = [node for node in running if node.name in standbys and node.site not in {it.site for it in able}]
        if leader.site and (in_wrong_site or len(able) < len(standbys)):
            return '/sync still names a standby of the wrong site'
        if not {node.name for node in running} >= set(standbys):
            return '/sync names a node that is down'
        return None


class Node(BaseMember):
    """Patroni with its PostgreSQL."""
    rest_seconds = 120

    def __init__(self, lab, name, tags, site=None):
        self.lab, self.name, self.tags, self.site = lab, name, tags, site
        self.folder = lab.make_folder(lab.folder / name)
        self.data, self.log = self.folder / 'data', self.folder / 'patroni.log'
        self.host = lab.network.host() if lab.network else Loopback()
        self.rest, self.postgres = (f'{self.host.address}:{lab.servers.free_port()}' for _ in range(2))
        self.configuration = self.folder / 'patroni.yml'
        # `is_down`: on purpose, for now.
        self.process, self.is_down = None, False
        # What is installed there, and further settings of its REST API.
        self.environment, self.programs, self.restapi = lab.environment, lab.programs, {}
        self.configure()

    def configure(self, rest=None, **sections):
        """Writes its configuration, with another address of the REST API than its own, or further sections."""
        def user(name):
            return {'username': name, 'password': SECRET}
        # JSON is YAML.
        self.configuration.write_text(json.dumps({
            'scope': self.lab.scope, 'name': self.name, **({'site': self.site} if self.site else {}),
            'restapi': {'listen': self.rest, 'connect_address': rest or self.rest, **self.restapi},
            **sections,
            **self.lab.store.section_of(self),
            'bootstrap': {'dcs': self.lab.settings, 'initdb': [{'encoding': 'UTF8'}, {'locale': 'C.UTF-8'}, 'data-checksums']},
            'postgresql': {
                'listen': self.postgres, 'connect_address': self.postgres, 'data_dir': str(self.data),
                'bin_dir': str(self.programs), 'pgpass': str(self.folder / 'pgpass'), 'basebackup': {'checkpoint': 'fast'},
                'authentication': {'superuser': user('postgres'), 'replication': user('replicator'), 'rewind': user('rewinder')},
                'pg_hba': ['local all all trust', 'host replication replicator all md5', 'host all all all md5'],
                'parameters': {'unix_socket_directories': str(self.folder)}},
            'tags': self.tags}, indent=1))

    def start(self):
        environment = {'PATH': f'{self.programs}:/usr/bin:/bin', 'HOME': str(self.folder), 'LC_ALL': 'C.UTF-8',
                       'PYTHONUNBUFFERED': '1', **self.lab.store.variables()}
        self.lab.note('start', self.name)
        command = [self.environment / 'bin' / 'patroni', self.configuration]
        owner = self.lab.owner
        if self.lab.network:
            command, owner = [*self.host.inside('postgres'), *command], {}
        self.process = self.lab.servers.start(command, self.log, lambda _: self.kill(), cwd=self.folder, env=environment, **owner)

    def tag(self, **tags):
        """Gives it other tags, and waits until the others know."""
        self.tags = tags
        self.reload()
        self.lab.wait_until_healthy()

    def reload(self, **changes):
        """Changes its configuration; see `configure`."""
        self.configure(**changes)
        owners = [node.name for node in self.lab.nodes.values() if node.rest == changes.get('rest', self.rest)]
        self.lab.note('tag', self.name, json.dumps(self.tags))
        self.lab.note('announce', self.name, *owners)
        self.lab.note('watchdog', self.name, changes.get('watchdog', {}).get('device'))
        self.process.send_signal(signal.SIGHUP)

    def shut_down(self):
        self.lab.note('stop', self.name)
        end(self.process, signal.SIGTERM)

    def kill(self):
        """Ends Patroni and PostgreSQL as a crash would."""
        self.lab.note('crash', self.name)
        if self.process:
            end(self.process)
        if postmaster := self.postmaster():
            os.kill(postmaster, signal.SIGKILL)
            wait_for(lambda: not self.postmaster(), 'the death of a postmaster')

    def postmaster(self):
        """Its process id while it lives."""
        try:
            pid, folder = (self.data / 'postmaster.pid').read_text().split('\n')[:2]
            state = re.search(r'^State:\s+(\S)', pathlib.Path(f'/proc/{pid}/status').read_text(), re.MULTILINE)[1]
        except (OSError, ValueError):
            return None
        return int(pid) if folder == str(self.data) and state not in 'ZX' else None

    def standbys(self):
        """Who streams from it."""
        rows = self.status().get('replication', [])
        return {row.get('application_name') for row in rows if row.get('state') == 'streaming'}


def chosen_by_site(config: dict, leader: Node, standbys: list[Node]) -> list[Node]:
    """The standbys that `synchronous_cross_site` lets be synchronous in a cluster with at most two sites."""
    if not leader.site:
        return standbys
    cross_site, count = config.get('synchronous_cross_site'), config.get('synchronous_node_count', 1)
    local = [node for node in standbys if node.site == leader.site]
    remote = [node for node in standbys if node.site not in (None, leader.site)]
    if cross_site == 'balanced' and config['synchronous_mode'] != 'quorum':
        in_turns = itertools.chain.from_iterable(itertools.zip_longest(remote, local))
        return [node for node in in_turns if node][:count]
    first, fallback = {
        'local_only': (local, []), 'prefer_local': (local, remote),
        'remote_only': (remote, []), 'prefer_remote': (remote, local)}.get(cross_site, (standbys, []))
    return first + fallback[:max(0, count - len(first))]


@functools.cache
def environment(release):
    """The Python environment with this release."""
    folder = installed.folder()
    subprocess.run([LIVE / 'setup.sh', folder, release], check=True)
    return folder / release


@functools.cache
def programs():
    """Where the newest PostgreSQL is."""
    found = pathlib.Path('/usr/lib/postgresql').glob('*/bin/postgres')
    return max(found, key=lambda path: int(path.parts[4])).parent


def owner():
    """Arguments of `Popen`: PostgreSQL does not run as root."""
    if os.geteuid() != 0:
        return {}
    user = pwd.getpwnam('postgres')
    groups = [group.gr_gid for group in grp.getgrall() if user.pw_name in group.gr_mem]
    return {'user': user.pw_uid, 'group': user.pw_gid, 'extra_groups': groups}
