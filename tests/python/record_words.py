#!/usr/bin/env python3
"""Prints the words that a capture keeps of a log, for src/capture/words.txt: record_words.py POSTGRESQL_BIN SITE_PACKAGES

They are the words in the messages of PostgreSQL's programs in the first folder, of Patroni and its clients in the second, of the
operating system and of HTTP, and the names of the functions and classes that tracebacks show.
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
PACKAGES = ['patroni', 'urllib3', 'etcd', 'kazoo']
# What systemd, Docker, Kubernetes, etcd, libpq and Python's logging write around these messages.
OTHERS = '''asctime levelname msg exc_info MainThread Traceback most recent call last During handling above another occurred Errno UTC CET CEST
    systemd kernel stdout stderr __REALTIME_TIMESTAMP _HOSTNAME _PID SYSLOG_IDENTIFIER textPayload jsonPayload pod_name container_name
    etcdserver mvcc NOSPACE grpc HTTPConnectionPool HTTPSConnectionPool v2 v3 fe_sendauth unexpectedly accepting probably abnormally
    BackOff Evicted FailedAttachVolume FailedMount FailedScheduling NodeNotReady OOMKilling Preempted TaintManagerEviction Killing probe'''


def of_programs(folder):
    for name in PROGRAMS:
        texts = re.findall(rb'(?<=\0)[\t\n -~]{12,}(?=\0)', (folder / name).read_bytes())
        sentences = (text.decode() for text in texts if re.search(rb'[a-z]{2} [a-z]{2}', text))
        yield name
        yield from (re.sub(r'%[-\d.*]*l*[a-zA-Z]', ' ', text) for text in sentences)


def of_packages(folder):
    for file in (file for package in PACKAGES for file in (folder / package).rglob('*.py') if 'test' not in str(file.relative_to(folder))):
        nodes = list(ast.walk(ast.parse(file.read_bytes())))
        documentation = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
        for node in nodes:
            if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in documentation:
                yield re.sub(r'%[-\d.]*[a-z]', ' ', node.value)
            elif isinstance(node, ast.ClassDef) or isinstance(node, ast.FunctionDef) and file.is_relative_to(folder / 'patroni'):
                yield node.name


def main(programs, packages):
    texts = [*of_programs(pathlib.Path(programs)), *of_packages(pathlib.Path(packages)), *map(os.strerror, errno.errorcode),
             *(status.phrase for status in http.HTTPStatus), *calendar.month_abbr, *calendar.day_abbr, OTHERS]
    words = {word.strip('-').lower() for text in texts for word in re.findall(r'[\w-]+', text, re.ASCII)}
    print(*sorted(word for word in words if re.fullmatch(r'[a-z_][a-z_-]{0,48}(\d[a-z]{4,}|\d)?', word)), sep='\n')


if __name__ == '__main__':
    main(*sys.argv[1:])
