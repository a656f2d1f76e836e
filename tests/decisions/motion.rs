//! Positions that grow until the leader dies: whoever wins at positions that are possible then is among those named.

use patrolint_decision::motion;
use patrolint_decision::prediction::evaluation::evaluate;
use patrolint_decision::prediction::open::{Fact, undecided};
use patrolint_decision::prediction::{Question, catching_up};
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_incidents::loading;
use serde_json::{Value, json};

use crate::decisions::quorum::lines;
use crate::support::cluster::cluster;

/// The facts with final positions: those of the nodes that still receive WAL, by their number, and all others as reported.
fn ended(world: &World, position: impl Fn(usize) -> i128) -> World {
    let mut ended = world.clone();
    for (number, (name, _)) in motion::advancing(world).enumerate() {
        ended.suppose_received(name, position(number));
    }
    // Nobody receives anything any more.
    for node in ended.nodes.values_mut() {
        (node.streaming, node.restores) = (Some(false), false);
    }
    ended
}

#[test]
fn who_wins_at_possible_positions_is_named() {
    let (mut races, mut undecided_ones) = (0, 0);
    for line in lines("fixtures/oracle/verdicts-0.jsonl.gz").iter().take(600) {
        let snapshot = cluster(&line["scenario"]);
        let world = World::collect(&snapshot, Given::default());
        let advancing = motion::advancing(&world).count();
        let cascades = world.nodes.values().any(|node| node.local.tags.replicatefrom.is_some());
        if advancing == 0 || cascades {
            continue;
        }
        let crash = Question::crash();
        let named = evaluate(&world, &crash);
        // As reported, as far as the leader is known to be, and a little farther.
        let places = [0, motion::written(&world), motion::written(&world) + 1];
        for choice in 0..places.len().pow(advancing as u32) {
            let position = |number: usize| places[choice / places.len().pow(number as u32) % places.len()];
            let winners = evaluate(&ended(&world, position), &crash).winners;
            let id = &line["scenario"]["id"];
            if named.winners.is_empty() && !winners.is_empty() {
                let (facts, _) = undecided(&snapshot, &world, &crash, &named);
                let is_open = facts.iter().any(|fact| matches!(fact.missing.fact, Fact::Received { .. }));
                let late = catching_up(&world, &crash, &named);
                let is_late = winners.iter().all(|winner| late.contains(winner));
                assert!(is_open || is_late, "{id}: {winners:?} may take over, and only {late:?} are said to catch up");
                undecided_ones += 1;
            } else {
                let is_named = winners.iter().all(|winner| named.winners.contains(winner));
                assert!(is_named, "{id}: {winners:?} take over, not {:?}", named.winners);
                let takes_over = !winners.is_empty() || named.winners.is_empty();
                assert!(takes_over, "{id}: nobody takes over, although {:?} are named", named.winners);
            }
            races += 1;
        }
    }
    assert!(2000 < races && 50 < undecided_ones, "{undecided_ones} of {races}");
}

/// A cluster with the leader pg1 whose other members have these facts in their keys beside the usual ones.
fn with_members(members: [Value; 2]) -> World {
    let key = |name: &str, role: &str, more: &Value| {
        let mut key = json!({"api_url": format!("http://{name}:8008/patroni"), "state": "running", "role": role, "version": "4.1.5",
                             "xlog_location": 9_000_000, "timeline": 1, "replication_state": "streaming", "tags": {}});
        for (field, value) in more.as_object().into_iter().flatten() {
            key[field] = value.clone();
        }
        key.to_string()
    };
    // Who is at an address answers there.
    let leader = json!({"state": "running", "role": "primary", "timeline": 1, "server_version": 160_001,
                        "patroni": {"name": "pg1", "version": "4.1.5"}, "xlog": {"location": 9_000_000}});
    let mut rest = json!({"pg1": leader});
    for (name, member) in ["pg2", "pg3"].into_iter().zip(&members) {
        if member["api_url"] == "http://pg1:8008/patroni" {
            rest[name] = leader.clone();
        }
    }
    let snapshot = cluster(&json!({
        "dcs": {
            "config": "{}", "initialize": "1", "status": r#"{"optime":9000000}"#, "history": "[]", "leader": "pg1",
            "members/pg1": key("pg1", "primary", &json!({})),
            "members/pg2": key("pg2", "replica", &members[0]),
            "members/pg3": key("pg3", "replica", &members[1]),
        },
        "rest": rest,
    }));
    World::collect(&snapshot, Given::default())
}

#[test]
fn an_address_that_leads_to_the_lost_leader_answers_no_more() {
    let world = with_members([json!({}), json!({"api_url": "http://pg1:8008/patroni"})]);
    let winners = evaluate(&world, &Question::crash()).winners;
    assert!(winners.iter().any(|winner| winner == "pg2"), "{winners:?}");
}

#[test]
fn a_cascading_standby_gets_no_farther_than_its_upstream() {
    let winners = |priority: i64| {
        let tags = json!({"tags": {"failover_priority": priority}});
        let world = with_members([tags, json!({"tags": {"replicatefrom": "pg2"}})]);
        evaluate(&world, &Question::crash()).winners
    };
    assert_eq!(winners(1), ["pg2", "pg3"]);
    assert_eq!(winners(2), ["pg2"]);
}

#[test]
fn a_cascading_standby_need_not_be_in_the_list_of_the_leader() {
    let member = |name: &str, role: &str, tags: &str| {
        format!(
            r#"/service/a/members/{name}
{{"api_url":"http://{name}:8008/patroni","state":"running","role":"{role}","version":"2.1.7","timeline":1,"xlog_location":9,"tags":{{{tags}}}}}
"#
        )
    };
    let dump = "/service/a/config\n{}\n/service/a/leader\npg1\n".to_owned()
        + &member("pg1", "master", "")
        + &member("pg2", "replica", "")
        + &member("pg3", "replica", r#""replicatefrom":"pg2""#).replace(":9,", ":8,");
    let answer = json!({"state": "running", "role": "master", "timeline": 1, "xlog": {"location": 9}, "patroni": {"version": "2.1.7", "scope": "a"},
        "replication": [{"application_name": "pg2", "state": "streaming", "sync_state": "async"}]});
    let files = [patrolint::File::new("dump.txt", dump), patrolint::File::new("pg1.json", answer.to_string())];
    let prediction = loading::load(files, Default::default()).and_then(|it| it.predict(&Question::crash()));
    assert_eq!(prediction.expect("a cluster").evaluation.winners, ["pg2", "pg3"]);
}
