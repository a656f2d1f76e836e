//! The variables of a daemon's environment: what Patroni makes of them, and what it leaves aside without a word.

use std::collections::BTreeSet;

use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::bounds::max_findings;
use patrolint_model::config::effective::{Because, Environment, Layer, Origin, Setting, Unused, Variable};
use patrolint_model::config::schema as model;
use patrolint_model::config::schema::{Document, Environment as Name, Key};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Style};
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::{Hit, UNFORGIVING_RELEASE, safety, shown};

/// What the name of a variable stands for.
enum Meaning {
    /// A key that the release reads from it.
    Read,
    /// A key that other releases read from it.
    OfOtherReleases(&'static Key),
    /// A role that releases before 4.0.0 create with a new cluster.
    Role,
    /// No release reads the variable.
    Unknown,
}

/// Variables with Patroni's prefix that no release reads, with the name or the setting that is probably meant.
pub(crate) fn unknown_variables(subject: &Subject<'_>) -> Hits {
    if subject.configuration.is_none() {
        return Ok(misspelt_variables(subject));
    }
    let Some(node) = node(subject).filter(is_whole) else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    for variable in node.environment.into_iter().flat_map(|environment| environment.variables()) {
        // Later ones are only counted.
        let name = (hits.len() < max_findings(1)).then_some(variable.name.as_str());
        let nearest = name.and_then(nearest);
        let is_unknown = match meaning(&variable.name, node.version) {
            Meaning::Unknown => true,
            Meaning::Role => nearest.is_some(),
            Meaning::Read | Meaning::OfOtherReleases(_) => false,
        };
        if is_unknown {
            let (path, is_dynamic) = name.and_then(setting).unwrap_or_default();
            let effect = nearest.as_deref().and_then(|meant| lost_with(subject, meant)).unwrap_or_default();
            let hit = Hit::at(variable.span, "")
                .with("name", variable.name.clone())
                .with("path", path)
                .with("effect", effect)
                .with_newer_release(subject);
            hits.push(hit.with("is_dynamic", is_dynamic).with("nearest", nearest.unwrap_or_default()));
        }
    }
    Ok(hits)
}

/// Those in definitions of containers that are like another one. The rest may be variables of an image.
fn misspelt_variables(subject: &Subject<'_>) -> Vec<Hit> {
    let snapshot = subject.scene.snapshot;
    let hit = |(span, beside): (&Span, &Vec<Span>)| {
        let name = snapshot.sources.get(span.source).slice(span.start, span.end);
        let is_unknown = matches!(meaning(name, PatroniVersion::newest()), Meaning::Unknown | Meaning::Role);
        let nearest = nearest(name).filter(|_| is_unknown)?;
        // A script may put the value into a configuration under this name. Then each configuration has the setting.
        let path = model::path_of_variable(&nearest).map(|(_, path)| path).unwrap_or_default();
        let documents = || snapshot.configurations.iter().take(MAX_SEARCHED).filter_map(|file| file.document.as_ref());
        let is_set = match documents().next() {
            Some(_) => documents().all(|document| document.at(&path).is_some()),
            None => beside
                .iter()
                .take(MAX_SEARCHED)
                .any(|it| snapshot.sources.get(it.source).reads(&(it.start..it.end), &nearest)),
        };
        let effect = lost_with(subject, &nearest).filter(|_| !is_set).unwrap_or_default();
        let hit = Hit::at(*span, "").with("name", name).with("path", "").with("is_dynamic", false);
        Some(hit.with("nearest", nearest).with("effect", effect).with_newer_release(subject))
    };
    snapshot.containers.iter().flat_map(|names| names.iter().map(move |name| (name, names))).filter_map(hit).collect()
}

/// So many variables or configurations are searched for one setting.
const MAX_SEARCHED: usize = 1000;

/// What happens because the variable that was meant is not set, if it is one of a safety feature.
fn lost_with(subject: &Subject<'_>, meant: &str) -> Option<&'static str> {
    safety::lost_setting(subject, Document::Local, &model::path_of_variable(meant)?.1)
}

/// Whether a container of the input sets a variable. Which file it starts Patroni with is not always known.
pub(super) fn is_set_in_a_container(subject: &Subject<'_>, variable: &str) -> bool {
    let snapshot = subject.scene.snapshot;
    let mut names = snapshot.containers.iter().flatten().take(MAX_SEARCHED);
    names.any(|name| snapshot.sources.get(name.source).reads(&(name.start..name.end), variable))
}

/// Variables of Patroni that have no effect.
pub(crate) fn variables_without_effect(subject: &Subject<'_>) -> Hits {
    let Some(node) = node(subject).filter(is_whole) else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    let hit = |span: Span, name: &str, reason: String| Hit::at(span, "").with("name", name).with("reason", reason);
    for variable in node.environment.into_iter().flat_map(|environment| environment.variables()) {
        let reason = match meaning(&variable.name, node.version) {
            Meaning::OfOtherReleases(key) => {
                format!(
                    "Patroni {} does not read it; it is read {}",
                    node.version.judged_as(),
                    key.variable_releases_text()
                )
            }
            Meaning::Role if nearest(&variable.name).is_none() => {
                let creates = Behaviours::of(node.version).has(Behaviour::EnvironmentMakesUsers);
                match (creates, variable.name.ends_with("_OPTIONS")) {
                    (false, _) => "Patroni creates no roles since 4.0.0".to_owned(),
                    (true, true) if password_of(variable, &node).is_none() => {
                        "the role has no PATRONI_<role>_PASSWORD".to_owned()
                    }
                    (true, _) => continue,
                }
            }
            _ => continue,
        };
        hits.push(hit(variable.span, &variable.name, reason));
    }
    for (span, name, unused) in unused(&node) {
        let reason = match &unused.because {
            Because::RenamedVariable(newer) => format!("{newer} is set as well"),
            Because::FileGiven => "Patroni is started with a configuration file".to_owned(),
            Because::VariableGiven => "PATRONI_CONFIGURATION is the whole configuration".to_owned(),
            _ => continue,
        };
        hits.push(hit(span, name, reason));
    }
    Ok(hits)
}

/// Credentials of etcd that do not count, since no other variable is about etcd.
///
/// Source: patroni/config.py, `Config._build_environment_configuration`, 2.0.0 to 4.1.5.
pub(crate) fn lonely_credentials(subject: &Subject<'_>) -> Hits {
    let Some(mut node) = node(subject) else { return Ok(Vec::new()) };
    if !node.is_version_told && subject.release().is_none() {
        node.version = UNFORGIVING_RELEASE;
    }
    let mut hits = Vec::new();
    for (span, name, unused) in unused(&node) {
        let key = model::key_of_variable(name).filter(|key| key.environment == Name::Beside);
        if let (Because::UnknownVariable, Some(_)) = (&unused.because, key) {
            let section = if name.starts_with("PATRONI_ETCD3_") { "etcd3" } else { "etcd" };
            let has_others =
                node.effective().is_ok_and(|effective| effective.settings.at(&[section, "username"]).is_some());
            hits.push(Hit::at(span, "").with("name", name).with("section", section).with("has_others", has_others));
        }
    }
    Ok(hits)
}

/// Variables whose text is no value of their setting.
pub(crate) fn unparsable_variables(subject: &Subject<'_>) -> Hits {
    let Some(node) = node(subject) else { return Ok(Vec::new()) };
    let unparsable = unused(&node).into_iter().filter(|(_, _, unused)| {
        // An empty variable counts as none.
        unused.because == Because::Unparsable && unused.setting.is_truthy()
    });
    let hits = unparsable.map(|(span, name, unused)| {
        let suffix = name.strip_prefix("PATRONI_").and_then(|rest| rest.split_once('_')).map(|(_, suffix)| suffix);
        let of_any = || model::key_of_any_section(suffix?, node.version);
        let expected = model::key_of_variable(name).or_else(of_any).map(|key| key.kind.expected()).unwrap_or_default();
        let hit = Hit::at(span, "").with("name", name).with("expected", expected).with("value", told(&unused.setting));
        hit.with("is_citus_group", name == "PATRONI_CITUS_GROUP")
    });
    Ok(hits.collect())
}

/// Empty variables of settings that a file holds: they do not clear them.
pub(crate) fn empty_variables(subject: &Subject<'_>) -> Hits {
    let (Some(node), Some(document)) = (node(subject), subject.configuration.and_then(|file| file.document.as_ref()))
    else {
        return Ok(Vec::new());
    };
    let mut hits = Vec::new();
    for variable in node.environment.into_iter().flat_map(|environment| environment.variables()) {
        let Some((_, path)) = model::path_of_variable(&variable.name) else { continue };
        if variable.is_empty() && document.at(&path).is_some_and(|node| node.span != variable.span) {
            // What stands there is nothing; the character before it is the `=` or a blank.
            let start = variable.span.start.saturating_sub(usize::from(variable.span.start == variable.span.end));
            let span = Span { start, ..variable.span };
            hits.push(Hit::at(span, "").with("name", variable.name.clone()).with("path", path.join(".")));
        }
    }
    Ok(hits)
}

/// The node whose environment is known.
fn node<'a>(subject: &Subject<'a>) -> Option<NodeConfiguration<'a>> {
    let configuration = subject.configuration.filter(|configuration| configuration.environment.is_some())?;
    Some(NodeConfiguration::new(subject.scene.snapshot, configuration, subject.scene.given))
}

/// Whether Patroni alone reads the variables: an image may have a use for those that Patroni ignores.
fn is_whole(node: &NodeConfiguration<'_>) -> bool {
    node.environment.is_some_and(Environment::is_whole)
}

/// What is written in variables and not used, with the place and the name of each.
fn unused<'a>(node: &NodeConfiguration<'a>) -> Vec<(Span, &'a str, Unused)> {
    let Ok(effective) = node.effective() else { return Vec::new() };
    let of_variable = |unused: Unused| {
        let name = match (&unused.setting.origin, unused.path.as_slice()) {
            (Origin::Written { layer: Layer::Environment(name), .. }, _) => name.clone(),
            (_, [name]) => name.clone(),
            _ => return None,
        };
        let variable = node.environment?.find(&name)?;
        Some((variable.span, variable.name.as_str(), unused))
    };
    effective.unused.into_iter().filter_map(of_variable).collect()
}

fn meaning(name: &str, version: PatroniVersion) -> Meaning {
    let Some(rest) = name.strip_prefix("PATRONI_") else { return Meaning::Read };
    if rest == "CONFIGURATION" || model::OLDER_VARIABLES.iter().any(|(older, _)| *older == name) {
        return Meaning::Read;
    }
    if let Some(key) = model::key_of_variable(name) {
        return if key.variable_is_in(version) { Meaning::Read } else { Meaning::OfOtherReleases(key) };
    }
    if sets_a_known_key(rest, version) {
        return Meaning::Read;
    }
    let is_role = |suffix| rest.strip_suffix(suffix).is_some_and(|role: &str| !role.is_empty());
    match is_role("_PASSWORD") || is_role("_OPTIONS") {
        true => Meaning::Role,
        false => Meaning::Unknown,
    }
}

/// Whether a variable named after a section of any name sets a key that is read there.
fn sets_a_known_key(rest: &str, version: PatroniVersion) -> bool {
    let Some((section, suffix)) = rest.split_once('_') else { return false };
    let path = [section.to_lowercase(), suffix.to_lowercase()];
    model::key_of_any_section(suffix, version).is_some()
        && model::find(Document::Local, &[&path[0], &path[1]]).is_some_and(|key| !key.path.ends_with(".*"))
}

/// The variable with the password of the role whose options a variable holds.
fn password_of<'a>(options: &Variable, node: &NodeConfiguration<'a>) -> Option<&'a Variable> {
    let password = format!("{}_PASSWORD", options.name.strip_suffix("_OPTIONS")?);
    node.environment?.find(&password)
}

/// The setting that a variable's name spells, which has no variable, and whether it is one of the dynamic configuration.
fn setting(name: &str) -> Option<(String, bool)> {
    let words = name.strip_prefix("PATRONI_")?.to_lowercase();
    let spelt = |document| {
        let mut paths = model::keys_of(document).flat_map(Key::expansions);
        paths.find(|path| path.join("_") == words).map(|path| path.join("."))
    };
    let local = spelt(Document::Local).map(|path| (path, false));
    local.or_else(|| spelt(Document::Dynamic).map(|path| (path, true)))
}

/// So many variables that begin with a name are listed; a name that begins more is that of a section.
const MAX_CONTINUATIONS: usize = 3;

/// The variable that is most alike, or those that the name is the beginning of, up to an underscore.
fn nearest(name: &str) -> Option<String> {
    let names = || model::variables().iter().map(|(known, ..)| known);
    let alike = names()
        .filter(|known| known.len().abs_diff(name.chars().count()) <= 2)
        .filter(|known| name.chars().filter(|letter| !known.contains(*letter)).nth(2).is_none())
        .map(|known| (strsim::levenshtein(name, known), known));
    let alike = alike.filter(|(distance, _)| *distance <= 2).min().map(|(_, known)| known.clone());
    let longer = || {
        let longer = names().filter(|known| known.strip_prefix(name).is_some_and(|rest| rest.starts_with('_')));
        let longer: Vec<String> = longer.cloned().collect::<BTreeSet<_>>().into_iter().collect();
        (1..=MAX_CONTINUATIONS).contains(&longer.len()).then(|| longer.join(" or "))
    };
    alike.or_else(longer)
}

fn told(setting: &Setting) -> String {
    let span = match setting.origin {
        Origin::Written { span, .. } => span,
        Origin::Default | Origin::Computed(_) => return python::str(&setting.value()),
    };
    shown(&Node { value: setting.value(), span, style: Style::Block })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_a_name_is_taken_for_it() {
        let check = |name: &str, expected: Option<&str>| assert_eq!(nearest(name).as_deref(), expected, "{name}");
        check("PATRONI_RESTAPI_CONNECT", Some("PATRONI_RESTAPI_CONNECT_ADDRESS"));
        check("PATRONI_POSTGRESQL_DATA", Some("PATRONI_POSTGRESQL_DATA_DIR"));
        check("PATRONI_LOG_FILE", Some("PATRONI_LOG_FILE_NUM or PATRONI_LOG_FILE_SIZE"));
        check("PATRONI_ETCD3_HOST_S", Some("PATRONI_ETCD3_HOSTS"));
        check("PATRONI_RESTAPI", None);
        check("PATRONI_RESTAPI_CONN", None);
        check("PATRONI_PORT", None);
    }
}
