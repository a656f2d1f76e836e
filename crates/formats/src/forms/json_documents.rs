//! JSON documents that stand one after another in a text.

use std::ops::Range;

use patrolint_model::bounds::{MAX_TREE_BYTES, max_tree_bytes};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;
use patrolint_model::syntax::tree::{Node, size_of_sign, string_end};

use crate::forms::position;
use crate::forms::problem::Problem;

/// Parses the JSON documents of a text, which stand one after another; messages that etcdctl puts between them are left
/// out. Spans point into the whole text.
pub(crate) fn documents(text: &str) -> Result<Vec<Node>, Problem> {
    // Most texts are one document, and too short for a tree that is too large.
    if text.len().saturating_mul(size_of::<Node>() / 2) <= max_tree_bytes(text.len())
        && let Ok(tree) = json::parse(NOWHERE, text)
    {
        return Ok(vec![tree]);
    }
    let (pieces, is_cut_off) = pieces(text)?;
    let mut trees = Vec::with_capacity(pieces.len());
    for piece in &pieces {
        let mut tree = json::parse(NOWHERE, &text[piece.clone()]).map_err(|error| {
            let rest = text[piece.start + error.span.start..].trim_end();
            let is_at_end = rest.len() <= "\\u0000".len() || error.message.starts_with("a string is never closed");
            if is_cut_off && is_at_end {
                return Problem::CutOff(position(text, text.trim_end().len()));
            }
            Problem::Json { position: position(text, piece.start + error.span.start), message: error.message }
        })?;
        tree.shift(piece.start);
        trees.push(tree);
    }
    if 1 < trees.len() {
        trees.retain(|tree| tree.get("level").is_none() || tree.get("msg").is_none());
    }
    Ok(trees)
}

/// The places of the JSON documents of a text, and whether the last one lacks its end.
fn pieces(text: &str) -> Result<(Vec<Range<usize>>, bool), Problem> {
    let mut pieces = Vec::new();
    let most = max_tree_bytes(text.len()).min(MAX_TREE_BYTES.saturating_sub(text.len()));
    let mut start = None;
    let (mut depth, mut tree_bytes) = (0_usize, 0_usize);
    let (mut in_string, mut next) = (false, 0);
    while let Some(&byte) = text.as_bytes().get(next) {
        let at = next;
        next += 1;
        if byte.is_ascii_whitespace() {
            if depth == 0
                && let Some(start) = start.take()
            {
                pieces.push(start..at);
            }
            continue;
        }
        let piece_start = *start.get_or_insert(at);
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    pieces.push(piece_start..at + 1);
                    start = None;
                }
            }
            b'"' => (in_string, next) = string_end(text.as_bytes(), at).map_or((true, text.len()), |end| (false, end)),
            _ => {}
        }
        tree_bytes += size_of_sign(byte);
        if most < tree_bytes {
            return Err(Problem::TooManyValues);
        }
    }
    pieces.extend(start.map(|start| start..text.len()));
    Ok((pieces, 0 < depth || in_string))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_values_are_refused() {
        for text in [format!("[{}1]", "1,".repeat(4_000_000)), "{\"a\":1}\n".repeat(1_000_000)] {
            assert_eq!(documents(&text).expect_err("too many"), Problem::TooManyValues);
        }
    }
}
