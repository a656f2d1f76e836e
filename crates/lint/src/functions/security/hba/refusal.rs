//! Lines that PostgreSQL refuses, with the reason in words.

use std::fmt;
use std::ops::Range;

use strum::VariantArray;

use patrolint_evidence::access::AccessText;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::{Connection, Fault, MAJORS, Method, Options, Part, Refusal};
use patrolint_model::postgresql::server::Server;
use patrolint_model::syntax::hba::Line;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::security::hba::foreign::has_byte_order_mark;
use crate::functions::security::hba::{Lines, lists, majors};
use crate::functions::yaml::scalars::template_mark;
use crate::functions::{Hit, keys};

/// Lines that PostgreSQL refuses: then a server keeps its old rules, and does not start.
///
/// Source: src/backend/libpq/hba.c, `load_hba` and `load_ident`, PostgreSQL 10 to 18.
pub(crate) fn refused_lines(subject: &Subject<'_>) -> Hits {
    let majors = majors(subject);
    let mut hits = Vec::new();
    for list in lists(subject) {
        let newest = majors.last().copied().unwrap_or(*MAJORS.end());
        for line in list.text.lines(hba::dialect(newest)) {
            let refusing: Vec<(u8, Refusal)> =
                majors.iter().filter_map(|major| Some((*major, refusal(&list, &line, *major)?))).collect();
            let Some((major, refusal)) = refusing.last() else { continue };
            let is_unknown = list.text.is_filled_in(&(line.place.start..refusal.place.end));
            if is_unknown
                || has_byte_order_mark(subject, &line)
                || template_mark(list.text.shown(&line.place)).is_some()
            {
                continue;
            }
            let Some(span) = list.text.span(&refusal.place) else { continue };
            let (reason, help) = words(&refusal.fault, &refusal.place, &list.text, *major);
            let fix = match &help {
                Help::Write(word) => list.replaced(&refusal.place, word, true),
                Help::Do(_) => None,
            };
            let hit = Hit { fix, ..Hit::at(span, "") }.with("reason", reason).with("advice", help.to_string());
            let hit = hit.with("name", list.name).with("is_written_once", list.is_written_once);
            // A newer major can have more words, so only a misspelling is certain to be refused.
            let may_be_new = is_unknown_word(&refusal.fault)
                && matches!(help, Help::Do(_))
                && subject.server().is_some_and(Server::has_unknown_major);
            let versions = if may_be_new { major.to_string() } else { versions(&refusing, majors.len()) };
            hits.push(hit.with("versions", versions).with("is_ident", list.name == "pg_ident"));
        }
    }
    Ok(hits)
}

fn refusal(list: &Lines<'_>, line: &Line, major: u8) -> Option<Refusal> {
    match list.name {
        "pg_ident" => hba::read_ident(line, major).err(),
        _ => hba::read(line, major).err(),
    }
}

fn is_unknown_word(fault: &Fault) -> bool {
    matches!(fault, Fault::Connection | Fault::Method | Fault::Option)
}

/// Which majors refuse a line, where not all do that may be in use.
fn versions(refusing: &[(u8, Refusal)], all: usize) -> String {
    match refusing {
        _ if refusing.len() == all => String::new(),
        [(first, _), ..] if *first == *MAJORS.start() => {
            format!("before {}", refusing.last().map_or(*first, |(last, _)| *last + 1))
        }
        [(first, _), ..] => format!("{first} and newer"),
        [] => String::new(),
    }
}

/// What to do about a line.
enum Help {
    /// Write this in place of what is wrong.
    Write(String),
    /// Something else; may be empty.
    Do(String),
}

impl fmt::Display for Help {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(word) => write!(formatter, "write {word}"),
            Self::Do(action) => formatter.write_str(action),
        }
    }
}

/// What is wrong, and what to do about it.
fn words(fault: &Fault, place: &Range<usize>, text: &AccessText<'_>, major: u8) -> (String, Help) {
    let shown = text.shown(place);
    let meant = |known: &[&'static str]| match keys::nearest(&shown.to_lowercase(), known) {
        Some(nearest) => Help::Write(nearest.to_owned()),
        None => Help::Do(String::new()),
    };
    let plain = |reason: &str| (reason.to_owned(), Help::Do(String::new()));
    let word = shown.split('=').next().unwrap_or_default();
    let removed = Method::find(word, hba::MOST_LENIENT_MAJOR).and_then(Method::removed_in);
    if let Some(removed) = removed.filter(|_| matches!(fault, Fault::Method)) {
        return (format!("{word} was removed in PostgreSQL {removed}"), Help::Do("use another method".to_owned()));
    }
    if let Some(since) = hba::introduced(word).filter(|since| is_unknown_word(fault) && major < *since) {
        let advice = format!("remove it, or upgrade to PostgreSQL {since}");
        return (format!("{word} requires PostgreSQL {since}"), Help::Do(advice));
    }
    match fault {
        Fault::TooLong => plain("a value is too long"),
        Fault::Missing(Part::Mask) => {
            let length = if shown.contains(':') { 128 } else { 32 };
            (format!("{shown} has no mask"), Help::Write(format!("{shown}/{length}")))
        }
        Fault::Missing(part) => plain(&format!("{} is missing", name(*part))),
        Fault::Several(part) => {
            (format!("{} has several values", name(*part)), Help::Do("write a line for each".to_owned()))
        }
        Fault::Connection => {
            let known: Vec<&str> = Connection::ALL.iter().map(|(name, ..)| *name).collect();
            (format!("{shown} is not a connection type"), meant(&known))
        }
        Fault::NameWithMask => plain(&format!("{shown} is not an IP address, and a host name takes no mask")),
        Fault::MaskLength => {
            let most = if shown.contains(':') { 128 } else { 32 };
            let advice = format!("write a number from 0 to {most} after the slash");
            (format!("{shown} has no valid mask"), Help::Do(advice))
        }
        Fault::Mask => plain(&format!("{shown} is not a mask")),
        Fault::MaskOfOtherFamily => plain("the address and the mask mix IPv4 and IPv6"),
        Fault::Pattern => plain(&format!("{shown} is not a valid regular expression")),
        Fault::Method => {
            let names = Method::VARIANTS.iter().map(|method| method.name());
            let known: Vec<&str> = names.filter(|name| Method::find(name, major).is_some()).collect();
            (format!("{shown} is not an authentication method"), meant(&known))
        }
        Fault::NotOnSocket => plain(&format!("{shown} does not work on Unix sockets")),
        Fault::OnlyOnSocket => plain(&format!("{shown} works only on Unix sockets, with local")),
        Fault::OnlyWithTls => plain(&format!("{shown} requires hostssl")),
        fault => of_option(fault, text, place, major),
    }
}

/// The same of options, whose values are not shown.
fn of_option(fault: &Fault, text: &AccessText<'_>, place: &Range<usize>, major: u8) -> (String, Help) {
    let name = text.shown(place).split('=').next().unwrap_or_default();
    let plain = |reason: String| (reason, Help::Do(String::new()));
    match fault {
        Fault::Option => {
            let known: Vec<&str> = Options::names(major).collect();
            let nearest = keys::nearest(name, &known).map(|nearest| format!("write {nearest}"));
            (format!("there is no option {name}"), Help::Do(nearest.unwrap_or_default()))
        }
        Fault::OptionOfOthers(name, methods) => {
            let methods: Vec<&str> = methods.iter().map(|method| method.name()).collect();
            plain(format!("the option {name} works only with {}", methods.join(", ")))
        }
        Fault::OptionWithTls(name) => plain(format!("the option {name} requires hostssl")),
        Fault::OptionValue(name) => plain(format!("the option {name} has an invalid value")),
        Fault::OptionMissing(name) => plain(format!("the method requires the option {name}")),
        Fault::OptionsExclude(one, other) => plain(format!("the options {one} and {other} cannot be combined")),
        _ => plain("what follows the method is not an option of the form name=value".to_owned()),
    }
}

fn name(part: Part) -> &'static str {
    match part {
        Part::Connection => "the connection type",
        Part::Database => "the database",
        Part::Role => "the role",
        Part::Address => "the address",
        Part::Mask => "the mask",
        Part::Method => "the authentication method",
        Part::Map => "the name of the map",
        Part::SystemUser => "the system user",
    }
}
