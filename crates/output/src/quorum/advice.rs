//! What to do about a weak cluster, and what is optional for a healthy one.

use patrolint_answer::document::Document;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::prediction::ways;
use patrolint_answer::quorum::advice::{Suggestion, suggestion};
use patrolint_answer::quorum::fault_tolerance::vital_sites;
use patrolint_answer::sites;
use patrolint_decision::ailment::Ailment;
use patrolint_decision::prediction::measure::Measure;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::advice::Advice;
use patrolint_decision::quorum::margins::Property;
use patrolint_decision::quorum::sites::SiteRestriction;
use patrolint_decision::quorum::situation::Mode;
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::config::global::SupposedSetting;

/// What to do about a verdict other than OK, the most urgent first.
pub(crate) fn repairs(report: &QuorumReport<'_>) -> Vec<Suggestion> {
    let is_useful = |advice: &&Advice| match advice {
        Advice::Widen { measure, .. } => report.ways.iter().all(|way| way.measure != *measure),
        Advice::Way(_) | Advice::NoSwitchover { .. } => true,
    };
    let advice = report.advice();
    let needed = advice.iter().filter(|it| is_repair(report, it)).filter(is_useful);
    let mut repairs: Vec<Suggestion> =
        first_aid(report).into_iter().chain(needed.map(|it| worded(report, it))).collect();
    // A finding is printed with its own help.
    if repairs.is_empty() && report.warnings().all(|it| it.help.is_none()) {
        repairs.push(next_step(report));
    }
    repairs
}

/// Adds the first repair, and the others as options.
pub(crate) fn add_repairs(repairs: &[Suggestion], out: &mut Document<'_>) {
    for (index, repair) in repairs.iter().enumerate() {
        add_one(&if index == 0 { "What to do".to_owned() } else { format!("Option {}", index + 1) }, repair, out);
    }
}

/// Adds what would make a sound part stronger. Beside a repair that is a distraction, so it is left to `--verbose` then.
pub(crate) fn add_optional(report: &QuorumReport<'_>, is_healthy: bool, detail: Detail, out: &mut Document<'_>) {
    if !is_healthy && detail != Detail::Full {
        return;
    }
    let shown = if detail == Detail::Full { usize::MAX } else { 1 };
    for advice in report.advice().iter().filter(|it| is_healthy || !is_repair(report, it)).take(shown) {
        // In a healthy cluster, the tag nofailover is a decision that was already made.
        if detail == Detail::Full || !matches!(advice, Advice::Widen { measure: Measure::Free(..), .. }) {
            add_one("Optional", &worded(report, advice), out);
        }
    }
}

fn worded(report: &QuorumReport<'_>, advice: &Advice) -> Suggestion {
    let world = report.situation.world;
    suggestion(advice, &world.target, world.nodes.len())
}

fn add_one(title: &str, suggestion: &Suggestion, out: &mut Document<'_>) {
    out.field(title, &suggestion.action);
    suggestion.command.iter().for_each(|command| out.command("", command));
    out.fields("", &suggestion.effects);
}

/// Whether the advice addresses what is wrong, as opposed to making a sound part stronger.
fn is_repair(report: &QuorumReport<'_>, advice: &Advice) -> bool {
    let Advice::Widen { measure, effects } = advice else { return true };
    // No setting helps while the leader itself is in trouble, except that a paused Patroni repairs nothing.
    if report.ailment.is_some() && matches!(measure, Measure::Set(setting) if *setting != SupposedSetting::Pause(false))
    {
        return false;
    }
    let mut gains = effects.iter().filter(|it| it.property != Property::Commits && it.before < it.after);
    matches!(measure, Measure::BringBack(_))
        || gains.any(|it| it.before < Some(1) || report.is_too_weak() == Some(true))
}

/// What to do about the leader itself.
fn first_aid(report: &QuorumReport<'_>) -> Option<Suggestion> {
    let has_successor = report.margins.as_ref().is_some_and(|it| it.outcome(0).winners != 0);
    Some(match report.ailment {
        _ if report.failsafe.is_some() => Suggestion::plain(
            "Restore the primary's connection to the DCS. Do not stop or restart any member until then.",
        ),
        _ if has_successor => watch(report, "Wait for the promotion, and check that a new leader appears."),
        Some((leader, Ailment::PostgresDown { .. })) => {
            Suggestion::plain(format!("Read the PostgreSQL log on {leader} to see why it is not running."))
        }
        Some((leader, Ailment::Stalled { .. })) => {
            Suggestion::plain(format!("Check the Patroni log, the clock and the DCS connection on {leader}."))
        }
        _ => return None,
    })
}

/// The next step when no change of a setting or tag is known to help.
fn next_step(report: &QuorumReport<'_>) -> Suggestion {
    let Some(margins) = &report.margins else {
        return Suggestion::plain("Run patrolint predict crash on the same input to check one failure at a time.");
    };
    let members = margins.names().len();
    let mut site_failures = report.sites.iter().map(|site| site.lost(margins));
    let lacks_standby_elsewhere = |failed| {
        let outcome = margins.outcome(failed);
        outcome.has_dcs && outcome.is_race && outcome.winners == 0
    };
    if let Some(finding) = report.objection().or_else(|| report.warnings().next()) {
        let command = Some(format!("patrolint explain {}", finding.code));
        Suggestion { command, ..Suggestion::plain(format!("Fix {} first. For details, run:", finding.code)) }
    } else if report.outlook.stuck.is_some() {
        Suggestion::plain("Read the Patroni log on the leader, and run patrolint check on the same input.")
    } else if report.steady.is_some_and(|steady| Some(steady) != report.tolerance()) {
        watch(report, "Wait until the leader has updated its synchronous standbys, then check again.")
    } else if report.situation.world.dcs_servers.all.iter().any(|server| server.is_down) {
        Suggestion::plain("Bring the DCS server back that is down.")
    } else if (0..members).any(|index| !margins.outcome(1 << index).has_dcs) {
        Suggestion::plain("Run at least three DCS servers, each on a different host.")
    } else if members > 1 && margins.outcome(margins.leader()).winners == 0 {
        Suggestion::plain("Run patrolint predict crash on the same input to see how a replica can become eligible.")
    } else if report.situation.mode != Mode::Asynchronous && site_failures.any(lacks_standby_elsewhere) {
        keep_remote_standby(report)
    } else if report.sites.iter().any(|site| !margins.outcome(site.lost(margins)).has_dcs) {
        Suggestion::plain(
            "Spread the DCS servers over at least three sites, so that a majority remains when one fails.",
        )
    } else if SiteRestriction::of(&report.situation).is_some_and(|it| it.mode == CrossSiteMode::RemoteOnly)
        && !vital_sites(report, margins).is_empty()
    {
        let mode = CrossSiteMode::PreferRemote;
        Suggestion {
            action: "Add a member in a third site, or let the standbys in the leader's site step in.".to_owned(),
            command: ways::command(&Measure::Set(SupposedSetting::CrossSite(mode)), &report.situation.world.target)
                .map(String::from),
            effects: Vec::from_iter(sites::cost_of(mode).map(|cost| format!("Cost: {cost}."))),
        }
    } else if !vital_sites(report, margins).is_empty() {
        Suggestion::plain("Add or move members and DCS servers, so that enough of them remain when a site fails.")
    } else {
        Suggestion::plain("Start any replica that is down, or add one. patrolint plan add lists the steps.")
    }
}

/// How to get a synchronous standby that survives the leader's site.
fn keep_remote_standby(report: &QuorumReport<'_>) -> Suggestion {
    const GOAL: &str =
        "Keep a synchronous standby outside the leader's site, because only a member with every commit is promoted.";
    const COST: &str = "Commits then wait for the other site.";
    let situation = &report.situation;
    let knows_sites = situation.leader.is_some_and(|leader| situation.site_of(leader).is_some());
    let prefers_remote =
        matches!(situation.config.synchronous_cross_site, CrossSiteMode::PreferRemote | CrossSiteMode::RemoteOnly);
    if !knows_sites || prefers_remote {
        return Suggestion::plain(format!(
            "{GOAL} Raise synchronous_node_count, or tag the replicas in the leader's site nosync. {COST}"
        ));
    }
    let measure = Measure::Set(SupposedSetting::CrossSite(CrossSiteMode::PreferRemote));
    Suggestion {
        action: GOAL.to_owned(),
        command: ways::command(&measure, &situation.world.target).map(String::from),
        effects: vec![COST.to_owned()],
    }
}

fn watch(report: &QuorumReport<'_>, action: &str) -> Suggestion {
    let command = report.situation.world.target.patronictl("list", "");
    Suggestion { command: Some(command.into()), ..Suggestion::plain(action) }
}
