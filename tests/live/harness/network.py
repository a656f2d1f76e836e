"""Hosts of their own on this machine: network namespaces on a bridge, whose cables can be pulled. Needs root and Linux."""
import itertools
import os
import random
import subprocess

from harness.servers import HOST


class Network:
    """A bridge with an address of this machine, and hosts behind it."""

    def __init__(self, servers, prefix=None):
        # Several runs at once do not meet.
        mark = random.randrange(1 << 15)
        self.name, self.prefix = f'ptl{mark:04x}', prefix or f'10.{64 + (mark >> 8)}.{mark & 0xff}'
        self.address, self.numbers, self.servers = f'{self.prefix}.254', itertools.count(1), servers
        # Without a hardware address of its own, the bridge takes that of a port, and changes it when a host is added.
        run('ip', 'link', 'add', self.name, 'address', '02:00:00:00:00:fe', 'type', 'bridge')
        servers.ends.callback(run, 'ip', 'link', 'delete', self.name)
        run('ip', 'address', 'add', f'{self.address}/24', 'dev', self.name)
        run('ip', 'link', 'set', self.name, 'up')

    def host(self):
        return Host(self, next(self.numbers))


class Host:
    """A network namespace with an address."""

    def __init__(self, network, number):
        self.name, self.address = f'{network.name}-{number}', f'{network.prefix}.{number}'
        inside = 'ip', '-n', self.name
        run('ip', 'netns', 'add', self.name)
        network.servers.ends.callback(run, 'ip', 'netns', 'delete', self.name)
        run('ip', 'link', 'add', self.name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', self.name)
        run('ip', 'link', 'set', self.name, 'master', network.name, 'up')
        run(*inside, 'address', 'add', f'{self.address}/24', 'dev', 'eth0')
        run(*inside, 'link', 'set', 'lo', 'up')
        run(*inside, 'link', 'set', 'eth0', 'up')

    def inside(self, owner):
        """What a command begins with that runs there as this user."""
        return 'ip', 'netns', 'exec', self.name, 'setpriv', '--reuid', owner, '--regid', owner, '--init-groups'

    def pids(self):
        """The processes that run there."""
        return list(map(int, subprocess.run(['ip', 'netns', 'pids', self.name], capture_output=True, text=True).stdout.split()))

    def cut(self):
        """Pulls the cable: what is sent to or from it is lost."""
        run('ip', 'link', 'set', self.name, 'down')

    def mend(self):
        run('ip', 'link', 'set', self.name, 'up')

    def separate(self, other):
        """Drops the packets between these two hosts without an error. Each sends them to a hardware address that nobody has."""
        for source, target in ((self, other), (other, self)):
            run('ip', '-n', source.name, 'neighbour', 'replace', target.address, 'lladdr', '02:00:00:00:00:00', 'dev', 'eth0')

    def rejoin(self, other):
        for source, target in ((self, other), (other, self)):
            run('ip', '-n', source.name, 'neighbour', 'delete', target.address, 'dev', 'eth0')


class Loopback:
    """This machine as a host that cannot be cut off."""
    address = HOST


def run(*command):
    subprocess.run(command, check=True, capture_output=True, text=True)


def is_available():
    return os.geteuid() == 0 and subprocess.run(['ip', 'netns'], capture_output=True).returncode == 0
