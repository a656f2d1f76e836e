#!/usr/bin/env python3
"""patrolint reads real Consul wherever patronictl does, and says what ACLs hide and which servers are down.

    tests/live/suites/consul.py

Most tests put the keys of a recorded cluster into Consul; the last one runs Patroni. tests/input/servers/consul.rs has what only newer
releases of Consul answer.
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import consul_outputs, lab
from harness.health import problems
from harness.servers import HOST, Certificates, Recorded, Servers, binary, patrolint, wait_for
from harness.store_checks import StoreChecks
from harness.stores.consul import Consul

RELEASE = '4.1.5'
HEALTHY = 'sync-415-3n'
READ_KEYS = 'key_prefix "service/demo/" { policy = "read" }\n'
READ_NODES = 'node_prefix "" { policy = "read" }\n'
READ_HEALTH = 'operator = "read"\n'


def setUpModule():
    binary()
    for name in [name for name in os.environ if name.startswith('CONSUL_')]:
        del os.environ[name]


class ConsulTest(unittest.TestCase):
    """One Consul for all tests of a class."""
    count = 3

    @classmethod
    def setUpClass(cls):
        cls.servers = cls.enterClassContext(Servers())
        cls.consul = Consul(cls.servers, cls.count)

    def configuration(self, section):
        """As patronictl's, so that no member is known without the DCS."""
        path = self.servers.folder / 'patronictl.yaml'
        path.write_text(json.dumps({'scope': 'demo', 'consul': section}, default=str))
        return path

    def section(self, rules, agent=None):
        return {'host': (agent or self.consul.agent).host, 'token': self.consul.token_with(rules)}

    def patronictl(self, section, *arguments, **variables):
        """The role of each member that `patronictl list` shows; `None` if it fails."""
        command = [lab.environment(RELEASE) / 'bin' / 'patronictl', '-c', self.configuration(section), *arguments, 'list', '-f', 'json']
        ran = subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True, timeout=120, check=False)
        return None if ran.returncode else {row['Member']: row['Role'] for row in json.loads(ran.stdout)}

    def check(self, section, *arguments, **variables):
        with mock.patch.dict(os.environ, variables):
            outcome = patrolint('check', '--online', '-c', self.configuration(section), '--format', 'json', *arguments)
        for token in filter(None, (section.get('token'), variables.get('CONSUL_HTTP_TOKEN'))):
            self.assertNotIn(token, outcome.text)
        return outcome

    def assert_both_read(self, section, *arguments, **variables):
        self.assertIn('Leader', (self.patronictl(section, *arguments, **variables) or {}).values())
        outcome = self.check(section, *arguments, **variables)
        self.assertEqual((0, ''), (outcome.code, outcome.stderr), outcome.stdout and problems(outcome.json))
        self.assertEqual([], severities(outcome, 'PTL505', 'PTL509', 'PTL511'))

    def assert_neither_reads(self, reason, section, **variables):
        self.assertFalse(self.patronictl(section, **variables))
        outcome = self.check(section, **variables)
        self.assertEqual(2, outcome.code, outcome.text)
        self.assertRegex(' '.join(outcome.stderr.split()), reason)
        self.assertNotIn('contains no cluster', outcome.stderr)


def severities(outcome, *codes):
    return [finding['severity'] for finding in outcome.json['findings'] if finding['code'] in codes]


def errors(outcome):
    return [finding['code'] for finding in outcome.json['findings'] if finding['severity'] == 'error']


class Connections(StoreChecks, ConsulTest):
    count = 1

    def setUp(self):
        self.consul.delete('/service/demo/', recurse=True)
        self.recorded = Recorded(self.servers, HEALTHY).load(self.consul)
        self.host, self.token = self.consul.agent.host, self.consul.token

    def test_every_command_reads_and_nothing_is_written(self):
        self.assert_works(self.consul, '--online', '-c', self.configuration(self.section(READ_KEYS)))

    def test_another_scope(self):
        outcome = self.check(self.consul.section['consul'], '--scope', 'other')
        self.assertRegex(outcome.stderr, 'no cluster other .*\n.*it contains demo')

    def test_no_token_or_a_wrong_one(self):
        self.assert_neither_reads('without a token; set consul.token or CONSUL_HTTP_TOKEN', {'host': self.host})
        self.assert_neither_reads('ACL not found', {'host': self.host, 'token': '6f1c3a52-0d1e-4c59-9a3b-000000000001'})
        self.assert_neither_reads('may not read keys below service/demo/', self.section('key_prefix "apps/" { policy = "read" }'))

    def test_a_token_that_may_not_read_some_keys(self):
        leader = self.recorded.keys['/service/demo/leader']
        for hidden in ('leader', 'config', 'sync', 'failover', 'status', 'members/', f'members/{leader}', 'members/pg2'):
            with self.subTest(hidden):
                section = self.section(READ_KEYS + f'key_prefix "service/demo/{hidden}" {{ policy = "deny" }}')
                outcome = self.check(section)
                self.assertEqual(([], ['warning']), (errors(outcome), severities(outcome, 'PTL505')), problems(outcome.json))
                self.assertRegex(outcome.stderr, f'may not read (keys below )?service/demo/{hidden}')
                nagios = patrolint('check', '--online', '-c', self.configuration(section), '--format', 'nagios')
                self.assertIn(nagios.code, (1, 3), nagios.text)
                if hidden == 'leader':
                    self.assertNotIn('Leader', self.patronictl(section).values())

    def test_all_scopes_with_a_token_for_one(self):
        self.assertEqual(['warning'], severities(self.check(self.section(READ_KEYS), '--all-scopes'), 'PTL505'))
        self.assertEqual([], severities(self.check(self.consul.section['consul'], '--all-scopes'), 'PTL505'))

    def test_the_token_of_the_shell(self):
        useless = self.consul.token_with(READ_NODES)
        self.assert_both_read({'host': self.host}, CONSUL_HTTP_TOKEN=self.token)
        self.assert_both_read({'host': self.host}, '--dcs-url', f'consul://{self.host}', CONSUL_HTTP_TOKEN=self.token)
        self.assert_both_read({'host': self.host, 'token': self.token}, CONSUL_HTTP_TOKEN=useless)
        self.assert_neither_reads('may not read', {'host': self.host, 'token': useless}, CONSUL_HTTP_TOKEN=self.token)
        file = self.servers.folder / 'token'
        file.write_text(self.token)
        self.assert_neither_reads('without a token', {'host': self.host}, CONSUL_HTTP_TOKEN_FILE=str(file))

    def test_the_address_of_the_shell(self):
        stranger = self.servers.serve(lambda *_: None)
        for address in (self.host, f'http://{self.host}'):
            self.assert_both_read({'token': self.token}, CONSUL_HTTP_ADDR=address)
        for section in ({'host': self.host}, {'url': f'http://{self.host}'}, {'port': self.consul.agent.ports['http']}):
            self.assert_both_read({**section, 'token': self.token}, CONSUL_HTTP_ADDR=stranger.url)
        self.assertEqual([], stranger.requests)
        self.assert_neither_reads('CONSUL_HTTP_ADDR is not a valid host:port', {'token': self.token}, CONSUL_HTTP_ADDR=f'{HOST}:x')

    def test_tls(self):
        certificates = Certificates(self.servers)
        agent = self.consul.client('tls', certificates)
        self.addCleanup(agent.stop)
        url, token, cacert = {'url': agent.secure_url}, {'token': self.token}, {'cacert': certificates.authority}
        host = {'host': agent.secure_url.removeprefix('https://')}
        self.assert_both_read(url | token | cacert)
        self.assert_both_read(url | token | {'ca_cert': certificates.authority})
        self.assert_both_read(host | token | {'scheme': 'https', 'verify': False})
        self.assert_both_read(host | token | cacert, CONSUL_HTTP_SSL='True')
        self.assert_both_read(token, CONSUL_HTTP_ADDR=agent.secure_url, CONSUL_HTTP_SSL_VERIFY='false')
        self.assert_both_read({'host': agent.host, 'scheme': 'http'} | token, CONSUL_HTTP_SSL='true')
        self.assert_neither_reads('certificate', url | token, CONSUL_CACERT=str(certificates.authority))
        self.assert_neither_reads('certificate', url | token | {'verify': True}, CONSUL_HTTP_SSL_VERIFY='false')
        self.assert_neither_reads('certificate', url | token | {'verify': False, 'cacert': certificates.itself()[0]})

    def test_client_certificates(self):
        certificates = Certificates(self.servers)
        agent = self.consul.client('mutual-tls', certificates, verify_incoming_https=True)
        self.addCleanup(agent.stop)
        section = {'url': agent.secure_url, 'token': self.token, 'cacert': certificates.authority}
        both = certificates.path('both.pem')
        both.write_text(certificates.client.read_text() + certificates.client_key.read_text())
        self.assert_both_read(section | {'cert': certificates.client, 'key': certificates.client_key})
        self.assert_both_read(section | {'cert': both})
        self.assert_neither_reads('(?i)certificate|connection', section)

    def test_two_datacenters(self):
        other = Consul(self.servers, 1, 'dc2', primary=self.consul)
        self.addCleanup(other.agent.stop)
        wait_for(lambda: other.agent.request('GET', 'kv/service/demo/leader?dc=dc1', token=self.token)[0] == 200, 'the other datacenter')
        section = self.section(READ_KEYS + READ_NODES, other.agent)
        self.assert_both_read(section | {'dc': 'dc1'})
        quorum = patrolint('quorum', '--online', '-c', self.configuration(section | {'dc': 'dc1'}), '--format', 'json', '-v')
        self.assertNotIn(other.agent.raft_address, quorum.text)
        self.assertEqual({}, self.patronictl(section))
        self.assertIn('PTL495', self.check(section).stdout)
        self.assert_neither_reads('No path to datacenter', section | {'dc': 'dc3'})


class DeadServers(ConsulTest):

    def test_one_server_and_then_the_majority(self):
        Recorded(self.servers, HEALTHY).load(self.consul)
        client = self.consul.client('client')
        operator, gossip, blind = (self.section(READ_KEYS + more, client) for more in (READ_HEALTH, READ_NODES, ''))
        on_server = blind | {'host': self.consul.agent.host}
        for section in (operator, gossip, blind, on_server, blind | {'consistency': 'stale'}):
            self.assert_both_read(section)

        victim = consul_outputs.stop_follower(self.consul)
        wait_for(lambda: 'failed' in client.cli('members').stdout, 'the gossip')
        for section in (operator, gossip):
            self.assertTrue(self.patronictl(section))
            outcome = self.check(section)
            self.assertEqual(['warning'], severities(outcome, 'PTL511'), problems(outcome.json))
            self.assertIn(f'{victim.raft_address}: it does not answer', outcome.stderr)
        outcome = self.check(blind)
        self.assertEqual([], severities(outcome, 'PTL511'))
        self.assertIn('the token may not read the health', outcome.text)

        self.consul.lose_majority()
        # patronictl asks for a consistent read, whatever the configuration says.
        self.assertIsNone(self.patronictl(on_server | {'consistency': 'stale'}))
        wait_for(lambda: client.cli('members').stdout.count('failed') == 2, 'the gossip')
        for section in (operator, gossip, blind, on_server):
            outcome = self.check(section)
            self.assertEqual(['error'], severities(outcome, 'PTL511'), problems(outcome.json))
            self.assertEqual(['warning'], severities(outcome, 'PTL505', 'PTL509'), problems(outcome.json))
        self.assertEqual(2, patrolint('check', '--online', '-c', self.configuration(blind), '--format', 'nagios').code)
        self.assertEqual(3, patrolint('predict', 'switchover', '--online', '-c', self.configuration(blind)).code)


class RealCluster(ConsulTest):

    def test_each_dump_gives_the_verdict_of_the_live_cluster(self):
        cluster = lab.Lab(self.servers, RELEASE, mode='on', store=self.consul)
        consul_outputs.add_other_keys(self.consul)
        folder = self.servers.folder

        def verdicts(*source):
            check = patrolint('check', '--format', 'json', *source)
            switchovers = [patrolint('predict', 'switchover', '--candidate', name, '--format', 'json', *source) for name in cluster.nodes]
            return problems(check.json), [outcome.json['verdict'] for outcome in switchovers]

        def save(texts):
            for name, text in texts.items():
                (folder / name).write_text(text)
            return [folder / name for name in texts]

        live = '--online', '-c', self.configuration(self.section(READ_KEYS + READ_HEALTH))
        answers = save({f'{name}.json': node.ask('GET', '/patroni')[1] for name, node in cluster.nodes.items()})
        expected = verdicts(*live)
        self.assertEqual([], expected[0])
        dumps = save(consul_outputs.dumps(self.consul.agent))
        for dump in dumps:
            self.assertEqual(expected, verdicts(dump, *answers), dump.name)

        consul_outputs.stop_follower(self.consul)
        self.assertEqual(['warning'], severities(patrolint('check', '--format', 'json', *live), 'PTL511'))
        lists = consul_outputs.server_lists(self.consul.agent)
        for path in save({name: lists[name] for name in ('members.txt', 'members-detailed.txt', 'api-autopilot-health.json')}):
            self.assertEqual(['warning'], severities(patrolint('check', '--format', 'json', dumps[0], path), 'PTL511'), path.name)
        for node in cluster.nodes.values():
            node.kill()


if __name__ == '__main__':
    unittest.main()
