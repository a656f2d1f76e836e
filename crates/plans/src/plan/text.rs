//! A plan for people.

use patrolint_answer::coverage::unknowns;
use patrolint_answer::coverage::unknowns::PASSED;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Document, Role};
use patrolint_answer::phrase::{listed, sentence};
use patrolint_answer::prediction::words::seen;
use patrolint_answer::sites;
use patrolint_lint::check::grouping::grouped_among;
use patrolint_lint::check::help::add_help;
use patrolint_model::action::ActionKind;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::one_line;

use crate::maintenance::runbook;
use crate::plan::action::Verb;
use crate::plan::goal::Goal;
use crate::plan::report::Report;
use crate::plan::rows::StepRow;
use crate::plan::step::Step;
use crate::plan::titles::{NOTE, RISK};
use crate::plan::{rows, words};
use crate::rebuild::report::{AS_POSTGRES, AS_ROOT};
use crate::rebuild::{Rebuild, phases};
use crate::script::deployment::Deployment;

/// Where the titles begin and how wide they are, for the plan and for a step.
const PLAN_TITLES: (usize, usize) = (2, 12);
const STEP_TITLES: (usize, usize) = (5, 12);

const FIX: &str = "Fix";

type Field = (&'static str, String);

/// The verdict, and each step with its commands. On a screen, the GO for a maintenance leaves out what is routine.
pub fn document(report: &Report, detail: Detail, is_for_screen: bool) -> Document<'static> {
    let deployment = &report.deployment;
    let (assessment, mut out) = (report.assessment(), Document::default());
    out.titles = PLAN_TITLES;
    let reach = report.claims.reach().filter(|_| assessment.is_good()).map(|it| format!(" {it}")).unwrap_or_default();
    if detail == Detail::Brief {
        out.verdict(assessment.cell(), &one_line(&(report.summary() + &reach)));
        add_fields(unknowns::check_rows(&report.coverage, detail), &mut out);
        return out;
    }
    let is_rebuild =
        report.plan.rebuild.is_some() || matches!(report.plan.goal, Goal::Restore(_) | Goal::UpgradeMajor(_));
    let is_short_form = (assessment.is_good() && !report.plan.goal.is_rescue()) || is_rebuild;
    let is_condensed = is_for_screen && detail != Detail::Full && is_short_form;
    // The phases of a restore or a major upgrade take the place of its steps.
    let phased = report.own_rebuild().filter(|_| assessment.is_good() && report.progress.is_none());
    let mut claims = report.claims.rows();
    claims.retain(|(standing, _)| !is_condensed || standing.tone() != Tone::Good);
    // The headline of a GO names the claims that are not shown, and the blockers say why one is refuted.
    claims.retain(|(standing, _)| {
        !(is_condensed && is_rebuild && (assessment.is_good() || standing.tone() == Tone::Bad))
    });
    let passed = report
        .claims
        .tally()
        .filter(|_| is_condensed && assessment.is_good() && claims.is_empty() && !is_rebuild)
        .map(|it| format!(" {it}"));
    out.verdict(assessment.cell(), &one_line(&(report.headline() + &passed.unwrap_or(reach))));
    out.claims(&claims);
    let mut preface = [
        safer_option(report, deployment),
        outcome(report),
        notes(report),
        findings(report, deployment, detail),
        concerns(report),
        site_losses(report),
        unknowns::check_rows(&report.coverage, detail),
    ]
    .concat();
    preface.retain(|(title, _)| *title != PASSED || !assessment.is_good() || detail == Detail::Full);
    if detail != Detail::Full {
        preface.extend(unknowns::doubts(&report.seen).map(|text| (RISK, text)));
        preface.extend(unknowns::assumptions(&report.assumptions, detail).into_iter().map(|text| ("Assumes", text)));
    }
    preface.extend(next_action(report));
    for dependency in &report.depends_on {
        out.gap();
        unknowns::add_missing(&dependency.missing, &mut out);
    }
    for (fact, lookup) in report.missing_facts() {
        out.gap();
        out.field("Missing", sentence(&one_line(&fact)));
        out.field("What to do", sentence(&lookup));
    }
    let is_short = preface.is_empty() && claims.is_empty() && report.plan.steps.len() == 1;
    if !preface.is_empty() {
        out.gap();
        add_fields(preface, &mut out);
    }
    let add_release_changes = |out: &mut Document<'_>| {
        if let Some(changes) = &report.release_changes {
            changes.write(report.plan.obstacle.as_ref(), detail == Detail::Full || !is_for_screen, out);
        }
    };
    // Below a NO-GO, the steps continue the sentence under "What to do", so nothing may stand between them.
    if report.plan.obstacle.is_none() {
        add_release_changes(&mut out);
    }
    if let Some(rebuild) = phased {
        add_phases(report, rebuild, is_condensed, &mut out);
    }
    // Steps that rest on a guess must not be followed.
    let is_known = !assessment.is_undetermined() && report.claims.gaps().is_empty();
    if (is_known && !(is_condensed && phased.is_some())) || detail == Detail::Full {
        let mut steps =
            Vec::from_iter((0..report.plan.steps.len()).map(|index| rows::of(report, index, deployment, detail)));
        steps.iter_mut().for_each(|rows| rows.retain(|row| !is_condensed || !row.is_routine));
        if !is_short && !deployment.way_in.is_of_site {
            rows::share_options(&mut steps, &report.commands(deployment).live());
        }
        for (index, rows) in steps.iter().enumerate() {
            if index == 0 || !is_condensed {
                out.gap();
            }
            add_step(&report.plan.steps[index], report.number(index), deployment, rows, is_for_screen, &mut out);
        }
        if detail == Detail::Full || !is_for_screen {
            add_rollback(report, is_for_screen, &mut out);
            add_host_functions(report, &mut out);
        }
        if is_condensed && !steps.is_empty() && report.own_rebuild().is_some() {
            out.paragraph(2, 2, "-v adds the commands on the hosts, and the rollback.");
        } else if is_condensed && !steps.is_empty() {
            out.paragraph(2, 2, "-v adds the checks and rollbacks. -o plan.sh writes a script that runs them.");
        }
    }
    if report.plan.obstacle.is_some() {
        add_release_changes(&mut out);
    }
    if detail == Detail::Full {
        out.gap();
        out.field("Evidence", &*one_line(&format!("{}.", seen(&report.seen).join("; "))));
        add_fields(report.assumed().map(|text| ("Assumes", format!("{text}."))).collect(), &mut out);
    }
    out
}

fn add_fields(fields: Vec<Field>, out: &mut Document<'_>) {
    let mut last = "";
    for (title, text) in fields {
        let is_continued = std::mem::replace(&mut last, title) == title
            && [PASSED, FIX, "Sites", "Skipped", "Assumes", "Changed", "Left to do"].contains(&title);
        let shown = if is_continued { "" } else { title };
        if title == FIX {
            add_help(out, shown, &one_line(&text));
        } else {
            out.field(shown, &*one_line(&text));
        }
    }
}

fn add_phases(report: &Report, rebuild: &Rebuild, is_condensed: bool, out: &mut Document<'_>) {
    let acts = phases::acts(rebuild, &report.discarded_commits(rebuild).unwrap_or_default());
    let mut numbers = 1..;
    for act in &acts {
        out.gap();
        out.heading(2, &one_line(&act.heading));
        for (phase, number) in act.phases.iter().zip(&mut numbers) {
            out.line(Role::Field, 4, format!("{number}  "), Some(7), &*one_line(phase));
        }
    }
    if is_condensed {
        let need = match acts.as_slice() {
            [rehearsal, _] => format!("after phase {}", rehearsal.phases.len()),
            _ => "to begin".to_owned(),
        };
        out.gap();
        out.paragraph(2, 2, format!("-v shows the commands. The script of -o plan.sh needs --cutover {need}."));
    }
}

fn add_host_functions(report: &Report, out: &mut Document<'_>) {
    let steps = [report.plan.steps.clone(), report.rollback()].concat();
    let lines = report.commands(&report.deployment).host_functions(&steps);
    if !lines.is_empty() {
        out.gap();
        out.heading(2, "The functions that the commands on a host call. Paste them there first.");
        out.gap();
        out.titles = (2, 0);
        out.command("", &lines.join("\n"));
        out.titles = PLAN_TITLES;
    }
}

fn add_rollback(report: &Report, is_for_screen: bool, out: &mut Document<'_>) {
    let Some((rebuild, last)) = report.plan.rebuild.as_ref().zip(report.point_of_no_return()) else { return };
    for (step, number) in report.rollback().iter().zip(1..) {
        out.gap();
        if number == 1 {
            out.heading(2, &format!("Rollback, from the first change of a member's data until step {last} begins"));
            out.gap();
        }
        add_step(step, number, &report.deployment, &rows::of_rebuild(report, rebuild, step, None), is_for_screen, out);
    }
}

fn add_step(
    step: &Step,
    number: usize,
    deployment: &Deployment,
    rows: &[StepRow],
    is_for_screen: bool,
    out: &mut Document<'_>,
) {
    let title = Tone::Bold.of(one_line(&runbook::title(&step.action, deployment)));
    out.line(Role::Heading, 0, format!("{number:>3}  "), Some(5), title);
    out.titles = STEP_TITLES;
    let mut last = "";
    // A page has the lines for a host in one block, so that they can be copied together.
    for block in rows
        .chunk_by(|one, next| !is_for_screen && one.title == next.title && [AS_POSTGRES, AS_ROOT].contains(&one.title))
    {
        let row = &block[0];
        let title = if std::mem::replace(&mut last, row.title) == row.title { "" } else { row.title };
        if row.is_command {
            out.command(title, &Vec::from_iter(block.iter().map(|row| one_line(&row.text))).join("\n"));
        } else {
            out.field(title, &*one_line(&row.text));
        }
    }
    out.titles = PLAN_TITLES;
}

/// What to try before a recovery that can lose data.
fn safer_option(report: &Report, deployment: &Deployment) -> Vec<Field> {
    let steps = &report.plan.steps;
    let lossy = steps.iter().position(|step| step.loses.is_some());
    let (Goal::Recover(lost), Some(lossy), true) = (&report.plan.goal, lossy, report.assessment().is_good()) else {
        return Vec::new();
    };
    let started = steps[..=lossy].iter().filter(|step| step.action.verb == Verb::Start);
    let handled: Vec<&String> = started.map(|step| &step.action.subject).chain(lost).collect();
    let stopped: Vec<String> = deployment.stopped.iter().filter(|name| !handled.contains(name)).cloned().collect();
    let action = match steps[lossy].action.verb {
        Verb::Resume | Verb::Failover if !stopped.is_empty() => {
            format!("First try to start PostgreSQL on {}, which may have the newest commits.", listed(&stopped))
        }
        Verb::Resume | Verb::Failover
            if handled.is_empty() && report.plan.before.iter().any(|it| it.to_string() == "leader=none") =>
        {
            "If the former primary is down, first try to start it, because it may have the newest commits.".to_owned()
        }
        _ => return Vec::new(),
    };
    vec![
        ("What to do", format!("{action} Then plan again. This can avoid the data loss.")),
        ("", "A former primary may start as a primary, so check that no other primary is running.".to_owned()),
        ("", "Follow the steps below only if that is not possible or you cannot wait.".to_owned()),
    ]
}

/// What a finished plan has changed and left behind.
fn outcome(report: &Report) -> Vec<Field> {
    let Some(outcome) = report.finished() else { return Vec::new() };
    let changed = outcome.changed.iter().map(|text| ("Changed", text.clone()));
    changed.chain(outcome.left_to_do.iter().map(|text| ("Left to do", text.clone()))).collect()
}

fn notes(report: &Report) -> Vec<Field> {
    let progress =
        report.progress.iter().filter(|it| it.differences.is_empty() && it.total > 0 && report.finished().is_none());
    let is_up = |name: &String| report.plan.before.iter().any(|it| it.to_string() == format!("{name}.state=up"));
    let needless = match &report.plan.goal {
        Goal::Reinit(name) if is_up(name) && report.plan.obstacle.is_none() => {
            Some((NOTE, format!("{name} is streaming, so it may not need a reinit.")))
        }
        _ => None,
    };
    let is_stopped = report.plan.goal.begins_stopped() || report.plan.rebuild.as_ref().is_some_and(|it| !it.is_running);
    let is_start = report.progress.is_none() && is_stopped && report.plan.obstacle.is_none();
    let expired = "The key of a stopped member expires. If this plan lacks a member, add it with --node.";
    let expired = is_start.then(|| (NOTE, expired.to_owned()));
    progress.map(|it| ("Progress", words::progress(it))).chain(needless).chain(expired).collect()
}

/// The blockers, and then the warnings. Beside a GO, a finding is only named.
fn findings(report: &Report, deployment: &Deployment, detail: Detail) -> Vec<Field> {
    let findings = report.findings();
    let mut fields = Vec::new();
    if let Some(objection) = report.objection() {
        if !report.depends_on.is_empty() {
            fields.push(("Blocker", format!("The known facts suggest that {}.", objection.cause)));
        }
        if !findings.iter().any(|(_, finding)| report.is_obstacle(finding)) {
            fields.extend(objection.details.into_iter().map(|text| ("Blocker", text)));
        }
    }
    let members = deployment.ports.keys().map(String::as_str).collect();
    let groups = [true, false].into_iter().flat_map(|blocks| {
        let own = findings.iter().filter(|it| it.0 == blocks).map(|it| it.1);
        grouped_among(own, &members, None).into_iter().map(move |group| (blocks, group))
    });
    let is_brief = report.assessment().is_good() && detail != Detail::Full;
    for (blocks, group) in groups {
        let finding = group.first();
        let title = match finding.severity {
            _ if blocks => "Blocker",
            Severity::Error => "Error",
            _ => "Warning",
        };
        let is_said = is_brief || report.lacks_fact();
        let note = if !blocks && finding.severity == Severity::Error && !is_said {
            " This does not block the plan."
        } else {
            ""
        };
        fields.push((title, format!("{} ({}).{note}", group.message, finding.code)));
        fields.extend(group.similar.into_iter().map(|text| ("", text)));
        if is_brief {
            continue;
        }
        // The order of restarts matters, and only the steps of a plan have it right.
        let is_restart = finding.command_lines.first().is_some_and(|line| {
            line.does(ActionKind::Restart) && finding.help.as_deref().and_then(|help| help.lines().next()) == Some(line)
        });
        let help = if is_restart {
            Some("follow the steps of patrolint plan restart, in their order".to_owned())
        } else {
            group.help
        };
        fields.extend(help.iter().flat_map(|help| help.lines()).map(|help| (FIX, help.to_owned())));
        fields.extend(
            group.notes.into_iter().enumerate().map(|(index, text)| (if index == 0 { NOTE } else { "" }, text)),
        );
    }
    if is_brief && !fields.is_empty() {
        let subject = if findings.len() == 1 { "This does" } else { "These do" };
        fields.push(("", format!("{subject} not block the plan. -v shows the fixes.")));
    }
    fields
}

/// The blockers and the warnings of a restore or a major upgrade.
fn concerns(report: &Report) -> Vec<Field> {
    let mut fields = Vec::new();
    for (title, severity) in [("Blocker", Severity::Error), ("Warning", Severity::Warning)] {
        for (_, problem) in report.claims.problems(severity) {
            fields.push((title, format!("{}.", problem.message.trim_end_matches('.'))));
            fields.extend(problem.help.clone().map(|help| (FIX, help)));
        }
    }
    fields
}

/// The members of each site, and what its loss would do before the first step.
fn site_losses(report: &Report) -> Vec<Field> {
    let all = &report.sites;
    let losses = all.losses.iter().map(|loss| {
        format!("If {} ({}) is lost now: {}", loss.site.name, listed(&loss.site.members), sites::loss(all, loss))
    });
    let doubt = (!all.losses.is_empty() && !all.is_dcs_placed).then(|| sites::DCS_NOT_PLACED.to_owned());
    losses.chain(doubt).map(|text| ("Sites", text)).collect()
}

/// What to do about a no-go.
fn next_action(report: &Report) -> Option<Field> {
    let objection = report.objection().filter(|_| report.depends_on.is_empty())?;
    let is_astray = report.progress.as_ref().is_some_and(|it| !it.differences.is_empty());
    let has_steps = !is_astray && !report.plan.steps.is_empty();
    Some(("What to do", if has_steps { "Do this first, then plan again:".to_owned() } else { objection.remedy }))
}
