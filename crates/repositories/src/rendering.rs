//! What a deployment tool would write, with the place in the repository that set each part.

use std::ops::Range;

use crate::Place;
use crate::file_kind::FileKind;
use crate::reach::Reach;
use crate::unread_values::UnreadValue;

/// A file as a deployment tool would write it. It contains secrets, and `Debug` shows none.
#[derive(Clone, Default)]
pub struct Rendering {
    /// The path of the file that it is chiefly made of. Reports use it as its name.
    pub template: String,
    /// The name under which it is read, such as `patroni.yml`.
    pub file_name: String,
    /// The text.
    pub text: String,
    /// Where its parts come from. They may overlap, and then the narrower one counts.
    pub origins: Vec<RenderedPart>,
    /// The parts that only stand in for a value that cannot be known.
    pub unknown: Vec<Range<usize>>,
    /// The parts that are there only if an unknown condition holds; inner ones come first.
    pub conditional: Vec<Range<usize>>,
    /// Whether keys may be added that the text does not show, so that a missing key is no finding.
    pub is_open: bool,
    /// Whether it repeats another rendering with the other branches of unknown conditions.
    pub is_alternative: bool,
    /// The host that it is written to, if that is known.
    pub host: Option<String>,
    /// The path that it is written to, if that is known.
    pub destination: Option<String>,
    /// What is deployed together, such as an inventory. Renderings that differ in this are of different clusters.
    pub deployment: String,
    /// The release of Patroni that the deployment's variables name.
    pub patroni: Option<String>,
    /// The version of PostgreSQL that they name.
    pub postgres: Option<String>,
}

/// A part of a rendered text, and the place that set it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RenderedPart {
    /// The part.
    pub range: Range<usize>,
    /// The place, without the quotes around a scalar.
    pub place: Place,
    /// What kind of text stands there.
    pub kind: PartKind,
}

/// What a part of a rendered text was made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PartKind {
    /// The template's own text.
    Template,
    /// A value that was filled in.
    Value,
    /// A value under the name of a secret. It stays hidden, wherever it is used.
    Secret,
}

/// A file that Ansible writes to a host for a service around Patroni.
#[derive(Debug)]
pub struct RenderedFile {
    /// The path of the inventory.
    pub(crate) inventory: String,
    /// The name of the host in it.
    pub(crate) host: String,
    /// Its `ansible_host`.
    pub(crate) address: Option<String>,
    /// The path on the host.
    pub(crate) destination: String,
    /// The version of etcd that the host's variables name.
    pub(crate) etcd_version: Option<String>,
    /// What it is for.
    pub(crate) kind: FileKind,
    /// Its text.
    pub rendering: Rendering,
    /// Whether the task is known to run.
    pub(crate) is_certain: bool,
}

/// All that a tool makes of a repository.
#[derive(Debug, Default)]
pub struct Evaluation {
    /// The files that it would write.
    pub renderings: Vec<Rendering>,
    /// The files that it would write for the services around Patroni.
    pub service_files: Vec<RenderedFile>,
    /// The files that these are made of, each with what it is. They are not read by themselves.
    pub inputs: Vec<(String, String)>,
    /// The bounds that were reached: a file, and what is not used.
    pub left_out: Vec<(String, String)>,
    /// The files that could have changed the result but cannot be used, each with the reason.
    pub unusable: Vec<(String, String)>,
    /// The files that could have changed the result but are encrypted.
    pub encrypted: Vec<String>,
    /// The files that could have changed the result but are not in the input, as the tool names them.
    pub absent: Vec<String>,
    /// The files that look like a configuration and are never deployed, each with what it is.
    pub unused: Vec<(String, &'static str)>,
    /// The templates that it would write Patroni's configuration from, and that patrolint cannot evaluate.
    pub not_rendered: Vec<String>,
    /// The files and the parts of files that bear on what it would write.
    pub reach: Reach,
    /// The values that it never reads, although they seem to be meant for a cluster.
    pub unread_values: Vec<UnreadValue>,
}

impl std::fmt::Debug for Rendering {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Rendering({}, {} bytes)", self.template, self.text.len())
    }
}
