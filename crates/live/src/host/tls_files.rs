//! The certificates and keys of PostgreSQL, Patroni and patronictl: whether they can be loaded, and when they expire.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use openssl::x509::X509;
use serde_json::{Value, json};

use crate::client::{certificate, tls};
use crate::host::node::{Node, SectionResult, read_text};
use crate::host::permissions::{Need, Problem, Usability, examine};
use crate::host::postgresql_conf::Parameters;

/// The sections of Patroni's configuration that name files, each with the program that loads them.
const SECTIONS: [(&str, &str); 9] = [
    ("restapi", "patroni"),
    ("etcd", "patroni"),
    ("etcd3", "patroni"),
    ("consul", "patroni"),
    ("zookeeper", "patroni"),
    ("ctl", "client"),
    ("postgresql.authentication.superuser", "client"),
    ("postgresql.authentication.replication", "client"),
    ("postgresql.authentication.rewind", "client"),
];

/// The names of a certificate and its key in these sections.
const PAIRS: [(&str, &str); 3] = [("certfile", "keyfile"), ("cert", "key"), ("sslcert", "sslkey")];

const AUTHORITIES: [&str; 3] = ["cafile", "cacert", "sslrootcert"];

/// A setting with the file that it names.
struct NamedFile {
    setting: String,
    path: PathBuf,
}

/// The section `tls_files`.
pub(crate) fn section(node: &Node) -> SectionResult {
    let mut entries = of_postgresql(node, &Parameters::of(node)?);
    for (section, program) in SECTIONS {
        let file = |name: &str| {
            let setting = format!("{section}.{name}");
            // A key that is pasted in place of its path must not be shown, and `system` is libpq's word for no file.
            node.settings.get(&setting).filter(|path| !path.contains("-----") && *path != "system")?;
            Some(NamedFile { path: node.settings.path(&setting)?, setting })
        };
        for (certificate, key) in PAIRS {
            let Some(certificate) = file(certificate) else { continue };
            let key = file(key);
            entries.push(own_certificate(node, program, &certificate, key.as_ref().unwrap_or(&certificate)));
            entries.extend(key.map(|key| key.entry(node, program, &examine(&node.account, &key.path, Need::Read))));
        }
        entries.extend(AUTHORITIES.into_iter().filter_map(file).map(|file| authorities(node, program, &file)));
    }
    Ok(Some(entries.into()))
}

fn of_postgresql(node: &Node, parameters: &Parameters) -> Vec<Value> {
    const PROGRAM: &str = "postgresql";
    if !parameters.is_on("ssl") {
        return Vec::new();
    }
    let file = |setting: &str, name: &str| NamedFile { setting: setting.to_owned(), path: node.data_dir.join(name) };
    let named = |setting: &str| parameters.get(setting).filter(|it| !it.contains("-----")).map(|it| file(setting, it));
    let certificate = named("ssl_cert_file").unwrap_or_else(|| file("ssl_cert_file", "server.crt"));
    let key = named("ssl_key_file").unwrap_or_else(|| file("ssl_key_file", "server.key"));
    let usability = examine(&node.account, &key.path, Need::Read).and_then(|| private_key(node, &key.path));
    let mut key_entry = key.entry(node, PROGRAM, &usability);
    if let (Usability::Usable, Ok(text)) = (&usability, read_text(&key.path)) {
        if !text.contains("PRIVATE KEY-----") {
            key_entry["problem"] = json!("malformed");
        } else if text.contains("ENCRYPTED") && parameters.get("ssl_passphrase_command").is_none() {
            key_entry["problem"] = json!("encrypted");
        }
    }
    let mut entries = vec![own_certificate(node, PROGRAM, &certificate, &key), key_entry];
    entries.extend(named("ssl_ca_file").map(|file| authorities(node, PROGRAM, &file)));
    for file in ["ssl_crl_file", "ssl_dh_params_file"].into_iter().filter_map(named) {
        entries.push(file.entry(node, PROGRAM, &examine(&node.account, &file.path, Need::Read)));
    }
    entries
}

/// Source: PostgreSQL, `check_ssl_key_file_permissions`.
fn private_key(node: &Node, path: &Path) -> Usability {
    let Ok(metadata) = fs::metadata(path) else { return Usability::Unknown };
    let forbidden = match metadata.uid() {
        uid if uid == node.account.uid => 0o077,
        0 => 0o037,
        _ => return Usability::Unusable(Problem::WrongOwner, path.to_owned()),
    };
    match metadata.mode() & forbidden {
        0 => Usability::Usable,
        _ => Usability::Unusable(Problem::TooOpen, path.to_owned()),
    }
}

/// The first certificate in the file is the own one.
fn own_certificate(node: &Node, program: &str, file: &NamedFile, key: &NamedFile) -> Value {
    let (mut entry, certificates) = file.certificates(node, program);
    let Some(own) = certificates.first() else { return entry };
    entry["not_after"] = json!(certificate::not_after(own));
    let key = read_text(&key.path).ok().and_then(|text| tls::read_key(text.as_bytes(), None).ok());
    let is_other_key = key.zip(own.public_key().ok()).is_some_and(|(key, certified)| !certified.public_eq(&key));
    if entry["problem"].is_null() && is_other_key {
        entry["problem"] = json!("other_key");
    }
    entry
}

/// A bundle keeps old authorities beside their successors, so it is usable until the last one expires.
fn authorities(node: &Node, program: &str, file: &NamedFile) -> Value {
    let (mut entry, certificates) = file.certificates(node, program);
    entry["not_after"] = json!(certificates.iter().filter_map(|authority| certificate::not_after(authority)).max());
    entry
}

impl NamedFile {
    fn entry(&self, node: &Node, program: &str, usability: &Usability) -> Value {
        let mut entry = usability.entry(&node.account, &self.setting, &self.path, Need::Read);
        entry["program"] = json!(program);
        entry["not_after"] = Value::Null;
        entry
    }

    fn certificates(&self, node: &Node, program: &str) -> (Value, Vec<X509>) {
        let usability = examine(&node.account, &self.path, Need::Read);
        let Ok(text) = read_text(&self.path) else {
            return (self.entry(node, program, &usability.and_then(|| Usability::Unknown)), Vec::new());
        };
        let mut entry = self.entry(node, program, &usability);
        let certificates = X509::stack_from_pem(text.as_bytes()).unwrap_or_default();
        // OpenSSL also reads a form of its own, TRUSTED CERTIFICATE.
        if usability == Usability::Usable && certificates.is_empty() && !text.contains("END TRUSTED CERTIFICATE") {
            entry["problem"] = json!("malformed");
        }
        (entry, certificates)
    }
}
