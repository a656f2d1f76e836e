//! What tells the problems of one rule apart, whatever their words are.

use minijinja::Value;
use minijinja::value::ValueKind;

use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;

/// A longer line is a whole document, such as a key of the DCS.
const MAX_LINE_BYTES: usize = 200;

/// So many items of a list are part of a subject.
const MAX_ITEMS: usize = 50;

/// What tells a problem from the other problems of its rule in its file. It stays the same if lines move, a measured number changes, or the
/// page is reworded. Baselines store its hash, so its form must not change.
pub(crate) fn identity(finding: &Problem, sources: &SourceMap) -> String {
    let mut parts = vec![finding.severity.name().to_owned(), finding.subject.join(" ")];
    // Several members can share a file.
    if !finding.is_in_file || finding.labels.is_empty() {
        let groupless = finding.cluster.iter().map(|(namespace, scope, _)| format!("{namespace}/{scope}"));
        let group = finding.cluster.as_ref().and_then(|(.., group)| *group).map(|group| group.to_string());
        parts.extend(groupless.chain(group).chain(finding.member.clone()));
    }
    // The key of a member changes all the time.
    for span in finding.labels.iter().map(|label| label.span).filter(|_| finding.is_in_file || finding.member.is_none())
    {
        let source = sources.get(span.source);
        let line = source.line(source.line_of(span.start)).map(|(_, line)| line.trim());
        let mut texts = line.into_iter().chain([source.slice(span.start, span.end)]);
        parts.extend(texts.find(|text| text.len() <= MAX_LINE_BYTES && !text.starts_with('{')).map(str::to_owned));
    }
    parts.join("\n")
}

/// The names among the values that a rule has found, and the names of its flags that are set. Numbers and phrases are left out.
pub(crate) fn subject_of(values: &[(&'static str, Value)]) -> Vec<String> {
    let mut names = Vec::new();
    for (name, value) in values {
        if value.kind() == ValueKind::Bool && value.is_true() {
            names.push((*name).to_owned());
        }
        add_names(value, 2, &mut names);
    }
    names
}

fn add_names(value: &Value, depth: usize, names: &mut Vec<String>) {
    let parts = || value.try_iter().into_iter().flatten().take(if depth == 0 { 0 } else { MAX_ITEMS });
    match value.kind() {
        ValueKind::Seq | ValueKind::Iterable => parts().for_each(|item| add_names(&item, depth - 1, names)),
        ValueKind::Map => match value.get_attr("name") {
            Ok(name) if name.kind() == ValueKind::String => names.push(name.to_string()),
            _ => parts().flat_map(|key| value.get_item(&key)).for_each(|field| add_names(&field, depth - 1, names)),
        },
        _ => {
            let is_name =
                |text: &&str| (1..=MAX_LINE_BYTES).contains(&text.len()) && !text.contains(char::is_whitespace);
            names.extend(value.as_str().filter(is_name).map(str::to_owned));
        }
    }
}
