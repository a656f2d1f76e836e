//! What is done with the bytes that a fuzzer makes up. `tests/fuzz/corpora.rs` does the same with those that are kept.

use std::hash::RandomState;
use std::sync::LazyLock;

use patrolint::plan::Goal;
use patrolint::prediction::{Event, Question};
use patrolint::{AnalysisError, Assumed, Detail, File, Look, Options, Survey};
use patrolint_answer::format::{Format, FormatError};
use patrolint_decision::quorum::Site;
use patrolint_decision::quorum::situation::Mode;
use patrolint_decision::standby_names::StandbyNames;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::{RawFile, files};
use patrolint_formats::{fleet, template};
use patrolint_incidents::loading;
use patrolint_incidents::message;
use patrolint_lint::check;
use patrolint_lint::findings::suppression::baseline::Baseline;
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::settings::{Home, Settings};
use patrolint_model::config::edit::{Edits, edited};
use patrolint_model::config::effective::Environment;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::postgresql::hba;
use patrolint_model::secrets::prose;
use patrolint_model::source_map::{SourceId, SourceMap, is_steering};
use patrolint_model::syntax::hba::lines;
use patrolint_model::syntax::{dateutil, edit, json, yaml};
use patrolint_output::fleet::line::Subject;
use patrolint_output::frame::CoveredReport;
use patrolint_output::prediction;
use patrolint_output::prediction::releases::predict_for_releases;
use patrolint_output::report::Report;
use patrolint_plans::diff::comparison::diff_of;
use patrolint_plans::plan;
use patrolint_plans::planner::{check_plan, plan_maintenance, unmet};

/// What begins a file, as `tail` and `head` write it: `==> dump.json <==`.
const HEAD: &str = "==> ";

/// The fuzzer makes one turn with an input, chosen by its length: what one parser or command newly reaches then does not wait for the others.
pub const TURNS: usize = 16;

/// Reads bytes with one of the parsers, and hides their secrets.
pub fn parse(bytes: &[u8], turn: usize) {
    let whole = String::from_utf8_lossy(bytes);
    let (name, text) = whole.strip_prefix(HEAD).and_then(|rest| rest.split_once(" <==\n")).unwrap_or(("-", &whole));
    let bytes = bytes.get(whole.len() - text.len()..).unwrap_or(bytes);
    let file = RawFile { name: name.to_owned(), bytes: bytes.to_vec(), named: true, unread: None };
    let files = files::unpacked(file, &mut files::room::Room::default());
    match turn % TURNS {
        0 => drop(fleet::cut(name, &mut &*bytes, &mut |_| Ok(()))),
        1 => drop(Environment::read(&mut SourceMap::default(), name, text)),
        2 => drop(template::plain(text)),
        3 => {
            for major in [10, 18] {
                for line in lines(text, hba::dialect(major)) {
                    let _ = (hba::read(&line, major), hba::read_ident(&line, major));
                }
            }
        }
        4 => drop((
            message::annotate(&mut &bytes[..bytes.len().min(600)], Look::new(true, Some(60)), &mut Vec::new()),
            prose::mask(text),
        )),
        5 => drop((
            Settings::read(&mut SourceMap::default(), name, text, Home::default(), None),
            Baseline::read(name, text),
        )),
        6 => drop(Registry::builtin().with_pages([(name, text)])),
        turn @ 7..10 => {
            let origin = [Origin::Local, Origin::Dynamic, Origin::Patroni][turn - 7];
            let mut tree = json::parse(SourceId(0), text).ok().or_else(|| yaml::parse(SourceId(0), text).ok());
            disclosure::redact(text, tree.clone().as_mut(), origin, &RandomState::new());
            disclosure::show(text, tree.as_mut(), origin);
        }
        10 => {
            for value in text.lines().chain(text.split('"')) {
                let _ = (dateutil::parse(value, "2026-01-31".parse().ok()), StandbyNames::parse(value));
            }
            let (config, set) = text.split_once("\n--set ").unwrap_or((text, "postgresql.parameters.a.b=1"));
            if let Ok(config) = yaml::parse(SourceId(0), config) {
                let _ =
                    edited(&config, &Edits { replace: None, apply: Some(config.clone()), set: vec![set.to_owned()] });
            }
        }
        #[cfg(feature = "online")]
        11 => {
            use patrolint_live::connection;
            use patrolint_live::connection::postgres_access::PostgresAccess;
            let _ = patrolint_live::connection::connection_string::parameters(text);
            if let Ok(settings) = connection::settings(&files, None) {
                let _ = (connection::connection(&settings, text.strip_prefix("--dcs ")), PostgresAccess::of(&settings));
            }
            let _ = (patrolint_live::capture::redacted_configuration(bytes), patrolint_live::capture::file_name(name));
            let _ = patrolint_live::capture::bundle::write(files, 0, Vec::new());
        }
        #[cfg(feature = "online")]
        12 if (turn / TURNS).is_multiple_of(2) => {
            drop(patrolint_live::capture::Picture::default().add_logs(".", files))
        }
        #[cfg(feature = "online")]
        12 => receive(text),
        _ => drop(Snapshot::assemble(files)),
    }
}

/// Reads a text as the answer of a DCS.
#[cfg(feature = "online")]
fn receive(text: &str) {
    use patrolint_live::client::{consul, etcd2, etcd3, server_words};
    for part in text.split('"') {
        let _ = (server_words::message(part), server_words::alarm(part), server_words::version(part));
    }
    let Ok(answer) = serde_json::from_str::<serde_json::Value>(text) else { return };
    etcd2::collect(&answer["node"], &mut Vec::new());
    let _ = (etcd3::keys(&answer), consul::stored(&answer));
}

/// Puts files together and asks one of the questions about them. A last line `--assume FACT` states a fact; a last file `plan.json` is checked.
pub fn answer(bytes: &[u8], turn: usize) {
    let text = String::from_utf8_lossy(bytes);
    let (text, fact) = text.rsplit_once("\n--assume ").unwrap_or((&text, ""));
    let _ = ask(text, fact.trim().parse().ok().as_slice(), turn % TURNS, turn / TURNS);
}

fn ask(text: &str, facts: &[Assumed], question: usize, variant: usize) -> Result<(), AnalysisError> {
    let analysis = || loading::load(files(text), Options::default())?.assuming(facts);
    let write = |report: Report<'_>| write(report, variant);
    if let Some(plan) = text.split_once("==> plan.json <==").and_then(|(_, plan)| plan::json::read(plan.as_bytes())) {
        let analysis = analysis()?;
        unmet(&analysis, &plan.before)?;
        return check_plan(&analysis, &plan, question % 4).map(|it| write(Report::Plan(Box::new(it))));
    }
    match question {
        0 | 1 => {
            write(Report::Diagnosis(Box::new(loading::diagnose(files(text), Options::default(), Default::default())?)))
        }
        2 => type_in(text),
        3 => write(Report::Configuration(analysis()?.show())),
        4 => write(Report::Overview(patrolint_answer::overview::Report(analysis()?.overview()))),
        5 => write(Report::Quorum(Box::new(analysis()?.quorum()?))),
        6..10 => {
            let (analysis, traces) = (analysis()?, question == 6);
            let question = question_of(variant);
            let trace = traces.then(|| analysis.trace(&question, variant as u64).ok()).flatten();
            write(Report::Prediction(Box::new(prediction::Report {
                trace,
                ..prediction::Report::new(analysis.predict(&question)?)
            })));
        }
        10 => write(Report::Plan(Box::new(plan_maintenance(&analysis()?, &goal_of(variant))?))),
        11 => {
            let mut files = files(text);
            let newer = loading::load(files.pop(), Options::default())?;
            write(Report::Change(Box::new(diff_of(
                &loading::load(files, Options::default())?,
                &newer,
                loading::analyse,
            )?)));
        }
        12 if variant.is_multiple_of(4) => {
            let survey = Survey::of(files(text), Options::default())?;
            let report = survey.covered_report();
            in_formats(variant, |format, look, out| report.write(format, look, Detail::Full, out));
        }
        12 if variant % 4 == 1 => write(Report::Releases(predict_for_releases(&analysis()?, &question_of(variant))?)),
        13 => correct(text),
        _ => write(Report::Findings(analysis()?.check())),
    }
    Ok(())
}

/// Checks the files as a folder in which they were found. Only then are Ansible, charts and the services around Patroni evaluated.
pub fn check_folder(bytes: &[u8], variant: usize) {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::builtin);
    let raw = |(name, text): (&str, &str)| RawFile { name: name.into(), bytes: text.into(), ..RawFile::default() };
    let Ok(snapshot) = &Snapshot::assemble(parts(&String::from_utf8_lossy(bytes)).map(raw).collect()) else { return };
    write(Report::Findings(check::judged(snapshot, &REGISTRY, Default::default(), &Settings::default())), variant);
}

/// What else is made of findings: the line of a fleet, a baseline, corrected files.
fn correct(text: &str) {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::builtin);
    let raw = |(name, text): (&str, &str)| RawFile { name: name.into(), bytes: text.into(), named: true, unread: None };
    let Ok(snapshot) = &Snapshot::assemble(parts(text).map(raw).collect()) else { return };
    let report = check::judged(snapshot, &REGISTRY, Default::default(), &Settings::default());
    let _ = Subject { number: 1, input: "-", snapshot, assessed: None, is_written: true }.checked(&report);
    let _ = Baseline::of(&report.findings, &snapshot.sources);
    let fixes = edit::compatible(report.findings.iter().filter_map(|finding| finding.fix.as_ref()));
    for (id, _) in snapshot.sources.iter() {
        let own = fixes.iter().copied().filter(|fix| fix.edits.iter().any(|it| it.span.source == id));
        let _ = edit::apply(&snapshot.sources, id, &own.collect::<Vec<_>>());
    }
}

fn question_of(variant: usize) -> Question {
    use Event::{DcsOutage, Freeze, HostLoss, Partition, PatroniCrash, PostgresCrash, Restart, Shutdown};
    let events =
        [HostLoss, PatroniCrash, PostgresCrash, Freeze, Shutdown, Restart, Partition, DcsOutage { seconds: Some(30) }];
    match variant % 13 {
        0 => Question::crash(),
        1 | 2 => Question::switchover_to("pg2"),
        3 | 4 => Question::failover_to("pg2"),
        event => Question::Event { event: events[event - 5], nodes: vec!["pg2".to_owned(); variant % 2] },
    }
}

fn goal_of(variant: usize) -> Goal {
    let mut goals = vec![
        Goal::Reboot(Vec::new()),
        Goal::Restart(Vec::new()),
        Goal::Recover(Vec::new()),
        Goal::UpgradePatroni("4.1.5".parse().expect("it is a release")),
        Goal::UpgradePostgres("17.9".into()),
        Goal::Rename("pg2".into(), "pg9".into()),
        Goal::Remove("pg1".into()),
        Goal::Add("pg9".into()),
        Goal::SwitchSite(Site { name: "b".into(), members: vec!["pg2".into()] }),
        Goal::DemoteToStandbyCluster("other".into(), 5432),
    ];
    goals.extend([Goal::Dcs, Goal::PromoteStandbyCluster, Goal::Pause, Goal::Resume]);
    goals.extend([Mode::Asynchronous, Mode::Synchronous, Mode::Quorum].map(Goal::ChangeMode));
    goals.swap_remove(variant % goals.len())
}

/// Opens the last file in an editor, with the cursor in some of its lines.
fn type_in(text: &str) {
    let text = text.rsplit(" <==\n").next().unwrap_or(text);
    let Ok(analysis) = loading::load([File::new("patroni.yml", text)], Options::default()) else { return };
    let buffer = patrolint_lint::editor::Buffer::new("patroni.yml", text, analysis);
    let _ = (buffer.diagnostics(), buffer.fixes("", 0, usize::MAX));
    for at in (1..4).map(|turn| (text.len() * turn % (text.lines().count() + 1), turn * turn * turn)) {
        let _ = (buffer.hover(at), buffer.completions(at), buffer.pages(at));
    }
}

fn files(text: &str) -> Vec<File> {
    parts(text).map(|(name, text)| File::new(name, text)).collect()
}

fn parts(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(HEAD).filter(|part| !part.is_empty()).map(|part| part.split_once(" <==\n").unwrap_or(("-", part)))
}

/// In every third format; not every report exists in every one. No input may steer a terminal.
fn write(report: Report<'_>, variant: usize) {
    let report = CoveredReport::without_snapshot(report);
    in_formats(variant, |format, look, out| report.write(format, look, Detail::Full, out));
}

fn in_formats(variant: usize, write: impl Fn(Format, Look, &mut Vec<u8>) -> Result<(), FormatError>) {
    for &format in Format::ALL.iter().skip(variant % 3).step_by(3) {
        let (mut out, has_colour) = (Vec::new(), variant % 5 == 4);
        let _ = write(format, Look::new(has_colour, Some(40 + variant % 100)), &mut out);
        let is_command = |letter: &char| match letter {
            '\n' | '\t' => false,
            '\u{1b}' => !has_colour,
            letter => *letter < ' ' || format == Format::Text && is_steering(*letter),
        };
        assert_eq!(String::from_utf8_lossy(&out).chars().find(is_command), None, "in {format:?}");
    }
}
