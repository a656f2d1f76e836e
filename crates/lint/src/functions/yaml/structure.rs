//! Files that PyYAML refuses or reads as something else than a person meant.

use patrolint_evidence::snapshot::LocalConfiguration;
use patrolint_model::config::role::holds_parameters;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::problem::Label;
use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::facts::Subject;
use crate::findings::place;
use crate::functions::Hits;
use crate::functions::yaml::scalars::suspicious;
use crate::functions::{Hit, bounded, shown};

/// The file cannot be loaded.
pub(crate) fn parse_error(subject: &Subject<'_>) -> Hits {
    let Some(error) = subject.configuration.and_then(|configuration| configuration.error.as_ref()) else {
        return Ok(Vec::new());
    };
    // A line before the one that PyYAML stumbles at may be the reason.
    let source = subject.scene.snapshot.sources.get(error.span.source);
    let stumbled = source.position(error.span.start).line;
    let lines = source.expose().lines().take(stumbled).collect::<Vec<_>>();
    let strange = lines.iter().enumerate().rev().take(3).find_map(|(index, line)| Some((index + 1, suspicious(line)?)));
    let strange = strange.map(|(number, (_, character, name))| {
        format!("line {number} contains {name} (U+{:04X})", u32::from(character))
    });
    let hit = Hit::at(error.span, "").with("problem", error.message.clone());
    let hit = hit.with("strange", strange.unwrap_or_default());
    Ok(vec![hit.with("remedy", error.help.clone().unwrap_or_default())])
}

/// The file is empty, or its root is not a mapping.
pub(crate) fn not_a_mapping(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for file in files(subject) {
        let kind = match file.document.as_ref().map(|document| &document.value) {
            None | Some(Value::Mapping(_)) => continue,
            Some(Value::Null) => "empty",
            Some(Value::Sequence(_)) => "a list",
            Some(_) => "a single value",
        };
        hits.push(Hit::at(place::whole(subject.scene, file.source), "").with("kind", kind));
    }
    Ok(hits)
}

/// A key that stands twice in one mapping.
pub(crate) fn duplicate_keys(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for document in files(subject).iter().filter_map(|file| file.document.as_ref()) {
        collect_duplicates(document, &mut hits);
    }
    Ok(hits)
}

/// Sections with nothing below them, whose keys stand beside them.
pub(crate) fn empty_sections(subject: &Subject<'_>) -> Hits {
    let (mut hits, root) = (Vec::new(), Section { document: Document::Local, path: Vec::new() });
    let documents = files(subject).iter().filter_map(|file| file.document.as_ref());
    let left_out = documents.map(|document| collect_empty_sections(document, &root, "", &mut hits)).sum();
    Ok(bounded(hits, left_out, "empty sections"))
}

/// A section of the schema.
struct Section<'a> {
    document: Document,
    path: Vec<&'a str>,
}

impl<'a> Section<'a> {
    /// The section of this name below this one.
    fn below(&self, name: &'a str) -> Self {
        match (self.document, self.path.as_slice(), name) {
            (Document::Local, ["bootstrap"], "dcs") => Section { document: Document::Dynamic, path: Vec::new() },
            _ => Section { document: self.document, path: [self.path.as_slice(), &[name]].concat() },
        }
    }

    fn knows(&self, name: &str) -> bool {
        let is_parameter = holds_parameters(&self.path) && !Parameter::definitions(name).is_empty();
        is_parameter || schema::names_below(self.document, &self.path).contains(&name)
    }
}

/// Of the empty sections with a name of the user's choice, so many are compared with all keys behind them.
const MAX_EMPTY_SECTIONS: usize = 8;

/// Returns how many sections are left out.
fn collect_empty_sections<'a>(
    node: &'a Node,
    section: &Section<'a>,
    shown_section: &str,
    hits: &mut Vec<Hit>,
) -> usize {
    let Some(mapping) = node.as_mapping().filter(|_| !schema::names_below(section.document, &section.path).is_empty())
    else {
        return 0;
    };
    let (mut searches, mut left_out) = (0..MAX_EMPTY_SECTIONS, 0);
    for entry in mapping.effective().filter(|entry| !entry.merged) {
        let (Some(name), Value::Null | Value::Mapping(_)) = (entry.key.as_str(), &entry.value.value) else { continue };
        let (below, path) = (section.below(name), format!("{shown_section}{name}"));
        if entry.value.value != Value::Null {
            left_out += collect_empty_sections(&entry.value, &below, &format!("{path}."), hits);
            continue;
        }
        if !section.knows(name) && searches.next().is_none() {
            left_out += 1;
            continue;
        }
        let belongs_below = |sibling: &&Entry| {
            let follows = entry.key.span.start < sibling.key.span.start && !sibling.merged;
            follows && sibling.key.as_str().is_some_and(|name| below.knows(name) && !section.knows(name))
        };
        let strays: Vec<&Entry> = mapping.effective().filter(belongs_below).collect();
        if strays.is_empty() {
            continue;
        }
        let mut hit = Hit::at(entry.key.span, "this section is empty").with("path", path.clone());
        hit.labels.extend(
            strays.iter().map(|stray| Label { span: stray.key.span, text: format!("one of the keys of {path}") }),
        );
        let names: Vec<String> = strays.iter().map(|stray| shown(&stray.key)).collect();
        hits.push(hit.with("strays", names));
    }
    left_out
}

/// The files of the subject's configuration.
fn files<'a>(subject: &Subject<'a>) -> &'a [LocalConfiguration] {
    subject.configuration.and_then(LocalConfiguration::files).unwrap_or_default()
}

fn collect_duplicates(node: &Node, hits: &mut Vec<Hit>) {
    match &node.value {
        Value::Sequence(items) => items.iter().for_each(|item| collect_duplicates(item, hits)),
        Value::Mapping(mapping) => {
            for (dropped, kept) in mapping.repeated() {
                let mut hit = Hit::at(kept.key.span, "this one applies")
                    .with("key", shown(&kept.key))
                    .with("is_section", dropped.value.as_mapping().is_some() || dropped.value.as_sequence().is_some())
                    .with("same_value", dropped.value == kept.value);
                hit.labels.push(Label { span: dropped.key.span, text: "this one is ignored".to_owned() });
                hits.push(hit);
            }
            mapping
                .entries
                .iter()
                .filter(|entry| !entry.merged)
                .for_each(|entry| collect_duplicates(&entry.value, hits));
        }
        _ => {}
    }
}
