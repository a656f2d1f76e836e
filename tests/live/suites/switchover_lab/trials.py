"""Runs trials on one cluster, and replaces the cluster if it does not recover."""

import contextlib
import random
import shutil
import time

from harness.servers import PATIENCE_SECONDS
from harness.stage import MIDDLE, Stage
from suites.switchover_lab import observer
from suites.switchover_lab.changes import random_change
from suites.switchover_lab.deployment import Deployment
from suites.switchover_lab.score import VERDICTS, Result

CONTROL = 0
# Patroni and HAProxy get this long to notice a change.
NOTICE_SECONDS = 2


class Trials:
    def __init__(self, options):
        self.options, self.stage, self.site = options, None, None

    def close(self):
        if self.stage:
            self.stage.close()

    def prepare(self, number):
        if self.site:
            try:
                return self.assign_roles(number)
            except TimeoutError as error:
                print(f"    The cluster is rebuilt because it did not recover ({error}).", flush=True)
                self.close()
        self.stage = Stage(MIDDLE, 3)
        self.site = Deployment(self.stage, self.options.ssh)
        return self.assign_roles(number)

    def assign_roles(self, number):
        """Waits until everything works. The roles depend only on the number, so that a trial can be rerun alone."""
        stage = self.stage
        stage.primary, stage.replica = stage.members[number % 3], stage.members[(number + 1) % 3]
        stage.wait_until_healthy()
        if stage.wait(stage.leader) is not stage.primary:
            stage.loop(2)
            stage.switchover(stage.primary)
            stage.wait(stage.primary.leads)
        if failures := observer.failures(self.site, stage.primary, PATIENCE_SECONDS):
            raise TimeoutError(", ".join(failures))
        stage.wait(lambda: sum('"streaming"' in value for value in stage.keys().values()) == 2)
        # Server connections that are left from an earlier trial would hide a login that fails.
        self.site.poolers[stage.replica].restart()
        for member in stage.members:
            member.patroni_log.cut()
            member.postgresql_log.cut()

    def run(self, number):
        self.prepare(number)
        stage, site, options = self.stage, self.site, self.options
        dice = random.Random(f"{options.seed}/{number}")
        with contextlib.nullcontext("no change") if number == CONTROL else random_change(site, dice) as change:
            time.sleep(NOTICE_SECONDS)
            before = observer.failures(site, stage.primary, NOTICE_SECONDS, archiving=False)
            way = ["--client-dsn", site.clients[0].dsn, *site.ssh]
            plan = stage.plan(site.proxy.file, *way, *options.plan_arguments)
            # Nobody knows yet whether this trial is a miss, and the switchover destroys the state.
            capture = stage.shared / f"capture-{number}.tar.zst"
            captured = options.keep and stage.online("capture", "--sql", "-o", capture, *way)
            harm = observer.switch_over(site, stage.primary, stage.replica, options.patience)
            blockers = plan.stderr.split()
            if plan.code in VERDICTS:
                blockers = sorted({finding["code"] for finding in plan.json["findings"] if finding["is_blocker"]})
            result = Result(number, change, VERDICTS.get(plan.code, "ERROR"), blockers, before, harm)
            if options.keep and result.is_miss():
                self.keep(result, plan, capture, captured)
        return result

    def keep(self, result, plan, capture, captured):
        folder = self.options.keep / f"seed-{self.options.seed}-trial-{result.number}"
        folder.mkdir(parents=True, exist_ok=True)
        errors = "".join(f"{client.role}: {client.error}\n" for client in self.site.clients if client.error)
        (folder / "trial.txt").write_text(f"{result}\n{errors}{plan.stderr}{captured.text}")
        (folder / "plan.json").write_text(plan.stdout)
        shutil.copy(self.site.proxy.file, folder)
        if capture.exists():
            shutil.copy(capture, folder / "capture.tar.zst")
        for member in self.stage.members:
            for log in (member.patroni_log, member.postgresql_log):
                (folder / f"{member.name}-{log.path.name}").write_text(log.text())
