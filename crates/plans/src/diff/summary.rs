//! The headline of a configuration change, and its consequences.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::phrase::{counted, listed};
use patrolint_decision::change::cluster::Standing;
use patrolint_decision::change::consequences::{Consequence, Turned};
use patrolint_decision::change::{Effect, Remark};
use patrolint_decision::quorum::margins::Property;
use patrolint_lint::check::grouping::{distinct, grouped_by};
use patrolint_model::postgresql::server::Server;
use patrolint_model::severity::Severity;

use crate::diff::rollout::operator_action;
use crate::diff::words::{consequence, tolerance};
use crate::diff::{Report, Row, grouped, identity};
use crate::plan::titles::RISK;

/// Adds the headline with the most serious consequence, and the other consequences below it.
pub(crate) fn add(report: &Report<'_>, rows: &[Row<'_>], detail: Detail, out: &mut Document<'_>) {
    if report.is_refused() {
        return add_refusal(report, detail, out);
    }
    if rows.is_empty() && report.is_uncompared() {
        let reason = "Nothing was compared, because no node has a usable configuration in both inputs.";
        return out.verdict(report.answer().assess(None).cell(), reason);
    }
    let restarts =
        rows.iter().any(|row| matches!(row.change.effect, Effect::RestartPatroni | Effect::RestartPostgresql(_)));
    // What the operator does not apply has no consequences.
    let mut consequences = if report.operator_veto().is_some() { Vec::new() } else { consequences(report) };
    let effects = || rows.iter().map(|row| &row.change.effect).filter(|it| !matches!(it, Effect::Nothing(_)));
    if effects().next().is_some() && effects().all(|it| *it == Effect::Bootstrap) {
        consequences.iter_mut().for_each(|(_, text)| *text = format!("This applies to a new cluster. {text}"));
    }
    // A restart matters more than a different failover delay.
    let is_major = |(it, _): &(Consequence, String)| !(restarts && matches!(it, Consequence::FailoverDelay { .. }));
    let first = consequences.first().is_some_and(is_major).then(|| consequences.remove(0));
    let hazards = identity::hazards(&report.cluster);
    let tone = match &first {
        Some((it, _)) if it.is_loss() => Tone::Bad,
        _ if report.reaches(Severity::Error) => Tone::Bad,
        _ if restarts || report.after.is_checkout && report.reaches(Severity::Warning) => Tone::Open,
        _ => Tone::Good,
    };
    let needs = (!report.is_no_go()).then(|| needs(report, rows));
    let lead = first_new_finding(report).filter(|_| report.after.is_checkout);
    let count_of_findings = new_findings(report).filter(|_| lead.is_none());
    let sentences = lead
        .into_iter()
        .chain(hazards.iter().map(|it| it.headline.clone()))
        .chain(blocker(report).filter(|_| hazards.is_empty()))
        .chain(first.map(|(_, text)| text))
        .chain(needs)
        .chain(count_of_findings);
    let word = if report.is_no_go() {
        report.answer().assess(None).cell()
    } else {
        match (report.change_count(), report.other_files().len()) {
            (0, files @ 1..) => Tone::Open.of(format!("{} CHANGED", counted(files, "file").to_uppercase())),
            (changes, _) => count(changes, tone),
        }
    };
    out.verdict(word, &sentences.collect::<Vec<_>>().join(" "));
    if !(consequences.is_empty() && hazards.is_empty()) && detail != Detail::Brief {
        out.gap();
        hazards.iter().for_each(|it| out.field(RISK, it.risk));
    }
    for (title, is_loss) in [(RISK, true), ("Result", false)] {
        let texts = consequences.iter().filter(|(it, _)| it.is_loss() == is_loss).map(|(_, text)| text.clone());
        out.fields(title, &texts.collect::<Vec<_>>());
    }
}

fn blocker(report: &Report<'_>) -> Option<String> {
    if let Some((veto, _)) = report.operator_veto() {
        return Some(veto);
    }
    match report.rollout.blockers.first() {
        Some(lost) => Some(format!("After this change, {} ({}).", lost.message, lost.code)),
        None => Some(format!(
            "The restarts that this change needs are not safe, because {}.",
            report.rollout.objection()?.cause
        )),
    }
}

fn count(changes: usize, tone: Tone) -> Cell {
    if changes == 0 { tone.of("NO CHANGES") } else { tone.of(counted(changes, "change").to_uppercase()) }
}

/// Each consequence with its sentence. Failover and writes usually change together, which is said once.
fn consequences(report: &Report<'_>) -> Vec<(Consequence, String)> {
    let all = report.cluster.consequences();
    let worded = all.iter().filter(|it| !it.is_detail()).filter_map(|it| {
        if let Consequence::Margin { property, before, after: after @ Some(count), members } = *it
            && property != Property::Commits
            && [Property::Failover, Property::Writes]
                .into_iter()
                .all(|property| all.contains(&Consequence::Margin { property, before, after, members }))
        {
            return (property == Property::Failover).then(|| (it.clone(), tolerance("The cluster", before, count)));
        }
        Some((it.clone(), consequence(it)))
    });
    worded.collect()
}

/// What it takes to apply the changes.
fn needs(report: &Report<'_>, rows: &[Row<'_>]) -> String {
    let on = |what: &str, is_meant: fn(&Effect) -> bool| {
        let is_affected = |name: &&str| rows.iter().any(|row| is_meant(&row.change.effect) && row.nodes.contains(name));
        let nodes: Vec<String> = if report.has_several_clusters() {
            let affected =
                report.cluster.nodes.iter().filter(|node| node.changes.iter().any(|it| is_meant(&it.effect)));
            affected.map(|node| node.cluster.to_string()).collect()
        } else {
            report.cluster.nodes.iter().map(|node| node.name.as_str()).filter(is_affected).map(str::to_owned).collect()
        };
        (!nodes.is_empty()).then(|| format!("{what} ({})", distinct(nodes).join(", ")))
    };
    let needs = [
        on("a Patroni restart", |it| *it == Effect::RestartPatroni),
        on("a PostgreSQL restart", |it| matches!(it, Effect::RestartPostgresql(_))),
        on("a reload", |it| *it == Effect::Reload),
    ];
    let needs: Vec<String> = needs.into_iter().flatten().collect();
    let rows_with = |is_meant: fn(&Effect) -> bool| rows.iter().filter(|row| is_meant(&row.change.effect)).count();
    let mut sentences = Vec::from_iter((!needs.is_empty()).then(|| format!("This needs {}.", listed(&needs))));
    let is_planned = report.rollout.plan.is_some() && report.gaps().is_empty() && !report.is_restarted_by_operator();
    if let Some(deployment) = report.rollout.deployment.as_ref().filter(|_| is_planned) {
        let reach = if deployment.has_sql { "" } else { ", but PostgreSQL was not checked" };
        sentences.push(format!("The plan for that is a GO{reach}."));
    }
    if rows_with(|it| matches!(it, Effect::Standbys(_))) > 0 {
        sentences.push("Patroni would reload or restart the standbys.".to_owned());
    }
    if report.cluster.consequences().contains(&Consequence::StandbyCluster(Turned::On)) {
        sentences.push("Patroni would restart PostgreSQL on the leader.".to_owned());
    }
    if rows.iter().any(|row| matches!(row.change.remark, Some(Remark::ContextUnknown | Remark::RestartIn(_)))) {
        let mut versions = report.cluster.nodes.iter().filter_map(|node| node.postgres);
        let unknown = versions.find(|version| Server::of_version(*version).has_unknown_major());
        sentences.extend(unknown.map(|version| format!("patrolint does not know PostgreSQL {version}.")));
        sentences.push("Some values may take effect only after a PostgreSQL restart.".to_owned());
    }
    sentences.extend(operator_action(&report.cluster.nodes).map(str::to_owned));
    if sentences.is_empty() && rows_with(|it| *it == Effect::Live) > 0 {
        sentences.push("No restart is needed.".to_owned());
    }
    match rows_with(|it| matches!(it, Effect::Bootstrap | Effect::Nothing(_))) {
        _ if rows.is_empty() && report.after.is_checkout && !report.state_changes.is_empty() => {
            sentences.push("The deployment changes, but no setting of Patroni that patrolint evaluates.".to_owned())
        }
        _ if rows.is_empty() && !report.other_files().is_empty() => sentences
            .push("The settings that patrolint evaluates stay the same, so review the change yourself.".to_owned()),
        _ if report.has_same_files() => {
            sentences.push("Nothing that patrolint reads for a cluster has changed.".to_owned())
        }
        _ if rows.is_empty() && !report.state_changes.is_empty() => {
            sentences.push("The cluster has changed, but not Patroni's configuration.".to_owned())
        }
        _ if rows.is_empty() => sentences.push("The compared settings are the same.".to_owned()),
        0 => {}
        idle if idle == rows.len() => sentences.push("This would have no effect on running members.".to_owned()),
        idle => sentences.push(format!("{} would have no effect on running members.", counted(idle, "change"))),
    }
    if let (false, files @ 1..) = (rows.is_empty(), report.other_files().len()) {
        sentences.push(format!("This does not cover {}.", counted(files, "other changed file")));
    }
    sentences.join(" ")
}

/// The gravest mistake that a change brings, with the number of all.
fn first_new_finding(report: &Report<'_>) -> Option<String> {
    let (counts, first) = (counts_of_new_findings(report)?, report.findings.appeared.first()?);
    let mut serious = report.findings.appeared.iter().filter(|it| Severity::Warning <= it.severity);
    let link = if serious.all(|it| it.message == first.message) { ":" } else { ". The first is that" };
    Some(format!("This adds {counts}{link} {} ({}).", first.message, first.code))
}

fn new_findings(report: &Report<'_>) -> Option<String> {
    let lead = if report.after.has_state { "That has introduced" } else { "It would introduce" };
    Some(format!("{lead} {}.", counts_of_new_findings(report)?))
}

/// `1 error and 2 warnings`
fn counts_of_new_findings(report: &Report<'_>) -> Option<String> {
    let appeared = grouped(&report.findings.appeared, &report.after.snapshot.sources);
    let counts = [Severity::Error, Severity::Warning].into_iter().filter_map(|severity| {
        let count = appeared.iter().filter(|(finding, _)| finding.severity == severity).count();
        (count > 0).then(|| counted(count, severity.name()))
    });
    let counts: Vec<String> = counts.collect();
    (!counts.is_empty()).then(|| listed(&counts))
}

fn add_refusal(report: &Report<'_>, detail: Detail, out: &mut Document<'_>) {
    let mut refusals = Vec::new();
    for node in &report.cluster.nodes {
        let (error, risk) = match &node.standing {
            Standing::Refused(raised) => (
                raised.to_string(),
                "A reload would keep the old configuration, and the next start of Patroni would fail.",
            ),
            Standing::Rejected(raised) => (
                raised.to_string(),
                "Patroni would keep the old dynamic configuration, and use the defaults after a restart.",
            ),
            _ => continue,
        };
        refusals.push(((error, risk), node.name.clone()));
    }
    let reasons = grouped_by(refusals, |refusal| refusal);
    let names: Vec<String> = reasons.iter().flat_map(|(_, names)| names.clone()).collect();
    out.verdict(
        report.answer().assess(None).cell(),
        &format!("Patroni would refuse the new configuration on {}.", listed(&names)),
    );
    if detail != Detail::Brief {
        out.gap();
        for ((error, risk), names) in reasons {
            out.field("Reason", format!("On {}, loading it fails with {error}.", listed(&names)));
            out.field(RISK, risk);
        }
    }
}
