//! Words for what an operator does around a step: draining clients before it, and the checks after it.

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::phrase::listed;
use patrolint_model::pod_owner::Operator;
use patrolint_model::time::human_duration;

use crate::maintenance::procedure_words;
use crate::plan::action::{Action, PREPARED, Verb};
use crate::plan::step::{Step, Writes};
use crate::plan::words;
use crate::script::deployment::Deployment;

/// What to do, as an imperative. In Kubernetes a pod is deleted instead of stopped.
pub(crate) fn title(action: &Action, deployment: &Deployment) -> String {
    if let Some(operator) = deployment.operator.filter(|operator| action.is_undone_by(*operator)) {
        return in_resource(action, operator);
    }
    let Action { verb, subject, value } = action;
    match verb {
        _ if deployment.kubernetes.is_none() => words::action_in_unit(action, &deployment.unit(&action.subject)),
        Verb::Stop => format!("Delete the pod {subject} (cordon its node first if the pod must move)"),
        Verb::Start | Verb::Reboot => format!("Wait until the pod {subject} is running again"),
        Verb::UpgradePatroni | Verb::UpgradePostgres => {
            format!(
                "Wait until the pod {subject} is running again (set an image with {value} in its template before step 1)"
            )
        }
        Verb::Retire => format!("Lower the number of replicas in the resource that owns the pod {subject}"),
        Verb::Add => "Raise the number of replicas in the resource that owns the pods".to_owned(),
        Verb::NoSync | Verb::NoFailover => format!(
            "Set the tag {}: {value} in Patroni's configuration in the pod {subject}, then run patronictl reload",
            verb.name()
        ),
        _ => words::action(action),
    }
}

/// A change of the dynamic configuration as a change of the operator's resource.
fn in_resource(Action { verb, subject, value }: &Action, operator: Operator) -> String {
    let facts = operator.facts();
    let resource = format!("the {} resource", facts.kind);
    let field =
        |name: &str| facts.field(name).map_or_else(|| name.to_owned(), |path| format!("spec.{}", path.join(".")));
    let set = |name: &str, value: &str| format!("Set {} to {value} in {resource}", field(name));
    match (verb, value.as_str()) {
        (Verb::Pause, _) => set("pause", "true"),
        (Verb::Resume, _) => {
            format!("Remove {} from {resource}, or run patronictl resume if it is not there", field("pause"))
        }
        (Verb::PromoteCluster, _) => format!("Set spec.standby.enabled to false in {resource}"),
        (Verb::DemoteCluster, _) => format!("Enable spec.standby with host {subject} and port {value} in {resource}"),
        (_, "on") => set(subject, "true"),
        (_, "off") => set(subject, "false"),
        _ => set(subject, value),
    }
}

/// How to take the clients off the member before the step, or what else a person prepares.
pub(crate) fn drain(step: &Step, deployment: &Deployment) -> Option<String> {
    let subject = &step.action.subject;
    match step.action.verb {
        Verb::Stop if step.action.is_of_whole_cluster() => (step.stopped_members().count() == 1)
            .then(|| "Stop the applications first, so that the replicas have their last commits.".to_owned()),
        _ if step.stops_primary() => Some(format!("Stop batch jobs, because {subject} will abort open transactions.")),
        Verb::Stop if deployment.read_servers.iter().any(|server| server.member == *subject) => None,
        Verb::Stop | Verb::Reinit | Verb::Restart | Verb::RestartFirst if deployment.kubernetes.is_none() => {
            Some(format!(
                "If clients read from {subject}, set its noloadbalance tag and reload Patroni. Remove the tag when {subject} is back."
            ))
        }
        _ => procedure_words::preparation(step),
    }
}

/// What has to be in place before a new member starts, because it can then be promoted.
pub(crate) fn before_joining(action: &Action, deployment: &Deployment) -> Vec<String> {
    let Deployment { proxy_files, companions, .. } = deployment;
    let (member, files) = (&action.subject, listed(&Vec::from_iter(proxy_files.iter().cloned())));
    let is_prepared_here = action.verb == Verb::Prepare || (action.verb == Verb::Add && action.value != PREPARED);
    if !is_prepared_here || deployment.kubernetes.is_some() {
        return Vec::new();
    }
    let tasks = [
        (action.verb == Verb::Prepare).then(|| {
            format!("Install the same PostgreSQL and Patroni, and copy a member's configuration. Give it name: {member}, its own addresses and an empty data directory.")
        }),
        (!companions.is_empty()).then(|| format!("Set up {} on {member} as on the other members.", listed(companions))),
        deployment.has_repository_host.then(|| format!("Add {member} to the stanza on the repository's host, and exchange the keys of ssh or TLS.")),
        Some(if proxy_files.is_empty() {
            format!("Add {member} to every proxy, and to the clients' lists of hosts.")
        } else {
            format!("Add a server for {member} to each backend in {files}, and reload HAProxy.")
        }),
        Some(format!("If any of this has to wait, give {member} the tag nofailover until it is done.")),
    ];
    tasks.into_iter().flatten().collect()
}

/// What has to change around Patroni after a member has come or gone.
pub(crate) fn surroundings(step: &Step, deployment: &Deployment) -> Vec<String> {
    let Deployment { proxy_files, companions, .. } = deployment;
    let (member, files) = (&step.action.subject, listed(&Vec::from_iter(proxy_files.iter().cloned())));
    let tasks = match step.action.verb {
        Verb::Add if step.action.value != PREPARED => {
            vec![deployment.way_in.is_of_site.then(|| format!("Run patrolint init again, so that it knows {member}."))]
        }
        Verb::Retire => vec![
            (!proxy_files.is_empty()).then(|| format!("Remove the servers of {member} from {files}, and reload HAProxy.")),
            (!companions.is_empty()).then(|| format!("Stop using {} on {member}.", listed(companions))),
            deployment.has_repository_host.then(|| format!("Remove {member} from the stanza on the repository's host.")),
            step.hosts_dcs.then(|| format!("{member} also runs a DCS server. Before its host goes, add another one, and then remove this one, as with etcdctl member remove.")),
        ],
        _ => return Vec::new(),
    };
    tasks.into_iter().flatten().collect()
}

/// What only the candidate itself can show: a standby never runs its `archive_command`.
pub(crate) fn archive_trial(step: &Step, deployment: &Deployment) -> Option<String> {
    let Action { verb, value, .. } = &step.action;
    let candidate = if value.is_empty() { "each candidate" } else { value };
    let is_tried = deployment.repository_users.contains(value);
    (*verb == Verb::Switchover && deployment.archives == Some(true) && !is_tried).then(|| {
        format!(
            "Archiving fails if the new leader cannot reach the archive. Test that on {candidate} first, for example with pgbackrest info."
        )
    })
}

/// Which measured times are part of the step's downtime.
pub(crate) fn measured(step: &Step, deployment: &Deployment) -> Option<String> {
    let pooler =
        step.pooler_retry_seconds.map(|seconds| format!("{} until PgBouncer tries again", human_duration(seconds)));
    let candidate = match step.action.verb {
        Verb::Switchover => &step.action.value,
        Verb::Failover => &step.action.subject,
        _ => return pooler.map(|pooler| format!("including {pooler}")),
    };
    let replays = deployment.replay_seconds.iter().filter(|(name, _)| candidate.is_empty() || *name == candidate);
    let replay = replays.max_by(|one, two| one.1.total_cmp(two.1)).map(|(name, seconds)| {
        format!("about {} for {name} to replay its backlog at the measured rate", human_duration(*seconds))
    });
    let proxy =
        deployment.proxy_delay_seconds.map(|seconds| format!("{} for HAProxy to notice", human_duration(seconds)));
    let parts: Vec<String> = replay.into_iter().chain(proxy).chain(pooler).collect();
    (!parts.is_empty()).then(|| format!("including {}", listed(&parts)))
}

/// What to look at after a change of the leader, beyond what `status` shows. Checks that are not known to apply are for `--verbose`.
pub(crate) fn checks_afterwards(step: &Step, deployment: &Deployment, detail: Detail) -> Vec<String> {
    if let Some(check) = procedure_words::check_afterwards(&step.action) {
        return vec![check];
    }
    if step.action.verb == Verb::UpgradePostgres {
        return vec![
            "After the last member, run ALTER EXTENSION … UPDATE for each extension that \\dx shows as outdated."
                .to_owned(),
        ];
    }
    if !matches!(step.action.verb, Verb::Switchover | Verb::Failover) || step.writes == Writes::Elsewhere {
        return Vec::new();
    }
    let archive = "last_archived_time in pg_stat_archiver is later than the promotion";
    let archive = match deployment.archives {
        Some(false) => None,
        None if detail != Detail::Full => None,
        Some(true) => Some(format!("Check that {archive}.")),
        None => Some(format!("If you archive WAL, check that {archive}.")),
    };
    let subscribers = match deployment.logical_slots.as_deref() {
        Some([]) => None,
        None if detail != Detail::Full => None,
        Some(slots) => Some(format!("Check that pg_replication_slots shows {} as active.", listed(slots))),
        None => {
            Some("If you have subscribers, check that pg_replication_slots shows their slots as active.".to_owned())
        }
    };
    // The planner's statistics are replicated, but the counters by which autovacuum chooses tables are not.
    let analyze =
        "Run vacuumdb --all --analyze-only, because autovacuum's counters restart at zero. Expect cold caches.";
    archive.into_iter().chain(subscribers).chain((detail == Detail::Full).then(|| analyze.to_owned())).collect()
}
