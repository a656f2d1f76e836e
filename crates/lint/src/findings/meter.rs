//! Bounds a page that goes through all members or configurations for each of them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use minijinja::Value;
use minijinja::value::{Enumerator, Object, ObjectRepr};

use patrolint_model::bounds::MAX_LOOKS;

use crate::expression::extended;
use crate::facts::Subjects;
use crate::pages::page::Each;

/// With fewer members and configurations nothing is counted.
const LONG: usize = 100;

/// Counts how often the expressions of one rule look at a member or a configuration of one cluster.
#[derive(Debug)]
pub(super) struct Meter {
    looks: Arc<AtomicUsize>,
    lists: Vec<(&'static str, Value)>,
}

impl Meter {
    /// For the lists of a cluster; `None`: they are too short to matter.
    pub(super) fn of(subjects: &Subjects<'_>) -> Option<Self> {
        let scene = subjects.scene;
        (LONG <= scene.releases().len().max(scene.configurations.len())).then_some(())?;
        let (values, looks) = (&subjects.of(Each::Cluster, &[]).first()?.values, Arc::default());
        let counted = |name| {
            let list = values.get_attr(name).ok()?;
            let length = list.len()?;
            Some((name, Value::from_object(Counted { list, length, looks: Arc::clone(&looks) })))
        };
        let lists = ["members", "configurations"].into_iter().filter_map(counted).collect();
        Some(Self { looks, lists })
    }

    /// The same values, with the lists counted.
    pub(super) fn around(&self, values: &Value) -> Value {
        extended(values, self.lists.iter().cloned())
    }

    /// Whether the rule has to stop.
    pub(super) fn is_spent(&self) -> bool {
        MAX_LOOKS < self.looks.load(Relaxed)
    }
}

#[derive(Debug)]
struct Counted {
    list: Value,
    length: usize,
    looks: Arc<AtomicUsize>,
}

impl Object for Counted {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, index: &Value) -> Option<Value> {
        self.looks.fetch_add(1, Relaxed);
        self.list.as_object()?.get_value(index)
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.length)
    }
}
