//! Dates and times as people type or paste them. What can mean two moments is refused.
//!
//! jiff reads the date and the time of day, and has the rules of the zones. Patroni reads a time differently; see [`crate::time`].

mod zone;

use std::str::FromStr;
use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::fmt::strtime;
use jiff::tz::Offset;
use regex::Regex;

use crate::syntax::pattern::compiled;
use crate::time::offset_text;

/// The orders in which the parts of a date are written.
const DATE_LAYOUTS: [&str; 10] = [
    "%Y %m %d", "%Y%m%d", "%d %m %Y", "%m %d %Y", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%B %d %Y", "%Y %b %d",
    "%Y %B %d",
];

const CLOCK_LAYOUTS: [&str; 7] = ["%H:%M:%S%.f", "%H:%M", "T%H%M%S%.f", "T%H%M", "%I:%M:%S%.f %p", "%I:%M %p", "%I %p"];

/// A date with a time of day, which is midnight if none is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TypedTime {
    /// What the clock showed.
    pub civil: DateTime,
    /// The offset of the zone at that time; `None`: no zone is written.
    pub offset: Option<Offset>,
}

/// Why a text does not name exactly one time. The user is to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TypedTimeError {
    /// It has no whole date, or words that belong to no time.
    #[error("expected a time such as '2026-02-28 17:00:00+01'")]
    Unreadable,
    /// The numbers give both of these dates.
    #[error("the day and the month can be in either order; write the date as {0} or {1}")]
    AmbiguousDate(Date, Date),
    /// Any of its three numbers can be the year.
    #[error("the year needs four digits; write the date like 2026-02-28")]
    ShortYear,
    /// Such as 30 February.
    #[error("there is no such date; write it as year, month and day, like 2026-02-28")]
    NoSuchDate,
    /// Such as 25:00.
    #[error("there is no such time of day; write it like 17:00:00")]
    NoSuchTimeOfDay,
    /// The weekday is not that of this date.
    #[error("{0} is a {day}; correct the date or the weekday", day = .0.strftime("%A"))]
    WrongWeekday(Date),
    /// A moment is needed, and only this local time is written.
    #[error("the time zone is missing; write it like '{time} UTC', '{time}+01' or '{time} Europe/Berlin'", time = written(.0))]
    NoZone(DateTime),
    /// What follows this local time is no zone.
    #[error("the time zone is not known; write it like '{time}+01' or '{time} Europe/Berlin'", time = written(.0))]
    UnknownZone(DateTime),
    /// The name of the zone has several meanings.
    #[error("{name} stands for several time zones; write an offset or a place, like '{} {place}'", written(.civil))]
    AmbiguousZone {
        /// As it is usually written.
        name: &'static str,
        /// The name of one of these zones.
        place: &'static str,
        /// The local time.
        civil: DateTime,
    },
    /// People write CET all year, and then mean the clock on the wall.
    #[error(
        "{name} is standard time, but {place} had summer time on that day; write '{time} {place}' for its local time, or '{time}{}' for {name}",
        offset_text(.standard.seconds()),
        time = written(.civil)
    )]
    OutOfSeason {
        /// The abbreviation of the standard time.
        name: &'static str,
        /// A zone that uses it in winter.
        place: &'static str,
        /// What the abbreviation stands for.
        standard: Offset,
        /// The local time.
        civil: DateTime,
    },
    /// Two zones are written, with these offsets.
    #[error("it names two time zones, {} and {}; leave out one", offset_text(.0.seconds()), offset_text(.1.seconds()))]
    TwoZones(Offset, Offset),
    /// The clocks skipped this local time, from the first offset to the second.
    #[error(
        "that zone has no such time, because its clocks went forward; write '{time}{}' or '{time}{}'",
        offset_text(.1.seconds()),
        offset_text(.2.seconds()),
        time = written(.0)
    )]
    Skipped(DateTime, Offset, Offset),
    /// The clocks showed this local time with both offsets.
    #[error(
        "that zone has this time twice, because its clocks went back; write '{time}{}' for the first, or '{time}{}' for the second",
        offset_text(.1.seconds()),
        offset_text(.2.seconds()),
        time = written(.0)
    )]
    Repeated(DateTime, Offset, Offset),
}

/// Reads a time that must have a zone.
///
/// # Errors
///
/// The text does not name exactly one moment.
pub fn moment(text: &str) -> Result<Timestamp, TypedTimeError> {
    let TypedTime { civil, offset } = text.parse()?;
    offset.ok_or(TypedTimeError::NoZone(civil))?.to_timestamp(civil).map_err(|_| TypedTimeError::NoSuchDate)
}

/// Reads a time with its zone that a program has written, in seconds since 1970.
pub fn recorded_seconds(text: &str) -> Option<f64> {
    // Nearly all are in RFC 3339, which needs no pattern to be compiled.
    let time = text.parse::<Timestamp>().ok().or_else(|| moment(text).ok())?;
    Some(time.as_duration().as_secs_f64())
}

/// Reads a date without a time of day.
///
/// # Errors
///
/// The text does not name exactly one day.
pub fn date(text: &str) -> Result<Date, TypedTimeError> {
    let mut parts: Vec<&str> = text.split([' ', ',', '.', '/', '-']).filter(|part| !part.is_empty()).collect();
    let named_day = parts.first().copied().and_then(weekday);
    parts.drain(..usize::from(named_day.is_some()));
    for part in &mut parts {
        *part = without_ordinal(part);
    }
    let date = date_of_parts(&parts)?;
    if named_day.is_some_and(|day| day != date.weekday()) {
        return Err(TypedTimeError::WrongWeekday(date));
    }
    Ok(date)
}

impl FromStr for TypedTime {
    type Err = TypedTimeError;

    /// The date, the time of day and the zone can be in any order: `date` puts the year last.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const MAX_BYTES: usize = 200;
        if MAX_BYTES < text.len() || text.contains(|letter: char| letter.is_control() && !letter.is_whitespace()) {
            return Err(TypedTimeError::Unreadable);
        }
        // Browsers and mail programs add the name of the zone in parentheses, in the user's language.
        let (text, comment) = text.trim().strip_suffix(')').and_then(|it| it.rsplit_once('(')).unwrap_or((text, ""));
        let (before, clock, after) = split_at_clock(text);
        let words = [before, after].into_iter().flat_map(words);
        let (date_words, mut zone_words): (Vec<&str>, Vec<&str>) = words.partition(|word| is_of_date(word));
        let civil = date(&date_words.join(" "))?.to_datetime(time_of_day(clock)?);
        if zone_words.is_empty() {
            zone_words.extend(comment.split_whitespace());
        }
        Ok(Self { civil, offset: zone::offset(&zone_words, civil)? })
    }
}

/// What stands before the time of day, that time, and what follows it.
fn split_at_clock(text: &str) -> (&str, &str, &str) {
    static CLOCK: LazyLock<Regex> = LazyLock::new(|| {
        compiled(
            r"(?x-u)
            (?: ^ | [\s,@] | [0-9][Tt:_-] )
            ( [0-9]{1,2} : [0-9]{2} (?: :[0-9]{2} (?: [.,][0-9]+ )? )? (?: \s*[AaPp][Mm]\b )? | [0-9]{1,2} \s*[AaPp][Mm]\b )
            | [0-9] ( T [0-9]{4} (?: [0-9]{2} (?: [.,][0-9]+ )? )? )",
        )
    });
    let Some(clock) = CLOCK.captures(text).and_then(|groups| groups.get(1).or(groups.get(2))) else {
        return (text, "", "");
    };
    let before = text[..clock.start()].trim_end_matches(['T', 't', ':', '_', '-']);
    (before, clock.as_str(), &text[clock.end()..])
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| letter.is_whitespace() || ",[]@".contains(letter));
    words.filter(|word| !["", "at", "-"].contains(word))
}

/// Whether a word begins with a digit, a month or a weekday. All others belong to the zone.
fn is_of_date(word: &str) -> bool {
    let name = word.split(|letter: char| !letter.is_alphabetic()).next().unwrap_or_default();
    let is_month = || ["%b", "%B"].iter().any(|layout| strtime::parse(layout, name).is_ok());
    word.starts_with(|first: char| first.is_ascii_digit()) || is_month() || weekday(name).is_some()
}

fn weekday(name: &str) -> Option<Weekday> {
    ["%a", "%A"].iter().find_map(|layout| strtime::parse(layout, name).ok()?.weekday())
}

/// `22` of `22nd`.
fn without_ordinal(part: &str) -> &str {
    let number = ["st", "nd", "rd", "th"].iter().find_map(|suffix| part.strip_suffix(suffix));
    number.filter(|number| number.parse::<u8>().is_ok()).unwrap_or(part)
}

/// The one date that the parts give in any of the usual orders.
fn date_of_parts(parts: &[&str]) -> Result<Date, TypedTimeError> {
    let is_number = |part: &&str| part.bytes().all(|byte| byte.is_ascii_digit());
    let has_year = parts.iter().copied().filter(is_number).any(|number| matches!(number.len(), 4 | 8));
    match parts {
        [_, _, _] if !has_year => return Err(TypedTimeError::ShortYear),
        [_, _, _] => {}
        [compact] if compact.len() == 8 && has_year => {}
        _ => return Err(TypedTimeError::Unreadable),
    }
    let text = parts.join(" ");
    let fitting = DATE_LAYOUTS.iter().filter(|layout| layout.split(' ').count() == parts.len());
    let readings = fitting.filter_map(|layout| strtime::parse(layout, &text).ok()?.to_date().ok());
    // `%Y` also takes a number of two digits.
    let mut dates: Vec<Date> = readings.filter(|date| 1000 <= date.year()).collect();
    dates.dedup();
    match *dates {
        [date] => Ok(date),
        [one, other, ..] => Err(TypedTimeError::AmbiguousDate(one, other)),
        [] => Err(TypedTimeError::NoSuchDate),
    }
}

fn time_of_day(clock: &str) -> Result<Time, TypedTimeError> {
    if clock.is_empty() {
        return Ok(Time::midnight());
    }
    // Python's logs have a comma before the fraction.
    let clock = clock.replace(',', ".");
    let time = CLOCK_LAYOUTS.iter().find_map(|layout| strtime::parse(layout, &clock).ok()?.to_time().ok());
    time.ok_or(TypedTimeError::NoSuchTimeOfDay)
}

fn written(civil: &DateTime) -> String {
    civil.strftime("%F %T%.f").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_notations_give_the_moment_that_is_meant() {
        for text in [
            "2026-11-22T11:00:00Z",
            "2026-11-22t11:00z",
            "20261122T120000+0100",
            "2026-11-22 12:00:00+01",
            "2026-11-22 12:00:00.000 +01:00",
            "2026-11-22 12:00:00,000 CET",
            "2026-11-22 12:00 cet",
            "2026-11-22 12:00 (CET)",
            "2026-11-22 12:00:00 GMT+1",
            "2026-11-22 12:00:00 UTC +1",
            "2026-11-22 12:00:00 UTC+01:00",
            "2026-11-22 16:30:00 GMT+5:30",
            "2026-11-22 16:30:00 +0530 IST",
            "2026-11-22 06:00:00 UTC\u{2212}5",
            "2026-11-22 06:00:00-05",
            "2026-11-22 07:30-03:30",
            "2026-11-22 12:00:00 +0100 CET",
            "2026-11-22 12:00:00 Europe/Berlin",
            "2026-11-22 06:00:00 america/new_york",
            "2026-11-22T12:00:00+01:00[Europe/Berlin]",
            "2026-11-22 12:00:00 GMT+1 (11:00:00 UTC)",
            "Sun Nov 22 2026 12:00:00 GMT+0100 (Central European Standard Time)",
            "Sun, 22 Nov 2026 12:00:00 +0100",
            "Sun, 22 Nov 2026 11:00:00 GMT",
            "Sun Nov 22 12:00:00 CET 2026",
            "Sun Nov 22 06:00:00 AM EST 2026",
            "Sun 22 Nov 2026 12:00:00 PM CET",
            "Sun 2026-11-22 12:00:00 CET",
            "Sunday, November 22nd, 2026 at 8pm JST",
            "22/Nov/2026:12:00:00 +0100",
            "22.11.2026 12:00:00.00 CET",
            "11/22/2026 12:00:00 CET",
            "12:00 CET, 22 November 2026",
        ] {
            assert_eq!(moment(text).map(|it| it.to_string()), Ok("2026-11-22T11:00:00Z".to_owned()), "{text}");
        }
        let check = |text, expected: &str| assert_eq!(moment(text).map(|it| it.to_string()), Ok(expected.to_owned()));
        check("2026-11-22 12:00:00.123456+01", "2026-11-22T11:00:00.123456Z");
        check("2026-07-01 12:00 Europe/Berlin", "2026-07-01T10:00:00Z");
        check("2026-10-25 02:30 CEST", "2026-10-25T00:30:00Z");
        check("2026-10-25 02:30 CET", "2026-10-25T01:30:00Z");
        check("2026-10-25T02:30+01:00[Europe/Berlin]", "2026-10-25T01:30:00Z");
        check("03.03.2026 12:00 UTC", "2026-03-03T12:00:00Z");
        check("1 August 2026 12:00 AM UTC", "2026-08-01T00:00:00Z");
    }

    #[test]
    fn what_is_unclear_is_refused_with_its_reason() {
        for (text, reason) in [
            ("03.02.2026 12:00 UTC", "as 2026-02-03 or 2026-03-02"),
            ("03/02/2026 12:00 UTC", "as 2026-02-03 or 2026-03-02"),
            ("22.11.26 12:00 UTC", "four digits"),
            ("2026-02-30 12:00 UTC", "no such date"),
            ("2026-13-01 12:00 UTC", "no such date"),
            ("2026-11-22 25:00 UTC", "no such time of day"),
            ("Mon, 22 Nov 2026 12:00:00 +0100", "is a Sunday"),
            ("2026-11-22 12:00", "zone is missing"),
            ("2026-11-22", "zone is missing"),
            ("2026-11-22 12:00 IST", "IST stands for several"),
            ("2026-11-22 12:00 CST", "CST stands for several"),
            ("2026-11-22 12:00 Etc/GMT+1", "Etc/GMT"),
            ("2026-11-22 12:00 Europe/Berln", "not known"),
            ("2026-11-22 12:00 CET+1", "not known"),
            ("2026-11-22 12:00 +25", "not known"),
            ("2026-11-22 12:00 +01 yesterday", "not known"),
            ("2026-11-22 12:00 +0200 CET", "two time zones"),
            ("2026-07-01 12:00 CET", "had summer time"),
            ("2026-03-29 02:30 Europe/Berlin", "went forward"),
            ("2026-10-25 02:30 Europe/Berlin", "'2026-10-25 02:30:00+02:00' for the first"),
            ("2026-11-22 12:00 UTC - 1", "expected a time"),
            ("Nov 22 12:00 UTC", "expected a time"),
            ("12:00 UTC", "expected a time"),
            ("yesterday", "expected a time"),
            ("", "expected a time"),
        ] {
            let error = moment(text).expect_err(text).to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
