#!/usr/bin/env python3
"""What patrolint says about systemd units, and what a real systemd then does with a real Patroni. It needs root."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import lab, machine, programs
from harness.servers import LIVE, binary, wait_for

RELEASE = "4.1.5"
UNIT = "patroni@pg2.service"
INSTALL = "[Install]\nWantedBy=multi-user.target\n"

BROKEN = [
    "ExecStart=\nExecStart=/opt/gone/patroni /etc/patroni/%i.yml",
    "ExecStartPre=/opt/gone/prepare",
    "ExecStartPre=/etc/passwd",
    "EnvironmentFile=/etc/gone.env",
    "ExecStart=/bin/true",
    "User=postgress",
    "User=nobody",
    "Type=notify\nTimeoutStartSec=8",
]
HARMLESS = """
ExecStartPre=-/opt/gone/prepare
ExecStartPre=+/opt/private
ExecStartPre=true
EnvironmentFile=-/etc/gone.env
EnvironmentFile=/opt/*.env
"""


def configuration(number):
    address = f"10.33.0.{number}"
    return {
        "scope": "demo",
        "name": f"pg{number}",
        "etcd3": {"hosts": "127.0.0.1:2379"},
        "restapi": {"listen": f"{address}:8008", "connect_address": f"{address}:8008"},
        "bootstrap": {"dcs": {"loop_wait": 2}, "initdb": ["no-sync"]},
        "postgresql": {
            "listen": f"{address}:543{number}",
            "connect_address": f"{address}:543{number}",
            "data_dir": f"/var/lib/postgresql/pg{number}",
            "bin_dir": str(lab.programs()),
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
            "parameters": {"unix_socket_directories": "/tmp", "shared_buffers": "16MB", "max_wal_size": "64MB"},
            "pg_hba": ["host all,replication all 10.33.0.0/24 trust"],
        },
    }


class UnitTest(unittest.TestCase):
    """pg1 is the leader, and patrolint reads the host as that of pg2."""

    @classmethod
    def setUpClass(cls):
        subprocess.run([LIVE / "setup.sh", programs.folder(), RELEASE], check=True)
        environment = programs.folder() / RELEASE
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.program = shutil.copy(binary(), folder)
        cls.host = host = cls.enterClassContext(machine.boot(environment, folder))
        host.run("install", "-d", "-o", "postgres", "/var/lib/postgresql")
        etcd = "etcd --data-dir /var/etcd --listen-client-urls {0}:2379 --advertise-client-urls {0}:2379 --listen-peer-urls {0}:2380"
        host.install("etcd.service", f"[Service]\nType=notify\nExecStart={etcd.format('http://127.0.0.1')}\n{INSTALL}")
        host.run("systemctl", "enable", "--now", "etcd")
        # Debian installs the template beside a plain unit that is not used.
        for name, file in (("patroni@.service", "%i"), ("patroni.service", "config")):
            service = f"User=postgres\nKillMode=process\nExecStart={environment}/bin/patroni /etc/patroni/{file}.yml"
            host.install(name, f"[Unit]\nStartLimitIntervalSec=0\n[Service]\n{service}\n{INSTALL}")
        for number, role in ((1, "primary"), (2, "replica")):
            host.run("ip", "address", "add", f"10.33.0.{number}/32", "dev", "lo")
            host.write(f"/etc/patroni/pg{number}.yml", json.dumps(configuration(number)))
            host.run("systemctl", "enable", "--now", f"patroni@pg{number}")
            request = ["curl", "-fs", f"http://10.33.0.{number}:8008/{role}"]
            wait_for(lambda request=request: host.run(*request, check=False).returncode == 0, f"the {role}")

    def setUp(self):
        self.repair()

    def repair(self):
        self.change("")
        self.host.run("systemctl", "start", UNIT)
        wait_for(lambda: "streaming" in self.host.run("curl", "-s", "http://10.33.0.2:8008/", check=False).stdout, "pg2")
        wait_for(lambda: self.plan("switchover")[0] == "go", "a healthy cluster")

    def change(self, text):
        self.host.install(f"{UNIT}.d/change.conf", text + "\n")

    def plan(self, *task):
        """The verdict, and the codes of the findings."""
        result = self.host.run(self.program, "plan", *task, "--online", "-c", "/etc/patroni/pg2.yml", "--format", "json", check=False)
        plan = json.loads(result.stdout)
        return plan["verdict"], [finding["code"] for finding in plan["findings"]]

    def test_a_stopped_unit_of_postgresql_is_found(self):
        self.host.install("postgresql-15.service", f"[Service]\nEnvironment=PGDATA=/var/lib/postgresql/pg2\nExecStart=/bin/true\n{INSTALL}")
        for command, is_reported in (("enable", True), ("disable", False)):
            self.host.run("systemctl", command, "postgresql-15")
            self.assertEqual(is_reported, "PTL695" in self.plan("reboot", "pg2")[1])

    def test_the_dcs_is_not_restarted_if_that_restarts_patroni(self):
        for setting in ("Requires", "Requisite", "BindsTo", "PartOf", "Wants"):
            with self.subTest(setting):
                self.repair()
                self.change(f"[Unit]\nAfter=etcd.service\n{setting}=etcd.service")
                verdict, codes = self.plan("dcs")
                before = self.host.show(UNIT, "MainPID")
                self.host.run("systemctl", "restart", "etcd")
                was_stopped = before != self.host.show(UNIT, "MainPID")
                self.assertEqual(setting != "Wants", was_stopped)
                self.assertEqual(("no-go" if was_stopped else "go", was_stopped), (verdict, "PTL797" in codes))

    def test_a_member_whose_unit_would_not_start_is_not_stopped(self):
        for lines in BROKEN:
            with self.subTest(lines):
                self.repair()
                self.change(f"[Service]\n{lines}")
                verdict, codes = self.plan("reboot", "pg2")
                switchover, _ = self.plan("switchover")
                self.host.run("systemctl", "stop", UNIT)
                self.host.run("systemctl", "start", UNIT, check=False)
                wait_for(lambda: self.host.show(UNIT, "ActiveState") in ("failed", "inactive"), "the failure of the unit")
                self.assertEqual(("no-go", True, "go"), (verdict, "PTL796" in codes, switchover))

    def test_optional_and_privileged_lines_are_harmless(self):
        self.host.write("/opt/patroni.env", "")
        self.host.run("install", "-m", "700", "/bin/true", "/opt/private")
        self.change(f"[Service]\n{HARMLESS}")
        self.assertEqual("go", self.plan("reboot", "pg2")[0])
        self.host.run("systemctl", "restart", UNIT)


if __name__ == "__main__":
    unittest.main(verbosity=2)
