//! Where another major version of PostgreSQL has its programs and its data.

use serde::{Deserialize, Serialize};

/// Where a member keeps its data and its configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct DataDirectories {
    /// The data directory.
    pub data_dir: String,
    /// The directory of postgresql.conf.
    pub config_dir: String,
}

impl DataDirectories {
    /// The paths after an upgrade. They change only if both name the old major, because each can refer to the other.
    pub fn upgraded(&self, old: u8, new: u8) -> Self {
        match (renumbered(&self.data_dir, old, new), renumbered(&self.config_dir, old, new)) {
            (Some(data_dir), Some(config_dir)) => Self { data_dir, config_dir },
            _ => self.clone(),
        }
    }
}

/// Where the programs of the new major can be, the most likely place first. The last two are those of Debian and Red Hat.
pub fn bin_dirs(present: Option<&str>, old: u8, new: u8) -> Vec<String> {
    let packaged = [format!("/usr/lib/postgresql/{new}/bin"), format!("/usr/pgsql-{new}/bin")];
    present.and_then(|path| renumbered(path, old, new)).into_iter().chain(packaged).collect()
}

/// The path with the new major in the last place where the old one is a word, or ends one such as `pg15`.
fn renumbered(path: &str, old: u8, new: u8) -> Option<String> {
    let old = old.to_string();
    let (start, _) = path.rmatch_indices(&old).find(|(start, _)| {
        let (before, after) = (&path[..*start], &path[start + old.len()..]);
        let begins = ["/", "-", "_", "pg", "sql", "postgres", "data"].iter().any(|it| before.ends_with(it));
        begins && (after.is_empty() || after.starts_with(['/', '-', '_']))
    })?;
    Some(format!("{}{new}{}", &path[..start], &path[start + old.len()..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_version_is_renumbered() {
        let renamed = |path| renumbered(path, 15, 18);
        assert_eq!(renamed("/var/lib/postgresql/15/main").as_deref(), Some("/var/lib/postgresql/18/main"));
        assert_eq!(renamed("/usr/pgsql-15/bin").as_deref(), Some("/usr/pgsql-18/bin"));
        assert_eq!(renamed("/data/pg15").as_deref(), Some("/data/pg18"));
        assert_eq!(
            [renamed("/mnt/disk15/data"), renamed("/srv/2015/db"), renamed("/opt/15.4/bin")],
            [None, None, None]
        );
    }
}
