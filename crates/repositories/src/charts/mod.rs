//! Helm charts and Kustomize overlays as renderings: one for each layering of values, and one for each overlay.
//!
//! Files in; the texts that would be deployed out, each part with the place that set it. With a [`Renderer`] the texts are those of the
//! real programs. Absent: starting these programs, and an implementation of Go templates.

mod actions;
mod chart;
mod kustomization;
mod layerings;
mod objects;
mod output;
mod overlay;
mod patches;
mod read_values;
mod references;
mod release;
mod settings;
mod texts;
mod values;
mod writer;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use patrolint_formats::forms::{FileName, Vocabulary};
use patrolint_formats::input::RawFile;
use patrolint_model::secrets::is_secret_key;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span};

use crate::charts::chart::Charts;
use crate::charts::kustomization::{Closure, Kustomizations};
use crate::charts::layerings::{Layering, layerings};
use crate::charts::release::{Installer, Release};
use crate::charts::texts::{Texts, mentions_patroni};
use crate::charts::writer::{Traced, Writer};
use crate::reach::Extent;
use crate::render::{Job, Renderer};
use crate::rendering::{Evaluation, PartKind, RenderedPart, Rendering};
use crate::tracing::{Scalar, Scalars, Tracer};
use crate::unread_values::UnreadValue;
use crate::{Place, RECURSIVE, checked_without, obstacle};

/// So many layerings and overlays are evaluated, and so large may their texts be together.
const MAX_DEPLOYMENTS: usize = 500;
const MAX_RENDERED_BYTES: usize = 16 << 20;

/// So much of templates and manifests is read for all of them together.
const MAX_FOLLOWED_BYTES: usize = 128 << 20;

const MANIFESTS: &str = "manifests.yaml";

/// What the charts and overlays among the files deploy, and those that the renderer failed on, each with the reason.
pub fn evaluate(
    files: &[RawFile],
    vocabulary: Vocabulary<'_>,
    renderer: Option<Renderer<'_>>,
) -> (Evaluation, Vec<(String, String)>) {
    let texts = Texts::of(files);
    let mut evaluator = Evaluator { texts: &texts, renderer, results: Results::default() };
    let charts = Charts::of(&texts);
    let installer = Installer { texts: &texts, charts: &charts, vocabulary };
    for layering in layerings(&texts, &charts) {
        if !evaluator.admits(layering.file) {
            break;
        }
        evaluator.add_release(&layering, installer.release(&layering));
    }
    let kustomizations = Kustomizations::of(&texts);
    evaluator.add_overlays(&kustomizations);
    let Results { mut evaluation, failures, of_charts, of_overlays, .. } = evaluator.results;
    evaluation.unusable.extend(unusable_files_of_charts(files, &texts, &charts));
    evaluation.unusable.extend(withheld_files_of_overlays(files, &kustomizations));
    let input = |what: &str, file: &SourceId| (texts.path(*file).to_owned(), what.to_owned());
    evaluation.inputs.extend(of_charts.iter().map(|file| input("a template or values of a Helm chart", file)));
    evaluation.inputs.extend(of_overlays.difference(&of_charts).map(|file| input("a part of a kustomization", file)));
    (evaluation, failures)
}

/// The values and templates of Patroni's charts that cannot be used, each with the reason.
fn unusable_files_of_charts(files: &[RawFile], texts: &Texts<'_>, charts: &Charts<'_>) -> Vec<(String, String)> {
    let unusable = |file: &RawFile| {
        let chart = charts.around(&file.name)?;
        let path = &file.name[chart.folder.len()..];
        let is_template = path.starts_with("templates/");
        let is_loaded = FileName::of(path, false).is_yaml() && (is_template || path.contains("values"));
        if !is_loaded || !charts.is_about_patroni(chart) {
            return None;
        }
        // Helmfile and other tools fill in a template of values before Helm sees it.
        let is_broken = |id: SourceId| !is_template && !texts.text(id).contains("{{") && texts.documents(id).is_none();
        let syntax = || texts.find(&file.name).is_some_and(is_broken).then(|| "it is not valid YAML".to_owned());
        Some((file.name.clone(), checked_without(&obstacle(file).or_else(syntax)?)))
    };
    files.iter().filter_map(unusable).collect()
}

/// The files that a kustomization of Patroni lists and whose content is withheld, each with the reason.
fn withheld_files_of_overlays<'a>(files: &[RawFile], all: &'a Kustomizations<'a>) -> Vec<(String, String)> {
    let is_loaded = |file: &&RawFile| all.listing(&file.name).any(|it| all.closure(it).mentions_patroni(all.texts));
    let withheld = files.iter().filter(|file| file.is_withheld() && FileName::of(&file.name, false).is_yaml());
    withheld.filter(is_loaded).filter_map(|it| Some((it.name.clone(), checked_without(&obstacle(it)?)))).collect()
}

struct Evaluator<'a> {
    texts: &'a Texts<'a>,
    renderer: Option<Renderer<'a>>,
    results: Results,
}

#[derive(Default)]
struct Results {
    evaluation: Evaluation,
    failures: Vec<(String, String)>,
    /// The files that are not judged by themselves.
    of_charts: BTreeSet<SourceId>,
    of_overlays: BTreeSet<SourceId>,
    deployments: usize,
    bytes: usize,
    followed_bytes: usize,
}

/// What the origins of a text point into.
struct Sources<'a> {
    /// The file that names the deployment.
    file: SourceId,
    templates: &'a BTreeSet<SourceId>,
    values: &'a [Node],
}

impl Evaluator<'_> {
    /// Counts a deployment; whether it is within the bounds.
    fn admits(&mut self, file: SourceId) -> bool {
        self.results.deployments += 1;
        let is_admitted = self.results.followed_bytes <= MAX_FOLLOWED_BYTES
            && self.results.deployments <= MAX_DEPLOYMENTS
            && self.results.bytes <= MAX_RENDERED_BYTES;
        if !is_admitted {
            let reason = "there are too many values files and overlays; this one and later ones are not merged";
            self.results.evaluation.left_out.push((self.texts.path(file).to_owned(), reason.to_owned()));
        }
        is_admitted
    }

    fn count<'f>(&mut self, files: impl Iterator<Item = &'f SourceId>) {
        self.results.followed_bytes += files.map(|file| self.texts.text(*file).len()).sum::<usize>();
    }

    /// Notes the files of a release that bear on its cluster, and the values in them that nothing reads.
    fn note_reach(&mut self, layering: &Layering<'_>, release: &Release) {
        if !release.runs_patroni {
            return;
        }
        let Evaluation { reach, unread_values, .. } = &mut self.results.evaluation;
        release.cluster_templates.iter().for_each(|file| reach.add(self.texts.path(*file), Extent::Whole));
        let defaults = layering.chart.and_then(|chart| self.texts.find(&format!("{}values.yaml", chart.folder)));
        let layers = layering.layers.iter().filter(|layer| layer.is_file).map(|layer| layer.values.span.source);
        layers.chain(defaults).for_each(|file| reach.add(self.texts.path(file), release.extent_of_values()));
        if let Some(chart) = layering.chart {
            let keys = ["appVersion", "dependencies"]
                .into_iter()
                .filter(|_| matches!(release.extent_of_values(), Extent::Whole));
            reach.add(self.texts.path(chart.file), Extent::Sections(keys.map(|key| vec![key.to_owned()]).collect()));
        }
        unread_values.extend(release.unread_keys.iter().map(|key| UnreadValue {
            place: Place {
                file: self.texts.path(key.span.source).to_owned(),
                start: key.span.start,
                end: key.span.end,
            },
            name: key.path.clone(),
            meant: key.meant.clone(),
        }));
    }

    fn add_release(&mut self, layering: &Layering<'_>, mut release: Release) {
        self.note_reach(layering, &release);
        let sources = Sources { file: layering.file, templates: &release.templates, values: &release.values };
        self.count(release.templates.iter().chain(&release.inputs));
        release.misspelt.drain(..).for_each(|traced| self.add(traced, "patroni.yml", &sources, &[]));
        let mut followed = vec![std::mem::take(&mut release.manifests)];
        followed.append(&mut release.configurations);
        if let Some(chart) = layering.chart {
            let text = |layer: &layerings::Layer| match layer.is_file {
                true => Traced { text: self.texts.text(layer.values.span.source).to_owned(), ..Traced::default() },
                false => Writer::document(self.texts, &layer.values),
            };
            let layers: Vec<Traced> = self.renderer.iter().flat_map(|_| layering.layers.iter().map(text)).collect();
            let values = layers.iter().map(|layer| layer.text.as_str()).collect();
            if let Some(mut objects) = self.render(&Job::Helm { chart: chart.folder, values }, layering.file) {
                for layer in &layers {
                    layer.unknown.iter().for_each(|word| objects.forget_word(&layer.text[word.clone()]));
                }
                followed.extend(release.values.iter().rev().map(|values| Writer::document(self.texts, values)));
                followed.extend(release.templates.iter().map(|file| Writer::file(self.texts, *file)));
                let untraced = output::trace(&mut objects, &followed, self.first_line(layering.file));
                release.own_keys.iter().for_each(|key| objects.forget(*key));
                self.add(objects, MANIFESTS, &sources, &untraced);
                let files = layering.layers.iter().filter(|layer| layer.is_file).map(|it| it.values.span.source);
                let templates = release.templates.iter().filter(|file| mentions_patroni(self.texts.text(**file)));
                let defaults = self.texts.find(&format!("{}values.yaml", chart.folder));
                self.results.of_charts.extend(templates.chain(&release.inputs).copied().chain(files).chain(defaults));
                return;
            }
        }
        for (index, mut traced) in followed.into_iter().enumerate() {
            release.own_keys.iter().for_each(|key| traced.forget(*key));
            self.add(traced, if index == 0 { MANIFESTS } else { "patroni.yml" }, &sources, &[]);
        }
        release.of_operator.into_iter().for_each(|values| self.add(values, "values.yaml", &sources, &[]));
        self.results.of_charts.extend(release.inputs);
    }

    fn add_overlays(&mut self, all: &Kustomizations<'_>) {
        for kustomization in all.in_cycles().into_iter().take(MAX_DEPLOYMENTS) {
            if all.closure(kustomization).mentions_patroni(self.texts) {
                self.refuse(kustomization.file, RECURSIVE.to_owned());
            }
        }
        // What an overlay deploys as it stands is judged as it stands, although another overlay patches it.
        let mut unchanged: BTreeSet<SourceId> = BTreeSet::new();
        for top in all.overlays() {
            let closure = all.closure(top);
            let is_changed = overlay::changes_objects(&closure);
            if !is_changed && self.renderer.is_none() {
                unchanged.extend(closure.files);
            } else if closure.mentions_patroni(self.texts) {
                if !self.admits(top.file) {
                    break;
                }
                self.add_overlay(all, &closure, top.file);
            }
        }
        self.results.of_overlays.retain(|file| !unchanged.contains(file));
    }

    fn add_overlay<'k>(&mut self, all: &'k Kustomizations<'k>, closure: &Closure<'k>, file: SourceId) {
        self.count(closure.files.iter());
        for file in &closure.files {
            if self.texts.is_yaml(*file) && !self.texts.is_utf8(*file) {
                self.refuse(*file, checked_without("it is not UTF-8"));
            }
        }
        // The files of an overlay that is too large to be merged are checked one by one.
        let built = overlay::build(all, closure).unwrap_or_default();
        self.results.of_overlays.extend(built.inputs);
        let sources = Sources { file, templates: &BTreeSet::new(), values: &[] };
        let objects = match closure.leaves_input && self.renderer.is_some() {
            true => self.fail(file, NOT_LOCAL.to_owned()),
            false => self.render(&Job::Kustomize { folder: self.texts.folder_and_name(file).0 }, file),
        };
        let Some(mut objects) = objects else { return self.add(built.manifests, MANIFESTS, &sources, &[]) };
        let files = closure.files.iter().rev().map(|file| Writer::file(self.texts, *file));
        let known: Vec<Traced> = [built.manifests].into_iter().chain(files).collect();
        let untraced = output::trace(&mut objects, &known, self.first_line(file));
        let is_relevant = |file: &&SourceId| !self.texts.text(**file).contains("kind: CustomResourceDefinition");
        let trees = closure.files.iter().filter(is_relevant).filter_map(|file| self.texts.documents(*file));
        self.add(objects, MANIFESTS, &Sources { values: &Vec::from_iter(trees.flatten()), ..sources }, &untraced);
    }

    /// What the real program makes; `None`: it is not asked, or it fails.
    fn render(&mut self, job: &Job<'_>, file: SourceId) -> Option<Traced> {
        let objects = self.renderer?(job)
            .and_then(|output| output::objects(output).ok_or_else(|| "the output is not valid YAML".to_owned()));
        objects.map_or_else(|reason| self.fail(file, reason), Some)
    }

    fn refuse(&mut self, file: SourceId, reason: String) {
        let unusable = (self.texts.path(file).to_owned(), reason);
        if !self.results.evaluation.unusable.contains(&unusable) {
            self.results.evaluation.unusable.push(unusable);
        }
    }

    fn fail(&mut self, file: SourceId, reason: String) -> Option<Traced> {
        self.results.failures.push((self.texts.path(file).to_owned(), reason));
        None
    }

    fn first_line(&self, file: SourceId) -> Span {
        Span::new(file, 0, self.texts.text(file).lines().next().map_or(0, str::len))
    }

    /// Adds a rendering. The `untraced` parts are looked for among the values.
    fn add(&mut self, traced: Traced, file_name: &str, sources: &Sources<'_>, untraced: &[Range<usize>]) {
        if traced.text.is_empty() {
            return;
        }
        let (mut secrets, mut scalars) = (BTreeSet::new(), Vec::new());
        for values in sources.values.iter().rev() {
            crate::tracing::walk(values, &Arc::from([]), false, &mut |node, names| {
                secrets.extend(names.first().is_some_and(|name| is_secret_key(name)).then_some(node.span));
                if !untraced.is_empty() {
                    scalars.push(Scalar::of_node(self.texts.path(node.span.source), node, names));
                }
            });
        }
        let part = |(range, span): &(Range<usize>, Span)| {
            let before = secrets.range(..=Span { end: usize::MAX, ..*span }).next_back();
            let kind = match before.is_some_and(|secret| secret.source == span.source && span.start < secret.end) {
                true => PartKind::Secret,
                false if sources.templates.contains(&span.source) => PartKind::Template,
                false => PartKind::Value,
            };
            let place = Place { file: self.texts.path(span.source).to_owned(), start: span.start, end: span.end };
            RenderedPart { range: range.clone(), place, kind }
        };
        let mut origins: Vec<RenderedPart> = traced.origins.iter().map(part).collect();
        let scalars = [Scalars::shared(scalars)];
        origins.extend(untraced.iter().flat_map(|range| Tracer(&scalars).trace(&traced.text, range.clone())));
        let template = self.texts.path(sources.file).to_owned();
        self.results.bytes += traced.text.len();
        self.results.evaluation.renderings.push(Rendering {
            deployment: format!("{template}#{}", self.results.evaluation.renderings.len()),
            template,
            file_name: file_name.to_owned(),
            text: traced.text,
            origins,
            unknown: traced.unknown,
            conditional: traced.conditional,
            // The pod's environment, or the image, supplies the rest.
            is_open: true,
            ..Rendering::default()
        });
    }
}

const NOT_LOCAL: &str =
    "it needs a plugin, or something that is not among the checked files, such as a remote base or an ignored file";
