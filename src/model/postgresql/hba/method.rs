//! The methods of authentication.

/// How a client proves who it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    /// Not at all.
    Trust,
    /// The connection is refused.
    Reject,
    /// By an ident server; on a socket this is [`Method::Peer`].
    Ident,
    /// By the user of the operating system.
    Peer,
    /// By a password that is sent as it is.
    Password,
    /// By a password, hashed with MD5; if SCRAM made the stored one, by SCRAM.
    Md5,
    /// By a password, with SCRAM.
    ScramSha256,
    /// By GSSAPI.
    Gss,
    /// By SSPI, on Windows.
    Sspi,
    /// By PAM.
    Pam,
    /// By BSD's service, on OpenBSD.
    Bsd,
    /// By an LDAP server.
    Ldap,
    /// By a certificate.
    Cert,
    /// By a RADIUS server.
    Radius,
    /// By a token.
    Oauth,
}

impl Method {
    /// All methods, each with its name and the first major that has it. Which ones a server was built with is not known.
    pub const ALL: [(&'static str, Self, u8); 15] = [
        ("trust", Self::Trust, 10),
        ("reject", Self::Reject, 10),
        ("ident", Self::Ident, 10),
        ("peer", Self::Peer, 10),
        ("password", Self::Password, 10),
        ("md5", Self::Md5, 10),
        ("scram-sha-256", Self::ScramSha256, 10),
        ("gss", Self::Gss, 10),
        ("sspi", Self::Sspi, 10),
        ("pam", Self::Pam, 10),
        ("bsd", Self::Bsd, 10),
        ("ldap", Self::Ldap, 10),
        ("cert", Self::Cert, 10),
        ("radius", Self::Radius, 10),
        ("oauth", Self::Oauth, 18),
    ];

    /// The method of this name.
    pub fn find(name: &str, major: u8) -> Option<Self> {
        let known = Self::ALL.iter().find(|(known, _, since)| *known == name && *since <= major);
        known.map(|(_, method, _)| *method).filter(|method| method.removed_in().is_none_or(|removed| major < removed))
    }

    /// The first major that no longer has it.
    pub fn removed_in(self) -> Option<u8> {
        (self == Self::Radius).then_some(19)
    }

    /// Its name in `pg_hba.conf`.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, method, _)| *method == self).map_or("", |(name, _, _)| name)
    }

    /// Whether the client sends its password as it is.
    pub fn sends_password(self) -> bool {
        matches!(self, Self::Password | Self::Pam | Self::Bsd | Self::Ldap | Self::Radius)
    }
}
