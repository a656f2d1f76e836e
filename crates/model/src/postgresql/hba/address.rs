//! Where clients connect from.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::postgresql::hba::fault::Fault;
use crate::syntax::hba::Value;

/// Where clients connect from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Addresses {
    /// This machine, over a Unix socket.
    Socket,
    /// Everywhere.
    All,
    /// The server's own addresses.
    SameHost,
    /// The networks that the server has an address in.
    SameNet,
    /// The host of this name, or with a dot before it any host of this domain.
    Name(String),
    /// The addresses that equal this one in the bits of the mask.
    Network {
        /// The address as written, of which bits outside of the mask do not count.
        address: IpAddr,
        /// Of the same family.
        mask: IpAddr,
    },
}

impl Addresses {
    /// Reads the address field; the truth value is whether a mask has to follow.
    pub(super) fn read(value: &Value) -> Result<(Self, bool), Fault> {
        for (keyword, addresses) in [("all", Self::All), ("samehost", Self::SameHost), ("samenet", Self::SameNet)] {
            if value.is_keyword(keyword) {
                return Ok((addresses, false));
            }
        }
        let (text, length) = match value.text.split_once('/') {
            Some((text, length)) => (text, Some(length)),
            None => (value.text.as_str(), None),
        };
        match (numeric(text), length) {
            (None, None) => Ok((Self::Name(text.to_owned()), false)),
            (None, Some(_)) => Err(Fault::NameWithMask),
            (Some(address), None) => Ok((Self::Network { address, mask: address }, true)),
            (Some(address), Some(length)) => {
                let mask = mask(address, length).ok_or(Fault::MaskLength)?;
                Ok((Self::Network { address, mask }, false))
            }
        }
    }

    /// The same with a mask that stands in a field of its own.
    pub(super) fn masked(self, text: &str) -> Result<Self, Fault> {
        let Self::Network { address, .. } = self else { return Ok(self) };
        let mask = numeric(text).ok_or(Fault::Mask)?;
        match address.is_ipv4() == mask.is_ipv4() {
            true => Ok(Self::Network { address, mask }),
            false => Err(Fault::MaskOfOtherFamily),
        }
    }

    /// Whether they contain this address; `None`: that depends on the server's network or on names.
    pub fn contain(&self, client: IpAddr) -> Option<bool> {
        match self {
            Self::Socket => Some(false),
            Self::All => Some(true),
            Self::SameNet if client.is_loopback() => Some(true),
            Self::SameHost if [Ipv4Addr::LOCALHOST.into(), IpAddr::V6(Ipv6Addr::LOCALHOST)].contains(&client) => {
                Some(true)
            }
            Self::SameHost | Self::SameNet | Self::Name(_) => None,
            Self::Network { address, mask } => {
                let [address, mask, client_bits] = [*address, *mask, client].map(bits);
                Some(self.is_of_family(client) && address & mask == client_bits & mask)
            }
        }
    }

    fn is_of_family(&self, client: IpAddr) -> bool {
        matches!(self, Self::Network { address, .. } if address.is_ipv4() == client.is_ipv4())
    }

    /// Whether every address of a family is among them.
    pub fn are_everywhere(&self) -> bool {
        match self {
            Self::All => true,
            Self::Network { mask, .. } => mask.is_unspecified(),
            _ => false,
        }
    }

    /// Of an address whose mask is 0, so that no bit of it counts, what was meant: the host or, with zeros at its end, the network.
    pub fn meant(&self) -> Option<String> {
        let Self::Network { address, mask } = self else { return None };
        let length = match address {
            IpAddr::V4(address) => 32 - address.to_bits().trailing_zeros() / 8 * 8,
            IpAddr::V6(_) => 128,
        };
        (mask.is_unspecified() && !address.is_unspecified()).then(|| format!("{address}/{length}"))
    }

    /// Whether they are addresses of this machine alone.
    pub fn are_local(&self) -> bool {
        match self {
            Self::Socket | Self::SameHost => true,
            Self::Name(name) => name == "localhost",
            Self::Network { address, mask } => match mask {
                IpAddr::V4(mask) => address.is_loopback() && 8 <= mask.to_bits().leading_ones(),
                IpAddr::V6(mask) => address.is_loopback() && *mask == Ipv6Addr::from_bits(u128::MAX),
            },
            Self::All | Self::SameNet => false,
        }
    }

    /// Whether each of `others` is among them; `false` also where that is not certain.
    pub fn cover(&self, others: &Self) -> bool {
        match (self, others) {
            (Self::All, Self::Socket) => false,
            (Self::All, _) => true,
            (Self::Network { address, mask }, Self::Network { address: other, mask: narrower }) => {
                let [address, mask, other, narrower] = [*address, *mask, *other, *narrower].map(bits);
                self.is_of_family_of(others) && mask & narrower == mask && address & mask == other & mask
            }
            (one, other) => one == other,
        }
    }

    fn is_of_family_of(&self, other: &Self) -> bool {
        matches!(other, Self::Network { address, .. } if self.is_of_family(*address))
    }
}

fn bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        IpAddr::V6(address) => address.to_bits(),
    }
}

/// The mask of so many bits.
///
/// Source: src/common/ip.c and src/backend/libpq/ifaddr.c, `pg_sockaddr_cidr_mask`.
fn mask(address: IpAddr, length: &str) -> Option<IpAddr> {
    let digits = length.trim_start();
    let digits = digits.strip_prefix('+').unwrap_or(digits);
    let bits = digits.bytes().all(|digit| digit.is_ascii_digit()).then(|| digits.parse::<u32>().ok())??;
    match address {
        IpAddr::V4(_) if bits <= 32 => Some(Ipv4Addr::from_bits(u32::MAX.checked_shl(32 - bits).unwrap_or(0)).into()),
        IpAddr::V6(_) if bits <= 128 => {
            Some(Ipv6Addr::from_bits(u128::MAX.checked_shl(128 - bits).unwrap_or(0)).into())
        }
        _ => None,
    }
}

/// An address as `getaddrinfo` reads it without asking for names: `10.1` is 10.0.0.1.
fn numeric(text: &str) -> Option<IpAddr> {
    if text.contains(':') {
        let (text, zone) = text.split_once('%').unwrap_or((text, "0"));
        return text.parse().ok().filter(|address| is_valid_zone(*address, zone)).map(IpAddr::V6);
    }
    let parts: Option<Vec<u32>> = text.split('.').map(number).collect();
    let parts = parts.filter(|parts| parts.len() <= 4)?;
    let (last, first) = parts.split_last()?;
    let is_in_range = first.iter().all(|part| *part <= 0xff) && u64::from(*last) < 1 << (8 * (4 - first.len()));
    let bits = first.iter().enumerate().fold(*last, |bits, (index, part)| bits | part << (24 - 8 * index));
    is_in_range.then(|| Ipv4Addr::from_bits(bits).into())
}

/// Any IPv6 address can have a number as its zone. Only a link-local or interface-local one can have the name of an interface.
fn is_valid_zone(address: Ipv6Addr, zone: &str) -> bool {
    let is_local = address.is_unicast_link_local() || matches!(address.segments()[0] & 0xff0f, 0xff01 | 0xff02);
    if is_local { !zone.is_empty() } else { !zone.starts_with('+') && zone.parse::<u32>().is_ok() }
}

/// A part of an address in C's notation: `0x0a`, `012`, `10`.
fn number(text: &str) -> Option<u32> {
    let (digits, radix) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(digits) => (digits, 16),
        None if text.starts_with('0') && 1 < text.len() => (&text[1..], 8),
        None => (text, 10),
    };
    let is_number = digits.chars().all(|digit| digit.is_digit(radix));
    is_number.then(|| u32::from_str_radix(digits, radix).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_as_getaddrinfo_reads_them() {
        let check = |text: &str, expected: Option<&str>| {
            assert_eq!(numeric(text).map(|address| address.to_string()).as_deref(), expected, "{text}");
        };
        check("10.0.0.1", Some("10.0.0.1"));
        check("10.1", Some("10.0.0.1"));
        check("012.0x10.1", Some("10.16.0.1"));
        check("167772161", Some("10.0.0.1"));
        check("fe80::1%eth0", Some("fe80::1"));
        check("ff02::1%eth0", Some("ff02::1"));
        check("::1%1", Some("::1"));
        for text in ["::1%", "::1%+1", "::1%4294967296", "2001:db8::1%eth0", "ff05::1%eth0", "fe80::1%"] {
            check(text, None);
        }
        for text in ["10.0.0.300", "10.0.0.1.2", "db1", "", "10.0.0.", "0x", "256.1"] {
            check(text, None);
        }
    }

    #[test]
    fn bits_outside_of_the_mask_do_not_count() {
        let network = |text: &str, mask: &str| Addresses::Network {
            address: text.parse().expect("an address"),
            mask: mask.parse().expect("a mask"),
        };
        let everywhere = network("10.0.0.1", "0.0.0.0");
        assert_eq!(everywhere.contain(Ipv4Addr::LOCALHOST.into()), Some(true));
        assert_eq!(everywhere.contain(Ipv6Addr::LOCALHOST.into()), Some(false));
        assert!(everywhere.are_everywhere() && everywhere.cover(&network("10.0.0.0", "255.0.0.0")));
        assert!(!network("10.0.0.0", "255.0.0.0").cover(&everywhere));
    }
}
