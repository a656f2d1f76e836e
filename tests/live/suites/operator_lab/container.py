"""A container: a process with its own root directory, process list and host name, in the network namespace of its pod."""

import datetime
import os
import pathlib
import shutil
import signal
import subprocess
import threading

from harness import lab
from harness.servers import end, wait_for

RELEASE = "4.1.5"
START = """
hostname "$1"
for folder in /usr /etc/alternatives "$2"; do mount --mkdir --bind -o ro "$folder" ".$folder"; done
mount --mkdir -t proc proc proc
mount --mkdir -t tmpfs tmpfs dev
cp -a /dev/null /dev/zero /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr dev
mkdir -m 1777 dev/shm
shift 2
exec chroot . "$@"
"""


def now():
    return datetime.datetime.now(datetime.UTC)


class Container:
    """`spec` is its entry in the pod. `log` and `previous_log` are lists of (time, line)."""

    def __init__(self, servers, pod, spec, variables):
        self.servers, self.pod, self.spec, self.image = servers, pod, spec, pod.layout
        self.root = servers.folder / pod.host.name / spec["name"]
        path = f"{lab.environment(RELEASE)}/bin:{lab.programs()}:/usr/bin:/bin"
        self.variables = {"PATH": path, "HOSTNAME": pod.name, "LC_ALL": "C.UTF-8", **variables}
        self.log = self.previous_log = self.process = self.started = None
        self.restarts = -1
        uid = self.image.postgres_uid
        self.write("/etc/passwd", f"root:x:0:0::/root:/bin/bash\npostgres:x:{uid}:{uid}::{self.image.home}:/bin/bash\n")
        self.write("/etc/group", f"root:x:0:\npostgres:x:{uid}:\n")
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        for folder in ("/tmp", self.image.home):
            self.make_folder(folder)

    def path(self, path):
        return self.root / str(path).lstrip("/")

    def make_folder(self, path):
        self.path(path).mkdir(parents=True, exist_ok=True)
        shutil.chown(self.path(path), self.image.postgres_uid)

    def write(self, path, text):
        self.make_folder(os.path.dirname(path))
        self.path(path).touch(0o600)
        self.path(path).write_text(text)
        shutil.chown(self.path(path), self.image.postgres_uid)

    def link(self, path, target):
        self.make_folder(os.path.dirname(path))
        self.path(path).symlink_to(target)

    def as_user(self, user):
        variables = {**self.variables, "HOME": "/root" if user == "root" else self.image.home}
        assignments = [f"{name}={value}" for name, value in variables.items()]
        return ["setpriv", "--reuid", user, "--regid", user, "--clear-groups", "env", "-i", *assignments]

    def start(self, command):
        unshare = ["unshare", "--mount", "--uts", "--ipc", "--pid", "--fork"]
        script = ["sh", "-ec", START, "start", self.pod.name, lab.environment(RELEASE)]
        self.process = subprocess.Popen(
            ["ip", "netns", "exec", self.pod.host.name, *unshare, *script, *self.as_user("postgres"), *command],
            cwd=self.root,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        self.previous_log, self.log, self.started = self.log, [], now()
        self.restarts += 1
        threading.Thread(target=collect, args=(self.process.stdout, self.log), daemon=True).start()
        self.servers.ends.callback(self.stop, signal.SIGKILL)
        wait_for(self.has_own_root, f"the start of {self.pod.name}")

    def has_own_root(self):
        if not self.runs():
            raise RuntimeError(f"{self.pod.name} has ended:\n{self.text()}")
        return self.pid() and pathlib.Path(f"/proc/{self.pid()}/root").samefile(self.root)

    def pid(self):
        return subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True, text=True).stdout.strip()

    def runs(self):
        return self.process.poll() is None

    def stop(self, number=signal.SIGTERM):
        if self.runs() and (pid := self.pid()):
            os.kill(int(pid), number)
            self.process.wait(120)
        end(self.process)

    def inside(self):
        """The prefix of a command that runs in the container, as the user of its image."""
        namespaces = ["--mount", "--uts", "--ipc", "--pid", "--net"]
        return ["nsenter", "--target", self.pid(), *namespaces, "--root", "--wd", *self.as_user(self.image.exec_user)]

    def text(self):
        return b"".join(line for _, line in self.log).decode()


def collect(stream, log):
    with stream:
        for line in stream:
            log.append((now(), line))
