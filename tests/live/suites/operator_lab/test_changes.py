"""Faults are found, and a plan really moves the leader."""

import re
import subprocess

from harness.servers import wait_for
from suites.operator_lab.case import Case


class Changes(Case):
    def plan(self, *options):
        return self.patrolint("plan", "switchover", "--candidate", self.replica.name, *options)

    def patronictl(self, *arguments):
        subprocess.run([*self.leader.database.inside(), "patronictl", *arguments], check=True, capture_output=True)

    def test_paused_replay_on_the_candidate_is_no_go(self):
        # Outside maintenance mode, Patroni resumes the replay in its next cycle.
        self.patronictl("pause", "--wait")
        self.addCleanup(self.patronictl, "resume", "--wait")
        finding = r"(?i)replay[^.]*paused|paused[^.]*replay"
        self.assertNotRegex(self.plan().text, finding)
        self.addCleanup(self.replica.sql, "SELECT pg_wal_replay_resume()")
        self.replica.sql("SELECT pg_wal_replay_pause()")
        wait_for(lambda: self.replica.sql("SELECT pg_get_wal_replay_pause_state()") == "paused", "the pause")
        plan = self.plan()
        self.assert_outcome(plan, 1, "NO-GO")
        self.assertRegex(plan.text, finding)

    def test_a_read_only_candidate_is_no_go(self):
        # The REST API reports paused replay too, but only SQL shows this setting.
        self.addCleanup(self.replica.sql, "SELECT pg_reload_conf()")
        self.addCleanup(self.replica.sql, "ALTER SYSTEM RESET default_transaction_read_only")
        self.replica.sql("ALTER SYSTEM SET default_transaction_read_only = on")
        self.replica.sql("SELECT pg_reload_conf()")
        wait_for(lambda: self.replica.sql("SHOW default_transaction_read_only") == "on", "the reload")
        self.assert_outcome(self.plan(), 1, "NO-GO", "default_transaction_read_only")

    def test_the_printed_steps_move_the_leader(self):
        plan = self.plan()
        self.assert_outcome(plan, 0, "GO  ")
        commands = re.findall(
            r"^ {5}(?:Before|Check|Prepare|Run|Wait|Verify)? +((?:pl\(\)|pl|patrolint|kubectl|patronictl|ssh) .*)", plan.stdout, re.M
        )
        self.assertTrue(any(command.startswith("kubectl") for command in commands), plan.text)
        self.assertTrue(any(command.startswith("pl wait") for command in commands), plan.text)
        self.assert_outcome(self.checked("sh", "-exc", "\n".join(commands)), 0)
        self.assertIs(self.cluster.leader(), self.replica)

    def test_the_script_moves_the_leader_and_diagnose_sees_it(self):
        self.assert_outcome(self.plan("-o", f"sh={self.namespace}.sh"), 0)
        outcome = self.checked("env", "PLAN_TIMEOUT=120", "sh", f"{self.namespace}.sh", "--execute")
        self.assert_outcome(outcome, 0, "Done.")
        self.assert_lacks(outcome.text, "checkpoint failed", "error:")
        self.assertIs(self.cluster.leader(), self.replica)
        self.cluster.wait_until_healthy()
        self.assert_outcome(self.patrolint("diagnose"), 0, f"Switchover {self.leader.name} → {self.replica.name}")

    def test_when_a_container_is_down_no_permission_is_blamed(self):
        self.addCleanup(self.replica.start)
        self.replica.stop()
        outcome = self.patrolint("status")
        self.assert_outcome(outcome, 1, self.replica.name)
        self.assert_lacks(outcome.text, "permission")
