//! One wording of a message: literal text with typed blanks, and how a text is matched against it.

use std::ops::Range;

/// So many places for the end of a blank are tried in one match.
const MAX_STEPS: usize = 200;

/// What a blank holds. `events/README.md` describes each type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum FieldType {
    /// A member of the cluster.
    Member,
    /// A list of members.
    Members,
    /// A role, slot, parameter or the like.
    Name,
    /// A host name or an address.
    Host,
    /// A URL.
    Url,
    /// A file or a library.
    Path,
    /// A number.
    Number,
    /// A WAL position or another hexadecimal number.
    Lsn,
    /// The value of a setting.
    Value,
    /// A shell command.
    Command,
    /// Never shown.
    Secret,
    /// Anything, such as the error of another program.
    #[strum(serialize = "text", serialize = "")]
    Text,
}

/// A blank, and the literal text after it.
#[derive(Clone, Debug)]
pub struct Blank {
    /// The name of the field; in a translation, the number of the English blank.
    pub(crate) name: &'static str,
    /// What it holds.
    pub(crate) kind: FieldType,
    /// The literal text after it.
    pub after: &'static str,
    is_quoted: bool,
}

/// A message as a program's source has it.
#[derive(Clone, Debug)]
pub struct Wording {
    /// As it is written in the catalogue.
    pub source: &'static str,
    /// The literal text before the first blank.
    pub start: &'static str,
    /// The blanks in their order.
    pub blanks: Vec<Blank>,
    /// The length of all literal text.
    pub(crate) literal_bytes: usize,
    /// The number of literal words.
    pub(crate) words: usize,
}

/// Where a text has the fields of a wording.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filling {
    /// One for each blank.
    pub fields: Vec<Range<usize>>,
    /// Where the wording ends. The text can go on.
    pub end: usize,
}

impl FieldType {
    /// Whether it is one word unless it is quoted.
    fn is_word(self) -> bool {
        matches!(self, Self::Member | Self::Name | Self::Host | Self::Url | Self::Number | Self::Lsn)
    }
}

impl Blank {
    fn accepts(&self, text: &str) -> bool {
        match self.kind {
            // Python writes None for a number that is not known, and a capture has masks.
            FieldType::Number | FieldType::Lsn if matches!(text, "None" | "***") => true,
            FieldType::Number => {
                text.trim_start_matches(['-', '+']).starts_with(|first: char| first.is_ascii_digit())
                    && !text.contains(' ')
            }
            FieldType::Lsn => {
                !text.is_empty()
                    && text
                        .bytes()
                        .all(|byte| byte.is_ascii_hexdigit() || matches!(byte, b'/' | b'x' | b'.') || self.is_quoted)
            }
            kind if kind.is_word() => !text.contains(if self.is_quoted { '"' } else { ' ' }),
            _ => true,
        }
    }

    /// Whether the field is between quotes in the message.
    pub(crate) fn is_quoted(&self) -> bool {
        self.is_quoted
    }
}

impl Wording {
    /// Reads `{name:type}`, `{type}`, the `{}` of Patroni's recorded messages and the `{1}` of translations. Other braces are literal.
    pub(crate) fn parse(source: &'static str) -> Self {
        let mut wording = Self { source, start: source, blanks: Vec::new(), literal_bytes: 0, words: 0 };
        let mut literal_start = 0;
        for (open, _) in source.match_indices('{') {
            let Some((inside, _)) = source[open + 1..].split_once('}') else { break };
            let (name, kind) =
                inside.split_once(':').unwrap_or((inside, if inside.parse::<u8>().is_ok() { "" } else { inside }));
            let Some(kind) = kind.parse::<FieldType>().ok().filter(|_| !name.contains(['{', ' ', '"'])) else {
                continue;
            };
            let before = &source[literal_start..open];
            *wording.blanks.last_mut().map_or(&mut wording.start, |blank| &mut blank.after) = before;
            literal_start = open + inside.len() + 2;
            wording.blanks.push(Blank {
                name,
                kind,
                after: &source[literal_start..],
                is_quoted: before.ends_with(['"', '\'']),
            });
        }
        wording.literal_bytes = wording.literals().map(str::len).sum();
        // Chinese and Japanese have no blanks between words.
        let count = |word: &str| {
            word.chars()
                .filter(|letter| '\u{3000}' <= *letter)
                .count()
                .div_ceil(2)
                .max(word.contains(char::is_alphabetic).into())
        };
        wording.words = wording.literals().flat_map(|literal| literal.split(' ')).map(count).sum();
        wording
    }

    /// The literal parts in their order.
    pub fn literals(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.start).chain(self.blanks.iter().map(|blank| blank.after))
    }

    /// Matches a text from its first character on. A match of the whole text is preferred.
    pub(crate) fn fill(&self, text: &str) -> Option<Filling> {
        text.starts_with(self.start).then_some(())?;
        let mut filling = Filling::default();
        [true, false]
            .into_iter()
            .any(|is_whole| self.fill_from(text, self.start.len(), is_whole, &mut filling, &mut { MAX_STEPS }))
            .then_some(filling)
    }

    fn fill_from(&self, text: &str, at: usize, is_whole: bool, filling: &mut Filling, steps: &mut usize) -> bool {
        let Some(blank) = self.blanks.get(filling.fields.len()) else {
            filling.end = at;
            return at == text.len() || !is_whole && self.can_go_on_with(text, at);
        };
        let rest = &text[at..];
        let is_last = filling.fields.len() + 1 == self.blanks.len();
        let mut try_length = |length: usize| {
            if *steps == 0 || !blank.accepts(&rest[..length]) {
                return false;
            }
            *steps -= 1;
            filling.fields.push(at..at + length);
            let is_filled = self.fill_from(text, at + length + blank.after.len(), is_whole, filling, steps);
            filling.fields.truncate(filling.fields.len() - usize::from(!is_filled));
            is_filled
        };
        match blank.after {
            "" if blank.kind.is_word() => {
                try_length(rest.split(' ').next().unwrap_or_default().trim_end_matches([',', ';', ':']).len())
            }
            "" => try_length(if is_last { rest.len() } else { 0 }),
            after if is_last && is_whole => rest.strip_suffix(after).is_some_and(|field| try_length(field.len())),
            after if positions(rest, after).take(MAX_STEPS).any(&mut try_length) => true,
            // An empty last field takes the blank before it along, because the line is trimmed.
            after
                if filling.fields.len() + 2 == self.blanks.len()
                    && self.blanks[self.blanks.len() - 1].after.is_empty() =>
            {
                let field = after
                    .strip_suffix(' ')
                    .filter(|after| !after.is_empty())
                    .and_then(|after| rest.strip_suffix(after));
                let Some(field) = field.filter(|field| blank.accepts(field)) else { return false };
                filling.fields.extend([at..at + field.len(), text.len()..text.len()]);
                filling.end = text.len();
                true
            }
            _ => false,
        }
    }

    /// Whether the rest of a text is an addition to the message, and not the rest of another sentence.
    fn can_go_on_with(&self, text: &str, at: usize) -> bool {
        const LONG_WORDS: usize = 4;
        let (before, rest) = text.split_at(at);
        let Some(next) = rest.strip_prefix(' ').and_then(|rest| rest.split(' ').next()) else {
            return rest.starts_with([':', ',', '.', ';', '!'])
                && rest[1..].chars().next().is_none_or(|next| matches!(next, ' ' | '.'));
        };
        before.ends_with(['.', ':', '!'])
            || next.starts_with(['(', '[', '{', '|', '-'])
            || next.contains('=')
            || LONG_WORDS <= self.words
    }

    /// Matches a text whose end a pager has cut off. Half a word may be another one, so only a last field of free text may be lost.
    pub(crate) fn fill_cut(&self, text: &str) -> Option<Filling> {
        /// So many bytes of the literal text have to be there.
        const MIN_BYTES: usize = 18;
        let mut filling = Filling { fields: Vec::new(), end: text.len() };
        if self.blanks.is_empty() {
            return (MIN_BYTES <= text.len() && self.start.starts_with(text)).then_some(filling);
        }
        let (mut at, mut known) = (text.starts_with(self.start).then_some(self.start.len())?, self.start.len());
        for Blank { after, .. } in &self.blanks {
            let rest = &text[at..];
            let begun =
                || (2..after.len()).rev().find(|length| after.get(..*length).is_some_and(|it| rest.ends_with(it)));
            let whole = rest.find(after).filter(|_| !after.is_empty()).map(|length| (length, after.len()));
            let Some((length, literal)) = whole.or_else(|| begun().map(|literal| (rest.len() - literal, literal)))
            else {
                break;
            };
            filling.fields.push(at..at + length);
            (at, known) = (at + length + literal, known + literal);
        }
        if filling.fields.len() + 1 == self.blanks.len() && self.blanks[filling.fields.len()].kind == FieldType::Text {
            filling.fields.push(text.len()..text.len());
        }
        let accepts = self.blanks.iter().zip(&filling.fields).all(|(blank, field)| blank.accepts(&text[field.clone()]));
        (MIN_BYTES <= known && filling.fields.len() == self.blanks.len() && accepts).then_some(filling)
    }
}

/// Whether a short text stands in another one, which can be long enough for a prepared search to pay.
pub(super) fn contains(text: &str, part: &str) -> bool {
    const LONG_BYTES: usize = 1_000;
    match text.len() {
        ..LONG_BYTES => positions(text, part).next().is_some(),
        _ => memchr::memmem::find(text.as_bytes(), part.as_bytes()).is_some(),
    }
}

/// Where a short text stands in another one. The searchers of the standard library take longer to prepare than a line takes to search.
pub(super) fn positions(text: &str, part: &str) -> impl Iterator<Item = usize> {
    let (text, part) = (text.as_bytes(), part.as_bytes());
    let candidates = memchr::memchr_iter(part.first().copied().unwrap_or_default(), text);
    candidates.filter(move |at| text[*at..].starts_with(part))
}
