"""The operator's host. It is no member, and sees neither the files nor the processes of the members."""

import shlex

from harness.cluster import Member, yaml
from harness.runner import expect
from harness.servers import SECRET, binary
from suites.rebuild_lab.hosts import HOME
from suites.switchover_lab import services

COMMAND_SECONDS = 180
# No program looks for these two files by itself, so a script works only if it has kept what `init` was given.
CONFIGURATION, SSH_COMMAND = "demo.yml", f"ssh -F {HOME}/.ssh/demo.conf"
SSH = f"""Port {services.SSH_PORT}
IdentityFile {HOME}/.ssh/demo.key
IdentitiesOnly yes
IdentityAgent none
UserKnownHostsFile {HOME}/.ssh/demo.hosts
"""
# Process 1 of the host. It hides the lab's folder, and reaps what a killed script leaves behind.
BOOT = 'mount --bind "$1" "$2"; mount -t tmpfs tmpfs "$3"; touch "$2/.booted"; sleep infinity; exit'


class Desk:
    """It has patrolint, patronictl and ssh. The lab finds the operator's files in `home`."""

    def __init__(self, site):
        self.site, self.home = site, Member.make(site.folder / "desk-home")
        programs, self.ssh_folder = Member.make(self.home / "bin"), Member.make(self.home / ".ssh")
        (programs / "patrolint").symlink_to(binary())
        (programs / "patronictl").symlink_to(site.environment / "bin" / "patronictl")
        services.write(self.home / ".pgpass", f"*:*:*:postgres:{SECRET}\n")
        services.write(self.ssh_folder / "demo.key", (site.ssh_keys / "client").read_text())
        host_key = (site.ssh_keys / "host.pub").read_text()
        services.write(self.ssh_folder / "demo.hosts", f"[{site.network.prefix}.*]:{services.SSH_PORT} {host_key}")
        self.configure_patronictl(CONFIGURATION, site)
        namespaces = *site.network.host().inside("root"), "unshare", "--pid", "--kill-child", "--mount-proc"
        boot = "bash", "-ec", BOOT, "desk", self.home, HOME, site.folder
        self.process = site.servers.start([*namespaces, *boot], site.folder / "desk.log")
        site.wait((self.home / ".booted").exists)

    def configure_patronictl(self, name, cluster):
        services.write(self.home / name, yaml({"scope": "demo", **cluster.etcd.section}))

    def init(self, plain_ssh):
        """Without `plain_ssh`, only `SSH_COMMAND` reaches the members."""
        services.write(self.ssh_folder / ("config" if plain_ssh else "demo.conf"), f"User {self.site.login}\n{SSH}")
        login = self.site.run_on(self, "ssh", "-n", self.site.primary.address, "true")
        expect((login.code == 0) == plain_ssh, f"the exit code of a plain ssh is {login.code}: {login.text}")
        options = () if plain_ssh else ("--ssh-command", SSH_COMMAND)
        outcome = self.patrolint("init", "-c", CONFIGURATION, *options)
        expect(outcome.code == 0, "init has not reached everything")

    def entry(self, user="postgres"):
        pid = self.process.pid
        inside = "nsenter", "--target", str(pid), "--mount", "--net", f"--pid=/proc/{pid}/ns/pid_for_children"
        return *inside, "setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", f"--chdir={HOME}"

    def shell_variables(self):
        return {"PATH": f"{HOME}/bin:/usr/bin:/bin", "HOME": str(HOME), "LC_ALL": "C.UTF-8", "COLUMNS": "120"}

    def patrolint(self, *arguments):
        outcome = self.site.patrolint(*arguments, on=self, seconds=COMMAND_SECONDS)
        print(f"$ patrolint {shlex.join(map(str, arguments))}   # exit code {outcome.code}, {outcome.seconds:.1f} s", flush=True)
        print(outcome.text, flush=True)
        return outcome
