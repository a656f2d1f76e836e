"""A cluster that runs the example of a page, and the ways to look at it."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import subprocess
import urllib.parse

from harness.servers import SECRET, end, wait_for
from suites.rule_lab.sandbox import ETCD_ADDRESSES, PREPARED, TLS, give_to_postgres

PREFIX = '/service/demo/'
DYNAMIC = {'ttl': 30, 'loop_wait': 1, 'retry_timeout': 10, 'postgresql': {'parameters': {'shared_buffers': '16MB'}}}
DCS_SECTIONS = r'(?m)^(etcd3?|consul|zookeeper|kubernetes):'


def merged(base, over):
    if not (isinstance(base, dict) and isinstance(over, dict)):
        return over
    return {**base, **{key: merged(base.get(key), value) for key, value in over.items()}}


class Node:
    """Patroni on a host of its own. It is started with a directory, so that it lays the example's file over `base.yml` by itself."""

    def __init__(self, site, number, text='', variables='', settings=None):
        self.site, self.host, self.text, self.settings = site, site.hosts[number - 1], text, settings or {}
        self.variables = dict(line.split('=', 1) for line in variables.splitlines() if '=' in line)
        self.folder = pathlib.Path(f'/srv/pg{number}')
        self.directory, self.log = self.folder / 'patroni.d', self.folder / 'patroni.log'
        self.file = self.directory / 'patroni.yml'
        self.name = self.written('name', '') or self.settings.get('name', self.folder.name)
        self.data = pathlib.Path(self.written('data_dir') or self.folder / 'data')
        self.process = None

    def written(self, key, indentation=' *'):
        """The value of a key in the example's file."""
        found = re.search(rf'(?m)^{indentation}{key}: *["\']?([^\s"\']+)', self.text)
        return found and found[1]

    def base(self, without):
        rest, postgres = f'{self.host.address}:8008', f'{self.host.address}:5432'
        base = {
            'scope': 'demo', 'name': self.folder.name, 'restapi': {'listen': rest, 'connect_address': rest},
            'etcd3': {'hosts': [f'{address}:2379' for address in ETCD_ADDRESSES]}, 'ctl': {'cacert': str(TLS / 'ca.crt')},
            'bootstrap': {'dcs': DYNAMIC},
            'postgresql': {
                'listen': postgres, 'connect_address': postgres, 'data_dir': str(self.data), 'basebackup': {'checkpoint': 'fast'},
                'use_unix_socket': True, 'use_unix_socket_repl': True, 'parameters': {'unix_socket_directories': str(self.folder)},
                'authentication': {'superuser': {'username': 'postgres', 'password': SECRET},
                                   'replication': {'username': 'replicator', 'password': SECRET}}}}
        if re.search(DCS_SECTIONS, self.text):
            without = *without, 'etcd3'
        return {key: value for key, value in merged(base, self.settings).items() if key not in without}

    def configure(self, case):
        self.directory.mkdir(parents=True, exist_ok=True)
        give_to_postgres(self.folder)
        if not case.alone:
            # JSON is YAML.
            (self.directory / 'base.yml').write_text(json.dumps(self.base(case.without), indent=1))
        if self.text:
            self.file.write_text(self.text)
        give_to_postgres(self.directory, *self.directory.iterdir())

    def copy_data(self):
        subprocess.run(['cp', '-aT', PREPARED, self.data], check=True)

    @property
    def environment(self):
        return {'PATH': f'{self.site.postgresql}:{os.environ["PATH"]}:/usr/sbin', 'HOME': str(self.folder), 'LC_ALL': 'C.UTF-8',
                'PYTHONUNBUFFERED': '1', **self.variables}

    def start(self):
        # A directory drops the keys that have no value, and a file keeps them.
        path = self.directory if (self.directory / 'base.yml').exists() else self.file
        command = [*self.host.inside('postgres'), self.site.patroni / 'patroni', path]
        self.process = self.site.servers.start(command, self.log, cwd=self.folder, env=self.environment)

    def kill(self):
        """Ends Patroni and every process that it has started on its host."""
        if self.process:
            end(self.process)

        def is_empty():
            pids = self.host.pids()
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not pids
        wait_for(is_empty, f'the end of {self.name}')

    def has_exited(self):
        return self.process.poll() is not None

    def logs(self, pattern):
        """PostgreSQL writes to the log of Patroni."""
        return re.search(pattern, self.log.read_text(errors='replace'))

    def postgres_is_up(self):
        with contextlib.suppress(OSError):
            return (self.data / 'postmaster.pid').read_text().split()[-1] in ('ready', 'standby')
        return False

    def psql(self, statement, *target, seconds=10):
        """Runs on its host, through the socket unless `target` says otherwise. The outcome is `None` if the statement hangs."""
        target = target or ('-h', self.folder if (self.directory / 'base.yml').exists() else self.host.address)
        command = [*self.host.inside('postgres'), 'psql', '-XAtqw', *target, '-c', statement]
        with contextlib.suppress(subprocess.TimeoutExpired):
            return subprocess.run(command, capture_output=True, text=True, timeout=seconds, env=self.environment)
        return None

    def sql(self, statement, *target):
        """The result as text; `None` after an error."""
        ran = self.postgres_is_up() and self.psql(statement, *target)
        return ran.stdout.strip() if ran and ran.returncode == 0 else None

    def is_primary(self):
        return self.sql('SELECT pg_is_in_recovery()') == 'f'

    def is_streaming(self):
        return self.sql('SELECT status FROM pg_stat_wal_receiver') == 'streaming'

    def ask(self, method, path, body=None, headers=None, source=None):
        return ask(f'http://{self.host.address}:8008{path}', method, body, headers, source)

    def ctl(self, *arguments):
        """What patronictl prints on its host."""
        command = [*self.host.inside('postgres'), self.site.patroni / 'patronictl', '-c', self.directory, *arguments]
        ran = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, env=self.environment)
        return ran.stdout + ran.stderr


def ask(url, method='GET', body=None, headers=None, source=None):
    """The status of the answer, or `None`, and its body. The request comes from outside the members' hosts."""
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=40, source_address=source and (source, 0))
    try:
        connection.request(method, parts.path, body and json.dumps(body), headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return None, str(error)
    finally:
        connection.close()


class Scene:
    """The nodes of an example: one for each file, or for each member key. `first` starts first, and is meant to lead."""

    def __init__(self, site, case, example):
        self.site, self.case, self.example = site, case, example
        self.nodes = self.nodes_of(example)
        if case.as_replica:
            self.nodes.reverse()
        self.first, self.last = self.nodes[0], self.nodes[-1]
        self.restart_status = None

    def nodes_of(self, example):
        files, variables = example.files(), example.inputs.get('patroni.env', '')
        members = sorted(example.members().items(), key=lambda member: member[0] != example.dcs().get('leader'))[:self.case.members]
        nodes = []
        for index in range(max(len(files), len(members), self.case.nodes, 1 + self.case.as_replica)):
            settings = {}
            if index < len(members):
                name, key = members[index]
                settings = {'name': name, 'tags': key.get('tags', {})}
                if 'api_url' in key:
                    settings['restapi'] = {'connect_address': urllib.parse.urlsplit(key['api_url']).netloc}
            text = list(files.values())[index] if index < len(files) else ''
            nodes.append(Node(self.site, index + 1, text, variables if index == 0 else '', merged(self.case.settings, settings)))
        return nodes

    def has_nodes_of(self, example):
        """Whether the example would start the same nodes, with the same files."""
        other = Scene(self.site, self.case, example)
        return [(node.text, node.settings) for node in other.nodes] == [(node.text, node.settings) for node in self.nodes]

    def start(self):
        self.site.clear(self.case.etcd)
        for node in self.nodes:
            node.configure(self.case)
        if not self.case.bootstraps:
            self.first.copy_data()
        if 'pg_hba.conf' in self.example.inputs:
            (self.first.data / 'pg_hba.conf').write_text(self.example.inputs['pg_hba.conf'])
        if 'config' in self.example.dcs():
            self.configure(self.example)
        self.case.prepare(self)
        self.first.start()
        if self.nodes[1:]:
            wait_for(lambda: self.first.postgres_is_up() and self.leader_keys(), 'the first leader')
        for node in self.nodes[1:]:
            node.start()
        self.case.plant(self)

    def leader_keys(self):
        """Of all scopes."""
        return [key for key in self.site.etcd.keys('/') if key.endswith('/leader')]

    def configure(self, example):
        """Writes the example's dynamic configuration over the lab's."""
        config = merged(merged(DYNAMIC, self.case.dynamic), json.loads(example.dcs()['config']))
        self.site.etcd.put(PREFIX + 'config', json.dumps(config))

    def stop(self):
        for node in self.nodes:
            node.kill()

    def keys(self):
        return self.site.etcd.keys(PREFIX)

    def key(self, name):
        """A key of JSON; empty if it is missing."""
        return json.loads(self.keys().get(name) or '{}')

    def member(self, node):
        return self.key(f'members/{node.name}')

    def last_lines(self, count):
        """Of each node's log, without the lines that every loop writes."""
        for node in self.nodes:
            lines = node.log.read_text(errors='replace').splitlines() if node.log.exists() else []
            for line in [line for line in lines if not re.search('no action|Lock owner', line)][-count:]:
                yield f'{node.folder.name}: {line[:200]}'
