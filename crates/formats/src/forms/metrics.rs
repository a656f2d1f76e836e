//! The answer of `GET /metrics`, of one member or of several one after another: their releases.
//!
//! Tags are no metrics, so that these lines never stand for an answer of `GET /patroni`.
//!
//! Source: patroni/api.py, `RestApiHandler.do_GET_metrics`, 2.1.0 to 4.1.5.

use crate::forms::content::{Content, ReleasesOf};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "metrics of members",
    shape: Shape::Text,
    example: (
        "metrics.txt",
        "# HELP patroni_version Patroni semver\npatroni_version{scope=\"demo\",name=\"pg1\"} 040105\n",
    ),
    read,
};

/// The values that no answer may pass over, although only the releases are used.
const TROUBLE: [(&str, &str); 3] =
    [("patroni_cluster_unlocked", "1"), ("patroni_xlog_paused", "1"), ("patroni_postgres_running", "0")];

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let (whole, text) = (text.text, text.text.trim_start());
    let first_sample = text.lines().find(|line| !line.starts_with('#')).filter(|line| line.starts_with("patroni_"));
    if !text.starts_with("# HELP patroni_")
        && !text.starts_with("patroni_version{")
        && first_sample.and_then(metric).is_none()
    {
        return None;
    }
    let mut found = ReleasesOf::default();
    for (metric, scope, name, value) in text.lines().filter_map(metric) {
        let release = match metric {
            "patroni_version" => number(value, 2).map(|[major, minor, patch]| format!("{major}.{minor}.{patch}")),
            "patroni_postgres_server_version" => {
                // `server_version_num`: 150020 is 15.20.
                value
                    .parse::<u32>()
                    .ok()
                    .filter(|number| 0 < *number)
                    .map(|number| format!("{}.{}", number / 10_000, number % 10_000))
            }
            _ => continue,
        };
        found.scope = found.scope.or_else(|| Some(scope.to_owned()));
        let releases = found.members.entry(name.to_owned()).or_default();
        let known = if metric == "patroni_version" { &mut releases.patroni } else { &mut releases.postgres };
        *known = known.take().or(release);
    }
    let shows_trouble = |line| metric(line).is_some_and(|(name, .., value)| TROUBLE.contains(&(name, value)));
    Some(Ok(match whole.lines().position(shows_trouble) {
        Some(index) => Content::Unexplained(Box::new(Content::Releases(found)), index + 1),
        None if found.members.is_empty() => Content::Unused(FORM.name),
        None => Content::Releases(found),
    }))
}

/// Name, scope, member and value of a line.
fn metric(line: &str) -> Option<(&str, &str, &str, &str)> {
    let (name, rest) = line.split_once('{')?;
    let (labels, value) = rest.split_once('}')?;
    let label = |name: &str| labels.split(',').find_map(|label| label.trim().strip_prefix(name)?.strip_prefix("=\""));
    let text = |name: &str| label(name)?.strip_suffix('"');
    Some((name.trim(), text("scope")?, text("name")?, value.split_whitespace().next()?))
}

/// The three parts of `040105`, so many digits each.
fn number(text: &str, digits: usize) -> Option<[u32; 3]> {
    let part = |index: usize| text.get(index * digits..(index + 1) * digits)?.parse().ok();
    (text.len() == 3 * digits).then_some([part(0)?, part(1)?, part(2)?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_report_their_releases() {
        let line = "patroni_postgres_server_version {scope=\"demo\",name=\"pg1\"} 150020";
        assert_eq!(metric(line), Some(("patroni_postgres_server_version", "demo", "pg1", "150020")));
        assert_eq!(number("040105", 2), Some([4, 1, 5]));
        assert_eq!((number("40105", 2), number("0401055", 2)), (None, None));
    }
}
