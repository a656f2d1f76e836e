//! Words for why a plan is a no-go, and for what to do about it.

use patrolint_answer::phrase::{listed, size};
use patrolint_answer::prediction::simulation::exposure;

use crate::plan::Progress;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::goal::Goal;
use crate::plan::step::{FindingHarm, Mishap, Obstacle};
use crate::plan::words::action;

/// Why a plan is a no-go.
#[derive(Debug)]
pub(crate) struct Objection {
    /// The clause that follows "because" in the headline.
    pub cause: String,
    /// The sentences that explain it.
    pub details: Vec<String>,
    /// What to do if the plan has no steps that remove it.
    pub remedy: String,
}

impl Objection {
    fn new(cause: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { cause: cause.into(), details: Vec::new(), remedy: remedy.into() }
    }

    fn with(mut self, detail: impl Into<String>) -> Self {
        self.details.push(detail.into());
        self
    }
}

/// Why there is no safe plan. For a missing version, the cause names the fact and the remedy says how to find it.
pub(crate) fn obstacle(obstacle: &Obstacle, goal: &Goal) -> Objection {
    match obstacle {
        Obstacle::FailingDcs => {
            Objection::new("a DCS server is down or has an alarm", "Repair the DCS, then plan again.")
        }
        Obstacle::EmptyDcs => Objection::new("the DCS is empty", "Let Patroni write its keys again, then plan again."),
        Obstacle::ScheduledRestart(member) => Objection::new(
            format!("a restart of {member} is scheduled"),
            "Wait for the restart or cancel it with patronictl flush, then plan again.",
        )
        .with("The restart could begin in the middle of your work."),
        Obstacle::PendingRequest => Objection::new(
            "a switchover or failover is already pending",
            "Wait for the request or cancel it with patronictl flush, then plan again.",
        )
        .with("The pending request could change the leader in the middle of your work."),
        Obstacle::Paused => Objection::new(
            "the cluster is paused",
            "Resume the cluster first. Run patrolint plan resume on the same input for the steps.",
        )
        .with("While paused, Patroni does not stop or start PostgreSQL, and there is no automatic failover."),
        Obstacle::UntriedParameters(member) => Objection::new(
            "a restart is pending on every member",
            format!("Restart PostgreSQL on {member} to test the new parameters, then plan again."),
        )
        .with("A switchover would restart the leader with parameters that no member has started with yet."),
        Obstacle::StandbyLeftOut(member) => Objection::new(
            format!("{member} must be restarted before the primary"),
            format!("Plan again, and include {member} in the restart."),
        )
        .with("A parameter was raised that must not be lower on a standby than on the primary."),
        Obstacle::Finding { harm, code, message } => {
            Objection::new(finding_harm(harm), "Fix each blocker, then plan again.")
                .with(format!("{message} ({code})."))
        }
        Obstacle::Fails { action, mishap } => failure(action, mishap),
        Obstacle::Trouble => Objection::new(
            "there is no healthy leader that accepts writes",
            "Recover the cluster first. Run patrolint plan recover on the same input for the steps.",
        ),
        Obstacle::OnlyStandby(name) => Objection::new(
            format!("all commits would block until {name} has copied the data"),
            "Let another standby confirm commits, or turn synchronous_mode_strict off for that time. Then plan again.",
        ),
        Obstacle::ReplayPaused(name) => Objection::new(
            format!("WAL replay is paused on {name}"),
            format!("Run SELECT pg_wal_replay_resume() on {name}, then plan again."),
        )
        .with(format!("{name} would not follow a new primary.")),
        Obstacle::Lags { member: name, bytes } => Objection::new(
            format!("{name} is {} behind", size(*bytes as f64)),
            format!("Wait until patronictl list shows no lag for {name}, then plan again."),
        )
        .with(format!("The primary cannot finish its shutdown until {name} has caught up.")),
        Obstacle::SharedHost { rebooted, other } => Objection::new(
            format!("{other} would go down too"),
            format!("Stop {other} first, then plan again. If {other} is the leader, switch over before you stop it."),
        )
        .with(format!("{other} has the same host address as {rebooted}.")),
        Obstacle::UnusableName(name) => Objection::new(
            format!("the name \"{name:.80}\" is already taken or is not safe in a command"),
            "Use a unique member name that begins with a letter and contains only letters, digits, dots and hyphens.",
        ),
        Obstacle::NoQuorumMode(name) => Objection::new(
            format!("Patroni on {name} is too old for quorum mode"),
            "Upgrade to Patroni 4 first. patrolint plan upgrade lists the steps.",
        ),
        Obstacle::OtherMajor => Objection::new(
            "that is a different major version",
            "Plan the upgrade again on the cluster as it is now.",
        )
        .with("Streaming replication does not work between major versions."),
        Obstacle::NoCandidate(leader) if goal.members() == std::slice::from_ref(leader) && goal.is_switchover() => {
            Objection::new(format!("the leader {leader} is the only member of that site"), "Name another site.")
        }
        Obstacle::NoCandidate(leader) => Objection::new(
            if goal.is_switchover() && !goal.members().is_empty() {
                // The other replicas were not tried.
                format!("{} cannot replace {leader} as the leader", listed(goal.members()))
            } else {
                format!("no replica can replace {leader} as the leader")
            },
            "Run patrolint predict switchover on the same input to see what rules out each replica.",
        ),
        Obstacle::NoWayOut => Objection::new(
            "no known step leads to a leader that accepts writes",
            "Run patrolint predict crash on the same input to see why each member cannot be promoted.",
        ),
        Obstacle::Kubernetes => Objection::new(
            "it runs in Kubernetes, and this plan is for hosts",
            "Make the change in the operator's resource, the chart or the Secret, as their documentation describes.",
        )
        .with("Kubernetes starts a stopped pod again, and replaces a file that was changed in a pod."),
        Obstacle::Citus => Objection::new(
            "the other Citus groups depend on it",
            "Change all groups together. patrolint plans only one group at a time.",
        )
        .with("The groups of a Citus cluster find each other in one DCS, and log in to each other as the superuser."),
        Obstacle::ReadOnlyRoles => Objection::new(
            "it is a standby cluster, whose roles are read-only",
            "Plan the change on the source cluster, and treat the members of this cluster as further replicas.",
        ),
        Obstacle::StandbyLeader => Objection::new(
            "it is a standby cluster",
            "Save the output of patronictl show-config, and stop the cluster with patrolint plan stop. Change every member, and start the former leader first.",
        )
        .with("While paused, only a primary takes the leader key, so the new DCS would get no leader and no configuration."),
        Obstacle::Absent(member) => Objection::new(
            format!("{member} is down, lags or is not streaming"),
            format!("Repair {member}, or remove it permanently, then plan again."),
        )
        .with(format!("{member} would miss the change, and come back with the old settings.")),
        Obstacle::LatePassword(member) => Objection::new(
            format!("{member} is behind in replay"),
            format!("Let {member} catch up, then plan again."),
        )
        .with(format!("A password is replicated like other data, so {member} would keep the old one.")),
        Obstacle::KillMode(member) => Objection::new(
            format!("systemd would stop PostgreSQL on {member} together with Patroni"),
            "Set KillMode=process in the unit and run systemctl daemon-reload, then plan again.",
        )
        .with("The plan restarts Patroni while the cluster is paused, so nothing would start PostgreSQL again."),
        Obstacle::NoRewindRole => Objection::new(
            "its configuration has no rewind role",
            "Patroni uses the superuser instead. Run patrolint plan change-password superuser for the steps.",
        ),
        Obstacle::UnknownLeader => Objection::new(
            "it is not known which member was the last leader",
            "Run pg_controldata on each member. The last primary has the latest checkpoint, and a state without the word \"recovery\". Name it with --leader, and the other members with --node.",
        )
        .with("A replica that starts first can be promoted without the last commits."),
        Obstacle::OtherLeader(member) => Objection::new(
            format!("the DCS shows {member} as the last leader"),
            format!("Plan again with --leader {member}. If {member} is lost or was renamed, start the member with the latest checkpoint in pg_controldata yourself, then run patrolint plan recover --lost {member}."),
        )
        .with(format!("If {member} was promoted while the member that you named was down, that member may have commits that {member} lacks. Back up its data directory before you start it.")),
        Obstacle::UnknownRelease(members) => Objection::new(
            format!("the Patroni version of {}", members.join(", ")),
            "look up the version with patronictl version, and pass it with --patroni-version",
        ),
        Obstacle::BreakingChange { cause, remedy } => Objection::new(*cause, format!("{remedy} Then plan again.")),
        Obstacle::UnknownPostgres => Objection::new(
            "the version of PostgreSQL that the cluster runs",
            "look up the version with patronictl version, and pass it with --postgres-version",
        ),
        Obstacle::UnsupportedPostgres(running) => Objection::new(
            format!("that version does not support PostgreSQL {running}, which the cluster runs"),
            format!("Choose a version of Patroni that supports PostgreSQL {running}, then plan again."),
        ),
        Obstacle::SameMajor(running) => Objection::new(
            format!("the cluster already runs PostgreSQL {running}"),
            format!("For a minor upgrade, name the release as --to {running}.N, without --mode, --bin-dir and --lost. For a major upgrade, name a later version, such as --to {}.", running + 1),
        ),
        Obstacle::NoNewerMajor(running) => Objection::new(
            format!("the cluster runs PostgreSQL {running}, and pg_upgrade goes only to a later major version"),
            format!("Name a later one, such as --to {}.", running + 1),
        ),
        Obstacle::FollowsSource => Objection::new(
            "it is a standby cluster, whose data come from its source",
            "Plan this on the source cluster. Afterwards remove this cluster's keys and data, and let it copy the source again.",
        ),
        Obstacle::DcsInMembers => Objection::new(
            "its DCS is Raft or Exhibitor, which patrolint cannot read while all members are stopped",
            "Follow Patroni's documentation instead.",
        ),
        Obstacle::Blockers(1) => Objection::new("there is a blocker", "Fix it, then plan again."),
        Obstacle::Blockers(count) => Objection::new(format!("there are {count} blockers"), "Fix each blocker, then plan again."),
        Obstacle::NewerMajor(running) => Objection::new(
            format!("that is a downgrade from the major version {running}"),
            format!("Name a minor version of PostgreSQL {running}, or move the data with pg_dump or logical replication, which patrolint does not plan."),
        )
        .with("Streaming replication does not work between major versions, and pg_upgrade cannot go back to an older one."),
    }
}

/// That the cluster has left a saved plan.
pub(crate) fn deviation(Progress { total, done, differences, .. }: &Progress) -> Objection {
    let place = if *done == 0 { "before step 1".to_owned() } else { format!("after step {done}") };
    let objection = Objection::new(
        "the cluster is not in a state that the plan expects",
        "If a step is still running, wait for it and check again. Otherwise correct the difference, or make a new plan.",
    );
    let differences: Vec<String> = differences.iter().map(|(condition, found)| mismatch(condition, found)).collect();
    objection.with(format!("The closest match is the state {place} of {total}, but {}.", differences.join(", and ")))
}

/// What a finding means for a plan, as a clause.
fn finding_harm(harm: &FindingHarm) -> String {
    match harm {
        FindingHarm::BadLeader(member) => format!("{member} would not work as the leader"),
        FindingHarm::NoRestart(member) => format!("{member} would not come back from a restart"),
        FindingHarm::CommitsBlock(member) => format!("commits would block while {member} is stopped"),
        FindingHarm::ShutdownHangs(member) => format!("the shutdown of {member} would hang"),
        FindingHarm::NoCopy(member) => format!("the base backup for {member} would fail"),
        FindingHarm::RestartsPatroni => "systemd would restart Patroni too".to_owned(),
        FindingHarm::Broken => "the cluster already has a failure".to_owned(),
    }
}

fn failure(failing: &Action, mishap: &Mishap) -> Objection {
    const CHECK: &str = "Run patrolint check on the same input, fix what it reports, then plan again.";
    let step = format!("The step \"{}\"", action(failing));
    match mishap {
        Mishap::Refused(_) if failing.verb == Verb::Reinit => Objection::new(
            "Patroni would refuse",
            format!(
                "Make sure that another member is the leader and that Patroni is running on {}, then plan again.",
                failing.subject
            ),
        )
        .with("Patroni reinitializes only a replica on which it is running, and only while there is a leader."),
        Mishap::RemovesOtherPod(other) => Objection::new(
            format!("Kubernetes would remove {other} instead"),
            format!(
                "To shrink the cluster, plan the removal of {other}. To replace the data of {}, use patrolint plan reinit.",
                failing.subject
            ),
        )
        .with("A deleted pod is created again, and a StatefulSet shrinks by removing the pod with the highest number."),
        Mishap::MayRemoveOtherPod(other) => Objection::new(
            format!("the operator could remove {other} instead"),
            "If any replica may go, lower replicas under spec.instances in the operator's resource.",
        )
        .with("A deleted pod is created again, and the operator chooses which replica of an instance set it removes."),
        Mishap::OperatorResetsMode => Objection::new(
            "Zalando's operator does not support quorum mode",
            "Use synchronous mode instead. Run patrolint plan change-mode on for the steps.",
        )
        .with("The operator sets synchronous_mode from its manifest, which allows only true and false."),
        Mishap::Refused(status) => {
            let status = status.map(|status| format!(" with HTTP {status}")).unwrap_or_default();
            let objection = if matches!(failing.verb, Verb::Switchover | Verb::Failover) {
                let request = failing.verb.name();
                let candidate = failing.candidate().map(|name| format!(" --candidate {name}")).unwrap_or_default();
                Objection::new(
                    format!("Patroni would refuse the {request}"),
                    format!(
                        "Run patrolint predict {request}{candidate} on the same input for the reason and your options."
                    ),
                )
            } else {
                Objection::new("Patroni would refuse a step", CHECK)
            };
            objection.with(format!("{step} would be refused{status}."))
        }
        Mishap::StopsWrites => Objection::new(
            "it would cause an outage",
            "Run patrolint quorum on the same input to see which members and DCS servers the cluster depends on.",
        )
        .with(format!("{step} would stop all writes until someone intervenes.")),
        Mishap::Loses(why) => Objection::new("it could cause data loss", CHECK)
            .with(format!("{step} lost acknowledged commits in the simulation, because {}.", exposure(*why))),
        Mishap::Raises { member, raised } => Objection::new(format!("Patroni on {member} would stop working"), CHECK)
            .with(format!("{step} would make every HA loop on {member} fail with {raised}.")),
        Mishap::Misses { condition, found } => Objection::new("a step would not have the intended result", CHECK)
            .with(format!("{step} would end in a state where {}.", mismatch(condition, found))),
        Mishap::Restless => Objection::new("the cluster would not become stable", CHECK)
            .with(format!("{step} left Patroni making changes until the simulation ended.")),
    }
}

/// A condition that does not hold, as a clause.
fn mismatch(Condition { member, aspect, values }: &Condition, found: &str) -> String {
    let not = if found == "yes" { "" } else { "not " };
    let subject = match aspect {
        Aspect::Writes => return format!("the cluster is {not}accepting writes"),
        Aspect::InSync => return format!("{member} is {not}a synchronous standby"),
        Aspect::StartedAfter => return format!("PostgreSQL on {member} has not been restarted"),
        Aspect::Role => return format!("this is a {found} cluster"),
        Aspect::Leader => "the leader".to_owned(),
        Aspect::Sync => "the list of synchronous standbys".to_owned(),
        Aspect::Mode => "synchronous_mode".to_owned(),
        Aspect::Pause => "pause".to_owned(),
        Aspect::Request => "the switchover request".to_owned(),
        Aspect::Dcs => "the DCS".to_owned(),
        Aspect::State => member.clone(),
        Aspect::Key => format!("the member key of {member}"),
        Aspect::NoSync => format!("the tag nosync on {member}"),
        Aspect::NoFailover => format!("the tag nofailover on {member}"),
        Aspect::PendingRestart => format!("pending_restart on {member}"),
        Aspect::Release => format!("the Patroni version on {member}"),
        Aspect::Postgres => format!("the PostgreSQL version on {member}"),
    };
    format!("{subject} is {found} instead of {}", values.replace(',', " or "))
}
