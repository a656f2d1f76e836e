//! The lines of `pg_hba` and `pg_ident`, in configurations and in PostgreSQL's own files.

mod absence;
mod exposure;
mod foreign;
mod login;
mod managed;
mod order;
mod reach;
mod refusal;
mod stored;

use std::ops::Range;

use patrolint_evidence::access::AccessText;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::{MAJORS, Record, Rule};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::facts::{Subject, bootstrap};
use crate::functions::roles;

pub(crate) use crate::functions::security::hba::absence::{clusters_without_rules, files_without_rules};
pub(crate) use crate::functions::security::hba::exposure::{
    clear_passwords, everybody, masks_of_nothing, passwords_without_scram, trusting_rules,
};
pub(crate) use crate::functions::security::hba::foreign::{
    byte_order_marks, methods_of_other_platforms, unrendered_lines,
};
pub(crate) use crate::functions::security::hba::login::failing_logins;
pub(crate) use crate::functions::security::hba::managed::refused_by_resource;
pub(crate) use crate::functions::security::hba::order::lines_without_effect;
pub(crate) use crate::functions::security::hba::reach::refused_members;
pub(crate) use crate::functions::security::hba::refusal::refused_lines;
pub(crate) use crate::functions::security::hba::stored::refused_by_stored_list;

/// A list of lines, or a file.
struct Lines<'a> {
    sources: &'a SourceMap,
    text: AccessText<'a>,
    /// `pg_hba` or `pg_ident`
    name: &'static str,
    /// Whether Patroni writes them once, when it makes the cluster.
    is_written_once: bool,
}

/// A rule with the lines that it stands in.
pub(super) struct Found {
    rule: Rule,
    /// The place of the whole line.
    span: Span,
}

impl<'a> Lines<'a> {
    /// Those of a list that is not empty.
    fn of(list: &Node, name: &'static str, is_written_once: bool, sources: &'a SourceMap) -> Option<Self> {
        let items = list.as_sequence().filter(|items| !items.is_empty())?;
        Some(Self { sources, text: AccessText::of_list(items, list.span, sources), name, is_written_once })
    }

    /// The fix that writes a word in place of a part, where the input has that part as it is.
    fn replaced(&self, part: &Range<usize>, word: &str, is_safe: bool) -> Option<Fix> {
        let span = self.text.span(part).filter(|span| span.end - span.start == part.len())?;
        Fix::replace(self.sources, span, word, is_safe)
    }

    /// The rules of PostgreSQL's own kind, as a major reads them, without what it refuses or another program fills in.
    fn rules(&self, major: u8) -> Vec<Found> {
        let lines = self.text.lines(hba::dialect(major));
        let found = lines.iter().filter(|line| !self.text.is_filled_in(&line.place)).filter_map(|line| {
            let Ok(Record::Rule(rule)) = hba::read(line, major) else { return None };
            Some(Found { rule, span: self.text.span(&line.place)? })
        });
        found.collect()
    }
}

/// All lists that the subject has.
fn lists<'a>(subject: &Subject<'a>) -> Vec<Lines<'a>> {
    let sources = &subject.scene.snapshot.sources;
    if let Some(file) = subject.access_file {
        let name = if file.is_ident { "pg_ident" } else { "pg_hba" };
        return vec![Lines { sources, text: AccessText::of_file(file.source, sources), name, is_written_once: false }];
    }
    let file = subject.configuration.and_then(|file| file.document.as_ref());
    let dynamic = match subject.configuration {
        Some(file) => bootstrap(file),
        None => subject.dynamic,
    };
    let sections: Vec<&Node> =
        file.into_iter().chain(dynamic.map(|dynamic| dynamic.node)).filter_map(|node| node.get("postgresql")).collect();
    // Then PostgreSQL reads a file that Patroni does not write.
    if sections.iter().any(|section| section.at(&["parameters", "hba_file"]).is_some()) {
        return Vec::new();
    }
    let mut lists = Vec::new();
    for name in ["pg_hba", "pg_ident"] {
        for key in roles::variants(subject, name) {
            let nodes = sections.iter().filter_map(|section| section.get(key));
            lists.extend(nodes.filter_map(|node| Lines::of(node, name, false, sources)));
        }
    }
    // A list for the leader replaces it.
    let has_list = |key: &&str| {
        let mut found = sections.iter().filter_map(|section| section.get(key)?.as_sequence());
        found.any(|items| !items.is_empty())
    };
    let once = file.and_then(|file| file.at(&["bootstrap", "pg_hba"]));
    if let Some(list) = once.filter(|_| !roles::keys_of_leader(subject, "pg_hba").iter().any(has_list)) {
        lists.extend(Lines::of(list, "pg_hba", true, sources));
    }
    lists
}

/// The majors that may read the lines: the one in use, or all where that is not known.
fn majors(subject: &Subject<'_>) -> Vec<u8> {
    match subject.postgres() {
        Some(_) => vec![major(subject)],
        None => MAJORS.collect(),
    }
}

/// The major in use, or the one that reads the most lines.
fn major(subject: &Subject<'_>) -> u8 {
    hba::reading_major(subject.postgres())
}

/// Whether PostgreSQL takes a value of a parameter such as `ssl` for *off*.
fn is_off(value: &Value) -> bool {
    Parameter::is_same("ssl", value, &Value::Bool(false))
}

/// The rules of `pg_hba` of all lists.
fn rules<'a>(subject: &Subject<'a>) -> Vec<(Lines<'a>, Vec<Found>)> {
    let lists = lists(subject).into_iter().filter(|list| list.name == "pg_hba");
    let major = major(subject);
    lists
        .map(|list| {
            let rules = list.rules(major);
            (list, rules)
        })
        .collect()
}
