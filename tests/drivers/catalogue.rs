//! Prints how many of the warnings and errors in the sources of Patroni and PostgreSQL the catalogues know.
//!
//!     cargo run --example catalogue [-- --unnamed]
//!
//! Each recorded message is filled in and given to the matcher. It is *recognised* if the matcher finds it or a named wording of it, and
//! *named* if it then has an event id. `--unnamed` lists the others.

use std::collections::BTreeMap;

use patrolint_logs::message::catalogue::{EntryOrigin, RECORDED};
use patrolint_logs::message::matcher::{KnownMessage, Writer};

#[derive(Default)]
struct Counts {
    all: usize,
    recognised: usize,
    named: usize,
}

fn main() {
    let lists_unnamed = std::env::args().any(|argument| argument == "--unnamed");
    let mut by_group: BTreeMap<(&str, &str), Counts> = BTreeMap::new();
    for entry in &RECORDED.entries {
        let EntryOrigin::Recorded { level, .. } = entry.origin else { continue };
        // PostgreSQL decides the level of some messages at run time.
        if !["warning", "error", "critical", "fatal", "panic", "variable"].contains(&level) {
            continue;
        }
        let wording = &entry.wording;
        let text = wording.blanks.iter().fold(wording.start.to_owned(), |text, blank| text + "7" + blank.after);
        let found = KnownMessage::find(&text, Writer::Program(entry.program));
        let is_named = found.as_ref().is_some_and(|found| found.definition().is_some());
        let is_recognised =
            is_named || found.is_some_and(|found| found.text.len() == text.len() && found.rest().is_empty());
        if lists_unnamed && !is_named {
            println!("{}\t{level}\t{}", entry.program.name(), wording.source);
        }
        for group in ["all", level] {
            let counts = by_group.entry((entry.program.name(), group)).or_default();
            counts.all += 1;
            counts.recognised += usize::from(is_recognised);
            counts.named += usize::from(is_named);
        }
    }
    println!("{:9} {:9} {:>8} {:>10} {:>6}", "program", "level", "messages", "recognised", "named");
    for ((program, level), Counts { all, recognised, named }) in by_group {
        println!("{program:9} {level:9} {all:>8} {:>8} % {:>4} %", 100 * recognised / all, 100 * named / all);
    }
}
