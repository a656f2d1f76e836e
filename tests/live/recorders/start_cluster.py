#!/usr/bin/env python3
"""Starts a real cluster on loopback, to try things or to record from it by hand, and waits for Ctrl-C.

    tests/live/recorders/start_cluster.py [--release 4.1.5] [--nodes 3] [--mode off|on|quorum] [--dcs etcd3|etcd]
                                          [--tag pg2.nofailover=true]
"""
import argparse
import contextlib
import json
import pathlib
import re
import signal
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab
from harness.servers import Servers


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--release', default='4.1.5')
    arguments.add_argument('--nodes', type=int, default=3)
    arguments.add_argument('--mode', choices=['off', 'on', 'quorum'], default='off')
    arguments.add_argument('--dcs', choices=['etcd3', 'etcd'], default='etcd3')
    arguments.add_argument('--tag', action='append', default=[], metavar='NODE.TAG=VALUE')
    options = arguments.parse_args()
    tags = {}
    for text in options.tag:
        node, tag, value = re.fullmatch(r'(.+?)\.(.+?)=(.+)', text).groups()
        tags.setdefault(node, {})[tag] = json.loads(value)
    with Servers() as servers:
        lab = Lab(servers, options.release, options.mode, options.nodes, options.dcs, tags)
        print(lab.ctl('list').stdout + '\n'.join(str(node.configuration) for node in lab.nodes.values()), flush=True)
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


if __name__ == '__main__':
    main()
