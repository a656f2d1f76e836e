//! The examples on rule pages, which are their tests.
//!
//! Below a heading that starts with `Bad` or `Good`, every fenced block is an input, named by its info string:
//!
//! - `yaml patroni.yml`: a configuration file, to which what every file needs is added where it lacks it;
//!   `yaml patroni.yml whole`: the file as it stands; `yaml b.yml part`: a further file of the directory of the one above;
//! - `yaml patroni.yml.j2`: a template;
//! - `yaml repository/compose.yml`: a file of a repository, which is read with the others as `check` reads a folder;
//! - `text pg_hba.conf` and `text pg_ident.conf`: files of PostgreSQL;
//! - `text patroni.env`: the environment variables of the node whose file stands above;
//! - `text dcs:/service/demo`: keys of a DCS, one per line, the key relative to the scope, a blank, the value;
//! - `text session.txt`: commands with what psql, pg_controldata, etcdctl or curl printed, about the cluster above;
//! - `yaml patrolint.yml` and `json baseline.json`: what the user decided about findings;
//! - `yaml sql:pg1` and `yaml host:pg1`: the sections of a probe; `yaml tool:dsn`: the facts of another program;
//!   `text file:haproxy.cfg`: a file of another program; `text log:pg1`: the end of a member's log of PostgreSQL;
//! - `json rest:pg2`: the body of `GET /patroni` of a member; `text rest:pg2 unreachable`: the reason why it has none,
//!   and `text sql:pg2 unreachable` and `text dcs unreachable` the same for a login and for the DCS.
//!
//! A block `diff NAME` is no input. It shows how the help changes the input of that name.
//!
//! A line of blanks and `^` marks what the finding underlines in the line above it, and is no part of the input. A
//! heading may name a release to assume, the day, or another DCS than etcd: `## Bad (Patroni 3.1.2)`, `## Bad (PostgreSQL 16)`,
//! `## Bad (on 2027-04-01)`, `## Bad (in consul)`. With `(live)`, the inputs count as read at once.

use patrolint_evidence::logged_storage;
use patrolint_evidence::snapshot::Incomplete;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Dcs, LocalConfiguration, RestAnswer, Snapshot};
use patrolint_formats::dump::DcsKind;
use patrolint_formats::forms::content::{AccessFile, Content, Observation};
use patrolint_formats::forms::patrolint_servers::read_servers;
use patrolint_formats::forms::{Vocabulary, identify};
use patrolint_formats::input::RawFile;
use patrolint_formats::stored::captures::{login_failure, stands_for_withheld_certificate};
use patrolint_formats::template;
use patrolint_model::config::effective::Environment;
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::probe::FailedLogin;
use patrolint_model::probe::{Probe, ProbeLayer};
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::syntax::{json, python, yaml};
use patrolint_model::typed_time::recorded_seconds;
use patrolint_model::version::PatroniVersion;

use crate::findings::suppression::baseline::Baseline;
use crate::settings::{Home, Settings};

/// Names of the inputs that are about findings.
const SETTINGS: &str = "patrolint.yml";
const BASELINE: &str = "baseline.json";

/// The name of commands with their output.
pub(super) const SESSION: &str = "session.txt";

/// One example of a page.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Example {
    /// The heading it stands below.
    pub heading: String,
    /// Whether the rule must fire.
    pub is_bad: bool,
    /// The releases that the heading names.
    pub given: Given,
    /// The DCS that the heading names; etcd otherwise.
    pub dcs: Option<DcsKind>,
    /// The inputs: name and text.
    pub inputs: Vec<(String, String)>,
    /// How the help changes the inputs: name and diff.
    pub diffs: Vec<(String, String)>,
    /// What must be underlined: name of the source, line, first column and the column after the last one, all from 1.
    pub marks: Vec<(String, usize, usize, usize)>,
}

/// The examples of a page's prose.
pub fn examples(markdown: &str) -> Vec<Example> {
    let mut examples: Vec<Example> = Vec::new();
    let mut is_example = false;
    let mut lines = markdown.lines();
    while let Some(line) = lines.next() {
        if let Some(heading) = line.strip_prefix("## ").or_else(|| line.strip_prefix("### ")) {
            is_example = heading.starts_with("Bad") || heading.starts_with("Good");
            if is_example {
                let named = |software| Some(heading.split_once(software)?.1.split_once(')')?.0);
                examples.push(Example {
                    heading: heading.to_owned(),
                    is_bad: heading.starts_with("Bad"),
                    given: Given {
                        patroni: named("(Patroni ").and_then(|version| version.parse().ok()),
                        postgres: named("(PostgreSQL ").and_then(|version| version.parse().ok()),
                        now: named("(on ").and_then(|day| recorded_seconds(&format!("{day}T12:00:00Z"))),
                    },
                    dcs: named("(in ").and_then(DcsKind::of_section),
                    ..Example::default()
                });
            }
        } else if let Some(info) = line.strip_prefix("```") {
            let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            if let (true, Some(example), Some((kind, name))) = (is_example, examples.last_mut(), info.split_once(' ')) {
                match kind {
                    "diff" => example.diffs.push((name.trim().to_owned(), block.join("\n"))),
                    _ => example.add(name.trim(), &block),
                }
            }
        }
    }
    examples
}

impl Example {
    fn add(&mut self, name: &str, block: &[&str]) {
        let mut kept: Vec<&str> = Vec::new();
        for line in block {
            let is_mark = line.contains('^') && line.bytes().all(|byte| matches!(byte, b' ' | b'^'));
            if !is_mark {
                kept.push(line);
                continue;
            }
            let start = line.find('^').unwrap_or(0) + 1;
            let end = line.len() + 1;
            let above = kept.last().copied().unwrap_or_default();
            let mark = match above.split_once(' ') {
                Some((key, _)) if name.starts_with("dcs:") => {
                    let indent = key.len() + 1;
                    (format!("{name}/{key}"), 1, start.saturating_sub(indent), end.saturating_sub(indent))
                }
                _ => {
                    let name = name.trim_end_matches(" whole").trim_end_matches(" part");
                    (name.to_owned(), kept.len(), start, end)
                }
            };
            self.marks.push(mark);
        }
        self.inputs.push((name.to_owned(), kept.join("\n") + "\n"));
    }

    /// What the user decided; its text is added to those of the snapshot.
    ///
    /// # Errors
    ///
    /// The author's: it cannot be read.
    pub fn settings(&self, snapshot: &mut Snapshot) -> Result<Settings, String> {
        let input = |name: &str| self.inputs.iter().find(|(known, _)| known == name).map(|(_, text)| text.as_str());
        let text = input(SETTINGS).unwrap_or_default();
        let settings = Settings::read(&mut snapshot.sources, SETTINGS, text, Home::default(), None);
        let mut settings = settings.map_err(|error| error.to_string())?;
        settings.known =
            Baseline::read(BASELINE, input(BASELINE).unwrap_or(r#"{"schema_version": 1, "findings": []}"#))?;
        settings.now = self.given.now;
        settings.is_for_all = true;
        Ok(settings)
    }

    /// The example as input. All clusters have the scope `demo`.
    pub fn snapshot(&self) -> Snapshot {
        let manifests = self.inputs.iter().filter(|(name, _)| is_assembled(name));
        let manifests = manifests.map(|(name, text)| RawFile {
            name: name.clone(),
            bytes: text.clone().into(),
            named: name == MANIFEST,
            unread: None,
        });
        let mut snapshot = Snapshot::assemble(manifests.collect()).unwrap_or_default();
        let mut cluster =
            ClusterSnapshot { namespace: "service".to_owned(), scope: "demo".to_owned(), ..ClusterSnapshot::default() };
        for (name, text) in
            self.inputs.iter().filter(|(name, _)| ![SETTINGS, BASELINE].contains(&name.as_str()) && !is_assembled(name))
        {
            if name.starts_with("dcs:") {
                let (name, incomplete) = match name.strip_suffix(" incomplete") {
                    Some(name) => {
                        (name, Some(Incomplete::Because("it contains fewer keys than its own count".to_owned())))
                    }
                    None => (name.as_str(), None),
                };
                let (name, doubts) = match name.strip_suffix(" doubted") {
                    Some(name) => (name, vec!["/service/demo/leader changed while it was read".to_owned()]),
                    None => (name, Vec::new()),
                };
                let keys = text.lines().filter_map(|line| line.split_once(' '));
                let keys = keys.map(|(key, value)| (key.to_owned(), dcs_key(&mut snapshot.sources, name, key, value)));
                let keys = keys.collect();
                let dcs =
                    Some(Dcs { kind: self.dcs.unwrap_or(DcsKind::Etcd3), keys, incomplete, doubts, ..Dcs::default() });
                match name.strip_prefix("dcs:/service/").filter(|scope| *scope != cluster.scope) {
                    Some(scope) => snapshot.clusters.push(ClusterSnapshot {
                        namespace: cluster.namespace.clone(),
                        scope: scope.to_owned(),
                        dcs,
                        ..ClusterSnapshot::default()
                    }),
                    None => cluster.dcs = dcs,
                }
            } else if let Some(member) = name.strip_prefix("sql:").and_then(|it| it.strip_suffix(" unreachable")) {
                cluster
                    .probes
                    .unreached
                    .insert(member.to_owned(), FailedLogin::new(login_failure(text.trim()), text.trim()));
            } else if let Some((owner, probes)) = probes(name, text) {
                probes.into_iter().for_each(|probe| cluster.probes.add(owner.to_owned(), probe));
            } else if let Some(member) = name.strip_prefix("log:") {
                cluster.logged_storage.extend(logged_storage::of_log(member, text));
            } else if name == "dcs unreachable" {
                cluster.dcs_unreachable = Some(text.clone());
            } else if name == SESSION {
                for observation in observations(name, text) {
                    cluster.observe(name, observation, &mut snapshot.sources);
                }
            } else if name == "servers" {
                let json = json::parse(snapshot.sources.add(name, ""), text).ok();
                let servers = json.as_ref().and_then(read_servers);
                cluster.dcs.iter_mut().for_each(|dcs| dcs.servers = servers.clone().unwrap_or_default());
            } else if let Some(member) = name.strip_prefix("rest:") {
                let (member, answer) = match member.strip_suffix(" unreachable") {
                    Some(member) => {
                        let wants_withheld_certificate = stands_for_withheld_certificate(text);
                        (member, RestAnswer::Unreachable { reason: text.trim().to_owned(), wants_withheld_certificate })
                    }
                    None => {
                        let (source, json) = parsed_json(&mut snapshot.sources, name, text);
                        (member, RestAnswer::Answered { source, json })
                    }
                };
                cluster.rest.insert(member.to_owned(), answer);
            } else if matches!(name.as_str(), "pg_hba.conf" | "pg_ident.conf") {
                let file = AccessFile { text: text.clone(), is_ident: name == "pg_ident.conf", filled_in: None };
                snapshot.add_access_file(name, file);
            } else if name.ends_with(".j2") {
                let plain = template::plain(text);
                let configuration = configuration(&mut snapshot.sources, name, &plain.text);
                snapshot.sources.mark_unfinished(configuration.source, plain.filled_in);
                snapshot.configurations.push(configuration);
            } else if name.ends_with(".env") {
                let environment = Environment::read(&mut snapshot.sources, name, text);
                let release = self.given.patroni.unwrap_or_else(PatroniVersion::newest);
                let files = snapshot.configurations.pop();
                snapshot.configurations.push(LocalConfiguration::with_environment(files, environment, release));
            } else {
                let (name, is_part) = match name.strip_suffix(" part") {
                    Some(name) => (name, true),
                    None => (name.as_str(), false),
                };
                let (name, text) = match name.strip_suffix(" whole") {
                    _ if is_part => (name, text.clone()),
                    Some(name) => (name, text.clone()),
                    None => (name, completed(text, snapshot.configurations.len() + 1)),
                };
                let configuration = configuration(&mut snapshot.sources, name, &text);
                let first = snapshot.configurations.pop_if(|_| is_part);
                snapshot.configurations.push(match first {
                    Some(first) => LocalConfiguration::of_files(first.source, vec![first, configuration]),
                    None => configuration,
                });
            }
        }
        cluster.is_read_at_once = self.heading.contains("(live)");
        cluster.taken_at = cluster.last_seen();
        let has_facts = !cluster.rest.is_empty() || !cluster.sightings.is_empty() || !cluster.probes.is_empty();
        if cluster.dcs.is_some() || has_facts {
            snapshot.clusters.push(cluster);
        }
        snapshot
    }
}

/// A configuration with what every file needs and the example is not about, below [`REST`] what lies deeper; the
/// addresses are those of the node with this number.
fn completed(text: &str, node: usize) -> String {
    let has = |key: &str| text.lines().any(|line| line.strip_prefix(key).is_some_and(|rest| rest.starts_with(':')));
    let mut text = text.to_owned();
    for (key, line) in [("name", "name: pg1\n"), ("scope", "scope: demo\n")] {
        if !has(key) {
            text.push_str(line);
        }
    }
    if !["etcd", "etcd3", "consul", "zookeeper", "kubernetes", "raft", "exhibitor"].into_iter().any(has) {
        text.push_str("etcd3:\n  hosts: [10.0.0.11:2379, 10.0.0.12:2379, 10.0.0.13:2379]\n");
    }
    text + &REST.replace("10.0.0.1:", &format!("10.0.0.{node}:"))
}

/// Name of the input with objects of Kubernetes.
const MANIFEST: &str = "manifest.yaml";

/// Whether an input is read by the loader of the commands.
fn is_assembled(name: &str) -> bool {
    name == MANIFEST || name.starts_with("repository/")
}

/// Name of the key that holds what is put into an example's sections; it is no part of the document.
const COMPLETION: &str = "x-completion";

const REST: &str = "\
x-completion:
  restapi: {listen: 'localhost:8008', connect_address: '10.0.0.1:8008'}
  bootstrap: {dcs: {}}
  postgresql:
    listen: '10.0.0.1:5432'
    connect_address: '10.0.0.1:5432'
    data_dir: /data
    authentication: {superuser: {username: postgres}, replication: {username: replicator}}
";

/// Moves what stands below [`COMPLETION`] to where the document lacks it; but no example needs a `bootstrap`.
fn complete(document: &mut Node) {
    let Value::Mapping(root) = &mut document.value else { return };
    let position = root.entries.iter().position(|entry| entry.key.as_str() == Some(COMPLETION));
    let Some(index) = position else { return };
    let mut completion = root.entries.remove(index).value;
    if let (None, Value::Mapping(sections)) = (root.get("bootstrap"), &mut completion.value) {
        sections.entries.retain(|entry| entry.key.as_str() != Some("bootstrap"));
    }
    fill(document, completion);
}

fn fill(node: &mut Node, completion: Node) {
    let (Value::Mapping(mapping), Value::Mapping(more)) = (&mut node.value, completion.value) else { return };
    for entry in more.entries {
        let name = entry.key.as_str().unwrap_or_default().to_owned();
        match mapping.entries.iter_mut().rev().find(|known| known.key.as_str() == Some(&name)) {
            Some(known) => fill(&mut known.value, entry.value),
            None => mapping.entries.push(entry),
        }
    }
}

fn dcs_key(sources: &mut SourceMap, prefix: &str, key: &str, value: &str) -> DcsKey {
    let (source, json) = parsed_json(sources, &format!("{prefix}/{key}"), value);
    DcsKey::new(source, value.to_owned(), json)
}

fn parsed_json(
    sources: &mut SourceMap,
    name: &str,
    text: &str,
) -> (patrolint_model::source_map::SourceId, Option<Node>) {
    let source = sources.add(name, text);
    let mut json = json::parse(source, text).ok();
    let origin = if name.starts_with("rest:") { Origin::Patroni } else { Origin::of_key(name) };
    sources.show(source, disclosure::show(text, json.as_mut(), origin));
    (source, json)
}

fn configuration(sources: &mut SourceMap, name: &str, text: &str) -> LocalConfiguration {
    let source = sources.add(name, text);
    let (mut document, error) = match yaml::parse(source, text) {
        Ok(document) => (Some(document), None),
        Err(error) => (None, Some(error)),
    };
    document.iter_mut().for_each(complete);
    sources.show(source, disclosure::show(text, document.as_mut(), Origin::Local));
    LocalConfiguration::of_file(source, document, error)
}

/// The probes of an input, with the member or the file that they belong to; `None` if it is another kind of input.
fn probes<'a>(name: &'a str, text: &str) -> Option<(&'a str, Vec<Probe>)> {
    let (kind, owner) = name.split_once(':')?;
    let facts = || yaml::parse(SourceId(0), text).map(|tree| plain_json(&tree)).unwrap_or_default();
    let of_member = |layer| Probe { sections: facts().as_object().cloned().unwrap_or_default(), ..Probe::new(layer) };
    let probes = match kind {
        "sql" => {
            let mut probe = of_member(ProbeLayer::Sql);
            let failed = probe.sections.remove("sqlstates");
            probe.sqlstates = failed.and_then(|it| serde_json::from_value(it).ok()).unwrap_or_default();
            vec![probe]
        }
        "host" => vec![of_member(ProbeLayer::Host)],
        "tool" => vec![Probe::of_tool(owner, facts())],
        "file" => {
            let file = RawFile { name: owner.to_owned(), bytes: text.into(), named: true, unread: None };
            match identify(&file, Vocabulary { local: &[], dynamic: &[], common: &[] }).map(|it| it.content) {
                Ok(Content::Probes(probes)) => probes,
                _ => Vec::new(),
            }
        }
        _ => return None,
    };
    Some((owner, probes))
}

pub(super) fn plain_json(node: &Node) -> serde_json::Value {
    match &node.value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => serde_json::Number::from_i128(*number).into(),
        Value::Float(number) => (*number).into(),
        Value::Sequence(items) => items.iter().map(plain_json).collect(),
        Value::Mapping(mapping) => {
            mapping.effective().map(|entry| (python::str(&entry.key.value), plain_json(&entry.value))).collect()
        }
        _ => node.as_str().into(),
    }
}

/// What the commands of a session printed.
fn observations(name: &str, text: &str) -> Vec<Observation> {
    let file = RawFile { name: name.to_owned(), bytes: text.into(), named: true, unread: None };
    let document = identify(&file, Vocabulary { local: &[], dynamic: &[], common: &[] });
    let Ok(Content::Passages(passages)) = document.map(|document| document.content) else { return Vec::new() };
    let found = passages.into_iter().flat_map(|passage| match passage.content {
        Content::Observations(observations) => observations,
        _ => Vec::new(),
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_examples() {
        let page = "# T\n\n## Bad (Patroni 3.1.2)\n\n```yaml patroni.yml\na: 1\n   ^\nb: 2\n```\n\n## Good\n\n\
                    ```text dcs:/service/demo\nleader pg1\n       ^^^\n```\n";
        let examples = examples(page);
        assert_eq!(examples.len(), 2);
        assert_eq!(examples[0].given.patroni, "3.1.2".parse().ok());
        assert_eq!(examples[0].inputs, [("patroni.yml".to_owned(), "a: 1\nb: 2\n".to_owned())]);
        assert_eq!(examples[0].marks, [("patroni.yml".to_owned(), 1, 4, 5)]);
        assert_eq!(examples[1].marks, [("dcs:/service/demo/leader".to_owned(), 1, 1, 4)]);
        assert!(examples[0].is_bad && !examples[1].is_bad);
    }
}
