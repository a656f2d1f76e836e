//! `patrolint capture`

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use clap::Args;

use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::saved_output;
use patrolint_formats::input;
use patrolint_live::capture::{Picture, SavedMembers, bundle, sent_binary};
use patrolint_live::client::deadline::Deadline;
use patrolint_logs::options::TimeBound;

use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_options::OnlineOptions;
use crate::cli::seconds::seconds;
use crate::cli::ticket_options::Access;
use crate::cli::{Failure, files};

/// With less time, healthy servers would seem silent. After a slow transfer, it is better to be too late.
const SHORTEST_READING: Duration = Duration::from_secs(4);

#[derive(Debug, Args)]
pub struct Arguments {
    /// The file to write; - is standard output
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    output: String,

    /// The cluster (default: the configured one)
    #[arg(long, value_name = "NAME", help_heading = "Live cluster")]
    scope: Option<String>,

    #[command(flatten)]
    configuration: ConfigurationOptions,

    #[command(flatten)]
    online: OnlineOptions,

    /// Include the logs in this directory.
    ///
    /// Every word that is not known to be harmless is masked.
    #[arg(long, value_name = "DIR", help_heading = "Live cluster")]
    include_logs: Option<String>,

    /// Include this host's logs since then, such as 2h.
    ///
    /// A time such as '2026-11-23 02:59' works too. With etcd, the earlier values of the keys are also included.
    #[arg(long, value_name = "TIME", help_heading = "Live cluster")]
    since: Option<TimeBound>,

    /// How long the patrolint that has started this one waits
    #[arg(long, hide = true, value_name = "SECONDS", value_parser = seconds)]
    time_limit: Option<Duration>,

    /// The REST API of a member that its site.yml has
    #[arg(long, hide = true, value_name = "MEMBER=URL", value_parser = member_and_url)]
    saved_api: Vec<(String, String)>,
}

fn member_and_url(text: &str) -> Result<(String, String), &'static str> {
    let (member, url) = text.rsplit_once('=').ok_or("expected MEMBER=URL")?;
    Ok((member.to_owned(), url.to_owned()))
}

/// Takes a picture and writes it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if arguments.output == "-" && io::stdout().is_terminal() {
        return Err(
            Failure::new("a capture is binary and cannot be printed on a terminal").with_help("name a file with -o")
        );
    }
    let mut online = arguments.online.clone();
    if let Some(limit) = arguments.time_limit {
        let left = limit.saturating_sub(sent_binary::transfer_time().unwrap_or_default());
        online.deadline = Deadline::after(left.max(SHORTEST_READING.min(limit)));
    }
    if !arguments.saved_api.is_empty() {
        online.found_members =
            Some(SavedMembers { apis: arguments.saved_api.iter().cloned().collect(), ..SavedMembers::default() });
    }
    let access = Access { online: &online, configuration: &arguments.configuration, scope: arguments.scope.as_deref() };
    let mut picture = access.collect(arguments.since)?;
    if let Some(folder) = &arguments.include_logs {
        let mut logs = input::files::read_available(std::slice::from_ref(folder))?;
        saved_output::remove(&mut logs);
        for line in picture.add_logs(folder, logs) {
            let _ = writeln!(io::stderr(), "{line}");
        }
    }
    let exit = if picture.failures().next().is_none() { Exit::Clean } else { Exit::Unjudged };
    save(picture, &arguments.output)?;
    Ok(exit)
}

/// Writes a picture as an archive.
///
/// # Errors
///
/// The file cannot be written, or a picture without evidence would replace it.
pub fn save(picture: Picture, name: &str) -> Result<(), Failure> {
    if !has_evidence(&picture) && name != "-" && files::has_content(name) {
        return Err(Failure::new(format!("{name} was not replaced, because no server answered and no log was found"))
            .with_help("to save this capture all the same, choose another name"));
    }
    let (mut out, count) = (Vec::new(), picture.files.len());
    bundle::write(picture.files, picture.taken_at, &mut out)
        .map_err(|error| Failure::new(format!("cannot make the archive: {error}")))?;
    write(name, &out)?;
    if name != "-" {
        let _ = writeln!(io::stderr(), "{name}: {count} files, {} KiB", out.len().div_ceil(1024));
    }
    Ok(())
}

/// Whether it has more than the local configuration and the record of what failed.
fn has_evidence(picture: &Picture) -> bool {
    const RECORDS: [&str; 3] = ["/capture.json", "/UNREACHABLE.txt", "/sources.json"];
    let is_record = |name: &str| RECORDS.iter().any(|end| name.ends_with(end));
    picture.files.iter().any(|file| !is_record(&file.name) && !file.name.contains("/config/"))
}

fn write(name: &str, bytes: &[u8]) -> Result<(), Failure> {
    let written = match name {
        "-" => io::stdout().lock().write_all(bytes),
        name => files::replace(name, bytes),
    };
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written.map_err(|error| Failure::new(format!("cannot write {name}: {error}"))),
    }
}
