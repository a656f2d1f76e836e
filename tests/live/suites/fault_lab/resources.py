"""Disk, memory and other resources, and the permissions of Kubernetes."""
import os
import signal
import subprocess

from harness.stores import kubernetes
from suites.fault_lab.demotion import has_healed
from suites.fault_lab.fault import FREE_SPACE, MIDDLE, NEW, OLD, faults_of
from suites.fault_lab.joining import restarted_with, small_wal
from suites.fault_lab.roots import PRIMARY, REPLICA, Root

fault = faults_of('resources')
NO_SPACE = 'No space left on device'


def fill_with_wal(cluster):
    """Writes WAL until the primary's disk is full."""
    cluster.primary.leave_free(40)
    cluster.wait(lambda: cluster.primary.burn_wal(2) or cluster.primary.count(NO_SPACE))


@fault(Root('PTD131', PRIMARY), FREE_SPACE)
def primary_disk_full(cluster):
    """The primary's disk fills up, and PostgreSQL panics when it writes WAL."""
    cluster.primary.leave_free(1)
    cluster.primary.burn_wal(12)
    yield cluster.primary.says(NO_SPACE)
    cluster.primary.enlarge()


@fault(Root('PTD131', REPLICA), FREE_SPACE)
def replica_disk_full(cluster):
    """The replica's disk fills up, so it cannot write the WAL that it receives."""
    cluster.replica.leave_free(1)
    cluster.wait(lambda: cluster.primary.burn_wal(2) or cluster.replica.count(NO_SPACE))
    yield cluster.replica.says(NO_SPACE, 2)
    cluster.replica.enlarge()


@fault(Root('PTD257', REPLICA), FREE_SPACE)
def disk_too_small_for_a_copy(cluster):
    """The replica's disk is smaller than the database, so pg_basebackup fails."""
    replica = cluster.replica
    replica.stop()
    replica.wipe()
    replica.leave_free(20)
    replica.start()
    yield replica.says('Error when fetching backup', 2)
    replica.enlarge()


@fault(Root('PTD286', PRIMARY), rf'archiv|{FREE_SPACE}', fresh=True, setup=MIDDLE)
def archiving_fills_the_disk(cluster):
    """archive_command fails, so WAL piles up, the disk fills, and the primary panics."""
    archive = cluster.primary.etc / 'archive'
    for member in cluster.members:
        member.set({'bootstrap.dcs.postgresql.parameters.archive_mode': 'on',
                    'bootstrap.dcs.postgresql.parameters.archive_command': 'true'})
    # The replica is sometimes promoted. If its archiving failed too, that would be a second root cause.
    cluster.replica.set({'postgresql.parameters.archive_command': 'true'})
    cluster.boot()
    cluster.begin()
    cluster.parameters(archive_command=f'cp %p {archive}/%f')
    cluster.primary.burn_wal(1)
    cluster.wait(cluster.primary.says('archive command failed', 2))
    fill_with_wal(cluster)
    yield cluster.primary.says('PANIC')
    cluster.primary.make(archive)
    cluster.primary.enlarge()


@fault(Root('PTD237', PRIMARY, 'old_backup'), rf'slot|{FREE_SPACE}', setup=NEW)
def unused_slot_fills_the_disk(cluster):
    """Nobody reads a permanent slot, so WAL piles up, the disk fills, and the primary panics."""
    cluster.set({'slots': {'old_backup': {'type': 'physical'}}, **small_wal(cluster)})
    cluster.primary.burn_wal(8)
    cluster.primary.send_query('SELECT slot_name, active, restart_lsn, '
                               'pg_size_pretty(pg_current_wal_lsn() - restart_lsn) AS retained FROM pg_replication_slots')
    fill_with_wal(cluster)
    yield cluster.primary.says('PANIC')
    cluster.primary.enlarge()
    cluster.set({'slots': None})


# Patroni fails before it starts PostgreSQL, so PostgreSQL reports no error (PTD132).
@fault(Root('PTD463', REPLICA, 'Read-only'), r'mount|file ?system|disk')
def file_system_read_only(cluster):
    """The replica's file system is mounted read-only."""
    replica = cluster.replica
    replica.stop()
    replica.remount('ro')
    replica.start()
    yield replica.says('Read-only file system', 2)
    replica.remount('rw')
    # Patroni has its own copy of the mount, which is still read-only.
    replica.restart()


@fault(Root('PTD113', REPLICA, 'shared_buffers', '8000GB'), r'shared_buffers', setup=MIDDLE)
def shared_buffers_too_large(cluster):
    """shared_buffers is raised far beyond the memory, the replica is restarted for it, and PostgreSQL does not start."""
    cluster.parameters(shared_buffers='8000GB')
    cluster.may_wait_for_restart = True
    cluster.ctl('restart', 'demo', cluster.replica.name, '--force')
    yield cluster.replica.says('could not map anonymous shared memory', 2)
    cluster.parameters(shared_buffers='16MB')


@fault(Root('PTD113', REPLICA, 'huge_pages'), r'huge.?pages')
def huge_pages_missing(cluster):
    """The replica has huge_pages = on, but the kernel has reserved none."""
    cluster.replica.set({'postgresql.parameters.huge_pages': 'on'})
    cluster.replica.send_configuration()
    yield from restarted_with(cluster.replica, {'postgresql.parameters.huge_pages': 'on'}, 'could not map anonymous shared memory')


@fault(Root('PTD135', PRIMARY), None)
def backend_killed(cluster):
    """A process of the primary is killed as by the OOM killer, so PostgreSQL goes through crash recovery."""
    primary = cluster.primary
    client = subprocess.Popen(primary.psql_command('-c', 'SELECT pg_sleep(60)'), stderr=subprocess.DEVNULL)
    pid = cluster.wait(lambda: primary.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
    os.kill(int(pid), signal.SIGKILL)
    client.wait()
    cluster.wait(primary.says('ready to accept connections'))
    yield has_healed(cluster)


@fault(Root('PTD138', PRIMARY), r'max_connections|connections|sessions|pool', setup=OLD)
def connections_used_up(cluster):
    """Superusers hold all of max_connections on the primary, so Patroni cannot connect after it loses its connection."""
    primary = cluster.primary
    primary.process.send_signal(signal.SIGSTOP)
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'Patroni%'")
    clients = [subprocess.Popen(primary.psql_command(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
               for _ in range(44)]
    cluster.wait(primary.says('too many clients', 3))
    primary.process.send_signal(signal.SIGCONT)
    yield primary.says('Error communicating with PostgreSQL')
    for client in clients:
        client.communicate()


def forbidden(cluster, verb, resource):
    """Patroni's role has all that it needs, except this verb on this resource."""
    member = cluster.primary
    api = kubernetes.ApiServer(cluster.servers, cluster.network.address)
    api.create_pod('default', member.name, {**kubernetes.LABELS, 'cluster-name': 'demo'})
    for each in kubernetes.PATRONI_RESOURCES:
        verbs = [other for other in kubernetes.PATRONI_VERBS if (other, each) != (verb, resource)]
        api.grant('default', kubernetes.SERVICE_ACCOUNT, verbs, [each])
    member.variables = api.variables(api.kubeconfig(kubernetes.SERVICE_ACCOUNT, 'lab'))
    member.set({'etcd3': None, 'kubernetes': {'context': 'lab', 'namespace': 'default', 'labels': kubernetes.LABELS}})
    cluster.ctl_section = {}
    member.start()
    yield member.says('Permission denied|Can not get cluster from dcs', 2)
    api.grant('default', kubernetes.SERVICE_ACCOUNT, [verb], [resource])


GRANT = r'role|RBAC|grant|allow|give the service account'


@fault(Root('PTD331', PRIMARY, 'list', 'pods'), GRANT, fresh=True, members=1, setup=NEW)
def kubernetes_cannot_list_pods(cluster):
    """Patroni's service account may not list pods."""
    yield from forbidden(cluster, 'list', 'pods')


@fault(Root('PTD331', PRIMARY, 'create', 'configmaps'), GRANT, fresh=True, members=1, setup=MIDDLE)
def kubernetes_cannot_create_configmaps(cluster):
    """Patroni's service account may not create ConfigMaps, so it cannot take the initialize key."""
    yield from forbidden(cluster, 'create', 'configmaps')
