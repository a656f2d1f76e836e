//! Configurations that another program completes: below a key of a manifest or of cloud-init, in a heredoc, in a template.

use std::borrow::Cow;
use std::ops::Range;

use patrolint_model::bounds::{MAX_CONFIGURATION_BYTES, MAX_SEARCHED_BYTES};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::yaml;
use patrolint_model::syntax::yaml::YamlError;

use crate::deployment::CONFIGURATIONS;
use crate::forms::Text;
use crate::forms::content::Configuration;
use crate::forms::names::{FileName, Names};
use crate::shell_text::ShellQuoting;
use crate::template::Plain;
use crate::{shell_text, substitution, template};

/// The configurations in a text, and the line on which the search ends if it reaches [`MAX_SEARCHED_BYTES`].
pub(super) fn configurations(text: &Text<'_>) -> (Vec<Configuration>, Option<usize>) {
    let lines = lines(text.text);
    let mut found: Vec<Configuration> = Vec::new();
    let (mut next, mut searched) = (0, 0);
    for (head, line) in lines.iter().enumerate() {
        let own = &text.text[line.clone()];
        let opening = Opening::of(own).or_else(|| is_key_of_data(own, text).then_some(Opening::Indented));
        let Some(opening) = opening.filter(|_| next <= line.start) else { continue };
        if MAX_SEARCHED_BYTES < searched + found.len() * text.text.len() {
            return (found, Some(head + 1));
        }
        let Some(range) = opening.block(text.text, &lines, head) else {
            // Its end was looked for in all the rest.
            searched += if opening == Opening::Indented { 0 } else { text.text.len() - line.end };
            continue;
        };
        searched += range.len();
        let above = &text.text[lines[head.saturating_sub(1)].start..line.end];
        let (block, unknown) = opening.unescaped(&text.text[range.clone()]);
        let block = block.as_ref();
        let names = Names::of_block(block, text.vocabulary);
        let is_part = is_named(above) || opening != Opening::Indented && is_top_of_file(own, block);
        if !(names.are_surely_local() || is_part && names.are_all_local()) {
            continue;
        }
        let mut plain = opening.plain(block);
        plain.filled_in.extend(unknown);
        let read = parsed(text.text, range.start, &plain);
        // A script that contains a configuration has the same keys at its margin; the search goes on inside it.
        let is_script = || block.lines().any(|line| !matches!(Opening::of(line), None | Some(Opening::Indented)));
        if read.tree.is_ok() || names.are_a_whole_configuration() && !is_script() && is_own_mistake(&read) {
            found.push(read);
            next = range.end;
        }
    }
    (found, None)
}

/// A whole text as a template; `None`: it is no YAML, and its marks may be the reason.
pub(super) fn template(text: &str) -> Option<Configuration> {
    (text.len() <= MAX_CONFIGURATION_BYTES).then_some(())?;
    Some(parsed(text, 0, &template::plain(text))).filter(|read| read.tree.is_ok() || is_own_mistake(read))
}

/// The file at this path as a template; `None`: Patroni reads it as it stands.
///
/// `patterns` are those of `sed`, and `None` unless `envsubst` or `sed` is applied to the file.
pub fn completed(path: &str, text: &str, patterns: Option<&[String]>, is_walked: bool) -> Option<Configuration> {
    (patterns.is_some() || FileName::declares_template(path) || is_walked && has_template_syntax(text)).then_some(())?;
    let words = substitution::replaced_words(text, patterns.unwrap_or_default());
    let values = substitution::rewritten_values(text, patterns.unwrap_or_default());
    let mut blanked = text.to_owned();
    words.iter().for_each(|word| blanked.replace_range(word.clone(), &"x".repeat(word.len())));
    let mut plain = template::plain(&blanked);
    plain.filled_in.extend(words.into_iter().chain(values));
    let read = (!plain.filled_in.is_empty()).then(|| parsed(text, 0, &plain))?;
    (read.tree.is_ok() || is_own_mistake(&read)).then_some(read)
}

/// Whether a file in a repository is a template, although nothing that is known fills it in.
fn has_template_syntax(text: &str) -> bool {
    /// Nobody forgets so many values. A program fills them in, such as an operator.
    const MANY_MARKS: usize = 8;
    const HIERA: [&str; 4] = ["%{alias(", "%{lookup(", "%{facts.", "%{::"];
    let values = text.lines().filter(|line| !line.trim_start().starts_with('#') && !line.contains("command"));
    values.clone().any(template::has_foreign_placeholder)
        || MANY_MARKS <= values.filter(|line| line.contains("${") || line.contains("{{")).count()
        || HIERA.iter().any(|mark| text.contains(mark))
        // Without quotes, `{{ name }}` is no YAML at all.
        || text.contains("{{") && yaml::parse(NOWHERE, text).is_err()
}

/// The configuration in a part of a text, which begins at `start` and reads as `plain` without its marks.
fn parsed(text: &str, start: usize, plain: &Plain) -> Configuration {
    let mut tree = yaml::parse(NOWHERE, &plain.text);
    match &mut tree {
        Ok(tree) => tree.shift(start),
        Err(YamlError { span, .. }) => (span.start, span.end) = (span.start + start, span.end + start),
    }
    let moved = |places: &[Range<usize>]| places.iter().map(|place| place.start + start..place.end + start).collect();
    let (filled_in, conditional) = (Some(moved(&plain.filled_in)), moved(&plain.conditional));
    Configuration { text: text.to_owned(), tree, filled_in, conditional }
}

/// Whether a text is no YAML whatever is filled in: each mark is part of a value, and the error is not on a line with a mark.
fn is_own_mistake(read: &Configuration) -> bool {
    let Some(error) = read.tree.as_ref().err().filter(|error| !error.is_bound) else { return false };
    let Some((before, after)) = read.text.split_at_checked(error.span.start) else { return false };
    let line = before.rfind('\n').map_or(0, |at| at + 1)..before.len() + after.find('\n').unwrap_or(after.len());
    let is_in_value = |mark: &Range<usize>| {
        let lead = read.text[..mark.start].rsplit('\n').next().unwrap_or_default().trim_start();
        let is_on_one_line = !read.text[mark.clone()].contains('\n');
        is_on_one_line && (lead.contains(": ") || lead.starts_with(['-', '#'])) && !line.contains(&mark.start)
    };
    // Signs of a template language that is not known here.
    let is_plain = !read.text[line.clone()].contains(['{', '}', '$', '%', '<', '@', '`', '\\']);
    is_plain && read.conditional.is_empty() && read.filled_in.iter().flatten().all(is_in_value)
}

/// Whether the name of a variable that holds a configuration stands there: `SPILO_CONFIGURATION: |`, or on the line above `value: |`.
fn is_named(head: &str) -> bool {
    let mut lines = head.lines().rev();
    let is_in = |line: Option<&str>| line.is_some_and(|line| CONFIGURATIONS.iter().any(|name| line.contains(name)));
    let own = lines.next();
    is_in(own) || own.is_some_and(|line| line.trim_start().starts_with("value:")) && is_in(lines.next())
}

/// Whether a line begins a mapping that Puppet or Salt may write to a file as it is: one in Hiera's data or in a pillar.
fn is_key_of_data(line: &str, text: &Text<'_>) -> bool {
    let is_data = text.file.name.ends_with(".sls") || text.file.is_yaml() && line.contains("::");
    is_data && line.trim_end().ends_with(':') && !line.trim_start().starts_with('#')
}

/// Whether a script writes or appends a block to a file of Patroni, and the block is not indented to continue a section.
fn is_top_of_file(head: &str, block: &str) -> bool {
    let is_at_margin = block.lines().any(|line| line.starts_with(|first: char| first.is_ascii_lowercase()));
    is_at_margin && head.contains("patroni") && (head.contains(".yml") || head.contains(".yaml"))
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

/// How a line begins a text of several lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Opening<'a> {
    /// `key: |` or `- >-`: the text ends where the indentation does.
    Indented,
    /// `<<EOF`, or `<<-EOF`, after which the shell removes leading tabs. After `<<'EOF'` the text is literal.
    Heredoc { word: &'a str, strips_tabs: bool, is_literal: bool },
    /// `echo "`, with the offset behind the quote.
    Quoted { quote: char, start: usize, is_format: bool },
}

impl<'a> Opening<'a> {
    fn of(line: &'a str) -> Option<Self> {
        if line.trim_start().starts_with('#') {
            return None;
        }
        Self::heredoc(line).or_else(|| Self::scalar(line)).or_else(|| Self::quoted(line))
    }

    fn heredoc(line: &'a str) -> Option<Self> {
        let (_, rest) = line.split_once("<<")?;
        let word = rest.trim_start_matches(['-', '~']).trim_start().trim_start_matches(['"', '\'', '\\']);
        let end = word.find(|character: char| !character.is_alphanumeric() && character != '_').unwrap_or(word.len());
        let is_literal = rest[..rest.len() - word.len()].ends_with(['"', '\'', '\\']);
        (0 < end).then(|| Self::Heredoc { word: &word[..end], strips_tabs: rest.starts_with('-'), is_literal })
    }

    fn scalar(line: &str) -> Option<Self> {
        let line = line.split(" #").next().unwrap_or(line).trim_end();
        let head =
            line.trim_end_matches(|character: char| matches!(character, '-' | '+') || character.is_ascii_digit());
        head.strip_suffix(['|', '>'])?.ends_with([':', '-', ' ']).then_some(Self::Indented)
    }

    fn quoted(line: &str) -> Option<Self> {
        let command = line.find("echo ").or_else(|| line.find("printf "))?;
        let start = command + line[command..].find(['"', '\''])? + 1;
        let quote = line[..start].chars().next_back()?;
        let is_format = line[command..].starts_with("printf ");
        shell_text::quoted_length(&line[start..], quote).is_none().then_some(Self::Quoted { quote, start, is_format })
    }

    /// Where the text stands that the line `head` begins; `None`: it is empty or too large, or it has no end.
    fn block(self, text: &str, lines: &[Range<usize>], head: usize) -> Option<Range<usize>> {
        let line = |number: usize| &text[lines[number].clone()];
        let indent = |line: &str| line.len() - line.trim_start().len();
        let mut below = head + 1..lines.len();
        let until = |end: usize| (head + 1 < end).then(|| lines[head + 1].start..lines[end - 1].end);
        let block = match self {
            Self::Indented => {
                let margin = indent(line(head));
                let is_outside = |number: &usize| !line(*number).trim().is_empty() && indent(line(*number)) <= margin;
                until(below.find(is_outside).unwrap_or(lines.len()))?
            }
            // In `ssh host "cat <<EOF`, the quote ends behind the word.
            Self::Heredoc { word, .. } => {
                until(below.find(|number| line(*number).trim().trim_end_matches(['"', '\'', ')']) == word)?)?
            }
            Self::Quoted { quote, start, .. } => {
                let start = lines[head].start + start;
                start..start + shell_text::quoted_length(&text[start..], quote)?
            }
        };
        (block.len() <= MAX_CONFIGURATION_BYTES).then_some(block)
    }

    /// The block without the escapes of a shell, and what is unknown because of them.
    fn unescaped(self, block: &str) -> (Cow<'_, str>, Vec<Range<usize>>) {
        let quoting = match self {
            Self::Indented | Self::Heredoc { is_literal: true, .. } => return (block.into(), Vec::new()),
            Self::Heredoc { .. } => ShellQuoting::Heredoc,
            Self::Quoted { quote, is_format, .. } => ShellQuoting::Word { quote, is_format },
        };
        let (block, unknown) = shell_text::unescaped(block, quoting);
        (block.into(), unknown)
    }

    /// The block without its marks.
    fn plain(self, block: &str) -> Plain {
        let mut plain = template::plain(block);
        if matches!(self, Self::Heredoc { strips_tabs: true, .. }) {
            // Blanks keep the offsets, and the structure as long as all lines have the same number of tabs.
            let blanked = |line: &str| {
                let rest = line.trim_start_matches('\t');
                " ".repeat(line.len() - rest.len()) + rest
            };
            plain.text = plain.text.split_inclusive('\n').map(blanked).collect();
        }
        plain
    }
}
