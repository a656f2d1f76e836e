//! The probe of this machine, for the member whose configuration is given.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use patrolint_formats::input::files;
use patrolint_model::config::effective::{Environment, Layer, Origin, Section, Setting};
use patrolint_model::probe::{Probe, ProbeLayer};
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::capture::backups;
use crate::client::deadline::Deadline;
use crate::client::discovery;
pub use crate::host::HostOptions;
use crate::host::is_own_address;
use crate::host::node::{NodeSettings, Postmaster, read_text};
use crate::host::process::{PatroniProcess, Process};
use crate::{connection, host};

/// A data directory that does not answer within this time is on a mount that hangs.
const MOUNT_TIMEOUT: Duration = Duration::from_secs(1);

/// A member's machine, which is read while the servers are asked.
#[derive(Clone, Debug)]
pub struct OwnHost(Arc<OnceLock<(Probe, Vec<Probe>)>>);

impl OwnHost {
    /// Begins to read this machine.
    pub fn read(settings: &Section, options: HostOptions) -> Self {
        let (node, result) = (node_settings(settings), Arc::new(OnceLock::new()));
        let own_host = Self(Arc::clone(&result));
        thread::spawn(move || result.set(read(node, options)).ok());
        own_host
    }

    /// Waits for the probe of the machine, and for those of its backups.
    pub fn probes(&self) -> &(Probe, Vec<Probe>) {
        self.0.wait()
    }
}

/// Whether the configuration is that of a member on this machine, and not a copy of another machine's.
pub fn is_this_host(settings: &Section, deadline: Deadline) -> bool {
    let node = node_settings(settings);
    let deadline = deadline.time_left().map_or(deadline, |_| Deadline::after(MOUNT_TIMEOUT));
    deadline.bound_blocking(|| runs_here(node)).unwrap_or(true)
}

fn runs_here(mut node: NodeSettings) -> bool {
    let running = running_members();
    node.patroni = own_patroni(&node, &running);
    let Some(data_dir) = node.data_dir() else { return false };
    if data_dir.metadata().is_err_and(|error| error.kind() != ErrorKind::PermissionDenied) {
        return false;
    }
    if node.patroni.is_some() {
        return true;
    }
    // The members of a cluster usually have the same data_dir, each on its own machine.
    let is_of_another = running.iter().any(|other| other.data_dir().as_ref() == Some(&data_dir));
    let mut addresses = ["postgresql.connect_address", "restapi.connect_address", "postgresql.listen"].into_iter();
    let address = addresses.find_map(|route| node.get(route));
    !is_of_another && (Postmaster::of(&data_dir).is_some() || address.is_some_and(is_own_address))
}

/// A Patroni on this machine whose configuration can be read.
pub(super) struct RunningPatroni {
    pub process: Process,
    /// Whether it is the member that was asked for.
    pub is_own: bool,
    /// Its `log.dir`.
    pub log_directory: Option<PathBuf>,
}

/// Those that run here, compared with the member of these settings.
pub(super) fn running_patronis(settings: &Section) -> Vec<RunningPatroni> {
    let node = node_settings(settings);
    let running = |other: NodeSettings| {
        let patroni = other.patroni.as_ref()?;
        let log_directory = other.get("log.dir").and_then(|path| patroni.resolve(path));
        Some(RunningPatroni { process: patroni.process, is_own: is_same_member(&node, &other), log_directory })
    };
    running_members().into_iter().filter_map(running).collect()
}

fn read(node: NodeSettings, options: HostOptions) -> (Probe, Vec<Probe>) {
    let mut node = NodeSettings { mark_key: options.mark_key, is_thorough: options.is_thorough, ..node };
    node.patroni = own_patroni(&node, &running_members());
    let mut completed = node.clone();
    let complete = move || {
        add_dynamic_settings(&mut completed);
        completed
    };
    // If the data directory hangs, the sections say so.
    let node = options.deadline.earlier_by(MOUNT_TIMEOUT).bound_blocking(complete).unwrap_or(node);
    let (scope, member) = (node.get("scope").map(str::to_owned), node.get("name").map(str::to_owned));
    let mut probe = Probe { scope, member, ..Probe::new(ProbeLayer::Host) };
    for (name, section) in host::read(node.clone(), options.deadline) {
        match section {
            Ok(value) => probe.add(name, value),
            Err(error) => probe.add_error(name, error.to_string()),
        }
    }
    let wants_backups = options.mark_key.is_some() || options.is_thorough;
    let backups = if wants_backups { backups::probes(&probe, node, options) } else { Vec::new() };
    (probe, backups)
}

/// What the local configuration sets. Defaults are left out, because the dynamic configuration may replace them.
fn node_settings(settings: &Section) -> NodeSettings {
    let is_local = |setting: &Setting| match &setting.origin {
        Origin::Written { layer, .. } => !matches!(layer, Layer::Dynamic | Layer::Bootstrap),
        Origin::Default => false,
        Origin::Computed(_) => true,
    };
    let mut node = NodeSettings::default();
    for (route, setting) in settings.leaves().into_iter().filter(|(_, setting)| is_local(setting)) {
        let text = match setting.content_value() {
            None | Some(Value::Null) => continue,
            Some(Value::Sequence(items)) => items.iter().map(|it| python::str(&it.value)).collect::<Vec<_>>().join(","),
            Some(value) => python::str(value),
        };
        let route = route.join(".");
        if let Some(parameter) = route.strip_prefix("postgresql.parameters.") {
            node.parameters.insert(parameter.to_owned(), text);
        } else if !text.is_empty() {
            node.values.insert(route, text);
        }
    }
    node
}

/// Adds callbacks and the like from the copy of the dynamic configuration that Patroni keeps in the data directory.
///
/// Source: patroni/config.py, `Config.save_cache` and `_safe_copy_dynamic_configuration`, 4.1.5.
fn add_dynamic_settings(node: &mut NodeSettings) {
    const LOCAL_ONLY: [&str; 6] = ["connect_address", "listen", "config_dir", "data_dir", "pgpass", "authentication"];
    let text = node.data_dir().and_then(|directory| read_text(directory.join("patroni.dynamic.json")).ok());
    let dynamic: serde_json::Value = text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
    for (name, value) in dynamic["postgresql"].as_object().into_iter().flatten() {
        let route = format!("postgresql.{name}");
        // A local section replaces the dynamic one as a whole.
        let is_local = node.values.keys().any(|known| *known == route || known.starts_with(&format!("{route}.")));
        if !is_local && name != "parameters" && !LOCAL_ONLY.contains(&name.as_str()) {
            flatten(route, value, &mut node.values);
        }
    }
}

fn flatten(route: String, value: &serde_json::Value, values: &mut BTreeMap<String, String>) {
    let text = match value {
        serde_json::Value::Object(entries) => {
            return entries.iter().for_each(|(name, value)| flatten(format!("{route}.{name}"), value, values));
        }
        serde_json::Value::Array(items) => items.iter().filter_map(|it| it.as_str()).collect::<Vec<_>>().join(","),
        value => value.as_str().unwrap_or_default().to_owned(),
    };
    if !text.is_empty() {
        values.insert(route, text);
    }
}

/// The settings of each Patroni that runs here, as its files are now.
fn running_members() -> Vec<NodeSettings> {
    let of_process = |patroni: PatroniProcess| {
        let found = discovery::of_process(&patroni)?;
        let files = found.path.as_deref().map(files::read_configuration).transpose().ok()?.unwrap_or_default();
        let environment = found.environment.map(|it| Environment::read(&mut SourceMap::default(), &it.name, &it.text));
        let settings = connection::settings(&files, environment.as_ref()).ok()?;
        Some(NodeSettings { patroni: Some(patroni), ..node_settings(&settings) })
    };
    PatroniProcess::all().into_iter().filter(|it| !it.process.is_in_container()).filter_map(of_process).collect()
}

fn own_patroni(node: &NodeSettings, running: &[NodeSettings]) -> Option<PatroniProcess> {
    running.iter().find(|other| is_same_member(node, other))?.patroni.clone()
}

fn is_same_member(node: &NodeSettings, running: &NodeSettings) -> bool {
    // A name that only the daemon's environment sets is not in the given configuration.
    let agrees = |route: &str| node.get(route).is_none_or(|own| running.get(route) == Some(own));
    ["scope", "name", "postgresql.data_dir"].into_iter().all(agrees)
}
