//! What the real programs write in their many forms is read to the same events.

use patrolint_formats::log::Program;
use patrolint_incidents::loading;
use patrolint_logs::message::catalogue::EventClass;
use serde_json::Value;

use super::{changes, diagnose, events, names_in, read};

#[test]
fn every_form_and_language_of_postgresql_tells_the_same_story() {
    let times: Value = serde_json::from_str(&read("postgresql/times.json")).expect("JSON");
    let names: Vec<String> = names_in("postgresql").into_iter().filter(|name| name != "times.json").collect();
    assert!(20 < names.len());
    for name in names {
        let events = events(&[(&name, read(&format!("postgresql/{name}")))]);
        let failures: Vec<_> = events.iter().filter(|event| event.is_error()).collect();
        let field = |id: &str, field: &str| {
            failures.iter().find(|event| event.id == Some(id)).and_then(|event| event.field(field))
        };
        assert_eq!(field("postgres.password_failed", "user"), Some("alice"), "{name}");
        assert_eq!(field("postgres.process_killed", "signal"), Some("9"), "{name}");
        assert_eq!(field("postgres.invalid_parameter_value", "parameter"), Some("work_mem"), "{name}");
        assert!(failures.iter().all(|event| event.id.is_some()), "{name}: {failures:#?}");
        assert_eq!(events.iter().filter(|event| event.class == EventClass::Client).count(), 1, "{name}");
        assert!(
            events.iter().all(|event| event.program == Some(Program::Postgres) && event.writer().is_none()),
            "{name}"
        );
        // IST is the name of three zones.
        if !["prefix-empty.log", "zone-kolkata.log"].contains(&name.as_str()) {
            let began: jiff::Timestamp = times[&name].as_str().expect("a time").parse().expect("a time");
            let late = events[0].time.expect("it has times").seconds() - began.as_second() as f64;
            assert!((-1.0..5.0).contains(&late), "{name}: {late}");
        }
    }
}

#[test]
fn every_mode_and_locale_of_journalctl_shows_the_same_switchover() {
    let read_one = |name: &str| diagnose(&[(name, read(&format!("journal/{name}")))]);
    let expected = read_one("short-iso.log");
    assert_eq!(changes(&expected), [r#"Switchover Accepted Some("pg1") Some("pg2")"#]);
    for name in names_in("journal") {
        let report = read_one(&name);
        // The modes with many fields are recorded only from after the request on.
        let incident = &report.diagnosis.incidents[0];
        if ["export.log", "json.json", "json-pretty.json", "verbose.log"].contains(&name.as_str()) {
            assert_eq!(incident.winner.as_deref(), Some("pg2"), "{name}");
        } else {
            assert_eq!(
                (changes(&report), incident.time),
                (changes(&expected), expected.diagnosis.incidents[0].time),
                "{name}"
            );
        }
        let events = &report.diagnosis.material.timeline.events;
        assert!(events.iter().all(|event| event.id.is_some() && event.member.is_some()), "{name}");
    }
}

#[test]
fn the_lines_of_the_other_programs_are_their_events() {
    for name in names_in("programs").iter().filter_map(|name| name.strip_suffix(".log")) {
        let events = events(&[("server.log", read(&format!("programs/{name}.log")))]);
        for id in read(&format!("programs/{name}.ids")).lines().filter(|id| *id != "-") {
            assert!(events.iter().any(|event| event.id == Some(id)), "{name}: {id}");
        }
    }
}

#[test]
fn a_real_failover_has_three_programs_in_one_order() {
    let files: Vec<_> = names_in("failover")
        .into_iter()
        .filter(|name| name.ends_with(".log"))
        .map(|name| (read(&format!("failover/{name}")), name))
        .collect();
    let events = events(&files.iter().map(|(text, name)| (name, text)).collect::<Vec<_>>());
    let mut rest = events.iter();
    for (id, member) in [
        ("patroni.initialized", Some("pg1")),
        ("etcd.leader_lost", None),
        ("patroni.demotes", Some("pg1")),
        ("postgres.shutdown_requested", Some("pg1")),
        ("patroni.promoted", Some("pg2")),
        ("postgres.promote_requested", Some("pg2")),
        ("patroni.promoted", Some("pg3")),
        ("postgres.streaming_started", Some("pg2")),
    ] {
        assert!(rest.any(|event| event.id == Some(id) && event.member.as_deref() == member), "{id} of {member:?}");
    }
    assert!(events.iter().any(|event| event.id == Some("patroni.leads") && 20 < event.count));
}

#[test]
fn prose_above_pasted_yaml_is_no_error() {
    let ticket = "Our leader changes every night, and we do not know why: nobody touches it.\n\nscope: demo\nname: pg1\n\
                  etcd3:\n  host: 10.0.0.9:2379\nrestapi:\n  listen: 0.0.0.0:8008\npostgresql:\n  data_dir: /data\n";
    let analysis = loading::load([patrolint::File::new("ticket.txt", ticket)], patrolint::Options::default())
        .expect("it has YAML");
    assert_eq!(analysis.show().nodes.len(), 1);
    let findings = analysis.check().findings;
    assert!(!findings.iter().any(|finding| finding.slug.contains("yaml")), "{findings:#?}");
}
