//! What an answer can take for granted, and what the input leaves open about each of these.

use std::collections::BTreeMap;

use serde_json::Value;

use patrolint_logs::terms::FailedPromotion;
use patrolint_model::problem::Problem;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::snapshot::ClusterSnapshot;
use crate::snapshot::node::Given;
use crate::unknown_release;

/// Something on which only some answers rest.
#[derive(Clone, Debug)]
pub enum Premise {
    /// No incident goes on that the state does not show. An answer that reports such incidents does not need that.
    NoIncident,
    /// Every replica that is listed as running also streams.
    Streams,
    /// This member would become the primary if it were promoted.
    Promotion(String),
    /// A member starts again. What keeps one down can be in the configuration that all share.
    Restart,
    /// The leader gets writes done.
    Writes,
    /// The clients can log in.
    ClientLogin,
    /// The members run a major release that patrolint knows, or the user has said which release they behave like.
    KnownMajor,
}

impl ClusterSnapshot {
    /// What the input leaves open about this premise.
    pub fn unknowns_about(&self, premise: &Premise, given: Given) -> Vec<Unknown> {
        match premise {
            Premise::NoIncident => self.ongoing_incidents.iter().map(|it| self.unknown_end(it)).collect(),
            Premise::KnownMajor => Vec::from_iter(unknown_release::of_unknown_major(self, given)),
            Premise::Writes => Vec::from_iter(self.write_doubt()),
            Premise::Streams => Vec::from_iter(self.stream_doubt(given)),
            Premise::Promotion(member) => Vec::from_iter(self.promotion_doubt(member)),
            Premise::ClientLogin => {
                let failed = |dsn: &Value| {
                    let login = format!("the clients' login at {}", dsn["address"].as_str()?);
                    Some(Unknown::new(login, UnknownKind::NotChecked, dsn["error"].as_str()?))
                };
                self.probes.tools_of("dsn").filter_map(failed).collect()
            }
            Premise::Restart => {
                let failure = self.logged.iter().find(|it| it.is_error && self.ongoing_incidents.is_empty());
                Vec::from_iter(failure.map(|it| self.unknown_end(it)))
            }
        }
    }

    /// It is not known when this incident in the logs will end.
    pub fn unknown_end(&self, incident: &Problem) -> Unknown {
        let reason = format!("{}. For the fix, run patrolint diagnose on the same input.", incident.message);
        Unknown::new(About::LogsOf(self.name().to_owned()), UnknownKind::OngoingIncident, reason)
    }

    fn promotion_doubt(&self, member: &str) -> Option<Unknown> {
        Some(Unknown::of_logs(match self.failed_promotions.get(member).filter(|_| self.leader() != Some(member))? {
            FailedPromotion::Cancelled => format!(
                "the pre_promote script of {member} cancelled its last promotion; once you have repaired it, leave these logs out"
            ),
            FailedPromotion::Unexplained => format!(
                "they do not show that {member} became the primary at its last promotion; add the whole log, or test its pre_promote script"
            ),
        }))
    }

    /// The members whose PostgreSQL nobody has tried to read.
    pub(crate) fn unprobed_members(&self) -> impl Iterator<Item = Unknown> {
        let is_untried =
            |name: &&str| !self.probes.sql.contains_key(*name) && !self.probes.unreached.contains_key(*name);
        let untried = self.member_names().into_iter().filter(is_untried);
        untried.map(|name| Unknown::new(format!("PostgreSQL on {name}"), UnknownKind::NotChecked, "it was not read"))
    }

    /// The servers and sections that could not be read, put together by their reason.
    pub fn unread_probes(&self) -> Vec<Unknown> {
        let probes = &self.probes;
        let mut members: BTreeMap<(usize, &str), Vec<String>> = BTreeMap::new();
        let whole = probes.unreached.iter().map(|(name, login)| (0, name, &login.reason));
        let parts = [(1, &probes.sql), (2, &probes.hosts)].into_iter().flat_map(|(kind, all)| {
            all.iter().flat_map(move |(name, probe)| probe.errors.values().map(move |reason| (kind, name, reason)))
        });
        for (kind, name, reason) in whole.chain(parts) {
            let names = members.entry((kind, reason)).or_default();
            names.extend((names.last() != Some(name)).then(|| name.clone()));
        }
        const WHAT: [&str; 3] = ["PostgreSQL on", "Some PostgreSQL checks on", "Some host checks on"];
        let named = |((kind, reason), names): ((usize, &str), Vec<String>)| {
            (format!("{} {}", WHAT[kind], names.join(", ")), reason.to_owned())
        };
        let strange = self.client_path().filter(|(_, is_compared)| !is_compared);
        let is_login = |file: &str| {
            self.probes.tools.iter().any(|(name, probe)| name == file && probe.sections.contains_key("dsn"))
        };
        let strange = strange.map(|(file, _)| match is_login(file) {
            true => ("--client-dsn".to_owned(), "its login failed".to_owned()),
            false => (file.to_owned(), "none of its servers matches a cluster member".to_owned()),
        });
        members
            .into_iter()
            .map(named)
            .chain(strange)
            .map(|(what, why)| Unknown::new(what, UnknownKind::NotChecked, why))
            .collect()
    }
}
