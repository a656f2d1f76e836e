//! Regular expressions that are written in the code.

use regex::Regex;

/// Compiles a constant pattern.
pub fn compiled(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is a constant that the tests compile")
}
