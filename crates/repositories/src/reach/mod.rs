//! Which files of a repository bear on its clusters, and which parts of them.
//!
//! The evaluation of each tool notes what it has used. [`Reach::complete`] adds what those files refer to, and the files that hand
//! a configuration to Patroni. A change of any other file is unrelated to the clusters.

pub mod compose;
mod references;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use memchr::memmem;

use patrolint_formats::input::RawFile;

/// The programs of a cluster.
const SERVICES: [&str; 8] = ["patroni", "spilo", "postgres", "pg_", "etcd", "consul", "haproxy", "pgbouncer"];

/// The files that bear on the clusters, by their paths.
#[derive(Clone, Debug, Default)]
pub struct Reach(BTreeMap<String, Extent>);

/// How much of a file bears on the clusters.
#[derive(Clone, Debug)]
pub(crate) enum Extent {
    Whole,
    /// The variables of these names, wherever it sets them.
    Variables(Arc<BTreeSet<String>>),
    /// What stands below these routes of keys.
    Sections(BTreeSet<Vec<String>>),
}

impl Reach {
    /// Adds a file, or more of it.
    pub(crate) fn add(&mut self, path: &str, extent: Extent) {
        match (self.0.get_mut(path), extent) {
            (None, extent) => _ = self.0.insert(path.to_owned(), extent),
            (Some(Extent::Sections(known)), Extent::Sections(more)) => known.extend(more),
            (Some(Extent::Variables(known)), Extent::Variables(more)) => {
                Arc::make_mut(known).extend(more.iter().cloned());
            }
            (Some(known), _) => *known = Extent::Whole,
        }
    }

    /// Adds what another tool has reached.
    pub fn extend(&mut self, other: Self) {
        other.0.into_iter().for_each(|(path, extent)| self.add(&path, extent));
    }

    /// Adds the files that were `used` without a tool, and follows the references from and to all of them.
    ///
    /// `containers` are those that are known to belong to a cluster, each with the path of its Compose file.
    #[must_use]
    pub fn complete(mut self, files: &[RawFile], used: &BTreeSet<&str>, containers: &[(&str, &str)]) -> Self {
        let of_tools = BTreeSet::from_iter(self.0.keys().cloned());
        for file in files.iter().filter(|file| !of_tools.contains(&file.name)) {
            compose::add_to(&mut self, file, files, used, containers);
        }
        used.iter().for_each(|path| self.add_unless_known(path));
        references::add_handlers(&mut self, files, used);
        references::add_included(&mut self, files);
        self
    }

    fn add_unless_known(&mut self, path: &str) {
        self.0.entry(path.to_owned()).or_insert(Extent::Whole);
    }

    pub(crate) fn extent(&self, path: &str) -> Option<&Extent> {
        self.0.get(path)
    }
}

/// Whether a text names one of the programs of a cluster.
pub(crate) fn names_a_service(bytes: &[u8]) -> bool {
    let text = bytes.to_ascii_lowercase();
    SERVICES.iter().any(|name| memmem::find(&text, name.as_bytes()).is_some())
}

/// Whether a text names Patroni, or its best-known image.
pub(crate) fn names_patroni(bytes: &[u8]) -> bool {
    let text = bytes.to_ascii_lowercase();
    SERVICES[..2].iter().any(|name| memmem::find(&text, name.as_bytes()).is_some())
}

/// The part of a path below a folder.
fn below<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    path.strip_prefix(folder)?.strip_prefix('/')
}
