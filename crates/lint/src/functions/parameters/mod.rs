//! PostgreSQL parameters: unknown to the server, of a wrong value, or in a place where they do not count.

pub(crate) mod archiving;
pub(crate) mod capacity;

use std::collections::BTreeSet;

use patrolint_decision::standby_names::StandbyNames;
use patrolint_model::config::effective::Controlled;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::postgresql::parameter::{Fit, KNOWN_MAJORS, Kind, Parameter};
use patrolint_model::postgresql::refusal::ValueCheck;
use patrolint_model::postgresql::server::{Lookup, Server};
use patrolint_model::postgresql::treatment::{Treatment, is_recovery_parameter, treatment, treatments};
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::problem::Label;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Value};

use crate::facts::Subject;
use crate::facts::missing::{MissingFact, MissingKind};
use crate::findings::place;
use crate::functions::Hits;
use crate::functions::schema::settings::says_the_same;
use crate::functions::{Hit, documents, roles, safety, shown};

/// Parameters that came back under another name.
///
/// Source: PostgreSQL's release notes, 10 to 18, and the parameters of 19.
const RENAMED: [(&str, &str); 7] = [
    ("checkpoint_segments", "max_wal_size"),
    ("debug_invalidate_system_caches_always", "debug_discard_caches"),
    ("force_parallel_mode", "debug_parallel_query"),
    ("io_workers", "io_max_workers"),
    ("logical_replication_mode", "debug_logical_replication_streaming"),
    ("max_parallel_degree", "max_parallel_workers_per_gather"),
    ("ssl_ecdh_curve", "ssl_groups"),
];

/// Parameters that this PostgreSQL does not have, or that Patroni takes for such.
pub(crate) fn unexpected_parameters(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    let undecided = judge_parameters(subject, |entry, name, treated| {
        let is_left_out = treated.iter().all(|(_, treatment)| *treatment == Treatment::Unexpected);
        let is_guess = treated.iter().all(|(server, _)| server.lookup(name) == Lookup::Unknown);
        if !(is_left_out || is_guess && looks_misspelt(name)) {
            return;
        }
        let postgres = subject.postgres();
        let is_known = subject.server().is_some_and(|server| server.definition(name).is_some());
        let definitions = Parameter::definitions(name);
        let majors = definitions.first().zip(definitions.last());
        let existed = match majors.zip(postgres.map(PostgresVersion::major)) {
            Some(((first, _), major)) if major < first.first => format!("it was added in version {}", first.first),
            Some(((_, last), major)) if last.last < major.min(*KNOWN_MAJORS.end()) => {
                format!("{} was the last version that had it", last.last)
            }
            _ => String::new(),
        };
        let renamed = RENAMED.iter().find(|(old, _)| old.eq_ignore_ascii_case(name)).map(|(_, new)| *new);
        let nearest = if existed.is_empty() && !is_known { Parameter::nearest(name, postgres) } else { None };
        // A parameter that the running server has dropped is still the nearest one in the built-in table.
        let nearest = nearest.filter(|meant| !meant.eq_ignore_ascii_case(name));
        let is_of_patroni = schema::names_below(Document::Dynamic, &[]).contains(&name);
        if nearest.is_none() && !is_of_patroni && is_of_fork(subject, name) {
            return;
        }
        let effect = match nearest {
            _ if is_of_patroni => safety::lost(subject, Document::Dynamic, &[name], &entry.value),
            Some(meant) => safety::lost(subject, Document::Dynamic, &["postgresql", "parameters", meant], &entry.value),
            None => None,
        };
        hits.push(
            Hit::at(entry.key.span, "")
                .with("name", name)
                .with("is_of_patroni", is_of_patroni)
                .with("effect", effect.unwrap_or_default())
                .with("postgres", postgres.map(|version| version.to_string()).unwrap_or_default())
                .with("is_known", is_known)
                .with("is_guess", is_guess)
                .with("existed", existed)
                .with("renamed", renamed.unwrap_or_default())
                .with("nearest", nearest.unwrap_or_default()),
        );
    });
    if hits.is_empty() && undecided { Err(no_version(subject)) } else { Ok(hits) }
}

/// Whether several parameters begin with a word with which none of PostgreSQL's own begins. Forks name theirs so, and Patroni asks
/// the installed server for them. A server that was read has shown whether it is a fork.
fn is_of_fork(subject: &Subject<'_>, name: &str) -> bool {
    let Some(prefix) = name.find('_').map(|end| &name[..=end]) else { return false };
    let is_unread = subject.scene.cluster.is_none_or(|cluster| cluster.probes.sql.is_empty());
    let family =
        BTreeSet::from_iter(entries(subject).filter_map(|it| it.key.as_str()).filter(|it| it.starts_with(prefix)));
    is_unread && 1 < family.len() && !Parameter::has_name_beginning_with(prefix)
}

/// Whether no known major has a parameter of this name, but the newest one has nearly that name.
fn looks_misspelt(name: &str) -> bool {
    let newest = PostgresVersion::of_major(*KNOWN_MAJORS.end());
    Parameter::definitions(name).is_empty() && Parameter::nearest(name, Some(newest)).is_some()
}

/// Values that Patroni leaves out or replaces by a limit, and those that PostgreSQL would refuse.
pub(crate) fn invalid_values(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    let undecided = judge_parameters(subject, |entry, name, treated| {
        let wrong: Option<Vec<Hit>> =
            treated.iter().map(|(server, treatment)| wrong_value(entry, name, *server, *treatment)).collect();
        hits.extend(wrong.and_then(|mut wrong| wrong.pop()));
    });
    if hits.is_empty() && undecided { Err(no_version(subject)) } else { Ok(hits) }
}

/// What is wrong with a value in one version, if something is.
fn wrong_value(entry: &Entry, name: &str, server: Server<'_>, treatment: Treatment) -> Option<Hit> {
    let failed_check =
        ValueCheck::of(name).filter(|check| check.refuses(&entry.value.value, Some(server)) == Some(true));
    // An extension ignores an invalid value of its own parameters.
    let of_server = server.definition(name).filter(|_| !name.contains('.')).map(|definition| definition.kind);
    let (kind, result, limit) = match treatment {
        Treatment::Invalid(kind) => (kind, "dropped", None),
        Treatment::Adjusted(limit) => (of_server?, "adjusted", Some(limit)),
        Treatment::Passed | Treatment::Unchecked if failed_check.is_some() => (of_server?, "refused", None),
        Treatment::Passed | Treatment::Unchecked => match (of_server?, of_server?.fit(&entry.value.value)) {
            // PostgreSQL takes more words than pg_settings lists.
            (Kind::Bool | Kind::Enum(_) | Kind::EnumBool(_), _) | (_, Fit::Fits) => return None,
            (kind, Fit::Outside(_) | Fit::Unreadable) => (kind, "refused", None),
        },
        Treatment::Unexpected => return None,
    };
    // Patroni's rule can be older than the server, which may take a list or more words by now.
    let may_take_more =
        of_server == Some(Kind::Text) || server.has_unknown_major() && matches!(of_server, Some(Kind::Enum(_)));
    let needs_newer_patroni = result == "dropped" && may_take_more && failed_check.is_none();
    let unit = match kind {
        Kind::Integer(_, _, unit) | Kind::Real(_, _, unit) => unit,
        _ => "",
    };
    let shown_limit = limit.map(|limit| match unit.trim_start_matches(|digit: char| digit.is_ascii_digit()) {
        short if short.len() == unit.len() => format!("{limit}{unit}"),
        _ => format!("{limit} × {unit}"),
    });
    // The nearest word of the type can be the one that the check refuses.
    let meant = if failed_check.is_some() { None } else { meant(kind, &entry.value) };
    let has_wrong_unit = !unit.is_empty() && meant.is_some() && matches!(kind.fit(&entry.value.value), Fit::Unreadable);
    Some(
        Hit::at(
            entry.value.span,
            shown_limit.as_ref().map_or(String::new(), |limit| format!("Patroni uses {limit} instead")),
        )
        .with("has_wrong_unit", has_wrong_unit)
        .with("name", name)
        .with("value", shown(&entry.value))
        .with("takes", failed_check.map_or_else(|| kind.describe(), |check| check.takes.to_owned()))
        .with("needs_newer_patroni", needs_newer_patroni)
        .with("result", result)
        .with("limit", shown_limit.unwrap_or_default())
        .with("meant", meant.unwrap_or_default()),
    )
}

/// Lists and mappings as values of parameters that take a text: Patroni writes them as Python prints them.
///
/// Source: patroni/postgresql/config.py, `ConfigWriter.write_param`, 2.0.0 to 4.1.5.
pub(crate) fn collections_as_values(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    if !entries(subject).any(|it| matches!(it.value.value, Value::Sequence(_) | Value::Mapping(_))) {
        return Ok(hits);
    }
    judge_parameters(subject, |entry, name, treated| {
        let (kind, meant) = match &entry.value.value {
            Value::Sequence(items) => ("a list", items.iter().map(shown).collect::<Vec<_>>().join(",")),
            Value::Mapping(_) => ("a mapping", String::new()),
            _ => return,
        };
        let is_written = |(server, treatment): &(Server<'_>, Treatment)| {
            matches!(treatment, Treatment::Passed | Treatment::Unchecked)
                && wrong_value(entry, name, *server, *treatment).is_none()
        };
        if treated.iter().any(is_written) {
            let span = place::beginning(subject.scene, &entry.value, entry);
            hits.push(Hit::at(span, "").with("name", name).with("kind", kind).with("meant", meant));
        }
    });
    Ok(hits)
}

/// The value that was probably meant: the nearest word, or the unit in the letters that PostgreSQL uses.
fn meant(kind: Kind, node: &Node) -> Option<String> {
    const BOOLEANS: [&str; 6] = ["on", "off", "yes", "no", "true", "false"];
    // Nothing longer is a number or a word.
    const MAX_BYTES: usize = 60;
    let Value::String(text) = &node.value else { return None };
    if MAX_BYTES < text.len() {
        return None;
    }
    let nearest = |words: &[&'static str]| {
        let distances = words.iter().map(|word| (strsim::damerau_levenshtein(word, &text.to_lowercase()), *word));
        distances.filter(|(distance, word)| *distance <= 2 && 2 * distance < word.len()).min().map(|(_, word)| word)
    };
    match kind {
        Kind::Bool => return nearest(&BOOLEANS).map(str::to_owned),
        Kind::Enum(words) => return nearest(words).map(str::to_owned),
        Kind::EnumBool(words) => return nearest(words).or_else(|| nearest(&BOOLEANS)).map(str::to_owned),
        _ => {}
    }
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let (Kind::Integer(_, _, base) | Kind::Real(_, _, base)) = kind else { return None };
    let written = text[number.len()..].to_lowercase();
    let is_time = matches!(base, "us" | "ms" | "s" | "min");
    let unit = match written.as_str() {
        "b" if !is_time => "B",
        "k" | "kb" | "kib" => "kB",
        "m" | "mb" | "mib" if !is_time => "MB",
        "g" | "gb" | "gib" => "GB",
        "t" | "tb" | "tib" => "TB",
        "m" | "minute" | "minutes" | "mins" => "min",
        "sec" | "secs" | "second" | "seconds" => "s",
        "hour" | "hours" | "hr" | "hrs" => "h",
        "day" | "days" => "d",
        "msec" | "millis" | "milliseconds" => "ms",
        other => ["ms", "min", "us", "s", "h", "d"].into_iter().find(|unit| *unit == other)?,
    };
    let meant = format!("{}{unit}", number.trim_end());
    matches!(kind.fit(&Value::String(meant.clone().into())), Fit::Fits | Fit::Outside(_)).then_some(meant)
}

/// Looks at every parameter of the subject that Patroni does not control: in the version of PostgreSQL, or in all when
/// no input shows which it is. Whether some were left undecided because versions differ.
fn judge_parameters(subject: &Subject<'_>, mut look: impl FnMut(&Entry, &str, &[(Server<'_>, Treatment)])) -> bool {
    let servers: Vec<Server<'_>> = match subject.server() {
        Some(server) => vec![server],
        None => KNOWN_MAJORS.map(PostgresVersion::of_major).map(Server::of_version).collect(),
    };
    let patroni = subject.scene.version();
    let mut undecided = false;
    for entry in entries(subject) {
        let Some(name) = entry.key.as_str() else { continue };
        if Controlled::is_known(name) || entry.value.value == Value::Null {
            continue;
        }
        // Patroni writes the trigger file under the name of the version, before and since 12.
        let is_trigger = ["trigger_file", "promote_trigger_file"].iter().any(|it| it.eq_ignore_ascii_case(name));
        let known_name =
            |version: PostgresVersion| if version.major() < 12 { "trigger_file" } else { "promote_trigger_file" };
        let mut usual = treatments(name, &entry.value.value, patroni);
        let treated = servers.iter().map(|server| match is_trigger {
            true => (*server, treatment(known_name(server.version), &entry.value.value, *server, patroni)),
            false => (*server, usual(*server)),
        });
        let treated: Vec<_> = treated.collect();
        let kind = |treatment: &Treatment| std::mem::discriminant(treatment);
        undecided |= treated.iter().any(|(_, treatment)| {
            kind(treatment) != kind(&treated[0].1)
                && (*treatment == Treatment::Unexpected || treated[0].1 == Treatment::Unexpected)
        });
        undecided |= servers.iter().any(|server| !server.has_known_parameters());
        look(entry, name, &treated);
    }
    undecided
}

/// The parameters for any role in the file, in its `bootstrap.dcs`, or in the dynamic configuration.
fn entries<'a>(subject: &Subject<'a>) -> impl Iterator<Item = &'a Entry> {
    keyed_entries(subject).into_iter().map(|(_, entry)| entry)
}

/// The same, each with the key of its section.
fn keyed_entries<'a>(subject: &Subject<'a>) -> Vec<(&'static str, &'a Entry)> {
    let keys = roles::variants(subject, "parameters");
    let mut found = Vec::new();
    for document in documents(subject) {
        for &key in &keys {
            let Some(section) = document.at(&["postgresql", key]).and_then(Node::as_mapping) else { continue };
            found.extend(section.effective().filter(|entry| !entry.merged).map(|entry| (key, entry)));
        }
    }
    found
}

fn parameters(document: &Node) -> Option<&Mapping> {
    document.at(&["postgresql", "parameters"])?.as_mapping()
}

/// What is missing if the parameters could not be judged.
fn no_version(subject: &Subject<'_>) -> Vec<MissingFact> {
    vec![match subject.postgres() {
        Some(version) => MissingFact::new(MissingKind::Sql, "no sql.parameters", format!("PostgreSQL {version}")),
        None => MissingFact::other("PostgreSQL's version (--postgres-version, or a REST response)"),
    }]
}

/// Recovery parameters that have no effect, or that make the section `recovery_conf` count for nothing.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler._adjust_recovery_parameters` and `build_recovery_params`, 4.1.5.
pub(crate) fn recovery_parameters(subject: &Subject<'_>) -> Hits {
    let patroni = subject.scene.version();
    let effective: Vec<&Node> =
        documents(subject).into_iter().chain(subject.dynamic.map(|dynamic| dynamic.node)).collect();
    let recovery_conf = effective.iter().find_map(|node| node.at(&["postgresql", "recovery_conf"])?.as_mapping());
    let present = || entries(subject).filter_map(|entry| Some((entry, entry.key.as_str()?.to_ascii_lowercase())));
    let mut hits = Vec::new();
    for (entry, name) in present().filter(|(_, name)| is_recovery_parameter(name, patroni)) {
        let is_forced = matches!(name.as_str(), "primary_conninfo" | "primary_slot_name" | "standby_mode")
            || name.starts_with("recovery_target");
        let is_as_forced = matches!(
            (name.as_str(), shown(&entry.value).to_lowercase().as_str()),
            ("recovery_target_timeline", "latest") | ("standby_mode", "on" | "true")
        );
        if entry.value.value == Value::Null || is_as_forced {
            continue;
        }
        let lost: Vec<String> = match recovery_conf {
            Some(mapping) => {
                let kept = |key: &String| !present().any(|(_, other)| other == key.to_ascii_lowercase());
                mapping.effective().map(|entry| python::str(&entry.key.value)).filter(kept).collect()
            }
            None => Vec::new(),
        };
        if is_forced || !lost.is_empty() {
            let hit = Hit::at(entry.key.span, "").with("name", name).with("is_forced", is_forced);
            hits.push(hit.with("lost", lost));
        }
    }
    Ok(hits)
}

/// Controlled parameters in the dynamic configuration that Patroni always takes from elsewhere.
pub(crate) fn forced_parameters(subject: &Subject<'_>) -> Hits {
    let Some(parameters) = subject.dynamic.and_then(|dynamic| parameters(dynamic.node)) else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    for entry in parameters.effective() {
        let Some(name) = entry.key.as_str().map(str::to_ascii_lowercase) else { continue };
        let forced = match name.as_str() {
            "listen_addresses" | "port" => "postgresql.listen",
            "cluster_name" => "scope",
            "hot_standby" if python::parse_bool(&entry.value.value) != Some(true) => "Patroni, which needs it on",
            _ => continue,
        };
        let file = subject.configuration.and_then(|file| file.document.as_ref());
        let value = shown(&entry.value);
        let hit = Hit::at(entry.key.span, "").with("is_same", says_the_same(file, &name, &value));
        hits.push(hit.with("name", name).with("forced", forced).with("value", value));
    }
    Ok(hits)
}

/// `synchronous_standby_names` that a person wrote.
pub(crate) fn standby_names(subject: &Subject<'_>) -> Hits {
    let Some(global) = &subject.global else { return Ok(Vec::new()) };
    let written = entries(subject).filter(|entry| {
        entry.key.as_str().is_some_and(|name| name.eq_ignore_ascii_case("synchronous_standby_names"))
            && python::truthy(&entry.value.value)
    });
    Ok(written
        .map(|entry| {
            let hit = Hit::at(entry.key.span, "").with("value", shown(&entry.value));
            let (needed, bad_leaders) = without_spare(subject, &python::str(&entry.value.value));
            hit.with("is_synchronous", global.synchronous_mode).with("needed", needed).with("bad_leaders", bad_leaders)
        })
        .collect())
}

/// `default_transaction_read_only`, where it is on.
pub(crate) fn read_only_defaults(subject: &Subject<'_>) -> Hits {
    let is_on = |entry: &&Entry| {
        entry.key.as_str().is_some_and(|name| name.eq_ignore_ascii_case("default_transaction_read_only"))
            && python::parse_bool(&entry.value.value) == Some(true)
    };
    let of_leader = keyed_entries(subject)
        .into_iter()
        .filter(|(key, entry)| is_on(entry) && roles::reaches_leader(subject, key, "default_transaction_read_only"));
    Ok(of_leader.map(|(key, entry)| Hit::at(entry.value.span, "").with("key", key)).collect())
}

/// Lists of libraries in which a blank or a semicolon stands between two names.
pub(crate) fn libraries_without_comma(subject: &Subject<'_>) -> Hits {
    let hit = |entry: &Entry| {
        let name = entry.key.as_str().filter(|name| name.to_lowercase().ends_with("_preload_libraries"))?;
        // A path can contain blanks, and so can the mark of a template.
        let is_name = |word: &str| {
            word.trim_start_matches("$libdir/")
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
        };
        let is_joined = |item: &&str| item.trim().contains([' ', ';']) && item.split([' ', ';']).all(is_name);
        let joined = entry.value.as_str()?.split(',').find(is_joined)?.trim();
        Some(Hit::at(entry.value.span, "").with("name", name.to_lowercase()).with("joined", joined.to_owned()))
    };
    Ok(entries(subject).filter_map(hit).collect())
}

/// The replicas without which too few of these standbys run, and those that would have too few as the leader.
fn without_spare(subject: &Subject<'_>, standby_names: &str) -> (Vec<String>, Vec<String>) {
    let (Some(model), Ok(names)) = (subject.scene.model(), StandbyNames::parse(standby_names)) else {
        return Default::default();
    };
    let running = model.members.iter().filter(|member| member.is_running());
    let is_listed = |name: &str| names.has_star || names.members.contains(name);
    let listed = running.clone().filter(|member| is_listed(&member.name)).count() as i128;
    let leader = subject.scene.leader();
    let streaming = listed - i128::from(leader.is_some_and(is_listed));
    let replicas = running.map(|member| member.name.as_str()).filter(|name| leader != Some(name));
    let lacking = |available: i128| {
        replicas.clone().filter(|name| available - i128::from(is_listed(name)) < names.num).map(str::to_owned).collect()
    };
    (lacking(streaming), lacking(listed))
}

/// Settings below `postgresql` of a node's file that replace those of the dynamic configuration.
///
/// Source: patroni/config.py, `Config._build_effective_configuration`, 4.1.5.
pub(crate) fn overridden_settings(subject: &Subject<'_>) -> Hits {
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Ok(Vec::new()) };
    let (Some(local), Some(dynamic)) = (
        document.get("postgresql").and_then(Node::as_mapping),
        subject.dynamic.and_then(|dynamic| dynamic.node.get("postgresql")?.as_mapping()),
    ) else {
        return Ok(Vec::new());
    };
    let shared = schema::names_below(Document::Dynamic, &["postgresql"]);
    let mut hits = Vec::new();
    for entry in local.effective() {
        let Some(name) = entry.key.as_str().filter(|name| *name != "use_slots" && shared.contains(name)) else {
            continue;
        };
        match (name, entry.value.as_mapping(), dynamic.get(name).and_then(Node::as_mapping)) {
            ("parameters", Some(own), Some(common)) => {
                for entry in own.effective() {
                    let Some(name) = entry.key.as_str().filter(|name| !Controlled::is_known(name)) else { continue };
                    let of_name = |other: &&Entry| other.key.as_str().is_some_and(|key| key.eq_ignore_ascii_case(name));
                    if let Some(other) = common.effective().find(of_name) {
                        hits.extend(overridden(entry, other, &format!("parameters.{name}")));
                    }
                }
            }
            ("parameters", ..) => {}
            _ => {
                if let Some(other) = dynamic.entry(name).filter(|other| other.value.value != Value::Null) {
                    hits.extend(overridden(entry, other, name));
                }
            }
        }
    }
    Ok(hits)
}

fn overridden(own: &Entry, common: &Entry, name: &str) -> Option<Hit> {
    let parameter = name.strip_prefix("parameters.");
    let is_same = own.value == common.value
        || python::reads_alike(&own.value.value, &common.value.value)
        || python::parse_bool(&own.value.value).is_some()
            && python::parse_bool(&own.value.value) == python::parse_bool(&common.value.value)
        || parameter.is_some_and(|parameter| Parameter::is_same(parameter, &own.value.value, &common.value.value));
    if is_same {
        return None;
    }
    let mut hit = Hit::at(own.key.span, "this node uses this value").with("name", name);
    hit.labels.push(Label { span: common.key.span, text: "the other nodes use this value".to_owned() });
    let safety = ["synchronous_commit", "archive_", "restore_command", "ssl", "password_encryption", "fsync"];
    let is_weighty = safety.iter().any(|prefix| parameter.is_some_and(|name| name.starts_with(prefix)));
    Some(hit.with("own", shown(&own.value)).with("common", shown(&common.value)).with("is_weighty", is_weighty))
}

/// `wal_keep_segments` where the server has `wal_keep_size`, and the other way round.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.get_server_parameters`, 4.1.5.
pub(crate) fn converted_wal_keep(subject: &Subject<'_>) -> Hits {
    let Some(parameters) = subject.dynamic.and_then(|dynamic| parameters(dynamic.node)) else { return Ok(Vec::new()) };
    let (segments, size) = (parameters.entry("wal_keep_segments"), parameters.entry("wal_keep_size"));
    if segments.or(size).is_none() {
        return Ok(Vec::new());
    }
    let version = subject.postgres().ok_or_else(|| no_version(subject))?;
    let (entry, own) = match (segments, size) {
        (Some(entry), _) if 13 <= version.major() => (entry, "wal_keep_size"),
        (_, Some(entry)) if version.major() < 13 => (entry, "wal_keep_segments"),
        _ => return Ok(Vec::new()),
    };
    let is_both = segments.is_some() && size.is_some();
    let (name, value) = (shown(&entry.key), shown(&entry.value));
    let converted = match own {
        "wal_keep_size" => {
            python::parse_int(&entry.value.value, None).map(|count| format!("{}MB", count.saturating_mul(16)))
        }
        _ => python::parse_int(&entry.value.value, Some("MB")).map(|size| (size.saturating_add(8) / 16).to_string()),
    };
    let hit = Hit::at(entry.key.span, "").with("name", name).with("value", value).with("own", own);
    let hit = hit.with("is_both", is_both).with("converted", converted.unwrap_or_default());
    Ok(vec![hit.with("postgres", version.to_string())])
}

/// `hot_standby_feedback: off` where logical permanent slots make Patroni turn it on.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.write_postgresql_conf`, and patroni/dcs/__init__.py,
/// `Cluster.should_enforce_hot_standby_feedback`, 2.1.0 to 4.1.5.
pub(crate) fn enforced_feedback(subject: &Subject<'_>) -> Hits {
    let is_logical = |slot: &Node| {
        let has = |name: &str| slot.get(name).is_some_and(|node| python::truthy(&node.value));
        slot.get("type").map_or(has("database") && has("plugin"), |kind| kind.as_str() == Some("logical"))
    };
    let slots = subject.dynamic.and_then(|dynamic| dynamic.node.get("slots")?.as_mapping());
    let Some(slot) = slots.and_then(|slots| slots.effective().find(|entry| is_logical(&entry.value))) else {
        return Ok(Vec::new());
    };
    let off = entries(subject).filter(|entry| {
        entry.key.as_str().is_some_and(|name| name.eq_ignore_ascii_case("hot_standby_feedback"))
            && python::parse_bool(&entry.value.value) == Some(false)
    });
    Ok(off
        .map(|entry| {
            let mut hit = Hit::at(entry.value.span, "").with("slot", shown(&slot.key));
            hit.labels.push(Label { span: slot.key.span, text: "a logical slot needs it".to_owned() });
            hit
        })
        .collect())
}

/// Archiving that is on and has nowhere to go.
pub(crate) fn idle_archiving(subject: &Subject<'_>) -> Hits {
    let (keys, sections) = (roles::keys_of_leader(subject, "parameters"), roles::parameters_of_leader(subject));
    let sets = |document: &Node, name: &str| keys.iter().any(|key| document.at(&["postgresql", *key, name]).is_some());
    // What is stored in the DCS is judged once, with all files, any of which may hold the command.
    let is_stored = subject.scene.dynamic().is_some();
    let sets_command = |document: &Node| sets(document, "archive_command") || sets(document, "archive_library");
    let sets_mode = |document: &Node| sets(document, "archive_mode");
    match subject.configuration {
        None if subject.scene.documents().any(sets_command) => return Ok(Vec::new()),
        Some(file) if is_stored && !file.document.as_ref().is_some_and(sets_mode) => return Ok(Vec::new()),
        _ => {}
    }
    let entry = |name: &str| sections.iter().find_map(|mapping| mapping.entry(name));
    let is_set = |name: &str| entry(name).is_some_and(|entry| python::truthy(&entry.value.value));
    let Some(mode) = entry("archive_mode") else { return Ok(Vec::new()) };
    let is_on =
        python::parse_bool(&mode.value.value) == Some(true) || shown(&mode.value).eq_ignore_ascii_case("always");
    if !is_on || is_set("archive_library") {
        return Ok(Vec::new());
    }
    let Some(command) = entry("archive_command").filter(|_| is_set("archive_command")) else {
        // Every node of a running cluster may have the command in its own file.
        if !subject.scene.member_names().is_empty()
            && subject.configuration.is_none()
            && subject.scene.documents().next().is_none()
        {
            return Ok(Vec::new());
        }
        return Ok(vec![Hit::at(mode.value.span, "").with("is_idle", false)]);
    };
    let text = shown(&command.value);
    let is_idle = ["true", "/bin/true", "/usr/bin/true", "exit 0", ":", "cd ."].contains(&text.trim());
    Ok(is_idle
        .then(|| Hit::at(command.value.span, "").with("is_idle", true).with("command", text))
        .into_iter()
        .collect())
}
