"""Collects the files that a customer would send."""
import re
import subprocess

from harness.servers import SECRET, TOP

# With truth.json, a folder stays below 60 kB.
BYTES = 57_000
MESSAGE = re.compile(r'^(?=\d{4}-\d\d-\d\d \d\d:)', re.MULTILINE)


def collect(cluster):
    """File name → text."""
    files = {'cluster.txt': '\n'.join([*cluster.transcript, *overview(cluster)]), **cluster.attachments}
    for member in cluster.members:
        files[f'{member.name}-patroni.log'] = member.patroni_log.text()
        files[f'{member.name}-postgresql.log'] = member.postgresql_log.text()
    if cluster.etcd_log:
        files['etcd.log'] = cluster.etcd_log.text()
    return shortened({name: published(cluster, text) for name, text in files.items() if text.strip()})


def overview(cluster):
    """The output of `list` and `show-config`, if they work."""
    processes = {command: cluster.start_ctl([command]) for command in ('list', 'show-config')}
    try:
        outputs = {command: process.communicate(timeout=10)[0].decode() for command, process in processes.items()}
    except subprocess.TimeoutExpired:
        outputs = {}
    for process in processes.values():
        process.kill()
        process.wait()
    return [f'$ patronictl {command}\n{output}' for command, output in outputs.items() if processes[command].returncode == 0]


def published(cluster, text):
    """Replaces the lab's paths by usual ones, and masks the password."""
    names = {cluster.environment: '/opt/patroni', cluster.programs.parent: f'/usr/lib/postgresql/{cluster.setup[1]}',
             cluster.etcd.folder: '/var/lib/etcd'}
    for member in cluster.members:
        names |= {member.disk: '/var/lib/postgresql', member.etc: '/etc/patroni', member.logs: '/var/log/postgresql',
                  member.sockets: '/var/run/postgresql'}
    for private, public in {**names, cluster.folder: '/srv', SECRET: '********'}.items():
        text = text.replace(str(private), public)
    if f'{TOP}/' in text:
        raise RuntimeError('a log contains the path of the checkout')
    return text


def shortened(files):
    """Leaves out repeated tracebacks if the files are too large, and then the end of the largest log."""
    def excess():
        return sum(len(text.encode()) for text in files.values()) - BYTES
    if excess() > 0:
        files = {name: without_repeated_frames(text) for name, text in files.items()}
    while excess() > 0:
        name = max(files, key=lambda name: len(files[name]))
        files[name] = ''.join(MESSAGE.split(files[name])[:-1])
    return files


def without_repeated_frames(text):
    seen, messages = set(), []
    for message in MESSAGE.split(text):
        frames = tuple(re.findall(r'^  File .*', message, re.MULTILINE))
        messages.append(message.partition('\n')[0] + '\n' if frames and frames in seen else message)
        seen.add(frames)
    return ''.join(messages)
