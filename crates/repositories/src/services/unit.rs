//! The command and the variables in a unit of systemd.
//!
//! Source: systemd.service(5) and systemd.exec(5).

use crate::daemons::container::Argument;
use crate::services::texts::{Document, Texts, known};
use crate::services::{Service, ServiceKind};

/// The words of the last `ExecStart`.
pub(super) fn command(unit: &Document) -> Vec<Argument> {
    let (mut words, mut continues) = (Vec::new(), false);
    for line in unit.text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
        let start = line.strip_prefix("ExecStart=").inspect(|_| words.clear());
        let Some(part) = start.or(continues.then_some(line)) else { continue };
        continues = part.ends_with('\\');
        words.extend(part.trim_end_matches('\\').split_whitespace().map(|word| argument(unit, word)));
    }
    words
}

/// The names and values in `Environment`.
pub(super) fn variables(unit: &Document) -> Vec<(&str, Argument)> {
    let lines = unit.text.lines().filter_map(|line| line.trim().strip_prefix("Environment="));
    let assignments = lines.flat_map(|line| match line.starts_with('"') {
        true => line.split('"').skip(1).step_by(2).collect::<Vec<_>>(),
        false if line.contains(['"', '\'']) => vec![line],
        false => line.split_whitespace().collect(),
    });
    let pairs = assignments.filter_map(|assignment| assignment.split_once('='));
    pairs.map(|(name, value)| (name, argument(unit, value))).collect()
}

/// Patroni with the variables of its unit.
pub(super) fn patroni(unit: &Document, texts: &mut Texts<'_>) -> Service {
    let mut service = Service::new(ServiceKind::Patroni);
    for (name, Argument { value, place, .. }) in variables(unit) {
        service.settings.insert(name.to_owned(), texts.setting(name, value.as_deref(), &place));
    }
    service
}

fn argument(unit: &Document, word: &str) -> Argument {
    let word = word.trim_matches(['"', '\'']);
    // systemd replaces specifiers such as `%H`.
    let value = known(word).filter(|word| !word.contains('%')).map(str::to_owned);
    Argument { written: word.to_owned(), value, place: unit.place(word) }
}
