//! Where a key belongs that stands in a section which does not have it.

use crate::config::effective::{Check, Controlled};
use crate::config::schema;
use crate::config::schema::Document;
use crate::postgresql::parameter::Parameter;

/// Where a misplaced key belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Home {
    /// The dynamic configuration (`patronictl edit-config`).
    Dynamic,
    /// A section of the same text.
    Below(&'static str),
    /// The parameters of PostgreSQL in the same text.
    Parameters,
}

impl Home {
    /// The configuration and the path at which Patroni reads a key that was found in `document`.
    pub fn of_key(self, document: Document, key: &str) -> (Document, Vec<&str>) {
        let (document, section) = match self {
            Self::Dynamic if key == "use_slots" => (Document::Dynamic, "postgresql"),
            Self::Dynamic | Self::Below("bootstrap.dcs" | "the root of the dynamic configuration") => {
                (Document::Dynamic, "")
            }
            Self::Parameters => (document, "postgresql.parameters"),
            Self::Below("postgresql") => (document, "postgresql"),
            Self::Below("postgresql.parameters of the dynamic configuration") => {
                (Document::Dynamic, "postgresql.parameters")
            }
            Self::Below("the root of patroni.yml") => (Document::Local, ""),
            Self::Below(section) => (Document::Local, section.trim_end_matches(" of patroni.yml")),
        };
        (document, section.split('.').filter(|name| !name.is_empty()).chain([key]).collect())
    }
}

/// Where a key that its section does not have belongs.
pub fn home(document: Document, section: &[&str], key: &str) -> Option<Home> {
    let knows = |document, section: &[&str]| schema::names_below(document, section).contains(&key);
    let is_dynamic = knows(Document::Dynamic, &[]) && key != "postgresql";
    let is_tag = knows(Document::Local, &["tags"]);
    let is_credential = matches!(key, "username" | "password");
    match (document, section) {
        (Document::Local, []) if is_dynamic || key == "use_slots" => Some(Home::Dynamic),
        (Document::Local, ["postgresql"]) if is_dynamic || key == "use_slots" => Some(Home::Dynamic),
        (Document::Local, ["bootstrap"]) if is_dynamic || key == "postgresql" => Some(Home::Below("bootstrap.dcs")),
        (Document::Local, ["postgresql"]) if matches!(key, "initdb" | "post_init" | "post_bootstrap") => {
            Some(Home::Below("bootstrap"))
        }
        (Document::Local, []) if is_tag => Some(Home::Below("tags")),
        (Document::Local, []) if key == "initdb" => Some(Home::Below("bootstrap")),
        (Document::Local, []) if knows(Document::Local, &["postgresql"]) => Some(Home::Below("postgresql")),
        (Document::Dynamic, []) if knows(Document::Dynamic, &["postgresql"]) => Some(Home::Below("postgresql")),
        (Document::Dynamic, []) if matches!(key, "initdb" | "users" | "method") => Some(Home::Below("bootstrap")),
        (Document::Dynamic, []) if knows(Document::Local, &[]) => Some(Home::Below("the root of patroni.yml")),
        (Document::Dynamic, []) if is_tag => Some(Home::Below("tags of patroni.yml")),
        (Document::Dynamic, ["postgresql"]) if knows(Document::Dynamic, &[]) => {
            Some(Home::Below("the root of the dynamic configuration"))
        }
        (Document::Dynamic, ["postgresql"]) if knows(Document::Local, &["postgresql"]) => {
            Some(Home::Below("postgresql of patroni.yml"))
        }
        (Document::Local, ["restapi"]) if is_credential => Some(Home::Below("restapi.authentication")),
        (Document::Local, ["ctl"]) if is_credential => Some(Home::Below("ctl.authentication")),
        (Document::Local, ["restapi", "authentication"]) if knows(Document::Local, &["restapi"]) => {
            Some(Home::Below("restapi"))
        }
        // A wrong indentation puts these below whichever section comes before them.
        (Document::Local, [_, ..]) if is_tag => Some(Home::Below("tags")),
        (Document::Dynamic, [_, ..]) if is_tag => Some(Home::Below("tags of patroni.yml")),
        (_, [_, ..]) if is_top_section(key) => Some(Home::Below("the root of patroni.yml")),
        (Document::Local, [_, ..]) if is_dynamic && is_cluster_mode(key) => Some(Home::Dynamic),
        (_, [] | ["postgresql"]) if !Parameter::definitions(key).is_empty() => match Controlled::find(key) {
            None => Some(Home::Parameters),
            // Patroni sets it from another key.
            Some(controlled) if matches!(controlled.check, Check::Elsewhere(_)) => None,
            Some(_) if document == Document::Dynamic => Some(Home::Parameters),
            Some(_) => Some(Home::Below("postgresql.parameters of the dynamic configuration")),
        },
        _ => None,
    }
}

/// Whether a name is that of a section at the top of a node's file, and hardly of anything else.
fn is_top_section(key: &str) -> bool {
    matches!(key, "watchdog" | "tags" | "restapi" | "ctl" | "citus" | "bootstrap")
        || schema::DCS_SECTIONS.contains(&key)
}

/// Whether a key switches synchronous mode or failsafe mode.
pub fn is_cluster_mode(key: &str) -> bool {
    matches!(key, "synchronous_mode" | "synchronous_mode_strict" | "synchronous_node_count" | "failsafe_mode")
}

/// Names at the root that people give to anchors that are merged elsewhere.
pub fn may_have_any_name(name: &str) -> bool {
    name.starts_with(['x', '_', '.']) && !name.starts_with("xl")
}
