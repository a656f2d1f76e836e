//! What the dynamic configuration says of replication slots, as far as the HA loop depends on it.

use crate::behaviour::{Behaviour, Behaviours};
use crate::cluster::Raised;
use crate::syntax::python;
use crate::syntax::tree::{Mapping, Value};

/// Default of `member_slots_ttl`, seconds.
const DEFAULT_MEMBER_SLOTS_TTL: i128 = 1800;

/// The settings from which every HA loop works out the replication slots of its node.
///
/// Source: patroni/dcs/__init__.py, `Cluster.use_slots` and `ClusterConfig.permanent_slots` (patroni/global_config.py since 3.3.0).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotSettings {
    /// `postgresql.use_slots`
    pub use_slots: Result<bool, NotMapping>,
    /// The names of the permanent logical slots.
    pub logical: Result<Vec<String>, NotMapping>,
    /// The names of all permanent slots.
    pub permanent: Vec<String>,
    /// `member_slots_ttl` is not 0: the slots of absent members are kept for some time.
    pub keeps_member_slots: bool,
}

/// A setting that is no mapping, where Patroni looks for something in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotMapping {
    /// The setting.
    pub setting: &'static str,
    /// What the look raises.
    pub raised: Raised,
}

impl SlotSettings {
    /// Reads the object in `/config` as a release with `behaviours` does.
    pub(crate) fn read(config: &Mapping, behaviours: Behaviours) -> Self {
        let value = |name: &str| config.get(name).map(|node| &node.value);
        let ttl = value("member_slots_ttl").and_then(|ttl| python::parse_int(ttl, Some("s")));
        let slots = permanent(config);
        let logical = |slots: &Vec<(&str, &Value)>| {
            let logical = slots.iter().filter(|(name, slot)| is_slot_name(name) && is_logical(slot));
            logical.map(|(name, _)| (*name).to_owned()).collect()
        };
        Self {
            use_slots: use_slots(value("postgresql"), behaviours),
            logical: slots.as_ref().map(logical).map_err(Clone::clone),
            permanent: slots.iter().flatten().map(|(name, _)| (*name).to_owned()).collect(),
            keeps_member_slots: 0 < ttl.unwrap_or(DEFAULT_MEMBER_SLOTS_TTL),
        }
    }
}

fn use_slots(section: Option<&Value>, behaviours: Behaviours) -> Result<bool, NotMapping> {
    let is_passed_over = |value: &&Value| !python::truthy(value) && !behaviours.has(Behaviour::SlotsNeedSection);
    let use_slots = match section.filter(|value| !is_passed_over(value)) {
        None => None,
        Some(Value::Mapping(section)) => section.get("use_slots"),
        Some(other) => {
            return Err(NotMapping { setting: "postgresql", raised: Raised::no_attribute(other, "get") });
        }
    };
    Ok(match use_slots.map(|node| &node.value) {
        None => true,
        Some(value) if behaviours.has(Behaviour::SlotsFollowUpstreams) => python::parse_bool(value).unwrap_or(false),
        Some(value) => python::truthy(value),
    })
}

/// The first of three settings that is not empty counts.
fn permanent(config: &Mapping) -> Result<Vec<(&str, &Value)>, NotMapping> {
    let names = ["permanent_replication_slots", "permanent_slots", "slots"];
    let mut given = names.iter().filter_map(|name| Some((*name, &config.get(name)?.value)));
    let slots = match given.find(|(_, value)| python::truthy(value)) {
        None => return Ok(Vec::new()),
        Some((_, Value::Mapping(slots))) => slots,
        Some((setting, other)) => return Err(NotMapping { setting, raised: Raised::no_attribute(other, "items") }),
    };
    Ok(slots.entries.iter().filter_map(|entry| Some((entry.key.as_str()?, &entry.value.value))).collect())
}

/// Whether PostgreSQL takes the name.
fn is_slot_name(name: &str) -> bool {
    let fits = |letter: u8| matches!(letter, b'a'..=b'z' | b'0'..=b'9' | b'_');
    (1..=63).contains(&name.len()) && name.bytes().all(fits)
}

/// `Cluster.is_logical_slot`
fn is_logical(slot: &Value) -> bool {
    let Value::Mapping(slot) = slot else { return false };
    let is_set = |name: &str| slot.get(name).is_some_and(|node| python::truthy(&node.value));
    slot.get("type").is_none_or(|kind| kind.as_str() == Some("logical")) && is_set("database") && is_set("plugin")
}
