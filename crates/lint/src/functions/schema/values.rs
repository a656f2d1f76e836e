//! Values that are not what the schema requires, keys that are missing, and keys without effect.

use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_formats::deployment::spilo;
use patrolint_model::config::role::{ServerRole, general_key};
use patrolint_model::config::schema as model;
use patrolint_model::config::schema::{Document, Key, Kind, Need, Number, Reading, Standing, Truth};
use patrolint_model::config::spot::Spot;
use patrolint_model::syntax::tree::{Mapping, Node, Span, Style, Value};
use patrolint_model::syntax::{python, yaml};
use patrolint_model::version::PatroniVersion;

use crate::facts::missing::MissingFact;
use crate::facts::{Subject, bootstrap};
use crate::findings::place;
use crate::functions::Hits;
use crate::functions::addresses::advertised;
use crate::functions::fault::{Fault, WrongValue};
use crate::functions::schema::consequences::consequence;
use crate::functions::{Hit, UNFORGIVING_RELEASE, environment, keys, safety, shown};

/// Dynamic settings that other rules judge: the timings and the mode.
const JUDGED_ELSEWHERE: [&str; 4] = ["ttl", "loop_wait", "retry_timeout", "synchronous_mode"];

/// Values of another type.
pub(crate) fn type_mismatches(subject: &Subject<'_>) -> Hits {
    Ok(faults(subject, |fault| match fault {
        Fault::Type(expected) => Some(("expected", expected)),
        _ => None,
    }))
}

/// Values out of range.
pub(crate) fn values_out_of_range(subject: &Subject<'_>) -> Hits {
    Ok(faults(subject, |fault| match fault {
        Fault::Range(expected) => Some(("expected", expected)),
        _ => None,
    }))
}

/// Addresses that lead nowhere.
pub(crate) fn broken_addresses(subject: &Subject<'_>) -> Hits {
    Ok(faults(subject, |fault| match fault {
        Fault::Address(problem) | Fault::HostName(problem) => Some(("problem", problem)),
        _ => None,
    }))
}

/// IPv6 addresses whose last part Patroni takes for the port.
///
/// Source: patroni/utils.py, `split_host_port`, 2.0.0 to 4.1.5.
pub(crate) fn portless_addresses(subject: &Subject<'_>) -> Hits {
    let mut hits = faults(subject, |fault| match fault {
        Fault::Portless(address) => Some(("address", address)),
        _ => None,
    });
    for hit in &mut hits {
        let text = |name: &str| hit.values.iter().find(|(known, _)| *known == name).map(|(_, value)| value.to_string());
        let section = text("path").and_then(|path| path.split('.').next().map(str::to_owned)).unwrap_or_default();
        let port = match section.as_str() {
            "restapi" => "8008",
            "postgresql" | "standby_cluster" => "5432",
            "etcd" | "etcd3" => "2379",
            "consul" => "8500",
            "zookeeper" => "2181",
            _ => "PORT",
        };
        let part = text("address").and_then(|address| address.rsplit(':').next().map(str::to_owned));
        hit.values.push(("port", port.into()));
        hit.values.push(("part", part.unwrap_or_default().into()));
    }
    Ok(hits)
}

/// What `patroni --validate-config` refuses although Patroni runs with it.
pub(crate) fn refused_by_the_validator(subject: &Subject<'_>) -> Hits {
    let mut hits = faults(subject, |fault| match fault {
        Fault::Validator(reason) => Some(("reason", reason)),
        _ => None,
    });
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Ok(hits) };
    hits.extend(
        missing(subject, Need::Validator)
            .into_iter()
            .filter(|_| subject.is_whole())
            // Patroni itself requires it while there is no dynamic configuration: PTL136.
            .filter(|(path, _)| path != "bootstrap.dcs" || subject.scene.dynamic().is_some())
            .map(|(path, span)| {
                let section = path.split('.').next().unwrap_or_default().to_owned();
                let published = advertised(document, &[&section, "connect_address"]);
                let consequence = published.filter(|_| path.ends_with(".connect_address"));
                let consequence =
                    consequence.map(|(_, address)| format!("Patroni publishes {address}, from {section}.listen"));
                let hit = Hit::at(span, "").with("path", path).with("reason", "it is missing");
                hit.with("consequence", consequence.unwrap_or_default())
            }),
    );
    for (section, names) in model::EXCLUSIVE {
        let Some(mapping) = document.at(section).and_then(Node::as_mapping) else { continue };
        if let [Some(_), Some(second)] = names.map(|name| mapping.entry(name)) {
            let path = [section, &[names[1]]].concat().join(".");
            let reason = format!("{} is set as well", names[0]);
            hits.push(Hit::at(second.key.span, "").with("path", path).with("reason", reason).with("consequence", ""));
        }
    }
    Ok(hits)
}

/// What `patroni --validate-config` of some releases refuses by mistake.
///
/// Source: patroni/validator.py, `schema`, each release to 4.1.5.
pub(crate) fn refused_by_mistake(subject: &Subject<'_>) -> Hits {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    // A cluster that runs has passed the validator, or does without.
    let Some(document) = document.filter(|_| subject.scene.dynamic().is_none()) else { return Ok(Vec::new()) };
    let mut candidates: Vec<(&str, &Node, &str)> = Vec::new();
    if let Some(mode) = document.at(&["bootstrap", "dcs", "synchronous_mode"]) {
        match mode.as_str() {
            Some(text) if text.eq_ignore_ascii_case("quorum") => {
                candidates.push(("bootstrap.dcs.synchronous_mode", mode, ">= 4.0.0, < 4.0.11 | >= 4.1.0, < 4.1.5"));
            }
            Some(_) if python::parse_bool(&mode.value).is_some() => {
                candidates.push(("bootstrap.dcs.synchronous_mode", mode, ">= 3.1.0, < 4.0.11 | >= 4.1.0, < 4.1.5"));
            }
            _ => {}
        }
    }
    if let Some(size) = document.get("thread_stack_size")
        && let Some(bytes) = python::parse_int(&size.value, Some("B"))
        && bytes % 65_536 == 0
        && bytes % 65_535 != 0
    {
        let releases = ">= 3.3.9, < 4.0.0 | >= 4.0.8, < 4.0.11 | >= 4.1.1, < 4.1.5";
        candidates.push(("thread_stack_size", size, releases));
    }
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let version = subject.release().ok_or_else(|| vec![MissingFact::release()])?;
    let refuses = |releases: &str| releases.split('|').any(|range| version.fulfils(range) == Ok(true));
    let hit = |(path, node, _): (&str, &Node, &str)| {
        let hit = Hit::at(node.span, "").with("path", path.to_owned()).with("value", shown(node));
        hit.with_release(version)
    };
    Ok(candidates.into_iter().filter(|(_, _, releases)| refuses(releases)).map(hit).collect())
}

/// A configuration from which Patroni raises an exception before it does anything; where another rule reports the value that
/// does it, that is enough.
///
/// Source: patroni/config.py, `Config.__init__` and `_build_effective_configuration`, 2.0.0 to 4.1.5.
pub(crate) fn raising_configurations(subject: &Subject<'_>) -> Hits {
    let Some(file) = subject.configuration else { return Ok(Vec::new()) };
    let Some(document) = file.document.as_ref().filter(|document| document.as_mapping().is_some()) else {
        return Ok(Vec::new());
    };
    let Some(Err(raised)) = subject.scene.effective(file) else { return Ok(Vec::new()) };
    let version = NodeConfiguration::new(subject.scene.snapshot, file, subject.scene.given).version;
    let wrong = subject.wrong_values.get_or_init(|| wrong_values(subject));
    if wrong.iter().any(|wrong| wrong.is_fatal && matches!(wrong.fault, Fault::Type(_))) {
        return Ok(Vec::new());
    }
    let roles = document.at(&["postgresql", "authentication"]).and_then(Node::as_mapping);
    let roles = roles.into_iter().flat_map(Mapping::effective);
    let sections = ["postgresql", "restapi", "ctl"]
        .into_iter()
        .filter_map(|section| document.get(section).and_then(Node::as_mapping)?.entry("authentication"));
    let culprit = roles.chain(sections).find(|entry| entry.value.as_mapping().is_none());
    // A name or a password that is not there raises an exception as well: PTL105.
    if culprit.is_none() && !missing(subject, Need::Patroni).is_empty() {
        return Ok(Vec::new());
    }
    let span = culprit.map_or_else(|| place::head(subject.scene, document), |entry| entry.key.span);
    let path = culprit.map(|entry| shown(&entry.key)).unwrap_or_default();
    let hit = Hit::at(span, "").with("raised", raised.to_string()).with_release(version);
    Ok(vec![hit.with("key", path)])
}

/// Keys that a node does not start without.
pub(crate) fn missing_keys(subject: &Subject<'_>) -> Hits {
    if !subject.is_whole() {
        return Ok(Vec::new());
    }
    // The environment may hold what the file does not.
    let is_certain = subject.configuration.is_some_and(|file| file.environment.is_some());
    let hits = missing(subject, Need::Patroni).into_iter().filter_map(|(path, span)| {
        let variable = variable(&path).unwrap_or_default();
        let is_elsewhere = !is_certain && environment::is_set_in_a_container(subject, &variable);
        (!is_elsewhere)
            .then(|| Hit::at(span, "").with("path", path).with("variable", variable).with("is_certain", is_certain))
    });
    Ok(hits.collect())
}

/// The same in a file that is completed elsewhere, in one finding.
pub(crate) fn keys_from_elsewhere(subject: &Subject<'_>) -> Hits {
    let file = subject.configuration.filter(|file| file.document.as_ref().is_some_and(|it| it.as_mapping().is_some()));
    // A container without a file of its own here has one in its image.
    let has_file = file.is_some_and(|file| file.files().is_some());
    let Some(document) = file.and_then(|file| file.document.as_ref()).filter(|_| has_file && !subject.is_whole())
    else {
        return Ok(Vec::new());
    };
    // The values of a chart and SPILO_CONFIGURATION are meant to be partial, and no option supplies their other half.
    let source = subject.scene.snapshot.sources.get(document.span.source);
    if source.origins().is_some() || spilo::is_merged_over_defaults(source.expose(), document.span.start) {
        return Ok(Vec::new());
    }
    let mut paths: Vec<String> = missing(subject, Need::Patroni).into_iter().map(|(path, _)| path).collect();
    let mut variables: Vec<String> = paths.iter().filter_map(|path| variable(path)).collect();
    if model::DCS_SECTIONS.iter().all(|section| document.get(section).is_none()) {
        paths.push("the section of the DCS".to_owned());
        variables.push("PATRONI_ETCD3_HOSTS".to_owned());
    }
    let hit = Hit::at(place::head(subject.scene, document), "").with("paths", paths.clone());
    Ok(Vec::from_iter((!paths.is_empty()).then(|| hit.with("variables", variables))))
}

/// The configuration of the subject that a key stands in.
pub(crate) fn root<'a>(subject: &Subject<'a>, document: Document) -> Option<&'a Node> {
    match (subject.configuration, document) {
        (Some(file), Document::Local) => file.document.as_ref(),
        (Some(file), Document::Dynamic) => Some(bootstrap(file)?.node),
        (None, _) => Some(subject.dynamic?.node),
    }
}

/// The key that Patroni uses in the place of this one.
fn replaced_by(subject: &Subject<'_>, spot: &Spot<'_>) -> Option<&'static str> {
    let version = subject.release().unwrap_or_else(PatroniVersion::newest);
    let root = root(subject, spot.document)?;
    let by = keys::replaced_by(root, spot.document, spot.path.as_slice(), version)?;
    subject.has_both(spot.entry.key.span, root.at(&by.split('.').collect::<Vec<_>>())?.span).then_some(by)
}

/// Keys that do nothing because another one is missing, or replaces them.
pub(crate) fn keys_without_effect(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    keys::visit(subject, &mut |spot| {
        // Of two names of one setting PTL123 reports the older one.
        let is_renamed = spot.key.is_some_and(|key| matches!(key.standing, Standing::Renamed(_)));
        let Some(by) = replaced_by(subject, spot).filter(|_| !is_renamed) else { return };
        let is_credential = matches!(spot.name(), "username" | "password");
        let hit = Hit::at(spot.entry.key.span, "").with("path", spot.shown()).with("needed", "");
        hits.push(hit.with("by", spot.shown_beside(by)).with("is_credential", is_credential));
    });
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Ok(hits) };
    // Without a certificate of its own, Patroni still verifies other members with `cafile`: patroni/request.py, 4.1.5.
    for (path, needed) in model::DEPENDENT.into_iter().filter(|(path, _)| *path != "restapi.cafile") {
        let there = |path: &str| {
            let segments: Vec<&str> = path.split('.').collect();
            let (name, section) = segments.split_last()?;
            document.at(section)?.as_mapping()?.entry(name)
        };
        if let (Some(entry), None) = (there(path).filter(|entry| !entry.merged), there(needed)) {
            let hit = Hit::at(entry.key.span, "").with("path", path).with("needed", needed);
            hits.push(hit.with("by", "").with("is_credential", false));
        }
    }
    Ok(hits)
}

/// The required keys that are not there, each with the place of the section that lacks it.
fn missing(subject: &Subject<'_>, need: Need) -> Vec<(String, Span)> {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let Some(document) = document.filter(|document| document.as_mapping().is_some()) else { return Vec::new() };
    let mut found = Vec::new();
    for key in model::keys_of(Document::Local).filter(|key| key.need == need) {
        for path in key.expansions() {
            let Some((name, section)) = path.split_last() else { continue };
            let mut sections = Vec::new();
            sections_at(document, section, place::head(subject.scene, document), &mut sections);
            for (mapping, span) in sections.into_iter().filter(|(mapping, _)| mapping.get(name).is_none()) {
                let has_several = path == ["citus", "database"] && mapping.get("databases").is_some();
                let is_replaced = has_several && is_read(subject, &["citus", "databases"]);
                if !is_replaced && !is_in_an_older_place(document, mapping, &path) {
                    found.push((path.join(".").replace(".[]", "[]"), span));
                }
            }
        }
    }
    for (place, section, names, _) in model::ALTERNATIVES.iter().filter(|(_, _, _, needed)| *needed == need) {
        let (prefix, root) = match place {
            Document::Local => ("", Some(document)),
            Document::Dynamic => ("bootstrap.dcs.", document.at(&["bootstrap", "dcs"])),
        };
        let mut sections = Vec::new();
        if let Some(root) = root {
            sections_at(root, section, root.span, &mut sections);
        }
        for (_, span) in
            sections.into_iter().filter(|(mapping, _)| names.iter().all(|name| mapping.get(name).is_none()))
        {
            found.push((format!("{prefix}{}.{}", section.join("."), names.join("|")), span));
        }
    }
    // Patroni reads only the first section of a DCS, but the validator looks at all of them.
    let unused = model::DCS_SECTIONS.iter().filter(|name| document.get(name).is_some()).skip(1);
    for section in unused.filter(|_| need != Need::Validator) {
        found.retain(|(path, _)| path.split('.').next() != Some(section));
    }
    found
}

/// Whether the subject's release, or else the newest one, reads a key of a node's file.
fn is_read(subject: &Subject<'_>, path: &[&str]) -> bool {
    let version = subject.release().unwrap_or_else(PatroniVersion::newest);
    model::find(Document::Local, path).is_some_and(|key| key.is_in(version))
}

/// The mappings at a path below `node`, each with the place of its key.
fn sections_at<'a>(node: &'a Node, path: &[&str], span: Span, found: &mut Vec<(&'a Mapping, Span)>) {
    match (path.split_first(), &node.value) {
        (None, Value::Mapping(mapping)) => found.push((mapping, span)),
        (Some((&"[]", rest)), Value::Sequence(items)) => {
            items.iter().for_each(|item| sections_at(item, rest, item.span, found));
        }
        (Some((name, rest)), Value::Mapping(mapping)) => {
            if let Some(entry) = mapping.entry(name) {
                sections_at(&entry.value, rest, entry.key.span, found);
            }
        }
        _ => {}
    }
}

/// Whether an older form of the configuration supplies what is missing.
///
/// Source: patroni/config.py, `Config._build_effective_configuration`, "special treatment for old config", 4.1.5.
fn is_in_an_older_place(document: &Node, section: &Mapping, path: &[&str]) -> bool {
    match path {
        ["name"] => document.at(&["postgresql", "name"]).is_some(),
        ["postgresql", "authentication"] => {
            // Without a role for standbys this is what is missing.
            section.get("replication").is_some()
        }
        _ => false,
    }
}

/// The variable that sets a path.
fn variable(path: &str) -> Option<String> {
    let segments: Vec<&str> = path.split('.').collect();
    let key = model::find(Document::Local, &segments)?;
    key.variables().into_iter().find(|(_, sets)| *sets == segments).map(|(name, _)| name)
}

/// The values with a fault that a rule reports; `pick` gives that fault's text and the name under which the page has it.
fn faults(subject: &Subject<'_>, pick: impl Fn(&Fault) -> Option<(&'static str, &String)>) -> Vec<Hit> {
    let wrong = subject.wrong_values.get_or_init(|| wrong_values(subject));
    let hits = wrong.iter().filter_map(|wrong| {
        let (name, text) = pick(&wrong.fault)?;
        let hit = Hit::at(wrong.span, "").with("path", wrong.path.clone()).with("value", shown(wrong.node));
        let hit = hit.with(name, text.clone()).with("nearest", nearest_word(wrong.key, wrong.node));
        let hit = hit.with("consequence", wrong.consequence).with("is_fatal", wrong.is_fatal);
        let hit = hit.with("leaves_off", safety::is_switch_left_off(&wrong.path, wrong.node));
        let hit = hit.with("requoted", requoted(wrong).unwrap_or_default());
        Some(hit.with("type", described(&wrong.node.value)))
    });
    hits.collect()
}

/// The same value with quotes or without them, where Patroni takes only that one.
fn requoted(wrong: &WrongValue<'_>) -> Option<String> {
    let WrongValue { node, span, key, .. } = wrong;
    let text = match &node.value {
        Value::String(text) if !text.is_masked() && node.style == Style::Quoted => text.as_str().to_owned(),
        Value::Int(_) | Value::Float(_) | Value::Bool(_) => format!("'{}'", shown(node)),
        _ => return None,
    };
    let other = yaml::parse(node.span.source, &text).ok()?;
    let mut faults = Vec::new();
    fault(&key.kind, &other, &mut faults);
    (node.span == *span && faults.is_empty()).then_some(text)
}

fn wrong_values<'a>(subject: &Subject<'a>) -> Vec<WrongValue<'a>> {
    let mut values = Vec::new();
    keys::visit(subject, &mut |spot| {
        let Some(key) = spot.key else { return };
        let mut found = Vec::new();
        judge(subject, spot, key, &mut found);
        if found.is_empty() {
            return;
        }
        if spot.path == ["zookeeper", "hosts"] {
            for (_, fault) in found.iter_mut().filter(|(node, _)| node.as_str().is_some_and(has_valid_chroot)) {
                *fault = Fault::Validator("it has a chroot".to_owned());
            }
        }
        if replaced_by(subject, spot).is_some() {
            // Patroni does not use it; the validator looks at it all the same, and splits each item of a list.
            for (node, fault) in &mut found {
                match fault {
                    _ if std::ptr::eq(*node, &spot.entry.value) => {}
                    Fault::Type(expected) => *fault = Fault::Validator(format!("it is not {expected}")),
                    Fault::Address(why) => *fault = Fault::Validator(format!("it {why}")),
                    _ => {}
                }
            }
            found.retain(|(_, fault)| key.is_validated && matches!(fault, Fault::Validator(_)));
        }
        values.extend(found.into_iter().map(|(node, fault)| {
            let is_whole = std::ptr::eq(node, &spot.entry.value);
            // Patroni skips the parameters of a role if they are no mapping.
            let needs_mapping = matches!(key.kind, Kind::Map(_)) && ServerRole::of_key(spot.name()).is_none();
            let is_fatal =
                matches!(key.kind, Kind::Section | Kind::Integer(_) | Kind::Ports) || needs_mapping && is_whole;
            let (consequence, ends) = is_whole.then(|| consequence_of(subject, spot)).flatten().unwrap_or_default();
            let span = place::beginning(subject.scene, node, spot.entry);
            let fault = match fault {
                Fault::Validator(_) if !is_whole && node.value == Value::Null => {
                    Fault::Validator("it has an item without a value".to_owned())
                }
                fault => fault,
            };
            WrongValue { fault, node, key, span, path: spot.shown(), consequence, is_fatal: is_fatal || ends }
        }));
    });
    values
}

/// What Patroni makes of a key's wrong value, and whether the node does not work with it.
fn consequence_of(subject: &Subject<'_>, spot: &Spot<'_>) -> Option<(&'static str, bool)> {
    let version = subject.release().unwrap_or(UNFORGIVING_RELEASE);
    consequence(root(subject, spot.document)?, spot.document, spot.path.as_slice(), &spot.entry.value.value, version)
}

/// The word that is most alike, of a key that takes some words alone.
fn nearest_word(key: &Key, node: &Node) -> &'static str {
    let (Kind::Enum { values, also, .. }, Some(text)) = (key.kind, node.as_str()) else { return "" };
    let written = text.trim();
    let nearest = |known: &[&'static str]| {
        let same = known.iter().find(|word| word.eq_ignore_ascii_case(written)).copied();
        same.or_else(|| keys::nearest(&written.to_lowercase(), known))
            .or_else(|| keys::nearest(&written.to_uppercase(), known))
    };
    nearest(values).or_else(|| nearest(also)).unwrap_or_default()
}

/// What is wrong with a key's value, each fault with its part of the value.
fn judge<'a>(subject: &Subject<'_>, spot: &Spot<'a>, key: &'static Key, found: &mut Vec<(&'a Node, Fault)>) {
    let node = &spot.entry.value;
    let is_dynamic = spot.document == Document::Dynamic;
    let is_parameter = matches!(spot.section(), ["postgresql", "parameters"]);
    let is_list_of_rules =
        spot.section() == ["postgresql"] && matches!(general_key(spot.name()), "pg_hba" | "pg_ident");
    let is_list_of_databases = spot.path == ["citus", "databases"];
    let before = found.len();
    match node.value {
        // Whether a parameter is of its type is another rule's; the smallest values are, too.
        _ if is_dynamic && is_parameter => {
            if let (Kind::Integer(number), Some(value)) = (key.kind, python::parse_int(&node.value, None))
                && number.maximum.is_some_and(|maximum| value > i128::from(maximum))
            {
                found.push((node, Fault::Range(Number { minimum: None, ..number }.limits())));
            }
        }
        // PTL122 reports it.
        _ if is_list_of_databases && !is_read(subject, &spot.path) => {}
        _ if is_list_of_databases
            && root(subject, spot.document).and_then(|it| it.at(&["citus", "database"])).is_some() =>
        {
            found.push((node, Fault::Range("unset if citus.database is set".to_owned())));
        }
        Value::Sequence(ref names) if is_list_of_databases && names.is_empty() => {
            found.push((node, Fault::Range("a list with at least one name".to_owned())));
        }
        Value::String(ref text) if text.is_empty() && spot.path == ["site"] => {
            found.push((node, Fault::Validator("it is empty".to_owned())));
        }
        // No other rule reports a site that YAML does not read as a string.
        Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Timestamp(_) if spot.path == ["site"] => {
            found.push((node, Fault::Type(key.kind.expected())));
        }
        // The validator looks at texts alone.
        Value::Null if spot.path.as_slice() == ["postgresql", "bin_dir"] => {}
        Value::Null if consequence_of(subject, spot).is_some_and(|(_, is_fatal)| is_fatal) => {
            found.push((node, Fault::Type(key.kind.expected())));
        }
        Value::Null => found.push((node, Fault::Validator("it is empty".to_owned()))),
        Value::Bool(true) if is_dynamic && spot.path.as_slice() == ["loop_wait"] => {
            found.push((node, Fault::Validator("it is true or false".to_owned())));
        }
        _ if is_dynamic && JUDGED_ELSEWHERE.contains(&spot.name()) => {}
        // PTL315 describes its effect in synchronous mode.
        _ if is_dynamic && spot.path.as_slice() == ["synchronous_node_count"] && is_synchronous(subject) => {}
        // PTL203: Patroni rejects the whole configuration.
        _ if is_dynamic
            && is_rejected_as_a_whole(spot.path.as_slice())
            && python::truthy(&node.value)
            && node.as_mapping().is_none() => {}
        Value::String(ref text)
            if text.is_empty()
                && matches!(
                    spot.path.as_slice(),
                    ["namespace" | "scope"] | ["postgresql", "data_dir"] | ["postgresql", "bin_name", _]
                ) =>
        {
            found.push((node, Fault::Range(key.kind.expected())));
        }
        Value::String(ref text)
            if spot.path.as_slice() == ["log", "format"] && !text.is_empty() && !text.contains("%(") =>
        {
            found.push((node, Fault::Range("a string with at least one field, such as %(message)s".to_owned())));
        }
        // A secret of another type is another rule's.
        Value::Secret(_) if key.is_secret() && key.kind == Kind::Text => {}
        _ => fault(&key.kind, node, found),
    }
    if let (["log", "format"], Value::Sequence(items)) = (spot.path.as_slice(), &node.value) {
        let has_one = |item: &&Node| item.as_mapping().is_none_or(|mapping| mapping.effective().count() == 1);
        let wrong = items.iter().filter(|item| !has_one(item));
        found.extend(wrong.map(|item| (item, Fault::Range("a string, or a mapping with one key".to_owned()))));
        let fields = items.iter().filter_map(Node::as_mapping).flat_map(Mapping::effective);
        let empty = fields.filter(|field| field.value.value == Value::Null);
        found.extend(empty.map(|field| (&field.key, Fault::Validator("a field has no name".to_owned()))));
    }
    let kept = found.split_off(before).into_iter().filter(|(at, fault)| match fault {
        Fault::Validator(_) => key.is_validated,
        // PTL109 names the default that applies instead of a number that cannot be read; PTL112, of lines that are not strings.
        Fault::Type(_) => {
            let is_number = is_dynamic && spot.section().is_empty() && matches!(key.kind, Kind::Integer(_));
            let is_line = is_list_of_rules && (!std::ptr::eq(*at, node) || node.as_str().is_some());
            !is_number && !is_line
        }
        _ => true,
    });
    found.extend(kept);
}

fn is_synchronous(subject: &Subject<'_>) -> bool {
    subject.global.as_ref().is_some_and(|global| global.synchronous_mode)
}

/// Whether a value of another type there makes Patroni reject the dynamic configuration.
fn is_rejected_as_a_whole(path: &[&str]) -> bool {
    matches!(path, ["postgresql"] | ["standby_cluster"] | ["postgresql", "parameters"])
}

fn fault<'a>(kind: &Kind, node: &'a Node, found: &mut Vec<(&'a Node, Fault)>) {
    let value = match &node.value {
        Value::Secret(secret) => secret.expose(),
        value => value,
    };
    let mut tell = |fault: Fault| found.push((node, fault));
    let mismatch = || Fault::Type(kind.expected());
    match (kind, value) {
        (Kind::Any, _) | (Kind::Section | Kind::Map(Kind::Any), Value::Mapping(_)) => {}
        (Kind::Map(item), Value::Mapping(mapping)) => {
            // The validator looks at no value of such a mapping.
            let mut faults = Vec::new();
            mapping.effective().for_each(|entry| fault(item, &entry.value, &mut faults));
            found.extend(faults.into_iter().filter(|(_, fault)| !matches!(fault, Fault::Validator(_))));
        }
        (Kind::List(item), Value::Sequence(items)) if items.is_empty() => {
            // The validator looks at each address of a list, and takes none for good.
            if !matches!(item, Kind::Address { .. }) {
                tell(Fault::Validator("it is an empty list".to_owned()));
            }
        }
        (Kind::List(item), Value::Sequence(items)) => items.iter().for_each(|node| fault(item, node, found)),
        (Kind::Boolean(truth), value) => {
            if let Some(fault) = boolean(*truth, value) {
                tell(fault);
            }
        }
        (Kind::Integer(number), value) => {
            if let Some(fault) = integer(number, value) {
                tell(fault);
            }
        }
        // Numbers, booleans and dates where Patroni expects a name or a secret are another rule's.
        (Kind::Name, Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Timestamp(_)) => {}
        (Kind::Text | Kind::Name | Kind::Path, Value::String(_)) => {}
        (Kind::Enum { values, any_case, also }, value) => {
            if let Some(fault) = one_of(values, *any_case, also, value) {
                tell(fault);
            }
        }
        (Kind::Ports, Value::Int(_) | Value::String(_)) => {
            let is_port = |part: &str| part.trim().parse::<u16>().is_ok_and(|port| port != 0);
            if !python::exposed(value).split(',').all(is_port) {
                tell(Fault::Range("a port between 1 and 65535, or several that are separated by commas".to_owned()));
            }
        }
        (Kind::Ip, Value::String(text)) if is_ip(text.expose()) => {}
        (Kind::Ip, Value::String(_)) => tell(Fault::Address("is not an IPv4 or IPv6 address".to_owned())),
        (Kind::Address { needs_port }, Value::String(text)) => {
            if let Some(fault) = address_fault(text.expose(), None, *needs_port) {
                tell(fault);
            }
        }
        // The REST API listens on all addresses then: patroni/api.py, `RestApiServer.__httpserver_init`.
        (Kind::Listen { several: false, .. }, Value::String(text)) if is_bare_port(text.expose()) => {
            tell(Fault::Validator("it has no host".to_owned()));
        }
        (Kind::Listen { several, needs_port }, Value::String(text)) => {
            if let Some(fault) = address_fault(text.expose(), Some(*several), *needs_port) {
                tell(fault);
            }
        }
        (Kind::Addresses, Value::String(text)) => {
            if let Some(fault) = text.expose().split(',').find_map(|part| address_fault(part.trim(), None, false)) {
                tell(fault);
            }
        }
        (Kind::Addresses, Value::Sequence(items)) if items.is_empty() => {
            tell(Fault::Validator("it is an empty list".to_owned()));
        }
        (Kind::Addresses, Value::Sequence(_)) => fault(&Kind::List(&Kind::Address { needs_port: false }), node, found),
        (Kind::Or(kinds), _) => alternatives(kinds, node, kind, found),
        (Kind::Lenient(strict, others), _) => {
            let mut strictly = Vec::new();
            fault(strict, node, &mut strictly);
            let is_taken = others.iter().any(|other| {
                let mut faults = Vec::new();
                fault(other, node, &mut faults);
                faults.is_empty()
            });
            match is_taken && strictly.iter().any(|(_, fault)| matches!(fault, Fault::Type(_))) {
                true => tell(Fault::Validator(format!("it is {}", described(value)))),
                false => found.extend(strictly),
            }
        }
        (_, Value::Null) => tell(Fault::Validator("it is empty".to_owned())),
        _ => tell(mismatch()),
    }
}

/// Whether a value has the type that a key expects, whatever its limits are.
pub(crate) fn is_of_type(kind: &Kind, node: &Node) -> bool {
    let mut faults = Vec::new();
    fault(kind, node, &mut faults);
    !faults.iter().any(|(_, fault)| matches!(fault, Fault::Type(_)))
}

/// The faults by the one of several kinds that comes nearest: none, or none of the type.
fn alternatives<'a>(kinds: &'static [Kind], node: &'a Node, all: &Kind, found: &mut Vec<(&'a Node, Fault)>) {
    let mut nearest: Option<Vec<(&Node, Fault)>> = None;
    for kind in kinds {
        let mut faults = Vec::new();
        fault(kind, node, &mut faults);
        let is_of_type = !faults.iter().any(|(at, fault)| std::ptr::eq(*at, node) && matches!(fault, Fault::Type(_)));
        if faults.is_empty() {
            return;
        }
        if is_of_type && nearest.is_none() {
            nearest = Some(faults);
        }
    }
    found.extend(nearest.unwrap_or_else(|| vec![(node, Fault::Type(all.expected()))]));
}

fn boolean(truth: Truth, value: &Value) -> Option<Fault> {
    let meant = python::parse_bool(value);
    let validator = || Some(Fault::Validator(format!("it is {}", described(value))));
    match (truth, value) {
        (_, Value::Bool(_)) => None,
        (_, Value::Null) => Some(Fault::Validator("it is empty".to_owned())),
        // A text that means no and counts as yes is another rule's.
        (Truth::Python, Value::String(text)) if meant != Some(true) && !text.is_empty() => None,
        (Truth::Python, Value::String(_) | Value::Int(_) | Value::Float(_)) => validator(),
        (Truth::Parsed, _) if meant.is_some() => validator(),
        _ => Some(Fault::Type(Kind::Boolean(truth).expected())),
    }
}

fn integer(number: &Number, value: &Value) -> Option<Fault> {
    let read = match (number.reading, value) {
        (Reading::AsIs, Value::Int(_) | Value::Bool(_) | Value::Float(_)) => python::int(value),
        (Reading::AsIs, _) => None,
        (Reading::Real, _) => return real(number, value),
        (Reading::Int, _) => python::int(value),
        (Reading::Float, Value::String(text)) => text.expose().trim().parse::<f64>().ok().map(|number| number as i128),
        (Reading::Float, Value::Null) => Some(0),
        (Reading::Float, _) => python::int(value),
        (Reading::Parsed, _) => python::parse_int(value, number.base_unit),
    };
    let Some(read) = read else {
        return Some(match (value, number.reading) {
            (Value::Null, Reading::Parsed) => Fault::Validator("it is empty".to_owned()),
            _ => Fault::Type(Kind::Integer(*number).expected()),
        });
    };
    let is_below = number.minimum.is_some_and(|minimum| read < i128::from(minimum));
    let is_above = number.maximum.is_some_and(|maximum| read > i128::from(maximum));
    let is_odd = number.multiple_of.is_some_and(|multiple| read % i128::from(multiple) != 0);
    if is_below || is_above || is_odd {
        return Some(Fault::Range(number.limits()));
    }
    // To Python `True` is the integer 1, but `parse_int`, which looks at the limits, does not support it.
    let is_refused = match value {
        Value::Int(_) => false,
        Value::Bool(_) => number.minimum.is_some() || number.maximum.is_some(),
        _ => number.exact,
    };
    is_refused.then(|| Fault::Validator(format!("it is {}", described(value))))
}

fn real(number: &Number, value: &Value) -> Option<Fault> {
    let read = match value {
        Value::Int(whole) => *whole as f64,
        Value::Float(read) => *read,
        _ => return Some(Fault::Type(Kind::Integer(*number).expected())),
    };
    let minimum = number.minimum? as f64;
    let is_enough = if number.excludes_minimum { minimum < read } else { minimum <= read };
    (!is_enough).then(|| Fault::Range(number.limits()))
}

fn one_of(values: &[&str], any_case: bool, also: &[&str], value: &Value) -> Option<Fault> {
    let list = || values.join(", ");
    match value {
        Value::String(text) => {
            let text = text.expose();
            let is_one = values.iter().any(|known| text == *known || any_case && known.eq_ignore_ascii_case(text));
            if is_one {
                return None;
            }
            let is_taken = also.iter().any(|known| known.eq_ignore_ascii_case(text));
            Some(match is_taken {
                true => Fault::Validator(format!("it is not one of {}", list())),
                false => Fault::Range(format!("one of {}", list())),
            })
        }
        Value::Bool(false) if values.contains(&"off") => None,
        Value::Null => Some(Fault::Validator("it is empty".to_owned())),
        _ => Some(Fault::Type(format!("one of {}", list()))),
    }
}

/// Whether an address is `:port`.
fn is_bare_port(text: &str) -> bool {
    text.strip_prefix(':').is_some_and(|port| port.parse::<u16>().is_ok())
}

/// What is wrong with an address, as [`address`] reads it.
fn address_fault(text: &str, several: Option<bool>, needs_port: bool) -> Option<Fault> {
    let portless = portless_ipv6(text).map(|address| Fault::Portless(address.to_owned()));
    portless.or_else(|| address(text, several, needs_port))
}

/// Whether it is `host:port,…/path`, which ZooKeeper's client accepts.
fn has_valid_chroot(text: &str) -> bool {
    let is_valid = |host: &str| address_fault(host.trim(), None, false).is_none();
    text.split_once('/').is_some_and(|(hosts, _)| hosts.split(',').all(is_valid))
}

/// The last host of an address, if it is an IPv6 address without brackets that is none without its last part.
fn portless_ipv6(text: &str) -> Option<&str> {
    let last = text.rsplit(',').next().unwrap_or(text).trim();
    let (head, _) = last.rsplit_once(':')?;
    (is_ipv6(last) && !is_ipv6(head)).then_some(last)
}

/// What is wrong with `host:port`; `several` is whether an address to listen on may have several hosts.
///
/// Source: patroni/utils.py, `split_host_port`, and patroni/validator.py, `validate_host_port`, 4.1.5.
fn address(text: &str, several: Option<bool>, needs_port: bool) -> Option<Fault> {
    let broken = |why: &str| Some(Fault::Address(why.to_owned()));
    if text.contains("://") {
        return broken("is a URL; Patroni expects host:port");
    }
    let (hosts, port) = match text.rsplit_once(':') {
        Some((hosts, port)) => (hosts, Some(port)),
        None => (text, None),
    };
    match port.map(|port| python::int(&Value::String(port.into()))) {
        None if needs_port => return broken("has no port"),
        Some(None) => return broken("has a port that is not a number"),
        Some(Some(port)) if !(1..=65_535).contains(&port) => {
            // A longer number may be a password.
            let given = if port < 100_000 { format!("the port {port}") } else { "a port that is too large".to_owned() };
            return broken(&format!("has {given}; the largest is 65535"));
        }
        _ => {}
    }
    let hosts: Vec<&str> = match several {
        Some(true) => hosts.split(',').map(str::trim).collect(),
        _ => vec![hosts.trim()],
    };
    if hosts.iter().any(|host| host.is_empty()) {
        return broken("has no host");
    }
    if hosts.contains(&"*") && hosts.len() > 1 {
        return broken("combines * with other hosts");
    }
    if several == Some(false) && hosts[0].contains(',') {
        return broken("names several hosts; Patroni expects one");
    }
    // What a template left is another rule's.
    let hosts = hosts.iter().filter(|host| !host.contains(['{', '$', '<']));
    let strange =
        hosts.into_iter().find_map(|host| host.find([' ', '\t', ',', ';', '"', '\'']).map(|at| &host[at..=at]));
    strange.map(|letter| Fault::HostName(format!("has '{letter}' in a host name")))
}

/// Whether `socket.inet_aton` or `inet_pton` takes it.
pub(crate) fn is_ip(text: &str) -> bool {
    let part = |part: &str| match part.strip_prefix("0x").or(part.strip_prefix("0X")) {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None if part.len() > 1 && part.starts_with('0') => u64::from_str_radix(part, 8).ok(),
        None => part.bytes().all(|byte| byte.is_ascii_digit()).then(|| part.parse().ok()).flatten(),
    };
    let parts: Option<Vec<u64>> = text.split('.').map(part).collect();
    let is_ipv4 = parts.is_some_and(|parts| match parts.as_slice() {
        [leading @ .., last] if leading.len() < 4 => {
            leading.iter().all(|part| *part < 256) && *last < 1 << (8 * (4 - leading.len()))
        }
        _ => false,
    });
    is_ipv4 || is_ipv6(text)
}

/// Groups of up to four hexadecimal digits; the last two may be an IPv4 address, and `::` stands for any number of zeros.
fn is_ipv6(text: &str) -> bool {
    let is_byte = |part: &str| part.len() < 4 && part.parse::<u8>().is_ok();
    let width = |group: &str| match group.contains('.') {
        true => (group.split('.').count() == 4 && group.split('.').all(is_byte)).then_some(2),
        false => {
            let is_hex = group.bytes().all(|byte| byte.is_ascii_hexdigit());
            (is_hex && (1..=4).contains(&group.len())).then_some(1)
        }
    };
    let groups = |side: &str| -> Option<usize> {
        if side.is_empty() {
            return Some(0);
        }
        let all: Vec<&str> = side.split(':').collect();
        let has_early_ipv4 = all[..all.len() - 1].iter().any(|group| group.contains('.'));
        if has_early_ipv4 { None } else { all.iter().map(|group| width(group)).sum() }
    };
    match text.split_once("::") {
        Some((before, after)) => {
            groups(before).zip(groups(after)).is_some_and(|(one, two)| one + two < 8) && !before.contains('.')
        }
        None => groups(text) == Some(8),
    }
}

/// The type of a value, for people.
fn described(value: &Value) -> &'static str {
    match value {
        Value::Null => "empty",
        Value::Bool(_) => "true or false",
        Value::Int(_) | Value::Float(_) => "a number",
        Value::String(_) => "a string",
        Value::Timestamp(_) => "a date",
        Value::Binary(_) => "binary",
        Value::Sequence(_) => "a list",
        Value::Mapping(_) => "a mapping",
        Value::Secret(secret) => described(secret.expose()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn judges_addresses() {
        let check = |text: &str, several, expected: Option<&str>| {
            let why = address(text, several, true).map(|fault| match fault {
                Fault::Address(why) | Fault::HostName(why) => why,
                fault => panic!("{text}: {fault:?}"),
            });
            assert_eq!(why.as_deref(), expected, "{text}");
        };
        check("10.0.0.1:8008", None, None);
        check("[fe80::1]:8008", None, None);
        check("*:5432", Some(true), None);
        check("10.0.0.1,127.0.0.1:5432", Some(true), None);
        check("*,127.0.0.1:5432", Some(true), Some("combines * with other hosts"));
        check("10.0.0.1,127.0.0.1:8008", Some(false), Some("names several hosts; Patroni expects one"));
        check("10.0.0.1", None, Some("has no port"));
        check("10.0.0.1:x", None, Some("has a port that is not a number"));
        check("10.0.0.1:80080", None, Some("has the port 80080; the largest is 65535"));
        check(":8008", None, Some("has no host"));
        check("http://10.0.0.1:8008", None, Some("is a URL; Patroni expects host:port"));
        let separate = "in a host name";
        check("10.0.0.1:2379 10.0.0.2:2379", None, Some(&format!("has ' ' {separate}")));
        check("10.0.0.1:2379;10.0.0.2:2379", None, Some(&format!("has ';' {separate}")));
    }

    #[test]
    fn knows_ipv6_addresses_without_a_port() {
        let check = |text: &str, expected: Option<&str>| assert_eq!(portless_ipv6(text), expected, "{text}");
        check("fe80::1", Some("fe80::1"));
        check("::1", Some("::1"));
        check("2001:db8:0:0:0:0:0:1", Some("2001:db8:0:0:0:0:0:1"));
        check("10.0.0.1,fe80::1", Some("fe80::1"));
        check("2001:db8::1:8008", None);
        check("[fe80::1]:8008", None);
        check(":::8008", None);
        check("10.0.0.1:8008", None);
        check("*:5432", None);
    }

    #[test]
    fn knows_ip_addresses_as_python_does() {
        for text in
            ["10.0.0.1", "10.1", "1", "0x7f.0.0.1", "017.0.0.1", "::1", "fe80::1", "::ffff:10.0.0.1", "1:2:3:4:5:6:7:8"]
        {
            assert!(is_ip(text), "{text}");
        }
        for text in [
            "",
            "10.0.0.256",
            "10.0.0.1.2",
            "host",
            "10..1",
            "-1",
            "1:2",
            "09.0.0.1",
            "1::2::3",
            "1:2:3:4:5:6:7",
            "12345::",
            "::1.2.3",
        ] {
            assert!(!is_ip(text), "{text}");
        }
    }
}
