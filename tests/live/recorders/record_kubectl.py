#!/usr/bin/env python3
"""Records what kubectl prints in fixtures/outputs/kubectl, and captures of healthy clusters in fixtures/healthy.

    tests/live/recorders/record_kubectl.py [endpoints] [configmaps] [evicted]
"""

import os
import pathlib
import shutil
import sys
import time
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import full, health
from harness.lab import Lab
from harness.servers import TOP, Servers
from harness.stores.kubernetes import LABELS, NAMESPACE, ApiServer, Kubernetes

FOLDER = TOP / "fixtures" / "outputs" / "kubectl"
SELECTOR = "-l cluster-name=demo"
# File → arguments of kubectl, for each kind of object that holds the state, and for a pod that was evicted.
OUTPUTS = {
    "endpoints": {
        "all.json": f"get endpoints,configmaps,pods {SELECTOR} -o json",
        "all.yaml": f"get endpoints,configmaps,pods {SELECTOR} -o yaml",
        "objects.json": f"get endpoints {SELECTOR} -o json",
        "pods.yaml": f"get pods {SELECTOR} -o yaml",
        "leader.yaml": "get endpoints demo -o yaml",
        "pod.json": "get pod pg2 -o json",
        "describe-objects.txt": f"describe endpoints {SELECTOR}",
        "describe-pods.txt": f"describe pods {SELECTOR}",
        "table.txt": "get pods",
        "table-labels.txt": "get pods --show-labels",
        "table-role.txt": "get pods -L role --all-namespaces",
        "table-wide.txt": "get pods -o wide",
        "table-wide-labels.txt": "get pods -o wide --show-labels",
        "table-all.txt": f"get endpoints,configmaps,pods {SELECTOR}",
        "events.txt": "get events",
        "events-wide.txt": "get events -o wide",
    },
    "configmaps": {
        "all.json": f"get endpoints,configmaps,pods {SELECTOR} -o json",
        "all.yaml": f"get configmaps,pods {SELECTOR} -o yaml",
        "objects.yaml": f"get configmaps {SELECTOR} -o yaml",
        "describe-objects.txt": f"describe configmaps {SELECTOR}",
        "describe-all.txt": f"describe configmaps,pods {SELECTOR}",
        "table.txt": f"get configmaps {SELECTOR} --show-labels",
    },
    "evicted": {
        "get-events.txt": "get events",
        "get-events-wide.txt": "get events -o wide",
        "get-events-all-namespaces.txt": "get events --all-namespaces -o wide",
        "events.txt": "events",
        "describe-pod.txt": "describe pod pg1",
    },
}


def outputs(api, namespace, kind):
    for name, arguments in OUTPUTS[kind].items():
        yield name, api.kubectl("-n", namespace, *arguments.split())


def create_event(api, namespace, pod, severity, reason, message):
    """There is no kubelet that would report it."""
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    uid = api.request("GET", f"/api/v1/namespaces/{namespace}/pods/{pod}")["metadata"]["uid"]
    event = {
        "metadata": {"name": f"{pod}.{reason.lower()}"},
        "involvedObject": {"kind": "Pod", "namespace": namespace, "name": pod, "uid": uid},
        "type": severity,
        "reason": reason,
        "message": message,
        "source": {"component": "kubelet"},
        "firstTimestamp": now,
        "lastTimestamp": now,
        "count": 1,
    }
    api.request("POST", f"/api/v1/namespaces/{namespace}/events", event)


def create_events(lab):
    for name in lab.nodes:
        create_event(lab.store.api, lab.store.namespace, name, "Normal", "Started", "Started container patroni")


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
