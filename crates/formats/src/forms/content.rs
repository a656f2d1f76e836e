//! What files hold, by form.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use patrolint_model::bounds::Load;
use patrolint_model::probe::Probe;
use patrolint_model::secrets::prose;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;

use crate::dcs_server::DcsServer;
use crate::deployment::Deployment;
use crate::dump::{DcsKind, KeyDump};

/// A file that is understood.
#[derive(Clone, Debug)]
pub struct Document {
    /// The file's name as in [`crate::input::RawFile::name`].
    pub name: String,
    /// What it is, with its article.
    pub form: Cow<'static, str>,
    /// What it holds.
    pub content: Content,
}

/// What a file holds.
#[derive(Clone, Debug)]
pub enum Content {
    /// Keys of a DCS.
    Keys(KeyDump),
    /// Stats of ZooKeeper's nodes by path.
    Stats(BTreeMap<String, Stat>),
    /// Leases of etcd.
    Leases(Vec<Lease>),
    /// Servers of the DCS.
    Servers(Vec<DcsServer>),
    /// The answer of `GET /patroni`.
    Member(MemberAnswer),
    /// The members whose REST API was queried for `/patroni` and did not answer, each with the reason.
    Silent(Vec<SilentMember>),
    /// Another member's view of the cluster.
    View(View),
    /// A local configuration, or a part of one.
    Configuration(Configuration),
    /// Settings of a local configuration, too few to recognise one by: a part of it if the other files in the folder are.
    Part(Configuration),
    /// Local configurations that another program completes before Patroni reads them.
    Unfinished(Vec<Configuration>),
    /// The description of a capture.
    Capture(Capture),
    /// The DCS was queried and did not answer, for this reason.
    DcsUnreachable(String),
    /// The release in the output of `patronictl version`, and those of the members by name.
    PatronictlVersion(String, BTreeMap<String, Releases>),
    /// The releases of members that report them.
    Releases(ReleasesOf),
    /// Standbys as their primary lists them in `pg_stat_replication`.
    Standbys(Vec<Standby>),
    /// Single facts that other programs print.
    Observations(Vec<Observation>),
    /// Facts about PostgreSQL, a host or another program.
    Probes(Vec<Probe>),
    /// The passages of a text that are of a form each.
    Passages(Vec<Passage>),
    /// `pg_hba.conf` or `pg_ident.conf`
    Access(AccessFile),
    /// What another tool starts Patroni with, and the configurations in the same file.
    Deployment(Deployment, Vec<Configuration>),
    /// Lines that Patroni logged, perhaps between others.
    Log(LoggedText),
    /// Output that no reader understands.
    Unknown(LoggedText),
    /// What stands around the understood parts of a text. It is usually a person's words.
    Remainder(LoggedText),
    /// Something known that holds no fact that is used; this is what it is.
    Unused(&'static str),
    /// Something that was not read, for this reason.
    Unread(String),
    /// What a text holds up to a bound, and which bound that is.
    Bounded(Box<Content>, String),
    /// What is left of a table, and which part of it is missing.
    CutShort(Box<Content>, &'static str),
    /// A session or a log that also shows trouble in PostgreSQL, on this line.
    Unexplained(Box<Content>, usize),
}

/// A part of a text that is of a form by itself.
#[derive(Clone, Debug)]
pub struct Passage {
    /// The line of the text on which it begins, from 1.
    pub first_line: usize,
    /// What it is, with its article.
    pub form: &'static str,
    /// What it holds.
    pub content: Content,
}

impl Content {
    /// The same, of a text that has `count` of something of which at most `bound` are read.
    pub(super) fn within(self, bound: usize, count: usize, what: &str) -> Self {
        match count <= bound {
            true => self,
            false => Self::Bounded(Box::new(self), format!("only {bound} of its {count} {what} are used")),
        }
    }

    /// What a run that uses it takes, in bytes; the clusters of a dump are counted when it is split.
    pub fn load(&self) -> usize {
        let of_node =
            |it: &Configuration| Load::Configuration(it.tree.as_ref().map_or(0, Node::size).max(it.text.len())).bytes();
        match self {
            Self::Configuration(it) | Self::Part(it) => of_node(it),
            Self::Unfinished(all) => all.iter().map(of_node).sum(),
            Self::Deployment(it, all) => {
                all.iter().map(of_node).chain(it.documents.iter().map(|it| Load::Tree(it.size()).bytes())).sum()
            }
            Self::Member(MemberAnswer { body, .. }) | Self::View(View { body, .. }) => {
                Load::Tree(body.tree.size()).bytes()
            }
            Self::Passages(passages) => passages.iter().map(|it| it.content.load()).sum(),
            Self::Bounded(content, _) | Self::CutShort(content, _) | Self::Unexplained(content, _) => content.load(),
            Self::Access(file) => Load::Lines(file.text.len()).bytes(),
            Self::Log(LoggedText { text, .. }) => text.len(),
            Self::Keys(dump) => Load::Rows(dump.keys.len()).bytes(),
            Self::Probes(all) => all.iter().map(|probe| Load::Tree(probe.size()).bytes()).sum(),
            Self::Stats(all) => Load::Rows(all.len()).bytes(),
            Self::Standbys(all) => Load::Rows(all.len()).bytes(),
            Self::Observations(all) => Load::Rows(all.len()).bytes(),
            _ => 0,
        }
    }

    /// Whether it is kept as a tree, which is copied and changed later on.
    pub(super) fn has_tree(&self) -> bool {
        matches!(self, Self::Member(_) | Self::View(_) | Self::Configuration(_) | Self::Part(_))
    }
}

/// A text and what it means; its spans belong to no source map yet.
#[derive(Clone)]
pub struct Body {
    /// The text, secrets included.
    pub text: String,
    /// Tree of the document.
    pub tree: Node,
}

/// The answer of `GET /patroni`.
#[derive(Clone, Debug)]
pub struct MemberAnswer {
    /// Body of the answer.
    pub body: Body,
    /// `patroni.scope`
    pub scope: Option<String>,
    /// `patroni.name`, which releases before 3.2.0 leave out.
    pub name: Option<String>,
    /// The host in the pasted command that fetched it.
    pub host: Option<String>,
}

/// A view of the whole cluster that is not the DCS.
#[derive(Clone, Debug)]
pub struct View {
    /// Which of the REST API's views it is.
    pub kind: ViewKind,
    /// Body of the answer.
    pub body: Body,
    /// `scope`, if it is there.
    pub scope: Option<String>,
    /// The Citus group that it is of, if it names one.
    pub group: Option<u32>,
}

/// The views of a cluster that are not the DCS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ViewKind {
    /// `GET /cluster`
    Cluster,
    /// `GET /config` or `patronictl show-config`: the dynamic configuration.
    Config,
    /// `GET /history` or `patronictl history`
    History,
    /// `patronictl list` or `topology`: `members` are its rows, under the names of the fields that the columns are made of.
    List,
    /// Logs of Patroni.
    Log,
}

/// A local configuration.
#[derive(Clone)]
pub struct Configuration {
    /// The text, secrets included.
    pub text: String,
    /// The tree, or why PyYAML would refuse the text.
    pub tree: Result<Node, yaml::YamlError>,
    /// The places that another program fills in, which may add keys as well; `None`: Patroni reads the text as it stands.
    pub filled_in: Option<Vec<Range<usize>>>,
    /// The parts that stand under a condition of a template.
    pub conditional: Vec<Range<usize>>,
}

impl Configuration {
    /// A text that Patroni reads as it stands.
    pub fn whole(text: String, tree: Result<Node, yaml::YamlError>) -> Self {
        Self { text, tree, filled_in: None, conditional: Vec::new() }
    }

    /// The text below a name at the top; `None`: there is none, or another program fills it in.
    pub fn text_at(&self, name: &str) -> Option<&str> {
        let node = self.tree.as_ref().ok()?.get(name)?;
        let is_unknown = |place: &Range<usize>| place.start < node.span.end && node.span.start < place.end;
        node.as_str().filter(|_| !self.filled_in.iter().flatten().any(is_unknown))
    }
}

/// A text with lines that Patroni logged, secrets included.
#[derive(Clone)]
pub struct LoggedText {
    /// The lines.
    pub text: String,
}

/// A file that decides who may connect.
#[derive(Clone)]
pub struct AccessFile {
    /// The text, secrets included; of a template what it would make.
    pub text: String,
    /// Whether it is `pg_ident.conf`.
    pub is_ident: bool,
    /// See [`Configuration::filled_in`].
    pub filled_in: Option<Vec<Range<usize>>>,
}

/// The releases of a member, as written; `None`: none is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Releases {
    /// That of Patroni.
    pub patroni: Option<String>,
    /// That of PostgreSQL.
    pub postgres: Option<String>,
}

/// A row of `pg_stat_replication` or `pg_stat_wal_receiver`. Positions are in bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standby {
    /// `application_name`, which Patroni sets to the name of the member.
    pub name: String,
    /// Whether `state` is `streaming`.
    pub is_streaming: bool,
    /// Whether the row is of the server that sends, which lists all its standbys.
    pub is_of_sender: bool,
    /// What the primary has sent.
    pub sent: Option<i128>,
    /// What the standby has written, flushed or replayed, the farthest.
    pub received: Option<i128>,
}

/// A single fact that psql, pg_controldata, etcdctl or curl printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Observation {
    /// What it is about.
    pub kind: Observed,
    /// The host that it is about, with the port if a URL names one; `None`: the text does not show it.
    pub host: Option<String>,
    /// Names and values, all of them harmless.
    pub fields: Vec<(&'static str, String)>,
}

/// What an observation is about; in brackets its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Observed {
    /// An alarm of etcd (`server`, `alarm`).
    Alarm,
    /// The control file of a data directory (`system_identifier`, `wal_log_hints`, `checksum_version`).
    Control,
    /// A part of a member's answer to `GET /patroni` or `GET /config` (`path`, `field`, `value`).
    Fragment,
    /// The status of a health check (`path`, `status`).
    Health,
    /// A parameter of a running server (`name`, `setting`).
    Setting,
    /// A REST API that did not answer (`reason`).
    Silence,
    /// A replication slot (`slot_name`, `slot_type`, `active`, `wal_status`).
    Slot,
}

impl Observed {
    /// Its name in rules.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

impl Observation {
    /// Keeps the fields that are there and consist of names, numbers and lists of them.
    pub(super) fn of<'t>(kind: Observed, fields: impl IntoIterator<Item = (&'static str, Option<&'t str>)>) -> Self {
        const MAX_BYTES: usize = 1_000;
        let is_plain = |text: &&str| {
            text.len() <= MAX_BYTES
                && text.chars().all(|letter| letter.is_alphanumeric() || " _-.,*()\"/".contains(letter))
        };
        let fields =
            fields.into_iter().filter_map(|(name, text)| Some((name, prose::mask_named(text.filter(is_plain)?))));
        Self { kind, host: None, fields: fields.collect() }
    }

    /// The value of a field.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str())
    }
}

/// The releases of members of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReleasesOf {
    /// The cluster.
    pub scope: Option<String>,
    /// By the names of the members.
    pub members: BTreeMap<String, Releases>,
}

/// What `capture.json` holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capture {
    /// `scope`
    pub scope: String,
    /// `namespace`, without slashes at the ends.
    pub namespace: Option<String>,
    /// `group`, of Citus.
    pub group: Option<u32>,
    /// `dcs`: the section of Patroni's configuration.
    pub dcs: DcsKind,
    /// Whether the DCS is one that patrolint reads through the members' REST APIs.
    pub is_read_through_members: bool,
    /// `capture_started`, as written.
    pub started: Option<String>,
    /// The names of the nodes.
    pub nodes: Vec<String>,
}

impl std::fmt::Debug for AccessFile {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "AccessFile({} bytes)", self.text.len())
    }
}

impl std::fmt::Debug for LoggedText {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "LoggedText({} bytes)", self.text.len())
    }
}

impl std::fmt::Debug for Body {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Body({} bytes)", self.text.len())
    }
}

impl std::fmt::Debug for Configuration {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Configuration({} bytes)", self.text.len())
    }
}

/// What ZooKeeper keeps of a node besides its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stat {
    /// `mzxid`: the transaction of the last change.
    pub revision: Option<u64>,
    /// `ephemeralOwner`: the session that keeps the node alive.
    pub session: Option<String>,
}

/// What a lease has left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// Its number, in decimal.
    pub id: String,
    /// Seconds until it expires; negative if it has.
    pub ttl_seconds: i64,
}

impl Content {
    pub(super) fn unknown(text: &str) -> Self {
        Self::Unknown(LoggedText { text: text.to_owned() })
    }
}

impl View {
    /// The members that it lists.
    pub fn member_names(&self) -> impl Iterator<Item = &str> {
        let listed = self.body.tree.get("members").and_then(Node::as_sequence).unwrap_or_default();
        listed.iter().filter_map(|member| member.get("name").or_else(|| member.get("member"))?.as_str())
    }
}

/// A member whose REST API gave no answer to a capture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SilentMember {
    /// The name of the member.
    pub name: String,
    /// The cause, for people.
    pub reason: String,
    /// Whether it refused the request because patrolint did not show it the client certificate.
    pub wants_withheld_certificate: bool,
}
