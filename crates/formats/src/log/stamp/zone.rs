//! Time zones as logs write them.

use patrolint_model::time::abbreviation_minutes;

use crate::log::level::Marker;

/// Reads the zone that a text begins with: its offset in seconds if that is certain, and its length.
pub(super) fn read(text: &str) -> (Option<i32>, usize) {
    if text.starts_with('Z') {
        return (Some(0), 1);
    }
    let blank = usize::from(text.starts_with(' '));
    let bare = &text[blank..];
    if let Some((offset, length)) = numeric(bare) {
        // Go writes the name behind the offset.
        let name = if bare[length..].starts_with(" UTC") { 4 } else { 0 };
        return (Some(offset), blank + length + name);
    }
    let length = bare.bytes().take_while(u8::is_ascii_uppercase).count();
    let (name, rest) = bare.split_at(length);
    if !matches!(length, 3 | 4)
        || name == "INFO"
        || rest.starts_with(|next: char| next.is_alphanumeric() || next == '_')
    {
        return (None, 0);
    }
    match abbreviation_minutes(name) {
        Some(0) if name != "WET" => {
            numeric(rest).map_or((Some(0), blank + length), |(offset, more)| (Some(offset), blank + length + more))
        }
        Some(minutes) => (Some(minutes * 60), blank + length),
        None if name.ends_with('T') && Marker::named(name).is_none() => (None, blank + length),
        None => (None, 0),
    }
}

/// `+02`, `+0200` or `+02:00`.
fn numeric(text: &str) -> Option<(i32, usize)> {
    let sign = match text.as_bytes().first()? {
        b'+' => 1,
        b'-' => -1,
        _ => return None,
    };
    let number =
        |at: usize| text.get(at..at + 2).filter(|it| it.bytes().all(|it| it.is_ascii_digit()))?.parse::<i32>().ok();
    let hours = number(1).filter(|hours| *hours <= 14)?;
    let colon = usize::from(text[3..].starts_with(':'));
    let minutes = number(3 + colon).filter(|minutes| minutes % 15 == 0 && *minutes < 60);
    Some((sign * (hours * 60 + minutes.unwrap_or(0)) * 60, if minutes.is_some() { 5 + colon } else { 3 }))
}
