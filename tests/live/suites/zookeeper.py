#!/usr/bin/env python3
"""patrolint reads real ZooKeeper: plain, below a path, with ACLs, SASL and TLS, without a server or a majority.

    tests/live/suites/zookeeper.py

Needs Java and ZooKeeper as Debian's packages zookeeperd and libnetty-java install them. The keys and the members' answers are
those of a recorded cluster.
"""
import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import threading
import unittest
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import full
from harness.servers import HOST, SECRET, USER, Certificates, Recorded, Servers, patrolint, wait_for
from harness.store_checks import RECORDED, StoreChecks
from harness.stores.zookeeper import ZooKeeper, need_kazoo


def setUpModule():
    full.build()
    need_kazoo()


class ZooKeeperTest(StoreChecks, unittest.TestCase):

    def setUp(self):
        self.servers = Servers()
        self.enterContext(self.servers)

    def way(self, **settings):
        return '--online', '-c', self.servers.configuration({'zookeeper': settings})

    def captured(self, *way):
        """The files of a capture by name."""
        bundle = self.servers.folder / 'bundle.tar.zst'
        outcome = patrolint('capture', '-o', bundle, *(word for word in way if word != '--online'))
        self.assertIn(outcome.code, (0, 3), outcome.text)
        plain = bundle.with_suffix('')
        subprocess.run(['zstd', '-qdf', bundle, '-o', plain], check=True)
        listed = subprocess.run(['tar', 'tf', plain], check=True, capture_output=True, text=True).stdout.split()
        return {name: subprocess.run(['tar', 'xOf', plain, name], check=True, capture_output=True, text=True).stdout
                for name in listed}

    def test_plain(self):
        zookeeper = ZooKeeper(self.servers, settings={'4lw.commands.whitelist': 'srvr,dump'})
        way = self.way(hosts=zookeeper.hosts)
        self.assert_works(zookeeper, *way)
        self.assertEqual('', self.predict('--dcs', f'zookeeper://{zookeeper.hosts[0]}/service', '--scope', 'demo').stderr)
        self.assert_fails('no cluster other .*\n.*it contains demo', *way, '--scope', 'other')
        files = self.captured(*way)
        keys = json.loads(files['demo/dcs/keys.json'])
        stats = {path: stat for path, _, stat in zookeeper.walk()}
        self.assertEqual(set(keys['keys']), {path for path in stats if path.startswith('/service/demo/')} - {'/service/demo/members'})
        for path, key in keys['keys'].items():
            owner = stats[path].ephemeralOwner
            self.assertEqual((stats[path].mzxid, str(owner) if owner else None), (key['revision'], key.get('lease')))
        server, = json.loads(files['demo/dcs/servers.json'])['servers']
        self.assertRegex(server['version'], r'^3\.\d+\.\d+$')
        self.assertEqual((True, None), (server['is_leader'], server['error']))
        # Sessions of ours are closed, not left to end some time.
        sessions = [line for line in zookeeper.ask(0, 'dump').splitlines() if line.startswith('0x')]
        self.assertEqual(len(zookeeper.clients), len(set(sessions)), zookeeper.ask(0, 'dump'))

    def test_a_refused_word_is_no_fault(self):
        zookeeper = ZooKeeper(self.servers, settings={'4lw.commands.whitelist': 'srvr'})
        Recorded(self.servers, RECORDED).load(zookeeper)
        # What another ZooKeeper says instead.
        self.assertIn('not in the whitelist', zookeeper.ask(0, 'stat'))
        self.assertEqual('', self.predict(*self.way(hosts=zookeeper.hosts)).stderr)

    def test_below_a_path(self):
        zookeeper = ZooKeeper(self.servers)
        client = zookeeper.client()
        client.create('/below/that', makepath=True)
        client.chroot = '/below/that'
        Recorded(self.servers, RECORDED).load(zookeeper)
        host, = zookeeper.hosts
        self.assertEqual('', self.predict(*self.way(hosts=[f'{host}/below/that'])).stderr)
        self.assert_empty(*self.way(hosts=[host]))

    def test_acl(self):
        from kazoo.security import make_digest_acl
        zookeeper = ZooKeeper(self.servers)
        zookeeper.client(default_acl=[make_digest_acl(USER, SECRET, all=True)], auth_data=[('digest', f'{USER}:{SECRET}')])
        Recorded(self.servers, RECORDED).load(zookeeper)
        self.assertEqual('', self.predict(*self.way(hosts=zookeeper.hosts, auth_data={'digest': f'{USER}:{SECRET}'})).stderr)
        self.assert_fails('/service/demo.*not authorized', *self.way(hosts=zookeeper.hosts))
        self.assert_fails('/service/demo.*not authorized', *self.way(hosts=zookeeper.hosts, auth_data={'digest': f'{USER}:not'}))

    def test_sasl(self):
        login = self.servers.folder / 'jaas.conf'
        login.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required '
                         f'user_{USER}="{SECRET}"; }};\n')
        zookeeper = ZooKeeper(self.servers, java=[f'-Djava.security.auth.login.config={login}'], settings={
            'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'})
        from kazoo.security import make_acl
        zookeeper.client(default_acl=[make_acl('sasl', USER, all=True), make_acl('world', 'anyone', create=True)])
        Recorded(self.servers, RECORDED).load(zookeeper)
        self.assertEqual('', self.predict(*self.way(hosts=zookeeper.hosts, auth_data={'sasl': f'{USER}:{SECRET}'})).stderr)
        self.assert_fails('/service/demo.*not authorized', *self.way(hosts=zookeeper.hosts))
        self.assert_fails('authentication failed|a session', *self.way(hosts=zookeeper.hosts, auth_data={'sasl': f'{USER}:not'}))

    def test_tls(self):
        certificates = Certificates(self.servers)
        zookeeper = ZooKeeper(self.servers, certificates=certificates)
        Recorded(self.servers, RECORDED).load(zookeeper)

        def way(hosts=zookeeper.secure_hosts, **settings):
            files = {name: value and str(value) for name, value in settings.items()}
            return self.way(hosts=hosts, use_ssl=True, **files)
        own = {'cert': certificates.client, 'key': certificates.client_key}
        self.assertEqual('', self.predict(*way(cacert=certificates.authority, **own)).stderr)
        self.assert_fails('TLS fails', *way(cacert=certificates.authority))
        self.assert_fails('TLS fails', *way(cacert=certificates.client, **own))
        self.assert_fails('cannot use .*nowhere.crt', *way(cacert='nowhere.crt', **own))
        self.assert_fails('not from a trusted authority.*set cacert', *way(**own))
        self.assertEqual('', self.predict(*way(**own), '--insecure').stderr)
        self.assertEqual('', self.predict(*way(verify=False, **own)).stderr)
        encrypted = certificates.path('encrypted.key')
        certificates.openssl('pkcs8', '-topk8', '-v2', 'aes256', '-passout', f'pass:{SECRET}', '-in', own['key'], '-out', encrypted)
        locked = {**own, 'cacert': certificates.authority, 'key': encrypted}
        self.assertEqual('', self.predict(*way(key_password=SECRET, **locked)).stderr)
        self.assert_fails('password does not decrypt', *way(key_password=f'{SECRET}!', **locked))
        # The certificate names only the IP address. kazoo checks no name.
        by_name = [host.replace(HOST, 'localhost') for host in zookeeper.secure_hosts]
        self.assertEqual('', self.predict(*way(by_name, cacert=certificates.authority, **own)).stderr)
        with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=str(certificates.authority)):
            self.assertEqual('', self.predict(*way(**own)).stderr)
            self.assert_fails('not valid for this name', *way(by_name, **own))
        server, = json.loads(self.captured(*way(cacert=certificates.authority, **own))['demo/dcs/servers.json'])['servers']
        self.assertEqual((True, None), (server['is_leader'], server['error']))

    def test_an_endless_answer(self):
        """`patrolint` sees to it that little of it is held."""
        listener = self.enterContext(socket.create_server((HOST, 0)))
        # Closing does not end an accept, which may then take a connection of the next server with this descriptor.
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)

        def flood():
            with contextlib.suppress(OSError):
                while True:
                    connection, _ = listener.accept()
                    with contextlib.suppress(OSError), connection:
                        connection.recv(4096)
                        # The length of what follows.
                        connection.sendall(b'\x7f\xff\xff\xff')
                        while True:
                            connection.sendall(b'x' * (1 << 20))
        threading.Thread(target=flood, daemon=True).start()
        host = f'{HOST}:{listener.getsockname()[1]}'
        self.assert_fails(f'{host}: its answers are larger than', *self.way(hosts=[host]), '--rest-timeout', '1', '--dcs-timeout', '5')

    def test_majorities(self):
        zookeeper = ZooKeeper(self.servers, count=3)
        Recorded(self.servers, RECORDED).load(zookeeper)
        way = *self.way(hosts=zookeeper.hosts), '--dcs-timeout', '30'
        self.assertEqual('', self.predict(*way).stderr)
        servers = json.loads(self.captured(*way)['demo/dcs/servers.json'])['servers']
        self.assertEqual([False, False, True], sorted(server['is_leader'] for server in servers))
        zookeeper.stop(0)
        self.assertRegex(self.predict(*way).stderr, f'{zookeeper.hosts[0]}: connection refused')
        zookeeper.stop(1)
        wait_for(lambda: 'not currently serving' in zookeeper.ask(2, 'srvr'), 'a server alone')
        self.assert_fails(f'{zookeeper.hosts[2]}: no session can be opened: it accepts no client', *way, '--rest-timeout', '1')
        zookeeper.stop(2)
        self.assert_fails('none of 3 servers responds.*connection refused', *way, '--rest-timeout', '1')

    def test_an_observer_and_read_only_mode(self):
        # Without local sessions, a server in read-only mode opens no session for any client.
        settings = {'localSessionsEnabled': 'true', 'localSessionsUpgradingEnabled': 'true'}
        zookeeper = ZooKeeper(self.servers, count=3, observers=1, settings=settings, java=['-Dreadonlymode.enabled=true'])
        Recorded(self.servers, RECORDED).load(zookeeper)
        way = *self.way(hosts=zookeeper.hosts), '--dcs-timeout', '30'
        servers = json.loads(self.captured(*way)['demo/dcs/servers.json'])['servers']
        self.assertEqual([False, False, True], [server.get('is_learner', False) for server in servers])
        zookeeper.stop(0)
        wait_for(lambda: 'Mode: read-only' in zookeeper.ask(1, 'srvr'), 'read-only mode')
        outcome = patrolint('check', *way)
        self.assertIn('PTL511', outcome.stdout)
        self.assertIn(' is in read-only mode', outcome.text)
        self.assertIn('demo/dcs/keys.json', self.captured(*way))


if __name__ == '__main__':
    unittest.main()
