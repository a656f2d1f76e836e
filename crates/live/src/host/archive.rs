//! What the program of `archive_command` needs on this machine. A replica does not run it, so a fault shows only after a promotion.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::node::{Node, SectionResult};
use crate::host::permissions::{Need, examine, examine_listing};
use crate::host::pgbackrest::RepositoryHost;
use crate::host::postgresql_conf::Parameters;
use crate::host::shell::Variables;
use crate::host::{pgbackrest, programs, shell};

/// The section `archive`. A member has it only if it archives with a command that is understood.
pub(crate) fn section(node: &Node) -> SectionResult {
    let words = archiver(&Parameters::of(node)?);
    Ok(words.and_then(|words| needs(node, &words)).map(Value::from))
}

/// How this member runs pgBackRest, without a stanza and a command.
pub(super) fn pgbackrest_command(node: &Node) -> Option<Vec<String>> {
    let words = archiver(&Parameters::of(node).ok()?)?;
    let (assignments, program, arguments) = parts(&words)?;
    // A member that is down has no process with an environment.
    let variables = variables(node, assignments).unwrap_or_else(|| assigned(assignments).collect());
    (shell::program_name(program) == "pgbackrest").then(|| pgbackrest::command(program, arguments, &variables))
}

/// The variables that the archiver gives to pgBackRest, and the host of its repository.
pub(super) fn pgbackrest_surroundings(node: &Node, stanza: &str) -> Option<(Variables, Option<RepositoryHost>)> {
    let words = archiver(&Parameters::of(node).ok()?)?;
    let (assignments, _, arguments) = parts(&words)?;
    let variables = variables(node, assignments).unwrap_or_else(|| assigned(assignments).collect());
    let host = pgbackrest::repository_host(node, arguments, &variables, stanza);
    Some((variables, host))
}

/// The words of the command in `archive_command` that does the work.
fn archiver(parameters: &Parameters) -> Option<Vec<String>> {
    let commands = parameters.archive_command().and_then(shell::commands)?;
    // Any other command that comes first may change the directory, the environment or the files.
    let is_test = |words: &Vec<String>| words.first().is_some_and(|it| ["test", "["].contains(&it.as_str()));
    commands.into_iter().find(|words| !is_test(words))
}

/// The assignments before a program, the program, and its arguments.
fn parts(words: &[String]) -> Option<(&[String], &String, &[String])> {
    let words = if shell::program_name(words.first()?) == "env" { &words[1..] } else { words };
    let (assignments, command) = words.split_at(words.iter().position(|word| !word.contains('='))?);
    let (program, arguments) = command.split_first()?;
    Some((assignments, program, arguments))
}

fn needs(node: &Node, words: &[String]) -> Option<Vec<Value>> {
    let (assignments, program, arguments) = parts(words)?;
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
    Some(process.variables()?.into_iter().chain(assigned(assignments)).collect())
}

fn assigned(assignments: &[String]) -> impl Iterator<Item = (String, String)> {
    let pairs = assignments.iter().filter_map(|word| word.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned()))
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
