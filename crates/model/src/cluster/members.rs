//! The members of a cluster, and who replicates from whom.

use std::collections::HashMap;
use std::ops::{Deref, Range};
use std::sync::{Arc, OnceLock};

use crate::cluster::{Member, slot_name_from_member_name};

/// Up to so many members a search is faster than an index.
const FEW: usize = 8;

/// The members in the order of their keys; shared, because the states of a cluster hardly differ in them.
///
/// Every node's loop asks the same questions about all members. Each is answered once, when it is first asked.
#[derive(Clone, Debug, Default)]
pub struct Members(Arc<Indexed>);

#[derive(Debug, Default)]
struct Indexed {
    list: Vec<Member>,
    places: OnceLock<Places>,
    slots: OnceLock<Places>,
    cascades: OnceLock<Cascades>,
}

/// Places in the list, in its order, by a name.
type Places = HashMap<String, Vec<usize>>;

#[derive(Debug)]
struct Cascades {
    /// By `replicatefrom`.
    downstream: Places,
    /// Of each member.
    ways: Vec<Way>,
    /// The first member with malformed tags.
    malformed: Option<usize>,
    /// The first one whose `replicatefrom` is no text.
    unusable: Option<usize>,
}

#[derive(Clone, Debug)]
struct Way {
    end: WayUp,
    /// Members are numbered from the top down, depth first: its own number and those of all whose way leads through it.
    below: Range<usize>,
}

/// Where it ends to follow `replicatefrom` from member to member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WayUp {
    /// At one that names no other member.
    Primary,
    /// At one with the tag `nostream`.
    NoStream,
    /// At one with malformed tags.
    Malformed,
    /// At one that names itself.
    Itself,
    /// Nowhere: it goes round several.
    Circle,
}

impl Members {
    /// The member of exactly this name.
    pub(crate) fn named(&self, name: &str) -> Option<&Member> {
        self.place(name).map(|place| &self[place])
    }

    /// Those whose slot has this name.
    pub fn with_slot(&self, slot: &str) -> impl Iterator<Item = &Member> + use<'_> {
        let slots = self.0.slots.get_or_init(|| self.places_by(|it| Some(slot_name_from_member_name(&it.name))));
        self.at(slots.get(slot))
    }

    /// Those whose `replicatefrom` is this name.
    pub fn downstream(&self, name: &str) -> impl Iterator<Item = &Member> + use<'_> {
        self.at(self.cascades().downstream.get(name))
    }

    /// The first one whose tags are malformed.
    pub fn with_malformed_tags(&self) -> Option<&Member> {
        self.cascades().malformed.map(|place| &self[place])
    }

    /// The first one whose `replicatefrom` is no text.
    pub fn with_unusable_upstream(&self) -> Option<&Member> {
        self.cascades().unusable.map(|place| &self[place])
    }

    /// Where the way up from the member of this name ends; `None`: there is no such member.
    pub fn way_up(&self, name: &str) -> Option<WayUp> {
        Some(self.cascades().ways[self.place(name)?].end)
    }

    /// Whether the way up from the member `from` has an end, and begins at the member `name` or gets to it.
    pub fn leads_through(&self, from: &str, name: &str) -> bool {
        let below = |name: &str| Some(&self.cascades().ways[self.place(name)?].below);
        below(from).zip(below(name)).is_some_and(|(from, name)| !from.is_empty() && name.contains(&from.start))
    }

    fn place(&self, name: &str) -> Option<usize> {
        if self.len() <= FEW {
            return self.iter().position(|member| member.name == name);
        }
        self.0.places.get_or_init(|| self.places_by(|it| Some(it.name.clone()))).get(name)?.first().copied()
    }

    fn at<'a>(&'a self, places: Option<&'a Vec<usize>>) -> impl Iterator<Item = &'a Member> + use<'a> {
        places.into_iter().flatten().map(|place| &self[*place])
    }

    fn places_by(&self, key: impl Fn(&Member) -> Option<String>) -> Places {
        let mut places = Places::new();
        for (place, key) in self.iter().enumerate().filter_map(|(place, member)| Some((place, key(member)?))) {
            places.entry(key).or_default().push(place);
        }
        places
    }

    fn cascades(&self) -> &Cascades {
        self.0.cascades.get_or_init(|| {
            let downstream = self.places_by(|member| member.tags.as_ref().ok()?.replicatefrom.clone());
            Cascades {
                ways: self.ways(&downstream),
                downstream,
                malformed: self.iter().position(|member| member.tags.is_err()),
                unusable: self.iter().position(|it| it.tags.as_ref().is_ok_and(|tags| tags.upstream().is_err())),
            }
        })
    }

    /// Goes down from every member at which a way ends. Who is not reached so is in a circle, or below one.
    fn ways(&self, downstream: &Places) -> Vec<Way> {
        let mut ways = vec![Way { end: WayUp::Circle, below: 0..0 }; self.len()];
        let mut number = 0;
        for (top, end) in (0..self.len()).filter_map(|place| Some((place, self.end_at(place)?))) {
            let mut open = vec![(top, false)];
            while let Some((place, is_done)) = open.pop() {
                if is_done {
                    ways[place].below.end = number;
                    continue;
                }
                ways[place] = Way { end, below: number..number };
                number += 1;
                open.push((place, true));
                let name = &self[place].name;
                let next = downstream.get(name).filter(|_| self.place(name) == Some(place)).into_iter().flatten();
                open.extend(next.filter(|next| self.end_at(**next).is_none()).map(|next| (*next, false)));
            }
        }
        ways
    }

    /// `None`: the way goes on behind this member.
    fn end_at(&self, place: usize) -> Option<WayUp> {
        let Ok(tags) = &self[place].tags else { return Some(WayUp::Malformed) };
        match tags.replicatefrom.as_deref().and_then(|name| self.place(name)) {
            _ if tags.nostream => Some(WayUp::NoStream),
            None => Some(WayUp::Primary),
            Some(upstream) => (upstream == place).then_some(WayUp::Itself),
        }
    }
}

impl Deref for Members {
    type Target = [Member];

    fn deref(&self) -> &[Member] {
        &self.0.list
    }
}

impl From<Vec<Member>> for Members {
    fn from(list: Vec<Member>) -> Self {
        Self(Arc::new(Indexed { list, ..Indexed::default() }))
    }
}

impl FromIterator<Member> for Members {
    fn from_iter<I: IntoIterator<Item = Member>>(members: I) -> Self {
        Vec::from_iter(members).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::behaviour::Behaviours;
    use crate::cluster::Raised;
    use crate::version::PatroniVersion;

    /// Each of four members names one of them or a stranger, does not stream, or has malformed tags; so many others name nobody.
    fn cluster(number: usize, others: usize) -> Members {
        let member = |place: usize| {
            let mut member = Member::load(&format!("pg{place}"), "", None, Behaviours::of(PatroniVersion::newest()));
            let kind = if place < 4 { number / 7_usize.pow(place as u32) % 7 } else { 4 };
            let tags = member.tags.as_mut().unwrap();
            tags.replicatefrom = Some(if kind == 4 { "stranger".to_owned() } else { format!("pg{}", kind % 5) });
            tags.nostream = kind == 5;
            if kind == 6 {
                member.tags = Err(Raised::new("AttributeError", ""));
            }
            member
        };
        (0..4 + others).map(member).collect()
    }

    /// Step by step: the end, and who is met.
    fn walk<'a>(members: &'a [Member], mut member: &'a Member) -> (WayUp, Vec<&'a str>) {
        let mut met = Vec::new();
        while !met.contains(&member.name.as_str()) {
            met.push(&member.name);
            let Ok(tags) = &member.tags else { return (WayUp::Malformed, met) };
            match members.iter().find(|next| Some(&next.name) == tags.replicatefrom.as_ref()) {
                _ if tags.nostream => return (WayUp::NoStream, met),
                None => return (WayUp::Primary, met),
                Some(next) if next.name == member.name => return (WayUp::Itself, met),
                Some(next) => member = next,
            }
        }
        (WayUp::Circle, Vec::new())
    }

    #[test]
    fn every_way_up_is_that_of_a_walk() {
        for members in (0..7_usize.pow(4)).flat_map(|number| [cluster(number, 0), cluster(number, FEW)]) {
            for from in members.iter() {
                let (end, met) = walk(&members, from);
                assert_eq!(members.way_up(&from.name), Some(end), "{members:?}");
                for other in members.iter().map(|other| other.name.as_str()) {
                    assert_eq!(members.leads_through(&from.name, other), met.contains(&other), "{members:?}");
                }
            }
        }
    }
}
