//! What of a document may be shown: the schema states what each key holds, and what it does not know is hidden.

mod comments;

use std::collections::{HashMap, HashSet};
use std::hash::RandomState;
use std::ops::Range;
use std::sync::LazyLock;

use crate::config::role::general_key;
use crate::config::schema;
use crate::config::schema::{Document, Section};
use crate::postgresql::parameter::{Kind, Parameter};
use crate::secrets::masked;
use crate::secrets::unparsed;
use crate::secrets::{Content, Kept, hidden, is_secret_key, is_switch_or_measure, is_template, prose, redacted, shown};
use crate::source_map::Shown;
use crate::syntax::tree::{Mapping, Node, Secret, Span, Style, Text, Value};

/// The setting whose keys are principals of ZooKeeper.
const ACLS: &str = "zookeeper.set_acls";

/// The schemes of ZooKeeper's ACLs, which can stand before the first colon of a principal.
pub const ACL_SCHEMES: [&str; 6] = ["x509", "digest", "sasl", "ip", "world", "auth"];

/// The words of the messages of Patroni and PostgreSQL, one on each line.
pub static LOGGED_WORDS: &str = include_str!("disclosure/words.txt");

/// Who wrote a document, and what for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A person wrote it: `patroni.yml`.
    Local,
    /// A person wrote it: the dynamic configuration.
    Dynamic,
    /// Patroni itself: keys of the DCS and answers of the REST API.
    Patroni,
    /// Patroni, with names of members in place of fields: `/failsafe`.
    ByMember,
    /// Another program, which keeps a key among those of Patroni.
    Foreign,
}

impl Origin {
    /// Of the value of a key in the DCS, by its path or the end of it.
    pub fn of_key(path: &str) -> Self {
        let mut parts = path.rsplit('/');
        match (parts.next(), parts.next()) {
            (_, Some("members")) => Self::Patroni,
            (Some("config"), _) => Self::Dynamic,
            (Some("failsafe"), _) => Self::ByMember,
            (Some("failover" | "history" | "initialize" | "leader" | "status" | "sync"), _) => Self::Patroni,
            _ => Self::Foreign,
        }
    }

    fn is_person(self) -> bool {
        matches!(self, Self::Local | Self::Dynamic)
    }
}

/// Hides what must not be shown in the tree of a text, and gives back the text as it is shown.
pub fn show(text: &str, tree: Option<&mut Node>, origin: Origin) -> Shown {
    let is_parsed = tree.is_some();
    let mut kept = kept(text, tree, origin);
    if is_parsed && origin.is_person() {
        let harmless = comments::harmless(text, &kept);
        kept.visible.extend(harmless);
    }
    masked(text, &kept)
}

/// Hides what must not be shown in the tree of a text, and gives back a text that parses as before.
///
/// Equal secrets have equal marks under the same key.
pub fn redact(text: &str, tree: Option<&mut Node>, origin: Origin, key: &RandomState) -> String {
    redacted(text, &kept(text, tree, origin), key)
}

/// Like [`show`], for a text that holds several dynamic configurations and these harmless parts.
pub fn show_settings(text: &str, trees: Vec<&mut Node>, harmless: Vec<Range<usize>>) -> Shown {
    let mut all = Kept { visible: harmless, ..Kept::default() };
    for Kept { visible, hidden } in trees.into_iter().map(|tree| kept(text, Some(tree), Origin::Dynamic)) {
        all.visible.extend(visible);
        all.hidden.extend(hidden);
    }
    masked(text, &all)
}

/// Gives back a text of which only these parts are shown.
pub fn show_parts(text: &str, kept: &Kept) -> Shown {
    masked(text, kept)
}

/// Gives back `pg_hba.conf` or `pg_ident.conf` as it is shown.
pub fn show_lines(text: &str, is_ident: bool) -> Shown {
    let mut hidden = hidden(if is_ident { Content::Name } else { Content::Access }, text);
    let mut at = 0;
    for line in text.split_inclusive('\n').filter(|_| is_ident) {
        hidden.extend(line.find('#').map(|comment| at + comment + 1..at + line.len()));
        at += line.len();
    }
    masked(text, &Kept { visible: vec![0..text.len()], hidden })
}

/// Gives back a text that people write for people as it is shown.
pub fn show_prose(text: &str) -> Shown {
    masked(text, &Kept { visible: vec![0..text.len()], hidden: prose::ranges(text) })
}

fn kept(text: &str, tree: Option<&mut Node>, origin: Origin) -> Kept {
    match tree {
        Some(tree) => {
            let has_loose_keys = origin.is_person();
            let mut walk = Walk {
                text,
                has_loose_keys,
                kept: Kept::default(),
                secrets: HashSet::new(),
                at_sign: AtSign::default(),
            };
            walk.see(tree, Place::root(origin));
            // An alias brings a secret below a harmless key: where its anchor stands it is as secret.
            conceal_places(tree, &walk.secrets);
            walk.kept
        }
        None if origin == Origin::Foreign => Kept { hidden: vec![0..text.len()], ..Kept::default() },
        None if !origin.is_person() && !text.trim_start().starts_with(['{', '[']) => {
            let hidden = hidden(Content::Name, text);
            Kept { visible: vec![0..text.len()], hidden }
        }
        None => unparsed(text, &content_anywhere),
    }
}

/// Hides what must not be shown of the value that Patroni reads from an environment variable.
pub(crate) fn conceal(node: &mut Node, variable: &str) {
    let place = if is_secret_key(variable) { Place::Secret } else { Place::of(content_of_variable(variable)) };
    Walk {
        text: "",
        has_loose_keys: false,
        kept: Kept::default(),
        secrets: HashSet::new(),
        at_sign: AtSign::default(),
    }
    .see(node, place);
}

/// What the value of an environment variable is.
pub fn content_of_variable(name: &str) -> Content {
    let newest = crate::version::PatroniVersion::newest();
    let suffix = name.strip_prefix("PATRONI_").and_then(|rest| rest.split_once('_')).map(|(_, suffix)| suffix);
    let of_any_section = || schema::key_of_any_section(suffix?, newest);
    let older = || schema::OLDER_VARIABLES.iter().find(|(older, _)| *older == name).map(|(_, newer)| *newer);
    match schema::key_of_variable(name).or_else(|| schema::key_of_variable(older()?)).or_else(of_any_section) {
        Some(key) if !is_secret_key(name) => key.content(),
        _ => Content::Hidden,
    }
}

/// What a setting of the dynamic configuration is, by its path.
pub fn content_of_setting(path: &[&str]) -> Content {
    path.iter().fold(Place::root(Origin::Dynamic), |place, name| place.below(name, true)).content()
}

/// What is known of the values at a place.
#[derive(Clone, Copy)]
enum Place {
    /// A key of the schema, and what may stand below it.
    Known(Document, &'static Section),
    /// One of the [`FIELDS`] that Patroni writes, or a whole document of them.
    Field,
    /// Parameters of PostgreSQL.
    Parameters,
    /// Options of initdb, pg_basebackup or pg_rewind.
    Options,
    /// All values below are of this content.
    Holds(Content),
    /// Below a name that the schema does not have.
    Unknown,
    /// Below a name of secrets.
    Secret,
}

impl Place {
    fn root(origin: Origin) -> Self {
        match origin {
            Origin::Local => Self::Known(Document::Local, Section::of(Document::Local)),
            Origin::Dynamic => Self::Known(Document::Dynamic, Section::of(Document::Dynamic)),
            Origin::Patroni => Self::Field,
            Origin::ByMember => Self::Holds(Content::Name),
            Origin::Foreign => Self::Unknown,
        }
    }

    fn below(self, name: &str, is_scalar: bool) -> Self {
        if is_secret_key(name) || matches!(self, Self::Secret) {
            return Self::Secret;
        }
        match self {
            Self::Known(Document::Local, section) if name == "dcs" && path(section) == "bootstrap" => {
                Self::root(Origin::Dynamic)
            }
            Self::Known(_, section) if path(section) == ACLS => Self::of(section.content()),
            Self::Known(document, section) => match section.below(name) {
                Some(next) if path(next).ends_with("parameters") || path(next).ends_with("recovery_conf") => {
                    Self::Parameters
                }
                Some(_) if path(section) == "postgresql" && general_key(name) == "parameters" => Self::Parameters,
                Some(next)
                    if matches!(path(next), "bootstrap.initdb" | "postgresql.basebackup" | "postgresql.rewind") =>
                {
                    Self::Options
                }
                // A scalar where a section of any name may stand is a key in the wrong place.
                Some(next) if is_scalar && next.is_section() && path(next).ends_with(".*") => Self::misplaced(name),
                Some(next) if next.is_section() || path(next) == ACLS => Self::Known(document, next),
                Some(next) => Self::of(next.content()),
                None => Self::misplaced(name),
            },
            Self::Parameters => Self::of(content_of_parameter(name)),
            Self::Options if OPTIONS.contains(&name.trim_start_matches('-')) => Self::Holds(Content::Name),
            Self::Options => Self::Holds(Content::Argument),
            // Parameters, each with its old and its new value.
            Self::Field if name == "pending_restart_reason" => Self::Parameters,
            Self::Field if matches!(name, "slots" | "tags") => Self::Holds(Content::Name),
            Self::Field if FIELDS.binary_search(&name).is_ok() => Self::Field,
            Self::Field => Self::Unknown,
            Self::Holds(content) => Self::Holds(content),
            Self::Unknown => match content_anywhere(name) {
                Some(Content::Word) => Self::Holds(Content::Word),
                _ => Self::Unknown,
            },
            Self::Secret => Self::Secret,
        }
    }

    fn misplaced(name: &str) -> Self {
        match name {
            "initdb" => Self::Options,
            "parameters" => Self::Parameters,
            _ => content_anywhere(name).map_or(Self::Unknown, Self::of),
        }
    }

    fn of(content: Content) -> Self {
        if content == Content::Hidden { Self::Unknown } else { Self::Holds(content) }
    }

    fn item(self) -> Self {
        match self {
            Self::Known(document, section) => match section.below("[]") {
                Some(next) => Self::Known(document, next),
                None => Self::of(self.content()),
            },
            Self::Holds(content) => Self::Holds(content.of_item()),
            place => place,
        }
    }

    fn content(self) -> Content {
        match self {
            Self::Known(_, section) => section.content(),
            Self::Field | Self::Options => Content::Name,
            Self::Holds(content) => content,
            Self::Parameters | Self::Unknown | Self::Secret => Content::Hidden,
        }
    }

    /// What stands for a key that is not shown. Of a principal in an ACL, rules need the scheme, or that there is a colon.
    fn hidden_key(self, name: &str, number: usize) -> String {
        let is_principal = matches!(self, Self::Known(_, section) if path(section) == ACLS);
        match name.split_once(':') {
            Some((scheme, _)) if is_principal && ACL_SCHEMES.contains(&scheme) => format!("{scheme}:***{number}"),
            Some(_) if is_principal => format!("***{number}:***"),
            _ => format!("***{number}"),
        }
    }

    /// Whether the name of a key there is shown: free names of known sections are, below unknown ones only words.
    fn shows_key(self, name: &str) -> bool {
        let is_name = || name.chars().all(|letter| letter.is_alphanumeric() || "_-./".contains(letter));
        match self {
            // A line of pg_hba with a colon in it is a key.
            Self::Known(..) | Self::Holds(_) if self.content() == Content::Access => {
                hidden(Content::Access, name).is_empty()
            }
            Self::Known(..) | Self::Field | Self::Options | Self::Holds(_) => {
                is_name() || is_template(name) || is_distinguished_name(name)
            }
            Self::Parameters | Self::Unknown => {
                // A word with digits may be a password, unless it is built or spelt like the name of a setting.
                let is_like_a_setting = || {
                    content_anywhere(name).is_some()
                        || name.contains('_') && !name.contains(char::is_uppercase)
                        || Parameter::nearest(name, None).is_some()
                };
                is_template(name)
                    || is_name()
                        && !prose::has_random_part(name)
                        && (!name.bytes().any(|byte| byte.is_ascii_digit()) || is_like_a_setting())
            }
            Self::Secret => false,
        }
    }
}

/// The fields of Patroni's keys and answers, and the columns of patronictl, at any depth; sorted.
///
/// Source: patroni/ha.py, `Ha.touch_member`; api.py, `RestApiHandler.get_postgresql_status` and `_write_status_response`; utils.py,
/// `cluster_as_json`; ctl.py, `output_members` and `history`; dcs/__init__.py; 2.0.0 to 5.0.0.
const FIELDS: &[&str] = &[
    "api_url",
    "application_name",
    "at",
    "candidate",
    "checkpoint_after_promote",
    "client_addr",
    "cluster",
    "cluster_unlocked",
    "conn_url",
    "current_site",
    "database_system_identifier",
    "dcs_last_seen",
    "failsafe_mode_is_active",
    "from",
    "group",
    "host",
    "initialize",
    "lag",
    "lag_in_mb",
    "latest_end_lsn",
    "leader",
    "location",
    "logger_queue_size",
    "logger_records_lost",
    "lsn",
    "member",
    "members",
    "name",
    "new_leader",
    "optime",
    "patroni",
    "pause",
    "paused",
    "pending_restart",
    "port",
    "postgres_version",
    "postmaster_start_time",
    "proxy_url",
    "quorum",
    "quorum_standby",
    "reason",
    "receive_lag",
    "receive_lsn",
    "received_location",
    "replay_lag",
    "replay_lsn",
    "replayed_location",
    "replayed_timestamp",
    "replication",
    "replication_state",
    "restart_pending",
    "retain_slots",
    "role",
    "schedule",
    "scheduled_at",
    "scheduled_failover",
    "scheduled_restart",
    "scheduled_switchover",
    "scope",
    "server_version",
    "site",
    "state",
    "sync_priority",
    "sync_standby",
    "sync_state",
    "timeline",
    "timeout",
    "timestamp",
    "tl",
    "to",
    "unknown_columns",
    "usename",
    "version",
    "watchdog_failed",
    "xlog",
    "xlog_location",
];

/// Options of initdb and pg_basebackup whose values are names.
const OPTIONS: &[&str] = &[
    "auth-host",
    "auth-local",
    "builtin-locale",
    "checkpoint",
    "compress",
    "encoding",
    "format",
    "icu-locale",
    "label",
    "lc-collate",
    "lc-ctype",
    "lc-messages",
    "lc-monetary",
    "lc-numeric",
    "lc-time",
    "locale",
    "locale-provider",
    "manifest-checksums",
    "max-rate",
    "slot",
    "sync-method",
    "text-search-config",
    "wal-method",
    "wal-segsize",
    "xlog-method",
];

/// Whether it names the holder of a certificate: `CN=patroni,O=Example`.
fn is_distinguished_name(name: &str) -> bool {
    let is_attribute = |part: &str| {
        part.trim().split_once('=').is_some_and(|(kind, value)| {
            ["CN", "OU", "O", "L", "ST", "C", "DC"].contains(&kind)
                && value.chars().all(|letter| letter.is_alphabetic() || "_-. ".contains(letter))
        })
    };
    name.split(',').all(is_attribute)
}

fn path(section: &Section) -> &'static str {
    section.key.map_or("", |key| key.path)
}

/// Extensions whose parameters hold no secrets.
const EXTENSIONS: [&str; 12] = [
    "auto_explain",
    "citus",
    "cron",
    "passwordcheck",
    "pg_prewarm",
    "pg_stat_statements",
    "pgaudit",
    "plpgsql",
    "pg_wait_sampling",
    "pg_stat_monitor",
    "pg_qualstats",
    "timescaledb",
];

/// What the value of a parameter of PostgreSQL is.
fn content_of_parameter(name: &str) -> Content {
    let extension = name.split_once('.').map(|(extension, _)| extension);
    match Parameter::definitions(name).last().map(|parameter| parameter.kind) {
        Some(Kind::Text) if name.ends_with("_command") => Content::Command,
        Some(Kind::Text) if name == "primary_conninfo" => Content::Conninfo,
        Some(Kind::Text) => Content::Name,
        Some(_) => Content::Word,
        None if name.ends_with("key") => Content::Hidden,
        None if extension.is_some_and(|extension| EXTENSIONS.contains(&extension)) => Content::Word,
        None => Content::Hidden,
    }
}

/// What a key of this name holds wherever it stands; `None` if the schema has no such name, or several that differ.
fn content_anywhere(name: &str) -> Option<Content> {
    static NAMES: LazyLock<HashMap<&str, Content>> = LazyLock::new(|| {
        let mut names = HashMap::new();
        for key in schema::keys() {
            let content = key.content();
            for name in key.path.rsplit('.').next().into_iter().flat_map(|names| names.split('|')) {
                let known = names.entry(name).or_insert(content);
                if *known != content {
                    *known = Content::Hidden;
                }
            }
        }
        names
    });
    // Only in the sections of a DCS is `key` the name of a file.
    if is_secret_key(name) || name == "key" {
        return Some(Content::Hidden);
    }
    let of_parameter = || Some(content_of_parameter(name)).filter(|content| *content != Content::Hidden);
    NAMES.get(name).copied().or_else(of_parameter)
}

/// Whether the value of an unknown key is a switch, has a unit, or is a number under a name for numbers. Other numbers may be PINs.
fn is_measure(name: &str, node: &Node) -> bool {
    const MEASURES: [&str; 24] = [
        "buffers",
        "connections",
        "cost",
        "count",
        "delay",
        "factor",
        "interval",
        "lag",
        "limit",
        "loop",
        "margin",
        "max",
        "maximum",
        "mem",
        "min",
        "port",
        "priority",
        "retries",
        "retry",
        "size",
        "timeout",
        "ttl",
        "wait",
        "workers",
    ];
    let is_misspelt_number = || {
        static NUMBERS: LazyLock<Vec<&str>> = LazyLock::new(|| {
            let numbers = schema::keys().filter(|key| matches!(key.kind, schema::Kind::Integer(_)));
            numbers.filter_map(|key| key.path.rsplit('.').next()).collect()
        });
        let is_alike = |known: &str| {
            name.chars().count().abs_diff(known.len()) <= 1 && strsim::damerau_levenshtein(name, known) <= 1
        };
        NUMBERS.iter().copied().any(is_alike)
            || Parameter::nearest(name, None).is_some_and(|known| content_of_parameter(known) == Content::Word)
    };
    match &node.value {
        Value::String(text) if is_switch_or_measure(text.as_str()) => true,
        Value::String(text) if text.as_str().parse::<f64>().is_err() => false,
        Value::String(_) | Value::Int(_) | Value::Float(_) => {
            !name.contains("key")
                && (name.split(['_', '.', '-']).any(|word| MEASURES.contains(&word)) || is_misspelt_number())
        }
        _ => false,
    }
}

struct Walk<'a> {
    text: &'a str,
    /// Whether a person wrote the text, so that a part of a value may look like a key.
    has_loose_keys: bool,
    kept: Kept,
    /// Where secrets stand.
    secrets: HashSet<Span>,
    at_sign: AtSign,
}

/// Finds out whether an `@` follows in the same line. Places come in order, so that a long line is searched once.
#[derive(Default)]
struct AtSign {
    /// From where it was looked for, and where the next one or the line's end is.
    searched: Range<usize>,
}

impl AtSign {
    fn follows(&mut self, text: &str, from: usize) -> bool {
        if !(self.searched.start..=self.searched.end).contains(&from) {
            let rest = text.get(from..).unwrap_or_default();
            self.searched = from..from + memchr::memchr2(b'@', b'\n', rest.as_bytes()).unwrap_or(rest.len());
        }
        text.get(self.searched.end..).is_some_and(|rest| rest.starts_with('@'))
    }
}

impl Walk<'_> {
    fn see(&mut self, node: &mut Node, place: Place) {
        let is_secret = matches!(place, Place::Secret);
        match &mut node.value {
            Value::Sequence(items) => {
                for item in items {
                    // An argument with a colon in it is a mapping.
                    let is_argument = place.content() == Content::Command && item.as_mapping().is_some();
                    self.see(item, if is_argument { Place::Secret } else { place.item() });
                }
            }
            Value::Mapping(mapping) => self.see_entries(mapping, place),
            Value::Secret(_) => self.hide(node.span),
            Value::Null => self.kept.visible.push(range(node.span)),
            Value::Bool(_) if !is_secret => self.kept.visible.push(range(node.span)),
            Value::String(_) if !is_secret => self.see_text(node, place.content()),
            value => {
                let is_short = || node.span.end.saturating_sub(node.span.start) <= MAX_NUMBER_BYTES;
                let is_shown = !is_secret
                    && !matches!(value, Value::Binary(_))
                    && match place.content() {
                        Content::Word | Content::Name | Content::User | Content::Path | Content::Address => true,
                        Content::Hidden => false,
                        _ => is_short(),
                    };
                if is_shown {
                    self.kept.visible.push(range(node.span));
                    return;
                }
                self.secrets.insert(node.span);
                self.hide(node.span);
                *value = Value::Secret(Secret::new(std::mem::replace(value, Value::Null)));
            }
        }
    }

    fn see_entries(&mut self, mapping: &mut Mapping, place: Place) {
        let mut secret_end = None;
        for (index, entry) in mapping.entries.iter_mut().enumerate() {
            let name = if let Value::String(name) = &entry.key.value { name.clone() } else { Text::default() };
            let is_scalar = !matches!(entry.value.value, Value::Sequence(_) | Value::Mapping(_));
            // In braces, what follows a comma inside of a password is a key without a colon.
            let behind = || self.text.get(entry.key.span.end..).unwrap_or(":").trim_start();
            let follows_secret = secret_end.is_some_and(|end| end + ",".len() == entry.key.span.start);
            let is_key = !self.has_loose_keys
                || behind().starts_with(':') && !follows_secret
                || content_anywhere(&name).is_some()
                // Roles list parameters as `{option: name, value: …}`.
                || matches!(place, Place::Parameters)
                    && behind().trim_start_matches(['"', '\'', ',', ' ', '\r', '\n']).starts_with("value");
            // `/failsafe` and `/status` have names of members as keys, which may hold any character.
            let is_of_member = !self.has_loose_keys
                && matches!(place, Place::Holds(Content::Name))
                && hidden(Content::Name, &name).is_empty();
            match is_of_member || is_key && place.shows_key(&name) {
                true => self.kept.visible.push(range(entry.key.span)),
                false => {
                    self.hide(entry.key.span);
                    // Keys become names of settings; these are distinguished and reveal nothing.
                    entry.key.value = Value::String(place.hidden_key(&name, index + 1).into());
                }
            }
            let below = place.below(&name, is_scalar);
            let is_open = matches!(below, Place::Secret) && entry.value.style == Style::Plain;
            secret_end =
                is_open.then_some(entry.value.span.end).filter(|end| self.text.as_bytes().get(*end) == Some(&b','));
            let is_harmless = self.has_loose_keys && matches!(below, Place::Unknown) && is_measure(&name, &entry.value);
            self.see(&mut entry.value, if is_harmless { Place::Holds(Content::Word) } else { below });
        }
    }

    fn see_text(&mut self, node: &mut Node, content: Content) {
        let Value::String(text) = &mut node.value else { return };
        // A URL's password may go on in the comment behind it.
        let is_cut = text.expose().contains("://") && self.at_sign.follows(self.text, node.span.end);
        let content = if is_cut { Content::Hidden } else { content };
        let ranges = hidden(content, text.expose());
        if ranges.is_empty() {
            self.kept.visible.push(range(node.span));
            return;
        }
        let seen = shown(text.expose(), &ranges);
        if node.style == Style::Block && ranges == [0..text.expose().len()] {
            self.hide(node.span);
            *text = Text::masked(text.expose().to_owned(), seen);
            return;
        }
        let span = range(node.span);
        let quote = usize::from(node.style == Style::Quoted);
        let source = self.text.get(span.clone()).unwrap_or_default();
        let is_verbatim = source.get(quote..source.len().saturating_sub(quote)) == Some(text.expose());
        let is_escaped = node.style == Style::Quoted;
        if is_verbatim {
            self.keep_parts(span, quote, &ranges);
        } else if is_escaped {
            self.hide(node.span);
        } else {
            // The lines as they stand; those of a block behind its `|` or `>`.
            let head = source.find('\n').filter(|_| node.style == Style::Block).unwrap_or(0);
            let lines = &source[head..];
            let mut parts = hidden(content, lines);
            // Where YAML folds them, the beginning of a line goes on from the one before.
            if node.style != Style::Block || source[..head].contains('>') {
                parts.extend(hidden(content, &lines.replace(['\n', '\r'], " ")));
            }
            self.keep_parts(span, head, &parts);
        }
        *text = Text::masked(text.expose().to_owned(), seen);
    }

    /// Shows a text but for parts of it, whose offsets count from `start` behind the beginning.
    fn keep_parts(&mut self, span: Range<usize>, start: usize, parts: &[Range<usize>]) {
        let at = span.start + start;
        self.kept.hidden.extend(parts.iter().map(|part| at + part.start..at + part.end));
        self.kept.visible.push(span);
    }

    fn hide(&mut self, span: Span) {
        self.kept.hidden.push(range(span));
    }
}

/// The longest number that is shown as an argument.
const MAX_NUMBER_BYTES: usize = 5;

fn range(span: Span) -> Range<usize> {
    span.start..span.end.max(span.start)
}

fn conceal_places(node: &mut Node, places: &HashSet<Span>) {
    match &mut node.value {
        _ if places.is_empty() => {}
        Value::Sequence(items) => items.iter_mut().for_each(|item| conceal_places(item, places)),
        Value::Mapping(mapping) => {
            for (index, entry) in mapping.entries.iter_mut().enumerate() {
                if places.contains(&entry.key.span) {
                    entry.key.value = Value::String(format!("***{}", index + 1).into());
                }
                conceal_places(&mut entry.value, places);
            }
        }
        Value::Null | Value::Secret(_) => {}
        value if places.contains(&node.span) => {
            *value = Value::Secret(Secret::new(std::mem::replace(value, Value::Null)));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source_map::SourceId;
    use crate::syntax::{json, yaml};

    fn parse(text: &str) -> Option<Node> {
        json::parse(SourceId(0), text).ok().or_else(|| yaml::parse(SourceId(0), text).ok())
    }

    /// What is shown of a text; `·` stands for a masked byte.
    #[track_caller]
    fn check(text: &str, expect: &str) {
        let mut tree = parse(text);
        let shown = show(text, tree.as_mut(), Origin::Local);
        assert_eq!(shown.as_str().replace('*', "·"), expect.replace('*', "·"), "{text}");
    }

    #[track_caller]
    fn check_tree(text: &str, expect: &str) {
        let mut tree = parse(text).expect("it parses");
        show(text, Some(&mut tree), Origin::Local);
        assert_eq!(format!("{tree:?}"), expect);
    }

    #[test]
    fn known_harmless_values_are_shown() {
        for text in [
            "scope: demo\nname: pg-1\n",
            "etcd3:\n  hosts: [10.0.0.1:2379, 10.0.0.2:2379]\n  protocol: https\n  cacert: /etc/ssl/ca.pem\n",
            "bootstrap:\n  dcs:\n    ttl: 30\n    postgresql:\n      parameters: {max_connections: 100, work_mem: 4MB}\n",
            "restapi:\n  listen: 0.0.0.0:8008\n  connect_address: '10.0.0.1:8008'\n",
            "postgresql:\n  pg_hba:\n  - host all all 10.0.0.0/8 md5\n  - local all all peer\n",
            "postgresql:\n  parameters:\n    archive_command: test ! -f /a/%f && cp %p /a/%f\n",
            "postgresql:\n  authentication:\n    superuser: {username: postgres, sslmode: require}\n",
            "tags: {nofailover: true, datacenter: dc1}\n",
            "bootstrap:\n  initdb:\n  - encoding: UTF8\n  - data-checksums\n",
            "slots: {a: {type: physical}}\n",
            "postgresql: &common\n  use_slots: true\nx: *common\n",
            "ttl: 30 # the default is 30 s\n",
            "loop_wiat: 10\nfoo: 16MB\nbar: 'on'\n",
            "name: a # patrolint: allow[PTL101] because\n",
        ] {
            check(text, text);
        }
    }

    #[test]
    fn everything_else_is_hidden_with_its_structure() {
        check("a: b1\nscope: demo\n", "a: **\nscope: demo\n");
        check("# old: hunter2\nname: a # qq7 c\n", "# **** *******\nname: a # *** *\n");
        check("password: a\n# was admin\n", "password: *\n# *** *****\n");
        check("pin: 1234\n", "pin: ****\n");
        check("postgresql:\n  pasword: x\n  foo: [a, {b: c}]\n", "postgresql:\n  pasword: *\n  foo: [*, {b: *}]\n");
        check("ttl: hunter2\n", "ttl: *******\n");
        check("restapi: {authentication: 'a:b'}\n", "restapi: {authentication: '***'}\n");
        check("password: &x1 a\nname: *x1\n", "password: &x1 *\nname: *x1\n");
        check("restapi:\n  http_extra_headers: {X-Key: abc}\n", "restapi:\n  http_extra_headers: {X-Key: ***}\n");
        check(
            "postgresql:\n  callbacks:\n    on_start: \"a \\\"b\\\" c\"\n",
            &format!("postgresql:\n  callbacks:\n    on_start: {}\n", "*".repeat(11)),
        );
        check(
            "postgresql:\n  callbacks:\n    on_stop: |\n      /a --key b9\n      /c d9\n",
            "postgresql:\n  callbacks:\n    on_stop: |\n      /a --key **\n      /c **\n",
        );
    }

    #[test]
    fn a_folded_line_does_not_begin_a_command() {
        for (head, lines) in [(">-\n      sshpass -p", "sesame"), ("sshpass -p", "sesame")] {
            let text = |last: &str| format!("postgresql:\n  callbacks:\n    on_stop: {head}\n      {last}\n");
            check(&text(lines), &text("******"));
        }
    }

    #[test]
    fn of_patronis_documents_only_its_own_fields_are_shown() {
        let check = |key: &str, text: &str, expect: &str| {
            let mut tree = json::parse(SourceId(0), text).ok();
            assert_eq!(show(text, tree.as_mut(), Origin::of_key(key)).as_str(), expect, "{key}");
        };
        assert!(FIELDS.is_sorted());
        let member = r#"{"state":"running","tags":{"site":"a"},"note":"ab"}"#;
        check("/service/demo/members/config", member, &member.replace("ab", "**"));
        check("failsafe", r#"{"pg 1":"http://a:8008/patroni"}"#, r#"{"pg 1":"http://a:8008/patroni"}"#);
        check("optime/leader", "67108864", "67108864");
        check("/service/demo/backup", "sesame", "******");
        check("/service/demo/backup", r#"{"state":"a"}"#, r#"{"state":"*"}"#);
    }

    #[test]
    fn what_does_not_parse_is_shown_as_structure() {
        check("scope: demo\nname: [\n", "scope: demo\nname: [\n");
        check("ttl: 30\n\tname: pg1\npassword: ab\n", "ttl: 30\n\tname: pg1\npassword: **\n");
        check(
            "a: [\npostgresql:\n  authentication:\n    superuser:\n      password:\n        b: c\n      username: d\n",
            "a: [\npostgresql:\n  authentication:\n    superuser:\n      password:\n        ****\n      username: d\n",
        );
        check("{\"ttl\": 30, \"password\": \"x,y\", \"z\": 1", "{\"ttl\": 30, \"password\": **,**, \"z\": *");
        check("name: [\nhunter2\n", "name: [\n*******\n");
    }

    #[test]
    fn trees_hide_the_same() {
        check_tree("a: 1\nname: x\nttl: 20\n", r#"{"a": Secret(***), "name": "x", "ttl": 20}"#);
        check_tree("x: {password: {a: 1}}\n", r#"{"x": {"password": {"***1": Secret(***)}}}"#);
        check_tree("x: &x hunter\npassword: *x\n", r#"{"x": Secret(***), "password": Secret(***)}"#);
        check_tree(
            "bootstrap: {post_init: run --token abc /x}\n",
            r#"{"bootstrap": {"post_init": "run --token *** /x"}}"#,
        );
    }

    #[test]
    fn what_is_hidden_is_judged_as_it_is() {
        let tree = |text: &str| {
            let mut tree = parse(text).expect("it parses");
            show(text, Some(&mut tree), Origin::Local);
            tree
        };
        assert!(tree("bootstrap: {post_init: a b1}") != tree("bootstrap: {post_init: a b2}"));
        assert!(tree("bootstrap: {post_init: a b1}") == tree("bootstrap: {post_init: 'a b1'}"));
    }

    #[test]
    fn what_is_redacted_parses_as_before() {
        let key = RandomState::new();
        let check = |text: &str, expect: &str| {
            let redacted = redact(text, parse(text).as_mut(), Origin::Local, &key);
            let marks = regex::Regex::new("redacted-[0-9a-f]{16}").expect("it is one");
            assert_eq!(marks.replace_all(&redacted, "§"), expect);
            assert!(parse(&redacted).is_some(), "{redacted}");
        };
        check(r#"{"password": "hunter2", "ttl": 30}"#, r#"{"password": "§", "ttl": 30}"#);
        check("password: hunter2 # mine\n", "password: § # ****\n");
        check("password: 'it''s'\n", "password: '§'\n");
        check("password: |\n  a\n  b\nttl: 30\n", "password: §\nttl: 30\n");
        check("password: &x1 a\nttl: &y 30\nloop_wait: *y\n", "password:     §\nttl: &y 30\nloop_wait: *y\n");
        check("postgresql: {callbacks: {on_stop: /a --token b}}", "postgresql: {callbacks: {on_stop: /a --token §}}");
    }

    #[test]
    fn masking_keeps_the_length_of_a_long_line() {
        for value in ["a b", "http://a", "password=x"] {
            let text = format!("[{}0]", format!("\"{value}\",").repeat(150_000));
            assert_eq!(show(&text, parse(&text).as_mut(), Origin::Patroni).as_str().len(), text.len());
        }
    }

    #[test]
    fn redacted_secrets_compare_as_before() {
        let key = RandomState::new();
        let redacted = |text: &str| redact(text, parse(text).as_mut(), Origin::Local, &key);
        assert_eq!(redacted("password: a"), redacted("password: a"));
        assert_ne!(redacted("password: a"), redacted("password: b"));
        assert_ne!(
            redacted("password: a"),
            redact("password: a", parse("password: a").as_mut(), Origin::Local, &RandomState::new())
        );
        let number = parse(&redacted("password: 12345")).and_then(|tree| tree.get("password").cloned());
        assert!(number.is_some_and(|number| matches!(number.value, Value::Int(_))));
    }
}
