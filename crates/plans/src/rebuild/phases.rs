//! A restore or a major upgrade on one screen: its phases, without their commands.

use patrolint_answer::phrase::{listed, sentence, size};

use crate::rebuild::facts::Archiver;
use crate::rebuild::{Rebuild, RebuildWork, Restore, RestorePlace, Upgrade};

/// The phases below one heading.
pub(crate) struct Act {
    pub heading: String,
    pub phases: Vec<String>,
}

/// The rehearsal, if there is one, and then the cutover. `loss` says which commits a restore discards.
pub(crate) fn acts(rebuild: &Rebuild, loss: &str) -> Vec<Act> {
    match &rebuild.work {
        RebuildWork::Restore(restore) if restore.is_beside() => beside(rebuild, restore, loss),
        RebuildWork::Restore(restore) => vec![in_place(rebuild, restore, loss)],
        RebuildWork::Upgrade(upgrade) => of_upgrade(rebuild, upgrade),
    }
}

fn beside(rebuild: &Rebuild, restore: &Restore, loss: &str) -> Vec<Act> {
    let member = &rebuild.member;
    let rehearsal = Act {
        heading: "While the cluster serves".to_owned(),
        phases: vec![
            format!("Restore a copy on {member} from {}.", backup(restore)),
            "Look at the copy. Dump the tables that you need, and discard it.".to_owned(),
        ],
    };
    let cutover = Act {
        heading: format!("Only for the whole cluster. {loss}"),
        phases: vec![
            format!("Stop all members, and put the copy in place on {member}."),
            start(rebuild),
            rest(rebuild),
        ],
    };
    vec![rehearsal, cutover]
}

fn in_place(rebuild: &Rebuild, restore: &Restore, loss: &str) -> Act {
    let member = &rebuild.member;
    let reason = match restore.place {
        RestorePlace::NoPlaceForCopy => format!("{member} cannot hold a copy"),
        _ => "The cluster is down".to_owned(),
    };
    let present_data = match rebuild.other_leader().filter(|_| !restore.copies_data) {
        Some(leader) => format!("{leader} keeps the present data"),
        None => "Its present data are set aside first".to_owned(),
    };
    Act {
        heading: format!("{reason}, so the backup replaces the data of {member}. {loss}"),
        phases: vec![
            "Stop all members, and keep the others from starting.".to_owned(),
            format!("Restore {} on {member}, and look at the result. {present_data}.", backup(restore)),
            start(rebuild),
            rest(rebuild),
        ],
    }
}

fn of_upgrade(rebuild: &Rebuild, upgrade: &Upgrade) -> Vec<Act> {
    let member = &rebuild.member;
    let rehearsal = Act {
        heading: "While the cluster serves".to_owned(),
        phases: vec![
            format!("On {member}, run pg_upgrade --check, and upgrade a copy of the schema."),
            format!("Start PostgreSQL {} with the configuration of each member.", upgrade.new),
        ],
    };
    let edit = if rebuild.needs_manual_edits(upgrade) { "change paths by hand" } else { "change the paths" };
    let cutover = Act {
        heading: "The cutover, in which clients are down until phase 4".to_owned(),
        phases: vec![
            format!("Stop all members, run pg_upgrade on {member}, and {edit}."),
            start(rebuild),
            rest(rebuild),
        ],
    };
    vec![rehearsal, cutover]
}

fn backup(restore: &Restore) -> String {
    let amount = restore.bytes.map(|bytes| format!(" ({})", size(bytes as f64))).unwrap_or_default();
    format!("the backup {}{amount}", restore.backup)
}

fn start(rebuild: &Rebuild) -> String {
    format!("Remove the keys, and start {}. This is the point of no return.", rebuild.member)
}

/// The phase after the point of no return.
fn rest(rebuild: &Rebuild) -> String {
    let others = Vec::from_iter(rebuild.others().cloned());
    let first = match (rebuild.restore(), rebuild.other_leader()) {
        (None, _) => Some("collect statistics".to_owned()),
        (Some(restore), Some(leader)) if restore.leader_has_room => Some(format!("set the old data of {leader} aside")),
        (Some(_), Some(leader)) => Some(format!("save what you need of the old data of {leader}")),
        (Some(_), None) => None,
    };
    let rebuilding = (!others.is_empty()).then(|| format!("rebuild {}", listed(&others)));
    let backup = (rebuild.archiver != Archiver::None).then(|| "take a backup".to_owned());
    let parts = Vec::from_iter([first, rebuilding, backup].into_iter().flatten());
    let text = match parts.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{}, and {last}", rest.join(", ")),
        Some((only, _)) => only.clone(),
        None => "wait until the cluster accepts writes".to_owned(),
    };
    sentence(&text)
}
