//! Leaves out the files that look like a configuration, but never reach Patroni. A file that the user names is always checked.

use std::collections::HashSet;

use patrolint_formats::forms::FileName;
use patrolint_formats::path::directory;
use patrolint_formats::purpose;
use patrolint_model::config::schema;
use patrolint_model::config::schema::{DCS_SECTIONS, Document};
use patrolint_model::syntax::tree::Node;
use patrolint_repositories::launchers::FileUses;

use crate::assemble::Assembly;
use crate::snapshot::checkout::FileAssumption;
use crate::snapshot::node_files::{ConfigurationFile, NodeFiles};
use crate::snapshot::{LocalConfiguration, MadeOf, Snapshot};

const HOW_TO_READ: &str = "name it to have it read";

/// With more configurations than this, all are checked, because each is compared with the others.
const MAX_NODES: usize = 2000;

impl Assembly {
    pub(super) fn leave_out_unreached(&mut self) {
        if MAX_NODES < self.nodes.len() || !self.nodes.iter().any(|node| self.is_found(node.name())) {
            return;
        }
        let uses = self.launchers.file_uses();
        let reason = |node: &NodeFiles| match node.0.as_slice() {
            _ if !self.is_found(node.name()) => None,
            files if files.iter().all(|file| self.is_expected_output(file, uses)) => {
                Some("the expected output of a test".to_owned())
            }
            [file] => self.what_else(file, uses),
            _ => None,
        };
        let reasons: Vec<Option<String>> = self.nodes.iter().map(reason).collect();
        let has_configuration = reasons.iter().any(Option::is_none);
        let mut left_out = HashSet::new();
        for (node, reason) in std::mem::take(&mut self.nodes).into_iter().zip(reasons) {
            let Some(reason) = reason else {
                self.nodes.push(node);
                continue;
            };
            for ConfigurationFile { name, .. } in node.0.into_iter().filter(|file| left_out.insert(file.name.clone())) {
                self.files.deployments.remove(&name);
                let overwriter = self.launchers.file_uses().overwriter(&name).map(str::to_owned);
                match overwriter.filter(|_| !has_configuration) {
                    Some(script) => self.problem(&name, format!("{script} overwrites it with a text that patrolint cannot evaluate; check the generated file")),
                    None => {
                        self.foreign += 1;
                        self.skip(name, format!("it is {reason}; {HOW_TO_READ}"));
                    }
                }
            }
        }
    }

    /// Notes the plain files that nothing refers to, if a tool gives Patroni another configuration.
    pub(super) fn note_undeployed(&mut self) {
        let Snapshot { configurations, sources, .. } = &self.snapshot;
        let is_deployed = |node: &&LocalConfiguration| {
            node.container.is_some() && node.files().is_some() || sources.get(node.source).rendering().is_some()
        };
        let (deployed, others): (Vec<_>, Vec<_>) = configurations.iter().partition(is_deployed);
        if MAX_NODES < others.len() || self.snapshot.has_members() || deployed.is_empty() && !self.launchers.run_spilo()
        {
            return;
        }
        let files = others.into_iter().filter(|node| matches!(node.made_of, MadeOf::OneFile));
        let is_unnamed = |name: &&String| {
            FileName::of(name, false).is_yaml()
                && self.is_found(name)
                && self.projects.is_in_project(name)
                && !self.files.deployments.contains_key(*name)
                && !self.file_mentions.may_name(name)
                && !self.launchers.may_take_folder_of(name)
        };
        let undeployed = files.map(|node| &sources.get(node.source).name).filter(is_unnamed);
        let undeployed: Vec<_> = undeployed.map(|name| (name.clone(), FileAssumption::InUse)).collect();
        self.snapshot.checkout.uncertain.extend(undeployed);
    }

    /// Whether nothing but general keys suggests that the file is Patroni's. What it lacks is then no error.
    pub(super) fn is_doubtful(&self, node: &NodeFiles) -> bool {
        let [file] = node.0.as_slice() else { return false };
        let Some(section) = self.lone_postgresql_section(file).filter(|_| self.is_found(&file.name)) else {
            return false;
        };
        let has_section = |name: &&str| file.content.tree.as_ref().is_ok_and(|tree| tree.get(name).is_some());
        !DCS_SECTIONS.iter().chain(&["tags", "watchdog"]).any(has_section)
            && ["connect_address", "data_dir", "listen"].iter().all(|key| section.get(key).is_none())
    }

    /// Whether a walk through a repository found the file. A rendering is what a task or a chart deploys.
    pub(super) fn is_found(&self, name: &str) -> bool {
        !self.named.contains(name) && self.projects.is_walked(name) && !self.renderings.has(name)
    }

    fn is_expected_output(&self, file: &ConfigurationFile, uses: &FileUses) -> bool {
        let path = self.projects.below_named_folder(&file.name);
        purpose::is_expected_output(path) || purpose::is_of_tests(path) && uses.is_only_compared(&file.name)
    }

    /// What the file is, if it is not a configuration that Patroni gets.
    fn what_else(&self, file: &ConfigurationFile, uses: &FileUses) -> Option<String> {
        if let Some(script) = uses.overwriter(&file.name) {
            return Some(format!("overwritten by {script} before Patroni starts"));
        }
        if self.lone_postgresql_section(file).is_some_and(|section| has_foreign_keys("postgresql", section)) {
            return Some("the configuration of another program".to_owned());
        }
        if let Some(template) = self.template_of_pillar(file) {
            return Some(format!("a pillar with the values for {template}"));
        }
        self.original_of(file).map(|original| format!("an old copy of {original}"))
    }

    /// The section `postgresql` of a file that has no section of Patroni's own, and that nothing connects with Patroni.
    /// Other programs have sections for etcd, Consul or Kubernetes too.
    fn lone_postgresql_section<'f>(&self, file: &'f ConfigurationFile) -> Option<&'f Node> {
        let tree = file.content.tree.as_ref().ok().filter(|_| file.content.filled_in.is_none())?;
        let is_own = |name: &str| tree.get(name).is_some_and(|section| !has_foreign_keys(name, section));
        let is_patronis = is_own("bootstrap")
            || is_own("restapi")
            || self.projects.below_named_folder(&file.name).to_ascii_lowercase().contains("patroni")
            || self.launchers.pass_to_patroni(&file.name);
        tree.get("postgresql").filter(|_| !is_patronis)
    }

    /// The template of a configuration that Salt fills in from a pillar. The pillar's keys are then the template's own.
    fn template_of_pillar(&self, file: &ConfigurationFile) -> Option<&str> {
        let is_pillar = file.name.ends_with(".sls") && !file.content.text.contains("file.managed");
        let templates = self.nodes.iter().flat_map(|node| &node.0).filter(|_| is_pillar);
        let mut templates = templates.filter(|it| it.content.filled_in.is_some() && !it.name.ends_with(".sls"));
        let is_of_salt = |it: &&ConfigurationFile| {
            ["pillar", "salt[", "map.jinja"].iter().any(|mark| it.content.text.contains(mark))
                || self.salt_sources.contains(FileName::of(&it.name, false).name)
        };
        templates.find(is_of_salt).map(|template| template.name.as_str())
    }

    /// `pg1.yml` for `pg1_backup.yml`, if both are of the same member. With another name it is a node of its own.
    fn original_of(&self, file: &ConfigurationFile) -> Option<&str> {
        let (stem, extension) = FileName::of(&file.name, false).name.rsplit_once('.')?;
        let (stem, suffix) = stem.rsplit_once(['.', '-', '_'])?;
        let is_copy = FileName::of(&format!(".{suffix}"), false).is_old_copy();
        let member = file.content.text_at("name").filter(|_| is_copy && !self.launchers.pass_to_patroni(&file.name))?;
        let original = format!("{stem}.{extension}");
        let is_original = |node: &&NodeFiles| {
            directory(node.name()) == directory(&file.name)
                && FileName::of(node.name(), false).name == original
                && node.text_at("name") == Some(member)
        };
        self.nodes.iter().find(is_original).map(NodeFiles::name)
    }
}

/// The names of the files that a state of Salt deploys.
pub(super) fn salt_sources(text: &str) -> impl Iterator<Item = String> {
    let paths = text.lines().filter_map(|line| Some(line.split_once("salt://")?.1));
    paths.map(|path| FileName::of(path.trim_end_matches([' ', '"', '\'']), false).name.to_owned())
}

/// Whether the section of this name is a text such as a URL, or at least half of its keys are not Patroni's.
fn has_foreign_keys(name: &str, section: &Node) -> bool {
    let Some(mapping) = section.as_mapping() else { return section.as_str().is_some() };
    let known = schema::names_below(Document::Local, &[name]);
    let (own, foreign): (Vec<_>, Vec<_>) =
        mapping.effective().partition(|entry| entry.key.as_str().is_some_and(|key| known.contains(&key)));
    !foreign.is_empty() && own.len() <= foreign.len()
}
