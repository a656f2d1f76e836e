"""Healthy clusters get a GO without a warning."""
import json

from harness.runner import expect
from harness.stage import MIDDLE, NEW, OLD, summary
from suites.hazard_lab.hazard import guarantees_of

guarantee = guarantees_of('healthy', members=3)


def is_quiet(stage):
    for member in stage.primary, stage.replica:
        for maintenance in 'switchover', 'restart':
            outcome = stage.plan(maintenance=maintenance, on=member)
            plan = outcome.json
            expect((outcome.code, plan['verdict'], plan['errors'], plan['warnings']) == (0, 'go', [], []),
                   f'{maintenance} on {member.name}: exit code {outcome.code}, {summary(plan)}')
        outcome = stage.online('status', on=member)
        expect(outcome.code == 0, f'status on {member.name}: exit code {outcome.code}\n{outcome.text}')
    expect(set(stage.probes()) == {member.name for member in stage.members}, 'a member was not asked')


def boot_with_synchronous_standbys(stage, mode, count):
    def standbys():
        return [name for name in (json.loads(stage.keys().get('sync', '{}')).get('sync_standby') or '').split(',') if name]
    stage.configure({'bootstrap.dcs.synchronous_mode': mode})
    stage.boot()
    stage.wait(lambda: len(standbys()) == count)
    stage.loop(2)
    stage.replica = next(member for member in stage.members if member.name in standbys())


@guarantee(setup=OLD)
def asynchronous(stage):
    """Asynchronous replication."""
    stage.boot()
    is_quiet(stage)


@guarantee(setup=MIDDLE)
def synchronous(stage):
    """synchronous_mode is on."""
    boot_with_synchronous_standbys(stage, True, 1)
    is_quiet(stage)


@guarantee(setup=NEW)
def quorum(stage):
    """synchronous_mode is quorum."""
    boot_with_synchronous_standbys(stage, 'quorum', 2)
    is_quiet(stage)


@guarantee(setup=NEW, members=4)
def standby_cluster(stage):
    """The cluster follows the primary of another one."""
    source = stage.members.pop()
    source.set({'scope': 'source'})
    source.boot()
    stage.configure({'bootstrap.dcs.standby_cluster': {'host': source.address, 'port': 5432, 'create_replica_methods': ['basebackup']}})
    stage.primary.start()
    stage.wait(lambda: stage.primary.ask('GET', '/standby-leader')[0] == 200)
    for member in stage.members[1:]:
        member.start()
    stage.wait(lambda: all(member.status().get('replication_state') == 'streaming' for member in stage.members))
    stage.replica = stage.members[1]
    stage.loop(2)
    is_quiet(stage)


@guarantee(setup=MIDDLE)
def under_load(stage):
    """pgbench runs on the leader, and reads from a replica."""
    stage.boot()
    stage.client_of('pgbench', '-h', stage.primary.address, '--initialize', name='initialize').wait(60)
    stage.wait_for_replay()
    loads = [stage.client_of('pgbench', '-h', stage.primary.address, '-n', '-c', 4, '-T', 600, '--rate', 300),
             stage.client_of('pgbench', '-h', stage.replica.address, '-n', '-S', '-T', 600, '--rate', 100)]
    stage.wait(lambda: stage.primary.sql('SELECT count(*) > 1000 FROM pgbench_history') == 't')
    is_quiet(stage)
    expect(all(load.poll() is None for load in loads), 'pgbench has ended')
