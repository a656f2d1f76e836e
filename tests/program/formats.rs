//! The findings of a check in every format: the readers of each take it, and all get the same.

use std::fs;
use std::path::Path;

use patrolint::{Detail, File, Look, Options};
use patrolint_answer::format::Format;
use patrolint_incidents::loading;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use patrolint_output::selection::covered;
use serde_json::Value;
use serde_sarif::sarif::Sarif;

/// Code, line and severity of a finding.
type Found = Vec<(String, u64, &'static str)>;

/// Reads the findings of a report.
type Reader = fn(&str) -> Found;

fn written(report: &CoveredReport<'_>, format: Format) -> String {
    let mut out = Vec::new();
    report.write(format, Look::new(false, None), Detail::Usual, &mut out).expect("findings have every such format");
    String::from_utf8(out).expect("it is UTF-8")
}

/// `error`, `warning` or `note`, by the word that a format has for it.
fn severity(word: &Value, words: [&str; 3]) -> &'static str {
    let at = words.iter().position(|known| Some(*known) == word.as_str());
    ["error", "warning", "note"][at.unwrap_or_else(|| panic!("{word} is no severity"))]
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

fn in_lines(output: &str) -> Found {
    let lines = output.lines().map(|line| serde_json::from_str::<Value>(line).expect("each line is JSON"));
    let found = lines.filter(|line| line["type"] == "finding");
    found
        .map(|line| {
            let first = &line["labels"][0]["line"];
            (
                text(&line["code"]),
                first.as_u64().unwrap_or(1),
                severity(&line["severity"], ["error", "warning", "note"]),
            )
        })
        .collect()
}

fn in_sarif(output: &str) -> Found {
    serde_json::from_str::<Sarif>(output).expect("it is SARIF");
    let document: Value = serde_json::from_str(output).expect("it is JSON");
    let run = &document["runs"][0];
    let results = run["results"].as_array().expect("a run has results");
    let rules = run["tool"]["driver"]["rules"].as_array().expect("there are rules");
    results
        .iter()
        .map(|result| {
            assert!(rules.iter().any(|rule| rule["id"] == result["ruleId"]), "{} is described", result["ruleId"]);
            let line = &result["locations"][0]["physicalLocation"]["region"]["startLine"];
            (
                text(&result["ruleId"]),
                line.as_u64().unwrap_or(1),
                severity(&result["level"], ["error", "warning", "note"]),
            )
        })
        .collect()
}

fn in_gitlab(output: &str) -> Found {
    let issues: Vec<Value> = serde_json::from_str(output).expect("it is a JSON list");
    let mut prints: Vec<&str> = issues.iter().filter_map(|issue| issue["fingerprint"].as_str()).collect();
    prints.sort_unstable();
    prints.dedup();
    assert_eq!(prints.len(), issues.len(), "each issue has a fingerprint of its own");
    issues
        .iter()
        .map(|issue| {
            let line = issue["location"]["lines"]["begin"].as_u64().expect("a line");
            (text(&issue["check_name"]), line, severity(&issue["severity"], ["major", "minor", "info"]))
        })
        .collect()
}

fn in_github(output: &str) -> Found {
    let mut lines = output.lines();
    let coverage = lines.next_back().expect("the last line says what was checked");
    assert!(!coverage.starts_with("::"), "{coverage}");
    lines
        .map(|line| {
            let (head, _) = line.trim_start_matches(':').split_once("::").expect("a command has a text");
            let (kind, properties) = head.split_once(' ').expect("it has properties");
            let property =
                |name: &str| properties.split(',').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
            let line = property("line").map_or(1, |line| line.parse().expect("a number"));
            let code = property("title").and_then(|title| title.split(' ').next()).expect("a title");
            (code.to_owned(), line, severity(&kind.into(), ["error", "warning", "notice"]))
        })
        .collect()
}

fn in_junit(output: &str) -> Found {
    let report = junit_parser::from_reader(output.as_bytes()).expect("it is JUnit's XML");
    let cases = report.suites.into_iter().flat_map(|suite| suite.cases);
    let found = cases.filter(|case| case.original_name != "nothing found");
    found
        .map(|case| {
            let (name, line) = case.original_name.split_once(", line ").expect("a name has a line");
            let code = name.split(' ').next().expect("a name has a code").to_owned();
            let kind = match case.status {
                junit_parser::TestStatus::Failure(failure) => {
                    severity(&failure.failure_type.into(), ["error", "warning", ""])
                }
                _ => "note",
            };
            // A counter follows the line if the name would repeat.
            (code, line.split(' ').next().and_then(|line| line.parse().ok()).expect("a number"), kind)
        })
        .collect()
}

fn in_checkstyle(output: &str) -> Found {
    let attribute = |line: &str, name: &str| {
        let (_, rest) = line.split_once(&format!(" {name}=\"")).unwrap_or_else(|| panic!("{line} has no {name}"));
        rest.split('"').next().expect("a value ends").to_owned()
    };
    let errors = output.lines().filter(|line| line.trim_start().starts_with("<error "));
    errors
        .map(|line| {
            let code = attribute(line, "source").trim_start_matches("patrolint.").to_owned();
            let kind = severity(&attribute(line, "severity").into(), ["error", "warning", "info"]);
            (code, attribute(line, "line").parse().expect("a number"), kind)
        })
        .collect()
}

fn in_markdown(output: &str) -> Found {
    let items = output.lines().filter_map(|line| line.strip_prefix("- **"));
    items
        .flat_map(|item| {
            let (kind, rest) = item.split_once("** ").expect("a severity");
            let places = rest.strip_suffix(")").and_then(|rest| rest.rsplit(" (").next()).unwrap_or_default();
            places.split(", ").map(move |place| {
                (
                    rest.split(':').next().expect("a code").to_owned(),
                    place.rsplit_once(':').and_then(|(_, line)| line.parse().ok()).unwrap_or(1),
                    severity(&kind.into(), ["error", "warning", "note"]),
                )
            })
        })
        .collect()
}

/// Every folder of recorded clusters and configurations.
fn inputs() -> Vec<(String, Vec<File>)> {
    fn files(folder: &Path, found: &mut Vec<File>) {
        for entry in fs::read_dir(folder).expect("there is such a folder") {
            let path = entry.expect("it has an entry").path();
            match path.is_dir() {
                true => files(&path, found),
                false => {
                    found.push(File::new(path.to_str().expect("its name is UTF-8"), fs::read(&path).expect("a file")))
                }
            }
        }
    }
    let folders =
        ["fixtures/captured", "fixtures/config"].into_iter().flat_map(|folder| fs::read_dir(folder).expect("fixtures"));
    let folders = folders.map(|entry| entry.expect("an entry").path()).filter(|path| path.is_dir());
    folders
        .map(|folder| {
            let mut found = Vec::new();
            files(&folder, &mut found);
            (folder.display().to_string(), found)
        })
        .collect()
}

#[test]
fn every_format_has_the_same_findings() {
    let readers: [(Format, Reader); 6] = [
        (Format::Sarif, in_sarif),
        (Format::Gitlab, in_gitlab),
        (Format::Github, in_github),
        (Format::Junit, in_junit),
        (Format::Checkstyle, in_checkstyle),
        (Format::Markdown, in_markdown),
    ];
    let mut count = 0;
    for (name, files) in inputs() {
        let analysis = loading::load(files, Options::default()).expect("fixtures are read");
        let report = covered(&analysis, Report::Findings(analysis.check()));
        let mut expected = in_lines(&written(&report, Format::JsonLines));
        expected.sort();
        count += expected.len();
        for (format, read) in readers {
            // Files come in their own order where a format lists them.
            let mut found = read(&written(&report, format));
            found.retain(|(code, ..)| code != "input");
            found.sort();
            let mut expected = expected.clone();
            // Markdown names a place once, even if a cause has several findings there.
            if format == Format::Markdown {
                found.dedup();
                expected.dedup();
            }
            assert_eq!(found, expected, "{name} as {format}");
        }
    }
    assert!(100 < count, "{count} findings are too few to compare");
}

#[test]
fn what_is_in_a_message_ends_no_line_and_no_element() {
    let name = "a\"<b>,:%&'`*\u{1b}[31m.yml";
    let text = "scope: demo\nname: pg1\nttll: '<script>alert(1)</script>'\n\"a<b>&\\n|*x*\": 1\n";
    let analysis = loading::load([File::new(name, text)], Options::default()).expect("it is a configuration");
    let findings = analysis.check();
    let count = findings.findings.len();
    assert!(1 < count, "both keys are unknown");
    let report = covered(&analysis, Report::Findings(findings));
    let outputs = [Format::Sarif, Format::Gitlab, Format::Github, Format::Junit, Format::Checkstyle, Format::Markdown]
        .map(|format| written(&report, format));
    for output in &outputs {
        assert!(
            !output.contains('\u{1b}') && !output.contains("<b>") || output.starts_with(['{', '[', ':']),
            "{output}"
        );
    }
    let counts = [in_sarif, in_gitlab, in_github, in_junit, in_checkstyle, in_markdown]
        .iter()
        .zip(&outputs)
        .map(|(read, output)| read(output).len());
    assert_eq!(counts.collect::<Vec<_>>(), [count; 6]);
}
