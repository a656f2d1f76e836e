//! What the members' REST APIs would answer.

use std::collections::{HashMap, HashSet};

use crate::cluster::{ApiAddress, MemberStatus, Silence};

/// What the members' REST APIs would answer, by member name.
#[derive(Clone, Debug, Default)]
pub struct Answers {
    answers: HashMap<String, Answer>,
    /// Whether an address leads back to whoever connects.
    has_local: bool,
    /// If so: the ports that several members have.
    shared_ports: HashSet<u16>,
    /// Nodes, each with one whose REST API it does not reach.
    cuts: Vec<[String; 2]>,
}

#[derive(Clone, Debug)]
struct Answer {
    name: String,
    status: MemberStatus,
    /// Where others look for it, if that matters.
    address: Option<ApiAddress>,
}

/// An answer of a member that nothing is known about.
static NO_ANSWER: MemberStatus = MemberStatus::Unreachable(Silence::NoAnswer);

impl Answers {
    /// No answers yet; the first node of each pair gets none of the second.
    pub fn with_cuts(cuts: Vec<[String; 2]>) -> Self {
        Self { cuts, ..Self::default() }
    }

    /// Whether `reader` does not reach `name`, though others may.
    pub fn is_cut(&self, reader: &str, name: &str) -> bool {
        self.cuts.iter().any(|pair| *pair == [reader, name])
    }

    /// Whether any node does not reach `name`, though others may.
    pub fn is_cut_off(&self, name: &str) -> bool {
        self.cuts.iter().any(|[_, other]| other == name)
    }

    /// Sets the answer of a member.
    pub fn set(&mut self, name: &str, status: MemberStatus) {
        match self.answers.get_mut(name) {
            Some(answer) => answer.status = status,
            None => {
                let answer = Answer { name: name.to_owned(), status, address: None };
                self.answers.insert(name.to_owned(), answer);
            }
        }
    }

    /// Sets the addresses of the members in question, if one of them leads back to whoever connects.
    pub fn locate<'a>(&mut self, urls: impl Iterator<Item = (&'a str, &'a str)>) {
        let addresses: Vec<(&str, ApiAddress)> =
            urls.filter_map(|(name, url)| Some((name, ApiAddress::of(url)?))).collect();
        self.has_local = addresses.iter().any(|(_, address)| address.is_local);
        for (name, address) in addresses.into_iter().filter(|_| self.has_local) {
            if let Some(answer) = self.answers.get_mut(name) {
                answer.address = Some(address);
            }
        }
        let mut known = HashSet::new();
        let ports = self.answers.values().filter_map(|answer| Some(answer.address?.port));
        self.shared_ports = ports.filter(|port| !known.insert(*port)).collect();
    }

    /// The answer of a member; one without an entry does not answer.
    pub fn of(&self, name: &str) -> &MemberStatus {
        self.find(name).map_or(&NO_ANSWER, |answer| &answer.status)
    }

    /// The answer that the node `reader` gets at the address of `name`: its own one, if that leads back to itself.
    pub fn read_by(&self, reader: &str, name: &str) -> &MemberStatus {
        let Some(answer) = self.find(name).filter(|_| !self.is_cut(reader, name)) else { return &NO_ANSWER };
        let own = if self.has_local { self.find(reader) } else { None };
        match own {
            Some(own) if answer.leads_to(own) => &own.status,
            _ => &answer.status,
        }
    }

    /// The answer that every node gets at the address of `name`; `None`: it may depend on who asks.
    pub fn read_by_all(&self, name: &str) -> Option<&MemberStatus> {
        (self.cuts.is_empty() && !self.has_local).then(|| self.of(name))
    }

    /// The port of a member, if the address of any leads back to whoever connects.
    pub fn port(&self, name: &str) -> Option<u16> {
        Some(self.has_local.then(|| self.find(name)?.address)??.port)
    }

    /// The port of a member whose address leads the others with this port back to themselves.
    pub fn echoing_port(&self, name: &str) -> Option<u16> {
        let address = self.has_local.then(|| self.find(name)?.address)??;
        (address.is_local && self.shared_ports.contains(&address.port)).then_some(address.port)
    }

    fn find(&self, name: &str) -> Option<&Answer> {
        self.answers.get(name)
    }
}

impl Answer {
    /// Whether the address leads `reader`, another node, to its own REST API. Members with other ports may run on one host.
    fn leads_to(&self, reader: &Self) -> bool {
        let (Some(address), Some(own)) = (self.address, reader.address) else { return false };
        address.is_local && address.port == own.port && self.name != reader.name
    }
}
