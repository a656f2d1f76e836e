//! Shows on a terminal what a live run is waiting for. It prints nothing elsewhere.

use std::io::{self, IsTerminal as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use patrolint_answer::document::terminal::printable;
use patrolint_answer::phrase::listed;
use patrolint_live::capture::waiting::Waits;
use patrolint_live::client::deadline::Deadline;

const TICK: Duration = Duration::from_millis(200);

/// Does some work, and meanwhile shows its waits on one line. The line is gone afterwards, and at the deadline.
pub(super) fn during<T>(waits: &Waits, deadline: Deadline, work: impl FnOnce() -> T) -> T {
    if !io::stderr().is_terminal() {
        return work();
    }
    let (is_working, end) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            let style = ProgressStyle::with_template("{elapsed:>3} {wide_msg}").expect("the template is sound");
            let line = ProgressBar::new_spinner().with_style(style);
            while end.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout)
                && deadline.time_left() != Some(Duration::ZERO)
            {
                if let subjects @ [_, ..] = waits.subjects().as_slice() {
                    line.set_message(printable(&format!("waiting for {}", listed(subjects))).into_owned());
                }
            }
            line.finish_and_clear();
        });
        let result = work();
        drop(is_working);
        result
    })
}
