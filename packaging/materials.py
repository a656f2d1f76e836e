#!/usr/bin/env python3
"""Writes what the distributed program is made of: as CycloneDX, and as the texts of the licences.

    packaging/materials.py SYSTEM SBOM LICENCES
"""
import collections
import json
import pathlib
import platform
import re
import subprocess
import sys

system, sbom, licences = sys.argv[1:]


def cargo(*arguments):
    return subprocess.check_output(['cargo', *arguments, '--locked', '--features', 'full'], text=True)


def purl(name, version):
    return f'pkg:cargo/{name}@{version.replace("+", "%2B")}'


packages = {purl(it['name'], it['version']): it for it in json.loads(cargo('metadata', '--format-version=1', '--filter-platform', system))['packages']}
locked = re.findall(r'name = "(.*)"\nversion = "(.*)"\nsource.*\nchecksum = "(.*)"', pathlib.Path('Cargo.lock').read_text())
checksums = {purl(name, version): checksum for name, version, checksum in locked}

# Unlike `cargo metadata`, the tree has nothing that only tests use.
needs, above = {}, []
for depth, name, version in re.findall(r'^(\d+)(\S+) v(\S+)', cargo('tree', '--edges=normal', '--prefix=depth', '--target', system), re.M):
    # The crates of the workspace are parts of the application.
    above[int(depth):] = [purl('patrolint' if name.startswith('patrolint-') else name, version)]
    needs.setdefault(above[-1], set())
    if len(above) > 1 and above[-2] != above[-1]:
        needs[above[-2]].add(above[-1])


def component(reference, name, version, licence):
    hashes = {'hashes': [{'alg': 'SHA-256', 'content': checksums[reference]}]} if reference in checksums else {}
    return {'type': 'library', 'bom-ref': reference, 'purl': reference, 'name': name, 'version': version,
            'licenses': [{'expression': licence.replace('/', ' OR ')}], **hashes}


own, *crates = (component(it, *(packages[it][field] for field in ('name', 'version', 'license'))) for it in needs)
rust = subprocess.check_output(['rustc', '--version'], text=True).split()[1]
linked = [('rust-std', rust, 'MIT OR Apache-2.0')] + [('glibc', platform.libc_ver()[1], 'LGPL-2.1-or-later')] * system.endswith('gnu')
linked += [('openssl', it['version'].partition('+')[2], 'Apache-2.0') for it in packages.values() if it['name'] == 'openssl-src']
linked = [component(f'pkg:generic/{name}@{version}', name, version, licence) for name, version, licence in linked]
needs[own['purl']].update(it['purl'] for it in linked)
pathlib.Path(sbom).write_text(json.dumps({
    'bomFormat': 'CycloneDX', 'specVersion': '1.5', 'version': 1, 'metadata': {'component': {**own, 'type': 'application'}},
    'components': crates + linked, 'dependencies': [{'ref': it, 'dependsOn': sorted(below)} for it, below in needs.items()]}, indent=1) + '\n')

users = collections.defaultdict(list)
for it in crates + linked:
    files = sorted(pathlib.Path(packages[it['purl']]['manifest_path']).parent.iterdir()) if it in crates else []
    texts = [file.read_text(errors='replace').strip() for file in files if file.is_file() and re.match('LICEN|COPY|NOTICE', file.name, re.I)]
    for text in texts or [it['licenses'][0]['expression']]:
        users[text].append(f'== {it["name"]} {it["version"]}\n')
notice = pathlib.Path(__file__).resolve().parent.parent / 'NOTICE'
users[notice.read_text().strip()].append('== material in patrolint itself\n')
pathlib.Path(licences).write_text(''.join(f'{"".join(names)}\n{text}\n\n' for text, names in users.items()))
