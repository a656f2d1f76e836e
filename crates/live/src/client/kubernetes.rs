//! Kubernetes' API, as Patroni's section `kubernetes` uses it: lists of objects, as they are.

pub mod discovery;
mod pods;

use std::cell::{Cell, RefCell};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use jiff::fmt::rfc2822;
use kube::api::ListParams;
use kube::client::{AuthError, Body};
use kube::config::{KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::core::Request;
use kube::{Client, Config};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::{Address, Voucher};
use crate::client::clock::Stopwatch;
use crate::client::settings::{Kubernetes as Settings, Limits};
use crate::client::{FailureKind, OnlineError, clock, server_words, tls};

/// The context of a kubeconfig if the configuration names none.
///
/// Source: patroni/dcs/kubernetes.py, `Kubernetes.__init__`, 4.1.5.
const CONTEXT: &str = "kind-kind";

/// The files of a pod's service account.
const POD_TOKEN: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";
const POD_AUTHORITIES: &str = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";

/// The shortest wait before a request is repeated.
const RETRY_WAIT: Duration = Duration::from_millis(500);

/// Status 403.
const FORBIDDEN: FailureKind = FailureKind::Reported("Forbidden");

const LOST_ETCD: &str = "the API server cannot use its etcd (see `kubectl get --raw /readyz`)";

/// Lists the objects of clusters.
pub(crate) struct Kubernetes {
    settings: Settings,
    limits: Limits,
    /// The API of the kubeconfig, and the client for it.
    server: RefCell<Option<Server>>,
    /// Held while the client is made, so that the credentials program runs only once.
    connecting: tokio::sync::Mutex<()>,
    /// The status with which the API asked to repeat the current request, which explains a timeout.
    postponed: Cell<Option<u16>>,
}

/// The API server, which the kubeconfig or the pod's environment names.
#[derive(Clone)]
struct Server {
    address: Address,
    voucher: Voucher,
    client: Client,
}

/// What the API answered.
#[derive(Clone, Debug)]
pub(crate) struct Lists {
    /// The address of the API.
    pub endpoint: String,
    /// JSON: the list of pods, and that of Endpoints or ConfigMaps, which was read first.
    pub texts: [String; 2],
    /// The API server's time, or ours if it does not report it, in seconds since 1970.
    pub now: f64,
    /// What the addresses in them are good for.
    pub voucher: Voucher,
}

/// An answer of the API server.
struct Answer {
    status: u16,
    text: String,
    now: Option<f64>,
}

impl Kubernetes {
    /// Sends no request yet.
    pub fn new(settings: &Settings, limits: Limits) -> Self {
        Self {
            settings: settings.clone(),
            limits,
            server: RefCell::default(),
            connecting: Default::default(),
            postponed: Cell::default(),
        }
    }

    /// The objects of a cluster; `None`: of every cluster in the namespace.
    ///
    /// The lists are read one after the other, each as a majority of the servers has it: no request reads both at once.
    ///
    /// # Errors
    ///
    /// No way leads to the API, it does not answer in time, or not to us.
    pub async fn lists(&self, scope: Option<&str>) -> Result<Lists, OnlineError> {
        let asked = async {
            let kind = if self.settings.use_endpoints { "endpoints" } else { "configmaps" };
            let kinds = self.list(kind, scope).await?;
            let pods = self.list("pods", scope).await?;
            let now = pods.now.or(kinds.now).unwrap_or_else(clock::now);
            let voucher = self.server.borrow().as_ref().map(|server| server.voucher).unwrap_or_default();
            Ok(Lists { endpoint: self.endpoint().to_string(), texts: [pods.text, kinds.text], now, voucher })
        };
        match tokio::time::timeout(self.limits.dcs, asked).await {
            Ok(answer) => answer,
            Err(_) => Err(self.timed_out()),
        }
    }

    fn timed_out(&self) -> OnlineError {
        let Some(address) = self.server.borrow().as_ref().map(|server| server.address.clone()) else {
            let reason = "the credentials program of the kubeconfig has not finished in time";
            return OnlineError::Settings(format!("{reason}; log in with kubectl first, or raise --dcs-timeout"));
        };
        match self.postponed.take() {
            // The API works, and Patroni has a share of it of its own.
            Some(429) => {
                address.denies("HTTP status 429: the API throttles this user; try again, or raise --dcs-timeout")
            }
            Some(status) => address.fails(format!("HTTP status {status}")),
            None => OnlineError::no_answer(&address, self.limits.dcs),
        }
    }

    /// The status that the API server reports; which of several servers it was is unknown.
    pub async fn server(&self) -> DcsServer {
        let asked = async {
            let watch = Stopwatch::start();
            let answer = self.get("/version".to_owned(), ListParams::default()).await?;
            let version: Value = serde_json::from_str(&answer.text).unwrap_or_default();
            let version = version["gitVersion"].as_str().and_then(server_words::version);
            Ok::<_, OnlineError>((version, watch.milliseconds()))
        };
        let server = |error| DcsServer { endpoint: self.endpoint().to_string(), error, ..DcsServer::default() };
        let deadline = Instant::now() + self.limits.dcs;
        let answering = match timeout_at(deadline, asked).await.unwrap_or_else(|_| Err(self.timed_out())) {
            Ok((version, latency_ms)) => DcsServer { version, latency_ms: Some(latency_ms), ..server(None) },
            // A refusal is an answer, and the version is all that it withholds.
            Err(OnlineError::Denied { .. }) => server(None),
            Err(OnlineError::Server { reason, .. }) => return server(Some(reason)),
            Err(error) => return server(Some(error.to_string())),
        };
        let has_lost_etcd = timeout_at(deadline, self.has_lost_etcd()).await.unwrap_or(false);
        DcsServer { error: has_lost_etcd.then(|| LOST_ETCD.to_owned()), ..answering }
    }

    /// Whether the server reports that it cannot use its etcd. It still tells its version then, while lists hang, and Patroni's members
    /// go on seeing the old leader in their caches.
    ///
    /// Every user may read `/readyz`, which has a line for each check. Other checks fail on a sound server, too, while it shuts down.
    async fn has_lost_etcd(&self) -> bool {
        let answer = self.request("/readyz", &ListParams::default()).await;
        answer.is_ok_and(|answer| answer.text.lines().any(|check| check.starts_with("[-]etcd")))
    }

    /// Source: patroni/dcs/kubernetes.py, `ObjectCache._list` and `Kubernetes.__init__`, 4.1.5.
    async fn list(&self, kind: &str, scope: Option<&str>) -> Result<Answer, OnlineError> {
        let labels = self.settings.labels.iter().filter(|(name, _)| *name != self.settings.scope_label);
        let mut selector: Vec<String> = labels.map(|(name, value)| format!("{name}={value}")).collect();
        selector.push(match scope {
            Some(scope) => format!("{}={scope}", self.settings.scope_label),
            None => self.settings.scope_label.clone(),
        });
        self.select(kind, ListParams::default().labels(&selector.join(","))).await
    }

    async fn select(&self, kind: &str, parameters: ListParams) -> Result<Answer, OnlineError> {
        let path = format!("/api/v1/namespaces/{}/{kind}", self.settings.namespace);
        let answer = self.get(path, parameters).await;
        answer.map_err(|error| match error {
            OnlineError::Denied { endpoint, reason, kind: FORBIDDEN } => {
                let namespace = &self.settings.namespace;
                let reason = format!(
                    "{reason} {kind} in the namespace {namespace}; grant it the verb list on {kind}, and check with `kubectl auth can-i list {kind} -n {namespace}`"
                );
                OnlineError::Denied { endpoint, reason, kind: FORBIDDEN }
            }
            error => error,
        })
    }

    async fn get(&self, path: String, parameters: ListParams) -> Result<Answer, OnlineError> {
        let answer = self.request(&path, &parameters).await?;
        let address = self.endpoint();
        match answer.status {
            200 => Ok(answer),
            401 => {
                Err(address
                    .denies("Unauthorized: the API does not accept the credentials of the kubeconfig or the pod"))
            }
            403 => Err(address.denies("its user may not list").because(FORBIDDEN)),
            status => Err(address.fails(match server_words::message(&answer.text) {
                Some(message) => format!("HTTP status {status}: {message}"),
                None => format!("HTTP status {status}"),
            })),
        }
    }

    /// The answer with whatever status, unless that asks for a repetition.
    async fn request(&self, path: &str, parameters: &ListParams) -> Result<Answer, OnlineError> {
        let Server { address, client, .. } = self.connect().await?;
        self.postponed.set(None);
        // The caller's timeout ends the repetitions.
        let answer = loop {
            let request = Request::new(path).list(parameters);
            let request = request.map_err(|error| OnlineError::Settings(format!("it cannot be requested: {error}")))?;
            tracing::debug!(target: "patrolint::input", "asking GET {address}{}", request.uri().path());
            let answer = client.send(request.map(Body::from)).await.map_err(|error| address.fails(words(&error)))?;
            let status = answer.status().as_u16();
            self.postponed.set([429, 503, 504].contains(&status).then_some(status));
            if self.postponed.get().is_none() {
                break answer;
            }
            let seconds = answer.headers().get("retry-after").and_then(|value| value.to_str().ok()?.parse().ok());
            let wait = Duration::from_secs(seconds.unwrap_or(0)).min(self.limits.dcs).max(RETRY_WAIT);
            tokio::time::sleep(wait).await;
        };
        let status = answer.status().as_u16();
        let date = answer.headers().get("date").and_then(|date| date.to_str().ok());
        let now = date.and_then(|date| Some(rfc2822::parse(date).ok()?.timestamp().as_second() as f64));
        let body = Limited::new(answer.into_body(), self.limits.dcs_bytes).collect().await;
        let body = body.map_err(|error| match error.is::<LengthLimitError>() {
            true => address.fails(format!("its answer is larger than {} MiB", self.limits.dcs_bytes >> 20)),
            false => address.fails(words(error.as_ref())),
        })?;
        let text = String::from_utf8(body.to_bytes().into()).map_err(|_| address.fails("its answer is not UTF-8"))?;
        Ok(Answer { status, text, now })
    }

    async fn connect(&self) -> Result<Server, OnlineError> {
        let _turn = self.connecting.lock().await;
        if let Some(server) = self.server.borrow().as_ref() {
            return Ok(server.clone());
        }
        let mut config = self.config().await?;
        config.connect_timeout = Some(self.limits.dcs);
        config.read_timeout = Some(self.limits.dcs);
        // kubectl uses a proxy, and Patroni's client does not.
        config.proxy_url.take_if(|_| !self.settings.prefers_kubeconfig);
        config.accept_invalid_certs |= self.settings.insecure;
        // The client's own repetitions would hide why there is no answer.
        config.default_retry = false;
        // With OpenSSL, the client reads neither a file of authorities nor those of the system.
        if config.root_cert.is_none() {
            config.root_cert = Some(tls::authorities_in_der(config.root_cert_file.as_deref())?);
        }
        // It would also compare the certificate with an IPv6 address in its brackets.
        let ipv6 = config.cluster_url.host().and_then(|host| host.strip_prefix('[')?.strip_suffix(']'));
        config.tls_server_name = config.tls_server_name.take().or(ipv6.map(str::to_owned));
        let address = Address::configured(&config.cluster_url.to_string());
        let voucher = address.voucher(address.is_https() && !config.accept_invalid_certs);
        let client = client(config).await?;
        let server = Server { address, voucher, client };
        self.server.replace(Some(server.clone()));
        Ok(server)
    }

    /// The way that a pod is given, else the kubeconfig's.
    ///
    /// Source: patroni/dcs/kubernetes.py, `Kubernetes.__init__`, `K8sConfig.load_incluster_config` and `load_kube_config`, 4.1.5.
    async fn config(&self) -> Result<Config, OnlineError> {
        let not_as_pod = match as_pod(&self.settings) {
            Some(Ok(config)) => return Ok(config),
            Some(Err(reason)) => format!("; the pod's service account is not used, because {reason}"),
            None => String::new(),
        };
        let options =
            KubeConfigOptions { context: context(&self.settings).map(str::to_owned), ..KubeConfigOptions::default() };
        let unusable = |error: KubeconfigError| {
            let default = match &self.settings.context {
                None => format!(" (kubernetes.context is not set, so Patroni uses {CONTEXT})"),
                Some(_) => String::new(),
            };
            OnlineError::Settings(format!("the kubeconfig is unusable: {}{default}{not_as_pod}", words(&error)))
        };
        for path in kubeconfigs() {
            refuse_special(&path)?;
        }
        let kubeconfig = Kubeconfig::read().map_err(unusable)?;
        for path in named_files(&kubeconfig) {
            refuse_special(Path::new(path))?;
        }
        Config::from_custom_kubeconfig(kubeconfig, &options).await.map_err(unusable)
    }

    fn endpoint(&self) -> Address {
        let server = self.server.borrow();
        server.as_ref().map_or_else(|| Address::configured("kubernetes://api"), |server| server.address.clone())
    }
}

/// The context of the kubeconfig that is used; `None`: the current one, or the service account of a pod.
pub fn context(settings: &Settings) -> Option<&str> {
    let is_pod = matches!(as_pod(settings), Some(Ok(_)));
    Some(settings.context.as_deref().unwrap_or(CONTEXT)).filter(|context| !context.is_empty() && !is_pod)
}

/// The way of a pod's service account, or why it is of no use; `None`: this is no pod.
///
/// Source: patroni/dcs/kubernetes.py, `K8sConfig.load_incluster_config`, 4.1.5. Unlike kubectl, it needs no file `namespace`.
fn as_pod(settings: &Settings) -> Option<Result<Config, String>> {
    if settings.prefers_kubeconfig && kubeconfigs().iter().any(|path| path.exists()) {
        return None;
    }
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
    let authorities = settings.authorities.as_deref().filter(|path| !path.is_empty()).unwrap_or(POD_AUTHORITIES);
    for path in [authorities, POD_TOKEN] {
        match tls::read(path) {
            Ok(content) if content.is_empty() => return Some(Err(format!("{path} is empty"))),
            Ok(_) => {}
            Err(error) => return Some(Err(format!("patrolint {error}"))),
        }
    }
    let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
    let Ok(url) = format!("https://{host}:{port}").parse() else {
        return Some(Err("KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not an address".to_owned()));
    };
    let mut config = Config::new(url);
    config.root_cert_file = Some(authorities.into());
    config.auth_info.token_file = Some(POD_TOKEN.to_owned());
    Some(Ok(config))
}

/// Makes the client in a thread of its own, because that waits for the credentials program, which may never end.
async fn client(config: Config) -> Result<Client, OnlineError> {
    let unusable = |reason: String| OnlineError::Settings(format!("the kubeconfig is unusable: {reason}"));
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let runtime = tokio::runtime::Handle::current();
    let make = move || {
        let _context = runtime.enter();
        // Nobody listens after a timeout.
        drop(sender.send(Client::try_from(config).map_err(|error| words(&error))));
    };
    std::thread::Builder::new().spawn(make).map_err(|error| unusable(server_words::cause(&error)))?;
    receiver.await.map_err(|_| unusable("its credentials are unusable".to_owned()))?.map_err(unusable)
}

/// The kubeconfigs that the client reads.
fn kubeconfigs() -> Vec<PathBuf> {
    let named = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let named: Vec<PathBuf> = std::env::split_paths(&named).filter(|path| !path.as_os_str().is_empty()).collect();
    match named.is_empty() {
        true => std::env::home_dir().map(|home| home.join(".kube/config")).into_iter().collect(),
        false => named,
    }
}

/// The files that a kubeconfig names: certificates, keys and tokens.
fn named_files(kubeconfig: &Kubeconfig) -> Vec<&str> {
    let clusters =
        kubeconfig.clusters.iter().filter_map(|named| named.cluster.as_ref()?.certificate_authority.as_deref());
    let users = kubeconfig.auth_infos.iter().filter_map(|named| named.auth_info.as_ref());
    let of_users = users.flat_map(|user| [&user.client_certificate, &user.client_key, &user.token_file]);
    clusters.chain(of_users.filter_map(|path| path.as_deref())).collect()
}

/// Pipes, devices and huge files are refused before the client reads them; what is missing it reports itself.
fn refuse_special(path: &Path) -> Result<(), OnlineError> {
    let is_there = path.exists();
    if is_there { tls::read(&path.to_string_lossy()).map(|_| ()) } else { Ok(()) }
}

/// What is wrong, without what a kubeconfig holds or a program for credentials writes, which the errors show.
fn words(error: &(dyn Error + 'static)) -> String {
    let mut cause = Some(error);
    while let Some(error) = cause {
        if let Some(KubeconfigError::Parse(error)) = error.downcast_ref() {
            let text = error.to_string();
            let place = text.split(": ").find(|part| part.starts_with("line "));
            return format!("it cannot be parsed{}", place.map(|place| format!(", {place}")).unwrap_or_default());
        }
        match error.downcast_ref() {
            Some(AuthError::AuthExecRun { out, .. }) => {
                return format!("the credentials program fails ({})", out.status);
            }
            Some(AuthError::AuthExecStart(error)) => {
                return format!("the credentials program cannot be started: {}", server_words::cause(error));
            }
            Some(AuthError::ReadTokenFile(error, path)) => {
                return format!("cannot read {}: {}", path.display(), server_words::cause(error));
            }
            Some(_) => return "its credentials are unusable".to_owned(),
            None => cause = error.source(),
        }
    }
    server_words::cause(error)
}
