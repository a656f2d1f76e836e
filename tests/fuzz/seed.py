#!/usr/bin/env python3
"""Writes what a fuzzer begins with into a folder, and a dictionary beside it: seed.py FOLDER LONGEST

A line `==> NAME <==` begins a file. The length of an input selects what is done with it, so each is written in several lengths.
"""
import base64
import bz2
import gzip
import io
import json
import lzma
import pathlib
import random
import re
import sys
import tarfile
import zipfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
TURNS = 16
FACTS = ['pg2.lag=5MB', 'pg2.state=down', 'pg2.release=2.1.7', 'pg2.nofailover=true', 'config.ttl=20', 'dcs=down', 'quorum=2', 'sync=pg2',
         'leader=pg2', 'promoted=pg2', 'unreachable=pg1:pg2']
VALUES = ['2026-01-31T12:00:00.5+01:00', 'Mon, 3 Feb 26 4:05 pm -0130 (CET)', '1h30m 20260131', 'ANY 2 (pg1, "p""g", *)', 'ttl: 1\n--set a.b=[1]',
          '--dcs etcd3://me:pw@[::1]:2379,b:1/service', '--dcs kubernetes://context/namespace']
EXTREMES = [0, -1, 2**31, 2**32, 2**63 - 1, -2**63, 2**64, 10**40, -10**40, '1e308', 'NaN', 'Infinity', 'null', 'true', '[]', '{}', '""', '"\u00df\u0130"']


def named(name, content):
    return b'==> %s <==\n%s' % (str(name).encode(), content)


def clusters():
    """The recorded keys without base64, in which a changed byte would be noise; alone, and with members' answers and configurations."""
    for dump in sorted(ROOT.glob('fixtures/captured/*/dcs/etcdctl-get.json')):
        if b'"kvs"' in dump.read_bytes():
            parts = (base64.b64decode(item.get(part, '')) for item in json.loads(dump.read_bytes())['kvs'] for part in ('key', 'value'))
            keys, capture = named('keys.txt', b'\n'.join(parts) + b'\n'), dump.parents[1]
            yield keys + b'\n--assume ' + random.choice(FACTS).encode()
            yield keys + keys.replace(b'"ttl":', b'"ttl":1')
            for pattern in 'none', 'rest/*/patroni.json', 'config/pg1/*.yml':
                yield keys + b''.join(named(it.relative_to(capture), it.read_bytes()) for it in sorted(capture.glob(pattern)))


def archives():
    content, tar, zipped = b'scope: demo\nname: pg1\n', io.BytesIO(), io.BytesIO()
    with tarfile.open(fileobj=tar, mode='w') as one, zipfile.ZipFile(zipped, 'w', zipfile.ZIP_DEFLATED) as other:
        entry = tarfile.TarInfo('a/patroni.yml')
        entry.size = len(content)
        one.addfile(entry, io.BytesIO(content))
        other.writestr(entry.name, content)
    zstd = b'\x28\xb5\x2f\xfd\x20' + bytes([len(content), len(content) << 3 | 1, 0, 0]) + content
    return [zstd, zipped.getvalue(), *(pack(tar.getvalue()[:2048]) for pack in (bytes, gzip.compress, bz2.compress, lzma.compress))]


def extreme(text):
    """The text with one of its numbers at a limit or of another type, which changes of bytes rarely reach."""
    numbers = list(re.finditer(rb'(?<=[:,\[= ])\d+(?=[,}\]\n ])', text))
    number = numbers and random.choice(numbers)
    return text[:number.start()] + str(random.choice(EXTREMES)).encode() + text[number.end():] if number else text


def inputs():
    """Each with the number of lengths to write it in."""
    for file in sorted(ROOT.glob('fixtures/*/**/*')):
        if file.is_file() and (file.parts[len(ROOT.parts) + 1] != 'captured' or random.random() < 0.2):
            yield named(file.name, file.read_bytes()), 2
    for page in sorted([*ROOT.glob('rules/*/*.md'), ROOT / 'docs/ci.md']):
        yield named(page.relative_to(ROOT), page.read_bytes()), 1
        for block in re.findall(rb'```yaml.*?\n(.*?)```', page.read_bytes(), re.S):
            yield named('patroni.yml', block), TURNS if page.name == 'ci.md' else 1
            yield named('patroni.yml', extreme(block)), 2
    for cluster in clusters():
        yield cluster, 4
        yield from ((extreme(cluster), 1) for _ in range(30))
    yield from ((named('value', value.encode()), TURNS) for value in VALUES)
    yield from ((archive, 2) for archive in archives())


def main(folder, longest):
    folder = pathlib.Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    for number, (content, lengths) in enumerate(inputs()):
        for index, padding in enumerate(random.sample(range(TURNS), lengths) if len(content) < int(longest) else []):
            (folder / f'seed-{number}-{index}').write_bytes(content.replace(b'==> ', b'==> ' + (b'd' * (padding + 1)) + b'/', 1))
    words = {*re.findall(r'"([a-z_]{3,})":', ''.join(it.read_text() for it in ROOT.glob('schemas/*.json'))), *map(str, EXTREMES)}
    folder.with_suffix('.dict').write_text(''.join('"%s"\n' % ''.join(f'\\x{byte:02x}' for byte in word.encode()) for word in sorted(words)))


if __name__ == '__main__':
    main(*sys.argv[1:])
