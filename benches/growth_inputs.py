"""The inputs of growth.py. Each writer takes an empty folder and a size, and fills the folder."""

import json
import re
import shutil
import subprocess
import time
from pathlib import Path
from string import Template
from typing import Any

from bounds.run import cluster as cluster_dump
from bounds.run import files as write_nodes
from commands import CONFIGURATION, ROOT, write_configuration, write_drill, write_log, write_ordinary_logs
from fleet import write_dump

FIXTURES = ROOT / 'fixtures'
MEGABYTE = 10**6
ARCHIVE_SECONDS = 30 * 24 * 3600
# Half of the timelines begin after this time.
RESTORE_TARGET = '2026-12-24 18:00:00+00'
KEYSTROKES = 20
PLAYBOOKS = ['deploy', 'pgsql', 'add-replica', 'reconfigure']
HOSTS_PER_CLUSTER = 3
CLUSTERS_PER_INVENTORY = 2
ROLE_VARIABLES = 100


def write(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


def address(number: int) -> str:
    return f'10.{number // 62_500}.{number // 250 % 250}.{number % 250 + 1}'


def nothing(folder: Path, size: int) -> None:
    """For commands that read no input."""


def one_file(folder: Path, size: int) -> None:
    write_configuration(folder / 'patroni.yml')


def nodes(folder: Path, count: int) -> None:
    write_nodes(count, folder / 'nodes')


def quorum_cluster(member_count: int, parameter_count: int) -> str:
    """The dump of a healthy cluster in quorum mode."""
    settings = {
        'ttl': 30, 'loop_wait': 10, 'retry_timeout': 10, 'synchronous_mode': 'quorum', 'synchronous_node_count': 1,
        'postgresql': {'use_pg_rewind': True, 'parameters': {f'app.limit_{number}': number for number in range(parameter_count)}},
    }
    return str(cluster_dump(
        member_count, version=lambda _: '4.1.5', config=json.dumps(settings),
        own=lambda index: {'replication_state': 'streaming'} if index else {},
    ))


def members(folder: Path, count: int) -> None:
    write(folder / 'dump.json', quorum_cluster(count, parameter_count=0))


def parameters(folder: Path, count: int) -> None:
    """Three members, whose /config grows. Plans are limited to 16 members, so their number cannot grow tenfold."""
    write(folder / 'dump.json', quorum_cluster(3, count))


def unpack(capture: Path, folder: Path) -> None:
    folder.mkdir()
    subprocess.run(['tar', '-xf', capture, '-C', folder], check=True)


def after_a_failover(folder: Path, size: int) -> None:
    shutil.copy(FIXTURES / 'present/after-a-failover.tar.zst', folder / 'capture.tar.zst')


def standby_cluster(folder: Path, size: int) -> None:
    shutil.copytree(FIXTURES / 'healthy/standby-cluster', folder / 'capture')


def saved_plan(folder: Path, size: int) -> None:
    shutil.copytree(FIXTURES / 'maintenance', folder, dirs_exist_ok=True)


def rule_pages(folder: Path, count: int) -> None:
    """A user's own rules. Each flags another value, so it is silent on the examples of the others."""
    for number in range(count):
        code, ttl = f'ACME{number + 1:03}', 100 + number
        write(folder / f'pages/{code}-ttl-{ttl}.md', RULE_PAGE.substitute(code=code, ttl=ttl))


RULE_PAGE = Template('''\
---
code: $code
slug: ttl-$ttl
severity: warning
each: dynamics
when: effective.ttl == $ttl
at: dynamic.ttl
message: "ttl is {{ effective.ttl }} s"
help: "patronictl edit-config -s ttl=60"
---

# ttl is unusual

Our clusters use 60 s.

## Bad

```text dcs:/service/demo
config {"ttl": $ttl}
               ^^^
```

## Good

```text dcs:/service/demo
config {"ttl": 60}
```
''')


def refusals_log(folder: Path, megabytes: int) -> None:
    write_log(folder / 'pg1.log', megabytes * MEGABYTE)


def drill_logs(folder: Path, days: int) -> None:
    write_drill(folder / 'logs', days)


def quiet_logs(folder: Path, megabytes: int) -> None:
    write_ordinary_logs(folder / 'logs', megabytes * MEGABYTE)


def fleet_dump(folder: Path, count: int) -> None:
    write_dump(folder / 'dump.json', count)


def haproxy(folder: Path, server_count: int) -> None:
    """One proxy for writes that lists all servers, beside the configuration of the first and a dump of the first three."""
    members(folder, 3)
    write_configuration(folder / 'patroni.yml')
    lines = [
        'defaults', '    mode tcp', '    timeout connect 3s', '    timeout client 30m', '    timeout server 30m', '',
        'listen writes', '    bind *:5000', '    option httpchk GET /primary',
        '    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions',
        *(f'    server pg{number + 1} {address(number)}:5432 check port 8008' for number in range(server_count)),
    ]
    write(folder / 'haproxy.cfg', '\n'.join(lines) + '\n')


def tickets(folder: Path, count: int) -> None:
    """Refused switchovers, each of another cluster."""
    ticket = (FIXTURES / 'tickets/quorum-405.txt').read_text()
    write(folder / 'tickets.txt', '\n'.join(ticket.replace('demo', f'demo{number}') for number in range(count)))


def checkouts(folder: Path, cluster_count: int) -> None:
    """Two versions of a repository with a folder for each cluster. The second changes a parameter of every cluster."""
    for number in range(cluster_count):
        text = CONFIGURATION.replace('demo', f'demo{number}').replace('10.0.0.1:', f'{address(number)}:')
        write(folder / f'before/demo{number}/patroni.yml', text)
        write(folder / f'after/demo{number}/patroni.yml', text.replace('work_mem: 16MB', 'work_mem: 32MB'))


def timelines(folder: Path, count: int) -> None:
    """So many timelines after the only backup."""
    archive_capture(folder, count, backed_up=range(0))


def timelines_with_backups(folder: Path, count: int) -> None:
    """So many timelines, with a backup on every tenth."""
    archive_capture(folder, count, backed_up=range(10, count + 1, 10))


def archive_capture(folder: Path, count: int, backed_up: range) -> None:
    """A recorded cluster whose archive has so many timelines. Every tenth begins with a restore."""
    unpack(FIXTURES / 'rebuilds/upgrade-blockers.tar.zst', folder / 'capture')
    move_to_timeline(folder / 'capture/demo', count)
    for file in (folder / 'capture/demo/tools').glob('*.jsonl'):
        probes = [json.loads(line) for line in file.read_text().splitlines()]
        for probe in probes:
            if probe['section'] == 'pgbackrest':
                add_timelines(probe['value']['catalogs'][0], count, backed_up)
        file.write_text(''.join(json.dumps(probe, separators=(',', ':')) + '\n' for probe in probes))


def move_to_timeline(cluster: Path, timeline: int) -> None:
    """Makes the members run on this timeline, because a restore looks only at those up to the leader's."""
    def moved(text: str) -> str:
        return re.sub(r'("\w*timeline\w*": ?)1\b', rf'\g<1>{timeline}', text)

    for file in [*cluster.glob('rest/*/*.json'), *cluster.glob('sql/*'), *cluster.glob('host/*')]:
        file.write_text(moved(file.read_text()))
    dump = json.loads((cluster / 'dcs/keys.json').read_text())
    for item in dump['keys'].values():
        item['value'] = moved(item['value'])
    (cluster / 'dcs/keys.json').write_text(json.dumps(dump))


def add_timelines(catalog: dict[str, Any], count: int, backed_up: range) -> None:
    archive = catalog['archives'][0]
    listing = archive['listing']
    recorded = listing['runs'][0]
    first_backup = catalog['backups'][0]
    # The timelines are spread over the 30 days before the recording.
    interval = ARCHIVE_SECONDS // count
    recorded['archived_at'] -= ARCHIVE_SECONDS
    first_backup['finished_at'] -= ARCHIVE_SECONDS
    history = []
    for timeline in range(2, count + 1):
        # A segment has 16 MiB, so 256 of them share the upper half of their positions.
        high, low = divmod(int(recorded['last'][16:], 16) + timeline - 1, 256)
        segment, archived_at = f'{timeline:08X}{high:08X}{low:08X}', recorded['archived_at'] + timeline * interval
        target = time.strftime('%Y-%m-%d %H:%M:%S+00', time.gmtime(archived_at - 60))
        reason = f'before {target}' if timeline % 10 == 1 else 'no recovery target specified'
        history.append(f'{timeline - 1}\t{high:X}/{(low << 24) + 0xA0:X}\t{reason}\n')
        listing['runs'].append({'first': segment, 'last': segment, 'archived_at': archived_at})
        listing['history_files'][str(timeline)] = archived_at
        if timeline in backed_up:
            start = (high << 32) + (low << 24)
            catalog['backups'].append(first_backup | {
                'name': time.strftime('%Y%m%d-%H%M%SF', time.gmtime(archived_at)), 'finished_at': archived_at, 'timeline': timeline,
                'first_segment': segment, 'start_lsn': start + 0x100, 'stop_lsn': start + 0x200,
            })
    catalog['newest'] = catalog['backups'][-1]
    listing['histories'] = {str(count): ''.join(history)}
    archive['last'] = listing['runs'][-1]['last']
    catalog['archive_timeline'] = count


def ansible_checkouts(folder: Path, inventory_count: int) -> None:
    """Two versions of an Ansible project. The second changes a default of the role, which reaches every host."""
    ansible_project(folder / 'before', inventory_count, work_mem='16MB')
    ansible_project(folder / 'after', inventory_count, work_mem='32MB')


def ansible_project(folder: Path, inventory_count: int, work_mem: str) -> None:
    """As in Pigsty, several playbooks apply one role to each inventory, and the role's variables are defined by other variables."""
    data_dir = '/var/lib/postgresql/{{ pg_version }}/{{ pg_cluster }}'
    defaults = {'pg_port': 5432, 'pg_version': 17, 'pg_work_mem': work_mem, 'pg_data': data_dir}
    for number in range(ROLE_VARIABLES):
        defaults[f'pg_limit_{number}'] = f'{{{{ pg_limit_{number - 1} | int + 1 }}}}' if number % 5 else '{{ pg_seq | int * 10 }}'
    limits = ''.join(f'    app.limit_{number}: {{{{ pg_limit_{number} }}}}\n' for number in range(ROLE_VARIABLES))
    template = CONFIGURATION
    for literal, expression in {
        'scope: demo': 'scope: {{ pg_cluster }}',
        'name: pg1': 'name: {{ pg_cluster }}-{{ pg_seq }}',
        '10.0.0.1:': '{{ inventory_hostname }}:',
        ':5432': ':{{ pg_port }}',
        '/var/lib/postgresql/17/demo': '{{ pg_data }}',
        '[127.0.0.1:2379]': "[{% for host in groups['etcd'] %}{{ host }}:2379{{ '' if loop.last else ', ' }}{% endfor %}]",
        '    work_mem: 16MB\n': '    work_mem: {{ pg_work_mem }}\n' + limits,
    }.items():
        template = template.replace(literal, expression)
    role = folder / 'roles/patroni'
    write(role / 'defaults/main.yml', ''.join(f'{name}: {json.dumps(value)}\n' for name, value in defaults.items()))
    write(role / 'templates/patroni.yml.j2', template)
    write(role / 'templates/pg_hba.conf.j2', HBA_TEMPLATE)
    write(role / 'tasks/main.yml', ROLE_TASKS)
    for name in PLAYBOOKS:
        write(folder / f'{name}.yml', f'- name: {name}\n  hosts: postgres\n  roles:\n    - patroni\n')
    for number in range(inventory_count):
        write(folder / f'inventories/site{number}/hosts.yml', inventory(number))


def inventory(site: int) -> str:
    lines = ['all:', '  children:', '    etcd:', '      hosts:']
    lines += [f'        10.200.{site}.{host + 1}:' for host in range(3)]
    lines += ['    postgres:', '      children:']
    for cluster in range(CLUSTERS_PER_INVENTORY):
        name = f'pg_{site}_{cluster}'
        lines += [f'        {name}:', f'          vars: {{pg_cluster: {name}}}', '          hosts:']
        lines += [f'            10.{site}.{cluster}.{host + 1}: {{pg_seq: {host + 1}}}' for host in range(HOSTS_PER_CLUSTER)]
    return '\n'.join(lines) + '\n'


ROLE_TASKS = '''\
- name: Find the members
  set_fact:
    pg_members: "{{ groups[pg_cluster] }}"
- name: Configure Patroni
  template: {src: patroni.yml.j2, dest: /etc/patroni/patroni.yml}
- name: Configure access
  template: {src: pg_hba.conf.j2, dest: "{{ pg_data }}/pg_hba.conf"}
'''

HBA_TEMPLATE = '''\
local all all peer
{% for host in pg_members %}
host replication replicator {{ host }}/32 scram-sha-256
host all rewind {{ host }}/32 scram-sha-256
{% endfor %}
'''


def editor_session(folder: Path, line_count: int) -> None:
    """What an editor sends while its user opens a file of so many lines, and mistypes a key again and again."""
    extra = range((line_count - CONFIGURATION.count('\n')) // 2)
    settings = ''.join(f'    app.limit_{number}: {number}\n' for number in extra)
    access = ''.join(f'    - hostssl db{number} app{number} {address(number)}/32 scram-sha-256\n' for number in extra)
    text = CONFIGURATION.replace('  pg_hba:\n', f'{settings}  pg_hba:\n{access}')
    uri = 'file:///patroni.yml'
    messages: list[dict[str, Any]] = [
        {'id': 0, 'method': 'initialize', 'params': {'capabilities': {}}},
        {'method': 'initialized', 'params': {}},
        {'method': 'textDocument/didOpen', 'params': {'textDocument': {'uri': uri, 'version': 0, 'text': text}}},
    ]
    for version in range(1, KEYSTROKES + 1):
        document = {'uri': uri, 'version': version}
        changes = [{'text': text.replace('nofailover', f'nofailover{version}')}]
        messages.append({'method': 'textDocument/didChange', 'params': {'textDocument': document, 'contentChanges': changes}})
    messages += [{'id': 1, 'method': 'shutdown'}, {'method': 'exit'}]
    bodies = (json.dumps({'jsonrpc': '2.0', **message}).encode() for message in messages)
    (folder / 'messages').write_bytes(b''.join(b'Content-Length: %d\r\n\r\n%s' % (len(body), body) for body in bodies))
