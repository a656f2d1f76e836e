//! Puts into a member's `pg_hba.conf` the addresses that its host names match on that member's own host.

use std::net::Ipv4Addr;

use serde_json::{Map, Value, json};

use patrolint_model::probe::{HBA_NAMES, Probe};

use crate::snapshot::probes::Probes;

impl Probes {
    /// Completes the probes of the members whose hosts have resolved their names.
    pub(crate) fn resolve_hba_names(&mut self) {
        let resolved =
            |facts: &Value| Some((facts["member"].as_str()?.to_owned(), facts["names"].as_object()?.clone()));
        for (member, names) in Vec::from_iter(self.tools_of(HBA_NAMES).filter_map(resolved)) {
            let Some(probe) = self.sql.get_mut(&member) else { continue };
            for line in rows(probe, "access", "lines").into_iter().flatten() {
                if let Some(addresses) = line["address"].as_str().and_then(|name| names.get(name)) {
                    line["resolved"] = addresses.clone();
                }
            }
            if let Some(rules) = rows(probe, "hba", "rules") {
                *rules = rules.drain(..).flat_map(|rule| for_each_address(rule, &names)).collect();
            }
        }
    }
}

fn rows<'p>(probe: &'p mut Probe, section: &str, field: &str) -> Option<&'p mut Vec<Value>> {
    probe.sections.get_mut(section)?.get_mut(field)?.as_array_mut()
}

/// A rule with a host name stands for every address until it is replaced here.
fn for_each_address(rule: Value, names: &Map<String, Value>) -> Vec<Value> {
    let Some(addresses) = rule["network"].as_str().and_then(|name| names.get(name)?.as_array()) else {
        return vec![rule];
    };
    let with_address = |address: Ipv4Addr| {
        let mut rule = rule.clone();
        (rule["first"], rule["last"]) = (json!(address.octets()), json!(address.octets()));
        rule
    };
    addresses.iter().filter_map(|address| address.as_str()?.parse().ok()).map(with_address).collect()
}
