"""What only a rehearsal finds. Each fault has to be handled, or to stop the script before any member stops."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import time

from harness.runner import expect
from harness.servers import SECRET
from suites.rebuild_lab.blockers import moved
from suites.rebuild_lab.deployment import PGBACKREST
from suites.rebuild_lab.hosts import HOME
from suites.rebuild_lab.plans import Plan, steps_begun, undisturbed
from suites.rebuild_lab.upgrades import release

SUBSCRIPTION = "CREATE SUBSCRIPTION feed_{0} CONNECTION 'dbname=none' PUBLICATION none WITH (connect = false)"


def expect_refusal(site, reason, *arguments):
    plan = Plan(site, *arguments)
    plan.expect_verdict("no-go", 1)
    expect(any(re.search(reason, blocker["message"]) for blocker in plan.json["blockers"]), f"no blocker names {reason}")


def expect_no_copy(site):
    for member in site.members:
        expect(not list(member.disk.rglob("*.restore-*")), f"a copy is left on {member.name}")


def damaged_backups(site, _):
    """stops at a backup without its files, one with wrong checksums, a full volume, and a tablespace that is newer than the backup"""
    site.open()
    leader, member = site.leader(), site.members[1]
    site.back_up()
    arguments = "restore", "--candidate", member.name, "--to"
    moment = site.ledger.marks(1)[0]
    with moved(next(site.repository.glob("backup/demo/*F/pg_data/base")), site.shared / "base"):
        Plan(site, *arguments, moment.time).expect_early_stop("unable to open missing file")

    # The table is gone at the time of the plan, so only the replay shows its size.
    site.execute(leader, "CREATE TABLE big WITH (fillfactor = 10) AS SELECT repeat('x', 900) FROM generate_series(1, 30000)")
    moment = site.ledger.marks(1)[0]
    site.execute(leader, "DROP TABLE big", "CHECKPOINT")
    site.catch_up()
    plan = Plan(site, *arguments, moment.time)
    member.leave_free(200)
    plan.expect_early_stop("was about to fill up")
    member.enlarge()

    for host in site.members:
        host.must("mkdir volume")
    site.execute(leader, f"CREATE TABLESPACE late LOCATION '{HOME}/volume'", "CREATE TABLE late TABLESPACE late AS SELECT 1 AS it")
    moment = site.ledger.marks(1)[0]
    site.execute(leader, "UPDATE late SET it = 2", "CHECKPOINT")
    site.catch_up()
    member.sql("CHECKPOINT")
    files = {path: path.read_bytes() for path in (member.home / "volume").rglob("*") if path.is_file()}
    Plan(site, *arguments, moment.time).expect_early_stop("A tablespace was created between the backup and the target")
    expect(files and all(path.read_bytes() == data for path, data in files.items()), "the copy has written to the member's tablespace")

    site.execute(leader, "CREATE TABLE damaged AS SELECT 1 AS it", "CHECKPOINT")
    with open(leader.data / site.execute(leader, "SELECT pg_relation_filepath('damaged')"), "r+b") as table:
        table.seek(4000)
        table.write(b"damage")
    site.back_up()
    label = max(path.name for path in site.repository.glob("backup/demo/*F"))
    moment = site.ledger.marks(1)[0]
    expect_refusal(site, "failed their checksums", *arguments, moment.time, "--backup", label)
    plan = Plan(site, *arguments, moment.time, "--backup", label, "--accept", "PTL783")
    plan.rehearse()
    plan.roll_back()
    expect_no_copy(site)


def own_settings(site, random):
    """restores with a pgBackRest file of each member's own that has a spool and links, a subscription, and a newer password"""
    site.open(wal_level="logical")
    site.back_up()
    leader = site.leader()
    for member in site.members:
        file, spool = member.etc / f"{member.name}.conf", member.make(member.disk / "spool")
        options = f"[global]\narchive-async=y\nspool-path={spool}\nlink-all=y\nrecovery-option=primary_slot_name={member.name}\n"
        shutil.copy(member.archiver, file)
        file.write_text(file.read_text().replace("[global]\n", options))
        shutil.chown(file, "postgres")
        member.must(f"mkdir -p {spool}/archive/demo/out; touch {spool}/archive/demo/mine")
        member.reload({"postgresql.parameters.archive_command": f"{PGBACKREST} --config={file} archive-push %p"})
    site.execute(leader, SUBSCRIPTION.format(1), "ALTER SUBSCRIPTION feed_1 ENABLE", "ALTER ROLE replicator PASSWORD 'earlier'")
    moment = random.choice(site.ledger.marks(3))
    site.execute(leader, f"ALTER ROLE replicator PASSWORD '{SECRET}'")
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", moment.time)
    expect("the cluster is a subscriber" in " ".join(plan.outcome.stdout.split()), "the plan does not warn of the subscription")
    expect("feed_1 would miss" in plan.rehearse().output, "the script does not warn of the subscription")
    expect(all((member.disk / "spool/archive/demo/mine").exists() for member in site.members), "the copy has emptied a member's spool")
    expect("tables of each subscription" in plan.finish(), "plan --check does not list the subscription")
    for member in site.members:
        shutil.copy(member.etc / f"{member.name}.conf", member.archiver)
    site.expect_health(site.major, settings, moment, timeline)


def refused_schemas(site, _):
    """stops an upgrade at a view, at a file and a method of a replica, and at 11 subscriptions until Patroni has the new parameter"""
    site.open(max_replication_slots=20)
    site.back_up()
    site.settle()
    leader, replica = site.leader(), site.replicas()[-1]
    arguments = "upgrade", "--to", release(site, 18), "--mode", "link"

    # pg_upgrade --check does not notice a column that the new version lacks.
    site.execute(leader, "CREATE VIEW gone AS SELECT wal_write FROM pg_stat_wal")
    Plan(site, *arguments).expect_early_stop('column "wal_write" does not exist|wal_write does not exist')
    site.execute(leader, "DROP VIEW gone")

    hba, plan = replica.data / "pg_hba.conf", Plan(site, *arguments)
    rules = hba.read_text()
    hba.write_text(f"{rules}host all all 10.0.0.0/8 nonsense\n")
    plan.expect_early_stop("invalid authentication method")
    hba.write_text(rules)

    program = replica.script("pg_clonecluster_patroni", "exit 1")
    replica.reload({"postgresql.create_replica_method": ["pg_clonecluster"], "postgresql.pg_clonecluster": {"command": program}})
    expect_refusal(site, "pg_clonecluster keeps using PostgreSQL 17", *arguments)
    replica.reload({"postgresql.create_replica_method": None})

    site.execute(leader, "CREATE EXTENSION pg_trgm", *(SUBSCRIPTION.format(number) for number in range(11)))
    Plan(site, *arguments).expect_early_stop("max_active_replication_origins")
    site.parameters(max_active_replication_origins=20)
    settings = site.settings()
    Plan(site, *arguments).finish()
    site.follow(18)
    site.expect_health(18, settings)


def late_changes(site, _):
    """stops an upgrade at a transaction that is prepared during the rehearsal, and names a WAL directory that a rebuild would drop"""
    site.open(versioned=True, max_prepared_transactions=5)
    site.spread_out()
    site.back_up()
    leader, replica = site.leader(), site.replicas()[0]
    replica.reload({"postgresql.basebackup": {"checkpoint": "fast"}})
    plan = Plan(site, "upgrade", "--to", release(site, 18))
    warnings = [warning for warning in plan.json["warnings"] if "would keep the WAL" in warning]
    expect(len(warnings) == 1 and f"rebuilt, {replica.name} would" in warnings[0], f"the warnings on the WAL are {warnings}")

    def prepare_late(output):
        if plan.number_of("try-configuration") in steps_begun(output) and not leader.sql("TABLE pg_prepared_xacts"):
            site.execute(leader, "BEGIN; INSERT INTO orders VALUES (1); PREPARE TRANSACTION 'late'")

    plan.expect_early_stop("contains prepared transactions", kill_when=prepare_late)


def refused_role_setting(site, _):
    """stops an upgrade to 19 at a role with standard_conforming_strings off"""
    site.open()
    for member in site.members:
        member.install(19)
    site.back_up()
    site.settle()
    site.execute(site.leader(), "CREATE ROLE legacy", "ALTER ROLE legacy SET standard_conforming_strings = off")
    plan = Plan(site, "upgrade", "--to", "19")
    expect(any("max_locks_per_transaction" in warning for warning in plan.json["warnings"]), "the plan does not warn of the lock table")
    plan.expect_early_stop("non-standard string literals")


def host_commands():
    """The process groups of the commands that a script runs on the members."""
    groups = set()
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if file.read_bytes().startswith(b"flock\0-o\0.patrolint.lock"):
                groups.add(os.getpgid(int(file.parent.name)))
    return groups


def hang_up_in_each_step(site, plan, random):
    """Each run goes on where the last one ended. The hangup reaches both the script and its commands on the host."""
    with undisturbed(site):
        for number in range(1, plan.json["cutover"]):
            # The first two steps of a restore are over within a moment.
            delay = random.uniform(0, 0.02 if plan.arguments[0] == "restore" and number < 3 else 0.3)

            def hang_up(output, number=number, delay=delay):
                if steps_begun(output)[-1:] != [number] or not (groups := host_commands()):
                    return None
                time.sleep(delay)
                for group in groups:
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(group, signal.SIGHUP)
                return signal.SIGHUP

            run = plan.execute(kill_when=hang_up)
            expect(run.code != 0 and steps_begun(run.output)[-1] == number, f"the hangup has missed step {number}")
    plan.rehearse()


def hangups_of_restore(site, random):
    """hangs up in each step of the rehearsal, resumes it, and cuts over"""
    site.open(versioned=True)
    site.spread_out()
    site.back_up()
    moment = random.choice(site.ledger.marks(4))
    settings, timeline = site.settings(), site.timeline()
    plan = Plan(site, "restore", "--to", moment.time)
    hang_up_in_each_step(site, plan, random)
    plan.finish()
    site.expect_health(site.major, settings, moment, timeline)


def hangups_of_upgrade(site, random):
    """hangs up in each step of the rehearsal, resumes it, and upgrades"""
    site.open()
    site.back_up()
    site.settle()
    settings, plan = site.settings(), Plan(site, "upgrade", "--to", release(site, 18))
    hang_up_in_each_step(site, plan, random)
    expect(not any(member.runs_version(18) for member in site.members), "a scratch server still runs")
    plan.finish()
    site.follow(18)
    site.expect_health(18, settings)
