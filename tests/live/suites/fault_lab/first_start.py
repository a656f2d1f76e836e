"""The first start fails: bootstrap, reaching the DCS, ports, modules, permissions."""
import shutil

from harness.cluster import HBA
from harness.servers import SECRET, end
from suites.fault_lab.fault import MIDDLE, NEW, OLD, faults_of
from suites.fault_lab.roots import PRIMARY, Root

fault = faults_of('first-start', fresh=True, members=1)


def misconfigured(cluster, changes, symptom=None, times=1):
    """Starts pg1 with these changes. Without a symptom, Patroni has to exit."""
    member = cluster.primary
    member.set(changes)
    member.start()
    yield member.says(symptom, times) if symptom else member.has_exited
    member.kill()
    member.restore(*changes)
    start_over(cluster)


def start_over(cluster):
    """Starts pg1 again. The lease of its last attempt would only delay the bootstrap."""
    cluster.primary.stop()
    cluster.etcd.ctl('del', '--prefix', '/service/demo/')
    cluster.primary.start()


def without_modules(cluster, *modules):
    member = cluster.primary
    (member.etc / 'sitecustomize.py').write_text(f'''import sys
from importlib.machinery import PathFinder
find = PathFinder.find_spec
PathFinder.find_spec = lambda name, *rest: None if name in {modules} else find(name, *rest)
''')
    member.variables = {'PYTHONPATH': str(member.etc)}
    member.start()
    yield member.has_exited
    member.variables = {}
    member.start()


@fault(Root('PTD347', PRIMARY), r'correct|fix|indent|\btab|edit')
def yaml_with_a_tab(cluster):
    """A line of patroni.yml is indented with a tab, so Patroni exits."""
    member = cluster.primary
    member.file.write_text(member.file.read_text().replace('  data_dir', '\tdata_dir'))
    member.start()
    yield member.has_exited
    member.set({})
    member.start()


@fault(Root('PTD310', PRIMARY, '2397'), r'start etcd|address|port|hosts|listen')
def etcd_wrong_port(cluster):
    """etcd3.hosts names a port on which nothing listens."""
    yield from misconfigured(cluster, {'etcd3.hosts': [f'{cluster.network.address}:2397']}, 'waiting on etcd')


@fault(Root('PTD312', PRIMARY, 'etcd.invalid'), r'DNS|resolv|hosts|name')
def etcd_unknown_name(cluster):
    """The host name in etcd3.hosts does not resolve."""
    yield from misconfigured(cluster, {'etcd3.hosts': ['etcd.invalid:2379']}, 'waiting on etcd')


@fault(Root('PTD313', PRIMARY), r'etcd3')
def etcd_api_v2_is_off(cluster):
    """patroni.yml has the section etcd, but the server offers only the API v3."""
    etcd = cluster.etcd
    etcd.stop(0)
    etcd.commands[0] = [word for word in etcd.commands[0] if word != '--enable-v2=true']
    etcd.start(0)
    etcd.wait()
    yield from misconfigured(cluster, {'etcd3': None, 'etcd': {'hosts': etcd.hosts}}, 'waiting on etcd')


@fault(Root('PTD317', PRIMARY), r'protocol|http')
def etcd_without_tls(cluster):
    """etcd3.protocol is https, but etcd speaks plain HTTP."""
    yield from misconfigured(cluster, {'etcd3.protocol': 'https'}, 'waiting on etcd')


@fault(Root('PTD318', PRIMARY), r'password|credential')
def etcd_wrong_password(cluster):
    """etcd3.password is wrong."""
    member, etcd = cluster.primary, cluster.etcd
    for command in (f'user add root:{SECRET}', 'user grant-role root root', 'auth enable'):
        etcd.checked(*command.split())
    member.set({'etcd3.username': 'root', 'etcd3.password': SECRET * 2})
    member.start()
    yield member.says(r'(?i)authentication failed')
    member.kill()
    member.set({'etcd3.password': SECRET})
    member.start()


@fault(Root('PTD340', PRIMARY), r'stop|port|restapi\.listen')
def rest_port_in_use(cluster):
    """Another program listens on the port of the REST API."""
    member = cluster.primary
    other = member.occupy(8008)
    member.start()
    yield member.has_exited
    end(other)
    member.start()


@fault(Root('PTD341', PRIMARY), r'listen')
def rest_foreign_address(cluster):
    """restapi.listen names an address that the host does not have."""
    yield from misconfigured(cluster, {'restapi.listen': f'{cluster.network.prefix}.99:8008'})


@fault(Root('PTD353', PRIMARY), r'bin_dir|install')
def wrong_bin_dir(cluster):
    """postgresql.bin_dir names a folder that does not exist."""
    yield from misconfigured(cluster, {'postgresql.bin_dir': '/usr/pgsql-15/bin'})


@fault(Root('PTD370', PRIMARY), r'chown|owner|permission|writable')
def data_dir_belongs_to_root(cluster):
    """The parent of the data directory belongs to root."""
    member = cluster.primary
    shutil.chown(member.disk, 'root')
    member.start()
    yield member.has_exited
    shutil.chown(member.disk, 'postgres')
    start_over(cluster)


@fault(Root('PTD373', PRIMARY), r'empty|subdirectory|remove|move|data_dir')
def data_dir_not_empty(cluster):
    """The data directory contains lost+found, because it is the root of a file system."""
    member = cluster.primary
    member.make(member.make(member.data) / 'lost+found')
    member.start()
    yield member.says('not empty|Failed to bootstrap')
    member.set({'postgresql.data_dir': str(member.data / 'pgdata')})
    start_over(cluster)


@fault(Root('PTD372', PRIMARY), r'locale')
def initdb_unknown_locale(cluster):
    """bootstrap.initdb names a locale that is not installed."""
    yield from misconfigured(cluster, {'bootstrap.initdb': [{'locale': 'nb_NO.UTF-8'}]})


@fault(Root('PTD374', PRIMARY, 'data-checksumms'), r'initdb|option')
def initdb_unknown_option(cluster):
    """An option in bootstrap.initdb is misspelled."""
    yield from misconfigured(cluster, {'bootstrap.initdb': ['data-checksumms']})


@fault(Root('PTD371', PRIMARY), r'user|postgres')
def patroni_runs_as_root(cluster):
    """Patroni is started as root, and initdb refuses that."""
    member = cluster.primary
    member.user = 'root'
    member.start()
    yield member.has_exited
    member.user = 'postgres'
    member.wipe()
    (member.etc / 'pgpass').unlink(missing_ok=True)
    start_over(cluster)


@fault(Root('PTD375', PRIMARY), r'script|post_(bootstrap|init)')
def post_bootstrap_fails(cluster):
    """The post_bootstrap script exits with an error, so Patroni cancels the bootstrap."""
    script = cluster.primary.script('create-users.sh', 'echo "create-users.sh: users.sql is missing" >&2; exit 1')
    yield from misconfigured(cluster, {'bootstrap.post_bootstrap': script})


@fault(Root('PTD346', PRIMARY), r'install.*psycopg')
def psycopg_missing(cluster):
    """The Python module psycopg2 is not installed."""
    yield from without_modules(cluster, 'psycopg2', 'psycopg')


@fault(Root('PTD344', PRIMARY), r'install', setup=MIDDLE)
def etcd_module_missing(cluster):
    """The Python module for etcd is not installed."""
    yield from without_modules(cluster, 'etcd')


# This release of Patroni tries to create the folder, and exits before PostgreSQL starts.
@fault(Root('PTD351', PRIMARY, '/run/pgsql'), r'unix_socket_directories|create|mkdir')
def socket_folder_missing(cluster):
    """The folder in unix_socket_directories does not exist."""
    yield from misconfigured(cluster, {'postgresql.parameters.unix_socket_directories': '/run/pgsql'})


@fault(Root('PTD508', PRIMARY), r'patronictl.*remove')
def stale_initialize_key(cluster):
    """The DCS still has the initialize key of a cluster whose data is gone, so nobody bootstraps."""
    cluster.etcd.put('/service/demo/initialize', '7301234567890123456')
    cluster.primary.start()
    yield cluster.primary.says('waiting for leader to bootstrap', 3)
    cluster.etcd.ctl('del', '--prefix', '/service/demo/')


@fault(Root('PTD111', PRIMARY, 'timescaledb'), r'install|shared_preload_libraries', setup=NEW)
def bootstrap_library_missing(cluster):
    """bootstrap.dcs preloads timescaledb, which is not installed, so PostgreSQL does not start and the bootstrap fails."""
    yield from misconfigured(cluster, {'bootstrap.dcs.postgresql.parameters.shared_preload_libraries': 'timescaledb'})


@fault(Root('PTD376', PRIMARY, 'pg_hba'), r'pg_hba', setup=OLD)
def hba_rejects_patroni(cluster):
    """pg_hba has no line for Patroni's own connection, so the bootstrap fails."""
    yield from misconfigured(cluster, {'postgresql.pg_hba': HBA[:2]}, 'Failed to bootstrap|removing initialize key')
