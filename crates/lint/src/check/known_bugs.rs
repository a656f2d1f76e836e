//! The known bugs of which the input shows only the release: which of them are serious, and which release fixes them.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Cell, Document, Role};
use patrolint_answer::phrase::counted;
use patrolint_model::severity::Severity;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::breaking_changes::FIRST_THAT_WORKS_WITH_4;
use crate::check::Report;
use crate::pages::known_bugs::nearest_fix;
use crate::pages::page::{Affects, Consequence, Page};

/// Of the bugs with one consequence, so many are shown with their titles. The others are shown by code.
const MAX_TITLES: usize = 4;

/// The known bugs of the releases that a cluster runs.
#[derive(Default)]
pub struct KnownBugs<'a> {
    releases: BTreeSet<PatroniVersion>,
    /// By code.
    latent: BTreeMap<&'a str, &'a Page>,
    /// The releases of the bugs that are findings of their own. The upgrade has to fix these, too.
    shown: Vec<&'a Affects>,
}

impl<'a> KnownBugs<'a> {
    /// One summary for a cluster. In a report on several clusters, one for each release.
    pub fn of(report: &Report<'a>) -> Vec<Self> {
        let is_one_cluster = report.snapshot.clusters.len() <= 1;
        let mut summaries: BTreeMap<Option<PatroniVersion>, Self> = BTreeMap::new();
        let mut shown = Vec::new();
        if report.findings.iter().all(|finding| finding.latent_in.is_none()) {
            return Vec::new();
        }
        for finding in &report.findings {
            let index = report.rules.binary_search_by(|rule| rule.code().cmp(finding.code.as_str()));
            let Some(page) = index.ok().and_then(|index| report.rules.get(index)).map(|rule| rule.page()) else {
                continue;
            };
            let Some(releases) = &finding.latent_in else {
                shown.extend(page.affects.as_ref().filter(|_| is_one_cluster));
                continue;
            };
            for release in releases.iter().copied() {
                let summary = summaries.entry((!is_one_cluster).then_some(release)).or_default();
                summary.releases.insert(release);
                summary.latent.insert(&page.code, page);
            }
        }
        summaries.into_values().map(|summary| Self { shown: shown.clone(), ..summary }).collect()
    }

    /// The bugs that can lose data or prevent a failover.
    pub fn serious(&self) -> impl Iterator<Item = &'a Page> {
        self.latent.values().copied().filter(|page| page.worst != Consequence::Other)
    }

    /// The nearest release that fixes every bug that has a fix, and the codes of the bugs that have none.
    pub fn upgrade(&self) -> (Option<PatroniVersion>, Vec<&'a str>) {
        let Some(newest) = self.releases.last().copied() else { return (None, Vec::new()) };
        let has_fix = |affects: &&Affects| nearest_fix(&[*affects], newest).is_some();
        let fixed = |page: &'a Page| page.affects.as_ref().filter(has_fix);
        let open = self.latent.iter().filter(|(_, page)| fixed(page).is_none()).map(|(code, _)| *code).collect();
        let mut bugs: Vec<&Affects> = self.latent.values().copied().filter_map(fixed).collect();
        if bugs.is_empty() {
            return (None, open);
        }
        bugs.extend(self.shown.iter().copied().filter(has_fix));
        (nearest_fix(&bugs, newest), open)
    }

    fn help(&self) -> String {
        let (release, open) = self.upgrade();
        let Some(release) = release else { return "no fixed version is known".to_owned() };
        let mut help = match (self.latent.len(), open.is_empty()) {
            (1, _) => format!("upgrade Patroni to {release}, the nearest version that fixes it"),
            (_, true) => format!("upgrade Patroni to {release}, the nearest version that has all the fixes"),
            (_, false) => format!("upgrade Patroni to {release}, which fixes all but {}", open.join(", ")),
        };
        if let Some(step) = self.step_before(release) {
            help += &format!("\nIn a rolling upgrade, bring all members to {step} first.");
        }
        help
    }

    fn headline(&self) -> String {
        let releases = self.releases.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
        format!("{} of Patroni {releases} could affect this cluster", counted(self.latent.len(), "known bug"))
    }

    /// The summary in a few sentences, with the codes of the serious bugs if they are few.
    pub(super) fn in_brief(&self) -> String {
        let risk = |worst: Consequence| {
            let codes: Vec<&str> = self.serious().filter(|it| it.worst == worst).map(|it| it.code.as_ref()).collect();
            let which = if codes.len() <= 2 { codes.join(" and ") } else { codes.len().to_string() };
            (!codes.is_empty()).then(|| format!("{which} {}", heading(worst).to_lowercase()))
        };
        let risks: Vec<String> =
            [Consequence::DataLoss, Consequence::NoFailover].into_iter().filter_map(risk).collect();
        let risks = if risks.is_empty() { String::new() } else { format!(" {}.", risks.join(", and ")) };
        let upgrade = match self.upgrade() {
            (None, _) => "No fixed version is known".to_owned(),
            (Some(release), open) => {
                let first = self.step_before(release).map(|step| format!("{step}, then to ")).unwrap_or_default();
                let rest =
                    if open.is_empty() { String::new() } else { format!(", which fixes all but {}", open.len()) };
                format!("Upgrade to {first}{release}{rest}")
            }
        };
        format!("{}.{risks} {upgrade}.", self.headline())
    }

    /// The version that all members need before a rolling upgrade to `release`.
    fn step_before(&self, release: PatroniVersion) -> Option<PatroniVersion> {
        let is_too_old = self.releases.first().is_some_and(|oldest| *oldest < FIRST_THAT_WORKS_WITH_4);
        KNOWN_RELEASES.iter().copied().rfind(|known| is_too_old && 4 <= release.major && known.major == 3)
    }

    /// Adds the summary to a report.
    pub(super) fn write(&self, detail: Detail, out: &mut Document<'_>) {
        let (serious, is_full) = (self.serious().count(), detail == Detail::Full);
        let others = self.latent.len() - serious;
        let headline = self.headline();
        let head = [Tone::Severity(Severity::Note).of(Severity::Note.name()), Cell::new(": ")];
        out.line(Role::Paragraph, 0, head, Some(4), headline);
        for worst in [Consequence::DataLoss, Consequence::NoFailover, Consequence::Other] {
            let pages: Vec<&Page> = self.latent.values().copied().filter(|page| page.worst == worst).collect();
            if pages.is_empty() || worst == Consequence::Other && !is_full {
                continue;
            }
            out.paragraph(2, 2, format!("{}:", heading(worst)));
            let titled = if is_full || pages.len() <= MAX_TITLES + 1 { pages.len() } else { MAX_TITLES };
            for page in pages.iter().take(titled) {
                out.paragraph(4, 12, format!("{}  {}", page.code, page.title));
            }
            let codes: Vec<&str> = pages.iter().skip(titled).map(|page| page.code.as_ref()).collect();
            if !codes.is_empty() {
                out.paragraph(4, 4, format!("and {}", codes.join(", ")));
            }
        }
        let example = self.serious().chain(self.latent.values().copied()).next();
        let mut more = format!("patrolint explain {}", example.map_or("", |page| page.code.as_ref()));
        if !is_full && 0 < others {
            more += &format!("\n-v also lists {} with other effects", counted(others, "bug"));
        }
        let titles = std::mem::replace(&mut out.titles, (2, 6));
        out.field("help:", self.help());
        out.field("more:", more);
        out.titles = titles;
        out.gap();
    }
}

/// What the bugs with this consequence can do.
pub fn heading(worst: Consequence) -> &'static str {
    match worst {
        Consequence::DataLoss => "Can cause data loss or split-brain",
        Consequence::NoFailover => "Can prevent a failover",
        Consequence::Other => "Other effects",
    }
}
