"""Creates a cluster's objects and pods once, as its operator would. Nothing reconciles them afterwards."""

from harness.servers import wait_for
from suites.operator_lab.pod import Pod


class Cluster:
    def __init__(self, servers, plane, namespace, layout):
        self.servers, self.plane, self.namespace, self.layout = servers, plane, namespace, layout
        owner = self.create_resources()
        for name, labels in layout.service_endpoints.items():
            self.create("api/v1", "endpoints", {"metadata": {"name": name, "labels": labels}})
        # The pooler shares labels with the members, but is not one of them.
        self.pooler = f"{layout.name}-pooler-5d8f7c9b64-q2x7v"
        spec = {"containers": [{"name": "pgbouncer", "image": "pgbouncer"}]}
        self.create("api/v1", "pods", {"metadata": {"name": self.pooler, "labels": layout.pooler_labels}, "spec": spec})
        self.pods = []
        for name, size in layout.stateful_sets.items():
            stateful_set = self.create_stateful_set(name, size, owner if layout.owns_stateful_sets else None)
            self.pods += [Pod(self, stateful_set, ordinal) for ordinal in range(size)]
        hosts = "".join(f"{pod.host.address} {pod.name}.{layout.service} {pod.name}\n" for pod in self.pods)
        for pod in self.pods:
            pod.database.write("/etc/hosts", f"127.0.0.1 localhost\n{hosts}")
            pod.start()
            self.wait(self.leader, "a leader")
        self.wait_until_healthy()

    def create(self, group, plural, body, owner=None):
        if owner:
            reference = {key: owner[key] for key in ("apiVersion", "kind")} | {key: owner["metadata"][key] for key in ("name", "uid")}
            body["metadata"]["ownerReferences"] = [{**reference, "controller": True, "blockOwnerDeletion": True}]
        return self.plane.api.request("POST", f"/{group}/namespaces/{self.namespace}/{plural}", body)

    def create_resources(self):
        owner = None
        for resource, spec in self.layout.resources().items():
            self.plane.define(resource)
            version = f"{resource.group}/{resource.version}"
            body = {"apiVersion": version, "kind": resource.kind, "metadata": {"name": self.layout.name}, "spec": spec}
            owner = self.create(f"apis/{version}", resource.plural, body, owner)
        return owner

    def create_stateful_set(self, name, size, owner):
        layout, labels = self.layout, self.layout.labels(name)
        template = {"metadata": {"labels": labels, "annotations": layout.annotations}, "spec": {"containers": layout.containers()}}
        spec = {"replicas": size, "serviceName": layout.service, "selector": {"matchLabels": labels}, "template": template}
        return self.create("apis/apps/v1", "statefulsets", {"metadata": {"name": name, "labels": labels}, "spec": spec}, owner)

    def leader(self):
        return next((pod for pod in self.pods if pod.database.process and pod.patroni("/primary")), None)

    def replica(self):
        leader = self.leader()
        return next(pod for pod in self.pods if pod is not leader)

    def is_healthy(self):
        if not (leader := self.leader()):
            return False
        status, members = leader.patroni("/patroni"), leader.patroni("/cluster").get("members", [])
        streaming = ["streaming"] * (len(self.pods) - 1)
        return (
            [standby["state"] for standby in status.get("replication", [])] == streaming
            and sorted(member["state"] for member in members) == ["running", *streaming]
            and all(member.get("timeline") == status.get("timeline") and not member.get("lag") for member in members)
        )

    def wait_until_healthy(self):
        self.wait(self.is_healthy, "a healthy cluster")

    def wait(self, condition, what):
        try:
            wait_for(condition, what, 180)
        except TimeoutError as error:
            error.add_note("\n".join(f"{name}:\n{text[-2000:]}" for name, text in self.logs().items()))
            raise

    def logs(self):
        return {name: text for pod in self.pods if pod.database.process for name, text in pod.logs().items()}
