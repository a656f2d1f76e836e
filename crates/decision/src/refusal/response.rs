//! What the sender of a request gets back, and which decisions give that.

use patrolint_evidence::snapshot::UNNAMED;

use crate::api::{Kind, Polled, poll_failover_result};
use crate::ctl::{CtlOutcome, fallback_notice};
use crate::leader::LeaderOutcome;
use crate::prediction::{GateReport, Why};

/// What the sender of a request got back.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// patronictl refused by itself, with this message.
    Patronictl(String),
    /// 503 "… failed": the request left the DCS while there was no new leader.
    Failed,
    /// 503 "… status unknown": the REST API stopped waiting while the request was still in the DCS.
    TimedOut,
    /// Any other response of the REST API, with its status and body.
    Http(u16, String),
    /// An HTTP status whose body is not shown, or is not one of Patroni's.
    Status(u16),
    /// patronictl did not reach the REST API, and wrote the request to the DCS without waiting for the result.
    WrittenToDcs,
}

impl Response {
    /// The HTTP status, if there was one.
    pub fn status(&self) -> Option<u16> {
        match self {
            Self::Failed | Self::TimedOut => Some(503),
            Self::Http(status, _) | Self::Status(status) => Some(*status),
            Self::Patronictl(_) | Self::WrittenToDcs => None,
        }
    }

    /// Patroni's text, if it is known.
    pub fn text(&self, kind: Kind) -> Option<String> {
        match self {
            Self::Patronictl(text) | Self::Http(_, text) => Some(text.clone()),
            Self::Failed => poll_failover_result(kind, None, Polled::Fails).1,
            Self::TimedOut => poll_failover_result(kind, None, Polled::Nothing).1,
            Self::WrittenToDcs => Some(fallback_notice(kind)),
            Self::Status(_) => None,
        }
    }

    /// Whether it is [`Self::Failed`], or a status that can be.
    pub fn can_be_failure(&self) -> bool {
        matches!(self, Self::Failed | Self::Status(503))
    }

    /// Whether it is [`Self::TimedOut`], or a status that can be.
    pub fn can_be_timeout(&self) -> bool {
        matches!(self, Self::TimedOut | Self::Status(503))
    }

    /// Whether the refusal of this gate reaches the sender as this response.
    pub(super) fn is_from(&self, report: &GateReport) -> bool {
        match (self, &report.why) {
            (Self::Patronictl(observed), Why::Ctl(CtlOutcome::Refuses { message })) => is_same_text(observed, message),
            (Self::Http(status, body), Why::Api(node, kind, request)) => {
                let decision = node.answer(*kind, request);
                let answer = decision.outcome.answer();
                answer.is_some_and(|(own, text)| own == *status && text.is_some_and(|text| is_same_text(body, text)))
            }
            (Self::Status(status), Why::Api(node, kind, request)) => {
                node.answer(*kind, request).outcome.answer().is_some_and(|(own, _)| own == *status)
            }
            (_, Why::Leader(leader)) if leader.lead().outcome == LeaderOutcome::Refuses => self.can_be_failure(),
            (_, Why::Leader(_)) => self.can_be_timeout(),
            _ => false,
        }
    }
}

/// Whether a pasted message is one of Patroni's. The paste can have masked words, and a table need not name its cluster.
fn is_same_text(observed: &str, expected: &str) -> bool {
    let words = |text: &str| -> Vec<String> {
        text.split_whitespace().map(|word| word.trim_matches(['.', '"', '\'', '`']).to_lowercase()).collect()
    };
    let (observed, expected) = (words(observed), words(expected));
    let is_same = |(observed, expected): (&String, &String)| {
        observed == expected || observed.contains("***") || expected.eq_ignore_ascii_case(UNNAMED)
    };
    observed.len() == expected.len() && observed.iter().zip(&expected).all(is_same)
}
