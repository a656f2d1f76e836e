"""What can be seen of a failure, and of its absence. Each condition gets a scene."""
import base64
import json
import re
import typing

from suites.rule_lab.sandbox import OUTSIDER
from suites.rule_lab.scene import ask

NO_WATCHDOG = 'Watchdog device is not usable|requires watchdog, but watchdog could not be'


class Observation(typing.NamedTuple):
    """With the Bad example, `fails` has to become true while `works` stays false. After the help, `works` has to become true."""
    what: str
    fails: typing.Callable
    works: typing.Callable


def leads(scene):
    return scene.first.is_primary() and scene.leader_keys()


def all_stream(scene):
    return leads(scene) and all(node.is_streaming() for node in scene.nodes[1:])


def primaries(scene):
    return sum(node.is_primary() for node in scene.nodes)


def exits(pattern, works=leads):
    return Observation('Patroni exits', lambda scene: scene.first.has_exited() and scene.first.logs(pattern), works)


def never_leads(pattern):
    return Observation('the node does not become the leader', lambda scene: scene.first.logs(pattern), leads)


def postgres_fails(pattern):
    return Observation('PostgreSQL does not start', lambda scene: scene.first.logs(pattern) and not scene.first.postgres_is_up(),
                       lambda scene: scene.first.postgres_is_up())


def restart_fails(pattern):
    return Observation('the restart fails', lambda scene: scene.restart_status == 503 and scene.first.logs(pattern),
                       lambda scene: scene.restart_status == 200 and leads(scene))


def query(what, statement, good):
    """The leader answers a query with another value than the good one."""
    return Observation(what, lambda scene: leads(scene) and scene.first.sql(statement) not in (None, good),
                       lambda scene: scene.first.sql(statement) == good)


def not_in_effect(name, value):
    return query(f'{name} is not {value}', f'SHOW {name}', value)


def no_slot(kind):
    def count(scene):
        return all_stream(scene) and scene.first.sql(f"SELECT count(*) FROM pg_replication_slots WHERE slot_type = '{kind}'")
    return Observation(f'the {kind} slot is missing', lambda scene: count(scene) == '0', lambda scene: count(scene) == '1')


def replica_fails(pattern):
    return Observation('a replica does not stream', lambda scene: any(node.logs(pattern) for node in scene.nodes), all_stream)


def no_failover(pattern):
    return Observation('no replica is promoted', lambda scene: scene.last.logs(pattern), lambda scene: scene.last.is_primary())


def no_key(what, is_there):
    """The node runs, but the DCS lacks something."""
    return Observation(what, lambda scene: scene.first.postgres_is_up() and not is_there(scene), is_there)


def switch_over(scene):
    """The status of a switchover to the last node; `None` until that node streams."""
    if scene.member(scene.last).get('replication_state') != 'streaming':
        return None
    return scene.first.ask('POST', '/switchover', {'leader': scene.first.name, 'candidate': scene.last.name})[0]


def reload_from_outside(scene):
    """The status of a request with the example's credentials, from an address that is in no allowlist."""
    found = re.search(r'username: ([\w-]+),\s+password: ([\w-]+)', scene.first.text)
    headers = {'Authorization': 'Basic ' + base64.b64encode(':'.join(found.groups()).encode()).decode()} if found else {}
    return scene.first.ask('POST', '/reload', headers=headers, source=OUTSIDER)[0]


def reloads(scene):
    return leads(scene) and 'Reload request received' in scene.first.ctl('reload', 'demo', '--force')


def is_synchronous(scene):
    return scene.key('sync').get('sync_standby')


def commit(scene):
    return scene.first.psql('INSERT INTO written DEFAULT VALUES', seconds=5)


def commits(scene):
    ran = leads(scene) and commit(scene)
    return ran and ran.returncode == 0


def reaches_every_replica(scene):
    """Whether a row that is written now, or was written by an earlier call, is on each replica."""
    return commits(scene) and all(node.sql('SELECT count(*) > 0 FROM written') == 't' for node in scene.nodes[1:])


def answers_as_itself(scene, node):
    url = scene.member(node).get('api_url')
    status, body = ask(url) if url else (None, '')
    return status and json.loads(body)['patroni']['name'] == node.name


def all_answer(scene):
    return all(answers_as_itself(scene, node) for node in scene.nodes)


def login_without_password(scene):
    ran = scene.first.postgres_is_up() and scene.last.psql('SELECT 1', '-h', scene.first.host.address)
    return ran and ran.stdout + ran.stderr or ''


def accepts_remote_clients(scene):
    return scene.first.sql('SELECT 1', '-h', scene.first.host.address)


def uses_tls(scene):
    return all(scene.member(node).get('api_url', '').startswith('https:') and not node.ask('GET', '/patroni')[0] for node in scene.nodes)


SWITCHOVER_REFUSED = Observation('the switchover is refused', lambda scene: switch_over(scene) in (412, 503),
                                 lambda scene: switch_over(scene) == 200 or scene.last.is_primary())
LOOP_FAILS = Observation('the HA loop of a replica fails, so it does not take over', lambda scene: scene.last.logs('RecursionError'),
                         SWITCHOVER_REFUSED.works)
OPEN_TO_ALL = Observation('the REST API obeys any client', lambda scene: reload_from_outside(scene) == 202,
                          lambda scene: reload_from_outside(scene) == 403)
PATRONICTL_REFUSED = Observation('patronictl cannot reach the REST API', lambda scene: leads(scene) and not reloads(scene), reloads)
ASYNCHRONOUS = Observation('/sync names no standby', lambda scene: all_stream(scene) and not is_synchronous(scene), is_synchronous)
COMMITS_HANG = Observation('commits hang', lambda scene: leads(scene) and commit(scene) is None, commits)
READ_ONLY = Observation('the primary refuses writes', lambda scene: leads(scene) and 'read-only' in commit(scene).stderr, commits)
UNPROTECTED = Observation('the node leads without a watchdog', leads,
                          lambda scene: scene.first.logs(NO_WATCHDOG) and not scene.first.has_exited() and not leads(scene))
TRUSTED = Observation('a superuser logs in without a password', lambda scene: login_without_password(scene) == '1\n',
                      lambda scene: re.search('no password supplied|no pg_hba.conf entry', login_without_password(scene)))
WRONG_ADDRESS = Observation('the address in a member key does not lead to that member',
                            lambda scene: all_stream(scene) and not all_answer(scene), all_answer)
TWO_PRIMARIES = Observation('there are two primaries', lambda scene: primaries(scene) == 2,
                            lambda scene: primaries(scene) == 1 and any(node.is_streaming() for node in scene.nodes))
NOT_LISTENING = Observation('PostgreSQL does not listen on the address', lambda scene: leads(scene) and not accepts_remote_clients(scene),
                            accepts_remote_clients)
PLAIN_HTTP = Observation('a member answers without TLS', lambda scene: scene.last.ask('GET', '/patroni')[0], uses_tls)
EMPTY_DATABASE = Observation('initdb runs instead of the restore', lambda scene: leads(scene) and scene.first.logs('running bootstrap'),
                             lambda scene: scene.first.logs('Running custom bootstrap script'))
NO_COPY = Observation('pg_basebackup does not start', lambda scene: scene.last.logs('(?i)error.* (basebackup|bootstrap from leader)'),
                      lambda scene: scene.first.sql('SELECT count(*) FROM pg_stat_progress_basebackup') == '1' or all_stream(scene))
LEFT_BEHIND = Observation('writes do not reach a replica',
                          lambda scene: all(node.sql('SELECT 1') for node in scene.nodes) and commits(scene), reaches_every_replica)
