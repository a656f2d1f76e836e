//! The status as four short answers: failover, switchover, data loss and downtime.

use patrolint_answer::coverage;
use patrolint_answer::document::Cell;
use patrolint_answer::document::front_page::SummaryTile;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::phrase::capitalized;
use patrolint_answer::prediction::{consequence, losses};
use patrolint_decision::losses::{Commits, Gap};
use patrolint_model::guarantee::Guarantee;

use crate::status::{Outlook, Status, words};

/// The title of each tile, and of the chapter with its evidence.
const TITLES: [(&str, &str); 4] = [
    ("Failover", "Failover"),
    ("Switchover", "Switchover"),
    ("Data loss risk", "Failover"),
    ("Downtime risk", "Failover"),
];

const UNKNOWN: &str = "Unknown";

type Answer = (Cell, String);

/// The tiles that have an answer.
pub fn tiles(status: Option<&Status>) -> Vec<SummaryTile> {
    let Some(status) = status.filter(|status| status.is_firm()) else { return Vec::new() };
    let answers = [failover(status), switchover(status), data_loss(status), downtime(status)];
    let tile = |((title, chapter), (value, detail))| SummaryTile { title, value, detail, chapter };
    TITLES.into_iter().zip(answers).filter(|(_, (value, _))| value.text() != UNKNOWN).map(tile).collect()
}

fn unknown(detail: &str) -> Answer {
    (Tone::Faint.of(UNKNOWN), detail.to_owned())
}

fn failover(status: &Status) -> Answer {
    let summary = format!("{}.", consequence::summary(&status.crash));
    match Outlook::of(&status.crash) {
        Outlook::Works if status.overview.leader.is_none() => (Tone::Open.of("Pending"), summary),
        Outlook::Works => (Tone::Good.of("Ready"), summary),
        Outlook::Unsafe => (Tone::Bad.of("Unsafe"), summary),
        Outlook::Refused => (Tone::Bad.of("Not possible"), summary),
        Outlook::Unknown => unknown("It depends on facts that the input lacks."),
    }
}

fn switchover(status: &Status) -> Answer {
    let value = match Outlook::of(&status.switchover) {
        Outlook::Works if status.refuses_named_candidates => Tone::Open.of("Limited"),
        Outlook::Works => Tone::Good.of("Ready"),
        Outlook::Unsafe => Tone::Bad.of("Unsafe"),
        Outlook::Refused if status.switchover.config.paused => Tone::Open.of("Limited"),
        Outlook::Refused => Tone::Bad.of("Not possible"),
        Outlook::Unknown => return unknown("It depends on facts that the input lacks."),
    };
    (value, capitalized(&words::switchover_detail(status)))
}

fn data_loss(status: &Status) -> Answer {
    if let Some(voided) = status.voided.iter().find(|it| it.guarantee == Guarantee::NoDataLoss) {
        return (Tone::Bad.of("Possible"), format!("{}.", capitalized(&coverage::words::finding(voided))));
    }
    let Some(cost) = &status.crash.losses else { return unknown("It depends on how a failover would end.") };
    match &cost.commits {
        Commits::Elsewhere => (Tone::Faint.of("Not applicable"), "Clients commit in the primary cluster.".to_owned()),
        Commits::Vacant => (
            Tone::Open.of("Not assured"),
            "With no automatic failover, it depends on how the cluster is recovered.".to_owned(),
        ),
        Commits::Kept => (Tone::Good.of("None"), "A failover would keep every acknowledged commit.".to_owned()),
        commits if commits.are_exposed() => {
            (Tone::Open.of("Possible"), "A failover could lose the most recent commits.".to_owned())
        }
        commits => (Tone::Open.of("Not assured"), losses::commits(commits)),
    }
}

fn downtime(status: &Status) -> Answer {
    if status.overview.leader.is_none() || status.voided.iter().any(|it| it.guarantee == Guarantee::Writes) {
        return (Tone::Bad.of("Ongoing"), "The cluster cannot safely accept writes.".to_owned());
    }
    let open_ended = |detail: &str| (Tone::Bad.of("Unlimited"), detail.to_owned());
    match (Outlook::of(&status.crash), status.crash.losses.as_ref().map(|it| &it.writes)) {
        (_, Some(gap @ Gap::Elsewhere)) => (Tone::Faint.of("Not applicable"), losses::writes(gap)),
        (Outlook::Refused, _) => open_ended("If the leader crashes, writes stop until someone intervenes."),
        (Outlook::Unsafe, _) => open_ended("If the leader crashes, writes may fail until someone intervenes."),
        (Outlook::Works, Some(Gap::Failover { least_seconds, seconds })) => (
            Tone::Good.of(format!("{least_seconds} to {seconds} s")),
            "If the leader crashes, writes stop for this long, plus the time to promote.".to_owned(),
        ),
        (Outlook::Works, Some(gap)) => (Tone::Open.of("Varies"), losses::writes(gap)),
        _ => unknown("It depends on how a failover would end."),
    }
}
