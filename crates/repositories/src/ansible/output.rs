//! Renders a file that a task writes, and traces each of its parts to the line that set it.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use minijinja::{OutputSpan, OutputSpanKind};

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::yaml;

use crate::Place;
use crate::ansible::jinja::{UNKNOWN, is_unknown, python_str};
use crate::ansible::templar::{Reads, Rendered, Template};
use crate::ansible::variables::Scope;
use crate::rendering::{PartKind, RenderedPart, Rendering};
use crate::tracing::Tracer;

/// So many branches of a chain of unknown conditions are rendered.
const MAX_BRANCHES: usize = 4;

/// As long as [`UNKNOWN`] in bytes, so that all places stay as they are.
const STAND_IN: &str = "xxx";

const PATRONI_VERSIONS: [&str; 5] =
    ["patroni_version", "patroni_install_version", "patroni_package_version", "patroni_pip_version", "patroni_ver"];

const POSTGRES_VERSIONS: [&str; 8] = [
    "patroni_postgresql_version",
    "postgresql_version",
    "postgresql_major_version",
    "postgres_version",
    "postgres_major_version",
    "pg_version",
    "pg_major_version",
    "pgsql_version",
];

/// The files that are rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OutputKind {
    Configuration,
    ClientConfiguration,
    /// What a task passes to `patronictl edit-config`.
    DynamicConfiguration,
    Hba,
    /// A file of etcd, HAProxy or PgBouncer, or a unit.
    Service,
}

/// The text that a task fills in: a template file, or the value of `content`.
pub(super) struct TemplateText<'a> {
    pub file: &'a str,
    pub text: &'a str,
    /// Where the value stands in the file; `None` if the text is the whole file.
    pub within: Option<Range<usize>>,
}

impl TemplateText<'_> {
    /// Whether it prints Patroni's whole configuration from a dictionary, so that it cannot be read without being rendered.
    pub fn computes_configuration(&self, destination: &str) -> bool {
        let is_of_patroni = ["/patroni.y", "/patroni/config.y"].iter().any(|name| destination.contains(name));
        let has_section = ["'restapi':", "\"restapi\":"].iter().any(|key| self.text.contains(key));
        self.text.contains("{{")
            && !is_configuration(self.text)
            && (has_section || is_of_patroni && !self.text.contains(':'))
    }
}

impl OutputKind {
    /// What a task may write to this path from this text. Only the rendered text shows whether it is a configuration.
    pub fn of(destination: &str, template: &TemplateText<'_>) -> Option<Self> {
        let name = destination.rsplit('/').next().unwrap_or_default();
        let is_yaml = name.ends_with(".yml") || name.ends_with(".yaml") || name.ends_with(UNKNOWN);
        let mentions_patroni = || destination.contains("patroni") || template.file.contains("patroni");
        match name {
            "pg_hba.conf" => template.within.is_none().then_some(Self::Hba),
            _ if name.starts_with("patronictl.") => Some(Self::ClientConfiguration),
            _ if is_dynamic_configuration(template.text) => Some(Self::DynamicConfiguration),
            _ => (is_configuration(template.text) || is_yaml && mentions_patroni()).then_some(Self::Configuration),
        }
    }

    fn file_name(self) -> &'static str {
        match self {
            Self::Configuration => "patroni.yml",
            Self::ClientConfiguration => "patronictl.yml",
            Self::DynamicConfiguration => "config.yml",
            Self::Hba => "pg_hba.conf",
            Self::Service => "service",
        }
    }
}

/// Whether a text or a template has the sections of a configuration of Patroni at its margin.
pub(super) fn is_configuration(text: &str) -> bool {
    const SECTIONS: [&str; 5] = ["scope:", "restapi:", "bootstrap:", "postgresql:", "watchdog:"];
    let has = |section: &&&str| {
        let is_at_margin = |(at, _)| at == 0 || text[..at].ends_with(['\n', '}', '\u{feff}']);
        text.match_indices(**section).any(is_at_margin)
    };
    let json =
        || SECTIONS.iter().filter(|section| text.contains(&format!("\"{}\":", section.trim_end_matches(':')))).count();
    2 <= SECTIONS.iter().filter(has).count() || text.starts_with("{\n") && text.contains("\"restapi\"") && 3 <= json()
}

fn is_dynamic_configuration(text: &str) -> bool {
    const KEYS: [&str; 5] =
        ["loop_wait:", "retry_timeout:", "synchronous_mode:", "failsafe_mode:", "maximum_lag_on_failover:"];
    text.lines().any(|line| KEYS.iter().any(|key| line.starts_with(key))) && !is_configuration(text)
}

/// The file for one host, once for each way through its unknown conditions; none if it cannot be evaluated.
pub(super) fn render(scope: &Arc<Scope>, template: &TemplateText<'_>, kind: OutputKind) -> Vec<Rendering> {
    let number = scope.templar.number(template.within.is_none().then_some(template.file), template.text);
    let mut renderings: Vec<Rendering> = Vec::new();
    for branch in 0..MAX_BRANCHES {
        let scope = scope.with_branch(branch);
        let Some(rendered) = scope.render(number) else { break };
        let has_alternative = branch == 0 && scope.evaluated.has_alternative.load(Relaxed);
        let is_wanted = matches!(kind, OutputKind::Hba | OutputKind::DynamicConfiguration | OutputKind::Service)
            || is_configuration(&rendered.text);
        let rendering = is_wanted.then(|| Traces { scope: &scope, template, rendered: &rendered }.rendering(kind));
        renderings.extend(rendering.filter(|new| renderings.iter().all(|known| known.text != new.text)));
        if !rendered.record.has_more_branches && !has_alternative {
            break;
        }
    }
    if !matches!(kind, OutputKind::Hba | OutputKind::Service) {
        renderings = without_artefacts(renderings);
    }
    renderings.iter_mut().skip(1).for_each(|rendering| rendering.is_alternative = true);
    renderings
}

/// Leaves out texts that may be no YAML only because of what stands in for unknown values, or of branches that never meet.
fn without_artefacts(renderings: Vec<Rendering>) -> Vec<Rendering> {
    let parsed = renderings.into_iter().map(|rendering| (yaml::parse(SourceId(0), &rendering.text).err(), rendering));
    let (valid, broken): (Vec<_>, Vec<_>) = parsed.partition(|(error, _)| error.is_none());
    let is_certain = |(error, rendering): &(Option<yaml::YamlError>, Rendering)| {
        let at = error.as_ref().map_or(0, |error| error.span.start);
        let before = rendering.text.get(..at).unwrap_or_default();
        let line_above = before.rmatch_indices('\n').nth(1).map_or(0, |(at, _)| at);
        !rendering.unknown.iter().any(|unknown| line_above < unknown.end && unknown.start <= at)
    };
    let kept = if valid.is_empty() { broken.into_iter().filter(is_certain).collect() } else { valid };
    kept.into_iter().map(|(_, rendering)| rendering).collect()
}

/// A rendered text with what it was made of.
struct Traces<'a> {
    scope: &'a Arc<Scope>,
    template: &'a TemplateText<'a>,
    rendered: &'a Rendered,
}

impl Traces<'_> {
    fn rendering(&self, kind: OutputKind) -> Rendering {
        let version = |names: &[&str]| {
            let value = names.iter().find_map(|name| self.scope.get(name)).filter(|it| !it.is_guess)?.value;
            (!is_unknown(&value)).then(|| python_str(&value))
        };
        let record = &self.rendered.record;
        let mut rendering = Rendering {
            template: self.template.file.to_owned(),
            file_name: kind.file_name().to_owned(),
            is_open: self.scope.hosts.is_symbolic || record.has_unknown_items || !record.guessed.is_empty(),
            patroni: version(&PATRONI_VERSIONS),
            postgres: version(&POSTGRES_VERSIONS),
            ..Rendering::default()
        };
        let mut guessed: Vec<(_, Range<usize>)> = Vec::new();
        for span in &self.rendered.spans {
            let Ok(number) = span.name().parse() else { continue };
            let Some(written) = self.trace(number, span, &mut rendering) else { continue };
            for block in
                record.guessed.iter().filter(|(template, block)| *template == number && block.contains(&written))
            {
                match guessed
                    .iter_mut()
                    .rfind(|(known, output)| *known == block && output.end == span.output_range().start)
                {
                    Some((_, output)) => output.end = span.output_range().end,
                    None => guessed.push((block, span.output_range())),
                }
            }
        }
        rendering.conditional.extend(guessed.into_iter().map(|(_, output)| output));
        rendering.conditional.sort_by_key(|range| (range.len(), range.start));
        fill_in_unknown(&self.rendered.text, &mut rendering);
        rendering
    }

    /// Adds the origins of a piece of the output, and returns its offset in its template.
    fn trace(&self, number: usize, span: &OutputSpan, rendering: &mut Rendering) -> Option<usize> {
        let template = self.scope.templar.template(number);
        let (output, source) = (span.output_range(), span.source_range());
        let text = self.rendered.text.get(output.clone())?;
        if span.kind() == OutputSpanKind::Raw {
            // The span may include the white space that `{%-` took away.
            let skipped = template.instrumented.source.get(source.clone())?.find(text).unwrap_or(0);
            let start = template.instrumented.written_offset(source.start + skipped, template.start);
            rendering.origins.extend(self.literal(&template, start, output));
            return Some(start);
        }
        let index = template.instrumented.expression_at(source.start)?;
        let tag = template.instrumented.expressions[index].tag.clone();
        let reads = self.rendered.record.reads.get(&(number, index))?;
        if reads.is_guess {
            rendering.conditional.push(output.clone());
        }
        let parts = Tracer(&reads.scalars).trace(&self.rendered.text, output.clone());
        if parts.iter().all(|part| part.range != output) {
            let own = self.place(&template, tag.clone());
            let own = own.map(|place| RenderedPart { range: output.clone(), place, kind: PartKind::Template });
            let is_written_there = template.text[tag.clone()].contains(text.trim());
            rendering.origins.extend(computed_from(reads, &output).filter(|_| !is_written_there).or(own));
            rendering.origins.extend(self.lines_of_macros(&template, output));
        }
        rendering.origins.extend(parts);
        Some(tag.start)
    }

    /// The origins of text that was copied from an offset of a template.
    fn literal(&self, template: &Template, start: usize, output: Range<usize>) -> Vec<RenderedPart> {
        let part = |range: Range<usize>| {
            let written = start + range.start - output.start;
            Some(RenderedPart {
                place: self.place(template, written..written + range.len())?,
                range,
                kind: PartKind::Template,
            })
        };
        if template.path.is_some() {
            return Vec::from_iter(part(output.clone()));
        }
        // The lines of a block scalar are indented in their file.
        lines(&self.rendered.text, output.clone()).filter_map(part).collect()
    }

    /// The output of a macro counts as that of its call, so its lines are looked up in the template.
    fn lines_of_macros(&self, template: &Template, output: Range<usize>) -> Vec<RenderedPart> {
        let of_line = |range: Range<usize>| {
            let line = &self.rendered.text[range.clone()];
            let key = line.find(": ").map(|colon| &line[..colon]);
            let (start, found) =
                [Some(line), key].into_iter().flatten().find_map(|it| Some((template.text.find(it)?, it)))?;
            let place = self.place(template, start..start + found.len())?;
            Some(RenderedPart { range: range.start..range.start + found.len(), place, kind: PartKind::Template })
        };
        let lines =
            lines(&self.rendered.text, output).filter(|line| self.rendered.text[line.clone()].contains([':', ' ']));
        if template.text.contains("endmacro") { lines.filter_map(of_line).collect() } else { Vec::new() }
    }

    /// The place in a file of a part of a template.
    fn place(&self, template: &Template, written: Range<usize>) -> Option<Place> {
        if let Some(path) = &template.path {
            return Some(Place { file: path.clone(), start: written.start, end: written.end });
        }
        let (within, file) = (self.template.within.clone()?, self.scope.repository.text(self.template.file)?);
        let (before, part) = (template.text.get(..written.start)?, template.text.get(written.clone())?);
        let block = file.get(within.clone())?;
        let number = before.matches('\n').count() + usize::from(block.starts_with(['|', '>']));
        let line: usize = block.split_inclusive('\n').take(number).map(str::len).sum();
        let found = block[line..].find(part).map(|at| within.start + line + at);
        let range = found.map_or(within.start..within.start + 1, |start| start..start + part.len());
        Some(Place { file: self.template.file.to_owned(), start: range.start, end: range.end })
    }
}

/// The first variable that an expression read, if that is a single value. The result is probably computed from it.
fn computed_from(reads: &Reads, output: &Range<usize>) -> Option<RenderedPart> {
    let [scalar] = reads.scalars.first()?.all() else { return None };
    (!reads.has_file).then(|| scalar.part(output.clone()))
}

/// The lines of a range, without the blanks around them.
fn lines(text: &str, range: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    let mut at = range.start;
    let trimmed = text[range].split_inclusive('\n').map(move |line| {
        let start = at + line.len() - line.trim_start().len();
        at += line.len();
        start..start + line.trim().len()
    });
    trimmed.filter(|line| !line.is_empty())
}

/// Gives the rendering its text, with letters in place of unknown values.
fn fill_in_unknown(text: &str, rendering: &mut Rendering) {
    let (mut start, mut line_above) = (0, 0);
    for line in text.split_inclusive('\n') {
        let content = line.trim();
        let is_alone = !content.is_empty() && content.chars().all(|letter| letter == UNKNOWN || letter == ' ');
        if is_alone {
            // It may be any text, such as what belongs to the key above.
            rendering.unknown.push(line_above..start + line.trim_end().len());
            rendering.text.push_str(&line.replace(UNKNOWN, &" ".repeat(STAND_IN.len())));
        } else {
            let marks = line.match_indices(UNKNOWN).map(|(at, mark)| start + at..start + at + mark.len());
            rendering.unknown.extend(marks);
            rendering.text.push_str(&line.replace(UNKNOWN, STAND_IN));
        }
        rendering.is_open |= content.starts_with(UNKNOWN);
        if !content.is_empty() && !content.starts_with('#') {
            line_above = start;
        }
        start += line.len();
    }
}
