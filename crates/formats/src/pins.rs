//! What a file states about the releases of Patroni and PostgreSQL: requirements, install commands, image tags and variables.

use std::sync::LazyLock;

use regex::Regex;

use patrolint_model::syntax::pattern::compiled;

use crate::forms::FileName;

/// A longer line is data, not something that a person maintains.
const MAX_LINE_BYTES: usize = 1000;

/// A file with more statements is a catalogue of releases.
const MAX_PER_FILE: usize = 100;

/// The extensions of files that install something or set variables.
const EXTENSIONS: [&str; 17] = [
    "bash", "cfg", "env", "hcl", "in", "ini", "j2", "lock", "mk", "sh", "tf", "tfvars", "toml", "tpl", "txt", "yaml",
    "yml",
];

/// What is installed for tests and documentation is not what is deployed.
const OTHER_FOLDERS: [&str; 8] = [".circleci", ".github", "doc", "docs", "e2e", "molecule", "test", "tests"];

/// What a statement is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantNames)]
pub enum Software {
    /// Patroni.
    Patroni,
    /// PostgreSQL.
    #[strum(serialize = "PostgreSQL")]
    Postgres,
}

impl Software {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

/// How a release is stated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinKind {
    /// As a package to install, or an image that has only that release.
    Package,
    /// As the tag of an image, which can also be the image's own version.
    Image,
    /// As the value of a variable.
    Variable,
}

/// A line that decides which release is installed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinStatement {
    /// What it is about.
    pub software: Software,
    /// How it is stated.
    pub kind: PinKind,
    /// The release; `None`: a range, or the latest one.
    pub version: Option<String>,
    /// The file.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
}

/// A line without one of these words, in any case, states nothing about Patroni or about the PostgreSQL that it runs.
const KEYWORDS: [&str; 9] = [
    "patroni",
    "spilo",
    "postgres_version",
    "postgresql_version",
    "postgres_major_version",
    "postgresql_major_version",
    "pg_version",
    "pgversion",
    "pg_major",
];

// Compiling one of these expressions costs more than reading a whole configuration. So each is compiled on its own, and only
// after a plain search has found a line that it could match.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    compiled(
        r#"(?ix-u) ^ (?: (?:export|arg|env|-) \s+ )? ["']?
           (?: (patroni_? (?:(?:install|package|pip)_)? version)
             | (?:patroni_)? postgres(?:ql)?_ (?:major_)? version | pg_?version | pg_major )
           ["']? \s* [?:]?[:=] \s* ["']? (?:==|v)? ([\w.*<>=~-]*)"#,
    )
});
static PACKAGE: LazyLock<Regex> = LazyLock::new(|| {
    compiled(
        r#"(?-u)(?:^|[\s"'=])(?:python3-)?patroni(?:\[[\w,\s{}$-]*\])?(?:\s*===?\s*|=|-)(\d+\.\d+\.\d+)(?:$|[\s"',;\\*+-])"#,
    )
});
static OPEN_PACKAGE: LazyLock<Regex> = LazyLock::new(|| {
    compiled(
        r#"(?x-u) (?:^|[\s"']) patroni (?:\[[\w,\s-]*\])? \s* (?: [<>~!]= | [<>] | ==[\d.]*\* ) \s* (?:\d|$|["'])
         | \b(?:pip3?|pipx|apt|apt-get|apk|dnf|microdnf|yum|zypper)\b [[:print:]]* \b(?:install|add)\b [[:print:]]*
           [\s"'] patroni (?:\[[\w,\s-]*\])? (?:$|["']|\s+[\w"\\&|;-])
         | ^ patroni (?:\[[\w,\s-]*\])? $"#,
    )
});
static PATRONI_IMAGE: LazyLock<Regex> =
    LazyLock::new(|| compiled(r#"(?-u)[\s"'/-]patroni:v?(\d+\.\d+\.\d+)(?:$|[\s"'@_-])"#));
static SPILO_IMAGE: LazyLock<Regex> = LazyLock::new(|| compiled(r#"(?-u)[\s"'/]spilo-(?:cdp-)?(\d\d)(?:$|[\s"':@])"#));
static POSTGRES_IMAGE: LazyLock<Regex> = LazyLock::new(|| compiled(r#"(?-u)[\s"'/]postgres:(\d\d)(?:$|[\s"'.@-])"#));

/// The statements of a file.
pub fn statements(file: &str, text: &str) -> Vec<PinStatement> {
    if !is_considered(file) || !has_keyword(text) {
        return Vec::new();
    }
    let (mut found, mut servers) = (Vec::new(), Vec::new());
    for (index, line) in text.lines().enumerate().filter(|(_, line)| line.len() <= MAX_LINE_BYTES) {
        let line = line.trim_start().split(" #").next().unwrap_or_default().trim_end();
        if line.starts_with(['#', ';']) {
            continue;
        }
        let statement = |(software, kind, version): (Software, PinKind, Option<&str>)| PinStatement {
            software,
            kind,
            version: version.map(str::to_owned),
            file: file.to_owned(),
            line: index + 1,
        };
        let packages = line.split([' ', '"', '\'', '=', ',', ';']).filter_map(|word| word.strip_prefix("postgresql"));
        let majors = packages.map(|rest| rest.trim_start_matches('-').trim_end_matches("-server"));
        let majors = majors.filter(|it| it.parse::<u8>().is_ok()).chain(image(&POSTGRES_IMAGE, "postgres:", line));
        servers.extend(majors.map(|major| statement((Software::Postgres, PinKind::Package, Some(major)))));
        if has_keyword(line) {
            found.extend(of_line(line).map(statement));
        }
        if MAX_PER_FILE < found.len() + servers.len() {
            return Vec::new();
        }
    }
    // Unless Patroni is installed beside it, a package or the official image is a client or another database.
    let is_dockerfile = file.to_ascii_lowercase().contains("dockerfile") && text.contains("patroni");
    if is_dockerfile || found.iter().any(|it| it.kind == PinKind::Package) {
        found.append(&mut servers);
    }
    found
}

fn has_keyword(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    KEYWORDS.iter().any(|keyword| text.contains(keyword))
}

fn of_line(line: &str) -> Option<(Software, PinKind, Option<&str>)> {
    let lower_case = line.to_ascii_lowercase();
    if (lower_case.contains("version") || lower_case.contains("pg_major"))
        && let Some(variable) = VARIABLE.captures(line)
    {
        let software = if variable.get(1).is_some() { Software::Patroni } else { Software::Postgres };
        // A value that begins with `$` or `{` comes from another variable.
        let value = variable.get(2).map(|value| value.as_str()).filter(|value| !value.is_empty())?;
        return Some((
            software,
            PinKind::Variable,
            Some(value).filter(|it| it.starts_with(|first: char| first.is_ascii_digit())),
        ));
    }
    if let Some(version) = image(&PATRONI_IMAGE, "patroni:", line) {
        return Some((Software::Patroni, PinKind::Image, Some(version)));
    }
    if let Some(major) = image(&SPILO_IMAGE, "spilo-", line) {
        return Some((Software::Postgres, PinKind::Image, Some(major)));
    }
    if !may_name_package(line) {
        return None;
    }
    match PACKAGE.captures(line) {
        Some(package) => Some((Software::Patroni, PinKind::Package, Some(package.get(1)?.as_str()))),
        None => OPEN_PACKAGE.is_match(line).then_some((Software::Patroni, PinKind::Package, None)),
    }
}

/// Whether `patroni` stands alone, follows an install command, or comes before extras or a version. In a configuration it is
/// nearly always a part of a path or a name instead.
fn may_name_package(line: &str) -> bool {
    let is_followed_by_version = |rest: &str| {
        rest.trim_start().starts_with(['[', '=', '<', '>', '~', '!'])
            || rest.strip_prefix('-').is_some_and(|rest| {
                rest.trim_start_matches(|it: char| it.is_ascii_digit())
                    .strip_prefix('.')
                    .is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()))
            })
    };
    let has_command = line.split(|it: char| !it.is_ascii_alphanumeric()).any(|word| word == "install" || word == "add");
    line == "patroni" || line.split("patroni").skip(1).any(|rest| has_command || is_followed_by_version(rest))
}

/// The version in the name of an image. `name` is a text that `pattern` requires.
fn image<'a>(pattern: &LazyLock<Regex>, name: &str, line: &'a str) -> Option<&'a str> {
    let names_image =
        line.starts_with("FROM ") || ["image", "Image", "IMAGE", "repository"].iter().any(|word| line.contains(word));
    let found = if names_image && line.contains(name) { pattern.captures(line) } else { None };
    Some(found?.get(1)?.as_str())
}

fn is_considered(file: &str) -> bool {
    let mut parts = file.rsplit('/');
    let name = parts.next().unwrap_or_default();
    let is_of_kind = match name.rsplit_once('.') {
        _ if ["Dockerfile", "dockerfile", "Containerfile", ".env"].iter().any(|word| name.contains(word)) => true,
        Some((stem, "txt")) => {
            stem.contains("requirements") || stem.contains("constraints") || file.contains("requirements/")
        }
        Some((_, extension)) => EXTENSIONS.contains(&extension),
        None => !FileName::of(file, false).is_documentation(),
    };
    is_of_kind && !parts.any(|folder| OTHER_FOLDERS.contains(&folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_that_state_a_release() {
        let check = |line: &str, expect: &[Option<&str>]| {
            let found = statements("Dockerfile", line);
            assert_eq!(found.iter().map(|it| it.version.as_deref()).collect::<Vec<_>>(), expect, "{line}");
        };
        for line in [
            "patroni==3.3.2",
            "RUN pip install 'patroni[etcd3, psycopg3]==3.3.2' requests",
            "RUN apt-get install -y patroni=3.3.2-1.pgdg120+1",
            "RUN dnf install -y patroni-3.3.2 patroni-etcd",
            "ARG PATRONI_VERSION=3.3.2",
            "patroni_version: \"3.3.2\"  # tested",
            "FROM registry.example.com/db/patroni:v3.3.2-pg16",
        ] {
            check(line, &[Some("3.3.2")]);
        }
        for line in ["patroni>=3.0", "patroni==3.3.*", "RUN pip3 install patroni[etcd]", "patroni_version: latest"] {
            check(line, &[None]);
        }
        for line in
            ["# patroni==3.3.2", "RUN pip install patroni==${VERSION}", "check_patroni==2.0.0", "FROM postgres:16"]
        {
            check(line, &[]);
        }
        check("FROM postgres:16-bookworm\nCOPY patroni.yml /", &[Some("16")]);
        check("image: ghcr.io/zalando/spilo-17:4.0-p2", &[Some("17")]);
    }

    #[test]
    fn the_plain_search_passes_packages_and_no_line_of_a_configuration() {
        for before in ["", "RUN apk add ", "pip install '", "  - python3-", "name="] {
            for after in ["", "[etcd]", " == 3.3.2", "-3.3.2", "=3.3.2-1", " >= 3", "~=3.3", "!=4", " etcd", "'"] {
                let line = format!("{before}patroni{after}");
                assert!(may_name_package(&line) || !PACKAGE.is_match(&line) && !OPEN_PACKAGE.is_match(&line), "{line}");
            }
        }
        for line in ["scope: patroni", "connect_address: patroni-1.example:8008", "data_dir: /var/lib/patroni/16"] {
            assert!(!may_name_package(line), "{line}");
        }
    }
}
