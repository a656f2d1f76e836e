//! Every way out keeps its promise: with the measure written into the input, and the same question asked again, what was predicted
//! happens.

use std::collections::BTreeSet;

use patrolint_answer::prediction::{losses as losses_words, ways as words};
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::losses::Gap;
use patrolint_decision::prediction::evaluation::evaluate;
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::measure::Measure;
use patrolint_decision::prediction::outcome::Evaluation;
use patrolint_decision::prediction::ways::Way;
use patrolint_decision::prediction::{Prediction, Question, Via, predict};
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_model::cluster::Restriction;
use patrolint_model::syntax::tree::Value as Setting;
use serde_json::{Map, Value, json};

use crate::support::cluster::cluster;

const NODES: [&str; 3] = ["pg1", "pg2", "pg3"];

/// The keys of a cluster as JSON, so that a measure can be written into them.
#[derive(Clone, Debug)]
struct Input {
    config: Map<String, Value>,
    sync: Option<Value>,
    leader: Option<String>,
    failsafe: bool,
    members: Map<String, Value>,
}

impl Input {
    fn evaluated(&self, question: &Question) -> Evaluation {
        evaluate(&World::collect(&self.snapshot(), Given::default()), question)
    }

    fn predicted(&self, question: &Question) -> Prediction {
        predict(&self.snapshot(), question, Given::default())
    }

    fn snapshot(&self) -> patrolint_evidence::snapshot::ClusterSnapshot {
        let mut dcs = json!({
            "config": Value::Object(self.config.clone()).to_string(),
            "initialize": "1", "status": r#"{"optime":9000000}"#, "history": "[]",
        });
        if let Some(sync) = &self.sync {
            dcs["sync"] = json!(sync.to_string());
        }
        if let Some(leader) = &self.leader {
            dcs["leader"] = json!(leader);
        }
        if self.failsafe {
            let urls = self.members.iter().map(|(name, member)| (name.clone(), member["api_url"].clone()));
            dcs["failsafe"] = json!(Value::Object(urls.collect()).to_string());
        }
        for (name, member) in &self.members {
            dcs[format!("members/{name}")] = json!(member.to_string());
        }
        cluster(&json!({ "dcs": dcs }))
    }

    /// The cluster once these nodes are gone and their keys have expired.
    fn without(mut self, nodes: &[String]) -> Self {
        for name in nodes {
            self.members.remove(name);
            self.leader = self.leader.filter(|leader| leader != name);
        }
        self
    }

    /// Writes a measure into the keys; gives back the question to ask then.
    fn apply(&mut self, way: &Way, question: &Question) -> Question {
        let lost = match (question, &self.leader) {
            (Question::Change { .. }, _) => Vec::new(),
            (_, Some(leader)) if question.nodes().is_empty() => vec![leader.clone()],
            _ => question.nodes().to_vec(),
        };
        if let Some(sync) = &way.awaited_sync {
            self.sync = Some(json!({"leader": sync.leader, "sync_standby": sync.sync_standby, "quorum": sync.quorum}));
        }
        match &way.measure {
            Measure::AwaitSync => {}
            Measure::AwaitWal(name) => self.members[name]["xlog_location"] = json!(9_000_000),
            Measure::BringBack(name) => {
                let returns_later = lost.contains(name);
                if returns_later {
                    *self = self.clone().without(&lost);
                }
                self.members.insert(name.clone(), member(name, "replica", 9_000_000));
                if returns_later {
                    return Question::crash();
                }
            }
            Measure::Set(setting) => {
                let (name, value) = setting.entry();
                let value = match value {
                    Setting::Bool(value) => json!(value),
                    Setting::Int(value) => json!(value as i64),
                    Setting::String(value) => json!(value.as_str()),
                    other => panic!("{other:?}"),
                };
                self.config.insert(name.to_owned(), value);
                self.failsafe |= name == "failsafe_mode";
                if name == "synchronous_mode" && self.leader.is_some() {
                    self.sync = None;
                }
            }
            Measure::Free(name, restriction) => {
                let tag = match restriction {
                    Restriction::NoFailover => "nofailover",
                    Restriction::NoSync => "nosync",
                };
                self.members[name]["tags"].as_object_mut().expect("it has tags").remove(tag);
            }
            Measure::Request(kind, request) => {
                return Question::Change { kind: *kind, request: request.clone(), via: Via::Ctl };
            }
            Measure::FailoverAfterLoss(name) => {
                *self = self.clone().without(&lost);
                return Question::failover_to(name);
            }
            Measure::NameLeader(_) | Measure::Workaround(_) | Measure::Upgrade { .. } => {
                panic!("{:?} is not among these inputs", way.measure)
            }
        }
        question.clone()
    }
}

fn member(name: &str, role: &str, lsn: i64) -> Value {
    json!({"api_url": format!("http://{name}:8008/patroni"), "state": "running", "role": role, "version": "4.1.5",
           "xlog_location": lsn, "timeline": 1, "replication_state": "streaming", "tags": {}})
}

/// Clusters of up to three nodes in which something is wrong, each combination of what can be.
fn inputs() -> Vec<Input> {
    let modes = [
        (json!({}), None),
        (json!({"synchronous_mode": true}), Some(json!({"leader": "pg1", "sync_standby": "pg2"}))),
        (json!({"synchronous_mode": true, "synchronous_mode_strict": true}), Some(json!({"leader": "pg1"}))),
        (json!({"synchronous_mode": "quorum"}), Some(json!({"leader": "pg1", "sync_standby": "pg2,pg3", "quorum": 1}))),
    ];
    let tags = [json!({}), json!({"nofailover": true}), json!({"nosync": true})];
    let mut inputs = Vec::new();
    for (config, sync) in &modes {
        for paused in [false, true] {
            for (second, third) in [(0, 0), (1, 1), (1, 0), (2, 2), (0, 1)] {
                for stopped in [None, Some("pg2"), Some("pg3")] {
                    for (has_leader, lsn) in [(true, 9_000_000), (false, 9_000_000), (true, 1_000), (false, 1_000)] {
                        let mut members = Map::new();
                        for (name, tag) in NODES.into_iter().zip([0, second, third]) {
                            let is_primary = name == "pg1";
                            let mut member = member(name, if is_primary { "primary" } else { "replica" }, lsn);
                            member["tags"] = tags[tag].clone();
                            if is_primary {
                                member["xlog_location"] = json!(9_000_000);
                            }
                            members.insert(name.to_owned(), member);
                        }
                        let mut config = config.as_object().expect("an object").clone();
                        config.insert("pause".to_owned(), json!(paused));
                        let leader = has_leader.then(|| "pg1".to_owned());
                        let input = Input { config, sync: sync.clone(), leader, failsafe: false, members };
                        let gone = stopped.into_iter().chain((!has_leader).then_some("pg1"));
                        inputs.push(input.without(&gone.map(str::to_owned).collect::<Vec<_>>()));
                    }
                }
            }
        }
    }
    inputs
}

fn questions(input: &Input) -> Vec<Question> {
    let request = |candidate: &str| Request {
        leader: input.leader.clone(),
        candidate: Some(candidate.to_owned()),
        ..Request::default()
    };
    let switchover =
        |candidate: &str| Question::Change { kind: Kind::Switchover, request: request(candidate), via: Via::Ctl };
    let event = |event: Event| Question::Event { event, nodes: Vec::new() };
    let mut questions = vec![Question::crash(), switchover("pg2"), Question::failover_to("pg3")];
    if input.leader.is_some() {
        questions.extend([event(Event::DcsOutage { seconds: None }), event(Event::HostLoss)]);
    }
    questions
}

#[test]
fn every_way_out_leads_where_it_says() {
    let (mut tried, mut kinds) = (0, BTreeSet::new());
    for input in inputs() {
        for question in questions(&input) {
            let prediction = input.predicted(&question);
            for way in &prediction.ways {
                let mut changed = input.clone();
                let again = changed.apply(way, &question);
                let evaluation = changed.evaluated(&again);
                assert!(evaluation.accepted, "{question:?}\n{input:?}\n{way:?}\n{evaluation:?}");
                // One that comes back may be as far as it was, or as far as the leader: both are among what is named.
                let is_named = |winner: &String| way.winners.contains(winner);
                assert!(evaluation.winners.iter().all(is_named), "{question:?}\n{input:?}\n{way:?}\n{evaluation:?}");
                let text = format!("{:?}", way.measure);
                kinds.insert(text.split(['(', ' ']).next().unwrap_or_default().to_owned());
                tried += 1;
            }
        }
    }
    let expected = ["AwaitWal", "BringBack", "FailoverAfterLoss", "Free", "Request", "Set"];
    assert!(expected.iter().all(|kind| kinds.contains(*kind)), "{kinds:?}");
    assert!(1000 < tried, "{tried}");
}

#[test]
fn the_safest_way_comes_first_and_each_names_its_cost() {
    for input in inputs() {
        for question in questions(&input) {
            let prediction = input.predicted(&question);
            let exposed = prediction.ways.iter().map(|way| {
                let losses = way.losses.as_ref().expect("the members are few");
                assert!(words::way(way).contains(&losses_words::commits(&losses.commits)), "{way:?}");
                // A leader for whom writes wait is better than none.
                let is_stopped = matches!(losses.writes, Gap::Stop | Gap::Vacant);
                assert!(!is_stopped || !prediction.evaluation.accepted, "{way:?}");
                assert_eq!(is_stopped, words::way(way).ends_with(&losses_words::writes(&losses.writes)), "{way:?}");
                losses.commits.are_exposed()
            });
            assert!(exposed.is_sorted(), "{question:?}\n{input:?}\n{:?}", prediction.ways);
        }
    }
}

#[test]
fn what_is_refused_has_a_way_out_unless_nobody_is_left() {
    for input in inputs() {
        let prediction = input.predicted(&Question::crash());
        let is_open = !prediction.depends_on.is_empty();
        // Where a tag bars every replica, and the pause or their lag does so, too, one measure is not enough.
        let mut replicas = input.members.values().filter(|member| member["role"] == "replica");
        let is_barred = replicas.all(|member| member["tags"]["nofailover"] == true);
        let lags = input.members.values().any(|member| member["xlog_location"] == 1_000);
        let is_unknown_who_led = input.leader.is_none() && input.sync.is_none();
        let is_hopeless = is_barred && (input.config["pause"] == true || lags && is_unknown_who_led);
        assert!(
            prediction.evaluation.accepted || is_open || is_hopeless || !prediction.ways.is_empty(),
            "{input:?}\n{prediction:?}"
        );
    }
}
