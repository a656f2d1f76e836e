#!/usr/bin/env python3
"""Checks the laws on the history of logs. They need no truth, only the times at which a recorded cluster was healthy."""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from judging.cuts import ALL, Cut, cuts, random_parts
from judging.truth import Recording

Incident = dict[str, Any]
FACTS = ["time", "until", "action", "outcome", "leader", "winner", "ongoing", "writes_down", "lost_wal_bytes", "impact"]


def incidents(patrolint: Path, cut: Cut, neighbour: Cut | None = None) -> list[Incident]:
    with tempfile.TemporaryDirectory() as scratch:
        cut.write(Path(scratch, "ours"))
        for name in neighbour.logs if neighbour else []:
            assert neighbour
            path = Path(scratch, "theirs", f"far{name[2:]}")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(re.sub(rb"\b(?:db|pg)(\d)\b", rb"far\1", neighbour.recording.text(name, 0, neighbour.now.time)))
        done = subprocess.run([patrolint, "diagnose", "--json", "."], cwd=scratch, capture_output=True, check=False)
    return [it for it in json.loads(done.stdout)["incidents"] if not any("theirs" in line["file"] for line in it["evidence"])]


def facts(incident: Incident) -> str:
    chain = sorted((link["code"], link["link"], link["message"]) for link in incident["chain"])
    return json.dumps([*(incident[name] for name in FACTS), chain])


def violations(patrolint: Path, recording: Recording, seed: int) -> Iterator[str]:
    whole = [cut for cut in cuts(recording, seed) if cut.subset == ALL]
    final = {facts(it) for it in incidents(patrolint, whole[-1])}
    reported = set()
    for cut in whole:
        own = {facts(it) for it in incidents(patrolint, cut)}
        if cut.now.healthy:
            yield from (f"{cut.name}: later events change {it}" for it in sorted(own - final - reported))
            reported |= own
        else:
            beside = {facts(it) for it in incidents(patrolint, cut, whole[-1])}
            yield from (f"{cut.name}: another cluster changes {it}" for it in sorted(own ^ beside))


def earlier_list(cut: Cut) -> str:
    """What `patronictl list` printed when the cluster was last healthy."""
    recording = cut.recording
    healthy = next(it for it in reversed(recording.between(recording.ready, cut.now.time)) if it.healthy)
    rule = "+--------+----------+---------+-----------+----+-----------+"
    lines = [rule, "| Member | Host     | Role    | State     | TL | Lag in MB |", rule]
    for number, (name, state) in enumerate(healthy.members.items(), 1):
        rest = "Leader  | running   |  1 |          " if state == "primary" else "Replica | streaming |  1 |         0"
        lines.append(f"| {name:6} | 10.0.0.{number} | {rest} |")
    return "\n".join([*lines, rule, ""])


def left_open(patrolint: Path, folder: str) -> set[str]:
    """The inputs that prevent an all-clear. An ongoing incident counts for the logs."""
    done = subprocess.run([patrolint, "diagnose", "--json", folder], capture_output=True, check=False)
    report = json.loads(done.stdout)
    return {it["input"] for it in report["coverage"]["gaps"]} | {"the logs" for it in report["incidents"] if it["ongoing"]}


def ended_by_a_list(patrolint: Path, recording: Recording, seed: int, count: int) -> Iterator[str]:
    """A list of members has no time, so it ends neither a failure nor a doubt in the logs."""
    for part in random_parts(recording, seed, count):
        with tempfile.TemporaryDirectory() as scratch:
            part.write(Path(scratch))
            if part.now.healthy or "the logs" not in left_open(patrolint, scratch):
                continue
            Path(scratch, "list.txt").write_text(earlier_list(part))
            if not left_open(patrolint, scratch):
                yield f"{part.name}: an earlier list of members ends what the logs leave open"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patrolint", type=Path)
    parser.add_argument("recordings", type=Path, nargs="+")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--parts", type=int, default=100, help="how many random parts of each recording are tried")
    options = parser.parse_args()
    patrolint, found = options.patrolint.resolve(), list[str]()
    for recording in map(Recording, options.recordings):
        found += [*violations(patrolint, recording, options.seed), *ended_by_a_list(patrolint, recording, options.seed, options.parts)]
    print(*found, f"{len(found)} violations in {len(options.recordings)} recordings", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
