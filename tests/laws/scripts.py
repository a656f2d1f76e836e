#!/usr/bin/env python3
"""Passes a script of each task of `plan`, and of each kind of deployment, through ShellCheck.

    tests/laws/scripts.py --patrolint target/debug/patrolint
"""

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
import typing
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SMALL = "fixtures/captured/sync-415-3n"
WITH_HOSTS = "fixtures/released/1fb70d7e/capture.tar.zst"
STOPPED_CLUSTER = '/service/demo/config\n{"ttl": 30}\n/service/demo/initialize\n7711195963876331487\n'


class Kind(typing.NamedTuple):
    """The arguments of `plan`, and the texts that show that its script is of this kind."""

    arguments: str
    texts: tuple = ()
    stdin: str = ""
    is_go: bool = True


KINDS = [
    Kind(f"switchover {SMALL}"),
    Kind(f"reinit pg2 {WITH_HOSTS}"),
    Kind(f"reboot {SMALL}"),
    Kind("reboot pg1 fixtures/maintenance/before", ("PAUSE", "state drain")),
    Kind("reboot fixtures/healthy/kubernetes-endpoints", ("kubectl",)),
    Kind(f"restart pg1 {SMALL}"),
    Kind(f"upgrade --to 4.1.6 {SMALL}"),
    Kind(f"upgrade --to 18.6 --mode link {WITH_HOSTS}", ("pg_upgrade",)),
    Kind(f"restore --to '2027-01-09 01:17:27+00' {WITH_HOSTS}", ("pgbackrest",)),
    Kind(f"rename pg2 pg9 {SMALL}"),
    Kind(f"remove pg2 {SMALL}"),
    Kind(f"add pg4 {SMALL}"),
    Kind(f"dcs {WITH_HOSTS}"),
    Kind(f"switch-site far=pg2,pg3 {SMALL}"),
    Kind("promote-standby-cluster fixtures/healthy/standby-cluster"),
    Kind(f"demote-to-standby-cluster source.example.net {SMALL}"),
    Kind(f"change-mode quorum {SMALL}"),
    Kind(f"pause {SMALL}"),
    Kind("resume fixtures/captured/paused-415"),
    Kind("recover fixtures/captured/sync-415-standby-crashed-expired"),
    Kind(f"stop {SMALL}"),
    Kind("start --leader pg1 --node pg2 -", stdin=STOPPED_CLUSTER),
    Kind(f"change-password superuser {SMALL}"),
    Kind(f"renew-certificates --new-authority {SMALL}"),
    Kind(f"move-dcs consul {SMALL}"),
    Kind("reboot pg1 fixtures/status/hazards", ("NO-GO",), is_go=False),
]


def run(*command, stdin="", **options):
    return subprocess.run(command, input=stdin, cwd=ROOT, capture_output=True, text=True, check=False, **options)


def failure(patrolint, kind):
    """What is wrong with the script of this kind, or `None`."""
    plan = run(patrolint, "plan", *shlex.split(kind.arguments), "--format", "sh", stdin=kind.stdin, env={})
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, "plan.sh")
        script.write_text(plan.stdout)
        # Without --execute, a script only lists its steps.
        listing = run("sh", script)
    has_steps = listing.returncode == 0 and "== 1. " in listing.stdout
    if plan.returncode != (0 if kind.is_go else 1) or has_steps != kind.is_go:
        return f"expected a {'GO with steps' if kind.is_go else 'NO-GO'}, but got:\n{plan.stderr}{listing.stdout}{listing.stderr}"
    if missing := [text for text in kind.texts if text not in plan.stdout]:
        return f"the script lacks {missing}"
    check = run("shellcheck", "--norc", "-", stdin=plan.stdout)
    return check.stdout + check.stderr if check.returncode else None


def tasks(patrolint):
    """The tasks that the help lists."""
    listed = run(patrolint, "plan", "--help", env={}).stdout.partition("Commands:\n")[2].partition("\n\n")[0]
    return set(re.findall(r"^  ([a-z-]+) ", listed, re.MULTILINE)) - {"help"}


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--patrolint", type=Path, required=True)
    patrolint = arguments.parse_args().patrolint.resolve()
    with ThreadPoolExecutor(4) as pool:
        results = pool.map(lambda kind: (kind, failure(patrolint, kind)), KINDS)
    failures = [f"plan {kind.arguments}: {found}" for kind, found in results if found]
    if different := tasks(patrolint) ^ {kind.arguments.split()[0] for kind in KINDS}:
        failures.append(f"KINDS and plan --help differ in the tasks {sorted(different)}")
    print(*failures, f"Checked {len(KINDS)} scripts, with {len(failures)} failures.", sep="\n")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
