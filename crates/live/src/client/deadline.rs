//! The moment by which a run has to have its answer, and the limits of single waits within it.

use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// No wait is shorter, so that a server that answers at once is still read at the last moment.
const SHORTEST_WAIT: Duration = Duration::from_millis(100);

/// When the waiting ends, whatever hangs. By default, each wait has only its own limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Deadline(Option<Instant>);

/// The limit of each of several waits, none of which goes past the deadline.
#[derive(Clone, Copy, Debug)]
pub struct TimeLimit {
    /// The longest single wait.
    pub each: Duration,
    /// The end of all waits.
    pub deadline: Deadline,
}

impl Deadline {
    /// The deadline that is this far from now.
    pub fn after(time: Duration) -> Self {
        Self(Instant::now().checked_add(time))
    }

    /// The deadline of a part of the work, which leaves this much time for the rest.
    #[must_use]
    pub fn earlier_by(self, time: Duration) -> Self {
        Self(self.0.map(|end| end.checked_sub(time).unwrap_or(end)))
    }

    /// The time until then, in whole tenths of a second, because messages show it. `None` if there is no deadline.
    pub fn time_left(self) -> Option<Duration> {
        let left = self.0?.saturating_duration_since(Instant::now());
        Some(Duration::from_millis((left.as_millis() / 100 * 100) as u64))
    }

    /// A limit, shortened if the deadline comes first.
    pub fn cap(self, limit: Duration) -> Duration {
        self.time_left().map_or(limit, |left| limit.min(left.max(SHORTEST_WAIT)))
    }

    /// Whether something that takes this long still fits.
    pub(crate) fn has_time_for(self, time: Duration) -> bool {
        self.time_left().is_none_or(|left| time < left)
    }

    /// The result of a request, unless the deadline comes first.
    pub async fn bound<T>(self, work: impl Future<Output = T>) -> Option<T> {
        match self.time_left() {
            Some(left) => tokio::time::timeout(left.max(SHORTEST_WAIT), work).await.ok(),
            None => Some(work.await),
        }
    }

    /// The same for work that can block in the kernel, as on a mount whose server is gone. Its thread is then left behind.
    pub fn bound_blocking<T: Send + 'static>(self, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        /// That of the main thread, for which the parsers' limits on nesting are chosen.
        const STACK_BYTES: usize = 8 << 20;
        let Some(left) = self.time_left() else { return Some(work()) };
        let (sender, receiver) = mpsc::channel();
        thread::Builder::new().stack_size(STACK_BYTES).spawn(move || sender.send(work()).ok()).ok()?;
        receiver.recv_timeout(left.max(SHORTEST_WAIT)).ok()
    }
}

impl TimeLimit {
    /// How long a wait that begins now may take.
    pub fn now(self) -> Duration {
        self.deadline.cap(self.each)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_deadline_shortens_a_limit() {
        let hour = Duration::from_secs(3600);
        assert_eq!(Deadline::default().cap(hour), hour);
        assert_eq!(Deadline::after(2 * hour).cap(hour), hour);
        assert_eq!(Deadline::after(Duration::ZERO).cap(hour), SHORTEST_WAIT);
    }

    #[test]
    fn work_that_never_ends_is_left_behind() {
        let (_sender, receiver) = mpsc::channel::<()>();
        assert_eq!(Deadline::after(Duration::ZERO).bound_blocking(move || receiver.recv()), None);
        assert_eq!(Deadline::after(Duration::from_secs(3600)).bound_blocking(|| 1), Some(1));
    }
}
