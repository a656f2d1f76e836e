//! What controls the pod of a member in Kubernetes.

/// An operator that writes the dynamic configuration from its own resource. [`Operator::facts`] says how.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Operator {
    /// Crunchy's operator.
    Crunchy,
    /// Percona's operator, which is built on Crunchy's, but has a resource of its own.
    Percona,
    /// Zalando's operator.
    Zalando,
}

/// What a pod's labels and `ownerReferences` show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodOwner {
    /// Its operator.
    pub operator: Option<Operator>,
    /// The pods that are scaled together: an instance set of Crunchy's operator, or else a StatefulSet.
    pub set: Option<String>,
}

impl Operator {
    /// The operator of this name.
    pub fn named(name: &str) -> Option<Self> {
        name.parse().ok()
    }
}

impl PodOwner {
    /// `None` if neither is known.
    pub fn new(operator: Option<Operator>, set: Option<&str>) -> Option<Self> {
        (operator.is_some() || set.is_some()).then(|| Self { operator, set: set.map(str::to_owned) })
    }
}
