"""Reading a healthy cluster leaves no error in the servers' logs."""
import collections
import re

from harness.runner import expect
from harness.stage import MIDDLE, NEW, Stage
from suites.hazard_lab.hazard import guarantees_of
from suites.hazard_lab.sessions import all_answer

guarantee = guarantees_of('logs', prepare=Stage.start_with_tls)
RUNS = 20
TLS_ONLY = ['hostssl replication replicator all md5', 'hostssl all all all md5']
# PostgreSQL logs a broken connection at the level LOG, so every other line counts as an error.
ROUTINE = r'(checkpoint|restartpoint) (starting|complete)|recovery restart point|Last completed transaction'


def errors_of(member):
    lines = [line.split('] ', 1)[-1] for line in member.postgresql_log.text().splitlines() if not re.search(ROUTINE, line)]
    lines += re.findall(r'(?:WARNING|ERROR|CRITICAL|Traceback).*', member.patroni_log.text())
    return [f'{member.name}: {line}' for line in lines]


def leaves_no_error(stage, user):
    stage.loop(2)
    for member in stage.members:
        member.patroni_log.cut()
        member.postgresql_log.cut()
    for number in range(RUNS):
        outcome = stage.online('status', on=stage.members[number % len(stage.members)], user=user)
        expect(outcome.code == 0, f'exit code {outcome.code}: {outcome.text}')
    # A server logs the end of a session after the client has gone.
    stage.loop(2)
    errors = collections.Counter(line for member in stage.members for line in errors_of(member))
    expect(not errors, f'{RUNS} runs left these lines: {dict(errors)}')
    all_answer(stage, f'as {user}', user=user)


@guarantee(setup=NEW)
def no_errors_with_tls(stage):
    """status runs 20 times on servers that require TLS."""
    stage.configure({'postgresql.pg_hba': ['local all all trust', *TLS_ONLY]})
    stage.boot()
    leaves_no_error(stage, 'postgres')


@guarantee(setup=MIDDLE)
def no_errors_as_root_with_peer(stage):
    """status runs 20 times as root, with TLS, use_unix_socket and peer authentication."""
    stage.configure({'postgresql.use_unix_socket': True})
    stage.boot()
    # This comes after the start, because it locks out the lab's own psql.
    for member in stage.members:
        member.reload({'postgresql.pg_hba': ['local all all peer', *TLS_ONLY]})
        stage.wait(lambda member=member: 'Peer authentication failed' in member.psql('-c', 'SELECT 1').stderr)
    leaves_no_error(stage, 'root')
