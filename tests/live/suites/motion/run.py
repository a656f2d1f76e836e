#!/usr/bin/env python3
"""Runs `patrolint predict` on a live cluster under load, lets the event happen, and compares.

    tests/live/suites/motion/run.py [--releases 2.1.7,3.3.11,4.0.5,4.1.5] [--only TEXT] [--quick] [--part I/N]
    tests/live/suites/motion/run.py --kills 25

A line for each situation. The exit code is 0 if what happened was always among what was predicted: the leader, how long nobody could
write, and whether acknowledged commits were lost; and, without --quick, if the simulator allows the whole course.
--quick takes five situations on one cluster of 4.1.5. --kills kills the leader so often
on each release, and counts how often a single winner was predicted.
"""
import argparse
import contextlib
import pathlib
import re
import sys
import time
import traceback
import typing

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness.course import Course
from harness.lab import LOOP_WAIT_SECONDS, Lab
from harness.network import Network, is_available
from harness.runner import print_logs
from harness.servers import Servers, binary, part, patrolint
from harness.steps import roles
from harness.writer import Writer
from suites.motion.situations import QUICK, SITUATIONS, Load, kill_leader, lose_at_once

# A promotion or a restart on a slow machine; the predictions leave it out.
PROMOTION_SECONDS = 10


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--releases', default='2.1.7,3.3.11,4.0.5,4.1.5', help='default: %(default)s')
    arguments.add_argument('--only', default='', metavar='TEXT', help='situations whose description contains this')
    arguments.add_argument('--quick', action='store_true', help='five situations on one cluster of 4.1.5')
    arguments.add_argument('--kills', type=int, default=0, metavar='NUMBER', help='kill the leader so often on each release')
    arguments.add_argument('--part', type=part, default='1/1', metavar='I/N', help='every Nth situation, for N runs side by side')
    options = arguments.parse_args()
    binary()
    started, outcomes = time.monotonic(), []
    for release in ['4.1.5'] if options.quick else options.releases.split(','):
        situations = QUICK if options.quick else [kill_leader()] * options.kills or SITUATIONS
        situations = [it for it in situations if options.only in str(it) and it.exists_in(release)]
        outcomes += try_out(release, situations[options.part], options.quick)
    if options.kills:
        single = sum(outcome.names_one for outcome in outcomes)
        print(f'{single} of {len(outcomes)} predictions named a single winner')
    failures = sum(not outcome.is_alike for outcome in outcomes)
    print(f'{len(outcomes)} situations tried in {time.monotonic() - started:.0f} s, {failures} differ')
    return 1 if failures else 0


class Outcome(typing.NamedTuple):
    """What a comparison came to."""
    is_alike: bool
    # Whether the prediction named a single winner.
    names_one: bool = False


def try_out(release, situations, is_quick):
    """The outcomes of these situations. After one that leaves a cluster broken the next ones get a new one."""
    situations = iter(situations)
    situation = next(situations, None)
    while situation:
        trials = None
        with Servers() as servers:
            try:
                trials = Trials(servers, release, is_quick)
                while situation:
                    current, situation = situation, next(situations, None)
                    yield trials.for_situation(current).try_out(current)
            except Exception:
                traceback.print_exc()
                print_logs(servers)
                yield Outcome(False)
        if trials is None:
            return


class Trials:
    """A cluster of a release, and a standby cluster of it once a situation needs one."""

    def __init__(self, servers, release, is_quick):
        self.network = Network(servers) if is_available() and not is_quick else None
        self.lab = Lab(servers, release, 'on' if is_quick else 'off', network=self.network)
        self.primary, self.standby = Trial(self.lab, not is_quick), None
        Writer(self.lab).prepare()

    def for_situation(self, situation):
        if situation.is_standby and not self.standby:
            self.primary.set({})
            host, port = self.lab.nodes[self.lab.leader()].postgres.split(':')
            settings = {'standby_cluster': {'host': host, 'port': int(port)}}
            self.standby = Trial(Lab(self.lab.servers, self.lab.release, nodes=2, settings=settings, network=self.network))
        return self.standby if situation.is_standby else self.primary


class Trial:
    """Situations on one cluster."""

    def __init__(self, lab, is_simulated=True):
        self.lab, self.is_simulated = lab, is_simulated
        # Those that differ from the first ones.
        self.settings = {}

    def try_out(self, situation):
        """Lets it happen, and compares that with what is predicted."""
        lab = self.lab
        self.set(situation.settings)
        names = roles(lab)
        with Course(lab, situation) as course, contextlib.ExitStack() as state:
            state.enter_context(situation.state(lab, names))
            state.enter_context(Load(lab, situation.is_busy))
            # Some states begin with another leader.
            names = roles(lab)
            question = situation.question.format(**names, upstream='192.0.2.1')
            prediction = patrolint(*question.split(), '--online', '-c', lab.configuration, '--format', 'json').json
            before = lab.nodes[names['leader']]
            logged = before.log.stat().st_size
            with Writer(lab) as writer:
                after = situation.happen(lab, names)
                situation.undo(lab, names)
                state.close()
                lab.recover()
        log = before.log.read_bytes()[logged:].decode(errors='replace')
        self.settings = {**self.settings, **getattr(situation.happen, 'settings', {})}
        seen = {'leader': after, 'is hurried': situation.happen is lose_at_once, 'gap': writer.gap(), 'lost': writer.lost(),
                'stepped down': 'because DCS is not accessible' in log or 'failed to update leader lock' in log}
        differences = list(situation.differences(prediction, seen) if question.startswith('diff') else
                           differences_between(prediction, seen))
        if self.is_simulated:
            differences += course.differences()
        said = prediction.get('verdict') and f'{prediction["verdict"]}, {" or ".join(prediction["winners"]) or "nobody"}; '
        observed = f'{after or "nobody"} leads, no writes for {seen["gap"]:.1f} s, {seen["lost"]} commits lost'
        print(f'{"DIFFERS" if differences else "ok":8}{lab.release:8}{situation}: {said or ""}{observed}', flush=True)
        for difference in differences:
            print(f'          {difference}', flush=True)
        if differences:
            print(f'          {prediction.get("losses")} {prediction.get("depends_on")}', flush=True)
        return Outcome(not differences, len(prediction.get('winners', [])) == 1)

    def set(self, settings):
        """These dynamic settings, and else those that the cluster began with."""
        if settings == self.settings:
            return
        dropped = {name: self.lab.settings.get(name) for name in self.settings}
        self.lab.set(**{**dropped, **settings})
        self.settings = settings
        # Every node reads them in its next loop, and the leader then writes what follows from them.
        time.sleep(2 * LOOP_WAIT_SECONDS)
        self.lab.recover()


def differences_between(prediction, seen):
    """In which respects something else happened than was predicted."""
    if prediction['verdict'] == 'depends':
        outcomes = [row['outcome'] for fact in prediction['depends_on'] for row in fact['outcomes']]
        is_named = any(re.search(rf'\b{seen["leader"] or "no member"}\b', outcome) for outcome in outcomes)
        if outcomes and not is_named:
            yield f'{seen["leader"] or "nobody"} leads; predicted: {"; or ".join(outcomes)}'
        return
    is_outage = prediction['question']['action'] == 'dcs-outage'
    # A request that is refused leaves the leader where it is.
    is_request = prediction['question']['action'] in ('switchover', 'failover')
    leaders = prediction['winners'] or [prediction['leader'] if is_request else None]
    if seen['leader'] not in leaders:
        yield f'{seen["leader"] or "nobody"} leads; predicted: {leaders}'
    if is_outage and seen['stepped down'] == (prediction['verdict'] == 'accepted'):
        yield f'the leader stepped down: {seen["stepped down"]}'
    losses = prediction['losses']
    if losses is None:
        return
    if seen['lost'] and losses['commits'] not in ('at_risk', 'discarded'):
        yield f'{seen["lost"]} commits are lost; predicted: {losses["commits_text"]}'
    least = losses['writes_stop_least_seconds'] or 0
    most = 0 if losses['writes'] == 'go_on' else losses['writes_stop_seconds']
    if most is not None and most + PROMOTION_SECONDS < seen['gap'] or seen['gap'] + 1 < least and not seen['is hurried']:
        yield f'no writes for {seen["gap"]:.1f} s; predicted: {losses["writes_text"]}'


if __name__ == '__main__':
    sys.exit(main())
