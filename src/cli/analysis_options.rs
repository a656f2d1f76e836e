//! The rules and settings for the commands whose verdict a finding can change, such as `predict`.

use clap::Args;

use patrolint_evidence::snapshot::node::Given;

use crate::cli::Failure;
use crate::cli::input_options::{InputOptions, PostgresOption, TimeOption};
use crate::cli::judge::Judge;
use crate::cli::rule_options::RuleOptions;
use crate::cli::settings_options::{Found, SettingsOptions};

/// The options that `predict`, `plan`, `quorum` and `show cluster` share with `check`.
#[derive(Clone, Debug, Args)]
pub struct AnalysisOptions {
    #[command(flatten)]
    postgres: PostgresOption,

    #[command(flatten)]
    time: TimeOption,

    #[command(flatten)]
    settings: SettingsOptions,

    #[command(flatten)]
    rules: RuleOptions,
}

impl AnalysisOptions {
    /// Loads the rules and settings for this input.
    ///
    /// # Errors
    ///
    /// A rule page or the settings cannot be read, or are invalid.
    pub fn judge(&self, input: &InputOptions, given: Given) -> Result<Judge, Failure> {
        // A patrolint.yml that happens to lie above the input must not change a prediction or a GO.
        let found = if self.settings.is_given() { self.find_settings(input)? } else { Found::default() };
        self.judge_by(found, given)
    }

    pub(super) fn find_settings(&self, input: &InputOptions) -> Result<Found, Failure> {
        self.settings.find(&input.paths, self.time.now)
    }

    pub(super) fn judge_by(&self, found: Found, given: Given) -> Result<Judge, Failure> {
        Judge::new(found, &self.rules, Given { postgres: self.postgres.postgres_version, now: self.time.now, ..given })
    }
}

/// Option of the commands that say whether a switchover can go ahead.
#[derive(Debug, Args)]
pub struct AcceptOption {
    /// Go ahead despite the findings of this rule, such as PTL654; can be repeated
    #[arg(long, value_name = "CODE", value_delimiter = ',', help_heading = "Input")]
    pub accept: Vec<String>,
}
