"""Makes a plan on the desk with a bare command, and runs its script as printed."""

import contextlib
import itertools
import json
import os
import re
import select
import signal
import subprocess
import time
import typing

from harness.runner import expect
from harness.servers import SECRET
from harness.stage import end_group
from suites.switchover_lab.maintenance import relocated

PROMPT = 'Do this step manually, then type "done": '
STEP_SECONDS = 180
POLL_SECONDS = 0.02
NUMBERS = itertools.count(1)


class ScriptRun(typing.NamedTuple):
    code: int
    output: str


def steps_begun(output):
    return [int(number) for number in re.findall(r"^== (\d+)\. ", output, re.MULTILINE)]


class Plan:
    def __init__(self, site, *arguments):
        name = site.desk.home / f"plan-{next(NUMBERS)}"
        self.site, self.desk, self.arguments = site, site.desk, arguments
        self.saved, self.script = name.with_suffix(".json"), name.with_suffix(".sh")
        # The step in which the script was killed last.
        self.killed_in, self.has_begun = None, False
        self.outcome = self.desk.patrolint("plan", *arguments, "-o", f"json={self.saved.name}", "-o", f"sh={self.script.name}")
        self.json = json.loads(self.saved.read_text()) if self.saved.exists() else {}
        expect("verdict" in self.json, f"plan {arguments[0]} wrote no plan, and its exit code is {self.outcome.code}")

    def expect_verdict(self, verdict, code):
        found = self.json["verdict"], self.outcome.code
        expect(found == (verdict, code), f"the verdict and the exit code are {found}, not {verdict, code}")

    def expect_same_from_capture(self):
        """A thorough capture has the same blockers. It is left beside the plan, with /srv in place of the lab's folder."""
        site, capture = self.site, self.saved.with_suffix(".tar.zst")
        self.desk.patrolint("capture", "--thorough", "-o", capture.name)
        replayed = site.patrolint("plan", *self.arguments, capture.name, "--format", "json", on=self.desk).json
        claims = [[blocker["claim"] for blocker in plan["blockers"]] for plan in (self.json, replayed)]
        expect(claims[0] == claims[1], f"the capture has other blockers: {replayed['blockers']}")
        capture.write_bytes(relocated(capture.read_bytes(), site.folder, site.environment))

    def check(self, *options):
        return self.desk.patrolint("plan", "--check", self.saved.name, *options)

    def execute(self, *options, variables=None, kill_when=None, **manual):
        """Runs the script. `manual` has a function for the verb of each manual step, which gives the answer.

        `kill_when` gets the output so far. Once it returns a signal's number, or True for SIGKILL, the script's processes get that.
        """
        steps = self.json["rollback" if "--rollback" in options else "steps"]
        print(f"$ sh {self.script.name} --execute", *options, flush=True)
        command = [*self.desk.entry(), "sh", self.script.name, "--execute", *options]
        variables = {**self.desk.shell_variables(), "PLAN_TIMEOUT": str(STEP_SECONDS - 60), **(variables or {})}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        process, output = subprocess.Popen(command, env=variables, bufsize=0, start_new_session=True, **pipes), ""
        try:
            while part := read(process, kill_when, output):
                print(part, end="", flush=True)
                output += part
                if output.endswith(PROMPT):
                    number = steps_begun(output)[-1]
                    verb = next(step["verb"] for step in steps if step["number"] == number)
                    verb = verb.replace("-", "_")
                    expect(verb in manual, f"step {number} ({verb}) is manual")
                    # A terminal would echo the end of the answer's line.
                    print(flush=True)
                    output += "\n"
                    process.stdin.write(f"{manual[verb]()}\n".encode())
            expect(SECRET not in output + self.script.read_text(), "the script shows a password")
            return ScriptRun(process.wait(10), output)
        finally:
            end_group(process)

    def cutover_option(self):
        return ("--cutover",) if self.json["cutover"] else ()

    def rehearse(self):
        """Runs the script without --cutover, which has to end with the rehearsal and leave the cluster alone."""
        self.expect_verdict("go", 0)
        with undisturbed(self.site):
            run = self.execute()
        expect(run.code == 0 and "The rehearsal has worked, and took" in run.output, "the rehearsal failed")
        expect(steps_begun(run.output)[-1] == self.json["cutover"] - 1, "without --cutover, the script did not end with the rehearsal")
        self.has_begun = True
        return run

    def expect_early_stop(self, reason, **options):
        """Even with --cutover, the script has to stop with this reason before any member does."""
        self.expect_verdict("go", 0)
        with undisturbed(self.site):
            run = self.execute("--cutover", **options)
            expect(run.code == 1 and re.search(reason, run.output), f"the script did not stop because of {reason}")
            self.roll_back()

    def go_on(self, **options):
        """Runs the script without --from. It has to begin with its first step, or where it was killed."""
        self.expect_verdict("go", 0)
        run = self.execute(*self.cutover_option(), **options)
        if self.killed_in:
            # The kill can come between the end of a step and the title of the next one.
            allowed = self.killed_in, self.killed_in + 1
        else:
            allowed = (self.json["cutover"] if self.has_begun and self.arguments[0] == "restore" else 1,)
        begun = steps_begun(run.output)
        expect(begun and begun[0] in allowed, f"the script ran the steps {begun}, but had to begin with step {allowed[0]}")
        return run

    def kill(self, condition, **manual):
        """Runs the script until the condition holds, and then kills its process group. Returns its output."""
        return self.kill_by(lambda _: condition(), condition.__doc__, **manual)

    def kill_in(self, verb, **manual):
        """Kills the script when it begins the first step with this verb."""
        number = self.number_of(verb)
        return self.kill_by(lambda output: number in steps_begun(output), f"step {number} began", **manual)

    def kill_by(self, kill_when, what, **manual):
        run = self.go_on(kill_when=kill_when, **manual)
        expect(run.code == -signal.SIGKILL, f"the script ended with exit code {run.code} before {what}")
        self.killed_in = steps_begun(run.output)[-1]
        print(f"\nThe script was killed in step {self.killed_in}.", flush=True)
        return run.output

    def finish(self, **manual):
        """Returns what plan --check says afterwards."""
        run, last = self.go_on(**manual), len(self.json["steps"])
        expect(run.code == 0, "the script failed")
        check = self.check("--done", last)
        self.site.expect_answer(check.code == 0 and check.stdout.startswith("DONE"), "plan --check does not say DONE after the last step")
        self.site.expect_answer(self.check("--done", last + 1).code == 2, "plan --check accepts a step that does not exist")
        again = self.execute()
        expect(again.code == 0 and not steps_begun(again.output), "a finished script does not just say so")
        return " ".join(check.stdout.split())

    def roll_back(self, **manual):
        expect(self.execute("--rollback", **manual).code == 0, "the rollback failed")

    def abandon(self, **manual):
        """Kills the script in the last step before the point of no return, and rolls back."""
        self.kill_in("reset-dcs", **manual)
        self.roll_back(**manual)

    def number_of(self, verb):
        """The number of the first step with this verb, or `None`."""
        return next((step["number"] for step in self.json["steps"] if step["verb"] == verb), None)

    def look(self):
        """While the script waits in a manual step, the plan is neither finished nor off its course."""
        check = self.check()
        self.site.expect_answer(is_under_way(check), "plan --check contradicts a script that waits")
        return "done"


def is_under_way(check):
    return check.code in (0, 3) and not check.stdout.startswith("DONE")


@contextlib.contextmanager
def undisturbed(site):
    """No member may stop in the block, and the client may see no error."""
    site.ledger.advance()
    servers, errors = [member.postmaster() for member in site.members], len(site.ledger.errors)
    yield
    site.ledger.advance()
    expect([member.postmaster() for member in site.members] == servers, "a member has stopped")
    expect(len(site.ledger.errors) == errors, f"the client saw {site.ledger.errors[errors:]}")


def read(process, kill_when, output):
    """The next part of a script's output. It is empty at the end."""
    deadline = time.monotonic() + STEP_SECONDS
    while not select.select([process.stdout], [], [], POLL_SECONDS)[0]:
        expect(time.monotonic() < deadline, f"the script printed nothing for {STEP_SECONDS} s")
        if kill_when and process.poll() is None and (wanted := kill_when(output)):
            os.killpg(process.pid, signal.SIGKILL if wanted is True else wanted)
    return process.stdout.read(4096).decode(errors="replace")
