"""A real systemd as process 1 of its own namespaces. It starts none of the host's units, and changes none of its files. It needs root."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile

from harness.servers import PATIENCE_SECONDS, wait_for

ENTER_GROUP = 'echo $$ >"$0/cgroup.procs" && exec setpriv --pdeathsig KILL unshare -mpnuiCf --kill-child sh -euc "$@"'

# The arguments are an empty folder, and the folders of the host that are visible inside.
BOOT = r"""
umask 022
mount -t tmpfs tmpfs "$0"
mkdir "$0/root"
mount -t tmpfs -o mode=755 tmpfs "$0/root"
cd "$0/root"
mkdir etc usr proc sys dev run var old
mkdir -m 1777 tmp
for name in etc usr; do
    mkdir "$0/$name" "$0/$name.work"
    mount -t overlay -o "lowerdir=/$name,upperdir=$0/$name,workdir=$0/$name.work" overlay $name
done
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
ln -s ../run var/run
for folder; do
    mkdir -p ".$folder"
    mount --bind -o ro "$folder" ".$folder"
done
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty; do
    touch dev/$name
    mount --bind /dev/$name dev/$name
done
for folder in etc/systemd/system usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators; do
    mount -t tmpfs -o mode=755 tmpfs "$folder"
done
for name in sysinit basic multi-user; do
    printf '[Unit]\nDefaultDependencies=no\n' >etc/systemd/system/$name.target
done
echo 'Wants=dbus.socket dbus.service systemd-journald.service' >>etc/systemd/system/multi-user.target
pivot_root . old
umount -l /old
ip link set lo up
exec env -i container=other setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-sys_rawio \
    /lib/systemd/systemd --system --unit=multi-user.target
"""


class Machine:
    """A booted systemd, known by its process ID on the host."""

    def __init__(self, pid):
        self.pid = pid

    def path(self, inside):
        """Where the host sees a file of the machine."""
        return pathlib.Path(f"/proc/{self.pid}/root{inside}")

    def enter(self, *command):
        """The command line that runs a command inside as root."""
        variables = "env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin"
        return ["nsenter", "-t", str(self.pid), "-m", "-p", "-n", "-u", "-i", "-r", "-w", *variables, *command]

    def run(self, *command, check=True, text=""):
        """Runs a command inside as root, with `text` as its input."""
        result = subprocess.run(self.enter(*command), input=text, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        if check and result.returncode:
            raise AssertionError(f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
        return result

    def write(self, path, text):
        self.run("sh", "-c", 'umask 022 && mkdir -p "${0%/*}" && cat >"$0"', path, text=text)

    def install(self, name, text):
        """Writes a unit or a drop-in, and lets systemd read it."""
        self.write(f"/etc/systemd/system/{name}", text)
        self.run("systemctl", "daemon-reload")

    def show(self, unit, name):
        return self.run("systemctl", "show", "--value", "-p", name, unit, check=False).stdout.strip()


@contextlib.contextmanager
def boot(*folders):
    """Yields a machine in which these folders of the host can be read. Everything in it ends with the block."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    hierarchy = subprocess.check_output(["findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET"], text=True).strip()
    own = pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip()
    group = pathlib.Path(hierarchy + own, f"patrolint-{os.getpid()}")
    group.mkdir()
    with tempfile.TemporaryDirectory(prefix="machine-") as scratch:
        process = subprocess.Popen(["sh", "-c", ENTER_GROUP, group, BOOT, scratch, *folders], stdin=subprocess.DEVNULL)
        try:
            find = ["pgrep", "-x", "-P", str(process.pid), "systemd"]
            machine = Machine(int(wait_for(lambda: subprocess.run(find, capture_output=True).stdout, "systemd")))
            wait_for(lambda: machine.show("dbus.service", "ActiveState") == "active", "the boot")
            yield machine
        finally:
            process.kill()
            process.wait()
            wait_for(lambda: "populated 0" in (group / "cgroup.events").read_text(), "the end of all processes")
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)
