//! The state of each member, from its key, its REST response, its SQL output and the leader's list of standbys.
//!
//! Of sources that were read at once, the more direct one wins. Otherwise bad news wins, unless it is known to be older.

use std::collections::{BTreeMap, HashMap};

use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;
use patrolint_model::unknown::Unknown;
use patrolint_model::version::PatroniVersion;

use crate::assumed::OfMember;
use crate::roles::{SAME_MOMENT_SECONDS, Source};
use crate::snapshot::ClusterSnapshot;
use crate::snapshot::node::Given;

const FAILSAFE_FLAG: &str = "failsafe_mode_is_active";

/// The first release that publishes `replication_state`.
const PUBLISHES_REPLICATION_STATE: PatroniVersion = PatroniVersion::new(3, 0, 4);

/// The values that count. Each is `None` if no source states it.
#[derive(Clone, Debug, Default)]
pub struct MemberState {
    /// The state of its PostgreSQL.
    pub state: Option<PostgresState>,
    /// What its own Patroni says about its replication.
    published_replication: Option<ReplicationState>,
    /// What SQL or the leader shows against that.
    pub(crate) stream_failure: Option<StreamFailure>,
    /// The timeline that the member is on.
    pub timeline: Option<i128>,
}

/// What shows that a replica does not stream from the leader, although its Patroni does not say so. Rule pages see these names in
/// `member.replication_state`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(crate) enum StreamFailure {
    #[strum(to_string = "no WAL receiver")]
    NoReceiver,
    #[strum(to_string = "not connected to the leader")]
    NotConnected,
    /// The list that lacks it can be of another time.
    #[strum(to_string = "not listed by the leader")]
    NotListed,
}

impl MemberState {
    /// Whether its PostgreSQL is known to run.
    pub fn is_running(&self) -> bool {
        self.state == Some(PostgresState::Running)
    }

    /// Whether it streams; `None`: no source says.
    pub fn streams(&self) -> Option<bool> {
        match self.stream_failure {
            Some(_) => Some(false),
            None => Some(*self.published_replication.as_ref()? == ReplicationState::Streaming),
        }
    }

    /// The state of its replication, for people and for rule pages.
    pub fn replication_name(&self) -> Option<String> {
        let failure = self.stream_failure.map(|failure| failure.to_string());
        failure.or_else(|| self.published_replication.as_ref().map(ToString::to_string))
    }
}

/// The keys in which the leader keeps the state of the cluster. `/config` is none of them, because `GlobalConfig` reads that.
#[derive(Clone, Copy, Debug, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum StateKey {
    /// The timelines.
    History,
    /// The leader's WAL position and its slots.
    Status,
    /// The synchronous standbys.
    Sync,
}

/// The standbys that one source lists for the leader, by their names in lower case.
#[derive(Debug)]
pub(crate) struct StandbyList<'a> {
    pub source: Source,
    pub rows: HashMap<String, StandbyRow<'a>>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct StandbyRow<'a> {
    pub sync_state: &'a str,
    pub lag_bytes: Option<f64>,
}

impl ClusterSnapshot {
    /// The state of each member that has a key.
    pub fn member_states(&self) -> BTreeMap<&str, MemberState> {
        let lists = self.standby_lists();
        let keys = self.dcs.iter().flat_map(|dcs| &dcs.keys);
        let keys = keys.filter_map(|(path, key)| Some((path.strip_prefix("members/")?, key.json.as_deref()?)));
        keys.map(|(name, key)| (name, self.member_state(name, key, lists.last()))).collect()
    }

    /// The gap if a list shows a replica as running, and only the unknown version of Patroni decides whether it streams.
    pub(crate) fn stream_doubt(&self, given: Given) -> Option<Unknown> {
        let (list, inferred) = (self.member_list.as_ref()?, self.inferred_releases.as_ref()?);
        let (oldest, newest) = (*inferred.possible.first()?, *inferred.possible.last()?);
        let is_open = oldest < PUBLISHES_REPLICATION_STATE && PUBLISHES_REPLICATION_STATE <= newest;
        // A synchronous standby streams, so a list that does not say so is of an old version.
        let is_known = given.patroni.is_some() || !list.standbys.is_empty() || !self.standby_lists().is_empty();
        let leader = self.leader().filter(|_| is_open && !is_known)?;
        let is_shown_elsewhere = |name: &str| {
            self.logged_streams.contains(name)
                || self.probes.sql.contains_key(name)
                || self.assumed.iter().any(|fact| fact.of_member(name).is_some_and(OfMember::tells_of_streaming))
        };
        let should_stream = |name: &str| {
            name != leader && self.member_key(name).is_some_and(|key| key.at(&["tags", "nostream"]).is_none())
        };
        let (name, _) = self.member_states().into_iter().find(|(name, own)| {
            let only_runs = own.is_running() && own.streams().is_none();
            only_runs && inferred.members.contains(*name) && should_stream(name) && !is_shown_elsewhere(name)
        })?;
        let reason = format!(
            "{name} is listed as running, which since Patroni {PUBLISHES_REPLICATION_STATE} means that it does not stream; \
             add the output of patronictl version, or pass --patroni-version"
        );
        Some(Unknown::of_state(reason))
    }

    /// The gap if a member's own REST response shows that it does not work, or may not.
    pub fn response_doubt(&self, name: &str) -> Option<Unknown> {
        let answer = self.own_answer(name)?;
        let is_paused = answer.at(&["xlog", "paused"]).is_some_and(|flag| python::truthy(&flag.value));
        let failure = match PostgresState::of(answer) {
            Some(PostgresState::Unknown) => format!("Patroni on {name} cannot query PostgreSQL"),
            Some(state) if state != PostgresState::Running => format!("PostgreSQL on {name} is not running"),
            _ if is_paused => format!("WAL replay is paused on {name}"),
            None if !has_position(answer) => format!("{name} has no WAL position"),
            _ if is_set(answer, "cluster_unlocked") && self.has_primary_without_failsafe() => {
                format!("{name} sees no leader key")
            }
            _ if self.member_key(name).is_none() => self.failure_without_key(name, answer)?,
            _ => return None,
        };
        Some(Unknown::of_state(format!("{failure}, by its REST response; add its logs")))
    }

    /// PTL452 and PTL501 report a missing leader key in all other cases.
    fn has_primary_without_failsafe(&self) -> bool {
        let answers = || self.rest.keys().filter_map(|name| self.own_answer(name));
        let leads = |answer| MemberRole::of(answer).is_some_and(|role| role.leads());
        answers().any(leads) && !answers().any(|answer| is_set(answer, FAILSAFE_FLAG))
    }

    /// What a rule would report about this response if the member's key were in the input.
    fn failure_without_key(&self, name: &str, answer: &Node) -> Option<String> {
        let has_tag = |tag| answer.get("tags").is_some_and(|tags| is_set(tags, tag));
        let is_replica = MemberRole::of(answer) == Some(MemberRole::Replica);
        let identifier = |answer| text(answer, "database_system_identifier");
        let has_other_database = |other: &&String| {
            let pair = identifier(answer).zip(self.own_answer(other).and_then(identifier));
            pair.is_some_and(|(own, theirs)| own != theirs)
        };
        // Without a leader, no replica can stream, and a rule reports that.
        let should_stream = is_replica && !has_tag("nostream") && !is_set(answer, "cluster_unlocked");
        if should_stream && replication_state(answer).is_some_and(|state| state != ReplicationState::Streaming) {
            Some(format!("{name} does not stream"))
        } else if is_set(answer, "watchdog_failed") && !(is_replica && has_tag("nofailover")) {
            Some(format!("the watchdog of {name} does not work"))
        } else {
            let other = self.rest.keys().filter(|other| other.as_str() < name).find(has_other_database)?;
            Some(format!("{name} has another system identifier than {other}"))
        }
    }

    /// The rules on members need their keys, so they do not judge a response that stands alone.
    pub fn unjudged_responses(&self) -> impl Iterator<Item = Unknown> {
        self.rest.keys().filter(|name| self.member_key(name).is_none()).filter_map(|name| self.response_doubt(name))
    }

    /// A replica that reports failsafe mode, if what shows the end of the outage can be older than that report.
    pub(crate) fn replica_in_failsafe_mode(&self) -> Option<&str> {
        let is_flagged = |name: &&String| self.own_answer(name).is_some_and(|it| is_set(it, FAILSAFE_FLAG));
        let name = self.rest.keys().find(is_flagged)?;
        let is_known_to_be_over = self.is_read_at_once && self.shows_dcs();
        (self.has_leader_in_dcs() && !is_known_to_be_over).then_some(name)
    }

    /// Whether a leader holds its key. Without the DCS, a primary's response shows that, unless a member doubts it.
    ///
    /// Source: patroni/ha.py, `Failsafe.is_active`, 4.1.5. Only the primary's flag ends with the outage.
    pub fn has_leader_in_dcs(&self) -> bool {
        let answers = || self.rest.keys().filter_map(|name| self.own_answer(name));
        let primaries = || answers().filter(|answer| answer.at(&["xlog", "location"]).is_some());
        // The key of a primary that is cut off stays for up to ttl seconds.
        if primaries().any(|answer| is_set(answer, FAILSAFE_FLAG)) {
            false
        } else if self.shows_dcs() {
            self.leader().is_some()
        } else {
            primaries().next().is_some() && answers().all(|answer| !is_set(answer, "cluster_unlocked"))
        }
    }

    /// Whether the DCS itself answered.
    pub fn shows_dcs(&self) -> bool {
        self.dcs.as_ref().is_some_and(|dcs| dcs.settles_state() && !dcs.is_unconfirmed)
    }

    /// The leader's lists, the least direct first. One that the other has outdated is left out.
    pub(crate) fn standby_lists(&self) -> Vec<StandbyList<'_>> {
        let Some(leader) = self.leader() else { return Vec::new() };
        // Patroni leaves the list out if it is empty.
        let answer = self.own_answer(leader).filter(|answer| answer.at(&["xlog", "location"]).is_some());
        let by_rest = answer.filter(|_| !self.has_newer_sql(leader)).map(|answer| {
            let rows = answer.get("replication").and_then(Node::as_sequence).into_iter().flatten();
            let rows = rows.filter_map(|row| {
                let own = StandbyRow { sync_state: text(row, "sync_state").unwrap_or_default(), lag_bytes: None };
                Some((text(row, "application_name")?.to_lowercase(), own))
            });
            StandbyList { source: Source::RestApi, rows: rows.collect() }
        });
        let probe = self.probes.sql.get(leader).filter(|it| it.field("server", "in_recovery") == false);
        let senders = probe.and_then(|probe| probe.sections.get("senders")?.as_array());
        let by_sql = senders.filter(|_| !self.has_older_sql(leader)).map(|rows| {
            let rows = rows.iter().filter_map(|row| {
                let sync_state = row["sync_state"].as_str().unwrap_or_default();
                let own = StandbyRow { sync_state, lag_bytes: row["lag_bytes"].as_f64() };
                Some((row["name"].as_str()?.to_lowercase(), own))
            });
            StandbyList { source: Source::Sql, rows: rows.collect() }
        });
        by_rest.into_iter().chain(by_sql).collect()
    }

    /// Whether the leader has to list this member if it streams.
    pub(crate) fn is_direct_standby(&self, name: &str) -> bool {
        let documents = [self.member_key(name), self.own_answer(name)];
        let mut tags = documents.into_iter().flatten().filter_map(|document| document.get("tags"));
        self.leader() != Some(name) && !tags.any(|it| it.get("replicatefrom").or(it.get("nostream")).is_some())
    }

    /// The response that was collected from the member itself.
    pub(crate) fn own_answer(&self, name: &str) -> Option<&Node> {
        self.rest.get(name).filter(|_| !self.logged_answers.contains(name))?.own(name)
    }

    /// The JSON in the key of this member.
    pub fn member_key(&self, name: &str) -> Option<&Node> {
        self.dcs.as_ref()?.keys.get(&format!("members/{name}"))?.json.as_deref()
    }

    /// The JSON in a key below the cluster's prefix.
    pub fn key_json(&self, key: StateKey) -> Option<&Node> {
        self.dcs.as_ref()?.keys.get(<&str>::from(key))?.json.as_deref()
    }

    /// Whether a member's SQL output is so much newer than its REST response that it replaces that.
    pub(crate) fn has_newer_sql(&self, name: &str) -> bool {
        self.sql_ahead_seconds(name).is_some_and(|seconds| SAME_MOMENT_SECONDS < seconds)
    }

    fn has_older_sql(&self, name: &str) -> bool {
        self.sql_ahead_seconds(name).is_some_and(|seconds| seconds < -SAME_MOMENT_SECONDS)
    }

    fn sql_ahead_seconds(&self, name: &str) -> Option<f64> {
        let read = self.probes.sql.get(name)?.field("server", "now").as_f64()?;
        Some(read - python::int(&self.own_answer(name)?.get("dcs_last_seen")?.value)? as f64)
    }

    fn member_state(&self, name: &str, key: &Node, listed: Option<&StandbyList<'_>>) -> MemberState {
        // A response without a time can be of any age.
        let answer = self.own_answer(name).filter(|_| self.taken_at.is_some());
        let answered = answer.and_then(PostgresState::of).filter(|state| *state != PostgresState::Unknown);
        let is_newer = self.is_read_at_once || PostgresState::runs(key);
        let state = answered.filter(|_| is_newer).or(PostgresState::of(key));
        let published = answer.and_then(replication_state).or(ReplicationState::of(key));
        let is_stated = self.assumed.iter().any(|it| it.of_member(name).is_some());
        let may_stream = state == Some(PostgresState::Running)
            && published.as_ref().is_none_or(|it| *it == ReplicationState::Streaming)
            && !is_stated;
        let stream_failure = if may_stream { self.stream_failure(name, published.is_some(), listed) } else { None };
        let timeline = |document: &Node| python::int(&document.get("timeline")?.value);
        MemberState {
            state,
            published_replication: published,
            stream_failure,
            timeline: answer.and_then(timeline).or_else(|| timeline(key)),
        }
    }

    fn stream_failure(&self, name: &str, is_denied: bool, listed: Option<&StandbyList<'_>>) -> Option<StreamFailure> {
        let probe = self.probes.sql.get(name).filter(|_| self.leader() != Some(name) && !self.has_older_sql(name));
        let standby = probe.filter(|probe| probe.field("server", "in_recovery") == true);
        let receiver = |recovery: &serde_json::Value| recovery["receiver"].as_str().map(ReplicationState::named);
        if standby
            .and_then(|it| it.sections.get("recovery"))
            .is_some_and(|it| receiver(it) != Some(ReplicationState::Streaming))
        {
            return Some(StreamFailure::NoReceiver);
        }
        let is_missing = listed.is_some_and(|list| !list.rows.contains_key(&name.to_lowercase()));
        if !is_missing || !self.is_direct_standby(name) {
            None
        } else if self.is_read_at_once {
            Some(StreamFailure::NotConnected)
        } else {
            // A list of another time proves nothing. If the member says that it streams, that is a contradiction instead.
            (!is_denied).then_some(StreamFailure::NotListed)
        }
    }
}

/// Patroni leaves the field out of the response of a replica that neither streams nor restores.
///
/// Source: patroni/api.py, `RestApiHandler.get_postgresql_status`, 3.0.4 to 4.1.5.
fn replication_state(answer: &Node) -> Option<ReplicationState> {
    ReplicationState::of(answer).or_else(|| {
        let release: PatroniVersion = answer.at(&["patroni", "version"])?.as_str()?.parse().ok()?;
        let is_in_recovery = answer.at(&["xlog", "replayed_location"]).is_some();
        (is_in_recovery && PUBLISHES_REPLICATION_STATE <= release).then(ReplicationState::default)
    })
}

fn has_position(answer: &Node) -> bool {
    let position = |field| python::int(&answer.at(&["xlog", field])?.value);
    ["location", "received_location", "replayed_location"].into_iter().any(|field| position(field).is_some())
}

fn is_set(answer: &Node, flag: &str) -> bool {
    answer.get(flag).is_some_and(|flag| python::truthy(&flag.value))
}

pub(crate) fn text<'n>(document: &'n Node, field: &str) -> Option<&'n str> {
    document.get(field)?.as_str()
}
