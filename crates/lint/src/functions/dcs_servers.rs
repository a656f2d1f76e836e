//! The health of the DCS servers, of which some may have no vote, and some may not tell.

use patrolint_formats::dcs_server::DcsServer;

use crate::facts::Subject;
use crate::facts::missing::MissingFact;
use crate::functions::Hit;
use crate::functions::Hits;

/// etcd's quota unless `--quota-backend-bytes` is set.
const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;

/// One hit with `voters`, the number of servers that have a vote.
pub(crate) fn dcs_voters(subject: &Subject<'_>) -> Hits {
    Ok(vec![Hit::default().with("voters", voters(servers(subject)).count())])
}

/// One hit for the page's condition, with `voters`, `failed_voters` and `is_majority_lost`. A server whose health is unknown
/// is reported as not checked, beside any finding about the others.
pub(crate) fn dcs_server_health(subject: &Subject<'_>) -> Hits {
    let servers = servers(subject);
    let (all, failed) = (voters(servers).count(), voters(servers).filter(|server| server.error.is_some()).count());
    // If only proxies are known, the DCS is out of reach once all of them have failed.
    let is_lost = if all == 0 { servers.iter().all(|server| server.error.is_some()) } else { failed * 2 >= all };
    let counts = Hit::default().with("voters", all).with("failed_voters", failed).with("is_majority_lost", is_lost);
    Ok([counts].into_iter().chain(not_checked(servers)).collect())
}

/// The `database_bytes` and `quota_bytes` of the server that is closest to its quota.
pub(crate) fn fullest_dcs_database(subject: &Subject<'_>) -> Hits {
    let servers = servers(subject);
    let sizes = servers.iter().filter_map(|server| Some((server.database_bytes?, server.quota_bytes)));
    let share = |(bytes, quota): &(u64, Option<u64>)| *bytes as f64 / quota.unwrap_or(DEFAULT_QUOTA_BYTES) as f64;
    let fullest = sizes.max_by(|one, other| share(one).total_cmp(&share(other)));
    let fullest = fullest.map(|(bytes, quota)| Hit::default().with("database_bytes", bytes).with("quota_bytes", quota));
    Ok(fullest.into_iter().chain(not_checked(servers)).collect())
}

fn servers<'a>(subject: &Subject<'a>) -> &'a [DcsServer] {
    subject.scene.cluster.and_then(|cluster| cluster.dcs.as_ref()).map_or(&[], |dcs| &dcs.servers)
}

fn voters(servers: &[DcsServer]) -> impl Iterator<Item = &DcsServer> {
    servers.iter().filter(|server| !server.is_learner)
}

/// What is missing, once for each reason.
fn not_checked(servers: &[DcsServer]) -> Vec<Hit> {
    let mut unknown: Vec<(&str, &str)> = servers
        .iter()
        .filter(|server| server.error.is_none())
        .filter_map(|server| Some((server.not_checked.as_deref()?, server.endpoint.as_str())))
        .collect();
    unknown.sort_unstable();
    let lines = unknown.chunk_by(|one, other| one.0 == other.0).map(|same| {
        let endpoints: Vec<&str> = same.iter().map(|(_, endpoint)| *endpoint).collect();
        format!("no status of the DCS server at {}: {}", endpoints.join(", "), same[0].0)
    });
    lines.map(|missing| Hit { left_out: Some(MissingFact::other(missing)), ..Hit::default() }).collect()
}
