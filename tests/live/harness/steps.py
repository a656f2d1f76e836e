"""Plays a script of stimuli on a `Lab`.

A step is `SECONDS WORDS`: it happens so long after the one before. In it L, S and O are the leader, a synchronous standby and another
member at the beginning, or at the last `roles`.
"""
import json
import re
import time

from harness.lab import ELECTION_SECONDS
from harness.servers import wait_for
from harness.stimuli import perform

# Dynamic settings that several suites start a cluster with.
STRICT, TWO = {'synchronous_mode_strict': True}, {'synchronous_node_count': 2}
FAILSAFE = {'failsafe_mode': True}
PLACES = {'L': 'leader', 'S': 'standby', 'O': 'other'}


def roles(lab):
    """The leader, the member that /sync names first, and another one."""
    leader = wait_for(lab.leader, 'a leader', ELECTION_SECONDS)
    standbys = (json.loads(lab.keys().get('sync') or '{}').get('sync_standby') or '').split(',')
    names = sorted((name for name in lab.nodes if name != leader), key=lambda name: (name not in standbys, name))
    return dict(zip(('leader', 'standby', 'other'), (leader, *names)))


def play(lab, steps):
    names = roles(lab)
    for step in filter(None, steps.split('; ')):
        seconds, words = step.split(' ', 1)
        time.sleep(float(seconds))
        if words == 'roles':
            names = roles(lab)
        else:
            perform(lab, re.sub(r'\b[LSO]\b', lambda found, names=names: names[PLACES[found[0]]], words))
    return names
