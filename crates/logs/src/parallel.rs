//! Spreads the work on large logs over all cores.

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

/// For fewer events, starting the threads takes longer than the work.
const MIN_EVENTS: usize = 2_000;

/// Maps the items and keeps their order. `events` is the size of the timeline that the work is about.
pub fn map_in_parallel<T: Sync, R: Send>(items: &[T], events: usize, map: impl Fn(&T) -> R + Sync + Send) -> Vec<R> {
    if events < MIN_EVENTS { items.iter().map(map).collect() } else { items.par_iter().map(map).collect() }
}
