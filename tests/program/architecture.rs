//! The invariants of ARCHITECTURE.md that the compiler does not see, read off the tree itself.
//!
//! Each check takes one file and returns `path:line: what is wrong`. The tests run it over the tree, and over small texts
//! that break it, so that no check can fall asleep unnoticed.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

/// Files of `decision` that write what Patroni writes: its log lines, answers and errors.
const MIRRORS: [&str; 9] = [
    "api.rs",
    "ctl.rs",
    "leader.rs",
    "quorum_state.rs",
    "simulation/cycle.rs",
    "standby_names.rs",
    "step.rs",
    "sync_step.rs",
    "view.rs",
];

/// Crates whose `lib.rs` denies the methods listed in clippy.toml.
const DENYING: [&str; 11] = [
    "model",
    "formats",
    "repositories",
    "logs",
    "evidence",
    "decision",
    "answer",
    "lint",
    "incidents",
    "plans",
    "output",
];

/// The parts of those crates that read the disk or start a program.
const READING: [&str; 2] = ["crates/formats/src/input/mod.rs", "crates/repositories/src/render/programs.rs"];

/// Crates that are functions of their arguments.
const PURE: [&str; 5] = ["decision", "lint", "incidents", "plans", "output"];

/// Parts of `std` that reach out of the process.
const IMPURE: [&str; 5] = ["fs", "net", "env", "process", "thread"];

/// Folders that handle only what people may see.
const BLIND: [&str; 10] = [
    "crates/logs",
    "crates/live/src/capture",
    "crates/evidence",
    "crates/decision",
    "crates/answer",
    "crates/lint",
    "crates/incidents",
    "crates/plans",
    "crates/output",
    "src/cli",
];

/// Files in them that judge a value as it is, and give back only what is wrong with it. The masker needs secrets to hide them.
const JUDGING: [&str; 9] = [
    "crates/logs/src/message/masking.rs",
    "crates/decision/src/change/parameters.rs",
    "crates/evidence/src/access.rs",
    "crates/lint/src/functions/nodes.rs",
    "crates/lint/src/functions/yaml/scalars.rs",
    "crates/lint/src/functions/yaml/structure.rs",
    "crates/lint/src/functions/schema/values.rs",
    "crates/lint/src/expression/language.rs",
    "crates/lint/src/expression/secret_value.rs",
];

/// Where addresses come from settings, so that these servers get credentials.
const ADDRESSING: [&str; 5] = [
    "crates/live/src/client/address.rs",
    "crates/live/src/client/etcd.rs",
    "crates/live/src/client/kubernetes.rs",
    "crates/live/src/client/zookeeper/mod.rs",
    "crates/live/src/connection/mod.rs",
];

/// Crates that bring a network or an executor; a build without default features has none of them.
const NETWORK_CRATES: [&str; 10] =
    ["async-std", "curl", "hyper", "mio", "openssl", "reqwest", "smol", "socket2", "tokio", "ureq"];

/// Crates that only the program needs, and those that build C code; a build without default features has none of them.
const PROGRAM_CRATES: [&str; 6] = ["cc", "clap", "clap_complete", "indicatif", "terminal_size", "zstd-sys"];

/// Crates that need more than Rust, a C compiler, Perl and make; a default build has none of them.
const DEMANDING_CRATES: [&str; 7] =
    ["aws-lc-sys", "bindgen", "cmake", "libz-sys", "native-tls", "prost-build", "tonic-build"];

/// Names that say nothing about what is inside.
const EMPTY_NAMES: [&str; 7] = ["util", "utils", "helper", "helpers", "common", "manager", "misc"];

/// Top-level folders by which a path in the documentation is recognised.
const TOP_LEVEL: [&str; 12] =
    [".ci", "benches", "crates", "docs", "examples", "fixtures", "lab", "oracle", "rules", "schemas", "src", "tests"];

#[test]
fn decisions_make_no_sentences() {
    assert_none(sources().iter().flat_map(sentences));

    check(
        sentences,
        "crates/decision/src/a.rs",
        "let a = (\"lag\", \", \", 'a');\nlet b = format!(\"{a} lags behind\");",
        &[2],
    );
    check(sentences, "crates/decision/src/a.rs", "/// \"A b c\"\nfn f() { g().expect(\"it always holds\") }", &[]);
    check(sentences, "crates/decision/src/a.rs", "Raised::new(\"TypeError\", \"no such type\")", &[]);
    check(sentences, "crates/decision/src/a.rs", "#[expect(dead_code, reason = \"tests use it\")]", &[]);
    check(sentences, "crates/decision/src/a.rs", "Raised::new(\"TypeError\", format!(\"no such {a}\"))", &[]);
    check(sentences, "crates/decision/src/a.rs", "#[cfg(test)]\nmod tests { const A: &str = \"a b c\"; }", &[]);
    check(sentences, "crates/decision/src/step.rs", "\"My timeline is behind\"", &[]);
    check(sentences, "crates/answer/src/a.rs", "\"pg2 lags behind\"", &[]);
}

#[test]
fn decision_and_rules_are_pure() {
    assert_none(sources().iter().flat_map(impure_mentions));

    check(impure_mentions, "crates/lint/src/a.rs", "use std::{collections::BTreeMap, fs};", &[1]);
    check(impure_mentions, "crates/lint/src/a.rs", "let a = ::std::env::var(A);", &[1]);
    check(impure_mentions, "crates/decision/src/a.rs", "\nuse std::time::SystemTime;", &[2]);
    check(impure_mentions, "crates/decision/src/a.rs", "use std::time::Duration;\nlet a = mystd::fs::read;", &[]);
    check(impure_mentions, "crates/live/src/a.rs", "use std::fs;", &[]);
}

#[test]
fn denied_methods_stay_denied() {
    for name in DENYING {
        let path = format!("crates/{name}/src/lib.rs");
        assert!(read(&path).contains("\n#![deny(clippy::disallowed_methods)]\n"), "{path} does not deny");
    }
    assert_none(sources().iter().flat_map(lifted_denials));

    check(lifted_denials, "crates/answer/src/a.rs", "\n#[allow(clippy::disallowed_methods)]\nfn f() {}", &[2]);
    check(
        lifted_denials,
        "crates/answer/src/a.rs",
        "#[cfg(test)]\n#[expect(clippy::disallowed_methods)]\nmod tests {}",
        &[],
    );
    check(lifted_denials, "crates/live/src/a.rs", "#![allow(clippy::disallowed_methods)]", &[]);
}

#[test]
fn nothing_is_unwrapped() {
    assert_none(sources().iter().flat_map(unwraps));

    check(unwraps, "src/a.rs", "fn f() { g()\n.unwrap() }", &[2]);
    check(unwraps, "src/a.rs", "// .unwrap()\nfn f() { g().unwrap_or(1); h(\".unwrap()\") }", &[]);
    check(
        unwraps,
        "src/a.rs",
        "f(br#\"\".unwrap()\"#, '\"', '\\'', /* \".unwrap() */ b\"\\\".unwrap()\").unwrap()",
        &[1],
    );
    check(
        unwraps,
        "src/a.rs",
        "#[cfg(test)]\nmod tests { fn f() { g().unwrap() } }\nfn h<'a>() { i().unwrap() }",
        &[3],
    );
    check(unwraps, "src/a/tests.rs", "fn f() { g().unwrap() }", &[]);
}

#[test]
fn secrets_are_exposed_only_where_values_are_judged() {
    assert_none(sources().iter().flat_map(exposures));
    assert_eq!(sources().iter().filter(|file| JUDGING.contains(&file.path.as_str())).count(), JUDGING.len());

    check(
        exposures,
        "crates/answer/src/a.rs",
        "fn f() { a.expose() }\n// expose\nfn g() { python::exposed(b) }",
        &[1, 3],
    );
    check(exposures, JUDGING[0], "fn f() { a.expose() }", &[]);
}

#[test]
fn only_settings_lead_to_servers_that_get_credentials() {
    assert_none(sources().iter().flat_map(trusted_addresses));
    assert_eq!(sources().iter().filter(|file| ADDRESSING.contains(&file.path.as_str())).count(), ADDRESSING.len());

    check(trusted_addresses, "crates/live/src/capture/a.rs", "fn f() { Address::configured(url) }", &[1]);
    check(trusted_addresses, "crates/live/src/capture/a.rs", "fn f() { Address::reported(url, voucher, &[]) }", &[]);
    check(trusted_addresses, "crates/live/src/client/http.rs", "fn f() { configured(url) }", &[]);
}

#[test]
fn names_say_what_is_inside() {
    let files: Vec<_> = sources().into_iter().chain(files("tests", "rs")).collect();
    assert_none(files.iter().flat_map(empty_names));

    check(empty_names, "crates/formats/src/utils.rs", "", &[1]);
    check(empty_names, "tests/common/mod.rs", "", &[1]);
    check(empty_names, "crates/formats/src/yaml.rs", "\npub mod helpers {}", &[2]);
    check(empty_names, "crates/formats/src/commonality.rs", "let common = 1;", &[]);
}

#[test]
fn every_file_says_what_it_is() {
    assert_none(sources().iter().flat_map(missing_heads));

    check(missing_heads, "src/a.rs", "use std::fmt;\n//! Late.", &[1]);
    check(missing_heads, "src/a.rs", "//! What it is.\n", &[]);
}

#[test]
fn rule_pages_are_named_by_their_code_and_slug() {
    assert_none(files("rules", "md").iter().flat_map(misnamed_pages));

    let page = "---\ncode: PTL201\nslug: timing-rule-violated\n---\ncode: PTL999\n";
    check(misnamed_pages, "rules/timing/PTL201-timing-rule-violated.md", page, &[]);
    check(misnamed_pages, "rules/timing/PTL202-timing-rule-violated.md", page, &[1]);
    check(misnamed_pages, "rules/PTL201-timing-rule-violated.md", page, &[1]);
    check(misnamed_pages, "rules/timing/timing-ttl.md", "---\ncode: timing\nslug: ttl\n---\n", &[1]);
}

#[test]
fn documentation_names_paths_that_exist() {
    let documents = files("", "md");
    assert!(documents.iter().any(|document| document.path == "README.md"));
    assert_none(documents.iter().flat_map(missing_paths));

    check(
        missing_paths,
        "README.md",
        "`tests/program/architecture.rs`, `src/gone.rs`\n```console\n$ ls src/gone\n```",
        &[1, 3],
    );
    check(missing_paths, "README.md", "[here](GONE.md#top), [there](https://example.org/src/gone.rs)", &[1]);
    check(missing_paths, "README.md", "Not code: src/gone.rs. `rules/<group>/<CODE>.md`, `src/*.rs`, `tests/…`", &[]);
}

#[test]
fn imports_make_no_circle() {
    fn in_circles(sources: &[(&str, &str)]) -> Vec<String> {
        let file = |(path, text): &(&str, &str)| SourceFile { path: (*path).to_owned(), text: (*text).to_owned() };
        circles(&sources.iter().map(file).collect::<Vec<_>>())
    }
    assert_none(circles(&sources()).into_iter());

    let one = ("crates/model/src/one.rs", "use crate::{other::{Other, self}, third};");
    let other = ("crates/model/src/other.rs", "fn f() { crate::third::call() }");
    let third = ("crates/model/src/third/mod.rs", "use crate::one::One;");
    assert!(in_circles(&[one, other]).is_empty());
    assert_eq!(in_circles(&[one, other, third]), ["model::one, model::other, model::third"]);
    // A folder and its parts are one thing.
    let part = ("crates/model/src/third/part.rs", "use crate::third::Third;");
    let folder = ("crates/model/src/third/mod.rs", "pub use crate::third::part::Part;");
    assert!(in_circles(&[part, folder]).is_empty());
}

#[test]
fn a_build_without_default_features_brings_no_network() {
    fn network_crates(tree: &SourceFile) -> Vec<String> {
        named_crates(tree, &NETWORK_CRATES)
    }
    let library = dependencies(&["--no-default-features"]);
    assert_none(network_crates(&library).into_iter().chain(named_crates(&library, &PROGRAM_CRATES)));

    check(network_crates, "cargo tree", "patrolint v0.1.0 (path)\ntokio v1.0.0\ntokio-like v1.0.0", &[2]);
}

/// The library has every crate but `live`, so this and the test above keep the network out of all of them.
#[test]
fn only_the_program_depends_on_live() {
    let library = dependencies(&["--no-default-features"]);
    for name in DENYING {
        assert!(library.text.contains(&format!("\npatrolint-{name} v")), "the library lacks {name}");
    }
    assert_none(named_crates(&library, &["patrolint-live"]).into_iter());
    assert_eq!(fs::read_dir(top().join("crates")).expect("the tree is readable").count(), DENYING.len() + 1);
}

#[test]
fn a_default_build_needs_no_system_library() {
    let default = dependencies(&[]);
    assert!(default.text.contains("\nreqwest v"), "a default build reads live clusters");
    assert!(default.text.contains("\nopenssl-src v"), "OpenSSL is built into the program");
    assert_none(named_crates(&default, &DEMANDING_CRATES).into_iter());
}

/// What cargo builds with these features, a crate a line.
fn dependencies(features: &[&str]) -> SourceFile {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--offline", "--edges", "normal,build", "--prefix", "none"])
        .args(features)
        .current_dir(top())
        .output()
        .expect("cargo runs, it started this test");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(text.starts_with("patrolint v"), "{text}");
    SourceFile { path: "cargo tree".to_owned(), text }
}

/// A file of the tree, or a text that stands for one.
struct SourceFile {
    /// Path below the top of the tree, with `/`.
    path: String,
    text: String,
}

fn exposures(file: &SourceFile) -> Vec<String> {
    if !BLIND.iter().any(|folder| Path::new(&file.path).starts_with(folder)) || JUDGING.contains(&file.path.as_str()) {
        return Vec::new();
    }
    let code = production_code(&file.text);
    let found = ["expose", "exposed"].into_iter().flat_map(|name| words(&code, name));
    found.map(|offset| file.complaint(offset, "a secret is exposed")).collect()
}

/// Addresses of servers that get credentials, made where no settings are read.
fn trusted_addresses(file: &SourceFile) -> Vec<String> {
    if ADDRESSING.contains(&file.path.as_str()) {
        return Vec::new();
    }
    let code = production_code(&file.text);
    let found = words(&code, "configured").filter(|offset| code[..*offset].ends_with("Address::"));
    found.map(|offset| file.complaint(offset, "a server gets credentials")).collect()
}

/// Texts of three words or more that are neither Patroni's or Python's own nor the reason of an `expect` or of an attribute.
fn sentences(file: &SourceFile) -> Vec<String> {
    let is_mirror = file.path.strip_prefix("crates/decision/src/").is_some_and(|name| MIRRORS.contains(&name));
    if !file.is_in("decision") || is_mirror {
        return Vec::new();
    }
    let code = production_code(&file.text);
    let is_argument = |at: usize| {
        let before = code[..at].trim_end();
        let call = before.trim_end_matches("format!(").rsplit_once('(').map_or("", |(call, _)| call);
        call.ends_with(".expect") || call.ends_with("Raised::new") || before.ends_with("reason =")
    };
    let words = |text: &str| text.split_whitespace().filter(|word| word.contains(char::is_alphabetic)).count();
    let is_sentence = |(at, text): &(usize, &str)| 3 <= words(text) && !is_argument(*at);
    let found = literals(&file.text).into_iter().filter(is_sentence);
    found.map(|(at, _)| file.complaint(at, "a sentence belongs into a later crate")).collect()
}

fn impure_mentions(file: &SourceFile) -> Vec<String> {
    if !PURE.iter().any(|name| file.is_in(name)) {
        return Vec::new();
    }
    let code = production_code(&file.text);
    let modules = first_segments(&code, "std::").into_iter().filter(|(_, name)| IMPURE.contains(name));
    let clocks = ["SystemTime", "Instant"].into_iter().flat_map(|name| words(&code, name).map(move |at| (at, name)));
    modules.chain(clocks).map(|(offset, name)| file.complaint(offset, &format!("`{name}` in a pure crate"))).collect()
}

fn lifted_denials(file: &SourceFile) -> Vec<String> {
    if !DENYING.iter().any(|name| file.is_in(name)) || READING.contains(&file.path.as_str()) {
        return Vec::new();
    }
    let code = production_code(&file.text);
    words(&code, "disallowed_methods")
        .filter(|at| !code[..*at].ends_with("#![deny(clippy::"))
        .map(|at| file.complaint(at, "lifts what the crate denies"))
        .collect()
}

fn unwraps(file: &SourceFile) -> Vec<String> {
    if file.path.ends_with("/tests.rs") {
        return Vec::new();
    }
    let code = production_code(&file.text);
    code.match_indices(".unwrap()").map(|(at, _)| file.complaint(at, "`expect` says why it holds")).collect()
}

fn empty_names(file: &SourceFile) -> Vec<String> {
    let code = production_code(&file.text);
    let in_path = file.path.trim_end_matches(".rs").split('/').map(|name| (0, name));
    in_path
        .chain(first_segments(&code, "mod "))
        .filter(|(_, name)| EMPTY_NAMES.contains(name))
        .map(|(offset, name)| file.complaint(offset, &format!("`{name}` says nothing about what is inside")))
        .collect()
}

fn missing_heads(file: &SourceFile) -> Vec<String> {
    if file.text.starts_with("//! ") { Vec::new() } else { vec![file.complaint(0, "does not begin with `//!`")] }
}

fn misnamed_pages(page: &SourceFile) -> Vec<String> {
    let front_matter = page.text.strip_prefix("---\n").and_then(|rest| rest.split_once("\n---\n"));
    let fields = front_matter.map_or("", |(fields, _)| fields);
    let field = |name: &str| {
        let value = fields.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.unwrap_or_default().trim()
    };
    let (code, slug) = (field("code"), field("slug"));
    let prefix = if page.path.starts_with("rules/causes/") { "PTD" } else { "PTL" };
    let digits = code.strip_prefix(prefix).unwrap_or_default();
    let well_formed = digits.len() == 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let parts: Vec<&str> = page.path.split('/').collect();
    if well_formed && parts.len() == 3 && parts[2] == format!("{code}-{slug}.md") {
        return Vec::new();
    }
    vec![page.complaint(0, &format!("is not rules/<group>/<CODE>-<slug>.md of code `{code}` and slug `{slug}`"))]
}

fn missing_paths(document: &SourceFile) -> Vec<String> {
    let mut complaints = Vec::new();
    let mut offset = 0;
    let mut fenced = false;
    for line in document.text.split_inclusive('\n') {
        fenced ^= line.starts_with("```");
        let code = line.split('`').enumerate().filter(|(index, _)| fenced || index % 2 == 1).map(|(_, code)| code);
        let named = code
            .flat_map(|code| {
                code.split(|character: char| character.is_whitespace() || "\"'()[],;:=#".contains(character))
            })
            .filter(|word| word.split_once('/').is_some_and(|(top, _)| TOP_LEVEL.contains(&top)))
            .filter(|word| !word.contains(['<', '*', '…', '{', '$']));
        let linked = line
            .split("](")
            .skip(1)
            .filter_map(|link| link.split([')', '#']).next())
            .filter(|target| !target.is_empty() && !target.contains(':'));
        let missing = named.chain(linked).filter(|path| !top().join(path).exists());
        complaints.extend(missing.map(|path| document.complaint(offset, &format!("there is no `{path}`"))));
        offset += line.len();
    }
    complaints
}

/// The lines of `cargo tree` that name one of these crates.
fn named_crates(tree: &SourceFile, unwanted: &[&str]) -> Vec<String> {
    let starts = tree.text.match_indices('\n').map(|(index, _)| index + 1);
    std::iter::once(0)
        .chain(starts)
        .filter(|start| tree.text[*start..].split(' ').next().is_some_and(|name| unwanted.contains(&name)))
        .map(|start| tree.complaint(start, "this build must not have it"))
        .collect()
}

impl SourceFile {
    fn is_in(&self, crate_name: &str) -> bool {
        self.path.starts_with(&format!("crates/{crate_name}/"))
    }

    fn complaint(&self, offset: usize, what: &str) -> String {
        let start = self.text[..offset].rfind('\n').map_or(0, |index| index + 1);
        let line = self.text[start..].lines().next().unwrap_or_default();
        format!("{}:{}: {what}: {}", self.path, self.text[..offset].matches('\n').count() + 1, line.trim())
    }
}

/// Fails with every complaint on a line of its own.
fn assert_none(complaints: impl Iterator<Item = String>) {
    let complaints: Vec<String> = complaints.collect();
    assert!(complaints.is_empty(), "\n{}\n", complaints.join("\n"));
}

/// Asserts that a check complains about exactly these lines of a text.
fn check(inspect: fn(&SourceFile) -> Vec<String>, path: &str, text: &str, lines: &[usize]) {
    let complaints = inspect(&SourceFile { path: path.to_owned(), text: text.to_owned() });
    let line =
        |complaint: &String| complaint[path.len() + 1..].split(':').next().and_then(|number| number.parse().ok());
    let found: Vec<usize> = complaints.iter().filter_map(line).collect();
    assert_eq!(found, lines, "{path}: {text}\n{complaints:?}");
}

/// The first path segments that follow `root`, with their offsets: `a` of `root::a::b`, `a` and `b` of `root::{a::c, b}`.
fn first_segments<'a>(code: &'a str, root: &str) -> Vec<(usize, &'a str)> {
    let mut segments = Vec::new();
    for (at, _) in code.match_indices(root).filter(|(at, _)| !code[..*at].trim_end_matches(':').ends_with(is_word)) {
        let start = at + root.len();
        if !code[start..].starts_with('{') {
            segments.push((start, word_at(code, start)));
            continue;
        }
        let mut depth = 0;
        let mut expected = false;
        for (index, character) in code[start..].char_indices() {
            match character {
                '{' => depth += 1,
                '}' => depth -= 1,
                _ => {}
            }
            if depth == 0 {
                break;
            }
            if expected && is_word(character) {
                segments.push((start + index, word_at(code, start + index)));
            }
            expected = depth == 1 && (matches!(character, '{' | ',') || expected && character.is_whitespace());
        }
    }
    segments
}

/// The modules that import each other, directly or through others; what a folder's `mod.rs` and the files in it share does not count.
fn circles(files: &[SourceFile]) -> Vec<String> {
    let names = files.iter().map(|file| {
        let path = file.path.trim_start_matches("crates/").trim_end_matches(".rs");
        path.trim_end_matches("/mod").trim_end_matches("/lib").replace("/src", "").replace('/', "::")
    });
    let names: Vec<String> = names.collect();
    let is_kin = |one: &str, other: &str| one.strip_prefix(other).is_some_and(|rest| rest.starts_with("::"));
    let imported = |own: usize| -> BTreeSet<usize> {
        let code = production_code(&files[own].text);
        let crate_name = names[own].split("::").next().unwrap_or_default();
        let found = paths(&code, "crate::").into_iter().filter_map(|path| {
            let path = format!("{crate_name}::{path}");
            let of_path = |name: &String| path == *name || is_kin(&path, name);
            (0..names.len()).filter(|index| of_path(&names[*index])).max_by_key(|index| names[*index].len())
        });
        found.filter(|&it| it != own && !is_kin(&names[it], &names[own]) && !is_kin(&names[own], &names[it])).collect()
    };
    let imports: Vec<BTreeSet<usize>> = (0..files.len()).map(imported).collect();
    let reached = |from: usize| {
        let (mut known, mut open) = (BTreeSet::new(), vec![from]);
        while let Some(next) = open.pop() {
            open.extend(imports[next].iter().filter(|it| known.insert(**it)));
        }
        known
    };
    let reached: Vec<BTreeSet<usize>> = (0..files.len()).map(reached).collect();
    let mut found = BTreeSet::new();
    for from in 0..files.len() {
        let circle: Vec<&str> = (0..files.len())
            .filter(|it| reached[from].contains(it) && reached[*it].contains(&from))
            .map(|it| names[it].as_str())
            .collect();
        if 1 < circle.len() {
            found.insert(circle.join(", "));
        }
    }
    found.into_iter().collect()
}

/// The whole paths that follow `root`: `a::b` and `a::c::d` of `root::a::{b, c::d}`.
fn paths(code: &str, root: &str) -> Vec<String> {
    fn expand(code: &str, before: &str, paths: &mut Vec<String>) -> usize {
        let mut path = before.to_owned();
        let mut at = 0;
        while let Some(character) = code[at..].chars().next() {
            at += character.len_utf8();
            match character {
                '{' if path.ends_with("::") || path.is_empty() => loop {
                    at += expand(&code[at..], &path, paths);
                    match code[at..].chars().next() {
                        Some(',') => at += 1,
                        _ => return at + 1,
                    }
                },
                character if is_word(character) || character == ':' => path.push(character),
                character if character.is_whitespace() && path == before => {}
                _ => {
                    at -= character.len_utf8();
                    break;
                }
            }
        }
        // `as` and the new name
        let rest = code[at..].find([',', '}', ';']).unwrap_or(code.len() - at);
        paths.push(path.trim_end_matches(':').to_owned());
        at + rest
    }
    let mut paths_found = Vec::new();
    for (at, _) in code.match_indices(root).filter(|(at, _)| !code[..*at].ends_with(is_word)) {
        expand(&code[at + root.len()..], "", &mut paths_found);
    }
    paths_found
}

/// Offsets of `word` where it is not part of a longer one.
fn words<'a>(code: &'a str, word: &'a str) -> impl Iterator<Item = usize> {
    let offsets = code.match_indices(word).map(|(at, _)| at);
    offsets.filter(move |at| !code[..*at].ends_with(is_word) && word_at(code, *at) == word)
}

fn word_at(code: &str, start: usize) -> &str {
    let rest = &code[start..];
    &rest[..rest.find(|character| !is_word(character)).unwrap_or(rest.len())]
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// The text with comments, literals and every item under `#[cfg(test)]` blanked out; lines and offsets stay.
fn production_code(text: &str) -> String {
    let mut code = without_comments_and_literals(text);
    for item in test_items(&code) {
        let blank = blanked(&code[item.clone()]);
        code.replace_range(item, &blank);
    }
    code
}

/// Where the items under `#[cfg(test)]` stand in a code without comments and literals.
fn test_items(code: &str) -> Vec<Range<usize>> {
    let mut items: Vec<Range<usize>> = Vec::new();
    for (start, _) in code.match_indices("#[cfg(test)]") {
        if items.last().is_some_and(|item| start < item.end) {
            continue;
        }
        let mut depth = 0;
        let last = code[start..].char_indices().find(|(_, character)| {
            match character {
                '(' | '[' | '{' => depth += 1,
                ')' | ']' | '}' => depth -= 1,
                _ => {}
            }
            depth == 0 && matches!(character, '}' | ';')
        });
        items.push(start..last.map_or(code.len(), |(index, _)| start + index + 1));
    }
    items
}

/// The literals outside of tests, with their offsets.
fn literals(text: &str) -> Vec<(usize, &str)> {
    let tests = test_items(&without_comments_and_literals(text));
    let mut literals = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let rest = &text[at..];
        let in_word = text[..at].trim_end_matches(['b', 'c']).ends_with(is_word);
        let literal = literal_length(rest, in_word).filter(|_| comment_length(rest).is_none());
        if let Some(length) = literal.filter(|_| !tests.iter().any(|item| item.contains(&at))) {
            literals.push((at, &rest[..length]));
        }
        at += comment_length(rest).or(literal).or(rest.chars().next().map(char::len_utf8)).unwrap_or(1);
    }
    literals
}

fn without_comments_and_literals(text: &str) -> String {
    let mut code = String::with_capacity(text.len());
    while code.len() < text.len() {
        let rest = &text[code.len()..];
        let in_word = code.trim_end_matches(['b', 'c']).ends_with(is_word);
        match comment_length(rest).or_else(|| literal_length(rest, in_word)) {
            Some(length) => code.push_str(&blanked(&rest[..length])),
            None => code.extend(rest.chars().next()),
        }
    }
    code
}

fn comment_length(rest: &str) -> Option<usize> {
    if rest.starts_with("//") {
        return Some(rest.find('\n').unwrap_or(rest.len()));
    }
    rest.starts_with("/*").then(|| rest.find("*/").map_or(rest.len(), |index| index + 2))
}

/// Bytes of the string or character that `rest` begins with. `in_word`: an `r` here ends a name and opens no raw string.
fn literal_length(rest: &str, in_word: bool) -> Option<usize> {
    if let Some(raw) = rest.strip_prefix('r').filter(|_| !in_word) {
        let hashes = &raw[..raw.bytes().take_while(|byte| *byte == b'#').count()];
        let inside = raw[hashes.len()..].strip_prefix('"')?;
        let close = format!("\"{hashes}");
        return Some(inside.find(&close).map_or(rest.len(), |index| 2 + hashes.len() + index + close.len()));
    }
    if let Some(inside) = rest.strip_prefix('"') {
        let mut escaped = false;
        let close = inside.find(|character| {
            let closes = character == '"' && !escaped;
            escaped = character == '\\' && !escaped;
            closes
        });
        return Some(close.map_or(rest.len(), |index| index + 2));
    }
    let inside = rest.strip_prefix('\'')?;
    let first = inside.chars().next()?;
    let skipped = if first == '\\' { 2 } else { first.len_utf8() };
    let close = inside.get(skipped..)?.find('\'')?;
    let is_lifetime = first != '\\' && close != 0;
    (!is_lifetime).then_some(skipped + close + 2)
}

fn blanked(text: &str) -> String {
    text.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect()
}

/// The Rust files of the program and of all crates.
fn sources() -> Vec<SourceFile> {
    let of_crates = files("crates", "rs").into_iter().filter(|file| file.path.split('/').nth(2) == Some("src"));
    of_crates.chain(files("src", "rs")).collect()
}

/// Every file below `folder` with this extension, sorted; of the top itself (`""`) only what lies directly in it.
fn files(folder: &str, extension: &str) -> Vec<SourceFile> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        let Ok(entries) = fs::read_dir(top().join(&folder)) else { continue };
        for entry in entries {
            let entry = entry.expect("the tree is readable");
            let name = entry.file_name().into_string().expect("names in the tree are UTF-8");
            let path = if folder.is_empty() { name } else { format!("{folder}/{name}") };
            if entry.path().extension().is_some_and(|found| found == extension) {
                found.push(SourceFile { text: read(&path), path });
            } else if !folder.is_empty() && entry.path().is_dir() {
                folders.push(path);
            }
        }
    }
    found.sort_by(|one, other| one.path.cmp(&other.path));
    found
}

fn read(path: &str) -> String {
    fs::read_to_string(top().join(path)).unwrap_or_else(|error| panic!("cannot read {path}: {error}"))
}

fn top() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}
