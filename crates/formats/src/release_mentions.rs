//! The version numbers that a person's text attributes to Patroni, in any language.
//!
//! No grammar is needed: a number belongs to the program that is named before it on its line.

/// The programs whose versions people give beside that of Patroni.
const OTHER_PROGRAMS: [&str; 17] = [
    "ansible",
    "barman",
    "citus",
    "consul",
    "etcd",
    "haproxy",
    "helm",
    "keepalived",
    "kubernetes",
    "operator",
    "pgbackrest",
    "pgbouncer",
    "postgres",
    "psycopg",
    "spilo",
    "vip-manager",
    "zookeeper",
];

/// Patroni's name in the scripts whose writers do not always keep Latin names.
const TRANSLITERATIONS: [&str; 5] = ["патрони", "патроні", "パトロニ", "패트로니", "파트로니"];

/// Longer lines are data, not sentences.
const MAX_LINE_BYTES: usize = 4_000;

/// So many numbers of a text are kept.
const MAX_MENTIONS: usize = 1_000;

/// A version number in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionMention {
    /// Two or three numbers, such as `[4, 0, 5]`. Two name a series.
    pub numbers: Vec<u16>,
    /// How clearly it is Patroni's.
    pub attribution: Attribution,
}

/// How clearly a number is the version of Patroni.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attribution {
    /// Its line names no program: "It worked with 4.0.4."
    Unnamed,
    /// Patroni is the nearest program on its line, or the line has only the word "version".
    Near,
    /// It directly follows the name: "Patroni 4.0.5", "Patroni version: 4.0.5".
    Direct,
}

/// Finds the version numbers that can be Patroni's.
pub fn find(text: &str) -> Vec<VersionMention> {
    let lines = text.lines().filter(|line| line.len() <= MAX_LINE_BYTES && line.contains('.'));
    lines.flat_map(|line| in_line(&with_latin_name(line))).take(MAX_MENTIONS).collect()
}

/// The line in lower case, with Patroni's name in Latin letters.
fn with_latin_name(line: &str) -> String {
    if line.is_ascii() {
        return line.to_ascii_lowercase();
    }
    TRANSLITERATIONS.iter().fold(line.to_lowercase(), |line, name| line.replace(name, "patroni"))
}

fn in_line(line: &str) -> Vec<VersionMention> {
    let mut mentions = Vec::new();
    let mut from = 0;
    while let Some(offset) = line[from..].find(|sign: char| sign.is_ascii_digit()) {
        let start = from + offset;
        let length = line[start..].find(|sign: char| !sign.is_ascii_digit() && sign != '.');
        from = length.map_or(line.len(), |length| start + length);
        let parts = line[start..from].trim_end_matches('.').split('.');
        let Ok(numbers) = parts.map(str::parse).collect::<Result<Vec<u16>, _>>() else { continue };
        if !(2..=3).contains(&numbers.len()) {
            continue;
        }
        if let Some(attribution) = attribution(&line[..start], &line[from..]) {
            mentions.push(VersionMention { numbers, attribution });
        }
    }
    mentions
}

/// Returns `None` if the number between these two texts belongs to another program.
fn attribution(before: &str, after: &str) -> Option<Attribution> {
    let other_before = OTHER_PROGRAMS.iter().filter_map(|name| before.rfind(name)).max();
    if let Some(at) = before.rfind("patroni").filter(|at| other_before < Some(*at)) {
        let between = before[at..].trim_start_matches("patronictl").trim_start_matches("patroni");
        let is_direct = between.replace("version", "").chars().all(|sign| sign == 'v' || !sign.is_alphanumeric());
        return Some(if is_direct { Attribution::Direct } else { Attribution::Near });
    }
    if other_before.is_some() {
        return None;
    }
    let other_after = OTHER_PROGRAMS.iter().filter_map(|name| after.find(name)).min();
    if after.find("patroni").is_some_and(|at| other_after.is_none_or(|other| at < other)) {
        return Some(Attribution::Near);
    }
    let words = before.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
    match words.collect::<Vec<_>>().as_slice() {
        _ if other_after.is_some() => None,
        [.., "version"] if before.matches(": ").count() < 2 => Some(Attribution::Near),
        // A row in a list of packages.
        [_] if after.trim().is_empty() => None,
        _ => Some(Attribution::Unnamed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_belongs_to_the_program_before_it() {
        let check = |text: &str, expect: &str| {
            let shown = |it: &VersionMention| format!("{:?} {:?}", it.numbers, it.attribution);
            assert_eq!(find(text).iter().map(shown).collect::<Vec<_>>().join(", "), expect, "{text}");
        };
        check("Patroni 4.0.5 from pip, PostgreSQL 15.4", "[4, 0, 5] Direct");
        check("patroni is 3.2.2 on all three. lag 0.", "[3, 2, 2] Near");
        check("so we tried both. Version 2.1.7.", "[2, 1, 7] Near");
        check("Nous avons la version 4.0.5 de Patroni.", "[4, 0, 5] Near");
        check("Patroniのバージョンは4.0.5です", "[4, 0, 5] Near");
        check("У нас Патрони 4.0.5.", "[4, 0, 5] Direct");
        check("Patroni with etcd 3.3.11", "");
        check("patroni on 10.0.0.1 fails", "");
        check("prettytable 3.3.0\npatroni 4.0.x", "[4, 0] Direct");
        check("Now we are on 4.0.6.", "[4, 0, 6] Unnamed");
    }
}
