//! Facts that the user states: they settle what the input leaves open, and outrank what it shows.

use std::fmt;
use std::str::FromStr;

use patrolint_model::config::schema::{Document, names_below};
use patrolint_model::dcs_key::RawValue;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;
use patrolint_model::typed_version;
use patrolint_model::version::PatroniVersion;

/// A fact that the user states, written as `FACT=VALUE`.
#[derive(Clone, Debug)]
pub struct Assumed(pub(crate) Claim);

#[derive(Clone, Debug)]
pub(crate) enum Claim {
    /// Settings that no input shows have their defaults.
    Defaults,
    /// The same, and a setting has this value in YAML.
    Setting(String, RawValue),
    /// There are no other keys than those in the input.
    Complete,
    Leader(Option<String>),
    Standbys(Vec<String>),
    Quorum(u16),
    /// A switchover to this member is over.
    Promoted(String),
    NoDcs,
    /// The first member does not reach the REST API of the second.
    Cut([String; 2]),
    Member(String, OfMember),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OfMember {
    LagBytes(u64),
    Reachable(bool),
    Release(PatroniVersion),
    State(&'static str),
    Tag(&'static str, bool),
    Priority(&'static str, i32),
    Upstream(String),
}

impl OfMember {
    /// Whether it decides what the state "running" in a list of members means.
    pub(crate) fn tells_of_streaming(&self) -> bool {
        matches!(self, Self::Release(_) | Self::State(_))
    }
}

/// The state of a member of which nothing runs.
pub(crate) const DOWN: &str = "down";

const STATES: [&str; 5] = ["streaming", "running", "starting", "stopped", DOWN];
const TAGS: [&str; 3] = ["nofailover", "nosync", "nostream"];

impl Assumed {
    /// The members that it names.
    #[doc(hidden)]
    pub fn members(&self) -> &[String] {
        match &self.0 {
            Claim::Leader(Some(name)) | Claim::Promoted(name) | Claim::Member(name, _) => std::slice::from_ref(name),
            Claim::Standbys(names) => names,
            Claim::Cut(names) => names,
            _ => &[],
        }
    }

    /// Who does not reach whom, if it states that.
    pub(crate) fn cut(&self) -> Option<&[String; 2]> {
        if let Claim::Cut(names) = &self.0 { Some(names) } else { None }
    }

    #[doc(hidden)]
    pub fn stops_dcs(&self) -> bool {
        matches!(self.0, Claim::NoDcs)
    }

    /// What it states of this member.
    pub(crate) fn of_member(&self, member: &str) -> Option<&OfMember> {
        match &self.0 {
            Claim::Member(name, fact) if name == member => Some(fact),
            _ => None,
        }
    }
}

impl FromStr for Assumed {
    /// What is expected instead.
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const FACTS: &str = "expected config=defaults, config.KEY=VALUE, keys=complete, leader=NODE, sync=NODE,NODE, quorum=NUMBER, \
                             promoted=NODE, dcs=down, unreachable=NODE:NODE, or \
                             NODE.FACT=VALUE with lag, reachable, release, state, or a tag of Patroni";
        let (fact, value) = text.split_once('=').ok_or(FACTS)?;
        let named = Some(value).filter(|value| !matches!(*value, "none" | ""));
        Ok(Self(match (fact, fact.strip_prefix("config.")) {
            (_, Some(key)) => Claim::Setting(key.to_owned(), RawValue(value.to_owned())),
            ("config", _) if value == "defaults" => Claim::Defaults,
            ("keys", _) if value == "complete" => Claim::Complete,
            ("leader", _) => Claim::Leader(named.map(str::to_owned)),
            ("promoted", _) => Claim::Promoted(value.to_owned()),
            ("dcs", _) if value == "down" => Claim::NoDcs,
            ("unreachable", _) => {
                let (from, to) = ["→", "->", ":"]
                    .iter()
                    .find_map(|sign| value.split_once(sign))
                    .ok_or("expected two members, such as pg1:pg2")?;
                Claim::Cut([from, to].map(str::to_owned))
            }
            ("sync", _) => {
                Claim::Standbys(named.iter().flat_map(|names| names.split(',')).map(str::to_owned).collect())
            }
            ("quorum", _) => Claim::Quorum(value.parse().map_err(|_| "expected a number of votes")?),
            _ => {
                let (member, fact) = fact.rsplit_once('.').ok_or(FACTS)?;
                let scalar = Value::String(value.into());
                let truth = || python::parse_bool(&scalar).ok_or("expected yes or no");
                let bytes = || u64::try_from(python::parse_int(&scalar, Some("B"))?).ok();
                let number = || value.parse().map_err(|_| "expected a whole number");
                let state = || STATES.into_iter().find(|state| *state == value);
                let fact = match fact {
                    "lag" => OfMember::LagBytes(bytes().ok_or("expected bytes, or a size such as 16MB")?),
                    "reachable" => OfMember::Reachable(truth()?),
                    "release" => OfMember::Release(
                        typed_version::patroni(value).map_err(|_| "expected a Patroni version such as 4.0.6")?,
                    ),
                    "failover_priority" => OfMember::Priority("failover_priority", number()?),
                    "sync_priority" => OfMember::Priority("sync_priority", number()?),
                    "replicatefrom" => OfMember::Upstream(value.to_owned()),
                    "state" => {
                        OfMember::State(state().ok_or_else(|| format!("expected one of {}", STATES.join(", ")))?)
                    }
                    _ => OfMember::Tag(TAGS.into_iter().find(|tag| *tag == fact).ok_or(FACTS)?, truth()?),
                };
                Claim::Member(member.to_owned(), fact)
            }
        }))
    }
}

impl fmt::Display for Assumed {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |truth: &bool| if *truth { "yes" } else { "no" };
        match &self.0 {
            Claim::Defaults => write!(out, "config=defaults"),
            Claim::Setting(key, RawValue(value)) => {
                let is_mode = value == "quorum" || python::parse_bool(&Value::String(value.as_str().into())).is_some();
                let is_number =
                    value.parse::<i64>().is_ok() && names_below(Document::Dynamic, &[]).contains(&key.as_str());
                write!(out, "config.{key}={}", if is_mode || is_number { value } else { "***" })
            }
            Claim::Promoted(name) => write!(out, "promoted={name}"),
            Claim::NoDcs => write!(out, "dcs=down"),
            Claim::Cut([from, to]) => write!(out, "unreachable={from}:{to}"),
            Claim::Member(name, OfMember::Priority(tag, number)) => write!(out, "{name}.{tag}={number}"),
            Claim::Member(name, OfMember::Upstream(other)) => write!(out, "{name}.replicatefrom={other}"),
            Claim::Complete => write!(out, "keys=complete"),
            Claim::Leader(name) => write!(out, "leader={}", name.as_deref().unwrap_or("none")),
            Claim::Standbys(names) if names.is_empty() => write!(out, "sync=none"),
            Claim::Standbys(names) => write!(out, "sync={}", names.join(",")),
            Claim::Quorum(votes) => write!(out, "quorum={votes}"),
            Claim::Member(name, OfMember::LagBytes(bytes)) => write!(out, "{name}.lag={bytes}"),
            Claim::Member(name, OfMember::Reachable(truth)) => write!(out, "{name}.reachable={}", word(truth)),
            Claim::Member(name, OfMember::Release(release)) => write!(out, "{name}.release={release}"),
            Claim::Member(name, OfMember::State(state)) => write!(out, "{name}.state={state}"),
            Claim::Member(name, OfMember::Tag(tag, truth)) => write!(out, "{name}.{tag}={}", word(truth)),
        }
    }
}
