"""Certificates and keys of the kinds that people make with openssl. Each is made when it is first asked for."""

import base64
import pathlib
import ssl
import subprocess
import tempfile

from harness.servers import HOST, SECRET

KEYS = {
    'rsa': 'RSA -pkeyopt rsa_keygen_bits:2048',
    'p256': 'EC -pkeyopt ec_paramgen_curve:P-256',
    'p384': 'EC -pkeyopt ec_paramgen_curve:P-384',
    'p521': 'EC -pkeyopt ec_paramgen_curve:P-521',
    'ed25519': 'ED25519',
}
NAMES = f'subjectAltName=IP:{HOST},DNS:localhost'
AUTHORITY = 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign,digitalSignature'

# By default a certificate has a P-256 key and NAMES, and `ca` has signed it. Without extensions it is X.509 version 1.
CERTIFICATES = {
    **{kind: {'key': kind} for kind in KEYS},
    'ca': {'key': 'rsa', 'issuer': None, 'extensions': AUTHORITY},
    'other-ca': {'issuer': None, 'extensions': AUTHORITY},
    'namesake-ca': {'key': 'rsa', 'issuer': None, 'extensions': AUTHORITY, 'subject': 'ca'},
    'p521-ca': {'key': 'p521', 'issuer': None, 'extensions': AUTHORITY},
    'expired-ca': {'issuer': None, 'extensions': AUTHORITY, 'options': '-days -1'},
    'unmarked-ca': {'issuer': None, 'extensions': 'basicConstraints=CA:FALSE'},
    'v1-ca': {'issuer': None, 'extensions': None},
    **{f'below-{kind}': {'issuer': f'{kind}-ca'} for kind in ('expired', 'unmarked', 'v1')},
    'intermediate': {'extensions': AUTHORITY},
    'below-intermediate': {'issuer': 'intermediate'},
    'below-p521': {'issuer': 'p521-ca'},
    'stranger': {'issuer': 'other-ca'},
    'sha512': {'issuer': 'other-ca', 'options': '-sha512'},
    'self-signed': {'issuer': None, 'extensions': f'{AUTHORITY}\n{NAMES}'},
    'self-signed-unmarked': {'issuer': None, 'extensions': f'basicConstraints=CA:FALSE\n{NAMES}'},
    'marked-as-authority': {'extensions': f'{AUTHORITY}\n{NAMES}'},
    'for-clients-only': {'extensions': f'{AUTHORITY}\n{NAMES}\nextendedKeyUsage=clientAuth'},
    'v1': {'key': 'rsa', 'extensions': None, 'subject': 'localhost'},
    'v1-expired': {'extensions': None, 'options': '-days -1'},
    'v1-of-namesake': {'extensions': None, 'issuer': 'namesake-ca'},
    'v1-below-intermediate': {'extensions': None, 'issuer': 'intermediate'},
    'common-name': {'extensions': 'basicConstraints=CA:FALSE', 'subject': 'localhost'},
    'common-name-and-other': {'extensions': 'subjectAltName=DNS:elsewhere.example', 'subject': 'localhost'},
    'dns-name': {'extensions': 'subjectAltName=DNS:localhost'},
    'wrong-name': {'extensions': 'subjectAltName=DNS:elsewhere.example'},
    'expired': {'options': '-days -1'},
    'p521-expired': {'key': 'p521', 'issuer': 'p521-ca', 'options': '-days -1'},
    'p521-wrong-name': {'key': 'p521', 'issuer': 'p521-ca', 'extensions': 'subjectAltName=DNS:elsewhere.example'},
    'v1-p521': {'key': 'p521', 'issuer': 'p521-ca', 'extensions': None},
    # The signature of the certificate is damaged.
    'damaged': {'damage': 'crt'},
    'p521-damaged': {'key': 'p521', 'issuer': 'p521-ca', 'damage': 'crt'},
    'v1-damaged': {'extensions': None, 'damage': 'crt'},
    'v1-p521-damaged': {'key': 'p521', 'issuer': 'p521-ca', 'extensions': None, 'damage': 'crt'},
    # The private half of the key is damaged, so the signature in the handshake is bad.
    'wrong-key': {'damage': 'key'},
    'p521-wrong-key': {'key': 'p521', 'damage': 'key'},
    'v1-wrong-key': {'extensions': None, 'damage': 'key'},
}

# How else a key can be stored: the arguments of openssl.
ENCODINGS = {
    'traditional': 'pkey -traditional',
    'pkcs8-aes': f'pkcs8 -topk8 -v2 aes256 -passout pass:{SECRET}',
    'pkcs8-des3': f'pkcs8 -topk8 -v2 des3 -v2prf hmacWithSHA1 -passout pass:{SECRET}',
    'pkcs12-des3': f'pkcs8 -topk8 -v1 PBE-SHA1-3DES -passout pass:{SECRET}',
    'traditional-aes': f'pkey -traditional -aes256 -passout pass:{SECRET}',
    'traditional-des3': f'pkey -traditional -des3 -passout pass:{SECRET}',
}


def flipped(pem, at):
    """The DER in a PEM text, with one bit of this byte changed."""
    der = bytearray(base64.b64decode(''.join(pem.splitlines()[1:-1])))
    der[at] ^= 1
    return bytes(der)


class Pki:
    def __init__(self, servers):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix='pki-'))
        self.folder.chmod(0o755)

    def file(self, name):
        """The path of `NAME.crt` (with its intermediate authority), `NAME.key`, `NAME.ENCODING`, or several of them joined by `+`."""
        path = self.folder / name
        if not path.exists():
            stem, kind = name.rsplit('.', 1)
            if '+' in name:
                path.write_text(''.join(pathlib.Path(self.file(part)).read_text() for part in name.split('+')))
            elif kind == 'crt':
                self.issue(stem, **CERTIFICATES[stem])
            elif kind == 'key':
                self.file(f'{stem}.crt')
            else:
                self.openssl(f'{ENCODINGS[kind]} -in {self.file(f"{stem}.key")} -out {name}')
            # Patroni runs as another user.
            path.chmod(0o644)
        return str(path)

    def key_lines(self, name):
        """The whole lines of the private keys in this file."""
        blocks = pathlib.Path(self.file(name)).read_text().split('-----BEGIN ')
        return [line for block in blocks if 'PRIVATE KEY' in block for line in block.splitlines() if len(line) == 64]

    def issue(self, name, key='p256', issuer='ca', extensions=NAMES, subject=None, options='', damage=None, organization=''):
        self.openssl(f'genpkey -algorithm {KEYS[key]} -out {name}.key')
        key = self.folder / f'{name}.key'
        key.chmod(0o644)
        self.openssl(f'req -new -key {key} -subj {organization}/CN={subject or name} -out {name}.csr')
        signer = f'-CA {self.file(f"{issuer}.crt")} -CAkey {self.file(f"{issuer}.key")} -CAcreateserial' if issuer else f'-signkey {key}'
        if extensions:
            (self.folder / f'{name}.ext').write_text(extensions)
            options += f' -extfile {name}.ext'
        self.openssl(f'x509 -req -in {name}.csr {signer} -days 36500 {options} -out {name}.crt')
        certificate = self.folder / f'{name}.crt'
        if damage == 'crt':
            certificate.write_text(ssl.DER_cert_to_PEM_cert(flipped(certificate.read_text(), -1)))
        elif damage == 'key':
            # OpenSSL compares only the public half with the certificate. On each curve, this byte is in the private half.
            (self.folder / f'{name}.der').write_bytes(flipped(key.read_text(), 50))
            self.openssl(f'pkey -inform DER -in {name}.der -out {key}')
        if issuer == 'intermediate':
            with open(certificate, 'a') as chain:
                chain.write((self.folder / 'intermediate.crt').read_text())

    def openssl(self, arguments):
        ran = subprocess.run(['openssl', *arguments.split()], cwd=self.folder, capture_output=True, text=True, check=False)
        if ran.returncode:
            raise RuntimeError(f'openssl {arguments}: {ran.stderr}')
