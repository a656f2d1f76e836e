//! Sends this program to a member's host for one run, so that nothing has to be installed there.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

use object::elf::FileHeader64;
use object::read::elf::{FileHeader as _, ProgramHeader as _};
use object::{Endianness, pod};

use crate::client::ssh::shell_command;

/// The exit code of [`RECEIVER`] if it could not store the program.
pub(super) const NOT_STORED: i32 = 125;

/// Stores its standard input, and runs that with its arguments. The first one is the size.
///
/// The user that runs the file creates it, in a folder that only this user can enter. The file loses its name before it gets any
/// content, so nobody can replace it, and the kernel frees it however the run ends. A volume that is nearly full can be the
/// database's, too, so it is left alone.
const RECEIVER: &str = r#"size=$1; shift
export PATROLINT_SENT_AT="$(date +%s.%N)"
folder=$(mktemp -d) || exit 125
free=$(df -Pk "$folder" | awk 'END { print $4 }')
: >"$folder/patrolint" && chmod 700 "$folder/patrolint" && command exec 3<"$folder/patrolint" 4>"$folder/patrolint"
is_open=$?; rm -rf "$folder"
[ "$free" -gt $((size / 1024 * 4)) ] || { echo "${folder%/*} is nearly full" >&2; exit 125; }
[ "$is_open" = 0 ] && timeout 300 cat >&4 && [ "$(wc -c <&3)" -eq "$size" ] || exit 125
exec 4>&-
exec /proc/self/fd/3 "$@" </dev/null"#;

/// How long ago [`RECEIVER`] began, if it has started this program. The transfer counts towards the time limit of a visit.
pub fn transfer_time() -> Option<Duration> {
    let began = Duration::try_from_secs_f64(std::env::var("PATROLINT_SENT_AT").ok()?.parse().ok()?).ok()?;
    UNIX_EPOCH.checked_add(began)?.elapsed().ok()
}

/// This program without its symbols.
#[derive(Clone, Debug)]
pub struct SentBinary(pub(super) Arc<[u8]>);

impl SentBinary {
    /// Reads the program that runs.
    ///
    /// # Errors
    ///
    /// It cannot be read, or it is not a program for Linux.
    pub fn of_this_program() -> io::Result<Self> {
        let program = fs::read(std::env::current_exe()?)?;
        let stripped = stripped(program).ok_or_else(|| io::Error::other("it is not a 64-bit program for Linux"))?;
        Ok(Self(stripped.into()))
    }

    /// The words of the shell that stand in for `patrolint` in a remote command.
    pub(super) fn receiver(&self) -> String {
        format!("{} patrolint {}", shell_command(RECEIVER), self.0.len())
    }
}

/// The kernel loads only the segments of a program. The symbols and the table of sections lie behind them.
fn stripped(mut program: Vec<u8>) -> Option<Vec<u8>> {
    let header = FileHeader64::<Endianness>::parse(program.as_slice()).ok()?;
    let endian = header.endian().ok()?;
    let segments = header.program_headers(endian, program.as_slice()).ok()?;
    let end = segments.iter().map(|segment| segment.file_range(endian)).map(|(start, size)| start + size).max()?;
    program.truncate(end.try_into().ok()?);
    let (header, _) = pod::from_bytes_mut::<FileHeader64<Endianness>>(&mut program).ok()?;
    (header.e_shoff, header.e_shnum, header.e_shstrndx) = Default::default();
    Some(program)
}
