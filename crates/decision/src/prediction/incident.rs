//! Who leads after an event, and what it costs.

use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviour;
use patrolint_model::version::PatroniVersion;

use crate::failsafe::Failsafe;
use crate::losses::{Commits, Gap, Losses};
use crate::prediction::crash::{after_loss, evaluate_crash, race_of_nodes};
use crate::prediction::demotion::after_demotion;
use crate::prediction::event::{Endurance, Event, outlasts, patience};
use crate::prediction::gate::{Gate, GateReport, GateVerdict, Why};
use crate::prediction::outcome::Evaluation;
use crate::prediction::question::{Question, Via};
use crate::prediction::standpoint::Standpoint;
use crate::quorum::commits::commit_quorum;
use crate::quorum::situation::Situation;
use crate::shutdown::ShutdownOutcome;
use crate::{dcs_loss, losses, motion};

/// Judges who leads after the event; no `nodes`: it befalls the leader.
pub(super) fn evaluate(world: &World, event: Event, nodes: &[String]) -> Evaluation {
    let struck = struck(world, nodes);
    let leader = world.leader().filter(|leader| struck.iter().any(|name| name == leader));
    match (event, leader) {
        _ if world.dead_leader().is_some() && event != Event::HostLoss => evaluate_crash(world, nodes),
        (Event::DcsOutage { seconds }, _) => evaluate_outage(world, seconds),
        (Event::HostLoss | Event::Partition, _) => {
            let mut world = world.clone();
            world.loses_hosts = true;
            evaluate_crash(&world, nodes)
        }
        (Event::Restart, Some(leader)) => stays(leader),
        (Event::PostgresCrash, Some(leader)) if restarts_in_place(world, leader) => stays(leader),
        (Event::Shutdown, Some(leader)) if !world.read_by_leader().config().paused => {
            evaluate_shutdown(world, leader, &struck)
        }
        _ => evaluate_crash(world, nodes),
    }
}

/// While the DCS is down, no request gets to the leader, and nobody takes over.
pub(super) fn without_dcs(world: &World, question: &Question) -> Evaluation {
    let (struck, reading) = (struck(world, question.nodes()), world.read_by_leader());
    let is_lost = |name: &str| struck.iter().any(|lost| lost == name);
    let runs_on = |leader: &&str| {
        !is_lost(leader)
            && reading.cluster().is_ok_and(|it| dcs_loss::leader_runs_on(leader, it, reading.config(), is_lost))
    };
    let gate = match (question, world.leader().filter(runs_on)) {
        (Question::Event { event: Event::DcsOutage { .. }, .. }, _) => return evaluate_outage(world, None),
        (Question::Change { via: Via::Api, .. }, _) => Gate::Api,
        (Question::Change { .. }, _) => Gate::Ctl,
        (_, Some(leader)) => return stays(leader),
        (_, None) => Gate::Race,
    };
    Evaluation::alone(
        GateReport::new(gate, None, world.patronictl_version(), GateVerdict::Refuses, Why::NoDcs),
        Vec::new(),
    )
}

fn struck(world: &World, nodes: &[String]) -> Vec<String> {
    if nodes.is_empty() { motion::primary(world).into_iter().collect() } else { nodes.to_vec() }
}

fn stays(leader: &str) -> Evaluation {
    let why = Why::LeaderStays(leader.to_owned());
    let report = GateReport::new(Gate::Race, None, PatroniVersion::newest(), GateVerdict::NotApplicable, why);
    Evaluation::alone(report, vec![leader.to_owned()])
}

/// Whether Patroni starts the crashed PostgreSQL of the leader again, and keeps the leader key meanwhile.
///
/// Source: patroni/ha.py, `Ha.recover`, `Ha._run_cycle`, 2.0.0 to 4.1.5.
fn restarts_in_place(world: &World, leader: &str) -> bool {
    let config = world.read_by_leader().config();
    let prefers_failover = || {
        let Ok(leader) = Standpoint::of(world, world, leader, world.now) else { return false };
        match leader.shut_down(0).outcome {
            ShutdownOutcome::GivesLockAway => true,
            ShutdownOutcome::HoldsLock | ShutdownOutcome::Raises(_) => false,
            ShutdownOutcome::DoesNotAsk => evaluate_crash(world, &[]).accepted,
        }
    };
    !config.paused && (config.primary_start_timeout_seconds != 0 || !prefers_failover())
}

/// The leader stops PostgreSQL and removes its key; it takes no part in the race.
///
/// Source: patroni/ha.py, `Ha.shutdown`, 2.0.0 to 4.1.5.
fn evaluate_shutdown(world: &World, leader: &str, struck: &[String]) -> Evaluation {
    let (stopped, _) = after_demotion(world);
    let after = after_loss(&stopped, struck);
    let mut report = race_of_nodes(|_| &after, world, struck, world.now, Some(leader));
    let winners = report.winners();
    if winners.is_empty() {
        report.verdict = GateVerdict::Refuses;
    }
    Evaluation::alone(report, winners)
}

/// The leader runs on, or it steps down and leads again once the DCS is back, unless its key has expired.
///
/// Source: patroni/ha.py, `Ha._handle_dcs_error`, `Ha.process_healthy_cluster`, 2.0.0 to 4.1.5.
fn evaluate_outage(world: &World, seconds: Option<i128>) -> Evaluation {
    let Some(leader) = world.leader() else { return evaluate_crash(world, &[]) };
    let newest = PatroniVersion::newest();
    if let Some(endurance) = endurance(world, leader, seconds) {
        let why = Why::RunsOn(leader.to_owned(), endurance);
        let report = GateReport::new(Gate::Leader, Some(leader), newest, GateVerdict::Passes, why);
        return Evaluation::alone(report, vec![leader.to_owned()]);
    }
    let why = Why::StepsDown(leader.to_owned());
    let report = GateReport::new(Gate::Leader, Some(leader), newest, GateVerdict::Refuses, why);
    let mut after = after_loss(world, &[leader.to_owned()]);
    after.suppose_returned(leader, motion::written(world));
    let others = race_of_nodes(|_| &after, &after, &[], world.now, None).winners();
    let others = others.into_iter().filter(|winner| winner != leader);
    Evaluation::alone(report, std::iter::once(leader.to_owned()).chain(others).collect())
}

fn endurance(world: &World, leader: &str, seconds: Option<i128>) -> Option<Endurance> {
    let reading = world.read_by_leader();
    let (config, cluster) = (reading.config(), reading.cluster().ok()?);
    let is_silent = |name: &str| world.nodes.get(name).is_none_or(|node| !node.serves_api);
    let is_outlasted = seconds.is_some_and(|seconds| outlasts(config, seconds).unwrap_or(world.retries_suffice));
    if config.paused {
        Some(Endurance::Paused)
    } else if config.standby_cluster {
        Some(Endurance::StandbyCluster)
    } else if is_outlasted {
        Some(Endurance::Short)
    } else if reading.behaviours().has(Behaviour::FailsafeRace)
        && dcs_loss::leader_runs_on(leader, cluster, config, is_silent)
    {
        Some(Endurance::Failsafe)
    } else {
        None
    }
}

/// What the event costs when `evaluation` comes of it.
pub(super) fn cost(world: &World, event: Event, nodes: &[String], evaluation: &Evaluation) -> Option<Losses> {
    let struck = struck(world, nodes);
    let config = world.read_by_leader().config();
    let (ttl, loop_wait, (least_seconds, most_seconds)) =
        (config.ttl_seconds, config.loop_wait_seconds, patience(config));
    let leader = world.leader().filter(|leader| struck.iter().any(|name| name == leader));
    let loss = || losses::of_crash(world, struck.iter().map(String::as_str));
    let stays = matches!(evaluation.gates.as_slice(), [GateReport { why: Why::LeaderStays(_), .. }]);
    let kept = |writes: Gap| Some(Losses { commits: Commits::Kept, writes });
    match (event, leader) {
        _ if Failsafe::of(world).is_some() => None,
        // Writes are stopped already.
        _ if world.leader().is_none() || world.dead_leader().is_some() => loss(),
        _ if config.standby_cluster => Some(Losses { commits: Commits::Elsewhere, writes: Gap::Elsewhere }),
        (Event::DcsOutage { .. }, _) if evaluation.accepted => kept(Gap::None),
        (Event::DcsOutage { seconds }, _) => kept(Gap::Outage {
            least_seconds,
            most_seconds,
            loop_wait_seconds: loop_wait,
            seconds: seconds.map(|seconds| seconds - least_seconds + loop_wait),
        }),
        (Event::Restart | Event::PostgresCrash, Some(leader)) if stays => kept(Gap::Restart {
            leader: leader.to_owned(),
            // One loop notices the crash, one may do the crash recovery, and one may promote.
            notice_seconds: if event == Event::Restart { 0 } else { 3 * loop_wait },
            start_timeout_seconds: config.primary_start_timeout_seconds,
        }),
        (Event::PostgresCrash, Some(_)) if evaluation.accepted => {
            Some(Losses { writes: Gap::Failover { least_seconds: 0, seconds: 2 * loop_wait }, ..loss()? })
        }
        (Event::Shutdown, Some(_)) if evaluation.accepted => losses::of_change(world, None, &evaluation.winners),
        (Event::PatroniCrash, Some(leader)) => {
            let losses = loss()?;
            let frees_commits = world.read_by_leader().behaviours().has(Behaviour::StartFreesCommits);
            let is_split =
                evaluation.accepted && (frees_commits || is_acknowledged_without(world, &evaluation.winners)?);
            let discarded = || Commits::Discarded { leader: leader.to_owned(), seconds: None };
            let commits = if is_split { discarded() } else { losses.commits };
            Some(Losses { commits, writes: losses.writes.unrouted(leader) })
        }
        (Event::Shutdown, Some(leader)) if config.paused => {
            let losses = loss()?;
            Some(Losses { writes: losses.writes.unrouted(leader), ..losses })
        }
        (Event::Freeze, Some(leader)) if evaluation.accepted && world.leader_version() < dcs_loss::COMPARES_THE_KEY => {
            let losses = loss()?;
            let commits =
                if losses.commits.are_exposed() { losses.commits } else { Commits::Overwritten(leader.to_owned()) };
            Some(Losses { commits, ..losses })
        }
        // It runs on, and clients may still reach it.
        (Event::Partition, Some(_)) if config.paused => kept(Gap::None),
        (Event::Partition, Some(leader)) => {
            let losses = loss()?;
            let is_split = evaluation.accepted && commit_quorum(&Situation::of(world).ok()?).needed == 0;
            let seconds = Some(most_seconds);
            let commits =
                if is_split { Commits::Discarded { leader: leader.to_owned(), seconds } } else { losses.commits };
            Some(Losses { commits, ..losses })
        }
        (Event::PatroniCrash, None) => kept(Gap::None),
        (Event::Restart | Event::Shutdown | Event::PostgresCrash, None) => {
            let losses = loss()?;
            let writes = match losses.writes {
                // Its connection is closed, and before a planned stop the leader no longer waits for it.
                Gap::Standby { seconds } if event == Event::PostgresCrash => Gap::Standby { seconds: seconds - ttl },
                Gap::Standby { .. } => Gap::None,
                writes => writes,
            };
            Some(Losses { writes, ..losses })
        }
        (Event::HostLoss | Event::Freeze | Event::Partition | Event::Shutdown | Event::PostgresCrash, _) => loss(),
        (Event::Restart, Some(_)) => loss(),
    }
}

/// Whether enough standbys are left to acknowledge commits of the old primary once one of `winners` has taken over: the others
/// follow that one only after their next HA loop.
fn is_acknowledged_without(world: &World, winners: &[String]) -> Option<bool> {
    let situation = Situation::of(world).ok()?;
    let quorum = commit_quorum(&situation);
    let others =
        |winner: &String| quorum.names.iter().filter(|name| name.to_lowercase() != winner.to_lowercase()).count();
    Some(quorum.needed == 0 || winners.iter().any(|winner| quorum.needed <= others(winner) as i128))
}
