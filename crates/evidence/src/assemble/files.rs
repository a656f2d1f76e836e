//! Identifies each file, and sorts what it holds into the assembly.

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tracing::debug;

use patrolint_formats::forms::content::{Content, Document, Passage};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::forms::{FileName, Vocabulary, identify};
use patrolint_formats::input::{RawFile, Unread, text};
use patrolint_formats::path::directory;
use patrolint_formats::{pins, release_mentions};
use patrolint_model::syntax::environment;
use patrolint_repositories::daemons::image;

use crate::assemble::{Assembly, MAX_PROGRAM_BYTES, unreached};
use crate::snapshot::node_files::ConfigurationFile;
use crate::snapshot::views;
use crate::snapshot::{MANY, ReadFile};

impl Assembly {
    /// Adds files in their order, until a few have found no room in the budget.
    pub(super) fn read_all(&mut self, files: Vec<RawFile>, vocabulary: Vocabulary<'_>) {
        const AT_ONCE_BYTES: usize = 1 << 20;
        const MAX_REFUSED: usize = 3;
        let identify_one = |file: RawFile| (identify(&file, vocabulary), file);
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
            for (identified, file) in identified {
                let is_formless = identified.as_ref().is_err_and(DocumentError::may_be_log);
                if is_formless && self.try_as_log(&file) {
                    continue;
                }
                let named = identified.as_ref().is_err_and(|error| self.named.contains(&error.name));
                let is_unknown = match file.unread {
                    None => identified.as_ref().is_err_and(|error| !error.is_known_form),
                    Some(Unread::Skipped(_) | Unread::Excluded(_) | Unread::Packed(_) | Unread::Binary) => true,
                    Some(Unread::Withheld(_)) => identified.as_ref().is_err_and(|error| !error.is_known_form),
                    Some(_) => false,
                };
                if is_unknown {
                    self.unknown_output.push(file);
                } else if let Ok(document) = &identified {
                    self.note_pasted_lines(&file, &document.content);
                    // The document has its own copy of the text. Reading a large log needs the memory of this one.
                    drop(file);
                }
                let is_stub = identified.as_ref().is_err_and(|error| self.is_empty_stub(error));
                match self.projects.without_saved_output(identified) {
                    Ok(document) if !self.budget.admits(document.content.load()) => refused.push(document.name),
                    identified => self.take(identified, |error| named || error.is_known_form && !is_stub),
                }
            }
        }
        let mut refused = refused.into_iter().chain(files.map(|file| file.name));
        if let Some(first) = refused.next() {
            self.exceeds(&first, format!("it is not used: {}", self.budget.reason()));
            refused.for_each(|name| self.skip(name, self.budget.reason()));
        }
    }

    /// An empty YAML file in a project says nothing. In a ticket or a capture, its content was lost on the way.
    fn is_empty_stub(&self, error: &DocumentError) -> bool {
        error.problem == Problem::Empty
            && FileName::of(&error.name, false).is_yaml()
            && self.projects.is_only_deployment(&error.name)
    }

    /// Keeps what other files may need of this one, whatever it is.
    pub(super) fn note(&mut self, file: &RawFile) {
        if file.name.ends_with(".yml") || file.name.ends_with(".yaml") {
            self.yaml_files.entry(directory(&file.name).to_owned()).or_default().insert(file.name.clone());
        }
        if file.unread.is_some() || MAX_PROGRAM_BYTES < file.bytes.len() {
            return;
        }
        let text = &*text::decode(&file.bytes).text;
        if !file.named && environment::sets_only_variables(text) {
            self.files.variables.insert(file.name.clone(), text.to_owned());
        }
        self.shell_variables.add(&file.name, text);
        self.launchers.add(&file.name, text);
        let is_documentation = FileName::of(&file.name, file.named).is_documentation();
        self.file_mentions.add(&file.name, text, !is_documentation && !self.launchers.is_container_file(&file.name));
        if file.name.ends_with(".sls") {
            self.salt_sources.extend(unreached::salt_sources(text));
        }
        if !is_documentation {
            self.service_inputs.add(&file.name, text);
        }
        self.pins.extend(pins::statements(&file.name, text));
        if FileName::of(&file.name, file.named).can_be_prose() {
            self.mentions.extend(release_mentions::find(text));
        }
        if image::is_program(&file.name, text) {
            self.files.programs.insert(file.name.clone(), text.to_owned());
        }
    }

    /// Adds what a file is; one that is of no form is a problem, or passed over.
    pub(super) fn take(
        &mut self,
        identified: Result<Document, DocumentError>,
        is_problem: impl Fn(&DocumentError) -> bool,
    ) {
        match identified {
            Ok(Document { name, form, content }) => {
                debug!(target: "patrolint::evidence", "{name} is read as {form}");
                self.snapshot.has_logs |= matches!(content, Content::Log(_));
                self.snapshot.read.push(ReadFile { name: name.clone(), form });
                self.sort_in(name, content);
            }
            Err(error) if is_problem(&error) => {
                debug!(target: "patrolint::evidence", "{error}");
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

    pub(super) fn sort_in(&mut self, name: String, content: Content) {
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
            Content::Log(logged) => self.add_logged_text(&name, &logged.text),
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
                    if matches!(content, Content::Remainder(_)) {
                        self.sort_in(name.clone(), content);
                        continue;
                    }
                    let name = self.snapshot.sources.name_part(&name, first_line);
                    debug!(target: "patrolint::evidence", "{name} is read as {form}");
                    self.snapshot.read.push(ReadFile { name: name.clone(), form: form.into() });
                    self.sort_in(name, content);
                }
            }
            Content::PatronictlVersion(version, releases) => {
                self.patronictl_versions.push((name, version, releases));
            }
            Content::Standbys(standbys) => self.standbys.push((name, standbys)),
            Content::Observations(observations) => self.observations.push((name, observations)),
            Content::Probes(probes) => self.probes.extend(probes.into_iter().map(|probe| (name.clone(), probe))),
            Content::Releases(releases) => self.releases.push((name, releases)),
            Content::Access(file) => self.snapshot.add_access_file(&name, file),
            Content::Deployment(deployment, configurations) => {
                if !configurations.is_empty() {
                    self.sort_in(name.clone(), Content::Unfinished(configurations));
                }
                self.files.deployments.insert(name, deployment);
            }
            Content::Unknown(output) => {
                self.unknown_output.push(RawFile {
                    name: name.clone(),
                    bytes: output.text.into_bytes(),
                    ..RawFile::default()
                });
                self.skip(name, "it is the output of another program");
            }
            Content::Remainder(rest) => self.remainders.push((name, rest)),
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
}
