//! Any log of any program gives one true timeline. `fixtures/logs` has what the real programs wrote.

mod clocks;
mod disguises;
mod folding;
mod forms;
mod masking;
mod writers;

use std::fs;
use std::path::{Path, PathBuf};

use patrolint::{File, Options};
use patrolint_incidents::diagnosis::report::Report;
use patrolint_incidents::loading;
use patrolint_logs::options::LogOptions;
use patrolint_logs::timeline::LogEvent;

fn fixture(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/logs").join(path)
}

fn read(path: &str) -> String {
    fs::read_to_string(fixture(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The names of the files in a folder of `fixtures/logs`, sorted.
fn names_in(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(fixture(folder)).expect("it is there").flatten();
    let mut names: Vec<String> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

fn diagnose_with(files: &[(impl AsRef<str>, impl AsRef<str>)], logs: LogOptions) -> Report {
    let files = files.iter().map(|(name, text)| File::new(name.as_ref(), text.as_ref()));
    loading::diagnose(files, Options::default(), logs).expect("there are logs")
}

fn diagnose(files: &[(impl AsRef<str>, impl AsRef<str>)]) -> Report {
    diagnose_with(files, LogOptions::default())
}

fn events(files: &[(impl AsRef<str>, impl AsRef<str>)]) -> Vec<LogEvent> {
    diagnose(files).diagnosis.material.timeline.events
}

/// The changes of the leader that a diagnosis finds.
fn changes(report: &Report) -> Vec<String> {
    let incidents = report.diagnosis.incidents.iter();
    incidents.map(|it| format!("{:?} {:?} {:?} {:?}", it.action, it.outcome, it.leader, it.winner)).collect()
}

/// Lines of Patroni from seconds after 10:00:00 and messages.
fn logged(lines: &[(u32, &str)]) -> String {
    let line = |(second, message): &(u32, &str)| {
        format!("2026-05-19 {:02}:{:02}:{:02},100 {message}\n", 10 + second / 3600, second / 60 % 60, second % 60)
    };
    lines.iter().map(line).collect()
}
