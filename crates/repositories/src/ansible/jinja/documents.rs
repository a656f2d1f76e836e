//! Filters that read and write JSON and YAML.

use minijinja::value::ValueKind;
use minijinja::{Error, Value};

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{json, python, tree, yaml};

use crate::ansible::jinja::call::Needs::{Arguments, Outline};
use crate::ansible::jinja::call::{BY_NAME, Call, Definition};
use crate::ansible::jinja::numbers::integer;
use crate::ansible::jinja::unknown::{UNKNOWN, unknown};
use crate::ansible::jinja::values::{
    MAX_DEPTH, MAX_ITEMS, check_bytes, dict, invalid, is_list, is_mapping, items, pairs, sorted, text, too_large,
};
use crate::ansible::jinja::yaml_emitter;
use crate::ansible::jinja::yaml_emitter::Layout;

pub(super) const FILTERS: &[Definition] = &[
    ("from_json", Outline, |call| {
        let document = json::parse(SourceId(0), call.input_str()?).map_err(|_| invalid("the text is not JSON"))?;
        loaded(&document, 0, &mut { MAX_ITEMS })
    }),
    ("from_yaml", Arguments, from_yaml),
    ("to_json", Arguments, |call| to_json(call, call.limit(BY_NAME, "indent")?, call.flag(BY_NAME, "sort_keys"))),
    ("to_nice_json", Arguments, |call| {
        to_json(call, Some(call.limit(0, "indent")?.unwrap_or(4)), call.flag_or(1, "sort_keys", true))
    }),
    ("to_nice_yaml", Arguments, |call| to_yaml(call, call.limit(0, "indent")?.unwrap_or(4), Some(false))),
    ("to_yaml", Arguments, |call| to_yaml(call, call.limit(BY_NAME, "indent")?.unwrap_or(2), None)),
    ("tojson", Arguments, |call| {
        let json = text(&to_json(call, call.limit(0, "indent")?, true)?)?;
        let escaped = |json: String, sign: char| json.replace(sign, &format!("\\u{:04x}", u32::from(sign)));
        Ok("<>&'".chars().fold(json, escaped).into())
    }),
];

fn from_yaml(call: &mut Call) -> Result<Value, Error> {
    let Some(text) = call.input.as_str() else { return Ok(call.input.clone()) };
    let document = yaml::parse(SourceId(0), text).map_err(|_| invalid("the text is not YAML"))?;
    loaded(&document, 0, &mut { MAX_ITEMS })
}

fn loaded(node: &Node, depth: usize, items_left: &mut usize) -> Result<Value, Error> {
    *items_left = items_left.checked_sub(1).filter(|_| depth <= MAX_DEPTH).ok_or_else(too_large)?;
    let mut inner = |node: &Node| loaded(node, depth + 1, items_left);
    Ok(match &node.value {
        tree::Value::Null => Value::from(()),
        tree::Value::Bool(value) => Value::from(*value),
        tree::Value::Int(value) => integer(*value),
        tree::Value::Float(value) => Value::from(*value),
        tree::Value::Sequence(nodes) => nodes.iter().map(inner).collect::<Result<Vec<_>, _>>()?.into(),
        tree::Value::Mapping(mapping) => {
            let entries = mapping.entries.iter().map(|entry| Ok((inner(&entry.key)?, inner(&entry.value)?)));
            dict(entries.collect::<Result<Vec<_>, Error>>()?)
        }
        other => match python::exposed(other) {
            // An unknown text in a document may turn out to be a value of any type.
            text if text.chars().eq([UNKNOWN]) => unknown(),
            text => text.into(),
        },
    })
}

fn to_yaml(call: &Call, indent: usize, flow_style: Option<bool>) -> Result<Value, Error> {
    let supported = ["indent", "width", "default_flow_style", "default_style", "sort_keys", "explicit_start"];
    if !call.keywords.iter().all(|(key, _)| key.as_str().is_some_and(|key| supported.contains(&key))) {
        return Err(invalid("the option is not supported"));
    }
    let layout = Layout {
        indent: if (2..10).contains(&indent) { indent } else { 2 },
        width: match call.integer_or(BY_NAME, "width", 80)? {
            ..0 => usize::MAX,
            width if width <= 2 * indent as i128 => 80,
            width => usize::try_from(width).unwrap_or(usize::MAX),
        },
        flow_style: match call.get(BY_NAME, "default_flow_style") {
            Some(style) => (!style.is_none()).then(|| style.is_true()),
            None => flow_style,
        },
        quote: match call.text_or(BY_NAME, "default_style", "")?.as_str() {
            "" => None,
            "'" => Some('\''),
            "\"" => Some('"'),
            _ => return Err(invalid("the style is not supported")),
        },
        sorts_keys: call.flag_or(BY_NAME, "sort_keys", true),
        has_start_marker: call.flag(BY_NAME, "explicit_start"),
    };
    yaml_emitter::dump(&call.input, layout).map(Value::from)
}

fn to_json(call: &Call, indent: Option<usize>, sorts_keys: bool) -> Result<Value, Error> {
    let separators = match call.optional(BY_NAME, "separators") {
        Some(pair) => [text(&pair.get_item_by_index(0)?)?, text(&pair.get_item_by_index(1)?)?],
        None => [if indent.is_some() { "," } else { ", " }.to_owned(), ": ".to_owned()],
    };
    let is_ascii = call.flag_or(BY_NAME, "ensure_ascii", true);
    let mut writer = JsonWriter { out: String::new(), indent, separators, sorts_keys, is_ascii };
    writer.value(&call.input, 0)?;
    Ok(writer.out.into())
}

/// Python's `json.dumps`.
struct JsonWriter {
    out: String,
    indent: Option<usize>,
    /// What follows an item, and what follows a key.
    separators: [String; 2],
    sorts_keys: bool,
    is_ascii: bool,
}

impl JsonWriter {
    fn value(&mut self, value: &Value, depth: usize) -> Result<(), Error> {
        check_bytes(self.out.len())?;
        if depth > MAX_DEPTH {
            return Err(too_large());
        }
        if is_mapping(value) {
            let mut entries = pairs(value)?;
            if self.sorts_keys {
                entries = sorted(entries.into_iter().map(|entry| (entry.0.clone(), entry)).collect(), false)?;
            }
            self.collection(['{', '}'], entries.into_iter().map(|(key, value)| (Some(key), value)).collect(), depth)
        } else if is_list(value) {
            self.collection(['[', ']'], items(value)?.into_iter().map(|item| (None, item)).collect(), depth)
        } else if value.as_str().is_some() || value.is_undefined() {
            text(value).map(|text| self.string(&text))
        } else {
            json_word(value).map(|word| self.out.push_str(&word))
        }
    }

    fn collection(
        &mut self,
        brackets: [char; 2],
        items: Vec<(Option<Value>, Value)>,
        depth: usize,
    ) -> Result<(), Error> {
        self.out.push(brackets[0]);
        for (index, (key, item)) in items.iter().enumerate() {
            self.out.push_str(if index > 0 { &self.separators[0] } else { "" });
            self.line(depth + 1)?;
            if let Some(key) = key {
                self.string(&json_word(key)?);
                self.out.push_str(&self.separators[1]);
            }
            self.value(item, depth + 1)?;
        }
        if !items.is_empty() {
            self.line(depth)?;
        }
        self.out.push(brackets[1]);
        Ok(())
    }

    fn line(&mut self, depth: usize) -> Result<(), Error> {
        if let Some(indent) = self.indent {
            check_bytes(indent.saturating_mul(depth))?;
            self.out.extend(["\n", &" ".repeat(indent * depth)]);
        }
        Ok(())
    }

    fn string(&mut self, text: &str) {
        for character in serde_json::Value::from(text).to_string().chars() {
            if (character.is_ascii() && character != '\x7f') || character == UNKNOWN || !self.is_ascii {
                self.out.push(character);
            } else {
                self.out.extend(character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
            }
        }
    }
}

/// A scalar as JSON writes it, without quotes.
fn json_word(value: &Value) -> Result<String, Error> {
    match value.kind() {
        ValueKind::None => Ok("null".to_owned()),
        ValueKind::Bool => Ok(value.is_true().to_string()),
        _ => text(value),
    }
}
