//! All cause pages: the built-in ones, and a user's own.

use std::sync::{Arc, LazyLock};

use patrolint_lint::pages::built_in;
use patrolint_lint::pages::page::PageError;

use crate::causes::page::CausePage;

/// The effect that stands for the loss of a leader.
pub(super) const LEADER_LOST: &str = "leader-lost";

/// The effect that stands for a requested change of the leader that ends badly.
pub(super) const SWITCHOVER_INCOMPLETE: &str = "switchover-incomplete";

/// A set of cause pages, sorted by code.
#[derive(Clone, Debug)]
pub struct CausePages(Vec<Arc<CausePage>>);

impl CausePages {
    /// The pages that come with patrolint.
    pub fn builtin() -> Self {
        static PAGES: LazyLock<CausePages> = LazyLock::new(|| {
            let read = |text| Arc::new(CausePage::read_built_in(text).expect("the tests read every built-in page"));
            CausePages(built_in::causes().split_terminator('\0').map(read).collect())
        });
        PAGES.clone()
    }

    /// These pages and more, each a file name and its text. A page with the code of another replaces it.
    ///
    /// # Errors
    ///
    /// The authors': every page that is wrong.
    pub fn with_pages<'a>(
        mut self,
        pages: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, Vec<PageError>> {
        let mut errors = Vec::new();
        for (name, text) in pages {
            let mistakes = match CausePage::read(text) {
                Ok(page) => {
                    self.0.retain(|other| other.front.code != page.front.code);
                    let twice =
                        self.find(&page.front.slug).map(|other| format!("{} has the same slug", other.front.code));
                    let mistakes = page.mistakes().into_iter().chain(twice).collect();
                    self.0.push(Arc::new(page));
                    mistakes
                }
                Err(message) => vec![message],
            };
            errors.extend(mistakes.into_iter().map(|message| PageError { page: name.to_owned(), line: 1, message }));
        }
        self.0.sort_by(|one, other| one.front.code.cmp(&other.front.code));
        if errors.is_empty() { Ok(self) } else { Err(errors) }
    }

    /// All pages, by code.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &CausePage> {
        self.0.iter().map(Arc::as_ref)
    }

    /// The page of a code or a slug, in any case of letters.
    pub fn find(&self, code_or_slug: &str) -> Option<&CausePage> {
        self.all().find(|page| {
            [&page.front.code, &page.front.slug].iter().any(|name| name.eq_ignore_ascii_case(code_or_slug))
        })
    }

    /// The effects that pages name and that do not exist, each with the page's code.
    pub fn unknown_effects(&self) -> Vec<(String, String)> {
        let effects = self.all().flat_map(|page| page.front.explains.iter().map(move |it| (page, it.effect.as_str())));
        let unknown = effects.filter(|(_, effect)| {
            ![LEADER_LOST, SWITCHOVER_INCOMPLETE].contains(effect) && self.find(effect).is_none()
        });
        unknown
            .map(|(page, effect)| (page.front.code.clone(), format!("it explains {effect}, but no page has that slug")))
            .collect()
    }
}
