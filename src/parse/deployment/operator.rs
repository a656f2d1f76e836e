//! The dynamic configuration in the objects of operators that run Patroni.

use crate::parse::tree::{Entry, Mapping, Node, Style, Value};

/// Describes the dynamic configuration in an object.
type Reader = fn(&Node) -> Option<Node>;

/// The beginning of the API, the kind, and how the object describes the dynamic configuration.
///
/// Source: postgres-operator of Zalando, `generateSpiloJSONConfiguration`, and its fork by CYBERTEC; of Crunchy Data,
/// `DynamicConfiguration`, and its fork by Percona; StackGres, the description of `SGCluster`.
const OBJECTS: [(&str, &str, Reader); 7] = [
    ("acid.zalan.do/", "OperatorConfiguration", failsafe_mode),
    ("acid.zalan.do/", "postgresql", of_spilo),
    ("cpo.opensource.cybertec.at/", "OperatorConfiguration", failsafe_mode),
    ("cpo.opensource.cybertec.at/", "postgresql", of_spilo),
    ("pgv2.percona.com/", "PerconaPGCluster", of_pgo),
    ("postgres-operator.crunchydata.com/", "PostgresCluster", of_pgo),
    ("stackgres.io/", "SGCluster", of_stackgres),
];

/// Whether a text may hold such an object.
pub fn is_likely(text: &str) -> bool {
    OBJECTS.iter().any(|(api, ..)| text.contains(api))
}

/// What an object makes the dynamic configuration of its cluster; `None`: it is no such object, or leaves that to the operator.
pub fn dynamic(document: &Node) -> Option<Node> {
    let [api, kind] = ["apiVersion", "kind"].map(|name| document.get(name).and_then(Node::as_str));
    let (api, kind) = (api?, kind?);
    let (.., read) = OBJECTS.iter().find(|(start, known, _)| api.starts_with(start) && kind == *known)?;
    read(document).filter(|tree| tree.as_mapping().is_some_and(|mapping| !mapping.entries.is_empty()))
}

/// Spilo gets `spec.patroni`, and the parameters of PostgreSQL from beside it.
fn of_spilo(document: &Node) -> Option<Node> {
    let (patroni, parameters) = (
        document.at(&["spec", "patroni"]),
        document.at(&["spec", "postgresql"]).and_then(|node| entry(node, "parameters")),
    );
    let mut tree = without(patroni, &["initdb", "multisite", "pg_hba"]);
    let mut below: Vec<Entry> = parameters.into_iter().collect();
    below.extend(patroni.and_then(|patroni| entry(patroni, "pg_hba")));
    tree.extend(section("postgresql", below));
    whole(patroni.or_else(|| document.get("spec"))?, tree)
}

/// `spec.patroni.dynamicConfiguration`, where fields of `spec.patroni` replace the times.
fn of_pgo(document: &Node) -> Option<Node> {
    let patroni = document.at(&["spec", "patroni"])?;
    let mut tree = without(patroni.get("dynamicConfiguration"), &["loop_wait", "ttl"]);
    for (field, name) in [("leaderLeaseDurationSeconds", "ttl"), ("syncPeriodSeconds", "loop_wait")] {
        tree.extend(entry(patroni, field).map(|entry| renamed(entry, name)));
    }
    whole(patroni, tree)
}

/// `spec.configurations.patroni.dynamicConfig`, of which the operator ignores what it sets itself.
fn of_stackgres(document: &Node) -> Option<Node> {
    let node = document.at(&["spec", "configurations", "patroni", "dynamicConfig"])?;
    let ignored = ["failsafe_mode", "postgresql", "standby_cluster", "synchronous_mode", "synchronous_mode_strict"];
    whole(node, without(Some(node), &ignored))
}

fn failsafe_mode(document: &Node) -> Option<Node> {
    let patroni = document.at(&["configuration", "patroni"])?;
    let entry = entry(patroni, "enable_patroni_failsafe_mode")?;
    whole(patroni, vec![renamed(entry, "failsafe_mode")])
}

/// A section of these entries, at the place of the first one; `None`: there is none.
pub(super) fn section(name: &str, entries: Vec<Entry>) -> Option<Entry> {
    let span = entries.first()?.key.span;
    let node = |value| Node { value, span, style: Style::Plain };
    Some(Entry {
        key: node(Value::String(name.into())),
        value: node(Value::Mapping(Mapping { entries })),
        merged: false,
    })
}

pub(super) fn whole(place: &Node, entries: Vec<Entry>) -> Option<Node> {
    Some(Node { value: Value::Mapping(Mapping { entries }), span: place.span, style: Style::Plain })
}

fn entry(node: &Node, name: &str) -> Option<Entry> {
    node.as_mapping()?.entry(name).cloned()
}

pub(super) fn renamed(mut entry: Entry, name: &str) -> Entry {
    entry.key.value = Value::String(name.into());
    entry
}

fn without(node: Option<&Node>, names: &[&str]) -> Vec<Entry> {
    let entries = node.and_then(Node::as_mapping).into_iter().flat_map(Mapping::effective);
    entries.filter(|entry| !entry.key.as_str().is_some_and(|name| names.contains(&name))).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::source_map::SourceId;
    use crate::parse::yaml;

    #[test]
    fn objects_of_operators() {
        let check = |text: &str, expect: &str| {
            let document = yaml::parse(SourceId(0), text).expect("valid YAML");
            assert_eq!(format!("{:?}", dynamic(&document)), expect, "{text}");
        };
        check(
            "apiVersion: acid.zalan.do/v1\nkind: postgresql\nspec:\n  postgresql: {version: '17', parameters: {work_mem: 8MB}}\n  \
             patroni: {ttl: 20, initdb: {encoding: UTF8}}\n",
            r#"Some({"ttl": 20, "postgresql": {"parameters": {"work_mem": "8MB"}}})"#,
        );
        check(
            "apiVersion: postgres-operator.crunchydata.com/v1beta1\nkind: PostgresCluster\nspec:\n  patroni:\n    \
             leaderLeaseDurationSeconds: 25\n    dynamicConfiguration: {ttl: 90, synchronous_mode: true}\n",
            r#"Some({"synchronous_mode": true, "ttl": 25})"#,
        );
        check("apiVersion: acid.zalan.do/v1\nkind: postgresql\nspec: {numberOfInstances: 2}\n", "None");
        check("apiVersion: v1\nkind: postgresql\nspec: {patroni: {ttl: 20}}\n", "None");
    }
}
