//! The only reasons for which an unknown stops counting against an answer.

use std::collections::HashSet;

use patrolint_model::cluster::PostgresState;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::coverage::{Coverage, gap_of_silence};
use crate::snapshot::ClusterSnapshot;

/// Why some unknowns have no bearing on one answer.
#[derive(Clone, Copy, Debug)]
pub enum Withdrawal<'a> {
    /// The answer is a failure, from which silence and errors follow.
    Failure,
    /// The work is on a stopped cluster. Silence is expected if each member has noted its own shutdown, or has no key left.
    Shutdown(&'a ClusterSnapshot),
    /// A restore often answers a failure, so members can be silent. Only the hosts that the user calls lost can stay unread.
    Restore {
        /// The members whose hosts are gone.
        lost: &'a [String],
    },
    /// These files are no documents, but the reader of logs has understood them.
    ReadAsLogs(&'a HashSet<&'a str>),
    /// A diagnosis has its own account of the errors in these files.
    Diagnosed(&'a HashSet<&'a str>),
    /// A diagnosis has found a cause, and has left only these unknowns open.
    Explained(&'a [Unknown]),
    /// An incident goes on, so output that nobody has read cannot hide that something is wrong.
    OngoingIncident,
    /// That a server did not answer is the incident itself.
    Outage,
    /// A comparison names the keys of an unknown release that the change adds.
    NamedKeys,
    /// Both sides of a comparison are the same files, so nothing in them can be a change.
    SameFiles,
}

impl Withdrawal<'_> {
    fn applies_to(self, gap: &Unknown) -> bool {
        use UnknownKind::{Broken, NoAnswer, NotChecked, Unexplained, UnknownOutput, UnknownRelease};
        match self {
            Self::Failure => matches!(gap.kind, NoAnswer | NotChecked | Unexplained),
            Self::Shutdown(cluster) => {
                cluster.member_states().values().all(|member| member.state == Some(PostgresState::Stopped))
                    && gap_of_silence(cluster).as_ref() == Some(gap)
            }
            Self::Restore { lost } => {
                matches!(gap.kind, NoAnswer | Unexplained)
                    || matches!(&gap.subject, About::Host(member) if lost.contains(member))
            }
            Self::ReadAsLogs(files) => gap.kind == Broken && gap.subject.is_one_of(files),
            Self::Diagnosed(files) => gap.kind == Unexplained && gap.subject.is_one_of(files),
            Self::Explained(open) => gap.kind == Unexplained && !gap.is_inconclusive() && !open.contains(gap),
            Self::OngoingIncident => gap.kind == UnknownOutput,
            Self::Outage => gap.kind == NoAnswer,
            Self::NamedKeys => gap.kind == UnknownRelease,
            Self::SameFiles => true,
        }
    }
}

impl Coverage {
    /// Removes the gaps that do not count for this reason.
    pub fn withdraw(&mut self, reason: Withdrawal<'_>) {
        self.gaps.retain(|gap| !reason.applies_to(gap));
    }

    /// The same for a value.
    #[must_use]
    pub fn without(mut self, reason: Withdrawal<'_>) -> Self {
        self.withdraw(reason);
        self
    }
}
