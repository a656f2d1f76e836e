//! Loads an input, and leaves what its logs show with each cluster, where every question finds it.

use patrolint_evidence::assemble::{LoadOptions, SnapshotError};
use patrolint_evidence::logged_storage;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::forms::problem::Problem as InputProblem;
use patrolint_formats::input::RawFile;
use patrolint_formats::stored::NewerFormat;
use patrolint_lint::analysis::{Analysis, AnalysisError, File, Options};
use patrolint_logs::options::LogOptions;
use patrolint_model::bounds::Budget;

use crate::causes::pages::CausePages;
use crate::diagnose::diagnose_logs;
use crate::diagnosis;
use crate::diagnosis::session::Session;
use crate::history::tracks::logged_streams;
use crate::ticket::has_description;

/// Puts files together by cluster and node.
pub fn load(files: impl IntoIterator<Item = File>, options: Options) -> Result<Analysis, AnalysisError> {
    let files = files.into_iter().map(|File(file)| file).collect();
    let load_options = LoadOptions { wanted: options.scope.clone(), ..LoadOptions::default() };
    let mut snapshot = Snapshot::load(files, load_options)
        .map_err(|SnapshotError::Nothing { help }| AnalysisError::Nothing { help })?;
    options.select(&mut snapshot)?;
    Ok(analyse(snapshot, options.given))
}

/// The analysis of a snapshot that is loaded already.
pub fn analyse(snapshot: Snapshot, given: Given) -> Analysis {
    analyse_with_causes(snapshot, given, None)
}

/// The analysis of a snapshot with other cause pages than the built-in ones.
pub fn analyse_with_causes(mut snapshot: Snapshot, given: Given, causes: Option<&CausePages>) -> Analysis {
    snapshot.drop_overridden_pins(given);
    note_logged_facts(&mut snapshot);
    if snapshot.is_for_diagnosis { Analysis::new(snapshot, given) } else { with_conclusions(snapshot, given, causes) }
}

/// Loads an input with all lines of its logs.
pub fn load_with_logs(
    files: Vec<RawFile>,
    logs: LogOptions,
    options: &Options,
    budget: Budget,
) -> Result<Analysis, AnalysisError> {
    let load = LoadOptions { budget, wanted: options.scope.clone(), diagnosis: Some(logs), ..LoadOptions::default() };
    let mut snapshot =
        Snapshot::load(files, load).map_err(|SnapshotError::Nothing { help }| AnalysisError::Nothing { help })?;
    if let Some(newer) = snapshot.problems.iter().find(|it| matches!(it.problem, InputProblem::NewerFormat(_))) {
        return Err(AnalysisError::Nothing { help: format!("{newer}\n{}", NewerFormat::HELP) });
    }
    options.select(&mut snapshot)?;
    Ok(analyse(snapshot, options.given))
}

fn note_logged_facts(snapshot: &mut Snapshot) {
    for cluster in &mut snapshot.clusters {
        let Some(logs) = &cluster.logs else { continue };
        cluster.failed_promotions.extend(logs.terms.failures());
        cluster.logged_streams.extend(logged_streams(&logs.timeline));
        let read_at = cluster.taken_at.filter(|_| cluster.is_read_at_once && snapshot.has_collected_logs);
        cluster.logged_storage = logged_storage::of_members(&logs.timeline, read_at);
    }
}

/// Diagnoses the logs and the pasted requests for the other questions.
fn with_conclusions(mut snapshot: Snapshot, given: Given, pages: Option<&CausePages>) -> Analysis {
    snapshot.has_unanswered_description = is_described(&snapshot);
    // A request does not always name its cluster.
    snapshot.other_lines.retain(|_| snapshot.clusters.len() == 1);
    let files = snapshot.clusters.iter().find_map(|cluster| Some(cluster.logs.as_ref()?.files.clone()));
    if files.is_none() && Session::of(snapshot.other_lines.clone()).tried.is_empty() {
        return Analysis::new(snapshot, given);
    }
    // The files of pasted text come after those of the logs.
    let files = files.unwrap_or_default();
    snapshot.other_lines.iter_mut().for_each(|(place, _)| place.file += files.len());
    snapshot.log_files.splice(..0, files);
    let (analysis, report) = diagnose_logs(Analysis::new(snapshot, given), pages, &[]);
    let (mut snapshot, criteria) = analysis.into_parts();
    snapshot.has_unanswered_description &= report.diagnosis.incidents.is_empty();
    criteria.analyse(snapshot)
}

/// Finds what went wrong in logs, pasted sessions and tables, and why.
pub fn diagnose(
    files: impl IntoIterator<Item = File>,
    options: Options,
    logs: LogOptions,
) -> Result<diagnosis::report::Report, AnalysisError> {
    let files = files.into_iter().map(|File(file)| file).collect();
    Ok(diagnose_logs(load_with_logs(files, logs, &options, Budget::default())?, None, &[]).1)
}

/// A README only counts if it is the whole input, so a file without pasted lines matters, too.
fn is_described(snapshot: &Snapshot) -> bool {
    let mut files = snapshot.log_files.clone();
    let mut read = snapshot.read.iter().map(|file| snapshot.sources.file_of(&file.name).0);
    let other = files.first().and_then(|first| read.find(|name| name != first));
    files.extend(other.map(str::to_owned));
    has_description(&snapshot.other_lines, &files)
}
