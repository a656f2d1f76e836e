#!/usr/bin/env python3
"""Wording is not data: with other letters in every sentence, patrolint finds the same and gives the same verdicts.

    tests/laws/wording.py --patrolint target/debug/patrolint [--seed 1] [--count 10]

The sentences of the pages are scrambled in a copy of `rules`, and those of the Rust code in a copy of the program. Both are run on
templates, and on the recordings. Without --count, every recording is checked.
"""
import argparse
import codecs
import json
import os
import random
import re
import shutil
import string
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KINDS = ['captured', 'faults', 'healthy', 'status']
RECORDINGS = sorted(path for kind in KINDS for path in (ROOT / 'fixtures' / kind).iterdir() if path.is_dir())
COMMANDS = ['check', 'status', 'quorum', 'predict crash', 'plan switchover', 'report', 'diagnose']

# The fields of the JSON that programs may compare.
FACTS = {'verdict', 'code', 'severity', 'kind', 'standing', 'is_complete', 'is_ongoing', 'member', 'file', 'line'}
CODE = re.compile(r'PT[LD]\d+')

# The texts of a page: a key with its block, a `text` in a list, and a `text` in braces.
PAGE_TEXTS = [
    r'(?m)^(?P<key>message:|impact:|help:|notes:)(?P<text>.*(?:\n .*)*)',
    r'(?m)^(?P<key>(?P<indent> +)(?:- )?text:)(?P<text>.*(?:\n(?P=indent)   .*)*)',
    r'(?P<key>[{,] *text: )(?P<text>"(?:[^"\\]|\\.)*")',
]
# Jinja, declared commands and escapes stay. Any other word is scrambled, also the name of a setting.
PAGE_WORD = re.compile(r'(?s)\{\{.*?\}\}|\{%.*?%\}|`.*?`|\\.|PT[LD]\d+|([A-Za-z_]+)')

RUST_STRING = re.compile(r'(?s)//[^\n]*|\'\\?"\'|"((?:[^"\\]|\\.)*)"')
SENTENCE = re.compile(r'(?<![\w{\\-])[a-z_]+(?: [a-z_]+){2,}(?![\w}])')
# A string without any of these words is a list of names.
GRAMMAR = re.compile(r'\b(a|an|and|are|at|be|but|by|cannot|for|from|has|if|in|is|it|its|no|not|of|on|or|that|the|to|was|with)\b(?![-_])')
PROGRAM = re.compile(r'\b(patroni|system|journal|etcd|kube)ctl\b')


def reword_pages(target):
    def scrambled(text):
        return PAGE_WORD.sub(lambda word: codecs.encode(word[1], 'rot13') if word[1] else word[0], text)

    for page in (ROOT / 'rules').glob('*/PT*.md'):
        front, prose = page.read_text().split('\n---\n', 1)
        for pattern in PAGE_TEXTS:
            front = re.sub(pattern, lambda field: field['key'] + scrambled(field['text']), front)
        prose = re.sub(r'(?m)^# .*', lambda title: scrambled(title[0]), prose, count=1)
        (target / page.parent.name).mkdir(parents=True, exist_ok=True)
        (target / page.parent.name / page.name).write_text(f'{front}\n---\n{prose}')


def occurrences(texts, paths):
    """Each place in the files that has one of the texts, as its offset and the text."""
    line = ['grep', '-raobhF', '-f', '-', *paths]
    found = subprocess.run(line, input='\n'.join(texts), capture_output=True, text=True, env={**os.environ, 'LC_ALL': 'C'}, check=False)
    assert not found.stderr, found.stderr
    return [(int(offset), text) for offset, text in (line.split(':', 1) for line in found.stdout.splitlines())]


def own_sentences():
    """The runs of words in the strings of the Rust code. Those that the input has, or a table of other programs' messages, are not ours."""
    sources = [*ROOT.glob('crates/*/src/**/*.rs'), *ROOT.glob('src/**/*.rs')]
    strings = (text for source in sources for text in RUST_STRING.findall(source.read_text().split('#[cfg(test)]\nmod tests')[0]))
    sentences = {run for text in filter(GRAMMAR.search, strings) for run in SENTENCE.findall(text) if not PROGRAM.search(run)}
    tables = [path for path in ROOT.glob('crates/*/src/**/*') if path.suffix in ('.txt', '.tsv')]
    # grep reports only the longest text at a place, which can hide a shorter one.
    while foreign := {text for _, text in occurrences(sentences, [*RECORDINGS, *tables])}:
        sentences -= foreign
    return sentences


def reword_program(program, target, rng):
    """Each place gets its own letters, so code that looks for a sentence no longer finds it. Returns how many places there are."""
    data, places = bytearray(program.read_bytes()), occurrences(own_sentences(), [program])
    assert places, 'the program has none of the sentences'
    for offset, text in places:
        # A run of x stands for an unknown value.
        letters = [rng.choice(string.ascii_lowercase.replace('x', '')) if letter.isalpha() else letter for letter in text]
        data[offset:offset + len(text)] = ''.join(letters).encode()
    target.write_bytes(data)
    target.chmod(0o755)
    return len(places)


def write_templates(target):
    """Makes templates of the bad configurations in the rule pages. In each one, another value is filled in later."""
    for page in sorted((ROOT / 'rules').glob('*/PTL*.md')):
        example = re.search(r'(?s)\n## Bad[^\n]*\n[^`]*```yaml patroni.yml\n(.*?)```', page.read_text())
        lines = [line for line in (example[1] if example else '').splitlines() if not re.fullmatch(r'[ ^]*', line)]
        for index, line in enumerate(lines):
            if setting := re.fullmatch(r'( *\w+: )[\w/.][^#]*', line):
                folder = target / page.name[:6] / str(index)
                folder.mkdir(parents=True)
                changed = [*lines[:index], setting[1] + '{{ value }}', *lines[index + 1:]]
                lacking = [key for key in ('scope', 'name') if not any(it.startswith(key) for it in lines)]
                head = [f'{key}: {page.name[:6].lower()}-{index}' for key in lacking]
                (folder / 'patroni.yml.j2').write_text('\n'.join([*head, *changed, '']))


def facts(value, path=''):
    """What programs read in a report. A guard shows in the codes that a help names."""
    if isinstance(value, list):
        return sorted(str(facts(item, path)) for item in value if facts(item, path))
    if isinstance(value, dict):
        return {key: found for key, item in value.items() if (found := facts(item, key))}
    if path == 'help':
        return CODE.findall(value or '')
    return value if path in FACTS else None


def ask(program, command, *arguments):
    line = [*program[:1], *command.split(), *program[1:], *arguments]
    return subprocess.run(line, capture_output=True, text=True, env={}, check=False)


def differences(plain, reworded, folder, commands):
    for command in commands:
        results = [ask(program, command, '--format', 'json', folder) for program in (plain, reworded)]
        before, after = ({'exit code': it.returncode, **facts(json.loads(it.stdout or '{}'))} for it in results)
        for key in sorted(before.keys() | after.keys()):
            if (one := before.get(key)) != (other := after.get(key)):
                if isinstance(one, list) and isinstance(other, list):
                    one, other = [it for it in one if it not in other], [it for it in other if it not in one]
                yield f'{command}: {key} is {one!s:.500}, and {other!s:.500} with other words'


def lost_entries(plain, reworded, folder):
    with tempfile.TemporaryDirectory() as scratch:
        baseline = Path(scratch, 'baseline.json')
        ask(plain, 'baseline', '--output', baseline, folder)
        if baseline.exists():
            findings = json.loads(ask(reworded, 'check', '--format', 'json', '--baseline', baseline, folder).stdout)['findings']
            yield from (f'with other words, {finding["code"]} is not in the baseline' for finding in findings)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--patrolint', required=True, type=lambda path: Path(path).resolve())
    parser.add_argument('--seed', type=int, default=random.randrange(1 << 30))
    parser.add_argument('--count', type=int, default=len(RECORDINGS))
    options = parser.parse_args()
    rng = random.Random(options.seed)
    with tempfile.TemporaryDirectory() as name, ThreadPoolExecutor(os.cpu_count()) as pool:
        scratch = Path(name)
        reword_pages(scratch / 'rules')
        places = reword_program(options.patrolint, scratch / 'patrolint', rng)
        write_templates(scratch / 'templates')
        plain, reworded = [options.patrolint], [scratch / 'patrolint', '--rules', scratch / 'rules']

        def check(folder):
            if folder not in RECORDINGS:
                return [f'the templates of {folder.name}: {text}' for text in differences(plain, reworded, folder, ['check'])]
            copy = shutil.copytree(folder, scratch / folder.parent.name / folder.name, ignore=shutil.ignore_patterns('truth.json'))
            found = [*differences(plain, reworded, copy, COMMANDS), *lost_entries(plain, reworded, copy)]
            return [f'{folder.relative_to(ROOT)}: {text}' for text in found]

        inputs = [*sorted((scratch / 'templates').iterdir()), *rng.sample(RECORDINGS, options.count)]
        broken = 0
        for found in filter(None, pool.map(check, inputs)):
            print('\n'.join(found), flush=True)
            broken += 1
    print(f'seed {options.seed}: with {places} sentences of the program scrambled, {broken} of {len(inputs)} inputs get another answer')
    return bool(broken)


if __name__ == '__main__':
    sys.exit(main())
