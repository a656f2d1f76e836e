//! The facts in a logged answer of a member's REST API.

use serde_json::Value;

use patrolint_formats::log::Stamp;
use patrolint_model::cluster::MemberRole;

/// What a member reports at its REST API.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reported {
    /// Its name, which releases before 3.2.0 leave out.
    pub name: Option<String>,
    /// Its cluster.
    pub scope: Option<String>,
    /// Its site, since 5.0.0.
    pub site: Option<String>,
    /// Its release of Patroni.
    pub version: Option<String>,
    /// Whether it runs as a primary.
    pub is_primary: bool,
    /// Whether it is a replica that has replayed a commit from after its own start. A primary that has just stepped down has not.
    pub(crate) is_lasting_replica: bool,
    /// Its timeline.
    pub timeline: Option<i64>,
    /// Whether it must not be promoted.
    pub nofailover: bool,
    /// Whether its watchdog does not work.
    pub watchdog_failed: bool,
}

impl Reported {
    pub(crate) fn read(body: &str) -> Option<Self> {
        // Old releases log the bytes as Python prints them.
        let mut documents = serde_json::Deserializer::from_str(body.trim_start_matches("b'")).into_iter::<Value>();
        let body = documents.next()?.ok()?;
        body.get("patroni").or_else(|| body.get("state"))?;
        let text = |route: &str| body.pointer(route).and_then(Value::as_str).map(str::to_owned);
        let int = |route: &str| body.pointer(route).and_then(Value::as_i64);
        let truth = |route: &str| body.pointer(route).and_then(Value::as_bool);
        let priority = int("/tags/failover_priority").is_some_and(|priority| priority <= 0);
        let time = |route: &str| Some(Stamp::read(&text(route)?)?.0.micros());
        let times = time("/postmaster_start_time").zip(time("/xlog/replayed_timestamp"));
        Some(Self {
            name: text("/patroni/name"),
            scope: text("/patroni/scope"),
            site: text("/site"),
            version: text("/patroni/version"),
            is_primary: text("/role").is_some_and(|role| MemberRole::named(&role).is_primary()),
            is_lasting_replica: times.is_some_and(|(started, replayed)| started < replayed),
            timeline: int("/timeline"),
            nofailover: truth("/tags/nofailover").unwrap_or(priority),
            watchdog_failed: truth("/watchdog_failed").unwrap_or(false),
        })
    }
}
