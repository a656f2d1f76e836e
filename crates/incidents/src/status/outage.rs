//! The screen for a cluster in which something has failed: what is broken, why, whether Patroni repairs it, and what to do.

use patrolint_answer::condition::Failure;
use patrolint_answer::document::Document;
use patrolint_answer::phrase::counted;
use patrolint_lint::check::help::add_help;
use patrolint_lint::problems::statement;
use patrolint_model::problem::Problem;
use patrolint_model::source_map::one_line;

use crate::status::{Status, words};

pub(super) const TITLE_WIDTH: usize = 9;
/// So many other problems are printed.
const LISTED_OTHERS: usize = 2;

/// All that follows the headline.
pub(super) fn add(
    status: &Status,
    Failure { headline, cause, others, other_errors }: &Failure<'_>,
    out: &mut Document<'_>,
) {
    if let Some(cause) = cause {
        out.field("Cause", statement(cause));
    }
    if let Some(edit) = &status.last_edit {
        out.field("Changed", &*one_line(edit));
    }
    if let Some(course) = words::expected_course(status) {
        out.field("Expect", &*one_line(&course));
    }
    // The fix of a logged cause knows nothing of a former leader that may still take commits.
    let is_delicate =
        status.condition.subjects(headline).iter().any(|it| status.condition.members[*it].may_be_second_primary());
    let advised = cause.filter(|it| it.help.is_some() && !is_delicate).unwrap_or(headline);
    add_advice(advised, out);
    add_others(others, *other_errors, out);
}

/// The help of a problem, and the notes that can state its risk.
fn add_advice(advised: &Problem, out: &mut Document<'_>) {
    advised.help.iter().for_each(|help| add_help(out, "Do", &one_line(help)));
    // The help of a finding has its commands in it.
    if advised.is_logged {
        advised.command_lines.iter().for_each(|line| out.command("", &one_line(line)));
    }
    if !advised.notes.is_empty() {
        out.field("Note", &*one_line(&advised.notes.join(" ")));
    }
}

fn add_others(others: &[&Problem], unlisted: usize, out: &mut Document<'_>) {
    let (listed, rest) = others.split_at(others.len().min(LISTED_OTHERS));
    let rest = rest.len() + unlisted;
    let rest = (0 < rest).then(|| format!("-v lists {}.", counted(rest, "more problem")));
    out.fields("Also", &Vec::from_iter(listed.iter().map(|it| statement(it)).chain(rest)));
}
