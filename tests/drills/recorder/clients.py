"""SQL sessions over the network, as an application has them, and loops that repeat them."""

import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from http.client import HTTPException
from typing import Any

import psycopg2
from harness.cluster import Member
from harness.servers import SECRET


def connect(member: Member, user: str = "postgres", database: str = "shop", password: str = SECRET) -> Any:
    connection = psycopg2.connect(host=member.address, user=user, password=password, dbname=database, connect_timeout=2, sslmode="disable")
    connection.autocommit = True
    return connection


def sql(member: Member, *statements: str, **login: str) -> list[Any]:
    with closing(connect(member, **login)) as connection:
        cursor = connection.cursor()
        for statement in statements:
            cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


def repeat(pause: float, action: Callable[..., object], *args: object) -> None:
    """Repeat in the background. Failed connections are what a drill is about, so they do not end the loop."""

    def loop() -> None:
        while True:
            with suppress(psycopg2.Error, OSError, HTTPException):
                action(*args)
            time.sleep(pause)

    threading.Thread(target=loop, daemon=True).start()
