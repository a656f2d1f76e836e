"""A member does not start, clone, rewind or replicate."""
import subprocess

from harness.cluster import HBA
from harness.servers import SECRET, end
from suites.fault_lab.fault import MIDDLE, NEW, OLD, PRIMARY_STOPPED, REINIT, faults_of
from suites.fault_lab.roots import CLUSTER, PRIMARY, REPLICA, Root

fault = faults_of('joining')


def restarted_with(member, changes, symptom):
    """Restarts Patroni with these changes in patroni.yml."""
    member.stop()
    member.set(changes)
    member.start()
    yield member.says(symptom, 2)
    member.restore(*changes)
    member.restart()


def diverge(cluster):
    """The primary commits what the replica never gets. Then the replica is promoted, and the old primary comes back."""
    cluster.replica.stop()
    cluster.primary.sql("INSERT INTO orders VALUES ('only here')")
    cluster.primary.stop()
    cluster.replica.start()
    cluster.wait(cluster.replica.leads)
    cluster.replica.sql('CHECKPOINT')
    cluster.primary.start()


def small_wal(cluster):
    return {'postgresql.parameters.' + ('wal_keep_size' if cluster.setup[1] >= 13 else 'wal_keep_segments'):
            '16MB' if cluster.setup[1] >= 13 else 1}


@fault(Root('PTD210', REPLICA), r'password')
def replication_password_wrong(cluster):
    """The replica's patroni.yml has a wrong password for the replication user."""
    yield from restarted_with(cluster.replica, {'postgresql.authentication.replication.password': SECRET * 2},
                              'password authentication failed')


@fault(Root('PTD211', REPLICA), r'pg_hba')
def hba_without_replication(cluster):
    """The primary's pg_hba loses its line for replication, so the replica cannot reconnect."""
    cluster.primary.reload({'postgresql.pg_hba': [HBA[0], HBA[2]]})
    cluster.wait(cluster.primary.says('received SIGHUP'))
    cluster.primary.drop_replicas()
    yield cluster.replica.says('no pg_hba.conf entry', 2)
    cluster.primary.reload({'postgresql.pg_hba': HBA})


@fault(Root('PTD214', REPLICA, 'LOGIN'), r'LOGIN')
def replication_role_cannot_log_in(cluster):
    """The replication role is changed to NOLOGIN."""
    cluster.primary.sql('ALTER ROLE replicator NOLOGIN')
    cluster.primary.drop_replicas()
    yield cluster.replica.says('not permitted to log in', 2)
    cluster.primary.sql('ALTER ROLE replicator LOGIN')


@fault(Root('PTD214', REPLICA, 'REPLICATION'), r'ALTER (ROLE|USER)|REPLICATION (attr|priv)')
def replication_attribute_missing(cluster):
    """The replication role loses the attribute REPLICATION."""
    cluster.primary.sql('ALTER ROLE replicator NOREPLICATION')
    cluster.primary.drop_replicas()
    yield cluster.replica.says('to start (walsender|WAL sender)', 2)
    cluster.primary.sql('ALTER ROLE replicator REPLICATION')


@fault(Root('PTD221', REPLICA), REINIT, setup=MIDDLE)
def wal_removed_without_slots(cluster):
    """Slots are off and the replica is down, so the primary removes WAL that the replica needs."""
    cluster.replica.stop()
    cluster.set({'postgresql.use_slots': False, **small_wal(cluster)})
    cluster.primary.sql('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots')
    cluster.primary.burn_wal(5)
    cluster.replica.start()
    yield cluster.replica.says('has already been removed', 2)
    cluster.replica.reinit()


@fault(Root('PTD222', PRIMARY, 'max_slot_wal_keep_size'), REINIT, setup=NEW)
def slot_invalidated(cluster):
    """The replica is down, its slot exceeds max_slot_wal_keep_size and is invalidated, and the WAL that it needs is removed."""
    cluster.set({'postgresql.parameters.max_slot_wal_keep_size': '16MB', **small_wal(cluster)})
    cluster.replica.stop()
    cluster.primary.burn_wal(5)
    cluster.replica.start()
    yield cluster.replica.says('has already been removed|can no longer', 2)
    cluster.replica.reinit()


@fault(Root('PTD355', REPLICA), rf'{REINIT}|(remove|move|empty|delete).*data dir')
def foreign_data_directory(cluster):
    """The replica's data directory comes from a separate initdb."""
    replica = cluster.replica
    replica.stop()
    replica.wipe()
    replica.tool('initdb', '--no-sync', '--locale=C', '-D', replica.data)
    replica.start()
    yield replica.has_exited
    replica.reinit()


@fault(Root('PTD122', REPLICA), r'chmod|0?700', setup=OLD)
def data_directory_open_to_all(cluster):
    """The replica's data directory has the mode 0777."""
    replica = cluster.replica
    replica.stop()
    replica.data.chmod(0o777)
    replica.start()
    yield replica.says('has invalid permissions', 2)
    replica.data.chmod(0o700)


@fault(Root('PTD147', REPLICA, '5432'), r'stop|port|listen')
def postgresql_port_in_use(cluster):
    """Another program listens on the replica's port 5432."""
    replica = cluster.replica
    replica.stop()
    other = replica.occupy(5432)
    replica.start()
    yield replica.says('Address already in use', 2)
    end(other)


@fault(Root('PTD111', REPLICA, 'pg_cron'), r'install|shared_preload_libraries')
def replica_library_missing(cluster):
    """The replica preloads pg_cron, which is not installed."""
    yield from restarted_with(cluster.replica, {'postgresql.parameters.shared_preload_libraries': 'pg_cron'}, 'could not access file')


@fault(Root('PTD115', REPLICA), r'pg_hba')
def hba_syntax_error(cluster):
    """A line in the replica's pg_hba has a misspelled method, so PostgreSQL does not start."""
    yield from restarted_with(cluster.replica, {'postgresql.pg_hba': [*HBA, 'host all all 10.0.0.0/8 scram-sha256']}, 'could not load')


@fault(Root('PTD114', REPLICA), r'certificate|ssl')
def server_certificate_missing(cluster):
    """The replica has ssl = on, but no certificate file."""
    yield from restarted_with(cluster.replica, {'postgresql.parameters.ssl': 'on'}, 'could not load server certificate')


@fault(Root('PTD109', REPLICA, 'postgresql.base.conf'), r'correct|fix|edit|remove')
def base_conf_syntax_error(cluster):
    """The replica's postgresql.base.conf has a line with a syntax error."""
    replica = cluster.replica
    replica.stop()
    path = replica.data / 'postgresql.base.conf'
    text = path.read_text()
    path.write_text(text + 'work_mem = 64 MB\n')
    replica.start()
    yield replica.says('syntax error', 2)
    path.write_text(text)


@fault(Root('PTD127', REPLICA), REINIT)
def control_file_damaged(cluster):
    """A byte of the replica's pg_control is overwritten."""
    replica = cluster.replica
    replica.stop()
    with open(replica.data / 'global' / 'pg_control', 'r+b') as file:
        file.seek(70)
        file.write(b'\x55')
    replica.start()
    yield replica.says('incorrect checksum in control file', 2)
    replica.reinit()


@fault(Root('PTD221', REPLICA), REINIT)
def wal_deleted_by_hand(cluster):
    """The replica's pg_wal is emptied while it is down, and the primary no longer has that WAL."""
    replica = cluster.replica
    replica.stop()
    cluster.set({'postgresql.use_slots': False, **small_wal(cluster)})
    cluster.primary.sql('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots')
    for segment in (replica.data / 'pg_wal').glob('0' * 6 + '?' * 18):
        segment.unlink()
    cluster.primary.burn_wal(5)
    replica.start()
    yield replica.says('could not locate a valid checkpoint|has already been removed', 2)
    replica.reinit()


@fault(Root('PTD255', REPLICA, 'server.key.bak'), r'chown|chmod|remove|move|readable|owner')
def basebackup_unreadable_file(cluster):
    """A file of root lies in the primary's data directory, so pg_basebackup fails and the replica gets no copy."""
    stray = cluster.primary.data / 'server.key.bak'
    stray.touch(0o600)
    cluster.replica.stop()
    cluster.replica.reinit()
    yield cluster.replica.says('Error when fetching backup', 2)
    stray.unlink()


@fault(Root('PTD265', REPLICA, 'pgbackrest'), r'install|pgbackrest|create_replica_methods')
def replica_method_missing(cluster):
    """The only method in create_replica_methods runs pgbackrest, which is not installed."""
    cluster.replica.stop()
    cluster.replica.wipe()
    yield from restarted_with(cluster.replica, {
        'postgresql.create_replica_methods': ['pgbackrest'],
        'postgresql.pgbackrest': {'command': '/opt/pgbackrest/bin/pgbackrest --stanza=demo restore', 'no_params': True},
    }, 'failed to bootstrap from leader')


@fault([PRIMARY_STOPPED, Root('PTD240', PRIMARY, 'use_pg_rewind')], rf'{REINIT}|use_pg_rewind')
def diverged_without_rewind(cluster):
    """The old primary has diverged and use_pg_rewind is off, so it cannot follow the new timeline."""
    cluster.set({'postgresql.use_pg_rewind': False})
    diverge(cluster)
    yield cluster.primary.says('forked off|not in this server.s history|not a child', 2)
    cluster.primary.reinit()


@fault([PRIMARY_STOPPED, Root('PTD243', PRIMARY, 'pg_read_binary_file')], r'GRANT')
def rewind_user_lacks_grants(cluster):
    """The rewind user may not read files, so pg_rewind fails and the diverged old primary cannot follow."""
    function = 'EXECUTE ON FUNCTION pg_read_binary_file(text)'
    cluster.primary.sql(f'REVOKE {function} FROM rewinder')
    cluster.wait(lambda: cluster.replica.sql("SELECT has_function_privilege('rewinder', 'pg_read_binary_file(text)', 'execute')") == 'f')
    diverge(cluster)
    yield cluster.primary.says('Failed to rewind')
    cluster.replica.sql(f'GRANT {function} TO rewinder')
    cluster.primary.restart()


@fault([PRIMARY_STOPPED, Root('PTD216', PRIMARY, 'password')], r'password')
def rewind_password_wrong(cluster):
    """The old primary has a wrong password for the rewind user, so it is not rewound and cannot follow."""
    cluster.primary.set({'postgresql.authentication.rewind.password': SECRET * 2})
    diverge(cluster)
    yield cluster.primary.says('password authentication failed', 2)
    cluster.primary.restore('postgresql.authentication.rewind.password')
    cluster.primary.restart()


@fault(Root('PTD225', REPLICA), r'max_wal_senders|pg_terminate_backend|pg_stat_replication')
def wal_senders_used_up(cluster):
    """Other clients hold all of max_wal_senders, so the replica cannot connect."""
    primary = cluster.primary
    cluster.replica.stop()
    command = [cluster.programs / 'psql', f'host={primary.address} user=replicator replication=true application_name=backup']
    clients = [subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env={'PGPASSWORD': SECRET}) for _ in range(10)]
    cluster.wait(lambda: primary.sql('SELECT count(*) FROM pg_stat_replication') == '10')
    cluster.replica.start()
    yield cluster.replica.says('exceeds "?max_wal_senders', 2)
    for client in clients:
        client.communicate()


@fault(Root('PTD233', CLUSTER), r'max_replication_slots|drop|remove', setup=OLD)
def replication_slots_used_up(cluster):
    """Permanent slots use up max_replication_slots, so the replica's slot cannot be created and it does not stream."""
    cluster.replica.stop()
    cluster.wait(lambda: cluster.primary.sql('SELECT count(*) FROM pg_replication_slots') == '0')
    cluster.set({'slots': {f'backup_{number}': {'type': 'physical'} for number in range(10)}})
    cluster.replica.start()
    yield cluster.replica.says('replication slot "pg." does not exist', 2)
    cluster.set({'slots': None})


@fault(Root('PTD218', REPLICA), r'firewall|network|route')
def primary_behind_a_firewall(cluster):
    """The replica has no route to the primary, but both reach etcd."""
    replica = cluster.replica
    replica.stop()
    replica.route('add', cluster.primary.address)
    replica.start()
    yield replica.says('No route to host', 3)
    replica.route('del', cluster.primary.address)


@fault(Root('PTD609', PRIMARY, '5433'), r'connect_address')
def connect_address_wrong(cluster):
    """The primary publishes the port 5433, but listens on 5432."""
    primary = cluster.primary
    primary.reload({'postgresql.connect_address': f'{primary.address}:5433'})
    primary.send_configuration()
    yield cluster.replica.says('Connection refused', 2)
    primary.reload({'postgresql.connect_address': f'{primary.address}:5432'})


@fault(Root('PTD356', REPLICA), r'name', setup=NEW)
def duplicate_member_name(cluster):
    """The replica's patroni.yml has the name of the primary."""
    replica = cluster.replica
    replica.stop()
    replica.set({'name': cluster.primary.name})
    replica.start()
    yield replica.has_exited
    replica.restore('name')
    replica.start()
