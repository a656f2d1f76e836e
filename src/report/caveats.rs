//! What `predict`, `quorum` and `plan` lack or take for granted.

use crate::decision::prediction::open::{Assumption, Missing};
use crate::decision::prediction::seen::Seen;
use crate::input::source_map::one_line;
use crate::report::document::Document;
use crate::report::terminal::Detail;
use crate::words::phrase::{agreeing, listed, sentence};
use crate::words::prediction as words;

/// Adds a missing fact, and how to get it.
pub fn add_missing(missing: &Missing, out: &mut Document<'_>) {
    let (instruction, commands) = words::lookup(missing);
    out.field("Missing", sentence(&one_line(&words::missing(missing))));
    out.field("What to do", sentence(&one_line(&instruction)));
    commands.iter().for_each(|command| out.command("", &one_line(command)));
    if let Some(options) = words::how_to_state(missing) {
        out.field("", format!("If you already know, add {}.", one_line(&options)));
    }
}

/// The assumptions as sentences. The routine ones are for `--verbose`.
pub fn assumptions(assumptions: &[Assumption], detail: Detail) -> Vec<String> {
    let (mut lines, mut unseen) = (Vec::new(), Vec::new());
    for assumption in assumptions {
        match assumption {
            Assumption::Answers(nodes, _) if detail != Detail::Full => unseen.extend(nodes.iter().cloned()),
            _ if detail != Detail::Full && is_routine(assumption) => {}
            _ => {
                let otherwise = words::otherwise(assumption).map(|text| format!(" {}", sentence(&text)));
                lines.push(format!("{}.{}", words::assumption(assumption), otherwise.unwrap_or_default()));
            }
        }
    }
    if !unseen.is_empty() {
        unseen.sort_unstable();
        unseen.dedup();
        let are = agreeing(&unseen, "is", "are");
        lines.push(format!("{} {are} reachable (no REST response in the input).", listed(&unseen)));
    }
    lines
}

/// Why the DCS data may not be current, as sentences.
pub fn doubts(seen: &Seen) -> impl Iterator<Item = String> {
    seen.dump.iter().flat_map(|dump| &dump.doubts).map(|doubt| sentence(&words::doubt(doubt)))
}

/// Whether it is made of every healthy cluster, or changes nothing.
fn is_routine(assumption: &Assumption) -> bool {
    matches!(
        assumption,
        Assumption::Indifferent(_)
            | Assumption::KeepsUp { .. }
            | Assumption::Watchdogs
            | Assumption::Acknowledge(_)
            | Assumption::CatchUp { .. }
            | Assumption::Patronictl(_)
    )
}
