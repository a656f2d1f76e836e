"""The table that gives each rule its observation."""
import dataclasses
import typing

from suites.rule_lab import observations as seen
from suites.rule_lab import states


@dataclasses.dataclass
class Case:
    """A Bad example on real servers. It is the first one of the page in which the regular expression `example` is found."""
    code: str
    observation: seen.Observation
    example: str = ''
    # Plain nodes are added up to this number; and only so many of the example's members are started.
    nodes: int = 1
    members: int | None = None
    # A plain node leads, and the example's node joins it.
    as_replica: bool = False
    # The first node starts without a data directory.
    bootstraps: bool = False
    # The example is the whole configuration; or only these sections of the lab's configuration are left out.
    alone: bool = False
    without: tuple = ()
    # Further settings of the lab's configuration, and of its dynamic configuration.
    settings: dict = dataclasses.field(default_factory=dict)
    dynamic: dict = dataclasses.field(default_factory=dict)
    etcd: str = 'plain'
    # patrolint gets no configuration file, because another rule would then report the finding.
    keys_only: bool = False
    # PostgreSQL is restarted after the change of the dynamic configuration.
    restarts: bool = False
    # They get the scene before and after its start. `plant` makes the state that the example shows.
    prepare: typing.Callable = lambda scene: None
    plant: typing.Callable = lambda scene: None
    # What brings out a hidden failure, such as a restart. The help is then followed on a new cluster, before the event.
    event: typing.Callable | None = None
    # For a help that is no diff and no edit-config: a regular expression that it has to match, and a function that does what it says.
    by_hand: tuple | None = None


def has_tag(name, value):
    return lambda scene: scene.member(scene.first).get('tags', {}).get(name) == value


def has_scope(is_meant):
    return lambda scene: any(is_meant(key.split('/')[1]) for key in scene.leader_keys())


NO_DCS = 'Can not find suitable configuration of distributed configuration store'
REMOTE_APPLY = {'synchronous_mode': True, 'postgresql': {'parameters': {'synchronous_commit': 'remote_apply'}}}
LOGICAL = {'bootstrap': {'dcs': {'ignore_slots': [{'name': 'cdc'}], 'postgresql': {'parameters': {'wal_level': 'logical'}}}}}

CASES = [
    Case('PTL001', seen.exits(r'yaml\.\w+\.\w+Error')),
    Case('PTL002', seen.exits('invalid config file|does not contain a dict')),
    Case('PTL003', seen.not_in_effect('work_mem', '8MB'), 'work_mem'),
    Case('PTL004', seen.no_key('the tag has another value', has_tag('backup_time', '22:30')), 'backup_time'),
    Case('PTL006', seen.exits('Failed to bootstrap'), 'superuser', bootstraps=True),
    Case('PTL007', seen.exits('TypeError', has_scope(lambda scope: scope == '1.10')), r'scope: 1\.10'),
    Case('PTL008', seen.no_key('the member key lacks the tag', has_tag('no', 'x')), 'no: x'),
    Case('PTL009', seen.never_leads('not JSON serializable'), 'built:'),
    Case('PTL010', seen.SWITCHOVER_REFUSED, 'nofailover', as_replica=True),
    Case('PTL011', seen.no_key('the placeholder is the name of the cluster', has_scope(lambda scope: '$' not in scope)), 'CLUSTER'),
    Case('PTL101', seen.UNPROTECTED, 'watchdg'),
    Case('PTL102', seen.SWITCHOVER_REFUSED, '127.0.0.1:8008', as_replica=True),
    Case('PTL103', seen.exits(NO_DCS), alone=True),
    Case('PTL105', seen.exits('scope'), alone=True),
    Case('PTL107', seen.ASYNCHRONOUS, 'synchronous_mode', nodes=2),
    Case('PTL109', seen.no_failover('exceeds maximum replication lag'), '100MB', nodes=2, plant=states.crash_with_lag),
    Case('PTL112', seen.postgres_fails('could not load .*pg_hba'), 'pg_hba: host'),
    Case('PTL120', seen.OPEN_TO_ALL, 'allowlist'),
    Case('PTL121', seen.exits('Unknown level'), 'verbose'),
    Case('PTL124', seen.exits('ValueError|TypeError')),
    Case('PTL127', seen.exits(NO_DCS), 'ECTD3', without=('etcd3',)),
    Case('PTL129', seen.never_leads('(?i)authentication failed|user name is empty'), etcd='login', prepare=states.etcd_user),
    Case('PTL133', seen.exits('Failed to bootstrap'), bootstraps=True),
    Case('PTL134', seen.NO_COPY, 'in a mapping', as_replica=True),
    Case('PTL135', seen.EMPTY_DATABASE, bootstraps=True),
    Case('PTL137', seen.NOT_LISTENING),
    Case('PTL140', seen.not_in_effect('archive_mode', 'on'), 'archive_mod"', restarts=True),
    Case('PTL141', seen.not_in_effect('work_mem', '64MB'), '64mb'),
    Case('PTL154', seen.postgres_fails('could not access file')),
    Case('PTL156', seen.postgres_fails('could not create any TCP/IP sockets'), 'fe80'),
    Case('PTL160', seen.exits('TypeError|AttributeError'), alone=True),
    Case('PTL163', seen.postgres_fails('could not load .*pg_hba')),
    Case('PTL165', seen.READ_ONLY),
    Case('PTL166', seen.postgres_fails('could not access file')),
    Case('PTL203', seen.not_in_effect('work_mem', '7MB'), dynamic={'postgresql': {'parameters': {'work_mem': '7MB'}}}),
    Case('PTL301', seen.ASYNCHRONOUS, nodes=2),
    Case('PTL306', seen.COMMITS_HANG, 'synchronous_mode_strict'),
    Case('PTL309', seen.no_failover('not allowed to promote'), members=2, event=states.crash_with_a_synchronous_standby),
    Case('PTL315', seen.ASYNCHRONOUS, 'quorum', nodes=2),
    Case('PTL316', seen.replica_fails('replication slot "pg2" is active')),
    Case('PTL317', seen.LOOP_FAILS),
    Case('PTL320', seen.ASYNCHRONOUS, members=2),
    Case('PTL404', seen.TWO_PRIMARIES, members=3, plant=states.promote_during_pause,
         by_hand=('stop PostgreSQL on pg3', lambda scene: scene.last.kill())),
    Case('PTL406', seen.never_leads('not allowed to promote')),
    Case('PTL408', seen.SWITCHOVER_REFUSED, prepare=states.bind_replica_to_loopback,
         by_hand=('restapi', states.bind_replica_to_its_address)),
    Case('PTL413', seen.LEFT_BEHIND, plant=states.lock_out_replicas,
         by_hand=('PostgreSQL log', lambda scene: scene.first.sql('ALTER ROLE replicator LOGIN'))),
    Case('PTL416', seen.COMMITS_HANG, dynamic=REMOTE_APPLY, plant=states.pause_replay,
         by_hand=(r'on pg2.*pg_wal_replay_resume\(\)', lambda scene: scene.last.sql('SELECT pg_wal_replay_resume()'))),
    Case('PTL424', seen.replica_fails('already a node named')),
    Case('PTL425', seen.WRONG_ADDRESS),
    Case('PTL426', seen.replica_fails('replication slot "pg_1" is active'), nodes=3, as_replica=True),
    Case('PTL427', seen.no_slot('logical')),
    Case('PTL428', seen.replica_fails('password authentication failed'), 'two passwords', bootstraps=True,
         settings={'postgresql': {'pg_hba': ['local all,replication all trust', 'host all,replication all all scram-sha-256']}}),
    Case('PTL435', seen.WRONG_ADDRESS, settings={'restapi': {'listen': '0.0.0.0:8008'}},
         prepare=states.second_address_of_leader('10.0.0.99')),
    Case('PTL436', seen.SWITCHOVER_REFUSED),
    Case('PTL438', seen.WRONG_ADDRESS),
    Case('PTL460', seen.LEFT_BEHIND, by_hand=('remove the nostream tag', states.remove_tags_of_replica)),
    Case('PTL465', seen.LEFT_BEHIND),
    Case('PTL480', seen.no_slot('physical')),
    Case('PTL481', seen.no_slot('logical')),
    Case('PTL482', seen.no_slot('logical'), restarts=True),
    Case('PTL487', seen.no_slot('physical')),
    Case('PTL490', seen.replica_fails('replication slot "pg2" does not exist'), prepare=states.leader_without_tags,
         plant=states.tag_leader_and_restart_replica),
    Case('PTL492', seen.replica_fails('replication slot "db_a" is active'), 'db-a', keys_only=True),
    Case('PTL506', seen.TWO_PRIMARIES),
    Case('PTL516', seen.never_leads('waiting on etcd'), 'etcd3', etcd='tls'),
    Case('PTL517', seen.never_leads('waiting on etcd')),
    Case('PTL542', seen.UNPROTECTED, prepare=states.plain_file_as_watchdog),
    Case('PTL543', seen.exits('watchdog is not supported', seen.UNPROTECTED.works)),
    Case('PTL581', seen.restart_fails('must be less than max_connections'), event=states.restart_postgres),
    Case('PTL618', seen.restart_fails('logical replication slot "cdc" exists'), 'wal_level', settings=LOGICAL,
         plant=states.lower_wal_level_below_a_slot, event=states.restart_postgres),
    Case('PTL625', seen.COMMITS_HANG, plant=states.alter_system('synchronous_standby_names', 'pg2'),
         by_hand=('ALTER SYSTEM RESET synchronous_standby_names', states.alter_system('synchronous_standby_names'))),
    Case('PTL643', seen.restart_fails('must be less than max_connections'), 'superuser_reserved', event=states.restart_postgres,
         plant=states.alter_system('superuser_reserved_connections', 100),
         by_hand=('ALTER SYSTEM RESET superuser_reserved_connections', states.alter_system('superuser_reserved_connections'))),
    Case('PTL645', seen.restart_fails('invalid data in file "backup_label"'), 'backup_label', event=states.restart_postgres,
         plant=states.shell('echo stale > backup_label'), by_hand=('move backup_label out', states.shell('mv backup_label ..'))),
    Case('PTL677', seen.restart_fails('"recovery.conf" is not supported'), 'recovery.conf', event=states.restart_postgres,
         plant=states.shell('touch recovery.conf'), by_hand=('move .*recovery.conf out', states.shell('mv recovery.conf ..'))),
    Case('PTL683', seen.restart_fails('could not access file "pg_cron"'), 'pg_cron', event=states.restart_postgres,
         plant=states.alter_system('shared_preload_libraries', 'pg_cron'),
         by_hand=('remove it from shared_preload_libraries', states.alter_system('shared_preload_libraries'))),
    Case('PTL684', seen.restart_fails('syntax error in file'), event=states.restart_postgres,
         plant=states.shell('echo "work_mem = 8 MB" >> postgresql.base.conf'),
         by_hand=('remove that line', states.shell("sed -i '$d' postgresql.base.conf"))),
    Case('PTL688', seen.postgres_fails('could not bind'), '10.0.0.9', event=states.restart_patroni,
         plant=states.shell('echo "postgresql: {listen: \'10.0.0.9:5432\'}" > ../patroni.d/listen.yml'),
         by_hand=('correct postgresql.listen', states.shell('rm ../patroni.d/listen.yml'))),
    Case('PTL702', seen.TRUSTED, '0.0.0.0/0'),
    Case('PTL703', seen.PLAIN_HTTP),
    Case('PTL708', seen.PATRONICTL_REFUSED),
    Case('PTL709', seen.PATRONICTL_REFUSED, 'verify_client: required'),
    Case('PTL713', seen.OPEN_TO_ALL),
    Case('PTL717', seen.postgres_fails('could not load .*pg_hba')),
    Case('PTL718', seen.postgres_fails('could not load .*pg_hba'), 'dynamic configuration'),
    Case('PTL719', seen.postgres_fails('could not load .*pg_hba'), 'sspi'),
    Case('PTL740', seen.postgres_fails('could not bind')),
]
