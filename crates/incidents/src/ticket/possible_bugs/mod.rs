//! The known bugs that fit a ticket without any output.
//!
//! The conditions of the bugs run on a cluster that is sketched from the ticket's words. They run again without its settings, which
//! shows the bugs that these settings bring about.

pub(crate) mod writers;

use std::collections::BTreeSet;

use patrolint_answer::prediction::workarounds::advice;
use patrolint_decision::prediction::workaround::Workaround;
use patrolint_decision::sketch::{ClusterSketch, MAX_MEMBERS, SketchedMember, mapping};
use patrolint_evidence::snapshot::{Snapshot, UNNAMED};
use patrolint_lint::advice::workarounds;
use patrolint_lint::facts::Outline;
use patrolint_lint::findings::derived_clusters::under_every_leader;
use patrolint_lint::pages::known_bugs::nearest_fix;
use patrolint_lint::pages::page::Need;
use patrolint_lint::pages::registry::Rule;
use patrolint_model::advice::Advice;
use patrolint_model::command::CommandTarget;
use patrolint_model::problem::Problem;
use patrolint_model::syntax::tree::{Node, Span, Value};
use patrolint_model::version::PatroniVersion;

use crate::ticket::described::{DescribedCluster, DescribedSetting, commands_in};

/// So many bugs are offered.
const MAX_BUGS: usize = 3;

/// So many of the releases that a ticket can mean are tried. "Patroni 4.0" means a whole series.
const MAX_RELEASES: usize = 16;

/// The size of a cluster if the ticket names none.
const USUAL_MEMBER_COUNT: usize = 3;

/// A known bug whose conditions hold, as far as the ticket says.
#[derive(Clone, Debug)]
pub struct PossibleBug {
    /// The code of its rule.
    pub code: String,
    /// The title of its page.
    pub title: String,
    /// The release in the ticket that has it.
    pub release: PatroniVersion,
    /// The nearest release without it.
    pub fixed_in: Option<PatroniVersion>,
    /// The commands whose output decides whether the cluster has it.
    pub confirm: Vec<String>,
    /// What can be done until the upgrade.
    pub workarounds: Vec<Advice>,
    /// Whether it only takes effect at an event, and not whenever its conditions hold.
    pub is_latent: bool,
    /// How many of the ticket's commands its page names.
    shared_commands: usize,
}

/// The bugs of these releases that fit the ticket, the likeliest first.
pub(crate) fn find(rules: &[Rule], ticket: &DescribedCluster, releases: &BTreeSet<PatroniVersion>) -> Vec<PossibleBug> {
    let mut bugs: Vec<PossibleBug> = Vec::new();
    for release in releases.iter().take(MAX_RELEASES) {
        let without_settings = findings(rules, ticket, *release, &[]);
        for (index, finding) in variants(&ticket.settings).iter().flat_map(|it| findings(rules, ticket, *release, it)) {
            let needs_settings = without_settings.iter().all(|(other, _)| *other != index);
            if bugs.iter().all(|known| known.code != finding.code) {
                bugs.extend(if_fitting(&rules[index], &finding, ticket, *release, needs_settings));
            }
        }
    }
    // A bug that strikes every time explains a failure better than one that needs bad luck.
    if bugs.iter().any(|bug| !bug.is_latent) {
        bugs.retain(|bug| !bug.is_latent);
    }
    bugs.sort_by_key(|bug| std::cmp::Reverse(bug.shared_commands));
    bugs.truncate(MAX_BUGS);
    bugs
}

/// Most releases have dozens of bugs whose conditions hold in any cluster, so the ticket has to point at a bug.
fn if_fitting(
    rule: &Rule,
    finding: &Problem,
    ticket: &DescribedCluster,
    release: PatroniVersion,
    needs_settings: bool,
) -> Option<PossibleBug> {
    let page = rule.page();
    let shared = |text: &str| commands_in(text).iter().filter(|command| ticket.commands.contains(command)).count();
    let shared_commands = shared(&format!("{} {}", page.title, finding.message));
    let is_latent = finding.latent_in.is_some();
    let fits = if needs_settings {
        !is_latent || 0 < shared_commands
    } else {
        // Nearly every ticket mentions a failover or a restart, so it has to be the subject of a bug that always strikes.
        !is_latent && 0 < shared(&page.title)
    };
    if !fits {
        return None;
    }
    let target = CommandTarget::of_scope(UNNAMED, None);
    let mut confirm = vec![String::from(target.patronictl("version", "")), String::from(target.patronictl("list", ""))];
    if page.needs.contains(&Need::Dynamic) {
        confirm.push(String::from(target.patronictl("show-config", "")));
    }
    let offered = if workarounds::exist_for(rule) { Workaround::in_general(None) } else { Vec::new() };
    Some(PossibleBug {
        code: finding.code.clone(),
        title: page.title.to_string(),
        release,
        fixed_in: nearest_fix(&[page.affects.as_ref()?], release),
        confirm,
        workarounds: offered.iter().map(|workaround| advice(workaround, &target)).collect(),
        is_latent,
        shared_commands,
    })
}

/// The settings with their first values, and then with each later value. A ticket also names values with which everything works.
fn variants(settings: &[DescribedSetting]) -> Vec<Vec<&DescribedSetting>> {
    let (mut first, mut later): (Vec<&DescribedSetting>, Vec<&DescribedSetting>) = (Vec::new(), Vec::new());
    for setting in settings {
        let is_repeated = first.iter().any(|known| known.name == setting.name);
        if is_repeated { later.push(setting) } else { first.push(setting) }
    }
    let mut variants = vec![first.clone()];
    for setting in later {
        variants.push(first.iter().map(|known| if known.name == setting.name { setting } else { *known }).collect());
    }
    variants
}

/// What the known bugs find in the ticket's cluster with these settings, each with the index of its rule.
fn findings(
    rules: &[Rule],
    ticket: &DescribedCluster,
    release: PatroniVersion,
    settings: &[&DescribedSetting],
) -> Vec<(usize, Box<Problem>)> {
    let mut snapshot = Snapshot::default();
    let place = Span::new(snapshot.sources.add("the ticket", ""), 0, 0);
    let count = ticket.member_count.unwrap_or(USUAL_MEMBER_COUNT).min(MAX_MEMBERS);
    let sketch = ClusterSketch {
        scope: UNNAMED.to_owned(),
        group: None,
        dynamic: dynamic_configuration(settings, place),
        members: (1..=count).map(|number| SketchedMember::named(format!("node{number}"), place)).collect(),
        release: Some(release),
        dcs: ticket.dcs,
    };
    let is_bug = |rule: &Rule| rule.page().affects.as_ref().is_some_and(|affects| affects.includes(release));
    under_every_leader(rules, &is_bug, &Outline::without_files(&snapshot), &sketch).findings
}

fn dynamic_configuration(settings: &[&DescribedSetting], place: Span) -> Node {
    let fields_of = |section: &[&str]| -> Vec<(&str, Value)> {
        let own = settings.iter().filter(|setting| setting.section == section);
        own.map(|setting| (setting.name.as_str(), setting.value.clone())).collect()
    };
    let (mut top, mut postgresql) = (fields_of(&[]), fields_of(&["postgresql"]));
    let source = fields_of(&["standby_cluster"]);
    if !source.is_empty() {
        top.push(("standby_cluster", mapping(source, place).value));
    }
    postgresql.push(("parameters", mapping(fields_of(&["postgresql", "parameters"]), place).value));
    top.push(("postgresql", mapping(postgresql, place).value));
    mapping(top, place)
}
