"""Harmless trouble that the logs of a cluster in use are full of."""

import random
import socket
import struct

from harness.cluster import Member

from .clients import repeat, sql

MISTAKES = (
    ["insert into stock values (1, 1)"],
    ["select * from promo_codes"],
    ["select 1/0"],
    ["selec 1"],
    ["select * from pg_authid"],
    ["set statement_timeout = 200", "select pg_sleep(1)"],
    ["select pg_sleep(1.1)"],
)


def health_check(member: Member, rng: random.Random) -> None:
    """Ask as a load balancer does: close with a reset, sometimes before the answer."""
    with socket.create_connection((member.address, 8008), 1) as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.send(b"GET /primary HTTP/1.0\r\n\r\n")
        if rng.random() < 0.93:
            connection.recv(20)


def work(member: Member, rng: random.Random) -> None:
    if sql(member, "select pg_is_in_recovery()", user="app") == [(False,)]:
        sql(member, "update stock set n = n + 1", *rng.choice(MISTAKES), user="app")


def wrong_login(member: Member) -> None:
    sql(member, user="monitor", password="outdated")


def start(members: list[Member], seed: int) -> None:
    rng = random.Random(seed)
    for member in members:
        repeat(3, health_check, member, rng)
        repeat(5, work, member, rng)
        repeat(17, wrong_login, member)
