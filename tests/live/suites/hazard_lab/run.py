#!/usr/bin/env python3
"""Plants hazards in real clusters. `patrolint plan` has to name each, its fix has to work, and ignoring it has to do harm.

Needs root, systemd and cgroup2. The lab boots a systemd in new namespaces, and runs itself again in there.
"""
import argparse
import collections
import contextlib
import importlib
import pathlib
import shutil
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import machine, programs
from harness.runner import Arguments, Miss, expect, install, report
from harness.servers import LIVE, binary, wait_for
from harness.stage import summary
from suites.hazard_lab import advice
from suites.hazard_lab.hazard import GUARANTEES, HAZARDS, Hazard
from suites.hazard_lab.systemd import SystemdStage

MODULES = 'startup', 'replication', 'workload', 'archive', 'clients', 'host', 'healthy', 'sessions', 'logs'
# How long a cluster may take to show the harm, or to settle after a fix.
SECONDS = 40
# These paths are inside the machine.
PROGRAM, TARGET, KEPT = map(pathlib.Path, ('/usr/local/bin/patrolint', '/var/target', '/var/misses'))


class Trial:
    """One hazard in one cluster. `passed` has the steps that went as they should, and `misses` the reasons of the others."""

    def __init__(self, stage, case, options):
        self.stage, self.case, self.options, self.passed, self.misses = stage, case, options, [], {}

    @contextlib.contextmanager
    def step(self, name):
        try:
            yield
            self.passed.append(name)
        except (Miss, TimeoutError) as error:
            self.misses[name] = str(error)

    def plan(self, planted):
        outcome = self.stage.plan(*planted.inputs(), maintenance=self.case.maintenance, on=getattr(self.stage, self.case.on))
        if self.options.verbose:
            print(summary(outcome.json), *self.helps(outcome.json), sep='\n', flush=True)
        return outcome.json

    def is_named_in(self, plan):
        return any(line.split()[0] == self.case.code for line in plan['errors'] + plan['warnings'])

    def helps(self, plan):
        return [finding['help'] for finding in plan['findings'] if finding['code'] == self.case.code]

    def plant(self):
        self.stage.assign_roles()
        return self.case.function(self.stage)

    def heed(self):
        """Plants the hazard, applies the fix, and carries out the maintenance."""
        planted = self.plant()
        if self.options.plan:
            with self.step('named'):
                plan = self.plan(planted)
                expect(self.is_named_in(plan), f'no {self.case.code} in {summary(plan)}')
        if 'named' in self.passed:
            with self.step('fixed'):
                if advice.follow(self.stage, self.case, planted, self.helps(plan)):
                    self.passed.append('as printed')
                wait_for(lambda: self.is_ready(self.plan(planted)), f'a GO without {self.case.code}', SECONDS)
        if 'fixed' not in self.passed:
            planted.repair()
        with self.step('went well'):
            self.stage.wait_until_healthy(SECONDS)
            self.stage.wait(self.stage.start_maintenance(self.case.maintenance), SECONDS)
            self.stage.wait_until_healthy(SECONDS)
            wait_for(planted.goal, 'the goal of the fix', SECONDS)
            expect(not planted.harm(), 'the harm is there in spite of the fix')

    def is_ready(self, plan):
        return plan['verdict'] == 'go' and not self.is_named_in(plan)

    def ignore(self):
        """Plants the hazard again, and carries out the maintenance without the fix."""
        planted = self.plant()
        with self.step('harmed'):
            self.stage.start_maintenance(self.case.maintenance)
            wait_for(planted.harm, 'the harm', SECONDS)

    def run(self):
        if self.case.prepare:
            self.case.prepare(self.stage)
        if isinstance(self.case, Hazard):
            self.stage.boot()
            self.heed()
            self.ignore()
        else:
            with self.step('held'):
                self.case.function(self.stage)


def attempt(case, options):
    started = time.monotonic()
    with contextlib.closing(SystemdStage(case.setup, case.members)) as stage:
        trial = Trial(stage, case, options)
        try:
            trial.run()
        except Exception as error:
            trial.misses['lab'] = f'{type(error).__name__}: {error}'
        if trial.misses and options.keep:
            (KEPT / case.name).mkdir(parents=True, exist_ok=True)
            for log in [*stage.folder.glob('*.log'), *stage.folder.glob('*-log/*')]:
                shutil.copy(log, KEPT / case.name / '-'.join(log.relative_to(stage.folder).parts))
    report(case.name, time.monotonic() - started, [f'{step}: {text}' for step, text in trial.misses.items()])
    return trial


def run_all(cases, options):
    trials = [attempt(case, options) for case in cases]
    passed = collections.Counter(step for trial in trials for step in trial.passed)
    hazards = sum(isinstance(case, Hazard) for case in cases)
    print(f'{hazards} hazards: {passed["named"]} named, {passed["harmed"]} did harm when ignored, {passed["fixed"]} fixed by the help '
          f'({passed["as printed"]} by its commands as printed), {passed["went well"]} went well afterwards')
    print(f'{len(cases) - hazards} guarantees: {passed["held"]} held')
    return not any(trial.misses for trial in trials)


def run_in_machine(cases, options):
    """Runs this script again in a new machine, and returns its exit code."""
    install(case.setup for case in cases)
    with machine.boot(LIVE, programs.folder()) as host:
        if options.plan:
            shutil.copy(binary(), host.path(PROGRAM))
        # The host's folder is read-only inside, and programs.py writes lock files beside the programs.
        host.run('mkdir', '-p', KEPT, TARGET / 'live')
        host.run('ln', '-s', *filter(pathlib.Path.is_dir, programs.folder().iterdir()), TARGET / 'live')
        lab = '/usr/bin/python3', pathlib.Path(__file__).resolve(), *sys.argv[1:], '--inside'
        try:
            return subprocess.run(host.enter('env', f'PATROLINT={PROGRAM}', f'CARGO_TARGET_DIR={TARGET}', *lab)).returncode
        finally:
            if options.keep:
                shutil.copytree(host.path(KEPT), options.keep, dirs_exist_ok=True)


def listed(case):
    return f'{case.kind:12} {case.name:36} {getattr(case, "code", ""):7} {case.setup[0]:7} {case.setup[1]}  {case.what}'


def main():
    arguments = Arguments(__doc__)
    arguments.add_choice('the hazards and guarantees', 'name or class')
    arguments.add_argument('--no-plan', dest='plan', action='store_false', help='only plant, repair and observe, without patrolint')
    arguments.add_argument('--verbose', action='store_true', help='print the blockers and warnings of each plan, and the help')
    arguments.add_argument('--keep', type=pathlib.Path, metavar='DIR', help='save the logs of each miss here')
    arguments.add_argument('--inside', action='store_true', help=argparse.SUPPRESS)
    options = arguments.parse_args()
    for module in MODULES:
        importlib.import_module(f'suites.hazard_lab.{module}')
    cases = [*(GUARANTEES.values() if options.plan else ()), *HAZARDS.values()]
    cases = arguments.choose(options, cases, lambda case: (case.name, case.kind), listed)
    if options.inside:
        return 0 if run_all(cases, options) else 1
    arguments.require_root()
    return run_in_machine(cases, options)


if __name__ == '__main__':
    sys.exit(main())
