//! The catalogues of all programs as data. Each is read at its first use, so that a command without logs pays nothing.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::LazyLock;

use patrolint_formats::log::Program;
use patrolint_formats::pasted;

use crate::message::shown::Shown;
use crate::message::wording::{Wording, contains};

/// What an event means for the cluster, which also decides how its repetitions are folded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum EventClass {
    /// Part of normal operation, whatever its level.
    Routine,
    /// An error of an application.
    Client,
    /// The result of a healthy HA loop.
    State,
    /// A step or a change that is no failure.
    #[default]
    Notice,
    /// Something went wrong, whatever its level.
    Failure,
    /// A request, or a change of a role or a leader.
    Milestone,
}

/// An event that a catalogue names.
#[derive(Clone, Debug)]
pub struct EventDefinition {
    /// Such as `postgres.password_failed`.
    pub id: &'static str,
    /// Its class.
    pub class: EventClass,
    /// What it shows about the member that wrote it.
    pub(crate) shown: Shown,
    /// What it means, if the catalogue says so.
    pub meaning: Option<&'static str>,
    /// The fields that this wording implies without naming them, as `name=value` with blanks between them.
    pub(crate) implied_fields: &'static str,
}

/// A wording, and whose it is.
#[derive(Clone, Debug)]
pub struct CatalogueEntry {
    /// The wording.
    pub wording: Wording,
    /// The program that writes it.
    pub program: Program,
    /// Where it comes from.
    pub origin: EntryOrigin,
}

/// Where a wording comes from.
#[derive(Clone, Debug)]
pub enum EntryOrigin {
    /// A catalogue names it.
    Named(EventDefinition),
    /// It was recorded from the program's source.
    Recorded {
        /// Its level there.
        level: &'static str,
        /// The source file, for Patroni with the function.
        file: &'static str,
        /// The releases that have it.
        releases: &'static str,
    },
    /// It is a translation.
    Translated {
        /// The line of the English wording in `postgresql.tsv`, from 1.
        line: usize,
        /// Such as `de`.
        language: &'static str,
    },
}

/// Wordings, found by how they begin.
#[derive(Debug)]
pub struct Catalogue {
    /// All wordings, in the order of their files.
    pub entries: Vec<CatalogueEntry>,
    by_start: HashMap<&'static [u8], Vec<usize>>,
    /// Those that begin with a blank, the longest first, each with its longest literal part.
    without_start: Vec<(usize, &'static str)>,
}

/// A wording is indexed by the longest of these prefixes that its first literal part has.
const PREFIX_BYTES: [usize; 4] = [20, 11, 5, 1];

macro_rules! with_names {
    ($folder:literal, $extension:literal, $($name:literal),*) => { [$(($name, include_str!(concat!($folder, $name, $extension)))),*] };
}

/// The events that the catalogues name.
pub static NAMED: LazyLock<Catalogue> = LazyLock::new(|| {
    let files = with_names!(
        "events/",
        ".txt",
        "patroni",
        "postgres",
        "etcd",
        "consul",
        "zookeeper",
        "kernel",
        "systemd",
        "kubernetes",
        "pgbackrest",
        "walg"
    );
    Catalogue::of(files.iter().flat_map(|(_, text)| text.split("\n[").skip(1)).flat_map(named_entries).collect())
});

/// All messages of PostgreSQL, in the order of `postgresql.tsv`, and then those of Patroni.
pub static RECORDED: LazyLock<Catalogue> = LazyLock::new(|| {
    let entry = |program: Program, line: &'static str| {
        let mut columns = line.split('\t');
        let (wording, level, file, releases) = (columns.next()?, columns.next()?, columns.next()?, columns.next()?);
        let program = if level == "patronictl" { Program::Patronictl } else { program };
        Some(CatalogueEntry {
            wording: Wording::parse(wording),
            program,
            origin: EntryOrigin::Recorded { level, file, releases },
        })
    };
    let files =
        [(Program::Postgres, include_str!("events/postgresql.tsv")), (Program::Patroni, include_str!("recorded.tsv"))];
    Catalogue::of(
        files
            .into_iter()
            .flat_map(|(program, text)| text.lines().filter_map(move |line| entry(program, line)))
            .collect(),
    )
});

/// PostgreSQL's messages in other languages.
pub(crate) static TRANSLATED: LazyLock<Catalogue> = LazyLock::new(|| {
    // Lines of a log lose their typographic quotes and blanks, so the translations have to lose them, too.
    static TEXTS: LazyLock<Vec<(&str, String)>> = LazyLock::new(|| {
        let files = with_names!(
            "events/translations/",
            ".tsv",
            "de",
            "es",
            "fr",
            "it",
            "ja",
            "ko",
            "pt_BR",
            "ru",
            "sv",
            "uk",
            "zh_CN"
        );
        files.iter().map(|(language, text)| (*language, pasted::clean(text).into_owned())).collect()
    });
    let entry = |language: &'static str, line: &'static str| {
        let (number, wording) = line.trim_end().split_once('\t')?;
        let origin = EntryOrigin::Translated { line: number.parse().ok()?, language };
        Some(CatalogueEntry { wording: Wording::parse(wording), program: Program::Postgres, origin })
    };
    Catalogue::of(
        TEXTS.iter().flat_map(|(language, text)| text.lines().filter_map(|line| entry(language, line))).collect(),
    )
});

/// Reads an event from behind the bracket of its header on.
fn named_entries(section: &'static str) -> Vec<CatalogueEntry> {
    let mut lines = section.lines().filter(|line| !line.is_empty() && !line.starts_with("# ") && *line != "#");
    let (id, header) = lines.next().and_then(|header| header.split_once("] ")).expect("the tests read every header");
    let (class, facts) = header.split_once(' ').unwrap_or((header, ""));
    let shown = facts.parse().expect("the tests read every fact");
    let class = class.parse().expect("the tests read every class");
    let program = match id.split('.').next().unwrap_or_default() {
        "walg" => Program::WalG,
        // Other prefixes, such as `initdb` and `libpq`, name parts of PostgreSQL.
        prefix => prefix.parse().unwrap_or(Program::Postgres),
    };
    let meaning = lines.clone().find_map(|line| line.strip_prefix("= "));
    let mut lines = lines.filter(|line| !line.starts_with("= ")).peekable();
    let mut entries = Vec::new();
    while let Some(line) = lines.next() {
        let implied_fields = lines.next_if(|next| next.starts_with("+ ")).map_or("", |next| &next[2..]);
        let origin = EntryOrigin::Named(EventDefinition { id, class, shown, meaning, implied_fields });
        entries.push(CatalogueEntry { wording: Wording::parse(line), program, origin });
    }
    entries
}

impl EventClass {
    /// Its name in the catalogues and in JSON.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

impl CatalogueEntry {
    /// The event, if a catalogue names it.
    pub fn definition(&self) -> Option<&EventDefinition> {
        match &self.origin {
            EntryOrigin::Named(definition) => Some(definition),
            _ => None,
        }
    }
}

impl Catalogue {
    fn of(entries: Vec<CatalogueEntry>) -> Self {
        let (mut by_start, mut without_start) = (HashMap::<_, Vec<usize>>::new(), Vec::new());
        for (index, CatalogueEntry { wording, .. }) in entries.iter().enumerate() {
            match PREFIX_BYTES.iter().find_map(|length| wording.start.as_bytes().get(..*length)) {
                Some(prefix) => by_start.entry(prefix).or_default().push(index),
                None => without_start
                    .push((index, wording.literals().max_by_key(|part| part.len()).unwrap_or_default().trim_end())),
            }
        }
        without_start.sort_by_key(|(index, _)| Reverse(entries[*index].wording.literal_bytes));
        Self { entries, by_start, without_start }
    }

    /// The wordings that begin as a text does.
    pub(super) fn beginning_like<'c>(&'c self, text: &str) -> impl Iterator<Item = &'c CatalogueEntry> {
        let lists = PREFIX_BYTES.iter().filter_map(|length| self.by_start.get(text.as_bytes().get(..*length)?));
        lists.flatten().map(|index| &self.entries[*index])
    }

    /// The wordings that begin with a blank, have more literal text than this, and whose longest part is in a text.
    pub(super) fn within<'c>(
        &'c self,
        text: &str,
        least_bytes: usize,
        is_wanted: impl Fn(&CatalogueEntry) -> bool,
    ) -> impl Iterator<Item = &'c CatalogueEntry> {
        let entries = self.without_start.iter().map(|(index, part)| (&self.entries[*index], part));
        entries
            .take_while(move |(entry, _)| least_bytes < entry.wording.literal_bytes)
            .filter(move |(entry, part)| is_wanted(entry) && contains(text, part))
            .map(|(entry, _)| entry)
    }
}
