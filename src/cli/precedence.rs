//! The one place that decides which cluster a command line is about, and which of the options that `init` has saved apply.
//!
//! In this order, the cluster is that of: a path, `-c`, `--dcs` or `-n`; patronictl's variables; `init`; the Patroni on this host.
//! Saved options never go with another cluster than their own, and an option on the command line replaces the saved one.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args as _, Command};

use patrolint_live::client::{discovery, standard_input};

use crate::cli::operands::{is_path, names_host};
use crate::cli::site::{ClusterOptions, LOCATION_OPTIONS, Location, located, split};
use crate::cli::{Failure, init, site};

/// The commands that read the cluster of `init` if they have no input.
const COMMANDS: [&str; 10] =
    ["capture", "diagnose", "diff", "init", "plan", "predict", "quorum", "report", "status", "wait"];

/// The variable that patronictl reads in place of `--dcs`.
const DCS_VARIABLE: &str = "DCS_URL";

/// The options to add to a command line, so that it reads the cluster that `init` has set up.
///
/// # Errors
///
/// The user's: `site.yml` is broken, or the command line does not say which of several inputs is meant.
pub(super) fn saved_options(root: &Command, matches: &ArgMatches) -> Result<Vec<OsString>, Failure> {
    let Some(line) = GivenOptions::of(root, matches).filter(GivenOptions::may_use_site) else { return Ok(Vec::new()) };
    let mut clusters = site::initialised_clusters()?;
    if clusters.is_empty() || line.has_input(&clusters) {
        return Ok(Vec::new());
    }
    line.refuse_unread_standard_input()?;
    let all_names = Vec::from_iter(clusters.keys().cloned()).join(", ");
    clusters.retain(|scope, _| line.values("scope").all(|wanted| wanted == *scope));
    if let Some(location) = line.location() {
        if clusters.values().all(|saved| saved.location() != location) {
            return Ok(line.without_given(line.options_of_variables(&clusters)));
        }
        clusters.retain(|_, saved| saved.location() == location);
    }
    if clusters.len() != 1 {
        if line.name == "init" || (line.reads_own_host() && discovery::discover().is_ok()) {
            return Ok(Vec::new());
        }
        let failure = match line.values("scope").next() {
            Some(scope) => Failure::new(format!("init has not set up cluster {scope}")),
            None => Failure::new("init has set up several clusters"),
        };
        return Err(failure
            .with_help(format!("select a saved one with --scope: {all_names}\nfor another one, add -c or --dcs")));
    }
    let (scope, saved) = clusters.pop_first().expect("one cluster is left");
    let words = saved.init.unwrap_or_default();
    line.refuse_unknown_options(&words, &scope)?;
    let selection = ["--from-site".to_owned(), format!("--scope={scope}")];
    Ok(line.without_given(selection.into_iter().chain(words)))
}

fn dcs_of_variable() -> Option<String> {
    std::env::var(DCS_VARIABLE).ok().filter(|url| !url.is_empty())
}

fn has_option(command: &Command, name: &str) -> bool {
    command.get_arguments().any(|argument| argument.get_long() == Some(name))
}

/// What the user has typed.
struct GivenOptions<'a> {
    /// The first word, such as `plan`.
    name: &'a str,
    /// The innermost subcommand, and its arguments.
    command: &'a Command,
    matches: &'a ArgMatches,
}

impl<'a> GivenOptions<'a> {
    fn of(root: &'a Command, matches: &'a ArgMatches) -> Option<Self> {
        let mut line = Self { name: matches.subcommand_name()?, command: root, matches };
        while let Some((name, below)) = line.matches.subcommand() {
            (line.command, line.matches) = (line.command.find_subcommand(name)?, below);
        }
        Some(line)
    }

    /// The values that were typed for an option with this long name, or for an operand with this ID.
    fn values(&self, name: &str) -> impl Iterator<Item = String> {
        let values = self.given_id(name).and_then(|id| self.matches.get_raw(id));
        values.into_iter().flatten().map(|value| value.to_string_lossy().into_owned())
    }

    fn given_id(&self, name: &str) -> Option<&'a str> {
        let mut arguments = self.command.get_arguments();
        let id = arguments.find(|it| it.get_long().unwrap_or(it.get_id().as_str()) == name)?.get_id().as_str();
        (self.matches.value_source(id) == Some(ValueSource::CommandLine)).then_some(id)
    }

    fn has(&self, name: &str) -> bool {
        self.given_id(name).is_some()
    }

    fn may_use_site(&self) -> bool {
        let has_paths =
            self.values("paths").chain(self.values("before")).any(|word| !self.takes_members() || is_path(&word));
        // With this command line another patrolint reads a member. The member must not read the others in turn.
        let is_remote_capture = self.name == "capture" && self.has("since") && self.values("output").eq(["-"]);
        match self.name {
            // Its paths are the files of proxies, and a second run adds to the first. A host can be that of another cluster.
            "init" => !self.values("paths").any(|word| init::is_host(&word)),
            _ if has_paths || self.names_location() || is_remote_capture => false,
            name => COMMANDS.contains(&name) && !["all-scopes", "fleet", "mark-key"].iter().any(|name| self.has(name)),
        }
    }

    fn takes_members(&self) -> bool {
        ["plan", "predict"].contains(&self.name) && !self.has("check")
    }

    /// Whether a bare word is a file. A folder that is called like a member of a saved cluster is not meant.
    fn has_input(&self, clusters: &BTreeMap<String, ClusterOptions>) -> bool {
        let members = || clusters.values().flat_map(|saved| &saved.members);
        let is_member = |word: &str| members().any(|(name, host)| name == word || names_host(word, host));
        self.takes_members() && self.values("paths").any(|word| Path::new(&word).exists() && !is_member(&word))
    }

    /// Where the user says that the cluster is: in options, or else in patronictl's variables.
    fn location(&self) -> Option<Location> {
        let options = LOCATION_OPTIONS.into_iter().flat_map(|name| self.values(name).map(move |it| located(name, &it)));
        let mut location = Location::from_iter(options);
        if location.is_empty() {
            location.extend(discovery::configuration_of_variable().map(|path| located("config", &path)));
            location.extend(dcs_of_variable().map(|url| located("dcs", &url)));
        }
        Some(location).filter(|location| !location.is_empty())
    }

    /// The options that lead to the cluster that patronictl would act on. The command still means a live cluster.
    fn options_of_variables(&self, clusters: &BTreeMap<String, ClusterOptions>) -> Vec<String> {
        let mut options = vec!["--online".to_owned()];
        let Some(url) = dcs_of_variable().filter(|_| !self.names_location()) else { return options };
        let _ = writeln!(io::stderr(), "using the DCS in {DCS_VARIABLE} instead of the saved one");
        options.push(format!("--dcs={url}"));
        match (discovery::configuration_of_variable(), Vec::from_iter(clusters).as_slice()) {
            (Some(path), _) => options.push(format!("--config={path}")),
            // As for patronictl, the variable replaces only the DCS.
            (None, [(scope, saved)]) => {
                options.push(format!("--scope={scope}"));
                options.extend(saved.init.iter().flatten().filter(|word| split(word).0 == "config").cloned());
            }
            (None, _) => {}
        }
        options
    }

    fn names_location(&self) -> bool {
        LOCATION_OPTIONS.iter().any(|name| self.has(name))
    }

    /// Whether the command looks for this host's Patroni if nothing else names a cluster.
    fn reads_own_host(&self) -> bool {
        ["capture", "status"].contains(&self.name) || self.has("online") || self.has("ssh")
    }

    /// A log or a dump in a pipe is about some cluster, and the answer would be about the saved one.
    fn refuse_unread_standard_input(&self) -> Result<(), Failure> {
        let names_live_cluster = ["online", "scope", "ssh"].iter().any(|name| self.has(name));
        if names_live_cluster || ["capture", "init", "wait"].contains(&self.name) {
            return Ok(());
        }
        // A program that prints logs takes a moment to start. An idle pipe, as under ssh, costs this time.
        let patience = Duration::from_millis(if self.name == "diagnose" { 1000 } else { 100 });
        if !standard_input::has_data(patience) {
            return Ok(());
        }
        Err(Failure::new(
            "there is data on standard input, but the command would read the cluster that init has set up",
        )
        .with_help("to read standard input, add the path -\nto read the live cluster, add --online"))
    }

    /// A word that somebody has put into `site.yml` must not be dropped in silence. It is not repeated, because it can be a secret.
    fn refuse_unknown_options(&self, words: &[String], scope: &str) -> Result<(), Failure> {
        let is_known = |word: &String| {
            let is_of_init = || has_option(&init::Arguments::augment_args(Command::new("init")), split(word).0);
            word.starts_with("--") && (has_option(self.command, split(word).0) || is_of_init())
        };
        let Some(index) = words.iter().position(|word| !is_known(word)) else { return Ok(()) };
        Err(Failure::new(format!("in site.yml, item {} under init of cluster {scope} is not an option", index + 1))
            .with_help("write each option as one item, such as --config=/etc/patroni.yml"))
    }

    /// The options that this command has, and that the user has not given. `--ssh-host` is replaced for each member by itself.
    fn without_given(&self, words: impl IntoIterator<Item = String>) -> Vec<OsString> {
        let member = |value: &str| value.rsplit_once('=').map(|(member, _)| member.to_owned());
        let is_wanted = |word: &String| {
            let (name, value) = split(word);
            let is_given = match name {
                "ssh-host" => self.values(name).any(|given| member(&given) == member(value)),
                _ => self.has(name),
            };
            !is_given && has_option(self.command, name)
        };
        words.into_iter().filter(is_wanted).map(OsString::from).collect()
    }
}
