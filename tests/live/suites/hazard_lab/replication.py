"""After a switchover, the former leader or a subscriber cannot follow the new leader."""
import os
import re
import signal

from harness.runner import expect
from harness.servers import SECRET, end
from harness.stage import OLD, WRITE, Stage, holds_for
from suites.hazard_lab.hazard import Planted, hazards_of

hazard = hazards_of('replication')
# Far longer than a shutdown of these small servers takes.
STALL_SECONDS = 10


def cannot_follow(stage, reason):
    def condition():
        """a former leader that cannot stream"""
        followers = stage.replica.sql(f"SELECT count(*) FROM pg_stat_replication WHERE application_name = '{stage.primary.name}'"
                                      " AND state = 'streaming'")
        return stage.replica.leads() and stage.primary.count(reason) and followers == '0'
    return condition


def hangs_in_shutdown(member):
    postmaster = member.postmaster()
    return holds_for(STALL_SECONDS, lambda: member.count('received fast shutdown request') and member.postmaster() == postmaster)


def restart_all(stage):
    stage.wait(lambda: all(member.status().get('pending_restart') for member in stage.members))
    for member in stage.replica, stage.primary:
        member.restart_postgresql()


def changed_role(stage, change, back, reason):
    stage.execute(stage.primary, f'ALTER ROLE replicator {change}')
    stage.wait_for_replay()
    return Planted(cannot_follow(stage, reason), lambda: stage.execute(stage.primary, f'ALTER ROLE replicator {back}'))


@hazard('PTL650')
def expired_replication_password(stage):
    """The replication password has expired. Open connections do not notice."""
    return changed_role(stage, "VALID UNTIL '2020-01-01'", "VALID UNTIL 'infinity'", 'password authentication failed')


@hazard('PTL652', by_hand='password .* the same')
def changed_replication_password(stage):
    """The replication password was changed in the database, but not in Patroni's configuration."""
    return changed_role(stage, "PASSWORD 'another'", f"PASSWORD '{SECRET}'", 'password authentication failed')


@hazard('PTL650')
def replication_right_revoked(stage):
    """The replication role has lost the attribute REPLICATION."""
    return changed_role(stage, 'NOREPLICATION', 'REPLICATION', 'to start (walsender|WAL sender)')


@hazard('PTL647', prepare=Stage.start_with_own_hba, by_hand='add "host replication replicator')
def candidate_refuses_replication(stage):
    """The candidate's pg_hba.conf has no line for replication from other hosts."""
    def admit(address):
        stage.edit_hba(stage.replica, lambda text: re.sub(r'(?<=host replication replicator )\S+', address, text))
    admit(f'{stage.replica.address}/32')
    return Planted(cannot_follow(stage, 'no pg_hba.conf entry for replication'), lambda: admit('all'))


@hazard('PTL635', on='replica', by_hand='add .* to postgresql.listen')
def candidate_listens_on_loopback(stage):
    """The candidate accepts connections only from its own host."""
    member = stage.replica

    def listen(address):
        member.reload({'postgresql.listen': f'{address}:5432'})
        member.restart_postgresql()
        stage.wait(lambda: member.sql('SHOW listen_addresses') == address)
        stage.wait_until_healthy()
    listen('127.0.0.1')
    return Planted(cannot_follow(stage, 'Connection refused'), lambda: listen(member.address))


@hazard('PTL657', prepare=lambda stage: stage.start_with(max_wal_senders=4))
def no_free_wal_sender(stage):
    """Other programs use all WAL senders of the candidate."""
    member, count = stage.replica, stage.execute(stage.replica, 'SHOW max_wal_senders')
    receivers = [stage.client_of('pg_receivewal', '-h', member.address, '-U', 'replicator', '--no-sync', '--status-interval', 1, '-D',
                                 member.make(stage.shared / f'wal-{stage.rounds}-{number}')) for number in range(int(count))]
    stage.wait(lambda: member.sql('SELECT count(*) FROM pg_stat_replication') == count)

    def stop():
        for receiver in receivers:
            end(receiver)
        stage.wait(lambda: member.sql('SELECT count(*) FROM pg_stat_replication') == '0')
    # The promotion interrupts them, and they connect again.
    return Planted(cannot_follow(stage, 'exceeds "?max_wal_senders'), stop, then=lambda: restart_all(stage))


def with_few_slots(stage):
    stage.start_with(max_replication_slots=4)
    stage.configure({'bootstrap.dcs.ignore_slots': [{'name': f'spare{number}'} for number in range(20)]})


@hazard('PTL657', setup=OLD, on='replica', prepare=with_few_slots)
def no_free_slot(stage):
    """All replication slots of the candidate are taken. Before Patroni 4, it has none for the leader yet."""
    member = stage.replica
    stage.wait(lambda: member.sql('SELECT count(*) FROM pg_replication_slots') == '0')
    count = stage.execute(member, 'SHOW max_replication_slots')
    stage.execute(member, f"SELECT pg_create_physical_replication_slot('spare' || n) FROM generate_series(1, {count}) n")
    return Planted(cannot_follow(stage, 'replication slot .* does not exist'),
                   lambda: stage.execute(member, 'SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots'),
                   then=lambda: restart_all(stage))


@hazard('PTL654', prepare=lambda stage: stage.start_with(wal_level='logical'))
def logical_slot_only_on_leader(stage):
    """A subscriber uses a logical slot that Patroni does not copy to the candidate."""
    slot = f'orders{stage.rounds}'
    receive = 'pg_recvlogical', '-d', 'postgres', '--slot', slot, '--start', '--no-loop', '-s', '1', '-F', '1', '-f', '-'
    # Patroni drops a slot that it does not know unless it is in use, so the first attempt can fail.
    stage.client_of('sh', '-c', 'until "$@" --create-slot --if-not-exists; do sleep .2; done', 'subscriber', *receive,
                    '-h', stage.primary.address)
    is_active = f"SELECT active AND confirmed_flush_lsn IS NOT NULL FROM pg_replication_slots WHERE slot_name = '{slot}'"
    stage.wait(holds_for(1, lambda: stage.primary.sql(is_active) == 't'))

    def answer():
        return stage.replica.psql('-c', f"SELECT pg_logical_slot_peek_changes('{slot}', NULL, NULL)")

    def declare():
        stage.set({f'slots.{slot}': {'type': 'logical', 'database': 'postgres', 'plugin': 'test_decoding'}})
        stage.wait(stage.replica.says(f'Logical slot {slot} is safe to be used after a failover'))
    return Planted(lambda: stage.replica.leads() and 'does not exist' in answer().stderr, declare, lambda: not answer().returncode)


@hazard('PTL475', maintenance='restart', by_hand='check the WAL receiver process')
def stalled_member(stage):
    """The WAL receiver of a member is frozen, and the leader's shutdown waits for it."""
    pid = int(stage.wait(lambda: stage.replica.sql('SELECT pid FROM pg_stat_wal_receiver')))
    os.kill(pid, signal.SIGSTOP)
    stage.execute(stage.primary, WRITE)

    def thaw():
        os.kill(pid, signal.SIGCONT)
    return Planted(hangs_in_shutdown(stage.primary), thaw)


@hazard('PTL659', maintenance='restart')
def stuck_wal_receiver(stage):
    """A pg_receivewal has stopped reading, and the leader's shutdown waits for it."""
    member = stage.primary
    receiver = stage.client_of('pg_receivewal', '-h', member.address, '-U', 'replicator', '--synchronous', '-D',
                               member.make(stage.shared / f'wal-{stage.rounds}'))
    is_there = "SELECT 1 FROM pg_stat_replication WHERE application_name = 'pg_receivewal' AND flush_lsn IS NOT NULL"
    stage.wait(lambda: member.sql(is_there))
    receiver.send_signal(signal.SIGSTOP)
    stage.execute(member, *[WRITE, 'SELECT pg_switch_wal()'] * 3)
    stage.wait_for_replay()

    def stop():
        end(receiver)
        stage.wait(lambda: not member.sql(is_there))
    return Planted(hangs_in_shutdown(member), stop, then=stop)


@hazard('PTL659', maintenance='restart', prepare=lambda stage: stage.start_with(wal_level='logical'))
def stuck_subscriber(stage):
    """A logical consumer is only a few bytes behind, but confirms nothing."""
    member = stage.primary
    stage.set({'ignore_slots': [{'type': 'logical'}]})
    stage.loop(2)
    receiver = stage.client_of('pg_recvlogical', '-h', member.address, '-d', 'postgres', '--slot', f'cdc{stage.rounds}', '--create-slot',
                               '--start', '--no-loop', '-s', '1', '-F', '1', '-f', '-')
    is_there = "SELECT 1 FROM pg_stat_replication WHERE application_name = 'pg_recvlogical' AND state = 'streaming'"
    stage.wait(lambda: member.sql(is_there))
    stage.execute(member, WRITE)
    expect(stage.plan(maintenance='restart').code == 0, 'a subscriber that advances blocks the restart')
    receiver.send_signal(signal.SIGSTOP)
    stage.execute(member, WRITE)

    def stop():
        end(receiver)
        stage.wait(lambda: not member.sql(is_there))
    return Planted(hangs_in_shutdown(member), stop, then=stop)
