//! Finds out how late a line without a time can have been written: at the time of the next line that has one.

use std::collections::BTreeSet;

use crate::clocks::reading::Reading;
use crate::run::Run;

/// The runs of one stream that have had a line since its last time.
#[derive(Clone, Debug, Default)]
pub(crate) struct UndatedRuns(BTreeSet<usize>);

impl UndatedRuns {
    /// Notes that a run ends with a line without a time. Nothing limits its delay yet.
    pub(crate) fn add(&mut self, index: usize, runs: &mut [Run]) {
        runs[index].max_delay_micros = i64::MAX;
        self.0.insert(index);
    }

    /// Limits the delays by the time of the present line. A time on another clock cannot be compared yet.
    pub(crate) fn close(&mut self, now: Reading, runs: &mut [Run]) {
        while let Some(index) = self.0.pop_first() {
            let run = &mut runs[index];
            if let Some((last, time)) = run.until.zip(now.time).filter(|_| run.clock == now.clock) {
                run.max_delay_micros = (time.micros() - last.micros()).max(0);
            }
        }
    }
}
