#!/usr/bin/env python3
"""Time and memory of fleets, and the time from a keystroke to its findings, with the targets. It requires GNU time.

    benches/fleet.py PROGRAM

The clusters are the recorded ones in turn, healthy or not, each under a name of its own.
"""
import base64
import itertools
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

from commands import CONFIGURATION, ROOT, row

CAPTURES = sorted(it.parents[1] for it in ROOT.glob('fixtures/captured/*/dcs/etcdctl-get.json') if b'"kvs"' in it.read_bytes())


def write_dump(file, count):
    dumps = [json.loads((capture / 'dcs/etcdctl-get.json').read_text()) for capture in CAPTURES]
    items = [{**item, 'key': base64.b64encode(b'/service/c%06d/' % number + base64.b64decode(item['key']).split(b'/', 3)[3]).decode()}
             for number, dump in zip(range(count), itertools.cycle(dumps)) for item in dump['kvs']]
    file.write_text(json.dumps({**dumps[0], 'kvs': items, 'count': len(items)}, separators=(',', ':')))
    return file


def measure(*command, runs=3):
    """The medians of seconds, seconds of all processors, and MiB."""
    def once():
        done = subprocess.run(['time', '-f', '%e %U %S %M', *command], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        assert done.returncode in (0, 1, 3), done.stderr
        elapsed, user, system, memory = map(float, done.stderr.split()[-4:])
        return elapsed, user + system, memory / 1024
    return [statistics.median(column) for column in zip(*(once() for _ in range(runs)))]


def keystrokes(program):
    """A third each of parameters, lines of pg_hba and comments."""
    more = range((1000 - CONFIGURATION.count('\n')) // 3 + 1)
    text = CONFIGURATION.replace('  pg_hba:\n', ''.join(f'    # for application {it}\n    app.limit_{it}: {it}\n' for it in more) + '  pg_hba:\n' +
                                 ''.join(f'    - hostssl db{it} app{it} 10.1.{it % 250}.0/24 scram-sha-256\n' for it in more))
    with subprocess.Popen([program, 'lsp', '--isolated'], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        for message in {'id': 0, 'method': 'initialize', 'params': {'capabilities': {}}}, {'method': 'initialized', 'params': {}}:
            body = json.dumps({'jsonrpc': '2.0', **message}).encode()
            server.stdin.write(b'Content-Length: %d\r\n\r\n%s' % (len(body), body))
        server.stdin.flush()
        server.stdout.read(int(server.stdout.readline().split()[1]) + 2)
        for number in range(100):
            typed = text.replace('nofailover', f'nofailover{number % 10}')
            file, method = {'uri': 'file:///patroni.yml', 'version': number}, 'didChange' if number else 'didOpen'
            params = {'textDocument': file, 'contentChanges': [{'text': typed}]} if number else {'textDocument': {**file, 'text': typed}}
            body, start = json.dumps({'jsonrpc': '2.0', 'method': f'textDocument/{method}', 'params': params}).encode(), time.perf_counter()
            server.stdin.write(b'Content-Length: %d\r\n\r\n%s' % (len(body), body))
            server.stdin.flush()
            assert b'nofailover' in server.stdout.read(int(server.stdout.readline().split()[1]) + 2)
            yield (time.perf_counter() - start) * 1000


def main(program):
    row('lsp, a keystroke in 1000 lines', statistics.median(keystrokes(program)), 'ms', 'under 20')
    with tempfile.TemporaryDirectory() as folder:
        dump, captures = pathlib.Path(folder, 'dump.json'), pathlib.Path(folder, 'captures')
        for count, target in (10_000, ''), (100_000, ''):
            elapsed, _, memory = measure(program, 'check', '--fleet', write_dump(dump, count), runs=3 if count <= 10_000 else 1)
            row(f'check --fleet, a dump of {count} clusters', elapsed, 's', target)
            row('  memory', memory, 'MiB', 'under 100')
        captures.mkdir()
        for number, capture in zip(range(1000), itertools.cycle(CAPTURES)):
            (captures / str(number)).symlink_to(capture)
        print('minutes of one processor for a million clusters, with --format jsonl:')
        for command, path in itertools.product(('check', 'predict crash', 'quorum'), (write_dump(dump, 1000), captures)):
            row(f'  {command}, {path.stem}', measure(program, *command.split(), '--fleet', '--format=jsonl', path, runs=1)[1] * 1000 / 60, 'min')


if __name__ == '__main__':
    main(*sys.argv[1:])
