//! The track of the leader key: who held it when, and whether that member was the primary, too.
//!
//! Patroni takes the key and logs the promotion before it runs `pre_promote`, and the others follow whoever has the key.
//! The script has no time limit, so neither those lines nor the length of a term prove a primary. A healthy loop of the holder does,
//! and so does a later timeline than the holder had as a replica.
//! Source: patroni/ha.py, `Ha.enforce_primary_role`, and patroni/postgresql/__init__.py, `Postgresql.promote`, 4.0.5.

mod promotion;
mod reader;

use std::collections::{BTreeMap, HashMap};

use patrolint_formats::log::stamp::SECOND;

use crate::message::shown::Key;
use crate::terms::promotion::Promotion;
use crate::timeline::{LogEvent, Timeline};
use crate::timing::Timing;

/// The time of every line in a log without times. Only the order within one such log is known.
const UNDATED: i64 = 0;

/// The time in which one member holds the leader key. A member without a known name is `""`.
#[derive(Clone, Debug, Default)]
pub struct Term {
    /// The member that has the key.
    pub holder: String,
    /// The first line that shows it.
    pub event: usize,
    /// When any member first saw it.
    pub since: i64,
    /// When any member last saw it.
    pub until: i64,
    /// When the holder is first seen as a primary.
    pub proven_at: Option<i64>,
    /// Whether the holder is known to have stayed a replica.
    pub is_vacant: bool,
    /// Whether any member has logged a healthy loop in it.
    pub has_loop: bool,
    /// When a member that had seen it found the key free or with another holder.
    ended_at: Option<i64>,
    /// Since when the cluster had waited for a primary, if the logs show the election.
    awaited_since: Option<i64>,
    /// In a new cluster and in a pause, the key is taken by a member that is a primary already.
    pub can_lack_promotion: bool,
    /// The timeline that the holder reported in the leader race.
    former_timeline: Option<i64>,
    is_of_standby_cluster: bool,
    was_demoted: bool,
    /// What the holder answered in the next leader race, and when.
    answer: Option<(Answer, i64)>,
    /// The promotion in the holder's own log.
    promotion: Option<Promotion>,
}

/// What the logs show of a promotion that did not make a member the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailedPromotion {
    /// Its `pre_promote` script failed.
    Cancelled,
    /// The member was a replica again without having been the primary, and its log gives no reason.
    Unexplained,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    Silent,
    Replica,
}

/// All terms of one cluster.
#[derive(Debug, Default)]
pub struct Terms {
    /// In the order of their first lines.
    all: Vec<Term>,
    by_holder: HashMap<String, Vec<usize>>,
    /// The term of each line that shows the holder.
    by_event: HashMap<usize, usize>,
    /// The term in which the log of each member ends.
    last_seen: BTreeMap<String, usize>,
    /// The lines that show the key free or with a member that stays a replica, in the order of their times.
    vacancies: Vec<(usize, i64)>,
    /// The lines that show a new timeline which neither a change of the leader nor a start explains.
    pub new_timelines: Vec<usize>,
    /// The durations that follow from the cluster's `loop_wait` and `ttl`.
    pub timing: Timing,
}

impl Term {
    /// The first and the last time. `None` if its lines have no date.
    pub fn span(&self) -> Option<(i64, i64)> {
        (self.since != UNDATED).then_some((self.since, self.until))
    }

    /// Whether the holder's own log shows its promotion.
    pub fn has_own_promotion(&self) -> bool {
        self.promotion.is_some()
    }

    /// Whether its holder has logged a promotion that failed.
    pub fn has_failed(&self) -> bool {
        self.is_vacant && self.has_own_promotion()
    }

    /// Otherwise the holder can have been the primary from the first line on.
    pub fn is_elected(&self) -> bool {
        self.awaited_since.is_some()
    }

    /// Whether the logs show its election, but not its promotion.
    pub fn is_unconfirmed(&self) -> bool {
        self.proven_at.is_none() && self.awaited_since.is_some() && !self.can_lack_promotion
    }

    /// From when until when the cluster is not seen with a primary, if this term ended that wait.
    pub fn wait(&self) -> Option<(i64, i64)> {
        self.awaited_since.zip(self.proven_at).filter(|_| !self.can_lack_promotion && self.since != UNDATED)
    }

    /// The key of a leader that crashed outlasts a loop, so a shorter term ended with its release.
    pub fn is_brief(&self, timing: Timing) -> bool {
        self.proven_at.is_none() && self.ended_at.is_some() && self.until - self.since <= timing.late_loop()
    }

    /// Whether the cluster ran under it, and did not only see it take the key.
    pub fn is_settled(&self, timing: Timing) -> bool {
        self.has_loop && !self.is_vacant && !self.is_brief(timing)
    }

    /// Whether its holder can be called the former leader at this time. `is_lost` says whether a line shows a failure of a leader.
    pub fn has_led(&self, now: i64, is_lost: bool, timing: Timing) -> bool {
        if self.proven_at.is_some_and(|time| time <= now) || self.was_demoted {
            return true;
        }
        // An excerpt that begins shortly before the next election can show a slow script just as well.
        let is_short = |longest| now - self.since <= longest;
        !self.is_vacant
            && self.promotion.is_none()
            && match self.answer.filter(|(_, time)| *time <= now).map(|(answer, _)| answer) {
                Some(Answer::Silent) => !(self.is_unconfirmed() && is_short(timing.late_loop())),
                _ if self.is_unconfirmed() => false,
                Some(Answer::Replica) => !is_short(timing.late_loop()),
                None => is_lost || !is_short(timing.failover()),
            }
    }

    fn prove(&mut self, time: i64) {
        if !self.is_vacant {
            self.proven_at.get_or_insert(time);
        }
    }
}

impl Terms {
    /// Finds the terms in one pass over the timeline.
    pub fn of(timeline: &Timeline) -> Self {
        reader::read(timeline)
    }

    /// The terms in the order of their first lines.
    pub fn all(&self) -> &[Term] {
        &self.all
    }

    /// The term that the line with this index shows.
    pub fn at(&self, event: usize) -> Option<&Term> {
        self.by_event.get(&event).map(|index| &self.all[*index])
    }

    /// Whether a line is part of a demotion, a leader race or a promotion.
    pub fn shows_change(&self, index: usize, event: &LogEvent) -> bool {
        match event.key() {
            // A standby cluster is promoted by a change of its configuration, and keeps its leader.
            Some(Key::Takes | Key::Keeps) => {
                self.at(index).is_none_or(|term| !(term.is_of_standby_cluster && term.has_loop && term.event < index))
            }
            key => matches!(key, Some(Key::StepsDown | Key::Releases | Key::Free | Key::Missed)),
        }
    }

    /// Whether the holder at this line is known to have stayed a replica.
    pub fn is_vacant_at(&self, event: usize) -> bool {
        self.at(event).is_some_and(|term| term.is_vacant)
    }

    /// The lines between these times that show no primary holding the key, each with its time.
    pub fn vacancies(&self, from: i64, until: i64) -> &[(usize, i64)] {
        let later = &self.vacancies[self.vacancies.partition_point(|(_, time)| *time < from)..];
        &later[..later.partition_point(|(_, time)| *time <= until)]
    }

    /// Whether the holder before this one stayed a replica.
    pub fn follows_vacancy(&self, term: &Term) -> bool {
        self.all[..self.all.partition_point(|it| it.event < term.event)].last().is_some_and(|it| it.is_vacant)
    }

    /// The terms of a member that have not ended before this time.
    fn since(&self, member: &str, time: i64) -> impl DoubleEndedIterator<Item = &Term> + Clone {
        let own = self.by_holder.get(member).map_or(&[][..], Vec::as_slice);
        own[own.partition_point(|index| self.all[*index].until < time)..].iter().map(|index| &self.all[*index])
    }

    /// The member that has the key just before a line.
    pub fn holder_before(&self, event: usize, time: i64) -> Option<&Term> {
        self.earlier(event).next().filter(|term| term.ended_at.is_none_or(|end| time <= end))
    }

    /// The last term before this one that can have had a primary. A promotion that failed hides what came before it.
    pub fn former(&self, term: &Term) -> Option<&Term> {
        let earlier = self.all[..self.all.partition_point(|it| it.event < term.event)].iter().rev();
        earlier.take_while(|it| !it.has_failed()).find(|it| !it.is_vacant && !it.holder.is_empty())
    }

    /// The terms that begin before the line with this index and can have had a primary, the newest first.
    pub fn earlier(&self, event: usize) -> impl Iterator<Item = &Term> + Clone {
        let begun = &self.all[..self.all.partition_point(|term| term.event < event)];
        begun.iter().rev().filter(|term| !term.is_vacant && !term.holder.is_empty())
    }

    /// The member that has or last had the key at this time. Before the first term, that is its holder.
    pub fn leader_at(&self, time: i64) -> Option<&str> {
        let (begun, later) = self.all.split_at(self.all.partition_point(|term| term.since <= time));
        let mut terms = begun.iter().rev().chain(later);
        terms.find(|term| !term.is_vacant && !term.holder.is_empty()).map(|term| term.holder.as_str())
    }

    /// When the member that has the key at this time is first seen as a primary, in that term or a later one.
    pub fn first_proof(&self, member: &str, time: i64) -> Option<i64> {
        self.since(member, time).find_map(|term| term.proven_at)
    }

    /// Whether any member is first seen as the primary of a term at this time or later.
    pub fn has_new_primary_since(&self, time: i64) -> bool {
        self.all.iter().rev().find_map(|term| term.proven_at).is_some_and(|proof| time <= proof)
    }

    /// A former leader that is cut off goes on naming itself as the holder, so only a new term counts for it.
    pub fn has_primary_since(&self, time: i64, former: &str) -> bool {
        let mut others = self.by_holder.keys().filter(|member| *member != former);
        self.has_new_primary_since(time) || others.any(|member| self.first_proof(member, time).is_some())
    }

    /// Whether the term of the line with this index is known to have got a primary, or to have ended.
    pub fn is_decided_at(&self, event: usize) -> bool {
        self.by_event.get(&event).is_some_and(|index| {
            let term = &self.all[*index];
            term.proven_at.or(term.ended_at).is_some() || self.all.last().is_some_and(|last| term.until < last.since)
        })
    }

    /// Whether no line shows the end of the member's first promotion that lasts until this time and has not failed.
    pub fn is_promoting_since(&self, member: &str, time: Option<i64>) -> bool {
        let mut own = self.since(member, time.unwrap_or(i64::MIN)).filter(|term| !term.is_vacant);
        let first = own.find(|term| term.promotion.is_some() && term.proven_at.is_none_or(|it| time <= Some(it)));
        first.is_some_and(|term| term.proven_at.is_none() && term.promotion.is_some_and(Promotion::is_open))
    }

    /// The terms of a member after the last one in which it was the primary, the newest first.
    fn unproven(&self, member: &str) -> impl Iterator<Item = &Term> {
        self.since(member, i64::MIN).rev().take_while(|term| term.proven_at.is_none())
    }

    /// Whether a promotion in the log of this member has failed, and no log shows it as a primary afterwards.
    pub fn has_last_failed(&self, member: &str) -> bool {
        self.unproven(member).any(Term::has_failed)
    }

    /// The members whose last promotion has or may have failed, unless Patroni has logged a reason that other checks cover, such as the watchdog.
    pub fn failures(&self) -> BTreeMap<String, FailedPromotion> {
        let failure = |member: &String| {
            Some((member.clone(), self.unproven(member).filter_map(|term| term.promotion?.failure()).min()?))
        };
        self.by_holder.keys().filter(|member| !member.is_empty()).filter_map(failure).collect()
    }

    /// A member whose log ends under another one that nothing shows as a primary, and that term.
    pub fn last_unconfirmed(&self) -> Option<(&str, &Term)> {
        let last = self.last_seen.values().map(|index| self.all[*index].until).max()?;
        let ends = self.last_seen.iter().map(|(witness, index)| (witness.as_str(), &self.all[*index]));
        let leads_at_end = |member: &str| {
            let term = self.last_seen.get(member).map(|index| &self.all[*index]);
            term.is_some_and(|term| term.holder == member && term.proven_at.is_some())
        };
        ends.filter(|(witness, term)| !witness.is_empty() && *witness != term.holder && term.is_unconfirmed())
            .find(|(_, term)| if term.since == UNDATED { !leads_at_end(&term.holder) } else { term.until == last })
    }

    /// Writes the track to the debug log, with the seconds since `start`.
    pub fn log(&self, start: i64) {
        let seconds = |time: i64| (time - start) / SECOND;
        for Term { holder, since, until, proven_at, is_vacant, .. } in &self.all {
            let (since, until, proven_at) = (seconds(*since), seconds(*until), proven_at.map(seconds));
            tracing::debug!(target: "patrolint::logs",
                "track of the key: {since}..{until} {holder:?}, primary from {proven_at:?}, vacant: {is_vacant}"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::FileLog;
    use crate::material::Material;

    const STEPS: [(char, &str); 7] = [
        ('f', "no action. I am (pg1), a secondary, and following a leader (pg2)"),
        ('g', "no action. I am (pg1), a secondary, and following a leader (pg3)"),
        ('-', "Lock owner: None; I am pg1"),
        ('p', "promoted self to leader by acquiring session lock"),
        ('x', "pre_promote script `fence` exited with 1"),
        ('L', "no action. I am (pg1), the leader with the lock"),
        ('t', "primary_timeline=2"),
    ];

    /// The terms in a log of pg1 that has one line for each letter.
    fn terms(letters: &str) -> Vec<Term> {
        let line = |(index, letter): (usize, char)| {
            let text = STEPS.iter().find(|(own, _)| *own == letter).map_or("", |(_, text)| text);
            format!("2026-05-19 10:00:{:02},000 INFO: {text}\n", 2 * index)
        };
        let (text, mut material) = (String::from_iter(letters.chars().enumerate().map(line)), Material::default());
        material.add(FileLog::of_bytes("pg1/patroni.log", text.as_bytes(), Default::default()));
        material.finish_in(Default::default());
        material.terms.all.clone()
    }

    fn summary(letters: &str) -> String {
        let mark = |term: &Term| match term.proven_at {
            Some(_) => "+",
            None if term.is_vacant => "-",
            None if term.is_unconfirmed() => "?",
            None => "",
        };
        Vec::from_iter(terms(letters).iter().map(|term| format!("{}{}", term.holder, mark(term)))).join(" ")
    }

    #[test]
    fn only_a_loop_of_the_holder_or_a_new_timeline_proves_a_primary() {
        assert_eq!(summary("ff-p"), "pg2 pg1?");
        assert_eq!(summary("ff-pL"), "pg2 pg1+");
        assert_eq!(summary("ff-gg"), "pg2 pg3?");
        assert_eq!(summary("ff-gtg"), "pg2 pg3+");
    }

    #[test]
    fn each_attempt_is_a_term_of_its_own() {
        assert_eq!(summary("ffpx-pL"), "pg2 pg1- pg1+");
        assert_eq!(summary("ff-ff"), "pg2 pg2?");
    }

    /// Tries all logs of four more lines.
    #[test]
    fn a_vacant_term_is_never_proven_and_later_lines_rename_none() {
        for number in 0..STEPS.len().pow(4) {
            let steps = (0..4).map(|digit| STEPS[number / STEPS.len().pow(digit) % STEPS.len()].0);
            let letters = String::from_iter("ff".chars().chain(steps));
            let starts = |terms: &[Term]| Vec::from_iter(terms.iter().map(|it| (it.holder.clone(), it.since)));
            let whole = terms(&letters);
            assert!(
                whole.iter().all(|it| it.since <= it.until && !(it.is_vacant && it.proven_at.is_some())),
                "{letters}"
            );
            assert!(starts(&whole).starts_with(&starts(&terms(&letters[..4]))), "{letters}");
        }
    }
}
