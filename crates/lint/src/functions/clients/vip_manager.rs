//! What vip-manager has to watch in this cluster.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::json;

use patrolint_evidence::snapshot::probes::Endpoint;
use patrolint_evidence::tools::{is_loopback, is_other_host, is_same_host};
use patrolint_formats::dump::DcsKind;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::clients::rest_endpoint::Passes;
use crate::functions::clients::{MemberAddress, fact, item, only};

#[derive(Deserialize)]
struct Configuration {
    key: String,
    dcs_type: String,
    endpoints: Vec<String>,
    value: Option<String>,
    #[serde(default)]
    discovered: bool,
    host_member: Option<String>,
}

/// One `item`, unless the file is about another group of Citus:
///
/// - `leader_key`, the key that Patroni writes;
/// - `value` and `dcs`, the trigger value and Patroni's DCS, each undefined if it is not known;
/// - `member_names`, also of members that are down, and `host_member`, the one on vip-manager's host if that is known;
/// - `listed_members`, the member whose REST API each endpoint is, or none;
/// - `passes`, who answers 200 if the key is a path of the REST API;
/// - `misses_endpoints`, whether every endpoint is known to be none of this cluster, and `known_endpoints`, those that are.
pub(crate) fn watch(subject: &Subject<'_>) -> Hits {
    let configuration: Configuration = fact(subject, "tool")?;
    let Some(cluster) = subject.scene.cluster else { return Ok(Vec::new()) };
    let watched_group = configuration.key.rsplit('/').nth(1).and_then(|group| group.parse::<u32>().ok());
    if cluster.group.is_some_and(|group| group != watched_group.unwrap_or(0)) {
        return Ok(Vec::new());
    }
    let group = cluster.group.map(|group| group.to_string()).unwrap_or_default();
    let parts = [cluster.namespace.as_str(), &cluster.scope, &group, "leader"];
    let leader_key: String = parts.iter().filter(|part| !part.is_empty()).flat_map(|part| ["/", part]).collect();

    let known: Vec<Endpoint> = if configuration.dcs_type == "patroni" {
        MemberAddress::all(subject)?.iter().filter_map(|member| cluster.api_endpoint(&member.name)).collect()
    } else {
        let servers = cluster.dcs.iter().flat_map(|dcs| &dcs.servers).map(|server| server.endpoint.as_str());
        let configured = cluster.configured.values().flat_map(|addresses| addresses.of_dcs());
        servers.chain(configured).filter_map(endpoint).collect()
    };
    let mut own: Vec<Endpoint> = configuration.endpoints.iter().filter_map(|url| endpoint(url)).collect();
    let member_at = |own: &Endpoint| {
        let is_there =
            |api: Endpoint| !is_loopback(&own.host) && is_same_host(&own.host, &api.host) && own.port == api.port;
        cluster.member_names().into_iter().find(|name| cluster.api_endpoint(name).is_some_and(is_there))
    };
    let listed_members: Vec<_> = own.iter().map(member_at).collect();
    if configuration.dcs_type == "patroni" {
        // vip-manager asks only the first.
        own.truncate(1);
    }
    let are_all_different = own.iter().all(|own| known.iter().all(|known| is_other_endpoint(own, known)));
    let urls: BTreeSet<String> = known.iter().map(url).collect();
    let mut names = cluster.member_names();
    names.extend(subject.scene.configurations.iter().filter_map(|file| file.node.as_deref()));
    let host_member =
        configuration.host_member.as_ref().or(only(cluster.probes.hosts.keys()).filter(|_| configuration.discovered));
    let mut facts = json!({
        "member_names": names.into_iter().collect::<BTreeSet<_>>(),
        "host_member": host_member,
        "listed_members": listed_members,
        "leader_key": leader_key,
        "passes": Passes::of("GET", &configuration.key, subject.scene.version()),
        "misses_endpoints": !own.is_empty() && !known.is_empty() && are_all_different,
        "known_endpoints": urls,
    });
    if let Some(value) = configuration.value {
        facts["value"] = value.into();
    }
    if let Some(dcs) = cluster.dcs.as_ref().filter(|dcs| dcs.kind != DcsKind::Unknown) {
        facts["dcs"] = dcs.kind.name().into();
    }
    Ok(vec![item(&facts)])
}

/// An address in Patroni's configuration need not have a scheme, which is then empty here.
fn endpoint(address: &str) -> Option<Endpoint> {
    let separator = if address.contains("://") { "" } else { "://" };
    Endpoint::of_url(&format!("{separator}{address}"), 2379)
}

fn url(endpoint: &Endpoint) -> String {
    let separator = if endpoint.scheme.is_empty() { "" } else { "://" };
    format!("{}{separator}{}:{}", endpoint.scheme, endpoint.host, endpoint.port)
}

fn is_other_endpoint(own: &Endpoint, known: &Endpoint) -> bool {
    let has_other_scheme = !known.scheme.is_empty() && own.scheme != known.scheme;
    let is_there = is_same_host(&own.host, &known.host);
    // A port of the loopback interface can be a gateway to any server.
    let may_be_gateway = is_loopback(&own.host) && !is_there;
    is_other_host(&own.host, &known.host) || !may_be_gateway && own.port != known.port || is_there && has_other_scheme
}
