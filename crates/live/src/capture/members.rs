//! The members to query, and their answers.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{join, join_all};
use futures_util::{StreamExt as _, stream};

use patrolint_formats::key_layout::ClusterName;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;
use patrolint_model::syntax::tree::Node;

use crate::capture::waiting::Waits;
use crate::capture::{Scale, Target};
use crate::client::address::{Address, Voucher};
use crate::client::clock::Stopwatch;
use crate::client::http::Answer;
use crate::client::pods::Pods;
use crate::client::rest_api::Members;
use crate::client::settings::Limits;
use crate::client::{Keys, OnlineError};

/// What verdicts need.
pub(crate) const STATUS: &str = "/patroni";
/// What shows the keys of the DCS, the most important first.
pub(crate) const VIEWS: [&str; 3] = ["/cluster", "/config", "/history"];
/// What else may help.
const MORE: [&str; 4] = ["/cluster", "/config", "/history", "/metrics"];

/// A cluster and the name of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MemberId {
    /// The path above the keys of its cluster.
    pub cluster: String,
    /// Name of the member.
    pub name: String,
}

/// What a member answered.
pub(crate) struct Asked {
    pub id: MemberId,
    /// Its `api_url`; `None`: its key has none.
    pub url: Option<Address>,
    /// The answers by path.
    pub answers: Vec<(&'static str, Result<Answer, OnlineError>)>,
}

impl Asked {
    pub fn answer(&self, path: &str) -> Option<&Answer> {
        self.answers.iter().find(|(asked, _)| *asked == path)?.1.as_ref().ok()
    }
}

/// The `api_url` or `conn_url` of every member that the DCS names; `own` is that of the configuration.
pub(crate) fn published_urls(
    keys: &Keys,
    target: &Target,
    field: &str,
    own: Option<&Address>,
) -> BTreeMap<MemberId, Option<Address>> {
    let mut urls = BTreeMap::new();
    for key in target.cluster_keys(keys) {
        let Some(name) = key.name.strip_prefix("members/") else { continue };
        let value = std::str::from_utf8(&key.stored.value).ok().and_then(|text| json::parse(NOWHERE, text).ok());
        let url = value.as_ref().and_then(|value| value.get(field)).and_then(Node::as_str);
        let id = MemberId { cluster: key.base.to_owned(), name: name.to_owned() };
        urls.insert(id, url.map(|url| Address::reported(url, keys.voucher, own.map_or(&[], std::slice::from_ref))));
    }
    urls
}

/// The `api_url` of every member that `init` has saved. The client certificate goes to the hosts that are trusted with passwords.
pub(crate) fn saved_api_urls(target: &Target) -> BTreeMap<MemberId, Option<Address>> {
    let trusted = target.probes.sql.as_ref().map_or(&[][..], |sql| &sql.trusted_hosts);
    let address = |url: &str| {
        let address = Address::reported(url, Voucher::default(), target.own_api_url.as_slice());
        let is_trusted = address.host_and_port().is_some_and(|(host, _)| trusted.iter().any(|it| it == host));
        if is_trusted { address.named_by_user() } else { address }
    };
    let id = |name: &String| MemberId { cluster: target.cluster().base(), name: name.clone() };
    target.saved.apis.iter().map(|(name, url)| (id(name), Some(address(url)))).collect()
}

/// The `api_url` of every member in a member's answer to `GET /cluster`.
pub(crate) async fn api_urls_of_view(
    members: &Members,
    own: &Address,
    target: &Target,
) -> Result<BTreeMap<MemberId, Option<Address>>, OnlineError> {
    // Patroni reads the DCS for `/cluster`: without it that answer is late, or the connection is closed.
    let (view, status) = join(members.get(own, Some("/cluster")), members.get(own, Some(STATUS))).await;
    let voucher = view.as_ref().map(|view| view.voucher).unwrap_or_default();
    let tree = view.ok().and_then(|view| json::parse(NOWHERE, std::str::from_utf8(&view.body).ok()?).ok());
    let text = |node: &Node, name: &str| node.get(name).and_then(Node::as_str).map(str::to_owned);
    let scope = target.scope.clone().or_else(|| text(tree.as_ref()?, "scope")).unwrap_or_default();
    let cluster = ClusterName { scope, ..target.cluster() }.base();
    let mut urls = BTreeMap::new();
    for member in tree.as_ref().and_then(|tree| tree.get("members")).and_then(Node::as_sequence).unwrap_or_default() {
        if let (Some(name), Some(url)) = (text(member, "name"), text(member, "api_url")) {
            let url = Address::reported(&url, voucher, std::slice::from_ref(own));
            urls.insert(MemberId { cluster: cluster.clone(), name }, Some(url));
        }
    }
    if urls.is_empty() {
        let answer = status?;
        let tree = std::str::from_utf8(&answer.body).ok().and_then(|text| json::parse(NOWHERE, text).ok());
        let name = tree.as_ref().and_then(|tree| tree.at(&["patroni", "name"])).and_then(Node::as_str);
        urls.insert(MemberId { cluster, name: name.unwrap_or("self").to_owned() }, Some(own.clone()));
    }
    Ok(urls)
}

/// Queries members, some at a time and as far as the limits allow; the others are in the result with the bound.
pub(crate) async fn ask_all(
    members: &Members,
    pods: Option<&dyn Pods>,
    urls: BTreeMap<MemberId, Option<Address>>,
    limits: Limits,
    scale: Scale,
    waits: &Waits,
) -> Vec<Asked> {
    let watch = Stopwatch::start();
    let bound = |index| match limits.all_members() {
        _ if limits.members <= index => Some(format!("{} members", limits.members)),
        _ if !limits.deadline.has_time_for(Duration::ZERO) => Some("the time of the whole run".to_owned()),
        time if time.as_millis() <= u128::from(watch.milliseconds()) => {
            Some(format!("{} s for all", time.as_secs_f64()))
        }
        _ => None,
    };
    let asked = stream::iter(urls.into_iter().enumerate()).map(async |(index, (id, url))| match bound(index) {
        Some(bound) => Asked { id, url, answers: vec![(STATUS, Err(OnlineError::Bound(bound)))] },
        None => waits.during(format!("Patroni on {}", id.name), ask(members, pods, id, url, scale)).await,
    });
    let done: Vec<Asked> = asked.buffered(limits.members_at_once).collect().await;
    // Later, because others would be waited for in vain meanwhile.
    done.into_iter().map(judged).collect()
}

/// Without the answers that are not from Patroni.
fn judged(Asked { id, url, answers }: Asked) -> Asked {
    let judged = |(path, answer): (&'static str, Result<Answer, OnlineError>)| match &url {
        Some(url) => (path, answer.and_then(|answer| of_patroni(path, url, answer))),
        None => (path, answer),
    };
    let answers = answers.into_iter().map(judged).collect();
    Asked { id, url, answers }
}

/// Queries a member, everything in parallel.
async fn ask(members: &Members, pods: Option<&dyn Pods>, id: MemberId, url: Option<Address>, scale: Scale) -> Asked {
    let Some(address) = &url else {
        let error = OnlineError::Settings("its member key in the DCS has no api_url".to_owned());
        return Asked { id, url, answers: vec![(STATUS, Err(error))] };
    };
    let more: &[&str] = match scale {
        Scale::Verdicts => &[],
        Scale::Views => &VIEWS,
        Scale::Everything => &MORE,
    };
    let paths = std::iter::once(STATUS).chain(more.iter().copied());
    let ask = async |path| match pods {
        Some(pods) => (path, pods.get(&id.name, address, path).await),
        // Its own URL unchanged, because Patroni uses that.
        None => (path, members.get(address, (path != STATUS).then_some(path)).await),
    };
    let answers = join_all(paths.map(ask)).await;
    Asked { id, url, answers }
}

/// An answer that is not Patroni's is none: to Patroni as well, such a member is not reachable.
///
/// Source: patroni/ha.py, `Ha.fetch_node_status` and `_MemberStatus.from_api_response`, 4.1.5.
fn of_patroni(path: &str, url: &Address, answer: Answer) -> Result<Answer, OnlineError> {
    let tree = std::str::from_utf8(&answer.body).ok().and_then(|text| json::parse(NOWHERE, text).ok());
    let is_patroni = match (path, &tree) {
        // Only this comes with other codes than that of success.
        (STATUS, Some(tree)) => tree.at(&["patroni", "version"]).or_else(|| tree.at(&["patroni", "scope"])).is_some(),
        _ if path != STATUS && answer.status != 200 => return Err(url.fails(format!("HTTP status {}", answer.status))),
        (path, tree) => path == "/metrics" || tree.is_some(),
    };
    match is_patroni {
        true => Ok(answer),
        false => Err(url.fails(format!("its answer with HTTP status {} is not from Patroni", answer.status))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client;
    use crate::client::settings::Tls;

    #[test]
    fn an_answer_that_is_not_of_patroni_is_none() {
        fn check(status: u16, path: &str, body: &str, expect: Result<(), &str>) {
            let voucher = Voucher::default();
            let answer = Answer { status, headers: Default::default(), body: body.into(), latency_ms: 0, voucher };
            let kept = of_patroni(path, &Address::configured("http://root:hunter2@pg1:8008/patroni"), answer);
            assert_eq!(kept.map(|_| ()).map_err(|error| error.to_string()), expect.map_err(str::to_owned), "{body}");
        }
        let refused = Err("http://pg1:8008: its answer with HTTP status 503 is not from Patroni");
        check(503, "/patroni", r#"{"state": "stopped", "patroni": {"version": "4.0.5", "scope": "demo"}}"#, Ok(()));
        check(503, "/patroni", r#"{"state": "running"}"#, refused);
        check(503, "/patroni", "[]", refused);
        check(503, "/patroni", "<html>hunter2</html>", refused);
        check(503, "/patroni", &"[".repeat(100_000), refused);
        check(200, "/config", "", Err("http://pg1:8008: its answer with HTTP status 200 is not from Patroni"));
        check(200, "/config", r#"{"ttl": 30}"#, Ok(()));
        check(200, "/metrics", "patroni_version 40005", Ok(()));
        for path in ["/config", "/metrics"] {
            check(502, path, r#"{"error": "hunter2"}"#, Err("http://pg1:8008: HTTP status 502"));
        }
    }

    #[test]
    fn members_beyond_a_bound_are_not_queried() {
        let check = |limits: Limits, expect: &[&str]| {
            let id = |name: &str| MemberId { cluster: "demo".to_owned(), name: name.to_owned() };
            let urls = BTreeMap::from([(id("pg1"), None), (id("pg2"), None)]);
            let members = Members::new(&Tls::default(), limits).expect("the settings are sound");
            let asked = client::run(ask_all(&members, None, urls, limits, Scale::Verdicts, &Waits::default()))
                .expect("it runs");
            let reasons = asked.iter().filter_map(|asked| asked.answers[0].1.as_ref().err().map(ToString::to_string));
            assert_eq!(reasons.collect::<Vec<_>>(), expect);
        };
        let keyless = "its member key in the DCS has no api_url";
        check(Limits::default(), &[keyless, keyless]);
        check(
            Limits { members: 1, ..Limits::default() },
            &[keyless, "it was not read, because the limit is 1 members"],
        );
        let late = "it was not read, because the limit is 0 s for all";
        check(Limits { rest_api: Duration::ZERO, ..Limits::default() }, &[late, late]);
    }
}
