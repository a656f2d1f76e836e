//! The stretches of each member's log in which the cluster has no steady leader.
//!
//! Any one line of a demotion, a leader race or a promotion begins one. That needs neither times nor complete logs,
//! so it also finds the changes of which too little is left for an incident.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Program;
use patrolint_logs::message::shown::Key;
use patrolint_logs::terms::Terms;
use patrolint_logs::timeline::Timeline;

/// What one member has logged between two healthy loops.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Handover {
    /// Its first line.
    pub event: usize,
    /// From that line to its last one.
    pub span: Option<(i64, i64)>,
    /// Whether neither this member nor a leader has logged a healthy loop since.
    pub is_open: bool,
    has_demotion: bool,
    has_promotion: bool,
}

/// The first election of a cluster is left out, and so is the expiry of the key in a pause, in which PostgreSQL keeps running.
pub(super) fn of(timeline: &Timeline, terms: &Terms) -> Vec<Handover> {
    let (mut found, mut open, mut last_keys) = (Vec::new(), BTreeMap::<_, Handover>::new(), BTreeMap::new());
    let (is_start, mut first_loop, mut led_until) = (begins_with_start(timeline), None, None);
    for (index, event) in timeline.events.iter().enumerate() {
        let Some(key) = event.key().filter(|key| *key != Key::Named) else { continue };
        // A replica that follows nobody in a pause can be promoted by hand.
        let is_promoted = last_keys.insert(event.writer(), key) == Some(Key::FollowsNobody) && key == Key::Leads;
        if is_promoted || terms.shows_change(index, event) {
            let first = Handover { event: index, span: event.span(), ..Handover::default() };
            let own = open.entry(event.writer()).or_insert(first);
            own.span = own
                .span
                .zip(event.span())
                .map(|((from, until), (first, last))| (from, until.max(if is_promoted { first } else { last })));
            own.has_demotion |= matches!(key, Key::StepsDown | Key::Releases);
            own.has_promotion |= matches!(key, Key::Takes | Key::Keeps | Key::Leads);
        }
        if event.is_healthy_loop() {
            led_until = led_until.max(event.last_micros().filter(|_| key == Key::Leads));
            let first_loop = *first_loop.get_or_insert(index);
            let is_first = |it: &Handover| is_start && it.event <= first_loop;
            let is_ordinary =
                |it: &Handover| !it.has_demotion && (is_first(it) || event.is_paused && !it.has_promotion);
            // Where the lines of several members are mixed, only the results of their loops have a name.
            found.extend(
                [open.remove(&event.writer()), open.remove(&None)].into_iter().flatten().filter(|it| !is_ordinary(it)),
            );
        }
    }
    found.extend(
        open.into_values().map(|it| Handover { is_open: it.span.is_none_or(|(_, end)| led_until <= Some(end)), ..it }),
    );
    found.sort_by_key(|it| it.event);
    found
}

/// Whether the logs begin with the start of the whole cluster. Otherwise a member can have waited for a leader for any time.
fn begins_with_start(Timeline { events, timing, .. }: &Timeline) -> bool {
    let first_start = events.iter().find(|it| it.shows_start() || it.has("patroni.key_acquired"));
    let Some(until) = first_start.map(|it| it.span().map(|(time, _)| time + timing.failover())) else { return false };
    let (mut started, mut postgres_since) = (BTreeSet::new(), BTreeMap::new());
    for event in events.iter().take_while(|it| it.span().unzip().0 <= until) {
        let (member, time) = (event.writer(), event.span().unzip().0);
        if event.program == Some(Program::Postgres) {
            postgres_since.entry(member).or_insert(time);
        } else if event.has("patroni.initialized") || event.shows_start() && member.is_none() {
            return true;
        } else if event.shows_start() || event.has("patroni.key_acquired") {
            // PostgreSQL's log can reach further back than Patroni's.
            let since = postgres_since.get(&member).copied().flatten().filter(|_| event.shows_start());
            if started.insert(member) && since.is_some_and(|since| Some(since + timing.late_loop()) < time) {
                return false;
            }
        } else if matches!(event.key(), Some(Key::Leads | Key::Follows | Key::FollowsNobody))
            && member.is_some()
            && !started.contains(&member)
        {
            return false;
        }
    }
    true
}
