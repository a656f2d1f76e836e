//! Keys that only some releases read, or that have a newer name.

use patrolint_model::config::schema as model;
use patrolint_model::config::schema::{Document, Key, Kind, Standing};
use patrolint_model::config::spot::Spot;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Mapping, Node, Value};
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::facts::missing::MissingFact;
use crate::functions::Hits;
use crate::functions::schema::values::{is_of_type, root};
use crate::functions::{Hit, keys, safety};

/// The releases that read the subject, the deciding one first. Every member reads the dynamic configuration.
fn readers(subject: &Subject<'_>) -> Vec<PatroniVersion> {
    let members = subject.scene.releases().iter().filter(|_| subject.configuration.is_none());
    let mut releases: Vec<PatroniVersion> = members.filter_map(|(_, release)| *release).collect();
    releases.sort_unstable();
    releases.dedup();
    subject.release().into_iter().chain(releases).collect()
}

/// Whether a value asks for no more than a release without the key does.
fn is_default(key: &Key, spot: &Spot<'_>) -> bool {
    // The label of a leader was `master` in the releases that cannot change it.
    !key.path.ends_with("leader_label_value") && safety::is_default(spot.document, &spot.path, &spot.entry.value)
}

/// The older name under which a release reads the same setting.
fn older_name(spot: &Spot<'_>, version: PatroniVersion) -> Option<&'static str> {
    model::names_below(spot.document, spot.section()).into_iter().find(|name| {
        model::find(spot.document, &[spot.section(), &[*name]].concat())
            .is_some_and(|key| key.is_in(version) && matches!(key.standing, Standing::Renamed(to) if to == spot.name()))
    })
}

/// Tags in a member's key that its release publishes, but does not act on.
fn tags_of_other_releases(subject: &Subject<'_>, member: &str) -> Vec<Hit> {
    let scene = subject.scene;
    // The finding is in the node's file if that was read.
    let has_file = scene.configurations.iter().any(|file| file.node.as_deref() == Some(member));
    let Some(version) = scene.member_version(member).filter(|_| !has_file) else { return Vec::new() };
    let tags = scene.key_json(&format!("members/{member}")).and_then(|key| key.get("tags")?.as_mapping());
    let hits = tags.into_iter().flat_map(Mapping::effective).filter_map(|entry| {
        // The leader reads this one: PTL327.
        let path = ["tags", entry.key.as_str().filter(|name| *name != "sync_priority")?];
        let key = model::find(Document::Local, &path).filter(|key| !key.is_in(version))?;
        let hit = Hit::at(entry.key.span, "").with("path", path.join(".")).with_release(version);
        let hit = hit.with("releases", key.releases_text()).with("names", vec![member.to_owned()]);
        let hit = hit.with("is_default", safety::is_default(Document::Local, &path, &entry.value));
        Some(hit.with("gone", "").with("instead", "").with("older", "").with("word", ""))
    });
    hits.collect()
}

/// Keys that the release does not read; without a known release, those that the newest one no longer reads.
pub(crate) fn keys_of_other_releases(subject: &Subject<'_>) -> Hits {
    if let Some(member) = subject.member {
        return Ok(tags_of_other_releases(subject, member));
    }
    let readers = readers(subject);
    let mut hits = Vec::new();
    let mut is_unknown = false;
    keys::visit(subject, &mut |spot| {
        let Some(key) = spot.key.filter(|key| !key.is_in_all()) else { return };
        let version = readers.iter().find(|version| !key.is_in(**version)).or(readers.first()).copied();
        let is_read = |key: &Key| match version {
            Some(version) => key.is_in(version),
            None => key.gone_since().is_none(),
        };
        is_unknown |= version.is_none();
        let is_below_another = model::find(spot.document, spot.section()).is_some_and(|above| !is_read(above));
        let is_empty = key.kind == Kind::Section && !python::truthy(&spot.entry.value.value);
        if is_read(key) || is_below_another || is_empty {
            return;
        }
        let gone = key.gone_since().filter(|gone| version.is_none_or(|version| *gone <= version));
        let instead = match key.standing {
            Standing::Current => String::new(),
            Standing::Deprecated(instead) => instead.to_owned(),
            Standing::Renamed(to) => format!("write {to}"),
        };
        // What a removed section would have made: `bootstrap.users`.
        let names: Vec<String> = match &spot.entry.value.value {
            Value::Mapping(mapping) if key.kind == Kind::Section => {
                let source = subject.scene.snapshot.sources.get(spot.entry.key.span.source);
                let keys = mapping
                    .effective()
                    .map(|entry| &entry.key)
                    .filter(|key| !source.is_filled_in(key.span.start, key.span.end));
                keys.map(|key| python::str(&key.value)).collect()
            }
            _ => Vec::new(),
        };
        let hit = Hit::at(spot.entry.key.span, "").with("path", spot.shown()).with("names", names);
        let hit = match version {
            Some(version) => hit.with_release(version),
            None => hit.with("version", ""),
        };
        let hit = hit.with("gone", gone.map(|gone| gone.to_string()).unwrap_or_default()).with("instead", instead);
        let older = version.and_then(|version| older_name(spot, version));
        // The older name beside it does the work.
        let is_set_twice = older.and_then(|name| twin(subject, spot, name)).is_some_and(|it| *it == spot.entry.value);
        let hit =
            hit.with("older", older.unwrap_or_default()).with("is_default", is_set_twice || is_default(key, spot));
        let hit = hit.with("word", keys::word(&spot.entry.value).unwrap_or_default());
        hits.push(hit.with("releases", key.releases_text()));
    });
    if is_unknown && hits.is_empty() { Err(vec![MissingFact::release()]) } else { Ok(hits) }
}

/// Keys that have another name now, or will go.
pub(crate) fn deprecated_keys(subject: &Subject<'_>) -> Hits {
    let readers = readers(subject);
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        let is_read = |key: &&Key| match subject.release() {
            Some(version) => key.is_in(version),
            None => key.gone_since().is_none(),
        };
        let Some(key) = spot.key.filter(is_read) else { return };
        // The copy in the DCS is the one in effect, and has its own finding.
        let stored = subject.scene.dynamic().and_then(|dynamic| dynamic.node.at(&spot.path));
        if !spot.prefix.is_empty() && stored.is_some() {
            return;
        }
        let gone = key.gone_since().map(|gone| gone.to_string()).unwrap_or_default();
        let hit = || Hit::at(spot.entry.key.span, "").with("path", spot.shown()).with("gone", gone.clone());
        match key.standing {
            Standing::Current => {}
            Standing::Deprecated(instead) => hits.push(hit().with("instead", instead).with("renamed", false)),
            Standing::Renamed(to) => {
                let name = to.rsplit('.').next().unwrap_or(to);
                let newer = model::find(spot.document, &[spot.section(), &[name]].concat());
                if newer.is_some_and(|newer| readers.iter().any(|version| !newer.is_in(*version))) {
                    return;
                }
                let twin = twin(subject, spot, name);
                let differs = twin
                    .is_some_and(|twin| twin != &spot.entry.value && subject.has_both(spot.entry.key.span, twin.span));
                let instead = to.replace("etcd|etcd3", spot.path.first().copied().unwrap_or_default());
                // Another section, or a value of another form, is more than a new name.
                let is_name_alone = instead == [spot.section(), &[name]].concat().join(".")
                    && newer.is_some_and(|newer| is_of_type(&newer.kind, &spot.entry.value));
                let name = if is_name_alone && twin.is_none() { name } else { "" };
                let hit = hit().with("instead", instead).with("renamed", true).with("differs", differs);
                let hit = hit
                    .with("has_twin", twin.is_some())
                    .with("word", keys::word(&spot.entry.value).unwrap_or_default());
                hits.push(hit.with("name", name).with("is_certain", subject.release().is_some()));
            }
        }
    });
    Ok(hits)
}

/// The value of the newer name beside an older one.
fn twin<'a>(subject: &Subject<'a>, spot: &Spot<'_>, name: &str) -> Option<&'a Node> {
    root(subject, spot.document)?.at(spot.section())?.get(name)
}
