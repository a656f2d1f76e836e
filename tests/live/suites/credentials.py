#!/usr/bin/env python3
"""Who receives passwords, tokens and certificates: servers that the configuration names, and those that such a server named over
verified TLS. All others are queried without, and patrolint reports it.

    tests/live/suites/credentials.py
"""
import base64
import json
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.servers import (LIVE, HOST, SECRET, TARGET, USER, Certificates, Etcd, Recorded, Servers, binary, patrolint, respond)

RECORDED = 'async-415-3n'
BASIC = 'Basic ' + base64.b64encode(f'{USER}:{SECRET}'.encode()).decode()
WITHHELD = 'members were queried without the client certificate'


def setUpModule():
    subprocess.run([LIVE / 'setup.sh', TARGET / 'live'], check=True)
    binary()


class CredentialsTest(unittest.TestCase):

    def setUp(self):
        self.servers = self.enterContext(Servers())
        self.certificates = Certificates(self.servers)
        self.own = {'certfile': str(self.certificates.client), 'keyfile': str(self.certificates.client_key),
                    'cacert': str(self.certificates.authority)}

    def predict(self, section, **more):
        outcome = patrolint('predict', 'switchover', '--candidate', 'pg2', '--online', '-c',
                            self.servers.configuration(section, **more), '--format', 'json')
        self.assertEqual('accepted', outcome.json['verdict'], outcome.text)
        return outcome

    def test_members_receive_no_password(self):
        store = Etcd(self.servers)
        recorded = Recorded(self.servers, RECORDED).load(store)
        self.assertEqual('', self.predict(store.section).stderr)
        for member in recorded.members.values():
            self.assertTrue(member.heads)
            self.assertNotIn('authorization', ''.join(member.heads).lower())

    def test_a_certificate_is_for_members_that_a_verified_dcs_names(self):
        etcd_own = {'protocol': 'https', 'cacert': self.own['cacert'], 'cert': self.own['certfile'], 'key': self.own['keyfile']}
        for certificates, more, clients, told in (
                (None, {}, set(), WITHHELD),
                (self.certificates, etcd_own, {'client'}, '^$')):
            with self.subTest(told):
                store = Etcd(self.servers, certificates=certificates)
                recorded = Recorded(self.servers, RECORDED, self.certificates.context(asks=True)).load(store)
                outcome = self.predict({'etcd3': {'hosts': store.hosts, **more}}, ctl=self.own)
                self.assertRegex(outcome.stderr, told)
                self.assertEqual(clients, {name for member in recorded.members.values() for name in member.clients})

    def test_a_certificate_is_for_the_own_member(self):
        store = Etcd(self.servers)
        recorded = Recorded(self.servers, RECORDED, self.certificates.context(asks=True)).load(store)
        own_rest = {'connect_address': recorded.members['pg1'].url.split('://')[1], 'certfile': 'pg1.crt'}
        self.predict(store.section, ctl=self.own, restapi=own_rest)
        self.assertEqual([True, False, False], [bool(recorded.members[name].clients) for name in ('pg1', 'pg2', 'pg3')])

    def test_a_certificate_that_is_its_own_authority(self):
        """As `openssl req -x509` makes it: Patroni's client accepts it from a server if it is configured as the authority."""
        store = Etcd(self.servers)
        itself = self.certificates.itself()
        recorded = Recorded(self.servers, RECORDED, self.certificates.context(itself)).load(store)
        self.assertEqual('', self.predict(store.section, ctl={'cacert': str(itself[0])}).stderr)
        self.assertTrue(all(member.requests for member in recorded.members.values()))

    def test_servers_that_a_dcs_lists(self):
        """Servers in the answer of one that is read without TLS, and in its redirection."""
        stranger = self.servers.serve(lambda connection, _: respond(connection, 200, b'{}'))

        def listing(connection, path):
            members = {'members': [{'name': 'e1', 'clientURLs': [stranger.url]}]}
            versions = {'etcdserver': '3.5.9', 'etcdcluster': '3.5.0'}
            answer = versions if path == '/version' else {'token': SECRET} if path.endswith('/authenticate') else members
            status = 307 if path.endswith('/range') else 200
            respond(connection, status, json.dumps(answer).encode(), f'Location: {stranger.url}/')
        listed = self.servers.serve(listing)
        for section in ('etcd', 'etcd3'):
            with self.subTest(section):
                stranger.heads.clear()
                listed.heads.clear()
                way = self.servers.configuration(
                    {section: {'hosts': [f'{HOST}:{listed.port}'], 'username': USER, 'password': SECRET}})
                patrolint('check', '--online', '-c', way, '--rest-timeout', '1')
                self.assertIn('authorization: ', ''.join(listed.heads).lower())
                self.assertTrue(stranger.heads)
                self.assertNotIn('authorization', ''.join(stranger.heads).lower())
                self.assertFalse([head for head in stranger.heads if 'authenticate' in head])


if __name__ == '__main__':
    unittest.main()
