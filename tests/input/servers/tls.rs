//! Patroni uses OpenSSL: patrolint accepts the certificates and keys that it accepts, and refuses those that it refuses.
//!
//! `fixtures/tls/make.sh` makes the files. `tests/live/suites/connections.py` compares patrolint with patronictl on real servers.

use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use openssl::pkey::{PKey, Private};
use openssl::ssl::{Ssl, SslContext, SslContextBuilder, SslMethod, SslStream, SslVerifyMode, SslVersion};
use openssl::x509::X509;
use serde_json::{Value, json};

use super::server::{Request, Response, serve};
use super::{Outcome, run_with};
use crate::support::folder::folder;

/// A server that speaks one version of TLS.
pub fn server_builder(version: SslVersion, certificate: &X509, key: &Path) -> SslContextBuilder {
    let mut server = SslContext::builder(SslMethod::tls_server()).unwrap();
    server.set_min_proto_version(Some(version)).unwrap();
    server.set_max_proto_version(Some(version)).unwrap();
    server.set_certificate(certificate).unwrap();
    let key: PKey<Private> = PKey::private_key_from_pem(&fs::read(key).unwrap()).unwrap();
    server.set_private_key(&key).unwrap();
    server
}

const CURVES: [&str; 2] = ["p256", "p521"];
/// An ordinary certificate, one of X.509 version 1, and one that is marked as an authority.
const KINDS: [&str; 3] = ["v3", "v1", "authority"];
/// Of `encrypted.key`.
const PASSWORD: &str = "hunter2";

/// OpenSSL accepts all these kinds from a server, on both curves.
#[test]
fn a_valid_certificate_is_accepted() {
    for server in every_server() {
        for version in [SslVersion::TLS1_2, SslVersion::TLS1_3] {
            Server { version, ..server.clone() }.read(any_name("ca.crt")).assert_accepted();
        }
        if server.kind != "v1" {
            server.read(json!({ "cacert": "ca.crt" })).assert_accepted();
        }
    }
}

/// OpenSSL: "unable to get local issuer certificate", or "certificate signature failure" if only the name is the same.
#[test]
fn a_wrong_authority_is_refused() {
    for server in every_server() {
        server.read(any_name("ca-other.crt")).assert_refused("trusted authority");
        // Only version 1 does not name the key of its authority.
        let reason = if server.kind == "v1" { "signature failure" } else { "trusted authority" };
        server.read(any_name("ca-namesake.crt")).assert_refused(reason);
    }
}

/// OpenSSL: "certificate has expired", "invalid CA certificate" and "permitted subtree violation".
#[test]
fn an_authority_that_may_not_sign_is_refused() {
    for server in every_server() {
        server.read(any_name("ca-expired.crt")).assert_refused("certificate has expired");
        server.read(any_name("ca-unmarked.crt")).assert_refused("put a valid authority into cacert");
        server.read(any_name("ca-constrained.crt")).assert_refused("subtree violation");
    }
}

/// An IP address counts only in `subjectAltName`, which version 1 lacks. The common name of `v1.crt` is the right address.
#[test]
fn a_wrong_name_is_refused() {
    for server in every_server() {
        let suffix = if server.kind == "v1" { "" } else { "-wrong-name" };
        Server { suffix, ..server }.read(json!({ "cacert": "ca.crt" })).assert_refused("not valid for this name");
    }
}

/// OpenSSL: "certificate has expired", also if that very certificate is trusted.
#[test]
fn an_expired_certificate_is_refused() {
    for server in every_server() {
        let server = Server { suffix: "-expired", ..server };
        server.read(any_name("ca.crt")).assert_refused("xpired");
        server.read(any_name(&format!("{}-expired.crt", server.kind))).assert_refused("xpired");
    }
}

/// OpenSSL: "certificate signature failure".
#[test]
fn a_certificate_with_a_bad_signature_is_refused() {
    for server in every_server() {
        Server { is_damaged: true, ..server.clone() }.read(any_name("ca.crt")).assert_refused("signature failure");
    }
}

/// etcd and Patroni accept a client certificate of X.509 version 1, and a key on P-521.
#[test]
fn a_client_certificate_may_be_version_1_or_on_p521() {
    for Server { curve, kind, .. } in every_server() {
        let name = format!("{kind}.crt");
        let reading = Server::wanting_certificate(curve)
            .read(json!({ "cacert": "ca.crt", "certfile": name, "keyfile": "server.key" }));
        reading.assert_accepted();
        assert_eq!(reading.clients[0], Some(certificate(curve, &name)));
    }
}

/// patronictl decrypts the key with `ctl.keyfile_password`. Every reading checks that no key or password is printed.
#[test]
fn a_key_may_have_a_password() {
    for curve in CURVES {
        let read = |keyfile: &str, password: Option<&str>| {
            let ctl =
                json!({ "cacert": "ca.crt", "certfile": "v3.crt", "keyfile": keyfile, "keyfile_password": password });
            Server::wanting_certificate(curve).read(ctl)
        };
        read("encrypted.key", Some(PASSWORD)).assert_accepted();
        read("encrypted.key", Some(&format!("{PASSWORD}!"))).assert_refused("password does not decrypt");
        read("encrypted.key", None).assert_refused("set ctl.keyfile_password");
        read("other.key", Some(PASSWORD)).assert_refused("does not belong to the certificate");
    }
}

/// Up to 3.0.4, patronictl shows `restapi.certfile` if `ctl.certfile` is not set.
#[test]
fn restapi_certfile_is_the_client_certificate_of_old_releases() {
    let read = |release| {
        let restapi = json!({ "certfile": "v3.crt", "keyfile": "server.key", "cafile": "ca.crt" });
        Server { release, ..Server::wanting_certificate("p256") }.read_with(json!({}), restapi)
    };
    read("3.0.4").assert_accepted();
    let said = read("3.1.0").said;
    assert!(said.contains("since 3.1.0 Patroni does not use restapi.certfile"), "{said}");
}

/// Without `cacert`, patronictl verifies the DCS against the system's authorities, and fails with `CERTIFICATE_VERIFY_FAILED`.
#[test]
fn without_cacert_the_authorities_of_the_system_apply() {
    let read = |system: &str| {
        let (port, clients) = Server::new("p256", "v3").start();
        let settings = json!({ "etcd3": { "protocol": "https", "host": format!("127.0.0.1:{port}") } });
        let said = quorum("p256", port, settings, &[("SSL_CERT_FILE", system)]);
        let is_asked = !clients.lock().expect("no thread panics").is_empty();
        (is_asked, said.contains("not from a trusted authority (unable to get local issuer certificate); set cacert"))
    };
    assert_eq!(read("ca.crt"), (true, false));
    assert_eq!(read("ca-other.crt"), (false, true));
}

/// The section `ctl` that verifies all but the name, which is the only way to accept version 1 from a REST API.
fn any_name(cacert: &str) -> Value {
    json!({ "cacert": cacert, "insecure": true, "certfile": "v3.crt", "keyfile": "server.key" })
}

fn every_server() -> impl Iterator<Item = Server> {
    CURVES.into_iter().flat_map(|curve| KINDS.map(|kind| Server::new(curve, kind)))
}

/// The client's certificate of each request that has arrived.
type Clients = Vec<Option<X509>>;

/// The REST API of the member pg1.
#[derive(Clone, Debug)]
struct Server {
    curve: &'static str,
    kind: &'static str,
    /// Of the certificate's file name.
    suffix: &'static str,
    /// Whether a bit of the certificate's signature is flipped.
    is_damaged: bool,
    version: SslVersion,
    wants_certificate: bool,
    release: &'static str,
}

impl Server {
    fn new(curve: &'static str, kind: &'static str) -> Self {
        Self {
            curve,
            kind,
            suffix: "",
            is_damaged: false,
            version: SslVersion::TLS1_3,
            wants_certificate: false,
            release: "4.1.5",
        }
    }

    fn wanting_certificate(curve: &'static str) -> Self {
        Self { wants_certificate: true, ..Self::new(curve, "v3") }
    }

    fn read(&self, ctl: Value) -> Reading {
        self.read_with(ctl, json!({}))
    }

    /// Reads a cluster with this member, with these sections in the configuration.
    fn read_with(&self, ctl: Value, mut restapi: Value) -> Reading {
        let (port, clients) = self.start();
        let address = format!("127.0.0.1:{port}");
        let member = json!({ "api_url": format!("https://{address}/patroni"), "role": "primary", "state": "running" });
        let keys = [("leader", "pg1".to_owned()), ("members/pg1", member.to_string())]
            .map(|(key, value)| json!({ "Key": format!("service/demo/{key}"), "Value": STANDARD.encode(value) }));
        let consul = serve(|_| {
            move |request: &Request| match request.target.contains("recurse") {
                true => Response::new(200, json!(keys)),
                false => Response::new(404, ""),
            }
        });
        // Only an address in the configuration sees the client certificate.
        restapi["connect_address"] = json!(address);
        if restapi.get("certfile").is_none() {
            restapi["certfile"] = json!("v3.crt");
        }
        let settings = json!({ "consul": { "host": format!("127.0.0.1:{consul}") }, "ctl": ctl, "restapi": restapi });
        let case = format!("{self:?} with {settings}");
        let said = quorum(self.curve, port, settings, &[]);
        let clients = clients.lock().expect("no thread panics").clone();
        Reading { case, address, said, clients }
    }

    /// Returns the port. The server ends with the test's process.
    fn start(&self) -> (u16, Arc<Mutex<Clients>>) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let port = listener.local_addr().expect("it is bound").port();
        let (config, clients) = (self.config(), Arc::new(Mutex::new(Clients::new())));
        let status =
            json!({ "state": "running", "role": "primary", "patroni": { "version": self.release, "scope": "demo" } });
        let seen = Arc::clone(&clients);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (config, seen, status) = (config.clone(), Arc::clone(&seen), status.to_string());
                thread::spawn(move || answer(stream, &config, &seen, &status));
            }
        });
        (port, clients)
    }

    fn config(&self) -> SslContext {
        let mut der = certificate(self.curve, &format!("{}{}.crt", self.kind, self.suffix)).to_der().unwrap();
        *der.last_mut().expect("a certificate ends with its signature") ^= u8::from(self.is_damaged);
        let mut server =
            server_builder(self.version, &X509::from_der(&der).unwrap(), &files(self.curve).join("server.key"));
        if self.wants_certificate {
            // It takes any certificate. The live suite shows that real servers accept patrolint's.
            server.set_verify_callback(SslVerifyMode::PEER | SslVerifyMode::FAIL_IF_NO_PEER_CERT, |_, _| true);
        }
        server.build()
    }
}

fn answer(socket: TcpStream, config: &SslContext, clients: &Mutex<Clients>, body: &str) -> io::Result<()> {
    let mut stream = SslStream::new(Ssl::new(config)?, socket)?;
    if stream.accept().is_err() {
        // Closing with unread data would reset the connection, and the client could miss the alert.
        return io::copy(stream.get_mut(), &mut io::sink()).map(drop);
    }
    if BufReader::new(&mut stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).count() == 0 {
        return Ok(());
    }
    let client = stream.ssl().peer_certificate();
    clients.lock().expect("no thread panics").push(client);
    write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())?;
    stream.flush()?;
    io::copy(stream.get_mut(), &mut io::sink()).map(drop)
}

struct Reading {
    case: String,
    address: String,
    said: String,
    clients: Clients,
}

impl Reading {
    fn assert_accepted(&self) {
        let is_read = !self.clients.is_empty() && !self.said.contains(&self.address);
        assert!(is_read, "{}: {}", self.case, self.said);
    }

    /// No request may have reached the server.
    fn assert_refused(&self, reason: &str) {
        assert!(self.clients.is_empty() && self.said.contains(reason), "{}: {}", self.case, self.said);
    }
}

/// Runs `quorum --online` among the files of this curve, and returns its standard error in one line.
fn quorum(curve: &str, port: u16, mut settings: Value, variables: &[(&str, &str)]) -> String {
    settings["scope"] = json!("demo");
    let path = folder("tls", &port.to_string(), &[("patronictl.yml", &settings.to_string())]).join("patronictl.yml");
    let path = path.to_str().expect("the path is UTF-8");
    let arguments = ["quorum", "--online", "-c", path, "--rest-timeout", "60", "--dcs-timeout", "60"];
    let Outcome { stdout, stderr, .. } = run_with(files(curve), variables, &arguments);

    let keys = ["server.key", "other.key", "encrypted.key"].map(|name| fs::read_to_string(files(curve).join(name)));
    let keys: String = keys.into_iter().collect::<Result<_, _>>().expect("the keys are there");
    for secret in keys.lines().filter(|line| line.len() == 64).chain([PASSWORD]) {
        assert!(!stdout.contains(secret) && !stderr.contains(secret), "a key or its password is printed");
    }
    stderr.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn files(curve: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/tls").join(curve)
}

fn certificate(curve: &str, name: &str) -> X509 {
    X509::from_pem(&fs::read(files(curve).join(name)).unwrap()).expect("it is a certificate")
}
