//! What `postgresql` may hold in the node's own configuration and in the cluster's.

use crate::config::schema::key::{Apply, Environment, FLOAT, Key, Kind, SINCE_5, Standing, TEXTS, TRUTHY, both, v};
use crate::secrets::Content;

const RESTART: Apply = Apply::Restart;
const BOOTSTRAP: Apply = Apply::Bootstrap;
const ANY_MAP: Kind = Kind::Map(&Kind::Any);

/// The rows of the section `postgresql`.
pub(super) const KEYS: &[Key] = &[
    both("postgresql", Kind::Section, "PostgreSQL settings. In the dynamic configuration, they apply to every node.")
        .need(super::Need::Patroni),
    both("postgresql.bin_dir", Kind::Path, "Directory of the PostgreSQL binaries. If unset, Patroni searches PATH.")
        .apply(RESTART)
        .env(),
    both("postgresql.bin_name", Kind::Section, "Custom names for the PostgreSQL binaries.")
        .releases(&[(v(3, 0, 3), None)]),
    both(
        "postgresql.bin_name.pg_ctl|initdb|pg_controldata|pg_basebackup|postgres|pg_isready|pg_rewind",
        Kind::Text,
        "Custom name for this binary.",
    )
    .holds(Content::Path)
    .releases(&[(v(3, 0, 3), None)])
    .env_as(Environment::Prefixed("POSTGRESQL_BIN_")),
    both("postgresql.config_base_name", Kind::Text, "Name of postgresql.conf, without the suffix.")
        .holds(Content::Name)
        .default("postgresql")
        .apply(RESTART)
        .unchecked(),
    both("postgresql.database", Kind::Name, "Database that Patroni connects to.")
        .default("postgres")
        .apply(RESTART)
        .unchecked(),
    both("postgresql.krbsrvname", Kind::Text, "Kerberos service name.").holds(Content::Name).unchecked(),
    both("postgresql.parameters", ANY_MAP, "Parameters for postgresql.conf."),
    both(
        "postgresql.parameters.unix_socket_directories",
        Kind::Text,
        "Directories of Unix sockets, separated by commas.",
    )
    .holds(Content::Path)
    .apply(Apply::RestartPostgresql),
    both("postgresql.parameters.*", Kind::Any, "Any other PostgreSQL parameter.").unchecked(),
    both(
        "postgresql.pg_hba",
        TEXTS,
        "Lines for pg_hba.conf. A local list replaces the one in the dynamic configuration.",
    )
    .holds(Content::Access),
    both("postgresql.pg_ident", TEXTS, "Lines of pg_ident.conf.").holds(Content::Name),
    both("postgresql.pg_hosts", TEXTS, "Lines of pg_hosts.conf, which exists since PostgreSQL 19.")
        .releases(&[(v(4, 1, 6), None)]),
    both(
        "postgresql.parameters_primary|parameters_replica|parameters_standby_leader",
        ANY_MAP,
        "Parameters that override postgresql.parameters while the member has this role.",
    )
    .releases(SINCE_5)
    .unchecked(),
    both(
        "postgresql.parameters_primary|parameters_replica|parameters_standby_leader.*",
        Kind::Any,
        "A PostgreSQL parameter for this role. Patroni ignores those that it controls, such as max_connections.",
    )
    .releases(SINCE_5)
    .unchecked(),
    both(
        "postgresql.pg_hba_primary|pg_hba_replica|pg_hba_standby_leader",
        TEXTS,
        "Lines that replace postgresql.pg_hba while the member has this role.",
    )
    .holds(Content::Access)
    .releases(SINCE_5)
    .unchecked(),
    both(
        "postgresql.pg_ident_primary|pg_ident_replica|pg_ident_standby_leader",
        TEXTS,
        "Lines that replace postgresql.pg_ident while the member has this role.",
    )
    .holds(Content::Name)
    .releases(SINCE_5)
    .unchecked(),
    both(
        "postgresql.pg_hosts_primary|pg_hosts_replica|pg_hosts_standby_leader",
        TEXTS,
        "Lines that replace postgresql.pg_hosts while the member has this role.",
    )
    .releases(SINCE_5)
    .unchecked(),
    both("postgresql.custom_conf", Kind::Path, "File that postgresql.conf includes instead of postgresql.base.conf.")
        .unchecked(),
    both("postgresql.recovery_conf", ANY_MAP, "Recovery settings of standbys.").unchecked(),
    both("postgresql.use_pg_rewind", TRUTHY, "Rewinds a former primary instead of cloning it again.").default("false"),
    both(
        "postgresql.remove_data_directory_on_rewind_failure",
        TRUTHY,
        "Deletes the data directory and clones it again if pg_rewind fails.",
    )
    .default("false")
    .unchecked(),
    both(
        "postgresql.remove_data_directory_on_diverged_timelines",
        TRUTHY,
        "Deletes the data directory and clones it again if timelines have diverged and pg_rewind cannot be used.",
    )
    .default("false")
    .unchecked(),
    both(
        "postgresql.basebackup",
        Kind::Or(&[Kind::List(&Kind::Or(&[Kind::Text, ANY_MAP])), ANY_MAP]),
        "Options that are passed to pg_basebackup.",
    )
    .holds(Content::Name)
    .apply(BOOTSTRAP),
    both(
        "postgresql.rewind",
        Kind::Lenient(&Kind::List(&Kind::Or(&[Kind::Text, ANY_MAP])), &[ANY_MAP]),
        "Options that are passed to pg_rewind.",
    )
    .holds(Content::Name)
    .releases(SINCE_5),
    both(
        "postgresql.create_replica_methods",
        TEXTS,
        "Methods for creating a replica, in the order in which they are tried.",
    )
    .holds(Content::Name)
    .default("[basebackup]")
    .apply(BOOTSTRAP)
    .unchecked(),
    both("postgresql.create_replica_method", TEXTS, "Older name of create_replica_methods.")
        .holds(Content::Name)
        .standing(Standing::Renamed("postgresql.create_replica_methods"))
        .apply(BOOTSTRAP)
        .unchecked(),
    both("postgresql.callbacks", Kind::Section, "Commands that run on events.").unchecked(),
    both(
        "postgresql.callbacks.on_reload|on_restart|on_role_change|on_start|on_stop",
        Kind::Text,
        "Command for this event.",
    )
    .holds(Content::Command)
    .unchecked(),
    both("postgresql.pre_promote", Kind::Text, "Command that has to succeed before a promotion.")
        .holds(Content::Command)
        .unchecked(),
    both("postgresql.before_stop", Kind::Text, "Command that runs before PostgreSQL stops.")
        .holds(Content::Command)
        .releases(&[(v(3, 0, 3), None)])
        .unchecked(),
    both("postgresql.pg_ctl_timeout", FLOAT.minimum(0).unit("s").kind(), "How long pg_ctl waits.").default("60"),
    both("postgresql.use_unix_socket", TRUTHY, "Makes Patroni connect to the local PostgreSQL through a Unix socket.")
        .default("false")
        .unchecked(),
    both(
        "postgresql.use_unix_socket_repl",
        TRUTHY,
        "Makes Patroni use a Unix socket for replication connections to the local PostgreSQL.",
    )
    .default("false")
    .releases(&[(v(2, 1, 0), None)])
    .unchecked(),
    both("postgresql.*", Kind::Section, "A custom way to create replicas, named in create_replica_methods.")
        .apply(BOOTSTRAP)
        .unchecked(),
    both(
        "postgresql.*.command",
        Kind::Text,
        "Command that creates the replica. The section's other keys are passed as options.",
    )
    .holds(Content::Command)
    .apply(BOOTSTRAP)
    .unchecked(),
    both("postgresql.*.keep_data", TRUTHY, "Keeps the existing data directory before the command runs.")
        .default("false")
        .apply(BOOTSTRAP)
        .unchecked(),
    both("postgresql.*.no_params", TRUTHY, "Calls the command without the usual options.")
        .default("false")
        .apply(BOOTSTRAP)
        .unchecked(),
    both("postgresql.*.no_leader", TRUTHY, "Allows this method even if no leader is running.")
        .default("false")
        .releases(&[(v(3, 0, 0), None)])
        .apply(BOOTSTRAP)
        .unchecked(),
    both("postgresql.*.no_master", TRUTHY, "Older name of no_leader.")
        .default("false")
        .standing(Standing::Renamed("no_leader"))
        .releases(&[(v(2, 0, 0), Some(v(4, 0, 0)))])
        .apply(BOOTSTRAP)
        .unchecked(),
    both("postgresql.*.*", Kind::Any, "An option that is passed to the method's command.")
        .holds(Content::Argument)
        .apply(BOOTSTRAP)
        .unchecked(),
];
