"""Reads a healthy cluster with nothing but a kubeconfig."""

import re
import unittest.mock
import uuid

from harness.servers import wait_for
from suites.operator_lab.case import Case
from suites.operator_lab.kubelet import V4

CAPTURE = "capture", "--sql", "--since", "1h", "-o"
COMPLAINT = re.compile(r"\b(WARNING|ERROR|FATAL|PANIC|Traceback)\b|could not (accept|receive|send)|unexpected EOF|startup packet")


class Reading(Case):
    def test_status_is_ok(self):
        outcome = self.patrolint("status")
        self.assert_outcome(outcome, 0, "OK  ", *(pod.name for pod in self.cluster.pods))
        self.assert_lacks(outcome.text, self.cluster.pooler)

    def test_status_passes_with_strict(self):
        self.assert_outcome(self.patrolint("status", "--strict"), 0)

    def test_status_reads_every_member(self):
        outcome = self.patrolint("status", "-f", "json")
        self.assert_coverage(outcome, dcs=1, rest_api=3, postgresql=3)
        self.assertEqual(outcome.json["leader"], self.leader.name)

    def test_sql_works_with_a_protocol_that_cannot_close_stdin(self):
        with unittest.mock.patch.object(self.plane.kubelet, "protocols", (V4,)):
            self.assert_coverage(self.patrolint("status", "-f", "json"), postgresql=3)

    def test_check_passes(self):
        self.assert_outcome(self.patrolint("check"), 0)

    def test_diagnose_finds_no_problem(self):
        self.assert_outcome(self.patrolint("diagnose"), 0)

    def test_wait_tells_the_leader_from_a_replica(self):
        self.assert_outcome(self.patrolint("wait", f"leader={self.leader.name}", "writes=yes", "--timeout", "60"), 0)
        self.assert_outcome(self.patrolint("wait", f"leader={self.replica.name}", "--timeout", "5"), 1)

    def test_a_capture_has_sql_and_logs_but_no_secret(self):
        file = f"{self.namespace}.tar.zst"
        self.assert_outcome(self.patrolint(*CAPTURE, file), 0)
        content = self.checked("tar", "-xOf", file)
        self.assert_outcome(content, 0, "database system is ready", *(f"I am ({pod.name})" for pod in self.cluster.pods))
        self.assert_coverage(self.checked("patrolint", "status", file, "-f", "json"), rest_api=3, postgresql=3)

    def test_detailed_output_has_no_secret(self):
        for command in ("status",), ("check",), ("plan", "switchover"), ("diagnose",):
            for form in ("text", "json"):
                outcome = self.patrolint(*command, "-v", "-f", form)
                self.assertNotEqual(outcome.code, 2, outcome.text)

    def test_a_run_leaves_no_error_in_the_logs(self):
        before = self.flushed_logs()
        for user in ("dba", "no-rest"):
            for command in ("status",), ("check",), ("plan", "switchover"), ("diagnose",), (*CAPTURE, f"{self.namespace}-{user}.tar.zst"):
                outcome = self.patrolint(*command, user=user)
                self.assertNotEqual(outcome.code, 2, outcome.text)
        added = [f"{name}: {line}" for name, text in self.flushed_logs().items() for line in text[len(before.get(name, "")) :].splitlines()]
        self.assertFalse(list(filter(COMPLAINT.search, added)))

    def flushed_logs(self):
        mark = uuid.uuid4().hex
        for pod in self.cluster.pods:
            pod.sql(f"DO $$ BEGIN RAISE LOG '{mark}'; END $$")
        wait_for(lambda: all(mark in "".join(pod.logs().values()) for pod in self.cluster.pods), "the logging collectors")
        return self.cluster.logs()
