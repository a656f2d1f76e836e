"""Real ZooKeeper, as Debian's packages zookeeperd and libnetty-java install it."""

import functools
import pathlib
import re
import socket
import subprocess
import sys
import tempfile

from harness.servers import HOST, TARGET, end, wait_for
from harness.stores import Store

JAR = pathlib.Path('/usr/share/java/zookeeper.jar')
# The client that reads and fills the nodes; it is kept.
KAZOO = TARGET / 'live' / 'kazoo'


@functools.cache
def need_kazoo():
    if not (KAZOO / 'kazoo').exists():
        subprocess.run([sys.executable, '-m', 'pip', 'install', '-q', '--disable-pip-version-check', '--target', KAZOO, 'kazoo'],
                       check=True)
    sys.path.insert(0, str(KAZOO))


class ZooKeeper(Store):
    """So many servers of ZooKeeper; the files of `certificates` open another port, for TLS alone.

    The last `observers` of them do not vote.
    """

    def __init__(self, servers, count=1, certificates=None, settings=None, java=(), observers=0):
        if not JAR.exists():
            raise SystemExit("Install Debian's packages zookeeperd and libnetty-java.")
        need_kazoo()
        self.servers, self.clients = servers, []
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix='zookeeper-'))
        ports = [servers.free_port() for _ in range(count)]
        self.hosts = [f'{HOST}:{port}' for port in ports]
        self.secure_hosts = [f'{HOST}:{servers.free_port()}' for _ in range(count)]
        peers = [f'{HOST}:{servers.free_port()}:{servers.free_port()}' for _ in range(count)]
        self.voters = count - observers
        peers[self.voters:] = [f'{peer}:observer' for peer in peers[self.voters:]]
        self.commands = []
        for number, port in enumerate(ports):
            data = self.folder / str(number)
            data.mkdir()
            (data / 'myid').write_text(str(number + 1))
            lines = {'tickTime': 500, 'maxSessionTimeout': 60_000, 'initLimit': 20, 'syncLimit': 20, 'dataDir': data,
                     'clientPort': port, 'clientPortAddress': HOST, 'admin.enableServer': 'false', **(settings or {})}
            if count > 1:
                lines |= {f'server.{other}': peer for other, peer in enumerate(peers, 1)}
            if certificates:
                pem = self.folder / 'server.pem'
                pem.write_text(certificates.server.read_text() + certificates.server_key.read_text())
                lines |= {'serverCnxnFactory': 'org.apache.zookeeper.server.NettyServerCnxnFactory',
                          'secureClientPort': self.secure_hosts[number].split(':')[1], 'secureClientPortAddress': HOST,
                          'ssl.keyStore.location': pem, 'ssl.keyStore.type': 'PEM',
                          'ssl.trustStore.location': certificates.authority, 'ssl.trustStore.type': 'PEM'}
            configuration = self.folder / f'{number}.cfg'
            configuration.write_text(''.join(f'{name}={value}\n' for name, value in lines.items()))
            jars = [self.folder, JAR, '/usr/share/java/*']
            self.commands.append(['java', '-Xmx96m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', *java,
                                  '-cp', ':'.join(map(str, jars)), 'org.apache.zookeeper.server.quorum.QuorumPeerMain', configuration])
        self.processes = [None] * count
        for number in range(count):
            self.start(number)
        self.wait()

    def start(self, number):
        self.processes[number] = self.servers.start(self.commands[number], self.folder / f'{number}.log')

    def stop(self, number):
        end(self.processes[number])

    def wait(self):
        """Until every server serves."""
        for number in range(len(self.hosts)):
            wait_for(lambda number=number: 'Mode:' in self.ask(number, 'srvr'), f'ZooKeeper, {self.folder}', 240)

    def ask(self, number, word):
        try:
            with socket.create_connection(self.hosts[number].split(':'), timeout=5) as connection:
                connection.sendall(word.encode())
                return b''.join(iter(lambda: connection.recv(4096), b'')).decode()
        except OSError:
            return ''

    @property
    def section(self):
        return {'zookeeper': {'hosts': self.hosts}}

    def client(self, **options):
        """A session that stays."""
        from kazoo.client import KazooClient
        client = KazooClient(','.join(self.hosts), timeout=30, **options)
        client.start(60)
        self.servers.ends.callback(client.close)
        self.servers.ends.callback(client.stop)
        self.clients.append(client)
        return client

    @property
    def session(self):
        """The newest one."""
        return self.clients[-1] if self.clients else self.client()

    def put(self, key, value, **options):
        client = self.session
        is_ephemeral = '/members/' in key or key.endswith('/leader')
        if client.exists(key):
            client.set(key, value.encode())
        else:
            client.create(key, value.encode(), makepath=True, ephemeral=is_ephemeral, **options)

    def walk(self, path='/'):
        from kazoo.exceptions import NoNodeError
        try:
            (data, stat), children = self.session.get(path), self.session.get_children(path)
        except NoNodeError:
            return
        yield path, data, stat
        for child in children:
            yield from self.walk(f'{path.rstrip("/")}/{child}')

    def keys(self, prefix):
        nodes = self.walk(prefix.rstrip('/') or '/')
        return {path.removeprefix(prefix): (data or b'').decode() for path, data, stat in nodes if data or not stat.numChildren}

    def version(self):
        return re.search(r'version: ([\d.]+)', self.ask(0, 'srvr'))[1]

    def lose_majority(self, lab):
        # A session cannot be closed afterwards.
        while self.clients:
            self.clients.pop().stop()
        for number in range((self.voters + 1) // 2):
            self.stop(number)
        last = len(self.hosts) - 1
        wait_for(lambda: not re.search('Mode: (leader|follower|observer)', self.ask(last, 'srvr')), 'the end of the majority')

    def revision(self):
        """What changes with every write; opening a session changes none of it."""
        return [(path, stat.mzxid, stat.pzxid, stat.cversion, stat.aversion) for path, _, stat in self.walk()]


STORES = {'zookeeper': functools.partial(ZooKeeper, count=3)}
