//! Pages as one text: the build writes it, and the program reads it at start, without copying a word.
//!
//! As constants, the pages would be some ten thousand pointers, each of which the loader has to adjust at every start of a
//! position-independent program.

use super::{Affects, At, Each, Need, Page, Text};
use crate::rules::finding::{Confidence, Severity};

/// What can be a part of the text.
pub trait Packed: Sized {
    /// Adds it to the end of a text.
    fn write(&self, text: &mut String);
    /// Takes it from the start of a text, which `write` made.
    fn read(text: &mut &'static str) -> Self;
}

/// Its length in bytes, then itself: nothing has to be searched for an end.
impl Packed for Text {
    fn write(&self, text: &mut String) {
        self.len().write(text);
        text.push_str(self);
    }

    fn read(text: &mut &'static str) -> Self {
        let length = usize::read(text);
        let (word, rest) = text.split_at(length);
        *text = rest;
        word.into()
    }
}

/// A number is one character.
impl Packed for usize {
    fn write(&self, text: &mut String) {
        text.push(u32::try_from(*self).ok().and_then(char::from_u32).expect("a page is short"));
    }

    fn read(text: &mut &'static str) -> Self {
        let mut characters = text.chars();
        let number = characters.next().unwrap_or_default();
        *text = characters.as_str();
        number as Self
    }
}

impl Packed for bool {
    fn write(&self, text: &mut String) {
        usize::from(*self).write(text);
    }

    fn read(text: &mut &'static str) -> Self {
        usize::read(text) != 0
    }
}

impl<T: Packed> Packed for Vec<T> {
    fn write(&self, text: &mut String) {
        self.len().write(text);
        self.iter().for_each(|item| item.write(text));
    }

    fn read(text: &mut &'static str) -> Self {
        (0..usize::read(text)).map(|_| T::read(text)).collect()
    }
}

impl<T: Packed> Packed for Option<T> {
    fn write(&self, text: &mut String) {
        self.is_some().write(text);
        self.iter().for_each(|item| item.write(text));
    }

    fn read(text: &mut &'static str) -> Self {
        bool::read(text).then(|| T::read(text))
    }
}

impl<A: Packed, B: Packed> Packed for (A, B) {
    fn write(&self, text: &mut String) {
        self.0.write(text);
        self.1.write(text);
    }

    fn read(text: &mut &'static str) -> Self {
        (A::read(text), B::read(text))
    }
}

macro_rules! structures {
    ($($name:ident { $($field:ident),* })*) => {$(
        impl Packed for $name {
            fn write(&self, text: &mut String) {
                let Self { $($field),* } = self;
                $($field.write(text);)*
            }

            fn read(text: &mut &'static str) -> Self {
                Self { $($field: Packed::read(text)),* }
            }
        }
    )*};
}

/// A page in the program: what most runs need of it. The pages follow all entries, so that a start touches little memory.
#[derive(Clone, Debug)]
pub struct Entry {
    /// See [`Page::code`].
    pub code: Text,
    /// See [`Page::slug`].
    pub slug: Text,
    /// Whether the rule needs the state of a cluster: it is silent where only files are judged.
    pub is_about_clusters: bool,
    /// See [`Page::keys`].
    pub keys: Vec<Text>,
    /// The length of the packed page.
    pub page_bytes: usize,
}

impl Entry {
    /// The entry of a page, without the page.
    pub fn of(page: &Page) -> Self {
        let is_about_clusters = !page.each.iter().any(Each::is_local) && !page.needs.contains(&Need::Configurations);
        Self {
            code: page.code.clone(),
            slug: page.slug.clone(),
            is_about_clusters,
            keys: page.keys.clone(),
            page_bytes: 0,
        }
    }

    /// Adds a page to `pages`, and returns its entry.
    pub fn packed(page: &Page, pages: &mut String) -> Self {
        let start = pages.len();
        page.write(pages);
        Self { page_bytes: pages.len() - start, ..Self::of(page) }
    }
}

structures! {
    Entry { code, slug, is_about_clusters, keys, page_bytes }
    Page {
        code, slug, group, title, severity, confidence, needs, each, affects, keys, applies, items, when, function, at, message, help,
        fix, unsafe_fix, notes, follows, incident, latent, sources, text
    }
    Affects { leader_only, releases }
    At { route, text, when }
}

macro_rules! choices {
    ($($name:ident { $($variant:ident),* })*) => {$(
        impl Packed for $name {
            fn write(&self, text: &mut String) {
                // Does not compile if one is missing below.
                let ($(Self::$variant)|*) = self;
                let number = [$(Self::$variant),*].iter().position(|variant| variant == self);
                number.expect("all are there").write(text);
            }

            fn read(text: &mut &'static str) -> Self {
                [$(Self::$variant),*][usize::read(text)]
            }
        }
    )*};
}

choices! {
    Severity { Note, Warning, Error }
    Confidence { Low, Medium, High }
    Need {
        Dcs, Dynamic, Pause, Leader, Members, AllMembers, Rest, Status, Initialize, Sync, Failover, Failsafe, History, Patroni, Postgres, Configurations
    }
    Each { Cluster, Members, Configurations, Input, Dynamics, AccessFiles }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_come_back_as_they_were() {
        let full = "---\ncode: X001\nslug: r\nseverity: {error: a, note: true}\nconfidence: low\nneeds: [dcs, configurations]\n\
                    each: [members, dynamics]\naffects: {leader: ['>= 4.0.5, < 4.0.6', '< 3.0.0']}\nkeys: [b]\napplies: b\nwhen: c\n\
                    items: d\nat: [e, {at: f, text: g, when: h}]\nmessage: i\nhelp: j\nfix: o\nunsafe_fix: p\nnotes: [k, l]\nfollows: [X002]\n\
                    latent: true\nsources: [m]\n---\n# Title\n\nProse: „n“.\n";
        let least = "---\ncode: X002\nslug: o\nseverity: error\nmessage: p\nwhen: q\n---\n";
        let pages: Vec<Page> =
            [full, least].into_iter().map(|text| Page::read("group/X.md", text).expect("a page")).collect();
        let mut text = String::new();
        pages.write(&mut text);
        let mut rest: &'static str = text.leak();
        assert_eq!(format!("{:?}", Vec::<Page>::read(&mut rest)), format!("{pages:?}"));
        assert_eq!(rest, "");
    }
}
