#!/usr/bin/env python3
"""Reproduces on live clusters what docs/patroni-findings.md lists as confirmed.

    tests/live/findings.py [--release 4.1.5] [--part I/N]

The exit code is 0 if Patroni shows each of them. Needs root for its network.
"""
import argparse
import sys
import time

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


FINDINGS = [(stall, 'on', 3, {}), (candidate, 'quorum', 3, {}), (voter, 'quorum', 3, STRICT), (error, 'quorum', 5, {'synchronous_node_count': 2})]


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
