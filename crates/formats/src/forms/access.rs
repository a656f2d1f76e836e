//! `pg_hba.conf` and `pg_ident.conf` of a PostgreSQL server, also as templates.

use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;

use crate::forms::content::{AccessFile, Content};
use crate::forms::names::FileName;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};
use crate::template;

pub(super) const FORM: Form = Form {
    name: "a client authentication file of PostgreSQL",
    shape: Shape::Text,
    example: ("pg_hba.conf", "local all all peer\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let is_ident = is_ident(text.file, text.text).filter(|_| text.text.len() <= MAX_CONFIGURATION_BYTES)?;
    // Ansible's templates often have the name of the file that they make.
    let is_template = text.file.is_template() || ["{%", "<%"].iter().any(|mark| text.text.contains(mark));
    let (text, filled_in) = match is_template {
        true => {
            let plain = template::plain(text.text);
            (plain.text, Some(plain.filled_in))
        }
        false => (text.text.to_owned(), None),
    };
    Some(Ok(Content::Access(AccessFile { text, is_ident, filled_in })))
}

/// Whether a file maps users, by its name; `None`: it is neither of the two files. One that the user named may have any name
/// if it begins with a rule of `pg_hba.conf`.
pub(super) fn is_ident(file: FileName<'_>, text: &str) -> Option<bool> {
    let stem = if file.is_template() { file.name.rsplit_once('.')?.0 } else { file.name };
    match stem {
        "pg_hba.conf" => Some(false),
        "pg_ident.conf" => Some(true),
        _ => (file.is_named && begins_with_rule(text)).then_some(false),
    }
}

fn begins_with_rule(text: &str) -> bool {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let words: Vec<&str> = lines
        .next()
        .filter(|line| line.starts_with(['l', 'h']))
        .unwrap_or_default()
        .split_whitespace()
        .take(4)
        .collect();
    matches!(words.as_slice(), ["local" | "host" | "hostssl" | "hostnossl", _, _, _, ..])
}
