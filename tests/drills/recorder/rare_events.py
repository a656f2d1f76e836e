"""Faults that leave Patroni's loops healthy, or that overlap. They have the form of those in `events`."""

import os
import signal
import time
from collections.abc import Callable
from contextlib import closing, suppress

import psycopg2
from harness.servers import SECRET

from .clients import connect, sql
from .events import PAST_TTL, Scene, Steps, await_loop

DISCONNECT_APP = "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'"


def change_config(scene: Scene, changes: dict[str, object]) -> None:
    scene.leader.ask("PATCH", "/config", changes, seconds=25)
    await_loop()


def exhausted_sequence(scene: Scene) -> Steps:
    sql(scene.leader, "alter table orders add if not exists id serial", "select setval('orders_id_seq', 2147483647)")
    yield [scene.leader], 24
    sql(scene.leader, "select setval('orders_id_seq', 1)")


def expired_password(scene: Scene) -> Steps:
    sql(scene.leader, "alter role app valid until '2020-01-01'", DISCONNECT_APP)
    yield [scene.leader], 24
    sql(scene.leader, "alter role app valid until 'infinity'")


def missing_session_library(scene: Scene) -> Steps:
    sql(scene.leader, "alter role app set session_preload_libraries = pg_absent", DISCONNECT_APP)
    yield [scene.leader], 24
    sql(scene.leader, "alter role app reset session_preload_libraries")


def recovery_conflicts(scene: Scene) -> Steps:
    change_config(scene, {"postgresql": {"parameters": {"max_standby_streaming_delay": 0}}})
    for _ in range(12):
        with suppress(psycopg2.Error), closing(connect(scene.replicas[0], "app")) as reader:
            reader.cursor().execute("begin; select * from stock")
            sql(scene.leader, "begin", "lock stock", "commit")
            reader.cursor().execute("select pg_sleep(0.9)")
        time.sleep(1.5)
    yield scene.replicas[:1], 0
    change_config(scene, {"postgresql": {"parameters": {"max_standby_streaming_delay": None}}})


def paused_replay(scene: Scene) -> Steps:
    sql(scene.replicas[0], "select pg_wal_replay_pause()")
    yield scene.replicas[:1], 24
    sql(scene.replicas[0], "select pg_wal_replay_resume()")


def killed_patroni(scene: Scene) -> Steps:
    """Its PostgreSQL stays a primary."""
    scene.leader.process.kill()
    yield [scene.leader], PAST_TTL
    scene.leader.start()


def etcd_requires_login(scene: Scene) -> Steps:
    etcd = scene.cluster.etcd
    for command in (f"user add root:{SECRET}", "user grant-role root root", "auth enable"):
        etcd.checked(*command.split())
    yield scene.cluster.members, PAST_TTL
    etcd.checked("--user", f"root:{SECRET}", "auth", "disable")
    etcd.checked("user", "delete", "root")
    # Patroni keeps trying to log in until it is restarted.
    for member in [*scene.replicas, scene.leader]:
        member.stop()
    for member in [scene.leader, *scene.replicas]:
        member.start()


def no_free_inodes(scene: Scene) -> Steps:
    disk = os.statvfs(scene.leader.disk)
    scene.leader.remount(f"nr_inodes={disk.f_files - disk.f_ffree}")
    with suppress(psycopg2.Error):
        sql(scene.leader, "checkpoint")
    yield [scene.leader], 2 * PAST_TTL
    scene.leader.remount(f"nr_inodes={disk.f_files}")


def outage_during_another_fault(scene: Scene) -> Steps:
    """One etcd server is down, and meanwhile somebody stops the primary of the paused cluster."""
    number = scene.cluster.members.index(scene.replicas[0])
    scene.cluster.etcd.stop(number)
    time.sleep(20)
    change_config(scene, {"pause": True})
    scene.leader.tool("pg_ctl", "stop", "-D", scene.leader.data)
    yield [scene.leader], PAST_TTL
    change_config(scene, {"pause": None})
    time.sleep(20)
    scene.cluster.etcd.start(number)


def frozen_etcd(scene: Scene) -> Steps:
    """The servers log nothing about the freeze until it is over."""
    for process in scene.cluster.etcd.processes:
        process.send_signal(signal.SIGSTOP)
    yield scene.cluster.members, PAST_TTL
    for process in scene.cluster.etcd.processes:
        process.send_signal(signal.SIGCONT)


def hung_etcd_restarted(scene: Scene) -> Steps:
    """Two servers hang, and are repaired by a restart. Their stop is logged, but it is not the cause."""
    etcd, hung = scene.cluster.etcd, (0, 1)
    for number in hung:
        etcd.processes[number].send_signal(signal.SIGSTOP)
    yield scene.cluster.members, PAST_TTL
    for number in hung:
        etcd.processes[number].terminate()
        etcd.processes[number].send_signal(signal.SIGCONT)
    for number in hung:
        etcd.stop(number)
    for number in hung:
        etcd.start(number)


KINDS: list[Callable[[Scene], Steps]] = [
    exhausted_sequence,
    expired_password,
    missing_session_library,
    recovery_conflicts,
    paused_replay,
    killed_patroni,
    etcd_requires_login,
    no_free_inodes,
    outage_during_another_fault,
    frozen_etcd,
    hung_etcd_restarted,
]
