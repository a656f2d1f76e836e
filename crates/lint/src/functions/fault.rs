//! What can be wrong with a value of a configuration, for the rules that report one kind each.

use patrolint_model::config::schema::Key;
use patrolint_model::syntax::tree::{Node, Span};

/// What is wrong with a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// It is of another type, which Patroni cannot use.
    Type(String),
    /// It is of the type, but not one of the values that work.
    Range(String),
    /// It is no address that works.
    Address(String),
    /// It is an address of a host whose name works nowhere; `patroni --validate-config` takes any name.
    HostName(String),
    /// It is this IPv6 address without a port, and its last part is taken for one.
    Portless(String),
    /// Patroni takes it, `patroni --validate-config` does not.
    Validator(String),
}

/// A value that is not what the schema requires.
pub(crate) struct WrongValue<'a> {
    /// What is wrong with it.
    pub fault: Fault,
    /// The value, or the part of it that is wrong.
    pub node: &'a Node,
    /// The key that it belongs to.
    pub key: &'static Key,
    /// Where it begins.
    pub span: Span,
    /// The place of the key for people, such as `bootstrap.dcs.ttl`.
    pub path: String,
    /// What Patroni makes of it; empty if nothing particular.
    pub consequence: &'static str,
    /// Whether the node does not work with it.
    pub is_fatal: bool,
}
