//! What Spilo does with its variables.
//!
//! Source: Spilo, `postgres-appliance/scripts/configure_spilo.py`, `main`.

use crate::deployment::{CONFIGURATIONS, PREFIX};

/// Whether this is the name of one of Spilo's own images.
pub fn is_image(image: &str) -> bool {
    image.rsplit('/').next().is_some_and(|name| name.starts_with("spilo-")) && image.contains("zalan")
}

/// Whether a variable can have an effect. Spilo removes Patroni's own variables before it starts Patroni.
///
/// Source: Spilo, `postgres-appliance/runit/patroni/run`.
pub fn passes_on(variable: &str) -> bool {
    !variable.starts_with(PREFIX) || CONFIGURATIONS.contains(&variable)
}

/// Whether the block that begins at an offset of a manifest is `SPILO_CONFIGURATION`, which Spilo merges over a whole configuration.
pub fn is_merged_over_defaults(text: &str, start: usize) -> bool {
    let above = text.get(..start).unwrap_or_default().lines().rev().map(str::trim);
    // The name is on the line of the block's head, or on the one before it.
    above.filter(|line| !line.is_empty() && !line.starts_with('#')).take(2).any(|it| it.contains("SPILO_CONFIGURATION"))
}
