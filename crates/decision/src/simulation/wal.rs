//! WAL as a tree: every promotion begins a branch.

/// What a commit or the end of a recovery adds to the WAL, in bytes.
pub(super) const RECORD_BYTES: i128 = 64;

/// The end of the WAL of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    pub branch: usize,
    pub lsn: i128,
}

/// All branches, each with its timeline and the place where it leaves another one. Two of them may have one timeline.
#[derive(Clone, Debug, Default)]
pub(super) struct Wal(Vec<(i128, Option<Position>)>);

impl Wal {
    /// Begins a branch.
    pub fn branch(&mut self, timeline: i128, from: Option<Position>) -> usize {
        self.0.push((timeline, from));
        self.0.len() - 1
    }

    /// The branch of the last promotion.
    pub fn newest(&self) -> usize {
        self.0.len() - 1
    }

    pub fn timeline(&self, position: Position) -> i128 {
        self.0[position.branch].0
    }

    /// Each timeline before that of `end`, with the position at which it was left.
    pub fn switchpoints(&self, end: Position) -> impl Iterator<Item = (i128, i128)> {
        self.history(end).skip(1).map(|left| (self.timeline(left), left.lsn))
    }

    /// Whether the WAL that ends at `end` contains all up to `part`.
    pub fn contains(&self, end: Position, part: Position) -> bool {
        self.history(end).any(|end| end.branch == part.branch && part.lsn <= end.lsn)
    }

    /// The position so many bytes before `end`.
    pub fn before(&self, end: Position, bytes: i128) -> Position {
        let lsn = end.lsn - bytes;
        Position { lsn, ..self.history(end).take_while(|end| lsn <= end.lsn).last().unwrap_or(end) }
    }

    /// The end, and each place where a branch was left on the way there.
    fn history(&self, end: Position) -> impl Iterator<Item = Position> {
        std::iter::successors(Some(end), |end| self.0[end.branch].1)
    }
}
