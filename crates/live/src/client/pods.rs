//! Members that are reached through the API server of Kubernetes, so that no route to their pods is needed.

use crate::client::address::Address;
use crate::client::http::Answer;
use crate::client::settings::{Dcs, Limits};
use crate::client::{OnlineError, Pending};

/// The pods of a cluster. [`OnlineError::Gateway`] means that the API server gave no access, which says nothing about the member.
pub trait Pods {
    /// `GET` of a path of the REST API that the pod has at this address.
    fn get<'a>(&'a self, pod: &'a str, api: &'a Address, path: &'a str) -> Pending<'a, Result<Answer, OnlineError>>;

    /// Runs a command in Patroni's container. Its input is never closed, so it has to end by itself.
    fn exec<'a>(
        &'a self,
        pod: &'a str,
        command: &'a [&'a str],
        input: &'a str,
    ) -> Pending<'a, Result<Output, OnlineError>>;

    /// What Patroni's container, or its predecessor, has printed in the last seconds.
    fn log<'a>(&'a self, pod: &'a str, seconds: i64, is_previous: bool) -> Pending<'a, Result<String, OnlineError>>;
}

/// The result of a command. It can hold secrets.
#[derive(Default)]
pub struct Output {
    /// What it printed.
    pub(crate) stdout: Vec<u8>,
    /// Its exit code, if it was started.
    pub(crate) code: Option<i32>,
}

/// `None` if the members are reached at their own addresses.
#[cfg_attr(not(feature = "kubernetes"), expect(unused_variables, reason = "this build reaches no pods"))]
pub fn of(dcs: &Dcs, limits: Limits) -> Option<Box<dyn Pods>> {
    #[cfg(feature = "kubernetes")]
    if let Dcs::Kubernetes(settings) = dcs
        && settings.container.is_some()
    {
        return Some(Box::new(super::kubernetes::Kubernetes::new(settings, limits)));
    }
    None
}
