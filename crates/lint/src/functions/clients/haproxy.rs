//! Which backends of HAProxy lead to this cluster, which member each server is, and who passes the health check.

use std::collections::HashSet;

use minijinja::value::Serde;
use serde::Deserialize;
use serde_json::{Value, json};

use patrolint_evidence::tools::{POOLER_PORT, is_loopback, is_name, is_other_host, is_same_host};
use patrolint_formats::haproxy::statistics::ServerState;
use patrolint_formats::haproxy::{Backend, BodyTest, CheckKind, HealthCheck, Server};
use patrolint_model::syntax::python;
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::facts::missing::MissingFact;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::clients::rest_endpoint::Passes;
use crate::functions::clients::{MemberAddress, Purpose, fact, only};

#[derive(Deserialize)]
struct Configuration {
    file: String,
    /// Empty for a PgBouncer without databases, which `without_members` also reports.
    #[serde(default)]
    backends: Vec<Backend>,
}

/// A backend with the member of each of its servers.
struct Related<'a> {
    backend: &'a Backend,
    routes: Vec<Route<'a>>,
    passes: Option<Passes>,
    purpose: Purpose,
}

/// A server line that leads to a member.
struct Route<'a> {
    server: &'a Server,
    member: &'a MemberAddress,
    /// The member whose REST API the check asks.
    asked: Option<&'a MemberAddress>,
}

/// Each backend that leads to this cluster as `item`: the fields of [`Backend`], and
///
/// - `place`, the file and line;
/// - `passes`, as in [`Passes`], or none if that is not known;
/// - `closed`, the frontend or backend that the running HAProxy has closed, if no client can reach this backend;
/// - `is_for_writes`, and `is_named_for_writes` if its name says so;
/// - `routes`, the servers that are members, with `member`, `asked` (the member that the check asks) and what follows from them;
/// - `absent`, the leader and the candidates that have no server, undefined if that cannot be told.
pub(crate) fn backends(subject: &Subject<'_>) -> Hits {
    let items = subject.backends.get_or_init(|| items(subject)).clone()?;
    Ok(items.into_iter().map(|item| Hit::default().with("item", item)).collect())
}

fn items(subject: &Subject<'_>) -> Result<Vec<minijinja::Value>, Vec<MissingFact>> {
    let (configuration, members): (Configuration, _) = (fact(subject, "tool")?, MemberAddress::all(subject)?);
    let related = related(&configuration, &members, subject.scene.version());
    if related.is_empty() && !is_comparable(&configuration, &members) {
        return Err(incomparable(&configuration));
    }
    let has_one_for_writes = related.iter().any(Related::is_for_writes);
    let is_the_only_one = related.len() == 1;
    let item = |backend: &Related<'_>| {
        // A neutral name, such as `postgres`, is where clients write unless another backend is for that.
        let is_presumed = backend.purpose == Purpose::Unknown
            && !has_one_for_writes
            && (is_the_only_one || backend.passes != Some(Passes::Replicas) && 1 < backend.routes.len());
        minijinja::Value::from(Serde(backend.facts(subject, &configuration.file, &members, is_presumed)))
    };
    Ok(related.iter().map(item).collect())
}

/// One hit if no backend leads to this cluster.
pub(crate) fn without_members(subject: &Subject<'_>) -> Hits {
    let (configuration, members): (Configuration, _) = (fact(subject, "tool")?, MemberAddress::all(subject)?);
    // Clients of Citus need only the coordinator.
    let is_worker = subject.scene.cluster.and_then(|cluster| cluster.group).is_some_and(|group| 0 < group);
    if is_worker || !related(&configuration, &members, subject.scene.version()).is_empty() {
        return Ok(Vec::new());
    }
    if is_comparable(&configuration, &members) { Ok(vec![Hit::default()]) } else { Err(incomparable(&configuration)) }
}

fn incomparable(configuration: &Configuration) -> Vec<MissingFact> {
    vec![MissingFact::other(format!(
        "the servers in {} cannot be compared with the addresses of the members",
        configuration.file
    ))]
}

fn is_comparable(configuration: &Configuration, members: &[MemberAddress]) -> bool {
    configuration.backends.iter().all(|backend| {
        !backend.has_unknown_servers
            && backend.servers.iter().all(|server| members.iter().all(|member| can_compare(server, member)))
    })
}

/// Whether the server's address shows that it is this member, or that it is not. Names are taken at their word.
fn can_compare(server: &Server, member: &MemberAddress) -> bool {
    server.host.as_deref().is_some_and(|host| {
        member.is_on(host) || member.hosts().any(|own| is_other_host(own, host) || is_name(own) && is_name(host))
    })
}

fn related<'a>(
    configuration: &'a Configuration,
    members: &'a [MemberAddress],
    release: PatroniVersion,
) -> Vec<Related<'a>> {
    let with = |backend: &'a Backend, trusts_names| Related::of(backend, members, release, trusts_names);
    let by_address: Vec<_> = configuration.backends.iter().filter_map(|backend| with(backend, false)).collect();
    if !by_address.is_empty() {
        return by_address;
    }
    // Members of different clusters often have the same names, so the names of servers count only as the last resort.
    configuration.backends.iter().filter_map(|backend| with(backend, true)).collect()
}

impl<'a> Related<'a> {
    fn of(
        backend: &'a Backend,
        members: &'a [MemberAddress],
        release: PatroniVersion,
        trusts_names: bool,
    ) -> Option<Self> {
        let routes: Vec<_> = backend.servers.iter().filter_map(|server| Route::of(server, members)).collect();
        let is_evidence = |route: &Route<'_>| route.is_of_this_cluster() && (trusts_names || route.is_by_address());
        if !routes.iter().any(is_evidence) {
            return None;
        }
        // Clients know only the frontend, so one that is named for writes decides.
        let for_writes = backend.sole_frontends.iter().filter(|name| Purpose::of_name(name) == Purpose::Writes);
        let names = for_writes.chain([&backend.name]).chain(&backend.frontends);
        let purpose = names.map(|name| Purpose::of_name(name)).find(|purpose| *purpose != Purpose::Unknown);
        Some(Self {
            backend,
            routes,
            passes: passes(&backend.check, release),
            purpose: purpose.unwrap_or(Purpose::Unknown),
        })
    }

    fn is_for_writes(&self) -> bool {
        self.purpose == Purpose::Writes
            || self.purpose == Purpose::Unknown && self.passes.is_some_and(Passes::is_leader)
    }

    fn facts(&self, subject: &Subject<'_>, file: &str, members: &[MemberAddress], is_presumed: bool) -> Value {
        let backend = self.backend;
        let states = running_states(subject, file, &backend.name);
        let closed = closed_entry(subject, file, backend);
        let file = backend.file.as_deref().unwrap_or(file);
        let mut facts = json!(backend);
        facts["file"] = file.into();
        facts["place"] = format!("{file}:{}", backend.line).into();
        facts["passes"] = json!(self.passes);
        facts["closed"] = json!(closed);
        facts["is_for_writes"] = (self.is_for_writes() || is_presumed).into();
        facts["is_named_for_writes"] = (self.purpose == Purpose::Writes).into();
        facts["routes"] = self.routes.iter().map(|route| route.facts(self, subject, &states)).collect();
        let routed = HashSet::<*const Server>::from_iter(self.routes.iter().map(|route| &raw const *route.server));
        let others = Vec::from_iter(backend.servers.iter().filter(|server| !routed.contains(&&raw const **server)));
        let absent = members.iter().filter(|member| {
            (member.is_leader || member.is_candidate)
                && !self.routes.iter().any(|route| route.member.name == member.name)
        });
        let absent: Vec<&MemberAddress> = absent.collect();
        let is_surely_absent = |member: &&MemberAddress| others.iter().all(|server| can_compare(server, member));
        if absent.is_empty() || !backend.has_unknown_servers && absent.iter().all(is_surely_absent) {
            facts["absent"] =
                absent.iter().map(|member| json!({"name": member.name, "line": self.line_for(member)})).collect();
        }
        facts["others"] = json!(others);
        facts
    }

    /// A server line for a member, like those that the backend has.
    fn line_for(&self, member: &MemberAddress) -> String {
        let port = if self.is_direct() { None } else { self.routes.first().and_then(|route| route.server.port) };
        let host = if member.host.contains(':') { format!("[{}]", member.host) } else { member.host.clone() };
        let check_port = member.api_port.map(|port| format!(" port {port}")).unwrap_or_default();
        format!("server {} {host}:{} check{check_port}", member.name, port.unwrap_or(member.port))
    }

    /// Whether some server leads to PostgreSQL itself, and not to a pooler.
    fn is_direct(&self) -> bool {
        self.routes.iter().any(Route::is_direct)
    }
}

impl<'a> Route<'a> {
    fn of(server: &'a Server, members: &'a [MemberAddress]) -> Option<Self> {
        let at = |host: &'a Option<String>| {
            members.iter().filter(move |member| host.as_deref().is_some_and(|host| member.is_on(host)))
        };
        let is_api = |member: &&MemberAddress, port: Option<u16>| port.is_some() && member.api_port == port;
        if at(&server.host).any(|member| is_api(&member, server.port)) {
            return None;
        }
        let asked = at(&server.check.host).find(|member| is_api(member, server.check.port));
        let by_name = || {
            let named = members.iter().find(|member| member.name.eq_ignore_ascii_case(&server.name));
            named.filter(|member| !can_compare(server, member) || at(&server.host).any(|it| it.name == member.name))
        };
        let member = at(&server.host)
            .find(|member| Some(member.port) == server.port)
            .or_else(|| only(at(&server.host)))
            .or_else(|| at(&server.host).find(|member| asked.is_some_and(|asked| asked.name == member.name)))
            .or_else(by_name)?;
        let asks_own_host = server.check.host == server.host && is_api(&member, server.check.port);
        Some(Self { server, member, asked: if asks_own_host { Some(member) } else { asked } })
    }

    fn is_by_address(&self) -> bool {
        self.server.host.as_deref().is_some_and(|host| self.member.is_on(host))
    }

    fn is_direct(&self) -> bool {
        self.server.port == Some(self.member.port)
    }

    /// Whether it cannot be another service, or another cluster, on the member's host.
    fn is_of_this_cluster(&self) -> bool {
        let is_pooler = self.server.port == Some(POOLER_PORT) && self.server.check.port == self.server.port;
        let is_known_pooler = self.member.pooler_ports.iter().flatten().any(|port| self.server.port == Some(*port));
        self.is_direct() || self.asked.is_some() || is_pooler || is_known_pooler
    }

    /// Whether the check is known to go to something that is no REST API of this cluster.
    fn misses_the_api(&self) -> bool {
        let check = &self.server.check;
        let is_elsewhere = |host: &str| {
            let is_own = self.server.host.as_deref().is_some_and(|own| is_same_host(own, host));
            !is_own && !is_loopback(host) && self.member.hosts().all(|own| is_other_host(own, host))
        };
        let has_other_port = check.port.zip(self.member.api_port).is_some_and(|(port, own)| port != own);
        self.asked.is_none() && (has_other_port || check.host.as_deref().is_some_and(is_elsewhere))
    }

    /// Whether the candidate's limit on sessions is less than half of the leader's.
    fn has_less_room(&self, backend: &Related<'_>) -> bool {
        let of_leader = backend.routes.iter().find(|route| route.member.is_leader);
        let limits = self.server.max_sessions.zip(of_leader.and_then(|route| route.server.max_sessions));
        self.member.is_candidate && limits.is_some_and(|(own, of_leader)| own < of_leader / 2)
    }

    fn facts(&self, backend: &Related<'_>, subject: &Subject<'_>, states: &[Vec<ServerState>]) -> Value {
        let (server, member, check) = (self.server, self.member, &self.server.check);
        let is_in_use = !server.is_disabled && !server.is_drained && !backend.backend.is_disabled;
        let is_http = backend.backend.check.kind == CheckKind::Http && check.is_enabled;
        let asked = self.asked.filter(|_| is_http);
        let has_wrong_tls = asked
            .and_then(|asked| asked.api_scheme.as_deref())
            .is_some_and(|scheme| check.uses_tls != (scheme == "https"));
        let lacks_certificate = check.uses_tls && !check.has_certificate && requires_certificate(subject, member);
        let cannot_talk = has_wrong_tls || asked.is_some() && (check.sends_proxy_header || lacks_certificate);
        let is_other_port = server.port.is_some_and(|port| port != member.port && port != POOLER_PORT);
        let has_odd_port = match member.pooler_ports.as_deref() {
            None => is_other_port && backend.is_direct(),
            // An image may bring a pooler on its usual port.
            Some([]) => is_other_port,
            Some(ports) => server.port.is_some_and(|port| port != member.port && !ports.contains(&port)),
        };
        let mut facts = json!(server);
        for (name, value) in [
            ("member", json!(member.name)),
            ("member_port", json!(member.port)),
            ("pooler_port", json!(member.pooler_ports.iter().flatten().next())),
            ("api_port", json!(member.api_port)),
            ("is_leader", json!(member.is_leader)),
            ("may_lead", json!(member.is_leader || member.is_candidate)),
            ("is_in_use", json!(is_in_use)),
            ("is_direct", json!(self.is_direct())),
            ("has_odd_port", json!(has_odd_port)),
            ("has_less_room", json!(self.has_less_room(backend))),
            ("serves_reads", json!(is_in_use && !member.is_leader && !has_noloadbalance(subject, member))),
            ("asked", json!(asked.map(|asked| &asked.name))),
            ("asks_another", json!(asked.is_some_and(|asked| asked.name != member.name))),
            ("misses_api", json!(is_http && self.misses_the_api())),
            ("running_fault", json!(states.iter().find_map(|running| running_fault(server, running)))),
            ("has_wrong_tls", json!(has_wrong_tls)),
            ("cannot_talk", json!(is_in_use && cannot_talk)),
        ] {
            facts[name] = value;
        }
        facts
    }
}

/// The servers of a backend in each running HAProxy of this file.
fn running_states(subject: &Subject<'_>, file: &str, backend: &str) -> Vec<Vec<ServerState>> {
    let all = subject.scene.cluster.iter().flat_map(|cluster| cluster.probes.tools_of("haproxy_state"));
    let own = all
        .filter(|facts| facts["file"] == file)
        .filter_map(|facts| Vec::<ServerState>::deserialize(&facts["servers"]).ok());
    own.map(|servers| servers.into_iter().filter(|server| server.backend == backend).collect()).collect()
}

/// A backend is out of reach if it is closed itself, or if all of its frontends are.
fn closed_entry<'a>(subject: &Subject<'_>, file: &str, backend: &'a Backend) -> Option<&'a String> {
    let states = subject.scene.cluster.iter().flat_map(|cluster| cluster.probes.tools_of("haproxy_state"));
    let closed =
        Vec::from_iter(states.filter(|it| it["file"] == file).filter_map(|it| it["closed"].as_array()).flatten());
    let is_closed = |name: &String| closed.iter().any(|it| *it == name);
    let frontend = backend.frontends.first().filter(|_| backend.frontends.iter().all(is_closed));
    frontend.or(is_closed(&backend.name).then_some(&backend.name))
}

/// Why the running HAProxy would send no clients to this server even if it were the leader.
fn running_fault(server: &Server, running: &[ServerState]) -> Option<&'static str> {
    let Some(state) = running.iter().find(|state| state.name == server.name) else { return Some("absent") };
    let has_moved = state.port.zip(server.port).is_some_and(|(now, own)| now != own)
        || state.host.as_ref().zip(server.host.as_ref()).is_some_and(|(now, own)| is_other_host(now, own));
    // A healthy replica fails the check with a status or a body.
    let is_unanswered = state
        .check
        .as_deref()
        .is_some_and(|it| matches!(it, "L4CON" | "L4TOUT" | "L6RSP" | "L6TOUT" | "L7TOUT" | "SOCKERR"));
    match state.status.as_str() {
        "MAINT" => Some("maint"),
        "DRAIN" => Some("drain"),
        _ if state.weight == Some(0) => Some("weight"),
        _ if has_moved => Some("moved"),
        "DOWN" if is_unanswered => Some("unanswered"),
        _ => None,
    }
}

fn requires_certificate(subject: &Subject<'_>, member: &MemberAddress) -> bool {
    let files = subject.scene.configurations.iter().filter(|file| file.node.as_deref() == Some(&member.name));
    let mut modes = files.filter_map(|file| file.document.as_ref()?.at(&["restapi", "verify_client"])?.as_str());
    modes.any(|mode| mode.eq_ignore_ascii_case("required"))
}

fn has_noloadbalance(subject: &Subject<'_>, member: &MemberAddress) -> bool {
    let key = subject.scene.key_json(&format!("members/{}", member.name));
    key.and_then(|key| key.at(&["tags", "noloadbalance"])).is_some_and(|tag| python::truthy(&tag.value))
}

/// The members that pass a check, provided that it reaches their REST API; `None` if the file does not show that.
fn passes(check: &HealthCheck, release: PatroniVersion) -> Option<Passes> {
    match check.kind {
        CheckKind::Connect | CheckKind::Postgres => return Some(Passes::Everybody),
        CheckKind::Custom => return None,
        CheckKind::Http => {}
    }
    let method = check.method.as_deref()?;
    let answers_200 = Passes::of(method, check.path.as_deref()?, release);
    let reports_primary = PatroniVersion::new(4, 0, 0) <= release;
    let by_status = match (answers_200, check.accepts_200, check.accepts_503) {
        (Passes::BadMethod, ..) => return Some(Passes::BadMethod),
        (_, true, false) => answers_200,
        (_, true, true) | (Passes::Nobody, false, true) => Passes::Everybody,
        (_, false, false) | (Passes::Everybody, false, true) => Passes::Nobody,
        (Passes::Replicas, false, true) => return None,
        (_, false, true) => Passes::Replicas,
    };
    match check.body {
        None => Some(by_status),
        // Only the answer to GET has a body.
        Some(_) if method != "GET" => Some(Passes::Nobody),
        Some(BodyTest::Common) => Some(by_status),
        Some(BodyTest::Other) => None,
        Some(BodyTest::Compact) => Some(Passes::Nobody),
        Some(role) if (role == BodyTest::Primary) != reports_primary => Some(Passes::Nobody),
        Some(_) if matches!(by_status, Passes::Everybody | Passes::Leader | Passes::Primary) => Some(Passes::Primary),
        Some(_) => Some(Passes::Nobody),
    }
}
