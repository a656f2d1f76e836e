//! Paths of files as other files name them.

/// The path before the last slash; empty if there is none.
pub fn directory(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// The part of a path behind the last slash.
pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The path that a file names, seen from its own directory; `None`: it leads out of the input.
pub fn resolved(file: &str, path: &str) -> Option<String> {
    if path.starts_with(['/', '~']) {
        return None;
    }
    let mut parts: Vec<&str> = directory(file).split('/').filter(|part| !part.is_empty()).collect();
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        match part {
            ".." => drop(parts.pop()?),
            part => parts.push(part),
        }
    }
    let root = if file.starts_with('/') { "/" } else { "" };
    Some(format!("{root}{}", parts.join("/")))
}

/// The one of several files that is nearest to another one; `None`: there is none, or several are equally near.
pub fn nearest<'a, T>(file: &str, found: impl Iterator<Item = (&'a str, T)>) -> Option<T> {
    let shared = |other: &str| {
        let mut pairs = directory(file).split('/').zip(directory(other).split('/'));
        let shared = pairs.by_ref().take_while(|(one, two)| one == two).count();
        // Of two files as near, the one above comes before those in folders of their own.
        (other == file, shared, std::cmp::Reverse(directory(other).split('/').count()))
    };
    let mut found: Vec<_> = found.map(|(other, value)| (shared(other), value)).collect();
    found.sort_by(|(one, _), (other, _)| other.cmp(one));
    let is_tie = found.len() > 1 && found[0].0 == found[1].0;
    found.into_iter().next().filter(|_| !is_tie).map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_those_of_the_input() {
        let check = |file: &str, path: &str, expect: Option<&str>| {
            assert_eq!(resolved(file, path).as_deref(), expect, "{file} {path}");
        };
        check("compose.yml", "./config/patroni.yml", Some("config/patroni.yml"));
        check("a/b/compose.yml", "../patroni.yml", Some("a/patroni.yml"));
        check("/srv/compose.yml", "patroni.yml", Some("/srv/patroni.yml"));
        check("compose.yml", "../patroni.yml", None);
        check("compose.yml", "/etc/patroni.yml", None);
    }

    #[test]
    fn the_nearest_counts_if_there_is_one() {
        let check = |files: &[&str], expect: Option<&str>| {
            assert_eq!(nearest("a/b/x", files.iter().map(|file| (*file, *file))), expect, "{files:?}");
        };
        check(&["a/c", "a/b/y"], Some("a/b/y"));
        check(&["a/b/y", "a/b/z"], None);
        check(&["a/b/y", "a/b/x"], Some("a/b/x"));
        check(&[], None);
    }
}
