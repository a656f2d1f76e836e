"""A host like a Debian server. It has its own processes and folders, an sshd that runs as root, and the real sudo."""

import contextlib
import pathlib
import pwd
import shutil
import socket
import subprocess
import tempfile

from harness import programs
from harness.network import run
from harness.servers import binary
from suites.rebuild_lab.hosts import HOME
from suites.switchover_lab.services import SSH_PORT

OPERATOR, REPOSITORY_OWNER = "ops", "pgbackrest"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# The folders that each host has for itself. /tmp comes last, because the lab's folder is usually in it.
PRIVATE = ("/etc/patroni", "/etc/pgbackrest", "/etc/postgresql", "/usr/lib/postgresql", "/usr/local/bin", "/home", "/srv", "/run",
           "/var/log", HOME, "/dev/shm", "/var/tmp", "/tmp")
# Process 1 of the host. It reaps the daemons.
BOOT = 'root=$1; shift; for folder; do mount -n --rbind "$root$folder" "$folder"; done; /usr/sbin/sshd -D -e -f /run/sshd.conf; exit'
SSHD = """ListenAddress {address}:{port}
HostKey /run/ssh_host_key
PidFile none
UsePAM no
PermitRootLogin no
PasswordAuthentication no
KbdInteractiveAuthentication no
"""


def add_users():
    """Adds the operator, who may use sudo, and the owner of the repository to the lab's private /etc."""
    mount = subprocess.run(["findmnt", "--noheadings", "--output", "OPTIONS", "/etc"], capture_output=True, text=True).stdout
    if f"upperdir={tempfile.gettempdir()}/" not in mount:
        raise RuntimeError("/etc is not the lab's own. Call prepare_namespaces first.")
    known = {user.pw_name for user in pwd.getpwall()}
    for name in (OPERATOR, REPOSITORY_OWNER):
        if name not in known:
            run("useradd", "--no-create-home", "--no-log-init", "--user-group", "--shell", "/bin/bash", name)
    # Without PAM, sshd refuses a locked account even with a key. No password matches the asterisk.
    for name in (OPERATOR, REPOSITORY_OWNER, "postgres"):
        run("usermod", "--password", "*", name)
    rule = pathlib.Path("/etc/sudoers.d", OPERATOR)
    rule.write_text(f"{OPERATOR} ALL=(ALL:ALL) NOPASSWD: ALL\n")
    rule.chmod(0o440)


def home_of(user):
    return pathlib.Path(pwd.getpwnam(user).pw_dir)


class DebianSystem:
    """All paths are those that the host sees. `outside` says where the lab finds them."""

    def __init__(self, site, name, host, user):
        self.site, self.name, self.host, self.address, self.user = site, name, host, host.address, user
        self.root = site.folder / f"{name}-root"
        for folder in PRIVATE:
            self.make(folder, mode=0o1777 if folder in ("/dev/shm", "/var/tmp", "/tmp") else 0o755)
        self.make("/run/sshd")
        self.make("/run/lock", mode=0o1777)
        self.make("/var/log/pgbackrest", user, 0o750)
        for program in (pathlib.Path(binary()), programs.pgbackrest()):
            self.link(program)
        for path in (pathlib.Path(binary()), programs.folder()):
            if any(path.is_relative_to(folder) for folder in PRIVATE):
                self.bind(path, path, "ro")

    def outside(self, path):
        """Where the lab finds a path in one of the private folders. A link with an absolute target leads elsewhere there."""
        return self.root / pathlib.Path(path).relative_to("/")

    def make(self, path, owner="root", mode=0o755):
        folder = self.outside(path)
        folder.mkdir(parents=True, exist_ok=True)
        shutil.chown(folder, owner, owner)
        folder.chmod(mode)
        return folder

    def write(self, path, text, owner="root", group=None, mode=0o644):
        file = self.outside(path)
        file.write_text(text)
        shutil.chown(file, owner, group or owner)
        file.chmod(mode)
        return file

    def link(self, program):
        """Puts a program on everybody's PATH."""
        self.outside(f"/usr/local/bin/{program.name}").symlink_to(program)

    def mount(self, path, *arguments):
        """Mounts a file system. The host gets it only if it has not booted yet."""
        run("mount", *arguments, self.outside(path))
        self.site.servers.ends.callback(run, "umount", "--lazy", self.outside(path))

    def bind(self, source, path, options="rw"):
        target = self.outside(path)
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.is_dir():
            target.mkdir(exist_ok=True)
        else:
            target.touch()
        self.mount(path, "--bind", "-o", options, source)

    def add_volume(self, path, owner, gibibytes=None):
        """Mounts an ext4 file system of this size on the disk, or else 1 GiB in memory."""
        self.make(path)
        if gibibytes:
            # The sparse image loses its name at once, so its space is free again when the lab ends in any way.
            with tempfile.NamedTemporaryFile(dir="/var/tmp") as image:
                image.truncate(int(gibibytes * 1024) << 20)
                run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_journal_init=1", image.name)
                self.mount(path, "-o", "loop,noinit_itable", image.name)
        else:
            self.mount(path, "-t", "tmpfs", "-o", "size=1g", "tmpfs")
        return self.make(path, owner)

    def admit(self, user, key):
        """Lets the holder of this key log in as the user."""
        self.make(home_of(user), user)
        self.make(home_of(user) / ".ssh", user, 0o700)
        self.write(home_of(user) / ".ssh/authorized_keys", key.with_suffix(".pub").read_text(), user, mode=0o600)

    def boot(self, keys):
        """Starts sshd. The operator logs in with the key `client`, and pgBackRest goes from host to host with the key `backup`."""
        self.admit(OPERATOR, keys / "client")
        self.admit(self.user, keys / "backup")
        known = f"[{self.site.network.prefix}.*]:{SSH_PORT} {(keys / 'host.pub').read_text()}"
        for name, text in (("id_ed25519", (keys / "backup").read_text()), ("known_hosts", known), ("config", f"Port {SSH_PORT}\n")):
            self.write(home_of(self.user) / ".ssh" / name, text, self.user, mode=0o600)
        self.write("/run/ssh_host_key", (keys / "host").read_text(), mode=0o600)
        self.write("/run/sshd.conf", SSHD.format(address=self.address, port=SSH_PORT))
        namespaces = *self.host.inside("root"), "unshare", "--pid", "--ipc", "--kill-child", "--mount-proc"
        command = *namespaces, "bash", "-ec", BOOT, self.name, self.root, *PRIVATE
        self.process = self.site.servers.start(command, self.site.folder / f"{self.name}-sshd.log", cwd="/", env={"PATH": PATH})
        self.site.wait(self.listens)
        self.first_pids = set(self.host.pids())

    def listens(self):
        """an sshd that listens"""
        with socket.socket() as probe:
            return probe.connect_ex((self.address, SSH_PORT)) == 0

    def pid_in(self, file):
        """The lab's id of the living process that the host's PID file names, or `None`."""
        try:
            wanted = self.outside(file).read_text().partition("\n")[0]
        except OSError:
            return None
        for pid in self.host.pids():
            with contextlib.suppress(OSError):
                status = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines())
                if status["NSpid"].split()[1:] == [wanted]:
                    return pid
        return None

    def as_root(self):
        pid = self.process.pid
        return "nsenter", "--target", str(pid), "--mount", "--net", "--ipc", f"--pid=/proc/{pid}/ns/pid_for_children"

    def entry(self, user):
        home = home_of(user)
        return *self.as_root(), "setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", f"--chdir={home}", f"HOME={home}"

    def shell_variables(self):
        return {"PATH": PATH, "LC_ALL": "C.UTF-8"}

    def shell(self, commands, user=None, seconds=150):
        return self.site.run_on(self, "sh", "-e", stdin=commands, user=user or self.user, seconds=seconds)

    def must(self, commands, user=None, seconds=150):
        outcome = self.shell(commands, user, seconds)
        if outcome.code:
            raise RuntimeError(f"{commands} on {self.name}: {outcome.text}")
        return outcome.stdout
