#!/usr/bin/env python3
"""Reproduces on live clusters what docs/patroni-findings.md lists as confirmed.

    tests/live/findings.py [--release 4.1.5] [--part I/N]

The exit code is 0 if Patroni shows each of them. Needs root for its network.
"""
import argparse
import sys
import time
from datetime import datetime, timedelta, timezone

from courses import STRICT, play
from lab import TTL_SECONDS, Lab
from motion import Writer
from network import Network
from servers import Servers, part, wait_for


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
    wait_for(lambda: lab.leader() not in (None, names['leader']), 'another leader', 90)
    wait_for(lambda: writer.execute('SELECT pg_is_in_recovery()').strip() == 'f', 'its promotion', 60)
    return (lost := writer.lost()) and f'{lab.leader()} lacks {lost} of {len(writer.acknowledged)} acknowledged commits'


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
    wait_for(lambda: lab.leader() == 'pg2' and writer.execute('SELECT pg_is_in_recovery()').strip() == 'f', 'its promotion', 60)
    return (lost := writer.lost()) and f'pg2 lacks {lost} of {len(writer.acknowledged)} acknowledged commits'


FINDINGS = [(restart, 'on', 3, {}), (stale, 'quorum', 3, {}),
            (stall, 'on', 3, {}), (candidate, 'quorum', 3, {}), (voter, 'quorum', 3, STRICT), (error, 'quorum', 5, {'synchronous_node_count': 2})]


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
