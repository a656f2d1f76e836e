"""The less common ways in which the leader changes. The events have the form of those in `events`."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone

from harness.cluster import Member

from .events import PAST_TTL, Scene, Steps, await_loop, reload


def candidate_of(scene: Scene) -> Member:
    return (scene.synchronous or scene.replicas)[0]


@contextmanager
def pre_promote(members: list[Member], body: str) -> Iterator[None]:
    for member in members:
        reload(member, {"postgresql.pre_promote": member.script("fence.sh", body)})
    await_loop()
    yield
    for member in members:
        reload(member, {"postgresql.pre_promote": None})


@contextmanager
def without_rewind(members: list[Member]) -> Iterator[None]:
    """Such members do not log their timeline, so their logs of Patroni do not show whether the leader was promoted."""
    for member in members:
        reload(member, {"postgresql.use_pg_rewind": False})
    await_loop()
    yield
    for member in members:
        reload(member, {"postgresql.use_pg_rewind": None})


def switchover_with_failing_script(scene: Scene) -> Steps:
    with pre_promote([candidate_of(scene)], f"sleep {scene.rng.choice([0, 4])}; exit 1"):
        scene.switch_to(candidate_of(scene))
        yield [scene.leader, candidate_of(scene)], 20


def switchover_with_slow_script(scene: Scene) -> Steps:
    with pre_promote([candidate_of(scene)], "sleep 7"):
        scene.switch_to(candidate_of(scene))
        yield [scene.leader], 8


def crash_with_failing_scripts(scene: Scene) -> Steps:
    with pre_promote(scene.replicas, "exit 1"):
        scene.leader.kill()
        yield [scene.leader], PAST_TTL
    scene.power_on(scene.leader)


def switchover_with_slowly_failing_script(scene: Scene) -> Steps:
    """The others follow the candidate for longer than the key of a crashed leader would last."""
    with pre_promote([candidate_of(scene)], f"sleep {PAST_TTL}; exit 1"):
        scene.switch_to(candidate_of(scene))
        yield [scene.leader, candidate_of(scene)], PAST_TTL + 15


def crash_with_slowly_failing_scripts(scene: Scene) -> Steps:
    with pre_promote(scene.replicas, "sleep 18; exit 1"):
        scene.leader.kill()
        yield [scene.leader], PAST_TTL + 25
    scene.power_on(scene.leader)


def switchover_with_hanging_script(scene: Scene) -> Steps:
    with without_rewind([scene.leader, *scene.replicas]), pre_promote([candidate_of(scene)], "sleep 145"):
        scene.switch_to(candidate_of(scene))
        yield [scene.leader], 140


def crash_with_one_failing_script(scene: Scene) -> Steps:
    """The script fails on the member that runs it first."""
    first = scene.leader.disk / f"fenced-{time.time()}"
    with without_rewind(scene.replicas), pre_promote(scene.replicas, f"mkdir {first} && exit 1; exit 0"):
        scene.leader.kill()
        yield [scene.leader], PAST_TTL + 20
    scene.power_on(scene.leader)


def restart_with_slow_scripts(scene: Scene) -> Steps:
    """The former leader is back and follows its successor long before that is promoted."""
    with pre_promote(scene.replicas, "sleep 35"):
        scene.leader.stop()
        scene.leader.start()
        yield [scene.leader], 35


def partition_with_slow_scripts(scene: Scene) -> Steps:
    """The same with a former leader whose log shows when it stopped taking writes."""
    with pre_promote(scene.replicas, "sleep 50"):
        for other in scene.replicas:
            scene.leader.host.separate(other.host)
        time.sleep(PAST_TTL)
        for other in scene.replicas:
            scene.leader.host.rejoin(other.host)
        yield [scene.leader], 35


def partition_without_rewind(scene: Scene) -> Steps:
    with without_rewind([scene.leader, *scene.replicas]):
        yield from partition_with_slow_scripts(scene)


@contextmanager
def second_slow_promotion(scene: Scene, pair: list[Member]) -> Iterator[None]:
    """Waits until one of the pair is the primary, and switches over to the other, whose script is slow."""
    scene.cluster.wait(lambda: any(member.ask("GET", "/primary")[0] == 200 for member in pair))
    candidate, leader = sorted(pair, key=lambda member: member.ask("GET", "/primary")[0] == 200)
    time.sleep(PAST_TTL)
    with pre_promote([candidate], "sleep 55"):
        _, scene.answer = leader.ask("POST", "/switchover", {"leader": leader.name, "candidate": candidate.name}, seconds=25)
        yield


def former_leader_misses_promotion(scene: Scene) -> Steps:
    """It gets the timeline of the first promotion from a member that still waits for the second."""
    with without_rewind([scene.leader, *scene.replicas]):
        scene.leader.stop()
        with second_slow_promotion(scene, scene.replicas):
            scene.leader.start()
            yield [scene.leader, *scene.replicas], 42


def delayed_replica_misses_promotion(scene: Scene) -> Steps:
    """The same with a replica that sees both elections, but takes part in neither."""
    candidate = candidate_of(scene)
    delayed = next(member for member in scene.replicas if member is not candidate)
    reload(delayed, {"tags.nofailover": True, "postgresql.recovery_conf": {"recovery_min_apply_delay": "55s"}})
    await_loop()
    with without_rewind([scene.leader, *scene.replicas]):
        scene.switch_to(candidate)
        with second_slow_promotion(scene, [scene.leader, candidate]):
            yield [scene.leader, *scene.replicas], 42
    reload(delayed, {"tags.nofailover": False, "postgresql.recovery_conf": None})
    await_loop()


def switchover_through_replica(scene: Scene) -> Steps:
    """The request names no candidate, and is not in the leader's log."""
    _, scene.answer = scene.replicas[0].ask("POST", "/switchover", {"leader": scene.leader.name}, seconds=25)
    yield [scene.leader], 0


def scheduled_switchover(scene: Scene) -> Steps:
    due = datetime.now(timezone.utc) + timedelta(seconds=10)
    body = {"leader": scene.leader.name, "candidate": candidate_of(scene).name, "scheduled_at": due.isoformat()}
    _, scene.answer = scene.leader.ask("POST", "/switchover", body, seconds=25)
    yield [scene.leader], 14


def manual_failover(scene: Scene) -> Steps:
    _, scene.answer = scene.leader.ask("POST", "/failover", {"candidate": candidate_of(scene).name}, seconds=25)
    yield [scene.leader], 0


def restarted_leader(scene: Scene) -> Steps:
    scene.leader.stop()
    time.sleep(scene.rng.choice([0, 5]))
    scene.leader.start()
    yield [scene.leader], 0


KINDS: list[Callable[[Scene], Steps]] = [
    switchover_with_failing_script,
    switchover_with_slow_script,
    crash_with_failing_scripts,
    switchover_with_slowly_failing_script,
    crash_with_slowly_failing_scripts,
    switchover_with_hanging_script,
    crash_with_one_failing_script,
    restart_with_slow_scripts,
    partition_with_slow_scripts,
    partition_without_rewind,
    former_leader_misses_promotion,
    delayed_replica_misses_promotion,
    switchover_through_replica,
    scheduled_switchover,
    manual_failover,
    restarted_leader,
]
