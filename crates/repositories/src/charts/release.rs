//! What one layering of values configures, as far as it is known without Helm.

use std::collections::BTreeSet;

use patrolint_formats::deployment::operator;
use patrolint_formats::forms::Vocabulary;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span, Value};
use patrolint_model::syntax::yaml;

use crate::charts::chart::{Chart, Charts, MAX_SUBCHART_DEPTH};
use crate::charts::layerings::Layering;
use crate::charts::read_values::{ReadValues, UnreadKey};
use crate::charts::references::Context;
use crate::charts::settings::Search;
use crate::charts::texts::{Texts, document_ranges};
use crate::charts::values::merge;
use crate::charts::writer::{Traced, Writer};
use crate::charts::{references, values};
use crate::reach::{Extent, names_a_service};

/// So many charts are followed for one release.
const MAX_SUBCHARTS: usize = 100;

#[derive(Default)]
pub(super) struct Release {
    /// The objects of the templates that configure Patroni.
    pub manifests: Traced,
    /// The settings that no followed template uses, each in the layout of `patroni.yml`.
    pub configurations: Vec<Traced>,
    /// The values that no template reads because their keys are misspelt, in the same layout.
    pub misspelt: Vec<Traced>,
    /// The values for the cluster chart of an operator, if they had to be merged.
    pub of_operator: Option<Traced>,
    /// The merged values of the chart and of its subcharts.
    pub values: Vec<Node>,
    /// All templates, and the files of the charts that they read.
    pub templates: BTreeSet<SourceId>,
    /// The files that `manifests` and the others replace.
    pub inputs: BTreeSet<SourceId>,
    /// The keys that the chart reads itself, although it may pass them on to Patroni.
    pub own_keys: Vec<Span>,
    /// The keys that the layers set in vain.
    pub unread_keys: Vec<UnreadKey>,
    /// Whether it installs Patroni, even if none of its settings are found.
    pub runs_patroni: bool,
    /// The templates that bear on the cluster.
    pub cluster_templates: BTreeSet<SourceId>,
    /// The keys at the top of the values that bear on it; `None` if all do.
    sections: Option<BTreeSet<String>>,
    used: BTreeSet<Span>,
}

pub(super) struct Installer<'a> {
    pub texts: &'a Texts<'a>,
    pub charts: &'a Charts<'a>,
    pub vocabulary: Vocabulary<'a>,
}

impl Release {
    /// How much of a file of values bears on the cluster.
    pub fn extent_of_values(&self) -> Extent {
        let sections = self.sections.as_ref();
        sections.map_or(Extent::Whole, |keys| Extent::Sections(keys.iter().map(|key| vec![key.clone()]).collect()))
    }
}

impl Installer<'_> {
    pub fn release(&self, layering: &Layering<'_>) -> Release {
        let mut release = Release::default();
        let layers: Vec<&Node> = layering.layers.iter().map(|layer| &layer.values).collect();
        self.install(layering.chart, &layers, 0, &mut release);
        let files = layering.layers.iter().filter(|layer| layer.is_file).map(|layer| layer.values.span.source);
        release.inputs.extend(files.chain(layering.is_of_releases.then_some(layering.file)));
        if release.manifests.text.is_empty() && release.configurations.is_empty() && release.of_operator.is_none() {
            release.inputs.clear();
        }
        let is_dedicated =
            |chart: &Chart<'_>| names_a_service(chart.name.as_bytes()) && self.charts.is_about_patroni(chart);
        release.runs_patroni = !release.inputs.is_empty() || layering.chart.is_some_and(is_dedicated);
        release
    }

    fn install(&self, chart: Option<&Chart<'_>>, layers: &[&Node], depth: usize, release: &mut Release) {
        let defaults = chart.and_then(|chart| chart.defaults(self.texts));
        release.inputs.extend(defaults.iter().map(|defaults| defaults.span.source));
        let is_merged = 1 < usize::from(defaults.is_some()) + layers.len();
        let mut trees = defaults.into_iter().chain(layers.iter().copied().cloned());
        let empty = || Some(values::mapping(Vec::new(), Span::new(chart?.file, 0, 0)));
        let Some(mut values) = trees.next().or_else(empty) else { return };
        trees.for_each(|layer| merge(&mut values, &layer));
        let mut own = values.clone();
        for dependency in chart.iter().flat_map(|chart| &chart.dependencies) {
            let switches = dependency.condition.iter().flat_map(|paths| paths.split(','));
            let mut switches = switches.filter_map(|path| values.at(&Vec::from_iter(path.trim().split('.'))));
            let is_off = switches.next().is_some_and(|switch| switch.value == Value::Bool(false));
            let subchart = self.charts.of_dependency(dependency).filter(|it| self.charts.is_about_patroni(it));
            let subchart = subchart.filter(|_| depth < MAX_SUBCHART_DEPTH && release.values.len() < MAX_SUBCHARTS);
            if subchart.is_some() && !is_off {
                let global = values.get("global").map(|it| values::nested(&["global"], it.span, it.clone()));
                let layers = values.get(&dependency.key).filter(|it| it.as_mapping().is_some()).into_iter();
                self.install(subchart, &Vec::from_iter(layers.chain(&global)), depth + 1, release);
            }
            if let (true, Value::Mapping(own)) = (subchart.is_some() || is_off, &mut own.value) {
                own.remove(&Value::String(dependency.key.as_str().into()));
            }
        }
        let files = chart.map_or(&[][..], |chart| &chart.templates);
        release.templates.extend(files);
        let templates: Vec<&str> = files.iter().map(|file| self.texts.text(*file)).collect();
        let is_setting = |key: &str| self.vocabulary.local.contains(&key) || self.vocabulary.dynamic.contains(&key);
        release.own_keys.extend(references::own_keys(&values, &templates, is_setting));
        let known = release.manifests.text.len();
        chart.into_iter().for_each(|chart| self.follow(chart, &values, release));
        let search =
            Search { texts: self.texts, vocabulary: self.vocabulary, templates: &templates, used: &release.used };
        let misspelt = search.misspelt(&own);
        release.misspelt.extend(misspelt.iter().map(|tree| Writer::document(self.texts, tree)));
        if let Some(chart) = chart {
            self.note_read_values(chart, &values, layers, release);
            // The rule on unknown keys reports those that are a misspelt setting of Patroni.
            let settings = misspelt.iter().filter_map(|tree| tree.at(&["bootstrap", "dcs"])).flat_map(Node::entries);
            let reported = Vec::from_iter(settings.map(|entry| entry.key.span));
            release.unread_keys.retain(|key| !reported.contains(&key.span));
        }
        if !operator::is_likely(&release.manifests.text[known..]) {
            self.search(&own, &templates, is_merged, release);
        }
        release.values.push(values);
    }

    /// Notes which templates and values of a chart bear on the cluster, and which values of the layers nothing reads.
    fn note_read_values(&self, chart: &Chart<'_>, values: &Node, layers: &[&Node], release: &mut Release) {
        let is_dedicated = names_a_service(chart.name.as_bytes());
        let is_of_cluster = |file: &&SourceId| {
            is_dedicated
                || release.inputs.contains(file)
                || names_a_service(&self.texts.path(**file).as_bytes()[chart.folder.len()..])
        };
        let own = Vec::from_iter(chart.templates.iter().filter(is_of_cluster).copied());
        let wanted = ReadValues::of(own.iter().map(|file| self.texts.text(*file)));
        // A value can be a template itself.
        let files_of_values = layers.iter().copied().chain([values]).map(|tree| tree.span.source);
        let read = ReadValues::of(chart.templates.iter().copied().chain(files_of_values).map(|it| self.texts.text(it)));
        let is_of_other_chart = |key: &UnreadKey| {
            let section = key.path.split('.').next();
            section == Some("global") || chart.dependencies.iter().any(|it| Some(it.key.as_str()) == section)
        };
        let unread = layers.iter().flat_map(|layer| read.unread_keys(layer, &wanted, layers));
        release.unread_keys.extend(unread.filter(|key| !is_of_other_chart(key)));
        release.cluster_templates.extend(own);
        // The chart at the top comes last, and its keys are those of the files.
        let named = values.entries().map(values::name).filter(|key| names_a_service(key.as_bytes()));
        let subcharts = chart
            .dependencies
            .iter()
            .filter(|it| self.charts.of_dependency(it).is_some_and(|subchart| self.charts.is_about_patroni(subchart)));
        let others = named.chain(subcharts.map(|it| it.key.as_str()));
        let sections = wanted.sections().filter(|_| !is_dedicated);
        release.sections = sections.map(|read| read.into_iter().chain(others).map(str::to_owned).collect());
    }

    fn follow(&self, chart: &Chart<'_>, values: &Node, release: &mut Release) {
        let context = Context { texts: self.texts, folder: chart.folder, values };
        for file in chart.templates.iter().copied().filter(|file| self.texts.is_yaml(*file)) {
            let followed = references::follow(&context, file).filter(|(traced, _)| is_usable(file, &traced.text));
            let Some((traced, files)) = followed else { continue };
            release.used.extend(traced.origins.iter().map(|(_, span)| *span));
            release.inputs.extend(&files);
            release.templates.extend(files);
            release.manifests.append(traced);
        }
    }

    fn search(&self, values: &Node, templates: &[&str], is_merged: bool, release: &mut Release) {
        if !operator::resources(values).is_empty() {
            // The reader of operators finds values that stand by themselves, but not those in a text.
            let is_in_text = || self.texts.text(values.span.source).contains("values: |");
            release.of_operator = (is_merged || is_in_text()).then(|| Writer::document(self.texts, values));
            return;
        }
        let search = Search { texts: self.texts, vocabulary: self.vocabulary, templates, used: &release.used };
        let found = search.configurations(values);
        release.configurations.extend(found.iter().map(|tree| Writer::document(self.texts, tree)));
    }
}

/// Whether a followed template may configure Patroni, and is YAML although parts of it are unknown.
fn is_usable(file: SourceId, text: &str) -> bool {
    const MARKS: [&str; 7] = ["PATRONI_", "SPILO_", "bootstrap:", "restapi:", "dcs:", "pg_hba:", "data_dir:"];
    let is_relevant = MARKS.iter().any(|mark| text.contains(mark)) || operator::is_likely(text);
    let is_definition = text.contains("kind: CustomResourceDefinition");
    is_relevant && !is_definition && document_ranges(text).all(|range| yaml::parse_as_go(file, &text[range]).is_ok())
}
