//! An all-clear needs a recent sign of service from every member that has a log in the input.
//!
//! The sign is a healthy HA loop. Without a log of its Patroni it is any line of its PostgreSQL, because its tracks show a stop there.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Program;
use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::clocks::reading::quarters;
use patrolint_logs::material::Material;
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::message::shown::{Key, Server};
use patrolint_logs::timeline::LogEvent;

use crate::history::doubt::Doubt;

/// The latest events of one member.
#[derive(Default)]
struct Signs<'m> {
    has_patroni_log: bool,
    healthy_loop: Option<&'m LogEvent>,
    of_patroni: Option<&'m LogEvent>,
    of_postgres: Option<&'m LogEvent>,
}

/// The members without a sign in the last `ttl` of the logs.
#[derive(Default)]
pub(super) struct Unseen<'m> {
    /// Their Patroni goes on without a healthy loop.
    pub failing: Vec<Doubt<'m>>,
    /// Their log can have been copied earlier, but that of a dead Patroni looks the same.
    pub stale: Vec<Doubt<'m>>,
    pub without_loop: Vec<Doubt<'m>>,
}

pub(super) fn unseen(material: &Material, ttl: i64) -> Unseen<'_> {
    let (members, events) = (signs(material), &material.timeline.events);
    let of_cluster = events.iter().filter(|it| matches!(it.program, Some(Program::Patroni | Program::Postgres)));
    let end = of_cluster.filter_map(LogEvent::last_micros).chain(material.extents.iter().filter_map(|it| it.end)).max();
    let recent_from = end.map_or(i64::MIN, |end| end - ttl);
    // Nothing is later than the end of the only log, even if it has no times.
    let is_recent =
        |event: &LogEvent| event.last_micros().map_or(members.len() == 1 && end.is_none(), |time| recent_from < time);
    let has_leader = events.iter().any(|it| it.is_healthy_loop() && is_recent(it));
    let mut found = Unseen::default();
    for (&(file, member), own) in &members {
        let log = file.map_or_else(|| format!("the log of Patroni on {member}"), str::to_owned);
        let doubt = |time, reason| Doubt::new(member, Some(time), reason);
        let recent = if own.has_patroni_log { own.healthy_loop } else { own.of_postgres }.filter(|it| is_recent(it));
        match (recent, own.healthy_loop.map(|it| it.last_micros().zip(end))) {
            (Some(line), _) if line.key() == Some(Key::FollowsNobody) && !has_leader => {
                found.stale.push(doubt(
                    recent_from,
                    format!("{log} shows no leader in a pause; add the logs of the other members"),
                ));
            }
            (Some(_), _) => {}
            (_, Some(Some((served, end)))) => {
                match own.of_patroni.filter(|it| Some(served + ttl) <= it.last_micros()) {
                    Some(line) => found.failing.push(Doubt::of_absent(member, line)),
                    // The key of a dead Patroni stays in the list for that long.
                    None => found.stale.push(doubt(served + ttl, stale(&log, end - served))),
                }
            }
            (_, Some(None)) => found.stale.push(doubt(
                recent_from,
                format!("{log} has no times, so it can be old; check that Patroni runs there"),
            )),
            _ if own.has_patroni_log => found
                .without_loop
                .push(doubt(recent_from, format!("{log} has no healthy HA loop; check that Patroni runs there"))),
            _ => found.stale.push(doubt(
                recent_from,
                format!("nothing shows {member} in service at their end; add its Patroni log"),
            )),
        }
    }
    found
}

fn stale(log: &str, micros: i64) -> String {
    let time = match micros / SECOND {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3600),
    };
    let zone = if quarters(micros, 30 * SECOND).is_some_and(|it| it != 0) {
        ", and that the logs are in one time zone"
    } else {
        ""
    };
    format!("{log} has no healthy HA loop in their last {time}; check that Patroni runs there{zone}")
}

/// By member, or by file if that names none.
fn signs(material: &Material) -> BTreeMap<(Option<&str>, &str), Signs<'_>> {
    let events = &material.timeline.events;
    // Where the lines of several members are mixed, only the results of their loops have a name.
    let named = events.iter().filter(|it| it.program == Some(Program::Patroni) && it.writer().is_some());
    let with_names = BTreeSet::from_iter(named.map(|it| it.place.file));
    let unnamed = |file: usize| (!with_names.contains(&file)).then(|| (Some(material.files[file].as_str()), ""));
    let mut members = BTreeMap::<_, Signs<'_>>::new();
    for event in events {
        let owner = match event.program {
            // patronictl prints the responses of the REST API, and these have no level.
            Some(Program::Patroni) if event.level.is_none() && event.class != EventClass::State => None,
            Some(Program::Patroni) => event.writer().map(|name| (None, name)).or_else(|| unnamed(event.place.file)),
            Some(Program::Postgres) => event.writer().map(|name| (None, name)),
            // Any other host need not be a member.
            _ => event.member.as_deref().map(|name| (None, name)),
        };
        let Some(own) = owner.map(|owner| members.entry(owner).or_default()) else { continue };
        let later = |known: Option<_>| known.into_iter().chain([event]).max_by_key(|it| it.last_micros());
        if event.program == Some(Program::Postgres) {
            own.of_postgres = later(own.of_postgres);
        } else if event.program == Some(Program::Patroni) {
            (own.has_patroni_log, own.of_patroni) = (true, later(own.of_patroni));
            if event.server().and_then(Server::accepts_clients) == Some(true) {
                own.healthy_loop = later(own.healthy_loop);
            }
        }
    }
    for extent in &material.extents {
        let owner = extent.writer.as_deref().map(|name| (None, name)).or_else(|| unnamed(extent.file));
        owner.into_iter().for_each(|owner| members.entry(owner).or_default().has_patroni_log = true);
    }
    members
}
