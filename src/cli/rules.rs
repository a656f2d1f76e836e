//! `patrolint rules`

use clap::{Args, Subcommand};

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::verdict::codes::Exit;
use patrolint_lint::pages::proof::Standard;
use patrolint_lint::pages::registry::{Registry, Rule};
use patrolint_lint::pages::{proof, search};
use patrolint_model::version::PatroniVersion;
use patrolint_output::catalogue::CatalogueEntry;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;

use crate::cli::Failure;
use crate::cli::output_options::{FileOption, OutputOptions, print};
use crate::cli::rule_options::{RuleOptions, SelectOptions, read_pages};
use crate::cli::rule_template::rule_template;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(mut_arg("format", crate::cli::output_options::with_text_and_json))]
pub struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,

    /// List only the rules that match all of these words.
    ///
    /// A word can match a rule's code, name, group, severity or title, or a configuration key that its page names. If no
    /// rule matches that way, the text of the pages is searched.
    #[arg(value_name = "WORD")]
    words: Vec<String>,

    /// List only the known bugs of this Patroni version
    #[arg(long, value_name = "VERSION")]
    bugs: Option<PatroniVersion>,

    #[command(flatten)]
    rules: RuleOptions,

    #[command(flatten)]
    select: SelectOptions,

    #[command(flatten)]
    pub output: OutputOptions,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Test your own rule pages against their examples
    Test {
        /// Rule pages (*.md), bug tables (*.yaml), directories
        #[arg(value_name = "PATH", required = true)]
        paths: Vec<String>,
        /// Test as strictly as the built-in rules are tested.
        ///
        /// No other rule may fire on an example, and following the help must remove each finding.
        #[arg(long)]
        strict: bool,
        /// Also print the finding for each bad example
        #[arg(long)]
        show: bool,
    },
    /// Print a template for a rule of your own
    New {
        /// Code and name, for example ACME001-ttl-too-short
        #[arg(value_name = "CODE-NAME")]
        name: String,
        #[command(flatten)]
        file: FileOption,
    },
}

/// Prints the list, or helps to write a rule.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    match &arguments.command {
        Some(Command::Test { paths, strict, show }) => {
            return test(paths, if *strict { Standard::Strict } else { Standard::Basic }, *show);
        }
        Some(Command::New { name, file }) => return new(name, file),
        None => {}
    }
    let registry = arguments.rules.registry()?;
    let has_it = |rule: &&Rule| match (arguments.bugs, &rule.page().affects) {
        (Some(release), Some(affects)) => affects.includes(release),
        (Some(_), None) => false,
        (None, _) => true,
    };
    let selection = arguments.select.selection(&registry)?;
    let rules: Vec<&Rule> = registry.rules().iter().filter(has_it).filter(|rule| selection.includes(rule)).collect();
    // People type `rules list` and `rules search WORD` out of habit.
    let words = match arguments.words.as_slice() {
        [verb, rest @ ..] if verb == "list" || verb == "search" => rest,
        words => words,
    };
    let entries: Vec<_> = search::matching(&rules, words).into_iter().map(CatalogueEntry::of).collect();
    if entries.is_empty() && !words.is_empty() {
        Failure::new(format!("no rule matches '{}'", words.join(" ")))
            .with_help("try fewer or shorter words, or run patrolint rules to list all rules")
            .warn();
    }
    let report = CoveredReport::without_snapshot(Report::Rules(entries));
    arguments.output.deliver(&arguments.output.answer(&report, Detail::Usual, report.assessment().exit(None))?)
}

/// Runs the examples of the user's pages.
fn test(paths: &[String], standard: Standard, shows_findings: bool) -> Result<Exit, Failure> {
    let pages = read_pages(paths)?;
    let registry = RuleOptions::with(Registry::builtin(), &pages)?;
    let mut out = String::new();
    let (mut rules, mut wrong) = (0, 0);
    for (name, text) in &pages {
        for (code, faults) in proof::of_file(&registry, name, text, standard) {
            let shown = registry.find(&code).filter(|_| shows_findings);
            for (heading, finding) in shown.map(|rule| proof::findings(&registry, rule)).unwrap_or_default() {
                out.push_str(&format!("{code}, {heading}: {}: {}\n", finding.severity.name(), finding.message));
                out.extend(finding.notes.iter().map(|note| format!("  {note}\n")));
                out.extend(finding.help.iter().map(|help| format!("  help: {help}\n")));
            }
            rules += 1;
            wrong += usize::from(!faults.is_empty());
            for (line, message) in faults {
                out.push_str(&format!("{name}:{line}: {code}: {message}\n"));
            }
        }
    }
    out.push_str(&match wrong {
        0 => format!("{rules} {}: every example holds\n", if rules == 1 { "rule" } else { "rules" }),
        wrong => format!("{wrong} of {rules} rules have an example that does not hold\n"),
    });
    print(out.as_bytes())?;
    Ok(if wrong == 0 { Exit::Clean } else { Exit::Findings })
}

/// Prints a page that works as it stands.
fn new(name: &str, output: &FileOption) -> Result<Exit, Failure> {
    let (code, slug) = name.split_once('-').unwrap_or((name, ""));
    let page = rule_template(code, slug);
    let file = format!("{name}.md");
    RuleOptions::with(Registry::builtin(), &[(file, page.clone())])
        .map_err(|error| error.with_help("give a code and a name, for example ACME001-ttl-too-short"))?;
    output.deliver(page.as_bytes())?;
    Ok(Exit::Clean)
}
