"""Random changes. Each function makes one, yields its description, and undoes it. None says whether it does harm."""

import contextlib
import os
import re
import signal

from harness.network import run
from harness.values import alternatives
from suites.switchover_lab.deployment import ACCOUNTS
from suites.switchover_lab.observer import query
from suites.switchover_lab.services import POOLER_PORT, PROXY_PORT

WEIGHTS = {}


def change(weight):
    def register(function):
        WEIGHTS[contextlib.contextmanager(function)] = weight
        return function

    return register


def send(pid, number):
    if pid:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


@contextlib.contextmanager
def edited(path, pattern, replacement, reload=lambda: None):
    before = path.read_text()
    after = re.sub(pattern, replacement, before, count=1, flags=re.MULTILINE)
    assert after != before, f"{pattern} changes nothing in {path.name}"
    path.write_text(after)
    reload()
    yield
    path.write_text(before)
    reload()


@contextlib.contextmanager
def restored(stage, name):
    """Restores a file of the data directory on all members, because pg_rewind can copy it."""
    before = {member: (member.data / name).read_text() for member in stage.members}
    yield
    for member, text in before.items():
        (member.data / name).write_text(text)
        send(member.postmaster(), signal.SIGHUP)


@change(8)
def setting(site, member, dice):
    # The type is drawn first. Otherwise most trials would only tune a number.
    types = dice.choice([("integer", "real"), ("bool", "enum"), ("string",)])
    rows = [row for row in site.settings if row["vartype"] in types and alternatives(row)]
    with restored(site.stage, "postgresql.auto.conf"):
        for row in dice.sample(rows, len(rows)):
            statement = f"ALTER SYSTEM SET {row['name']} = '{dice.choice(alternatives(row))}'"
            if query(member, statement, "SELECT pg_reload_conf()"):
                break
        else:
            raise RuntimeError(f"{member.name} accepts no setting")
        yield statement
    if row["context"] == "postmaster":
        member.restart_postgresql()


@change(5)
def hba_line(site, member, dice):
    path = member.data / "pg_hba.conf"
    lines = path.read_text().splitlines()
    columns = [
        ["host", "hostssl", "hostnossl"],
        ["all", "replication", *ACCOUNTS.values()],
        ["all", "replicator", *ACCOUNTS],
        ["all", "127.0.0.1/32", "::1/128", site.subnet, "192.0.2.0/24"],
        ["scram-sha-256", "md5", "trust", "reject"],
    ]
    action, index = dice.choice(["add", "remove", "change"]), dice.randrange(1, len(lines))
    if action == "add":
        lines.insert(index, " ".join(dice.choice([column[0], dice.choice(column)]) for column in columns[:-1]))
        lines[index] += f" {dice.choice(columns[-1])}"
        text = f"add '{lines[index]}' as line {index + 1}"
    elif action == "remove":
        text = f"remove '{lines.pop(index)}'"
    else:
        words, column = lines[index].split(), dice.randrange(len(columns))
        old = words[column]
        words[column] = dice.choice([word for word in columns[column] if word != old])
        text, lines[index] = f"change {old} to {words[column]} in '{lines[index]}'", " ".join(words)
    with restored(site.stage, path.name):
        site.stage.edit_hba(member, lambda _: "\n".join(lines) + "\n")
        yield f"pg_hba.conf, {text.replace(site.subnet, 'SUBNET')}"


@change(3)
def file_mode(site, member, dice):
    names = ".", "pg_hba.conf", "pg_ident.conf", "postgresql.conf", "postgresql.base.conf", "postgresql.auto.conf", "pg_wal/archive_status"
    others = site.archivers[member], site.poolers[member].users, member.logs, member.postgresql_log.path
    path = dice.choice([*(member.data / name for name in names), *others])
    before, mode = path.stat().st_mode, dice.choice([0o500, 0o750, 0o777] if path.is_dir() else [0, 0o400, 0o640, 0o666])
    path.chmod(mode)
    yield f"chmod {mode:03o} {path.name}"
    path.chmod(before)


@change(2)
def stopped_process(site, member, dice):
    # Without its Patroni, the leader would fail over before the plan.
    only_on_replicas = [] if member is site.stage.primary else ["Patroni", "walreceiver", "startup"]
    name = dice.choice(["PgBouncer", "PgBouncer", "background writer", "checkpointer", *only_on_replicas])
    if service := {"PgBouncer": site.poolers[member], "Patroni": member}.get(name):
        service.stop()
        yield f"stop {name}"
        service.start()
    else:
        [pid] = query(member, f"SELECT pid FROM pg_stat_activity WHERE backend_type = '{name}'")
        send(pid, signal.SIGSTOP)
        yield f"freeze the {name} process"
        send(pid, signal.SIGCONT)


@change(3)
def closed_port(site, member, dice):
    sources = {"everyone": site.subnet, "HAProxy": site.proxy.host.address, "the clients": site.stage.network.address}
    source, port = dice.choice(list(sources)), dice.choice([5432, POOLER_PORT, 8008, PROXY_PORT])
    action = dice.choice(["drop", "reject with tcp reset"])
    rule = f"iifname eth0 ip saddr {sources[source]} tcp dport {port} tcp flags syn {action}"
    nft = "ip", "netns", "exec", member.host.name, "nft"
    run(*nft, f"add table ip lab; add chain ip lab input {{ type filter hook input priority 0; }}; add rule ip lab input {rule}")
    yield f"{action.split()[0]} new connections from {source} to port {port}"
    run(*nft, "delete table ip lab")


@change(2)
def proxy_state(site, member, dice):
    state = dice.choice(["state maint", "state drain", "weight 0", "weight 50", "check-port 8009", f"addr {member.address} port 6433"])
    site.proxy.tell(f"set server primary/{member.name} {state}")
    yield f"HAProxy's socket, set server {state.replace(member.address, 'ADDRESS')}"
    site.proxy.restart()


@change(1)
def proxy_file(site, member, dice):
    edits = [("server", "# server"), (":6432", ":5432"), (":6432", ":6433"), ("port 8008", "port 8009")]
    old, new = dice.choice(edits + [("check", f"{option} check") for option in ("backup", "disabled", "maxconn 50", "inter 1s")])
    with edited(site.proxy.file, rf"server {member.name} .*", lambda line: line[0].replace(old, new), site.proxy.restart):
        yield f"haproxy.cfg, change '{old}' to '{new}'"


@change(3)
def pooler_file(site, member, dice):
    pooler, (role, database) = site.poolers[member], dice.choice(list(ACCOUNTS.items()))
    edits = {
        f"stale password for {role}": (pooler.users, rf'^"{role}" .*', f'"{role}" "outdated"'),
        f"remove the user {role}": (pooler.users, rf'^"{role}" .*\n', ""),
        f"remove the database {database}": (pooler.file, rf"^{database} = .*\n", ""),
        f"port 5433 for the database {database}": (pooler.file, rf"^({database} = .*)5432", r"\g<1>5433"),
        "pool_mode = session": (pooler.file, "transaction", "session"),
        "default_pool_size = 2": (pooler.file, "size = 4", "size = 2"),
    }
    text = dice.choice(list(edits))
    with edited(*edits[text], pooler.restart):
        yield f"PgBouncer, {text}"


@change(2)
def archiver_file(site, member, dice):
    edits = {
        "another repo1-path": (r"^repo1-path=.*", r"\g<0>-old"),
        "another pg1-path": (r"^pg1-path=.*", r"\g<0>-old"),
        "another stanza": (r"^\[demo\]", "[main]"),
        "compress-type=zst": ("=lz4", "=zst"),
        "repo1-retention-full=4": ("full=2", "full=4"),
        "start-fast=n": ("fast=y", "fast=n"),
    }
    text = dice.choice(list(edits))
    with edited(site.archivers[member], *edits[text]):
        yield f"pgbackrest.conf, {text}"


@contextlib.contextmanager
def random_change(site, dice):
    stage = site.stage
    [third] = set(stage.members) - {stage.primary, stage.replica}
    [(role, member)] = dice.choices([("candidate", stage.replica), ("leader", stage.primary), ("other", third)], [4, 1, 1])
    [make] = dice.choices(list(WEIGHTS), list(WEIGHTS.values()))
    with make(site, member, dice) as text:
        yield f"{role} {member.name}: {text}"
