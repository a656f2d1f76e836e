//! `patrolint diff`

mod checkouts;

use clap::Args;

use patrolint_incidents::loading;
use patrolint_plans::diff::comparison::compared;

use crate::cli::configuration_options::TwoConfigurations;
use crate::cli::diff::checkouts::{Checkouts, is_revision};
use crate::cli::input_options::{ClusterChoice, ForceOption, InputOptions, PostgresOption, TimeOption};
use crate::cli::judge::Judge;
#[cfg(feature = "online")]
use crate::cli::online_options::OnlineOptions;
use crate::cli::output_options::{DetailOptions, OutputOptions};
use crate::cli::rule_options::{FailOnOption, RuleOptions};
use crate::cli::selection::Selection;
#[cfg(feature = "online")]
use crate::cli::sql_options::SqlDefault;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::overlay::Overlaid;
use patrolint_evidence::snapshot::{ClusterSnapshot, Dcs, LocalConfiguration, Snapshot};
use patrolint_formats::input::files;
use patrolint_lint::settings::Settings;
use patrolint_model::config::edit::{Edits, edited};
use patrolint_model::disclosure::content_of_setting;
use patrolint_model::secrets;
use patrolint_model::secrets::Content;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::syntax::yaml;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use patrolint_plans::diff;

use crate::cli::Failure;

#[derive(Debug, Args)]
pub struct Arguments {
    /// The current configuration, capture or DCS dump, or a git revision.
    ///
    /// It is a file, a directory, or - for standard input. You can omit it with -c or --online. A revision is compared with the checkout at AFTER, by default the current directory.
    #[arg(value_name = "BEFORE")]
    before: Option<String>,

    /// The changed files; the rest is taken from BEFORE
    #[arg(value_name = "AFTER")]
    after: Option<String>,

    #[command(flatten)]
    edit: EditOptions,

    #[command(flatten)]
    choice: ClusterChoice,

    #[command(flatten)]
    configurations: TwoConfigurations,

    #[cfg(feature = "online")]
    #[command(flatten)]
    online: OnlineOptions,

    #[command(flatten)]
    postgres: PostgresOption,

    #[command(flatten)]
    time: TimeOption,

    #[command(flatten)]
    pub output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,

    #[command(flatten)]
    fail_on: FailOnOption,

    #[command(flatten)]
    rules: RuleOptions,
}

/// Changes of the dynamic configuration, as patronictl edit-config takes them.
#[derive(Debug, Args)]
#[command(next_help_heading = "Change, as for patronictl edit-config")]
struct EditOptions {
    /// Set a dynamic configuration key, such as ttl=20.
    ///
    /// The value null removes the key. Can be repeated.
    #[arg(short, long, value_name = "KEY=VALUE", conflicts_with = "after")]
    set: Vec<String>,

    /// Set a PostgreSQL parameter, such as work_mem=8MB.
    ///
    /// This is short for -s postgresql.parameters.work_mem=8MB.
    #[arg(short = 'p', long = "pg", value_name = "KEY=VALUE", conflicts_with = "after")]
    parameter: Vec<String>,

    /// Merge the settings of a file into the dynamic configuration
    #[arg(long, value_name = "FILE", conflicts_with = "after")]
    apply: Option<String>,

    /// Replace the dynamic configuration with this file
    #[arg(long, value_name = "FILE", conflicts_with = "after")]
    replace: Option<String>,

    #[command(flatten)]
    force: ForceOption,
}

/// Compares, and prints the report.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let (first, second) = arguments.paths()?;
    let given =
        Given { postgres: arguments.postgres.postgres_version, now: arguments.time.now, ..arguments.choice.given()? };
    let names = arguments.names(first, second);
    let paths = first.zip(second).filter(|_| arguments.has_only_paths());
    let checkouts = paths.map(|(old, new)| Checkouts::read(old, new, &arguments.choice, given.now));
    if let Some(checkouts) = checkouts.transpose()?.flatten() {
        return compare_checkouts(arguments, checkouts, names, given);
    }
    let input = arguments.input(first)?;
    let (mut before, named) = input.load_named(None)?;
    let named = named.map(|index| only_of_its_node(&mut before, index, first)).transpose()?;
    let newer = second.map(|path| arguments.choice.load_change(path)).transpose()?.unwrap_or_default();
    if let (true, Some(first), Some(second)) = (named.is_some(), first, second)
        && !before.has_members()
        && newer.has_members()
    {
        return Err(Failure::new(format!(
            "BEFORE is {first}, which contains no cluster, and AFTER is {second}, which does"
        ))
        .with_help(format!("name the cluster first:\n  patrolint diff -c OLD {second} {first}")));
    }
    let mut after = before.overlaid(&newer)?;
    arguments.configurations.change(&mut after, &before, named, given)?;
    let edit = match second {
        Some(path) => is_dynamic_alone(&newer).then(|| {
            let is_part = after.lacking.as_ref().is_some_and(|lacking| lacking.is_part);
            format!("{} {}", if is_part { "--apply" } else { "--replace" }, quoted(path))
        }),
        None if arguments.edit.is_given() => {
            arguments.edit.carry_out(&input, &mut after)?;
            Some(arguments.edit.command())
        }
        None => None,
    };
    let analysis = loading::analyse(before, given).with_rules(arguments.rules.registry()?);
    let mut report = compared(&analysis, names, (after, analysis.settings()), edit, loading::analyse);
    // Without a live cluster, -c names the file that changes, and not a way to the cluster.
    if let Some(deployment) = report.rollout.deployment.as_mut().filter(|_| input.is_live()) {
        input.describe_access(analysis.snapshot(), deployment)?;
    }
    arguments.deliver(report, analysis.settings())
}

/// The difference between a `check` of each checkout.
fn compare_checkouts(
    arguments: &Arguments,
    checkouts: Checkouts,
    names: [String; 2],
    given: Given,
) -> Result<Exit, Failure> {
    let Checkouts { before, after, settings: [of_before, of_after], mut changed_files, is_complete } = checkouts;
    // A directory with only the changed files does not remove the others.
    changed_files.retain(|file| is_complete || file.is_in_after);
    let mut after = if is_complete { before.replaced_by(after) } else { before.overlaid(&after)? };
    let settings = Judge::new(of_after, &arguments.rules, given)?.join_settings(&mut after.snapshot);
    let analysis = Judge::new(of_before, &arguments.rules, given)?.analysis(before);
    let mut report = compared(&analysis, names, (after, &settings), None, loading::analyse);
    report.allow_for_unparsed_files();
    report.account_for(changed_files);
    arguments.deliver(report, &settings)
}

/// Drops what BEFORE, e.g. a capture, also contains of the node whose configuration is given with `-c`; returns its place there.
fn only_of_its_node(before: &mut Snapshot, named: usize, path: Option<&str>) -> Result<usize, Failure> {
    let LocalConfiguration { node, scope, .. } = before.configurations[named].clone();
    let is_known = |known: &LocalConfiguration| node.is_some() && known.node == node && known.scope == scope;
    let mut kept = Vec::new();
    let mut place = named;
    for (index, known) in std::mem::take(&mut before.configurations).into_iter().enumerate() {
        if index == named {
            place = kept.len();
        } else if is_known(&known) {
            let file = &before.sources.get(known.source).name;
            if path == Some(file) {
                let node = node.as_deref().unwrap_or_default();
                return Err(Failure::new(format!("both {file} and -c are a configuration of {node}"))
                    .with_help("pass both with -c: -c OLD -c NEW"));
            }
            continue;
        }
        kept.push(known);
    }
    before.configurations = kept;
    Ok(place)
}

impl Arguments {
    fn deliver(&self, report: diff::Report<'_>, settings: &Settings) -> Result<Exit, Failure> {
        // What is left out would look like a change.
        let is_whole = report.has_same_files()
            || report.after.snapshot.problems.iter().all(|problem| problem.is_partial() && !problem.is_bound());
        let report = CoveredReport::without_snapshot(Report::Change(Box::new(report)));
        let exit = if is_whole { report.assessment().exit(self.fail_on.threshold(settings)) } else { Exit::Failed };
        self.output.deliver(&self.output.answer(&report, self.detail.detail(), exit)?)
    }

    /// Whether no option adds to either side.
    fn has_only_paths(&self) -> bool {
        let has_configuration = self.configurations.name_one() || self.configurations.tell_change();
        !has_configuration && !self.is_live() && !self.edit.is_given() && self.choice.facts().is_empty()
    }

    /// BEFORE and AFTER: a single path is the side that no other option gives.
    fn paths(&self) -> Result<(Option<&str>, Option<&str>), Failure> {
        let tells_before = self.configurations.name_one() || self.is_live();
        let tells_change = self.configurations.tell_change() || self.edit.is_given();
        match (self.before.as_deref(), self.after.as_deref()) {
            (None, _) if !tells_before && !self.configurations.tell_change() => {
                Err(Failure::new("no input: name what to compare, BEFORE and AFTER")
                    .with_help("BEFORE is a file or directory, a node's configuration (-c), or the live cluster (--online)"))
            }
            (Some(path), None) if tells_before && !tells_change => Ok((None, Some(path))),
            (Some(revision), None) if self.has_only_paths() && is_revision(revision, ".") => Ok((Some(revision), Some("."))),
            (_, None) if !tells_change => Err(Failure::new("no change is given").with_help(
                "name the changed file, or describe the change with --set, --pg, --apply or --replace\nfor one node, you can also give -c or --env-file a second time",
            )),
            paths => Ok(paths),
        }
    }

    fn is_live(&self) -> bool {
        #[cfg(feature = "online")]
        return self.online.is_asked();
        #[cfg(not(feature = "online"))]
        return false;
    }

    /// What is read of the first side.
    fn input(&self, before: Option<&str>) -> Result<InputOptions, Failure> {
        Ok(InputOptions {
            logs_since: None,
            #[cfg(feature = "online")]
            reads_recent_logs: false,
            #[cfg(feature = "online")]
            time_limit: None,
            paths: before.map(str::to_owned).into_iter().collect(),
            choice: self.choice.clone(),
            set: Default::default(),
            configuration: self.configurations.before()?,
            #[cfg(feature = "online")]
            online: {
                let mut online = self.online.clone();
                online.sql.default = SqlDefault::Quick;
                online
            },
            selection: Selection::default(),
            #[cfg(feature = "online")]
            discovered: Default::default(),
        })
    }

    /// What the user calls the two sides.
    fn names(&self, before: Option<&str>, after: Option<&str>) -> [String; 2] {
        let [of_before, of_after] = self.configurations.names();
        let live = self.is_live().then_some("the live cluster");
        let edit = self.edit.is_given().then(|| format!("edit-config {}", self.edit.command()));
        let assumed: Vec<String> = self.choice.facts().iter().map(|fact| format!("assuming {fact}")).collect();
        let join = |parts: &mut dyn Iterator<Item = &str>| parts.collect::<Vec<_>>().join(", ");
        [
            join(&mut live.into_iter().chain(before).chain(of_before).chain(assumed.iter().map(String::as_str))),
            join(&mut after.into_iter().chain(of_after).chain(edit.as_deref())),
        ]
    }
}

impl EditOptions {
    fn is_given(&self) -> bool {
        !self.set.is_empty() || !self.parameter.is_empty() || self.apply.is_some() || self.replace.is_some()
    }

    /// Makes the changes.
    fn carry_out(&self, input: &InputOptions, after: &mut Overlaid) -> Result<(), Failure> {
        let before = &after.snapshot;
        let with_dynamic: Vec<usize> =
            (0..before.clusters.len()).filter(|index| before.clusters[*index].dynamic().is_some()).collect();
        let [index] = with_dynamic.as_slice() else {
            let scopes: Vec<&str> = with_dynamic.iter().map(|index| before.clusters[*index].scope.as_str()).collect();
            return Err(match scopes.as_slice() {
                [] => {
                    input
                        .without_state(Failure::new("the input contains no dynamic configuration to change").with_help(
                        "to use files, pass a DCS dump with the key /config, or the output of patronictl show-config",
                    ))
                }
                scopes => Failure::new("the input contains several clusters")
                    .with_help(format!("select one with --scope: {}", scopes.join(", "))),
            });
        };
        let config = before.clusters[*index].dynamic().expect("it has just been found");
        let file = |path: &Option<String>| path.as_deref().map(read_yaml).transpose();
        let parameters = self.parameter.iter().map(|pair| format!("postgresql.parameters.{}", pair.trim_start()));
        let edits = Edits {
            replace: file(&self.replace)?,
            apply: file(&self.apply)?,
            set: self.set.iter().cloned().chain(parameters).collect(),
        };
        let text = edited(&config, &edits)?;
        after.snapshot.replace_dynamic(*index, &text);
        after.has_dynamic = true;
        Ok(())
    }

    /// The same as arguments of patronictl edit-config, secrets masked.
    fn command(&self) -> String {
        let files = [("--replace", &self.replace), ("--apply", &self.apply)];
        let files = files.into_iter().filter_map(|(option, file)| Some((option, file.clone()?)));
        let of_setting = |key: &str| content_of_setting(&key.split('.').collect::<Vec<_>>());
        let of_parameter = |name: &str| content_of_setting(&["postgresql", "parameters", name]);
        let pairs = self.set.iter().map(|pair| ("-s", masked(pair, of_setting)));
        let parameters = self.parameter.iter().map(|pair| ("-p", masked(pair, of_parameter)));
        let all = files.chain(pairs).chain(parameters).map(|(option, value)| format!("{option} {}", quoted(&value)));
        all.collect::<Vec<_>>().join(" ")
    }
}

/// Whether an input is a dynamic configuration and nothing else.
fn is_dynamic_alone(snapshot: &Snapshot) -> bool {
    let is_view = |cluster: &ClusterSnapshot| {
        let is_config = |dcs: &Dcs| dcs.keys.len() == 1 && dcs.keys.contains_key("config");
        cluster.rest.is_empty() && cluster.dcs.as_ref().is_some_and(is_config)
    };
    snapshot.configurations.is_empty() && matches!(snapshot.clusters.as_slice(), [only] if is_view(only))
}

/// `KEY=VALUE` with what may be shown of the value. One that removes the key contains nothing to hide.
fn masked(pair: &str, content: impl Fn(&str) -> Content) -> String {
    let removes = |value: &str| yaml::parse(SourceId(u32::MAX), value).is_ok_and(|node| node.value == Value::Null);
    match pair.split_once('=') {
        Some((_, value)) if removes(value) => pair.to_owned(),
        Some((key, value)) => format!("{key}={}", secrets::text_of(content(key), value)),
        None => "***".to_owned(),
    }
}

fn read_yaml(path: &str) -> Result<Node, Failure> {
    let files = files::read_configuration(path)?;
    let [file] = files.as_slice() else { return Err(Failure::new(format!("cannot read {path}: it is a directory"))) };
    let source = SourceId(u32::MAX);
    let tree = yaml::decode(source, &file.bytes).and_then(|text| yaml::parse(source, text));
    tree.map_err(|error| Failure::new(format!("cannot read {path}: it is not YAML: {}", error.message)))
}
