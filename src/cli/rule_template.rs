//! The page that `rules new` writes.

/// A page that works as it stands.
pub(super) fn rule_template(code: &str, slug: &str) -> String {
    include_str!("rules/new.md").replace("CODE", code).replace("SLUG", slug)
}

/// Whether a text is a page of `rules new` as it was written. The page has no mark, because it is meant to become the user's.
pub(super) fn is_unedited_page(text: &str) -> bool {
    let field = |index: usize, name: &str| text.lines().nth(index)?.strip_prefix(name);
    field(1, "code: ").zip(field(2, "slug: ")).is_some_and(|(code, slug)| text == rule_template(code, slug))
}
