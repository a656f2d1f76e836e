//! Runs the rules on HAProxy and PgBouncer without a running cluster: `nodes` comes from the nodes' configurations.

use serde_json::{Value as Json, json};

use patrolint_model::problem::{Label, Problem};
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::services::SiteKind;

use crate::expression::extended;
use crate::facts::Subject;
use crate::facts::probes::value;
use crate::facts::proxies::DeployedProxy;
use crate::findings::declarations;
use crate::findings::identity::subject_of;
use crate::findings::{finding, holds};
use crate::pages::registry::Rule;

/// The rules that need no state, each with its highest severity and with the fact that marks the servers at fault.
const RULES: [(&str, Severity, Option<&str>); 16] = [
    ("PTL750", Severity::Error, None),
    // A callback may enable the server of the leader at run time.
    ("PTL751", Severity::Note, None),
    ("PTL752", Severity::Error, None),
    ("PTL753", Severity::Error, None),
    ("PTL754", Severity::Error, None),
    ("PTL755", Severity::Error, Some("misses_api")),
    ("PTL756", Severity::Error, Some("asks_another")),
    ("PTL757", Severity::Error, Some("cannot_talk")),
    ("PTL758", Severity::Note, None),
    ("PTL759", Severity::Note, None),
    ("PTL760", Severity::Note, None),
    ("PTL761", Severity::Note, None),
    ("PTL762", Severity::Error, None),
    ("PTL763", Severity::Error, Some("has_odd_port")),
    ("PTL767", Severity::Warning, None),
    ("PTL795", Severity::Warning, None),
];

/// Those of them that report a backend of PostgreSQL whichever nodes its servers are.
const FOR_ANY_NODES: [&str; 3] = ["PTL752", "PTL753", "PTL762"];

/// The rule on a line for which HAProxy may refuse its file.
const REFUSED_FILE: &str = "PTL499";

/// The rule on a proxy that leads to none of the nodes.
const NO_MEMBER: &str = "PTL764";

/// What a rule finds in these proxies; `None` if it applies to none.
pub(super) fn check(rule: &Rule, proxies: &[(DeployedProxy<'_>, Subject<'_>)]) -> Option<Vec<Problem>> {
    if rule.code() == REFUSED_FILE && !proxies.is_empty() {
        return Some(proxies.iter().filter_map(|(proxy, subject)| refused_line(rule, proxy, subject)).collect());
    }
    if rule.code() == NO_MEMBER && !proxies.is_empty() {
        return Some(proxies.iter().filter_map(|(proxy, subject)| missed_nodes(rule, proxy, subject)).collect());
    }
    let (_, highest, fault) = RULES.iter().find(|(code, ..)| !proxies.is_empty() && *code == rule.code())?;
    let (page, function) = (rule.page(), rule.function()?);
    let is_true = |condition: &Option<_>, values: &_| {
        condition.as_ref().is_none_or(|condition| holds(rule.compiled(), condition, values) == Ok(true))
    };
    let mut found: Option<Vec<Problem>> = None;
    let proxies = proxies.iter().filter(|(proxy, _)| !proxy.has_presumed_nodes || FOR_ANY_NODES.contains(&rule.code()));
    for (proxy, subject) in proxies.filter(|(_, subject)| is_true(&page.applies, &subject.values)) {
        for hit in function(subject).unwrap_or_default() {
            let found = found.get_or_insert_default();
            if !is_true(&page.when, &extended(&subject.values, hit.values.clone())) {
                continue;
            }
            let Some(mut item) = hit.values.first().and_then(|(_, item)| serde_json::to_value(item).ok()) else {
                continue;
            };
            // With a single server, there may be no replica to send writes to.
            if rule.code() == "PTL752" && item["routes"].as_array().is_some_and(|it| it.len() < 2) {
                continue;
            }
            let labels = proxy.labels(&item, *fault);
            proxy.number_as_written(&mut item, &subject.scene.snapshot.sources);
            let own = [("item", value(&item))];
            let values = extended(&subject.values, own.clone());
            let mut finding = finding(rule, Some(subject), &values, labels);
            finding.severity = finding.severity.min(*highest).min(proxy.highest_severity(rule, &item));
            found.push(declarations::problem(rule, subject, &values, subject_of(&own), finding));
        }
    }
    found
}

fn missed_nodes(rule: &Rule, proxy: &DeployedProxy<'_>, subject: &Subject<'_>) -> Option<Problem> {
    let scope = proxy.first_node?.scope.as_deref()?;
    let values = extended(&subject.values, [("nodes", proxy.missed_nodes.clone()?), ("scope", scope.into())]);
    let backend = serde_json::to_value(proxy.file.backends.iter().find(|it| !it.servers.is_empty())?).ok()?;
    let finding = finding(rule, Some(subject), &values, proxy.labels(&backend, None));
    Some(declarations::problem(rule, subject, &values, vec![proxy.source.name.clone()], finding))
}

fn refused_line(rule: &Rule, proxy: &DeployedProxy<'_>, subject: &Subject<'_>) -> Option<Problem> {
    let mut doubt = serde_json::to_value(proxy.file.doubt.as_ref()?).ok()?;
    let (start, line) = proxy.source.line(proxy.file.doubt.as_ref()?.line)?;
    let keyword = line.split_whitespace().next()?;
    let start = start + line.find(keyword)?;
    let label = Label { span: Span::new(proxy.file.source, start, start + keyword.len()), text: String::new() };
    proxy.number_as_written(&mut doubt, &subject.scene.snapshot.sources);
    let tool = json!({"kind": "haproxy", "file": proxy.source.name, "doubt": doubt, "is_partial": true});
    let values = extended(&subject.values, [("tool", value(&tool))]);
    let mut finding = finding(rule, Some(subject), &values, vec![label]);
    // A script may complete the file.
    finding.severity = finding.severity.min(if proxy.is_certain { Severity::Warning } else { Severity::Note });
    Some(declarations::problem(rule, subject, &values, vec![proxy.source.name.clone()], finding))
}

impl DeployedProxy<'_> {
    fn highest_severity(&self, rule: &Rule, item: &Json) -> Severity {
        let has_direct_route = item["routes"].as_array().into_iter().flatten().any(|it| it["is_direct"] == true);
        let is_sure = match rule.code() {
            // A folder may hold the file of a node that is no longer in use.
            "PTL750" => self.site != SiteKind::Folder,
            // Outside a container, something that the repository does not show may listen on that port.
            "PTL763" => self.site == SiteKind::Compose || has_direct_route,
            _ => true,
        };
        if self.is_certain && is_sure && !self.has_presumed_nodes { Severity::Error } else { Severity::Warning }
    }

    /// The servers at fault, or else the line that begins the backend or defines the database.
    fn labels(&self, item: &Json, fault: Option<&str>) -> Vec<Label> {
        let routes = item["routes"].as_array().into_iter().flatten();
        let at_fault = routes.filter(|route| fault.is_some_and(|fault| route[fault] == true));
        let label = |route: &Json| {
            let member = route["member"].as_str()?;
            let (port, text) = match fault? {
                "misses_api" => {
                    (&route["check"]["port"], format!("the REST API of {member} is on port {}", route["api_port"]))
                }
                "has_odd_port" if !route["pooler_port"].is_null() => {
                    (&route["port"], format!("PgBouncer on {member} is on port {}", route["pooler_port"]))
                }
                "has_odd_port" => {
                    (&route["port"], format!("PostgreSQL on {member} is on port {}", route["member_port"]))
                }
                _ => (&Json::Null, String::new()),
            };
            let span = self.word(&route["line"], &port.to_string()).or_else(|| self.word(&route["line"], "server"))?;
            Some(Label { span, text })
        };
        let labels: Vec<Label> = at_fault.filter_map(label).collect();
        let header = self.word(&item["line"], item["name"].as_str().unwrap_or_default());
        if labels.is_empty() { Vec::from_iter(header.map(|span| Label { span, text: String::new() })) } else { labels }
    }

    /// The last place of a word on a line.
    fn word(&self, line: &Json, word: &str) -> Option<Span> {
        let (start, text) = self.source.line(usize::try_from(line.as_u64()?).ok()?)?;
        let is_word = |at: &usize| {
            (*at == 0 || text[..*at].ends_with([' ', '\t', ':']))
                && text[at + word.len()..].chars().next().is_none_or(|next| matches!(next, ' ' | '\t' | '='))
        };
        let at = text.rmatch_indices(word).map(|(at, _)| at).find(is_word)?;
        Some(Span::new(self.file.source, start + at, start + at + word.len()))
    }

    /// Gives an item of a rendered file the line numbers of its template, because messages quote them.
    fn number_as_written(&self, item: &mut Json, sources: &SourceMap) {
        let renumber = |part: &mut Json| {
            let (start, text) = self.source.line(usize::try_from(part["line"].as_u64()?).ok()?)?;
            let start = start + text.len() - text.trim_start().len();
            let written = Span::new(self.file.source, start, start + 1).editable(sources);
            part["line"] = sources.get(written.source).line_of(written.start).into();
            Some(())
        };
        for list in ["routes", "others"] {
            item.get_mut(list).and_then(Json::as_array_mut).into_iter().flatten().for_each(|it| _ = renumber(it));
        }
        renumber(item);
        item["place"] = format!("{}:{}", self.source.name, item["line"]).into();
    }
}
