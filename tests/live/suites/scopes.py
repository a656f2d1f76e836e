#!/usr/bin/env python3
"""Any scope that Patroni accepts is one cluster, and the groups of Citus are several.

Real Patroni runs one cluster. Its own DCS classes then write the keys of the others, and its patronictl prints their tables.
"""

import json
import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.health import capture, expect_silence
from harness.lab import Lab, environment
from harness.servers import Etcd, Servers, patrolint, respond

RELEASE = "4.1.5"
# Namespace, scope and Citus group.
CLUSTERS = [
    *(("service", scope, None) for scope in ("db-13.4", "15", "15/main", "a/1", "17", "x/members", "members", "config", "optime")),
    *(("service", scope, None) for scope in ("my db - (old)", "größe", "Demo", "demo", "a:b?c#d%2F", "slash/", "logs", "..")),
    ("service", "db-13", 0),
    ("service", "db-13", 4),
    ("pg//eu/1", "main", None),
    ("", "top", None),
]
STATE = {"state": "running", "role": "primary", "timeline": 1}
WRITER = """
import json, sys
from patroni.dcs import get_dcs
for configuration, member in json.load(sys.stdin):
    dcs = get_dcs({**configuration, 'ttl': 3600, 'loop_wait': 10, 'retry_timeout': 10})
    dcs.get_cluster()
    dcs.initialize(sysid=str(abs(hash(dcs.client_path('')))))
    dcs.set_config_value(json.dumps({'ttl': 30, 'pause': True}))
    dcs.touch_member(member)
    dcs.attempt_to_acquire_leader()
    dcs.write_status({'optime': 1 << 24})
"""


def names(outcome):
    return sorted((cluster["scope"], cluster["group"]) for cluster in outcome.json["inputs"]["clusters"])


def rest_api(scope, name):
    """Answers as the only member of a paused cluster does."""
    answers = {
        "/patroni": json.dumps({**STATE, "xlog": {"location": 1 << 24}, "patroni": {"version": RELEASE, "scope": scope, "name": name}}),
        "/cluster": json.dumps({"members": [{**STATE, "name": name, "role": "leader"}], "pause": True, "scope": scope}),
        "/config": json.dumps({"ttl": 30, "pause": True}),
        "/history": "[]",
        "/metrics": "",
    }
    return lambda connection, path: respond(connection, 200, answers[path].encode())


class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = cls.enterClassContext(Servers())
        cls.etcd, cls.programs = Etcd(cls.servers), environment(RELEASE) / "bin"
        cls.files, written = {}, []
        for number, (namespace, scope, group) in enumerate(CLUSTERS):
            name = f"pg{number}.example.org"
            server = cls.servers.serve(rest_api(scope, name))
            member = {**STATE, "api_url": f"{server.url}/patroni", "conn_url": f"postgres://{server.url[7:]}/postgres", "version": RELEASE}
            citus = {} if group is None else {"citus": {"group": group, "database": "citus"}}
            configuration = {"namespace": f"/{namespace}/", "scope": scope, "name": name, **cls.etcd.section, **citus}
            cls.files[namespace, scope, group] = cls.servers.configuration(configuration, own_rest=server.url[7:])
            written.append((configuration, member))
        subprocess.run([cls.programs / "python", "-I", "-c", WRITER], input=json.dumps(written), text=True, check=True)

    def check(self, *arguments):
        return patrolint("check", "--format", "json", *arguments)

    def save(self, name, text):
        path = self.servers.folder / name
        path.write_text(text)
        return path

    def test_each_is_read_alone(self):
        for (_, scope, group), file in self.files.items():
            with self.subTest(scope=scope, group=group):
                way = ["--online", "-c", file, *([] if group is None else ["--group", group])]
                self.assertEqual(names(self.check(*way)), [(scope, group)])
                self.assertIn("Paused", patrolint("show", "cluster", *way).stdout.title())

    def test_all_scopes_and_their_capture(self):
        way = ["-c", self.files["service", "demo", None], "--all-scopes"]
        expected = sorted((scope, group) for namespace, scope, group in CLUSTERS if namespace == "service")
        self.assertEqual(names(self.check("--online", *way)), expected)
        archive = self.servers.folder / "all.tar.zst"
        patrolint("capture", *way, "-o", archive)
        self.assertEqual(names(self.check(archive)), expected)
        self.assertEqual(sorted(self.check(archive).json["coverage"]["gaps"]), [])

    def test_dumps_join_the_configurations(self):
        for form in "json", "simple", "fields":
            with self.subTest(form):
                dump = self.save(f"dump.{form}", self.etcd.checked("get", "--prefix", "/", "-w", form))
                self.assertEqual(len(names(self.check(dump))), len(CLUSTERS))
                self.assertEqual(names(self.check(dump, *self.files.values())), sorted(cluster[1:] for cluster in CLUSTERS))

    def test_tables_name_their_cluster(self):
        for cluster in ("service", "my db - (old)", None), ("service", "15/main", None), ("service", "db-13", 4):
            with self.subTest(cluster):
                group = [] if cluster[2] is None else ["--group", str(cluster[2])]
                command = [self.programs / "patronictl", "-c", self.files[cluster], "list", *group]
                table = subprocess.run(command, capture_output=True, text=True, check=True, env={**os.environ, "COLUMNS": "200"})
                self.assertEqual(names(self.check(self.save("list.txt", table.stdout))), [cluster[1:]])

    def test_a_printed_command_changes_its_own_group(self):
        coordinator = self.files["service", "db-13", 0]
        findings = self.check("--online", "-c", coordinator, "--group", 4).json["findings"]
        commands = [finding["help"] for finding in findings if " resume db-13" in (finding.get("help") or "")]
        self.assertTrue(commands and all("--group 4" in command for command in commands), commands)


class Running(unittest.TestCase):
    def test_a_cluster_of_debian(self):
        with Servers() as servers:
            lab = Lab(servers, RELEASE, "on", scope="15/main db-13.4")
            expect_silence(lab)
            self.assertEqual(names(patrolint("check", "--format", "json", capture(lab))), [(lab.scope, None)])


if __name__ == "__main__":
    unittest.main()
