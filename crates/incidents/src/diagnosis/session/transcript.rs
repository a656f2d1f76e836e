//! Turns pasted lines into those of a plain terminal: one line for each command, followed by its output.

use patrolint_logs::timeline::Place;
use patrolint_model::dcs_key::RawValue;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{json, python, yaml};

type PastedLine = (Place, RawValue);

const MAX_COMMAND_LINES: usize = 20;
const MAX_RESULT_LINES: usize = 300;

/// Gives each plain line to `out`, with the place where it begins.
pub(super) fn read(mut lines: &[PastedLine], out: &mut dyn FnMut(Place, &str)) {
    while let [(place, _), ..] = lines {
        let (text, count) = task_result(lines).unwrap_or_else(|| whole_command(lines));
        text.lines().for_each(|line| out(*place, line.trim()));
        lines = &lines[count..];
    }
}

/// The first line with those that continue it after a backslash or inside a JSON body, and their number.
fn whole_command(lines: &[PastedLine]) -> (String, usize) {
    let mut command = String::new();
    for (index, (_, RawValue(line))) in lines.iter().take(MAX_COMMAND_LINES).enumerate() {
        command.extend([line.trim().trim_end_matches('\\').trim_end(), " "]);
        let has_open_body = command.contains("over") && command.rfind('}') < command.rfind("'{");
        if !line.trim_end().ends_with('\\') && !has_open_body {
            return (command, index + 1);
        }
    }
    (lines[0].1.0.clone(), 1)
}

/// The command and the output in the result of an Ansible task, in JSON or YAML, and the number of its lines.
fn task_result(lines: &[PastedLine]) -> Option<(String, usize)> {
    let ((_, RawValue(first)), others) = lines.split_first()?;
    let start = first.split_once(" =>").filter(|(head, _)| head.contains(": [") || head.contains(" | "))?.1.trim();
    let (result, count) = if start.starts_with('{') {
        (json::parse(SourceId(u32::MAX), start).ok()?, 1)
    } else {
        let indent = |line: &str| line.len() - line.trim_start().len();
        let below = others.iter().map(|(_, RawValue(line))| line.as_str()).take(MAX_RESULT_LINES);
        let block: Vec<&str> = below.take_while(|line| indent(first) < indent(line)).collect();
        (yaml::parse(SourceId(u32::MAX), &block.join("\n")).ok()?, 1 + block.len())
    };
    let output = ["stdout", "stderr", "content"].into_iter().filter_map(|name| result.get(name)?.as_str());
    let text = output.fold(command_of_task(&result)?, |text, output| text + "\n" + output);
    Some((text, count))
}

/// The modules `command` and `shell` report their command. The module `uri` reports its URL and the status.
fn command_of_task(result: &Node) -> Option<String> {
    if let Some(command) = result.get("cmd") {
        let words = command.as_sequence().unwrap_or(std::slice::from_ref(command));
        return Some(words.iter().map(|word| python::str(&word.value)).collect::<Vec<_>>().join(" "));
    }
    let (url, status) = (result.get("url")?.as_str()?, python::int(&result.get("status")?.value)?);
    let body =
        result.at(&["invocation", "module_args", "body"]).map(|body| python::str(&body.value).replace('\'', "\""));
    Some(format!("POST {url}{}\nHTTP {status}", body.map(|body| format!(" '{body}'")).unwrap_or_default()))
}
