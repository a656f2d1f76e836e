"""Points scripts at a twin, which has the scope, the member names and the system identifier of their cluster."""

import contextlib

from harness.runner import expect
from suites.rebuild_lab.deployment import PGBACKREST, Site
from suites.rebuild_lab.hosts import HOME
from suites.rebuild_lab.plans import Plan

CONFIGURATION = f"{HOME}/twin.yml"


def restore_from(site, twin):
    """Lets Patroni bootstrap the twin from the site's backup. The twin archives into its own repository."""
    command = f"{PGBACKREST} --repo1-path={site.repository} restore"
    method = {"command": command, "keep_existing_recovery_conf": True, "no_params": True}
    twin.configure({"bootstrap.method": "pgbackrest", "bootstrap.pgbackrest": method})
    twin.create()
    twin.back_up()
    twin.settle()
    expect(twin.keys()["initialize"] == site.keys()["initialize"], "the lab's twin has another system identifier")
    site.desk.configure_patronictl("twin.yml", twin)


def footprint(cluster):
    """What the steps of a script change: keys, processes, control files, and the home directories."""
    found = {key: value for key, value in cluster.keys().items() if key in ("initialize", "config", "leader")}
    for member in cluster.members:
        files = sorted(path.name for path in (*member.home.iterdir(), *member.data.glob("global/pg_control*")))
        found[member.name] = member.runs(), member.postmaster(), files
    return found


def expect_refusals(site, twin, plan):
    before = footprint(site), footprint(twin)
    later_steps = [(*plan.cutover_option(), "--from", str(step["number"])) for step in plan.json["steps"]]
    for options in [(), *later_steps, ("--rollback",), ("--rollback", "--from", "2")]:
        run = plan.execute(*options, variables={"PLAN_CONFIG": CONFIGURATION, "PLAN_TIMEOUT": "20", "PLAN_PATIENCE": "20"})
        after, what = (footprint(site), footprint(twin)), " ".join(["the script of", plan.arguments[0], *options])
        expect(after == before, f"{what} has changed a cluster:\n{before}\n{after}")
        expect(run.code != 0, f"{what} did not refuse the twin")
    check = plan.check("-c", CONFIGURATION, "--ssh")
    expect(check.code in (1, 2), f"plan --check of {plan.arguments[0]} did not refuse the twin")


def run(site, random):
    """points the scripts of a stop and a restore at a twin from this cluster's backup, while it runs and after it has stopped"""
    site.open(plain_ssh=True)
    site.back_up()
    moment = random.choice(site.ledger.marks(2))
    with contextlib.closing(Site(site.major, beside=site)) as twin:
        restore_from(site, twin)
        status = site.desk.patrolint("status", "-c", CONFIGURATION, "--ssh")
        expect(status.code == 0, "the desk does not find a healthy twin, so a refusal would prove nothing")
        stop, restore = Plan(site, "stop"), Plan(site, "restore", "--to", moment.time)
        for plan in (stop, restore):
            plan.expect_verdict("go", 0)
            expect_refusals(site, twin, plan)
        # The later steps of a restore expect a stopped cluster, and no member key shows whose it is.
        for member in (*twin.replicas(), twin.leader()):
            member.stop()
        twin.wait_for_expiry(twin.members)
        expect_refusals(site, twin, restore)
    site.ledger.expect_rows()
    # A refused run must not count as progress.
    stop.finish()
