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
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{
    DigitallySignedStruct, DistinguishedName, Error, ServerConfig, ServerConnection, SignatureScheme, StreamOwned,
    SupportedProtocolVersion,
};
use serde_json::{Value, json};

use super::server::{Request, Response, serve};
use super::{Outcome, run_with};
use crate::support::folder::folder;

/// A server that speaks one version of TLS, with the cryptography of patrolint.
pub fn server_builder(
    version: &'static SupportedProtocolVersion,
) -> rustls::ConfigBuilder<ServerConfig, rustls::WantsVerifier> {
    patrolint_live::client::tls::use_ring();
    let provider = CryptoProvider::get_default().expect("it is installed").clone();
    ServerConfig::builder_with_provider(provider).with_protocol_versions(&[version]).expect("ring has that version")
}

const CURVES: [&str; 2] = ["p256", "p521"];
/// An ordinary certificate, one of X.509 version 1, and one that is marked as an authority.
const KINDS: [&str; 3] = ["v3", "v1", "authority"];
/// Of `encrypted.key`.
const PASSWORD: &str = "hunter2";

/// OpenSSL accepts all these kinds from a server, on both curves. Unlike this server, OpenSSL serves P-521 to rustls only with TLS 1.3.
#[test]
fn a_valid_certificate_is_accepted() {
    for server in every_server() {
        for version in [&TLS12, &TLS13] {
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
        server.read(any_name("ca-namesake.crt")).assert_refused(server.bad_signature());
    }
}

/// OpenSSL: "certificate has expired", "invalid CA certificate" and "permitted subtree violation". rustls alone checks only the last.
#[test]
fn an_authority_that_may_not_sign_is_refused() {
    for server in every_server() {
        server.read(any_name("ca-expired.crt")).assert_refused("put a valid authority into cacert");
        server.read(any_name("ca-unmarked.crt")).assert_refused("put a valid authority into cacert");
        let reason = if server.kind == "v3" { "NameConstraintViolation" } else { "has name constraints" };
        server.read(any_name("ca-constrained.crt")).assert_refused(reason);
    }
}

/// urllib3 looks only at `subjectAltName`, which version 1 lacks. The common name of `v1.crt` is the right address.
#[test]
fn a_wrong_name_is_refused() {
    for server in every_server() {
        let (suffix, reason) = match server.kind {
            "v1" => ("", "has no subjectAltName"),
            _ => ("-wrong-name", "not valid for this name"),
        };
        Server { suffix, ..server }.read(json!({ "cacert": "ca.crt" })).assert_refused(reason);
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
        Server { is_damaged: true, ..server.clone() }.read(any_name("ca.crt")).assert_refused(server.bad_signature());
    }
}

/// OpenSSL: "bad signature". Certificates are public, so only the handshake shows that the server owns one.
#[test]
fn a_server_without_the_key_of_its_certificate_is_refused() {
    for server in every_server() {
        for version in [&TLS12, &TLS13] {
            let server = Server { key: "other.key", version, ..server.clone() };
            server.read(any_name("ca.crt")).assert_refused("BadSignature");
        }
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
        (is_asked, said.contains("not from a trusted authority (UnknownIssuer); set cacert"))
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
type Clients = Vec<Option<CertificateDer<'static>>>;

/// The REST API of the member pg1.
#[derive(Clone, Debug)]
struct Server {
    curve: &'static str,
    kind: &'static str,
    /// Of the certificate's file name.
    suffix: &'static str,
    key: &'static str,
    /// Whether a bit of the certificate's signature is flipped.
    is_damaged: bool,
    version: &'static SupportedProtocolVersion,
    wants_certificate: bool,
    release: &'static str,
}

impl Server {
    fn new(curve: &'static str, kind: &'static str) -> Self {
        Self {
            curve,
            kind,
            suffix: "",
            key: "server.key",
            is_damaged: false,
            version: &TLS13,
            wants_certificate: false,
            release: "4.1.5",
        }
    }

    fn wanting_certificate(curve: &'static str) -> Self {
        Self { wants_certificate: true, ..Self::new(curve, "v3") }
    }

    /// What patrolint says if the authority's key does not fit the signature of this certificate.
    fn bad_signature(&self) -> &'static str {
        if self.kind == "v3" { "BadSignature" } else { "no trusted authority" }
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
        let (config, clients) = (Arc::new(self.config()), Arc::new(Mutex::new(Clients::new())));
        let status =
            json!({ "state": "running", "role": "primary", "patroni": { "version": self.release, "scope": "demo" } });
        let seen = Arc::clone(&clients);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (config, seen, status) = (Arc::clone(&config), Arc::clone(&seen), status.to_string());
                thread::spawn(move || answer(stream, config, &seen, &status));
            }
        });
        (port, clients)
    }

    fn config(&self) -> ServerConfig {
        // ring cannot sign on P-521.
        let key = PrivateKeyDer::from_pem_file(files(self.curve).join(self.key)).expect("it is a key");
        let key = provider().key_provider.load_private_key(key).expect("its kind is supported");
        let mut der = certificate(self.curve, &format!("{}{}.crt", self.kind, self.suffix)).to_vec();
        *der.last_mut().expect("a certificate ends with its signature") ^= u8::from(self.is_damaged);
        let builder = server_builder(self.version);
        let builder = match self.wants_certificate {
            true => builder.with_client_cert_verifier(Arc::new(AnyClientCertificate)),
            false => builder.with_no_client_auth(),
        };
        builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(CertifiedKey::new(vec![der.into()], key))))
    }
}

fn answer(mut socket: TcpStream, config: Arc<ServerConfig>, clients: &Mutex<Clients>, body: &str) -> io::Result<()> {
    let mut connection = ServerConnection::new(config).map_err(io::Error::other)?;
    if connection.complete_io(&mut socket).is_err() {
        // Closing with unread data would reset the connection, and the client could miss the alert.
        return io::copy(&mut socket, &mut io::sink()).map(drop);
    }
    let mut stream = StreamOwned::new(connection, socket);
    if BufReader::new(&mut stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).count() == 0 {
        return Ok(());
    }
    let client = stream.conn.peer_certificates().and_then(<[_]>::first).cloned();
    clients.lock().expect("no thread panics").push(client);
    write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())?;
    stream.flush()?;
    io::copy(&mut stream.sock, &mut io::sink()).map(drop)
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

fn certificate(curve: &str, name: &str) -> CertificateDer<'static> {
    CertificateDer::from_pem_file(files(curve).join(name)).expect("it is a certificate")
}

fn provider() -> &'static CryptoProvider {
    CryptoProvider::get_default().expect("it is installed")
}

/// Requires a client certificate, and takes any. That real servers accept patrolint's signatures is shown by the live suite.
#[derive(Debug)]
struct AnyClientCertificate;

impl ClientCertVerifier for AnyClientCertificate {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}
