//! The roles, tasks and variables of an Ansible project that bear on its clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use regex::Regex;

use patrolint_formats::path::file_name;
use patrolint_model::syntax::tree::Node;

use crate::ansible::repository::Repository;
use crate::reach::{Extent, Reach, names_a_service};
use crate::rendering::{RenderedFile, Rendering};

/// A tag of Jinja, or the condition of a task.
static EXPRESSION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?s:\{[{%].*?[%}]\})|when:.*(?:\n +- .*)*").expect("the pattern is a constant that the tests compile")
});

/// A name that is no attribute, no filter and no string. It is the first group.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"[.|] *[[:word:]]+|'[^'\n]*'|([A-Za-z_][[:word:]]*)")
        .expect("the pattern is a constant that the tests compile")
});

/// What a project uses to set up its clusters.
pub(super) struct ClusterFiles<'a> {
    /// The files of the roles of the clusters, and the other tasks and templates that write their files.
    own: BTreeSet<&'a str>,
    /// The inventories and the files of variables, which also serve other roles.
    pub shared: BTreeSet<&'a str>,
    /// The playbooks among the files, for their `vars`.
    playbooks: Vec<&'a str>,
    /// The variables that those files read, directly or through other variables.
    pub names: Arc<BTreeSet<String>>,
}

impl<'a> ClusterFiles<'a> {
    /// `inputs` are the inventories and the files of variables of the runs that wrote a configuration.
    pub fn of<'i>(
        repository: &'a Repository,
        renderings: &[Rendering],
        service_files: &[RenderedFile],
        inputs: impl Iterator<Item = &'i str>,
    ) -> Self {
        let rendered = renderings.iter().chain(service_files.iter().map(|file| &file.rendering));
        let rendered = BTreeSet::from_iter(rendered.map(|it| it.template.as_str()).chain(repository.writers()));
        let inputs = BTreeSet::from_iter(inputs);
        let configuring = BTreeSet::from_iter(renderings.iter().filter_map(|it| repository.role_around(&it.template)));
        let is_of_cluster = |role: &str| configuring.contains(role) || names_a_service(file_name(role).as_bytes());
        let (mut own, mut shared, mut playbooks) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for (path, text) in repository.files().filter(|_| !renderings.is_empty()) {
            if rendered.contains(path) || repository.role_around(path).is_some_and(is_of_cluster) {
                own.insert(path);
            } else if inputs.contains(path) {
                shared.insert(path);
            } else if text.contains("hosts:") && text.contains("vars:") {
                playbooks.push(path);
            }
        }
        let names = names_read(repository, &own, &shared).into();
        Self { own, shared, playbooks, names }
    }

    pub fn reach(&self) -> Reach {
        let mut reach = Reach::default();
        self.own.iter().for_each(|path| reach.add(path, Extent::Whole));
        for path in self.shared.iter().chain(&self.playbooks) {
            reach.add(path, Extent::Variables(Arc::clone(&self.names)));
        }
        reach
    }
}

/// The variables that the `own` files read, and those that their values in the `shared` files read in turn.
fn names_read(repository: &Repository, own: &BTreeSet<&str>, shared: &BTreeSet<&str>) -> BTreeSet<String> {
    let mut read_by: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (path, text) in shared.iter().filter_map(|path| Some((path, repository.text(path)?))) {
        for entry in repository.tree(path).into_iter().flat_map(Node::entries) {
            let value = text.get(entry.value.span.start..entry.value.span.end).unwrap_or_default();
            read_by.entry(entry.key.as_str().unwrap_or_default()).or_default().extend(variables_in(value));
        }
    }
    let texts = own.iter().filter_map(|path| repository.text(path));
    let mut open = Vec::from_iter(texts.flat_map(|text| Vec::from_iter(variables_in(&text))));
    let mut names = BTreeSet::new();
    while let Some(name) = open.pop() {
        open.extend(read_by.remove(name.as_str()).unwrap_or_default());
        names.insert(name);
    }
    names
}

fn variables_in(text: &str) -> impl Iterator<Item = String> {
    let expressions = EXPRESSION.find_iter(text).map(|found| found.as_str().trim_start_matches("when:"));
    expressions.flat_map(|it| VARIABLE.captures_iter(it)).filter_map(|found| Some(found.get(1)?.as_str().to_owned()))
}
