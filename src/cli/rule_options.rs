//! Which rules there are.

use clap::{Args, ValueEnum};

use patrolint_formats::input::{files, text};
use patrolint_incidents::causes::page::CausePage;
use patrolint_incidents::causes::pages::CausePages;
use patrolint_lint::pages::page::PageError;
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::settings::selection::RuleSelection;
use patrolint_lint::settings::{Settings, hint};
use patrolint_model::severity::Severity;

use crate::cli::Failure;

/// Options of every command that uses rules.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Rules")]
pub struct RuleOptions {
    /// Load additional rule and cause pages (*.md) from this directory.
    ///
    /// A page with the code of a built-in page replaces it.
    #[arg(long = "rules", value_name = "DIR")]
    folder: Option<String>,
}

impl RuleOptions {
    pub(super) fn is_given(&self) -> bool {
        self.folder.is_some()
    }

    /// The built-in rules and the user's.
    ///
    /// # Errors
    ///
    /// The user's: the folder cannot be read, holds no page, or one that is wrong.
    pub fn registry(&self) -> Result<Registry, Failure> {
        self.registry_with([])
    }

    /// The same with the pages of further folders, which those of the option replace.
    ///
    /// # Errors
    ///
    /// Those of [`Self::registry`].
    pub fn registry_with(&self, folders: impl IntoIterator<Item = String>) -> Result<Registry, Failure> {
        let folders: Vec<String> = folders.into_iter().chain(self.folder.clone()).collect();
        folders.iter().try_fold(Registry::builtin(), |registry, folder| {
            Self::with(registry, &read_pages(std::slice::from_ref(folder))?)
        })
    }

    /// A registry with more pages, each a file name and its text.
    ///
    /// # Errors
    ///
    /// The author's: what is wrong with them.
    pub fn with(registry: Registry, pages: &[(String, String)]) -> Result<Registry, Failure> {
        let rules = pages.iter().filter(|(_, text)| !CausePage::is_page(text));
        registry.with_pages(rules.map(|(name, text)| (name.as_str(), text.as_str()))).map_err(refusal)
    }

    /// The built-in cause pages and the user's.
    ///
    /// # Errors
    ///
    /// Those of [`Self::registry`].
    pub fn causes(&self) -> Result<CausePages, Failure> {
        let pages = self.folder.as_ref().map(|folder| read_pages(std::slice::from_ref(folder))).transpose()?;
        let causes = pages.iter().flatten().filter(|(_, text)| CausePage::is_page(text));
        CausePages::builtin().with_pages(causes.map(|(name, text)| (name.as_str(), text.as_str()))).map_err(refusal)
    }
}

fn refusal(errors: Vec<PageError>) -> Failure {
    Failure::new(errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\nerror: "))
}

/// The rule pages, and tables of known bugs, in files and folders; each with its name.
///
/// # Errors
///
/// The user's: a path cannot be read, or there is no page.
pub fn read_pages(paths: &[String]) -> Result<Vec<(String, String)>, Failure> {
    let mut pages = Vec::new();
    for file in files::read_all(paths)?.into_iter().filter(|file| !file.is_excluded()) {
        let text = text::decode(&file.bytes).text;
        // Markdown without front matter in a folder is documentation.
        let is_page = file.name.ends_with(".md") && (paths.contains(&file.name) || text.starts_with("---"));
        if is_page || file.name.ends_with(".yaml") {
            pages.push((file.name, text.into_owned()));
        }
    }
    if pages.is_empty() {
        return Err(Failure::new(format!("no rule page (*.md) in {}", paths.join(", "))));
    }
    Ok(pages)
}

/// Options that choose among the rules.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Rules")]
pub struct SelectOptions {
    /// Report only these rules, such as security,PTL1.
    ///
    /// Give codes, code prefixes, names or groups, separated by commas.
    #[arg(long, value_name = "RULES", value_delimiter = ',')]
    select: Vec<String>,

    /// Do not report these rules.
    ///
    /// If --select also matches a rule, the more specific selector wins.
    #[arg(long, value_name = "RULES", value_delimiter = ',')]
    ignore: Vec<String>,
}

impl SelectOptions {
    /// The rules that the options choose.
    ///
    /// # Errors
    ///
    /// The user's: a selector matches no rule. A misspelt one must not turn the check off.
    pub fn selection(&self, registry: &Registry) -> Result<RuleSelection, Failure> {
        let trimmed = |selectors: &[String]| selectors.iter().map(|selector| selector.trim().to_owned()).collect();
        let selection = RuleSelection { select: trimmed(&self.select), ignore: trimmed(&self.ignore) };
        if let Some(selector) = selection.unmatched(registry.rules()) {
            let known = registry.rules().iter().flat_map(|rule| [rule.code(), rule.slug(), rule.group()]);
            let help = hint(selector, known).unwrap_or_else(|| "patrolint rules lists them".to_owned());
            return Err(Failure::new(format!("no rule or group matches '{selector}'")).with_help(help));
        }
        if !registry.rules().iter().any(|rule| selection.includes(rule)) {
            return Err(Failure::new("--select and --ignore leave no rule to check"));
        }
        Ok(selection)
    }
}

/// Option of the commands that report findings.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Rules")]
pub struct FailOnOption {
    /// Lowest severity that gives exit code 1.
    ///
    /// The default is error, unless patrolint.yml sets another one for check. With diff, only new findings count.
    #[arg(long, value_enum, value_name = "SEVERITY")]
    fail_on: Option<FailOn>,
}

impl FailOnOption {
    /// The severity from which on a finding fails, also by the user's settings; `None`: none does.
    pub fn threshold(self, settings: &Settings) -> Option<Severity> {
        match self.fail_on {
            None => settings.fail_on().unwrap_or(Some(Severity::Error)),
            Some(FailOn::Error) => Some(Severity::Error),
            Some(FailOn::Warning) => Some(Severity::Warning),
            Some(FailOn::Note) => Some(Severity::Note),
            Some(FailOn::Never) => None,
        }
    }
}

/// The least severity that makes a command fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FailOn {
    /// Patroni does not start, ignores a setting, loses a guarantee, or cannot fail over
    Error,
    /// It works now, but can cause trouble later
    Warning,
    /// Information; no action required
    Note,
    /// Findings do not change the exit code
    Never,
}
