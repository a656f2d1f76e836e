//! The cluster's configuration: `/config` in the DCS, and `bootstrap.dcs`, which fills it once.

use crate::config::cross_site::CrossSiteMode;
use crate::config::schema::key::{Apply, INT, Key, Kind, PARSED, SINCE_5, SWITCH, Standing, TEXTS, dynamic, one_of, v};
use crate::secrets::Content;

const ENDS: &[(crate::version::PatroniVersion, Option<crate::version::PatroniVersion>)] = &[(v(3, 0, 0), None)];
const PG: Apply = Apply::RestartPostgresql;

/// The rows of the dynamic configuration.
pub(super) const KEYS: &[Key] = &[
    dynamic(
        "ttl",
        INT.minimum(20).unit("s").kind(),
        "Time after which the leader key expires if the leader does not renew it. A failover can then begin.",
    )
    .default("30"),
    dynamic("loop_wait", INT.minimum(1).unit("s").kind(), "Time between two runs of the HA loop.").default("10"),
    dynamic(
        "retry_timeout",
        INT.minimum(3).unit("s").kind(),
        "How long Patroni retries a failed request to the DCS or PostgreSQL.",
    )
    .default("10"),
    dynamic(
        "maximum_lag_on_failover",
        PARSED.minimum(0).unit("bytes").kind(),
        "Maximum lag that a replica may have to take part in the leader race.",
    )
    .default("1048576"),
    dynamic(
        "maximum_lag_on_syncnode",
        PARSED.minimum(-1).unit("bytes").kind(),
        "Lag above which a synchronous standby is replaced by another replica. With -1, there is no limit.",
    )
    .default("-1")
    .releases(&[(v(2, 0, 2), None)]),
    dynamic(
        "max_timelines_history",
        PARSED.kind(),
        "Number of timeline history entries to keep in the DCS. With 0, all are kept.",
    )
    .default("0")
    .unchecked(),
    dynamic(
        "primary_start_timeout",
        PARSED.minimum(0).unit("s").kind(),
        "How long a crashed primary may take to restart before Patroni fails over.",
    )
    .default("300")
    .releases(ENDS),
    dynamic(
        "primary_stop_timeout",
        PARSED.minimum(0).unit("s").kind(),
        "In synchronous mode, how long the primary may take to stop. With 0, there is no limit.",
    )
    .default("0")
    .releases(ENDS),
    dynamic(
        "primary_race_backoff",
        PARSED.unit("s").kind(),
        "How long replicas put off the leader race if they still receive WAL. With 0, they do not wait.",
    )
    .default("0")
    .releases(SINCE_5)
    .unchecked(),
    dynamic("master_start_timeout", PARSED.minimum(0).unit("s").kind(), "Older name of primary_start_timeout.")
        .default("300")
        .standing(Standing::Renamed("primary_start_timeout"))
        .unchecked(),
    dynamic("master_stop_timeout", PARSED.minimum(0).unit("s").kind(), "Older name of primary_stop_timeout.")
        .default("0")
        .standing(Standing::Renamed("primary_stop_timeout"))
        .unchecked(),
    dynamic(
        "synchronous_mode",
        Kind::Or(&[SWITCH, one_of(&["quorum"], true)]),
        "Makes commits wait for a standby, to prevent data loss on failover. The value quorum needs Patroni \
         4.0.0 or newer.",
    )
    .default("false"),
    dynamic(
        "synchronous_mode_strict",
        SWITCH,
        "In synchronous mode, blocks commits while no synchronous standby is available.",
    )
    .default("false"),
    dynamic(
        "synchronous_node_count",
        PARSED.minimum(1).kind(),
        "In synchronous mode, the number of standbys that must confirm a commit.",
    )
    .default("1"),
    dynamic(
        "synchronous_cross_site",
        one_of(<CrossSiteMode as strum::VariantNames>::VARIANTS, true),
        "In synchronous mode, the sites from which the leader takes its synchronous standbys.",
    )
    .default("any")
    .releases(SINCE_5),
    dynamic(
        "manage_synchronized_standby_slots",
        SWITCH,
        "In synchronous mode, sets synchronized_standby_slots to the synchronous standbys, on PostgreSQL 17 or newer.",
    )
    .default("false")
    .releases(SINCE_5),
    dynamic(
        "failsafe_mode",
        SWITCH,
        "Keeps the leader running while the DCS is down, as long as it can reach every member.",
    )
    .default("false")
    .releases(ENDS)
    .unchecked(),
    dynamic("check_timeline", SWITCH, "Prevents a member on an older timeline from becoming the leader.")
        .default("false")
        .unchecked(),
    dynamic(
        "pause",
        SWITCH,
        "Maintenance mode, in which there is no automatic failover. Set it with patronictl pause.",
    )
    .default("false")
    .unchecked(),
    dynamic(
        "member_slots_ttl",
        PARSED.minimum(0).base("s").kind(),
        "How long Patroni keeps the slot of a member that has left.",
    )
    .default("1800")
    .releases(&[(v(4, 0, 0), None)]),
    dynamic("slots", Kind::Map(&Kind::Any), "Replication slots that survive a failover, by name.").unchecked(),
    dynamic("permanent_slots", Kind::Map(&Kind::Any), "Older name of slots.")
        .standing(Standing::Renamed("slots"))
        .unchecked(),
    dynamic("permanent_replication_slots", Kind::Map(&Kind::Any), "Older name of slots.")
        .standing(Standing::Renamed("slots"))
        .unchecked(),
    dynamic(
        "slots|permanent_slots|permanent_replication_slots.*",
        Kind::Or(&[Kind::Section, Kind::Any]),
        "A permanent replication slot, by name.",
    )
    .holds(Content::Word)
    .unchecked(),
    dynamic(
        "slots|permanent_slots|permanent_replication_slots.*.type",
        one_of(&["physical", "logical"], false),
        "Type of the permanent slot.",
    )
    .default("physical")
    .unchecked(),
    dynamic("slots|permanent_slots|permanent_replication_slots.*.database", Kind::Name, "Database of a logical slot.")
        .unchecked(),
    dynamic(
        "slots|permanent_slots|permanent_replication_slots.*.plugin",
        Kind::Text,
        "Output plugin of a logical slot.",
    )
    .holds(Content::Name)
    .unchecked(),
    dynamic(
        "slots|permanent_slots|permanent_replication_slots.*.cluster_type",
        one_of(&["primary", "standby"], false),
        "Creates the slot only in a primary cluster, or only in a standby cluster.",
    )
    .releases(&[(v(4, 1, 0), None)])
    .unchecked(),
    dynamic("ignore_slots", Kind::List(&Kind::Section), "Slots that Patroni does not manage.")
        .default("[]")
        .releases(&[(v(2, 0, 2), None)])
        .unchecked(),
    dynamic("ignore_slots.[].name", Kind::Name, "Name of the slot to ignore.")
        .releases(&[(v(2, 0, 2), None)])
        .unchecked(),
    dynamic("ignore_slots.[].type", one_of(&["physical", "logical"], false), "Type of the slots to ignore.")
        .releases(&[(v(2, 0, 2), None)])
        .unchecked(),
    dynamic("ignore_slots.[].database", Kind::Name, "Database of the slots to ignore.")
        .releases(&[(v(2, 0, 2), None)])
        .unchecked(),
    dynamic("ignore_slots.[].plugin", Kind::Text, "Output plugin of the slots to ignore.")
        .holds(Content::Name)
        .releases(&[(v(2, 0, 2), None)])
        .unchecked(),
    dynamic("standby_cluster", Kind::Section, "Makes the cluster a standby of another one."),
    dynamic(
        "standby_cluster.host",
        Kind::Text,
        "Remote server to stream from. Since 2.1.3, you can list several, separated by commas.",
    )
    .holds(Content::Address),
    dynamic("standby_cluster.port", Kind::Ports, "Port of the remote server, or one for each of its hosts."),
    dynamic(
        "standby_cluster.application_name",
        Kind::Text,
        "Name under which the standby leader streams from the remote server. Defaults to the member's name.",
    )
    .holds(Content::Name)
    .releases(SINCE_5),
    dynamic("standby_cluster.primary_slot_name", Kind::Text, "Replication slot to use on the remote server.")
        .holds(Content::Name),
    dynamic("standby_cluster.create_replica_methods", TEXTS, "Methods for creating the standby leader.")
        .holds(Content::Name)
        .default("[basebackup]"),
    dynamic("standby_cluster.restore_command", Kind::Text, "Command that fetches WAL from the archive.")
        .holds(Content::Command),
    dynamic("standby_cluster.archive_cleanup_command", Kind::Text, "Command that removes old WAL from the archive.")
        .holds(Content::Command),
    dynamic(
        "standby_cluster.recovery_min_apply_delay",
        Kind::Lenient(&Kind::Text, &[PARSED.kind()]),
        "Delay before the standby leader applies changes.",
    )
    .holds(Content::Word),
    dynamic("postgresql.use_slots", SWITCH, "Makes Patroni manage replication slots for the members.").default("true"),
    // ---------------------------------------------------------------------------- parameters that Patroni hands to PostgreSQL itself
    dynamic(
        "postgresql.parameters.wal_level",
        one_of(&["hot_standby", "replica", "logical"], true),
        "How much information PostgreSQL writes to the WAL.",
    )
    .default("hot_standby")
    .apply(PG)
    .unchecked(),
    dynamic("postgresql.parameters.hot_standby", SWITCH, "Allows read-only queries on replicas. It must stay on.")
        .default("on")
        .apply(PG)
        .unchecked(),
    dynamic(
        "postgresql.parameters.max_connections",
        PARSED.minimum(25).maximum(262_143).kind(),
        "Maximum number of concurrent connections.",
    )
    .default("100")
    .apply(PG),
    dynamic(
        "postgresql.parameters.max_wal_senders",
        PARSED.minimum(3).maximum(262_143).kind(),
        "Maximum number of processes that send WAL.",
    )
    .default("10")
    .apply(PG),
    dynamic(
        "postgresql.parameters.wal_keep_segments",
        PARSED.minimum(1).kind(),
        "Number of WAL segments to keep for replicas, on PostgreSQL 12 or older.",
    )
    .default("8")
    .unchecked(),
    dynamic(
        "postgresql.parameters.wal_keep_size",
        PARSED.minimum(16).base("MB").kind(),
        "Amount of WAL to keep for replicas, on PostgreSQL 13 or newer.",
    )
    .default("128MB")
    .unchecked(),
    dynamic(
        "postgresql.parameters.max_prepared_transactions",
        PARSED.minimum(0).maximum(262_143).kind(),
        "Maximum number of prepared transactions.",
    )
    .default("0")
    .apply(PG),
    dynamic(
        "postgresql.parameters.max_locks_per_transaction",
        PARSED.minimum(32).maximum(2_147_483_647).kind(),
        "Average number of object locks available to each transaction.",
    )
    .default("64")
    .apply(PG),
    dynamic("postgresql.parameters.track_commit_timestamp", SWITCH, "Records the time of every commit.")
        .default("off")
        .apply(PG)
        .unchecked(),
    dynamic(
        "postgresql.parameters.max_replication_slots",
        PARSED.minimum(4).maximum(262_143).kind(),
        "Maximum number of replication slots.",
    )
    .default("10")
    .apply(PG),
    dynamic(
        "postgresql.parameters.max_worker_processes",
        PARSED.minimum(2).maximum(262_143).kind(),
        "Maximum number of background worker processes.",
    )
    .default("8")
    .apply(PG),
    dynamic(
        "postgresql.parameters.wal_log_hints",
        SWITCH,
        "Makes pg_rewind possible. Before 4.0.0, Patroni always turns it on.",
    )
    .default("on")
    .apply(PG)
    .unchecked(),
];
