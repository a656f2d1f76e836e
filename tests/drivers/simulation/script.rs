//! Clusters and stimuli in a few words each. `tests/live` writes the same words.

use std::collections::BTreeMap;

use patrolint::Given;
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::journal::{Happening, Moment};
use patrolint_decision::simulation::node::Watchdog;
use patrolint_decision::simulation::stimulus::{Stimulus, Touch};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::upkeep::Upkeep;
use patrolint_evidence::world::World;
use patrolint_formats::input::RawFile;
use patrolint_model::cluster::Tags;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::yaml;
use serde_json::{Map, Value, json};

/// What simulations begin with.
pub struct Cluster {
    pub words: String,
    world: World,
    upkeep: BTreeMap<String, Upkeep>,
}

impl Cluster {
    /// A cluster at rest that pg1 leads: `RELEASES NODES MODE [count=N] [strict] [failsafe] [watchdog] [sites=SITES]
    /// [cross=MODE] [backoff=SECONDS]`. Releases and sites are separated by commas, and taken in turn; `-` is no site.
    pub fn of(words: &str) -> Self {
        let [releases, nodes, mode, ref flags @ ..] = words.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{words}")
        };
        let names: Vec<String> =
            (1..=nodes.parse().expect("a number")).map(|number: u8| format!("pg{number}")).collect();
        let option = |name: &str| flags.iter().find_map(|flag| flag.strip_prefix(name)?.strip_prefix('='));
        let count: usize = option("count").map_or(1, |count| count.parse().expect("a number"));
        let mut config = json!({
            "synchronous_mode": mode, "synchronous_node_count": count, "synchronous_mode_strict": flags.contains(&"strict"),
            "failsafe_mode": flags.contains(&"failsafe"), "postgresql": {"use_pg_rewind": true},
        });
        for (flag, key) in [("cross", "synchronous_cross_site"), ("backoff", "primary_race_backoff")] {
            if let Some(value) = option(flag) {
                config[key] = json!(value);
            }
        }
        let urls: Map<_, _> =
            names.iter().map(|name| (name.clone(), json!(format!("http://{name}:8008/patroni")))).collect();
        let mut keys =
            json!({"config": config, "leader": "pg1", "initialize": "1", "status": {"optime": 9000}, "failsafe": urls});
        if mode != "off" {
            let standbys = if mode == "quorum" { &names[1..] } else { &names[1..=count] };
            keys["sync"] =
                json!({"leader": "pg1", "sync_standby": standbys.join(","), "quorum": standbys.len() - count});
        }
        for (name, release) in names.iter().zip(releases.split(',').cycle()) {
            let role = if name == "pg1" { "master" } else { "replica" };
            keys[format!("members/{name}")] = json!({"api_url": urls[name], "state": "running", "role": role, "version": release, "xlog_location": 9000, "timeline": 1});
        }
        let sites = names.iter().zip(option("sites").unwrap_or("-").split(',').cycle());
        for (name, site) in sites.filter(|(_, site)| *site != "-") {
            keys[format!("members/{name}")]["site"] = json!(site);
            if name == "pg1" {
                keys["status"]["current_site"] = json!(site);
            }
        }
        let mut cluster = Self::of_keys(&keys);
        cluster.upkeep.values_mut().for_each(|upkeep| upkeep.requires_watchdog = flags.contains(&"watchdog"));
        Self { words: words.to_owned(), ..cluster }
    }

    /// The cluster of these keys.
    pub fn of_keys(keys: &Value) -> Self {
        let line = |(key, value): (&String, &Value)| {
            format!("/service/demo/{key}\n{}\n", value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        let dump: String = keys.as_object().expect("keys").iter().map(line).collect();
        let file = RawFile { name: "dump.txt".to_owned(), bytes: dump.into(), named: true, unread: None };
        let cluster = &Snapshot::assemble(vec![file]).expect("a dump").clusters[0];
        Self {
            words: String::new(),
            world: World::collect(cluster, Given::default()),
            upkeep: Upkeep::of_members(cluster, &[]),
        }
    }

    pub fn simulation(&self, seed: u64) -> Simulation {
        Simulation::of(&self.world, &self.upkeep, seed).expect("a small cluster")
    }
}

/// Does what the words describe: `crash pg1`, `cut pg1 pg2`, `site lose pg1`, `set pause: true`, `wait 500`.
pub fn perform(simulation: &mut Simulation, words: &str) {
    let (verb, rest) = words.split_once(' ').unwrap_or((words, ""));
    let (name, value) = rest.split_once(' ').unwrap_or((rest, ""));
    let named = |name: &str| Some(name.to_owned()).filter(|name| !name.is_empty());
    let request =
        || Request { leader: simulation.cluster().leader.clone(), candidate: named(name), ..Request::default() };
    let stimulus = match verb {
        "wait" => return simulation.run_for(rest.parse().expect("milliseconds")),
        "rest" => {
            simulation.settle();
            return;
        }
        // Until so many more things have happened.
        "events" => {
            let (count, until) = (
                simulation.journal.iter().filter(|it| !is_line(it)).count() + rest.parse::<usize>().expect("a number"),
                simulation.now() + 100_000,
            );
            while simulation.journal.iter().filter(|it| !is_line(it)).count() < count
                && simulation.now() < until
                && simulation.step()
            {}
            return;
        }
        "rename" => {
            simulation.index(value).or_else(|| simulation.add(value, simulation.index(name)));
            return;
        }
        // The same on every node in the site of the named one.
        "site" => {
            let site = &simulation.nodes()[simulation.index(value).expect("a member")].site;
            let nodes = simulation.nodes().iter().filter(|node| node.site == *site);
            let steps: Vec<String> = nodes.map(|node| format!("{name} {}", node.name)).collect();
            return steps.iter().for_each(|step| perform(simulation, step));
        }
        "switch-site" => Stimulus::Api(Kind::Switchover, Request { candidate: None, site: named(name), ..request() }),
        "stop-dcs" => Stimulus::StopDcs,
        "start-dcs" => Stimulus::StartDcs,
        "write" => Stimulus::Write(rest.parse().expect("bytes")),
        "set" => Stimulus::Set(rest.to_owned()),
        "switchover" => Stimulus::Api(Kind::Switchover, request()),
        "failover" => Stimulus::Api(Kind::Failover, Request { leader: None, ..request() }),
        "request" => Stimulus::Key(request()),
        "schedule" => {
            let seconds = simulation.now() / 1000 + value.parse::<i64>().expect("seconds");
            let at = format!("1970-01-01T{:02}:{:02}:{:02}+00:00", seconds / 3600, seconds / 60 % 60, seconds % 60);
            Stimulus::Api(Kind::Switchover, Request { scheduled_at: Some(at), ..request() })
        }
        _ => Stimulus::On(simulation.index(name).expect("a member"), touch(simulation, verb, value)),
    };
    simulation.apply(&stimulus);
}

fn is_line(moment: &Moment) -> bool {
    matches!(moment.what, Happening::Logs(..))
}

fn touch(simulation: &Simulation, verb: &str, value: &str) -> Touch {
    match (verb, value) {
        ("crash", _) => Touch::Crash,
        ("lose", _) => Touch::LoseHost,
        ("kill-patroni", _) => Touch::KillPatroni,
        ("kill-postgres", _) => Touch::KillPostgres,
        ("freeze", _) => Touch::Freeze,
        ("freeze-patroni", _) => Touch::FreezePatroni,
        ("stall", _) => Touch::Stall,
        ("thaw", _) => Touch::Thaw,
        ("isolate", _) => Touch::Isolate,
        ("lose-dcs", _) => Touch::LoseDcs,
        ("cut", other) => Touch::Cut(simulation.index(other).expect("a member")),
        ("mend", _) => Touch::Mend,
        ("expire", _) => Touch::Expire,
        ("stop", _) => Touch::Stop,
        ("start", _) => Touch::Start,
        ("restart", _) => Touch::Restart,
        ("reinit", _) => Touch::Reinit,
        ("promote", _) => Touch::Promote,
        ("tag", tags) => {
            let tags = yaml::parse(SourceId(0), tags).expect("YAML");
            Touch::Tag(Tags::read(Some(&tags), simulation.nodes()[0].behaviours).expect("tags"))
        }
        ("watchdog", "/nowhere") => Touch::Watchdog(Watchdog::Missing),
        ("watchdog", "/dev/null") => Touch::Watchdog(Watchdog::Fails),
        ("watchdog", _) => Touch::Watchdog(Watchdog::None),
        ("announce", other) => Touch::Announce(simulation.index(other)),
        _ => panic!("{verb} is no stimulus"),
    }
}
