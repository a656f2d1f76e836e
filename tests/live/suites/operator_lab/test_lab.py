"""Confirms the lab itself with the real kubectl. These tests do not run patrolint."""

from harness.servers import wait_for
from suites.operator_lab.case import Case


class Lab(Case):
    def kubectl(self, *arguments, **options):
        return self.plane.run("kubectl", "-n", self.namespace, *arguments, **options)

    def execute(self, *command, **options):
        return self.kubectl("exec", "-i", self.leader.name, "-c", self.leader.database.spec["name"], "--", *command, **options)

    def logs(self, *options):
        outcome = self.kubectl("logs", self.replica.name, *options)
        self.assert_outcome(outcome, 0)
        return outcome.stdout

    def test_exec_has_the_user_the_streams_and_the_exit_code(self):
        outcome = self.execute("sh", "-c", "id -un; hostname >&2; exit 7")
        self.assert_outcome(outcome, 7)
        self.assertEqual(outcome.stdout, f"{self.layout.exec_user}\n")
        self.assert_has(outcome.stderr, self.leader.name)
        text = "0123456789" * 100_000
        self.assertTrue(self.execute("cat", stdin=text).stdout == text)

    def test_the_programs_of_the_image_work(self):
        self.assert_outcome(self.execute("psql", "-U", "postgres", stdin="SHOW cluster_name"), 0, self.layout.scope)
        self.assert_outcome(self.execute("patronictl", "list"), 0, self.replica.name)
        self.assert_outcome(self.execute("curl", "-sk", f"{self.layout.scheme}://localhost:8008/patroni"), 0, "primary")

    def test_exec_needs_its_permission(self):
        self.assert_outcome(self.execute("true", user="no-commands"), 1, "pods/exec")

    def test_the_workstation_has_no_route_to_a_pod(self):
        self.assert_outcome(self.plane.run("curl", "-sv", f"{self.leader.host.address}:8008"), 7, "unreachable")

    def test_the_options_of_logs(self):
        sidecar = "-c", self.replica.sidecar.spec["name"]
        self.assertRegex(self.logs("--tail=1", "--timestamps"), r"\A\S+\.\d{9}Z .*\n\Z")
        self.assertEqual(self.logs(*sidecar, "--limit-bytes=4", "--since=1h"), "side")
        self.assertEqual(self.logs(*sidecar, "--since-time=2000-01-01T00:00:00Z"), "sidecar\n")
        self.assertEqual(self.logs(*sidecar, "--since-time=2200-01-01T00:00:00Z"), "")
        wait_for(lambda: not self.logs(*sidecar, "--since=1s"), "the line to be too old")
        self.assert_outcome(self.kubectl("logs", self.replica.name, *sidecar, "--previous"), 1, "not found")

    def test_the_previous_log_survives_a_restart(self):
        before = self.logs()
        self.replica.stop()
        self.replica.start()
        self.assert_has(self.logs("--previous"), before)
        self.assert_lacks(self.logs(), before)
