//! Pictures in the language of Mermaid, which tickets and wikis draw.

use crate::document::Cell;
use crate::document::palette::Tone;
use crate::document::picture::{Picture, Shape, Tile, periods};
use crate::document::svg::class;

const CLASSES: &str = "  classDef good stroke:#2a9d4b,stroke-width:3px
  classDef open stroke:#c98a00,stroke-width:3px,stroke-dasharray:4 2
  classDef bad stroke:#d8333b,stroke-width:3px,stroke-dasharray:4 2
";

/// The pictures as one diagram. Lanes stand alone.
pub fn diagram(pictures: &[&Picture]) -> String {
    let mut text = "flowchart LR\n".to_owned();
    for (number, picture) in pictures.iter().enumerate() {
        text += &format!("  subgraph p{number}[\"{}\"]\n    direction LR\n", label(&picture.title));
        match &picture.shape {
            Shape::Tree(tiles) => {
                for (index, (parent, it)) in tiles.iter().enumerate() {
                    let from = parent.map(|parent| format!("p{number}n{parent} --> ")).unwrap_or_default();
                    text += &format!("    {from}p{number}n{index}{}\n", tile(it));
                }
            }
            Shape::Rows(rows) => {
                for (row, (title, tiles)) in rows.iter().enumerate() {
                    let tiles =
                        tiles.iter().enumerate().map(|(index, it)| format!(" ~~~ p{number}r{row}n{index}{}", tile(it)));
                    text += &format!("    p{number}r{row}([\"{}\"]){}\n", label(title), tiles.collect::<String>());
                }
            }
            Shape::Lanes(lanes, end) => return gantt(&picture.title, lanes, *end),
        }
        text += "  end\n";
    }
    text + CLASSES
}

fn gantt(title: &str, lanes: &[(Cell, Vec<(i64, Cell)>)], end: i64) -> String {
    let mut text = format!("gantt\n  title {}\n  dateFormat x\n  axisFormat %s s\n  todayMarker off\n", label(title));
    for (name, states) in lanes {
        text += &format!("  section {}\n", label(&name.text));
        for (from, to, state) in periods(states, end) {
            let tag = match state.tone {
                Tone::Good => "active",
                Tone::Bad | Tone::Open => "crit, active",
                _ => "done",
            };
            text += &format!("    {} :{tag}, {from}, {}ms\n", label(&state.text), to - from);
        }
    }
    text
}

fn tile([name, state]: &Tile) -> String {
    format!("[\"{}<br>{}\"]:::{}", label(&name.text), label(&state.text), class(state.tone))
}

/// Every character that could mean something is written as its number.
fn label(text: &str) -> String {
    let written = |letter: char| match letter.is_alphanumeric() || " .,-".contains(letter) {
        true => letter.to_string(),
        false => format!("#{};", u32::from(letter)),
    };
    text.chars().map(written).collect()
}
