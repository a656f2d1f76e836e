//! What an X.509 certificate says about its lifetime and its names.

use std::net::IpAddr;

use openssl::asn1::Asn1Time;
use openssl::x509::{GeneralName, X509Ref};

const DAY_SECONDS: i64 = 86_400;

/// When a certificate expires, in seconds since 1970; `None` if that time is malformed.
pub(crate) fn not_after(certificate: &X509Ref) -> Option<i64> {
    let since_1970 = Asn1Time::from_unix(0).ok()?.diff(certificate.not_after()).ok()?;
    Some(i64::from(since_1970.days) * DAY_SECONDS + i64::from(since_1970.secs))
}

/// The host names and IP addresses in the `subjectAltName` of a certificate.
pub(crate) fn names(certificate: &X509Ref) -> Vec<String> {
    certificate.subject_alt_names().into_iter().flatten().filter_map(host_of).collect()
}

fn host_of(name: GeneralName) -> Option<String> {
    if let Some(host) = name.dnsname() {
        return Some(host.to_lowercase());
    }
    let bytes = name.ipaddress()?;
    let address = <[u8; 4]>::try_from(bytes).map(IpAddr::from).or(<[u8; 16]>::try_from(bytes).map(IpAddr::from));
    address.ok().map(|address| address.to_string())
}
