//! The first page of a report as HTML. Its pictures are made of boxes, so that their text stays readable at any width.

use crate::document::Cell;
use crate::document::front_page::{ActionItem, FrontPage, IncidentCard, Lane, Lanes, MemberCard, SummaryTile};
use crate::document::palette::Tone;
use crate::document::svg::{class, escaped};
use crate::document::terminal::printable;

/// Markers that are closer than this percentage would cover each other on a phone, so they go into another row.
const MARKER_WIDTH: f64 = 10.0;
const MAX_MARKER_ROWS: usize = 4;

/// The page. It links only to the `chapters` that the report has.
pub(super) fn front_page(page: &FrontPage, chapters: &[&str]) -> String {
    let tiles: String = page.tiles.iter().map(|it| tile(it, chapters)).collect();
    let actions: String = page.actions.iter().map(|it| action(it, page, chapters)).collect();
    // A diagnosis has no tiles, and its reader asks first what happened.
    let kinds: String = page.kinds.iter().map(|kind| text("li", "kind", kind)).collect();
    let cards: String = page.incidents.iter().map(incident).collect();
    let period = page.period.as_ref().map(|it| lanes(it, true)).unwrap_or_default();
    let incidents = section("What happened", &(period + &element("ul", "kinds", &kinds) + &cards));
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
        text("p", "downtime", &page.downtime),
        page.actions.first().filter(|_| !page.incidents.is_empty()).map(first_action).unwrap_or_default(),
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

/// The start of the most urgent action, which has to fit on the first screen of a phone.
fn first_action(action: &ActionItem) -> String {
    let (step, command) =
        action.steps.first().map_or((&action.problem, None), |(step, command)| (step, command.as_ref()));
    let command =
        command.and_then(|it| it.lines().next()).map(|it| format!(" <code>{}</code>", plain(it))).unwrap_or_default();
    let title = if action.label.tone == Tone::Bad { "Do now" } else { "Next" };
    element(
        "p",
        "first-action",
        &format!("<b>{title}:</b> {}{command} <a href=\"#first-action\">All steps</a>", plain(step)),
    )
}

fn action(action: &ActionItem, page: &FrontPage, chapters: &[&str]) -> String {
    let card = action.incident.filter(|number| page.incidents.iter().any(|it| it.number == *number));
    let evidence = card.map(|number| format!("<a href=\"#incident-{number}\">Evidence</a>"));
    let id = if page.actions.first() == Some(action) { " id=\"first-action\"" } else { "" };
    let parts = [
        element("p", "problem", &(badge(&action.label) + &plain(&action.problem))),
        steps(&action.steps),
        element("p", "more", &evidence.or_else(|| link(action.chapter, "Evidence", chapters)).unwrap_or_default()),
    ];
    format!("<li class=\"card\"{id}>{}</li>\n", parts.concat())
}

fn steps(steps: &[(String, Option<String>)]) -> String {
    let step = |(step, command): &(String, Option<String>)| {
        text("p", "step", step) + &text("code", "command", command.as_deref().unwrap_or_default())
    };
    steps.iter().map(step).collect()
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

/// A browser unfolds the details when a link leads to something inside them.
fn incident(incident: &IncidentCard) -> String {
    let link_of_chain = |(caption, sentence): &(String, String)| {
        element("li", "link", &(text("p", "small", caption) + &text("p", "fact", sentence)))
    };
    let fact = |(title, fact): &(&str, String)| element("p", "impact", &format!("<b>{title}:</b> {}", plain(fact)));
    let titled = |title: &str, html: String| if html.is_empty() { html } else { format!("<h4>{title}</h4>\n{html}") };
    let (number, open) = (incident.number, if incident.is_open { " open" } else { "" });
    let details = [
        incident.picture.as_ref().map(|it| lanes(it, false)).unwrap_or_default(),
        element("ol", "chain", &incident.chain.iter().map(link_of_chain).collect::<String>()),
        titled("What to do", steps(&incident.steps)),
        titled("Log lines", incident.evidence.iter().map(|line| text("p", "line", line)).collect()),
    ];
    let parts = [
        element("h3", "problem", &format!("{number}. {}{}", badge(&incident.outcome), plain(&incident.title))),
        incident.facts.iter().map(fact).collect(),
        format!(
            "<details{open}><summary>Evidence</summary>\n<div id=\"incident-{number}\">{}</div>\n</details>",
            details.concat()
        ),
    ];
    element("div", "card incident", &parts.concat())
}

/// With `has_links`, each marker leads to the incident of its number.
fn lanes(picture: &Lanes, has_links: bool) -> String {
    let mut states: Vec<&Cell> = picture.lanes.iter().flat_map(|lane| &lane.periods).map(|(.., it)| it).collect();
    states.sort_by_key(|state| (class(state.tone), state.text.as_str()));
    states.dedup();
    let key = |same: &[&Cell]| {
        let words = Vec::from_iter(same.iter().map(|it| it.text.as_str())).join(", ");
        format!("<span><i class=\"swatch {}\"></i>{words}</span> ", class(same[0].tone))
    };
    let keys: String = states.chunk_by(|one, next| one.tone == next.tone).map(key).collect();
    let parts = [
        picture.lanes.iter().map(|it| lane(it, has_links)).collect(),
        element("div", "axis", &picture.axis.iter().map(|time| text("span", "tick", time)).collect::<String>()),
        element("figcaption", "small", &(keys + &text("p", "zone", &picture.zone))),
    ];
    element("figure", "lanes", &parts.concat())
}

fn lane(lane: &Lane, has_links: bool) -> String {
    let periods = lane.periods.iter().map(|(from, to, role)| {
        let (tone, width, role) = (class(role.tone), to - from, plain(&role.text));
        format!("<span class=\"period {tone}\" style=\"left:{from:.2}%;width:{width:.2}%\" title=\"{role}\"><i>{role}</i></span>")
    });
    let (mut html, mut markers, mut rows) = (String::from_iter(periods), lane.markers.clone(), Vec::<f64>::new());
    markers.sort_by(|one, other| one.0.total_cmp(&other.0));
    for (at, number) in markers {
        let row = rows.iter().position(|last| MARKER_WIDTH <= at - last).unwrap_or(rows.len());
        match rows.get_mut(row) {
            Some(last) => *last = at,
            None if row < MAX_MARKER_ROWS => rows.push(at),
            None => continue,
        }
        let style = format!("class=\"marker\" style=\"left:{at:.2}%;translate:-{at:.0}%;--row:{row}\"");
        html += &if has_links {
            format!("<a {style} href=\"#incident-{number}\" aria-label=\"Incident {number}\">{number}</a>")
        } else {
            format!("<span {style}>{number}</span>")
        };
    }
    format!("{}<div class=\"track\" style=\"--rows:{}\">{html}</div>\n", text("b", "name", &lane.name), rows.len())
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
