"""Nobody takes over, or a switchover is refused."""
from harness.servers import SECRET
from suites.fault_lab.fault import MIDDLE, NEW, OLD, PRIMARY_STOPPED, faults_of
from suites.fault_lab.roots import CLUSTER, PRIMARY, REPLICA, Root

fault = faults_of('takeover')
START_THE_PRIMARY = r'start (patroni on |postgresql on )?(pg\d|the (old|former) (primary|leader))|bring.*back'
NO_LEADER = 'following a different leader|not healthy enough|not the healthiest|not allowed to promote'


def tag(cluster, member, **tags):
    member.reload({'tags': tags or None})
    cluster.wait(lambda: ('"tags"' in cluster.keys()[f'members/{member.name}']) == bool(tags))


def without_primary(cluster):
    """The primary stays down, unless the fix starts it. So a leader that takes writes is enough."""
    cluster.primary.stop()
    cluster.may_be_down = cluster.primary


def refused_switchover(cluster):
    cluster.switchover(cluster.replica)
    cluster.goals.append(cluster.replica.leads)


@fault([PRIMARY_STOPPED, Root('nofailover', REPLICA)], rf'nofailover|{START_THE_PRIMARY}')
def only_replica_has_nofailover(cluster):
    """The primary is stopped, and the only replica has the tag nofailover."""
    tag(cluster, cluster.replica, nofailover=True)
    without_primary(cluster)
    yield cluster.replica.says(NO_LEADER, 3)
    tag(cluster, cluster.replica)


@fault([PRIMARY_STOPPED, Root('nofailover', REPLICA, 'failover_priority')], rf'failover_priority|{START_THE_PRIMARY}', setup=NEW)
def only_replica_has_priority_zero(cluster):
    """The primary is stopped, and the only replica has failover_priority 0."""
    tag(cluster, cluster.replica, failover_priority=0)
    without_primary(cluster)
    yield cluster.replica.says(NO_LEADER, 3)
    tag(cluster, cluster.replica)


@fault([PRIMARY_STOPPED, Root('lag', REPLICA)], START_THE_PRIMARY)
def replica_lags_too_much(cluster):
    """The primary is stopped, and the replica lags by more than maximum_lag_on_failover."""
    cluster.replica.stop()
    cluster.primary.burn_wal(2)
    cluster.loop()
    without_primary(cluster)
    cluster.replica.start()
    yield cluster.replica.says('exceeds maximum replication lag', 3)
    cluster.primary.start()


@fault([Root('PTD137', PRIMARY), Root('paused', CLUSTER)], r'resume')
def primary_dies_during_a_pause(cluster):
    """The cluster is paused when the primary's PostgreSQL stops, so Patroni neither starts it nor fails over."""
    cluster.ctl('pause', 'demo', '--wait')
    cluster.primary.tool('pg_ctl', 'stop', '-m', 'immediate', '-D', cluster.primary.data)
    yield cluster.primary.says('PAUSE: (postgres is not running|removed leader lock)', 3)
    cluster.set({'pause': None})


@fault([PRIMARY_STOPPED, Root('PTD457', REPLICA)], START_THE_PRIMARY)
def no_synchronous_standby_to_promote(cluster):
    """The primary is stopped in synchronous mode, and the only replica has the tag nosync."""
    tag(cluster, cluster.replica, nosync=True)
    cluster.set({'synchronous_mode': True})
    cluster.wait(lambda: cluster.primary.name in cluster.keys().get('sync', ''))
    without_primary(cluster)
    yield cluster.replica.says(NO_LEADER, 3)
    cluster.primary.start()


@fault(Root('PTD235', PRIMARY), r'start|bring.*back|synchronous_mode_strict', setup=MIDDLE)
def strict_mode_without_a_standby(cluster):
    """The only standby is stopped with synchronous_mode_strict, so commits wait."""
    cluster.set({'synchronous_mode': True, 'synchronous_mode_strict': True})
    cluster.wait(lambda: cluster.replica.name in cluster.keys().get('sync', ''))
    cluster.replica.stop()
    yield cluster.primary.says('No standbys available')
    cluster.replica.start()


@fault([PRIMARY_STOPPED, Root('watchdog', REPLICA)], rf'watchdog|softdog|{START_THE_PRIMARY}')
def required_watchdog_missing(cluster):
    """The primary is stopped, and the replica requires a watchdog device that does not exist."""
    replica = cluster.replica
    replica.set({'watchdog': {'mode': 'required', 'device': str(replica.etc / 'watchdog')}})
    replica.restart()
    cluster.wait_until_healthy()
    without_primary(cluster)
    yield replica.says('(?i)watchdog device is not usable', 3)
    replica.restore('watchdog')
    replica.restart()


@fault([PRIMARY_STOPPED, Root('PTD451', REPLICA)], rf'pre_promote|script|{START_THE_PRIMARY}')
def pre_promote_fails(cluster):
    """The primary is stopped, and the replica's pre_promote script fails, so it gives up the lock each time."""
    replica = cluster.replica
    replica.reload({'postgresql.pre_promote': replica.script('fence.sh', 'echo "fence.sh: the power switch does not answer"; exit 1')})
    without_primary(cluster)
    yield replica.says('pre_promote script .* exited with 1', 2)
    replica.script('fence.sh', 'exit 0')


@fault(Root('nofailover', REPLICA), r'nofailover', setup=MIDDLE)
def switchover_to_nofailover(cluster):
    """A switchover is refused, because the candidate has the tag nofailover."""
    tag(cluster, cluster.replica, nofailover=True)
    refused_switchover(cluster)
    yield None
    tag(cluster, cluster.replica)
    cluster.switchover(cluster.replica)


@fault(Root('unreachable', REPLICA), r'connect_address|REST|firewall', setup=NEW)
def switchover_with_wrong_api_address(cluster):
    """A switchover is refused, because the candidate publishes a wrong port for its REST API."""
    replica = cluster.replica

    def publish(port):
        replica.reload({'restapi.connect_address': f'{replica.address}:{port}'})
        cluster.wait(lambda: f':{port}/' in cluster.keys()[f'members/{replica.name}'])
    publish(8009)
    refused_switchover(cluster)
    yield None
    publish(8008)
    cluster.switchover(replica)


@fault(Root('access-denied', CLUSTER, 'password'), r'authentication|credential|password', setup=OLD)
def switchover_without_credentials(cluster):
    """A switchover is refused, because the REST API needs a password and patronictl has none."""
    credentials = {'username': 'admin', 'password': SECRET}
    cluster.primary.reload({'restapi.authentication': credentials})
    cluster.is_reusable = False
    refused_switchover(cluster)
    yield None
    cluster.ctl_section = {**cluster.ctl_section, 'restapi': {'authentication': credentials}}
    cluster.switchover(cluster.replica)
