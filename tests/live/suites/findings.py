#!/usr/bin/env python3
"""Reproduces on live clusters what docs/patroni-findings.md lists as confirmed.

    tests/live/suites/findings.py [--release 4.1.5] [--part I/N]

The exit code is 0 if Patroni shows each of them. Needs root for its network.
"""
import argparse
import pathlib
import sys
import time
from datetime import datetime, timedelta, timezone

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.steps import STRICT, play
from harness.lab import TTL_SECONDS, Lab
from harness.writer import Writer
from harness.network import Network
from harness.servers import Servers, part, wait_for


def stall(lab):
    names = play(lab, '0 schedule S 3600; 1 tag S {"nosync": true}')
    wait_for(lambda: names['other'] in lab.keys()['sync'], 'another synchronous standby', 60)
    play(lab, '0 crash L')
    time.sleep(3 * TTL_SECONDS)
    is_leaderless = not lab.leader()
    lab.store.delete(lab.prefix + 'failover')
    leader = wait_for(lab.leader, 'a leader', 60)
    return is_leaderless and f'no leader {3 * TTL_SECONDS} s after the crash; {leader} leads once /failover is deleted'


def candidate(lab):
    return loss(lab, '0 schedule S 3600; 3 isolate S; 4 isolate L; 0 crash L; 0 mend S')


def voter(lab):
    return loss(lab, '3 isolate O; 3 crash S; 6 isolate L; 0 crash L; 0 mend O')


def loss(lab, steps):
    writer = Writer(lab)
    writer.prepare()
    with writer:
        names = play(lab, steps)
    return lacks(lab, writer, wait_for(lambda: lab.leader() != names['leader'] and lab.leader(), 'another leader', 90))


def error(lab):
    play(lab, '0 tag pg3 {"nofailover": true}; 12 set {"synchronous_node_count": 4}; 25 roles')
    lines = [line for line in lab.nodes[lab.leader()].log.read_text().splitlines() if 'QuorumError: ' in line]
    return 5 < len(lines) and f'{len(lines)} times in 25 s: {lines[-1]}'


def restart(lab):
    leader = lab.nodes[play(lab, '0 stall O; 0 write 1000')['leader']]
    leader.ask('POST', '/restart', {'schedule': (datetime.now(timezone.utc) + timedelta(seconds=3)).isoformat()})
    wait_for(lambda: leader.status()['state'] != 'running', 'its shutdown', 30)
    leader.host.cut()
    other = wait_for(lambda: lab.leader() != leader.name and lab.leader(), 'another leader', 90)
    known = len(leader.log.read_text())
    wait_for(lambda: 'and I was a leader' in leader.log.read_text()[known:], 'its demotion', 120)
    return f'{leader.name} has started as a primary while {other} led'


def stale(lab):
    """The query of the lost leader takes each node two seconds, in which pg2 begins to hang."""
    writer = Writer(lab)
    writer.prepare()
    play(lab, '20 freeze pg1; 1 expire pg1; 1 freeze-patroni pg2; 3 crash pg1; 25 wait 0')
    with writer:
        play(lab, '5 crash pg3; 0 expire pg3; 2 thaw pg2')
    return lacks(lab, writer, 'pg2')


def diverge(lab):
    """pg1 is down with WAL that nobody has received; returns the new leader and its standby."""
    play(lab, '3 isolate pg2; 0 isolate pg3; 0 write 20000000; 0 isolate pg1; 0 crash pg1; 0 mend pg2; 0 mend pg3')
    leader = wait_for(lambda: lab.leader() != 'pg1' and lab.leader(), 'another leader', 90)
    time.sleep(TTL_SECONDS)
    return leader, 'pg3' if leader == 'pg2' else 'pg2'


def timeline(lab):
    """The standby lags too far to take the key itself; else it would race with pg1."""
    writer = Writer(lab)
    writer.prepare()
    leader, other = diverge(lab)
    with writer:
        time.sleep(8)
    play(lab, f'0 set {{"maximum_lag_on_failover": 1000}}; 4 isolate {other}; 0 write 100000; 4 isolate {leader}; 0 crash {leader}; '
              f'0 mend {other}; 0 mend pg1; 0 start pg1')
    return lacks(lab, writer, 'pg1')


def failsafe(lab):
    leader, _ = diverge(lab)
    play(lab, f'0 crash {leader}; 0 mend pg1; 0 start pg1; {TTL_SECONDS + 5} start {leader}; {3 * TTL_SECONDS} wait 0')
    runs = all(node.status().get('state') == 'running' for node in lab.nodes.values())
    return runs and not lab.leader() and f'no leader {3 * TTL_SECONDS} s after all members are back'


def lacks(lab, writer, name):
    wait_for(lambda: lab.leader() == name and writer.execute('SELECT pg_is_in_recovery()').strip() == 'f', f'the promotion of {name}', 90)
    return (lost := writer.lost()) and f'{name} lacks {lost} of {len(writer.acknowledged)} acknowledged commits'


ANY_LAG = {'maximum_lag_on_failover': 1 << 30}
FINDINGS = [(timeline, 'quorum', 3, {**STRICT, **ANY_LAG}), (failsafe, 'off', 3, {'failsafe_mode': True, **ANY_LAG}), (restart, 'on', 3, {}),
            (stale, 'quorum', 3, {}), (stall, 'on', 3, {}), (candidate, 'quorum', 3, {}), (voter, 'quorum', 3, STRICT),
            (error, 'quorum', 5, {'synchronous_node_count': 2})]


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--release', default='4.1.5')
    arguments.add_argument('--part', type=part, default='1/1', metavar='I/N')
    options, missing = arguments.parse_args(), 0
    for finding, mode, nodes, settings in FINDINGS[options.part]:
        with Servers() as servers:
            seen = finding(Lab(servers, options.release, mode, nodes, settings=settings, network=Network(servers)))
        missing += not seen
        print(f'{finding.__name__}: {seen or "NOT SEEN"}', flush=True)
    return 1 if missing else 0


if __name__ == '__main__':
    sys.exit(main())
