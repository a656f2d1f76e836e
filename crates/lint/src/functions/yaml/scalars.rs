//! Scalars that YAML 1.1 reads as another type than a person meant.

use std::borrow::Cow;
use std::cell::Cell;

use patrolint_formats::{placeholder, template};
use patrolint_model::config::role::holds_parameters;
use patrolint_model::config::schema::{Kind, Truth};
use patrolint_model::config::spot::Spot;
use patrolint_model::postgresql::parameter::{Kind as PostgresKind, Parameter};
use patrolint_model::secrets::is_secret_key;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Style, Value};

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::{Hit, keys, shown};

/// A part of a setting's place: a key, or an index of a list.
type Step<'a> = Cow<'a, str>;

/// Plain scalars with colons that became base-60 numbers.
pub(crate) fn sexagesimal_integers(subject: &Subject<'_>) -> Hits {
    // Where Patroni needs a number, quotes would turn a value that works into one that it drops.
    let takes_number = |value: Span| {
        let mut takes_number = false;
        keys::visit(subject, &mut |spot| {
            let definitions = (holds_parameters(spot.section()) || spot.section() == ["postgresql", "recovery_conf"])
                .then(|| Parameter::definitions(spot.name()));
            let is_number = match definitions {
                // The parameter of an extension can be of any kind.
                Some(definitions) => definitions.last().is_none_or(|parameter| parameter.kind != PostgresKind::Text),
                None => spot.key.is_some_and(|key| matches!(key.kind, Kind::Integer(_))),
            };
            takes_number |= is_number && spot.entry.value.span == value;
        });
        takes_number
    };
    Ok(scalars(subject, |path, node, raw| {
        let is_number = matches!(node.value, Value::Int(_) | Value::Float(_));
        // The text of a part of a variable is that of the whole variable.
        let is_base_60 = raw.contains(':') && raw.bytes().all(|byte| byte.is_ascii_digit() || b"+-_:.".contains(&byte));
        (is_number && node.style == Style::Plain && is_base_60)
            .then(|| described(path, node, raw).with("takes_number", takes_number(node.span)))
    }))
}

/// Plain scalars with a leading zero that became octal numbers of another value.
pub(crate) fn octal_integers(subject: &Subject<'_>) -> Hits {
    Ok(scalars(subject, |path, node, raw| {
        let Value::Int(number) = node.value else { return None };
        let digits = raw.trim_start_matches(['+', '-']);
        let is_octal = node.style == Style::Plain
            && digits.len() > 1
            && digits.starts_with('0')
            && digits.bytes().all(|byte| byte == b'_' || byte.is_ascii_digit());
        let same = digits.replace('_', "").parse::<i128>().is_ok_and(|decimal| decimal == number.abs());
        let key = path.last().map_or("", AsRef::as_ref);
        let is_mode = key.ends_with("mode") || key.ends_with("permissions");
        (is_octal && !same && !is_mode).then(|| described(path, node, raw))
    }))
}

/// Secrets that are numbers, booleans or dates, where Patroni reads a secret.
pub(crate) fn secrets_of_other_types(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        let (Some(key), Value::Secret(secret)) = (spot.key, &spot.entry.value.value) else { return };
        let is_other =
            matches!(secret.expose(), Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Timestamp(_));
        if is_other && key.is_secret() {
            let hit = Hit::at(spot.entry.value.span, "").with("path", spot.shown());
            hits.push(hit.with("type", python::type_name(secret.expose())));
        }
    });
    Ok(hits)
}

/// Secrets and commands that end at a `#` that was meant to belong to them: a comment has a blank after it.
pub(crate) fn values_cut_by_comments(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        let node = &spot.entry.value;
        if node.style != Style::Plain || spot.entry.merged {
            return;
        }
        let text = subject.scene.snapshot.sources.get(node.span.source).expose();
        let rest = text.get(node.span.end..).unwrap_or_default();
        let comment = rest.trim_start_matches([' ', '\t']);
        let is_part = |after: &str| after.starts_with(|next: char| !" \t\r\n#!".contains(next));
        if comment.len() == rest.len() || !comment.strip_prefix('#').is_some_and(is_part) {
            return;
        }
        let is_command = spot.name().ends_with("_command") || matches!(spot.section(), ["postgresql", "callbacks"]);
        if is_command || spot.key.is_some_and(|key| key.is_secret()) {
            let start = node.span.end + rest.len() - comment.len();
            let hash = Span { start, end: start + 1, ..node.span };
            hits.push(Hit::at(hash, "").with("path", spot.shown()));
        }
    });
    Ok(hits)
}

/// Names that are numbers, booleans or dates.
pub(crate) fn float_identifiers(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        let node = &spot.entry.value;
        let is_other = matches!(node.value, Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Timestamp(_));
        if is_other && spot.key.is_some_and(|key| key.kind == Kind::Name) {
            let hit = Hit::at(node.span, "").with("path", spot.shown()).with("raw", raw(subject, node).to_owned());
            hits.push(hit.with("meaning", shown(node)));
        }
    });
    Ok(hits)
}

/// Dates that no person meant as such.
pub(crate) fn date_scalars(subject: &Subject<'_>) -> Hits {
    Ok(scalars(subject, |path, node, raw| {
        let is_stored = path.first().is_some_and(|section| section == "tags")
            || path.iter().any(|part| part == "labels")
            || matches!(path, [first, second, ..] if first == "bootstrap" && second == "dcs");
        let hit = || described(path, node, raw).with("is_stored", is_stored);
        matches!(node.value, Value::Timestamp(_)).then(hit)
    }))
}

/// Keys that are not strings.
pub(crate) fn boolean_keys(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    if let Some(document) = subject.configuration.and_then(|configuration| configuration.document.as_ref()) {
        collect_keys(subject, document, "", &mut hits);
    }
    Ok(hits)
}

fn collect_keys(subject: &Subject<'_>, node: &Node, section: &str, hits: &mut Vec<Hit>) {
    match &node.value {
        Value::Sequence(items) => items.iter().for_each(|item| collect_keys(subject, item, section, hits)),
        Value::Mapping(mapping) => {
            for entry in mapping.entries.iter().filter(|entry| !entry.merged) {
                if !matches!(entry.key.value, Value::String(_)) {
                    let hit = Hit::at(entry.key.span, "").with("raw", raw(subject, &entry.key));
                    hits.push(hit.with("meaning", shown(&entry.key)).with("section", section));
                }
                collect_keys(subject, &entry.value, entry.key.as_str().unwrap_or_default(), hits);
            }
        }
        _ => {}
    }
}

/// Characters that look like a blank, a quote or a hyphen, or like nothing, in keys and settings; in free texts, and where
/// an escape spells them, they are meant.
pub(crate) fn suspicious_characters(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    let mut look = |node: &Node, spot: &Spot<'_>, is_key: bool| {
        let source = subject.scene.snapshot.sources.get(node.span.source);
        let raw = source.expose().get(node.span.start..node.span.end).unwrap_or_default();
        let written = suspicious(raw).map(|(at, character, name)| {
            let start = node.span.start + at;
            (Span { start, end: start + character.len_utf8(), ..node.span }, character, name)
        });
        // Patroni writes escapes for all letters beyond ASCII into the DCS.
        let is_stored = subject.configuration.is_none();
        let escaped = || match &node.value {
            Value::String(text) if is_stored => suspicious(text.expose()).map(|(_, one, name)| (node.span, one, name)),
            _ => None,
        };
        let Some((span, character, name)) = written.or_else(escaped) else { return };
        let hit = Hit::at(span, name).with("path", spot.shown()).with("name", name).with("is_key", is_key);
        hits.push(hit.with("character", format!("U+{:04X}", u32::from(character))));
    };
    keys::visit(subject, &mut |spot| {
        let parameter = holds_parameters(spot.section()).then(|| spot.name());
        let is_free = || match (parameter, spot.key.map(|key| key.kind)) {
            (Some(name), _) => {
                let kind = Parameter::definitions(name).last().map(|parameter| parameter.kind);
                kind.is_none_or(|kind| kind == PostgresKind::Text) && !name.ends_with("_command")
            }
            (None, Some(Kind::Text | Kind::Any | Kind::Map(_) | Kind::Section) | None) => true,
            (None, Some(_)) => false,
        };
        // A name of one's own may be what it is.
        let is_variable = spot.entry.key.span == spot.entry.value.span;
        let is_own = parameter.is_none() && spot.key.is_some_and(|key| key.path.ends_with('*'));
        if !is_variable && !is_own {
            look(&spot.entry.key, spot, true);
        }
        let is_ascii = match &spot.entry.value.value {
            Value::String(text) => text.expose().is_ascii(),
            other => matches!(other, Value::Int(_) | Value::Bool(_)),
        };
        if !is_ascii && !is_free() {
            each_scalar(&spot.entry.value, &mut |node| look(node, spot, false));
        }
    });
    Ok(hits)
}

fn each_scalar<'a>(node: &'a Node, look: &mut dyn FnMut(&'a Node)) {
    match &node.value {
        Value::Sequence(items) => items.iter().for_each(|item| each_scalar(item, look)),
        Value::Mapping(mapping) => mapping.effective().for_each(|entry| each_scalar(&entry.value, look)),
        _ => look(node),
    }
}

/// The first character of a text that is none that people type on purpose: where, which, and what it is.
pub(crate) fn suspicious(text: &str) -> Option<(usize, char, &'static str)> {
    let name = |character| match character {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => Some("a no-break space"),
        '\u{2000}'..='\u{200a}' | '\u{3000}' => Some("a wide or narrow space"),
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}' => {
            Some("an invisible character")
        }
        '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => Some("a typographic quote"),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => Some("a dash"),
        _ => None,
    };
    if text.is_ascii() {
        return None;
    }
    text.char_indices().find_map(|(at, character)| Some((at, character, name(character)?)))
}

/// Texts that mean "no" to people and true to Python.
pub(crate) fn strings_used_as_booleans(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        let Value::String(text) = &spot.entry.value.value else { return };
        let is_tested_by_truth = spot.key.is_some_and(|key| key.kind == Kind::Boolean(Truth::Python));
        if is_tested_by_truth && !text.is_empty() && python::parse_bool(&spot.entry.value.value) != Some(true) {
            let is_variable = spot.entry.key.span == spot.entry.value.span;
            let hit = Hit::at(spot.entry.value.span, "").with("path", spot.shown()).with("text", text.as_str());
            hits.push(hit.with("is_variable", is_variable));
        }
    });
    Ok(hits)
}

/// Placeholders in settings that no shell and no PostgreSQL replaces: one finding for a file.
pub(crate) fn template_leftovers(subject: &Subject<'_>) -> Hits {
    /// With so many `<names>` a file is a form for people to fill in, and not a configuration with a forgotten value.
    const MIN_BLANKS_OF_A_FORM: usize = 3;
    let (blanks, only_passwords) = (Cell::new(0), Cell::new(true));
    let found = scalars(subject, |path, node, _| {
        let (text, is_secret) = match &node.value {
            Value::Secret(secret) => (Cow::Owned(python::exposed(secret.expose())), true),
            Value::String(text) => (Cow::Borrowed(text.expose()), false),
            _ => return None,
        };
        let is_password = is_secret && path.last().is_some_and(|name| is_secret_key(name));
        let word = match is_password {
            true => placeholder::is_password(&text).then_some(&*text),
            false => placeholder::find(&text),
        };
        let mark = template_mark(&text).or(word)?;
        let Span { source, start, end } = node.span;
        let is_setting = is_identifier(path) || is_address(path) || is_literal(path) || is_password;
        if !is_setting || subject.scene.snapshot.sources.get(source).is_filled_in(start, end) {
            return None;
        }
        blanks.set(blanks.get() + usize::from(placeholder::in_angle_brackets(&text).is_some()));
        only_passwords.set(only_passwords.get() && is_password && template_mark(&text).is_none());
        let is_shown = node.as_str().is_some_and(|shown| shown.contains(mark));
        let mark = if is_shown { mark } else { "a placeholder" };
        Some(Hit::at(node.span, "").with("path", path.join(".")).with("mark", mark))
    });
    let paths: Vec<String> = found
        .iter()
        .flat_map(|hit| &hit.values)
        .filter(|(name, _)| *name == "path")
        .map(|(_, path)| path.to_string())
        .collect();
    let mut hits = found.into_iter();
    let Some(mut first) = hits.next() else { return Ok(Vec::new()) };
    first.labels.extend(hits.flat_map(|hit| hit.labels));
    let first =
        first.with("is_form", MIN_BLANKS_OF_A_FORM <= blanks.get()).with("only_passwords", only_passwords.get());
    Ok(vec![first.with("paths", paths).with("is_in_repository", subject.scene.snapshot.is_project())])
}

/// The first mark of a template in a text.
pub(crate) fn template_mark(text: &str) -> Option<&str> {
    let marks = [("{{", "}}"), ("${", "}"), ("$(", ")"), ("<%", "%>"), ("@@", "@@")].into_iter();
    let has_sign = text.bytes().any(|byte| matches!(byte, b'{' | b'$' | b'<' | b'@'));
    let mark = marks.filter(|_| has_sign).filter_map(|(open, close)| {
        let start = text.find(open)?;
        let length = text[start + open.len()..].find(close)? + open.len() + close.len();
        Some(&text[start..start + length])
    });
    mark.chain(template::placeholder(text).map(|length| &text[..length])).next()
}

/// Whether the setting names something.
fn is_identifier(path: &[Step<'_>]) -> bool {
    let path: Vec<&str> = path.iter().map(AsRef::as_ref).collect();
    matches!(path.as_slice(), ["name" | "scope" | "namespace"] | ["postgresql", "data_dir" | "bin_dir"])
        || matches!(
            path.as_slice(),
            ["postgresql", "authentication", _, "username"] | [_, "authentication", "username"]
        )
}

/// Whether Patroni or PostgreSQL takes the setting literally: a file of TLS, a line of `pg_hba`, a timing, or a primary to follow.
fn is_literal(path: &[Step<'_>]) -> bool {
    let path: Vec<&str> = path.iter().map(AsRef::as_ref).collect();
    matches!(
        path.as_slice(),
        [
            "restapi" | "ctl" | "etcd" | "etcd3" | "consul",
            "certfile" | "keyfile" | "cafile" | "cacert" | "cert" | "key"
        ] | ["etcd" | "etcd3", "username"]
            | ["restapi", "allowlist", _]
            | [.., "pg_hba" | "pg_hba_primary" | "pg_hba_replica" | "pg_hba_standby_leader", _]
            | ["bootstrap", "dcs", _]
            | ["bootstrap", "dcs", "standby_cluster", "host" | "port"]
    )
}

/// Whether the setting is an address, or a list of them.
fn is_address(path: &[Step<'_>]) -> bool {
    let path: Vec<&str> = path.iter().map(AsRef::as_ref).collect();
    matches!(
        path.as_slice(),
        ["postgresql" | "restapi", "listen" | "connect_address"]
            | ["etcd" | "etcd3" | "consul" | "zookeeper" | "exhibitor", "host" | "hosts" | "url", ..]
            | ["raft", "self_addr" | "bind_addr" | "partner_addrs", ..]
    )
}

fn described(path: &[Step<'_>], node: &Node, raw: &str) -> Hit {
    let hit = Hit::at(node.span, "").with("path", path.join(".")).with("raw", raw.to_owned());
    hit.with("meaning", shown(node))
}

/// Every scalar of the configuration file for which `find` finds something.
fn scalars(subject: &Subject<'_>, find: impl Fn(&[Step<'_>], &Node, &str) -> Option<Hit>) -> Vec<Hit> {
    let mut hits = Vec::new();
    if let Some(document) = subject.configuration.and_then(|configuration| configuration.document.as_ref()) {
        visit(subject, document, &mut Vec::new(), &mut |path, node, raw| hits.extend(find(path, node, raw)));
    }
    hits
}

fn visit<'a>(
    subject: &Subject<'_>,
    node: &'a Node,
    path: &mut Vec<Step<'a>>,
    look: &mut dyn FnMut(&[Step<'a>], &Node, &str),
) {
    match &node.value {
        Value::Sequence(items) => {
            for (index, item) in items.iter().enumerate() {
                path.push(index.to_string().into());
                visit(subject, item, path, look);
                path.pop();
            }
        }
        Value::Mapping(mapping) => {
            for entry in mapping.effective().filter(|entry| !entry.merged) {
                path.push(entry.key.as_str().map_or_else(|| python::str(&entry.key.value).into(), Cow::Borrowed));
                visit(subject, &entry.value, path, look);
                path.pop();
            }
        }
        _ => look(path, node, raw(subject, node)),
    }
}

fn raw<'a>(subject: &Subject<'a>, node: &Node) -> &'a str {
    subject.scene.snapshot.sources.get(node.span.source).slice(node.span.start, node.span.end)
}
