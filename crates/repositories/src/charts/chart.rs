//! The Helm charts of a repository, and their subcharts.

use std::collections::BTreeMap;

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;

use crate::charts::texts::{Texts, joined_folder, mentions_patroni};
use crate::charts::values::{items, text_at};

/// How deep subcharts are followed. Dependencies on local folders can form a circle.
pub(super) const MAX_SUBCHART_DEPTH: usize = 4;

pub(super) struct Chart<'a> {
    /// With its final slash.
    pub folder: &'a str,
    /// `Chart.yaml`
    pub file: SourceId,
    pub name: String,
    pub templates: Vec<SourceId>,
    pub dependencies: Vec<Dependency>,
    /// Whether it lies in `charts/` of another chart, and is installed only with that one.
    pub is_subchart: bool,
    pub is_library: bool,
    mentions_patroni: bool,
}

pub(super) struct Dependency {
    /// The key of its values in those of the parent.
    pub key: String,
    /// Its folder, if it is in the repository.
    pub folder: Option<String>,
    /// The dotted path of the value that turns it on and off.
    pub condition: Option<String>,
}

/// Charts by their folders.
pub(super) struct Charts<'a>(pub BTreeMap<&'a str, Chart<'a>>);

impl<'a> Charts<'a> {
    pub fn of(texts: &Texts<'a>) -> Self {
        let files = texts.below("").filter(|file| texts.folder_and_name(*file).1 == "Chart.yaml");
        let mut charts: BTreeMap<&str, Chart<'_>> =
            files.filter_map(|file| Chart::of(texts, file)).map(|chart| (chart.folder, chart)).collect();
        let folders: Vec<(&str, String)> = charts.values().map(|chart| (chart.folder, chart.name.clone())).collect();
        for (folder, name) in folders {
            let above = folder.trim_end_matches('/').rsplit_once('/').and_then(|(it, _)| it.strip_suffix("charts"));
            let Some(parent) = above.and_then(|above| charts.get_mut(above)) else { continue };
            let description = texts.mapping(parent.file);
            let declared = description.iter().flat_map(|description| items(description, "dependencies"));
            let declared = declared.filter(|it| text_at(it, &["name"]) == Some(&name));
            let mut keys: Vec<&str> = declared.map(|it| text_at(it, &["alias"]).unwrap_or(&name)).collect();
            if keys.is_empty() {
                parent.dependencies.push(Dependency { key: name.clone(), folder: None, condition: None });
                keys.push(&name);
            }
            for dependency in parent.dependencies.iter_mut().filter(|it| keys.contains(&it.key.as_str())) {
                dependency.folder = Some(folder.to_owned());
            }
            charts.entry(folder).and_modify(|chart| chart.is_subchart = true);
        }
        Self(charts)
    }

    /// The innermost chart that a folder belongs to.
    pub fn around(&self, folder: &str) -> Option<&Chart<'a>> {
        let ends = folder.rmatch_indices('/').map(|(slash, _)| slash + 1).chain([0]);
        ends.into_iter().find_map(|end| self.0.get(&folder[..end]))
    }

    pub fn of_dependency(&self, dependency: &Dependency) -> Option<&Chart<'a>> {
        self.0.get(dependency.folder.as_deref()?)
    }

    /// Whether a chart, or one that it depends on, may configure Patroni.
    pub fn is_about_patroni(&self, chart: &Chart<'a>) -> bool {
        let mut level = BTreeMap::from([(chart.folder, chart)]);
        for _ in 0..MAX_SUBCHART_DEPTH {
            if level.values().any(|chart| chart.mentions_patroni) {
                return true;
            }
            let below = level.values().flat_map(|chart| &chart.dependencies).filter_map(|it| self.of_dependency(it));
            level = below.map(|chart| (chart.folder, chart)).collect();
        }
        false
    }
}

impl<'a> Chart<'a> {
    fn of(texts: &Texts<'a>, file: SourceId) -> Option<Self> {
        let (folder, _) = texts.folder_and_name(file);
        let description = texts.mapping(file)?;
        let templates: Vec<SourceId> = texts.below(&format!("{folder}templates/")).collect();
        let dependency = |node: &Node| {
            let local = text_at(node, &["repository"]).and_then(|it| it.strip_prefix("file://"));
            Some(Dependency {
                key: text_at(node, &["alias"]).or_else(|| text_at(node, &["name"]))?.to_owned(),
                folder: local.and_then(|path| joined_folder(folder, path)),
                condition: text_at(node, &["condition"]).map(str::to_owned),
            })
        };
        let own = templates.iter().copied().chain([file]).chain(texts.find(&format!("{folder}values.yaml")));
        Some(Self {
            folder,
            file,
            name: text_at(&description, &["name"])?.to_owned(),
            dependencies: items(&description, "dependencies").iter().filter_map(dependency).collect(),
            is_subchart: false,
            is_library: text_at(&description, &["type"]) == Some("library"),
            mentions_patroni: own.into_iter().any(|file| mentions_patroni(texts.text(file))),
            templates,
        })
    }

    /// The content of `values.yaml`.
    pub fn defaults(&self, texts: &Texts<'_>) -> Option<Node> {
        texts.mapping(texts.find(&format!("{}values.yaml", self.folder))?)
    }
}
