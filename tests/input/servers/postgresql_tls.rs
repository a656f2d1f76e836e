//! No TLS setting makes a login to PostgreSQL weaker than it is with libpq.
//!
//! `fixtures/tls/make-revocation.sh` makes the files. `openssl verify -crl_check_all`, like libpq, accepts the server only with the two valid lists.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use openssl::ssl::{Ssl, SslContext, SslStream, SslVersion};
use openssl::x509::X509;
use serde_json::{Value, json};

use super::run_with;
use super::server::{Request, Response, serve};
use crate::support::folder::folder;

const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

#[test]
fn the_system_authorities_imply_verify_full() {
    let system = json!({"sslrootcert": "system"});
    assert_eq!(log_in(&system, &[("SSL_CERT_FILE", "authorities.crt")]).0, [Login::Encrypted]);
    assert_refused(&system, &[("SSL_CERT_FILE", "../p256/ca.crt")], "does not pass the check");
    assert_refused(&json!({"sslrootcert": "system", "sslmode": "require"}), &[], "requires sslmode=verify-full");
}

#[test]
fn revocation_lists_count_for_the_whole_chain() {
    for mode in ["prefer", "verify-full"] {
        let with = |key: &str, value: &str| json!({"sslmode": mode, "sslrootcert": "authorities.crt", key: value});
        for list in ["valid.crl", "version-1-valid.crl"] {
            assert_eq!(log_in(&with("sslcrl", list), &[]).0, [Login::Encrypted]);
        }
        for list in ["revoked.crl", "intermediate-revoked.crl", "revoked-later.crl", "version-1-revoked.crl"] {
            assert_refused(&with("sslcrl", list), &[], "its certificate is revoked");
        }
        assert_refused(&with("sslcrldir", "directory"), &[], "its certificate is revoked");
        for list in ["expired.crl", "only-root.crl", "forged.crl"] {
            assert_refused(&with("sslcrl", list), &[], "current revocation list");
        }
        assert_refused(&with("sslcrl", "server.crt"), &[], "contains no revocation list");
    }
    assert_refused(&json!({"sslrootcert": "authorities.crt"}), &[("PGSSLCRL", "revoked.crl")], "revoked");
}

#[test]
fn sslpassword_opens_the_key() {
    let with =
        |password| json!({"sslcert": "../p256/v3.crt", "sslkey": "../p256/encrypted.key", "sslpassword": password});
    let (logins, output) = log_in(&with("hunter2"), &[]);
    assert_eq!(logins, [Login::Encrypted]);
    assert!(!output.contains("hunter2"));
    assert_refused(&with("another"), &[], "does not decrypt its key");
}

#[test]
fn a_setting_that_cannot_be_met_prevents_the_login() {
    assert_eq!(log_in(&json!({}), &[]).0, [Login::Encrypted]);
    assert_eq!(log_in(&json!({"sslmode": "disable"}), &[]).0, [Login::Plain]);
    assert_refused(&json!({"sslrootcert": "missing.crt"}), &[], "missing.crt");
    assert_refused(&json!({"gssencmode": "require"}), &[], "gssencmode");
    assert_refused(&json!({"channel_binding": "required"}), &[], "channel_binding");
    assert_refused(&json!({"sslnegotiation": "direct"}), &[], "sslnegotiation");
    assert_refused(&json!({}), &[("PGREQUIREAUTH", "scram-sha-256")], "require_auth");
    assert_refused(&json!({}), &[("PGSSLMINPROTOCOLVERSION", "TLSv1.3")], "does not offer TLS 1.3");
}

/// How a startup message has reached the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Login {
    Plain,
    Encrypted,
}

#[track_caller]
fn assert_refused(superuser: &Value, variables: &[(&str, &str)], reason: &str) {
    let (logins, output) = log_in(superuser, variables);
    assert!(logins.is_empty() && output.contains(reason), "{superuser} {variables:?}: {logins:?} {output}");
}

/// Reads a cluster of one member with these settings of the superuser. Returns the logins and the output.
fn log_in(superuser: &Value, variables: &[(&str, &str)]) -> (Vec<Login>, String) {
    let (port, logins) = start_server();
    let member =
        json!({"conn_url": format!("postgres://127.0.0.1:{port}/postgres"), "role": "primary", "state": "running"});
    let keys = [("leader", "pg1".to_owned()), ("members/pg1", member.to_string())]
        .map(|(key, value)| json!({"Key": format!("service/demo/{key}"), "Value": STANDARD.encode(value)}));
    let consul = serve(|_| {
        move |request: &Request| match request.target.contains("recurse") {
            true => Response::new(200, json!(keys)),
            false => Response::new(404, ""),
        }
    });
    let settings = json!({
        "scope": "demo",
        "consul": {"host": format!("127.0.0.1:{consul}")},
        "postgresql": {"authentication": {"superuser": superuser}},
    });
    let path =
        folder("postgresql-tls", &port.to_string(), &[("patroni.yml", &settings.to_string())]).join("patroni.yml");
    let options = "status --online --sql-trust all --sql-timeout 60 --dcs-timeout 60 --json -c";
    let arguments: Vec<&str> = options.split(' ').chain(path.to_str()).collect();
    let outcome = run_with(files(), variables, &arguments);
    let logins = logins.lock().expect("no thread panics").clone();
    (logins, outcome.stdout + &outcome.stderr)
}

fn files() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/tls/revocation")
}

/// A server that offers TLS 1.2, notes each startup message, and then closes the connection.
fn start_server() -> (u16, Arc<Mutex<Vec<Login>>>) {
    let certificate = X509::from_pem(&std::fs::read(files().join("server.crt")).unwrap()).expect("it is a certificate");
    let config = super::tls::server_builder(SslVersion::TLS1_2, &certificate, &files().join("server.key")).build();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = listener.local_addr().expect("it is bound").port();
    let logins = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&logins);
    thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            if let Ok(login) = receive(&mut socket, &config) {
                seen.lock().expect("no thread panics").push(login);
            }
        }
    });
    (port, logins)
}

fn receive(socket: &mut TcpStream, config: &SslContext) -> io::Result<Login> {
    let mut start = [0; 8];
    socket.read_exact(&mut start)?;
    if start != SSL_REQUEST {
        return Ok(Login::Plain);
    }
    socket.write_all(b"S")?;
    let mut stream = SslStream::new(Ssl::new(config)?, socket)?;
    stream.accept().map_err(io::Error::other)?;
    stream.read_exact(&mut start)?;
    Ok(Login::Encrypted)
}
