//! Runs the installed Helm and Kustomize without network, plugins or the user's environment, and within bounds.

#![allow(clippy::disallowed_methods, reason = "it starts Helm and Kustomize")]

use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use std::{env, fs};

use patrolint_formats::input::child_process::ChildProcess;
use patrolint_formats::input::files::reason;

use crate::render::Job;

const MAX_TIME_OF_ONE: Duration = Duration::from_secs(30);
const MAX_TIME_OF_ALL: Duration = Duration::from_secs(300);
const MAX_OUTPUT_BYTES: u64 = 16 << 20;

/// What an error message contains, and what that means. The message itself can quote a password, so it is never shown.
const ERRORS: [(&str, &str); 9] = [
    ("missing in charts/ directory", "a dependency is missing; run helm dependency build first"),
    ("unknown flag: --skip-schema-validation", "it is too old; install Helm 3.16 or later"),
    ("execution error at", "the chart refuses these values, or requires another one"),
    ("nil pointer evaluating", "a template reads a value that is not set"),
    ("parse error", "a template or its output is malformed"),
    ("requires kubeVersion", "the chart requires another version of Kubernetes than Helm assumes"),
    ("plugin", "it needs a plugin"),
    ("no matches for", "a patch matches no object"),
    ("no resource matches", "a patch matches no object"),
];

/// The programs on `PATH`.
pub struct Programs {
    deadline: Instant,
}

impl Default for Programs {
    fn default() -> Self {
        Self { deadline: Instant::now() + MAX_TIME_OF_ALL }
    }
}

impl Programs {
    /// The manifests that a job prints.
    ///
    /// # Errors
    ///
    /// The user's or the environment's, as a clause: the program is missing, fails, or reaches a bound.
    pub fn render(&self, job: &Job<'_>) -> Result<String, String> {
        let home = Home::create().map_err(|error| format!("cannot create a temporary folder: {}", reason(&error)))?;
        let (name, mut command) = match job {
            Job::Helm { chart, values } => ("helm template", helm(chart, values, &home.0)?),
            Job::Kustomize { folder } => kustomize(folder)?,
        };
        // Without PATH, neither program can start git or a plugin. Both find their settings and plugins below HOME.
        command.env_clear().env("PATH", &home.0).env("HOME", &home.0).env("TMPDIR", &home.0).current_dir(&home.0);
        let limit = MAX_TIME_OF_ONE.min(self.deadline.saturating_duration_since(Instant::now()));
        let failure = |error: io::Error| match error.kind() {
            ErrorKind::TimedOut if limit < MAX_TIME_OF_ONE => {
                format!("rendering took more than {} s in total", MAX_TIME_OF_ALL.as_secs())
            }
            ErrorKind::TimedOut => format!("{name} took more than {} s", MAX_TIME_OF_ONE.as_secs()),
            _ => format!("cannot run {name}: {}", reason(&error)),
        };
        let mut process = ChildProcess::start(&mut command, limit).map_err(failure)?;
        let mut output = Vec::new();
        process.by_ref().take(MAX_OUTPUT_BYTES + 1).read_to_end(&mut output).map_err(failure)?;
        if MAX_OUTPUT_BYTES < output.len() as u64 {
            return Err(format!("{name} printed more than {} MiB", MAX_OUTPUT_BYTES >> 20));
        }
        let termination = process.finish();
        if termination.code == Some(0) {
            return Ok(String::from_utf8_lossy(&output).into_owned());
        }
        Err(match ERRORS.iter().find(|(mark, _)| termination.errors.contains(mark)) {
            Some((_, meaning)) => format!("{name} failed because {meaning}"),
            None => format!("{name} failed; run it yourself to see its message"),
        })
    }
}

fn helm(chart: &str, values: &[&str], home: &Path) -> Result<Command, String> {
    let mut command = Command::new(installed("helm").ok_or("helm is not installed, or not on PATH")?);
    // Helm downloads what a schema refers to.
    command.args(["template", "release"]).arg(absolute(chart)?).arg("--skip-schema-validation");
    for (index, text) in values.iter().enumerate() {
        let name = format!("values-{index}.yaml");
        fs::write(home.join(&name), text).map_err(|error| format!("cannot write the values: {}", reason(&error)))?;
        command.arg("--values").arg(name);
    }
    Ok(command)
}

/// Plugins, functions and Helm charts are off unless an option turns them on.
fn kustomize(folder: &str) -> Result<(&'static str, Command), String> {
    let (name, program, verb) = match (installed("kustomize"), installed("kubectl")) {
        (Some(program), _) => ("kustomize build", program, "build"),
        (None, Some(program)) => ("kubectl kustomize", program, "kustomize"),
        (None, None) => return Err("neither kustomize nor kubectl is installed, or on PATH".to_owned()),
    };
    let mut command = Command::new(program);
    command.arg(verb).arg(absolute(folder)?);
    Ok((name, command))
}

/// A relative entry of `PATH` would let the checked repository supply the program.
fn installed(name: &str) -> Option<PathBuf> {
    let name = format!("{name}{}", env::consts::EXE_SUFFIX);
    let folders = env::var_os("PATH")?;
    env::split_paths(&folders).filter(|it| it.is_absolute()).map(|it| it.join(&name)).find(|path| path.is_file())
}

/// Neither program takes an absolute path for an option, a repository or a URL.
fn absolute(folder: &str) -> Result<PathBuf, String> {
    fs::canonicalize(if folder.is_empty() { "." } else { folder })
        .map_err(|_| "it is not a folder on disk; unpack the archive first".to_owned())
}

/// An empty folder that only this user can read. It is removed when this is dropped.
struct Home(PathBuf);

impl Home {
    fn create() -> io::Result<Self> {
        let nanoseconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        let path =
            std::path::absolute(env::temp_dir())?.join(format!("patrolint-{}-{nanoseconds}", std::process::id()));
        let mut builder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.create(&path)?;
        Ok(Self(path))
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        // There is no place to report that a temporary folder stays behind.
        let _ = fs::remove_dir_all(&self.0);
    }
}
