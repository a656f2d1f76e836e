//! What a finding is recognised by when lines have moved: in baselines, and in the reports of services that track findings.

use std::collections::HashMap;
use std::path::Path;

use sha2::{Digest, Sha256};

/// Gives each finding of a run a fingerprint of its own.
#[derive(Default)]
pub(crate) struct Fingerprints(HashMap<String, usize>);

impl Fingerprints {
    /// The fingerprint of the next finding: 32 hexadecimal digits, the same as long as rule, file and message are. Of several
    /// findings that differ only in their lines, each has another one.
    pub fn next(&mut self, code: &str, file: &str, message: &str) -> String {
        let text = [code, file_name(file), message].join("\n");
        let count = self.0.entry(text.clone()).or_default();
        let digest = Sha256::digest(format!("{text}\n{count}"));
        *count += 1;
        digest[..16].iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

/// A file as git names it: without `./`.
pub(crate) fn file_name(name: &str) -> &str {
    Path::new(name).strip_prefix(".").ok().and_then(Path::to_str).filter(|name| !name.is_empty()).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_findings_have_different_fingerprints_in_every_run() {
        let run = || {
            let mut fingerprints = Fingerprints::default();
            ["./a.yml", "a.yml", "b.yml"].map(|file| fingerprints.next("PTL101", file, "Patroni has no key x"))
        };
        let [one, other, elsewhere] = run();
        assert!(one != other && one != elsewhere && one.len() == 32);
        assert_eq!(run(), [one, other, elsewhere]);
    }
}
