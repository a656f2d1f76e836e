//! Corrects the clocks of members by the changes of the leader, which all of them log.
//!
//! Each member's log confines a change to an interval: after it last saw the old leader, and before it first saw the new one. The intervals
//! of two members have to overlap. A clock is corrected only if they do not.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use smol_str::SmolStr;

use patrolint_formats::log::stamp::SECOND;

use crate::clocks::reading::{HOUR, QUARTER, quarters};
use crate::run::Run;
use crate::timeline::ClockNote;
use crate::timing::{MIN_TTL, RIGHT_AFTER};

/// Two changes that are further apart than this are different ones.
const MAX_SKEW: i64 = 120 * SECOND;

/// The last so many changes of so many members are compared.
const MAX_CHANGES: usize = 30;
const MAX_MEMBERS: usize = 16;

/// A change of the leader, as one member's log shows it.
#[derive(Clone, Debug)]
struct Change<'r> {
    from: Option<&'r str>,
    to: Option<&'r str>,
    earliest: i64,
    latest: i64,
}

/// The corrections of one clock that make one change agree with another member's.
#[derive(Clone, Copy, Debug)]
struct Agreement<'r> {
    change: usize,
    reference: &'r str,
    least: i64,
    most: i64,
}

/// What is added to the times of a member, in microseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Correction {
    /// Only to those whose zone is assumed.
    pub zone: i64,
    pub skew: i64,
}

/// Finds the corrections. `runs` are in order of time, and `is_zone_certain` tells whether a run's zone is more than assumed.
pub(crate) fn corrections(
    runs: &[Run],
    is_zone_certain: impl Fn(&Run) -> bool,
) -> (BTreeMap<SmolStr, Correction>, Vec<ClockNote>) {
    let mut by_member: BTreeMap<&str, Vec<&Run>> = BTreeMap::new();
    for run in
        runs.iter().filter(|run| run.line.time.is_some() && run.kind.id.is_some_and(|id| id.starts_with("patroni.")))
    {
        run.member.iter().for_each(|member| by_member.entry(member).or_default().push(run));
    }
    let is_certain = |member: &str| by_member[member].iter().all(|run| is_zone_certain(run));
    let mut waiting: Vec<(&str, Vec<Change<'_>>)> =
        by_member.iter().map(|(member, runs)| (*member, changes(member, runs))).collect();
    let mut unlinked: Vec<String> =
        waiting.extract_if(.., |(_, changes)| changes.is_empty()).map(|(member, _)| member.to_owned()).collect();
    // Those who took part in the changes know their times best.
    waiting.sort_by_key(|(member, changes)| {
        (!is_certain(member), Reverse(changes.iter().filter(|it| it.latest - it.earliest <= RIGHT_AFTER).count()))
    });
    unlinked.extend(waiting.drain(waiting.len().min(MAX_MEMBERS)..).map(|(member, _)| member.to_owned()));
    let (mut aligned, mut corrections, mut notes) = (Vec::new(), BTreeMap::new(), Vec::new());
    while !waiting.is_empty() {
        let found = waiting.iter().enumerate().find_map(|(index, (member, changes))| {
            Some((index, correction(member, &agreements(changes, &aligned), !is_certain(member))?))
        });
        let (member, mut changes) = waiting.remove(found.as_ref().map_or(0, |(index, _)| *index));
        match found {
            Some((_, (correction, own_notes))) => {
                let shift = correction.zone + correction.skew;
                changes.iter_mut().for_each(|it| (it.earliest, it.latest) = (it.earliest + shift, it.latest + shift));
                corrections.insert(member.into(), correction);
                notes.extend(own_notes);
            }
            None if aligned.is_empty() => {}
            None => unlinked.push(member.to_owned()),
        }
        aligned.push((member, changes));
    }
    if 1 < by_member.len() && !unlinked.is_empty() {
        unlinked.sort_unstable();
        notes.push(ClockNote::Unlinked { members: unlinked });
    }
    (corrections, notes)
}

fn changes<'r>(member: &'r str, runs: &[&'r Run]) -> Vec<Change<'r>> {
    let (mut found, mut leader, mut earliest, mut is_released) = (Vec::new(), None, None, false);
    for run in runs {
        let (Some(time), Some(until)) = (run.time, run.until) else { continue };
        let rounding = if time.has_fraction() { 0 } else { SECOND };
        let is_won = run.is("patroni.promoted") || run.is("patroni.request_fulfilled");
        if run.is("patroni.leader_key_released") {
            (leader, earliest, is_released) = (Some(member), Some(time.micros() - SECOND / 5), true);
        }
        let is_leading = is_won || run.is("patroni.leads") || run.is("patroni.leads_standby_cluster");
        let seen = if run.is("patroni.lock_owner") || run.is("patroni.follows") {
            run.field("leader")
        } else {
            is_leading.then_some(member)
        };
        let Some(seen) = seen.filter(|name| !matches!(*name, "None" | "")) else { continue };
        if leader.map_or(is_won, |leader| leader != seen) {
            let latest = time.micros() + rounding;
            // The winner removes a request as soon as it has the key, but logs its promotion at the end of the loop.
            let delay = if run.is("patroni.request_fulfilled") { SECOND / 2 } else { RIGHT_AFTER };
            // If its earlier loops are missing, the others can have seen it with the key once before.
            let is_first_try = run.is("patroni.request_fulfilled") || Some(latest - MIN_TTL) < earliest;
            let earliest = match is_won {
                true if is_first_try => Some(time.micros() - delay),
                true => earliest.or(Some(latest - MAX_SKEW / 2)),
                false => earliest,
            };
            found.push(Change {
                from: leader,
                to: Some(seen),
                earliest: earliest.unwrap_or(latest - HOUR).min(latest),
                latest,
            });
        } else if is_released && !is_leading {
            continue;
        }
        // A leader that stalls logs late that it leads, so that proves nothing.
        (leader, earliest, is_released) = (Some(seen), (seen != member).then(|| until.micros() - RIGHT_AFTER), false);
    }
    if let Some(earliest) = earliest.filter(|_| is_released) {
        found.push(Change { from: leader, to: None, earliest, latest: earliest + HOUR });
    }
    found.split_off(found.len().saturating_sub(MAX_CHANGES))
}

fn agreements<'r>(changes: &[Change<'_>], aligned: &[(&'r str, Vec<Change<'_>>)]) -> Vec<Agreement<'r>> {
    let agree = |one: Option<&str>, other: Option<&str>| one.is_none() || other.is_none() || one == other;
    let is_same = |one: &Change<'_>, other: &Change<'_>| {
        agree(one.from, other.from) && agree(one.to, other.to) && (one.to == other.to || one.from == other.from)
    };
    let mut found = Vec::new();
    for (change, own) in changes.iter().enumerate() {
        for (reference, others) in aligned {
            let others = others.iter().filter(|other| is_same(own, other));
            found.extend(others.map(|other| Agreement {
                change,
                reference,
                least: other.earliest - own.latest,
                most: other.latest - own.earliest,
            }));
        }
    }
    found
}

/// `None`: no change of this member is one of the others'.
fn correction(
    member: &str,
    agreements: &[Agreement<'_>],
    can_have_other_zone: bool,
) -> Option<(Correction, Vec<ClockNote>)> {
    let near = |zone: i64| -> Vec<Agreement<'_>> {
        let is_near = |it: &&Agreement<'_>| it.least - MAX_SKEW <= zone && zone <= it.most + MAX_SKEW;
        agreements
            .iter()
            .filter(is_near)
            .map(|it| Agreement { least: it.least - zone, most: it.most - zone, ..*it })
            .collect()
    };
    let narrow = agreements.iter().filter(|it| it.most - it.least < MAX_SKEW && can_have_other_zone);
    let zones = narrow
        .filter_map(|it| quarters((it.least + it.most) / 2, MAX_SKEW / 2 + (it.most - it.least) / 2))
        .map(|it| it * QUARTER);
    let zone = std::iter::once(0)
        .chain(zones.take(MAX_CHANGES))
        .max_by_key(|zone| (satisfied(&near(*zone), None).len(), Reverse(zone.abs())))?;
    let near = near(zone);
    let candidates = near
        .iter()
        .flat_map(|it| [it.least, it.most])
        .filter(|skew| skew.abs() <= MAX_SKEW)
        .take(20 * MAX_CHANGES)
        .chain([0]);
    let nearest = candidates.max_by_key(|skew| (satisfied(&near, Some(*skew)).len(), Reverse(skew.abs())))?;
    let kept = satisfied(&near, Some(nearest));
    let (least, most) = (kept.iter().map(|it| it.least).max()?, kept.iter().map(|it| it.most).min()?);
    let skew = if nearest == 0 { 0 } else { nearest + ((least + most) / 2 - nearest).clamp(-RIGHT_AFTER, RIGHT_AFTER) };
    let (member, reference) = (member.to_owned(), kept[0].reference.to_owned());
    let notes = [
        (zone != 0).then(|| ClockNote::Zone { log: member.clone(), shift_seconds: zone / SECOND, is_inferred: true }),
        (SECOND <= skew.abs()).then(|| ClockNote::Skew {
            member: member.clone(),
            reference: reference.clone(),
            ahead_ms: -skew / 1000,
        }),
        (kept.len() < satisfied(&near, None).len()).then_some(ClockNote::Contradiction { member, reference }),
    ];
    Some((Correction { zone, skew }, notes.into_iter().flatten().collect()))
}

/// One agreement for each change and reference that this skew satisfies, or that any skew does.
fn satisfied<'r>(agreements: &[Agreement<'r>], skew: Option<i64>) -> Vec<Agreement<'r>> {
    let mut kept: Vec<Agreement<'r>> =
        agreements.iter().filter(|it| skew.is_none_or(|skew| (it.least..=it.most).contains(&skew))).copied().collect();
    kept.dedup_by_key(|it| (it.change, it.reference));
    kept
}
