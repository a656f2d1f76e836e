//! Files to a [`Snapshot`]: which keys, answers and configurations belong to which cluster.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tracing::debug;

use crate::evidence::coverage::{GapKind, ONE_KEY};
use crate::evidence::daemons::{Daemons, add_objects};
use crate::evidence::log::Ending;
use crate::evidence::log::material::Material;
use crate::evidence::log::moment::Sync;
use crate::evidence::node_files::{ConfigurationFile, NodeFiles};
use crate::evidence::{
    AccessFile, ClusterSnapshot, Dcs, DcsKind, DcsServer, Extent, LocalConfiguration, MANY, ReadFile, ReadFrom,
    RestAnswer, Skipped, Snapshot, newer_captures, views,
};
use crate::input::RawFile;
use crate::input::bounds::MAX_TAIL_BYTES;
use crate::input::bounds::{
    Budget, Load, MAX_CASCADE, MAX_DOCUMENT_BYTES, MAX_MEMBERS, MAX_MEMBERS_BYTES, MAX_OBSERVATIONS, MAX_VIEWED,
    MEMBER_BYTES, max_tree_bytes,
};
use crate::input::source_map::{SourceId, one_line};
use crate::model::config::schema::{self, COMMON_NAMES, names_below};
use crate::model::dcs_key::DcsKey;
use crate::model::disclosure::{self, Origin};
use crate::model::time::{ParsedTime, parse_time};
use crate::parse::deployment::{Files, directory, image};
use crate::parse::dump::{DumpedKey, KeyDump, KeyPath, StoredValue};
use crate::parse::forms::content::{
    AccessFile as AccessContent, Capture, Configuration, Content, Document, LoggedText, MemberAnswer, Observation,
    Passage, Releases, ReleasesOf, Standby, Stat, View as ViewDocument, ViewKind,
};
use crate::parse::forms::problem::{DocumentError, Problem};
use crate::parse::forms::{FileName, Vocabulary, as_template, identify};
use crate::parse::tree::Node;
use crate::parse::{environment, json, python, template, yaml};

/// `namespace` if no file names another one.
///
/// Source: patroni/dcs/__init__.py, `AbstractDCS.__init__`, 4.1.5.
const DEFAULT_NAMESPACE: &str = "service";

/// The largest script or list of tasks that is searched for templates which it fills in, in bytes.
const MAX_PROGRAM_BYTES: usize = 256 << 10;

/// The source of trees that belong to no [`SourceMap`] yet.
const NOWHERE: SourceId = SourceId(u32::MAX);

/// Why files make no snapshot: an error in their selection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum SnapshotError {
    /// No file contains anything about Patroni.
    #[error("none of the inputs contains anything about a Patroni cluster")]
    Nothing {
        /// What the files are instead, or what is expected.
        #[help]
        help: String,
    },
}

impl Snapshot {
    /// Puts files together by cluster.
    ///
    /// Keys of the DCS are separated by `/<namespace>/<scope>/[<group>/]`. Whatever does not name its cluster belongs to
    /// the one that the files of its directory speak of, or those of the nearest directory above it that speak of any.
    /// If a directory holds the same dump in several forms, the one that contains most is used.
    ///
    /// # Errors
    ///
    /// No file holds anything about Patroni.
    pub fn assemble(files: Vec<RawFile>) -> Result<Self, SnapshotError> {
        Self::assemble_within(files, Budget::default(), None)
    }

    /// The same; what the budget does not admit is among the problems. Of a dump, the `wanted` scope comes first.
    ///
    /// # Errors
    ///
    /// Those of [`Snapshot::assemble`].
    pub fn assemble_within(
        mut files: Vec<RawFile>,
        mut budget: Budget,
        wanted: Option<String>,
    ) -> Result<Self, SnapshotError> {
        budget.admits(files.iter().map(|file| file.bytes.len() + Load::Rows(1).bytes()).sum());
        let mut assembly = Assembly { budget, wanted, ..Assembly::default() };
        assembly.snapshot.problems = newer_captures::remove(&mut files);
        let [local, dynamic] =
            [schema::Document::Local, schema::Document::Dynamic].map(|document| names_below(document, &[]));
        let vocabulary = Vocabulary { local: &local, dynamic: &dynamic, common: &COMMON_NAMES };
        // Of documentation in a folder, only a ticket is evidence, and only if there is nothing else.
        let is_deferred = |file: &RawFile| !file.named && FileName::of(&file.name, false).is_ticket();
        let (tickets, files): (Vec<RawFile>, Vec<RawFile>) = files.into_iter().partition(is_deferred);
        // A project explains itself, and what its pages show as an example is no cluster of anybody.
        let is_project = files.iter().any(|file| !file.named && FileName::of(&file.name, false).is_documentation());
        files.iter().for_each(|file| assembly.note(file));
        assembly.read_all(files, vocabulary);
        let has_nothing = assembly.snapshot.read.is_empty();
        for file in tickets {
            match has_nothing && !is_project {
                true => assembly.take(identify(RawFile { named: true, ..file }, vocabulary), |_| false),
                false => {
                    assembly.foreign += 1;
                    assembly.skip(file.name, "it is documentation; name it to have it read");
                }
            }
        }
        assembly.finish()
    }
}

impl Snapshot {
    /// Reads a file as a local configuration, whatever it holds; it does not join [`Snapshot::configurations`].
    pub fn read_configuration(&mut self, file: RawFile) -> LocalConfiguration {
        let (text, tree) = match yaml::decode(NOWHERE, &file.bytes) {
            Ok(text) => (text.to_owned(), yaml::parse(NOWHERE, text)),
            Err(mut error) => {
                // The bad byte has become U+FFFD, three bytes long.
                error.span.end = error.span.start + '\u{fffd}'.len_utf8();
                (String::from_utf8_lossy(&file.bytes).into_owned(), Err(error))
            }
        };
        self.local_configuration(&file.name, Configuration::whole(text, tree))
    }

    /// Adds `pg_hba.conf` or `pg_ident.conf`, with its secrets hidden.
    pub fn add_access_file(&mut self, name: &str, file: AccessContent) {
        let source = self.sources.add(name, file.text.as_str());
        if let Some(filled_in) = file.filled_in {
            self.sources.mark_unfinished(source, filled_in);
        }
        self.sources.show(source, disclosure::show_lines(&file.text, file.is_ident));
        self.access_files.push(AccessFile { source, is_ident: file.is_ident });
    }

    fn local_configuration(&mut self, file: &str, configuration: Configuration) -> LocalConfiguration {
        let [scope, node] = ["scope", "name"].map(|name| configuration.text_at(name).map(str::to_owned));
        let Configuration { text, tree, filled_in, conditional } = configuration;
        let source = self.sources.add(file, text.as_str());
        if let Some(filled_in) = filled_in {
            self.sources.mark_unfinished(source, filled_in);
            self.sources.mark_conditional(source, conditional);
        }
        let (mut document, error) = match tree {
            Ok(tree) => (Some(tree), None),
            Err(mut error) => {
                error.span.source = source;
                (None, Some(error))
            }
        };
        if let Some(tree) = &mut document {
            tree.rebase(source);
        }
        self.sources.show(source, disclosure::show(&text, document.as_mut(), Origin::Local));
        LocalConfiguration { node, scope, ..LocalConfiguration::of_file(source, document, error) }
    }
}

impl Snapshot {
    /// Adds a text that may be JSON, with its secrets hidden.
    pub(super) fn read_json(&mut self, name: String, text: &str, origin: Origin) -> (SourceId, Option<Node>) {
        let source = self.sources.add(name, text);
        let mut json = json::parse(source, text).ok();
        self.sources.show(source, disclosure::show(text, json.as_mut(), origin));
        (source, json)
    }
}

impl ClusterSnapshot {
    /// The bound that its members exceed, in words.
    fn excess(&self) -> Option<String> {
        let keys = self.dcs.as_ref().map(|dcs| &dcs.keys);
        let key = |name: &str| keys?.get(name)?.json.as_deref();
        let standbys = key("sync").and_then(|sync| sync.get("sync_standby")?.as_str()).unwrap_or_default();
        let in_failsafe = key("failsafe").and_then(Node::as_mapping).map_or(0, |names| names.entries.len());
        let of_keys = keys.into_iter().flatten().filter(|(name, _)| name.starts_with("members/"));
        let of_answers = self.rest.iter().filter_map(|(name, answer)| answer.own(name));
        let bytes = of_keys.map(|(name, key)| name.len() + key.value.0.len());
        let bytes: usize =
            bytes.chain(of_answers.map(|answer| answer.span.end.saturating_sub(answer.span.start))).sum();
        let are_many = MAX_CASCADE < (keys.map_or(0, BTreeMap::len) + self.rest.len()).max(bytes / MEMBER_BYTES);
        let members = if are_many { self.member_names() } else { BTreeSet::new() };
        if MAX_MEMBERS < members.len().max(standbys.split(',').count()).max(in_failsafe) {
            return Some(format!("it has more than {MAX_MEMBERS} members, or names in /sync or /failsafe"));
        }
        if MAX_MEMBERS_BYTES < bytes {
            return Some(format!("the keys and answers of its members take more than {} MiB", MAX_MEMBERS_BYTES >> 20));
        }
        let (mut cascading, mut releases) = (0, BTreeSet::new());
        for name in &members {
            let (key, answer) = (key(&format!("members/{name}")), self.rest.get(*name).and_then(|it| it.own(name)));
            let text = |path: &[&str]| answer.into_iter().chain(key).find_map(|it| it.at(path)?.as_str());
            cascading += usize::from(text(&["tags", "replicatefrom"]).is_some());
            releases.extend(text(&["patroni", "version"]).or_else(|| text(&["version"])));
        }
        let count = members.len();
        let most = MAX_VIEWED.checked_div(count.max(bytes / MEMBER_BYTES))?.max(1);
        if most < cascading {
            return Some(format!("more than {most} of its {count} members have the tag replicatefrom"));
        }
        (most < releases.len()).then(|| format!("its {count} members run more than {most} releases"))
    }
}

/// Namespace, scope and Citus group.
type ClusterId = (String, String, Option<u32>);

#[derive(Default)]
struct Assembly {
    snapshot: Snapshot,
    budget: Budget,
    /// The scope that the question is about.
    wanted: Option<String>,
    /// Directories, each with a cluster that a file in it names.
    places: BTreeSet<(String, usize)>,
    /// The clusters of each scope.
    scopes: HashMap<String, Vec<usize>>,
    /// When the keys of a cluster were read, by their times of expiry.
    read_at: HashMap<usize, f64>,
    /// Which file a member's answer comes from, by cluster and member.
    answer_files: HashMap<(usize, String), String>,
    /// Number of files that were found and are of no form.
    foreign: usize,
    /// How many files were left out before they were read, for example by the settings.
    unread: usize,
    /// Metrics that show trouble. They are a gap only if no REST answer shows the same to the rules.
    troubled_metrics: Vec<DocumentError>,
    dumps: Vec<(String, KeyDump)>,
    /// Stats of ZooKeeper's nodes by the directory of their file.
    stats: HashMap<String, BTreeMap<String, Stat>>,
    lease_ttls: HashMap<String, i64>,
    servers: Vec<(String, Vec<DcsServer>)>,
    members: Vec<(String, MemberAnswer)>,
    silent: Vec<(String, Vec<(String, String)>)>,
    views: Vec<(String, ViewDocument)>,
    logs: Vec<(String, LoggedText)>,
    configurations: Vec<ConfigurationFile>,
    /// Files that start Patroni, and what these refer to.
    files: Files,
    /// The names of YAML files that other files fill in.
    rendered: HashSet<String>,
    /// The *.yml files by their directory, whatever they hold.
    yaml_files: HashMap<String, BTreeSet<String>>,
    /// The files of each node's configuration.
    nodes: Vec<NodeFiles>,
    captures: Vec<(String, Capture)>,
    unreachable: Vec<(String, String)>,
    patronictl_versions: Vec<(String, String, BTreeMap<String, Releases>)>,
    releases: Vec<(String, ReleasesOf)>,
    standbys: Vec<(String, Vec<Standby>)>,
    observations: Vec<(String, Vec<Observation>)>,
}

impl Assembly {
    /// Adds files in their order, until a few have found no room in the budget.
    fn read_all(&mut self, files: Vec<RawFile>, vocabulary: Vocabulary<'_>) {
        const AT_ONCE_BYTES: usize = 1 << 20;
        const MAX_REFUSED: usize = 3;
        let identify_one = |file: RawFile| (file.named, identify(file, vocabulary));
        let (mut files, mut refused) = (files.into_iter(), Vec::new());
        while 0 < files.len() && refused.len() < MAX_REFUSED {
            let (mut some, mut bytes) = (Vec::new(), 0);
            while bytes < AT_ONCE_BYTES
                && let Some(file) = files.next()
            {
                bytes += file.bytes.len() + AT_ONCE_BYTES / (2 * MANY);
                some.push(file);
            }
            let identified: Vec<_> = match some.len() < MANY / 2 {
                true => some.into_iter().map(identify_one).collect(),
                false => some.into_par_iter().map(identify_one).collect(),
            };
            for (named, identified) in identified {
                match identified {
                    Ok(document) if !self.budget.admits(document.content.load()) => refused.push(document.name),
                    identified => self.take(identified, |error| named || error.is_known_form),
                }
            }
        }
        let mut refused = refused.into_iter().chain(files.map(|file| file.name));
        if let Some(first) = refused.next() {
            self.exceeds(&first, format!("it is not used: {}", self.budget.reason()));
            refused.for_each(|name| self.skip(name, self.budget.reason()));
        }
    }

    /// Leaves out the clusters with too many members; a verdict on only some of them would be wrong.
    fn refuse_crowds(&mut self) {
        let mut crowds = Vec::new();
        self.snapshot.clusters.retain(|cluster| {
            let crowd = cluster.excess().map(|reason| (format!("cluster {}", cluster.name()), reason));
            crowd.map(|crowd| crowds.push(crowd)).is_none()
        });
        crowds.into_iter().for_each(|(name, reason)| self.exceeds(&name, reason));
    }

    fn exceeds(&mut self, name: &str, reason: String) {
        self.snapshot.problems.push(DocumentError::exceeds(name, reason));
    }

    /// Keeps what other files may need of this one, whatever it is.
    fn note(&mut self, file: &RawFile) {
        if file.name.ends_with(".yml") || file.name.ends_with(".yaml") {
            self.yaml_files.entry(directory(&file.name).to_owned()).or_default().insert(file.name.clone());
        }
        if !file.named
            && let Some(text) = environment::text_of_variables(&file.bytes)
        {
            self.files.variables.insert(file.name.clone(), text.to_owned());
        }
        if let Ok(text) = std::str::from_utf8(&file.bytes)
            && file.bytes.len() <= MAX_PROGRAM_BYTES
        {
            self.rendered.extend(template::rendered(text).map(str::to_owned));
            if image::is_program(&file.name, text) {
                self.files.programs.insert(file.name.clone(), text.to_owned());
            }
        }
    }

    /// Adds what a file is; one that is of no form is a problem, or passed over.
    fn take(&mut self, identified: Result<Document, DocumentError>, is_problem: impl Fn(&DocumentError) -> bool) {
        match identified {
            Ok(Document { name, form, content }) => {
                debug!("{name} is read as {form}");
                self.snapshot.read.push(ReadFile { name: name.clone(), form });
                self.sort_in(name, content);
            }
            Err(error) if is_problem(&error) => {
                debug!("{error}");
                self.snapshot.problems.push(error);
            }
            Err(DocumentError { name, problem, .. }) => {
                self.foreign += 1;
                let reason = match problem {
                    Problem::Unknown(what) => format!("it is {what}"),
                    problem => problem.to_string(),
                };
                self.skip(name, reason);
            }
        }
    }

    fn sort_in(&mut self, name: String, content: Content) {
        match content {
            Content::Keys(dump) => self.dumps.push((name, dump)),
            Content::Stats(stats) => self.stats.entry(directory(&name).to_owned()).or_default().extend(stats),
            Content::Leases(leases) => {
                self.lease_ttls.extend(leases.into_iter().map(|lease| (lease.id, lease.ttl_seconds)));
            }
            Content::Servers(servers) => self.servers.push((name, servers)),
            Content::Member(answer) => self.members.push((name, answer)),
            Content::Silent(members) => self.silent.push((name, members)),
            Content::View(view) => {
                let (views, left_out) = views::by_group(view);
                if 0 < left_out {
                    self.exceeds(
                        &name,
                        format!("the last {left_out} of its Citus groups are not used; list one group at a time"),
                    );
                }
                self.views.extend(views.into_iter().map(|view| (name.clone(), view)));
            }
            Content::Log(text) => self.logs.push((name, text)),
            Content::Configuration(content) => {
                self.configurations.push(ConfigurationFile { name, content, is_recognised: true });
            }
            Content::Part(content) => {
                self.configurations.push(ConfigurationFile { name, content, is_recognised: false });
            }
            Content::Unfinished(contents) => {
                let file = |content| ConfigurationFile { name: name.clone(), content, is_recognised: true };
                self.configurations.extend(contents.into_iter().map(file));
            }
            Content::Capture(capture) => self.captures.push((name, capture)),
            Content::DcsUnreachable(reason) => self.unreachable.push((name, reason)),
            Content::Passages(passages) => {
                for Passage { first_line, form, content } in passages {
                    let name = self.snapshot.sources.name_part(&name, first_line);
                    debug!("{name} is read as {form}");
                    self.snapshot.read.push(ReadFile { name: name.clone(), form: form.into() });
                    self.sort_in(name, content);
                }
            }
            Content::PatronictlVersion(version, releases) => {
                self.patronictl_versions.push((name, version, releases));
            }
            Content::Standbys(standbys) => self.standbys.push((name, standbys)),
            Content::Observations(observations) => self.observations.push((name, observations)),
            Content::Releases(releases) => self.releases.push((name, releases)),
            Content::Access(file) => self.snapshot.add_access_file(&name, file),
            Content::Deployment(deployment, configurations) => {
                if !configurations.is_empty() {
                    self.sort_in(name.clone(), Content::Unfinished(configurations));
                }
                self.files.deployments.insert(name, deployment);
            }
            Content::Unused(what) => self.skip(name, format!("it is {what}")),
            Content::Unread(reason) => {
                self.unread += 1;
                self.skip(name, reason);
            }
            Content::Unexplained(content, line) => {
                let error =
                    DocumentError { name: name.clone(), problem: Problem::Unexplained(line), is_known_form: true };
                match *content {
                    Content::Releases(_) => self.troubled_metrics.push(error),
                    _ => self.snapshot.problems.push(error),
                }
                self.sort_in(name, *content);
            }
            Content::CutShort(content, reason) => {
                let problem = Problem::CutShort(reason.to_owned());
                self.snapshot.problems.push(DocumentError { name: name.clone(), problem, is_known_form: true });
                self.sort_in(name, *content);
            }
            Content::Bounded(content, reason) => {
                self.exceeds(&name, reason);
                self.sort_in(name, *content);
            }
        }
    }

    fn finish(mut self) -> Result<Snapshot, SnapshotError> {
        self.join_configurations();
        let empty_dumps = self.add_dumps();
        self.add_clusters_without_keys();
        self.add_members();
        self.add_silent_members();
        self.add_empty_dumps(empty_dumps);
        self.add_views();
        let mut logged = self.add_logs();
        self.add_standbys();
        self.add_observations();
        for (index, cluster) in self.snapshot.clusters.iter_mut().enumerate() {
            cluster.name_answerers();
            cluster.anchor_positions();
            cluster.expect_quorum(logged.remove(&index).as_ref());
        }
        self.add_servers_and_versions();
        self.add_times();
        self.add_configurations();
        self.refuse_crowds();
        let mut snapshot = self.snapshot;
        if snapshot.clusters.iter().all(|cluster| cluster.rest.is_empty()) {
            snapshot.problems.extend(self.troubled_metrics);
        }
        snapshot.read_addresses();
        let problems = snapshot.problems.iter().map(|problem| problem.name.as_str());
        let unused: HashSet<&str> =
            problems.chain(snapshot.skipped.iter().map(|skipped| skipped.name.as_str())).collect();
        snapshot.read.retain(|file| !unused.contains(file.name.as_str()));
        // A folder in which there is nothing for patrolint is no error.
        let is_foreign = 0 < self.foreign && self.foreign + self.unread == snapshot.skipped.len();
        if is_foreign || !snapshot.has_nothing() {
            return Ok(snapshot);
        }
        let seen: Vec<String> =
            snapshot.skipped.iter().take(5).map(|skipped| format!("{}: {}", skipped.name, skipped.reason)).collect();
        let help = "pass patroni.yml, a dump of the DCS or the members' answers to GET /patroni";
        let help = if seen.is_empty() { help.to_owned() } else { format!("{help}\n{}", seen.join("\n")) };
        Err(SnapshotError::Nothing { help })
    }

    /// Joins the files of each node's configuration; a part without the others is nobody's.
    fn join_configurations(&mut self) {
        let is_rendered = |name: &str| name.rsplit('/').next().is_some_and(|name| self.rendered.contains(name));
        for file in self.configurations.iter_mut().filter(|file| is_rendered(&file.name)) {
            if file.content.filled_in.is_none()
                && let Some(template) = as_template(&file.content)
            {
                file.content = template;
            }
        }
        for files in NodeFiles::join(std::mem::take(&mut self.configurations), &self.yaml_files) {
            match files.are_recognised() {
                true => self.nodes.push(files),
                false => {
                    self.foreign += 1;
                    self.skip(files.name().to_owned(), "it is YAML");
                }
            }
        }
    }

    fn skip(&mut self, name: String, reason: impl Into<String>) {
        let reason = reason.into();
        debug!("{name} is not used: {reason}");
        self.snapshot.skipped.push(Skipped { name, reason });
    }

    fn problem(&mut self, name: &str, reason: impl Into<String>) {
        let problem = Problem::Unusable(reason.into());
        self.snapshot.problems.push(DocumentError { name: name.to_owned(), problem, is_known_form: true });
    }

    /// The clusters that the files in the nearest directory speak of.
    fn nearest(&self, name: &str) -> Vec<usize> {
        for above in above(name) {
            // All places that start with `above/` lie between it and `above0`, for `0` is next to `/`.
            let here = (above.to_owned(), 0)..=(above.to_owned(), usize::MAX);
            let below = (format!("{above}/"), 0)..(format!("{above}0"), 0);
            let found: BTreeSet<usize> =
                self.places.range(here).chain(self.places.range(below)).map(|(_, cluster)| *cluster).collect();
            if !found.is_empty() {
                return found.into_iter().collect();
            }
        }
        (0..self.snapshot.clusters.len()).collect()
    }

    /// The clusters of a scope, those of the nearest directory if there are any.
    fn of_scope(&self, scope: &str, name: &str) -> Vec<usize> {
        let all = self.scopes.get(scope).map(Vec::as_slice).unwrap_or_default();
        if all.len() < 2 {
            return all.to_vec();
        }
        let nearest = self.nearest(name);
        let near: Vec<usize> = all.iter().copied().filter(|index| nearest.binary_search(index).is_ok()).collect();
        if near.is_empty() { all.to_vec() } else { near }
    }

    /// The one of several clusters (of Citus, for example) that has a member of this name.
    fn with_member(&self, clusters: &[usize], member: &str) -> Option<usize> {
        let has_member = |index: &&usize| {
            let cluster = &self.snapshot.clusters[**index];
            cluster.rest.contains_key(member) || has_key(cluster, &format!("members/{member}"))
        };
        match clusters {
            [only] => Some(*only),
            _ => match clusters.iter().filter(has_member).collect::<Vec<_>>().as_slice() {
                [only] => Some(**only),
                _ => None,
            },
        }
    }

    fn add_cluster(&mut self, (namespace, scope, group): ClusterId, dcs: Option<Dcs>) -> usize {
        let index = self.snapshot.clusters.len();
        self.scopes.entry(scope.clone()).or_default().push(index);
        self.snapshot.clusters.push(ClusterSnapshot { namespace, scope, group, dcs, ..ClusterSnapshot::default() });
        index
    }

    fn place(&mut self, name: &str, cluster: usize) {
        self.places.insert((directory(name).to_owned(), cluster));
    }

    /// Adds the clusters whose keys are there; gives back the dumps without any key.
    fn add_dumps(&mut self) -> Vec<(String, KeyDump)> {
        let dumps = std::mem::take(&mut self.dumps);
        let (empty, dumps): (Vec<_>, Vec<_>) = dumps.into_iter().partition(|(_, dump)| dump.keys.is_empty());
        let scopes = self.known_scopes();
        let mut parts_of: BTreeMap<ClusterId, Vec<Part>> = BTreeMap::new();
        let mut names_only = Vec::new();
        for (file, dump) in dumps {
            if dump.has_only_names() {
                names_only.push((file, dump));
                continue;
            }
            let (parts, left_out) = split(&file, dump, &scopes, &mut self.budget, self.wanted.as_deref());
            if let Some(first) = left_out.first() {
                self.exceeds(
                    &file,
                    format!(
                        "{} of its clusters are not used, the first is {first}: {}",
                        left_out.len(),
                        self.budget.reason()
                    ),
                );
            } else if parts.is_empty() {
                self.problem(&file, "it contains no key of Patroni");
            }
            for (id, part) in parts {
                parts_of.entry(id).or_default().push(part);
            }
        }
        let (mut unused, mut used_files) = (Vec::new(), BTreeSet::new());
        for (id, parts) in parts_of {
            let Some(chosen) = Chosen::of(parts) else { continue };
            let contradictions = chosen.contradictions.iter().map(|contradiction| contradiction.problem(&id));
            self.snapshot.problems.extend(contradictions);
            unused.extend(chosen.unused.iter().cloned());
            used_files.extend(chosen.files().map(str::to_owned));
            let part = chosen.settled(&id);
            let (file, read_at) = (part.file.clone(), part.read_at());
            let dcs = self.dcs(&id, part);
            let cluster = self.add_cluster(id, Some(dcs));
            self.read_at.extend(read_at.map(|read_at| (cluster, read_at)));
            self.place(&file, cluster);
        }
        for (file, reason) in unused {
            if !used_files.contains(&file) {
                self.skip(file, reason);
            }
        }
        for (file, dump) in names_only {
            let (parts, _) = split(&file, dump, &scopes, &mut Budget::default(), None);
            let is_known = |id: &ClusterId| self.snapshot.clusters.iter().any(|cluster| is_id(cluster, id));
            match parts.keys().all(is_known) {
                true => self.skip(file, "it names keys without their values"),
                false => self.problem(&file, "it names keys without their values (--keys-only)"),
            }
        }
        empty
    }

    /// Scopes that files other than dumps name; they distinguish a scope that is a number from a Citus group.
    fn known_scopes(&self) -> BTreeSet<String> {
        let configured = self.nodes.iter().filter_map(|files| files.text_at("scope"));
        let answered = self.members.iter().filter_map(|(_, answer)| answer.scope.as_deref());
        let captured = self.captures.iter().map(|(_, capture)| capture.scope.as_str());
        configured.chain(answered).chain(captured).map(str::to_owned).collect()
    }

    fn dcs(&mut self, id: &ClusterId, mut part: Part) -> Dcs {
        let base = base(id);
        let kind = match part.kind {
            DcsKind::Unknown => self.kind(&part.file, &id.1),
            kind => kind,
        };
        let mut keys = BTreeMap::new();
        let mut tree_bytes = 0;
        for (name, key) in part.keys {
            let path = [&base, "/", &name].concat();
            let value = match key.value {
                // A member's name, as in the path of its own key.
                StoredValue::Text(value) if name == "leader" => one_line(&value).into_owned(),
                StoredValue::Text(value) => value,
                StoredValue::NotUtf8(offset) => {
                    self.problem(&part.file, format!("the value of {path} is not UTF-8 at byte {offset}"));
                    continue;
                }
                StoredValue::Missing => continue,
            };
            let size = key.tree_bytes;
            if MAX_DOCUMENT_BYTES < tree_bytes + size || max_tree_bytes(value.len()) < size {
                part.incomplete = Some(format!("{path} is too large"));
                self.exceeds(
                    &part.file,
                    format!("{path} is not used: the keys of this cluster contain too many values"),
                );
                continue;
            }
            tree_bytes += size;
            let (source, json) = self.snapshot.read_json(["dcs:", &path].concat(), &value, Origin::of_key(&name));
            let stat = self.stats.get(directory(&part.file)).and_then(|stats| stats.get(&path));
            let revision = key.revision.or_else(|| stat.and_then(|stat| stat.revision));
            let lease = key.lease.or_else(|| stat.and_then(|stat| stat.session.clone()));
            let of_lease = || lease.as_ref().and_then(|lease| self.lease_ttls.get(lease)).copied();
            let ttl_seconds = key.ttl_seconds.or_else(of_lease);
            keys.insert(name, DcsKey { revision, lease, ttl_seconds, ..DcsKey::new(source, value, json) });
        }
        Dcs {
            kind,
            revision: part.revision,
            extent: extent(&keys),
            keys,
            read_from: BTreeSet::from([ReadFrom::Dump]),
            incomplete: part.incomplete,
            doubts: part.doubts,
            ..Dcs::default()
        }
    }

    /// What the files beside a dump show of its kind.
    fn kind(&self, file: &str, scope: &str) -> DcsKind {
        if self.stats.contains_key(directory(file)) {
            return DcsKind::ZooKeeper;
        }
        self.captures.iter().find(|(_, capture)| capture.scope == scope).map_or(DcsKind::Unknown, |(_, it)| it.dcs)
    }

    /// Adds the clusters that only configurations, REST answers or descriptions of captures name.
    fn add_clusters_without_keys(&mut self) {
        let mut named: Vec<(String, ClusterId)> = Vec::new();
        for files in &self.nodes {
            let Some(scope) = files.text_at("scope") else { continue };
            let namespace = files.text_at("namespace").unwrap_or(DEFAULT_NAMESPACE).trim_matches('/');
            named.push((files.name().to_owned(), (namespace.to_owned(), scope.to_owned(), files.citus_group())));
        }
        let scopes = self.captures.iter().map(|(file, capture)| (file, Some(&capture.scope), None));
        let scopes = scopes.chain(self.members.iter().map(|(file, answer)| (file, answer.scope.as_ref(), None)));
        let scopes = scopes.chain(self.views.iter().map(|(file, view)| (file, view.scope.as_ref(), view.group)));
        let scopes = scopes.chain(self.releases.iter().map(|(file, releases)| (file, releases.scope.as_ref(), None)));
        named.extend(scopes.filter_map(|(file, scope, group)| {
            Some((file.clone(), (DEFAULT_NAMESPACE.to_owned(), scope?.clone(), group)))
        }));
        for (file, id) in named {
            let of_scope = self.of_scope(&id.1, &file);
            let is_of_group = |index: &usize| {
                id.2.is_none() || self.snapshot.clusters[*index].group.is_none_or(|group| Some(group) == id.2)
            };
            let fitting: Vec<usize> = of_scope.into_iter().filter(is_of_group).collect();
            let clusters = if fitting.is_empty() { vec![self.add_cluster(id, None)] } else { fitting };
            clusters.into_iter().for_each(|cluster| self.place(&file, cluster));
        }
    }

    fn add_members(&mut self) {
        let mut contradicted = Vec::new();
        for (file, answer) in std::mem::take(&mut self.members) {
            let clusters = match &answer.scope {
                Some(scope) => self.of_scope(scope, &file),
                None => self.nearest(&file),
            };
            let name = self.asked_member(&clusters, &file).or_else(|| answer.name.clone());
            let Some(name) = name.or_else(|| self.member_by_file(&clusters, &file)) else {
                self.problem(
                    &file,
                    "it does not name the member that answered; name the file or its directory after it",
                );
                continue;
            };
            let Some(cluster) = self.with_member(&clusters, &name) else {
                let reason = format!("it does not name the cluster of the member {name}");
                self.problem(&file, reason);
                continue;
            };
            if let Some(earlier) = self.answer_files.get(&(cluster, name.clone())).cloned() {
                let mut tree = answer.body.tree;
                disclosure::show(&answer.body.text, Some(&mut tree), Origin::Patroni);
                let known = match self.snapshot.clusters[cluster].rest.get(&name) {
                    Some(RestAnswer::Answered { json: Some(known), .. }) => known,
                    _ => continue,
                };
                if *known == tree {
                    self.skip(file, format!("it holds the same as {earlier}"));
                    continue;
                }
                if !are_of_one_process(known, &tree) {
                    let scope = &self.snapshot.clusters[cluster].scope;
                    let what = format!("the answer of member {name} of cluster {scope} differs");
                    let problem = Problem::Contradiction { other: earlier, what };
                    self.snapshot.problems.push(DocumentError { name: file, problem, is_known_form: true });
                    contradicted.push((cluster, name));
                    continue;
                }
                let is_newer = answered_at(known) < answered_at(&tree);
                let (newer, older) = if is_newer { (file.clone(), earlier) } else { (earlier, file.clone()) };
                self.skip(older, format!("{newer} is a later answer of the same process"));
                if !is_newer {
                    continue;
                }
            }
            let (source, json) =
                self.snapshot.read_json(format!("rest:{name}/patroni"), &answer.body.text, Origin::Patroni);
            self.snapshot.clusters[cluster].rest.insert(name.clone(), RestAnswer::Answered { source, json });
            self.answer_files.insert((cluster, name), file);
        }
        // Which of them to believe is not known, so that none counts.
        for (cluster, name) in contradicted {
            self.snapshot.clusters[cluster].rest.remove(&name);
        }
    }

    /// The member whose URL was asked, as the place of the answer shows: `rest/pg1/patroni.json` as captures name it, or
    /// `rest/pg1.json`. The answer may be another member's.
    fn asked_member(&self, clusters: &[usize], file: &str) -> Option<String> {
        let mut parts = file.rsplit('/');
        let stem = parts.next().map(|name| name.split_once('.').map_or(name, |(stem, _)| stem))?;
        let (parent, grandparent) = (parts.next()?, parts.next());
        let name = match (parent, grandparent) {
            ("rest", _) => stem,
            (parent, Some("rest")) => parent,
            _ => return None,
        };
        self.known_members(clusters).contains(name).then(|| name.to_owned())
    }

    /// The members that keys, captures and lists of silent members name.
    fn known_members(&self, clusters: &[usize]) -> BTreeSet<&str> {
        let silent = self.silent.iter().flat_map(|(_, members)| members).map(|(name, _)| name.as_str());
        let captured = self.captures.iter().flat_map(|(_, capture)| &capture.nodes).map(String::as_str);
        let keys = clusters.iter().filter_map(|index| self.snapshot.clusters[*index].dcs.as_ref());
        let keys = keys.flat_map(|dcs| dcs.keys.keys()).filter_map(|key| key.strip_prefix("members/"));
        silent.chain(captured).chain(keys).collect()
    }

    /// The member that a file is named after: the directory, as in `rest/pg1/patroni.json`, or the file, as in `pg1.json`
    /// or `patroni-pg1.json`.
    fn member_by_file(&self, clusters: &[usize], file: &str) -> Option<String> {
        let file_name = file.rsplit('/').next().unwrap_or(file);
        let stem = file_name.split_once('.').map_or(file_name, |(stem, _)| stem);
        let parent = directory(file).rsplit('/').next().unwrap_or_default();
        let short = stem.trim_start_matches("patroni").trim_end_matches("patroni").trim_matches(['-', '_']);
        let known = self.known_members(clusters);
        let by_name = [parent, stem, short].into_iter().find(|name| known.contains(name));
        let only = || known.first().copied().filter(|_| known.len() == 1);
        let guess = || if short.is_empty() { Some(parent).filter(|name| *name != "rest") } else { Some(short) };
        by_name.or_else(only).or_else(guess).filter(|name| !name.is_empty()).map(str::to_owned)
    }

    fn add_silent_members(&mut self) {
        for (file, members) in std::mem::take(&mut self.silent) {
            let clusters = self.nearest(&file);
            for (name, reason) in members {
                match self.with_member(&clusters, &name) {
                    Some(cluster) => {
                        let rest = &mut self.snapshot.clusters[cluster].rest;
                        rest.entry(name).or_insert(RestAnswer::Unreachable { reason });
                    }
                    None => {
                        let reason = format!("it does not name the cluster of the silent member {name}");
                        self.problem(&file, reason);
                    }
                }
            }
        }
    }

    /// A dump without keys is that of the one cluster that is known from elsewhere.
    fn add_empty_dumps(&mut self, dumps: Vec<(String, KeyDump)>) {
        for (file, dump) in dumps {
            let nearest = self.nearest(&file);
            match nearest.as_slice() {
                [only] if self.snapshot.clusters[*only].dcs.is_none() => {
                    let KeyDump { kind, revision, incomplete, doubts, .. } = dump;
                    let read_from = BTreeSet::from([ReadFrom::Dump]);
                    let dcs = Dcs { kind, revision, read_from, incomplete, doubts, ..Dcs::default() };
                    self.snapshot.clusters[*only].dcs = Some(dcs);
                }
                _ => self.problem(&file, "it contains no keys; check the prefix"),
            }
        }
    }

    fn add_views(&mut self) {
        for (file, view) in std::mem::take(&mut self.views) {
            let mut clusters = match &view.scope {
                Some(scope) => self.of_scope(scope, &file),
                None => self.nearest(&file),
            };
            if view.group.is_some() {
                clusters.retain(|index| self.snapshot.clusters[*index].group == view.group);
            }
            if self.snapshot.clusters.is_empty() && view.kind != ViewKind::History {
                clusters = vec![self.add_cluster((DEFAULT_NAMESPACE.to_owned(), String::new(), None), None)];
                self.place(&file, clusters[0]);
            }
            let is_configuration = view.kind == ViewKind::Config;
            let cluster = match clusters.as_slice() {
                [cluster] => Some(*cluster),
                _ if is_configuration => None,
                _ => {
                    self.skip(file, "it does not name its cluster");
                    continue;
                }
            };
            let source = self.snapshot.sources.add(file.as_str(), view.body.text.as_str());
            let mut tree = view.body.tree;
            tree.rebase(source);
            let origin = if view.kind == ViewKind::Config { Origin::Dynamic } else { Origin::Patroni };
            self.snapshot.sources.show(source, disclosure::show(&view.body.text, Some(&mut tree), origin));
            let shown = views::keys(view.kind, source, &tree, &view.body.text);
            let known = cluster.map(|cluster| &mut self.snapshot.clusters[cluster]);
            let differs = |dcs: &Dcs| dcs.keys.get("config").is_some_and(|key| key.json.as_deref() != Some(&tree));
            let is_draft = match &known {
                None => true,
                Some(cluster) => is_configuration && cluster.dcs.as_ref().is_some_and(differs),
            };
            let of_views = || Dcs { extent: Extent::Only(BTreeSet::new()), ..Dcs::default() };
            if is_draft {
                let mut dcs = of_views();
                dcs.take_view(view.kind, shown);
                let (namespace, scope) =
                    known.map(|cluster| (cluster.namespace.clone(), cluster.scope.clone())).unwrap_or_default();
                self.snapshot.drafts.push(ClusterSnapshot {
                    namespace,
                    scope,
                    dcs: Some(dcs),
                    ..ClusterSnapshot::default()
                });
                continue;
            }
            let Some(known) = known else { continue };
            let dcs = known.dcs.get_or_insert_with(of_views);
            let reason = match dcs.read_from.contains(&ReadFrom::View(view.kind)) {
                true => Some("another member shows the same"),
                false => (!dcs.take_view(view.kind, shown)).then_some("the dump of the DCS shows the same"),
            };
            match (reason, cluster) {
                (Some(reason), _) => self.skip(file, reason),
                (None, Some(cluster)) => self.place(&file, cluster),
                (None, None) => {}
            }
        }
    }

    /// Whether no other input shows the state of this cluster.
    fn rests_on_logs(&self, cluster: Option<usize>) -> bool {
        cluster.is_none_or(|index| !self.snapshot.clusters[index].dcs.as_ref().is_some_and(Dcs::settles_state))
    }

    /// Adds what logs show at their end and nothing else settles; gives back what the leaders wrote to `/sync`, by cluster.
    fn add_logs(&mut self) -> HashMap<usize, Sync> {
        let mut by_cluster: BTreeMap<Option<usize>, Material> = BTreeMap::new();
        for (file, LoggedText { text, is_tail }) in std::mem::take(&mut self.logs) {
            let cluster = match self.nearest(&file).as_slice() {
                [] => None,
                [only] => Some(*only),
                _ => {
                    self.skip(file, "it does not name its cluster");
                    continue;
                }
            };
            if is_tail && self.rests_on_logs(cluster) {
                self.exceeds(
                    &file,
                    format!("only its last {} MiB are used; add a dump of the DCS", MAX_TAIL_BYTES >> 20),
                );
            }
            let material = by_cluster.entry(cluster).or_default();
            material.read(&file, text.as_bytes(), |_, _| {}).expect("memory can be read");
        }
        let mut logged = HashMap::new();
        for (cluster, mut material) in by_cluster {
            material.finish();
            if self.rests_on_logs(cluster) {
                let limits = material.gaps().into_iter().filter(|gap| gap.kind == GapKind::LimitReached);
                limits.for_each(|gap| self.exceeds(&gap.input, gap.reason));
            }
            let ending = Ending::of(&material);
            if ending.has_nothing() {
                material.files.iter().for_each(|file| {
                    self.skip(file.clone(), "it shows no state of a cluster; patrolint diagnose reads what happened")
                });
                continue;
            }
            let scope = || ending.answers().find_map(|(_, answer)| answer.scope()).unwrap_or_default().to_owned();
            let cluster =
                cluster.unwrap_or_else(|| self.add_cluster((DEFAULT_NAMESPACE.to_owned(), scope(), None), None));
            material.files.iter().for_each(|file| self.place(file, cluster));
            let sources = &mut self.snapshot.sources;
            self.snapshot.clusters[cluster].take_log(&ending, sources);
            // What a member reports elsewhere is newer.
            self.releases.extend(material.files.first().map(|file| (file.clone(), ending.releases())));
            logged.extend(ending.sync.map(|(sync, _)| (cluster, sync)));
        }
        logged
    }

    /// Adds what PostgreSQL shows of standbys: on the primary of all, on a standby of itself.
    fn add_standbys(&mut self) {
        let mut by_cluster: BTreeMap<Option<usize>, (Vec<String>, Vec<Standby>)> = BTreeMap::new();
        for (file, standbys) in std::mem::take(&mut self.standbys) {
            let cluster = Some(self.nearest(&file)).filter(|nearest| nearest.len() == 1).map(|nearest| nearest[0]);
            let (files, all) = by_cluster.entry(cluster).or_default();
            files.push(file);
            all.extend(standbys);
        }
        for (cluster, (files, standbys)) in by_cluster {
            if !cluster.is_some_and(|cluster| self.snapshot.clusters[cluster].take_standbys(&standbys)) {
                for file in files {
                    self.skip(file, "it does not list every replica of a cluster whose positions are open");
                }
            }
        }
    }

    fn add_observations(&mut self) {
        for (file, observations) in std::mem::take(&mut self.observations) {
            let known = self.snapshot.clusters.len();
            let cluster = match self.nearest(&file).as_slice() {
                [] => self.add_cluster((DEFAULT_NAMESPACE.to_owned(), String::new(), None), None),
                [only] => *only,
                _ => {
                    self.skip(file, "it does not name its cluster");
                    continue;
                }
            };
            let Snapshot { clusters, sources, .. } = &mut self.snapshot;
            let (mut is_used, mut left_out) = (false, 0);
            for observation in observations {
                match clusters[cluster].sightings.len() < MAX_OBSERVATIONS {
                    true => is_used |= clusters[cluster].observe(&file, observation, sources),
                    false => left_out += 1,
                }
            }
            if 0 < left_out {
                self.exceeds(
                    &file,
                    format!(
                        "the last {left_out} rows and answers are not used: {MAX_OBSERVATIONS} are kept for a cluster"
                    ),
                );
            } else if !is_used {
                self.snapshot.clusters.truncate(known);
                self.scopes.values_mut().for_each(|clusters| clusters.retain(|cluster| *cluster < known));
                self.skip(file, "it adds nothing to what is known of a member");
            }
        }
    }

    fn add_servers_and_versions(&mut self) {
        for (file, servers) in std::mem::take(&mut self.servers) {
            for cluster in self.nearest(&file) {
                let Some(dcs) = &mut self.snapshot.clusters[cluster].dcs else { continue };
                for server in &servers {
                    match dcs.servers.iter_mut().find(|known| known.endpoint == server.endpoint) {
                        Some(known) => known.version = known.version.take().or_else(|| server.version.clone()),
                        None => dcs.servers.push(server.clone()),
                    }
                }
            }
        }
        for (file, version, releases) in std::mem::take(&mut self.patronictl_versions) {
            for cluster in self.nearest(&file) {
                self.snapshot.clusters[cluster].patronictl_version.get_or_insert_with(|| version.clone());
                for (member, releases) in &releases {
                    self.snapshot.clusters[cluster].releases.entry(member.clone()).or_insert_with(|| releases.clone());
                }
            }
        }
        for (file, ReleasesOf { scope, members }) in std::mem::take(&mut self.releases) {
            let clusters = scope.map_or_else(|| self.nearest(&file), |scope| self.of_scope(&scope, &file));
            for (cluster, (member, releases)) in clusters.iter().flat_map(|it| members.iter().map(move |of| (*it, of)))
            {
                self.snapshot.clusters[cluster].releases.entry(member.clone()).or_insert_with(|| releases.clone());
            }
        }
        for (file, reason) in std::mem::take(&mut self.unreachable) {
            for cluster in self.nearest(&file) {
                let is_dump = |dcs: &Dcs| dcs.read_from.contains(&ReadFrom::Dump);
                if !self.snapshot.clusters[cluster].dcs.as_ref().is_some_and(is_dump) {
                    self.snapshot.clusters[cluster].dcs_unreachable.get_or_insert_with(|| reason.clone());
                }
            }
        }
    }

    /// When each cluster was read: from the description of the capture, else when a member last saw the DCS or as the
    /// keys' times of expiry show, whatever is later.
    fn add_times(&mut self) {
        for (file, capture) in std::mem::take(&mut self.captures) {
            let Some(ParsedTime::Zoned { seconds: started, .. }) = capture.started.as_deref().map(parse_time) else {
                continue;
            };
            for cluster in self.of_scope(&capture.scope, &file) {
                self.snapshot.clusters[cluster].taken_at.get_or_insert(started);
                self.snapshot.clusters[cluster].is_read_at_once = true;
            }
        }
        for (index, cluster) in self.snapshot.clusters.iter_mut().enumerate() {
            let read_at = self.read_at.get(&index).copied();
            let latest = cluster.last_seen().into_iter().chain(read_at).reduce(f64::max);
            cluster.taken_at = cluster.taken_at.or(latest);
        }
    }

    fn add_configurations(&mut self) {
        let nodes = std::mem::take(&mut self.nodes);
        let names = nodes.iter().flat_map(|files| &files.0).map(|file| file.name.clone());
        self.files.configurations = names.collect();
        let daemons = self.add_daemons();
        let clusters = self.snapshot.clusters.iter().filter(|_| !nodes.is_empty());
        let members = clusters.flat_map(ClusterSnapshot::member_names).map(str::to_owned).collect();
        let (mut of_file, mut left_out) = (daemons.by_configuration(&nodes), 0);
        for (index, files) in nodes.into_iter().enumerate() {
            let by_file = Self::node_by_file(files.name(), &members);
            let is_of_client = FileName::of(files.name(), false).stem_and_extension().0 == "patronictl";
            let read = |file: ConfigurationFile| self.snapshot.local_configuration(&file.name, file.content);
            let mut files: Vec<LocalConfiguration> = files.0.into_iter().map(read).collect();
            let configuration = match files.len() {
                1 => files.remove(0),
                _ => LocalConfiguration::of_files(files[0].source, files),
            };
            let node = configuration.node.clone().or(by_file);
            let mut configuration = LocalConfiguration { node, ..configuration };
            // patronictl needs the DCS alone, and is no node of the cluster.
            if is_of_client && self.snapshot.sources.get(configuration.source).is_whole() {
                self.snapshot.sources.mark_unfinished(configuration.source, Vec::new());
            }
            configuration.scope.take_if(|_| is_of_client);
            let started = of_file.remove(&Some(index)).unwrap_or_default();
            let size = configuration.document.as_ref().filter(|_| 1 < started.len()).map_or(0, Node::size);
            let mut is_started = false;
            for (number, daemon) in started.into_iter().enumerate() {
                // The first one is paid for with the file; each other one has a copy of it, and one with its variables.
                let is_admitted = number == 0 || self.budget.admits(Load::Configuration(2 * size).bytes());
                let node = is_admitted.then(|| daemons.node(&self.snapshot, daemon, Some(configuration.clone())));
                left_out += usize::from(!is_admitted);
                is_started |= node.flatten().map(|node| self.snapshot.configurations.push(node)).is_some();
            }
            self.snapshot.configurations.extend((!is_started).then_some(configuration));
        }
        for daemon in of_file.remove(&None).unwrap_or_default() {
            match self.budget.admits(Load::Configuration(0).bytes()) {
                true => self.snapshot.configurations.extend(daemons.node(&self.snapshot, daemon, None)),
                false => left_out += 1,
            }
        }
        left_out += self.pay_for_merging();
        if 0 < left_out {
            self.exceeds(
                "the input",
                format!("the configurations of {left_out} nodes are not used: {}", self.budget.reason()),
            );
        }
    }

    /// Leaves out the configurations for which there is no room to merge them with `/config`; returns their number.
    fn pay_for_merging(&mut self) -> usize {
        let Snapshot { clusters, configurations, .. } = &mut self.snapshot;
        let count = configurations.len();
        let mut loads: HashMap<&str, usize> = HashMap::new();
        for cluster in clusters.iter().filter(|_| 0 < count) {
            let config = cluster.dcs.as_ref().and_then(|dcs| dcs.keys.get("config")?.json.as_deref());
            *loads.entry(&cluster.scope).or_default() += Load::Merged(config.map_or(0, Node::size)).bytes();
        }
        let load = |node: &LocalConfiguration| node.scope.as_deref().and_then(|scope| loads.get(scope).copied());
        configurations.retain(|node| self.budget.admits(load(node).unwrap_or(0)));
        count - configurations.len()
    }

    /// Adds what starts Patroni; files of the same kinds that start something else are not used.
    fn add_daemons(&mut self) -> Daemons {
        let daemons = Daemons::add_to(&mut self.snapshot, &self.files);
        let mut used: HashSet<String> = daemons.files().map(str::to_owned).collect();
        let is_used = |name: &str| used.contains(name);
        let variables = self.files.variables.keys().chain(self.files.programs.keys()).filter(|name| is_used(name));
        let read =
            variables.map(|name| ReadFile { name: name.clone(), form: "a file of environment variables".into() });
        self.snapshot.read.extend(read);
        let known = self.snapshot.skipped.len();
        self.snapshot.skipped.retain(|skipped| !is_used(&skipped.name));
        self.foreign = self.foreign.saturating_sub(known - self.snapshot.skipped.len());
        used.extend(self.files.configurations.iter().cloned());
        for (name, deployment) in std::mem::take(&mut self.files.deployments) {
            if !add_objects(&mut self.snapshot, &name, &deployment) && !used.contains(&name) {
                self.foreign += 1;
                self.skip(name, format!("it is {}", deployment.what));
            }
        }
        daemons
    }

    /// The node that a configuration's directory is named after, as in `config/pg1/patroni.yml`.
    fn node_by_file(file: &str, members: &BTreeSet<String>) -> Option<String> {
        let mut parts = file.rsplit('/').skip(1);
        let (parent, grandparent) = (parts.next()?, parts.next());
        let is_node = grandparent == Some("config") || members.contains(parent);
        is_node.then(|| parent.to_owned())
    }
}

/// The keys of one cluster in one dump.
struct Part {
    file: String,
    kind: DcsKind,
    form: crate::parse::dump::Form,
    revision: Option<u64>,
    keys: BTreeMap<String, DumpedKey>,
    incomplete: Option<String>,
    doubts: Vec<String>,
}

impl Part {
    /// When it was read, in seconds since 1970, if keys contain both their time of expiry and their lifetime. etcd v2 rounds
    /// the latter up to seconds, so that this is too early by less than one.
    fn read_at(&self) -> Option<f64> {
        let read_at = |key: &DumpedKey| match parse_time(key.expiration.as_deref()?) {
            ParsedTime::Zoned { seconds, .. } => Some(seconds - key.ttl_seconds? as f64),
            _ => None,
        };
        self.keys.values().filter_map(read_at).reduce(f64::max)
    }
}

/// Separates the keys of a dump by cluster. Keys below a cluster that Patroni does not use stay with it.
///
/// With them, the paths of the wanted clusters that the budget does not admit.
fn split(
    file: &str,
    dump: KeyDump,
    scopes: &BTreeSet<String>,
    budget: &mut Budget,
    wanted: Option<&str>,
) -> (BTreeMap<ClusterId, Part>, Vec<String>) {
    let is_scope = |scope: &str| scopes.contains(scope);
    let mut ids: BTreeMap<String, (ClusterId, usize)> = BTreeMap::new();
    for (path, found) in dump.keys.keys().filter_map(|path| Some((path, KeyPath::parse(path, is_scope)?))) {
        let base = &path[..path.len() - found.key.len() - 1];
        if !ids.contains_key(base) {
            ids.insert(base.to_owned(), ((found.namespace.to_owned(), found.scope.to_owned(), found.group), 0));
        }
    }
    for (path, key) in &dump.keys {
        if let Some((_, bytes)) = above(path).find(|above| ids.contains_key(*above)).and_then(|base| ids.get_mut(base))
        {
            *bytes += key.tree_bytes.min(MAX_DOCUMENT_BYTES) + Load::Rows(1).bytes() + Load::Path(path.len()).bytes();
        }
    }
    let is_wanted = |id: &ClusterId| wanted.is_none_or(|scope| id.1 == scope);
    let mut admits = |bytes| budget.admits(Load::Cluster(bytes).bytes());
    let left_out =
        ids.extract_if(.., |_, (id, bytes)| is_wanted(id) && !admits(*bytes)).map(|(base, _)| base).collect();
    ids.retain(|_, (id, bytes)| is_wanted(id) || admits(*bytes));
    let is_empty = |key: &DumpedKey| matches!(&key.value, StoredValue::Text(text) if text.is_empty());
    let has_below =
        |start: String| dump.keys.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start));
    let directories = dump.keys.iter().filter(|(path, key)| is_empty(key) && has_below(format!("{path}/")));
    let directories: HashSet<String> = directories.map(|(path, _)| path.clone()).collect();
    let mut parts: BTreeMap<&ClusterId, Part> = BTreeMap::new();
    for (path, key) in dump.keys {
        let Some((base, (id, _))) = above(&path).find_map(|above| ids.get_key_value(above)) else { continue };
        let name = &path[base.len() + 1..];
        let is_directory = name == "members" || name == "optime" || directories.contains(&path);
        if is_directory && is_empty(&key) {
            continue;
        }
        let part = parts.entry(id).or_insert_with(|| Part {
            file: file.to_owned(),
            kind: dump.kind,
            form: dump.form,
            revision: dump.revision,
            keys: BTreeMap::new(),
            incomplete: dump.incomplete.clone(),
            doubts: dump.doubts.clone(),
        });
        part.keys.insert(name.to_owned(), key);
    }
    (parts.into_iter().map(|(id, part)| (id.clone(), part)).collect(), left_out)
}

/// The dumps of one cluster.
struct Chosen {
    /// The one to use.
    part: Part,
    /// Files whose keys were put to those of `part`.
    joined: Vec<String>,
    /// Files that are not used, each with the reason.
    unused: Vec<(String, String)>,
    contradictions: Vec<Contradiction>,
}

/// Two dumps that differ and are not two states of one store.
struct Contradiction {
    one: String,
    two: String,
    /// The keys that differ.
    keys: BTreeSet<String>,
}

impl Chosen {
    fn of(parts: Vec<Part>) -> Option<Self> {
        let (mut richest, mut unused): (Vec<Part>, _) = (Vec::new(), Vec::new());
        for part in parts {
            let is_other_form =
                |known: &&mut Part| directory(&known.file) == directory(&part.file) && known.form != part.form;
            match richest.iter_mut().find(is_other_form) {
                None => richest.push(part),
                Some(known) => {
                    let is_poorer = part.form < known.form;
                    let poorer = if is_poorer { part } else { std::mem::replace(known, part) };
                    unused.push((poorer.file, format!("it is another form of {}", known.file)));
                }
            }
        }
        let mut parts = richest.into_iter();
        let mut chosen = Self { part: parts.next()?, joined: Vec::new(), unused, contradictions: Vec::new() };
        parts.for_each(|part| chosen.add(part));
        Some(chosen)
    }

    /// Compares another dump with the one chosen so far.
    fn add(&mut self, part: Part) {
        let known = &self.part;
        let differing = known.differences(&part);
        if differing.is_empty() && known.incomplete.is_some() && part.incomplete.is_some() {
            self.joined.push(part.file);
            self.part.keys.extend(part.keys);
        } else if differing.is_empty() {
            let is_richer = (part.incomplete.is_none(), part.form) > (known.incomplete.is_none(), known.form);
            let poorer = if is_richer { std::mem::replace(&mut self.part, part) } else { part };
            self.unused.push((poorer.file, format!("it holds the same as {}", self.part.file)));
        } else if part.is_later_than(known) {
            let older = std::mem::replace(&mut self.part, part);
            self.unused.push((older.file, format!("{} holds the same store at a later time", self.part.file)));
        } else if known.is_later_than(&part) {
            self.unused.push((part.file, format!("{} holds the same store at a later time", known.file)));
        } else {
            self.contradictions.push(Contradiction { one: known.file.clone(), two: part.file, keys: differing });
        }
    }

    /// The files that state what is used.
    fn files(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.part.file.as_str()).chain(self.joined.iter().map(String::as_str))
    }

    /// The keys on which the dumps agree. Whether there are others is unknown where they do not.
    fn settled(mut self, id: &ClusterId) -> Part {
        if self.part.keys.len() == 1 {
            self.part.incomplete.get_or_insert_with(|| ONE_KEY.to_owned());
        }
        for contradiction in &self.contradictions {
            self.part.keys.retain(|name, _| !contradiction.keys.contains(name));
            let text = format!(
                "{} and {} contradict each other: {}",
                contradiction.one,
                contradiction.two,
                contradiction.what(id)
            );
            self.part.incomplete.get_or_insert_with(|| text.clone());
            self.part.doubts.push(text);
        }
        self.part
    }
}

impl Contradiction {
    /// What differs, the first few by name.
    fn what(&self, id: &ClusterId) -> String {
        const NAMED: usize = 3;
        let base = base(id);
        let mut names: Vec<String> = self.keys.iter().take(NAMED).map(|name| format!("{base}/{name}")).collect();
        if NAMED < self.keys.len() {
            names.push(format!("{} more", self.keys.len() - NAMED));
        }
        let verb = if self.keys.len() == 1 { "differs" } else { "differ" };
        let (last, most) = names.split_last().expect("dumps that agree do not contradict each other");
        if most.is_empty() { format!("{last} {verb}") } else { format!("{} and {last} {verb}", most.join(", ")) }
    }

    fn problem(&self, id: &ClusterId) -> DocumentError {
        let problem = Problem::Contradiction { other: self.one.clone(), what: self.what(id) };
        DocumentError { name: self.two.clone(), problem, is_known_form: true }
    }
}

impl Part {
    /// The keys whose values differ. A key that is in one dump alone differs, unless the other one may lack keys.
    fn differences(&self, other: &Self) -> BTreeSet<String> {
        let differ = |name: &&String| match (self.keys.get(*name), other.keys.get(*name)) {
            (Some(one), Some(two)) => one.value != two.value,
            (Some(_), None) => other.incomplete.is_none(),
            (None, _) => self.incomplete.is_none(),
        };
        self.keys.keys().chain(other.keys.keys()).filter(differ).cloned().collect()
    }

    /// Whether it shows the same store as an earlier dump, after some changes: every key either is as it was, or was written after
    /// the earlier dump.
    fn is_later_than(&self, earlier: &Self) -> bool {
        let (Some(revision), Some(earlier_revision)) = (self.revision, earlier.revision) else {
            return self.has_come_further_than(earlier);
        };
        let is_continued = |(name, key): (&String, &DumpedKey)| match (key.revision, earlier.keys.get(name)) {
            (Some(written), Some(before)) if written <= earlier_revision => {
                before.value == key.value && before.revision == Some(written)
            }
            (Some(written), _) => earlier_revision < written,
            (None, _) => false,
        };
        let is_kept = |(name, key): (&String, &DumpedKey)| {
            earlier.keys.get(name).is_some_and(|before| before.revision == key.revision && key.revision.is_some())
        };
        self.kind == earlier.kind
            && earlier_revision < revision
            && self.keys.iter().all(is_continued)
            && self.keys.iter().any(is_kept)
    }
}

impl Part {
    /// Whether it shows the same databases as an earlier dump, after more was written to them.
    fn has_come_further_than(&self, earlier: &Self) -> bool {
        let identifier = |part: &Self| part.keys.get("initialize").map(|key| key.value.clone());
        identifier(self).is_some()
            && identifier(self) == identifier(earlier)
            && earlier.progress().is_some_and(|before| self.progress().is_some_and(|now| before < now))
    }

    /// The highest timeline of the members, and the leader's position in the WAL.
    fn progress(&self) -> Option<(i128, i128)> {
        let tree = |key: &DumpedKey| match &key.value {
            StoredValue::Text(text) => json::parse(NOWHERE, text).ok(),
            _ => None,
        };
        let number = |key: &DumpedKey, name: &str| python::int(&tree(key)?.get(name)?.value);
        let members = self.keys.iter().filter(|(name, _)| name.starts_with("members/"));
        let timeline = members.filter_map(|(_, key)| number(key, "timeline")).max()?;
        let status = self.keys.get("status").and_then(|key| number(key, "optime"));
        let optime = || python::int(&tree(self.keys.get("optime/leader")?)?.value);
        Some((timeline, status.or_else(optime)?))
    }
}

/// Whether two answers come from one PostgreSQL that has not been restarted between them, under one release of Patroni.
fn are_of_one_process(one: &Node, two: &Node) -> bool {
    const SAME: [&[&str]; 3] = [&["postmaster_start_time"], &["database_system_identifier"], &["patroni", "version"]];
    one.get("postmaster_start_time").is_some() && SAME.iter().all(|route| one.at(route) == two.at(route))
}

/// The order of answers of one process: by when it saw the DCS last, and by its position in the WAL.
fn answered_at(answer: &Node) -> (Option<i128>, Option<i128>) {
    let int = |route: &[&str]| answer.at(route).and_then(|node| python::int(&node.value));
    let positions = ["location", "received_location", "replayed_location"].map(|name| int(&["xlog", name]));
    (int(&["dcs_last_seen"]), positions.into_iter().flatten().max())
}

/// The path of a cluster in the DCS.
///
/// Source: patroni/dcs/__init__.py, `AbstractDCS.client_path`, 4.1.5.
fn base((namespace, scope, group): &ClusterId) -> String {
    let namespace = if namespace.is_empty() { String::new() } else { format!("/{namespace}") };
    let group = group.map(|group| format!("/{group}")).unwrap_or_default();
    format!("{namespace}/{scope}{group}")
}

/// Which keys a dump would hold if they existed: all, unless single ones were asked for. Every cluster that was ever started has
/// one of these keys.
fn extent(keys: &BTreeMap<String, DcsKey>) -> Extent {
    let is_state = |key: &String| matches!(key.as_str(), "initialize" | "leader") || key.starts_with("members/");
    match keys.keys().any(is_state) {
        true => Extent::All,
        false => Extent::Only(keys.keys().cloned().collect()),
    }
}

fn is_id(cluster: &ClusterSnapshot, (namespace, scope, group): &ClusterId) -> bool {
    cluster.namespace == *namespace && cluster.scope == *scope && cluster.group == *group
}

fn has_key(cluster: &ClusterSnapshot, key: &str) -> bool {
    cluster.dcs.as_ref().is_some_and(|dcs| dcs.keys.contains_key(key))
}

/// The directories above a path, the nearest one first, without the root.
fn above(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(directory(path)), |above| Some(directory(above))).take_while(|above| !above.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Files that were found in a directory.
    fn assemble(files: &[(&str, &str)]) -> Result<Snapshot, SnapshotError> {
        let file = |(name, text): &(&str, &str)| RawFile {
            name: (*name).to_owned(),
            bytes: text.as_bytes().to_vec(),
            named: false,
            unread: None,
        };
        Snapshot::assemble(files.iter().map(file).collect())
    }

    /// Each cluster as `namespace/scope[/group]: keys; members`.
    fn check(files: &[(&str, &str)], expect: &[&str]) -> Snapshot {
        let snapshot = assemble(files).expect("it is sound");
        let clusters: Vec<String> = snapshot
            .clusters
            .iter()
            .map(|cluster| {
                let id = (cluster.namespace.clone(), cluster.scope.clone(), cluster.group);
                let keys = cluster.dcs.as_ref().map(|dcs| dcs.keys.keys().cloned().collect::<Vec<_>>().join(" "));
                let rest = cluster.rest.iter().map(|(name, answer)| match answer {
                    RestAnswer::Answered { .. } => name.clone(),
                    RestAnswer::Unreachable { reason } => format!("{name} ({reason})"),
                });
                let rest = rest.collect::<Vec<_>>().join(" ");
                format!("{}: {}; {rest}", &base(&id)[1..], keys.as_deref().unwrap_or("no DCS"))
            })
            .collect();
        assert_eq!(clusters, expect);
        snapshot
    }

    /// The problems that the files have, as `file: problem`.
    fn problems(files: &[(&str, &str)]) -> Vec<String> {
        let snapshot = assemble(files).expect("problems are no errors");
        snapshot.problems.iter().map(|problem| format!("{}: {}", problem.name, problem.problem)).collect()
    }

    const DEMO: &str = r#"{"/service/demo/leader": "pg1", "/service/demo/members/pg1": "{}"}"#;
    const PG1: &str =
        r#"{"patroni": {"version": "4.1.5", "scope": "demo", "name": "pg1"}, "dcs_last_seen": 1795403378}"#;

    #[test]
    fn one_dump_may_hold_many_clusters() {
        check(
            &[(
                "dump",
                r#"{"/service/a/leader": "x", "/service/b/config": {}, "/db/eu/a/members/x": {}, "/service/a/extra": "1",
                    "/service/ct/0/leader": "c", "/service/ct/1/members/w": {}, "/service/ct/0/failsafe": {},
                    "/other/thing": "1"}"#,
            )],
            &[
                "db/eu/a: members/x; ",
                "service/a: extra leader; ",
                "service/b: config; ",
                "service/ct/0: failsafe leader; ",
                "service/ct/1: members/w; ",
            ],
        );
    }

    #[test]
    fn directories_of_zookeeper_are_no_keys() {
        let snapshot = check(
            &[
                (
                    "zk.json",
                    r#"{"/service": "", "/service/ct": "", "/service/ct/0": "", "/service/ct/0/members": "",
                        "/service/ct/0/members/c": "{}", "/service/ct/0/failover": ""}"#,
                ),
                ("zk-stat.json", r#"{"/service/ct/0/members/c": {"mzxid": 9, "ephemeralOwner": 8}}"#),
            ],
            &["service/ct/0: failover members/c; "],
        );
        let dcs = snapshot.clusters[0].dcs.as_ref().expect("there is a dump");
        assert_eq!(dcs.kind, DcsKind::ZooKeeper);
        let key = &dcs.keys["members/c"];
        assert_eq!((key.revision, key.lease.as_deref()), (Some(9), Some("8")));
    }

    #[test]
    fn a_scope_may_be_a_number() {
        let dump = ("dump", r#"{"/service/17/leader": "x"}"#);
        check(&[dump], &["service/17: leader; "]);
        let dump = ("dump", r#"{"/a/b/17/leader": "x"}"#);
        check(&[dump], &["a/b/17: leader; "]);
        let configuration = ("pg1.yml", "scope: '17'\nnamespace: /a/b/\nname: x\n");
        let snapshot = check(&[dump, configuration], &["a/b/17: leader; "]);
        assert_eq!((snapshot.clusters[0].namespace.as_str(), snapshot.clusters[0].group), ("a/b", None));
    }

    #[test]
    fn answers_and_configurations_make_a_cluster_without_keys() {
        let configuration = ("pg1.yml", "scope: demo\nname: pg1\nnamespace: /db/\n");
        check(&[("pg1.json", PG1)], &["service/demo: no DCS; pg1"]);
        let snapshot = check(&[configuration], &["db/demo: no DCS; "]);
        assert_eq!(snapshot.configurations[0].node.as_deref(), Some("pg1"));
        let snapshot = check(&[("pg1.json", PG1), configuration], &["db/demo: no DCS; pg1"]);
        assert_eq!(snapshot.clusters[0].taken_at, Some(1_795_403_378.0));
        let group = ("w.yml", "scope: demo\nname: w\ncitus:\n  group: 1\n");
        check(&[group], &["service/demo/1: no DCS; "]);
    }

    #[test]
    fn old_releases_do_not_tell_the_members_name() {
        let answer = PG1.replace(", \"name\": \"pg1\"", "");
        let answer = answer.as_str();
        check(&[("rest/pg7/patroni.json", answer)], &["service/demo: no DCS; pg7"]);
        check(&[("pg7.json", answer)], &["service/demo: no DCS; pg7"]);
        check(&[("patroni-pg7.json", answer)], &["service/demo: no DCS; pg7"]);
        check(&[("pg7.patroni.json", answer)], &["service/demo: no DCS; pg7"]);
        check(&[("x/answer.json", answer), ("x/dump", DEMO)], &["service/demo: leader members/pg1; pg1"]);
        let unnamed =
            "patroni.json: it does not name the member that answered; name the file or its directory after it";
        assert_eq!(problems(&[("patroni.json", answer)]), [unnamed]);
    }

    #[test]
    fn what_names_no_cluster_belongs_to_the_nearest() {
        let other = DEMO.replace("demo", "other").replace("pg1", "pg2");
        let silent = r#"{"pg3": {"/patroni": {"status": null, "error": "refused"}}}"#;
        let files = [
            ("a/dcs/dump.json", DEMO),
            ("b/dcs/dump.json", other.as_str()),
            ("b/rest/status.json", silent),
            ("a/patronictl/version.txt", "patronictl version 4.0.5\n"),
        ];
        let snapshot =
            check(&files, &["service/demo: leader members/pg1; ", "service/other: leader members/pg2; pg3 (refused)"]);
        assert_eq!(snapshot.clusters[0].patronictl_version.as_deref(), Some("4.0.5"));
        assert_eq!(snapshot.clusters[1].patronictl_version, None);
        assert_eq!(
            problems(&[files[0], files[1], ("status.json", silent)]),
            ["status.json: it does not name the cluster of the silent member pg3"]
        );
    }

    #[test]
    fn members_of_citus_go_to_their_group() {
        let dump = r#"{"/service/demo/0/members/pg1": {}, "/service/demo/1/members/pg2": {}}"#;
        let pg2 = PG1.replace("pg1", "pg2");
        check(
            &[("dump", dump), ("pg1.json", PG1), ("pg2.json", &pg2)],
            &["service/demo/0: members/pg1; pg1", "service/demo/1: members/pg2; pg2"],
        );
    }

    #[test]
    fn an_empty_dump_is_that_of_the_only_cluster() {
        let empty = ("etcd.json", r#"{"header":{"cluster_id":1,"revision":7}}"#);
        check(&[empty, ("pg1.json", PG1)], &["service/demo: ; pg1"]);
        assert_eq!(problems(&[empty]), ["etcd.json: it contains no keys; check the prefix"]);
        assert_eq!(problems(&[empty, ("dump", DEMO)]), ["etcd.json: it contains no keys; check the prefix"]);
    }

    #[test]
    fn names_alone_are_used_for_nothing() {
        let names = ("b/names.txt", "/service/demo/leader\n\n/service/demo/sync\n\n");
        assert_eq!(problems(&[names]), ["b/names.txt: it names keys without their values (--keys-only)"]);
        let snapshot = check(&[names, ("a/dump", DEMO)], &["service/demo: leader members/pg1; "]);
        assert_eq!(snapshot.skipped[0].reason, "it names keys without their values");
    }

    #[test]
    fn views_replace_a_missing_dump() {
        let cluster = ("rest/pg1/cluster.json", r#"{"members": [{"name": "pg1", "role": "leader"}], "scope": "demo"}"#);
        let config = ("rest/pg1/config.json", r#"{"ttl": 30}"#);
        let snapshot = check(&[cluster, config], &["service/demo: config leader members/pg1; "]);
        let dcs = snapshot.clusters[0].dcs.as_ref().expect("it is made of the views");
        assert!(dcs.settles_state() && dcs.settles("members/pg2") && !dcs.settles("sync"), "{dcs:?}");
        let stored = dcs.keys["config"].json.as_ref();
        let ttl = stored.and_then(|stored| stored.get("ttl")).expect("it is there");
        assert_eq!(snapshot.sources.get(ttl.span.source).slice(ttl.span.start, ttl.span.end), "30");
        let snapshot = check(&[cluster, config, ("dump", DEMO)], &["service/demo: leader members/pg1; "]);
        let dcs = snapshot.clusters[0].dcs.as_ref().expect("it is there");
        assert_eq!(dcs.read_from, BTreeSet::from([ReadFrom::Dump]));
        assert_eq!(snapshot.skipped.len(), 2);
    }

    #[test]
    fn contradicting_dumps_name_both_files_and_lose_what_differs() {
        let other = DEMO.replace("\"pg1\"", "\"pg2\"");
        let files = [("a/1", DEMO), ("b/2", other.as_str())];
        assert_eq!(problems(&files), ["b/2: it and a/1 contradict each other: /service/demo/leader differs"]);
        let snapshot = check(&files, &["service/demo: members/pg1; "]);
        let dcs = snapshot.clusters[0].dcs.as_ref().expect("there are two dumps");
        assert!(dcs.incomplete.is_some() && dcs.doubts.len() == 1);
        check(&[("a/1", DEMO), ("b/2", DEMO), ("a/3", PG1), ("b/4", PG1)], &["service/demo: leader members/pg1; pg1"]);
    }

    #[test]
    fn of_two_answers_of_one_process_the_later_one_counts() {
        let earlier = PG1.replace("{\"patroni\"", "{\"postmaster_start_time\": \"2026-11-23 02:59:11\", \"patroni\"");
        let later = earlier.replace("1795403378", "1795403381");
        for files in [[("a", earlier.as_str()), ("b", &later)], [("b", later.as_str()), ("a", &earlier)]] {
            let snapshot = check(&files, &["service/demo: no DCS; pg1"]);
            assert_eq!((snapshot.clusters[0].taken_at, snapshot.problems.len()), (Some(1_795_403_381.0), 0));
            let skipped: Vec<_> =
                snapshot.skipped.iter().map(|file| (file.name.as_str(), file.reason.as_str())).collect();
            assert_eq!(skipped, [("a", "b is a later answer of the same process")]);
        }
        let restarted = later.replace("02:59:11", "03:59:11");
        let upgraded = PG1.replace("4.1.5", "4.0.5");
        for (one, two) in [(later.as_str(), restarted.as_str()), (PG1, &upgraded)] {
            let files = [("a/1", one), ("b/2", two), ("dump", DEMO)];
            let what = "the answer of member pg1 of cluster demo differs";
            assert_eq!(problems(&files), [format!("b/2: it and a/1 contradict each other: {what}")]);
            check(&files, &["service/demo: leader members/pg1; "]);
        }
    }

    #[test]
    fn of_two_dumps_of_one_store_the_later_one_counts() {
        let dump = |revision: u64, keys: &[(&str, &str, u64)]| {
            let keys = keys.iter().map(|(name, value, revision)| {
                format!("\"/service/demo/{name}\":{{\"value\":\"{value}\",\"revision\":{revision}}}")
            });
            let keys: Vec<String> = keys.collect();
            format!(
                "{{\"patrolint_keys\":1,\"dcs\":\"etcd3\",\"revision\":{revision},\"keys\":{{{}}}}}",
                keys.join(",")
            )
        };
        let older = dump(7, &[("initialize", "1", 2), ("leader", "pg1", 5), ("failover", "x", 6)]);
        let newer = dump(9, &[("initialize", "1", 2), ("leader", "pg2", 9)]);
        for files in [[("a", older.as_str()), ("b", &newer)], [("b", newer.as_str()), ("a", &older)]] {
            let snapshot = check(&files, &["service/demo: initialize leader; "]);
            assert_eq!(snapshot.problems, []);
            assert_eq!(snapshot.clusters[0].dcs.as_ref().and_then(|dcs| dcs.revision), Some(9));
            assert_eq!(snapshot.skipped[0].reason, "b holds the same store at a later time");
        }
        let elsewhere = dump(9, &[("initialize", "2", 2), ("leader", "pg2", 9)]);
        let what = "/service/demo/failover, /service/demo/initialize and /service/demo/leader differ";
        assert_eq!(
            problems(&[("a", &older), ("b", &elsewhere)]),
            [format!("b: it and a contradict each other: {what}")]
        );
    }

    #[test]
    fn a_broken_configuration_keeps_its_error_and_place() {
        let snapshot = assemble(&[("config/pg1/patroni.yml", "scope: demo\nname: [\n")]).expect("a rule reports it");
        let configuration = &snapshot.configurations[0];
        let error = configuration.error.as_ref().expect("it is broken");
        assert_eq!((error.span.source, configuration.node.as_deref()), (configuration.source, Some("pg1")));
        assert!(configuration.document.is_none());
    }

    #[test]
    fn a_file_that_the_user_named_must_be_understood() {
        let file = |name: &str, text: &str, unread| RawFile {
            name: name.to_owned(),
            bytes: text.as_bytes().to_vec(),
            named: true,
            unread,
        };
        let files = vec![
            file("README", "Read me", None),
            file("gone.yml", "", Some(crate::input::Unread::Failed("No such file or directory".to_owned()))),
            file("dump", DEMO, None),
        ];
        let snapshot = Snapshot::assemble(files).expect("the others are read");
        let problems: Vec<String> = snapshot.problems.iter().map(ToString::to_string).collect();
        let readme = "cannot understand README: it is text, which is not a supported form";
        assert_eq!(problems, [readme, "cannot read gone.yml: No such file or directory"]);
        assert_eq!(snapshot.clusters.len(), 1);
        let error = Snapshot::assemble(vec![file("README", "Read me", None)]).map(|snapshot| snapshot.problems);
        assert_eq!(error.expect("it is a problem")[0].to_string(), readme);
    }

    #[test]
    fn every_file_is_accounted_for() {
        let snapshot = assemble(&[
            ("a/dump", DEMO),
            ("a/pg1.json", PG1),
            ("a/compose.yml", "services: {}\n"),
            ("a/pg1.log", "2026-11-23 02:59:11,597 INFO: no action. I am (pg1), the leader with the lock\n"),
            ("a/etcd.json", "{\"kvs\":"),
        ]);
        let snapshot = snapshot.expect("it holds a cluster");
        let read: Vec<String> = snapshot.read.iter().map(|file| format!("{}: {}", file.name, file.form)).collect();
        let expected = [
            "a/dump: a JSON object of paths and values",
            "a/pg1.json: an answer of GET /patroni",
            "a/pg1.log: a log of Patroni",
        ];
        assert_eq!(read, expected);
        let skipped = snapshot.skipped.iter().map(|file| format!("{}: {}", file.name, file.reason));
        let skipped: Vec<String> = skipped.collect();
        assert_eq!(skipped, ["a/compose.yml: it is a Compose file"]);
        assert_eq!(snapshot.problems.len(), 1);
    }

    #[test]
    fn values_that_are_not_text_are_a_problem_only_in_patronis_keys() {
        let dump = |path: &str| {
            use base64::Engine as _;
            let key = base64::engine::general_purpose::STANDARD.encode(path);
            let leader = base64::engine::general_purpose::STANDARD.encode("/service/demo/leader");
            format!(
                r#"{{"header":{{"cluster_id":1}},"kvs":[{{"key":"{key}","value":"/w=="}},{{"key":"{leader}","value":"cGcx"}}]}}"#
            )
        };
        assert!(problems(&[("dump", &dump("/registry/pods/a"))]).is_empty());
        assert_eq!(
            problems(&[("dump", &dump("/service/demo/sync"))]),
            ["dump: the value of /service/demo/sync is not UTF-8 at byte 0"]
        );
    }

    #[test]
    fn secrets_stay_inside() {
        let config =
            r#"{"/service/demo/config": {"postgresql": {"authentication": {"superuser": {"password": "hunter2"}}}}}"#;
        let yaml = "scope: demo\npostgresql:\n  authentication:\n    superuser:\n      password: hunter2\n";
        let broken = "scope: demo\nname: [\nrestapi:\n  password: hunter2\n";
        let snapshot = assemble(&[("dump", config), ("pg1.yml", yaml), ("pg2.yml", broken)]).expect("it is sound");
        assert_eq!(snapshot.configurations.len(), 2);
        assert!(!format!("{snapshot:?}").contains("hunter2"));
        assert!(snapshot.sources.iter().all(|(_, source)| !source.text.contains("hunter2")));
    }
}
