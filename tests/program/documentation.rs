//! What the documentation shows is what the program prints. `INSTA_UPDATE=always` writes it anew, as it does snapshots.
//!
//! A transcript is a `console` block with one command and its standard output at 80 columns. If its last line is `…`, it
//! shows only the beginning of the output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

const OPENING_FENCE: &str = "```console\n";
const CLOSING_FENCE: &str = "```\n";
const PROMPT: &str = "$ patrolint ";
const CUT_MARK: &str = "…\n";

#[test]
fn transcripts_show_what_is_printed() {
    let is_update = std::env::var_os("INSTA_UPDATE").is_some_and(|update| update == "always");
    let mut differences = Vec::new();
    for path in pages() {
        let written = fs::read_to_string(&path).expect("the page can be read");
        let current = with_current_transcripts(&written, run);
        if written == current {
            continue;
        }
        if is_update {
            fs::write(&path, current).expect("the page can be written");
        } else {
            differences.push(format!("{} should read:\n{current}", path.display()));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn the_main_pages_have_transcripts() {
    for name in ["README.md", "docs/tutorial.md", "docs/usage.md", "docs/fleets.md"] {
        let path = root().join(name);
        assert!(pages().contains(&path), "{name} is not checked");
        let page = fs::read_to_string(&path).expect("the page can be read");
        assert!(page.contains(OPENING_FENCE), "{name} has no transcript");
    }
}

#[test]
fn a_transcript_is_cut_only_if_it_says_so() {
    const PRINTED: &str = "OK\n  Reason  one\n          two\n  Risk    none\n";
    let page = |output: &str| format!("Before\n{OPENING_FENCE}{PROMPT}status x\n{output}{CLOSING_FENCE}After\n");
    let current = |shown: &str| with_current_transcripts(&page(shown), |_| PRINTED.to_owned());

    assert_eq!(current("OK\n"), page(PRINTED));
    assert_eq!(current("OK\n…\n"), page("OK\n…\n"));
    assert_eq!(current("stale\n…\n"), page("OK\n…\n"));
    assert_eq!(current("…\n"), page("OK\n…\n"));
    assert_eq!(current("OK\n  Reason  one\n…\n"), page("OK\n  Reason  one\n          two\n…\n"));
    assert_eq!(current("1\n2\n3\n4\n5\n…\n"), page(PRINTED));
}

#[test]
fn the_range_of_supported_releases_ends_with_the_newest_one() {
    let (oldest, newest) = (KNOWN_RELEASES[0], PatroniVersion::newest());
    let beginning = format!("Patroni {oldest} to ");
    // The changelog and the findings describe single releases.
    let is_manual = |path: &PathBuf| !path.ends_with("CHANGELOG.md") && !path.ends_with("patroni-findings.md");
    for path in pages().into_iter().filter(is_manual) {
        let page = fs::read_to_string(&path).expect("the page can be read");
        for rest in page.split(&beginning).skip(1) {
            assert!(rest.starts_with(&newest.to_string()), "{} should say {beginning}{newest}", path.display());
        }
    }
}

/// `packaging/test` checks the built packages, but it runs only before a release.
#[test]
fn the_notice_is_named_in_the_recipe_of_each_package() {
    assert!(root().join("NOTICE").is_file());
    for recipe in [
        "Cargo.toml",
        "pyproject.toml",
        "packaging/build",
        "packaging/packages",
        "packaging/Containerfile",
        "web/build",
    ] {
        let text = fs::read_to_string(root().join(recipe)).expect("the recipe can be read");
        assert!(text.lines().any(|line| !line.starts_with('#') && line.contains("NOTICE")), "{recipe}");
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The Markdown files at the top of the repository and in `docs`.
pub(super) fn pages() -> Vec<PathBuf> {
    let mut pages: Vec<PathBuf> = [root().to_path_buf(), root().join("docs")]
        .iter()
        .flat_map(|folder| fs::read_dir(folder).expect("the folder can be listed"))
        .map(|entry| entry.expect("the entry can be read").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .collect();
    pages.sort();
    pages
}

/// The page with each transcript's output replaced by what `print` returns for its arguments.
fn with_current_transcripts(page: &str, print: fn(&str) -> String) -> String {
    let mut parts = page.split(OPENING_FENCE);
    let mut current = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (transcript, prose) = part.split_once(CLOSING_FENCE).expect("the block ends");
        let (command, shown) = transcript.split_once('\n').expect("the block has a command");
        let arguments = command.strip_prefix(PROMPT).unwrap_or_else(|| panic!("`{command}` does not run patrolint"));
        let mut output = print(arguments);
        if shown.split_inclusive('\n').next_back() == Some(CUT_MARK) {
            output = beginning(&output, shown.lines().count() - 1);
        }
        current.push_str(&format!("{OPENING_FENCE}{command}\n{output}{CLOSING_FENCE}{prose}"));
    }
    current
}

/// At least the first `line_count` lines and the headline, with the mark if more follow.
fn beginning(output: &str, line_count: usize) -> String {
    let lines: Vec<&str> = output.split_inclusive('\n').collect();
    // A deeply indented line continues a field, so a cut before it would split a sentence.
    match (line_count.max(1)..lines.len()).find(|&index| !lines[index].starts_with("   ")) {
        Some(end) => lines[..end].concat() + CUT_MARK,
        None => output.to_owned(),
    }
}

fn run(arguments: &str) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_patrolint"))
        .args(arguments.split(' '))
        .env_clear()
        .env("COLUMNS", "80")
        .current_dir(root())
        .output()
        .expect("the program starts");
    // Otherwise an update would turn a wrong command line into an empty transcript.
    assert!(!output.stdout.is_empty(), "patrolint {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("the output is UTF-8")
}
