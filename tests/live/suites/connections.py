#!/usr/bin/env python3
"""Wherever patronictl connects, patrolint connects: one matrix of TLS and authentication settings, run with both against a real etcd
and the REST API of a real Patroni. Where patronictl refuses a server, patrolint refuses it too.

    tests/live/suites/connections.py

The rows with `differs` are the exceptions, which docs/live.md lists.
"""

import base64
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest
import unittest.mock
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.lab import Lab, environment
from harness.pki import ENCODINGS, Pki
from harness.servers import HOST, SECRET, USER, Etcd, Servers, binary, end, has_api_2, patrolint, wait_for

RELEASE = '4.1.5'
# The last release that uses restapi.certfile as a client certificate.
OLD_RELEASE = '3.0.4'


@dataclasses.dataclass
class Row:
    """Files are named as `Pki.file` takes them."""

    title: str
    server: str = 'p256'
    host: str = HOST
    verify_client: str = 'none'
    cacert: str | None = 'ca.crt'
    cert: str | None = None
    key: str | None = None
    # Further settings of `ctl` and `restapi`, and variables; values that end in .crt or .key are files.
    ctl: dict = dataclasses.field(default_factory=dict)
    restapi: dict = dataclasses.field(default_factory=dict)
    variables: dict = dataclasses.field(default_factory=dict)
    # urllib3 2 no longer takes the name of a server from its common name. Distributions still have version 1.
    has_old_urllib3: bool = False
    # What patrolint says if neither connects, or if only patronictl does.
    refused: str | None = None
    differs: str | None = None


def client(title, name, key='key', **more):
    return Row(f'client: {title}', **{'verify_client': 'required', 'cert': f'{name}.crt', 'key': f'{name}.{key}', **more})


def insecure(title, server, **more):
    """With a client certificate, `ctl.insecure` turns off only the check of the name."""
    return Row(f'ctl.insecure with a certificate: {title}', server, cert='p256.crt', key='p256.key', ctl={'insecure': True}, **more)


UNTRUSTED = 'not from a trusted authority.*set cacert'
BAD_SIGNATURE = 'signature'
INVALID_AUTHORITY = 'put a valid authority into cacert'
PASSWORD = {'keyfile_password': SECRET}

# For etcd and for the REST API.
ROWS = [
    Row('an IP address'),
    Row('no cacert', cacert=None, refused=UNTRUSTED),
    Row('another authority', cacert='other-ca.crt', refused=UNTRUSTED),
    Row('several authorities', cacert='other-ca.crt+ca.crt'),
    Row('SSL_CERT_FILE', cacert=None, variables={'SSL_CERT_FILE': 'ca.crt'}),
    Row('cacert replaces SSL_CERT_FILE', cacert='other-ca.crt', variables={'SSL_CERT_FILE': 'ca.crt'}, refused=UNTRUSTED),
    *(Row(f'server: {kind}', kind) for kind in ('rsa', 'p384', 'p521', 'ed25519')),
    Row('an authority on P-521', 'below-p521', cacert='p521-ca.crt'),
    Row('an authority of X.509 version 1', 'below-v1', cacert='v1-ca.crt'),
    Row('an expired authority', 'below-expired', cacert='expired-ca.crt', refused='an authority has expired'),
    Row('an authority that is not marked as one', 'below-unmarked', cacert='unmarked-ca.crt', refused=INVALID_AUTHORITY),
    Row('an intermediate authority', 'below-intermediate'),
    Row('self-signed, as cacert', 'self-signed', cacert='self-signed.crt'),
    Row('self-signed with CA:FALSE, as cacert', 'self-signed-unmarked', cacert='self-signed-unmarked.crt'),
    Row('self-signed, in SSL_CERT_FILE', 'self-signed', cacert=None, variables={'SSL_CERT_FILE': 'self-signed.crt'}),
    Row('self-signed, not trusted', 'self-signed', refused=UNTRUSTED),
    Row('marked as an authority', 'marked-as-authority'),
    Row('marked as an authority, for clients only', 'for-clients-only', refused='purpose'),
    Row('a DNS name', 'dns-name', 'localhost'),
    Row('a wrong name', 'wrong-name', refused='not valid for this name'),
    Row('a name only in the common name', 'common-name', 'localhost', has_old_urllib3=True),
    Row('a common name beside others', 'common-name-and-other', 'localhost', has_old_urllib3=True, refused='not valid for this name'),
    Row('server: X.509 version 1', 'v1', 'localhost', has_old_urllib3=True),
    Row('expired', 'expired', refused='(?i)expired'),
    Row('a bad signature', 'damaged', refused=BAD_SIGNATURE),
    Row('P-521: another authority', 'below-p521', refused=UNTRUSTED),
    Row('P-521: a wrong name', 'p521-wrong-name', cacert='p521-ca.crt', refused='not valid for this name'),
    Row('P-521: expired', 'p521-expired', cacert='p521-ca.crt', refused='(?i)expired'),
    Row('P-521: a bad signature', 'p521-damaged', cacert='p521-ca.crt', refused=BAD_SIGNATURE),
    Row('SHA-512 with P-256', 'sha512', cacert='other-ca.crt'),
    *(client(kind, kind) for kind in ('v1', 'rsa', 'p384', 'p521', 'ed25519', 'below-intermediate')),
    client('PKCS#1', 'rsa', 'traditional'),
    client('SEC1 on P-521', 'p521', 'traditional'),
    Row('client: one file', verify_client='required', cert='p256.key+p256.crt'),
    Row('client: none', verify_client='required', refused='client certificate|connection|broken pipe'),
    client('from another authority', 'stranger', refused='client certificate|connection|broken pipe'),
    client('the key of another certificate', 'p256', cert='stranger.crt', refused='does not belong to the certificate'),
]

REST_ROWS = [
    Row('restapi.cafile', cacert=None, restapi={'cafile': 'ca.crt'}),
    Row('ctl.cacert before restapi.cafile', restapi={'cafile': 'other-ca.crt'}),
    Row('a wrong ctl.cacert before restapi.cafile', cacert='other-ca.crt', restapi={'cafile': 'ca.crt'}, refused=UNTRUSTED),
    Row('basic authentication', ctl={'authentication': {'username': USER, 'password': SECRET}}),
    Row('PATRONI_CTL_INSECURE', cacert=None, variables={'PATRONI_CTL_INSECURE': 'true'}),
    Row('PATRONI_RESTAPI_CAFILE', cacert=None, variables={'PATRONI_RESTAPI_CAFILE': 'ca.crt'}),
    Row('optional, without a certificate', verify_client='optional'),
    client('optional', 'p256', verify_client='optional'),
    Row('ctl.insecure', 'v1', cacert=None, ctl={'insecure': True}),
    insecure('X.509 version 1', 'v1'),
    insecure('version 1, expired', 'v1-expired', refused='(?i)expired'),
    insecure('version 1, from an authority of the same name', 'v1-of-namesake', refused=BAD_SIGNATURE),
    insecure('version 1, a bad signature', 'v1-damaged', refused=BAD_SIGNATURE),
    insecure('version 1 on P-521', 'v1-p521', cacert='p521-ca.crt'),
    insecure('version 1 on P-521, a bad signature', 'v1-p521-damaged', cacert='p521-ca.crt', refused=BAD_SIGNATURE),
    # etcd does not start with such a key.
    *(insecure(f'a bad handshake: {name}', name, refused=BAD_SIGNATURE) for name in ('wrong-key', 'p521-wrong-key', 'v1-wrong-key')),
    insecure('version 1, below an intermediate', 'v1-below-intermediate'),
    insecure('version 1, the intermediate in cacert', 'v1-below-intermediate', cacert='intermediate.crt+ca.crt'),
    insecure('a wrong name', 'wrong-name'),
    insecure('another authority', 'stranger', refused=UNTRUSTED),
    *(client(kind, 'rsa', kind, ctl=PASSWORD) for kind in ENCODINGS if kind not in ('traditional', 'pkcs12-des3')),
    Row('client: a password, one file', verify_client='required', cert='rsa.traditional-aes+rsa.crt', ctl=PASSWORD),
    client('a wrong password', 'rsa', 'pkcs8-aes', ctl={'keyfile_password': 'wrong'}, refused='password does not decrypt'),
    client('a cipher of PKCS#12', 'rsa', 'pkcs12-des3', ctl=PASSWORD),
    Row('PATRONI_CTL_*', verify_client='required', cacert=None, variables={
        'PATRONI_CTL_CACERT': 'ca.crt', 'PATRONI_CTL_CERTFILE': 'rsa.crt', 'PATRONI_CTL_KEYFILE': 'rsa.pkcs8-aes',
        'PATRONI_CTL_KEYFILE_PASSWORD': SECRET}),
    Row('no fallback to restapi.certfile', verify_client='required', restapi={'keyfile': 'p256.key'}, refused='since 3.1.0'),
]

OLD_REST_ROWS = [
    Row('the fallback to restapi.certfile', verify_client='required', restapi={'keyfile': 'p256.key'}),
    Row('the fallback with a password', verify_client='required', restapi={'keyfile': 'p256.pkcs8-aes', **PASSWORD}),
    Row('the fallback to restapi.keyfile', verify_client='required', cert='p256.crt', restapi={'keyfile': 'p256.key'}),
    client('ctl.certfile before restapi.certfile', 'v1', restapi={'certfile': 'stranger.crt', 'keyfile': 'stranger.key'}),
]


def setUpModule():
    binary()


def old_urllib3():
    """A folder for PYTHONPATH."""
    folder = environment(RELEASE).with_name('urllib3-1')
    if not folder.exists():
        pip = [environment(RELEASE) / 'bin' / 'python', '-m', 'pip']
        subprocess.run([*pip, 'install', '--quiet', '--target', folder, 'urllib3==1.26.20'], check=True)
    return str(folder)


class SwappableEtcd:
    """An etcd with TLS and the keys of a cluster without members. It reads its certificate anew for each connection."""

    def __init__(self, servers, pki, wants_certificate):
        self.pki, self.port = pki, servers.free_port()
        self.folder = servers.folder / f'etcd-{self.port}'
        self.folder.mkdir()
        self.show('p256')
        url, plain, peer = f'https://{HOST}:{self.port}', *(f'http://{HOST}:{servers.free_port()}' for _ in range(2))
        servers.start([
            'etcd', '--data-dir', self.folder / 'data', '--listen-client-urls', f'{url},{plain}', '--advertise-client-urls', url,
            '--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer, '--initial-cluster', f'default={peer}',
            '--cert-file', self.folder / 'crt', '--key-file', self.folder / 'key',
            *(['--client-cert-auth', '--trusted-ca-file', pki.file('ca.crt')] if wants_certificate else []),
        ], self.folder / 'log')
        wait_for(lambda: self.fill(plain), 'etcd')

    def fill(self, url):
        pair = {'key': b'/service/demo/config', 'value': b'{"ttl": 30}'}
        body = json.dumps({name: base64.b64encode(text).decode() for name, text in pair.items()})
        try:
            with urllib.request.urlopen(f'{url}/v3/kv/put', body.encode(), 10):
                return True
        except OSError:
            return False

    def show(self, name):
        for kind in ('crt', 'key'):
            shutil.copy(self.pki.file(f'{name}.{kind}'), self.folder / kind)


class ConnectionsTest(unittest.TestCase):
    def setUp(self):
        self.servers = self.enterContext(Servers())
        self.pki = Pki(self.servers)

    def files(self, settings):
        """The settings that are set, with paths for the names of files."""
        def is_file(value):
            return isinstance(value, str) and value.rpartition('.')[2] in ('crt', 'key', *ENCODINGS)
        return {name: self.pki.file(value) if is_file(value) else value for name, value in settings.items() if value is not None}

    def compare(self, row, sections, command, success, release=RELEASE):
        """Runs both programs at the same time. patronictl has connected if `command` prints `success`."""
        configuration, env_file = self.servers.folder / 'patronictl.yml', self.servers.folder / 'variables'
        configuration.write_text(json.dumps({'scope': 'demo', **sections}))
        variables = self.files(row.variables)
        if row.has_old_urllib3:
            variables['PYTHONPATH'] = old_urllib3()
        env_file.write_text(''.join(f'{name}={value}\n' for name, value in variables.items() if name.startswith('PATRONI_')))
        with unittest.mock.patch.dict(os.environ, variables):
            ctl = subprocess.Popen([environment(release) / 'bin' / 'patronictl', '-c', configuration, *command], text=True,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.addCleanup(end, ctl)
            ours = patrolint('check', '--online', '-c', configuration, '--env-file', env_file, '--rest-timeout', 20, '--dcs-timeout', 30)
        theirs = ''
        with ctl.stdout:
            for line in ctl.stdout:
                theirs += line
                # It would try again for ever.
                if 'Failed to get list of machines' in line:
                    end(ctl)
        for line in (line for name in (row.cert, row.key) if name for line in self.pki.key_lines(name)):
            self.assertFalse(line in ours.text, 'patrolint prints a key')
        self.assertEqual(row.refused is None, bool(re.search(success, theirs)), f'patronictl: {theirs}')
        if reason := row.refused or row.differs:
            # Long messages are wrapped.
            self.assertRegex(re.sub(r'[\s│]+', ' ', ours.stderr), reason)
        else:
            self.assertEqual('', ours.stderr)

    def compare_etcd(self, row, sections, release=RELEASE):
        self.compare(row, sections, ['show-config'], 'ttl: 30', release)

    def compare_rest_api(self, release, rows):
        lab = Lab(self.servers, release, nodes=1, settings={'loop_wait': 1})
        node = lab.nodes['pg1']

        def server_of(row):
            return row.server, row.host, row.verify_client

        served = None
        for row in sorted(rows, key=server_of):
            if served != server_of(row):
                served = server_of(row)
                address = self.reload(node, row)
            ctl = self.files({'cacert': row.cacert, 'certfile': row.cert, 'keyfile': row.key, **row.ctl})
            restapi = self.files({'connect_address': address, 'certfile': f'{row.server}.crt', **row.restapi})
            with self.subTest(row.title):
                self.compare(row, {**lab.store.section, 'ctl': ctl, 'restapi': restapi}, ['version', 'demo'], 'pg1: Patroni', release)

    def reload(self, node, row):
        """Gives the REST API the settings of a row, and a new port, by which one can tell that they apply."""
        port = self.servers.free_port()
        node.rest, address = f'{HOST}:{port}', f'{row.host}:{port}'
        node.restapi = self.files({
            'certfile': f'{row.server}.crt', 'keyfile': f'{row.server}.key', 'cafile': 'ca.crt', 'verify_client': row.verify_client,
            'authentication': {'username': USER, 'password': SECRET}})
        node.reload(rest=address)
        wait_for(lambda: f'https://{address}/' in node.lab.keys().get('members/pg1', ''), f'the reload for "{row.title}"')
        return address

    def test_rest_api(self):
        self.compare_rest_api(RELEASE, ROWS + REST_ROWS)

    def test_rest_api_of_an_old_release(self):
        self.compare_rest_api(OLD_RELEASE, OLD_REST_ROWS)

    def test_etcd_with_tls(self):
        stores = {mode: SwappableEtcd(self.servers, self.pki, mode == 'required') for mode in ('none', 'required')}
        for row in ROWS:
            store = stores[row.verify_client]
            store.show(row.server)
            # The certificates for a name are not valid for the address that etcd advertises.
            where = {'host': f'{row.host}:{store.port}', 'protocol': 'https', 'use_proxies': row.host != HOST or None}
            with self.subTest(row.title):
                self.compare_etcd(row, {'etcd3': self.files({**where, 'cacert': row.cacert, 'cert': row.cert, 'key': row.key})})

        address = f'{HOST}:{stores["required"].port}'
        own = {'cacert': 'ca.crt', 'cert': 'p256.crt', 'key': 'p256.key'}
        for where in ({'url': f'https://{address}'}, {'proxy': f'https://{address}'}, {'hosts': address, 'protocol': 'https'}):
            with self.subTest(where):
                self.compare_etcd(Row(''), {'etcd3': self.files({**where, **own})})
            with self.subTest(where, given='as variables'):
                self.compare_etcd(Row('', variables={f'PATRONI_ETCD3_{name.upper()}': it for name, it in {**where, **own}.items()}), {})

    def test_etcd_addresses_and_users(self):
        etcd = Etcd(self.servers)
        etcd.put('/service/demo/config', '{"ttl": 30}')
        (address,), (url,) = etcd.hosts, etcd.endpoints
        port = int(address.split(':')[1])
        sections = [{'etcd3': section} for section in (
            {'hosts': [HOST], 'port': port},
            {'host': HOST, 'port': port},
            {'url': f'{url}/a/path', 'host': self.servers.closed, 'protocol': 'https'},
            {'proxy': url, 'url': f'http://{self.servers.closed}'},
        )]
        if has_api_2():
            request = urllib.request.Request(f'{url}/v2/keys/service/demo/config', b'value={"ttl": 30}', method='PUT')
            urllib.request.urlopen(request, timeout=10).close()
            sections.append({'etcd': {'url': url}})
        for section in sections:
            with self.subTest(section):
                self.compare_etcd(Row(''), section)
        for row, section in (
            (Row('url and hosts', differs='connection refused'), {'url': f'http://{self.servers.closed}', 'hosts': [url]}),
            (Row('a missing file without TLS', differs='cannot use /nowhere'), {'host': address, 'cacert': '/nowhere'}),
        ):
            with self.subTest(row.title):
                self.compare_etcd(row, {'etcd3': section})

        for command in (f'user add root:{SECRET}', 'user grant-role root root', f'user add {USER}:{SECRET}', 'role add reader',
                        'role grant-permission reader read --prefix /service/', f'user grant-role {USER} reader', 'auth enable'):
            etcd.checked(*command.split())
        user = {'username': USER, 'password': SECRET}
        variables = {f'PATRONI_ETCD3_{name.upper()}': it for name, it in user.items()}
        for row, section in (
            (Row('a user'), {'host': address, **user}),
            (Row('a user in the URL'), {'url': f'http://{USER}:{SECRET}@{address}'}),
            (Row('a user in variables', variables={**variables, 'PATRONI_ETCD3_HOST': address}), {'host': address}),
            (Row('url drops the user of the section', refused='user name is empty'), {'url': url, **user}),
            (Row('a wrong password', refused='authentication failed'), {'host': address, **user, 'password': 'wrong'}),
        ):
            with self.subTest(row.title):
                self.compare_etcd(row, {'etcd3': section})
        # Before 4.1.6, patronictl needs another variable of the section. patrolint does what the newest release does.
        self.compare_etcd(Row('only a user in variables', variables=variables), {'etcd3': {'host': address}}, '5.0.0')


if __name__ == '__main__':
    unittest.main()
