//! Finds a Patroni cluster among the pods of a namespace, and derives the section `kubernetes` of its configuration from them.
//!
//! Source: Crunchy's internal/patroni/config.go, and `get_dcs_config` in Spilo's configure_spilo.py.

use std::collections::BTreeMap;

use kube::api::ListParams;
use kube::config::Kubeconfig;
use serde_json::Value;

use crate::client::OnlineError;
use crate::client::kubernetes::{Answer, Kubernetes};
use crate::client::settings::{Kubernetes as Settings, Limits};

const CRUNCHY_SCOPE: &str = "postgres-operator.crunchydata.com/patroni";
const CRUNCHY_CLUSTER: &str = "postgres-operator.crunchydata.com/cluster";

const PODS_PER_PAGE: u32 = 250;

/// A cluster in the namespace.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Patroni's name for it.
    pub scope: String,
    /// Where its state is, and how its members are reached.
    pub settings: Settings,
    /// The operator's name for it.
    name: String,
}

/// The cluster with this name or scope, or else the only one. `access` has the namespace, and the context if the user named one.
///
/// # Errors
///
/// The API cannot be read, or there is not exactly one such cluster.
pub async fn find(access: &Settings, wanted: Option<&str>, limits: Limits) -> Result<Cluster, OnlineError> {
    let mut api = Kubernetes::new(access, limits);
    tokio::time::timeout(limits.dcs, api.find(wanted)).await.unwrap_or_else(|_| Err(api.timed_out()))
}

impl Kubernetes {
    /// The clusters of the namespace by scope. It can have thousands of other pods, so they are read page by page.
    async fn clusters(&self) -> Result<BTreeMap<String, Cluster>, OnlineError> {
        let (mut all, mut page) = (BTreeMap::new(), ListParams::default().limit(PODS_PER_PAGE));
        loop {
            let list: Value = serde_json::from_str(&self.select("pods", page.clone()).await?.text).unwrap_or_default();
            for pod in list["items"].as_array().into_iter().flatten() {
                let mut cluster = Cluster::of(pod, &self.settings, None);
                if cluster.is_none() && is_member(pod) {
                    cluster = self.scope_label(pod).await.and_then(|it| Cluster::of(pod, &self.settings, Some(it)));
                }
                all.extend(cluster.map(|cluster| (cluster.scope.clone(), cluster)));
            }
            match list["metadata"]["continue"].as_str().filter(|token| !token.is_empty()) {
                Some(token) => page = page.continue_token(token),
                None => return Ok(all),
            }
        }
    }

    /// The scope label of a member whose settings the pod does not show, as with `envFrom`. Patroni names an object `SCOPE-config`.
    async fn scope_label<'a>(&self, pod: &'a Value) -> Option<&'a str> {
        for (label, value) in pod["metadata"]["labels"].as_object()? {
            let (value, name) = value.as_str().map(|value| (value, format!("{value}-config")))?;
            let parameters =
                ListParams::default().labels(&format!("{label}={value}")).fields(&format!("metadata.name={name}"));
            for kind in ["configmaps", "endpoints"] {
                let found = self.select(kind, parameters.clone()).await;
                if found.is_ok_and(|list| items(&list).iter().any(|it| it["metadata"]["name"] == name)) {
                    return Some(label);
                }
            }
        }
        None
    }

    async fn find(&mut self, wanted: Option<&str>) -> Result<Cluster, OnlineError> {
        let mut all = self.clusters().await?;
        // Somebody can switch the current context while a plan is carried out, so its commands name this one.
        if self.settings.context.as_deref() == Some("") {
            self.settings.context = Some(Kubeconfig::read().ok().and_then(|it| it.current_context).unwrap_or_default());
        }

        all.values_mut().for_each(|cluster| cluster.settings.context.clone_from(&self.settings.context));
        let cluster = choose(&all, wanted, &self.settings.namespace).map_err(OnlineError::Settings)?;
        // A file in the pod can choose the other kind of object, and with the wrong kind the cluster would seem to have no leader.
        for use_endpoints in [cluster.settings.use_endpoints, !cluster.settings.use_endpoints] {
            self.settings = Settings { use_endpoints, ..cluster.settings.clone() };
            let objects =
                items(&self.list(if use_endpoints { "endpoints" } else { "configmaps" }, Some(&cluster.scope)).await?);
            let has_state = |it: &Value| {
                ["config", "initialize", "leader"].iter().any(|key| it["metadata"]["annotations"][key].is_string())
            };
            if objects.iter().any(has_state) {
                return Ok(Cluster { settings: self.settings.clone(), ..cluster.clone() });
            }
        }
        Err(OnlineError::Settings(format!(
            "no Endpoints or ConfigMap has the state of {}; if it has never started, pass the output of kubectl logs to diagnose, \
             and if it uses another DCS, name that with -c or --dcs",
            cluster.name
        )))
    }
}

fn is_member(pod: &Value) -> bool {
    pod["metadata"]["annotations"]["status"].as_str().is_some_and(|it| it.contains("conn_url"))
}

fn items(list: &Answer) -> Vec<Value> {
    let list: Value = serde_json::from_str(&list.text).unwrap_or_default();
    list["items"].as_array().cloned().unwrap_or_default()
}

fn choose<'a>(
    all: &'a BTreeMap<String, Cluster>,
    wanted: Option<&str>,
    namespace: &str,
) -> Result<&'a Cluster, String> {
    let names = Vec::from_iter(all.values().map(|cluster| cluster.name.as_str())).join(", ");
    match (wanted, all.values().next()) {
        (_, None) => {
            Err(format!("no pod in the namespace {namespace} runs Patroni; check the namespace and the context"))
        }
        (None, Some(only)) if all.len() == 1 => Ok(only),
        (None, _) => Err(format!("the namespace {namespace} has several clusters; select one with --scope: {names}")),
        (Some(wanted), _) => (all.get(wanted).or_else(|| all.values().find(|cluster| cluster.name == wanted)))
            .ok_or_else(|| format!("the namespace {namespace} has no cluster {wanted}, but it has {names}")),
    }
}

impl Cluster {
    /// `None` if the pod does not run Patroni.
    fn of(pod: &Value, access: &Settings, scope_label: Option<&str>) -> Option<Self> {
        let label = |name: &str| pod["metadata"]["labels"][name].as_str();
        let labels_named = |names: &[&str]| {
            Vec::from_iter(names.iter().filter_map(|name| Some(((*name).to_owned(), label(name)?.to_owned()))))
        };
        let containers = pod["spec"]["containers"].as_array()?;
        let configured = containers
            .iter()
            .find(|it| ["PATRONI_NAME", "PATRONI_SCOPE", "SCOPE"].iter().any(|name| entry(it, name).is_some()));
        let container = configured.or(containers.first())?;
        let variable = |name: &str| entry(container, name)?["value"].as_str().filter(|value| !value.is_empty());
        let setting = |name: &str| {
            variable(&format!("PATRONI_KUBERNETES_{name}")).or_else(|| variable(&format!("KUBERNETES_{name}")))
        };

        let (scope_label, labels, use_endpoints) = if label(CRUNCHY_SCOPE).is_some() {
            (CRUNCHY_SCOPE, labels_named(&[CRUNCHY_CLUSTER]), true)
        } else if is_member(pod) || setting("SCOPE_LABEL").is_some() {
            let is_spilo = variable("SCOPE").is_some();
            let labels = setting("LABELS").and_then(|text| serde_yaml::from_str::<BTreeMap<String, String>>(text).ok());
            (
                scope_label.or(setting("SCOPE_LABEL")).unwrap_or(if is_spilo { "version" } else { "cluster-name" }),
                labels.map_or_else(|| labels_named(&["application", "app"]), Vec::from_iter),
                setting("USE_ENDPOINTS")
                    .map_or(is_spilo && setting("USE_CONFIGMAPS").is_none(), |it| it.eq_ignore_ascii_case("true")),
            )
        } else {
            return None;
        };
        let roles = match label(CRUNCHY_SCOPE) {
            Some(_) => [Some("_crunchyrepl"); 2],
            None => [
                variable("PATRONI_REPLICATION_USERNAME").or(variable("PGUSER_STANDBY")),
                variable("PATRONI_REWIND_USERNAME").or(variable("PGUSER_SUPERUSER")),
            ],
        };
        let (scope, container) = (label(scope_label)?, Some(container["name"].as_str()?.to_owned()));
        Some(Self {
            scope: scope.to_owned(),
            name: label(CRUNCHY_CLUSTER).unwrap_or(scope).to_owned(),
            settings: Settings {
                labels,
                scope_label: scope_label.to_owned(),
                use_endpoints,
                container,
                roles: roles.map(|role| role.map(str::to_owned)),
                ..access.clone()
            },
        })
    }
}

/// A variable of a container.
fn entry<'a>(container: &'a Value, name: &str) -> Option<&'a Value> {
    container["env"].as_array()?.iter().find(|entry| entry["name"] == name)
}
