#!/usr/bin/env python3
"""patrolint reads real Patroni clusters from a real kube-apiserver, with Endpoints and with ConfigMaps.

Only the answers that a sound server never gives come from a stand-in. The tests as in a pod need root, for a mount namespace.
"""

import base64
import contextlib
import datetime
import json
import os
import pathlib
import re
import shlex
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock
import urllib.error

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import full, health, kubectl_outputs
from harness.lab import Lab
from harness.servers import HOST, SECRET, USER, Certificates, Servers, binary, patrolint, respond, wait_for
from harness.stores.kubernetes import LABELS, NAMESPACE, ApiServer, Kubernetes, token

SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
# Without the members' keys, nothing shows that the lab's loopback addresses are meant.
LOOPBACK = "PTL102"
SERVERS = API = None


def setUpModule():
    global SERVERS, API
    full.build()
    SERVERS = unittest.enterModuleContext(Servers())
    API = ApiServer(SERVERS)
    unittest.enterModuleContext(logged_in("admin"))


def logged_in(*arguments, **options):
    """Makes a new kubeconfig that of this process; see `ApiServer.kubeconfig`."""
    return unittest.mock.patch.dict(os.environ, API.variables(API.kubeconfig(*arguments, **options)))


def program(*command):
    """A user of a kubeconfig whose credentials come from this command."""
    return {
        "exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": command[0], "args": command[1:], "interactiveMode": "Never"}
    }


def way(namespace=NAMESPACE, use_endpoints=True, **settings):
    """Options that lead to the DCS, and to no member if that fails."""
    section = {"namespace": namespace, "labels": LABELS, "use_endpoints": use_endpoints, **settings}
    return "--online", "-c", SERVERS.configuration({"kubernetes": section}, restapi={})


def create_cluster(namespace, scope, members=1, age_seconds=0, padding=""):
    """The objects of a cluster without processes. Its members publish no address, so nothing is asked of them."""
    labels = {**LABELS, "cluster-name": scope}
    renewed = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=age_seconds)).isoformat()
    leader = {"leader": f"{scope}-0", "ttl": "300", "acquireTime": renewed, "renewTime": renewed, "optime": "1000"}
    for name, annotations in (scope, leader), (f"{scope}-config", {"config": "{}", "initialize": "1"}):
        metadata = {"name": name, "labels": labels, "annotations": annotations}
        API.request("POST", f"/api/v1/namespaces/{namespace}/endpoints", {"metadata": metadata})
    for number in range(members):
        status = json.dumps({"state": "running", "role": "replica" if number else "primary", "timeline": 1, "xlog_location": 1000})
        variables = [{"name": "PADDING", "value": padding}]
        API.create_pod(namespace, f"{scope}-{number}", labels, annotations={"status": status}, variables=variables)


class Case(unittest.TestCase):
    def assert_reads(self, *options):
        outcome = patrolint("quorum", "--format", "json", *options)
        self.assertEqual((0, ""), (outcome.code, outcome.stderr), outcome.text)

    def assert_fails(self, reason, *options):
        outcome = patrolint("predict", "crash", *options)
        self.assertEqual((2, ""), (outcome.code, outcome.stdout), outcome.text)
        self.assertRegex(" ".join(outcome.stderr.split()), reason)

    def assert_empty(self, *options):
        outcome = patrolint("status", "--format", "json", *options)
        self.assertEqual(1, outcome.code, outcome.text)
        self.assertIn("PTL495", [finding["code"] for finding in outcome.json["findings"]])
        return outcome


class WithCluster:
    """What holds for both kinds of objects."""

    @classmethod
    def setUpClass(cls):
        servers = cls.enterClassContext(Servers())
        cls.store = Kubernetes(servers, cls.kind == "endpoints", API, cls.namespace)
        cls.lab = Lab(servers, "4.1.5", "on", store=cls.store)
        cls.online = "--online", "-c", cls.lab.configuration
        API.grant(cls.namespace, "reader", ["list"], ["pods", cls.kind])

    def test_a_role_with_list_alone_reads_a_silent_cluster(self):
        with logged_in("reader"):
            health.expect_silence(self.lab)

    def test_the_configuration_is_joined_with_its_cluster(self):
        self.assertNotIn("no configuration file of demo", patrolint("check", *self.online).text)

    def test_kubectl_prints_nothing_that_gives_a_finding(self):
        kubectl_outputs.create_events(self.lab)
        folder = pathlib.Path(tempfile.mkdtemp(dir=SERVERS.folder))
        for name, text in kubectl_outputs.outputs(API, self.namespace, self.kind):
            with self.subTest(name):
                (folder / name).write_text(text)
                outcome = patrolint("check", "--format", "json", folder / name, self.lab.configuration)
                problems = [problem for problem in health.problems(outcome.json) if not problem.startswith(LOOPBACK)]
                self.assertEqual(([], ""), (problems, outcome.stderr))
        for command in ("predict", "switchover"), ("predict", "crash"), ("quorum",):
            live, dumped = (patrolint(*command, *source) for source in (self.online, [folder / "all.json"]))
            self.assertEqual((live.code, live.stdout.split("  ")[0]), (dumped.code, dumped.stdout.split("  ")[0]), dumped.text)


class ConfigMapsTest(WithCluster, Case):
    kind, namespace = "configmaps", "maps"

    def test_the_commands_of_a_plan_work(self):
        """Without a kubelet, `exec` gets as far as the pod. Its command then runs here, and the test replaces a deleted pod."""
        node = self.lab.nodes[self.lab.leader()]
        plan = patrolint("plan", "reboot", node.name, "-v", *self.online)
        self.assertEqual(0, plan.code, plan.text)
        self.assertNotRegex(plan.stdout, "ssh |systemctl")
        title = r"^ +(?:(?:Before|Check|Prepare|Run|Wait) +)?"
        commands = re.findall(title + r"((?:kubectl|patrolint wait|patrolint predict) .*)", plan.stdout, re.MULTILINE)
        verbs, is_deleted = [], False
        for name, *arguments in map(shlex.split, commands):
            if name == "patrolint":
                if is_deleted and f"{node.name}.state=up" in arguments:
                    self.store.create_pod(node)
                    node.start()
                    is_deleted = False
                outcome = patrolint(*arguments, timeout=240)
                self.assertEqual(0, outcome.code, f"{arguments}: {outcome.text}")
                continue
            self.assertEqual(["--context", "kind-kind", "-n", self.namespace], arguments[:4])
            verbs.append(arguments[4])
            if arguments[4] == "delete":
                node.shut_down()
                API.kubectl(*arguments)
                is_deleted = True
            else:
                self.assertIn("does not have a host assigned", API.run("kubectl", *arguments).stdout)
                self.run_as_in(self.lab.nodes[arguments[5]], arguments[7:])
        self.assertEqual(["exec", "exec", "delete"], verbs)
        self.lab.wait_until_healthy()
        self.assertNotEqual(node.name, self.lab.leader())

    def run_as_in(self, node, command):
        path = f"{node.environment / 'bin'}:{node.programs}:{os.defpath}"
        variables = {"PATH": path, "PATRONICTL_CONFIG_FILE": str(node.configuration), "PGHOST": str(node.folder), "LC_ALL": "C.UTF-8"}
        ran = subprocess.run(command, env={**variables, **self.store.variables()}, capture_output=True, text=True, timeout=120)
        self.assertEqual(0, ran.returncode, ran.stdout + ran.stderr)


class EndpointsTest(WithCluster, Case):
    kind, namespace = "endpoints", NAMESPACE

    def test_a_missing_right_is_named_and_is_no_outage(self):
        for user, granted, missing in ("pods-only", "pods", "endpoints"), ("endpoints-only", "endpoints", "pods"):
            API.grant(NAMESPACE, user, ["list"], [granted])
            with self.subTest(user), logged_in(user):
                self.assert_fails(f"may not list {missing} in the namespace pg; grant it the verb list on {missing}", *way())
                self.assert_not_checked(f"may not list {missing}")

    def test_an_unknown_token(self):
        with logged_in({"token": f"{SECRET}-unknown"}):
            self.assert_fails("Unauthorized", *way())
            self.assert_not_checked("Unauthorized")

    def assert_not_checked(self, reason, *options):
        """The members still answer. The report is neither an all-clear nor an alarm."""
        outcome = patrolint("check", "--format", "json", *self.online, *options)
        errors = {finding["code"] for finding in outcome.json["findings"] if finding["severity"] == "error"}
        self.assertEqual(set(), errors - {LOOPBACK})
        self.assertNotEqual(0, outcome.code)
        self.assertIn(reason, outcome.text)

    def test_credentials(self):
        answer = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": token("reader")}}
        file = API.folder / "token"
        file.write_text(token("reader"))
        for user in program("echo", json.dumps(answer)), {"tokenFile": str(file)}, {"tokenFile": file.name}:
            with self.subTest(user), logged_in(user):
                self.assert_reads(*way())

    def test_credentials_that_fail_show_no_secret(self):
        encoded = base64.b64encode(SECRET.encode()).decode()
        for user, reason in (
            ({"token": [SECRET]}, "it cannot be parsed, line 1 column"),
            ({"client-certificate-data": encoded, "client-key-data": encoded}, "the certificate chain is empty"),
            (program("sh", "-c", f"echo {SECRET}; echo {SECRET} >&2; exit 1"), r"credentials program fails \(exit status: 1\)"),
            (program("sh", "-c", f'echo "[{SECRET}"'), "its credentials are unusable"),
            (program(f"/nowhere/{SECRET}"), "cannot be started: no such file"),
            ({"tokenFile": "/nowhere"}, "cannot read /nowhere"),
        ):
            with self.subTest(reason), logged_in(user):
                self.assert_fails(reason, *way())

    def test_a_credentials_program_that_hangs(self):
        with logged_in(program("sh", "-c", "while kill -0 $PPID; do sleep 1; done")):
            self.assert_fails("credentials program of the kubeconfig has not finished in time", *way(), "--dcs-timeout", "2")

    def test_certificates(self):
        stranger = str(Certificates(SERVERS).authority)
        for cluster in {"certificate-authority": stranger}, {"tls-server-name": "other.invalid"}:
            with self.subTest(cluster), logged_in("reader", cluster=cluster):
                self.assert_fails("(?i)certificate", *way())
                self.assert_reads(*way(), "-k")
        for cluster in {"certificate-authority": None, "insecure-skip-tls-verify": True}, {"tls-server-name": "kubernetes.default.svc"}:
            with self.subTest(cluster), logged_in("reader", cluster=cluster):
                self.assert_reads(*way())

    def test_no_proxy_is_used_as_in_patroni(self):
        server = SERVERS.serve(lambda connection, _: respond(connection, 502, b""))
        proxy = f"http://{USER}:{SECRET}@{HOST}:{server.port}"
        with logged_in("reader", cluster={"proxy-url": proxy}), unittest.mock.patch.dict(os.environ, HTTPS_PROXY=proxy):
            self.assert_reads(*way())
        self.assertEqual([], server.requests)

    def test_contexts(self):
        with logged_in("reader", context="mine"):
            self.assert_reads(*way(context="mine"))
            self.assert_reads(*way(context=""))
            self.assert_fails("kubernetes.context is not set, so Patroni uses kind-kind", *way())
            self.assert_fails("kubeconfig is unusable", *way(context="yours"))
            for context, command in ("mine", "kubectl --context mine -n pg exec"), ("", "kubectl -n pg exec"):
                settings = json.loads(self.lab.configuration.read_text())
                settings["kubernetes"]["context"] = context
                path = SERVERS.folder / "context.yml"
                path.write_text(json.dumps(settings))
                self.assertIn(command, patrolint("plan", "switchover", "--online", "-c", path).text)

    @unittest.skipUnless(os.geteuid() == 0, "a mount namespace needs root")
    def test_as_in_a_pod(self):
        """patronictl shows what Patroni accepts."""
        files = {"token": token("patroni"), "ca.crt": API.authority.read_text(), "namespace": "elsewhere"}
        cacert = {"cacert": str(API.authority)}
        for names, settings, variables, reason in (
            (["token", "ca.crt", "namespace"], {}, {}, None),
            (["token", "ca.crt"], {}, {}, None),
            (["token"], cacert, {}, None),
            (["token"], {}, {"PATRONI_KUBERNETES_CACERT": str(API.authority)}, None),
            (["token"], {}, {}, "service account is not used, because .*ca.crt"),
            (["ca.crt"], {}, {}, "service account is not used, because .*token"),
            (["ca.crt"], {}, {"KUBECONFIG": self.store.kubeconfig}, None),
        ):
            with self.subTest(names=names, settings=settings, variables=variables):
                options, own = way(**settings), {name: files[name] for name in names}
                theirs = self.in_a_pod(own, variables, self.lab.environment / "bin" / "patronictl", *options[1:], "list")
                # patrolint takes no variable of Patroni from its own environment.
                file = SERVERS.folder / "variables"
                file.write_text("".join(f"{name}={value}\n" for name, value in variables.items()))
                ours = self.in_a_pod(own, variables, binary(), "quorum", *options, *(["--env-file", file] if variables else []))
                self.assertEqual((not reason, not reason), (theirs.returncode == 0, ours.returncode == 0), theirs.stderr + ours.stderr)
                self.assertRegex(" ".join(ours.stderr.split()), reason or "^$")

    def in_a_pod(self, files, variables, *command):
        """Runs a command that sees only these files of a service account. They are links, as the kubelet makes them."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=SERVERS.folder))
        for name, text in files.items():
            (folder / name).write_text(text)
        script = f'mount -t tmpfs none /var/run && mkdir -p {SERVICE_ACCOUNT} && ln -s "$0"/* {SERVICE_ACCOUNT} && exec "$@"'
        environment = {**API.variables(folder / "none"), "KUBERNETES_SERVICE_PORT": str(API.port), "PATH": os.environ["PATH"], **variables}
        inside = ["unshare", "--mount", "--propagation", "private", "sh", "-c", script, folder, *command]
        return subprocess.run(inside, env=environment, capture_output=True, text=True, timeout=120)

    def test_throttling(self):
        """API Priority and Fairness gives the user one seat, and a request whose body never comes takes it."""
        API.grant(NAMESPACE, "throttled", ["list", "create"], ["pods", "endpoints"])
        base = "/apis/flowcontrol.apiserver.k8s.io/v1"
        limited = {"nominalConcurrencyShares": 0, "borrowingLimitPercent": 0, "limitResponse": {"type": "Reject"}}
        API.request(
            "POST", f"{base}/prioritylevelconfigurations", {"metadata": {"name": "one"}, "spec": {"type": "Limited", "limited": limited}}
        )
        everything = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}
        rule = {"subjects": [{"kind": "User", "user": {"name": "throttled"}}], "resourceRules": [everything]}
        schema = {"priorityLevelConfiguration": {"name": "one"}, "matchingPrecedence": 100, "rules": [rule]}
        API.request("POST", f"{base}/flowschemas", {"metadata": {"name": "one"}, "spec": schema})
        pods = f"/api/v1/namespaces/{NAMESPACE}/pods"
        seats = self.enterContext(contextlib.ExitStack())

        def is_throttled():
            seat = seats.enter_context(API.tls.wrap_socket(socket.create_connection((HOST, API.port)), server_hostname=HOST))
            headers = f"Host: {HOST}\r\nAuthorization: Bearer {token('throttled')}\r\nContent-Type: application/json\r\nContent-Length: 2"
            seat.sendall(f"POST {pods} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
            try:
                API.request("GET", pods, user="throttled")
            except urllib.error.HTTPError as error:
                return error.code == 429
            return False

        wait_for(is_throttled, "status 429")
        with logged_in("throttled"):
            self.assert_fails("429: the API throttles this user", *way(), "--dcs-timeout", "2")
            self.assert_not_checked("throttles", "--dcs-timeout", "2")
            threading.Timer(2, seats.close).start()
            self.assert_reads(*way(), "--dcs-timeout", "50")


class ObjectsTest(Case):
    def test_an_expired_leader_record(self):
        API.create_namespace("expired")
        create_cluster("expired", "demo", age_seconds=900)
        outcome = patrolint("check", "--format", "json", *way("expired"))
        self.assertRegex(outcome.stderr, r"demo-0 has not renewed /expired/demo/leader, which ended 6\d\d s ago")
        self.assertIn("PTL401", [finding["code"] for finding in outcome.json["findings"]])

    def test_all_scopes_with_more_pods_than_a_page_of_kubectl(self):
        API.create_namespace("many")
        for number in range(60):
            create_cluster("many", f"c{number}", members=10, padding="x" * 10_000)
        outcome = patrolint("check", "--all-scopes", "--format", "json", *way("many"), "--dcs-timeout", "60", timeout=240)
        # Ten members, and /leader, /status, /config and /initialize.
        self.assertEqual([14] * 60, [cluster["dcs_keys"] for cluster in outcome.json["inputs"]["clusters"]], outcome.stderr)
        self.assertRegex(self.assert_empty(*way("many"), "--dcs-timeout", "60").stderr, "no keys of demo, but it contains c0")
        page = SERVERS.folder / "page.json"
        page.write_text(API.kubectl("get", "--raw", "/api/v1/namespaces/many/pods?limit=15"))
        self.assertIn("one page of a longer list", patrolint("check", page).text)

    def test_a_namespace_without_clusters(self):
        self.assert_empty(*way("nothing"))


class MisbehaviourTest(Case):
    def test_one_server_without_etcd_is_no_outage_while_the_lists_are_read(self):
        """Behind a load balancer, each request may reach another server."""
        API.create_namespace("balanced")
        create_cluster("balanced", "demo")

        def balance(connection, path):
            if path.startswith("/readyz"):
                return respond(connection, 500, b"[+]ping ok\n[-]etcd failed: reason withheld\nreadyz check failed\n")
            kind = "pods" if "/pods" in path else "endpoints"
            return respond(connection, 200, json.dumps(API.request("GET", f"/api/v1/namespaces/balanced/{kind}")).encode())

        server = SERVERS.serve(balance)
        with logged_in(cluster={"server": server.url}):
            report = patrolint("check", "--format", "json", *way("balanced")).json
        self.assertIn("/readyz", str(server.requests))
        self.assertNotIn("PTL511", [finding["code"] for finding in report["findings"]])

    def assert_fails_with(self, reason, behave):
        with logged_in(cluster={"server": SERVERS.serve(behave).url}):
            self.assert_fails(reason, *way(), "--dcs-timeout", "2")

    def test_answers(self):
        page = json.dumps({"apiVersion": "v1", "kind": "PodList", "metadata": {"continue": "more"}, "items": []}).encode()
        self.assert_fails_with("only a part of a list", lambda connection, _: respond(connection, 200, page))
        self.assert_fails_with("not JSON", lambda connection, _: respond(connection, 200, b"<html>"))
        self.assert_fails_with("HTTP status 503", lambda connection, _: respond(connection, 503, b"", f"Retry-After: {2**64 - 1}"))
        self.assert_fails_with("no answer within 2 s", lambda *_: time.sleep(20))

    def test_a_closed_port(self):
        port = SERVERS.closed_port()
        with logged_in(cluster={"server": f"https://{HOST}:{port}"}):
            self.assert_fails(f"{HOST}:{port}: connection refused", *way())

    def test_no_pipe_is_waited_for(self):
        pipe = SERVERS.folder / "pipe"
        os.mkfifo(pipe)
        kubeconfigs = API.kubeconfig(cluster={"certificate-authority": str(pipe)}), API.kubeconfig({"tokenFile": str(pipe)}), pipe
        for kubeconfig in kubeconfigs:
            with unittest.mock.patch.dict(os.environ, API.variables(kubeconfig)):
                self.assert_fails("cannot use .*/pipe: it is not a regular file", *way())


if __name__ == "__main__":
    unittest.main()
