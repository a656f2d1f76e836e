"""The API server with its users and its node, and a workstation that can reach nothing but the API server."""

import os
import pathlib
import shutil
import subprocess
import time

from harness.network import Network, run
from harness.pki import Pki
from harness.servers import Outcome, binary
from harness.stores.kubernetes import PATRONI_RESOURCES, PATRONI_VERBS, ApiServer, binaries
from suites.operator_lab.kubelet import Kubelet

PERMISSIONS = {
    "pods": ("get", "list"),
    "endpoints": ("get", "list"),
    "configmaps": ("get", "list"),
    "pods/proxy": ("get",),
    "pods/exec": ("get", "create"),
    "pods/log": ("get",),
}
# What each user lacks. No name contains a resource, so a message cannot name a permission by accident.
LACKS = {
    "dba": (),
    "no-members": ("pods",),
    "no-ep": ("endpoints",),
    "no-cm": ("configmaps",),
    "no-rest": ("pods/proxy",),
    "no-commands": ("pods/exec",),
    "no-output": ("pods/log",),
    "viewer": ("pods/proxy", "pods/exec"),
}
CONTEXT = "production"


class ControlPlane:
    def __init__(self, servers):
        self.network, self.pki, self.defined = Network(servers), Pki(servers), set()
        # The API server then passes a WebSocket on to the kubelet, and does not translate it to SPDY.
        flags = {"feature-gates": "TranslateStreamCloseWebsocketRequests=false"}
        self.api = ApiServer(servers, self.network.address, ("admin", "patroni", *LACKS), flags)
        self.kubelet = Kubelet(servers, self.api, self.pki)
        self.workstation = self.network.host()
        run("ip", "-n", self.workstation.name, "route", "flush", "dev", "eth0")
        run("ip", "-n", self.workstation.name, "route", "add", self.network.address, "dev", "eth0")
        self.home = servers.folder / "home"
        (self.home / "bin").mkdir(parents=True)
        (self.home / "bin" / "patrolint").symlink_to(pathlib.Path(binary()).absolute())
        for user in ("admin", *LACKS):
            shutil.move(self.api.kubeconfig(user, CONTEXT), self.kubeconfig(user))

    def kubeconfig(self, user):
        return self.home / f"{user}.kubeconfig"

    def create_namespace(self, namespace):
        self.api.create_namespace(namespace)
        self.api.grant(namespace, "patroni", PATRONI_VERBS, PATRONI_RESOURCES)
        for user, lacking in LACKS.items():
            for resource in PERMISSIONS.keys() - lacking:
                self.api.grant(namespace, user, PERMISSIONS[resource], [resource])

    def define(self, resource):
        """Defines a custom resource that accepts any content."""
        if resource in self.defined:
            return
        name = f"{resource.plural}.{resource.group}"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        spec = {
            "group": resource.group,
            "scope": "Namespaced",
            "names": {"kind": resource.kind, "plural": resource.plural},
            "versions": [{"name": resource.version, "served": True, "storage": True, "schema": schema}],
        }
        self.api.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": name}, "spec": spec})
        self.api.kubectl("wait", "--for=condition=Established", "--timeout=100s", f"crd/{name}")
        self.defined.add(resource)

    def on_workstation(self, user="dba"):
        """The prefix of a command that runs there with this user's kubeconfig."""
        variables = [f"PATH={self.home}/bin:{binaries()}:{os.defpath}", f"HOME={self.home}", f"KUBECONFIG={self.kubeconfig(user)}"]
        return ["ip", "netns", "exec", self.workstation.name, "env", "-i", *variables]

    def run(self, *command, user="dba", stdin=""):
        started = time.monotonic()
        ran = subprocess.run(
            [*self.on_workstation(user), *command], input=stdin, cwd=self.home, capture_output=True, text=True, timeout=300
        )
        return Outcome(ran.returncode, ran.stdout, ran.stderr, time.monotonic() - started)
