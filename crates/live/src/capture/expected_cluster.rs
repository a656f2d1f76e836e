//! Checks that what was read is the cluster that the user means.

use serde_json::Value;

use crate::capture::members::{Asked, STATUS};
use crate::capture::{CaptureError, Target, prefix};
use crate::client::DcsReader;
use crate::client::rest_api::Members;

/// Judges an answer of the DCS without a single key of the cluster.
///
/// That is a state of the cluster, as in the middle of a restore, unless something shows that the name or the place is wrong.
/// Returns a warning if the DCS has other clusters.
///
/// # Errors
///
/// The cluster is somewhere else, or its name is probably mistyped.
pub(super) async fn check_empty_dcs(
    target: &Target,
    reader: &dyn DcsReader,
    asked: &[Asked],
) -> Result<Option<String>, CaptureError> {
    let namespace = target.namespace.clone();
    let Some(scope) = target.scope.clone() else { return Err(CaptureError::NoClusters { namespace }) };
    // A member that sees a leader uses other keys than those that were read.
    let is_elsewhere = asked.iter().filter_map(status).any(|status| status["cluster_unlocked"] != true);
    if target.expects_empty_dcs && !is_elsewhere {
        return Ok(None);
    }
    let all = Target { scope: None, ..target.clone() };
    let others = reader.keys(&prefix(&all)).await.map(|keys| all.scopes(&keys)).unwrap_or_default().join(", ");
    let is_configured = target.scope == target.probes.own_scope;
    match (is_elsewhere, others.is_empty()) {
        (false, true) => Ok(None),
        (false, false) if is_configured => {
            Ok(Some(format!("the DCS has no keys of {scope}, but it contains {others}")))
        }
        (true, true) => {
            let help = "select another one with --scope, or another namespace in the configuration".to_owned();
            Err(CaptureError::NoCluster { scope, namespace, help })
        }
        (_, false) => Err(CaptureError::NoCluster { scope, namespace, help: format!("it contains {others}") }),
    }
}

/// Asks the member of `--member-url` whether it belongs to the cluster whose keys were read. Returns a warning if it does not answer.
///
/// # Errors
///
/// It belongs to another cluster.
pub(super) async fn check_named_member(
    target: &Target,
    members: &Members,
    asked: &[Asked],
) -> Result<Option<String>, CaptureError> {
    let (Some(url), Some(scope)) = (&target.named_member, &target.scope) else { return Ok(None) };
    let named: Value = match members.get(url, Some(STATUS)).await {
        Ok(answer) => serde_json::from_slice(&answer.body).unwrap_or_default(),
        Err(error) => return Ok(Some(format!("--member-url was not used: {error}"))),
    };
    let (name, named_scope) = (&named["patroni"]["name"], named["patroni"]["scope"].as_str());
    // A clone has the same scope and the same names, but its servers were started at other times.
    let is_other_server = |status: Value| {
        let differs =
            |field: &str| status[field].is_string() && named[field].is_string() && status[field] != named[field];
        differs("database_system_identifier") || differs("postmaster_start_time")
    };
    let namesake = asked.iter().find(|asked| *name == asked.id.name.as_str() && asked.url.as_ref() != Some(url));
    let found = match named_scope {
        Some(other) if other != scope => format!("cluster {other}"),
        _ if namesake.and_then(status).is_some_and(is_other_server) => "another cluster of that name".to_owned(),
        _ => return Ok(None),
    };
    Err(CaptureError::OtherCluster { scope: scope.clone(), found })
}

fn status(asked: &Asked) -> Option<Value> {
    Some(serde_json::from_slice(&asked.answer(STATUS)?.body).unwrap_or_default())
}
