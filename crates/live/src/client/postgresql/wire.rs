//! The connection below the driver: TCP or a Unix socket, TLS, and a bound on what a server may send.

use std::future::{Ready, ready};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::x509::{X509, X509Ref};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

use crate::client::address::Address;
use crate::client::certificate;
use crate::client::postgresql::ssl_options::{Ssl, SslMode};
use crate::client::postgresql::{SqlError, tls};

/// The most that one session may receive.
const MAX_RECEIVED_BYTES: usize = 8 << 20;

/// Source: PostgreSQL's documentation, "Message Formats", SSLRequest.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Version 3.0 of the protocol.
const PROTOCOL: u32 = 3 << 16;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// A connection on which nothing but the negotiation of TLS has happened.
pub(super) struct Wire {
    stream: Box<dyn Stream>,
    /// The server's certificate, if the connection is encrypted.
    certificate: Option<X509>,
    received_bytes: usize,
    /// Whether the driver's next write, its startup message, is dropped.
    has_started: bool,
}

impl Wire {
    pub(super) async fn connect(
        address: &Address,
        socket_directory: Option<&str>,
        ssl: &Ssl,
        mode: SslMode,
    ) -> Result<Self, SqlError> {
        let unreachable = |error: io::Error| SqlError::Unreachable(error.kind());
        let (host, port) = address.host_and_port().ok_or(SqlError::Unreachable(io::ErrorKind::InvalidInput))?;
        if let Some(directory) = socket_directory {
            return Self::of_socket(&format!("{directory}/.s.PGSQL.{port}")).await.map_err(unreachable);
        }
        let mut stream = TcpStream::connect((host, port)).await.map_err(unreachable)?;
        stream.set_nodelay(true).map_err(unreachable)?;
        if mode == SslMode::Disable {
            return Ok(Self::new(stream, None));
        }
        stream.write_all(&SSL_REQUEST).await.map_err(|_| SqlError::Protocol)?;
        match stream.read_u8().await {
            Ok(b'S') => {
                let stream = tls::handshake(stream, host, ssl, address.gets_secrets()).await?;
                let certificate = stream.ssl().peer_certificate();
                Ok(Self::new(stream, certificate))
            }
            Ok(b'N') if mode == SslMode::Prefer => Ok(Self::new(stream, None)),
            Ok(b'N') => Err(SqlError::Tls("it offers no TLS, and sslmode requires it".to_owned())),
            _ => Err(SqlError::Protocol),
        }
    }

    #[cfg(unix)]
    async fn of_socket(path: &str) -> io::Result<Self> {
        Ok(Self::new(tokio::net::UnixStream::connect(path).await?, None))
    }

    #[cfg(not(unix))]
    async fn of_socket(_: &str) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn new(stream: impl Stream + 'static, certificate: Option<X509>) -> Self {
        Self { stream: Box::new(stream), certificate, received_bytes: 0, has_started: false }
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.certificate.is_some()
    }

    /// The section `tls` of a probe.
    pub(super) fn certificate_facts(&self) -> Option<Value> {
        let own = self.certificate.as_ref()?;
        Some(json!({"not_after": certificate::not_after(own)?, "names": certificate::names(own)}))
    }

    /// Sends the startup message of a physical standby in place of the driver's, which cannot have the parameter `replication`.
    pub(super) async fn start_replication(&mut self, user: &str, application_name: &str) -> Result<(), SqlError> {
        let parameters = format!("user\0{user}\0replication\0true\0application_name\0{application_name}\0\0");
        let length = u32::try_from(8 + parameters.len()).map_err(|_| SqlError::Role)?;
        let message = [&length.to_be_bytes(), &PROTOCOL.to_be_bytes(), parameters.as_bytes()].concat();
        self.has_started = true;
        self.stream.write_all(&message).await.map_err(|_| SqlError::Protocol)
    }
}

impl AsyncRead for Wire {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if MAX_RECEIVED_BYTES < self.received_bytes {
            return Poll::Ready(Err(io::ErrorKind::FileTooLarge.into()));
        }
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        self.received_bytes += buffer.filled().len() - before;
        read
    }
}

impl AsyncWrite for Wire {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if std::mem::take(&mut self.has_started) {
            return Poll::Ready(Ok(bytes.len()));
        }
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Drop for Wire {
    /// Closes TLS also after a login that was given up. Otherwise the server logs an error.
    fn drop(&mut self) {
        let _ = Pin::new(&mut self.stream).poll_shutdown(&mut Context::from_waker(Waker::noop()));
    }
}

impl TlsStream for Wire {
    fn channel_binding(&self) -> ChannelBinding {
        let hash = self.certificate.as_deref().and_then(binding_hash);
        hash.map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}

/// The hash of a certificate, made with the algorithm of its signature but at least with SHA-256 (RFC 5929, section 4.1).
fn binding_hash(certificate: &X509Ref) -> Option<Vec<u8>> {
    let algorithm = match certificate.signature_algorithm().object().nid().signature_algorithms()?.digest {
        // RSA-PSS names its hash in a parameter, which is SHA-256 as a rule.
        Nid::MD5 | Nid::SHA1 | Nid::UNDEF => MessageDigest::sha256(),
        algorithm => MessageDigest::from_nid(algorithm)?,
    };
    Some(certificate.digest(algorithm).ok()?.to_vec())
}

/// Hands the driver a connection as it is.
pub(super) struct Established;

impl TlsConnect<Wire> for Established {
    type Stream = Wire;
    type Error = io::Error;
    type Future = Ready<io::Result<Wire>>;

    fn connect(self, wire: Wire) -> Self::Future {
        ready(Ok(wire))
    }
}
