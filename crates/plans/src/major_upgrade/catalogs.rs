//! What in the databases makes pg_upgrade fail, or does not survive it.
//!
//! Source: PostgreSQL, src/bin/pg_upgrade/check.c, 13 to 19.

use serde_json::Value;

use crate::major_upgrade::checks::UpgradeCheck;
use crate::rebuild::checks::texts;
use patrolint_model::claim::Claim::{Configuration, Databases, Extensions};
use patrolint_model::severity::Severity;

/// Since this major, pg_upgrade keeps logical slots and the state of subscriptions.
const KEEPS_LOGICAL_REPLICATION: u8 = 17;

/// Which upgrades a kind of object affects.
#[derive(Clone, Copy)]
enum Affected {
    All,
    /// Those from before this major to it or a later one.
    Across(u8),
    /// Those from this major or a later one.
    From(u8),
    /// Those from an earlier major than this.
    FromBefore(u8),
}

/// The kinds of `probe.sql` that pg_upgrade refuses, each with what it is and what to do.
const REFUSED: [(&str, Affected, &str, &str); 18] = [
    ("composite", Affected::All, "columns whose type is the row of a system table", "drop them, or change their type"),
    ("reg", Affected::All, "columns of a type such as regproc", "drop them, or change their type to text"),
    ("aclitem", Affected::Across(16), "columns of the type aclitem", "drop them, or change their type to text"),
    (
        "old_type",
        Affected::Across(12),
        "columns of the type abstime, reltime, tinterval or sql_identifier",
        "change their type",
    ),
    ("with_oids", Affected::Across(12), "tables WITH OIDS", "run ALTER TABLE … SET WITHOUT OIDS"),
    ("postfix", Affected::Across(14), "postfix operators", "drop them, and use functions instead"),
    ("conversion", Affected::Across(14), "user-defined encoding conversions", "drop them"),
    (
        "polymorphic",
        Affected::Across(14),
        "aggregates and operators on array functions whose argument types change",
        "drop them, and create them with anycompatiblearray afterwards",
    ),
    (
        "privilege",
        Affected::Across(15),
        "privileges on functions that were renamed",
        "revoke them, and grant them on pg_backup_start and pg_backup_stop afterwards",
    ),
    (
        "nullable_child",
        Affected::FromBefore(18),
        "inherited columns that lack their parent's NOT NULL",
        "run ALTER TABLE … ALTER COLUMN … SET NOT NULL",
    ),
    (
        "gist_inet",
        Affected::Across(19),
        "btree_gist indexes on inet or cidr",
        "create them again with the operator class inet_ops",
    ),
    (
        "copying_table",
        Affected::From(KEEPS_LOGICAL_REPLICATION),
        "tables that a subscription is still copying",
        "wait until the copy has finished",
    ),
    (
        "closed_database",
        Affected::All,
        "databases that do not allow connections",
        "run ALTER DATABASE … ALLOW_CONNECTIONS true, or drop them",
    ),
    (
        "open_template",
        Affected::All,
        "a template0 that allows connections",
        "run ALTER DATABASE template0 ALLOW_CONNECTIONS false",
    ),
    ("invalid_database", Affected::All, "databases that were not dropped completely", "run DROP DATABASE again"),
    ("inner_tablespace", Affected::All, "tablespaces inside the data directory", "move them to another directory"),
    (
        "mule_encoding",
        Affected::Across(19),
        "databases with the encoding MULE_INTERNAL",
        "dump them, and restore them as UTF8",
    ),
    (
        "line_break",
        Affected::Across(19),
        "databases, roles or tablespaces with a line break in their name",
        "rename them",
    ),
];

impl UpgradeCheck<'_> {
    pub(super) fn check_catalogs(&mut self) {
        let (context, leader) = (self.context, self.leader);
        if let Some(reason) = self.unread_catalogs() {
            [Databases, Extensions].into_iter().for_each(|claim| self.checks.unread(claim, &reason));
        }
        for found in self.fact("objects").as_array().into_iter().flatten().chain(context.of_leader("upgrade_objects")) {
            self.check_objects(found);
        }
        for prepared in context.of_leader("prepared") {
            let (xid, database) = (text(prepared, "xid"), text(prepared, "database"));
            let help = format!(
                "find it in pg_prepared_xacts on {leader}, and end it with COMMIT PREPARED or ROLLBACK PREPARED"
            );
            self.checks.block(
                Databases,
                format!("the database {database} has a prepared transaction (xid {xid})"),
                help,
            );
        }
        if context.facts.running(leader, "max_prepared_transactions").is_some_and(|limit| limit != "0") {
            let message =
                "pg_upgrade fails in the downtime if a transaction is prepared when the leader stops".to_owned();
            self.checks.warn(Databases, message, "stop the applications that use two-phase commit before the cutover");
        }
        for slot in context.of_leader("slots").filter(|slot| slot["type"] == "logical" && slot["temporary"] != true) {
            self.check_slot(slot);
        }
    }

    pub(super) fn loses_subscriptions(&self) -> bool {
        let mut objects = self.fact("objects").as_array().into_iter().flatten();
        self.old < KEEPS_LOGICAL_REPLICATION && objects.any(|found| found["kind"] == "subscription")
    }

    pub(super) fn unread_catalogs(&self) -> Option<String> {
        let Some(probe) = self.context.cluster().probes.sql.get(self.leader) else {
            return Some(format!("PostgreSQL on {} was not read", self.leader));
        };
        if let Some(error) = ["upgrade", "upgrade_objects", "extensions"].iter().find_map(|it| probe.errors.get(*it)) {
            return Some(error.clone());
        }
        let is_read = |name: &str| self.context.of_leader("upgrade_objects").any(|it| it["database"] == name);
        let mut names = texts(probe.field("server", "databases")).chain(texts(self.fact("templates")));
        names.find(|name| !is_read(name)).map(|name| format!("add --thorough to read the database {name}"))
    }

    fn check_objects(&mut self, found: &Value) {
        let names = Vec::from_iter(texts(&found["names"]).take(3));
        let more = found["count"].as_u64().unwrap_or(0).saturating_sub(3);
        let names = names.join(", ") + &if more == 0 { String::new() } else { format!(" and {more} more") };
        let place = found["database"].as_str().map(|name| format!(" (in the database {name})")).unwrap_or_default();
        let affects = |affected: Affected| match affected {
            Affected::All => true,
            Affected::Across(major) => self.old < major && major <= self.new,
            Affected::From(major) => major <= self.old,
            Affected::FromBefore(major) => self.old < major,
        };
        if let Some((.., what, help)) = REFUSED.iter().find(|it| found["kind"] == it.0 && affects(it.1)) {
            return self.checks.block(Databases, format!("pg_upgrade fails on {what}: {names}{place}"), *help);
        }
        match text(found, "kind") {
            "setting" => {
                let owner = if place.is_empty() { "a role or a database" } else { "a function" };
                for name in texts(&found["names"]) {
                    let Some(fault) = self.parameter_fault(name, None) else { continue };
                    let help = format!("remove it with ALTER … RESET {name}; pg_upgrade --check does not notice it");
                    self.checks.block(Configuration, format!("{owner}{place} sets {name}, {fault}"), help);
                }
            }
            "subscription" if self.old < KEEPS_LOGICAL_REPLICATION => self.checks.warn(
                Databases,
                format!("subscriptions lose their position and their tables: {names}"),
                "stop the publisher's writes first; afterwards enable each, and refresh its publication with copy_data = false",
            ),
            _ => {}
        }
    }

    fn check_slot(&mut self, slot: &Value) {
        let name = text(slot, "name");
        let (severity, message, help) = if self.old < KEEPS_LOGICAL_REPLICATION {
            let help = "stop the applications until its consumer has caught up, and create it again before they write";
            (Severity::Warning, format!("the logical slot {name} is lost, so its consumer can miss changes"), help)
        } else if slot["is_lost"] == true {
            (Severity::Error, format!("pg_upgrade fails on the invalid logical slot {name}"), "drop it")
        } else if slot["active"] == false {
            let message =
                format!("pg_upgrade fails if the logical slot {name} has unread changes, and nothing reads it");
            (Severity::Error, message, "start its consumer, or drop it")
        } else {
            return;
        };
        self.checks.add(Databases, severity, message, help);
    }
}

fn text<'a>(item: &'a Value, field: &str) -> &'a str {
    item[field].as_str().unwrap_or_default()
}
