#!/usr/bin/env python3
"""Stops etcd, then the replicas, then everything. At each stage no command and no monitoring format is green."""

import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab
from harness.servers import Servers, patrolint, wait_for

MONITORED = ["check", "quorum", "predict crash", "predict switchover"]
OTHERS = ["plan reboot", "show cluster", "report"]


def run(lab, command, *options):
    timeouts = ["--dcs-timeout", "1", "--rest-timeout", "2"]
    return patrolint(*command.split(), "--online", "-c", lab.configuration, *timeouts, *options)


def states(lab, command, metrics):
    """Exit code, Nagios state, and the series and value of the state in a metrics file that earlier runs wrote, too."""
    path = metrics / f"{command}.prom"
    run(lab, command, "--output", f"prometheus={path}")
    text = path.read_text()
    assert "patrolint_timestamp_seconds{" in text, text
    series, value = re.search(r"^(patrolint_state\S+) (\d)$", text, re.MULTILINE).groups()
    return run(lab, command).code, run(lab, command, "--format", "nagios").code, series, int(value)


def expect_no_green(lab, metrics, healthy_series):
    for command in MONITORED:
        code, nagios, series, value = found = states(lab, command, metrics)
        assert code != 0 and nagios in (2, 3) and value in (2, 3), f"{command}: {found}"
        assert series == healthy_series[command], f"{command}: {found}"
    for command in OTHERS:
        outcome = run(lab, command)
        assert outcome.code != 0, f"{command}: {outcome.text}"


def main():
    with Servers() as servers:
        lab = Lab(servers, "4.1.5", mode="on")
        metrics = pathlib.Path(servers.folder)
        first, *others = lab.nodes.values()

        print("a healthy cluster is green")
        healthy_series = {}
        for command in MONITORED:
            # The nodes of the lab share a host, which check rightly reports.
            code, _, healthy_series[command], _ = found = states(lab, command, metrics)
            assert code == 0 or command == "check", f"{command}: {found}"

        print("etcd is stopped")
        lab.store.stop(0)
        expect_no_green(lab, metrics, healthy_series)

        print("the primary is demoted")
        wait_for(lambda: first.status().get("role") == "replica" and first.status().get("cluster_unlocked"), "a demotion")
        assert "PTL452" in run(lab, "check").stdout
        expect_no_green(lab, metrics, healthy_series)

        print("the other members are stopped")
        for node in others:
            node.kill()
        expect_no_green(lab, metrics, healthy_series)

        print("everything is stopped")
        first.kill()
        expect_no_green(lab, metrics, healthy_series)

        print("etcd is back, and no member is")
        lab.store.start(0)
        lab.store.wait()
        expect_no_green(lab, metrics, healthy_series)


if __name__ == "__main__":
    main()
