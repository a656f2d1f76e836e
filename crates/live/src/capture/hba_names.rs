//! Resolves the host names in a member's `pg_hba.conf` on that member's own host.
//!
//! PostgreSQL admits an address if its reverse lookup gives the name, and the name leads back to the address (`check_hostname` in
//! hba.c, 18). `getent` uses the same sources as the server, which a static program cannot load.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::process::Command;
use std::time::Duration;

use serde_json::json;

use patrolint_formats::input::child_process::ChildProcess;
use patrolint_model::probe::{HBA_NAMES, Probe};

use crate::client::deadline::Deadline;
use crate::client::ssh::is_plain_name;

/// How long all lookups together may take.
const TIMEOUT: Duration = Duration::from_secs(2);
const MAX_OUTPUT_BYTES: u64 = 64 << 10;

/// The addresses that each name matches. A name is left out if its lookup gave no answer, or if it is a suffix such as `.example.org`.
pub(super) fn probe(own_server: &Probe, deadline: Deadline) -> Option<Probe> {
    let lines = own_server.field("access", "lines").as_array()?.iter().filter(|line| line["netmask"].is_null());
    let is_name = |word: &&str| is_plain_name(word) && !["all", "samehost", "samenet"].contains(word);
    let names = BTreeSet::from_iter(lines.filter_map(|line| line["address"].as_str()).filter(is_name));
    let deadline = Deadline::after(deadline.cap(TIMEOUT));
    let in_time = names.into_iter().take_while(|_| deadline.has_time_for(Duration::ZERO));
    let resolved = BTreeMap::from_iter(in_time.filter_map(|name| Some((name, matched_addresses(name, deadline)?))));
    (!resolved.is_empty()).then(|| Probe::of_tool(HBA_NAMES, json!({"member": own_server.member, "names": resolved})))
}

fn matched_addresses(name: &str, deadline: Deadline) -> Option<Vec<String>> {
    let listing = getent("ahosts", name, deadline)?;
    let mut matched = Vec::new();
    for address in BTreeSet::from_iter(listing.lines().filter_map(|line| line.split_whitespace().next())) {
        let entry = getent("hosts", address, deadline)?;
        if entry.split_whitespace().nth(1).is_some_and(|own_name| own_name.eq_ignore_ascii_case(name)) {
            matched.push(address.to_owned());
        }
    }
    Some(matched)
}

/// The entries for a key. The exit code 2 means that there are none.
fn getent(database: &str, key: &str, deadline: Deadline) -> Option<String> {
    let mut process = ChildProcess::start(Command::new("getent").args([database, key]), deadline.cap(TIMEOUT)).ok()?;
    let mut text = String::new();
    process.by_ref().take(MAX_OUTPUT_BYTES).read_to_string(&mut text).ok()?;
    matches!(process.finish().code, Some(0 | 2)).then_some(text)
}
