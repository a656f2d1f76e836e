//! What may be wrong with a member at the end of the logs.

use patrolint_logs::timeline::LogEvent;

/// Something that may be wrong with a member. A member without a known name is `""`.
pub(super) struct Doubt<'h> {
    pub member: &'h str,
    /// When the logs last show it.
    pub time: Option<i64>,
    /// When it began, if healthy loops have been logged during it.
    pub began: Option<i64>,
    /// Patroni lists a member in a smart shutdown as running, so only a new session proves the end of that.
    pub needs_session: bool,
    pub reason: String,
}

impl<'h> Doubt<'h> {
    pub(super) fn new(member: &'h str, time: Option<i64>, reason: String) -> Self {
        Self { member, time, began: None, needs_session: false, reason }
    }

    pub(super) fn of_line(line: &'h LogEvent, reason: String) -> Self {
        Self::new(line.writer().unwrap_or_default(), line.last_micros(), reason)
    }

    pub(super) fn of_absent(member: &'h str, last: &LogEvent) -> Self {
        let (name, text) = (named(member), &last.text);
        let reason = format!("{name} logged \"{text}\", and no later line shows it in service; add its later log");
        Self::new(member, last.last_micros(), reason)
    }
}

pub(super) fn named(member: &str) -> &str {
    if member.is_empty() { "a member" } else { member }
}
