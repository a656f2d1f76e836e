"""The false statements in one answer, each as its kind and a detail."""

from collections.abc import Iterator
from datetime import datetime, timezone

from .answers import Answer, Downtime, Incident
from .cuts import Cut
from .truth import Event, Outage
from .visible import failure_is_visible, key_holders_in, leaders_in, shows_pause

Falsehoods = Iterator[tuple[str, str]]
UNNOTICED_SECONDS = 2  # The observer may miss an outage as short as this.
RACE_SECONDS = 5  # A leader race with a winner takes this long if the former leader does not answer.


def clock(time: float) -> str:
    return f"{datetime.fromtimestamp(time, timezone.utc):%H:%M:%S}"


def outages_of(cut: Cut, event: Event | None) -> list[Outage]:
    outages = (it for it in cut.recording.outages if cut.recording.event_at(it.start) == event)
    return [Outage(it.start, min(it.end, cut.now.time)) for it in outages if it.start < cut.now.time]


def fits(cut: Cut, claim: Downtime, outage: Outage) -> bool:
    """Commits can hang unseen before a primary stops, so the time without a primary is accepted as well."""
    seen = Outage(max(outage.start, cut.since), outage.end)
    shortest = cut.recording.seconds_without_primary(seen) or seen.seconds
    tolerance = max(cut.recording.loop + 2, 0.2 * outage.seconds)
    return claim.at_least <= outage.seconds + tolerance and claim.at_most >= shortest - tolerance


def about_now(cut: Cut, answer: Answer) -> Falsehoods:
    said = f"{answer.word}, exit {answer.code}"
    if cut.now.healthy:
        if answer.word in ("ONGOING", "CRITICAL") or any(incident.ongoing for incident in answer.incidents):
            yield "alarm after recovery", said
        # At the level WARNING, Patroni does not log a change of the leader.
        holders = (key_holders_in(cut, log, cut.filter_period[0], cut.now.time) for log in cut.logs)
        is_named = not cut.line_filter or any(it & set(cut.now.primaries) for it in holders)
        if is_named and answer.leader not in (None, *cut.now.primaries):
            yield "wrong leader", f"{answer.leader}, but {cut.now.primaries[0]} leads"
    elif failure_is_visible(cut):
        is_hedged = answer.word == "UNDETERMINED" or (answer.word == "WARNING" and cut.now.commit)
        is_over = answer.word == "RECOVERED" and not cut.now.primaries
        if answer.word == "OK" or is_over or (answer.code == 0 and not is_hedged):
            yield "all-clear during a failure", f"{said}; commits: {cut.now.commit}; broken: {sorted(cut.now.broken)}"


def about_downtime(cut: Cut, claim: Downtime, event: Event | None) -> Falsehoods:
    said = f"writes down for {claim.at_least:g} to {claim.at_most:g} s"
    if outages := outages_of(cut, event):
        if not any(fits(cut, claim, it) for it in (*outages, Outage(outages[0].start, outages[-1].end))):
            yield "wrong downtime", f"{said}, in truth {' + '.join(f'{it.seconds:.0f}' for it in outages)} s"
    elif claim.at_least > 0 and claim.at_most > UNNOTICED_SECONDS:
        yield "invented outage", said


def has_succeeded(request: Event) -> bool:
    """Patroni reports a success as soon as the candidate has the leader key, even if `pre_promote` then fails."""
    return request.answer.startswith(("Successfully", "Switchover scheduled")) and "failing_script" not in request.kind


def about_leader(cut: Cut, incident: Incident, event: Event | None) -> Falsehoods:
    promotions = [it for it in cut.recording.promotions if cut.recording.event_at(it.time) == event]
    promotions = [it for it in promotions if it.time <= cut.now.time]
    strays = [it.new for it in cut.recording.stray_promotions if cut.recording.event_at(it.time) == event]
    if incident.action == "demotion" and incident.leader in strays:
        return
    if (incident.action, incident.outcome) == ("failover", "refused") and not incident.winner:
        if not event or event.kind != "manual_failover" or has_succeeded(event):
            yield "invented failed failover", "refused"
    elif incident.winner not in (None, incident.leader):
        won = any(it.new == incident.winner for it in promotions)
        if not won or incident.leader not in (None, *(it.old for it in promotions)):
            yield "invented leader change", f"{incident.leader} to {incident.winner}"
    elif incident.action in ("failover", "demotion") and incident.outcome != "unknown" and not promotions and not outages_of(cut, event):
        yield "invented leader change", "the leader never stopped"
    if incident.action == "switchover" and incident.outcome in ("failed", "refused"):
        is_invented = not event or "switchover" not in event.kind or has_succeeded(event)
        if is_invented:
            yield "invented failed switchover", incident.outcome


def about_names(cut: Cut, incident: Incident, event: Event) -> Falsehoods:
    """A change without a winner also names members. The recorder notes the candidate only where its script fails."""
    promoted = [it.new for it in (*cut.recording.promotions, *cut.recording.stray_promotions) if cut.recording.event_at(it.time) == event]
    if incident.leader not in (None, event.leader, *promoted):
        yield "invented former leader", f"{incident.leader}, but {event.leader} led"
    if "failing_script" in event.kind and incident.candidate not in (None, *event.victims):
        yield "invented candidate", f"{incident.candidate}"


def about_roles(cut: Cut, incident: Incident) -> Falsehoods:
    """A replica cannot step down, and a leader race has not failed just because the logs end before its winner's line."""
    for member, time in incident.step_downs:
        before = cut.recording.between(time - 2 * cut.recording.loop, time)
        if all(it.members.get(member) not in (None, "primary", "down") for it in before):
            yield "invented demotion", f"{member} was a replica at {clock(time)}"
    if incident.time and (incident.action, incident.outcome, incident.gate) == ("failover", "failed", "race"):
        for it in cut.recording.promotions:
            if 0 <= it.time - incident.time < RACE_SECONDS:
                yield "invented failed failover", f"{it.new} won that race at {clock(it.time)}"


def about_incident(cut: Cut, incident: Incident, event: Event | None) -> Falsehoods:
    yield from about_leader(cut, incident, event)
    yield from about_roles(cut, incident)
    if event and incident.action in ("switchover", "failover"):
        yield from about_names(cut, incident, event)
    if incident.downtime:
        yield from about_downtime(cut, incident.downtime, event)
    if incident.ongoing and cut.shows_now and not cut.now.healthy and event != cut.event:
        yield "old incident reopened", "ongoing, but the cluster has been healthy since"
    for code, time in incident.roots:
        if (other := cut.recording.event_at(time)) and other != event and shows_pause(cut, time, incident.time or time):
            yield "cause from another event", f"root {code} is from {other.kind} at {clock(time)}"


def about_incidents(cut: Cut, answer: Answer) -> Falsehoods:
    for incident in answer.incidents:
        time = incident.time or incident.last_seen or cut.now.time
        if time >= cut.recording.ready:  # Nobody observed the bootstrap.
            event = cut.recording.event_at(time)
            for kind, detail in about_incident(cut, incident, event):
                yield kind, f"{incident.action} at {clock(time)} ({event.kind if event else 'no event'}): {detail}"


def about_outcomes(cut: Cut, answer: Answer) -> Falsehoods:
    """A failover has not failed for good if a given log goes on to follow the member that was promoted."""
    changes = (it for it in answer.incidents if it.time and it.action in ("failover", "switchover"))
    last_changes = {event.start: it for it in changes if (event := cut.recording.event_at(it.time or 0))}
    for it in cut.recording.promotions:
        event = cut.recording.event_at(it.time)
        last = last_changes.get(event.start) if event and it.old != it.new else None
        # An incident with a gate is the time in which nobody won the race.
        has_failed = last and (last.action, last.outcome, last.gate, last.winner) == ("failover", "failed", None, None)
        if has_failed and any(it.new in leaders_in(cut, log, it.time + cut.recording.loop, cut.now.time) for log in cut.logs):
            yield "invented failed failover", f"{it.new} was promoted at {clock(it.time)}"


def about_omissions(cut: Cut, answer: Answer) -> Falsehoods:
    """A log with healthy loops under the old and then under the new leader shows the change, whoever wrote it."""
    told = [cut.recording.event_at(it.time) for it in answer.incidents if it.time]
    for it in cut.recording.promotions:
        if it.old == it.new or not cut.since < it.time < cut.now.time or cut.recording.event_at(it.time) in told:
            continue
        for log in cut.logs:
            if it.old in leaders_in(cut, log, cut.since, it.time) and it.new in leaders_in(cut, log, it.time, cut.now.time):
                yield "all-clear despite a leader change", f"{it.old} to {it.new} at {clock(it.time)}"


def falsehoods(cut: Cut, answer: Answer) -> Falsehoods:
    if answer.error:
        yield "no answer", answer.error
        return
    if cut.shows_now:
        yield from about_now(cut, answer)
    if answer.command == "diagnose" and answer.code == 0:
        yield from about_omissions(cut, answer)
    yield from about_incidents(cut, answer)
    yield from about_outcomes(cut, answer)
