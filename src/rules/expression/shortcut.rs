//! The plain cases of an expression without Jinja's machine, which takes longer to start than most conditions take to decide.
//!
//! Jinja defines the language. A shortcut gives Jinja's value or none, and then Jinja evaluates the expression: so it is with every error,
//! and with whatever is not listed here. Builds with debug assertions, such as those of tests and fuzzing, compare the two every time.

use std::borrow::Cow;
use std::collections::BTreeMap;

use minijinja::Value;
use minijinja::machinery::ast::{BinOpKind, CallArg, Expr, UnaryOpKind};
use minijinja::machinery::parse_expr;
use minijinja::value::ValueKind;

use crate::parse::python;
use crate::rules::expression::language::{at_path, is_version};
use crate::rules::record::{FEW, Name, Record};
use crate::rules::secret_value::shown_scalar;

/// Longer lists are left to Jinja, which counts its steps.
const MAX_ITEMS: usize = 64;

static UNDEFINED: Value = Value::UNDEFINED;

/// An operator, a test or a filter; its second operand is none if it has only one.
type Operation = fn(&Value, &Value) -> Option<Value>;

/// An expression as far as it is plain.
#[derive(Debug)]
pub(super) enum Shortcut {
    /// Left to Jinja, if the evaluation gets here.
    Other,
    Constant(Value),
    /// `member.key.tags`
    Fact(Vec<Name>),
    List(Vec<Self>),
    Map(BTreeMap<String, Self>),
    Not(Box<Self>),
    Is(ValueKind, Box<Self>),
    /// `or`, which ends at a true operand; or `and`, which ends at a false one.
    Until(bool, Box<[Self; 2]>),
    If(Box<[Self; 3]>),
    Apply(Operation, Box<[Self; 2]>),
    /// `select`, `reject` and `map`, also by an attribute.
    Each {
        attribute: Vec<Name>,
        operation: Operation,
        /// The outcome for which an item is kept; `None`: the outcome takes its place.
        keeps: Option<bool>,
        operands: Box<[Self; 2]>,
    },
}

impl Shortcut {
    pub(super) fn of(expression: &str) -> Self {
        parse_expr(expression).map_or(Self::Other, |tree| Self::of_tree(&tree))
    }

    /// The value, if the case is plain and the value is defined.
    pub(super) fn value<'v>(&'v self, facts: &'v Value) -> Option<Cow<'v, Value>> {
        self.operand(facts).filter(|value| !value.is_undefined())
    }

    /// Whether that value is true.
    pub(super) fn holds(&self, facts: &Value) -> Option<bool> {
        Some(match self {
            Self::Not(operand) => !operand.holds(facts)?,
            Self::Until(end, operands) if operands[0].holds(facts)? == *end => *end,
            Self::Until(_, operands) => operands[1].holds(facts)?,
            Self::Fact(path) => defined(below(facts, path)?)?.is_true(),
            Self::Is(kind, operand) => operand.with(facts, |it| Some(it.kind() == *kind))?,
            _ => defined(&*self.operand(facts)?)?.is_true(),
        })
    }

    /// Uses the value, which may be undefined. Most operands are there already.
    #[inline(always)]
    fn with<T>(&self, facts: &Value, then: impl FnOnce(&Value) -> Option<T>) -> Option<T> {
        let computed;
        then(match self {
            Self::Constant(value) => value,
            Self::Fact(path) => below(facts, path)?,
            _ => {
                computed = self.operand(facts)?;
                &computed
            }
        })
    }

    fn operand<'v>(&'v self, facts: &'v Value) -> Option<Cow<'v, Value>> {
        match self {
            Self::Other => None,
            Self::Constant(value) => Some(Cow::Borrowed(value)),
            Self::Fact(path) => below(facts, path).map(Cow::Borrowed),
            Self::Not(_) | Self::Is(..) => Some(Cow::Owned(self.holds(facts)?.into())),
            Self::List(items) => {
                items.iter().map(|it| it.value(facts).map(Cow::into_owned)).collect::<Option<_>>().map(Cow::Owned)
            }
            Self::Map(fields) => {
                let fields = fields.iter().map(|(name, it)| Some((name.as_str(), it.value(facts)?.into_owned())));
                Some(Cow::Owned(Record::value(fields.collect::<Option<Vec<_>>>()?)))
            }
            Self::Until(end, operands) => {
                let first = operands[0].value(facts)?;
                if first.is_true() == *end { Some(first) } else { operands[1].value(facts) }
            }
            Self::If(parts) => parts[if parts[0].holds(facts)? { 1 } else { 2 }].value(facts),
            Self::Apply(operation, operands) => operands[0]
                .with(facts, |one| operands[1].with(facts, |two| operation(one, defined(two)?)))
                .map(Cow::Owned),
            Self::Each { attribute, operation, keeps, operands } => {
                let (list, argument) = (operands[0].value(facts)?, operands[1].value(facts)?);
                let mut kept = Vec::new();
                for item in items(&list)? {
                    let outcome = operation(below(item, attribute)?, &argument)?;
                    match keeps {
                        None => kept.push(outcome),
                        Some(keeps) if outcome.is_true() == *keeps => kept.push(item.clone()),
                        Some(_) => {}
                    }
                }
                Some(Cow::Owned(Value::from_object(kept)))
            }
        }
    }

    fn of_tree(tree: &Expr<'_>) -> Self {
        Self::plain(tree).unwrap_or(Self::Other)
    }

    fn plain(tree: &Expr<'_>) -> Option<Self> {
        let pair = |one, two| Box::new([one, two].map(Self::of_tree));
        Some(match tree {
            Expr::Const(it) => Self::Constant(it.value.clone()),
            Expr::List(it) => {
                it.as_const().map_or_else(|| Self::List(it.items.iter().map(Self::of_tree).collect()), Self::Constant)
            }
            Expr::Map(it) => {
                let field =
                    |(name, value): (&Expr<'_>, _)| Some((name.as_const()?.as_str()?.to_owned(), Self::of_tree(value)));
                let fields: BTreeMap<_, _> = it.keys.iter().zip(&it.values).map(field).collect::<Option<_>>()?;
                (fields.len() == it.keys.len() && fields.len() <= FEW).then_some(Self::Map(fields))?
            }
            // These are Jinja's own functions.
            Expr::Var(it) if ["range", "dict", "debug", "namespace"].contains(&it.id) => return None,
            Expr::Var(it) => Self::Fact(vec![Name::from(it.id)]),
            Expr::GetAttr(it) => match Self::plain(&it.expr)? {
                Self::Fact(mut path) => {
                    path.push(Name::from(it.name));
                    Self::Fact(path)
                }
                other => Self::Apply(item, Box::new([other, Self::Constant(it.name.into())])),
            },
            Expr::GetItem(it) => Self::Apply(item, pair(&it.expr, &it.subscript_expr)),
            Expr::UnaryOp(it) if matches!(it.op, UnaryOpKind::Not) => Self::Not(Box::new(Self::of_tree(&it.expr))),
            Expr::BinOp(it) => match it.op {
                BinOpKind::ScAnd => Self::Until(false, pair(&it.left, &it.right)),
                BinOpKind::ScOr => Self::Until(true, pair(&it.left, &it.right)),
                _ => Self::Apply(operator(&it.op)?, pair(&it.left, &it.right)),
            },
            Expr::IfExpr(it) => {
                Self::If(Box::new([&it.test_expr, &it.true_expr, it.false_expr.as_ref()?].map(Self::of_tree)))
            }
            Expr::Test(it) => {
                let is = |kind| Self::Is(kind, Box::new(Self::of_tree(&it.expr)));
                match (it.name, it.args.len()) {
                    ("defined", 0) => Self::Not(Box::new(is(ValueKind::Undefined))),
                    ("undefined", 0) => is(ValueKind::Undefined),
                    ("none", 0) => is(ValueKind::None),
                    ("mapping", 0) => is(ValueKind::Map),
                    (name, count) => Self::Apply(test(name, count)?, Self::operands(&it.expr, &it.args)?),
                }
            }
            Expr::Filter(it) => match (filter(it.name, it.args.len()), &it.args[..]) {
                (None, [CallArg::Pos(default), CallArg::Pos(lax)])
                    if it.name == "default" && lax.as_const()?.is_true() =>
                {
                    Self::Until(true, pair(it.expr.as_ref()?, default))
                }
                (Some(filter), _) => Self::Apply(filter, Self::operands(it.expr.as_ref()?, &it.args)?),
                (None, arguments) => Self::each(it.name, it.expr.as_ref()?, arguments)?,
            },
            _ => return None,
        })
    }

    fn each(name: &str, list: &Expr<'_>, arguments: &[CallArg<'_>]) -> Option<Self> {
        let (attribute, arguments) = match (name, arguments) {
            ("selectattr" | "rejectattr", [CallArg::Pos(path), rest @ ..]) => (attribute(path)?, rest),
            ("map", [CallArg::Kwarg("attribute", path)]) => (attribute(path)?, &[][..]),
            ("select" | "reject", _) | ("map", [_, ..]) => (Vec::new(), arguments),
            _ => return None,
        };
        let keeps = (name != "map").then(|| name.starts_with("select"));
        let find = if keeps.is_some() { test } else { filter };
        let (operation, arguments): (Operation, _) = match arguments {
            [CallArg::Pos(name), rest @ ..] => (find(name.as_const()?.as_str()?, rest.len())?, rest),
            [] => (|it, _| Some(it.clone()), arguments),
            _ => return None,
        };
        Some(Self::Each { attribute, operation, keeps, operands: Self::operands(list, arguments)? })
    }

    fn operands(first: &Expr<'_>, arguments: &[CallArg<'_>]) -> Option<Box<[Self; 2]>> {
        let second = match arguments {
            [] => Self::Constant(().into()),
            [CallArg::Pos(argument)] => Self::of_tree(argument),
            _ => return None,
        };
        Some(Box::new([Self::of_tree(first), second]))
    }
}

fn operator(kind: &BinOpKind) -> Option<Operation> {
    Some(match kind {
        BinOpKind::Eq => |one, two| Some((defined(one)? == two).into()),
        BinOpKind::Ne => |one, two| Some((defined(one)? != two).into()),
        BinOpKind::Lt => |one, two| Some((integer(one)? < integer(two)?).into()),
        BinOpKind::Lte => |one, two| Some((integer(one)? <= integer(two)?).into()),
        BinOpKind::Gt => |one, two| Some((integer(one)? > integer(two)?).into()),
        BinOpKind::Gte => |one, two| Some((integer(one)? >= integer(two)?).into()),
        BinOpKind::Add => |one, two| Some(integer(one)?.checked_add(integer(two)?)?.into()),
        BinOpKind::Sub => |one, two| Some(integer(one)?.checked_sub(integer(two)?)?.into()),
        BinOpKind::Mul => |one, two| Some(integer(one)?.checked_mul(integer(two)?)?.into()),
        BinOpKind::In => |one, all| match all.as_str() {
            Some(text) => Some(text.contains(one.as_str()?).into()),
            None if all.kind() == ValueKind::Map => Some(item(all, defined(one)?).is_some().into()),
            None => Some(items(all)?.contains(defined(one)?).into()),
        },
        _ => return None,
    })
}

fn test(name: &str, arguments: usize) -> Option<Operation> {
    Some(match (name, arguments) {
        ("defined", 0) => |it, _| Some((!it.is_undefined()).into()),
        ("none", 0) => |it, _| Some(it.is_none().into()),
        ("mapping", 0) => |it, _| Some((it.kind() == ValueKind::Map).into()),
        ("string", 0) => |it, _| Some((it.kind() == ValueKind::String).into()),
        ("number", 0) => |it, _| Some(minijinja::tests::is_number(it).into()),
        ("integer", 0) => |it, _| Some(it.is_integer().into()),
        ("truthy", 0) => |it, _| Some(it.is_true().into()),
        ("eq", 1) => operator(&BinOpKind::Eq)?,
        ("version", 1) => |it, condition| Some(is_version(it, condition.as_str()?).ok()?.into()),
        _ => return None,
    })
}

fn filter(name: &str, arguments: usize) -> Option<Operation> {
    Some(match (name, arguments) {
        ("get", 1) => |it, path| Some(at_path(it, path.as_str()?)),
        ("default", 1) => |it, default| Some(defined(it).unwrap_or(default).clone()),
        ("length", 0) => |it, _| Some(it.len()?.into()),
        ("list", 0) => |it, _| items(it).map(|_| it.clone()),
        ("string", 0) => |it, _| Some(if it.as_str().is_some() { it.clone() } else { defined(it)?.to_string().into() }),
        ("unique", 0) => |it, _| {
            let all = items(it)?;
            all.iter().all(|it| it.as_str().is_some() && *it == all[0]).then(|| all.iter().take(1).cloned().collect())
        },
        ("lower", 0) => |it, _| Some(it.as_str()?.to_lowercase().into()),
        ("parse_bool", 0) => |it, _| Some(python::parse_bool(&shown_scalar(it)).into()),
        ("parse_int", 0) => |it, _| Some(python::parse_int(&shown_scalar(it), None).into()),
        ("parse_int", 1) => |it, unit| Some(python::parse_int(&shown_scalar(it), Some(unit.as_str()?)).into()),
        _ => return None,
    })
}

/// The names of `'key.tags'`; a number among them would be an index.
fn attribute(path: &Expr<'_>) -> Option<Vec<Name>> {
    path.as_const()?.as_str()?.split('.').map(|name| name.parse::<usize>().is_err().then(|| name.into())).collect()
}

fn below<'v>(mut value: &'v Value, path: &[Name]) -> Option<&'v Value> {
    for name in path {
        value = value.downcast_object_ref::<Record>()?.find(name).unwrap_or(&UNDEFINED);
    }
    Some(value)
}

fn defined(value: &Value) -> Option<&Value> {
    Some(value).filter(|value| !value.is_undefined())
}

fn integer(value: &Value) -> Option<i64> {
    value.is_integer().then(|| value.as_i64())?
}

fn item(container: &Value, key: &Value) -> Option<Value> {
    container.as_object()?.get_value(key)
}

fn items(list: &Value) -> Option<&[Value]> {
    list.downcast_object_ref::<Vec<Value>>().map(Vec::as_slice).filter(|items| items.len() <= MAX_ITEMS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse::tree;
    use crate::rules::expression::language::environment;
    use crate::rules::secret_value::conceal;

    const EXPRESSIONS: &str = "a; a.x; a.x.y; a[b]; not a; a and b; a or b; b if a else 7; a == b; a != b; a < b; a <= b; a > b; a >= b; \
        a + b; a - b; a * b; a in b; a not in [1, none]; a is defined; a.x is undefined; a is none; a is mapping; a is string; a is number; \
        a is integer; a is truthy; a is eq(b); a is version(b); a | get(b); a | default(b); a | length; a | list; a | string; a | lower; \
        a | parse_bool; a | parse_int; a | parse_int(b); a | select; a | reject('none'); a | select('eq', b); a | selectattr('x'); \
        a | rejectattr('x.y', 'defined'); a | map(attribute='x'); a | map('lower'); a | map('get', b); \
        a[0].x; a | default(b, true); a | select('mapping'); [a, b] | unique; {'y': a, 'x': b}; not (a and b or a.x); b in a | map(attribute='y')";

    #[test]
    fn a_shortcut_gives_the_value_that_jinja_gives() {
        let mut values = vec![Value::UNDEFINED, ().into(), true.into(), false.into(), 1.0.into(), f64::NAN.into()];
        values.extend([0, 1, -1, i64::MAX.into(), i128::MIN].map(Value::from));
        values.extend(["", "x", "Ä", "s", "1min", "4.0.5"].map(Value::from));
        values.push(conceal(&tree::Secret::new(tree::Value::Int(1))));
        values.push(Record::value([("y", Value::from(1))]));
        values.extend(values.clone().into_iter().map(|value| Record::value([("x", value)])));
        values.extend(values.clone().into_iter().map(|value| Value::from_iter([value])));
        for expression in EXPRESSIONS.split("; ") {
            let (shortcut, mut is_taken) = (Shortcut::of(expression), false);
            let compiled = environment().compile_expression(expression).expect(expression);
            for (a, b) in values.iter().flat_map(|a| values.iter().map(move |b| (a, b))) {
                let facts = Record::value([("a", a.clone()), ("b", b.clone())]);
                let Some(value) = shortcut.value(&facts) else { continue };
                assert_eq!(
                    format!("Ok({value:?})"),
                    format!("{:?}", compiled.eval(&facts)),
                    "{expression} on {facts:?}"
                );
                is_taken = true;
            }
            assert!(is_taken, "{expression}");
        }
    }

    #[test]
    fn a_function_of_jinja_is_no_missing_fact() {
        for (name, _) in environment().globals() {
            assert!(matches!(Shortcut::of(name), Shortcut::Other), "{name}");
        }
    }
}
