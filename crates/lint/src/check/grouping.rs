//! One cause on several nodes is one finding for people. `merging` does the same for programs.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use patrolint_answer::phrase::listed;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::path::directory;
use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;

/// Findings of one rule that differ only in their nodes, and in the addresses and measurements of these.
#[derive(Debug)]
pub struct FindingGroup<'a> {
    /// At least one. All have the same code, severity and confidence.
    pub(crate) findings: Vec<&'a Problem>,
    /// What is wrong, on one line.
    pub message: String,
    /// The messages with other values, which `message` only counts.
    pub similar: Vec<String>,
    /// The caveats and the background that follow the fix.
    pub notes: Vec<String>,
    /// What to do. It has a line for each node if they need different commands.
    pub help: Option<String>,
}

/// A text of a finding, and the member that the finding is about.
type MemberText<'a> = (&'a str, Option<&'a str>);

/// The groups, in order of first appearance.
pub(crate) fn grouped<'a>(
    findings: impl IntoIterator<Item = &'a Problem>,
    snapshot: &Snapshot,
) -> Vec<FindingGroup<'a>> {
    grouped_apart(findings, &member_names(snapshot), Some(&snapshot.sources), &variants(snapshot))
}

/// One problem for each group.
pub fn merged<'a>(findings: impl IntoIterator<Item = &'a Problem>, snapshot: &Snapshot) -> Vec<Problem> {
    grouped(findings, snapshot).iter().map(FindingGroup::as_one).collect()
}

/// The groups for these members. Without `sources`, a help does not name its file.
pub fn grouped_among<'a>(
    findings: impl IntoIterator<Item = &'a Problem>,
    members: &HashSet<&str>,
    sources: Option<&SourceMap>,
) -> Vec<FindingGroup<'a>> {
    grouped_apart(findings, members, sources, &HashSet::new())
}

/// The same, but the findings in each of the files `apart` are grouped only with each other.
fn grouped_apart<'a>(
    findings: impl IntoIterator<Item = &'a Problem>,
    members: &HashSet<&str>,
    sources: Option<&SourceMap>,
    apart: &HashSet<&str>,
) -> Vec<FindingGroup<'a>> {
    let groups = grouped_by(findings, |finding| {
        let labels = finding.labels.first().map(|label| label.text.as_str());
        let is_of_member = tokens(&finding.message).any(|token| members.contains(token));
        let file = finding.span().zip(sources).map(|(span, sources)| sources.get(span.source).name.as_str());
        let shapes: Vec<String> =
            texts(finding).chain(labels).map(|it| shape(it, members, file, is_of_member)).collect();
        let cause = finding.caused_by.as_ref().map(|cause| &cause.code);
        let file = file.filter(|file| apart.contains(file));
        ((&finding.code, finding.severity, finding.confidence, cause, finding.help.is_some(), file, shapes), finding)
    });
    groups.into_iter().map(|(_, findings)| FindingGroup::of(findings, members, sources)).collect()
}

impl<'a> FindingGroup<'a> {
    /// The finding that stands for all.
    pub fn first(&self) -> &'a Problem {
        self.findings[0]
    }

    /// One problem with the words of all.
    pub(crate) fn as_one(&self) -> Problem {
        let similar = self.similar.iter().map(|message| format!("Also: {message}"));
        let notes = distinct(similar.chain(self.notes.iter().cloned()));
        Problem { message: self.message.clone(), notes, help: self.help.clone(), ..self.first().clone() }
    }

    fn of(findings: Vec<&'a Problem>, members: &HashSet<&str>, sources: Option<&SourceMap>) -> Self {
        let subject = |finding: &&'a Problem| texts(finding).flat_map(tokens).find(|token| members.contains(token));
        let subjects: Vec<Option<&str>> = findings.iter().map(subject).collect();
        let column = |text: &dyn Fn(&'a Problem) -> Option<&'a String>| -> Vec<MemberText<'a>> {
            findings.iter().zip(&subjects).filter_map(|(it, member)| Some((text(it)?.as_str(), *member))).collect()
        };
        let (message, similar) = common_message(&column(&|it| Some(&it.message)));
        let notes = (0..findings[0].notes.len()).flat_map(|index| common_notes(&column(&|it| it.notes.get(index))));
        let notes = notes.collect();
        let helps = column(&|it| it.help.as_ref());
        let help = (!helps.is_empty()).then(|| common_help(&helps).unwrap_or_else(|| each_help(&findings, sources)));
        Self { findings, message, similar, notes, help }
    }
}

fn common_message(messages: &[MemberText<'_>]) -> (String, Vec<String>) {
    let (first, others) = (messages[0].0, distinct(messages.iter().map(|it| it.0)).split_off(1));
    if others.is_empty() {
        return (first.to_owned(), others);
    }
    let Some(members) = differing_members(messages) else {
        return (format!("{first} (and {} more like it)", others.len()), others);
    };
    let message = with_all(first, &members, &["on", "for"]);
    (message.unwrap_or_else(|| format!("{first}; the same applies to {}", listed(&members[1..]))), Vec::new())
}

fn common_notes(notes: &[MemberText<'_>]) -> Vec<String> {
    let common = differing_members(notes).and_then(|members| with_all(notes[0].0, &members, &["on", "On"]));
    common.map_or_else(|| distinct(notes.iter().map(|it| it.0)), |note| vec![note])
}

/// A list of names never goes into a command, nor into advice that would take all members down at once.
fn common_help(helps: &[MemberText<'_>]) -> Option<String> {
    let first = helps[0].0;
    if helps.iter().all(|(help, _)| *help == first) {
        return Some(first.to_owned());
    }
    // Only one member can be promoted, so such helps are alternatives.
    let members = differing_members(helps).filter(|_| !first.contains("--candidate"))?;
    let is_disruptive = ["restart", "stop", "reboot", "reinit", "upgrade"].iter().any(|word| first.contains(word));
    let others = listed(&members[1..]);
    if is_disruptive {
        return Some(format!("{first}\ndo the same for {others}, one member at a time"));
    }
    with_all(first, &members, &["on"]).or_else(|| Some(format!("{first}\ndo the same for {others}")))
}

/// Each help, behind its location if that is all that the finding points at.
fn each_help(findings: &[&Problem], sources: Option<&SourceMap>) -> String {
    let lines = findings.iter().filter_map(|finding| {
        let help = finding.help.as_ref()?;
        let ([label], Some(sources)) = (finding.labels.as_slice(), sources) else { return Some(help.clone()) };
        let source = sources.get(label.span.source);
        let line = source.line_of(label.span.start);
        Some(if source.has_lines { format!("{}:{line}: {help}", source.name) } else { help.clone() })
    });
    distinct(lines).join("\n")
}

/// The members, if the texts differ in nothing else.
fn differing_members(texts: &[MemberText<'_>]) -> Option<Vec<String>> {
    fn masked<'t>((text, member): MemberText<'t>) -> impl Iterator<Item = Option<&'t str>> {
        tokens(text).map(move |token| (Some(token) != member).then_some(token))
    }
    let is_alike = texts.iter().all(|text| text.1.is_some() && masked(*text).eq(masked(texts[0])));
    is_alike.then(|| distinct(texts.iter().filter_map(|it| it.1)))
}

/// The text with all members in place of the first, if that is named once, behind one of these words.
fn with_all(text: &str, members: &[String], prepositions: &[&str]) -> Option<String> {
    let tokens: Vec<&str> = tokens(text).collect();
    let at = tokens.iter().position(|token| *token == members[0])?;
    let (before, after) = (&tokens[..at], &tokens[at + 1..]);
    let is_introduced = matches!(before, [.., word, " "] if prepositions.contains(word));
    let is_whole_word = matches!(after, [] | ["."] | [" " | "," | ";" | ")", ..] | [":" | ".", " ", ..]);
    (is_introduced && is_whole_word && !after.contains(&tokens[at]))
        .then(|| [before.concat(), listed(members), after.concat()].concat())
}

/// A text without what differs from node to node.
fn shape(text: &str, members: &HashSet<&str>, own_file: Option<&str>, is_of_member: bool) -> String {
    let is_address = |word: &str| {
        let word = word.trim_end_matches([',', ':', ';']);
        word.split('/').next().is_some_and(|host| host.parse::<core::net::IpAddr>().is_ok())
            || word.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok())
    };
    let is_measured = |token: &str| is_of_member && token.starts_with(|it: char| it.is_ascii_digit());
    let is_own_file = |word: &str| Some(word.trim_end_matches([',', ':', ';', '.'])) == own_file;
    let words = text.split(' ').filter(|word| !is_address(word) && !is_own_file(word));
    words.flat_map(tokens).filter(|token| !members.contains(token) && !is_measured(token)).collect::<Vec<_>>().join(" ")
}

/// The names in a text, and each character between them. A dot within a name belongs to it.
fn tokens(mut text: &str) -> impl Iterator<Item = &str> {
    let is_of_name = |it: char| it.is_alphanumeric() || matches!(it, '_' | '-' | '.');
    std::iter::from_fn(move || {
        let first = text.chars().next()?;
        let name = if first == '.' { "" } else { text.split(|it| !is_of_name(it)).next()?.trim_end_matches('.') };
        let token;
        (token, text) = text.split_at(name.len().max(first.len_utf8()));
        Some(token)
    })
}

fn texts(finding: &Problem) -> impl Iterator<Item = &str> {
    std::iter::once(&finding.message).chain(&finding.help).chain(&finding.notes).map(String::as_str)
}

/// The files of each folder that describes only one member. They are variants to choose from, and each is judged by itself.
fn variants(snapshot: &Snapshot) -> HashSet<&str> {
    let folders = grouped_by(&snapshot.configurations, |configuration| {
        let file = snapshot.sources.get(configuration.source).name.as_str();
        (directory(file), (file, configuration.node.as_deref()))
    });
    let are_variants = |files: &Vec<(&str, Option<&str>)>| {
        files.iter().all(|(_, member)| member.is_some() && *member == files[0].1)
            && files.iter().any(|(file, _)| *file != files[0].0)
    };
    folders.into_iter().map(|(_, files)| files).filter(are_variants).flatten().map(|(file, _)| file).collect()
}

/// Names without a letter are left out, because they cannot be told from numbers.
fn member_names(snapshot: &Snapshot) -> HashSet<&str> {
    let mut names: HashSet<&str> = snapshot.configurations.iter().filter_map(|file| file.node.as_deref()).collect();
    for cluster in &snapshot.clusters {
        let keys = cluster.dcs.iter().flat_map(|dcs| dcs.keys.keys());
        names.extend(keys.filter_map(|key| key.strip_prefix("members/")));
        names.extend(cluster.rest.keys().map(String::as_str));
    }
    names.retain(|name| name.contains(char::is_alphabetic));
    names
}

/// Each text once, in order of first appearance.
pub fn distinct(texts: impl IntoIterator<Item = impl Into<String>>) -> Vec<String> {
    let mut known = HashSet::new();
    texts.into_iter().map(Into::into).filter(|text: &String| known.insert(text.clone())).collect()
}

/// The values of each key, keys in order of first appearance.
pub fn grouped_by<T, K: Clone + Eq + Hash, V>(
    items: impl IntoIterator<Item = T>,
    key_and_value: impl Fn(T) -> (K, V),
) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    let mut known: HashMap<K, usize> = HashMap::new();
    for (key, value) in items.into_iter().map(key_and_value) {
        let place = *known.entry(key.clone()).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined<T>(template: &str, merge: impl Fn(&[MemberText<'_>]) -> T) -> T {
        let [one, two] = ["pg1", "pg10"].map(|member| template.replace('@', member));
        merge(&[(&one, Some("pg1")), (&two, Some("pg10"))])
    }

    #[test]
    fn a_message_names_all_members() {
        assert_eq!(joined("fsync is off on @", common_message).0, "fsync is off on pg1 and pg10");
        assert_eq!(joined("@ is down", common_message).0, "pg1 is down; the same applies to pg10");
    }

    #[test]
    fn a_command_keeps_one_member() {
        for (template, expected) in [
            ("on @, run: sysctl -p", Some("on pg1 and pg10, run: sysctl -p")),
            ("run patronictl reload demo @", Some("run patronictl reload demo pg1\ndo the same for pg10")),
            ("restart Patroni on @", Some("restart Patroni on pg1\ndo the same for pg10, one member at a time")),
            ("run patronictl failover --candidate @", None),
        ] {
            assert_eq!(joined(template, common_help).as_deref(), expected);
        }
    }
}
