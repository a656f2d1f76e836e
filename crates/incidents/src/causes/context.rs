//! What the expressions and templates of a cause page see.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use minijinja::value::Object;
use minijinja::{Error, Value};

use patrolint_evidence::snapshot::dcs_servers::host_and_port;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{Snapshot, UNNAMED};
use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{LogLevel, Program, Stamp};
use patrolint_lint::expression::mapping;
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{python, tree};

use crate::causes::observations::{Observations, Period};
use crate::causes::page::{CausePage, OnMember, WAITING_SECONDS};
use crate::causes::{observations, platform};
use crate::diagnosis::Diagnosis;
use crate::ticket::facts::Facts;

/// Evaluates the expressions of pages, and remembers those that fail.
pub(super) struct Context {
    known: Arc<Known>,
    faults: Mutex<BTreeMap<String, String>>,
}

/// What a page is evaluated for.
#[derive(Clone, Debug, Default)]
pub(super) struct Subject {
    /// The index of its event.
    pub observation: usize,
    pub member: Option<String>,
    pub period: Period,
    pub count: usize,
    pub is_ended: bool,
    pub seconds: i64,
    /// Advice is followed now, so its `leader` is the present one.
    pub is_for_advice: bool,
}

/// What is the same for all pages.
#[derive(Debug)]
struct Known {
    observations: Arc<Observations>,
    scope: String,
    last_leader: Option<String>,
    dynamic: Option<Node>,
    local: Vec<(Option<String>, Node)>,
    rows: BTreeMap<String, Value>,
    releases: BTreeMap<Option<String>, String>,
    is_kubernetes: bool,
    dcs: Option<&'static str>,
    is_initialized: bool,
}

impl Context {
    pub(super) fn new(
        observations: Arc<Observations>,
        diagnosis: &Diagnosis,
        snapshot: &Snapshot,
        given: Given,
    ) -> Self {
        let cluster = snapshot.clusters.first().filter(|_| snapshot.clusters.len() == 1);
        let events = &diagnosis.material.timeline.events;
        let facts =
            Facts::collect(cluster, events, &BTreeSet::from_iter(given.patroni), Given { patroni: None, ..given });
        let writers: BTreeSet<Option<&str>> =
            events.iter().map(LogEvent::writer).chain([None, diagnosis.leader.as_deref()]).collect();
        let stores = || cluster.into_iter().chain(&snapshot.drafts).filter_map(|it| it.dcs.as_ref());
        let files = snapshot.configurations.iter();
        let local = Vec::from_iter(files.filter_map(|file| Some((file.node.clone(), file.document.clone()?))));
        let is_kubernetes = events.iter().any(platform::is_of_kubernetes)
            || local.iter().any(|(_, document)| document.get("kubernetes").is_some())
            || diagnosis.material.is_from_kubernetes;
        let dcs = platform::dcs(local.iter().map(|(_, document)| document), events);
        let scope =
            diagnosis.scope.as_ref().or_else(|| snapshot.configurations.iter().find_map(|it| it.scope.as_ref()));
        let rows = cluster.into_iter().flat_map(observations::rows);
        let release = |writer: Option<&str>| Some((writer.map(str::to_owned), facts.release(writer)?.to_string()));
        let known = Known {
            observations,
            scope: scope.map_or(UNNAMED, String::as_str).to_owned(),
            last_leader: diagnosis.leader.clone(),
            dynamic: stores().find_map(|it| it.keys.get("config")?.json.as_deref()).cloned(),
            is_initialized: stores().filter_map(|it| it.keys.get("initialize")).any(|key| !key.value.0.is_empty()),
            is_kubernetes,
            dcs: dcs.or(is_kubernetes.then_some("kubernetes")),
            local,
            rows: rows.map(|(member, key)| (member.to_owned(), row(key))).collect(),
            releases: writers.into_iter().filter_map(release).collect(),
        };
        Self { known: Arc::new(known), faults: Mutex::default() }
    }

    /// The value of one of a page's expressions; none if it fails.
    pub(super) fn value(&self, page: &CausePage, expression: &str, subject: &Subject) -> Value {
        self.checked(page, page.compiled.value(expression, &self.names(subject))).unwrap_or_else(|| Value::from(()))
    }

    /// Whether one of a page's conditions holds. It sees the words that are masked in the output.
    pub(super) fn holds(&self, page: &CausePage, condition: &str, subject: &Subject) -> bool {
        self.judge(page, condition, subject).0
    }

    /// Also returns whether the wording of the event has decided it alone.
    pub(super) fn judge(&self, page: &CausePage, condition: &str, subject: &Subject) -> (bool, bool) {
        let names = Arc::new(Names::new(&self.known, subject, true));
        match page.compiled.value(condition, &Value::from_dyn_object(Arc::clone(&names))) {
            Ok(value) => (value.is_true(), !names.reads_more.load(Ordering::Relaxed)),
            // The text of an error can quote a value.
            Err(_) => (self.value(page, condition, subject).is_true(), false),
        }
    }

    /// The text that one of a page's templates makes, on one line; empty if it fails.
    pub(super) fn text(&self, page: &CausePage, template: &str, subject: &Subject) -> String {
        let text = self.checked(page, page.compiled.text(template, &self.names(subject))).unwrap_or_default();
        // A branch can depend on a word that is masked. Its text is taken if it shows nothing but the page's own words.
        let names = Names::new(&self.known, subject, true);
        let exact = page.compiled.text(template, &Value::from_object(names)).ok();
        let shows_nothing_new = |exact: &&String| {
            let shown =
                self.known.observations.all[subject.observation].event.fields.iter().map(|(_, field)| field.as_str());
            let known: BTreeSet<&str> = shown.chain([template, &text]).flat_map(words).collect();
            !text.contains("***") && words(exact).all(|word| known.contains(word))
        };
        let text = exact.as_ref().filter(shows_nothing_new).unwrap_or(&text);
        text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// The same for a page that has not matched, whose templates may need fields that the event lacks.
    pub(super) fn text_of_candidate(&self, page: &CausePage, template: &str, subject: &Subject) -> Option<String> {
        (!template.contains("event."))
            .then(|| page.compiled.text(template, &self.names(subject)).ok())?
            .map(|text| text.trim().to_owned())
    }

    pub(super) fn leader_at(&self, time: Option<Stamp>) -> Option<String> {
        self.known.leader_at(time)
    }

    pub(super) fn into_faults(self) -> Vec<(String, String)> {
        self.faults.into_inner().unwrap_or_else(PoisonError::into_inner).into_iter().collect()
    }

    fn names(&self, subject: &Subject) -> Value {
        Value::from_object(Names::new(&self.known, subject, false))
    }

    fn checked<T>(&self, page: &CausePage, result: Result<T, Error>) -> Option<T> {
        let note = |error: Error| {
            let mut faults = self.faults.lock().unwrap_or_else(PoisonError::into_inner);
            faults.entry(page.front.code.clone()).or_insert_with(|| error.to_string());
        };
        result.map_err(note).ok()
    }
}

impl Known {
    fn leader_at(&self, time: Option<Stamp>) -> Option<String> {
        let logged = time.and_then(|time| self.observations.history.terms.leader_at(time.micros()));
        logged.map(str::to_owned).or_else(|| self.last_leader.clone())
    }

    /// The node's own file, or the only one that there is.
    fn local(&self, member: Option<&str>) -> Option<&Node> {
        let own = self.local.iter().find(|(node, _)| member.is_some() && node.as_deref() == member);
        own.or_else(|| {
            self.local.first().filter(|(node, _)| self.local.len() == 1 && (node.is_none() || member.is_none()))
        })
        .map(|(_, document)| document)
    }
}

#[derive(Debug)]
struct Names {
    known: Arc<Known>,
    subject: Subject,
    is_unmasked: bool,
    /// Whether an expression has read more than the wording of the event.
    reads_more: Arc<AtomicBool>,
}

/// In which direction `near`, `before` and `after` look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Both,
    Before,
    After,
}

impl Object for Names {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let (known, subject, names) = (&self.known, &self.subject, Arc::clone(self));
        let member = subject.member.as_deref();
        self.reads_more.fetch_or(key.as_str() != Some("event"), Ordering::Relaxed);
        let search = |direction| {
            Value::from_function(move |ids: Value, seconds: Option<i64>, on: Option<String>| {
                names.nearest(direction, &ids, seconds, on.as_deref())
            })
        };
        let lookup = |document: fn(&Self) -> Option<&Node>| {
            let names = Arc::clone(self);
            Value::from_function(move |path: String| {
                Value::from(document(&names).and_then(|it| it.at(&Vec::from_iter(path.split('.')))).map(value_of))
            })
        };
        Some(match key.as_str()? {
            "event" => self.event(subject.observation, Some(subject.count), self.is_unmasked),
            "member" => member.into(),
            "who" => member.unwrap_or("the member").into(),
            "scope" => known.scope.as_str().into(),
            "leader" if subject.is_for_advice && known.last_leader.is_some() => known.last_leader.clone().into(),
            "leader" => known.leader_at(subject.period.first).into(),
            "patroni" => known.releases.get(&subject.member).or(known.releases.get(&None)).cloned().into(),
            "row" => member.and_then(|member| known.rows.get(member).cloned()).into(),
            "rows" => Value::from_object(known.rows.clone()),
            "rows_are_newer" => known.observations.state.is_newer_than(subject.period.end()).into(),
            "loops_omitted" => known.observations.history.loops.are_omitted.into(),
            "initialized" => known.is_initialized.into(),
            "dcs" => known.dcs.into(),
            "has_config" => known.dynamic.is_some().into(),
            "kubernetes" => known.is_kubernetes.into(),
            "ended" => subject.is_ended.into(),
            "seconds" => subject.seconds.into(),
            "setting" => lookup(|it| it.known.dynamic.as_ref()),
            "local" => lookup(|it| it.known.local(it.subject.member.as_deref())),
            "changed" => {
                let names = Arc::clone(self);
                Value::from_function(move |path: String| names.last_change(&path))
            }
            "near" => search(Direction::Both),
            "before" => search(Direction::Before),
            "after" => search(Direction::After),
            _ => return None,
        })
    }
}

impl Names {
    fn new(known: &Arc<Known>, subject: &Subject, is_unmasked: bool) -> Self {
        Self { known: Arc::clone(known), subject: subject.clone(), is_unmasked, reads_more: Arc::default() }
    }

    fn event(&self, index: usize, count: Option<usize>, is_unmasked: bool) -> Value {
        let (observations, reads_more) = (Arc::clone(&self.known.observations), Arc::clone(&self.reads_more));
        Value::from_object(Event { observations, index, count, is_unmasked, reads_more })
    }

    /// The last change of a setting in the dynamic configuration. PostgreSQL ignores the case of a parameter's name.
    fn last_change(&self, path: &str) -> Value {
        let observations = &self.known.observations;
        let is_meant = |index: &&usize| {
            observations.all[**index].event.field("setting").is_some_and(|setting| setting.eq_ignore_ascii_case(path))
        };
        let last = observations.with_id("dcs.setting_changed").iter().rfind(is_meant);
        last.map_or(Value::from(()), |&index| self.event(index, None, false))
    }

    fn nearest(&self, direction: Direction, ids: &Value, seconds: Option<i64>, on: Option<&str>) -> Value {
        let (observations, subject) = (&self.known.observations, &self.subject);
        let ids: Vec<Value> =
            if ids.as_str().is_some() { vec![ids.clone()] } else { ids.try_iter().into_iter().flatten().collect() };
        let on = match on {
            Some("any") => OnMember::Any,
            Some("other") => OnMember::Other,
            _ => OnMember::Same,
        };
        let own = &observations.all[subject.observation];
        let is_in_direction = |index: usize, other: &LogEvent| match (subject.period.first, other.time, other.until) {
            (Some(now), Some(first), Some(last)) => match direction {
                Direction::Both => true,
                Direction::Before => (first.micros(), index) < (now.micros(), subject.observation),
                Direction::After => (now.micros(), subject.observation) < (last.micros(), index),
            },
            _ => {
                direction == Direction::Both
                    || !own.has_line
                    || !observations.all[index].has_line
                    || own.event.place.file != other.place.file
                    || (direction == Direction::Before) == (other.place < own.event.place)
            }
        };
        let usual = observations.history.timing.lookback();
        let longest = seconds.map_or(usual, |seconds| seconds.saturating_mul(SECOND));
        let found = ids.iter().filter_map(Value::as_str).flat_map(|id| observations.around(id, subject.period.first));
        let found = found.filter(|(index, other)| {
            // What lies on the other side of a healthy stretch is not near, unless a page searches that far on purpose.
            let is_apart = (direction == Direction::Both && longest <= usual
                || observations.all[*index].ids[0].starts_with("episode."))
                && (observations.is_calm_between(Period::of(other), subject.period)
                    || observations.is_calm_between(subject.period, Period::of(other)));
            // Later events do not change an incident that has ended.
            let is_later = direction == Direction::After
                && longest < WAITING_SECONDS * SECOND
                && observations.is_calm_between(subject.period, Period::of(other));
            *index != subject.observation
                && !is_apart
                && !is_later
                && on.admits(subject.member.as_deref(), other.writer())
                && is_in_direction(*index, other)
        });
        let distances = found.map(|(index, other)| {
            // Of a routine line that is repeated rarely, only the first and the last time are known.
            let is_rare = other.class == EventClass::Routine && other.count > 1 && longest < other.interval();
            let has_begun = other.time.map(Stamp::micros) < subject.period.start();
            let first = if is_rare && has_begun && direction == Direction::After { other.until } else { other.time };
            let distance = subject.period.distance(Period { first, ..Period::of(other) });
            (distance.unwrap_or(longest), index.abs_diff(subject.observation), index)
        });
        let nearest = distances.filter(|(distance, ..)| *distance <= longest).min();
        nearest.map(|(.., index)| self.event(index, None, self.is_unmasked)).into()
    }
}

#[derive(Debug)]
struct Event {
    observations: Arc<Observations>,
    index: usize,
    /// That of the whole occurrence.
    count: Option<usize>,
    is_unmasked: bool,
    reads_more: Arc<AtomicBool>,
}

impl Object for Event {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let observation = &self.observations.all[self.index];
        let event = &observation.event;
        let is_of_occasion = matches!(key.as_str()?, "ids" | "frame" | "functions" | "writer" | "count");
        self.reads_more.fetch_or(is_of_occasion, Ordering::Relaxed);
        let unmasked = event
            .unmasked
            .as_deref()
            .filter(|_| self.is_unmasked)
            .map(|parts| parts.each_ref().map(|it| it.0.as_str()));
        let (earlier, last) = event.exceptions.split_at(event.exceptions.len().saturating_sub(1));
        let text = || unmasked.map_or(event.text.as_str(), |[text, ..]| text);
        let detail = || unmasked.map_or_else(|| event.details.join(" "), |[_, detail, _]| detail.to_owned());
        let exception = || unmasked.map_or(last.first().map_or("", String::as_str), |[.., exception]| exception);
        Some(match key.as_str()? {
            "id" if event.id.is_some() || event.program.is_some() || event.is_error() => event.id.into(),
            "id" => observation.ids.first().map(|id| id.as_str()).into(),
            "ids" => observation.ids.iter().map(|id| Value::from(id.as_str())).collect(),
            "text" => text().into(),
            "detail" => detail().into(),
            "exception" => exception().into(),
            "all" => Vec::from_iter(
                [text(), &detail(), &earlier.join(" "), exception()].into_iter().filter(|it| !it.is_empty()),
            )
            .join(" ")
            .into(),
            "program" => event.field("program").or(event.program.map(Program::name)).into(),
            "tool" => event.process.as_deref().filter(|_| event.program == Some(Program::Postgres)).into(),
            "level" => event.level.map(LogLevel::name).into(),
            "frame" => event.frame.as_deref().unwrap_or_default().into(),
            "functions" => event.functions.iter().map(|name| Value::from(name.as_str())).collect(),
            "writer" => event.writer().into(),
            "count" => self.count.unwrap_or(event.count).into(),
            "system_reason" => event.system_reason().into(),
            "paused" => event.is_paused.into(),
            name => event.field(name).into(),
        })
    }

    fn is_true(self: &Arc<Self>) -> bool {
        true
    }
}

/// A member's key, as `row` shows it.
fn row(key: &Node) -> Value {
    let text = |name: &str| key.get(name).map(|node| python::str(&node.value));
    let host = text("conn_url").or_else(|| text("api_url")).map(|url| host_and_port(&url).0.to_string());
    let fields = [("role", text("role")), ("state", observations::state(key)), ("timeline", text("timeline"))];
    let tags = key.get("tags").map_or_else(|| mapping([]), value_of);
    mapping(fields.map(|(name, text)| (name, text.into())).into_iter().chain([("host", host.into()), ("tags", tags)]))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric())
}

/// A value of a configuration, with its secrets masked.
fn value_of(node: &Node) -> Value {
    match &node.value {
        tree::Value::Null => Value::from(()),
        tree::Value::Bool(is_on) => (*is_on).into(),
        tree::Value::Int(number) => (*number).into(),
        tree::Value::Sequence(items) => items.iter().map(value_of).collect(),
        tree::Value::Mapping(mapping) => {
            let entries = mapping.entries.iter().map(|it| (python::str(&it.key.value), value_of(&it.value)));
            Value::from_object(BTreeMap::from_iter(entries))
        }
        other => python::str(other).into(),
    }
}
