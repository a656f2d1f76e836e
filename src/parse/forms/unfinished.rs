//! Configurations in files of other tools: below a key of a manifest or of cloud-init, between the ends of a heredoc.

use std::ops::Range;

use crate::input::bounds::{MAX_CONFIGURATION_BYTES, MAX_SEARCHED_BYTES};
use crate::parse::deployment::CONFIGURATIONS;
use crate::parse::forms::content::Configuration;
use crate::parse::forms::names::Names;
use crate::parse::forms::{NOWHERE, Text};
use crate::parse::template;
use crate::parse::yaml;

/// The configurations in a text, and the line on which the search ends if it reaches [`MAX_SEARCHED_BYTES`].
pub(super) fn configurations(text: &Text<'_>) -> (Vec<Configuration>, Option<usize>) {
    let lines = lines(text.text);
    let mut found: Vec<Configuration> = Vec::new();
    let (mut next, mut searched) = (0, 0);
    for head in (0..lines.len()).filter(|number| begins_block(&text.text[lines[*number].clone()])) {
        if head < next {
            continue;
        }
        if MAX_SEARCHED_BYTES < searched + found.len() * text.text.len() {
            return (found, Some(head + 1));
        }
        let Some(block) = block(text.text, &lines, head) else {
            // The end of a heredoc was looked for in all the rest.
            searched += heredoc(&text.text[lines[head].clone()]).map_or(0, |_| text.text.len() - lines[head].end);
            continue;
        };
        let range = lines[block.start].start..lines[block.end - 1].end;
        searched += range.len();
        let above = &text.text[lines[head.saturating_sub(1)].start..lines[head].end];
        let names = Names::of_block(&text.text[range.clone()], text.vocabulary);
        if names.are_surely_local() || is_named(above) && names.are_all_local() {
            found.extend(configuration(text.text, range));
            next = block.end;
        }
    }
    (found, None)
}

/// Whether the name of a variable that holds a configuration stands there: `SPILO_CONFIGURATION: |`, or on the line above `value: |`.
fn is_named(head: &str) -> bool {
    let mut lines = head.lines().rev();
    let is_in = |line: Option<&str>| line.is_some_and(|line| CONFIGURATIONS.iter().any(|name| line.contains(name)));
    let own = lines.next();
    is_in(own) || own.is_some_and(|line| line.trim_start().starts_with("value:")) && is_in(lines.next())
}

/// A part of a text as a configuration that another program completes; `None`: it is no YAML.
pub(super) fn configuration(text: &str, range: Range<usize>) -> Option<Configuration> {
    (range.len() <= MAX_CONFIGURATION_BYTES).then_some(())?;
    let plain = template::plain(&text[range.clone()]);
    let mut tree = yaml::parse(NOWHERE, &plain.text).ok()?;
    tree.shift(range.start);
    let moved = |places: Vec<Range<usize>>| {
        places.into_iter().map(|place| place.start + range.start..place.end + range.start).collect()
    };
    let (filled_in, conditional) = (Some(moved(plain.filled_in)), moved(plain.conditional));
    Some(Configuration { text: text.to_owned(), tree: Ok(tree), filled_in, conditional })
}

/// Where the lines stand, without their breaks.
fn lines(text: &str) -> Vec<Range<usize>> {
    let mut start = 0;
    let line = |line: &str| {
        let range = start..start + line.len();
        start = range.end + 1;
        range
    };
    text.split('\n').map(line).collect()
}

/// Whether the lines below are a text: `key: |`, `- |`, `<<-EOT`.
fn begins_block(line: &str) -> bool {
    let line = line.trim_end();
    let is_scalar = || {
        let head =
            line.trim_end_matches(|character: char| matches!(character, '-' | '+') || character.is_ascii_digit());
        let head = head.strip_suffix(['|', '>']);
        head.is_some_and(|head| head.ends_with([':', '-', ' ']))
    };
    heredoc(line).is_some() || is_scalar()
}

/// The word that ends the heredoc that begins on this line.
fn heredoc(line: &str) -> Option<&str> {
    let (_, word) = line.split_once("<<")?;
    let word = word.trim_start_matches(['-', '~']).trim_start().trim_matches(['"', '\'']);
    let end = word.find(|character: char| !character.is_alphanumeric() && character != '_').unwrap_or(word.len());
    Some(&word[..end]).filter(|word| !word.is_empty())
}

/// The numbers of the lines that belong to the one that begins a block; `None`: there are none, or the heredoc has no end.
fn block(text: &str, lines: &[Range<usize>], head: usize) -> Option<Range<usize>> {
    let line = |number: usize| &text[lines[number].clone()];
    let indent = |line: &str| line.len() - line.trim_start().len();
    let mut below = head + 1..lines.len();
    let end = match heredoc(line(head)) {
        Some(word) => below.find(|number| line(*number).trim() == word)?,
        None => {
            let margin = indent(line(head));
            let is_outside = |number: &usize| !line(*number).trim().is_empty() && indent(line(*number)) <= margin;
            below.find(is_outside).unwrap_or(lines.len())
        }
    };
    (head + 1 < end).then_some(head + 1..end)
}
