//! The variants of [`Cause`] whose sentences are on cause pages. Programs match on them, so an incident has them beside its findings.

use crate::diagnosis::cause::Cause;
use crate::logs::material::Entry;
use crate::logs::sign::Sign;

/// The variant for a line that a cause page has taken.
pub fn of(entry: &Entry) -> Option<Cause> {
    let fields: Vec<&str> = entry.fields.iter().map(String::as_str).collect();
    let first = || entry.fields.first().cloned();
    Some(match (entry.sign, fields.as_slice()) {
        (Sign::OtherSystem, [_, cluster, own]) => {
            Cause::OtherSystem { own: Some((*own).to_owned()), cluster: Some((*cluster).to_owned()) }
        }
        (Sign::InvalidSystem, _) => Cause::OtherSystem { own: None, cluster: None },
        (Sign::NameTaken, [name]) => Cause::NameTaken((*name).to_owned()),
        (Sign::NoInitialize, _) => Cause::NoInitialize,
        (Sign::NotStarted, _) => Cause::NotStarted,
        (Sign::StartRefused, _) => Cause::StartRefused(entry.text.clone()),
        (Sign::Starting, _) => Cause::StillStarting,
        (Sign::DcsWithoutV2, _) => Cause::DcsWithoutV2,
        (Sign::DcsFull, _) => Cause::DcsFull,
        (Sign::DcsSilent, _) => Cause::DcsUnreachable,
        (Sign::DcsAwaited, _) => Cause::DcsAwaited,
        (Sign::Failsafe, _) => Cause::Failsafe,
        (Sign::PodEvent, _) => Cause::Pod(entry.text.clone()),
        (Sign::NotCloned, _) => Cause::NotCloned(first()),
        (Sign::NotRewound, _) => Cause::NotRewound(first()),
        (Sign::LeaderAwaited, _) => Cause::LeaderAwaited,
        (Sign::WalRemoved, _) => Cause::WalRemoved(first()),
        (Sign::NotAdmitted, [_, user]) => Cause::NotAdmitted((*user).to_owned()),
        (Sign::SettingTooLow, [name, own, of_primary]) => Cause::SettingTooLow {
            name: (*name).to_owned(),
            own: (*own).to_owned(),
            of_primary: (*of_primary).to_owned(),
        },
        (Sign::TimelineForked, _) => Cause::TimelineForked,
        (Sign::DiskFull, _) => Cause::DiskFull,
        (Sign::ToolFailed, _) => Cause::ToolFailed(entry.text.clone()),
        (Sign::Raised, _) => Cause::Raised(entry.exception.clone()),
        (Sign::SyncAssigned, [standbys]) if standbys.contains('*') => Cause::StrictWithoutStandby,
        (Sign::TooFewStandbys, [wanted, available]) => {
            Cause::TooFewStandbys { wanted: (*wanted).to_owned(), available: (*available).to_owned() }
        }
        _ => return None,
    })
}
