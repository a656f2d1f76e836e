#!/usr/bin/env python3
"""Asks patrolint what a change of leader would come to, then really tries it on a live cluster, and compares.

    tests/live/suites/predict_then_do.py [--releases 2.1.7,3.3.11,4.0.5,4.1.5] [--quick]

A line for each pair. The exit code is 0 if all of them are alike, 1 if one is not. --quick takes one cluster and a few pairs.
"""
import argparse
import datetime
import pathlib
import sys
import time
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import ELECTION_SECONDS, Lab
from harness.predictions import Trial
from harness.runner import print_logs
from harness.servers import Servers, binary, commands, patrolint, wait_for


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--releases', default=','.join(CLUSTERS), help='default: %(default)s')
    arguments.add_argument('--quick', action='store_true', help='a few pairs on one cluster of 4.0.5')
    options = arguments.parse_args()
    clusters = {'4.0.5': [('quorum', quick)]} if options.quick else CLUSTERS
    releases = ['4.0.5'] if options.quick else options.releases.split(',')
    binary()
    pairs, failures, started = 0, 0, time.monotonic()
    for release in releases:
        for mode, course in clusters[release]:
            with Servers() as servers:
                trial = Trial()
                try:
                    trial.lab = Lab(servers, release, mode)
                    course(trial)
                except Exception:
                    trial.failures += 1
                    traceback.print_exc()
                    print_logs(servers)
                pairs, failures = pairs + trial.pairs, failures + trial.failures
    print(f'{pairs} predictions tried in {time.monotonic() - started:.0f} s, {failures} differ')
    return 1 if failures else 0


def soon(seconds):
    """A time as a request takes it."""
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)).isoformat(timespec='seconds')


def refusals(trial):
    """Requests that no healthy cluster grants, and one that depends on the release."""
    leader, replica, other = trial.roles()
    trial.switchover('api', leader, 'nobody')
    trial.switchover('api', leader, leader)
    trial.switchover('api', replica, other)
    trial.switchover('api', None, replica)
    trial.switchover('api', leader, replica, '2001-01-01T00:00:00+00:00')
    trial.switchover('api', leader, replica, 'at noon or so')
    trial.switchover('ctl', leader, 'nobody')
    trial.switchover('ctl', leader, leader)
    trial.switchover('ctl', replica, other)
    trial.failover('ctl', 'nobody')
    trial.failover('api', leader)
    trial.failover('dcs', 'nobody')
    # The oldest releases take this for a switchover.
    trial.failover('api', other, leader=replica)


def to_candidates(trial):
    """Each way with a named candidate, and one without."""
    leader, replica, _ = trial.roles()
    trial.switchover('api', leader, replica)
    leader, replica, _ = trial.roles()
    trial.failover('api', replica)
    leader, replica, _ = trial.roles()
    trial.switchover('ctl', leader, replica)
    leader, replica, _ = trial.roles()
    trial.failover('ctl', replica)
    leader, replica, _ = trial.roles()
    trial.switchover('dcs', leader, replica)
    leader, replica, _ = trial.roles()
    trial.switchover('ctl', leader)


def synchronous(trial):
    """The synchronous standby, and the other one."""
    leader, standby, other = trial.roles()
    trial.switchover('api', leader, other)
    trial.switchover('ctl', leader, other)
    trial.switchover('dcs', leader, other)
    leader, standby, other = trial.roles()
    trial.switchover('api', leader, standby)
    leader, standby, other = trial.roles()
    trial.failover('ctl', other)
    leader, standby, other = trial.roles()
    trial.switchover('api', leader)


def asynchronous(trial):
    """Without synchronous_mode."""
    trial.lab.set(synchronous_mode=False)
    trial.lab.wait_until_healthy()


def scheduled(trial):
    leader, replica, _ = trial.roles()
    trial.switchover('api', leader, replica, soon(10))
    leader, replica, _ = trial.roles()
    trial.switchover('ctl', leader, None, soon(15))


def tagged(trial):
    """nofailover on one replica, then on both."""
    leader, replica, other = trial.roles()
    trial.lab.nodes[replica].tag(nofailover=True)
    trial.switchover('api', leader, replica)
    trial.failover('ctl', replica)
    trial.switchover('dcs', leader, replica)
    trial.switchover('api', leader)
    leader, *replicas = trial.roles()
    for name in trial.lab.nodes:
        trial.lab.nodes[name].tag(**({} if name == leader else {'nofailover': True}))
    trial.switchover('api', leader)
    trial.switchover('ctl', leader)
    trial.crash()
    for node in trial.lab.nodes.values():
        node.tag()


def stopped(trial):
    """A replica that is down."""
    leader, replica, other = trial.roles()
    node = trial.lab.nodes[replica]
    node.shut_down()
    trial.switchover('api', leader, replica)
    wait_for(lambda: f'members/{replica}' not in trial.lab.keys(), 'the end of its key', ELECTION_SECONDS)
    trial.switchover('api', leader, replica)
    trial.failover('ctl', replica)
    trial.switchover('ctl', leader)
    node.start()
    trial.lab.wait_until_healthy()


def paused(trial):
    trial.lab.set(pause=True)
    wait_for(lambda: all(node.status().get('pause') for node in trial.lab.nodes.values()), 'the pause')
    leader, replica, _ = trial.roles()
    trial.switchover('api', leader)
    trial.switchover('ctl', leader)
    trial.switchover('api', leader, replica, soon(60))
    trial.switchover('api', leader, replica)
    trial.lab.set(pause=False)
    wait_for(lambda: not any(node.status().get('pause') for node in trial.lab.nodes.values()), 'the end of the pause')
    trial.lab.wait_until_healthy()


def untouched(trial):
    """No command writes: the revision of the DCS and the members' states are the same before and after."""
    lab = trial.lab
    way = ['--online', '-c', lab.configuration]
    bundle = lab.servers.folder / 'bundle.tar.zst'

    def state():
        members = {name: node.status() for name, node in lab.nodes.items()}
        for status in members.values():
            status.pop('dcs_last_seen', None)
        return lab.store.revision(), members

    def equal_around(command):
        # Patroni itself writes at times; whoever writes always is found out.
        before = state()
        patrolint(*command)
        return before == state()
    for command in commands(*way):
        wait_for(lambda command=command: equal_around(command), f'a run of patrolint {command[0]} that changes nothing')

    def bundle_tells_the_same():
        # Not with -c: the configuration is judged as well, and no bundle holds it.
        way = '--dcs', f'etcd3://{lab.store.hosts[0]}', '--scope', lab.scope
        patrolint('capture', *way, '-o', bundle)
        told, kept = patrolint('check', *way, '--format', 'json').json, patrolint('check', bundle, '--format', 'json').json
        return all(told[part] == kept[part] for part in ('summary', 'findings', 'unknown'))
    wait_for(bundle_tells_the_same, 'a bundle that is judged as the live cluster is')
    print(f'ok      {lab.release:8}no command changes anything; check tells the same of a bundle', flush=True)


def with_sql(trial):
    """PostgreSQL is read on the own member, and on the others once their addresses are trusted with the password."""
    way = ['-c', trial.lab.configuration, '--format', 'json']

    def servers_read(*more):
        layers = patrolint('status', *way, *more).json['coverage']['layers']
        return next(layer['checked'] for layer in layers if layer['layer'] == 'postgresql')
    assert (servers_read('--no-sql'), servers_read(), servers_read('--sql-trust', 'all')) == (0, 1, 3)
    plan = patrolint('plan', 'switchover', '--online', '--sql-trust', 'all', *way).json
    assert plan['verdict'] == 'go' and plan['checks']['passed'] and not plan['checks']['unread'], plan
    print(f'ok      {trial.lab.release:8}status and plan read PostgreSQL', flush=True)


def quick(trial):
    untouched(trial)
    with_sql(trial)
    leader, replica, other = trial.roles()
    trial.switchover('api', leader, replica)
    trial.failover('api', replica)
    trial.switchover('dcs', leader, replica)
    trial.switchover('api', leader, leader)
    trial.switchover('ctl', leader, 'nobody')
    trial.switchover('ctl', leader, replica)
    trial.switchover('ctl', leader)


def course(*parts):
    def run(trial):
        for part in parts:
            part(trial)
    return run


CLUSTERS = {
    '2.1.7': [('on', course(untouched, synchronous, refusals, paused, Trial.crash, asynchronous, to_candidates))],
    '3.3.11': [('on', course(untouched, synchronous, refusals, Trial.crash, asynchronous, tagged, scheduled))],
    '4.0.5': [('quorum', course(untouched, to_candidates, refusals, Trial.crash, asynchronous, stopped, scheduled))],
    '4.1.5': [('quorum', course(untouched, to_candidates, refusals, Trial.crash, tagged, asynchronous, paused, stopped))],
}


if __name__ == '__main__':
    sys.exit(main())
