//! A rule's page: YAML front matter that defines when it fires and what it prints, and prose for people.

use std::borrow::Cow;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use patrolint_model::action::ActionKind;
use patrolint_model::claim::Claim;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::severity::{Confidence, Severity};
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Mapping, Node, Value};
use patrolint_model::syntax::{python, yaml};
use patrolint_model::traits::Trait;
use patrolint_model::version::PatroniVersion;

/// A text of a page.
pub type Text = Cow<'static, str>;

/// A rule as its page describes it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Page {
    /// For example `PTL201`; never changes its meaning.
    pub code: Text,
    /// For example `timing-rule-violated`: what is flagged.
    pub slug: Text,
    /// The folder that the page lies in.
    pub(crate) group: Text,
    /// The first heading of the prose.
    pub title: Text,
    /// The first severity whose condition holds counts; no condition holds always.
    pub(crate) severity: Vec<(Severity, Option<Text>)>,
    /// How sure the rule is.
    pub(crate) confidence: Confidence,
    /// Evidence without which the rule cannot judge.
    pub needs: Vec<Need>,
    /// What the rule is evaluated on, one by one.
    pub(crate) each: Vec<Each>,
    /// The releases with the behaviour, when the rule is about some releases only.
    pub affects: Option<Affects>,
    /// Settings, such as `zookeeper.set_acls`: where the configuration has none of them, the rule does not apply.
    pub keys: Vec<Text>,
    /// Where it does not hold the rule does not apply.
    pub(crate) applies: Option<Text>,
    /// An expression for a list or a mapping: the rule is judged for each `item` (of a mapping each key) with its `index`.
    pub(crate) items: Option<Text>,
    /// The condition to fire, in the Jinja language; absent when `function` alone decides.
    pub(crate) when: Option<Text>,
    /// Name of the Rust function that finds what an expression cannot express.
    pub(crate) function: Option<Text>,
    /// What to point at, the most important place first.
    pub(crate) at: Vec<At>,
    /// Template of the finding's message.
    pub(crate) message: Text,
    /// Template of the finding's help.
    pub help: Option<Text>,
    /// Template of the YAML that replaces what the first label underlines, where that is what the text evidently means; an empty
    /// result is no fix.
    pub(crate) fix: Option<Text>,
    /// The same where it chooses a value, or its effect may not be wanted.
    pub(crate) unsafe_fix: Option<Text>,
    /// Templates of the finding's notes; an empty result is left out.
    pub(crate) notes: Vec<Text>,
    /// Codes of rules that this one follows from when they fire, too.
    pub(crate) follows: Vec<Text>,
    /// What has failed if the finding is a warning or an error, for a diagnosis: `failover`, `join`, `loop`, `outage` or `write`.
    pub(crate) incident: Option<Text>,
    /// The guarantees that a warning or an error voids. An expression can add a condition, or name the members.
    pub(crate) voids: Vec<(Guarantee, Option<Text>)>,
    /// What the help advises without giving the command.
    pub(crate) advises: Vec<ActionKind>,
    /// The claims of a plan that its findings speak against.
    pub(crate) against: Vec<Claim>,
    /// How the commands treat its findings.
    pub(crate) traits: Vec<Trait>,
    /// A bug that bites at an event: as a note it only shows that the release has it, and reports fold it.
    pub(crate) latent: bool,
    /// The worst consequence of the bug.
    pub worst: Consequence,
    /// Where the facts come from.
    pub sources: Vec<Text>,
    /// The rule never fires. Its page remains, so that its code stays valid in configurations and suppressions.
    pub is_retired: bool,
    /// Why no test follows the help.
    pub(crate) help_untested: Option<Text>,
    /// The prose, from the first heading on, with the sources at its end.
    pub(crate) text: Text,
}

/// What most runs need to know of a page. The build writes one for each built-in page, and the page itself is decoded only when
/// its rule applies.
#[derive(Debug, Deserialize, Serialize)]
pub struct IndexEntry<'a> {
    /// See [`Page::code`].
    pub code: &'a str,
    /// See [`Page::slug`].
    pub slug: &'a str,
    /// See [`Page::is_about_clusters`].
    pub is_about_clusters: bool,
    /// See [`Page::can_void`].
    pub can_void: bool,
    /// See [`Page::keys`].
    #[serde(borrow)]
    pub keys: Vec<&'a str>,
    /// The encoded [`Page`].
    pub page: &'a [u8],
}

/// Evidence that a rule can need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum Need {
    /// The state of the cluster: who leads, and which members there are.
    Dcs,
    /// The dynamic configuration: `/config`, or `bootstrap.dcs` while there is none.
    Dynamic,
    /// Whether the cluster is paused, which `/config` shows, and patronictl.
    Pause,
    /// Who leads, or that nobody does.
    Leader,
    /// At least one member key.
    Members,
    /// The keys of all members, so that the absence of one is a fact.
    AllMembers,
    /// A REST answer, or the lack of one, of every member (of the member, with `each: members`).
    Rest,
    /// The key `/status` with the leader's WAL position.
    Status,
    /// The key `/initialize`.
    Initialize,
    /// Whether there is a key `/sync`, and what it holds; likewise the next ones.
    Sync,
    /// `/failover`
    Failover,
    /// `/failsafe`
    Failsafe,
    /// `/history`
    History,
    /// The Patroni release.
    Patroni,
    /// The version of PostgreSQL is known.
    Postgres,
    /// At least one local configuration.
    Configurations,
}

/// What a rule is evaluated on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Each {
    /// The cluster as a whole.
    Cluster,
    /// Every member key of the cluster, as `member`.
    Members,
    /// Every local configuration, as `configuration`.
    Configurations,
    /// Everything that was read, once, however many clusters it holds.
    Input,
    /// Every dynamic configuration, as `dynamic`: `/config` of the DCS, or `bootstrap.dcs` of files while there is none.
    Dynamics,
    /// Every `pg_hba.conf` and `pg_ident.conf`.
    AccessFiles,
    /// Every member with SQL evidence, as `sql`.
    Sql,
    /// Every member with SQL evidence, as `sql`, with the settings that it would have as the leader.
    Promoted,
    /// Every member with evidence of its host, as `host`.
    Hosts,
    /// Every file or answer of another program, as `tool`.
    Tools,
}

impl Each {
    /// Whether it exists without a cluster.
    pub fn is_local(&self) -> bool {
        matches!(self, Self::Configurations | Self::Dynamics | Self::AccessFiles)
    }

    /// Whether it is a probe.
    pub fn is_probe(&self) -> bool {
        matches!(self, Self::Sql | Self::Promoted | Self::Hosts | Self::Tools)
    }
}

/// The worst thing that a known bug can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum Consequence {
    /// Data loss or split-brain.
    DataLoss,
    /// No replica is promoted when the leader fails.
    NoFailover,
    /// Anything else, or the page does not say.
    Other,
}

/// The releases that a rule is about, and whose release counts.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Affects {
    /// The leader alone, or else any member.
    pub(crate) leader_only: bool,
    /// Alternatives, each a list of comparisons joined by commas (`>= 4.0.0, < 4.0.6`).
    pub(crate) releases: Vec<Text>,
}

impl Affects {
    /// Whether a release has the behaviour.
    pub fn includes(&self, release: PatroniVersion) -> bool {
        self.releases.iter().any(|condition| release.fulfils(condition) == Ok(true))
    }
}

/// A place to point at.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct At {
    /// `dynamic.ttl`, `member.tags.nofailover`, `sync`, …; a part may be an expression, as in `dynamic.slots[item]`; `@key` at the
    /// end points at the key instead of the value.
    pub route: Text,
    /// Template of the label's text; may be empty.
    pub text: Text,
    /// Without this condition the place is left out.
    pub when: Option<Text>,
}

/// What is wrong with a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{page}:{line}: {message}")]
pub struct PageError {
    /// The page's file name.
    pub page: String,
    /// Line, from 1.
    pub line: usize,
    /// What is wrong, in lower case, without a final period.
    pub message: String,
}

/// The keys of front matter.
const KEYS: [&str; 32] = [
    "code",
    "slug",
    "since",
    "severity",
    "confidence",
    "needs",
    "each",
    "affects",
    "keys",
    "applies",
    "items",
    "when",
    "function",
    "at",
    "message",
    "help",
    "fix",
    "unsafe_fix",
    "notes",
    "follows",
    "incident",
    "voids",
    "advises",
    "against",
    "traits",
    "latent",
    "worst",
    "sources",
    "title",
    "help_untested",
    "not_reproduced",
    "retired",
];

impl Page {
    /// Reads a page; `name` is its path, of which the last folder is the group.
    ///
    /// # Errors
    ///
    /// The author's: no front matter, a missing or unknown key, a value of a wrong type.
    pub fn read(name: &str, text: &str) -> Result<Self, PageError> {
        let error = |line: usize, message: &str| PageError { page: name.to_owned(), line, message: message.to_owned() };
        let first_line = text.lines().next().unwrap_or_default();
        if first_line.trim_end() != "---" {
            return Err(error(1, "a rule page must start with a line ---"));
        }
        let body = text.split_once('\n').map_or("", |(_, rest)| rest);
        let Some(end) = end_of_front_matter(body) else {
            return Err(error(1, "the front matter does not end with a line ---"));
        };
        let (head, prose) = (&body[..end.0], body[end.1..].trim_start());
        let document = yaml::parse(SourceId(0), head)
            .map_err(|problem| error(2 + newlines(head, problem.span.start), &problem.message))?;
        let Value::Mapping(fields) = &document.value else {
            return Err(error(2, "the front matter is not a mapping"));
        };
        let title = prose.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default().trim();
        let group = name.rsplit('/').nth(1).unwrap_or("user");
        Fields { page: name, head, fields }.page(group, title, prose)
    }

    /// Whether the rule needs the state of a cluster: it is silent where only files are judged.
    pub fn is_about_clusters(&self) -> bool {
        !self.each.iter().any(Each::is_local) && !self.needs.contains(&Need::Configurations)
    }

    /// Whether a finding of the rule can void a guarantee.
    pub fn can_void(&self) -> bool {
        !self.voids.is_empty() || self.incident.is_some()
    }

    /// The expressions, each with the key of the front matter that holds it.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = (&'static str, &Text)> {
        let whole = [("items", self.items.as_ref()), ("when", self.when.as_ref()), ("applies", self.applies.as_ref())];
        let whole = whole.into_iter().filter_map(|(key, text)| Some((key, text?)));
        let severities = self.severity.iter().filter_map(|(_, text)| Some(("severity", text.as_ref()?)));
        let voids = self.voids.iter().filter_map(|(_, text)| Some(("voids", text.as_ref()?)));
        whole.chain(severities).chain(voids).chain(self.at.iter().filter_map(|at| Some(("at", at.when.as_ref()?))))
    }

    /// The templates, each with the key of the front matter that holds it.
    pub fn templates(&self) -> impl Iterator<Item = (&'static str, &Text)> {
        let notes = self.notes.iter().map(|note| ("notes", note));
        let labels = self.at.iter().map(|at| ("at", &at.text));
        [("message", &self.message)]
            .into_iter()
            .chain(self.help.iter().map(|help| ("help", help)))
            .chain(self.fix.iter().map(|fix| ("fix", fix)))
            .chain(self.unsafe_fix.iter().map(|fix| ("unsafe_fix", fix)))
            .chain(notes)
            .chain(labels)
    }
}

/// Reads front matter from a mapping; its spans are offsets in `head`, which starts in line 2.
///
/// The build, too, makes pages with it, of the table of known bugs.
pub(super) struct Fields<'a> {
    pub(super) page: &'a str,
    pub(super) head: &'a str,
    pub(super) fields: &'a Mapping,
}

impl Fields<'_> {
    pub(super) fn page(&self, group: &str, title: &str, prose: &str) -> Result<Page, PageError> {
        for entry in self.fields.effective() {
            let key = python::str(&entry.key.value);
            if !KEYS.contains(&key.as_str()) {
                return Err(self.error(&entry.key, &format!("unknown key {key}")));
            }
        }
        let is_retired = self.flag("retired")?;
        let never = || is_retired.then_some(Text::Borrowed("false"));
        let mut page = Page {
            code: self.text("code")?,
            slug: self.text("slug")?,
            group: group.to_owned().into(),
            title: if title.is_empty() { self.optional("title")?.unwrap_or_default() } else { title.to_owned().into() },
            severity: if is_retired { vec![(Severity::Note, None)] } else { self.severity()? },
            confidence: self.choice("confidence", "high, medium or low")?.unwrap_or(Confidence::High),
            needs: self.list("needs")?.iter().map(|need| self.need(need)).collect::<Result<_, _>>()?,
            each: self.each()?,
            affects: self.affects()?,
            keys: self.list("keys")?,
            applies: never().or(self.optional("applies")?),
            items: self.optional("items")?,
            when: never().or(self.optional("when")?),
            function: self.optional("function")?,
            at: self.at()?,
            message: if is_retired { Text::default() } else { self.text("message")? },
            help: self.optional("help")?,
            fix: self.optional("fix")?,
            unsafe_fix: self.optional("unsafe_fix")?,
            notes: self.list("notes")?,
            follows: self.list("follows")?,
            incident: self.optional("incident")?,
            voids: self.voids()?,
            advises: self.names("advises")?,
            against: self.against()?,
            traits: self.names("traits")?,
            latent: self.flag("latent")?,
            worst: self.choice("worst", "data_loss, no_failover or other")?.unwrap_or(Consequence::Other),
            is_retired,
            sources: self.list("sources")?,
            help_untested: self.optional("help_untested")?,
            text: Text::default(),
        };
        let is_code = |code: &str| {
            let (letters, digits) = code.split_at(code.find(|c: char| c.is_ascii_digit()).unwrap_or(code.len()));
            !letters.is_empty()
                && letters.bytes().all(|byte| byte.is_ascii_uppercase())
                && digits.len() == 3
                && digits.bytes().all(|byte| byte.is_ascii_digit())
        };
        if !is_code(&page.code) {
            return Err(self.error_at("code", "a code must be capital letters and three digits, such as PTL201"));
        }
        if page.slug.is_empty()
            || !page.slug.bytes().all(|byte| byte == b'-' || byte.is_ascii_lowercase() || byte.is_ascii_digit())
        {
            return Err(self.error_at("slug", "a slug must be lower-case letters, digits and hyphens"));
        }
        if page.when.is_none() && page.function.is_none() && page.affects.is_none() {
            return Err(self.error_at("code", "one of when, function and affects is needed"));
        }
        if page.items.is_some() && page.function.is_some() {
            return Err(self.error_at("items", "a function finds its items itself"));
        }
        if !matches!(page.incident.as_deref(), None | Some("failover" | "join" | "loop" | "outage" | "write")) {
            return Err(self.error_at("incident", "incident must be failover, join, loop, outage or write"));
        }
        if page.latent && page.affects.is_none() {
            return Err(self.error_at("latent", "what is latent affects releases"));
        }
        let mut text = format!("{}\n", prose.trim_end());
        let untested = page.help_untested.iter().map(|reason| format!("- No test follows the help. {reason}\n"));
        let not_reproduced = self
            .optional("not_reproduced")?
            .map(|reason| format!("- No test reproduces it on real servers. {reason}\n"));
        let limits: String = untested.chain(not_reproduced).collect();
        if !limits.is_empty() {
            text.push_str(&format!("\n## What is not tested\n\n{limits}"));
        }
        if !page.sources.is_empty() {
            text.push_str("\n## Sources\n\n");
            page.sources.iter().for_each(|source| text.push_str(&format!("- {source}\n")));
        }
        text.extend(self.optional("since")?.map(|release| format!("\nSince patrolint {release}.\n")));
        page.text = text.into();
        Ok(page)
    }

    fn choice<T: FromStr>(&self, key: &str, choices: &str) -> Result<Option<T>, PageError> {
        let known = |name: Text| name.parse().map_err(|_| self.error_at(key, &format!("{key} must be {choices}")));
        self.optional(key)?.map(known).transpose()
    }

    fn names<T: FromStr>(&self, key: &str) -> Result<Vec<T>, PageError> {
        let known = |name: &Text| name.parse().map_err(|_| self.error_at(key, &format!("{key} does not take {name}")));
        self.list(key)?.iter().map(known).collect()
    }

    fn against(&self) -> Result<Vec<Claim>, PageError> {
        let claims: Vec<Claim> = self.names("against")?;
        match claims.iter().find(|claim| !Claim::OF_SWITCHOVER.contains(claim)) {
            Some(other) => Err(self.error_at("against", &format!("against does not take {}", other.name()))),
            None => Ok(claims),
        }
    }

    fn each(&self) -> Result<Vec<Each>, PageError> {
        let names = self.list("each")?;
        if names.is_empty() {
            return Ok(vec![Each::Cluster]);
        }
        let message =
            "each must be cluster, input, members, configurations, dynamics, access_files, sql, hosts or tools";
        names.iter().map(|name| name.parse().map_err(|_| self.error_at("each", message))).collect()
    }

    fn severity(&self) -> Result<Vec<(Severity, Option<Text>)>, PageError> {
        let Some(node) = self.fields.get("severity") else {
            return Err(self.error_at("severity", "severity is missing"));
        };
        let level = |name: &str| {
            Severity::named(name).ok_or_else(|| self.error(node, "a severity must be error, warning or note"))
        };
        match &node.value {
            Value::String(name) => Ok(vec![(level(name)?, None)]),
            Value::Mapping(conditions) => conditions
                .effective()
                .map(|entry| {
                    let condition = match &entry.value.value {
                        Value::Bool(true) => None,
                        Value::String(condition) => Some(condition.as_str().to_owned().into()),
                        _ => return Err(self.error(&entry.value, "a condition must be a string or true")),
                    };
                    Ok((level(&python::str(&entry.key.value))?, condition))
                })
                .collect(),
            _ => Err(self.error(node, "severity must be a word, or a mapping from words to conditions")),
        }
    }

    fn voids(&self) -> Result<Vec<(Guarantee, Option<Text>)>, PageError> {
        let Some(node) = self.fields.get("voids") else { return Ok(Vec::new()) };
        let guarantee = |name: &str| {
            let names = Guarantee::DECLARED.map(Guarantee::name).join(", ");
            let found = Guarantee::DECLARED.into_iter().find(|guarantee| guarantee.name() == name);
            found.ok_or_else(|| self.error(node, &format!("there is no guarantee {name}; voids takes {names}")))
        };
        let Value::Mapping(conditions) = &node.value else {
            return self.texts(node)?.iter().map(|name| Ok((guarantee(name)?, None))).collect();
        };
        let conditional = conditions.effective().map(|entry| {
            let condition = match &entry.value.value {
                Value::Bool(true) => None,
                Value::String(condition) => Some(condition.as_str().trim().to_owned().into()),
                _ => return Err(self.error(&entry.value, "a condition must be a string or true")),
            };
            Ok((guarantee(&python::str(&entry.key.value))?, condition))
        });
        conditional.collect()
    }

    fn affects(&self) -> Result<Option<Affects>, PageError> {
        let Some(node) = self.fields.get("affects") else { return Ok(None) };
        let wrong =
            || self.error(node, "affects must be a mapping from leader or member to a list of release conditions");
        let Some(entry) = node.as_mapping().and_then(|mapping| mapping.effective().next()) else { return Err(wrong()) };
        let leader_only = match entry.key.as_str() {
            Some("leader") => true,
            Some("member") => false,
            _ => return Err(wrong()),
        };
        let releases = self.texts(&entry.value)?;
        for condition in releases.iter() {
            let newest = PatroniVersion::newest();
            newest.fulfils(condition).map_err(|message| self.error(&entry.value, &message))?;
        }
        Ok(Some(Affects { leader_only, releases }))
    }

    fn at(&self) -> Result<Vec<At>, PageError> {
        let Some(node) = self.fields.get("at") else { return Ok(Vec::new()) };
        let place = |node: &Node| match &node.value {
            Value::String(route) => {
                Ok(At { route: route.as_str().to_owned().into(), text: Text::default(), when: None })
            }
            Value::Mapping(place) => {
                let is_known = |key: &Node| matches!(key.as_str(), Some("at" | "text" | "when"));
                if let Some(entry) = place.entries.iter().find(|entry| !is_known(&entry.key)) {
                    return Err(
                        self.error(&entry.key, "a place has at, text and when; quote strings that contain commas")
                    );
                }
                let part = |name: &str| place.get(name).and_then(Node::as_str);
                let Some(route) = part("at") else { return Err(self.error(node, "a place needs at")) };
                let owned = |text: &str| Text::from(text.to_owned());
                let text = part("text").map(owned).unwrap_or_default();
                Ok(At { route: owned(route), text, when: part("when").map(owned) })
            }
            _ => Err(self.error(node, "a place must be a route, or a mapping of at and text")),
        };
        match &node.value {
            Value::Sequence(places) => places.iter().map(place).collect(),
            _ => Ok(vec![place(node)?]),
        }
    }

    fn need(&self, need: &str) -> Result<Need, PageError> {
        need.parse().map_err(|_| self.error_at("needs", &format!("unknown evidence {need}")))
    }

    fn text(&self, name: &str) -> Result<Text, PageError> {
        self.optional(name)?.ok_or_else(|| self.error_at(name, &format!("{name} is missing")))
    }

    fn optional(&self, name: &str) -> Result<Option<Text>, PageError> {
        match self.fields.get(name) {
            None => Ok(None),
            Some(Node { value: Value::String(text), .. }) => Ok(Some(text.trim().to_owned().into())),
            Some(Node { value: Value::Bool(truth), .. }) => Ok(Some(truth.to_string().into())),
            Some(node) => Err(self.error(node, &format!("{name} is not a string"))),
        }
    }

    fn list(&self, name: &str) -> Result<Vec<Text>, PageError> {
        self.fields.get(name).map_or(Ok(Vec::new()), |node| self.texts(node))
    }

    fn texts(&self, node: &Node) -> Result<Vec<Text>, PageError> {
        let text = |node: &Node| {
            node.as_str()
                .map(|text| Text::from(text.to_owned()))
                .ok_or_else(|| self.error(node, "expected a string, or a list of strings"))
        };
        match &node.value {
            Value::Sequence(items) => items.iter().map(text).collect(),
            _ => Ok(vec![text(node)?]),
        }
    }

    fn flag(&self, name: &str) -> Result<bool, PageError> {
        match self.fields.get(name).map(|node| &node.value) {
            None => Ok(false),
            Some(Value::Bool(flag)) => Ok(*flag),
            Some(_) => Err(self.error_at(name, &format!("{name} is true or false"))),
        }
    }

    fn error_at(&self, name: &str, message: &str) -> PageError {
        match self.fields.entry(name) {
            Some(entry) => self.error(&entry.key, message),
            None => PageError { page: self.page.to_owned(), line: 1, message: message.to_owned() },
        }
    }

    fn error(&self, node: &Node, message: &str) -> PageError {
        let line = 2 + newlines(self.head, node.span.start);
        PageError { page: self.page.to_owned(), line, message: message.to_owned() }
    }
}

/// Where the front matter ends, and where the prose starts: around a line `---`.
fn end_of_front_matter(body: &str) -> Option<(usize, usize)> {
    let mut start = 0;
    for line in body.split_inclusive('\n') {
        if line.trim_end() == "---" {
            return Some((start, start + line.len()));
        }
        start += line.len();
    }
    None
}

fn newlines(text: &str, end: usize) -> usize {
    text.bytes().take(end).filter(|byte| *byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn malformed_pages_are_errors() {
        let check = |text: &str, line: usize, expected: &str| {
            let error = Page::read("mine/X.md", text).expect_err(text);
            assert_eq!((error.line, error.message.as_str()), (line, expected), "{text}");
        };
        check("", 1, "a rule page must start with a line ---");
        check("---\ncode: PTL001\n", 1, "the front matter does not end with a line ---");
        check("---\n- a\n---\n", 2, "the front matter is not a mapping");
        check("---\ncode: X001\nslug: x\nseverty: info\n---\n", 4, "unknown key severty");
        check("---\ncode: X001\nslug: x\n---\n", 1, "severity is missing");
        check(
            "---\ncode: X001\nslug: x\nseverity: bad\nmessage: m\n---\n",
            4,
            "a severity must be error, warning or note",
        );
        check(
            "---\ncode: X1\nslug: x\nseverity: info\nmessage: m\nwhen: a\n---\n",
            2,
            "a code must be capital letters and three digits, such as PTL201",
        );
        check(
            "---\ncode: X001\nslug: x\nseverity: info\nmessage: m\n---\n",
            2,
            "one of when, function and affects is needed",
        );
        check("---\ncode: X001\nslug: x\nseverity: info\nmessage: [m]\nwhen: a\n---\n", 5, "message is not a string");
        check(
            "---\ncode: X001\nslug: x\nseverity: info\nmessage: m\nwhen: a\nneeds: [tea]\n---\n",
            7,
            "unknown evidence tea",
        );
    }
}
