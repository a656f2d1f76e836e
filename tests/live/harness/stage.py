"""A `Cluster` with what a maintenance needs: clients, an operator's shell, and patrolint on each host."""
import contextlib
import io
import json
import os
import shutil
import signal
import subprocess
import tarfile
import threading
import time

from harness.cluster import Cluster
from harness.network import run
from harness.runner import expect
from harness.servers import PATIENCE_SECONDS, SECRET, Certificates, Outcome, binary

# Releases of Patroni, each with a major release of PostgreSQL that it supports.
OLD, MIDDLE, NEW = SETUPS = ('3.3.11', 13), ('4.0.5', 15), ('4.1.5', 18)
WRITE = 'INSERT INTO orders VALUES (1)'
PROBE = '{"patrolint_probe":'


class Stage(Cluster):
    """`primary` and `replica` are the members that had these roles when the hazard was planted. `replica` is the candidate."""
    subscribers = frozenset({'pg_receivewal', 'pg_recvlogical'})

    def __init__(self, setup, members, network=None):
        super().__init__(setup, members, network=network)
        self.rounds, self.replica = 0, self.members[1]
        self.shared = self.primary.make(self.folder / 'shared')
        self.configure({'bootstrap.dcs.loop_wait': 1})
        # The default would not fit on the members' small disks.
        self.start_with(max_wal_size='256MB')

    def configure(self, changes):
        """Changes the patroni.yml of every member."""
        for member in self.members:
            member.set(changes)

    def start_with(self, **parameters):
        self.configure({f'bootstrap.dcs.postgresql.parameters.{name}': value for name, value in parameters.items()})

    def start_with_tls(self):
        """Gives each member a certificate for its address, and the superuser one to log in with."""
        authority = Certificates(self.servers)
        self.authority = self.install(authority.authority, self.shared / 'ca.crt')
        self.client = [self.install(path, self.shared / path.name) for path in authority.issue('postgres', '20400101000000Z')]
        for member in self.members:
            authority.path('extensions').write_text(f'subjectAltName = IP:{member.address}\n')
            for path in authority.issue(member.name, '20400101000000Z'):
                self.install(path, member.etc / f'server{path.suffix}')
            files = {'cert': member.etc / 'server.crt', 'key': member.etc / 'server.key', 'ca': self.authority}
            member.set({f'postgresql.parameters.ssl_{kind}_file': str(path) for kind, path in files.items()})
        self.start_with(ssl='on')

    def start_with_own_hba(self):
        """Leaves pg_hba.conf to the administrator."""
        self.configure({'bootstrap.pg_hba': self.primary.config['postgresql']['pg_hba'], 'postgresql.pg_hba': None})

    @staticmethod
    def install(source, path):
        shutil.copy(source, path)
        shutil.chown(path, 'postgres', 'postgres')
        path.chmod(0o600)
        return path

    def boot(self):
        super().boot()
        # A member's key shows that it streams only after its next loop.
        self.wait(lambda: sum('"streaming"' in value for value in self.keys().values()) == len(self.members) - 1)

    def assign_roles(self):
        self.rounds += 1
        self.primary = self.wait(self.leader)
        self.replica = next(member for member in self.members if member is not self.primary)

    def start_maintenance(self, kind):
        """Asks Patroni for it. The result is the condition that it has taken place."""
        for member in self.members:
            member.patroni_log.cut()
            member.postgresql_log.cut()
        member = self.replica if kind == 'reinit' else self.primary
        path, body = {'switchover': ('/switchover', {'leader': self.primary.name, 'candidate': self.replica.name}),
                      'restart': ('/restart', {}), 'reinit': ('/reinitialize', {'force': True})}[kind]
        before = member.postmaster()
        threading.Thread(target=member.ask, args=('POST', path, body, PATIENCE_SECONDS), daemon=True).start()

        def has_taken_place():
            """the end of the maintenance"""
            return member.postmaster() not in (None, before) and (self.replica if kind == 'switchover' else self.primary).leads()
        return has_taken_place

    def execute(self, member, *statements):
        """Runs SQL that must not fail."""
        ran = member.psql('-Atq', '-v', 'ON_ERROR_STOP=1', *(word for statement in statements for word in ('-c', statement)))
        if ran.returncode:
            raise RuntimeError(f'{statements} on {member.name}: {ran.stderr.strip()}')
        return ran.stdout.strip()

    def alter_system(self, member, name, value):
        """`None` resets the parameter."""
        self.execute(member, f'ALTER SYSTEM RESET {name}' if value is None else f"ALTER SYSTEM SET {name} = '{value}'")
        self.reload_postgresql(member)

    def reload_postgresql(self, member):
        reloaded = member.says_again('received SIGHUP')
        self.execute(member, 'SELECT pg_reload_conf()')
        self.wait(reloaded)

    def edit_hba(self, member, change):
        path = member.data / 'pg_hba.conf'
        path.write_text(change(path.read_text()))
        self.reload_postgresql(member)

    def wait_for_replay(self):
        position = self.execute(self.primary, 'SELECT pg_current_wal_lsn()')
        self.wait(lambda: self.replica.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == 't')

    def client_of(self, *command, name='client', **options):
        """Starts a program outside the members' hosts. Its output is in `process.log`."""
        log = self.folder / f'{name}-{self.rounds}.log'
        variables = {'PATH': f'{self.programs}:/usr/sbin:/usr/bin:/bin', 'PGPASSWORD': SECRET, 'PGUSER': 'postgres', 'LC_ALL': 'C'}
        process = self.servers.start(command, log, end_group, env=variables, cwd=self.shared, **options)
        process.log = log
        return process

    def write_error(self, dsn):
        """Why a client cannot write at this address, or an empty string."""
        variables = {'PGPASSWORD': SECRET, 'PGCONNECT_TIMEOUT': '5', 'LC_ALL': 'C'}
        return subprocess.run([self.programs / 'psql', '-Xq', dsn, '-c', WRITE], capture_output=True, text=True, env=variables).stderr

    def run_on(self, member, *command, variables=None, stdin='', user='postgres', seconds=PATIENCE_SECONDS):
        """Runs a program with the network and the files that this member's Patroni sees."""
        started = time.monotonic()
        ran = subprocess.run(list(map(str, [*member.entry(user), *command])), input=stdin, capture_output=True, text=True, timeout=seconds,
                             env={**member.shell_variables(), **(variables or {})})
        return Outcome(ran.returncode, ran.stdout, ran.stderr, time.monotonic() - started)

    def patrolint(self, *arguments, on=None, **options):
        outcome = self.run_on(on or self.primary, binary(), *arguments, **options)
        for banned in (SECRET, 'panicked'):
            expect(banned not in outcome.text, f'patrolint {arguments[0]} shows {banned}: {outcome.text}')
        return outcome

    def online(self, *arguments, on=None, trust='all', **options):
        """Runs a command of patrolint with the configuration of the member `on`."""
        way = ['-c', (on or self.primary).file, *(['--sql-trust', trust] if trust else [])]
        return self.patrolint(*arguments, *way, on=on, **options)

    def plan(self, *arguments, maintenance='switchover', **options):
        what = {'switchover': ['--candidate', self.replica.name], 'restart': [self.primary.name], 'reinit': [self.replica.name],
                'reboot': [self.primary.name]}
        return self.online('plan', maintenance, *what[maintenance], *arguments, '--online', '--format', 'json', **options)

    def capture(self, *arguments, **options):
        """The files of a new capture with SQL evidence. Its path is `captured`."""
        self.captured = self.shared / f'capture-{time.monotonic_ns()}.tar.zst'
        outcome = self.online('capture', '--sql', '-o', self.captured, *arguments, **options)
        expect(self.captured.exists(), f'no capture: {outcome.text}')
        with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(['zstd', '-dc', self.captured]))) as archive:
            files = {entry.name: archive.extractfile(entry).read().decode(errors='replace') for entry in archive if entry.isfile()}
        for name, text in files.items():
            expect(SECRET not in text, f'{name} of the capture has a password')
        return files

    def probes(self, **options):
        """For each member that answered SQL, the sections that could not be read, with the reasons."""
        lines = [json.loads(line) for text in self.capture(**options).values() for line in text.splitlines() if line.startswith(PROBE)]
        lines = [line for line in lines if line['layer'] == 'sql']
        return {member: {line['section']: line['error'] for line in lines if line['member'] == member and 'error' in line}
                for member in {line['member'] for line in lines if 'value' in line and line['section'] == 'server'}}

    def uninstall(self, member, directory, pattern):
        """Removes files of PostgreSQL from this member's host only. `directory` is an option of pg_config. The result puts them back."""
        folder = subprocess.check_output([self.programs / 'pg_config', directory], text=True).strip()
        remainder = self.folder / f'{member.name}{directory}-{self.rounds}'
        shutil.copytree(folder, remainder, symlinks=True, ignore=shutil.ignore_patterns(pattern, 'bitcode'))
        inside = 'nsenter', '--target', str(member.process.pid), '--mount'
        run(*inside, 'mount', '--bind', remainder, folder)
        return lambda: run(*inside, 'umount', '--lazy', folder)


def end_group(process):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def holds_for(seconds, condition):
    """The condition that another one has held for so long without a break."""
    since = []

    def has_held():
        if not condition():
            since.clear()
        elif not since:
            since.append(time.monotonic())
        return bool(since) and time.monotonic() - since[0] >= seconds
    return has_held


def summary(plan):
    return json.dumps({key: plan.get(key) for key in ('verdict', 'errors', 'warnings')})


def pgbackrest(stage, member, *arguments):
    outcome = stage.run_on(member, 'pgbackrest', '--stanza=demo', *arguments, variables=member.variables)
    if outcome.code:
        raise RuntimeError(f'pgbackrest {arguments}: {outcome.text}')
    return outcome.stdout
