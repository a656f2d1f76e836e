//! patrolint's own configuration, `patrolint.yml`: what counts how much, what is left out, and which findings are allowed.
//!
//! `schemas/patrolint.schema.json` describes the file. It is YAML that serde reads: the rules of PyYAML, by which Patroni reads
//! its own configuration, do not apply here.

pub mod selection;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use miette::Diagnostic;
use serde::Deserialize;
use thiserror::Error;

use patrolint_model::disclosure::show_prose;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::{Node, Span};
use patrolint_model::syntax::yaml;
use patrolint_model::typed_time::TypedTimeError;
use patrolint_model::version::PatroniVersion;
use patrolint_model::{typed_time, typed_version};

use crate::findings::suppression::baseline::{Baseline, InputFolders, without_dots};
use crate::pages::registry::{Registry, Rule};
use crate::settings::selection::RuleSelection;

/// The names of the file; in one folder the first one counts.
pub const FILE_NAMES: [&str; 4] = ["patrolint.yml", ".patrolint.yml", "patrolint.yaml", ".patrolint.yaml"];

/// The profiles that need no definition.
const PROFILES: &str = include_str!("profiles.yml");

/// What a user decided about rules and findings. The default changes nothing.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The file, as messages name it.
    name: String,
    text: Document,
    /// Where the file lies.
    pub home: Home,
    profile: Profile,
    exclude: Places,
    overrides: Vec<(Places, BTreeMap<String, Level>)>,
    /// The findings that it allows, in the order of the file.
    pub allowances: Vec<Allowance>,
    /// The findings that were there before.
    pub known: Baseline,
    /// Where the inputs are, so that a baseline finds its files among them.
    pub inputs: InputFolders,
    /// The time of the run in seconds since 1970, by which allowances expire; `None`: none does.
    pub now: Option<f64>,
    /// Whether the run reads all that lies in the folder of the file.
    pub is_for_all: bool,
    /// Whether the command is `check`, which is not a preparation for maintenance.
    pub is_plain_check: bool,
    /// The rules that the command line selects.
    pub selection: RuleSelection,
}

/// Where the file lies, and where patrolint runs: names of inputs start there. Both are absolute.
#[derive(Clone, Debug, Default)]
pub struct Home {
    /// The folder of the file.
    pub folder: PathBuf,
    /// The folder that the process runs in.
    pub run_in: PathBuf,
}

/// Findings of one rule that a user allows, at some places.
#[derive(Clone, Debug)]
pub struct Allowance {
    /// Where it stands.
    pub span: Span,
    /// Code or slug.
    pub(crate) rule: String,
    /// `None`: everywhere.
    place: Option<String>,
    places: Option<Places>,
    /// Why; empty if the file does not state it.
    pub(crate) reason: String,
    /// Who answers for it.
    pub(crate) owner: Option<String>,
    /// The last day on which it applies, as written.
    pub(crate) until: Option<String>,
    /// The end of that day, in seconds since 1970.
    expires: Option<f64>,
}

/// Why a configuration of patrolint cannot be used; the user's mistake.
#[derive(Clone, Debug, PartialEq, Eq, Error, Diagnostic)]
#[error("{place}: {message}")]
pub struct SettingsError {
    /// File, line and column.
    place: String,
    /// What is wrong.
    message: String,
    /// What to write instead.
    #[help]
    help: Option<String>,
}

/// The file as it is written.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Document {
    profile: Option<String>,
    profiles: BTreeMap<String, Profile>,
    fail_on: Option<Level>,
    report: Option<Level>,
    severity: BTreeMap<String, Level>,
    exclude: Vec<String>,
    overrides: Vec<Override>,
    patroni_version: Option<String>,
    postgres_version: Option<String>,
    rules: Vec<String>,
    allow: Vec<Entry>,
    baseline: Option<String>,
}

/// Settings that go together under a name.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Profile {
    fail_on: Option<Level>,
    report: Option<Level>,
    severity: BTreeMap<String, Level>,
    ignore_allowances: bool,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Override {
    files: Vec<String>,
    severity: BTreeMap<String, Level>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    rule: String,
    place: Option<String>,
    reason: Option<String>,
    owner: Option<String>,
    until: Option<String>,
}

/// A severity, or none: `off` of a rule, `never` of a threshold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
struct Level(Option<Severity>);

impl TryFrom<String> for Level {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        match (name.as_str(), Severity::named(&name)) {
            ("off" | "never", _) => Ok(Self(None)),
            (_, Some(severity)) => Ok(Self(Some(severity))),
            _ => Err(format!("{name} is none of error, warning, note and off")),
        }
    }
}

impl Settings {
    /// Reads the file and adds it to the texts that findings can point into. `profile` replaces the one in the file.
    ///
    /// # Errors
    ///
    /// The user's: the file is no YAML, has a key or value that does not exist, or there is no such profile.
    pub fn read(
        sources: &mut SourceMap,
        name: &str,
        text: &str,
        home: Home,
        profile: Option<&str>,
    ) -> Result<Self, SettingsError> {
        let source = sources.add(name, text);
        sources.show(source, show_prose(text));
        let document: Option<Document> =
            serde_yaml::from_str(text).map_err(|error| SettingsError::new(name, &error))?;
        let document = document.unwrap_or_default();
        // Places of entries are found in patrolint's own tree, which has them.
        let tree = yaml::parse(source, text).ok();
        let entries = tree.as_ref().and_then(|tree| tree.get("allow")).and_then(Node::as_sequence).unwrap_or_default();
        let at = |span: Option<Span>, message: String| {
            let position = span.map(|span| sources.get(source).position(span.start));
            let place = position.map_or_else(|| name.to_owned(), |at| format!("{name}:{}:{}", at.line, at.column));
            SettingsError { place, message, help: None }
        };
        let value = |key: &str| tree.as_ref().and_then(|tree| tree.get(key)).map(|node| node.span);
        let places = |key: &str, patterns: &[String]| Places::new(patterns).map_err(|message| at(value(key), message));
        let mut allowances = Vec::new();
        for (index, entry) in document.allow.iter().enumerate() {
            let node = entries.get(index);
            let whole = Span::new(source, 0, 0);
            let span = node.and_then(|node| node.get("rule")).map_or(whole, |rule| rule.span);
            let expires = entry.until.as_ref().map(|until| {
                end_of_day(until).map_err(|error| {
                    let span = node.and_then(|node| node.get("until")).map(|node| node.span);
                    match error {
                        TypedTimeError::AmbiguousDate(..) => at(span, format!("{until} is ambiguous: {error}")),
                        _ => at(span, format!("{until} is not a date: write it like 2027-03-31")),
                    }
                })
            });
            allowances.push(Allowance {
                span,
                rule: entry.rule.clone(),
                place: entry.place.clone(),
                places: entry.place.as_ref().map(|place| places("allow", std::slice::from_ref(place))).transpose()?,
                reason: entry.reason.clone().unwrap_or_default().trim().to_owned(),
                owner: entry.owner.clone(),
                until: entry.until.clone(),
                expires: expires.transpose()?,
            });
        }
        let mut overrides = Vec::new();
        for entry in &document.overrides {
            overrides.push((places("overrides", &entry.files)?, entry.severity.clone()));
        }
        let exclude = places("exclude", &document.exclude)?;
        if let Some(Err(error)) = document.patroni_version.as_deref().map(typed_version::patroni) {
            return Err(at(value("patroni_version"), error.to_string()));
        }
        if let Some(Err(error)) = document.postgres_version.as_deref().map(typed_version::postgres) {
            return Err(at(value("postgres_version"), error.to_string()));
        }
        let settings =
            Self { name: name.to_owned(), text: document, home, exclude, overrides, allowances, ..Self::default() };
        settings.with_profile(profile).map_err(|error| at(value("profile"), error.message).with(error.help))
    }

    /// The same with another profile than the file selects.
    ///
    /// # Errors
    ///
    /// The user's: there is no such profile.
    pub fn with_profile(mut self, profile: Option<&str>) -> Result<Self, SettingsError> {
        let Some(name) = profile.map(str::to_owned).or_else(|| self.text.profile.clone()) else { return Ok(self) };
        let built_in: BTreeMap<String, Profile> = serde_yaml::from_str(PROFILES).expect("a test reads them");
        let known = self.text.profiles.keys().chain(built_in.keys());
        let Some(profile) = self.text.profiles.get(&name).or_else(|| built_in.get(&name)) else {
            let message = format!("there is no profile {name}");
            return Err(SettingsError {
                place: "profile".to_owned(),
                message,
                help: hint(&name, known.map(String::as_str)),
            });
        };
        self.profile = profile.clone();
        Ok(self)
    }

    /// Refuses severities of rules that do not exist.
    ///
    /// # Errors
    ///
    /// The user's: a name is neither that of a rule nor that of a group.
    pub fn check_names(&self, registry: &Registry) -> Result<(), SettingsError> {
        let groups = || registry.rules().iter().map(Rule::group);
        let own =
            self.overrides.iter().map(|(_, severity)| severity).chain([&self.text.severity, &self.profile.severity]);
        for name in own.flat_map(BTreeMap::keys) {
            if registry.find(name).is_none() && !groups().any(|group| group == name) {
                let known = registry.rules().iter().flat_map(|rule| [rule.code(), rule.slug(), rule.group()]);
                return Err(SettingsError {
                    place: format!("{}: severity", self.name),
                    message: format!("there is no rule or group {name}"),
                    help: hint(name, known),
                });
            }
        }
        Ok(())
    }

    /// How bad a finding is here; `None`: it is not reported. What names the rule outranks what names its group, then the
    /// overrides of the file outrank the profile, and that the rest.
    pub(crate) fn severity(&self, rule: &Rule, finding: &Problem, sources: &SourceMap) -> Option<Severity> {
        let place = finding.span().map(|span| sources.get(span.source).name.as_str());
        let is_here = |places: &Places| place.is_some_and(|place| places.contain(&self.home.name(place)));
        let own = self.overrides.iter().rev().filter(|(places, _)| is_here(places)).map(|(_, severity)| severity);
        let layers: Vec<&BTreeMap<String, Level>> = own.chain([&self.profile.severity, &self.text.severity]).collect();
        let find = |names: &[&str]| {
            let is_meant = |name: &str| names.iter().any(|known| known.eq_ignore_ascii_case(name));
            layers.iter().find_map(|layer| layer.iter().find(|(name, _)| is_meant(name)).map(|(_, level)| *level))
        };
        let level = find(&[rule.code(), rule.slug()]).or_else(|| find(&[rule.group()]));
        let severity = level.map_or(Some(finding.severity), |Level(severity)| severity)?;
        let least = self.profile.report.or(self.text.report).and_then(|Level(least)| least);
        least.is_none_or(|least| least <= severity).then_some(severity)
    }

    /// Whether anything changes the severity of findings.
    pub(crate) fn has_severities(&self) -> bool {
        let levels = [&self.text.severity, &self.profile.severity];
        !self.overrides.is_empty()
            || self.profile.report.or(self.text.report).is_some()
            || levels.iter().any(|levels| !levels.is_empty())
    }

    /// Whether the user leaves out this input.
    pub fn excludes(&self, name: &str) -> bool {
        self.exclude.contain(&self.home.name(name))
    }

    /// Whether comments and entries that allow findings have no effect.
    pub(crate) fn ignores_allowances(&self) -> bool {
        self.profile.ignore_allowances
    }

    /// From which severity on findings fail, if the file states it; `Some(None)`: none does.
    pub fn fail_on(&self) -> Option<Option<Severity>> {
        self.profile.fail_on.or(self.text.fail_on).map(|Level(severity)| severity)
    }

    /// The release of Patroni to assume.
    pub fn patroni(&self) -> Option<PatroniVersion> {
        typed_version::patroni(self.text.patroni_version.as_ref()?).ok()
    }

    /// The version of PostgreSQL to assume.
    pub fn postgres(&self) -> Option<PostgresVersion> {
        typed_version::postgres(self.text.postgres_version.as_ref()?).ok()
    }

    /// The folders with rule pages, as paths.
    pub fn rule_folders(&self) -> impl Iterator<Item = PathBuf> {
        self.text.rules.iter().map(|folder| self.home.folder.join(folder))
    }

    /// The file with findings that are known.
    pub fn baseline(&self) -> Option<PathBuf> {
        self.text.baseline.as_ref().map(|file| self.home.folder.join(file))
    }

    /// Whether an allowance covers a place; `None`: the finding has none.
    pub fn covers(&self, allowance: &Allowance, place: Option<&str>) -> bool {
        let is_there = |places: &Places| place.is_some_and(|place| places.contain(&self.home.name(place)));
        allowance.places.as_ref().is_none_or(is_there)
    }

    /// Every [`Allowance::plain_place`] that may cover a place.
    pub(crate) fn plain_places(&self, place: &str) -> Vec<PathBuf> {
        let path = self.home.name(place);
        path.ancestors().chain(path.iter().map(Path::new)).map(Path::to_owned).collect()
    }

    /// Whether all that an allowance may be about is among the inputs of these names.
    pub(crate) fn is_looked_at<'n>(&self, names: impl Iterator<Item = &'n str>) -> impl Fn(&Allowance) -> bool {
        let names: BTreeSet<PathBuf> = names.map(|name| self.home.name(name)).collect();
        move |allowance| self.is_for_all || allowance.place.as_deref().is_some_and(|it| names.contains(Path::new(it)))
    }

    /// Whether the last day of an allowance has passed.
    pub(crate) fn is_expired(&self, allowance: &Allowance) -> bool {
        self.now.zip(allowance.expires).is_some_and(|(now, end)| end <= now)
    }
}

/// The end of a day in UTC, in seconds since 1970.
fn end_of_day(date: &str) -> Result<f64, TypedTimeError> {
    const DAY_SECONDS: f64 = 86_400.0;
    Ok(typed_time::date(date)?.duration_since(jiff::civil::date(1970, 1, 1)).as_secs_f64() + DAY_SECONDS)
}

impl Home {
    /// Whether two names are those of one file.
    pub fn is_file(&self, name: &str, other: &str) -> bool {
        self.name(name) == self.name(other)
    }

    /// The name of an input as seen from the folder of the file; keys of the DCS and REST answers keep theirs, the latter behind
    /// the member's name.
    fn name(&self, name: &str) -> PathBuf {
        if let Some(answer) = name.strip_prefix("rest:") {
            return PathBuf::from(answer);
        }
        if name.starts_with("dcs:") {
            return PathBuf::from(name);
        }
        let path = without_dots(&self.run_in.join(name));
        let below = path.strip_prefix(&self.folder).map(Path::to_owned).unwrap_or(path);
        // What lies elsewhere is matched from the root on.
        below.components().filter(|part| matches!(part, Component::Normal(_))).collect()
    }
}

/// Patterns as in `.gitignore`: without a slash they match at any depth, and a folder stands for all that is in it.
#[derive(Clone, Debug, Default)]
struct Places(Option<Gitignore>);

impl Allowance {
    /// Its place, if that is a path or a name without a pattern.
    pub(crate) fn plain_place(&self) -> Option<&Path> {
        let place = self.place.as_deref()?.trim_start_matches("./").trim_start_matches("rest:").trim_matches('/');
        place.chars().all(|letter| letter.is_alphanumeric() || "/._-:".contains(letter)).then(|| Path::new(place))
    }
}

impl Places {
    fn new(patterns: &[String]) -> Result<Self, String> {
        if patterns.is_empty() {
            return Ok(Self(None));
        }
        let mut builder = GitignoreBuilder::new("");
        for pattern in patterns {
            let pattern = pattern.strip_prefix("./").unwrap_or(pattern);
            // A REST answer is matched by the member's name.
            let pattern = pattern.strip_prefix("rest:").unwrap_or(pattern);
            builder.add_line(None, pattern).map_err(|error| error.to_string())?;
        }
        builder.build().map(|places| Self(Some(places))).map_err(|error| error.to_string())
    }

    fn contain(&self, path: &Path) -> bool {
        self.0.as_ref().is_some_and(|places| {
            !path.as_os_str().is_empty() && places.matched_path_or_any_parents(path, false).is_ignore()
        })
    }
}

impl SettingsError {
    /// What serde reports, in plain words.
    fn new(file: &str, error: &serde_yaml::Error) -> Self {
        let place = match error.location() {
            Some(at) => format!("{file}:{}:{}", at.line(), at.column()),
            None => file.to_owned(),
        };
        let text = error.to_string();
        let text = text.rsplit_once(" at line ").map_or(text.as_str(), |(text, _)| text);
        // `allow[0]: unknown field `reson`, expected one of `rule`, `reason``
        let named: Vec<&str> = text.split('`').skip(1).step_by(2).collect();
        match (text.split_once("unknown field `"), named.split_first()) {
            (Some((path, _)), Some((name, known))) => {
                let path = path.trim_end_matches([':', ' ']);
                let section = if path.is_empty() { String::new() } else { format!(" in {path}") };
                let message = format!("there is no key {name}{section}");
                Self { place, message, help: hint(name, known.iter().copied()) }
            }
            // serde cites the value in quotes, which may be anything.
            _ => {
                let message: String = text.split('"').step_by(2).collect();
                Self { place, message: message.replace(" ,", ",").replace('`', ""), help: None }
            }
        }
    }

    fn with(self, help: Option<String>) -> Self {
        Self { help, ..self }
    }
}

/// The name that is most alike, if one is; else all that there are, if they are few.
pub fn hint<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<String> {
    const MAX_LISTED: usize = 20;
    let mut known: Vec<&str> = known.collect();
    known.sort_unstable();
    known.dedup();
    let name = name.to_lowercase();
    let distance = |known: &str| strsim::damerau_levenshtein(&known.to_lowercase(), &name);
    let nearest = known.iter().map(|known| (distance(known), *known)).min();
    match nearest {
        Some((distance, nearest)) if distance <= 2.max(name.len() / 3) => Some(format!("did you mean {nearest}?")),
        _ if known.len() <= MAX_LISTED => Some(format!("write one of {}", known.join(", "))),
        _ => None,
    }
}
