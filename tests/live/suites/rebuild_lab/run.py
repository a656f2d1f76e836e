#!/usr/bin/env python3
"""Runs the scripts of a stop, a start, a restore and a major upgrade on real clusters, from a host that is no member.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""

import contextlib
import pathlib
import random
import shutil
import sys
import time
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness.runner import Arguments, Miss, expect, report
from suites.rebuild_lab import first_use, kills, on_debian, rehearsals, restore_blockers, restores, twin, upgrade_blockers, upgrades
from suites.rebuild_lab.debian_site import DebianSite
from suites.rebuild_lab.deployment import NEWEST, Site, prepare_namespaces, rerun_in_namespaces
from suites.rebuild_lab.plans import Plan


def stop_and_start(site, _):
    """stops the cluster, and starts it with a bare plan start after the member keys have expired"""
    site.open(synchronous=True)
    site.back_up()
    site.settle()
    settings, leader = site.settings(), site.leader()
    Plan(site, "stop").finish()
    expect(site.stopped() == site.members, "a member still runs")
    site.wait_for_expiry(site.members)
    Plan(site, "start").finish()
    expect(not site.stopped(), f"the script has not started {[member.name for member in site.stopped()]}")
    expect(leader.leads(), f"{leader.name} does not lead again")
    site.expect_health(site.major, settings)


# The function of each scenario, and the major version that its cluster begins with.
SCENARIOS = {
    "stop-start": (stop_and_start, 15),
    "twin": (twin.run, 15),
    "restore-failover": (restores.across_failover, 15),
    "restore-down": (restores.down, 18),
    "restore-points": (restores.points, 13),
    "restore-latest": (restores.latest, 15),
    "restore-crashed": (restores.crashed, 15),
    "restore-on-leader": (restores.on_leader, 15),
    "restore-no-room": (restores.no_room, 15),
    "restore-spread-out": (restores.spread_out, 16),
    "restore-killed": (kills.resume_restore, 15),
    "restore-killed-rollback": (kills.roll_restore_back, 15),
    "restore-timeline": (kills.restart_leader_in_between, 15),
    "restore-blockers": (restore_blockers.run, 15),
    "restore-refusals": (restore_blockers.exclusive, 15),
    "restore-damaged": (rehearsals.damaged_backups, 15),
    "restore-own-settings": (rehearsals.own_settings, 15),
    "restore-hangups": (rehearsals.hangups_of_restore, 15),
    "upgrade-hangups": (rehearsals.hangups_of_upgrade, 15),
    "upgrade-refused": (rehearsals.refused_schemas, 17),
    "upgrade-late": (rehearsals.late_changes, 15),
    "upgrade-to-19": (rehearsals.refused_role_setting, 15),
    "upgrade-link": (upgrades.link, 15),
    "upgrade-copy": (upgrades.copy, 13),
    "upgrade-spread-out": (upgrades.spread_out, 16),
    "upgrade-killed": (kills.resume_upgrade, 15),
    "upgrade-killed-rollback": (kills.roll_upgrade_back, 15),
    "upgrade-guards": (upgrades.guards, 15),
    "upgrade-blockers": (upgrade_blockers.run, upgrade_blockers.OLD),
    "debian-first-use": (first_use.set_up, 15),
    "debian-outages": (first_use.outages, 15),
    "debian-hazards": (first_use.hazards, 15),
    "debian-restore": (on_debian.restore, 15),
    "debian-upgrade": (on_debian.upgrade, 15),
    "debian-downtime": (on_debian.downtime, 15),
}


def new_site(name, major):
    if name.startswith("debian"):
        # Only a volume on the disk can be frozen.
        return DebianSite(major, gibibytes={"debian-downtime": 2, "debian-outages": 0.1}.get(name))
    return Site(major, patroni=NEWEST[0]) if name == "upgrade-to-19" else Site(major)


def play(name, options):
    """Returns what went wrong."""
    scenario, major = SCENARIOS[name]
    print(f"\n#### {name}, seed {options.seed}", flush=True)
    with contextlib.closing(new_site(name, major)) as site:
        try:
            scenario(site, random.Random(f"{options.seed} {name}"))
        except Exception as error:
            if not isinstance(error, Miss):
                traceback.print_exc()
            site.print_logs()
            site.misses += str(error).splitlines() or [repr(error)]
        finally:
            if options.keep:
                keep(site, options.keep / name)
    return site.misses


def keep(site, folder):
    shutil.rmtree(folder, ignore_errors=True)
    for member in site.members:
        shutil.copytree(member.logs, folder / member.name)
    for file in site.desk.home.glob("plan-*") if site.desk else ():
        shutil.copy(file, folder)


def main():
    arguments = Arguments(__doc__)
    arguments.add_choice("the scenarios", "name")
    arguments.add_argument("--seed", type=int, default=random.randrange(1 << 30), metavar="N", help="repeat the choices of an earlier run")
    arguments.add_argument("--keep", type=pathlib.Path, metavar="DIR", help="save the plans and the logs of each scenario here")
    options = arguments.parse_args()
    names = arguments.choose(options, SCENARIOS, lambda name: [name], lambda name: f"{name:23} {SCENARIOS[name][0].__doc__}")
    if not options.scratch:
        arguments.require_root()
        return rerun_in_namespaces()
    prepare_namespaces(options.scratch)
    results = []
    for name in names:
        began = time.monotonic()
        misses = play(name, options)
        results.append((name, time.monotonic() - began, misses))
        report(*results[-1])
    print(f"\nSeed {options.seed}")
    for result in results:
        report(*result)
    return int(any(misses for _, _, misses in results))


if __name__ == "__main__":
    sys.exit(main())
