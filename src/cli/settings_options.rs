//! patrolint's own configuration, from the folder of the inputs or above it, and the options that outrank it.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use clap::Args;

use patrolint_evidence::snapshot::{ReadFile, Snapshot};
use patrolint_formats::input::{files, text};
use patrolint_lint::findings::suppression::baseline::{Baseline, InputFolders};
use patrolint_lint::settings::{FILE_NAMES, Home, Settings};
use patrolint_model::source_map::SourceMap;

use crate::cli::Failure;

/// A configuration of patrolint, or a baseline, is never larger.
const MAX_BYTES: u64 = 16 << 20;

/// Options of the commands that follow `patrolint.yml`.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Rules")]
pub struct SettingsOptions {
    /// Read patrolint's own settings from this file.
    ///
    /// By default, check, status, report, baseline, lsp, a diff of two checkouts and a live diagnose use the nearest patrolint.yml or .patrolint.yml
    /// in or above the directory of the inputs. The other commands read settings only with --settings or --profile.
    #[arg(long, value_name = "FILE")]
    settings: Option<String>,

    /// Ignore every patrolint.yml
    #[arg(long, conflicts_with = "settings")]
    isolated: bool,

    /// Use a profile: ci, maintenance, support, audit, or one that patrolint.yml defines
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
}

/// The settings of a run, with the text that they stand in.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// What they are.
    pub settings: Settings,
    /// The file, if there is one, as messages name it.
    pub file: Option<String>,
    sources: SourceMap,
}

impl SettingsOptions {
    /// Whether the user asked for a settings file or a profile.
    pub fn is_given(&self) -> bool {
        self.settings.is_some() || self.profile.is_some()
    }

    /// Finds and reads the settings for these inputs; `now` is the time of the question, if it is given.
    ///
    /// # Errors
    ///
    /// The user's: the file cannot be read or is wrong, or there is no such profile.
    pub fn find(&self, paths: &[String], now: Option<f64>) -> Result<Found, Failure> {
        let run_in = std::env::current_dir().unwrap_or_default();
        let folders: Vec<PathBuf> = paths.iter().map(|path| folder(&run_in, path)).collect();
        let inputs = input_folders(&run_in, paths);
        let file = match &self.settings {
            Some(file) => Some(PathBuf::from(file)),
            None if self.isolated => None,
            None => files::find_above(&common(&folders).unwrap_or_else(|| run_in.clone()), &FILE_NAMES),
        };
        let Some(file) = file else {
            let mut settings = Settings::default().with_profile(self.profile.as_deref())?;
            settings.inputs = inputs;
            return Ok(Found { settings, ..Found::default() });
        };
        let name = shown(&run_in, &file);
        let text = read(&name, &file)?;
        let home = Home { folder: folder(&run_in, &name), run_in };
        let is_read =
            |(path, folder): (&String, &PathBuf)| home.run_in.join(path).is_dir() && home.folder.starts_with(folder);
        let is_for_all = paths.iter().zip(&folders).any(is_read);
        let mut sources = SourceMap::default();
        let mut settings = Settings::read(&mut sources, &name, &text, home, self.profile.as_deref())?;
        let today = || SystemTime::now().duration_since(UNIX_EPOCH).ok().map(|now| now.as_secs_f64());
        settings.now = now.or_else(today);
        settings.is_for_all = is_for_all;
        settings.inputs = inputs;
        if let Some(file) = settings.baseline() {
            settings.known = read_baseline(&shown(&settings.home.run_in, &file))?;
        }
        Ok(Found { settings, file: Some(name), sources })
    }
}

impl Found {
    /// The same settings for a copy of the checkout at `path`, which lies at `copy`.
    pub fn for_copy(&self, path: &str, copy: &str) -> Self {
        let mut found = self.clone();
        let home = &mut found.settings.home;
        if home.folder == folder(&home.run_in, path) {
            home.folder = folder(&home.run_in, copy);
        }
        found
    }

    /// Adds the text to those that findings can point into.
    pub fn join(mut self, snapshot: &mut Snapshot) -> Settings {
        let Some(name) = self.file else { return self.settings };
        let by = snapshot.sources.append(&self.sources);
        self.settings.allowances.iter_mut().for_each(|allowance| allowance.span.renumber(by));
        snapshot.read.push(ReadFile { name, form: "patrolint's own configuration".into() });
        self.settings
    }
}

/// Reads a baseline.
///
/// # Errors
///
/// The user's: it cannot be read, or is none.
pub fn read_baseline(name: &str) -> Result<Baseline, Failure> {
    let help = "write it with patrolint baseline -o FILE PATH";
    let text = read(name, Path::new(name)).map_err(|failure| failure.with_help(help))?;
    let mut baseline = Baseline::read(name, &text).map_err(|message| Failure::new(message).with_help(help))?;
    baseline.folder = real_folder(name);
    Ok(baseline)
}

/// The absolute path of the folder that a file lies in, without symbolic links. The file need not exist.
pub(super) fn real_folder(file: &str) -> Option<PathBuf> {
    std::fs::canonicalize(std::path::absolute(file).ok()?.parent()?).ok()
}

fn input_folders(run_in: &Path, paths: &[String]) -> InputFolders {
    let resolved = |path: &Path| {
        let typed = if path.is_dir() { path } else { path.parent()? };
        Some((typed.to_owned(), std::fs::canonicalize(run_in.join(typed)).ok()?))
    };
    let mut folders: Vec<_> = paths.iter().map(Path::new).filter_map(resolved).collect();
    folders.dedup();
    InputFolders { run_in: run_in.to_owned(), folders }
}

fn read(name: &str, file: &Path) -> Result<String, Failure> {
    let bytes = files::read_regular(&file.to_string_lossy(), MAX_BYTES)
        .map_err(|error| Failure::new(format!("cannot read {name}: {error}")))?;
    Ok(text::decode(&bytes).text.into_owned())
}

/// The folder that a path is, or lies in.
fn folder(run_in: &Path, path: &str) -> PathBuf {
    let whole = run_in.join(path);
    let whole = std::fs::canonicalize(&whole).unwrap_or(whole);
    match whole.is_dir() {
        true => whole,
        false => whole.parent().map_or_else(|| run_in.to_owned(), Path::to_owned),
    }
}

/// The deepest folder that all of these lie in.
fn common(folders: &[PathBuf]) -> Option<PathBuf> {
    let (first, others) = folders.split_first()?;
    first.ancestors().find(|above| others.iter().all(|other| other.starts_with(above))).map(Path::to_owned)
}

/// A path as people would type it here.
fn shown(run_in: &Path, file: &Path) -> String {
    file.strip_prefix(run_in).unwrap_or(file).to_string_lossy().into_owned()
}
