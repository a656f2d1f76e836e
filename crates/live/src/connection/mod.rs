//! The addresses of the DCS and the members' REST APIs in a configuration, as the daemon and patronictl read it.

pub mod connection_string;
pub mod consul_variables;
pub mod postgres_access;

use patrolint_formats::input::RawFile;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::Raised;
use patrolint_model::config::effective::{Environment, Given, Section, Setting, local, merged};
use patrolint_model::secrets;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::syntax::{python, yaml};
use patrolint_model::version::PatroniVersion;

use crate::client::address::{Address, Hidden};
use crate::client::settings::{Consul, Credentials, Dcs, Etcd, Kubernetes, Tls, ZooKeeper};

/// What a configuration contains about the connection to its cluster.
#[derive(Clone, Debug)]
pub struct Connection {
    /// Address and settings of the DCS.
    pub dcs: Dcs,
    /// `namespace` without slashes at the ends.
    pub namespace: String,
    /// `scope`
    pub scope: Option<String>,
    /// `citus.group`
    pub group: Option<u32>,
    /// TLS of the REST APIs.
    pub rest_api: Tls,
    /// URL of the own REST API, when the configuration is that of a node.
    pub own_api_url: Option<Address>,
}

impl Connection {
    /// Takes any certificate for good.
    pub fn trust_any(&mut self) {
        let tls = match &mut self.dcs {
            Dcs::Etcd3(etcd) | Dcs::Etcd2(etcd) => Some(&mut etcd.tls),
            Dcs::Consul(consul) => Some(&mut consul.tls),
            Dcs::ZooKeeper(zookeeper) => zookeeper.tls.as_mut(),
            Dcs::Raft(_) | Dcs::Exhibitor | Dcs::OnMembers => None,
            Dcs::Kubernetes(kubernetes) => {
                kubernetes.insecure = true;
                None
            }
        };
        tls.into_iter().chain([&mut self.rest_api]).for_each(|tls| tls.insecure = true);
    }
}

/// Why a configuration leads to no cluster: an error in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum ConnectionError {
    /// No section of a DCS.
    #[error("the configuration contains no DCS section")]
    #[diagnostic(help(
        "use a file with an etcd3, etcd, consul, zookeeper or kubernetes section, or name the DCS with --dcs"
    ))]
    NoDcs,
    /// A file that is no YAML to PyYAML.
    #[error("cannot understand {name}: {message}")]
    Unreadable {
        /// Name of the file.
        name: String,
        /// What is wrong.
        message: String,
    },
    /// Patroni does not start with it.
    #[error("Patroni does not start with this configuration: {0}")]
    Rejected(String),
    /// The section names no server.
    #[error("the section {0} of the configuration contains no server")]
    NoServer(&'static str),
    /// A setting that is of no use.
    #[error("{setting} is not a valid {expected}")]
    Odd {
        /// Route of the setting, such as `etcd3.hosts`.
        setting: String,
        /// What is needed.
        expected: &'static str,
    },
    /// A URL as patronictl takes it that is none.
    #[error("{0} is not a URL of a DCS")]
    #[diagnostic(help("for example etcd3://10.0.0.1:2379, consul://localhost:8500/service, zookeeper://zk1"))]
    Url(String),
}

/// Reads configuration files, one over the other, and the environment over them. The result has its secrets.
///
/// # Errors
///
/// A file is not what Patroni can read.
pub fn settings(files: &[RawFile], environment: Option<&Environment>) -> Result<Section, ConnectionError> {
    joined(files, environment, merged)
}

/// A file in which the lines at which YAML fails are aligned or left out. It tells where the logs of a member are that cannot start. It must not be used to
/// connect, because such a line can be the one that asks for TLS.
pub fn readable_part(file: &RawFile) -> RawFile {
    let mut text = String::from_utf8_lossy(&file.bytes).into_owned();
    let indent = |line: &str| line.len() - line.trim_start().len();
    while let Err(error) = yaml::parse(NOWHERE, &text) {
        let before = text.get(..error.span.start).unwrap_or(&text);
        // An error at the end of the text is that of its last line.
        let before = if text[before.len()..].trim().is_empty() { text.trim_end() } else { before };
        let start = before.rfind('\n').map_or(0, |at| at + 1);
        let end = text[start..].find('\n').map_or(text.len(), |at| start + at + 1);
        // Most mistakes are in the indentation, so the line first gets that of the one before.
        let previous = text[..start].lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        let aligned = " ".repeat(indent(previous)) + text[start..end].trim_start_matches([' ', '\t']);
        if start == end {
            break;
        }
        text.replace_range(start..end, if aligned == text[start..end] { "" } else { &aligned });
    }
    // Patroni fails on a section that has lost its only line.
    let mut lines: Vec<&str> = Vec::new();
    for line in text.lines().rev().filter(|line| !line.trim().is_empty()) {
        let has_content = |next: &&str| indent(line) < indent(next) || next.trim_start().starts_with('-');
        lines.extend((!line.trim_end().ends_with(':') || lines.last().is_some_and(has_content)).then_some(line));
    }
    lines.reverse();
    RawFile { bytes: lines.join("\n").into_bytes(), ..file.clone() }
}

/// The files and the environment as one document, with its secrets.
///
/// # Errors
///
/// Those of [`settings`].
pub fn one_document(files: &[RawFile], environment: Option<&Environment>) -> Result<String, ConnectionError> {
    // JSON is YAML.
    Ok(format!("{:#}\n", as_json(&joined(files, environment, local)?.value())))
}

fn as_json(value: &Value) -> serde_json::Value {
    match value {
        Value::Null => serde_json::Value::Null,
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => serde_json::Number::from_i128(*number).into(),
        Value::Float(number) => (*number).into(),
        Value::Sequence(items) => items.iter().map(|item| as_json(&item.value)).collect(),
        Value::Mapping(mapping) => {
            mapping.effective().map(|entry| (python::str(&entry.key.value), as_json(&entry.value.value))).collect()
        }
        Value::Secret(secret) => as_json(secret.expose()),
        Value::String(_) | Value::Timestamp(_) | Value::Binary(_) => python::exposed(value).into(),
    }
}

fn joined(
    files: &[RawFile],
    environment: Option<&Environment>,
    join: fn(&Given<'_>) -> Result<Section, Raised>,
) -> Result<Section, ConnectionError> {
    let mut documents = Vec::new();
    for file in files {
        let unreadable = |message: String| ConnectionError::Unreadable { name: file.name.clone(), message };
        let text = yaml::decode(NOWHERE, &file.bytes).map_err(|error| unreadable(error.message))?;
        // Secrets are not hidden here, because a server requires them; nothing of this tree is kept.
        documents.push(yaml::parse(NOWHERE, text).map_err(|error| unreadable(error.message))?);
    }
    let documents: Vec<&Node> = documents.iter().collect();
    let version = PatroniVersion::newest();
    match documents.is_empty() && environment.is_none() {
        true => Ok(Section::default()),
        false => join(&Given {
            files: (!documents.is_empty()).then_some(&documents),
            environment,
            dynamic: None,
            version,
            behaviours: Behaviours::of(version),
        })
        .map_err(|raised| ConnectionError::Rejected(raised.to_string())),
    }
}

/// The facts in the merged configuration.
///
/// Of several sections the one counts whose name comes first; a URL as patronictl's `--dcs-url` takes the place of all.
///
/// Source: patroni/dcs/__init__.py, `get_dcs` and `iter_dcs_classes`; patroni/ctl.py, `load_config`, 4.1.5.
///
/// # Errors
///
/// It leads nowhere.
pub fn connection(settings: &Section, dcs_url: Option<&str>) -> Result<Connection, ConnectionError> {
    let (dcs, namespace) = match dcs_url {
        Some(url) => dcs_of_url(url)?,
        None => (dcs(settings)?, None),
    };
    let namespace = match &dcs {
        Dcs::Kubernetes(kubernetes) => kubernetes.namespace.clone(),
        _ => namespace.or_else(|| text(settings, "namespace")).unwrap_or_else(|| "service".to_owned()),
    };
    Ok(Connection {
        dcs,
        namespace: namespace.trim_matches('/').to_owned(),
        scope: text(settings, "scope"),
        group: citus_group(settings),
        rest_api: rest_api(settings),
        own_api_url: own_api_url(settings),
    })
}

fn dcs(settings: &Section) -> Result<Dcs, ConnectionError> {
    let section = |name: &str| settings.get(name).and_then(Setting::section);
    Ok(if let Some(section) = section("consul") {
        Dcs::Consul(consul(section)?)
    } else if let Some(section) = section("etcd") {
        Dcs::Etcd2(etcd(section, "etcd")?)
    } else if let Some(section) = section("etcd3") {
        Dcs::Etcd3(etcd(section, "etcd3")?)
    } else if section("exhibitor").is_some() {
        Dcs::Exhibitor
    } else if let Some(section) = section("kubernetes") {
        Dcs::Kubernetes(kubernetes(section, settings)?)
    } else if let Some(section) = section("raft") {
        Dcs::Raft(raft_servers(section))
    } else if let Some(section) = section("zookeeper") {
        Dcs::ZooKeeper(zookeeper(section)?)
    } else {
        return Err(ConnectionError::NoDcs);
    })
}

/// A DCS as patronictl's `--dcs-url` names it, and the namespace if the URL contains one.
///
/// Source: patroni/ctl.py, `parse_dcs`, 4.1.5.
///
/// # Errors
///
/// It is no such URL.
fn dcs_of_url(url: &str) -> Result<(Dcs, Option<String>), ConnectionError> {
    let odd = || ConnectionError::Url(secrets::text_of(secrets::Content::Address, url));
    let (scheme, rest) = url.split_once("//").unwrap_or(("", url));
    let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
    let address = address.rsplit_once('@').map_or(address, |(_, address)| address);
    let (host, port) = match url_host_port(address) {
        Some((host, port)) => (host, port),
        None => return Err(odd()),
    };
    let host = if host.is_empty() { "localhost".to_owned() } else { host };
    let scheme = match (scheme, port) {
        ("", Some(2181)) => "zookeeper",
        ("", Some(8500)) => "consul",
        ("", _) => "etcd",
        (scheme, _) => scheme.strip_suffix(':').ok_or_else(odd)?,
    };
    let etcd =
        |protocol: &str| Etcd { endpoints: vec![server(protocol, &host, port.unwrap_or(2379))], ..Etcd::default() };
    let dcs = match scheme {
        "etcd" => Dcs::Etcd2(etcd("http")),
        "etcd3" => Dcs::Etcd3(etcd("http")),
        // Not an option of patronictl, but a common form of etcd's URL.
        "http" | "https" => Dcs::Etcd3(etcd(scheme)),
        "exhibitor" => Dcs::Exhibitor,
        "consul" => Dcs::Consul(Consul::at(server("http", &host, port.unwrap_or(8500)))),
        "zookeeper" => Dcs::ZooKeeper(ZooKeeper {
            hosts: vec![format!("{host}:{}", port.unwrap_or(2181))],
            ..ZooKeeper::default()
        }),
        _ => return Err(odd()),
    };
    Ok((dcs, Some(path.trim().trim_matches('/').to_owned()).filter(|path| !path.is_empty())))
}

/// Source: patroni/dcs/etcd.py, `AbstractEtcd.get_etcd_client`, 4.1.5.
fn etcd(section: &Section, name: &'static str) -> Result<Etcd, ConnectionError> {
    let mut etcd = Etcd {
        srv: text(section, "srv_domain").or_else(|| text(section, "discovery_srv")).or_else(|| text(section, "srv")),
        srv_suffix: text(section, "srv_suffix"),
        use_proxies: is_true(section, "use_proxies"),
        credentials: credentials(section),
        tls: Tls {
            authorities: text(section, "cacert").or_else(|| text(section, "ca_cert")),
            certificate: text(section, "cert"),
            key: text(section, "key"),
            ..Tls::default()
        },
        ..Etcd::default()
    };
    let protocol = text(section, "protocol").unwrap_or_else(|| "http".to_owned());
    let proxy = text(section, "proxy");
    if proxy.is_some() {
        (etcd.use_proxies, etcd.srv) = (true, None);
    }
    if let Some(url) = proxy.or_else(|| text(section, "url")) {
        let (endpoint, credentials) = url_parts(&url, 2379).ok_or_else(|| odd(name, "url", "URL"))?;
        // Those of the section are lost with it.
        (etcd.endpoints, etcd.credentials) = (vec![endpoint], credentials);
    } else if let Some(hosts) = section.get("hosts") {
        let default = port(section).unwrap_or(2379);
        for host in list(hosts) {
            let (host, port) = split_host_port(&host).ok_or_else(|| odd(name, "hosts", "list of host:port"))?;
            etcd.endpoints.push(server(&protocol, &host, port.unwrap_or(default)));
        }
    } else if let Some(host) = text(section, "host") {
        let (host, own) = split_host_port(&host).ok_or_else(|| odd(name, "host", "host:port"))?;
        etcd.endpoints.push(server(&protocol, &host, port(section).or(own).unwrap_or(2379)));
    }
    match etcd.endpoints.is_empty() && etcd.srv.is_none() {
        true => Err(ConnectionError::NoServer(name)),
        false => Ok(etcd),
    }
}

/// Source: patroni/dcs/consul.py, `Consul.__init__` and `HTTPClient.__init__`, 4.1.5: with `cacert`, `verify` has no effect.
fn consul(section: &Section) -> Result<Consul, ConnectionError> {
    let odd = |setting| odd("consul", setting, "address");
    let endpoint = if let Some(url) = text(section, "url") {
        url_parts(&url, 8500).ok_or_else(|| odd("url"))?.0
    } else {
        let host = text(section, "host").unwrap_or_else(|| "127.0.0.1:8500".to_owned());
        let (host, own) = split_host_port(&host).ok_or_else(|| odd("host"))?;
        let scheme = text(section, "scheme").unwrap_or_else(|| "http".to_owned());
        server(&scheme, &host, port(section).or(own).unwrap_or(8500))
    };
    let verify = section.get("verify").and_then(|setting| python::parse_bool(&setting.value()));
    let authorities = text(section, "cacert").or_else(|| text(section, "ca_cert"));
    Ok(Consul {
        token: text(section, "token").map(Hidden::new),
        datacenter: text(section, "dc"),
        consistency: text(section, "consistency").unwrap_or_else(|| "default".to_owned()),
        tls: Tls {
            insecure: verify == Some(false) && authorities.is_none(),
            authorities,
            certificate: text(section, "cert"),
            key: text(section, "key"),
            ..Tls::default()
        },
        ..Consul::at(endpoint)
    })
}

/// Source: patroni/dcs/zookeeper.py, `ZooKeeper.__init__`, 4.1.5.
fn zookeeper(section: &Section) -> Result<ZooKeeper, ConnectionError> {
    let hosts: Vec<String> = section.get("hosts").map(list).unwrap_or_default();
    if hosts.is_empty() {
        return Err(ConnectionError::NoServer("zookeeper"));
    }
    let verify = section.get("verify").is_none_or(Setting::is_truthy);
    let tls = section.get("use_ssl").is_some_and(Setting::is_truthy).then(|| Tls {
        authorities: text(section, "cacert"),
        certificate: text(section, "cert"),
        key: text(section, "key"),
        key_password: text(section, "key_password").map(Hidden::new),
        insecure: !verify,
        // kazoo checks no names. Without `cacert` that would let in every certificate from a public authority.
        any_name: text(section, "cacert").is_some(),
        ..Tls::default()
    });
    let auth = section.get("auth_data").and_then(Setting::section).into_iter().flat_map(Section::iter);
    let auth = auth.map(|(scheme, data)| (python::exposed(scheme), Hidden::new(python::exposed(&data.value()))));
    Ok(ZooKeeper { hosts, tls, auth: auth.collect() })
}

/// Source: patroni/dcs/kubernetes.py, `Kubernetes.__init__`, 4.1.5; the `namespace` at the top goes before that of the section.
fn kubernetes(section: &Section, settings: &Section) -> Result<Kubernetes, ConnectionError> {
    let labels = section.get("labels").and_then(Setting::section).into_iter().flat_map(Section::iter);
    let or = |name: &str, default: &str| text(section, name).unwrap_or_else(|| default.to_owned());
    let namespace = text(settings, "namespace").or_else(|| text(section, "namespace"));
    Ok(Kubernetes {
        namespace: namespace.filter(|namespace| !namespace.is_empty()).unwrap_or_else(|| "default".to_owned()),
        labels: labels.map(|(name, value)| (python::exposed(name), python::exposed(&value.value()))).collect(),
        scope_label: or("scope_label", "cluster-name"),
        use_endpoints: section.get("use_endpoints").is_some_and(Setting::is_truthy),
        // An empty one is the current one of the kubeconfig.
        context: section.get("context").map(Setting::value).and_then(|value| match value {
            Value::Null | Value::Sequence(_) | Value::Mapping(_) => None,
            value => Some(python::exposed(&value)),
        }),
        authorities: text(section, "cacert"),
        ..Kubernetes::default()
    })
}

/// Source: patroni/request.py, `PatroniRequest.reload_config`, 4.1.5: with an own certificate `insecure` spares the name
/// alone. Reading requires no user. Up to 3.0.4, the certificate, its key and its password each fall back to those of `restapi`.
fn rest_api(settings: &Section) -> Tls {
    let at = |section: &str, name: &str| settings.get(section).and_then(Setting::section).and_then(|it| text(it, name));
    let ctl = settings.get("ctl").and_then(Setting::section);
    let insecure = ctl.is_some_and(|ctl| is_true(ctl, "insecure"));
    let certificate = at("ctl", "certfile");
    // Since 3.1.0 a certificate without `ctl.keyfile` has its key in the same file, so the server's key is only for its own.
    let is_servers = certificate.is_none() || certificate == at("restapi", "certfile");
    let of_key = |name: &str| at("ctl", name).or_else(|| at("restapi", name).filter(|_| is_servers));
    Tls {
        authorities: at("ctl", "cacert").or_else(|| at("restapi", "cafile")),
        fallback_certificate: at("restapi", "certfile").filter(|_| certificate.is_none()),
        key: of_key("keyfile"),
        key_password: of_key("keyfile_password").map(Hidden::new),
        insecure: insecure && certificate.is_none(),
        any_name: insecure && certificate.is_some(),
        certificate,
        ..Tls::default()
    }
}

/// Source: patroni/api.py, `RestApiServer.__get_ssl_listen…` by way of `connection_string`, 4.1.5.
fn own_api_url(settings: &Section) -> Option<Address> {
    let section = settings.get("restapi").and_then(Setting::section)?;
    let address = text(section, "connect_address").or_else(|| text(section, "listen"))?;
    let protocol = if section.get("certfile").is_some_and(Setting::is_truthy) { "https" } else { "http" };
    let (host, port) = split_host_port(&address)?;
    (host != "0.0.0.0" && host != "::").then(|| server(protocol, &host, port.unwrap_or(8008)).at("/patroni"))
}

/// The REST API at a URL that the user names, if it is one of HTTP.
pub fn member_url(url: &str) -> Option<Address> {
    let address = Address::configured(url);
    matches!(address.url()?.scheme(), "http" | "https").then(|| address.at("/patroni"))
}

/// Source: patroni/dcs/raft.py, `KVStoreTTL.__init__`, 4.1.5: a node may list itself among its partners.
fn raft_servers(section: &Section) -> Vec<Address> {
    let written = ["self_addr", "partner_addrs"].into_iter().filter_map(|name| section.get(name)).flat_map(list);
    let written: std::collections::BTreeSet<String> = written.collect();
    written
        .iter()
        .filter_map(|it| split_host_port(it))
        .filter_map(|(host, port)| Some(server("tcp", &host, port?)))
        .collect()
}

fn citus_group(settings: &Section) -> Option<u32> {
    u32::try_from(python::int(&settings.get("citus")?.section()?.get("group")?.value())?).ok()
}

impl Consul {
    fn at(endpoint: Address) -> Self {
        Self { endpoint, token: None, datacenter: None, consistency: "default".to_owned(), tls: Tls::default() }
    }
}

fn odd(section: &str, name: &str, expected: &'static str) -> ConnectionError {
    ConnectionError::Odd { setting: format!("{section}.{name}"), expected }
}

fn credentials(section: &Section) -> Option<Credentials> {
    let (user, password) = (text(section, "username")?, text(section, "password")?);
    Some(Credentials { user, password: Hidden::new(password) })
}

/// A setting as text, if it counts as set.
pub fn text(section: &Section, name: &str) -> Option<String> {
    let value = section.get(name).filter(|setting| setting.is_truthy())?.value();
    match value {
        Value::Sequence(_) | Value::Mapping(_) => None,
        value => Some(python::exposed(&value)),
    }
}

pub(crate) fn is_true(section: &Section, name: &str) -> bool {
    section.get(name).is_some_and(|setting| match setting.as_str() {
        Some(_) => python::parse_bool(&setting.value()).unwrap_or(true),
        None => setting.is_truthy(),
    })
}

fn port(section: &Section) -> Option<u16> {
    section.get("port").and_then(|setting| python::int(&setting.value())).and_then(|port| u16::try_from(port).ok())
}

/// A list, or a string with commas.
fn list(setting: &Setting) -> Vec<String> {
    let texts: Vec<String> = match setting.value() {
        Value::Sequence(items) => items.iter().map(|item| python::exposed(&item.value)).collect(),
        value => python::exposed(&value).split(',').map(str::to_owned).collect(),
    };
    texts.iter().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()).collect()
}

/// Host, without brackets, and port, if it has one; `None`: the port is not a number.
///
/// Source: patroni/utils.py, `split_host_port`, 4.1.5.
pub(crate) fn split_host_port(address: &str) -> Option<(String, Option<u16>)> {
    match address.rsplit_once(':') {
        None => Some((address.to_owned(), None)),
        Some(("", "")) => Some((String::new(), None)),
        Some((host, port)) => Some((host.trim_matches(['[', ']']).to_owned(), Some(port.parse().ok()?))),
    }
}

/// The same in a URL, where Python's `urlparse` also accepts `[::1]` and `host:` without a port.
fn url_host_port(address: &str) -> Option<(String, Option<u16>)> {
    match address.strip_suffix([']', ':']) {
        Some(host) => Some((host.trim_matches(['[', ']']).to_owned(), None)),
        None => split_host_port(address),
    }
}

/// Source: patroni/utils.py, `uri`, 4.1.5.
fn uri(protocol: &str, host: &str, port: u16) -> String {
    if host.contains(':') { format!("{protocol}://[{host}]:{port}") } else { format!("{protocol}://{host}:{port}") }
}

pub(crate) fn server(protocol: &str, host: &str, port: u16) -> Address {
    Address::configured(&uri(protocol, host, port))
}

/// The URL without user and path, and the user.
fn url_parts(url: &str, default_port: u16) -> Option<(Address, Option<Credentials>)> {
    let (scheme, rest) = url.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?;
    let (user, address) = match authority.rsplit_once('@') {
        Some((user, address)) => (user.split_once(':'), address),
        None => (None, authority),
    };
    let (host, port) = url_host_port(address)?;
    let credentials =
        user.map(|(user, password)| Credentials { user: user.to_owned(), password: Hidden::new(password) });
    (!host.is_empty()).then(|| (server(scheme, &host.to_lowercase(), port.unwrap_or(default_port)), credentials))
}
