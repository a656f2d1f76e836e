//! Recorded logs, put through random stacks of clocks, envelopes, rotation and duplication, show the same incidents.

use base64::Engine;
use jiff::SignedDuration;
use jiff::civil::DateTime;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::json;

use super::{changes, diagnose, read};

const MEMBERS: [&str; 3] = ["pg1", "pg2", "pg3"];

const DATE_FORMATS: [&str; 5] = ["%F %T%.3f", "%d.%m.%Y %T", "%m/%d/%Y %I:%M:%S %p", "%a %b %e %T %Y", "%FT%T%.6f"];

/// What happens to the log of one member.
#[derive(Clone, Debug)]
struct Disguise {
    zone_minutes: i64,
    skew_ms: i64,
    date_format: usize,
    prefixes: Vec<usize>,
    container: usize,
    /// After which share of the lines the log is rotated, in percent.
    rotation: Option<usize>,
    has_copy: bool,
}

fn disguise() -> impl Strategy<Value = Disguise> {
    let zones = prop::sample::select(vec![0, 0, 60, -300, 330, 540]);
    let skews = prop_oneof![Just(0), -30_000..=30_000_i64];
    let layers = (0..DATE_FORMATS.len(), prop::collection::vec(0..7_usize, 0..3), 0..8_usize);
    (zones, skews, layers, prop::option::of(5..95_usize), any::<bool>()).prop_map(
        |(zone_minutes, skew_ms, (date_format, prefixes, container), rotation, has_copy)| Disguise {
            zone_minutes,
            skew_ms,
            date_format,
            prefixes,
            container,
            rotation,
            has_copy,
        },
    )
}

impl Disguise {
    /// Patroni's own lines on this member's clock, each with that time.
    fn lines(&self, log: &str) -> Vec<(DateTime, String)> {
        let shift = SignedDuration::from_millis(self.skew_ms + self.zone_minutes * 60_000);
        let line = |line: &str| {
            let time =
                DateTime::strptime("%F %T%.3f", line.get(..23).filter(|time| time.contains(','))?.replace(',', "."))
                    .ok()?
                    + shift;
            let written = time.strftime(DATE_FORMATS[self.date_format]).to_string();
            Some((
                time,
                format!("{}{}", if self.date_format == 0 { written.replace('.', ",") } else { written }, &line[23..]),
            ))
        };
        log.lines().filter_map(line).collect()
    }

    fn utc(&self, time: DateTime) -> String {
        (time - SignedDuration::from_mins(self.zone_minutes)).strftime("%FT%T%.6fZ").to_string()
    }

    fn prefixed(&self, host: &str, time: DateTime, line: &str) -> String {
        self.prefixes.iter().fold(line.to_owned(), |line, prefix| match prefix {
            0 => format!("{} {host} patroni[812]: {line}", time.strftime("%b %d %T")),
            1 => format!("{} {host} patroni[812]: {line}", self.utc(time)),
            2 => format!("{host}  | {line}"),
            3 => format!("[pod/{host}/patroni] {line}"),
            4 => format!("{} stderr F {line}", self.utc(time)),
            5 => json!({"log": line + "\n", "stream": "stderr", "time": self.utc(time)}).to_string(),
            _ => format!("{host}: {line}"),
        })
    }

    fn file(&self, host: &str, lines: &[(DateTime, String)]) -> String {
        let prefixed = || lines.iter().map(|(time, line)| (self.utc(*time), self.prefixed(host, *time, line)));
        let text: String = prefixed().map(|(_, line)| line + "\n").collect();
        match self.container {
            0 => json!(Vec::from_iter(prefixed().rev().map(|(time, line)| json!({"line": line, "timestamp": time}))))
                .to_string(),
            1 => format!(
                "{:#}",
                json!({"events": Vec::from_iter(prefixed().map(|(time, line)| json!({"timestamp": time, "message": line})))})
            ),
            2 => prefixed().fold("_time,_raw\n".to_owned(), |csv, (time, line)| {
                csv + &format!("{time},\"{}\"\n", line.replace('"', "\"\""))
            }),
            3 => format!(
                "MIME-Version: 1.0\nContent-Transfer-Encoding: base64\n\n{}\n",
                base64::engine::general_purpose::STANDARD.encode(text)
            ),
            4 => format!("Please have a look.\n{{noformat}}{}{{noformat}}\n", text.trim_end()),
            5 => text.lines().map(|line| format!("> {line}\r\n")).collect(),
            _ => text,
        }
    }

    fn files(&self, index: usize, log: &str) -> Vec<(String, String)> {
        let (host, lines) = (format!("host-{index}"), self.lines(log));
        let (older, newer) = lines.split_at(self.rotation.map_or(0, |percent| lines.len() * percent / 100));
        let mut files = vec![(format!("{host}/patroni.log"), self.file(&host, newer))];
        files.extend((!older.is_empty()).then(|| (format!("{host}/patroni.log.1"), self.file(&host, older))));
        let journal = Self { prefixes: vec![0], container: 7, ..self.clone() };
        files.extend(self.has_copy.then(|| (format!("{host}/journal.txt"), journal.file(&host, &lines))));
        files
    }
}

#[test]
fn disguised_logs_show_the_same_incidents_or_name_the_obstacle() {
    let logs = MEMBERS.map(|member| (member, read(&format!("failover/{member}-patroni.log"))));
    let expected = changes(&diagnose(&logs));
    assert_eq!(expected.len(), 2, "{expected:?}");
    let seed = std::env::var("PATROLINT_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let config = Config {
        cases: 150,
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        max_shrink_iters: 200,
        ..Config::default()
    };
    let with_obstacle = std::cell::Cell::new(0);
    let outcome = TestRunner::new(config).run(&[disguise(), disguise(), disguise()], |disguises| {
        let files: Vec<_> =
            disguises.iter().zip(&logs).enumerate().flat_map(|(index, (it, (_, log)))| it.files(index, log)).collect();
        let report = diagnose(&files);
        let names_clocks = report.coverage.gaps().iter().any(|gap| gap.reason.contains("clocks"));
        with_obstacle.set(with_obstacle.get() + usize::from(names_clocks));
        prop_assert!(
            changes(&report) == expected || names_clocks,
            "{:?}\n{:?}",
            changes(&report),
            report.diagnosis.material.timeline.clock_notes
        );
        Ok(())
    });
    outcome.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    assert!(with_obstacle.get() < 8, "{} cases name an obstacle", with_obstacle.get());
}
