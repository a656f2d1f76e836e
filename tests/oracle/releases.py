#!/usr/bin/env python3
"""The releases of Patroni that patrolint knows. crates/model/src/version.rs has the only list; run this file to print it."""

import itertools
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
SOURCE = TOP / "crates" / "model" / "src" / "version.rs"
TABLE = re.compile(r"(?<=releases! \{\n)(?:    \d+ \. \d+:[ \d]+;\n)+")
# The package index has no wheel of these.
WITHOUT_WHEEL = {"3.0.0", "4.0.0"}


def number(release):
    return tuple(int(part) for part in release.split("."))


def known():
    rows = re.findall(r"(\d+) \. (\d+):([ \d]+);", TABLE.search(SOURCE.read_text()).group())
    return [f"{major}.{minor}.{patch}" for major, minor, patches in rows for patch in patches.split()]


def runnable():
    return [release for release in known() if release not in WITHOUT_WHEEL]


def newest():
    return known()[-1]


def set_known(releases):
    series = itertools.groupby(sorted(map(number, releases)), key=lambda release: release[:2])
    rows = [f"    {major} . {minor}: {' '.join(str(release[2]) for release in group)};\n" for (major, minor), group in series]
    SOURCE.write_text(TABLE.sub("".join(rows), SOURCE.read_text()))


if __name__ == "__main__":
    print(*runnable())
