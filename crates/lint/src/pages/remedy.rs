//! Follows the help of a finding on the example of a page.
//!
//! Two things change the example: the `diff` blocks below it, and the first `patronictl` command that the help prints. The command is
//! read from the printed text, so a test fails if it is wrong as printed.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value};

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::yaml;

use crate::pages::example::{Example, plain_json};

/// A command that changes the keys of the DCS; one of the options of `edit-config`; a word that the user has to replace.
static PATTERNS: LazyLock<Option<[Regex; 3]>> = LazyLock::new(|| {
    let word = r"(?:'[^']*'|[^\s,;'`)])+";
    let option = format!(r"\s+-([sp])\s+({word})");
    let command = format!(
        r"patronictl\s+(?:edit-config(?:\s+(?<scope>[^\s,;-]{word}))?(?<options>(?:{option})+)|(?<pause>pause|resume)|flush\s+{word}(?:\s+{word})?\s+(?<flush>switchover|restart))"
    );
    Some([Regex::new(&command).ok()?, Regex::new(&option).ok()?, Regex::new(r"(^|[=.])[A-Z_]{4,}($|[=.])|…").ok()?])
});

/// The example after the help has been followed. `None` if there is neither a diff nor a command to follow.
///
/// # Errors
///
/// A diff does not fit the example.
pub(super) fn follow(example: &Example, helps: &[&str]) -> Result<Option<Example>, String> {
    let mut changed = example.clone();
    for (name, diff) in &example.diffs {
        for hunk in diff.split("\n@@\n") {
            apply_hunk(&mut changed, name, hunk)?;
        }
    }
    let commands_run = helps.iter().filter_map(|help| run_first_command(&mut changed, help)).count();
    Ok((0 < commands_run || !example.diffs.is_empty()).then_some(changed))
}

fn apply_hunk(example: &mut Example, name: &str, hunk: &str) -> Result<(), String> {
    if let Some(line) = hunk.lines().find(|line| !line.is_empty() && !line.starts_with([' ', '-', '+'])) {
        return Err(format!("a line of a diff must start with a blank, - or +: {line}"));
    }
    let without = |mark: char| -> String {
        let lines = hunk.lines().filter(|line| !line.starts_with(mark));
        lines.map(|line| format!("{}\n", line.get(1..).unwrap_or_default())).collect()
    };
    let (old, new) = (without('+'), without('-'));
    let unknown_release = || format!("{} is no release of {name}", new.trim());
    match name {
        "Patroni" => example.given.patroni = Some(new.trim().parse().map_err(|_| unknown_release())?),
        "PostgreSQL" => example.given.postgres = Some(new.trim().parse().map_err(|_| unknown_release())?),
        _ => {
            let is_named =
                |known: &str| known.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
            let mut texts = example.inputs.iter_mut().filter(|(known, _)| is_named(known)).map(|(_, text)| text);
            if old.is_empty() {
                match texts.next() {
                    Some(text) => text.push_str(&new),
                    None => example.inputs.push((name.to_owned(), new)),
                }
                return Ok(());
            }
            let first = old.lines().next().unwrap_or_default();
            texts
                .find_map(|text| replace(text, &old, &new))
                .ok_or_else(|| format!("the diff does not fit {name}: {first}"))?;
            example.inputs.retain(|(_, text)| !text.is_empty());
        }
    }
    Ok(())
}

/// Replaces whole lines, or else a part of a line, because a key of the DCS is one long line.
fn replace(text: &mut String, old: &str, new: &str) -> Option<()> {
    let starts_line = |at: &usize| *at == 0 || text[..*at].ends_with('\n');
    let whole = text.match_indices(old).map(|(at, _)| at).find(starts_line).map(|at| (at, old, new));
    let (old_part, new_part) = (old.trim_end_matches('\n'), new.trim_end_matches('\n'));
    let (at, old, new) = whole.or_else(|| Some((text.find(old_part)?, old_part, new_part)))?;
    text.replace_range(at..at + old.len(), new);
    Some(())
}

/// Does what patronictl and the next HA loop would do to the keys. `None` if the example has no keys, or the help no such command.
fn run_first_command(example: &mut Example, help: &str) -> Option<()> {
    let [command, option, placeholder] = PATTERNS.as_ref()?;
    let found = command.captures(help)?;
    let scope = found.name("scope").map_or("demo", |scope| scope.as_str());
    let is_dcs = |name: &str| name.strip_prefix("dcs:/service/").and_then(|rest| rest.split(' ').next()) == Some(scope);
    let keys = example.inputs.iter_mut().find(|(name, _)| is_dcs(name)).map(|(_, keys)| keys)?;
    let word = |name: &str| found.name(name).map(|word| word.as_str());
    match (word("options"), word("pause").or(word("flush"))) {
        (Some(options), _) => {
            let mut changes = Vec::new();
            for option in option.captures_iter(options) {
                let pair =
                    Some(option.get(2)?.as_str().replace('\'', "")).filter(|pair| !placeholder.is_match(pair))?;
                let (path, value) = pair.split_once('=')?;
                let section = if option.get(1)?.as_str() == "p" { "postgresql.parameters." } else { "" };
                changes.push((format!("{section}{path}"), plain_json(&yaml::parse(SourceId(0), value).ok()?)));
            }
            edit(keys, "config", |config| changes.iter().for_each(|(path, value)| set(config, path, value)));
        }
        (_, Some("resume")) => edit(keys, "", |key| _ = key.shift_remove("pause")),
        (_, Some("restart")) => edit(keys, "members/", |member| _ = member.shift_remove("scheduled_restart")),
        // patronictl leaves a request without a time in place.
        (_, Some("switchover")) => edit(keys, "failover", |request| {
            if request.contains_key("scheduled_at") {
                request.clear();
            }
        }),
        // A pause only prepares the steps that follow it.
        _ => return None,
    }
    Some(())
}

/// Changes the JSON objects of the keys whose names start with `prefix`.
fn edit(keys: &mut String, prefix: &str, change: impl Fn(&mut Map<String, Value>)) {
    let edited = |line: &str| {
        let (name, value) = line.split_once(' ').filter(|(name, _)| name.starts_with(prefix))?;
        let mut object = serde_json::from_str(value).ok()?;
        change(&mut object);
        Some(format!("{name} {}", Value::Object(object)))
    };
    *keys = keys.lines().map(|line| edited(line).unwrap_or_else(|| line.to_owned()) + "\n").collect();
}

/// Source: `apply_config_changes` in patroni/ctl.py, 4.1.5.
fn set(config: &mut Map<String, Value>, path: &str, value: &Value) {
    // The name of a parameter can contain dots.
    let path: Vec<&str> = match path.strip_prefix("postgresql.parameters.") {
        Some(name) => vec!["postgresql", "parameters", name],
        None => path.split('.').collect(),
    };
    set_below(config, &path, value);
}

fn set_below(section: &mut Map<String, Value>, path: &[&str], value: &Value) {
    let Some((key, below)) = path.split_first() else { return };
    let new = match below {
        [] => Some(value.clone()).filter(|value| !value.is_null()),
        _ => {
            let mut inner = section.get(*key).and_then(Value::as_object).cloned().unwrap_or_default();
            set_below(&mut inner, below, value);
            (!inner.is_empty()).then_some(Value::Object(inner))
        }
    };
    match new {
        Some(new) => section.insert((*key).to_owned(), new),
        None => section.shift_remove(*key),
    };
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pages::example::examples;

    fn after(blocks: &str, help: &str) -> Result<Option<Vec<String>>, String> {
        let example = examples(&format!("## Bad\n{blocks}")).remove(0);
        Ok(follow(&example, &[help])?.map(|example| example.inputs.into_iter().map(|(_, text)| text).collect()))
    }

    fn inputs(texts: &[&str]) -> Result<Option<Vec<String>>, String> {
        Ok(Some(texts.iter().map(ToString::to_string).collect()))
    }

    #[test]
    fn edit_config_is_run_as_printed() {
        let keys = "```text dcs:/service/demo\nconfig {\"ttl\":5,\"a\":{\"b\":1}}\nleader pg1\n```\n";
        let help = "run patronictl edit-config demo -s ttl=30 -s a.b=null -p x.y='a b', or patronictl resume";
        let expected = "config {\"ttl\":30,\"postgresql\":{\"parameters\":{\"x.y\":\"a b\"}}}\nleader pg1\n";
        assert_eq!(after(keys, help), inputs(&[expected]));
        for help in ["patronictl edit-config -s a.b=HOST", "patronictl pause, then patronictl resume", "read the log"] {
            assert_eq!(after(keys, help), Ok(None), "{help}");
        }
    }

    #[test]
    fn a_diff_changes_lines_or_a_part_of_one() {
        let file = "```yaml patroni.yml whole\na: [1, 2]\nb: 3\n```\n";
        let diff = "```diff patroni.yml\n-b: 3\n@@\n-2]\n+4]\n@@\n+c: 5\n```\n```diff patroni.env\n+A=1\n```\n";
        assert_eq!(after(&format!("{file}{diff}"), ""), inputs(&["a: [1, 4]\nc: 5\n", "A=1\n"]));
        let wrong = after(&format!("{file}```diff patroni.yml\n-d: 1\n```\n"), "");
        assert_eq!(wrong, Err("the diff does not fit patroni.yml: d: 1".to_owned()));
    }
}
