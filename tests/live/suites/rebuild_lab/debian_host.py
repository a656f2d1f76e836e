"""A member with Debian's paths, owners and modes. Only `systemctl` is a stand-in."""

import contextlib
import os
import pathlib
import shutil

from harness.programs import postgresql
from harness.servers import SECRET
from suites.rebuild_lab.debian_system import PATH, DebianSystem
from suites.rebuild_lab.hosts import HOME, SYSTEMCTL, Host

SOCKETS, LOGS, PID_FILE = "/var/run/postgresql", "/var/log/postgresql", "/run/patroni.pid"
VOLUME, TABLESPACE = "/srv/fast", "/srv/fast/tablespace"
ONLY_ROOT = """[ "$(id -u)" = 0 ] || { echo "Failed to $1 $2.service: Access denied" >&2 && exit 4; }\n"""
# As under systemd, Patroni inherits nothing from the caller.
DAEMON = f"env -i PATH={PATH} HOME={HOME} USER=postgres LANG=C.UTF-8 PYTHONUNBUFFERED=1 start-stop-daemon --chuid postgres"
HBA = ["local all all scram-sha-256", "local replication all scram-sha-256",
       "host all all 127.0.0.1/32 scram-sha-256", "host replication all 127.0.0.1/32 scram-sha-256",
       "hostssl all all all scram-sha-256", "hostssl replication replicator all scram-sha-256"]
BASE_CONF = """data_directory = '{data}'\t\t# use data in another directory
hba_file = '{config_dir}/pg_hba.conf'\t# host-based authentication file
ident_file = '{config_dir}/pg_ident.conf'\t# ident configuration file
external_pid_file = '/var/run/postgresql/{major}-main.pid'\t\t\t# write an extra PID file
port = 5432\t\t\t\t# (change requires restart)
max_connections = 100\t\t\t# (change requires restart)
unix_socket_directories = '/var/run/postgresql'\t# comma-separated list of directories
shared_buffers = 128MB\t\t\t# min 128kB
dynamic_shared_memory_type = posix\t# the default is usually the first option
max_wal_size = 1GB
min_wal_size = 80MB
log_line_prefix = '%m [%p] %q%u@%d '\t\t# special values:
log_timezone = 'Etc/UTC'
cluster_name = '{major}/main'\t\t\t# added to process titles if nonempty
datestyle = 'iso, mdy'
timezone = 'Etc/UTC'
lc_messages = 'C.UTF-8'\t\t\t# locale for system error message
lc_monetary = 'C.UTF-8'\t\t\t# locale for monetary formatting
lc_numeric = 'C.UTF-8'\t\t\t# locale for number formatting
lc_time = 'C.UTF-8'\t\t\t\t# locale for time formatting
default_text_search_config = 'pg_catalog.english'
include_dir = 'conf.d'\t\t\t# include files ending in '.conf' from
"""


def data_directory(major):
    return HOME / str(major) / "main"


def config_directory(major):
    return pathlib.Path(f"/etc/postgresql/{major}/main")


class DebianHost(Host):
    """`data` and `bin_dir` are paths on the host, which Python opens through `outside`. It can open `file` and `archiver` directly."""

    def set_up(self):
        site = self.cluster
        self.system = system = DebianSystem(site, self.name, self.host, "postgres")
        self.home = self.disk = system.add_volume(HOME, "postgres", site.volume_gibibytes)
        system.add_volume(VOLUME, "postgres")
        system.make("/etc/postgresql", "postgres")
        system.bind(self.logs, LOGS)
        system.write(f"{LOGS}/patroni.log", "", "postgres")
        self.etc, self.sockets = system.outside("/etc/patroni"), system.make("/run/postgresql", "postgres", 0o2775)
        self.file = system.write("/etc/patroni/patroni.yml", "", "root", "postgres", 0o640)
        self.set({})
        for major in site.majors:
            system.bind(postgresql(major).parent, self.bin_dir(major).parent, "ro")
        # The clients from conda-forge look for the socket in /tmp. With this link, they find it as Debian's do.
        system.outside("/tmp/.s.PGSQL.5432").symlink_to(f"{SOCKETS}/.s.PGSQL.5432")
        os.lchown(system.outside("/tmp/.s.PGSQL.5432"), self.home.stat().st_uid, -1)
        for name in ("patroni", "patronictl"):
            system.link(site.environment / "bin" / name)
        systemctl = SYSTEMCTL.format(daemon=DAEMON, pid=PID_FILE, log=f"{LOGS}/patroni.log", patroni="/usr/local/bin/patroni")
        system.write("/usr/local/bin/systemctl", f"#!/bin/sh\n{ONLY_ROOT}{systemctl}\n", mode=0o755)

    def defaults(self):
        config = super().defaults()
        config["postgresql"] |= {
            "listen": f"{self.address},127.0.0.1:5432", "use_unix_socket": True, "pgpass": f"{HOME}/patroni.pgpass", "pg_hba": [*HBA],
            "create_replica_methods": ["basebackup"]}
        config["postgresql"]["parameters"] |= {"unix_socket_directories": SOCKETS, "log_directory": LOGS}
        return config

    def create_directories(self, major):
        """Makes what pg_createcluster makes, except for the data directory."""
        config_dir = config_directory(major)
        for folder in (data_directory(major).parent, config_dir.parent, config_dir, config_dir / "conf.d"):
            self.system.make(folder, "postgres")
        text = BASE_CONF.format(data=data_directory(major), config_dir=config_dir, major=major)
        self.system.write(config_dir / "postgresql.base.conf", text, "postgres")
        self.system.write(config_dir / "pg_ident.conf", "# MAPNAME SYSTEM-USERNAME PG-USERNAME\n", "postgres", mode=0o640)

    def write_pgpass(self):
        hosts = "localhost", SOCKETS, "127.0.0.1", *(member.address for member in self.cluster.members)
        self.system.write(HOME / ".pgpass", "".join(f"{host}:5432:*:postgres:{SECRET}\n" for host in hosts), "postgres", mode=0o600)

    def outside(self, path):
        return self.system.outside(path)

    def start_sshd(self, keys):
        self.system.boot(keys)

    def as_root(self):
        return self.system.as_root()

    def entry(self, user="postgres"):
        return self.system.entry(user)

    def shell_variables(self):
        return self.system.shell_variables()

    def shell(self, commands, **options):
        """It runs as postgres unless `user` names somebody else."""
        return self.system.shell(commands, **options)

    def must(self, commands, **options):
        return self.system.must(commands, **options)

    def bin_dir(self, major):
        return pathlib.Path(f"/usr/lib/postgresql/{major}/bin")

    def server(self, major):
        return self.outside(self.bin_dir(major) / "postgres")

    def systemctl(self, verb):
        self.must(f"systemctl {verb} patroni", user="root")

    def runs(self):
        return self.system.pid_in(PID_FILE) is not None

    def postmaster(self):
        """The lab's id of the process, while it lives."""
        pid = self.system.pid_in(self.data / "postmaster.pid")
        with contextlib.suppress(OSError):
            if pid and self.outside(self.data).samefile(f"/proc/{pid}/cwd"):
                return pid
        return None

    def survivors(self):
        return self.system.first_pids

    def wipe(self):
        for folder in (self.data, TABLESPACE):
            shutil.rmtree(self.outside(folder), ignore_errors=True)
