//! The quorums for people: what may be lost first, then who counts and why, then what to do.

use crate::decision::ailment::Ailment;
use crate::decision::losses::{Behind, Commits, Limit};
use crate::decision::quorum::margins::{Alike, Margins, Outcome, Property, Writes, collapse};
use crate::decision::quorum::outlook::SyncPair;
use crate::decision::quorum::overlap::Overlap;
use crate::decision::quorum::seats::{Role, Seat};
use crate::decision::quorum::situation::Mode;
use crate::decision::quorum::{QuorumReport, Tolerance, contest::Nodes};
use crate::evidence::overview::Lag;
use crate::evidence::world::ConfigKey;
use crate::report::document::{Block, Cell, Document};
use crate::report::palette::Tone;
use crate::report::quorum::picture;
use crate::report::terminal::{Detail, counted, listed};
use crate::report::voided::add_warnings;
use crate::report::words::prediction::{
    ailment, assumption, how_to_state, how_to_tell, missing, otherwise, outcomes, seen,
};
use crate::report::words::{cluster, coverage, losses, quorum as words, simulation};

/// At most so many kinds of losses are shown, unless every detail is asked for.
const MAXIMUM_ROWS: usize = 14;
/// More names than this are counted where they are not what it is about, and members that are alike share a row.
const MAXIMUM_LISTED: usize = 8;
/// Of members that are alike, so many are named.
const MAXIMUM_NAMES: usize = 4;

/// The report for people.
pub fn document(report: &QuorumReport<'_>, detail: Detail) -> Document<'static> {
    let maximum_rows = if detail == Detail::Full { usize::MAX } else { MAXIMUM_ROWS };
    let mut text = Text { report, maximum_rows, out: Document::default() };
    text.headline();
    if detail == Detail::Brief {
        return text.out;
    }
    add_warnings(report.warnings(), &mut text.out);
    text.missing();
    text.tolerances();
    text.losses();
    text.members();
    text.details();
    text.advice();
    text.evidence();
    text.out
}

struct Text<'a, 'b> {
    report: &'b QuorumReport<'a>,
    /// At most so many kinds of losses are shown.
    maximum_rows: usize,
    out: Document<'static>,
}

impl<'a> Text<'a, '_> {
    fn headline(&mut self) {
        let situation = &self.report.situation;
        let (word, text) = match (&self.report.margins, self.report.tolerance(), &self.report.failsafe) {
            (Some(margins), Some(tolerance), _) => self.verdict(margins, tolerance),
            (_, _, Some(failsafe)) => (Tone::Open.of("FAILSAFE"), words::not_tried(Some(failsafe))),
            _ => {
                let text = words::not_tried(None);
                (Tone::Open.of("NOT TRIED"), format!("no set of losses evaluated: {text}; the current quorum is below"))
            }
        };
        let (word, text) = match self.report.missing.as_slice() {
            [] => (word, text),
            _ => (
                Tone::Open.of("DEPENDS"),
                format!("the input lacks a required fact; by the others: {} {text}", word.text()),
            ),
        };
        let leader = match situation.leader {
            Some(leader) => format!("leader {leader}"),
            None => "no leader".to_owned(),
        };
        let mode = match situation.mode {
            Mode::Asynchronous if situation.config.standby_cluster => "a standby cluster".to_owned(),
            Mode::Asynchronous => "synchronous_mode off".to_owned(),
            mode => {
                let strict = if situation.config.synchronous_mode_strict { " strict" } else { "" };
                let count = situation.config.synchronous_node_count;
                format!("synchronous_mode {}{strict}, synchronous_node_count {count}", mode.name())
            }
        };
        let version = situation.version;
        self.out.verdict(word, &text);
        self.out.paragraph(
            2,
            2,
            format!("Cluster {}: {leader}, {mode}, Patroni {version}", cluster(&situation.world.scope)),
        );
        if let Some(required) = self.report.required {
            self.out.paragraph(2, 2, sentence(&words::requirement(self.report, required)))
        }
    }

    fn verdict(&self, margins: &Margins<'_>, tolerance: Tolerance) -> (Cell, String) {
        let situation = &self.report.situation;
        let commits = match (tolerance.commits, situation.mode) {
            _ if situation.config.standby_cluster => "",
            (_, Mode::Asynchronous) => "; a failover can lose acknowledged commits",
            (Some(count), _) if margins.names().len() <= count => match self.report.commits.behind() {
                [] => "; acknowledged commits are safe",
                _ => "; acknowledged commits are safe unless the quorum has shrunk",
            },
            _ => "; acknowledged commits can be lost",
        };
        if let Some((leader, what)) = self.report.ailment {
            let text = ailment(leader, what);
            return match (what, margins.outcome(0).winners) {
                (Ailment::Dead { .. }, 0) => (Tone::Bad.of("LEADER LOST"), format!("{text}, and none can then")),
                (Ailment::Dead { .. }, _) => {
                    (Tone::Bad.of("LEADER LOST"), format!("{text}; then {} can{commits}", winners_text(margins, 0)))
                }
                (Ailment::PostgresDown { .. }, _) => (Tone::Bad.of("WRITES STOP"), text),
                (Ailment::Stalled { .. }, _) => (Tone::Open.of("LEADER STALLS"), text),
            };
        }
        if margins.outcome(0).writes == Writes::Stop && situation.leader.is_some() {
            return (Tone::Bad.of("WRITES STOP"), format!("commits wait for a missing standby{commits}"));
        }
        if situation.config.paused {
            return (
                Tone::Bad.of("PAUSED"),
                format!("there is no automatic failover until the cluster is resumed{commits}"),
            );
        }
        let Some(failover) = tolerance.failover else {
            return (Tone::Bad.of("NO LEADER"), "and no member can take the leader key now".to_owned());
        };
        if situation.leader.is_none() {
            let winners = winners_text(margins, 0);
            return (Tone::Open.of("NO LEADER"), format!("{winners} can take the leader key now{commits}"));
        }
        if let Some(objection) = self.report.objection() {
            return (Tone::Bad.of("UNSAFE"), coverage::finding(objection));
        }
        let survived = failover.min(tolerance.writes.unwrap_or(0));
        match survived {
            0 => {
                let smallest =
                    [Property::Failover, Property::Writes].iter().flat_map(|it| margins.minimal_breaking(*it));
                let mut smallest: Vec<Nodes> = smallest.filter(|set| set.count_ones() == 1).collect();
                smallest.sort_unstable();
                smallest.dedup();
                let names: Vec<String> =
                    smallest.iter().flat_map(|set| margins.names_of(*set)).map(str::to_owned).collect();
                let loss = if names.is_empty() { "any member".to_owned() } else { names.join(" or ") };
                (Tone::Bad.of("NO MARGIN"), format!("does not survive the loss of {loss}{commits}"))
            }
            count => {
                let any = if count == 1 { "any 1 member".to_owned() } else { format!("any {count} members at once") };
                (Tone::Good.of("SURVIVES"), format!("the loss of {any}{commits}"))
            }
        }
    }

    fn missing(&mut self) {
        for dependency in &self.report.missing {
            self.out.gap();
            self.out.field("Missing", missing(&dependency.missing));
            for (value, outcome) in outcomes(dependency) {
                self.out.field("", format!("{} → in an election: {outcome}", few(&value)));
            }
            self.out.field("", format!("To find out: {}", how_to_tell(&dependency.missing)));
            if let Some(options) = how_to_state(&dependency.missing) {
                self.out.field("", format!("To state it: {options}"));
            }
        }
        if !self.report.missing.is_empty() {
            self.out.gap();
            self.out.paragraph(2, 2, "With the facts in the input, without the missing ones:");
        }
    }

    fn tolerances(&mut self) {
        let (Some(margins), Some(tolerance)) = (&self.report.margins, self.report.tolerance()) else { return };
        let members = margins.names().len();
        let row = |property: Property| {
            let tolerated = tolerance.of_property(property);
            let steady = self.report.steady.map(|steady| steady.of_property(property));
            let broken = collapse(members, &margins.minimal_breaking(property));
            let broken: Vec<String> = broken.iter().map(|alike| set_text(margins, alike)).collect();
            let shown = match broken.len() {
                _ if margins.is_denied(&self.report.situation, property) => "one member; see the warning".to_owned(),
                0 => "nothing".to_owned(),
                1..=4 => broken.join("; "),
                more => format!("{}; and {} more", broken[..4].join("; "), more - 4),
            };
            let paint = match tolerated {
                None | Some(0) => Tone::Bad,
                _ => Tone::Good,
            };
            let mut text = words::tolerated(tolerated, members);
            if let Some(steady) = steady.filter(|steady| *steady != tolerated) {
                text.push_str(&format!(", then {}", words::tolerated(steady, members)));
            }
            [Cell::new(words::property(property)), paint.of(text), Cell::new(shown)]
        };
        let rows: Vec<[Cell; 3]> = match self.report.situation.config.standby_cluster {
            true => vec![row(Property::Failover)],
            false => Property::ALL.map(row).to_vec(),
        };
        self.out.gap();
        self.out.table(["", "survive the loss of", "broken by the loss of"], rows);
        if let Some(text) = words::with_hosts_up(margins) {
            self.out.paragraph(2, 2, &text)
        }
    }

    fn losses(&mut self) {
        let Some(margins) = &self.report.margins else { return };
        let mut sets: Vec<Nodes> = (0..margins.names().len()).map(|index| 1 << index).collect();
        if self.report.situation.leader == self.report.situation.world.dead_leader() {
            sets.retain(|set| *set != margins.leader());
            sets.insert(0, 0);
        }
        for property in Property::ALL {
            sets.extend(margins.minimal_breaking(property));
        }
        sets.extend(margins.minimal_waiting());
        let mut seen = std::collections::HashSet::new();
        sets.retain(|set| *set != margins.contest.all() && seen.insert(*set));
        let mut groups: Vec<(Alike, Nodes)> = Vec::new();
        let kind = |set: &Nodes| {
            let outcome = margins.outcome(*set);
            let (is_won, is_kept) = (outcome.winners != 0, outcome.may_lack_commit == 0);
            (set.count_ones(), outcome.is_race, outcome.has_dcs, is_won, is_kept, outcome.writes)
        };
        while let Some(first) = sets.first() {
            let wanted = kind(first);
            let (of_kind, others): (Vec<Nodes>, Vec<Nodes>) = sets.iter().partition(|set| kind(set) == wanted);
            let mut position = 0;
            for alike in collapse(margins.names().len(), &of_kind) {
                let representative = of_kind[position];
                position += alike.count;
                groups.push((alike, representative));
            }
            sets = others;
        }
        let is_leader = |set: Nodes| set == margins.leader() && set != 0;
        groups.sort_by_key(|(_, set)| (set.count_ones(), !is_leader(*set)));
        let elsewhere = self.report.situation.config.standby_cluster;
        let rows: Vec<[Cell; 4]> = groups
            .iter()
            .take(self.maximum_rows)
            .map(|(alike, set)| {
                let outcome = margins.outcome(*set);
                let mut name = if *set == 0 { "nobody".to_owned() } else { set_text(margins, alike) };
                if is_leader(*set) {
                    name.push_str(" (leader)");
                }
                [
                    Cell::new(name),
                    failover(margins, *set, alike.count),
                    self.commits(margins, *set),
                    self.writes(outcome),
                ]
            })
            .collect();
        let sites = self.report.sites.iter().map(|site| {
            let lost = site.lost(margins);
            let name = format!("{}: {}", site.name, listed(&site.members));
            [
                Cell::new(name),
                failover(margins, lost, 1),
                self.commits(margins, lost),
                self.writes(margins.outcome(lost)),
            ]
        });
        let rows: Vec<[Cell; 4]> = rows.into_iter().chain(sites).collect();
        if rows.is_empty() {
            return;
        }
        self.out.gap();
        let titles = ["lost at once", "failover", "commits", "writes"];
        if elsewhere {
            let rows: Vec<[Cell; 2]> = rows.into_iter().map(|[name, failover, ..]| [name, failover]).collect();
            self.out.table([titles[0], titles[1]], rows);
        } else {
            self.out.table(titles, rows);
        }
        if self.maximum_rows < groups.len() {
            let more = groups.len() - self.maximum_rows;
            self.out.paragraph(2, 2, format!("… and {more} more kinds of losses (-v prints them)"));
        }
    }

    fn commits(&self, margins: &Margins<'_>, lost: Nodes) -> Cell {
        let outcome = margins.outcome(lost);
        let situation = &self.report.situation;
        if !outcome.is_race {
            return Cell::new("safe");
        }
        if outcome.may_lack_commit == 0 {
            return match Commits::promised(situation, &self.report.commits, &margins.names_of(outcome.winners)) {
                Commits::Kept => Cell::new(if outcome.winners == 0 { "kept" } else { "safe" }),
                _ => Tone::Open.of("safe unless the quorum has shrunk"),
            };
        }
        let names = margins.names_of(outcome.may_lack_commit);
        let behind = Behind::of(situation, names).into_iter().map(|behind| behind.bytes);
        let bytes =
            behind.max().filter(|bytes| *bytes != 0).map(|bytes| format!(" (now {bytes} bytes)")).unwrap_or_default();
        Tone::Open.of(format!("MAY BE LOST{bytes}"))
    }

    fn writes(&self, outcome: &Outcome) -> Cell {
        match outcome.writes {
            Writes::Stop => Tone::Bad.of("STOP until one returns"),
            writes => Cell::new(self.writes_text(writes)),
        }
    }

    fn writes_text(&self, writes: Writes) -> String {
        let config = self.report.situation.config;
        match (writes, writes.seconds(config.ttl_seconds, config.loop_wait_seconds)) {
            (Writes::GoOn, _) => "continue".to_owned(),
            (Writes::Elsewhere, _) => "made elsewhere".to_owned(),
            (Writes::AfterLoops(_), seconds) => format!("wait up to {} s", seconds.unwrap_or(0)),
            (Writes::AfterFailover(_), seconds) => format!("continue after up to {} s", seconds.unwrap_or(0)),
            (Writes::Stop, _) => "stop until one returns".to_owned(),
        }
    }

    fn members(&mut self) {
        let report = self.report;
        let situation = &report.situation;
        let names = report.commits.names.len();
        let commit = match (situation.mode, report.commits.needed) {
            (Mode::Asynchronous, _) => "commit".to_owned(),
            (_, 0) => "commit: waits for no standby".to_owned(),
            (_, needed) if report.commits.any_standby => format!("commit: any {needed} standby"),
            (Mode::Quorum, needed) if report.commits.least < needed => {
                format!("commit: any {} or {needed} of {names}", report.commits.least)
            }
            (Mode::Quorum, needed) => format!("commit: any {needed} of {names}"),
            (Mode::Synchronous, needed) => format!("commit: all {needed}"),
        };
        let election = match report.votes_needed {
            Some(1) => "election: 1 vote besides its own".to_owned(),
            Some(needed) => format!("election: {needed} votes besides its own"),
            None => "election".to_owned(),
        };
        let seats = report.seats();
        let row = |(name, seat): &(String, &Seat<'_>)| {
            let rounding = report.seen.lag_rounding_bytes();
            let lag = seat.lag_bytes.map_or_else(|| "–".to_owned(), |lag| Lag::of(lag, rounding).to_string());
            let paint = |counts: bool, text: String| match counts {
                true => Cell::new(text),
                false if seat.role == Role::Leader => Tone::Faint.of(text),
                false => Tone::Open.of(text),
            };
            let is_plain = situation.mode == Mode::Asynchronous;
            [
                Cell::new(name),
                Cell::new(words::role(seat.role)),
                paint(seat.commit.counts || is_plain, words::in_commits(&seat.commit.because)),
                paint(seat.election.counts, words::in_elections(&seat.election.because)),
                Cell::new(lag),
            ]
        };
        let rows: Vec<[Cell; 5]> = grouped(&seats).iter().map(row).collect();
        self.out.gap();
        let heading = ["member", "role", commit.as_str(), election.as_str(), "lag, bytes"];
        self.out.table(heading, rows);
        self.out.push(Block::Picture(picture::votes(report, [commit, election], &seats)));
        picture::margins(report).into_iter().for_each(|picture| self.out.push(Block::Picture(picture)));
        for seat in &seats {
            let servers = situation.world.dcs_servers.on_host_of(seat.name);
            if !servers.is_empty() {
                self.out.paragraph(2, 4, format!("{}: its host runs {}, too", seat.name, servers.join(", ")));
            }
        }
    }

    fn details(&mut self) {
        self.out.gap();
        self.request();
        self.hurts_most();
        if let Some(succession) = &self.report.succession {
            self.out.field("Over time", simulation::succession(succession));
        }
        self.overlap();
        self.sources();
        self.outlook();
        self.blocked();
        self.dcs()
    }

    /// A pending request changes the race.
    fn request(&mut self) {
        let Some(request) = self.report.situation.cluster.failover.as_ref().filter(|it| it.is_requested()) else {
            return;
        };
        let text = match request.candidate() {
            Some(candidate) => {
                format!("/failover names {candidate}: it takes a free leader key without a check of others")
            }
            None => "a request is pending in /failover: the race is that of a switchover".to_owned(),
        };
        self.out.field("Request", format!("{text} ({})", self.report.situation.key("failover")))
    }

    fn hurts_most(&mut self) {
        let Some(margins) = &self.report.margins else { return };
        if margins.names().len() < 2 {
            return;
        }
        let groups = margins.worst_alone();
        let mut shown = vec![&groups[0]];
        // The leader is the obvious one; of the others, too, one may hurt more than the rest.
        if groups[0].iter().all(|index| margins.leader() & (1 << index) != 0) && 2 < groups.len() {
            shown.push(&groups[1]);
        }
        for (position, group) in shown.into_iter().enumerate() {
            let lost: Nodes = 1 << group[0];
            let outcome = margins.outcome(lost);
            let names: Vec<String> = group.iter().map(|index| margins.names()[*index].to_owned()).collect();
            let mut text = format!("{} alone", named(&names, " or "));
            let more = |property| margins.smallest_breaking_with(property, group[0]).map(|size| size.saturating_sub(1));
            if !outcome.has_dcs && !outcome.holds(Property::Failover) {
                text.push_str(": the DCS loses its majority, so no member can lead");
            } else if !outcome.holds(Property::Failover) {
                text.push_str(": no member takes over");
            } else if outcome.is_race {
                let winners = winners_text(margins, lost);
                text.push_str(&format!(": {winners} takes over, writes {}", self.writes_text(outcome.writes)));
            } else {
                text.push_str(&format!(": no failover is needed, writes {}", self.writes_text(outcome.writes)));
            }
            if outcome.holds(Property::Failover) {
                text.push_str(&match more(Property::Failover) {
                    Some(0) => "; then no further loss".to_owned(),
                    Some(1) => "; one more loss may prevent automatic failover".to_owned(),
                    Some(size) => format!("; then a failover survives any {} more", size - 1),
                    None => String::new(),
                });
            }
            let title = if position == 0 { "Worst loss" } else { "Other members" };
            self.out.field(title, &text);
        }
    }

    fn overlap(&mut self) {
        match &self.report.overlap {
            Overlap::NotAsked(why) => self.out.field("Overlap", format!("none to keep: {}", words::lawless(*why))),
            Overlap::Holds(why) => self.out.field("Overlap", format!("holds: {}", words::law(why))),
            Overlap::Broken { acknowledging, electing } => {
                let acknowledging = match acknowledging.as_slice() {
                    [] if self.report.situation.world.can_lose_commits() => {
                        "by the warning above, no standby is sure to keep a commit".to_owned()
                    }
                    [] => "only the leader acknowledges commits".to_owned(),
                    names => format!("{} alone can acknowledge a commit", listed(names)),
                };
                let text = format!("{acknowledging}, and {} alone can elect a leader", listed(electing));
                self.out.field("Overlap", [Tone::Bad.of("BROKEN: "), Cell::new(text)])
            }
        }
    }

    /// Where the numbers come from.
    fn sources(&mut self) {
        let report = self.report;
        let situation = &report.situation;
        for contradiction in &report.commits.contradictions {
            self.out.field("Disagreement", words::contradiction(contradiction));
        }
        if situation.mode == Mode::Asynchronous {
            let source = situation.key("config");
            let why = match (situation.config.standby_cluster, situation.world.config_key != ConfigKey::Absent) {
                (true, _) => format!("standby_cluster is set: clients write to the primary cluster ({source})"),
                (_, true) => format!("synchronous_mode is off ({source})"),
                (_, false) => format!("there is no key {source}: the defaults apply"),
            };
            self.out.field("Commit", &why);
            if !situation.config.standby_cluster {
                let text =
                    format!("what a new leader has not received: {}", losses::limit(Limit::of(situation.config)));
                self.out.field("Can be lost", &text);
            }
            return;
        }
        let sync = situation.key("sync");
        if !situation.is_active {
            let text = format!("synchronous mode is requested but not active: {sync} names no leader");
            return self.out.field("Commit", &text);
        }
        let voters: Vec<&str> = situation.cluster.sync.voters().collect();
        let setting = || words::standby_names(&report.commits, situation.mode);
        let (voters, setting) = match voters.len() {
            0 => ("nobody".to_owned(), setting()),
            count if count <= MAXIMUM_LISTED => (voters.join(", "), setting()),
            count => (format!("{count} names"), format!("{} of {}", report.commits.needed, report.commits.names.len())),
        };
        match report.votes_needed {
            Some(quorum) => {
                let text = format!(
                    "synchronous_standby_names {setting}: voters {voters}, less the quorum of {quorum} ({sync})"
                );
                self.out.field("Commit", &text);
                self.out.field("Election", format!("quorum {quorum} of the voters {voters} ({sync})"))
            }
            None => {
                self.out
                    .field("Commit", format!("synchronous_standby_names {setting}: sync_standby {voters} ({sync})"));
                let leader = situation.cluster.sync.leader().unwrap_or_default();
                let text = match situation.cluster.sync.voters().next() {
                    Some(_) if situation.cluster.sync.names_its_leader() => {
                        format!("{} ({sync})", words::own_standby(leader))
                    }
                    Some(_) => format!("only {voters} and the former leader {leader} can take the leader key ({sync})"),
                    None => {
                        format!(
                            "only the former leader {leader} can take the leader key: /sync names no standby ({sync})"
                        )
                    }
                };
                self.out.field("Election", &text)
            }
        }
    }

    fn outlook(&mut self) {
        let outlook = &self.report.outlook;
        let Some(now) = &outlook.now else { return };
        let by_quorum = self.report.situation.mode == Mode::Quorum;
        if let Some(stuck) = &outlook.stuck {
            self.out.field("Steady state", [Tone::Bad.of("STUCK: "), Cell::new(words::stuck(stuck))]);
        } else if outlook.writes.is_empty() && self.report.situation.cluster.sync.names_its_leader() {
            return self.out.field("Steady state", [Tone::Bad.of("WRONG: "), Cell::new(words::KEEPS_OWN_STANDBY)]);
        } else if outlook.writes.is_empty() {
            return self.out.field("Steady state", "reached: the leader has nothing to change");
        }
        self.out.field("Now", pair_text(now, by_quorum));
        for write in &outlook.writes {
            let weaker = write.weaker.map(|it| format!(" (weaker: {})", words::weaker(it))).unwrap_or_default();
            self.out.field("", format!("loop {}: {}{weaker}", write.in_loop, words::written(&write.what)));
        }
        if let Some(steady) = outlook.steady() {
            self.out.field("Steady state", pair_text(steady, by_quorum))
        }
    }

    fn blocked(&mut self) {
        let situation = &self.report.situation;
        if situation.config.standby_cluster {
            return;
        }
        let (loop_wait, ttl) = (situation.config.loop_wait_seconds, situation.config.ttl_seconds);
        let mut texts = Vec::new();
        if self.report.commits.needed != 0 {
            let names = &self.report.commits.names;
            let fewer = match names.len() as i128 - self.report.commits.needed {
                _ if names.len() == 1 => names[0].clone(),
                _ if names.is_empty() => "a synchronous standby".to_owned(),
                0 => format!("any of {}", named(names, ", ")),
                reserve => format!("{} of {}", reserve + 1, named(names, ", ")),
            };
            texts.push(format!(
                "the loss of {fewer}: until the leader's next loop, {loop_wait} s (loop_wait) once its connection is closed; {} s \
                 (ttl more) when its host vanishes",
                ttl + loop_wait
            ));
            texts.push(match situation.config.synchronous_mode_strict {
                true => "no standby left: until one returns (synchronous_mode_strict requires 1)".to_owned(),
                false => "no standby left: the leader then continues alone (synchronous_mode_strict is off)".to_owned(),
            });
        }
        let paused = if situation.config.paused { "; paused: until the cluster is resumed" } else { "" };
        texts.push(format!(
            "the loss of the leader: until a failover, up to {} s (ttl {ttl} + loop_wait {loop_wait}) and the promotion{paused}",
            ttl + loop_wait
        ));
        for (position, text) in texts.iter().enumerate() {
            self.out.field(if position == 0 { "Writes wait" } else { "" }, text);
        }
    }

    fn dcs(&mut self) {
        let situation = &self.report.situation;
        let failsafe = match (situation.config.failsafe_mode, &situation.cluster.failsafe) {
            (false, _) => {
                "without a majority of them the leader demotes itself and no member can take over (failsafe_mode is off)"
                    .to_owned()
            }
            (true, Some(listed)) if !listed.is_empty() => {
                let names: Vec<&str> = listed.iter().map(|(name, _)| name.as_str()).collect();
                format!(
                    "without a majority of them the leader keeps running while all of {} answer it (failsafe_mode, {}); no member can take over",
                    names.join(", "),
                    situation.key("failsafe")
                )
            }
            (true, _) => {
                "failsafe_mode is on, but /failsafe lists no member: without a majority of them the leader demotes itself"
                    .to_owned()
            }
        };
        self.out.field("DCS", format!("{}; {failsafe}", words::dcs_servers(&situation.world.dcs_servers)))
    }

    fn advice(&mut self) {
        let (advice, world) = (self.report.advice(), self.report.situation.world);
        let worded = |advice| words::advice(advice, &world.scope, world.group, world.nodes.len());
        self.out.steps("What to do", advice.iter().map(worded));
    }

    fn evidence(&mut self) {
        self.out.gap();
        let report = self.report;
        let seen = seen(&report.seen).join("; ");
        if report.assumptions.is_empty() && report.supposed.is_empty() && report.missing.is_empty() {
            return self.out.paragraph(2, 4, format!("Seen: {seen}. Nothing had to be assumed."));
        }
        self.out.paragraph(2, 4, format!("Seen: {seen}."));
        for assumption in &report.assumptions {
            let otherwise = otherwise(assumption).map(|text| format!("; {text}")).unwrap_or_default();
            self.out.paragraph(2, 4, format!("Assumed: {}{otherwise}.", self::assumption(assumption)));
        }
        for supposition in &report.supposed {
            self.out.paragraph(2, 4, format!("Assumed: {}.", words::supposition(supposition, report)));
        }
    }
}

fn failover(margins: &Margins<'_>, lost: Nodes, alike: usize) -> Cell {
    let outcome = margins.outcome(lost);
    if !outcome.is_race {
        return Cell::new("not needed");
    }
    if outcome.winners == 0 {
        let why = match margins.contest.missing_votes(lost) {
            _ if !outcome.has_dcs => "NO: the DCS has no majority".to_owned(),
            Some((votes, needed)) => format!("NO: {votes} of {}", counted_i128(needed, "vote")),
            None => "NO".to_owned(),
        };
        return Tone::Bad.of(why);
    }
    Cell::new(match (alike, outcome.winners.count_ones()) {
        (1, _) => format!("yes: {}", winners_text(margins, lost)),
        (_, 1) => "yes: 1 can win".to_owned(),
        (_, count) => format!("yes: {count} can win"),
    })
}

/// `pg2 or pg3`, `any of the 6 others`.
fn winners_text(margins: &Margins<'_>, lost: Nodes) -> String {
    let winners = margins.outcome(lost).winners;
    let names: Vec<String> = margins.names_of(winners).iter().map(|name| (*name).to_owned()).collect();
    match winners == margins.contest.all() & !lost && MAXIMUM_NAMES < names.len() {
        true => format!("any of the {} others", names.len()),
        false => named(&names, " or "),
    }
}

/// With a capital letter and a full stop.
fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_ascii_uppercase());
    format!("{}{}.", first.map(String::from).unwrap_or_default(), letters.as_str())
}

fn counted_i128(number: i128, noun: &str) -> String {
    counted(usize::try_from(number).unwrap_or(usize::MAX), noun)
}

/// One seat for all members that are alike, if there are many, with all their names.
fn grouped<'a, 'b>(seats: &'b [Seat<'a>]) -> Vec<(String, &'b Seat<'a>)> {
    if seats.len() <= MAXIMUM_LISTED {
        return seats.iter().map(|seat| (seat.name.to_owned(), seat)).collect();
    }
    let is_alike = |one: &Seat<'_>, other: &Seat<'_>| {
        one.role == other.role
            && one.commit.because == other.commit.because
            && (one.election.counts, &one.election.because) == (other.election.counts, &other.election.because)
            && one.lag_bytes == other.lag_bytes
    };
    let mut groups: Vec<(&Seat<'_>, Vec<String>)> = Vec::new();
    for seat in seats {
        match groups.iter_mut().find(|(first, _)| is_alike(first, seat)) {
            Some((_, names)) => names.push(seat.name.to_owned()),
            None => groups.push((seat, vec![seat.name.to_owned()])),
        }
    }
    groups.into_iter().map(|(seat, names)| (named(&names, ", "), seat)).collect()
}

/// The first of many values: `a; b and 9 more values`.
fn few(values: &str) -> String {
    const SHOWN: usize = 3;
    let all: Vec<&str> = values.split("; ").collect();
    match all.len() <= SHOWN + 1 {
        true => values.to_owned(),
        false => format!("{} and {} more values", all[..SHOWN].join("; "), all.len() - SHOWN),
    }
}

/// `pg1 and 1 of pg2, pg3`.
pub fn set_text(margins: &Margins<'_>, alike: &Alike) -> String {
    if alike.parts.iter().map(|(taken, _)| taken).sum::<usize>() == margins.names().len() {
        return "all members".to_owned();
    }
    let mut whole = Vec::new();
    let mut parts = Vec::new();
    for (taken, class) in &alike.parts {
        let names: Vec<String> = class.iter().map(|index| margins.names()[*index].to_owned()).collect();
        match *taken == names.len() {
            true => whole.extend(names),
            false if *taken == 1 && alike.parts.len() == 1 && names.len() <= MAXIMUM_NAMES => {
                parts.push(names.join(" or "))
            }
            false if names.len() <= MAXIMUM_NAMES => parts.push(format!("{taken} of {}", names.join(", "))),
            false if class.len() + margins.leader().count_ones() as usize == margins.names().len() => {
                let noun = if margins.leader() == 0 { "members" } else { "replicas" };
                parts.push(format!("{taken} of the {} {noun}", names.len()));
            }
            false => parts.push(format!("{taken} of {}", named(&names, ", "))),
        }
    }
    whole.extend(parts);
    listed(&whole)
}

/// All names, or the first ones and how many more there are.
fn named(names: &[String], between: &str) -> String {
    if names.len() <= MAXIMUM_NAMES {
        return names.join(between);
    }
    let shown = MAXIMUM_NAMES - 1;
    format!("{}{between}{} more", names[..shown].join(between), names.len() - shown)
}

fn pair_text(pair: &SyncPair, by_quorum: bool) -> String {
    let list = |names: Vec<&str>| if names.is_empty() { "nobody".to_owned() } else { names.join(", ") };
    let (names, voters) = (list(pair.names.sorted()), list(pair.voters.sorted()));
    match by_quorum {
        true if pair.names.is_empty() => {
            format!("commits wait for no standby; /sync: quorum {} of {voters}", pair.quorum)
        }
        true => format!("commits wait for any {} of {names}; /sync: quorum {} of {voters}", pair.needed, pair.quorum),
        false => format!("commits wait for {names}; /sync: {voters}"),
    }
}
