#!/usr/bin/env python3
"""Real Patroni on each real store: a healthy cluster is silent, predictions come true, and a lost majority is reported."""

import argparse
import importlib
import os
import pathlib
import pkgutil
import re
import sys
import traceback
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import stores
from harness.health import expect_silence, problems
from harness.lab import Lab
from harness.predictions import Trial
from harness.servers import Servers, patrolint, wait_for

RELEASE = "4.1.5"
# The DCS does not answer, or a server of it does not.
OUTAGE = {"PTL452", "PTL511"}


def all_stores():
    found = {}
    for module in pkgutil.iter_modules(stores.__path__):
        found |= importlib.import_module(f"harness.stores.{module.name}").STORES
    return found


def expect_predictions_to_come_true(lab):
    trial = Trial()
    trial.lab = lab
    leader, standby, other = trial.roles()
    # Patroni refuses the first, because that member is not synchronous.
    trial.switchover("api", leader, other)
    trial.switchover("ctl", leader, standby)
    trial.crash()
    assert (trial.pairs, trial.failures) == (3, 0)


def expect_outage(lab):
    online = ["--online", "-c", lab.configuration]
    check = patrolint("check", "--format", "json", *online)
    errors = {finding["code"] for finding in check.json["findings"] if finding["severity"] == "error"}
    assert check.code == 1 and errors & OUTAGE, f"exit code {check.code}: {problems(check.json)} {check.stderr}"
    assert patrolint("status", "--format", "nagios", *online).code == 2
    for command in ["predict", "switchover"], ["plan", "switchover"]:
        outcome = patrolint(*command, *online)
        assert outcome.code != 0, outcome.text


def try_store(name, start):
    with Servers() as servers:
        store = start(servers)
        print(f"== {name} {store.version()}", flush=True)
        with unittest.mock.patch.dict(os.environ, store.variables()):
            lab = Lab(servers, RELEASE, "on", store=store)
            expect_silence(lab)
            print("ok      a healthy cluster is silent", flush=True)
            expect_predictions_to_come_true(lab)
            primary = lab.nodes[lab.leader()]
            store.lose_majority(lab)
            wait_for(lambda: primary.status().get("role") == "replica", "the demotion of the primary", 120)
            expect_outage(lab)
            print("ok      a lost majority is reported", flush=True)


def main():
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--only", default="", metavar="REGEX", help="the stores whose name matches")
    only = arguments.parse_args().only
    chosen = {name: start for name, start in all_stores().items() if re.search(only, name)}
    failed = []
    for name, start in chosen.items():
        try:
            try_store(name, start)
        except Exception:
            traceback.print_exc()
            failed.append(name)
    print(f"{len(chosen)} stores tried; failed: {', '.join(failed) or 'none'}")
    return 1 if failed or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())
