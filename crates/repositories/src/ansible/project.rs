//! Decides which playbooks run on which inventories, and collects what they write.
//!
//! A template that no such run reaches is rendered for a host about which less is known: first with its playbook and the
//! `group_vars`, and then with its role alone.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use tracing::debug;

use patrolint_formats::deployment::PREFIX;
use patrolint_formats::path::{directory, file_name};
use patrolint_model::syntax::tree::Node;

use crate::ansible::hosts::Hosts;
use crate::ansible::inventory::{Inventory, has_name_of_inventory, is_inventory};
use crate::ansible::output::is_configuration;
use crate::ansible::play::{Output, Run, host_pattern, imported_by};
use crate::ansible::reach::ClusterFiles;
use crate::ansible::repository::{Repository, is_of_variables, shared_depth};
use crate::ansible::templar::Templar;
use crate::ansible::unread_variables::unread_variables;
use crate::rendering::{Evaluation, RenderedFile, Rendering};
use crate::{RECURSIVE, checked_without};

const INVENTORY: &str = "an inventory of Ansible";

/// The Ansible projects of a repository, and what was rendered of them so far.
pub(super) struct Projects<'a> {
    repository: &'a Arc<Repository>,
    templar: Arc<Templar>,
    /// The templates that look like a configuration of Patroni and have not been rendered.
    pending: BTreeSet<&'a str>,
    /// A hash of each deployment. Several playbooks often write the same.
    seen: HashSet<u64>,
    renderings: Vec<Rendering>,
    service_files: Vec<RenderedFile>,
    /// The inventories and files of variables of the runs that wrote something.
    inputs: BTreeMap<String, &'static str>,
    /// The files of variables that these runs load, and that are not in the repository.
    absent: BTreeSet<String>,
    /// The inventories that a limit has cut.
    cut_inventories: Vec<&'a str>,
}

impl<'a> Projects<'a> {
    pub fn evaluate(repository: &'a Arc<Repository>) -> Evaluation {
        let is_template = |(path, text): &(&str, &str)| {
            (path.ends_with(".j2") || format!("/{path}").contains("/templates/")) && is_configuration(text)
        };
        let pending = repository.files().filter(is_template).map(|(path, _)| path).collect();
        let (templar, seen, renderings, service_files, inputs, absent) = Default::default();
        let mut projects = Self {
            repository,
            templar,
            pending,
            seen,
            renderings,
            service_files,
            inputs,
            absent,
            cut_inventories: Vec::new(),
        };
        let playbooks = playbooks(repository);
        let idle = projects.run_on_inventories(&playbooks);
        projects.run_without_inventory(&playbooks, &idle);
        let unused = Vec::from_iter(projects.pending.iter().copied().filter(|path| projects.is_left_over(path)));
        projects.pending.retain(|path| !unused.contains(path));
        projects.run_roles();
        let reason = "a template that no task of its role names; name it to have it read";
        let unused = unused.into_iter().map(|path| (path.to_owned(), reason)).collect();
        Evaluation { unused, ..projects.finish(&playbooks) }
    }

    /// Whether a role writes another configuration, and nothing can lead it to this template.
    fn is_left_over(&self, template: &str) -> bool {
        let repository = self.repository;
        let Some(role) = repository.role_around(template) else { return false };
        let stem = file_name(template).trim_end_matches(".j2");
        let has_computed_source = |text: &str| {
            let is_computed = |line: &str| line.split_once("src").is_some_and(|(_, rest)| rest.contains("{{"));
            text.lines().any(is_computed)
        };
        self.renderings.iter().any(|it| repository.role_around(&it.template) == Some(role))
            && !repository.below(role).filter_map(|path| repository.text(path)).any(|text| has_computed_source(&text))
            && repository.files().all(|(path, text)| path == template || !text.contains(stem))
    }

    /// Returns the playbooks that wrote nothing.
    fn run_on_inventories(&mut self, playbooks: &[&'a str]) -> Vec<&'a str> {
        let repository = self.repository;
        let used = used_groups_and_hosts(repository, playbooks);
        let is_usable =
            |(path, text): &(&str, &str)| repository.role_around(path).is_none() && is_inventory(path, text, &used);
        let found = repository.files().filter(is_usable).filter(|(path, _)| !path.contains("roles/"));
        let inventories: Vec<(&str, Inventory)> = found.map(|file| (file.0, Inventory::parse(&[file]))).collect();
        self.cut_inventories
            .extend(inventories.iter().filter(|(_, inventory)| inventory.is_cut).map(|(path, _)| *path));
        self.note_withheld_inventories(playbooks);
        let mut idle = Vec::new();
        for playbook in playbooks {
            let mut has_written = false;
            for (path, inventory) in nearest(playbook, &inventories, |(path, _)| path) {
                if self.templar.is_spent() {
                    break;
                }
                let hosts = Hosts::of_inventory(repository, path, inventory, directory(playbook));
                let mut run = Run::new(repository, &self.templar, inventory, hosts);
                run.playbook(playbook);
                debug!(target: "patrolint::deployment", "{playbook} writes {} files to the hosts of {path}", run.outputs.len());
                let of_inventory = |file| RenderedFile { inventory: (*path).to_owned(), ..file };
                self.service_files.extend(run.service_files.into_iter().map(of_inventory));
                if self.add(path, run.outputs) {
                    self.inputs.insert((*path).to_owned(), INVENTORY);
                    has_written = true;
                }
            }
            idle.extend((!has_written).then_some(playbook));
        }
        idle
    }

    /// Only its name and its place show that a file without content is an inventory.
    fn note_withheld_inventories(&self, playbooks: &[&str]) {
        let is_near_playbook = |path: &str| playbooks.iter().any(|it| path.starts_with(directory(directory(it))));
        for (path, _) in self.repository.files().filter(|(_, text)| text.is_empty()) {
            let has_form = is_of_variables(path) || path.ends_with(".ini");
            if has_form && has_name_of_inventory(&path.to_ascii_lowercase()) == Some(true) && is_near_playbook(path) {
                self.repository.note_needed(path);
            }
        }
    }

    /// Runs the idle playbooks for what is still pending, and the others with each `group_vars` whose inventory is generated.
    fn run_without_inventory(&mut self, playbooks: &[&'a str], idle: &[&str]) {
        let repository = self.repository;
        let mut groups: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for (path, _) in repository.files() {
            let Some((folder, name)) = path.split_once("group_vars/") else { continue };
            groups.entry(format!("{folder}group_vars")).or_default().extend(name.split(['/', '.']).next());
        }
        let groups: Vec<(String, BTreeSet<&str>)> = groups.into_iter().collect();
        // A folder with nothing but encrypted files would only repeat a cluster.
        let is_used = |folder: &str| {
            self.inputs.keys().any(|path| path.starts_with(folder))
                || repository
                    .below(folder)
                    .all(|path| repository.text(path).is_some_and(|it| it.starts_with("$ANSIBLE_VAULT")))
        };
        let unused: BTreeSet<&str> =
            groups.iter().map(|(folder, _)| folder.as_str()).filter(|it| !is_used(it)).collect();
        let (is_first, pending) = (self.renderings.is_empty(), self.pending.clone());
        for playbook in playbooks {
            let is_idle = idle.contains(playbook);
            let mut places: Vec<_> = nearest(playbook, &groups, |(path, _)| path).map(Some).collect();
            places.extend(places.is_empty().then_some(None));
            for place in places {
                let is_unused = place.is_some_and(|(folder, _)| unused.contains(folder.as_str()));
                let is_wanted = if is_idle { is_first || !pending.is_empty() } else { is_unused };
                if is_wanted {
                    let mut outputs = self.run_on_unknown_host(playbook, place);
                    outputs.retain(|it| !is_idle || is_first || pending.contains(it.renderings[0].template.as_str()));
                    self.add(playbook, outputs);
                }
            }
        }
    }

    /// `place` is a folder `group_vars` with the names of its groups.
    fn run_on_unknown_host(&self, playbook: &str, place: Option<&(String, BTreeSet<&str>)>) -> Vec<Output> {
        let repository = self.repository;
        let plays = repository.tree(playbook).and_then(Node::as_sequence).unwrap_or_default();
        let patterns = plays.iter().map(host_pattern).collect::<Vec<_>>().join(",");
        // The host may be in any group. Those that the plays name, and those named after the database, win.
        let mut names: Vec<String> = place.iter().flat_map(|(_, names)| names).map(|it| (*it).to_owned()).collect();
        names.retain(|name| name != "all");
        let is_named = |name: &str| patterns.split([',', ':', ' ']).any(|group| group == name);
        names.sort_by_key(|name| {
            (["patroni", "postgres", "pg", "db"].iter().any(|it| name.contains(it)), is_named(name))
        });
        let mut folders: Vec<&str> =
            place.iter().map(|(path, _)| directory(path)).chain([directory(playbook)]).collect();
        folders.dedup();
        let inventory = Inventory::default();
        let mut run = Run::new(repository, &self.templar, &inventory, Hosts::symbolic(repository, &folders, &names));
        run.playbook(playbook);
        run.outputs
    }

    fn run_roles(&mut self) {
        let repository = self.repository;
        let mut by_role: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for template in &self.pending {
            repository.role_around(template).inspect(|role| by_role.entry(role).or_default().push(template));
        }
        // A role may also hold the configuration in a variable.
        for (path, _) in repository.files().filter(|(_, text)| self.renderings.is_empty() && text.contains("restapi")) {
            repository.role_around(path).inspect(|role| _ = by_role.entry(role).or_default());
        }
        for (role, templates) in by_role {
            let inventory = Inventory::default();
            let above = role.rsplit_once("roles/").map(|(above, _)| above.trim_end_matches('/'));
            let hosts = Hosts::symbolic(repository, above.as_slice(), &[]);
            let mut run = Run::new(repository, &self.templar, &inventory, hosts);
            run.role_alone(role, &templates);
            let mut outputs = run.outputs;
            let is_new = |template: &str| self.renderings.iter().all(|known| known.template != template);
            outputs.retain(|output| is_new(&output.renderings[0].template));
            self.add(role, outputs);
        }
    }

    /// Keeps what a run wrote, and returns whether it wrote anything.
    fn add(&mut self, name: &str, outputs: Vec<Output>) -> bool {
        let read = self.repository.take_files_of_variables();
        let absent = self.repository.take_absent();
        if outputs.is_empty() {
            return false;
        }
        self.absent.extend(absent);
        self.inputs.extend(read.into_iter().map(|path| (path.to_owned(), "a file of variables of Ansible")));
        // Two files of a kind on one host are alternatives, or belong to two clusters.
        let mut counts = BTreeMap::new();
        let mut deployments: BTreeMap<_, Vec<Rendering>> = BTreeMap::new();
        for Output { host, kind, renderings, .. } in outputs {
            let count: &mut usize = counts.entry((host, kind)).or_default();
            *count += 1;
            for (branch, rendering) in renderings.into_iter().enumerate() {
                self.pending.remove(rendering.template.as_str());
                deployments.entry((kind, *count, branch)).or_default().push(rendering);
            }
        }
        for renderings in deployments.into_values() {
            let mut hasher = DefaultHasher::new();
            renderings.iter().for_each(|it| (&it.text, &it.origins, &it.patroni, &it.postgres).hash(&mut hasher));
            if self.seen.insert(hasher.finish()) {
                let deployment = format!("{name}#{}", self.seen.len());
                self.renderings
                    .extend(renderings.into_iter().map(|it| Rendering { deployment: deployment.clone(), ..it }));
            }
        }
        true
    }

    fn finish(self, playbooks: &[&str]) -> Evaluation {
        let Self {
            repository, templar, mut renderings, service_files, inputs, absent, pending, cut_inventories, ..
        } = self;
        let is_withheld_template = |path: &str| {
            path.contains("patroni") && repository.writers().any(|it| it == path) && repository.note_needed(path)
        };
        let broken = repository.broken_files().filter(|(path, _)| !renderings.is_empty() || is_withheld_template(path));
        let broken = broken.map(|(path, obstacle)| (path, checked_without(obstacle)));
        let is_never_rendered =
            |path: &&str| !pending.contains(path) && renderings.iter().all(|it| it.template != *path);
        let not_rendered = repository.failed_files().filter(is_never_rendered).map(str::to_owned).collect();
        let unrendered = pending.into_iter().filter(|path| repository.role_around(path).is_some());
        let unrendered =
            unrendered.map(|path| (path, "it cannot be rendered, so it was checked without its variables".to_owned()));
        let mut unusable: Vec<_> = broken.chain(unrendered).map(|(path, reason)| (path.to_owned(), reason)).collect();
        let recursive = repository.files().filter(|(path, _)| !renderings.is_empty() && repository.is_recursive(path));
        unusable.extend(recursive.map(|(path, _)| (path.to_owned(), RECURSIVE.to_owned())));
        let encrypted = repository.encrypted_files().filter(|_| !renderings.is_empty()).map(str::to_owned).collect();
        let cluster_files =
            ClusterFiles::of(repository, &renderings, &service_files, inputs.keys().map(String::as_str));
        let unread_values = unread_variables(repository, &cluster_files, |path| inputs.get(path) == Some(&INVENTORY));
        let reach = cluster_files.reach();
        let mut inputs: BTreeMap<String, String> =
            inputs.into_iter().map(|(path, what)| (path, what.to_owned())).collect();
        // A unit or a container may set in the environment what the file lacks.
        let variables = ["NAME", "SCOPE", "RESTAPI_", "POSTGRESQL_", "ETCD"].map(|name| format!("{PREFIX}{name}"));
        let sets_variables = repository.files().any(|(_, text)| variables.iter().any(|name| text.contains(name)));
        for rendering in &mut renderings {
            rendering.is_open |= sets_variables;
            // A list of tasks may hold more than the text that was rendered.
            if repository.tree(&rendering.template).and_then(Node::as_sequence).is_none() {
                inputs.entry(rendering.template.clone()).or_insert_with(|| description(rendering));
            }
        }
        let reason = "its Ansible project is too large to be evaluated completely; check one inventory at a time";
        let culprit =
            playbooks.first().copied().or(renderings.first().map(|it| it.template.as_str())).unwrap_or("the input");
        let mut left_out = Vec::from_iter(templar.is_spent().then(|| (culprit.to_owned(), reason.to_owned())));
        if !renderings.is_empty() {
            let reason = "it has too many hosts, groups or variables; check an inventory with only the database hosts";
            left_out.extend(cut_inventories.into_iter().map(|path| (path.to_owned(), reason.to_owned())));
        }
        Evaluation {
            renderings,
            service_files,
            inputs: inputs.into_iter().collect(),
            left_out,
            unusable,
            encrypted,
            absent: absent.into_iter().collect(),
            unused: Vec::new(),
            not_rendered,
            reach,
            unread_values,
        }
    }
}

/// What a template is, with the share of its lines that could be evaluated for one host.
fn description(rendering: &Rendering) -> String {
    let (mut start, mut all, mut known) = (0, 0, 0);
    for line in rendering.text.split_inclusive('\n') {
        let content = line.split('#').next().unwrap_or_default().trim_end();
        if !content.is_empty() && !content.ends_with(':') && content != "---" {
            all += 1;
            known +=
                usize::from(!rendering.unknown.iter().any(|it| start < it.end && it.start < start + content.len()));
        }
        start += line.len();
    }
    format!("a template of Ansible; {known} of its {all} settings are known")
}

/// The names in the `hosts` of plays, and those below `group_vars` and `host_vars`.
fn used_groups_and_hosts(repository: &Repository, playbooks: &[&str]) -> HashSet<String> {
    let mut names = HashSet::new();
    for play in playbooks.iter().filter_map(|path| repository.tree(path)?.as_sequence()).flatten() {
        names.extend(host_pattern(play).split([',', ':', ' ', '&', '!']).map(str::to_owned));
    }
    for (path, _) in repository.files() {
        let name = path.split('/').skip_while(|folder| !matches!(*folder, "group_vars" | "host_vars")).nth(1);
        names.extend(name.map(|name| name.trim_end_matches(".yml").trim_end_matches(".yaml").to_owned()));
    }
    names.remove("");
    names
}

/// The playbooks that no other one imports.
fn playbooks(repository: &Repository) -> Vec<&str> {
    let may_be = |(path, text): &(&str, &str)| {
        (path.ends_with(".yml") || path.ends_with(".yaml"))
            && (text.contains("hosts:") || text.contains("import_playbook"))
    };
    let plays = |path: &str| repository.tree(path).and_then(Node::as_sequence).unwrap_or_default();
    let is_play =
        |path: &str, play: &Node| play.get("hosts").is_some() || imported_by(repository, path, play).is_some();
    let mut all: Vec<&str> = repository.files().filter(may_be).map(|(path, _)| path).collect();
    all.retain(|path| plays(path).iter().any(|play| is_play(path, play)));
    let imports = all.iter().flat_map(|path| plays(path).iter().filter_map(|play| imported_by(repository, path, play)));
    let imported: HashSet<&str> = imports.collect();
    // Each playbook of a cycle is imported by another, so one of them has to be started.
    all.sort_by_key(|path| imported.contains(path));
    let mut reached = HashSet::new();
    all.retain(|top| {
        let (is_new, mut open) = (!reached.contains(top), vec![*top]);
        while let Some(path) = open.pop() {
            if reached.insert(path) {
                open.extend(plays(path).iter().filter_map(|play| imported_by(repository, path, play)));
            }
        }
        is_new
    });
    all
}

/// Those of several files that share most folders with a playbook.
fn nearest<'t, T, P: AsRef<str> + 't>(
    playbook: &str,
    all: &'t [T],
    path: impl Fn(&'t T) -> &'t P,
) -> impl Iterator<Item = &'t T> {
    let depth = move |item: &'t T| shared_depth(playbook, path(item).as_ref());
    let most = all.iter().map(&depth).max();
    all.iter().filter(move |item| Some(depth(item)) == most)
}
