//! What a backend asks its servers, and which answers it accepts.

use regex::RegexBuilder;
use serde::{Deserialize, Serialize};

use crate::haproxy::server::CheckConnection;
use crate::haproxy::words::{harmless_name, harmless_path};

/// A pattern for three digits needs no more memory than this.
const MAX_PATTERN_BYTES: usize = 1 << 16;

/// The health check of a backend.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct HealthCheck {
    /// The protocol.
    pub kind: CheckKind,
    /// The line that sets the request.
    pub(crate) line: Option<usize>,
    /// The HTTP method; `None` if it is not known.
    pub method: Option<String>,
    /// The path without its query; `None` if it is not known.
    pub path: Option<String>,
    /// Whether the status 200 passes.
    pub accepts_200: bool,
    /// Whether the status 503 passes.
    pub accepts_503: bool,
    /// What the body has to contain.
    pub body: Option<BodyTest>,
    /// Whether `http-check` rules have displaced the request that `defaults` sets, so that HAProxy 2.6 sends none.
    pub(crate) lacks_request: bool,
}

/// The protocol of a health check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckKind {
    /// It only opens a connection.
    #[default]
    Connect,
    /// `option httpchk` with one request.
    Http,
    /// `option pgsql-check`
    Postgres,
    /// A script, an agent or a dialogue, whose result cannot be told from the file.
    Custom,
}

/// What `http-check expect string` looks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum BodyTest {
    /// JSON without a blank after the colon, which Patroni never writes.
    Compact,
    /// A word that the answer of every running server has, such as `master` in `postmaster_start_time`.
    Common,
    /// The role `master`.
    Master,
    /// The role `primary`.
    Primary,
    /// Any other text.
    Other,
}

/// The lines about the health check, as far as they have been read.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckSettings {
    check: HealthCheck,
    connection: Option<CheckConnection>,
    /// Whether 200 and 503 pass, once there is an `expect` rule.
    statuses: Option<(bool, bool)>,
    sends: usize,
    has_option: bool,
    is_dialogue: bool,
    is_inherited: bool,
}

impl CheckSettings {
    /// A check whose result cannot be told from the file.
    pub(super) fn unknown() -> Self {
        Self { is_dialogue: true, ..Self::default() }
    }

    pub(super) fn inherited(&self) -> Self {
        Self { is_inherited: true, ..self.clone() }
    }

    pub(super) fn connection(&self) -> Option<&CheckConnection> {
        self.connection.as_ref().filter(|_| self.check.kind == CheckKind::Http)
    }

    pub(super) fn read(&mut self, words: &[&str], line: usize) {
        match words {
            ["option", "httpchk", arguments @ ..] => self.read_option(arguments, line),
            ["option", "pgsql-check", ..] => self.check.kind = CheckKind::Postgres,
            ["option", "tcp-check"] => self.check.kind = CheckKind::Connect,
            ["option", "external-check"] => self.check.kind = CheckKind::Custom,
            ["tcp-check", ..] => self.is_dialogue = true,
            ["http-check", "send", arguments @ ..] => self.read_send(arguments, line),
            ["http-check", "connect", arguments @ ..] => self.read_connect(arguments),
            ["http-check", "expect", arguments @ ..] => self.read_expect(arguments),
            _ => {}
        }
    }

    pub(super) fn finish(&self) -> HealthCheck {
        let mut check = self.check.clone();
        (check.accepts_200, check.accepts_503) = self.statuses.unwrap_or((true, false));
        check.lacks_request = check.kind == CheckKind::Http && !self.has_option && self.sends == 0;
        if self.is_dialogue || 1 < self.sends {
            check.kind = CheckKind::Custom;
        }
        check
    }

    /// The first rule of a section replaces all those of `defaults`.
    fn begin_own_rules(&mut self) {
        if self.is_inherited {
            *self = Self { check: HealthCheck { body: None, ..self.check.clone() }, ..Self::default() };
        }
    }

    fn begin_request(&mut self, line: usize) {
        self.begin_own_rules();
        if !self.has_option && self.sends == 0 {
            (self.check.method, self.check.path) = (Some("OPTIONS".to_owned()), Some("/".to_owned()));
        }
        self.check.line = Some(line);
    }

    fn set_method(&mut self, method: &str) {
        let is_word = method.len() <= 7 && method.bytes().all(|byte| byte.is_ascii_alphabetic());
        self.check.method = is_word.then(|| method.to_owned());
    }

    fn read_option(&mut self, arguments: &[&str], line: usize) {
        self.begin_request(line);
        (self.check.kind, self.has_option) = (CheckKind::Http, true);
        match arguments {
            [] => {}
            [uri] => self.check.path = harmless_path(uri),
            [method, uri, ..] => {
                self.set_method(method);
                self.check.path = harmless_path(uri);
            }
        }
    }

    fn read_send(&mut self, mut arguments: &[&str], line: usize) {
        self.begin_request(line);
        self.sends += 1;
        while let [name, value, rest @ ..] = arguments {
            arguments = rest;
            match *name {
                "meth" => self.set_method(value),
                "uri" | "uri-lf" => self.check.path = harmless_path(value),
                "hdr" => arguments = rest.get(1..).unwrap_or_default(),
                _ => {}
            }
        }
    }

    fn read_connect(&mut self, arguments: &[&str]) {
        self.begin_own_rules();
        let value = |name: &str| arguments.windows(2).find(|pair| pair[0] == name).map(|pair| pair[1]);
        let connection = CheckConnection {
            host: value("addr").and_then(harmless_name).map(str::to_owned),
            port: value("port").and_then(|port| port.parse().ok()),
            uses_tls: arguments.contains(&"ssl"),
            sends_proxy_header: arguments.contains(&"send-proxy"),
            uses_server_options: arguments.contains(&"default"),
        };
        self.is_dialogue |= self.connection.is_some() || value("port").is_some() && connection.port.is_none();
        self.connection = Some(connection);
    }

    fn read_expect(&mut self, arguments: &[&str]) {
        self.begin_own_rules();
        let is_negated = arguments.contains(&"!");
        let (accepts_200, accepts_503) = self.statuses.unwrap_or((true, true));
        match arguments {
            [.., test @ ("status" | "rstatus"), pattern] => {
                let passes = |status| Some(has_status(test, pattern, status)? != is_negated);
                match passes(200).zip(passes(503)) {
                    Some((ok, unavailable)) => self.statuses = Some((accepts_200 && ok, accepts_503 && unavailable)),
                    None => self.is_dialogue = true,
                }
            }
            [.., "string" | "rstring", pattern] if !is_negated => {
                self.check.body = Some(BodyTest::of(pattern));
                self.statuses = Some((accepts_200, accepts_503));
            }
            _ => self.is_dialogue = true,
        }
    }
}

impl BodyTest {
    fn of(pattern: &str) -> Self {
        if ["postmaster_start_time", "running"].iter().any(|word| word.contains(pattern)) {
            Self::Common
        } else if pattern.contains("\":\"") && !pattern.contains('|') {
            Self::Compact
        } else if pattern.contains("master") == pattern.contains("primary") {
            Self::Other
        } else if pattern.contains("master") {
            Self::Master
        } else {
            Self::Primary
        }
    }
}

/// Whether a status matches a list of ranges (`status`) or a regular expression (`rstatus`); `None` if that is malformed.
fn has_status(test: &str, pattern: &str, status: u16) -> Option<bool> {
    if test == "rstatus" {
        let regex = RegexBuilder::new(pattern).size_limit(MAX_PATTERN_BYTES).build().ok()?;
        return Some(regex.is_match(&status.to_string()));
    }
    pattern.split(',').try_fold(false, |found, range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        Some(found || (first.parse::<u16>().ok()?..=last.parse().ok()?).contains(&status))
    })
}
