#!/usr/bin/env python3
"""Records the logs in fixtures/logs from real servers on loopback. It takes about three minutes.

    tests/live/recorders/record_logs.py [failover] [postgresql] [journal]

Without arguments it records all three folders. `journal` is made from the files in `failover`.
"""
import argparse
import contextlib
import datetime
import hashlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import typing

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab, owner, programs
from harness.servers import HOST, SECRET, TOP, Etcd, Servers, end, wait_for

LOGS = TOP / 'fixtures' / 'logs'
RELEASE = '4.1.5'
PLAIN = {'PATH': '/usr/bin:/bin', 'LC_ALL': 'C.UTF-8', 'TZ': 'UTC'}
DEFAULT_PREFIX = '%m [%p] '
PREFIXES = {
    'default': DEFAULT_PREFIX,
    'empty': '',
    'debian': '%m [%p] %q%u@%d ',
    'pgbadger': '%t [%p]: [%l-1] user=%u,db=%d,app=%a,client=%h ',
    'spilo': '%t [%p]: [%l-1] %c %x %d %u %a %h ',
    'rds': '%t:%r:%u@%d:[%p]:',
    'angle': '< %m >',
    'epoch': '%n %p ',
    'every-escape': '%m [%p] %P %b %s %t %n %c %l %v %x %e %Q %% %q%u@%d %r %h %a %i ',
    'user-first': '%u@%d %p %m ',
}
ZONES = {'berlin': 'Europe/Berlin', 'kolkata': 'Asia/Kolkata', 'sao-paulo': 'America/Sao_Paulo'}
LOCALES = {'de': 'de_DE', 'fr': 'fr_FR', 'es': 'es_ES', 'ru': 'ru_RU', 'zh_CN': 'zh_CN', 'ja': 'ja_JP'}
FAILING_STATEMENT = 'SELECT id,\n       "total, net"\n  FROM missing_orders\n WHERE note = \'paid\';'
HOSTS = {'pg1': 'host-a', 'pg2': 'host-b'}
SHORT_MODES = ('short', 'short-iso', 'short-iso-precise', 'short-precise', 'short-full', 'short-unix', 'with-unit')
LONG_MODES = {'verbose': 'verbose.log', 'export': 'export.log', 'json': 'json.json', 'json-pretty': 'json-pretty.json'}
# The long modes print only this many entries, which end with the promotion.
LONG_ENTRIES = 30


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec='milliseconds').replace('+00:00', 'Z')


def seconds(text):
    """Converts a time in UTC, as the logs or `now` write it, to seconds since 1970."""
    parsed = datetime.datetime.fromisoformat(text.replace(',', '.').removesuffix('Z'))
    return parsed.replace(tzinfo=datetime.timezone.utc).timestamp()


def run(*command, env=None, **options):
    """Runs a command that has to succeed, and returns its output."""
    ran = subprocess.run(list(map(str, command)), capture_output=True, cwd='/', env={**PLAIN, **(env or {})}, **options)
    if ran.returncode:
        raise RuntimeError(f'{command[0]} failed: {ran.stderr.decode(errors="replace")}')
    return ran.stdout


def save(folder, name, content):
    """Writes a fixture, unless it contains the password or the path of the checkout."""
    for private in (SECRET, f'{TOP}/'):
        if private.encode() in content:
            raise RuntimeError(f'{folder}/{name} contains {private}')
    (LOGS / folder).mkdir(parents=True, exist_ok=True)
    (LOGS / folder / name).write_bytes(content)


def save_json(folder, name, value):
    save(folder, name, json.dumps(value, indent=2).encode() + b'\n')


def locales(servers):
    """Generates the locales in the scratch folder, and returns the value for LOCPATH."""
    folder = servers.folder / 'locales'
    if not folder.exists():
        folder.mkdir()
        for name in LOCALES.values():
            run('localedef', '-i', name, '-f', 'UTF-8', folder / f'{name}.UTF-8')
    return str(folder)


def etcd_leader(etcd):
    """The index of the leader, if all running servers agree on one of themselves."""
    running = [number for number, process in enumerate(etcd.processes) if process.poll() is None]
    try:
        answers = {number: json.loads(run('etcdctl', '--endpoints', etcd.endpoints[number], 'endpoint', 'status', '-w', 'json',
                                          env={'ETCDCTL_API': '3'}))[0]['Status'] for number in running}
    except RuntimeError:
        return None
    leaders = {answer.get('leader') for answer in answers.values()}
    return next((number for number, answer in answers.items() if leaders == {answer['header']['member_id']}), None)


def wait_for_loops(lab, count):
    """Waits until the cluster is healthy and each running member has logged this many more loops without an action."""
    def loops(node):
        return node.log.read_text().count('no action. I am')
    lab.wait_until_healthy()
    wanted = {node: loops(node) + count for node in lab.nodes.values() if node.runs()}
    wait_for(lambda: all(loops(node) >= number for node, number in wanted.items()), f'{count} quiet loops', 120)


def record_failover(servers):
    began = now()
    etcd = Etcd(servers, count=3)
    # The log is outside the data directory, because pg_basebackup and pg_rewind would copy it to other members.
    lab = Lab(servers, RELEASE, store=etcd, settings={'postgresql': {'use_pg_rewind': True, 'use_slots': True, 'parameters': {
        'max_connections': 40, 'shared_buffers': '16MB', 'wal_keep_size': '64MB', 'logging_collector': 'on', 'log_timezone': 'UTC',
        'log_directory': '../log', 'log_filename': 'postgresql.log', 'log_line_prefix': DEFAULT_PREFIX}}})
    pg2, steps = lab.nodes['pg2'], []

    def settle(at, action, **details):
        wait_for(lambda: etcd_leader(etcd) is not None, 'a leader of etcd')
        lab.wait_until_healthy()
        leader = lab.leader()
        steps.append({'at': at, 'action': action, **details, 'healthy_at': now(), 'leader': leader,
                      'timeline': lab.nodes[leader].status()['timeline'], 'etcd_leader': f'etcd{etcd_leader(etcd) + 1}'})

    settle(began, 'start the cluster')
    wait_for_loops(lab, 5)

    victim, at = etcd_leader(etcd), now()
    etcd.stop(victim)
    settle(at, 'kill the etcd leader', server=f'etcd{victim + 1}')
    # Fifteen loops take 30 s, so the minute around the switchover contains no other step.
    wait_for_loops(lab, 15)

    at = now()
    ran = lab.ctl('switchover', '--leader', 'pg1', '--candidate', 'pg2', '--force')
    if 'Successfully switched over' not in ran.stdout:
        raise RuntimeError(f'the switchover failed: {ran.stdout}{ran.stderr}')
    settle(at, 'switchover', member='pg1', candidate='pg2')
    wait_for_loops(lab, 15)

    at = now()
    pg2.kill()
    settle(at, 'kill Patroni and PostgreSQL', member='pg2')
    wait_for_loops(lab, 3)

    at = now()
    pg2.start()
    settle(at, 'start Patroni', member='pg2')
    wait_for_loops(lab, 3)

    for name, node in lab.nodes.items():
        save('failover', f'{name}-patroni.log', node.log.read_bytes().replace(bytes(lab.environment), b'/opt/patroni'))
        save('failover', f'{name}-postgresql.log', (node.folder / 'log' / 'postgresql.log').read_bytes())
    for number in range(3):
        save('failover', f'etcd{number + 1}.log', (etcd.folder / f'{number}.log').read_bytes())
    save_json('failover', 'truth.json', {
        'scope': lab.scope,
        'versions': {'patroni': RELEASE, 'postgresql': run(programs() / 'postgres', '--version').decode().split()[2],
                     'etcd': run('etcd', '--version').decode().split()[2]},
        'settings': {name: lab.settings[name] for name in ('ttl', 'loop_wait', 'retry_timeout', 'synchronous_mode')},
        'members': {name: {'restapi': node.rest, 'postgresql': node.postgres} for name, node in lab.nodes.items()},
        'etcd': {f'etcd{number}': host for number, host in enumerate(etcd.hosts, 1)},
        'steps': steps, 'ended_at': now()})


def forms():
    """Yields the name of each PostgreSQL log with the settings that produce it."""
    def collected(destination):
        return {'logging_collector': 'on', 'log_destination': destination, 'log_filename': 'postgresql.log'}
    for name, prefix in PREFIXES.items():
        yield f'prefix-{name}.log', {'log_line_prefix': prefix}
    yield 'verbose.log', {'log_error_verbosity': 'verbose'}
    yield 'csvlog.csv', collected('csvlog')
    yield 'jsonlog.json', collected('jsonlog')
    for name, zone in ZONES.items():
        yield f'zone-{name}.log', {'log_timezone': zone}
    for name, locale in LOCALES.items():
        yield f'locale-{name}.log', {'lc_messages': f'{locale}.UTF-8'}
    yield 'locale-de.csv', {**collected('csvlog'), 'lc_messages': 'de_DE.UTF-8'}


def child(parent, title):
    """The process ID of the child with this text in its title. Unlike a query, this leaves no line in the log."""
    for process in pathlib.Path('/proc').glob('[0-9]*'):
        with contextlib.suppress(OSError):
            if f'\nPPid:\t{parent}\n' in (process / 'status').read_text() and title.encode() in (process / 'cmdline').read_bytes():
                return int(process.name)
    return None


def tell_story(servers, template, name, settings):
    """Runs the story on a copy of the template, and returns its start time and its log."""
    data, output, port = template.with_name('data'), servers.folder / name, servers.free_port()
    run('cp', '-a', template, data)
    log = data / 'log' / f'postgresql{output.suffix}' if 'logging_collector' in settings else output

    def configure(**values):
        with open(data / 'postgresql.conf', 'a') as file:
            file.writelines(f"{key} = '{value}'\n" for key, value in values.items())

    def psql(password, statement):
        target = f"host={HOST} port={port} user=alice dbname=shop application_name='monthly report job' sslmode=disable"
        return servers.start([programs() / 'psql', '-Xw', '-c', statement, target], os.devnull, env={**PLAIN, 'PGPASSWORD': password})

    def expect_failure(client):
        if client.wait(60) == 0:
            raise RuntimeError(f'{name}: psql succeeded, but it was expected to fail')

    def launcher():
        # The postmaster starts this process once it accepts connections.
        return child(server.pid, 'logical replication launcher')

    configure(**{'listen_addresses': HOST, 'port': port, 'unix_socket_directories': '', 'shared_buffers': '16MB',
                 'log_timezone': 'UTC', 'log_line_prefix': DEFAULT_PREFIX, **settings})
    environment = {**PLAIN, 'LOCPATH': locales(servers)}
    began = now()
    server = servers.start([programs() / 'postgres', '-D', data], output, lambda process: end(process, signal.SIGQUIT),
                           cwd='/', env=environment, **owner())
    first_launcher = wait_for(launcher, 'the start of PostgreSQL')
    expect_failure(psql('wrong', 'SELECT 1'))
    expect_failure(psql(SECRET, FAILING_STATEMENT))
    client = psql(SECRET, 'SELECT pg_sleep(600)')
    os.kill(wait_for(lambda: child(server.pid, ') SELECT'), 'the running statement'), signal.SIGKILL)
    expect_failure(client)
    wait_for(lambda: launcher() not in (None, first_launcher), 'the end of crash recovery')
    configure(work_mem='plenty')
    server.send_signal(signal.SIGHUP)
    wait_for(lambda: b'postgresql.conf' in log.read_bytes(), 'the message about the invalid configuration file')
    collector = child(server.pid, 'logger')
    end(server, signal.SIGINT)
    # The logging collector writes the last lines after the postmaster has exited.
    wait_for(lambda: not collector or not is_running(collector), 'the exit of the logging collector')
    content = log.read_bytes()
    run('rm', '-r', data)
    return began, content


def is_running(pid):
    with contextlib.suppress(OSError):
        return bool(pathlib.Path(f'/proc/{pid}/cmdline').read_bytes())
    return False


def record_postgresql(servers):
    home = servers.folder / 'postgresql'
    home.mkdir()
    if user := owner():
        os.chown(home, user['user'], user['group'])
    template = home / 'template'
    run(programs() / 'initdb', '-D', template, '-U', 'postgres', '-E', 'UTF8', '--locale', 'C.UTF-8', '--no-sync',
        '--auth-host', 'scram-sha-256', **user)
    run(programs() / 'postgres', '--single', '-D', template, 'postgres',
        input=f"CREATE ROLE alice LOGIN PASSWORD '{SECRET}'\nCREATE DATABASE shop OWNER alice\n".encode(), **user)
    times = {}
    for name, settings in forms():
        times[name], content = tell_story(servers, template, name, settings)
        save('postgresql', name, content)
    save_json('postgresql', 'times.json', times)


class Entry(typing.NamedTuple):
    """A line of a log as the journal stores it."""
    microseconds: int
    host: str
    identifier: str
    pid: int
    message: str

    def exported(self, boot_microseconds):
        def identity(kind):
            return hashlib.sha256(f'{kind} {self.host}'.encode()).hexdigest()[:32]
        fields = {'__REALTIME_TIMESTAMP': self.microseconds, '__MONOTONIC_TIMESTAMP': self.microseconds - boot_microseconds,
                  '_BOOT_ID': identity('boot'), '_MACHINE_ID': identity('machine'), '_HOSTNAME': self.host, 'PRIORITY': 6,
                  '_SYSTEMD_UNIT': 'patroni.service', 'SYSLOG_IDENTIFIER': self.identifier, '_PID': self.pid, 'MESSAGE': self.message}
        return ''.join(f'{name}={value}\n' for name, value in fields.items()) + '\n'


def entries(member, program, identifier, pid):
    """Yields the lines of a recorded log. A line without a time or a process ID inherits them from the line before it."""
    microseconds = 0
    for line in (LOGS / 'failover' / f'{member}-{program}.log').read_text().splitlines():
        if found := re.match(r'(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d[.,]\d{3})(?: UTC \[(\d+)\])?', line):
            microseconds = round(seconds(found[1]) * 1000) * 1000
            pid = int(found[2]) if identifier == 'postgres' else pid
        if line:
            yield Entry(microseconds, HOSTS[member], identifier, pid, line)


def record_journal(servers):
    steps = json.loads((LOGS / 'failover' / 'truth.json').read_text())['steps']
    middle = round(next(seconds(step['at']) for step in steps if step['action'] == 'switchover') * 1e6)
    # Patroni does not log its process ID, so it gets a fixed one on each host.
    lines = [entry for pid, member in enumerate(HOSTS, 801) for source in (('patroni', 'patroni'), ('postgresql', 'postgres'))
             for entry in entries(member, *source, pid) if abs(entry.microseconds - middle) <= 30_000_000]
    lines.sort(key=lambda entry: entry.microseconds)
    promoted = next(number for number, entry in enumerate(lines, 1) if 'ready to accept connections' in entry.message)

    def imported(name, chosen):
        path = servers.folder / f'{name}.journal'
        export = ''.join(entry.exported(middle - 3_600_000_000) for entry in chosen)
        run('/lib/systemd/systemd-journal-remote', '--output', path, '-', input=export.encode())
        return path

    def record(name, journal, *options, **env):
        # Without --merge, journalctl prints a "Boot" line whenever the host changes.
        save('journal', name, run('journalctl', '--file', journal, '--merge', '--no-pager', *options, env=env))

    minute, promotion = imported('minute', lines), imported('promotion', lines[:promoted][-LONG_ENTRIES:])
    for mode in SHORT_MODES:
        record(f'{mode}.log', minute, '-o', mode)
    for mode, name in LONG_MODES.items():
        record(name, promotion, '-o', mode)
    record('reverse.log', minute, '-r')
    record('zone-tokyo.log', minute, TZ='Asia/Tokyo')
    for name in ('de', 'fr', 'ru', 'ja', 'zh_CN'):
        record(f'locale-{name}.log', minute, LC_ALL=f'{LOCALES[name]}.UTF-8', LOCPATH=locales(servers))


def main():
    recorders = {'failover': record_failover, 'postgresql': record_postgresql, 'journal': record_journal}
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('folders', nargs='*', metavar='FOLDER')
    folders = arguments.parse_args().folders or recorders
    if unknown := set(folders) - set(recorders):
        arguments.error(f'unknown folder {min(unknown)}; choose from {", ".join(recorders)}')
    subprocess.run([TOP / 'packaging' / 'need', 'etcd:etcd-server', 'etcdctl:etcd-client', 'pg_ctlcluster:postgresql', 'locales', 'tzdata',
                    'journalctl:systemd', 'systemd-journal-remote'], check=True)
    os.umask(0o022)
    for name, recorder in recorders.items():
        if name in folders:
            with Servers() as servers:
                recorder(servers)
            print(f'recorded {name}', flush=True)


if __name__ == '__main__':
    main()
