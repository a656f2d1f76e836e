"""Generates plausible clusters with a request that Patroni is likely to refuse, for compare_refusals.py.

This file only describes clusters. Whether a request is refused, and why, is left to Patroni's own code.
"""
import json
from typing import NamedTuple, Optional

from releases import number

MIB = 1 << 20
NOW = 1_780_000_000
TIMELINE = 4

# What each paste is meant to show, in turn. The faults of members come more often, because they have more forms.
THEMES = [
    'nofailover', 'unreachable', 'not-running', 'watchdog', 'lag', 'timeline', 'not-sync', 'nosync', 'no-sync-standby', 'quorum',
    'known-bug', 'wrong-leader', 'no-such-member', 'already-leader', 'no-other-member', 'paused', 'request', 'address',
    'lag', 'unreachable', 'known-bug', 'quorum', 'lag', 'timeline', 'not-running',
]
MEMBER_FAULTS = ['nofailover', 'unreachable', 'not-running', 'watchdog', 'lag', 'timeline', 'nosync', 'address']
NAMES = [('shop', 'db{}'), ('pg-main', 'pg-main-{}'), ('billing', 'node{}'), ('batman', 'postgresql{}'), ('prod_15', 'pgsrv0{}')]
SENTENCES = [
    'We run Patroni {}. The command below does not work.',
    'Wir verwenden Patroni {} mit PostgreSQL 15.6, und der Wechsel schlägt fehl.',
    'Nous utilisons Patroni {} et la bascule échoue.',
    'Usamos Patroni {}, y el cambio de líder falla.',
    'У нас Patroni {}, переключение не работает.',
    '我们使用 Patroni {}，切换失败。',
    'Patroni {}を使っていますが、切り替えに失敗します。',
]


class Member(NamedTuple):
    """A member other than the leader."""

    name: str
    state: str = 'running'
    lag: int = 0
    timeline: int = TIMELINE
    # '', or the tag that forbids promotion: 'nofailover' or 'failover_priority'.
    barred_by: str = ''
    nosync: bool = False
    in_sync: bool = False
    # How the leader finds its REST API: 'up', 'down', or 'flapping' (up for the API's check, down for the leader's).
    api: str = 'up'
    watchdog_failed: bool = False
    # How much further behind it is at the request than its member key shows. The key can be one loop_wait old.
    later_lag: int = 0
    # Its api_url leads to the leader, because restapi.connect_address is 0.0.0.0 or a virtual IP address.
    wrong_address: bool = False


class Request(NamedTuple):
    action: str
    leader: Optional[str]
    candidate: Optional[str]
    leader_option: str
    force: bool


class Case(NamedTuple):
    """All facts of a cluster, and a request."""

    release: str
    scope: str
    leader: str
    members: tuple
    position: int
    # 'async', 'sync' or 'quorum'
    mode: str
    node_count: int
    quorum: int
    max_lag: Optional[int]
    check_timeline: bool
    paused: bool
    request: Request
    standby_cluster: bool = False
    # The timeline that /history leads to.
    timeline: int = TIMELINE
    # No WAL receiver has a connection, and /sync has not changed yet. Every release then lists the replicas as "running".
    is_cut_off: bool = False

    def member(self, name):
        return next((member for member in self.members if member.name == name), None)

    def with_members(self, names, **facts):
        return self._replace(members=tuple(m._replace(**facts) if m.name in names else m for m in self.members))

    def with_request(self, **fields):
        return self._replace(request=self.request._replace(**fields))

    def voters(self):
        return [member.name for member in self.members if member.in_sync]

    def with_steady_quorum(self):
        """Sets the quorum that Patroni maintains for the members in /sync."""
        return self._replace(quorum=max(0, len(self.voters()) - self.node_count) if self.mode == 'quorum' else 0)


class Style(NamedTuple):
    """What the user pastes apart from the request."""

    prompt: str
    show_config: bool
    version_command: bool
    sentence: str


def has_quorum_mode(release):
    return number(release) >= (4,)


def releases_for(theme, releases):
    """The releases on which a theme can occur."""
    if theme == 'known-bug':
        return [release for release in releases if release == '4.0.5']
    return [release for release in releases if theme != 'quorum' or number(release) >= (4, 0, 5)]


def draw_style(rng):
    version = rng.choice(['command', 'sentence', 'absent'])
    return Style(rng.choice(['$ ', '$ ', 'postgres@bastion:~$ ', '[root@admin ~]# ']), rng.random() < 0.55, version == 'command',
                 rng.choice(SENTENCES) if version == 'sentence' else '')


def draw_case(rng, theme, releases):
    release = rng.choice(releases_for(theme, releases) or releases)
    modes = ['sync', 'quorum'] if has_quorum_mode(release) else ['sync']
    needs_quorum = theme in ('quorum', 'known-bug')
    if needs_quorum:
        modes = modes[-1:]
    elif theme not in ('not-sync', 'nosync', 'no-sync-standby'):
        modes += ['async', 'async']
    # A standby leader does not write /sync. It reports a replica's position, so its own answer passes the lag check.
    standby_cluster = not needs_quorum and theme != 'address' and rng.random() < 1 / 6
    scope, pattern = rng.choice(NAMES)
    names = [pattern.format(n + 1) for n in range(rng.choice([3, 3, 4, 5] if needs_quorum else [2, 3, 3, 3, 4, 5]))]
    leader = names.pop(rng.randrange(len(names)))
    healthy = Case(
        release=release, scope=scope, leader=leader, members=tuple(Member(name, lag=rng.choice([0, 0, 0, 2048])) for name in names),
        position=rng.randrange(1 << 32, 1 << 38, 8), mode=rng.choice(modes), node_count=rng.choice([1, 1, 1, 2]), quorum=0,
        max_lag=rng.choice([None, MIB, MIB, MIB, 100_000, 32 * MIB]), check_timeline=rng.random() < (0.9 if theme == 'timeline' else 0.15),
        paused=theme == 'paused' or rng.random() < 0.05, request=None, standby_cluster=standby_cluster)
    healthy = with_steady_sync(healthy)
    voters = healthy.voters()
    target = rng.choice([name for name in names if name not in voters] or names if theme == 'not-sync' else voters or names)

    case = healthy
    if theme in MEMBER_FAULTS:
        case = with_fault(rng, case, theme, target)
    elif theme == 'quorum':
        case = with_fault(rng, case, rng.choice(['lag', 'unreachable', 'watchdog', 'not-running']), target)
    elif theme == 'no-sync-standby':
        for name in names:
            case = with_fault(rng, case, rng.choice(['nosync', 'not-running']), name)
    if rng.random() < 0.35:
        faults = [kind for kind in MEMBER_FAULTS if kind != 'address' or not standby_cluster]
        case = with_fault(rng, case, rng.choice(faults), rng.choice(names))
    # A stopped member with a wrong address looks like one that has started since the table was printed, which is not modelled.
    case = case.with_members([member.name for member in case.members if member.state != 'running'], wrong_address=False)
    # The leader may not have updated /sync since the faults began, or since a member joined.
    if rng.random() < 0.8:
        case = with_steady_sync(case)
    if theme == 'not-sync' and rng.random() < 0.5:
        case = case.with_members([target], in_sync=False).with_steady_quorum()
    if theme == 'no-other-member':
        case = case._replace(members=(), quorum=0)
    return case._replace(request=draw_request(rng, theme, case, target))


def with_fault(rng, case, kind, name):
    limit = case.max_lag or MIB
    facts = {
        'nofailover': {'barred_by': rng.choice(['nofailover', 'nofailover', 'failover_priority'])},
        'unreachable': {'api': rng.choice(['down', 'down', 'flapping'])},
        'not-running': {'state': rng.choice(['stopped', 'stopped', 'starting'])},
        'watchdog': {'watchdog_failed': True},
        'lag': rng.choice([{'lag': lag} for lag in (limit - 8, limit + 8, limit + 200_000, 3 * limit, rng.randrange(40, 3000) * MIB)]
                          + [{'later_lag': 3 * limit}]),
        'timeline': {'timeline': TIMELINE - 1, 'lag': rng.choice([0, 4096, 4096, 48 * MIB])},
        'nosync': {'nosync': True},
        'address': {'wrong_address': True},
    }[kind]
    return case.with_members([name], **facts)


def with_steady_sync(case):
    """Sets /sync as the leader keeps it: members that stream and have no nosync tag, and those that can be promoted first."""
    def is_barred(member):
        return member.barred_by == 'nofailover' or bool(member.barred_by) and number(case.release) >= (3, 2)

    if case.standby_cluster:
        return case
    streaming = sorted((m for m in case.members if is_streaming(m) and not m.nosync), key=lambda m: (is_barred(m), not m.in_sync))
    chosen = [] if case.mode == 'async' else streaming[:case.node_count]
    if case.mode == 'quorum':
        chosen += [member for member in streaming if not is_barred(member)]
    members = tuple(member._replace(in_sync=member in chosen) for member in case.members)
    return case._replace(members=members).with_steady_quorum()


def is_streaming(member):
    return member.state == 'running' and member.timeline == TIMELINE


def draw_request(rng, theme, case, target):
    action, candidate = rng.choice([('switchover', target)] * 3 + [('switchover', None)] * 2 + [('failover', target)])
    leader = rng.choice([case.leader, case.leader, None])
    if theme in ('paused', 'quorum', 'no-sync-standby'):
        action, candidate = 'switchover', None
    elif theme == 'wrong-leader':
        action, leader = 'switchover', rng.choice([member.name for member in case.members])
    elif theme == 'no-such-member':
        candidate = rng.choice([target[:-1] + '9', target + '.example.org'])
    elif theme == 'already-leader':
        candidate = case.leader
    elif theme == 'request':
        action, candidate = 'failover', None
    option = '--leader' if number(case.release) >= (3,) else '--master'
    return Request(action, leader if action == 'switchover' else None, candidate, option, force=rng.random() < 0.75)


def arguments(case):
    """The arguments of patronictl. Without --force, the user types the names at the prompts."""
    request = case.request
    args = [request.action, case.scope]
    if request.force:
        args += [request.leader_option, request.leader] if request.leader else []
        args += ['--candidate', request.candidate] if request.candidate else []
        args += ['--force']
    return args


def scenario(case):
    """The case as oracle_refusal.py takes it."""
    release = number(case.release)
    primary = 'primary' if release >= (4,) else 'master'
    keys, rest = {}, {}
    for index, name in enumerate(sorted({case.leader, *(member.name for member in case.members)})):
        host, member = f'10.44.0.{11 + index}', case.member(name)
        key = {'conn_url': f'postgres://{host}:5432/postgres', 'api_url': f'http://{host}:8008/patroni', 'version': case.release}
        answer = {'patroni': {'version': case.release, 'scope': case.scope}}
        if member is None:
            both = {'state': 'running', 'role': primary, 'timeline': TIMELINE}
            key['xlog_location'] = case.position
            answer |= {'server_version': 150006, 'xlog': {'location': case.position}}
            if case.standby_cluster:
                both['role'] = 'standby_leader'
                answer['xlog'] = {'received_location': case.position, 'replayed_location': case.position}
                if release >= (3, 0, 4) and not case.is_cut_off:
                    both['replication_state'] = 'streaming'
        else:
            both = {'state': member.state, 'role': 'replica'}
            tags = {'nofailover': {'nofailover': True}, 'failover_priority': {'failover_priority': 0}, '': {}}[member.barred_by]
            if member.nosync:
                tags['nosync'] = True
            if tags:
                both['tags'] = tags
            if member.watchdog_failed:
                answer['watchdog_failed'] = True
            if member.state == 'running':
                position = key['xlog_location'] = case.position - member.lag
                both['timeline'] = member.timeline
                now = position - member.later_lag
                answer |= {'server_version': 150006, 'xlog': {'received_location': now, 'replayed_location': now}}
                if is_streaming(member) and release >= (3, 0, 4) and not case.is_cut_off:
                    both['replication_state'] = 'streaming'
                if release >= (4, 1):
                    key |= {'receive_lsn': position, 'replay_lsn': position}
        keys[f'members/{name}'] = json.dumps(key | both)
        rest[name] = answer | both
    rest |= {member.name: rest[case.leader] for member in case.members if member.wrong_address}

    keys |= {
        'initialize': '7450011223344556677', 'leader': case.leader, 'config': json.dumps(config(case)),
        'status': json.dumps({'optime': case.position}), 'optime/leader': str(case.position),
        'history': json.dumps([[n, n * 64 * MIB, 'no recovery target specified'] for n in range(1, case.timeline)]),
    }
    if case.mode != 'async' and (case.voters() or not case.standby_cluster):
        sync = {'leader': case.leader, 'sync_standby': ','.join(case.voters()) or None}
        keys['sync'] = json.dumps(sync | ({'quorum': case.quorum} if has_quorum_mode(case.release) else {}))
    leader = case.request.leader or ''
    return {
        'now': NOW, 'dcs': keys, 'args': arguments(case), 'rest_ctl': rest,
        'rest': rest | {member.name: 'unreachable' for member in case.members if member.api == 'down'},
        'rest_later': {member.name: 'unreachable' for member in case.members if member.api == 'flapping'},
        'local': {case.leader: {'running': True, 'primary': not case.standby_cluster, 'timeline': TIMELINE, 'lsn': case.position}},
        'typed': {'Master': leader, 'Primary': leader, 'Standby': leader, 'Candidate': case.request.candidate or '', 'Are': 'y'},
    }


def config(case):
    settings = {'loop_wait': 10, 'retry_timeout': 10, 'ttl': 30, 'postgresql': {'use_pg_rewind': True, 'use_slots': True}}
    if case.max_lag is not None:
        settings['maximum_lag_on_failover'] = case.max_lag
    if case.mode != 'async':
        settings['synchronous_mode'] = 'quorum' if case.mode == 'quorum' else True
        if case.node_count != 1:
            settings['synchronous_node_count'] = case.node_count
    if case.check_timeline:
        settings['check_timeline'] = True
    if case.paused:
        settings['pause'] = True
    if case.standby_cluster:
        settings['standby_cluster'] = {'host': '10.45.0.10', 'port': 5432}
    return settings
