//! Every rule page is its own test, and every capture of a real cluster has the findings that it deserves.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::files;
use patrolint_incidents::loading;
use patrolint_lint::findings::{Outcome, check, check_and_count};
use patrolint_lint::pages::example::{Example, examples};
use patrolint_lint::pages::known_bugs;
use patrolint_lint::pages::proof::{Fault, Standard, faults, faults_of_bug, underlined};
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::settings::Settings;
use patrolint_model::problem::Problem;

#[test]
fn every_page_fires_on_its_bad_examples_is_silent_on_the_good_ones_and_its_help_works() {
    let registry = Registry::builtin();
    let mut wrong = Vec::new();
    // The examples of known bugs stand in their table.
    let known_bugs = known_bugs("4.1.5");
    for rule in registry.rules().iter().filter(|rule| !known_bugs.contains_key(rule.code())) {
        for Fault { heading, message } in faults(&registry, rule, Standard::Strict) {
            wrong.push(format!("{} {} '{}': {message}", rule.code(), rule.slug(), heading.unwrap_or_default()));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// A table of patronictl shows no release, and a template that reads one without a guard would come out as the page's title.
#[test]
fn findings_can_be_written_if_the_release_is_unknown() {
    let registry = Registry::builtin();
    let release = regex::Regex::new(r#",\s*"version":\s*"[\d.]+""#).expect("a pattern");
    for rule in registry.rules() {
        for mut example in examples(rule.markdown()).into_iter().filter(|example| example.is_bad) {
            example.inputs.iter_mut().for_each(|(_, text)| *text = release.replace_all(text, "").into_owned());
            let mut snapshot = example.snapshot();
            let settings = example.settings(&mut snapshot).expect("the example is right");
            let found =
                findings_with(&registry, &snapshot, Given { now: example.given.now, ..Given::default() }, &settings);
            for finding in found.iter().filter(|finding| finding.code == rule.code()) {
                assert!(
                    finding.message != rule.title() && finding.help.is_some(),
                    "{} {}",
                    rule.code(),
                    example.heading
                );
            }
        }
    }
}

#[test]
fn the_code_of_a_retired_rule_stays_valid() {
    let settings = "severity: {PTL177: error}\n";
    let node = "scope: demo\netcd3: {hosts: 'a:1,b:1,c:1'}\npostgresql: {} # patrolint: allow[PTL177] it is old\n";
    let top = crate::support::folder::folder("rules", "retired", &[("patrolint.yml", settings), ("patroni.yml", node)]);
    let outcome = crate::input::servers::run(&top, &["check", "--select", "PTL177,PTL901,PTL902", "patroni.yml"]);
    assert_eq!((outcome.code, outcome.stderr.as_str()), (0, ""), "{}", outcome.stdout);
    assert!(crate::input::servers::run(&top, &["explain", "PTL177"]).stdout.contains("(retired)"));
}

/// The code of what a finding follows from.
fn cause(finding: &Problem) -> Option<&str> {
    finding.caused_by.as_ref().map(|cause| cause.code.as_str())
}

/// What the rules say about their bad examples, one snapshot for each group of pages.
#[test]
fn bad_examples_are_explained() {
    let registry = Registry::builtin();
    let mut groups: BTreeMap<&str, String> = BTreeMap::new();
    for rule in registry.rules() {
        for example in examples(rule.markdown()).into_iter().filter(|example| example.is_bad) {
            let mut snapshot = example.snapshot();
            let settings = example.settings(&mut snapshot).expect("the example is right");
            let found = findings_with(&registry, &snapshot, example.given, &settings);
            let text = groups.entry(rule.group()).or_default();
            for finding in found.iter().filter(|finding| finding.code == rule.code()) {
                text.push_str(&shown(&snapshot, std::slice::from_ref(finding)));
                for label in finding.labels.iter().filter(|label| !label.text.is_empty()) {
                    text.push_str(&format!("\n  ^ {}", label.text));
                }
                finding.notes.iter().for_each(|note| text.push_str(&format!("\n  {note}")));
                text.push_str(&format!("\n  help: {}\n", finding.help.as_deref().expect("every rule has help")));
            }
        }
    }
    for (group, text) in groups {
        insta::with_settings!({ prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(format!("rules-{group}"), text);
        });
    }
}

/// What one rule finds in a file is no reason for what another one finds elsewhere in it.
#[test]
fn a_cause_in_a_file_explains_what_stands_on_its_lines() {
    let file = "tags:\nnofailover: true\nbootstrap:\n  ttl: 30\n";
    let inputs = vec![("patroni.yml".to_owned(), file.to_owned())];
    let snapshot = Example { inputs, ..Example::default() }.snapshot();
    let found = findings(&Registry::builtin(), &snapshot, Given::default());
    let causes = found.iter().filter(|finding| finding.code == "PTL107").map(|finding| {
        let line = snapshot.sources.get(finding.labels[0].span.source).position(finding.labels[0].span.start).line;
        (line, cause(finding))
    });
    assert_eq!(causes.collect::<Vec<_>>(), [(2, Some("PTL013")), (4, None)]);
}

/// The folders of the rule pages. The cause pages have their own tests.
fn groups() -> impl Iterator<Item = std::fs::DirEntry> {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("rules");
    let entries = std::fs::read_dir(root).expect("the folder exists").flatten();
    entries.filter(|entry| entry.path().is_dir() && entry.file_name() != "causes")
}

#[test]
fn built_in_pages_pass_as_user_pages() {
    for group in groups() {
        for page in std::fs::read_dir(group.path()).expect("the folder exists").flatten() {
            let name = format!("{}/{}", group.file_name().display(), page.file_name().display());
            let text = std::fs::read_to_string(page.path()).expect("pages are readable");
            let errors = Registry::builtin().with_pages([(name.as_str(), text.as_str())]).err();
            assert_eq!(errors, None);
        }
    }
}

const KNOWN_BUGS: &str = include_str!("../../rules/known-bugs.yaml");

/// The example of each known bug, by its code.
fn known_bugs(release: &str) -> BTreeMap<String, String> {
    let examples = known_bugs::examples(KNOWN_BUGS, release.parse().expect("a release"));
    examples.into_iter().map(|example| (example.code, example.keys)).collect()
}

#[test]
fn every_known_bug_fires_on_a_release_that_has_it_and_is_silent_on_one_that_has_not() {
    let registry = Registry::builtin();
    for code in known_bugs("4.1.5").keys() {
        assert_eq!(faults_of_bug(&registry, KNOWN_BUGS, code), Vec::<String>::new(), "{code}");
    }
}

/// Each change to a bug's example takes away what the bug needs, or adds it under another setting.
#[test]
fn known_bugs_need_their_condition() {
    let registry = Registry::builtin();
    let check = |code: &str, version: &str, changes: &[(&str, &str)], expected: bool| {
        let mut keys = known_bugs(version)[code].clone();
        for (from, to) in changes {
            assert!(keys.contains(from), "{code}: {from}");
            keys = keys.replace(from, to);
        }
        let inputs = vec![("dcs:/service/demo".to_owned(), keys)];
        let snapshot = Example { inputs, ..Example::default() }.snapshot();
        let found = findings(&registry, &snapshot, Given::default());
        let fires = found.iter().any(|finding| finding.code == code);
        assert_eq!(fires, expected, "{code} on {version} with {changes:?}: {}", shown(&snapshot, &found));
    };
    let config = r#"{"ttl":30}"#;
    let in_sync_mode = (config, r#"{"synchronous_mode":true}"#);
    let in_quorum_mode = (config, r#"{"synchronous_mode":"quorum"}"#);
    check("PTL803", "3.3.6", &[in_sync_mode], true);
    check("PTL803", "4.0.5", &[in_sync_mode], false);
    check("PTL803", "4.0.5", &[in_quorum_mode], true);
    check("PTL803", "4.0.5", &[(r#""xlog_location":9"#, r#""tags":{"nofailover":true}"#)], false);
    check("PTL803", "4.0.5", &[("leader pg1", "leader pg2")], false);
    let one = (r#","synchronous_node_count":2"#, "");
    check("PTL804", "4.0.7", &[one], true);
    check("PTL804", "4.0.7", &[one, ("leader pg1", "leader pg2")], false);
    check("PTL804", "4.0.7", &[(r#"{"failover_priority":2}"#, r#"{"nofailover":true}"#)], false);
    check("PTL804", "4.0.7", &[("true,", r#""quorum","#)], false);
    let beta = [("idle_session_timeout", "debug_invalidate_system_caches_always")];
    check("PTL812", "2.1.0", &beta, true);
    check("PTL812", "2.1.1", &beta, false);
    let logical = r#""slots":{"app":{"type":"logical","database":"app","plugin":"pgoutput"},"#;
    let no_feedback = (r#""hot_standby_feedback":"on""#, "");
    check("PTB027", "4.0.4", &[no_feedback], false);
    check("PTB027", "4.0.4", &[no_feedback, (r#""slots":{"#, logical)], true);
    check("PTL808", "3.1.0", &[("members/pg2", "unknown/pg2")], false);
    check("PTL809", "3.1.0", &[("true", r#"true,"standby_cluster":{"host":"10.0.1.1"}"#)], false);
    check("PTL811", "2.1.1", &[("members/pg3", "unknown/pg3")], false);
    check("PTL811", "2.1.1", &[(r#""nofailover":true"#, r#""nofailover":true,"nosync":true"#)], false);
}

#[test]
fn the_bug_with_parameters_of_postgresql_14_spares_older_servers() {
    let inputs = vec![("dcs:/service/demo".to_owned(), known_bugs("2.1.1")["PTL812"].clone())];
    for (server_version, expected) in [(130_016, false), (140_005, true)] {
        let answer = format!(r#"{{"state":"running","role":"master","server_version":{server_version}}}"#);
        let inputs = [inputs.clone(), vec![("rest:pg1".to_owned(), answer)]].concat();
        let snapshot = Example { inputs, ..Example::default() }.snapshot();
        let found = findings(&Registry::builtin(), &snapshot, Given::default());
        assert_eq!(found.iter().any(|finding| finding.code == "PTL812"), expected, "{server_version}");
    }
}

#[test]
fn registry_and_pages_are_the_same_set() {
    let registry = Registry::builtin();
    let codes: Vec<&str> = registry.rules().iter().map(|rule| rule.code()).collect();
    let slugs: BTreeSet<&str> = registry.rules().iter().map(|rule| rule.slug()).collect();
    assert!(codes.is_sorted());
    assert_eq!(slugs.len(), codes.len(), "slugs are unique");
    assert_eq!(codes.iter().collect::<BTreeSet<_>>().len(), codes.len(), "codes are unique");
    let mut pages = 0;
    for group in groups() {
        for page in std::fs::read_dir(group.path()).expect("the folder exists").flatten() {
            let name = page.file_name().to_string_lossy().into_owned();
            let rule = registry.find(&name[..6]).unwrap_or_else(|| panic!("{name} is registered"));
            assert_eq!(name, format!("{}-{}.md", rule.code(), rule.slug()));
            assert_eq!(rule.group(), group.file_name().to_string_lossy());
            pages += 1;
        }
    }
    assert_eq!(pages + known_bugs("4.1.5").len(), codes.len());
    for rule in registry.rules().iter().filter(|rule| !rule.page().is_retired) {
        assert!(!rule.title().is_empty(), "{} has a title", rule.code());
        assert!(!rule.page().sources.is_empty(), "{} names its sources", rule.code());
        assert!(rule.page().help.is_some(), "{} says what to do", rule.code());
        let markdown = rule.markdown();
        assert!(markdown.contains("## How to fix it"), "{} says how to fix it", rule.code());
    }
}

/// Each researched diagnostic is a rule, or has the reason why it is none. Prints how many there are.
#[test]
fn the_catalogue_is_covered() {
    let registry = Registry::builtin();
    let catalogue = include_str!("catalogue.yaml");
    let entries = catalogue.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (mut covered, mut wrong) = (0, Vec::new());
    for (name, reason) in entries.clone().map(|line| line.split_once(':').expect("a name and a reason")) {
        let is_rule = registry.find(name).is_some();
        covered += usize::from(is_rule);
        if is_rule != reason.is_empty() {
            wrong.push(name);
        }
    }
    assert_eq!(wrong, Vec::<&str>::new(), "a rule has no reason, all others have one");
    let bugs = registry.rules().iter().filter(|rule| rule.page().affects.is_some()).count();
    println!(
        "{covered} of {} researched diagnostics; {} rules, {bugs} of them known bugs of releases",
        entries.count(),
        registry.rules().len()
    );
    assert!(300 <= registry.rules().len() && 120 <= bugs);
}

/// One snapshot for each recorded cluster: what the rules find, and what they could not judge.
#[test]
fn captures_have_the_findings_that_they_deserve() {
    let registry = Registry::builtin();
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let folders = std::fs::read_dir(root).expect("the folder exists").flatten().map(|entry| entry.path());
    for folder in folders.filter(|path| path.is_dir()) {
        let files = files::read(&[folder.to_string_lossy().into_owned()]).expect("captures are readable");
        let snapshot = Snapshot::assemble(files).expect("captures are sound");
        let mut text = String::new();
        for (code, slug, outcome) in check(&registry, &snapshot, Given::default()) {
            match outcome {
                Outcome::Checked(findings) if findings.is_empty() => {}
                Outcome::Checked(_) => text.push_str(&(shown(&snapshot, &found(&outcome)) + "\n")),
                Outcome::NotApplicable => {}
                Outcome::Unknown { missing } => {
                    let missing = Vec::from_iter(missing.iter().map(ToString::to_string));
                    text.push_str(&format!("{code} {slug} unknown: {}\n", missing.join("; ")));
                }
            }
        }
        let name = folder.file_name().expect("a folder has a name").to_string_lossy().into_owned();
        insta::with_settings!({ prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name, text);
        });
    }
}

#[test]
fn comments_allow_findings_with_a_reason() {
    let check = |text: &str, codes: &[&str], suppressed: usize| {
        let inputs = vec![("patroni.yml".to_owned(), text.to_owned())];
        let snapshot = Example { inputs, ..Example::default() }.snapshot();
        let (judgements, allowed) =
            check_and_count(&Registry::builtin(), &snapshot, Given::default(), &Settings::default());
        let found: Vec<String> = judgements.iter().flat_map(|(_, _, outcome)| found(outcome)).map(|f| f.code).collect();
        assert_eq!(found, codes, "{text}");
        assert_eq!(allowed.len(), suppressed, "{text}");
    };
    check("ttl: 60\n", &["PTL107"], 0);
    check("ttl: 60 # patrolint: allow[PTL107] kept for old tools\n", &[], 1);
    check("ttl: 60 # patrolint: allow[key-in-wrong-section] kept for old tools\n", &[], 1);
    check("# patrolint: allow[PTL107] kept for old tools\n\nttl: 60\n", &[], 1);
    check("# patrolint: allow[PTL107]\nttl: 60\n", &["PTL107", "PTL902"], 0);
    check("# patrolint: allow[PTL004] why not\nttl: 60\n", &["PTL107", "PTL901"], 0);
    check("x-note: '# patrolint: allow'\n", &[], 0);
}

#[test]
fn findings_tell_no_secret() {
    let file = "password: hunter2\nbootstrap:\n  dcs:\n    ttl: {password: hunter2}\n    synchronous_mode: {token: hunter2}\n    \
                maximum_lag_on_failover: {password: hunter2}\n    postgresql:\n      authentication:\n        superuser: {password: \
                hunter2}\n        password: hunter2\nrestapi:\n  authentication: {username: 1.5, password: hunter2, password: 2}\n";
    let keys = "config {\"ttl\":30,\"password\":\"hunter2\",\"postgresql\":{\"authentication\":{\"password\":\"hunter3\"}}}\n\
                leader pg1\n";
    let inputs = vec![("patroni.yml".to_owned(), file.to_owned()), ("dcs:/service/demo".to_owned(), keys.to_owned())];
    let snapshot = Example { inputs, ..Example::default() }.snapshot();
    let found = findings(&Registry::builtin(), &snapshot, Given::default());
    let codes: BTreeSet<&str> = found.iter().map(|finding| finding.code.as_str()).collect();
    for code in ["PTL003", "PTL101", "PTL106", "PTL107"] {
        assert!(codes.contains(code), "{code} is not in {codes:?}");
    }
    let said = format!("{found:?}");
    assert!(!said.contains("hunter"), "{said}");
}

#[test]
fn user_pages_extend_the_rules() {
    let page = "---\ncode: ACME001\nslug: acme-ttl\nseverity: info\neach: dynamics\nwhen: effective.ttl < 25\n\
                at: dynamic.ttl\nmessage: ttl is {{ effective.ttl }} s\n---\n\n# Our clusters have a longer ttl\n";
    let registry = Registry::builtin().with_pages([("acme/ACME001-acme-ttl.md", page)]).expect("a well-formed page");
    let inputs = vec![("dcs:/service/demo".to_owned(), "config {\"ttl\":20}\n".to_owned())];
    let found = findings(&registry, &Example { inputs, ..Example::default() }.snapshot(), Given::default());
    let mine = found.iter().find(|finding| finding.code == "ACME001").expect("it fires");
    assert_eq!(mine.message, "ttl is 20 s");
    let broken = page.replace("effective.ttl < 25", "effective.ttl <");
    let errors = Registry::builtin().with_pages([("acme.md", broken.as_str())]).err().expect("a broken condition");
    assert!(errors[0].to_string().starts_with("acme.md:6: when: "), "{}", errors[0]);
}

/// A rule that is judged for each item of a list, and looks at what no message may show.
#[test]
fn pages_judge_items_and_secrets() {
    let page = "---\ncode: ACME001\nslug: acme\nseverity: note\neach: configurations\n\
                items: configuration.document | get('postgresql.authentication') or {}\n\
                when: configuration.document.postgresql.authentication[item].password is matching('^hunter')\n\
                at: configuration.postgresql.authentication[item].username\n\
                message: '{{ item }} {{ index }}: {{ configuration.document.postgresql.authentication[item].password }}'\n---\n\n# Ours\n";
    let registry = Registry::builtin().with_pages([("acme.md", page)]).expect("a well-formed page");
    let file = "postgresql:\n  authentication:\n    superuser: {username: a, password: hunter2}\n    \
                replication: {username: b, password: other}\n    rewind: {username: c, password: hunter3}\n";
    let inputs = vec![("patroni.yml".to_owned(), file.to_owned())];
    let snapshot = Example { inputs, ..Example::default() }.snapshot();
    let found = findings(&registry, &snapshot, Given::default());
    let mine: Vec<_> = found.iter().filter(|finding| finding.code == "ACME001").collect();
    let lines =
        mine.iter().map(|finding| (finding.message.as_str(), underlined(&snapshot, finding).map(|place| place.1)));
    assert_eq!(lines.collect::<Vec<_>>(), [("superuser 2: ***", Some(3)), ("rewind 1: ***", Some(5))]);
}

/// Such a page would never fire, and never show why.
#[test]
fn pages_that_name_nothing_that_exists_are_refused() {
    let page = "---\ncode: ACME001\nslug: acme\nseverity: note\neach: dynamics\nwhen: effective.ttl < 25\n\
                at: dynamic.ttl\nmessage: ttl is {{ effective.ttl }} s\n---\n\n# Ours\n";
    let check = |from: &str, to: &str, expected: &str| {
        let page = page.replace(from, to);
        let errors = Registry::builtin().with_pages([("acme.md", page.as_str())]).err().unwrap_or_default();
        let errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
        assert!(errors.iter().any(|error| error == expected), "{errors:?} instead of {expected}");
    };
    check(
        "when: effective.ttl",
        "when: efective.ttl",
        "acme.md:6: when: there is no efective; did you mean effective?",
    );
    check(
        "when: effective.ttl",
        "when: effective.tttl",
        "acme.md:6: when: there is no effective.tttl; did you mean ttl?",
    );
    check(
        "when: effective.ttl",
        "when: dynamic.ttll",
        "acme.md:6: when: Patroni has no dynamic.ttll; did you mean ttl?",
    );
    check("when: effective.ttl", "when: sluts", "acme.md:6: when: there is no sluts");
    check("when: effective.ttl", "when: member.lag", "acme.md:6: when: member exists with each: members only");
    check("at: dynamic.ttl", "at: dynamik.ttl", "acme.md:7: at: there is no place dynamik; did you mean dynamic?");
    check("at: dynamic.ttl", "at: dynamic.tttl", "acme.md:7: at: Patroni has no dynamic.tttl; did you mean ttl?");
    check("at: dynamic.ttl", "at: member.tags", "acme.md:7: at: a place in member exists with each: members only");
    check(
        "{{ effective.ttl }}",
        "{{ efective.ttl }}",
        "acme.md:8: message: there is no efective; did you mean effective?",
    );
    check(
        "each: dynamics",
        "each: member",
        "acme.md:5: each must be cluster, input, members, configurations, dynamics, access_files, sql, hosts or tools",
    );
    check("each: dynamics", "needs: [rests]", "acme.md:5: unknown evidence rests");
    let loops = page.replace("effective.ttl < 25", "[n for n in members] or range(3) | list");
    let loops = loops.replace("[n for n in members] or ", "members | map(attribute='name') | list and ");
    assert!(Registry::builtin().with_pages([("acme.md", loops.as_str())]).is_ok());
}

fn findings(registry: &Registry, snapshot: &Snapshot, given: Given) -> Vec<Problem> {
    findings_with(registry, snapshot, given, &Settings::default())
}

fn findings_with(registry: &Registry, snapshot: &Snapshot, given: Given, settings: &Settings) -> Vec<Problem> {
    let (judgements, _) = check_and_count(registry, snapshot, given, settings);
    judgements.iter().flat_map(|(_, _, outcome)| found(outcome)).collect()
}

fn found(outcome: &Outcome) -> Vec<Problem> {
    match outcome {
        Outcome::Checked(findings) => findings.clone(),
        Outcome::NotApplicable | Outcome::Unknown { .. } => Vec::new(),
    }
}

fn shown(snapshot: &Snapshot, found: &[Problem]) -> String {
    let line = |finding: &Problem| {
        let place = match underlined(snapshot, finding) {
            Some((source, line, start, end)) => {
                let short = source.rsplit_once("fixtures/captured/").map_or(source.as_str(), |(_, short)| short);
                format!("{short}:{line}:{start}-{end}")
            }
            None => "nowhere".to_owned(),
        };
        format!("{} {} {:?}: {} [{place}]", finding.code, finding.slug, finding.severity, finding.message)
    };
    found.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[test]
fn explanations_of_messages_name_rules_that_exist() {
    let registry = Registry::builtin();
    let explained = include_str!("../../crates/logs/src/message/explained.md");
    let rules: Vec<&str> = explained.lines().filter_map(|line| line.strip_prefix("Rules: ")).collect();
    assert!(50 < rules.len());
    for code in rules.iter().flat_map(|line| line.split(' ')) {
        assert!(registry.find(code).is_some(), "there is no rule {code}");
    }
}

#[test]
fn every_rule_names_its_first_release() {
    for rule in Registry::builtin().rules() {
        assert!(rule.markdown().contains("\nSince patrolint "), "{}", rule.code());
    }
}

#[test]
fn a_pod_that_does_not_run_makes_its_member_key_doubtful() {
    let messages = |status: &str| {
        let recorded = include_str!("../../fixtures/outputs/kubectl/endpoints/pod.json");
        let mut pod: serde_json::Value = serde_json::from_str(recorded).expect("it is JSON");
        pod["status"] = serde_json::from_str(status).expect("it is JSON");
        let pod = pod.to_string();
        let analysis = loading::load([patrolint::File::new("pod.json", pod)], Default::default()).expect("a pod");
        analysis.check().findings.into_iter().map(|finding| finding.message).collect::<String>()
    };
    let crashing = r#"{"phase":"Running","containerStatuses":[{"state":{"waiting":{"reason":"CrashLoopBackOff"}}}]}"#;
    assert!(messages(crashing).contains("pg2 is in the state CrashLoopBackOff"));
    assert!(messages(r#"{"phase":"Failed","reason":"Evicted"}"#).contains("state Evicted"));
    assert!(!messages(r#"{"phase":"Running"}"#).contains("the pod"));
}
