"""Switches over and sees what works. It knows neither the change nor the plan."""

import contextlib
import time

import psycopg2
from harness.servers import PATIENCE_SECONDS, wait_for
from harness.stage import WRITE

# A changed setting must not hinder the observer's own session.
OPTIONS = (
    "-c statement_timeout=10s -c lock_timeout=0 -c idle_session_timeout=0 -c default_transaction_read_only=off -c search_path=public "
    "-c synchronous_commit=local -c session_preload_libraries= -c local_preload_libraries= -c jit=off"
)


def query(member, *statements):
    """The first column of the last statement. It is empty after an error."""
    way = {"host": str(member.sockets), "user": "postgres", "options": OPTIONS, "connect_timeout": 5}
    with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(**way)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        for statement in statements:
            cursor.execute(statement)
        return [row[0] for row in cursor]
    return []


class Observation:
    """What has worked with this leader since the observation began."""

    def __init__(self, site, leader, archiving):
        self.site, self.leader, self.archiving = site, leader, archiving
        self.began, self.position, self.segment = time.monotonic(), [], []

    def streaming(self):
        self.position = self.position or query(self.leader, WRITE, "SELECT pg_current_wal_lsn()")
        if not self.position:
            return []
        condition = f"state = 'streaming' AND flush_lsn >= '{self.position[0]}'"
        return query(self.leader, f"SELECT application_name FROM pg_stat_replication WHERE {condition}")

    def archives(self):
        self.segment = self.segment or query(self.leader, WRITE, "SELECT pg_walfile_name(pg_switch_wal())")
        return self.segment and any(self.site.repository.glob(f"archive/demo/*/*/{self.segment[0]}-*"))

    def failures(self):
        found = [f"{client.role} cannot write" for client in self.site.clients if client.wrote_at < self.began]
        working = [self.leader.name, *self.streaming()]
        found += [f"{member.name} does not stream" for member in self.site.stage.members if member.name not in working]
        if self.archiving and not self.archives():
            found.append(f"{self.leader.name} does not archive")
        return found


def failures(site, leader, seconds, archiving=True):
    """Waits until everything works, and returns what still does not after so many seconds."""
    observation = Observation(site, leader, archiving)
    while (found := observation.failures()) and time.monotonic() < observation.began + seconds:
        time.sleep(0.3)
    return found


def switch_over(site, leader, candidate, seconds):
    """Returns the harm."""
    # The request comes from the leader's host, where patrolint ran.
    command = "patronictl", "-c", leader.file, "switchover", "--leader", leader.name, "--candidate", candidate.name, "--force"
    outcome = site.stage.run_on(leader, "timeout", PATIENCE_SECONDS - 5, *command)
    if outcome.code == 1 or "Switchover failed, details: 4" in outcome.text:
        return ["Patroni refused the switchover"]
    try:
        wait_for(lambda: query(candidate, "SELECT pg_is_in_recovery()") == [False], "the promotion", seconds)
    except TimeoutError:
        return [f"{candidate.name} was not promoted"]
    return failures(site, candidate, seconds)
