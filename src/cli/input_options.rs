//! What is looked at.

use std::str::FromStr;
#[cfg(feature = "online")]
use std::sync::{Arc, OnceLock};
#[cfg(feature = "online")]
use std::time::Duration;

use clap::Args;

#[cfg(feature = "online")]
use crate::cli::collection::{self, Collection, DEFAULT_SINCE, Purpose};
use crate::cli::configuration_options::{ConfigurationOptions, yield_to_own_file};
use crate::cli::online_hint::OnlineHint;
#[cfg(feature = "online")]
use crate::cli::online_options::OnlineOptions;
use crate::cli::output_options::Series;
use crate::cli::selection::Selection;
#[cfg(feature = "online")]
use crate::cli::site;
#[cfg(feature = "online")]
use crate::cli::sql_options::new_mark_key;
use patrolint_answer::monitoring::{Labels, group_label};
use patrolint_answer::phrase::counted;
#[cfg(feature = "online")]
use patrolint_answer::phrase::listed;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::assemble::{LoadOptions, SnapshotError};
use patrolint_evidence::assumed::Assumed;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Skipped, Snapshot};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::input::files::Entries;
use patrolint_formats::input::{RawFile, Unread, files};
use patrolint_lint::analysis::{AnalysisError, Options, assume};
use patrolint_lint::expression::joined;
#[cfg(feature = "online")]
use patrolint_live::capture::Scale;
#[cfg(feature = "online")]
use patrolint_live::capture::proxy::Proxy;
#[cfg(feature = "online")]
use patrolint_live::client::deadline::Deadline;
use patrolint_logs::options::{LogOptions, TimeBound};
use patrolint_model::bounds::{Budget, DEFAULT_MEMORY_MIB};
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::typed_time::TypedTimeError;
use patrolint_model::version::PatroniVersion;
use patrolint_model::{typed_time, typed_version};
use patrolint_repositories::render::{Job, Programs, Renderer};

use crate::cli::Failure;
use crate::cli::what_if_options::{SetOption, WhatIfOptions, of_member};

/// Options of every command that reads a cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct InputOptions {
    /// Captures, DCS dumps, patroni.yml, or directories.
    ///
    /// REST responses and patronictl output work too. Files are recognised by their content. The path - is standard
    /// input.
    #[arg(value_name = "PATH", help_heading = None::<&str>)]
    pub paths: Vec<String>,

    #[command(flatten)]
    pub choice: ClusterChoice,

    #[command(flatten)]
    pub set: SetOption,

    #[command(flatten)]
    pub configuration: ConfigurationOptions,

    #[cfg(feature = "online")]
    #[command(flatten)]
    pub online: OnlineOptions,

    /// Which of the files count, and how.
    #[arg(skip)]
    pub selection: Selection,

    /// From when on the logs count, if they are wanted in any case.
    #[arg(skip)]
    pub logs_since: Option<TimeBound>,

    /// Whether the recent logs of a live cluster are read, because they can show what its state does not.
    #[cfg(feature = "online")]
    #[arg(skip)]
    pub reads_recent_logs: bool,

    /// How long a live cluster is read at most, whatever hangs.
    #[cfg(feature = "online")]
    #[arg(skip)]
    pub time_limit: Option<Duration>,

    /// The configuration of this machine, once it was looked for.
    #[cfg(feature = "online")]
    #[arg(skip)]
    pub discovered: Arc<OnceLock<ConfigurationOptions>>,
}

/// What the configuration of `-c` is for.
#[derive(Clone, Copy)]
enum NamedUse<'a> {
    /// It leads to the cluster, and stands in for a member's own file.
    Access,
    /// The question is about it. This is the node that the environment of `--env-file` is of.
    Subject(Option<&'a str>),
}

/// Options that choose among clusters and releases.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct ClusterChoice {
    /// Select a cluster, if there are several
    #[arg(long, value_name = "NAME")]
    pub scope: Option<String>,

    /// Select a Citus group, if there are several
    #[arg(long, value_name = "NUMBER")]
    pub group: Option<u32>,

    /// Assume this Patroni version, such as 4.0.6.
    ///
    /// It applies to every node and to patronictl. Write pg2=4.0.6 for one node. With predict, 'all' compares all known
    /// versions.
    #[arg(long, value_name = "VERSION")]
    patroni_version: Vec<Release>,

    /// Memory limit; inputs that would exceed it are skipped and reported
    #[arg(long, value_name = "MIB", default_value_t = DEFAULT_MEMORY_MIB)]
    max_memory: usize,

    #[command(flatten)]
    what_if: WhatIfOptions,
}

/// Option of the commands to which the version of PostgreSQL makes a difference.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct PostgresOption {
    /// Assume this PostgreSQL version, such as 16 or 16.4.
    ///
    /// By default, the version is taken from REST responses and paths.
    #[arg(long, value_name = "VERSION", value_parser = typed_version::postgres)]
    pub postgres_version: Option<PostgresVersion>,
}

/// Option of patronictl that people type by habit.
#[derive(Clone, Copy, Debug, Args)]
pub struct ForceOption {
    /// Without effect: patrolint changes nothing that needs a confirmation
    #[arg(long, hide = true)]
    force: bool,
}

/// Option of the commands to which the time makes a difference.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct TimeOption {
    /// Assume this current time, such as 2026-02-28T17:00:00Z.
    ///
    /// The default is the time at which the input was captured.
    #[arg(long, hide = true, value_name = "TIME", value_parser = seconds_since_1970)]
    pub now: Option<f64>,
}

fn seconds_since_1970(text: &str) -> Result<f64, TypedTimeError> {
    typed_time::moment(text).map(|time| time.as_duration().as_secs_f64())
}

/// The release to judge with.
#[derive(Clone, Debug)]
enum Release {
    /// That of one member.
    OfMember(Assumed),
    /// Only this release.
    One(PatroniVersion),
    /// Each known one in turn.
    All,
}

impl FromStr for Release {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            _ if text.eq_ignore_ascii_case("all") => Ok(Self::All),
            _ if text.contains('=') => of_member(text, "release").map(Self::OfMember),
            _ => typed_version::patroni(text).map(Self::One).map_err(|error| error.to_string()),
        }
    }
}

impl InputOptions {
    /// Reads the input, and of several clusters keeps the selected one. Its problems are printed; the rest is judged without them.
    ///
    /// # Errors
    ///
    /// Those of [`ClusterChoice::load`], and a problem if there is nothing beside it.
    pub fn load(&self) -> Result<Snapshot, Failure> {
        Ok(self.snapshot_of(self.files()?, None, NamedUse::Access)?.0)
    }

    /// For a command that needs the state of a cluster: `-c` without a path means the live cluster.
    pub(super) fn with_state(&self) -> Self {
        #[cfg_attr(not(feature = "online"), expect(unused_mut, reason = "there are no live clusters"))]
        let mut input = self.clone();
        #[cfg(feature = "online")]
        {
            input.online.online |= self.paths.is_empty() && self.configuration.path().is_some();
        }
        input
    }

    /// Why there is no answer, in terms of this command line.
    pub fn failure(&self, error: AnalysisError) -> Failure {
        match error {
            AnalysisError::NoCluster => self.without_state(error.into()),
            AnalysisError::NoKeys { .. } => self.without_state(Failure { exit: Exit::Unjudged, ..error.into() }),
            AnalysisError::SeveralClusters { ref scopes, by, .. } => {
                Failure::new(error.to_string()).with_help(format!(
                    "select one with --{}: {}\ncheck, predict and quorum can also cover all of them with --fleet",
                    by.name(),
                    joined(scopes, ", ")
                ))
            }
            _ => Failure::from(error),
        }
    }

    /// Suggests `--online` for a failure that the state of the cluster would cure.
    pub(super) fn without_state(&self, failure: Failure) -> Failure {
        if self.is_live() { failure } else { failure.suggesting(self.online_hint()) }
    }

    /// Suggests `--online` if an answer about the cluster rests on configuration files alone.
    pub(super) fn warn_if_only_configuration(&self, snapshot: &Snapshot) {
        let has_state = |cluster: &ClusterSnapshot| {
            cluster.dcs.is_some() || !cluster.rest.is_empty() || !cluster.sightings.is_empty()
        };
        if !self.is_live() && !snapshot.configurations.is_empty() && !snapshot.clusters.iter().any(has_state) {
            self.without_state(Failure::new("the input has a configuration, but not the state of the cluster")).warn();
        }
    }

    fn online_hint(&self) -> OnlineHint {
        if self.configuration.is_given() { OnlineHint::default() } else { OnlineHint::for_paths(&self.paths) }
    }

    /// Like [`Self::load`]; `node` is the one that the environment of `--env-file` is of. Also gives back which configuration
    /// `-c` and `--env-file` are about, if they are about one.
    ///
    /// # Errors
    ///
    /// Those of [`Self::load`].
    pub fn load_named(&self, node: Option<&str>) -> Result<(Snapshot, Option<usize>), Failure> {
        self.snapshot_of(self.files()?, None, NamedUse::Subject(node))
    }

    /// Like [`Self::load`] with all lines of all logs. Its problems are not printed, because a diagnosis may understand more.
    pub(super) fn load_with_logs(&self) -> Result<Snapshot, Failure> {
        let logs = LogOptions { since: self.logs_since, ..LogOptions::default() };
        Ok(self.snapshot_of(self.files()?, Some(logs), NamedUse::Access)?.0)
    }

    fn snapshot_of(
        &self,
        files: Vec<RawFile>,
        diagnosis: Option<LogOptions>,
        named_use: NamedUse<'_>,
    ) -> Result<(Snapshot, Option<usize>), Failure> {
        let prints_problems = diagnosis.is_none();
        let mut snapshot = if self.paths.is_empty() && !self.is_live() {
            Snapshot::default()
        } else {
            // The files of a live cluster have names as if they lay in the current folder.
            let entries = if self.is_live() { Entries::All } else { self.selection.entries };
            let programs = Programs::default();
            let render = |job: &Job<'_>| programs.render(job);
            let only_deployed = entries == Entries::OfRepository;
            let renderer: Option<Renderer<'_>> = self.selection.renders.then_some(&render);
            self.resolved_choice().assemble(
                files,
                &self.paths,
                LoadOptions { diagnosis, only_deployed, renderer, ..LoadOptions::default() },
            )?
        };
        let given = self.choice.given().unwrap_or_default();
        let node = if let NamedUse::Subject(node) = named_use { node } else { None };
        let mut named = self.node_configuration()?.add_to(&mut snapshot, self.is_live(), node, given)?;
        if self.is_live() && matches!(named_use, NamedUse::Access) {
            named.take_if(|index| yield_to_own_file(&mut snapshot, *index));
        }
        if named.is_some() {
            snapshot.read_addresses();
        }
        let configuration = self.node_configuration()?.path().filter(|_| self.is_live()).map(quoted);
        #[cfg(feature = "online")]
        let context = self.online.kubernetes.context();
        #[cfg(not(feature = "online"))]
        let context: Option<String> = None;
        snapshot.set_live_access(configuration.as_deref(), context.as_deref());
        self.need_paths(&snapshot)?;
        // What was wrong in the past is of no interest.
        if prints_problems && self.selection.past.is_none() {
            report_problems(&snapshot)?;
        }
        assume(&mut snapshot, &self.facts()).map_err(|error| self.failure(error))?;
        Ok((snapshot, named))
    }

    /// With Patroni's scope in place of the name that an operator has for the cluster.
    fn resolved_choice(&self) -> ClusterChoice {
        #[cfg(feature = "online")]
        if let scope @ Some(_) = self.online.kubernetes.scope() {
            return ClusterChoice { scope, ..self.choice.clone() };
        }
        self.choice.clone()
    }

    /// `status -n NAMESPACE CLUSTER`: a first word that is no file is the name of the cluster.
    #[cfg(feature = "online")]
    pub(super) fn take_cluster_name(&mut self) {
        let is_name =
            |word: &String| word != "-" && !word.contains(['/', '.']) && !std::path::Path::new(word).is_file();
        if self.online.kubernetes.namespace.is_some()
            && self.choice.scope.is_none()
            && self.paths.first().is_some_and(is_name)
        {
            self.choice.scope = Some(self.paths.remove(0));
        }
    }

    /// Refuses the name of a cluster or a member where a path is expected.
    fn need_paths(&self, snapshot: &Snapshot) -> Result<(), Failure> {
        let is_missing =
            |it: &&DocumentError| matches!(it.problem, Problem::Unreadable(_)) && self.paths.contains(&it.name);
        for problem in snapshot.problems.iter().filter(is_missing) {
            let name = problem.name.as_str();
            for cluster in &snapshot.clusters {
                let scope = &cluster.scope;
                let help = if cluster.member_names().contains(name) {
                    format!("{name} is a member of cluster {scope}, but a file or directory is expected here")
                } else if scope == name {
                    format!("{name} is a cluster in the input; select it with --scope {name}")
                } else {
                    continue;
                };
                return Err(Failure::new(problem.to_string()).with_help(help));
            }
        }
        Ok(())
    }

    /// What the user states or supposes of the cluster.
    pub fn facts(&self) -> Vec<Assumed> {
        [self.set.facts.clone(), self.choice.facts()].concat()
    }

    /// The configuration of `-c`. With `--online` and no address of a cluster, it is that of the Patroni on this machine.
    ///
    /// # Errors
    ///
    /// The user's: this machine has no configuration, or several.
    pub fn node_configuration(&self) -> Result<&ConfigurationOptions, Failure> {
        #[cfg(feature = "online")]
        if self.online.is_asked() && !self.online.has_address() {
            if let Some(known) = self.discovered.get() {
                return Ok(known);
            }
            let found = self.configuration.or_discovered()?;
            return Ok(self.discovered.get_or_init(|| found));
        }
        Ok(&self.configuration)
    }

    /// The input without the configuration of `-c`.
    pub(super) fn files(&self) -> Result<Vec<RawFile>, Failure> {
        Ok(self.live_files()?.into_iter().flatten().chain(self.selection.read(&self.paths)?).collect())
    }

    /// What live clusters answer, if any are looked at; else there has to be another input.
    pub(super) fn live_files(&self) -> Result<Option<Vec<RawFile>>, Failure> {
        #[cfg(feature = "online")]
        if self.online.is_asked() {
            return self.read_in_time().map(Some);
        }
        #[cfg(feature = "online")]
        self.online.sql.live_option().map_or(Ok(()), |option| self.need_online(option))?;
        if self.paths.is_empty() && !self.configuration.is_given() {
            Err(no_input().suggesting(OnlineHint::default()))
        } else {
            Ok(None)
        }
    }

    /// Each request ends before the time limit. A call that hangs in the kernel does not, so the whole reading is bounded, too.
    #[cfg(feature = "online")]
    fn read_in_time(&self) -> Result<Vec<RawFile>, Failure> {
        let limit = self.time_limit.filter(|limit| !self.online.needs_more_time(*limit));
        let end = limit.map(Deadline::after).unwrap_or_default();
        let mut input = self.clone();
        input.online.deadline = end.earlier_by(Duration::from_secs(1));
        end.bound_blocking(move || input.read_live()).unwrap_or_else(|| {
            let subjects = self.online.waits.subjects();
            let awaited = if subjects.is_empty() { "this host".to_owned() } else { listed(&subjects) };
            Err(Failure::unjudged(format!("the cluster was not read in time, because no answer came from {awaited}")))
        })
    }

    #[cfg(feature = "online")]
    fn read_live(&self) -> Result<Vec<RawFile>, Failure> {
        let (mut online, configuration) = (self.online.clone(), self.node_configuration()?);
        online.sql.mark_key = online.hosts.ssh.then(new_mark_key);
        let mut target = online.target(configuration, self.choice.scope.as_deref(), Scale::Verdicts)?;
        // A file that was only found in a directory must not choose where patrolint connects.
        target.probes.proxies.extend(self.paths.iter().filter_map(|path| Proxy::of_file(path)));
        let recent = (self.reads_recent_logs && !online.all_scopes).then_some(DEFAULT_SINCE);
        let period = self.logs_since.or(recent).map(collection::period).transpose()?;
        let picture =
            Collection { online: &online, configuration, target: &target, period, purpose: Purpose::Answer }.read()?;
        if !online.hosts.ssh {
            site::suggest(&picture, &target);
        }
        Ok(picture.files)
    }

    /// A piece of a fleet: these files, or those at this path.
    pub(super) fn of_fleet(&self, name: &str, files: Option<Vec<RawFile>>) -> Result<Snapshot, Failure> {
        let paths = [name.to_owned()];
        let files = match files {
            Some(files) => files,
            None => self.selection.read(&paths)?,
        };
        let snapshot = Some(self.choice.assemble(files, &paths, LoadOptions::default())?)
            .filter(|snapshot| !snapshot.has_nothing());
        snapshot.ok_or_else(|| {
            Failure::unjudged(format!("{name}: no Patroni configuration, DCS dump or REST response found"))
        })
    }

    /// The series of a run on this input, without reading the cluster.
    pub fn series(&self, labels: Labels) -> Series {
        let scope = self.choice.scope.clone();
        #[cfg(feature = "online")]
        let scope = scope.or_else(|| {
            let configuration = if self.is_live() { self.node_configuration().ok()? } else { &self.configuration };
            self.online.target(configuration, None, Scale::Verdicts).ok()?.scope
        });
        let labels = [labels, group_label(self.choice.group)].concat();
        // The paths keep the failures of two offline runs apart.
        Series { scope: scope.unwrap_or_else(|| self.paths.join(",")), labels }
    }

    /// Whether every cluster of a live DCS is looked at.
    pub fn is_of_all_scopes(&self) -> bool {
        #[cfg(feature = "online")]
        return self.online.all_scopes && self.choice.group.is_none();
        #[cfg(not(feature = "online"))]
        return false;
    }

    /// Whether a live cluster is looked at.
    pub fn is_live(&self) -> bool {
        #[cfg(feature = "online")]
        return self.online.is_asked();
        #[cfg(not(feature = "online"))]
        return false;
    }

    /// Refuses an option that makes no sense for files.
    ///
    /// # Errors
    ///
    /// The user's: no live cluster is looked at, and `option` is of no use without one.
    #[cfg(feature = "online")]
    pub fn need_online(&self, option: &str) -> Result<(), Failure> {
        match self.is_live() {
            true => Ok(()),
            false => Err(Failure::new(format!("{option} requires a live cluster")).suggesting(self.online_hint())),
        }
    }
}

fn no_input() -> Failure {
    Failure::new("no input was given").with_help(
        "to read files, add a path: patroni.yml, a capture, a DCS dump, a directory, or - for standard input",
    )
}

/// So many problems of an input are printed one by one; `--format json` has all.
const MAX_PROBLEMS: usize = 10;

/// Prints the problems of an input.
///
/// # Errors
///
/// The last of them, if the input holds nothing else.
pub(super) fn report_problems(snapshot: &Snapshot) -> Result<(), Failure> {
    // The answer itself names the others.
    let is_error = |problem: &&DocumentError| problem.is_bound() || !problem.is_partial();
    let mut problems: Vec<Failure> = snapshot.problems.iter().filter(is_error).cloned().map(Failure::from).collect();
    let last = if snapshot.has_no_facts() { problems.pop() } else { None };
    problems.iter().take(MAX_PROBLEMS).for_each(Failure::print);
    if let Some(more @ 1..) = problems.len().checked_sub(MAX_PROBLEMS) {
        Failure::new(format!("{}; --format json lists all", counted(more, "more problem"))).print();
    }
    last.map_or(Ok(()), Err)
}

impl ClusterChoice {
    /// What the run may take.
    pub fn budget(&self) -> Budget {
        Budget::of(self.max_memory)
    }

    /// The facts in these options.
    ///
    /// # Errors
    ///
    /// The user's: `all` was given to a command that answers for one release at a time.
    pub fn given(&self) -> Result<Given, Failure> {
        self.patroni_version.iter().try_fold(Given::default(), |given, release| match release {
            Release::OfMember(_) => Ok(given),
            Release::One(version) => Ok(Given { patroni: Some(*version), ..given }),
            Release::All => Err(Failure::new("--patroni-version all works only with predict")),
        })
    }

    /// Whether each known release is to be judged in turn.
    pub fn is_for_all_releases(&self) -> bool {
        self.patroni_version.iter().any(|release| matches!(release, Release::All))
    }

    /// What the user states or supposes of the cluster.
    pub fn facts(&self) -> Vec<Assumed> {
        let releases = self
            .patroni_version
            .iter()
            .filter_map(|it| if let Release::OfMember(fact) = it { Some(fact.clone()) } else { None });
        self.what_if.facts().chain(releases).collect()
    }

    /// Reads the input, and of several clusters keeps the selected one.
    ///
    /// # Errors
    ///
    /// The user's or the environment's: no path, a path that cannot be read or parsed, nothing to look at in it, no
    /// such cluster.
    pub fn load(&self, paths: &[String]) -> Result<Snapshot, Failure> {
        if paths.is_empty() {
            Err(no_input())
        } else {
            self.assemble(files::read(paths)?, paths, LoadOptions::default())
        }
    }

    /// Reads files that are laid over another input.
    ///
    /// # Errors
    ///
    /// Those of [`InputOptions::load`].
    pub fn load_change(&self, path: &str) -> Result<Snapshot, Failure> {
        let snapshot = self.load(&[path.to_owned()])?;
        report_problems(&snapshot)?;
        Ok(snapshot)
    }

    /// Puts files together, and of several clusters keeps the selected one; `paths` are what the user named.
    pub(super) fn assemble(
        &self,
        files: Vec<RawFile>,
        paths: &[String],
        options: LoadOptions<'_>,
    ) -> Result<Snapshot, Failure> {
        let skipped = |file: &RawFile| match &file.unread {
            Some(Unread::Skipped(reason) | Unread::Deselected(reason)) => {
                Some(Skipped { name: file.name.clone(), reason: reason.clone() })
            }
            _ => None,
        };
        if let Some(skipped @ [_, ..]) = files.iter().map(skipped).collect::<Option<Vec<_>>>().as_deref() {
            return Ok(Snapshot { skipped: skipped.to_vec(), ..Snapshot::default() });
        }
        let mut snapshot = Snapshot::load(
            files,
            LoadOptions { budget: self.budget(), wanted: self.scope.clone(), walked: paths, ..options },
        )
        .map_err(|SnapshotError::Nothing { help }| {
            let paths = paths.join(", ");
            Failure::new(format!("{paths}: no Patroni configuration, DCS dump or REST response found")).with_help(help)
        })?;
        self.options(Given::default()).select(&mut snapshot).inspect_err(|_| {
            // What they hide may be the cluster that was selected.
            snapshot.problems.iter().cloned().map(Failure::from).for_each(|problem| problem.print());
        })?;
        Ok(snapshot)
    }

    /// The same for the library.
    pub fn options(&self, given: Given) -> Options {
        Options { scope: self.scope.clone(), group: self.group, given }
    }
}
