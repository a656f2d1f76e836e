//! What stands behind the method of a line.

use crate::postgresql::hba::connection::Connection;
use crate::postgresql::hba::fault::{Fault, Refusal};
use crate::postgresql::hba::method::Method;
use crate::syntax::hba::Field;

/// An option, the methods that have it (none: all of them), and the first major with it.
type Known = (&'static str, &'static [Method], u8);

const MAPPING: &[Method] = &[Method::Ident, Method::Peer, Method::Gss, Method::Sspi, Method::Cert, Method::Oauth];
const REALMS: &[Method] = &[Method::Gss, Method::Sspi];

const OPTIONS: [Known; 29] = [
    ("clientcert", &[], 10),
    ("clientname", &[], 14),
    ("compat_realm", &[Method::Sspi], 10),
    ("delegate_ident_mapping", &[Method::Oauth], 18),
    ("include_realm", REALMS, 10),
    ("issuer", &[Method::Oauth], 18),
    ("krb_realm", REALMS, 10),
    ("ldapbasedn", &[Method::Ldap], 10),
    ("ldapbinddn", &[Method::Ldap], 10),
    ("ldapbindpasswd", &[Method::Ldap], 10),
    ("ldapport", &[Method::Ldap], 10),
    ("ldapprefix", &[Method::Ldap], 10),
    ("ldapscheme", &[Method::Ldap], 11),
    ("ldapsearchattribute", &[Method::Ldap], 10),
    ("ldapsearchfilter", &[Method::Ldap], 11),
    ("ldapserver", &[Method::Ldap], 10),
    ("ldapsuffix", &[Method::Ldap], 10),
    ("ldaptls", &[Method::Ldap], 10),
    ("ldapurl", &[Method::Ldap], 10),
    ("map", MAPPING, 10),
    ("pam_use_hostname", &[Method::Pam], 10),
    ("pamservice", &[Method::Pam], 10),
    ("radiusidentifiers", &[Method::Radius], 10),
    ("radiusports", &[Method::Radius], 10),
    ("radiussecrets", &[Method::Radius], 10),
    ("radiusservers", &[Method::Radius], 10),
    ("scope", &[Method::Oauth], 18),
    ("upn_username", &[Method::Sspi], 10),
    ("validator", &[Method::Oauth], 18),
];

/// The options of a line. Values are not kept, because some are secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The names, each with the number of items in its value.
    set: Vec<(&'static str, usize)>,
}

impl Options {
    /// The names of all options of a major.
    pub fn names(major: u8) -> impl Iterator<Item = &'static str> {
        OPTIONS.iter().filter(move |(_, _, since)| *since <= major).map(|(name, _, _)| *name)
    }

    /// The first major with an option of this name.
    pub(super) fn introduced(name: &str) -> Option<u8> {
        OPTIONS.iter().find(|(known, ..)| *known == name).map(|(.., since)| *since)
    }

    /// Whether an option is set.
    pub fn has(&self, name: &str) -> bool {
        self.items(name).is_some()
    }

    fn items(&self, name: &str) -> Option<usize> {
        self.set.iter().rev().find(|(known, _)| *known == name).map(|(_, count)| *count)
    }

    /// Reads what follows the method.
    pub(super) fn read(fields: &[Field], connection: Connection, method: Method, major: u8) -> Result<Self, Refusal> {
        let mut options = Self::default();
        for value in fields.iter().flat_map(|field| &field.values) {
            let refusal = |fault| Refusal::new(fault, value.place.clone());
            let (name, text) = value.text.split_once('=').ok_or_else(|| refusal(Fault::NoOption))?;
            let known = OPTIONS.iter().find(|(known, _, since)| *known == name && *since <= major);
            let (name, methods, _) = known.ok_or_else(|| refusal(Fault::Option))?;
            if !methods.is_empty() && !methods.contains(&method) {
                return Err(refusal(Fault::OptionOfOthers(name, methods)));
            }
            if name.starts_with("client") && connection != Connection::HostSsl {
                return Err(refusal(Fault::OptionWithTls(name)));
            }
            if !takes(name, text, method, major) {
                return Err(refusal(Fault::OptionValue(name)));
            }
            if *name == "ldapurl" {
                options.set.extend(parts_of_url(text, major).into_iter().flatten().map(|part| (part, 1)));
            }
            options.set.push((name, items(text).unwrap_or(0)));
        }
        Ok(options)
    }

    /// Whether the method has all that it requires.
    pub(super) fn check(&self, method: Method, major: u8) -> Result<(), Fault> {
        match method {
            Method::Ldap => self.check_ldap(major),
            Method::Radius => self.check_radius(),
            Method::Oauth => match ["scope", "issuer"].into_iter().find(|name| !self.has(name)) {
                Some(missing) => Err(Fault::OptionMissing(missing)),
                None if self.has("map") && self.has("delegate_ident_mapping") => {
                    Err(Fault::OptionsExclude("map", "delegate_ident_mapping"))
                }
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn check_ldap(&self, major: u8) -> Result<(), Fault> {
        const SEARCHING: [&str; 5] =
            ["ldapbasedn", "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute", "ldapsearchfilter"];
        // Later ones find the server by DNS.
        if major < 12 && !self.has("ldapserver") {
            return Err(Fault::OptionMissing("ldapserver"));
        }
        let binds = ["ldapprefix", "ldapsuffix"].into_iter().find(|name| self.has(name));
        match (binds, SEARCHING.into_iter().find(|name| self.has(name))) {
            (Some(binds), Some(searches)) => Err(Fault::OptionsExclude(binds, searches)),
            (None, _) if !self.has("ldapbasedn") => Err(Fault::OptionMissing("ldapbasedn, ldapprefix or ldapsuffix")),
            _ if self.has("ldapsearchattribute") && self.has("ldapsearchfilter") => {
                Err(Fault::OptionsExclude("ldapsearchattribute", "ldapsearchfilter"))
            }
            _ => Ok(()),
        }
    }

    /// Of ports, secrets and names there is one, or one for each server.
    fn check_radius(&self) -> Result<(), Fault> {
        let items = |name: &'static str| self.items(name).filter(|count| 0 < *count);
        let servers = items("radiusservers").ok_or(Fault::OptionMissing("radiusservers"))?;
        items("radiussecrets").ok_or(Fault::OptionMissing("radiussecrets"))?;
        let lists = ["radiussecrets", "radiusports", "radiusidentifiers"];
        match lists.into_iter().find(|name| items(name).is_some_and(|count| count != 1 && count != servers)) {
            Some(uneven) => Err(Fault::OptionValue(uneven)),
            None => Ok(()),
        }
    }
}

/// Whether an option takes a value; of most any.
fn takes(name: &str, value: &str, method: Method, major: u8) -> bool {
    let is_number = |text: &str| {
        let digits = text.trim_start().trim_start_matches(['+', '-']);
        digits.starts_with(|digit: char| digit.is_ascii_digit()) && !digits.trim_start_matches('0').is_empty()
    };
    match name {
        "clientcert" => match (major, value) {
            (14.., "verify-ca") => method != Method::Cert,
            (12.., "verify-full") | (12..=13, "1" | "verify-ca") => true,
            (12..=13, "0" | "no-verify") => method != Method::Cert,
            (..=11, value) => value == "1" || method != Method::Cert,
            _ => false,
        },
        "clientname" => matches!(value, "CN" | "DN"),
        "ldapport" => is_number(value),
        "ldapurl" => parts_of_url(value, major).is_some(),
        "radiusports" => {
            items(value).is_some() && value.split(',').all(|port| is_number(port.trim_matches([' ', '"'])))
        }
        name if name.starts_with("radius") => items(value).is_some(),
        _ => true,
    }
}

/// The options that the parts of an LDAP URL set; `None`: PostgreSQL cannot use it.
fn parts_of_url(url: &str, major: u8) -> Option<Vec<&'static str>> {
    const SCOPES: [&str; 8] = ["", "base", "one", "onelevel", "sub", "subtree", "subordinate", "children"];
    let (scheme, rest) = url.split_once("://")?;
    let is_tls = scheme.eq_ignore_ascii_case("ldaps") && 11 <= major;
    if !is_tls && !scheme.eq_ignore_ascii_case("ldap") {
        return None;
    }
    let (server, path) = rest.split_once('/').map_or((rest, None), |(server, path)| (server, Some(path)));
    let port = server.rsplit_once(':').map_or("", |(_, port)| port);
    let parts: Vec<&str> = path.unwrap_or_default().split('?').collect();
    let part = |index: usize| parts.get(index).copied().unwrap_or_default();
    let is_valid = parts.len() <= 5 && SCOPES.contains(&part(2)) && port.bytes().all(|digit| digit.is_ascii_digit());
    // The first release with filters in URLs is 11.
    if !is_valid || major < 11 && !part(3).is_empty() {
        return None;
    }
    let set = [
        ("ldapserver", !server.is_empty()),
        ("ldapbasedn", path.is_some()),
        ("ldapsearchattribute", !part(1).is_empty()),
        ("ldapsearchfilter", !part(3).is_empty()),
    ];
    Some(set.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name).collect())
}

/// The number of items of a list, which may stand in quotes; `None`: it is none.
///
/// Source: src/backend/utils/adt/varlena.c, `SplitGUCList`.
fn items(list: &str) -> Option<usize> {
    let is_blank = |character: char| character.is_ascii_whitespace();
    let mut rest = list.trim_start_matches(is_blank);
    if rest.is_empty() {
        return Some(0);
    }
    let mut count = 0;
    loop {
        let length = match rest.strip_prefix('"') {
            Some(quoted) => closing_quote(quoted)? + 2,
            None => rest.find([',', ' ', '\t', '\n', '\r']).unwrap_or(rest.len()),
        };
        if length == 0 {
            return None;
        }
        count += 1;
        rest = rest[length..].trim_start_matches(is_blank);
        match rest.strip_prefix(',') {
            Some(next) => rest = next.trim_start_matches(is_blank),
            None => return rest.is_empty().then_some(count),
        }
    }
}

/// The place of the quote that closes a text; two are one within it.
fn closing_quote(text: &str) -> Option<usize> {
    let mut quotes = text.match_indices('"').map(|(place, _)| place).peekable();
    while let Some(place) = quotes.next() {
        if quotes.next_if_eq(&(place + 1)).is_none() {
            return Some(place);
        }
    }
    None
}
