//! Finds the findings on a dynamic value that no node uses, because each one sets its own.

use std::collections::{HashMap, HashSet};

use patrolint_evidence::snapshot::LocalConfiguration;
use patrolint_model::config::effective::{Layer, Origin};
use patrolint_model::problem::Problem;
use patrolint_model::syntax::tree::{Entry, Node, Span};
use patrolint_model::traits::Trait;

use crate::facts::{Scene, Subject, bootstrap};

/// Which settings every node of a scene overrides, as far as they were asked for.
#[derive(Default)]
pub(crate) struct LocalOverrides<'a>(HashMap<Vec<&'a str>, bool>);

impl<'a> LocalOverrides<'a> {
    /// Marks the findings on the effect of such a setting.
    pub fn mark(&mut self, findings: &mut [Problem], subject: &Subject<'a>) {
        for found in findings.iter_mut().filter(|found| found.has(Trait::EffectOfValue)) {
            let mut dynamics = subject.dynamic.into_iter().chain(subject.configuration.and_then(bootstrap));
            let Some(path) = found.span().and_then(|span| dynamics.find_map(|it| setting_at(it.node, span))) else {
                continue;
            };
            found.is_overridden = *self.0.entry(path).or_insert_with_key(|path| {
                let scene = subject.scene;
                has_all_nodes(scene) && scene.configurations.iter().all(|node| overrides(scene, node, path))
            });
        }
    }
}

/// The path of the setting at this place of a dynamic configuration. A node can override only those below `postgresql`.
fn setting_at(dynamic: &Node, place: Span) -> Option<Vec<&str>> {
    let setting = entry_at(dynamic.get("postgresql")?, place)?;
    match setting.key.as_str()? {
        "parameters" => Some(vec!["postgresql", "parameters", entry_at(&setting.value, place)?.key.as_str()?]),
        name => Some(vec!["postgresql", name]),
    }
}

fn entry_at(section: &Node, place: Span) -> Option<&Entry> {
    let contains = |span: Span| span.source == place.source && (span.start..span.end).contains(&place.start);
    section.as_mapping()?.effective().find(|entry| contains(entry.key.span) || contains(entry.value.span))
}

/// A member whose file is not in the input may still use the dynamic value.
fn has_all_nodes(scene: &Scene<'_>) -> bool {
    let members = scene.cluster.map(|cluster| cluster.member_names()).unwrap_or_default();
    if members.is_empty() {
        // `/config` is that of a running cluster, whose members are not known here.
        return scene.dynamic().is_none() && !scene.configurations.is_empty();
    }
    let nodes: HashSet<&str> = scene.configurations.iter().filter_map(|file| file.node.as_deref()).collect();
    members.iter().all(|member| nodes.contains(member))
}

/// The effective configuration knows which parameters Patroni takes only from the dynamic one.
fn overrides(scene: &Scene<'_>, node: &LocalConfiguration, path: &[&str]) -> bool {
    let Some(Ok(effective)) = scene.effective(node) else { return false };
    let Some(setting) = effective.settings.at(path).filter(|setting| !setting.is_null()) else { return false };
    let Origin::Written { layer, span } = &setting.origin else { return false };
    // A value under an unknown condition of a template may be absent.
    matches!(layer, Layer::File | Layer::Environment(_) | Layer::ConfigurationVariable)
        && scene.snapshot.sources.get(span.source).condition(span.start).is_none()
}
