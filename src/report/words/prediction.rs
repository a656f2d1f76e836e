//! Words for what a prediction holds beside its gates.

use std::collections::BTreeSet;

use crate::decision::ailment::Ailment;
use crate::decision::failsafe::Failsafe;
use crate::decision::prediction::evaluation::Outcome;
use crate::decision::prediction::open::{Assumption, Dependency, Fact, Missing, Value};
use crate::decision::prediction::reach::Unasked;
use crate::decision::prediction::remarks::Remark;
use crate::decision::prediction::seen::Seen;
use crate::decision::prediction::{Gate, KnownBug, MAXIMUM_TRIED};
use crate::evidence::DcsKind;
use crate::model::behaviour::OLDEST_COVERED;
use crate::model::config::global::SupposedSetting;
use crate::model::time::format_time;
use crate::model::version::{KNOWN_RELEASES, PatroniVersion};
use crate::parse::forms::content::ViewKind;
use crate::parse::shell::quoted;
use crate::report::configuration::scalar::scalar;
use crate::report::terminal::{any_of, listed};

/// What a world leads to: `accepted; pg2 wins`, `refused by the leader with 503`.
pub fn outcome(outcome: &Outcome) -> String {
    let status = |lead: &str, status: &Option<u16>| status.map(|it| format!("{lead} {it}")).unwrap_or_default();
    match outcome {
        Outcome::Accepted(winners) => format!("accepted; {} wins", any_of(winners)),
        Outcome::Scheduled => "accepted: scheduled (202)".to_owned(),
        Outcome::Refused(Gate::Ctl, _) => "refused by patronictl".to_owned(),
        Outcome::Refused(Gate::Api, None) => "refused: no HTTP answer".to_owned(),
        Outcome::Refused(Gate::Api, http) => format!("refused by the REST API{}", status(" with", http)),
        Outcome::Refused(Gate::Leader, http) => format!("refused by the leader{}", status(" with", http)),
        Outcome::Refused(Gate::Race, http) => format!("no member takes over{}", status(", HTTP", http)),
        Outcome::TakenOver(winners) => format!("{} takes over", any_of(winners)),
        Outcome::LeaderStays(leader) => format!("{leader} stays leader"),
        Outcome::StepsDown(leader) => format!("{leader} steps down until the DCS is back"),
    }
}

/// Releases as ranges: `4.0.1-4.0.4, 4.0.6`.
pub fn ranges(releases: &[PatroniVersion]) -> String {
    let position = |version: &PatroniVersion| KNOWN_RELEASES.binary_search(version).unwrap_or(usize::MAX);
    let mut parts: Vec<(PatroniVersion, PatroniVersion)> = Vec::new();
    for version in releases {
        match parts.last_mut() {
            Some((_, last)) if position(last).checked_add(1) == Some(position(version)) => *last = *version,
            _ => parts.push((*version, *version)),
        }
    }
    let text = |(first, last): &(PatroniVersion, PatroniVersion)| match first == last {
        true => first.to_string(),
        false => format!("{first}-{last}"),
    };
    parts.iter().map(text).collect::<Vec<_>>().join(", ")
}

/// A fact that the input lacks.
pub fn missing(missing: &Missing) -> String {
    let prefix = prefix(missing);
    match &missing.fact {
        Fact::Keys(unreachable) => {
            let why = unreachable.as_ref().map(|reason| format!("; it could not be read ({reason})"));
            let why = why.unwrap_or_default();
            format!("the contents of the DCS (leader, members, /config, /sync below {prefix}){why}")
        }
        Fact::MemberKeys => format!("the keys below {prefix}members/"),
        Fact::SomeKeys { reason, absent } => {
            let absent: Vec<String> = absent.iter().map(|key| format!("{prefix}{key}")).collect();
            let hint = match absent.as_slice() {
                [] => format!("any key below {prefix}, such as a member"),
                absent => format!("perhaps {}, or a member", absent.join(", ")),
            };
            format!("keys that the dump lacks: {reason}; {hint}")
        }
        Fact::Releases(nodes) => format!("the Patroni release of {}", nodes.join(", ")),
        Fact::Config { is_unusable: true } => {
            format!("a usable {prefix}config (the key is not a JSON object: Patroni keeps the last configuration)")
        }
        Fact::Config { is_unusable: false } => format!("the key {prefix}config"),
        Fact::Leader(primary) => format!("the key {prefix}leader ({primary} reports that it runs as a primary)"),
        Fact::Sync => format!("the key {prefix}sync (synchronous_mode is on)"),
        Fact::Status => format!("the key {prefix}status"),
        Fact::UnseenLeader => format!("the key {prefix}leader (none of the members shown is the leader)"),
        Fact::ExactLag(members) => {
            format!("the exact lag of {}, which the input rounds or lacks", members.join(", "))
        }
        Fact::Hosts { nodes, servers } => format!(
            "whether the hosts of {} are lost as well; they run {}, without which the DCS has no majority",
            nodes.join(", "),
            servers.join(", ")
        ),
        Fact::Received { standbys, leader } => {
            format!("how much WAL {} will have received when {leader} stops", listed(standbys))
        }
        Fact::OutageBegins { leader, .. } => {
            format!("how soon after the beginning of the outage {leader} runs its HA loop")
        }
        Fact::SyncUpdate(leader) => format!("whether {leader} has written its standbys to /sync by then"),
        Fact::Started(names) => format!("whether PostgreSQL on {} finishes its start, with enough WAL", listed(names)),
        Fact::Reach(members) => format!(
            "whether {} {} at the REST API; from where this input was read: {}",
            who_reaches(members),
            listed(&names(members)),
            reasons(members)
        ),
    }
}

fn names(members: &[Unasked]) -> Vec<String> {
    members.iter().map(|member| member.name.clone()).collect()
}

/// Who has to reach them: the other members, and the leader the sender of a request.
fn who_reaches(members: &[Unasked]) -> &'static str {
    let leaders = members.iter().filter(|member| member.is_leader).count();
    match leaders {
        0 => "the other members reach",
        _ if leaders == members.len() => "the sender of the request reaches",
        _ => "the other members and the sender of the request reach",
    }
}

/// Why members were not reached, each reason once.
fn reasons(members: &[Unasked]) -> String {
    let mut reasons: Vec<&str> = members.iter().map(|member| member.reason.as_str()).collect();
    reasons.dedup();
    reasons.join("; ")
}

/// How to get a fact that the input lacks.
pub fn how_to_tell(missing: &Missing) -> String {
    let key = |name: &str| quoted(&(prefix(missing) + name));
    let (prefix, scope) = (key(""), quoted(&missing.scope));
    match &missing.fact {
        Fact::Keys(_) => format!("etcdctl get --prefix {prefix} -w json, or the like for your DCS"),
        Fact::MemberKeys => format!("dump all keys: etcdctl get --prefix {prefix} -w json"),
        Fact::SomeKeys { .. } => format!("etcdctl get --prefix {prefix} -w json, without --limit"),
        Fact::Releases(_) => format!("patronictl version {scope}; then pass it as --patroni-version"),
        Fact::Config { .. } => "patronictl show-config".to_owned(),
        Fact::Leader(_) => format!("etcdctl get {}", key("leader")),
        Fact::Sync => format!("etcdctl get {}", key("sync")),
        Fact::Status => format!("etcdctl get {}", key("status")),
        Fact::UnseenLeader => format!("etcdctl get {}", key("leader")),
        Fact::ExactLag(_) => {
            "on the leader: SELECT application_name, pg_wal_lsn_diff(pg_current_wal_lsn(), flush_lsn) \
                              FROM pg_stat_replication"
                .to_owned()
        }
        Fact::Hosts { nodes, .. } => format!("ping the hosts of {}", nodes.join(", ")),
        Fact::SyncUpdate(_) => format!("wait for a Sync Standby or Quorum Standby: patronictl list {scope}"),
        Fact::Started(_) => format!("wait for the state streaming or running: patronictl list {scope}"),
        Fact::Received { .. } => format!("watch the lag: patronictl list {scope}"),
        Fact::OutageBegins { leader, survived_seconds } => {
            format!("not possible in advance; {leader} certainly survives an outage of up to {survived_seconds} s")
        }
        Fact::Reach(members) => {
            let urls = members.iter().filter_map(|member| member.url.as_deref());
            let commands: Vec<String> = urls.map(|url| format!("curl -s {}", quoted(url))).collect();
            let place = if members.iter().all(|member| member.is_leader) {
                "from where the request is sent"
            } else {
                "on another member"
            };
            format!("{place} run: {}", commands.join("; "))
        }
    }
}

/// The options that state a fact which the input lacks; `None`: none does.
pub fn how_to_state(missing: &Missing) -> Option<String> {
    let of = |names: &[String], fact: &str| Some(format!("--assume {}.{fact}", quoted(names.first()?)));
    let options = match &missing.fact {
        Fact::Keys(_) | Fact::OutageBegins { .. } | Fact::Releases(_) => return None,
        Fact::ExactLag(names) | Fact::Received { standbys: names, .. } => return of(names, "lag=SIZE"),
        Fact::Started(names) => return of(names, "state=streaming"),
        Fact::Reach(members) => return of(&names(members), "reachable=yes, or no"),
        Fact::MemberKeys | Fact::SomeKeys { .. } | Fact::Status => "--assume keys=complete",
        Fact::Config { .. } => "--assume config=defaults, or --assume config.KEY=VALUE",
        Fact::Leader(_) | Fact::UnseenLeader => "--assume leader=NODE, or none",
        Fact::Sync | Fact::SyncUpdate(_) => "--assume sync=NODE,NODE, --assume quorum=NUMBER",
        Fact::Hosts { .. } => "--what host",
    };
    Some(options.to_owned())
}

/// Where the keys of the cluster are.
fn prefix(missing: &Missing) -> String {
    format!("/{}/{}/", missing.namespace, missing.scope)
}

/// Values of a missing fact, and what comes of them; empty if undetermined.
pub fn outcomes(dependency: &Dependency) -> Vec<(String, String)> {
    let rows = dependency.outcomes.iter().map(|(values, outcomes)| {
        let outcomes: Vec<String> = outcomes.iter().map(outcome).collect();
        (alternatives(values), outcomes.join(", or "))
    });
    let others = dependency.has_others.then(|| ("anything else".to_owned(), "not known".to_owned()));
    rows.chain(others).collect()
}

/// Values that lead to the same. Groups of releases that differ in something else are one range.
fn alternatives(values: &[Value]) -> String {
    let releases =
        values.iter().flat_map(|value| if let Value::Releases(releases) = value { &releases[..] } else { &[] });
    let releases: BTreeSet<PatroniVersion> = releases.copied().collect();
    match releases.is_empty() {
        true => values.iter().map(value).collect::<Vec<_>>().join("; "),
        false => format!("Patroni {}", ranges(&releases.into_iter().collect::<Vec<_>>())),
    }
}

fn value(value: &Value) -> String {
    match value {
        Value::Releases(releases) => ranges(releases),
        Value::Config([]) => "the defaults (asynchronous)".to_owned(),
        Value::Config(settings) => settings.iter().map(setting).collect::<Vec<_>>().join(", "),
        Value::Absent(Fact::Leader(_) | Fact::UnseenLeader) => "no leader".to_owned(),
        Value::Absent(Fact::Sync) => "no such key: synchronous mode is not active yet".to_owned(),
        Value::Absent(Fact::Status) => "no such key: no member counts as lagging".to_owned(),
        Value::Absent(_) => "no such key".to_owned(),
        Value::Leader(name) => format!("leader {name}"),
        Value::Sync(standbys, quorum) => {
            let listed = if standbys.is_empty() { "nobody".to_owned() } else { standbys.join(",") };
            match quorum {
                Some(quorum) => format!("voters {listed}, quorum {quorum}"),
                None => format!("sync_standby {listed}"),
            }
        }
        Value::Position(_) => "the leader's position in its own key".to_owned(),
        Value::LessLag(0) => "more than maximum_lag_on_failover".to_owned(),
        Value::LessLag(_) => "at most maximum_lag_on_failover".to_owned(),
        Value::HostsAreLost(true) => "the hosts are lost".to_owned(),
        Value::HostsAreLost(false) => "only PostgreSQL and Patroni stop".to_owned(),
        Value::RetriesSuffice(true) => "late: its retries last until the DCS is back".to_owned(),
        Value::RetriesSuffice(false) => "early: it gives up during the outage".to_owned(),
        Value::Received(_, None) => "less than others, or more than maximum_lag_on_failover behind".to_owned(),
        Value::Received(_, Some(_)) => "as much as the others".to_owned(),
        Value::Started(names) if names.is_empty() => "it still starts, or lags too much".to_owned(),
        Value::SyncUpdated(None) => "/sync is as it is now".to_owned(),
        Value::SyncUpdated(Some(_)) => "/sync lists the standbys".to_owned(),
        Value::Started(_) => "it runs and has caught up".to_owned(),
        Value::Answering { who, of } => match (who.as_slice(), of.as_slice()) {
            ([], [_]) => "it does not answer them".to_owned(),
            ([_], [_]) => "it answers them".to_owned(),
            ([], _) => "none of them answers".to_owned(),
            (who, of) if who.len() == of.len() => format!("{} answer", listed(who)),
            ([only], _) => format!("only {only} answers"),
            (who, _) => format!("only {} answer", listed(who)),
        },
    }
}

/// A setting and its value: `synchronous_mode: true`.
pub fn setting(setting: &SupposedSetting) -> String {
    let (name, value) = setting.entry();
    format!("{name}: {}", scalar(&value))
}

/// What was taken for granted.
pub fn assumption(assumption: &Assumption) -> String {
    match assumption {
        Assumption::Stated(fact) => format!("{fact}, as given"),
        Assumption::Indifferent(missing) => {
            format!("{} is not in the input; the answer is the same for every value of it", self::missing(missing))
        }
        Assumption::Answers(nodes, Some(_)) => {
            let nodes = nodes.join(", ");
            format!("{nodes} answers its REST API as its key in the DCS indicates (no REST answer in this input)")
        }
        Assumption::Answers(nodes, None) => {
            let answer = if nodes.len() == 1 { "answers its REST API" } else { "answer their REST APIs" };
            format!("{} {answer} as the DCS indicates (no REST answer in this input)", nodes.join(", "))
        }
        Assumption::Untried(count) => format!(
            "{count} members answer their REST APIs as the DCS indicates (no REST answer in this input); with more than \
             {MAXIMUM_TRIED} of them it is not tried what happens if one does not answer"
        ),
        Assumption::Reached(members, _) => format!(
            "{} {} at the REST API, as the DCS indicates; from where this input was read: {}",
            who_reaches(members),
            listed(&names(members)),
            reasons(members)
        ),
        Assumption::KeepsUp { standbys, leader, allowed_bytes } => {
            let who = match standbys.as_slice() {
                [only] => only.clone(),
                many => format!("at least one of {}", listed(many)),
            };
            format!("{who} lags at most {allowed_bytes} bytes (maximum_lag_on_failover) when {leader} fails")
        }
        Assumption::Watchdogs => "watchdogs, where required, work".to_owned(),
        Assumption::WatchdogsActivate(names, _) => {
            format!("the required watchdog on {} can be activated, which shows only at the promotion", listed(names))
        }
        Assumption::LeaderRuns(leader, _) => {
            format!("{leader} runs, although it was not reached; if it is dead, its key expires within ttl")
        }
        Assumption::StillStart(names, _) => {
            format!("PostgreSQL on {} is still starting during the race", listed(names))
        }
        Assumption::Distinct(names) => format!(
            "{} are different servers, although they share an api_url; the old key of a renamed member is no member",
            listed(names)
        ),
        Assumption::Acknowledge(names) => format!(
            "no WAL receiver hangs on {}; it would look like one that streams, and acknowledge no commit",
            any_of(names)
        ),
        Assumption::CatchUp { standbys, leader } => {
            format!("{} catch up with {leader}'s WAL while it shuts down", standbys.join(", "))
        }
        Assumption::Patronictl(release) => format!("patronictl is of release {release}, like the leader"),
        Assumption::JudgedAs { node, release, as_release } if *release < OLDEST_COVERED => {
            format!("{node}, Patroni {release}, decides as {as_release}: older releases are not covered yet")
        }
        Assumption::JudgedAs { node, release, as_release } => {
            format!("{node} runs Patroni {release}, which patrolint does not support, and is judged as {as_release}")
        }
    }
}

/// What happens if what was taken for granted is not so, when that differs.
pub fn otherwise(assumption: &Assumption) -> Option<String> {
    match assumption {
        Assumption::Answers(_, Some(otherwise)) => Some(format!("if it does not answer: {}", outcome(otherwise))),
        Assumption::WatchdogsActivate(_, otherwise) => {
            Some(format!("if not, the member takes the leader key and gives it back: {}", outcome(otherwise)))
        }
        Assumption::LeaderRuns(_, Some(otherwise)) => Some(format!("then: {}", outcome(otherwise))),
        Assumption::StillStart(_, otherwise) => Some(format!("if it has caught up by then: {}", outcome(otherwise))),
        Assumption::Reached(_, Some(otherwise)) => Some(format!("if they do not: {}", outcome(otherwise))),
        _ => None,
    }
}

/// The releases that have a bug.
pub fn affected(bug: &KnownBug) -> String {
    format!("{} only", ranges(&bug.releases))
}

/// What the answer does not show by itself.
pub fn remark(remark: &Remark) -> String {
    match remark {
        Remark::Ailing(leader, what) => format!("{}.", ailment(leader, *what)),
        Remark::UnderWay { leader, candidate, polled_seconds } => {
            let candidate = candidate.as_ref().map(|candidate| format!(" to {candidate}")).unwrap_or_default();
            format!(
                "The request in /failover is being carried out: {leader} shuts PostgreSQL down for the \
                 switchover{candidate} and keeps the leader key meanwhile. After {polled_seconds} s patronictl reports \
                 503 \"status unknown\", which is no failure."
            )
        }
        Remark::Misled { member, url, answered_by } => {
            let effect = match answered_by {
                Some(other) => format!("is answered by {other}"),
                None => "leads other members back to themselves".to_owned(),
            };
            format!("{url}, the api_url of {member}, {effect}: correct restapi.connect_address of {member}.")
        }
        Remark::Replaces { is_scheduled } => {
            let what = if *is_scheduled { "scheduled " } else { "" };
            format!("A {what}request is pending in /failover; this one replaces it.")
        }
        Remark::InFailsafe(failsafe) => format!("The leader key has expired, but {}.", in_failsafe(failsafe)),
        Remark::MostReceived { winners, leader, by_priority } => {
            let equal = match by_priority {
                true => "of members with the same position, that with the highest failover_priority",
                false => "of members with the same position, the first one to take the leader key",
            };
            format!("{}: whichever has received more WAL when {leader} fails; {equal}.", any_of(winners))
        }
        Remark::Starting(names) => format!(
            "PostgreSQL on {} does not run yet; it can win only if it has started, with enough WAL, when the leader key expires.",
            listed(names)
        ),
        Remark::Paused => "The cluster is paused (pause in /config): no automatic failover.".to_owned(),
        Remark::WritesStop => "The leader steps down before the others detect it: writes stop meanwhile.".to_owned(),
        Remark::NoTimeZone => {
            "The time has no zone: patronictl uses that of its own machine; UTC is assumed here.".to_owned()
        }
        Remark::MixedReleases { nodes, are_alike } => {
            let list: Vec<String> = nodes.iter().map(|(name, release)| format!("{name} {release}")).collect();
            let effect = if *are_alike { "which decide the same way" } else { "and they decide differently" };
            format!("Mixed releases of Patroni ({}), {effect}.", list.join(", "))
        }
    }
}

/// What is wrong with a leader, and what comes of it.
pub fn ailment(leader: &str, ailment: Ailment) -> String {
    match ailment {
        Ailment::Dead { ttl_seconds } => format!(
            "{leader} shows no sign of life and counts as lost; no member takes over before its key expires, within {ttl_seconds} s (ttl)"
        ),
        Ailment::PostgresDown { start_timeout_seconds: Some(seconds) } => format!(
            "PostgreSQL on {leader} does not run, and writes are stopped; Patroni keeps the leader key while it starts PostgreSQL, for up \
             to {seconds} s (primary_start_timeout)"
        ),
        Ailment::PostgresDown { start_timeout_seconds: None } => format!(
            "PostgreSQL on {leader} does not run, and writes are stopped; Patroni does not start it while the cluster is paused"
        ),
        Ailment::Stalled { seconds } => format!(
            "{leader} has not read the DCS for {seconds} s, by its clock; if its HA loop hangs, it carries out no request, and without a \
             watchdog there are two primaries once its key expires"
        ),
    }
}

/// That the primary goes on without the DCS.
pub fn in_failsafe(Failsafe { primary, followers }: &Failsafe) -> String {
    let primary = primary.as_ref().map(|name| format!(" {name}")).unwrap_or_default();
    format!(
        "the primary{primary} has lost the DCS and keeps running in failsafe mode while every member answers it; no member takes \
         the leader key from it (reported by {})",
        listed(followers)
    )
}

/// What the input held, one source a line.
pub fn seen(seen: &Seen) -> Vec<String> {
    let mut lines = Vec::new();
    match &seen.dump {
        Some(dump) if !dump.views.is_empty() => lines.extend(dump.views.iter().map(|view| {
            let view = match view {
                ViewKind::Cluster => "answer of GET /cluster",
                ViewKind::Config => "dynamic configuration",
                ViewKind::History => "history",
                ViewKind::List => "table of patronictl",
                ViewKind::Log => "logs of Patroni",
            };
            view.to_owned()
        })),
        Some(dump) => {
            let kind = match dump.kind {
                DcsKind::Etcd3 => "etcd v3",
                DcsKind::Etcd2 => "etcd v2",
                DcsKind::ZooKeeper => "ZooKeeper",
                DcsKind::Consul => "Consul",
                DcsKind::Kubernetes => "Kubernetes",
                DcsKind::Unknown => "unknown kind",
            };
            let revision = dump.revision.map(|revision| format!(", revision {revision}")).unwrap_or_default();
            let time = dump.taken_at.map(|at| format!(" of {}", format_time(at))).unwrap_or_default();
            lines.push(format!("DCS dump ({kind}{revision}){time}"));
            lines.extend(dump.doubts.iter().map(|it| format!("the DCS data may be stale or inconsistent: {it}")));
        }
        None => lines.push("no DCS dump".to_owned()),
    }
    lines.push(match seen.answering.as_slice() {
        [] => "no REST answers".to_owned(),
        nodes => format!("REST answers of {}", nodes.join(", ")),
    });
    if !seen.silent.is_empty() {
        lines.push(format!("{} did not answer", seen.silent.join(", ")));
    }
    lines
}
