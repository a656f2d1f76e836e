//! Why ssh gave up, in its own fixed words. They hold no secret, so they are shown wherever they stand.

use std::ops::Range;

/// Source: OpenSSH, sshconnect.c, sshconnect2.c, authfile.c, kex.c and packet.c. The more telling ones come first.
pub(super) const REASONS: [&str; 12] = [
    "REMOTE HOST IDENTIFICATION HAS CHANGED",
    "Host key verification failed",
    "UNPROTECTED PRIVATE KEY FILE",
    "Too many authentication failures",
    "Unable to negotiate",
    "Could not resolve hostname",
    "Permission denied",
    "Connection refused",
    "Connection timed out",
    "No route to host",
    "Network is unreachable",
    "kex_exchange_identification",
];

/// The methods of authentication that ssh lists after "Permission denied".
pub(super) const METHODS: &str = "publickey gssapi-keyex gssapi-with-mic hostbased keyboard-interactive";

/// The most telling reason in what ssh has written.
pub fn reason_in(errors: &str) -> Option<&'static str> {
    REASONS.into_iter().find(|reason| errors.contains(reason))
}

/// Where a text has such reasons.
pub(super) fn places(text: &str) -> Vec<Range<usize>> {
    let found = REASONS.iter().flat_map(|reason| text.match_indices(reason));
    found.map(|(at, reason)| at..at + reason.len()).collect()
}
