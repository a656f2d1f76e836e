//! `patrolint explain`

mod glossary;

use std::io;
use std::path::Path;

use clap::Args;

use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::verdict::codes::Exit;
use patrolint_formats::input::text;
use patrolint_formats::log;
use patrolint_formats::log::Program;
use patrolint_incidents::causes::pages::CausePages;
use patrolint_incidents::message;
use patrolint_lint::keys;
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::pages::shown_examples;
use patrolint_logs::message::Message;
use patrolint_logs::message::matcher::KnownMessage;
use patrolint_model::syntax::shell::quoted;
use patrolint_output::catalogue;
use patrolint_output::catalogue::{CatalogueEntry, page};

use crate::cli::Failure;
use crate::cli::output_options::{ColorOption, FileOption};
use crate::cli::rule_options::RuleOptions;

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub struct Arguments {
    /// A rule code, configuration key, term or log line.
    ///
    /// 'glossary' lists all terms, and 'causes' lists all causes that diagnose knows. With -, a log is read from standard
    /// input and explained line by line.
    #[arg(value_name = "TOPIC", required = true)]
    words: Vec<String>,

    /// Show all examples of a rule, or all rules on a key
    #[arg(short, long, help_heading = "Output")]
    verbose: bool,

    #[command(flatten)]
    rules: RuleOptions,

    #[command(flatten)]
    file: FileOption,

    #[command(flatten)]
    color: ColorOption,
}

/// Prints what patrolint knows about the topic.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let asked = arguments.words.join(" ");
    let look = arguments.color.look(arguments.file.is_stdout());
    if asked.trim() == "-" {
        return annotate(arguments, look);
    }
    arguments.file.deliver_text(explanation(arguments, asked.trim(), look)?)?;
    Ok(Exit::Clean)
}

fn explanation(arguments: &Arguments, asked: &str, look: Look) -> Result<Vec<u8>, Failure> {
    let registry = arguments.rules.registry()?;
    let detail = if arguments.verbose { Detail::Full } else { Detail::Usual };
    let term = glossary::explain(asked, look);
    if let Some(rule) = registry.find(asked) {
        let markdown = shown_examples::page_for_readers(&registry, rule, look, detail);
        return Ok(written(|out| page::write(&CatalogueEntry::of(rule), &markdown, look, out)));
    }
    if asked.contains(char::is_whitespace) {
        return term.map_or_else(|| explain_message(asked, look), |term| Ok(term.into_bytes()));
    }
    let causes = arguments.rules.causes()?;
    if asked == "causes" {
        let entries: Vec<CatalogueEntry> = causes.all().map(CatalogueEntry::of_cause).collect();
        return Ok(written(|out| catalogue::write_text(&entries, look, out)));
    }
    if asked == "glossary" {
        return Ok(glossary::index(look).into_bytes());
    }
    // One word can be several things, as `watchdog` is a term and a key.
    let key = keys::page::explain(asked, &registry, look, detail);
    let mut parts: Vec<Vec<u8>> = term.into_iter().chain(key).map(String::into_bytes).collect();
    if let Some(cause) = causes.find(asked) {
        parts.push(written(|out| page::write(&CatalogueEntry::of_cause(cause), &cause.markdown, look, out)));
    }
    if parts.is_empty() { Err(unknown_word(&registry, &causes, asked)) } else { Ok(parts.join(&b'\n')) }
}

fn written(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> Vec<u8> {
    let mut out = Vec::new();
    write(&mut out).expect("writing to memory does not fail");
    out
}

/// Explains the log on standard input, each line as it arrives; a file is written at the end.
fn annotate(arguments: &Arguments, look: Look) -> Result<Exit, Failure> {
    let mut log = text::without_mark(io::stdin().lock());
    if !arguments.file.is_stdout() {
        let mut out = Vec::new();
        message::annotate(&mut log, look, &mut out).map_err(|error| Failure::new(format!("cannot read -: {error}")))?;
        arguments.file.deliver_text(out)?;
        return Ok(Exit::Clean);
    }
    match message::annotate(&mut log, look, &mut io::stdout().lock()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::new(format!("cannot explain the log: {error}")))
        }
        _ => Ok(Exit::Clean),
    }
}

fn explain_message(asked: &str, look: Look) -> Result<Vec<u8>, Failure> {
    if let Some(known) = log::read_line(asked).iter().find_map(KnownMessage::of_line)
        && known.recorded().all(|entry| entry.program == Program::Postgres)
        && Message::within(asked).is_empty()
    {
        return Ok(written(|out| message::write_known(&known, look, out)));
    }
    let found = Message::find(asked);
    if found.is_empty() {
        // The text is not repeated, because a log line can contain a password.
        let suggestion = suggestion(asked, glossary::names().map(str::to_owned));
        return Err(Failure::new(
            "this is not a known term, or a known message of Patroni, PostgreSQL or a related program",
        )
        .with_help(format!("{suggestion}to explain a message, pass one whole log line in quotes")));
    }
    Ok(written(|out| message::write(&found, look, out)))
}

fn unknown_word(registry: &Registry, causes: &CausePages, asked: &str) -> Failure {
    let failure = Failure::new(format!("there is no rule, configuration key or term {asked}"));
    if Path::new(asked).exists() {
        return failure
            .with_help(format!("to explain the incidents in a log, run:\n  patrolint diagnose {}", quoted(asked)));
    }
    let rules = registry.rules().iter().flat_map(|rule| [rule.code(), rule.slug()]);
    let causes = causes.all().flat_map(|cause| [cause.front.code.as_str(), cause.front.slug.as_str()]);
    let names =
        keys::page::names().chain(glossary::names().map(str::to_owned)).chain(rules.chain(causes).map(str::to_owned));
    failure.with_help(format!(
        "{}`patrolint rules WORD` searches the rules\n`patrolint explain glossary` lists the terms",
        suggestion(asked, names)
    ))
}

/// A line with up to three names that resemble `asked`, the closest first. It is empty if there are none.
fn suggestion(asked: &str, names: impl Iterator<Item = String>) -> String {
    /// One wrong letter in three.
    const MIN_SIMILARITY: f64 = 0.66;
    /// A name that contains the word ranks below a name that differs by a typo.
    const SIMILARITY_OF_PART: f64 = 0.74;
    const MAX_DISTANCE_FROM_BEST: f64 = 0.05;
    let asked = asked.to_lowercase();
    let similarity = |name: &str| {
        let of_part = if 3 <= asked.len() && name.contains(&asked) { SIMILARITY_OF_PART } else { 0.0 };
        let spellings = [name, name.rsplit('.').next().unwrap_or(name)];
        spellings.into_iter().map(|name| strsim::normalized_damerau_levenshtein(&asked, name)).fold(of_part, f64::max)
    };
    let mut ranked: Vec<(f64, String)> = names.map(|name| (similarity(&name.to_lowercase()), name)).collect();
    ranked.sort_by(|one, two| two.0.total_cmp(&one.0).then((one.1.len(), &one.1).cmp(&(two.1.len(), &two.1))));
    ranked.dedup();
    let threshold = ranked.first().map_or(0.0, |best| best.0 - MAX_DISTANCE_FROM_BEST).max(MIN_SIMILARITY);
    let close: Vec<String> = ranked.into_iter().take(3).filter(|it| threshold <= it.0).map(|(_, name)| name).collect();
    if close.is_empty() { String::new() } else { format!("did you mean {}?\n", close.join(" or ")) }
}
