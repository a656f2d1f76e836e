//! Which findings appear and which vanish between two inputs.

use std::collections::{BTreeSet, HashMap, HashSet};

use patrolint_evidence::snapshot::{LocalConfiguration, RestAnswer, Snapshot};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::findings::identity::identity;
use crate::findings::{Judgement, Outcome};

/// The findings that two inputs do not share.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Comparison {
    /// Found in the second input alone; labels point into its texts.
    pub appeared: Vec<Problem>,
    /// Found in the first input alone; labels point into its texts.
    pub vanished: Vec<Problem>,
    /// How many both have.
    pub remaining: usize,
}

/// Compares findings by code, severity and place: the node or key, and the setting in it, wherever that stands in its text.
///
/// Of several with the same place, those with the same identity are the same; and those with the same identity in the same text,
/// if the place has moved. A finding neither appears nor vanishes if a file that does not parse may hide it in the other input.
pub fn compare(before: (&Snapshot, &[Judgement]), after: (&Snapshot, &[Judgement])) -> Comparison {
    let (mut old, mut new) = (located(before), located(after));
    let mut remaining = HashSet::new();
    // The same place and identity, the same place, the same identity in the same text.
    for (by_place, by_identity) in [(true, true), (true, false), (false, true)] {
        let mut known: HashMap<Key<'_>, Vec<usize>> = HashMap::new();
        for (index, found) in old.iter().enumerate().rev() {
            known.entry(found.key(by_place, by_identity)).or_default().push(index);
        }
        let same: Vec<Option<usize>> =
            new.iter().map(|found| known.get_mut(&found.key(by_place, by_identity))?.pop()).collect();
        let gone: HashSet<usize> = same.iter().flatten().copied().collect();
        let is_new = |(found, same): (&Located, &Option<usize>)| same.is_none_or(|it| found.has_grown_from(&old[it]));
        let is_kept = Vec::from_iter(new.iter().zip(&same).map(is_new));
        let unchanged = same.iter().zip(&is_kept).filter_map(|(same, is_new)| same.filter(|_| !is_new));
        // A bug that the release has anyway is no news.
        let unchanged = unchanged.map(|index| &old[index].finding).filter(|finding| finding.latent_in.is_none());
        // Hosts that share a template share its mistakes.
        remaining.extend(unchanged.map(|finding| {
            let place = finding.span().map(|span| span.editable(&before.0.sources));
            let place = place.map(|span| (before.0.sources.get(span.source).name.clone(), span.start));
            (finding.code.clone(), finding.message.clone(), place)
        }));
        let mut index = 0..;
        old.retain(|_| index.next().is_none_or(|index| !gone.contains(&index)));
        let mut is_kept = is_kept.into_iter();
        new.retain(|_| is_kept.next().unwrap_or(true));
    }
    // What is left of a finding with several places is not new.
    for larger in std::mem::take(&mut old) {
        let count = new.len();
        new.retain(|found| !found.is_part_of(&larger));
        if new.len() < count {
            remaining.insert((larger.finding.code, larger.finding.message, None));
        } else {
            old.push(larger);
        }
    }
    take_incomparable(&mut old, before.0, after.0);
    // A finding gains the places in a file that parses again.
    for larger in take_incomparable(&mut new, after.0, before.0) {
        old.retain(|found| !found.is_part_of(&larger));
    }
    let findings = |located: Vec<Located>| {
        let mut findings: Vec<Problem> = located.into_iter().map(|located| located.finding).collect();
        findings.sort_by(|one, other| other.severity.cmp(&one.severity).then_with(|| one.code.cmp(&other.code)));
        findings
    };
    Comparison { appeared: findings(new), vanished: findings(old), remaining: remaining.len() }
}

/// The files that cannot be parsed in `side`, unless the same is true in `other`. What they would say is unknown, and not absent.
pub fn unparsed_files<'a>(side: &'a Snapshot, other: &Snapshot) -> BTreeSet<&'a str> {
    fn configurations(snapshot: &Snapshot) -> impl Iterator<Item = &str> {
        let unparsed = snapshot.configurations.iter().filter(|node| node.document.is_none());
        unparsed.map(|node| snapshot.file_of(node.source))
    }
    let shared = BTreeSet::from_iter(configurations(other));
    configurations(side).filter(|file| !shared.contains(file)).chain(lost_inputs(side, other)).collect()
}

/// Those of them on which the configurations depend, such as a Compose file or a file of variables.
fn lost_inputs<'a>(side: &'a Snapshot, other: &Snapshot) -> BTreeSet<&'a str> {
    fn broken(snapshot: &Snapshot) -> impl Iterator<Item = &str> {
        let broken = snapshot.problems.iter().filter(|problem| problem.is_known_form && !problem.is_partial());
        broken.map(|problem| snapshot.checkout.relative(&problem.name))
    }
    if side.has_members() || other.has_members() {
        return BTreeSet::new();
    }
    let shared = BTreeSet::from_iter(broken(other));
    broken(side).filter(|file| !shared.contains(file)).collect()
}

/// Whether only one side lacks such a file. Any of its values can then be missing or wrong.
pub fn lacks_inputs(one: &Snapshot, other: &Snapshot) -> bool {
    !lost_inputs(one, other).is_empty() || !lost_inputs(other, one).is_empty()
}

/// Takes out the findings of `side` that `other` may have too, or that may only follow from a file that was left out.
fn take_incomparable(findings: &mut Vec<Located>, side: &Snapshot, other: &Snapshot) -> Vec<Located> {
    let lacks_inputs = lacks_inputs(side, other);
    if !lacks_inputs && unparsed_files(other, side).is_empty() {
        return Vec::new();
    }
    let nodes = |snapshot: &Snapshot, is_parsed: bool| -> HashSet<String> {
        let nodes = snapshot.configurations.iter().filter(|node| node.document.is_some() == is_parsed);
        nodes.map(|node| format!("{NODE}{}", name(snapshot, node))).collect()
    };
    let (unparsed, compared) = (nodes(side, false), nodes(other, true));
    let parsed = nodes(side, true);
    let is_compared = |(text, _): &(String, Vec<String>)| {
        let is_node = parsed.contains(text) || unparsed.contains(text);
        !lacks_inputs && if is_node { compared.contains(text) } else { other.has_members() }
    };
    let is_comparable = |found: &Located| {
        let is_syntax_error = unparsed.contains(&found.place.0);
        is_syntax_error || (is_compared(&found.place) && found.other_places.iter().all(is_compared))
    };
    findings.extract_if(.., |found| !is_comparable(found)).collect()
}

/// What the place of a finding in a node's configuration begins with.
const NODE: &str = "node ";

/// What two findings have in common that are the same: rule, severity, text, the route in it, identity.
type Key<'a> = (&'a str, Severity, &'a str, Option<&'a [String]>, Option<&'a str>);

struct Located {
    identity: String,
    finding: Problem,
    /// The text, and the route in it.
    place: (String, Vec<String>),
    /// The same for each of its other labels.
    other_places: Vec<(String, Vec<String>)>,
}

impl Located {
    /// Whether it names more keys of its text than before, so that the change has added a mistake to it.
    fn has_grown_from(&self, earlier: &Self) -> bool {
        self.finding.message != earlier.finding.message
            && earlier.other_places.len() < self.other_places.len()
            && self.other_places.iter().all(|(text, _)| *text == self.place.0)
    }

    fn is_part_of(&self, larger: &Self) -> bool {
        let is_within = |place: &(String, Vec<String>)| !place.1.is_empty() && larger.other_places.contains(place);
        self.finding.code == larger.finding.code
            && self.finding.severity <= larger.finding.severity
            && is_within(&self.place)
            && self.other_places.iter().all(is_within)
    }

    fn key(&self, by_place: bool, by_identity: bool) -> Key<'_> {
        let Self { finding, identity, place: (text, route), .. } = self;
        let (route, identity) = (by_place.then_some(route.as_slice()), by_identity.then_some(identity.as_str()));
        (&finding.code, finding.severity, text, route, identity)
    }
}

fn located((snapshot, judgements): (&Snapshot, &[Judgement])) -> Vec<Located> {
    let checked = judgements.iter().filter_map(|(_, _, outcome)| match outcome {
        Outcome::Checked(findings) => Some(findings),
        _ => None,
    });
    let place = |finding: &Problem| match finding.labels.first() {
        Some(label) => place(snapshot, label.span),
        None => (String::new(), Vec::new()),
    };
    checked
        .flatten()
        .map(|finding| Located {
            place: place(finding),
            other_places: finding.labels.iter().skip(1).map(|label| self::place(snapshot, label.span)).collect(),
            identity: identity(finding, &snapshot.sources),
            finding: finding.clone(),
        })
        .collect()
}

/// What a text is about, and the route to a place in it.
///
/// Settings from a node's files and its environment are about the node, whichever of them contains the setting.
fn place(snapshot: &Snapshot, span: Span) -> (String, Vec<String>) {
    let route = |document: Option<&Node>| document.and_then(|document| route(document, span)).unwrap_or_default();
    for configuration in &snapshot.configurations {
        let file = configuration.files().unwrap_or_default().iter().find(|file| file.source == span.source);
        let route = match file {
            Some(file) => route(file.document.as_ref()),
            None if is_of_environment(configuration, span) => match route(configuration.document.as_ref()) {
                nowhere if nowhere.is_empty() => variable(configuration, span).into_iter().collect(),
                route => route,
            },
            None => continue,
        };
        return (format!("{NODE}{}", name(snapshot, configuration)), route);
    }
    for cluster in &snapshot.clusters {
        let mut keys = cluster.dcs.iter().flat_map(|dcs| &dcs.keys);
        if let Some((name, key)) = keys.find(|(_, key)| key.source == span.source) {
            return (format!("{}/{}/{name}", cluster.namespace, cluster.scope), route(key.json.as_deref()));
        }
        for (name, answer) in &cluster.rest {
            if let RestAnswer::Answered { source, json } = answer
                && *source == span.source
            {
                return (format!("rest {name}"), route(json.as_ref()));
            }
        }
    }
    // Two checkouts of a repository lie in different folders.
    (snapshot.sources.get(span.source).name.rsplit('/').next().unwrap_or_default().to_owned(), Vec::new())
}

/// The name of a node; of one without a name that of its file, if there are others.
fn name<'a>(snapshot: &'a Snapshot, configuration: &'a LocalConfiguration) -> &'a str {
    match (&configuration.node, snapshot.configurations.as_slice()) {
        (Some(name), _) => name,
        (None, [_]) => "",
        (None, _) => {
            let file = &snapshot.sources.get(configuration.source).name;
            file.rsplit('/').next().unwrap_or(file)
        }
    }
}

fn is_of_environment(configuration: &LocalConfiguration, span: Span) -> bool {
    configuration.environment.as_ref().is_some_and(|environment| {
        let document = environment.document().and_then(|document| document.as_ref().ok());
        environment.source() == span.source || document.is_some_and(|document| document.span.source == span.source)
    })
}

/// The environment variable whose value stands there.
fn variable(configuration: &LocalConfiguration, span: Span) -> Option<String> {
    let mut variables = configuration.environment.as_ref()?.variables();
    variables.find(|variable| holds(variable.span, span)).map(|variable| variable.name.clone())
}

/// Whether a place lies in another one.
fn holds(outer: Span, inner: Span) -> bool {
    outer.source == inner.source && outer.start <= inner.start && inner.end <= outer.end
}

/// The keys on the way to the innermost node that holds a span; the parts of a document may stand in several texts.
fn route(node: &Node, span: Span) -> Option<Vec<String>> {
    let below = |key: String, value: &Node| {
        let mut route = route(value, span)?;
        route.insert(0, key);
        Some(route)
    };
    let found = match &node.value {
        Value::Mapping(mapping) => mapping.entries.iter().find_map(|entry| {
            let key = || entry.key.as_str().map_or_else(|| format!("{:?}", entry.key), str::to_owned);
            below(key(), &entry.value).or_else(|| holds(entry.key.span, span).then(|| vec![key()]))
        }),
        Value::Sequence(items) => items.iter().enumerate().find_map(|(index, item)| below(index.to_string(), item)),
        _ => None,
    };
    found.or_else(|| holds(node.span, span).then(Vec::new))
}
