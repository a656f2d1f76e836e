//! What real servers and programs answer, and what the consumers of reports accept. `tests/live` runs the servers themselves.

#[cfg(feature = "online")]
mod consul;
mod consul_outputs;
#[cfg(feature = "online")]
mod etcd;
mod formats;
mod healthy;
mod kubernetes;
mod members;
#[cfg(feature = "online")]
mod postgresql_tls;
#[cfg(feature = "online")]
mod rate_limits;
mod recorded_outputs;
#[cfg(feature = "online")]
mod server;
#[cfg(feature = "online")]
mod site;
#[cfg(feature = "online")]
mod tls;

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

/// What a run of patrolint came to.
pub struct Outcome {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Outcome {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|_| panic!("no JSON: {}{}", self.stdout, self.stderr))
    }

    /// The codes of the errors and warnings in the output of `check --format json`.
    pub fn problems(&self) -> Vec<String> {
        let report = self.json();
        let findings = report["findings"].as_array().expect("a report has findings");
        let serious = findings.iter().filter(|finding| finding["severity"] != "note");
        serious.map(|finding| finding["code"].as_str().expect("a finding has a code").to_owned()).collect()
    }
}

/// Runs patrolint in this folder, with these variables alone.
pub fn run_with(folder: impl AsRef<Path>, variables: &[(&str, &str)], arguments: &[&str]) -> Outcome {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    command.args(arguments).env_clear().envs(variables.iter().copied()).current_dir(folder).stdin(Stdio::null());
    let output = command.output().expect("the program starts");
    Outcome {
        code: output.status.code().expect("the program ends by itself"),
        stdout: String::from_utf8(output.stdout).expect("the output is UTF-8"),
        stderr: String::from_utf8(output.stderr).expect("the output is UTF-8"),
    }
}

pub fn run(folder: impl AsRef<Path>, arguments: &[&str]) -> Outcome {
    run_with(folder, &[], arguments)
}
