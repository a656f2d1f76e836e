//! Whether Patroni can rebuild each replica with the new version. That comes after the point of no return, and cannot be rehearsed.

use patrolint_model::claim::Claim::Members;

use crate::major_upgrade::checks::UpgradeCheck;
use crate::rebuild::checks::texts;

/// What a method of creating replicas does after an upgrade.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MethodOutlook {
    /// It uses the programs of `bin_dir`, or the new backup.
    Works,
    /// It still runs a program of the old version.
    KeepsOldVersion,
    Unknown,
}

impl UpgradeCheck<'_> {
    /// Patroni tries the methods in their order, so one that works is enough.
    pub(super) fn check_replica_methods(&mut self, member: &str) {
        let methods = self.context.facts.replica_methods(member);
        let outlooks = Vec::from_iter(methods.iter().map(|method| self.outlook(member, method)));
        if methods.is_empty() || outlooks.contains(&MethodOutlook::Works) {
            return;
        }
        let (names, old) = (methods.join(", "), self.old);
        let help = "add basebackup to create_replica_methods on every member";
        if outlooks.contains(&MethodOutlook::Unknown) {
            self.checks.unread(Members, format!("patrolint cannot try the replica method {names}"));
            let message =
                format!("replicas are rebuilt only with {names}, which may not work with PostgreSQL {}", self.new);
            self.checks.warn(Members, message, help);
        } else {
            let message = format!(
                "{member} could not be rebuilt, because its replica method {names} keeps using PostgreSQL {old}"
            );
            self.checks.block(Members, message, help);
        }
    }

    fn outlook(&self, member: &str, method: &str) -> MethodOutlook {
        let facts = &self.context.facts;
        let command = facts.configured(member, &[method, "command"]).unwrap_or(method);
        // A capture can have masked the command.
        let setting = format!("postgresql.{method}.command");
        let on_host = self.context.of_host(member, "scripts").find(|entry| entry["what"] == setting);
        let program =
            on_host.and_then(|entry| entry["path"].as_str()).or(command.split_whitespace().next()).unwrap_or_default();
        let names_old_programs = texts(facts.host(member, "rebuild", "methods_naming_bin_dir")).any(|it| it == method);
        match program.rsplit('/').next() {
            _ if method == "basebackup" => MethodOutlook::Works,
            // Debian's script takes the version from the scope, which an upgrade does not change.
            Some("pg_clonecluster_patroni") => MethodOutlook::KeepsOldVersion,
            _ if names_old_programs => MethodOutlook::KeepsOldVersion,
            Some("pgbackrest") => MethodOutlook::Works,
            _ => MethodOutlook::Unknown,
        }
    }
}
