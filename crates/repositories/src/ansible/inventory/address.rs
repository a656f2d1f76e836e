//! Host names with ranges and ports: `db[01:03].example.com:2222`.
//!
//! Source: ansible/parsing/utils/addresses.py and `expand_hostname_range`, ansible-core 2.19.

use std::net::Ipv6Addr;

use crate::ansible::inventory::MAX_HOSTS;

/// No host name is longer, and the bound limits how many ranges one pattern has.
const MAX_PATTERN_BYTES: usize = 300;

/// The hosts that a pattern stands for, and their port. There are none if a range is malformed.
pub(super) fn expand(pattern: &str) -> (Vec<String>, Option<u32>) {
    let (host, port) = split_port(pattern);
    let is_usable = !host.is_empty() && host.len() <= MAX_PATTERN_BYTES;
    (if is_usable { expand_ranges(host).unwrap_or_default() } else { Vec::new() }, port)
}

/// Whether this is a host name, an IP address, or a placeholder for one such as `<node1_ip>`.
pub(super) fn is_host(name: &str) -> bool {
    let is_allowed = |character: char| character.is_alphanumeric() || "._-<>@".contains(character);
    (name.chars().all(is_allowed) && name.contains(char::is_alphanumeric) && !name.starts_with(['-', '.']))
        || name.parse::<Ipv6Addr>().is_ok()
}

fn split_port(pattern: &str) -> (&str, Option<u32>) {
    let Some((host, Ok(port))) = pattern.rsplit_once(':').map(|(host, port)| (host, port.parse())) else {
        return (pattern, None);
    };
    if let Some(inner) = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'))
        && (inner.parse::<Ipv6Addr>().is_ok() || range(inner).is_none())
    {
        return (inner, Some(port));
    }
    // A colon outside of a range belongs to an IPv6 address, whose last part is no port.
    let mut outside = host.split('[').map(|part| part.split_once(']').map_or(part, |(_, after)| after));
    if outside.any(|part| part.contains(':')) { (pattern, None) } else { (host, Some(port)) }
}

fn expand_ranges(pattern: &str) -> Option<Vec<String>> {
    let Some((head, rest)) = pattern.split_once('[') else { return Some(vec![pattern.to_owned()]) };
    let (bounds, tail) = rest.split_once(']')?;
    let (items, tails) = (range(bounds)?, expand_ranges(tail)?);
    let names = items.iter().flat_map(|item| tails.iter().map(move |tail| format!("{head}{item}{tail}")));
    Some(names.take(MAX_HOSTS + 1).collect())
}

/// The items of `begin:end` or `begin:end:step`, both ends included.
fn range(bounds: &str) -> Option<Vec<String>> {
    const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    let mut parts = bounds.splitn(3, ':');
    let (begin, end) = (parts.next()?, parts.next().filter(|end| !end.is_empty())?);
    let begin = if begin.is_empty() { "0" } else { begin };
    let step = parts.next().map_or(Some(1), |step| step.parse::<usize>().ok().filter(|step| 0 < *step))?;
    if let (Some(first), Some(last)) = (LETTERS.find(begin), LETTERS.find(end)) {
        return Some(LETTERS.get(first..=last)?.chars().step_by(step).map(String::from).collect());
    }
    let width = if begin.starts_with('0') { begin.len() } else { 1 };
    if 1 < width && width != end.len() {
        return None;
    }
    let numbers = begin.parse::<u64>().ok()?..=end.parse().ok()?;
    Some(numbers.step_by(step).take(MAX_HOSTS + 1).map(|number| format!("{number:0width$}")).collect())
}
