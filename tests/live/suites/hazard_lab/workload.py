"""The maintenance succeeds for Patroni, but the applications lose work or cannot go on."""
import signal

from harness.servers import SECRET
from harness.stage import MIDDLE, WRITE, Stage, holds_for
from suites.hazard_lab.hazard import Planted, hazards_of

hazard = hazards_of('workload')


def fails_on_new_leader(stage, statement, reason):
    def condition():
        """a statement that fails on the new leader"""
        return stage.replica.leads() and reason in stage.replica.psql('-c', statement).stderr
    return condition


@hazard('PTL620', on='replica')
def read_only_candidate(stage):
    """The candidate has default_transaction_read_only = on."""
    stage.alter_system(stage.replica, 'default_transaction_read_only', 'on')
    harm = holds_for(2, fails_on_new_leader(stage, WRITE, 'read-only transaction'))
    return Planted(harm, lambda: stage.alter_system(stage.replica, 'default_transaction_read_only', None))


@hazard('PTL624', on='replica')
def candidate_waits_for_absent_standby(stage):
    """ALTER SYSTEM on the candidate names a synchronous standby that does not exist."""
    stage.alter_system(stage.replica, 'synchronous_standby_names', 'retired')

    def commit_hangs():
        stage.replica.psql('-c', WRITE, seconds=1)
        return stage.replica.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND now() - query_start > '3 s'")
    return Planted(commit_hangs, lambda: stage.alter_system(stage.replica, 'synchronous_standby_names', None))


@hazard('PTL792', prepare=Stage.start_with_own_hba, by_hand=r'copy line \d+ of')
def candidate_refuses_clients(stage):
    """Only the leader's pg_hba.conf admits the application."""
    user = f'shop{stage.rounds}'
    stage.execute(stage.primary, f"CREATE ROLE {user} LOGIN PASSWORD '{SECRET}'", f'GRANT INSERT ON orders TO {user}')

    def admit(member):
        stage.edit_hba(member, lambda text: f'{text}\nhost postgres {user} {stage.network.address}/32 md5\n')

    def error():
        return stage.write_error(f'host={stage.replica.address} user={user} dbname=postgres')
    for member in stage.members:
        stage.edit_hba(member, lambda text: text.replace('host all all all', 'host all postgres,rewinder all'))
    admit(stage.primary)
    stage.client_of('psql', '-X', f'host={stage.primary.address} user={user} dbname=postgres application_name=shop', '-c', r'\! sleep 600')
    stage.wait(lambda: stage.primary.sql(f"SELECT 1 FROM pg_stat_activity WHERE usename = '{user}'"))
    return Planted(lambda: stage.replica.leads() and 'no pg_hba.conf entry' in error(), lambda: admit(stage.replica), lambda: not error())


@hazard('PTL666', setup=MIDDLE, on='replica', by_hand='install .*hstore')
def extension_missing_on_candidate(stage):
    """The database uses an extension whose files the candidate's host lacks."""
    stage.execute(stage.primary, 'CREATE EXTENSION IF NOT EXISTS hstore')
    stage.wait_for_replay()
    removed = [stage.uninstall(stage.replica, directory, 'hstore*') for directory in ('--pkglibdir', '--sharedir')]
    query = "SELECT 'a=>1'::hstore"
    return Planted(fails_on_new_leader(stage, query, 'could not access file'), lambda: [install() for install in removed],
                   lambda: stage.replica.sql(query))


@hazard('PTL664')
def unlogged_table(stage):
    """An unlogged table has rows, which the candidate does not have."""
    table = f'sessions{stage.rounds}'
    stage.execute(stage.primary, f'CREATE UNLOGGED TABLE {table} AS SELECT generate_series(1, 100000) AS id', f'ANALYZE {table}')
    stage.wait_for_replay()

    def has_rows(count):
        return lambda: stage.replica.sql(f'SELECT count(*) FROM {table}') == str(count)
    return Planted(has_rows(0), lambda: stage.execute(stage.primary, f'ALTER TABLE {table} SET LOGGED'), has_rows(100000))


def unfinished(stage, statements, seconds, result):
    """A session whose statements call `held()`, which returns when the repair lets it. They have run for so many seconds."""
    gate = f'gate{stage.rounds}'
    stage.execute(stage.primary, f'CREATE SEQUENCE {gate}', f"""CREATE OR REPLACE FUNCTION held(int) RETURNS int IMMUTABLE AS
        'BEGIN WHILE NOT is_called FROM {gate} LOOP PERFORM pg_sleep(.1); END LOOP; RETURN $1; END' LANGUAGE plpgsql""")
    session = stage.client_of('psql', '-X', '-h', stage.primary.address, '-c', statements)
    is_old = f"SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND now() - xact_start > '{seconds} s'"
    stage.wait(lambda: stage.primary.sql(is_old))

    def finish():
        stage.execute(stage.primary, f"SELECT nextval('{gate}')")
        session.wait(30)
    return Planted(lambda: session.poll() and stage.replica.leads() and not stage.replica.sql(result), finish,
                   lambda: stage.replica.sql(result))


@hazard('PTL661', by_hand='wait until')
def index_being_built(stage):
    """CREATE INDEX is running, and the switchover throws its work away."""
    table = f'items{stage.rounds}'
    stage.execute(stage.primary, f'CREATE TABLE {table} AS SELECT 1 AS id')
    return unfinished(stage, f'CREATE INDEX {table}_id ON {table} (held(id))', 3, f"SELECT to_regclass('{table}_id')")


@hazard('PTL660', by_hand='wait until')
def long_transaction(stage):
    """A transaction has been running for a while, and the switchover rolls it back."""
    table = f'report{stage.rounds}'
    return unfinished(stage, f'CREATE TABLE {table} AS SELECT held(id) FROM generate_series(1, 2) id', 11, f"SELECT to_regclass('{table}')")


@hazard('PTL663', by_hand='wait until')
def running_backup(stage):
    """pg_basebackup is copying the leader, and the switchover breaks it off."""
    backup = stage.client_of('pg_basebackup', '-h', stage.primary.address, '-U', 'replicator', '--checkpoint', 'fast', '--no-sync',
                             '--wal-method', 'none', '--max-rate', '8M', '-D', f'backup{stage.rounds}')
    stage.wait(lambda: stage.primary.sql('SELECT 1 FROM pg_stat_progress_basebackup WHERE backup_streamed > 0'))
    # This makes a small backup last as long as a large one.
    backup.send_signal(signal.SIGSTOP)

    def finish():
        backup.send_signal(signal.SIGCONT)
        backup.wait(30)

    def has_failed():
        """a failed backup"""
        if stage.primary.count('received fast shutdown request'):
            finish()
        return backup.poll()
    return Planted(has_failed, finish, lambda: backup.poll() == 0)


def with_callback(stage):
    for member in stage.members:
        member.set({'postgresql.callbacks.on_role_change': member.script(
            'move-address', f'case $2 in master|primary) echo {member.address} >{stage.shared}/address; esac')})


@hazard('PTL685', on='replica', prepare=with_callback)
def callback_not_executable(stage):
    """The candidate cannot run the callback that points the clients to a new leader."""
    script, address = stage.replica.etc / 'move-address', stage.shared / 'address'
    stage.run_on(stage.primary, stage.primary.etc / 'move-address', 'on_role_change', 'primary')
    stage.install(script, stage.shared / 'script').replace(script)

    def error():
        return stage.write_error(f'host={address.read_text().strip()} user=postgres')
    return Planted(lambda: stage.replica.count('Failed to execute') and 'read-only' in error(), lambda: script.chmod(0o755),
                   lambda: not error())
