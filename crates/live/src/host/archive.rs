//! What the program of `archive_command` needs on this machine. A replica does not run it, so a fault shows only after a promotion.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::node::{Node, SectionResult};
use crate::host::permissions::{Need, examine, examine_listing};
use crate::host::postgresql_conf::Parameters;
use crate::host::shell::Variables;
use crate::host::{pgbackrest, programs, shell};

/// The section `archive`. A member has it only if it archives with a command that is understood.
pub(crate) fn section(node: &Node) -> SectionResult {
    let parameters = Parameters::of(node)?;
    let commands = parameters.archive_command().and_then(shell::commands).unwrap_or_default();
    // Any other command that comes first may change the directory, the environment or the files.
    let is_test = |words: &&Vec<String>| words.first().is_some_and(|it| ["test", "["].contains(&it.as_str()));
    Ok(commands.iter().find(|words| !is_test(words)).and_then(|words| needs(node, words)).map(Value::from))
}

fn needs(node: &Node, words: &[String]) -> Option<Vec<Value>> {
    let words = if shell::program_name(words.first()?) == "env" { &words[1..] } else { words };
    let (assignments, command) = words.split_at(words.iter().position(|word| !word.contains('='))?);
    let (program, arguments) = command.split_first()?;
    let entries = match shell::program_name(program) {
        "envdir" => {
            let path = node.data_dir.join(arguments.first().filter(|word| !word.starts_with('-'))?);
            Some(vec![examine_listing(&node.account, &path).entry(&node.account, "envdir", &path, Need::Read)])
        }
        // A wrapper can pass other options.
        _ if programs::is_script(node, program) => return None,
        "pgbackrest" if arguments.iter().any(|word| word == "archive-push") => {
            variables(node, assignments).and_then(|variables| pgbackrest::needs(node, arguments, &variables))
        }
        "wal-g" => {
            let path = match wal_g_configuration(arguments) {
                Some(named) => node.data_dir.join(named),
                // Every setting is also an option.
                None if arguments.iter().any(|word| word.starts_with("--")) => return None,
                None => wal_g_default(Path::new(node.account.home.as_ref()?)),
            };
            variables(node, assignments).map(|variables| wal_g_needs(node, &path, &variables))
        }
        _ => return None,
    };
    // Rules report an entry without a field `problem` as not checked.
    Some(entries.unwrap_or_else(|| vec![json!({"what": "configuration"})]))
}

/// `None` if no process shows the environment.
fn variables(node: &Node, assignments: &[String]) -> Option<Variables> {
    // A promotion does not restart the server, so the environment of the running one counts.
    let process = node.postmaster.as_ref().map(|it| it.process).or_else(|| node.process())?;
    let assigned = assignments.iter().filter_map(|word| word.split_once('='));
    let assigned = assigned.map(|(name, value)| (name.to_owned(), value.to_owned()));
    Some(process.variables()?.into_iter().chain(assigned).collect())
}

fn wal_g_configuration(arguments: &[String]) -> Option<&str> {
    let separate = arguments.iter().skip_while(|word| *word != "--config").nth(1).map(String::as_str);
    separate.or_else(|| arguments.iter().find_map(|word| word.strip_prefix("--config=")))
}

/// Source: WAL-G, `ReadConfigFromFile`, which takes `.walg` with any extension that Viper reads.
fn wal_g_default(home: &Path) -> PathBuf {
    let extensions = "json toml yaml yml properties props prop hcl tfvars dotenv env ini".split(' ');
    let mut files = extensions.map(|extension| home.join(format!(".walg.{extension}")));
    files.find(|path| path.exists()).unwrap_or_else(|| home.join(".walg.json"))
}

fn wal_g_needs(node: &Node, path: &Path, variables: &Variables) -> Vec<Value> {
    // WAL-G can also take its storage from a variable such as WALG_S3_PREFIX, or from a file that a variable names.
    if variables.keys().any(|name| name.starts_with("WAL") && name.ends_with("_PREFIX") || name == "WALG_CONFIG_PATH") {
        return Vec::new();
    }
    vec![examine(&node.account, path, Need::Read).entry(&node.account, "configuration", path, Need::Read)]
}
