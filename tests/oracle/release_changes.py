"""What differs between two releases of Patroni, from the recordings and from their source."""

import ast
import collections
import json
import re

from releases import TOP, number

FACTS = TOP / "fixtures" / "oracle" / "schema" / "facts.jsonl"
MESSAGES = TOP / "crates" / "logs" / "src" / "message" / "recorded.tsv"


def marked(ranges, old, new):
    """`+` if only the new release is in these ranges, and `-` if only the old one is."""
    has_old, has_new = (any(number(span[0]) <= number(release) <= number(span[-1]) for span in ranges) for release in (old, new))
    return None if has_old == has_new else "+" if has_new else "-"


def keys(old, new):
    facts = [json.loads(line) for line in FACTS.read_text().splitlines()[1:]]
    changed = [(marked(fact["ranges"], old, new), fact) for fact in facts]
    return [f"{mark} {fact['what']} {fact['name']} {json.dumps(fact.get('fact', ''))}" for mark, fact in changed if mark]


def messages(old, new):
    rows = [line.split("\t") for line in MESSAGES.read_text().splitlines()]
    changed = [(marked([span.split("-") for span in spans.split()], old, new), text, level) for text, level, _, spans in rows]
    return [f"{mark} {level}: {text}" for mark, text, level in changed if mark]


def differences(scenario: dict, old: dict, new: dict) -> list[tuple]:
    """The decisions of one scenario that two releases make differently, as `behaviours` takes them."""
    routes = [route for route in sorted(old.keys() | new.keys()) if old.get(route) != new.get(route)]
    return [(scenario["id"], route, old.get(route), new.get(route)) for route in routes]


def behaviours(differences):
    """For each kind of decision, how many scenarios now end differently, and one of them. A change of the logs alone says least."""
    by_kind = collections.defaultdict(list)
    for scenario, route, before, after in differences:
        by_kind["/".join(route.split("/")[:3])].append((scenario, *differing_fields(before, after)))
    lines = []
    for kind, found in sorted(by_kind.items()):
        beyond_logs = [it for it in found if not (isinstance(it[2], dict) and it[2].keys() == {"logs"})]
        scenario, before, after = (beyond_logs or found)[0]
        only_logs = len(found) - len(beyond_logs)
        lines += [f"{kind}: {len(found)} decisions differ, {only_logs} of them only in the logs, for example in scenario {scenario}"]
        lines += [f"  - {json.dumps(before)[:300]}", f"  + {json.dumps(after)[:300]}"]
    return lines


def differing_fields(before: object, after: object) -> tuple[object, object]:
    if not isinstance(before, dict) or not isinstance(after, dict):
        return before, after
    names = [name for name in sorted(before.keys() | after.keys()) if before.get(name) != after.get(name)]
    return {name: before.get(name) for name in names}, {name: after.get(name) for name in names}


def functions(sources, old, new):
    """The functions whose code differs. The oracle does not run all of them, so somebody has to read these."""
    before, after = (code_of_functions(sources / release / "patroni") for release in (old, new))
    names = sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))
    return [f"{'+' if name not in before else '-' if name not in after else '~'} {name}" for name in names]


def statements(old: str, new: str) -> list[str]:
    """The lines of pages that guessed at the new release, or whose range ends with the old one. Sources and examples are left out."""
    claim = re.compile(rf"[<>]=? ?{re.escape(new)}|(to|of|until) {re.escape(old)}")
    pages = sorted([*(TOP / "rules").rglob("*.md"), *(TOP / "docs").glob("*.md")])
    lines = ((page, at, line) for page in pages for at, line in enumerate(page.read_text().splitlines(), 1))
    found = ((page, at, line.strip()) for page, at, line in lines if claim.search(line) and not re.match(r"  - (Patroni )?patroni/", line))
    return [f"{page.relative_to(TOP)}:{at}: {line[:140]}" for page, at, line in found]


def code_of_functions(package):
    found = {}

    def visit(node, file, prefix):
        for child in ast.iter_child_nodes(node):
            if isinstance(child, ast.ClassDef):
                visit(child, file, f"{prefix}{child.name}.")
            elif isinstance(child, ast.FunctionDef):
                body = child.body[1:] if ast.get_docstring(child) else child.body
                found.setdefault(f"{file}, {prefix}{child.name}", []).extend(map(ast.dump, [child.args, *body]))

    for path in package.rglob("*.py"):
        visit(ast.parse(path.read_text(encoding="utf-8")), path.relative_to(package), "")
    return found
