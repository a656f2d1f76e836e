//! Every cause page does what its examples show.

use std::fs;
use std::path::Path;

use patrolint::{File, Options};
use patrolint_incidents::causes::pages::CausePages;
use patrolint_incidents::diagnosis::Outcome;
use patrolint_incidents::diagnosis::chain::LinkStrength;
use patrolint_incidents::diagnosis::leader_change::cause::Cause;
use patrolint_incidents::diagnosis::report::Report;
use patrolint_incidents::loading;
use serde_json::Value;

use crate::support::answer::answer;
use crate::support::folder::folder;
use crate::support::program::program;

fn diagnose(files: Vec<File>) -> Report {
    loading::diagnose(files, Options::default(), Default::default()).unwrap_or_else(|error| panic!("{error}"))
}

/// The files in the fenced blocks of a section.
fn files_of(section: &str) -> Vec<File> {
    let blocks = section.split("\n```").skip(1).step_by(2);
    blocks
        .filter_map(|block| block.split_once('\n'))
        .filter_map(|(head, text)| Some(File::new(head.split_once(' ')?.1, format!("{text}\n"))))
        .collect()
}

/// Each failure as the codes of its chain.
fn failures(report: &Report) -> Vec<Vec<&str>> {
    let failed = report.explained().filter(|(incident, it)| {
        incident.outcome != Outcome::Accepted || !it.is_routine && !incident.causes.is_empty()
    });
    failed.map(|(_, explanation)| explanation.chain.iter().map(|link| link.code.as_str()).collect()).collect()
}

#[test]
fn every_page_does_what_its_examples_show() {
    let (pages, mut wrong) = (CausePages::builtin(), Vec::new());
    assert_eq!(pages.unknown_effects(), []);
    for page in pages.all() {
        let code = &page.front.code;
        assert_eq!(pages.find(&page.front.slug).map(|it| &it.front.code), Some(code), "two pages have one slug");
        wrong.extend(page.mistakes().into_iter().map(|mistake| format!("{code}: {mistake}")));
        let sections: Vec<&str> = page.markdown.split("\n## ").skip(1).collect();
        assert!(
            sections.iter().any(|it| it.starts_with("Example") || it.starts_with("Harmless")),
            "{code} has no example"
        );
        for section in sections
            .into_iter()
            .filter(|it| ["Example", "Harmless", "Counterexample"].iter().any(|kind| it.starts_with(kind)))
        {
            let report = diagnose(files_of(section));
            let link = |is_meant: &dyn Fn(LinkStrength) -> bool| {
                report.explained().flat_map(|(_, it)| &it.chain).any(|it| it.code == *code && is_meant(it.strength))
            };
            let is_right = match &section[..1] {
                "E" if page.front.event[0].starts_with("decision.") => report.explained().any(|(incident, it)| {
                    patrolint_incidents::diagnosis::words::causes(incident, it)
                        .iter()
                        .any(|sentence| sentence.contains(code))
                }),
                "E" => link(&|strength| strength == LinkStrength::Root || page.front.symptom),
                "H" => failures(&report).is_empty() && report.unexplained().next().is_none(),
                _ => !link(&|_| true),
            };
            let faults: Vec<_> =
                report.coverage.gaps().iter().filter(|gap| gap.subject.to_string().contains("PTD")).collect();
            if !is_right || !faults.is_empty() {
                wrong.push(format!(
                    "{code}, {}: {:?} {faults:?}",
                    section.lines().next().unwrap_or_default(),
                    failures(&report)
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(100 < pages.all().count());
}

#[test]
fn every_value_in_a_command_is_quoted() {
    let unquoted = regex::Regex::new(r"\{\{[^}]*\}\}").expect("it compiles");
    let pages = CausePages::builtin();
    let wrong = pages.all().flat_map(|page| {
        let commands =
            page.front.fix.iter().chain(&page.front.prevent).flat_map(|advice| &advice.run).chain(&page.front.confirm);
        let values = commands
            .flat_map(|command| unquoted.find_iter(command))
            .filter(|value| !value.as_str().contains("| quote") && !value.as_str().contains("| int"));
        values.map(|value| format!("{}: {}", page.front.code, value.as_str()))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), [""; 0]);
}

/// `tests/live/suites/fault_lab` records these folders on real clusters, and its `replay.py` checks the root causes of the faults.
#[test]
fn recordings_of_healthy_clusters_show_no_failure() {
    let folders = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/faults")).expect("it is there");
    let (mut count, mut wrong) = (0, Vec::new());
    for path in folders.flatten().map(|entry| entry.path()).filter(|path| path.is_dir()) {
        let truth: Value =
            serde_json::from_slice(&fs::read(path.join("truth.json")).expect("it is there")).expect("JSON");
        if truth["roots"][0].is_object() {
            continue;
        }
        count += 1;
        let entries =
            fs::read_dir(&path).expect("it is there").flatten().filter(|entry| entry.file_name() != "truth.json");
        let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
        paths.sort();
        let file = |path: &std::path::PathBuf| {
            File::new(path.file_name().expect("a file").to_string_lossy(), fs::read(path).expect("readable"))
        };
        let report = diagnose(paths.iter().map(file).collect());
        if !failures(&report).is_empty() || !report.coverage.is_complete() {
            wrong.push(format!("{}: {:?} {:?}", path.display(), failures(&report), report.coverage.gaps()));
        }
    }
    assert!(wrong.is_empty() && 3 < count, "{} of {count}:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn a_cause_page_gives_the_cause_of_an_incident() {
    let log = "2026-05-19 10:00:00.100 UTC [71] FATAL:  could not receive data from WAL stream: ERROR:  requested WAL segment \
               000000010000000000000005 has already been removed\n";
    let causes = &diagnose(vec![File::new("pg2.log", log)]).diagnosis.incidents[0].causes;
    assert!(matches!(&causes[0], Cause::Finding { code, help: Some(_), .. } if code.starts_with("PTD")), "{causes:?}");
}

#[test]
fn a_page_of_the_user_is_used_and_a_wrong_one_is_refused() {
    let manual = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/causes.md")).expect("it is there");
    let page = manual
        .split("````markdown\n")
        .nth(1)
        .and_then(|rest| rest.split("````").next())
        .expect("the manual has a page");
    let log =
        page.split("```text pg2.log\n").nth(1).and_then(|rest| rest.split("```").next()).expect("it has an example");
    let run = |name: &str, page: &str| {
        let folder = folder("causes", name, &[("pages/PTD901.md", page), ("pg2.log", log)]);
        answer(program(&["diagnose", "--rules", "pages", "pg2.log"]).current_dir(folder))
    };
    let own = run("own", page).exits(1);
    assert!(own.lines("incidents/chain/code").contains("PTD901"), "{own}");
    let wrong = run("wrong", &page.replace("postgres.library_not_loaded", "postgres.no_such_event")).exits(2);
    let error = wrong.lines("error/message");
    assert!(error.starts_with("pages/PTD901.md:1: ") && error.contains("postgres.no_such_event"), "{error}");
}
