//! Reaching a cluster with only a kubeconfig.

use std::sync::{Arc, OnceLock};

use clap::Args;

use patrolint_live::client::settings::{Kubernetes, Limits};

use crate::cli::Failure;
#[cfg(feature = "kubernetes")]
use patrolint_live::client;
#[cfg(feature = "kubernetes")]
use patrolint_live::client::kubernetes::discovery;

/// Options of every command that can look at a live cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Live cluster")]
pub struct KubernetesOptions {
    /// Read the cluster in this Kubernetes namespace.
    ///
    /// This needs only a kubeconfig, because the members are reached through the API server. It implies --online.
    #[arg(short, long, value_name = "NAME", value_parser = namespace, conflicts_with_all = ["dcs", "member_url", "all_scopes", "grpc"])]
    pub namespace: Option<String>,

    /// Use this context of the kubeconfig instead of the current one
    #[arg(long, value_name = "NAME", requires = "namespace")]
    context: Option<String>,

    /// The scope and the settings of the cluster, once it was found.
    #[arg(skip)]
    found: Arc<OnceLock<(String, Kubernetes)>>,
}

/// It becomes a part of a URL.
fn namespace(text: &str) -> Result<String, &'static str> {
    let is_valid = !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    is_valid.then(|| text.to_owned()).ok_or("a namespace has only lower-case letters, digits and hyphens")
}

impl KubernetesOptions {
    /// The scope of the cluster that was read. It can differ from the name that the user gave.
    pub(super) fn scope(&self) -> Option<String> {
        Some(self.found.get()?.0.clone())
    }

    /// The context through which it was read.
    pub(super) fn context(&self) -> Option<String> {
        self.found.get()?.1.context.clone().filter(|name| !name.is_empty())
    }

    /// The scope and the settings of the cluster with this name, or of the only one.
    pub(super) fn find(
        &self,
        name: Option<&str>,
        insecure: bool,
        limits: Limits,
    ) -> Result<(String, Kubernetes), Failure> {
        if let Some(found) = self.found.get() {
            return Ok(found.clone());
        }
        let (namespace, context) =
            (self.namespace.clone().unwrap_or_default(), Some(self.context.clone().unwrap_or_default()));
        let found = discover(
            &Kubernetes { namespace, context, insecure, prefers_kubeconfig: true, ..Kubernetes::default() },
            name,
            limits,
        )?;
        Ok(self.found.get_or_init(|| found).clone())
    }
}

#[cfg(feature = "kubernetes")]
fn discover(access: &Kubernetes, name: Option<&str>, limits: Limits) -> Result<(String, Kubernetes), Failure> {
    let cluster = client::run(discovery::find(access, name, limits))??;
    Ok((cluster.scope, cluster.settings))
}

#[cfg(not(feature = "kubernetes"))]
fn discover(_: &Kubernetes, _: Option<&str>, _: Limits) -> Result<(String, Kubernetes), Failure> {
    Err(Failure::new("this build cannot read Kubernetes").with_help("build with --features kubernetes"))
}
