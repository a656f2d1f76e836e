//! Takes snapshots of live clusters: sends all requests in parallel, and makes files of the answers.
//!
//! A connection in; files in the forms that the offline path reads out, secrets hidden. So a live
//! cluster is judged from these files, and a capture replays it.

mod adoption;
mod backups;
pub mod bundle;
pub mod client_address;
mod cluster_view;
mod clusters;
mod expected_cluster;
mod files;
mod former_members;
mod hba_names;
pub mod host;
mod key_history;
#[cfg(feature = "kubernetes")]
mod kubernetes;
pub mod local_logs;
pub mod log_excerpt;
pub mod log_places;
pub mod logs;
mod marks;
mod members;
mod pod_logs;
pub mod probes;
pub mod progress;
pub mod proxy;
pub mod remote;
pub mod remote_error;
mod repository_host;
pub mod sent_binary;
pub mod sql;
pub mod survey;
pub mod tools;
mod unreachable;
pub mod visit;
pub mod waiting;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join;

use crate::capture::cluster_view::{ClusterView, keep_one_view};
use crate::capture::files::Writer;
pub use crate::capture::files::{file_name, redacted_configuration};
use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::input::RawFile;
use patrolint_formats::key_layout::with_single_slashes;
use patrolint_logs::message::masking::KnownSecrets;

use crate::capture::members::{Asked, MemberId, api_urls_of_view, published_urls, saved_api_urls};
use crate::capture::probes::{ProbeTarget, Probed};
use crate::capture::remote::RemoteMember;
use crate::capture::waiting::Waits;
use crate::client;
use crate::client::address::{Address, WITHHELD};
use crate::client::pods::Pods;
use crate::client::rest_api::Members;
use crate::client::settings::{Dcs, Limits, Tls};
use crate::client::{DcsReader, Keys, OnlineError, clock, pods, raft};

/// How often a picture is taken before a cluster that will not hold still is taken as it is.
const ATTEMPTS: usize = 3;

/// What to take a picture of.
#[derive(Clone, Debug)]
pub struct Target {
    /// Address and settings of the DCS.
    pub dcs: Dcs,
    /// `namespace`, without slashes at the ends.
    pub namespace: String,
    /// The cluster; `None`: every one below the namespace.
    pub scope: Option<String>,
    /// The Citus group of the configuration, which is all that the own member shows.
    pub group: Option<u32>,
    /// TLS of the members' REST APIs.
    pub rest_api: Tls,
    /// A member's REST API that reports the others if the DCS does not answer.
    pub own_api_url: Option<Address>,
    /// The REST API of `--member-url`, which has to belong to the cluster.
    pub named_member: Option<Address>,
    /// Whether the name of the cluster is beyond doubt, so that a DCS without its keys needs no further question.
    pub expects_empty_dcs: bool,
    /// The members that `init` has seen.
    pub saved: SavedMembers,
    /// What to wait for, at most.
    pub limits: Limits,
    /// What to request from the members.
    pub scale: Scale,
    /// What is read beside the DCS and the REST APIs.
    pub probes: ProbeTarget,
}

impl Target {
    /// A cluster to which no configuration of Patroni leads.
    pub fn without_configuration(
        dcs: Dcs,
        namespace: String,
        scope: String,
        limits: Limits,
        scale: Scale,
        probes: ProbeTarget,
    ) -> Self {
        Self {
            dcs,
            namespace,
            scope: Some(scope),
            group: None,
            rest_api: Tls::default(),
            own_api_url: None,
            named_member: None,
            expects_empty_dcs: false,
            saved: SavedMembers::default(),
            limits,
            scale,
            probes,
        }
    }
}

/// What `init` has noted of the members, because the DCS forgets them, and cannot be asked when it is down.
#[derive(Clone, Debug, Default)]
pub struct SavedMembers {
    /// The host of each one.
    pub hosts: BTreeMap<String, String>,
    /// The `api_url` of each one.
    pub apis: BTreeMap<String, String>,
    /// Those that were removed on purpose.
    pub removed: Vec<String>,
}

/// How much is requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    /// What verdicts need.
    Verdicts,
    /// What verdicts need if there are no keys.
    Views,
    /// Everything that may help a reader without access to the cluster.
    Everything,
}

/// A snapshot of one or more live clusters.
#[derive(Clone, Debug, Default)]
pub struct Picture {
    /// The files, a folder for each cluster.
    pub files: Vec<RawFile>,
    /// What did not work, in words.
    failures: Vec<String>,
    /// Why the PostgreSQL of a member could not be read although that was required, by the member's name.
    failed_logins: Vec<(String, String)>,
    /// When it was taken, in seconds since 1970.
    pub taken_at: u64,
    /// The secrets of the configuration, which no log may show. They are in none of the files.
    pub(crate) secrets: KnownSecrets,
}

impl Picture {
    /// What did not work, in words.
    pub fn failures(&self) -> impl Iterator<Item = String> {
        let logins = self.failed_logins.iter().map(|(member, reason)| format!("{member}, PostgreSQL: {reason}"));
        self.failures.iter().cloned().chain(logins)
    }

    /// Forgets what did not work from this host, once a member's host has read it instead.
    pub fn clear_failures(&mut self) {
        self.failures.clear();
    }

    /// Notes something else that did not work.
    pub fn add_failure(&mut self, reason: String) {
        self.failures.push(reason);
    }
}

/// Why there is no picture at all; the environment or the settings are to blame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum CaptureError {
    /// Settings that lead nowhere.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Online(#[from] OnlineError),
    /// Neither the DCS nor a member answers.
    #[error("cannot read the cluster: {dcs}{}", .member.as_ref().map(|reason| format!("; {reason}")).unwrap_or_default())]
    #[diagnostic(help("{}", client::server_words::advice(dcs.kind())))]
    NoAnswer {
        /// The result of reading the DCS.
        dcs: Box<OnlineError>,
        /// The result of querying the own member, if one is configured.
        member: Option<String>,
    },
    /// No member answers, and only members can read the DCS.
    #[error("cannot read the cluster, because Patroni does not respond: {reason}")]
    #[diagnostic(help(
        "start Patroni there, or name another member with --member-url http://HOST:8008; Raft and Exhibitor are read through a member"
    ))]
    NoMember {
        /// The result of querying the own member.
        reason: String,
    },
    /// The cluster is read on its members' hosts, and none has sent a capture.
    #[error("cannot read the cluster, because no member's host was read")]
    NoHostRead,
    /// The DCS holds no such cluster.
    #[error("the DCS contains no cluster {scope} below /{namespace}")]
    NoCluster {
        /// The selected one.
        scope: String,
        /// Where it was looked for.
        namespace: String,
        /// What is there instead.
        #[help]
        help: String,
    },
    /// `--member-url` leads to another cluster than the other options.
    #[error("--member-url leads to {found}, but the other options select cluster {scope}")]
    #[diagnostic(help("name the configuration of that member's cluster with -c, or leave out --member-url"))]
    OtherCluster {
        /// The selected one.
        scope: String,
        /// The member's cluster, in words.
        found: String,
    },
    /// The DCS holds no cluster at all.
    #[error("the DCS contains no cluster below /{namespace}")]
    #[diagnostic(help("check the namespace of the nodes; the default is service"))]
    NoClusters {
        /// Where it was looked for.
        namespace: String,
    },
}

/// The members that have a key now. There are none if the DCS does not answer, which the picture then says.
pub async fn members_in_dcs(target: &Target, waits: &Waits) -> Vec<RemoteMember> {
    let Ok(readers) = Readers::new(target) else { return Vec::new() };
    let Ok(keys) = readers.keys(&prefix(target), target, waits).await else { return Vec::new() };
    let member = |(id, address): (MemberId, Option<Address>)| RemoteMember {
        host: address.as_ref().and_then(Address::host_and_port).map(|(host, _)| host.to_owned()),
        ..RemoteMember::named(&id.name, target)
    };
    published_urls(&keys, target, "conn_url", None).into_iter().map(member).collect()
}

/// Takes a picture.
///
/// The DCS is read before and after the members are queried; if the leader, `/sync` or `/failover` has changed meanwhile, all is
/// done again, a few times at most.
///
/// # Errors
///
/// Nothing at all can be read, or the cluster is not there.
pub async fn take(target: &Target, waits: &Waits) -> Result<Picture, CaptureError> {
    let started = clock::now();
    // What takes that long to read will not hold still the next time either.
    let slow = target.limits.dcs.as_secs_f64();
    let readers = Readers::new(target)?;
    let prefix = prefix(target);
    let mut taken = once(target, &readers, &prefix, waits).await?;
    let (deadline, one_attempt) = (target.limits.deadline, Duration::from_secs_f64((clock::now() - started).max(0.0)));
    for attempt in 1..=ATTEMPTS {
        // Without a majority nothing moves.
        let Some(keys) = taken.keys.as_ref().ok().filter(|keys| keys.stale.is_none()) else { break };
        let moved = match readers.keys(&prefix, target, waits).await {
            Ok(again) => moved(target, keys, &again),
            Err(error) => vec![format!("it could not be read a second time: {error}")],
        };
        match moved.as_slice() {
            [] => break,
            moved if attempt == ATTEMPTS || slow < clock::now() - started || !deadline.has_time_for(one_attempt) => {
                taken.doubts.extend(moved.iter().cloned());
                break;
            }
            _ => taken = once(target, &readers, &prefix, waits).await?,
        }
    }
    let named = deadline.bound(expected_cluster::check_named_member(target, &readers.members, &taken.asked)).await;
    let mut warnings = Vec::from_iter(named.transpose()?.flatten());
    if taken.keys.as_ref().is_ok_and(|keys| keys.keys.is_empty()) {
        warnings.extend(expected_cluster::check_empty_dcs(target, readers.keys.as_ref(), &taken.asked).await?);
    }
    let clusters = target.clusters(taken.keys.as_ref().ok(), &taken.asked);
    let mut picture = Writer { target, started, ended: clock::now() }.write(&taken, &clusters);
    picture.failures.extend(warnings);
    probes::add(target, &clusters, &taken.probed, &taken.asked, &mut picture, waits).await;
    Ok(picture)
}

/// The reader of a DCS.
fn reader(target: &Target, limits: Limits) -> Result<Box<dyn DcsReader>, OnlineError> {
    match &target.dcs {
        Dcs::Raft(_) | Dcs::Exhibitor => Ok(Box::new(ClusterView::new(target, limits)?)),
        #[cfg(feature = "kubernetes")]
        Dcs::Kubernetes(settings) => Ok(Box::new(kubernetes::Kubernetes::new(settings, limits))),
        dcs => client::reader(dcs, limits),
    }
}

/// What was read in one go.
pub(crate) struct Taken {
    keys: Result<Keys, OnlineError>,
    servers: Vec<DcsServer>,
    asked: Vec<Asked>,
    probed: Probed,
    doubts: Vec<String>,
    /// Which credentials servers were not sent, and why, in words.
    withheld: Vec<String>,
}

/// The readers of the DCS and of the members.
struct Readers {
    keys: Box<dyn DcsReader>,
    servers: Box<dyn DcsReader>,
    members: Members,
    pods: Option<Box<dyn Pods>>,
}

impl Readers {
    fn new(target: &Target) -> Result<Self, OnlineError> {
        let limits = target.limits.sharing_deadline();
        // First the list of servers, then their status. Nothing waits for them, so they have all the time until the deadline.
        let half = Limits { dcs: limits.dcs.min(target.limits.dcs / 2), ..limits };
        Ok(Self {
            keys: reader(target, limits)?,
            servers: reader(target, half)?,
            members: Members::new(&target.rest_api, target.limits)?,
            pods: pods::of(&target.dcs, target.limits),
        })
    }

    async fn keys(&self, prefix: &str, target: &Target, waits: &Waits) -> Result<Keys, OnlineError> {
        let _wait = waits.begin("the DCS");
        let mut keys = self.keys.keys(prefix).await?.within(target.limits)?;
        target.keep_selected(&mut keys);
        Ok(keys)
    }
}

async fn once(target: &Target, readers: &Readers, prefix: &str, waits: &Waits) -> Result<Taken, CaptureError> {
    let (told, mut servers) = join(keys_and_members(target, readers, prefix, waits), readers.servers.servers()).await;
    let Read { mut keys, asked, probed, withheld } = told?;
    if let (Ok(keys), Dcs::Raft(_)) = (&mut keys, &target.dcs) {
        // Patroni reads its own copy of the keys, so its answers do not show that.
        keys.stale = raft::lost_majority(&servers);
    }
    if let (Ok(_), Dcs::Kubernetes(_)) = (&keys, &target.dcs) {
        // One address stands for all API servers. The lists needed a majority of etcd, so a single server's failure is no outage.
        servers.iter_mut().for_each(|server| server.error = None);
    }
    let withheld = keys.iter().filter_map(|keys| keys.withheld.clone()).chain(withheld).collect();
    let stale = keys.iter().filter_map(|keys| keys.stale.as_ref());
    let stale = stale.map(|why| match target.dcs {
        Dcs::Raft(_) => why.clone(),
        _ => format!("no majority of its servers confirmed it: {why}"),
    });
    let doubts = stale.chain(keys.iter().flat_map(|keys| keys.doubts.iter().cloned())).collect();
    Ok(Taken { keys, servers, asked, probed, doubts, withheld })
}

/// The keys, and what the members answer that they name.
struct Read {
    keys: Result<Keys, OnlineError>,
    asked: Vec<Asked>,
    probed: Probed,
    /// Why members were queried without credentials, in words.
    withheld: Option<String>,
}

async fn keys_and_members(
    target: &Target,
    readers: &Readers,
    prefix: &str,
    waits: &Waits,
) -> Result<Read, CaptureError> {
    let members = &readers.members;
    members.http().start_over();
    let is_read_through_members = target.dcs.is_read_through_members();
    let keys = readers.keys(prefix, target, waits).await;
    let urls = match &keys {
        Ok(keys) if keys.keys.is_empty() => BTreeMap::from_iter(own_url(target)),
        Ok(keys) => published_urls(keys, target, "api_url", target.own_api_url.as_ref()),
        Err(error @ (OnlineError::File { .. } | OnlineError::Settings(_))) => return Err(error.clone().into()),
        Err(_) if !target.saved.apis.is_empty() && target.named_member.is_none() => saved_api_urls(target),
        Err(error) => match &target.own_api_url {
            Some(url) => {
                api_urls_of_view(members, url, target).await.map_err(|member| match is_read_through_members {
                    true => CaptureError::NoMember { reason: member.to_string() },
                    false => CaptureError::NoAnswer { dcs: error.clone().into(), member: Some(member.to_string()) },
                })?
            }
            None => return Err(CaptureError::NoAnswer { dcs: error.clone().into(), member: None }),
        },
    };
    let is_withheld = urls.values().flatten().any(|url| members.http().withholds_certificate(url));
    let withheld = is_withheld.then(|| format!("members were queried without the client certificate; {WITHHELD}"));
    let has_keys_of_view = is_read_through_members && keys.is_ok();
    // Without keys a verdict rests on the members' views, so a live run needs them as much as a capture does.
    let needs_views = has_keys_of_view || keys.is_err();
    let scale = if needs_views && target.scale == Scale::Verdicts { Scale::Views } else { target.scale };
    // At once, so that a dead host costs one timeout.
    let (ids, pods) = (Vec::from_iter(urls.keys().cloned()), readers.pods.as_deref());
    let asking = members::ask_all(members, pods, urls, target.limits, scale, waits);
    let (mut asked, probed) = join(asking, probes::read(target, keys.as_ref().ok(), &ids, pods, waits)).await;
    if has_keys_of_view {
        keep_one_view(&mut asked);
    }
    Ok(Read { keys, asked, probed, withheld })
}

/// The member of the configuration, if its cluster is the selected one.
fn own_url(target: &Target) -> Option<(MemberId, Option<Address>)> {
    let name = target
        .probes
        .own_member
        .clone()
        .filter(|_| target.scope.is_some() && target.scope == target.probes.own_scope)?;
    Some((MemberId { cluster: target.cluster().base(), name }, Some(target.own_api_url.clone()?)))
}

/// Everything below this path is read.
fn prefix(target: &Target) -> String {
    let base = with_single_slashes(&format!("/{}/{}", target.namespace, target.scope.as_deref().unwrap_or_default()));
    if base.ends_with('/') { base } else { base + "/" }
}

/// Which of the keys that decide are others than before.
fn moved(target: &Target, before: &Keys, after: &Keys) -> Vec<String> {
    const DECISIVE: [&str; 3] = ["leader", "sync", "failover"];
    let decisive = |keys: &Keys| -> BTreeMap<String, Vec<u8>> {
        let keys = target.cluster_keys(keys).into_iter().filter(|key| DECISIVE.contains(&key.name));
        keys.map(|key| (key.stored.path.clone(), key.stored.value.clone())).collect()
    };
    let (before, after) = (decisive(before), decisive(after));
    let paths: std::collections::BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let moved = paths.into_iter().filter(|path| before.get(*path) != after.get(*path));
    moved.map(|path| format!("{path} changed while it was read")).collect()
}
