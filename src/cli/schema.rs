//! `patrolint schema`

use clap::{Args, ValueEnum};

use patrolint_answer::verdict::codes::Exit;
use patrolint_lint::keys::json_schema::json_schema;
use patrolint_lint::keys::table::key_table;
use patrolint_model::config::schema::Document;
use patrolint_model::typed_version;
use patrolint_model::version::PatroniVersion;

use crate::cli::Failure;
use crate::cli::output_options::FileOption;

#[derive(Debug, Args)]
pub struct Arguments {
    /// What to describe: local, dynamic, settings, table
    #[arg(value_enum, default_value = "local")]
    what: What,

    /// The Patroni version (default: the newest known)
    #[arg(long, value_name = "VERSION", value_parser = typed_version::patroni)]
    patroni_version: Option<PatroniVersion>,

    /// Print JSON, which is the default
    #[arg(long, help_heading = "Output")]
    json: bool,

    #[command(flatten)]
    file: FileOption,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum What {
    /// The local configuration (patroni.yml)
    Local,
    /// The dynamic configuration (patronictl edit-config)
    Dynamic,
    /// The settings of patrolint (patrolint.yml)
    Settings,
    /// Every key of every version, as a Markdown table
    Table,
}

const SETTINGS: &str = include_str!("../../schemas/patrolint.schema.json");

/// Prints the schema.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let version = arguments.patroni_version.unwrap_or_else(PatroniVersion::newest);
    let text = match arguments.what {
        What::Local => format!("{:#}\n", json_schema(Document::Local, version)),
        What::Dynamic => format!("{:#}\n", json_schema(Document::Dynamic, version)),
        What::Settings => SETTINGS.to_owned(),
        What::Table if arguments.json => {
            return Err(
                Failure::new("the table is available only as Markdown").with_help("for JSON, run patrolint schema")
            );
        }
        What::Table => key_table(),
    };
    arguments.file.deliver(text.as_bytes())?;
    Ok(Exit::Clean)
}
