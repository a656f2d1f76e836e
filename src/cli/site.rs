//! The options that stay the same at a site. They decide where passwords go, so they come only from a file of the user or the system.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, Write};
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::json;

use crate::capture::{Picture, Target};
use crate::cli::Failure;
use crate::input::online::ssh;
use crate::input::{offline, text};

const FILE: &str = "patrolint/site.yml";
const MAX_BYTES: u64 = 1 << 20;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Site {
    #[serde(default)]
    clusters: BTreeMap<String, ClusterOptions>,
}

/// The options for one cluster. Those on the command line replace them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ClusterOptions {
    pub sql_trust: Vec<String>,
    pub client_dsn: OneOrMany,
    /// The absolute paths of HAProxy's configurations.
    pub proxies: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(untagged)]
pub(super) enum OneOrMany {
    #[default]
    None,
    One(String),
    Many(Vec<String>),
}

impl OneOrMany {
    pub(super) fn all(&self) -> &[String] {
        match self {
            Self::None => &[],
            Self::One(text) => std::slice::from_ref(text),
            Self::Many(texts) => texts,
        }
    }
}

/// The user's file, and then the system's. A relative path could lead into a repository.
fn paths() -> impl Iterator<Item = PathBuf> {
    let folder = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let of_user = folder("XDG_CONFIG_HOME").or_else(|| Some(folder("HOME")?.join(".config")));
    of_user.into_iter().chain([PathBuf::from("/etc")]).map(|folder| folder.join(FILE))
}

/// The options in the first file that has this cluster.
pub(super) fn options(scope: &str) -> Result<ClusterOptions, Failure> {
    // Under sudo, the home directory can be that of another user.
    for path in paths().filter(|path| path.exists()) {
        let failure = |reason: String| Failure::new(format!("cannot read {}: {reason}", path.display()));
        let bytes =
            offline::read_regular(&path.to_string_lossy(), MAX_BYTES).map_err(|it| failure(offline::reason(&it)))?;
        // The parser's message can quote a connection string.
        let site: Option<Site> = serde_yaml::from_str(&text::decode(&bytes).text).map_err(|error| {
            failure(format!("line {} is not valid", error.location().map_or(1, |it| it.line())))
                .with_help("below clusters, each cluster takes client_dsn, and the lists sql_trust and proxies")
        })?;
        let Some(options) = site.unwrap_or_default().clusters.remove(scope) else { continue };
        if options.proxies.iter().any(|path| !path.starts_with('/')) {
            return Err(failure("the paths under proxies must be absolute".to_owned()));
        }
        return Ok(options);
    }
    Ok(ClusterOptions::default())
}

/// Prints what to put into the file, if no host is trusted yet and a password was withheld.
pub(super) fn suggest(picture: &Picture, target: &Target) {
    let is_first_run = target.probes.sql.as_ref().is_some_and(|sql| sql.trusted_hosts.is_empty() && sql.has_withheld());
    let (true, Some(scope), Some(path)) = (is_first_run, &target.scope, paths().next()) else { return };
    let mut hosts =
        Vec::from_iter(picture.remote_members().into_iter().filter_map(|it| it.host).filter(|it| ssh::is_host(it)));
    hosts.dedup();
    let (path, scope, hosts) = (path.display(), json!(scope), json!(hosts));
    let _ = writeln!(
        io::stderr(),
        "If these are your database hosts, put this into {path}:\n\nclusters:\n  {scope}:\n    sql_trust: {hosts}\n"
    );
}
