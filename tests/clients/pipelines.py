"""Runs the action, the GitLab job, the pre-commit hook and the comment recipe against a mock of GitHub and GitLab on loopback.

git, curl and pre-commit are real. cargo, gh, the runners and their caches are stand-ins. `tests/clients/pipelines` starts this.
"""

import base64
import hashlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import yaml

TOP = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ["PATROLINT"]).resolve()
ASSET = f"patrolint-{platform.machine()}-unknown-linux-gnu"
TOKEN = "token-of-the-test"
PATRONI = """scope: demo
name: pg1
etcd3: {hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]}
restapi: {listen: 0.0.0.0:8008, connect_address: 192.0.2.1:8008}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
"""
MISTAKE = "thread_stack_size: [1]\n"

CARGO = """#!/bin/sh
echo "$* $GH_TOKEN$CI_JOB_TOKEN$GITLAB_TOKEN" >> "$HOME/builds"
[ -f Cargo.toml ] && [ ! -e "$HOME/broken" ] || exit 101
while [ "$1" != --root ]; do shift; done
install -D "$HOME/built" "$2/bin/patrolint"
"""

# Keeps the comments of pull request 7 in a file, and lists them in pages of one.
GH = """
import argparse, json, pathlib, subprocess
parser = argparse.ArgumentParser()
for name in ("command", "path", "--method", "--jq", "--raw-field"):
    parser.add_argument(name)
for name in ("--paginate", "--silent"):
    parser.add_argument(name, action="store_true")
call = parser.parse_args()
file = pathlib.Path.home() / "comments"
comments = json.loads(file.read_text())
if call.method == "PATCH":
    [comment] = [comment for comment in comments if call.path == f"repos/team/clusters/issues/comments/{comment['id']}"]
    comment["body"] = call.raw_field.removeprefix("body=")
elif call.path != "repos/team/clusters/issues/7/comments":
    raise SystemExit("HTTP 404")
elif call.method == "POST":
    comments.append({"id": len(comments) + 1, "user": {"login": "github-actions[bot]"}, "body": call.raw_field.removeprefix("body=")})
else:
    for comment in comments if call.paginate else comments[:1]:
        subprocess.run(["jq", "-r", call.jq], input=json.dumps([comment]), text=True, check=True)
file.write_text(json.dumps(comments))
"""


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    if text.startswith("#!"):
        path.chmod(0o755)
    return path


def recipe(name):
    return (TOP / "docs/ci.md").read_text().split(f" {name}\n", 1)[1].split("```")[0]


def program_from(source):
    """A script that notes where it came from, and starts the real program."""
    return f'#!/bin/sh\necho {source} > "$HOME/source"\nexec "{PROGRAM}" "$@"\n'


def evaluate(text, context):
    """Replaces the expressions of GitHub Actions, as far as the recipes use their syntax."""
    def value(match):
        code = match[1].replace("!cancelled()", "True").replace("&&", "and")
        code = re.sub(r"\b(?:steps|inputs|github|runner)\.[\w.-]+", lambda name: repr(context.get(name[0], "")), code)
        return str(eval(code) or "")
    return re.sub(r"\$\{\{ (.*?) }}", value, text)


class Handler(BaseHTTPRequestHandler):
    """The repository team/patrolint. Like the real services, it redirects downloads to another host."""

    def do_GET(self):
        case = self.server.case
        authorization = self.headers.get("Authorization")
        if self.server is case.storage:
            case.storage_headers.append(str(self.headers))
            content = case.assets.get(self.path[1:])
            return self.answer(200, content.encode()) if content else self.answer(404)
        case.requests.append((self.path, authorization))
        if self.path.startswith("/team/patrolint.git/"):
            is_allowed = authorization == "Basic " + base64.b64encode(f"gitlab-ci-token:{TOKEN}".encode()).decode()
            return self.git() if is_allowed or not case.is_git_private else self.answer(401, headers={"WWW-Authenticate": "Basic"})
        if case.is_private and (authorization != f"Bearer {TOKEN}" or not self.path.startswith("/api/")):
            return self.answer(404)
        return self.github() if case.service == "github" else self.gitlab()

    do_POST = do_GET

    def github(self):
        case, api = self.server.case, "/api/v3/repos/team/patrolint"
        directory, name = self.path.rsplit("/", 1)
        if directory == "/team/patrolint/releases/download/v0.1.0":
            self.redirect(name)
        elif self.path == f"{api}/releases/tags/v0.1.0" and case.assets:
            assets = [{"url": f"{case.url}{api}/releases/assets/{number}", "id": number, "name": name, "uploader": {"id": 99}}
                      for number, name in enumerate(case.assets, 1)]
            self.answer(200, json.dumps({"name": "patrolint 0.1.0", "assets": assets}, indent=2).encode())
        elif directory == f"{api}/releases/assets" and self.headers["Accept"] == "application/octet-stream":
            self.redirect(list(case.assets)[int(name) - 1])
        elif self.path == f"{api}/commits/tags/v0.1.0" and self.headers["Accept"] == "application/vnd.github.sha":
            self.answer(200, case.tagged.encode())
        else:
            self.answer(404)

    def gitlab(self):
        directory, name = self.path.rsplit("/", 1)
        if directory == "/api/v4/projects/team%2Fpatrolint/releases/v0.1.0/downloads":
            self.redirect(name)
        else:
            self.answer(200, b"<html>Sign in</html>")

    def git(self):
        path, _, query = self.path.partition("?")
        variables = {"GIT_PROJECT_ROOT": self.server.case.origin, "GIT_HTTP_EXPORT_ALL": "1", "REQUEST_METHOD": self.command,
                     "PATH_INFO": path.replace("/team/patrolint.git", "/.git"), "QUERY_STRING": query, "GIT_PROTOCOL": "version=2",
                     "CONTENT_TYPE": self.headers.get("Content-Type", "")}
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        output = subprocess.run(["git", "http-backend"], input=request, env=variables, capture_output=True, check=False).stdout
        head, body = output.split(b"\r\n\r\n", 1)
        self.answer(200, body, dict(line.split(": ", 1) for line in head.decode().splitlines()))

    def redirect(self, name):
        self.answer(302, headers={"Location": f"http://localhost:{self.server.case.storage.server_port}/{name}"})

    def answer(self, status, body=b"", headers=None):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Pipeline(unittest.TestCase):
    """A user's copy of patrolint with the release v0.1.0, and their repository with a mistake in line 10."""

    service = "github"

    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pipeline ")))
        self.variables = {"HOME": str(self.home), "PATH": f"{self.home}/bin:/usr/bin:/bin", "GIT_TERMINAL_PROMPT": "0"}
        self.is_private = self.is_git_private = False
        self.requests, self.storage_headers = [], []
        self.storage = self.serve()
        self.url = f"http://127.0.0.1:{self.serve().server_port}"
        write(self.home / ".gitconfig", "[user]\nname = test\nemail = test@example.org\n[init]\ndefaultBranch = main\n")
        write(self.home / "bin/cargo", CARGO)
        write(self.home / "built", program_from("build"))

        self.origin = self.home / "origin"
        for name in ("action.yml", ".pre-commit-hooks.yaml", "packaging/provide"):
            write(self.origin / name, (TOP / name).read_text())
        write(self.origin / "Cargo.toml", '[workspace.package]\nversion = "0.1.0"\n')
        for name in ("src", "crates", "rules", "schemas", "docs"):
            write(self.origin / name / "file", name)
        self.tagged = self.commit(self.origin)
        self.git(self.origin, "tag", "--message", "release", "v0.1.0")
        released = program_from("release")
        checksums = f"{'0' * 64}  {ASSET}.other\n{hashlib.sha256(released.encode()).hexdigest()}  {ASSET}\n"
        self.assets = {"NOTICE": "notice", ASSET: released, "SHA256SUMS": checksums}

        self.workspace = self.home / "clusters"
        write(self.workspace / "patroni.yml", PATRONI + MISTAKE)
        self.commit(self.workspace)

    def serve(self):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.case = self
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def git(self, folder, *arguments):
        return subprocess.check_output(["git", *arguments], cwd=folder, env=self.variables, text=True).strip()

    def commit(self, folder):
        self.git(folder, "init", "--quiet")
        self.git(folder, "add", ".")
        self.git(folder, "commit", "--quiet", "--message", "change")
        return self.git(folder, "rev-parse", "HEAD")

    def commit_after_the_release(self, text="newer"):
        write(self.origin / "src/file", text)
        return self.commit(self.origin)

    def start(self, command, variables):
        result = subprocess.run(command, cwd=self.workspace, env=self.variables | variables, text=True, check=False, timeout=120,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertNotIn(TOKEN, result.stdout + "".join(self.storage_headers + self.builds()))
        return result

    def builds(self):
        log = self.home / "builds"
        return log.read_text().splitlines() if log.exists() else []

    def downloads(self):
        return [request for request in self.requests if "/releases/" in request[0]]

    def assert_checked(self, result, source, builds):
        self.assertEqual(1, result.returncode, result.stdout)
        self.assertRegex(result.stdout, r"patroni\.yml(:|,line=)10\b")
        self.assertEqual((source, builds), ((self.home / "source").read_text().strip(), len(self.builds())), result.stdout)

    def assert_refused(self, result, reason):
        self.assertNotEqual(0, result.returncode)
        self.assertIn(reason, result.stdout)
        self.assertFalse((self.home / "source").exists())


class SharedCases:
    """What holds for all three recipes. Each has a method `pipeline(revision)`."""

    def test_a_release_is_downloaded_once(self):
        self.assert_checked(self.pipeline(), "release", builds=0)
        self.requests.clear()
        self.assert_checked(self.pipeline(), "release", builds=0)
        self.assertEqual([], self.downloads())

    def test_the_commit_of_a_release(self):
        self.commit_after_the_release()
        self.assert_checked(self.pipeline(self.tagged), "release", builds=0)

    def test_a_later_commit_is_built(self):
        self.assert_checked(self.pipeline(self.commit_after_the_release()), "build", builds=1)

    def test_a_private_release(self):
        self.is_private = True
        self.assert_checked(self.pipeline(), "release", builds=0)

    def test_a_wrong_checksum_is_refused_every_time(self):
        self.assets[ASSET] += "# changed\n"
        for _ in range(2):
            self.assert_refused(self.pipeline(), "checksum mismatch")
        self.assertEqual([], self.builds())

    def test_without_a_release_it_is_built_once(self):
        self.assets.clear()
        for _ in range(2):
            self.assert_checked(self.pipeline(), "build", builds=1)
        self.assertIn("--locked --path . --no-default-features --features cli ", self.builds()[0])

    def test_a_release_without_this_platform(self):
        write(self.home / "bin/uname", '#!/bin/sh\n[ "$1" = -m ] && echo riscv64 || echo Linux\n')
        self.assert_checked(self.pipeline(), "build", builds=1)

    def test_a_binary_without_a_checksum_is_not_used(self):
        del self.assets["SHA256SUMS"]
        self.assert_checked(self.pipeline(), "build", builds=1)

    def test_a_failed_build_is_not_cached(self):
        del self.assets[ASSET]
        broken = write(self.home / "broken", "")
        self.assert_refused(self.pipeline(), "the build failed")
        broken.unlink()
        self.assert_checked(self.pipeline(), "build", builds=2)


class Action(SharedCases, Pipeline):
    def pipeline(self, revision="v0.1.0", **inputs):
        """Runs the steps on a new runner, up to the first that fails. Only the cache stays."""
        runner = self.home / "runner"
        shutil.rmtree(runner, ignore_errors=True)
        folder = runner / "_actions/team/patrolint" / revision
        self.git(self.home, "clone", "--quiet", self.origin, folder)
        self.git(folder, "checkout", "--quiet", revision)
        shutil.rmtree(folder / ".git")
        action = yaml.safe_load((folder / "action.yml").read_text())
        context = {"github.token": TOKEN, "runner.temp": f"{runner}/temp"}
        context |= {f"inputs.{name}": inputs.get(name, evaluate(entry["default"], context)) for name, entry in action["inputs"].items()}
        paths = write(runner / "temp/paths", "")
        variables = {"GITHUB_ACTION_PATH": str(folder), "GITHUB_SERVER_URL": self.url, "GITHUB_API_URL": f"{self.url}/api/v3",
                     "RUNNER_TEMP": f"{runner}/temp", "GITHUB_PATH": str(paths), "GITHUB_STEP_SUMMARY": f"{runner}/summary"}
        log = ""
        for step in action["runs"]["steps"]:
            if not evaluate(step.get("if", "true"), context):
                continue
            if "uses" in step:
                self.cache(step, context)
                continue
            outputs = write(runner / "outputs", "")
            own = {name: evaluate(value, context) for name, value in step.get("env", {}).items()}
            own |= {"GITHUB_OUTPUT": str(outputs), "PATH": ":".join([*paths.read_text().splitlines(), self.variables["PATH"]])}
            result = self.start(["bash", "-eo", "pipefail", "-c", step["run"]], variables | own)
            log = result.stdout = log + result.stdout
            if result.returncode:
                break
            for line in outputs.read_text().splitlines():
                name, value = line.split("=", 1)
                context[f"steps.{step['id']}.outputs.{name}"] = value
        return result

    def cache(self, step, context):
        path = evaluate(step["with"]["path"], context)
        entry = self.home / "cache" / evaluate(step["with"]["key"], context)
        if step["uses"].startswith("actions/cache/save@"):
            shutil.copytree(path, entry)
        elif entry.exists():
            shutil.copytree(entry, path)
            context[f"steps.{step['id']}.outputs.cache-hit"] = "true"

    def test_a_branch_is_built_again_when_it_moves(self):
        for builds in (1, 2):
            self.commit_after_the_release(str(builds))
            self.assert_checked(self.pipeline("main"), "build", builds)

    def test_a_token_without_access(self):
        self.is_private = True
        self.assert_checked(self.pipeline(token="another"), "build", builds=1)

    def test_the_input_version(self):
        self.assertEqual(2, self.pipeline(version="0.0.0").returncode)

    def test_an_installed_program(self):
        write(self.home / "bin/patrolint", program_from("installed"))
        self.assert_checked(self.pipeline(), "installed", builds=0)
        self.assertEqual(([], False), (self.requests, (self.home / "cache").exists()))


class GitLab(SharedCases, Pipeline):
    service = "gitlab"

    def pipeline(self, revision="v0.1.0", **variables):
        """Runs the job in a clean checkout, in which only the paths of its cache stay."""
        job = yaml.safe_load((TOP / "packaging/gitlab-ci.yml").read_text())["patrolint"]
        self.assertEqual("always", job["cache"]["when"])
        self.git(self.workspace, "clean", "-dfxq", *(f"--exclude={path}" for path in job["cache"]["paths"]))
        self.is_git_private |= self.is_private
        given = {"PATROLINT_REPOSITORY": f"{self.url}/team/patrolint.git", "PATROLINT_REVISION": revision,
                 "CI_SERVER_URL": self.url, "CI_JOB_TOKEN": TOKEN}
        return self.start(["bash", "-eo", "pipefail", "-c", "\n".join(job["script"])], job["variables"] | given | variables)

    def test_the_cache_is_not_checked(self):
        self.pipeline()
        self.assertRegex(self.pipeline(PATROLINT_ARGUMENTS="-v").stdout, r"Not used:\n.*\.patrolint-cache")

    def test_an_abbreviated_commit(self):
        self.assert_checked(self.pipeline(self.tagged[:8]), "release", builds=0)

    def test_a_revision_without_the_script(self):
        self.git(self.origin, "rm", "--quiet", "packaging/provide")
        revision = self.commit(self.origin)
        self.git(self.origin, "revert", "--no-edit", "HEAD")
        self.assert_checked(self.pipeline(revision), "build", builds=1)

    def test_a_branch_keeps_one_program_in_the_cache(self):
        for builds in (1, 2):
            self.commit_after_the_release(str(builds))
            self.assert_checked(self.pipeline("main"), "build", builds)
        self.assertEqual(1, len(list((self.workspace / ".patrolint-cache").iterdir())))

    def test_credentials_in_the_address(self):
        self.is_private = True
        address = self.url.replace("://", f"://gitlab-ci-token:{TOKEN}@") + "/team/patrolint.git"
        self.assert_checked(self.pipeline(PATROLINT_REPOSITORY=address), "release", builds=0)

    def test_another_server_gets_no_token(self):
        own_server = f"http://127.0.0.1:{self.storage.server_port}"
        self.is_git_private = True
        self.assertNotEqual(0, self.pipeline(CI_SERVER_URL=own_server).returncode)
        self.is_git_private = False
        self.assert_checked(self.pipeline(CI_SERVER_URL=own_server, GH_TOKEN=TOKEN, GITLAB_TOKEN=TOKEN), "release", builds=0)
        self.assertEqual({None}, {authorization for _, authorization in self.requests})


class Hook(SharedCases, Pipeline):
    def pipeline(self, revision="v0.1.0", address=None, **variables):
        settings = yaml.safe_load(recipe(".pre-commit-config.yaml"))
        settings["repos"][0] |= {"repo": address or f"{self.url}/team/patrolint.git", "rev": revision}
        write(self.workspace / ".pre-commit-config.yaml", yaml.safe_dump(settings))
        variables = variables or {"GITHUB_SERVER_URL": self.url, "GITHUB_API_URL": f"{self.url}/api/v3", "GH_TOKEN": TOKEN}
        return self.start([sys.executable, "-m", "pre_commit", "run", "--all-files"], variables)

    def test_a_private_release_on_gitlab(self):
        self.service, self.is_private = "gitlab", True
        self.assert_checked(self.pipeline(GITLAB_HOST=self.url, GITLAB_TOKEN=TOKEN), "release", builds=0)

    def test_git_names_the_repository_of_the_user(self):
        self.assert_checked(self.pipeline(GIT_DIR=str(self.workspace / ".git")), "release", builds=0)

    def test_a_local_clone_is_built(self):
        self.assert_checked(self.pipeline(address=str(self.origin)), "build", builds=1)
        self.assertEqual([], self.requests)

    def test_a_clone_over_ssh_has_its_release_on_the_same_host(self):
        write(self.home / "bin/ssh", '#!/bin/sh\nexec git upload-pack "$HOME/origin"\n')
        write(self.home / "bin/curl", '#!/bin/sh\necho "$@" >> "$HOME/curl"\nexit 22\n')
        for address in ("git@127.0.0.1:team/patrolint.git", "ssh://git@127.0.0.1:2222/team/patrolint"):
            calls = write(self.home / "curl", "")
            self.pipeline(address=address, GIT_SSH_VARIANT="ssh")
            self.assertIn(" https://127.0.0.1/team/patrolint/releases/download/v0.1.0/SHA256SUMS\n", calls.read_text())


class Comment(Pipeline):
    def setUp(self):
        super().setUp()
        write(self.home / "bin/patrolint", program_from("installed"))
        write(self.home / "bin/gh", f"#!{sys.executable}{GH}")
        self.others = [{"id": 1, "user": {"login": "reviewer"}, "body": "<!-- patrolint-diff --> A copy."},
                       {"id": 2, "user": {"login": "github-actions[bot]"}, "body": "Another workflow."}]
        write(self.home / "comments", json.dumps(self.others))
        write(self.workspace / "patroni.yml", PATRONI)
        self.git(self.workspace, "update-ref", "refs/remotes/origin/main", self.commit(self.workspace))

    def push(self, name, text, head="team/clusters", status=0):
        """Commits a file and runs the step. Returns the recipe's comments."""
        write(self.workspace / name, text)
        self.commit(self.workspace)
        step = yaml.safe_load(recipe(".github/workflows/comment.yml"))["jobs"]["patroni"]["steps"][-1]
        context = {"github.token": TOKEN, "github.event.number": "7", "github.repository": "team/clusters",
                   "github.event.pull_request.head.repo.full_name": head, "steps.patrolint.outputs.sarif": "report"}
        if evaluate(step["if"], context):
            variables = {name: evaluate(value, context) for name, value in step["env"].items()}
            variables |= {"RUNNER_TEMP": str(self.home), "GITHUB_REPOSITORY": "team/clusters", "GITHUB_BASE_REF": "main"}
            result = self.start(["bash", "-e", "-c", step["run"]], variables)
            self.assertEqual(status, result.returncode, result.stdout)
        comments = json.loads((self.home / "comments").read_text())
        self.assertEqual(self.others, comments[:2])
        return [comment["body"] for comment in comments[2:]]

    def test_one_comment_follows_the_commits(self):
        self.assertEqual([], self.push("README.md", "Unrelated.\n"))
        [comment] = self.push("patroni.yml", PATRONI.replace("0.0.0.0:5432", "192.0.2.1:5432"))
        self.assertIn("postgresql.listen", comment)
        self.assertEqual([comment], self.push("README.md", "Still unrelated.\n"))
        [comment] = self.push("patroni.yml", PATRONI + MISTAKE)
        self.assertIn("thread", comment)
        [comment] = self.push("patroni.yml", PATRONI)
        self.assertIn("NO CHANGES", comment)

    def test_a_value_with_the_words_of_the_verdict(self):
        [comment] = self.push("patroni.yml", PATRONI.replace("15/main", "15/NO CHANGES"))
        self.assertIn("NO CHANGES", comment)

    def test_a_long_report_is_cut(self):
        write(self.home / "bin/patrolint", "#!/bin/sh\nseq 100000\n")
        [comment] = self.push("README.md", "Any change.\n")
        self.assertTrue(60000 < len(comment) <= 65536 and comment.endswith("job summary."))

    def test_a_failure_posts_nothing(self):
        self.git(self.workspace, "update-ref", "-d", "refs/remotes/origin/main")
        self.assertEqual([], self.push("patroni.yml", PATRONI + MISTAKE, status=1))

    def test_a_fork_gets_no_comment(self):
        self.assertEqual([], self.push("patroni.yml", PATRONI + MISTAKE, head="stranger/clusters"))


if __name__ == "__main__":
    unittest.main()
