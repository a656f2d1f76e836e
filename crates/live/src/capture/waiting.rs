//! What a run is waiting for, so that a terminal can show it.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The requests that have not been answered yet, the oldest first.
#[derive(Debug, Default)]
pub struct Waits(Mutex<Vec<String>>);

/// One of them. It ends when this is dropped.
#[must_use]
pub struct Wait<'a> {
    waits: &'a Waits,
    subject: String,
}

impl Waits {
    /// Notes a request. The subject follows "waiting for".
    pub fn begin(&self, subject: impl Into<String>) -> Wait<'_> {
        let subject = subject.into();
        self.list().push(subject.clone());
        Wait { waits: self, subject }
    }

    /// The same for the time that a future takes.
    pub(crate) async fn during<T>(&self, subject: impl Into<String>, work: impl Future<Output = T>) -> T {
        let _wait = self.begin(subject);
        work.await
    }

    /// What is awaited now.
    pub fn subjects(&self) -> Vec<String> {
        self.list().clone()
    }

    fn list(&self) -> MutexGuard<'_, Vec<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        let mut list = self.waits.list();
        if let Some(index) = list.iter().position(|subject| *subject == self.subject) {
            list.remove(index);
        }
    }
}
