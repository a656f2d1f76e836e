//! One member of a cluster: what the inputs state of it, which statement counts, and which ones lost.

use patrolint_model::config::global::GlobalConfig;
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::postgresql::server::probed_version;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::probe::Probe;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node as Tree;
use patrolint_model::version::PatroniVersion;

use crate::assumed::OfMember;
use crate::snapshot::{ClusterSnapshot, LocalConfiguration, RestAnswer, UNNAMED};

/// Facts that the user gave; they outrank every input.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Given {
    /// The Patroni release of every node and of patronictl.
    pub patroni: Option<PatroniVersion>,
    /// The version of PostgreSQL on every node.
    pub postgres: Option<PostgresVersion>,
    /// The time of the question in seconds since 1970; default: when the snapshot was taken.
    pub now: Option<f64>,
}

/// Where a statement comes from. Of two statements that differ the earlier of this list counts.
///
/// The REST API is served by the process that decides, while its member key is what that process, or the one before it, wrote in
/// some HA loop: where the two differ, Patroni was restarted in between, and the answer is of the process that runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The command line.
    CommandLine,
    /// `patrolint.yml`. It states a version only for a cluster that does not show one.
    Settings,
    /// The member's own answer of its REST API.
    Rest,
    /// The member's key in the DCS.
    MemberKey,
    /// Paths in the node's own configuration file.
    Configuration,
    /// Another input: the output of `patronictl version`.
    Input,
    /// No input states it of this node, but the input leaves only one release possible.
    Inferred,
    /// No input states it of this node: what the rest of the cluster states, or the newest known, stands in.
    Assumed,
}

/// One input's statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statement<T> {
    /// What it states.
    pub value: T,
    /// Where it comes from.
    pub(crate) origin: Origin,
}

/// What the inputs state about one thing, the statement that counts first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact<T>(Vec<Statement<T>>);

impl<T: Copy + PartialEq> Fact<T> {
    fn of(statements: impl IntoIterator<Item = (Origin, Option<T>)>) -> Self {
        let stated = statements.into_iter().filter_map(|(origin, value)| Some(Statement { value: value?, origin }));
        let mut statements: Vec<Statement<T>> = stated.collect();
        statements.sort_by_key(|statement| statement.origin);
        Self(statements)
    }

    /// The value that counts; `None`: no input states any.
    pub fn value(&self) -> Option<T> {
        Some(self.0.first()?.value)
    }

    /// The statement that counts.
    pub(crate) fn counts(&self) -> Option<Statement<T>> {
        self.0.first().copied()
    }

    /// All statements, the one that counts first.
    pub(crate) fn all(&self) -> impl Iterator<Item = Statement<T>> {
        self.0.iter().copied()
    }

    /// The statements that lost and state something else, unless the user decided.
    pub fn contradicted(&self) -> impl Iterator<Item = Statement<T>> {
        let counts = self.counts().filter(|counts| counts.origin != Origin::CommandLine);
        self.0.iter().copied().filter(move |lost| counts.is_some_and(|counts| counts.value != lost.value))
    }
}

/// A member of the cluster with all statements about it.
#[derive(Clone, Debug)]
pub struct Node<'a> {
    /// Its key in the DCS.
    pub(crate) key: Option<&'a DcsKey>,
    /// The result of querying the `api_url` of its key.
    pub rest: Option<&'a RestAnswer>,
    /// Its Patroni release.
    pub release: Fact<PatroniVersion>,
    /// Its version of PostgreSQL.
    pub postgres: Fact<PostgresVersion>,
}

impl<'a> Node<'a> {
    /// What the inputs state of the member `name`.
    pub fn of(
        cluster: Option<&'a ClusterSnapshot>,
        name: Option<&str>,
        configuration: Option<&'a LocalConfiguration>,
        given: Given,
    ) -> Self {
        let of_cluster = cluster.zip(name);
        let key = of_cluster.and_then(|(cluster, name)| cluster.dcs.as_ref()?.keys.get(&["members/", name].concat()));
        let rest = of_cluster.and_then(|(cluster, name)| cluster.rest.get(name));
        let own = rest.and_then(|rest| rest.own(name?));
        let printed = of_cluster.and_then(|(cluster, name)| cluster.releases.get(name));
        let mut stated = cluster.iter().flat_map(|cluster| &cluster.assumed).rev();
        let stated = stated.find_map(|assumed| match assumed.of_member(name?)? {
            OfMember::Release(release) => Some(*release),
            _ => None,
        });
        let in_key = key.and_then(|key| release_in(key.json.as_deref()?.get("version")));
        let inferred = of_cluster.and_then(|(cluster, name)| cluster.inferred_releases.as_ref()?.only_release_of(name));
        let settings = cluster.map(|it| it.settings_versions).or(configuration.map(|it| it.settings_versions));
        let settings = settings.unwrap_or_default();
        Self {
            key,
            rest,
            release: Fact::of([
                (Origin::CommandLine, stated.or(given.patroni)),
                (Origin::Settings, settings.patroni),
                (Origin::Rest, own.and_then(|own| release_in(own.at(&["patroni", "version"])))),
                (Origin::MemberKey, in_key),
                (Origin::Input, printed.and_then(|printed| printed.patroni.as_ref()?.parse().ok())),
                (Origin::Input, configuration.and_then(|file| file.pinned.patroni)),
                (Origin::Inferred, inferred),
            ]),
            postgres: Fact::of([
                (Origin::CommandLine, given.postgres),
                (Origin::Settings, settings.postgres),
                (Origin::Rest, own.and_then(server_version)),
                (Origin::Input, of_cluster.and_then(|(cluster, name)| probed_version(cluster.probes.sql.get(name)?))),
                (Origin::Input, printed.and_then(|printed| printed.postgres.as_ref()?.parse().ok())),
                (Origin::Configuration, configuration.and_then(LocalConfiguration::postgres_by_path)),
                (Origin::Input, configuration.and_then(|file| file.pinned.postgres)),
            ]),
        }
    }
}

impl super::Snapshot {
    /// The Citus group, if the input contains one cluster and it is a group.
    pub fn only_group(&self) -> Option<u32> {
        self.clusters.first().filter(|_| self.clusters.len() == 1)?.group
    }
}

impl LocalConfiguration {
    /// Whether it can be that of a node in this Citus group.
    pub fn fits_group(&self, group: Option<u32>) -> bool {
        let own = self
            .document
            .as_ref()
            .and_then(|document| patrolint_model::syntax::python::int(&document.at(&["citus", "group"])?.value));
        own.zip(group).is_none_or(|(own, group)| own == i128::from(group))
    }
}

impl ClusterSnapshot {
    /// Its scope for people, also where no input names it.
    pub fn name(&self) -> &str {
        if self.scope.is_empty() { UNNAMED } else { &self.scope }
    }

    /// The names of all members: of their keys, of the REST answers, and the leader's.
    pub fn member_names(&self) -> std::collections::BTreeSet<&str> {
        let keys = self.dcs.iter().flat_map(|dcs| dcs.keys.keys()).filter_map(|key| key.strip_prefix("members/"));
        let keys = keys.filter(|name| !name.is_empty() && !name.contains('/'));
        keys.chain(self.rest.keys().map(String::as_str)).chain(self.leader()).collect()
    }

    /// The name in `/leader`.
    pub fn leader(&self) -> Option<&str> {
        let name = self.dcs.as_ref()?.keys.get("leader")?.value.0.as_str();
        Some(name).filter(|name| !name.is_empty())
    }

    /// The release that decides for the cluster and stands in for that of a member of which no input states one: the leader's,
    /// else the newest that a member states; `None`: no input states any.
    pub fn deciding_release(&self, given: Given) -> Option<PatroniVersion> {
        let of = |name: &str| Node::of(Some(self), Some(name), None, given).release.value();
        let of_leader = given.patroni.or(self.settings_versions.patroni).or_else(|| of(self.leader()?));
        of_leader.or_else(|| self.member_names().into_iter().filter_map(of).max())
    }

    /// The newest `dcs_last_seen` of the REST answers, in seconds since 1970.
    pub fn last_seen(&self) -> Option<f64> {
        let answers = self.rest.values().filter_map(RestAnswer::body);
        answers.filter_map(|json| python::int(&json.get("dcs_last_seen")?.value)).max().map(|seconds| seconds as f64)
    }

    /// For how many seconds a member had not read the DCS when the cluster was read; `None`: no longer than a sound HA loop may take.
    ///
    /// Source: patroni/dcs/\_\_init\_\_.py, `AbstractDCS.get_cluster`, 2.1.2 to 4.1.5.
    pub fn stalled_seconds(&self, name: &str, config: &GlobalConfig) -> Option<i128> {
        let seen = python::int(&self.own_answer(name)?.get("dcs_last_seen")?.value).filter(|seen| 0 < *seen)?;
        let longest_loop =
            config.loop_wait_seconds.saturating_add(config.loop_wait_seconds.max(config.retry_timeout_seconds));
        let until = |now: f64| Some((now as i128).saturating_sub(seen)).filter(|seconds| longest_loop < *seconds);
        // The clock of the reader may be wrong, or that of another member: it takes both.
        until(self.taken_at?).and_then(|by_reader| Some(by_reader.min(until(self.last_seen()?)?)))
    }

    /// The SQL probes in the order in which they speak for a member: its own, the leader's, then the others.
    pub fn sql_probes_for<'a>(&'a self, name: Option<&str>) -> impl Iterator<Item = &'a Probe> + use<'a> {
        let preferred = [name, self.leader()].map(|name| self.probes.sql.get(name?));
        preferred.into_iter().flatten().chain(self.probes.sql.values())
    }

    /// The version of PostgreSQL of the cluster, by its REST answers: the leader's, else that of another member. Without them, by a probe
    /// or by `patrolint.yml`.
    pub fn postgres(&self) -> Option<PostgresVersion> {
        let of = |name: &str| server_version(self.rest.get(name)?.own(name)?);
        let answered = self.leader().and_then(of).or_else(|| self.rest.keys().find_map(|name| of(name)));
        answered.or_else(|| self.probes.sql.values().find_map(probed_version)).or(self.settings_versions.postgres)
    }
}

fn release_in(node: Option<&Tree>) -> Option<PatroniVersion> {
    node?.as_str()?.parse().ok()
}

fn server_version(answer: &Tree) -> Option<PostgresVersion> {
    PostgresVersion::of_number(python::int(&answer.get("server_version")?.value)?)
}

impl LocalConfiguration {
    /// The version that the paths of a packaged server contain.
    pub(crate) fn postgres_by_path(&self) -> Option<PostgresVersion> {
        let section = self.document.as_ref()?.get("postgresql")?;
        let mut paths = ["bin_dir", "data_dir"].into_iter().map(|name| section.get(name));
        paths.find_map(|path| PostgresVersion::of_path(path?.as_str()?))
    }
}
