#!/usr/bin/env python3
"""Makes random changes in a real cluster, asks `patrolint plan`, switches over, and compares the verdict with what happens.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""

import contextlib
import pathlib
import random
import shlex
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import isolation
from harness.lab import environment
from harness.runner import Arguments, install
from harness.servers import binary
from harness.stage import MIDDLE
from suites.switchover_lab import score
from suites.switchover_lab.services import let_everybody_list_the_firewall, make_etc_private


def run_all(options):
    # It needs psycopg2, which only the Python of Patroni's environment has.
    from suites.switchover_lab.trials import CONTROL, Trials

    isolation.prepare(options.scratch)
    make_etc_private(options.scratch)
    let_everybody_list_the_firewall(options.scratch)
    isolation.share_binary(options.scratch)
    print(f"Seed {options.seed}", flush=True)
    results = []
    with contextlib.closing(Trials(options)) as trials:
        for number in range(options.count + 1) if options.only is None else sorted({CONTROL, options.only}):
            started = time.monotonic()
            result = trials.run(number)
            print(f"{result} | {time.monotonic() - started:.0f} s", flush=True)
            if number == CONTROL and (result.harm or result.verdict == "ERROR"):
                print("The control trial failed, so the other trials would prove nothing.")
                return 2
            results.append(result)
    control, *changes = results
    passed = score.report(changes)
    if control.is_miss():
        print("The control trial was not a GO.")
    return 0 if passed and not control.is_miss() else 1


def main():
    arguments = Arguments(__doc__)
    add = arguments.add_argument
    add("--seed", type=int, default=random.randrange(1_000_000), help="chooses the changes (default: a new one)")
    add("--count", type=int, default=60, help="the number of changes (default: %(default)s)")
    add("--only", type=int, metavar="N", help="run only the control and this trial of the seed")
    add("--keep", type=pathlib.Path, metavar="DIR", help="save the plan, a capture and the logs of each miss here")
    add("--ssh", action="store_true", help="start sshd on each member, and pass --ssh to patrolint")
    add("--plan-arguments", type=shlex.split, default=[], metavar="WORDS", help="more arguments for plan, as in --plan-arguments=--strict")
    add("--patience", type=int, default=20, metavar="SECONDS", help="a failure that lasts this long is harm (default: %(default)s)")
    options = arguments.parse_args()
    if options.scratch:
        return run_all(options)
    arguments.require_root()
    install([MIDDLE])
    binary()
    return isolation.rerun(str(environment(MIDDLE[0]) / "bin" / "python"))


if __name__ == "__main__":
    sys.exit(main())
