//! The keys below `postgresql` that apply only while a member has one role, such as `pg_hba_replica`.
//!
//! Source: patroni/config.py, `ROLE_CONFIG_SUFFIX_MAP` and `Config.build_effective_postgresql_configuration`, 5.0.0.

/// The role of a member's PostgreSQL. Patroni applies a role's settings at the end of the HA loop in which the role changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServerRole {
    /// The leader of a cluster that accepts writes.
    Primary,
    /// Any member but the leader.
    Replica,
    /// The leader of a standby cluster.
    StandbyLeader,
}

/// The general keys, each with its variants in the order of [`ServerRole::ALL`].
const KEYS: [(&str, [&str; 3]); 4] = [
    ("parameters", ["parameters_primary", "parameters_replica", "parameters_standby_leader"]),
    ("pg_hba", ["pg_hba_primary", "pg_hba_replica", "pg_hba_standby_leader"]),
    ("pg_ident", ["pg_ident_primary", "pg_ident_replica", "pg_ident_standby_leader"]),
    ("pg_hosts", ["pg_hosts_primary", "pg_hosts_replica", "pg_hosts_standby_leader"]),
];

impl ServerRole {
    /// Every role.
    pub const ALL: [Self; 3] = [Self::Primary, Self::Replica, Self::StandbyLeader];

    /// The role of the leader.
    pub fn of_leader(is_standby_cluster: bool) -> Self {
        if is_standby_cluster { Self::StandbyLeader } else { Self::Primary }
    }

    /// The role that a key such as `pg_hba_replica` is for.
    pub fn of_key(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.keys().any(|(_, own)| own == name))
    }

    /// Each general key, with the one of this role.
    pub fn keys(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        KEYS.into_iter().map(move |(general, variants)| (general, variants[self as usize]))
    }

    /// This role's variant of a general key. A key that has no variants is the same for all roles.
    pub fn key(self, general: &'static str) -> &'static str {
        self.keys().find(|(name, _)| *name == general).map_or(general, |(_, own)| own)
    }

    /// The role in a sentence, such as "the primary".
    pub fn phrase(self) -> &'static str {
        match self {
            Self::Primary => "the primary",
            Self::Replica => "a replica",
            Self::StandbyLeader => "the standby leader",
        }
    }
}

/// The key without its role: `pg_hba` for both `pg_hba_replica` and `pg_hba`.
pub fn general_key(name: &str) -> &str {
    KEYS.into_iter().find(|(_, variants)| variants.contains(&name)).map_or(name, |(general, _)| general)
}

/// Whether a path is that of a section with PostgreSQL's parameters, for all roles or for one.
pub fn holds_parameters(path: &[&str]) -> bool {
    matches!(path, ["postgresql", name] if general_key(name) == "parameters")
}
