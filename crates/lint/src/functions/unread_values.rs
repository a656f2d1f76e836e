//! The variables and the values of charts that a deployment never reads.

use crate::facts::Subject;
use crate::functions::{Hit, Hits};

pub(crate) fn unread_values(subject: &Subject<'_>) -> Hits {
    // They belong to the whole input, and to no single node.
    let values = subject.scene.snapshot.checkout.unread_values.iter().filter(|_| subject.configuration.is_none());
    let hits =
        values.map(|(span, it)| Hit::at(*span, "").with("name", it.name.clone()).with("meant", it.meant.clone()));
    Ok(hits.collect())
}
