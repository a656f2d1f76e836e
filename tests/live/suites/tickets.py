#!/usr/bin/env python3
"""Collects tickets from a real cluster, on one host and through a real sshd on loopback, and diagnoses them."""

import datetime
import getpass
import gzip
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab
from harness.servers import HOST, SECRET, Servers, binary, patrolint, wait_for

JOURNAL_REMOTE = pathlib.Path("/lib/systemd/systemd-journal-remote")
OOM = "Out of memory: Killed process 4121 (postgres) total-vm:9000kB, anon-rss:8000kB, file-rss:0kB, shmem-rss:0kB"


class Tickets:
    """A cluster, an sshd with keys of its own, and a journal and a kernel buffer that have only what a test puts there."""

    def __init__(self, servers):
        self.servers, self.folder = servers, servers.folder
        self.journal, self.programs = self.folder / "journal", self.folder / "bin"
        self.journal.mkdir()
        self.programs.mkdir()
        journalctl = shutil.which("journalctl")
        self.script("journalctl", f'exec {journalctl} --directory {self.journal} "$@"' if journalctl else "exit 1")
        self.script("dmesg", "echo 'dmesg: read kernel buffer failed: Operation not permitted' >&2; exit 1")
        os.environ["PATH"] = f"{self.programs}:{os.environ['PATH']}"
        self.lab = Lab(servers, "4.1.5", mode="on")
        remote = f"env PATH={self.programs}:/usr/bin:/bin {binary()} capture -c {self.lab.folder}/{{member}}/patroni.yml"
        self.remote = remote
        self.ssh_command = f"ssh -F {self.start_sshd()}"
        self.ssh = ["--ssh", "--ssh-command", self.ssh_command, "--remote-command", remote]

    def script(self, name, text):
        path = self.programs / name
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
        return path

    def start_sshd(self):
        """Returns the configuration of a client that can log in."""
        folder, port = self.folder / "ssh", self.servers.free_port()
        folder.mkdir()
        for name in ("host", "client"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / name], check=True)
        (folder / "sshd_config").write_text(
            f"ListenAddress {HOST}:{port}\nHostKey {folder}/host\nAuthorizedKeysFile {folder}/client.pub\nPidFile none\n"
            "StrictModes no\nUsePAM no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n"
        )
        (folder / "known_hosts").write_text(f"[{HOST}]:{port} {(folder / 'host.pub').read_text()}")
        (folder / "config").write_text(
            f"Port {port}\nUser {getpass.getuser()}\nIdentityFile {folder}/client\nIdentitiesOnly yes\n"
            f"IdentityAgent none\nUserKnownHostsFile {folder}/known_hosts\n"
        )
        if os.geteuid() == 0:
            pathlib.Path("/run/sshd").mkdir(exist_ok=True)
        self.servers.start(["/usr/sbin/sshd", "-D", "-e", "-f", folder / "sshd_config"], folder / "log")

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex((HOST, port)) == 0

        wait_for(listens, "sshd")
        return folder / "config"

    def capture(self, name, *options, member="pg1"):
        """The outcome, and the text of each file of the capture."""
        path = self.folder / f"{name}.tar.zst"
        outcome = patrolint("capture", "-c", self.lab.nodes[member].configuration, "-o", path, *options)
        assert outcome.code in (0, 3), outcome.text
        unpacked = self.folder / name
        unpacked.mkdir()
        subprocess.run(["tar", "-C", unpacked, "-xf", path], check=True)
        files = {str(file.relative_to(unpacked)): file.read_text() for file in unpacked.rglob("*") if file.is_file()}
        assert not [name for name, text in files.items() if SECRET in text], "the capture has a secret"
        return outcome, files

    def diagnose(self, *options):
        """Diagnoses the live cluster, and checks that the saved capture gives the same answer."""
        saved = self.folder / "diagnosed.tar.zst"
        way = ["--online", "-c", self.lab.configuration, "--save-capture", saved]
        live = patrolint("diagnose", "--format", "json", *way, *options)
        replayed = patrolint("diagnose", "--format", "json", saved)
        # Only the advice for a live cluster can name its configuration.
        general = live.stdout.replace(f"patronictl -c {self.lab.configuration} ", "patronictl ")
        assert (live.code, general) == (replayed.code, replayed.stdout.replace(f"{saved}/", "")), live.text
        return live

    def set_parameters(self, **parameters):
        postgresql = self.lab.settings["postgresql"]
        self.lab.set(postgresql={**postgresql, "parameters": {**postgresql["parameters"], **parameters}})


def stamp(seconds_ago):
    return (datetime.datetime.now().astimezone() - datetime.timedelta(seconds=seconds_ago)).strftime("%F %T")


def healthy_cluster(tickets):
    tickets.set_parameters(work_mem="5MB", archive_command=f"upload --password {SECRET}")
    outcome, files = tickets.capture("healthy", *tickets.ssh, "--sql")
    assert all('"value"' in files[f"demo/sql/{member}.jsonl"] for member in tickets.lab.nodes), outcome.text
    assert outcome.code == 0, outcome.text
    for member in tickets.lab.nodes:
        assert f"I am ({member})" in files[f"logs/{member}/patroni.out.log"]
        assert {f"demo/config/{member}/patroni.yml", f"demo/host/{member}.jsonl"} <= set(files), sorted(files)
    assert "logs/pg1/etcd.log" in files and "dmesg (permission denied)" in outcome.stderr, outcome.text
    live = tickets.diagnose(*tickets.ssh)
    assert live.code == 0, live.text


def same_verdict_as_live(tickets):
    """One member archives with another command, and each tries its own replication login."""
    lab, options = tickets.lab, [*tickets.ssh, "--sql", "--sql-trust", HOST]
    settings = [node.data / "postgresql.auto.conf" for node in lab.nodes.values()]
    before = [path.read_text() for path in settings]
    for path, command in zip(settings, ["true", "true", "true other"], strict=True):
        path.write_text(f"{path.read_text()}archive_mode = on\narchive_command = '{command}'\n")
    live = patrolint("check", "--format", "json", "-c", lab.nodes["pg1"].configuration, *options)
    _, files = tickets.capture("compared", *options)
    for path, text in zip(settings, before, strict=True):
        path.write_text(text)
    replayed = patrolint("check", "--format", "json", tickets.folder / "compared.tar.zst")
    for outcome in (live, replayed):
        assert "PTL471" in {finding["code"] for finding in outcome.json["findings"]}, outcome.text
    assert sum(name.endswith("-logins.jsonl") for name in files) == len(lab.nodes), sorted(files)


def several_captures(tickets):
    paths = []
    for member in tickets.lab.nodes:
        tickets.capture(member, "--since", "1h", "--sql", member=member)
        paths.append(tickets.folder / f"{member}.tar.zst")
    for command in (["diagnose"], ["check"], ["quorum"], ["predict", "crash"], ["show", "cluster"], ["plan", "reboot"]):
        merged, several = patrolint(*command, tickets.folder / "healthy.tar.zst"), patrolint(*command, *paths)
        assert several.code == merged.code != 2 and "contradict" not in several.text, several.text


def rotated_and_large_logs(tickets):
    log = tickets.lab.nodes["pg1"].log
    old, recent = (f"{stamp(ago)},000 INFO: Lock owner: pg1; I am pg1\n" for ago in (9000, 3000))
    large, packed = log.with_name("patroni.log.1"), log.with_name("patroni.log.2.gz")
    with large.open("w") as file:
        for _ in range(500):
            file.write(old * 20_000)
        file.write(recent * 7)
    packed.write_bytes(gzip.compress((old * 100_000 + recent * 5).encode()))
    outcome, _ = tickets.capture("rotated", "--since", "2h")
    large.unlink()
    packed.unlink()
    assert "patroni.log.1 (7 lines)" in outcome.stderr and "patroni.log.2.gz (5 lines)" in outcome.stderr, outcome.text


def journal(tickets):
    if not JOURNAL_REMOTE.exists():
        print(f"  skipped: {JOURNAL_REMOTE} is not installed")
        return
    entries = [(9000, "Out of memory: Killed process 99 (postgres)"), (5, OOM)]
    export = "".join(
        f"__REALTIME_TIMESTAMP={int((time.time() - ago) * 1e6)}\n__MONOTONIC_TIMESTAMP={10_000 - ago}\n_BOOT_ID={'1' * 32}\n"
        f"_HOSTNAME=db-host\n_TRANSPORT=kernel\nSYSLOG_IDENTIFIER=kernel\nMESSAGE={message}\n\n"
        for ago, message in entries
    )
    path = tickets.journal / "test.journal"
    subprocess.run([JOURNAL_REMOTE, "-o", path, "-"], input=export.encode(), check=True, capture_output=True)
    tickets.diagnose()
    path.unlink()
    events = patrolint("diagnose", "--timeline", "--format", "json", tickets.folder / "diagnosed.tar.zst").json["timeline"]
    killed = [(event["member"], "4121" in event["text"]) for event in events if event["program"] == "kernel"]
    assert killed == [("pg1", True)], killed


def members_that_fail(tickets):
    for name, remote, expected in [
        ("absent", "/no/such/patrolint capture", "exit code 127"),
        ("slow", "sleep 5; : capture", "did not finish within 2 s"),
        ("flood", "yes; : capture", "more than 12 MiB"),
        ("nonsense", "echo capture", "did not send a usable capture"),
        ("other", tickets.remote.replace("{member}", "pg1"), "another member"),
    ]:
        options = ["--ssh", "--ssh-command", tickets.ssh_command, "--remote-command", remote]
        outcome, files = tickets.capture(name, *options, "--ssh-timeout", 2 if name == "slow" else 50)
        assert outcome.code == 3 and "pg2 was not collected" in outcome.stderr and expected in outcome.stderr, outcome.text
        assert "logs/pg1/patroni.out.log" in files and "logs/pg2/patroni.out.log" not in files
    assert patrolint("diagnose", tickets.folder / "other.tar.zst").code == 3


def names_are_data(tickets):
    """A script stands in for ssh, so nothing is connected to."""
    calls = tickets.folder / "calls"
    recorder = tickets.script("recorder", f'echo "$@" >> {calls}; exit 255')
    odd = {"odd": "-oProxyCommand=true", "a;b": HOST}
    for name, host in odd.items():
        tickets.lab.store.put(f"{tickets.lab.prefix}members/{name}", json.dumps({"conn_url": f"postgres://{host}:1/postgres"}))
    outcome, _ = tickets.capture("odd", "--ssh", "--ssh-command", recorder, "--remote-command", tickets.remote)
    for name in odd:
        tickets.lab.store.delete(f"{tickets.lab.prefix}members/{name}")
    assert "no usable address" in outcome.stderr and "not safe in a command" in outcome.stderr, outcome.text
    assert len(calls.read_text().splitlines()) == 2, calls.read_text()
    tickets.lab.store.checked("compact", str(tickets.lab.store.revision()))


def setting_that_stops_a_replica(tickets):
    lab = tickets.lab
    tickets.set_parameters(logging_collector="on", log_destination="csvlog", timezone="UTC")
    replica = lab.nodes["pg3"]
    wait_for(lambda: replica.status().get("pending_restart"), "the new settings")
    replica.ask("POST", "/restart", {})
    lab.wait_until_healthy()
    _, files = tickets.capture("csv", "--since", "10m", member="pg3")
    assert "LOG:  database system is ready to accept read-only" in "".join(
        text for name, text in files.items() if name.startswith("logs/pg3/postgresql.log")
    )
    tickets.set_parameters(logging_collector="on", log_destination="csvlog", timezone="Europe/Atlantis")
    time.sleep(5)
    replica.ask("POST", "/restart", {})
    outcome = tickets.diagnose(*tickets.ssh)
    chains = [link for incident in outcome.json["incidents"] for link in incident["chain"]]
    assert any(link["code"] == "PTD105" and link["member"] == "pg3" and "UTC" in link["message"] for link in chains), chains
    change = [it for it in outcome.json["key_changes"] if it["setting"] == "postgresql.parameters.timezone"][-1]
    assert (change["former"], change["value"]) == ("UTC", "Europe/Atlantis"), change
    tickets.set_parameters(timezone="UTC")
    lab.wait_until_healthy()


def leader_that_is_gone(tickets):
    lab = tickets.lab
    lab.nodes["pg1"].kill()
    wait_for(lambda: lab.leader() not in (None, "pg1") and not lab.keys().get("members/pg1"), "the failover")
    outcome, files = tickets.capture("failover", *tickets.ssh, member="pg2")
    leaders = [it["value"] for it in json.loads(files["demo/dcs/key-history.json"])["versions"]["leader"]]
    assert leaders[:3] == [lab.leader(), None, "pg1"], leaders
    assert "I am (pg1)" in files["logs/pg1/patroni.out.log"], outcome.text
    assert [it["winner"] for it in tickets.diagnose(*tickets.ssh).json["incidents"] if it["leader"] == "pg1"][-1] == lab.leader()


def nothing_answers(tickets):
    tickets.lab.store.stop(0)
    tickets.lab.nodes["pg2"].process.send_signal(signal.SIGSTOP)
    outcome, files = tickets.capture("dark", "--since", "10m", "--dcs-timeout", 2, member="pg2")
    assert outcome.code == 3 and "logs/pg2/patroni.out.log" in files, outcome.text
    assert patrolint("diagnose", tickets.folder / "dark.tar.zst").code in (1, 3)


def main():
    with Servers() as servers:
        tickets = Tickets(servers)
        for test in (
            healthy_cluster,
            several_captures,
            same_verdict_as_live,
            rotated_and_large_logs,
            journal,
            members_that_fail,
            names_are_data,
            setting_that_stops_a_replica,
            leader_that_is_gone,
            nothing_answers,
        ):
            print(test.__name__.replace("_", " "), flush=True)
            test(tickets)


if __name__ == "__main__":
    main()
