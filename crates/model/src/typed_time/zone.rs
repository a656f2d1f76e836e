//! Time zones as people write them: an offset, an abbreviation, or a place of the time zone database.

use std::sync::LazyLock;

use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZoneDatabase};
use regex::Regex;

use crate::syntax::pattern::compiled;
use crate::time::abbreviation_minutes;
use crate::typed_time::TypedTimeError;

/// Abbreviations that are in use for several zones, with one of them.
const AMBIGUOUS: [(&str, &str); 5] = [
    ("AST", "America/Halifax"),
    ("CDT", "America/Chicago"),
    ("CST", "America/Chicago"),
    ("IST", "Asia/Kolkata"),
    ("PST", "America/Los_Angeles"),
];

/// Abbreviations of a standard time, with a place that has summer time.
const STANDARD_TIMES: [(&str, &str); 11] = [
    ("ACST", "Australia/Adelaide"),
    ("AEST", "Australia/Sydney"),
    ("AKST", "America/Anchorage"),
    ("CET", "Europe/Berlin"),
    ("EET", "Europe/Helsinki"),
    ("EST", "America/New_York"),
    ("MET", "Europe/Berlin"),
    ("MST", "America/Denver"),
    ("NST", "America/St_Johns"),
    ("NZST", "Pacific/Auckland"),
    ("WET", "Europe/Lisbon"),
];

/// The offset that these words give a local time; `None`: there are no words.
pub(super) fn offset(words: &[&str], civil: DateTime) -> Result<Option<Offset>, TypedTimeError> {
    match words {
        [] => Ok(None),
        [word] => offset_of_word(word, civil).map(Some),
        // `UTC +1`
        [first, second] if let Some(offset) = numeric(&format!("{first}{second}")) => Ok(Some(offset)),
        // Go and RFC 9557 write the name behind the offset.
        [first, name] if let Some(offset) = numeric(first) => confirmed(offset, name, civil).map(Some),
        _ => Err(TypedTimeError::UnknownZone(civil)),
    }
}

/// The offset, unless the name beside it says something else. It settles what the name alone leaves open.
fn confirmed(offset: Offset, name: &str, civil: DateTime) -> Result<Offset, TypedTimeError> {
    match offset_of_word(name, civil) {
        Ok(named) if named != offset => Err(TypedTimeError::TwoZones(offset, named)),
        Err(unknown @ TypedTimeError::UnknownZone(_)) => Err(unknown),
        _ => Ok(offset),
    }
}

fn offset_of_word(word: &str, civil: DateTime) -> Result<Offset, TypedTimeError> {
    if let Some(offset) = numeric(word) {
        return Ok(offset);
    }
    let capitals = word.to_ascii_uppercase();
    if let Some((name, place)) = AMBIGUOUS.into_iter().find(|(name, _)| *name == capitals) {
        return Err(TypedTimeError::AmbiguousZone { name, place, civil });
    }
    // The database has these names with the opposite sign: Etc/GMT+1 is one hour west.
    if capitals.starts_with("ETC/GMT+") || capitals.starts_with("ETC/GMT-") {
        return Err(TypedTimeError::AmbiguousZone { name: "Etc/GMT with a sign", place: "Europe/Berlin", civil });
    }
    if let Some(offset) = abbreviation_minutes(&capitals).and_then(|it| Offset::from_seconds(it * 60).ok()) {
        return in_season(&capitals, offset, civil);
    }
    match offset_at(word, civil).ok_or(TypedTimeError::UnknownZone(civil))? {
        AmbiguousOffset::Unambiguous { offset } => Ok(offset),
        AmbiguousOffset::Gap { before, after } => Err(TypedTimeError::Skipped(civil, before, after)),
        AmbiguousOffset::Fold { before, after } => Err(TypedTimeError::Repeated(civil, before, after)),
    }
}

/// Refuses a standard time on a day with summer time, because taking it literally can be one hour late.
fn in_season(abbreviation: &str, standard: Offset, civil: DateTime) -> Result<Offset, TypedTimeError> {
    let Some((name, place)) = STANDARD_TIMES.into_iter().find(|(name, _)| *name == abbreviation) else {
        return Ok(standard);
    };
    match offset_at(place, civil) {
        Some(AmbiguousOffset::Unambiguous { offset }) if offset != standard => {
            Err(TypedTimeError::OutOfSeason { name, place, standard, civil })
        }
        _ => Ok(standard),
    }
}

/// The database is the one in the program, so the answer is the same on every host.
fn offset_at(place: &str, civil: DateTime) -> Option<AmbiguousOffset> {
    let zone = TimeZoneDatabase::bundled().get(place).ok().filter(|zone| !zone.is_unknown())?;
    Some(zone.to_ambiguous_timestamp(civil).offset())
}

/// `Z`, `+01`, `-0330` or `GMT+5:30`. A plus means east, unlike in POSIX and dateutil.
fn numeric(word: &str) -> Option<Offset> {
    static OFFSET: LazyLock<Regex> =
        LazyLock::new(|| compiled(r"^(?i-u:GMT|UTC?)?([-+\x{2212}])([0-9]{1,2}?)(?::?(00|15|30|45))?$"));
    const MAX_HOURS: i32 = 14;
    if word.eq_ignore_ascii_case("Z") || word.eq_ignore_ascii_case("UT") {
        return Some(Offset::UTC);
    }
    let groups = OFFSET.captures(word)?;
    let hours: i32 = groups[2].parse().ok().filter(|hours| *hours <= MAX_HOURS)?;
    let minutes: i32 = groups.get(3).map_or("0", |it| it.as_str()).parse().ok()?;
    let sign = if &groups[1] == "+" { 1 } else { -1 };
    Offset::from_seconds(sign * (hours * 60 + minutes) * 60).ok()
}
