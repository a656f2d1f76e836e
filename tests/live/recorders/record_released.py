#!/usr/bin/env python3
"""Writes a folder of `fixtures/released` with the binary that PATROLINT names, on the desk of the rebuild lab.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""

import contextlib
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.runner import Arguments, expect
from harness.servers import SECRET, binary
from suites.rebuild_lab.deployment import Site, prepare_namespaces, rerun_in_namespaces
from suites.rebuild_lab.desk import CONFIGURATION, SSH_COMMAND
from suites.rebuild_lab.plans import Plan
from suites.rebuild_lab.upgrades import release
from suites.switchover_lab.maintenance import relocated, with_usual_paths


def record(site, folder):
    def save(file, name):
        expect(SECRET not in file.read_text(), f"{name} has a password")
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(with_usual_paths(file.read_bytes(), site.folder, site.environment))

    site.open(versioned=True, synchronous=True)
    site.execute(site.leader(), "CREATE UNLOGGED TABLE sessions (it int)")
    site.back_up()
    moment = site.ledger.marks(2)[0]
    site.expect_archiving()
    site.settle()
    save(site.desk.home / ".config/patrolint/site.yml", "patrolint/site.yml")
    for task in (["reboot", "pg1"], ["restore", "--to", moment.time], ["upgrade", "--to", release(site, 18), "--mode", "link"]):
        plan = Plan(site, *task)
        plan.expect_verdict("go", 0)
        save(plan.saved, f"{task[0]}-plan.json")
        save(plan.script, f"{task[0]}-plan.sh")
    capture = "capture.tar.zst"
    site.desk.patrolint("capture", "-c", CONFIGURATION, "--thorough", "--ssh", "--ssh-command", SSH_COMMAND, "-o", capture)
    (folder / capture).write_bytes(relocated((site.desk.home / capture).read_bytes(), site.folder, site.environment))
    subprocess.run([binary(), "baseline", "--isolated", capture, "-o", "baseline.json"], cwd=folder, check=True)


def main():
    arguments = Arguments(__doc__)
    arguments.add_argument("folder", type=pathlib.Path, help="a new folder, named after the binary's commit")
    options = arguments.parse_args()
    if options.folder.exists():
        arguments.error(f"{options.folder} exists, and released files are never written again")
    if not options.scratch:
        arguments.require_root()
        return rerun_in_namespaces()
    prepare_namespaces(options.scratch)
    with contextlib.closing(Site(15)) as site:
        record(site, options.folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
