//! Which of the releases that a repository pins applies to which configuration.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt;

use patrolint_formats::path::directory;
use patrolint_formats::pins::{PinKind, PinStatement, Software};
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::source_map::{SourceId, one_line};
use patrolint_model::version::PatroniVersion;
use patrolint_repositories::rendering::Rendering;

use crate::snapshot::node::Given;
use crate::snapshot::{LocalConfiguration, ReadFile, Snapshot};

/// The releases that a repository pins for a node or a cluster. Whatever the user or a live member states outranks them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pinned {
    /// The release of Patroni.
    pub patroni: Option<PatroniVersion>,
    /// The major version of PostgreSQL.
    pub postgres: Option<PostgresVersion>,
}

/// A pin that applies to some configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UsedPin {
    /// What it is about.
    pub software: Software,
    /// The release.
    pub version: String,
    /// The file that states it; if no single line does, the template whose variables name it.
    pub file: String,
    /// The line, from 1.
    pub line: Option<usize>,
}

/// `Patroni 3.3.2 (requirements.txt:4)`
impl fmt::Display for UsedPin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { software, version, file, line } = self;
        let (name, file) = (software.name(), one_line(file));
        match line {
            Some(line) => write!(formatter, "{name} {version} ({file}:{line})"),
            None => write!(formatter, "{name} {version} (the variables of {file})"),
        }
    }
}

/// The major in a version such as `16` or `16.4.0`. A repository gets the minor releases of PostgreSQL without a change.
pub(crate) fn postgres_major(text: &str) -> Option<PostgresVersion> {
    text.parse::<PostgresVersion>().ok().filter(|it| it.major() == 9).or_else(|| text.split('.').next()?.parse().ok())
}

/// An exact release such as `3.3.2` or `3.3.2-1.pgdg120+1`. Two numbers alone name a series.
///
/// A release of Patroni 1 counts, because the oldest known one is nearer to it than the newest. So does one that can be new.
fn patroni_release(text: &str) -> Option<PatroniVersion> {
    let has_patch = text.split('.').nth(2).is_some_and(|patch| patch.starts_with(|first: char| first.is_ascii_digit()));
    text.parse().ok().filter(|release: &PatroniVersion| {
        has_patch && (release.is_known() || is_of_patroni_1(*release) || release.can_be_new())
    })
}

fn is_of_patroni_1(release: PatroniVersion) -> bool {
    (PatroniVersion::new(1, 1, 0)..PatroniVersion::new(1, 7, 0)).contains(&release)
}

/// The release as reports write it; `None`: the text names no single one.
fn normalised(software: Software, text: &str) -> Option<String> {
    match software {
        Software::Patroni => patroni_release(text).map(|release| release.to_string()),
        Software::Postgres => postgres_major(text).map(|major| major.to_string()),
    }
}

/// The statements, by the folder whose configurations they are about.
struct Scopes<'a> {
    /// `None`: they conflict, or leave the release open.
    by_folder: HashMap<(Software, &'a str), Option<UsedPin>>,
    /// The first line that states each release.
    by_version: HashMap<(Software, String), UsedPin>,
}

impl<'a> Scopes<'a> {
    /// A statement belongs to the nearest folder around it that contains a configuration.
    fn of(statements: &'a [PinStatement], configurations: &[String]) -> Self {
        let folders: HashSet<&str> = configurations.iter().flat_map(|file| ancestors(file)).collect();
        let mut scopes = Self { by_folder: HashMap::new(), by_version: HashMap::new() };
        let variables = statements.iter().filter(|it| it.kind == PinKind::Variable && !is_role_default(it));
        let overridden: BTreeSet<Software> = variables.map(|it| it.software).collect();
        let (defaults, others): (Vec<_>, Vec<_>) = statements.iter().partition(|it| is_role_default(it));
        for statement in others.into_iter().chain(defaults) {
            let pin = stated_pin(statement);
            // The tag of an image is often the image's own version.
            let is_known = |pin: &UsedPin| pin.version.parse().is_ok_and(PatroniVersion::is_known);
            let pin = pin
                .filter(|pin| statement.kind != PinKind::Image || pin.software != Software::Patroni || is_known(pin));
            if let Some(pin) = &pin {
                scopes.by_version.entry((pin.software, pin.version.clone())).or_insert_with(|| pin.clone());
            }
            let is_own_version_of_image = pin.is_none() && statement.kind == PinKind::Image;
            if is_own_version_of_image || is_role_default(statement) && overridden.contains(&statement.software) {
                continue;
            }
            let Some(folder) = ancestors(&statement.file).find(|folder| folders.contains(folder)) else { continue };
            let known = scopes.by_folder.entry((statement.software, folder)).or_insert_with(|| pin.clone());
            known.take_if(|known| pin.is_none_or(|pin| pin.version != known.version));
        }
        scopes
    }

    /// The pin for a file. The variables of a rendering outrank the tree, even if they leave the release open.
    fn pin(&self, software: Software, file: &str, rendering: Option<&Rendering>) -> Option<UsedPin> {
        let variable = rendering.and_then(|rendering| match software {
            Software::Patroni => rendering.patroni.as_deref(),
            Software::Postgres => rendering.postgres.as_deref(),
        });
        let Some(variable) = variable else {
            return ancestors(file).find_map(|folder| self.by_folder.get(&(software, folder)).cloned())?;
        };
        // It may be a package, as in `patroni[etcd3]==4.0.6`.
        let exact = variable.split_once("==").map_or(variable, |(_, version)| version);
        let version = normalised(software, exact.trim())?;
        let stated = self.by_version.get(&(software, version.clone())).cloned();
        stated.or_else(|| Some(UsedPin { software, version, file: file.to_owned(), line: None }))
    }
}

/// The folders around a file, the nearest first.
fn ancestors(file: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(directory(file)), |folder| (!folder.is_empty()).then(|| directory(folder)))
}

impl Snapshot {
    /// Gives each configuration the releases that are pinned for it.
    pub(crate) fn apply_pins(&mut self, statements: &[PinStatement], renderings: &HashMap<SourceId, &Rendering>) {
        if statements.is_empty() && renderings.is_empty() {
            return;
        }
        let Self { sources, configurations, drafts, clusters, pins, read, skipped, .. } = self;
        let live = clusters.iter().filter(|cluster| cluster.deciding_release(Given::default()).is_some());
        let live: HashSet<&str> = live.map(|cluster| cluster.scope.as_str()).collect();
        let is_live = |scope: &str| live.contains(scope) || live.contains("");
        let mut targets: Vec<(SourceId, bool, &mut Pinned)> = Vec::new();
        for node in configurations.iter_mut().filter(|node| !is_live(node.scope.as_deref().unwrap_or_default())) {
            targets.push((node.source, node.postgres_by_path().is_some(), &mut node.pinned));
        }
        // The images of an operator's cluster are chosen by the operator.
        for draft in drafts.iter_mut().filter(|draft| draft.managed.is_none() && !is_live(&draft.scope)) {
            let config = draft.dcs.as_ref().and_then(|dcs| dcs.keys.get("config"));
            targets.extend(config.map(|config| config.source).map(|source| (source, false, &mut draft.pinned)));
        }
        let files: Vec<String> = targets.iter().map(|(source, ..)| sources.get(*source).name.clone()).collect();
        let (scopes, mut used) = (Scopes::of(statements, &files), BTreeSet::new());
        let packages = statements.iter().filter(|it| it.software == Software::Postgres && it.kind == PinKind::Package);
        let installed: HashSet<String> = packages.filter_map(|it| Some(stated_pin(it)?.version)).collect();
        for ((source, has_postgres, pinned), file) in targets.into_iter().zip(&files) {
            let pin = |software| scopes.pin(software, file, renderings.get(&source).copied());
            let patroni = pin(Software::Patroni);
            // A version in a path outranks the pin, and can be compared with it only if that is what gets installed.
            let postgres = pin(Software::Postgres).filter(|pin| !has_postgres || installed.contains(&pin.version));
            pinned.patroni = patroni.as_ref().and_then(|pin| pin.version.parse().ok());
            pinned.postgres = postgres.as_ref().and_then(|pin| pin.version.parse().ok());
            used.extend(patroni.into_iter().chain(postgres.filter(|_| !has_postgres)));
        }
        *pins = used.into_iter().collect();
        let files: HashSet<&str> = pins.iter().map(|pin| pin.file.as_str()).collect();
        let newly_used = skipped.extract_if(.., |file| files.contains(file.name.as_str()));
        read.extend(newly_used.map(|file| ReadFile { name: file.name, form: "a file that pins a release".into() }));
    }

    /// Forgets that pins and inferred releases apply where the user has stated the release.
    pub fn drop_overridden_pins(&mut self, given: Given) {
        self.given_release = given.patroni;
        self.pins.retain(|pin| match pin.software {
            Software::Patroni => given.patroni.is_none(),
            Software::Postgres => given.postgres.is_none(),
        });
        if given.patroni.is_some() {
            self.clusters.iter_mut().for_each(|cluster| cluster.inferred_releases = None);
        }
    }
}

/// The release of Patroni that all these nodes are pinned to.
pub fn common_release(nodes: &[&LocalConfiguration]) -> Option<PatroniVersion> {
    nodes.first()?.pinned.patroni.filter(|first| nodes.iter().all(|node| node.pinned.patroni == Some(*first)))
}

fn stated_pin(statement: &PinStatement) -> Option<UsedPin> {
    let version = normalised(statement.software, statement.version.as_deref()?)?;
    Some(UsedPin { software: statement.software, version, file: statement.file.clone(), line: Some(statement.line) })
}

/// Whether it is a default of an Ansible role, which every other variable overrides.
fn is_role_default(statement: &PinStatement) -> bool {
    statement.kind == PinKind::Variable && directory(&statement.file).split('/').any(|folder| folder == "defaults")
}
