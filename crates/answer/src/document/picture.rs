//! What a picture shows, before it is drawn.

use crate::document::Cell;

/// No picture has more members.
pub const MAX_MEMBERS: usize = 24;

/// A picture with its title.
#[derive(Debug)]
pub struct Picture {
    /// What it shows.
    pub title: String,
    /// How.
    pub shape: Shape,
}

/// The kinds of pictures.
#[derive(Debug)]
pub enum Shape {
    /// Tiles, each with the index of an earlier one from which it branches off.
    Tree(Vec<(Option<usize>, Tile)>),
    /// Rows of tiles, each below a title.
    Rows(Vec<(String, Vec<Tile>)>),
    /// Named lanes up to a time; each state with the time of its beginning. Times are in milliseconds.
    Lanes(Vec<(Cell, Vec<(i64, Cell)>)>, i64),
}

/// A name, and its state in the tone of the tile.
pub type Tile = [Cell; 2];

/// Each state of a lane that lasts, with its beginning and its end.
pub(super) fn periods(states: &[(i64, Cell)], end: i64) -> impl Iterator<Item = (i64, i64, &Cell)> {
    let ends = states.iter().skip(1).map(|(from, _)| *from).chain([end]);
    states.iter().zip(ends).map(|((from, state), to)| (*from, to, state)).filter(|(from, to, _)| from < to)
}
