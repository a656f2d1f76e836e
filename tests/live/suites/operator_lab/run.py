#!/usr/bin/env python3
"""Tests `patrolint -n NAMESPACE` on real Patroni clusters that are laid out like those of the Kubernetes operators.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""

import contextlib
import pathlib
import shlex
import signal
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import full, isolation, lab
from harness.runner import Arguments
from harness.servers import TOP, Servers
from harness.stores.kubernetes import binaries
from suites.operator_lab.case import Case
from suites.operator_lab.container import RELEASE

LAYOUTS = ("zalando", "zalando-endpoints", "crunchy", "percona")
# The tests that need a cluster without a history come first.
MODULES = ("test_reading", "test_permissions", "test_changes", "test_lab", "test_discovery")


def clusters(names):
    """Runs a cluster of each layout in turn, in a namespace with the layout's name."""
    # These modules need aiohttp and PostgreSQL, which `main` installs.
    from suites.operator_lab.cluster import Cluster
    from suites.operator_lab.control_plane import ControlPlane
    from suites.operator_lab.crunchy import Crunchy, Percona
    from suites.operator_lab.zalando import Zalando, ZalandoEndpoints

    layouts = dict(zip(LAYOUTS, (Zalando, ZalandoEndpoints, Crunchy, Percona), strict=True))
    with Servers() as shared:
        plane = ControlPlane(shared)
        for name in names:
            plane.create_namespace(name)
            with Servers() as servers:
                yield Cluster(servers, plane, name, layouts[name]("shop", 3))


def test(cluster, patterns):
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{pattern}*" for pattern in patterns] or None
    Case.cluster = cluster
    result = unittest.TextTestRunner(verbosity=2).run(loader.loadTestsFromNames(f"suites.operator_lab.{module}" for module in MODULES))
    return result.wasSuccessful() and result.testsRun > 0


def hold(cluster):
    # The lab's /proc covers the original one, which has the process id that other shells need.
    pid = subprocess.check_output(["unshare", "--mount", "sh", "-c", "umount -l /proc && exec cut -d' ' -f4 /proc/self/stat"], text=True)
    prefix = ["nsenter", "--target", pid.strip(), "--mount", "--pid", *cluster.plane.on_workstation()]
    print(f"Put this before `patrolint status -n {cluster.namespace}` or kubectl, and use absolute paths:\n\n{shlex.join(prefix)}\n")
    print("Kubeconfigs in the same folder:", *sorted(path.name for path in cluster.plane.home.glob("*.kubeconfig")))
    print(f"To stop the lab, press Ctrl-C or run: kill {pid}", flush=True)
    while True:
        signal.pause()


def main():
    arguments = Arguments(__doc__)
    add = arguments.add_argument
    add("--layout", choices=LAYOUTS, action="append", help="test only this layout (default: all)")
    add("-k", dest="patterns", action="append", default=[], metavar="TEXT", help="run only the tests with this text in their name")
    add("--hold", choices=LAYOUTS, help="start a cluster, print how to reach it, and wait")
    options = arguments.parse_args()
    if options.scratch:
        isolation.prepare(options.scratch)
        with contextlib.closing(clusters([options.hold] if options.hold else options.layout or LAYOUTS)) as running:
            if options.hold:
                hold(next(running))
            passed = [test(cluster, options.patterns) for cluster in running]
        return 0 if all(passed) else 1
    arguments.require_root()
    # There is no network inside, so everything is installed and built first.
    subprocess.run([TOP / "packaging" / "need", "python3-aiohttp", "curl", "procps", "iproute2"], check=True)
    lab.environment(RELEASE)
    binaries()
    full.build()
    return isolation.rerun("/usr/bin/python3")


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
