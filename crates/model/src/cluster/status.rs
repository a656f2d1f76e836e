//! What a member's REST API reports.

use crate::behaviour::{Behaviour, Behaviours};
use crate::cluster::{MemberRole, PostgresState, Raised, Tags, site_in};
use crate::syntax::python;
use crate::syntax::tree::{Mapping, Node, Value};

/// A member's answer to `GET /patroni`, distilled as Patroni does during checks and the leader race.
///
/// Source: patroni/ha.py, `_MemberStatus`, 4.1.5.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly every member is reachable, so a box would save nothing")]
pub enum MemberStatus {
    /// No answer, or one that Patroni cannot use: counts as unreachable.
    Unreachable(Silence),
    /// An answer with a WAL position.
    Reachable {
        /// `False` if it runs as a primary.
        in_recovery: bool,
        /// The greater of the received and the replayed location, in bytes; 0 on a primary.
        wal_position: i128,
        /// The replayed location, in bytes; 0 if it is not reported.
        replayed: i128,
        /// `timeline`
        timeline: ReportedTimeline,
        /// `tags`
        tags: Result<Tags, Raised>,
        /// `site`, which members report since 5.0.0.
        site: Option<String>,
        /// `watchdog_failed`
        watchdog_failed: bool,
    },
}

/// Why there is no answer of a member's REST API, or none that Patroni can use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Silence {
    /// It does not answer.
    NoAnswer,
    /// It was queried in vain, with this error of the reader.
    Failed(String),
    /// The DCS has no key of the member, which has this name.
    NoKey(String),
    /// The answer is not JSON.
    NotJson,
    /// The answer is JSON, but not an object.
    NotMapping,
    /// The answer lacks the role.
    NoRole,
    /// The answer has no WAL position: PostgreSQL is not running, but in this state, if one is reported.
    NotRunning(Option<PostgresState>),
    /// The WAL position is not a number.
    OddPosition,
    /// Its PostgreSQL has been shut down for a switchover or failover.
    ShutDown,
    /// The question is what happens when the member is lost.
    Lost,
}

impl Silence {
    /// Whether Patroni believes that PostgreSQL runs, and only the query behind its REST API has failed.
    ///
    /// Source: patroni/api.py, `RestApiHandler.get_postgresql_status`, 2.0.0 to 4.1.5.
    pub fn is_failed_query(&self) -> bool {
        matches!(self, Self::NotRunning(Some(PostgresState::Unknown)))
    }
}

/// The `timeline` of a REST answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReportedTimeline {
    /// A number other than 0.
    Known(i128),
    /// A number of another type, which compares as this one; and as Python prints it.
    Odd(i128, String),
    /// Missing, null, 0 or otherwise false to Python; as Python prints it.
    Unknown(String),
    /// Of a type that cannot be compared.
    Invalid(Raised),
}

/// Why a member must not be promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(clippy::enum_variant_names, reason = "they are Patroni's words")]
pub enum Limitation {
    /// Its REST API does not answer as it should.
    NotReachable,
    /// It has the tag `nofailover`, or a `failover_priority` of 0 or less.
    NotAllowedToPromote,
    /// Its watchdog is required and failed.
    NotWatchdogCapable,
}

impl Limitation {
    /// Patroni's own words for it.
    pub fn text(self) -> &'static str {
        match self {
            Self::NotReachable => "not reachable",
            Self::NotAllowedToPromote => "not allowed to promote",
            Self::NotWatchdogCapable => "not watchdog capable",
        }
    }
}

impl MemberStatus {
    /// See [`Silence::is_failed_query`].
    pub fn has_failed_query(&self) -> bool {
        matches!(self, Self::Unreachable(why) if why.is_failed_query())
    }

    /// Reads the body of an answer as a release with `behaviours` does; `None`: it was not JSON.
    ///
    /// Source: patroni/ha.py, `_MemberStatus.from_api_response`: until 2.1.5 the role decides whether it is a primary, then
    /// the WAL location, from 3.1.0 on either; 3.0.3 and 3.0.4 take a primary that reports this for a replica.
    pub fn read(json: Option<&Node>, behaviours: Behaviours) -> Self {
        let Some(json) = json else { return Self::Unreachable(Silence::NotJson) };
        let Value::Mapping(data) = &json.value else { return Self::Unreachable(Silence::NotMapping) };
        let by_role = !behaviours.has(Behaviour::PrimaryByLocation);
        let by_either = behaviours.has(Behaviour::PrimaryByRoleOrLocation);
        let misreads_role = behaviours.has(Behaviour::PrimaryRoleIsReplica);
        let role = data.get("role");
        if by_role && role.is_none() {
            return Self::Unreachable(Silence::NoRole);
        }
        let role = role.and_then(Node::as_str).map(MemberRole::named);
        let role_is_primary = role.as_ref().is_some_and(MemberRole::is_primary);
        let no_position = || {
            let state = data.get("state").and_then(Node::as_str);
            Self::Unreachable(Silence::NotRunning(state.map(PostgresState::named)))
        };
        let wal = match data.get("wal") {
            _ if by_role => data.get("xlog"),
            Some(wal) if python::truthy(&wal.value) || !behaviours.has(Behaviour::EmptyWalIsPassedOver) => Some(wal),
            _ => data.get("xlog"),
        };
        let wal = match wal.map(|node| &node.value) {
            Some(Value::Mapping(wal)) => Some(wal),
            _ if by_role && role == Some(MemberRole::Master) => None,
            _ => return no_position(),
        };
        let has_location = wal.and_then(|wal| wal.get("location")).is_some_and(|node| python::truthy(&node.value));
        let in_recovery = match (by_role, misreads_role) {
            (true, _) => role != Some(MemberRole::Master),
            (false, true) => !has_location || role_is_primary,
            (false, false) => !(has_location || by_either && role_is_primary),
        };
        let wal_position = match wal.filter(|_| in_recovery) {
            Some(wal) => match received_or_replayed(wal) {
                Some(lsn) => lsn,
                None => return Self::Unreachable(Silence::OddPosition),
            },
            None => 0,
        };
        let replayed = wal.and_then(|wal| python::int(&wal.get("replayed_location")?.value));
        Self::Reachable {
            in_recovery,
            wal_position,
            replayed: replayed.unwrap_or(0),
            timeline: timeline(data),
            tags: Tags::read(data.get("tags"), behaviours),
            site: site_in(data.get("site")),
            watchdog_failed: data.get("watchdog_failed").is_some_and(|node| python::truthy(&node.value)),
        }
    }

    /// The same answer without the tags that a release with `behaviours` does not know.
    pub fn for_release(mut self, behaviours: Behaviours) -> Self {
        if let Self::Reachable { tags: Ok(tags), .. } = &mut self {
            tags.drop_unknown(behaviours);
        }
        self
    }

    /// `failover_limitation()`
    ///
    /// # Errors
    ///
    /// The answer's `tags` are of a type that raises.
    pub fn limitation(&self) -> Result<Option<Limitation>, Raised> {
        match self {
            Self::Unreachable(_) => Ok(Some(Limitation::NotReachable)),
            Self::Reachable { tags, watchdog_failed, .. } => {
                let tags = tags.as_ref().map_err(Clone::clone)?;
                Ok(if tags.nofailover() {
                    Some(Limitation::NotAllowedToPromote)
                } else if *watchdog_failed {
                    Some(Limitation::NotWatchdogCapable)
                } else {
                    None
                })
            }
        }
    }

    /// The site that it reports.
    pub fn site(&self) -> Option<&str> {
        match self {
            Self::Unreachable(_) => None,
            Self::Reachable { site, .. } => site.as_deref(),
        }
    }

    /// The WAL position; 0 of an unreachable member and of a primary.
    pub fn wal_position(&self) -> i128 {
        match self {
            Self::Unreachable(_) => 0,
            Self::Reachable { wal_position, .. } => *wal_position,
        }
    }
}

/// `int(max(wal.get('received_location', 0), wal.get('replayed_location', 0)))`; `None` where Python raises.
fn received_or_replayed(wal: &Mapping) -> Option<i128> {
    let zero = Value::Int(0);
    let location = |name: &str| wal.get(name).map_or(&zero, |node| &node.value);
    let (received, replayed) = (location("received_location"), location("replayed_location"));
    python::int(if python::less(received, replayed)? { replayed } else { received })
}

impl ReportedTimeline {
    /// The number under which Python finds it in a dictionary of timelines; `None` if it equals no integer.
    ///
    /// # Errors
    ///
    /// It is of a type that cannot be a key.
    pub fn as_key(&self) -> Result<Option<i128>, Raised> {
        let unhashable = |class: &str| Raised::new("TypeError", format!("unhashable type: '{class}'"));
        match self {
            Self::Known(timeline) => Ok(Some(*timeline)),
            Self::Odd(timeline, text) => Ok((text == "True" || text.ends_with(".0")).then_some(*timeline)),
            Self::Unknown(text) => match text.as_str() {
                "[]" => Err(unhashable("list")),
                "{}" => Err(unhashable("dict")),
                text => Ok(matches!(text, "0" | "0.0" | "False").then_some(0)),
            },
            Self::Invalid(raised) => Err(raised.clone()),
        }
    }
}

impl std::fmt::Display for ReportedTimeline {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Known(timeline) => timeline.fmt(formatter),
            Self::Odd(_, text) | Self::Unknown(text) => text.fmt(formatter),
            Self::Invalid(raised) => raised.fmt(formatter),
        }
    }
}

fn timeline(data: &Mapping) -> ReportedTimeline {
    let unknown = |value: &Value| ReportedTimeline::Unknown(python::str(value));
    match data.get("timeline").map(|node| &node.value) {
        Some(Value::Int(timeline)) if *timeline != 0 => ReportedTimeline::Known(*timeline),
        // Rust's conversion saturates; what is no number is behind nothing.
        Some(value @ Value::Float(float)) if python::truthy(value) => {
            let compared = python::saturated(if float.is_nan() { i128::MAX } else { float.floor() as i128 });
            ReportedTimeline::Odd(compared, python::str(value))
        }
        Some(value @ Value::Bool(true)) => ReportedTimeline::Odd(1, python::str(value)),
        Some(value) if python::truthy(value) => ReportedTimeline::Invalid(Raised::new(
            "TypeError",
            format!("'<' not supported between instances of '{}' and 'int'", python::type_name(value)),
        )),
        Some(value) => unknown(value),
        None => unknown(&Value::Int(0)),
    }
}
