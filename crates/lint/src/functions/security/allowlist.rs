//! Whether the allowlist of a node accepts the requests of failsafe mode.

use core::net::IpAddr;
use std::collections::BTreeMap;

use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::Tags;
use patrolint_model::network;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::facts::{Scene, Subject, bootstrap};
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::addresses::{advertised, host};

/// A member that can send `POST /failsafe`.
struct Sender {
    /// `None`: it is a host name, or unknown.
    address: Option<IpAddr>,
    can_lead: bool,
}

/// The other members whose `addresses` the allowlist of the node lacks, with their `names`, if failsafe mode is on.
///
/// Source: patroni/api.py, `RestApiHandler.do_POST_failsafe`, `RestApiServer.check_access` and `_build_allowlist`, 3.0.1 to 4.1.5.
pub(crate) fn refused_failsafe_senders(subject: &Subject<'_>) -> Hits {
    Ok(Vec::from_iter(refused(subject)))
}

fn refused(subject: &Subject<'_>) -> Option<Hit> {
    let file = subject.configuration?;
    let list = file.document.as_ref()?.at(&["restapi", "allowlist"])?;
    let source = subject.scene.snapshot.sources.get(list.span.source);
    if !is_failsafe_mode(subject) || source.is_filled_in(list.span.start, list.span.end) {
        return None;
    }
    // A host name can stand for any address.
    let networks: Vec<(&str, &str)> = list.as_sequence()?.iter().map(network_of).collect::<Option<_>>()?;
    let is_refused = |address: &String| !networks.iter().any(|(base, mask)| network::contains(base, mask, address));
    let own = file.node.as_deref()?;
    let all = subject.scene.failsafe_senders.get_or_init(|| {
        let can_lead = senders(subject.scene).into_iter().filter(|(_, sender)| sender.can_lead);
        can_lead.filter_map(|(name, sender)| Some((name, sender.address?.to_string()))).collect()
    });
    let refused = all.iter().filter(|(name, address)| name != own && is_refused(address));
    let (names, addresses): (Vec<String>, Vec<String>) = refused.cloned().unzip();
    let hit = (!networks.is_empty() && !names.is_empty()).then(|| Hit::at(list.span, ""))?;
    Some(hit.with("names", names).with("addresses", addresses))
}

/// Often only the file of the first node has `bootstrap.dcs`.
fn is_failsafe_mode(subject: &Subject<'_>) -> bool {
    let mut initial = subject.scene.configurations.iter().filter_map(|file| bootstrap(file)?.node.get("failsafe_mode"));
    match &subject.global {
        Some(global) => global.failsafe_mode,
        None => initial.any(|mode| python::parse_bool(&mode.value) == Some(true)),
    }
}

/// The address and the mask of an entry.
fn network_of(entry: &Node) -> Option<(&str, &str)> {
    let text = entry.as_str()?;
    let (base, mask) = text.split_once('/').unwrap_or((text, "128"));
    network::contains(base, mask, base).then_some((base, mask))
}

/// The members by name. A member key outranks `/failsafe`, which outranks the node's file.
fn senders(scene: &Scene<'_>) -> BTreeMap<String, Sender> {
    let mut senders = BTreeMap::new();
    for file in &scene.configurations {
        let (Some(name), Some(document)) = (&file.node, &file.document) else { continue };
        let is_known =
            |node: &Node| !scene.snapshot.sources.get(node.span.source).is_filled_in(node.span.start, node.span.end);
        let address = advertised(document, &["restapi", "connect_address"]).filter(|(node, _)| is_known(node));
        let tags = Tags::read(document.get("tags"), Behaviours::of(scene.version()));
        let can_lead = !tags.is_ok_and(|tags| tags.nofailover());
        senders.insert(name.clone(), Sender { address: address.and_then(|(_, it)| address_of(&it)), can_lead });
    }
    let listed = scene.key_json("failsafe").and_then(Node::as_mapping).into_iter().flat_map(|it| it.effective());
    for (name, url) in listed.filter_map(|entry| Some((entry.key.as_str()?, entry.value.as_str()?))) {
        senders.entry(name.to_owned()).or_insert(Sender { address: None, can_lead: true }).address = address_of(url);
    }
    for member in scene.model().into_iter().flat_map(|model| model.members.iter()) {
        let sender = senders.entry(member.name.clone()).or_insert(Sender { address: None, can_lead: true });
        // A table of patronictl shows only the address of PostgreSQL.
        let of_postgres =
            || address_of(scene.key_json(&format!("members/{}", member.name))?.get("conn_url")?.as_str()?);
        sender.address = member.api_url.as_deref().map_or_else(|| sender.address.or_else(of_postgres), address_of);
        sender.can_lead = scene.leader() == Some(&member.name) || !member.tags.as_ref().is_ok_and(Tags::nofailover);
    }
    senders
}

/// The IP address in a URL or in `host:port`, if other hosts see requests come from it.
fn address_of(text: &str) -> Option<IpAddr> {
    let server = text.split_once("://").map_or(text, |(_, rest)| rest).split('/').next()?;
    let address: IpAddr = host(server.rsplit('@').next()?).parse().ok()?;
    (!address.is_loopback() && !address.is_unspecified()).then_some(address)
}
