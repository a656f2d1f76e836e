#!/usr/bin/env python3
"""Lets several faults happen to a live cluster over minutes, and checks that the simulator allows the course: every leader, every value of
/sync and every refusal, in their order and at their times.

    tests/live/suites/courses.py [--only TEXT] [--part I/N]

tests/live/harness/steps.py describes the steps. Needs root for its network.
"""
import argparse
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.course import Course
from harness.lab import Lab
from harness.steps import FAILSAFE, STRICT, TWO, play
from harness.writer import Writer
from harness.network import Network
from harness.servers import Servers, part

# Every script lasts at least so long, and goes on so long after its last step.
LEAST_SECONDS, REST_SECONDS = 120, 20

TWO_CRASHES = '1 crash L; 35 start L; 20 roles; 0 crash L; 35 start L'
DWINDLING = '1 crash O; 10 crash L; 35 start O; 15 start L; 20 roles; 0 switchover S; 15 restart O'
CABLES = '1 isolate S; 30 mend S; 15 isolate L; 35 mend L; 15 stop-dcs; 12 start-dcs'
ROLLING = '1 switchover O; 15 roles; 0 stop S; 10 start S; 15 stop L; 15 start L; 20 roles; 0 kill-postgres L; 15 restart L'

# Title, release, mode, nodes, settings, steps.
SCRIPTS = [
    ('two crashes', '4.1.5', 'off', 3, {}, TWO_CRASHES),
    ('two crashes', '4.1.5', 'quorum', 3, {}, TWO_CRASHES),
    ('two crashes', '2.1.7', 'on', 3, {}, TWO_CRASHES),
    ('one after another', '4.1.5', 'quorum', 3, {}, DWINDLING),
    ('one after another', '3.3.11', 'on', 3, STRICT, DWINDLING),
    ('one after another', '4.0.5', 'quorum', 4, TWO, DWINDLING),
    ('cables', '4.1.5', 'on', 3, {}, CABLES),
    ('cables', '4.1.5', 'quorum', 3, FAILSAFE, CABLES),
    ('cables', '3.3.11', 'off', 3, FAILSAFE, CABLES),
    ('rolling', '4.1.5', 'on', 3, {}, ROLLING),
    ('rolling', '4.0.5', 'quorum', 3, {}, ROLLING),
    ('rolling', '2.1.7', 'off', 3, {}, ROLLING),
    ('both lost', '4.1.5', 'on', 3, {}, '1 crash L; 0 crash S; 40 start S; 25 start L; 20 roles; 0 failover O'),
    ('no votes', '4.1.5', 'quorum', 3, {}, '1 crash L; 0 crash S; 40 failover O; 20 start S; 15 start L'),
    ('pause', '4.1.5', 'on', 3, {}, '1 set {"pause": true}; 5 kill-patroni L; 30 start L; 15 kill-postgres L; 15 set {"pause": false}; 30 crash O'),
    ('frozen', '4.1.5', 'quorum', 3, {}, '1 freeze L; 35 thaw L; 25 roles; 0 freeze-patroni S; 30 thaw S'),
    ('modes', '4.1.5', 'off', 4, {}, '1 set {"synchronous_mode": true}; 12 set {"synchronous_node_count": 2}; 12 set {"synchronous_mode": "quorum"}; '
     '12 crash O; 12 set {"synchronous_node_count": 1}; 12 start O; 15 set {"synchronous_mode": true}; 12 set {"synchronous_mode": false}'),
    ('failsafe ends', '4.1.5', 'on', 3, FAILSAFE, '5 stop-dcs; 25 crash O; 20 start-dcs; 25 start O; 15 roles; 0 switchover S'),
    ('tags', '4.1.5', 'on', 3, {}, '1 tag S {"nosync": true}; 10 switchover S; 5 tag O {"nofailover": true}; 10 crash L; 35 tag O {}; 20 start L'),
    ('schedule', '4.1.5', 'quorum', 3, STRICT, '1 schedule S 15; 35 crash L; 0 crash O; 25 start L; 15 start O'),
    ('lag', '3.3.11', 'off', 3, {}, '1 stall O; 1 write 4000000; 6 switchover O; 5 crash S; 5 crash L; 35 thaw O; 15 start L; 10 start S'),
    ('leaders in turn', '4.1.5', 'quorum', 4, {}, '1 crash L; 35 roles; 0 crash L; 35 roles; 0 crash L; 20 roles'),
]


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--only', default='', metavar='TEXT')
    arguments.add_argument('--part', type=part, default='1/1', metavar='I/N')
    options, failures = arguments.parse_args(), 0
    for title, release, mode, nodes, settings, steps in [script for script in SCRIPTS if options.only in str(script)][options.part]:
        with Servers() as servers:
            lab = Lab(servers, release, mode, nodes, settings=settings, network=Network(servers))
            Writer(lab).prepare()
            with Course(lab, f'{title}, {mode}') as course, Writer(lab):
                play(lab, steps)
                time.sleep(max(REST_SECONDS, course.began + LEAST_SECONDS - time.monotonic()))
            differences = course.differences()
        failures += bool(differences)
        print(f'{"DIFFERS" if differences else "ok":8}{course.title}: {len(course.seen)} values', *differences, flush=True)
    return 1 if failures else 0


if __name__ == '__main__':
    sys.exit(main())
