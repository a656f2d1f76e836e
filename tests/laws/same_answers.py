#!/usr/bin/env python3
"""Checks that a change of the code has changed no answer.

Two builds must print the same standard output and standard error, and end with the same exit code: for every command, in each of
its formats, on every recording. `--cases` adds folders of field cases, each with an `expect.json` that lists its command lines.
A debug build reads the pages of its checkout, so build the two programs in different folders.
"""

import argparse
import difflib
import functools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TIME_METRIC = "patrolint_timestamp_seconds"

ON_ANY_INPUT = ["check", "report", "status", "diagnose"]
ON_CLUSTERS = [
    *ON_ANY_INPUT, "status -v", "quorum", "show cluster", "show config", "predict switchover", "predict crash", "predict dcs-outage",
    "predict crash --trace", "predict switchover --patroni-version all", "plan switchover", "plan reboot", "plan recover", "plan stop",
    "plan start", "plan reinit pg2", "plan move-dcs consul", "plan change-password replication", "plan renew-certificates",
    "plan upgrade --to 5.0.0", "diff --set ttl=60",
]
REBUILDS = ["plan restore --to latest", "plan restore --to '2027-01-09 01:17:27+00'", "plan upgrade --to 18.6"]

# The commands for each input below `fixtures`.
COMMANDS = {
    "captured/*": ON_CLUSTERS,
    "healthy/*": ON_CLUSTERS,
    "status/*": [*ON_CLUSTERS, *REBUILDS],
    "maintenance/*/": [*ON_CLUSTERS, *REBUILDS, "plan --check fixtures/maintenance/plan.json"],
    "rebuilds/*.zst": [
        *ON_CLUSTERS, *REBUILDS,
        "plan --check fixtures/rebuilds/restore-plan.json", "plan --check fixtures/rebuilds/upgrade-plan.json",
    ],
    "present/*": [*ON_ANY_INPUT, "diagnose -v", "plan recover"],
    "released/*/capture*": [*ON_ANY_INPUT, "plan reboot"],
    "faults/*": [*ON_ANY_INPUT, "plan recover"],
    "drills/*": ["status", "diagnose"],
    "field/*": ON_ANY_INPUT,
    "logs/*/*": ["diagnose"],
    "application-logs/postgresql.*": ["diagnose"],
    "outputs/*/*": ON_ANY_INPUT,
    "clients/*": ["check", "status"],
    "probes/*": ["check", "status"],
    "tickets/*": ON_ANY_INPUT,
    "config/*": ["check", "show config"],
    "repositories/*/*": ["check"],
    "written/*/*": ["check"],
    "diff/*": ["check", "diff fixtures/captured/quorum-405-3n-nc1"],
}
WITH_FORMATS = ["rules", "check --fleet fixtures/captured", "quorum --fleet fixtures/captured"]
WITHOUT_FORMATS = [
    "--help", "--version", "man", "sql", "completions bash", "schema local", "schema dynamic", "schema table", "explain PTL201",
    "explain PTL801", "explain PTD235", "explain ttl", "explain quorum", "explain 'not healthy enough for leader race'",
    "capture --help", "init --help", "wait --help", "lsp --help", "plan --help",
]


@dataclass(frozen=True)
class Invocation:
    """One command line, and what it is run in."""

    arguments: list[str]
    folder: Path = ROOT
    stdin: Path = Path(os.devnull)
    environment: dict[str, str] = field(default_factory=dict)

    def __str__(self) -> str:
        place = "" if self.folder == ROOT else f"{self.folder}: "
        return place + shlex.join(self.arguments)

    def answer(self, program: Path) -> list[str]:
        """All that a user gets from this program, as lines."""
        started = int(time.time())
        with self.stdin.open("rb") as stdin:
            # Messages name the program, so both are started under one name.
            run = subprocess.run(
                ["patrolint", *self.arguments],
                executable=program, cwd=self.folder, env=self.environment, stdin=stdin, capture_output=True, check=False,
            )
        output, errors = (text.decode(errors="backslashreplace").split("\n") for text in (run.stdout, run.stderr))
        # In the format for Prometheus, a failure has the time of the run.
        now = tuple(f" {second}" for second in range(started, int(time.time()) + 2))
        output = [line.rpartition(" ")[0] if line.startswith(TIME_METRIC) and line.endswith(now) else line for line in output]
        return [f"exit code {run.returncode}", *output, "standard error:", *errors]


@functools.cache
def formats(program: Path, command: tuple[str, ...]) -> list[str]:
    """The formats of a command, which it lists when it is asked for an unknown one. Empty if it has no such option."""
    refusal = " ".join(Invocation([*command, "--format", "?"]).answer(program))
    listed = re.search(r"\[possible values: ([^\]]+)\]", refusal)
    return re.findall(r"\w+", listed[1]) if listed else []


def on_fixtures(program: Path) -> Iterator[Invocation]:
    def in_each_format(command: str, *inputs: str) -> Iterator[Invocation]:
        words = shlex.split(command)
        names = formats(program, tuple(words))
        if not names:
            sys.exit(f"{command} lists no formats")
        return (Invocation([*words, *inputs, "--format", name]) for name in names)

    for pattern, commands in COMMANDS.items():
        paths = [path for path in sorted((ROOT / "fixtures").glob(pattern)) if path.name != "README.md"]
        if not paths:
            sys.exit(f"no fixture matches {pattern}")
        for path in paths:
            for command in commands:
                yield from in_each_format(command, str(path.relative_to(ROOT)))
    for command in WITH_FORMATS:
        yield from in_each_format(command)
    yield from (Invocation(shlex.split(command)) for command in WITHOUT_FORMATS)


def on_field_cases(program: Path, cases: Path, scratch: Path) -> Iterator[Invocation]:
    for expectations in sorted(cases.glob("*/expect.json")):
        checks = [check for check in json.loads(expectations.read_text()) if "args" in check]
        for number, check in enumerate(checks):
            copy = scratch / f"{expectations.parent.name}-{number}"
            shutil.copytree(expectations.parent, copy, symlinks=True, ignore=shutil.ignore_patterns("expect.json", "README.md"))
            if "prepare" in check:
                subprocess.run(check["prepare"], shell=True, cwd=copy, check=True, capture_output=True)
            invocation = Invocation(
                check["args"],
                folder=copy / check.get("cwd", "."),
                stdin=copy / check["stdin"] if "stdin" in check else Path(os.devnull),
                environment={"PATH": os.environ["PATH"], "HOME": str(copy), **check.get("env", {})},
            )
            yield invocation
            if not {"--format", "--json", "-f", "-o"} & set(check["args"]):
                for name in formats(program, tuple(check["args"])):
                    yield replace(invocation, arguments=[*check["args"], "--format", name])


def compare(programs: list[Path], invocation: Invocation) -> tuple[bool, bool]:
    """Prints the first differences. Returns whether there are any, and whether the first program refuses the input."""
    old, new = (invocation.answer(program) for program in programs)
    if old != new:
        lines = list(difflib.unified_diff(old, new, n=1, lineterm=""))[2:14]
        print("\n  ".join([str(invocation), *(line[:200] for line in lines)]), flush=True)
    return old != new, old[0] == "exit code 2"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs=2, type=lambda path: Path(path).absolute(), metavar="PROGRAM")
    parser.add_argument("--cases", type=Path, action="append", default=[], metavar="DIR", help="a folder of field cases")
    parser.add_argument("--only", default="", metavar="TEXT", help="only the command lines with this text")
    options = parser.parse_args()

    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(os.cpu_count()) as pool:
        invocations = list(on_fixtures(options.programs[0]))
        for cases in options.cases:
            invocations += on_field_cases(options.programs[0], cases, Path(scratch))
        invocations = [it for it in invocations if options.only in str(it)]
        if not invocations:
            sys.exit(f"no command line has {options.only}")
        results = list(pool.map(functools.partial(compare, options.programs), invocations))
    differing, refused = map(sum, zip(*results, strict=True))
    print(f"{differing} of {len(invocations)} answers differ; {refused} are errors of the first program")
    return 1 if differing else 0


if __name__ == "__main__":
    sys.exit(main())
