//! The goals of `plan upgrade` and `plan restore`, from what `--to` names.

use patrolint_model::typed_version::{ProductVersion, TypedVersionError};
use patrolint_plans::plan::goal::Goal;
use patrolint_plans::rebuild::request::{RestoreRequest, UpgradeRequest};
use patrolint_plans::restore::target::RestoreTargetError;

use crate::cli::Failure;
use crate::cli::plan::task_options::TaskOptions;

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
            let mut request = UpgradeRequest::to(version);
            request.mode = mode.unwrap_or_default();
            request.bin_dir.clone_from(bin_dir);
            request.lost.clone_from(lost);
            Ok(Goal::UpgradeMajor(request))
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
    let mut request = RestoreRequest::default();
    request.target = options.target.parse().map_err(unusable)?;
    request.typed_target = Some(Vec::from_iter(options.target.split_whitespace()).join(" "));
    request.backup.clone_from(&options.backup);
    request.timeline = options.timeline;
    request.candidate.clone_from(&options.candidate);
    request.leader.clone_from(&options.leader);
    // A misspelt candidate must not count as a member.
    request.members = options.members.iter().skip(usize::from(options.candidate.is_some())).cloned().collect();
    request.lost.clone_from(&options.lost);
    Ok(Goal::Restore(request))
}
