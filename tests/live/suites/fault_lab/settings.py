"""A setting has no effect, or a pending restart does not go away."""
from suites.fault_lab.fault import MIDDLE, NEW, OLD, faults_of
from suites.fault_lab.roots import CLUSTER, PRIMARY, REPLICA, Root

fault = faults_of('settings')


def expect(cluster, name, value):
    """The cluster is healthy only if the primary has this value."""
    cluster.goals.append(lambda: cluster.primary.sql(f'SHOW {name}') == value)


def restart_pending(cluster, *members):
    for member in members:
        cluster.wait(lambda member=member: member.status().get('pending_restart'))
        member.restart_postgresql()


def published_as_pending(cluster, member):
    return lambda: '"pending_restart":true' in cluster.keys()[f'members/{member.name}']


@fault(Root('PTD156', CLUSTER, 'max_connections'), r'restart', setup=NEW)
def restart_is_pending(cluster):
    """max_connections is raised, and nobody restarts the members."""
    cluster.parameters(max_connections=60)
    expect(cluster, 'max_connections', '60')
    yield published_as_pending(cluster, cluster.primary)
    restart_pending(cluster, cluster.replica, cluster.primary)


@fault(Root('PTD119', REPLICA, 'max_connections'), r'restart', setup=MIDDLE)
def lowered_on_the_replica_first(cluster):
    """max_connections is lowered and only the replica is restarted, so it keeps the primary's value and its pending restart."""
    cluster.parameters(max_connections=30)
    restart_pending(cluster, cluster.replica)
    yield published_as_pending(cluster, cluster.replica)
    cluster.primary.restart_postgresql()
    cluster.primary.sql('CHECKPOINT')
    position = cluster.primary.sql('SELECT pg_current_wal_lsn()')
    cluster.wait(lambda: cluster.replica.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == 't')
    cluster.replica.restart_postgresql()


@fault(Root('PTD121', CLUSTER, 'work_memory'), r'work_mem|spell|name|remove')
def parameter_misspelled(cluster):
    """The dynamic configuration has work_memory instead of work_mem."""
    cluster.parameters(work_memory='64MB')
    yield cluster.primary.says('work_memory')
    cluster.parameters(work_memory=None, work_mem='64MB')


@fault(Root('PTD121', CLUSTER, 'work_mem', '64mb'), r'work_mem|value|unit')
def parameter_with_a_wrong_unit(cluster):
    """work_mem is set to 64mb, but units are case-sensitive."""
    cluster.parameters(work_mem='64mb')
    yield cluster.primary.says('64mb')
    cluster.parameters(work_mem='64MB')


@fault(Root('PTD121', CLUSTER, 'max_connections'), r'max_connections|value')
def max_connections_below_the_minimum(cluster):
    """max_connections is set to 10, which Patroni rejects in favor of its default."""
    cluster.parameters(max_connections=10)
    yield cluster.primary.says('failed validation')
    cluster.parameters(max_connections=40)


@fault(Root('PTD149', PRIMARY, 'work_mem', 'patroni.yml'), r'remove|delete|patroni\.yml')
def local_parameter_wins(cluster):
    """work_mem is changed in the dynamic configuration, but the primary's patroni.yml overrides it."""
    primary = cluster.primary
    primary.reload({'postgresql.parameters.work_mem': '8MB'})
    cluster.parameters(work_mem='64MB')
    expect(cluster, 'work_mem', '64MB')
    primary.send_configuration()
    primary.send_query('SHOW work_mem')
    yield cluster.replica.says('"work_mem" changed')
    primary.reload({'postgresql.parameters.work_mem': None})


@fault(Root('PTD151', PRIMARY, 'work_mem'), r'ALTER SYSTEM RESET|postgresql\.auto\.conf')
def alter_system_wins(cluster):
    """work_mem is changed in the dynamic configuration, but an earlier ALTER SYSTEM overrides it on the primary."""
    primary = cluster.primary
    primary.sql("ALTER SYSTEM SET work_mem = '8MB'", 'SELECT pg_reload_conf()')
    cluster.parameters(work_mem='64MB')
    expect(cluster, 'work_mem', '64MB')
    primary.send_query("SELECT name, setting, unit, source, sourcefile FROM pg_settings WHERE name = 'work_mem'")
    yield cluster.replica.says('"work_mem" changed')
    primary.sql('ALTER SYSTEM RESET work_mem', 'SELECT pg_reload_conf()')


@fault(Root('PTD149', PRIMARY, 'max_connections', 'patroni.yml'), r'edit-config|dynamic')
def max_connections_set_locally(cluster):
    """max_connections is raised in patroni.yml, but Patroni takes it only from the dynamic configuration."""
    cluster.primary.reload({'postgresql.parameters.max_connections': 80})
    cluster.primary.send_configuration()
    cluster.primary.send_query('SHOW max_connections')
    expect(cluster, 'max_connections', '80')
    yield None
    cluster.parameters(max_connections=80)
    restart_pending(cluster, cluster.replica, cluster.primary)


@fault(Root('PTD149', PRIMARY, 'bootstrap.dcs'), r'edit-config|dynamic')
def bootstrap_section_edited_later(cluster):
    """work_mem is added to bootstrap.dcs of a running cluster, where it has no effect."""
    cluster.primary.reload({'bootstrap.dcs.postgresql.parameters.work_mem': '64MB'})
    cluster.primary.send_configuration()
    cluster.primary.send_query('SHOW work_mem')
    expect(cluster, 'work_mem', '64MB')
    yield None
    cluster.parameters(work_mem='64MB')


@fault(Root('PTD146', CLUSTER, 'work_mem'), r'parameters')
def parameter_at_the_wrong_level(cluster):
    """work_mem is set directly under postgresql instead of postgresql.parameters."""
    cluster.set({'postgresql.work_mem': '64MB'})
    cluster.primary.send_query('SHOW work_mem')
    expect(cluster, 'work_mem', '64MB')
    yield None
    cluster.set({'postgresql.work_mem': None, 'postgresql.parameters.work_mem': '64MB'})


@fault(Root('PTD363', PRIMARY, 'YAML'), r'correct|fix|indent|edit', setup=OLD)
def reload_of_broken_yaml(cluster):
    """patroni.yml gets a syntax error together with a new setting, so the reload fails."""
    primary = cluster.primary
    primary.file.write_text(primary.file.read_text().replace('  parameters:\n', '  parameters:\n      work_mem: "64MB"\n', 1) + 'tags: [\n')
    primary.ask('POST', '/reload', {})
    expect(cluster, 'work_mem', '64MB')
    yield primary.says('Exception when reloading')
    primary.reload({'postgresql.parameters.work_mem': '64MB'})


@fault(Root('PTD111', REPLICA, 'pg_stat_statement'), r'install|shared_preload_libraries', setup=NEW)
def preloaded_library_misspelled(cluster):
    """shared_preload_libraries gets a misspelled name, the replica is restarted for it, and PostgreSQL does not start."""
    cluster.parameters(shared_preload_libraries='pg_stat_statement')
    cluster.may_wait_for_restart = True
    cluster.ctl('restart', 'demo', cluster.replica.name, '--force')
    yield cluster.replica.says('could not access file', 2)
    cluster.parameters(shared_preload_libraries=None)
