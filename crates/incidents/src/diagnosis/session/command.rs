//! The command that makes a request: what it asks for, and how it is shown without its secrets.

use patrolint_decision::api::{Kind, Request};
use patrolint_logs::message::vocabulary::Vocabulary;
use patrolint_model::secrets;
use patrolint_model::secrets::{Content, prose};

/// A call of patronictl or of an HTTP client that asks for a switchover or a failover.
#[derive(Clone, Debug)]
pub(super) struct RequestCommand {
    pub kind: Kind,
    pub request: Request,
    pub by_patronictl: bool,
    /// Whether a missing candidate means that the request had none.
    pub has_whole_request: bool,
    /// Whether the line is a command. Otherwise a sentence mentions it, and perhaps nobody ran it.
    pub is_typed: bool,
}

impl RequestCommand {
    pub(super) fn of(line: &str) -> Option<Self> {
        let line = &line.replace("\\\"", "\"");
        let by_patronictl = line.contains("patronictl");
        let (kind, start) = if by_patronictl { call_of_patronictl(line)? } else { http_request(line)? };
        let value = |names: &[&str]| names.iter().find_map(|name| value_of(line, name));
        let mut request = Request {
            leader: value(&["--leader", "--master", "--primary", "\"leader\""]),
            candidate: value(&["--candidate", "\"candidate\"", "\"member\""]),
            site: value(&["--site", "\"site\""]),
            scheduled_at: value(&["--scheduled", "\"scheduled_at\""]).filter(|time| time != "now"),
        };
        let mut has_whole_request =
            if by_patronictl { line.contains("--force") } else { !request.is_empty() && line.contains('}') };
        for field in [&mut request.leader, &mut request.candidate, &mut request.site, &mut request.scheduled_at] {
            // A variable or a placeholder is not the value that was sent.
            has_whole_request &= field.take_if(|value| value.contains(['$', '{', '<'])).is_none();
        }
        let has_prompt = line[..start].contains(['$', '#', '>', '%']) && !line.starts_with("##");
        let is_bare = !line[..start].contains(' ') && (line.contains(" -") || !by_patronictl);
        let is_wrapped = line[..start].contains(" -") && line.starts_with(|first: char| first.is_ascii_lowercase());
        Some(Self { kind, request, by_patronictl, has_whole_request, is_typed: has_prompt || is_bare || is_wrapped })
    }
}

/// The kind of request, and where the name of the program begins.
fn call_of_patronictl(line: &str) -> Option<(Kind, usize)> {
    let start = line.find("patronictl").filter(|_| !line.contains("--help") && !line.contains("[OPTIONS]"))?;
    let words = line[start..].split([' ', '\t', '`', '"', '\'']);
    // `patronictl flush CLUSTER switchover` cancels a request.
    let kind = words.take_while(|word| !matches!(*word, "flush" | "|")).find_map(kind_named)?;
    Some((kind, start))
}

fn http_request(line: &str) -> Option<(Kind, usize)> {
    let client = ["curl", "wget", "http "].iter().filter_map(|client| line.find(client)).min();
    // `curl -v` and access logs repeat the request with its protocol.
    let start = client.or_else(|| line.find("POST ").filter(|_| !line.contains(" HTTP/")))?;
    if line.contains("DELETE") || line.contains(" GET") {
        return None;
    }
    // The DCS has a key of the same name, at a longer path.
    let urls = line.split([' ', '"', '\'', '`', '?', ',']).map(|word| word.split_once("://").map_or(word, |it| it.1));
    let kind =
        urls.filter_map(|url| url.split_once('/')).find_map(|(_, path)| kind_named(path.trim_end_matches('/')))?;
    Some((kind, start))
}

fn kind_named(word: &str) -> Option<Kind> {
    [Kind::Switchover, Kind::Failover].into_iter().find(|kind| kind.name() == word)
}

/// The value behind a name, in `--name value`, `--name=value` or `"name": "value"`.
fn value_of(line: &str, name: &str) -> Option<String> {
    let behind = &line[line.find(name)? + name.len()..];
    let value = behind
        .strip_prefix('=')
        .or_else(|| behind.strip_prefix(' '))
        .or_else(|| behind.trim_start().strip_prefix(':'))?;
    let value = value.trim_start();
    let value = match value.chars().next()? {
        quote @ ('"' | '\'') => value[1..].split(quote).next()?,
        _ => value.split([' ', ',', '}', '\\', '`']).next()?,
    };
    Some(value.to_owned()).filter(|value| !value.is_empty() && value != "null")
}

/// A command without its secrets: only the request and what is harmless in any command.
pub(super) fn shown(line: &str, vocabulary: &Vocabulary) -> String {
    let program =
        ["patronictl", "curl", "wget", "http ", "POST "].iter().filter_map(|program| line.find(program)).min();
    let program = program.unwrap_or_default();
    let start = ["$ ", "# ", "> ", "% ", "`"].iter().filter_map(|it| Some(line[..program].find(it)? + it.len())).min();
    let (prompt, command) = line.split_at(start.unwrap_or(0));
    // No option of patronictl takes a password, but a quote may have been opened before it.
    let own = line[program..].starts_with("patronictl").then(|| {
        let length = line[program..].find([';', '|', '&']).unwrap_or(line.len() - program);
        program - prompt.len()..program - prompt.len() + length
    });
    let own = own.unwrap_or_default();
    let hidden = secrets::hidden(Content::Command, command).into_iter().flat_map(|part| match own.is_empty() {
        true => [part, 0..0],
        false => [part.start..part.end.min(own.start), part.start.max(own.end)..part.end],
    });
    let hidden: Vec<_> = hidden.filter(|part| !part.is_empty() && !is_of_request(&command[part.clone()])).collect();
    let shown = secrets::shown(command, &hidden);
    // patronictl takes the address of a DCS without a scheme, too.
    let words = shown.split(' ').map(|word| match word.split_once('@') {
        Some((user, host)) if user.contains(':') && !user.contains("://") => format!("***@{host}"),
        _ => word.to_owned(),
    });
    // More words than `[user@host folder]$ ` has are those of a person.
    let is_prose = prompt.ends_with('`') || 2 < prompt.split_whitespace().count();
    let prompt = if is_prose { &vocabulary.known(prompt) } else { prompt };
    prose::mask(&[prompt, &words.collect::<Vec<_>>().join(" ")].concat())
}

/// Whether an argument is the method, the path, the type or the body of a request for a change of the leader.
fn is_of_request(argument: &str) -> bool {
    const FIELDS: [&str; 5] = ["leader", "candidate", "member", "site", "scheduled_at"];
    let argument = argument.trim_matches(['\'', '"', '`', '\\']);
    let is_host = |host: &str| secrets::hidden(Content::Address, host).is_empty();
    let is_url = |path: &&str| argument.strip_suffix(path).is_some_and(is_host);
    let body = serde_json::from_str::<serde_json::Map<_, _>>(&argument.replace("\\\"", "\""));
    ["", "POST", "Content-Type: application/json"].iter().any(|known| known.eq_ignore_ascii_case(argument))
        || ["switchover", "failover"].iter().any(is_url)
        || body.is_ok_and(|body| body.keys().all(|field| FIELDS.contains(&field.as_str())))
}
