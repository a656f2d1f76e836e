//! Attempts in pasted sessions: the command, what it asked for, and the answer.

mod command;
mod member_table;
pub(crate) mod primaries;
mod reply;
mod transcript;

use patrolint_decision::api::{Kind, Request};
use patrolint_decision::refusal::Response;
use patrolint_formats::forms::prompted_command;
use patrolint_logs::message::vocabulary::Vocabulary;
use patrolint_logs::run::cut;
use patrolint_logs::timeline::Place;
use patrolint_model::bounds::MAX_ATTEMPTS;
use patrolint_model::dcs_key::RawValue;
use patrolint_model::secrets::prose;

use crate::diagnosis::Evidence;
use crate::diagnosis::session::command::RequestCommand;
use crate::diagnosis::session::member_table::MemberTable;
use crate::diagnosis::session::reply::PastedReply;

/// A switchover or failover that somebody tried by hand.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tried {
    /// Which of the two.
    pub kind: Option<Kind>,
    /// Leader, candidate and time, as far as they are shown.
    pub request: Request,
    /// The leader in the table or question that patronictl printed.
    pub shown_leader: Option<String>,
    /// The leader in the last table between this request and the next.
    pub later_leader: Option<String>,
    /// Whether patronictl was used, which checks requests itself.
    pub by_patronictl: bool,
    /// Whether the session shows all of the request, so that a missing candidate means that it had none.
    pub has_whole_request: bool,
    /// What patronictl printed between the command and the answer, with its table of the members.
    pub dialogue: RawValue,
    /// What came back.
    pub answer: Option<Response>,
    /// The lines of the command and the answer.
    pub lines: Vec<Evidence>,
    /// Whether the paste shows the command or its dialogue, and not only a sentence about it.
    is_typed: bool,
}

/// Reads sessions line by line.
#[derive(Debug, Default)]
pub(crate) struct Session {
    /// The attempts, in their order.
    pub tried: Vec<Tried>,
    /// How many more there were behind them.
    pub dropped: usize,
    /// The attempt whose output is being read.
    open: Option<Tried>,
    /// With the names that commands and answers contain.
    vocabulary: Vocabulary,
    /// The table whose rows are being read.
    table: MemberTable,
}

impl Session {
    /// Reads the lines that no program logged.
    pub fn of(lines: Vec<(Place, RawValue)>) -> Self {
        let mut session = Self::default();
        for file in lines.chunk_by(|one, other| one.0.file == other.0.file) {
            transcript::read(file, &mut |place, line| session.read(place, &cut(line)));
            session.close();
        }
        session
    }

    /// The bound that was reached, in words.
    pub(crate) fn left_out(&self) -> Option<String> {
        let dropped = self.dropped;
        (0 < dropped).then(|| {
            format!("the sessions exceed a bound: {dropped} requests after the first {MAX_ATTEMPTS} are not used")
        })
    }

    fn read(&mut self, place: Place, mut line: &str) {
        // After the output of curl, the next prompt stands on the same line.
        if let Some(reply) = self.reply_in(line).filter(|reply| reply.span.start == 0) {
            let rest = &line[reply.span.end..];
            self.answer(reply, place, line);
            line = rest;
        }
        if let Some(command) = RequestCommand::of(line) {
            self.begin(command, place, line);
        } else if prompted_command(line).is_some() || line.starts_with("curl: (7)") {
            self.close();
        }
        match self.reply_in(line) {
            Some(reply) => self.answer(reply, place, line),
            None => self.take_output(place, line),
        }
    }

    fn begin(&mut self, command: RequestCommand, place: Place, line: &str) {
        self.close();
        let RequestCommand { kind, request, by_patronictl, has_whole_request, is_typed } = command;
        let shown = if is_typed { command::shown(line, &self.vocabulary) } else { self.masked(line, &request) };
        self.vocabulary.add(&shown);
        let (kind, lines) = (Some(kind), vec![evidence(place, shown)]);
        self.open =
            Some(Tried { kind, request, by_patronictl, has_whole_request, is_typed, lines, ..Tried::default() });
    }

    /// The response on a line. The words of a person can contain one as well, so it counts only where the context shows it.
    fn reply_in(&self, line: &str) -> Option<PastedReply> {
        let by_patronictl = self.open.as_ref().map(|open| open.by_patronictl);
        if let Some(reply) = PastedReply::of_patronictl(line) {
            return Some(reply);
        }
        if let (Some(message), Some(true)) = (line.strip_prefix("Error: "), by_patronictl) {
            let response = Response::Patronictl(message.to_owned());
            return Some(PastedReply { response, kind: None, span: 0..line.len() });
        }
        let mut reply = PastedReply::of_body(line)?;
        let is_output = match by_patronictl {
            Some(true) => reply.response != Response::Failed,
            Some(false) => !reply.is_in_sentence(line),
            None => false,
        };
        if !is_output && !reply.stands_alone(line) {
            return None;
        }
        if !is_output && reply.response == Response::Failed {
            // patronictl begins every error with "Switchover failed", also that of a timeout.
            reply.response = Response::Status(503);
        }
        Some(reply)
    }

    /// Ends an attempt with the response on a line, without secrets.
    fn answer(&mut self, PastedReply { mut response, kind, span }: PastedReply, place: Place, line: &str) {
        if self.open.as_ref().is_some_and(|open| !open.is_typed && !agree(&open.kind, &kind)) {
            self.close();
        }
        let mut tried = self.open.take().unwrap_or_default();
        tried.shown_leader.iter().for_each(|name| self.vocabulary.add(name));
        tried.lines.push(evidence(place, self.masked(&line[span], &tried.request)));
        if let Response::Patronictl(text) | Response::Http(200, text) = &mut response {
            *text = self.masked(text, &tried.request);
        }
        self.keep(Tried { kind: tried.kind.or(kind), answer: Some(response), ..tried });
    }

    fn masked(&mut self, text: &str, request: &Request) -> String {
        let text = prose::mask(text);
        request.leader.iter().chain(&request.candidate).chain(&request.site).for_each(|name| self.vocabulary.add(name));
        self.vocabulary.add_named(&text);
        self.vocabulary.known(&text)
    }

    /// Reads a line that is neither a request nor a response.
    fn take_output(&mut self, place: Place, line: &str) {
        if let Some(start) = DIALOGUE_STARTS.into_iter().find(|start| line.starts_with(start)) {
            let lines = vec![evidence(place, start.trim_end_matches([' ', '[']).to_owned())];
            self.open.get_or_insert(Tried { by_patronictl: true, lines, ..Tried::default() }).is_typed = true;
        }
        let listed_leader = self.table.leader_in(line);
        match (&mut self.open, self.tried.last_mut()) {
            (Some(open), _) if open.by_patronictl => open.take_dialogue(line, listed_leader),
            // The body can still follow.
            (Some(open), _) => open.answer = reply::status_line(line).map(Response::Status).or(open.answer.take()),
            (None, Some(last)) if last.is_typed && last.lines[0].place.file == place.file => {
                last.later_leader = listed_leader.or(last.later_leader.take());
            }
            (None, _) => {}
        }
    }

    /// Ends the open attempt. A command without a response is kept, because nothing shows that it went well.
    fn close(&mut self) {
        if let Some(tried) = self.open.take().filter(|tried| tried.is_typed || tried.answer.is_some()) {
            self.keep(tried);
        }
    }

    fn keep(&mut self, tried: Tried) {
        const MAX_COMPARED: usize = 10;
        if let Some(same) = self.tried.iter_mut().rev().take(MAX_COMPARED).find(|known| known.is_retold_by(&tried)) {
            same.merge(tried);
        } else if self.tried.len() < MAX_ATTEMPTS {
            self.tried.push(tried);
        } else {
            self.dropped += 1;
        }
    }
}

/// What patronictl prints only for a switchover or a failover.
const DIALOGUE_STARTS: [&str; 2] = ["Current cluster topology", "Candidate ["];

impl Tried {
    /// Whether two passages can be about one request: a ticket quotes the response in a sentence, and pastes the terminal too.
    fn is_retold_by(&self, other: &Self) -> bool {
        let is_whole = |tried: &Self| tried.is_typed && tried.answer.is_some();
        !(is_whole(self) && is_whole(other))
            && agree(&self.kind, &other.kind)
            && (self.has_answer_within(other) || other.has_answer_within(self))
            && agree(&self.request.leader, &other.request.leader)
            && agree(&self.request.candidate, &other.request.candidate)
            && agree(&self.request.site, &other.request.site)
            && agree(&self.shown_leader, &other.shown_leader)
            // A success does not answer a request that comes after it.
            && !(other.is_typed && self.answer.as_ref().and_then(Response::status).is_some_and(|status| status < 300))
    }

    /// Whether the other passage shows all that this one does of the response.
    fn has_answer_within(&self, other: &Self) -> bool {
        match &self.answer {
            Some(Response::Status(status)) => other.answer.as_ref().and_then(Response::status) == Some(*status),
            answer => answer.is_none() || *answer == other.answer,
        }
    }

    /// Keeps the passage that shows more, with the response of the other if that is more exact.
    fn merge(&mut self, mut other: Self) {
        if (self.is_typed, self.answer.is_some()) < (other.is_typed, other.answer.is_some()) {
            std::mem::swap(self, &mut other);
        }
        self.kind = self.kind.or(other.kind);
        if self.answer != other.answer && self.has_answer_within(&other) {
            self.answer = other.answer;
            self.lines.extend(other.lines.pop());
        }
    }

    /// Reads what patronictl shows and asks before it sends the request.
    fn take_dialogue(&mut self, line: &str, listed_leader: Option<String>) {
        const MAX_DIALOGUE_BYTES: usize = 16 << 10;
        if self.dialogue.0.len() < MAX_DIALOGUE_BYTES {
            self.dialogue.0.extend([line, "\n"]);
        }
        let typed =
            || line.rsplit_once("]: ").map(|(_, typed)| typed.trim().to_owned()).filter(|typed| !typed.is_empty());
        let default = || Some(line.split_once('[')?.1.split_once(']')?.0.to_owned());
        if ["Primary [", "Master [", "Standby Leader ["].iter().any(|question| line.starts_with(question)) {
            self.request.leader = typed().or_else(default);
        } else if line.starts_with("Candidate [") {
            (self.request.candidate, self.has_whole_request) = (typed(), true);
        } else if line.starts_with("When should the ") {
            self.request.scheduled_at = typed().filter(|time| time != "now");
        } else if let Some((_, leader)) =
            line.split_once("demoting current leader ").or_else(|| line.split_once("demoting current master "))
        {
            self.shown_leader = leader.split(['?', ' ']).next().map(str::to_owned);
        } else if self.shown_leader.is_none() {
            self.shown_leader = listed_leader;
        }
    }
}

/// Whether two values are the same, or one of them is not known.
pub(crate) fn agree<T: PartialEq>(one: &Option<T>, other: &Option<T>) -> bool {
    one.is_none() || other.is_none() || one == other
}

fn evidence(place: Place, text: String) -> Evidence {
    Evidence { place, time: None, node: None, text }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each attempt as `kind leader→candidate: answer`.
    fn read(text: &str) -> Vec<String> {
        let lines = text.lines().zip(1..).map(|(text, line)| (Place { file: 0, line }, RawValue(text.to_owned())));
        let session = Session::of(lines.collect());
        let shown = |tried: &Tried| {
            let name = |name: &Option<String>| name.clone().unwrap_or_else(|| "?".to_owned());
            let leader = name(&tried.request.leader.clone().or(tried.shown_leader.clone()));
            let kind = tried.kind.map_or("?", Kind::name);
            let response = tried.answer.as_ref().expect("each of these requests has a response");
            let status = response.status().map(|status| format!("{status} ")).unwrap_or_default();
            let answer = status + &response.text(tried.kind.unwrap_or(Kind::Switchover)).unwrap_or_default();
            format!("{kind} {leader}→{}: {answer}", name(&tried.request.candidate))
        };
        session.tried.iter().map(shown).collect()
    }

    #[test]
    fn patronictl() {
        let command = "$ patronictl -c /etc/patroni.yml switchover demo --leader a --candidate=b --force";
        let table = "| Member | Role |\n| a | Leader |\n| b | Replica |\n";
        assert_eq!(
            read(&format!("{command}\n{table}Switchover failed, details: 503, Switchover failed\n")),
            ["switchover a→b: 503 Switchover failed"]
        );
        assert_eq!(
            read(&format!(
                "# patronictl failover demo --candidate b\n{table}Failover failed, details: 412, candidate does not exists"
            )),
            ["failover a→b: 412 candidate does not exists"]
        );
        assert_eq!(
            read(
                "patronictl switchover\nPrimary [a]: \nCandidate ['b', 'c'] []: c\nWhen should it take place [now]: \n\
                  2026-01-01 00:00:00.1 Successfully switched over to \"c\""
            ),
            ["switchover a→c: 200 Successfully switched over to \"c\""]
        );
        assert_eq!(
            read("patronictl switchover demo --master b\nError: Member b is not the leader of cluster demo"),
            ["switchover b→?: Member b is not the leader of cluster demo"]
        );
    }

    #[test]
    fn requests() {
        let body = r#"-XPOST -d '{"leader": "a", "candidate": "b"}'"#;
        assert_eq!(
            read(&format!("curl -s http://a:8008/switchover {body}\ncandidate does not exists [412]")),
            ["switchover a→b: 412 candidate does not exists"]
        );
        assert_eq!(
            read(&format!("$ curl -i http://a:8008/failover \\\n  {body}\nHTTP/1.0 503 x\n\nFailover failed")),
            ["failover a→b: 503 Failover failed"]
        );
    }

    #[test]
    fn words_are_no_attempt() {
        let text =
            "We tried a switchover, and the leader name does not match, why?\nIs patronictl failover better?\nThanks";
        assert!(read(text).is_empty());
    }
}
