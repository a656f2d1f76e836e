#!/usr/bin/env python3
"""patrolint reads real etcd: its API v3 plain, with TLS and with users, v2, without a server, without a majority, full,
with a learner, behind proxies.

    tests/live/suites/etcd.py

The keys and the members' answers are those of a recorded cluster.
"""
import base64
import contextlib
import json
import pathlib
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import programs
from harness.servers import (LIVE, HOST, SECRET, TARGET, USER, Certificates, Etcd, Etcd2, Recorded, Servers, binary, has_api_2,
                             patrolint, wait_for)
from harness.store_checks import RECORDED, StoreChecks

# More than patrolint may take beside what it waits for.
SLACK_SECONDS = 8


def setUpModule():
    subprocess.run([LIVE / 'setup.sh', TARGET / 'live'], check=True)
    binary()


class Proxy(socketserver.ThreadingTCPServer):
    """Passes connections on to a server, and delays what the client sends."""
    daemon_threads = True
    block_on_close = False
    request_queue_size = 64

    def __init__(self, target, delay_seconds=0):
        self.target, self.delay_seconds = (HOST, int(target.split(':')[1])), delay_seconds
        super().__init__((HOST, 0), None)
        self.host = f'{HOST}:{self.server_address[1]}'

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection(self.target) as server:
            threading.Thread(target=self.copy, args=(server, client, 0), daemon=True).start()
            self.copy(client, server, self.delay_seconds)

    @staticmethod
    def copy(source, sink, delay_seconds):
        with contextlib.suppress(OSError):
            while part := source.recv(1 << 16):
                time.sleep(delay_seconds)
                sink.sendall(part)
            sink.shutdown(socket.SHUT_WR)


def put_with_lease(etcd, key, value):
    """As Patroni writes a member's key."""
    with etcd.post('lease/grant', {'TTL': 600}) as answer:
        lease = json.load(answer)['ID']
    key, value = (base64.b64encode(text.encode()).decode() for text in (key, value))
    etcd.post('kv/put', {'key': key, 'value': value, 'lease': lease}).close()


class EtcdTest(StoreChecks, unittest.TestCase):

    def setUp(self):
        self.servers = Servers()
        self.addCleanup(self.servers.close)

    def test_by_url(self):
        etcd = Etcd(self.servers)
        url = f'etcd3://{etcd.hosts[0]}'
        self.assert_works(etcd, '--dcs', url, '--scope', 'demo')
        self.assertEqual('', self.predict('--dcs', f'{url}/service', '--scope', 'demo').stderr)
        self.assert_fails('no cluster other .*\n.*it contains demo', '--dcs', url, '--scope', 'other')
        self.assert_empty('--dcs', f'{url}/elsewhere', '--scope', 'demo')

    def test_tls(self):
        certificates = Certificates(self.servers)
        etcd = Etcd(self.servers, certificates=certificates)

        def way(**settings):
            section = {'hosts': etcd.hosts, 'protocol': 'https', **{name: str(value) for name, value in settings.items()}}
            return '--online', '-c', self.servers.configuration({'etcd3': section})
        own = {'cert': certificates.client, 'key': certificates.client_key}
        self.assert_works(etcd, *way(cacert=certificates.authority, **own))
        self.assertEqual('', self.predict(*way(**own), '--insecure').stderr)
        self.assert_fails('certificate', *way(**own))
        self.assert_fails('certificate', *way(cacert=certificates.client, **own))
        self.assert_fails('(?i)certificate', *way(cacert=certificates.authority))
        self.assert_fails('cannot use .*nowhere.crt', *way(cacert='nowhere.crt', **own))

    def test_users(self):
        etcd = Etcd(self.servers)
        for user in ('root', USER, 'stranger'):
            etcd.checked('user', 'add', f'{user}:{SECRET}')
        etcd.checked('user', 'grant-role', 'root', 'root')
        etcd.checked('role', 'add', 'reading')
        etcd.checked('role', 'grant-permission', '--prefix', 'reading', 'read', '/service/')
        etcd.checked('user', 'grant-role', USER, 'reading')
        etcd.checked('auth', 'enable')
        etcd.user = f'root:{SECRET}'

        def way(**settings):
            return '--online', '-c', self.servers.configuration({'etcd3': {'hosts': etcd.hosts, **settings}})
        self.assert_works(etcd, *way(username=USER, password=SECRET))
        self.assert_fails(f'authentication failed.*user {USER}', *way(username=USER, password=SECRET + ' not'))
        self.assert_fails('permission denied', *way(username='stranger', password=SECRET))
        self.assert_fails('user name is empty', *way())

    def test_one_server_of_three_is_down(self):
        etcd = Etcd(self.servers, count=3)
        Recorded(self.servers, RECORDED).load(etcd)
        way = '--online', '-c', self.servers.configuration(etcd.section)
        for number in range(3):
            etcd.stop(number)
            etcd.wait_for_majority()
            self.assertRegex(self.predict(*way).stderr, f'{etcd.hosts[number]}: connection refused')
            etcd.start(number)
            etcd.wait()

    def test_no_majority(self):
        etcd = Etcd(self.servers, count=3)
        Recorded(self.servers, RECORDED).load(etcd)
        way = '--online', '-c', self.servers.configuration(etcd.section), '--dcs-timeout', '3'
        etcd.stop(0)
        etcd.stop(2)
        outcome = patrolint('predict', 'switchover', *way)
        self.assertEqual(3, outcome.code, outcome.text)
        self.assertLess(outcome.seconds, 3 + SLACK_SECONDS)
        self.assertIn('no majority of its servers confirmed it', outcome.stderr)
        for number in (0, 2):
            self.assertIn(f'{etcd.hosts[number]}: connection refused', outcome.stderr)

    def test_no_server(self):
        etcd = Etcd(self.servers, count=3)
        way = '--online', '-c', self.servers.configuration(etcd.section), '--dcs-timeout', '3', '--rest-timeout', '1'
        for number in range(3):
            etcd.stop(number)
        self.assert_fails('none of 3 servers responds.*connection refused', *way)

    def test_api_2(self):
        if not has_api_2():
            self.skipTest('this etcd has no API v2')
        store = Etcd2(Etcd(self.servers))
        self.assert_works(store, '--online', '-c', self.servers.configuration(store.section))

    def test_api_2_without_a_majority(self):
        if not has_api_2():
            self.skipTest('this etcd has no API v2')
        store = Etcd2(Etcd(self.servers, count=3))
        Recorded(self.servers, RECORDED).load(store)
        store.lose_majority()
        outcome = patrolint('predict', 'switchover', '--online', '-c', self.servers.configuration(store.section))
        self.assertRegex(outcome.stderr, f'{store.etcd.hosts[0]}: it (has no etcd leader|reports that it is unhealthy)')

    def test_other_api(self):
        etcd = Etcd(self.servers)
        Recorded(self.servers, RECORDED).load(etcd)
        self.assert_empty('--online', '-c', self.servers.configuration({'etcd': {'hosts': etcd.hosts}}))

    def test_a_full_database(self):
        etcd = Etcd(self.servers, quota_bytes=1 << 20)
        Recorded(self.servers, RECORDED).load(etcd)
        while etcd.ctl('put', 'filling', stdin='x' * 100_000).returncode == 0:
            pass
        way = '-c', self.servers.configuration(etcd.section)
        self.predict('--online', *way)
        bundle = self.servers.folder / 'bundle.tar'
        subprocess.run(f'{binary()} capture -o - {way[0]} {way[1]} | zstd -qd > {bundle}', shell=True, check=True)
        told = subprocess.run(['tar', 'xOf', bundle, 'demo/dcs/servers.json'], check=True, capture_output=True).stdout
        self.assertEqual(['NOSPACE'], json.loads(told)['servers'][0]['alarms'])


class NewerEtcdTest(unittest.TestCase):
    """With the newest etcd of Debian."""
    # Further arguments of each run.
    transport = ()

    def setUp(self):
        self.servers = Servers()
        self.addCleanup(self.servers.close)

    def start(self, count=3, **options):
        etcd = Etcd(self.servers, count, programs=programs.etcd('sid'), **options)
        self.recorded = Recorded(self.servers, RECORDED).load(etcd)
        return etcd

    def way(self, section):
        return '-c', self.servers.configuration(section), *self.transport

    def check(self, section, *more):
        """The findings about the DCS servers by code, and the rules about them that were not checked."""
        report = patrolint('check', '--online', *self.way(section), '--select', 'PTL509,PTL510,PTL511,PTL512,PTL513', '--format', 'json',
                           *more).json
        return {finding['code']: finding for finding in report['findings']}, {unknown['code'] for unknown in report['unknown']}

    def captured(self, section, name, *more):
        """The files of this name in a capture."""
        archive = self.servers.folder / 'capture.tar.zst'
        archive.unlink(missing_ok=True)
        outcome = patrolint('capture', *self.way(section), '-o', archive, *more)
        # 3: a member did not answer.
        self.assertIn(outcome.code, (0, 3), outcome.text)
        subprocess.run(['tar', 'xf', archive, '--one-top-level=capture'], check=True, cwd=self.servers.folder)
        return [json.loads(path.read_text()) for path in self.servers.folder.glob(f'capture/*/dcs/{name}')]

    def statuses(self, section):
        return self.captured(section, 'servers.json')[0]['servers']

    def assert_healthy(self, section, count=3):
        self.assertEqual(({}, set()), self.check(section))
        servers = self.statuses(section)
        self.assertEqual(count, len({server['endpoint'] for server in servers}), servers)
        self.assertEqual(1, sum(server['is_leader'] for server in servers), servers)
        self.assertTrue(all(server['database_bytes'] and server['version'] for server in servers), servers)

    def fill(self, etcd):
        while etcd.ctl('put', 'filling', stdin='x' * 100_000).returncode == 0:
            pass

    def test_a_user_other_than_root(self):
        etcd = self.start(quota_bytes=1 << 20)
        etcd.require_login('read')
        self.assert_healthy(etcd.section)
        self.fill(etcd)
        self.assertIn('NOSPACE', self.check(etcd.section)[0]['PTL510']['message'])
        etcd.stop(2)
        wait_for(lambda: etcd.ctl('get', 'nothing').returncode == 0, 'a leader')
        self.assertIn('1 of 3', self.check(etcd.section)[0]['PTL511']['message'])

    def test_servers_that_get_no_credentials(self):
        etcd = self.start()
        etcd.require_login('read')
        for hosts in (etcd.hosts[:1], [host.replace(HOST, 'localhost') for host in etcd.hosts]):
            self.assert_healthy({'etcd3': {'hosts': hosts, **etcd.login}})

    def test_members_that_get_no_client_certificate(self):
        certificates = Certificates(self.servers)
        context = certificates.context(asks=True)
        context.verify_mode = ssl.CERT_REQUIRED
        etcd = Etcd(self.servers)
        members = Recorded(self.servers, RECORDED, context).load(etcd).members
        own = {'cacert': certificates.authority, 'certfile': certificates.client, 'keyfile': certificates.client_key}
        section = {**etcd.section, 'ctl': {name: str(path) for name, path in own.items()}}
        members['pg3'].shutdown()
        members['pg3'].server_close()
        report = patrolint('check', '--online', *self.way(section), '--select', 'PTL408', '--format', 'json').json
        self.assertEqual(['the REST API of pg3 does not respond, which can block a switchover to that member'],
                         [finding['message'] for finding in report['findings']])
        self.assertIn('withheld its client certificate', json.dumps(report['unknown']))

    def test_leases_without_a_majority(self):
        etcd = self.start()
        put_with_lease(etcd, '/service/demo/leader', self.recorded.keys['/service/demo/leader'])
        etcd.lose_majority()
        wait_for(lambda: 'no leader' in etcd.ctl('endpoint', 'status', '--command-timeout', '1s').stdout, 'the loss of the leader')
        findings, _ = self.check(etcd.section, '--dcs-timeout', '4')
        self.assertEqual({'PTL509', 'PTL511'}, set(findings))
        self.assertRegex(findings['PTL511']['message'], '3 of 3 .*it has no etcd leader')

    def test_many_leases_far_away(self):
        etcd = self.start()
        for number in range(90):
            put_with_lease(etcd, f'/service/c{number // 3}/members/pg{number % 3}', '{"state": "running", "role": "replica"}')
        section = {'etcd3': {'hosts': [self.servers.run(Proxy(host, .02)).host for host in etcd.hosts]}}
        dumps = self.captured(section, 'keys.json', '--all-scopes')
        # The server also has the recorded cluster.
        keys = [key for dump in dumps for path, key in dump['keys'].items() if path.startswith('/service/c')]
        # How many leases answer in their share of the time depends on the load.
        self.assertEqual((90, True), (len(keys), any(key.get('ttl_seconds') for key in keys)))

    def test_a_slow_server_is_waited_for(self):
        etcd = self.start()
        section = {'etcd3': {'hosts': [self.servers.run(Proxy(host, 1)).host for host in etcd.hosts]}}
        self.assertEqual({}, self.check(section)[0])

    def test_several_client_urls(self):
        # etcd sorts the URLs, and this one comes first.
        closed = f'http://{self.servers.closed}'
        etcd = self.start(options=lambda url: ['--advertise-client-urls', f'{closed},{url}'])
        self.assert_healthy(etcd.section)
        self.assert_healthy({'etcd3': {'hosts': etcd.hosts[:1]}})

    def test_one_client_url_for_all(self):
        etcd = self.start(options=lambda _: ['--advertise-client-urls', f'http://{self.servers.closed}'])
        self.assert_healthy(etcd.section)
        self.assertEqual(({}, {'PTL510', 'PTL511', 'PTL513'}), self.check({'etcd3': {'hosts': etcd.hosts[:1]}}))

    def test_a_learner(self):
        etcd = self.start()
        client, peer = (f'http://{HOST}:{self.servers.free_port()}' for _ in range(2))
        # etcd accepts no new member in its first seconds.
        added = wait_for(lambda: etcd.ctl('member', 'add', 'learner', '--learner', '--peer-urls', peer).stdout, 'a new member')
        finding, = self.check(etcd.section)[0].values()
        self.assertEqual(('PTL511', 'warning'), (finding['code'], finding['severity']))
        self.assertIn(f'non-voting DCS server reports an error: {peer}: it has not started yet', finding['message'])
        self.servers.start(
            [etcd.programs / 'etcd', '--name', 'learner', '--data-dir', etcd.folder / 'learner', '--listen-client-urls', client,
             '--advertise-client-urls', client, '--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer, '--enable-v2=true',
             '--initial-cluster', added.split('ETCD_INITIAL_CLUSTER="')[1].split('"')[0], '--initial-cluster-state', 'existing'],
            etcd.folder / 'learner.log')
        wait_for(lambda: client in etcd.ctl('member', 'list').stdout, 'the learner')
        self.assert_healthy(etcd.section, 4)
        store = Etcd2(etcd)
        self.recorded.load(store)
        if not self.transport:
            self.assertEqual(({}, set()), self.check(store.section))
        etcd.require_login('read')
        self.assert_healthy({'etcd3': {'hosts': [client.split('://')[1], *etcd.hosts], **etcd.login}}, 4)

    def test_proxies(self):
        etcd = self.start()
        hosts = [self.servers.run(Proxy(host)).host for host in etcd.hosts[:2]]
        self.assertEqual(({}, {'PTL510', 'PTL511', 'PTL513'}), self.check({'etcd3': {'hosts': hosts, 'use_proxies': True}}))
        finding, = self.check({'etcd3': {'hosts': [self.servers.closed, hosts[0]], 'use_proxies': True}})[0].values()
        self.assertEqual(('PTL511', 'warning'), (finding['code'], finding['severity']))
        self.assert_healthy({'etcd3': {'hosts': etcd.hosts, 'use_proxies': True}})

    def assert_requires_grpc(self, section, reason):
        outcome = patrolint('check', '--online', *self.way(section), '--select', 'PTL511', '--rest-timeout', '1')
        if self.transport:
            self.assertEqual((0, ''), (outcome.code, outcome.stderr), outcome.text)
        else:
            self.assertEqual(2, outcome.code)
            self.assertRegex(outcome.stderr, reason)

    def test_a_client_certificate_with_a_common_name(self):
        certificates = Certificates(self.servers)
        etcd = self.start(1, certificates=certificates)
        etcd.require_login('read')
        own = {'cacert': certificates.authority, 'cert': certificates.client, 'key': certificates.client_key}
        section = {'hosts': etcd.hosts, 'protocol': 'https', **etcd.login, **{name: str(path) for name, path in own.items()}}
        self.assert_requires_grpc({'etcd3': section}, 'common name.*--grpc')

    def test_the_gateway_is_off(self):
        self.assert_requires_grpc(self.start(1, options=lambda _: ['--enable-grpc-gateway=false']).section, 'gateway is off.*--grpc')

    def test_a_grpc_proxy(self):
        etcd = self.start()
        host = f'{HOST}:{self.servers.free_port()}'
        self.servers.start([etcd.programs / 'etcd', 'grpc-proxy', 'start', '--endpoints', ','.join(etcd.hosts), '--listen-addr', host,
                            '--data-dir', etcd.folder / 'proxy'], etcd.folder / 'proxy.log')
        ask = [etcd.programs / 'etcdctl', '--endpoints', host, 'get', 'nothing']
        wait_for(lambda: subprocess.run(ask, capture_output=True).returncode == 0, 'the proxy')
        self.assert_requires_grpc({'etcd3': {'host': host}}, 'cannot read the cluster')

    def test_a_large_range(self):
        etcd = self.start(1)
        for number in range(6):
            etcd.put(f'/service/demo/large{number}', 'x' * 1_000_000)
        outcome = patrolint('check', '--online', *self.way(etcd.section), '--select', 'PTL511', '--rest-timeout', '1')
        self.assertRegex(outcome.stderr, 'larger than 4 MiB' if self.transport else '^$')


if __name__ == '__main__':
    unittest.main()
