"""The scenarios that run the script of `plan restore`."""

from harness.runner import expect
from suites.rebuild_lab.deployment import PGBACKREST
from suites.rebuild_lab.plans import Plan


def restore(site, target, moment, *options):
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", target, *options)
    plan.finish(inspect=plan.look)
    site.expect_health(site.major, settings, moment, timeline)


def across_failover(site, random):
    """restores to a random moment before or after a failover, and then to one that the first restore abandoned"""
    site.open(synchronous=True)
    site.back_up()
    site.lower("max_connections", 30)
    moments = site.ledger.marks(6)
    site.fail_over()
    moments += site.ledger.marks(6)
    for number in sorted(random.sample(range(len(moments)), 2)):
        print(f"Moment {number + 1} of {len(moments)}. The failover came after the sixth.", flush=True)
        restore(site, moments[number].time, moments[number])


def down(site, random):
    """restores a stopped cluster without keys to the end of the archive; pgBackRest rebuilds the replicas"""
    site.open()
    site.back_up()
    method = {"command": f"{PGBACKREST} --delta restore", "keep_data": True, "no_params": True}
    for member in site.members:
        member.reload({"postgresql.create_replica_methods": ["pgbackrest", "basebackup"], "postgresql.pgbackrest": method})
    site.set({"postgresql.recovery_conf.restore_command": f'{PGBACKREST} archive-get %f "%p"'})
    site.switch_to(random.choice(site.replicas()))
    site.ledger.marks(3)
    settings, timeline, leader = site.settings(), site.timeline(), site.leader()
    with site.ledger.turn:
        moment = site.ledger.mark()
        for member in (*site.replicas(), leader):
            member.stop()
    site.etcd.checked("del", "--prefix", "/service/demo/")
    plan = Plan(site, "restore", "--to", "latest", *(word for member in site.members for word in ("--node", member.name)))
    plan.finish(inspect=plan.look)
    site.expect_health(site.major, settings, moment, timeline)


def points(site, random):
    """restores to a named restore point, and then to an LSN"""
    site.open(plain_ssh=True)
    site.back_up()
    moment = random.choice(site.ledger.marks(4))
    restore(site, moment.name, moment)
    moment = random.choice(site.ledger.marks(4))
    restore(site, moment.lsn, moment)


def rollback(site, random):
    """stops a restore when the user looks at the data, and rolls it back"""
    site.open()
    site.back_up()
    settings = site.settings()
    plan = Plan(site, "restore", "--to", random.choice(site.ledger.marks(4)).time)
    plan.abandon("inspect", plan.look)
    site.expect_health(site.major, settings)


def spread_out(site, random):
    """restores with a configuration directory, a WAL directory and a tablespace"""
    site.open(versioned=True)
    site.spread_out()
    site.back_up()
    moment = random.choice(site.ledger.marks(4))
    restore(site, moment.time, moment)


def on_leader(site, random):
    """restores on the leader, whose data are copied first; rolls the first attempt back"""
    site.open()
    site.back_up()
    settings, moment = site.settings(), random.choice(site.ledger.marks(4))
    plan = Plan(site, "restore", "--to", moment.time, "--candidate", site.leader().name)
    plan.abandon("inspect", plan.look)
    site.expect_health(site.major, settings)
    restore(site, moment.time, moment, "--candidate", site.leader().name)


def again(site, random):
    """stops a restore when the user looks at the data, and plans again as it advises; prepared transactions were allowed then"""
    site.open(max_prepared_transactions=5)
    site.back_up()
    site.execute(site.leader(), "BEGIN; INSERT INTO orders VALUES (1); PREPARE TRANSACTION 'once'", "COMMIT PREPARED 'once'")
    site.lower("max_prepared_transactions", 0)
    first, second = random.sample(site.ledger.marks(4), 2)
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", first.time)
    expect(plan.execute(inspect=lambda: "no").code != 0, "the script went on after the answer no")
    advice = next(step["drain"] for step in plan.json["steps"] if step["verb"] == "inspect")
    plan = Plan(site, "restore", "--to", second.time, *advice[advice.index("--candidate") : -1].split())
    plan.finish(inspect=plan.look)
    site.expect_health(site.major, settings, second, timeline)
