//! The values that `pgbackrest archive-push` accepts in a file.
//!
//! Source: pgBackRest 2.45, as compared in tests/live/suites/refused_files.py, and src/config/common.c of 2.60.

/// The options of `archive-push` that take `y` or `n`, without the number of a repository. It ignores those of other commands.
const SWITCHES: &str = "archive-async archive-check archive-header-check archive-mode-check compress log-subprocess \
    log-timestamp neutral-umask repo-storage-verify-tls sck-keep-alive";

/// Its usual options that take one value.
const SINGLE_VALUES: &str = "archive-push-queue-max archive-timeout buffer-size compress-level compress-level-network \
    compress-type db-timeout io-timeout lock-path log-level-console log-level-file log-level-stderr log-path pg-path \
    process-max protocol-timeout repo-azure-account repo-azure-container repo-azure-key repo-cipher-pass repo-cipher-type \
    repo-gcs-bucket repo-gcs-key repo-host repo-host-port repo-host-type repo-host-user repo-path repo-s3-bucket \
    repo-s3-endpoint repo-s3-key repo-s3-key-secret repo-s3-region repo-s3-uri-style repo-type spool-path";

/// An option of a repository, its value, and the options that it then requires.
pub(crate) const REQUIREMENTS: [(&str, &str, &[&str]); 4] = [
    ("cipher-type", "aes-256-cbc", &["cipher-pass"]),
    ("type", "azure", &["azure-account", "azure-container"]),
    ("type", "gcs", &["gcs-bucket"]),
    ("type", "s3", &["s3-bucket", "s3-endpoint", "s3-region"]),
];

/// The kinds of repository. A newer release may have more.
pub(crate) const REPOSITORY_TYPES: [&str; 6] = ["azure", "cifs", "gcs", "posix", "s3", "sftp"];

/// Why `archive-push` refuses this value of an option in a file.
pub(crate) fn value_problem(name: &str, value: &str, is_repeated: bool) -> Option<&'static str> {
    let (group, rest) = name.split_at(name.find('-').unwrap_or(0));
    let name = [group.trim_end_matches(|it: char| it.is_ascii_digit()), rest].concat();
    let is_among = |names: &str| names.split(' ').any(|known| known == name);
    match value {
        _ if !is_among(SWITCHES) && !is_among(SINGLE_VALUES) => None,
        _ if is_repeated => Some("repeated"),
        "" => Some("empty"),
        _ if !is_among(SWITCHES) => (!is_valid(&name, value)).then_some("invalid"),
        "y" | "n" => None,
        _ => Some("not_boolean"),
    }
}

/// Quotes and a comment at the end of the line are a part of the value.
fn is_valid(name: &str, value: &str) -> bool {
    let is_among = |values: &str| values.split(' ').any(|known| known == value);
    match name {
        "archive-push-queue-max" => size_bytes(value).is_some(),
        "buffer-size" => {
            size_bytes(value).is_some_and(|it| it.is_power_of_two() && (16 << 10..=16 << 20).contains(&it))
        }
        "compress-level" | "compress-level-network" => value.parse().is_ok_and(|level: i8| (-7..=22).contains(&level)),
        "compress-type" => is_among("none bz2 gz lz4 zst"),
        "process-max" => value.parse().is_ok_and(|count: u16| (1..=999).contains(&count)),
        "repo-cipher-type" => is_among("none aes-256-cbc"),
        "repo-type" => value.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit()),
        "lock-path" | "log-path" | "pg-path" | "repo-path" => value.starts_with('/') && !value.contains("//"),
        _ if name.starts_with("log-level-") => is_among("off error warn info detail debug trace"),
        // pgBackRest 2.45 ignores what follows the number.
        _ if name.ends_with("-timeout") => value.starts_with(|letter: char| letter.is_ascii_digit() || letter == '.'),
        _ => true,
    }
}

/// The bytes of a size such as `4GiB`, if the unit is valid.
fn size_bytes(size: &str) -> Option<u64> {
    let (number, unit) = size.split_at(size.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(size.len()));
    let unit = unit.to_ascii_lowercase();
    let power = ['k', 'm', 'g', 't', 'p'].iter().position(|prefix| unit.starts_with(*prefix)).map_or(0, |it| it + 1);
    let number: u64 = number.parse().ok().filter(|_| matches!(&unit[power.min(1)..], "" | "b" | "ib"))?;
    number.checked_mul(1 << (10 * power))
}

/// Whether this kind of compression has the level.
pub(crate) fn has_level(kind: &str, level: &str) -> bool {
    let levels = match kind {
        "bz2" => 1..=9,
        "gz" => -1..=9,
        "lz4" => -5..=12,
        _ => return true,
    };
    level.parse().is_ok_and(|level: i8| levels.contains(&level))
}

/// Whether only old releases accept this value. 2.60 wants a time as a whole number with an optional unit.
pub(crate) fn is_outdated(name: &str, value: &str) -> bool {
    let unit = value.trim_start_matches(|letter: char| letter.is_ascii_digit()).to_ascii_lowercase();
    let is_time = ["archive-timeout", "db-timeout", "io-timeout", "protocol-timeout"].contains(&name);
    is_time && !["", "ms", "s", "m", "h", "d", "w"].contains(&unit.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_the_limits_of_pgbackrest() {
        let problems = ["16MiB", "32MiB", "8k", "65536"].map(|size| value_problem("buffer-size", size, false));
        assert_eq!(problems, [None, Some("invalid"), Some("invalid"), None]);
        assert_eq!(
            [("gz", "12"), ("gz", "-3"), ("lz4", "12")].map(|(kind, it)| has_level(kind, it)),
            [false, false, true]
        );
        let times = ["60", "2M", "60sec", "1.5", "60 # slow"].map(|time| is_outdated("io-timeout", time));
        assert_eq!(times, [false, false, true, true, true]);
    }
}
