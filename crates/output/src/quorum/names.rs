//! Sets of members in a few words.

use patrolint_answer::phrase::listed;
use patrolint_decision::quorum::contest::Nodes;
use patrolint_decision::quorum::margins::{Alike, Margins};

/// Of members that are alike, so many are named.
const MAXIMUM_NAMES: usize = 4;

/// `pg1 and 1 of pg2, pg3`.
pub fn set_text(margins: &Margins<'_>, alike: &Alike) -> String {
    if alike.parts.iter().map(|(taken, _)| taken).sum::<usize>() == margins.names().len() {
        return "all members".to_owned();
    }
    let mut whole = Vec::new();
    let mut parts = Vec::new();
    for (taken, class) in &alike.parts {
        let names: Vec<String> = class.iter().map(|index| margins.names()[*index].to_owned()).collect();
        match *taken == names.len() {
            true => whole.extend(names),
            false if *taken == 1 && alike.parts.len() == 1 && names.len() <= MAXIMUM_NAMES => {
                parts.push(names.join(" or "))
            }
            false if names.len() <= MAXIMUM_NAMES => parts.push(format!("{taken} of {}", names.join(", "))),
            false if class.len() + margins.leader().count_ones() as usize == margins.names().len() => {
                let noun = if margins.leader() == 0 { "members" } else { "replicas" };
                parts.push(format!("{taken} of the {} {noun}", names.len()));
            }
            false => parts.push(format!("{taken} of {}", named(&names, ", "))),
        }
    }
    whole.extend(parts);
    listed(&whole)
}

/// All names, or the first ones and how many more there are.
pub(super) fn named(names: &[String], between: &str) -> String {
    if names.len() <= MAXIMUM_NAMES {
        return names.join(between);
    }
    let shown = MAXIMUM_NAMES - 1;
    format!("{}{between}{} more", names[..shown].join(between), names.len() - shown)
}

/// `pg2 or pg3`, `one of the 6 others`.
pub(super) fn winners_text(margins: &Margins<'_>, lost: Nodes) -> String {
    let winners = margins.outcome(lost).winners;
    // A member that would first have to catch up is not among those that can be promoted.
    let winners = Some(winners & margins.contest.eligible(lost)).filter(|eligible| *eligible != 0).unwrap_or(winners);
    let names: Vec<String> = margins.names_of(winners).iter().map(|name| (*name).to_owned()).collect();
    match winners == margins.contest.all() & !lost && MAXIMUM_NAMES < names.len() {
        true => format!("one of the {} others", names.len()),
        false => named(&names, " or "),
    }
}
