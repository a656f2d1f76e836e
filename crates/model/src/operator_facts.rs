//! What the operators of Crunchy Data, Percona and Zalando do with each setting. `check`, `diff` and `plan` all read this table.
//!
//! All three restart PostgreSQL by themselves when a restart is pending, and the primary without a switchover.
//! Source: `handlePatroniRestarts` of Crunchy Data 6.0 and Percona 3.0, and `restartInstances` of Zalando 2.0.

use crate::pod_owner::Operator;

/// What one operator does. Settings are paths in the dynamic configuration, and fields are paths below `spec`.
#[derive(Debug)]
pub struct OperatorFacts {
    /// The kind of its resource.
    pub kind: &'static str,
    /// The field that replaces the whole dynamic configuration. Without one, the operator leaves alone what has no field.
    pub whole_configuration: Option<&'static str>,
    /// The field whose parameters win over those in `whole_configuration`.
    pub overriding_parameters: Option<&'static str>,
    /// The settings that have a field of their own.
    pub fields: &'static [(&'static str, &'static str, FieldType)],
    /// The settings that it writes last, each with `=` and its value if that does not vary.
    overwritten: &'static [&'static str],
    /// The settings that it keeps in the pods' environment, so that a change replaces every pod. Parameters go by their names.
    pub(crate) in_pods: &'static str,
}

/// What the definition of the resource allows in a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// `true` or `false`.
    Boolean,
    /// A number.
    Integer,
    /// A number, where the operator takes zero for "not set".
    NonZero,
    /// A list or a mapping.
    Collection,
}

/// Source: `DynamicConfiguration`, `NewParameters`, `generatePostgresParameters` and internal/pgbackrest/postgres.go.
const CRUNCHY: OperatorFacts = OperatorFacts {
    kind: "PostgresCluster",
    overriding_parameters: Some("config.parameters"),
    overwritten: &[OVERWRITTEN_BY_BOTH, "postgresql.parameters.wal_level=logical"],
    ..PERCONA
};

/// Source: as for Crunchy Data's, of which it is a fork. Its definition has `config.parameters`, but no code reads that.
const PERCONA: OperatorFacts = OperatorFacts {
    kind: "PerconaPGCluster",
    whole_configuration: Some("patroni.dynamicConfiguration"),
    overriding_parameters: None,
    fields: &[
        ("ttl", "patroni.leaderLeaseDurationSeconds", FieldType::Integer),
        ("loop_wait", "patroni.syncPeriodSeconds", FieldType::Integer),
    ],
    overwritten: &[OVERWRITTEN_BY_BOTH],
    in_pods: "",
};

const OVERWRITTEN_BY_BOTH: &str = "postgresql.use_pg_rewind=true postgresql.parameters.archive_command \
    postgresql.parameters.archive_mode=on postgresql.parameters.ssl=on postgresql.parameters.ssl_ca_file=/pgconf/tls/ca.crt \
    postgresql.parameters.ssl_cert_file=/pgconf/tls/tls.crt postgresql.parameters.ssl_key_file=/pgconf/tls/tls.key \
    postgresql.parameters.unix_socket_directories=/tmp/postgres";

/// Source: `checkAndSetGlobalPostgreSQLConfiguration`, `isBootstrapOnlyParameter` and `compareSpiloConfiguration` in pkg/cluster.
const ZALANDO: OperatorFacts = OperatorFacts {
    kind: "postgresql",
    whole_configuration: None,
    overriding_parameters: None,
    fields: &[
        ("failsafe_mode", "patroni.failsafe_mode", FieldType::Boolean),
        ("loop_wait", "patroni.loop_wait", FieldType::NonZero),
        ("maximum_lag_on_failover", "patroni.maximum_lag_on_failover", FieldType::NonZero),
        ("postgresql.parameters", "postgresql.parameters", FieldType::Collection),
        ("postgresql.pg_hba", "patroni.pg_hba", FieldType::Collection),
        ("retry_timeout", "patroni.retry_timeout", FieldType::NonZero),
        ("slots", "patroni.slots", FieldType::Collection),
        ("synchronous_mode", "patroni.synchronous_mode", FieldType::Boolean),
        ("synchronous_mode_strict", "patroni.synchronous_mode_strict", FieldType::Boolean),
        ("synchronous_node_count", "patroni.synchronous_node_count", FieldType::Integer),
        ("ttl", "patroni.ttl", FieldType::NonZero),
    ],
    overwritten: &[],
    in_pods: "postgresql.pg_hba archive_command bg_mon.history_buckets bg_mon.listen_address extwlist.custom_path \
              extwlist.extensions log_destination log_directory log_file_mode log_filename log_rotation_age \
              log_truncate_on_rotation logging_collector pg_stat_statements.track_utility shared_buffers \
              shared_preload_libraries ssl ssl_ca_file ssl_cert_file ssl_crl_file ssl_key_file",
};

impl Operator {
    /// Its row of the table.
    pub fn facts(self) -> &'static OperatorFacts {
        match self {
            Self::Crunchy => &CRUNCHY,
            Self::Percona => &PERCONA,
            Self::Zalando => &ZALANDO,
        }
    }
}

impl OperatorFacts {
    /// The names on the way from `spec` to the field of a setting; `None`: no field sets it.
    pub fn field<'a>(&self, setting: &'a str) -> Option<Vec<&'a str>> {
        if self.overwritten().any(|(name, _)| name == setting) {
            return None;
        }
        let own = self.fields.iter().find_map(|(name, field, _)| {
            Some((*field, setting.strip_prefix(name).filter(|rest| rest.is_empty() || rest.starts_with('.'))?))
        });
        let (field, rest) = own.or(self.whole_configuration.map(|field| (field, setting)))?;
        // The name of a parameter can have dots.
        let below = rest.splitn(if own.is_some() && setting.starts_with(PARAMETER) { 2 } else { 3 }, '.');
        Some(field.split('.').chain(below).filter(|name| !name.is_empty()).collect())
    }

    /// The settings that the operator writes last, each with its value if that does not vary.
    pub fn overwritten(&self) -> impl Iterator<Item = (&'static str, Option<&'static str>)> {
        let words = self.overwritten.iter().copied().flat_map(str::split_whitespace);
        words.map(|word| word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value))))
    }

    /// The names of the fields in `spec.patroni`: those of settings, and these others.
    pub fn in_patroni(&self, others: &'static str) -> Vec<&'static str> {
        self.fields
            .iter()
            .filter_map(|&(_, field, _)| field.strip_prefix("patroni."))
            .chain(others.split(' '))
            .collect()
    }
}

/// What the name of a parameter begins with as a setting.
pub const PARAMETER: &str = "postgresql.parameters.";
