#!/usr/bin/env python3
"""Compares the library's public items, as `cargo doc --no-deps` has written them, with tests/api/public.txt.

    tests/api/compare.py [--record]

A line that goes or changes breaks programs, and so does a new field or variant: docs/releasing.md names the version that this requires.
"""
import difflib
import html
import os
import pathlib
import re
import sys

RECORD = pathlib.Path(__file__).resolve().with_name('public.txt')
PAGES = pathlib.Path(os.environ.get('CARGO_TARGET_DIR', RECORD.parents[2] / 'target'), 'doc/patrolint')


def plain(markup):
    return ' '.join(html.unescape(re.sub('<summary.*?</summary>|<[^>]*>', '', markup)).split())


def items():
    for page in sorted(set(re.findall(r'<li><a href="([\w/]+\.\w+\.html)"', (PAGES / 'all.html').read_text()))):
        own, _, traits = re.split('<h2 id="synthetic-', (PAGES / page).read_text())[0].partition('<h2 id="trait-implementations"')
        name = re.sub(r'\w+\.(\w+)\.html', r'\1', page).replace('/', '::')
        methods = re.findall('<h4 class="code-header">(pub .*?)</h4>', own, re.S)
        for declared in re.findall('<pre class="rust item-decl">(.*?)</pre>', own, re.S) + sorted(methods, key=plain):
            yield f'{name}: {plain(declared)}\n'
        implemented = {re.sub(r'^impl(<.*?>)? | for .*', '', plain(it)) for it in re.findall('<h3 class="code-header">(.*?)</h3>', traits, re.S)}
        yield f'{name}: {" + ".join(sorted(implemented - {"StructuralPartialEq"}))}\n' * bool(implemented)


now = ''.join(items())
if sys.argv[1:] == ['--record']:
    RECORD.write_text(now)
difference = ''.join(difflib.unified_diff(RECORD.read_text().splitlines(True), now.splitlines(True), 'recorded', 'now', n=0))
sys.exit(difference + 'If this is intended, run tests/api/compare.py --record.' if difference else 0)
