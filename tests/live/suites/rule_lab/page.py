"""Reads the rule pages: their front matter, their Bad examples, and the `diff` blocks that follow the help."""
import dataclasses
import functools
import json
import re

from harness.runner import Miss
from harness.servers import TOP

RULES = TOP / 'rules'
KEYS = 'dcs:/service/demo'


@dataclasses.dataclass
class Example:
    """`inputs` maps the name of a block to its text. `diffs` has a name and a text for each `diff` block."""
    inputs: dict
    diffs: list

    def dcs(self):
        """The keys of the DCS, as texts."""
        return dict(line.partition(' ')[::2] for line in self.inputs.get(KEYS, '').splitlines())

    def members(self):
        return {key.removeprefix('members/'): json.loads(value) for key, value in self.dcs().items() if key.startswith('members/')}

    def files(self):
        return {name: text for name, text in self.inputs.items() if name.endswith('.yml')}

    def has(self, *prefixes):
        return any(name.startswith(prefixes) for name in self.inputs)

    def is_probe(self):
        """Whether it shows what was read from PostgreSQL or from a host."""
        return self.has('sql:', 'host:')

    def is_state(self):
        return self.has(KEYS) or self.is_probe()

    def patched(self):
        """The example after its diffs, which are read as `crates/lint/src/pages/remedy.rs` reads them."""
        inputs = dict(self.inputs)
        for name, diff in self.diffs:
            for hunk in diff.split('\n@@\n'):
                old, new = (''.join(line[1:] + '\n' for line in hunk.splitlines() if not line.startswith(mark)) for mark in '+-')
                inputs[name] = replaced(inputs.get(name, ''), old, new)
        return Example({name: text for name, text in inputs.items() if text}, [])


def replaced(text, old, new):
    if not old:
        return text + new
    if '\n' + old in '\n' + text:
        return ('\n' + text).replace('\n' + old, '\n' + new, 1)[1:]
    if old.rstrip('\n') not in text:
        raise Miss(f'the diff does not fit: {old}')
    return text.replace(old.rstrip('\n'), new.rstrip('\n'), 1)


@functools.cache
def paths():
    """The page of each rule, by code."""
    return {path.name[:6]: path for path in sorted(RULES.glob('*/PT[LB][0-9][0-9][0-9]-*.md')) if path.parent.name != 'causes'}


def field(front_matter, key):
    """The text of a key with the indented lines below it; empty if the key is missing."""
    found = re.search(rf'^{key}:(.*(?:\n .*)*)', front_matter, re.MULTILINE)
    return found[1].strip() if found else ''


def front_matters():
    """Of every built-in rule, by code. The entries of the table of known bugs have the same keys."""
    pages = {code: path.read_text().split('\n---\n')[0] for code, path in paths().items()}
    entries = re.split(r'^- (?=code:)', (RULES / 'known-bugs.yaml').read_text(), flags=re.MULTILINE)[1:]
    entries = [entry.replace('\n  ', '\n') for entry in entries]
    return {**pages, **{field(entry, 'code'): entry for entry in entries}}


def can_be_error(front_matter):
    return bool(re.search(r'^error$|(^|[{,])\s*error:', field(front_matter, 'severity'), re.MULTILINE))


def bad_example(code, pattern):
    """The first Bad example of a page in which the regular expression is found."""
    for section in re.split(r'^## ', paths()[code].read_text(), flags=re.MULTILINE):
        if section.startswith('Bad') and re.search(pattern, section):
            blocks = re.findall(r'^```(\w+) (\S+).*\n((?:.*\n)*?)```$', section, re.MULTILINE)
            inputs = {name: re.sub(r'(?m)^ *\^[ ^]*\n', '', text) for kind, name, text in blocks if kind != 'diff'}
            return Example(inputs, [(name, text) for kind, name, text in blocks if kind == 'diff'])
    raise Miss(f'the page has no Bad example that matches {pattern!r}')
