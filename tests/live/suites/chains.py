#!/usr/bin/env python3
"""patrolint accepts a server's chain of certificates if `openssl verify -purpose sslserver -partial_chain` does, and only then.
Python sets that flag since 3.13.

    tests/live/suites/chains.py

Each change is made to the root, to the intermediate authority and to the server's certificate.
"""

import contextlib
import http.server
import itertools
import json
import pathlib
import re
import ssl
import subprocess
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness.pki import AUTHORITY, NAMES, Pki
from harness.servers import HOST, Servers, patrolint

POLICY = 'certificatePolicies=critical,1.2.3.4'
PSS = '-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:'

# A line replaces the extension of that name, and a name alone removes it. Options go to `openssl x509`.
CHANGES = [
    'basicConstraints', 'basicConstraints=CA:FALSE', 'basicConstraints=CA:TRUE,pathlen:0', 'basicConstraints=CA:TRUE,pathlen:1',
    'keyUsage', 'keyUsage=digitalSignature', 'keyUsage=cRLSign', 'keyUsage=critical,keyCertSign',
    'extendedKeyUsage=clientAuth', 'extendedKeyUsage=critical,serverAuth', 'extendedKeyUsage=anyExtendedKeyUsage',
    'nsCertType=client', 'nsCertType=server', '1.2.3.4=ASN1:NULL', '1.2.3.4=critical,ASN1:NULL', POLICY,
    'subjectAltName=DNS:elsewhere.example',
    f'nameConstraints=critical,permitted;IP:{HOST}/255.255.255.255', f'nameConstraints=critical,excluded;IP:{HOST}/255.255.255.255',
    'nameConstraints=permitted;dirName:names\n[names]\nO=demo', 'nameConstraints=permitted;dirName:names\n[names]\nO=other',
    '-days -1', f'{PSS}digest', f'{PSS}max', 'damage',
]

SERVERS = {'plain': NAMES, 'authority': f'{NAMES}\nbasicConstraints=CA:TRUE', 'policy': f'{NAMES}\n{POLICY}'}


class Handler(http.server.BaseHTTPRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), self.server.context.wrap_socket(self.request, server_side=True) as stream:
            if stream.recv(1 << 16):
                self.server.was_asked = True
                stream.sendall(b'HTTP/1.0 404 Not Found\r\n\r\n')


class ChainsTest(unittest.TestCase):
    def setUp(self):
        self.pki = Pki(self.enterContext(Servers()))
        self.numbers = itertools.count()
        self.server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.addCleanup(self.server.shutdown)

    def issue(self, issuer, extensions=AUTHORITY, change='', key='p256', subject=None):
        name, more = f'c{next(self.numbers)}', {}
        if change == 'damage':
            more['damage'] = 'crt'
        elif change.startswith('-'):
            more['options'] = change
        elif change:
            kept = [line for line in extensions.splitlines() if not line.startswith(change.split('=')[0])]
            extensions = '\n'.join([*kept, change] if '=' in change else kept)
        self.pki.issue(name, key, issuer, extensions, subject, organization='/O=demo', **more)
        return name

    def compare(self, title, sent, trusted):
        chain, cacert = (self.pki.file('+'.join(f'{name}.crt' for name in names)) for names in (sent, trusted))
        theirs = subprocess.run(['openssl', 'verify', '-purpose', 'sslserver', '-partial_chain', '-verify_ip', HOST, '-trusted', cacert,
                                 '-untrusted', chain, chain], capture_output=True, text=True, check=False)
        self.server.was_asked, self.server.context = False, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.server.context.load_cert_chain(chain, self.pki.file(f'{sent[0]}.key'))
        configuration, url = self.pki.folder / 'patroni.yml', f'https://{HOST}:{self.server.server_port}'
        configuration.write_text(json.dumps({'scope': 'demo', 'etcd3': {'url': url, 'cacert': cacert}}))
        ours = re.sub(r'[\s│]+', ' ', patrolint('check', '--online', '-c', configuration, '--dcs-timeout', 30).stderr)
        with self.subTest(title, sent=len(sent), trusted=len(trusted)):
            self.assertEqual(theirs.returncode == 0, self.server.was_asked, f'{theirs.stderr}{ours}')

    def test_one_change(self):
        for change, place in itertools.product(CHANGES, ('root', 'middle', 'server')):
            changes = {'root': '', 'middle': '', 'server': '', place: change}
            key = 'rsa' if PSS in change else 'p256'
            root = self.issue(None, AUTHORITY, changes['root'], key)
            middle = self.issue(root, AUTHORITY, changes['middle'], key)
            for kind, extensions in SERVERS.items():
                server = self.issue(middle, extensions, changes['server'])
                self.compare(f'{kind}, {place}: {change}', [server, middle], [root])
                self.compare(f'{kind}, {place}: {change}', [server], [middle, root])

    def test_self_signed(self):
        for change, (kind, extensions) in itertools.product(CHANGES, SERVERS.items()):
            server = self.issue(None, extensions, change, 'rsa' if PSS in change else 'p256')
            self.compare(f'{kind}, itself: {change}', [server], [server])

    def test_what_is_sent_and_trusted(self):
        root = self.issue(None)
        upper = self.issue(root)
        lower = self.issue(upper)
        namesake = self.issue(None, subject=root)
        for kind, extensions in SERVERS.items():
            server = self.issue(lower, extensions)
            for sent in ([], [lower], [upper], [lower, upper], [root, upper, lower]):
                for trusted in ([root], [upper], [lower], [server], [upper, root], [lower, root], [namesake], [namesake, root]):
                    self.compare(f'{kind}: {sent} sent, {trusted} trusted', [server, *sent], trusted)


if __name__ == '__main__':
    unittest.main()
