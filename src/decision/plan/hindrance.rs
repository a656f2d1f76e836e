//! The obstacles that only procedures and upgrades have. [`Obstacle`] is released and cannot grow, so each travels as the value of an unmet condition.

use crate::decision::plan::condition::Aspect;
use crate::decision::plan::step::Obstacle;

/// Why a procedure or an upgrade would do harm, or cannot be planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hindrance {
    /// The members are pods.
    Kubernetes,
    /// The other Citus groups depend on this one.
    Citus,
    /// It is a standby cluster, whose roles belong to its source.
    ReadOnlyRoles,
    /// It is a standby cluster, whose leader does not take a free leader key while paused.
    StandbyLeader,
    /// The member would miss the change.
    Absent,
    /// The member would get a new password late.
    Behind,
    /// systemd stops the member's PostgreSQL together with Patroni.
    KillMode,
    /// No configuration has the role in place of the member.
    NoRole,
    /// No input shows who led last.
    UnknownLeader,
    /// The member led last, and the user named another one.
    OtherLeader,
    /// No input shows the Patroni version of the members.
    UnknownRelease,
    /// No input shows the version of PostgreSQL.
    UnknownPostgres,
    /// The target of Patroni does not support the running major, which stands in place of the member.
    UnsupportedPostgres,
    /// The running major, which stands in place of the member, is newer than the target.
    NewerMajor,
}

/// Each hindrance in the order of the enum, with the value that stands for it.
const VALUES: [(Hindrance, &str); 14] = [
    (Hindrance::Kubernetes, "in-kubernetes"),
    (Hindrance::Citus, "in-citus"),
    (Hindrance::ReadOnlyRoles, "read-only-roles"),
    (Hindrance::StandbyLeader, "standby-leader"),
    (Hindrance::Absent, "absent"),
    (Hindrance::Behind, "behind"),
    (Hindrance::KillMode, "killed-with-patroni"),
    (Hindrance::NoRole, "no-role"),
    (Hindrance::UnknownLeader, "unknown-leader"),
    (Hindrance::OtherLeader, "last-leader"),
    (Hindrance::UnknownRelease, "unknown-release"),
    (Hindrance::UnknownPostgres, "unknown-postgresql"),
    (Hindrance::UnsupportedPostgres, "unsupported-postgresql"),
    (Hindrance::NewerMajor, "newer-major"),
];

impl Hindrance {
    /// Whether it follows from the versions alone, so that no change of the cluster removes it.
    pub(super) fn is_about_versions(self) -> bool {
        self.is_missing_version() || matches!(self, Self::UnsupportedPostgres | Self::NewerMajor)
    }

    /// Whether it leaves the verdict open instead of refusing the plan.
    pub(crate) fn is_missing_version(self) -> bool {
        matches!(self, Self::UnknownRelease | Self::UnknownPostgres)
    }

    /// The obstacle for this member, or for the cluster if the name is empty.
    pub(super) fn of(self, member: &str) -> Obstacle {
        Obstacle::Unready(Aspect::State.is(member, "up"), VALUES[self as usize].1.to_owned())
    }
}

impl Obstacle {
    /// The hindrance that it stands for, with its member.
    pub(crate) fn hindrance(&self) -> Option<(Hindrance, &str)> {
        let Self::Unready(condition, found) = self else { return None };
        VALUES.iter().find(|it| it.1 == found).map(|it| (it.0, condition.member.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hindrances_are_read_as_they_are_written() {
        for (hindrance, _) in VALUES {
            assert_eq!(hindrance.of("pg1").hindrance(), Some((hindrance, "pg1")));
        }
    }
}
