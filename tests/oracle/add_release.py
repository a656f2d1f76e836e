#!/usr/bin/env python3
"""Adds a release of Patroni: fetches it, runs the recorders and the oracle, and lists what has changed since the release before it.

The exit code is 1 if patrolint does not yet decide as the release does. CONTRIBUTING.md says what to do with the list.
"""

import argparse
import gzip
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import compare
import record
import release_changes
import releases
from releases import TOP, number

HERE = TOP / "tests" / "oracle"
RECORDERS = HERE / "python"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", help=f"such as {releases.newest()}")
    parser.add_argument("--remove", action="store_true", help="take the release out of the list and the recordings instead")
    parser.add_argument("--count", default="1000", help="fresh cases for each comparison with patrolint; default: 1000")
    parser.add_argument("--examples", type=pathlib.Path, help="the folder of patrolint's built examples, instead of building them")
    options = parser.parse_args()
    release, before = options.release, releases.runnable()
    if not re.fullmatch(r"\d+\.\d+\.\d+", release) or number(release) <= number(before[0]):
        parser.error(f"expected a release after {before[0]}, such as {releases.newest()}")
    if options.remove and release not in before:
        parser.error(f"{release} is not in the list")

    # Nothing is changed before the release has been fetched.
    cache = compare.TARGET / "oracle"
    subprocess.run([HERE / "setup.sh", cache, *before, release], check=True)
    releases.set_known({*releases.known(), release} - ({release} if options.remove else set()))

    with tempfile.TemporaryDirectory() as scratch:
        environment = link_known_releases(cache, pathlib.Path(scratch))
        record_all_releases(environment)
        differences = record_decisions(environment, before, None if options.remove else release)
        if number(release) >= number(releases.newest()):
            record_newest_release(environment)
        if options.remove:
            return 0
        agrees = compare_with_patrolint(environment, release, options)

    previous = releases.runnable()[releases.runnable().index(release) - 1]
    for title, lines in [
        ("Behaviours", release_changes.behaviours(differences)),
        ("Keys", release_changes.keys(previous, release)),
        ("Messages", release_changes.messages(previous, release)),
        ("Functions", release_changes.functions(cache / "src", previous, release)),
    ]:
        print(f"\n== {title} that changed from {previous} to {release}", *(lines or ["none"]), sep="\n")
    print(f"\n== Statements that may not hold for {release}", *(release_changes.statements(previous, release) or ["none"]), sep="\n")
    print(f"\npatrolint {'decides' if agrees else 'does not decide'} as {release} does in the comparisons above.")
    return 0 if agrees else 1


def link_known_releases(cache, folder):
    """The recorders take every release in a folder, and the cache may have more than those in the list."""
    (folder / "src").mkdir()
    (folder / "venv").symlink_to(cache / "venv")
    for release in releases.runnable():
        (folder / "src" / release).symlink_to(cache / "src" / release)
    return folder


def output(environment, script, *arguments, **variables):
    print(f"== {script.name}", flush=True)
    command = [environment / "venv" / "bin" / "python", script, *arguments]
    return subprocess.run(command, env=os.environ | variables, stdout=subprocess.PIPE, check=True).stdout


def record_all_releases(environment):
    sources = environment / "src"
    release_changes.FACTS.write_bytes(output(environment, RECORDERS / "record_schema.py", sources))
    release_changes.MESSAGES.write_bytes(output(environment, RECORDERS / "record_messages.py", sources))
    output(environment, HERE / "postgresql" / "record.py", "--patroni", sources)
    output(environment, HERE / "record_resolver.py", "--env", environment)


def record_newest_release(environment):
    newest = str(environment / "src" / releases.newest())
    (TOP / "fixtures" / "oracle" / "python" / "cases.jsonl").write_bytes(output(environment, RECORDERS / "record.py", PYTHONPATH=newest))
    verdicts = output(environment, RECORDERS / "record_validate.py", PYTHONPATH=newest)
    record.write(TOP / "fixtures" / "oracle" / "schema" / "validate.jsonl.gz", verdicts.decode().splitlines())
    configurations = TOP / "fixtures" / "oracle" / "python" / "configurations.jsonl.gz"
    arguments = ["--env", environment, "--seed", "20260101", "--count", "700", "--out", configurations]
    output(environment, RECORDERS / "record_config.py", *arguments)

    kept = environment / "exhaustive"
    kept.mkdir()
    (kept / "scenarios.jsonl").write_bytes(output(environment, HERE / "exhaustive.py"))
    arguments = ["--patroni-src", newest, "--in", kept / "scenarios.jsonl", "--only", "leader,race"]
    verdicts = output(environment, HERE / "run_oracle.py", *arguments)
    (kept / f"{releases.newest()}.jsonl.gz").write_bytes(gzip.compress(verdicts, 1))
    record.record_exhaustive(kept)


def record_decisions(environment, recorded, added):
    """Gives the recorded scenarios the answers of the releases in the list. Returns where `added` differs from the one before it."""
    wanted, differences = releases.runnable(), []
    for path in sorted(record.FIXTURES.glob("verdicts-*.jsonl.gz")):
        cases = [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]
        parts = ["loops"] if "loops" in path.name else [part for part in compare.PARTS if part != "loops"]
        fresh = decide(environment, added, [case["scenario"] for case in cases], parts) if added else [None] * len(cases)
        for case, new in zip(cases, fresh, strict=True):
            answers = answers_by_release(case["answers"], recorded) | {added: new}
            case["answers"] = record.changes(wanted, [answers[release] for release in wanted])
            if added:
                old = answers[wanted[wanted.index(added) - 1]]
                differences += release_changes.differences(case["scenario"], old, new)
        record.write(path, [record.dump(case) for case in cases])
    return differences


def answers_by_release(steps_by_route, recorded):
    """The reverse of `record.changes`."""
    answers = {release: {} for release in recorded}
    for route, steps in steps_by_route.items():
        starts, answer = {release: answer for release, *answer in steps}, []
        for release in recorded:
            answer = starts.get(release, answer)
            if answer:
                answers[release][route] = answer[0]
    return answers


def decide(environment, release, scenarios, parts):
    file = environment / "scenarios.jsonl"
    file.write_text("".join(f"{record.dump(scenario)}\n" for scenario in scenarios))
    arguments = ["--patroni-src", environment / "src" / release, "--in", file, "--only", ",".join(parts)]
    verdicts = output(environment, HERE / "run_oracle.py", *arguments).decode().splitlines()
    return [record.decisions(json.loads(verdict.replace(f'"version":"{release}"', '"version":""'))) for verdict in verdicts]


def compare_with_patrolint(environment, release, options):
    comparisons = [
        (HERE / "compare.py", "verdicts", options.count),
        (HERE / "compare_tables.py", "pasted", "20"),
        (RECORDERS / "record_config.py", "readings", options.count),
    ]
    if number(release) >= (4, 0, 0):
        comparisons.append((HERE / "compare_resolver.py", "resolver", options.count))
    codes = []
    for script, example, count in comparisons:
        print(f"== {script.name}", flush=True)
        built = [f"--{example}", options.examples / example] if options.examples else []
        codes.append(subprocess.run([script, "--env", environment, "--count", count, *built, release], check=False).returncode)
    return not any(codes)


if __name__ == "__main__":
    sys.exit(main())
