#!/usr/bin/env python3
"""Records what kubectl prints of healthy clusters in fixtures/outputs/kubectl, and their captures in fixtures/healthy."""

import os
import shutil
import time
import unittest.mock

import full
import health
from lab import Lab
from servers import TOP, Servers
from stores.kubernetes import Kubernetes

FOLDER = TOP / "fixtures" / "outputs" / "kubectl"
SELECTOR = "-l cluster-name=demo"
# File → arguments of kubectl, for each kind of object that holds the state.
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
}


def outputs(store, kind):
    for name, arguments in OUTPUTS[kind].items():
        yield name, store.api.kubectl("-n", store.namespace, *arguments.split())


def create_events(lab):
    """There is no kubelet that would report the start of the containers."""
    api, namespace = lab.store.api, lab.store.namespace
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    for name in lab.nodes:
        uid = api.request("GET", f"/api/v1/namespaces/{namespace}/pods/{name}")["metadata"]["uid"]
        pod = {"kind": "Pod", "namespace": namespace, "name": name, "uid": uid}
        event = {"type": "Normal", "reason": "Started", "message": "Started container patroni", "source": {"component": "kubelet"}}
        event |= {"metadata": {"name": f"{name}.started"}, "involvedObject": pod, "firstTimestamp": now, "lastTimestamp": now, "count": 1}
        api.request("POST", f"/api/v1/namespaces/{namespace}/events", event)


def record(kind):
    with Servers() as servers:
        store = Kubernetes(servers, kind == "endpoints")
        with unittest.mock.patch.dict(os.environ, store.variables()):
            lab = Lab(servers, "4.1.5", "on", store=store)
            create_events(lab)
            shutil.rmtree(FOLDER / kind, ignore_errors=True)
            (FOLDER / kind).mkdir(parents=True)
            for name, text in outputs(store, kind):
                (FOLDER / kind / name).write_text(text)
            health.record(lab, f"kubernetes-{kind}")


if __name__ == "__main__":
    full.build()
    for kind in OUTPUTS:
        record(kind)
