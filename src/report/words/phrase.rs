//! Small pieces of the sentences about a prediction.

/// A clause that begins with an ordinary word, as a sentence. The name of a member or a setting must keep its case.
pub fn sentence(clause: &str) -> String {
    let mut letters = clause.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
}

/// The form of a verb that agrees with these subjects.
pub fn agreeing<'a, T>(subjects: &[T], singular: &'a str, plural: &'a str) -> &'a str {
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
