//! libpq's password file, `.pgpass`.

use patrolint_formats::input::files;

use crate::client::address::Hidden;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// The lines of a password file.
#[derive(Clone, Debug, Default)]
pub(crate) struct PasswordFile(Vec<Entry>);

#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// Host, port, database and user; `*` stands for any.
    pattern: [String; 4],
    pub password: Hidden,
}

impl Entry {
    pub(super) fn names_host(&self) -> bool {
        self.pattern[0] != "*"
    }
}

impl PasswordFile {
    /// Reads a file. As for libpq, one that is missing or that others can read has no lines.
    pub(super) fn read(path: &str) -> Self {
        #[cfg(unix)]
        if std::fs::metadata(path).is_ok_and(|it| std::os::unix::fs::MetadataExt::mode(&it) & 0o077 != 0) {
            return Self::default();
        }
        Self::parse(&String::from_utf8_lossy(&files::read_regular(path, MAX_FILE_BYTES).unwrap_or_default()))
    }

    pub(super) fn parse(text: &str) -> Self {
        let entry = |line: &str| {
            let mut fields = fields(line).into_iter();
            let pattern = [fields.next()?, fields.next()?, fields.next()?, fields.next()?];
            Some(Entry { pattern, password: Hidden::new(fields.next()?) })
        };
        Self(text.lines().filter(|line| !line.starts_with('#')).filter_map(entry).collect())
    }

    /// The first line that fits host, port, database and user.
    pub(super) fn find(&self, wanted: [&str; 4]) -> Option<&Entry> {
        self.0.iter().find(|entry| entry.pattern.iter().zip(wanted).all(|(own, wanted)| own == "*" || own == wanted))
    }
}

/// Splits at colons; a backslash takes the meaning from the next character.
fn fields(line: &str) -> Vec<String> {
    let (mut fields, mut field, mut letters) = (Vec::new(), String::new(), line.chars());
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => field.push(letters.next().unwrap_or('\\')),
            ':' => fields.push(std::mem::take(&mut field)),
            letter => field.push(letter),
        }
    }
    fields.push(field);
    fields
}
