//! The methods of authentication.

use strum::{EnumString, VariantArray, VariantNames};

/// How a client proves who it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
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
    #[strum(serialize = "scram-sha-256")]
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
    /// The method of this name. Which ones a server was built with is not known.
    pub fn find(name: &str, major: u8) -> Option<Self> {
        let method: Self = name.parse().ok()?;
        let is_removed = method.removed_in().is_some_and(|removed| removed <= major);
        (method.introduced_in() <= major && !is_removed).then_some(method)
    }

    /// The first major that has it.
    pub(crate) fn introduced_in(self) -> u8 {
        if self == Self::Oauth { 18 } else { 10 }
    }

    /// The first major that no longer has it.
    pub fn removed_in(self) -> Option<u8> {
        (self == Self::Radius).then_some(19)
    }

    /// Its name in `pg_hba.conf`.
    pub fn name(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// Whether the client sends its password as it is.
    pub fn sends_password(self) -> bool {
        matches!(self, Self::Password | Self::Pam | Self::Bsd | Self::Ldap | Self::Radius)
    }
}
