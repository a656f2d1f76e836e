//! Words for what a prediction holds beside its gates.

use std::collections::BTreeSet;

use patrolint_decision::ailment::Ailment;
use patrolint_decision::api::Kind;
use patrolint_decision::failsafe::Failsafe;
use patrolint_decision::prediction::open::{Assumption, Dependency, Fact, Missing, Value};
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::reach::Unasked;
use patrolint_decision::prediction::remarks::Remark;
use patrolint_decision::prediction::seen::Seen;
use patrolint_decision::prediction::{Gate, KnownBug, MAXIMUM_TRIED};
use patrolint_formats::dump::DcsKind;
use patrolint_formats::forms::content::ViewKind;
use patrolint_model::config::global::SupposedSetting;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::time::format_time;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::phrase::{agreeing, any_of, exact_wal_size, listed};
use crate::prediction::reason::PAUSED;
use crate::scalar::scalar;

/// What a world leads to: `pg2 becomes the leader`, `the leader refuses (HTTP 503)`.
pub fn outcome(outcome: &Outcome) -> String {
    let status = |status: &Option<u16>| status.map(|it| format!(" (HTTP {it})")).unwrap_or_default();
    match outcome {
        Outcome::Accepted(winners) => format!("{} becomes the leader", any_of(winners)),
        Outcome::Scheduled => "the switchover is scheduled (HTTP 202)".to_owned(),
        Outcome::Refused(Gate::Ctl, _) => "patronictl refuses".to_owned(),
        Outcome::Refused(Gate::Api, None) => "the request fails without an HTTP response".to_owned(),
        Outcome::Refused(Gate::Api, http) => format!("the REST API refuses{}", status(http)),
        Outcome::Refused(Gate::Leader, http) => format!("the leader refuses{}", status(http)),
        Outcome::Refused(Gate::Race, http) => format!("no replica can be promoted{}", status(http)),
        Outcome::TakenOver(winners) => format!("{} is promoted", any_of(winners)),
        Outcome::LeaderStays(leader) => format!("{leader} remains the leader"),
        Outcome::StepsDown(leader) => format!("{leader} is read-only until the DCS is back"),
    }
}

/// `switch over` or `fail over`.
pub(super) fn verb(kind: Kind) -> &'static str {
    match kind {
        Kind::Switchover => "switch over",
        Kind::Failover => "fail over",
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
            let why = unreachable.as_ref().map(|reason| format!(", which could not be read ({reason})"));
            let why = why.unwrap_or_default();
            format!("the contents of the DCS below {prefix}{why}")
        }
        Fact::MemberKeys => format!("the keys below {prefix}members/"),
        Fact::SomeKeys { reason, absent } => {
            let absent: Vec<String> = absent.iter().map(|key| format!("{prefix}{key}")).collect();
            let hint = match absent.as_slice() {
                [] => format!("any key below {prefix}"),
                absent => format!("{} or a member key", absent.join(", ")),
            };
            format!("the rest of the DCS dump ({reason}), which may include {hint}")
        }
        Fact::Releases(nodes) => format!("the Patroni version of {}", nodes.join(", ")),
        Fact::Config { is_unusable: true } => {
            format!("a usable {prefix}config (the key is not a JSON object, so Patroni keeps its last configuration)")
        }
        Fact::Config { is_unusable: false } => format!("the key {prefix}config"),
        Fact::Leader(primary) => format!("the key {prefix}leader ({primary} reports that it is a primary)"),
        Fact::Sync => format!("the key {prefix}sync (synchronous replication is configured)"),
        Fact::Status => format!("the key {prefix}status"),
        Fact::UnseenLeader => format!("the key {prefix}leader (none of the members shown is the leader)"),
        Fact::ExactLag(members) => {
            format!("the exact lag of {} (it is rounded or missing)", members.join(", "))
        }
        Fact::Hosts { nodes, servers } => {
            format!("whether {} down too (the DCS has no majority without {})", hosts_are(nodes), servers.join(", "))
        }
        Fact::Received { standbys, leader } => {
            format!("how far behind {} will be when {leader} stops", listed(standbys))
        }
        Fact::OutageBegins { leader, .. } => {
            format!("how soon {leader} notices the DCS outage")
        }
        Fact::SyncUpdate(leader) => format!("whether {leader} will have listed its standbys in /sync by then"),
        Fact::Started(names) => {
            format!("whether PostgreSQL on {} will have started and caught up in time", listed(names))
        }
        Fact::Reach(members) => format!(
            "whether {} the REST API of {} (the attempt from here failed: {})",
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
        0 => "the other members can reach",
        _ if leaders == members.len() => "the client can reach",
        _ => "the other members and the client can reach",
    }
}

/// Why members were not reached, each reason once.
fn reasons(members: &[Unasked]) -> String {
    let mut reasons: Vec<&str> = members.iter().map(|member| member.reason.as_str()).collect();
    reasons.dedup();
    reasons.join("; ")
}

/// How to get a fact that the input lacks: an instruction, followed by its commands.
pub fn how_to_tell(missing: &Missing) -> String {
    let (instruction, commands) = lookup(missing);
    if commands.is_empty() { instruction } else { format!("{instruction}: {}", commands.join("; ")) }
}

/// The same with the commands apart.
pub fn lookup(missing: &Missing) -> (String, Vec<String>) {
    const ADD_KEY: &str = "read the key (shown for etcd) and add it to the input";
    let key = |name: &str| quoted(&(prefix(missing) + name));
    let target = &missing.target;
    let (dump, list) =
        (format!("etcdctl get --prefix {} -w json", key("")), String::from(target.patronictl("list", "")));
    let (instruction, command) = match &missing.fact {
        Fact::Keys(Some(_)) => ("check that the DCS is up and reachable (shown for etcd), then try again", dump),
        Fact::Keys(None) | Fact::MemberKeys => ("dump all keys (shown for etcd) and add them to the input", dump),
        Fact::SomeKeys { .. } => ("dump all keys again, without --limit", dump),
        Fact::Releases(_) => {
            ("look up the version and pass it with --patroni-version", String::from(target.patronictl("version", "")))
        }
        Fact::Config { .. } => (
            "save the dynamic configuration and add it to the input",
            String::from(target.patronictl("show-config", "")),
        ),
        Fact::Leader(_) | Fact::UnseenLeader => (ADD_KEY, format!("etcdctl get {}", key("leader"))),
        Fact::Sync => (ADD_KEY, format!("etcdctl get {}", key("sync"))),
        Fact::Status => (ADD_KEY, format!("etcdctl get {}", key("status"))),
        Fact::ExactLag(_) => (
            "query the lag on the leader",
            "SELECT application_name, pg_wal_lsn_diff(pg_current_wal_lsn(), flush_lsn) FROM pg_stat_replication;"
                .to_owned(),
        ),
        Fact::SyncUpdate(_) => ("wait until a member has the role Sync Standby or Quorum Standby", list),
        Fact::Started(_) => ("wait until the state is streaming or running", list),
        Fact::Received { .. } => ("check whether the lag is shrinking, then try again", list),
        Fact::Hosts { nodes, .. } => {
            return (format!("check with ping whether {} still up", hosts_are(nodes)), Vec::new());
        }
        Fact::OutageBegins { leader, survived_seconds } => {
            let advice = format!(
                "plan for downtime, because this cannot be known in advance. {leader} is only certain to survive an outage of \
                 up to {survived_seconds} s"
            );
            return (advice, Vec::new());
        }
        Fact::Reach(members) => {
            let urls = members.iter().filter_map(|member| member.url.as_deref());
            let are_leaders = members.iter().all(|member| member.is_leader);
            let place = if are_leaders { "the host that will send the request" } else { "another member" };
            return (
                format!("test the REST API from {place}"),
                urls.map(|url| format!("curl -s {}", quoted(url))).collect(),
            );
        }
    };
    (instruction.to_owned(), vec![command])
}

fn hosts_are(nodes: &[String]) -> String {
    format!("the {} of {} {}", agreeing(nodes, "host", "hosts"), listed(nodes), agreeing(nodes, "is", "are"))
}

/// The options that state a fact which the input lacks; `None`: none does.
pub fn how_to_state(missing: &Missing) -> Option<String> {
    let of = |names: &[String], fact: &str| Some(format!("--assume {}.{fact}", quoted(names.first()?)));
    let options = match &missing.fact {
        Fact::Keys(_) | Fact::OutageBegins { .. } | Fact::Releases(_) => return None,
        Fact::ExactLag(names) | Fact::Received { standbys: names, .. } => return of(names, "lag=SIZE"),
        Fact::Started(names) => return of(names, "state=streaming"),
        Fact::Reach(members) => return of(&names(members), "reachable=yes (or no)"),
        Fact::MemberKeys | Fact::SomeKeys { .. } | Fact::Status => "--assume keys=complete",
        Fact::Config { .. } => "--assume config=defaults, or --assume config.KEY=VALUE",
        Fact::Leader(_) | Fact::UnseenLeader => "--assume leader=NODE (or none)",
        Fact::Sync | Fact::SyncUpdate(_) => "--assume sync=NODE,NODE and, in quorum mode, --assume quorum=NUMBER",
        Fact::Hosts { .. } => "--what host",
    };
    Some(options.to_owned())
}

/// Where the keys of the cluster are.
fn prefix(missing: &Missing) -> String {
    format!("/{}/{}/", missing.namespace, missing.target.scope)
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
        Value::Absent(Fact::Sync) => "no such key (synchronous mode is not active yet)".to_owned(),
        Value::Absent(Fact::Status) => "no such key (no member counts as lagging)".to_owned(),
        Value::Absent(_) => "no such key".to_owned(),
        Value::Leader(name) => format!("leader {name}"),
        Value::Sync(standbys, quorum) => {
            let listed = if standbys.is_empty() { "nobody".to_owned() } else { standbys.join(",") };
            match quorum {
                Some(quorum) => format!("voters {listed}, quorum {quorum}"),
                None => format!("sync_standby {listed}"),
            }
        }
        Value::Position(_) => "the same WAL position as in the leader's member key".to_owned(),
        Value::LessLag(0) => "more than maximum_lag_on_failover".to_owned(),
        Value::LessLag(_) => "at most maximum_lag_on_failover".to_owned(),
        Value::HostsAreLost(true) => "the hosts are down".to_owned(),
        Value::HostsAreLost(false) => "only PostgreSQL and Patroni stop".to_owned(),
        Value::RetriesSuffice(true) => "late, so it is still retrying when the DCS is back".to_owned(),
        Value::RetriesSuffice(false) => "early, so it gives up before the DCS is back".to_owned(),
        Value::Received(_, None) => {
            "still lagging beyond maximum_lag_on_failover, or behind another replica".to_owned()
        }
        Value::Received(_, Some(_)) => "caught up".to_owned(),
        Value::Started(names) if names.is_empty() => "still starting, or too far behind".to_owned(),
        Value::SyncUpdated(None) => "/sync is unchanged".to_owned(),
        Value::SyncUpdated(Some(_)) => "/sync lists the standbys".to_owned(),
        Value::Started(_) => "running and caught up".to_owned(),
        Value::Answering { who, of } => match (who.as_slice(), of.as_slice()) {
            ([], [_]) => "unreachable".to_owned(),
            ([_], [_]) => "reachable".to_owned(),
            ([], _) => "none is reachable".to_owned(),
            (who, of) if who.len() == of.len() => format!("{} are reachable", listed(who)),
            ([only], _) => format!("only {only} is reachable"),
            (who, _) => format!("only {} are reachable", listed(who)),
        },
    }
}

/// A setting and its value: `synchronous_mode: true`.
pub(crate) fn setting(setting: &SupposedSetting) -> String {
    let (name, value) = setting.entry();
    format!("{name}: {}", scalar(&value))
}

/// What was taken for granted.
pub fn assumption(assumption: &Assumption) -> String {
    match assumption {
        Assumption::Stated(fact) => format!("{fact}, as given"),
        Assumption::Indifferent(missing) => {
            format!("the result does not depend on {}, which the input does not show", self::missing(missing))
        }
        Assumption::Answers(nodes, _) => format!(
            "{} {} reachable and in the state that the DCS shows (no REST response in this input)",
            nodes.join(", "),
            agreeing(nodes, "is", "are")
        ),
        Assumption::Untried(count) => format!(
            "{count} members are reachable (no REST response in this input). With more than {MAXIMUM_TRIED} members, \
             patrolint does not check what happens if one is not"
        ),
        Assumption::Reached(members, _) => format!(
            "{} the REST API of {}, although the attempt from here failed ({})",
            who_reaches(members),
            listed(&names(members)),
            reasons(members)
        ),
        Assumption::KeepsUp { standbys, leader, allowed_bytes } => {
            let who = match standbys.as_slice() {
                [only] => only.clone(),
                many => format!("at least one of {}", listed(many)),
            };
            format!(
                "{who} is at most {} behind (maximum_lag_on_failover) when {leader} fails",
                exact_wal_size(*allowed_bytes)
            )
        }
        Assumption::Watchdogs => "every required watchdog works".to_owned(),
        Assumption::WatchdogsActivate(names, _) => {
            format!(
                "the required watchdog on {} can be activated, which Patroni tries only when it promotes",
                listed(names)
            )
        }
        Assumption::LeaderRuns(leader, _) => {
            format!(
                "{leader} is running, although it could not be reached (otherwise its leader key expires within ttl)"
            )
        }
        Assumption::StillStart(names, _) => {
            format!("PostgreSQL on {} is still starting during the leader race", listed(names))
        }
        Assumption::Distinct(names) => format!(
            "{} are different servers, although they share an api_url (one could be the old key of a renamed member)",
            listed(names)
        ),
        Assumption::Acknowledge(names) => format!(
            "replication to {} is not stuck (a stuck replica also shows as \"streaming\", but acknowledges no commits)",
            any_of(names)
        ),
        Assumption::CatchUp { standbys, leader } => {
            format!("{} will receive the remaining WAL while {leader} shuts down", standbys.join(", "))
        }
        Assumption::Patronictl(release) => format!("patronictl is version {release}, like the leader"),
    }
}

/// What happens if what was taken for granted is not so, when that differs.
pub fn otherwise(assumption: &Assumption) -> Option<String> {
    match assumption {
        Assumption::Answers(_, Some(otherwise)) => Some(format!("if it is unreachable, {}", outcome(otherwise))),
        Assumption::WatchdogsActivate(_, otherwise) => {
            Some(format!("if not, the member gives up the leader key again, and {}", outcome(otherwise)))
        }
        Assumption::LeaderRuns(_, Some(otherwise)) => Some(format!("if it is down, {}", outcome(otherwise))),
        Assumption::StillStart(_, otherwise) => Some(format!("if it has caught up by then, {}", outcome(otherwise))),
        Assumption::Reached(_, Some(otherwise)) => Some(format!("if not, {}", outcome(otherwise))),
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
                "A switchover{candidate} is already in progress. {leader} keeps the leader key while it shuts \
             PostgreSQL down. After {polled_seconds} s patronictl reports \
                 503 \"status unknown\", which does not mean that it failed."
            )
        }
        Remark::Misled { member, url, answered_by } => {
            let effect = match answered_by {
                Some(other) => format!("points to {other}"),
                None => "makes other members connect to themselves".to_owned(),
            };
            format!("The api_url of {member} ({url}) {effect}. Correct restapi.connect_address on {member}.")
        }
        Remark::Replaces { is_scheduled } => {
            let what = if *is_scheduled { "scheduled " } else { "" };
            format!("This request would replace a {what}request that is pending in /failover.")
        }
        Remark::InFailsafe(failsafe) => format!("The leader key has expired, but {}.", in_failsafe(failsafe)),
        Remark::MostReceived { winners, leader, site, by_priority } => {
            let equal = match (site, by_priority) {
                (Some(site), true) => format!("the member in the site {site} with the highest failover_priority"),
                (Some(site), false) => format!("a member in the site {site}"),
                (None, true) => "the highest failover_priority".to_owned(),
                (None, false) => "the first to take the leader key".to_owned(),
            };
            format!(
                "{} is promoted, whichever has received more WAL when {leader} fails. In a tie, {equal} wins.",
                any_of(winners)
            )
        }
        Remark::Starting(names) => format!(
            "PostgreSQL on {} is not running yet. It can be promoted only if it has started and caught up when \
             the leader key expires.",
            listed(names)
        ),
        Remark::Paused => PAUSED.to_owned(),
        Remark::WritesStop => "Writes stop from the shutdown until the cluster has a leader again.".to_owned(),
        Remark::NoTimeZone => {
            "The time has no time zone, so patronictl uses that of its host. UTC is assumed here.".to_owned()
        }
        Remark::MixedReleases { nodes, are_alike } => {
            let list: Vec<String> = nodes.iter().map(|(name, release)| format!("{name} {release}")).collect();
            let effect =
                if *are_alike { "which follow the same failover rules" } else { "whose failover rules differ" };
            format!("The members run different Patroni versions ({}), {effect}.", list.join(", "))
        }
    }
}

/// What is wrong with a leader, and what comes of it.
pub fn ailment(leader: &str, ailment: Ailment) -> String {
    match ailment {
        Ailment::Dead { ttl_seconds } => format!(
            "{leader} appears to be down, and no replica can be promoted until its leader key expires, \
             within {ttl_seconds} s (ttl)"
        ),
        Ailment::PostgresDown { start_timeout_seconds: Some(seconds) } => format!(
            "PostgreSQL on {leader} is down, so writes fail. Patroni keeps the leader key while it starts PostgreSQL, for up \
             to {seconds} s (primary_start_timeout)"
        ),
        Ailment::PostgresDown { start_timeout_seconds: None } => format!(
            "PostgreSQL on {leader} is down, so writes fail. Patroni does not start it while the cluster is paused"
        ),
        Ailment::Stalled { seconds } => format!(
            "{leader} has not read the DCS for {seconds} s, by its own clock. If its HA loop is stuck, it ignores \
             requests, and without a watchdog there is a split-brain once its leader key expires"
        ),
    }
}

/// That the primary goes on without the DCS.
pub fn in_failsafe(Failsafe { primary, followers }: &Failsafe) -> String {
    let primary = primary.as_ref().map(|name| format!(" {name}")).unwrap_or_default();
    format!(
        "the primary{primary} cannot reach the DCS and is running in failsafe mode (reported by {}). It remains the \
             primary as long as it can reach every member",
        listed(followers)
    )
}

/// What the input held, one source a line.
pub fn seen(seen: &Seen) -> Vec<String> {
    let mut lines = Vec::new();
    match &seen.dump {
        Some(dump) if !dump.views.is_empty() => lines.extend(dump.views.iter().map(|view| {
            let view = match view {
                ViewKind::Cluster => "response to GET /cluster",
                ViewKind::Config => "dynamic configuration",
                ViewKind::History => "history",
                ViewKind::List => "output of patronictl list",
                ViewKind::Log => "Patroni logs",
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
            let time = dump.taken_at.map(|at| format!(" taken at {}", format_time(at))).unwrap_or_default();
            lines.push(format!("DCS dump ({kind}{revision}){time}"));
            lines.extend(dump.doubts.iter().map(|it| doubt(it)));
        }
        None => lines.push("no DCS dump".to_owned()),
    }
    lines.push(match seen.answering.as_slice() {
        [] => "no REST responses".to_owned(),
        nodes => format!("REST responses from {}", nodes.join(", ")),
    });
    if !seen.silent.is_empty() {
        lines.push(format!("{} did not respond", seen.silent.join(", ")));
    }
    lines
}

/// That the keys may not be current, for this reason.
pub(crate) fn doubt(reason: &str) -> String {
    format!("the DCS data may be stale or inconsistent: {reason}")
}
