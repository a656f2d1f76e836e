"""The live commands on a Debian site whose members have no patrolint, from a host that has no configuration of Patroni."""

import contextlib
import json
import signal
import subprocess

from harness.network import run
from harness.runner import expect
from harness.servers import SECRET
from suites.rebuild_lab.desk import SSH, Desk
from suites.rebuild_lab.ledger import Ledger
from suites.rebuild_lab.plans import Plan
from suites.rebuild_lab.repository_host import CONFIGURATION
from suites.switchover_lab import services

ANSWER_SECONDS = 10
HEALTHY_RUNS = 20


def open_bare(site):
    """Starts the cluster, removes patrolint from the members, and sets it up from the name of one of them."""
    site.create()
    site.back_up()
    site.execute(site.primary, "CREATE DATABASE shop", f"CREATE ROLE app LOGIN PASSWORD '{SECRET}'")
    for member in site.members:
        member.outside("/usr/local/bin/patrolint").unlink()
    site.desk = desk = Desk(site)
    services.write(desk.ssh_folder / "config", f"User {site.login}\n{SSH}")
    services.write(desk.home / ".pgpass", f"*:*:*:app:{SECRET}\n")
    (desk.home / "bin" / "patronictl").unlink()
    offer = desk.patrolint("init", site.replica.address)
    expect(offer.code == 2 and "--send-binary" in offer.text, "init does not offer --send-binary")
    hosts = ",".join(member.address for member in site.members)
    dsn = f"host={hosts} user=app dbname=shop target_session_attrs=read-write"
    done = desk.patrolint("init", site.replica.address, "--send-binary", "--client-dsn", dsn)
    expect(done.code == 0 and "pgBackRest" in done.text, "init has not reached everything")


def ask(site, *arguments):
    """The JSON of a command, which also prints its text."""
    (site.desk.home / "answer.json").unlink(missing_ok=True)
    outcome = site.desk.patrolint(*arguments, "-o", "text=-", "-o", "json=answer.json")
    site.expect_answer(arguments[0] != "status" or outcome.seconds < ANSWER_SECONDS, f"status took {outcome.seconds:.1f} s")
    return json.loads((site.desk.home / "answer.json").read_text())


def expect_status(site, verdict, code=None, **condition):
    """`diagnose` has to agree."""
    status, diagnosis = ask(site, "status"), ask(site, "diagnose")
    codes = [finding["code"] for finding in status["findings"]]
    site.expect_answer(status["verdict"] == verdict, f"status says {status['verdict']}, not {verdict}: {status['summary']}")
    site.expect_answer(code is None or code in codes, f"status finds {codes}, not {code}")
    site.expect_answer(condition.items() <= status["condition"].items(), f"the condition is {status['condition']}, not {condition}")
    site.expect_answer(diagnosis["assessment"] == status["assessment"], f"diagnose says {diagnosis['assessment']} beside {verdict}")


def expect_no_go(site, candidate, code):
    outcome = site.desk.patrolint("plan", "switchover", "--candidate", candidate.name)
    site.expect_answer(outcome.code == 1 and code in outcome.text, f"the plan does not refuse {candidate.name} with {code}")


def expect_always_ok(site, what):
    """Every fifth run follows a switchover at once."""
    for number in range(HEALTHY_RUNS):
        if number % 5 == 0:
            site.switchover(site.successor())
            site.wait_until_healthy()
        outcome = site.patrolint("status", on=site.desk)
        print(f"{what}, run {number + 1}: exit code {outcome.code}, {outcome.seconds:.1f} s", flush=True)
        site.expect_answer(outcome.code == 0, f"{what}: {outcome.text}")


def set_up(site, _):
    """one init, and then a bare status, diagnose, report and reboot read everything; a healthy cluster always gets OK"""
    open_bare(site)
    expect_status(site, "ok", writes="yes", members="yes")
    layers = ask(site, "status")["coverage"]["layers"]
    site.expect_answer(all(layer["checked"] == layer["known"] for layer in layers), f"not everything was read: {layers}")
    report = site.desk.patrolint("report")
    site.expect_answer(report.code == 0 and "Incidents" in report.text, "a bare report lacks the history")
    reboot = site.desk.patrolint("plan", "reboot", site.leader().name)
    site.expect_answer("All 7 checks passed" in reboot.text, "the plan of a reboot has not tried everything")
    expect_always_ok(site, "idle")
    site.ledger = Ledger(site)
    expect_always_ok(site, "under load")
    for member in site.members:
        site.expect_answer(not member.must("find /tmp -mindepth 1 -name 'tmp.*'", user="root"), f"a run has left a file on {member.name}")

    leader = site.leader()
    Plan(site, "switchover").finish()
    expect(site.wait(site.leader) is not leader, "the script has not switched over")
    site.settle()
    gone = site.replicas()[0]
    Plan(site, "remove", gone.name).finish()
    status = ask(site, "status")
    site.expect_answer(status["condition"]["members"] == "yes", f"{gone.name} is still missed: {status['summary']}")


@contextlib.contextmanager
def changed(undo):
    try:
        yield
    finally:
        undo()


def outages(site, _):
    """a refused client, a full and a frozen volume, a host that hangs, a DCS that hangs, and a /tmp that takes no program"""
    open_bare(site)
    site.ledger, leader, replica = Ledger(site), site.leader(), site.replicas()[0]

    site.execute(leader, "ALTER ROLE app PASSWORD 'rotated'")
    with changed(lambda: site.execute(leader, f"ALTER ROLE app PASSWORD '{SECRET}'")):
        expect_status(site, "critical", "PTL728", writes="no")

    leader.shell("cat /dev/zero >/srv/fast/dump")
    with changed(lambda: leader.must("rm /srv/fast/dump")):
        expect_status(site, "critical", "PTL725", writes="no")

    run("fsfreeze", "--freeze", leader.disk)
    with changed(lambda: run("fsfreeze", "--unfreeze", leader.disk)):
        expect_status(site, "critical", "PTL727", writes="no")
    site.settle()

    replica.must("mount -t tmpfs -o noexec tmpfs /tmp", user="root")
    with changed(lambda: replica.must("umount /tmp", user="root")):
        status = ask(site, "status")
        site.expect_answer(status["verdict"] == "undetermined" and status["leader"], "a host with noexec keeps the rest from answering")

    run("ip", "link", "set", replica.host.name, "mtu", "576")
    with changed(lambda: run("ip", "link", "set", replica.host.name, "mtu", "1500")):
        status = ask(site, "status")
        site.expect_answer(status["verdict"] != "ok" and replica.name in json.dumps(status["findings"]), "the silent host is not named")
    site.settle()
    expect_status(site, "ok", writes="yes")

    etcd = site.etcd.processes[0]
    etcd.send_signal(signal.SIGSTOP)
    with changed(lambda: etcd.send_signal(signal.SIGCONT)):
        site.wait(lambda: not leader.leads())
        expect_status(site, "critical", dcs="no")


def hazards(site, _):
    """a candidate with a damaged table, a closed database, no way to the repository, no entry there, and another view of a host name"""
    open_bare(site)
    leader, candidate = site.leader(), site.replicas()[0]

    stanza = site.repository_host.outside(CONFIGURATION)
    text = stanza.read_text()
    lines = [line for line in text.splitlines() if not line.startswith(f"pg{site.members.index(candidate) + 1}-")]
    stanza.write_text("\n".join(lines) + "\n")
    with changed(lambda: stanza.write_text(text)):
        expect_no_go(site, candidate, "PTL736")

    candidate.must("mv .ssh/id_ed25519 .ssh/old")
    with changed(lambda: candidate.must("mv .ssh/old .ssh/id_ed25519")):
        expect_no_go(site, candidate, "PTL735")

    folder = f"{candidate.data}/base/" + site.execute(leader, "SELECT oid FROM pg_database WHERE datname = 'template1'")
    site.execute(leader, "ALTER DATABASE template1 IS_TEMPLATE false")
    candidate.must(f"mv {folder}/pg_filenode.map {folder}/map")
    with changed(lambda: candidate.must(f"mv {folder}/map {folder}/pg_filenode.map")):
        expect_no_go(site, candidate, "PTL729")

    expect_host_name(site, leader, candidate)

    site.execute(leader, "CHECKPOINT")
    site.catch_up()
    candidate.stop()
    table = site.execute(leader, "SELECT pg_relation_filepath('orders')")
    candidate.must(f"echo damage | dd of={candidate.data}/{table} bs=1 seek=5000 conv=notrunc")
    candidate.start()
    site.settle()
    expect(not candidate.sql("SELECT count(*) FROM orders"), "the lab could not damage the table")
    expect_no_go(site, candidate, "PTL732")


def expect_host_name(site, leader, candidate):
    """A client is admitted by a name that only the leader's host knows."""
    hba = leader.config["postgresql"]["pg_hba"]
    by_name = ["hostssl all batch batch.example.org scram-sha-256"]
    others = [line.replace("hostssl all all", "hostssl all postgres,app") for line in hba]
    site.execute(leader, f"CREATE ROLE batch LOGIN PASSWORD '{SECRET}'")
    entry = f"{site.network.address} batch.example.org"
    leader.must(f"(cat /etc/hosts; echo {entry}) >/run/hosts; mount --bind /run/hosts /etc/hosts", user="root")
    for member in site.members:
        member.set({"postgresql.pg_hba": by_name + others})
        member.systemctl("reload")
    dsn = f"host={leader.address} user=batch dbname=shop password={SECRET}"

    def is_admitted():
        """the login of batch"""
        return subprocess.run([site.programs / "psql", "-X", dsn, "-c", "SELECT"], capture_output=True).returncode == 0

    site.wait(is_admitted)
    site.loop(2)
    site.client_of("psql", "-X", dsn, "-c", "SELECT pg_sleep(600)")
    sessions = "FROM pg_stat_activity WHERE usename = 'batch'"
    with changed(lambda: site.execute(leader, f"SELECT pg_terminate_backend(pid) {sessions}")):
        site.wait(lambda: leader.sql(f"SELECT count(*) {sessions}") == "1")
        expect_no_go(site, candidate, "PTL792")
