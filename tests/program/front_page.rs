//! The first page of a report: one verdict, the tiles, the actions, the topology and the picture of an incident.

use std::fs;

use regex::Regex;

use crate::support::program::{file, finish, folder, program};

fn page(input: &str, code: i32) -> String {
    finish(program(&["report", "--format", "html"]).args(input.split(' '))).exits(code).stdout
}

/// The first group of each match.
fn all<'a>(pattern: &str, html: &'a str) -> Vec<&'a str> {
    let pattern = Regex::new(pattern).expect("a pattern");
    pattern.captures_iter(html).map(|found| found.get(1).expect("a group").as_str()).collect()
}

fn texts<'a>(class: &str, html: &'a str) -> Vec<&'a str> {
    all(&format!(r#"class="{class}">([^<]*)"#), html)
}

/// Each tile as its value and its tone: failover, switchover, data loss and downtime.
fn tiles_of(html: &str) -> Vec<String> {
    let tones = all(r#"class="tile ([^"]*)""#, html);
    texts("value", html).iter().zip(tones).map(|(value, tone)| format!("{value} ({tone})")).collect()
}

/// The roles in a member's lane of the first incident.
fn roles<'a>(member: &str, html: &'a str) -> Vec<&'a str> {
    all("<i>([^<]*)", all(&format!(r#">{member}</b>\n<div class="track"[^>]*>(.*)"#), html)[0])
}

/// The logs and tables of a recorded fault.
fn fault(name: &str) -> String {
    let entries = fs::read_dir(format!("fixtures/faults/{name}")).expect("the recording").flatten();
    let paths = entries.map(|entry| entry.path().display().to_string()).filter(|path| !path.ends_with("truth.json"));
    paths.collect::<Vec<_>>().join(" ")
}

#[test]
fn the_verdict_and_the_tiles_follow_the_cluster() {
    let mut tiles = String::new();
    for (input, code, verdict) in [
        ("status/healthy", 0, "OK"),
        ("captured/async-415-3n", 0, "OK"),
        ("captured/quorum-405-3n-nc1", 0, "WARNING"),
        ("captured/paused-415", 0, "WARNING"),
        ("status/hazards", 0, "WARNING"),
        ("captured/strict-no-standby-415", 1, "CRITICAL"),
        ("captured/failsafe-415-etcd-down", 1, "CRITICAL"),
        ("config/sample-4.1-etcd3", 0, "OK"),
    ] {
        let html = page(&format!("fixtures/{input}"), code);
        assert_eq!(texts("word", &html), [verdict], "{input}");
        tiles += &format!("{input}: {}\n", tiles_of(&html).join(", "));
        for target in all(r##"href="#([^"]*)"##, &html) {
            let places = [format!("</summary>\n<div id=\"{target}\""), format!("<li class=\"card\" id=\"{target}\"")];
            assert!(places.iter().any(|place| html.contains(place)), "{input}: {target}");
        }
    }
    insta::assert_snapshot!(tiles);
}

#[test]
fn a_page_names_the_cluster_the_time_the_fixes_and_the_members() {
    let html = page("fixtures/status/hazards", 0);
    assert_eq!(all("<h1>(.*)</h1>", &html), ["Cluster demo"]);
    assert!(texts("time", &html)[0].contains(" 2026-"));
    assert_eq!(texts("command", &html)[0], "ALTER SYSTEM RESET shared_preload_libraries;");
    assert_eq!(texts("name", &html), ["pg1", "pg2", "pg3"]);
    insta::assert_snapshot!(texts("flag", &html).join("\n"));
}

#[test]
fn only_three_actions_are_listed() {
    let path = file(
        &folder("front-actions"),
        "patroni.yml",
        "scope: demo\nname: pg1\nrestapi: {listen: 5, qq: 1}\nzz: 1\nttl: 5\n",
    );
    let html = page(&path, 0);
    assert_eq!(html.matches("<li class=\"card\"").count(), 3);
    assert!(texts("rest", &html)[0].contains("more problem"));
}

#[test]
fn an_incident_shows_the_roles_and_the_chain() {
    // The log of pg1 breaks off, and the list of members lacks it, so its state is not known.
    let html = page(&fault("primary-host-dies"), 3);
    assert!(roles("pg1", &html).ends_with(&["primary", "unknown"]), "a silent member is not drawn as a primary");
    assert!(roles("pg2", &html).ends_with(&["primary"]) && roles("pg2", &html).contains(&"replica"));
    assert!(roles("writes", &html).ends_with(&["down", "up"]));
    insta::assert_snapshot!(texts("fact", &html).join("\n"));
    assert!(!all(r#"class="marker"[^>]*>([^<]*)"#, &html).is_empty());
    let crashed = page(&fault("crash-with-start-timeout-zero"), 0);
    assert_eq!(roles("pg1", &crashed).iter().filter(|role| **role == "primary").count(), 1);
}

#[test]
fn a_night_has_one_picture_and_every_incident_in_order() {
    let html =
        page(&["db1", "db2", "db3"].map(|member| format!("fixtures/drills/4.0.5-quorum-seed3/{member}")).join(" "), 0);
    let numbers = all(r#"<div id="incident-(\d+)""#, &html);
    assert_eq!(numbers, Vec::from_iter((1..=numbers.len()).map(|number| number.to_string())));
    let mut markers = all(r##"class="marker"[^>]*href="#incident-(\d+)""##, &html);
    markers.sort_by_key(|number| number.parse::<usize>().expect("a number"));
    assert!(5 < numbers.len() && markers == numbers, "{markers:?}");
    assert_eq!(texts("name", &html)[..5], ["writes", "db1", "db2", "db3", "DCS"]);
    assert_eq!(texts("downtime", &html).len(), 1);
    assert!(!tiles_of(&html).iter().any(|tile| tile.starts_with("Unknown")));
}

#[test]
fn nothing_is_green_beside_an_ongoing_incident_or_an_unexplained_error() {
    let line = "2026-12-26 16:32:04.000 UTC [77] ERROR:  something unheard of\n";
    let unexplained = file(
        &folder("front-unexplained"),
        "pg1.log",
        format!("{line}2026-12-26 16:32:05,000 ERROR: the frobnicator is stuck\n"),
    );
    let healthy = page("fixtures/status/healthy", 0);
    let all_clear = texts("rest", &healthy)[0];
    assert!(healthy.contains("tile good"));
    for (log, code, verdict) in
        [("fixtures/faults/replica-library-missing/pg2-patroni.log", 1, "CRITICAL"), (&unexplained, 3, "UNDETERMINED")]
    {
        let html = page(&format!("fixtures/status/healthy {log}"), code);
        assert_eq!(texts("word", &html), [verdict], "{log}");
        assert!(!html.contains("tile good") && !html.contains(all_clear), "{log}");
    }
}

#[test]
fn the_verdict_weighs_an_incident() {
    let mut switchovers = String::new();
    for (name, code, verdict) in [
        ("healthy-switchovers", 0, "OK"),
        ("restart-is-pending", 0, "WARNING"),
        ("switchover-with-wrong-api-address", 3, "WARNING"),
        ("backend-killed-and-replication-password-wrong", 1, "CRITICAL"),
    ] {
        let html = page(&fault(name), code);
        assert_eq!(texts("word", &html)[0], verdict, "{name}");
        switchovers += &format!("{name}: {}\n", tiles_of(&html)[1]);
    }
    insta::assert_snapshot!(switchovers);
}

#[test]
fn a_name_is_never_markup() {
    let dump = fs::read_to_string("fixtures/captured/paused-415/dcs/etcdctl-get.simple.txt").expect("a dump");
    let html = page(&file(&folder("front-names"), "dump.txt", dump.replace("pg1", "<img>").replace("demo", "<hr>")), 0);
    assert_eq!((all("<h1>(.*)</h1>", &html)[0], texts("name", &html)[0]), ("Cluster &lt;hr&gt;", "&lt;img&gt;"));
    assert!(!html.contains("<img") && !html.contains("<hr"));
}

#[test]
fn the_actions_repeat_no_request_to_a_former_leader() {
    let html = page("fixtures/captured/sync-415-standby-crashed-expired", 0);
    assert!(texts("step", &html)[0].starts_with("Start Patroni on pg1"));
    assert!(texts("command", &html).iter().all(|command| !command.contains("--leader pg1")));
}
