//! Runs the rules on HAProxy and PgBouncer without a running cluster: `nodes` comes from the nodes' configurations.
//!
//! No member is the leader here, and a server whose host is not known to be a node may still be one.

use std::collections::HashSet;

use serde_json::{Value as Json, json};

use crate::deployment::services::{Host, Mention, ProxyFile, Service, ServiceKind, SiteKind};
use crate::evidence::deployed::{DeployedCluster, DeployedNode};
use crate::evidence::tools::is_same_host;
use crate::input::source_map::Source;
use crate::parse::haproxy::{Backend, CheckKind};
use crate::parse::tree::Span;
use crate::rules::expression::extended;
use crate::rules::facts::{Scene, Subject, bootstrap};
use crate::rules::finding::{Label, Severity};
use crate::rules::probe_facts::value;
use crate::rules::problem::{DescribedProblem, subject_of};
use crate::rules::registry::Rule;
use crate::rules::{declarations, finding, holds};

/// So many different files of proxies are checked for one cluster.
const MAX_PROXIES: usize = 32;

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

/// One file of a proxy, as the subject of these rules.
pub(super) struct DeployedProxy<'a> {
    subject: Subject<'a>,
    source: &'a Source,
    file: &'a ProxyFile,
    site: SiteKind,
    is_certain: bool,
}

/// The proxies that are deployed with the nodes of a scene. Hosts with the same file count once.
pub(super) fn all<'a>(scene: &'a Scene<'a>) -> Vec<DeployedProxy<'a>> {
    let (mut proxies, mut seen) = (Vec::new(), HashSet::new());
    for cluster in scene.deployed.iter().filter(|_| scene.cluster.is_none()) {
        let services = cluster.site.services(ServiceKind::Haproxy).chain(cluster.site.services(ServiceKind::Pgbouncer));
        for (host, service) in services {
            let Some(file) = service.file.as_ref().filter(|_| proxies.len() < MAX_PROXIES) else { continue };
            let source = scene.snapshot.sources.get(file.source);
            let nodes = members(scene, cluster, host);
            let tool = match service.kind {
                ServiceKind::Haproxy => Some(haproxy(scene, file, &nodes)),
                _ => pooler(cluster, host, service),
            };
            let Some(mut tool) = tool.filter(|_| !nodes.is_empty()) else { continue };
            tool["file"] = source.name.as_str().into();
            let nodes = Json::from(nodes);
            if !seen.insert(format!("{tool}{nodes}")) {
                continue;
            }
            let mut subject =
                scene.subject(None, None, cluster.nodes.iter().find_map(|it| bootstrap(it.configuration)));
            let names = [("tool", value(&tool)), ("nodes", value(&nodes)), ("tools", value(&json!([])))];
            subject.values = extended(&subject.values, names);
            let is_certain = service.is_certain && cluster.nodes.iter().all(|node| node.service.is_certain);
            proxies.push(DeployedProxy { subject, source, file, site: cluster.site.kind, is_certain });
        }
    }
    proxies
}

/// What a rule finds in them; `None` if it applies to none.
pub(super) fn check(rule: &Rule, proxies: &[DeployedProxy<'_>]) -> Option<Vec<DescribedProblem>> {
    let (_, highest, fault) = RULES.iter().find(|(code, ..)| !proxies.is_empty() && *code == rule.code())?;
    let (page, function) = (rule.page(), rule.function()?);
    let is_true = |condition: &Option<_>, values: &_| {
        condition.as_ref().is_none_or(|condition| holds(rule.compiled(), condition, values) == Ok(true))
    };
    let mut found: Option<Vec<DescribedProblem>> = None;
    for proxy in proxies.iter().filter(|proxy| is_true(&page.applies, &proxy.subject.values)) {
        for hit in function(&proxy.subject).unwrap_or_default() {
            let Some(mut item) = hit.values.first().and_then(|(_, item)| serde_json::to_value(item).ok()) else {
                continue;
            };
            let (found, labels) = (found.get_or_insert_default(), proxy.labels(&item, *fault));
            // With a single server, there may be no replica to send writes to.
            let is_alone = rule.code() == "PTL752" && item["routes"].as_array().is_some_and(|it| it.len() < 2);
            proxy.number_as_written(&mut item);
            let own = [("item", value(&item))];
            let values = extended(&proxy.subject.values, own.clone());
            if is_alone || !is_true(&page.when, &values) {
                continue;
            }
            let mut finding = finding(rule, Some(&proxy.subject), &values, labels);
            finding.severity = finding.severity.min(*highest).min(proxy.highest_severity(rule, &item));
            let problem = declarations::problem(rule, &proxy.subject, &values, subject_of(&own), &finding);
            found.push(DescribedProblem { problem, finding });
        }
    }
    found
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
        if self.is_certain && is_sure { Severity::Error } else { Severity::Warning }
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
    fn number_as_written(&self, item: &mut Json) {
        let sources = &self.subject.scene.snapshot.sources;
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

/// The nodes whose ports are known, as a proxy on `from` reaches them.
fn members(scene: &Scene<'_>, cluster: &DeployedCluster<'_>, from: &Host) -> Vec<Json> {
    let all: Vec<_> =
        cluster.nodes.iter().map(|node| (node, cluster.names_of(node, from), ports(cluster, node))).collect();
    // On a shared host, the server of a node with unknown ports would be taken for its neighbour's.
    let unclear: HashSet<&String> = all.iter().filter(|(.., ports)| ports.is_none()).flat_map(|it| &it.1).collect();
    let member = |(node, names, ports): &(&DeployedNode<'_>, Vec<String>, Option<(u16, u16)>)| {
        let (port, api_port) = ports.filter(|_| !names.iter().any(|name| unclear.contains(name)))?;
        let sharing = cluster.nodes.iter().filter(|other| std::ptr::eq(other.configuration, node.configuration));
        let is_shared = 1 < sharing.count();
        let may_lead =
            node.setting(&["tags", "nofailover"]).is_none_or(|_| node.is_set(&["tags", "nofailover"]) == Some(false))
                && node
                    .setting(&["tags", "failover_priority"])
                    .is_none_or(|_| node.is_set(&["tags", "failover_priority"]) == Some(true))
                && node.setting(&["citus"]).is_none();
        Some(json!({
            "name": if is_shared { &node.host.name } else { node.name() },
            "host": names.first()?,
            "addresses": names,
            "port": port,
            "api_port": api_port,
            "api_scheme": node.is_set(&["restapi", "certfile"]).map(|has_tls| if has_tls { "https" } else { "http" }),
            "is_leader": false,
            "is_candidate": may_lead && !is_shared && !node.host.is_optional && node.configuration.scope.is_some(),
            "pooler_ports": pooler_ports(scene, cluster, node),
        }))
    };
    all.iter().filter_map(member).collect()
}

/// The ports of PostgreSQL and of the REST API. They are unknown if something maps them to others.
fn ports(cluster: &DeployedCluster<'_>, node: &DeployedNode<'_>) -> Option<(u16, u16)> {
    let port = |section: &str| {
        let (_, own, _) = node.address(&[section, "listen"])?;
        let published = node.address(&[section, "connect_address"]).map_or(own, |(_, port, _)| port);
        (own == published || cluster.is_container(node)).then_some(own)
    };
    port("postgresql").zip(port("restapi"))
}

/// The ports of all poolers on a node's host, if they are known.
fn pooler_ports(scene: &Scene<'_>, cluster: &DeployedCluster<'_>, node: &DeployedNode<'_>) -> Option<Vec<u16>> {
    if !scene.snapshot.services.mentions.contains(&Mention::Pooler) {
        return Some(Vec::new());
    }
    let poolers = cluster.site.services(ServiceKind::Pgbouncer).filter(|(host, _)| host.network == node.host.network);
    let poolers: Vec<&Service> = poolers.map(|(_, service)| service).collect();
    let are_known = !poolers.is_empty() && poolers.iter().all(|it| it.has_all_ports && it.is_certain);
    are_known.then(|| poolers.iter().flat_map(|it| &it.ports).map(|port| port.number).collect())
}

fn haproxy(scene: &Scene<'_>, file: &ProxyFile, members: &[Json]) -> Json {
    let addresses = members.iter().flat_map(|member| member["addresses"].as_array()).flatten();
    let addresses: Vec<&str> = addresses.filter_map(Json::as_str).collect();
    let comparable = |backend: &Backend| {
        let mut backend = backend.clone();
        for server in &mut backend.servers {
            // A fact of Ansible often gives the address, while the inventory gives the name.
            let host = server.host.as_ref().unwrap_or(&server.name).clone();
            if addresses.iter().any(|address| is_same_host(address, &host)) {
                server.check.host.get_or_insert_with(|| host.clone());
                server.host = Some(host);
            } else {
                // Its ports may be mapped, so its name must not tie it to a member.
                (server.name, server.host, backend.has_unknown_servers) = ("?".to_owned(), None, true);
            }
        }
        // The role in Patroni's response depends on the version.
        if backend.check.body.is_some() && scene.patroni.is_none() {
            backend.check.kind = CheckKind::Custom;
        }
        backend
    };
    json!({"kind": "haproxy", "backends": file.backends.iter().map(comparable).collect::<Vec<_>>()})
}

/// The facts of a PgBouncer that is the only way to a cluster. Any other one may be meant for one member.
fn pooler(cluster: &DeployedCluster<'_>, host: &Host, service: &Service) -> Option<Json> {
    let site = cluster.site;
    let count = site.services(ServiceKind::Haproxy).chain(site.services(ServiceKind::Pgbouncer)).count();
    let is_on_node = cluster.nodes.iter().any(|node| node.host.network == host.network);
    let mut facts = service.file.as_ref()?.pooler.clone();
    let databases = facts["databases"].as_array()?;
    let has_one_target = databases.iter().all(|it| it["hosts"] == databases[0]["hosts"]);
    (count == 1 && !is_on_node && has_one_target && service.is_certain && 1 < cluster.nodes.len()).then(|| {
        facts["kind"] = "pgbouncer".into();
        facts
    })
}
