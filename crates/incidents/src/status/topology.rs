//! The members of the status, for the first page of a report.

use patrolint_answer::document::front_page::MemberCard;
use patrolint_answer::document::picture::{Shape, Tile};
use patrolint_answer::overview::topology::picture;
use patrolint_evidence::overview::Topic;
use patrolint_model::guarantee::Guarantee;

use crate::status::{Status, fact, words};

/// The leader first, and each replica after the member that it follows.
pub fn member_cards(status: &Status) -> Vec<MemberCard> {
    let Shape::Tree(tiles) = picture(&status.overview).shape else { return Vec::new() };
    tiles.into_iter().map(|(upstream, tile)| member_card(status, upstream, tile)).collect()
}

fn member_card(status: &Status, upstream: Option<usize>, [name, state]: Tile) -> MemberCard {
    let name = name.text().to_owned();
    let known = status.overview.members.get(&name).map(Vec::as_slice).unwrap_or_default();
    let facts = [
        status.member_sites.get(&name).map(|site| format!("site {site}")),
        status.hosts.get(&name).cloned(),
        fact(known, Topic::Patroni).map(|version| format!("Patroni {version}")),
        status.postgresql(&name, known).map(|version| format!("PostgreSQL {version}")),
    ];
    let mut own = status.voided.iter().filter(|it| it.member.as_ref() == Some(&name));
    let problem = own.find(|it| matches!(it.guarantee, Guarantee::Candidate | Guarantee::Restart)).map(words::reason);
    MemberCard { upstream, name, state, facts: Vec::from_iter(facts.into_iter().flatten()).join(" · "), problem }
}
