//! The forms of journalctl with one field on each line: `-o export` and `-o verbose`.

use crate::log::Stamp;
use crate::log::record::Record;

/// Collects the fields of an entry.
#[derive(Debug, Default)]
pub(super) struct JournalEntry {
    /// With the number of the line that has its message.
    open: Option<(usize, Record)>,
    is_in_message: bool,
}

/// What a line is to the entries of a journal.
#[derive(Debug, Default)]
pub(super) struct Taken {
    pub is_of_entry: bool,
    /// The entry that has ended before it.
    pub ended: Option<(usize, Record)>,
}

impl JournalEntry {
    pub(super) fn take(&mut self, number: usize, text: &str) -> Taken {
        if self.open.is_none() && !text.starts_with("__") && !text.ends_with(']') {
            return Taken::default();
        }
        let heading = text.split_once(" [s=").filter(|(time, _)| Stamp::read(time).is_some());
        if let Some((time, _)) = heading {
            let record = Record::from_iter([("time".to_owned(), time.into())]);
            return Taken { is_of_entry: true, ended: self.open.replace((number, record)) };
        }
        let is_name = |name: &str| {
            !name.is_empty() && name.bytes().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || it == b'_')
        };
        let field = text.trim_start().split_once('=').filter(|(name, _)| is_name(name));
        match (field, &mut self.open) {
            (Some((name, value)), open) if open.is_some() || matches!(name, "__CURSOR" | "__REALTIME_TIMESTAMP") => {
                let (line, record) = open.get_or_insert_default();
                self.is_in_message = name == "MESSAGE";
                if self.is_in_message {
                    *line = number;
                }
                if matches!(name, "MESSAGE" | "__REALTIME_TIMESTAMP" | "_HOSTNAME" | "SYSLOG_IDENTIFIER" | "_PID") {
                    record.insert(name.to_owned(), value.into());
                }
                Taken { is_of_entry: true, ended: None }
            }
            // `-o verbose` indents the further lines of a message.
            (None, Some((_, record))) if self.is_in_message && text.starts_with(' ') => {
                if let Some(serde_json::Value::String(message)) =
                    record.get_mut("MESSAGE").filter(|it| it.as_str().is_some_and(|it| it.len() < 1 << 16))
                {
                    message.extend(["\n", text.strip_prefix("            ").unwrap_or(text)]);
                }
                Taken { is_of_entry: true, ended: None }
            }
            _ => Taken { is_of_entry: text.is_empty() && self.open.is_some(), ended: self.finish() },
        }
    }

    pub(super) fn finish(&mut self) -> Option<(usize, Record)> {
        self.open.take()
    }
}
