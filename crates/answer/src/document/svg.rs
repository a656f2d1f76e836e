//! Pictures as SVG, narrow enough for a telephone. No state is shown by its colour alone.

use patrolint_model::severity::Severity;

use crate::document::Cell;
use crate::document::palette::Tone;
use crate::document::picture::{Picture, Shape, Tile, periods};
use crate::document::terminal::printable;

/// The colours, light and dark.
pub const STYLE: &str = include_str!("tones.css");

// In pixels.
const WIDTH: i64 = 390;
const MARGIN: i64 = 6;
const LETTER: i64 = 7;
const LINE: i64 = 18;
const TILE: i64 = 40;
const BRANCH: i64 = 24;

const TILES_IN_A_ROW: usize = 3;
const MAX_DEPTH: i64 = 6;

/// The pictures below each other; within a page they need no `style`.
pub fn image(pictures: &[&Picture], style: &str) -> String {
    let mut canvas = Canvas::default();
    for picture in pictures {
        canvas.caption("bold", &picture.title);
        match &picture.shape {
            Shape::Tree(tiles) => canvas.tree(tiles),
            Shape::Rows(rows) => rows.iter().for_each(|(title, tiles)| canvas.row(title, tiles)),
            Shape::Lanes(lanes, end) => canvas.lanes(lanes, (*end).max(1)),
        }
        canvas.y += MARGIN;
    }
    let title = escaped(&pictures.iter().map(|picture| printable(&picture.title)).collect::<Vec<_>>().join("; "));
    let (width, Canvas { body, y }) = (WIDTH + 2 * MARGIN, canvas);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" width=\"{width}\" height=\"{y}\" viewBox=\"-{MARGIN} 0 {width} {y}\">\n\
         <title>{title}</title><style>{style}</style>\n{body}</svg>\n"
    )
}

/// A text for XML and HTML, also in an attribute.
pub(super) fn escaped(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;");
    text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

/// The class of a tone in [`STYLE`].
pub(super) fn class(tone: Tone) -> &'static str {
    match tone {
        Tone::Plain | Tone::Code | Tone::Severity(Severity::Note) => "info",
        Tone::Bold => "bold",
        Tone::Faint => "faint",
        Tone::Good => "good",
        Tone::Bad | Tone::Severity(Severity::Error) => "bad",
        Tone::Open | Tone::Severity(Severity::Warning) => "open",
    }
}

/// What is drawn, and where it ends.
#[derive(Default)]
struct Canvas {
    body: String,
    y: i64,
}

impl Canvas {
    fn tree(&mut self, tiles: &[(Option<usize>, Tile)]) {
        let mut corners: Vec<(i64, i64)> = Vec::new();
        for (parent, tile) in tiles {
            let parent = parent.and_then(|parent| corners.get(parent).copied());
            let x = parent.map_or(0, |(x, _)| (x + BRANCH).min(MAX_DEPTH * BRANCH));
            if let Some((from, top)) = parent {
                self.body +=
                    &format!("<path d=\"M{} {}V{}H{x}\"/>\n", from + BRANCH / 2, top + TILE, self.y + TILE / 2);
            }
            corners.push((x, self.y));
            self.tile(x, WIDTH - x, tile);
            self.y += TILE + MARGIN;
        }
    }

    fn row(&mut self, title: &str, tiles: &[Tile]) {
        self.caption("", title);
        let step = (WIDTH + MARGIN) / TILES_IN_A_ROW as i64;
        for tiles in tiles.chunks(TILES_IN_A_ROW) {
            (0..).zip(tiles).for_each(|(column, tile)| self.tile(column * step, step - MARGIN, tile));
            self.y += TILE + MARGIN;
        }
    }

    fn lanes(&mut self, lanes: &[(Cell, Vec<(i64, Cell)>)], end: i64) {
        let x = |time: i64| time * WIDTH / end;
        for (name, states) in lanes {
            self.caption("", &name.text);
            for (from, to, state) in periods(states, end) {
                let width = (x(to) - x(from)).max(1);
                self.frame(x(from), width, LINE + MARGIN, state.tone, &state.text);
                self.text(x(from) + MARGIN, 16, width - MARGIN, "", &state.text);
            }
            self.y += LINE + MARGIN;
        }
        for time in (0..end).step_by((end / 6000 + 1) as usize * 1000) {
            self.body += &format!("<path d=\"M{} {}v{LINE}\"/>\n", x(time), self.y);
            self.text(x(time) + 3, LINE, WIDTH - x(time), "", &format!("{} s", time / 1000));
        }
        self.y += LINE;
    }

    fn tile(&mut self, x: i64, width: i64, [name, state]: &Tile) {
        self.frame(x, width, TILE, state.tone, &format!("{}: {}", name.text, state.text));
        self.text(x + MARGIN, 16, width - 2 * MARGIN, "bold", &name.text);
        self.text(x + MARGIN, 32, width - MARGIN, "", &state.text);
    }

    fn caption(&mut self, class: &str, text: &str) {
        self.text(0, LINE, WIDTH, class, &printable(text));
        self.y += LINE + MARGIN;
    }

    fn frame(&mut self, x: i64, width: i64, height: i64, tone: Tone, title: &str) {
        let (class, y, title) = (class(tone), self.y, escaped(title));
        self.body += &format!(
            "<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" rx=\"3\"><title>{title}</title></rect>\n"
        );
    }

    /// Of a text that is too long the middle is left out: names differ at their ends.
    fn text(&mut self, x: i64, below: i64, room: i64, class: &str, text: &str) {
        let (letters, room): (Vec<char>, usize) = (text.chars().collect(), (room / LETTER).max(0) as usize);
        let text: String = match room {
            _ if letters.len() <= room => text.to_owned(),
            ..8 => return,
            _ => letters[..room / 2 - 1].iter().chain(&['…']).chain(&letters[letters.len() - room / 2..]).collect(),
        };
        self.body += &format!("<text class=\"{class}\" x=\"{x}\" y=\"{}\">{}</text>\n", self.y + below, escaped(&text));
    }
}
