//! What Spilo does with its variables.
//!
//! Source: Spilo, `postgres-appliance/scripts/configure_spilo.py`, `main`.

/// Whether the block that begins at an offset of a manifest is `SPILO_CONFIGURATION`, which Spilo merges over a whole configuration.
pub fn is_merged_over_defaults(text: &str, start: usize) -> bool {
    let above = text.get(..start).unwrap_or_default().lines().rev().map(str::trim);
    // The name is on the line of the block's head, or on the one before it.
    above.filter(|line| !line.is_empty() && !line.starts_with('#')).take(2).any(|it| it.contains("SPILO_CONFIGURATION"))
}
