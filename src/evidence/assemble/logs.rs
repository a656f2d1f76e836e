//! Takes the logs into the snapshot: their timeline, and the state that they show at their end.

use std::collections::{BTreeMap, HashMap};

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use crate::evidence::assemble::{Assembly, DEFAULT_NAMESPACE};
use crate::evidence::coverage::GapKind;
use crate::evidence::log::Ending;
use crate::evidence::log::attribution::KnownMembers;
use crate::evidence::log::file::FileLog;
use crate::evidence::log::material::{Material, Place};
use crate::evidence::log::merging::LogContext;
use crate::evidence::log::moment::Sync;
use crate::evidence::log::options::LogOptions;
use crate::evidence::{ClusterSnapshot, Dcs, ReadFile};
use crate::input::RawFile;
use crate::input::bounds::MAX_TAIL_BYTES;
use crate::model::dcs_key::RawValue;
use crate::model::disclosure::{self, Origin};
use crate::model::message::masking::Masker;
use crate::parse::forms::content::LoggedText;
use crate::parse::forms::{FileName, LOG_FORM};

/// The logs of a diagnosis, each read from its first line to its last.
#[derive(Debug, Default)]
pub struct WholeLogs {
    options: LogOptions,
    material: Material,
    other_lines: Vec<(Place, RawValue)>,
    /// What large files hold beside their logs.
    remainders: Vec<RawFile>,
}

impl WholeLogs {
    /// Begins with no log.
    pub fn new(options: LogOptions) -> Self {
        Self { options, ..Self::default() }
    }

    /// Adds a file that was too large to be kept in memory.
    pub fn add_large(&mut self, log: FileLog) {
        if !log.is_only_log() {
            self.remainders.push(log.without_log());
        }
        self.add(log);
    }

    fn add(&mut self, mut log: FileLog) {
        let file = self.material.files.len();
        self.other_lines.extend(log.other_lines.drain(..).map(|(line, text)| (Place { file, line }, RawValue(text))));
        self.material.add(log);
    }
}

impl Assembly {
    /// Reads the logs in all files, in parallel, and returns the files that hold something else, too.
    pub(super) fn take_whole_logs(&mut self, files: Vec<RawFile>) -> Vec<RawFile> {
        /// Starting threads takes longer than reading a ticket.
        const PARALLEL_BYTES: usize = 256 << 10;
        const AT_ONCE: usize = 8;
        let Some(whole) = &mut self.whole_logs else { return files };
        let (mut others, mut files, options) =
            (std::mem::take(&mut whole.remainders), files.into_iter(), whole.options);
        self.read_as_logs.extend(others.iter().map(|file| file.name.clone()));
        while 0 < files.len() {
            let some: Vec<RawFile> = files.by_ref().take(AT_ONCE).collect();
            let read = |file: &RawFile| FileLog::of_bytes(&file.name, &file.bytes, options);
            let is_large = 1 < some.len() && PARALLEL_BYTES < some.iter().map(|file| file.bytes.len()).sum();
            let logs: Vec<FileLog> =
                if is_large { some.par_iter().map(read).collect() } else { some.iter().map(read).collect() };
            for (mut file, log) in some.into_iter().zip(logs) {
                tracing::debug!("{} {} as a log", file.name, if log.has_log() { "is read" } else { "is not read" });
                if MAX_TAIL_BYTES < file.bytes.len() && log.has_log() {
                    file = log.without_log();
                }
                if log.has_messages() {
                    self.named.remove(&file.name);
                    self.read_as_logs.insert(file.name.clone());
                }
                if log.is_only_log() && log.has_messages() {
                    self.snapshot.read.push(ReadFile { name: file.name, form: LOG_FORM.into() });
                } else {
                    // Outside a project, a ticket can have any name, even README.md.
                    let name = FileName::of(&file.name, true);
                    let named = file.named || name.can_be_prose() && !self.projects.is_in_project(&file.name);
                    others.push(RawFile { named, ..file });
                }
                whole.add(log);
            }
        }
        others
    }

    /// Adds what logs show at their end and nothing else settles; gives back what the leaders wrote to `/sync`, by cluster.
    pub(super) fn add_logs(&mut self) -> HashMap<usize, Sync> {
        let Some(WholeLogs { options, mut material, other_lines, .. }) = self.whole_logs.take() else {
            return self.add_ends_of_logs();
        };
        material.finish_in(self.log_context(options));
        // Logs do not name their cluster.
        let cluster = (self.snapshot.clusters.len() == 1).then_some(0);
        let has_state = self.snapshot.clusters.len() < 2 && !Ending::of(&material).has_nothing();
        let logged = has_state.then(|| self.add_ending(cluster, &material)).flatten();
        (self.snapshot.material, self.snapshot.other_lines) = (material, other_lines);
        logged.into_iter().collect()
    }

    /// For the state of a cluster the last lines of its logs are enough.
    fn add_ends_of_logs(&mut self) -> HashMap<usize, Sync> {
        let mut by_cluster: BTreeMap<Option<usize>, Material> = BTreeMap::new();
        for (file, LoggedText { text, is_tail }) in std::mem::take(&mut self.logs) {
            let cluster = match self.nearest(&file).as_slice() {
                [] => None,
                [only] => Some(*only),
                _ => {
                    self.cannot_place(file);
                    continue;
                }
            };
            if is_tail && self.rests_on_logs(cluster) {
                self.exceeds(
                    &file,
                    format!("only its last {} MiB are used; add a dump of the DCS", MAX_TAIL_BYTES >> 20),
                );
            }
            by_cluster.entry(cluster).or_default().add(FileLog::of_bytes(
                &file,
                text.as_bytes(),
                LogOptions::default(),
            ));
        }
        let mut logged = HashMap::new();
        if by_cluster.is_empty() {
            return logged;
        }
        let masker = self.log_context(LogOptions::default()).masker;
        for (cluster, mut material) in by_cluster {
            let members = known_members(cluster.map(|index| &self.snapshot.clusters[index]));
            material.finish_in(LogContext { members, masker: masker.clone(), ..LogContext::default() });
            if self.rests_on_logs(cluster) {
                let limits = material.gaps().into_iter().filter(|gap| gap.kind == GapKind::LimitReached);
                limits.for_each(|gap| self.exceeds(&gap.input, gap.reason));
            }
            let count = self.snapshot.clusters.len();
            if !Ending::of(&material).has_nothing() {
                logged.extend(self.add_ending(cluster, &material));
            } else if cluster.is_none() {
                let reason = "it shows no state of a cluster; patrolint diagnose reads what happened";
                material.files.iter().for_each(|file| self.skip(file.clone(), reason));
            }
            // Logs that belong to no known cluster may have added one.
            if let Some(cluster) = self.snapshot.clusters.get_mut(cluster.unwrap_or(count)) {
                cluster.log_ends = Some(Box::new(material));
            }
        }
        logged
    }

    /// Whether no other input shows the state of this cluster.
    fn rests_on_logs(&self, cluster: Option<usize>) -> bool {
        cluster.is_none_or(|index| !self.snapshot.clusters[index].dcs.as_ref().is_some_and(Dcs::settles_state))
    }

    /// Adds the state at the end of the logs to a cluster, or as a new one; returns the cluster with what its leader wrote to `/sync`.
    fn add_ending(&mut self, cluster: Option<usize>, material: &Material) -> Option<(usize, Sync)> {
        let ending = Ending::of(material);
        let scope = || ending.answers().find_map(|(_, answer)| answer.scope()).unwrap_or_default().to_owned();
        let cluster = cluster.unwrap_or_else(|| self.add_cluster((DEFAULT_NAMESPACE.to_owned(), scope(), None), None));
        material.files.iter().for_each(|file| self.place(file, cluster));
        self.snapshot.clusters[cluster].take_log(&ending, &mut self.snapshot.sources);
        // What a member reports elsewhere is newer.
        self.releases.extend(material.files.first().map(|file| (file.clone(), ending.releases())));
        ending.sync.map(|(sync, _)| (cluster, sync))
    }

    /// The members and the secrets that the other inputs contain.
    fn log_context(&self, options: LogOptions) -> LogContext {
        let (mut members, mut masker) = (known_members(&self.snapshot.clusters), Masker::new(options.redaction));
        for file in self.nodes.iter().flat_map(|node| &node.0) {
            let Ok(mut tree) = file.content.tree.clone() else { continue };
            members.names.extend(file.content.text_at("name").map(str::to_owned));
            disclosure::show(&file.content.text, Some(&mut tree), Origin::Local);
            masker.add_secrets_of(&tree);
        }
        let dynamic = self
            .snapshot
            .clusters
            .iter()
            .filter_map(|cluster| cluster.dcs.as_ref()?.keys.get("config")?.json.as_deref());
        dynamic.for_each(|tree| masker.add_secrets_of(tree));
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
