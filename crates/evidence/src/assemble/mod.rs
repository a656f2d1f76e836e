//! Files to a [`Snapshot`]: which keys, answers and configurations belong to which cluster.
//!
//! `files` sorts the inputs into an `Assembly`, and `Assembly::finish` runs one pass for each kind of them.

mod account;
mod certainty;
mod charts;
mod configurations;
mod conflicts;
mod crowds;
mod dumps;
mod files;
mod logs;
mod members;
mod parts;
mod placement;
mod probes;
mod projects;
mod renderings;
mod server_merge;
mod services;
mod shell_values;
mod tables;
#[cfg(test)]
mod tests;
mod unreached;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use tracing::debug;

use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::dump::KeyDump;
use patrolint_formats::forms::content::SilentMember;
use patrolint_formats::forms::content::{
    Capture, LoggedText, MemberAnswer, Observation, Releases, ReleasesOf, Standby, Stat, View as ViewDocument,
};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::forms::{FileName, Vocabulary};
use patrolint_formats::input::files::room::Room;
use patrolint_formats::input::{RawFile, Unread, has_timed_lines};
use patrolint_formats::key_layout::ClusterName;
use patrolint_formats::pins::PinStatement;
use patrolint_formats::release_mentions::VersionMention;
use patrolint_formats::{input, mail, wrapping};
use patrolint_logs::options::LogOptions;
use patrolint_model::bounds::{Budget, Load};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{COMMON_NAMES, names_below};
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::probe::Probe;
use patrolint_model::secrets::prose;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::json;
use patrolint_model::syntax::tree::Node;
use patrolint_repositories::ansible;
use patrolint_repositories::daemons::Files;
use patrolint_repositories::launchers::Launchers;
use patrolint_repositories::reach::compose;
use patrolint_repositories::render::Renderer;
use patrolint_repositories::rendering::Evaluation;
use patrolint_repositories::services::ServiceInputs;
use patrolint_repositories::shell_variables::ShellVariables;

use crate::assemble::certainty::FileMentions;
use crate::assemble::logs::ReadLogs;
use crate::assemble::projects::Projects;
use crate::snapshot::capture_additions::CaptureAdditions;
use crate::snapshot::node_files::{ConfigurationFile, NodeFiles};
use crate::snapshot::{Skipped, Snapshot};
use crate::{newer_captures, saved_output};

/// `namespace` if no file names another one.
///
/// Source: patroni/dcs/__init__.py, `AbstractDCS.__init__`, 4.1.5.
const DEFAULT_NAMESPACE: &str = "service";

/// The largest script or list of tasks that is searched for templates which it fills in, in bytes.
const MAX_PROGRAM_BYTES: usize = 256 << 10;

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

/// How much of the input is read.
#[derive(Default)]
pub struct LoadOptions<'a> {
    /// What it does not admit is among the problems.
    pub budget: Budget,
    /// Of a dump, this scope comes first.
    pub wanted: Option<String>,
    /// For a diagnosis, which looks for logged lines in every file, and keeps their timeline.
    pub diagnosis: Option<LogOptions>,
    /// The folders in which projects are looked for.
    pub walked: &'a [String],
    /// Whether only that counts which the projects deploy, and not their tests, archives and saved output.
    pub only_deployed: bool,
    /// What renders charts and overlays.
    pub renderer: Option<Renderer<'a>>,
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
        Self::load(files, LoadOptions::default())
    }

    /// The loader of every command. It accounts for each file as read, as not used, or as not understood.
    ///
    /// # Errors
    ///
    /// Those of [`Snapshot::assemble`].
    pub fn load(mut files: Vec<RawFile>, options: LoadOptions<'_>) -> Result<Self, SnapshotError> {
        let LoadOptions { budget, wanted, diagnosis, walked, only_deployed, renderer } = options;
        // A path that does not exist can be a connection string in the wrong place.
        for file in files.iter_mut().filter(|file| file.named && matches!(file.unread, Some(Unread::Failed(_)))) {
            file.name = prose::mask_logins(&file.name);
        }
        // A plan's script must not make its folder look like a project.
        let mut saved = saved_output::remove(&mut files);
        let projects = Projects::of(&files, walked, only_deployed);
        projects.leave_out_tests(&mut files);
        let is_of_deployment = |file: &&mut RawFile| only_deployed && file.named || projects.is_walked(&file.name);
        files.iter_mut().filter(is_of_deployment).for_each(input::seal::withhold_if_sealed);
        let logs = ReadLogs::new(diagnosis.unwrap_or_default());
        let mut assembly = Assembly { budget, wanted, logs, projects, ..Assembly::default() };
        assembly.snapshot.is_for_diagnosis = diagnosis.is_some();
        assembly.snapshot.checkout = assembly.projects.checkout();
        let mut files = assembly.unpacked(files);
        saved.extend(saved_output::remove(&mut files));
        for file in saved {
            assembly.foreign += usize::from(!file.named);
            assembly.skip(file.name, saved_output::REASON);
        }
        assembly.snapshot.problems = newer_captures::remove(&mut files);
        assembly.named = files.iter().filter(|file| file.named).map(|file| file.name.clone()).collect();
        assembly.snapshot.has_collected_logs = files.iter().any(CaptureAdditions::lists_logs);
        assembly.collected_logs = CaptureAdditions::collected_logs(&files);
        let mut order = HashMap::new();
        if diagnosis.is_some() {
            order.extend(files.iter().map(|file| file.name.clone()).zip(0_usize..));
            assembly.snapshot.additions = CaptureAdditions::take_from(&mut files).into();
        } else {
            assembly.snapshot.additions = CaptureAdditions::histories_in(&files).into();
        }
        let remainders = assembly.take_large_logs(&mut files);
        if diagnosis.is_some() {
            files = assembly.take_all_logs(files);
        } else {
            // Every command reads these as a diagnosis does, so that all come to one verdict.
            let collected = files.extract_if(.., |file| assembly.collected_logs.contains(&file.name)).collect();
            files.extend(assembly.take_all_logs(collected));
        }
        files.extend(remainders);
        assembly.budget.admits(files.iter().map(|file| file.bytes.len() + Load::Rows(1).bytes()).sum());
        let [local, dynamic] =
            [schema::Document::Local, schema::Document::Dynamic].map(|document| names_below(document, &[]));
        let vocabulary = Vocabulary { local: &local, dynamic: &dynamic, common: &COMMON_NAMES };
        // Documentation in a folder is a ticket only by itself or beside the state of a cluster.
        let is_deferred = |file: &RawFile| !file.named && FileName::of(&file.name, false).is_documentation();
        let (tickets, files): (Vec<RawFile>, Vec<RawFile>) = files.into_iter().partition(is_deferred);
        // A project explains itself, and what its pages show as an example is no cluster of anybody.
        let is_project = tickets.iter().any(|file| !FileName::of(&file.name, false).is_ticket());
        files.iter().for_each(|file| assembly.note(file));
        let mut files = assembly.add_charts(files, vocabulary, renderer);
        assembly.add_evaluation(ansible::evaluate(&files), &mut files, vocabulary);
        let of_compose = Evaluation { unusable: compose::withheld_files(&files), ..Evaluation::default() };
        assembly.add_evaluation(of_compose, &mut files, vocabulary);
        assembly.read_all(files, vocabulary);
        // Whole logs are read before the other files.
        let Snapshot { read, sources, .. } = &mut assembly.snapshot;
        if !order.is_empty() {
            read.sort_by_cached_key(|file| order.get(sources.file_of(&file.name).0));
        }
        let has_nothing = assembly.snapshot.read.is_empty();
        let has_state = !assembly.dumps.is_empty()
            || !assembly.members.is_empty()
            || assembly.views.iter().any(|(_, view)| view.member_names().next().is_some());
        for file in tickets {
            match has_nothing && !is_project || has_state && !assembly.projects.is_in_project(&file.name) {
                true => assembly.read_all(vec![RawFile { named: true, ..file }], vocabulary),
                false => {
                    assembly.foreign += 1;
                    assembly.skip(file.name.clone(), "it is documentation; name it to have it read");
                    assembly.unknown_output.push(file);
                }
            }
        }
        assembly.finish()
    }

    /// Adds a text that may be JSON, with its secrets hidden.
    pub(crate) fn read_json(&mut self, name: String, text: &str, origin: Origin) -> (SourceId, Option<Node>) {
        let source = self.sources.add(name, text);
        let mut json = json::parse(source, text).ok();
        self.sources.show(source, disclosure::show(text, json.as_mut(), origin));
        (source, json)
    }
}

/// Namespace, scope and Citus group.
type ClusterId = (String, String, Option<u32>);

#[derive(Default)]
struct Assembly {
    snapshot: Snapshot,
    budget: Budget,
    projects: Projects,
    /// The scope that the question is about.
    wanted: Option<String>,
    /// The files that a capture has collected as a member's logs. Nobody has pasted anything into them.
    collected_logs: BTreeSet<String>,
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
    silent: Vec<(String, Vec<SilentMember>)>,
    views: Vec<(String, ViewDocument)>,
    logs: ReadLogs,
    configurations: Vec<ConfigurationFile>,
    /// Files that start Patroni, and what these refer to.
    files: Files,
    /// The files of the services around Patroni.
    service_inputs: ServiceInputs,
    file_mentions: FileMentions,
    shell_variables: ShellVariables,
    launchers: Launchers,
    /// The names of the files that states of Salt deploy.
    salt_sources: HashSet<String>,
    /// The *.yml files by their directory, whatever they hold.
    yaml_files: HashMap<String, BTreeSet<String>>,
    /// What the files state about the releases that are installed.
    pins: Vec<PinStatement>,
    /// What deployment tools would write.
    renderings: renderings::Renderings,
    /// The files of each node's configuration.
    nodes: Vec<NodeFiles>,
    captures: Vec<(String, Capture)>,
    unreachable: Vec<(String, String)>,
    patronictl_versions: Vec<(String, String, BTreeMap<String, Releases>)>,
    releases: Vec<(String, ReleasesOf)>,
    /// The version numbers in people's texts.
    mentions: Vec<VersionMention>,
    standbys: Vec<(String, Vec<Standby>)>,
    observations: Vec<(String, Vec<Observation>)>,
    probes: Vec<(String, Probe)>,
    /// The files, and the parts of files, that no reader understands.
    unknown_output: Vec<RawFile>,
    /// What is left of the files that were understood in part.
    remainders: Vec<(String, LoggedText)>,
    /// The files in which the reader of logs has found logged lines.
    read_as_logs: HashSet<String>,
    /// The files that the user named one by one.
    named: HashSet<String>,
}

impl Assembly {
    /// Opens archives and mails, and removes what pasting has put around a text.
    fn unpacked(&self, files: Vec<RawFile>) -> Vec<RawFile> {
        let mut room = Room::beside(&files);
        let mut unpacked = Vec::with_capacity(files.len());
        for file in files {
            for file in if self.is_unpacked(&file) { input::files::unpacked(file, &mut room) } else { vec![file] } {
                match mail::unwrapped(&file) {
                    Some(parts) => {
                        unpacked.extend(parts.into_iter().flat_map(|it| input::files::unpacked(it, &mut room)))
                    }
                    None => unpacked.push(file),
                }
            }
        }
        unpacked.into_iter().map(wrapping::unwrapped).collect()
    }

    /// An archive in a folder that is checked for its deployment is a release or a backup. A rotated log counts everywhere.
    fn is_unpacked(&self, file: &RawFile) -> bool {
        let counts = |start: String| !self.projects.is_in_project(&file.name) || has_timed_lines(start.as_bytes());
        file.named || self.projects.is_evidence(&file.name) || input::files::compressed_text(file).is_some_and(counts)
    }

    fn finish(mut self) -> Result<Snapshot, SnapshotError> {
        self.join_configurations();
        self.leave_out_unreached();
        let empty_dumps = self.add_dumps();
        self.add_clusters_without_keys();
        // Before 3.2.0 a response does not name its member, so it needs the names and hosts in a list of members.
        let (unnamed, named) = std::mem::take(&mut self.members)
            .into_iter()
            .partition(|(_, it)| it.name.is_none() && !self.views.is_empty());
        self.add_members(named);
        self.add_silent_members();
        self.add_empty_dumps(empty_dumps);
        self.add_views();
        self.add_members(unnamed);
        let mut logged = self.add_logs();
        self.add_standbys();
        self.add_observations();
        for (index, cluster) in self.snapshot.clusters.iter_mut().enumerate() {
            cluster.name_answerers();
            cluster.anchor_positions();
            cluster.expect_quorum(logged.remove(&index).as_ref());
        }
        self.add_servers_and_versions();
        self.infer_releases();
        self.add_probes();
        self.add_times();
        self.add_configurations();
        self.note_undeployed();
        self.add_services();
        self.link_renderings();
        self.separate_alternatives();
        self.account_for_services();
        self.excuse_mentions();
        self.note_samples();
        self.refuse_crowds();
        self.account_for_unknown_output();
        let mut snapshot = self.snapshot;
        for cluster in &mut snapshot.clusters {
            cluster.gaps.extend(cluster.contradictions());
        }
        if !snapshot.clusters.iter().any(conflicts::has_troubled_answer) {
            snapshot.problems.extend(self.troubled_metrics);
        }
        snapshot.read_addresses();
        let problems = snapshot.problems.iter().map(|problem| problem.name.as_str());
        let unused: HashSet<&str> =
            problems.chain(snapshot.skipped.iter().map(|skipped| skipped.name.as_str())).collect();
        snapshot.read.retain(|file| !unused.contains(file.name.as_str()));
        // A folder in which there is nothing for patrolint is no error.
        let is_foreign = 0 < self.foreign && self.foreign + self.unread == snapshot.skipped.len();
        if is_foreign
            || !snapshot.has_nothing()
            || snapshot.logs.iter().any(|logs| !logs.is_empty())
            || snapshot.is_for_diagnosis && !snapshot.other_lines.is_empty()
        {
            return Ok(snapshot);
        }
        let unread = snapshot.gaps.iter().map(|gap| (gap.subject.to_string(), &gap.reason));
        let unused = unread.chain(snapshot.skipped.iter().map(|skipped| (skipped.name.clone(), &skipped.reason)));
        let seen: Vec<String> = unused.take(5).map(|(name, reason)| format!("{name}: {reason}")).collect();
        let help = "pass patroni.yml, a capture, a DCS dump, or the members' responses to GET /patroni";
        let help = if seen.is_empty() { help.to_owned() } else { format!("{help}\n{}", seen.join("\n")) };
        Err(SnapshotError::Nothing { help })
    }

    fn exceeds(&mut self, name: &str, reason: String) {
        self.snapshot.problems.push(DocumentError::exceeds(name, reason));
    }

    fn skip(&mut self, name: String, reason: impl Into<String>) {
        let reason = reason.into();
        debug!(target: "patrolint::evidence", "{name} is not used: {reason}");
        self.snapshot.skipped.push(Skipped { name, reason });
    }

    fn problem(&mut self, name: &str, reason: impl Into<String>) {
        let problem = Problem::Unusable(reason.into());
        self.snapshot.problems.push(DocumentError { name: name.to_owned(), problem, is_known_form: true });
    }
}

/// The path of a cluster in the DCS.
///
/// Source: patroni/dcs/__init__.py, `AbstractDCS.client_path`, 4.1.5.
fn base((namespace, scope, group): &ClusterId) -> String {
    ClusterName::new(namespace, scope, *group).base()
}
