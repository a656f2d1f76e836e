//! What `init` saves of the members.

use std::collections::BTreeMap;

use serde_json::Value;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_live::capture::remote::RemoteMember;
use patrolint_model::syntax::shell::quoted;

use crate::cli::online_options::OnlineOptions;
use crate::cli::site::ClusterOptions;

/// Brings the saved members up to date. Returns those that it has just found to be removed.
pub(super) fn update(
    options: &mut ClusterOptions,
    online: &OnlineOptions,
    cluster: &ClusterSnapshot,
    members: &[RemoteMember],
    mut apis: BTreeMap<String, String>,
) -> Vec<String> {
    let present = Vec::from_iter(members.iter().filter(|member| !member.is_former));
    let is_present = |name: &String| present.iter().any(|member| member.name == *name);
    let mut removed = Vec::new();
    // While a cluster is down, the DCS lacks members that still belong to it.
    if !online.from_site || cluster.leader().is_some() {
        let absent = options.members.keys().filter(|name| online.from_site && !is_present(name));
        removed.extend(absent.filter(|name| is_retired(cluster, name)).cloned());
        options.members.clear();
    }
    options.removed.retain(|name| online.from_site && !is_present(name));
    options.removed.extend(removed.iter().cloned());
    for member in &present {
        let name = &member.name;
        options.members.insert(name.clone(), member.host.clone().unwrap_or_else(|| name.clone()));
        options.apis.extend(apis.remove_entry(name));
        options.patronictl.extend(patronictl(online, cluster, name).map(|command| (name.clone(), command)));
    }
    options.apis.retain(|name, _| options.members.contains_key(name));
    options.patronictl.retain(|name, _| online.through_members && options.members.contains_key(name));
    removed
}

/// Whether a member's host shows that its Patroni is stopped and would not start again. One that has crashed is still missed.
fn is_retired(cluster: &ClusterSnapshot, name: &str) -> bool {
    cluster.probes.hosts.get(name).is_some_and(|host| {
        host.field("processes", "has_patroni") == false && host.field("systemd", "starts_at_boot") != true
    })
}

/// The command that runs patronictl on a member's host, with the rights with which patrolint has read its configuration.
fn patronictl(online: &OnlineOptions, cluster: &ClusterSnapshot, name: &str) -> Option<String> {
    let words = cluster.probes.hosts.get(name)?.field("processes", "patronictl").as_array()?;
    let before_capture =
        Vec::from_iter(online.hosts.remote_command.split_whitespace().take_while(|word| *word != "capture"));
    let (_, sudo) = before_capture.split_last()?;
    let words = sudo.iter().map(|word| (*word).to_owned()).chain(words.iter().filter_map(Value::as_str).map(quoted));
    Some(Vec::from_iter(words).join(" "))
}
