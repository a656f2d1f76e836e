//! `patrolint diagnose --online`: the capture that is diagnosed.

use clap::Args;

use patrolint_formats::input::RawFile;
use patrolint_logs::options::TimeBound;

use crate::cli::collection::DEFAULT_SINCE;
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_hint::OnlineHint;
use crate::cli::online_options::OnlineOptions;
use crate::cli::sql_options::SqlDefault;
use crate::cli::ticket_options::Access;
use crate::cli::{Failure, capture};

/// Options for the diagnosis of a live cluster.
#[derive(Debug, Args)]
pub(super) struct LiveOptions {
    #[command(flatten)]
    pub configuration: ConfigurationOptions,

    #[command(flatten)]
    pub online: OnlineOptions,

    /// Save what --online collects to this file; the report refers to its files and lines
    #[arg(long, value_name = "FILE", help_heading = "Live cluster")]
    save_capture: Option<String>,
}

impl LiveOptions {
    /// The files of `patrolint capture --since`, in the order in which its archive is read; `None`: no live cluster is wanted.
    pub(super) fn capture(
        &self,
        scope: Option<&str>,
        since: Option<TimeBound>,
    ) -> Result<Option<Vec<RawFile>>, Failure> {
        if !self.online.is_asked() {
            if self.configuration.has_env_file() || self.save_capture.is_some() {
                return Err(Failure::new("--env-file and --save-capture require a live cluster")
                    .suggesting(OnlineHint::default()));
            }
            return Ok(None);
        }
        if self.save_capture.as_deref() == Some("-") {
            return Err(Failure::new("the capture cannot go to standard output, because the report does")
                .with_help("name a file with --save-capture"));
        }
        let mut online = self.online.clone();
        online.sql.default = SqlDefault::Watched;
        let access = Access { online: &online, configuration: &self.configuration, scope };
        let mut picture = access.collect(since.or(Some(DEFAULT_SINCE)))?;
        if let Some(name) = &self.save_capture {
            capture::save(picture.clone(), name)?;
        }
        picture.files.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Some(picture.files))
    }
}
