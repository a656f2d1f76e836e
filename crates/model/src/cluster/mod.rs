//! The cluster as Patroni loads it from the DCS, and the members as their REST APIs report.

mod answers;
mod api_address;
mod failover_key;
mod local;
mod member;
mod members;
mod role;
mod slot_name;
mod state;
mod status;
mod sync_state;

pub use crate::cluster::answers::Answers;
pub(crate) use crate::cluster::api_address::ApiAddress;
pub use crate::cluster::failover_key::{FailoverKey, ScheduledAt, ScheduledMoment};
pub use crate::cluster::local::LocalState;
pub use crate::cluster::member::{Member, Restriction, Tags};
pub use crate::cluster::members::{Members, WayUp};
pub use crate::cluster::role::MemberRole;
pub use crate::cluster::slot_name::slot_name_from_member_name;
pub use crate::cluster::state::{PostgresState, ReplicationState};
pub use crate::cluster::status::{Limitation, MemberStatus, ReportedTimeline, Silence};
pub use crate::cluster::sync_state::{SyncKey, SyncState};

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::behaviour::{Behaviour, Behaviours};
use crate::dcs_key::DcsKey;
use crate::syntax::python;
use crate::syntax::tree::{Mapping, Node, Value};

/// An exception that Patroni's code raises on malformed data instead of deciding.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{class}: {text}")]
pub struct Raised {
    /// The exception's class, for example `AttributeError`.
    pub class: &'static str,
    /// Text of the exception.
    pub text: String,
}

impl Raised {
    /// The exception `class` with `text`.
    pub fn new(class: &'static str, text: impl Into<String>) -> Self {
        Self { class, text: text.into() }
    }

    /// What Python raises on a time whose offset is a day or more.
    pub fn bad_offset() -> Self {
        let text = "offset must be a timedelta strictly between -timedelta(hours=24) and timedelta(hours=24).";
        Self::new("ValueError", text)
    }

    /// What Python raises on `value.name` when the type of `value` has no such attribute.
    pub(crate) fn no_attribute(value: &Value, name: &str) -> Self {
        Self::new("AttributeError", format!("'{}' object has no attribute '{name}'", python::type_name(value)))
    }
}

/// One Patroni cluster as `AbstractDCS.get_cluster` returns it.
///
/// Source: patroni/dcs/etcd3.py, `Etcd3._cluster_from_nodes`, 4.1.5; the other stores' loaders do the same.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// `/initialize`: PostgreSQL's system identifier.
    pub initialize: Option<String>,
    /// The name in `/leader`; may be empty, which counts as no leader.
    pub leader: Option<String>,
    /// `optime` of `/status`, or `/optime/leader`: WAL position of the leader in bytes as last written; 0 if unknown.
    pub last_lsn: i128,
    /// `current_site` of `/status`: the site of the last leader. Releases before 5.0.0 do not read it.
    pub current_site: Option<String>,
    /// The members in the order of their keys.
    pub members: Members,
    /// `/failover`
    pub failover: Option<FailoverKey>,
    /// `/sync`
    pub sync: SyncState,
    /// `Cluster.timeline`: the timeline that follows the last entry of `/history`; 1 if that is `[]`, 0 if unknown.
    pub timeline: i128,
    /// The WAL position at which each timeline of `/history` ended, in bytes; none if a line is malformed.
    pub switchpoints: Arc<BTreeMap<i128, i128>>,
    /// The lines of `/history` as Python prints them, when they contain no timeline: each look at it is logged.
    pub malformed_history: Option<String>,
    /// `/failsafe` when it is an object: member name → API URL, in order.
    pub failsafe: Option<Vec<(String, Option<String>)>>,
}

impl Cluster {
    /// Loads the cluster from its keys, in their order, as a release with `behaviours` does.
    ///
    /// # Errors
    ///
    /// The data is such that Patroni's own loader fails: its HA loop then logs `… is not responding properly`.
    pub fn load<'k, N: AsRef<str>>(
        keys: impl IntoIterator<Item = (N, &'k DcsKey)>,
        behaviours: Behaviours,
    ) -> Result<Self, Raised> {
        let mut members = Vec::new();
        let (mut initialize, mut leader, mut failover, mut sync) = (None, None, None, None);
        let (mut status, mut optime, mut history, mut failsafe) = (None, None, None, None);
        for (name, key) in keys {
            match name.as_ref() {
                "initialize" => initialize = Some(key),
                "leader" => leader = Some(key),
                "failover" => failover = Some(key),
                "sync" => sync = Some(key),
                "status" => status = Some(key),
                "optime/leader" => optime = Some(key),
                "history" => history = Some(key),
                "failsafe" => failsafe = Some(key),
                name => {
                    if let Some(member) = name.strip_prefix("members/").filter(|member| !member.contains('/')) {
                        members.push(Member::load(member, &key.value.0, key.json.as_deref(), behaviours));
                    }
                }
            }
        }
        let text = |key: Option<&DcsKey>| key.map(|key| key.value.0.clone());
        let history_json = history.and_then(|key| key.json.as_deref());
        let (timeline, malformed_history) = match timeline(history.map(|key| key.value.0.as_str()), history_json) {
            Some(timeline) => (timeline, None),
            None => (0, history_json.map(|lines| python::str(&lines.value))),
        };
        let is_leader = |member: &&Member| leader.is_some_and(|leader| leader.value.0 == member.name);
        let shapeless_leader = members.iter().find(is_leader).and_then(|leader| leader.shapeless.clone());
        let cluster = Self {
            initialize: text(initialize),
            leader: text(leader),
            last_lsn: last_lsn(status, optime, behaviours)?,
            current_site: status
                .or(optime)
                .filter(|_| behaviours.has(Behaviour::Sites))
                .and_then(|key| site_in(key.json.as_deref()?.get("current_site"))),
            members: members.into(),
            failover: failover
                .map(|key| FailoverKey::load(&key.value.0, key.json.as_deref(), behaviours))
                .transpose()?,
            sync: SyncState::load(sync.and_then(|key| key.json.as_deref()), behaviours)?,
            timeline,
            switchpoints: Arc::new(switchpoints(history_json).unwrap_or_default()),
            malformed_history,
            failsafe: failsafe.and_then(|key| key.json.as_deref()).and_then(Node::as_mapping).map(self::failsafe),
        };
        shapeless_leader.map_or(Ok(cluster), Err)
    }

    /// The name of the leader; an empty one is none.
    pub fn leader_name(&self) -> Option<&str> {
        self.leader.as_deref().filter(|name| !name.is_empty())
    }

    /// The member of exactly this name.
    pub fn member(&self, name: &str) -> Option<&Member> {
        self.members.named(name)
    }

    /// How much of the cluster's history a member on this timeline can have. One beyond `/history` may have been promoted without
    /// Patroni, so it counts for no more than the last one there.
    pub fn shared_timeline(&self, timeline: i128) -> i128 {
        if self.timeline == 0 { timeline } else { timeline.min(self.timeline) }
    }
}

/// The site that a field of a key or of a REST answer names; an empty value names none.
pub fn site_in(field: Option<&Node>) -> Option<String> {
    field.map(|node| &node.value).filter(|site| python::truthy(site)).map(python::str)
}

/// The position of the leader: `Status.from_node(…).last_lsn` since 3.2.0; before, the loaders read it themselves, and
/// those of 2.0 read only `/optime/leader`.
///
/// # Errors
///
/// Releases 2.0: `/optime/leader` is not a number.
fn last_lsn(status: Option<&DcsKey>, optime_leader: Option<&DcsKey>, behaviours: Behaviours) -> Result<i128, Raised> {
    let int = |key: &DcsKey| match key.json.as_deref().map(|node| &node.value) {
        Some(Value::Int(lsn)) => Some(*lsn),
        _ => python::int(&Value::String(key.value.0.clone().into())),
    };
    if !behaviours.has(Behaviour::StatusHoldsPosition) {
        let not_a_number = |key: &DcsKey| {
            let text = python::quoted(&key.value.0);
            Raised::new("ValueError", format!("invalid literal for int() with base 10: {text}"))
        };
        return optime_leader.map_or(Ok(0), |key| int(key).ok_or_else(|| not_a_number(key)));
    }
    let value = status.or(optime_leader).and_then(|key| key.json.as_deref()).map(|node| &node.value);
    let optime = match value {
        Some(Value::Mapping(status)) => status.get("optime").and_then(|node| python::int(&node.value)),
        _ => None,
    };
    if !behaviours.has(Behaviour::StatusMayBeNumber) {
        return Ok(match status {
            Some(_) => optime.unwrap_or(0),
            None => optime_leader.and_then(int).unwrap_or(0),
        });
    }
    Ok(match value {
        Some(Value::Int(lsn)) => *lsn,
        Some(Value::Bool(lsn)) => i128::from(*lsn),
        _ => optime.unwrap_or(0),
    })
}

/// `Cluster.timeline`; `None` when the last line of `/history` contains none.
fn timeline(text: Option<&str>, history: Option<&Node>) -> Option<i128> {
    let lines = history.and_then(Node::as_sequence).unwrap_or_default();
    match lines.last() {
        Some(line) => history_field(line, 0).map(|timeline| timeline.saturating_add(1)),
        None if text == Some("[]") => Some(1),
        None => Some(0),
    }
}

/// Source: patroni/ha.py, `Ha._is_healthiest_node`, 4.1.6.
fn switchpoints(history: Option<&Node>) -> Option<BTreeMap<i128, i128>> {
    let lines = history?.as_sequence()?.iter();
    lines.map(|line| history_field(line, 0).zip(history_field(line, 1))).collect()
}

/// `int(line[index])` of a line of `/history`; `None` where Python raises.
fn history_field(line: &Node, index: usize) -> Option<i128> {
    match &line.value {
        Value::Sequence(fields) => python::int(&fields.get(index)?.value),
        Value::String(text) => python::int(&Value::String(text.chars().nth(index)?.to_string().into())),
        _ => None,
    }
}

/// Names and URLs of `/failsafe`; a URL that is no string is unusable.
fn failsafe(object: &Mapping) -> Vec<(String, Option<String>)> {
    object.effective().map(|entry| (python::str(&entry.key.value), entry.value.as_str().map(str::to_owned))).collect()
}
