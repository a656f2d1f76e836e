"""The answers of the program patrolint as Python values. Arguments are those of the command line.

    answer = patrolint.run('predict', 'switchover', '--candidate', 'pg2', 'capture/')
    answer.exit, answer.report['verdict']
"""
from __future__ import annotations

import enum
import importlib.metadata
import json
import os
import subprocess
import tempfile
from typing import Any, Iterator, NamedTuple

__all__ = ['Answer', 'Exit', 'Failure', 'fleet', 'fleet_lines', 'program', 'run']


class Exit(enum.IntEnum):
    """How a command went."""
    CLEAN = 0
    FINDINGS = 1
    UNDETERMINED = 3


class Answer(NamedTuple):
    """The exit code, and what --format json prints."""
    exit: Exit
    report: dict[str, Any]


class Failure(Exception):
    """Wrong usage, or an input that cannot be read; its text is what the program printed."""


def program() -> str:
    """The path of the program that came with this module."""
    files = importlib.metadata.files('patrolint') or []
    return next(os.path.normpath(file.locate()) for file in files if file.name in ('patrolint', 'patrolint.exe'))


def run(*arguments: str | os.PathLike[str], stdin: str = '') -> Answer:
    """Runs a command; `stdin` is what the path - contains. Raises `Failure`."""
    done = subprocess.run([program(), *arguments, '--format=json'], input=stdin, capture_output=True, encoding='utf-8')
    if done.returncode not in list(Exit):
        raise Failure(done.stderr.strip())
    return Answer(Exit(done.returncode), json.loads(done.stdout))


def fleet(*arguments: str | os.PathLike[str]) -> Iterator[dict[str, Any]]:
    """Runs check, predict or quorum with --fleet, and yields the line of each cluster, also of one that cannot be read. Raises `Failure`."""
    return map(json.loads, fleet_lines(*arguments))


def fleet_lines(*arguments: str | os.PathLike[str]) -> Iterator[str]:
    """The same as text, without line breaks."""
    command, has_lines = [program(), *arguments, '--fleet', '--format=jsonl'], False
    with tempfile.TemporaryFile('w+', encoding='utf-8') as errors:
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, encoding='utf-8') as process:
            for line in process.stdout or ():
                # In the place of all lines there may be the reason for having none.
                if has_lines := has_lines or '"number":' in line:
                    yield line.rstrip('\n')
        if process.returncode not in list(Exit) and not (process.returncode == 2 and has_lines):
            errors.seek(0)
            raise Failure(errors.read().strip())
