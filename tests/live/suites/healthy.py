#!/usr/bin/env python3
"""Healthy clusters of each shape and each major of PostgreSQL give no error and no warning, also after a switchover."""

import argparse
import functools
import pathlib
import re
import sys
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.health import expect_silence, record
from harness.lab import Lab
from harness.predictions import Trial
from harness.servers import Etcd, Servers
from harness.stores.raft import Raft
from harness.stores.zookeeper import ZooKeeper

RELEASE = "4.1.5"
RECORDED = {"standby-cluster", "zookeeper", "cascade", "raft", "postgresql-18"}


def on_postgresql(major, servers):
    return Lab(servers, RELEASE, ["off", "on", "quorum"][major % 3], store=Etcd(servers, 3), postgresql=major)


def cascade(servers):
    return Lab(servers, RELEASE, nodes=4, store=Etcd(servers, 3), tags={"pg4": {"replicatefrom": "pg3", "nofailover": True}})


def standby_cluster(servers):
    etcd = Etcd(servers, 3)
    source = Lab(servers, RELEASE, nodes=1, store=etcd, scope="source", settings={"slots": {"standby": {"type": "physical"}}})
    host, port = source.nodes["pg1"].postgres.split(":")
    upstream = {"host": host, "port": int(port), "primary_slot_name": "standby"}
    return Lab(servers, RELEASE, store=etcd, settings={"standby_cluster": upstream})


CLUSTERS = {
    "standby-cluster": standby_cluster,
    "cascade": cascade,
    "raft": lambda servers: Lab(servers, RELEASE, "on", store=Raft(servers)),
    "zookeeper": lambda servers: Lab(servers, RELEASE, "on", store=ZooKeeper(servers, 3)),
    **{f"postgresql-{major}": functools.partial(on_postgresql, major) for major in range(13, 19)},
}


def try_cluster(name, records):
    with Servers() as servers:
        print(f"== {name}", flush=True)
        trial = Trial()
        trial.lab = lab = CLUSTERS[name](servers)
        expect_silence(lab)
        leader, standby, *_ = trial.roles()
        trial.switchover("ctl", leader, standby)
        assert trial.failures == 0
        expect_silence(lab)
        if records and name in RECORDED:
            record(lab, name)


def main():
    arguments = argparse.ArgumentParser(description=__doc__)
    arguments.add_argument("--only", default="", metavar="REGEX", help=f"those of {', '.join(CLUSTERS)} that match")
    arguments.add_argument("--record", action="store_true", help="write the captures in fixtures/healthy")
    options = arguments.parse_args()
    chosen = [name for name in CLUSTERS if re.search(options.only, name)]
    failed = []
    for name in chosen:
        try:
            try_cluster(name, options.record)
        except Exception:
            traceback.print_exc()
            failed.append(name)
    print(f"{len(chosen)} clusters tried; failed: {', '.join(failed) or 'none'}")
    return 1 if failed or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())
