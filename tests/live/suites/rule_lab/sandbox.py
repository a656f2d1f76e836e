"""A file system and a network in which the paths and addresses of the examples exist, and lead nowhere else."""
import os
import pathlib
import shutil
import sys

from harness import programs
from harness.lab import owner
from harness.network import Network, run
from harness.servers import TOP, Certificates, Etcd, binary

HOSTS = 5
ETCD_ADDRESSES = '10.0.0.11', '10.0.0.12', '10.0.0.13'
# A client that no allowlist of an example contains.
OUTSIDER = '192.0.2.9'
# The folders that examples and servers write to. They are emptied before each start.
WRITABLE = '/srv', '/data', '/var/lib/postgresql', '/var/log/patroni', '/var/run/postgresql', '/dev/shm'
PREPARED = pathlib.Path('/prepared')
TLS = pathlib.Path('/etc/patroni')
ETC = 'passwd', 'group', 'nsswitch.conf', 'ld.so.cache', 'ssl/openssl.cnf'


def enter(root):
    """Changes the root to a new file system that has the programs read-only, and no device but those that every program needs."""
    run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', root)
    for folder in (*WRITABLE, '/proc', '/sys', '/run', '/tmp', '/etc/ssl', TLS):
        os.makedirs(f'{root}{folder}', exist_ok=True)
    os.chmod(f'{root}/tmp', 0o1777)
    for folder in ('/usr', '/bin', '/sbin', '/lib', '/lib64', '/opt', sys.base_prefix, TOP, programs.folder()):
        if os.path.exists(folder):
            os.makedirs(f'{root}{folder}', exist_ok=True)
            run('mount', '--bind', '-o', 'ro', folder, f'{root}{folder}')
    for device in ('null', 'zero', 'random', 'urandom'):
        pathlib.Path(f'{root}/dev/{device}').touch()
        run('mount', '--bind', f'/dev/{device}', f'{root}/dev/{device}')
    run('mount', '-t', 'proc', 'proc', f'{root}/proc')
    for name in ETC:
        shutil.copy(f'/etc/{name}', f'{root}/etc/{name}')
    pathlib.Path(f'{root}/etc/hosts').write_text(f'127.0.0.1 localhost\n{ETCD_ADDRESSES[0]} etcd.example.com\n')
    shutil.copy(binary(), f'{root}/patrolint')
    os.environ['PATROLINT'] = '/patrolint'
    os.environ.pop('TMPDIR', None)
    os.chroot(root)
    os.chdir('/')


def give_to_postgres(*paths):
    for path in paths:
        os.chown(path, owner()['user'], owner()['group'])


class Site:
    """What the cases share: the hosts 10.0.0.1 and up, one etcd, certificates, and a prepared data directory."""

    def __init__(self, servers, patroni, postgresql):
        self.servers, self.patroni, self.postgresql = servers, patroni, postgresql
        run('ip', 'link', 'set', 'lo', 'up')
        network = Network(servers, prefix='10.0.0')
        for address in (*ETCD_ADDRESSES, OUTSIDER):
            run('ip', 'address', 'add', f'{address}/32', 'dev', network.name)
        self.hosts = [network.host() for _ in range(HOSTS)]
        for host in self.hosts:
            run('ip', '-n', host.name, 'route', 'add', OUTSIDER, 'via', network.address)
        self.certificates = self.issue_certificates()
        self.etcd, self.etcd_kind = None, None
        self.prepare_data()

    def issue_certificates(self):
        """One certificate serves every host and client, under each name that the examples use."""
        certificates = Certificates(self.servers)
        addresses = '127.0.0.1', *ETCD_ADDRESSES, *(host.address for host in self.hosts)
        names = ', '.join(f'IP:{address}' for address in addresses)
        certificates.path('extensions').write_text(f'subjectAltName = {names}\nextendedKeyUsage = serverAuth, clientAuth\n')
        certificates.server, certificates.server_key = certificates.issue('site', '20400101000000Z')
        both = certificates.server.read_text() + certificates.server_key.read_text()
        for name in ('pg1.crt', 'pg1.key', 'client.crt', 'client.key', 'tls.pem'):
            (TLS / name).write_text(both)
        shutil.copy(certificates.authority, TLS / 'ca.crt')
        return certificates

    def prepare_data(self):
        PREPARED.mkdir()
        give_to_postgres(PREPARED)
        script = (f'{self.postgresql}/initdb --no-sync --wal-segsize=1 --data-checksums --locale=C -E UTF8 {PREPARED} && '
                  f'printf "CREATE ROLE replicator LOGIN REPLICATION\\nCREATE DATABASE app\\nCREATE TABLE written ()\\n" | '
                  f'{self.postgresql}/postgres --single -D {PREPARED} postgres')
        run('setpriv', '--reuid', 'postgres', '--regid', 'postgres', '--init-groups', 'sh', '-c', script)
        lines = 'local all all', 'local replication all', 'host all all all', 'host replication all all'
        (PREPARED / 'pg_hba.conf').write_text(''.join(f'{line} trust\n' for line in lines))

    def clear(self, etcd_kind):
        """Empties the folders and etcd. Its kind is `plain`, `tls` or `login`, and it is started again only for another kind."""
        for folder in WRITABLE:
            shutil.rmtree(folder)
            os.mkdir(folder, 0o700 if folder == '/data' else 0o755)
            give_to_postgres(folder)
        pathlib.Path('/dev/watchdog').unlink(missing_ok=True)
        if etcd_kind != self.etcd_kind:
            if self.etcd:
                self.etcd.stop(0)
            self.etcd, self.etcd_kind = self.start_etcd(etcd_kind), etcd_kind
        self.etcd.checked('del', '--prefix', '/')

    def start_etcd(self, kind):
        def options(own_url):
            urls = ','.join(f'{own_url.split(":")[0]}://{address}:2379' for address in ETCD_ADDRESSES)
            return ['--listen-client-urls', f'{own_url},{urls}', '--advertise-client-urls', urls,
                    '--client-cert-auth=false', '--trusted-ca-file=']
        etcd = Etcd(self.servers, certificates=self.certificates if kind == 'tls' else None, options=options)
        if kind == 'login':
            etcd.require_login('readwrite')
        return etcd
