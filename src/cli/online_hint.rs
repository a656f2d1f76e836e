//! Suggests the user's own command with `--online`, when the input lacks the state of the cluster.

use patrolint_model::secrets::prose;
use patrolint_model::syntax::shell::quoted;

/// What has to change in a command besides adding `--online`.
#[derive(Debug, Default)]
pub(super) struct OnlineHint {
    /// A path that needs `-c` before it, because only `-c` says where the cluster is.
    configuration: Option<String>,
}

impl OnlineHint {
    /// For a command that has these paths and no `-c`.
    pub fn for_paths(paths: &[String]) -> Self {
        Self { configuration: paths.iter().find(|path| path.ends_with(".yml") || path.ends_with(".yaml")).cloned() }
    }

    /// The help. It repeats the command line unless that could show a secret.
    pub fn text(&self) -> String {
        match (self.command(), &self.configuration) {
            (Some(command), _) => format!("to read the live cluster, run:\n  {command}"),
            (None, Some(path)) => format!("to read the live cluster, add --online and put -c before {path}"),
            (None, None) => "to read the live cluster, add --online".to_owned(),
        }
    }

    fn command(&self) -> Option<String> {
        let mut words = vec!["patrolint".to_owned()];
        for argument in std::env::args_os().skip(1) {
            let word = argument.to_str().filter(|word| *word != "--" && !may_hold_secret(word))?;
            if self.configuration.as_deref() == Some(word) {
                words.push("-c".to_owned());
            }
            words.push(quoted(word));
        }
        Some(format!("{} --online", words.join(" ")))
    }
}

/// Settings, URLs, logins and connection strings can contain a password.
fn may_hold_secret(word: &str) -> bool {
    let value = word.strip_prefix("--").and_then(|option| option.split_once('=')).map_or(word, |(_, value)| value);
    value.contains(['=', '@']) || value.contains("://") || prose::mask_logins(value) != value
}
