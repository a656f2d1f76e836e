//! Tries actions one after another, in several courses at once: what goes wrong in one of them is not planned.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::chance::Millis;
use patrolint_decision::simulation::journal::{Exposure, Happening};
use patrolint_evidence::procedure_facts::ProcedureFacts;
use patrolint_model::config::global::SupposedSetting;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::syntax::python;

use crate::plan::action::{Action, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::step::{Mishap, Obstacle, Step, Writes};

/// The courses after the steps so far.
#[derive(Clone)]
pub(crate) struct Rehearsal {
    /// The first one has usual durations.
    courses: Vec<Simulation>,
    pub steps: Vec<Step>,
    /// What holds now in every course.
    pub state: Vec<Condition>,
    /// The cluster is in trouble already: a step may leave it so, and may lose commits.
    pub is_rescue: bool,
    /// Whether margins are found, which takes most of the time.
    pub has_margins: bool,
    /// What findings deny.
    pub voided: Arc<[VoidedGuarantee]>,
    pub flaws: Arc<Flaws>,
    pub facts: Arc<ProcedureFacts>,
}

/// For each member, how many problems and how many notes speak against it as the next leader.
pub(crate) type Flaws = BTreeMap<String, (usize, usize)>;

/// What came of an action in one course.
struct Outcome {
    /// The longest time without writes, if there was any.
    gap: Option<Millis>,
    loses: Option<Exposure>,
}

impl Rehearsal {
    /// Begins with at least one course.
    pub fn new(courses: Vec<Simulation>, voided: &[VoidedGuarantee]) -> Self {
        let mut rehearsal = Self {
            courses,
            steps: Vec::new(),
            state: Vec::new(),
            is_rescue: false,
            has_margins: false,
            voided: voided.into(),
            flaws: Arc::default(),
            facts: Arc::default(),
        };
        rehearsal.state = rehearsal.common(Aspect::Leader.of(rehearsal.usual(), ""));
        rehearsal
    }

    /// Adds to the state that the stopped members stay so until their steps. The leader key of a stopped member may expire at any time.
    pub fn expect_stopped_members(&mut self) {
        let down = self.usual().nodes().iter().map(|node| Aspect::State.is(&node.name, "down"));
        let down: Vec<Condition> = down.filter(|it| self.unmet(it).is_none()).collect();
        for leader in self.state.iter_mut().filter(|it| it.aspect == Aspect::Leader) {
            if down.iter().any(|it| it.member == leader.values) {
                leader.values += ",none";
            }
        }
        self.state.extend(down);
    }

    pub fn usual(&self) -> &Simulation {
        &self.courses[0]
    }

    /// Whether this is so in every course.
    pub fn always(&self, holds: impl Fn(&Simulation) -> bool) -> bool {
        self.courses.iter().all(holds)
    }

    /// The value in a course in which the condition does not hold.
    pub fn unmet(&self, condition: &Condition) -> Option<String> {
        self.courses.iter().find_map(|course| condition.unmet(course))
    }

    /// Adds a step, unless it goes wrong: then nothing changes.
    pub fn take(&mut self, action: Action) -> Result<(), Obstacle> {
        self.need_guarantees(&action)?;
        *self = self.after(&action).map_err(|mishap| Obstacle::Fails { action: Box::new(action), mishap })?;
        Ok(())
    }

    fn after(&self, action: &Action) -> Result<Self, Mishap> {
        let mut next = self.clone();
        let outcomes: Vec<Outcome> =
            next.courses.iter_mut().map(|course| self.run(action, course)).collect::<Result<_, _>>()?;
        let (usual, subject) = (self.usual(), action.subject.as_str());
        let upkeep = usual.index(subject).map(|node| &usual.nodes()[node].upkeep);
        let hosts_dcs = usual.dcs_servers().all.iter().any(|server| server.members.contains(subject));
        let mut aims = action.aims();
        aims.extend((hosts_dcs && action.verb == Verb::Reboot).then(|| Aspect::Dcs.is("", "healthy")));
        let leaders = self.leaders_after(action, &next);
        let is_aimed_at =
            |known: &Condition| aims.iter().any(|aim| (&aim.member, aim.aspect) == (&known.member, known.aspect));
        let kept: Vec<&Condition> = self.state.iter().filter(|known| !is_aimed_at(known)).collect();
        let moves = action.verb.changes_dcs();
        // Who was up stays up, and no step changes the mode in passing. A new DCS shows only the members that have moved.
        let must_stay = |known: &&Condition| {
            !self.is_rescue
                && (known.values == "up" && action.verb != Verb::MoveLeader
                    || known.aspect == Aspect::Mode
                        && !matches!(action.verb, Verb::PromoteCluster | Verb::DemoteCluster))
        };
        for condition in kept.iter().copied().filter(must_stay).chain(&aims).chain([&Aspect::Leader.is("", &leaders)]) {
            next.unmet(condition)
                .map_or(Ok(()), |found| Err(Mishap::Misses { condition: condition.clone(), found }))?;
        }
        // It shows later that the step was taken.
        let restarted = upkeep.and_then(|it| it.started_at).map(|time| Aspect::StartedAfter.is(subject, time));
        let lasting = kept.into_iter().filter(|known| !known.member.is_empty()).chain(&aims).chain(&restarted);
        let mut after = next.common(leaders);
        // The standbys that confirm commits may be among those that it does not show.
        after.retain(|it| !moves || it.aspect != Aspect::Writes);
        for condition in lasting.filter(|condition| next.unmet(condition).is_none()) {
            let is_visible = condition.member.is_empty()
                || matches!(condition.aspect, Aspect::State | Aspect::Key)
                || after.contains(&Aspect::State.is(&condition.member, "up"));
            after.extend((is_visible && !after.contains(condition)).then(|| condition.clone()));
        }
        let is_awaited = |it: &&Condition| match it.aspect {
            Aspect::Sync => usual.config().synchronous_mode || next.usual().config().synchronous_mode,
            Aspect::StartedAfter => false,
            // The standbys reconnect some seconds after the primary is back, and only then learn its new parameters.
            Aspect::State if action.verb == Verb::Restart && action.subject == self.leader() && it.values == "up" => {
                true
            }
            _ => aims.contains(it) || !self.state.contains(it),
        };
        let writes =
            match (usual.serves() && !usual.config().standby_cluster, outcomes.iter().filter_map(|it| it.gap).max()) {
                _ if next.usual().config().standby_cluster => Writes::Elsewhere,
                _ if !next.always(Simulation::serves) => Writes::Stopped,
                (_, None) => Writes::GoOn,
                (true, Some(gap)) => Writes::Pause(gap),
                (false, Some(gap)) => Writes::Return(gap),
            };
        let settings = usual.config().settings().into_iter().map(|(name, value, _)| (name, value));
        let cross_site = SupposedSetting::CrossSite(usual.config().synchronous_cross_site).entry();
        let former = settings.chain([cross_site]).find(|(name, _)| action.verb == Verb::Set && *name == subject);
        next.steps.push(Step {
            action: action.clone(),
            host: upkeep.and_then(|upkeep| upkeep.host.clone()),
            hosts_dcs,
            pooler_retry_seconds: None,
            server_version: upkeep.and_then(|upkeep| upkeep.server_version),
            oldest_release: usual.nodes().iter().map(|node| node.release).min(),
            former: former
                .map(|(_, value)| python::str(&value).to_lowercase())
                .or_else(|| self.replaced_version(action)),
            awaited: after.iter().filter(is_awaited).cloned().collect(),
            after: after.clone(),
            writes,
            loses: outcomes.iter().filter_map(|outcome| outcome.loses).max(),
            indispensable: if self.has_margins && writes != Writes::Stopped {
                self.indispensable(action)
            } else {
                Vec::new()
            },
        });
        next.state = after;
        Ok(next)
    }

    fn run(&self, action: &Action, course: &mut Simulation) -> Result<Outcome, Mishap> {
        let mut stopped_at = (!course.serves() || course.config().standby_cluster).then(|| course.now());
        let mut serves = true;
        action.begin(course, |course| serves &= course.settle() && course.serves()).ok_or(Mishap::Refused(None))?;
        if action.is_of_whole_cluster() {
            course.settle();
            course.suppose_strict_commits();
        }
        let is_at_rest = course.settle();
        let mut outcome = Outcome { gap: None, loses: None };
        for moment in std::mem::take(&mut course.journal) {
            match moment.what {
                Happening::Refused(status) if action.verb != Verb::Wait => return Err(Mishap::Refused(status)),
                Happening::Loses(why) if !self.is_rescue && action.verb != Verb::PromoteCluster => {
                    return Err(Mishap::Loses(why));
                }
                Happening::Loses(why) => outcome.loses = Some(why),
                Happening::Writes(false) => stopped_at = Some(moment.at),
                Happening::Writes(true) => {
                    outcome.gap = outcome.gap.max(stopped_at.take().map(|since| moment.at - since))
                }
                _ => {}
            }
        }
        let raised = course
            .nodes()
            .iter()
            .find_map(|node| Some(Mishap::Raises { member: node.name.clone(), raised: node.raised.clone()? }));
        match raised {
            _ if !is_at_rest => Err(Mishap::Restless),
            _ if self.is_rescue => Ok(outcome),
            Some(raised) => Err(raised),
            None if action.is_of_whole_cluster() => Ok(outcome),
            // An input from the middle of a move lacks standbys that confirm commits.
            None if action.verb == Verb::MoveReplica && !self.usual().serves() => Ok(outcome),
            None if serves && course.serves() => Ok(outcome),
            None => Err(Mishap::StopsWrites),
        }
    }

    /// Who may lead after an action, separated by commas. A few courses need not show every winner of a race: it is any that may win.
    fn leaders_after(&self, action: &Action, next: &Self) -> String {
        let before = self.state.iter().find(|known| known.aspect == Aspect::Leader);
        if action.is_of_whole_cluster() {
            return self.leaders_in_whole_cluster_step(action, next);
        }
        let may_change = self.is_rescue || matches!(action.verb, Verb::Switchover | Verb::DemoteCluster);
        let stays =
            |before: &&Condition| !may_change || action.verb != Verb::Switchover && next.unmet(before).is_none();
        if let Some(certain) = action.candidate().or(before.filter(stays).map(|before| before.values.as_str())) {
            return certain.to_owned();
        }
        let able = next.usual().nodes().iter().filter(|node| node.runs() && !node.tags.nofailover());
        let able = able
            .map(|node| node.name.as_str())
            .filter(|name| action.verb != Verb::Switchover || *name != action.subject);
        let is_vacant = |course: &Simulation| course.leader().is_none();
        let able = able.filter(|_| !next.always(is_vacant));
        able.chain((self.is_rescue && next.courses.iter().any(is_vacant)).then_some("none"))
            .collect::<Vec<_>>()
            .join(",")
    }

    /// While the cluster stops, nobody takes over. While it starts, the leader is whoever wins without a loss of commits.
    fn leaders_in_whole_cluster_step(&self, action: &Action, next: &Self) -> String {
        if action.verb == Verb::Stop {
            return if self.leader() == action.subject { "none".to_owned() } else { self.leader() };
        }
        let winners: BTreeSet<String> = next.courses.iter().map(|course| Aspect::Leader.of(course, "")).collect();
        Vec::from_iter(winners).join(",")
    }

    /// What holds in every course, of all that every plan relies on.
    fn common(&self, leaders: String) -> Vec<Condition> {
        let usual = self.usual();
        let members = usual.nodes().iter().map(|node| Aspect::State.is(&node.name, "up"));
        let settings =
            [Aspect::Mode, Aspect::Pause, Aspect::Role, Aspect::Request].map(|it| it.is("", it.of(usual, "")));
        let all = members.chain(settings).chain([Aspect::Writes.is("", "yes"), Aspect::Sync.is("", "steady")]);
        [Aspect::Leader.is("", leaders)].into_iter().chain(all.filter(|it| self.unmet(it).is_none())).collect()
    }

    /// Loses each member after everything that happens in the step, in one course for each leader that it can begin with.
    fn indispensable(&self, action: &Action) -> Vec<String> {
        let mut names: Vec<String> = Vec::new();
        let mut look = |moment: &Simulation| {
            names.extend(moment.indispensable().into_iter().map(|node| moment.nodes()[node].name.clone()))
        };
        let mut courses: Vec<&Simulation> = self.courses.iter().collect();
        courses.sort_by_key(|course| course.leader());
        courses.dedup_by_key(|course| course.leader());
        for mut course in courses.into_iter().cloned() {
            action.begin(&mut course, |course| {
                course.settle();
                look(course);
            });
            course.settle_with(&mut look);
            look(&course);
        }
        names.sort_unstable();
        names.dedup();
        names
    }
}
