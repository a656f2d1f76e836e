//! A lag that an input may have rounded.

/// How far a member lags: exactly, or between two limits where an input rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lag {
    /// It is no less, bytes.
    pub least_bytes: i128,
    /// It is no more, bytes; `None`: no input limits it.
    pub most_bytes: Option<i128>,
}

impl Lag {
    /// What a difference of positions means where lag was rounded by up to so many bytes; see [`Dcs::lag_rounding_bytes`](crate::snapshot::Dcs::lag_rounding_bytes).
    pub fn of(difference_bytes: i128, rounding_bytes: i128) -> Self {
        const MAX_ROUNDING_BYTES: i128 = 1 << 20;
        // A single byte marks positions of which some are unknown.
        let rounding_bytes = if rounding_bytes == 1 { 0 } else { rounding_bytes };
        Self {
            least_bytes: (difference_bytes - 2 * rounding_bytes).max(0),
            most_bytes: (rounding_bytes <= MAX_ROUNDING_BYTES).then_some(difference_bytes),
        }
    }

    /// The number as it was shown; `None`: no input shows it.
    pub fn shown_bytes(self) -> Option<i128> {
        let most = self.most_bytes?;
        Some(if self.least_bytes == most { most } else { (self.least_bytes + most + (1 << 20)) >> 21 << 20 })
    }
}

impl std::fmt::Display for Lag {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.shown_bytes() {
            None => formatter.write_str("unknown"),
            Some(bytes) if self.most_bytes == Some(self.least_bytes) => write!(formatter, "{bytes}"),
            // patronictl rounds to the nearest MiB.
            Some(bytes) => write!(formatter, "~{} MiB", bytes >> 20),
        }
    }
}
