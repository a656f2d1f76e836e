"""The cluster is healthy after the switchover, but the clients do not reach the new leader."""
import json
import os
import re
import socket

from harness.runner import expect
from harness.servers import SECRET, binary
from harness.stage import WRITE, holds_for
from suites.hazard_lab.hazard import Planted, guarantees_of, hazards_of
from suites.hazard_lab.systemd import Unit, systemctl

hazard = hazards_of('clients')
guarantee = guarantees_of('clients')
HAPROXY = """global
    maxconn 100
    stats socket {socket} level admin

defaults
    mode tcp
    log stdout format raw local0
    timeout connect 2s
    timeout client 30m
    timeout server 30m
    timeout check 5s

listen statistics
    bind {address}:{statistics}
    mode http
    stats uri /

listen primary
    bind {address}:{port}
    balance first
    option httpchk GET {endpoint}
    http-check expect {expect}
    default-server {timing} rise 1 {on_down}
{servers}
"""
PGBOUNCER = """[databases]
postgres = {target}

[pgbouncer]
listen_addr = {address}
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {users}
"""


class Proxy:
    """A program between the clients and the cluster."""

    def __init__(self, stage, file):
        self.stage, self.file = stage, stage.shared / file
        self.log = stage.folder / f'{self.file.stem}-{stage.rounds}.log'
        self.address, self.port = stage.network.address, stage.servers.free_port()
        self.dsn = f'host={self.address} port={self.port} user=postgres dbname=postgres'

    def run(self, text, command):
        self.file.write_text(text)
        unit = Unit(self.stage, self.file.stem, self.log, Type='notify', KillMode='mixed', ExecStart=f'{command} {self.file}')
        systemctl('restart', unit.name)
        self.stage.wait(lambda: not self.stage.write_error(self.dsn))


class HAProxy(Proxy):
    def __init__(self, stage, **mistakes):
        super().__init__(stage, 'haproxy.cfg')
        self.socket, self.statistics = stage.shared / f'haproxy-{self.port}.sock', stage.servers.free_port()
        self.configure(**mistakes)

    def set_candidate(self, state):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(self.socket))
            connection.sendall(f'set server primary/{self.stage.replica.name} state {state}\n'.encode())
            connection.recv(100)

    def configure(self, candidate='{0}:5432 check port 8008', **mistakes):
        primary, replica = self.stage.primary, self.stage.replica
        servers = [f'    server {primary.name} {primary.address}:5432 check port 8008']
        if candidate:
            servers.append(f'    server {replica.name} {candidate.format(replica.address)}')
        values = {'endpoint': '/primary', 'expect': 'status 200', 'timing': 'inter 500ms fall 2',
                  'on_down': 'on-marked-down shutdown-sessions', 'socket': self.socket, 'statistics': self.statistics, **mistakes}
        self.run(HAPROXY.format(address=self.address, port=self.port, servers='\n'.join(servers), **values), 'haproxy -Ws -f')


class PgBouncer(Proxy):
    def __init__(self, stage, target):
        super().__init__(stage, 'pgbouncer.ini')
        self.configure(target)

    def configure(self, target):
        users = self.stage.shared / 'userlist.txt'
        users.write_text(f'"postgres" "{SECRET}"\n')
        self.run(PGBOUNCER.format(address=self.address, port=self.port, users=users, target=target), 'pgbouncer')


def cut_off(stage, dsn, reason, repair, inputs):
    """`dsn` returns the clients' connection string."""
    def harm():
        """clients that cannot write to a healthy cluster"""
        return stage.replica.leads() and not stage.ailment() and re.search(reason, stage.write_error(dsn()))
    return Planted(holds_for(3, harm), repair, lambda: not stage.write_error(dsn()), inputs)


def behind_haproxy(stage, reason, **mistakes):
    proxy = HAProxy(stage, **mistakes)
    return cut_off(stage, lambda: proxy.dsn, reason, proxy.configure, lambda: [proxy.file])


@hazard('PTL750', by_hand='add `server pg')
def haproxy_without_candidate(stage):
    """HAProxy has no server line for the candidate."""
    return behind_haproxy(stage, 'closed the connection', candidate=None)


@hazard('PTL752', by_hand='GET /primary')
def haproxy_wrong_endpoint(stage):
    """HAProxy asks /health, which replicas answer with 200, too."""
    return behind_haproxy(stage, 'read-only', endpoint='/health')


@hazard('PTL755', by_hand='check port 8008')
def haproxy_wrong_check_port(stage):
    """HAProxy checks the candidate on a port where Patroni does not listen."""
    return behind_haproxy(stage, 'closed the connection', candidate='{0}:5432 check port 8009')


@hazard('PTL763', by_hand='to .*:5432')
def haproxy_wrong_server_port(stage):
    """HAProxy sends the candidate's clients to a port where PostgreSQL does not listen."""
    return behind_haproxy(stage, 'closed the connection', candidate='{0}:5433 check port 8008')


@hazard('PTL752', by_hand='expect status 200')
def haproxy_wrong_status(stage):
    """HAProxy also accepts the status 503, with which a replica answers."""
    return behind_haproxy(stage, 'read-only', expect='status 200,503')


@hazard('PTL758', by_hand='on-marked-down shutdown-sessions')
def haproxy_keeps_sessions(stage):
    """A client reconnects to the former leader before HAProxy marks it as down, and HAProxy leaves that session open."""
    timing = 'inter 1s fall 10'
    proxy = HAProxy(stage, timing=timing, on_down='')
    client = stage.client_of('sh', '-c', f'while :; do while echo "{WRITE};"; do sleep .2; done | psql -X "$0"; done', proxy.dsn)

    def ends_with(answer):
        def condition():
            is_down = re.search(rf'Server primary/{stage.primary.name} is DOWN', proxy.log.read_text())
            return is_down and answer in client.log.read_text().rstrip().rpartition('\n')[2]
        return holds_for(3, condition)
    return Planted(ends_with('read-only'), lambda: proxy.configure(timing=timing), ends_with('INSERT 0 1'), lambda: [proxy.file])


@hazard('PTL767', by_hand='follows the leader')
def pgbouncer_fixed_to_leader(stage):
    """PgBouncer connects to the address of the present leader."""
    proxy, pooler = HAProxy(stage), PgBouncer(stage, f'host={stage.primary.address} port=5432')
    return cut_off(stage, lambda: pooler.dsn, 'read-only', lambda: pooler.configure(f'host={proxy.address} port={proxy.port}'),
                   lambda: [pooler.file])


def connecting_to(stage, *members):
    def dsn(members):
        return f'host={",".join(member.address for member in members)} user=postgres dbname=postgres'
    versions = [dsn(members)]
    return cut_off(stage, lambda: versions[-1], 'read-only',
                   lambda: versions.append(f'{dsn(stage.members)} target_session_attrs=read-write'),
                   lambda: ['--client-dsn', f'{versions[-1]} password={SECRET}'])


@hazard('PTL790', by_hand='target_session_attrs=read-write')
def dsn_fixed_to_leader(stage):
    """The clients connect to the address of the present leader."""
    return connecting_to(stage, stage.primary)


@hazard('PTL790', by_hand='target_session_attrs=read-write')
def dsn_takes_any_member(stage):
    """The clients name all members, but do not ask for one that accepts writes."""
    return connecting_to(stage, stage.primary, stage.replica)


@hazard('PTL775', members=3, by_hand='at the leader')
def dsn_on_replica(stage):
    """The clients connect to a replica that is not the candidate."""
    return connecting_to(stage, stage.members[2])


@hazard('PTL794', by_hand='state ready')
def haproxy_candidate_in_maint(stage):
    """Somebody disabled the candidate through HAProxy's socket."""
    proxy = HAProxy(stage)
    proxy.set_candidate('maint')
    return cut_off(stage, lambda: proxy.dsn, 'closed the connection', lambda: proxy.set_candidate('ready'), lambda: [proxy.file])


@guarantee()
def options_of_a_site(stage):
    """The first run prints the site's file. With it, a plan shows all claims that need no ssh, and reads HAProxy's statistics page."""
    stage.boot()
    proxy, file = HAProxy(stage), stage.primary.make(stage.shared / 'patrolint') / 'site.yml'

    def plan():
        variables = {'XDG_CONFIG_HOME': str(stage.shared)}
        return stage.online('plan', 'switchover', '--strict', '--json', trust=None, variables=variables)
    first = plan()
    expect(first.code == 3 and str(file) in first.stderr, f'the first run: {first.text}')
    printed = re.search(r'clusters:\n( .*\n)+', first.stderr)[0]
    file.write_text(f'{printed}    client_dsn: {proxy.dsn} password={SECRET}\n    proxies: [{proxy.file}]\n')
    full = plan()
    unshown = [claim['evidence'] for claim in full.json['claims'] if claim['standing'] not in ('shown', 'not_applicable')]
    needs_ssh = f'add --ssh to see if {stage.replica.name} has a pre_promote script'
    expect(full.code == 0 and unshown == [needs_ssh], f'the full check: {json.dumps(full.json)}')
    proxy.set_candidate('drain')
    proxy.socket.unlink()
    expect('PTL794' in plan().stdout, 'the statistics page was not read')


@guarantee()
def passwords_of_clients(stage):
    """No untrusted server behind the proxy gets the clients' password. A script lacks it, and then changes nothing."""
    stage.boot()
    proxy = HAProxy(stage)
    way = 'plan', 'switchover', '--online', proxy.file, '--client-dsn', f'{proxy.dsn} password={SECRET}'
    untrusted = stage.online(*way, '--no-sql', '--json', trust=None)
    expect(untrusted.code == 3 and f'--sql-trust {stage.replica.address}' in untrusted.stdout, untrusted.text)
    script = stage.shared / 'plan.sh'
    stage.online(*way, '-o', f'sh={script}')
    variables = {'PLAN_PATIENCE': '3', 'PLAN_HOOK': 'true', 'PATH': f'{os.path.dirname(binary())}:{stage.environment}/bin:/usr/bin:/bin'}
    stopped = stage.run_on(stage.primary, 'sh', script, '--execute', variables=variables)
    expect('STOPPED at step 1' in stopped.stderr and stage.primary.leads(), stopped.text)
    variables.update(PGPASSWORD=SECRET, PLAN_PATIENCE='30')
    done = stage.run_on(stage.primary, 'sh', script, '--execute', variables=variables)
    expect('Done.' in done.stdout and stage.replica.leads() and not stage.write_error(proxy.dsn), done.text)
