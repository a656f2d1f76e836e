"""What patrolint's SQL sessions do, what they cost, and who gets a password."""
import contextlib
import csv
import json
import os
import re
import signal
import socketserver
import struct

from harness.cluster import Log
from harness.programs import postgresql
from harness.runner import expect
from harness.servers import SECRET, Certificates, Etcd
from harness.stage import MIDDLE, NEW, OLD, WRITE, Stage, summary
from suites.hazard_lab.hazard import guarantees_of

guarantee = guarantees_of('sessions')
# What a PostgreSQL that does not answer may add to a run.
BOUND_SECONDS = 15
READS = r'(SELECT|WITH|SHOW|SET|RESET|BEGIN.*READ ONLY|START TRANSACTION.*READ ONLY|COMMIT|ROLLBACK|IDENTIFY_SYSTEM)\b'
WRITES = (r'\b(INSERT INTO|UPDATE \S+ SET|DELETE FROM|FOR UPDATE|READ WRITE)\b|\b(nextval|txid_current|pg_current_xact_id|pg_switch_wal|'
          r'pg_reload_conf|pg_promote|pg_(terminate|cancel)_backend|pg_(create|drop)_\w+|pg_stat_reset\w*|pg_advisory\w+)\(')
NEGOTIATIONS = 80877103, 80877104


class Impostor(socketserver.ThreadingTCPServer):
    """Asks each client for its password in clear text, or says nothing at all. `received` has all that the clients sent."""
    daemon_threads, block_on_close = True, False

    def __init__(self, stage, is_silent):
        super().__init__((stage.network.address, 0), None)
        self.is_silent, self.received = is_silent, b''
        stage.servers.run(self)

    def finish_request(self, connection, _):
        with contextlib.suppress(OSError), connection:
            while message := connection.recv(4096):
                self.received += message
                if message.startswith(b'p'):
                    return
                if not self.is_silent:
                    is_negotiation = int.from_bytes(message[4:8], 'big') in NEGOTIATIONS
                    connection.sendall(b'N' if is_negotiation else struct.pack('!cii', b'R', 8, 3))


def announce(stage, member, address, port):
    """Lets the member's key name another address for its PostgreSQL."""
    member.reload({'postgresql.connect_address': f'{address}:{port}'})
    stage.wait(lambda: f'{address}:{port}' in stage.keys()[f'members/{member.name}'])


def all_answer(stage, what, **options):
    probes = stage.probes(**options)
    expect(probes == {member.name: {} for member in stage.members}, f'{what}: not every query was answered: {probes}')


def with_hazards(stage):
    """Starts a cluster about which there is something to say."""
    stage.boot()
    stage.execute(stage.primary, 'CREATE UNLOGGED TABLE sessions AS SELECT generate_series(1, 100000) AS id')
    stage.alter_system(stage.replica, 'default_transaction_read_only', 'on')
    stage.alter_system(stage.primary, 'work_mem', '8MB')
    stage.wait_for_replay()
    stage.loop(2)


def run_every_command(stage):
    dsn = f'host={stage.primary.address} user=postgres dbname=postgres password={SECRET}'
    for style in (), ('-v',), ('--format', 'json'):
        for command in ('status',), ('check', '--online', '--sql'), ('plan', 'switchover', '--online', '--client-dsn', dsn):
            outcome = stage.online(*command, *style)
            expect(outcome.stdout, f'{command} {style}: {outcome.text}')
    stage.online('wait', 'writes=yes', '--online', '--timeout', '5')
    stage.capture()


def through_psql(stage, member):
    script = stage.patrolint('sql').stdout
    path = stage.shared / f'{member.name}.txt'
    # The script needs psql 11 or newer, whatever the server is.
    psql = [postgresql(15) / 'psql', *member.psql_command()[1:]]
    path.write_text(stage.run_on(member, *psql, stdin=script).text)
    expect(SECRET not in path.read_text(), 'the output of the script has a password')
    return path


@guarantee(setup=NEW)
def only_reads(stage):
    """With log_statement = all, the servers' logs show only reads, and all by the application patrolint."""
    stage.start_with(log_statement='all', log_replication_commands='on', log_destination='stderr,csvlog', autovacuum='off')
    with_hazards(stage)
    before = stage.execute(stage.primary, 'SELECT pg_current_snapshot()')
    logs = {member: Log(member.logs / 'postgresql.csv') for member in stage.members}
    for log in logs.values():
        log.cut()
    run_every_command(stage)
    expect(stage.execute(stage.primary, 'SELECT pg_current_snapshot()') == before, 'a transaction got an ID')
    for member, log in logs.items():
        logged = [(row[22], re.match(r'(?s)(?:statement|execute [^:]+|received replication command): (.*)', row[13]))
                  for row in csv.reader(log.text().splitlines(keepends=True))]
        statements = [(name, found[1]) for name, found in logged if found and name != 'psql' and not name.startswith('Patroni')]
        expect(statements, f'{member.name} logged no statement of patrolint')
        for name, text in statements:
            expect(name == 'patrolint', f'the application {name!r} ran {text}')
            code = re.sub(r"--[^\n]*|'[^']*'", ' ', text)
            are_reads = all(re.match(READS, part.strip(), re.IGNORECASE) for part in code.split(';') if part.strip())
            expect(are_reads and not re.search(WRITES, code, re.IGNORECASE), f'this is no read: {text}')


@guarantee(setup=MIDDLE)
def bounded_wait(stage):
    """A candidate whose PostgreSQL hangs or refuses costs a bounded wait, and makes the plan UNDETERMINED."""
    def is_not_checked(what):
        lenient, strict = stage.plan(), stage.plan('--strict')
        expect(max(lenient.seconds, strict.seconds) < usual + BOUND_SECONDS, f'{what}: {lenient.seconds:.0f} s, not {usual:.0f} s')
        expect((lenient.code, lenient.json['verdict']) == (3, 'depends'), f'{what}: exit code {lenient.code}, {summary(lenient.json)}')
        expect(lenient.json['coverage'] != complete, f'{what}: the coverage does not show it')
        expect(strict.code == 3, f'{what}: exit code {strict.code} with --strict')
    stage.boot()
    stage.loop(2)
    outcome = stage.plan('--strict')
    expect(outcome.code == 0, f'all members answer, but the exit code with --strict is {outcome.code}: {outcome.json["coverage"]}')
    usual, complete = outcome.seconds, outcome.json['coverage']
    postmaster = stage.replica.postmaster()
    os.kill(postmaster, signal.SIGSTOP)
    is_not_checked('a stopped postmaster')
    os.kill(postmaster, signal.SIGCONT)
    announce(stage, stage.replica, *Impostor(stage, is_silent=True).server_address)
    is_not_checked('a silent socket')
    announce(stage, stage.replica, stage.replica.address, 5433)
    is_not_checked('a closed port')


@guarantee(setup=OLD)
def monitoring_role(stage):
    """A role with only pg_monitor finds a hazard, and its denied queries count as not checked."""
    with_hazards(stage)
    stage.execute(stage.primary, f"CREATE ROLE watcher LOGIN PASSWORD '{SECRET}-watcher' IN ROLE pg_monitor")
    stage.wait_for_replay()
    variables = {'PGUSER': 'watcher', 'PGPASSWORD': f'{SECRET}-watcher'}
    probes, limited, full = stage.probes(variables=variables), stage.plan(variables=variables).json, stage.plan().json
    expect(len(probes) == 2 and all(probes.values()), f'both members should answer, and deny a query: {probes}')
    expect(any('default_transaction_read_only' in line for line in limited['errors'] + limited['warnings']), summary(limited))
    expect(codes(limited) <= codes(full), f'a denied query became a finding: {summary(limited)}')
    expect(limited['checks']['unread'] and limited['checks']['unknown'], 'the plan does not list what it could not check')
    expect(set(limited['checks']['passed']) < set(full['checks']['passed']), 'a check passed without its facts')


@guarantee(setup=MIDDLE)
def no_password_in_output(stage):
    """No output and no capture has a password, not even one from a command or from pg_hba.conf."""
    stage.start_with_own_hba()
    stage.start_with(archive_mode='on')
    stage.boot()
    for member in stage.members:
        with (member.data / 'pg_hba.conf').open('a') as file:
            file.write(f'host all all 192.0.2.0/24 ldap ldapserver=ldap.invalid ldapbasedn="dc=x" ldapbinddn=x ldapbindpasswd={SECRET}\n'
                       f'host all all 192.0.2.0/24 radius radiusservers=192.0.2.1 radiussecrets={SECRET}\n')
        stage.alter_system(member, 'archive_command', f'false --key {SECRET} https://{member.name}:{SECRET}@archive.invalid/%f')
        stage.alter_system(member, 'ssl_passphrase_command', f'echo {SECRET}')
        with (member.data / 'postgresql.base.conf').open('a') as file:
            file.write(f"app.token = '{SECRET}-{member.name}'\n")
        stage.reload_postgresql(member)
    stage.client_of('psql', '-X', '-h', stage.primary.address, '-c', f"SELECT txid_current(), '{SECRET}', pg_sleep(600)")
    stage.primary.burn_wal(2)
    stage.wait(lambda: stage.primary.sql('SELECT 1 FROM pg_stat_archiver WHERE failed_count > 0'))
    run_every_command(stage)
    # The error of a line may quote it.
    with (stage.primary.data / 'pg_hba.conf').open('a') as file:
        file.write(f'host all all 192.0.2.0/24 ldap ldapserver=ldap.invalid ldapbindpasswd {SECRET}\n')
    run_every_command(stage)
    for member in stage.members:
        stage.patrolint('check', through_psql(stage, member))


@guarantee(setup=OLD)
def no_password_for_untrusted_address(stage):
    """A member's key names a server that asks for a clear-text password. It gets one only if it is trusted."""
    stage.boot()
    impostor = Impostor(stage, is_silent=False)
    announce(stage, stage.replica, *impostor.server_address)
    for variables in {}, {'PGUSER': 'postgres', 'PGPASSWORD': SECRET}:
        for trust in None, stage.replica.address:
            stage.plan(trust=trust, variables=variables)
            stage.capture(trust=trust, variables=variables)
            outcome = stage.online('status', trust=trust, variables=variables)
            expect(SECRET.encode() not in impostor.received, f'it got the password with --sql-trust {trust} and {list(variables)}')
            expect('--sql-trust' in outcome.text, f'status does not say what to set: {outcome.text}')
    stage.plan(trust=stage.network.address)
    expect(SECRET.encode() in impostor.received, 'it got no password although it is trusted')


@guarantee(setup=NEW, prepare=Stage.start_with_tls)
def ways_to_log_in(stage):
    """SCRAM, md5, TLS with sslmode require and verify-full, and a client certificate all work."""
    def require(line, **superuser):
        for member in stage.members:
            member.set({f'postgresql.authentication.superuser.{key}': str(value) for key, value in superuser.items()})
            member.reload({'postgresql.pg_hba': ['local all all trust', 'host replication replicator all md5', line]})
            stage.reload_postgresql(member)
        stage.wait_until_healthy()
    stage.configure({'postgresql.use_unix_socket': True})
    stage.boot()
    require('hostnossl all all all scram-sha-256')
    all_answer(stage, 'SCRAM without TLS')
    require('hostssl all all all scram-sha-256', sslmode='require')
    all_answer(stage, 'SCRAM with sslmode require')
    stage.execute(stage.primary, "SET password_encryption = 'md5'", f"ALTER ROLE postgres PASSWORD '{SECRET}'")
    stage.wait_for_replay()
    require('hostssl all all all md5', sslmode='verify-full', sslrootcert=stage.authority)
    all_answer(stage, 'md5 with sslmode verify-full')
    require('hostssl all all all cert', sslcert=stage.client[0], sslkey=stage.client[1])
    all_answer(stage, 'a client certificate')
    stage.primary.set({'postgresql.authentication.superuser.sslrootcert': str(stage.client[0])})
    expect(stage.replica.name not in stage.probes(), 'verify-full accepts a certificate of another authority')


@guarantee(setup=MIDDLE)
def password_through_verified_dcs(stage):
    """The members that the DCS reports over verified TLS get the password without --sql-trust."""
    tls = Certificates(stage.servers)
    tls.path('extensions').write_text(f'subjectAltName = IP:{stage.network.address}\n')
    tls.server, tls.server_key = tls.issue('etcd', '20400101000000Z')
    stage.etcd = Etcd(stage.servers, certificates=tls, host=stage.network.address)
    files = {'cacert': tls.authority, 'cert': tls.client, 'key': tls.client_key}
    stage.configure({'etcd3': {'hosts': stage.etcd.hosts, 'protocol': 'https',
                               **{key: str(stage.install(path, stage.shared / path.name)) for key, path in files.items()}}})
    stage.boot()
    all_answer(stage, 'a verified DCS', trust=None)


@guarantee(setup=OLD)
def password_from_pgpass(stage):
    """The hosts that .pgpass names get its password without --sql-trust."""
    stage.boot()
    stage.execute(stage.primary, f"CREATE ROLE admin LOGIN SUPERUSER PASSWORD '{SECRET}'")
    stage.wait_for_replay()
    lines = stage.shared / 'lines'
    lines.write_text(''.join(f'{member.address}:5432:*:*:{SECRET}\n' for member in stage.members))
    stage.install(lines, stage.primary.etc / '.pgpass')
    for user in 'admin', 'postgres':
        all_answer(stage, f'PGUSER={user}', trust=None, variables={'PGUSER': user})


def codes(report):
    return {finding['code'] for finding in report['findings']}


@guarantee(setup=MIDDLE)
def same_answer_offline(stage):
    """A capture gives the same answer as the live run, and so does the output of `patrolint sql | psql`."""
    def answer(plan):
        return plan['verdict'], plan['errors'], plan['warnings']
    with_hazards(stage)
    plan = 'plan', 'switchover', '--candidate', stage.replica.name, '--format', 'json'
    live = stage.plan().json
    expect(live['errors'] + live['warnings'], 'the live run finds nothing')
    stage.capture()
    replayed = stage.patrolint(*plan, stage.captured).json
    expect(answer(replayed) == answer(live), f'capture: {summary(replayed)}, live: {summary(live)}')
    outputs = [through_psql(stage, member) for member in stage.members]
    pasted = stage.plan('--no-sql', *outputs, trust=None).json
    expect(answer(pasted) == answer(live), f'psql: {summary(pasted)}, live: {summary(live)}')


@guarantee(setup=NEW)
def wait_for_writes(stage):
    """`wait writes=yes` fails on a leader that is read-only."""
    def wait():
        return stage.online('wait', 'writes=yes', '--online', '--timeout', '3')
    stage.boot()
    outcome = wait()
    expect(outcome.code == 0, f'exit code {outcome.code} on a writable leader: {outcome.text}')
    stage.alter_system(stage.primary, 'default_transaction_read_only', 'on')
    outcome = wait()
    expect(outcome.code == 1, f'exit code {outcome.code} on a read-only leader: {outcome.text}')


@guarantee(setup=MIDDLE)
def read_only_except_for_own_role(stage):
    """The leader is read-only, but patrolint's role overrides that. `wait writes=yes` does not succeed, and status is not OK."""
    stage.boot()
    stage.execute(stage.primary, f"CREATE ROLE shop LOGIN PASSWORD '{SECRET}'", 'GRANT INSERT ON orders TO shop',
                  'ALTER ROLE postgres SET default_transaction_read_only = off')
    wait = 'wait', 'writes=yes', '--online', '--timeout', '3'
    outcome = stage.online(*wait)
    expect(outcome.code == 0, f'exit code {outcome.code} on a writable leader: {outcome.text}')
    stage.alter_system(stage.primary, 'default_transaction_read_only', 'on')
    stage.wait(lambda: 'read-only transaction' in stage.write_error(f'host={stage.primary.address} user=shop dbname=postgres'))
    stage.execute(stage.primary, WRITE)
    waited, status = stage.online(*wait), stage.online('status')
    expect(waited.code in (1, 3) and status.code in (1, 3) and not status.stdout.startswith('OK'),
           f'wait exits with {waited.code}, and status with {status.code}:\n{waited.text}{status.text}')


def answers_every_query(stage):
    stage.boot()
    all_answer(stage, 'a session')
    for member in stage.members:
        errors = re.findall('ERROR.*', through_psql(stage, member).read_text())
        expect(not errors, f'psql on {member.name}: {json.dumps(errors)}')


@guarantee(setup=('3.3.11', 10))
def postgresql_10(stage):
    """PostgreSQL 10 answers every query."""
    answers_every_query(stage)


@guarantee(setup=('4.1.5', 12))
def postgresql_12(stage):
    """PostgreSQL 12 answers every query."""
    answers_every_query(stage)
