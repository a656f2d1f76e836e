//! Reads what deployment tools would write, and links it to the files that it is made of.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;

use patrolint_formats::forms::content::{Content, View, ViewKind};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::forms::{Vocabulary, identify};
use patrolint_formats::input::RawFile;
use patrolint_formats::substitution;
use patrolint_model::disclosure;
use patrolint_model::secrets::{Kept, prose};
use patrolint_model::source_map::{Origin, Origins, Source, SourceId};
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::rendering::{Evaluation, PartKind, RenderedPart, Rendering};
use patrolint_repositories::unread_values::UnreadValue;

use crate::assemble::Assembly;
use crate::daemons::add_draft;
use crate::snapshot::ReadFile;
use crate::snapshot::checkout::Destination;

/// The renderings of a run.
#[derive(Default)]
pub(super) struct Renderings {
    /// Each by the name under which it was read.
    by_name: HashMap<String, Rendering>,
    /// The texts of the files that their parts come from.
    texts: HashMap<String, String>,
    unread_values: BTreeSet<UnreadValue>,
}

impl Renderings {
    /// Whether a rendering was read under this name.
    pub fn has(&self, name: &str) -> bool {
        self.by_name.contains_key(name)
    }

    /// The rendering that was read under this name.
    pub fn get(&self, name: &str) -> Option<&Rendering> {
        self.by_name.get(name)
    }

    /// Adds renderings whose texts are already among the sources.
    pub fn extend(&mut self, renderings: Vec<(String, Rendering)>) {
        self.by_name.extend(renderings);
    }

    /// Whether a block of a file, such as the `content` of a task, was rendered.
    pub fn covers(&self, file: &str, block: Span) -> bool {
        let is_within =
            |part: &RenderedPart| part.place.file == file && (block.start..block.end).contains(&part.place.start);
        self.texts.contains_key(file)
            && self.by_name.values().any(|it| it.template == file && it.origins.iter().any(is_within))
    }
}

impl Assembly {
    /// Adds what a tool makes of the files, and takes those out of `files` that are not to be read by themselves.
    pub(super) fn add_evaluation(
        &mut self,
        evaluation: Evaluation,
        files: &mut Vec<RawFile>,
        vocabulary: Vocabulary<'_>,
    ) {
        let Evaluation {
            renderings,
            service_files,
            inputs,
            left_out,
            unusable,
            unused,
            encrypted,
            absent,
            not_rendered,
            reach,
            unread_values,
        } = evaluation;
        self.snapshot.checkout.reach.extend(reach);
        for name in not_rendered {
            let reason = "patrolint cannot evaluate the configuration that it writes; check the generated patroni.yml, and \
                          list this file under exclude in patrolint.yml";
            let problem = Problem::NotRendered(reason.to_owned());
            files.retain(|file| file.name != name);
            self.snapshot.problems.push(DocumentError { name, problem, is_known_form: true });
        }
        self.snapshot.encrypted_files.extend(encrypted);
        self.snapshot.absent_files.extend(absent);
        for (name, what) in unused {
            if !self.named.contains(&name) {
                files.retain(|file| file.name != name);
                self.skip(name, format!("it is {what}"));
            }
        }
        for (name, reason) in unusable {
            // Otherwise a file that was not read would be reported twice.
            let unread = files.extract_if(.., |file| file.name == name && file.unread.is_some()).last();
            let is_withheld = unread.is_some_and(|file| file.is_withheld());
            let problem = if is_withheld { Problem::Withheld(reason) } else { Problem::Unusable(reason) };
            self.snapshot.problems.push(DocumentError { name, problem, is_known_form: true });
        }
        let of_services = service_files.iter().map(|file| &file.rendering);
        let parts = renderings.iter().chain(of_services).flat_map(|rendering| &rendering.origins);
        let traced: HashSet<&str> = parts
            .map(|part| &part.place)
            .chain(unread_values.iter().map(|it| &it.place))
            .map(|place| place.file.as_str())
            .collect();
        for file in files.iter().filter(|file| traced.contains(file.name.as_str())) {
            self.renderings.texts.insert(file.name.clone(), String::from_utf8_lossy(&file.bytes).into_owned());
        }
        self.renderings.unread_values.extend(unread_values);
        self.service_inputs.rendered.extend(service_files);
        let replaced: HashSet<&str> = inputs.iter().map(|(name, _)| name.as_str()).collect();
        files.retain(|file| !replaced.contains(file.name.as_str()));
        self.snapshot.read.extend(inputs.into_iter().map(|(name, form)| ReadFile { name, form: form.into() }));
        left_out.into_iter().for_each(|(name, reason)| self.exceeds(&name, reason));
        renderings.into_iter().for_each(|rendering| self.add_rendering(rendering, vocabulary));
    }

    fn add_rendering(&mut self, mut rendering: Rendering, vocabulary: Vocabulary<'_>) {
        // A folder of its own keeps it from being merged with the files beside the template.
        let name = format!("{}#{}/{}", rendering.template, self.renderings.by_name.len(), rendering.file_name);
        // A script may complete the rendered file on the host.
        let patterns = self.patterns_for(&rendering);
        rendering.unknown.extend(substitution::replaced_words(&rendering.text, &patterns));
        let bytes = std::mem::take(&mut rendering.text).into_bytes();
        let mut content = match identify(&RawFile { name: name.clone(), bytes, named: true, unread: None }, vocabulary)
        {
            Ok(document) => document.content,
            Err(error) => {
                let is_new = self.snapshot.problems.iter().all(|problem| problem.name != rendering.template);
                if error.is_known_form && is_new {
                    self.snapshot.problems.push(DocumentError { name: rendering.template, ..error });
                }
                return;
            }
        };
        if !self.budget.admits(content.load()) {
            return self.exceeds(&rendering.template, format!("not all hosts are checked: {}", self.budget.reason()));
        }
        match &mut content {
            Content::Configuration(configuration) => {
                configuration.filled_in = Some(rendering.unknown.clone());
                configuration.conditional.clone_from(&rendering.conditional);
            }
            Content::Deployment(deployment, _) => deployment.filled_in.extend(rendering.unknown.iter().cloned()),
            _ => {}
        }
        self.snapshot.sources.name_rendering(&name, &rendering.template);
        self.renderings.by_name.insert(name.clone(), rendering);
        match content {
            // It is not yet that of any cluster.
            Content::View(View { kind: ViewKind::Config, body, .. }) => {
                add_draft(&mut self.snapshot, &name, &body.text, body.tree, String::new());
            }
            content => self.sort_in(name, content),
        }
    }

    /// Adds the files that the renderings come from, once all texts are masked.
    pub(super) fn link_renderings(&mut self) {
        let Renderings { by_name, texts, unread_values } = std::mem::take(&mut self.renderings);
        let sources = &mut self.snapshot.sources;
        let of_source = |(id, source): (SourceId, &Source)| Some((id, by_name.get(source.rendering()?)?));
        let rendered: Vec<(SourceId, &Rendering)> = sources.iter().filter_map(of_source).collect();
        let mut files: BTreeMap<&str, (SourceId, Kept)> = BTreeMap::new();
        // A manifest is read as several texts, each of which shows only its own configuration or variables.
        let mut readings: HashMap<*const Rendering, Vec<SourceId>> = HashMap::new();
        rendered.iter().for_each(|(id, rendering)| readings.entry(*rendering).or_default().push(*id));
        for (id, rendering) in &rendered {
            let readings = &readings[&std::ptr::from_ref(*rendering)];
            let mut origins = Vec::with_capacity(rendering.origins.len());
            for part in &rendering.origins {
                let Some((name, text)) = texts.get_key_value(&part.place.file) else { continue };
                let written = part.place.start..part.place.end;
                if text.get(written.clone()).is_none() {
                    continue;
                }
                let (source, kept) =
                    files.entry(name).or_insert_with(|| (sources.add(name, text.as_str()), Kept::default()));
                let is_verbatim = sources.get(*id).reads(&part.range, &text[written.clone()]);
                if readings.first() == Some(id) {
                    let masks = |it: &&Source| it.slice(part.range.start, part.range.end).matches('*').count();
                    let clearest = readings.iter().map(|id| sources.get(*id)).min_by_key(masks);
                    disclose(part, is_verbatim, clearest.unwrap_or(sources.get(*id)), text, kept);
                }
                let is_template = part.kind == PartKind::Template;
                origins.push(Origin {
                    rendered: part.range.clone(),
                    source: *source,
                    written,
                    is_verbatim,
                    is_template,
                });
            }
            sources.mark_rendered(*id, Origins::new(origins), &rendering.unknown, rendering.is_open);
            sources.mark_conditional(*id, rendering.conditional.clone());
        }
        for value in unread_values {
            let Some((name, text)) = texts.get_key_value(&value.place.file) else { continue };
            let (source, kept) =
                files.entry(name).or_insert_with(|| (sources.add(name, text.as_str()), Kept::default()));
            kept.visible.push(value.place.start..value.place.end);
            self.snapshot.checkout.unread_values.push((Span::new(*source, value.place.start, value.place.end), value));
        }
        for (name, (source, mut kept)) in files {
            kept.visible.extend(tags_without_strings(&texts[name]));
            sources.show(source, disclosure::show_parts(&texts[name], &kept));
            self.snapshot.origin_files.push(source);
        }
        let destination = |rendering: &Rendering| {
            let deployment = rendering.deployment.rsplit_once('#').map_or("", |(name, _)| name).to_owned();
            Destination { deployment, host: rendering.host.clone(), path: rendering.destination.clone() }
        };
        self.snapshot.checkout.destinations.extend(rendered.iter().map(|(id, it)| (*id, destination(it))));
        let rendered: HashMap<SourceId, &Rendering> = rendered.into_iter().collect();
        self.snapshot.apply_pins(&self.pins, &rendered);
        let mut deployments: HashMap<&str, SourceId> = HashMap::new();
        for configuration in self.snapshot.configurations.iter_mut().filter(|it| it.cluster.is_none()) {
            let Some(rendering) = rendered.get(&configuration.source) else { continue };
            configuration.cluster = Some(*deployments.entry(&rendering.deployment).or_insert(configuration.source));
        }
    }
}

/// Lets the file show as much of a part as the rendered text shows.
fn disclose(part: &RenderedPart, is_verbatim: bool, rendered: &Source, text: &str, kept: &mut Kept) {
    let written = part.place.start..part.place.end;
    if part.kind != PartKind::Template {
        kept.visible.push(name_before(text, written.start));
    }
    if part.kind == PartKind::Secret {
        kept.hidden.push(written);
    } else if is_verbatim {
        let shown = rendered.slice(part.range.start, part.range.end).bytes();
        let is_masked = shown.zip(text[written.clone()].bytes()).map(|(shown, written)| shown != written);
        let mut start = written.start;
        for run in is_masked.collect::<Vec<bool>>().chunk_by(|one, two| one == two) {
            let parts = if run[0] { &mut kept.hidden } else { &mut kept.visible };
            parts.push(start..start + run.len());
            start += run.len();
        }
    } else if rendered.is_shown(part.range.start, part.range.end) {
        let moved = |range: Range<usize>| written.start + range.start..written.start + range.end;
        kept.hidden.extend(prose::ranges(&text[written.clone()]).into_iter().map(moved));
        kept.visible.push(written);
    }
}

/// The name in `name: value` or `name=value`, where the value begins at this offset; empty if there is none.
fn name_before(text: &str, value: usize) -> Range<usize> {
    let Some(before) = text[..value].trim_end_matches([' ', '"', '\'', '[']).strip_suffix([':', '=']) else {
        return value..value;
    };
    let start = before.trim_end_matches(|letter: char| letter.is_ascii_alphanumeric() || "_.".contains(letter)).len();
    start..before.len()
}

/// The `{{ name | filter }}` of a text. A tag with a string or a number could hold a secret.
fn tags_without_strings(text: &str) -> impl Iterator<Item = Range<usize>> {
    const MAX_BYTES: usize = 200;
    text.match_indices("{{").filter_map(|(start, _)| {
        let is_of_expression = |byte: &u8| byte.is_ascii_alphabetic() || b" _.|()-".contains(byte);
        let end = start + 2 + text[start + 2..].bytes().take(MAX_BYTES).take_while(is_of_expression).count();
        text[end..].starts_with("}}").then_some(start..end + 2)
    })
}
