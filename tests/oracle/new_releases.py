#!/usr/bin/env python3
"""Fails if the package index has a release of Patroni that patrolint lacks, and shows which decisions differ on it.

Each such release gets the same fresh scenarios as the known release that patrolint takes it for. Nothing in the repository is changed.
The exit code is 1 if a release is missing, and 2 if the index cannot be read.
"""

import argparse
import json
import pathlib
import random
import re
import subprocess
import sys
import tempfile

import add_release
import compare
import release_changes
import releases
from releases import number

HERE = pathlib.Path(__file__).resolve().parent


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="default: a fresh one")
    parser.add_argument("--count", type=int, default=1000, help="scenarios without sites, and as many with sites; default: 1000")
    parser.add_argument("--env", type=pathlib.Path, default=compare.TARGET / "oracle", help="what setup.sh made, or makes now")
    options = parser.parse_args()
    cache = options.env.resolve()

    subprocess.run([HERE / "setup.sh", cache, releases.runnable()[-1]], check=True)
    published = published_releases(cache)
    if not published:
        print("The package index did not list the releases of Patroni.", file=sys.stderr)
        return 2
    known = releases.known()
    missing = [release for release in published if release not in known and number(known[0]) < number(release)]
    if not missing:
        print(f"patrolint knows every release in the package index. The newest one there is {published[-1]}.")
        return 0

    scenarios = generate_scenarios(options.seed, options.count)
    for release in missing:
        nearest = [older for older in releases.runnable() if number(older) < number(release)][-1]
        print(f"\n== Decisions that differ from {nearest} to {release} (--seed {options.seed} --count {options.count})", flush=True)
        try:
            print(*(release_changes.behaviours(differences(cache, nearest, release, scenarios)) or ["none"]), sep="\n")
        except subprocess.CalledProcessError:
            print(f"{release} could not be fetched, or the stand-ins in run_oracle.py lack something that it uses. The error is above.")
    print(f"\nFAILED: patrolint does not know Patroni {', '.join(missing)}. To add it, run:")
    print(*(f"  tests/oracle/add_release.py {release}" for release in missing), sep="\n")
    return 1


def published_releases(cache: pathlib.Path) -> list[str]:
    """The final releases in the package index, oldest first, also those that need a newer Python."""
    command = [cache / "venv" / "bin" / "pip", "index", "versions", "--ignore-requires-python", "--disable-pip-version-check", "patroni"]
    listing = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout
    line = re.search(r"^Available versions: (.*)$", listing, re.MULTILINE)
    versions = line.group(1).split(", ") if line else []
    return sorted((version for version in versions if re.fullmatch(r"\d+\.\d+\.\d+", version)), key=number)


def generate_scenarios(seed: int, count: int) -> list[dict]:
    command = [sys.executable, HERE / "gen_scenarios.py", "--seed", str(seed), "--count", str(count)]
    lines = []
    for further in ([], ["--sites", "--first", str(count)]):
        lines += subprocess.run([*command, *further], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    return [json.loads(line) for line in lines]


def differences(cache: pathlib.Path, old: str, new: str, scenarios: list[dict]) -> list[tuple]:
    subprocess.run([HERE / "setup.sh", cache, old, new], check=True)
    parts = [part for part in compare.PARTS if part != "loops"]
    with tempfile.TemporaryDirectory() as scratch:
        environment = pathlib.Path(scratch)
        for name in ("src", "venv"):
            (environment / name).symlink_to(cache / name)
        before, after = (add_release.decide(environment, release, scenarios, parts) for release in (old, new))
    each = zip(scenarios, before, after, strict=True)
    return [difference for scenario, *answers in each for difference in release_changes.differences(scenario, *answers)]


if __name__ == "__main__":
    sys.exit(main())
