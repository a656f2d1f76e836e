//! Words for the procedures that concern every member: their goals and their steps.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::operation::{AUTHORITY, CERTIFICATE, LAST_LEADER, Operation, REPLICATION_PASSWORD};
use crate::decision::plan::procedure::Procedure;
use crate::decision::plan::step::Step;
use crate::model::version::PatroniVersion;
use crate::words::phrase::listed;

/// Since this release every reload looks for a new certificate, and the REST API keeps running if it cannot load one.
///
/// Source: patroni/\_\_main\_\_.py, `Patroni.reload_config`, and patroni/api.py, `RestApiServer.__initialize`.
const RELOADS_TLS_SAFELY: PatroniVersion = PatroniVersion::new(4, 1, 6);

const REPLACE_CERTIFICATES: &str =
    "Keep the old files. Replace those in ssl_cert_file, restapi.certfile, ctl.certfile and sslcert, with their keys.";

const OTHER_READERS: &str =
    "Programs that read Patroni's keys, such as vip-manager or confd, lose the leader until they use the new DCS.";

/// The goal, to follow "You can".
pub fn task(procedure: Procedure<'_>, cluster: &str) -> String {
    match procedure {
        Procedure::Stop => format!("stop {cluster}"),
        Procedure::Start(_) => format!("start {cluster}"),
        Procedure::ChangePassword(role) => format!("change the {role} password of {cluster}"),
        Procedure::RenewCertificates => format!("renew the certificates of {cluster}"),
        Procedure::ChangeAuthority => format!("move {cluster} to a new certificate authority"),
        Procedure::MoveDcs(section) => format!("move {cluster} to a new DCS ({section})"),
    }
}

/// What to do, as an imperative.
pub fn title(operation: Operation, action: &Action, unit: &str) -> String {
    let (member, argument) = (&action.subject, action.argument());
    let restart = format!("then run systemctl restart {unit} on {member}");
    match operation {
        Operation::SetPassword if argument.is_empty() => {
            format!("Set the role's new password on {member}, with \\password and its user name in psql")
        }
        Operation::SetPassword => {
            format!("Set the new password on {member}, with \\password \"{}\" in psql", argument.replace('"', "\"\""))
        }
        Operation::InstallPassword => {
            let keys: Vec<String> =
                argument.split(',').map(|role| format!("postgresql.authentication.{role}.password")).collect();
            format!("Put the new password into {} on every member, but do not reload yet", listed(&keys))
        }
        Operation::TrustAuthority => "Make every member and client trust both the old and the new authority".to_owned(),
        Operation::InstallCertificates => {
            "Install the new certificates and keys on every member, under the names of the old files".to_owned()
        }
        Operation::DropAuthority => "Remove the old authority from every member and client".to_owned(),
        Operation::ReloadPatroni => format!("Reload Patroni on {member}"),
        Operation::RestartPatroni => format!("Restart Patroni on {member}, while PostgreSQL keeps running"),
        Operation::CheckNewDcs => {
            format!(
                "Check that every member can reach the new DCS ({argument}), and that it has no keys of this cluster"
            )
        }
        Operation::MoveLeader => format!(
            "Replace the DCS section with the new {argument} section on {member} and in the file that these commands read, {restart}"
        ),
        Operation::MoveReplica => {
            format!("Replace the DCS section with the new {argument} section on {member}, {restart}")
        }
    }
}

/// What would make a step of a procedure unsafe.
pub fn risk(step: &Step) -> Option<String> {
    let (action, is_leader) = (&step.action, step.stops_cluster() || step.leaves_subject_leading());
    let (member, argument) = (&action.subject, action.argument());
    let Some(operation) = action.operation() else {
        return Some(match action.verb {
            Verb::Stop if is_leader => {
                format!("Only {member} has the last commits. Note its name, because it has to start first.")
            }
            Verb::Stop => format!(
                "If {member} starts before the leader, it can be promoted without the last commits. If its host will reboot, disable the Patroni service there."
            ),
            Verb::Start if argument == LAST_LEADER => format!(
                "If {member} was not the last primary, commits are lost. Check that pg_controldata does not show \"in recovery\" or \"in archive recovery\" there, unless this is a standby cluster."
            ),
            Verb::Start => format!("Start {member} soon, because the leader may remove WAL that it needs."),
            _ => "Patroni then starts PostgreSQL on every member on which it runs.".to_owned(),
        });
    };
    Some(match operation {
        Operation::SetPassword => "Other programs that log in as this user need the new password too. If pg_hba requires scram-sha-256, check that password_encryption has that value.".to_owned(),
        Operation::InstallPassword => "Until the last step, new logins of this user can fail, so go on without a break. Open connections are not affected.".to_owned(),
        Operation::TrustAuthority => "A member or client that is left out cannot connect once the certificates have changed.".to_owned(),
        Operation::InstallCertificates if reloads_tls_safely(step) => "If a key does not match its certificate or Patroni cannot read it, the REST API keeps the old certificate. Patroni and PostgreSQL then fail at their next start.".to_owned(),
        Operation::InstallCertificates => "If a key does not match its certificate or Patroni cannot read it, the reload stops the REST API, and PostgreSQL fails at its next start.".to_owned(),
        Operation::DropAuthority => "A client that still presents a certificate of the old authority is locked out, so renew those first.".to_owned(),
        Operation::ReloadPatroni if argument == REPLICATION_PASSWORD && !is_leader => {
            format!("Before PostgreSQL 13, Patroni restarts PostgreSQL on {member} to apply this password.")
        }
        Operation::ReloadPatroni => return None,
        Operation::CheckNewDcs => "Keys from an earlier attempt replace the dynamic configuration and end the pause, which can cause split-brain.".to_owned(),
        Operation::MoveLeader => format!("{OTHER_READERS} In synchronous mode, commits may not wait for a standby until one has moved."),
        Operation::RestartPatroni | Operation::MoveReplica => return None,
    })
}

/// What to do or to know before an operation.
pub fn preparation(operation: Operation, step: &Step) -> Option<String> {
    let member = &step.action.subject;
    let kill_mode = "the unit has KillMode=process, because systemd would otherwise stop PostgreSQL";
    Some(match operation {
        Operation::InstallPassword => "If an environment variable sets this password, change it there. A reload does not read it, so plan with the unit or the environment file as input.".to_owned(),
        Operation::TrustAuthority => "Add the new authority to the files in ssl_ca_file, sslrootcert and ctl.cacert. If restapi.cafile is set, point it to a new file with both authorities, because a reload reads it only under a new name.".to_owned(),
        Operation::InstallCertificates if reloads_tls_safely(step) => REPLACE_CERTIFICATES.to_owned(),
        Operation::InstallCertificates => format!("{REPLACE_CERTIFICATES} Do not edit Patroni's configuration, because that reload would keep the old certificate of the REST API."),
        Operation::DropAuthority => "Remove it from the files in ssl_ca_file, sslrootcert and ctl.cacert. If restapi.cafile is set, point it to a new file with only the new authority.".to_owned(),
        Operation::CheckNewDcs => "Save the output of patronictl show-config. Keep the scope and the namespace as they are.".to_owned(),
        Operation::RestartPatroni => format!("Check on {member} that {kill_mode}."),
        Operation::MoveLeader | Operation::MoveReplica => format!(
            "Check on {member} that patroni.dynamic.json in the data directory has \"pause\": true, and that {kill_mode}."
        ),
        Operation::SetPassword | Operation::ReloadPatroni => return None,
    })
}

/// What to look at after an operation, which no condition shows.
pub fn check_afterwards(operation: Operation, action: &Action) -> Option<String> {
    let member = &action.subject;
    let reloaded = format!("Wait until Patroni on {member} logs \"Reloading PostgreSQL configuration\"");
    Some(match (operation, action.argument()) {
        (Operation::ReloadPatroni, CERTIFICATE) => format!(
            "{reloaded}. Then check with openssl s_client that the REST API and PostgreSQL (-starttls postgres) present the new certificate."
        ),
        (Operation::ReloadPatroni, AUTHORITY) => format!("{reloaded}."),
        (Operation::ReloadPatroni, _) => format!(
            "{reloaded}. If it logs \"Failed to reload config_file\", it cannot log in and needs a restart once the password is set."
        ),
        (Operation::MoveLeader, _) => "Compare patronictl show-config with the saved output. Keep the old keys until every stopped member has the new section, because the pause in them prevents a second leader.".to_owned(),
        _ => return None,
    })
}

/// How to undo an operation, if it changes anything that lasts.
pub fn way_back(operation: Operation) -> Option<&'static str> {
    Some(match operation {
        Operation::SetPassword => "Set the old password in the same way.",
        Operation::InstallPassword | Operation::InstallCertificates | Operation::DropAuthority => {
            "Restore the old files, and apply them on each member that has the new ones in use."
        }
        Operation::MoveLeader | Operation::MoveReplica => {
            "Restore the old section on each member that has moved, and restart Patroni there, the leader first. Do not resume until all members are in one DCS."
        }
        _ => return None,
    })
}

fn reloads_tls_safely(step: &Step) -> bool {
    step.oldest_release.is_some_and(|release| RELOADS_TLS_SAFELY <= release)
}
