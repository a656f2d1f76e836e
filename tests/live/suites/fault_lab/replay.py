#!/usr/bin/env python3
"""Checks the root causes that `patrolint diagnose` reports for the recordings in fixtures/faults. It starts no servers."""

import argparse
import importlib
import json
import os
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from harness.servers import binary, patrolint
from suites.fault_lab.fault import FAULTS, Fault
from suites.fault_lab.roots import Incident, Roles, differences
from suites.fault_lab.run import FIXTURES, MODULES, truth

# Only the faults within one of these groups may accept each other's answers.
SAME_CAUSE = [
    # Both kill the primary's postmaster. Only Patroni's reaction differs.
    {"postmaster-killed", "crash-with-start-timeout-zero"},
    # Patroni treats failover_priority 0 as nofailover.
    {"only-replica-has-nofailover", "only-replica-has-priority-zero"},
    # In both, the primary removes WAL that the replica needs. No log says that the replica's own copy was deleted.
    {"wal-removed-without-slots", "wal-deleted-by-hand"},
]


@dataclass(frozen=True)
class Answer:
    fault: Fault
    roles: Roles
    incidents: list[Incident]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--update", action="store_true", help="first write each truth.json from the definition of its fault")
    options = parser.parse_args()
    for module in MODULES:
        importlib.import_module(f"suites.fault_lab.{module}")
    if unmatched := set(FAULTS) ^ {path.name for path in FIXTURES.iterdir() if path.is_dir()}:
        sys.exit(f"Each fault needs both a definition and a recording: {', '.join(sorted(unmatched))}")
    for name, fault in FAULTS.items():
        path, text = FIXTURES / name / "truth.json", truth(fault, recorded_roles(fault))
        if options.update:
            path.write_text(text)
        elif path.read_text() != text:
            sys.exit(f"{path} differs from the definition of its fault. Run {sys.argv[0]} --update.")
    binary()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        answers = list(pool.map(diagnose, (FAULTS[name] for name in sorted(FAULTS))))
    wrong, loose = count_wrong(answers), count_loose(answers)
    print(f"{len(answers) - wrong} of {len(answers)} recordings have exactly the expected root causes.")
    print(f"{loose} expectations accept the answer for another cause.")
    return 1 if wrong or loose else 0


def recorded_roles(fault: Fault) -> Roles:
    return dict(json.loads((FIXTURES / fault.name / "truth.json").read_text())["roles"])


def diagnose(fault: Fault) -> Answer:
    """Passes a folder as the live lab does. Neither truth.json nor the name of the fault is in it."""
    with tempfile.TemporaryDirectory() as scratch:
        ticket = shutil.copytree(FIXTURES / fault.name, Path(scratch, "ticket"), ignore=shutil.ignore_patterns("truth.json"))
        return Answer(fault, recorded_roles(fault), patrolint("diagnose", "--format", "json", ticket).json["incidents"])


def count_wrong(answers: list[Answer]) -> int:
    """Prints and counts the answers that differ from their own fault's expectation."""
    count = 0
    for answer in answers:
        if lines := differences(answer.fault.roots, answer.roles, answer.incidents):
            print(f"MISS  {answer.fault.name}", *lines, sep="\n        ")
            count += 1
    return count


def count_loose(answers: list[Answer]) -> int:
    """Prints and counts the expectations that accept the answer for another cause."""
    count = 0
    for fault in FAULTS.values():
        others = [answer for answer in answers if not have_same_cause(fault, answer.fault)]
        # The roles are those of the other recording, so that it does not matter which member happened to lead.
        if accepted := [other.fault.name for other in others if not differences(fault.roots, other.roles, other.incidents)]:
            print(f"LOOSE {fault.name} accepts the answer for {', '.join(accepted)}")
            count += 1
    return count


def have_same_cause(one: Fault, other: Fault) -> bool:
    return one is other or one.kind == other.kind == "healthy" or any({one.name, other.name} <= group for group in SAME_CAUSE)


if __name__ == "__main__":
    sys.exit(main())
