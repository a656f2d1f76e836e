//! The goals of `plan upgrade` and `plan restore`, from what `--to` names.

use crate::cli::Failure;
use crate::cli::plan::task_options::TaskOptions;
use crate::decision::plan::goal::Goal;
use crate::decision::plan::rebuild::request::{RestoreRequest, UpgradeRequest};
use crate::model::restore_target::RestoreTargetError;
use crate::model::typed_version::{ProductVersion, TypedVersionError};

/// Only the input shows whether 16.4 is another major version.
pub(super) fn upgrade(_: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    let TaskOptions { target, mode, bin_dir, lost, .. } = options;
    let is_major = mode.is_some() || bin_dir.is_some() || !lost.is_empty();
    let unusable =
        |error: TypedVersionError| Failure::new(format!("cannot upgrade to {target}")).with_help(error.to_string());
    match target.parse().map_err(unusable)? {
        ProductVersion::Postgres(version) if !is_major && let Some(release) = version.with_minor() => {
            Ok(Goal::UpgradePostgres(release))
        }
        ProductVersion::Postgres(version) => {
            let (mode, bin_dir, lost) = (mode.unwrap_or_default(), bin_dir.clone(), lost.clone());
            Ok(Goal::UpgradeMajor(UpgradeRequest { version, mode, bin_dir, lost }))
        }
        ProductVersion::Patroni(_) if is_major => Err(Failure::new(format!(
            "--mode, --bin-dir and --lost are for a major upgrade of PostgreSQL, and {target} is a version of Patroni"
        ))),
        ProductVersion::Patroni(version) => Ok(Goal::UpgradePatroni(version)),
    }
}

pub(super) fn restore(_: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    let unusable = |error: RestoreTargetError| {
        Failure::new(format!("cannot restore to {}", options.target)).with_help(error.to_string())
    };
    Ok(Goal::Restore(RestoreRequest {
        target: options.target.parse().map_err(unusable)?,
        typed_target: Some(Vec::from_iter(options.target.split_whitespace()).join(" ")),
        backup: options.backup.clone(),
        timeline: options.timeline,
        candidate: options.candidate.clone(),
        leader: options.leader.clone(),
        // A misspelt candidate must not count as a member.
        members: options.members.iter().skip(usize::from(options.candidate.is_some())).cloned().collect(),
        lost: options.lost.clone(),
    }))
}
