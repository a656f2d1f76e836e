//! The host patterns of plays: `db:&prod:!db[0]`.
//!
//! Source: ansible/inventory/manager.py, ansible-core 2.19.

use std::collections::HashSet;

use regex::{Regex, RegexBuilder};

use crate::ansible::inventory::Inventory;

/// The hosts that a pattern selects, each once.
pub(super) fn select<'a>(inventory: &'a Inventory, pattern: &str) -> Vec<&'a str> {
    let parts = if inventory.host_indexes.contains_key(pattern) { vec![pattern] } else { split(pattern) };
    // Intersections and exclusions apply last, wherever they are written.
    let (filters, unions): (Vec<_>, Vec<_>) = parts.into_iter().partition(|part| part.starts_with(['&', '!']));
    let mut hosts = if unions.is_empty() && !filters.is_empty() { inventory.hosts() } else { Vec::new() };
    for part in unions {
        match inventory.host_indexes.get_key_value(part) {
            Some((host, _)) => hosts.push(host),
            None => hosts.extend(matches(inventory, part)),
        }
        deduplicate(&mut hosts);
    }
    for part in filters {
        let matched: HashSet<_> = matches(inventory, &part[1..]).into_iter().collect();
        hosts.retain(|host| matched.contains(host) == part.starts_with('&'));
    }
    hosts
}

fn deduplicate(hosts: &mut Vec<&str>) {
    let mut seen = HashSet::new();
    hosts.retain(|host| seen.insert(*host));
}

/// Splits at commas or, if there are none, at colons and spaces outside of brackets.
fn split(pattern: &str) -> Vec<&str> {
    const MAX_PARTS: usize = 1000;
    let has_commas = pattern.contains(',');
    let mut is_in_brackets = false;
    let is_separator = |character: char| {
        is_in_brackets = character == '[' || (is_in_brackets && character != ']');
        if has_commas { character == ',' } else { !is_in_brackets && (character == ':' || character.is_whitespace()) }
    };
    pattern.split(is_separator).map(str::trim).filter(|part| !part.is_empty()).take(MAX_PARTS).collect()
}

/// The hosts of one name, wildcard or regular expression, with its subscript applied.
fn matches<'a>(inventory: &'a Inventory, part: &str) -> Vec<&'a str> {
    let Some((name, first, last)) = subscript(part) else { return enumerate(inventory, part) };
    let hosts = enumerate(inventory, name);
    let index = |index: isize| usize::try_from(index).ok().or_else(|| hosts.len().checked_add_signed(index));
    let (Some(first), Some(last)) = (index(first), index(last)) else { return Vec::new() };
    hosts.into_iter().take(last + 1).skip(first).collect()
}

/// Splits `name[1]`, `name[1:2]` or `name[1:]` into the name, the first index and the last one.
fn subscript(part: &str) -> Option<(&str, isize, isize)> {
    let (name, inner) = part.strip_suffix(']')?.rsplit_once('[')?;
    if name.is_empty() || name.starts_with('~') {
        return None;
    }
    if let Ok(index) = inner.parse() {
        return Some((name, index, index));
    }
    let (first, last) = inner.split_once([':', '-'])?;
    Some((name, first.parse().ok()?, if last.is_empty() { -1 } else { last.parse().ok()? }))
}

fn enumerate<'a>(inventory: &'a Inventory, name: &str) -> Vec<&'a str> {
    let is_expression = name.starts_with('~') || name.contains(['*', '?', '[']);
    let expression = if is_expression { compile(name) } else { None };
    let is_match = |candidate: &&str| expression.as_ref().map_or(*candidate == name, |regex| regex.is_match(candidate));
    let groups: Vec<_> = inventory.group_names().into_iter().filter(is_match).collect();
    let mut hosts: Vec<_> = groups.iter().flat_map(|group| inventory.members(group)).collect();
    if groups.is_empty() || is_expression || name.contains('.') {
        hosts.extend(inventory.hosts.iter().map(|host| host.name.as_str()).filter(is_match));
    }
    hosts
}

/// A regular expression must match at the start of a name, and a wildcard must match all of it.
fn compile(name: &str) -> Option<Regex> {
    let source = match name.strip_prefix('~') {
        Some(expression) => format!("^(?:{expression})"),
        None => {
            let escaped = name.replace('.', r"\.").replace('*', ".*").replace('?', ".").replace("[!", "[^");
            format!("^(?:{escaped})$")
        }
    };
    RegexBuilder::new(&source).size_limit(1 << 20).build().ok()
}
