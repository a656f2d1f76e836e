//! What a list of members shows beyond the keys that it was made from: the synchronous mode, and the release that printed it.
//!
//! Source: patroni/ctl.py, `output_members`, and patroni/utils.py, `cluster_as_json`, 2.0.0 to 5.0.0.

use std::collections::BTreeSet;

use patrolint_formats::forms::MEMBER_ROLES;
use patrolint_formats::input::RawFile;
use patrolint_formats::table::is_heading;
use patrolint_logs::material::Material;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::{Cluster, Member, MemberRole, ReplicationState};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::tree::Node;
use patrolint_model::unknown::{Unknown, UnknownKind};
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::snapshot::node::{Given, Node as MemberFacts, Origin};
use crate::snapshot::{ClusterSnapshot, Dcs, Snapshot};

/// The first release that shows a replica's state as "streaming".
const SHOWS_STREAMING: PatroniVersion = PatroniVersion::new(3, 0, 4);
/// The first release with the column "Pending restart reason".
const SHOWS_RESTART_REASON: PatroniVersion = PatroniVersion::new(3, 3, 0);
/// The first release with the role Quorum Standby.
const SHOWS_QUORUM: PatroniVersion = PatroniVersion::new(4, 0, 0);
/// The first release with the columns "Receive LSN" and "Replay LSN" instead of "Lag in MB".
const SHOWS_POSITIONS: PatroniVersion = PatroniVersion::new(4, 1, 0);
/// The first release with sites and the role Promoted.
const SHOWS_SITES: PatroniVersion = PatroniVersion::new(5, 0, 0);
/// The first release whose patronictl asks about "demoting current leader" instead of "master".
const ASKS_ABOUT_LEADER: PatroniVersion = PatroniVersion::new(3, 0, 1);
/// These releases leave the system identifier out of the title.
const WITHOUT_IDENTIFIER: std::ops::RangeInclusive<PatroniVersion> =
    PatroniVersion::new(3, 0, 1)..=PatroniVersion::new(3, 1, 0);

/// The output of `patronictl list` or `GET /cluster`, as far as the keys do not hold it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberList {
    /// The members with the role Sync Standby or Quorum Standby.
    pub standbys: Vec<String>,
    /// Whether that role is Quorum Standby.
    pub is_quorum: bool,
    /// The releases that can have printed it.
    pub(crate) releases: BTreeSet<PatroniVersion>,
    /// Whether it lists members that have data, in a cluster without the key `initialize`.
    pub misses_keys: bool,
    /// The file that it stands in, and its first line there.
    pub place: (String, usize),
}

impl MemberList {
    /// Reads the tree of a table, or of the response to `GET /cluster`.
    pub(crate) fn of(tree: &Node, place: (String, usize)) -> Self {
        let rows = tree.get("members").and_then(Node::as_sequence).unwrap_or_default();
        let role = |row: &Node| MemberRole::printed_as(row.get("role").and_then(Node::as_str).unwrap_or_default());
        let has_field = |field: &str| rows.iter().any(|row| row.get(field).is_some());
        let is_quorum = rows.iter().any(|row| role(row) == MemberRole::QuorumStandby);
        let streams = rows.iter().filter_map(ReplicationState::of_row).any(|state| state.replaces_running());
        let has_positions = has_field("receive_lsn") || has_field("replay_lsn");
        let has_sites = has_field("site") || tree.get("site").is_some();
        let is_promoting = rows.iter().any(|row| role(row) == MemberRole::Promoted);
        let minimums = [
            (streams, SHOWS_STREAMING),
            (has_field("pending_restart_reason"), SHOWS_RESTART_REASON),
            (is_quorum, SHOWS_QUORUM),
            (has_positions, SHOWS_POSITIONS),
            (has_sites || is_promoting, SHOWS_SITES),
        ];
        let oldest = minimums.into_iter().filter(|(is_shown, _)| *is_shown).map(|(_, release)| release).max();
        let (has_old_lag, has_identifier) = (has_field("lag_in_mb"), tree.get("initialize").is_some());
        let fits = |release: &PatroniVersion| {
            let is_too_new = has_old_lag && SHOWS_POSITIONS <= *release;
            let lacks_identifier = has_identifier && WITHOUT_IDENTIFIER.contains(release);
            oldest <= Some(*release) && !is_too_new && !lacks_identifier
        };
        let mut releases: BTreeSet<PatroniVersion> = KNOWN_RELEASES.iter().copied().filter(fits).collect();
        // If the columns are those of another release, somebody has edited the title.
        if tree.get("omits_identifier").is_some() && releases.iter().any(|it| WITHOUT_IDENTIFIER.contains(it)) {
            releases.retain(|release| WITHOUT_IDENTIFIER.contains(release));
        }
        let standbys = rows.iter().filter(|row| role(row).is_listed_in_sync());
        let name = |row: &Node| Some(row.get("name").or_else(|| row.get("member"))?.as_str()?.to_owned());
        Self {
            standbys: standbys.filter_map(name).collect(),
            is_quorum,
            releases,
            misses_keys: misses_keys(tree),
            place,
        }
    }
}

/// Whether a table is "uninitialized" although a member runs on a timeline. Its lack of a leader then says nothing.
pub(crate) fn misses_keys(tree: &Node) -> bool {
    let rows = tree.get("members").and_then(Node::as_sequence).unwrap_or_default();
    let has_data = |row: &Node| row.get("tl").or_else(|| row.get("timeline")).is_some();
    let leads = |row: &Node| {
        row.get("role").and_then(Node::as_str).is_some_and(|role| MemberRole::printed_as(role).is_listed_as_leader())
    };
    tree.get("uninitialized").is_some() && rows.iter().any(has_data) && !rows.iter().any(leads)
}

/// The columns of a table that no known release prints.
pub(crate) fn unknown_columns(tree: &Node) -> impl Iterator<Item = &str> {
    tree.get("unknown_columns").and_then(Node::as_sequence).unwrap_or_default().iter().filter_map(Node::as_str)
}

/// The roles in a response to `GET /cluster` that no known release has, as patronictl would print them.
pub(crate) fn unknown_roles(tree: &Node) -> BTreeSet<String> {
    let rows = tree.get("members").and_then(Node::as_sequence).unwrap_or_default();
    let capitalised = |word: &str| {
        let mut letters = word.chars();
        letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect::<String>()
    };
    let printed = |role: &str| role.split('_').map(capitalised).collect::<Vec<_>>().join(" ");
    // The beginning of a role is left in a table whose lines are cut off.
    let is_known = |role: &str| {
        MemberRole::printed_as(role).is_listed_as_leader() || MEMBER_ROLES.iter().any(|known| known.starts_with(role))
    };
    let roles = rows.iter().filter_map(|row| row.get("role")?.as_str()).map(printed);
    roles.filter(|role| is_heading(role) && !is_known(role)).collect()
}

impl MemberList {
    /// The log lines that stand above and below it in its file. A paste is in the order in which things happened.
    pub fn lines_around<'m>(&self, logs: &'m Material) -> (Vec<&'m LogEvent>, Vec<&'m LogEvent>) {
        let (name, line) = &self.place;
        let file = logs.files.iter().position(|it| it == name);
        logs.timeline.events.iter().filter(|it| Some(it.place.file) == file).partition(|it| it.place.line < *line)
    }
}

impl ClusterSnapshot {
    /// Forgets a pasted table if the log below it ends with a healthy loop under another leader.
    pub(crate) fn drop_outdated_list(&mut self, logs: &Material) {
        let (Some(list), Some(dcs)) = (&self.member_list, &self.dcs) else { return };
        let (_, below) = list.lines_around(logs);
        let last =
            logs.timeline.events.iter().filter(|it| it.key().is_some()).max_by_key(|it| (it.last_micros(), it.place));
        let last = last.filter(|last| last.is_healthy_loop() && below.iter().any(|it| it.place == last.place));
        let Some(leader) = last.and_then(LogEvent::key_holder).filter(|name| self.leader() != Some(name)) else {
            return;
        };
        // Without a change in it, the log can also be an excerpt from before the table.
        if !dcs.is_list_of_members() || !below.iter().any(|it| it.takes_key() || it.shows_free_key()) {
            return;
        }
        let (file, line) = &list.place;
        let reason = format!("the log below this table shows {leader} as the leader since; run patronictl list again");
        self.gaps.push(Unknown::new(format!("{file}:{line}"), UnknownKind::Conflict, reason));
        self.member_list = None;
        self.dcs = self.dcs.take().map(Dcs::without_members);
    }

    /// Whether predictions use Patroni's default settings, because the input is a list of members without the configuration.
    ///
    /// The setting that matters most is `synchronous_mode`, so the roles have to show it. They do if a member is a synchronous standby,
    /// or if the leader has passed over a replica that it would have chosen. If all replicas lag too much, none is promoted in any mode.
    pub fn assumes_default_settings(&self) -> bool {
        let (Some(dcs), Some(list)) = (&self.dcs, &self.member_list) else { return false };
        let is_paused = dcs.settings.get("pause").is_some();
        if dcs.keys.contains_key("config") || !dcs.is_list_of_members() || self.is_read_at_once || is_paused {
            return false;
        }
        let behaviours = Behaviours::of(PatroniVersion::newest());
        let Ok(cluster) = Cluster::load(&dcs.keys, behaviours) else { return false };
        let runs = Member::is_running;
        let Some(leader) = self.leader().and_then(|name| cluster.member(name)).filter(|leader| runs(leader)) else {
            return false;
        };
        // Older releases show every replica as "running", so only a replica without lag is known to stream.
        let streams = |member: &Member| match &member.replication_state {
            Some(state) => *state == ReplicationState::Streaming,
            None => {
                list.releases.first() < Some(&SHOWS_STREAMING)
                    && member.lsn.is_some_and(|lsn| cluster.last_lsn - lsn <= dcs.lag_rounding_bytes)
            }
        };
        let could_be_synchronous = |member: &Member| {
            let is_allowed = member.tags.as_ref().is_ok_and(|it| !it.nosync(behaviours) && it.replicatefrom.is_none());
            let follows = runs(member) && member.timeline == leader.timeline && streams(member);
            member.name != leader.name && is_allowed && follows
        };
        let limit = GlobalConfig::read(None, behaviours).maximum_lag_on_failover + 2 * dcs.lag_rounding_bytes;
        let replicas = cluster.members.iter().filter(|member| member.name != leader.name && runs(member));
        let least_lag = replicas.map(|member| member.lsn.map_or(0, |lsn| cluster.last_lsn - lsn)).min();
        !list.standbys.is_empty() || cluster.members.iter().any(could_be_synchronous) || Some(limit) < least_lag
    }

    /// The `quorum` of `/sync`, if it is derived from the roles and the settings instead of being shown.
    pub(crate) fn derived_quorum(&self) -> Option<i128> {
        let dcs = self.dcs.as_ref().filter(|dcs| dcs.shows_roles_alone())?;
        let quorum = dcs.keys.get("sync")?.json.as_deref()?.get("quorum")?;
        patrolint_model::syntax::python::int(&quorum.value)
    }

    /// The cluster that a list of members shows, with the configuration and the releases that are `known` of it otherwise.
    ///
    /// A ticket can have several lists. The snapshot is made of the last one, but a request was judged on the one printed with it.
    pub fn of_member_list(text: &str, known: Option<&Self>, mentioned: &BTreeSet<PatroniVersion>) -> Option<Self> {
        let file = RawFile { name: "-".to_owned(), bytes: text.as_bytes().to_vec(), named: true, unread: None };
        let mut snapshot = Snapshot::assemble(vec![file]).ok().filter(|snapshot| snapshot.problems.is_empty())?;
        let mut cluster = snapshot.clusters.pop().filter(|_| snapshot.clusters.is_empty())?;
        if !cluster.dcs.as_ref().is_some_and(Dcs::is_list_of_members) {
            return None;
        }
        let is_same =
            |known: &&Self| known.scope == cluster.scope || known.scope.is_empty() || cluster.scope.is_empty();
        if let Some(known) = known.filter(is_same) {
            cluster.adopt_settings_and_releases(known);
        }
        if let (Some(list), Some((_, role))) = (&mut cluster.member_list, text.split_once("demoting current ")) {
            list.releases.retain(|release| role.starts_with("master") == (*release < ASKS_ABOUT_LEADER));
        }
        cluster.infer_releases(mentioned);
        Some(cluster)
    }

    fn adopt_settings_and_releases(&mut self, known: &Self) {
        let config = known.dcs.as_ref().and_then(|dcs| dcs.keys.get("config"));
        if let (Some(dcs), Some(config)) = (&mut self.dcs, config) {
            dcs.keys.insert("config".to_owned(), config.clone());
        }
        self.expect_quorum(None);
        self.releases.clone_from(&known.releases);
        for name in known.member_names() {
            let release = MemberFacts::of(Some(known), Some(name), None, Given::default()).release.counts();
            if let Some(release) = release.filter(|release| release.origin != Origin::Inferred) {
                self.releases.entry(name.to_owned()).or_default().patroni = Some(release.value.to_string());
            }
        }
        self.patronictl_version.clone_from(&known.patronictl_version);
        if self.scope.is_empty() {
            self.scope.clone_from(&known.scope);
        }
    }
}
