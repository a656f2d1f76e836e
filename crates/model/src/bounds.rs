//! How much a run reads and holds. `docs/bounds.md` lists it; `benches/bounds/run.py` measures it.

/// What a run may take, unless the user allows more.
pub const DEFAULT_MEMORY_MIB: usize = 256;

/// The largest file that is kept in memory, in bytes. A larger log is streamed.
pub const MAX_FILE_BYTES: u64 = 64 << 20;
/// The largest sum of the files that one run keeps in memory, in bytes.
pub const MAX_TOTAL_BYTES: u64 = 128 << 20;
/// An archive may unpack to so many times its size, beyond [`MAX_TOTAL_BYTES`].
pub const MAX_EXPANSION: u64 = 1000;
/// A line of a log is read up to this length, in bytes.
pub const MAX_LINE_BYTES: usize = 1 << 20;
/// The largest number of files, and of directories, that a directory or an archive may hold.
pub const MAX_FILES: usize = 100_000;
/// How many directories below a named one are entered.
pub const MAX_DEPTH: usize = 16;
/// How many archives inside each other are unpacked.
pub const MAX_NESTING: usize = 3;
/// The most lines of a file that is read as a whole.
pub const MAX_LINES: usize = 2_000_000;

/// The most probes of one cluster. Rules compare each server with every other.
pub const MAX_PROBES: usize = 200;
/// The largest text that is read as YAML or as `pg_hba.conf`, in bytes.
pub const MAX_CONFIGURATION_BYTES: usize = 4 << 20;
/// The most that a text with many documents or keys may take with its tree, in bytes.
pub const MAX_TREE_BYTES: usize = 112 << 20;
/// The most that the tree of anything else may take: one configuration, one answer, the keys of one cluster, in bytes.
pub const MAX_DOCUMENT_BYTES: usize = 16 << 20;
/// The most keys of a dump that is read as a whole.
pub const MAX_KEYS: usize = 100_000;
/// The most members of a cluster, and names in its `/sync`.
pub const MAX_MEMBERS: usize = 1500;
/// The most that their keys and answers may take together, in bytes: a prediction holds many states of them.
pub const MAX_MEMBERS_BYTES: usize = 4 << 20;
/// The most members of a cluster times its releases, or times those with `replicatefrom`: each release and each upstream has its own
/// view of all members.
pub const MAX_VIEWED: usize = 15_000;
/// Where key and answer of the members are longer than this, in bytes, each counts several times there.
pub const MEMBER_BYTES: usize = 1000;
/// The longest cascade of replicas, therefore.
pub const MAX_CASCADE: usize = MAX_VIEWED.isqrt();
/// The most pairs of members that are compared while the values of missing facts are tried; each value is a race.
pub const MAX_COMPARISONS: usize = 2_000_000;
/// The most members and configurations that the expressions of one rule look at in one cluster; each counts as often as it is looked at.
pub const MAX_LOOKS: usize = 100_000;
/// The most documents of a manifest, and objects that `kubectl describe` shows.
pub const MAX_OBJECTS: usize = 1000;
/// The most that is searched for configurations in the blocks of another tool's file, and copied for those found, in bytes.
pub const MAX_SEARCHED_BYTES: usize = 32 << 20;
/// The most expressions and tasks of Ansible that are evaluated in a run.
pub const MAX_EXPRESSIONS: usize = 3_000_000;
/// The most variables that are read for all daemons together; one that a daemon of Patroni keeps counts [`KEPT_VARIABLE`] times.
pub const MAX_VARIABLES: usize = 2_500_000;
/// See [`MAX_VARIABLES`].
pub const KEPT_VARIABLE: usize = 50;
/// The most rows of a table of patronictl, and lines of a result of psql.
pub const MAX_ROWS: usize = 10_000;
/// The most objects of manifests, and folders, that are looked at beside a pod.
pub const MAX_NEIGHBOURS: usize = 200;
/// The most services of Compose that extend one another.
pub const MAX_EXTENDED: usize = 8;
/// The most rows and answers of psql, `pg_controldata`, curl and the like that are kept for a cluster.
pub const MAX_OBSERVATIONS: usize = 1000;
/// The most incidents that are reported, the last ones.
pub const MAX_INCIDENTS: usize = 10_000;
/// The most findings that `diagnose` makes incidents of, the gravest ones.
pub const MAX_SYMPTOMS: usize = 100;
/// The most servers in a status of etcd.
pub const MAX_SERVERS: usize = 100;
/// The most parts of a session or a ticket: commands, answers, tables. The last ones are read.
pub const MAX_PARTS: usize = 2000;
/// The most that these parts may take together, in bytes.
pub const MAX_PARTS_BYTES: usize = 1 << 20;
/// The most requests for a change of the leader in sessions.
pub const MAX_ATTEMPTS: usize = 1000;
/// The most that the logs in a capture may take together, in bytes.
pub const MAX_LOGS_BYTES: usize = 32 << 20;

/// The largest tree of a dynamic configuration that is simulated, in bytes: a plan holds many states, each with its own.
pub const MAX_SIMULATED_BYTES: usize = 512 << 10;

/// The most that the tree of a text of this length may take, in bytes. What people and Patroni write takes four to eight times its text.
pub const fn max_tree_bytes(text_bytes: usize) -> usize {
    text_bytes.saturating_mul(20).saturating_add(128 << 10)
}

/// So many findings of a rule in one text, member or cluster are spelt out, and the others counted; fewer in a run on many of them.
pub fn max_findings(subjects: usize) -> usize {
    (10_000 / subjects.max(1)).clamp(5, 100)
}

/// Whether a file has more than [`MAX_LINES`].
pub fn has_too_many_lines(bytes: &[u8]) -> bool {
    MAX_LINES < bytes.len() && MAX_LINES < bytes.iter().filter(|byte| **byte == b'\n').count()
}

/// What a run holds on to, with the bytes of its trees, or else of its text.
#[derive(Clone, Copy, Debug)]
pub enum Load {
    /// A node's configuration, which is also merged, compared and reported on.
    Configuration(usize),
    /// The keys of one cluster.
    Cluster(usize),
    /// The dynamic configuration as one more node merges it; one of usual size is a part of [`Load::Configuration`].
    Merged(usize),
    /// Any other document.
    Tree(usize),
    /// A text whose lines are judged.
    Lines(usize),
    /// So many keys, or rows of a table.
    Rows(usize),
    /// The path of a key: hundreds of rules may repeat a long name.
    Path(usize),
}

impl Load {
    /// About what it takes until the report is written; measured with the commands that take most.
    pub fn bytes(self) -> usize {
        match self {
            Self::Configuration(tree) => tree.saturating_mul(7).max(32 << 10),
            Self::Cluster(trees) => trees.saturating_mul(2).max(36 << 10),
            Self::Merged(tree) => tree.saturating_sub(16 << 10).saturating_mul(12),
            Self::Tree(tree) => tree.saturating_mul(4).saturating_add(6 << 10),
            Self::Lines(text) => text.saturating_mul(60),
            Self::Path(text) => text.saturating_sub(80).saturating_mul(200),
            Self::Rows(count) => count.saturating_mul(400),
        }
    }
}

/// The memory of a run. It is counted, not measured, so that the same input meets the bound at the same place on every machine.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    mebibytes: usize,
    bytes_left: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self::of(DEFAULT_MEMORY_MIB)
    }
}

impl Budget {
    /// For a process of this size, of which the program and its rules take a part.
    pub fn of(mebibytes: usize) -> Self {
        Self { mebibytes, bytes_left: mebibytes.saturating_sub(38).saturating_mul(1 << 20) }
    }

    /// Whether so many bytes are left; then they are spent.
    pub fn admits(&mut self, bytes: usize) -> bool {
        self.bytes_left.checked_sub(bytes).map(|left| self.bytes_left = left).is_some()
    }

    /// Why something is left out.
    pub fn reason(self) -> String {
        format!("the run would take more than {} MiB; add --fleet, or raise --max-memory", self.mebibytes)
    }
}

/// The largest log that is also searched as a whole for pasted commands and tables, in bytes.
pub const MAX_PASTED_BYTES: usize = 4 << 20;

/// The logs of so many clusters are used in one run.
pub const MAX_LOGGED_CLUSTERS: usize = 200;
