//! The command with which a standby begins to stream through a slot.

/// `START_REPLICATION SLOT "pg2" 0/1100000 TIMELINE 5`
///
/// Source: src/backend/replication/libpqwalreceiver/libpqwalreceiver.c, `libpqrcv_startstreaming`, 10 to 18.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct StreamStart<'t> {
    pub slot: &'t str,
    pub lsn: &'t str,
    pub timeline: &'t str,
}

impl<'t> StreamStart<'t> {
    pub(crate) fn read(statement: &'t str) -> Option<Self> {
        let (slot, rest) = statement.strip_prefix("START_REPLICATION SLOT \"")?.split_once("\" ")?;
        let (lsn, timeline) = rest.trim_end().split_once(" TIMELINE ")?;
        let is_valid = slot.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == b'_')
            && lsn.bytes().all(|it| it.is_ascii_hexdigit() || it == b'/')
            && timeline.parse::<u32>().is_ok();
        is_valid.then_some(Self { slot, lsn, timeline })
    }
}
