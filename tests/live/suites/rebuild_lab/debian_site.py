"""A site as it is often installed: Debian's layout, a tablespace, TLS, passwords, sudo and a repository host."""

from harness.network import run
from suites.rebuild_lab.debian_host import TABLESPACE, DebianHost, config_directory, data_directory
from suites.rebuild_lab.debian_system import OPERATOR, add_users
from suites.rebuild_lab.deployment import MAJORS, PGBACKREST, Site
from suites.rebuild_lab.hosts import HOME
from suites.rebuild_lab.repository_host import RepositoryHost

BULK_SECONDS, BATCH_ROWS = 600, 100_000
# Autovacuum would add a different amount of WAL in each run.
BULK = "CREATE TABLE IF NOT EXISTS bulk (id int PRIMARY KEY, version int NOT NULL, payload text NOT NULL) WITH (autovacuum_enabled = off)"
# About 400 bytes, of which a third does not repeat.
PAYLOAD = "repeat(encode(sha512(int4send(id)), 'hex'), 3)"


class DebianSite(Site):
    """With `gibibytes`, each host has room on the disk for two copies of a database of that size, and for its WAL.

    The members have the programs of `major` and of the newest version. The paths always have the version in them.
    """

    login = OPERATOR

    def __init__(self, major, beside=None, gibibytes=None):
        add_users()
        self.majors, self.volume_gibibytes = {major, MAJORS[-1]}, gibibytes and 3 * gibibytes + 4
        super().__init__(major, beside)
        # `member.data` is also the path of this machine's own cluster, which no test may open by mistake.
        run("mount", "-t", "tmpfs", "-o", "ro", "tmpfs", HOME)
        self.servers.ends.callback(run, "umount", "--lazy", HOME)
        self.is_versioned = self.has_config_dir = True
        self.repository_host = RepositoryHost(self)
        self.repository = self.repository_host.repository
        if gibibytes:
            self.start_with(shared_buffers="128MB", max_wal_size="1GB")

    def new_member(self, name, host):
        return DebianHost(self, name, host)

    def directories(self, member, major):
        return data_directory(major), config_directory(major)

    def configure_pgbackrest(self, member):
        member.archiver = self.repository_host.serve(member)

    def create(self, synchronous=False, initdb=("data-checksums",), **parameters):
        """Starts the cluster. The replicas get the certificate and the tablespace from pg_basebackup."""
        self.is_synchronous = synchronous
        for member in self.members:
            member.create_directories(self.major)
            member.write_pgpass()
        self.use(self.major)
        self.repository_host.use(self.major)
        options = [{"encoding": "UTF8"}, {"locale": "C.UTF-8"}, {"auth": "scram-sha-256"}, "no-sync", *initdb]
        self.configure({"bootstrap.initdb": options, "bootstrap.dcs.synchronous_mode": synchronous})
        self.start_with(archive_mode="on", archive_command=f"{PGBACKREST} archive-push %p", wal_retrieve_retry_interval="1s", **parameters)
        self.start_with(password_encryption="scram-sha-256")
        self.primary.boot()
        # pg_createcluster leaves none of them in the data directory.
        self.primary.must(f"cd {self.primary.data}; rm -f postgresql.conf pg_hba.conf pg_ident.conf")
        self.repository_host.must(f"{PGBACKREST} stanza-create")
        self.enable_tls()
        self.add_tablespace()
        for member in self.members[1:]:
            member.start()
        self.settle()

    def enable_tls(self):
        """One certificate names all members, because pg_basebackup copies it."""
        names = ",".join(f"IP:{member.address}" for member in self.members)
        self.primary.must(
            f"cd {self.primary.data}; umask 077; mkdir ssl\n"
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=demo "
            f"-addext subjectAltName={names} -out ssl/server.crt -keyout ssl/server.key"
        )
        self.parameters(ssl="on", ssl_cert_file="ssl/server.crt", ssl_key_file="ssl/server.key")

        def has_tls():
            """TLS on the primary"""
            return self.primary.sql("SHOW ssl") == "on"

        self.wait(has_tls)

    def add_tablespace(self):
        self.primary.must(f"mkdir -m 700 {TABLESPACE}")
        table = "CREATE TABLE orders TABLESPACE fast AS SELECT generate_series(1, 1000)::text AS note"
        self.execute(self.primary, f"CREATE TABLESPACE fast LOCATION '{TABLESPACE}'", table)

    def back_up(self):
        self.wait(self.leader)
        self.repository_host.must(f"{PGBACKREST} --type=full backup", seconds=BULK_SECONDS)

    def fill(self, gibibytes):
        """Adds rows to the table `bulk` until the database has this size."""
        leader = self.wait(self.leader)
        self.execute(leader, BULK)
        while int(self.execute(leader, "SELECT pg_database_size(current_database())")) < gibibytes * (1 << 30):
            last = int(self.execute(leader, "SELECT coalesce(max(id), 0) FROM bulk"))
            self.execute(leader, f"INSERT INTO bulk SELECT id, 0, {PAYLOAD} FROM generate_series({last + 1}, {last + BATCH_ROWS}) id")
        self.drain()

    def churn(self, gibibytes):
        """Updates the rows of `bulk`, from the first one on, until this much WAL has been written."""
        leader, done, step = self.wait(self.leader), 0, BATCH_ROWS // 5
        start, rows = self.execute(leader, "SELECT pg_current_wal_lsn(), max(id) FROM bulk").split("|")
        while int(self.execute(leader, f"SELECT pg_current_wal_lsn() - '{start}'")) < gibibytes * (1 << 30):
            self.execute(leader, f"UPDATE bulk SET version = version + 1 WHERE id > {done} AND id <= {done + step}")
            done = (done + step) % int(rows)
        self.drain()

    def drain(self):
        """Waits until the archive and the replicas have the WAL that has been written so far."""
        leader = self.wait(self.leader)
        segment, position = self.execute(leader, "SELECT pg_walfile_name(lsn - 1), lsn FROM pg_switch_wal() lsn").split("|")

        def have_the_wal():
            """the archive and the replicas to get the leader's WAL"""
            return leader.sql(f"SELECT last_archived_wal >= '{segment}' FROM pg_stat_archiver") == "t" and all(
                member.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t" for member in self.replicas()
            )

        self.wait(have_the_wal, BULK_SECONDS)

    def prepare_large_restore(self, gibibytes=2, wal_gibibytes=1):
        """Fills the database, takes a backup, and writes this much WAL. Returns the moment after that, which a few more writes follow."""
        self.fill(gibibytes)
        self.back_up()
        self.churn(wal_gibibytes)
        moment = self.ledger.marks(1)[0]
        self.churn(1 / 32)
        self.settle()
        return moment
