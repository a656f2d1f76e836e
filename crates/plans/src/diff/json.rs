//! What a configuration change does, for programs; `schemas/diff.schema.json` describes it.

use serde::Serialize;
use serde_json::Value as Json;

use patrolint_answer::quorum::words::stuck;
use patrolint_decision::change::cluster::{NodeChanges, NotFollowed, Standing};
use patrolint_decision::change::observed::StateChange;
use patrolint_decision::change::transition::{Posture, State, Transition};
use patrolint_decision::change::{Effect, Order, Place};
use patrolint_decision::quorum::margins::Property;
use patrolint_evidence::snapshot::checkout::ClusterName;
use patrolint_lint::configuration::json::value;
use patrolint_model::config::effective::{Layer, Origin};
use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::Value;

use crate::diff::words::{consequence, effect, event, not_followed, remark};
use crate::diff::{Report, Row};

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 2;

/// What a configuration change does.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The first input as the user named it.
    before: &'a str,
    /// The second input as the user named it, or the options of the edit.
    after: &'a str,
    scope: Option<&'a str>,
    /// The leader before the change.
    leader: Option<&'a str>,
    nodes: Vec<NodeDocument<'a>>,
    /// What the change costs and brings, the gravest first.
    consequences: Vec<ConsequenceDocument>,
    /// The most disruptive first; what several nodes have in common is one change.
    changes: Vec<ChangeDocument<'a>>,
    /// What else differs between two captures. The place is a member or a program, or empty for the DCS.
    state_changes: &'a [StateChange],
    /// Of two directories: the changed files that bear on a cluster, and in which no reported change is written.
    other_files: Vec<&'a str>,
    replication: ReplicationDocument,
    findings: FindingsDocument<'a>,
    /// What to do, in this order.
    steps: Vec<StepDocument>,
    /// What could not be compared, or was taken from the first input.
    remarks: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "node"))]
struct NodeDocument<'a> {
    /// Of a file without a name, the file's; "every node" where no node is known.
    name: &'a str,
    patroni_version: String,
    /// Whether no input contains the release.
    patroni_version_assumed: bool,
    postgres_version: Option<String>,
    /// Its whole configuration, what the dynamic configuration decides, or nothing; refused: Patroni does not take the new configuration.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["all", "dynamic", "nothing", "refused"])))]
    compared: &'static str,
    /// The exception that Patroni raises on a configuration.
    refused: Option<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ConsequenceDocument {
    text: String,
    /// Whether something is lost by it.
    is_loss: bool,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "change"))]
struct ChangeDocument<'a> {
    key: String,
    path: &'a [String],
    /// Any JSON; null: not set; a secret is ***.
    before: Option<Json>,
    /// Any JSON; null: not set; a secret is ***.
    after: Option<Json>,
    before_is_default: bool,
    after_is_default: bool,
    is_secret: bool,
    /// Which one it is changed in.
    configuration: Place,
    /// What it takes until it counts; standbys: Patroni reloads or restarts PostgreSQL on standbys by itself; bootstrap: it counts when a
    /// cluster or replica is created.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["restart-patroni", "restart-postgresql", "standbys", "reload", "live", "bootstrap", "nothing"])))]
    takes: &'a str,
    /// The same in words.
    text: String,
    remark: Option<String>,
    /// In which order nodes have to be restarted.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["standbys-first", "primary-first", null])))]
    order: Option<&'static str>,
    /// Only if a repository has several clusters. The file is the inventory, the Compose file, the values or the resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<ClusterDocument<'a>>,
    nodes: Vec<&'a str>,
    /// Where the values are written, for each node.
    places: Vec<PlacesDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ClusterDocument<'a> {
    scope: Option<&'a str>,
    file: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "places"))]
struct PlacesDocument<'a> {
    node: &'a str,
    before: Option<PlaceDocument<'a>>,
    after: Option<PlaceDocument<'a>>,
}

/// null: not set, a default, or computed by Patroni.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "place"))]
struct PlaceDocument<'a> {
    /// The file or the key in the DCS.
    source: &'a str,
    line: usize,
    column: usize,
    /// The environment variable, if it is one.
    variable: Option<&'a str>,
}

#[derive(Default, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "replication"))]
struct ReplicationDocument {
    /// Why the effect is undetermined.
    unknown: Option<String>,
    members: Option<usize>,
    before: Option<PostureDocument>,
    /// Once the leader has nothing left to do.
    after: Option<PostureDocument>,
    /// The states on the way, the last one being the end.
    states: Vec<StateDocument>,
    /// Why it does not come to a steady state.
    stuck: Option<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "posture"))]
struct PostureDocument {
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["off", "on", "quorum"])))]
    synchronous_mode: &'static str,
    synchronous_mode_strict: bool,
    synchronous_node_count: i128,
    survives_any_loss_of: Option<ToleranceDocument>,
}

/// The largest number of members whose loss, whichever they are, leaves each; null: it does not even hold now.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "tolerance"))]
struct ToleranceDocument {
    failover: Option<usize>,
    commits: Option<usize>,
    writes: Option<usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "state"))]
struct StateDocument {
    /// The leader's loop that brings it about, from 1 on; 0: the change itself.
    in_loop: usize,
    what: String,
    survives_any_loss_of: Option<ToleranceDocument>,
    /// What survives fewer losses than both before and after.
    weaker: Vec<Property>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct FindingsDocument<'a> {
    appear: Vec<FindingDocument<'a>>,
    vanish: Vec<FindingDocument<'a>>,
    /// How many both have.
    remain: usize,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "finding"))]
struct FindingDocument<'a> {
    code: &'a str,
    slug: &'a str,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["error", "warning", "note"])))]
    severity: &'static str,
    message: &'a str,
    help: Option<&'a str>,
    /// The file or the key in the DCS.
    source: Option<&'a str>,
    line: Option<usize>,
    column: Option<usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct StepDocument {
    pub what: String,
    pub command: Option<String>,
}

/// The change as `schemas/diff.schema.json` describes it.
pub fn document<'a>(report: &'a Report<'_>) -> Document<'a> {
    let rows = report.rows_by_cluster();
    let sources = &report.after.snapshot.sources;
    Document {
        schema_version: SCHEMA_VERSION,
        before: &report.names[0],
        after: &report.names[1],
        scope: report.cluster.scope.as_deref().filter(|scope| !scope.is_empty()),
        leader: report.cluster.leader.as_deref(),
        nodes: report.cluster.nodes.iter().map(node).collect(),
        consequences: super::identity::hazards(&report.cluster)
            .into_iter()
            .map(|it| ConsequenceDocument { text: format!("{} {}", it.headline, it.risk), is_loss: true })
            .chain(
                report
                    .cluster
                    .consequences()
                    .iter()
                    .map(|it| ConsequenceDocument { text: consequence(it), is_loss: it.is_loss() }),
            )
            .collect(),
        changes: rows.iter().map(|(cluster, row)| change(row, *cluster, &report.before.sources, sources)).collect(),
        state_changes: &report.state_changes,
        other_files: report.other_files(),
        replication: replication(&report.cluster.transition),
        findings: FindingsDocument {
            appear: report.findings.appeared.iter().map(|it| finding(it, sources)).collect(),
            vanish: report.findings.vanished.iter().map(|it| finding(it, &report.before.sources)).collect(),
            remain: report.findings.remaining,
        },
        steps: report.worded_steps().into_iter().map(|(what, command)| StepDocument { what, command }).collect(),
        remarks: report.remarks(),
    }
}

fn node(node: &NodeChanges) -> NodeDocument<'_> {
    let compared = match node.standing {
        Standing::Whole { .. } => "all",
        Standing::DynamicAlone => "dynamic",
        Standing::New | Standing::RefusedBefore(_) => "nothing",
        Standing::Refused(_) | Standing::Rejected(_) => "refused",
    };
    let refused = match &node.standing {
        Standing::Refused(raised) | Standing::Rejected(raised) | Standing::RefusedBefore(raised) => {
            Some(raised.to_string())
        }
        _ => None,
    };
    NodeDocument {
        name: &node.name,
        patroni_version: node.version.to_string(),
        patroni_version_assumed: !node.is_version_told,
        postgres_version: node.postgres.map(|version| version.to_string()),
        compared,
        refused,
    }
}

fn change<'a>(
    row: &Row<'a>,
    cluster: Option<&'a ClusterName>,
    before: &'a SourceMap,
    sources: &'a SourceMap,
) -> ChangeDocument<'a> {
    let change = row.change;
    let is_secret = |value: &Option<Value>| matches!(value, Some(Value::Secret(_)));
    ChangeDocument {
        key: change.path.join("."),
        path: &change.path,
        before: change.before.as_ref().map(value),
        after: change.after.as_ref().map(value),
        before_is_default: change.is_from_default(),
        after_is_default: change.is_to_default(),
        is_secret: is_secret(&change.before) || is_secret(&change.after),
        configuration: change.place,
        takes: change.effect.as_ref(),
        text: effect(change, sources),
        remark: change.remark.as_ref().map(|it| remark(it, sources)),
        order: match change.effect {
            Effect::RestartPostgresql(Some(Order::StandbysFirst)) => Some("standbys-first"),
            Effect::RestartPostgresql(Some(Order::PrimaryFirst)) => Some("primary-first"),
            _ => None,
        },
        cluster: cluster.map(|it| ClusterDocument { scope: it.scope.as_deref(), file: it.file.as_deref() }),
        nodes: row.nodes.clone(),
        places: row
            .nodes
            .iter()
            .zip(&row.changes)
            .map(|(node, change)| PlacesDocument {
                node,
                before: place(&change.from, before),
                after: place(&change.to, sources),
            })
            .collect(),
    }
}

fn place<'a>(origin: &'a Option<Origin>, sources: &'a SourceMap) -> Option<PlaceDocument<'a>> {
    let Some(Origin::Written { layer, span }) = origin else { return None };
    let span = span.editable(sources);
    let source = sources.get(span.source);
    let position = source.position(span.start);
    let variable = match layer {
        Layer::Environment(name) => Some(name.as_str()),
        _ => None,
    };
    Some(PlaceDocument { source: &source.name, line: position.line, column: position.column, variable })
}

fn replication(transition: &Result<Transition, NotFollowed>) -> ReplicationDocument {
    match transition {
        Err(missing) => ReplicationDocument { unknown: Some(not_followed(missing)), ..Default::default() },
        Ok(transition) => ReplicationDocument {
            unknown: None,
            members: Some(transition.members),
            before: Some(posture(&transition.before)),
            after: Some(posture(&transition.after)),
            states: transition.states.iter().map(state).collect(),
            stuck: transition.stuck.as_ref().map(stuck),
        },
    }
}

fn posture(posture: &Posture) -> PostureDocument {
    PostureDocument {
        synchronous_mode: posture.mode.name(),
        synchronous_mode_strict: posture.is_strict,
        synchronous_node_count: posture.node_count,
        survives_any_loss_of: tolerance(posture.tolerance),
    }
}

fn tolerance(tolerance: Option<patrolint_decision::quorum::Tolerance>) -> Option<ToleranceDocument> {
    tolerance.map(|it| ToleranceDocument { failover: it.failover, commits: it.commits, writes: it.writes })
}

fn state(state: &State) -> StateDocument {
    StateDocument {
        in_loop: state.in_loop,
        what: event(&state.event),
        survives_any_loss_of: tolerance(state.tolerance),
        weaker: state.weaker.clone(),
    }
}

fn finding<'a>(finding: &'a Problem, sources: &'a SourceMap) -> FindingDocument<'a> {
    let span = finding.labels.first().map(|label| label.span);
    let source = span.map(|span| sources.get(span.source));
    let position = span.zip(source).map(|(span, source)| source.position(span.start));
    FindingDocument {
        code: &finding.code,
        slug: &finding.slug,
        severity: finding.severity.name(),
        message: &finding.message,
        help: finding.help.as_deref(),
        source: source.map(|source| source.name.as_str()),
        line: position.map(|position| position.line),
        column: position.map(|position| position.column),
    }
}
