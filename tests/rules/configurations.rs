//! Configurations in the shapes of the real world: each finding that they deserve, and no other.
//!
//! A folder of `fixtures/config` holds the input and `expected.txt`: comments that say where the shape comes from, the
//! releases to assume (`patroni 4.1.5`, `postgres 16`), and a line `CODE FILE:LINE` per finding.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::{RawFile, files};
use patrolint_lint::findings::{Outcome, check};
use patrolint_lint::pages::example::examples;
use patrolint_lint::pages::registry::Registry;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

/// Fewer would not show much.
const LEAST_FOLDERS: usize = 40;

/// What stands in the place of passwords, with the beginning of those that differ.
const SECRET: &str = "a-real-one";

const EXPECTED: &str = "expected.txt";

#[test]
fn every_configuration_has_the_findings_that_it_deserves() {
    let registry = Registry::builtin();
    let folders = folders();
    let mut wrong = Vec::new();
    for folder in &folders {
        let text = fs::read_to_string(folder.join(EXPECTED)).expect("every folder says what it expects");
        let (given, mut missing) = expectation(&text);
        let snapshot = Snapshot::assemble(input(folder)).expect("the input is understood");
        assert!(snapshot.problems.is_empty(), "{}: {:?}", folder.display(), snapshot.problems);
        let mut surplus = Vec::new();
        for (_, _, outcome) in check(&registry, &snapshot, given) {
            let Outcome::Checked(findings) = outcome else { continue };
            // The bugs that a release has in any cluster say nothing about these configurations.
            for finding in findings.into_iter().filter(|finding| finding.latent_in.is_none() || !finding.is_in_file) {
                let told = place(folder, &snapshot, &finding);
                assert!(!format!("{finding:?}").contains(SECRET), "{told} tells a secret");
                match missing.iter().position(|expected| *expected == told) {
                    Some(index) => drop(missing.remove(index)),
                    None => surplus.push(format!("{told} {}: {}", finding.slug, finding.message)),
                }
            }
        }
        let name = folder.file_name().expect("a folder has a name").display();
        wrong.extend(missing.into_iter().map(|expected| format!("{name}: no {expected}")));
        wrong.extend(surplus.into_iter().map(|told| format!("{name}: not expected: {told}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(LEAST_FOLDERS <= folders.len(), "{} folders", folders.len());
}

/// Each folder of `fixtures/repositories/vendors` has the nodes of a cluster as a vendor's guide sets it up. `expected.txt` lists the errors and
/// warnings that an expert would keep, each with the reason.
#[test]
fn set_ups_from_the_guides_of_vendors_get_only_warnings_that_matter() {
    let registry = Registry::builtin();
    let vendors = folders_in("fixtures/repositories/vendors");
    assert!(6 <= vendors.len());
    for folder in vendors {
        let text = fs::read_to_string(folder.join(EXPECTED)).expect("every folder says what it expects");
        let (given, kept) = expectation(&text);
        let kept: BTreeSet<&str> = kept.iter().filter_map(|line| Some(line.split_once(' ')?.0)).collect();
        let snapshot = Snapshot::assemble(input(&folder)).expect("the input is understood");
        assert!(2 <= snapshot.configurations.len() && snapshot.problems.is_empty(), "{}", folder.display());
        let judgements = check(&registry, &snapshot, given);
        let is_serious = |outcome: &Outcome| matches!(outcome, Outcome::Checked(findings) if findings.iter().any(|it| it.severity != Severity::Note));
        let found: BTreeSet<&str> = judgements.iter().filter(|it| is_serious(&it.2)).map(|it| it.0.as_ref()).collect();
        assert_eq!(found, kept, "{}", folder.display());
    }
}

#[test]
fn what_is_masked_hides_no_key_of_a_finding() {
    let registry = Registry::builtin();
    let bad = registry.rules().iter().flat_map(|rule| examples(rule.markdown())).filter(|example| example.is_bad);
    let examples = bad.map(|example| (example.snapshot(), example.given));
    let folders = folders().into_iter().map(|folder| {
        let snapshot = Snapshot::assemble(input(&folder)).expect("the input is understood");
        (snapshot, Given::default())
    });
    let mut seen = 0;
    let mut hidden = Vec::new();
    for (snapshot, given) in examples.chain(folders) {
        let judged = check(&registry, &snapshot, given);
        let findings = judged.into_iter().filter_map(|(_, _, outcome)| match outcome {
            Outcome::Checked(findings) => Some(findings),
            _ => None,
        });
        for finding in findings.flatten() {
            for label in &finding.labels {
                let source = snapshot.sources.get(label.span.source);
                let line = source.line(source.line_of(label.span.start)).map_or("", |(_, line)| line);
                seen += 1;
                if line.split_once(": ").is_some_and(|(key, _)| key.contains('*')) {
                    hidden.push(format!("{} {}: {line}", finding.code, source.name));
                }
            }
        }
    }
    assert!(hidden.is_empty(), "{}", hidden.join("\n"));
    assert!(500 < seen, "{seen}");
}

fn folders() -> Vec<PathBuf> {
    folders_in("fixtures/config")
}

fn folders_in(corpus: &str) -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(corpus);
    let entries = fs::read_dir(root).expect("the folder exists").flatten();
    let mut folders: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

/// The given versions and the lines of `expected.txt`.
fn expectation(text: &str) -> (Given, Vec<String>) {
    let mut given = Given::default();
    let mut findings = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.split_once(' ') {
            Some(("patroni", version)) => given.patroni = Some(version.parse().expect("a release")),
            Some(("postgres", version)) => given.postgres = Some(version.parse().expect("a version")),
            _ => findings.push(line.to_owned()),
        }
    }
    (given, findings)
}

fn input(folder: &Path) -> Vec<RawFile> {
    let files = files::read(&[folder.to_string_lossy().into_owned()]).expect("the folder is readable");
    files.into_iter().filter(|file| !file.name.ends_with(EXPECTED)).collect()
}

/// Code, and file and line that the first label points at.
fn place(folder: &Path, snapshot: &Snapshot, finding: &Problem) -> String {
    let Some(label) = finding.labels.first() else { return finding.code.clone() };
    let source = snapshot.sources.get(label.span.source);
    let folder = format!("{}/", folder.display());
    let name = source.name.strip_prefix(&folder).unwrap_or(&source.name);
    format!("{} {name}:{}", finding.code, source.position(label.span.start).line)
}
