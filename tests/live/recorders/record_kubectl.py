#!/usr/bin/env python3
"""Records what kubectl prints in fixtures/outputs/kubectl, and captures of healthy clusters in fixtures/healthy.

    tests/live/recorders/record_kubectl.py [endpoints] [configmaps] [evicted]
"""

import os
import pathlib
import shutil
import sys
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import full, health
from harness.kubectl_outputs import OUTPUTS, create_event, create_events, outputs
from harness.lab import Lab
from harness.servers import TOP, Servers
from harness.stores.kubernetes import LABELS, NAMESPACE, ApiServer, Kubernetes

FOLDER = TOP / "fixtures" / "outputs" / "kubectl"


def save(api, kind):
    shutil.rmtree(FOLDER / kind, ignore_errors=True)
    (FOLDER / kind).mkdir(parents=True)
    for name, text in outputs(api, NAMESPACE, kind):
        (FOLDER / kind / name).write_text(text)


def record_cluster(servers, kind):
    store = Kubernetes(servers, kind == "endpoints")
    with unittest.mock.patch.dict(os.environ, store.variables()):
        lab = Lab(servers, "4.1.5", "on", store=store)
        create_events(lab)
        save(store.api, kind)
        health.record(lab, f"kubernetes-{kind}")


def record_eviction(servers):
    api = ApiServer(servers)
    api.create_namespace(NAMESPACE)
    api.create_pod(NAMESPACE, "pg1", {**LABELS, "cluster-name": "demo"})
    message = "The node was low on resource: memory."
    status = {"phase": "Failed", "reason": "Evicted", "message": message}
    api.request("PATCH", f"/api/v1/namespaces/{NAMESPACE}/pods/pg1/status", {"status": status})
    create_event(api, NAMESPACE, "pg1", "Warning", "Evicted", message)
    save(api, "evicted")


if __name__ == "__main__":
    full.build()
    for kind in sys.argv[1:] or OUTPUTS:
        with Servers() as servers:
            if kind == "evicted":
                record_eviction(servers)
            else:
                record_cluster(servers, kind)
