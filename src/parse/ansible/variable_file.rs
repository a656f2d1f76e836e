//! A YAML or JSON file as Ansible's loader reads it.
//!
//! Source: `from_yaml` in ansible/parsing/utils/yaml.py, ansible-core 2.19.

use crate::input::source_map::SourceId;
use crate::parse::tree::Node;
use crate::parse::{json, yaml};

/// How every text that Ansible Vault encrypted begins.
const VAULT_HEADER: &str = "$ANSIBLE_VAULT";

/// Parses a file of variables, tasks or plays. Spans are byte offsets in `text`.
///
/// A `!vault` value becomes a string that starts with `$ANSIBLE_VAULT`, and an `!unsafe` value an ordinary string.
/// Returns `None` if the whole file is encrypted, or if Ansible cannot load it.
pub(super) fn parse(text: &str) -> Option<Node> {
    let start = text.trim_start_matches('\u{feff}').trim_start();
    if start.starts_with(VAULT_HEADER) {
        return None;
    }
    // Ansible tries JSON first, which allows tabs where YAML does not.
    if start.starts_with(['{', '['])
        && let Ok(document) = json::parse(SourceId(0), text)
    {
        return Some(document);
    }
    let prefix_of = |tag: &str| match tag {
        "!vault" | "!vault-encrypted" => Some(VAULT_HEADER),
        "!unsafe" => Some(""),
        _ => None,
    };
    yaml::parse_with_string_tags(SourceId(0), text, prefix_of).ok()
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
    fn an_encrypted_file_has_no_variables() {
        assert!(parse("$ANSIBLE_VAULT;1.1;AES256\n3132\n").is_none());
        assert!(parse("{\n\t\"a\": 1\n}").is_some());
    }
}
