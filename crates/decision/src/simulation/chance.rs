//! What the seed decides: how long things take within their bounds, and who comes first.

/// A time since the simulation began, or a duration, in milliseconds.
pub type Millis = i64;

/// One second.
pub const SECOND: Millis = 1000;

/// What takes a time that no setting of Patroni determines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasting {
    /// A request to the DCS or a REST API that is answered.
    Request,
    /// The checkpoint before a planned shutdown; clients still write.
    Checkpoint,
    /// A fast shutdown of PostgreSQL.
    Shutdown,
    /// A start of PostgreSQL or of Patroni.
    Start,
    /// A promotion.
    Promotion,
    /// Crash recovery.
    Recovery,
    /// pg_rewind, or a base backup.
    Copy,
    /// Until a standby connects: `wal_retrieve_retry_interval`.
    Connection,
}

impl Lasting {
    /// The least and the most that it takes. A large or busy database takes longer.
    pub const fn bounds(self) -> (Millis, Millis) {
        match self {
            Self::Request => (2, 400),
            Self::Checkpoint | Self::Shutdown => (100, 5 * SECOND),
            Self::Start => (300, 6 * SECOND),
            Self::Promotion => (100, 3 * SECOND),
            Self::Recovery => (200, 10 * SECOND),
            Self::Copy => (500, 20 * SECOND),
            Self::Connection => (10, 5 * SECOND),
        }
    }
}

/// A sequence of numbers that its seed determines: SplitMix64.
///
/// With seed 0 every duration is a usual one, with 1 the least, with 2 the most.
#[derive(Clone, Debug)]
pub struct Chance {
    seed: u64,
    state: u64,
}

impl Chance {
    /// The sequence of this seed.
    pub fn new(seed: u64) -> Self {
        Self { seed, state: seed }
    }

    /// A number from `least` to `most`, each as likely.
    pub fn between(&mut self, least: i64, most: i64) -> i64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ self.state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        least + ((mixed ^ mixed >> 31) % ((most - least).max(0) as u64 + 1)) as i64
    }

    /// How long it takes this time; short times are more likely.
    pub(super) fn duration(&mut self, lasting: Lasting) -> Millis {
        let (least, most) = lasting.bounds();
        let per_mille = match self.seed {
            0 => 100,
            1 => 0,
            2 => 1000,
            _ => self.between(0, 1000).pow(2) / 1000,
        };
        least + (most - least) * per_mille / 1000
    }

    /// Whether a lag in the input lasts; it may also be that of a member key which is one loop old.
    pub(super) fn lasts(&mut self) -> bool {
        self.seed < 3 || self.between(0, 1) == 0
    }

    /// Whether a node notices a change before its next loop, where that depends on the kind of DCS.
    pub(super) fn is_prompt(&mut self) -> bool {
        self.seed < 2 || self.seed != 2 && self.between(0, 3) != 0
    }
}

/// A setting in seconds; of more than a day, a day.
pub(super) fn millis(seconds: i128) -> Millis {
    seconds.clamp(1, 86_400) as Millis * SECOND
}
