//! Changes after which a text usually still parses, so that they reach the rules and the decisions.

use std::ops::Range;

const VALUES: &str = "0 1 -1 255 256 2147483648 4294967295 9223372036854775807 -9223372036854775808 18446744073709551616 \
    170141183460469231731687303715884105727 -170141183460469231731687303715884105728 1e308 NaN Infinity 0.5 null true false [] {} [[]] \"\" *";
/// Of several bytes; blank, wide, without width, or of another length in the other case; steering a terminal, also when it is unescaped.
const LETTERS: [&str; 14] = [
    "ß", "İ", "\u{212a}", "\u{a0}", "\u{2028}", "\u{feff}", "\u{301}", "漢", "٣", "\r", "\u{202e}", "\u{7}", "\\u0007",
    "\\n",
];

libfuzzer_sys::fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    match changed(&data[..size], &mut fastrand::Rng::with_seed(seed.into())).filter(|new| new.len() <= max_size) {
        Some(new) => {
            data[..new.len()].copy_from_slice(&new);
            new.len()
        }
        None => libfuzzer_sys::fuzzer_mutate(data, size, max_size),
    }
});

/// `None` leaves the change to libFuzzer.
fn changed(text: &[u8], chance: &mut fastrand::Rng) -> Option<Vec<u8>> {
    let is_of_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    let (word, other) = (run(text, chance, is_of_word)?, run(text, chance, is_of_word)?);
    let value = chance.choice(VALUES.split(' ').collect::<Vec<_>>())?.as_bytes();
    let (place, new) = match chance.u8(..12) {
        0 => (run(text, chance, u8::is_ascii_digit)?, value.to_vec()),
        1 => (run(text, chance, |byte| !b":,{}[]\n ".contains(byte))?, value.to_vec()),
        2 => (word, text[other].to_vec()),
        3 | 4 => {
            let at = chance.usize(word.start.saturating_sub(1)..=text.len().min(word.end + 1));
            (at..at, chance.choice(LETTERS)?.into())
        }
        5 | 6 => {
            let separator = chance.choice(*b"\n,")?;
            let part = run(text, chance, |byte| *byte != separator)?;
            let part = part.start..text.len().min(part.end + 1);
            (part.clone(), text[part].repeat(chance.choice([0, 0, 2, 30])?))
        }
        7 => (word, Vec::new()),
        _ => return None,
    };
    Some([&text[..place.start], &new, &text[place.end..]].concat())
}

/// Some run of bytes of a kind.
fn run(text: &[u8], chance: &mut fastrand::Rng, is_of_kind: impl Fn(&u8) -> bool) -> Option<Range<usize>> {
    let at = (chance.usize(..=text.len())..text.len()).find(|at| is_of_kind(&text[*at]))?;
    let before = text[..at].iter().rev().take_while(|byte| is_of_kind(byte)).count();
    Some(at - before..at + text[at..].iter().take_while(|byte| is_of_kind(byte)).count())
}
