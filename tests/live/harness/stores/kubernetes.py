"""A real kube-apiserver on an etcd of its own. There is no kubelet, scheduler or controller, so pods are mere objects."""

import functools
import http.client
import json
import os
import pathlib
import ssl
import subprocess
import tempfile
import time
import urllib.request

from harness import programs
from harness.servers import HOST, SECRET, Etcd, wait_for
from harness.stores import Store

RELEASE = "1.34.3"
NAMESPACE = "pg"
LABELS = {"application": "patroni"}
SERVICE_ACCOUNT = "system:serviceaccount:default:patroni"
# Each has the token `token(user)`. Only admin has rights from the start.
USERS = ("admin", "patroni", "reader", "pods-only", "endpoints-only", "throttled", SERVICE_ACCOUNT)
PATRONI_VERBS = ("get", "list", "watch", "create", "patch", "update", "delete", "deletecollection")
PATRONI_RESOURCES = ("pods", "endpoints", "configmaps", "services")


def binaries():
    return programs.from_conda_forge("kubernetes", "kubectl", f"kubernetes-server={RELEASE}", f"kubernetes-client={RELEASE}")


def token(user):
    return f"{SECRET}-{user}"


class ApiServer:
    """The server, with RBAC. `flags` are further options of kube-apiserver."""

    def __init__(self, servers, host=HOST, users=USERS, flags=None):
        self.servers, self.host, self.port = servers, host, servers.free_port()
        self.url = f"https://{host}:{self.port}"
        self.etcd = Etcd(servers)
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix="kubernetes-"))
        self.folder.chmod(0o755)
        key, tokens, self.authority = (self.folder / name for name in ("accounts.key", "tokens.csv", "ca.crt"))
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        tokens.write_text("".join(f"{token(user)},{user},{user},{'system:masters' if user == 'admin' else 'people'}\n" for user in users))
        options = {
            "etcd-servers": self.etcd.endpoints[0],
            "bind-address": host,
            "advertise-address": host,
            "secure-port": self.port,
            "cert-dir": self.folder / "certificates",
            # The Endpoints of the API itself may not hold a loopback address.
            "endpoint-reconciler-type": "none",
            "service-account-key-file": key,
            "service-account-signing-key-file": key,
            "service-account-issuer": self.url,
            "service-cluster-ip-range": "10.96.0.0/24",
            "token-auth-file": tokens,
            "authorization-mode": "RBAC",
            # No controller creates the default service account.
            "disable-admission-plugins": "ServiceAccount",
            **(flags or {}),
        }
        command = [binaries() / "kube-apiserver", *(f"--{name}={value}" for name, value in options.items())]
        self.process = servers.start(command, self.folder / "log", env={"PATH": os.defpath})
        wait_for(self.is_ready, "kube-apiserver", 300)

    def is_ready(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"kube-apiserver has ended:\n{(self.folder / 'log').read_text()[-2000:]}")
        try:
            # The server writes its certificate, and the authority that issued it, for its own user only.
            self.authority.write_text((self.folder / "certificates" / "apiserver.crt").read_text())
            self.tls = ssl.create_default_context(cafile=self.authority)
            self.open("GET", "/readyz").close()
        except (OSError, http.client.HTTPException):
            return False
        return True

    def open(self, method, path, body=None, user="admin"):
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {token(user)}", "Content-Type": media}
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(), headers, method=method)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        return opener.open(request, timeout=30)

    def request(self, method, path, body=None, user="admin"):
        with self.open(method, path, body, user) as answer:
            return json.load(answer)

    def create_namespace(self, name):
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def create_pod(self, namespace, name, labels, address=None, annotations=None, variables=()):
        """A pod. With an address it gets the status that a kubelet reports of a pod that runs."""
        pods = f"/api/v1/namespaces/{namespace}/pods"
        metadata = {"name": name, "labels": labels, "annotations": annotations or {}}
        self.request(
            "POST", pods, {"metadata": metadata, "spec": {"containers": [{"name": "patroni", "image": "patroni", "env": variables}]}}
        )
        if address:
            state = {"running": {"startedAt": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}}
            container = {"name": "patroni", "image": "patroni", "imageID": "", "ready": True, "restartCount": 0, "state": state}
            ready = [{"type": "Ready", "status": "True"}]
            status = {"phase": "Running", "podIP": address, "conditions": ready, "containerStatuses": [container]}
            self.request("PATCH", f"{pods}/{name}/status", {"status": status})

    def grant(self, namespace, user, verbs, resources):
        """Gives a user one more role, and waits until it applies."""
        base = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{namespace}"
        rule = {"apiGroups": [""], "verbs": verbs, "resources": resources}
        name = self.request("POST", f"{base}/roles", {"metadata": {"generateName": f"{user}-"}, "rules": [rule]})["metadata"]["name"]
        binding = {"metadata": {"name": name}, "roleRef": {"kind": "Role", "name": name}, "subjects": [{"kind": "User", "name": user}]}
        self.request("POST", f"{base}/rolebindings", binding)
        review = {"spec": {"user": user, "resourceAttributes": {"namespace": namespace, "verb": verbs[0], "resource": resources[0]}}}
        wait_for(lambda: self.request("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"], "a role")

    def kubeconfig(self, user="admin", context="kind-kind", cluster=None):
        """A new kubeconfig. `user` is one of `USERS`, or the entry itself; in `cluster`, `None` removes a setting."""
        cluster = {"server": self.url, "certificate-authority": str(self.authority), **(cluster or {})}
        content = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": context,
            "contexts": [{"name": context, "context": {"cluster": "lab", "user": "lab"}}],
            "clusters": [{"name": "lab", "cluster": {name: value for name, value in cluster.items() if value is not None}}],
            "users": [{"name": "lab", "user": {"token": token(user)} if isinstance(user, str) else user}],
        }
        with tempfile.NamedTemporaryFile("w", dir=self.folder, prefix="kubeconfig-", delete=False) as file:
            json.dump(content, file)
        os.chmod(file.name, 0o644)
        return file.name

    def variables(self, kubeconfig):
        """Without a port no client takes itself for a pod, even if the tests run in one."""
        return {"KUBECONFIG": str(kubeconfig), "KUBERNETES_SERVICE_HOST": self.host, "KUBERNETES_SERVICE_PORT": ""}

    @functools.cached_property
    def kubectl_environment(self):
        """That of an administrator's shell. kubectl keeps a cache below the home directory."""
        return {**self.variables(self.kubeconfig()), "HOME": str(self.folder), "PATH": f"{binaries()}:{os.defpath}", "TZ": "UTC"}

    def run(self, *command):
        environment = self.kubectl_environment
        return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)

    def kubectl(self, *arguments):
        """What kubectl prints in a terminal: its warnings too."""
        ran = self.run("kubectl", *arguments)
        if ran.returncode:
            raise RuntimeError(f"kubectl {' '.join(arguments)}: {ran.stdout}")
        return ran.stdout


class Kubernetes(Store):
    """Patroni's state in the annotations of Endpoints or ConfigMaps, and of pods."""

    def __init__(self, servers, use_endpoints, api=None, namespace=NAMESPACE):
        self.api, self.use_endpoints, self.namespace = api or ApiServer(servers), use_endpoints, namespace
        self.objects = f"/api/v1/namespaces/{namespace}/{'endpoints' if use_endpoints else 'configmaps'}"
        self.api.create_namespace(namespace)
        self.api.grant(namespace, "patroni", PATRONI_VERBS, PATRONI_RESOURCES)
        self.kubeconfig = self.api.kubeconfig("patroni")
        self.addresses = {}

    @property
    def section(self):
        return {"kubernetes": {"namespace": self.namespace, "labels": LABELS, "use_endpoints": self.use_endpoints}}

    def section_of(self, node):
        """Creates the node's pod the first time. Its address is only written into the Endpoints; nothing connects to it."""
        if node.name not in self.addresses:
            self.addresses[node.name] = f"192.0.2.{10 + len(self.addresses)}"
            self.create_pod(node)
        own = {"pod_ip": self.addresses[node.name], "ports": [{"name": "postgresql", "port": 5432}]} if self.use_endpoints else {}
        return {"kubernetes": {**self.section["kubernetes"], **own}}

    def create_pod(self, node):
        """Like a real pod, it has variables of Patroni, so that its YAML is also a manifest."""
        use_endpoints = json.dumps(self.use_endpoints)
        values = {"SCOPE": node.lab.scope, "KUBERNETES_LABELS": json.dumps(LABELS), "KUBERNETES_USE_ENDPOINTS": use_endpoints}
        fields = {"NAME": "metadata.name", "KUBERNETES_NAMESPACE": "metadata.namespace", "KUBERNETES_POD_IP": "status.podIP"}
        variables = [{"name": f"PATRONI_{name}", "value": value} for name, value in values.items()]
        variables += [{"name": f"PATRONI_{name}", "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in fields.items()]
        labels = {**LABELS, "cluster-name": node.lab.scope}
        self.api.create_pod(self.namespace, node.name, labels, self.addresses[node.name], variables=variables)

    def variables(self):
        return self.api.variables(self.kubeconfig)

    def keys(self, prefix):
        """Source: patroni/dcs/kubernetes.py, `Kubernetes._cluster_from_nodes`, 4.1.5. A leader record counts however old it is."""
        scope = prefix.strip("/").split("/")[-1]

        def annotations(path):
            items = self.api.request("GET", f"{path}?labelSelector=cluster-name%3D{scope}")["items"]
            return {item["metadata"]["name"]: item["metadata"].get("annotations", {}) for item in items}

        objects, pods = annotations(self.objects), annotations(f"/api/v1/namespaces/{self.namespace}/pods")
        keys = {f"members/{name}": found["status"] for name, found in pods.items() if "status" in found}
        keys |= objects.get(f"{scope}-config", {})
        leader = objects.get(scope if self.use_endpoints else f"{scope}-leader", {})
        keys |= {name: leader[name] for name in ("leader", "failsafe") if leader.get(name)}
        if status := {name: json.loads(leader[name]) for name in ("optime", "slots", "retain_slots") if leader.get(name)}:
            keys["status"] = json.dumps(status)
        for name in ("failover", "sync"):
            if fields := objects.get(f"{scope}-{name}"):
                keys[name] = json.dumps({field: int(value) if field == "quorum" else value for field, value in fields.items()})
        return keys

    def put(self, key, value):
        """Only for the annotations of `SCOPE-config`."""
        scope, name = key.split("/")[-2:]
        self.api.request("PATCH", f"{self.objects}/{scope}-config", {"metadata": {"annotations": {name: value}}})

    def version(self):
        return self.api.request("GET", "/version")["gitVersion"]

    def lose_majority(self, lab):
        self.api.etcd.stop(0)


STORES = {
    "kubernetes-endpoints": functools.partial(Kubernetes, use_endpoints=True),
    "kubernetes-configmaps": functools.partial(Kubernetes, use_endpoints=False),
}
