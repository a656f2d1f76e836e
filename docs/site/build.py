#!/usr/bin/env python3
"""Builds the documentation as a site in target/site, which works from disk, and checks its links.

    docs/site/build.py [PROGRAM]

It builds patrolint unless that is given, and mdBook unless that is installed.
"""
import functools
import html
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator

import examples

ROOT = pathlib.Path(__file__).resolve().parents[2]
TARGET = pathlib.Path(os.environ.get('CARGO_TARGET_DIR', ROOT / 'target'))
SITE = TARGET / 'site'
BOOK = '[book]\ntitle = "patrolint"\n[build]\ncreate-missing = false\n[output.html]\nno-section-label = true\nsmart-punctuation = false\n' \
       'fold.enable = true\nprint.enable = false\nsidebar-header-nav = false\nadditional-css = ["site.css"]\n'
GROUP_TITLES = {'bugs': 'Known Patroni bugs', 'dcs': 'DCS', 'patrolint': 'patrolint', 'postgresql': 'PostgreSQL', 'schema': 'Configuration keys',
                'standby': 'Standby clusters', 'sync': 'Synchronous replication', 'yaml': 'YAML'}

# The depth in the navigation, the path and the text. Without a path, the text is the title of a group.
Page = tuple[int, str, str]


@functools.cache
def program():
    if sys.argv[1:]:
        return shutil.which(sys.argv[1]) or sys.argv[1]
    subprocess.run(['cargo', 'build', '--locked'], cwd=ROOT, check=True)
    return TARGET / 'debug/patrolint'


def patrolint(*arguments):
    return subprocess.check_output([program(), *arguments], text=True, env={})


def mdbook():
    if not (found := shutil.which('mdbook')):
        subprocess.run(['cargo', 'install', '--quiet', '--locked', '--debug', '--no-default-features', '--features=search', '--root',
                        TARGET / 'tools', 'mdbook@0.5.4'], env={**os.environ, 'CARGO_PROFILE_DEV_DEBUG': '0'}, check=True)
    return found or TARGET / 'tools/bin/mdbook'


def commands(*words):
    text = patrolint(*words, '--help')
    listed = text.partition('\nCommands:\n')[2].partition('\n\n')[0]
    below = (commands(*words, name) for name in re.findall(r'^  (\S+)', listed, re.M) if name != 'help')
    return f'\n## patrolint {" ".join(words)}\n\n```text\n{text}```\n' + ''.join(below)


def pages() -> Iterator[Page]:
    yield from manual()
    yield 0, '', 'Commands, rules and messages'
    yield 0, 'commands.md', '# Commands and options\n' + commands()
    yield from rule_pages()
    causes = sorted((file.name.partition('-')[0], prose(file.read_text())) for file in ROOT.glob('rules/causes/PTD*.md'))
    yield 0, 'causes/index.md', '# Known causes\n\n' + ''.join(f'- [{code}]({code}.md) {text.splitlines()[0]}\n' for code, text in causes)
    for code, text in causes:
        yield 1, f'causes/{code}.md', f'# {code} {examples.readable(text, {})}'
    messages = (ROOT / 'crates/logs/src/message/explained.md').read_text().replace('{}', '…')
    messages = re.sub('^## .*', lambda it: '#' + html.escape(it[0]), messages, flags=re.M)
    yield 0, 'messages.md', re.sub(r'PT[LB]\d{3}', r'[\g<0>](rules/\g<0>.md)', messages)


def manual() -> Iterator[Page]:
    """The README, then the groups and pages of its section on documentation."""
    readme = (ROOT / 'README.md').read_text()
    yield 0, 'README.md', readme
    section = readme.partition('\n## Documentation\n')[2].partition('\n## ')[0]
    for group, path in dict.fromkeys(re.findall(r'^### (.*)|\]\(([^):]*\.md)\)', section, re.M)):
        text = group or (ROOT / path).read_text()
        yield 0, path, key_entries(text) if path == 'docs/configuration.md' else text


def key_entries(page: str) -> str:
    """The tables of keys as one entry for each key, because seven columns fit no screen."""
    def entries(found: re.Match[str]) -> str:
        titles, _, *rows = ([cell.strip() for cell in line.split('|')[1:-1]] for line in found[0].splitlines())
        text = ''
        for key, description, *facts in rows:
            listed = ''.join(f'- {title.capitalize()}: {fact}\n' for title, fact in zip(titles[2:], facts, strict=True) if fact)
            text += f'<div class="key">\n\n### {key}\n\n{description}\n\n{listed}\n</div>\n\n'
        return text
    return re.sub(r'(?:^\|.*\n)+', entries, page, flags=re.M)


def rule_pages() -> Iterator[Page]:
    rules = sorted(json.loads(patrolint('rules', '--format=json'))['rules'], key=lambda rule: (rule['group'], rule['code']))
    texts = {}
    with tempfile.TemporaryDirectory() as folder:
        for file in ROOT.glob('rules/*/PT[LB]*.md'):
            texts[file.name.partition('-')[0]] = text = examples.numbered(file.read_text())
            write(pathlib.Path(folder, file.parent.name, file.name), text)
        findings = examples.findings(patrolint('rules', 'test', '--show', folder), {rule['code']: rule['slug'] for rule in rules})
    groups = [(group, [*members]) for group, members in itertools.groupby(rules, lambda rule: rule['group'])]
    tables = {group: table(GROUP_TITLES.get(group, group.capitalize()), members) for group, members in groups}
    yield 0, 'rules/index.md', '# Rules\n' + ''.join(f'\n#{text}' for text in tables.values())
    for group, members in groups:
        yield 1, f'rules/{group}.md', tables[group]
        for rule in members:
            code = rule['code']
            # Most known bugs are rows of a table, from which the program makes the page.
            page = prose(texts[code]) if code in texts else patrolint('explain', code).split('\n\n', 1)[1]
            text = examples.readable(page, findings[code]).partition('\n')[2]
            yield 2, f'rules/{code}.md', '# {code} {title}\n\nName: `{slug}`. Severity: {severity}.\n'.format_map(rule) + text


def prose(page: str) -> str:
    """A page without its front matter, from the words of its title on."""
    return page.partition('\n---\n')[2].lstrip('\n# ')


def linked_files(path: str, text: str) -> list[str]:
    """The files of the repository that a page links to."""
    files = (((ROOT / path).parent / link).resolve() for link in re.findall(r'\]\(([^):#\s]+)[)#]', text))
    return [str(file.relative_to(ROOT)) for file in files if file.is_file()]


def table(title, rules):
    return f'# {title}\n\n| rule | severity | finds |\n|---|---|---|\n' + ''.join(map('| [{code}]({code}.md) | {severity} | {title} |\n'.format_map, rules))


def write(file, text):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


def broken_links():
    read = functools.cache(pathlib.Path.read_text)
    for page in SITE.rglob('*.html'):
        for link in re.findall(r'<(?:a|img|link|script)\b[^>]* (?:href|src)="([^"]*)"', read(page)):
            address = urllib.parse.urlsplit(urllib.parse.unquote(link))
            file = page.parent / address.path if address.path else page
            if not address.scheme and not (file.exists() and (not address.fragment or f'id="{address.fragment}"' in read(file))):
                yield f'{page.relative_to(SITE)}: {link}'


def main():
    with tempfile.TemporaryDirectory() as book:
        source, summary = pathlib.Path(book, 'src'), ''
        shutil.copytree(ROOT / 'docs/images', source / 'docs/images')
        shutil.copy(ROOT / 'docs/site/site.css', book)
        for depth, path, text in pages():
            if not path:
                summary += f'\n# {text}\n\n'
                continue
            for link in linked_files(path, text):
                if not link.endswith('.md'):
                    (source / link).parent.mkdir(parents=True, exist_ok=True)
                    shutil.copy(ROOT / link, source / link)
            write(source / path, re.sub(r'README\.md(?=[)#])', 'index.md', text))
            summary += f'{"  " * depth}- [{text.splitlines()[0].removeprefix("# ")}]({path})\n'
        for kind, entry in zip(('local', 'dynamic', 'settings'), json.loads((ROOT / 'editors/schemastore.json').read_text())):
            schema = {**json.loads(patrolint('schema', kind)), '$id': entry['url']}
            write(source / 'schemas' / entry['url'].rpartition('/')[2], json.dumps(schema, indent=2))
        write(source / 'SUMMARY.md', summary)
        write(source.parent / 'book.toml', BOOK)
        subprocess.run([mdbook(), 'build', '--dest-dir', SITE, book], check=True)
    broken = list(broken_links())
    print(*broken, f'{SITE}: {summary.count(".md)")} pages, {len(broken)} broken links', sep='\n')
    return bool(broken)


sys.exit(main())
