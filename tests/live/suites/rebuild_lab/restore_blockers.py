"""What stops a restore on pg2. The real tools meet each blocker alone, and restore beside the member's data."""

import contextlib
import datetime
import shutil

from harness.runner import expect
from suites.rebuild_lab.blockers import Blocker, edited, expect_none, misses_of_plan, misses_of_tools, moved, short_of_space
from suites.rebuild_lab.deployment import PGBACKREST
from suites.rebuild_lab.hosts import HOME

BALLAST_MEBIBYTES = 400
RECOVERED = "archive recovery complete"
RECOVER = """trap '{bin}/pg_ctl -s -D {trial}/data -m immediate stop || true; cat trial.log; rm -rf {trial} trial.log' EXIT
mkdir {trial} && touch trial.log
{pgbackrest} --pg1-path={trial}/data {map} --archive-mode=off --type=time --target='{time}' --target-action=promote restore
{bin}/pg_ctl -sw -D {trial}/data -l trial.log -o "-h '' -k $HOME -c logging_collector=off" start
while {bin}/pg_ctl -D {trial}/data status >/dev/null && ! grep -q '{recovered}' trial.log; do sleep 0.2; done
"""


def recover(member, time, maps_tablespaces=True):
    trial, programs = member.disk / "trial", member.bin_dir(member.cluster.major)
    mapping = f"--tablespace-map-all={trial}/tablespace" if maps_tablespaces else ""
    return member.shell(RECOVER.format(bin=programs, trial=trial, pgbackrest=PGBACKREST, map=mapping, time=time, recovered=RECOVERED)).text


def prepare(site):
    """Makes a backup with a tablespace and more data than is left, and a switchover to pg3. Returns a segment and a later moment."""
    site.open(shared_preload_libraries="auto_explain")
    for member in site.members:
        # Like a mount point, the parent belongs to root.
        (member.home / "volumes").mkdir()
        member.make(member.home / "volumes" / "fast")
    leader = site.leader()
    site.execute(leader, f"CREATE TABLESPACE fast LOCATION '{HOME}/volumes/fast'")
    leader.must(f"truncate --size {BALLAST_MEBIBYTES}M {leader.data}/ballast")
    site.back_up()
    (leader.data / "ballast").unlink()
    site.ledger.advance()
    segment = site.execute(leader, "SELECT pg_walfile_name(pg_switch_wal())")
    site.ledger.marks(2)
    site.switch_to(site.members[2])
    moment = site.ledger.marks(1)[0]
    site.expect_archiving()
    return segment, moment


@contextlib.contextmanager
def paused(site):
    site.ctl("pause", "--wait")
    yield
    site.ctl("resume", "--wait")


@contextlib.contextmanager
def stop_file(member):
    member.must(f"{PGBACKREST} stop")
    yield
    member.must(f"{PGBACKREST} start")


@contextlib.contextmanager
def configured(member, changes):
    member.reload(changes)
    yield
    member.reload(dict.fromkeys(changes))


@contextlib.contextmanager
def small_disk(member):
    """Even without its data directory, the member has no room for the backup."""
    with short_of_space(member, 50):
        expect(shutil.disk_usage(member.disk).total < BALLAST_MEBIBYTES << 20, "the lab's disk is large enough for the backup")
        yield


def restore_after_stop(member):
    """Only for a paused cluster, in which PostgreSQL outlives Patroni."""
    member.stop()
    output = member.shell(f"{PGBACKREST} restore").text
    back = member.says_again("PAUSE: no action")
    member.start()
    member.cluster.wait(back)
    return output


def archive(member):
    return member.shell(f"cd {member.data}; {PGBACKREST} archive-push pg_wal/00000002.history").text


def log_of(member, action, pattern):
    """What Patroni logs after an action, up to this pattern."""
    member.patroni_log.cut()
    action()
    with contextlib.suppress(TimeoutError):
        member.cluster.wait(member.says(pattern), 30)
    return member.patroni_log.text()


def leave_alone(site, member):
    for other in site.members:
        if other is not member:
            other.stop()


def rebuild(site, member):
    site.members[0].start()
    # pg2 has just lost the tag nofailover, so either of the two can win.
    site.wait(site.leader)
    member.wipe()
    member.start()


def coexisting(site, segment, moment):
    """The last three stop members, so their order matters."""
    replica, member, leader = site.members
    folder = next((site.repository / "archive" / "demo").glob("*-1"))
    file, history, aside = next(folder.glob(f"*/{segment}-*")), folder / "00000002.history", site.shared
    early, unable, unbuilt = "recovery ended before configured recovery target", "not allowed to promote", "failed to bootstrap from"
    unreadable = r"yaml\.\w+\.\w+Error"
    method = {"postgresql.create_replica_methods": ["cloner"], "postgresql.cloner": {"command": "/opt/cloner"}}

    def attempt():
        return recover(member, moment.time)

    return [
        Blocker("a gap in the archive", segment, lambda: moved(file, aside / "segment"), attempt, early),
        Blocker("no history file", history.name, lambda: moved(history, aside / "history"), attempt, early),
        Blocker("too little space", "pg2.*(space|free)|(space|free).*pg2", lambda: small_disk(member), attempt, "unable to write.*ballast"),
        Blocker("no pg_ctl", "pg_ctl", lambda: member.without(member.bin_dir(site.major) / "pg_ctl"), attempt, "pg_ctl: not found"),
        Blocker(
            "no preloaded library",
            "auto_explain",
            lambda: member.without(member.library(site.major, "auto_explain")),
            attempt,
            'could not access file "auto_explain"',
        ),
        Blocker(
            "no directory for a tablespace",
            "volumes/fast",
            lambda: moved(member.home / "volumes" / "fast", member.home / "volumes" / "aside"),
            lambda: recover(member, moment.time, maps_tablespaces=False),
            "unable to create path",
        ),
        Blocker("a stop file", r"demo\.stop|stop file", lambda: stop_file(member), lambda: archive(member), "stop file exists"),
        Blocker(
            "a wrong pg1-path",
            "pg1-path",
            lambda: edited(member.archiver, f"pg1-path={member.data}", f"pg1-path={member.disk}/elsewhere"),
            lambda: archive(member),
            "ERROR.*elsewhere",
        ),
        Blocker("a pause", "pause", lambda: paused(site), lambda: restore_after_stop(member), "while PostgreSQL is running"),
        Blocker(
            "a broken patroni.yml on a replica",
            "the host of pg1",
            lambda: edited(replica.file, "scope: ", "scope: ["),
            lambda: log_of(replica, replica.restart, unreadable),
            unreadable,
        ),
        Blocker(
            "the tag nofailover",
            "nofailover",
            lambda: configured(member, {"tags": {"nofailover": True}}),
            lambda: log_of(member, lambda: leave_alone(site, member), unable),
            unable,
        ),
        Blocker(
            "a member that cannot be rebuilt",
            "cloner",
            lambda: in_file(leader, method),
            lambda: log_of(leader, lambda: rebuild(site, leader), unbuilt),
            unbuilt,
        ),
    ]


@contextlib.contextmanager
def in_file(member, changes):
    member.set(changes)
    yield
    member.set(dict.fromkeys(changes))


def run(site, _):
    """names 12 blockers of a restore in one plan"""
    segment, moment = prepare(site)
    blockers, arguments = coexisting(site, segment, moment), ("restore", "--to", moment.time, "--candidate", "pg2")
    misses = misses_of_plan(site, arguments)
    with site.ledger.turn:
        misses += misses_of_plan(site, arguments, blockers)
        output = recover(site.members[1], moment.time)
        expect(RECOVERED in output, f"the recovery fails without a blocker: {output}")
        expect_none(misses + misses_of_tools(blockers))


@contextlib.contextmanager
def foreign_repository(site):
    with contextlib.ExitStack() as edits:
        for member in site.members:
            edits.enter_context(edited(member.archiver, str(site.repository), str(site.shared / "foreign")))
        yield


def exclusive(site, _):
    """refuses a target before the first backup, one in the future, and the repository of another cluster"""
    site.open()
    early, member = site.ledger.marks(1)[0].time, site.members[1]
    site.back_up()
    moment = site.ledger.marks(1)[0]
    site.expect_archiving()
    future = f"{datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1):%F %T}+00"
    other = f"{PGBACKREST} --repo1-path={site.shared}/foreign --pg1-path={HOME}/other --no-online"
    member.must(f"{member.bin_dir(site.major)}/initdb --no-sync other; {other} stanza-create; {other} backup")
    nothing = contextlib.nullcontext
    cases = {
        early: Blocker("a target before the first backup", "", nothing, lambda: recover(member, early), "unable to find backup set"),
        future: Blocker("a target in the future", "", nothing, lambda: recover(member, future), "recovery ended before"),
        "latest": Blocker(
            "the repository of another cluster",
            "",
            lambda: foreign_repository(site),
            lambda: site.leader().shell(f"{PGBACKREST} check").text,
            "do not match the database",
        ),
    }
    misses = misses_of_plan(site, ("restore", "--to", moment.time))
    for target, blocker in cases.items():
        misses += [f"{blocker.title}: {miss}" for miss in misses_of_plan(site, ("restore", "--to", target), [blocker])]
    with site.ledger.turn:
        expect_none(misses + misses_of_tools(cases.values()))
