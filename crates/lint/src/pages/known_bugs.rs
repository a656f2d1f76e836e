//! The table of known Patroni bugs as rule pages.

use std::fmt::Write as _;

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};
use patrolint_model::syntax::{python, yaml};
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::pages::page::{Affects, Fields, Page, PageError};

/// The path of patrolint's own table in the repository.
pub const NAME: &str = "rules/known-bugs.yaml";

/// Stands for the release in an example.
const VERSION: &str = "VERSION";

/// The example of a bug that needs no more than a leader and a replica.
const PAIR: &str = r#"config {"ttl":30}
leader pg1
members/pg1 {"api_url":"http://10.0.0.1:8008/patroni","state":"running","role":"primary","version":"VERSION","timeline":1}
members/pg2 {"api_url":"http://10.0.0.2:8008/patroni","state":"running","role":"replica","version":"VERSION","xlog_location":9,"timeline":1}
status {"optime":9}
"#;

/// A page for each bug of a table; `name` is its file.
///
/// # Errors
///
/// The table is malformed; with the line.
pub fn pages(name: &str, table: &str) -> Result<Vec<Page>, PageError> {
    let error = |offset: usize, message: &str| {
        let line = 1 + table.bytes().take(offset).filter(|byte| *byte == b'\n').count();
        PageError { page: name.to_owned(), line, message: message.to_owned() }
    };
    let tree = yaml::parse(SourceId(0), table).map_err(|problem| error(problem.span.start, &problem.message))?;
    let entries = tree.as_sequence().ok_or_else(|| error(0, "the table is not a list"))?;
    let page_of = |entry: &Node| {
        let fields = entry.as_mapping().ok_or_else(|| error(entry.span.start, "an entry is not a mapping"))?;
        page(fields).map_err(|wrong| error(entry.span.start, &wrong.message))
    };
    entries.iter().map(page_of).collect()
}

/// The nearest release, from this one on, that has none of these bugs.
///
/// A user's table can name a release that is newer than all known ones, so the bounds of the bugs are candidates, too.
pub fn nearest_fix(bugs: &[&Affects], from: PatroniVersion) -> Option<PatroniVersion> {
    let comparisons = bugs.iter().flat_map(|bug| &bug.releases).flat_map(|condition| condition.split(','));
    let bounds = comparisons.filter_map(|comparison| comparison.trim().strip_prefix('<')?.parse().ok());
    let later = KNOWN_RELEASES.iter().copied().chain(bounds).filter(|release| from <= *release);
    later.filter(|release| !bugs.iter().any(|bug| bug.includes(*release))).min()
}

/// On what a bug has to fire, if the release has it.
#[derive(Clone, Debug)]
pub struct BugExample {
    /// The bug's code.
    pub code: String,
    /// The DCS, by the name of its section in a configuration; etcd otherwise.
    pub(crate) dcs: Option<String>,
    /// The Citus group, if the cluster is one.
    pub(crate) citus_group: Option<u32>,
    /// Keys of the DCS: a key, a blank and its value on each line.
    pub keys: String,
}

/// The examples of a table, with members on this release.
pub fn examples(table: &str, release: PatroniVersion) -> Vec<BugExample> {
    let tree = yaml::parse(SourceId(0), table).ok();
    let entries = tree.as_ref().and_then(Node::as_sequence).unwrap_or_default();
    let text = |entry: &Node, name| Some(entry.get(name)?.as_str()?.to_owned());
    let role = if release.fulfils(">= 4.0.0") == Ok(true) { "primary" } else { "master" };
    let example = |entry| {
        let keys = text(entry, "example").unwrap_or_else(|| PAIR.replace("primary", role));
        Some(BugExample {
            code: text(entry, "code")?,
            dcs: text(entry, "dcs"),
            citus_group: entry.get("citus_group").and_then(|group| u32::try_from(python::int(&group.value)?).ok()),
            keys: keys.replace(VERSION, &release.to_string()),
        })
    };
    entries.iter().filter_map(example).collect()
}

fn page(entry: &Mapping) -> Result<Page, PageError> {
    let text = |name: &str| entry.get(name).map(|node| python::str(&node.value).trim().to_owned()).unwrap_or_default();
    let (title, effect, fixed) = (text("title"), text("effect"), text("fixed"));
    let pull = entry.get("pull").map(|_| format!("https://github.com/patroni/patroni/pull/{}", text("pull")));
    let releases = entry.get("affects").and_then(Node::as_mapping).and_then(|affects| affects.effective().next());
    let releases = releases.and_then(|entry| entry.value.as_sequence()).unwrap_or_default();
    let releases: Vec<String> = releases.iter().map(|node| python::str(&node.value)).collect();
    let mut prose = String::new();
    let _ = write!(
        prose,
        "# {title}\n\nA bug of Patroni: {effect}.\n\nAffected releases: {}. Fixed in {fixed}.\n\n## How to fix it\n\nUpgrade \
         Patroni on all members, the replicas first. Stopping Patroni also stops PostgreSQL. Before you restart Patroni on the \
         leader, switch over, or run `patronictl pause --wait` and resume afterwards.\n",
        releases.join("; ")
    );
    let fallback = if fixed.is_empty() { "a release with the fix" } else { &fixed };
    let mut fields = entry.clone();
    fields.entries.retain(|entry| {
        !matches!(
            entry.key.as_str(),
            Some("effect" | "fixed" | "pull" | "source" | "example" | "dcs" | "citus_group" | "title")
        )
    });
    let mut add = |name: &str, text: String| fields.entries.push(field(name, Value::String(text.into())));
    add("message", format!("{{{{ affected | names }}}}: known bug of Patroni {{{{ affected_releases }}}}: {effect}"));
    add("help", format!("upgrade Patroni to {{% if fixed_in %}}{{{{ fixed_in }}}}{{% else %}}{fallback}{{% endif %}}"));
    let sources: Vec<Node> =
        pull.into_iter().chain([text("source")]).map(|text| node(Value::String(text.into()))).collect();
    fields.entries.push(field("sources", Value::Sequence(sources)));
    Fields { page: NAME, head: "", fields: &fields }.page("bugs", &title, &prose)
}

fn field(name: &str, value: Value) -> Entry {
    Entry { key: node(Value::String(name.into())), value: node(value), merged: false }
}

fn node(value: Value) -> Node {
    Node { value, span: Span::new(SourceId(0), 0, 0), style: Style::Quoted }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pages::page::Consequence;

    fn nearest(bugs: &[&[&'static str]], from: &str) -> Option<String> {
        let bug = |releases: &&[&'static str]| Affects {
            leader_only: false,
            releases: releases.iter().map(|text| (*text).into()).collect(),
        };
        let bugs: Vec<Affects> = bugs.iter().map(bug).collect();
        nearest_fix(&bugs.iter().collect::<Vec<_>>(), from.parse().ok()?).map(|release| release.to_string())
    }

    #[test]
    fn the_nearest_fix_is_on_the_same_branch_if_that_has_one() {
        let bug = ["< 3.3.7", ">= 4.0.0, < 4.0.6"];
        assert_eq!(nearest(&[&bug], "3.2.2").as_deref(), Some("3.3.7"));
        assert_eq!(nearest(&[&bug], "4.0.1").as_deref(), Some("4.0.6"));
        assert_eq!(nearest(&[&bug, &[">= 3.2.0, < 4.0.5"]], "3.2.2").as_deref(), Some("4.0.6"));
    }

    #[test]
    fn a_fix_can_be_newer_than_all_known_releases_or_missing() {
        assert_eq!(nearest(&[&["< 99.0.1"]], "4.1.5").as_deref(), Some("99.0.1"));
        assert_eq!(nearest(&[&[">= 4.0.0"]], "4.1.5"), None);
    }

    #[test]
    fn the_worst_consequence_is_optional() {
        let worst = |line: &str| {
            let table = format!(
                "- code: ACME001\n  slug: a\n  severity: note\n  needs: [dcs]\n  affects: {{ member: ['4.1.0'] }}\n  {line}\n"
            );
            pages("bugs.yaml", &table).map(|pages| pages[0].worst).map_err(|error| error.message)
        };
        assert_eq!(worst(""), Ok(Consequence::Other));
        assert_eq!(worst("worst: no_failover"), Ok(Consequence::NoFailover));
        assert_eq!(worst("worst: bad"), Err("worst must be data_loss, no_failover or other".to_owned()));
    }
}
