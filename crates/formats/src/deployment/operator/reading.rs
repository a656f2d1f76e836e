//! The steps that the readers of all operators share.

use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};

use crate::deployment::operator::{FaultKind, FieldFault, Instances, Layout, Resource};

/// The path of PostgreSQL's parameters in the dynamic configuration.
pub(super) const PARAMETERS: &[&str] = &["postgresql", "parameters"];

/// The path of `pg_hba` in the dynamic configuration.
pub(super) const PG_HBA: &str = "postgresql.pg_hba";

impl Resource {
    /// One that sets nothing yet.
    pub(super) fn new(layout: Layout, place: &Node) -> Self {
        Self {
            layout,
            name: String::new(),
            is_patch: false,
            dynamic: mapping(place.span, Vec::new()),
            defaults: mapping(place.span, Vec::new()),
            dropped: Vec::new(),
            instances: None,
            postgres: None,
            is_standby: false,
            faults: Vec::new(),
            harmless: Vec::new(),
        }
    }

    /// Puts settings below a path of the dynamic configuration, over those that are there.
    pub(super) fn set(&mut self, path: &[&str], entries: impl IntoIterator<Item = Entry>) {
        insert(&mut self.dynamic, path, entries.into_iter().collect());
    }

    /// Adds a default that matters because of the field at `cause`.
    pub(super) fn set_default(&mut self, path: &[&str], name: &str, value: Value, cause: Span) {
        insert(&mut self.defaults, path, vec![derived(name, value, cause, cause)]);
    }

    /// Takes a setting out of the dynamic configuration.
    pub(super) fn take(&mut self, path: &[&str], name: &str) -> Option<Entry> {
        let parent = path.iter().try_fold(&mut self.dynamic, |node, name| node.get_mut(name))?;
        let Value::Mapping(settings) = &mut parent.value else { return None };
        let taken = settings.entry(name)?.clone();
        settings.remove(&taken.key.value);
        self.discard(path, taken.clone());
        Some(taken)
    }

    /// Notes a setting that does not reach the dynamic configuration.
    pub(super) fn discard(&mut self, path: &[&str], entry: Entry) {
        let mut dropped = mapping(entry.key.span, Vec::new());
        insert(&mut dropped, path, vec![entry]);
        self.dropped.push(dropped);
    }

    /// Takes out a setting that the operator writes itself. That is a fault unless it writes the same value.
    pub(super) fn overwrite(&mut self, section: &str, path: &[&str], name: &str, used: Option<&str>) {
        let Some(taken) = self.take(path, name) else { return };
        let word = |text: &str| match text.to_ascii_lowercase().as_str() {
            "on" | "yes" => "true".to_owned(),
            "off" | "no" => "false".to_owned(),
            other => other.to_owned(),
        };
        if used.is_none() || text(&taken.value).as_deref().map(word) != used.map(word) {
            let setting = [path, &[name]].concat().join(".");
            let section = [&[section], path].concat().join(".");
            self.overridden(&section, &taken, setting, used);
        }
    }

    /// Notes that the operator uses another value than that of a field.
    pub(super) fn overridden(&mut self, section: &str, entry: &Entry, setting: String, used: Option<&str>) {
        self.fault(entry.key.span, section, FaultKind::Overridden { setting, used: used.map(str::to_owned) });
    }

    /// Notes the fields of a mapping that are not among the known ones.
    pub(super) fn check_names(
        &mut self,
        section: &str,
        node: Option<&Node>,
        known: &'static [&'static str],
        is_closed: bool,
    ) {
        for entry in entries(node) {
            match entry.key.as_str() {
                Some(name) if known.contains(&name) => self.harmless.push(entry.key.span),
                Some(_) => self.fault(entry.key.span, section, FaultKind::Unknown { known, is_closed }),
                None => {}
            }
        }
    }

    /// Notes that the resource is refused because of a field's value.
    pub(super) fn refuse(&mut self, section: &str, entry: &Entry, reason: &'static str, remedy: &'static str) {
        let kind = FaultKind::Refused { key: entry.key.span, reason, remedy };
        let is_scalar = text(&entry.value).is_some();
        self.fault(if is_scalar { entry.value.span } else { entry.key.span }, section, kind);
    }

    /// Notes the parameters that are numbers or booleans, where the definition of the resource requires strings.
    pub(super) fn require_strings(&mut self, section: &str, parameters: Option<&Node>) {
        for entry in entries(parameters) {
            if matches!(entry.value.value, Value::Int(_) | Value::Float(_) | Value::Bool(_)) {
                self.refuse(section, entry, "must be a string", "put the value in quotes");
            }
        }
    }

    pub(super) fn set_instances(&mut self, field: String, entry: Option<&Entry>) {
        let Some(Entry { key, value, .. }) = entry else { return };
        let count = integer(value);
        self.harmless.extend([Some(key.span), count.map(|_| value.span)].into_iter().flatten());
        self.instances = Some(Instances { count, span: value.span, field });
    }

    pub(super) fn set_postgres(&mut self, node: Option<&Node>) {
        let is_version =
            |text: &String| text.len() <= 8 && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        self.postgres = node.and_then(text).filter(is_version);
        self.harmless.extend(node.filter(|_| self.postgres.is_some()).map(|node| node.span));
    }

    fn fault(&mut self, span: Span, section: &str, kind: FaultKind) {
        self.faults.push(FieldFault { span, section: section.trim_end_matches('.').to_owned(), kind });
    }
}

fn insert(tree: &mut Node, path: &[&str], new: Vec<Entry>) {
    let Value::Mapping(known) = &mut tree.value else { return };
    let Some((name, rest)) = path.split_first() else {
        // Of two entries with one key the later counts.
        return known.entries.extend(new);
    };
    match known.entry_mut(&Value::String((*name).into())) {
        Some(entry) if entry.value.as_mapping().is_some() => insert(&mut entry.value, rest, new),
        _ => {
            let nested = rest.iter().rev().fold(new, |entries, name| Vec::from_iter(section(name, entries)));
            known.entries.extend(section(name, nested));
        }
    }
}

/// An entry that the operator derives from the field with this key and value.
pub(super) fn derived(name: &str, value: Value, key: Span, span: Span) -> Entry {
    Entry {
        key: Node { value: Value::String(name.into()), span: key, style: Style::Plain },
        value: Node { value, span, style: Style::Plain },
        merged: false,
    }
}

/// A section of these entries, at the place of the first one; `None`: there is none.
pub(crate) fn section(name: &str, entries: Vec<Entry>) -> Option<Entry> {
    let span = entries.first()?.key.span;
    Some(derived(name, Value::Mapping(Mapping { entries }), span, span))
}

/// A document of these entries.
pub(crate) fn whole(place: &Node, entries: Vec<Entry>) -> Option<Node> {
    Some(mapping(place.span, entries))
}

/// The entry under another name, at the same place.
pub(crate) fn renamed(mut entry: Entry, name: &str) -> Entry {
    entry.key.value = Value::String(name.into());
    entry
}

fn mapping(span: Span, entries: Vec<Entry>) -> Node {
    Node { value: Value::Mapping(Mapping { entries }), span, style: Style::Plain }
}

/// A field that is set. Kubernetes treats one without a value as absent.
pub(super) fn entry<'a>(node: Option<&'a Node>, name: &str) -> Option<&'a Entry> {
    node?.as_mapping()?.entry(name).filter(|entry| entry.value.value != Value::Null)
}

/// The fields that are set.
pub(super) fn entries(node: Option<&Node>) -> impl Iterator<Item = &Entry> {
    let all = node.and_then(Node::as_mapping).into_iter().flat_map(Mapping::effective);
    all.filter(|entry| entry.value.value != Value::Null)
}

pub(super) fn items(node: Option<&Node>) -> &[Node] {
    node.and_then(Node::as_sequence).unwrap_or_default()
}

pub(super) fn integer(node: &Node) -> Option<i128> {
    match node.value {
        Value::Int(number) => Some(number),
        _ => None,
    }
}

/// A scalar as text.
pub(super) fn text(node: &Node) -> Option<String> {
    match &node.value {
        Value::Bool(truth) => Some(truth.to_string()),
        Value::Int(number) => Some(number.to_string()),
        Value::Float(number) => Some(number.to_string()),
        _ => node.as_str().map(str::to_owned),
    }
}
