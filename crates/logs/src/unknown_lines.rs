//! What can be seen in a line that no catalogue knows: marks of a failure, and messages that a person quotes.

use std::sync::LazyLock;

use regex::Regex;

use patrolint_model::syntax::pattern::compiled;

/// What programs write about a failure in lines without a level.
const FAILURE_MARKS: [&str; 11] = [
    // A level in an unknown head.
    r#"\b(PANIC|FATAL|ERROR|CRITICAL|FEHLER|PANIK|ERREUR)(:|\]| \[)|"level": ?"(error|fatal|panic)"|level=(error|fatal|panic)| [EC] \| "#,
    r"^([Ee]rror|fatal): |^(FATAL|Fatal) |: fatal: |^WARNING[ :-](?u:.*)(only possible|not |fail)",
    // Python, and the libraries of clouds.
    r"Traceback \(most|\braise [A-Z]|\w: \w+(Error|Exception|Parameter|Denied): ",
    // The kernel.
    r"Out of memory|out of memory(:|$)|oom-kill|Killed process \d|I/O error|No space left|segfault|soft lockup",
    // Processes that end or do not start.
    r"terminated by signal|command failed|Failed with result|\bFAILED\b|finished with code=[1-9-]|core dumped|^Failure, exiting",
    r"exec format error|error while loading shared libraries|symbol lookup error|: version `[\w.]+' not found \(required by ",
    // Shells and tools, which begin with their own name.
    r"^[a-z/][\w./-]*: (line \d+: )?(cannot|could not|error|failed|unable)[ :]|: line \d+: +\d+ [A-Z]|: (command )?not found$",
    r"^[a-z/-][\w./-]*: (?u:.*): (No such file or directory|Permission denied|Operation not permitted|Connection refused)$",
    r"^(Failed|Unable) to [a-z](?u:.*)[:/]",
    // Docker Compose, when a container has ended.
    r"^[\w.-]+ exited with code \d",
    // Kubernetes and etcd.
    r"is forbidden: |ImagePullBackOff|CrashLoopBackOff|nodes are available: |etcdserver: | is unhealthy: ",
];

/// The signs around a quotation.
const QUOTES: [(&str, &str); 6] = [("**", "**"), ("`", "`"), ("\"", "\""), ("'", "'"), ("“", "”"), ("«", "»")];

/// Whether a line without a head shows a failure.
pub fn has_failure_mark(text: &str) -> bool {
    static MARKS: LazyLock<Regex> = LazyLock::new(|| compiled(&format!("(?-u:{})", FAILURE_MARKS.join("|"))));
    MARKS.is_match(text)
}

/// Whether a line that a program logged shows a failure. A person uses these words in any sentence.
pub fn has_failure_word(text: &str) -> bool {
    static WORDS: LazyLock<Regex> = LazyLock::new(|| {
        compiled(
            r"(?i-u)\b(\w*error|failed|failure|unsuccessful|cannot|could not|unable to|timed out|refused|denied|expired|broken)\b",
        )
    });
    WORDS.is_match(text)
}

/// The texts that a sentence may quote from a log, without their level.
pub(crate) fn quotations(sentence: &str) -> impl Iterator<Item = &str> {
    const MAX_QUOTATIONS: usize = 4;
    let inside = move |(open, close): (&'static str, &'static str)| {
        let is_opening = move |at: &usize| !sentence[..*at].ends_with(char::is_alphanumeric);
        let starts = sentence.match_indices(open).map(|(at, _)| at).filter(is_opening).take(MAX_QUOTATIONS);
        // A message has quotes of its own, so the longest quotation is tried first.
        starts.map(move |at| &sentence[at + open.len()..]).flat_map(move |rest| {
            [rest.rfind(close), rest.find(close)].into_iter().flatten().map(move |end| &rest[..end])
        })
    };
    QUOTES.into_iter().flat_map(inside).map(|text| {
        let level = text.split_once(": ").filter(|(level, _)| level.bytes().all(|byte| byte.is_ascii_uppercase()));
        level.map_or(text, |(_, message)| message).trim()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_tools_are_failures_and_sentences_are_not() {
        for text in [
            "sh: 1: wal-g: not found",
            "-bash: /bin/x: bad interpreter: No such file or directory",
            "Error: unhealthy cluster",
        ] {
            assert!(has_failure_mark(text), "{text}");
        }
        for text in ["The pod was out of memory again", "log_min_messages: error", "Unable to start it"] {
            assert!(!has_failure_mark(text), "{text}");
        }
    }

    #[test]
    fn an_apostrophe_opens_no_quotation() {
        let found: Vec<&str> = quotations("It doesn't start, and logs 'INFO: not healthy enough' all day").collect();
        assert_eq!(found.first(), Some(&"not healthy enough"));
    }
}
