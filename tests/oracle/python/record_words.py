#!/usr/bin/env python3
"""Prints the words that are shown of a log, for crates/model/src/disclosure/words.txt: record_words.py POSTGRESQL_BIN SITE_PACKAGES

They are the words in the messages of PostgreSQL's programs in the first folder, of Patroni and its clients in the second, of
Python, libpq, OpenSSL, the operating system and HTTP, and the names of the modules, functions and classes that tracebacks show.
"""
import ast
import calendar
import errno
import http
import os
import pathlib
import re
import sys

PROGRAMS = ['postgres', 'pg_basebackup', 'pg_controldata', 'pg_ctl', 'pg_isready', 'pg_rewind', 'initdb', '../lib/libpqwalreceiver.so']
PACKAGES = ['patroni', 'urllib3', 'etcd', 'kazoo', 'consul']
CLIENTS = ['psycopg2_binary.libs/libpq-*', 'psycopg2_binary.libs/libssl-*']
# What systemd, Docker, Kubernetes, etcd, libpq and Python's logging write around these messages.
OTHERS = '''asctime levelname msg exc_info MainThread Traceback most recent call last During handling above another occurred Errno UTC CET CEST
    systemd kernel stdout stderr __REALTIME_TIMESTAMP _HOSTNAME _PID SYSLOG_IDENTIFIER textPayload jsonPayload pod_name container_name
    etcdserver mvcc NOSPACE grpc HTTPConnectionPool HTTPSConnectionPool v2 v3 fe_sendauth unexpectedly accepting probably abnormally
    BackOff Evicted FailedAttachVolume FailedMount FailedScheduling NodeNotReady OOMKilling Preempted TaintManagerEviction Killing probe
    Liveness Readiness Startup kubelet container pod image taint restarting ephemeral-storage lib so
    pgbackrest barman wal-g wal-e wal_e pg_probackup haproxy pgbouncer softdog requests dns kubernetes pysyncobj asyncio threading
    rpc decoder psutil NoSuchProcess AccessDenied RemoteDisconnected IncompleteRead KeyboardInterrupt SystemExit StopIteration site-packages python3
    SSLV3_ALERT_BAD_CERTIFICATE TLSV1_ALERT_UNKNOWN_CA WRONG_VERSION_NUMBER statuscode Back-off Multi-Attach cgroup Marking
    builtins dateutil _parser psycopg psycopg2 ssl _ssl gaierror JSONDecodeError CERTIFICATE_VERIFY_FAILED self-signed issuer Hostname mismatch fault'''
# What Python raises on values of the wrong kind.
MISTAKES = ['int("a")', 'int(None)', 'float("a")', 'None.a', 'None[0]', 'None()', 'iter(None)', 'len(None)', 'None < 1', 'None + 1', '"" + 1', '""[""]',
            '[][0]', '{[]}', '1 / 0', 'max([])', '1 in None', 'int(1e999)', 'len()', 'int(a=1)', '(lambda a: 0)()', '(lambda: 0)(a=1)', 'dict(**None)',
            '[a for a, b in [[1]]]', '[a for a, b in [None]]', 'b"\\xff".decode()', '"\\xff".encode("ascii")', '__import__("a")', 'a',
            '(lambda f: f(f))(lambda f: f(f))', '__import__("json").loads("")', '__import__("json").loads("[1 1]")',
            '__import__("urllib.parse").parse.urlsplit("//a:a").port', '__import__("socket").getaddrinfo("", 1)',
            '(lambda d: [d.pop(a) for a in d])({1: 1, 2: 2})']


def of_programs(files):
    for file in files:
        texts = re.findall(rb'(?<=\0)[\t\n -~]{12,}(?=\0)', file.read_bytes())
        sentences = (text.decode() for text in texts if re.search(rb'[a-z]{2} [a-z]{2}', text))
        yield file.stem
        yield from (re.sub(r'%[-\d.*]*l*[a-zA-Z]', ' ', text) for text in sentences)


def of_exceptions(packages):
    # psycopg2 has a class for each SQLSTATE: QueryCanceled.
    yield from (name.replace('_', '') for name in re.findall(r'^([A-Z_]+) = ', (packages / 'psycopg2/errorcodes.py').read_text(), re.M))
    for mistake in MISTAKES:
        try:
            eval(mistake, {})
        except Exception as error:
            yield str(error)


def of_packages(folder):
    for file in (file for package in PACKAGES for file in (folder / package).rglob('*.py') if 'test' not in str(file.relative_to(folder))):
        yield from file.relative_to(folder).with_suffix('').parts
        nodes = list(ast.walk(ast.parse(file.read_bytes())))
        documentation = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in documentation:
                yield re.sub(r'%[-\d.]*[a-z]', ' ', node.value)
            elif isinstance(node, ast.ClassDef) or isinstance(node, ast.FunctionDef) and file.is_relative_to(folder / 'patroni'):
                yield node.name


def main(programs, packages):
    clients = [file for pattern in CLIENTS for file in pathlib.Path(packages).glob(pattern)]
    texts = [*of_programs([*(pathlib.Path(programs, name) for name in PROGRAMS), *clients]), *of_exceptions(pathlib.Path(packages)),
             *of_packages(pathlib.Path(packages)), *map(os.strerror, errno.errorcode),
             *(status.phrase for status in http.HTTPStatus), *calendar.month_abbr, *calendar.day_abbr, OTHERS]
    words = {word.strip('-').lower() for text in texts for word in re.findall(r'[\w-]+', text, re.ASCII)}
    print(*sorted(word for word in words if re.fullmatch(r'[a-z_][a-z_-]{0,48}(\d[a-z_]{4,}|\d)?', word)), sep='\n')


if __name__ == '__main__':
    main(*sys.argv[1:])
