//! The ways to write a date and a time of day: any order of numbers and month names, in the usual locales.

use crate::log::stamp::{DAY, DateForm, NO_YEAR, SECOND, Stamp, days_since_1970, zone};

/// A date has at most so many numbers and words.
const MAX_DATE_PARTS: usize = 5;

/// How the names of the months begin, in the locales of glibc for Europe's larger languages.
const MONTHS: [&[&str]; 12] = [
    &["jan", "ene", "gen", "sty", "oca", "янв", "січ"],
    &["feb", "fév", "fev", "lut", "şub", "фев", "лют"],
    &["mar", "mär", "mrz", "mrt", "мар", "бер"],
    &["apr", "avr", "abr", "kwi", "nis", "апр", "кві"],
    &["may", "mai", "mag", "maj", "mei", "мая", "май", "тра"],
    &["jun", "juin", "giu", "cze", "haz", "июн", "чер"],
    &["jul", "juil", "lug", "lip", "tem", "июл", "лип"],
    &["aug", "aoû", "ago", "sie", "ağu", "авг", "сер"],
    &["sep", "set", "wrz", "eyl", "сен", "вер"],
    &["oct", "okt", "ott", "out", "paź", "eki", "окт", "жов"],
    &["nov", "lis", "kas", "ноя", "лис"],
    &["dec", "déc", "dez", "dic", "gru", "ara", "дек", "гру"],
];

const ENGLISH_MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// The numbers and the month name that stand before the time of day.
#[derive(Default)]
struct DateParts {
    year: Option<i64>,
    is_year_first: bool,
    month: Option<i64>,
    small: [i64; 3],
    small_count: usize,
    has_slashes: bool,
}

pub(super) fn read(text: &str) -> Option<(Stamp, usize)> {
    usual(text).or_else(|| any(text))
}

/// The default of Patroni and of PostgreSQL: `2026-11-23 02:59:11,597 `.
fn usual(text: &str) -> Option<(Stamp, usize)> {
    const LAYOUT: &[u8; 24] = b"0000-00-00 00:00:00.000 ";
    const LENGTH: usize = LAYOUT.len() - 1;
    let bytes: &[u8; 24] = text.as_bytes().first_chunk()?;
    let mut layout = bytes.map(|byte| if byte.is_ascii_digit() { b'0' } else { byte });
    layout[19] = if layout[19] == b',' { b'.' } else { layout[19] };
    if layout != *LAYOUT {
        return None;
    }
    let digit = |at: usize| i64::from(bytes[at] - b'0');
    let pair = |at: usize| 10 * digit(at) + digit(at + 1);
    let (century, year, month, day) = (pair(0), pair(2), pair(5), pair(8));
    let (hour, minute, second) = (pair(11), pair(14), pair(17));
    let (offset_seconds, zone_length) = match &text.as_bytes()[LENGTH..] {
        [b' ', b'I', b'N', b'F', b'O', b':', ..] => (None, 0),
        [b' ', b'U', b'T', b'C', b' ', ..] => (Some(0), 4),
        _ if meridiem(&text[LENGTH..]).is_some() => return None,
        _ => zone::read(&text[LENGTH..]),
    };
    let is_valid = century == 20 && (1..=12).contains(&month) && (1..=31).contains(&day);
    (is_valid && hour < 24 && minute < 60 && second <= 60).then(|| {
        let seconds = (hour * 60 + minute) * 60 + second;
        let micros = seconds * SECOND + (100 * digit(20) + 10 * digit(21) + digit(22)) * 1000;
        let local_micros = days_since_1970(2000 + year, month, day) * DAY + micros;
        (Stamp { local_micros, offset_seconds, date: DateForm::Full, has_fraction: true }, LENGTH + zone_length)
    })
}

fn any(text: &str) -> Option<(Stamp, usize)> {
    let (mut parts, clock_start) = iso_date(text.as_bytes()).or_else(|| any_date(text))?;
    let has_date = parts.year.is_some() || parts.small_count == 3;
    let (mut time_micros, has_fraction, mut end) = clock(text.as_bytes(), clock_start, has_date)?;
    if let Some(is_afternoon) = meridiem(&text[end..]) {
        time_micros = time_micros % (DAY / 2) + i64::from(is_afternoon) * DAY / 2;
        end += 3;
    }
    let (offset_seconds, length) = zone::read(&text[end..]);
    end += length;
    // ctime puts the year last.
    if parts.year.is_none() && parts.month.is_some() && text[end..].starts_with(" 20") {
        let is_alone = text.as_bytes().get(end + 5).is_none_or(|next| matches!(next, b' ' | b']' | b':'));
        parts.year = number(text.as_bytes(), end + 1, 4).filter(|_| is_alone);
        end += if parts.year.is_some() { 5 } else { 0 };
    }
    let (days, date) = parts.days()?;
    Some((Stamp { local_micros: days * DAY + time_micros, offset_seconds, date, has_fraction }, end))
}

pub(super) fn read_epoch(text: &str) -> Option<(Stamp, usize)> {
    /// From 2014 to 2039.
    const PLAUSIBLE_SECONDS: std::ops::Range<i64> = 1_400_000_000..2_200_000_000;
    let bytes = text.as_bytes();
    let seconds = number(bytes, 0, 10).filter(|seconds| PLAUSIBLE_SECONDS.contains(seconds))?;
    let start = 10 + usize::from(bytes.get(10) == Some(&b'.'));
    let (micros, digits) = fraction(&bytes[start..]);
    (start == 11 || digits.is_multiple_of(3) && digits <= 9).then_some(())?;
    let stamp = Stamp {
        local_micros: seconds * SECOND + micros,
        offset_seconds: Some(0),
        date: DateForm::Full,
        has_fraction: 0 < digits,
    };
    Some((stamp, start + digits))
}

/// `2026-11-23 `, which nearly every line has.
fn iso_date(bytes: &[u8]) -> Option<(DateParts, usize)> {
    let [_, _, _, _, b'-', _, _, b'-', _, _, b' ' | b'T', b'0'..=b'9', ..] = bytes else { return None };
    let (year, small) = (Some(number(bytes, 0, 4)?), [number(bytes, 5, 2)?, number(bytes, 8, 2)?, 0]);
    Some((DateParts { year, is_year_first: true, small, small_count: 2, ..DateParts::default() }, 11))
}

/// Reads up to the time of day, and returns where that begins.
fn any_date(text: &str) -> Option<(DateParts, usize)> {
    let (mut parts, mut at) = (DateParts::default(), 0);
    for _ in 0..=MAX_DATE_PARTS {
        let rest = &text[at..];
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let is_complete =
            parts.small_count + usize::from(parts.year.is_some()) + usize::from(parts.month.is_some()) == 3;
        if 0 < digits && (is_complete || digits <= 2 && rest[digits..].starts_with(':')) {
            return Some((parts, at));
        }
        at += if digits == 0 { parts.add_word(rest)? } else { parts.add_number(rest, digits)? };
        let rest = &text[at..];
        let gap = rest.len()
            - rest.trim_start_matches([' ', '.', '/', '-', ',', '@', '_', ':', '年', '日', '년', '일']).len();
        parts.has_slashes |= rest.starts_with('/');
        at += gap + usize::from(0 < digits && gap == 0 && rest.starts_with('T'));
    }
    None
}

impl DateParts {
    /// Takes a month or a weekday, and returns its length.
    fn add_word(&mut self, text: &str) -> Option<usize> {
        const MAX_LETTERS: usize = 9;
        if let Some(index) =
            ENGLISH_MONTHS.iter().position(|month| text.strip_prefix(month).is_some_and(|it| it.starts_with(' ')))
        {
            self.month.replace(index as i64 + 1).is_none().then_some(())?;
            return Some(3);
        }
        let length =
            text.chars().take(MAX_LETTERS).take_while(|letter| letter.is_alphabetic()).map(char::len_utf8).sum();
        let (word, rest) = text.split_at(length);
        if WEEKDAYS.iter().any(|day| word.starts_with(day)) {
            return Some(length);
        }
        rest.trim_start_matches([' ', '.', '-', '/']).starts_with(|next: char| next.is_ascii_digit()).then_some(())?;
        let word = word.to_lowercase();
        let index = MONTHS.iter().position(|names| names.iter().any(|name| word.starts_with(name)))?;
        self.month.replace(index as i64 + 1).is_none().then_some(length)
    }

    /// Takes a number, and returns its length.
    fn add_number(&mut self, text: &str, digits: usize) -> Option<usize> {
        let bytes = text.as_bytes();
        let is_first = self.small_count == 0 && self.month.is_none();
        match digits {
            1 | 2 if text[digits..].starts_with(['月', '월']) => {
                self.month = number(bytes, 0, digits);
                return Some(digits + '月'.len_utf8());
            }
            1 | 2 => {
                *self.small.get_mut(self.small_count)? = number(bytes, 0, digits)?;
                self.small_count += 1;
            }
            4 if self.year.is_none() => (self.year, self.is_year_first) = (number(bytes, 0, 4), is_first),
            8 | 14 if is_first => {
                (self.year, self.is_year_first) = (number(bytes, 0, 4), true);
                (self.small, self.small_count) = ([number(bytes, 4, 2)?, number(bytes, 6, 2)?, 0], 2);
                return Some(8);
            }
            _ => return None,
        }
        Some(digits)
    }

    /// Days since 1970.
    fn days(&self) -> Option<(i64, DateForm)> {
        let (no_year, [first, second, third]) = (i64::from(NO_YEAR), self.small);
        let ((month, day, form), year) = match (self.year, self.month, self.small_count) {
            (None, None, 0) => ((1, 1, DateForm::NoDate), no_year),
            (None, Some(month), 1) => ((month, first, DateForm::NoYear), no_year),
            (None, Some(month), 2) => ((month, first, DateForm::Full), 2000 + second),
            (Some(year), Some(month), 1) => ((month, first, DateForm::Full), year),
            (Some(year), None, 2) if self.is_year_first => ((first, second, DateForm::Full), year),
            (Some(year), None, 2) => (self.month_and_day(), year),
            (None, None, 2) if 12 < first => ((second, first, DateForm::NoYear), no_year),
            (None, None, 2) => ((first, second, DateForm::NoYear), no_year),
            (None, None, 3) => (self.month_and_day(), 2000 + third),
            _ => return None,
        };
        let is_valid =
            (1..=12).contains(&month) && (1..=31).contains(&day) && (year == no_year || (1970..3000).contains(&year));
        is_valid.then(|| (days_since_1970(year, month, day), form))
    }

    fn month_and_day(&self) -> (i64, i64, DateForm) {
        match self.small {
            [day @ 13..=99, month, _] => (month, day, DateForm::DayFirst),
            [month, day @ 13..=99, _] => (month, day, DateForm::MonthFirst),
            [month, day, _] if self.has_slashes => (month, day, DateForm::Ambiguous { is_day_first: false }),
            [day, month, _] => (month, day, DateForm::Ambiguous { is_day_first: true }),
        }
    }
}

/// Reads the time of day in microseconds, whether it has a fraction, and its end. Only `H:MM:SS` counts without a date before it.
fn clock(bytes: &[u8], start: usize, has_date: bool) -> Option<(i64, bool, usize)> {
    let digits = bytes[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (hour, minute, second, mut end) = if digits == 6 && has_date {
        (number(bytes, start, 2)?, number(bytes, start + 2, 2)?, number(bytes, start + 4, 2)?, start + 6)
    } else {
        let at = start + digits;
        let sign = *bytes.get(at).filter(|sign| digits <= 2 && (**sign == b':' || has_date && b".-".contains(sign)))?;
        let second = number(bytes, at + 4, 2).filter(|_| bytes[at + 3] == sign);
        (second.is_some() || has_date && sign == b':').then_some(())?;
        (
            number(bytes, start, digits)?,
            number(bytes, at + 1, 2)?,
            second.unwrap_or(0),
            at + if second.is_some() { 6 } else { 3 },
        )
    };
    (hour < 24 && minute < 60 && second <= 60 && !bytes.get(end).is_some_and(u8::is_ascii_digit)).then_some(())?;
    let has_fraction = matches!(bytes[end..], [b'.' | b',', b'0'..=b'9', ..]);
    let (micros, digits) = if has_fraction { fraction(&bytes[end + 1..]) } else { (0, 0) };
    end += digits + usize::from(has_fraction);
    Some((((hour * 60 + minute) * 60 + second) * SECOND + micros, has_fraction, end))
}

/// Whether the text begins with ` PM` and not ` AM`; `None`: with neither.
fn meridiem(text: &str) -> Option<bool> {
    let [b' ', half @ (b'A' | b'P' | b'a' | b'p'), b'M' | b'm', rest @ ..] = text.as_bytes() else { return None };
    (!rest.first().is_some_and(u8::is_ascii_alphanumeric)).then(|| half.eq_ignore_ascii_case(&b'p'))
}

/// The microseconds that the digits at the start stand for, and how many digits there are.
fn fraction(bytes: &[u8]) -> (i64, usize) {
    let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let used = digits.min(6);
    (number(bytes, 0, used).unwrap_or(0) * 10_i64.pow(6 - used as u32), digits)
}

/// The number of so many digits at a place.
fn number(bytes: &[u8], at: usize, digits: usize) -> Option<i64> {
    let digits = bytes.get(at..at + digits)?;
    digits.iter().try_fold(0, |number, digit| digit.is_ascii_digit().then(|| number * 10 + i64::from(digit - b'0')))
}

#[cfg(test)]
mod tests {
    use proptest::{prop_assert_eq, proptest};

    use super::*;

    proptest! {
        #[test]
        fn the_shortcut_reads_a_time_as_the_general_reader_does(
            text in "20[0-9]{2}-[01][0-9]-[0-3][0-9] [0-2][0-9]:[0-6][0-9]:[0-6][0-9][.,][0-9]{3} (INFO:|UTC |UTC[+]3|CET|PM|-03|ERROR:|é| )?"
        ) {
            if !text.ends_with("PM") {
                prop_assert_eq!(usual(&text), any(&text));
            }
            prop_assert_eq!(read(&text), any(&text));
        }
    }
}
