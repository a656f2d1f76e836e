//! Words for the procedures that concern every member: what to know before and after their steps.

use patrolint_model::version::PatroniVersion;

use crate::plan::action::{AUTHORITY, Action, CERTIFICATE, LAST_LEADER, RELOADS_CONNINFO, REPLICATION_PASSWORD, Verb};
use crate::plan::step::Step;

/// Since this release every reload looks for a new certificate, and the REST API keeps running if it cannot load one.
///
/// Source: patroni/\_\_main\_\_.py, `Patroni.reload_config`, and patroni/api.py, `RestApiServer.__initialize`.
const RELOADS_TLS_SAFELY: PatroniVersion = PatroniVersion::new(4, 1, 6);

const REPLACE_CERTIFICATES: &str =
    "Keep the old files. Replace those in ssl_cert_file, restapi.certfile, ctl.certfile and sslcert, with their keys.";

const OTHER_READERS: &str =
    "Programs that read Patroni's keys, such as vip-manager or confd, lose the leader until they use the new DCS.";

/// What would make a step of a procedure unsafe.
pub(crate) fn risk(step: &Step) -> Option<String> {
    let (action, is_leader) = (&step.action, step.stops_cluster() || step.leaves_subject_leading());
    let (member, value) = (&action.subject, action.value.as_str());
    Some(match action.verb {
        Verb::Stop if is_leader => {
            format!("Only {member} has the last commits. Note its name, because it has to start first.")
        }
        Verb::Stop => format!(
            "If {member} starts before the leader, it can be promoted without the last commits. If its host will reboot, disable the Patroni service there."
        ),
        Verb::Start if value == LAST_LEADER => format!(
            "If {member} was not the last primary, commits are lost. Check that pg_controldata does not show \"in recovery\" or \"in archive recovery\" there, unless this is a standby cluster."
        ),
        Verb::Start => format!("Start {member} soon, because the leader may remove WAL that it needs."),
        Verb::Resume => "Patroni then starts PostgreSQL on every member on which it runs.".to_owned(),
        Verb::SetPassword => "Other programs that log in as this user need the new password too. If pg_hba requires scram-sha-256, check that password_encryption has that value.".to_owned(),
        Verb::InstallPassword => "Until the last step, new logins of this user can fail, so go on without a break. Open connections are not affected.".to_owned(),
        Verb::TrustAuthority => "A member or client that is left out cannot connect once the certificates have changed.".to_owned(),
        Verb::InstallCertificates if reloads_tls_safely(step) => "If a key does not match its certificate or Patroni cannot read it, the REST API keeps the old certificate. Patroni and PostgreSQL then fail at their next start.".to_owned(),
        Verb::InstallCertificates => "If a key does not match its certificate or Patroni cannot read it, the reload stops the REST API, and PostgreSQL fails at its next start.".to_owned(),
        Verb::DropAuthority => "A client that still presents a certificate of the old authority is locked out, so renew those first.".to_owned(),
        Verb::ReloadPatroni if value == REPLICATION_PASSWORD && !is_leader && step.server_version < Some(RELOADS_CONNINFO) => {
            format!("Before PostgreSQL 13, Patroni restarts PostgreSQL on {member} to apply this password.")
        }
        Verb::CheckNewDcs => "Keys from an earlier attempt replace the dynamic configuration and end the pause, which can cause split-brain.".to_owned(),
        Verb::MoveLeader => format!("{OTHER_READERS} In synchronous mode, commits may not wait for a standby until one has moved."),
        _ => return None,
    })
}

/// What to do or to know before a step of a procedure.
pub(crate) fn preparation(step: &Step) -> Option<String> {
    let member = &step.action.subject;
    let kill_mode = "the unit has KillMode=process, because systemd would otherwise stop PostgreSQL";
    Some(match step.action.verb {
        Verb::InstallPassword => "If an environment variable sets this password, change it there. A reload does not read it, so plan with the unit or the environment file as input.".to_owned(),
        Verb::TrustAuthority => "Add the new authority to the files in ssl_ca_file, sslrootcert and ctl.cacert. If restapi.cafile is set, point it to a new file with both authorities, because a reload reads it only under a new name.".to_owned(),
        Verb::InstallCertificates if reloads_tls_safely(step) => REPLACE_CERTIFICATES.to_owned(),
        Verb::InstallCertificates => format!("{REPLACE_CERTIFICATES} Do not edit Patroni's configuration, because that reload would keep the old certificate of the REST API."),
        Verb::DropAuthority => "Remove it from the files in ssl_ca_file, sslrootcert and ctl.cacert. If restapi.cafile is set, point it to a new file with only the new authority.".to_owned(),
        Verb::CheckNewDcs => "Save the output of patronictl show-config. Keep the scope and the namespace as they are.".to_owned(),
        Verb::RestartPatroni => format!("Check on {member} that {kill_mode}."),
        Verb::MoveLeader | Verb::MoveReplica => format!(
            "Check on {member} that patroni.dynamic.json in the data directory has \"pause\": true, and that {kill_mode}."
        ),
        _ => return None,
    })
}

/// What to look at after a step of a procedure, which no condition shows.
pub(crate) fn check_afterwards(action: &Action) -> Option<String> {
    let member = &action.subject;
    let reloaded = format!("Wait until Patroni on {member} logs \"Reloading PostgreSQL configuration\"");
    Some(match (action.verb, action.value.as_str()) {
        (Verb::ReloadPatroni, CERTIFICATE) => format!(
            "{reloaded}. Then check with openssl s_client that the REST API and PostgreSQL (-starttls postgres) present the new certificate."
        ),
        (Verb::ReloadPatroni, AUTHORITY) => format!("{reloaded}."),
        (Verb::ReloadPatroni, _) => format!(
            "{reloaded}. If it logs \"Failed to reload config_file\", it cannot log in and needs a restart once the password is set."
        ),
        (Verb::MoveLeader, _) => "Compare patronictl show-config with the saved output. Keep the old keys until every stopped member has the new section, because the pause in them prevents a second leader.".to_owned(),
        _ => return None,
    })
}

fn reloads_tls_safely(step: &Step) -> bool {
    step.oldest_release.is_some_and(|release| RELOADS_TLS_SAFELY <= release)
}
