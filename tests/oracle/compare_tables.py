#!/usr/bin/env python3
"""Gives what the real patronictl prints for generated clusters, release by release, to patrolint, also as damaged as people paste it.

    tests/oracle/compare_tables.py [--seed N] [--first N] [--count N] [--sites] [--env DIR] [RELEASE ...]

All forms of one cluster have to show the same members, and what is predicted from the table and `show-config` must not contradict
what is predicted from the keys of the DCS. A line is printed for each difference; the exit code is 1 if there is one, else 0.
The releases are fetched as by `compare.py`; `tests/drivers/pasted.rs` compares.
"""
import argparse
import json
import os
import pathlib
import re
import subprocess
import sys
import textwrap

from compare import HERE, TARGET, built
from gen_scenarios import ODD_IN_TEXT

FORMS = ['list_json', 'list', 'list_extended', 'topology', 'list_yaml', 'list_tsv', 'list_extended_json', 'list_extended_tsv', 'show_config']


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--seed', type=int, help='default: a fresh one')
    arguments.add_argument('--first', type=int, default=0, help='number of the first cluster (to repeat a single one)')
    arguments.add_argument('--count', type=int, default=200, help='clusters for each release')
    arguments.add_argument('--sites', action='store_true', help='the members have sites')
    arguments.add_argument('--env', type=pathlib.Path, default=TARGET / 'oracle', help='what setup.sh made, or makes now')
    arguments.add_argument('--pasted', type=pathlib.Path, help='the built example of that name, instead of building it')
    arguments.add_argument('--prettytable', help='what draws the tables, as for oracle_list.py')
    arguments.add_argument('releases', nargs='*', help='default: all that setup.sh knows')
    options = arguments.parse_args()
    if options.seed is None:
        options.seed = int.from_bytes(os.urandom(4), 'little')
    print(f'seed {options.seed}', flush=True)
    subprocess.run([HERE / 'setup.sh', options.env, *options.releases], check=True)
    pasted = options.pasted or built('pasted')
    generate = [sys.executable, HERE / 'gen_scenarios.py', '--first', str(options.first), '--count', str(options.count)]
    generate += ['--sites'] if options.sites else []
    scenarios = subprocess.run([*generate, '--seed', str(options.seed)], check=True, stdout=subprocess.PIPE, text=True).stdout
    by_id = {scenario['id']: scenario for scenario in map(json.loads, scenarios.splitlines())}
    releases = options.releases or sorted(os.listdir(options.env / 'src'), key=lambda name: [int(part) for part in name.split('.')])
    differences = 0
    for release in releases:
        oracle = [options.env / 'venv' / 'bin' / 'python', HERE / 'oracle_list.py', '--patroni-src', options.env / 'src' / release,
                  '--only', ','.join(FORMS), *(['--prettytable', options.prettytable] if options.prettytable else [])]
        printed = subprocess.run(oracle, check=True, input=scenarios, stdout=subprocess.PIPE, text=True).stdout
        records = [record(release, by_id[tables['id']], tables) for tables in map(json.loads, printed.splitlines())]
        lines = ''.join(json.dumps(record) + '\n' for whole in records if whole for record in by_shown_site(whole))
        compared = subprocess.run([pasted], check=True, input=lines, stdout=subprocess.PIPE, text=True).stdout
        print(compared, end='', flush=True)
        differences += len(compared.splitlines())
    print(f'{len(releases)} releases, {len(by_id)} clusters, {differences} differences')
    sys.exit(1 if differences else 0)


def record(release, scenario, tables):
    """What tests/drivers/pasted.rs compares; None if patronictl itself fails on this cluster, or there is no member to show, or a
    table cannot show the types of what it holds."""
    forms = {form: text for form, text in tables.items() if form in FORMS[:-1] and isinstance(text, str)}
    if not {'list', 'list_json'} <= forms.keys() or not json.loads(forms['list_json']) or not is_regular(scenario['dcs']):
        return None
    shown = {row['Member'] for row in json.loads(forms['list_json'])}
    if any(name not in forms.get('topology', '') for name in shown):
        # Members that replicate from each other in a circle are in no topology.
        forms.pop('topology', None)
    texts = {form: forms[form] for form in FORMS if form in forms}
    texts |= {f'list, {name}': damage(forms['list']) for name, damage in DAMAGES.items()}
    config = tables['show_config']
    pasted = {'list': forms['list'], 'show_config': config if isinstance(config, str) and config.strip() else None}
    if not is_steady(scenario['dcs']):
        pasted['list'] = None
    keys = with_steady_quorum(scenario['dcs']) if 'Quorum Standby' in forms['list'] else scenario['dcs']
    return {'id': scenario['id'], 'patroni': release, 'now': scenario.get('now'), 'texts': texts, 'pasted': pasted,
            'dcs': {key: value for key, value in keys.items() if value is not None}}


def by_shown_site(record: dict) -> list[dict]:
    """The record, or two of them if all members are in one site. Only the title shows that site, and some forms have no title."""
    if not record['texts']['list'].startswith('+ Site: '):
        return [record]
    titled = {form: text for form, text in record['texts'].items() if 'Site:' in text}
    others = {form: text for form, text in record['texts'].items() if form not in titled}
    return [record | {'texts': titled}, record | {'texts': others, 'pasted': {'list': None}}]


def is_regular(dcs):
    """Whether all members have addresses, timelines that are numbers, states that Patroni gives, and tags that are no lists."""
    members = [read(dcs, key, {}) for key in dcs if key.startswith('members/')]
    tags = [value for member in members if isinstance(member.get('tags'), dict) for value in member['tags'].values()]
    return (all('://' in str(member.get(url)) for member in members for url in ('api_url', 'conn_url'))
            and all(isinstance(member.get('timeline'), (int, float)) for member in members)
            and all(isinstance(member.get('state', ''), str) and member.get('state') not in ODD_IN_TEXT for member in members)
            and all(isinstance(member.get('tags', {}), dict) for member in members)
            and not any(isinstance(value, (list, dict)) for value in tags))


def is_steady(dcs):
    """Whether the keys that no table shows are as a leader keeps them, so that a prediction can be compared."""
    members = [read(dcs, key, {}) for key in dcs if key.startswith('members/')]
    if not all(member.get('xlog_location') for member in members):
        return False
    leader, history = dcs.get('leader'), read(dcs, 'history', [])
    if leader is None and any(member.get('role') in ('master', 'primary') for member in members):
        return False
    standby_cluster = read(dcs, 'config', {}).get('standby_cluster')
    is_standby = isinstance(standby_cluster, dict) and any(map(standby_cluster.get, ('host', 'port', 'restore_command')))
    if any(member.get('role') == 'standby_leader' for member in members) and not is_standby:
        return False
    failsafe = read(dcs, 'failsafe', {})
    is_failsafe_kept = not dcs.get('failsafe') or len(members) == len(failsafe) == sum(f'members/{name}' in dcs for name in failsafe)
    is_site_kept = read(dcs, 'status', {}).get('current_site') == read(dcs, f'members/{leader}', {}).get('site')
    if is_waiting(dcs) or not is_sync_kept(dcs) or not is_failsafe_kept or not is_site_kept:
        return False
    lines = [line[0] for line in history[-1:] if isinstance(line, list) and line and isinstance(line[0], int)]
    return leader is None or (lines or [0])[0] + 1 == read(dcs, f'members/{leader}', {}).get('timeline')


def read(dcs, key, default):
    """What a key holds, if that is of the type of `default`."""
    try:
        value = json.loads(dcs.get(key) or 'null')
    except ValueError:
        value = None
    return value if isinstance(value, type(default)) else default


def is_waiting(dcs):
    """Whether a request waits that is not scheduled; the oldest form of the key is `LEADER:CANDIDATE`."""
    request = read(dcs, 'failover', {})
    if not request:
        return ':' in (dcs.get('failover') or '')
    return not request.get('scheduled_at') and bool(request.get('leader') or request.get('member'))


def is_sync_kept(dcs):
    """Whether /sync is of this leader, and as Patroni keeps it: empty unless the mode is on, else each standby once, and a quorum."""
    leader, sync = dcs.get('leader'), read(dcs, 'sync', {})
    if sync.get('leader') is None:
        return not sync.get('sync_standby')
    voters = [name for name in str(sync.get('sync_standby') or '').split(',') if name]
    is_on = read(dcs, 'config', {}).get('synchronous_mode') not in (None, False, 'false', 'off', 'no', '0', 0)
    is_of_leader = leader is None or sync['leader'] == leader and bool(read(dcs, f'members/{leader}', {}))
    quorum = sync.get('quorum') or 0
    is_of_members = len(set(voters)) == len(voters) and all(name != leader and f'members/{name}' in dcs for name in voters)
    return is_of_leader and is_on and is_of_members and isinstance(quorum, int) and (quorum == 0 or quorum < len(voters))


def with_steady_quorum(dcs):
    """The keys with the quorum that Patroni's QuorumStateResolver leaves alone. No table shows the quorum, and patrolint says that
    it assumes this one."""
    sync, count = read(dcs, 'sync', {}), str(read(dcs, 'config', {}).get('synchronous_node_count'))
    voters = [name for name in str(sync.get('sync_standby') or '').split(',') if name]
    wanted = max(int(count), 1) if count.isdigit() else 1
    return dcs | {'sync': json.dumps(sync | {'quorum': max(len(voters) - wanted, 0)})}


def without_borders(table):
    lines = [re.sub(r'[|]', ' ', line) for line in table.splitlines() if not re.fullmatch(r'[+-]+', line)]
    return '\n'.join(lines) + '\n'


def wrapped(table):
    return ''.join('\n'.join(textwrap.wrap(line, 70, break_on_hyphens=False)) + '\n' for line in table.splitlines())


def with_tabs(table):
    rows = [line[1:-1].split('|') for line in table.splitlines() if line.startswith('|')]
    return ''.join('\t'.join(cell.strip() for cell in row) + '\n' for row in rows)


# What happens to tables on their way into a ticket.
DAMAGES = {
    'quoted': lambda table: ''.join(f'> {line}\n' for line in table.splitlines()),
    'quoted in HTML': lambda table: ''.join(f'&gt; {line}\n' for line in table.replace(' ', '&nbsp;').splitlines()),
    'with blanks that do not break': lambda table: table.replace('  ', ' \u00a0'),
    'in a fence among words': lambda table: f'It shows this:\n\n```console\n$ patronictl list\n{table}```\n\nWhat is wrong?\n',
    'in a sentence': lambda table: 'The output is ' + ' '.join(table.split()) + ' and nothing else.',
    'in Windows lines': lambda table: table.replace('\n', '\r\n'),
    # Without its right border a table counts as cut off.
    'without trailing blanks': lambda table: ''.join(line.rstrip() + '\n' for line in table.splitlines()),
    'with empty lines': lambda table: table.replace('\n', '\n\n'),
    'wrapped': wrapped,
    'without borders': without_borders,
    'with tabs': with_tabs,
}


if __name__ == '__main__':
    main()
