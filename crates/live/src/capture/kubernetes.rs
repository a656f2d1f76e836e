//! Kubernetes as a DCS: the objects that its API lists, as the keys that the offline path makes of the same objects.

use std::collections::BTreeMap;
use std::net::IpAddr;

use jiff::Timestamp;

use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::dump::{DumpedKey, StoredValue};
use patrolint_formats::forms::kubernetes;
use patrolint_formats::forms::kubernetes::Layout;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;
use patrolint_model::syntax::tree::Node;

use crate::client::kubernetes::{Kubernetes as Api, Lists};
use crate::client::settings::{Kubernetes as Settings, Limits};
use crate::client::{DcsReader, Keys, OnlineError, Pending, StoredKey};

/// Reads the state of clusters from Kubernetes.
pub(crate) struct Kubernetes {
    settings: Settings,
    api: Api,
}

impl Kubernetes {
    /// Sends no request yet.
    pub fn new(settings: &Settings, limits: Limits) -> Self {
        Self { settings: settings.clone(), api: Api::new(settings, limits) }
    }
}

impl DcsReader for Kubernetes {
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        Box::pin(async move {
            let scope = prefix.trim_matches('/').strip_prefix(&self.settings.namespace).map(|it| it.trim_matches('/'));
            let lists = self.api.lists(scope.filter(|scope| !scope.is_empty())).await?;
            translate(&lists, &self.settings)
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(async move { vec![self.api.server().await] })
    }
}

fn translate(lists: &Lists, settings: &Settings) -> Result<Keys, OnlineError> {
    let malformed = |reason: String| OnlineError::of_server(lists.endpoint.clone(), reason);
    let documents = lists.texts.iter().map(|text| json::parse(NOWHERE, text)).collect::<Result<Vec<_>, _>>();
    let documents = documents.map_err(|_| malformed("its answer is not JSON: is it Kubernetes?".to_owned()))?;
    // The API splits a list only on request, and Patroni reads no second page either.
    if documents.iter().any(|list| kubernetes::next_page(list).is_some()) {
        return Err(malformed("it returns only a part of a list, although no limit was requested".to_owned()));
    }
    let (endpoint, revision) = (lists.endpoint.clone(), one_revision(&documents));
    let mut keys = Keys { endpoint, revision, voucher: lists.voucher, ..Keys::default() };
    let layout = Layout { scope_label: Some(&settings.scope_label), use_endpoints: Some(settings.use_endpoints) };
    let dump = match kubernetes::read_objects(&documents, layout) {
        Some(dump) => dump.map_err(|error| malformed(error.reason))?,
        None => return Ok(keys),
    };
    let pods = documents.iter().filter_map(|list| list.get("items")?.as_sequence()).flatten();
    let addresses: BTreeMap<&str, IpAddr> = pods
        .filter_map(|pod| {
            Some((pod.at(&["metadata", "name"])?.as_str()?, pod.at(&["status", "podIP"])?.as_str()?.parse().ok()?))
        })
        .collect();
    for (path, key) in dump.keys {
        let ttl_seconds = seconds_left(&key, lists.now);
        let StoredValue::Text(value) = key.value else { continue };
        if let Some(ttl) = ttl_seconds.filter(|ttl| *ttl < 0) {
            // It stays when the leader is gone. Members count it while they see it change, and have not for this long.
            keys.doubts.push(format!(
                "{value} has not renewed {path}, which ended {} s ago by the clock of the API server: if the clock of its node \
                 is right, no member counts it as the leader, and it is left out here",
                -ttl
            ));
            continue;
        }
        if let Some(owner) = key.owner {
            let operator = owner.operator.map(|operator| ("operator", operator.to_string()));
            keys.details
                .insert(path.clone(), operator.into_iter().chain(owner.set.map(|set| ("pod_set", set))).collect());
        }
        if let Some(ip) = path.rsplit_once("/members/").and_then(|(_, pod)| addresses.get(pod)) {
            keys.details.entry(path.clone()).or_default().push(("pod_ip", ip.to_string()));
        }
        let revision = key.revision;
        keys.keys.push(StoredKey { path, value: value.into_bytes(), revision, lease: None, ttl_seconds });
    }
    Ok(keys)
}

/// How long a leader's record counts from now on, in seconds.
fn seconds_left(key: &DumpedKey, now: f64) -> Option<i64> {
    let expiration: Timestamp = key.expiration.as_deref()?.parse().ok()?;
    Some((expiration.as_microsecond() as f64 / 1e6 - now).floor() as i64)
}

/// The revision of both lists, if nothing changed between them.
fn one_revision(lists: &[Node]) -> Option<u64> {
    let revision = |list: &Node| list.at(&["metadata", "resourceVersion"])?.as_str()?.parse().ok();
    let mut revisions = lists.iter().map(revision);
    let first = revisions.next()?;
    revisions.all(|revision| revision == first).then_some(first)?
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::address::Voucher;

    fn read(now: &str) -> Keys {
        let kinds = r#"{"apiVersion":"v1","kind":"EndpointsList","metadata":{"resourceVersion":"9"},"items":[
            {"metadata":{"name":"demo","namespace":"pg","labels":{"cluster-name":"demo"},"resourceVersion":"7",
             "annotations":{"leader":"demo-0","ttl":"30","renewTime":"2026-11-26T05:10:20.500000+00:00"}}}]}"#;
        let pods = r#"{"apiVersion":"v1","kind":"PodList","metadata":{"resourceVersion":"9"},"items":[]}"#;
        let settings = Settings {
            namespace: "pg".to_owned(),
            scope_label: "cluster-name".to_owned(),
            use_endpoints: true,
            ..Settings::default()
        };
        let now = now.parse::<Timestamp>().expect("a time").as_second() as f64;
        let texts = [pods.to_owned(), kinds.to_owned()];
        let voucher = Voucher::default();
        translate(&Lists { endpoint: "https://api".to_owned(), texts, now, voucher }, &settings).expect("well-formed")
    }

    #[test]
    fn a_leader_that_renews_its_record_counts() {
        let keys = read("2026-11-26T05:10:30Z");
        assert_eq!(
            keys.keys.iter().map(|key| (key.path.as_str(), key.ttl_seconds)).collect::<Vec<_>>(),
            [("/pg/demo/leader", Some(20))]
        );
        assert_eq!((keys.revision, keys.doubts.len()), (Some(9), 0));
    }

    #[test]
    fn a_leader_that_does_not_is_none_and_told_of() {
        let keys = read("2026-11-26T05:12:00Z");
        assert_eq!(keys.keys, []);
        assert!(
            keys.doubts[0].starts_with("demo-0 has not renewed /pg/demo/leader, which ended 70 s ago"),
            "{:?}",
            keys.doubts
        );
    }
}
