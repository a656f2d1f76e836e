//! Moves an earlier plan aside before new outputs take its place. Its script may be the only way to finish the work, or to roll it back.

use std::path::Path;
use std::{fs, io};

use patrolint_answer::phrase::listed;
use patrolint_formats::input::files;
use patrolint_plans::script::file::{PROGRESS_SUFFIX, ScriptFile};

use crate::cli::Failure;
use crate::cli::earlier_output::{EarlierOutput, SavedPlan};
use crate::cli::files::{copy_to_new_file, has_content};

const NO_SUCCESSOR: &str = "this run made no plan with steps";

/// A file that holds an earlier output, with what it is about to get.
struct Replacement<'a> {
    file: &'a str,
    earlier: EarlierOutput,
    new: &'a [u8],
}

/// The files of one run that hold earlier outputs.
pub(super) struct EarlierPlan<'a> {
    replacements: Vec<Replacement<'a>>,
}

impl<'a> EarlierPlan<'a> {
    /// Reads what the files hold now. Each comes with its new content.
    ///
    /// # Errors
    ///
    /// The environment's: one cannot be read.
    pub fn in_files(files: &'a [(String, Vec<u8>)]) -> Result<Self, Failure> {
        let mut replacements = Vec::new();
        for (file, new) in files.iter().filter(|(file, _)| has_content(file)) {
            let earlier = EarlierOutput::read(Path::new(file)).map_err(|error| unreadable(file, &error))?;
            replacements.push(Replacement { file, earlier, new });
        }
        Ok(Self { replacements })
    }

    /// Saves the plan under other names if it may still be needed. After that, its files can be replaced.
    ///
    /// # Errors
    ///
    /// The environment's: the plan cannot be saved, so its files must stay.
    pub fn make_room(&self) -> Result<(), Failure> {
        match self.reason_to_keep()? {
            Some(reason) => self.move_aside(&reason),
            None => self.remove_progress(),
        }
    }

    /// The same before a failed run leaves its notices, which must not cost any saved plan.
    ///
    /// # Errors
    ///
    /// Those of [`Self::make_room`].
    pub fn make_room_for_failure(&self) -> Result<(), Failure> {
        if let Some(reason) = self.reason_to_keep()? {
            return self.move_aside(&reason);
        }
        let mut plans = self.replacements.iter().filter(|it| it.earlier.saved_plan().is_some());
        plans.try_for_each(|plan| keep_last_routine_plan(plan.file))
    }

    fn reason_to_keep(&self) -> Result<Option<String>, Failure> {
        for replacement in &self.replacements {
            if let Some(reason) = replacement.reason_to_keep()? {
                return Ok(Some(reason));
            }
        }
        Ok(None)
    }

    /// All files get the same number, so that it shows which belong together.
    fn move_aside(&self, reason: &str) -> Result<(), Failure> {
        let is_free = |number: &u32| self.moves(*number).iter().all(|(_, new_name)| !exists(new_name));
        let moves = self.moves((1..).find(is_free).expect("a directory has fewer files"));
        for (file, new_name) in &moves {
            copy(file, new_name)?;
        }
        warn_of_move(&Vec::from_iter(moves.into_iter().map(|(_, new_name)| new_name)), reason);
        self.remove_progress()
    }

    /// Each file of the plan with its new name. A script looks for its progress under its own name.
    fn moves(&self, number: u32) -> Vec<(String, String)> {
        let mut moves = Vec::new();
        for replacement in &self.replacements {
            let new_name = name_aside(replacement.file, &format!("earlier-{number}"));
            let progress = replacement.progress_file().map(|file| (file, format!("{new_name}{PROGRESS_SUFFIX}")));
            moves.push((replacement.file.to_owned(), new_name));
            moves.extend(progress);
        }
        // A command line can name a file twice.
        moves.sort();
        moves.dedup();
        moves
    }

    /// The next script must not find the progress of the earlier one.
    fn remove_progress(&self) -> Result<(), Failure> {
        for file in self.replacements.iter().filter_map(Replacement::progress_file) {
            fs::remove_file(&file)
                .map_err(|error| Failure::new(format!("cannot remove {file}: {}", files::reason(&error))))?;
        }
        Ok(())
    }
}

impl Replacement<'_> {
    /// Why the earlier content may still be needed, as a clause.
    fn reason_to_keep(&self) -> Result<Option<String>, Failure> {
        let Some(script) = self.earlier.script_with_steps() else {
            let is_needed = match self.earlier.saved_plan() {
                Some(SavedPlan::Rebuild) => true,
                Some(SavedPlan::Routine) => has_script_beside(self.file),
                None => false,
            };
            return Ok((is_needed && SavedPlan::of(self.new).is_none()).then(|| NO_SUCCESSOR.to_owned()));
        };
        let progress = match self.progress_file() {
            Some(file) => fs::read_to_string(&file).map_err(|error| unreadable(&file, &error))?,
            None => String::new(),
        };
        let successor = str::from_utf8(self.new).ok().and_then(ScriptFile::parse).filter(ScriptFile::has_steps);
        Ok(if script.is_unfinished(&progress) {
            Some(format!("{} has not run to its end", self.file))
        } else if script.is_edited() {
            Some(format!("{} was edited or is from an earlier version of patrolint", self.file))
        } else {
            successor.is_none().then(|| NO_SUCCESSOR.to_owned())
        })
    }

    /// The file in which the earlier script has recorded its progress, if there is one.
    fn progress_file(&self) -> Option<String> {
        let file = format!("{}{PROGRESS_SUFFIX}", self.file);
        (Path::new(&file).is_file() && self.earlier.script_with_steps().is_some()).then_some(file)
    }
}

/// Whether `plan.json` has a `plan.sh` with steps beside it, which this run need not name.
fn has_script_beside(file: &str) -> bool {
    let script = Path::new(file).with_extension("sh");
    script.is_file() && EarlierOutput::read(&script).is_ok_and(|it| it.script_with_steps().is_some())
}

/// Keeps a plan that can be made again. Only the last one is kept, so that a pipeline does not pile up files.
fn keep_last_routine_plan(file: &str) -> Result<(), Failure> {
    let is_routine_plan = |name: &str| {
        let earlier = has_content(name).then(|| EarlierOutput::read(Path::new(name)).ok()).flatten();
        earlier.is_some_and(|it| it.form().is_some() && it.saved_plan() == Some(SavedPlan::Routine))
    };
    let mut new_name = name_aside(file, "earlier");
    if is_routine_plan(&new_name) {
        // If this fails, the name is not free below.
        let _ = fs::remove_file(&new_name);
    }
    let mut number = 0;
    while exists(&new_name) {
        number += 1;
        new_name = name_aside(file, &format!("earlier-{number}"));
    }
    copy(file, &new_name)?;
    warn_of_move(&[new_name], NO_SUCCESSOR);
    Ok(())
}

/// `plan.sh` becomes `plan.LABEL.sh`. The new name is not hidden, even if the old one is.
fn name_aside(file: &str, label: &str) -> String {
    let path = Path::new(file);
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let extension = path.extension().map(|it| format!(".{}", it.to_string_lossy())).unwrap_or_default();
    let name = format!("{}.{label}{extension}", stem.trim_start_matches('.'));
    path.with_file_name(name).to_string_lossy().into_owned()
}

/// The old file stays until it is replaced, so that its successor gets its owner and its mode.
fn copy(file: &str, new_name: &str) -> Result<(), Failure> {
    copy_to_new_file(file, new_name).map_err(|error| {
        Failure::new(format!("cannot move {file} to {new_name}: {}", files::reason(&error)))
            .with_help("choose another name for the output; patrolint has not changed the earlier plan")
    })
}

fn warn_of_move(new_names: &[String], reason: &str) {
    Failure::new(format!("the earlier plan was moved to {}, because {reason}", listed(new_names))).warn();
}

/// A link that leads nowhere has its name, too.
fn exists(name: &str) -> bool {
    fs::symlink_metadata(name).is_ok()
}

fn unreadable(file: &str, error: &io::Error) -> Failure {
    Failure::new(format!("cannot read {file}: {}", files::reason(error)))
}
