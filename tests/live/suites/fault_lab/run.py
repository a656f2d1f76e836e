#!/usr/bin/env python3
"""Injects faults into real clusters, runs `patrolint diagnose` on their logs, and applies the first fix that it suggests.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""
import concurrent.futures
import contextlib
import importlib
import json
import pathlib
import re
import shlex
import shutil
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import isolation, ticket
from harness.cluster import Cluster, operate
from harness.runner import Arguments, install, report
from harness.servers import TOP, binary, patrolint
from harness.stores import kubernetes
from suites.fault_lab.fault import FAULTS, PRIMARY_STOPPED
from suites.fault_lab.roots import PRIMARY, REPLICA, differences, roots_of

MODULES = 'joining', 'first_start', 'settings', 'demotion', 'resources', 'takeover', 'pairs', 'healthy'
FIXTURES = TOP / 'fixtures' / 'faults'
# The healthy cluster that this worker has left over from its last fault.
spare = []


def matches(pattern, text):
    return re.search(pattern, text, re.IGNORECASE | re.DOTALL)


def first_fix(incident):
    """The first item of `ways_out`, with its command if it comes from a cause page."""
    text = incident['ways_out'][0]
    return next((fix for fix in incident['fixes'] if text.startswith(fix['text'])), {'text': text})


def first_fixes(fault, incidents):
    """The first fix for each cause. If the cause was not found, an operator would try the first fix of the report."""
    fixable = [incident for incident in incidents if incident['ways_out']]
    chosen = [next((each for each in fixable if any(found.code == root.code for found in roots_of(each))), fixable[0])
              for root in fault.roots if fixable and root is not PRIMARY_STOPPED]
    return [first_fix(each) for each in fixable if any(each is other for other in chosen)]


def patronictl_commands(fix):
    """The words of each command, if patronictl does all of the fix. An editor, a list or a reload goes with a change by hand."""
    commands = [shlex.split(command) for command in re.split(r' && |\n', (fix.get('run') or '').strip())]
    return commands if all(map(is_runnable, commands)) else []


def is_runnable(words):
    return words[:1] == ['sleep'] or words[:1] == ['patronictl'] and words[1] not in ('list', 'reload') and not opens_editor(words)


def opens_editor(words):
    return 'edit-config' in words and not any(re.match(r'-[sp]|--(set|pg|apply|replace)', word) for word in words)


def failed_fix(fault, cluster, incidents, repair):
    """Applies the first fixes, and says why they did not work, or returns `None`."""
    fixes = first_fixes(fault, incidents) if fault.fix else []
    if fault.fix and not fixes:
        return 'no fix is suggested'
    by_hand = [fix for fix in fixes if not patronictl_commands(fix)]
    for fix in by_hand:
        if not matches(fault.fix, f'{fix["text"]}\n{fix.get("run") or ""}'):
            return f'the first fix is another one: {fix["text"]}'
    for fix in fixes:
        for program, *arguments in patronictl_commands(fix):
            if program == 'sleep':
                time.sleep(float(arguments[0]))
            elif output := operate(cluster, arguments):
                return f'`{fix["run"]}` failed: {output.splitlines()[-1]}'
    if by_hand or not fault.fix:
        repair()
    try:
        cluster.wait_until_healthy(35)
    except TimeoutError as error:
        return f'after {[fix.get("run") or fix["text"] for fix in fixes]}: {error}'
    return None


def write(folder, files):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for name, text in files.items():
        (folder / name).write_text(text)


def roles_of(cluster):
    return {PRIMARY: cluster.primary.name} | ({REPLICA: cluster.replica.name} if len(cluster.members) > 1 else {})


def truth(fault, roles):
    roots = [{'code': root.code, 'member': root.member(roles), 'terms': root.terms} for root in fault.roots]
    return json.dumps({
        'class': fault.kind, 'what': fault.what, 'roles': roles, 'roots': roots, 'fix': fault.fix and f'(?is){fault.fix}',
        'patroni': fault.setup[0], 'postgresql': str(fault.setup[1])}, indent=2) + '\n'


def cluster_for(fault):
    """A worker has one cluster at a time."""
    if spare:
        cluster = spare.pop()
        if cluster.setup == fault.setup and not fault.fresh:
            return cluster, True
        cluster.close()
    return Cluster(fault.setup, fault.members), False


def attempt(name, options):
    """Runs one fault. The result has the keys `root`, `fix` and `lab` for what went wrong."""
    fault, misses, started = FAULTS[name], {}, time.monotonic()
    cluster, is_running = cluster_for(fault)
    repairs = []

    def repair():
        while repairs:
            repairs.pop()()
    try:
        if not fault.fresh:
            if not is_running:
                cluster.boot()
            cluster.begin()
        repairs.append(fault.inject(cluster))
        cluster.linger()
        files = ticket.collect(cluster)
        if options.record:
            write(FIXTURES / name, {**files, 'truth.json': truth(fault, roles_of(cluster))})
        if options.diagnose:
            write(cluster.folder / 'ticket', files)
            incidents = patrolint('diagnose', '--format', 'json', cluster.folder / 'ticket').json['incidents']
            misses = {'root': '; '.join(differences(fault.roots, roles_of(cluster), incidents)) or None,
                      'fix': failed_fix(fault, cluster, incidents, repair)}
        if misses.get('root') and options.keep:
            write(options.keep / name, files)
        if misses.get('fix') or not options.diagnose:
            repair()
            cluster.wait_until_healthy()
        # A fix by patronictl may leave traces of the fault, which only the repair removes.
        with contextlib.suppress(TimeoutError):
            if not repairs and not fault.fresh and cluster.is_as_new():
                spare.append(cluster)
    except Exception as error:
        misses['lab'] = f'{type(error).__name__}: {error}'
        if options.keep:
            write(options.keep / name, ticket.collect(cluster))
    finally:
        if not spare:
            cluster.close()
    return name, misses, time.monotonic() - started


def run_all(faults, options):
    isolation.prepare(options.scratch)
    roots = fixes = repaired = 0
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        for future in concurrent.futures.as_completed([pool.submit(attempt, fault.name, options) for fault in faults]):
            name, misses, seconds = future.result()
            roots += misses.get('root', 'not run') is None
            fixes += misses.get('fix', 'not run') is None
            repaired += 'lab' not in misses
            report(name, seconds, [f'{kind}: {text}' for kind, text in misses.items() if text])
    if not options.diagnose:
        print(f'{repaired} of {len(faults)} faults: injected and repaired')
        return repaired == len(faults)
    print(f'{roots} of {len(faults)} faults: exact root causes, {fixes}: fix worked')
    return roots == fixes == repaired == len(faults)


def main():
    arguments = Arguments(__doc__)
    arguments.add_argument('--record', action='store_true', help='write the tickets to fixtures/faults')
    arguments.add_argument('--no-diagnose', dest='diagnose', action='store_false', help='only inject and repair')
    arguments.add_choice('the faults', 'name or class')
    arguments.add_jobs()
    arguments.add_argument('--keep', type=pathlib.Path, metavar='DIR', help='save the logs of each fault that goes wrong here')
    options = arguments.parse_args()
    for module in MODULES:
        importlib.import_module(f'suites.fault_lab.{module}')
    faults = arguments.choose(options, FAULTS.values(), lambda fault: (fault.name, fault.kind),
                              lambda fault: f'{fault.kind:12} {fault.name:42} {fault.setup[0]:7} {fault.setup[1]}  {fault.what}')
    if options.scratch:
        # Faults that can share a cluster follow each other.
        return 0 if run_all(sorted(faults, key=lambda fault: (not fault.fresh, fault.setup)), options) else 1
    arguments.require_root()
    install(fault.setup for fault in faults)
    if any(fault.name.startswith('kubernetes') for fault in faults):
        kubernetes.binaries()
    if options.diagnose:
        binary()
    return isolation.rerun()


if __name__ == '__main__':
    sys.exit(main())
