//! What an operator makes of a change of the dynamic configuration, by its row in the table of facts.

use patrolint_evidence::snapshot::operators::Managed;
use patrolint_formats::deployment::operator::Layout;
use patrolint_model::config::effective::Origin;
use patrolint_model::kubectl::boolean;
use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::python;

use crate::change::cluster::NodeChanges;
use crate::change::{Change, Effect, Place, Remark, sort};

/// What the operator does to the members without being asked, the most disruptive first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OperatorAction {
    /// It replaces every pod.
    ReplacesPods,
    /// It restarts PostgreSQL in the pods.
    RestartsPostgresql,
    /// It is unknown whether a restart becomes pending.
    MayRestartPostgresql,
}

/// Why the operator does not let a setting have its new value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorVeto {
    /// It writes its own value.
    Overwrites {
        /// The path of the setting.
        setting: String,
        /// The operator's value, if that does not vary.
        value: Option<&'static str>,
    },
    /// The field is a boolean, and the value is none.
    NeedsBoolean {
        /// The path of the setting.
        setting: String,
    },
}

impl NodeChanges {
    /// Treats the changes as those between two versions of an operator's resource, if they are.
    pub(super) fn follow_resources(&mut self, [old, new]: [Option<&Managed>; 2]) {
        let operator = match new.map(|new| new.layout) {
            Some(Layout::Zalando) => Operator::Zalando,
            Some(Layout::Pgo { operator, .. }) => operator,
            Some(Layout::StackGres { .. } | Layout::KubeBlocks) | None => return,
        };
        // The operator's defaults are filled in only where a rule needs them, so they seem to come and go with other fields.
        let is_default = |origin: &Option<Origin>, resource: Option<&Managed>| match origin {
            Some(Origin::Written { span, .. }) => resource.is_some_and(|it| it.default_places.contains(span)),
            _ => false,
        };
        let is_unset = |origin: &Option<Origin>| matches!(origin, None | Some(Origin::Default));
        self.changes.retain(|Change { from, to, .. }| {
            !(is_default(from, old) && is_unset(to) || is_unset(from) && is_default(to, new))
        });
        self.leave_to(Some(operator));
    }

    /// Lets an operator carry out the changes. A setting for which it replaces the pods needs at least a restart.
    pub(super) fn leave_to(&mut self, operator: Option<Operator>) {
        let Some(facts) = operator.map(Operator::facts) else { return };
        self.operator = operator;
        // A pending restart of PostgreSQL stays one, because the rules then check that the server would start.
        for change in self.changes.iter_mut().filter(|change| !matches!(change.effect, Effect::RestartPostgresql(_))) {
            if change.place == Place::Dynamic && facts.replaces_pods(&change.path.join(".")) {
                change.effect = Effect::RestartPatroni;
            }
        }
        sort(&mut self.changes);
    }

    /// What the operator does to bring these changes into force. `None` without an operator, or if it needs to do neither.
    pub fn operator_action(&self) -> Option<OperatorAction> {
        let facts = self.operator?.facts();
        let action = |change: &Change| match (&change.effect, &change.remark) {
            _ if change.place == Place::Dynamic && facts.replaces_pods(&change.path.join(".")) => {
                Some(OperatorAction::ReplacesPods)
            }
            (Effect::RestartPostgresql(_), _) => Some(OperatorAction::RestartsPostgresql),
            (_, Some(Remark::ContextUnknown | Remark::RestartIn(_))) => Some(OperatorAction::MayRestartPostgresql),
            _ => None,
        };
        self.changes.iter().filter_map(action).min()
    }

    /// The first new setting that the operator does not accept, and why.
    pub fn operator_veto(&self) -> Option<OperatorVeto> {
        let facts = self.operator?.facts();
        self.new_settings().find_map(|(setting, new)| {
            if facts.refuses(&setting, &new) {
                return Some(OperatorVeto::NeedsBoolean { setting });
            }
            let (_, value) = facts.overwritten().find(|(name, _)| *name == setting)?;
            let is_same =
                value.is_some_and(|own| own == new || boolean(own).is_some() && boolean(own) == boolean(&new));
            (!is_same).then_some(OperatorVeto::Overwrites { setting, value })
        })
    }

    /// The settings whose old values the operator leaves in the DCS.
    pub fn kept_by_operator(&self) -> Vec<String> {
        let Some(facts) = self.operator.map(Operator::facts) else { return Vec::new() };
        let kept = self.new_settings().filter(|(setting, new)| facts.keeps_old_value(setting, new));
        kept.map(|(setting, _)| setting).collect()
    }

    /// The changed dynamic settings, each with its new value as text, or `null` if it is removed.
    fn new_settings(&self) -> impl Iterator<Item = (String, String)> {
        self.changes.iter().filter(|change| change.place == Place::Dynamic).map(|change| {
            let value = change.after.as_ref().filter(|_| !matches!(change.to, Some(Origin::Default)));
            (change.path.join("."), value.map_or_else(|| "null".to_owned(), python::str))
        })
    }
}
