//! `patrolint check`

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;

use clap::Args;

use patrolint_lint::analysis::Analysis;
use patrolint_output::selection::covered;

use crate::cli::analysis_options::AnalysisOptions;
use crate::cli::fix_options::{Change, FixOptions};
use crate::cli::fleet_options::{FleetOptions, Job};
use crate::cli::input_options::InputOptions;
use crate::cli::judge::Judge;
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, Series, print, with_all_but_yaml};
use crate::cli::rule_options::{FailOnOption, SelectOptions};
use crate::cli::selection::Selection;
use crate::cli::settings_options::read_baseline;
#[cfg(feature = "online")]
use crate::cli::watch::WatchOption;
use patrolint_answer::document::terminal::printable;
use patrolint_answer::format::Format;
use patrolint_answer::monitoring::{Metric, cluster_state, command_label};
use patrolint_answer::phrase::counted;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::files::Entries;
use patrolint_formats::input::files::checkout::Checkout;
use patrolint_formats::input::files::revision::Past;
use patrolint_lint::findings::suppression::baseline::Baseline;
use patrolint_model::severity::Severity;
use patrolint_output::report::Report;

use crate::cli::Failure;

#[derive(Debug, Args)]
#[command(mut_arg("format", with_all_but_yaml))]
pub struct Arguments {
    #[command(flatten)]
    checked: CheckedOptions,

    #[command(flatten)]
    pub output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,

    #[command(flatten)]
    fleet: FleetOptions,

    #[cfg(feature = "online")]
    #[command(flatten)]
    watch: WatchOption,

    #[command(flatten)]
    fixes: FixOptions,

    #[command(flatten)]
    fail_on: FailOnOption,

    #[command(flatten)]
    select: SelectOptions,

    /// Hide the findings that patrolint baseline recorded
    #[arg(long, value_name = "FILE", help_heading = "Rules")]
    baseline: Option<String>,

    /// Report only findings that are new since this git revision, such as origin/main
    #[arg(long, value_name = "REVISION", help_heading = "Rules", conflicts_with_all = ["baseline", "fleet", "render", "shard"])]
    changed_since: Option<String>,
}

/// What is checked, and by which rules.
#[derive(Clone, Debug, Args)]
pub struct CheckedOptions {
    #[command(flatten)]
    pub input: InputOptions,

    /// Render Helm charts and Kustomize overlays, and check the result.
    ///
    /// This runs the installed helm and kustomize, without network access or plugins.
    #[arg(long, help_heading = "Input")]
    render: bool,

    #[command(flatten)]
    analysis: AnalysisOptions,
}

impl CheckedOptions {
    /// The findings that the files had at an earlier revision. What is new since then can be seen only in files.
    fn baseline_at(&self, revision: &str) -> Result<Baseline, Failure> {
        let paths = &self.input.paths;
        if self.input.configuration.is_given() || self.input.is_live() || paths.iter().any(|path| path == "-") {
            return Err(Failure::new("--changed-since works only with files of a git repository")
                .with_help("name them as arguments:\n  patrolint check --changed-since origin/main ."));
        }
        let run_in = std::env::current_dir().map_err(|error| Failure::new(error.to_string()))?;
        let first = paths.first().map_or_else(|| run_in.clone(), |path| run_in.join(path));
        let folder = if first.is_dir() { first.as_path() } else { first.parent().unwrap_or(&run_in) };
        let past = Past::read(folder, revision)?;
        let before = self.analysis_of(Some(Baseline::default()), Some((past, run_in)));
        // Without a configuration in the past every finding is new.
        Ok(before.map_or_else(
            |_| Baseline::default(),
            |before| Baseline::of(&before.check().findings, &before.snapshot().sources),
        ))
    }

    fn analysis_of(&self, baseline: Option<Baseline>, past: Option<(Past, PathBuf)>) -> Result<Analysis, Failure> {
        let judge = self.judge(baseline)?;
        Ok(judge.analysis(self.selected(&judge, past).load()?))
    }

    /// The rules and settings for this input.
    pub(super) fn judge(&self, baseline: Option<Baseline>) -> Result<Judge, Failure> {
        let mut found = self.analysis.find_settings(&self.input)?;
        if let Some(baseline) = baseline {
            found.settings.known = baseline;
        }
        self.analysis.judge_by(found, self.input.choice.given()?)
    }

    /// The input as evidence of a running cluster. A `.gitignore` usually excludes logs, so it does not apply.
    pub(super) fn evidence(&self, judge: &Judge) -> InputOptions {
        let mut input = self.selected(judge, None);
        input.selection.entries = Entries::All;
        input.selection.needs_state = !input.is_live();
        input
    }

    /// The input without what the settings leave out.
    pub(super) fn selected(&self, Judge { found, .. }: &Judge, past: Option<(Past, PathBuf)>) -> InputOptions {
        let by = found.file.clone().map(|file| (found.settings.clone(), file));
        let selection =
            Selection { entries: Entries::OfRepository, by, past, renders: self.render, needs_state: false };
        InputOptions { selection, ..self.input.clone() }
    }
}

/// Fixes can reveal more mistakes; after so many rounds the rest is reported.
const MAX_ROUNDS: usize = 10;

/// Runs all rules on all inputs and prints the report.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if arguments.fleet.is_given() {
        return fleet(arguments);
    }
    if arguments.fixes.diff {
        return show_changes(arguments);
    }
    if arguments.fixes.fix {
        correct(arguments)?;
    }
    #[cfg(feature = "online")]
    return arguments
        .watch
        .run(&arguments.checked.input, &arguments.output, command_label("check"), || answer(arguments));
    #[cfg(not(feature = "online"))]
    return arguments.output.deliver(&answer(arguments)?);
}

fn answer(arguments: &Arguments) -> Result<Answer, Failure> {
    let (mut judge, snapshot) = arguments.judge_and_snapshot()?;
    let has_several = 1 < snapshot.clusters.len() || arguments.checked.input.is_of_all_scopes();
    let clusters = (has_several && arguments.output.writes(&[Format::Prometheus])).then(|| snapshot.clone());
    let analysis = judge.analysis(snapshot);
    let mut findings = analysis.check();
    let threshold = arguments.fail_on.threshold(analysis.settings());
    findings.shows_notes = threshold == Some(Severity::Note) || !analysis.settings().selection.select.is_empty();
    if arguments.output.writes(&[Format::Sarif, Format::Github, Format::Gitlab, Format::Checkstyle]) {
        findings.checkout = Some(Checkout::locate(findings.input_names()));
    }
    let mut report = covered(&analysis, Report::Findings(findings));
    if let Some(clusters) = clusters {
        // What one cluster does not need of the settings, another one may.
        judge.found.settings.is_for_all = false;
        report.cluster_states = cluster_states(&judge, clusters);
    }
    let exit = report.assessment().exit(threshold).of_input(analysis.snapshot());
    arguments.output.answer(&report, arguments.detail.detail(), exit)
}

/// Checks each cluster by itself, so that an alert can name the one that is in trouble.
fn cluster_states(judge: &Judge, snapshot: Snapshot) -> Vec<Metric> {
    let mut states = Vec::new();
    for analysis in snapshot.into_clusters().map(|cluster| judge.analysis(cluster)) {
        let state = covered(&analysis, Report::Findings(analysis.check())).assessment().state();
        states.extend(analysis.snapshot().clusters.iter().map(|cluster| cluster_state(cluster, state)));
    }
    states
}

fn fleet(arguments: &Arguments) -> Result<Exit, Failure> {
    if arguments.fixes.diff || arguments.fixes.fix {
        return Err(Failure::new("--fix and --diff do not work with --fleet").with_help("leave out --fleet"));
    }
    let mut judge = arguments.judge(arguments.baseline.as_deref().map(read_baseline).transpose()?)?;
    // What one cluster does not need of the settings, another one may.
    judge.found.settings.is_for_all = false;
    let input = arguments.checked.evidence(&judge);
    let job = Job {
        input: &input,
        analysis: &|snapshot| judge.analysis(snapshot),
        answers: &|all| Analysis::check_each(all).into_iter().map(|it| Ok(Report::Findings(it))).collect(),
        fail_on: arguments.fail_on.threshold(&judge.found.settings),
    };
    arguments.fleet.run(&job, &arguments.output, arguments.detail.detail())
}

/// Prints the changes that fixes would make.
fn show_changes(arguments: &Arguments) -> Result<Exit, Failure> {
    let analysis = arguments.analysis()?;
    let (changes, outside) = arguments.changes(&analysis);
    warn_of_links(&outside);
    print(changes.iter().map(Change::diff).collect::<String>().as_bytes())?;
    let exit = if changes.is_empty() { Exit::Clean } else { Exit::Findings };
    Ok(exit.of_input(analysis.snapshot()))
}

/// Writes fixes until there are no more, and reports them on standard error.
fn correct(arguments: &Arguments) -> Result<(), Failure> {
    let mut corrected: BTreeMap<String, usize> = BTreeMap::new();
    for _ in 0..MAX_ROUNDS {
        let analysis = arguments.analysis()?;
        let (changes, outside) = arguments.changes(&analysis);
        if changes.is_empty() {
            warn_of_links(&outside);
            break;
        }
        for change in changes {
            change.write()?;
            *corrected.entry(change.name).or_default() += change.count;
        }
    }
    for (name, count) in corrected {
        // There is no place to report that standard error cannot be written.
        let _ = writeln!(io::stderr(), "{}: {} fixed", printable(&name), counted(count, "finding"));
    }
    Ok(())
}

fn warn_of_links(outside: &[Change]) {
    for change in outside {
        let name = printable(&change.name);
        let _ = writeln!(
            io::stderr(),
            "{name}: not fixed, because a link leads out of the checked folder; name the file to fix it"
        );
    }
}

impl Arguments {
    /// The changes that may be written, and those of files outside the checked folders.
    fn changes(&self, analysis: &Analysis) -> (Vec<Change>, Vec<Change>) {
        let changes = self.fixes.changes(analysis, &analysis.check().findings, &self.checked.input.paths);
        changes.into_iter().partition(|change| !change.is_outside)
    }

    fn analysis(&self) -> Result<Analysis, Failure> {
        self.judge_and_snapshot().map(|(judge, snapshot)| judge.analysis(snapshot))
    }

    fn judge_and_snapshot(&self) -> Result<(Judge, Snapshot), Failure> {
        let baseline = match (&self.changed_since, &self.baseline) {
            (Some(revision), _) => Some(self.checked.baseline_at(revision)?),
            (None, Some(file)) => Some(read_baseline(file)?),
            (None, None) => None,
        };
        let judge = self.judge(baseline)?;
        let snapshot = self.checked.selected(&judge, None).load()?;
        Ok((judge, snapshot))
    }

    fn judge(&self, baseline: Option<Baseline>) -> Result<Judge, Failure> {
        let mut judge = self.checked.judge(baseline)?.selecting(&self.select)?;
        judge.found.settings.is_plain_check = true;
        Ok(judge)
    }

    /// The series of its metrics.
    pub fn series(&self) -> Series {
        self.checked.input.series(command_label("check"))
    }
}
