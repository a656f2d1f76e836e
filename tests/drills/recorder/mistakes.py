"""What administrators and their platforms do to a cluster. The events have the form of those in `events`."""

import os
import signal
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress

import psycopg2

from .clients import connect, sql
from .events import PAST_TTL, Scene, Steps
from .rare_events import DISCONNECT_APP, change_config


def stopped_cluster(scene: Scene) -> Steps:
    for member in [*scene.replicas, scene.leader]:
        member.stop()
    yield scene.cluster.members, PAST_TTL
    for member in [scene.leader, *scene.replicas]:
        member.start()


def frozen_host(scene: Scene) -> Steps:
    """All processes on the leader's host stand still, as in a paused virtual machine."""
    pids = scene.leader.host.pids()

    def send(number: signal.Signals) -> None:
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    send(signal.SIGSTOP)
    yield [scene.leader], PAST_TTL
    send(signal.SIGCONT)


def promoted_replica(scene: Scene) -> Steps:
    sql(scene.replicas[0], "select pg_promote(false)")
    yield scene.replicas[:1], 10


def repeated_crashes(scene: Scene) -> Steps:
    for _ in range(3):
        if pid := scene.leader.postmaster():
            os.kill(pid, signal.SIGKILL)
        time.sleep(9)
    yield [scene.leader], 0


def smart_shutdown(scene: Scene) -> Steps:
    """Patroni's own session keeps the server from stopping."""
    pid = scene.leader.postmaster()
    with closing(connect(scene.leader)) as session:
        os.kill(pid, signal.SIGTERM)
        session.cursor().execute(DISCONNECT_APP)
    yield [scene.leader], PAST_TTL
    os.kill(pid, signal.SIGINT)


def revoked_privilege(scene: Scene) -> Steps:
    """The noise has the same error now and then."""
    sql(scene.leader, "revoke insert on orders from app")
    yield [scene.leader], 24
    sql(scene.leader, "grant insert on orders to app")


def exhausted_connections(scene: Scene) -> Steps:
    """The application keeps its sessions, so only a few logins fail."""
    with ExitStack() as sessions, suppress(psycopg2.Error):
        while True:
            sessions.callback(connect(scene.leader, "monitor").close)
    yield [scene.leader], 12


def strict_mode_without_standby(scene: Scene) -> Steps:
    mode = scene.cluster.settings()["synchronous_mode"]
    change_config(scene, {"synchronous_mode": mode or True, "synchronous_mode_strict": True})
    for member in scene.replicas:
        member.stop()
    yield scene.replicas, PAST_TTL
    for member in scene.replicas:
        member.start()
    time.sleep(10)
    change_config(scene, {"synchronous_mode": mode, "synchronous_mode_strict": None})


def switchover_to_dying_member(scene: Scene) -> Steps:
    candidate = (scene.synchronous or scene.replicas)[0]
    threading.Timer(1, candidate.kill).start()
    scene.switch_to(candidate)
    yield [scene.leader, candidate], PAST_TTL
    scene.power_on(candidate)


def crash_after_switchover(scene: Scene) -> Steps:
    candidate = (scene.synchronous or scene.replicas)[0]
    scene.switch_to(candidate)
    time.sleep(6)
    victim = scene.cluster.leader()
    victim.kill()
    yield [victim], PAST_TTL
    scene.power_on(victim)


def patroni_restarted_in_pause(scene: Scene) -> Steps:
    """This is how Patroni is upgraded. It does no harm."""
    change_config(scene, {"pause": True})
    for member in [*scene.replicas, scene.leader]:
        member.restart()
        time.sleep(6)
    change_config(scene, {"pause": None})
    yield scene.cluster.members, 0


def failing_archive(scene: Scene) -> Steps:
    def restart_with(mode: str | None, command: str | None) -> None:
        change_config(scene, {"postgresql": {"parameters": {"archive_mode": mode, "archive_command": command}}})
        scene.leader.restart_postgresql()

    restart_with("on", "cp %p /absent/%f")
    time.sleep(3)
    sql(scene.leader, "select pg_switch_wal()")
    yield [scene.leader], 12
    restart_with(None, None)


KINDS: list[Callable[[Scene], Steps]] = [
    stopped_cluster,
    frozen_host,
    promoted_replica,
    repeated_crashes,
    smart_shutdown,
    revoked_privilege,
    exhausted_connections,
    strict_mode_without_standby,
    switchover_to_dying_member,
    crash_after_switchover,
    patroni_restarted_in_pause,
    failing_archive,
]
