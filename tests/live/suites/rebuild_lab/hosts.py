"""Members as a plan's script sees them: hosts with sshd, sudo and systemctl, which stay up while Patroni is stopped."""

import contextlib
import os
import pathlib
import signal
import stat
import subprocess
import tempfile

from harness.cluster import Member
from harness.lab import owner
from harness.network import run
from harness.programs import pgbackrest, postgresql
from harness.servers import SECRET, binary
from suites.switchover_lab import services

HOME = pathlib.Path("/var/lib/postgresql")
# Everybody is postgres here, so nobody changes the user.
SUDO = """case $1 in
    -l) command -v "$2" ;;
    -iu) [ "$2" = postgres ] && shift 2 && cd && exec "$@" ;;
    -n) shift && exec sudo "$@" ;;
    *) exec "$@" ;;
esac"""
SYSTEMCTL = """daemon() {{ exec {daemon} --quiet --pidfile {pid} "$@"; }}
case $* in
    'start patroni') daemon --start --oknodo --background --make-pidfile --output {log} --startas {patroni} -- /etc/patroni/patroni.yml ;;
    'stop patroni') daemon --stop --oknodo --retry TERM/90 --remove-pidfile ;;
    'reload patroni') daemon --stop --signal HUP ;;
    'restart patroni') systemctl stop patroni && systemctl start patroni ;;
    'disable patroni') ;;
    *) echo "The lab's systemctl does not know: $*" >&2 && exit 1 ;;
esac"""
SSHD = """ListenAddress {address}:{port}
HostKey {keys}/host
AuthorizedKeysFile {keys}/client.pub
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
SetEnv {variables}
"""


class Host(Member):
    """Its sshd holds its mount namespace. Patroni is started there by `systemctl`, whether the lab or a script asks for it."""

    def __init__(self, cluster, name, host):
        super().__init__(cluster, name, host)
        self.set_up()
        cluster.servers.ends.callback(self.kill)

    def set_up(self):
        """Makes the host's folders, programs and files."""
        cluster, name = self.cluster, self.name
        self.home, self.opt = self.make(cluster.folder / f"{name}-home"), self.make(cluster.folder / f"{name}-opt")
        self.pid_file, self.bin = self.sockets / "patroni.pid", self.make(self.etc / "bin")
        self.script("bin/sudo", SUDO)
        patroni = cluster.environment / "bin" / "patroni"
        systemctl = SYSTEMCTL.format(daemon="start-stop-daemon", pid=self.pid_file, log=self.patroni_log.path, patroni=patroni)
        self.script("bin/systemctl", systemctl)
        (self.bin / "patrolint").symlink_to(binary())
        (self.bin / "pgbackrest").symlink_to(pgbackrest())
        services.write(self.home / ".pgpass", f"*:*:*:postgres:{SECRET}\n")
        services.write(self.file, self.file.read_text())
        services.give_own_etc(self)

    def shell_variables(self):
        """As on Debian, psql is on the PATH, and pg_ctl is not."""
        path = f"{self.bin}:{self.cluster.environment}/bin:/usr/sbin:/usr/bin:/bin"
        return {**super().all_variables(), "PATH": path, "HOME": str(HOME)}

    def start_sshd(self, keys):
        variables = " ".join(f"{name}={value}" for name, value in self.shell_variables().items())
        text = SSHD.format(address=self.address, port=services.SSH_PORT, keys=keys, variables=variables)
        file = services.write(keys / f"{self.name}.conf", text)
        self.sshd = services.Service(self.cluster, self.host, services.SSH_PORT, "/usr/sbin/sshd", "-D", "-e", "-f", file).process
        run(*self.as_root(), "mount", "--bind", self.home, HOME)

    def as_root(self):
        return "nsenter", "--target", str(self.sshd.pid), "--mount", "--net"

    def entry(self, user="postgres"):
        return *self.as_root(), "setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", f"--chdir={HOME}"

    def shell(self, commands):
        return self.cluster.run_on(self, "sh", "-e", stdin=commands, seconds=150)

    def must(self, commands):
        outcome = self.shell(commands)
        if outcome.code:
            raise RuntimeError(f"{commands} on {self.name}: {outcome.text}")
        return outcome.stdout

    def bin_dir(self, major):
        return self.opt / f"postgresql-{major}" / "bin"

    def install(self, major):
        self.bin_dir(major).parent.symlink_to(postgresql(major).parent)

    @contextlib.contextmanager
    def without(self, file):
        """Hides a file on this host only, with a whiteout in an overlay."""
        layers, folder = pathlib.Path(tempfile.mkdtemp(dir=self.cluster.folder)), file.parent.resolve()
        for name in ("upper", "work"):
            (layers / name).mkdir()
        os.mknod(layers / "upper" / file.name, stat.S_IFCHR, 0)
        options = f"lowerdir={folder},upperdir={layers}/upper,workdir={layers}/work"
        run(*self.as_root(), "mount", "-t", "overlay", "-o", options, "overlay", folder)
        yield
        run(*self.as_root(), "umount", "--lazy", folder)

    def library(self, major, name):
        return pathlib.Path(self.must(f"{self.bin_dir(major)}/pg_config --pkglibdir").strip(), f"{name}.so")

    def runs(self):
        with contextlib.suppress(OSError, ValueError):
            return bool(pathlib.Path(f"/proc/{int(self.pid_file.read_text())}/cmdline").read_bytes())
        return False

    def server(self, major):
        """Where the lab finds the host's program postgres."""
        return self.bin_dir(major) / "postgres"

    def runs_version(self, major):
        """Whether any server of this major version runs on the host, also one that Patroni does not know."""
        server = self.server(major)
        for pid in self.host.pids():
            with contextlib.suppress(OSError):
                if server.samefile(f"/proc/{pid}/exe"):
                    return True
        return False

    def systemctl(self, verb):
        self.must(f"systemctl {verb} patroni")

    def start(self):
        self.systemctl("start")

    def stop(self):
        self.systemctl("stop")

    def reload(self, changes=None):
        self.set(changes or {})
        done = self.says_again(r"Reloading PostgreSQL configuration|No local configuration items changed|No PostgreSQL configuration")
        self.systemctl("reload")
        self.cluster.wait(done)

    def survivors(self):
        """The processes that keep the host up."""
        return {self.sshd.pid}

    def crash(self):
        """Kills everything but sshd."""
        pids = set(self.host.pids()) - self.survivors()
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)


def make_keys(cluster):
    """The folder with the key that all hosts have, the operator's key, and pgBackRest's key."""
    keys = Member.make(cluster.folder / "ssh")
    for name in ("host", "client", "backup"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keys / name], check=True, **owner())
    return keys
