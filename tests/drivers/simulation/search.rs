//! Looks for sequences of faults after which an invariant does not hold.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::chance::Chance;
use patrolint_decision::simulation::journal::{Exposure, Happening, Postgres};
use rayon::prelude::*;

use super::script::{Cluster, perform};

const STEPS: usize = 60;

/// Faults, each with what repairs it; `N` and `M` are nodes, `K` is a number of standbys.
const FAULTS: [(&str, &str); 21] = [
    ("crash N", "start N"),
    ("lose N", "start N"),
    ("stop N", "start N"),
    ("kill-patroni N", "start N"),
    ("kill-postgres N", "start N"),
    ("freeze N", "thaw N"),
    ("freeze-patroni N", "thaw N"),
    ("stall N", "thaw N"),
    ("isolate N", "mend N"),
    ("lose-dcs N", "mend N"),
    ("cut N M", "mend N"),
    ("stop-dcs", "start-dcs"),
    ("restart N", "start N"),
    ("write 2000000", "start N"),
    ("switchover", "switchover N"),
    ("schedule N 25", "start N"),
    ("failover N", "start N"),
    ("tag N {nosync: true}", "tag N {}"),
    ("tag N {nofailover: true}", "tag N {}"),
    ("set pause: true", "set pause: false"),
    ("set synchronous_node_count: K", "set synchronous_node_count: K"),
];

/// Further faults of clusters in the sites `a` and `b`.
const SITE_FAULTS: [(&str, &str); 5] = [
    ("site lose N", "site start N"),
    ("site isolate N", "site mend N"),
    ("switch-site a", "switch-site b"),
    ("set synchronous_cross_site: local_only", "set synchronous_cross_site: remote_only"),
    ("set synchronous_cross_site: prefer_local", "set synchronous_cross_site: balanced"),
];

/// What must not happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Breach {
    /// Two processes take the leader key for their own.
    TwoHolders,
    /// Two primaries run, though Patroni was never dead, hung or paused.
    TwoPrimaries,
    /// The leader is a primary after which another node was promoted, or held the key.
    Superseded,
    /// Standbys can acknowledge a commit of which an election need not hear.
    NoOverlap,
    /// An acknowledged commit is lost, and none of Patroni's documented exceptions applies.
    Loses(Exposure),
    /// After every fault is repaired, each HA loop of a node raises.
    Raises,
    /// After every fault is repaired, nobody can write.
    Stalls(Stall),
}

/// What stands in the way of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stall {
    /// A request in `/failover`.
    Request,
    /// `/failsafe` lacks a member.
    Failsafe,
    /// Neither.
    Other,
}

/// A cluster, a seed, and what is done to it.
#[derive(Clone)]
pub struct Sequence {
    cluster: Arc<Cluster>,
    seed: u64,
    steps: Vec<String>,
}

/// A simulation under observation.
#[derive(Clone)]
struct Watched {
    simulation: Simulation,
    /// So much of the journal is judged.
    judged: usize,
    /// The last holder of the key in that part, and a bit for each primary at its end.
    holder: Option<usize>,
    primaries: u32,
    is_supervised: bool,
    breach: Option<Breach>,
}

impl Watched {
    fn of(simulation: Simulation) -> Self {
        let holder = simulation.leader();
        Self {
            simulation,
            holder,
            primaries: holder.map_or(0, |node| 1 << node),
            judged: 0,
            is_supervised: true,
            breach: None,
        }
    }

    fn perform(&mut self, step: &str) {
        self.is_supervised &= !["kill-patroni", "freeze", "set pause"].iter().any(|verb| step.starts_with(verb));
        perform(&mut self.simulation, step);
        let simulation = &self.simulation;
        let lost = simulation.journal[self.judged..].iter().find_map(|moment| match moment.what {
            Happening::Loses(why) if Exposure::Unsupervised < why => Some(Breach::Loses(why)),
            Happening::Postgres(state) => {
                self.primaries =
                    self.primaries & !(1 << moment.node?) | u32::from(state == Postgres::Primary) << moment.node?;
                None
            }
            Happening::Leader(Some(ref name)) => {
                let node = simulation.index(name)?;
                (self.holder.replace(node) != Some(node) && self.primaries & 1 << node != 0)
                    .then_some(Breach::Superseded)
            }
            _ => None,
        });
        let primaries = simulation.nodes().iter().filter(|node| node.postgres == Postgres::Primary).count();
        let of_state = [
            (1 < simulation.holders(), Breach::TwoHolders),
            (self.is_supervised && 1 < primaries, Breach::TwoPrimaries),
            (simulation.is_superseded(), Breach::Superseded),
            (!simulation.quorums_overlap(), Breach::NoOverlap),
        ];
        self.breach = self.breach.or(lost).or(of_state.into_iter().find_map(|(is_so, breach)| is_so.then_some(breach)));
        self.judged = simulation.journal.len();
    }

    /// Repairs everything, twice, for a watchdog may still fire; then the cluster has to work.
    fn finish(&mut self) {
        let names: Vec<String> = self.simulation.nodes().iter().map(|node| node.name.clone()).collect();
        for _ in 0..2 {
            for name in &names {
                ["thaw N", "mend N", "start N", "tag N {}"]
                    .iter()
                    .for_each(|repair| perform(&mut self.simulation, &repair.replace('N', name)));
            }
            ["start-dcs", "set pause: false", "rest"].iter().for_each(|step| self.perform(step));
            if self.simulation.serves() {
                break;
            }
        }
        let is_short = self.simulation.cluster().failsafe.as_ref().is_some_and(|listed| listed.len() < names.len());
        let stall = match self.simulation.request() {
            Some(_) => Stall::Request,
            None if is_short => Stall::Failsafe,
            None => Stall::Other,
        };
        let raises = self.simulation.nodes().iter().any(|node| node.raised.is_some());
        self.breach = self
            .breach
            .or(raises.then_some(Breach::Raises))
            .or((!self.simulation.serves()).then_some(Breach::Stalls(stall)));
    }
}

impl Sequence {
    /// Reads what it is printed as.
    pub fn read(text: &str) -> Self {
        let [cluster, seed, ref steps @ ..] = text.split("; ").collect::<Vec<_>>()[..] else { panic!("{text}") };
        Self {
            cluster: Arc::new(Cluster::of(cluster)),
            seed: seed.parse().expect("a seed"),
            steps: steps.iter().map(ToString::to_string).collect(),
        }
    }

    /// The cluster in the end, and the first breach.
    pub fn run(&self, is_traced: bool) -> (Simulation, Option<Breach>) {
        let mut watched = Watched::of(self.cluster.simulation(self.seed));
        watched.simulation.is_traced = is_traced;
        for step in &self.steps {
            watched.perform(step);
            if watched.breach.is_some() {
                return (watched.simulation, watched.breach);
            }
        }
        watched.finish();
        (watched.simulation, watched.breach)
    }

    /// Each sequence has a few kinds of faults, so that they meet often. A third of its steps are faults or repairs; the rest lets time
    /// pass, from milliseconds to half a minute.
    fn random(clusters: &[Arc<Cluster>], faults: &[(&str, &str)], seed: u64) -> Self {
        let mut chance = Chance::new(!seed);
        let mut below = |count: usize| chance.between(0, count as i64 - 1) as usize;
        let cluster = Arc::clone(&clusters[below(clusters.len())]);
        let nodes: usize = cluster.words.split(' ').nth(1).and_then(|count| count.parse().ok()).expect("a number");
        let kinds: Vec<(&str, &str)> = (0..2 + below(4)).map(|_| faults[below(faults.len())]).collect();
        let step = |_| {
            let (fault, repair) = kinds[below(kinds.len())];
            let words = match below(6) {
                0 => fault,
                1 => repair,
                _ => return format!("wait {}", [50, 1000, 8000, 30_000].map(&mut below)[below(4)]),
            };
            let [node, other, count] = [nodes, nodes, nodes - 1].map(|count| 1 + below(count));
            words
                .replace('N', &format!("pg{node}"))
                .replace('M', &format!("pg{other}"))
                .replace('K', &count.to_string())
        };
        Self { cluster, seed, steps: (0..STEPS).map(step).collect() }
    }

    /// Without every step that the breach does not need.
    fn minimised(mut self, breach: Breach) -> Self {
        for _ in 0..3 {
            for index in (0..self.steps.len()).rev() {
                let mut shorter = self.clone();
                let gone = shorter.steps.remove(index);
                let time = |step: &str| step.strip_prefix("wait ")?.parse::<u64>().ok();
                let mut merged = shorter.clone();
                if let Some(sum) = time(&gone).and_then(|gone| Some(gone + time(shorter.steps.get(index)?)?)) {
                    merged.steps[index] = format!("wait {sum}");
                }
                let tries = [shorter, merged]
                    .into_iter()
                    .flat_map(|it| (0..8).map(move |more| Self { seed: it.seed + more, ..it.clone() }));
                self = tries.into_iter().find(|it| it.run(false).1 == Some(breach)).unwrap_or(self);
            }
        }
        self
    }
}

impl fmt::Display for Sequence {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}; {}; {}", self.cluster.words, self.seed, self.steps.join("; "))
    }
}

/// What a search has found.
#[derive(Default)]
pub struct Tally {
    pub sequences: u64,
    /// How often each breach occurred, with the first sequences.
    pub breaches: BTreeMap<Breach, (u64, Vec<Sequence>)>,
}

impl Tally {
    /// So many sequences are kept of a breach.
    const KEPT: usize = 6;

    fn of(breach: Option<Breach>, sequence: impl FnOnce() -> Sequence) -> Self {
        Self { sequences: 1, breaches: breach.map(|breach| (breach, (1, vec![sequence()]))).into_iter().collect() }
    }

    fn and(mut self, other: Self) -> Self {
        self.sequences += other.sequences;
        for (breach, (count, sequences)) in other.breaches {
            let known = self.breaches.entry(breach).or_default();
            known.0 += count;
            known.1.extend(sequences.into_iter().take(Self::KEPT - known.1.len()));
        }
        self
    }

    /// Whether there never were two holders of the key, the quorums always overlapped, and each loss has a known cause.
    pub fn invariants_hold(&self) -> bool {
        ![Breach::TwoHolders, Breach::NoOverlap, Breach::Loses(Exposure::Unexplained)]
            .iter()
            .any(|breach| self.breaches.contains_key(breach))
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (breach, (count, sequences)) in &self.breaches {
            writeln!(out, "{breach:?}: {count}")?;
            let mut short: Vec<Sequence> = sequences.par_iter().map(|it| it.clone().minimised(*breach)).collect();
            short.sort_by_key(|sequence| sequence.steps.len());
            short.iter().try_for_each(|sequence| writeln!(out, "  {sequence}"))?;
        }
        write!(out, "{} sequences ", self.sequences)
    }
}

/// One sequence for each seed on clusters without sites, most of them on 4.1.5.
pub fn random(seeds: Range<u64>) -> Tally {
    let mut clusters = Vec::new();
    for releases in ["4.1.5", "4.1.5", "4.1.5", "4.1.5", "4.0.5", "3.3.11", "2.1.7", "3.3.11,4.1.5"] {
        for kind in [
            "2 on",
            "3 off",
            "3 on",
            "4 on count=2",
            "2 quorum",
            "3 quorum",
            "4 quorum",
            "4 quorum count=2",
            "5 quorum count=2",
        ] {
            for flags in ["", " strict", " failsafe", " watchdog"]
                .iter()
                .filter(|_| releases.starts_with('4') || !kind.contains("quorum"))
            {
                clusters.push(Arc::new(Cluster::of(&format!("{releases} {kind}{flags}"))));
            }
        }
    }
    sample(&clusters, &FAULTS, seeds)
}

/// One sequence for each seed on 5.0.0, in each mode of `synchronous_cross_site`, and on a mix with 4.1.6.
///
/// In strict mode each of the two sites has two members, so that a repaired cluster has an eligible standby in every mode.
pub fn with_sites(seeds: Range<u64>) -> Tally {
    let mut clusters = Vec::new();
    for cross in ["any", "balanced", "local_only", "remote_only", "prefer_local", "prefer_remote"] {
        for mode in ["on", "quorum"] {
            for (nodes, flags) in [
                ("5.0.0 3", "sites=a,a,b"),
                ("5.0.0 3", "sites=a,b,- backoff=20"),
                ("5.0.0 4", "sites=a,b strict"),
                ("5.0.0 4", "sites=a,b count=2"),
                ("5.0.0 5", "sites=a,b count=2 strict"),
                ("5.0.0,5.0.0,4.1.6 3", "sites=a,b,-"),
            ] {
                clusters.push(Arc::new(Cluster::of(&format!("{nodes} {mode} {flags} cross={cross}"))));
            }
        }
    }
    sample(&clusters, &[&FAULTS[..], &SITE_FAULTS[..]].concat(), seeds)
}

fn sample(clusters: &[Arc<Cluster>], faults: &[(&str, &str)], seeds: Range<u64>) -> Tally {
    let tally = |sequence: Sequence| Tally::of(sequence.run(false).1, || sequence);
    seeds.into_par_iter().map(|seed| tally(Sequence::random(clusters, faults, seed))).reduce(Tally::default, Tally::and)
}

/// Every sequence of so many faults and repairs on 4.1.5, each at once, in the middle of what the one before sets off, or after it.
pub fn exhaust(depth: usize) -> Tally {
    const KINDS: [&str; 9] = [
        "2 on",
        "2 quorum strict",
        "3 off",
        "3 on",
        "3 on strict",
        "3 quorum",
        "4 on count=2",
        "4 quorum",
        "4 quorum count=2",
    ];
    let tally = |kind| {
        let start = Sequence { cluster: Arc::new(Cluster::of(&format!("4.1.5 {kind}"))), seed: 0, steps: Vec::new() };
        branch(&Watched::of(start.cluster.simulation(0)), &start, depth)
    };
    KINDS.into_iter().map(tally).fold(Tally::default(), Tally::and)
}

fn branch(watched: &Watched, sequence: &Sequence, depth: usize) -> Tally {
    if depth == 0 || watched.breach.is_some() {
        let mut last = watched.clone();
        last.finish();
        return Tally::of(last.breach, || sequence.clone());
    }
    let (nodes, config) = (watched.simulation.nodes(), watched.simulation.config());
    let is_done = |step: &str| sequence.steps.iter().any(|done| done == step);
    let of_nodes = nodes.iter().flat_map(|node| {
        [FAULTS[0], FAULTS[2], FAULTS[7], FAULTS[8]]
            .map(|pair| <[_; 2]>::from(pair).map(|it| it.replace('N', &node.name)))
    });
    let toggled = of_nodes
        .chain([["stop-dcs", "start-dcs"].map(str::to_owned)])
        .map(|[fault, repair]| if is_done(&fault) { repair } else { fault });
    let counts =
        (1..nodes.len() as i128).filter(|count| config.synchronous_mode && *count != config.synchronous_node_count);
    let steps: Vec<String> = toggled
        .chain(["switchover".to_owned()])
        .chain(counts.map(|count| format!("set synchronous_node_count: {count}")))
        .collect();
    let pauses: &[&str] = if depth == 1 { &["rest"] } else { &["wait 1", "events 3", "rest"] };
    let tally = |(step, pause): (&String, &&str)| {
        let (mut watched, mut sequence) = (watched.clone(), sequence.clone());
        for step in [step, *pause] {
            watched.perform(step);
            sequence.steps.push(step.to_owned());
        }
        branch(&watched, &sequence, depth - 1)
    };
    steps
        .par_iter()
        .flat_map_iter(|step| pauses.iter().map(move |pause| (step, pause)))
        .map(tally)
        .reduce(Tally::default, Tally::and)
}
