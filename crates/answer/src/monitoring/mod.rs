//! Answers as monitoring systems take them: a Nagios plugin's output, and metrics for Prometheus' textfile collector.

use std::collections::BTreeSet;
use std::io::{self, Write};

use crate::document::terminal::printable;
use crate::verdict::codes::State;

/// The report for a monitoring system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// The cluster, or the clusters separated by commas; empty if there is none.
    pub scope: String,
    /// The labels that tell its series from those of other runs in the same directory: the command, and its question.
    pub labels: Labels,
    /// How bad it is.
    pub state: State,
    /// In one line.
    pub summary: String,
    /// Further details, a line each.
    pub details: Vec<String>,
    /// The numbers to record.
    pub metrics: Vec<Metric>,
}

/// Names and values of labels.
pub type Labels = Vec<(&'static str, String)>;

/// The label that names the command.
pub fn command_label(command: &str) -> Labels {
    vec![("command", command.to_owned())]
}

/// The label that tells the groups of a Citus cluster apart. Other clusters have none.
pub fn group_label(group: Option<u32>) -> Labels {
    group.map(|group| ("group", group.to_string())).into_iter().collect()
}

/// The state of one of the clusters that a run has checked.
pub fn cluster_state(cluster: &patrolint_evidence::snapshot::ClusterSnapshot, state: State) -> Metric {
    let names = vec![("scope", cluster.scope.clone()), ("dcs_namespace", cluster.namespace.clone())];
    let help = "State of one of several clusters: 0 ok, 1 warning, 2 critical, 3 unknown.";
    Metric { name: "cluster_state", help, labels: [names, group_label(cluster.group)].concat(), value: state as u64 }
}

/// When the cluster was read, or when the attempt failed. An alert on its age notices a file that is no longer written.
pub fn timestamp(seconds: u64) -> Metric {
    let help = "When the cluster was read, or the attempt failed, in seconds since 1970.";
    Metric { name: "timestamp_seconds", help, labels: Vec::new(), value: seconds }
}

impl Service {
    /// A run that has failed for this reason.
    pub fn failed(scope: String, labels: Labels, reason: &str) -> Self {
        Self {
            scope,
            labels,
            state: State::Unknown,
            summary: reason.to_owned(),
            details: Vec::new(),
            metrics: Vec::new(),
        }
    }
}

/// A number with its name and labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Its name without `patrolint_`.
    pub name: &'static str,
    /// What the number means, in one sentence.
    pub help: &'static str,
    /// Names and values of labels. They replace those of the service that have the same name.
    pub labels: Vec<(&'static str, String)>,
    /// The number itself.
    pub value: u64,
}

/// One line with the state and the numbers, then a line for each detail.
///
/// Source: the Nagios plugin development guidelines, 2.6 (performance data).
///
/// # Errors
///
/// The writer's.
pub fn write_nagios(service: &Service, out: &mut impl Write) -> io::Result<()> {
    // A `|` ends the text.
    let line = |text: &str| printable(text).replace('|', "/").replace('\n', " ");
    let of = if service.scope.is_empty() { String::new() } else { format!(" {}", service.scope) };
    let mut numbers = String::new();
    for metric in &service.metrics {
        let labels: String = metric.labels.iter().map(|(_, value)| format!("_{value}")).collect();
        let label = line(&format!("{}{labels}", metric.name)).replace(['\'', '='], "");
        numbers.push_str(&format!(" '{label}'={}", metric.value));
    }
    let numbers = if numbers.is_empty() { numbers } else { format!(" |{numbers}") };
    writeln!(out, "PATROLINT {}{} - {}{numbers}", service.state.word(), line(&of), line(&service.summary))?;
    service.details.iter().try_for_each(|detail| writeln!(out, "{}", line(detail)))
}

/// The numbers in Prometheus' text format, the state among them.
///
/// # Errors
///
/// The writer's.
pub fn write_prometheus(service: &Service, out: &mut impl Write) -> io::Result<()> {
    let state = Metric {
        name: "state",
        help: "State: 0 ok, 1 warning, 2 critical, 3 unknown.",
        labels: Vec::new(),
        value: service.state as u64,
    };
    let metrics: Vec<&Metric> = std::iter::once(&state).chain(&service.metrics).collect();
    let mut named = BTreeSet::new();
    for metric in &metrics {
        if named.insert(metric.name) {
            writeln!(out, "# HELP patrolint_{} {}\n# TYPE patrolint_{} gauge", metric.name, metric.help, metric.name)?;
            for same in metrics.iter().filter(|same| same.name == metric.name) {
                let scope = ("scope", service.scope.clone());
                let is_free = |label: &&(&str, String)| same.labels.iter().all(|(name, _)| *name != label.0);
                let of_run = service.labels.iter().filter(is_free);
                let labels = std::iter::once(&scope).filter(is_free).chain(&same.labels).chain(of_run);
                let labels: Vec<String> =
                    labels.map(|(name, value)| format!("{name}=\"{}\"", escaped(value))).collect();
                writeln!(out, "patrolint_{}{{{}}} {}", same.name, labels.join(","), same.value)?;
            }
        }
    }
    Ok(())
}

fn escaped(value: &str) -> String {
    printable(value).replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service() -> Service {
        let metric = |labels| Metric { name: "findings", help: "Findings.", labels, value: 2 };
        Service {
            scope: "de\"mo".to_owned(),
            labels: Vec::new(),
            state: State::Warning,
            summary: "two | things\n".to_owned(),
            details: vec!["one".to_owned()],
            metrics: vec![
                metric(vec![("severity", "error".to_owned())]),
                Metric { name: "other", help: "Other.", labels: Vec::new(), value: 0 },
                metric(vec![("severity", "note".to_owned())]),
            ],
        }
    }

    #[test]
    fn nagios_gets_one_line_with_numbers_and_then_details() {
        let mut out = Vec::new();
        write_nagios(&service(), &mut out).expect("memory takes it");
        let expect = "PATROLINT WARNING de\"mo - two / things  | 'findings_error'=2 'other'=0 'findings_note'=2\none\n";
        assert_eq!(String::from_utf8(out).expect("UTF-8"), expect);
    }

    #[test]
    fn a_name_breaks_no_line() {
        let metric =
            Metric { name: "x", help: "X.", labels: vec![("member", "pg2\nOK\u{1b}[31m".to_owned())], value: 1 };
        let service = Service { scope: "a\u{1b}b".to_owned(), metrics: vec![metric], ..service() };
        for write in [write_nagios, write_prometheus] {
            let mut out = Vec::new();
            write(&service, &mut out).expect("memory takes it");
            let text = String::from_utf8(out).expect("UTF-8");
            assert!(!text.contains('\u{1b}') && !text.lines().any(|line| line.starts_with("OK")), "{text}");
        }
    }

    #[test]
    fn prometheus_gets_each_metric_once_with_all_its_labels() {
        let mut out = Vec::new();
        write_prometheus(&service(), &mut out).expect("memory takes it");
        let expect = r#"# HELP patrolint_state State: 0 ok, 1 warning, 2 critical, 3 unknown.
# TYPE patrolint_state gauge
patrolint_state{scope="de\"mo"} 1
# HELP patrolint_findings Findings.
# TYPE patrolint_findings gauge
patrolint_findings{scope="de\"mo",severity="error"} 2
patrolint_findings{scope="de\"mo",severity="note"} 2
# HELP patrolint_other Other.
# TYPE patrolint_other gauge
patrolint_other{scope="de\"mo"} 0
"#;
        assert_eq!(String::from_utf8(out).expect("UTF-8"), expect);
    }
}
