"""The scenarios that run the script of `plan restore` to its end, or roll it back."""

from harness.runner import expect
from suites.rebuild_lab.deployment import PGBACKREST
from suites.rebuild_lab.hosts import HOME
from suites.rebuild_lab.ledger import TIMELINE
from suites.rebuild_lab.plans import Plan


def restore(site, target, moment, *options):
    """Rehearses, compares the copy with the moment, and cuts over."""
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", target, *options)
    output = plan.rehearse().output
    found = frozenset(map(int, ask_copy(site, output, "SELECT number FROM ledger").split()))
    expect(found == moment.rows, "the copy does not have the rows of the target")
    plan.look()
    plan.finish()
    site.expect_health(site.major, settings, moment, timeline)
    expect(site.timeline() > timeline + 1, "the restore has used a timeline twice")


def printed_command(output, program):
    """The command with this program that the script prints at the end of the rehearsal."""
    return next(line.strip() for line in output.splitlines() if f"/{program} -h " in line)


def ask_copy(site, output, query):
    command = printed_command(output, "psql").replace("SELECT count(*) FROM TABLE", query).replace("DATABASE", "postgres -At")
    outcome = site.run_on(site.desk, "sh", "-c", command)
    expect(outcome.code == 0, f"{command} failed: {outcome.text}")
    return outcome.stdout


def nodes(site):
    return [word for member in site.members for word in ("--node", member.name)]


def stop_cluster(site):
    for member in (*site.replicas(), site.leader()):
        member.stop()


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


def latest(site, _):
    """restores a running cluster to the end of the archive, which includes the commits after the rehearsal"""
    site.open()
    site.back_up()
    site.ledger.marks(3)
    settings, plan = site.settings(), Plan(site, "restore", "--to", "latest")
    plan.rehearse()
    site.ledger.marks(3)
    plan.finish()
    site.expect_health(site.major, settings)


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
    settings, timeline = site.settings(), site.timeline()
    with site.ledger.turn:
        moment = site.ledger.mark()
        stop_cluster(site)
    site.etcd.checked("del", "--prefix", "/service/demo/")
    plan = Plan(site, "restore", "--to", "latest", *nodes(site))
    expect(plan.execute().code == 2, "without --cutover, the script did not refuse a plan that has no rehearsal")
    plan.finish(inspect=plan.look)
    site.expect_health(site.major, settings, moment, timeline)


def crashed(site, random):
    """restores over the leader after a crash of all members, with a WAL directory and a tablespace; rolls the first attempt back"""
    site.open(versioned=True)
    site.spread_out()
    site.back_up()
    moment = random.choice(site.ledger.marks(4))
    site.expect_archiving()
    settings = site.settings()

    def plan_after_crash():
        leader = site.leader()
        for member in (leader, *site.replicas()):
            member.crash()
        site.wait_for_expiry(site.members)
        return Plan(site, "restore", "--to", moment.time, "--leader", leader.name, "--candidate", leader.name)

    plan = plan_after_crash()
    plan.abandon(inspect=plan.look)
    site.expect_health(site.major, settings)
    timeline, plan = site.timeline(), plan_after_crash()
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


def spread_out(site, random):
    """rolls a cutover back and repeats it, with a configuration directory, a WAL directory and a tablespace"""
    site.open(versioned=True)
    site.spread_out()
    site.back_up()
    settings, moment = site.settings(), random.choice(site.ledger.marks(4))
    Plan(site, "restore", "--to", moment.time).abandon()
    site.expect_health(site.major, settings)
    leader, timeline = site.leader(), site.timeline()
    restore(site, moment.time, moment)
    expect_old_data(site, leader, timeline)


def expect_old_data(site, member, timeline):
    """What the former leader has set aside has to start by itself, with every commit of the abandoned timeline."""
    options = f"--config-file=/dev/null --hba_file={HOME}/trust --ident_file=/dev/null --data_directory=$old -h '' -k {HOME} -p 5544"
    pg_ctl, psql = (f"{member.bin_dir(site.major)}/{program}" for program in ("pg_ctl", "psql"))
    query = f"SELECT number FROM ledger WHERE timeline = {TIMELINE} AND EXISTS (SELECT FROM orders)"
    rows = member.must(
        f"old=$(ls -d {member.data}.restore-*/old); echo 'local all all trust' >trust\n"
        f'{pg_ctl} -sD $old -l old.log -o "{options}" start\n'
        f'{psql} -XAt -h {HOME} -p 5544 -c "{query}"; {pg_ctl} -sD $old stop'
    )
    wanted = {number for number, its_timeline in site.ledger.acknowledged.items() if its_timeline == timeline}
    expect(wanted and wanted <= set(map(int, rows.split())), f"the old data of {member.name} lack acknowledged rows")


def on_leader(site, random):
    """restores beside the leader; rolls the first attempt back"""
    site.open()
    site.back_up()
    settings, moment = site.settings(), random.choice(site.ledger.marks(4))
    Plan(site, "restore", "--to", moment.time, "--candidate", site.leader().name).abandon()
    site.expect_health(site.major, settings)
    restore(site, moment.time, moment, "--candidate", site.leader().name)


def no_room(site, random):
    """restores over a replica, stops when the user looks at the data, and plans again; prepared transactions were allowed then"""
    site.open(max_prepared_transactions=5)
    site.back_up()
    site.execute(site.leader(), "BEGIN; INSERT INTO orders VALUES (1); PREPARE TRANSACTION 'once'", "COMMIT PREPARED 'once'")
    site.lower("max_prepared_transactions", 0)
    first, second = random.sample(site.ledger.marks(4), 2)
    settings, timeline = site.settings(), site.timeline()
    # A sparse file counts as data, and takes no space.
    for member in site.members:
        member.must(f"truncate --size 2G {member.data}/ballast")
    plan = Plan(site, "restore", "--to", first.time)
    expect("cannot hold a copy" in " ".join(plan.outcome.stdout.split()), "the plan does not say that there is no room")
    expect(plan.execute("--cutover", inspect=lambda: "no").code != 0, "the script went on after the answer no")
    advice = next(step["drain"] for step in plan.json["steps"] if step["verb"] == "inspect")
    plan = Plan(site, "restore", "--to", second.time, *advice[advice.index("--candidate") : -1].split())
    expect(plan.number_of("save-data"), "the plan would delete the last copy of the present data without asking")
    plan.finish(inspect=plan.look, save_data=plan.look)
    site.expect_health(site.major, settings, second, timeline)
