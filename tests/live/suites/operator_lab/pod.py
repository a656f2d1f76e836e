"""A member's pod: its object in the API server, its network namespace and its containers."""

import re
import subprocess

from harness.servers import SECRET
from harness.stores.kubernetes import token
from suites.operator_lab.container import Container
from suites.operator_lab.kubelet import NODE

ACCOUNT = "/run/secrets/kubernetes.io/serviceaccount"


class Pod:
    def __init__(self, cluster, stateful_set, ordinal):
        plane, self.layout, self.namespace = cluster.plane, cluster.layout, cluster.namespace
        self.api, self.host, self.name = plane.api, plane.network.host(), f"{stateful_set['metadata']['name']}-{ordinal}"
        self.url = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        template = stateful_set["spec"]["template"]
        labels = {"statefulset.kubernetes.io/pod-name": self.name, "apps.kubernetes.io/pod-index": str(ordinal)}
        metadata = {**template["metadata"], "name": self.name, "labels": template["metadata"]["labels"] | labels}
        spec = {**template["spec"], "nodeName": NODE, "hostname": self.name, "subdomain": self.layout.service}
        cluster.create("api/v1", "pods", {"metadata": metadata, "spec": spec}, owner=stateful_set)
        self.containers = {entry["name"]: Container(cluster.servers, self, entry, self.variables(entry)) for entry in spec["containers"]}
        self.database, self.sidecar = self.containers.values()
        self.database.link("/var/run", "/run")
        self.database.write(f"{ACCOUNT}/token", token("patroni"))
        self.database.write(f"{ACCOUNT}/ca.crt", self.api.authority.read_text())
        self.layout.install(self, plane.pki)
        plane.kubelet.pods[self.namespace, self.name] = self
        self.sidecar.start(["sh", "-c", "echo sidecar; exec sleep infinity"])

    def variables(self, container):
        """Resolves `env` as the kubelet does. Every Secret has the same value."""
        fields = {"metadata.name": self.name, "metadata.namespace": self.namespace, "status.podIP": self.host.address}
        values = {"KUBERNETES_SERVICE_HOST": self.api.host, "KUBERNETES_SERVICE_PORT": self.api.port, **self.layout.image_variables}
        for entry in container.get("env", ()):
            if source := entry.get("valueFrom"):
                values[entry["name"]] = fields[source["fieldRef"]["fieldPath"]] if "fieldRef" in source else SECRET
            else:
                values[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda match: values[match[1]], entry["value"])
        return values

    def start(self):
        self.database.start(self.layout.command)
        self.report_status()

    def stop(self):
        self.database.stop()
        self.report_status()

    def report_status(self):
        containers = [container_status(self.containers[name]) for name in sorted(self.containers)]
        conditions = [{"type": "Ready", "status": str(self.database.runs())}]
        status = {"phase": "Running", "podIP": self.host.address, "conditions": conditions, "containerStatuses": containers}
        self.api.request("PATCH", f"{self.url}/status", {"status": status})

    def patroni(self, path):
        """The answer of its REST API, or nothing if there is none."""
        proxy = f"/api/v1/namespaces/{self.namespace}/pods/{self.layout.scheme}:{self.name}:8008/proxy"
        try:
            return self.api.request("GET", proxy + path)
        except OSError:
            return {}

    def sql(self, statement):
        return subprocess.check_output([*self.database.inside(), "psql", "-XAtU", "postgres", "-c", statement], text=True).strip()

    def logs(self):
        """The output of Patroni and the log files of PostgreSQL, by name."""
        files = self.database.path(self.layout.log_folder).glob("*")
        return {self.name: self.database.text(), **{f"{self.name}/{file.name}": file.read_text() for file in files}}


def container_status(container):
    running = {"running": {"startedAt": f"{container.started:%Y-%m-%dT%H:%M:%SZ}"}}
    return {
        "name": container.spec["name"],
        "image": container.spec["image"],
        "imageID": "",
        "ready": container.runs(),
        "restartCount": container.restarts,
        "state": running if container.runs() else {"waiting": {"reason": "CrashLoopBackOff"}},
        "lastState": {"terminated": {"exitCode": 0, "reason": "Completed"}} if container.restarts else {},
    }
