//! Compares what patrolint reads from lines of `pg_hba.conf` and `pg_ident.conf`: records (JSON lines) on standard input, a line for each
//! difference on standard output. `tests/oracle/postgresql/compare_hba.py` makes the records, and runs it.
//!
//! A record holds a line (`text`), its file (`hba` or `ident`), and by majors what the server reads: `false` if it refuses the line. Or it
//! holds all lines of a server (`lines`) and connections that were tried, each with what became of it.

use std::io::{self, BufRead, Write};
use std::process::ExitCode;

use patrolint_decision::access::{Access, Origin, Request, Target, access};
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::{Addresses, Connection, Record, Rule};
use patrolint_model::syntax::hba::{Value, lines};
use serde_json::{Value as Json, json};

fn main() -> ExitCode {
    let mut out = io::stdout().lock();
    for line in io::stdin().lock().lines() {
        let record = line.map_err(|error| error.to_string());
        let record = record.and_then(|line| serde_json::from_str::<Json>(&line).map_err(|error| error.to_string()));
        let differences = match record {
            Ok(record) => differences(&record),
            Err(error) => {
                eprintln!("error: not a record: {error}");
                return ExitCode::from(2);
            }
        };
        if differences.iter().any(|difference| writeln!(out, "{difference}").is_err()) {
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

/// What patrolint reads otherwise than the servers, by major.
pub fn differences(record: &Json) -> Vec<String> {
    if let Some(tried) = record["connections"].as_array() {
        return tried.iter().filter_map(|connection| otherwise(&record["lines"], connection)).collect();
    }
    let text = record["text"].as_str().unwrap_or_default();
    let answers = record["answers"].as_object().into_iter().flatten();
    let difference = |(majors, answer): (&String, &Json)| {
        majors.split(' ').filter_map(|major| major.parse().ok()).find_map(|major: u8| {
            let read = reading(record["file"] == "ident", text, major);
            (read != *answer).then(|| format!("{major} {text:?}: read as {read}, not {answer}"))
        })
    };
    answers.filter_map(difference).collect()
}

/// What is decided otherwise than the server did: `accepted`, `rejected` or `unmatched`. What depends on more is right.
fn otherwise(text: &Json, connection: &Json) -> Option<String> {
    let major = 15;
    let read = lines(text.as_str()?, hba::dialect(major));
    let rules = read.iter().filter_map(|line| match hba::read(line, major) {
        Ok(Record::Rule(rule)) => Some(rule),
        _ => None,
    });
    let rules: Vec<Rule> = rules.collect();
    let address = connection["address"].as_str().and_then(|address| address.parse().ok());
    let request = Request {
        role: connection["role"].as_str(),
        target: connection["database"].as_str().map_or(Target::Replication, Target::Database),
        origin: address.map_or(Origin::Socket, Origin::Address),
        is_tls: Some(false),
    };
    let decided = match access(&rules, request) {
        Access::Depends => return None,
        Access::Accepted => "accepted",
        Access::Rejected(_) => "rejected",
        // A line that may match may reject it.
        Access::Refused if connection["answer"] == "rejected" => return None,
        Access::Refused => "unmatched",
    };
    (connection["answer"] != decided).then(|| format!("{text}: {connection} is decided as {decided}"))
}

/// A line as `pg_hba_file_rules` shows it; `false` if it is refused, null if there is none.
fn reading(is_ident: bool, text: &str, major: u8) -> Json {
    let read = lines(text, hba::dialect(major));
    let Some(line) = read.first() else { return Json::Null };
    if is_ident {
        return json!(hba::read_ident(line, major).is_ok());
    }
    match hba::read(line, major) {
        Err(_) => json!(false),
        Ok(Record::Include) => Json::Null,
        Ok(Record::Rule(rule)) => shown(&rule),
    }
}

fn shown(rule: &Rule) -> Json {
    let names = |values: &[Value]| values.iter().map(|value| value.text.clone()).collect::<Vec<_>>();
    let connection = Connection::ALL.iter().find(|(_, connection, _)| *connection == rule.connection);
    let (address, mask) = match &rule.addresses {
        Addresses::Socket => (None, None),
        Addresses::All => (Some("all".to_owned()), None),
        Addresses::SameHost => (Some("samehost".to_owned()), None),
        Addresses::SameNet => (Some("samenet".to_owned()), None),
        Addresses::Name(name) => (Some(name.clone()), None),
        Addresses::Network { address, mask } => (Some(address.to_string()), Some(mask.to_string())),
    };
    json!([
        connection.map(|(name, _, _)| name),
        names(&rule.databases),
        names(&rule.roles),
        address,
        mask,
        rule.method.name()
    ])
}
