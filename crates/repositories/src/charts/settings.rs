//! Recognises Patroni's settings in values by their shape, where no template shows what becomes of them.
//!
//! The chart may be in another repository, so a key that may be the chart's own is left out.

use std::collections::BTreeSet;

use patrolint_formats::forms::Vocabulary;
use patrolint_model::syntax::tree::{Entry, Node, Span, Value};

use crate::charts::references::mentions;
use crate::charts::texts::Texts;
use crate::charts::values::{mapping, name, nested};

/// Keys that show values to be laid out like `patroni.yml`, by their sections.
const SIGNATURES: [(&str, &[&str]); 7] = [
    ("bootstrap", &["dcs", "initdb", "method", "pg_hba", "post_bootstrap", "post_init"]),
    ("ctl", &["cacert", "insecure"]),
    ("kubernetes", &["bypass_api_service", "role_label", "scope_label", "use_endpoints"]),
    ("postgresql", &["bin_dir", "callbacks", "create_replica_methods", "data_dir", "listen", "use_unix_socket"]),
    ("restapi", &["allowlist", "authentication", "certfile", "connect_address", "listen"]),
    ("tags", &["clonefrom", "failover_priority", "nofailover", "noloadbalance", "nosync"]),
    ("watchdog", &["mode", "safety_margin"]),
];

/// Keys whose value is the whole dynamic configuration.
const DYNAMIC: [&str; 3] = ["dcs", "dynamicConfig", "dynamicConfiguration"];

/// What charts put beside Patroni's keys.
const OF_CHARTS: [&str; 7] = ["create", "enable", "enabled", "env", "image", "replicas", "resources"];

pub(super) struct Search<'a> {
    pub texts: &'a Texts<'a>,
    pub vocabulary: Vocabulary<'a>,
    /// The texts of the chart's templates.
    pub templates: &'a [&'a str],
    /// The places that are a part of another configuration already.
    pub used: &'a BTreeSet<Span>,
}

impl Search<'_> {
    /// The configurations in values, each in the layout of `patroni.yml`.
    pub fn configurations(&self, values: &Node) -> Vec<Node> {
        let mut found = Vec::new();
        self.visit(values, "", false, &mut found);
        found
    }

    /// The keys that no template reads because they are misspelt, as a configuration.
    pub fn misspelt(&self, values: &Node) -> Option<Node> {
        let (mut found, mut open) = (Vec::new(), vec![values]);
        while let Some(node) = open.pop() {
            found.extend(node.entries().filter(|entry| self.is_misspelt(entry)).cloned());
            open.extend(node.entries().map(|entry| &entry.value));
        }
        (!found.is_empty()).then(|| as_dynamic(mapping(found, values.span)))
    }

    /// `is_named`: this key, or one above it, has Patroni's name.
    fn visit(&self, node: &Node, key: &str, is_named: bool, found: &mut Vec<Node>) {
        if node.as_str().is_some_and(|text| text.contains(":\n")) {
            let tree = self.texts.embedded(node).filter(|tree| !self.is_used(node) && tree.as_mapping().is_some());
            let tree = tree.filter(|tree| usize::from(!is_named) < signatures(tree) || self.is_dynamic(tree, is_named));
            found.extend(tree.map(|tree| if signatures(&tree) == 0 { as_dynamic(tree) } else { tree }));
            return;
        }
        if let Some(configuration) = self.local(node, is_named).or_else(|| self.dynamic(node, key, is_named)) {
            return found.push(configuration);
        }
        for entry in node.entries() {
            self.visit(&entry.value, name(entry), is_named || names_patroni(name(entry)), found);
        }
        node.as_sequence().unwrap_or_default().iter().for_each(|item| self.visit(item, key, is_named, found));
    }

    fn local(&self, node: &Node, is_named: bool) -> Option<Node> {
        let Vocabulary { local, dynamic, .. } = self.vocabulary;
        (usize::from(!is_named) < signatures(node)).then_some(())?;
        let has_dcs = node.at(&["bootstrap", "dcs"]).is_some();
        let is_setting = |key: &str| {
            let is_misplaced = has_dcs && dynamic.contains(&key) && !self.is_mentioned(key);
            // `name` is as likely to be that of the release.
            key != "name" && (local.contains(&key) || is_misplaced || resembles(key, local, 1).is_some())
        };
        let is_on = |section: &Node| {
            !OF_CHARTS.iter().any(|key| section.get(key).is_some_and(|on| on.value == Value::Bool(false)))
        };
        let sections = node.entries().filter(|it| is_setting(name(it)) && is_on(&it.value) && !self.is_used(&it.value));
        let sections = sections.map(|it| Entry { value: without_keys_of_charts(&it.value), ..it.clone() });
        Some(mapping(sections.collect(), node.span)).filter(|tree| 0 < signatures(tree))
    }

    fn dynamic(&self, node: &Node, key: &str, is_named: bool) -> Option<Node> {
        (is_named && node.as_mapping().is_some() && !self.is_used(node)).then_some(())?;
        if DYNAMIC.contains(&key) && self.is_dynamic(node, is_named) {
            return Some(as_dynamic(without_keys_of_charts(node)));
        }
        (names_patroni(key) || key.starts_with("config")).then_some(())?;
        DYNAMIC.iter().all(|key| node.get(key).is_none()).then_some(())?;
        let names = self.vocabulary.dynamic;
        let is_setting = |entry: &&Entry| match name(entry) {
            "postgresql" | "slots" | "standby_cluster" => false,
            key => names.contains(&key) || resembles(key, names, 2).is_some(),
        };
        let mut settings: Vec<Entry> = node.entries().filter(is_setting).filter(|it| is_set(it)).cloned().collect();
        // Whether these go to the local or to the dynamic configuration is unknown, and the dynamic one takes all of them.
        let is_of_server = |entry: &&Entry| match name(entry) {
            "parameters" => entry.value.as_mapping().is_some(),
            "pg_hba" => entry.value.as_sequence().is_some(),
            key => matches!(key, "use_pg_rewind" | "use_slots"),
        };
        let below = node.get("postgresql").into_iter().flat_map(Node::entries).chain(node.entries());
        let server: Vec<Entry> = below.filter(is_of_server).cloned().collect();
        if let Some(span) = server.first().map(|entry| entry.key.span) {
            settings.extend(nested(&["postgresql"], span, mapping(server, span)).entries().cloned());
        }
        (!settings.is_empty()).then(|| as_dynamic(mapping(settings, node.span)))
    }

    fn is_dynamic(&self, node: &Node, is_named: bool) -> bool {
        let known = node.entries().filter(|entry| self.vocabulary.dynamic.contains(&name(entry))).count();
        is_named && 0 < known && node.entries().count() <= 2 * known
    }

    /// Whether no template reads this key, but one reads a setting with nearly the same name.
    fn is_misspelt(&self, entry: &Entry) -> bool {
        let is_read = |meant| self.is_mentioned(meant) && !self.is_mentioned(name(entry));
        !self.templates.is_empty()
            && entry.value.as_mapping().is_none()
            && resembles(name(entry), self.vocabulary.dynamic, 2).is_some_and(is_read)
            && !self.is_used(&entry.key)
    }

    fn is_mentioned(&self, key: &str) -> bool {
        mentions(self.templates, key)
    }

    fn is_used(&self, node: &Node) -> bool {
        let Span { source, start, end } = node.span;
        match &node.value {
            Value::Mapping(_) => node.entries().any(|entry| self.is_used(&entry.value)),
            Value::Sequence(items) => items.iter().any(|item| self.is_used(item)),
            _ => {
                let next = self.used.range(Span::new(source, start, start)..).next();
                next.is_some_and(|used| used.source == source && used.start < end)
            }
        }
    }
}

fn names_patroni(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    key.contains("patroni") || key.contains("spilo")
}

/// How strongly a mapping resembles `patroni.yml`. No other program has `bootstrap.dcs`, so it counts twice.
pub(super) fn signatures(node: &Node) -> usize {
    let is_there = |(section, keys): &&(&str, &[&str])| keys.iter().any(|key| node.at(&[section, key]).is_some());
    SIGNATURES.iter().filter(is_there).count() + usize::from(node.at(&["bootstrap", "dcs"]).is_some())
}

/// The name that a key is a misspelling of. A key in camel case is a chart's own, and short words resemble each other by chance.
fn resembles<'n>(key: &str, names: &[&'n str], max_edits: usize) -> Option<&'n str> {
    let is_candidate = (5 + max_edits..40).contains(&key.len()) && !key.contains(char::is_uppercase);
    (is_candidate && !names.contains(&key) && key != "postgres").then_some(())?;
    names.iter().copied().find(|name| strsim::osa_distance(key, name) <= max_edits)
}

fn is_set(entry: &Entry) -> bool {
    entry.value.value != Value::Null && entry.value.as_str() != Some("")
}

fn without_keys_of_charts(section: &Node) -> Node {
    if section.as_mapping().is_none() {
        return section.clone();
    }
    let is_patronis = |entry: &&Entry| !OF_CHARTS.contains(&name(entry)) && !name(entry).contains(char::is_uppercase);
    mapping(section.entries().filter(is_patronis).filter(|entry| is_set(entry)).cloned().collect(), section.span)
}

fn as_dynamic(tree: Node) -> Node {
    let place = tree.entries().next().map_or(tree.span, |entry| entry.key.span);
    nested(&["bootstrap", "dcs"], place, tree)
}
