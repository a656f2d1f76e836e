//! What a file is, and what it holds: by its content first, by its own name second, never by the path above it.
//!
//! Bytes in; documents by form out. Each form has a file here and a row in `FORMS`. Absent: what the facts mean, and which
//! of them count. The names of Patroni's settings are handed in as a [`Vocabulary`].

mod access;
mod capture;
mod capture_addition;
mod cluster;
mod commands;
mod configuration;
mod consul;
mod consul_details;
mod consul_lines;
mod consul_servers;
mod consul_transcript;
pub mod content;
mod control_data;
mod deployment;
mod dynamic_configuration;
mod etcd2;
mod etcd3_alarms;
mod etcd3_fields;
mod etcd3_json;
mod etcd3_lease_list;
mod etcd3_lease_text;
mod etcd3_leases;
mod etcd3_server_text;
mod etcd3_servers;
mod etcd3_simple;
mod etcd_server_rows;
pub mod haproxy;
mod history;
mod json_documents;
mod key_transcript;
pub mod kubernetes;
mod kubernetes_describe;
mod kubernetes_events;
mod kubernetes_output;
mod kubernetes_table;
mod kubernetes_text;
mod left_out;
mod log;
mod log_records;
mod magic;
mod member;
mod metrics;
mod mustache;
mod names;
mod other_tools;
mod paths;
mod patrolint_keys;
pub mod patrolint_servers;
mod patronictl_history;
mod patronictl_list;
mod patronictl_query;
mod patronictl_table;
mod patronictl_version;
pub mod pgbackrest;
pub mod pgbouncer;
mod probe;
pub mod problem;
pub mod psql;
pub mod psql_table;
mod request_transcript;
mod session;
mod silent;
mod table_damage;
mod template;
#[cfg(test)]
mod testing;
mod unbordered;
mod unevaluated;
mod unfinished;
mod unreachable;
mod unread_output;
pub mod vip_manager;
mod walg;
mod zookeeper_server;
mod zookeeper_stats;

use std::borrow::Cow;

use patrolint_model::bounds::{MAX_CONFIGURATION_BYTES, MAX_DOCUMENT_BYTES, MAX_LINES, has_too_many_lines};
use patrolint_model::source_map::{NOWHERE, Position, SourceMap};
use patrolint_model::syntax::tree::{Mapping, Node, Value, size_of_json};
use patrolint_model::syntax::yaml;

use crate::dump::{KeyDump, Malformed};
use crate::forms::content::{Body, Configuration, Content, Document};
use crate::forms::names::Names;
use crate::forms::problem::{DocumentError, Problem};
use crate::input::text::{DecodedText, TextEncoding};
use crate::input::{RawFile, Unread, may_matter, text};
use crate::stored::NewerFormat;
use crate::{grave, pasted, pasted_report};

pub use crate::forms::magic::is_text_with_zeros;
pub use crate::forms::names::{FileName, Vocabulary};
pub use crate::forms::other_tools::{is_of_proxy, may_be_output, of_lines as tool_of_yaml};
pub use crate::forms::psql_table::rows_within as sql_rows_within;
pub use crate::forms::session::{command as prompted_command, host_in_prompt};
pub use crate::forms::unbordered::ROLES as MEMBER_ROLES;
pub use crate::forms::unevaluated::is_whole_configuration;
pub use crate::forms::unfinished::completed;

/// What a log is called in the list of files that were read.
pub const LOG_FORM: &str = log::FORM.name;

/// All forms, sorted. A text is of one form of a shape at most, so that their order makes no difference.
const FORMS: &[&Form] = &[
    &access::FORM,
    &capture::FORM,
    &capture_addition::FORM,
    &cluster::FORM,
    &commands::FORM,
    &configuration::FORM,
    &consul::FORM,
    &consul_details::FORM,
    &consul_lines::FORM,
    &consul_servers::HEALTH,
    &consul_servers::TABLE,
    &control_data::FORM,
    &deployment::FORM,
    &dynamic_configuration::FORM,
    &etcd2::FORM,
    &etcd3_alarms::FORM,
    &etcd3_alarms::JSON,
    &etcd3_fields::FORM,
    &etcd3_json::FORM,
    &etcd3_lease_list::FORM,
    &etcd3_lease_text::FORM,
    &etcd3_leases::FORM,
    &etcd3_server_text::FORM,
    &etcd3_servers::FORM,
    &etcd3_simple::FORM,
    &haproxy::FORM,
    &history::FORM,
    &kubernetes::FORM,
    &kubernetes_events::FORM,
    &kubernetes_table::FORM,
    &kubernetes_text::FORM,
    &left_out::FORM,
    &log::FORM,
    &log_records::FORM,
    &member::FORM,
    &metrics::FORM,
    &paths::FORM,
    &patrolint_keys::FORM,
    &patrolint_servers::FORM,
    &patronictl_history::FORM,
    &patronictl_list::FORM,
    &patronictl_query::FORM,
    &patronictl_table::FORM,
    &patronictl_version::FORM,
    &pgbackrest::FORM,
    &pgbouncer::FORM,
    &probe::FORM,
    &psql::FORM,
    &silent::FORM,
    &template::FORM,
    &unreachable::FORM,
    &vip_manager::FORM,
    &walg::FORM,
    &zookeeper_server::FORM,
    &zookeeper_stats::FORM,
];

/// A form of input.
pub(crate) struct Form {
    /// What a text of this form is, with its article.
    name: &'static str,
    /// What such a text is written in.
    shape: Shape,
    /// A file of this form, its name and its text, as small as possible.
    #[cfg_attr(not(test), expect(dead_code, reason = "the tests read it"))]
    example: (&'static str, &'static str),
    /// Reads a text; `None`: it is not of this form. An error is a text of this form that is broken.
    read: fn(&mut Text<'_>) -> Option<Result<Content, Problem>>,
}

/// What texts are written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// Files of other tools, which are of no other form.
    Foreign,
    /// One JSON document or several.
    Json,
    /// Lines that are neither JSON nor YAML.
    Text,
    /// A mapping in YAML or JSON.
    Tree,
}

/// A text that is to be recognised.
pub(crate) struct Text<'a> {
    file: FileName<'a>,
    /// What the spans of `documents` point into.
    text: &'a str,
    /// The JSON documents in it, or its one YAML document.
    documents: Vec<Node>,
    vocabulary: Vocabulary<'a>,
}

/// The name of a text's form, and what it holds.
type Recognised = (&'static str, Content);

impl Text<'_> {
    /// The document, if there is exactly one.
    fn document(&self) -> Option<&Node> {
        match self.documents.as_slice() {
            [document] => Some(document),
            _ => None,
        }
    }

    /// The text with its document, which is then gone from here.
    fn take_body(&mut self) -> Option<Body> {
        Some(Body { text: self.text.to_owned(), tree: self.documents.pop()? })
    }

    /// The names at the top of the document, if it is a mapping.
    fn names(&self) -> Option<Names> {
        Some(Names::of(self.document()?.as_mapping()?, self.vocabulary))
    }

    /// Whether another program could load it as it is: it is no template, and no larger than a configuration can be.
    fn is_finished_configuration(&self) -> bool {
        let mut settings = self.text.lines().filter(|line| !line.trim_start().starts_with(['#', ';']));
        self.text.len() <= MAX_CONFIGURATION_BYTES
            && !self.file.is_template()
            && !settings.any(|line| ["{{", "{%", "<%"].iter().any(|mark| line.contains(mark)))
    }

    /// Reads the text in the form of this shape that it is of.
    fn read_as(&mut self, shape: Shape) -> Option<Result<Recognised, Problem>> {
        let mut forms = FORMS.iter().filter(|form| form.shape == shape);
        forms.find_map(|form| Some((form.read)(self)?.map(|content| (form.name, content))))
    }

    /// Reads a configuration, unless the document is another tool's.
    fn read_tree(&mut self) -> Option<Result<Recognised, Problem>> {
        let tool = other_tools::of_document(self.document()?);
        match tool.filter(|_| !self.names().is_some_and(Names::are_surely_local)) {
            Some(tool) => Some(Err(Problem::Unknown(tool))),
            None => self.read_as(Shape::Tree),
        }
    }
}

/// Finds out what a file is, and decodes it.
///
/// # Errors
///
/// The file is none of the known forms, or a broken one.
pub fn identify(file: &RawFile, vocabulary: Vocabulary<'_>) -> Result<Document, DocumentError> {
    let (name, bytes, named) = (file.name.clone(), file.bytes.as_slice(), file.named);
    let fail = |problem, is_known_form| DocumentError { name: name.clone(), problem, is_known_form };
    match file.unread.clone() {
        Some(Unread::Excluded(what)) => return Err(fail(Problem::Unknown(what), false)),
        Some(Unread::Skipped(reason) | Unread::Deselected(reason)) => {
            return Ok(Document { name, form: "".into(), content: Content::Unread(reason) });
        }
        Some(Unread::Failed(reason)) => return Err(fail(Problem::Unreadable(reason), true)),
        Some(Unread::Withheld(reason)) => {
            let own = FileName::of(&name, named);
            let is_configuration = own.name.contains("patroni") && own.name.contains(".y");
            return Err(fail(Problem::Withheld(reason.to_owned()), is_configuration || own.is_of_a_form()));
        }
        Some(Unread::Exceeds(reason)) => return Err(fail(Problem::Exceeds(reason), true)),
        Some(Unread::Deferred(deferred)) => return Err(fail(Problem::Exceeds(deferred.reason()), deferred.may_matter)),
        Some(Unread::Packed(_) | Unread::Binary) => {
            let problem = not_text(&name, bytes).unwrap_or(Problem::Binary(magic::BINARY));
            return Err(fail(problem, FileName::of(&name, named).is_of_a_form()));
        }
        None if has_too_many_lines(bytes) => {
            return Err(fail(Problem::Exceeds(format!("it has more than {MAX_LINES} lines")), may_matter(bytes)));
        }
        None => {}
    }
    let file = FileName::of(&name, named);
    let not_evaluated = |bytes: &[u8]| {
        let key = unevaluated::setting(&name, bytes).filter(|key| {
            !file.is_documentation()
                && pasted_report::other_lines(&String::from_utf8_lossy(bytes)).iter().any(|line| line.contains(key))
        })?;
        Some(fail(Problem::NotEvaluated(key.to_owned()), true))
    };
    let templates = mustache::configurations(&name, bytes, vocabulary);
    if !templates.is_empty() {
        return Ok(Document { form: mustache::NAME.into(), content: Content::Unfinished(templates), name });
    }
    if file.is_source_code() && !named {
        return Err(not_evaluated(bytes).unwrap_or_else(|| fail(Problem::Unknown("source code"), false)));
    }
    if file.is_documentation() && !named {
        return Err(fail(Problem::Unknown("documentation"), false));
    }
    if let Some(problem) = not_text(&name, bytes) {
        return Err(fail(problem, file.is_of_a_form()));
    }
    let DecodedText { text, encoding } = text::decode(bytes);
    if let Some(configuration) = not_utf8_configuration(file, encoding, bytes, vocabulary) {
        let content = Content::Configuration(configuration);
        return Ok(Document { form: configuration::FORM.name.into(), content, name });
    }
    if let Some(line) = grave::first_altered_setting(&name, &text) {
        return Err(fail(Problem::Unexplained(line), true));
    }
    // Standard input has no name that shows it to be YAML.
    let is_piped = named && file.can_be_prose() && other_tools::is_manifests(&text);
    let file = if is_piped { FileName { name: "manifests.yaml", ..file } } else { file };
    match content(file, &text, vocabulary).and_then(|recognised| as_saved(recognised, encoding)) {
        Ok((form, content)) => Ok(Document { form, content: with_grave_message(content, &text), name }),
        Err(problem) => {
            let is_bound = matches!(problem, Problem::Exceeds(_) | Problem::TooManyValues);
            let is_known_form = probe::has_mark(&text)
                || is_of_a_form(file, &text, &problem)
                || is_bound && may_matter(text.as_bytes());
            let is_foreign = !is_known_form && !is_bound;
            let is_foreign_code = is_foreign && !unevaluated::is_description(file, &text);
            let unevaluated = if is_foreign_code { not_evaluated(text.as_bytes()) } else { None };
            let unexplained =
                || Some(fail(Problem::Unexplained(grave::first_line(&text).filter(|_| is_foreign)?), true));
            Err(unevaluated.or_else(unexplained).unwrap_or_else(|| fail(problem, is_known_form)))
        }
    }
}

/// Why a file is not read as a text.
fn not_text(name: &str, bytes: &[u8]) -> Option<Problem> {
    let kind = magic::magic(bytes)?;
    Some(if is_text_with_zeros(name, bytes) { Problem::Zeros } else { Problem::Binary(kind) })
}

/// What a text is to the program that loads it. Patroni and PostgreSQL do not convert their files.
fn as_saved((form, content): Recognised, encoding: TextEncoding) -> Result<(Cow<'static, str>, Content), Problem> {
    match (content, encoding) {
        // PostgreSQL reads the mark as a part of the first word, which a rule reports.
        (Content::Access(mut file), TextEncoding::MarkedUtf8) if file.filled_in.is_none() => {
            file.text.insert(0, '\u{feff}');
            Ok((form.into(), Content::Access(file)))
        }
        (Content::Access(_), TextEncoding::Utf16) => Err(Problem::Encoding("UTF-16")),
        (content, _) => match (content, encoding.foreign_name()) {
            (content, None) => Ok((form.into(), content)),
            (Content::Configuration(_), Some(name)) => Err(Problem::Encoding(name)),
            (Content::Part(_), Some(_)) => Err(Problem::Unknown("YAML that is not UTF-8")),
            (content, Some(name)) => Ok((format!("{form}, in {name}").into(), content)),
        },
    }
}

fn with_grave_message(content: Content, text: &str) -> Content {
    let is_log = matches!(content, Content::Log(_) | Content::Passages(_) | Content::Unused(_));
    match is_log.then(|| grave::first_line(text)).flatten() {
        Some(line) => Content::Unexplained(Box::new(content), line),
        None => content,
    }
}

/// Whether a text that is not understood was one of the forms, before something broke it.
fn is_of_a_form(file: FileName<'_>, text: &str, problem: &Problem) -> bool {
    match problem {
        Problem::Malformed { .. } | Problem::NewerFormat(_) | Problem::Encoding(_) => true,
        // The proxy has nothing to serve, or the file was lost on its way.
        Problem::Empty if is_of_proxy(file) => true,
        // A whole document is something else, whatever its file is called; text in place of JSON is not.
        Problem::Unknown(_) => file.is_of_a_form() && !file.is_yaml() && !is_json_like(text),
        Problem::Empty | Problem::CutOff(_) if file.is_of_a_capture() => true,
        _ => file.is_of_a_form() || has_known_mark(text),
    }
}

/// What a person pasted: a session, or a text with traces of pasting. A file's name may show that it is something else.
fn content(file: FileName<'_>, text: &str, vocabulary: Vocabulary<'_>) -> Result<Recognised, Problem> {
    if probe::has_mark(text) {
        return Ok((probe::FORM.name, probe::content(text)?));
    }
    // These come first, because a comment in them can look like a command behind a prompt.
    let mut whole = Text { file, text, documents: Vec::new(), vocabulary };
    if let Some(content) = whole.read_as(Shape::Foreign) {
        return content;
    }
    let is_access = access::is_ident(file, text).is_some();
    let is_other = is_access || file.is_yaml() || file.is_json() && !session::is_status(text) || file.is_template();
    let is_script = !file.is_named && text.starts_with("#!");
    if is_other || is_script {
        return content_of(file, text, vocabulary);
    }
    let cleaned = pasted::clean(text);
    if session::has_mark(&cleaned) {
        // The reader of sessions finds only some forms among other text.
        let of_output = |problem| {
            let output =
                unread_output::below_prompt(&cleaned).and_then(|output| content_of(file, output, vocabulary).ok());
            output.ok_or(problem)
        };
        let as_one_form = || content_of(file, &cleaned, vocabulary).or_else(of_output);
        return session::read(&cleaned, vocabulary).map_or_else(as_one_form, Ok);
    }
    content_of(file, text, vocabulary).or_else(|problem| match cleaned {
        Cow::Owned(cleaned) => content_of(file, &cleaned, vocabulary).map_err(|_| problem),
        Cow::Borrowed(_) => Err(problem),
    })
}

/// What a text is that holds one thing.
fn content_of(file: FileName<'_>, text: &str, vocabulary: Vocabulary<'_>) -> Result<Recognised, Problem> {
    if text.trim().is_empty() && !etcd3_alarms::is_named_after_alarms(file) {
        return Err(Problem::Empty);
    }
    let may_be_yaml = (file.is_named || file.is_yaml()) && text.len() <= MAX_CONFIGURATION_BYTES;
    let mut read = Text { file, text, documents: Vec::new(), vocabulary };
    let mut not_json = None;
    // The warnings of etcdctl are JSON, whatever the format of its answer.
    if is_json_like(text)
        && etcd3_server_text::has_messages(text)
        && let Some(content) = etcd3_server_text::read_servers(text)
    {
        return Ok((etcd3_server_text::FORM.name, content?));
    }
    if is_json_like(text) {
        match json_documents::documents(text) {
            Ok(documents) => {
                documents.iter().try_for_each(NewerFormat::check_capture)?;
                read.documents = documents;
                let kind = match read.document().map(|document| &document.value) {
                    None => "a sequence of JSON documents",
                    Some(Value::Sequence(_)) => "a JSON list",
                    Some(_) => "JSON",
                };
                let content = read.read_as(Shape::Json).or_else(|| read.read_tree());
                return match content.unwrap_or(Err(Problem::Unknown(kind))) {
                    Ok((_, content)) if content.has_tree() && MAX_DOCUMENT_BYTES < size_of_json(text) => {
                        Err(Problem::TooManyValues)
                    }
                    content => content,
                };
            }
            Err(problem) => {
                // A log can begin with its level or time in brackets. No list that is read begins with a word or a number.
                let first = text.trim_start().strip_prefix('[').unwrap_or_default().trim_start();
                if first.starts_with(char::is_alphanumeric)
                    && let Some(content) = (log::FORM.read)(&mut read)
                {
                    return Ok((log::FORM.name, content?));
                }
                not_json = Some(problem);
            }
        }
    } else if let Some(content) = read.read_as(Shape::Text) {
        return content;
    }
    if pgbackrest::is_plain_info(text) {
        return Err(Problem::Unknown("the output of pgbackrest info without --output=json"));
    }
    let look = other_tools::of_text(file, text);
    if MAX_CONFIGURATION_BYTES < text.len() && (file.is_yaml() || access::is_ident(file, text).is_some()) {
        return Err(Problem::Exceeds(format!("it is larger than {} MiB", MAX_CONFIGURATION_BYTES >> 20)));
    }
    // Braces are also YAML.
    if !may_be_yaml {
        return Err(look.map(Problem::Unknown).or(not_json).unwrap_or(Problem::Unknown("text")));
    }
    match yaml::parse(NOWHERE, text) {
        Ok(tree) if matches!(tree.value, Value::Null) => Err(Problem::Empty),
        Ok(tree) => {
            let is_text = tree.as_mapping().is_none() && tree.as_sequence().is_none();
            let kind = look.unwrap_or(if is_text { "text" } else { "YAML" });
            read.documents = vec![tree];
            read.read_tree().unwrap_or(Err(not_json.unwrap_or(Problem::Unknown(kind))))
        }
        // PyYAML would read it.
        Err(error) if error.is_bound => Err(not_json.unwrap_or(Problem::Exceeds(error.message))),
        Err(error) => {
            let names = Names::of_lines(text, vocabulary);
            let look = other_tools::of_lines(text).filter(|_| !names.are_surely_local()).or(look);
            // To YAML, a first line with `#!` is a comment.
            let look =
                look.filter(|_| !(file.is_yaml() && text.starts_with("#!") && names.are_a_whole_configuration()));
            let is_ours =
                (names.were_local(&file) || names.are_dynamic(&file) && file.is_named) && look.is_none_or(is_template);
            // Patroni is not given a file with statements of a template, so it is not the one that fails to load it.
            if !file.is_named && template::has_statements(text) {
                return Err(Problem::Unknown(look.unwrap_or("a template")));
            }
            if is_ours || file.is_named && file.is_yaml() && look.is_none() {
                let content = Content::Configuration(Configuration::whole(text.to_owned(), Err(error)));
                return Ok((configuration::FORM.name, content));
            }
            let not_yaml = || Problem::Yaml { position: position(text, error.span.start), message: error.message };
            let look = look.map(Problem::Unknown);
            Err(look.or(not_json).unwrap_or_else(|| if file.is_yaml() { not_yaml() } else { Problem::Unknown("text") }))
        }
    }
}

/// Whether a look is that of a template, as which a configuration may be written.
fn is_template(look: &str) -> bool {
    look.ends_with("template")
}

/// Whether it begins as JSON does, and not with the mark of a template or the first section of a unit.
fn is_json_like(text: &str) -> bool {
    let text = text.trim_start();
    text.starts_with(['{', '[']) && !["{{", "{%", "{#", "[Unit]", "[Service]"].iter().any(|mark| text.starts_with(mark))
}

/// A configuration with a byte somewhere that is not UTF-8: Patroni does not start with it, and a rule reports it.
fn not_utf8_configuration(
    file: FileName<'_>,
    encoding: TextEncoding,
    bytes: &[u8],
    vocabulary: Vocabulary<'_>,
) -> Option<Configuration> {
    let may_be_yaml = (file.is_named || file.is_yaml()) && bytes.len() <= MAX_CONFIGURATION_BYTES;
    if !may_be_yaml || !matches!(encoding, TextEncoding::Guessed(_)) {
        return None;
    }
    let lossy = String::from_utf8_lossy(bytes);
    let mut error = yaml::decode(NOWHERE, bytes).err()?;
    // The bad byte has become U+FFFD, three bytes long.
    error.span.end = error.span.start + '\u{fffd}'.len_utf8();
    let is_configuration = Names::of_lines(&lossy, vocabulary).were_local(&file);
    is_configuration.then(|| Configuration::whole(lossy.into_owned(), Err(error)))
}

/// Whether a text that cannot be parsed was one of the known forms once.
fn has_known_mark(text: &str) -> bool {
    const MARKS: [&str; 12] = [
        "\"kvs\"",
        "\"create_revision\"",
        "\"modifiedIndex\"",
        "\"ModifyIndex\"",
        "\"granted-ttl\"",
        "\"ephemeralOwner\"",
        "\"capture_started\"",
        "\"dcs_last_seen\"",
        "\"database_system_identifier\"",
        "\"patroni\":",
        "/members/",
        "/initialize\"",
    ];
    let is_structured = text.trim_start().starts_with(['{', '[', '/', '"']);
    is_structured && MARKS.iter().any(|mark| text.contains(mark))
}

fn keys(form: &'static str, text: &str, dump: Result<KeyDump, Malformed>) -> Result<Content, Problem> {
    dump.map(Content::Keys).map_err(|Malformed { reason, offset }| {
        let place = offset.map(|offset| position(text, offset));
        let place = place.map(|place| format!(" (line {}, column {})", place.line, place.column));
        Problem::Malformed { form, reason: reason + &place.unwrap_or_default() }
    })
}

fn position(text: &str, offset: usize) -> Position {
    let mut sources = SourceMap::default();
    let source = sources.add("", text);
    sources.get(source).position(offset)
}

/// The mapping, if all its keys are absolute paths.
fn paths_of(document: &Node) -> Option<&Mapping> {
    let mapping = document.as_mapping().filter(|mapping| !mapping.entries.is_empty())?;
    let is_path = |key: &Node| key.as_str().is_some_and(|key| key.starts_with('/'));
    mapping.entries.iter().all(|entry| is_path(&entry.key)).then_some(mapping)
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOCABULARY: Vocabulary<'_> = Vocabulary {
        local: &["bootstrap", "etcd", "log", "name", "postgresql", "restapi", "scope", "tags", "watchdog"],
        dynamic: &["loop_wait", "pause", "postgresql", "slots", "ttl"],
        common: &["log", "name", "tags"],
    };

    fn file(name: &str, bytes: &[u8], named: bool) -> RawFile {
        RawFile { name: name.to_owned(), bytes: bytes.to_vec(), named, unread: None }
    }

    /// What a file is taken for, in one word, or why it is not understood.
    fn kind(file: RawFile) -> String {
        match identify(&file, VOCABULARY) {
            Err(error) => error.problem.to_string(),
            Ok(document) => match document.content {
                Content::Keys(dump) => format!("{:?} {:?} {}", dump.kind, dump.form, dump.keys.len()),
                Content::Stats(_) => "stats".to_owned(),
                Content::Leases(leases) => format!("{} leases", leases.len()),
                Content::Servers(servers) => format!("{} servers", servers.len()),
                Content::Member(answer) => format!("member {:?} of {:?}", answer.name, answer.scope),
                Content::Silent(members) => {
                    format!("silent {:?}", Vec::from_iter(members.iter().map(|it| (&it.name, &it.reason))))
                }
                Content::View(view) => format!("{:?} of {:?}", view.kind, view.scope),
                Content::Unfinished(configurations) => format!("{} unfinished", configurations.len()),
                Content::Configuration(configuration) => match configuration.tree {
                    Ok(_) => "configuration".to_owned(),
                    Err(error) => format!("configuration, {} at {}", error.message, error.span.start),
                },
                Content::Part(_) => "part".to_owned(),
                Content::Capture(capture) => format!("capture of {} at {:?}", capture.scope, capture.started),
                Content::DcsUnreachable(reason) => format!("unreachable: {reason}"),
                Content::Passages(passages) => {
                    let passage = |it: &content::Passage| format!("{} on line {}", it.form, it.first_line);
                    passages.iter().map(passage).collect::<Vec<_>>().join(", ")
                }
                Content::PatronictlVersion(version, _) => format!("patronictl {version}"),
                Content::Access(file) => format!("access, ident: {}", file.is_ident),
                Content::Deployment(deployment, found) => {
                    format!("{} variables, {} configurations", deployment.names.len(), found.len())
                }
                Content::Standbys(standbys) => format!("{} standbys", standbys.len()),
                Content::Log(_) => "log".to_owned(),
                Content::Unknown(_) => "unknown".to_owned(),
                Content::Remainder(_) => "remainder".to_owned(),
                Content::Probes(probes) => format!("{} probes", probes.len()),
                Content::Observations(observations) => format!("{} observations", observations.len()),
                Content::Releases(releases) => format!("releases of {:?}", releases.members.keys()),
                Content::Unused(what) => format!("unused: {what}"),
                Content::Unread(reason) => format!("unread: {reason}"),
                Content::Bounded(_, reason) => format!("bounded: {reason}"),
                Content::CutShort(_, reason) => format!("cut short: {reason}"),
                Content::Unexplained(_, line) => format!("an error on line {line}"),
            },
        }
    }

    /// `expect` whether the user named the file or it was found.
    fn check(name: &str, text: &str, expect: &str) {
        check_each(name, text, expect, expect);
    }

    fn check_each(name: &str, text: &str, if_named: &str, if_found: &str) {
        for (named, expect) in [(true, if_named), (false, if_found)] {
            assert_eq!(kind(file(name, text.as_bytes(), named)), expect, "{name}: {text:?}, named: {named}");
        }
    }

    const RANGE: &str =
        r#"{"header":{"cluster_id":1},"kvs":[{"key":"L3NlcnZpY2UvYS9zeW5j","value":"e30="}],"count":1}"#;

    #[test]
    fn the_table_is_sorted() {
        let rows: Vec<&str> = include_str!("mod.rs").lines().filter(|line| line.starts_with("    &")).collect();
        assert_eq!(rows.len(), FORMS.len());
        assert!(rows.is_sorted(), "{rows:?}");
    }

    #[test]
    fn each_example_is_of_its_form_alone() {
        for form in FORMS {
            let (name, text) = form.example;
            let documents = if is_json_like(text) {
                json_documents::documents(text).expect("valid JSON")
            } else {
                Vec::from_iter((form.shape == Shape::Tree).then(|| yaml::parse(NOWHERE, text).expect("valid YAML")))
            };
            let reads = |other: &&&Form| {
                let file = FileName::of(name, true);
                let mut text = Text { file, text, documents: documents.clone(), vocabulary: VOCABULARY };
                (other.read)(&mut text).is_some_and(|content| content.is_ok())
            };
            let of = FORMS.iter().filter(|other| other.shape == form.shape).filter(reads).map(|other| other.name);
            assert_eq!(of.collect::<Vec<_>>(), [form.name]);
        }
    }

    #[test]
    fn dumps_are_recognised_by_their_content() {
        check("x", RANGE, "Etcd3 Native 1");
        check("x", &format!("\u{feff}{RANGE}\r\n"), "Etcd3 Native 1");
        check("x", &format!("{{\"level\":\"warn\",\"msg\":\"retrying\"}}\n{RANGE}\n"), "Etcd3 Native 1");
        check("x", r#"{"header":{"cluster_id":1}}"#, "Etcd3 Native 0");
        check("x", "\"ClusterID\" : 1\n\"Count\" : 0\n", "Etcd3 Fields 0");
        check("x", "/service/demo/leader\npg1\n", "Etcd3 Simple 1");
        check(
            "x",
            r#"{"action":"get","node":{"key":"/service/demo/leader","value":"pg1","modifiedIndex":7}}"#,
            "Etcd2 Native 1",
        );
        check("x", r#"[{"key":"service/demo/leader","flags":0,"value":"cGcx"}]"#, "Consul Native 1");
        check("x", r#"{"/service/demo/leader":"pg1"}"#, "Unknown Paths 1");
        check("x", r#"{"/service/demo/leader":{"mzxid":1,"ephemeralOwner":2}}"#, "stats");
        check("x", "{\"id\":1,\"ttl\":2,\"granted-ttl\":3}\n{\"id\":2,\"ttl\":2,\"granted-ttl\":3}\n", "2 leases");
        check("x", r#"[{"Endpoint":"http://a","Status":{}}]"#, "1 servers");
    }

    #[test]
    fn answers_are_recognised_by_their_content() {
        let old = r#"{"state":"running","patroni":{"version":"2.1.0","scope":"demo"}}"#;
        check("x", old, "member None of Some(\"demo\")");
        check("x", &old.replace("}}", ",\"name\":\"pg1\"}}"), "member Some(\"pg1\") of Some(\"demo\")");
        check("x", r#"{"members":[{"name":"pg1","role":"leader"}],"scope":"demo"}"#, "Cluster of Some(\"demo\")");
        check("x", r#"{"ttl":30,"postgresql":{}}"#, "Config of None");
        check("x.yml", "loop_wait: 10\npostgresql:\n  use_slots: true\n", "Config of None");
        check("x", r#"[[1,25623960,"no recovery target specified"]]"#, "History of None");
        check("history.json", "[]", "unused: an empty history");
        check(
            "x",
            r#"{"pg1":{"/patroni":{"status":200}},"pg2":{"/patroni":{"status":null,"error":"refused"}}}"#,
            "silent [(\"pg2\", \"refused\")]",
        );
        check("x", r#"{"scope":"demo","capture_started":"2026"}"#, "capture of demo at Some(\"2026\")");
        check("dcs/UNREACHABLE.txt", "it was stopped\n", "unreachable: it was stopped");
        check("x", "patronictl version 4.1.5\n\npg1: Patroni 4.1.5\n", "patronictl 4.1.5");
        check("x", "# HELP patroni_version Patroni semver\n", "unused: metrics of members");
        let table = "+ Cluster: demo (7711) ---+\n| Member | Role |\n+----+----+\n| pg1 | Leader |\n+----+----+\n";
        check("x", table, "List of Some(\"demo\")");
        check("x", r#"[{"Cluster":"demo","Member":"pg1","Role":"Leader"}]"#, "List of Some(\"demo\")");
        check("x", r#"[{"TL":1,"LSN":25623960,"Reason":"x"}]"#, "History of None");
        check("x", "\n2026-11-23 02:59:11,597 INFO: no action. I am (pg1), the leader with the lock\n", "log");
    }

    #[test]
    fn configurations() {
        check("pg1.yml", "scope: demo\nname: pg1\n", "configuration");
        check("patroni-tags.yml", "tags:\n  nosync: true\n", "configuration");
        check("pg1.yml", "{scope: demo, restapi: {listen: x}}", "configuration");
        check("pg1.yml", "\u{feff}scope: demo\nname: pg1\n", "configuration");
        check("patroni.yml", "restapi: {}\nscpoe: a\nnmae: b\n", "configuration");
        let yaml = "it is YAML, which is not a supported form";
        check_each("app.yml", "etcd: {ttl: 3}\npostgresql: {url: a}\n", "configuration", "part");
        check("dcs.yml", "ttl: 30\nloop_wait: 10\ntags: {}\n", "Config of None");
        check("main.yml", "slots: {}\nfirewall: a\nntp: b\n", yaml);
        check_each("a.yml", "watchdog:\n  mode: required\n", "configuration", "part");
        check_each("values.yml", "etcd: {}\npostgresql: {}\nimage: a\nport: 1\nrbac: {}\n", "configuration", yaml);
        check_each("-", "scope: demo\nname: pg1\n", "configuration", "it is text, which is not a supported form");
        check("a.yml", "# nothing\n", "it is empty");
        let broken = "scope: demo\nname: [\n";
        let error = yaml::parse(NOWHERE, broken).expect_err("it is broken");
        check("a.yml", broken, &format!("configuration, {} at {}", error.message, error.span.start));
        check("a.yml", "{{ if .Values }}\na: [\n", "it is a template, which is not a supported form");
        assert!(kind(file("a.yml", b"b: x\na: [\n", false)).starts_with("it is not YAML at line 3, column 1"));
    }

    #[test]
    fn the_path_above_a_file_means_nothing() {
        let texts = ["scope: demo\nname: pg1\n", "tags:\n  nosync: true\n", "name: x\n", "log: {}\n", "{\"a\": ", ""];
        for (name, text) in ["tags.yml", "status.txt", "a.json"].iter().flat_map(|name| texts.map(|text| (name, text)))
        {
            for named in [true, false] {
                let found = |path: &str| {
                    let error = identify(&file(path, text.as_bytes(), named), VOCABULARY).err();
                    (kind(file(path, text.as_bytes(), named)), error.map(|error| error.is_known_form))
                };
                for above in ["patroni", "dcs", "rest/pg1", "etcd"] {
                    assert_eq!(found(&format!("{above}/{name}")), found(name), "{above}: {text:?}");
                }
            }
        }
    }

    #[test]
    fn files_of_other_tools() {
        let check = |name: &str, text: &str, tool: &str| {
            check(name, text, &format!("it is {tool}, which is not a supported form"));
            let found = identify(&file(name, text.as_bytes(), false), VOCABULARY).expect_err("it is another tool's");
            assert!(!found.is_known_form, "{name}");
        };
        check("docker-compose-patroni.yml", "name: shop\nservices: {}\n", "a Compose file");
        check("patroni.yaml", "apiVersion: v1\nkind: ConfigMap\n", "a Kubernetes or Helm manifest");
        check("patroni.yml", "- name: install\n  apt: {name: patroni}\n", "a list, such as of Ansible tasks");
        check("patroni.json", r#"{"title":"PostgreSQL","tags":["patroni"],"panels":[]}"#, "a Grafana dashboard");
        check("consul.json", r#"{"server":true,"bootstrap":true,"encrypt":"x"}"#, "a configuration of Consul");
        check("etcd.yml", "name: e1\ndata-dir: /var/lib/etcd\n", "a configuration of etcd");
        check("etcd.service", "[Unit]\nDescription=etcd\n", "a unit of systemd");
        check(
            "patroni_k8s.yaml",
            "apiVersion: v1\nkind: A\n---\napiVersion: v1\nkind: B\n",
            "a Kubernetes or Helm manifest",
        );
        check("a.yml", "on: push\njobs: {}\n", "a workflow of a CI service");
    }

    #[test]
    fn text_that_is_not_utf_8() {
        let configuration = b"scope: demo\nname: pg\xff\n";
        let message = "configuration, the file is not UTF-8: byte 0xff at offset 20 at 20";
        assert_eq!(kind(file("patroni.yml", configuration, true)), message);
        assert_eq!(kind(file("notes", b"abc\xff", true)), "it is text, which is not a supported form");
        let zeros = "it has zero bytes, as UTF-16 without a byte order mark does; save it as UTF-8";
        assert_eq!(kind(file("notes", b"a\0b\0c\0", true)), zeros);
    }

    #[test]
    fn other_files() {
        let check_bytes = |bytes: &[u8], expect: &str| assert_eq!(kind(file("x", bytes, true)), expect);
        check_bytes(b"", "it is empty");
        check_bytes(b" \n", "it is empty");
        check_bytes(b"\x1f\x8b\x08\0", "it is a gzip archive");
        check("x", "Error: timed out\n", "it is the error message of a command, which is not a supported form");
        check("x", "{}", "it is JSON, which is not a supported form");
        check("x", "[]", "it is a JSON list, which is not a supported form");
        check(
            "x",
            r#"{"apiVersion":"v1","kind":"List"}"#,
            "it is a Kubernetes or Helm manifest, which is not a supported form",
        );
        check("x", "{\"a\":1}\n{\"a\":2}", "it is a sequence of JSON documents, which is not a supported form");
        check(
            "x",
            r#"{"/etc/hosts":"localhost"}"#,
            "it is a JSON object of paths, none of which is a key of Patroni, which is not a supported form",
        );
    }

    #[test]
    fn broken_forms_tell_what_and_where() {
        let check_known = |name: &str, text: &str, is_known_form: bool, expect: &str| {
            let error = identify(&file(name, text.as_bytes(), false), VOCABULARY).expect_err("it is broken");
            assert_eq!((error.to_string().as_str(), error.is_known_form), (expect, is_known_form), "{text:?}");
        };
        check_known("dump", &RANGE[..60], true, "cannot understand dump: its JSON is cut off at line 1, column 61");
        check_known(
            "dump",
            &RANGE.replace("e30=", "e30"),
            true,
            "cannot understand dump: it is the output of etcdctl -w json, but the value of /service/a/sync is not base64 \
             (line 1, column 73)",
        );
        check_known(
            "a/rest/pg1/patroni.json",
            "<html>502</html>",
            true,
            "cannot understand a/rest/pg1/patroni.json: it is an HTML page, which is not a supported form",
        );
        check_known("dcs/etcd.json", "", true, "cannot understand dcs/etcd.json: it is empty");
        check_known(
            "package.json",
            "{\"a\": 1,\n\"b\"; 2}",
            false,
            "cannot understand package.json: it is not JSON at line 2, column 4: expected ':' after a key",
        );
        check_known("README", "Read me", false, "cannot understand README: it is text, which is not a supported form");
    }
}
