//! What is special about two checkouts: they can hold several clusters, a tool deploys them, and every changed file has to be accounted for.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_answer::phrase::listed;
use patrolint_decision::change::cluster::NodeChanges;
use patrolint_decision::change::{Change, Effect, Place};
use patrolint_evidence::coverage::{Coverage, Withdrawal};
use patrolint_evidence::premises::Premise;
use patrolint_evidence::snapshot::checkout::{ClusterName, EVERY_NODE};
use patrolint_model::config::effective::Origin;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::unknown::{Unknown, UnknownKind};
use patrolint_repositories::changed_files::ChangedFile;
use patrolint_repositories::services::MASK;

use crate::diff::Report;
use crate::diff::rollout::{WordedStep, operator_action};

impl Report<'_> {
    /// Notes the files that differ where they bear on a cluster.
    pub fn account_for(&mut self, files: Vec<ChangedFile>) {
        self.changed_files = Some(files.iter().map(|file| file.path.clone()).collect());
        let emptied = files.into_iter().filter(|file| file.is_in_after && self.has_lost_its_configuration(&file.path));
        let reason = "it held a configuration of Patroni before the change, but patrolint finds none in it now";
        let gaps = Vec::from_iter(emptied.map(|file| Unknown::new(file.path, UnknownKind::NotChecked, reason)));
        self.rollout.gaps.extend(gaps);
        let changed = self.changed_files.iter().flatten();
        let uncompared = self.cluster.nodes.iter().filter(|node| node.is_unevaluated && !node.is_only_variables());
        let uncompared = BTreeSet::from_iter(uncompared.map(|node| &node.file));
        let reason = "too much of its configuration is unknown; compare the rendered files";
        let gaps = changed
            .filter(|file| uncompared.contains(file))
            .map(|file| Unknown::new(file, UnknownKind::NotChecked, reason));
        self.rollout.gaps.extend(gaps);
    }

    /// Whether a file no longer yields any configuration, and one of its nodes has not moved to another file.
    fn has_lost_its_configuration(&self, path: &str) -> bool {
        let after = &self.after;
        let newer = || (0..after.snapshot.configurations.len()).filter(|index| after.is_newer[*index]);
        let is_of_file = |index: usize| {
            let name = &after.snapshot.sources.get(after.snapshot.configurations[index].source).name;
            name.strip_suffix(path).is_some_and(|folder| folder.is_empty() || folder.ends_with('/'))
        };
        let mut own =
            self.before.configurations.iter().enumerate().filter(|(_, it)| self.before.file_of(it.source) == path);
        own.any(|(old, _)| newer().all(|index| after.replaces[index] != Some(old))) && !newer().any(is_of_file)
    }

    /// What both sides leave open.
    pub fn coverage(&self) -> Coverage {
        let mut coverage = Coverage::of(&self.after.snapshot, &[Premise::NoIncident]).without(Withdrawal::NamedKeys);
        coverage.add_gaps(Coverage::of(self.before, &[Premise::NoIncident]).gaps().iter().cloned().chain(self.gaps()));
        if self.has_same_files() {
            coverage.withdraw(Withdrawal::SameFiles);
        }
        coverage.add_releases(self.cluster.nodes.iter().map(|node| node.version));
        coverage
    }

    /// Whether no file differs that could reach a service. Then it does not matter what patrolint cannot evaluate.
    pub fn has_same_files(&self) -> bool {
        self.changed_files.as_ref().is_some_and(Vec::is_empty)
            && self.state_changes.is_empty()
            && self.cluster.nodes.iter().all(|node| node.changes.is_empty())
    }

    /// Whether the change has nothing to do with the clusters, so that one line says all.
    pub fn is_unrelated(&self) -> bool {
        self.has_same_files() && self.findings.appeared.is_empty() && self.findings.vanished.is_empty()
    }

    /// The changed files in which no reported change is written.
    pub(super) fn other_files(&self) -> Vec<&str> {
        let mut explained = BTreeSet::from_iter(self.state_changes.iter().map(|change| change.place.as_str()));
        // A hidden value explains nothing.
        let edits = self.state_changes.iter().zip(&self.edits).filter(|(it, _)| it.after.as_deref() != Some(MASK));
        explained.extend(edits.filter_map(|(_, edit)| Some(edit.as_ref()?.file.as_str())));
        for (side, other) in [(self.before, &self.after.snapshot), (&self.after.snapshot, self.before)] {
            let moved = side.pins.iter().filter(|pin| other.pins.iter().all(|it| it.version != pin.version));
            explained.extend(moved.map(|pin| side.checkout.relative(&pin.file)));
        }
        let mut edited = BTreeSet::new();
        for change in self.cluster.nodes.iter().flat_map(|node| &node.changes) {
            edited.extend(self.edit(change).map(|edit| edit.file));
            for (origin, snapshot) in [(&change.from, self.before), (&change.to, &self.after.snapshot)] {
                if let Some(Origin::Written { span, .. }) = origin {
                    let origins = snapshot.sources.get(span.source).origins_of(&(span.start..span.end));
                    let files =
                        origins.into_iter().map(|(file, _)| file).chain([span.editable(&snapshot.sources).source]);
                    // The key of a setting that comes or goes stands in the template.
                    let template = (change.before.is_none() || change.after.is_none()).then_some(span.source);
                    explained.extend(files.chain(template).map(|file| snapshot.file_of(file)));
                }
            }
        }
        self.changed_files
            .iter()
            .flatten()
            .map(String::as_str)
            .filter(|file| !explained.contains(file) && !edited.contains(*file))
            .collect()
    }

    /// Whether the nodes belong to several clusters.
    pub(super) fn has_several_clusters(&self) -> bool {
        self.after.is_checkout && self.cluster.nodes.windows(2).any(|pair| pair[0].cluster != pair[1].cluster)
    }

    /// What a deployment has to do for each cluster, beyond installing the files.
    pub(super) fn deployment_steps(&self) -> Vec<WordedStep> {
        let mut clusters: BTreeMap<&ClusterName, Vec<&NodeChanges>> = BTreeMap::new();
        self.cluster.nodes.iter().for_each(|node| clusters.entry(&node.cluster).or_default().push(node));
        let mut steps = Vec::from_iter(clusters.into_iter().flat_map(|(name, nodes)| steps_of_cluster(name, &nodes)));
        if !steps.is_empty() {
            steps.insert(
                0,
                ("Deploy the change. Skip each later step that your deployment carries out itself.".to_owned(), None),
            );
        }
        steps
    }
}

fn steps_of_cluster(cluster: &ClusterName, nodes: &[&NodeChanges]) -> Vec<WordedStep> {
    let with = |is_meant: &dyn Fn(&Change) -> bool| {
        let meant = nodes.iter().filter(|node| node.changes.iter().any(is_meant));
        Vec::from_iter(BTreeSet::from_iter(meant.map(|node| node.name.clone())))
    };
    let is_dynamic = !with(&|change| change.place == Place::Dynamic && change.effect < Effect::Bootstrap).is_empty();
    let of_postgresql = with(&|change| matches!(change.effect, Effect::RestartPostgresql(_)));
    if cluster.has_operator {
        let unknown = (!of_postgresql.is_empty()).then_some("Check that it also restarts PostgreSQL.");
        let action = operator_action(nodes.iter().copied()).or(unknown).map(|text| format!(" {text}"));
        let wait =
            format!("Wait until the operator has applied the settings of {cluster}.{}", action.unwrap_or_default());
        let kept = Vec::from_iter(BTreeSet::from_iter(nodes.iter().flat_map(|node| node.kept_by_operator())));
        let removal = (!kept.is_empty()).then(|| {
            format!(
                "Remove {} with patronictl edit-config, because the operator leaves old values in the DCS.",
                listed(&kept)
            )
        });
        return is_dynamic.then_some(wait).into_iter().chain(removal).map(|text| (text, None)).collect();
    }
    let scope = cluster.scope.as_deref().map(quoted);
    let plan = |task: &str| {
        Some(format!(
            "patrolint plan {task} --online{}",
            scope.as_ref().map(|it| format!(" --scope {it}")).unwrap_or_default()
        ))
    };
    // A command without names is for all members.
    let has_names = nodes.iter().all(|node| node.is_name_known);
    let named = |nodes: &[String], lead: &str| -> String {
        nodes
            .iter()
            .filter(|name| has_names && *name != EVERY_NODE)
            .map(|name| format!("{lead}{}", quoted(name)))
            .collect()
    };
    let mut steps =
        Vec::from_iter(is_dynamic.then(|| (format!("Write the dynamic configuration of {cluster} to the DCS."), None)));
    let reloading = with(&Change::needs_reload);
    if !reloading.is_empty() {
        let command = scope.as_ref().map(|scope| format!("patronictl reload {scope}{}", named(&reloading, " ")));
        steps.push((format!("Reload Patroni on {} of {cluster}.", listed(&reloading)), command));
    }
    let of_patroni = with(&|change| change.effect == Effect::RestartPatroni);
    if !of_patroni.is_empty() {
        let nodes = listed(&of_patroni);
        let text = format!(
            "Restart Patroni on {nodes} of {cluster}. Follow this plan, but start Patroni again instead of each reboot."
        );
        steps.push((text, plan(&format!("reboot{}", named(&of_patroni, " --node ")))));
    }
    if !of_postgresql.is_empty() {
        steps.push((
            format!("When the restart is pending, restart PostgreSQL in {cluster} by the steps of this plan."),
            plan("restart"),
        ));
    }
    steps
}
