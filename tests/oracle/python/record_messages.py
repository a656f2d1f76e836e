#!/usr/bin/env python3
"""Records what every release of Patroni says: log lines, answers of the REST API, and messages of patronictl.

    python tests/oracle/python/record_messages.py DIRECTORY > crates/logs/src/message/recorded.tsv

DIRECTORY holds the unpacked releases, DIRECTORY/<version>/patroni (tests/oracle/setup.sh makes it). A line has the message with `{}` for what
is filled in, who says it (a level of the log, `loop` for the outcome of an HA loop, `rest`, `patronictl`), the function, and the
releases from the first to the last of each uninterrupted range.
"""
import ast
import pathlib
import re
import sys

LEVELS = {'debug': 'debug', 'info': 'info', 'warning': 'warning', 'error': 'error', 'exception': 'error', 'critical': 'critical', 'fatal': 'critical'}
ANSWERS = {'_write_response', 'write_response'}
PRINTS = {'PatroniCtlException', 'echo', 'print_output', 'confirm', 'prompt'}
# A message of one word or of placeholders alone is found in every text.
LEAST_LETTERS, LEAST_WORDS = 8, 2


def template(node):
    """The text of an expression with %s for what is filled in; None if it has no text."""
    if isinstance(node, ast.Constant):
        return node.value if isinstance(node.value, str) else None
    if isinstance(node, ast.JoinedStr):
        return ''.join(part.value if isinstance(part, ast.Constant) else '%s' for part in node.values)
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Mod):
        return template(node.left)
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Add):
        parts = [template(node.left), template(node.right)]
        return None if parts == [None, None] else ''.join('%s' if part is None else part for part in parts)
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == 'format':
        return template(node.func.value)
    return None


def alternatives(node):
    """The texts that an expression can have."""
    if isinstance(node, ast.IfExp):
        return alternatives(node.body) + alternatives(node.orelse)
    if isinstance(node, ast.BoolOp):
        return [text for value in node.values for text in alternatives(value)]
    if isinstance(node, (ast.Tuple, ast.List)):
        return [text for value in node.elts for text in alternatives(value)]
    if isinstance(node, ast.BinOp) and ast.unparse(node.left) == 'action.title()':
        return [action + text for action in ('Switchover', 'Failover') for text in alternatives(node.right)]
    text = template(node)
    return [] if text is None else [text]


def with_choices(node: ast.AST, choices: dict[str, list[str]]) -> list[str]:
    """The texts of `TEXT.format(...)` with each value of the arguments that are one of a few texts."""
    if not (isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == 'format'):
        return []
    texts = alternatives(node)
    for index, argument in enumerate(node.args):
        values = choices.get(getattr(argument, 'id', ''), ['{}'])
        texts = [text.replace(f'{{{index}}}', value) for text in texts for value in values]
    return texts


def is_message(text: str) -> bool:
    words = re.findall(r'(?<!\S)[^\s{}]*[A-Za-z]{2,}[^\s{}]*', text)
    return LEAST_WORDS <= len(words) and LEAST_LETTERS <= sum(map(len, words))


def plain(text):
    """A message with `{}` for what is filled in, on one line."""
    text = re.sub(r'%\([a-z_]+\)[a-z]|%[-0-9.]*[a-z]|\{[^{}]*\}', '{}', text.replace('%%', '%'))
    return ' '.join(text.split())


class Messages(ast.NodeVisitor):
    """The messages of a file, with who says them and the function."""

    def __init__(self, file):
        self.file, self.names, self.found = file, [], []
        # The variables of patronictl that hold one of two texts.
        self.choices = {}

    def add(self, kind, node):
        texts = list(filter(is_message, map(plain, alternatives(node))))
        for text in texts or filter(is_message, map(plain, with_choices(node, self.choices))):
            self.found.append((text, kind, f"{self.file} {'.'.join(self.names)}".strip()))

    def visit_FunctionDef(self, node):
        self.names.append(node.name)
        self.generic_visit(node)
        self.names.pop()

    visit_ClassDef = visit_AsyncFunctionDef = visit_FunctionDef

    def visit_Call(self, node):
        name = getattr(node.func, 'attr', getattr(node.func, 'id', ''))
        if name in LEVELS and isinstance(node.func, ast.Attribute) and node.args:
            self.add(LEVELS[name], node.args[0])
        elif name == 'LogRecord' and 4 < len(node.args):
            # The shutdown guard puts its line into the queue of the log itself.
            self.add(LEVELS[node.args[1].attr.lower()], node.args[4])
        elif name in ANSWERS and 1 < len(node.args):
            self.add('rest', node.args[1])
        elif name in PRINTS and self.file == 'ctl.py' and node.args:
            self.add('patronictl', node.args[0])
        elif self.file == 'ha.py' and isinstance(node.func, ast.Attribute) and getattr(node.func.value, 'id', '') == 'self':
            # What the loop says if the function that is called comes to that.
            for argument in node.args:
                self.add('loop', argument)
        self.generic_visit(node)

    def visit_Return(self, node):
        kinds = {'ha.py': 'loop', 'api.py': 'rest'}
        if node.value is not None and self.file in kinds:
            self.add(kinds[self.file], node.value)
        self.generic_visit(node)

    def visit_Assign(self, node):
        # What a variable holds until it is returned or logged.
        names = {getattr(target, 'id', '') for target in node.targets}
        branches = [node.value.body, node.value.orelse] if isinstance(node.value, ast.IfExp) else []
        if self.file == 'ctl.py' and branches and all(isinstance(branch, ast.Constant) and branch.value for branch in branches):
            self.choices |= dict.fromkeys(names, alternatives(node.value))
        kinds = {'ha.py': 'loop', 'api.py': 'rest'}
        if names & {'msg', 'message', 'data', 'ret', 'error'} and self.file in kinds:
            self.add(kinds[self.file], node.value)
        self.generic_visit(node)


def order(release):
    return [int(part) for part in release.split('.')]


def ranges(releases, known):
    """`2.0.0-3.3.11 4.0.1`"""
    parts = []
    for index in sorted(known.index(release) for release in releases):
        if parts and parts[-1][1] == index - 1:
            parts[-1][1] = index
        else:
            parts.append([index, index])
    return ' '.join(known[first] if first == last else f'{known[first]}-{known[last]}' for first, last in parts)


def main():
    source = pathlib.Path(sys.argv[1])
    known = sorted((folder.name for folder in source.iterdir()), key=order)
    found = {}
    for release in known:
        root = source / release / 'patroni'
        for file in sorted(root.rglob('*.py')):
            messages = Messages(str(file.relative_to(root)))
            messages.visit(ast.parse(file.read_text(encoding='utf-8')))
            for text, kind, function in messages.found:
                told = found.setdefault((text, kind), {'functions': {}, 'releases': set()})
                # Functions are renamed and moved: the newest name, which comes last, is the one that people find.
                told['functions'].pop(function, None)
                told['functions'][function] = None
                told['releases'].add(release)
    for (text, kind), told in sorted(found.items()):
        print('\t'.join([text, kind, list(told['functions'])[-1], ranges(told['releases'], known)]))


if __name__ == '__main__':
    main()
