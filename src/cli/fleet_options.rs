//! One question to many clusters: a few at a time on all processors, and the answers in the order of the input.

use std::io::{self, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use rayon::prelude::*;

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::saved_output;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::fleet::cut;
use patrolint_formats::input::files::fleet;
use patrolint_formats::input::files::fleet::Piece;
use patrolint_formats::input::{RawFile, files};
use patrolint_lint::analysis::Analysis;
use patrolint_lint::findings::TOGETHER;
use patrolint_model::severity::Severity;
use patrolint_output::fleet::Summary;
use patrolint_output::fleet::line::{Line, Subject};
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;

use crate::cli::Failure;
use crate::cli::earlier_output::holds_answer;
use crate::cli::files::is_standard_output;
use crate::cli::input_options::InputOptions;
use crate::cli::output_options::OutputOptions;

/// For each processor so many pieces, or bytes, are read before they are judged.
const BATCH: (usize, usize) = (128, 2 << 20);

/// Clusters wait to be judged together until their texts have so many bytes.
const TOGETHER_BYTES: usize = 128 << 10;

/// So many failures are printed; the lines have all.
const MAX_FAILURES: usize = 10;

/// Options of the commands that answer for many clusters.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Fleet")]
pub struct FleetOptions {
    /// Check many clusters and print a ranked summary.
    ///
    /// Each PATH is a dump of any size, a directory or archive with one entry per cluster, or JSON Lines. --format
    /// jsonl prints one line per cluster.
    #[arg(long, conflicts_with_all = ["scope", "group"])]
    #[cfg_attr(feature = "online", arg(conflicts_with = "watch"))]
    fleet: bool,

    /// Check only every Nth entry, starting at entry I (counted from 0); implies --fleet
    #[arg(long, hide = true, value_name = "I/N", value_parser = shard, conflicts_with_all = ["scope", "group"])]
    #[cfg_attr(feature = "online", arg(conflicts_with = "watch"))]
    shard: Option<(u64, u64)>,
}

fn shard(text: &str) -> Result<(u64, u64), &'static str> {
    let numbers = text.split_once('/').and_then(|(index, count)| index.parse().ok().zip(count.parse().ok()));
    numbers.filter(|(index, count)| index < count).ok_or("write it like 0/4, 1/4, 2/4 or 3/4")
}

type Answers<'a> = Vec<Result<Report<'a>, Failure>>;

/// What a command does with clusters.
pub struct Job<'a> {
    /// Where the clusters are.
    pub input: &'a InputOptions,
    /// Gets one ready for questions.
    pub analysis: &'a (dyn Fn(Snapshot) -> Analysis + Sync),
    /// Answers the question for each of a few.
    pub answers: &'a (dyn Fn(&[Analysis]) -> Answers<'_> + Sync),
    /// From which severity on a finding fails.
    pub fail_on: Option<Severity>,
}

impl FleetOptions {
    /// Whether the input is taken for a fleet.
    pub fn is_given(self) -> bool {
        self.fleet || self.shard.is_some()
    }

    /// Answers for every cluster; the exit code is the worst of theirs.
    ///
    /// # Errors
    ///
    /// There is no input, or the report cannot be written. What cannot be read gets a line of its own instead.
    pub fn run(self, job: &Job<'_>, output: &OutputOptions, detail: Detail) -> Result<Exit, Failure> {
        let live = job.input.live_files()?;
        if live.is_none() && job.input.configuration.is_given() {
            return Err(Failure::new("the configuration of one node does not apply to a fleet")
                .with_help("add --online --all-scopes"));
        }
        output.stream(detail, |lines| {
            rayon::in_place_scope(|scope| {
                let style = ProgressStyle::with_template("{human_pos} clusters checked in {elapsed}")
                    .expect("the template is sound");
                let progress = ProgressBar::no_length().with_style(style);
                let mut run =
                    Run { job, scope, shard: self.shard.unwrap_or((0, 1)), lines, progress, state: State::default() };
                fleet::grouped("", live.into_iter().flatten().map(Ok), &mut |piece| run.take("", piece))?;
                job.input.paths.iter().try_for_each(|path| run.read(path))?;
                if run.state.count == 0 {
                    run.fail("the fleet", "it contains no cluster".to_owned())?;
                }
                run.judge()?;
                run.deliver(None)?;
                run.progress.finish_and_clear();
                let exit =
                    [Exit::Failed, Exit::Findings, Exit::Unjudged].into_iter().find(|it| run.state.exits[*it as usize]);
                Ok((Report::Fleet(run.state.summary), exit.unwrap_or(Exit::Clean)))
            })
        })
    }
}

struct Run<'a, 's, 'w> {
    job: &'a Job<'a>,
    scope: &'s rayon::Scope<'a>,
    shard: (u64, u64),
    lines: Option<&'w mut dyn Write>,
    progress: ProgressBar,
    state: State,
}

#[derive(Default)]
struct State {
    /// The pieces so far, of all shards.
    count: u64,
    /// Those that wait.
    batch: Vec<Entry>,
    batch_bytes: usize,
    /// What will come of the batch before, which is judged while this one is read.
    running: Option<Receiver<Vec<Vec<Outcome>>>>,
    summary: Summary,
    /// Which exit codes occurred.
    exits: [bool; 4],
    failures: usize,
    is_unwritable: bool,
}

/// Number, name and files of a piece; without files the name is a path.
type Entry = (u64, String, Option<Vec<RawFile>>);

/// What came of a cluster.
type Outcome = (Line, Exit, Option<Failure>);

impl Run<'_, '_, '_> {
    fn read(&mut self, path: &str) -> io::Result<()> {
        match fleet::read(path, &mut |piece| self.take(path, piece)) {
            Err(error) if !self.state.is_unwritable => self.fail(path, files::reason(&error)),
            result => result,
        }
    }

    fn fail(&mut self, name: &str, reason: String) -> io::Result<()> {
        let unread = Some(patrolint_formats::input::Unread::Failed(reason));
        self.take(
            name,
            Piece::Files(
                name.to_owned(),
                vec![RawFile { name: name.to_owned(), named: true, unread, bytes: Vec::new() }],
            ),
        )
    }

    fn take(&mut self, path: &str, piece: Piece<'_>) -> io::Result<()> {
        let (name, files) = match piece {
            Piece::Text(text) => return cut(path, text, &mut |piece| self.take(path, piece)),
            Piece::Path(name) => (name, None),
            Piece::Files(name, files) => (name, Some(files)),
        };
        if name != path && is_no_cluster(&name, files.as_deref()) {
            return Ok(());
        }
        let (state, threads) = (&mut self.state, rayon::current_num_threads());
        state.count += 1;
        if (state.count - 1) % self.shard.1 == self.shard.0 {
            state.batch_bytes += files.iter().flatten().map(|file| file.bytes.len()).sum::<usize>();
            state.batch.push((state.count, name, files));
        }
        if state.batch.len() < threads * BATCH.0 && state.batch_bytes < threads * BATCH.1 {
            Ok(())
        } else {
            self.judge()
        }
    }

    fn judge(&mut self) -> io::Result<()> {
        let (job, state, is_written) = (self.job, &mut self.state, self.lines.is_some());
        state.batch_bytes = 0;
        let batch = std::mem::take(&mut state.batch).into_par_iter().chunks(TOGETHER).with_max_len(1);
        let judge = move |entries| job.judge(entries, is_written);
        let (sender, receiver) = channel();
        self.scope.spawn(move |_| _ = sender.send(batch.map(judge).collect()));
        self.deliver(Some(receiver))
    }

    /// Waits for the running batch, and writes and counts its answers; `next` takes its place.
    fn deliver(&mut self, next: Option<Receiver<Vec<Vec<Outcome>>>>) -> io::Result<()> {
        let (state, mut written) = (&mut self.state, Vec::new());
        let done = std::mem::replace(&mut state.running, next).and_then(|running| running.recv().ok());
        for (mut line, exit, failure) in done.into_iter().flatten().flatten() {
            written.append(&mut line.json);
            state.summary.add(line);
            state.exits[exit as usize] = true;
            state.failures += usize::from(failure.is_some());
            failure
                .iter()
                .filter(|_| state.failures <= MAX_FAILURES)
                .for_each(|it| self.progress.suspend(|| it.print()));
        }
        self.progress.set_position(state.summary.count() as u64);
        let write = |lines: &mut &mut dyn Write| self.progress.suspend(|| lines.write_all(&written));
        self.lines.as_mut().map_or(Ok(()), write).inspect_err(|_| state.is_unwritable = true)
    }
}

impl Job<'_> {
    /// Judges each cluster in some pieces.
    fn judge(&self, mut entries: Vec<Entry>, is_written: bool) -> Vec<Outcome> {
        let (facts, nothing) = (self.input.facts(), Snapshot::default());
        let (mut outcomes, mut waiting, mut bytes) = (Vec::new(), Vec::new(), 0);
        for (number, name, files) in &mut entries {
            let subject = Subject { number: *number, input: name, snapshot: &nothing, assessed: None, is_written };
            let snapshot = self.input.of_fleet(name, files.take());
            bytes += snapshot.iter().flat_map(|it| it.sources.iter()).map(|(_, it)| it.text.len()).sum::<usize>();
            let (clusters, unread) =
                snapshot.map_or_else(|it| (None, Some(Err(it))), |it| (Some(it.into_clusters()), None));
            let ready = |it| (self.analysis)(it).assuming(&facts).map_err(|error| named(subject, error.into()));
            for analysis in clusters.into_iter().flatten().map(ready).chain(unread) {
                let failure = analysis.map(|analysis| waiting.push((subject, analysis))).err();
                if failure.is_some() || waiting.len() == TOGETHER || TOGETHER_BYTES < bytes {
                    outcomes.extend(self.answer(std::mem::take(&mut waiting)));
                    bytes = 0;
                }
                outcomes.extend(failure.map(|failure| failed(subject, failure)));
            }
        }
        outcomes.extend(self.answer(waiting));
        outcomes
    }

    fn answer(&self, clusters: Vec<(Subject<'_>, Analysis)>) -> Vec<Outcome> {
        let (subjects, analyses): (Vec<_>, Vec<_>) = clusters.into_iter().unzip();
        let subjects =
            subjects.into_iter().zip(&analyses).map(|(it, analysis)| Subject { snapshot: analysis.snapshot(), ..it });
        let outcomes = subjects.zip((self.answers)(&analyses)).map(|(subject, answer)| {
            let problem = subject.snapshot.problems.first().cloned().map(Failure::from);
            let answer = answer.map(|report| CoveredReport::new(report, subject.snapshot, &[]));
            let line = answer.and_then(|it| {
                let assessment = it.assessment();
                let subject = Subject { assessed: Some((&it.coverage, assessment)), ..subject };
                Ok((it.report.line(subject)?, assessment.exit(self.fail_on)))
            });
            match line {
                Ok((line, exit)) => (line, exit.of_input(subject.snapshot), problem),
                Err(failure) => failed(subject, problem.unwrap_or_else(|| named(subject, failure))),
            }
        });
        outcomes.collect()
    }
}

/// Whether an entry of a fleet is its README, or an output of patrolint. Without `files`, the name is a path.
fn is_no_cluster(name: &str, files: Option<&[RawFile]>) -> bool {
    let is_output = match files {
        Some(files) => files.iter().all(saved_output::is_saved_output),
        None => is_standard_output(Path::new(name)) || holds_answer(Path::new(name)),
    };
    is_output || name.rsplit('/').next().is_some_and(|entry| entry.starts_with("README"))
}

fn failed(subject: Subject<'_>, failure: Failure) -> Outcome {
    (subject.failed(failure.to_string()), failure.exit, Some(failure))
}

fn named(subject: Subject<'_>, failure: Failure) -> Failure {
    Failure { message: format!("{}: {failure}", subject.input), ..failure }
}
