//! What operators make of their resources: the dynamic configuration, the number of instances, and the fields that have no effect.

mod kubeblocks;
mod pgo;
mod reading;
mod stackgres;
mod zalando;

use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::tree::{Node, Span};

pub(super) use crate::deployment::operator::reading::{renamed, section, whole};

/// Reads one kind of resource; `None`: it is not about Patroni.
type Reader = fn(&Node) -> Option<Resource>;

/// The beginning of the API, the kind, and its reader.
const KINDS: [(&str, &str, Reader); 13] = [
    ("acid.zalan.do/", "OperatorConfiguration", zalando::operator_configuration),
    ("acid.zalan.do/", "postgresql", zalando::cluster),
    ("apps.kubeblocks.io/", "Cluster", kubeblocks::cluster),
    ("apps.kubeblocks.io/", "OpsRequest", kubeblocks::reconfiguration),
    ("cpo.opensource.cybertec.at/", "OperatorConfiguration", zalando::operator_configuration),
    ("cpo.opensource.cybertec.at/", "postgresql", zalando::cluster),
    ("operations.kubeblocks.io/", "OpsRequest", kubeblocks::reconfiguration),
    ("parameters.kubeblocks.io/", "Parameter", kubeblocks::reconfiguration),
    ("pgv2.percona.com/", "PerconaPGCluster", pgo::percona_cluster),
    ("postgres-operator.crunchydata.com/", "PostgresCluster", pgo::crunchy_cluster),
    ("stackgres.io/", "SGCluster", stackgres::cluster),
    ("stackgres.io/", "SGPostgresConfig", stackgres::postgres_config),
    ("upstream.pgv2.percona.com/", "PostgresCluster", pgo::percona_cluster),
];

/// Keys that show a file to hold the values of an operator's cluster chart.
const VALUES_MARKS: [&str; 6] = [
    "dynamicConfig:",
    "dynamicConfiguration:",
    "instanceReplicas:",
    "leaderLeaseDurationSeconds:",
    "postgresconfig:",
    "syncPeriodSeconds:",
];

/// A resource, or the values of a chart that makes one.
#[derive(Clone, Debug)]
pub struct Resource {
    /// Which fields set what.
    pub layout: Layout,
    /// The name of the cluster; empty in values.
    pub name: String,
    /// Whether it only changes another resource, as a patch of Kustomize does.
    pub is_patch: bool,
    /// What it sets of the dynamic configuration.
    pub dynamic: Node,
    /// What the operator sets if the resource does not. Each entry has the place of the field that makes it matter.
    pub defaults: Node,
    /// Settings that the operator drops, as a dynamic configuration.
    pub dropped: Vec<Node>,
    /// The number of instances.
    pub instances: Option<Instances>,
    /// The version of PostgreSQL as it is written.
    pub postgres: Option<String>,
    /// Whether it follows another cluster.
    pub is_standby: bool,
    /// The fields that do not work as they are written.
    pub faults: Vec<FieldFault>,
    /// The places of further names and values that are no secrets.
    pub harmless: Vec<Span>,
}

/// How many members a cluster has.
#[derive(Clone, Debug)]
pub struct Instances {
    /// The number; `None`: it is set, and not known.
    pub count: Option<i128>,
    /// Where it is set.
    pub span: Span,
    /// The path of that field.
    pub field: String,
}

/// Where a kind of resource keeps the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// `postgresql` of Zalando and of CYBERTEC.
    Zalando,
    /// `PostgresCluster`, `PerconaPGCluster` and their charts.
    Pgo {
        /// Whose facts apply. For a chart they are Percona's, which also hold for Crunchy Data.
        operator: Operator,
        /// What the paths of the fields begin with.
        prefix: &'static str,
        /// Whether it has parameters in `config.parameters`, which override the others.
        has_config: bool,
    },
    /// `SGCluster`, `SGPostgresConfig` and their chart.
    StackGres {
        /// What the paths of the cluster's fields begin with.
        prefix: &'static str,
        /// The field with the parameters.
        parameters: &'static str,
    },
    /// `Cluster` and `OpsRequest` of KubeBlocks.
    KubeBlocks,
}

/// A field that does not work as it is written.
#[derive(Clone, Debug)]
pub struct FieldFault {
    /// The place of its name, or of a value that is refused.
    pub span: Span,
    /// The path of the mapping that holds it.
    pub section: String,
    /// What is wrong.
    pub kind: FaultKind,
}

/// What is wrong with a field.
#[derive(Clone, Debug)]
pub enum FaultKind {
    /// The definition of the resource does not have it.
    Unknown {
        /// The fields that it has there, as far as they are read.
        known: &'static [&'static str],
        /// Whether these are all.
        is_closed: bool,
    },
    /// The operator uses another value.
    Overridden {
        /// The path of the setting in the dynamic configuration.
        setting: String,
        /// The value that is used, if it is known.
        used: Option<String>,
    },
    /// The API server or the operator's webhook refuses the resource.
    Refused {
        /// The name of the field, where the place is that of its value.
        key: Span,
        /// What is required, as the end of a sentence that begins with the field.
        reason: &'static str,
        /// What to do.
        remedy: &'static str,
    },
}

impl Layout {
    /// The field for a setting such as `ttl` or `postgresql.parameters.work_mem`; `None`: the operator has none.
    pub fn field(self, setting: &str) -> Option<String> {
        match self {
            Self::Zalando if setting.is_empty() => Some("spec.patroni".to_owned()),
            Self::Zalando => Some(format!("spec.{}", Operator::Zalando.facts().field(setting)?.join("."))),
            Self::Pgo { operator, prefix, has_config } => pgo::field(operator, prefix, has_config, setting),
            Self::StackGres { prefix, parameters } => stackgres::field(prefix, parameters, setting),
            Self::KubeBlocks => kubeblocks::field(setting),
        }
    }
}

/// Whether a text may hold a resource.
pub fn is_likely(text: &str) -> bool {
    KINDS.iter().any(|(api, ..)| text.contains(api))
}

/// Whether a text may hold the values of a cluster chart.
pub fn are_likely_values(text: &str) -> bool {
    VALUES_MARKS.iter().any(|mark| text.contains(mark))
}

/// The resources in a document: itself, the items of a list, or what a chart makes of its values.
pub fn resources(document: &Node) -> Vec<Resource> {
    let kind = document.get("kind").and_then(Node::as_str).filter(|_| document.get("apiVersion").is_some());
    let values = match kind {
        Some("List") => return reading::items(document.get("items")).iter().filter_map(resource).collect(),
        Some("HelmRelease") => document.at(&["spec", "values"]),
        Some("Application") => document.at(&["spec", "source", "helm", "valuesObject"]),

        // The values of Crunchy Data's chart have an `apiVersion`, and those of StackGres a `kind`, but none has both.
        Some(_) => return Vec::from_iter(resource(document)),
        None => Some(document),
    };
    let of_values = |values: &Node| pgo::values(values).or_else(|| stackgres::values(values));
    // A chart that depends on the operator's has its values under a key.
    let nested = || reading::entries(values).filter_map(|entry| of_values(&entry.value)).collect();
    values.and_then(of_values).map_or_else(nested, |resource| vec![resource])
}

fn resource(document: &Node) -> Option<Resource> {
    let (api, kind) = (document.get("apiVersion")?.as_str()?, document.get("kind")?.as_str()?);
    let (.., read) = KINDS.iter().find(|(start, known, _)| api.starts_with(start) && kind == *known)?;
    let mut resource = read(document)?;
    if resource.name.is_empty() {
        resource.name = document.at(&["metadata", "name"]).and_then(Node::as_str).unwrap_or_default().to_owned();
    }
    Some(resource)
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::source_map::SourceId;
    use patrolint_model::syntax::yaml;

    #[test]
    fn fields_become_the_dynamic_configuration() {
        let check = |text: &str, expect: &str| {
            let document = yaml::parse(SourceId(0), text).expect("valid YAML");
            let trees: Vec<Node> = resources(&document).into_iter().map(|resource| resource.dynamic).collect();
            assert_eq!(format!("{trees:?}"), expect, "{text}");
        };
        check(
            "apiVersion: acid.zalan.do/v1\nkind: postgresql\nspec:\n  postgresql: {version: '17', parameters: {work_mem: 8MB}}\n  \
             patroni: {ttl: 20, initdb: {encoding: UTF8}}\n",
            r#"[{"ttl": 20, "postgresql": {"parameters": {"work_mem": "8MB"}}}]"#,
        );
        check(
            "apiVersion: postgres-operator.crunchydata.com/v1beta1\nkind: PostgresCluster\nspec:\n  patroni:\n    \
             leaderLeaseDurationSeconds: 25\n    dynamicConfiguration: {ttl: 90, synchronous_mode: true}\n",
            r#"[{"synchronous_mode": true, "ttl": 25}]"#,
        );
        check("apiVersion: v1\nkind: postgresql\nspec: {patroni: {ttl: 20}}\n", "[]");
    }
}
