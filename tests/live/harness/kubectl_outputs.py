"""What kubectl prints about a cluster, and the events that it shows."""

import time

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
