//! How long the leader keeps WAL for a replica that is away.
//!
//! Source: patroni/dcs/__init__.py, `Cluster._get_members_slots` and `AbstractDCS._build_retain_slots`, 4.1.5.

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::config::effective::dynamic_alone;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::config::role::ServerRole;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};

use crate::node_configuration::NodeConfiguration;
use crate::snapshot::node::Given;
use crate::snapshot::{ClusterSnapshot, Snapshot};

const DEFAULT_MEMBER_SLOTS_TTL_SECONDS: i128 = 1800;

/// Patroni's default of `wal_keep_size`, and of `wal_keep_segments` with segments of the usual size.
const DEFAULT_WAL_KEEP_MIB: i128 = 128;

const SEGMENT_MIB: i128 = 16;

/// What keeps WAL for one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WalRetention {
    /// What happens to its replication slot.
    pub slot: SlotLifetime,
    /// `max_slot_wal_keep_size`, if it sets a limit.
    pub slot_limit_bytes: Option<i128>,
    /// `wal_keep_size`: what the leader keeps without a slot.
    pub kept_bytes: i128,
    /// Whether it has a `restore_command`, with which it can fetch WAL from an archive.
    pub restores: bool,
}

/// How long the replication slot of a stopped member lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotLifetime {
    /// `use_slots` is off.
    NoSlot,
    /// Until its member key expires, after so many seconds (`ttl`).
    WithKey(i128),
    /// So many seconds longer than its member key (`member_slots_ttl`).
    Retained(i128),
    /// It is a permanent slot.
    Permanent,
}

impl WalRetention {
    /// For this member; `None` if the input lacks the dynamic configuration.
    pub fn of(snapshot: &Snapshot, cluster: &ClusterSnapshot, member: &str, given: Given) -> Option<Self> {
        let node = |name: &str| {
            let mut files = snapshot.configurations.iter();
            let file =
                files.find(|file| file.node.as_deref() == Some(name) && file.scope.as_ref() == Some(&cluster.scope));
            file.map_or_else(
                || NodeConfiguration::of_member(cluster, name, given),
                |file| NodeConfiguration::new(snapshot, file, given),
            )
        };
        let leader = node(cluster.leader().unwrap_or(member));
        let (dynamic, behaviours) = (leader.dynamic?, Behaviours::of(leader.version));
        let effective = |node: &NodeConfiguration<'_>| {
            let own = node.files.as_ref().and_then(|_| node.effective().ok());
            own.unwrap_or_else(|| dynamic_alone(Some(dynamic), leader.version, behaviours))
        };
        let (of_leader, of_member) = (effective(&leader), effective(&node(member)));
        let parameter = |name: &str, unit| {
            let setting = of_leader.parameter(of_leader.leader_role(), name)?;
            python::parse_int(setting.content_value()?, unit)
        };
        let kept_mib = parameter("wal_keep_size", Some("MB"))
            .or_else(|| Some(parameter("wal_keep_segments", None)? * SEGMENT_MIB));
        let retained = dynamic.get("member_slots_ttl").and_then(|it| python::parse_int(&it.value, Some("s")));
        let retained = retained.unwrap_or(DEFAULT_MEMBER_SLOTS_TTL_SECONDS);
        let permanent = dynamic.at(&["slots", &slot_name_from_member_name(member)]);
        let is_physical = |slot: &Node| {
            slot.value == Value::Null || slot.get("type").and_then(|kind| kind.as_str()) == Some("physical")
        };
        let slot = if of_leader.settings.at(&["postgresql", "use_slots"]).is_some_and(|it| !it.is_truthy()) {
            SlotLifetime::NoSlot
        } else if permanent.is_some_and(is_physical) {
            SlotLifetime::Permanent
        } else if behaviours.has(Behaviour::MemberSlotsAreKept) && 0 < retained {
            SlotLifetime::Retained(retained)
        } else {
            SlotLifetime::WithKey(GlobalConfig::read(dynamic.as_mapping(), behaviours).ttl_seconds)
        };
        let restore_commands = [
            of_member.settings.at(&["postgresql", "recovery_conf", "restore_command"]),
            of_member.parameter(ServerRole::Replica, "restore_command"),
        ];
        Some(Self {
            slot,
            slot_limit_bytes: parameter("max_slot_wal_keep_size", Some("MB"))
                .filter(|mib| 0 <= *mib)
                .map(|mib| mib << 20),
            kept_bytes: kept_mib.unwrap_or(DEFAULT_WAL_KEEP_MIB) << 20,
            restores: restore_commands.into_iter().flatten().any(|command| command.is_truthy()),
        })
    }
}
