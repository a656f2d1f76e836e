//! Turns advice for a running cluster into a change of the operator's resource, because the operator undoes `patronictl edit-config`.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use patrolint_evidence::snapshot::operators::Managed;
use patrolint_formats::deployment::operator::Layout;
use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::edit::{Fix, Piece};

/// The command with the words that introduce it, its scope and its options; and one of these options.
static PATTERNS: LazyLock<Option<[Regex; 3]>> = LazyLock::new(|| {
    let option = r"-([sp])\s+([^\s=]+)=((?:'[^']*'|[^\s,;'])*)";
    let command = format!(
        r"(run:? |with |: )?`?patronictl\s+edit-config`?(?:(?:\s+[^\s-]\S*)?((?:\s+{option})+)|\s+--replace FILE)?"
    );
    let restart = r"(?::| with) patronictl restart(?: [^\s,;]+)?";
    Some([Regex::new(&command).ok()?, Regex::new(option).ok()?, Regex::new(restart).ok()?])
});

/// Makes the advice and the fix of a finding fit the resource that it is about.
pub(crate) fn adapt(finding: &mut Problem, managed: &Managed, sources: &SourceMap) {
    for text in finding.help.iter_mut().chain(&mut finding.notes).filter(|text| text.contains("patronictl")) {
        *text = reworded(text, managed.layout);
    }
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

fn reworded(text: &str, layout: Layout) -> String {
    let Some([command, option, restart]) = PATTERNS.as_ref() else { return text.to_owned() };
    let text = command.replace_all(text, |found: &Captures<'_>| {
        let lead = found.get(1).map_or("", |lead| lead.as_str());
        let Some(options) = found.get(2) else {
            let place = layout.field("").unwrap_or_default();
            return match lead {
                "with " => format!("in {place}"),
                ": " => format!(" in {place}"),
                _ => format!("edit {place}"),
            };
        };
        let changes: Vec<String> = option.captures_iter(options.as_str()).map(|it| change(&it, layout)).collect();
        format!("{}{}", if lead == ": " { lead } else { "" }, changes.join(" and "))
    });
    restart.replace_all(&text, "").into_owned()
}

/// `-p work_mem=8MB` as a change of a field.
fn change(option: &Captures<'_>, layout: Layout) -> String {
    let [kind, name, value] = [1, 2, 3].map(|group| option.get(group).map_or("", |it| it.as_str()).trim_matches('\''));
    let setting = if kind == "p" { format!("postgresql.parameters.{name}") } else { name.to_owned() };
    let Some(field) = layout.field(&setting) else {
        return format!("keep the operator's value of {name}, because the resource has no field for it");
    };
    let value = match (name, value, layout) {
        (_, "null", _) => return format!("remove {field}"),
        ("synchronous_mode", "off" | "false", Layout::StackGres { .. }) => "async",
        ("synchronous_mode" | "synchronous_mode_strict", _, Layout::StackGres { .. }) => "sync",
        _ if kind == "p" => return format!("set {field} to \"{value}\""),
        (_, "on", _) => "true",
        (_, "off", _) => "false",
        _ => value,
    };
    format!("set {field} to {value}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_become_fields() {
        let check = |text: &str, expect: &str| assert_eq!(reworded(text, Layout::Zalando), expect);
        check(
            "patronictl edit-config -p max_connections=25 (or more)",
            "set spec.postgresql.parameters.max_connections to \"25\" (or more)",
        );
        check("raise it: patronictl edit-config -s loop_wait=3", "raise it: set spec.patroni.loop_wait to 3");
        check(
            "run patronictl edit-config demo -s synchronous_mode=on, and wait",
            "set spec.patroni.synchronous_mode to true, and wait",
        );
        check("rename it with patronictl edit-config; a name is short", "rename it in spec.patroni; a name is short");
        check(
            "patronictl edit-config -s ttl=null, then restart all members: patronictl restart demo",
            "remove spec.patroni.ttl, then restart all members",
        );
    }
}
