//! Tests of the dialect. The expectations on known values are recorded from ansible-core.

use minijinja::{Value, context};

use crate::ansible::jinja::{UNKNOWN, environment};
use crate::ansible::jinja::{mutable, unknown};

/// Renders with `u` as an unknown value, which is shown as `?`.
fn rendered(template: &str) -> Option<String> {
    let variables = context! { u => unknown(), list => mutable(Value::from(vec![1])), map => mutable(super::dict([])) };
    environment().render_str(template, variables).ok().map(|text| text.replace(UNKNOWN, "?"))
}

#[track_caller]
fn check(expression: &str, expected: &str) {
    assert_eq!(rendered(&format!("{{{{ {expression} }}}}")).as_deref(), Some(expected), "{expression}");
}

#[test]
fn expressions_give_what_ansible_gives() {
    let mut lines = include_str!("../../../../../fixtures/oracle/ansible/expressions.txt")
        .lines()
        .filter(|it| !it.starts_with('#'));
    let environment = environment();
    let from_json = environment.compile_expression("text | from_json").unwrap();
    let variables = from_json.eval(context! { text => lines.next().unwrap() }).unwrap();
    for line in lines {
        let (expression, recorded) = line.split_once('\t').unwrap();
        let result = environment.render_str(&format!("{{{{ {expression} }}}}"), variables.clone());
        assert_eq!(result.ok(), serde_json::from_str::<String>(recorded).ok(), "{expression}");
    }
}

#[test]
fn a_result_that_depends_on_an_unknown_value_is_unknown() {
    for expression in [
        "u.a[0].b()",
        "u | default(1)",
        "u | int",
        "('1' ~ u) | length",
        "[1, u] | max",
        "[1, u] | select('odd') | list",
        "['a', 'b' ~ u] | select('match', 'a') | list",
        "[1] | select('in', [2, u]) | list",
        "[1, 2] | difference([u])",
        "{'a': 1} | combine(u)",
        "{'a': 1}.get(u)",
        "u | ternary(1, 2)",
        "10 | random",
    ] {
        check(expression, "?");
    }
}

#[test]
fn the_known_part_of_a_result_stays() {
    check("1 | default(u)", "1");
    check("true | ternary(1, u)", "1");
    check("[1, u] | length", "2");
    check("(['a'] + [u]) | join(',')", "a,?");
    check("[{'a': u}, {'a': 1}] | map(attribute='a') | list", "[?, 1]");
    check("{'a': u} | combine({'b': 'x' ~ u}) | to_nice_yaml | indent(2)", "a: ?\n  b: x?\n");
    check("{'a': 'x' ~ u} | to_json", r#"{"a": "x?"}"#);
}

#[test]
fn a_test_of_an_unknown_value_fails() {
    assert_eq!(rendered("{{ u is string }}"), None);
    assert_eq!(rendered("{{ u is version('1', '>') }}"), None);
}

#[test]
fn lists_and_dictionaries_can_be_changed() {
    check("[list.append([]), list[1].extend([2, 3]), list.pop(0), list][-1]", "[[2, 3]]");
    check("[map.update(b=1), map.update({'a': 2, 'b': 3}), map.setdefault('a', 4), map][-1]", "{'b': 3, 'a': 2}");
}

#[test]
fn no_value_comes_to_contain_itself() {
    assert_eq!(rendered("{{ list.append([list]) }}"), None);
    assert_eq!(rendered("{{ list.append(map) }}{{ map.update(a=list) }}"), None);
}

#[test]
fn no_value_grows_too_deep() {
    let wrapped = (0..100).fold(Value::from(1), |value, _| mutable(Value::from(vec![value])));
    assert!(super::python_str(&wrapped).contains(UNKNOWN));
    let growing = "{% for _ in range(100) %}{{ ns.last.append([]) }}{% set ns.last = ns.last[-1] %}{% endfor %}";
    assert_eq!(rendered(&format!("{{% set ns = namespace(last=list) %}}{growing}")), None);
}

#[test]
fn results_are_bounded() {
    for template in [
        "{{ range(10 ** 12) | length }}",
        "{{ range(999) | product(range(999)) | length }}",
        "{{ ('a' * 9999) | replace('a', 'b' * 9999) }}",
        "{{ '%999999999999s' | format('a') }}",
        "{% macro again() %}{{ again() }}{% endmacro %}{{ again() }}",
    ] {
        assert_eq!(rendered(template), None, "{template}");
    }
}
