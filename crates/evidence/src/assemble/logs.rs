//! Takes the logs into the snapshot: their timeline, and the state that they show at their end.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::Read;

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use patrolint_formats::forms::content::{Content, LoggedText};
use patrolint_formats::forms::{FileName, LOG_FORM, may_be_output};
use patrolint_formats::input::files::stream;
use patrolint_formats::input::{RawFile, Unread, files};
use patrolint_logs::attribution::KnownMembers;
use patrolint_logs::clusters;
use patrolint_logs::file::FileLog;
use patrolint_logs::material::Material;
use patrolint_logs::merging::LogContext;
use patrolint_logs::message::masking::Masker;
use patrolint_logs::namesakes::common_folder;
use patrolint_logs::options::LogOptions;
use patrolint_logs::source::Source;
use patrolint_logs::sync::Sync;
use patrolint_logs::timeline::Place;
use patrolint_model::bounds::{MAX_LOGGED_CLUSTERS, MAX_PASTED_BYTES};
use patrolint_model::dcs_key::RawValue;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::assemble::projects::SAVED;
use crate::assemble::{Assembly, DEFAULT_NAMESPACE};
use crate::log_ending::Ending;
use crate::snapshot::input_assumptions::InputAssumption;
use crate::snapshot::{ClusterSnapshot, ReadFile};

const NOT_UNDERSTOOD: &str =
    "none of its messages is known, so it can hide a failure; check its language, its encoding and its format";

/// The logs that were read so far, each from its first line to its last.
#[derive(Default)]
pub(super) struct ReadLogs {
    options: LogOptions,
    material: Material,
    other_lines: Vec<(Place, RawValue)>,
}

impl ReadLogs {
    pub fn new(options: LogOptions) -> Self {
        Self { options, ..Self::default() }
    }
}

impl Assembly {
    /// Streams the files that did not fit into memory, and returns what the logs among them hold beside their logged lines.
    pub(super) fn take_large_logs(&mut self, files: &mut Vec<RawFile>) -> Vec<RawFile> {
        let mut large = Vec::new();
        for file in files.iter_mut() {
            let Some(Unread::Deferred(deferred)) = &file.unread else { continue };
            let is_wanted = deferred.may_matter || !self.projects.is_in_project(&file.name);
            if is_wanted && may_be_output(FileName::of(&file.name, file.named)) {
                large.push(file.clone());
            } else {
                file.unread = Some(deferred.refusal());
            }
        }
        files.retain(|file| !matches!(file.unread, Some(Unread::Deferred(_))));
        let options = self.logs.options;
        let mut remainders = Vec::new();
        let read = |name: &str, source: &mut dyn Read| FileLog::of_stream(name, source, options);
        stream::read_deferred(large, read, |file, log| {
            remainders.extend(match log {
                Ok(log) => self.add_large_log(file, log),
                Err(error) => Some(RawFile { unread: Some(Unread::Failed(files::reason(&error))), ..file }),
            });
        });
        remainders
    }

    fn add_large_log(&mut self, file: RawFile, log: FileLog) -> Option<RawFile> {
        let Some(Unread::Deferred(deferred)) = &file.unread else { return Some(file) };
        if !log.has_log() {
            return Some(RawFile { unread: Some(deferred.refusal()), ..file });
        }
        if self.projects.is_only_deployment(&file.name) {
            return Some(RawFile { unread: Some(Unread::Excluded(SAVED)), ..file });
        }
        if log.has_messages() {
            return self.add_log(log.without_log(), log);
        }
        self.read_as_logs.insert(file.name.clone());
        self.keep_lines(log);
        Some(RawFile { unread: Some(Unread::Skipped(deferred.reason())), ..file })
    }

    /// Reads the logs in all files, in parallel, and returns the files that hold something else, too.
    pub(super) fn take_all_logs(&mut self, files: Vec<RawFile>) -> Vec<RawFile> {
        /// Starting threads takes longer than reading a ticket.
        const PARALLEL_BYTES: usize = 256 << 10;
        const AT_ONCE: usize = 8;
        let (mut others, mut files, options) = (Vec::new(), files.into_iter(), self.logs.options);
        while 0 < files.len() {
            let some: Vec<RawFile> = files.by_ref().take(AT_ONCE).collect();
            let read = |file: &RawFile| {
                FileLog::of_bytes(&file.name, if file.is_digest() { &[] } else { &file.bytes }, options)
            };
            let is_large = 1 < some.len() && PARALLEL_BYTES < some.iter().map(|file| file.bytes.len()).sum();
            let logs: Vec<FileLog> =
                if is_large { some.par_iter().map(read).collect() } else { some.iter().map(read).collect() };
            for (mut file, log) in some.into_iter().zip(logs) {
                if MAX_PASTED_BYTES < file.bytes.len() && log.has_log() {
                    file = log.without_log();
                }
                others.extend(self.add_log(file, log));
            }
        }
        others
    }

    /// Reads a file of no known form as a log, as a diagnosis has done already. Returns whether it is nothing but a log.
    pub(super) fn try_as_log(&mut self, file: &RawFile) -> bool {
        let may_be_log = file.unread.is_none() && may_be_output(FileName::of(&file.name, file.named));
        if self.snapshot.is_for_diagnosis || !may_be_log || self.projects.is_in_project(&file.name) {
            return false;
        }
        let log = FileLog::of_bytes(&file.name, &file.bytes, self.logs.options);
        if log.is_only_log() && log.has_messages() {
            return self.add_log(RawFile { name: file.name.clone(), ..RawFile::default() }, log).is_none();
        }
        if log.has_log() && log.has_messages() || log.is_not_understood() {
            self.named.remove(&file.name);
            self.keep_lines(log);
        }
        false
    }

    /// Adds the text of a file that has the form of a log. A diagnosis has read it already.
    pub(super) fn add_logged_text(&mut self, name: &str, text: &str) {
        if !self.snapshot.is_for_diagnosis {
            self.keep_lines(FileLog::of_bytes(name, text.as_bytes(), self.logs.options));
        }
    }

    /// Adds what the reader of logs has found in a file. Returns the file if it holds something else, too.
    fn add_log(&mut self, file: RawFile, log: FileLog) -> Option<RawFile> {
        tracing::debug!(target: "patrolint::evidence", "{} {} as a log", file.name, if log.has_log() { "is read" } else { "is not read" });
        if log.has_messages() {
            self.named.remove(&file.name);
            // A message that is routine inside a log, such as that of pg_isready, can be the news by itself.
            self.read_as_logs.extend(log.has_log().then(|| file.name.clone()));
        }
        let is_collected = self.collected_logs.contains(&file.name) && file.unread.is_none();
        let other = if is_collected || (log.is_only_log() && log.has_messages()) {
            self.remainders.push((log.name.clone(), LoggedText { text: log.appended_text() }));
            self.snapshot.has_logs = true;
            self.snapshot.read.push(ReadFile { name: log.name.clone(), form: LOG_FORM.into() });
            None
        } else {
            // Outside a project, a ticket can have any name, even README.md.
            let name = FileName::of(&file.name, true);
            let is_ticket = name.can_be_prose() && !file.is_digest() && !self.projects.is_in_project(&file.name);
            let named = file.named || is_ticket;
            Some(RawFile { named, ..file })
        };
        self.keep_lines(log);
        other
    }

    /// What a capture's own log leaves open has no bearing once that capture has shown the present.
    fn about_log(&self, name: &str) -> About {
        if self.collected_logs.contains(name) { About::Log(name.to_owned()) } else { name.into() }
    }

    fn keep_lines(&mut self, mut log: FileLog) {
        if log.is_not_understood() {
            self.snapshot.gaps.push(Unknown::new(
                self.about_log(&log.name),
                UnknownKind::UnknownOutput,
                NOT_UNDERSTOOD,
            ));
        }
        let ReadLogs { material, other_lines, .. } = &mut self.logs;
        if self.snapshot.is_for_diagnosis {
            let file = material.files.len();
            other_lines.extend(log.other_lines.drain(..).map(|(line, text)| (Place { file, line }, RawValue(text))));
        }
        material.add(log);
    }

    /// Keeps the lines of a file in which somebody can have pasted a request for a new leader. A diagnosis has read them already.
    pub(super) fn note_pasted_lines(&mut self, file: &RawFile, content: &Content) {
        let can_be_ticket = match content {
            Content::Passages(_) => true,
            Content::Log(_) => file.bytes.len() <= MAX_PASTED_BYTES,
            _ => false,
        };
        if can_be_ticket && !self.snapshot.is_for_diagnosis {
            let lines = FileLog::of_bytes(&file.name, &file.bytes, LogOptions::default()).other_lines;
            let place = |line| Place { file: self.snapshot.log_files.len(), line };
            self.snapshot.other_lines.extend(lines.into_iter().map(|(line, text)| (place(line), RawValue(text))));
            self.snapshot.log_files.push(file.name.clone());
        }
    }

    /// Adds what logs show at their end and nothing else settles; gives back what the leaders wrote to `/sync`, by cluster.
    pub(super) fn add_logs(&mut self) -> HashMap<usize, Sync> {
        let mut logged = HashMap::new();
        // Older logs must not supply the keys of a DCS that is down.
        self.mark_unreachable();
        let ReadLogs { options, material, other_lines } = std::mem::take(&mut self.logs);
        if self.snapshot.is_for_diagnosis {
            self.snapshot.other_lines = other_lines;
            self.snapshot.log_files.clone_from(&material.files);
        }
        if self.snapshot.is_for_diagnosis || !material.files.is_empty() {
            self.add_by_cluster(material, &self.log_context(options), &mut logged);
        }
        logged
    }

    /// Makes one timeline for each cluster.
    fn add_by_cluster(&mut self, mut all: Material, context: &LogContext, logged: &mut HashMap<usize, Sync>) {
        let skipped = all.unknown_lines.filter(|_| all.has_stray_lines);
        self.snapshot.skipped_lines = skipped.map(|(first, count)| InputAssumption::HarmlessLines {
            file: all.files[first.file].clone(),
            first: first.line,
            count,
        });
        let sources = all.sources();
        let mut groups = self.by_cluster(&sources, &all.files);
        if groups.is_empty() {
            groups.push(((self.snapshot.clusters.len() == 1).then_some(0), Vec::new()));
        }
        if MAX_LOGGED_CLUSTERS < groups.len() {
            self.exceeds("the logs", format!("only those of the first {MAX_LOGGED_CLUSTERS} clusters are used"));
            groups.truncate(MAX_LOGGED_CLUSTERS);
        }
        let is_one = groups.len() == 1;
        let is_only_state = is_one && self.snapshot.clusters.is_empty();
        for (mut cluster, sources) in groups {
            let mut material = if is_one { std::mem::take(&mut all) } else { all.part(&sources) };
            let files: BTreeSet<String> = match is_one {
                true => material.files.iter().cloned().collect(),
                false => sources.iter().map(|source| material.files[source.file].clone()).collect(),
            };
            let own = cluster.filter(|_| !is_one).map(|index| known_members([&self.snapshot.clusters[index]]));
            material
                .finish_in(LogContext { members: own.unwrap_or_else(|| context.members.clone()), ..context.clone() });
            if (cluster.is_some() || is_only_state) && !Ending::of(&material).has_nothing() {
                logged.extend(self.add_ending(cluster, &material, &files));
                cluster = cluster.or(Some(0));
            }
            // A diagnosis has its own account of the logs, and needs no cluster for them.
            if !self.snapshot.is_for_diagnosis {
                self.account_for_logs(&material, files.into_iter().filter(|_| cluster.is_none()), is_only_state);
            }
            match cluster {
                Some(index) => {
                    let cluster = &mut self.snapshot.clusters[index];
                    cluster.gaps.extend(cluster.logged_faults(&material));
                    cluster.logs = Some(Box::new(material));
                }
                None if self.snapshot.is_for_diagnosis => self.snapshot.logs.push(material),
                None => {}
            }
        }
    }

    fn account_for_logs(&mut self, material: &Material, unplaced: impl Iterator<Item = String>, is_only_state: bool) {
        for gap in material.gaps() {
            let subject =
                if let About::Named(name) = &gap.subject { self.about_log(name) } else { gap.subject.clone() };
            let gap = Unknown { subject, ..gap };
            match gap.kind {
                _ if self.snapshot.has_collected_logs && gap.is_of_past() => self.snapshot.gaps.push(gap),
                UnknownKind::LimitReached => self.exceeds(&gap.subject.to_string(), gap.reason),
                _ => self.snapshot.gaps.push(gap),
            }
        }
        for file in unplaced {
            if is_only_state {
                self.skip(file, "it shows no state of a cluster; patrolint diagnose reads what happened");
            } else if self.snapshot.clusters.is_empty() {
                self.skip(file, "the logs are of several clusters; name those of one");
            } else {
                self.cannot_place(file);
            }
        }
    }

    /// The sources of each cluster, with that cluster if another input shows it.
    fn by_cluster<'s>(&mut self, sources: &'s [Source], files: &[String]) -> Vec<(Option<usize>, Vec<&'s Source>)> {
        let mut by_place: BTreeMap<Vec<usize>, Vec<&Source>> = BTreeMap::new();
        for source in sources {
            let nearest = self.nearest(&files[source.file]);
            let named = source.members.iter().find_map(|name| self.with_member(&nearest, name));
            let in_path = || files[source.file].rsplit(['/', '.']).find_map(|name| self.with_member(&nearest, name));
            by_place.entry(named.or_else(in_path).map_or(nearest.clone(), |it| vec![it])).or_default().push(source);
        }
        let (mut groups, mut joined) = (Vec::new(), Vec::new());
        for (nearest, sources) in by_place {
            let mut cluster = nearest.first().copied().filter(|_| nearest.len() == 1);
            let known = cluster.map(|index| self.snapshot.clusters[index].member_names()).unwrap_or_default();
            let found = clusters::grouped(&sources, &known, &mut joined);
            let has_member =
                |group: &[&Source]| group.iter().flat_map(|it| &it.members).any(|name| known.contains(name.as_str()));
            // If several clusters have these members, the state is that of the one in whose folder it lies.
            let has_namesakes = 1 < found.iter().filter(|group| has_member(group)).count();
            let is_one = found.len() == 1;
            for group in found {
                let folder = common_folder(group.iter().map(|it| files[it.file].as_str()));
                let is_beside = |index: usize| {
                    self.places.iter().any(|(place, it)| *it == index && format!("{place}/").starts_with(folder))
                };
                let own =
                    cluster.take_if(|index| is_one || has_member(&group) && (!has_namesakes || is_beside(*index)));
                groups.push((own, group));
            }
        }
        self.snapshot.joined_folders = joined;
        groups
    }

    /// Adds the state at the end of the logs to a cluster, or as a new one; returns the cluster with what its leader wrote to `/sync`.
    fn add_ending(
        &mut self,
        cluster: Option<usize>,
        material: &Material,
        files: &BTreeSet<String>,
    ) -> Option<(usize, Sync)> {
        let ending = Ending::of(material);
        let scope = || ending.answers().find_map(|(_, answer)| answer.scope()).unwrap_or_default().to_owned();
        let cluster = cluster.unwrap_or_else(|| self.add_cluster((DEFAULT_NAMESPACE.to_owned(), scope(), None), None));
        files.iter().for_each(|file| self.place(file, cluster));
        self.snapshot.clusters[cluster].drop_outdated_list(material);
        self.snapshot.clusters[cluster].take_log(&ending, &mut self.snapshot.sources);
        // What a member reports elsewhere is newer.
        self.releases.extend(files.first().map(|file| (file.clone(), ending.releases())));
        ending.sync.map(|(sync, _)| (cluster, sync))
    }

    /// The members and the secrets that the other inputs contain.
    fn log_context(&self, options: LogOptions) -> LogContext {
        let (mut members, mut masker) = (known_members(&self.snapshot.clusters), Masker::new(options.redaction));
        for file in self.nodes.iter().flat_map(|node| &node.0) {
            let Ok(mut tree) = file.content.tree.clone() else { continue };
            members.names.extend(file.content.text_at("name").map(str::to_owned));
            disclosure::show(&file.content.text, Some(&mut tree), Origin::Local);
            masker.secrets.add_of(&tree);
        }
        let dynamic = self.snapshot.clusters.iter().filter_map(|cluster| cluster.written_config());
        dynamic.for_each(|tree| masker.secrets.add_of(tree));
        LogContext { options, members, masker }
    }
}

fn known_members<'c>(clusters: impl IntoIterator<Item = &'c ClusterSnapshot>) -> KnownMembers {
    let mut members = KnownMembers::default();
    for cluster in clusters {
        members.names.extend(cluster.member_names().into_iter().map(str::to_owned));
        for (key, value) in cluster.dcs.iter().flat_map(|dcs| &dcs.keys) {
            let address = value
                .json
                .as_deref()
                .and_then(|json| json.get("conn_url")?.as_str()?.split('/').nth(2)?.rsplit('@').next());
            members.addresses.extend(
                address.zip(key.strip_prefix("members/")).map(|(address, name)| (address.to_owned(), name.to_owned())),
            );
        }
    }
    members
}
