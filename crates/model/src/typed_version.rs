//! Versions as people type or paste them, such as `v4.1.6`, `pg18` or a package's `18.1-1.pgdg120+1`.

use std::str::FromStr;

use crate::postgresql::parameter::KNOWN_MAJORS;
use crate::postgresql::version::PostgresVersion;
use crate::version::{KNOWN_RELEASES, PatroniVersion};

/// PostgreSQL's first major that Patroni can run. Patroni's own numbers are far below it.
const FIRST_POSTGRES_MAJOR: u16 = 9;

/// PostgreSQL gets one major a year. So many after the newest known one still count as PostgreSQL's.
const FUTURE_POSTGRES_MAJORS: u16 = 10;

/// What can stand before the number, the longer names first.
const PRODUCT_NAMES: [(&str, Product); 5] = [
    ("patroni", Product::Patroni),
    ("postgresql", Product::Postgres),
    ("postgres", Product::Postgres),
    ("pgsql", Product::Postgres),
    ("pg", Product::Postgres),
];

/// A version, and whose it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProductVersion {
    /// A release of Patroni.
    Patroni(PatroniVersion),
    /// A major or a release of PostgreSQL.
    Postgres(PostgresVersion),
}

/// Why a text is not the version that is asked for. The user is to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TypedVersionError {
    /// Either product would do.
    #[error("name a Patroni version such as {}, or a PostgreSQL version such as 18 or 16.4", PatroniVersion::newest())]
    Neither,
    /// Patroni's is asked for.
    #[error("this is not a Patroni version; write it like 4.0.6")]
    NotPatroni,
    /// Only the first number of Patroni's is given. This is the newest known release that has it.
    #[error("this is a major version of Patroni; name one of its releases, such as {0}")]
    OnlyMajor(PatroniVersion),
    /// PostgreSQL's is asked for.
    #[error("this is not a version of PostgreSQL; write it like 16 or 16.4")]
    NotPostgres,
    /// Patroni's is asked for, and PostgreSQL's is given.
    #[error("this is a version of PostgreSQL, not of Patroni; name one such as 4.0.6")]
    OfPostgres,
    /// PostgreSQL's is asked for, and Patroni's is given.
    #[error("this is a version of Patroni, not of PostgreSQL; name one such as 16 or 16.4")]
    OfPatroni,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Product {
    Patroni,
    Postgres,
}

/// A version without what a package or a tag adds.
struct Spelling {
    /// Whose it is, if a name or the first number shows that.
    product: Option<Product>,
    /// Digits and dots.
    numbers: String,
}

/// Reads a version that must be Patroni's.
///
/// # Errors
///
/// It is no version, or PostgreSQL's.
pub fn patroni(text: &str) -> Result<PatroniVersion, TypedVersionError> {
    let spelling = Spelling::of(text).ok_or(TypedVersionError::NotPatroni)?;
    if spelling.product == Some(Product::Postgres) {
        return Err(TypedVersionError::OfPostgres);
    }
    // The releases of one major decide differently, so none of them can stand for it.
    if let Some(newest) = KNOWN_RELEASES.iter().rfind(|known| spelling.numbers == known.major.to_string()) {
        return Err(TypedVersionError::OnlyMajor(*newest));
    }
    spelling.numbers.parse().map_err(|_| TypedVersionError::NotPatroni)
}

/// Reads a version that must be PostgreSQL's. A beta or a release candidate stands for its major.
///
/// # Errors
///
/// It is no version, or Patroni's.
pub fn postgres(text: &str) -> Result<PostgresVersion, TypedVersionError> {
    let Spelling { product, numbers } = Spelling::of(text).ok_or(TypedVersionError::NotPostgres)?;
    if product == Some(Product::Patroni) {
        return Err(TypedVersionError::OfPatroni);
    }
    // Container images add a third number, as in 18.1.0.
    let of_image = || numbers.strip_suffix(".0")?.parse().ok();
    numbers.parse().ok().or_else(of_image).ok_or(TypedVersionError::NotPostgres)
}

impl FromStr for ProductVersion {
    type Err = TypedVersionError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match Spelling::of(text).and_then(|spelling| spelling.product) {
            Some(Product::Patroni) => patroni(text).map(Self::Patroni),
            Some(Product::Postgres) => postgres(text).map(Self::Postgres),
            None => Err(TypedVersionError::Neither),
        }
    }
}

impl Spelling {
    /// `None`: the text is no version, or its name contradicts its number.
    fn of(text: &str) -> Option<Self> {
        let text = text.trim().to_ascii_lowercase();
        let named = PRODUCT_NAMES.iter().find_map(|(name, product)| Some((*product, text.strip_prefix(name)?)));
        let version = named.map_or(text.as_str(), |(_, rest)| rest.trim_start_matches([' ', '-', '_', '=', ':']));
        let version = without_epoch(version);
        let version = version.strip_prefix('v').unwrap_or(version);
        let end = version.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap_or(version.len());
        let (numbers, suffix) = (version[..end].trim_end_matches('.'), &version[end..]);
        let by_number = Product::of_major(numbers.split('.').next()?.parse().ok()?);
        let by_name = named.map(|(product, _)| product);
        if !is_suffix(suffix) || by_name.zip(by_number).is_some_and(|(one, other)| one != other) {
            return None;
        }
        Some(Self { product: by_name.or(by_number), numbers: numbers.to_owned() })
    }
}

impl Product {
    fn of_major(major: u16) -> Option<Self> {
        let last_of_postgres = u16::from(*KNOWN_MAJORS.end()) + FUTURE_POSTGRES_MAJORS;
        if major <= PatroniVersion::newest().major + 1 {
            Some(Self::Patroni)
        } else {
            (FIRST_POSTGRES_MAJOR..=last_of_postgres).contains(&major).then_some(Self::Postgres)
        }
    }
}

/// Packages can begin with a number and a colon, which only orders them.
fn without_epoch(version: &str) -> &str {
    version.split_once(':').filter(|(epoch, _)| epoch.parse::<u8>().is_ok()).map_or(version, |(_, rest)| rest)
}

/// Whether what follows the numbers marks a pre-release or a build: `rc1`, `~beta1-1`, `-1PGDG.rhel9`, `-alpine`, ` (Debian …)`.
fn is_suffix(suffix: &str) -> bool {
    const PRE_RELEASES: [&str; 5] = ["alpha", "beta", "rc", "dev", "post"];
    // In `postgresql18-server-18.1` and `postgresql-18=18.1`, the first number is a part of the package's name.
    let has_other_version = suffix.starts_with("-server") || suffix.contains('=');
    let is_build = suffix.starts_with(['-', '+', '~']) && !has_other_version;
    suffix.is_empty() || is_build || suffix.starts_with(" (") || PRE_RELEASES.iter().any(|it| suffix.starts_with(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_says_whose_it_is() {
        let check = |expected: &str, texts: &[&str]| {
            for text in texts {
                let read = match text.parse() {
                    Ok(ProductVersion::Patroni(version)) => format!("Patroni {version}"),
                    Ok(ProductVersion::Postgres(it)) => {
                        format!("PostgreSQL {}", it.with_minor().unwrap_or(it.to_string()))
                    }
                    Err(_) => "refused".to_owned(),
                };
                assert_eq!(read, expected, "{text}");
            }
        };
        check("PostgreSQL 18", &["18", "v18", "pg18", "PG 18", "postgresql-18", "18+283.pgdg120+1"]);
        check("PostgreSQL 19", &["19beta1", "19rc1", "19devel", "19~beta1-1.pgdg+1"]);
        check("PostgreSQL 18.1", &["18.1-1.pgdg120+1", "1:18.1-1PGDG.rhel9", "18.1.0", "18.1 (Debian 18.1-1)"]);
        check("PostgreSQL 9.6.24", &["9.6.24-1.pgdg90+1"]);
        check("Patroni 4.1.6", &["4.1.6", "v4.1.6", "4.1.6-1.pgdg120+1", "1:4.1.6-1", "patroni==4.1.6", "4.1.6rc1"]);
        check("refused", &["", "4", "8.4", "16.x", "16,4", "18.1.3", "180001", "patroni 18.1", "pg4.1.6", "latest"]);
        check("refused", &["postgresql-18=18.1-1", "99.0.0"]);
    }

    #[test]
    fn the_other_product_is_an_error() {
        assert_eq!(patroni("18.1-1.pgdg120+1"), Err(TypedVersionError::OfPostgres));
        assert_eq!(postgres("v4.1.6"), Err(TypedVersionError::OfPatroni));
    }
}
