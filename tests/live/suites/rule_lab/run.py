#!/usr/bin/env python3
"""Runs the Bad examples of error rules on real Patroni and PostgreSQL. Each has to fail, and has to work after the help.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""
import argparse
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import isolation, programs
from harness.runner import Arguments, Miss, install, report
from harness.servers import Servers, binary, part, wait_for
from suites.rule_lab import accounts, advice, page, sandbox
from suites.rule_lab.cases import CASES
from suites.rule_lab.scene import Scene

PATRONI, POSTGRESQL = '4.1.5', 15
# How long a failure has to last. That is three HA loops, so that a cluster that is only slow does not count as broken.
LASTS_SECONDS = 3


class Trial:
    """One case. `scene` is the cluster that runs now, and `step` says how far the case has come."""

    def __init__(self, site, case):
        self.site, self.case, self.scene, self.step = site, case, None, 'Bad example'

    def start(self, example):
        self.stop()
        self.scene = Scene(self.site, self.case, example)
        self.scene.start()

    def stop(self):
        if self.scene:
            self.scene.stop()

    def observe_failure(self):
        observation = self.case.observation
        wait_for(lambda: observation.fails(self.scene), f'the failure: {observation.what}')
        deadline = time.monotonic() + LASTS_SECONDS
        while time.monotonic() < deadline and not self.scene.first.has_exited():
            time.sleep(1)
            if observation.works(self.scene):
                raise Miss('the Bad example works')

    def follow_help(self, example):
        """Returns how it was followed. A change of a node's file or tags gets a new cluster."""
        if not example.is_state():
            changed, way = advice.changed_files(self.scene)
            self.start(changed)
            return way
        # A rule on a host leaves the finding to a rule on SQL while PostgreSQL runs, so it is asked after the failure.
        help_text = example.has('host:') and advice.printed_help(self.scene)
        if self.case.event:
            self.start(example)
        help_text = help_text or advice.printed_help(self.scene)
        if self.case.by_hand or self.scene.has_nodes_of(example.patched()):
            return advice.follow_while_running(self.scene, help_text)
        self.start(example.patched())
        return 'the diff'

    def run(self):
        example, event = page.bad_example(self.case.code, self.case.example), self.case.event or (lambda scene: None)
        self.start(example)
        event(self.scene)
        self.observe_failure()
        self.step = 'help'
        way = self.follow_help(example)
        event(self.scene)
        wait_for(lambda: self.case.observation.works(self.scene), f'a working cluster after {way}')
        return way


def attempt(site, case, options):
    """Returns whether the case passed."""
    started, trial, title, misses = time.monotonic(), Trial(site, case), f'{case.code}  {case.observation.what}', []
    try:
        title += f'; works after {trial.run()}'
    except Exception as error:
        misses = [f'{trial.step}: {type(error).__name__}: {error}', *(trial.scene.last_lines(options.lines) if trial.scene else ())]
    finally:
        trial.stop()
    report(title, time.monotonic() - started, misses)
    return not misses


def run_part(cases, options):
    """Runs in the namespaces. Returns the number of misses."""
    patroni, postgresql = programs.folder() / PATRONI / 'bin', programs.postgresql(POSTGRESQL)
    sandbox.enter(options.scratch)
    tempfile.tempdir = '/tmp'
    with Servers() as servers:
        site = sandbox.Site(servers, patroni, postgresql)
        return sum(not attempt(site, case, options) for case in cases[part(options.part)])


def run_all(cases, jobs):
    install([(PATRONI, POSTGRESQL)])
    binary()
    misses = isolation.rerun_in_parts(jobs)
    print(f'{len(cases)} rules: ' + (f'{misses} missed' if misses else 'each Bad example failed, and worked after the help'))
    return not misses


def main():
    arguments = Arguments(__doc__)
    arguments.add_choice('the rules with their observations, or with their accounts', 'code, name or group')
    arguments.add_argument('--accounts', action='store_true', help='check that each error rule is shown on real servers, or says why not')
    arguments.add_jobs()
    arguments.add_argument('--lines', type=int, default=8, metavar='N', help='print so many lines of each log after a miss')
    arguments.add_argument('--part', help=argparse.SUPPRESS)
    options = arguments.parse_args()
    if options.accounts:
        return 0 if accounts.check(options.list) else 1
    names = {case.code: str(page.paths()[case.code].relative_to(page.RULES).with_suffix('')) for case in CASES}
    cases = arguments.choose(options, CASES, lambda case: [names[case.code]], lambda case: f'{names[case.code]:56} {case.observation.what}')
    if options.scratch:
        return run_part(cases, options)
    arguments.require_root()
    return 0 if run_all(cases, min(options.jobs, len(cases))) else 1


if __name__ == '__main__':
    sys.exit(main())
