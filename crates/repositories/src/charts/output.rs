//! Reads what Helm or Kustomize printed, and finds for each line the place that set it.
//!
//! A line is looked up in texts whose origins are known: what patrolint makes of the same files, and the files themselves.

use std::collections::HashMap;
use std::ops::Range;

use patrolint_formats::input::RawFile;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Span;

use crate::charts::objects;
use crate::charts::texts::Texts;
use crate::charts::writer::Traced;

/// A line of YAML, or `NAME=value`.
struct Line {
    /// The line that it stands under, and its own key and value, all without quotes.
    words: [String; 3],
    key: Range<usize>,
    value: Range<usize>,
}

/// The objects in a program's output that matter, each long string on one line or as a block; `None`: it is not YAML.
pub(super) fn objects(output: String) -> Option<Traced> {
    let file = [RawFile { bytes: output.into_bytes(), ..RawFile::default() }];
    let texts = Texts::of_any_size(&file);
    Some(Traced { origins: Vec::new(), ..objects::manifests(&texts, &texts.documents(SourceId(0))?) })
}

/// Gives each line the origins of the most similar known line, or else `fallback`. Earlier texts win.
///
/// Returns the values that no known line has.
pub(super) fn trace(output: &mut Traced, known: &[Traced], fallback: Span) -> Vec<Range<usize>> {
    let known: Vec<(&Traced, Line)> = known.iter().flat_map(|it| lines(&it.text).map(move |line| (it, line))).collect();
    let mut index = HashMap::new();
    for entry in &known {
        patterns(&entry.1).into_iter().for_each(|pattern| _ = index.entry(pattern).or_insert(entry));
    }
    let mut untraced = Vec::new();
    for line in lines(&output.text) {
        let found = patterns(&line).into_iter().find_map(|pattern| index.get(&pattern));
        if found.is_none_or(|(_, similar)| similar.words[2] != line.words[2]) {
            untraced.push(line.value.clone());
        }
        let Some((traced, similar)) = found else {
            output.origins.push((line.key.start..line.value.end, fallback));
            continue;
        };
        for (own, other) in [(&line.key, &similar.key), (&line.value, &similar.value)] {
            let parts = traced.origins_of(other);
            if output.text[own.clone()] == traced.text[other.clone()] {
                let moved = |at: usize| own.start + at - other.start;
                output.origins.extend(parts.map(|(range, span)| (moved(range.start)..moved(range.end), span)));
            } else {
                output.origins.extend(parts.max_by_key(|(range, _)| range.len()).map(|(_, span)| (own.clone(), span)));
            }
        }
    }
    untraced
}

/// What a similar line has in common with this one, the most specific first.
fn patterns(line: &Line) -> Vec<[Option<&str>; 3]> {
    let [above, key, value] = line.words.each_ref().map(|word| Some(word.as_str()));
    match line.key.is_empty() {
        true => vec![[above, key, value], [None, key, value]],
        false => vec![[above, key, value], [above, key, None], [None, key, value], [None, key, None]],
    }
}

fn lines(text: &str) -> impl Iterator<Item = Line> {
    let (mut open, mut end): (Vec<(usize, String)>, usize) = (Vec::new(), 0);
    text.split_inclusive('\n').filter_map(move |whole| {
        end += whole.len();
        let content = whole.trim_start_matches(' ');
        let item = content.strip_prefix("- ").map(str::trim_start);
        // The items of a list may have the indentation of its key.
        let depth = 2 * (whole.len() - content.len()) + usize::from(item.is_some());
        let start = end - item.unwrap_or(content).len();
        let content = item.unwrap_or(content).split(" #").next()?.trim_end();
        (!content.is_empty() && !content.starts_with('#')).then_some(())?;
        let is_name = |key: &&str| key.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
        let key = content.split_once(": ").map(|(key, _)| key).or_else(|| content.strip_suffix(':'));
        let key = content.split_once('=').map(|(key, _)| key).filter(is_name).or(key).unwrap_or_default();
        let value = if key.is_empty() { content } else { content[key.len() + 1..].trim_start() };
        let bare = |start: usize, word: &str| {
            let quote = usize::from(2 < word.len() && word.starts_with(['"', '\'']) && word.ends_with(['"', '\'']));
            start + quote..start + word.len() - quote
        };
        let (key, value) = (bare(start, key), bare(start + content.len() - value.len(), value));
        open.truncate(open.partition_point(|(outer, _)| *outer < depth));
        let above = open.last().map(|(_, above)| above.clone()).unwrap_or_default();
        let words = [above, text[key.clone()].to_owned(), text[value.clone()].to_owned()];
        // In a list of variables, the name tells the items apart.
        open.push((depth, words[if item.is_some() { 2 } else { 1 }].chars().take(100).collect()));
        Some(Line { words, key, value })
    })
}
