//! The dynamic configuration as the decisions see it.

use crate::behaviour::{Behaviour, Behaviours};
use crate::config::cross_site::CrossSiteMode;
use crate::config::effective::merge::dynamic_settings;
use crate::config::slots::SlotSettings;
use crate::syntax::python;
use crate::syntax::tree::{Mapping, Value};

/// Default of `maximum_lag_on_failover`, bytes.
pub(crate) const DEFAULT_MAXIMUM_LAG_ON_FAILOVER: i128 = 1_048_576;
/// Default of `ttl`, seconds.
pub const DEFAULT_TTL: i128 = 30;
/// Default of `loop_wait`, seconds.
pub const DEFAULT_LOOP_WAIT: i128 = 10;
/// Default of `retry_timeout`, seconds.
pub const DEFAULT_RETRY_TIMEOUT: i128 = 10;

/// Default of `primary_start_timeout`, seconds.
pub(crate) const DEFAULT_PRIMARY_START_TIMEOUT: i128 = 300;

/// What Patroni's decisions read of `/config`, with Patroni's own leniency and defaults.
///
/// Source: patroni/global_config.py, `GlobalConfig`, 4.1.5 (`patroni/config.py` before 3.3.0).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GlobalConfig {
    /// `pause`
    pub paused: bool,
    /// `is_synchronous_mode`: requested, and this is not a standby cluster.
    pub synchronous_mode: bool,
    /// `is_quorum_commit_mode`: `synchronous_mode: quorum`, which exists since 4.0.0. True in a standby cluster, too.
    pub quorum_commit_mode: bool,
    /// `synchronous_mode_strict`
    pub synchronous_mode_strict: bool,
    /// `synchronous_node_count`, from 3.0.3 on at least 1 in strict mode.
    pub synchronous_node_count: i128,
    /// `synchronous_cross_site`; [`CrossSiteMode::Any`] before 5.0.0.
    pub synchronous_cross_site: CrossSiteMode,
    /// `primary_race_backoff`, seconds; 0 before 5.0.0.
    pub primary_race_backoff_seconds: i128,
    /// `maximum_lag_on_failover`, bytes.
    pub maximum_lag_on_failover: i128,
    /// `maximum_lag_on_syncnode`, bytes; negative: no limit.
    pub maximum_lag_on_syncnode: i128,
    /// `check_timeline`
    pub check_timeline: bool,
    /// `failsafe_mode`
    pub failsafe_mode: bool,
    /// Whether `standby_cluster` names a source to replicate from.
    pub standby_cluster: bool,
    /// What it says of replication slots; `None`: there is no dynamic configuration.
    pub slots: Option<SlotSettings>,
    /// `ttl`, seconds, as Patroni adjusts it.
    pub ttl_seconds: i128,
    /// `loop_wait`, seconds, as Patroni adjusts it.
    pub loop_wait_seconds: i128,
    /// `retry_timeout`, seconds, as Patroni adjusts it.
    pub retry_timeout_seconds: i128,
    /// `primary_start_timeout`, or its older name `master_start_timeout`, seconds.
    pub primary_start_timeout_seconds: i128,
    /// Whether `postgresql.parameters.archive_mode` makes a primary archive its WAL.
    pub archives: bool,
}

/// A setting of the dynamic configuration with another value, to be tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SupposedSetting {
    /// `pause`
    Pause(bool),
    /// `synchronous_mode: true`
    SynchronousMode,
    /// `synchronous_mode: quorum`
    QuorumMode,
    /// `synchronous_mode: false`
    AsynchronousMode,
    /// `synchronous_mode_strict: false`
    NotStrict,
    /// `synchronous_node_count`
    SynchronousNodeCount(i128),
    /// `synchronous_cross_site`
    CrossSite(CrossSiteMode),
    /// `maximum_lag_on_failover`, bytes.
    MaximumLag(i128),
    /// `failsafe_mode: true`
    FailsafeMode,
}

impl SupposedSetting {
    /// Its name, and its value as the configuration would hold it.
    pub fn entry(self) -> (&'static str, Value) {
        match self {
            Self::Pause(pause) => ("pause", Value::Bool(pause)),
            Self::SynchronousMode => ("synchronous_mode", Value::Bool(true)),
            Self::QuorumMode => ("synchronous_mode", Value::String("quorum".into())),
            Self::AsynchronousMode => ("synchronous_mode", Value::Bool(false)),
            Self::NotStrict => ("synchronous_mode_strict", Value::Bool(false)),
            Self::SynchronousNodeCount(count) => ("synchronous_node_count", Value::Int(count)),
            Self::CrossSite(mode) => ("synchronous_cross_site", Value::String(mode.name().into())),
            Self::FailsafeMode => ("failsafe_mode", Value::Bool(true)),
            Self::MaximumLag(bytes) => ("maximum_lag_on_failover", Value::Int(bytes)),
        }
    }
}

impl GlobalConfig {
    /// Reads the object in `/config` as a release with `behaviours` does; `None`: the defaults.
    pub fn read(config: Option<&Mapping>, behaviours: Behaviours) -> Self {
        let value = |name: &str| config.and_then(|config| config.get(name)).map(|node| &node.value);
        let mode = |name: &str| value(name).and_then(python::parse_bool).unwrap_or(false);
        let int =
            |name: &str, default: i128| value(name).and_then(|value| python::parse_int(value, None)).unwrap_or(default);
        let standby_cluster = config.is_some_and(Self::is_standby_cluster);
        let quorum_commit_mode = behaviours.has(Behaviour::QuorumCommit)
            && value("synchronous_mode").is_some_and(|value| python::str(value).to_lowercase() == "quorum");
        let merged = dynamic_settings(config, behaviours);
        let merged = |name: &str| merged.get(name).and_then(|setting| python::int(&setting.value()));
        // Earlier the limits came from the merged configuration.
        let limit = |name: &str, default: i128| match behaviours.has(Behaviour::LimitsAreReadLeniently) {
            true => int(name, default),
            false => merged(name).unwrap_or(default),
        };
        let archive_mode = config.and_then(|config| {
            config.get("postgresql")?.as_mapping()?.get("parameters")?.as_mapping()?.get("archive_mode")
        });
        let synchronous_mode_strict = mode("synchronous_mode_strict");
        let sync_is_ignored = standby_cluster && behaviours.has(Behaviour::StandbyClusterHasNoSyncMode);
        Self {
            paused: mode("pause"),
            synchronous_mode: (mode("synchronous_mode") || quorum_commit_mode) && !sync_is_ignored,
            quorum_commit_mode,
            synchronous_mode_strict,
            synchronous_node_count: match behaviours.has(Behaviour::LimitsAreReadLeniently) {
                false => merged("synchronous_node_count").unwrap_or(1),
                true => int("synchronous_node_count", 1).max(i128::from(synchronous_mode_strict)),
            },
            synchronous_cross_site: value("synchronous_cross_site")
                .filter(|_| behaviours.has(Behaviour::CrossSiteSync))
                .and_then(CrossSiteMode::named)
                .unwrap_or_default(),
            primary_race_backoff_seconds: match behaviours.has(Behaviour::RaceBackoff) {
                true => int("primary_race_backoff", 0),
                false => 0,
            },
            maximum_lag_on_failover: limit("maximum_lag_on_failover", DEFAULT_MAXIMUM_LAG_ON_FAILOVER),
            maximum_lag_on_syncnode: limit("maximum_lag_on_syncnode", -1),
            check_timeline: mode("check_timeline"),
            failsafe_mode: mode("failsafe_mode"),
            standby_cluster,
            slots: config.map(|config| SlotSettings::read(config, behaviours)),
            ttl_seconds: merged("ttl").unwrap_or(DEFAULT_TTL),
            loop_wait_seconds: merged("loop_wait").unwrap_or(DEFAULT_LOOP_WAIT),
            retry_timeout_seconds: merged("retry_timeout").unwrap_or(DEFAULT_RETRY_TIMEOUT),
            primary_start_timeout_seconds: match behaviours.has(Behaviour::LimitsAreReadLeniently) {
                true if value("primary_start_timeout").is_some() => {
                    int("primary_start_timeout", DEFAULT_PRIMARY_START_TIMEOUT)
                }
                true => int("master_start_timeout", DEFAULT_PRIMARY_START_TIMEOUT),
                false => merged("primary_start_timeout")
                    .or_else(|| merged("master_start_timeout"))
                    .unwrap_or(DEFAULT_PRIMARY_START_TIMEOUT),
            },
            archives: archive_mode.is_some_and(|mode| {
                python::str(&mode.value).eq_ignore_ascii_case("always") || python::parse_bool(&mode.value) == Some(true)
            }),
        }
    }

    /// Whether this dynamic configuration makes a standby cluster. It is the field `standby_cluster`, without reading all others.
    pub fn is_standby_cluster(config: &Mapping) -> bool {
        let section = config.get("standby_cluster");
        names_source(|name| {
            section.and_then(|section| section.get(name)).is_some_and(|node| python::truthy(&node.value))
        })
    }

    /// For how many seconds, at least and at most, `primary_race_backoff` puts off a leader race without a named candidate once the
    /// leader sends no more WAL. A replica always lets `loop_wait` pass, and may notice that only in the loop after the next.
    ///
    /// Source: patroni/ha.py, `Ha.process_unhealthy_cluster`, 5.0.0.
    pub fn race_delay_seconds(&self) -> (i128, i128) {
        let is_delayed = 0 < self.primary_race_backoff_seconds && !self.paused && !self.standby_cluster;
        if is_delayed { (self.loop_wait_seconds, 2 * self.loop_wait_seconds) } else { (0, 0) }
    }

    /// Whether synchronous mode is requested by this value and not in force because this is a standby cluster.
    pub(crate) fn ignores_synchronous_mode(&self, asked: &Value) -> bool {
        let is_asked = self.quorum_commit_mode || python::parse_bool(asked) == Some(true);
        self.standby_cluster && is_asked && !self.synchronous_mode
    }

    /// The settings that are read from the dynamic configuration alone: name, value, default.
    pub fn settings(&self) -> Vec<(&'static str, Value, Value)> {
        let mode = match (self.quorum_commit_mode, self.synchronous_mode) {
            (true, true) => Value::String("quorum".into()),
            (_, mode) => Value::Bool(mode),
        };
        let off = || Value::Bool(false);
        vec![
            ("pause", Value::Bool(self.paused), off()),
            ("synchronous_mode", mode, off()),
            ("synchronous_mode_strict", Value::Bool(self.synchronous_mode_strict), off()),
            ("synchronous_node_count", Value::Int(self.synchronous_node_count), Value::Int(1)),
            (
                "maximum_lag_on_failover",
                Value::Int(self.maximum_lag_on_failover),
                Value::Int(DEFAULT_MAXIMUM_LAG_ON_FAILOVER),
            ),
            ("maximum_lag_on_syncnode", Value::Int(self.maximum_lag_on_syncnode), Value::Int(-1)),
            ("check_timeline", Value::Bool(self.check_timeline), off()),
            ("failsafe_mode", Value::Bool(self.failsafe_mode), off()),
        ]
    }
}

/// Whether the section `standby_cluster` names a source. With other keys alone, Patroni runs a primary cluster.
///
/// Source: patroni/global_config.py, `GlobalConfig.is_standby_cluster`, 4.1.5.
pub(crate) fn names_source(is_set: impl Fn(&str) -> bool) -> bool {
    ["host", "port", "restore_command"].into_iter().any(is_set)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source_map::SourceId;
    use crate::syntax::json;

    fn read(config: &str, release: &str) -> GlobalConfig {
        let config = json::parse(SourceId(0), config).expect("the test's JSON is right");
        GlobalConfig::read(config.as_mapping(), Behaviours::of(release.parse().expect("a release")))
    }

    #[test]
    fn timing_comes_from_the_merged_configuration() {
        let check = |config: &str, release: &str, ttl: i128, loop_wait: i128| {
            let read = read(config, release);
            assert_eq!((read.ttl_seconds, read.loop_wait_seconds), (ttl, loop_wait), "{config} in {release}");
        };
        check(r#"{"ttl": 30, "loop_wait": 20}"#, "3.1.2", 30, 20);
        check(r#"{"ttl": 30, "loop_wait": 20}"#, "3.2.0", 30, 10);
        check(r#"{"ttl": 5, "loop_wait": 0, "retry_timeout": 1}"#, "3.1.2", 5, 0);
        check(r#"{"ttl": 5, "loop_wait": 0, "retry_timeout": 1}"#, "4.1.5", 20, 1);
        check(r#"{"ttl": 30, "loop_wait": 10, "retry_timeout": 15}"#, "4.1.5", 30, 1);
        // One bad value, and nothing of the key is used.
        check(r#"{"ttl": 60, "loop_wait": "10s"}"#, "4.1.5", 30, 10);
        check(r#"{"ttl": 60, "loop_wait": "10"}"#, "4.1.5", 60, 10);
        check(r#"{"ttl": 60, "loop_wait": 9, "postgresql": 1}"#, "2.0.0", 30, 10);
    }

    #[test]
    fn limits_come_from_the_merged_configuration_until_3_0_2() {
        let check = |config: &str, release: &str, expected: i128| {
            assert_eq!(read(config, release).maximum_lag_on_failover, expected, "{config} in {release}");
        };
        const DEFAULT: i128 = DEFAULT_MAXIMUM_LAG_ON_FAILOVER;
        check(r#"{"maximum_lag_on_failover": 1, "check_timeline": "on"}"#, "3.0.2", DEFAULT);
        check(r#"{"maximum_lag_on_failover": 1, "check_timeline": "on"}"#, "3.0.3", 1);
        check(r#"{"maximum_lag_on_failover": 1, "maximum_lag_on_syncnode": "x"}"#, "2.0.1", 1);
        check(r#"{"maximum_lag_on_failover": 1, "maximum_lag_on_syncnode": "x"}"#, "2.0.2", DEFAULT);
        check(r#"{"maximum_lag_on_failover": 1, "primary_start_timeout": "x"}"#, "2.1.7", 1);
        check(r#"{"maximum_lag_on_failover": 1, "primary_start_timeout": "x"}"#, "3.0.0", DEFAULT);
        check(r#"{"maximum_lag_on_failover": 1, "master_start_timeout": "x"}"#, "3.0.0", DEFAULT);
        let both = r#"{"maximum_lag_on_failover": 1, "master_start_timeout": "x", "primary_start_timeout": 1}"#;
        check(both, "2.1.7", DEFAULT);
        check(both, "3.0.0", 1);
    }
}
