"""A client that writes numbered rows all the time, and knows which of them the cluster must have."""

import contextlib
import itertools
import threading
import time
import typing

from harness.runner import expect
from harness.servers import SECRET

TIMELINE = "('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int"
TABLE = "CREATE TABLE ledger (number int PRIMARY KEY, timeline int NOT NULL)"


class Moment(typing.NamedTuple):
    """A point between two commits, as each kind of target, and the rows that existed then."""

    time: str
    lsn: str
    name: str
    rows: frozenset


class Error(typing.NamedTuple):
    """A connection or a write that failed. The time is that of `time.monotonic()`."""

    time: float
    message: str


class Ledger(threading.Thread):
    """`acknowledged` has the timeline of each row whose commit was acknowledged. The client waits while somebody holds `turn`."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.acknowledged, self.turn, self.ended = site, {}, threading.RLock(), threading.Event()
        self.numbers, self.points = itertools.count(1), itertools.count(1)
        self.commit_times, self.errors = [], []
        site.execute(site.primary, TABLE)
        site.servers.ends.callback(self.ended.set)
        self.start()

    def run(self):
        # Only the Python of Patroni's environment has it.
        import psycopg2

        hosts = ",".join(member.address for member in self.site.members)
        dsn = f"host={hosts} user=postgres password={SECRET} target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=5000"
        while not self.ended.wait(0.2):
            try:
                with contextlib.closing(psycopg2.connect(dsn)) as connection:
                    self.write(connection)
            except psycopg2.Error as error:
                self.errors.append(Error(time.monotonic(), str(error).strip()))

    def write(self, connection):
        connection.autocommit = True
        cursor = connection.cursor()
        while not self.ended.wait(0.05):
            with self.turn:
                number = next(self.numbers)
                cursor.execute(f"INSERT INTO ledger VALUES ({number}, {TIMELINE}) RETURNING timeline")
                # PostgreSQL warns if it gives up waiting for the synchronous standby.
                if not connection.notices:
                    self.commit_times.append(time.monotonic())
                    self.acknowledged[number] = cursor.fetchone()[0]
                connection.notices.clear()

    def longest_gap(self, since):
        """The most seconds without an acknowledged commit, between `since`, a value of `time.monotonic()`, and the last commit.

        An outage counts only when it has ended, so call `advance` first. The time in which somebody holds `turn` counts too.
        """
        times = [since, *(moment for moment in self.commit_times if moment > since)]
        expect(len(times) > 1, "the client has not committed since then")
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def advance(self, rows=5):
        count = len(self.acknowledged) + rows

        def has_written():
            """commits of the client"""
            return len(self.acknowledged) >= count

        self.site.wait(has_written)

    def rows(self, member, condition="true"):
        return frozenset(map(int, self.site.execute(member, f"SELECT number FROM ledger WHERE {condition}").split()))

    def mark(self):
        with self.turn:
            leader, name = self.site.wait(self.site.leader), f"point_{next(self.points)}"
            now = """to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US"+00"')"""
            moment, lsn = self.site.execute(leader, f"SELECT {now}, pg_create_restore_point('{name}')").split("|")
            return Moment(moment, lsn, f"name:{name}", self.rows(leader))

    def marks(self, count):
        """Moments with commits before and after each, in several WAL segments."""
        # pgBackRest knows the end of a backup only to the second.
        time.sleep(1)
        moments = []
        for number in range(count):
            self.advance()
            moments.append(self.mark())
            if number % 3 == 1:
                self.site.execute(self.site.leader(), "SELECT pg_switch_wal()")
        self.advance()
        return moments

    def expect_rows(self, moment=None, timeline=0):
        """Up to this timeline, each member has exactly the rows of the moment. Of later timelines, it has all acknowledged rows."""
        self.advance()
        with self.turn:
            self.site.catch_up()
            later = {number for number, its_timeline in self.acknowledged.items() if its_timeline > timeline}
            wanted = moment.rows if moment else frozenset()
            for member in self.site.members:
                found = self.rows(member, f"timeline <= {timeline}")
                expect(found == wanted, f"{member.name} lacks the rows {span(wanted - found)}, and has {span(found - wanted)} too many")
                missing = later - self.rows(member)
                expect(not missing, f"{member.name} lacks the acknowledged rows {span(missing)}")


def span(numbers):
    return f"{min(numbers)} to {max(numbers)} ({len(numbers)})" if numbers else "(none)"
