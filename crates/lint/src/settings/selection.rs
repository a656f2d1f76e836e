//! Which rules a run reports: `--select` and `--ignore`.

use crate::pages::registry::Rule;

/// Selectors of rules. The default selects all.
#[derive(Clone, Debug, Default)]
pub struct RuleSelection {
    /// Empty: all rules.
    pub select: Vec<String>,
    /// The rules to leave out.
    pub ignore: Vec<String>,
}

impl RuleSelection {
    /// Whether every rule is selected.
    pub(crate) fn is_all(&self) -> bool {
        self.select.is_empty() && self.ignore.is_empty()
    }

    /// As in Ruff, the more specific selector decides, and of two equally specific ones the one that ignores.
    pub fn includes(&self, rule: &Rule) -> bool {
        let best = |selectors: &[String]| selectors.iter().filter_map(|selector| specificity(selector, rule)).max();
        let selected = if self.select.is_empty() { Some(0) } else { best(&self.select) };
        best(&self.ignore) < selected
    }

    /// The first selector that matches none of these rules.
    pub fn unmatched(&self, rules: &[Rule]) -> Option<&str> {
        let mut selectors = self.select.iter().chain(&self.ignore).map(String::as_str);
        selectors.find(|selector| rules.iter().all(|rule| specificity(selector, rule).is_none()))
    }
}

/// How closely a selector names a rule: `ALL`, its group, the beginning of its code, its code or name. `None` if it does not.
fn specificity(selector: &str, rule: &Rule) -> Option<usize> {
    /// A group is narrower than `PTL` and wider than `PTL1`.
    const GROUP: usize = 2 * "PTL".len() + 1;
    let is = |name: &str| name.eq_ignore_ascii_case(selector);
    if is(rule.code()) || is(rule.slug()) {
        Some(usize::MAX)
    } else if is(rule.group()) {
        Some(GROUP)
    } else if !selector.is_empty() && rule.code().get(..selector.len()).is_some_and(is) {
        Some(2 * selector.len())
    } else {
        is("ALL").then_some(0)
    }
}
