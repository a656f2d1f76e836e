//! Turns advice for a running cluster into a change of the operator's resource, because the operator undoes `patronictl edit-config`.

use patrolint_evidence::snapshot::operators::Managed;
use patrolint_formats::deployment::operator::Layout;
use patrolint_model::action::ActionKind;
use patrolint_model::command::{Command, CommandLine};
use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::edit::{Fix, Piece};

const PARAMETERS: &str = "postgresql.parameters.";

/// Ends a text with what a command comes to for a resource. The word that introduces the command is adjusted, which is only grammar.
pub(super) fn add_command(line: &CommandLine, layout: Layout, text: &mut String) {
    let Some(settings) = line.commands().find_map(Command::edited_settings) else {
        // The operator restarts its pods by itself.
        let is_left_out = line.does(ActionKind::Restart) && remove_lead(text, &[": ", " with "]);
        if !is_left_out {
            text.push_str(line);
        }
        return;
    };
    let place = layout.field("").unwrap_or_default();
    if settings.is_empty() && remove_lead(text, &[" with ", ": "]) && !remove_lead(text, &["run"]) {
        return text.push_str(&format!(" in {place}"));
    }
    remove_lead(text, &["run: ", "run ", "use ", "with "]);
    let changes = Vec::from_iter(settings.iter().map(|(setting, value)| change(setting, value, layout)));
    text.push_str(&if changes.is_empty() { format!("edit {place}") } else { changes.join(" and ") });
}

/// Removes the first of these endings that the text has, and returns whether it had one.
fn remove_lead(text: &mut String, leads: &[&str]) -> bool {
    let shorter = leads.iter().find_map(|lead| text.strip_suffix(lead)).map(str::len);
    shorter.inspect(|length| text.truncate(*length)).is_some()
}

/// One option of `edit-config` as a change of a field.
fn change(setting: &str, value: &str, layout: Layout) -> String {
    let Some(field) = layout.field(setting) else {
        let name = setting.trim_start_matches(PARAMETERS);
        return format!("keep the operator's value of {name}, because the resource has no field for it");
    };
    let value = match (setting, value, layout) {
        (_, "null", _) => return format!("remove {field}"),
        ("synchronous_mode", "off" | "false", Layout::StackGres { .. }) => "async",
        ("synchronous_mode" | "synchronous_mode_strict", _, Layout::StackGres { .. }) => "sync",
        _ if setting.starts_with(PARAMETERS) => return format!("set {field} to \"{value}\""),
        (_, "on", _) => "true",
        (_, "off", _) => "false",
        _ => value,
    };
    format!("set {field} to {value}")
}

/// Makes the fix of a finding fit the resource that it is about.
pub(crate) fn adapt_fix(finding: &mut Problem, managed: &Managed, sources: &SourceMap) {
    let label = finding.span();
    // Fixes that move or add keys assume the layout of Patroni's own files.
    let is_in_place = |fix: &Fix| fix.edits.iter().all(|edit| Some(edit.span) == label);
    let is_default = label.is_some_and(|label| managed.default_places.contains(&label));
    finding.fix = finding.fix.take().filter(|fix| is_in_place(fix) && !is_default);
    // Definitions of resources require strings where Patroni also takes a number.
    for edit in finding.fix.iter_mut().flat_map(|fix| &mut fix.edits) {
        let old = sources.get(edit.span.source).slice(edit.span.start, edit.span.end);
        if let [Piece::Text(new)] = edit.pieces.as_mut_slice()
            && let Some(quote) = old.chars().next().filter(|first| matches!(first, '"' | '\''))
            && !new.contains(['"', '\''])
        {
            *new = format!("{quote}{new}{quote}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_become_fields() {
        let check = |before: &str, line: &str, expect: &str| {
            let mut text = before.to_owned();
            add_command(&CommandLine::parse(line), Layout::Zalando, &mut text);
            assert_eq!(text, expect);
        };
        check(
            "",
            "patronictl edit-config -p max_connections=25",
            "set spec.postgresql.parameters.max_connections to \"25\"",
        );
        check("raise it: ", "patronictl edit-config -s loop_wait=3", "raise it: set spec.patroni.loop_wait to 3");
        check(
            "run ",
            "patronictl edit-config demo -s synchronous_mode=on",
            "set spec.patroni.synchronous_mode to true",
        );
        check("rename it with ", "patronictl edit-config", "rename it in spec.patroni");
        check("", "patronictl edit-config -s ttl=null", "remove spec.patroni.ttl");
        check("then restart all members: ", "patronictl restart demo", "then restart all members");
    }
}
