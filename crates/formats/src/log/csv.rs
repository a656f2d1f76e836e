//! Rows of CSV: PostgreSQL's csvlog, and the exports of log services.

use csv_core::{ReadFieldResult, Reader};
use serde_json::Value;

use crate::log::record::Record;
use crate::log::{Line, LogLevel, Program, Stamp, record};

/// Splits rows into their fields.
#[derive(Debug, Default)]
pub(super) struct Rows {
    /// Made at the first use, because that takes longer than to read a short log.
    reader: Option<Box<Reader>>,
    /// The names in the header, if the text has one.
    columns: Vec<String>,
}

/// Whether a row ends inside of a quoted field, so that the next line belongs to it.
pub(super) fn is_open(row: &str) -> bool {
    memchr::memchr_iter(b'"', row.as_bytes()).count() % 2 == 1
}

impl Rows {
    /// Takes a line as the header if it names a column of messages; returns whether it does.
    pub(super) fn take_header(&mut self, text: &str) -> bool {
        let names = || text.split(',').map(|name| name.trim().trim_matches('"'));
        let is_header =
            text.contains(',') && names().any(record::is_message_name) && names().all(|name| name.len() < 40);
        if is_header {
            self.columns = self.fields(text);
        }
        is_header
    }

    pub(super) fn has_header(&self) -> bool {
        !self.columns.is_empty()
    }

    /// Whether a line is a row whose last field is a quoted line of a log.
    pub(super) fn is_row_without_header(text: &str) -> bool {
        let Some((columns, last)) = text.strip_suffix('"').and_then(|row| row.rsplit_once(",\"")) else { return false };
        let starts_with_time = Stamp::read(columns.trim_start_matches('"')).is_some();
        !columns.contains(": ")
            && !columns.contains(",,")
            && (starts_with_time || Stamp::read(last).is_some())
            && !columns.contains('{')
    }

    /// The row as a record. Without a header the last field is the line, and the others are a time and a host.
    pub(super) fn record(&mut self, row: &str) -> Record {
        let mut fields = self.fields(row);
        if self.has_header() {
            // Grafana writes the labels as JSON.
            let value = |field: String| record::parse_json(&field).map_or(Value::String(field), Value::Object);
            let entry = |(name, field): (&String, String)| {
                (name.clone(), if name == "labels" { value(field) } else { field.into() })
            };
            return self.columns.iter().zip(fields).map(entry).collect();
        }
        let mut record = Record::from_iter(fields.pop().map(|line| ("line".to_owned(), line.into())));
        for field in fields {
            let name =
                if Stamp::read(&field).or_else(|| Stamp::read_epoch(&field)).is_some() { "time" } else { "source" };
            record.entry(name).or_insert(field.into());
        }
        record
    }

    /// Reads a row of csvlog from the comma after its time on.
    ///
    /// Source: PostgreSQL 9.6 to 18, `write_csvlog`. Later versions only add columns at the end.
    pub(super) fn read_csvlog(&mut self, row: &str, line: &mut Line) {
        let mut fields = self.fields(row);
        let mut take = |index: usize| fields.get_mut(index).map(std::mem::take).unwrap_or_default();
        (line.program, line.process) = (Some(Program::Postgres), None);
        line.pid = take(3).parse().ok();
        line.level = LogLevel::named(&take(11));
        line.text = take(13);
        line.details = [14, 15, 18].map(&mut take).into_iter().filter(|detail| !detail.is_empty()).collect();
        if let Some(statement) = Some(take(19)).filter(|text| !text.is_empty()) {
            line.set_statement(&statement);
        }
    }

    fn fields(&mut self, row: &str) -> Vec<String> {
        let reader = self.reader.get_or_insert_with(|| Box::new(Reader::new()));
        reader.reset();
        let (mut input, mut output) = (row.as_bytes(), vec![0; row.len() + 1]);
        let (mut fields, mut length) = (Vec::new(), 0);
        loop {
            let (result, read, written) = reader.read_field(input, &mut output[length..]);
            (input, length) = (&input[read..], length + written);
            match result {
                ReadFieldResult::InputEmpty => {}
                ReadFieldResult::Field { .. } => {
                    fields.push(String::from_utf8_lossy(&output[..std::mem::take(&mut length)]).into_owned());
                }
                ReadFieldResult::OutputFull | ReadFieldResult::End => return fields,
            }
        }
    }
}
