"""Clients that stay connected, write regularly, and reconnect after an error."""

import contextlib
import threading
import time

import psycopg2
from harness.servers import SECRET
from harness.stage import WRITE

PAUSE_SECONDS = 0.3


class Client:
    """`wrote_at` is the time at which its last successful write began."""

    def __init__(self, stage, role, database, way):
        self.role, self.dsn = role, f"{way} user={role} dbname={database} password={SECRET}"
        self.wrote_at, self.error, self.ended = 0, None, threading.Event()
        stage.servers.ends.callback(self.ended.set)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while not self.ended.wait(PAUSE_SECONDS):
            try:
                self.run_session()
            except psycopg2.Error as error:
                self.error = " ".join(str(error).split())

    def run_session(self):
        options = {"application_name": self.role, "connect_timeout": 3, "tcp_user_timeout": 4000, "keepalives_idle": 2}
        with contextlib.closing(psycopg2.connect(self.dsn, **options)) as connection:
            connection.autocommit = True
            while not self.ended.is_set():
                began = time.monotonic()
                connection.cursor().execute(WRITE)
                self.wrote_at, self.error = began, None
                time.sleep(PAUSE_SECONDS)
