//! Adds the files of services to the sources. Only the parts that a reader has found harmless are shown.

use std::collections::BTreeMap;
use std::ops::Range;

use patrolint_model::disclosure;
use patrolint_model::secrets::Kept;
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::tree::Span;

use crate::Place;
use crate::daemons::Files;
use crate::rendering::{PartKind, Rendering};
use crate::services::AddedTexts;
use crate::services::setting::{MASK, Setting, is_address_list, is_harmless};

/// What a reader sees in place of each unknown byte. These programs and their scripts mark variables with it anyway.
pub(super) const UNKNOWN: char = '$';

/// A file that a service ends up with. Its offsets are those of the source.
pub(super) struct Document {
    /// The name of its source.
    pub name: String,
    pub text: String,
    /// Whether it may have further lines.
    pub is_open: bool,
}

pub(super) struct Texts<'a> {
    sources: &'a mut SourceMap,
    files: &'a Files,
    added: BTreeMap<String, (SourceId, Kept)>,
    renderings: Vec<(String, Rendering)>,
}

impl<'a> Texts<'a> {
    pub fn new(sources: &'a mut SourceMap, files: &'a Files) -> Self {
        Self { sources, files, added: BTreeMap::new(), renderings: Vec::new() }
    }

    pub fn has(&self, name: &str) -> bool {
        self.added.contains_key(name)
    }

    /// A file of the repository.
    pub fn open(&mut self, name: &str, text: &str) -> Document {
        self.add(name, text);
        Document { name: name.to_owned(), text: text.to_owned(), is_open: false }
    }

    /// A file that Ansible writes. Secrets and the parts under an unknown condition count as unknown.
    pub fn open_rendering(&mut self, mut rendering: Rendering) -> Document {
        let name = format!("{}#service/{}", rendering.template, self.renderings.len());
        let text = std::mem::take(&mut rendering.text);
        self.sources.name_rendering(&name, &rendering.template);
        self.add(&name, &text);
        let secrets = rendering.origins.iter().filter(|part| part.kind == PartKind::Secret).map(|part| &part.range);
        let secrets: Vec<Range<usize>> = secrets.cloned().collect();
        // PGPASSWORD in a unit is compared, so a secret stays known there. No setting of a unit shows one.
        let unknown_secrets = secrets.iter().filter(|_| !text.contains("[Service]"));
        let mut bytes = text.clone().into_bytes();
        for range in rendering.unknown.iter().chain(&rendering.conditional).chain(unknown_secrets) {
            let part = bytes.get_mut(range.clone()).unwrap_or_default();
            part.iter_mut().filter(|byte| !matches!(byte, b'\n' | b'\r')).for_each(|byte| *byte = UNKNOWN as u8);
        }
        if let Some((_, kept)) = self.added.get_mut(&name) {
            kept.hidden.extend(secrets);
        }
        let document =
            Document { name, text: String::from_utf8(bytes).unwrap_or_default(), is_open: rendering.is_open };
        self.renderings.push((document.name.clone(), rendering));
        document
    }

    fn add(&mut self, name: &str, text: &str) {
        if !self.has(name) {
            self.added.insert(name.to_owned(), (self.sources.add(name, text), Kept::default()));
        }
    }

    /// The span of a place. Compose files and files of variables are added at first use.
    pub fn span(&mut self, place: &Place) -> Span {
        let files = self.files;
        let text = files.deployments.get(&place.file).map(|it| &it.text).or(files.variables.get(&place.file));
        self.add(&place.file, text.map_or("", String::as_str));
        Span::new(self.added[&place.file].0, place.start, place.end)
    }

    /// The same, and the text there is shown.
    pub fn show(&mut self, place: &Place) -> Span {
        let span = self.span(place);
        if let Some((_, kept)) = self.added.get_mut(&place.file) {
            kept.visible.push(place.start..place.end);
        }
        span
    }

    /// A setting. The name before it is shown, and its text if that is harmless.
    pub fn setting(&mut self, name: &str, value: Option<&str>, place: &Place) -> Setting {
        let span = self.span(place);
        let value = value.filter(|value| !value.contains(UNKNOWN) || !is_harmless(name, &value.replace(UNKNOWN, "")));
        let text = self.sources.get(span.source).expose();
        let written = text.get(place.start..place.end).unwrap_or_default().trim_matches(['"', '\'']);
        let before = text.get(..place.start).unwrap_or_default().trim_end_matches([' ', '"', '\'', ':', '=']);
        let lead = before.trim_end_matches(|it: char| it.is_ascii_alphanumeric() || "-_".contains(it)).len();
        let as_flag = |text: &str| text.to_ascii_lowercase().replace('_', "-");
        let name_place = as_flag(&before[lead..]).ends_with(&as_flag(name)).then_some(lead..before.len());
        let is_secret = self.added[&place.file].1.hidden.iter().any(|it| it.start < place.end && place.start < it.end);
        let is_shown = !is_secret && value.is_some_and(|value| is_harmless(name, value));
        let is_visible = is_shown && is_address_list(&written.replace(['$', '{', '}'], ""));
        if let Some((_, kept)) = self.added.get_mut(&place.file) {
            kept.visible.extend(name_place.into_iter().chain(is_visible.then_some(place.start..place.end)));
        }
        let shown = value.filter(|_| is_shown).unwrap_or(MASK).to_owned();
        Setting { value: value.map(str::to_owned), shown, span }
    }

    /// Masks all texts.
    pub fn finish(mut self) -> AddedTexts {
        for (source, kept) in self.added.values() {
            let shown = disclosure::show_parts(self.sources.get(*source).expose(), kept);
            self.sources.show(*source, shown);
        }
        // What is masked here must not hide a variable that Patroni's configuration shows.
        for (name, rendering) in &mut self.renderings {
            let Some((_, mut kept)) = self.added.remove(name) else { continue };
            kept.visible.sort_by_key(|range| range.start);
            rendering.origins.retain(|part| {
                let next = kept.visible.partition_point(|range| range.end <= part.range.start);
                part.kind != PartKind::Value || kept.visible.get(next).is_some_and(|it| it.start < part.range.end)
            });
        }
        AddedTexts { files: self.added.into_values().map(|(source, _)| source).collect(), renderings: self.renderings }
    }
}

impl Document {
    /// The place of a part of `self.text`.
    pub fn place(&self, part: &str) -> Place {
        let start = part.as_ptr().addr().saturating_sub(self.text.as_ptr().addr());
        Place { file: self.name.clone(), start, end: start + part.len() }
    }

    /// Whether a line begins with an unknown part, and so may set anything.
    pub fn has_unknown_lines(&self) -> bool {
        self.text.lines().any(|line| line.trim_start().starts_with(UNKNOWN))
    }

    /// The text with blanks in place of such lines.
    pub fn known_lines(&self) -> String {
        let blanked = |line: &str| line.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect();
        let known = |line: &str| if line.trim_start().starts_with(UNKNOWN) { blanked(line) } else { line.to_owned() };
        self.text.split_inclusive('\n').map(known).collect::<Vec<String>>().concat()
    }
}

/// A value without unknown parts.
pub(super) fn known(value: &str) -> Option<&str> {
    Some(value).filter(|value| !value.contains(UNKNOWN))
}
