//! Values that a deployment never reads, because their name is not quite the one that it asks for.

use crate::Place;

/// A variable of Ansible, or a value of a chart, that nothing reads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnreadValue {
    /// Where its name stands.
    pub place: Place,
    /// Its name; for a chart, the dotted path.
    pub name: String,
    /// The similar name that is read, and that is not set beside it.
    pub meant: String,
}

/// Whether two names differ only by a slip: in case or separators, in the order of their words, or in a letter.
pub(crate) fn is_slip(one: &str, other: &str) -> bool {
    /// Shorter names resemble each other by chance.
    const MIN_LETTERS: usize = 6;
    /// From this length on, two letters may be wrong.
    const LONG_NAME: usize = 16;
    let [one_bare, other_bare] = [one, other].map(bare);
    // Numbers tell things apart on purpose.
    let digits = |name: &str| name.replace(|letter: char| !letter.is_ascii_digit(), "");
    if one == other || 2 < one_bare.len().abs_diff(other_bare.len()) || digits(one) != digits(other) {
        return false;
    }
    let (one_words, other_words) = (sorted_words(one), sorted_words(other));
    // So do whole words that are short, as in `pg_port` and `lb_port`.
    let has_own_short_word = |own: &[&str], others: &[&str]| own.iter().any(|it| it.len() < 4 && !others.contains(it));
    let differ_in_short_words =
        has_own_short_word(&one_words, &other_words) && has_own_short_word(&other_words, &one_words);
    let length = one_bare.len().max(other_bare.len());
    let max_edits = usize::from(MIN_LETTERS <= length) + usize::from(LONG_NAME <= length);
    one_bare == other_bare
        || one_words == other_words
        || !differ_in_short_words && strsim::osa_distance(&one_bare, &other_bare) <= max_edits
}

/// A name in lower case, without separators.
pub(crate) fn bare(name: &str) -> String {
    name.to_ascii_lowercase().replace(['_', '-'], "")
}

fn sorted_words(name: &str) -> Vec<&str> {
    let mut words = Vec::from_iter(name.split('_'));
    words.sort_unstable();
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_is_told_from_another_name() {
        for (one, other) in
            [("db_synchronus_mode", "db_synchronous_mode"), ("sync_mode", "syncMode"), ("port_db", "db_port")]
        {
            assert!(is_slip(one, other), "{one}");
        }
        for (one, other) in [("etcd1_host", "etcd2_host"), ("pg_port", "pb_port"), ("port", "sort"), ("ttl", "ttl")] {
            assert!(!is_slip(one, other), "{one}");
        }
    }
}
