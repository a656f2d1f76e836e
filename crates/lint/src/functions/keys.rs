//! The keys of configurations, looked up in the schema.

use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::config::spot::Spot;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::version::PatroniVersion;

use crate::facts::{Subject, bootstrap};

/// The key beside the one at `path` that Patroni uses in its place; `root` is the configuration that holds both.
pub(crate) fn replaced_by(
    root: &Node,
    document: Document,
    path: &[&str],
    version: PatroniVersion,
) -> Option<&'static str> {
    schema::replacing(document, path).find(|by| {
        let by: Vec<&str> = by.split('.').collect();
        let is_read = schema::find(document, &by).is_some_and(|key| key.is_in(version));
        is_read && root.at(&by).is_some_and(|node| python::truthy(&node.value))
    })
}

/// Looks at every key of a subject's configurations: of the file and its `bootstrap.dcs`, or of what is in the DCS.
///
/// Not looked at: what a merge key brought, as it stands elsewhere, and what lies below an unknown key.
pub(crate) fn visit<'a>(subject: &Subject<'a>, look: &mut dyn FnMut(&Spot<'a>)) {
    let spots = subject.spots.get_or_init(|| {
        let mut spots = Vec::new();
        collect(subject, &mut spots);
        spots
    });
    spots.iter().for_each(look);
}

fn collect<'a>(subject: &Subject<'a>, found: &mut Vec<Spot<'a>>) {
    match (subject.configuration, subject.dynamic) {
        (Some(file), _) => {
            let Some(document) = &file.document else { return };
            found.extend(Spot::all(document, Document::Local, ""));
            if let Some(bootstrap) = bootstrap(file) {
                found.extend(Spot::all(bootstrap.node, Document::Dynamic, "bootstrap.dcs."));
            }
        }
        (None, Some(dynamic)) => {
            found.extend(Spot::all(dynamic.node, Document::Dynamic, ""));
        }
        (None, None) => {}
    }
}

/// A value that `patronictl edit-config` reads back unchanged from its command line, and that is no secret.
pub(crate) fn word(node: &Node) -> Option<String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-/".contains(&byte);
    match &node.value {
        Value::Bool(truth) => Some(truth.to_string()),
        Value::Int(_) | Value::Float(_) => Some(python::str(&node.value)),
        Value::String(text) if !text.is_masked() && !text.is_empty() && text.as_str().bytes().all(is_plain) => {
            Some(text.as_str().to_owned())
        }
        _ => None,
    }
}

/// The known name that is most alike, if one is alike at all: apart from case and separators, at most two letters differ.
pub(crate) fn nearest(key: &str, known: &[&'static str]) -> Option<&'static str> {
    let letters = |name: &str| name.replace(['_', '-'], "").to_ascii_lowercase();
    let key = letters(key);
    let candidates = known.iter().map(|name| (strsim::damerau_levenshtein(&key, &letters(name)), *name));
    candidates.filter(|(distance, name)| *distance <= 2 && 2 * distance < name.len()).min().map(|(_, name)| name)
}

/// The known name that a key abbreviates or rearranges, or that has the same meaning in another section. This is only a guess.
pub(crate) fn resembling(key: &str, known: &[&'static str]) -> Option<&'static str> {
    const MIN_LETTERS: usize = 3;
    const SYNONYMS: [[&str; 2]; 4] =
        [["cafile", "cacert"], ["certfile", "cert"], ["keyfile", "key"], ["scheme", "protocol"]];
    let words: Vec<&str> = key.split(['_', '-']).collect();
    let is_meant = |name: &&str| {
        let own: Vec<&str> = name.split('_').collect();
        let shortens = |(word, own): (&&str, &&str)| word == own || MIN_LETTERS <= word.len() && own.starts_with(word);
        let is_short = words.len() <= own.len() && words.iter().zip(&own).all(shortens);
        let is_rearranged = words.len() == own.len() && own.iter().all(|word| words.contains(word));
        let is_synonym = SYNONYMS.iter().any(|pair| pair.contains(name) && pair.contains(&words.concat().as_str()));
        is_short || is_rearranged || is_synonym
    };
    known.iter().copied().filter(is_meant).min_by_key(|name| name.len())
}

#[cfg(test)]
mod tests {
    use patrolint_model::config::home::{Home, home};

    use super::*;

    #[test]
    fn finds_the_nearest_name() {
        let known = schema::names_below(Document::Dynamic, &[]);
        let check = |key: &str, expected: Option<&str>| assert_eq!(nearest(key, &known), expected, "{key}");
        check("maximum_lag_on_failver", Some("maximum_lag_on_failover"));
        check("syncronous_mode", Some("synchronous_mode"));
        check("tl", Some("ttl"));
        check("t", None);
        check("tttl", Some("ttl"));
        check("anything", None);
        check("Fail-Safe-Mode", Some("failsafe_mode"));
        assert_eq!(resembling("sync_mode", &known), Some("synchronous_mode"));
        assert_eq!(resembling("synchronous_strict_mode", &known), Some("synchronous_mode_strict"));
        assert_eq!(resembling("ttl_seconds", &known), None);
    }

    #[test]
    fn knows_where_keys_belong() {
        let check = |document, section: &[&str], key: &str, expected: Option<Home>| {
            assert_eq!(home(document, section, key), expected, "{section:?} {key}");
        };
        check(Document::Local, &["postgresql"], "synchronous_mode", Some(Home::Dynamic));
        check(Document::Local, &[], "ttl", Some(Home::Dynamic));
        check(Document::Local, &[], "nofailover", Some(Home::Below("tags")));
        check(Document::Dynamic, &[], "parameters", Some(Home::Below("postgresql")));
        check(Document::Dynamic, &[], "tags", Some(Home::Below("the root of patroni.yml")));
        check(Document::Local, &["bootstrap"], "ttl", Some(Home::Below("bootstrap.dcs")));
        check(Document::Local, &["bootstrap"], "postgresql", Some(Home::Below("bootstrap.dcs")));
        check(Document::Local, &["postgresql"], "post_init", Some(Home::Below("bootstrap")));
        check(Document::Local, &["restapi"], "username", Some(Home::Below("restapi.authentication")));
        check(Document::Local, &["postgresql"], "shared_buffers", Some(Home::Parameters));
        check(Document::Dynamic, &["postgresql"], "max_connections", Some(Home::Parameters));
        let dynamic = Home::Below("postgresql.parameters of the dynamic configuration");
        check(Document::Local, &["postgresql"], "max_connections", Some(dynamic));
        check(Document::Local, &["postgresql"], "port", None);
        check(Document::Local, &[], "something", None);
    }
}
