//! `patrolint lsp`

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;

use clap::Args;
use lsp_server::{ErrorCode, Message, Notification, Request, Response};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Value, json};

use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::RawFile;
use patrolint_lint::editor;
use patrolint_lint::editor::{Buffer, Position};
use patrolint_model::typed_version;
use patrolint_model::version::PatroniVersion;

use crate::cli::files::replace;
use crate::cli::input_options::PostgresOption;
use crate::cli::judge::Judge;
use crate::cli::rule_options::RuleOptions;
use crate::cli::settings_options::SettingsOptions;
use crate::cli::{Failure, lsp_transport};

#[derive(Debug, Args)]
pub struct Arguments {
    /// Without effect: the server always uses standard input and output
    #[arg(long, hide = true)]
    stdio: bool,

    /// Assume this Patroni version.
    ///
    /// The default is the version in patrolint.yml.
    #[arg(long, value_name = "VERSION", value_parser = typed_version::patroni, help_heading = "Input")]
    patroni_version: Option<PatroniVersion>,

    #[command(flatten)]
    postgres: PostgresOption,

    #[command(flatten)]
    settings: SettingsOptions,

    #[command(flatten)]
    rules: RuleOptions,
}

/// Serves one editor. As the protocol requires, the exit code is 1 if it leaves without a shutdown.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut server = Server { arguments, files: HashMap::new(), phase: Phase::Uninitialized };
    // The text of such an error quotes the message, and with it the file.
    server.serve().map_err(|error| Failure::new(format!("the connection to the editor failed: {}", error.kind())))?;
    Ok(if server.phase == Phase::ShutDown { Exit::Clean } else { Exit::Findings })
}

struct Server<'a> {
    arguments: &'a Arguments,
    /// By their URIs.
    files: HashMap<String, OpenFile>,
    phase: Phase,
}

/// Only a running server answers requests and takes notifications.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Uninitialized,
    Running,
    ShutDown,
}

struct OpenFile {
    text: String,
    version: Value,
    judge: Result<Judge, Failure>,
    /// `None` as long as it has never looked like a file of Patroni.
    buffer: Option<Buffer>,
}

impl Server<'_> {
    fn serve(&mut self) -> io::Result<()> {
        while let Some(message) = lsp_transport::read(&mut io::stdin().lock())? {
            let replies = match message {
                Ok(Message::Request(request)) => vec![self.answer(request).into()],
                Ok(Message::Notification(notice)) if notice.method == "exit" => break,
                Ok(Message::Notification(notice)) if self.phase == Phase::Running => {
                    self.note(&notice.method, &notice.params).unwrap_or_default()
                }
                Ok(Message::Notification(_) | Message::Response(_)) => Vec::new(),
                Err(code) => {
                    lsp_transport::refuse(code, &mut io::stdout().lock())?;
                    continue;
                }
            };
            replies.iter().try_for_each(|reply| reply.write(&mut io::stdout().lock()))?;
        }
        Ok(())
    }

    fn answer(&mut self, Request { id, method, params }: Request) -> Response {
        let refusal = match (self.phase, method == "initialize") {
            (Phase::Uninitialized, true) | (Phase::Running, false) => None,
            (Phase::Uninitialized, false) => Some((ErrorCode::ServerNotInitialized, "it is not initialized")),
            (Phase::Running, true) => Some((ErrorCode::InvalidRequest, "it is initialized already")),
            (Phase::ShutDown, _) => Some((ErrorCode::InvalidRequest, "it is shut down")),
        };
        if let Some((code, reason)) = refusal {
            return Response::new_err(id, code as i32, reason.to_owned());
        }
        self.phase = Phase::Running;
        let uri = params["textDocument"]["uri"].as_str().unwrap_or_default();
        let (buffer, at) = (self.files.get(uri).and_then(|file| file.buffer.as_ref()), position(&params["position"]));
        let result = match method.as_str() {
            "initialize" => Some(json!({
                "serverInfo": {"name": "patrolint", "version": env!("CARGO_PKG_VERSION")},
                "capabilities": {
                    "textDocumentSync": {"openClose": true, "change": 1, "save": true},
                    "hoverProvider": true,
                    "completionProvider": {},
                    "codeActionProvider": {"codeActionKinds": ["quickfix"]},
                    "definitionProvider": true,
                },
            })),
            "shutdown" => {
                self.phase = Phase::ShutDown;
                None
            }
            "textDocument/hover" => buffer.and_then(|buffer| buffer.hover(at)),
            "textDocument/completion" => buffer.and_then(|buffer| buffer.completions(at)),
            "textDocument/codeAction" => {
                let [first, last] = ["start", "end"].map(|end| position(&params["range"][end]).0);
                buffer.map(|buffer| buffer.fixes(uri, first, last))
            }
            "textDocument/definition" => {
                match buffer.iter().flat_map(|buffer| buffer.pages(at)).map(location).collect() {
                    Ok(locations) => Some(locations),
                    Err(error) => {
                        return Response::new_err(
                            id,
                            ErrorCode::RequestFailed as i32,
                            format!("cannot write the rule's page: {error}"),
                        );
                    }
                }
            }
            _ => return Response::new_err(id, ErrorCode::MethodNotFound as i32, "there is no such method".to_owned()),
        };
        Response::new_ok(id, result)
    }

    fn note(&mut self, method: &str, params: &Value) -> Option<Vec<Message>> {
        let document = &params["textDocument"];
        let (uri, version) = (document["uri"].as_str()?, document["version"].clone());
        match method {
            "textDocument/didOpen" => {
                let file = OpenFile {
                    text: with_line_feeds(document["text"].as_str()?),
                    version,
                    judge: self.arguments.judge(uri),
                    buffer: None,
                };
                Some(vec![self.files.entry(uri.to_owned()).insert_entry(file).into_mut().check(uri)])
            }
            "textDocument/didChange" => {
                let file = self.files.get_mut(uri)?;
                (file.text, file.version) =
                    (with_line_feeds(params["contentChanges"].as_array()?.last()?["text"].as_str()?), version);
                Some(vec![file.check(uri)])
            }
            // It may have been patrolint.yml.
            "textDocument/didSave" => {
                self.files.iter_mut().for_each(|(uri, file)| file.judge = self.arguments.judge(uri));
                Some(self.files.iter_mut().map(|(uri, file)| file.check(uri)).collect())
            }
            "textDocument/didClose" => self.files.remove(uri).map(|file| vec![file.published(uri, &[])]),
            _ => None,
        }
    }
}

impl Arguments {
    fn judge(&self, uri: &str) -> Result<Judge, Failure> {
        let given = Given { patroni: self.patroni_version, postgres: self.postgres.postgres_version, now: None };
        Judge::new(self.settings.find(&[path(uri)], None)?, &self.rules, given)
    }
}

impl OpenFile {
    fn check(&mut self, uri: &str) -> Message {
        let name = path(uri);
        let file = RawFile { name: name.clone(), bytes: self.text.clone().into_bytes(), ..RawFile::default() };
        let snapshot = Snapshot::assemble(vec![file]).unwrap_or_default();
        let has_name =
            name.rsplit('/').next().is_some_and(|name| name.starts_with("patroni") || name.starts_with("pg_hba"));
        let is_meant = self.buffer.take().is_some() || has_name || !snapshot.has_nothing();
        let diagnostics = match &self.judge {
            Ok(judge) if is_meant && !judge.found.settings.excludes(&name) => {
                self.buffer.insert(Buffer::new(&name, &self.text, judge.analysis(snapshot))).diagnostics()
            }
            Err(failure) if is_meant => vec![editor::problem(&failure.to_string())],
            _ => Vec::new(),
        };
        self.published(uri, &diagnostics)
    }

    fn published(&self, uri: &str, diagnostics: &[Value]) -> Message {
        let params = json!({"uri": uri, "version": self.version, "diagnostics": diagnostics});
        Notification { method: "textDocument/publishDiagnostics".to_owned(), params }.into()
    }
}

/// In the protocol, as in YAML, a carriage return alone ends a line too.
fn with_line_feeds(text: &str) -> String {
    text.split("\r\n").map(|part| part.replace('\r', "\n")).collect::<Vec<_>>().join("\r\n")
}

fn position(written: &Value) -> Position {
    ["line", "character"].map(|field| written[field].as_u64().unwrap_or(0) as usize).into()
}

/// As `check` would name it in the editor's folder, so that a baseline applies.
fn path(uri: &str) -> String {
    let path = PathBuf::from(&*percent_decode_str(uri.strip_prefix("file://").unwrap_or(uri)).decode_utf8_lossy());
    path.strip_prefix(std::env::current_dir().unwrap_or_default()).unwrap_or(&path).to_string_lossy().into_owned()
}

/// An editor opens only files: the page is written to the user's cache.
fn location((code, page): (&str, &str)) -> io::Result<Value> {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');
    let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|it| it.is_absolute());
    let folder =
        cache.or_else(|| Some(std::env::home_dir()?.join(".cache"))).ok_or(io::ErrorKind::NotFound)?.join("patrolint");
    std::fs::create_dir_all(&folder)?;
    let file =
        folder.join(format!("{}.md", utf8_percent_encode(code, NON_ALPHANUMERIC))).to_string_lossy().into_owned();
    replace(&file, page.as_bytes())?;
    Ok(json!({"uri": format!("file://{}", utf8_percent_encode(&file, ESCAPED)), "range": editor::range([(0, 0); 2])}))
}
