//! Recognises the scripts that earlier releases wrote, which have no checksum.

const NO_REPORT: &str = "NO REPORT: the last run of patrolint failed, and printed the reason";

/// Whether it is what early releases wrote instead of a script if they had no verdict. It only prints that, and exits.
pub fn is_early_stub(text: &str) -> bool {
    let commands = Vec::from_iter(text.lines().filter(|line| !line.starts_with('#')).take(3));
    let [print, "exit 1" | "exit 2"] = commands[..] else { return false };
    let message = print.strip_prefix(r"printf '%s\n' '").unwrap_or_default();
    text.starts_with("#!/bin/sh\n") && (message.starts_with(NO_REPORT) || message.starts_with("UNDETERMINED: "))
}
