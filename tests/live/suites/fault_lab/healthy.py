"""Routine work on healthy clusters. No incident may count as failed."""
import subprocess

from harness.servers import SECRET
from suites.fault_lab.fault import MIDDLE, NEW, OLD, faults_of
from suites.fault_lab.settings import restart_pending

fault = faults_of('healthy')


def settled(cluster):
    cluster.wait_until_healthy()
    cluster.loop(2)


@fault([], None, fresh=True, setup=NEW)
def healthy_bootstrap(cluster):
    """Two members are started for the first time."""
    cluster.boot()
    yield settled(cluster)


@fault([], None, setup=OLD)
def healthy_restarts_and_reloads(cluster):
    """Settings are changed, both members are reloaded and restarted, and the replica's Patroni is restarted."""
    cluster.parameters(work_mem='8MB', max_connections=50)
    cluster.ctl('reload', 'demo', '--force')
    restart_pending(cluster, cluster.replica, cluster.primary)
    cluster.wait_until_healthy()
    cluster.replica.restart()
    yield settled(cluster)


@fault([], None, setup=MIDDLE)
def healthy_switchovers(cluster):
    """The primary is switched over and back."""
    for candidate in (cluster.replica, cluster.primary):
        cluster.switchover(candidate)
        settled(cluster)
    yield None


@fault([], None, setup=NEW)
def healthy_application_errors(cluster):
    """An application logs its own SQL errors, and one client uses a wrong password."""
    primary = cluster.primary
    primary.sql('CREATE ROLE shop LOGIN', 'CREATE TABLE customers (id int PRIMARY KEY)', 'INSERT INTO customers VALUES (1), (1)',
                'SELECT * FROM invoices', 'SELECT 1 / 0', 'SELEC 1', 'SET statement_timeout = 50', 'SELECT pg_sleep(1)',
                'SET ROLE shop', 'SELECT * FROM customers')
    cluster.replica.sql('INSERT INTO orders VALUES (1)')
    for _ in range(3):
        subprocess.run([cluster.programs / 'psql', '-h', primary.address, '-U', 'shop', 'postgres'], env={'PGPASSWORD': SECRET},
                       capture_output=True)
    yield settled(cluster)
