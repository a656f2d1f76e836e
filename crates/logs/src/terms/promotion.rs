//! What the log of a member shows of its own promotion.

use patrolint_formats::log::Program;

use crate::message::catalogue::EventClass;
use crate::message::shown::Server;
use crate::terms::FailedPromotion;
use crate::timeline::LogEvent;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Promotion {
    pub ending: Ending,
    /// Whether the log shows the member take the key.
    has_start: bool,
    /// Whether it has passed the steps at which Patroni can still cancel it.
    is_under_way: bool,
    /// Whether Patroni has logged a failure meanwhile.
    has_failure: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Ending {
    #[default]
    Open,
    /// The member has stopped. It may have been the primary meanwhile.
    Interrupted,
    /// The `pre_promote` script has failed.
    Cancelled,
    /// The member released the leader key or followed another one, although PostgreSQL never got the request to promote.
    GivenUp,
    /// It looks given up, but the member can have led in a pause of its log, or until a failure.
    Unclear,
}

impl Promotion {
    /// Takes the member's next line.
    pub(super) fn take(&mut self, event: &LogEvent, follows_gap: bool) {
        // A primary has to stop before it can follow. After a failure, that can be in a log which is missing.
        let follows = event.has("patroni.follows") || event.has("patroni.not_healthiest");
        let releases = event.has("patroni.leader_key_released") || event.has("patroni.own_watchdog_unusable");
        let stops =
            event.server().is_some_and(|it| !matches!(it, Server::Promoting | Server::Busy)) && !event.takes_key();
        self.has_start |= event.takes_key();
        // Lines without a name can be those of several members.
        let can_give_up = self.has_start && !self.is_under_way && event.writer().is_some();
        self.ending = match self.ending {
            _ if is_cancellation(event) => Ending::Cancelled,
            Ending::Open if (follows || releases) && can_give_up => {
                if follows_gap || follows && self.has_failure {
                    Ending::Unclear
                } else {
                    Ending::GivenUp
                }
            }
            Ending::Open if releases || stops => Ending::Interrupted,
            Ending::Open => {
                self.is_under_way |= event.has("postgres.promote_requested");
                self.has_failure |= event.program == Some(Program::Patroni) && event.class == EventClass::Failure;
                Ending::Open
            }
            ending => ending,
        };
    }

    pub(super) fn has_failed(self) -> bool {
        matches!(self.ending, Ending::Cancelled | Ending::GivenUp)
    }

    pub(super) fn is_open(self) -> bool {
        matches!(self.ending, Ending::Open | Ending::Unclear)
    }

    pub(super) fn failure(self) -> Option<FailedPromotion> {
        match self.ending {
            Ending::Cancelled => Some(FailedPromotion::Cancelled),
            Ending::GivenUp | Ending::Unclear if !self.has_failure => Some(FailedPromotion::Unexplained),
            _ => None,
        }
    }
}

/// After a failure of `pre_promote`, and only then, the member skips the leader race for `ttl` seconds.
pub(super) fn is_cancellation(event: &LogEvent) -> bool {
    event.cancels_promotion() || event.has("patroni.race_skipped")
}
