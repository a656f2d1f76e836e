//! Small pieces of sentences.

/// A clause that begins with an ordinary word, as a sentence. The name of a member or a setting must keep its case.
pub fn sentence(clause: &str) -> String {
    let mut letters = clause.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}

/// The form of a verb that agrees with these subjects.
pub(crate) fn agreeing<'a, T>(subjects: &[T], singular: &'a str, plural: &'a str) -> &'a str {
    if subjects.len() <= 1 { singular } else { plural }
}

/// An amount of WAL: `100 bytes`, `1 MiB`, `5.2 MiB`. Only a rounded amount has a decimal point.
pub fn wal_size(bytes: i128) -> String {
    const UNITS: [(&str, i128); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match UNITS.into_iter().find(|(_, unit)| *unit <= bytes) {
        Some((name, unit)) if bytes % unit == 0 => format!("{} {name}", bytes / unit),
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / unit as f64),
        None if bytes == 1 => "1 byte".to_owned(),
        None => format!("{bytes} bytes"),
    }
}

/// The same with the number of bytes, if it was rounded.
pub fn exact_wal_size(bytes: i128) -> String {
    let size = wal_size(bytes);
    if size.contains('.') { format!("{size} ({bytes} bytes)") } else { size }
}

/// `1 error`, `2 errors`.
pub fn counted(number: usize, noun: &str) -> String {
    if number == 1 { format!("1 {noun}") } else { format!("{number} {noun}s") }
}

/// At most so many items are named in one sentence; of more than these the first ones.
const MAX_LISTED: usize = 12;
const LISTED_OF_MANY: usize = 3;

/// `a`, `a and b`, `a, b and c`.
pub fn listed(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [one] => one.clone(),
        items if MAX_LISTED < items.len() => {
            format!("{} and {} more", items[..LISTED_OF_MANY].join(", "), items.len() - LISTED_OF_MANY)
        }
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// `a`, `a or b`, `a or b or c`.
pub fn any_of(items: &[impl AsRef<str>]) -> String {
    let names: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
    if names.len() <= MAX_LISTED {
        return names.join(" or ");
    }
    format!("{} or one of {} others", names[..LISTED_OF_MANY].join(", "), names.len() - LISTED_OF_MANY)
}

/// A number of bytes, rounded for reading: `0`, `512 bytes`, `12 MiB`.
pub fn size(bytes: f64) -> String {
    const UNITS: [(&str, u64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match UNITS.into_iter().find(|(_, unit)| 2.0 * *unit as f64 <= bytes) {
        Some((name, unit)) => format!("{:.0} {name}", bytes / unit as f64),
        None if bytes < 1.0 => "0".to_owned(),
        None => format!("{bytes:.0} bytes"),
    }
}

/// A message can begin with the name of a member or a setting, which keeps its case.
pub fn capitalized(message: &str) -> String {
    const ORDINARY: [&str; 19] = [
        "a", "after", "all", "an", "commits", "every", "if", "in", "no", "none", "on", "only", "sessions", "the",
        "there", "this", "two", "with", "writes",
    ];
    match message.split_once(' ') {
        Some((first, _)) if ORDINARY.contains(&first) => message[..1].to_uppercase() + &message[1..],
        _ => message.to_owned(),
    }
}
