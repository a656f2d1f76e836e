//! The values of one fact over time.

use patrolint_logs::timing::RIGHT_AFTER;

/// A time in which the logs show one value again and again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch<T> {
    /// The value that the fact had in this stretch.
    pub value: T,
    /// When it was first and last seen.
    pub(crate) from: i64,
    pub(crate) until: i64,
    /// The events that show it at those times.
    pub(crate) event: usize,
    pub(crate) last_event: usize,
}

/// Stretches in order of time. Between two of them the value is unknown, so a change has an earliest and a latest time.
#[derive(Clone, Debug)]
pub struct Track<T>(Vec<Stretch<T>>);

/// A time in which something that had worked did not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Interruption {
    pub from: i64,
    /// `None` if the logs show no end.
    pub until: Option<i64>,
    /// The event that shows its start.
    pub event: usize,
}

impl<T> Default for Track<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Copy + PartialEq> Track<T> {
    /// Adds the next sighting. It extends the last stretch if that has the same value, and was seen within `max_pause`.
    pub(super) fn see(&mut self, value: T, time: i64, event: usize, max_pause: i64) {
        match self.0.last_mut() {
            Some(last) if last.value == value && time - last.until <= max_pause => {
                (last.until, last.last_event) = (time.max(last.until), event);
            }
            _ => self.0.push(Stretch { value, from: time, until: time, event, last_event: event }),
        }
    }

    pub(crate) fn stretches(&self) -> &[Stretch<T>] {
        &self.0
    }

    /// The stretch with which the track ends.
    pub fn last(&self) -> Option<&Stretch<T>> {
        self.0.last()
    }

    /// The last stretch that has begun by this time.
    pub fn latest_at(&self, time: i64) -> Option<&Stretch<T>> {
        self.0[..self.0.partition_point(|it| it.from <= time)].last()
    }

    /// The value at this time, if it was seen at most `max_age` before.
    pub fn at(&self, time: i64, max_age: i64) -> Option<T> {
        self.latest_at(time).filter(|it| time - it.until < max_age).map(|it| it.value)
    }

    /// The times at which the result of `at` can change.
    pub fn boundaries(&self, max_age: i64) -> impl Iterator<Item = i64> {
        self.0.iter().flat_map(move |it| [it.from, it.until + max_age])
    }

    /// The times from a stretch that does not work to the next one that does. What comes before `has_worked` is left out.
    pub(super) fn interruptions(
        &self,
        works: impl Fn(T) -> Option<bool>,
        has_worked: impl Fn(&Stretch<T>) -> bool,
    ) -> Vec<Interruption> {
        let mut found = Vec::<Interruption>::new();
        for stretch in self.0.iter().skip_while(|it| !has_worked(it)) {
            match (works(stretch.value), found.last_mut()) {
                (Some(true), Some(last)) => _ = last.until.get_or_insert(stretch.from),
                (Some(true) | None, _) => {}
                // A standby logs that it streams before the primary refuses it.
                (Some(false), Some(last)) if last.until.is_none_or(|until| stretch.from - until < RIGHT_AFTER) => {
                    last.until = None;
                }
                (Some(false), _) => found.push(Interruption { from: stretch.from, until: None, event: stretch.event }),
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_formats::log::stamp::SECOND;

    /// One sighting for each second that has a `+` or a `-`.
    fn track(pattern: &str) -> Track<bool> {
        let mut track = Track::default();
        for (second, letter) in pattern.char_indices().filter(|(_, letter)| *letter != ' ') {
            track.see(letter == '+', second as i64 * SECOND, second, 2 * SECOND);
        }
        track
    }

    fn interruptions(pattern: &str) -> Vec<(i64, Option<i64>)> {
        let all = track(pattern).interruptions(Some, |it| it.value);
        all.iter().map(|it| (it.from / SECOND, it.until.map(|until| until / SECOND))).collect()
    }

    #[test]
    fn a_silence_ends_a_stretch() {
        let found = Vec::from_iter(track("+ +   +--").0.iter().map(|it| (it.value, it.event, it.last_event)));
        assert_eq!(found, [(true, 0, 2), (true, 6, 6), (false, 7, 8)]);
    }

    #[test]
    fn an_interruption_lasts_until_the_value_is_back_for_good() {
        assert_eq!(interruptions("--++-   -+++-"), [(4, Some(9)), (12, None)]);
        assert_eq!(interruptions("+-+-+++"), [(1, Some(4))]);
    }

    /// Tries all patterns of nine seconds.
    #[test]
    fn later_sightings_do_not_change_the_past() {
        for number in 0..3_usize.pow(9) {
            let pattern = String::from_iter((0..9).map(|digit| [' ', '+', '-'][number / 3_usize.pow(digit) % 3]));
            let whole = interruptions(&pattern);
            assert!(whole.windows(2).all(|pair| pair[0].1.is_some_and(|end| end < pair[1].0)), "{pattern}");
            let settled = interruptions(&pattern[..6]).into_iter().filter(|(_, end)| end.is_some_and(|it| it < 5));
            assert!(whole.starts_with(&Vec::from_iter(settled)), "{pattern}");
        }
    }
}
