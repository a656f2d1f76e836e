//! Puts the values of shell variables into configurations, each with the place that assigns it.

use std::collections::HashMap;

use patrolint_model::disclosure;
use patrolint_model::secrets::Kept;
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::tree::{Entry, Node, Span, Style, Value};
use patrolint_model::syntax::yaml;
use patrolint_repositories::shell_variables::{Assignment, ShellVariables};

use crate::snapshot::{LocalConfiguration, ReadFile, Skipped, Snapshot};

/// The sections whose numbers and switches are the same on every host.
const SECTIONS: [&[&str]; 4] = [&["bootstrap", "dcs"], &["postgresql", "parameters"], &["tags"], &["watchdog"]];

/// Parts of the names of keys and variables whose values are not looked up, because a number may be a secret there.
const SECRET_WORDS: [&str; 7] = ["auth", "key", "pass", "pin", "pw", "secret", "token"];

/// Fills in variables, and keeps track of what may be shown of the files that assign them.
pub(super) struct ShellValues<'a> {
    variables: &'a ShellVariables,
    files: HashMap<&'a str, (SourceId, Kept)>,
}

impl<'a> ShellValues<'a> {
    pub fn new(variables: &'a ShellVariables) -> Self {
        Self { variables, files: HashMap::new() }
    }

    /// Replaces the values of a configuration that are a variable with a known value.
    pub fn fill_in(&mut self, configuration: &mut LocalConfiguration, sources: &mut SourceMap) {
        for path in SECTIONS {
            let section = path.iter().fold(configuration.document.as_mut(), |node, name| node?.get_mut(name));
            section.into_iter().for_each(|section| self.fill_in_section(section, sources));
        }
    }

    /// Shows the assignments that were used, and nothing else of their files, which count as read.
    pub fn finish(self, snapshot: &mut Snapshot) {
        for (path, (source, kept)) in &self.files {
            snapshot.sources.show(*source, disclosure::show_parts(self.variables.text(path), kept));
        }
        for Skipped { name, .. } in snapshot.skipped.extract_if(.., |it| self.files.contains_key(it.name.as_str())) {
            snapshot.origin_files.extend(self.files.get(name.as_str()).map(|(source, _)| *source));
            snapshot.read.push(ReadFile { name, form: "a file of shell variables".into() });
        }
    }

    fn fill_in_section(&mut self, section: &mut Node, sources: &mut SourceMap) {
        let Value::Mapping(mapping) = &mut section.value else { return };
        for entry in mapping.entries.iter_mut().filter(|entry| entry.key.as_str().is_some_and(is_harmless_name)) {
            match self.assignment(&entry.value, sources) {
                Some(assignment) => self.replace(entry, assignment, sources),
                None => self.fill_in_section(&mut entry.value, sources),
            }
        }
    }

    fn assignment(&self, node: &Node, sources: &SourceMap) -> Option<&'a Assignment> {
        let source = Some(sources.get(node.span.source)).filter(|source| source.rendering().is_none())?;
        let written = self.variables.text(&source.name).get(node.span.start..node.span.end)?.trim_matches(['"', '\'']);
        let is_variable = written.starts_with('$') && source.is_filled_in(node.span.start, node.span.end);
        (is_variable && is_harmless_name(written)).then(|| self.variables.look_up(&source.name, written))?
    }

    fn replace(&mut self, entry: &mut Entry, assignment: &'a Assignment, sources: &mut SourceMap) {
        let Entry { key, value: node, .. } = entry;
        // The assignment may be a default on the line of the key.
        let is_own_file = sources.get(key.span.source).name == assignment.file;
        let is_key_shown = is_own_file && sources.get(key.span.source).is_shown(key.span.start, key.span.end);
        let text = self.variables.text(&assignment.file);
        let Some(place) = assignment.value.clone() else { return };
        let quote = if node.style == Style::Plain { "" } else { "'" };
        let Ok(read) = yaml::parse(node.span.source, &format!("{quote}{}{quote}", &text[place.clone()])) else {
            return;
        };
        let (source, kept) = self
            .files
            .entry(&assignment.file)
            .or_insert_with(|| (sources.add(&assignment.file, text), Kept::default()));
        kept.visible.extend([assignment.name.clone(), place.clone()]);
        kept.visible.extend(is_key_shown.then_some(key.span.start..key.span.end));
        *node = Node { span: Span::new(*source, place.start, place.end), ..read };
    }
}

fn is_harmless_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace("keep", "");
    !SECRET_WORDS.iter().any(|word| name.contains(word))
}
