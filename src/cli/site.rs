//! The options that stay the same at a site. They decide where passwords go, so they come only from a file of the user or the system.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use serde::{Deserialize, Serialize};
use serde_json::json;

use patrolint_formats::input;
use patrolint_formats::input::text;
use patrolint_live::capture::{Picture, Target};
use patrolint_live::client::address::without_login;
use patrolint_live::client::ssh;

use crate::cli::{Failure, files};

const FILE: &str = "patrolint/site.yml";
const MAX_BYTES: u64 = 1 << 20;

#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Site {
    #[serde(default)]
    clusters: BTreeMap<String, ClusterOptions>,
}

/// The options for one cluster. Those on the command line replace them.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ClusterOptions {
    pub sql_trust: Vec<String>,
    pub client_dsn: OneOrMany,
    /// The absolute paths of HAProxy's configurations.
    pub proxies: Vec<String>,
    /// The same for PgBouncer.
    pub poolers: Vec<String>,
    /// The options that `init` has tried, for the commands that have no input.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub init: Option<Vec<String>>,
    /// The host of each member that `init` has seen. The DCS forgets the members of a stopped cluster.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<String, String>,
    /// The REST API of each of them, which is asked if the DCS does not answer.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub apis: BTreeMap<String, String>,
    /// The command that runs patronictl on each of them, if this host has no configuration for it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub patronictl: BTreeMap<String, String>,
    /// The members that were taken out of the cluster on purpose.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<String>,
}

/// The options that say where a cluster is.
pub(super) const LOCATION_OPTIONS: [&str; 5] = ["config", "context", "dcs", "env-file", "namespace"];

/// Those options, each with its value in one spelling.
pub(super) type Location = BTreeSet<(String, String)>;

impl ClusterOptions {
    /// Where `init` has found the cluster.
    pub fn location(&self) -> Location {
        let options = self.init.iter().flatten().map(|word| split(word));
        options.filter(|(name, _)| LOCATION_OPTIONS.contains(name)).map(|(name, value)| located(name, value)).collect()
    }
}

/// An option as a part of a [`Location`].
pub(super) fn located(option: &str, value: &str) -> (String, String) {
    let value = match option {
        "config" | "env-file" => {
            Path::new(value).canonicalize().map_or_else(|_| value.to_owned(), |path| path.display().to_string())
        }
        "dcs" => without_login(value),
        _ => value.to_owned(),
    };
    (option.to_owned(), value)
}

/// The name and the value in `--name=value`.
pub(super) fn split(word: &str) -> (&str, &str) {
    let word = word.strip_prefix("--").unwrap_or(word);
    word.split_once('=').unwrap_or((word, ""))
}

#[derive(Default, Deserialize, Serialize)]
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

fn read(path: &Path) -> Result<Site, Failure> {
    // Under sudo, the home directory can be that of another user.
    if !path.exists() {
        return Ok(Site::default());
    }
    let failure = |reason: String| Failure::new(format!("cannot read {}: {reason}", path.display()));
    let bytes = input::files::read_regular(&path.to_string_lossy(), MAX_BYTES)
        .map_err(|it| failure(input::files::reason(&it)))?;
    // The parser's message can quote a connection string.
    let site: Option<Site> = serde_yaml::from_str(&text::decode(&bytes).text).map_err(|error| {
        failure(format!("line {} is not valid", error.location().map_or(1, |it| it.line())))
            .with_help("below clusters, each cluster takes client_dsn, members, apis, patronictl, and the lists sql_trust, proxies, poolers, removed and init")
    })?;
    Ok(site.unwrap_or_default())
}

/// The options in the first file that has this cluster.
pub(super) fn options(scope: &str) -> Result<ClusterOptions, Failure> {
    for path in paths() {
        let Some(options) = read(&path)?.clusters.remove(scope) else { continue };
        if options.proxies.iter().chain(&options.poolers).any(|path| !path.starts_with('/')) {
            let reason = "the paths under proxies and poolers must be absolute";
            return Err(Failure::new(format!("cannot read {}: {reason}", path.display())));
        }
        return Ok(options);
    }
    Ok(ClusterOptions::default())
}

/// Puts the options of a cluster into the user's file, and returns its path. The old file is kept beside it
/// if it was edited, or if it had another cluster of this name.
pub(super) fn save(scope: &str, options: ClusterOptions) -> Result<PathBuf, Failure> {
    let path = paths().next().unwrap_or_default();
    let failure =
        |error: io::Error| Failure::new(format!("cannot write {}: {}", path.display(), input::files::reason(&error)));
    let written = |site: &Site| serde_yaml::to_string(site).map_err(io::Error::other).map_err(failure);
    let mut site = read(&path)?;
    let earlier = site.clusters.get(scope).filter(|earlier| earlier.init.is_some());
    let has_moved = earlier.is_some_and(|earlier| earlier.location() != options.location());
    if let Ok(old) = fs::read(&path)
        && (has_moved || old != written(&site)?.as_bytes())
    {
        let copy = path.with_extension("yml.old");
        fs::copy(&path, &copy).map_err(failure)?;
        if has_moved {
            Failure::new(format!(
                "{scope} was set up with another address before; those options are now in {}",
                copy.display()
            ))
            .warn();
        }
    }
    site.clusters.insert(scope.to_owned(), options);
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path.with_file_name("")).map_err(failure)?;
    files::replace(&path.to_string_lossy(), written(&site)?.as_bytes()).map_err(failure)?;
    Ok(path)
}

/// The clusters that `init` has set up. Of two files that have a cluster, the first one counts.
pub(super) fn initialised_clusters() -> Result<BTreeMap<String, ClusterOptions>, Failure> {
    let mut clusters = BTreeMap::new();
    for path in paths() {
        for (scope, options) in read(&path)?.clusters {
            clusters.entry(scope).or_insert(options);
        }
    }
    clusters.retain(|_, options| options.init.is_some());
    Ok(clusters)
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
        "If these are your database hosts, run patrolint init, or put this into {path}:\n\nclusters:\n  {scope}:\n    sql_trust: {hosts}\n"
    );
}
