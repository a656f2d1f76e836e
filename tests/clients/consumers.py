"""Feeds each report format, for each kind of input, to the programs that read it. `tests/clients/consumers` installs them.

GitHub and GitLab cannot be installed, so their documented requirements are checked here.
"""

import gzip
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import unittest
import urllib.parse
import urllib.request
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import junitparser

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "live"))

import yaml
from harness import programs
from harness.servers import HOST, TOP, Etcd, Recorded, Servers, wait_for

PROGRAM = Path(os.environ["PATROLINT"]).resolve()
TOOLS = Path(os.environ["TOOLS"])
MULTITOOL = TOOLS / "node_modules/@microsoft/sarif-multitool-linux"
CAPTURED = TOP / "fixtures/captured"
HEALTHY, BROKEN = CAPTURED / "sync-415-3n", CAPTURED / "strict-no-standby-415"
FORMATS = ("json", "sarif", "gitlab", "junit", "checkstyle", "github", "nagios", "prometheus")
ODD_NAME = "a b#?%41,::&<é>\"'[1].yml"
CONTROL_NAME = "control/a\nb\x1b.yml"
MISTAKES = 'scope: demo\nname: pg1\ntags: {nofailovr: true, nosinc: true}\n"{0} [a](1) <b>&|\\uffff": 1\netcd3: {host: 192.0.2.11:2379}\n'

# Prints the label and the value of each number, and fails on one that it cannot parse.
PERFORMANCE_DATA = """
use Monitoring::Plugin::Performance;
print $_->label, "\\t", $_->value, "\\n" for Monitoring::Plugin::Performance->parse_perfstring($ARGV[0]);
"""

servers = Servers()
repository = servers.folder / "repository"
reports = servers.folder / "reports"
# The arguments of `check` for each kind of input.
inputs = {}


def run(*command, **options):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, timeout=600, **options)


def succeed(*command, **options):
    result = run(*command, **options)
    assert result.returncode == 0, f"{command[0]} failed:\n{result.stdout}{result.stderr}"
    return result.stdout


def patrolint(*arguments, folder=repository, **options):
    renderers = programs.from_conda_forge("render", "helm", "kubernetes-helm", "kustomize")
    variables = {"PATH": f"{renderers}:{os.defpath}", "GITHUB_WORKSPACE": str(repository)}
    return run(PROGRAM, *arguments, cwd=folder, env=variables, **options)


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path


def make_repository():
    dump = (BROKEN / "dcs/etcdctl-get.json").read_text()
    for name in ("node/patroni.yml", f"odd/{ODD_NAME}", CONTROL_NAME, "blank name/patroni.yml", "../outside/patroni.yml"):
        write(repository / name, MISTAKES)
    write(repository / "dump.json", dump)
    write(repository / "packed.json.gz", gzip.compress(dump.encode()))
    write(repository / "cut.json", dump[: len(dump) // 2])
    write(repository / "foreign/notes.txt", "nothing")
    (repository / "link").symlink_to("node")
    shutil.copytree(BROKEN, repository / "capture")
    shutil.copytree(TOP / "fixtures/status/hazards", repository / "probes")
    shutil.copy(TOP / "fixtures/field/live/failsafe.tar.zst", repository)
    shutil.copy(TOP / "fixtures/field/pasted-session/ticket.md", repository)
    with tarfile.open(repository / "node.tar.gz", "w:gz") as archive:
        archive.add(repository / "node", "node")
    with zipfile.ZipFile(repository / "nested.zip", "w") as archive:
        archive.write(repository / "node.tar.gz", "node.tar.gz")
    charts = shutil.copytree(TOP / "fixtures/repositories/render/repository", repository / "charts")
    for mistake in json.loads((TOP / "fixtures/repositories/render/mistakes.json").read_text()):
        write(charts / mistake["file"], (charts / mistake["file"]).read_text().replace(mistake["old"], mistake["new"], 1))


def start_clusters():
    """An etcd with a broken cluster `demo`, a healthy one `other`, and two Citus groups."""
    etcd = Etcd(servers)
    Recorded(servers, BROKEN.name).load(etcd)
    for scope in ("other", "citus/0", "citus/1"):
        recorded = Recorded(servers, HEALTHY.name)
        recorded.urls['"demo"'] = json.dumps(scope.split("/")[0])
        for key, value in recorded.keys.items():
            etcd.put(key.replace("/demo/", f"/{scope}/"), value)
    return etcd.endpoints[0].replace("http:", "etcd3:")


def setUpModule():
    unittest.addModuleCleanup(servers.close)
    make_repository()
    reports.mkdir()
    dcs = start_clusters()
    inputs.update({
        "configuration": ["./node"], "option": ["-c", "node/patroni.yml"], "absolute": [repository / "node"], "link": ["link/patroni.yml"],
        "outside": ["../outside"], "odd": [f"odd/{ODD_NAME}"], "control": [CONTROL_NAME], "stdin": ["-"], "dump": ["dump.json"],
        "compressed": ["packed.json.gz"], "capture": ["capture"], "probes": ["probes"], "archive": ["failsafe.tar.zst"],
        "nested": ["nested.zip"], "ticket": ["ticket.md"], "damaged": ["cut.json", "missing.yml", "node"], "foreign": ["foreign"],
        "assumed": ["dump.json", "--patroni-version", "pg1=3.0.0"], "charts": ["charts"], "rendered": ["--render", "charts"],
        "live": ["--dcs", dcs, "--scope", "demo"], "scopes": ["--dcs", dcs, "--all-scopes"], "below": ["patroni.yml"],
    })
    for name, arguments in inputs.items():
        outputs = [f"--output={kind}={reports / name}.{kind}" for kind in FORMATS]
        result = patrolint("check", *outputs, *arguments, input=MISTAKES, folder=repository / ("node" if name == "below" else ""))
        assert (reports / f"{name}.sarif").exists(), f"{name}: {result.stderr}"


def findings(name):
    return json.loads((reports / f"{name}.json").read_text())["findings"]


class Pipelines(unittest.TestCase):
    def each(self, kind, check):
        for name in inputs:
            with self.subTest(name):
                check(name, reports / f"{name}.{kind}")

    def assert_place(self, name, path, line):
        """The line exists in the repository, unless the input is no file of it."""
        self.assertFalse(path.startswith(("/", "./")) or ".." in path.split("/"), path)
        if name in ("outside", "control", "stdin", "live", "scopes") or "missing.yml" in path:
            self.assertTrue(path.startswith("not-in-repository/"), path)
        else:
            self.assertEqual(repository.resolve() / path, (repository / path).resolve())
            self.assertIn(line, range(1, (repository / path).read_bytes().count(b"\n") + 2), path)

    def test_the_sarif_schema(self):
        succeed(TOOLS / "bin/check-jsonschema", "--schemafile", MULTITOOL / "sarif-2.1.0.json", *reports.glob("*.sarif"))

    def test_the_sarif_validator_with_the_rules_of_github(self):
        log = servers.folder / "validation.sarif"
        command = [MULTITOOL / "Sarif.Multitool", "validate", *reports.glob("*.sarif"), "--rule-kind", "Sarif;Ghas", "--level", "Error"]
        # With an unknown URI in `$schema`, or without this option, the validator would download the schema.
        command += ["--json-schema", MULTITOOL / "sarif-2.1.0.json", "--max-file-size-in-kb", "100000", "--output", log]
        output = succeed(*command, env={"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1", "HOME": str(servers.folder)})
        self.assertIn(f"{len(inputs)} files scanned", output)
        self.assertEqual([], [line for line in output.splitlines() if ": error " in line])

    def assert_github_accepts(self, path):
        """Source: GitHub, "SARIF support for code scanning"."""
        self.assertLess(len(gzip.compress(path.read_bytes())), 10_000_000)
        [analysis] = json.loads(path.read_text())["runs"]
        rules = {rule["id"]: rule for rule in analysis["tool"]["driver"]["rules"]}
        for rule in rules.values():
            self.assertTrue(rule["help"]["text"] and len(rule["name"]) <= 255 and len(rule["properties"]["tags"]) <= 10)
            for description in ("shortDescription", "fullDescription"):
                self.assertIn(len(rule[description]["text"]), range(1, 1001))
        self.assertLessEqual(len(analysis["results"]), 25_000)
        for result in analysis["results"]:
            self.assertIn(result["ruleId"], rules)
            self.assertNotRegex(result["message"]["text"].replace("{{", "").replace("}}", ""), r"[{}]|[^\\]\]\(")
            self.assertEqual(1, len(result["locations"]))
            self.assertLess(len(result.get("relatedLocations", [])), 100)
        return analysis

    def test_code_scanning(self):
        def check(name, path):
            analysis = self.assert_github_accepts(path)
            self.assertEqual(len(findings(name)), len(analysis["results"]))
            self.assertEqual(name != "foreign", bool(analysis["results"]))
            for result in analysis["results"]:
                for location in result["locations"] + result.get("relatedLocations", []):
                    uri, region = location["physicalLocation"]["artifactLocation"]["uri"], location["physicalLocation"]["region"]
                    self.assertLessEqual((region["startLine"], region["startColumn"]), (region["endLine"], region["endColumn"]))
                    if name == "outside" and uri.startswith("file:///"):
                        self.assertEqual(repository.resolve().as_uri() + "/", analysis["invocations"][0]["workingDirectory"]["uri"])
                    else:
                        self.assert_place(name, urllib.parse.unquote(uri), region["startLine"])
        self.each("sarif", check)

    def test_more_findings_than_the_services_take(self):
        folder = servers.folder / "large"
        for number in range(260):
            # One rule lists at most 10,000 findings, so there are unknown keys, repeated keys and unknown parameters.
            # A mistake that several files share is one finding, so each file has keys of its own.
            keys = "".join(f"key_{number}_{key}: 1\nkey_{number}_{key}: 2\n" for key in range(60))
            keys += "postgresql:\n  parameters:\n" + "".join(f"    setting_{number}_{key}: 1\n" for key in range(60))
            write(folder / f"{number}/patroni.yml", MISTAKES.replace("demo", f"demo{number}") + keys)
        outputs = [f"--output={kind}={folder}.{kind}" for kind in ("sarif", "junit")]
        patrolint("check", "--quiet", *outputs, ".", folder=folder)
        analysis = self.assert_github_accepts(folder.with_suffix(".sarif"))
        self.assertEqual(25_000, len(analysis["results"]))
        self.assertIn("more were found", analysis["invocations"][0]["toolExecutionNotifications"][-1]["message"]["text"])
        self.assertLess(folder.with_suffix(".junit").stat().st_size, 30_000_000)

    def test_code_quality(self):
        """Source: GitLab, "Code Quality report format"."""
        def check(name, path):
            issues = json.loads(path.read_text())
            self.assertEqual(len(issues), len({issue["fingerprint"] for issue in issues}))
            self.assertEqual(len(findings(name)), sum(issue["check_name"] != "input" for issue in issues))
            for issue in issues:
                self.assertTrue(issue["description"])
                self.assertIn(issue["severity"], ("info", "minor", "major", "critical", "blocker"))
                self.assert_place(name, issue["location"]["path"], issue["location"]["lines"]["begin"])
        self.each("gitlab", check)

    def test_workflow_commands(self):
        def check(name, path):
            *commands, last = path.read_text().splitlines()
            self.assertFalse(last.lstrip().startswith("::"))
            self.assertLessEqual(len(findings(name)), len(commands))
            for command in commands:
                head = re.fullmatch(r"::(?:error|warning|notice) ([^:]+)::.+", command)[1]
                properties = dict(pair.split("=", 1) for pair in head.split(","))
                self.assertLessEqual(properties.keys(), {"title", "file", "line", "endLine", "col", "endColumn"})
                if "file" in properties:
                    self.assert_place(name, urllib.parse.unquote(properties["file"]), int(properties["line"]))
        self.each("github", check)

    def test_junit(self):
        def check(name, path):
            succeed("xmllint", "--noout", path)
            suites = list(junitparser.JUnitXml.fromfile(str(path)))
            cases = [(suite.name, case.classname, case.name) for suite in suites for case in suite]
            self.assertTrue(cases)
            self.assertEqual(len(cases), len(set(cases)))
            self.assertEqual(len(findings(name)), sum(case.startswith("PT") for *_, case in cases))
            for suite in suites:
                self.assertEqual((suite.tests, suite.failures), (len(list(suite)), sum(case.is_failure for case in suite)))
        self.each("junit", check)

    def test_checkstyle(self):
        def check(name, path):
            succeed("xmllint", "--noout", path)
            for file in ElementTree.parse(path).getroot():
                for error in file if name != "outside" else []:
                    self.assert_place(name, file.get("name"), int(error.get("line")))
        self.each("checkstyle", check)


class Recipes(unittest.TestCase):
    def recipe(self, name):
        text = (TOP / "docs/ci.md").read_text().split(f" {name}\n", 1)[1].split("```")[0]
        return write(servers.folder / "recipes" / name, text)

    def test_the_workflows(self):
        names = re.findall(r"```yaml (\.github/workflows/\S+)", (TOP / "docs/ci.md").read_text())
        self.assertTrue(names)
        # actionlint checks inputs and outputs only against an action in the same repository.
        top = servers.folder / "recipes"
        write(top / "action/action.yml", (TOP / "action.yml").read_text())
        succeed("git", "init", "--quiet", top)
        for path in map(self.recipe, names):
            succeed(TOOLS / "bin/check-jsonschema", "--builtin-schema", "vendor.github-workflows", path)
            write(path, re.sub(r"OWNER/patrolint@\S+", "./action", path.read_text()))
        succeed(programs.from_conda_forge("actionlint", "actionlint", "actionlint") / "actionlint", cwd=top)

    def test_the_schemas_of_the_action_and_of_gitlab(self):
        check = [TOOLS / "bin/check-jsonschema", "--builtin-schema"]
        succeed(*check, "vendor.github-actions", TOP / "action.yml")
        succeed(*check, "vendor.gitlab-ci", TOP / "packaging/gitlab-ci.yml", self.recipe(".gitlab-ci.yml"))

    def run_action(self, paths, arguments="", version=""):
        """Runs the steps as the runner does. Returns the last one's result, the outputs and the summary."""
        temporary = servers.folder / "runner"
        shutil.rmtree(temporary, ignore_errors=True)
        output, summary = write(temporary / "output", ""), write(temporary / "summary", "")
        (temporary / "patrolint").symlink_to(PROGRAM)
        variables = {"PATH": f"{temporary}:{os.defpath}", "RUNNER_TEMP": temporary, "GITHUB_OUTPUT": output, "GITHUB_STEP_SUMMARY": summary,
                     "GITHUB_WORKSPACE": repository, "PATHS": paths, "ARGUMENTS": arguments, "VERSION": version}
        for step in yaml.safe_load((TOP / "action.yml").read_text())["runs"]["steps"]:
            # The program is installed, so the cache is not used. pipelines.py tests the other cases.
            if "uses" in step:
                continue
            script = write(temporary / "step.sh", step["run"])
            succeed("shellcheck", "--shell=bash", "--severity=warning", script)
            result = run("bash", "--noprofile", "--norc", "-eo", "pipefail", script, cwd=repository, env=variables)
            if result.returncode:
                break
        return result, dict(line.split("=", 1) for line in output.read_text().splitlines()), summary.read_text()

    def test_the_action_with_lists(self):
        result, outputs, summary = self.run_action("foreign node\n\nblank name\n", "--select\nPTL101\n--fail-on warning\n")
        self.assertEqual(1, result.returncode, result.stderr)
        for text in (result.stdout, summary):
            self.assertTrue("node/patroni.yml" in text and "blank name/patroni.yml" in text, text)
        self.assertEqual({"PTL101"}, {result["ruleId"] for result in json.loads(Path(outputs["sarif"]).read_text())["runs"][0]["results"]})

    def test_the_action_when_it_fails(self):
        for arguments in (["missing.yml"], ["node", "--no-such-option"], ["node", "", "0.0.0"]):
            result, outputs, _ = self.run_action(*arguments)
            self.assertEqual((2, {}), (result.returncode, outputs), arguments)


class Monitoring(unittest.TestCase):
    def runs(self):
        """Commands whose metrics can lie side by side."""
        dcs = inputs["live"][:2]
        # The recorded members name PostgreSQL servers that do not exist here.
        questions = [["check"], ["status", "--no-sql"], ["quorum"], ["predict", "crash"], ["predict", "switchover"],
                     ["predict", "switchover", "--candidate", "pg2"]]
        closed = ["--dcs", f"etcd3://{servers.closed}", "--dcs-timeout", "1", "--scope"]
        clusters = [[*dcs, "--scope", "demo"], [*dcs, "--scope", "other"], [*closed, 'un"read\\able']]
        clusters += [[*dcs, "--scope", "citus", "--group", group] for group in "01"]
        return [question + cluster for question in questions for cluster in clusters] + [["check", *inputs["scopes"]]]

    def promtool(self, text):
        succeed(programs.from_debian("bookworm", "promtool", "prometheus") / "promtool", "check", "metrics", input=text)

    def test_promtool(self):
        for name in inputs:
            with self.subTest(name):
                self.promtool((reports / f"{name}.prometheus").read_text())

    def test_the_textfile_collector(self):
        folder, address, log = servers.folder / "textfiles", f"{HOST}:{servers.free_port()}", servers.folder / "exporter.log"
        folder.mkdir()
        runs = self.runs()
        for number, arguments in enumerate(runs):
            # The run replaces what an earlier one wrote.
            path = write(folder / f"{number}.prom", 'patrolint_state{scope="earlier"} 0\n')
            patrolint(*arguments, "--format", "prometheus", "--output", path)
            self.promtool(path.read_text())
        exporter = programs.from_debian("bookworm", "prometheus-node-exporter", "prometheus-node-exporter") / "prometheus-node-exporter"
        servers.start([exporter, "--web.listen-address", address, "--collector.disable-defaults", "--collector.textfile",
                       "--collector.textfile.directory", folder], log)
        wait_for(lambda: "Listening on" in log.read_text(), "node_exporter")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics", timeout=60) as answer:
            served = answer.read().decode().splitlines()

        self.assertNotIn("level=error", log.read_text())
        self.assertIn("node_textfile_scrape_error 0", served)
        written = [line for path in folder.iterdir() for line in path.read_text().splitlines() if not line.startswith("#")]
        self.assertEqual(len(written), sum(line.startswith("patrolint_") for line in served))
        states = [line for line in served if line.startswith("patrolint_state{")]
        self.assertEqual(len(runs), len(states))
        self.assertEqual(["3"] * 6, [line[-1] for line in states if "read" in line])
        of_clusters = [re.search(r'scope="(\w+)".* (\d)$', line).groups() for line in served if line.startswith("patrolint_cluster_state{")]
        self.assertEqual([("citus", False), ("citus", False), ("demo", True), ("other", False)],
                         sorted((scope, state == "2") for scope, state in of_clusters))

    def assert_plugin_output(self, text):
        """Returns the state. Source: the Nagios plugin development guidelines."""
        first, *details = text.splitlines()
        summary, _, numbers = first.partition("|")
        self.assertNotIn("|", numbers + "".join(details))
        parsed = dict(line.split("\t") for line in succeed("perl", "-e", PERFORMANCE_DATA, "--", numbers).splitlines())
        self.assertEqual(numbers.count("="), len(parsed), numbers)
        return ["OK", "WARNING", "CRITICAL", "UNKNOWN"].index(summary.split()[1])

    def test_nagios(self):
        for name in inputs:
            with self.subTest(name):
                self.assert_plugin_output((reports / f"{name}.nagios").read_text())
        for arguments in self.runs():
            with self.subTest(arguments):
                result = patrolint(*arguments, "--format", "nagios")
                self.assertEqual(result.returncode, self.assert_plugin_output(result.stdout))
        result = patrolint("check", "--no-such-option", "--format", "nagios")
        self.assertEqual((3, 3), (result.returncode, self.assert_plugin_output(result.stdout)))


class OtherFormats(unittest.TestCase):
    """Chromium reads HTML and Mermaid in pages.mjs."""

    def test_pictures(self):
        for command in (["quorum"], ["show", "cluster"]):
            succeed("xmllint", "--noout", "-", input=patrolint(*command, "--format", "svg", HEALTHY).stdout)

    def test_the_script_of_a_plan(self):
        script = patrolint("plan", "reboot", "pg1", "--format", "sh", HEALTHY).stdout
        self.assertIn("patronictl", script)
        succeed("shellcheck", "--severity=warning", "-", input=script)

    def test_yaml(self):
        [document] = yaml.safe_load_all(patrolint("show", "config", "--format", "yaml", f"odd/{ODD_NAME}").stdout)
        self.assertEqual("pg1", document["name"])


if __name__ == "__main__":
    unittest.main()
