//! Tells the logs of several clusters apart. A log does not name its cluster, but the members of one name each other.

use std::collections::{BTreeMap, BTreeSet};

use smol_str::SmolStr;

use crate::logs::file::Stream;
use crate::logs::message::wording::FieldType;
use crate::logs::run::Run;

/// The lines of one host in one file.
#[derive(Debug, Default)]
pub(crate) struct Source {
    pub file: usize,
    /// The members that Patroni names in it.
    pub members: BTreeSet<SmolStr>,
    /// The path and the host.
    label: String,
    pub(super) streams: Vec<usize>,
}

pub(super) fn sources(runs: &[Run], streams: &[Stream], files: &[String]) -> Vec<Source> {
    let key =
        |stream: &Stream| (stream.file, stream.host.as_ref().filter(|it| it.is_certain).map(|it| it.name.clone()));
    let mut sources = BTreeMap::new();
    for (index, stream) in streams.iter().enumerate() {
        let source = sources.entry(key(stream)).or_insert_with_key(|(file, host)| {
            let label = format!("{}/{}", files[*file], host.as_deref().unwrap_or_default());
            Source { file: *file, label, ..Source::default() }
        });
        source.streams.push(index);
    }
    for run in runs.iter().filter(|run| run.kind.id.is_some_and(|id| id.starts_with("patroni."))) {
        let Some(source) = sources.get_mut(&key(&streams[run.stream])) else { continue };
        let fields = run.message.iter().flat_map(|message| message.fields());
        let names = fields.filter(|(blank, name)| blank.kind == FieldType::Member && !matches!(*name, "None" | ""));
        source.members.extend(names.map(|(_, name)| SmolStr::from(name)));
    }
    sources.into_values().collect()
}

/// Groups the sources by cluster. `known` are members of one cluster, whose group comes first.
///
/// It takes two members that name each other to prove a cluster, because a leader's own log can name nobody else.
/// Every other source goes to the clusters whose paths are most like its own.
pub(crate) fn grouped<'s>(sources: &[&'s Source], known: &BTreeSet<&str>) -> Vec<Vec<&'s Source>> {
    let mut clusters: Vec<BTreeSet<&str>> = Vec::from_iter((!known.is_empty()).then(|| known.clone()));
    for source in sources.iter().filter(|source| source.members.len() > 1) {
        let mut members: BTreeSet<&str> = source.members.iter().map(SmolStr::as_str).collect();
        let linked: Vec<_> = clusters.extract_if(.., |other| !other.is_disjoint(&members)).collect();
        for mut other in linked {
            if members.len() < other.len() {
                std::mem::swap(&mut members, &mut other);
            }
            members.extend(other);
        }
        clusters.push(members);
    }
    clusters.sort_by_key(|members| (members.is_disjoint(known), members.first().copied()));
    let (mut groups, mut others) = (vec![Vec::new(); clusters.len()], Vec::new());
    for &source in sources {
        match source.members.first().and_then(|name| clusters.iter().position(|it| it.contains(name.as_str()))) {
            Some(index) => groups[index].push(source),
            None => others.push(source),
        }
    }
    groups.retain(|group| !group.is_empty());
    if groups.len() < 2 {
        return vec![sources.to_vec()];
    }
    let anchors = groups.clone();
    for source in others {
        let shared =
            |other: &&Source| source.label.bytes().zip(other.label.bytes()).take_while(|(a, b)| a == b).count();
        let likeness = Vec::from_iter(anchors.iter().map(|group| group.iter().map(shared).max()));
        let best = likeness.iter().max();
        groups.iter_mut().zip(&likeness).filter(|(_, it)| Some(*it) == best).for_each(|(group, _)| group.push(source));
    }
    groups
}
