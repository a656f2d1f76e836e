#!/usr/bin/env python3
"""A file that HAProxy, pgBackRest or vip-manager refuses does not pass. Good files are changed in small ways, and the real program judges.

    tests/live/suites/refused_files.py

vip-manager runs in an empty network namespace, which requires root.
"""

import json
import pathlib
import re
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab
from harness.servers import TOP, Servers, patrolint

FIXTURES = TOP / 'fixtures' / 'clients'

# Changed lines for which only HAProxy can tell.
UNREAD = '|'.join([
    # Sample expressions, and the values of rare keywords.
    'acl ', 'use_backend .*{(?! src 10.0.0.0/8 })', 'nameserver ', '.* mode 660x', 'log 127.0.0.1 +notice',
    # Host names.
    r'log (?!(global|127.0.0.1)\b)', r'server +\S+ +[a-z]',
    # Rare conflicts between lines: a repeated section or request, and a tracked server without a check.
    '(resolvers|http-check send) .*\n', r'server first \S+ +ssl',
])
# HAProxy reads only the leading digits of many numbers. patrolint reports these mistakes all the same.
TOLERATED = r'\dx\b|maxconn +check'

PGBACKREST_OPTIONS = {
    'archive-header-check': 'y', 'archive-push-queue-max': '4GiB', 'archive-timeout': '60', 'buffer-size': '1MiB', 'compress-level': '3',
    'compress-type': 'lz4', 'io-timeout': '30.5', 'log-level-console': 'info', 'log-path': '/tmp', 'process-max': '2',
    'repo1-cipher-type': 'none', 'repo1-retention-full': '2', 'repo1-type': 'posix', 'start-fast': 'y',
}
PGBACKREST_LINES = [
    'repo1-cipher-type=aes-256-cbc', 'repo1-type=s3', 'repo1-type=azure', 'repo1-type=gcs', 'repo1-s3-uri-style=x', 'process-max=0',
    'compress-level=99', 'log-path=log', 'log-path=/tmp//log', 'log-path=/tmp/', 'buffer-size=3MiB', '=1', '[other', '; a comment',
    'repo2-cipher-type=none\nrepo2-path=relative', 'repo1-type=cifs',
]
# pgBackRest 2.45 accepts these, and 2.60.0 stops with error 032.
REFUSED_BY_NEWER_PGBACKREST = {
    'archive-timeout=60x', 'archive-timeout=60 # why', 'io-timeout=30.5', 'io-timeout=30.5x', 'io-timeout=30.5 # why',
}

VIP_MANAGER = '''\
ip: 10.0.0.9
netmask: 24
interface: eth0
trigger-key: /service/demo/leader
trigger-value: pg1
dcs-type: etcd
dcs-endpoints: http://127.0.0.1:2379
manager-type: basic
interval: 1000
retry-num: 2
'''


def mutations(text):
    """Each changed line with the whole text: a line is dropped or repeated, or a word is dropped, misspelt or replaced."""
    lines = text.splitlines()
    for index, line in enumerate(lines):
        if not line or line.startswith('#'):
            continue
        changes = [f'# {line}', f'{line}\n{line}']
        for word in re.finditer(r'\S+?(?=:?(\s|$))', line):
            changes += [line[:word.start()] + other + line[word.end():] for other in ('', word[0][:-1], f'{word[0]}x', '0')]
        for changed in dict.fromkeys(changes):
            yield changed.strip(), '\n'.join([*lines[:index], changed, *lines[index + 1:], ''])


def run(*command, **more):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **more)


def codes(report, section='findings'):
    return {entry['code'] for entry in report.get(section, [])}


def passes(report):
    """Whether the client path counts as checked, and has no problem."""
    if not report or report['assessment']['verdict'] != 'ok':
        return False
    return any(layer['layer'] == 'client_path' and layer['checked'] for layer in report['coverage']['layers'])


class RefusedFilesTest(unittest.TestCase):
    def setUp(self):
        self.servers = self.enterContext(Servers())

    def check(self, path, text):
        path.write_text(text)
        return json.loads(patrolint('check', '--format', 'json', FIXTURES / 'etcd.json', path).stdout or '{}')

    def test_haproxy(self):
        path = self.servers.folder / 'haproxy.cfg'
        for name in ('healthy.cfg', 'elaborate.cfg'):
            good = (FIXTURES / 'haproxy' / name).read_text()
            self.assertTrue(passes(self.check(path, good)))
            self.assertEqual(0, run('haproxy', '-c', '-f', path).returncode)
            others = [('no newline', good.rstrip()), ('no ca-file', good + 'backend b\n server s 127.0.0.1:1 check check-ssl\n')]
            for line, text in [*mutations(good), *others]:
                if re.match(UNREAD, line):
                    continue
                report, theirs = self.check(path, text), run('haproxy', '-c', '-f', path)
                with self.subTest(line):
                    if theirs.returncode:
                        self.assertFalse(passes(report), theirs.stdout)
                    elif 'WARNING' not in theirs.stdout and not re.search(TOLERATED, line):
                        self.assertNotIn('PTL499', codes(report))

    def test_pgbackrest(self):
        path = self.servers.folder / 'pgbackrest.conf'
        command = ['pgbackrest', '--stanza=demo', f'--config={path}']
        parameters = {'archive_mode': 'on', 'archive_command': ' '.join([*command, 'archive-push', '%p'])}
        lab = Lab(self.servers, '4.1.5', nodes=1, postgresql=15, settings={'postgresql': {'parameters': parameters}})
        data, folder = lab.nodes['pg1'].data, lab.make_folder(lab.folder / 'pgbackrest')
        good = f'[demo]\npg1-path={data}\n[global]\nrepo1-path={folder}\nlock-path={folder}\nlog-level-file=off\n'
        path.write_text(good)
        self.assertEqual('', run(*command, '--no-online', 'stanza-create', **lab.owner).stdout)
        history = data / 'pg_wal' / '00000009.history'
        history.write_text('1\t0/1000000\tno recovery target specified\n')
        lines = list(PGBACKREST_LINES)
        for name, value in PGBACKREST_OPTIONS.items():
            values = [value, '', f'{value}x', value.upper(), f'"{value}"', f'{value} # why', f'{value}\n{name}={value}']
            lines += [f'{name}x={value}', *(f'{name}={it}' for it in dict.fromkeys(values))]
        for line, text in [('before a section', f'process-max=2\n{good}'), *((line, f'{good}{line}\n') for line in lines)]:
            path.write_text(text)
            theirs = run(*command, 'archive-push', history, **lab.owner)
            report = json.loads(patrolint('check', '--online', '--sql', '--format', 'json', '-c', lab.configuration).stdout)
            is_refused = theirs.returncode != 0 or line in REFUSED_BY_NEWER_PGBACKREST
            with self.subTest(line):
                self.assertEqual(is_refused, 'PTL788' in codes(report) | codes(report, 'unknown'), theirs.stdout)

    def test_vip_manager(self):
        path = self.servers.folder / 'vip-manager.yml'
        self.assertTrue(passes(self.check(path, VIP_MANAGER)))
        others = [(ip, VIP_MANAGER.replace('10.0.0.9', ip)) for ip in ('10.0.0.9/24', 'db.example')]
        for line, text in [('unchanged', VIP_MANAGER), *mutations(VIP_MANAGER), *others]:
            # Which interfaces a host has cannot be told from the file.
            if re.fullmatch(r'interface: \w+', line):
                continue
            report = self.check(path, text)
            theirs = run('unshare', '--net', 'sh', '-c', f'ip link add eth0 type veth && timeout 2 vip-manager --config {path}')
            with self.subTest(line):
                if theirs.returncode == 124:
                    self.assertFalse({'PTL499', 'PTL799'} & codes(report))
                else:
                    self.assertFalse(passes(report), theirs.stdout[-300:])


if __name__ == '__main__':
    unittest.main()
