//! Writes commands for a cluster in Kubernetes. A change of the dynamic configuration goes to the operator's resource, or it is undone.

use serde_json::{Value, json};

use crate::operator_facts::{FieldType, OperatorFacts};
use crate::pod_owner::Operator;
use crate::syntax::shell::quoted;

/// The place of a cluster in Kubernetes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kubectl {
    /// The namespace of its pods.
    pub namespace: String,
    /// The context of the kubeconfig. The current one may lead to another Kubernetes cluster, with pods of the same names.
    pub context: Option<String>,
    /// The operator that runs it.
    pub operator: Option<Operator>,
}

impl Kubectl {
    /// The options that lead there, for kubectl and for patrolint.
    pub fn options(&self) -> String {
        let context = self.context.as_ref().map(|name| format!("--context {} ", quoted(name)));
        format!("{}-n {}", context.unwrap_or_default(), quoted(&self.namespace))
    }

    /// What stands before a command that runs in a pod.
    pub fn exec(&self, pod: &str) -> String {
        format!("kubectl {} exec {} -- ", self.options(), quoted(pod))
    }

    /// The command that makes these changes in the operator's resource, or that opens it if a patch cannot make them.
    /// `None` if no operator would undo them.
    pub fn change(&self, scope: &str, changes: &[(String, String)]) -> Option<String> {
        let facts = self.operator?.facts();
        // The operators that own the whole configuration append this to the name of the resource.
        let name = scope.strip_suffix("-ha").filter(|_| facts.whole_configuration.is_some()).unwrap_or(scope);
        let resource = format!("{} {}", facts.kind.to_lowercase(), quoted(name));
        let owned = Vec::from_iter(changes.iter().filter(|(setting, _)| facts.owns(setting)));
        if owned.is_empty() && !changes.is_empty() {
            return None;
        }
        Some(match patch(facts, &owned).filter(Value::is_object) {
            Some(spec) => format!(
                "kubectl {} patch {resource} --type merge -p {}",
                self.options(),
                quoted(&json!({"spec": spec}).to_string())
            ),
            None => format!("kubectl {} edit {resource}", self.options()),
        })
    }
}

impl OperatorFacts {
    /// Whether the operator undoes a change of this setting that is made with patronictl.
    pub(crate) fn owns(&self, setting: &str) -> bool {
        self.whole_configuration.is_some() || self.field(setting).is_some()
    }

    /// Whether a change of this setting makes the operator replace every pod.
    pub fn replaces_pods(&self, setting: &str) -> bool {
        self.in_pods.split_whitespace().any(|name| name == setting.trim_start_matches("postgresql.parameters."))
    }

    /// Whether the resource cannot hold this value, because the field is a boolean.
    pub fn refuses(&self, setting: &str, value: &str) -> bool {
        self.has_field(setting, FieldType::Boolean) && value != "null" && boolean(value).is_none()
    }

    /// Whether the old value stays in the DCS if the resource gets this one, which is `null` for none.
    pub fn keeps_old_value(&self, setting: &str, value: &str) -> bool {
        let is_parameter = setting.starts_with("postgresql.parameters.") && !self.replaces_pods(setting);
        let is_skipped = self.has_field(setting, FieldType::NonZero) && matches!(value, "0" | "null");
        self.whole_configuration.is_none() && (is_skipped || is_parameter && value == "null")
    }

    /// Whether patronictl has to make this change, after the resource has stopped the operator from undoing it.
    pub(crate) fn needs_patronictl(&self, setting: &str, value: &str) -> bool {
        // Whether a removal reaches the DCS can also depend on the operator's own configuration.
        let is_removal = self.whole_configuration.is_none() && value == "null" && !self.replaces_pods(setting);
        !self.owns(setting) || is_removal || self.keeps_old_value(setting, value)
    }

    fn has_field(&self, setting: &str, kind: FieldType) -> bool {
        self.fields.iter().any(|field| (field.0, field.2) == (setting, kind))
    }
}

/// The truth that a value of `edit-config` stands for.
pub fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "on" | "true" | "yes" => Some(true),
        "off" | "false" | "no" => Some(false),
        _ => None,
    }
}

fn patch(facts: &OperatorFacts, changes: &[&(String, String)]) -> Option<Value> {
    let mut spec = Value::Null;
    for (setting, text) in changes {
        let value = match text.as_str() {
            "null" => Value::Null,
            _ if setting.starts_with("postgresql.parameters.") => text.trim_matches('"').into(),
            _ if let Some(truth) = boolean(text) => truth.into(),
            _ if facts.refuses(setting, text) => return None,
            // A list would replace the operator's own entries.
            _ if text.starts_with(['[', '{']) => return None,
            _ => text.parse::<i64>().map_or_else(|_| text.as_str().into(), Value::from),
        };
        let mut path = facts.field(setting)?.into_iter();
        *path.try_fold(&mut spec, |node, name| (node.is_null() || node.is_object()).then(|| &mut node[name]))? = value;
    }
    Some(spec)
}

/// The settings and values in the arguments of `edit-config`, and the text that follows them.
pub(crate) fn changes_in(mut arguments: &str) -> (Vec<(String, String)>, &str) {
    let mut changes = Vec::new();
    loop {
        arguments = arguments.trim_start_matches(" --force");
        let mut options = [(" -s ", ""), (" -p ", "postgresql.parameters.")].into_iter();
        let Some((text, prefix)) = options.find_map(|(option, prefix)| Some((arguments.strip_prefix(option)?, prefix)))
        else {
            return (changes, arguments);
        };
        let mut is_quoted = false;
        let end = text.find(|letter: char| {
            is_quoted ^= letter == '\'';
            !is_quoted && letter.is_whitespace()
        });
        let word = text[..end.unwrap_or(text.len())].trim_end_matches(';');
        let Some((setting, value)) = word.split_once('=') else { return (changes, arguments) };
        changes.push((format!("{prefix}{}", setting.replace('\'', "")), value.replace('\'', "")));
        arguments = &text[word.len()..];
    }
}
