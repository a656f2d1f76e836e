"""Turns the examples of a rule's page, which are written as tests, into examples for a reader."""

import collections
import html
import itertools
import json
import re
from collections.abc import Iterator

BLOCK = re.compile(r"^```(\w+) ([^\n]+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
UNDERLINE = re.compile(r"^ *\^[ ^]*\n", re.MULTILINE)
YAML_WORDS = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
CAPTIONS = {
    "rest": "REST response of {}",
    "sql": "Read from PostgreSQL on {}",
    "host": "Read from the host of {}",
    "tool": "Result of the check `{}`",
    "file": "`{}`",
    "servers": "Status of the DCS servers",
}


def numbered(page: str) -> str:
    """Numbers several bad examples, because only its heading ties an example to its findings."""
    numbers = itertools.count(1)
    text, count = re.subn(r"^## Bad\b", lambda _: f"## Bad {next(numbers)}", page, flags=re.MULTILINE)
    return text if count > 1 else page


def findings(shown: str, slugs: dict[str, str]) -> dict[str, dict[str, str]]:
    """The output of `rules test --show`, by the rule's code and the example's heading."""
    found: dict[str, dict[str, str]] = collections.defaultdict(lambda: collections.defaultdict(str))
    pattern = r"^(\w+), (Bad.*?): (error|warning|note): (.*\n(?:  .*\n)*)"
    for code, heading, severity, text in re.findall(pattern, shown, re.MULTILINE):
        found[code][heading] += f"{severity}[{code}] {slugs[code]}: {text}"
    return found


def readable(page: str, printed: dict[str, str]) -> str:
    """The page with readable inputs, and with the finding below each example that has one."""
    text, *sections = re.split(r"^## (.*)\n", page, flags=re.MULTILINE)
    for heading, body in zip(sections[::2], sections[1::2], strict=True):
        title = re.sub(r"^Good\b", "Not reported", re.sub(r"^Bad\b", "Example", heading))
        text += f"## {title}\n" + BLOCK.sub(lambda block: block_text(block, is_about_state(page)), body)
        if heading.startswith("Bad"):
            if heading not in printed:
                raise SystemExit(f"no finding for {heading!r} in {page.splitlines()[0]!r}; is the program up to date?")
            text += "\npatrolint reports:\n\n" + fenced("text,finding", printed[heading])
    return text


def is_about_state(page: str) -> bool:
    """Whether the rule underlines a DCS key other than the configuration, or nothing at all."""
    keys = "".join(body for _, name, body in BLOCK.findall(page) if name.startswith("dcs:"))
    return not UNDERLINE.search(page) or bool(re.search(r"^(?!config )\w.*\n *\^", keys, re.MULTILINE))


def block_text(block: re.Match[str], shows_state: bool) -> str:
    language, (name, *marks), body = block[1], block[2].split(), UNDERLINE.sub("", block[3])
    kind, _, subject = name.partition(":")
    if language == "diff":
        return ""
    if kind == "dcs":
        return cluster(subject, body, shows_state)
    caption = "Failed REST request to {}" if "unreachable" in marks else CAPTIONS.get(kind, f"`{name}`")
    if language == "json" and isinstance(value := parsed(body), dict):
        body = json.dumps(value, indent=2, ensure_ascii=False)
    return f"{caption.format(subject)}:\n\n{fenced(language, body)}"


def cluster(path: str, body: str, shows_state: bool) -> str:
    """DCS keys as a dynamic configuration, a table of the members, and the remaining state."""
    text = state = ""
    members: dict[str, dict[str, object]] = {}
    others: dict[str, object] = {}
    for key, _, written in (line.partition(" ") for line in body.splitlines() if line):
        value = parsed(written)
        if key == "config" and isinstance(value, dict):
            settings = "\n".join(yaml(value)) if value else "{}  # all defaults"
            text += "Dynamic configuration (`patronictl show-config`):\n\n" + fenced("yaml", settings)
        elif key.startswith("members/") and isinstance(value, dict):
            members[key.removeprefix("members/")] = value
        else:
            others[key] = value
    if members:
        state += f"| member | {' | '.join(map(cell, members))} |\n{'|---' * (len(members) + 1)}|\n"
        for field in dict.fromkeys(field for member in members.values() for field in member):
            state += f"| {field} | {' | '.join(cell(member.get(field, '')) for member in members.values())} |\n"
    if others:
        state += "\n" + fenced("yaml", "\n".join(yaml(others)))
    if not state:
        return text or f"The DCS has no keys in `{path}`.\n"
    tag = "<details open>" if shows_state or not text else "<details>"
    return f"{text}{tag}<summary>Cluster state in the DCS ({html.escape(path)})</summary>\n\n{state}\n</details>\n"


def parsed(text: str) -> object:
    """The value of JSON, or else the text, because some examples are about damaged keys."""
    try:
        return json.loads(text)
    except ValueError:
        return text


def yaml(value: object) -> Iterator[str]:
    """The lines of a JSON value as YAML 1.1."""
    if isinstance(value, dict) and value:
        for key, item in value.items():
            if isinstance(item, dict | list) and item:
                yield f"{scalar(key)}:"
                yield from (f"  {line}" for line in yaml(item))
            else:
                yield f"{scalar(key)}: {scalar(item)}"
    elif isinstance(value, list) and value:
        for item in value:
            yield from (f"{'  ' if index else '- '}{line}" for index, line in enumerate(yaml(item)))
    else:
        yield scalar(value)


def scalar(value: object) -> str:
    if isinstance(value, str) and re.fullmatch(r"[A-Za-z/][\w./, -]*(?<! )", value) and value.lower() not in YAML_WORDS:
        return value
    return json.dumps(value, ensure_ascii=False)


def cell(value: object) -> str:
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return re.sub(r"[\\|*<`\[]", r"\\\g<0>", text)


def fenced(language: str, text: str) -> str:
    return f"```{language}\n{text.rstrip()}\n```\n\n"
