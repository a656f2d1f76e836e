#!/usr/bin/env python3
"""Runs the Bad examples of error rules on real Patroni and PostgreSQL. Each has to fail, and has to work after the help.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""
import argparse
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import programs
from harness.lab import environment
from harness.runner import Miss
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
    started, trial, passed = time.monotonic(), Trial(site, case), True
    try:
        told = f'; works after {trial.run()}'
    except Exception as error:
        lines = [f'{trial.step}: {type(error).__name__}: {error}', *(trial.scene.last_lines(options.lines) if trial.scene else ())]
        told, passed = ''.join(f'\n       {line}' for line in lines), False
    finally:
        trial.stop()
    print(f'{"ok" if passed else "MISS":4} {time.monotonic() - started:3.0f} s  {case.code}  {case.observation.what}{told}', flush=True)
    return passed


def run_part(cases, options):
    """Runs in the namespaces. Returns the number of misses."""
    patroni, postgresql = programs.folder() / PATRONI / 'bin', programs.postgresql(POSTGRESQL)
    sandbox.enter(options.scratch)
    tempfile.tempdir = '/tmp'
    with Servers() as servers:
        site = sandbox.Site(servers, patroni, postgresql)
        return sum(not attempt(site, case, options) for case in cases[part(options.part)])


def run_all(cases, jobs):
    # There is no network inside, so everything is installed and built first.
    environment(PATRONI)
    programs.postgresql(POSTGRESQL)
    binary()
    with tempfile.TemporaryDirectory(prefix='rules-') as scratch:
        # Bash is process 1 there, and reaps the postmasters that Patroni detaches.
        command = ['unshare', '--mount', '--net', '--ipc', '--pid', '--kill-child', '--mount-proc', 'bash', '-c', '"$@"; exit $?', 'lab',
                   sys.executable, __file__, *sys.argv[1:], '--scratch', scratch]
        parts = [subprocess.Popen([*command, '--part', f'{number + 1}/{jobs}']) for number in range(jobs)]
        try:
            misses = sum(abs(process.wait()) for process in parts)
        finally:
            for process in parts:
                process.kill()
    print(f'{len(cases)} rules: ' + (f'{misses} missed' if misses else 'each Bad example failed, and worked after the help'))
    return not misses


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--list', action='store_true', help='list the rules with their observations, or with their accounts')
    arguments.add_argument('--only', default='', metavar='REGEX', help='the rules whose code, name or group matches')
    arguments.add_argument('--accounts', action='store_true', help='check that each error rule is shown on real servers, or says why not')
    arguments.add_argument('--jobs', type=int, default=2, metavar='N', help='run so many clusters at a time')
    arguments.add_argument('--lines', type=int, default=8, metavar='N', help='print so many lines of each log after a miss')
    arguments.add_argument('--scratch', help=argparse.SUPPRESS)
    arguments.add_argument('--part', help=argparse.SUPPRESS)
    options = arguments.parse_args()
    if options.accounts:
        return 0 if accounts.check(options.list) else 1
    names = {case.code: str(page.paths()[case.code].relative_to(page.RULES).with_suffix('')) for case in CASES}
    cases = [case for case in CASES if re.search(options.only, names[case.code])]
    if not cases:
        arguments.error(f'nothing matches {options.only}')
    if options.list:
        for case in cases:
            print(f'{names[case.code]:56} {case.observation.what}')
        return 0
    if options.scratch:
        return run_part(cases, options)
    if os.geteuid() != 0:
        arguments.error('the lab needs root for its namespaces and mounts')
    return 0 if run_all(cases, min(options.jobs, len(cases))) else 1


if __name__ == '__main__':
    sys.exit(main())
