//! The first page of a report as HTML. Its pictures are made of boxes, so that their text stays readable at any width.

use crate::report::document::Cell;
use crate::report::document::front_page::{ActionItem, FrontPage, IncidentCard, MemberCard, MemberLane, SummaryTile};
use crate::report::document::svg::{class, escaped};
use crate::report::terminal::printable;

/// The page. It links only to the `chapters` that the report has.
pub(super) fn front_page(page: &FrontPage, chapters: &[&str]) -> String {
    let tiles: String = page.tiles.iter().map(|it| tile(it, chapters)).collect();
    let actions: String = page.actions.iter().map(|it| action(it, chapters)).collect();
    // A diagnosis has no tiles, and its reader asks first what happened.
    let incidents =
        section("What happened", &page.incidents.iter().map(|it| incident(it, chapters)).collect::<String>());
    let (first, last) = if page.tiles.is_empty() { (incidents, String::new()) } else { (String::new(), incidents) };
    let claim = |(word, statement): &(Cell, String)| element("p", "claim", &(badge(word) + &plain(statement)));
    let verdict = [
        text("p", "word", page.assessment.word()),
        text("p", "sentence", &page.verdict),
        text("p", "reason", &page.reason),
    ];
    [
        text("p", "time", &page.time),
        element("div", &format!("banner {}", class(page.assessment.tone())), &verdict.concat()),
        first,
        element("div", "tiles", &tiles),
        text("p", "small", &page.coverage),
        section("What to do", &(element("ol", "actions", &actions) + &text("p", "rest", &page.after_actions))),
        section("What a switchover rests on", &page.claims.iter().map(claim).collect::<String>()),
        section("Topology", &element("div", "topology", &followers(&page.members, None))),
        last,
    ]
    .concat()
}

/// The `id` of a chapter.
pub(super) fn anchor(title: &str) -> String {
    format!("chapter-{}", title.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "-"))
}

fn tile(tile: &SummaryTile, chapters: &[&str]) -> String {
    let title = link(tile.chapter, tile.title, chapters).unwrap_or_else(|| tile.title.to_owned());
    let parts =
        [element("h2", "question", &title), text("p", "value", &tile.value.text), text("p", "detail", &tile.detail)];
    element("div", &format!("tile {}", class(tile.value.tone)), &parts.concat())
}

fn action(action: &ActionItem, chapters: &[&str]) -> String {
    let mut html = element("p", "problem", &(badge(&action.label) + &plain(&action.problem)));
    for (step, command) in &action.steps {
        html += &text("p", "step", step);
        html += &text("code", "command", command.as_deref().unwrap_or_default());
    }
    html += &element("p", "more", &link(action.chapter, "Evidence", chapters).unwrap_or_default());
    element("li", "card", &html)
}

fn followers(members: &[MemberCard], upstream: Option<usize>) -> String {
    let item = |(index, member): (usize, &MemberCard)| {
        let parts = [
            text("b", "name", &member.name),
            text("span", "state", &member.state.text),
            text("p", "small", &member.facts),
            text("p", "flag", member.problem.as_deref().unwrap_or_default()),
        ];
        let tone = if member.problem.is_some() { "bad" } else { class(member.state.tone) };
        let card = element("div", &format!("member {tone}"), &parts.concat());
        element("li", "branch", &(card + &followers(members, Some(index))))
    };
    let items = members.iter().enumerate().filter(|(_, member)| member.upstream == upstream);
    element("ul", "tree", &items.map(item).collect::<String>())
}

fn incident(incident: &IncidentCard, chapters: &[&str]) -> String {
    let link_of_chain = |(caption, sentence): &(String, String)| {
        element("li", "link", &(text("p", "small", caption) + &text("p", "fact", sentence)))
    };
    let parts = [
        element("h3", "problem", &(badge(&incident.outcome) + &plain(&incident.title))),
        incident
            .facts
            .iter()
            .map(|(title, fact)| element("p", "impact", &format!("<b>{title}:</b> {}", plain(fact))))
            .collect(),
        element("figure", "lanes", &lanes(incident)),
        element("ol", "chain", &incident.chain.iter().map(link_of_chain).collect::<String>()),
        element("p", "more", &link("Incidents", "Evidence", chapters).unwrap_or_default()),
    ];
    element("div", "card incident", &parts.concat())
}

fn lanes(incident: &IncidentCard) -> String {
    let mut roles: Vec<&Cell> = incident.lanes.iter().flat_map(|lane| &lane.periods).map(|(.., role)| role).collect();
    roles.sort_by_key(|role| role.text.as_str());
    roles.dedup();
    let key = |role: &&Cell| format!("<span><i class=\"swatch {}\"></i>{}</span> ", class(role.tone), role.text);
    [
        incident.lanes.iter().map(lane).collect(),
        element("div", "axis", &incident.axis.iter().map(|time| text("span", "tick", time)).collect::<String>()),
        element("figcaption", "small", &roles.iter().map(key).collect::<String>()),
    ]
    .concat()
}

fn lane(lane: &MemberLane) -> String {
    let periods = lane.periods.iter().map(|(from, to, role)| {
        let (tone, width, role) = (class(role.tone), to - from, plain(&role.text));
        format!("<span class=\"period {tone}\" style=\"left:{from:.2}%;width:{width:.2}%\" title=\"{role}\"><i>{role}</i></span>")
    });
    let markers = lane.markers.iter().map(|(at, numbers)| {
        format!("<span class=\"marker\" style=\"left:{at:.2}%;translate:-{at:.0}%\">{numbers}</span>")
    });
    text("b", "name", &lane.name) + &element("div", "track", &periods.chain(markers).collect::<String>())
}

fn badge(label: &Cell) -> String {
    text("span", &format!("badge {}", class(label.tone)), &label.text)
}

fn link(chapter: &str, label: &str, chapters: &[&str]) -> Option<String> {
    chapters.contains(&chapter).then(|| format!("<a href=\"#{}\">{label}</a>", anchor(chapter)))
}

fn section(title: &str, html: &str) -> String {
    if html.is_empty() { String::new() } else { format!("<section>\n<h2>{title}</h2>\n{html}</section>\n") }
}

/// An element without content is left out.
fn element(tag: &str, class: &str, html: &str) -> String {
    if html.is_empty() { String::new() } else { format!("<{tag} class=\"{class}\">{html}</{tag}>\n") }
}

fn text(tag: &str, class: &str, text: &str) -> String {
    element(tag, class, &plain(text))
}

fn plain(text: &str) -> String {
    escaped(&printable(text))
}
