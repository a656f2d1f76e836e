//! Runs another program for a limited time, and reads its output as a stream.

use std::collections::BTreeSet;
use std::io::{self, Cursor, ErrorKind, Read, Write as _};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// So much of the end of standard error is kept, in bytes.
const MAX_ERROR_BYTES: usize = 4 << 10;

/// The process ids of the programs that run. None is started or dropped while the guard is held.
pub fn running() -> MutexGuard<'static, BTreeSet<u32>> {
    static RUNNING: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A running program. Reading gives its standard output, and fails with [`ErrorKind::TimedOut`] when the time is over.
/// The program is killed when this is dropped.
#[derive(Debug)]
pub struct ChildProcess {
    child: Child,
    deadline: Instant,
    output: Receiver<Vec<u8>>,
    unread: Cursor<Vec<u8>>,
    errors: Receiver<Vec<u8>>,
}

/// How a program ended.
#[derive(Clone, Debug, Default)]
pub struct Termination {
    /// Its exit code; `None`: it was killed, or did not end in time.
    pub code: Option<i32>,
    /// The end of its standard error, which can contain secrets.
    pub errors: String,
}

impl ChildProcess {
    /// Starts a program without standard input.
    ///
    /// # Errors
    ///
    /// It is not installed, or the operating system refuses.
    pub fn start(command: &mut Command, limit: Duration) -> io::Result<Self> {
        Self::start_with_input(command, limit, None)
    }

    /// The same with these bytes on its standard input.
    ///
    /// # Errors
    ///
    /// Those of [`Self::start`].
    pub fn start_with_input(command: &mut Command, limit: Duration, input: Option<Arc<[u8]>>) -> io::Result<Self> {
        let mut running = running();
        command.stdin(if input.is_some() { Stdio::piped() } else { Stdio::null() });
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        running.insert(child.id());
        drop(running);
        let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (output_sender, output) = sync_channel(4);
        let (error_sender, errors) = sync_channel(1);
        let process = Self { child, deadline: Instant::now() + limit, output, unread: Cursor::default(), errors };
        // The threads are never joined, because a grandchild can keep the pipes open.
        if let Some((mut stdin, input)) = stdin.zip(input) {
            // A program that stops reading says why in its exit code.
            thread::Builder::new().spawn(move || stdin.write_all(&input))?;
        }
        thread::Builder::new()
            .spawn(move || read_chunks(stdout, |chunk| output_sender.send(chunk.to_vec()).is_ok()))?;
        thread::Builder::new().spawn(move || {
            let mut end = Vec::new();
            read_chunks(stderr, |chunk| {
                end.extend(chunk);
                end.drain(..end.len().saturating_sub(MAX_ERROR_BYTES));
                true
            });
            error_sender.send(end)
        })?;
        Ok(process)
    }

    /// Waits for the end of a program whose output has been read.
    pub fn finish(mut self) -> Termination {
        const POLL: Duration = Duration::from_millis(2);
        const GRACE: Duration = Duration::from_millis(200);
        let code = loop {
            match self.child.try_wait() {
                Ok(Some(status)) => break status.code(),
                Ok(None) if Instant::now() < self.deadline => thread::sleep(POLL),
                _ => return Termination::default(),
            }
        };
        let errors = self.errors.recv_timeout(GRACE).unwrap_or_default();
        Termination { code, errors: String::from_utf8_lossy(&errors).into_owned() }
    }
}

impl Read for ChildProcess {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.unread.read(buffer)?;
        if 0 < count || buffer.is_empty() {
            return Ok(count);
        }
        let left = self.deadline.checked_duration_since(Instant::now()).ok_or(ErrorKind::TimedOut)?;
        match self.output.recv_timeout(left) {
            Ok(chunk) => self.unread = Cursor::new(chunk),
            Err(RecvTimeoutError::Timeout) => return Err(ErrorKind::TimedOut.into()),
            Err(RecvTimeoutError::Disconnected) => return Ok(0),
        }
        self.unread.read(buffer)
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        // A program that sudo started cannot be killed, and waiting for it would have no limit.
        if self.child.kill().is_ok() {
            let _ = self.child.wait();
        }
        running().remove(&self.child.id());
    }
}

/// Passes on what a pipe delivers, until it ends or `take` returns false.
fn read_chunks(pipe: Option<impl Read>, mut take: impl FnMut(&[u8]) -> bool) {
    let Some(mut pipe) = pipe else { return };
    let mut buffer = vec![0; 64 << 10];
    loop {
        match pipe.read(&mut buffer) {
            Ok(count @ 1..) if take(&buffer[..count]) => {}
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            _ => return,
        }
    }
}
