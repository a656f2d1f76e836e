//! The reason that the operating system or a library gives for a failure. Every program passes it on in the same words.

use std::sync::LazyLock;

use regex::RegexSet;

/// Each reason by its name in cause pages. The first that matches counts.
const REASONS: [(&str, &str); 15] = [
    ("no_space", "No space left on device|Disk quota exceeded"),
    ("file_too_large", "File too large|File size limit exceeded"),
    ("read_only", "Read-only file system"),
    ("io_error", "Input/output error|Structure needs cleaning|Stale file handle"),
    ("no_memory", "Cannot allocate memory"),
    ("too_many_files", "Too many open files"),
    ("address_in_use", "Address already in use"),
    ("denied", "Permission denied|Operation not permitted"),
    // Python reports a signal as a negative status, and a shell adds 128.
    ("killed", r"(code|status)[ =:]+(-9|137)\b|by signal 9\b"),
    ("crashed", r"(code|status)[ =:]+(-(4|6|7|11)|13[2459])\b|by signal (4|6|7|11)\b"),
    ("no_program", r"(code|status)[ =:]+12[67]\b|: (command )?not found$"),
    ("no_file", "No such file or directory"),
    ("unknown_host", "Name or service not known|Temporary failure in name resolution|no such host"),
    ("tls", "certificate verify failed|certificate (has )?expired|(tlsv1[0-9]*|sslv3) alert|x509: "),
    ("option", "(unrecognized|invalid|unknown|illegal) (option|flag|arguments)"),
];

/// The name of the reason in a message.
pub(crate) fn reason_in(text: &str) -> Option<&'static str> {
    static PATTERNS: LazyLock<RegexSet> = LazyLock::new(|| {
        RegexSet::new(REASONS.map(|(_, pattern)| format!("(?-u:{pattern})")))
            .expect("the patterns are constants that the tests compile")
    });
    PATTERNS.matches(text).iter().next().map(|index| REASONS[index].0)
}
