//! `patrolint capture`

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};

use clap::Args;

use crate::capture::{Picture, Scale, bundle, file_name, redacted_configuration};
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::files;
use crate::cli::online_options::OnlineOptions;
use crate::cli::{Exit, Failure};
use crate::evidence::Snapshot;
use crate::input::{RawFile, offline};

#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct Arguments {
    /// The file to write; - is standard output
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    output: String,

    /// The cluster to look at; default: the configuration's
    #[arg(long, value_name = "NAME", help_heading = "Live cluster")]
    scope: Option<String>,

    #[command(flatten)]
    configuration: ConfigurationOptions,

    #[command(flatten)]
    online: OnlineOptions,

    /// Also keep the logs in this directory, with every word masked that is not known to be harmless
    #[arg(long, value_name = "DIR", help_heading = "Live cluster")]
    include_logs: Option<String>,
}

const AFTER_HELP: &str = "\
The file is a tar archive, compressed with zstd. For each cluster it contains the keys of the DCS,
the status of the DCS servers, the members' answers, the configuration of -c, and capture.json:
what was read, from where and when, the failures, and the checksums of the files.

Exit codes:
  0  everything requested is in the file
  2  wrong usage, no server answers, or the file cannot be written
  3  the file is written, but something did not answer; the failure is reported and in capture.json

Examples:
  patrolint capture -c /etc/patroni.yml -o demo.tar.zst
  patrolint capture --dcs etcd3://10.0.0.1:2379 --scope demo -o demo.tar.zst
  patrolint predict switchover --candidate pg2 demo.tar.zst";

/// Takes a picture and writes it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if arguments.output == "-" && io::stdout().is_terminal() {
        return Err(
            Failure::new("a capture is binary and cannot be printed on a terminal").with_help("name a file with -o")
        );
    }
    let mut picture = arguments.online.take(&arguments.configuration, arguments.scope.as_deref(), Scale::Everything)?;
    if let Some(file) = configuration(&arguments.configuration, &picture)? {
        picture.files.push(file);
    }
    if let Some(folder) = &arguments.include_logs {
        for line in picture.add_logs(folder, offline::read_all(std::slice::from_ref(folder))?) {
            let _ = writeln!(io::stderr(), "{line}");
        }
    }
    let mut out = Vec::new();
    let count = picture.files.len();
    bundle::write(picture.files, picture.taken_at, &mut out)
        .map_err(|error| Failure::new(format!("cannot make the archive: {error}")))?;
    write(&arguments.output, &out)?;
    if arguments.output != "-" {
        let _ = writeln!(io::stderr(), "{}: {count} files, {} KiB", arguments.output, out.len().div_ceil(1024));
    }
    Ok(if picture.failures.is_empty() { Exit::Clean } else { Exit::Unjudged })
}

/// The configuration of a node that `-c` names, secrets hidden, in the folder of its cluster; one of several files is left out.
fn configuration(options: &ConfigurationOptions, picture: &Picture) -> Result<Option<RawFile>, Failure> {
    let (mut files, _) = options.read()?;
    let (Some(file), true) = (files.pop(), files.is_empty()) else { return Ok(None) };
    let bytes = redacted_configuration(&file.bytes).into_bytes();
    let read = Snapshot::default().read_configuration(file);
    if read.document.as_ref().is_none_or(|document| document.get("postgresql").is_none()) {
        return Ok(None);
    }
    let folders: BTreeSet<&str> = picture.files.iter().filter_map(|file| Some(file.name.split_once('/')?.0)).collect();
    let own = |folder: &&&str| read.scope.as_deref().is_some_and(|scope| file_name(scope) == **folder);
    let folder = folders.iter().find(own).or_else(|| folders.first()).copied().unwrap_or_default();
    let node = file_name(read.node.as_deref().unwrap_or("node"));
    Ok(Some(RawFile { name: format!("{folder}/config/{node}/patroni.yml"), bytes, ..RawFile::default() }))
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
