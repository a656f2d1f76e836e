//! Over the recordings of broken clusters: cutting, removing or garbling a file never turns the answer green without saying what is missing.

use std::path::Path;

use patrolint::Severity;
use patrolint::{File, Options};
use patrolint_answer::verdict::codes::Exit;
use patrolint_decision::prediction::Question;
use patrolint_incidents::loading;
use patrolint_output::prediction;
use patrolint_output::report::Report;
use patrolint_output::selection::covered;
use rayon::prelude::*;

const BROKEN: [&str; 7] = [
    "all-replicas-nofailover-415",
    "failsafe-415-etcd-down",
    "paused-415",
    "receive-lag-415",
    "replay-paused-415",
    "strict-no-standby-415",
    "sync-415-standby-crashed-expired",
];

/// The ways in which a user passes a cluster: the beginnings of the names of the files.
const SELECTIONS: [&[&str]; 5] = [
    &[
        "capture.json",
        "dcs/etcdctl-get.json",
        "dcs/UNREACHABLE",
        "rest/pg1/patroni",
        "rest/pg2/patroni",
        "rest/pg3/patroni",
    ],
    &["dcs/etcdctl-get.simple"],
    &["dcs/etcdctl-get.fields"],
    &["patronictl/list-extended", "patronictl/show-config"],
    &["patronictl/list.json", "patronictl/show-config"],
];

type Files = Vec<(String, Vec<u8>)>;

/// For check, quorum and predict crash: whether the exit code is 0. With them, what the answers name as missing.
fn judge(files: &Files) -> ([bool; 3], Vec<String>) {
    let files = files.iter().map(|(name, bytes)| File::new(name.clone(), bytes.clone()));
    let Ok(analysis) = loading::load(files, Options::default()) else { return ([false; 3], Vec::new()) };
    let checked = analysis.check();
    let mut missing: Vec<String> = checked.unknown.iter().map(|rule| rule.code.to_string()).collect();
    missing.extend(analysis.coverage().layers.iter().map(|layer| format!("{layer:?}")));
    let reports = [
        Some(Report::Findings(checked)),
        analysis.quorum().ok().map(|it| Report::Quorum(Box::new(it))),
        analysis.predict(&Question::crash()).ok().map(|it| Report::Prediction(Box::new(prediction::Report::new(it)))),
    ];
    let is_green = |report| covered(&analysis, report).assessment().exit(Some(Severity::Warning)) == Exit::Clean;
    (reports.map(|report| report.is_some_and(is_green)), missing)
}

/// Each damage with its name; `None` removes the file.
fn damages(bytes: &[u8]) -> Vec<(String, Option<Vec<u8>>)> {
    let mut all = vec![("removed".to_owned(), None)];
    for at in (0..12).map(|part| bytes.len() * part / 12) {
        all.push((format!("cut at byte {at}"), Some(bytes[..at].to_vec())));
        let garbled = [&bytes[..at], b"\xff\0<<<\n>>>", &bytes[(at + 20).min(bytes.len())..]].concat();
        all.push((format!("garbled at byte {at}"), Some(garbled)));
    }
    for width in [40, 80, 120] {
        let lines = bytes.split(|byte| *byte == b'\n').map(|line| &line[..line.len().min(width)]);
        all.push((format!("cut to {width} columns"), Some(lines.collect::<Vec<_>>().join(&b'\n'))));
    }
    all
}

#[test]
fn damage_never_turns_an_answer_green_in_silence() {
    let cases: Vec<_> =
        BROKEN.into_iter().flat_map(|capture| SELECTIONS.map(|selection| (capture, selection))).collect();
    let results = cases.into_par_iter().map(|(capture, selection)| {
        let top = Path::new("fixtures/captured").join(capture);
        let names = selection.iter().flat_map(|start| ["", ".json", ".txt", ".yml"].map(|end| format!("{start}{end}")));
        let files: Files =
            names.filter_map(|name| Some((format!("{capture}/{name}"), std::fs::read(top.join(name)).ok()?))).collect();
        let (was_green, was_missing) = judge(&files);
        let (mut tried, mut wrong) = (0, Vec::new());
        for (index, (name, bytes)) in files.iter().enumerate().filter(|_| was_green.contains(&false)) {
            for (damage, bytes) in damages(bytes) {
                let mut damaged = files.clone();
                match bytes {
                    Some(bytes) => damaged[index].1 = bytes,
                    None => drop(damaged.remove(index)),
                }
                let (is_green, missing) = judge(&damaged);
                let has_turned = is_green.iter().zip(was_green).any(|(is, was)| *is && !was);
                if has_turned && missing.iter().all(|it| was_missing.contains(it)) {
                    wrong.push(format!("{name} {damage}: {was_green:?} becomes {is_green:?}"));
                }
                tried += 1;
            }
        }
        (tried, wrong)
    });
    let (tried, wrong): (Vec<usize>, Vec<Vec<String>>) = results.unzip();
    assert!(wrong.concat().is_empty(), "{}", wrong.concat().join("\n"));
    assert!(tried.iter().sum::<usize>() > 1000, "{tried:?}");
}
