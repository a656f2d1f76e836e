//! The answers of members' REST APIs that Patroni logs.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;

use patrolint_formats::forms::content::Body;
use patrolint_formats::log::{Line, Stamp};
use patrolint_model::secrets;
use patrolint_model::secrets::{Content, prose};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;

use crate::clocks::reading::Reading;
use crate::message::matcher::KnownMessage;
use crate::reported::Reported;
use crate::run::{Kind, Run};
use crate::timeline::Place;

/// The last answers of so many members are kept, if each, and all, are no longer than this, in bytes.
const MAX_ANSWERS: usize = 1_000;
const MAX_ANSWER_BYTES: usize = 64 << 10;
const MAX_ANSWERS_BYTES: usize = 2 << 20;

/// The last answer of a member's REST API in the logs.
#[derive(Clone, Debug)]
pub struct LoggedAnswer {
    /// When it was logged.
    pub time: Option<Stamp>,
    /// Where it stands.
    pub place: Place,
    /// The URL that was queried.
    pub url: String,
    /// What it contains; its places are in no source.
    pub body: Body,
}

/// The last answer of each member in one file. Folding keeps only the first of a run.
#[derive(Clone, Default)]
pub(crate) struct LastAnswers {
    by_member: BTreeMap<String, (Line, Reading, usize)>,
    bytes: usize,
    /// How many answers had no room.
    pub dropped: usize,
}

impl LastAnswers {
    /// Replaces the answer of a member; if the new one has no room, none is known.
    pub(crate) fn take(&mut self, line: &Line, reading: &Reading, stream: usize) {
        let Some((_, rest)) = line.text.split_once("response from ").filter(|(_, rest)| rest.contains("/patroni: {"))
        else {
            return;
        };
        let member = rest.split(' ').next().unwrap_or_default();
        self.bytes -= self.by_member.remove(member).map_or(0, |(line, ..)| line.text.len());
        let bytes = line.text.len();
        if self.by_member.len() < MAX_ANSWERS && bytes <= MAX_ANSWER_BYTES && self.bytes + bytes <= MAX_ANSWERS_BYTES {
            self.bytes += bytes;
            self.by_member.insert(member.to_owned(), (line.clone(), *reading, stream));
        } else {
            self.dropped += 1;
        }
    }

    /// The answers as runs that count no line, so that their times are corrected with all others.
    pub(crate) fn into_runs(self) -> impl Iterator<Item = Run> {
        self.by_member.into_values().filter_map(|(line, Reading { time, clock, .. }, stream)| {
            let message = KnownMessage::of_line(&line);
            let kind = Kind::of(&line, message.as_ref())?;
            Some(Run { message, ..Run::new(line, kind, stream, time, clock) })
        })
    }
}

impl LoggedAnswer {
    /// The member that answered in a run, and its answer.
    pub(crate) fn of(run: &Run) -> Option<(String, Self)> {
        let (member, url, text) = (run.field("member")?, run.field("url")?, run.field("answer")?);
        Reported::read(text)?;
        let mut documents = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
        documents.next()?.ok()?;
        let text = text.get(..documents.byte_offset())?;
        let body = Body { text: text.to_owned(), tree: json::parse(NOWHERE, text).ok()? };
        Some((member.to_owned(), Self { time: run.time, place: run.place(), url: prose::mask(url), body }))
    }

    /// The cluster of the member that answered.
    pub fn scope(&self) -> Option<&str> {
        self.body.tree.at(&["patroni", "scope"])?.as_str()
    }
}

/// What counts in an answer, as it stands there; `…` stands for the rest.
pub(crate) fn essence(body: &str, is_of_member: bool) -> String {
    const PARTS: [&str; 9] =
        ["state", "role", "timeline", "nofailover", "failover_priority", "watchdog_failed", "version", "name", "site"];
    let part = |name: &&str| {
        let start = body.find(&format!("\"{name}\":"))?;
        let length = body[start..].find([',', '}'])?;
        Some((start, &body[start..start + length]))
    };
    let parts: BTreeMap<usize, &str> =
        PARTS.iter().filter_map(part).filter(|(_, part)| !part.ends_with("\"running\"")).collect();
    if parts.is_empty() || !is_of_member {
        // Any other server may have answered, with anything. In failsafe mode a member answers in a word.
        return secrets::text_of(Content::Word, body);
    }
    format!("{{… {} …}}", parts.into_values().collect::<Vec<_>>().join(" … "))
}
