//! The goals that have no variant of [`Goal`].
//!
//! `Goal` is released and cannot grow. So a procedure travels as a [`Goal::Continue`] that begins with a [`Verb::Wait`] whose value
//! names it. Only this file knows that form.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::goal::Goal;
use crate::decision::plan::operation::Operation;
use crate::decision::simulation::node::{Daemon, Node};
use crate::evidence::procedure_facts::ROLES;

/// The sections of the stores that a cluster can move to. Raft has no majority while only the leader has moved, and Kubernetes needs pods.
pub(crate) const DCS_TARGETS: [&str; 5] = ["etcd3", "etcd", "consul", "zookeeper", "exhibitor"];

/// Work that concerns every member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Procedure<'a> {
    Stop,
    /// With the member that led last, if the user names it.
    Start(Option<&'a str>),
    /// With one of [`ROLES`].
    ChangePassword(&'a str),
    RenewCertificates,
    ChangeAuthority,
    /// With one of [`DCS_TARGETS`].
    MoveDcs(&'a str),
}

impl Goal {
    /// Stop every member, without a failover.
    pub fn stop_cluster() -> Self {
        Self::of_procedure("stop", "", &[])
    }

    /// Start a stopped cluster. The keys of its members expire, so `members` can name those that no input shows, and `leader` the one
    /// that led last.
    pub fn start_cluster(leader: Option<&str>, members: &[String]) -> Self {
        let members: Vec<&str> = leader.into_iter().chain(members.iter().map(String::as_str)).collect();
        Self::of_procedure("start", leader.unwrap_or_default(), &members)
    }

    /// Change the password of `superuser`, `replication` or `rewind`. `None`: Patroni has no such role.
    pub fn change_password(role: &str) -> Option<Self> {
        ROLES.contains(&role).then(|| Self::of_procedure("change-password", role, &[]))
    }

    /// Renew the certificates of PostgreSQL and the REST API, from an authority that is trusted already.
    pub fn renew_certificates() -> Self {
        Self::of_procedure("renew-certificates", "", &[])
    }

    /// The same from a new authority, which replaces the old one.
    pub fn change_authority() -> Self {
        Self::of_procedure("change-authority", "", &[])
    }

    /// Move to the DCS of this section of the configuration, such as `etcd3`. `None`: a running cluster cannot move there.
    pub fn move_dcs(section: &str) -> Option<Self> {
        DCS_TARGETS.contains(&section).then(|| Self::of_procedure("move-dcs", section, &[]))
    }

    fn of_procedure(name: &str, argument: &str, returning: &[&str]) -> Self {
        let starts = returning.iter().map(|member| Verb::Start.on(member));
        Self::Continue([Verb::Wait.with(argument, name)].into_iter().chain(starts).collect(), false)
    }

    pub(crate) fn procedure(&self) -> Option<Procedure<'_>> {
        let Self::Continue(actions, false) = self else { return None };
        let Action { subject, value, .. } = actions.first().filter(|first| first.verb == Verb::Wait)?;
        Some(match value.as_str() {
            "stop" => Procedure::Stop,
            "start" => Procedure::Start(Some(subject.as_str()).filter(|leader| !leader.is_empty())),
            "change-password" => Procedure::ChangePassword(subject),
            "renew-certificates" => Procedure::RenewCertificates,
            "change-authority" => Procedure::ChangeAuthority,
            "move-dcs" => Procedure::MoveDcs(subject),
            _ => return None,
        })
    }

    /// Whether it is about every member that runs, and this one does not.
    pub(super) fn skips(&self, node: &Node) -> bool {
        let is_for_all = match self.procedure() {
            Some(Procedure::Stop) => node.patroni == Daemon::Down,
            Some(procedure) => procedure == Procedure::RenewCertificates,
            None => self.is_for_all(),
        };
        is_for_all && !node.runs()
    }

    /// Whether it is the rest of a plan, whose steps are given.
    pub(crate) fn has_given_steps(&self) -> bool {
        matches!(self, Self::Continue(..)) && self.procedure().is_none()
    }

    /// Whether it is the rest of a stop or a move, in which the DCS lacks replicas on purpose.
    pub(super) fn continues_without_replicas(&self) -> bool {
        let Self::Continue(actions, _) = self else { return false };
        actions.first().is_some_and(|it| it.is_of_whole_cluster() || it.operation() == Some(Operation::MoveReplica))
    }

    /// Whether it can begin with a cluster of which no member runs.
    pub(crate) fn begins_stopped(&self) -> bool {
        match self {
            _ if self.procedure().is_some() => matches!(self.procedure(), Some(Procedure::Start(_))),
            Self::Continue(actions, _) => {
                !actions.is_empty() && actions.iter().all(|it| it.is_of_whole_cluster() && it.verb != Verb::Stop)
            }
            _ => false,
        }
    }
}
