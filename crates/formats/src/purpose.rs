//! What the path of a file says about its purpose: an example to copy, a demo to try, or neither.

/// Whether a file is there to be copied and adapted. So are the defaults of a role, which its users override.
pub fn is_example(path: &str) -> bool {
    let is_default = own_part(path).split('/').rev().skip(1).take(2).any(|folder| folder == "defaults");
    is_default || is_named_as_example(path)
}

/// Whether the path of a file calls it an example. Unlike a default, such a file is not deployed as it is.
pub fn is_named_as_example(path: &str) -> bool {
    has_word(path, &["doc", "docs", "example", "examples", "sample", "samples"])
}

/// Whether a file is run as it is, for a trial.
pub fn is_demo(path: &str) -> bool {
    has_word(path, &["demo", "demos", "lab", "labs", "playground", "quickstart", "sandbox", "tutorial", "tutorials"])
}

/// Whether a file is named as one of Docker Compose.
pub fn is_compose(path: &str) -> bool {
    has_word(path, &["compose"])
}

/// Whether a file is named as what a test compares its result with. Elsewhere, a golden image is deployed.
pub fn is_expected_output(path: &str) -> bool {
    has_word(path, &["expected"]) || is_of_tests(path) && has_word(path, &["golden"])
}

/// Whether a file may belong to tests. It may also be that of an environment named `test`.
pub fn is_of_tests(path: &str) -> bool {
    has_word(path, &["e2e", "spec", "test", "testing", "tests"])
}

fn has_word(path: &str, words: &[&str]) -> bool {
    own_part(path).split(['/', '.', '-', '_']).any(|word| words.iter().any(|known| known.eq_ignore_ascii_case(word)))
}

/// The folders above the one that is checked say nothing about a file, and only a relative path leaves them out.
fn own_part(path: &str) -> &str {
    let is_relative = !path.starts_with('/') && !path.starts_with("..");
    if is_relative { path } else { path.rsplit('/').next().unwrap_or(path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_are_known_by_their_path() {
        for path in
            ["examples/a/patroni.yml", "./patroni.sample.yml", "roles/db/defaults/main.yml", "/etc/patroni.yml.example"]
        {
            assert!(is_example(path), "{path}");
        }
        for path in ["patroni.yml", "/srv/example/patroni.yml", "demo/patroni.yml", "dockerfiles/patroni.yml"] {
            assert!(!is_example(path), "{path}");
        }
    }
}
