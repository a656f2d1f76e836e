//! Which etcd on this host serves the cluster, and where it logs. A host can also run the etcd of other clusters and of Kubernetes.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::Path;

use reqwest::Url;
use serde_json::Value;

use crate::capture::log_places::{LogPlace, ProgramLogs, files_like, outputs_of, small_file, syslog};
use crate::client::journal::JournalQuery;
use crate::client::log_files::LogWriter;
use crate::client::settings::Dcs;
use crate::host::is_own_address;

/// Where etcd listens without any setting.
const DEFAULT_CLIENT_URL: &str = "http://localhost:2379";

/// Where the cluster's etcd on this host writes its log; `None`: the DCS is not etcd, or has no server here.
///
/// `listed` are the URLs of the servers as etcd itself lists them, if it has answered.
pub(crate) fn logs(dcs: &Dcs, listed: &[String]) -> Option<ProgramLogs> {
    let (Dcs::Etcd3(settings) | Dcs::Etcd2(settings)) = dcs else { return None };
    let configured = settings.endpoints.iter().filter_map(|endpoint| endpoint.url().cloned());
    let servers = local_servers(configured.collect(), listed);
    if servers.is_empty() {
        return None;
    }
    let (mut own, mut others, mut unidentified) = (Vec::new(), Vec::new(), Vec::new());
    for server in LogWriter::of_program("etcd").into_iter().filter_map(EtcdProcess::of) {
        match server.serves(&servers) {
            Some(true) => own.push(server),
            Some(false) => others.push(server),
            None => unidentified.push(server),
        }
    }
    // The settings of another user's process can be unreadable. It has to be ours if no other one can be.
    if own.is_empty() && unidentified.len() == 1 {
        own.append(&mut unidentified);
    }
    others.append(&mut unidentified);
    let usual = vec![
        LogPlace::Journal(JournalQuery::Units(vec!["etcd.service".to_owned()])),
        LogPlace::Files("/var/log/etcd".into(), "etcd".to_owned()),
        LogPlace::Files("/var/log".into(), "etcd.log".to_owned()),
    ];
    let groups = vec![own.iter().flat_map(EtcdProcess::log_places).collect(), usual, syslog("etcd")];
    Some(ProgramLogs::new(groups, others.iter().flat_map(EtcdProcess::log_places).collect()))
}

/// The addresses of those servers of the DCS that are on this host.
fn local_servers(configured: Vec<Url>, listed: &[String]) -> Vec<SocketAddr> {
    let on_this_host = |url: &Url| addresses(url).into_iter().filter(|it| is_own_address(&it.to_string()));
    let mut servers = Vec::from_iter(configured.iter().flat_map(on_this_host));
    // A server on another host can advertise localhost.
    let is_reached_here = !servers.is_empty();
    for url in listed.iter().filter_map(|url| Url::parse(url).ok()) {
        servers.extend(on_this_host(&url).filter(|address| is_reached_here || !address.ip().is_loopback()));
    }
    servers
}

fn addresses(url: &Url) -> Vec<SocketAddr> {
    let Some((host, port)) = url.host_str().zip(url.port_or_known_default()) else { return Vec::new() };
    (host.trim_matches(['[', ']']), port).to_socket_addrs().into_iter().flatten().collect()
}

/// A running server of etcd.
struct EtcdProcess {
    writer: LogWriter,
    settings: EtcdSettings,
}

/// Where a server has its settings from.
///
/// Source: etcd, server/etcdmain/config.go: with a configuration file, all flags and variables are ignored.
enum EtcdSettings {
    /// The content of its configuration file; `None`: it cannot be read.
    File(Option<Value>),
    /// Its command line, and its environment if that can be read.
    Flags(Vec<String>, Option<Vec<(String, String)>>),
}

impl EtcdProcess {
    /// `None`: it runs a subcommand, such as `gateway`.
    fn of(writer: LogWriter) -> Option<Self> {
        let arguments = writer.arguments_of("etcd")?.to_vec();
        if arguments.first().is_some_and(|first| !first.starts_with('-')) {
            return None;
        }
        let mut settings = EtcdSettings::Flags(arguments, writer.process.variables());
        if let Some(path) = settings.values("config-file").first() {
            let text = small_file(&writer.directory().unwrap_or_default().join(path));
            settings = EtcdSettings::File(text.and_then(|text| serde_yaml::from_str(&text).ok()));
        }
        Some(Self { writer, settings })
    }

    /// Whether it answers clients at one of these addresses; `None`: its settings cannot be read.
    fn serves(&self, servers: &[SocketAddr]) -> Option<bool> {
        let mut urls = self.settings.values("advertise-client-urls");
        // In a container, it listens on the addresses of another network.
        if !self.writer.process.is_in_container() {
            urls.extend(self.settings.values("listen-client-urls"));
        }
        if urls.is_empty() {
            if !self.settings.is_readable() {
                return None;
            }
            urls.push(DEFAULT_CLIENT_URL.to_owned());
        }
        let mut own = urls.iter().filter_map(|url| Url::parse(url).ok()).flat_map(|url| addresses(&url));
        Some(own.any(|own| servers.iter().any(|server| answers_at(own, *server))))
    }

    fn log_places(&self) -> Vec<LogPlace> {
        let files = self.settings.values("log-outputs").into_iter().filter(|output| output.starts_with('/'));
        outputs_of(&self.writer).chain(files.filter_map(|file| files_like(Path::new(&file)))).collect()
    }
}

fn answers_at(listening: SocketAddr, address: SocketAddr) -> bool {
    listening.port() == address.port() && (listening.ip().is_unspecified() || listening.ip() == address.ip())
}

impl EtcdSettings {
    fn is_readable(&self) -> bool {
        matches!(self, Self::File(Some(_)) | Self::Flags(_, Some(_)))
    }

    /// The items of a setting that can be a list.
    fn values(&self, name: &str) -> Vec<String> {
        let texts: Vec<&str> = match self {
            Self::File(document) => match document.as_ref().map(|document| &document[name]) {
                Some(Value::Array(items)) => items.iter().filter_map(Value::as_str).collect(),
                other => Vec::from_iter(other.and_then(Value::as_str)),
            },
            Self::Flags(arguments, variables) => {
                let variable = format!("ETCD_{}", name.to_uppercase().replace('-', "_"));
                let in_environment = variables.iter().flatten().find(|(known, _)| *known == variable);
                Vec::from_iter(flag(arguments, name).or(in_environment.map(|(_, value)| value.as_str())))
            }
        };
        let items = texts.into_iter().flat_map(|text| text.split(',')).map(str::trim);
        items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }
}

/// The value of a flag. Go takes one or two dashes, and the value after `=` or as the next argument.
fn flag<'a>(arguments: &'a [String], name: &str) -> Option<&'a str> {
    arguments.iter().enumerate().rev().find_map(|(index, argument)| {
        match argument.strip_prefix('-')?.trim_start_matches('-').strip_prefix(name)? {
            "" => arguments.get(index + 1).map(String::as_str),
            rest => rest.strip_prefix('='),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_comes_from_a_flag_a_variable_or_the_file() {
        let arguments = ["-name", "a", "--listen-client-urls=http://a:1, http://b:2"].map(str::to_owned).into();
        let variables = [("ETCD_NAME", "b"), ("ETCD_LOG_OUTPUTS", "/log")].map(|(name, it)| (name.into(), it.into()));
        let flags = EtcdSettings::Flags(arguments, Some(variables.into()));
        assert_eq!(flags.values("name"), ["a"]);
        assert_eq!(flags.values("listen-client-urls"), ["http://a:1", "http://b:2"]);
        assert_eq!(flags.values("log-outputs"), ["/log"]);
        let file = EtcdSettings::File(serde_yaml::from_str("log-outputs: [stderr, /log]").ok());
        assert_eq!(file.values("log-outputs"), ["stderr", "/log"]);
    }

    #[test]
    fn a_remote_server_that_advertises_localhost_is_not_on_this_host() {
        let url = |text| Url::parse(text).expect("it is a URL");
        let listed = ["http://127.0.0.1:2379".to_owned()];
        assert_eq!(local_servers(vec![url("http://192.0.2.11:2379")], &listed), []);
        assert_eq!(local_servers(vec![url("http://127.0.0.1:23790")], &listed).len(), 2);
    }
}
