//! Whether somebody has piped data into this process.

use std::io::{self, IsTerminal};
use std::time::Duration;

use crate::client::clock::Stopwatch;

const INTERVAL: Duration = Duration::from_millis(10);

/// Whether standard input is a file with content, or a pipe that gets data within this time. Nothing is read from it.
pub fn has_data(patience: Duration) -> bool {
    let (input, watch) = (io::stdin(), Stopwatch::start());
    if input.is_terminal() {
        return false;
    }
    loop {
        match rustix::io::ioctl_fionread(&input) {
            Ok(0) if u128::from(watch.milliseconds()) < patience.as_millis() => std::thread::sleep(INTERVAL),
            Ok(bytes) => return 0 < bytes,
            // It is a device such as /dev/null.
            Err(_) => return false,
        }
    }
}
