#!/usr/bin/env python3
"""Asks `patrolint diff` about random changes of parameters, follows its steps on a real cluster, and compares with what happens.

A GO must leave every member running, and "reload" or "restart" must be what PostgreSQL needs. A NO-GO is tried on one replica,
to count those that were needless. Only after UNDETERMINED may a check find that a member would not start again. Needs root and Linux.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import textwrap

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import isolation
from harness.lab import environment
from harness.runner import Arguments, install
from harness.servers import binary
from harness.stage import MIDDLE, Stage
from harness.values import alternatives

UNDETERMINED = 3
SETTINGS = "SELECT json_agg(s ORDER BY name) FROM pg_settings s WHERE context <> 'internal'"
# Values near the present ones are seldom bad, so a quarter of the changes come from here.
DOUBTFUL = {
    "huge_pages": "on",
    "lc_messages": "xx_XX.UTF-8",
    "max_connections": "25",
    "max_locks_per_transaction": "900000000",
    "max_stack_depth": "900MB",
    "min_wal_size": "1MB",
    "session_preload_libraries": "not_installed",
    "shared_buffers": "9000GB",
    "shared_preload_libraries": "pg_stat_statements,not_installed",
    "ssl": "on",
    "superuser_reserved_connections": "500",
    "TimeZone": "Europe/Atlantis",
}


def choose(rows, dice):
    kind = dice.choice(["doubtful", "restart", "restart", "reload"])
    if kind == "doubtful":
        return dice.choice(list(DOUBTFUL.items()))
    row = dice.choice([row for row in rows if (row["context"] == "postmaster") == (kind == "restart") and alternatives(row)])
    return row["name"], dice.choice(alternatives(row))


def follow(stage, command):
    """Runs a printed command, confirms its question, and returns whether it succeeded."""
    script = f"export PAGER=cat PATH={os.path.dirname(binary())}:$PATH; {command}"
    with contextlib.suppress(subprocess.TimeoutExpired):
        outcome = stage.run_on(stage.primary, "sh", "-c", script, stdin="y\n")
        if outcome.code:
            print(textwrap.indent(outcome.text.strip(), "      "), flush=True)
        return outcome.code == 0
    return False


def apply(stage, name, text, report):
    """Follows the steps up to the first that fails. Returns what the change took, and the command that failed."""
    # In a session on a Unix socket, the TCP parameters always show 0. Only reset_val has their configured value.
    show = f"SHOW {name}", f"SELECT reset_val FROM pg_settings WHERE name = '{name}'"
    before, took = [member.sql(*show) for member in stage.members], "nothing"
    # The trial on a test server has no command, and is left out. A step asks the user to fill in a value that is masked.
    commands = filter(None, (step["command"] for step in report["steps"]))
    for command in (re.sub(r"=[^ ']*\*\*\*[^']*", f"={text}", command) for command in commands):
        if not follow(stage, command):
            return took, command
        if "edit-config" in command:
            stage.loop(3)
            if stage.primary.status().get("pending_restart"):
                took = "restart-postgresql"
            elif before != [member.sql(*show) for member in stage.members]:
                took = "live"
    return took, None


def replica_starts(stage):
    """Restarts a replica, and returns whether it comes back while the leader takes writes."""
    stage.replica.restart_postgresql()
    # A change of search_path would hide the table from this client, although the leader takes writes.
    dsn = f"host={stage.primary.address} user=postgres options='-c search_path=public'"
    return stage.replica.sql("SELECT 1") and not stage.write_error(dsn)


def judge(stage, name, value):
    """Returns the kind of result, and its details."""
    text = value if re.fullmatch(r"[\w.,/-]+", value) else json.dumps(value)
    outcome = stage.online("diff", "--online", "-p", f"{name}={text}", "--format", "json")
    if outcome.code == 1:
        stage.parameters(**{name: value})
        codes = sorted({finding["code"] for finding in outcome.json["findings"]["appear"]})
        return "refused, but the replica starts" if replica_starts(stage) else "rightly refused", " ".join(codes)
    if outcome.code not in (0, UNDETERMINED):
        return "FAILED", outcome.text
    said = {change["takes"] for change in outcome.json["changes"]} or {"nothing"}
    took, failed = apply(stage, name, text, outcome.json)
    if down := [member.name for member in stage.members if not member.postmaster()]:
        return "FAILED", f"the steps stopped {', '.join(down)}"
    if failed and not failed.startswith("patrolint "):
        return "FAILED", failed
    if not replica_starts(stage):
        is_caught = failed and outcome.code == UNDETERMINED
        return "undetermined, and found wrong by a check" if is_caught else "FAILED", "the replica does not start again"
    if failed and took == "nothing":
        return "stopped by a check", took
    if said not in ({took}, {"standbys"}):
        return "FAILED", f"diff said {said}, but it took {took}"
    return "stopped by a check" if failed else "applied", took


def restore(stage, settings):
    """Returns whether the cluster is as it was."""
    with contextlib.suppress(TimeoutError):
        stage.etcd.put("/service/demo/config", json.dumps(settings))
        stage.loop(3)
        replicas = [member for member in stage.members if member is not stage.primary]
        for member in [*replicas, stage.primary, *replicas]:
            if member.status().get("pending_restart"):
                member.restart_postgresql()
        stage.wait_until_healthy(20)
        stage.wait(lambda: sum('"streaming"' in value for value in stage.keys().values()) == len(replicas))
        return stage.primary.leads()
    return False


def run_all(options):
    isolation.prepare(options.scratch)
    isolation.share_binary(options.scratch)
    print(f"Seed {options.seed}", flush=True)
    numbers, counts = options.only or list(range(1, options.count + 1)), collections.Counter()
    while numbers:
        with contextlib.closing(Stage(MIDDLE, 3)) as stage:
            stage.boot()
            stage.assign_roles()
            settings, rows = stage.settings(), json.loads(stage.execute(stage.primary, SETTINGS))
            while numbers:
                number = numbers.pop(0)
                name, value = choose(rows, random.Random(f"{options.seed}/{number}"))
                kind, details = judge(stage, name, value)
                counts[kind] += 1
                print(f"{number:3} {name}={value} | {kind} | {details}", flush=True)
                if not restore(stage, settings):
                    break
    print(", ".join(f"{kind}: {count}" for kind, count in counts.most_common()))
    return 1 if counts["FAILED"] else 0


def main():
    arguments = Arguments(__doc__)
    arguments.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="chooses the changes (default: a new one)")
    arguments.add_argument("--count", type=int, default=40, help="the number of changes (default: %(default)s)")
    arguments.add_argument("--only", type=int, nargs="+", metavar="N", help="run only these trials of the seed")
    options = arguments.parse_args()
    if options.scratch:
        return run_all(options)
    arguments.require_root()
    install([MIDDLE])
    binary()
    return isolation.rerun(str(environment(MIDDLE[0]) / "bin" / "python"))


if __name__ == "__main__":
    sys.exit(main())
