#!/usr/bin/env python3
"""Compares what patrolint predicts for a real cluster with two sites with what the cluster then does.

    tests/live/suites/sites.py [--only REGEX] [--list] [--quick] [--keep FOLDER]

pg1 and pg2 are in dc1, and pg3 is in dc2. Each value of synchronous_cross_site is tried in both synchronous modes, with and without
synchronous_mode_strict. The events are a reboot of pg3, switchovers, a crash of the leader and the loss of each site. A client finds out
whether commits work. The exit code is 1 if a prediction differs.
"""

import itertools
import json
import pathlib
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import LEADING, Lab
from harness.predictions import Trial, differences_between
from harness.runner import Arguments, print_logs
from harness.servers import Servers, binary, patrolint, wait_for
from harness.stimuli import perform, sql
from harness.writer import Writer

RELEASE = "5.0.0"
SITES = {"pg1": "dc1", "pg2": "dc1", "pg3": "dc2"}
HOME, REMOTE, REMOTE_STANDBY = "dc1", "dc2", "pg3"
CROSS_SITE_MODES = ["any", "balanced", "prefer_local", "prefer_remote", "local_only", "remote_only"]
TIMINGS = {"loop_wait": 1, "retry_timeout": 3}
# Patroni has finished reacting to an event after so many HA loops. What is still broken then stays broken.
REACTION_LOOPS = 4
# The one value of `writes` with which they do not resume by themselves.
STOP = "stop"

Document = dict[str, Any]
# What differs: its name, as predicted, as observed.
Difference = tuple[str, object, object]


class Setup(NamedTuple):
    """The settings of synchronous replication."""

    mode: str
    is_strict: bool
    cross_site: str

    def name(self) -> str:
        return f"{self.mode} {'strict' if self.is_strict else 'non-strict'} {self.cross_site}"

    def settings(self) -> Document:
        return {
            "synchronous_mode": True if self.mode == "on" else self.mode,
            "synchronous_mode_strict": self.is_strict,
            "synchronous_cross_site": self.cross_site,
        }


SETUPS = list(itertools.starmap(Setup, itertools.product(["quorum", "on"], [True, False], CROSS_SITE_MODES)))
QUICK_SETUP = Setup("quorum", is_strict=True, cross_site="remote_only")


class SiteTrial(Trial):
    """Each event begins and ends with a healthy cluster."""

    def __init__(self, keep: pathlib.Path | None) -> None:
        super().__init__()
        self.keep = keep
        # The state of the cluster at the last question and the answer, by file name.
        self.evidence: dict[str, Document] = {}

    def start(self, servers: Servers, setup: Setup) -> None:
        self.lab = Lab(servers, RELEASE, setup.mode, sites=SITES, settings=TIMINGS | setup.settings())
        self.client, self.numbers = Writer(self.lab), itertools.count()
        self.client.prepare()

    def configure(self, setup: Setup) -> None:
        self.lab.set(**setup.settings())
        self.let_patroni_react()
        self.lab.wait_until_healthy()

    def reboot_remote_standby(self) -> None:
        """Follows the plan. If there is none, commits really have to hang while the member is down."""
        plan = self.ask("plan", "reboot", REMOTE_STANDBY)
        if plan["verdict"] == "go":
            for step in plan["steps"]:
                self.take_step(step)
        else:
            perform(self.lab, f"stop {REMOTE_STANDBY}")
            self.check_commits(f"plan reboot {REMOTE_STANDBY}: {plan['verdict']}", plan["summary"], should_work=False)
        self.restore()

    def take_step(self, step: Document) -> None:
        verb, subject = step["verb"], step["subject"]
        if verb == "set":
            self.lab.ctl("edit-config", "--force", "--set", f"{subject}={step['value']}").check_returncode()
        elif verb == "stop":
            perform(self.lab, f"stop {subject}")
        else:
            assert verb == "reboot", f"a reboot has no step {verb}"
            self.restore()
        self.check_commits(f"plan reboot: {step['title']}", step["writes"], should_work=step["writes"] != "stopped")

    def switch_over(self, site: str | None = None) -> None:
        prediction = self.switchover("ctl", self.lab.leader(), site=site)
        if prediction["verdict"] == "accepted":
            writes = prediction["losses"]["writes"]
            self.check_commits("after the switchover", writes, should_work=writes != STOP)

    def crash_leader(self) -> None:
        self.lose("crash", [self.lab.leader()])

    def lose_site(self, site: str) -> None:
        """`quorum` and `status` say what the loss of each site does, without being asked for one."""
        by_quorum = entry_of(site, self.ask("quorum")["margins"]["sites"])
        by_status = entry_of(site, self.ask("status")["sites"])
        before = self.lab.leader()
        after, commits = self.lose(f"loss of {site}", [name for name in SITES if SITES[name] == site])
        self.record(f"quorum: {by_quorum['writes']}", list(quorum_differences(by_quorum, before, after, commits)))
        self.record(f"status: {by_status['if_lost']}", list(status_differences(by_status, before, after, commits)))

    def lose(self, title: str, members: list[str]) -> tuple[str | None, str]:
        """Kills members, and compares with `predict crash`. Returns who led while they were down, and what commits did."""
        before = self.lab.leader()
        prediction = self.predict("crash", *members)
        # The keys would expire after ttl. Deleting them has the same effect at once.
        for verb, name in itertools.product(["crash", "expire"], members):
            perform(self.lab, f"{verb} {name}")
        commits, after = self.try_commits(), self.lab.leader()
        differences = list(crash_differences(prediction, before, after, commits, members))
        self.record(f"{before}: {title}: {after or 'nobody'} leads, commits {commits}", differences)
        self.restore()
        return after, commits

    def return_home(self) -> None:
        """Moves the leader to the first site. A switchover cannot do that in all modes."""
        if SITES[self.lab.leader()] != HOME:
            self.failover("ctl", "pg1")

    def restore(self) -> None:
        for name in self.lab.nodes:
            perform(self.lab, f"start {name}")
        self.lab.recover()

    def check_commits(self, title: str, predicted: str, should_work: bool) -> None:
        commits = self.try_commits()
        is_right = commits == ("work" if should_work else "hang")
        self.record(f"{title}: commits {commits}", [] if is_right else [("commits", predicted, commits)])

    def try_commits(self) -> str:
        """Whether commits `work`, `hang` or `fail` once Patroni has reacted to the last event."""
        self.let_patroni_react()
        leader = self.lab.nodes.get(self.lab.leader())
        if leader is None:
            return "work" if self.commit() else "fail"
        wait_for(lambda: leader.status().get("role") in LEADING, f"the promotion of {leader.name}")
        has_had_time = self.lab.count_loops(REACTION_LOOPS)
        while not self.commit():
            if has_had_time():
                waiting = sql(leader, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
                return "hang" if int(waiting) else "fail"
        return "work"

    def commit(self) -> bool:
        is_acknowledged = self.client.commit(next(self.numbers))
        self.client.hang_up()
        return is_acknowledged

    def let_patroni_react(self) -> None:
        wait_for(self.lab.count_loops(REACTION_LOOPS), f"{REACTION_LOOPS} HA loops")

    def predict(self, *words: str) -> Document:
        return self.ask("predict", *words)

    def ask(self, command: str, *words: str) -> Document:
        self.evidence["input/dcs.json"] = {self.lab.prefix + name: value for name, value in self.lab.keys().items()}
        self.evidence |= {f"input/rest/{name}/patroni.json": node.status() for name, node in self.lab.nodes.items()}
        answer = patrolint(command, *words, "--online", "-c", self.lab.configuration, "--format", "json").json
        self.evidence[f"{command}.json"] = answer
        return answer

    def record(self, title: str, differences: list[Difference]) -> None:
        super().record(title, differences)
        if differences and self.keep:
            self.save_evidence(self.keep / str(self.pairs))

    def save_evidence(self, folder: pathlib.Path) -> None:
        files = {name: json.dumps(document, indent=1) for name, document in self.evidence.items()}
        files |= {f"logs/{name}.log": node.log.read_text(errors="replace") for name, node in self.lab.nodes.items()}
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        print(f"          saved in {folder}", flush=True)


def entry_of(site: str, entries: list[Document]) -> Document:
    by_name = {entry["name"]: entry for entry in entries}
    assert site in by_name, f"there is no site {site} in {entries}"
    return by_name[site]


def crash_differences(prediction: Document, before: str, after: str | None, commits: str, lost: list[str]) -> Iterator[Difference]:
    writes = prediction["losses"] and prediction["losses"]["writes"]
    if not writes or (writes == STOP) == (commits == "work"):
        yield "commits", writes, commits
    if before in lost:
        yield from differences_between(prediction, before, {"leader": after, "accepted": after is not None, "gate": "race"})
    elif after != before:
        yield "leader", before, after


def quorum_differences(loss: Document, before: str, after: str | None, commits: str) -> Iterator[Difference]:
    if (loss["writes"] == STOP) == (commits == "work"):
        yield "commits", loss["writes"], commits
    # `winners` is null if there is no leader race, and empty if nobody wins it.
    leaders = [before] if loss["winners"] is None else loss["winners"] or [None]
    if after not in leaders:
        yield "leader", leaders, after


def status_differences(loss: Document, before: str, after: str | None, commits: str) -> Iterator[Difference]:
    leaders, expected_commits = {
        "leader_stays": ([before], "work"),
        "commits_wait": ([before], "work"),
        "commits_hang": ([before], "hang"),
        "failover": (loss["winners"], "work"),
        "failover_then_commits_hang": (loss["winners"], "hang"),
        "no_failover": ([None], "fail"),
    }.get(loss["if_lost"], ([], None))
    if after not in leaders or commits != expected_commits:
        yield "leader and commits", loss["summary"], (after, commits)


def all_events(trial: SiteTrial) -> None:
    trial.reboot_remote_standby()
    trial.lose_site(REMOTE)
    for event in trial.switch_over, trial.crash_leader, lambda: trial.lose_site(HOME):
        event()
        trial.return_home()
    trial.switch_over(site=REMOTE)
    trial.switch_over(site=HOME)
    trial.return_home()


def quick_events(trial: SiteTrial) -> None:
    trial.reboot_remote_standby()
    trial.switch_over(site=REMOTE)


def run(trial: SiteTrial, setups: list[Setup], events: Callable[[SiteTrial], None]) -> None:
    """Uses one cluster for all setups."""
    with Servers() as servers:
        try:
            trial.start(servers, setups[0])
            for setup in setups:
                print(setup.name(), flush=True)
                if setup != setups[0]:
                    trial.configure(setup)
                events(trial)
        except (AssertionError, TimeoutError, subprocess.SubprocessError):
            trial.failures += 1
            traceback.print_exc()
            print_logs(servers)


def main() -> int:
    arguments = Arguments(__doc__)
    arguments.add_choice("the setups", "name")
    arguments.add_argument("--quick", action="store_true", help=f"try a reboot and a switchover with {QUICK_SETUP.name()}")
    arguments.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="save the state, answer and logs of each difference")
    options = arguments.parse_args()
    offered, events = ([QUICK_SETUP], quick_events) if options.quick else (SETUPS, all_events)
    setups = arguments.choose(options, offered, lambda setup: [setup.name()], Setup.name)
    binary()
    trial, started = SiteTrial(options.keep), time.monotonic()
    run(trial, setups, events)
    print(f"{trial.pairs} predictions tried in {time.monotonic() - started:.0f} s, {trial.failures} differ")
    return 1 if trial.failures else 0


if __name__ == "__main__":
    sys.exit(main())
