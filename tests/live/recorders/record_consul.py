#!/usr/bin/env python3
"""Records what the program `consul` and Consul's API print about a real cluster, into fixtures/outputs/consul and fixtures/healthy/consul.

tests/live/recorders/record_consul.py
"""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import health
from harness.consul_outputs import add_other_keys, dumps, server_lists, stop_follower
from harness.lab import Lab
from harness.servers import TOP, Servers
from harness.stores.consul import Consul


def record(consul):
    def write(name, texts):
        folder = TOP / "fixtures" / "outputs" / "consul" / name
        folder.mkdir(parents=True, exist_ok=True)
        for file, text in texts.items():
            (folder / file).write_text(text)

    consul.client("client1")
    add_other_keys(consul)
    write("keys", dumps(consul.agent))
    write("healthy", server_lists(consul.agent))
    stop_follower(consul)
    write("one-server-down", server_lists(consul.agent))


if __name__ == "__main__":
    with Servers() as servers:
        store = Consul(servers)
        health.record(Lab(servers, "4.1.5", mode="on", store=store), "consul")
        record(store)
