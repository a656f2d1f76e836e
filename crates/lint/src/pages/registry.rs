//! All rules: the built-in pages, the table of known bugs, and a user's own pages.

use std::sync::OnceLock;

use patrolint_formats::stored::pages::{declare_commands, undeclared_actions};
use patrolint_model::version::PatroniVersion;

use crate::advice::commands::mark_commands;
use crate::expression::Compiled;
use crate::functions;
use crate::functions::Function;
use crate::pages::page::{IndexEntry, Page, PageError, Text};
use crate::pages::{authoring, built_in, known_bugs};

/// A set of rules, sorted by code.
pub struct Registry {
    rules: Vec<Rule>,
}

/// A rule with its page.
pub struct Rule {
    pub(crate) code: Text,
    pub(crate) slug: Text,
    /// Whether it needs the state of a cluster; where none is, the page is never decoded.
    pub is_about_clusters: bool,
    /// See [`Page::can_void`].
    pub(crate) can_void: bool,
    /// See [`Page::keys`]; where none is set, the page is never decoded.
    pub(crate) keys: Vec<Text>,
    /// The page of a built-in rule, until it is needed.
    encoded: &'static [u8],
    definition: OnceLock<Box<Definition>>,
}

/// Every report refers to all rules, whose pages would take megabytes.
impl std::fmt::Debug for Rule {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.code)
    }
}

/// A page that is ready to be evaluated.
struct Definition {
    page: Page,
    function: Option<Function>,
    compiled: Compiled,
}

impl Registry {
    /// The rules that come with patrolint. Their conditions are compiled at their first use.
    pub fn builtin() -> Self {
        let index: Vec<IndexEntry<'static>> =
            postcard::from_bytes(built_in::rules()).expect("the build has encoded the index");
        let rule = |entry: IndexEntry<'static>| Rule {
            code: entry.code.into(),
            slug: entry.slug.into(),
            is_about_clusters: entry.is_about_clusters,
            can_void: entry.can_void,
            keys: entry.keys.into_iter().map(Text::from).collect(),
            encoded: entry.page,
            definition: OnceLock::new(),
        };
        Self { rules: index.into_iter().map(rule).collect() }
    }

    /// These rules and those of more pages, each a file name and its text; a page with the code of another replaces it. A file
    /// whose name ends in `.yaml` is a table of known bugs.
    ///
    /// # Errors
    ///
    /// Of the authors: every page that cannot be read, with the line.
    pub fn with_pages<'a>(
        mut self,
        pages: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, Vec<PageError>> {
        let mut errors = Vec::new();
        for (name, text) in pages {
            let error = |line, message| PageError { page: name.to_owned(), line, message };
            let read = match name.ends_with(".yaml") {
                true => known_bugs::pages(name, text),
                false => Page::read(name, text).map(|page| vec![page]),
            };
            let read = read.unwrap_or_else(|unreadable| {
                errors.push(unreadable);
                Vec::new()
            });
            for page in read {
                let code = page.code.clone();
                let line = |key| authoring::line(text, &code, key);
                let mistakes = authoring::mistakes(&page).into_iter();
                let mut wrong: Vec<_> =
                    mistakes.map(|(key, message)| error(line(key), format!("{key}: {message}"))).collect();
                if wrong.is_empty() {
                    wrong.extend(self.add(page).err().map(|message| error(1, message)));
                }
                errors.extend(wrong);
            }
        }
        if errors.is_empty() { Ok(self) } else { Err(errors) }
    }

    fn add(&mut self, mut page: Page) -> Result<(), String> {
        for advice in page.help.iter_mut().chain(&mut page.notes) {
            *advice = declare_commands(advice).into();
        }
        page.advises.extend(page.help.iter().flat_map(|help| undeclared_actions(help)));
        let rule = Rule::new(page)?;
        self.rules.retain(|other| other.code() != rule.code());
        if self.rules.iter().any(|other| other.slug() == rule.slug()) {
            return Err(format!("two rules have the slug {}", rule.slug()));
        }
        let index = self.rules.partition_point(|other| other.code() < rule.code());
        self.rules.insert(index, rule);
        Ok(())
    }

    /// All rules, by code.
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// The rule of a code or a slug, in any case of letters.
    pub fn find(&self, code_or_slug: &str) -> Option<&Rule> {
        self.rules
            .iter()
            .find(|rule| rule.code.eq_ignore_ascii_case(code_or_slug) || rule.slug.eq_ignore_ascii_case(code_or_slug))
    }

    /// The rule on the bug that this pull request of Patroni fixes.
    pub(crate) fn on_fix(&self, pull_request: &str) -> Option<&Rule> {
        self.rules.iter().find(|rule| rule.is_fixed_by(pull_request))
    }
}

impl Rule {
    /// Whether it is about the bug that this pull request of Patroni fixes.
    pub(crate) fn is_fixed_by(&self, pull_request: &str) -> bool {
        let address = format!("https://github.com/patroni/patroni/pull/{pull_request}");
        self.page().sources.iter().any(|source| *source == address)
    }

    /// Whether it comes with patrolint.
    pub(super) fn is_built_in(&self) -> bool {
        !self.encoded.is_empty()
    }

    /// The release that a finding names for a node that runs `release`. A built-in rule has no facts about a release that patrolint
    /// does not know, so it names the one that its facts are about. A user's rule can know more.
    pub(crate) fn release_described(&self, release: PatroniVersion) -> PatroniVersion {
        if self.is_built_in() { release.judged_as() } else { release }
    }

    fn new(page: Page) -> Result<Self, String> {
        Ok(Self {
            code: page.code.clone(),
            slug: page.slug.clone(),
            is_about_clusters: page.is_about_clusters(),
            can_void: page.can_void(),
            keys: page.keys.clone(),
            encoded: &[],
            definition: Definition::of(page)?.into(),
        })
    }

    fn definition(&self) -> &Definition {
        self.definition.get_or_init(|| {
            let page = postcard::from_bytes(self.encoded).expect("the build has encoded the page");
            Definition::of(page).expect("the tests evaluate every built-in page")
        })
    }

    /// The function that finds what an expression cannot express.
    pub(crate) fn function(&self) -> Option<Function> {
        self.definition().function
    }

    /// Its expressions and templates.
    pub(crate) fn compiled(&self) -> &Compiled {
        &self.definition().compiled
    }

    /// For example `PTL201`.
    pub fn code(&self) -> &str {
        &self.code
    }

    /// For example `timing-rule-violated`.
    pub fn slug(&self) -> &str {
        &self.slug
    }

    /// The folder of its page, for example `timing`.
    pub fn group(&self) -> &str {
        &self.page().group
    }

    /// One line: what it finds.
    pub fn title(&self) -> &str {
        &self.page().title
    }

    /// The severities that it can have, most important condition first: `error`, or `error or warning`.
    pub fn severity_text(&self) -> String {
        let mut names: Vec<&str> = Vec::new();
        for (severity, _) in self.page().severity.iter() {
            if !names.contains(&severity.name()) {
                names.push(severity.name());
            }
        }
        names.join(" or ")
    }

    /// The prose of its page in Markdown, from the heading on.
    pub fn markdown(&self) -> &str {
        &self.page().text
    }

    /// All of its page.
    pub fn page(&self) -> &Page {
        &self.definition().page
    }

    /// Whether it is about PostgreSQL itself, a host or another program.
    pub fn reads_probes(&self) -> bool {
        self.is_about_clusters && self.page().each.iter().any(|each| each.is_probe())
    }
}

impl Definition {
    fn of(mut page: Page) -> Result<Box<Self>, String> {
        for advice in page.help.iter_mut().chain(&mut page.notes) {
            *advice = mark_commands(advice).into();
        }
        let find = |name: &Text| functions::find(name).ok_or_else(|| format!("there is no function {name}"));
        let function = page.function.as_ref().map(find).transpose()?;
        Ok(Box::new(Self { compiled: Compiled::of(&page), page, function }))
    }
}
