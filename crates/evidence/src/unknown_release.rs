//! What a release that patrolint does not know leaves open.
//!
//! Such a release is judged as the nearest known one. That is only a guess if the input also has a setting, a column or a role
//! that the known release lacks, because it can change any decision.

use std::collections::BTreeSet;

use patrolint_model::cluster::MemberRole;
use patrolint_model::config::home::{home, may_have_any_name};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Kind};
use patrolint_model::config::spot::Spot;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node as Tree;
use patrolint_model::unknown::{Unknown, UnknownKind};
use patrolint_model::version::PatroniVersion;

use crate::member_files::MemberFile;
use crate::node_configuration::NodeConfiguration;
use crate::snapshot::node::{Given, Node, Origin, Statement};
use crate::snapshot::{ClusterSnapshot, ReadFrom, RestAnswer, Snapshot};

/// So many parts are named in one sentence.
const MAXIMUM_NAMED: usize = 10;

/// The sections of a node's file that no decision in a running cluster reads.
const HARMLESS_SECTIONS: [&str; 2] = ["bootstrap", "log"];

/// Source: patroni/ha.py, `Ha.touch_member`, 5.0.0.
const KNOWN_MEMBER_FIELDS: [&str; 19] = [
    "api_url",
    "checkpoint_after_promote",
    "conn_kwargs",
    "conn_url",
    "pause",
    "pending_restart",
    "pending_restart_reason",
    "proxy_url",
    "receive_lsn",
    "replay_lsn",
    "replication_state",
    "role",
    "scheduled_restart",
    "site",
    "state",
    "tags",
    "timeline",
    "version",
    "xlog_location",
];

/// The gap if a member may run a release that patrolint does not know, and the input has parts that it does not know either.
pub(crate) fn of_unknown_parts(snapshot: &Snapshot, cluster: &ClusterSnapshot, given: Given) -> Option<Unknown> {
    let statements = releases_of_members(cluster, given);
    let mut parts = BTreeSet::from_iter(cluster.dcs.iter().flat_map(|dcs| dcs.unknown_parts.iter().cloned()));
    let stated = statements.iter().flatten().map(|statement| statement.value);
    let possible = cluster.inferred_releases.iter().flat_map(|inferred| inferred.possible.iter().copied());
    let Some(release) = stated.chain(possible).filter(|release| release.is_newer_than_known()).max() else {
        // A table does not show the release. If no known one prints it like that, an unknown one did.
        let are_releases_known = statements.iter().all(|it| it.is_some_and(|it| it.origin != Origin::Inferred));
        let subject = format!("the version of Patroni in cluster {}", cluster.name());
        return if are_releases_known { None } else { gap(subject, &parts, PatroniVersion::newest()) };
    };
    if let Some(dynamic) = cluster.written_config() {
        parts.extend(unknown_settings(dynamic, Document::Dynamic, release));
    }
    for file in MemberFile::all(snapshot, cluster, given).iter().filter(|file| file.release.is_newer_than_known()) {
        parts.extend(unknown_settings(file.document, Document::Local, file.release));
    }
    parts.extend(unknown_parts_of_members(cluster, release));
    gap(format!("Patroni {release} in cluster {}", cluster.name()), &parts, release.judged_as())
}

/// The same for the files of nodes whose cluster has no state in the input. There, `bootstrap.dcs` stands for `/config`.
pub(crate) fn of_unknown_files(snapshot: &Snapshot, given: Given) -> Option<Unknown> {
    let (mut parts, mut releases) = (BTreeSet::new(), BTreeSet::new());
    for file in &snapshot.configurations {
        let node = NodeConfiguration::new(snapshot, file, given);
        let is_open = node.cluster.is_none_or(|it| it.member_names().is_empty()) && node.version.is_newer_than_known();
        let Some(document) = file.document.as_ref().filter(|_| is_open) else { continue };
        parts.extend(unknown_settings(document, Document::Local, node.version));
        if let Some(dynamic) = document.at(&["bootstrap", "dcs"]) {
            parts.extend(unknown_settings(dynamic, Document::Dynamic, node.version));
        }
        releases.insert(node.version);
    }
    let release = releases.last()?;
    gap(format!("Patroni {release}"), &parts, release.judged_as())
}

/// The gap if a member reports a major release that patrolint does not know. The user's own statement lifts it.
pub(crate) fn of_unknown_major(cluster: &ClusterSnapshot, given: Given) -> Option<Unknown> {
    let statements = releases_of_members(cluster, given).into_iter().flatten();
    let reported = statements.filter(|it| !matches!(it.origin, Origin::CommandLine | Origin::Settings));
    let release = reported.map(|it| it.value).find(|release| !release.has_known_major())?;
    let reason = format!(
        "another major version can need other steps. Read its release notes. If it decides like {0}, pass --patroni-version {0}.",
        release.judged_as()
    );
    let subject = format!("Patroni {release} in cluster {}", cluster.name());
    Some(Unknown::new(subject, UnknownKind::UnknownRelease, reason))
}

/// The gap if a plan installs a major release that patrolint does not know.
pub fn of_unknown_target(target: PatroniVersion) -> Option<Unknown> {
    let reason =
        "another major version can need other steps. Update patrolint, or check the steps against the release notes.";
    (!target.has_known_major()).then(|| Unknown::new(format!("Patroni {target}"), UnknownKind::UnknownRelease, reason))
}

fn releases_of_members(cluster: &ClusterSnapshot, given: Given) -> Vec<Option<Statement<PatroniVersion>>> {
    let names = cluster.member_names().into_iter();
    names.map(|name| Node::of(Some(cluster), Some(name), None, given).release.counts()).collect()
}

fn gap(subject: String, parts: &BTreeSet<String>, nearest: PatroniVersion) -> Option<Unknown> {
    let mut named = Vec::from_iter(parts.iter().take(MAXIMUM_NAMED).cloned());
    if MAXIMUM_NAMED < parts.len() {
        named.push(format!("{} more", parts.len() - MAXIMUM_NAMED));
    }
    let last = named.pop()?;
    let list = if named.is_empty() { last } else { format!("{} and {last}", named.join(", ")) };
    let reason = format!(
        "{list} can change its decisions. Update patrolint. If you know that the cluster behaves like {nearest}, pass \
         --patroni-version {nearest}."
    );
    Some(Unknown::new(subject, UnknownKind::UnknownRelease, reason))
}

/// The keys and the values in a configuration that mean nothing to the nearest known release.
fn unknown_settings(root: &Tree, document: Document, release: PatroniVersion) -> Vec<String> {
    let mut parts = Vec::new();
    for spot in Spot::all(root, document, "") {
        if document == Document::Local && HARMLESS_SECTIONS.contains(&spot.path[0]) {
            continue;
        }
        let is_unknown = match spot.key {
            // A patch release of an older series can get a key from a later series.
            Some(key) => !key.is_in(release.judged_as()) && key.gone_since().is_none(),
            None if spot.section().is_empty() && may_have_any_name(spot.name()) => false,
            // A misplaced key is a known mistake, which has its own finding.
            None => home(document, spot.section(), spot.name()).is_none(),
        };
        if is_unknown {
            parts.push(format!("the setting {}", spot.shown()));
        } else if spot.key.is_some_and(|key| is_unknown_choice(&key.kind, &spot.entry.value)) {
            parts.push(format!("the value of {}", spot.shown()));
        }
    }
    parts
}

/// Whether a setting with a fixed list of words has another word.
fn is_unknown_choice(kind: &Kind, value: &Tree) -> bool {
    let Some(word) = value.as_str() else { return false };
    match kind {
        Kind::Enum { values, also, .. } => !values.iter().chain(*also).any(|known| known.eq_ignore_ascii_case(word)),
        Kind::Or(kinds) => kinds.iter().all(|kind| match kind {
            Kind::Boolean(_) => python::parse_bool(&value.value).is_none(),
            other => is_unknown_choice(other, value),
        }),
        _ => false,
    }
}

/// The roles, tags and fields that members publish and that no known release has.
fn unknown_parts_of_members(cluster: &ClusterSnapshot, release: PatroniVersion) -> Vec<String> {
    // Keys that were made from a table have patrolint's own fields, and the table's reader has named what it did not know.
    let dumps = cluster.dcs.iter().filter(|dcs| dcs.read_from.contains(&ReadFrom::Dump));
    let keys = dumps.flat_map(|dcs| &dcs.keys).filter(|(name, _)| name.starts_with("members/"));
    let keys: Vec<&Tree> = keys.filter_map(|(_, key)| key.json.as_deref()).collect();
    let published = || keys.iter().copied().chain(cluster.rest.values().filter_map(RestAnswer::body));

    let roles = published().filter_map(MemberRole::of);
    let mut parts: Vec<String> =
        roles.filter(|role| !role.is_published()).map(|role| format!("the role {role}")).collect();
    // Users may invent tags, and Patroni adds its own only in a new series.
    if release.has_known_series() {
        return parts;
    }
    let known_tags = schema::names_below(Document::Local, &["tags"]);
    let tags = published().filter_map(|member| member.get("tags")).flat_map(names_in);
    parts.extend(tags.filter(|tag| !known_tags.contains(tag)).map(|tag| format!("the tag {tag}")));
    let fields = keys.iter().copied().flat_map(names_in).filter(|field| !KNOWN_MEMBER_FIELDS.contains(field));
    parts.extend(fields.map(|field| format!("the field {field} of a member key")));
    parts
}

fn names_in(mapping: &Tree) -> Vec<&str> {
    mapping.entries().filter_map(|entry| entry.key.as_str()).collect()
}
