//! The schema in words: kinds, limits and releases.

use crate::behaviour::{OLDEST_COVERED, Releases};
use crate::config::schema::key::{Apply, Key, Kind, Number, Reading};
use crate::version::{KNOWN_RELEASES, PatroniVersion};

impl Kind {
    /// What the kind expects: `a list of strings`.
    pub fn expected(&self) -> String {
        match self {
            Self::Boolean(_) => "true or false".to_owned(),
            Self::Integer(number) => match (number.reading, number.base_unit) {
                (Reading::Float | Reading::Real, _) => "a number".to_owned(),
                (_, Some(unit)) => format!("a whole number, in {unit} where it has no unit"),
                _ => "a whole number".to_owned(),
            },
            Self::Text | Self::Name => "a string".to_owned(),
            Self::Path => "a path".to_owned(),
            Self::Enum { values, .. } => format!("one of {}", values.join(", ")),
            Self::Address { .. } | Self::Listen { .. } => "host:port".to_owned(),
            Self::Addresses => "a list of host:port".to_owned(),
            Self::Ports => "a port, or several that are separated by commas".to_owned(),
            Self::Ip => "an IP address".to_owned(),
            Self::List(item) => match item {
                Self::Text => "a list of strings".to_owned(),
                Self::Section => "a list of mappings".to_owned(),
                Self::Address { .. } => "a list of host:port".to_owned(),
                _ => "a list".to_owned(),
            },
            Self::Section | Self::Map(_) => "a mapping".to_owned(),
            Self::Or(kinds) => kinds.iter().map(Self::expected).collect::<Vec<_>>().join(" or "),
            Self::Lenient(kind, _) => kind.expected(),
            Self::Any => "anything".to_owned(),
        }
    }
}

impl Number {
    /// The limits: `between 0 and 4096`; empty when there are none.
    pub fn limits(&self) -> String {
        let unit = if self.unit.is_empty() { String::new() } else { format!(" {}", self.unit) };
        let range = match (self.minimum, self.maximum) {
            (Some(minimum), Some(maximum)) => format!("between {minimum} and {maximum}{unit}"),
            (Some(minimum), None) if self.excludes_minimum => format!("more than {minimum}{unit}"),
            (Some(minimum), None) => format!("at least {minimum}{unit}"),
            (None, Some(maximum)) => format!("at most {maximum}{unit}"),
            (None, None) => String::new(),
        };
        match self.multiple_of {
            Some(multiple) => format!("{range}, a multiple of {multiple}"),
            None => range,
        }
    }
}

impl Apply {
    /// When a change takes effect, as the end of a sentence.
    pub fn text(self) -> &'static str {
        match self {
            Self::Live => "in the next HA loop",
            Self::Reload => "with a reload",
            Self::Restart => "with a restart of Patroni",
            Self::RestartPostgresql => "with a restart of PostgreSQL",
            Self::Bootstrap => "when a cluster or replica is created",
        }
    }
}

impl Key {
    /// The releases: `since 4.1.0`; `3.3.4 to 3.3.11, since 4.0.3`; empty: all.
    pub fn releases_text(&self) -> String {
        if self.is_in_all() { String::new() } else { releases_text(self.releases) }
    }

    /// The releases that read its variable, in the same form.
    pub fn variable_releases_text(&self) -> String {
        releases_text(self.environment_releases.unwrap_or(self.releases))
    }
}

/// A set of releases: `since 4.1.0`; `3.3.4 to 3.3.11, since 4.0.3`.
pub fn releases_text(releases: Releases) -> String {
    let before =
        |until: PatroniVersion| KNOWN_RELEASES.iter().rfind(|release| **release < until).copied().unwrap_or(until);
    let ranges = releases.iter().map(|(from, until)| match until {
        Some(until) if *from == OLDEST_COVERED => format!("until {}", before(*until)),
        Some(until) => format!("{from} to {}", before(*until)),
        None => format!("since {from}"),
    });
    ranges.collect::<Vec<_>>().join(", ")
}
