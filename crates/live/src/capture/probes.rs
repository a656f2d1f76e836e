//! The probes of a capture: PostgreSQL on each member, this host, and the client path.

use std::collections::BTreeMap;

use futures_util::future::{OptionFuture, join, join_all, join3};
use futures_util::{StreamExt as _, stream};
use serde_json::json;

use patrolint_formats::input::RawFile;
use patrolint_model::probe::{FailedLogin, LoginFailure, Probe, ProbeLayer, REMOVED_MEMBERS, REPLICA_LOGINS};

use crate::capture::client_address::ClientAddress;
use crate::capture::clusters::CapturedCluster;
use crate::capture::host::OwnHost;
use crate::capture::members::{Asked, MemberId, published_urls};
use crate::capture::proxy::Proxy;
use crate::capture::sql::{Peers, SqlTarget};
use crate::capture::waiting::Waits;
use crate::capture::{Picture, Target, file_name, former_members, hba_names};
use crate::client::Keys;
use crate::client::clock::Stopwatch;
use crate::client::pods::Pods;

/// What is read beside the DCS and the REST APIs.
#[derive(Clone, Debug, Default)]
pub struct ProbeTarget {
    /// PostgreSQL, if it is read.
    pub sql: Option<SqlTarget>,
    /// Whether a server that cannot be read is a failure of the capture.
    pub is_sql_required: bool,
    /// The clients' addresses that are tried.
    pub clients: Vec<ClientAddress>,
    /// The proxies whose running state is read, and through which the clients' way is followed.
    pub proxies: Vec<Proxy>,
    /// The probes of the files that the site's options name.
    pub of_site: Vec<Probe>,
    /// This host, if it is a member's.
    pub own_host: Option<OwnHost>,
    /// The probes of the programs on that host.
    pub local: Vec<Probe>,
    /// The cluster of the configuration, to which the local probes belong.
    pub own_scope: Option<String>,
    /// The member of the configuration.
    pub own_member: Option<String>,
}

/// What PostgreSQL and the client path have answered.
pub(super) struct Probed {
    sql: BTreeMap<MemberId, Probe>,
    /// The probes of the own cluster that are about none of its members, each with a name for its file.
    others: Vec<(String, Probe)>,
}

/// Reads these members, those that have left, and the client path, all at once.
pub(super) async fn read(
    target: &Target,
    keys: Option<&Keys>,
    ids: &[MemberId],
    pods: Option<&dyn Pods>,
    waits: &Waits,
) -> Probed {
    let (wanted, clusters) = (&target.probes, target.clusters(keys, &[]));
    let is_own = |id: &MemberId| {
        let scope = clusters.get(&id.cluster).map(|it| &it.name.scope).or(target.scope.as_ref());
        scope.is_some() && scope == wanted.own_scope.as_ref()
    };
    let sql =
        OptionFuture::from(wanted.sql.as_ref().map(|sql| of_members(sql, target, keys, ids, pods, &is_own, waits)));
    let former = wanted.sql.as_ref().zip(keys).filter(|_| pods.is_none());
    let former = OptionFuture::from(former.map(|(sql, keys)| former_members::probes(sql, target, keys)));
    let (sql, former, mut others) = join3(sql, former, of_client_path(target, keys, waits)).await;
    others.extend(former.into_iter().flatten().map(|(name, probe)| (format!("{}-former", file_name(&name)), probe)));
    Probed { sql: sql.unwrap_or_default(), others }
}

/// Adds all probes to the picture.
pub(super) async fn add(
    target: &Target,
    clusters: &BTreeMap<String, CapturedCluster>,
    Probed { sql, others }: &Probed,
    asked: &[Asked],
    picture: &mut Picture,
    waits: &Waits,
) {
    let wanted = &target.probes;
    let is_own =
        |id: &MemberId| clusters.get(&id.cluster).is_some_and(|it| wanted.own_scope.as_ref() == Some(&it.name.scope));
    let mut add = |cluster: &str, path: String, probe: &Probe| {
        let Some(CapturedCluster { folder, .. }) = clusters.get(cluster) else { return };
        let (name, bytes) = (format!("{folder}/{path}.jsonl"), probe.to_lines().into_bytes());
        picture.files.push(RawFile { name, bytes, ..RawFile::default() });
    };
    for (id, probe) in sql {
        add(&id.cluster, format!("sql/{}", file_name(&id.name)), probe);
        if let Some(target) = wanted.sql.as_ref().filter(|_| is_own(id))
            && let Some(refusal) = target.refused_superuser(probe).await
        {
            add(&id.cluster, format!("tools/{}-superuser", file_name(&id.name)), &refusal);
        }
    }
    // Of a Citus cluster, the folder is that of the group with the own member.
    let own_member = wanted.own_member.as_deref().filter(|_| wanted.own_host.is_some());
    let ids = || asked.iter().map(|asked| &asked.id);
    let own = ids().filter(|id| is_own(id)).max_by_key(|id| Some(id.name.as_str()) == own_member);
    let member = file_name(own_member.unwrap_or("node"));
    // A cluster that is down has no member keys, and then only its hosts show anything.
    let of_scope = clusters.iter().filter(|(_, it)| wanted.own_scope.as_ref() == Some(&it.name.scope));
    let only_cluster = of_scope.clone().next().filter(|_| of_scope.count() == 1).map(|(cluster, _)| cluster);
    if let Some((cluster, host)) = own.map(|id| &id.cluster).or(only_cluster).zip(wanted.own_host.as_ref()) {
        let _wait = waits.begin("this host");
        let own_sql = own.and_then(|id| sql.get(id)).filter(|probe| probe.member.as_deref() == own_member);
        let names = own_sql.and_then(|probe| hba_names::probe(probe, target.limits.deadline));
        let (host, backups) = host.probes();
        add(cluster, format!("host/{member}"), host);
        for (number, probe) in (1..).zip(wanted.local.iter().chain(backups).chain(&names)) {
            add(cluster, format!("tools/{member}-{number}"), probe);
        }
    }
    if let Some((id, from)) = own.zip(own_member) {
        let tried = sql.iter().filter(|(other, probe)| {
            other.cluster == id.cluster && other.name != from && probe.field("logins", "from_member") == from
        });
        let results =
            tried.filter_map(|(other, probe)| Some((&other.name, probe.field("logins", "replication").get("result")?)));
        let results = BTreeMap::from_iter(results);
        if !results.is_empty() {
            let probe = Probe::of_tool(REPLICA_LOGINS, json!({"member": from, "results": results}));
            add(&id.cluster, format!("tools/{member}-logins"), &probe);
        }
    }
    if let Some(id) = own.or_else(|| ids().next()) {
        others.iter().for_each(|(name, probe)| add(&id.cluster, format!("tools/{name}"), probe));
    }
    let failures = sql.iter().filter(|_| wanted.is_sql_required);
    picture
        .failed_logins
        .extend(failures.filter_map(|(id, probe)| Some((id.name.clone(), probe.failed_login.clone()?.reason))));
}

/// The probes of the clients' address and of the proxies, and what `init` has noted, each with a name for its file.
pub(super) async fn of_client_path(target: &Target, keys: Option<&Keys>, waits: &Waits) -> Vec<(String, Probe)> {
    let ProbeTarget { sql, clients, proxies, of_site, .. } = &target.probes;
    let proxies = Vec::from_iter(BTreeMap::from_iter(proxies.iter().map(|proxy| (&proxy.file, proxy))).into_values());
    let logins = clients.iter().map(async |client| {
        let published =
            |keys| published_urls(keys, target, "conn_url", sql.as_ref().and_then(|it| it.published.as_ref()));
        client.probe(&proxies, &Vec::from_iter(keys.map(published).unwrap_or_default().into_values().flatten())).await
    });
    let states =
        proxies.iter().map(|proxy| proxy.state(clients.iter().find_map(|it| it.host_of(proxy)), target.limits));
    let (logins, states) =
        join(waits.during("the clients' logins", join_all(logins)), waits.during("HAProxy", join_all(states))).await;
    let of_proxies = states.into_iter().flatten().chain(of_site.iter().cloned()).enumerate();
    let of_proxies = of_proxies.map(|(index, probe)| (format!("proxy.{index}"), probe));
    let names = ["client-dsn".to_owned()].into_iter().chain((2..).map(|number| format!("client-dsn.{number}")));
    let removed = (!target.saved.removed.is_empty())
        .then(|| ("removed".to_owned(), Probe::of_tool(REMOVED_MEMBERS, json!({"names": target.saved.removed}))));
    of_proxies.chain(names.zip(logins)).chain(removed).collect()
}

async fn of_members(
    sql: &SqlTarget,
    target: &Target,
    keys: Option<&Keys>,
    ids: &[MemberId],
    pods: Option<&dyn Pods>,
    is_own: &dyn Fn(&MemberId) -> bool,
    waits: &Waits,
) -> BTreeMap<MemberId, Probe> {
    let published = |keys| published_urls(keys, target, "conn_url", sql.published.as_ref());
    let addresses = keys.map(published).unwrap_or_default();
    let leader_keys = keys.into_iter().flat_map(|keys| target.cluster_keys(keys)).filter(|key| key.name == "leader");
    let leaders: BTreeMap<&str, &str> =
        leader_keys.filter_map(|key| Some((key.base, str::from_utf8(&key.stored.value).ok()?))).collect();
    let mut names = BTreeMap::<&str, Vec<String>>::new();
    ids.iter().for_each(|id| names.entry(&id.cluster).or_default().push(id.name.clone()));
    // A member of another cluster can have the name of the own one.
    let elsewhere = sql.away_from_members();
    let (limits, watch) = (target.limits, Stopwatch::start());
    let read = async |(index, id): (usize, &MemberId)| {
        if limits.members <= index || limits.all_members().as_millis() <= u128::from(watch.milliseconds()) {
            let mut probe = Probe { member: Some(id.name.clone()), ..Probe::new(ProbeLayer::Sql) };
            probe.failed_login =
                Some(FailedLogin::new(LoginFailure::Other, "it was not read, because there are too many members"));
            return (id.clone(), probe);
        }
        let sql = if is_own(id) { sql } else { &elsewhere };
        let peers = Peers { leader: leaders.get(id.cluster.as_str()).copied(), names: &names[id.cluster.as_str()] };
        let _wait = waits.begin(format!("PostgreSQL on {}", id.name));
        let probe = match pods {
            Some(pods) => {
                let details = keys.and_then(|keys| keys.details.get(&format!("{}/members/{}", id.cluster, id.name)));
                let ip = details.into_iter().flatten().find(|(name, _)| *name == "pod_ip");
                sql.probe_pod(pods, id, ip.map(|(_, ip)| ip.as_str()), peers).await
            }
            None => sql.probe(id, addresses.get(id).and_then(Option::as_ref), peers).await,
        };
        (id.clone(), probe)
    };
    stream::iter(ids.iter().enumerate()).map(read).buffer_unordered(limits.members_at_once).collect().await
}
