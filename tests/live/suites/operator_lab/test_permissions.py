"""A missing permission is named. It never looks like a member that is down, and what was not read is never OK."""

from suites.operator_lab.case import Case

WITHOUT_STORE = {"endpoints": "no-ep", "configmaps": "no-cm"}


class Permissions(Case):
    def assert_named(self, outcome, codes, *permissions):
        self.assertIn(outcome.code, codes, f"\n{outcome.text}")
        text = " ".join(outcome.text.split())
        self.assert_has(text, *permissions)
        self.assert_lacks(text, "PTL408", "has no leader", *(f"{pod.name} is down" for pod in self.cluster.pods))

    def assert_no_verdict(self, user, codes, *permissions):
        for command in ("status",), ("plan", "switchover"):
            with self.subTest(command[0]):
                self.assert_named(self.patrolint(*command, user=user), codes, *permissions)

    def assert_members_run(self, user, **coverage):
        outcome = self.patrolint("status", "-f", "json", user=user)
        self.assert_coverage(outcome, **coverage)
        self.assertEqual(sorted(member["state"] for member in outcome.json["members"]), ["running", "streaming", "streaming"])

    def test_without_list_pods(self):
        self.assert_no_verdict("no-members", (2, 3), "list pods")

    def test_without_the_objects_that_hold_the_state(self):
        self.assert_no_verdict(WITHOUT_STORE[self.layout.store], (2, 3), f"list {self.layout.store}")

    def test_the_other_kind_of_object_is_not_needed(self):
        (other,) = WITHOUT_STORE.keys() - {self.layout.store}
        self.assert_members_run(WITHOUT_STORE[other], dcs=1, rest_api=3, postgresql=3)

    def test_without_proxy_rest_goes_through_exec(self):
        self.assert_members_run("no-rest", rest_api=3, postgresql=3)

    def test_without_exec(self):
        self.assert_no_verdict("no-commands", (3,), "pods/exec")
        self.assert_members_run("no-commands", rest_api=3, postgresql=0)

    def test_without_proxy_and_exec(self):
        self.assert_no_verdict("viewer", (3,), "pods/proxy", "pods/exec")
        self.assert_members_run("viewer", rest_api=0, postgresql=0)

    def test_without_log_diagnose_has_no_verdict(self):
        self.assert_named(self.patrolint("diagnose", user="no-output"), (2, 3), "pods/log")

    def test_without_log_capture_says_so(self):
        outcome = self.patrolint("capture", "--since", "1h", "-o", f"{self.namespace}-partial.tar.zst", user="no-output")
        self.assert_has(outcome.text, "pods/log")
