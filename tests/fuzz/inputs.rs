//! What is done with the bytes that a fuzzer makes up. `tests/corpora.rs` does the same with those that are kept.

use patrolint::input::source_map::SourceId;
use patrolint::model::disclosure::{self, Origin};
use patrolint::model::message::Message;
use patrolint::model::postgresql::hba;
use patrolint::parse::hba::lines;
use patrolint::parse::{environment, fleet, json, template, yaml};
use patrolint::plan::Goal;
use patrolint::prediction::{self, Event, Question};
use patrolint::{Analysis, Detail, File, Format, Look, Options, Report};

/// What begins a file, as `tail` and `head` write it: `==> dump.json <==`.
const HEAD: &str = "==> ";

/// Reads a text with every parser, and hides its secrets.
pub fn parse(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let _ = fleet::cut("-", &mut &*bytes, &mut |_| Ok(()));
    environment::read(&text);
    template::plain(&text);
    for major in [10, 18] {
        for line in lines(&text, hba::dialect(major)) {
            let _ = (hba::read(&line, major), hba::read_ident(&line, major));
        }
    }
    for line in text.lines().take(10) {
        Message::find(line);
    }
    for origin in [Origin::Local, Origin::Dynamic, Origin::Patroni] {
        let mut tree = json::parse(SourceId(0), &text).ok().or_else(|| yaml::parse(SourceId(0), &text).ok());
        disclosure::show(&text, tree.as_mut(), origin);
    }
}

/// Puts files together and asks every question about them, in every format.
pub fn answer(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    if let Ok(report) = Analysis::diagnose(files(&text), Options::default()) {
        write(&Report::Diagnosis(Box::new(report)));
    }
    edit(&text);
    let Ok(analysis) = Analysis::of(files(&text), Options::default()) else { return };
    write(&Report::Findings(analysis.check()));
    write(&Report::Configuration(analysis.show()));
    write(&Report::Overview(patrolint::overview::Report(analysis.overview())));
    let events = [Event::Shutdown, Event::Partition, Event::DcsOutage { seconds: Some(30) }];
    let events = events.map(|event| Question::Event { event, nodes: Vec::new() });
    let requests = [Question::crash(), Question::switchover_to("pg2"), Question::failover_to("pg2")];
    for question in requests.into_iter().chain(events) {
        if let Ok(prediction) = analysis.predict(&question) {
            let trace = analysis.trace(&question, bytes.len() as u64).ok();
            write(&Report::Prediction(Box::new(prediction::Report { trace, ..prediction::Report::new(prediction) })));
        }
    }
    if let Ok(quorum) = analysis.quorum() {
        write(&Report::Quorum(Box::new(quorum)));
    }
    for goal in [Goal::Reboot(Vec::new()), Goal::Recover(Vec::new())] {
        if let Ok(plan) = analysis.plan(&goal) {
            write(&Report::Plan(Box::new(plan)));
        }
    }
    if let Some(newer) = files(&text).pop()
        && let Ok(newer) = Analysis::of([newer], Options::default())
        && let Ok(change) = analysis.diff(&newer)
    {
        write(&Report::Change(Box::new(change)));
    }
}

/// Opens the last file in an editor, with the cursor in some of its lines.
fn edit(text: &str) {
    let text = text.rsplit(" <==\n").next().unwrap_or(text);
    let Ok(analysis) = Analysis::of([File::new("patroni.yml", text)], Options::default()) else { return };
    let buffer = patrolint::editor::Buffer::new("patroni.yml", text, analysis);
    let _ = (buffer.diagnostics(), buffer.fixes("", 0, usize::MAX));
    for at in (1..4).map(|turn| (text.len() * turn % (text.lines().count() + 1), turn * turn * turn)) {
        let _ = (buffer.hover(at), buffer.completions(at), buffer.pages(at));
    }
}

fn files(text: &str) -> Vec<File> {
    let parts = text.split(HEAD).filter(|part| !part.is_empty());
    parts
        .map(|part| part.split_once(" <==\n").unwrap_or(("-", part)))
        .map(|(name, text)| File::new(name, text))
        .collect()
}

fn write(report: &Report<'_>) {
    for format in Format::ALL {
        // Not every report exists in every format.
        let _ = report.write(format, Look::new(true, Some(80)), Detail::Full, &mut Vec::new());
    }
}
