//! The output in a session that no reader has understood, so that the understood parts do not hide it.

use std::collections::BTreeSet;

use patrolint_model::bounds::MAX_PARTS;
use patrolint_model::syntax::prompt::{prints_file, typed_command};

use crate::forms::content::{Content, LoggedText, Passage};
use crate::forms::psql_table;
use crate::input::has_timed_lines;
use crate::{columns, grave};

const FORM: &str = "the output of a command";

/// The output of each command, and each table, that has none of the lines at which an understood part begins.
pub(super) fn find(text: &str, understood: &BTreeSet<usize>, is_log: impl Fn(&str) -> bool) -> Vec<Passage> {
    let lines: Vec<&str> = text.lines().collect();
    let (mut found, mut index) = (Vec::from_iter(remainder(&lines, understood)), 0);
    while index < lines.len() && found.len() < MAX_PARTS {
        let (start, command) = (index, typed_command(lines[index].trim_start()));
        index += 1;
        let is_result = psql_table::is_record(lines[start])
            || lines.get(index).is_some_and(|row| columns::begins_table(lines[start], row))
            || lines[start].starts_with(' ') && lines.get(index).is_some_and(|line| psql_table::is_underline(line));
        if !is_result && command.is_none_or(|command| command.is_empty() || has_own_reader(command)) {
            continue;
        }
        // A file that is printed goes on after a blank line, and a log can begin with the output of a tool.
        let printed =
            lines[index..].iter().take_while(|line| !line.starts_with("```") && typed_command(line).is_none());
        if prints_file(lines[start]) && is_log(&Vec::from_iter(printed.copied()).join("\n")) {
            continue;
        }
        let goes_on = |line: &str| {
            !line.trim().is_empty() && !line.starts_with("```") && typed_command(line.trim_start()).is_none()
        };
        // Another table ends it, so that an understood one does not hide what was pasted directly below it.
        let is_next_table =
            |at: usize| start + 2 < at && lines.get(at + 1).is_some_and(|row| columns::begins_table(lines[at], row));
        index += (index..lines.len()).take_while(|at| goes_on(lines[*at]) && !is_next_table(*at)).count();
        // A blank line separates the headers of an HTTP response from its body.
        let last = if lines[start..index].iter().any(|line| line.trim_start_matches("< ").starts_with("HTTP/")) {
            index + 2
        } else {
            index
        };
        if index - start > 1
            && understood.range(start + 1..=last).next().is_none()
            && !shows_harmless_setting(&lines[start - usize::from(is_result && start > 0)..index])
        {
            // A log can go on directly below a table.
            let own = lines[start..index]
                .iter()
                .enumerate()
                .take_while(|(at, line)| !is_result || *at < 3 || !has_timed_lines(line.as_bytes()));
            let output = Vec::from_iter(own.map(|(_, line)| *line)).join("\n");
            if is_result || !is_log(&output) {
                found.push(Passage { first_line: start + 1, form: FORM, content: Content::unknown(&output) });
            }
        }
    }
    found
}

/// The output of the only command in a text, on the same lines.
pub(super) fn below_prompt(text: &str) -> Option<&str> {
    let (first, output) = text.split_at(text.find('\n')?);
    let output = output
        .trim_end()
        .rsplit_once('\n')
        .filter(|(_, last)| typed_command(last) == Some(""))
        .map_or(output, |it| it.0);
    (typed_command(first).is_some() && !output.lines().any(|line| typed_command(line).is_some())).then_some(output)
}

/// The lines that are neither understood, nor logged, nor the output of a shown command. Fences stay.
fn remainder(lines: &[&str], understood: &BTreeSet<usize>) -> Option<Passage> {
    let is_prompt = |line: &str| typed_command(line.trim_start()).is_some() || line.contains("=# ");
    let is_break = |line: &str| line.trim().is_empty() || line.starts_with("```");
    let is_border = |line: &str| line.trim_start().starts_with(['+', '|']);
    let is_timed = |line: &&str| has_timed_lines(line.as_bytes());
    let paragraphs = lines.chunk_by(|one, next| {
        !is_break(one) && !is_break(next) && !is_prompt(next) && (!is_border(one) || is_border(next))
    });
    // What stands between the lines of a log file is left to the reader of logs.
    let log_end = if understood.is_empty() { lines.iter().rposition(is_timed).unwrap_or(0) } else { 0 };
    let (mut rest, mut end) = (Vec::new(), 0);
    for paragraph in paragraphs {
        let start = end;
        end += paragraph.len();
        let is_read = understood.range(start + 1..=end).next().is_some() || is_prompt(paragraph[0]) || end <= log_end;
        let own = &paragraph[paragraph.iter().rposition(is_timed).map_or(0, |last| last + 1)..];
        let continues_message =
            own.len() < paragraph.len() && own.first().is_some_and(|line| line.starts_with([' ', '\t']));
        if is_break(paragraph[0])
            || !is_read && !continues_message && !own.iter().any(|line| line.contains("Traceback (most"))
        {
            rest.extend(own.iter().filter(|line| !line.trim().is_empty()).copied());
        }
    }
    (!rest.is_empty()).then(|| Passage {
        first_line: 1,
        form: FORM,
        content: Content::Remainder(LoggedText { text: rest.join("\n") }),
    })
}

/// Whether these lines are a `SHOW` command with a result that neither refuses writes nor gives up durability.
fn shows_harmless_setting(lines: &[&str]) -> bool {
    let ([command, name, _, value] | [command, name, _, value, _]) = lines else { return false };
    command.to_lowercase().contains(&format!("show {}", name.trim().to_lowercase()))
        && !grave::is_setting(&format!("{name}={value}"))
}

/// The readers of requests and of single keys take these commands together with their output, and mark no line.
fn has_own_reader(command: &str) -> bool {
    let reads_keys =
        [" get ", " ls ", "zkCli"].iter().any(|word| command.contains(word)) && !command.contains("kubectl");
    reads_keys || ["patronictl", "/switchover", "/failover", "--version"].iter().any(|word| command.contains(word))
}
