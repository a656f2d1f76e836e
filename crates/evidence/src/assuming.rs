//! Writes what the user states into the keys of a cluster, so that every command and rule reads it as it reads any input.

use std::collections::BTreeSet;

use patrolint_model::config::edit::{EditError, Edits, edited};
use patrolint_model::disclosure;
use patrolint_model::secrets::Kept;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Style, Value};

use crate::assumed::{Assumed, Claim, DOWN, OfMember};
use crate::snapshot::node::{Given, Node as Stated};
use crate::snapshot::views;
use crate::snapshot::views::RELATIVE_ORIGIN;
use crate::snapshot::{ClusterSnapshot, Dcs, Extent, RestAnswer, Snapshot};

impl Snapshot {
    /// Lets a fact hold in a cluster.
    ///
    /// # Errors
    ///
    /// The user's: the value of a setting is no YAML.
    pub fn assume(&mut self, index: usize, assumed: &Assumed) -> Result<(), EditError> {
        let text = assumed.to_string();
        let source = self.sources.add("--assume", text.as_str());
        self.sources
            .show(source, disclosure::show_parts(&text, &Kept { visible: vec![0..text.len()], ..Kept::default() }));
        let span = Span::new(source, 0, text.len());
        let node = |value| Node { value, span, style: Style::Plain };
        let cluster = &mut self.clusters[index];
        cluster.assumed.push(assumed.clone());
        let dcs = cluster.dcs.get_or_insert_with(|| Dcs { extent: Extent::Only(BTreeSet::new()), ..Dcs::default() });
        match &assumed.0 {
            claim @ (Claim::Defaults | Claim::Setting(..)) => {
                let shown = node(Value::Mapping(dcs.settings.clone()));
                let known = cluster.dynamic().filter(|known| known.as_mapping().is_some()).unwrap_or(shown);
                let set = if let Claim::Setting(key, value) = claim {
                    vec![format!("{key}={}", value.0)]
                } else {
                    Vec::new()
                };
                self.replace_dynamic(index, &edited(&known, &Edits { set, ..Edits::default() })?);
                self.clusters[index].expect_quorum(None);
            }
            Claim::Complete => {
                (dcs.extent, dcs.incomplete) = (Extent::All, None);
                dcs.stated.extend(["leader", "members/", "status"].map(str::to_owned));
            }
            Claim::Leader(name) => cluster.state_leader(name.as_deref(), span),
            Claim::Promoted(name) => cluster.state_switchover(name, span),
            Claim::NoDcs => cluster.dcs_unreachable = Some("supposed with --without-dcs".to_owned()),
            // No key shows it.
            Claim::Cut(_) => {}
            Claim::Standbys(names) => cluster.state_sync("sync_standby", Value::String(names.join(",").into()), span),
            Claim::Quorum(votes) => cluster.state_sync("quorum", Value::Int((*votes).into()), span),
            Claim::Member(name, fact) => cluster.state_member(name, fact, span),
        }
        Ok(())
    }
}

impl ClusterSnapshot {
    fn state_leader(&mut self, name: Option<&str>, span: Span) {
        let Some(dcs) = &mut self.dcs else { return };
        dcs.stated.insert("leader".to_owned());
        dcs.keys.remove("leader");
        let node = |name: &str| Node { value: Value::String(name.into()), span, style: Style::Plain };
        dcs.keys.extend(name.map(|name| ("leader".to_owned(), views::key(span.source, name.to_owned(), node(name)))));
    }

    /// The member and the leader change places, in `/sync` too.
    fn state_switchover(&mut self, name: &str, span: Span) {
        let text = |text: &str| Value::String(text.into());
        let former = self.leader().filter(|former| *former != name).map(str::to_owned);
        let role = self.leader().and_then(|leader| self.field(&format!("members/{leader}"), "role")).cloned();
        let runs = |former: &&String| !matches!(self.rest.get(*former), Some(RestAnswer::Unreachable { .. }));
        let follower = former.as_ref().filter(runs).map(|former| (former.as_str(), "streaming", text("replica")));
        let standbys = self.field("sync", "sync_standby").filter(|names| python::truthy(names)).map(python::str);
        let in_its_place = |standby| if standby == name { former.as_deref() } else { Some(standby) };
        let standbys =
            standbys.as_ref().map(|names| names.split(',').filter_map(in_its_place).collect::<Vec<_>>().join(","));
        for (member, state, role) in
            follower.into_iter().chain([(name, "running", role.unwrap_or_else(|| text("primary")))])
        {
            self.state_member(member, &OfMember::LagBytes(0), span);
            self.state_member(member, &OfMember::State(state), span);
            self.state(&format!("members/{member}"), "role", role, span);
        }
        self.state_leader(Some(name), span);
        if self.field("sync", "leader").is_some_and(python::truthy) {
            self.state("sync", "leader", text(name), span);
            self.state("sync", "sync_standby", standbys.map_or(Value::Null, |names| text(&names)), span);
        }
    }

    fn state_sync(&mut self, field: &str, value: Value, span: Span) {
        let leader = self.leader().map_or(Value::Null, |leader| Value::String(leader.into()));
        self.state("sync", field, value, span);
        if self.field("sync", "leader").is_none_or(|known| !python::truthy(known)) {
            self.state("sync", "leader", leader, span);
        }
        self.dcs.iter_mut().for_each(|dcs| dcs.has_whole_sync = true);
    }

    fn state_member(&mut self, name: &str, fact: &OfMember, span: Span) {
        let key = format!("members/{name}");
        let text = |text: &str| Value::String(text.into());
        let silence = RestAnswer::unreachable("stated with --assume");
        let is_answered = matches!(self.rest.get(name), Some(RestAnswer::Answered { .. }));
        // An answer that would contradict the fact is dropped; the release in it still holds.
        if let Some(release) = Stated::of(Some(self), Some(name), None, Given::default()).release.value() {
            self.releases.entry(name.to_owned()).or_default().patroni = Some(release.to_string());
        }
        match fact {
            OfMember::Release(_) => return,
            OfMember::Reachable(true) if is_answered => return,
            OfMember::Reachable(true) => _ = self.rest.remove(name),
            OfMember::Reachable(false) | OfMember::State(DOWN) => {
                self.rest.insert(name.to_owned(), silence);
                return;
            }
            OfMember::State(state) => {
                let streams = *state == "streaming";
                self.state(&key, "state", text(if streams { "running" } else { state }), span);
                self.state(&key, "replication_state", if streams { text(state) } else { Value::Null }, span);
            }
            OfMember::Tag(tag, truth) => self.state(&key, &format!("tags.{tag}"), Value::Bool(*truth), span),
            OfMember::Priority(tag, number) => {
                self.state(&key, &format!("tags.{tag}"), Value::Int((*number).into()), span)
            }
            OfMember::Upstream(other) => self.state(&key, "tags.replicatefrom", text(other), span),
            OfMember::LagBytes(bytes) => {
                let position = self.leader_position(span).saturating_sub((*bytes).into()).max(1);
                self.state(&key, "xlog_location", Value::Int(position), span);
                self.dcs.iter_mut().for_each(|dcs| _ = dcs.stated.insert(key.clone()));
            }
        }
        if is_answered {
            self.rest.remove(name);
        }
    }

    /// The position that lag is measured from, in bytes; it is put into `/status` if no key has it.
    fn leader_position(&mut self, span: Span) -> i128 {
        let before_status = || Some(&self.dcs.as_ref()?.keys.get("optime/leader")?.json.as_deref()?.value);
        if let Some(known) = self.field("status", "optime").or_else(before_status).and_then(python::int) {
            return known;
        }
        let own = self.leader().and_then(|leader| self.field(&format!("members/{leader}"), "xlog_location"));
        let position = own.and_then(python::int).unwrap_or(RELATIVE_ORIGIN);
        self.state("status", "optime", Value::Int(position), span);
        position
    }

    fn field(&self, key: &str, field: &str) -> Option<&Value> {
        Some(&self.dcs.as_ref()?.keys.get(key)?.json.as_deref()?.get(field)?.value)
    }

    /// Sets a field of a key, which is made if there is none.
    fn state(&mut self, key: &str, field: &str, value: Value, span: Span) {
        if self.put(key, field, value.clone(), span).is_none() {
            let empty = views::key(span.source, "{}".to_owned(), views::mapping(span, []));
            self.dcs.iter_mut().for_each(|dcs| _ = dcs.keys.insert(key.to_owned(), empty.clone()));
            self.put(key, field, value, span);
        }
    }
}
