//! Files of other tools that start Patroni or contain a configuration of it: Compose files, Kubernetes manifests, units of systemd,
//! cloud-init, Terraform.

use std::ops::Range;

use patrolint_model::bounds::{MAX_CONFIGURATION_BYTES, MAX_OBJECTS};
use patrolint_model::secrets::prose;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;

use crate::deployment::{Deployment, PREFIX, operator, role};
use crate::forms::content::Content;
use crate::forms::names::Names;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, kubernetes_output, names, other_tools, unfinished};
use crate::template;

pub(super) const FORM: Form = Form {
    name: "a file of another tool that starts or configures Patroni",
    shape: Shape::Text,
    example: ("compose.yml", "services:\n  pg1:\n    environment:\n      PATRONI_NAME: pg1\n"),
    read,
};

/// What makes a closer look worth it.
const MARKS: [&str; 13] = [
    PREFIX,
    "EnvironmentFile=",
    "ExecStart=",
    "SPILO_CONFIGURATION",
    "configMapGenerator:",
    "envFrom:",
    "env_file:",
    "kind: Service",
    "postgresql:",
    "role: master",
    "roleRef:",
    "secretGenerator:",
    "verbs:",
];

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    // Objects that were printed from a running cluster are read for its state too, by their own form.
    content(text).filter(|_| kubernetes_output::state(text.text).is_none())
}

pub(super) fn content(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let is_of_role = text.file.is_yaml()
        && (text.text.contains("patroni") && names::at_margin(text.text).any(role::is_mark)
            || operator::are_likely_values(text.text))
        && !Names::of_lines(text.text, text.vocabulary).are_surely_local();
    let is_likely =
        || is_of_role || MARKS.iter().any(|mark| text.text.contains(mark)) || operator::is_likely(text.text);
    // A block of text may hold a configuration without the section `postgresql`.
    let has_section = [" dcs:", " restapi:"].iter().any(|mark| text.text.contains(mark)) && text.text.contains(": |");
    let is_considered =
        text.text.len() <= MAX_CONFIGURATION_BYTES && !text.file.is_documentation() && (is_likely() || has_section);
    is_considered.then_some(())?;
    let (configurations, unsearched) = unfinished::configurations(text);
    (!configurations.is_empty() || is_likely()).then_some(())?;
    let is_yaml = text.file.is_yaml() || text.file.is_template();
    let is_generator = || names::at_margin(text.text).any(|name| name.ends_with("Generator"));
    let tool =
        other_tools::of_lines(text.text).or_else(|| is_generator().then_some("a kustomization")).filter(|_| is_yaml);
    let tool = tool.or(is_of_role.then_some("a file of variables of a role or a chart"));
    let is_unit = text.text.lines().any(|line| line.trim_end() == "[Service]");
    let (is_definition, unit) = (tool.is_some(), is_unit.then_some("a unit of systemd"));
    let what = tool.or(unit).or_else(|| (!configurations.is_empty()).then_some("a file of another tool"))?;
    if is_definition && text.text.split("\n---").take(MAX_OBJECTS).any(is_broken_resource) {
        return Some(Err(Problem::Malformed {
            form: "a Kubernetes manifest",
            reason: "it is not valid YAML".to_owned(),
        }));
    }
    let (documents, mut filled_in) = if is_definition { documents(text.text) } else { Default::default() };
    if is_of_role || is_definition && operator::is_likely(text.text) {
        filled_in = template::plain(text.text).filled_in;
    }
    let names = if is_definition { names_of_variables(text.text) } else { Vec::new() };
    let deployment = Deployment { what, text: text.text.to_owned(), documents, filled_in, names };
    let mut content = Content::Deployment(deployment, configurations);
    // The manifests of other software are as large as they like.
    if [PREFIX, "SPILO_", "patroni"].iter().any(|mark| text.text.contains(mark)) {
        let documents = if is_definition { text.text.split("\n---").count() } else { 0 };
        content = content.within(MAX_OBJECTS, documents, "documents");
        if let Some(line) = unsearched {
            let reason = format!("it has too many blocks of text; those from line {line} on are not used");
            content = Content::Bounded(Box::new(content), reason);
        }
    }
    Some(Ok(content))
}

/// Whether an operator's resource, or one with Patroni's variables, is no YAML. A template is left to the tool that renders it.
fn is_broken_resource(document: &str) -> bool {
    let version = document.lines().find(|line| line.starts_with("apiVersion:"));
    let is_resource = version.is_some_and(|line| operator::is_likely(line) || document.contains(PREFIX));
    is_resource && template::plain(document).filled_in.is_empty() && yaml::parse_as_go(NOWHERE, document).is_err()
}

/// The documents of a text, and what another program fills in; those that are no YAML are left out.
fn documents(text: &str) -> (Vec<Node>, Vec<Range<usize>>) {
    let mut documents = Vec::new();
    let mut filled_in = Vec::new();
    let mut start = 0;
    for part in text.split_inclusive("\n---").take(MAX_OBJECTS) {
        let (from, document) = (start, part.strip_suffix("---").unwrap_or(part));
        start += part.len();
        let mut tree = yaml::parse_as_go(NOWHERE, document);
        if tree.is_err() {
            let plain = template::plain(document);
            tree = yaml::parse_as_go(NOWHERE, &plain.text);
            filled_in.extend(plain.filled_in.into_iter().map(|mark| mark.start + from..mark.end + from));
        }
        let Ok(mut tree) = tree else { continue };
        tree.shift(from);
        // A template of OpenShift holds its objects in a list, and fills in its parameters as `${NAME}`.
        let is_template = tree.get("kind").and_then(Node::as_str) == Some("Template");
        if let Some(objects) = tree.get("objects").and_then(Node::as_sequence).filter(|_| is_template) {
            let marks =
                template::plain(document).filled_in.into_iter().filter(|mark| document[mark.clone()].contains("${"));
            filled_in.extend(marks.map(|mark| mark.start + from..mark.end + from));
            documents.extend(objects.iter().take(MAX_OBJECTS).cloned());
        } else {
            documents.push(tree);
        }
    }
    (documents, filled_in)
}

fn names_of_variables(text: &str) -> Vec<Range<usize>> {
    let mut start = 0;
    let mut names = Vec::new();
    for line in text.split_inclusive('\n') {
        names.extend(variable(line).map(|name| start + name.start..start + name.end));
        start += line.len();
    }
    names
}

/// The name of the variable that a line sets: `PATRONI_NAME: pg1`, `- PATRONI_NAME=pg1`, `- name: PATRONI_NAME`.
fn variable(line: &str) -> Option<Range<usize>> {
    let start = line.find(PREFIX)?;
    let is_of_name = |letter: char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || letter == '_';
    let length = line[start..].find(|letter| !is_of_name(letter)).unwrap_or(line.len() - start);
    let before = line[..start].trim_end_matches(['"', '\'']).trim();
    let after = line[start + length..].trim_start_matches(['"', '\'']).trim_start();
    let is_key = ["", "-"].contains(&before) && after.starts_with([':', '=']);
    let is_item = before.trim_start_matches(['-', ' ', '{']) == "name:" && (after.is_empty() || after.starts_with(','));
    let is_harmless = !prose::has_random_part(&line[start..start + length]);
    (is_harmless && (is_key || is_item)).then_some(start..start + length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_keep_their_places() {
        let text = "a: 1\n---\nb: {{ x }}\n--- # c\nd: [\n---\ne: 2";
        let (documents, filled_in) = documents(text);
        let places = documents.iter().filter_map(|document| text[document.span.start..].lines().next());
        assert_eq!(places.collect::<Vec<_>>(), ["a: 1", "b: {{ x }}", "e: 2"]);
        assert_eq!(filled_in.into_iter().map(|mark| &text[mark]).collect::<Vec<_>>(), ["{{ x }}"]);
    }

    #[test]
    fn lines_that_set_a_variable() {
        let check = |line: &str, expected: Option<&str>| {
            assert_eq!(variable(line).map(|name| &line[name]), expected, "{line}");
        };
        check("  PATRONI_NAME: ${NAME:-pg1}\r\n", Some("PATRONI_NAME"));
        check("  - PATRONI_NAME=pg1\n", Some("PATRONI_NAME"));
        check("  - \"PATRONI_NAME=pg1\"", Some("PATRONI_NAME"));
        check("  - name: PATRONI_NAME\n", Some("PATRONI_NAME"));
        check("  - {name: PATRONI_NAME, value: pg1}\n", Some("PATRONI_NAME"));
        for line in
            ["  # PATRONI_NAME: pg1", "  image: patroni:${PATRONI_TAG:-4.0.6}", "  value: $(PATRONI_NAME)", "name: a"]
        {
            check(line, None);
        }
    }
}
