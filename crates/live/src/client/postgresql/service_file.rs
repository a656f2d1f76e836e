//! libpq's connection service files. Source: PostgreSQL, `parseServiceInfo` in fe-connect.c, 15.

use std::collections::BTreeMap;
use std::env;

use patrolint_formats::input::files;

const MAX_BYTES: u64 = 1 << 20;

/// Where the packages of Debian, of PostgreSQL's RPM repository and of Red Hat look for the system's file.
const SYSTEM_FOLDERS: [&str; 3] = ["/etc/postgresql-common", "/etc/sysconfig/pgsql", "/etc"];

/// The parameters of a service, from the first file that has it.
pub(super) fn find(service: &str) -> Option<BTreeMap<String, String>> {
    let of_user =
        env::var("PGSERVICEFILE").or_else(|_| env::var("HOME").map(|home| format!("{home}/.pg_service.conf")));
    let folders = env::var("PGSYSCONFDIR").map_or_else(|_| SYSTEM_FOLDERS.map(str::to_owned).to_vec(), |it| vec![it]);
    let paths = of_user.into_iter().chain(folders.into_iter().map(|folder| format!("{folder}/pg_service.conf")));
    let mut texts = paths.filter_map(|path| String::from_utf8(files::read_regular(&path, MAX_BYTES).ok()?).ok());
    texts.find_map(|text| section(&text, service))?.ok()
}

/// A line that is not `name=value`, such as a lookup in LDAP, is an error. The first value of a name counts.
fn section(text: &str, service: &str) -> Option<Result<BTreeMap<String, String>, ()>> {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.find(|line| line.starts_with(&format!("[{service}]")))?;
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let pair = |line: &str| {
        let (name, value) = line.split_once('=').filter(|(name, _)| is_name(name)).ok_or(())?;
        Ok((name.to_owned(), value.to_owned()))
    };
    Some(Vec::from_iter(lines.take_while(|line| !line.starts_with('['))).into_iter().rev().map(pair).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_ends_at_the_next_one() {
        let text = "[app]\n# comment\nuser=web\nuser=late\n[bad]\nsslmode = require\n";
        assert_eq!(section(text, "app"), Some(Ok([("user".to_owned(), "web".to_owned())].into())));
        assert_eq!((section(text, "bad"), section(text, "ap")), (Some(Err(())), None));
    }
}
