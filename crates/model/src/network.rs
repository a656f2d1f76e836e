//! IP addresses in texts.

use std::net::IpAddr;

/// Whether `address` is in the network with this mask or prefix length. What is no IP address is in no network.
pub fn contains(network: &str, mask: &str, address: &str) -> bool {
    let of_length = || mask.parse().ok().map(|length| !u128::MAX.checked_shr(length).unwrap_or(0));
    match (bits(address), bits(network), bits(mask).map(|(bits, _)| bits).or_else(of_length)) {
        (Some((address, is_v6)), Some((network, family)), Some(mask)) => {
            is_v6 == family && (address ^ network) & mask == 0
        }
        _ => false,
    }
}

/// Whether it is an IP address that means the same machine everywhere.
pub fn is_shared_address(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok_and(|address| !address.is_loopback())
}

/// The bits from the left, and whether it is IPv6.
fn bits(text: &str) -> Option<(u128, bool)> {
    match text.parse().ok()? {
        IpAddr::V4(address) => Some((u128::from(address.to_bits()) << 96, false)),
        IpAddr::V6(address) => Some((address.to_bits(), true)),
    }
}
