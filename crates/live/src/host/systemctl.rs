//! Asks systemd about units, with `systemctl show`.

use std::io::{self, Read};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use patrolint_formats::input::child_process::ChildProcess;

use crate::host::process::PatroniCommand;

/// The names under which packages and playbooks install Patroni's unit.
pub(crate) const PATRONI_UNITS: [&str; 3] = ["patroni.service", "percona-patroni.service", "patroni@*.service"];

const PROPERTIES: &str = "Id,LoadState,ActiveState,UnitFileState,NeedDaemonReload,ExecStart,ExecStartPre,Environment,\
                          EnvironmentFiles,WorkingDirectory,RuntimeDirectory,KillMode,TimeoutStopUSec,WantedBy,RequiredBy,\
                          Requires,Requisite,BindsTo,PartOf,Type,User,RootDirectory,RootImage";

const TIMEOUT: Duration = Duration::from_secs(2);

const MAX_OUTPUT_BYTES: u64 = 4 << 20;

/// The properties of a unit. They may contain secrets.
#[derive(Clone, Default)]
pub(crate) struct Unit(Vec<(String, String)>);

/// Why systemd gave no answer. The environment is to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SystemctlError {
    /// The program is missing or cannot be started.
    #[error("cannot run systemctl: {0}")]
    Start(io::ErrorKind),
    /// It ended with an error.
    #[error("systemctl show failed")]
    Failed,
    /// It hangs.
    #[error("systemctl did not answer within {} s", TIMEOUT.as_secs())]
    Timeout,
}

/// Whether this machine was booted with systemd, as `sd_booted` decides it.
pub(crate) fn is_booted() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

/// Whether that systemd runs in a container.
pub(crate) fn is_container() -> bool {
    Path::new("/run/systemd/container").exists()
}

/// The units with these names or patterns that exist.
///
/// # Errors
///
/// systemctl fails or hangs.
pub(crate) fn show(names: &[&str]) -> Result<Vec<Unit>, SystemctlError> {
    let program = ["/usr/bin/systemctl", "/bin/systemctl"].into_iter().find(|path| Path::new(path).exists());
    let mut command = Command::new(program.unwrap_or("systemctl"));
    // Without --all, a pattern does not match inactive units.
    command.args(["show", "--all", "--no-pager", "--property", PROPERTIES, "--"]).args(names);
    let mut process =
        ChildProcess::start(&mut command, TIMEOUT).map_err(|error| SystemctlError::Start(error.kind()))?;
    let mut output = Vec::new();
    process.by_ref().take(MAX_OUTPUT_BYTES).read_to_end(&mut output).map_err(|_| SystemctlError::Timeout)?;
    if process.finish().code != Some(0) {
        return Err(SystemctlError::Failed);
    }
    Ok(parse(&String::from_utf8_lossy(&output)))
}

/// Reads the output of `systemctl show`, in which an empty line separates the units.
pub(crate) fn parse(text: &str) -> Vec<Unit> {
    let mut units: Vec<Unit> = Vec::new();
    for block in text.split("\n\n") {
        let properties = block.lines().filter_map(|line| line.split_once('='));
        let unit = Unit(properties.map(|(name, value)| (name.to_owned(), value.to_owned())).collect());
        // An alias is shown under the name of its unit.
        let is_known = units.iter().any(|known| known.name() == unit.name());
        if !is_known && !matches!(unit.get("LoadState"), "" | "not-found") {
            units.push(unit);
        }
    }
    units
}

impl Unit {
    /// Its name, such as `patroni.service`.
    pub fn name(&self) -> &str {
        self.get("Id")
    }

    /// A property; empty if it is not set.
    pub fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// The values of a property that has a line for each, such as `ExecStartPre`.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, value)| known == name && !value.is_empty()).map(|(_, value)| value.as_str())
    }

    /// Whether it is running.
    pub fn is_active(&self) -> bool {
        matches!(self.get("ActiveState"), "active" | "reloading")
    }

    /// Whether it starts at boot, by itself or because another unit pulls it in.
    pub fn starts_at_boot(&self) -> bool {
        match self.get("UnitFileState") {
            "enabled" | "generated" => true,
            "masked" | "masked-runtime" | "transient" | "enabled-runtime" => false,
            _ => !self.get("WantedBy").is_empty() || !self.get("RequiredBy").is_empty(),
        }
    }

    /// `TimeoutStopSec` in seconds; `None` if there is no limit.
    pub fn stop_timeout_seconds(&self) -> Option<u64> {
        let milliseconds = |part: &str| {
            let (number, unit) = part.split_at(part.find(|it: char| it.is_ascii_alphabetic())?);
            let units = [("ms", 1e0), ("s", 1e3), ("min", 6e4), ("h", 36e5), ("d", 864e5), ("w", 6048e5)];
            Some(number.parse::<f64>().ok()? * units.iter().find(|(name, _)| *name == unit)?.1)
        };
        let total: f64 = self.get("TimeoutStopUSec").split(' ').map(milliseconds).sum::<Option<f64>>()?;
        Some((total / 1e3) as u64)
    }

    /// The variables of `Environment=`. systemctl quotes those that contain blanks.
    pub fn variables(&self) -> Vec<(String, String)> {
        let mut words = vec![String::new()];
        let mut is_quoted = false;
        let mut characters = self.get("Environment").chars();
        while let Some(character) = characters.next() {
            match character {
                '"' => is_quoted = !is_quoted,
                ' ' if !is_quoted => words.push(String::new()),
                _ => {
                    let escaped = || characters.next().map(|next| if next == 'n' { '\n' } else { next });
                    let character = (character == '\\').then(escaped).flatten().unwrap_or(character);
                    words.last_mut().into_iter().for_each(|word| word.push(character));
                }
            }
        }
        let pairs = words.iter().filter_map(|word| word.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// The paths of `EnvironmentFile=`.
    pub fn environment_files(&self) -> impl Iterator<Item = &str> {
        self.all("EnvironmentFiles").map(|line| line.rsplit_once(" (ignore_errors=").map_or(line, |(path, _)| path))
    }

    /// The programs of a property such as `ExecStartPre`, without those whose failure is ignored.
    pub fn required_programs<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let required = self.all(name).filter(|line| line.contains(" ; ignore_errors=no"));
        required.filter_map(|line| line.strip_prefix("{ path=")?.split(" ; ").next())
    }

    /// How it starts Patroni, also behind a wrapper such as `env`; `None` if it starts something else.
    pub fn patroni_command(&self) -> Option<PatroniCommand> {
        let mut line = self.get("ExecStart").split_once("argv[]=")?.1.split(" ; ").next()?.to_owned();
        for (name, value) in self.variables() {
            line = line.replace(&format!("${{{name}}}"), &value).replace(&format!("${name}"), &value);
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        (0..words.len()).find_map(|start| PatroniCommand::parse(&words[start..]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOWN: &str = "TimeoutStopUSec=1min 30s\n\
        ExecStart={ path=/usr/bin/patroni ; argv[]=/usr/bin/patroni ${FILE} ; ignore_errors=no ; start_time=[n/a] ; \
        stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }\n\
        Environment=FILE=/etc/patroni/config.yml \"PATRONI_NAME=a \\\"b\\\"\"\n\
        EnvironmentFiles=/etc/patroni_env.conf (ignore_errors=yes)\n\
        KillMode=process\nId=patroni.service\nLoadState=loaded\nActiveState=active\nUnitFileState=disabled\n\
        \n\
        TimeoutStopUSec=1min 30s\nId=percona-patroni.service\nLoadState=not-found\nActiveState=inactive\n\
        \n\
        TimeoutStopUSec=infinity\nId=etcd.service\nWantedBy=multi-user.target\nLoadState=loaded\nUnitFileState=enabled\n";

    #[test]
    fn units_that_exist_are_read() {
        let units = parse(SHOWN);
        let facts: Vec<_> =
            units.iter().map(|it| (it.name(), it.starts_at_boot(), it.stop_timeout_seconds())).collect();
        assert_eq!(facts, [("patroni.service", false, Some(90)), ("etcd.service", true, None)]);
    }

    #[test]
    fn the_command_and_the_environment_are_read() {
        let unit = parse(SHOWN).remove(0);
        assert_eq!(unit.patroni_command().unwrap().configuration.unwrap(), "/etc/patroni/config.yml");
        assert_eq!(unit.variables()[1], ("PATRONI_NAME".to_owned(), "a \"b\"".to_owned()));
        assert_eq!(unit.environment_files().collect::<Vec<_>>(), ["/etc/patroni_env.conf"]);
    }
}
