"""Selects a context, and one of several clusters in a namespace."""

import json

from suites.operator_lab.case import Case
from suites.operator_lab.cluster import Cluster
from suites.operator_lab.control_plane import CONTEXT


class Discovery(Case):
    @classmethod
    def setUpClass(cls):
        """The second cluster stays in the namespace, so these tests run last."""
        first = cls.cluster
        cls.other = Cluster(first.servers, first.plane, first.namespace, type(first.layout)("billing", 1))

    def assert_selects(self, outcome, cluster):
        self.assertCountEqual(
            [member["name"] for member in outcome.json.get("members", [])], [pod.name for pod in cluster.pods], outcome.text
        )

    def test_several_clusters_are_listed(self):
        for command in ("status",), ("check",), ("plan", "switchover"), ("diagnose",), ("status", "unknown"):
            with self.subTest(" ".join(command)):
                self.assert_outcome(self.patrolint(*command), 2, self.layout.name, self.other.layout.name)

    def test_a_name_or_a_scope_selects_a_cluster(self):
        for cluster in (self.cluster, self.other):
            for words in (cluster.layout.name,), (cluster.layout.scope,), ("--scope", cluster.layout.scope):
                with self.subTest(" ".join(words)):
                    self.assert_selects(self.checked("patrolint", "status", "-n", self.namespace, *words, "-f", "json"), cluster)

    def test_an_empty_namespace_is_an_error(self):
        self.assert_outcome(self.checked("patrolint", "status", "-n", "kube-public", user="admin"), 2, "kube-public")

    def test_a_script_keeps_its_context_and_its_cluster(self):
        kubeconfig = json.loads(self.plane.kubeconfig("dba").read_text())
        kubeconfig["users"].append({"name": "expired", "user": {"token": "no-longer-valid"}})
        kubeconfig["contexts"].append({"name": "staging", "context": {"cluster": "lab", "user": "expired"}})
        self.plane.kubeconfig("staging").write_text(json.dumps({**kubeconfig, "current-context": "staging"}))
        script = f"{self.namespace}-context.sh"
        plan = "plan", "switchover", "--candidate", self.replica.name, "--scope", self.layout.scope
        self.assert_outcome(self.patrolint(*plan, user="staging"), 2)
        self.assert_outcome(self.patrolint(*plan, "--context", CONTEXT, "-o", f"sh={script}", user="staging"), 0)
        self.assert_outcome(self.checked("env", "PLAN_TIMEOUT=120", "sh", script, "--execute", user="staging"), 0, "Done.")
        self.assertIs(self.cluster.leader(), self.replica)
