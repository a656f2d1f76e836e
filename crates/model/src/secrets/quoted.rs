//! Commands, settings and SQL that the messages of Patroni and PostgreSQL quote: a log shows no more of them than a configuration does.

use std::ops::Range;

use crate::secrets;
use crate::secrets::{Content, is_secret_key};

/// What stands before and behind a quotation, and what that is; nothing behind it: it ends with the line.
///
/// Source: patroni/postgresql/__init__.py, bootstrap.py, cancellable.py and validator.py, 2.0.0 to 4.1.5; PostgreSQL 10 to 18, `elog.c`,
/// `postgres.c`, `pgarch.c`, `shell_archive.c`, `auth.c` and `fe-connect.c`; Python, `subprocess`; the logs of sudo and cron.
const QUOTATIONS: [(&str, &str, Content); 27] = [
    ("command was: ", "", Content::Command),
    ("Running custom bootstrap script: ", "", Content::Command),
    ("post_init script ", " returned non-zero code", Content::Command),
    ("post_init script ", " failed", Content::Command),
    (" script `", "` exited with", Content::Command),
    ("Exception when calling `", "`: ", Content::Command),
    ("Failed to execute ", "", Content::Command),
    ("Killed ", " because it was still running", Content::Command),
    ("because it was still running: ", "", Content::Command),
    ("callback ", " failed", Content::Command),
    ("Command '", "' returned non-zero", Content::Command),
    ("Command '", "' timed out after", Content::Command),
    ("Command '", "' died with", Content::Command),
    (" COMMAND=", "", Content::Command),
    (") CMD (", ")", Content::Command),
    (" in permanent_slots: ", "", Content::Hidden),
    ("missing \"=\" after \"", "\" in connection info", Content::Hidden),
    ("invalid connection option \"", "\"", Content::Hidden),
    ("invalid percent-encoded token: ", "", Content::Hidden),
    ("Connection matched ", "", Content::Hidden),
    ("STATEMENT: ", "", Content::Hidden),
    ("QUERY: ", "", Content::Hidden),
    ("Failed process was running: ", "", Content::Hidden),
    ("SQL statement \"", "", Content::Hidden),
    (":  COPY ", "", Content::Hidden),
    (" statement: ", "", Content::Hidden),
    (" parameters: $1", "", Content::Hidden),
];

/// The parts of a line that are not shown, in no order.
pub(crate) fn hidden(line: &str) -> Vec<Range<usize>> {
    let mut found = changed_values(line);
    found.extend(removed_value(line).into_iter().flatten());
    for (before, behind, content) in QUOTATIONS.into_iter().filter(|(before, ..)| line.contains(before)) {
        let Some((_, rest)) = line.split_once(before) else { continue };
        let Some(length) = rest.rfind(behind) else { continue };
        let start = line.len() - rest.len();
        found.extend(secrets::hidden(content, &rest[..length]).into_iter().map(|it| start + it.start..start + it.end));
    }
    found
}

/// The value of a parameter that Patroni drops. Its name is hidden too if no setting can have it, because it may then be a misplaced value.
fn removed_value(line: &str) -> Option<[Range<usize>; 2]> {
    let (_, rest) = line.split_once("Removing unexpected parameter=")?;
    let (start, quotation) = (line.len() - rest.len(), &rest[..rest.rfind(" from the config")?]);
    let (name, value) = quotation.split_once(" value=").unwrap_or(("", quotation));
    let is_name = name.bytes().all(|byte| byte.is_ascii_lowercase() || matches!(byte, b'_' | b'.'));
    let end = start + quotation.len();
    Some([start..start + if is_name { 0 } else { name.len() }, end - value.len()..end])
}

/// The values in a message on a changed parameter that can hold a secret. The words around them stay, so that the message is still known.
fn changed_values(line: &str) -> Vec<Range<usize>> {
    let values = |before: &str, behind: &str| {
        let (name, values) = line.contains(before).then(|| line.split_once(before)?.1.split_once(behind))??;
        let is_free = name.ends_with("_command") || name.ends_with("conninfo") || name.contains('.');
        (is_free || is_secret_key(name)).then_some((line.len() - values.len(), values))
    };
    let mut found = Vec::new();
    if let Some((start, values)) = values("Changed ", " from ") {
        let notes = [" (restart might be required)", " (restart required)"];
        // The beginning of a note stays, too, because it shows that the line was cut.
        let note = values.rfind(" (").filter(|at| notes.iter().any(|note| note.starts_with(&values[*at..])));
        let values = &values[..note.unwrap_or(values.len())];
        let end = start + values.len();
        match values.split_once(" to ") {
            Some((former, value)) => found.extend([start..start + former.len(), end - value.len()..end]),
            None => found.push(start..end),
        }
    }
    if let Some((start, value)) = values("parameter \"", "\" changed to ") {
        let quote = usize::from(2 < value.len() && value.starts_with('"') && value.ends_with('"'));
        found.push(start + quote..line.len() - quote);
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::secrets::prose::mask;

    #[test]
    fn what_a_message_quotes_is_masked_as_in_a_configuration() {
        for (line, expect) in [
            (
                "DETAIL:  The failed archive command was: upload -k sesame /a",
                "DETAIL:  The failed archive command was: upload -k *** /a",
            ),
            (
                "post_init script /init.sh sesame returned non-zero code 1",
                "post_init script /init.sh *** returned non-zero code 1",
            ),
            ("pre_promote script `/fence sesame` exited with 1", "pre_promote script `/fence ***` exited with 1"),
            ("Changed archive_command from 'a' to 'b sesame'", "Changed archive_command from *** to ***"),
            ("Changed app.salt from 'sesame to open", "Changed app.salt from *** to ***"),
            ("Changed app.salt from a to b (restart required)", "Changed app.salt from *** to *** (restart required)"),
            ("Changed app.salt from a to b (restart mi", "Changed app.salt from *** to *** (restart mi"),
            ("Changed app.salt from a to b (sesame)", "Changed app.salt from *** to ***"),
            ("LOG:  parameter \"app.salt\" changed to \"sesame\"", "LOG:  parameter \"app.salt\" changed to \"***\""),
            (
                "Removing unexpected parameter=Sesame value=7 from the config",
                "Removing unexpected parameter=*** value=*** from the config",
            ),
            ("STATEMENT:  SELECT decrypt(a, 'sesame')\nnext", "STATEMENT: ***\nnext"),
            ("Changed work_mem from '4MB' to '8MB'", "Changed work_mem from '4MB' to '8MB'"),
        ] {
            assert_eq!(mask(line), expect);
        }
    }
}
