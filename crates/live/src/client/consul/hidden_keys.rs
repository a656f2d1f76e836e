//! Finds out whether Consul's ACLs hide keys.
//!
//! A recursive read leaves out what the token may not read, without an error. A read of one key is denied with 403, whether the
//! key exists or not. So the keys that are absent from the list are requested one by one.
//!
//! Source: Consul, agent/consul/kvs_endpoint.go, `KVS.List` and `KVS.Get`, 1.8.

use std::collections::BTreeSet;

use futures_util::{StreamExt as _, stream};
use serde_json::Value;

use crate::client::consul::{Consul, key_path};
use crate::client::http::Answer;
use crate::client::{OnlineError, StoredKey};

/// Set since Consul 1.11, but never for a request without a token.
const FILTERED: &str = "x-consul-results-filtered-by-acls";

/// Keys that every running cluster has.
const USUAL: [&str; 3] = ["leader", "config", "initialize"];
/// Keys that a healthy cluster may lack. `members/` is no key, but the rule for its prefix applies to it.
const OPTIONAL: [&str; 6] = ["members/", "sync", "failover", "status", "failsafe", "history"];

/// Enough for all keys of about 50 clusters. Of more clusters, the keys that matter most are requested.
const MAX_REQUESTS: usize = 256;
const REQUESTS_AT_ONCE: usize = 8;
const MAX_NAMED: usize = 3;

impl Consul {
    /// Why `keys`, the content of the answer `list`, may not be all keys below the prefix, and what to do.
    pub(super) async fn hidden_keys(&self, prefix: &str, keys: &[StoredKey], list: &Answer) -> Option<String> {
        let denied = tokio::time::timeout(self.limits.dcs / 2, self.denied(absent_keys(prefix, keys))).await;
        let grant = format!("grant key_prefix \"{}\" {{ policy = \"read\" }}", prefix.trim_start_matches('/'));
        let is_filtered = list.headers.get(FILTERED).is_some_and(|value| value == "true");
        match denied {
            Ok(Ok(denied)) if !denied.is_empty() => Some(match self.settings.token {
                Some(_) => format!("the token may not read {}; {grant}", names(&denied)),
                None => format!(
                    "Consul hides {} from requests without a token; set consul.token or CONSUL_HTTP_TOKEN",
                    names(&denied)
                ),
            }),
            _ if is_filtered => Some(format!("Consul left out keys that the token may not read; {grant}")),
            Ok(Ok(_)) => None,
            Ok(Err(error)) => Some(format!("it is unknown whether ACLs hide keys, because a request failed ({error})")),
            Err(_) => Some("it is unknown whether ACLs hide keys, because Consul did not answer in time".to_owned()),
        }
    }

    async fn denied(&self, paths: Vec<String>) -> Result<Vec<String>, OnlineError> {
        // Any server knows the ACLs, so this needs no leader.
        let request = async |path: String| (self.get(&key_path(&path), &["stale"]).await, path);
        let mut answers = std::pin::pin!(stream::iter(paths).map(request).buffered(REQUESTS_AT_ONCE));
        let mut denied = Vec::new();
        while let Some((answer, path)) = answers.next().await {
            match answer {
                Ok(_) => {}
                Err(OnlineError::Denied { .. }) => denied.push(path),
                Err(error) => return Err(error),
            }
        }
        Ok(denied)
    }
}

/// The paths that Patroni would read and that are not among the keys, the most important first.
fn absent_keys(prefix: &str, keys: &[StoredKey]) -> Vec<String> {
    let present: BTreeSet<&str> = keys.iter().map(|key| key.path.as_str()).collect();
    let clusters: BTreeSet<&str> = keys.iter().filter_map(|key| Some(split(&key.path)?.0)).collect();
    let in_each = |names: &'static [&str]| {
        let clusters = &clusters;
        names.iter().flat_map(move |name| clusters.iter().map(move |cluster| format!("{cluster}/{name}")))
    };
    // The prefix stands for clusters that are hidden altogether. Consul refuses to read the empty key.
    let whole = (prefix != "/").then(|| prefix.to_owned());
    let paths = whole.into_iter().chain(in_each(&USUAL)).chain(keys.iter().flat_map(named_members));
    let mut known = BTreeSet::new();
    let absent = paths.chain(in_each(&OPTIONAL)).filter(|path| !present.contains(path.as_str()));
    absent.filter(|path| known.insert(path.clone())).take(MAX_REQUESTS).collect()
}

/// The path of the cluster and the name of the key, if it is one of Patroni's.
fn split(path: &str) -> Option<(&str, &str)> {
    let (folder, name) = path.rsplit_once('/')?;
    match folder.rsplit_once('/') {
        Some((cluster, "members")) => Some((cluster, "members/")),
        Some((_, "optime")) => None,
        _ => (USUAL.contains(&name) || OPTIONAL.contains(&name)).then_some((folder, name)),
    }
}

/// The paths of the members that a key names.
fn named_members(key: &StoredKey) -> Vec<String> {
    let (Some((cluster, name)), Ok(text)) = (split(&key.path), std::str::from_utf8(&key.value)) else {
        return Vec::new();
    };
    let json = || serde_json::from_str::<Value>(text).unwrap_or_default();
    let members: Vec<String> = match name {
        "leader" => vec![text.to_owned()],
        "sync" => json()["sync_standby"].as_str().unwrap_or_default().split(',').map(str::to_owned).collect(),
        "failsafe" => json().as_object().into_iter().flatten().map(|(member, _)| member.clone()).collect(),
        // The slot of a member has an underscore for each dash in its name.
        "status" => {
            let status = json();
            let slots = status["retain_slots"].as_array().into_iter().flatten().filter_map(Value::as_str);
            slots.flat_map(|slot| [slot.replace('_', "-"), slot.to_owned()]).collect()
        }
        _ => Vec::new(),
    };
    let members = members.iter().map(|member| member.trim()).filter(|member| is_plain_name(member));
    members.map(|member| format!("{cluster}/members/{member}")).collect()
}

/// Whether a value may become part of a URL and of a message.
fn is_plain_name(name: &str) -> bool {
    const MAX_BYTES: usize = 253;
    name.len() <= MAX_BYTES
        && name.starts_with(char::is_alphanumeric)
        && name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter))
}

/// The first paths as Consul writes them, without those that an earlier one includes.
fn names(paths: &[String]) -> String {
    let is_included = |path: &String| paths.iter().any(|it| it.ends_with('/') && it != path && path.starts_with(it));
    let paths: Vec<&String> = paths.iter().filter(|path| !is_included(path)).collect();
    let named = paths.iter().take(MAX_NAMED).map(|path| match path.trim_start_matches('/') {
        folder if folder.ends_with('/') => format!("keys below {}", folder.escape_debug()),
        key => key.escape_debug().to_string(),
    });
    let named = named.collect::<Vec<_>>().join(", ");
    match paths.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(path: &str, value: &str) -> StoredKey {
        StoredKey { path: path.to_owned(), value: value.into(), revision: None, lease: None, ttl_seconds: None }
    }

    #[test]
    fn a_value_leads_to_no_path_outside_of_its_cluster() {
        assert_eq!(named_members(&key("/s/a/leader", "pg-1.example")), ["/s/a/members/pg-1.example"]);
        for value in ["", "..", "../../../agent/leave", "a/b", "a?b", "a\u{1b}b"] {
            assert!(named_members(&key("/s/a/leader", value)).is_empty(), "{value}");
        }
    }

    #[test]
    fn of_many_clusters_a_missing_leader_is_requested_first() {
        let keys = (0..1000).flat_map(|cluster| USUAL.map(|name| key(&format!("/s/{cluster}/{name}"), "")));
        let keys: Vec<StoredKey> = keys.filter(|key| key.path != "/s/999/leader").collect();
        let paths = absent_keys("/s/", &keys);
        assert_eq!(paths[..2], ["/s/", "/s/999/leader"]);
        assert_eq!(paths.len(), MAX_REQUESTS);
    }
}
