"""The truth, from SQL and REST. Of the logs it notes only the sizes, so that they can be cut exactly."""

import json
import time
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from harness.cluster import Cluster, Member

from .clients import connect, repeat
from .settings import TIMEOUTS

PERIOD = 0.5
STATE = "select pg_is_in_recovery(), (select status from pg_stat_wal_receiver), (select max(placed) from orders)"


class Observer:
    def __init__(self, cluster: Cluster) -> None:
        self.logs = log_files(cluster)
        self.samples: list[dict[str, Any]] = []
        self.commits: list[tuple[float, str]] = []
        self.states = {member.name: "down" for member in cluster.members}
        self.dcs_seen = {member.name: 0.0 for member in cluster.members}
        self.newest_row = 0.0
        for member in cluster.members:
            repeat(PERIOD, self.write, member)
            repeat(PERIOD, self.watch_postgres, member)
            repeat(1.5, self.watch_patroni, member)
        repeat(PERIOD, self.sample)

    def write(self, member: Member) -> None:
        """One writer for each member, so that a commit that hangs on one does not hide a new primary."""
        with closing(connect(member, "app")) as connection:
            cursor = connection.cursor()
            while True:
                cursor.execute("select pg_is_in_recovery()")
                if not cursor.fetchone()[0]:
                    row = time.time()
                    cursor.execute("insert into orders values (%s)", (row,))
                    self.commits.append((round(time.time(), 2), member.name))
                    self.newest_row = max(self.newest_row, row)
                time.sleep(PERIOD)

    def watch_postgres(self, member: Member) -> None:
        try:
            with closing(connect(member)) as connection:
                cursor = connection.cursor()
                while True:
                    expected = self.newest_row - 2
                    cursor.execute(STATE)
                    in_recovery, receiver, newest = cursor.fetchone()
                    streams = receiver == "streaming" and (newest or 0) >= expected
                    self.states[member.name] = "primary" if not in_recovery else "streaming" if streams else "detached"
                    time.sleep(PERIOD)
        finally:
            self.states[member.name] = "down"

    def watch_patroni(self, member: Member) -> None:
        with suppress(ValueError):
            self.dcs_seen[member.name] = json.loads(member.ask("GET", "/patroni", seconds=60)[1]).get("dcs_last_seen", 0)

    def sample(self) -> None:
        now = time.time()
        self.samples.append(
            {
                "time": round(now, 2),
                "commit": bool(self.commits) and now - self.commits[-1][0] < 3 * PERIOD,
                "members": dict(self.states),
                "in_dcs": [name for name, seen in self.dcs_seen.items() if now - seen < TIMEOUTS["loop_wait"] + 4],
                "ends": [path.stat().st_size for path in self.logs.values()],
            }
        )

    def healthy(self) -> bool:
        """commits, one primary and two streaming replicas"""
        return len(self.samples) >= 4 and all(
            sample["commit"]
            and len(sample["in_dcs"]) == len(self.states)
            and sorted(sample["members"].values()) == ["primary", "streaming", "streaming"]
            for sample in self.samples[-4:]
        )


def log_files(cluster: Cluster) -> dict[str, Path]:
    """Each log by its name in the recording."""
    files = {}
    for number, member in enumerate(cluster.members):
        files[f"{member.name}/patroni.log"] = member.patroni_log.path
        files[f"{member.name}/postgresql.log"] = member.postgresql_log.path
        files[f"{member.name}/etcd.log"] = cluster.etcd.folder / f"{number}.log"
    return files
