//! The point that a cluster is restored to.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use patrolint_formats::forms::psql;
use patrolint_model::time::postgres_time;
use patrolint_model::typed_time;
use patrolint_model::typed_time::TypedTimeError;

/// Where recovery ends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RestoreTarget {
    /// At this time, in microseconds since 1970.
    Time(i64),
    /// At this WAL position.
    Lsn(u64),
    /// At the restore point of this name.
    Name(String),
    /// At the end of the archive.
    #[default]
    Latest,
}

/// Why a text is not a target of a restore. The user is to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreTargetError {
    /// A time has no zone.
    #[error("the time zone is missing; write it like '2026-02-28 17:00:00+01' or '2026-02-28 17:00:00 Europe/Berlin'")]
    NoZone,
    /// It is nothing of the kind.
    #[error("expected a time such as '2026-02-28 17:00:00+01', an LSN such as 0/3000060, name:POINT or latest")]
    Invalid,
    /// A time does not exist, or has several meanings.
    #[error(transparent)]
    UnclearTime(UnclearTime),
}

/// What is wrong with a time. Its text says how to write it instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub struct UnclearTime(TypedTimeError);

impl RestoreTarget {
    /// The time in seconds since 1970, if it is a time.
    pub(crate) fn seconds(&self) -> Option<f64> {
        if let Self::Time(microseconds) = self { Some(*microseconds as f64 / 1e6) } else { None }
    }

    /// The moment in these seconds since 1970.
    pub(crate) fn at(seconds: f64) -> Self {
        Self::Time((seconds * 1e6).round() as i64)
    }
}

impl FromStr for RestoreTarget {
    type Err = RestoreTargetError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.eq_ignore_ascii_case("latest") {
            return Ok(Self::Latest);
        }
        // pgBackRest writes the name into a configuration file without escaping it.
        let is_plain =
            |name: &&str| !name.is_empty() && !name.contains(|it: char| it.is_control() || "'\\".contains(it));
        if let Some(name) = text.strip_prefix("name:").filter(is_plain) {
            return Ok(Self::Name(name.to_owned()));
        }
        if let Some(position) = psql::lsn(text).and_then(|it| it.try_into().ok()) {
            return Ok(Self::Lsn(position));
        }
        match typed_time::moment(text) {
            Ok(time) => Ok(Self::Time(time.as_microsecond())),
            Err(TypedTimeError::NoZone(_)) => Err(RestoreTargetError::NoZone),
            Err(TypedTimeError::Unreadable) => Err(RestoreTargetError::Invalid),
            Err(error) => Err(RestoreTargetError::UnclearTime(UnclearTime(error))),
        }
    }
}

/// As PostgreSQL's parameters take it.
impl fmt::Display for RestoreTarget {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Time(microseconds) => out.write_str(&postgres_time(*microseconds)),
            Self::Lsn(position) => write!(out, "{:X}/{:X}", position >> 32, position & 0xFFFF_FFFF),
            Self::Name(name) => out.write_str(name),
            Self::Latest => out.write_str("the end of the archive"),
        }
    }
}
