//! What the verdict of `quorum` rests on.

use patrolint_answer::coverage::unknowns;
use patrolint_answer::document::Document;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::phrase::counted;
use patrolint_answer::prediction::words::seen;
use patrolint_answer::prediction::{losses, simulation};
use patrolint_answer::quorum::words;
use patrolint_decision::losses::Limit;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::margins::Property;
use patrolint_decision::quorum::outlook::SyncPair;
use patrolint_decision::quorum::overlap::Overlap;
use patrolint_decision::quorum::situation::{Mode, Situation};
use patrolint_evidence::world::ConfigKey;

use crate::quorum::failures;
use crate::quorum::names::named;

/// More voters than this are counted instead of named.
const MAXIMUM_LISTED: usize = 8;

/// Adds the settings, the proof and the sources.
pub(crate) fn add(report: &QuorumReport<'_>, out: &mut Document<'_>) {
    let situation = &report.situation;
    out.gap();
    out.field("Settings", settings(situation));
    out.fields("Worst failure", &worst_failures(report));
    // The simulation lets the cluster settle first, so it can survive a failure that would be an outage at present.
    let is_fragile = report.tolerance().is_some_and(|it| it.writes < Some(1));
    if let Some(succession) = report.succession.as_ref().filter(|it| it.survived == 0 || !is_fragile) {
        out.field("One by one", format!("In the simulation, {}.", simulation::succession(succession)));
    }
    let intersection = match &report.overlap {
        Overlap::NotAsked(why) => words::lawless(*why).to_owned(),
        Overlap::Holds(law) => format!("Quorum intersection holds. {}", words::law(law)),
        Overlap::Broken { acknowledging, electing } => words::broken_intersection(situation, acknowledging, electing),
    };
    out.field("Quorum", intersection);
    out.fields("Commits", &commits(report));
    out.fields("Leader race", leader_race(report).as_slice());
    out.fields("Next changes", &next_changes(report));
    out.fields("Downtime", &downtime(report));
    out.fields("DCS", &[words::dcs_servers(&situation.world.dcs_servers), dcs_outage(situation)]);
    out.field("Evidence", format!("{}.", seen(&report.seen).join("; ")));
}

/// What was taken for granted. The routine assumptions are for `--verbose`.
pub(crate) fn assumptions(report: &QuorumReport<'_>, detail: Detail) -> Vec<String> {
    let mut texts = unknowns::assumptions(&report.assumptions, detail);
    if detail == Detail::Full {
        texts.extend(report.supposed.iter().map(|it| words::supposition(it, report)));
    }
    texts
}

fn settings(situation: &Situation<'_>) -> String {
    let leader = situation.leader.map_or_else(|| "No leader".to_owned(), |leader| format!("Leader {leader}"));
    let mode = match situation.mode {
        Mode::Asynchronous if situation.config.standby_cluster => "a standby cluster".to_owned(),
        Mode::Asynchronous => "synchronous_mode off".to_owned(),
        mode => {
            let strict = if situation.config.synchronous_mode_strict { " strict" } else { "" };
            let count = situation.config.synchronous_node_count;
            format!("synchronous_mode {}{strict}, synchronous_node_count {count}", mode.name())
        }
    };
    let assumed: Vec<&str> = situation.world.with_assumed_version().collect();
    let is_assumed = situation.leader.map_or(assumed.len() == situation.world.nodes.len(), |it| assumed.contains(&it));
    format!("{leader}, {mode}, Patroni {}{}.", situation.version, if is_assumed { " (assumed)" } else { "" })
}

fn worst_failures(report: &QuorumReport<'_>) -> Vec<String> {
    let Some(margins) = report.margins.as_ref().filter(|it| it.names().len() > 1) else { return Vec::new() };
    let groups = margins.worst_alone();
    // The leader is the obvious one; among the others, too, one may matter more than the rest.
    let is_obvious = groups[0].iter().all(|index| margins.leader() & (1 << index) != 0) && groups.len() > 2;
    let sentence = |group: &[usize]| {
        let names: Vec<String> = group.iter().map(|index| margins.names()[*index].to_owned()).collect();
        let reserve = match margins.smallest_breaking_with(Property::Failover, group[0]) {
            None | Some(0 | 1) => String::new(),
            Some(2) => " One more failure can prevent automatic failover.".to_owned(),
            Some(size) => format!(" Automatic failover then tolerates {}.", counted(size - 2, "more failure")),
        };
        let result = failures::result(report, margins, 1 << group[0], group.len());
        format!("{} ({}).{reserve}", named(&names, " or "), result.text())
    };
    // Failures can be equally bad and still have different results.
    let result = |index: &usize| failures::result(report, margins, 1 << *index, 2).text().to_owned();
    let worst = groups.iter().take(1 + usize::from(is_obvious));
    worst.flat_map(|group| group.chunk_by(|one, other| result(one) == result(other))).map(sentence).collect()
}

/// What commits wait for, and where that is written.
fn commits(report: &QuorumReport<'_>) -> Vec<String> {
    let (situation, commits) = (&report.situation, &report.commits);
    let (config, sync) = (situation.key("config"), situation.key("sync"));
    if situation.mode == Mode::Asynchronous {
        if situation.config.standby_cluster {
            return vec![format!("standby_cluster is set, so clients write to the primary cluster ({config}).")];
        }
        let source = match situation.world.config_key {
            ConfigKey::Absent if report.snapshot.assumes_default_settings() => {
                "No member is a synchronous standby, so synchronous_mode is taken to be off.".to_owned()
            }
            ConfigKey::Absent => format!("The key {config} does not exist, so the defaults apply."),
            _ => format!("synchronous_mode is off ({config})."),
        };
        return vec![source, format!("A failover can lose {}.", losses::limit(Limit::of(situation.config)))];
    }
    if !situation.is_active {
        return vec![format!("Commits wait for no standby until {sync} names a leader.")];
    }
    let setting = match commits.names.len() {
        0..=MAXIMUM_LISTED => words::standby_names(commits, situation.mode),
        count => format!("{} of {count}", commits.needed),
    };
    let count = report.votes_needed.map(|it| format!(" The count is the number of voters minus the quorum of {it}."));
    vec![format!("According to {sync}, synchronous_standby_names is {setting}.{}", count.unwrap_or_default())]
}

fn leader_race(report: &QuorumReport<'_>) -> Option<String> {
    let situation = &report.situation;
    if situation.mode == Mode::Asynchronous || !situation.is_active {
        return None;
    }
    let sync = &situation.cluster.sync;
    let (leader, names) = (sync.leader().unwrap_or_default(), sync.voters().collect::<Vec<_>>());
    let voters = if names.len() <= MAXIMUM_LISTED { standbys(&names) } else { counted(names.len(), "standby") };
    let rule = match report.votes_needed {
        Some(quorum) => format!("A candidate needs {} besides its own. Voters: {voters}", words::votes(quorum)),
        None if names.is_empty() => format!("Only {leader} can be the leader, because /sync names no standby"),
        None if sync.names_its_leader() => {
            format!("Only {leader} can be the leader, because /sync names it as its own standby")
        }
        None => format!("Apart from {leader}, only {voters} can become the leader"),
    };
    Some(format!("{rule} ({}).", situation.key("sync")))
}

/// What the leader is about to write.
fn next_changes(report: &QuorumReport<'_>) -> Vec<String> {
    let (outlook, mode) = (&report.outlook, report.situation.mode);
    let Some(now) = &outlook.now else { return Vec::new() };
    if outlook.writes.is_empty() && outlook.stuck.is_none() {
        return vec!["None. The leader will leave /sync as it is.".to_owned()];
    }
    let writes = outlook.writes.iter().map(|write| {
        let weaker = write.weaker.map(|it| format!(" {}", words::weaker(it))).unwrap_or_default();
        format!("In HA loop {}, {}.{weaker}", write.in_loop, words::written(&write.what))
    });
    let end = outlook.steady().map(|pair| format!("In the end, {}.", pair_text(pair, mode)));
    let stuck = outlook.stuck.as_ref().map(words::stuck);
    [format!("At present, {}.", pair_text(now, mode))].into_iter().chain(writes).chain(end).chain(stuck).collect()
}

fn pair_text(pair: &SyncPair, mode: Mode) -> String {
    let (names, voters) = (standbys(&pair.names.sorted()), standbys(&pair.voters.sorted()));
    if mode != Mode::Quorum {
        return format!("commits wait for {names}, and /sync names {voters}");
    }
    let any = if pair.names.is_empty() { String::new() } else { format!("any {} of ", pair.needed) };
    format!("commits wait for {any}{names}, and /sync names {voters} with quorum {}", pair.quorum)
}

fn standbys(names: &[&str]) -> String {
    if names.is_empty() { "no standby".to_owned() } else { names.join(", ") }
}

fn downtime(report: &QuorumReport<'_>) -> Vec<String> {
    let (config, commits) = (report.situation.config, &report.commits);
    if config.standby_cluster {
        return Vec::new();
    }
    let (loop_wait, ttl) = (config.loop_wait_seconds, config.ttl_seconds);
    let total = ttl + loop_wait;
    let mut texts = vec![if config.paused {
        "If the leader fails, writes stop until you resume the cluster or fail over manually.".to_owned()
    } else {
        format!(
            "A failover stops writes for up to {total} s (ttl {ttl} + loop_wait {loop_wait}), plus the time to promote."
        )
    }];
    if commits.needed != 0 {
        let fail = match commits.names.len() as i128 - commits.needed {
            _ if commits.names.is_empty() => "a synchronous standby fails".to_owned(),
            ..=0 => format!("{} fails", named(&commits.names, " or ")),
            reserve => format!("{} of {} fail", reserve + 1, named(&commits.names, ", ")),
        };
        texts.push(format!(
            "If {fail}, commits block for up to {loop_wait} s (loop_wait), or for up to {total} s if the host stops responding."
        ));
        let alone = if config.synchronous_mode_strict {
            "commits block until one is back (synchronous_mode_strict is on)"
        } else {
            "the leader commits alone (synchronous_mode_strict is off)"
        };
        texts.push(format!("If no standby is left, {alone}."));
    }
    texts
}

fn dcs_outage(situation: &Situation<'_>) -> String {
    let leader = match (situation.config.failsafe_mode, &situation.cluster.failsafe) {
        (false, _) => "steps down, because failsafe_mode is off".to_owned(),
        (true, Some(listed)) if !listed.is_empty() => {
            let names: Vec<&str> = listed.iter().map(|(name, _)| name.as_str()).collect();
            let key = situation.key("failsafe");
            format!("keeps running as long as it reaches all of {} (failsafe_mode, {key})", names.join(", "))
        }
        (true, _) => "steps down despite failsafe_mode, because /failsafe lists no member".to_owned(),
    };
    format!("If the DCS loses its majority, no member can be promoted. The leader {leader}.")
}
