//! Reads which database hosts the host of a pgBackRest repository knows. It takes backups only from those.
//!
//! The login is the one that pgBackRest itself makes. Of the configuration there, only the names of these hosts leave that host.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::net::IpAddr;
use std::time::Duration;

use serde_json::{Value, json};

use patrolint_formats::input::child_process::ChildProcess;
use patrolint_model::syntax::shell::quoted;

use crate::client::ssh::{is_host, is_plain_name, shell_command};
use crate::host::archiver::Archiver;
use crate::host::is_own_ip;
use crate::host::pgbackrest::RepositoryHost;

const MAX_OUTPUT_BYTES: u64 = 64 << 10;

/// Prints `path` for each data directory of the stanza, and `host NAME ADDRESS...` for each of its hosts.
const SCRIPT: &str = r#"stanza=$1; shift
cat "$@" /etc/pgbackrest/conf.d/*.conf 2>/dev/null | tr -d ' \t\r' |
awk -F= -v stanza="$stanza" '/^\[/ { is_own = $0 == "[" stanza "]" || $0 == "[" stanza ":backup]" }
is_own && $1 ~ /^(pg|db)[0-9]*-path$/ { print "path" }
is_own && $1 ~ /^(pg|db)[0-9]*-host$/ { print "host", $2 }' |
while read -r kind name; do
    [ "$kind" = host ] || { echo path; continue; }
    real=$(ssh -G -- "$name" 2>/dev/null </dev/null | sed -n 's/^hostname //p')
    echo host "$name" $(getent ahosts "${real:-$name}" | cut -d' ' -f1)
done"#;

/// The hosts of the stanza, and whether this machine is among them. `None` if the configuration there could not be read.
pub(super) fn facts(archiver: &Archiver, stanza: &str, limit: Duration) -> Option<Value> {
    let RepositoryHost { host, user, port, configuration } = archiver.repository_host.as_ref()?;
    if !is_host(host) || !is_plain_name(user) || !is_plain_name(stanza) {
        return None;
    }
    let files =
        configuration.as_deref().map_or("/etc/pgbackrest/pgbackrest.conf /etc/pgbackrest.conf".to_owned(), quoted);
    let mut command = archiver.command("ssh");
    command.args(["-T", "-o", "BatchMode=yes", "-l", user]).args(port.map(|port| format!("-p{port}")));
    command.args(["--", host, &format!("{} sh {stanza} {files}", shell_command(SCRIPT))]);
    let mut process = ChildProcess::start(&mut command, limit).ok()?;
    let mut text = String::new();
    process.by_ref().take(MAX_OUTPUT_BYTES).read_to_string(&mut text).ok()?;
    if process.finish().code != Some(0) || text.lines().all(|line| line != "path") {
        return None;
    }
    let lines = text.lines().filter_map(|line| line.strip_prefix("host "));
    let hosts = Vec::from_iter(lines.map(|line| BTreeSet::from_iter(line.split(' ').filter(|word| is_host(word)))));
    let is_own = |word: &&str| word.parse::<IpAddr>().is_ok_and(|it| !it.is_loopback() && is_own_ip(it));
    Some(json!({"host": host, "knows_member": hosts.iter().flatten().any(is_own), "database_hosts": hosts}))
}
