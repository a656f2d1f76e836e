"""Three members with pgBackRest and a writing client, and what has to work on them after a plan."""

import time

from harness import isolation, programs
from harness.cluster import assign
from harness.lab import environment
from harness.runner import expect, install
from harness.servers import binary
from harness.stage import Stage
from suites.rebuild_lab import hosts
from suites.rebuild_lab.desk import Desk
from suites.rebuild_lab.ledger import TIMELINE, Ledger
from suites.switchover_lab import services

PATRONI, MAJORS = "4.1.5", (13, 15, 16, 17, 18)
# PostgreSQL 19 needs a newer Patroni.
NEWEST = "5.0.0", 19
PGBACKREST = "pgbackrest --stanza=demo"


def rerun_in_namespaces():
    """Installs the programs, and runs this script again in new namespaces. Returns its exit code."""
    install([*((PATRONI, major) for major in MAJORS), NEWEST])
    programs.pgbackrest()
    binary()
    return isolation.rerun(str(environment(PATRONI) / "bin" / "python"))


def prepare_namespaces(scratch):
    isolation.prepare(scratch)
    services.make_etc_private(scratch)
    isolation.share_binary(scratch)


class Site(Stage):
    """The operator works on `desk`, which is no member. A site `beside` another one shares its network and its ssh keys."""

    # The user that the desk logs in as.
    login = "postgres"

    def __init__(self, major, beside=None, patroni=PATRONI):
        super().__init__((patroni, major), 3, beside and beside.network)
        self.major, self.desk, self.repository = major, None, self.shared / "repository"
        self.is_versioned = self.is_synchronous = self.has_config_dir = False
        self.misses = []
        self.ssh_keys = beside.ssh_keys if beside else hosts.make_keys(self)
        for member in self.members:
            member.start_sshd(self.ssh_keys)

    def new_member(self, name, host):
        return hosts.Host(self, name, host)

    def expect_answer(self, holds, otherwise):
        """A wrong answer fails the scenario. It does not end it, because the cluster is unharmed."""
        if not holds:
            self.misses.append(otherwise)

    def open(self, plain_ssh=False, **options):
        """Starts the cluster, runs `init` on the desk, and starts the client."""
        self.create(**options)
        self.desk = Desk(self)
        self.desk.init(plain_ssh)
        self.ledger = Ledger(self)

    def create(self, versioned=False, synchronous=False, initdb=("data-checksums",), **parameters):
        """Starts the cluster. With `versioned`, the path of the data directory has the major version."""
        self.is_versioned, self.is_synchronous = versioned, synchronous
        for member in self.members:
            for major in MAJORS:
                member.install(major)
            if versioned:
                member.make(member.disk / str(self.major))
        self.use(self.major)
        options = [{"encoding": "UTF8"}, {"locale": "C.UTF-8"}, "no-sync", *initdb]
        self.configure({"bootstrap.initdb": options, "bootstrap.dcs.synchronous_mode": synchronous})
        self.start_with(archive_mode="on", archive_command=f"{PGBACKREST} archive-push %p", wal_retrieve_retry_interval="1s", **parameters)
        self.boot()
        self.primary.must(f"{PGBACKREST} stanza-create")

    def directories(self, member, major):
        """The data directory for this major version, and the configuration directory if there is one."""
        data = member.disk / str(major) / "data" if self.is_versioned else member.disk / "data"
        return data, member.etc / "postgresql" / str(major) / "main" if self.has_config_dir else None

    def follow(self, major):
        """Makes the lab expect the paths of this major version, after a script has changed the members' files. It writes no file."""
        for member in self.members:
            member.data, config_dir = self.directories(member, major)
            paths = {"bin_dir": member.bin_dir(major), "data_dir": member.data, "config_dir": config_dir}
            assign(member.config, {f"postgresql.{key}": str(path) for key, path in paths.items() if path})

    def use(self, major):
        """Writes the paths of this major version into the files of Patroni and pgBackRest on every member."""
        self.follow(major)
        for member in self.members:
            member.set({})
            self.configure_pgbackrest(member)

    def configure_pgbackrest(self, member):
        member.archiver = services.configure_pgbackrest(member, self.repository)
        # The backups that a plan takes must not expire the first one.
        member.archiver.write_text(member.archiver.read_text().replace("retention-full=2", "retention-full=9"))

    def spread_out(self):
        """Gives each member a configuration directory as Debian has it, a WAL directory of its own, and a tablespace."""
        for member in (*self.replicas(), self.leader()):
            member.stop()
        self.has_config_dir = True
        self.use(self.major)
        for member in self.members:
            config_dir, wal = member.config["postgresql"]["config_dir"], member.disk / "wal"
            member.set({"postgresql.basebackup": {"checkpoint": "fast", "waldir": str(wal)}})
            member.must(
                f"mkdir -p {config_dir} volume; cd {member.data}; mv postgresql.conf postgresql.base.conf pg_*.conf {config_dir}\n"
                f"echo \"data_directory = '{member.data}'\" >>{config_dir}/postgresql.base.conf; mv pg_wal {wal}; ln -s {wal} pg_wal"
            )
        self.primary.start()
        self.wait(self.primary.leads)
        for member in self.members[1:]:
            member.start()
        self.settle()
        self.execute(self.primary, f"CREATE TABLESPACE far LOCATION '{hosts.HOME}/volume'", "ALTER TABLE orders SET TABLESPACE far")

    def back_up(self):
        self.wait(self.leader).must(f"{PGBACKREST} --type=full backup")

    def timeline(self):
        return int(self.execute(self.wait(self.leader), f"SELECT {TIMELINE}"))

    def replicas(self):
        leader = self.wait(self.leader)
        return [member for member in self.members if member is not leader]

    def catch_up(self):
        position = self.execute(self.wait(self.leader), "SELECT pg_current_wal_lsn()")

        def have_replayed():
            """the replicas to replay the leader's WAL"""
            return all(member.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t" for member in self.replicas())

        self.wait(have_replayed)

    def settle(self):
        """Waits until the replicas stream on the leader's timeline, and the keys in the DCS say so."""
        self.wait_until_healthy(90)
        timeline = str(self.timeline())

        def is_settled():
            """replicas on the leader's timeline, and a synchronous one if the mode is on"""
            received = {member.sql("SELECT received_tli FROM pg_stat_wal_receiver") for member in self.replicas()}
            return received == {timeline} and self.successor()

        self.wait(is_settled)
        self.loop(2)

    def successor(self):
        return next((it for it in self.replicas() if not self.is_synchronous or it.ask("GET", "/synchronous")[0] == 200), None)

    def switch_to(self, candidate):
        output = self.switchover(candidate)
        expect("Successfully switched over" in output, f"the switchover failed: {output}")
        self.settle()

    def fail_over(self):
        leader = self.leader()
        leader.crash()
        self.wait(self.leader)
        self.ledger.advance()
        leader.start()
        self.settle()

    def wait_for_expiry(self, members):
        def have_expired():
            """the expiry of the stopped members' keys"""
            return self.keys().keys().isdisjoint(f"members/{member.name}" for member in members)

        self.wait(have_expired)

    def stopped(self):
        return [member for member in self.members if not member.postmaster()]

    def lower(self, name, value):
        self.parameters(**{name: value})
        for member in (self.leader(), *self.replicas()):
            member.restart_postgresql()
            self.catch_up()
            time.sleep(1)
            expect(member.sql(f"SHOW {name}") == str(value), f"the lab could not lower {name} on {member.name}")
        self.settle()

    def expect_archiving(self):
        outcome = self.leader().shell(f"{PGBACKREST} --archive-timeout=30 check")
        expect(outcome.code == 0, f"archiving does not work on {self.leader().name}: {outcome.text}")

    def expect_health(self, major, settings, moment=None, timeline=0):
        """`settings` is the dynamic configuration before the plan. For the last two arguments, see `Ledger.expect_rows`."""
        self.settle()
        expect(self.settings() == settings, f"the dynamic configuration was {settings}, and is now {self.settings()}")
        for member in self.members:
            found = member.status()["server_version"] // 10000
            expect(found == major, f"{member.name} runs PostgreSQL {found}, not {major}")
        self.ledger.expect_rows(moment, timeline)
        self.expect_archiving()
        self.switch_to(self.successor())
        self.expect_archiving()
        self.ledger.expect_rows(moment, timeline)

    def print_logs(self):
        for member in self.members:
            for log in (member.patroni_log, member.postgresql_log):
                lines = [line for line in log.text().splitlines() if "no action. I am" not in line]
                print(f"\n{member.name}, {log.path.name}:", *lines[-25:], sep="\n", flush=True)
