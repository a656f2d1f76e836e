//! Points in time as Patroni reads them from text, and as patrolint writes them. All other times are read by [`crate::typed_time`].

use jiff::Timestamp;
use jiff::civil::date;

use crate::syntax::dateutil;

/// The parts of a time that a text contains.
#[derive(Clone, Debug, PartialEq)]
pub enum ParsedTime {
    /// A point in time.
    Zoned {
        /// Seconds since 1970.
        seconds: f64,
        /// As Python's `datetime.isoformat()` writes it.
        iso: String,
    },
    /// A date and time with an offset of a day or more, which Python can neither compare nor print.
    BadOffset,
    /// A date and time without a time zone, as Python's `datetime.isoformat()` writes it.
    Naive(String),
    /// The text is not a time.
    Invalid,
}

/// Reads a point in time as Patroni does, with `dateutil.parser.parse`; a text without a whole date counts as invalid here.
pub fn parse_time(text: &str) -> ParsedTime {
    parsed(dateutil::parse(text, None))
}

/// Reads a point in time at the time `now`, in seconds since 1970, whose day in UTC stands in for what is missing of the date.
pub fn parse_time_at(text: &str, now: f64) -> ParsedTime {
    let today = Timestamp::from_second(now as i64).ok().map(|now| jiff::tz::Offset::UTC.to_datetime(now).date());
    parsed(dateutil::parse(text, today))
}

fn parsed(moment: Option<dateutil::Moment>) -> ParsedTime {
    let Some(dateutil::Moment { civil, offset_seconds }) = moment else { return ParsedTime::Invalid };
    let written = civil.strftime(if civil.subsec_nanosecond() == 0 { "%FT%T" } else { "%FT%T%.6f" });
    let Some(offset) = offset_seconds else { return ParsedTime::Naive(written.to_string()) };
    if 86_400 <= offset.abs() {
        return ParsedTime::BadOffset;
    }
    let (sign, minutes) = if offset < 0 { ('-', -offset / 60) } else { ('+', offset / 60) };
    ParsedTime::Zoned {
        seconds: civil.duration_since(date(1970, 1, 1).to_datetime(jiff::civil::Time::midnight())).as_secs_f64()
            - offset as f64,
        iso: format!("{written}{sign}{:02}:{:02}", minutes / 60, minutes % 60),
    }
}

/// The point in time as ISO 8601 in UTC, to the second.
pub fn format_time(seconds: f64) -> String {
    match Timestamp::from_second(seconds as i64) {
        Ok(timestamp) => timestamp.to_string(),
        Err(_) => format!("{seconds} s since 1970"),
    }
}

/// A length of time in its largest useful unit: `23 s`, `3 min`, `2 h`, `5 days`.
pub fn human_duration(seconds: f64) -> String {
    const UNITS: [(&str, f64); 3] = [("days", 86_400.0), ("h", 3600.0), ("min", 60.0)];
    let (unit, length) = UNITS.into_iter().find(|(_, length)| 2.0 * length <= seconds.abs()).unwrap_or(("s", 1.0));
    format!("{} {unit}", (seconds / length).round() + 0.0)
}

/// `+02:00`
pub fn offset_text(seconds: i32) -> String {
    let (sign, minutes) = (if seconds < 0 { '-' } else { '+' }, seconds.abs() / 60);
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

/// The abbreviations of the time zone database that have one meaning. CST, IST and PST have several, so their offsets are inferred.
pub fn abbreviation_minutes(name: &str) -> Option<i32> {
    Some(match name {
        "UTC" | "GMT" | "WET" => 0,
        "CET" | "MET" | "WEST" | "BST" | "WAT" => 60,
        "CEST" | "MEST" | "EET" | "SAST" | "CAT" => 120,
        "EEST" | "MSK" | "EAT" | "IDT" => 180,
        "PKT" => 300,
        "WIB" => 420,
        "HKT" | "AWST" | "WITA" | "SGT" => 480,
        "JST" | "KST" | "WIT" => 540,
        "ACST" => 570,
        "AEST" => 600,
        "ACDT" => 630,
        "AEDT" => 660,
        "NZST" => 720,
        "NZDT" => 780,
        "NDT" => -150,
        "ADT" | "BRT" => -180,
        "NST" => -210,
        "EDT" | "AST" => -240,
        "EST" | "CDT" => -300,
        "MDT" => -360,
        "MST" | "PDT" => -420,
        "AKDT" => -480,
        "AKST" => -540,
        "HST" => -600,
        _ => return None,
    })
}

/// A time in microseconds since 1970, as PostgreSQL's parameters take it.
pub fn postgres_time(microseconds: i64) -> String {
    Timestamp::from_microsecond(microseconds).unwrap_or_default().strftime("%F %T%.f+00").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_times() {
        let check = |text: &str, expected: ParsedTime| assert_eq!(parse_time(text), expected, "{text}");
        let zoned = |seconds: f64, iso: &str| ParsedTime::Zoned { seconds, iso: iso.to_owned() };
        let naive = |iso: &str| ParsedTime::Naive(iso.to_owned());
        check("2026-01-01T00:00:00+00:00", zoned(1_767_225_600.0, "2026-01-01T00:00:00+00:00"));
        check("2026-01-01 00:00:00+00:00", zoned(1_767_225_600.0, "2026-01-01T00:00:00+00:00"));
        check("2026-01-01T02:00+02", zoned(1_767_225_600.0, "2026-01-01T02:00:00+02:00"));
        check("2026-01-01T02:00:00.5+0200", zoned(1_767_225_600.5, "2026-01-01T02:00:00.500000+02:00"));
        check("2025-12-31T20:30:00-03:30", zoned(1_767_225_600.0, "2025-12-31T20:30:00-03:30"));
        check("2026-01-01T00:00:00Z", zoned(1_767_225_600.0, "2026-01-01T00:00:00+00:00"));
        check("2026-01-01T00:00:00", naive("2026-01-01T00:00:00"));
        check("2026-01-01T00:00", naive("2026-01-01T00:00:00"));
        check("tomorrow-ish", ParsedTime::Invalid);
        check("now", ParsedTime::Invalid);
        check("", ParsedTime::Invalid);
    }
}
