//! The words that begin an answer. Each has one meaning in every command; `docs/glossary.md` defines them for users.

/// The first word of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING-KEBAB-CASE")]
pub(super) enum Headline {
    /// Nothing is wrong in what was checked.
    Ok,
    /// Nothing is known to be broken now, but something is at risk.
    Warning,
    /// Something is broken now.
    Critical,
    /// A fact is missing, or part of the input was not understood.
    Undetermined,
    /// Nothing in the input is about Patroni, or no rule applies to it.
    Skipped,
    /// Patroni accepts the request.
    Accepted,
    /// Patroni refuses the request.
    Refused,
    /// Patroni would go ahead, but the cluster would not work afterwards; or it lacks the required fault tolerance.
    Unsafe,
    /// After the event, another member would become the leader.
    Failover,
    /// After the event, the same member would be the leader.
    #[strum(serialize = "LEADER STAYS")]
    LeaderStays,
    /// After the event, no member would accept writes.
    Outage,
    /// The maintenance can go ahead.
    Go,
    /// Every step of the maintenance is done.
    Done,
    /// The maintenance must wait.
    NoGo,
}
