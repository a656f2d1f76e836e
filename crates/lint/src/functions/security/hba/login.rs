//! Whether a replica has what the lines of `pg_hba` ask of the replication role.
//!
//! Source: patroni/postgresql/bootstrap.py, `Bootstrap.create_replica`; patroni/postgresql/config.py, `write_pgpass`; 4.1.5.
//! libpq and PostgreSQL 15, observed.

use patrolint_decision::access::{Access, Origin, Request, Target, access};
use patrolint_evidence::deployed::DeployedNode;
use patrolint_evidence::snapshot::LocalConfiguration;
use patrolint_model::config::effective;
use patrolint_model::config::effective::Setting;
use patrolint_model::postgresql::hba::Method;
use patrolint_model::problem::Label;
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::services::{Mention, Setting as Variable};

use crate::facts::{Scene, Subject};
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::security::hba::is_off;
use crate::functions::security::hba::reach::{Clients, MAX_SERVERS, Purpose, Server};
use crate::functions::services::merged;

/// A node as the client of another one.
struct Replica<'a> {
    scene: &'a Scene<'a>,
    own: Server<'a>,
    deployed: Option<&'a DeployedNode<'a>>,
    /// Whether a setting that is not in its configuration is unset.
    is_complete: bool,
    origin: Origin,
}

/// Why a login fails, and the places that show it.
struct Obstacle {
    kind: &'static str,
    spans: Vec<Span>,
}

/// Each reason for which replicas cannot log in, as `kind` and `role`. A running cluster shows this by itself.
pub(crate) fn failing_logins(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let files = scene.configurations.iter().take(MAX_SERVERS).filter(|_| scene.cluster.is_none());
    let clients = Clients::of(scene);
    let nodes: Vec<Replica<'_>> = files.filter_map(|file| Replica::of(scene, file, &clients)).collect();
    let mut hits = Vec::new();
    for replica in &nodes {
        let Some(role) = replica.own.role(Purpose::Replication) else { continue };
        // A single file is usually that of all nodes.
        for primary in nodes.iter().filter(|other| nodes.len() == 1 || !std::ptr::eq(*other, replica)) {
            let Some(Obstacle { kind, spans }) = replica.obstacle(primary, &role) else { continue };
            let labels = spans.into_iter().map(|span| Label { span, text: String::new() }).collect();
            hits.push((kind, Hit { labels, ..Hit::default() }.with("kind", kind).with("role", role.as_str())));
        }
    }
    Ok(merged(hits))
}

impl<'a> Replica<'a> {
    fn of(scene: &'a Scene<'a>, file: &'a LocalConfiguration, clients: &Clients) -> Option<Self> {
        let own = Server::as_leader(scene, file)?;
        let deployed = scene.deployed.iter().flat_map(|it| &it.nodes).find(|it| std::ptr::eq(it.configuration, file));
        let is_complete = deployed.map_or(file.is_whole(&scene.snapshot.sources), DeployedNode::is_complete);
        let address = file.node.as_ref().and_then(|name| *clients.addresses.get(name)?);
        Some(Self { scene, own, deployed, is_complete, origin: address.map_or(Origin::AnotherHost, Origin::Address) })
    }

    /// Why it cannot log in to another node; `None` if it may, or if no line matches at all (PTL437).
    fn obstacle(&self, primary: &Self, role: &str) -> Option<Obstacle> {
        let (mode, mode_span) = self.ssl_mode()?;
        let has_ssl = primary.has_ssl();
        let requires_tls = matches!(mode, "require" | "verify-ca" | "verify-full");
        if requires_tls && has_ssl == Some(false) {
            return Some(Obstacle { kind: "requires_tls", spans: Vec::from_iter(mode_span) });
        }
        // With `prefer` and `allow`, libpq tries the other way after a failure.
        let is_possible =
            |is_tls: bool| if is_tls { mode != "disable" && has_ssl != Some(false) } else { !requires_tls };
        let server = &primary.own;
        let lines = |is_tls| self.lines(server, role, is_tls);
        let possible: Vec<usize> = [true, false].into_iter().filter(|it| is_possible(*it)).flat_map(lines).collect();
        if !possible.is_empty() {
            let obstacles = possible.into_iter().map(|index| self.obstacle_at(server, index));
            return obstacles.collect::<Option<Vec<_>>>()?.into_iter().next();
        }
        let line = server.spans[*lines(!requires_tls).first()?];
        match (mode, has_ssl) {
            _ if requires_tls => None,
            // PTL437 and PTL164 report an `ssl` that is set to off.
            (_, Some(false)) if primary.parameter("ssl").is_some() => None,
            ("disable", _) => {
                Some(Obstacle { kind: "disables_tls", spans: mode_span.into_iter().chain([line]).collect() })
            }
            _ => Some(Obstacle { kind: "no_ssl", spans: vec![line] }),
        }
    }

    /// The lines that may be the first to match, unless they reject.
    fn lines(&self, server: &Server<'_>, role: &str, is_tls: bool) -> Vec<usize> {
        let request =
            Request { role: Some(role), target: Target::Replication, origin: self.origin, is_tls: Some(is_tls) };
        let mut found = Vec::new();
        for (index, rule) in server.rules.iter().enumerate() {
            let answer = access(std::slice::from_ref(rule), request);
            found.extend(matches!(answer, Access::Accepted | Access::Depends).then_some(index));
            if matches!(answer, Access::Accepted | Access::Rejected(_)) {
                break;
            }
        }
        found
    }

    /// What it lacks to pass a line.
    fn obstacle_at(&self, server: &Server<'_>, index: usize) -> Option<Obstacle> {
        let (rule, line) = (&server.rules[index], server.spans[index]);
        let services = &self.scene.snapshot.services;
        let is_unset = |name: &str, mention| {
            self.is_complete && self.credential(name).is_none() && !services.mentions.contains(&mention)
        };
        let text = self.scene.snapshot.sources.get(line.source).slice(line.start, line.end);
        let needs_certificate =
            rule.method == Method::Cert || ["clientcert=verify-", "clientcert=1"].iter().any(|it| text.contains(it));
        if needs_certificate && is_unset("sslcert", Mention::ClientCertificate) {
            return Some(Obstacle { kind: "certificate", spans: vec![line] });
        }
        if !matches!(rule.method, Method::Md5 | Method::Password | Method::ScramSha256) {
            return None;
        }
        if let Some(variable) = self.variable("PGPASSWORD") {
            let password = self.own.setting(&["postgresql", "authentication", "replication", "password"])?;
            let differs = variable.differs_from_value(password.content_value()?);
            return differs.then(|| Obstacle { kind: "variable", spans: vec![variable.span] });
        }
        // Only a container shows the whole environment, from which the password often comes.
        let has_environment = self.deployed.is_some_and(|node| node.service.is_complete);
        let lacks_password = has_environment && is_unset("password", Mention::ReplicationPassword);
        lacks_password.then(|| Obstacle { kind: "password", spans: vec![line] })
    }

    /// libpq's `sslmode` and its place; `None` if it is unknown.
    fn ssl_mode(&self) -> Option<(&'a str, Option<Span>)> {
        match (self.credential("sslmode"), self.variable("PGSSLMODE")) {
            (Some(_), _) => {
                let setting = self.own.setting(&["postgresql", "authentication", "replication", "sslmode"])?;
                let effective::Origin::Written { span, .. } = setting.origin else { return None };
                Some((setting.as_str()?, Some(span)))
            }
            (None, Some(variable)) => Some((variable.text()?, Some(variable.span))),
            (None, None) => Some(("prefer", None)),
        }
    }

    /// Whether its PostgreSQL offers TLS; `None` if that is unknown.
    fn has_ssl(&self) -> Option<bool> {
        if self.parameter("ssl").is_some() {
            return self.own.setting(&["postgresql", "parameters", "ssl"])?.content_value().map(|ssl| !is_off(ssl));
        }
        // What initdb writes leaves it off. Any other origin of postgresql.conf may turn it on.
        let settings = &self.own.settings.settings;
        let has_other_file = ["custom_conf", "config_dir"].iter().any(|it| settings.at(&["postgresql", it]).is_some());
        let is_initdb = self.scene.documents().all(|document| {
            document.at(&["bootstrap", "dcs"]).is_some()
                && [&["bootstrap", "method"][..], &["bootstrap", "dcs", "standby_cluster"]]
                    .iter()
                    .all(|it| document.at(it).is_none())
        });
        // Citus turns it on when the extension is created.
        let has_citus = settings.get("citus").is_some();
        (self.is_complete && is_initdb && !has_other_file && !has_citus).then_some(false)
    }

    fn parameter(&self, name: &str) -> Option<&'a Setting> {
        self.own.settings.parameter(self.own.acts_as, name)
    }

    fn credential(&self, name: &str) -> Option<&'a Setting> {
        let setting = self.own.settings.settings.at(&["postgresql", "authentication", "replication", name]);
        setting.filter(|setting| !setting.is_null())
    }

    fn variable(&self, name: &str) -> Option<&'a Variable> {
        self.deployed?.service.settings.get(name).filter(|variable| !variable.is_empty())
    }
}
