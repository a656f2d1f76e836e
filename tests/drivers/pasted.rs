//! Compares what patrolint reads from the outputs of patronictl: records (JSON lines) on standard input, a line for each difference on
//! standard output. `tests/oracle/compare_tables.py` makes the records, and runs it.
//!
//! A record holds the keys of a cluster (`dcs`), and what the patronictl of a release printed for them (`texts`, by form). Every text has to
//! show the same members; and what is predicted from the table and `show-config` must not contradict what is predicted from the keys.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};
use std::process::ExitCode;

use patrolint::prediction::{Question, Verdict};
use patrolint::{File, Given, Options};
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_formats::input::RawFile;
use patrolint_incidents::loading;
use serde_json::{Value as Json, json};

fn main() -> ExitCode {
    let mut out = io::stdout().lock();
    let mut counts = Counts::default();
    for line in io::stdin().lock().lines() {
        let record = line.map_err(|error| error.to_string());
        let record = record.and_then(|line| serde_json::from_str::<Json>(&line).map_err(|error| error.to_string()));
        let differences = match record {
            Ok(record) => [facts(&record), predictions(&record, &mut counts)].concat(),
            Err(error) => {
                eprintln!("error: not a record: {error}");
                return ExitCode::from(2);
            }
        };
        if differences.iter().any(|difference| writeln!(out, "{difference}").is_err()) {
            return ExitCode::from(2);
        }
    }
    for (fact, count) in &counts.open {
        eprintln!("{count} depend on {fact}");
    }
    eprintln!(
        "{} predictions, {} of them certain, {} of those that the keys settle",
        counts.all, counts.certain, counts.settled
    );
    ExitCode::SUCCESS
}

#[derive(Default)]
struct Counts {
    all: usize,
    certain: usize,
    settled: usize,
    /// What predictions depend on that the keys settle.
    open: BTreeMap<String, usize>,
}

/// The differences between the members that the texts show.
fn facts(record: &Json) -> Vec<String> {
    let texts: Vec<(&String, Result<ClusterSnapshot, String>)> =
        record["texts"].as_object().into_iter().flatten().map(|(form, text)| (form, cluster(text))).collect();
    let Some((_, first)) = texts.first() else { return Vec::new() };
    let id = format!("{} {}", record["patroni"], record["id"]);
    let first = match first {
        Ok(first) => first,
        Err(error) => return vec![format!("{id}: {error}")],
    };
    let difference = |(form, read): &(&String, Result<ClusterSnapshot, String>)| match read {
        Err(error) => Some(format!("{id} {form}: {error}")),
        Ok(read) => Some(format!("{id} {form}: {}", differing(first, read)?)),
    };
    texts.iter().filter_map(difference).collect()
}

/// The one cluster that a text shows.
fn cluster(text: &Json) -> Result<ClusterSnapshot, String> {
    let bytes = text.as_str().unwrap_or_default().as_bytes().to_vec();
    let file = RawFile { name: "-".to_owned(), bytes, named: true, unread: None };
    let mut snapshot = Snapshot::assemble(vec![file]).map_err(|error| error.to_string())?;
    match (snapshot.problems.first(), snapshot.clusters.len()) {
        (Some(problem), _) => Err(problem.to_string()),
        (None, 1) => Ok(snapshot.clusters.remove(0)),
        (None, count) => Err(format!("{count} clusters")),
    }
}

/// The first key that one shows otherwise.
fn differing(one: &ClusterSnapshot, two: &ClusterSnapshot) -> Option<String> {
    let keys = |cluster: &ClusterSnapshot| cluster.dcs.iter().flat_map(|dcs| dcs.keys.clone()).collect::<Vec<_>>();
    let (one, two) = (keys(one), keys(two));
    let is_of_all = |name: &str| name.starts_with("members/") || matches!(name, "leader" | "status" | "sync");
    let value = |keys: &[(String, _)], name: &str| {
        let key: Option<&patrolint_model::dcs_key::DcsKey> =
            keys.iter().find(|(known, _)| known == name).map(|(_, key)| key);
        key.and_then(|key| key.json.clone())
    };
    let mut names = one.iter().chain(&two).map(|(name, _)| name.as_str()).filter(|name| is_of_all(name));
    let name = names.find(|name| value(&one, name) != value(&two, name))?;
    Some(format!("{name} is {:?}, not {:?}", value(&two, name), value(&one, name)))
}

/// The predictions from the table that contradict those from the keys.
fn predictions(record: &Json, counts: &mut Counts) -> Vec<String> {
    if record["pasted"]["list"].is_null() {
        return Vec::new();
    }
    let patroni = record["patroni"].as_str().and_then(|release| release.parse().ok());
    let given = Given { patroni, now: record["now"].as_f64(), ..Given::default() };
    let options = || Options { given, ..Options::default() };
    let keys = record["dcs"].as_object().into_iter().flatten().filter_map(|(name, value)| {
        Some((format!("/service/oracle/{name}"), json!({"value": value.as_str()?, "revision": 1})))
    });
    let dump =
        json!({"patrolint_keys": 1, "dcs": "etcd3", "revision": 9, "keys": keys.collect::<serde_json::Map<_, _>>()});
    let files = ["list", "show_config"].map(|form| record["pasted"][form].as_str().map(|text| File::new(form, text)));
    let Ok(real) = loading::load([File::new("dump.json", dump.to_string())], options()) else { return Vec::new() };
    let Ok(pasted) = loading::load(files.into_iter().flatten(), options()) else { return Vec::new() };
    let members = record["dcs"].as_object().into_iter().flatten().filter_map(|(name, _)| name.strip_prefix("members/"));
    let mut questions = vec![("crash".to_owned(), Question::crash())];
    for name in members {
        questions.push((format!("switchover to {name}"), Question::switchover_to(name)));
        questions.push((format!("failover to {name}"), Question::failover_to(name)));
    }
    let mut contradictions = Vec::new();
    for (what, question) in questions {
        let (Ok(real), Ok(pasted)) = (real.predict(&question), pasted.predict(&question)) else { continue };
        counts.all += 1;
        counts.settled += usize::from(real.verdict != Verdict::Depends);
        counts.certain += usize::from(pasted.verdict != Verdict::Depends && real.verdict != Verdict::Depends);
        for dependency in pasted.depends_on.iter().filter(|_| real.verdict != Verdict::Depends) {
            let fact = format!("{:?}", dependency.missing.fact);
            *counts.open.entry(fact.split(['(', ' ']).next().unwrap_or_default().to_owned()).or_default() += 1;
        }
        let (known, found) = (&real.evaluation, &pasted.evaluation);
        let agrees =
            real.verdict == pasted.verdict && known.winners.iter().all(|winner| found.winners.contains(winner));
        if real.verdict != Verdict::Depends && pasted.verdict != Verdict::Depends && !agrees {
            contradictions.push(format!(
                "{} {}: {what}: {:?} {:?} {:?} by the table, {:?} {:?} {:?} by the keys",
                record["patroni"],
                record["id"],
                pasted.verdict,
                found.gate,
                found.winners,
                real.verdict,
                known.gate,
                known.winners
            ));
        }
    }
    contradictions
}
