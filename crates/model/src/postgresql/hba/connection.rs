//! The types of connections.

/// How a line lets clients connect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Connection {
    /// A Unix socket.
    Local,
    /// TCP, encrypted or not.
    Host,
    /// TCP with TLS.
    HostSsl,
    /// TCP without TLS.
    HostNoSsl,
    /// TCP, encrypted by GSSAPI.
    HostGssEnc,
    /// TCP, not encrypted by GSSAPI.
    HostNoGssEnc,
}

impl Connection {
    /// All of them, each with its name and the first major that has it.
    pub const ALL: [(&'static str, Self, u8); 6] = [
        ("local", Self::Local, 10),
        ("host", Self::Host, 10),
        ("hostssl", Self::HostSsl, 10),
        ("hostnossl", Self::HostNoSsl, 10),
        ("hostgssenc", Self::HostGssEnc, 12),
        ("hostnogssenc", Self::HostNoGssEnc, 12),
    ];
}
