//! Repeated readings.

use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use clap::Args;

use patrolint_answer::format::Format;
use patrolint_answer::monitoring::Labels;
use patrolint_answer::verdict::codes::Exit;
use patrolint_live::client::clock::{Stopwatch, now};

use crate::cli::Failure;
use crate::cli::input_options::InputOptions;
use crate::cli::output_options::{Answer, OutputOptions};

/// Options of the commands that can go on looking.
#[derive(Clone, Copy, Debug, Default, Args)]
#[command(next_help_heading = "Live cluster")]
pub struct WatchOption {
    /// Keep checking, and print when the verdict changes.
    ///
    /// The default interval is 5 seconds. Stop with Ctrl-C.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, require_equals = true, default_missing_value = "5",
          value_parser = crate::cli::seconds::seconds)]
    pub watch: Option<Duration>,
}

impl WatchOption {
    /// Answers once, or with --watch until nobody listens any more.
    ///
    /// # Errors
    ///
    /// The error of the first answer; with --watch a failure is reported and may be temporary.
    pub fn run(
        self,
        input: &InputOptions,
        output: &OutputOptions,
        labels: Labels,
        mut answer: impl FnMut() -> Result<Answer, Failure>,
    ) -> Result<Exit, Failure> {
        let Some(interval) = self.watch else {
            return output.deliver(&answer()?);
        };
        if let Some(number) = input.paths.iter().find(|path| path.parse::<f64>().is_ok() && !Path::new(path).exists()) {
            return Err(Failure::new(format!("there is no file {number}"))
                .with_help(format!("to set the interval, write --watch={number}")));
        }
        input.need_online("--watch")?;
        let (series, mut before) = (input.series(labels), None);
        loop {
            let answer = answer();
            // Files are written in every round, so that their timestamp shows that patrolint still runs.
            match &answer {
                Ok(answer) => answer.write_files()?,
                Err(failure) => output.failure_answer(failure, &series).map_or(Ok(()), |it| it.write_files())?,
            }
            let essence = match &answer {
                Ok(answer) => answer.essence.clone(),
                Err(failure) => failure.to_string(),
            };
            if before.as_ref() != Some(&essence) {
                let is_heard = match answer {
                    Ok(answer) => print_change(before.is_some(), output, &answer),
                    Err(failure) => writeln!(io::stderr(), "{} error: {failure}", time()).is_ok(),
                };
                if !is_heard {
                    return Ok(Exit::Clean);
                }
                before = Some(essence);
            }
            std::thread::sleep(interval);
        }
    }
}

/// Repeats until `is_so` of the answer or the end of the time, and returns the last one.
///
/// # Errors
///
/// Only failures until the end: the last of them.
pub fn wait(
    limit: Duration,
    output: &OutputOptions,
    is_so: impl Fn(&Answer) -> bool,
    answer: impl FnMut() -> Result<Answer, Failure>,
) -> Result<Exit, Failure> {
    let last = repeat(limit, &is_so, answer)?;
    output.deliver(&last)?;
    Ok(if is_so(&last) { Exit::Clean } else { Exit::Findings })
}

/// The same for any kind of answer, which is returned.
pub(super) fn repeat<T>(
    limit: Duration,
    is_so: impl Fn(&T) -> bool,
    mut answer: impl FnMut() -> Result<T, Failure>,
) -> Result<T, Failure> {
    const INTERVAL: Duration = Duration::from_secs(1);
    let watch = Stopwatch::start();
    loop {
        let last = answer();
        if last.as_ref().is_ok_and(&is_so) || limit.as_millis() <= u128::from(watch.milliseconds()) {
            return last;
        }
        std::thread::sleep(INTERVAL.min(limit));
    }
}

/// Prints an answer, and returns whether the output still has a reader.
fn print_change(is_change: bool, output: &OutputOptions, answer: &Answer) -> bool {
    if answer.out.is_empty() {
        return true;
    }
    let is_headed = is_change && matches!(output.format(), Format::Text | Format::Concise);
    let head = if is_headed { format!("\n== {}: changed\n\n", time()) } else { String::new() };
    let mut stdout = io::stdout().lock();
    stdout.write_all(head.as_bytes()).and_then(|()| stdout.write_all(&answer.out)).and_then(|()| stdout.flush()).is_ok()
}

fn time() -> String {
    patrolint_model::time::format_time(now())
}
