"""Runs the members and the proxies as units. The lab is inside a machine of machine.py, so this systemd is not the host's."""
import pathlib
import subprocess

from harness.cluster import Member
from harness.servers import PATIENCE_SECONDS
from harness.stage import Stage

UNITS = pathlib.Path('/etc/systemd/system')
UNIT = """[Unit]
StartLimitIntervalSec=0
Before={before}

[Service]
User=postgres
StandardOutput=append:{log}
{settings}
[Install]
WantedBy=multi-user.target
"""


def systemctl(*arguments):
    ran = subprocess.run(['systemctl', *arguments], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    if ran.returncode:
        raise RuntimeError(f'systemctl {" ".join(arguments)}: {ran.stderr.strip()}')
    return ran.stdout.strip()


class Unit:
    """An enabled service, which is removed together with the stage. `pid` and `send_signal` work like those of `Popen`."""

    def __init__(self, stage, name, log, before='', **settings):
        self.name, self.log = f'{name}.service', log
        self.file = UNITS / self.name
        if not self.file.exists():
            stage.servers.ends.callback(self.remove)
        self.file.write_text(UNIT.format(before=before, log=log, settings=''.join(f'{key}={value}\n' for key, value in settings.items())))
        systemctl('enable', self.name)

    @property
    def pid(self):
        """The ID of the main process, or 0 if there is none."""
        return int(systemctl('show', '--value', '--property', 'MainPID', self.name))

    def send_signal(self, number):
        systemctl('kill', '--kill-who', 'main', '--signal', number.name, self.name)

    def remove(self):
        # A hazard can make a clean shutdown hang. This fails if no process is left.
        subprocess.run(['systemctl', 'kill', '--signal', 'SIGKILL', self.name], capture_output=True)
        systemctl('disable', '--now', '--no-reload', self.name)
        self.file.unlink()
        systemctl('reset-failed')
        systemctl('daemon-reload')


class SystemdMember(Member):
    """Its `process` is the unit patroni@NAME.service."""

    def install(self, name, log, **settings):
        """A unit on this member's host."""
        variables = ' '.join(f'"{key}={value}"' for key, value in self.all_variables().items())
        return Unit(self.cluster, name, log, NetworkNamespacePath=f'/run/netns/{self.host.name}', PrivateMounts='yes',
                    WorkingDirectory=self.etc, Environment=variables, **settings)

    def start(self):
        self.process = self.install(f'patroni@{self.name}', self.patroni_log.path, Type='exec', KillMode='process',
                                    ExecStart=f'{self.cluster.environment}/bin/patroni {self.file}')
        systemctl('start', self.process.name)

    def runs(self):
        return self.process is not None and self.process.pid != 0

    def stop(self):
        systemctl('stop', self.process.name)

    def kill(self):
        systemctl('kill', '--signal', 'SIGKILL', self.process.name)
        self.cluster.wait(self.has_exited)


class SystemdStage(Stage):
    """Adds the maintenance `reboot`. It stops the leader's unit, waits for the failover, and starts all units that are enabled."""

    def new_member(self, name, host):
        return SystemdMember(self, name, host)

    def start_maintenance(self, kind):
        if kind != 'reboot':
            return super().start_maintenance(kind)
        self.primary.stop()
        self.wait(self.replica.leads)
        systemctl('start', 'multi-user.target')
        return self.primary.runs
