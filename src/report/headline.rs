//! The words that begin an answer. Each has one meaning in every command; `docs/glossary.md` defines them for users.

use crate::report::document::Cell;
use crate::report::palette::Tone;

/// The first word of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Headline {
    /// Nothing is wrong in what was checked.
    Ok,
    /// Nothing is known to be broken now, but something is at risk.
    Warning,
    /// Something is broken now.
    Critical,
    /// A fact is missing, or part of the input was not understood.
    Undetermined,
    /// Patroni accepts the request.
    Accepted,
    /// Patroni refuses the request.
    Refused,
    /// Patroni would go ahead, but the cluster would not work afterwards.
    Unsafe,
    /// After the event, another member would become the leader.
    Failover,
    /// After the event, the same member would be the leader.
    LeaderStays,
    /// After the event, no member would accept writes.
    Outage,
    /// The maintenance can go ahead.
    Go,
    /// The maintenance must wait.
    NoGo,
}

impl Headline {
    /// The word as it is printed.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ok => "OK",
            Self::Warning => "WARNING",
            Self::Critical => "CRITICAL",
            Self::Undetermined => "UNDETERMINED",
            Self::Accepted => "ACCEPTED",
            Self::Refused => "REFUSED",
            Self::Unsafe => "UNSAFE",
            Self::Failover => "FAILOVER",
            Self::LeaderStays => "LEADER STAYS",
            Self::Outage => "OUTAGE",
            Self::Go => "GO",
            Self::NoGo => "NO-GO",
        }
    }

    /// Whether it is good news, bad news, or neither.
    pub fn tone(self) -> Tone {
        match self {
            Self::Ok | Self::Accepted | Self::Failover | Self::LeaderStays | Self::Go => Tone::Good,
            Self::Warning | Self::Undetermined => Tone::Open,
            Self::Critical | Self::Refused | Self::Unsafe | Self::Outage | Self::NoGo => Tone::Bad,
        }
    }

    /// The word in its colour.
    pub fn cell(self) -> Cell {
        self.tone().of(self.word())
    }
}
