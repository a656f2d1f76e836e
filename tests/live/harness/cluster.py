"""A cluster to break. Each member has its own network namespace, and its own file system in memory."""
import contextlib
import copy
import functools
import json
import os
import re
import select
import shutil
import signal
import subprocess
import time

from harness.lab import environment, owner
from harness.network import Network, run
from harness.patroni import BaseCluster, BaseMember
from harness.programs import postgresql
from harness.servers import SECRET, Etcd, Servers, end, wait_for

DISK = '1g'
SETTINGS = {'ttl': 20, 'loop_wait': 2, 'retry_timeout': 5, 'maximum_lag_on_failover': 1 << 20,
            'postgresql': {'use_pg_rewind': True, 'use_slots': True, 'parameters': {'max_connections': 40, 'shared_buffers': '16MB'}}}
HBA = ['local all all trust', 'host replication replicator all md5', 'host all all all md5']
# With the defaults, a busy machine causes elections in etcd.
ETCD_TIMEOUTS = ['--heartbeat-interval', 250, '--election-timeout', 2000]
QUIET_LOOP = r'no action\. I am'
# What an operator answers to the questions of patronictl. Any other question gets its default.
ANSWERS = {r'\[y/N\]: $': 'y', r'confirm the cluster name to remove: $': 'demo', r'"Yes I am aware": $': 'Yes I am aware', r'\]: $': ''}


def assign(tree, changes):
    """Sets values by their dotted paths. `None` removes a key."""
    for path, value in changes.items():
        *parents, last = path.split('.')
        branch = functools.reduce(lambda node, key: node.setdefault(key, {}), parents, tree)
        if value is None:
            branch.pop(last, None)
        else:
            branch[last] = copy.deepcopy(value)


def yaml(tree, indent=''):
    def entry(key, value):
        if isinstance(value, dict) and value:
            return f'{indent}{key}:\n{yaml(value, indent + "  ")}'
        if isinstance(value, list) and value:
            return f'{indent}{key}:\n' + ''.join(f'{indent}  - {json.dumps(item)}\n' for item in value)
        return f'{indent}{key}: {json.dumps(value)}\n'
    return ''.join(entry(*item) for item in tree.items())


class Log:
    """A log file, from the last cut on."""

    def __init__(self, path):
        self.path, self.offset = path, 0

    def cut(self):
        self.offset = self.path.stat().st_size if self.path.exists() else 0

    def text(self):
        return self.path.read_bytes()[self.offset:].decode(errors='replace') if self.path.exists() else ''


class Cluster(BaseCluster):
    """The cluster `demo`. `primary` and `replica` are the members that had these roles when the fault began."""
    # The names of the programs that may stream from a healthy leader, beside the members.
    subscribers = frozenset()

    def __init__(self, setup, members, etcd_on_members=False, network=None):
        self.setup, self.servers = setup, Servers()
        self.environment, self.programs = environment(setup[0]), postgresql(setup[1])
        self.folder = self.servers.folder
        self.folder.chmod(0o755)
        self.network = network or Network(self.servers)
        hosts = [self.network.host() for _ in range(members)]
        if etcd_on_members:
            self.etcd = Etcd(self.servers, members, namespaces=hosts, options=lambda _: ETCD_TIMEOUTS)
        else:
            self.etcd = Etcd(self.servers, host=self.network.address)
        self.members = [self.new_member(f'pg{number}', host) for number, host in enumerate(hosts, 1)]
        self.primary, self.replica = self.members[0], self.members[-1]
        self.ctl_section, self.is_reusable = self.etcd.section, True
        self.forget()

    def new_member(self, name, host):
        return Member(self, name, host)

    def forget(self):
        # Commands with their output, further files for the ticket, and what has to hold after the fix.
        self.transcript, self.attachments, self.goals, self.etcd_log = [], {}, [], None
        # What a correct fix may leave behind.
        self.may_be_down, self.may_wait_for_restart = None, False

    def close(self):
        self.servers.close()

    def wait(self, condition, seconds=50):
        return wait_for(condition, condition.__doc__ or 'a state of the cluster', seconds)

    def boot(self):
        self.primary.boot()
        for member in self.members[1:]:
            member.start()
        self.wait_until_healthy()

    def begin(self):
        """Cuts the logs, so that they begin with a quiet loop of each member."""
        self.forget()
        self.primary = self.leader()
        self.replica = next(member for member in self.members if member is not self.primary)
        for member in self.members:
            member.patroni_log.cut()
            member.postgresql_log.cut()
        self.loop()

    def loop(self, count=1):
        """Waits until each running member has logged this many more quiet loops."""
        for condition in [member.says_again(QUIET_LOOP, count) for member in self.members if member.runs()]:
            self.wait(condition)

    def linger(self):
        """Waits until each member has logged how it reacts. A member that hangs or has exited logs nothing."""
        conditions = {member: member.says_again(r'\d (INFO|WARNING|ERROR): ') for member in self.members}
        with contextlib.suppress(TimeoutError):
            self.wait(lambda: all(not member.runs() or condition() for member, condition in conditions.items()), 3)

    def is_as_new(self):
        """Restores the configurations, and says whether the next fault can use this cluster."""
        if not self.is_reusable or self.may_wait_for_restart:
            return False
        for member in self.members:
            if not member.runs():
                member.start()
        self.goals, self.may_be_down = [], None
        self.wait_until_healthy(20)
        changed = [member for member in self.members if member.config != member.defaults()]
        for member in changed:
            member.config = member.defaults()
            member.reload()
        if self.settings() != SETTINGS or changed:
            self.etcd.put('/service/demo/config', json.dumps(SETTINGS))
            self.loop(2)
        return not self.ailment()

    def keys(self):
        return self.etcd.keys('/service/demo/')

    def settings(self):
        return json.loads(self.keys()['config'])

    def set(self, changes):
        """Changes the dynamic configuration, and waits until the members have had a loop to read it."""
        settings = self.settings()
        assign(settings, changes)
        self.etcd.put('/service/demo/config', json.dumps(settings))
        for condition in [member.says_again(r'INFO: (no action|PAUSE|Lock owner)', 2) for member in self.members if member.runs()]:
            self.wait(condition)

    def parameters(self, **values):
        self.set({f'postgresql.parameters.{name}': value for name, value in values.items()})

    def start_ctl(self, arguments, **options):
        configuration = self.folder / 'patronictl.yml'
        configuration.write_text(yaml({'scope': 'demo', **self.ctl_section}))
        variables = {'PATH': '/usr/bin:/bin', 'LC_ALL': 'C.UTF-8', 'COLUMNS': '180', 'PAGER': 'cat', 'PYTHONUNBUFFERED': '1',
                     'HOME': str(self.folder), 'PATRONICTL_CONFIG_FILE': str(configuration)}
        return subprocess.Popen([self.environment / 'bin' / 'patronictl', *arguments], cwd=self.folder, env=variables,
                                **{'stdin': subprocess.DEVNULL, 'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT, **options})

    def ctl(self, *arguments):
        """Runs patronictl, and adds the command and its output to the ticket."""
        output = self.start_ctl(arguments).communicate(timeout=90)[0].decode()
        self.transcript.append(f'$ patronictl {" ".join(arguments)}\n{output}')
        return output

    def switchover(self, candidate):
        return self.ctl('switchover', 'demo', '--master' if self.setup[0] < '3' else '--leader', self.leader().name,
                        '--candidate', candidate.name, '--force')

    def send_etcd_log(self):
        self.etcd_log = Log(self.etcd.folder / '0.log')
        self.etcd_log.cut()

    def leader(self):
        return next((member for member in self.members if member.leads()), None)

    def ailment(self):
        """What is not healthy, or `None`."""
        statuses = {member: member.status() for member in self.members if member.runs() or member is not self.may_be_down}
        for member, status in statuses.items():
            if status.get('state') != 'running':
                return f'{member.name} does not run'
            if status.get('pending_restart') and not self.may_wait_for_restart:
                return f'{member.name} waits for a restart'
            if status.get('pause') or status.get('cluster_unlocked'):
                return f'{member.name} is paused or sees no leader'
        if not (leader := self.leader()):
            return 'there is no leader'
        streaming = {row['application_name'] for row in statuses[leader].get('replication', []) if row['state'] == 'streaming'}
        if streaming - self.subscribers != {member.name for member in statuses} - {leader.name}:
            return 'a replica does not stream'
        if leader.psql('-c', 'CREATE TABLE IF NOT EXISTS orders (note text); INSERT INTO orders VALUES (1)', seconds=3).returncode:
            return 'the leader takes no writes'
        return None if all(goal() for goal in self.goals) else 'the fault is still there'

    def wait_until_healthy(self, seconds=50):
        self.wait_for_health(lambda: not self.ailment(), seconds)


class Member(BaseMember):
    """Patroni with its PostgreSQL. The logs are on another file system than the data."""
    rest_seconds = 3

    def __init__(self, cluster, name, host):
        self.cluster, self.name, self.host = cluster, name, host
        self.address, self.process, self.user, self.variables = self.host.address, None, 'postgres', {}
        self.disk, self.etc = self.make(cluster.folder / f'{name}-disk'), self.make(cluster.folder / f'{name}-etc')
        run('mount', '-t', 'tmpfs', '-o', f'size={DISK},mode=755,uid={owner()["user"]}', 'tmpfs', self.disk)
        cluster.servers.ends.callback(run, 'umount', '--lazy', self.disk)
        self.data, self.file, self.logs = self.disk / 'data', self.etc / 'patroni.yml', self.make(cluster.folder / f'{name}-log')
        self.sockets = self.make(cluster.folder / f'{name}-run')
        self.patroni_log, self.postgresql_log = Log(self.logs / 'patroni.log'), Log(self.logs / 'postgresql.log')
        self.config = self.defaults()
        self.set({})

    @staticmethod
    def make(folder):
        folder.mkdir(mode=0o755)
        shutil.chown(folder, 'postgres', 'postgres')
        return folder

    @property
    def rest(self):
        return f'{self.address}:8008'

    def defaults(self):
        users = {'superuser': 'postgres', 'replication': 'replicator', 'rewind': 'rewinder'}
        return copy.deepcopy({
            'scope': 'demo', 'name': self.name,
            'restapi': {'listen': f'{self.address}:8008', 'connect_address': f'{self.address}:8008'},
            **self.cluster.etcd.section,
            # By default, Patroni would use the watchdog of this machine.
            'watchdog': {'mode': 'off'},
            'bootstrap': {'dcs': SETTINGS, 'initdb': [{'encoding': 'UTF8'}, {'locale': 'C.UTF-8'}, 'data-checksums', 'no-sync']},
            'postgresql': {
                'listen': f'{self.address}:5432', 'connect_address': f'{self.address}:5432', 'data_dir': str(self.data),
                'bin_dir': str(self.cluster.programs), 'pgpass': str(self.etc / 'pgpass'), 'basebackup': {'checkpoint': 'fast'},
                'authentication': {role: {'username': user, 'password': SECRET} for role, user in users.items()}, 'pg_hba': HBA,
                'parameters': {'unix_socket_directories': str(self.sockets), 'logging_collector': 'on',
                               'log_directory': str(self.logs), 'log_filename': 'postgresql.log'}}})

    def set(self, changes):
        """Changes its patroni.yml."""
        assign(self.config, changes)
        self.file.write_text(yaml(self.config))

    def restore(self, *paths):
        """Gives these keys of its patroni.yml their first values."""
        defaults = self.defaults()
        self.set({path: functools.reduce(lambda node, key: (node or {}).get(key), path.split('.'), defaults) for path in paths})

    def send_configuration(self):
        self.cluster.attachments[f'{self.name}-patroni.yml'] = self.file.read_text()

    def send_query(self, query):
        self.cluster.transcript.append(f'postgres@{self.name}:~$ psql -c "{query}"\n{self.psql("-c", query).stdout}')

    def all_variables(self):
        return {'PATH': '/usr/sbin:/usr/bin:/bin', 'HOME': str(self.etc), 'LC_ALL': 'C.UTF-8', 'PYTHONUNBUFFERED': '1', **self.variables}

    def entry(self, user='postgres'):
        """What a command begins with that runs with the network and the files that its Patroni sees."""
        return ('nsenter', '--target', self.process.pid, '--mount', '--net', f'--wd={self.etc}',
                'setpriv', '--reuid', user, '--regid', user, '--init-groups')

    def shell_variables(self):
        """The environment of an operator on its host."""
        path = f'{self.cluster.programs}:{self.cluster.environment}/bin:/usr/sbin:/usr/bin:/bin'
        return {'PATH': path, 'HOME': str(self.etc), 'LC_ALL': 'C.UTF-8'}

    def spawn(self, *command, log=os.devnull, ending=None):
        """Starts a program on its host."""
        return self.cluster.servers.start([*self.host.inside(self.user), *command], log, ending, cwd=self.etc, env=self.all_variables())

    def tool(self, name, *arguments):
        """Runs a program of PostgreSQL."""
        subprocess.run([self.cluster.programs / name, *arguments], check=True, capture_output=True, cwd='/', **owner())

    def script(self, name, body):
        path = self.etc / name
        path.write_text(f'#!/bin/sh\n{body}\n')
        path.chmod(0o755)
        return str(path)

    def occupy(self, port):
        """Starts another program on this port, and returns it. It closes each connection."""
        ready = self.etc / f'port-{port}'
        ready.unlink(missing_ok=True)
        process = self.spawn('/usr/bin/python3', '-c', f'import socket\nserver = socket.create_server(("{self.address}", {port}))\n'
                                                       f'open("{ready}", "w").close()\nwhile True: server.accept()[0].close()')
        wait_for(ready.exists, 'the other program')
        return process

    def route(self, action, address):
        """Adds or deletes a route that rejects all packets to this address, as a firewall does."""
        run('ip', '-n', self.host.name, 'route', action, 'unreachable', address)

    def remount(self, options):
        run('mount', '-o', f'remount,{options}', self.disk)

    def leave_free(self, mebibytes):
        """Shrinks its disk."""
        self.remount(f'size={shutil.disk_usage(self.disk).used + (mebibytes << 20)}')

    def enlarge(self):
        self.remount(f'size={DISK}')

    def start(self):
        self.process = self.spawn(self.cluster.environment / 'bin' / 'patroni', self.file, log=self.patroni_log.path,
                                  ending=lambda _: self.kill())

    def boot(self):
        self.start()
        self.cluster.wait(self.says(r'initialized a new cluster'))
        self.cluster.wait(self.leads)

    def has_exited(self):
        """the exit of Patroni"""
        return not self.runs()

    def stop(self):
        if self.process:
            end(self.process, signal.SIGTERM)

    def restart(self):
        self.stop()
        self.start()

    def reload(self, changes=None):
        self.set(changes or {})
        done = self.says_again(r'Reloading PostgreSQL configuration|No local configuration items changed')
        self.process.send_signal(signal.SIGHUP)
        self.cluster.wait(done)

    def restart_postgresql(self):
        return self.ask('POST', '/restart', {}, seconds=30)

    def reinit(self):
        if not self.runs():
            self.wipe()
            self.start()
            return
        wait_for(lambda: self.ask('POST', '/reinitialize', {'force': True}, seconds=30)[0] == 200, 'the start of reinit')

    def wipe(self):
        shutil.rmtree(self.data, ignore_errors=True)

    def postmaster(self):
        """Its process id while it lives."""
        with contextlib.suppress(OSError, ValueError):
            pid = int((self.data / 'postmaster.pid').read_text().split('\n')[0])
            if os.readlink(f'/proc/{pid}/cwd') == str(self.data):
                return pid
        return None

    def kill(self):
        """Ends every process on its host, as a power cut does."""
        pids = self.host.pids()
        # All are stopped first, so that no process logs the death of another.
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        if self.process:
            self.process.wait()

    def psql_command(self, *arguments):
        return [self.cluster.programs / 'psql', '-X', '-h', self.sockets, '-U', 'postgres', *arguments]

    def psql(self, *arguments, seconds=30):
        try:
            return subprocess.run(self.psql_command(*arguments), capture_output=True, text=True, timeout=seconds,
                                  env={'PGOPTIONS': '-c client_min_messages=error', 'PGPASSWORD': SECRET})
        except subprocess.TimeoutExpired:
            return subprocess.CompletedProcess(arguments, 1, '', 'timeout')

    def sql(self, *statements):
        """The output of these statements. It is empty if they fail."""
        return self.psql('-Atq', *(word for statement in statements for word in ('-c', statement))).stdout.strip()

    def burn_wal(self, segments):
        self.sql(*['INSERT INTO orders VALUES (1)', 'SELECT pg_switch_wal()'] * segments, 'CHECKPOINT', 'CHECKPOINT')

    def drop_replicas(self):
        self.sql('SELECT pg_terminate_backend(pid) FROM pg_stat_replication')

    def leads(self):
        """a primary with the leader lock"""
        return self.runs() and self.ask('GET', '/primary')[0] == 200

    def count(self, pattern):
        return len(re.findall(pattern, self.patroni_log.text() + self.postgresql_log.text()))

    def says(self, pattern, times=1):
        """The condition that its logs have so many matches since the fault began."""
        def condition():
            return self.count(pattern) >= times
        condition.__doc__ = f'"{pattern}" on {self.name}'
        return condition

    def says_again(self, pattern, times=1):
        """The condition that its logs have so many more matches than now."""
        return self.says(pattern, self.count(pattern) + times)


def operate(cluster, arguments):
    """Runs patronictl and answers its questions. Returns its output if it fails."""
    process = cluster.start_ctl(arguments, stdin=subprocess.PIPE, bufsize=0)
    output, deadline = '', time.monotonic() + 60
    while select.select([process.stdout], [], [], max(0, deadline - time.monotonic()))[0] and (part := process.stdout.read(4096)):
        output += part.decode(errors='replace')
        answer = next((answer for question, answer in ANSWERS.items() if re.search(question, output)), None)
        if answer is not None:
            process.stdin.write(f'{answer}\n'.encode())
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(3)
    process.kill()
    return (output.strip() or 'no output') if process.wait() else None
