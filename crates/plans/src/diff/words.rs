//! Words for what a configuration change does.

use patrolint_answer::phrase::{counted, exact_wal_size, listed};
use patrolint_answer::quorum::words::{property, tolerated, written};
use patrolint_answer::scalar::scalar;
use patrolint_decision::change::cluster::NotFollowed;
use patrolint_decision::change::consequences::{Consequence, Turned};
use patrolint_decision::change::transition::{Demotion, Event, Posture, State};
use patrolint_decision::change::{Change, Effect, Place, Reason, Remark};
use patrolint_decision::quorum::margins::Property;
use patrolint_decision::quorum::situation::Mode;
use patrolint_lint::configuration;
use patrolint_model::config::schema::releases_text;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;

/// What a change costs or brings, in whole sentences.
pub(crate) fn consequence(consequence: &Consequence) -> String {
    use Turned::{Off, On};
    match consequence {
        Consequence::Stuck => "The leader could not complete the change.".to_owned(),
        Consequence::StandbyCluster(On) => {
            "The cluster would be demoted to a standby cluster. Writes would stop, and commits that the primary cluster lacks would be discarded.".to_owned()
        },
        Consequence::StandbyCluster(Off) => {
            "The standby leader would be promoted in its next HA loop, on a new timeline. This cluster would accept writes and stop following \
             the primary cluster."
                .to_owned()
        }
        Consequence::Demotion(Demotion { leader, is_clean, is_paused, keeps_sync }) => {
            let when = if *is_paused { "Once the cluster is resumed" } else { "In its next HA loop" };
            let how = match is_clean {
                true => "would shut PostgreSQL down cleanly. Unless it archives WAL, it releases the leader key, and any member that has caught up \
                         can become the standby leader",
                false => "would stop PostgreSQL without a checkpoint, keep the leader key and become the standby leader",
            };
            let sync = if *keeps_sync { " /sync stays unchanged until the cluster is promoted again." } else { "" };
            format!("{when}, {leader} {how}.{sync}")
        }
        Consequence::Rewinds(true) => "pg_rewind would discard any WAL that the primary cluster lacks.".to_owned(),
        Consequence::Rewinds(false) => {
            "use_pg_rewind is off, so a member with WAL that the primary cluster lacks would need a reinit.".to_owned()
        }
        Consequence::Pause(On) => "Automatic failover would be paused.".to_owned(),
        Consequence::Pause(Off) => "Automatic failover would resume.".to_owned(),
        Consequence::SynchronousMode(On) => "Commits would wait for standbys.".to_owned(),
        Consequence::SynchronousMode(Off) => {
            "Commits would not wait for standbys, so a failover could cause data loss.".to_owned()
        }
        Consequence::Margin { property, before, after, members } => margin(*property, *before, *after, *members),
        Consequence::WritesContinue { loop_wait_seconds } => {
            format!("If you apply this, writes resume within {loop_wait_seconds} s (loop_wait).")
        }
        Consequence::Durability(name, Off) => {
            format!("A host crash could cause data loss ({name}).")
        }
        Consequence::Durability(name, On) => format!("Acknowledged commits would survive a host crash ({name})."),
        Consequence::Strict(On) => "Commits would block if no standby is left (synchronous_mode_strict).".to_owned(),
        Consequence::Strict(Off) => {
            "If no standby is left, commits would exist only on the leader (synchronous_mode_strict).".to_owned()
        }
        Consequence::Failsafe(On) => {
            "Writes would continue during a DCS outage, as long as all members respond (failsafe_mode).".to_owned()
        }
        Consequence::Failsafe(Off) => "Writes would stop during a DCS outage (failsafe_mode).".to_owned(),
        Consequence::LagAllowed { before, after } => format!(
            "A replica could be promoted while missing up to {} of WAL instead of {} (maximum_lag_on_failover).", exact_wal_size(*after), exact_wal_size(*before)
        ),
        Consequence::FailoverDelay { before, after } => format!(
            "If the leader crashes, failover would begin within {after} s instead of {before} s (ttl + loop_wait)."
        ),
        Consequence::WeakerMeanwhile(properties) => {
            let harm = |property: &Property| match property {
                Property::Commits => "lose data".to_owned(),
                Property::Failover => "prevent a failover".to_owned(),
                Property::Writes => "stop writes".to_owned(),
            };
            let harms: Vec<String> = properties.iter().map(harm).collect();
            format!("Fault tolerance would drop briefly during the change, so a failure at that moment could {}.", harms.join(" or "))
        }
    }
}

fn margin(property: Property, before: Option<usize>, after: Option<usize>, members: usize) -> String {
    match (property, after) {
        (Property::Commits, None | Some(0)) => "A failover could cause data loss.".to_owned(),
        (Property::Commits, Some(after)) if members <= after => {
            "A failover would no longer cause data loss.".to_owned()
        }
        (Property::Commits, Some(after)) => format!(
            "There would be no data loss with up to {} (at present: {}).",
            counted(after, "failed member"),
            tolerated(before, members)
        ),
        (Property::Failover, None) => "No member could be promoted.".to_owned(),
        (Property::Writes, None) => "Writes would stop immediately.".to_owned(),
        (_, Some(0)) => format!("One failed member could stop {}.", self::property(property)),
        (Property::Failover, Some(after)) => tolerance("Automatic failover", before, after),
        (Property::Writes, Some(after)) => tolerance("Writes", before, after),
    }
}

/// That the subject would tolerate a different number of failed members.
pub(crate) fn tolerance(subject: &str, before: Option<usize>, after: usize) -> String {
    format!("{subject} would tolerate {} instead of {}.", counted(after, "failed member"), before.unwrap_or(0))
}

/// Why nothing comes of a change.
pub(crate) fn reason(reason: &Reason, sources: &SourceMap) -> String {
    match reason {
        Reason::Unused(because) => configuration::because(because, sources, ""),
        Reason::UnknownKey => "patrolint knows no Patroni version that reads this key".to_owned(),
        Reason::Misplaced => "Patroni reads this key only in another section".to_owned(),
        Reason::OtherReleases(releases) => {
            format!("this Patroni version does not read it ({})", releases_text(releases))
        }
        Reason::SameValue => "PostgreSQL treats both values as equal".to_owned(),
        Reason::LeftOut => "Patroni leaves it out of postgresql.conf".to_owned(),
        Reason::Preset => "no configuration file can set this PostgreSQL parameter".to_owned(),
    }
}

/// What a change takes until it counts.
pub(crate) fn effect(change: &Change, sources: &SourceMap) -> String {
    match &change.effect {
        Effect::RestartPatroni => "Needs a Patroni restart".to_owned(),
        Effect::RestartPostgresql(_) => "Needs a PostgreSQL restart".to_owned(),
        Effect::Standbys(restarts) => {
            let how = match restarts {
                Some(true) => "Patroni restarts PostgreSQL on standbys automatically",
                Some(false) => "Patroni reloads PostgreSQL on standbys automatically",
                None => "Patroni reloads or restarts PostgreSQL on standbys automatically, depending on its version",
            };
            match change.place {
                Place::Dynamic => how.to_owned(),
                Place::Local => format!("Needs a reload, after which {how}"),
            }
        }
        Effect::Reload => "Needs a reload".to_owned(),
        Effect::Live => "Takes effect in the next HA loop".to_owned(),
        Effect::Bootstrap => match change.path.first().is_some_and(|first| first == "bootstrap") {
            true => "Applies only when a new cluster is initialized".to_owned(),
            false => "Applies when the next replica is created".to_owned(),
        },
        Effect::Nothing(why) => format!("Has no effect ({})", reason(why, sources)),
    }
}

/// What matters of a change beside its values and its effect.
pub(crate) fn remark(remark: &Remark, sources: &SourceMap) -> String {
    match remark {
        Remark::Written(value, because) => {
            format!("configured as {}, {}", scalar(value), configuration::because(because, sources, ""))
        }
        Remark::MovedToRecovery => "Patroni moves it to postgresql.recovery_conf".to_owned(),
        Remark::ContextUnknown => "needs a PostgreSQL restart if its context in pg_settings is postmaster".to_owned(),
        Remark::NewValueLeftOut => "Patroni drops the new value, so PostgreSQL's default applies".to_owned(),
        Remark::OutOfRange(value) => format!("out of range, so Patroni writes {} instead", python::str(value)),
        Remark::RestartIn(versions) => {
            let versions: Vec<String> = versions.iter().map(|(first, last)| format!("{first} to {last}")).collect();
            format!("needs a restart on PostgreSQL {}", versions.join(", "))
        }
        Remark::NewSessions => "only for new sessions".to_owned(),
        Remark::OnlyInRole(role) => format!("only while the member is {}", role.phrase()),
        Remark::DynamicStays => "bootstrap.dcs does not change the dynamic configuration".to_owned(),
    }
}

/// What brings a state on the way about.
pub(crate) fn event(event: &Event) -> String {
    match event {
        Event::InForce => "the new settings take effect".to_owned(),
        Event::Writes(what) => written(what),
        Event::RemovesKey => "/sync is removed".to_owned(),
    }
}

/// What a state leaves weaker than before and after; empty: nothing.
pub(crate) fn meanwhile(state: &State, members: usize) -> String {
    let Some(tolerance) = state.tolerance.filter(|_| !state.weaker.is_empty()) else { return String::new() };
    let parts = state.weaker.iter().map(|it| {
        let survived = tolerated(tolerance.of_property(*it), members);
        format!("{survived} for {}", property(*it))
    });
    format!(" Failures tolerated until the next change: {}.", listed(&parts.collect::<Vec<_>>()))
}

/// How replication is configured.
pub(crate) fn posture(posture: &Posture) -> String {
    let strict = if posture.is_strict { ", strict" } else { "" };
    match posture.mode {
        Mode::Asynchronous => "synchronous_mode off".to_owned(),
        mode => format!("synchronous_mode {}{strict}, synchronous_node_count {}", mode.name(), posture.node_count),
    }
}

/// Why the leader was not followed through the change.
pub(crate) fn not_followed(why: &NotFollowed) -> String {
    match why {
        NotFollowed::NoMembers => "the input contains no DCS dump with the members of the cluster".to_owned(),
        NotFollowed::SeveralClusters => "the input contains several clusters (select one with --scope)".to_owned(),
        NotFollowed::Unloadable(raised) => format!("Patroni itself cannot load the keys in the DCS: {raised}"),
    }
}
