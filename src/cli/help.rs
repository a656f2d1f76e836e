//! Lays out `-h`, `--help` and the end of the manual pages.
//!
//! Options are described where they are declared. Everything else is in `help/pages.txt`, which is read only when help is
//! requested. A page there begins with `== COMMAND`, and its second line lists the options and subcommands that `-h` describes.
//! Titled sections follow, separated by empty lines. A subcommand inherits the sections that it does not have.

use std::ffi::OsString;

use anstyle::Style;
use clap::{Arg, Command, CommandFactory};

use patrolint_answer::document::terminal::Look;
use patrolint_model::version::PatroniVersion;
use patrolint_plans::plan::words::conditions;

use crate::cli::CommandLine;
use crate::cli::hints::subcommands;

const PAGES: &str = include_str!("help/pages.txt");
const SAVED_PLAN: &str = "Saved plan";
const EXAMPLES: &str = "Examples";
const SHORT_HELP_COLUMNS: usize = 80;
const SHORT_HELP_EXAMPLES: usize = 3;

/// The styles that clap uses. It removes them if the output is not a terminal.
const HEADING: Style = Style::new().bold().underline();
const LITERAL: Style = Style::new().bold();

/// The help that a command line asks for, in the form in which clap prints it.
pub(super) fn requested_by(arguments: &[OsString]) -> Option<clap::Error> {
    let has = |word: &str| arguments.iter().any(|argument| argument == word);
    let is_long = (has("--help") || has("help")) && !has("-h");
    let mut root = CommandLine::command();
    root.build();
    let root = if is_long { with_long_help(root) } else { with_short_help(root) };
    root.try_get_matches_from(arguments).err()
}

/// The sections of a command's page in roff, with their line breaks kept.
pub(super) fn manual_sections(command: &Command) -> String {
    let mut roff = String::new();
    for (title, body) in HelpPage::of(command).sections {
        let body = body.replace('\\', "\\e").replace('-', "\\-").replace('\'', "\\(aq");
        roff.push_str(&format!(".SH \"{}\"\n.nf\n{body}\n.fi\n", title.to_uppercase()));
    }
    roff
}

/// A command's part of `pages.txt`.
#[derive(Default)]
struct HelpPage {
    /// The options and subcommands that `-h` describes.
    featured: Vec<&'static str>,
    /// Titles with their indented text.
    sections: Vec<(&'static str, String)>,
}

impl HelpPage {
    fn of(command: &Command) -> Self {
        let name = full_name(command);
        let mut page = Self::named(name).unwrap_or_default();
        let parent = name.rsplit_once(' ').map(|(parent, _)| parent).filter(|parent| parent.contains(' '));
        for (title, body) in parent.and_then(Self::named).unwrap_or_default().sections {
            if page.sections.iter().all(|(own, _)| *own != title) {
                page.sections.push((title, body));
            }
        }
        page
    }

    fn named(name: &str) -> Option<Self> {
        let page = PAGES.split("== ").find_map(|page| page.strip_prefix(name)?.strip_prefix('\n'))?;
        let (featured, text) = page.split_once('\n')?;
        let sections = text.trim().split("\n\n").filter_map(|section| section.split_once(":\n"));
        let filled = |body: &str| match body {
            "  {conditions}" => format!("  {}", conditions().replace(", ", "\n  ")),
            _ => body.replace("{newest}", &PatroniVersion::newest().to_string()),
        };
        Some(Self {
            featured: featured.split_whitespace().collect(),
            sections: sections.map(|(title, body)| (title, filled(body))).collect(),
        })
    }

    fn examples(&self, limit: usize) -> String {
        let lines = self.sections.iter().filter(|(title, _)| *title == EXAMPLES).flat_map(|(_, body)| body.lines());
        let usable = lines.filter(|line| cfg!(feature = "online") || !line.contains("--online"));
        section(EXAMPLES, &usable.take(limit).collect::<Vec<_>>().join("\n"))
    }
}

fn with_long_help(command: Command) -> Command {
    let page = HelpPage::of(&command);
    let examples = page.examples(usize::MAX);
    let others = page.sections.iter().filter(|(title, _)| *title != EXAMPLES);
    let others: String = others.map(|(title, body)| section(title, body)).collect();
    let template = format!("{{about}}\n\n{examples}{{usage-heading}} {{usage}}\n\n{{all-args}}\n\n{others}");
    // Each task of `plan` describes the shared options, so its own page has room for the tasks.
    let is_own = |argument: &Arg| argument.get_help_heading() == Some(SAVED_PLAN);
    let is_plan = command.get_arguments().any(is_own);
    let command = match is_plan {
        true => command
            .mut_args(|it| if is_own(&it) { it.long_help(None) } else { it.hide(true) })
            .mut_subcommand("help", |it| it.hide(true)),
        false => command,
    };
    command.help_template(template).mut_subcommands(with_long_help)
}

fn with_short_help(mut command: Command) -> Command {
    let page = HelpPage::of(&command);
    let usage = command.render_usage();
    let mut text = format!("{}\n\n{}{}\n\n", about(&command), page.examples(SHORT_HELP_EXAMPLES), usage.ansi());
    text.push_str(&table("Commands", &command_rows(&command, &page)));
    let (options, name) = (option_rows(&command, &page), full_name(&command));
    text.push_str(&table("Options", &options));
    text.push_str(&if options.is_empty() {
        format!("Run '{name} COMMAND -h' for a summary, or --help for everything.")
    } else {
        format!("Run '{name} --help' for all options.")
    });
    command.override_help(text).mut_subcommands(with_short_help)
}

fn command_rows(command: &Command, page: &HelpPage) -> Vec<(String, String)> {
    let featured = page.featured.iter().filter_map(|name| command.find_subcommand(name));
    let mut rows: Vec<_> = featured.map(|below| (below.get_name().to_owned(), about(below))).collect();
    let others: Vec<&str> =
        subcommands(command).map(Command::get_name).filter(|name| !page.featured.contains(name)).collect();
    if !others.is_empty() {
        rows.push(("Others:".to_owned(), others.join(", ")));
    }
    rows
}

fn option_rows(command: &Command, page: &HelpPage) -> Vec<(String, String)> {
    let names = page.featured.iter().filter_map(|name| name.strip_prefix("--"));
    let options: Vec<&Arg> =
        names.filter_map(|name| command.get_arguments().find(|it| it.get_long() == Some(name))).collect();
    if options.is_empty() && command.has_subcommands() {
        return Vec::new();
    }
    command.get_positionals().chain(options).map(|argument| (spelling(argument), summary(argument))).collect()
}

/// `-c, --config PATH`
fn spelling(argument: &Arg) -> String {
    let written = argument.to_string().replace(['<', '>'], "").replace("[FORMAT=]", "");
    match argument.get_short() {
        Some(short) => format!("-{short}, {written}"),
        None => written,
    }
}

fn summary(argument: &Arg) -> String {
    if argument.get_id() == "format" {
        let formats = argument.get_possible_values();
        return formats.iter().map(|format| format.get_name()).collect::<Vec<_>>().join(", ");
    }
    argument.get_help().map(ToString::to_string).unwrap_or_default()
}

fn table(title: &str, rows: &[(String, String)]) -> String {
    let look = Look::new(false, Some(SHORT_HELP_COLUMNS));
    let width = rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let indent = " ".repeat(width + 4);
    let lines =
        rows.iter().map(|(name, text)| look.wrap(&format!("  {LITERAL}{name:width$}{LITERAL:#}  "), &indent, text));
    section(title, lines.collect::<String>().trim_end())
}

fn section(title: &str, body: &str) -> String {
    if body.is_empty() { String::new() } else { format!("{HEADING}{title}:{HEADING:#}\n{body}\n\n") }
}

fn about(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

fn full_name(command: &Command) -> &str {
    command.get_bin_name().unwrap_or(command.get_name())
}
