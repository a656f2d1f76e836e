//! What a file states about the releases of Patroni and PostgreSQL: requirements, install commands, image tags and variables.

use std::sync::LazyLock;

use regex::Regex;

use crate::parse::forms::FileName;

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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Software {
    /// Patroni.
    Patroni,
    /// PostgreSQL.
    Postgres,
}

impl Software {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Patroni => "Patroni",
            Self::Postgres => "PostgreSQL",
        }
    }
}

/// How a release is stated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinKind {
    /// As a package to install.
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

struct Patterns {
    any: Regex,
    variable: Regex,
    package: Regex,
    open_package: Regex,
    patroni_image: Regex,
    spilo_image: Regex,
    postgres_image: Regex,
}

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let pattern = |text: &str| Regex::new(text).ok();
    Some(Patterns {
        any: pattern(r"(?i-u)patroni|spilo|postgres(ql)?_(major_)?version|pg_?version|pg_major")?,
        variable: pattern(
            r#"(?ix-u) ^ (?: (?:export|arg|env|-) \s+ )? ["']?
               (?: (patroni_? (?:(?:install|package|pip)_)? version)
                 | (?:patroni_)? postgres(?:ql)?_ (?:major_)? version | pg_?version | pg_major )
               ["']? \s* [?:]?[:=] \s* ["']? (?:==|v)? ([\w.*<>=~-]*)"#,
        )?,
        package: pattern(
            r#"(?-u)(?:^|[\s"'=])(?:python3-)?patroni(?:\[[\w,\s{}$-]*\])?(?:\s*===?\s*|=|-)(\d+\.\d+\.\d+)(?:$|[\s"',;\\*+-])"#,
        )?,
        open_package: pattern(
            r#"(?x-u) (?:^|[\s"']) patroni (?:\[[\w,\s-]*\])? \s* (?: [<>~!]= | [<>] | ==[\d.]*\* ) \s* (?:\d|$|["'])
             | \b(?:pip3?|pipx|apt|apt-get|apk|dnf|microdnf|yum|zypper)\b [[:print:]]* \b(?:install|add)\b [[:print:]]*
               [\s"'] patroni (?:\[[\w,\s-]*\])? (?:$|["']|\s+[\w"\\&|;-])
             | ^ patroni (?:\[[\w,\s-]*\])? $"#,
        )?,
        patroni_image: pattern(r#"(?-u)[\s"'/-]patroni:v?(\d+\.\d+\.\d+)(?:$|[\s"'@_-])"#)?,
        spilo_image: pattern(r#"(?-u)[\s"'/]spilo-(?:cdp-)?(\d\d)(?:$|[\s"':@])"#)?,
        postgres_image: pattern(r#"(?-u)[\s"'/]postgres:(\d\d)(?:$|[\s"'.@-])"#)?,
    })
});

/// The statements of a file.
pub fn statements(file: &str, text: &str) -> Vec<PinStatement> {
    let Some(patterns) = PATTERNS.as_ref().filter(|patterns| is_considered(file) && patterns.any.is_match(text)) else {
        return Vec::new();
    };
    let (mut found, mut base_images) = (Vec::new(), Vec::new());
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
        if let Some(major) = image(&patterns.postgres_image, line) {
            base_images.push(statement((Software::Postgres, PinKind::Image, Some(major))));
        } else if patterns.any.is_match(line) {
            found.extend(of_line(patterns, line).map(statement));
        }
        if MAX_PER_FILE < found.len() + base_images.len() {
            return Vec::new();
        }
    }
    // The official image has no Patroni. Unless Patroni is installed into it, it is a client or another database.
    let is_dockerfile = file.to_ascii_lowercase().contains("dockerfile") && text.contains("patroni");
    if is_dockerfile || found.iter().any(|it| it.kind == PinKind::Package) {
        found.append(&mut base_images);
    }
    found
}

fn of_line<'a>(patterns: &Patterns, line: &'a str) -> Option<(Software, PinKind, Option<&'a str>)> {
    if let Some(variable) = patterns.variable.captures(line) {
        let software = if variable.get(1).is_some() { Software::Patroni } else { Software::Postgres };
        // A value that begins with `$` or `{` comes from another variable.
        let value = variable.get(2).map(|value| value.as_str()).filter(|value| !value.is_empty())?;
        return Some((
            software,
            PinKind::Variable,
            Some(value).filter(|it| it.starts_with(|first: char| first.is_ascii_digit())),
        ));
    }
    let package =
        || Some((Software::Patroni, PinKind::Package, Some(patterns.package.captures(line)?.get(1)?.as_str())));
    let open = || patterns.open_package.is_match(line).then_some((Software::Patroni, PinKind::Package, None));
    let patroni = || Some((Software::Patroni, PinKind::Image, Some(image(&patterns.patroni_image, line)?)));
    let spilo = || Some((Software::Postgres, PinKind::Image, Some(image(&patterns.spilo_image, line)?)));
    patroni().or_else(spilo).or_else(package).or_else(open)
}

/// The version in the name of an image.
fn image<'a>(pattern: &Regex, line: &'a str) -> Option<&'a str> {
    (line.starts_with("FROM ") || ["image", "Image", "IMAGE", "repository"].iter().any(|word| line.contains(word)))
        .then_some(())?;
    Some(pattern.captures(line)?.get(1)?.as_str())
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
    }
}
