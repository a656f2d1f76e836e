//! Whether the `pg_hba` in `/config` accepts replication, if the input has no file of a node.

use patrolint_decision::access::{Access, Origin, Request, Target, access};
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::Record;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::operators::managed;
use crate::functions::security::hba::Lines;
use crate::functions::security::hba::reach::{member_address, streaming_members};
use crate::functions::{Hit, roles};

/// The members whose replication connections the list refuses, as `clients`; there are none if it refuses all other hosts and no
/// address is known.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.replace_pg_hba`, 2.0.0 to 4.1.5.
pub(crate) fn refused_by_stored_list(subject: &Subject<'_>) -> Hits {
    Ok(refusal(subject).into_iter().collect())
}

fn refusal(subject: &Subject<'_>) -> Option<Hit> {
    let scene = subject.scene;
    (scene.configurations.is_empty() && managed(subject).is_none()).then_some(())?;
    let section = subject.dynamic?.node.get("postgresql")?;
    section.at(&["parameters", "hba_file"]).is_none().then_some(())?;
    // The replicas stream from the leader.
    let key = roles::keys_of_leader(subject, "pg_hba").into_iter().find(|key| section.get(key).is_some())?;
    let list = section.as_mapping()?.entry(key)?;
    let lines = Lines::of(&list.value, "pg_hba", false, &scene.snapshot.sources).filter(|it| !it.text.is_open)?;
    let major = hba::reading_major(subject.postgres());
    let mut rules = Vec::new();
    for line in lines.text.lines(hba::dialect(major)) {
        let Ok(Record::Rule(rule)) = hba::read(&line, major) else { return None };
        (!lines.text.is_filled_in(&line.place)).then_some(())?;
        rules.push(rule);
    }
    let members = scene.member_names();
    // Patroni ignores an empty list, and a single member needs no replication.
    (!rules.is_empty() && members.len() != 1).then_some(())?;
    let refuses = |origin| {
        let request = Request { role: None, target: Target::Replication, origin, is_tls: None };
        !matches!(access(&rules, request), Access::Accepted | Access::Depends)
    };
    let addresses: Vec<_> = members.iter().filter_map(|name| Some((*name, member_address(scene, name)??))).collect();
    let refused = addresses.iter().filter(|(_, address)| refuses(Origin::Address(*address)));
    let (clients, networks): (Vec<String>, Vec<String>) = refused
        .map(|(name, address)| ((*name).to_owned(), format!("{address}/{}", if address.is_ipv4() { 32 } else { 128 })))
        .unzip();
    (!clients.is_empty() || addresses.is_empty() && refuses(Origin::AnotherHost)).then_some(())?;
    let streaming = streaming_members(scene);
    let is_streaming = |name: &String| streaming.contains(name.as_str());
    let is_contradicted = clients.iter().any(is_streaming) || clients.is_empty() && !streaming.is_empty();
    let hit = Hit::at(list.key.span, "").with("clients", clients).with("networks", networks);
    Some(hit.with("is_contradicted", is_contradicted).with("key", key))
}
