"""Runs a lab in its own namespaces for processes, mounts and the network, so that everything it starts ends with it."""

import os
import shutil
import subprocess
import sys
import tempfile

from harness.network import run
from harness.servers import binary

UNSHARE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--ipc", "--pid", "--kill-child", "--mount-proc"]
# Bash is process 1 there, and reaps the postmasters that Patroni detaches.
INIT = ["bash", "-c", '"$@"; exit $?', "lab"]


def rerun(python: str = sys.executable, timeout_seconds: float | None = None) -> int:
    """Runs this script again in new namespaces, with the added option `--scratch FOLDER`. Returns its exit code."""
    with tempfile.TemporaryDirectory(prefix="lab-") as scratch:
        return subprocess.run([*UNSHARE, *INIT, python, *sys.argv, "--scratch", scratch], timeout=timeout_seconds).returncode


def rerun_in_parts(count: int) -> int:
    """Runs this script `count` times at once, each in its own namespaces and with `--part I/N`. Returns the sum of the exit codes."""
    with tempfile.TemporaryDirectory(prefix="lab-") as scratch:
        command = [*UNSHARE, *INIT, sys.executable, *sys.argv, "--scratch", scratch]
        parts = [subprocess.Popen([*command, "--part", f"{number + 1}/{count}"]) for number in range(count)]
        try:
            return sum(abs(process.wait()) for process in parts)
        finally:
            for process in parts:
                process.kill()


def prepare(scratch: str) -> None:
    """Gives the new namespaces their temporary file systems and a loopback interface."""
    tempfile.tempdir = scratch
    for folder, mode in ((scratch, 755), ("/run", 755), ("/dev/shm", 1777)):
        run("mount", "-t", "tmpfs", "-o", f"mode={mode}", "tmpfs", folder)
    run("ip", "link", "set", "lo", "up")


def share_binary(scratch: str) -> None:
    """Makes the tests use a copy of patrolint, because the user postgres may not be able to reach the original."""
    os.environ["PATROLINT"] = shutil.copy(binary(), f"{scratch}/patrolint")
