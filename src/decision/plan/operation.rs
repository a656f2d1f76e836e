//! The actions that have no verb of their own.

/// The value of a stop, start or resume that belongs to a stop or start of the whole cluster.
pub(crate) const WHOLE_CLUSTER: &str = "cluster";

/// The same for the start of the member that led last.
pub(crate) const LAST_LEADER: &str = "last-leader";

/// The argument of a reload that applies a password, other than that of replication.
pub(crate) const PASSWORD: &str = "password";
/// The argument of a reload that changes the login of the WAL receiver.
pub(crate) const REPLICATION_PASSWORD: &str = "replication-password";
/// The argument of a reload that applies a certificate.
pub(crate) const CERTIFICATE: &str = "certificate";
/// The argument of a reload that applies the trusted authorities.
pub(crate) const AUTHORITY: &str = "authority";

/// A step of a procedure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Set the password of the user in the argument, on the leader in the subject.
    SetPassword,
    /// Give every member the password of the roles in the argument.
    InstallPassword,
    /// Make every member and client trust the old and the new authority.
    TrustAuthority,
    /// Give every member its new certificates.
    InstallCertificates,
    /// Give clients new certificates, and make nobody trust the old authority.
    DropAuthority,
    /// Reload Patroni on the subject. The argument says what that applies.
    ReloadPatroni,
    /// The same with a restart of Patroni, in a paused cluster.
    RestartPatroni,
    /// Make sure that the DCS of the section in the argument has no keys of the cluster.
    CheckNewDcs,
    /// Restart the leader's Patroni with the DCS of the section in the argument.
    MoveLeader,
    /// The same for a replica.
    MoveReplica,
}

/// Each operation in the order of the enum, with its name for programs.
pub(super) const NAMES: [(Operation, &str); 10] = [
    (Operation::SetPassword, "set-password"),
    (Operation::InstallPassword, "install-password"),
    (Operation::TrustAuthority, "trust-authority"),
    (Operation::InstallCertificates, "install-certificates"),
    (Operation::DropAuthority, "drop-authority"),
    (Operation::ReloadPatroni, "reload-patroni"),
    (Operation::RestartPatroni, "restart-patroni"),
    (Operation::CheckNewDcs, "check-new-dcs"),
    (Operation::MoveLeader, "move-leader"),
    (Operation::MoveReplica, "move-replica"),
];

impl Operation {
    pub(super) fn named(name: &str) -> Option<Self> {
        NAMES.iter().find(|it| it.1 == name).map(|it| it.0)
    }

    /// Whether it takes a member to another DCS.
    pub(crate) fn moves(self) -> bool {
        matches!(self, Self::MoveLeader | Self::MoveReplica)
    }

    /// Whether Patroni ends and starts again while PostgreSQL keeps running.
    pub(crate) fn restarts_patroni(self) -> bool {
        self.moves() || self == Self::RestartPatroni
    }
}
