//! Finds the ways in which charts are installed: which values are laid over which.

use std::collections::BTreeSet;

use patrolint_formats::deployment::{PREFIX, operator};
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;

use crate::charts::chart::{Chart, Charts};
use crate::charts::texts::{Texts, joined, joined_folder, mentions_patroni};
use crate::charts::values::{items, name, nested, text_at};

/// Words in the name of a values file that all environments beside it share.
const SHARED: [&str; 4] = ["base", "common", "global", "shared"];

const DYNAMIC: [&str; 3] = ["patroni", "bootstrap", "dcs"];

/// One installation of a chart.
pub(super) struct Layering<'a> {
    /// `None`: the chart is in another repository.
    pub chart: Option<&'a Chart<'a>>,
    /// What is laid over the chart's defaults; later layers win.
    pub layers: Vec<Layer>,
    /// The file that distinguishes it from the others.
    pub file: SourceId,
    /// Whether that file holds releases, and nothing else that is to be judged.
    pub is_of_releases: bool,
}

pub(super) struct Layer {
    pub values: Node,
    /// Whether its file is a values file of Helm and nothing else.
    pub is_file: bool,
}

/// All layerings that may configure Patroni.
pub(super) fn layerings<'a>(texts: &'a Texts<'a>, charts: &'a Charts<'a>) -> impl Iterator<Item = Layering<'a>> {
    let own = charts.0.values().filter(|it| !it.is_subchart && !it.is_library && charts.is_about_patroni(it));
    let finder = Finder { texts, charts, candidates: own.map(|chart| (chart, chart.defaults(texts))).collect() };
    let files = move || texts.below("").filter(|file| texts.is_yaml(*file));
    let releases: Vec<Layering<'a>> = files().flat_map(|file| finder.releases(file)).collect();
    // A release states the order of its files, so that none of them is guessed at.
    let listed = releases.iter().flat_map(|release| &release.layers).map(|layer| layer.values.span.source);
    let listed: BTreeSet<SourceId> = listed.collect();
    let alone = |(chart, _): &(&'a Chart<'a>, _)| Layering {
        chart: Some(*chart),
        layers: Vec::new(),
        file: chart.file,
        is_of_releases: false,
    };
    let defaults: Vec<Layering<'a>> = finder.candidates.iter().map(alone).collect();
    let others = files().filter(move |file| !listed.contains(file)).filter_map(move |file| finder.of_file(file));
    defaults.into_iter().chain(releases).chain(others)
}

struct Finder<'a> {
    texts: &'a Texts<'a>,
    charts: &'a Charts<'a>,
    /// The charts that may configure Patroni, with their defaults.
    candidates: Vec<(&'a Chart<'a>, Option<Node>)>,
}

impl<'a> Finder<'a> {
    /// A values file, over those that its folder shares.
    fn of_file(&self, file: SourceId) -> Option<Layering<'a>> {
        let (folder, own_name) = self.texts.folder_and_name(file);
        let text = self.texts.text(file);
        let around = self.charts.around(folder);
        let inner = around.map_or(folder, |chart| &folder[chart.folder.len()..]);
        let is_of_chart = ["templates/", "crds/"].iter().any(|own| inner.starts_with(own))
            || inner.is_empty() && matches!(own_name, "Chart.yaml" | "values.yaml" | "values.schema.yaml");
        let is_named = own_name.contains("values") || folder.ends_with("values/");
        // Puppet's data has keys such as `patroni::scope`.
        let has_section = || text.lines().any(|line| line.starts_with("patroni:") && !line.starts_with("patroni::"));
        let is_beside = around.is_some_and(|chart| self.charts.is_about_patroni(chart));
        let is_likely =
            is_beside || is_named && (!self.candidates.is_empty() || mentions_patroni(text)) || has_section();
        (is_likely && !(around.is_some() && is_of_chart)).then_some(())?;
        let values =
            self.texts.mapping(file).filter(|it| it.get("kind").is_none() || it.get("apiVersion").is_none())?;
        let chart = match around {
            Some(chart) if is_named || self.fit(chart, &values).is_some() => Some(chart),
            Some(_) => None,
            None if is_named => self.chart_for(file, &values),
            None => None,
        };
        (chart.is_some_and(|it| self.charts.is_about_patroni(it)) || mentions_patroni(text)).then_some(())?;
        if chart.is_none() && !is_named {
            // These may be the variables of any tool, so only the part that has one meaning everywhere is read.
            let dynamic = values.at(&DYNAMIC)?;
            let values = nested(&DYNAMIC, dynamic.entries().next()?.key.span, dynamic.clone());
            return Some(Layering {
                chart,
                layers: vec![Layer { values, is_file: false }],
                file,
                is_of_releases: false,
            });
        }
        let shared = self.shared(file, around.is_some() && inner.is_empty()).filter(|_| is_named);
        let mut layers: Vec<Layer> = shared.filter_map(|file| self.layer(file)).collect();
        layers.push(Layer { values, is_file: true });
        Some(Layering { chart, layers, file, is_of_releases: false })
    }

    /// The files beside this one that all environments share, the most general one first.
    fn shared(&self, file: SourceId, is_beside_defaults: bool) -> impl Iterator<Item = SourceId> {
        let (folder, _) = self.texts.folder_and_name(file);
        let of_word = |word| [format!("values-{word}"), format!("values.{word}"), format!("{word}-values"), word];
        let stems = (!is_beside_defaults).then(|| "values".to_owned()).into_iter();
        let stems = stems.chain(SHARED.into_iter().map(str::to_owned).flat_map(of_word));
        let paths = stems.flat_map(move |stem| ["yaml", "yml"].map(|extension| format!("{folder}{stem}.{extension}")));
        paths.filter_map(|path| self.texts.find(&path)).take_while(move |shared| *shared != file)
    }

    /// The chart that a values file outside of all charts is for, if only one fits it best.
    fn chart_for(&self, file: SourceId, values: &Node) -> Option<&'a Chart<'a>> {
        let path = self.texts.path(file);
        // Any chart has `image` and `replicaCount`, so that the keys alone prove nothing.
        let is_meant = |chart: &Chart<'_>| {
            self.charts.0.len() == 1 || path.contains(&chart.name) || mentions_patroni(self.texts.text(file))
        };
        let candidates = self.candidates.iter().map(|(chart, _)| *chart).filter(|chart| is_meant(chart));
        let fit = |chart: &'a Chart<'a>| Some(((self.fit(chart, values)?, path.contains(&chart.name)), chart));
        let mut fits: Vec<_> = candidates.filter_map(fit).collect();
        fits.sort_by_key(|(fit, _)| *fit);
        let (best, chart) = fits.pop()?;
        fits.last().is_none_or(|(second, _)| *second < best).then_some(chart)
    }

    /// How many keys of the first two levels the chart has, too; `None`: it lacks more than a third of those at the top.
    fn fit(&self, chart: &Chart<'_>, values: &Node) -> Option<usize> {
        let (_, defaults) = self.candidates.iter().find(|(known, _)| known.file == chart.file)?;
        let (mut top, mut below) = (0, 0);
        for entry in values.entries() {
            let default = defaults.as_ref().and_then(|defaults| defaults.get(name(entry)));
            top += usize::from(default.is_some() || chart.dependencies.iter().any(|it| it.key == name(entry)));
            below += entry.value.entries().filter_map(|inner| default?.get(name(inner))).count();
        }
        (0 < top && 2 * values.entries().count() <= 3 * top).then_some(top + below)
    }

    fn layer(&self, file: SourceId) -> Option<Layer> {
        Some(Layer { values: self.texts.mapping(file)?, is_file: true })
    }

    /// Values that stand in a resource, as a mapping or as a text.
    fn inline(&self, node: Option<&Node>) -> Option<Layer> {
        let values = node.and_then(|node| self.texts.embedded(node)).or_else(|| node.cloned())?;
        values.as_mapping().is_some().then_some(Layer { values, is_file: false })
    }

    /// The releases that a file describes for Flux, Argo CD, K3s or Kustomize.
    fn releases(&self, file: SourceId) -> Vec<Layering<'a>> {
        const MARKS: [&str; 4] = ["kind: HelmRelease", "kind: HelmChart", "argoproj.io/", "helmCharts:"];
        let text = self.texts.text(file);
        let is_likely = MARKS.iter().any(|mark| text.contains(mark))
            && (!self.candidates.is_empty() || mentions_patroni(text) || text.contains("valueFiles:"));
        let mut found = Vec::new();
        let documents = is_likely.then(|| self.texts.documents(file)).flatten().unwrap_or_default();
        let is_release =
            |it| text_at(it, &["kind"]).is_some_and(|kind| kind.starts_with("Helm") || kind.starts_with("Application"));
        // The names of variables, and the values of operators, are judged where they stand.
        let is_of_releases = is_likely
            && documents.iter().all(is_release)
            && !text.contains(PREFIX)
            && !operator::are_likely_values(text);
        for document in &documents {
            let spec = document.at(&["spec", "template", "spec"]).or_else(|| document.get("spec")).unwrap_or(document);
            match text_at(document, &["kind"]) {
                Some("HelmRelease") => {
                    let chart = text_at(spec, &["chart", "spec", "chart"]).and_then(|it| self.chart_at(file, it));
                    let listed = spec.at(&["chart", "spec"]).map_or(&[][..], |spec| items(spec, "valuesFiles"));
                    let files = listed.iter().filter_map(|path| self.layer(self.file_at(file, path.as_str()?)?));
                    found.push((chart, files.chain(self.inline(spec.get("values"))).collect()));
                }
                Some("HelmChart") => found.push((None, Vec::from_iter(self.inline(spec.get("valuesContent"))))),
                Some("Application" | "ApplicationSet") => {
                    let sources = spec.get("source").into_iter().chain(items(spec, "sources"));
                    found.extend(sources.filter_map(|source| self.of_argo(file, source)));
                }
                _ => found.extend(items(document, "helmCharts").iter().map(|it| (None, self.of_kustomize(file, it)))),
            }
        }
        let is_relevant = |(chart, layers): &(Option<&Chart<'_>>, Vec<Layer>)| {
            let mentions = |layer: &Layer| mentions_patroni(self.texts.text(layer.values.span.source));
            !layers.is_empty()
                && (chart.is_some_and(|it| self.charts.is_about_patroni(it)) || layers.iter().any(mentions))
        };
        found
            .into_iter()
            .filter(is_relevant)
            .map(|(chart, layers)| Layering { chart, layers, file, is_of_releases })
            .collect()
    }

    /// Source: Argo CD, "Helm Value Precedence".
    fn of_argo(&self, file: SourceId, source: &Node) -> Option<(Option<&'a Chart<'a>>, Vec<Layer>)> {
        let helm = source.get("helm")?;
        let chart = text_at(source, &["path"]).and_then(|path| self.chart_at(file, path));
        let listed = |path: &str| match path.strip_prefix('$') {
            Some(of_reference) => self.file_at(file, of_reference.split_once('/')?.1),
            None => self.texts.find(&joined(chart?.folder, path)?),
        };
        let files = items(helm, "valueFiles").iter().filter_map(|path| self.layer(listed(path.as_str()?)?));
        let inline = self.inline(helm.get("valuesObject").or_else(|| helm.get("values")));
        let parameters = items(helm, "parameters").iter().filter_map(|parameter| {
            let (key, value) = (parameter.get("name")?, parameter.get("value")?);
            let route: Vec<&str> = key.as_str().filter(|key| !key.contains(['[', '\\']))?.split('.').take(16).collect();
            let typed = self.texts.embedded(value).filter(|it| it.as_mapping().is_none());
            Some(Layer { values: nested(&route, key.span, typed.unwrap_or_else(|| value.clone())), is_file: false })
        });
        Some((chart, files.chain(inline).chain(parameters).collect()))
    }

    fn of_kustomize(&self, file: SourceId, chart: &Node) -> Vec<Layer> {
        let (folder, _) = self.texts.folder_and_name(file);
        let layer = |path: &Node| self.layer(self.texts.find(&joined(folder, path.as_str()?)?)?);
        let first = chart.get("valuesFile").and_then(layer).into_iter().chain(self.inline(chart.get("valuesInline")));
        first.chain(items(chart, "additionalValuesFiles").iter().filter_map(layer)).collect()
    }

    fn chart_at(&self, file: SourceId, path: &str) -> Option<&'a Chart<'a>> {
        self.roots(file).find_map(|root| self.charts.0.get(joined_folder(root, path)?.as_str()))
    }

    fn file_at(&self, file: SourceId, path: &str) -> Option<SourceId> {
        self.roots(file).find_map(|root| self.texts.find(&joined(root, path)?))
    }

    /// Paths in a release begin at the top of the repository, which is one of the folders above the file.
    fn roots(&self, file: SourceId) -> impl Iterator<Item = &'a str> + use<'a> {
        let (folder, _) = self.texts.folder_and_name(file);
        [0].into_iter().chain(folder.match_indices('/').map(|(slash, _)| slash + 1)).map(|end| &folder[..end])
    }
}
