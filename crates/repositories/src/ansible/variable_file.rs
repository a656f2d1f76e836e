//! A YAML or JSON file as Ansible's loader reads it.
//!
//! Source: `from_yaml` in ansible/parsing/utils/yaml.py, ansible-core 2.19.

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{json, yaml};

/// How every text that Ansible Vault encrypted begins.
const VAULT_HEADER: &str = "$ANSIBLE_VAULT";

/// Parses a file of variables, tasks or plays. Spans are byte offsets in `text`.
///
/// A `!vault` value becomes a string that starts with `$ANSIBLE_VAULT`, and an `!unsafe` value an ordinary string.
/// Returns `None` if the whole file is encrypted, or if Ansible cannot load it.
pub(crate) fn parse(text: &str) -> Option<Node> {
    if is_encrypted(text) {
        return None;
    }
    // Ansible tries JSON first, which allows tabs where YAML does not.
    if text.trim_start().starts_with(['{', '['])
        && let Ok(document) = json::parse(SourceId(0), text)
    {
        return Some(document);
    }
    let prefix_of = |tag: &str| match tag {
        "!vault" | "!vault-encrypted" => Some(VAULT_HEADER),
        "!unsafe" => Some(""),
        _ => None,
    };
    let load = |text: &str| yaml::parse_with_string_tags(SourceId(0), text, prefix_of).ok();
    load(text).or_else(|| load(&with_inner_tabs_as_spaces(text)))
}

/// Whether Ansible Vault has encrypted the whole file.
pub(super) fn is_encrypted(text: &str) -> bool {
    text.trim_start().starts_with(VAULT_HEADER)
}

/// Ansible reads with libyaml, which accepts a tab between the parts of a line. Our parser follows PyYAML, which does not.
fn with_inner_tabs_as_spaces(text: &str) -> String {
    let lines = text.split_inclusive('\n').map(|line| {
        let (indentation, rest) = line.split_at(line.len() - line.trim_start_matches([' ', '\t']).len());
        indentation.to_owned() + &rest.replace('\t', " ")
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_tags_of_ansible() {
        let text =
            "a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\nb: !vault fill-in\nc: !unsafe 12\nd: !unsafe [x]\n";
        let document = parse(text).expect("valid");
        let string = |key| document.get(key).and_then(Node::as_str).expect("a string");
        assert!(string("a").starts_with("$ANSIBLE_VAULT;1.1") && string("b").starts_with(VAULT_HEADER));
        assert_eq!(string("c"), "12");
        let list = document.get("d").expect("a list").span;
        assert_eq!(&text[list.start..list.end], "[x]");
    }

    #[test]
    fn a_tab_can_separate_but_not_indent() {
        let document = parse("a: one\t# first\nb:\ttwo\t\n").expect("libyaml accepts it");
        assert_eq!(["a", "b"].map(|key| document.get(key).and_then(Node::as_str)), [Some("one"), Some("two")]);
        assert!(parse("a:\n\tb: 1\n").is_none());
    }

    #[test]
    fn an_encrypted_file_has_no_variables() {
        assert!(parse("$ANSIBLE_VAULT;1.1;AES256\n3132\n").is_none());
        assert!(parse("{\n\t\"a\": 1\n}").is_some());
    }
}
