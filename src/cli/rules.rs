//! `patrolint rules`

use clap::{Args, Subcommand};

use crate::cli::output_options::{OutputOptions, print};
use crate::cli::rule_options::{RuleOptions, read_pages};
use crate::cli::{Exit, Failure};
use crate::model::version::PatroniVersion;
use crate::report::catalogue::CatalogueEntry;
use crate::report::covered::CoveredReport;
use crate::report::format::Report;
use crate::report::terminal::Detail;
use crate::rules::proof::{self, Standard};
use crate::rules::registry::{Registry, Rule};

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(mut_arg("format", crate::cli::output_options::with_text_and_json))]
pub struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,

    /// List only the known bugs of this Patroni release
    #[arg(long, value_name = "VERSION")]
    bugs: Option<PatroniVersion>,

    #[command(flatten)]
    rules: RuleOptions,

    #[command(flatten)]
    output: OutputOptions,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check rule pages of your own: each has to fire on its bad examples, at the marked places, and to stay silent on the good ones
    Test {
        /// Rule pages (*.md), tables of known bugs (*.yaml), and folders of them
        #[arg(value_name = "PATH", required = true)]
        paths: Vec<String>,
        /// Hold the pages to the standard of the built-in ones: no other rule fires, and following the help removes each finding
        #[arg(long)]
        strict: bool,
        /// Also print the finding for each bad example
        #[arg(long)]
        show: bool,
    },
    /// Print a page to start a rule of your own from
    New {
        /// Code and name, for example ACME001-ttl-too-short
        #[arg(value_name = "CODE-NAME")]
        name: String,
    },
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.output
    }
}

/// Prints the list, or helps to write a rule.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    match &arguments.command {
        Some(Command::Test { paths, strict, show }) => {
            return test(paths, if *strict { Standard::Strict } else { Standard::Basic }, *show);
        }
        Some(Command::New { name }) => return new(name),
        None => {}
    }
    let registry = arguments.rules.registry()?;
    let has_it = |rule: &&Rule| match (arguments.bugs, &rule.page().affects) {
        (Some(release), Some(affects)) => affects.includes(release),
        (Some(_), None) => false,
        (None, _) => true,
    };
    let entries: Vec<_> = registry.rules().iter().filter(has_it).map(CatalogueEntry::of).collect();
    let report = CoveredReport::without_snapshot(Report::Rules(entries));
    arguments.output.deliver(&arguments.output.answer(&report, Detail::Usual, Exit::of(&report, None))?)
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
fn new(name: &str) -> Result<Exit, Failure> {
    let (code, slug) = name.split_once('-').unwrap_or((name, ""));
    let page = include_str!("rules/new.md").replace("CODE", code).replace("SLUG", slug);
    let file = format!("{name}.md");
    RuleOptions::with(Registry::builtin(), &[(file, page.clone())])
        .map_err(|error| error.with_help("give a code and a name, for example ACME001-ttl-too-short"))?;
    print(page.as_bytes())?;
    Ok(Exit::Clean)
}
