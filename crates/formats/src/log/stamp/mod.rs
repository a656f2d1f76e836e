//! When a line was written.

mod notation;
mod zone;

use std::fmt;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use patrolint_model::time::offset_text;

/// Microseconds in a second.
pub const SECOND: i64 = 1_000_000;

/// Microseconds in a day.
pub const DAY: i64 = 86_400 * SECOND;

/// Stands for a year that is not written. It has a 29 February.
const NO_YEAR: i16 = 4;

/// A time in a log: that of the writer's clock, and its time zone if that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// What the clock showed, in microseconds since it showed 1970.
    local_micros: i64,
    /// The time zone, in seconds east of UTC.
    offset_seconds: Option<i32>,
    date: DateForm,
    has_fraction: bool,
}

/// How much of the date is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateForm {
    /// The date has a year, and its order is certain.
    Full,
    /// `19/05/2026`, which shows how to read the other dates of the file.
    DayFirst,
    /// `05/19/2026`
    MonthFirst,
    /// `05/06/2026`, read with the day first or the month first.
    Ambiguous {
        /// Whether the first number was read as the day.
        is_day_first: bool,
    },
    /// The date has no year, as in syslog.
    NoYear,
    /// The line has only a time of day.
    NoDate,
}

impl Stamp {
    /// Reads the time that a text begins with, and returns how long it is.
    pub fn read(text: &str) -> Option<(Self, usize)> {
        notation::read(text)
    }

    /// Reads seconds, milliseconds, microseconds or nanoseconds since 1970.
    pub fn read_epoch(text: &str) -> Option<(Self, usize)> {
        notation::read_epoch(text)
    }

    /// This reading of a clock, with a whole date.
    pub fn of_clock(civil: DateTime, offset: Option<Offset>) -> Self {
        let local_micros = civil.duration_since(DateTime::constant(1970, 1, 1, 0, 0, 0, 0)).as_micros() as i64;
        let has_fraction = civil.subsec_nanosecond() != 0;
        Self { local_micros, offset_seconds: offset.map(Offset::seconds), date: DateForm::Full, has_fraction }
    }

    /// Seconds since 1970; a time without a zone counts as one in UTC.
    pub fn seconds(self) -> f64 {
        self.micros() as f64 / 1e6
    }

    /// The time on the writer's clock so many seconds before; `None`: the year is not known.
    pub fn before(self, seconds: i64) -> Option<String> {
        self.has_year().then(|| self.shifted(seconds.saturating_mul(-SECOND)).to_string())
    }

    /// The time as ISO 8601, to the millisecond, with the zone if it is known. A year that is not known is 0000.
    pub fn iso(self) -> String {
        let zone = match self.offset_seconds {
            Some(0) => "Z".to_owned(),
            Some(seconds) => offset_text(seconds),
            None => String::new(),
        };
        let form = if self.has_year() { "%FT%T%.3f" } else { "0000-%m-%dT%T%.3f" };
        format!("{}{zone}", self.civil().strftime(form))
    }

    /// The same as [`Stamp::seconds`], in microseconds.
    pub fn micros(self) -> i64 {
        self.local_micros - i64::from(self.offset_seconds.unwrap_or(0)) * SECOND
    }

    /// Microseconds since 1970 on the clock of the log, without its offset.
    pub fn local_micros(self) -> i64 {
        self.local_micros
    }

    /// The offset from UTC, if the log states it or it was inferred.
    pub fn offset_seconds(self) -> Option<i32> {
        self.offset_seconds
    }

    /// How the date was written.
    pub fn date_form(self) -> DateForm {
        self.date
    }

    /// Whether the year is known.
    pub fn has_year(self) -> bool {
        !matches!(self.date, DateForm::NoYear | DateForm::NoDate)
    }

    /// Whether it is more exact than a second.
    pub fn has_fraction(self) -> bool {
        self.has_fraction
    }

    /// Another time on the same clock, in microseconds since 1970.
    pub fn moved_to(self, micros: i64) -> Self {
        self.shifted(micros - self.micros())
    }

    /// The stamp so many microseconds later.
    pub fn shifted(self, micros: i64) -> Self {
        Self { local_micros: self.local_micros.saturating_add(micros), ..self }
    }

    /// The same reading of the clock, taken to be in this zone.
    pub fn with_offset(self, offset_seconds: Option<i32>) -> Self {
        Self { offset_seconds, ..self }
    }

    /// Fills in the year or the date that is not written, so that it is as near to `other` as it can be.
    pub fn dated_near(self, other: Self) -> Self {
        let date = if other.has_year() { DateForm::Full } else { other.date };
        match self.date {
            DateForm::NoDate => {
                let days = (other.local_micros - self.local_micros + DAY / 2).div_euclid(DAY);
                Self { date, ..self.shifted(days * DAY) }
            }
            DateForm::NoYear if other.date != DateForm::NoDate => {
                let (own, year) = (self.civil(), other.civil().year());
                let in_year = |year: i16| self.on(year, own.month(), own.day());
                let nearest =
                    (year - 1..=year + 1).map(in_year).min_by_key(|it| it.local_micros.abs_diff(other.local_micros));
                Self { date, ..nearest.unwrap_or(self) }
            }
            _ => self,
        }
    }

    /// Reads an ambiguous date in this order.
    pub fn read_day_first(self, is_day_first: bool) -> Self {
        if self.date != (DateForm::Ambiguous { is_day_first: !is_day_first }) {
            return self;
        }
        let civil = self.civil();
        Self { date: DateForm::Ambiguous { is_day_first }, ..self.on(civil.year(), civil.day(), civil.month()) }
    }

    /// Date and time of the writer's clock.
    pub fn civil(self) -> DateTime {
        Offset::UTC.to_datetime(Timestamp::from_microsecond(self.local_micros).unwrap_or(Timestamp::UNIX_EPOCH))
    }

    fn on(self, year: i16, month: i8, day: i8) -> Self {
        let days = days_since_1970(year.into(), month.into(), day.into());
        Self { local_micros: days * DAY + self.local_micros.rem_euclid(DAY), ..self }
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let form = match self.date {
            DateForm::NoDate => "%T",
            DateForm::NoYear => "%b %e %T",
            _ => "%F %T",
        };
        write!(formatter, "{}", self.civil().strftime(form))
    }
}

/// Every line needs this, and a calendar library checks more than is needed here. Years are counted from March.
fn days_since_1970(year: i64, month: i64, day: i64) -> i64 {
    let (year, month) = if month <= 2 { (year - 1, month + 9) } else { (year, month - 3) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + (153 * month + 2) / 5 + day - 719_469
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamp(text: &str) -> Stamp {
        Stamp::read(text).unwrap_or_else(|| panic!("{text} is a time")).0
    }

    #[test]
    fn reads_times() {
        for (text, expect) in [
            ("2026-11-23 02:59:11,597", "2026-11-23T02:59:11.597"),
            ("2026-11-23T02:59:11Z", "2026-11-23T02:59:11.000Z"),
            ("2026-11-23T02:59:11.123456789+01:00", "2026-11-23T02:59:11.123+01:00"),
            ("2026-11-23 02:59:11 -0330", "2026-11-23T02:59:11.000-03:30"),
            ("2026-11-23 02:59:11.5 -03", "2026-11-23T02:59:11.500-03:00"),
            ("2026-11-23 02:59:11.5 UTC", "2026-11-23T02:59:11.500Z"),
            ("2026-11-23 02:59:11.5 CET", "2026-11-23T02:59:11.500+01:00"),
            ("2026-11-23 02:59:11.5 CST", "2026-11-23T02:59:11.500"),
            ("2026/11/23 02:59:11", "2026-11-23T02:59:11.000"),
            ("20261123T025911", "2026-11-23T02:59:11.000"),
            ("23.11.2026 02:59:11", "2026-11-23T02:59:11.000"),
            ("11/23/2026 02:59:11 PM", "2026-11-23T14:59:11.000"),
            ("11/23/26 12:59:11 AM", "2026-11-23T00:59:11.000"),
            ("23/Nov/2026:02:59:11 +0000", "2026-11-23T02:59:11.000Z"),
            ("Mon Nov 23 02:59:11 2026", "2026-11-23T02:59:11.000"),
            ("Mon Nov 23 02:59:11 UTC 2026", "2026-11-23T02:59:11.000Z"),
            ("Mon, 23 November 2026 02:59:11", "2026-11-23T02:59:11.000"),
            ("Mon 2026-11-23 02:59:11 JST", "2026-11-23T02:59:11.000+09:00"),
            ("Nov  3 02:59:11", "0000-11-03T02:59:11.000"),
            ("мая 19 02:59:11", "0000-05-19T02:59:11.000"),
            ("déc. 19 02:59:11", "0000-12-19T02:59:11.000"),
            ("5月 19 02:59:11", "0000-05-19T02:59:11.000"),
            ("Nov 3, 2026 @ 02:59:11.597", "2026-11-03T02:59:11.597"),
            ("2024-02-29 2:59", "2024-02-29T02:59:00.000"),
        ] {
            let line = format!("{text} INFO x");
            let (stamp, length) = Stamp::read(&line).unwrap_or_else(|| panic!("{text} is a time"));
            assert_eq!((stamp.iso().as_str(), &line[length..]), (expect, " INFO x"));
        }
        for text in ["", "2026-11-23", "2026-13-23 02:59:11", "Now 23 02:59:11", "4.0.6", "123456789012345678901", "é"]
        {
            assert!(Stamp::read(text).is_none(), "{text}");
        }
        assert_eq!(
            Stamp::read_epoch("1795402751.597 x").map(|it| it.0.iso()).as_deref(),
            Some("2026-11-23T02:59:11.597Z")
        );
    }

    #[test]
    fn missing_parts_come_from_the_nearest_time() {
        assert_eq!(
            stamp("Jan  1 00:00:01").dated_near(stamp("2026-12-31 23:59:59")).to_string(),
            "2027-01-01 00:00:01"
        );
        assert_eq!(
            stamp("Dec 31 23:59:59").dated_near(stamp("2027-01-01 00:00:01")).to_string(),
            "2026-12-31 23:59:59"
        );
        assert_eq!(stamp("00:00:01").dated_near(stamp("2026-12-31 23:59:59")).to_string(), "2027-01-01 00:00:01");
        assert_eq!(stamp("05/06/2026 10:00:00").read_day_first(true).to_string(), "2026-06-05 10:00:00");
        assert_eq!(stamp("2026-11-23 00:01:11,597").before(120).as_deref(), Some("2026-11-22 23:59:11"));
        assert_eq!(stamp("Nov  3 02:59:11").before(120), None);
    }
}
