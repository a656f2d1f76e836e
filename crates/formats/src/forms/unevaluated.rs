//! Recognises settings of Patroni in a file that no form can read, such as Nix, Terraform, Puppet or a script.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use memchr::memmem;
use regex::bytes::Regex;

use crate::deployment::operator;
use crate::sentence::is_sentence;

/// Languages in which the whole configuration is written, with no template beside it.
const GENERATORS: [&str; 6] = [".cue", ".dhall", ".jsonnet", ".libsonnet", ".nix", ".pkl"];

/// Keys that few other programs have.
const KEYS: [&str; 17] = [
    "check_timeline",
    "connect_address",
    "create_replica_methods",
    "failover_priority",
    "failsafe_mode",
    "loop_wait",
    "master_start_timeout",
    "maximum_lag_on_failover",
    "maximum_lag_on_syncnode",
    "nofailover",
    "primary_start_timeout",
    "retry_timeout",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
    "use_pg_rewind",
    "use_slots",
];

/// A key with a value on the same line. A schema or a type has a brace there, and a comparison a second equals sign.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
    let keys = KEYS.join("|");
    let pattern = format!(r#"(?-u)({keys})\\?["']?\]?[ \t]*(?:=>|[:=])[ \t]*(?:[^\s{{=]|\{{\{{)"#);
    Regex::new(&pattern).expect("the pattern is a constant that the tests compile")
});

/// One of the keys of Patroni that this file sets; `None` if it sets none, or if it is a test or documentation.
pub(super) fn setting(path: &str, bytes: &[u8]) -> Option<&'static str> {
    let contains = |word: &str| memmem::find(bytes, word.as_bytes()).is_some();
    let path = path.to_ascii_lowercase();
    // Such as the `env` of a task that starts a container.
    if (path.ends_with(".yml") || path.ends_with(".yaml")) && contains(" PATRONI_SCOPE: ") {
        return Some("PATRONI_SCOPE");
    }
    if is_test(&path) || !KEYS.iter().any(|key| contains(key)) {
        return field_of_resource(&path, bytes);
    }
    let assigned =
        ASSIGNMENT.captures_iter(bytes).filter_map(|found| KEYS.into_iter().find(|key| key.as_bytes() == &found[1]));
    let assigned: BTreeSet<&str> = assigned.collect();
    // One key alone, such as retry_timeout, can be another program's.
    let names_patroni =
        path.contains("patroni") || ["patroni", "Patroni", "PATRONI", "spilo"].into_iter().any(contains);
    if names_patroni || assigned.len() > 1 { assigned.first().copied() } else { None }
}

/// Whether a person tells of the settings in this text, as in a ticket, so that no configuration is generated from it.
pub(super) fn is_description(file: super::FileName<'_>, text: &str) -> bool {
    // A script or a Dockerfile has no extension either, and its commands can read like sentences.
    let is_script = text.starts_with("#!") || text.lines().any(|line| line.starts_with("FROM "));
    let mut lines = text.lines().filter(|line| !line.starts_with(['#', '/', ';']));
    file.can_be_prose() && !is_script && lines.any(is_sentence)
}

/// A field that this file sets in an operator's resource, if it is written in one of the [`GENERATORS`] or in Terraform.
fn field_of_resource(path: &str, bytes: &[u8]) -> Option<&'static str> {
    GENERATORS.iter().chain(&[".tf"]).find(|extension| path.ends_with(**extension))?;
    let text = str::from_utf8(bytes).ok().filter(|text| operator::is_likely(text) && text.contains("postgres"))?;
    ["numberOfInstances", "instances", "parameters", "replicas"].into_iter().find(|field| text.contains(field))
}

/// Whether a file that sets keys of Patroni holds a node's configuration, and not a default, a command or code that mentions them.
pub fn is_whole_configuration(path: &str, bytes: &[u8]) -> bool {
    let contains = |word: &str| memmem::find(bytes, word.as_bytes()).is_some();
    let file = super::FileName::of(path, false);
    let is_prose = [".htm", ".html", ".log", ".tex", ".txt"].iter().any(|extension| path.ends_with(extension));
    let has_sections = || ["restapi:", "postgresql:", "bootstrap:", "data_dir:"].into_iter().all(contains);
    GENERATORS.iter().any(|extension| path.ends_with(extension))
        || field_of_resource(path, bytes).is_some()
        || !file.is_source_code() && !file.is_old_copy() && !is_prose && has_sections() && !contains("<html")
}

/// Only the file's own name and its folder count, because the folders above belong to the user's machine.
fn is_test(path: &str) -> bool {
    let mut words = path.rsplit('/').take(2).flat_map(|part| part.split(['_', '-', '.']));
    let is_source = super::FileName::of(path, false).is_source_code();
    is_source && words.any(|word| matches!(word, "test" | "tests" | "spec" | "features" | "steps"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_found_in_any_language() {
        let found = |path, text: &str| setting(path, text.as_bytes());
        assert_eq!(found("db.nix", "services.patroni.settings.use_slots = true;"), Some("use_slots"));
        assert_eq!(found("db.pp", "class { 'patroni': loop_wait => 10 }"), Some("loop_wait"));
        assert_eq!(found("make.py", "c['loop_wait'] = 1\nc['use_slots'] = True"), Some("loop_wait"));
        assert_eq!(found("main.yml", "- docker_container:\n    env:\n      PATRONI_SCOPE: a\n"), Some("PATRONI_SCOPE"));
        assert_eq!(found("client.tf", "retry_timeout = 3"), None);
        assert_eq!(found("crd.json", r#"{"patroni": {"loop_wait": {"type": "integer"}}}"#), None);
        assert_eq!(found("check.sh", "# patroni\nif [ $loop_wait == 1 ]"), None);
        assert_eq!(found("tests/test_patroni.py", "c['loop_wait'] = 1"), None);
    }
}
