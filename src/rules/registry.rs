//! All rules: the built-in pages, the table of known bugs, and a user's own pages.

use std::sync::OnceLock;

use crate::rules::expression::Compiled;
use crate::rules::functions::{self, Function};
use crate::rules::page::packed::{Entry, Packed};
use crate::rules::page::{Page, PageError, Text};
use crate::rules::{authoring, known_bugs};

/// The built-in pages, by code; packed.
const BUILT_IN: &str = include_str!(concat!(env!("OUT_DIR"), "/pages"));

/// A set of rules, sorted by code.
pub struct Registry {
    rules: Vec<Rule>,
}

/// A rule with its page.
#[derive(Debug)]
pub struct Rule {
    pub(super) code: Text,
    pub(super) slug: Text,
    /// Whether it needs the state of a cluster; where none is, the page is never unpacked.
    pub(super) is_about_clusters: bool,
    /// See [`Page::keys`]; where none is set, the page is never unpacked.
    pub(super) keys: Vec<Text>,
    /// Where the page of a built-in rule begins in [`BUILT_IN`].
    packed_at: usize,
    /// Its expressions and templates.
    pub(super) compiled: Compiled,
    /// Boxed: most runs unpack a third of the pages, and memory costs time when it is first touched.
    page: OnceLock<Box<(Page, Option<Function>)>>,
}

impl Registry {
    /// The rules that come with patrolint. Their conditions are compiled at their first use.
    pub fn builtin() -> Self {
        let mut pages = BUILT_IN;
        let entries = Vec::<Entry>::read(&mut pages);
        let mut next = BUILT_IN.len() - pages.len();
        let rule = |Entry { code, slug, is_about_clusters, keys, page_bytes }: Entry| {
            let packed_at = next;
            next += page_bytes;
            Rule {
                code,
                slug,
                is_about_clusters,
                keys,
                packed_at,
                compiled: Compiled::default(),
                page: OnceLock::new(),
            }
        };
        Self { rules: entries.into_iter().map(rule).collect() }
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

    fn add(&mut self, page: Page) -> Result<(), String> {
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
    pub fn on_fix(&self, pull_request: &str) -> Option<&Rule> {
        let address = format!("https://github.com/patroni/patroni/pull/{pull_request}");
        self.rules.iter().find(|rule| rule.page().sources.iter().any(|source| *source == address))
    }
}

impl Rule {
    fn new(page: Page) -> Result<Self, String> {
        let Entry { code, slug, is_about_clusters, keys, .. } = Entry::of(&page);
        let function = function(&page)?;
        Ok(Self {
            code,
            slug,
            is_about_clusters,
            keys,
            packed_at: 0,
            compiled: Compiled::default(),
            page: OnceLock::from(Box::new((page, function))),
        })
    }

    fn unpacked(&self) -> &(Page, Option<Function>) {
        self.page.get_or_init(|| {
            let page = <Page as Packed>::read(&mut &BUILT_IN[self.packed_at..]);
            let function = function(&page).unwrap_or_else(|message| panic!("{message}"));
            Box::new((page, function))
        })
    }

    /// The function that finds what an expression cannot express.
    pub(super) fn function(&self) -> Option<Function> {
        self.unpacked().1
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
        &self.unpacked().0
    }
}

fn function(page: &Page) -> Result<Option<Function>, String> {
    let find = |name: &Text| functions::find(name).ok_or_else(|| format!("there is no function {name}"));
    page.function.as_ref().map(find).transpose()
}
