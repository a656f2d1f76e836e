//! The command with which a standby or a logical consumer begins to stream through a slot.

const START: &str = "START_REPLICATION SLOT ";

/// `START_REPLICATION SLOT "pg2" 0/1100000 TIMELINE 5`
///
/// Source: src/backend/replication/libpqwalreceiver/libpqwalreceiver.c, `libpqrcv_startstreaming`, 10 to 18.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StreamStart<'t> {
    /// The replication slot.
    pub slot: &'t str,
    /// The WAL position at which the stream begins.
    pub lsn: &'t str,
    /// The timeline that the standby asks for.
    pub timeline: &'t str,
}

impl<'t> StreamStart<'t> {
    /// Reads a `START_REPLICATION` statement. `None` if it is another one.
    pub fn read(statement: &'t str) -> Option<Self> {
        let (slot, rest) = statement.strip_prefix(START)?.strip_prefix('"')?.split_once("\" ")?;
        let (lsn, timeline) = rest.trim_end().split_once(" TIMELINE ")?;
        let is_valid = is_slot_name(slot)
            && lsn.bytes().all(|it| it.is_ascii_hexdigit() || it == b'/')
            && timeline.parse::<u32>().is_ok();
        is_valid.then_some(Self { slot, lsn, timeline })
    }
}

/// The first words of the command, if it starts logical decoding. The options that follow them are the client's text.
pub fn logical_start(statement: &str) -> Option<&str> {
    const LOGICAL: &str = " LOGICAL";
    let (slot, _) = statement.strip_prefix(START)?.split_once(LOGICAL)?;
    is_slot_name(slot.trim_matches('"')).then(|| &statement[..START.len() + slot.len() + LOGICAL.len()])
}

fn is_slot_name(name: &str) -> bool {
    name.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == b'_')
}
