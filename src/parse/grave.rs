//! The messages by which PostgreSQL reports damaged data, a full disk or blocked commits, at whatever level.

use std::sync::LazyLock;

use regex::Regex;

static GRAVE: LazyLock<Regex> = LazyLock::new(|| {
    const MESSAGES: [&str; 8] = [
        "invalid page in block",
        "page verification failed",
        "incorrect resource manager data checksum",
        "could not (?:read|write) block",
        "could not (?:write to|extend|fsync) file",
        "canceling (?:the )?wait for synchronous replication",
        "database is not accepting commands",
        "database \"[^\"\\n]{1,63}\" must be vacuumed within",
    ];
    // PostgreSQL writes two blanks after the level.
    Regex::new(&format!("PANIC:  |:  (?:{})", MESSAGES.join("|")))
        .expect("the pattern is a constant that the tests compile")
});

/// The number of the first line of a text that has such a message.
pub fn first_line(text: &str) -> Option<usize> {
    GRAVE.find(text).map(|found| text[..found.start()].matches('\n').count() + 1)
}

/// Whether a message without its level is one of them.
pub fn is_message(message: &str) -> bool {
    const STARTS: [&str; 6] = ["invalid page", "page verif", "incorrect res", "could not ", "canceling ", "database "];
    STARTS.iter().any(|start| message.starts_with(start)) && GRAVE.is_match(&format!(":  {message}"))
}
