//! Releases of Patroni and majors of PostgreSQL that patrolint does not support.

use std::collections::BTreeMap;

use patrolint_model::postgresql::parameter::KNOWN_MAJORS;
use patrolint_model::problem::Label;
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::findings::place;
use crate::functions::Hit;
use crate::functions::Hits;

/// Each release that is judged as another one, with the nodes that run it. Without a running cluster it is the one that the user gave,
/// reported once.
pub(crate) fn unsupported_releases(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let mut nodes: BTreeMap<PatroniVersion, Vec<&str>> = BTreeMap::new();
    match (scene.cluster, subject.configuration) {
        (Some(_), None) => {
            for name in scene.member_names() {
                scene.member_version(name).into_iter().for_each(|version| nodes.entry(version).or_default().push(name));
            }
        }
        (None, Some(file)) if scene.configurations.first().is_some_and(|first| std::ptr::eq(*first, file)) => {
            nodes.extend(scene.patroni.map(|version| (version, Vec::new())));
        }
        _ => {}
    }
    let unsupported = nodes.into_iter().filter(|(version, _)| !version.is_known());
    let hits = unsupported.map(|(version, names)| {
        let span = |name: &&str| place::key(scene, &format!("members/{name}"), &["version"]);
        let labels = names.iter().filter_map(span).map(|span| Label { span, text: String::new() }).collect();
        let names: Vec<String> = names.into_iter().map(str::to_owned).collect();
        let hit = Hit { labels, ..Hit::default() }.with("names", names).with("release", version.to_string());
        hit.with("judged_as", version.judged_as().to_string())
    });
    Ok(hits.collect())
}

/// The major of PostgreSQL if it is newer than all known ones, reported once for a cluster or for the files without one.
pub(crate) fn unknown_major(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let is_first = match (scene.cluster, subject.configuration) {
        (Some(_), None) => true,
        (None, Some(file)) => scene.configurations.first().is_some_and(|first| std::ptr::eq(*first, file)),
        _ => false,
    };
    let server = subject.server().filter(|server| is_first && server.has_unknown_major());
    let hit = server.map(|server| {
        Hit::default()
            .with("major", server.version.to_string())
            .with("newest", KNOWN_MAJORS.end().to_string())
            .with("has_parameters", server.has_known_parameters())
    });
    Ok(Vec::from_iter(hit))
}
