"""The WAL archive and the backups."""
import os
import time

from harness.stage import MIDDLE, OLD, WRITE, holds_for, pgbackrest
from suites.hazard_lab.hazard import Planted, hazards_of
from suites.hazard_lab.replication import hangs_in_shutdown


def with_archive(stage):
    for member in stage.members:
        mend_archiver(stage, member)
    stage.start_with(archive_mode='on', archive_command='"$HOME/archive" %p %f')


hazard = hazards_of('archive', prepare=with_archive)


def mend_archiver(stage, member):
    member.script('archive', f'cp "$1" {stage.shared}/"$2"')


def finish_segment(stage, member):
    """The name of a new, complete WAL segment."""
    return stage.execute(member, WRITE, 'SELECT pg_walfile_name(pg_switch_wal())')


def has_no_backlog(member):
    return lambda: member.sql("SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == '0'


def archives(stage, member):
    """The condition that the member is the leader, and has archived a segment that it wrote as such."""
    def condition():
        if not condition.segment and member.sql('SELECT pg_is_in_recovery()') == 'f':
            condition.segment = finish_segment(stage, member)
        return condition.segment and member.sql(f"SELECT last_archived_wal >= '{condition.segment}' FROM pg_stat_archiver") == 't'
    condition.segment = None
    return condition


def does_not_archive(stage, member):
    has_archived = archives(stage, member)
    return holds_for(5, lambda: not has_archived() and member.leads())


@hazard('PTL628', by_hand='correct .*archive_command')
def failing_archiver(stage):
    """The leader's archive_command fails. The new leader does not archive the old segments, so the archive keeps a gap."""
    member = stage.primary
    member.script('archive', 'exit 1')
    segment = [finish_segment(stage, member) for _ in range(3)][0]
    stage.wait(lambda: member.sql('SELECT 1 FROM pg_stat_archiver WHERE failed_count >= 3'))
    stage.wait_for_replay()
    goes_on = archives(stage, stage.replica)

    def repair():
        mend_archiver(stage, member)
        finish_segment(stage, member)
        stage.wait(has_no_backlog(member))
    return Planted(lambda: goes_on() and not (stage.shared / segment).exists(), repair, goes_on)


@hazard('PTL628', maintenance='restart', by_hand='does not hang')
def hanging_archiver(stage):
    """The leader's archive_command hangs, and its shutdown waits for that."""
    member, block = stage.primary, stage.shared / 'block'
    block.touch()
    member.script('archive', f'while [ -e {block} ]; do sleep .2; done; cp "$1" /dev/null')
    segment = [finish_segment(stage, member) for _ in range(3)][0]
    # As if it had been hanging for ten minutes.
    os.utime(member.data / 'pg_wal' / 'archive_status' / f'{segment}.ready', (time.time() - 600,) * 2)
    stage.wait_for_replay()

    def repair():
        block.unlink()
        stage.wait(has_no_backlog(member))
    return Planted(hangs_in_shutdown(member), repair)


@hazard('PTL626', on='replica')
def candidate_without_archive_command(stage):
    """ALTER SYSTEM has emptied the candidate's archive_command."""
    member = stage.replica
    stage.alter_system(member, 'archive_command', '')
    return Planted(does_not_archive(stage, member), lambda: stage.alter_system(member, 'archive_command', None), archives(stage, member))


def with_pgbackrest(stage):
    for member in stage.members:
        configure_pgbackrest(stage, member, 'repository')
        member.variables['PGBACKREST_CONFIG'] = str(member.etc / 'pgbackrest.conf')
    stage.start_with(archive_mode='on', archive_command='pgbackrest --stanza=demo archive-push %p')


def configure_pgbackrest(stage, member, repository):
    (member.etc / 'pgbackrest.conf').write_text(
        f'[global]\nrepo1-path={stage.shared / repository}\nrepo1-retention-full=2\nlog-level-file=off\nlock-path={member.sockets}\n'
        f'start-fast=y\ncompress-type=lz4\n[demo]\npg1-path={member.data}\npg1-socket-path={member.sockets}\n')


def info_of(stage, member):
    def inputs():
        path = stage.shared / 'info.json'
        path.write_text(pgbackrest(stage, member, 'info', '--output=json'))
        return [path]
    return inputs


# The pgBackRest of Debian 12 does not know PostgreSQL 18.
@hazard('PTL780', setup=MIDDLE, on='replica', prepare=with_pgbackrest, by_hand='pgbackrest .*check')
def candidate_without_repository(stage):
    """The candidate's pgBackRest does not find the repository, so archiving ends with the switchover."""
    member = stage.replica
    if stage.rounds == 1:
        pgbackrest(stage, stage.primary, 'stanza-create')
        pgbackrest(stage, stage.primary, 'backup')
    configure_pgbackrest(stage, member, 'not-mounted')
    return Planted(does_not_archive(stage, member), lambda: configure_pgbackrest(stage, member, 'repository'), archives(stage, member),
                   info_of(stage, member))


@hazard('PTL781', setup=OLD, maintenance='reinit', prepare=with_pgbackrest)
def repository_without_backup(stage):
    """Replicas are restored from a pgBackRest repository that has no backup."""
    for member in stage.members:
        configure_pgbackrest(stage, member, f'repository{stage.rounds}')
    pgbackrest(stage, stage.primary, 'stanza-create')
    pgbackrest(stage, stage.primary, 'check')
    stage.set({'postgresql.create_replica_methods': ['pgbackrest'],
               'postgresql.pgbackrest': {'command': 'pgbackrest --stanza=demo restore', 'no_params': True},
               'postgresql.recovery_conf.restore_command': 'pgbackrest --stanza=demo archive-get %f %p'})
    return Planted(stage.replica.says('no backup set found to restore'), lambda: pgbackrest(stage, stage.primary, 'backup'),
                   inputs=info_of(stage, stage.primary))
