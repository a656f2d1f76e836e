"""The scenarios that kill a script halfway, as a power cut on the desk does. What it has started on a member is left running."""

import contextlib
import pathlib
import re

from harness.runner import expect
from suites.rebuild_lab.plans import Plan, is_under_way, steps_begun
from suites.rebuild_lab.upgrades import release

NEW = 18
# They keep pg_restore busy for long enough to be seen.
MANY_TABLES = "DO $$ BEGIN FOR n IN 1..300 LOOP EXECUTE format('CREATE TABLE filler_%s (it int PRIMARY KEY)', n); END LOOP; END $$"


def have_stopped(site, count):
    def condition():
        """the members stopped"""
        return len(site.stopped()) >= count

    return condition


def restores_schema():
    """pg_upgrade filled the new data directory"""
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            program, *arguments = file.read_bytes().split(b"\0")
            # pg_upgrade's checks run it too, but only for its version.
            if program.endswith(b"/pg_restore") and b"--dbname" in arguments:
                return True
    return False


def resume_restore(site, random):
    """kills a restore while the members stop and after the keys were removed, and resumes it each time"""
    site.open()
    site.back_up()
    moment = random.choice(site.ledger.marks(4))
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", moment.time)

    def has_no_keys():
        """the keys were removed"""
        return not site.keys()

    output = plan.kill(have_stopped(site, 1))
    expect(re.search(r"DATA LOSS: .* \d+ (s|min)\b", output), "the script stopped a member before it stated the present data loss")
    site.wait_for_expiry(site.stopped())
    plan.kill(has_no_keys)
    expect_answers_without_keys(site, plan)
    plan.finish()
    site.expect_health(site.major, settings, moment, timeline)


def expect_answers_without_keys(site, plan):
    status, check = site.desk.patrolint("status"), plan.check()
    wait = site.desk.patrolint("wait", "leader=none", "--timeout", 20)
    expect(not site.keys(), "the lab killed the script too late, and the keys are back")
    site.expect_answer(status.code in (1, 3), f"without keys, the exit code of status is {status.code}")
    site.expect_answer(is_under_way(check), "without keys, plan --check contradicts the script")
    site.expect_answer(wait.code == 0, "without keys, wait does not see that there is no leader")


def roll_restore_back(site, random):
    """kills a restore when only the replicas have stopped, and rolls it back"""
    site.open()
    site.back_up()
    settings, leader = site.settings(), site.leader()
    plan = Plan(site, "restore", "--to", random.choice(site.ledger.marks(4)).time)
    plan.kill(have_stopped(site, 2))
    site.wait_for_expiry(site.stopped())
    expect(leader.leads(), "the lab killed the script too late, and the leader has stopped")
    plan.roll_back()
    site.expect_health(site.major, settings)


def restart_leader_in_between(site, random):
    """stops a cutover whose leader has taken the timeline of the promoted copy, and rolls it back"""
    site.open()
    site.back_up()
    settings, leader = site.settings(), site.leader()
    plan = Plan(site, "restore", "--to", random.choice(site.ledger.marks(4)).time)
    plan.kill_in("swap-data")
    leader.stop()
    leader.start()
    site.wait(leader.leads)
    site.expect_archiving()
    run = plan.go_on()
    expect(run.code == 1 and "has begun timeline" in run.output, "the script would use a timeline twice")
    plan.roll_back()
    site.expect_health(site.major, settings)


def killed_upgrade(site):
    """Returns the plan, and the dynamic configuration before it."""
    site.execute(site.leader(), MANY_TABLES)
    site.back_up()
    site.settle()
    settings, plan = site.settings(), Plan(site, "upgrade", "--to", release(site, NEW), "--mode", "link")
    plan.kill_by(lambda output: plan.number_of("upgrade-data") in steps_begun(output) and restores_schema(), restores_schema.__doc__)
    return plan, settings


def resume_upgrade(site, _):
    """kills an upgrade while pg_upgrade runs, and resumes it"""
    site.open(versioned=True)
    plan, settings = killed_upgrade(site)
    plan.finish()
    site.follow(NEW)
    site.expect_health(NEW, settings)


def roll_upgrade_back(site, _):
    """kills an upgrade while pg_upgrade runs, and rolls it back"""
    site.open()
    plan, settings = killed_upgrade(site)
    expect(site.primary.runs_version(NEW), "the kill has left no server of the new version behind")
    plan.roll_back()
    expect(not site.primary.runs_version(NEW), "the server that pg_upgrade has started still runs")
    site.expect_health(site.major, settings)
