"""Puts the services and the clients on a `Stage`."""

import json

from harness.servers import SECRET
from harness.stage import pgbackrest
from suites.switchover_lab import services
from suites.switchover_lab.application import Client

# Roles with their databases. No client uses `legacy`.
ACCOUNTS = {"web": "shop", "billing": "invoices", "loader": "warehouse", "legacy": "attic"}
SETTINGS = "SELECT json_agg(s ORDER BY name) FROM pg_settings s WHERE context <> 'internal'"


def hba(subnet):
    """The first line lets the lab in, and is never changed."""
    pairs = ["all postgres", "all rewinder", "replication replicator", *(f"{database} {role}" for role, database in ACCOUNTS.items())]
    return ["local all postgres trust", *(f"host {pair} {source} scram-sha-256" for pair in pairs for source in ("127.0.0.1/32", subnet))]


class Deployment:
    """What runs beside Patroni. The first client is the one whose connection string patrolint gets."""

    def __init__(self, stage, ssh):
        self.stage, self.subnet, self.repository = stage, f"{stage.network.prefix}.0/24", stage.shared / "repository"
        self.archivers = {}
        self.boot()
        self.settings = json.loads(stage.execute(stage.primary, SETTINGS))
        self.poolers = {member: services.Pooler(stage, member, ACCOUNTS) for member in stage.members}
        self.proxy = services.Proxy(stage)
        self.ssh = services.start_sshd(stage) if ssh else []
        proxied = f"host={self.proxy.host.address} port={self.proxy.port}"
        direct = f"host={','.join(member.address for member in stage.members)} target_session_attrs=read-write"
        ways = {"web": proxied, "billing": proxied, "loader": direct}
        self.clients = [Client(stage, role, ACCOUNTS[role], way) for role, way in ways.items()]

    def boot(self):
        stage = self.stage
        for member in stage.members:
            services.give_own_etc(member)
            self.archivers[member] = services.configure_pgbackrest(member, self.repository)
            member.set({"postgresql.listen": f"{member.address},127.0.0.1:5432"})
            services.write(member.file, member.file.read_text())
        stage.start_with_own_hba()
        stage.start_with(archive_mode="on", archive_command="pgbackrest --stanza=demo archive-push %p", wal_retrieve_retry_interval="1s")
        stage.boot()
        pgbackrest(stage, stage.primary, "stanza-create")
        for role, database in ACCOUNTS.items():
            account = f"CREATE ROLE {role} LOGIN PASSWORD '{SECRET}'", f"CREATE DATABASE {database} OWNER {role}"
            stage.execute(stage.primary, *account, rf"\connect {database}", f"SET ROLE {role}", "CREATE TABLE orders (note text)")
        for member in stage.members:
            stage.edit_hba(member, lambda _: "\n".join(hba(self.subnet)) + "\n")
        pgbackrest(stage, stage.primary, "backup")
