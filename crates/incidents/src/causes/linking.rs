//! Joins occurrences and episodes by the effects that the pages declare.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use patrolint_formats::log::Program;
use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::{ETCD_PROBE, SAME_EVENT, Timing};

use crate::causes::observations::{Observations, Period};
use crate::causes::occurrence::{Ending, Occurrence};
use crate::causes::page::{Effect, OnMember, WAITING_SECONDS};
use crate::causes::pages::{CausePages, LEADER_LOST, SWITCHOVER_INCOMPLETE};
use crate::diagnosis::chain::LinkStrength;
use crate::diagnosis::{Action, Incident};

/// So many nodes are looked at on each side of a time.
const MAX_NEIGHBOURS: usize = 30;

/// The nodes are the occurrences in order of time, and then the episodes.
pub(super) struct Graph<'p> {
    pub occurrences: Vec<Occurrence<'p>>,
    /// For each node, the occurrences that explain it.
    pub causes: Vec<BTreeMap<usize, LinkStrength>>,
    /// The links in which the first node has brought the second about. The others only keep an incident together.
    pub causal: BTreeSet<(usize, usize)>,
}

/// Where and when a node is.
struct Node<'n> {
    members: Vec<&'n str>,
    period: Period,
}

impl<'p> Graph<'p> {
    pub(super) fn of(
        pages: &CausePages,
        occurrences: Vec<Occurrence<'p>>,
        episodes: &[Incident],
        observations: &Observations,
    ) -> Self {
        let node = |members, period| Node { members, period };
        let of_occurrences = occurrences.iter().map(|it| {
            (it.front.slug.as_str(), node(it.members.iter().map(String::as_str).collect(), it.subject.period))
        });
        let name = |it: &Incident| if it.is_requested() { SWITCHOVER_INCOMPLETE } else { LEADER_LOST };
        let of_episodes =
            episodes.iter().map(|it| (name(it), node(Vec::from_iter(it.leader.as_deref()), Period::of_incident(it))));
        let (names, nodes): (Vec<&str>, Vec<Node<'_>>) = of_occurrences.chain(of_episodes).unzip();
        let mut by_name: HashMap<&str, Vec<usize>> = HashMap::new();
        names.iter().enumerate().for_each(|(index, name)| by_name.entry(name).or_default().push(index));
        let mut linker = Linker {
            occurrences: &occurrences,
            observations,
            nodes,
            by_name,
            causes: vec![BTreeMap::new(); names.len()],
            causal: BTreeSet::new(),
        };
        (0..occurrences.len()).for_each(|cause| linker.link_declared(cause, pages));
        linker.link_same_messages();
        linker.link_printed_reasons();
        linker.link_nearby_symptoms();
        Self { causes: linker.causes, causal: linker.causal, occurrences }
    }

    /// The occurrences that explain any of these nodes, directly or through others.
    pub(super) fn ancestors(&self, nodes: impl IntoIterator<Item = usize>) -> BTreeSet<usize> {
        let (mut found, mut waiting) = (BTreeSet::new(), Vec::from_iter(nodes));
        while let Some(node) = waiting.pop() {
            waiting.extend(self.causes[node].keys().filter(|cause| found.insert(**cause)));
        }
        found
    }
}

struct Linker<'l, 'p> {
    occurrences: &'l [Occurrence<'p>],
    observations: &'l Observations,
    nodes: Vec<Node<'l>>,
    by_name: HashMap<&'l str, Vec<usize>>,
    causes: Vec<BTreeMap<usize, LinkStrength>>,
    causal: BTreeSet<(usize, usize)>,
}

impl Linker<'_, '_> {
    fn timing(&self) -> Timing {
        self.observations.history.timing
    }

    /// A new leader can still lose its key to the trouble before it in this time.
    fn settling(&self) -> i64 {
        self.timing().race() / 3
    }

    fn link(&mut self, cause: usize, effect: usize, strength: LinkStrength) {
        if cause != effect && !self.are_separate(cause, effect) && !self.causes[cause].contains_key(&effect) {
            let known = self.causes[effect].entry(cause).or_insert(strength);
            *known = strength.min(*known);
        }
    }

    /// Whether the repair of the cause or a healthy stretch lies between two nodes. Only a cause that has not ended, and can wait, acts
    /// across a healthy stretch.
    fn are_separate(&self, cause: usize, effect: usize) -> bool {
        let (own, other, loops) =
            (&self.occurrences[cause], self.occurrences.get(effect), &self.observations.history.loops);
        let Some(((first, from), (until, last))) = own.subject.period.micros().zip(self.nodes[effect].period.micros())
        else {
            return false;
        };
        let may_be_over = own.subject.is_ended || own.is_failure() && loops.has_silence_between(from, i64::MAX);
        let mut effects =
            own.front.explains.iter().filter(|it| other.is_some_and(|other| it.effect == other.front.slug));
        let can_wait = !may_be_over && effects.any(|it| Some(WAITING_SECONDS) <= it.within);
        let aftermath = match self.is_logged_by_dcs(cause) && self.is_logged_by_dcs(effect) {
            true => 3 * ETCD_PROBE,
            // The effect of a cause that is over can still appear until the leader key has expired.
            false => self.timing().ttl().max(self.timing().race()) + self.settling(),
        };
        let is_repaired = other.is_some()
            && own.front.has_logged_end()
            && matches!(own.ending, Ending::Ended(end) if aftermath < until - end);
        let has_streamed = own.front.incident == Some(Action::Join)
            && !own.is_ongoing()
            && other.is_some_and(|it| self.has_streamed(it, from, until));
        // Healthy loops of a replica do not prove that its leader was alive, but they do prove that it could use the DCS and start PostgreSQL.
        let has_worked = other.is_some_and(|it| {
            (it.front.incident == Some(Action::Outage) || it.front.is_about_start())
                && !it.members.is_empty()
                && it.members.iter().all(|member| loops.is_healthy_between(member, from, until))
        });
        let has_had_leader = !own.is_ongoing() && self.has_had_leader(effect, from, until);
        is_repaired
            || has_streamed
            || loops.may_be_calm_between(last, first)
            || !can_wait && (loops.may_be_calm_between(from, until) || has_worked || has_had_leader)
    }

    /// Whether a standby got its stream back between two times, and kept it for a while before this loss.
    fn has_streamed(&self, loss: &Occurrence<'_>, from: i64, until: i64) -> bool {
        let runs = self.observations.around("postgres.streaming_started", loss.subject.period.first);
        let mut times = runs
            .filter(|(_, it)| it.writer() == loss.subject.member.as_deref())
            .filter_map(|(_, it)| it.span())
            .flat_map(<[i64; 2]>::from);
        loss.front.is_about_streaming() && times.any(|time| from < time && time < until - self.settling())
    }

    /// Whether an outage ended between two times, and well before the effect. A cause that is over does not take the next leader away, too.
    fn has_had_leader(&self, effect: usize, from: i64, until: i64) -> bool {
        let settled = until - self.settling().max(2 * self.timing().loop_wait());
        let mut ended = self.observations.history.outages.since(from).iter().take(MAX_NEIGHBOURS);
        // A replaced leader can notice its loss much later, and any member can suffer from the change itself.
        !matches!(
            self.occurrences.get(effect).and_then(|it| it.front.incident),
            Some(Action::Join | Action::Write | Action::Loop)
        ) && ended.any(|it| {
            it.resumed.is_some_and(|time| from < time && time < settled)
                && (it.former == it.successor || !self.nodes[effect].members.contains(&it.former.as_str()))
        })
    }

    fn link_declared(&mut self, cause: usize, pages: &CausePages) {
        let own = &self.occurrences[cause];
        for effect in own.front.explains.iter().filter(|_| !(own.is_harmless && own.front.symptom)) {
            let page = pages.find(&effect.effect).map(|it| &it.front);
            // What is done on purpose explains a change of the leader, and no failure.
            if own.page.is_always_harmless() && page.is_some_and(|it| it.incident.is_some())
                || self.link_effect(cause, effect)
                || own.is_harmless
            {
                continue;
            }
            // An excerpt often lacks the symptom in between.
            let further = page.filter(|it| it.symptom).into_iter().flat_map(|it| &it.explains);
            for next in further.filter(|next| next.effect != SWITCHOVER_INCOMPLETE) {
                self.link_effect(cause, &effect.followed_by(next, self.timing().lookback() / SECOND));
            }
        }
    }

    /// Returns whether the effect is in the input.
    fn link_effect(&mut self, cause: usize, effect: &Effect) -> bool {
        let within = effect.within.map_or(self.timing().lookback(), |seconds| seconds * SECOND);
        let disorder = match effect.effect.as_str() {
            SWITCHOVER_INCOMPLETE => within,
            // What a former leader logs when it comes back is not why it was lost.
            _ if effect.is_indirect => 0,
            LEADER_LOST if self.occurrences[cause].front.incident == Some(Action::Join) => SECOND,
            _ => SAME_EVENT,
        };
        let (own, is_harmless) = (&self.nodes[cause], self.occurrences[cause].is_harmless);
        let fits = |index: &usize| {
            let other = &self.nodes[*index];
            let is_in_time = own.period.until_start_of(other.period).is_none_or(|pause| pause <= within)
                && other.period.until_start_of(own.period).is_none_or(|late| late <= disorder);
            // The leader's own log shows whether it suffered what another member did.
            let is_hearsay = effect.is_indirect
                && effect.effect == LEADER_LOST
                && self.occurrences[cause].event.program == Some(Program::Patroni)
                && other.members.iter().any(|leader| self.observations.last_logged(Some(leader)).is_some());
            is_in_time
                && are_on(if is_hearsay { OnMember::Same } else { effect.on }, own, other)
                && !(is_harmless && effect.effect == SWITCHOVER_INCOMPLETE)
        };
        let candidates =
            self.around(self.by_name.get(effect.effect.as_str()).map(Vec::as_slice).unwrap_or_default(), own.period);
        let (earlier, found): (Vec<_>, Vec<_>) = candidates
            .iter()
            .filter(|index| fits(index))
            .filter_map(|index| Some((*index, self.strength(cause, *index, &effect.same)?)))
            .partition(|(index, _)| self.begins_too_late(cause, *index));
        // It still belongs to the incident, but not as its cause.
        let earlier = earlier.into_iter().filter_map(|(index, _)| self.occurrences.get(index));
        earlier.for_each(|it| self.link(it.node, cause, LinkStrength::Likely));
        found.iter().for_each(|(index, strength)| self.link(cause, *index, *strength));
        self.causal.extend(found.iter().filter(|_| !effect.prolongs).map(|(index, _)| (cause, *index)));
        !found.is_empty()
    }

    /// Whether a state of a DCS server came and went when the failure was long under way, as in a restart that repairs it.
    /// Other causes, such as a slow disk or a lack of memory, can last for a long time before they are logged.
    fn begins_too_late(&self, cause: usize, effect: usize) -> bool {
        let Occurrence { page, subject, .. } = &self.occurrences[cause];
        let starts = subject.period.first.zip(self.nodes[effect].period.first);
        self.is_logged_by_dcs(cause)
            && page.front.has_logged_end()
            && !page.front.symptom
            && subject.is_ended
            && starts.is_some_and(|(own, other)| 3 * ETCD_PROBE < own.micros() - other.micros())
    }

    fn is_logged_by_dcs(&self, node: usize) -> bool {
        self.occurrences.get(node).and_then(|it| it.event.program).is_some_and(Program::is_dcs)
    }

    fn around<'s>(&self, sorted: &'s [usize], period: Period) -> &'s [usize] {
        let at = sorted.partition_point(|index| self.nodes[*index].period.start() < period.start());
        &sorted[at.saturating_sub(MAX_NEIGHBOURS)..sorted.len().min(at + MAX_NEIGHBOURS)]
    }

    /// `None`: a field that has to be equal differs.
    fn strength(&self, cause: usize, effect: usize, same: &[String]) -> Option<LinkStrength> {
        let (one, Some(other)) = (self.occurrences[cause].event, self.occurrences.get(effect).map(|it| it.event))
        else {
            return Some(LinkStrength::Likely);
        };
        let are_equal = |name: &str| Some(one.field(name)?.eq_ignore_ascii_case(other.field(name)?));
        let pid = |it: &LogEvent| {
            it.field("pid")
                .and_then(|pid| pid.parse().ok())
                .or(it.pid.filter(|_| it.program == Some(Program::Postgres)))
        };
        let mut names = same.iter().map(String::as_str).chain(["slot", "parameter", "segment"]);
        let is_proved = std::ptr::eq(one, other)
            || pid(one).is_some() && pid(one) == pid(other)
            || names.any(|name| are_equal(name) == Some(true));
        let strength = if is_proved { LinkStrength::Proved } else { LinkStrength::Likely };
        same.iter().all(|name| are_equal(name) != Some(false)).then_some(strength)
    }

    /// A cause that a message quotes explains the symptom that this message is.
    fn link_same_messages(&mut self) {
        let mut symptoms = HashMap::<usize, Vec<&Occurrence<'_>>>::new();
        for symptom in self.occurrences.iter().filter(|it| it.front.symptom) {
            symptom.observations.iter().for_each(|line| symptoms.entry(*line).or_default().push(symptom));
        }
        for cause in self.occurrences.iter().filter(|it| !it.front.symptom && !it.page.is_always_harmless()) {
            for symptom in cause.observations.iter().filter_map(|line| symptoms.get(line)).flatten() {
                self.link(cause.node, symptom.node, LinkStrength::Proved);
                let prolongs = cause.front.explains.iter().any(|it| it.prolongs && it.effect == symptom.front.slug);
                self.causal.extend((!prolongs).then_some((cause.node, symptom.node)));
            }
        }
    }

    /// A script prints its error without a time. It explains the failure that Patroni logs next, however long the script has run.
    fn link_printed_reasons(&mut self) {
        let all = &self.observations.all;
        let symptoms = self.occurrences.iter().filter(|it| it.front.symptom && it.is_failure());
        let by_line: HashMap<usize, usize> =
            symptoms.flat_map(|it| it.observations.iter().map(|line| (*line, it.node))).collect();
        for cause in self.occurrences.iter().filter(|it| !it.front.symptom && !it.is_harmless) {
            let (index, printed) = (cause.subject.observation, &all[cause.subject.observation].event);
            if !printed.is_time_borrowed || printed.system_reason().is_none() {
                continue;
            }
            let mut later = all.iter().enumerate().skip(index + 1).take(MAX_NEIGHBOURS);
            let next = later
                .find(|(_, it)| it.has_line && it.event.place.file == printed.place.file && !it.event.is_time_borrowed);
            if let Some(symptom) = next.and_then(|(line, _)| by_line.get(&line)) {
                self.causes[*symptom].entry(cause.node).or_insert(LinkStrength::Likely);
                self.causal.insert((cause.node, *symptom));
            }
        }
    }

    /// One failure is one incident, also where no page names the link: a symptom that nothing explains belongs to the failure beside it.
    fn link_nearby_symptoms(&mut self) {
        let all = self.occurrences;
        let failures =
            Vec::from_iter(all.iter().filter(|it| it.is_failure() && !it.front.last_resort).map(|it| it.node));
        for own in failures.iter().map(|node| &all[*node]).filter(|it| it.front.symptom) {
            let period = own.subject.period;
            let is_beside = |other: &&Occurrence<'_>| {
                let is_effect =
                    other.front.symptom && (own.node <= other.node || self.causes[other.node].contains_key(&own.node));
                // PostgreSQL logs in order, but Patroni logs the reason after the failure.
                let is_in_order = [own, other].iter().all(|it| it.event.program == Some(Program::Postgres));
                !is_effect
                    && !(other.front.is_about_archiving() && own.front.is_about_streaming())
                    && (own.front.advisory || !other.front.advisory)
                    && other.front.incident == own.front.incident
                    && are_on(OnMember::Same, &self.nodes[own.node], &self.nodes[other.node])
                    && period.distance(other.subject.period) <= Some(self.timing().failover())
                    && period.until_start_of(other.subject.period)
                        <= Some(if is_in_order { SECOND } else { SAME_EVENT })
            };
            let near = self
                .around(&failures, period)
                .iter()
                .map(|node| &all[*node])
                .filter(|_| self.causes[own.node].is_empty());
            if let Some(cause) = near.filter(is_beside).min_by_key(|it| (it.front.symptom, it.node.abs_diff(own.node)))
            {
                self.link(cause.node, own.node, LinkStrength::Likely);
            }
        }
    }
}

fn are_on(on: OnMember, one: &Node<'_>, other: &Node<'_>) -> bool {
    one.members.is_empty()
        || other.members.is_empty()
        || one.members.iter().any(|one| other.members.iter().any(|other| on.admits(Some(one), Some(other))))
}
