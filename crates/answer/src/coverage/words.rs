//! Words for what was checked, and for what findings deny.

use patrolint_evidence::coverage::{Coverage, Layer, LayerCoverage};
use patrolint_evidence::snapshot::inferred_releases::{InferredReleases, ReleaseSource};
use patrolint_evidence::snapshot::input_assumptions::InputAssumption;
use patrolint_evidence::snapshot::settings_versions::{SettingsVersionOutcome, SettingsVersionUse};
use patrolint_model::guarantee::Guarantee;
use patrolint_model::postgresql::parameter::KNOWN_MAJORS;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::source_map::one_line;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::prediction::words::ranges;

/// `Checked: the cluster state, the REST API (2 of 3 members). Not checked: PostgreSQL, the hosts, the client path.`
pub fn layers(coverage: &Coverage) -> String {
    let (checked, unchecked): (Vec<&LayerCoverage>, Vec<_>) = coverage.layers.iter().partition(|it| it.checked > 0);
    let checked: Vec<String> = checked.into_iter().map(layer).collect();
    let servers = coverage.lacks_dcs_health.then(|| "the health of the DCS servers".to_owned());
    let unchecked = unchecked.into_iter().map(|it| match it.layer {
        Layer::Postgresql if coverage.has_postgres_log => "the running PostgreSQL servers".to_owned(),
        _ => layer(it),
    });
    let unchecked: Vec<String> = servers.into_iter().chain(unchecked).collect();
    match (checked.join(", ").as_str(), unchecked.join(", ").as_str()) {
        ("", unchecked) => format!("Not checked: {unchecked}."),
        (checked, "") => format!("Checked: {checked}."),
        (checked, unchecked) => format!("Checked: {checked}. Not checked: {unchecked}."),
    }
}

fn layer(LayerCoverage { layer, checked, known }: &LayerCoverage) -> String {
    let (name, unit) = match layer {
        Layer::Configuration => ("the configuration files", "nodes"),
        Layer::Dcs => ("the cluster state", "clusters"),
        Layer::RestApi => ("the REST API", "members"),
        Layer::Postgresql => ("PostgreSQL", "members"),
        Layer::Hosts => ("the hosts", "members"),
        Layer::ClientPath => ("the client path", "clusters"),
    };
    if (1..*known).contains(checked) { format!("{name} ({checked} of {known} {unit})") } else { name.to_owned() }
}

/// What was taken for granted to complete the input, as one paragraph.
pub(crate) fn assumptions(coverage: &Coverage) -> Option<String> {
    let sentences: Vec<String> = coverage.assumptions.iter().map(assumption).collect();
    (!sentences.is_empty()).then(|| format!("Assumed: {}", sentences.join(" ")))
}

/// One such assumption, as a sentence.
pub(crate) fn assumption(assumption: &InputAssumption) -> String {
    match assumption {
        InputAssumption::UnknownMajor(major) => {
            format!("PostgreSQL {major}, which patrolint does not know, behaves like {}.", KNOWN_MAJORS.end())
        }
        InputAssumption::SettingsVersion(usage) => settings_version(usage),
        InputAssumption::DefaultSettings => {
            "The settings are Patroni's defaults, apart from what the roles show (add the output of patronictl show-config \
             to check yours)."
                .to_owned()
        }
        InputAssumption::SteadyQuorum(quorum) => {
            format!("The quorum in /sync is {quorum}, which follows from the roles and synchronous_node_count.")
        }
        InputAssumption::UnknownRelease(release) => format!(
            "Patroni {release}, which patrolint does not know, behaves like {} and has the same bugs.",
            release.judged_as()
        ),
        InputAssumption::OneCluster(folders) => format!(
            "The logs in {} are of one cluster, because their members have the same names. If they are not, pass each by itself.",
            one_line(&crate::phrase::listed(folders))
        ),
        InputAssumption::HarmlessFiles { files, are_encrypted } => format!(
            "No setting is overridden in {} ({}).",
            one_line(&crate::phrase::listed(files)),
            if *are_encrypted { "encrypted with Ansible Vault" } else { "loaded by the deployment, but not in the input" }
        ),
        InputAssumption::HarmlessLines { file, first, count } => format!(
            "No failure is hidden in {} of the logs, first at {}:{first}.",
            crate::phrase::counted(*count, "unknown line"),
            one_line(file)
        ),
        InputAssumption::Releases(InferredReleases { possible, source, .. }) => {
            let releases = ranges(possible);
            match source {
                ReleaseSource::Layout => format!("Patroni has a version that prints such a table ({releases})."),
                _ if 1 < possible.len() => format!("The members run one of the versions that fit the input ({releases})."),
                ReleaseSource::OtherMembers => format!("All members run Patroni {releases}, as some of them report."),
                ReleaseSource::Patronictl => format!("The members run Patroni {releases}, like patronictl."),
                ReleaseSource::Text => format!("The members run Patroni {releases}, as the text says."),
            }
        }
    }
}

fn settings_version(SettingsVersionUse { file, software, version, outcome }: &SettingsVersionUse) -> String {
    let (file, software) = (one_line(file), software.name());
    match outcome {
        SettingsVersionOutcome::Used => format!("The members run {software} {version}, as {file} says."),
        SettingsVersionOutcome::Reported(versions) => {
            let versions = crate::phrase::listed(&Vec::from_iter(versions.iter().cloned()));
            format!("Members run {software} {versions}, as they report, although {file} says {version}.")
        }
        SettingsVersionOutcome::RuledOut => {
            format!("The members do not run {software} {version} as {file} says, because the input rules that out.")
        }
    }
}

/// Why the gaps take the verdict away.
pub fn doubt(coverage: &Coverage) -> &'static str {
    match coverage.gaps().iter().all(|gap| gap.kind == UnknownKind::NotChecked) {
        true => "not everything was checked",
        false if coverage.has(UnknownKind::OngoingIncident) => "the logs show an incident that has not ended",
        false if coverage.has(UnknownKind::UnknownRelease) => "this version of Patroni is unknown to patrolint",
        false if coverage.has(UnknownKind::Conflict) => "the inputs contradict each other",
        false if coverage.gaps().iter().all(|gap| gap.kind == UnknownKind::NoAnswer) => {
            "part of the cluster did not respond"
        }
        false if coverage.gaps().iter().any(|gap| gap.subject == About::State) => "the cluster state shows a problem",
        false if coverage.gaps().iter().all(|gap| gap.is_inconclusive()) => "the logs are inconclusive",
        false => "part of the input was not understood",
    }
}

/// The input and what is wrong with it.
pub fn gap(gap: &Unknown) -> String {
    one_line(&format!("{}: {}", gap.subject, gap.reason)).into_owned()
}

/// The finding that voids a guarantee, with its code.
pub fn finding(voided: &VoidedGuarantee) -> String {
    one_line(&format!("{} ({})", voided.message, voided.code)).into_owned()
}

/// What follows from the finding, and then the finding.
pub fn consequence(voided: &VoidedGuarantee) -> String {
    let member = voided.member.as_deref();
    let consequence = match voided.guarantee {
        Guarantee::Writes | Guarantee::Health => "Broken now".to_owned(),
        Guarantee::NoDataLoss => "Data loss is possible".to_owned(),
        Guarantee::AutomaticFailover => "Automatic failover is at risk".to_owned(),
        Guarantee::Candidate => format!("Do not promote {}", member.unwrap_or("any member")),
        Guarantee::Absence => format!("Commits block while {} is stopped", member.unwrap_or("a replica")),
        Guarantee::Shutdown => format!("A shutdown of {} would hang", member.unwrap_or("a member")),
        Guarantee::PatroniStart => format!("Patroni would not start again on {}", member.unwrap_or("a member")),
        Guarantee::Boot => format!("{} would not come back from a reboot", member.unwrap_or("A member")),
        Guarantee::DcsRestart => "A restart of the DCS would stop a member".to_owned(),
        Guarantee::Copy => "Reinitializing or adding a member would fail".to_owned(),
        Guarantee::Failsafe => "Failsafe mode would not keep the primary running".to_owned(),
        Guarantee::Restart if voided.is_error => {
            format!("{} would not come back from a restart", member.unwrap_or("A member"))
        }
        Guarantee::Restart => format!("{} may not come back from a restart", member.unwrap_or("A member")),
    };
    one_line(&format!("{consequence}: {}", finding(voided))).into_owned()
}

/// One entry for each finding, by the gravest guarantee that it voids.
pub fn distinct<'a>(voided: impl IntoIterator<Item = &'a VoidedGuarantee>) -> Vec<&'a VoidedGuarantee> {
    let mut known = std::collections::HashSet::new();
    voided.into_iter().filter(|it| known.insert((&it.code, &it.message))).collect()
}

/// What would happen because a guarantee does not hold, as a clause.
pub fn lost_guarantee(voided: &VoidedGuarantee) -> String {
    let member = voided.member.as_deref().unwrap_or("a member");
    match voided.guarantee {
        Guarantee::Candidate => format!("{member} would not work as the leader"),
        Guarantee::Restart if voided.is_error => format!("{member} would not start again"),
        Guarantee::Restart => format!("{member} may not start again"),
        Guarantee::Absence => format!("commits would block while {member} is down"),
        Guarantee::Writes => "writes are already failing".to_owned(),
        Guarantee::Shutdown => format!("the shutdown of {member} would hang"),
        Guarantee::PatroniStart => format!("Patroni would not start again on {member}"),
        Guarantee::Boot => format!("{member} would not come back from a reboot"),
        Guarantee::DcsRestart => "a restart of the DCS would stop a member".to_owned(),
        Guarantee::Copy => "the base backup would fail".to_owned(),
        _ => "the change of leader may fail".to_owned(),
    }
}
