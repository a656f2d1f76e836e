"""Runs a lab in its own namespaces for processes, mounts and the network, so that everything it starts ends with it."""

import subprocess
import sys
import tempfile

from harness.network import run

UNSHARE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--ipc", "--pid", "--kill-child", "--mount-proc"]
# Bash is process 1 there, and reaps the postmasters that Patroni detaches.
INIT = ["bash", "-c", '"$@"; exit $?', "lab"]


def rerun(python: str = sys.executable, timeout_seconds: float | None = None) -> int:
    """Runs this script again in new namespaces, with the added option `--scratch FOLDER`. Returns its exit code."""
    with tempfile.TemporaryDirectory(prefix="lab-") as scratch:
        return subprocess.run([*UNSHARE, *INIT, python, *sys.argv, "--scratch", scratch], timeout=timeout_seconds).returncode


def prepare(scratch: str) -> None:
    """Gives the new namespaces their temporary file systems and a loopback interface."""
    tempfile.tempdir = scratch
    for folder, mode in ((scratch, 755), ("/run", 755), ("/dev/shm", 1777)):
        run("mount", "-t", "tmpfs", "-o", f"mode={mode}", "tmpfs", folder)
    run("ip", "link", "set", "lo", "up")
