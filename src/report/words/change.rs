//! Words for what a configuration change does.

use crate::decision::change::cluster::{EVERY_NODE, NotFollowed};
use crate::decision::change::consequences::{Consequence, Turned};
use crate::decision::change::steps::{Step, Turn};
use crate::decision::change::transition::{Demotion, Event, Posture, State};
use crate::decision::change::{Change, Effect, Place, Reason, Remark};
use crate::decision::quorum::margins::Property;
use crate::decision::quorum::situation::Mode;
use crate::input::source_map::SourceMap;
use crate::model::config::schema::releases_text;
use crate::parse::python;
use crate::parse::shell::quoted;
use crate::report::configuration;
use crate::report::configuration::scalar::scalar;
use crate::report::words::quorum::{property, tolerated, written};

/// What a change costs or brings, as a sentence without its period.
pub fn consequence(consequence: &Consequence) -> String {
    use Turned::{Off, On};
    match consequence {
        Consequence::Stuck => "the leader cannot complete the change".to_owned(),
        Consequence::StandbyCluster(On) => {
            "the cluster is demoted to a standby cluster: writes stop, and commits that the primary cluster lacks are discarded".to_owned()
        },
        Consequence::StandbyCluster(Off) => {
            "the standby leader is promoted in its next HA loop, on a new timeline: this cluster accepts writes and no longer follows \
             the primary cluster"
                .to_owned()
        }
        Consequence::Demotion(Demotion { leader, is_clean, is_paused, keeps_sync }) => {
            let when = if *is_paused { "once the cluster is resumed" } else { "in its next HA loop" };
            let how = match is_clean {
                true => "shuts PostgreSQL down cleanly; unless it archives WAL it releases the leader key, and any member that has caught up \
                         can become the standby leader",
                false => "stops PostgreSQL without a checkpoint, keeps the leader key, and becomes the standby leader",
            };
            let sync = if *keeps_sync { "; /sync stays as it is until the cluster is promoted again" } else { "" };
            format!("{when} {leader} {how}{sync}")
        }
        Consequence::Rewinds(true) => "a member with WAL that the primary cluster lacks is rewound by pg_rewind".to_owned(),
        Consequence::Rewinds(false) => {
            "use_pg_rewind is off: a member with WAL that the primary cluster lacks cannot follow it, and requires a new copy".to_owned()
        }
        Consequence::Pause(On) => "automatic failover is paused".to_owned(),
        Consequence::Pause(Off) => "automatic failover is resumed".to_owned(),
        Consequence::SynchronousMode(On) => "commits wait for standbys".to_owned(),
        Consequence::SynchronousMode(Off) => {
            "commits no longer wait for standbys: a failover can lose acknowledged commits".to_owned()
        }
        Consequence::Margin { property, before, after, members } => margin(*property, *before, *after, *members),
        Consequence::WritesContinue { loop_wait_seconds } => {
            format!("writes continue after the leader's next HA loop, within {loop_wait_seconds} s (loop_wait)")
        }
        Consequence::Durability(name, Off) => {
            format!("acknowledged commits can be lost when a host crashes ({name})")
        }
        Consequence::Durability(name, On) => format!("acknowledged commits survive the crash of a host ({name})"),
        Consequence::Strict(On) => "writes stop when no standby is left (synchronous_mode_strict)".to_owned(),
        Consequence::Strict(Off) => {
            "when no standby is left, the leader acknowledges commits alone (synchronous_mode_strict)".to_owned()
        }
        Consequence::Failsafe(On) => {
            "writes continue without the DCS while all members answer (failsafe_mode)".to_owned()
        }
        Consequence::Failsafe(Off) => "writes stop when the DCS is lost (failsafe_mode)".to_owned(),
        Consequence::LagAllowed { before, after } => format!(
            "a failover can lose up to {after} bytes of WAL known to be missing, instead of {before} \
             (maximum_lag_on_failover)"
        ),
        Consequence::FailoverDelay { before, after } => format!(
            "after a crash of the leader a failover begins within {after} s instead of {before} s (ttl + loop_wait)"
        ),
        Consequence::WeakerMeanwhile(properties) => {
            let names: Vec<&str> = properties.iter().map(|it| self::property(*it)).collect();
            format!("weaker on the way: {}", names.join(", "))
        }
    }
}

fn margin(property: Property, before: Option<usize>, after: Option<usize>, members: usize) -> String {
    let is_whole = |number: Option<usize>| number.is_some_and(|number| members <= number);
    let name = self::property(property);
    match (property, after) {
        (Property::Commits, None | Some(0)) => "a failover can lose acknowledged commits".to_owned(),
        (Property::Commits, _) if is_whole(after) => "no failover loses acknowledged commits".to_owned(),
        (Property::Failover, None) => "no member can take over".to_owned(),
        (_, None) => format!("{name} stop at once"),
        (_, Some(0)) => format!("the loss of one member can stop {name}"),
        _ => {
            let verb = if property == Property::Failover { "survives" } else { "survive" };
            let before = if before < Some(1) { "none".to_owned() } else { tolerated(before, members) };
            format!("{name} {verb} the loss of {} instead of {before}", tolerated(after, members))
        }
    }
}

/// Why nothing comes of a change.
pub fn reason(reason: &Reason, sources: &SourceMap) -> String {
    match reason {
        Reason::Unused(because) => configuration::because(because, sources, ""),
        Reason::UnknownKey => "no release of Patroni reads this key".to_owned(),
        Reason::OtherReleases(releases) => {
            format!("this release does not read it ({})", releases_text(releases))
        }
        Reason::SameValue => "the same to PostgreSQL".to_owned(),
        Reason::LeftOut => "Patroni leaves it out of postgresql.conf".to_owned(),
        Reason::Preset => "PostgreSQL does not read it from a configuration".to_owned(),
    }
}

/// What a change takes until it counts.
pub fn effect(change: &Change, sources: &SourceMap) -> String {
    match &change.effect {
        Effect::RestartPatroni => "restart of Patroni".to_owned(),
        Effect::RestartPostgresql(_) => "restart of PostgreSQL, pending until then in patronictl list".to_owned(),
        Effect::Standbys(restarts) => {
            let how = match restarts {
                Some(true) => "Patroni restarts PostgreSQL on standbys by itself",
                Some(false) => "Patroni reloads PostgreSQL on standbys by itself",
                None => "Patroni reloads or restarts PostgreSQL on standbys by itself, by its version",
            };
            match change.place {
                Place::Dynamic => how.to_owned(),
                Place::Local => format!("reload; then {how}"),
            }
        }
        Effect::Reload => "reload".to_owned(),
        Effect::Live => "live: next HA loop".to_owned(),
        Effect::Bootstrap => match change.path.first().is_some_and(|first| first == "bootstrap") {
            true => "nothing until a cluster is initialised".to_owned(),
            false => "when a replica is created next".to_owned(),
        },
        Effect::Nothing(why) => format!("none: {}", reason(why, sources)),
    }
}

/// What matters of a change beside its values and its effect.
pub fn remark(remark: &Remark, sources: &SourceMap) -> String {
    match remark {
        Remark::Written(value, because) => {
            format!("{} is written, {}", scalar(value), configuration::because(because, sources, ""))
        }
        Remark::MovedToRecovery => "Patroni moves it to postgresql.recovery_conf".to_owned(),
        Remark::ContextUnknown => {
            "a restart of PostgreSQL if the context that its extension gives it in pg_settings is postmaster".to_owned()
        }
        Remark::NewValueLeftOut => "Patroni leaves the new value out: PostgreSQL's default applies".to_owned(),
        Remark::OutOfRange(value) => format!("out of range: Patroni writes {} instead", python::str(value)),
        Remark::RestartIn(versions) => {
            let versions: Vec<String> = versions.iter().map(|(first, last)| format!("{first} to {last}")).collect();
            format!("a restart of PostgreSQL {}", versions.join(", "))
        }
        Remark::NewSessions => "only for new sessions".to_owned(),
        Remark::DynamicStays => "/config in the DCS stays as it is".to_owned(),
    }
}

/// What brings a state on the way about.
pub fn event(event: &Event) -> String {
    match event {
        Event::InForce => "the change is in force".to_owned(),
        Event::Writes(what) => written(what),
        Event::RemovesKey => "/sync is removed".to_owned(),
    }
}

/// What a state leaves weaker than before and after; empty: nothing.
pub fn meanwhile(state: &State, members: usize) -> String {
    let Some(tolerance) = state.tolerance.filter(|_| !state.weaker.is_empty()) else { return String::new() };
    let parts = state.weaker.iter().map(|it| {
        let survived = tolerated(tolerance.of_property(*it), members);
        format!("{} {survived}", property(*it))
    });
    format!("; losses survived until the next write: {}", parts.collect::<Vec<_>>().join(", "))
}

/// How replication is configured.
pub fn posture(posture: &Posture) -> String {
    let strict = if posture.is_strict { ", strict" } else { "" };
    match posture.mode {
        Mode::Asynchronous => "synchronous_mode off".to_owned(),
        mode => format!("synchronous_mode {}{strict}, synchronous_node_count {}", mode.name(), posture.node_count),
    }
}

/// Why the leader was not followed through the change.
pub fn not_followed(why: &NotFollowed) -> String {
    match why {
        NotFollowed::NoMembers => "the input contains no DCS dump with the members of the cluster".to_owned(),
        NotFollowed::SeveralClusters => "the input contains several clusters: select one with --scope".to_owned(),
        NotFollowed::Unloadable(raised) => format!("Patroni itself cannot load the keys in the DCS: {raised}"),
    }
}

/// A step with its command; `edit` holds the arguments of patronictl edit-config, if they are known.
pub fn step(step: &Step, scope: &str, edit: Option<&str>) -> (String, Option<String>) {
    let scope = quoted(scope);
    match step {
        Step::EditDynamic => {
            let command = format!("patronictl edit-config {scope} {}", edit.unwrap_or_default()).trim_end().to_owned();
            ("change the dynamic configuration; every node reads it in its next HA loop".to_owned(), Some(command))
        }
        Step::Reload(nodes) => (
            format!("install the new configuration on {}, then reload Patroni there", nodes.join(", ")),
            Some(format!("patronictl reload {scope} {}", arguments(nodes))),
        ),
        Step::RestartPatroni { nodes, leader_last, of_files, of_environment } => {
            let news = [("configuration", of_files), ("environment", of_environment)];
            let news = news.iter().filter(|(_, nodes)| !nodes.is_empty());
            let install: String =
                news.map(|(what, nodes)| format!("install the new {what} on {}, then ", nodes.join(", "))).collect();
            let last = leader_last.as_ref().map_or_else(String::new, |leader| {
                format!(", one after the other, the leader {leader} last and after a switchover")
            });
            let what = format!(
                "{install}restart Patroni on {}{last}; it stops PostgreSQL with it unless the cluster is paused",
                nodes.join(", ")
            );
            (what, Some("systemctl restart patroni".to_owned()))
        }
        Step::Split { growing, shrinking } => {
            let what = format!(
                "split it into two changes: restart the standbys first for what grows ({}), the primary first for what shrinks ({})",
                growing.join(", "),
                shrinking.join(", ")
            );
            (what, None)
        }
        Step::RestartPostgresql { nodes, turn } => {
            let (whom, how) = match turn {
                Turn::Any => (nodes.join(", "), ""),
                Turn::StandbysBeforePrimary => (nodes.join(", "), ", the standbys before the primary"),
                Turn::PrimaryFirst => ("the primary".to_owned(), " first"),
                Turn::StandbysAfterPrimary => (
                    "the standbys".to_owned(),
                    " after they have replayed that; a standby restarted earlier starts with the old value again, and its restart stays pending",
                ),
                Turn::StandbysFirst => (
                    "the standbys".to_owned(),
                    " first: with a lower value than the primary they stop replay, or shut down",
                ),
                Turn::PrimaryAfterStandbys => ("the primary".to_owned(), ""),
                Turn::Standbys => ("the standbys".to_owned(), ""),
                Turn::PrimaryLast => ("the primary".to_owned(), ", or switch over first"),
            };
            let names = match (nodes.as_slice(), turn) {
                ([], Turn::PrimaryFirst | Turn::PrimaryAfterStandbys | Turn::PrimaryLast) => "PRIMARY".to_owned(),
                ([], _) => "STANDBY…".to_owned(),
                (nodes, _) => arguments(nodes),
            };
            let command = format!("patronictl restart {scope} {names}").trim_end().to_owned();
            (format!("restart PostgreSQL on {whom}{how}"), Some(command))
        }
    }
}

/// Nodes as arguments of patronictl.
fn arguments(nodes: &[String]) -> String {
    match nodes {
        [only] if only == EVERY_NODE => String::new(),
        nodes => nodes.iter().map(|node| quoted(node)).collect::<Vec<_>>().join(" "),
    }
}
