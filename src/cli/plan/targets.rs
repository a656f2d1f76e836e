//! The goals of `plan upgrade` and `plan restore`, from what `--to` names.

use crate::cli::Failure;
use crate::cli::plan::task::TaskOptions;
use crate::decision::plan::goal::Goal;
use crate::decision::plan::rebuild::request::{RestoreRequest, UpgradeRequest};
use crate::model::postgresql::version::PostgresVersion;
use crate::model::restore_target::RestoreTargetError;

/// Patroni's version numbers end far below those of PostgreSQL. Only the input shows whether 16.4 is another major version.
pub(super) fn upgrade(_: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    let TaskOptions { target, mode, bin_dir, lost, .. } = options;
    let is_major = mode.is_some() || bin_dir.is_some() || !lost.is_empty();
    match (target.parse::<PostgresVersion>(), target.parse()) {
        (Ok(version), _) if is_major || version.with_minor().is_none() => {
            let (mode, bin_dir, lost) = (mode.unwrap_or_default(), bin_dir.clone(), lost.clone());
            Ok(Goal::UpgradeMajor(UpgradeRequest { version, mode, bin_dir, lost }))
        }
        (Ok(_), _) => Ok(Goal::UpgradePostgres(target.clone())),
        (Err(_), Ok(_)) if is_major => {
            Err(Failure::new("--mode, --bin-dir and --lost are for a major upgrade of PostgreSQL"))
        }
        (Err(_), Ok(version)) => Ok(Goal::UpgradePatroni(version)),
        _ => Err(Failure::new(format!("{target} is not a version"))
            .with_help("name a Patroni version such as 4.1.5, or a PostgreSQL version such as 16.4")),
    }
}

pub(super) fn restore(_: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    let unusable = |error: RestoreTargetError| {
        Failure::new(format!("cannot restore to {}", options.target)).with_help(error.to_string())
    };
    Ok(Goal::Restore(RestoreRequest {
        target: options.target.parse().map_err(unusable)?,
        backup: options.backup.clone(),
        timeline: options.timeline,
        candidate: options.candidate.clone(),
        leader: options.leader.clone(),
        // A misspelt candidate must not count as a member.
        members: options.members.iter().skip(usize::from(options.candidate.is_some())).cloned().collect(),
        lost: options.lost.clone(),
    }))
}
