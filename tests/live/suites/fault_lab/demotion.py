"""An unexpected demotion or failover."""
import os
import signal

from harness.servers import SECRET
from suites.fault_lab.fault import MIDDLE, NEW, OLD, faults_of
from suites.fault_lab.roots import CLUSTER, PRIMARY, REPLICA, Root

fault = faults_of('demotion')
DEMOTED = r'(?i)demoted self|demoting self'


def has_healed(cluster):
    def condition():
        """a healthy cluster"""
        return not cluster.ailment()
    return condition


@fault(Root('PTD436', CLUSTER), r'(start|restore|bring).*(etcd|DCS)')
def etcd_stopped(cluster):
    """etcd is stopped, so the primary cannot renew its lock and demotes itself."""
    cluster.send_etcd_log()
    cluster.etcd.processes[0].terminate()
    yield cluster.primary.says('ready to accept read.only')
    cluster.etcd.stop(0)
    cluster.etcd.start(0)


@fault(Root('PTD423', CLUSTER), None)
def etcd_frozen(cluster):
    """etcd does not answer for longer than retry_timeout, so the primary demotes itself until etcd is back."""
    cluster.send_etcd_log()
    cluster.etcd.processes[0].send_signal(signal.SIGSTOP)
    cluster.wait(cluster.primary.says(DEMOTED))
    cluster.etcd.processes[0].send_signal(signal.SIGCONT)
    cluster.wait(cluster.primary.says('database system is shut down'))
    yield has_healed(cluster)


@fault(Root('PTD430', CLUSTER), r'compact|defrag|quota|alarm', fresh=True, setup=NEW)
def etcd_quota_exceeded(cluster):
    """etcd reaches its space quota and refuses writes, so the members cannot update their keys."""
    etcd = cluster.etcd
    etcd.stop(0)
    etcd.commands[0] += ['--quota-backend-bytes', 1 << 20]
    etcd.start(0)
    etcd.wait()
    cluster.boot()
    cluster.begin()
    cluster.send_etcd_log()
    cluster.wait(lambda: etcd.ctl('put', '/other/blob', stdin='x' * 200_000).returncode)
    cluster.primary.sql('INSERT INTO orders VALUES (1)')
    yield cluster.primary.says('database space exceeded', 3)
    etcd.delete('/other/blob')
    for command in (f'compact {etcd.revision()}', 'defrag', 'alarm disarm'):
        etcd.checked(*command.split())


@fault([Root('PTD318', PRIMARY), Root('PTD318', REPLICA)], r'username|password|credential', setup=MIDDLE)
def etcd_authentication_turned_on(cluster):
    """Authentication is turned on in etcd, and Patroni has no user name for it."""
    for command in (f'user add root:{SECRET}', 'user grant-role root root', 'auth enable'):
        cluster.etcd.checked(*command.split())
    cluster.etcd.user = f'root:{SECRET}'
    cluster.is_reusable = False
    yield lambda: cluster.primary.count(DEMOTED) or cluster.primary.count('ERROR|CRITICAL') > 3 or cluster.primary.has_exited()
    for member in cluster.members:
        member.set({'etcd3.username': 'root', 'etcd3.password': SECRET})
        member.restart()


@fault(Root('PTD427', PRIMARY), r'network|firewall|route|connection|reach')
def primary_cut_off(cluster):
    """The primary loses its network, demotes itself, and the replica is promoted."""
    cluster.primary.host.cut()
    yield cluster.replica.leads
    cluster.primary.host.mend()


@fault(Root('PTD311', PRIMARY), None, setup=NEW)
def primary_loses_etcd_briefly(cluster):
    """A firewall keeps the primary from etcd until it has demoted itself."""
    cluster.primary.route('add', cluster.network.address)
    cluster.wait(cluster.primary.says('database system is shut down'))
    cluster.primary.route('del', cluster.network.address)
    yield has_healed(cluster)


@fault(Root('PTD403', PRIMARY), None)
def patroni_frozen(cluster):
    """The primary's Patroni is frozen for longer than ttl, so its lock expires and the replica is promoted."""
    cluster.primary.process.send_signal(signal.SIGSTOP)
    cluster.wait(cluster.replica.leads)
    cluster.primary.process.send_signal(signal.SIGCONT)
    yield has_healed(cluster)


@fault(Root('PTD102', PRIMARY), None)
def postmaster_killed(cluster):
    """The primary's postmaster is killed, and Patroni starts it again in place."""
    os.kill(cluster.primary.postmaster(), signal.SIGKILL)
    cluster.wait(cluster.primary.says('database system was interrupted'))
    yield has_healed(cluster)


@fault(Root('PTD102', PRIMARY), None, setup=OLD)
def crash_with_start_timeout_zero(cluster):
    """The primary's postmaster is killed, and master_start_timeout is 0, so Patroni fails over at once."""
    cluster.set({'master_start_timeout': 0})
    os.kill(cluster.primary.postmaster(), signal.SIGKILL)
    cluster.wait(cluster.replica.leads)
    yield has_healed(cluster)


@fault(Root('PTD137', PRIMARY), None)
def postgresql_stopped_by_hand(cluster):
    """Somebody runs pg_ctl stop on the primary, and Patroni starts it again."""
    cluster.primary.tool('pg_ctl', 'stop', '-D', cluster.primary.data)
    yield has_healed(cluster)


# The ticket ends before the host is back, so no crash recovery shows how its processes ended (PTD405).
@fault(Root('PTD404', PRIMARY), r'start|bring.*back')
def primary_host_dies(cluster):
    """All processes on the primary's host die, and the replica is promoted when the lock expires."""
    cluster.primary.kill()
    yield cluster.replica.leads
    cluster.primary.start()
