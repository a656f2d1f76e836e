#!/usr/bin/env python3
"""Checks laws that need no expected answers on recorded clusters.

    tests/laws/commands.py --patrolint target/debug/patrolint [--seed 1] [--count 10] [--law agreement]

Without --count, every recording is checked.
"""
import argparse
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KINDS = ['captured', 'faults', 'healthy', 'status']
MONITORING = ['nagios', 'prometheus']
# Each command also has the formats text, json, markdown and html.
FORMATS = {
    'status': MONITORING,
    'quorum': MONITORING,
    'predict crash': MONITORING,
    'predict switchover': MONITORING,
    'check': [*MONITORING, 'concise', 'jsonl', 'sarif', 'github', 'gitlab', 'junit', 'checkstyle'],
    'plan switchover': ['sh'],
    'show cluster': [],
    'report': [],
    'diagnose': [],
}
GREEN = {'OK', 'GO', 'FAILOVER', 'LEADER STAYS', 'ACCEPTED'}
RED = {'CRITICAL', 'NO-GO', 'UNSAFE', 'OUTAGE', 'REFUSED'}
WORD = re.compile(r'\b(' + '|'.join([*GREEN, *RED, 'WARNING', 'UNDETERMINED']) + r')\b')
UNRELATED = {
    'web/access.log': '203.0.113.9 - - [23/Nov/2026:03:00:01 +0000] "GET /shop HTTP/1.1" 500 17\n' * 20,
    'web/package.json': '{"name": "storefront", "version": "1.0.0"}\n',
    'README.md': '# Files\n\nThese files were collected for the weekly review.\n',
}
WRAPPINGS = {
    'CR line ends': lambda text: text.replace('\r\n', '\n').replace('\n', '\r').encode(),
    'CRLF line ends': lambda text: text.replace('\r\n', '\n').replace('\n', '\r\n').encode(),
    'UTF-16': lambda text: text.encode('utf-16'),
    'a fence': lambda text: f'```\n{text.rstrip()}\n```\n'.encode(),
    'a prompt': lambda text: f'$ cat saved\n{text}'.encode(),
    'a prompt with a host': lambda text: f'dba@jump:~$ cat saved\n{text.rstrip()}\ndba@jump:~$ \n'.encode(),
}


class Trial:
    """A copy of a recording that a law may change."""

    def __init__(self, options, folder, rng):
        self.options, self.folder, self.rng = options, folder, rng

    def run(self, command, *arguments):
        line = [self.options.patrolint, *command.split(), *arguments, self.folder]
        return subprocess.run(line, capture_output=True, text=True, env={}, check=False)

    def json(self, command, *arguments):
        return json.loads(self.run(command, '--format', 'json', *arguments).stdout)

    def verdicts(self, *arguments):
        results = {command: self.run(command, *arguments) for command in ['status', 'plan switchover', 'report', 'diagnose']}
        return {command: (first_word(result.stdout), result.returncode) for command, result in results.items()}

    def files(self):
        return sorted(path for path in self.folder.rglob('*') if path.is_file())


def first_word(text):
    found = WORD.match(text)
    return found and found[1]


def differences(before, after, change):
    return [f'{command} says {before[command]}, and {after[command]} {change}' for command in before if before[command] != after[command]]


def formats_agree(trial, command, text, document):
    stated = document.get('assessment', {}).get('verdict')
    verdict = stated and stated.upper().replace('_', ' ')
    # The headlines of diagnose are those of single incidents.
    word = None if command == 'diagnose' else first_word(text.stdout)
    if text.stdout and (not verdict or word and word != verdict):
        yield f'{command} says {word}, and its JSON says {verdict}'
    word = word or verdict
    has_gap = not document.get('coverage', {}).get('is_complete')
    exits = [0] if word in GREEN else [1, 2] if word in RED else [0, 1, 2, 3] if word == 'WARNING' else [2, 3]
    states = [0] if word in GREEN else [2] if word in RED else [1, 3 if has_gap else 1] if word == 'WARNING' else [3]
    if word == 'SKIPPED':
        exits = [0]
    if text.returncode not in exits:
        yield f'{command} says {word} and exits with {text.returncode}'
    for form in ['markdown', 'html', *FORMATS[command]]:
        result = trial.run(command, '--format', form)
        if result.returncode not in (states if form == 'nagios' else [text.returncode]):
            yield f'{command} says {word} and exits with {text.returncode}, but with {result.returncode} as {form}'
        if form == 'prometheus' and int(re.search(r'(?m)^patrolint_state.* (\d)$', result.stdout)[1]) not in states:
            yield f'{command} says {word}, and its metric does not'
        has_word = form in ('markdown', 'html', 'sh') and command not in ('check', 'diagnose') and first_word(text.stdout)
        if has_word and (shown := WORD.search(result.stdout)[1]) != word:
            yield f'{command} says {word}, and {shown} as {form}'


def agreement(trial):
    """No two commands, formats or lines of one screen contradict each other."""
    words = {}
    for command in FORMATS:
        text, document = trial.run(command), trial.json(command)
        yield from formats_agree(trial, command, text, document)
        words[command] = document.get('assessment', {}).get('verdict', first_word(text.stdout) or '').upper()
        screen = ' '.join(text.stdout.split())
        if 'do not restart yet' in screen.lower() and 'patronictl restart' in screen:
            yield f'{command} both forbids and advises a restart'
        for lagging in re.findall(r'(\S+) is [^;]{1,60} behind \S+; [^;]{1,60} cannot be promoted now', screen):
            if re.search(rf'would promote (\S+ or )*{re.escape(lagging)}\b', screen):
                yield f'{command} says that {lagging} would be promoted, and that it cannot be'
    for alarmed in ['report', 'status', 'diagnose']:
        for command in ['status', 'quorum', 'report', 'plan switchover']:
            if words[alarmed] == 'CRITICAL' and words[command] in GREEN:
                yield f'{alarmed} says CRITICAL, and {command} says {words[command]}'
    if words['status'] == 'OK' and words['report'] == 'UNDETERMINED' or words['status'] == 'CRITICAL' != words['report']:
        yield f'status says {words["status"]}, and report says {words["report"]}'


def less_input(trial):
    """A part of a healthy recording shows no failure, and the commands agree on any part."""
    whole, files = first_word(trial.run('report').stdout), trial.files()
    removed = trial.rng.sample(files, (len(files) + 1) // 3)
    for path in removed:
        path.unlink()
    yield from agreement(trial)
    if whole == 'OK' and first_word(trial.run('report').stdout) == 'CRITICAL':
        yield 'the whole is OK, and a part is CRITICAL'


def unnamed_members(trial):
    """A log that names only the leader does not show that there are no other members."""
    def codes():
        return {finding['code'] for finding in trial.json('check').get('findings', [])}

    clusters = trial.json('show cluster').get('clusters', []) if (trial.folder / 'dcs').is_dir() else []
    if len(clusters) != 1 or not clusters[0].get('leader'):
        return
    known = codes()
    for name in ['dcs', 'rest', 'patronictl', 'logs']:
        shutil.rmtree(trial.folder / name, ignore_errors=True)
    known |= codes()
    line = f'2026-05-19 10:00:00,000 INFO: no action. I am ({clusters[0]["leader"]}), the leader with the lock\n'
    (trial.folder / 'patroni.log').write_text(line)
    yield from (f'{code} is found only with a log in place of the DCS' for code in sorted(codes() - known))


def lost_input(trial):
    """Every file is accounted for, and a damaged one is named."""
    document = trial.json('check')
    inputs = document.get('inputs')
    if not inputs:
        return
    listed = json.dumps([inputs, document['coverage']['gaps']])
    yield from (f'{path} is not accounted for' for path in trial.files() if str(path).removesuffix('.gz') not in listed)
    used = [Path(entry['file']) for entry in inputs['read'] if entry['file'].endswith(('.json', '.jsonl'))]
    for path in trial.rng.sample(used, min(3, len(used))):
        whole = path.read_bytes()
        half = whole[:len(whole) // 2]
        # A probe that is cut between two lines is still valid JSON, but it lacks sections.
        cuts = [half.rstrip(b'}\n'), half[:half.rfind(b'\n') + 1] if b'patrolint_probe' in half else b'']
        for cut in filter(None, cuts):
            path.write_bytes(cut)
            for command in ['status', 'report', 'diagnose']:
                result = trial.run(command, '--verbose')
                if result.returncode == 0 or path.name not in result.stdout + result.stderr:
                    yield f'{command} passes over the truncated {path.name}'
        path.write_bytes(whole)


def unrelated_input(trial):
    """Files of other programs and a duplicate change no verdict."""
    before, twice = trial.verdicts(), trial.rng.choice(trial.files())
    for name, text in UNRELATED.items():
        (trial.folder / name).parent.mkdir(exist_ok=True)
        (trial.folder / name).write_text(text)
    yield from differences(before, trial.verdicts(), 'beside unrelated files')
    shutil.copy(twice, twice.with_name(twice.name.replace('.', ' (1).', 1)))
    yield from differences(before, trial.verdicts(), f'with a copy of {twice.name}')


def wrapping(trial):
    """No way in which the output of a program was saved changes a verdict, or which files are understood."""
    def answers():
        documents = {command: trial.json(command) for command in ['status', 'report']}
        return {command: (it.get('assessment'), sorted({gap['input'].split(' (')[0] for gap in it.get('coverage', {}).get('gaps', [])}))
                for command, it in documents.items()}

    outputs = [path for path in trial.files() if path.suffix in ('.json', '.jsonl', '.txt', '.log') or path.name == 'show-config.yml']
    before, texts = answers(), {path: path.read_text(errors='replace') for path in outputs if path.stat().st_size}
    for name, wrap in WRAPPINGS.items():
        for path, text in texts.items():
            path.write_bytes(wrap(text))
        yield from differences(before, answers(), f'with {name}')


LAWS = {law.__name__: law for law in [agreement, less_input, unnamed_members, lost_input, unrelated_input, wrapping]}


def check(options, recording):
    name, found = recording.relative_to(ROOT / 'fixtures'), []
    for law in options.law or LAWS:
        with tempfile.TemporaryDirectory() as scratch:
            copy = shutil.copytree(recording, Path(scratch, recording.name), ignore=shutil.ignore_patterns('truth.json'))
            found += [f'{name}: {law}: {text}' for text in LAWS[law](Trial(options, copy, random.Random(f'{options.seed} {name}')))]
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--patrolint', required=True, type=os.path.abspath)
    parser.add_argument('--seed', type=int, default=random.randrange(1 << 30))
    parser.add_argument('--count', type=int)
    parser.add_argument('--law', choices=LAWS, action='append')
    options = parser.parse_args()
    recordings = sorted(path for kind in KINDS for path in (ROOT / 'fixtures' / kind).iterdir() if path.is_dir())
    if options.count:
        recordings = random.Random(options.seed).sample(recordings, options.count)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = []
        for found in pool.map(lambda recording: check(options, recording), recordings):
            results.append(found)
            if found:
                print('\n'.join(found), flush=True)
            if len(results) % 10 == 0:
                print(f'seed {options.seed}: checked {len(results)} of {len(recordings)} recordings', flush=True)
    print(f'seed {options.seed}: {sum(map(bool, results))} of {len(results)} recordings break a law')
    return any(results)


if __name__ == '__main__':
    sys.exit(main())
