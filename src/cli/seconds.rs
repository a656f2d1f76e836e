//! Lengths of time in options.

use std::time::Duration;

/// A positive duration of at most a day: `90`, `90s`, `5m` or `1h`.
pub fn seconds(text: &str) -> Result<Duration, String> {
    const UNITS: [(&str, f64); 4] = [("s", 1.0), ("m", 60.0), ("min", 60.0), ("h", 3600.0)];
    let with_unit = UNITS.into_iter().find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, factor)));
    let (number, factor) = with_unit.unwrap_or((text, 1.0));
    let seconds =
        factor * number.parse::<f64>().map_err(|_| "expected a number of seconds, or a duration such as 5m")?;
    match 0.0 < seconds && seconds <= 86_400.0 {
        true => Ok(Duration::from_secs_f64(seconds)),
        false => Err("expected more than 0 and at most 86400 seconds".to_owned()),
    }
}

/// An option with a length of time, as a word of a command line, unless it has its default.
pub fn changed_option(name: &str, value: Duration, default: &str) -> Option<String> {
    (seconds(default) != Ok(value)).then(|| format!("--{name}={}", value.as_secs_f64()))
}
