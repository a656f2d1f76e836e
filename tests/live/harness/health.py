"""What patrolint has to say about a healthy cluster: no error, no warning, and exit code 0."""

import shutil
import subprocess

from harness.servers import TOP, patrolint

# On a busy machine a login can take longer than the default timeout.
TRUST = ["--sql-trust", "all", "--sql-timeout", "30"]


def problems(report):
    return [f"{finding['code']}: {finding['message']}" for finding in report["findings"] if finding["severity"] != "note"]


def expect_silence(lab):
    """Asks with the configuration of each node, and once more from a capture."""
    for node in lab.nodes.values():
        online = ["--online", "-c", node.configuration, *TRUST]
        check = patrolint("check", "--sql", "--format", "json", *online)
        assert (check.code, problems(check.json), check.stderr) == (0, [], ""), f"on {node.name}: {problems(check.json)} {check.stderr}"
        status = patrolint("status", "--format", "json", *online)
        assert (status.code, status.json["verdict"], status.json["leader"]) == (0, "ok", lab.leader()), status.text
        assert [member["name"] for member in status.json["members"]] == list(lab.nodes), status.text
    for command in ["quorum"], ["plan", "switchover", *TRUST]:
        outcome = patrolint(*command, "--online", "-c", lab.configuration)
        assert outcome.code == 0, outcome.text
    check = patrolint("check", "--format", "json", capture(lab))
    assert (check.code, problems(check.json)) == (0, []), f"from the capture: {problems(check.json)} {check.stderr}"


def capture(lab):
    archive = lab.folder / "capture.tar.zst"
    archive.unlink(missing_ok=True)
    outcome = patrolint("capture", "-c", lab.configuration, "--sql", *TRUST, "-o", archive)
    assert outcome.code == 0, outcome.text
    return archive


def record(lab, name):
    """Writes fixtures/healthy/NAME: a capture without the facts of this host, and without the members' metrics."""
    folder = TOP / "fixtures" / "healthy" / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    left_out = ["--exclude=host", "--exclude=metrics.txt"]
    subprocess.run(["tar", "-xf", capture(lab), "-C", folder, "--strip-components=1", *left_out], check=True)
    for path in folder.rglob("*"):
        if path.is_file():
            text = path.read_text().replace(str(lab.folder), "/srv").replace(str(lab.programs), "/usr/lib/postgresql/bin")
            path.write_text(text.replace(str(lab.servers.folder), "/srv"))
