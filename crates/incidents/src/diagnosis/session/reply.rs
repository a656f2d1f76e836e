//! Recognises Patroni's response in a pasted line.
//!
//! The REST API ends its body without a newline, so anything can follow it: the next prompt, the output of `curl -w`, the rest of a
//! sentence. Only Patroni's own words are taken from the line.

use std::ops::Range;
use std::sync::LazyLock;

use patrolint_decision::api::Kind;
use patrolint_decision::refusal::Response;

/// The bodies of the REST API with their statuses. `{kind}` is "switchover" or "failover".
///
/// Source: patroni/api.py, `RestApiHandler.do_POST_failover` and what it calls, 2.0.0 to 5.0.0.
const BODIES: [(u16, &str); 27] = [
    (200, "Successfully switched over to"),
    (200, "Successfully failed over to"),
    (200, "Switched over to"),
    (200, "Failed over to"),
    (202, "{Kind} scheduled"),
    (400, "Switchover could be performed only from a specific leader"),
    (400, "Failover could be performed only to a specific candidate"),
    (400, "Failover can't be scheduled"),
    (400, "Scheduled {kind} is possible only from a specific leader"),
    (400, "Can't schedule {kind} in the paused state"),
    (400, "{Kind} is possible only to a specific candidate in a paused state"),
    (400, "Switchover target and source are the same"),
    (400, "Timezone information is mandatory for the scheduled {kind}"),
    (401, "no auth header received"),
    (401, "not authenticated"),
    (403, "Access is denied"),
    (403, "client certificate required"),
    (412, "leader name does not match"),
    (412, "candidate name does not match with sync_standby"),
    (412, "candidate does not exists"),
    (412, "{kind} is not possible: can not find sync_standby"),
    (412, "{kind} is not possible: can not find members in site"),
    (412, "{kind} is not possible: cluster does not have members except leader"),
    (412, "{kind} is not possible: no good candidates have been found"),
    (422, "Cannot schedule {kind} in the past"),
    (422, "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601"),
    (503, "failed to write {kind} key into DCS"),
];

const KINDS: [Kind; 2] = [Kind::Switchover, Kind::Failover];

/// A response in a line.
#[derive(Clone, Debug)]
pub(super) struct PastedReply {
    pub response: Response,
    /// The kind of request, if the words name it.
    pub kind: Option<Kind>,
    /// Where it stands in the line.
    pub span: Range<usize>,
}

impl PastedReply {
    /// A refusal as patronictl prints it: `Switchover failed, details: 503, Switchover failed`. Since 5.0.0, a timeout has other words.
    pub(super) fn of_patronictl(line: &str) -> Option<Self> {
        let (summary, details) = line.split_once(", details: ")?;
        let before = summary.strip_suffix(" failed").or_else(|| summary.strip_suffix(" result unknown"))?;
        let kind = KINDS.into_iter().find(|kind| before.to_ascii_lowercase().ends_with(kind.name()))?;
        let status = status_of(details)?;
        let start = before.len() - kind.name().len();
        let body = Self::of_body(details).filter(|body| body.response.status() == Some(status));
        let (response, length) = body.map_or((Response::Status(status), 3), |body| (body.response, body.span.end));
        Some(Self { response, kind: Some(kind), span: start..line.len() - details.len() + length })
    }

    /// The first of Patroni's texts in a line.
    pub(super) fn of_body(line: &str) -> Option<Self> {
        static TEXTS: LazyLock<Vec<(String, Response)>> = LazyLock::new(|| KINDS.into_iter().flat_map(texts).collect());
        let found = TEXTS.iter().filter_map(|(text, response)| Some((line.find(text)?, text, response)));
        let (start, text, response) = found.min_by_key(|(start, ..)| *start)?;
        let (mut response, mut end) = (response.clone(), start + text.len());
        if let Response::Http(200, body) = &mut response {
            end += quoted_name(&line[end..], " ")?;
            end += quoted_name(&line[end..], " instead of ").unwrap_or(0);
            line[start..end].clone_into(body);
        }
        if let Response::Http(_, body) = &mut response
            && body.ends_with(" in site")
        {
            let site = line[end..].strip_prefix(' ').and_then(plain_name);
            end += site.map_or(0, |site| " ".len() + site.len());
            body.extend([" ", site.unwrap_or("***")]);
        }
        let kind = KINDS.into_iter().find(|kind| text.to_ascii_lowercase().starts_with(kind.name()));
        Some(Self { response, kind, span: start..end })
    }

    /// Whether ordinary words stand before or after it. A prompt follows without a blank, and curl's progress is numbers.
    pub(super) fn is_in_sentence(&self, line: &str) -> bool {
        let (before, after) = (&line[..self.span.start], &line[self.span.end..]);
        let next = after.trim_start_matches([',', '.', '!']).strip_prefix(' ').unwrap_or_default();
        let is_word =
            |text: &str| !text.is_empty() && text.trim_end_matches([',', '.']).chars().all(char::is_lowercase);
        before.split_whitespace().chain(next.split_whitespace().take(1)).any(is_word)
    }

    /// Whether a line without a command shows that Patroni said this. A person can write "Switchover failed" about any response.
    pub(super) fn stands_alone(&self, line: &str) -> bool {
        let Some(status) = self.response.status() else { return true };
        let has_status = line.split(|sign: char| !sign.is_ascii_digit()).any(|number| number.parse() == Ok(status));
        let is_quoted = self.span.start == 0 || line[..self.span.start].ends_with(['"', '\'', '`']);
        match status {
            // Other requests are denied with the same words.
            200 | 202 | 401 | 403 => false,
            _ if self.response == Response::Failed => has_status,
            _ => has_status || is_quoted,
        }
    }
}

/// The status in `HTTP/1.0 503 Service Unavailable`, or the bare one that `curl -w '%{http_code}'` prints.
pub(super) fn status_line(line: &str) -> Option<u16> {
    match line.trim_start_matches("< ").strip_prefix("HTTP") {
        Some(rest) => status_of(rest.split_once(' ')?.1),
        None => status_of(line).filter(|_| line.len() == 3),
    }
}

fn status_of(text: &str) -> Option<u16> {
    text.split(|sign: char| !sign.is_ascii_digit()).next()?.parse().ok().filter(|status| (200..600).contains(status))
}

fn texts(kind: Kind) -> impl Iterator<Item = (String, Response)> {
    let filled = |body: &str| body.replace("{kind}", kind.name()).replace("{Kind}", kind.title());
    let bodies = BODIES.map(|(status, body)| Response::Http(status, filled(body)));
    let all = bodies.into_iter().chain([Response::Failed, Response::TimedOut, Response::WrittenToDcs]);
    all.filter_map(move |response| Some((response.text(kind)?, response)))
}

/// The length of these words and a name in quotes at the start of a text.
fn quoted_name(text: &str, words: &str) -> Option<usize> {
    Some(words.len() + text.strip_prefix(words)?.strip_prefix('"')?.find('"')? + 2)
}

/// The first word of a text, unless a prompt or something else hangs on it.
fn plain_name(text: &str) -> Option<&str> {
    let is_plain = |word: &&str| word.chars().all(|letter| letter.is_alphanumeric() || "_-.".contains(letter));
    text.split_whitespace().next().filter(|word| text.starts_with(word)).filter(is_plain)
}
