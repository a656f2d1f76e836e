#!/usr/bin/env python3
"""Sets up a real site with `init`, and reboots its leader with a bare `plan`, its script and `plan --check`, while a client writes.

Needs root and Linux. Everything runs in new namespaces for processes, mounts and the network, which end with the run.
"""

import contextlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness import isolation, programs
from harness.lab import environment
from harness.network import run
from harness.runner import Arguments, expect, install
from harness.servers import SECRET, binary
from harness.stage import MIDDLE, WRITE, Stage
from suites.switchover_lab import services

FRONT_POOLER = """[databases]
shop = host={address} port={proxy_port}
[pgbouncer]
listen_addr = {address}
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {users}
admin_users = admin
pool_mode = transaction
"""
# The script waits in this hook until the lab has done the step.
HOOK = 'touch "{0}/$1.wanted"; until [ -e "{0}/$1.done" ]; do sleep 0.1; done'


class Site:
    """The operator works on the third member, which stays up."""

    def __init__(self, stage):
        # It needs psycopg2, which only the Python of Patroni's environment has.
        from suites.switchover_lab.deployment import Deployment

        self.stage, self.parts, self.home = stage, Deployment(stage, ssh=True), stage.members[2]
        host, folder = self.parts.proxy.host, stage.shared
        text = self.parts.proxy.file.read_text()
        replicas = text[text.index("listen primary") :].replace("primary", "replica").replace(":5000", ":5001")
        self.parts.proxy.file.write_text(f"{text}\n{replicas}")
        self.parts.proxy.restart()
        users = services.write(folder / "userlist.txt", f'"web" "{SECRET}"\n"admin" "{SECRET}"\n')
        text = FRONT_POOLER.format(address=host.address, port=services.POOLER_PORT, proxy_port=services.PROXY_PORT, users=users)
        self.pooler = services.write(folder / "pgbouncer.ini", text)
        services.Service(stage, host, services.POOLER_PORT, "pgbouncer", self.pooler)
        self.dsn = f"host={host.address} port={services.POOLER_PORT} user=web dbname=shop password={SECRET}"
        roles = [client.role for client in self.parts.clients] + ["admin"]
        hosts = [host.address] + [member.address for member in stage.members]
        services.write(self.home.etc / ".pgpass", "".join(f"{it}:*:*:{role}:{SECRET}\n" for it in hosts for role in roles))

    def patrolint(self, *arguments):
        outcome = self.stage.patrolint(*arguments, on=self.home, variables={"COLUMNS": "80"})
        print(f"$ patrolint {' '.join(map(str, arguments[:3]))}   # {outcome.seconds:.1f} s\n{outcome.text}", flush=True)
        return outcome

    def init(self):
        way = ["-c", self.home.file, *self.parts.ssh, self.parts.proxy.file, self.pooler]
        first = self.patrolint("init", *way)
        expect(first.code == 3 and "user=billing dbname=invoices" in " ".join(first.stdout.split()), "init names the untried clients")
        clients = [word for client in self.parts.clients for word in ("--client-dsn", client.dsn)]
        expect(self.patrolint("init", *way, *clients).code == 0, "init reaches everything")
        expect(SECRET not in (self.home.etc / ".config/patrolint/site.yml").read_text(), "site.yml has no password")

    def execute(self, script, member):
        """Runs a script that reboots this member."""
        folder = self.stage.shared

        def serve():
            for verb, action in (("stop", member.stop), ("reboot", lambda: self.reboot(member))):
                self.stage.wait((folder / f"{verb}.wanted").exists)
                action()
                (folder / f"{verb}.done").touch()

        threading.Thread(target=serve, daemon=True).start()
        path = f"{os.path.dirname(binary())}:{self.stage.programs}:{self.stage.environment}/bin:/usr/bin:/bin"
        variables = {"PLAN_HOOK": self.home.script("hook", HOOK.format(folder)), "PATH": path}
        return self.stage.run_on(self.home, "sh", script, "--execute", variables=variables, seconds=180)

    def reboot(self, member):
        """The hosts share a kernel, so the member's sshd and Patroni get a /proc/stat with a new time of boot."""
        stat = self.stage.shared / "stat"
        stat.write_text(re.sub(r"btime \d+", f"btime {int(time.time())}", pathlib.Path("/proc/stat").read_text()))
        sshd = next(pid for pid in member.host.pids() if b"[listener]" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
        member.start()
        self.stage.wait(member.says_again("Lock owner"))
        for pid in (sshd, member.process.pid):
            run("nsenter", "--target", str(pid), "--mount", "mount", "--bind", stat, "/proc/stat")

    def record(self, folder, *options):
        """Saves a capture from each member's host, with /srv in place of the lab's folder."""
        folder.mkdir(parents=True, exist_ok=True)
        for member in self.stage.members:
            file = self.stage.shared / f"{member.name}.tar.zst"
            self.stage.online("capture", "--sql", "--sql-sample", "1", "--mark-key", "1", *options, "-o", file, on=member)
            (folder / file.name).write_bytes(relocated(file.read_bytes(), self.stage.folder, self.stage.environment))


def with_usual_paths(content, folder, patroni):
    """Replaces the lab's folder, and those of Patroni and the other programs."""
    return content.replace(bytes(folder), b"/srv").replace(bytes(patroni), b"/opt/patroni").replace(bytes(programs.folder()), b"/opt")


def relocated(capture, folder, patroni):
    plain, result = subprocess.check_output(["zstd", "-dc"], input=capture), io.BytesIO()
    with tarfile.open(fileobj=io.BytesIO(plain)) as old, tarfile.open(fileobj=result, mode="w") as new:
        for entry in filter(tarfile.TarInfo.isfile, old):
            content = with_usual_paths(old.extractfile(entry).read(), folder, patroni)
            entry.size = len(content)
            new.addfile(entry, io.BytesIO(content))
    return subprocess.check_output(["zstd", "-19c"], input=result.getvalue())


class Writer(threading.Thread):
    """Writes in one session, and remembers its longest wait and its error."""

    def __init__(self, dsn):
        super().__init__(daemon=True)
        self.dsn, self.longest, self.error, self.ended = dsn, 0, None, threading.Event()
        self.start()

    def run(self):
        import psycopg2

        try:
            with contextlib.closing(psycopg2.connect(self.dsn)) as connection:
                connection.autocommit = True
                while not self.ended.wait(0.05):
                    began = time.monotonic()
                    connection.cursor().execute(WRITE)
                    self.longest = max(self.longest, time.monotonic() - began)
        except psycopg2.Error as error:
            self.error = str(error)


def hazards(site):
    """Each of these would hurt after a switchover, and the bare command has to name it."""
    stage, candidate = site.stage, site.stage.members[1].name

    def expect_no_go(code):
        plan = site.patrolint("plan", "switchover", candidate)
        expect(plan.code == 1 and code in plan.stdout, f"{code} blocks the plan")

    stage.primary.set({"postgresql.authentication.replication.password": "mistyped"})
    expect_no_go("PTL585")
    stage.primary.restore("postgresql.authentication.replication.password")
    stage.primary.route("add", stage.members[1].address + "/32")
    expect_no_go("PTL585")
    stage.primary.route("delete", stage.members[1].address + "/32")
    site.parts.proxy.tell("disable frontend primary")
    expect_no_go("PTL587")
    site.parts.proxy.tell("enable frontend primary")


def maintain(site, recordings):
    stage, leader = site.stage, site.stage.primary
    site.init()
    expect(site.patrolint("status").code == 0, "a bare status is OK")
    if recordings:
        site.record(recordings / "before")
    began = time.time()
    saved, script = stage.shared / "plan.json", stage.shared / "plan.sh"
    plan = site.patrolint("plan", "reboot", leader.name, "-o", f"json={saved}", "-o", f"sh={script}")
    expect(plan.code == 0 and "All 7 checks passed." in " ".join(plan.stdout.split()), "every claim is shown")
    expect(len(plan.stdout.splitlines()) <= 24, "the plan fits one screen")
    promised = int(re.search(r"up to (\d+) s", " ".join(plan.stdout.split()))[1])
    writer = Writer(site.dsn)
    done = site.execute(script, leader)
    writer.ended.set()
    writer.join()
    print(f"{done.text}\nThe client waited {writer.longest:.1f} s at most.", flush=True)
    expect("Done." in done.stdout and writer.error is None, f"the script ends, and the client sees no error: {writer.error}")
    expect(writer.longest <= promised, "the pause is no longer than the switchover")
    expect(f"replica/{leader.name} state drain" in script.read_text(), "the script drains the server for reads")
    expect("DRAIN" not in site.parts.proxy.tell("show stat"), "no server stays drained")
    check = site.patrolint("plan", "--check", saved)
    expect(check.code == 0 and check.stdout.startswith("DONE"), "the plan is recognised as finished")
    expect(all(words in " ".join(check.stdout.split()) for words in ("Writes were down", "was rebooted")), "it says what happened")
    if recordings:
        site.record(recordings / "after", "--since", f"{time.time() - began:.0f}s")
    for command in (["diagnose"], ["diff", "-s", "ttl=40"], ["report", "-q"]):
        expect(site.patrolint(*command).code in (0, 1), f"a bare {command[0]} reads the cluster")


def main():
    arguments = Arguments(__doc__)
    arguments.add_argument("--record", type=pathlib.Path, metavar="DIR", help="save the recordings for the tutorial here")
    options = arguments.parse_args()
    if not options.scratch:
        arguments.require_root()
        install([MIDDLE])
        binary()
        return isolation.rerun(str(environment(MIDDLE[0]) / "bin" / "python"))
    isolation.prepare(options.scratch)
    services.make_etc_private(options.scratch)
    services.let_everybody_list_the_firewall(options.scratch)
    isolation.share_binary(options.scratch)
    with contextlib.closing(Stage(MIDDLE, 3)) as stage:
        site = Site(stage)
        maintain(site, options.record)
        stage.primary = stage.wait(stage.leader)
        stage.members.sort(key=lambda member: (member is not stage.primary, member is site.home))
        hazards(site)
    return 0


if __name__ == "__main__":
    sys.exit(main())
