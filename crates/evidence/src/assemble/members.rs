//! The answers of members, and their silence.

use std::collections::BTreeSet;

use patrolint_formats::forms::content::MemberAnswer;
use patrolint_formats::forms::content::SilentMember;
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::path::directory;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::assemble::Assembly;
use crate::snapshot::RestAnswer;

impl Assembly {
    pub(super) fn add_members(&mut self, answers: Vec<(String, MemberAnswer)>) {
        let mut contradicted = Vec::new();
        for (file, answer) in answers {
            let clusters = match &answer.scope {
                Some(scope) => self.of_scope(scope, &file),
                None => self.nearest(&file),
            };
            let at_host = |index: &usize| self.snapshot.clusters[*index].member_at(answer.host.as_deref()?);
            let name = self.asked_member(&clusters, &file).or_else(|| answer.name.clone());
            let name = name.or_else(|| clusters.iter().find_map(at_host).map(str::to_owned));
            let Some(name) = name.or_else(|| self.member_by_file(&clusters, &file)) else {
                self.problem(
                    &file,
                    "it does not name the member that answered; name the file or its directory after it",
                );
                continue;
            };
            let Some(cluster) = self.with_member(&clusters, &name) else {
                let reason = format!("it does not name the cluster of the member {name}");
                self.problem(&file, reason);
                continue;
            };
            if let Some(earlier) = self.answer_files.get(&(cluster, name.clone())).cloned() {
                let mut tree = answer.body.tree;
                disclosure::show(&answer.body.text, Some(&mut tree), Origin::Patroni);
                let known = match self.snapshot.clusters[cluster].rest.get(&name) {
                    Some(RestAnswer::Answered { json: Some(known), .. }) => known,
                    _ => continue,
                };
                if *known == tree {
                    self.skip(file, format!("it holds the same as {earlier}"));
                    continue;
                }
                if !are_of_one_process(known, &tree) {
                    let scope = &self.snapshot.clusters[cluster].scope;
                    let what = format!("the answer of member {name} of cluster {scope} differs");
                    let problem = Problem::Contradiction { other: earlier, what };
                    self.snapshot.problems.push(DocumentError { name: file, problem, is_known_form: true });
                    contradicted.push((cluster, name));
                    continue;
                }
                let is_newer = answered_at(known) < answered_at(&tree);
                let (newer, older) = if is_newer { (file.clone(), earlier) } else { (earlier, file.clone()) };
                self.skip(older, format!("{newer} is a later answer of the same process"));
                if !is_newer {
                    continue;
                }
            }
            let (source, json) =
                self.snapshot.read_json(format!("rest:{name}/patroni"), &answer.body.text, Origin::Patroni);
            self.snapshot.sources.mark_read_from(source, &file);
            self.snapshot.clusters[cluster].rest.insert(name.clone(), RestAnswer::Answered { source, json });
            self.answer_files.insert((cluster, name), file);
        }
        // Which of them to believe is not known, so that none counts.
        for (cluster, name) in contradicted {
            self.snapshot.clusters[cluster].rest.remove(&name);
        }
    }

    /// The member whose URL was asked, as the place of the answer shows: `rest/pg1/patroni.json` as captures name it, or
    /// `rest/pg1.json`. The answer may be another member's.
    pub(super) fn asked_member(&self, clusters: &[usize], file: &str) -> Option<String> {
        let mut parts = file.rsplit('/');
        let stem = parts.next().map(|name| self.stem(clusters, name))?;
        let (parent, grandparent) = (parts.next()?, parts.next());
        let name = match (parent, grandparent) {
            ("rest", _) => stem,
            (parent, Some("rest")) => parent,
            _ => return None,
        };
        self.known_members(clusters).contains(name).then(|| name.to_owned())
    }

    /// A file's name without its extensions. The name of a member can contain dots, too.
    fn stem<'a>(&self, clusters: &[usize], file_name: &'a str) -> &'a str {
        let shortest = file_name.split_once('.').map_or(file_name, |(stem, _)| stem);
        let longest = file_name.rsplit_once('.').map_or(file_name, |(stem, _)| stem);
        if longest != shortest && self.known_members(clusters).contains(longest) { longest } else { shortest }
    }

    /// The members that keys, captures and lists of silent members name.
    pub(super) fn known_members(&self, clusters: &[usize]) -> BTreeSet<&str> {
        let silent = self.silent.iter().flat_map(|(_, members)| members).map(|member| member.name.as_str());
        let captured = self.captures.iter().flat_map(|(_, capture)| &capture.nodes).map(String::as_str);
        let keys = clusters.iter().filter_map(|index| self.snapshot.clusters[*index].dcs.as_ref());
        let keys = keys.flat_map(|dcs| dcs.keys.keys()).filter_map(|key| key.strip_prefix("members/"));
        silent.chain(captured).chain(keys).collect()
    }

    /// The member that a file is named after: the directory, as in `rest/pg1/patroni.json`, or the file, as in `pg1.json`
    /// or `patroni-pg1.json`.
    pub(super) fn member_by_file(&self, clusters: &[usize], file: &str) -> Option<String> {
        let file_name = file.rsplit('/').next().unwrap_or(file);
        let stem = self.stem(clusters, file_name);
        let parent = directory(file).rsplit('/').next().unwrap_or_default();
        let short = stem.trim_start_matches("patroni").trim_end_matches("patroni").trim_matches(['-', '_']);
        let known = self.known_members(clusters);
        let by_name = [parent, stem, short].into_iter().find(|name| known.contains(name));
        let only = || known.first().copied().filter(|_| known.len() == 1);
        let guess = || if short.is_empty() { Some(parent).filter(|name| *name != "rest") } else { Some(short) };
        // A list has all members, so the name of a ticket is not that of another one.
        let is_listed = clusters.iter().any(|index| self.snapshot.clusters[*index].member_list.is_some());
        by_name
            .or_else(only)
            .or_else(|| if is_listed { None } else { guess() })
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
    }

    pub(super) fn add_silent_members(&mut self) {
        for (file, members) in std::mem::take(&mut self.silent) {
            let clusters = self.nearest(&file);
            for SilentMember { name, reason, wants_withheld_certificate } in members {
                match self.with_member(&clusters, &name) {
                    Some(cluster) => {
                        let rest = &mut self.snapshot.clusters[cluster].rest;
                        rest.entry(name).or_insert(RestAnswer::Unreachable { reason, wants_withheld_certificate });
                    }
                    None => {
                        let reason = format!("it does not name the cluster of the silent member {name}");
                        self.problem(&file, reason);
                    }
                }
            }
        }
    }
}

/// Whether two answers come from one PostgreSQL that has not been restarted between them, under one release of Patroni.
pub(super) fn are_of_one_process(one: &Node, two: &Node) -> bool {
    const SAME: [&[&str]; 3] = [&["postmaster_start_time"], &["database_system_identifier"], &["patroni", "version"]];
    one.get("postmaster_start_time").is_some() && SAME.iter().all(|route| one.at(route) == two.at(route))
}

/// The order of answers of one process: by when it saw the DCS last, and by its position in the WAL.
pub(super) fn answered_at(answer: &Node) -> (Option<i128>, Option<i128>) {
    let int = |route: &[&str]| answer.at(route).and_then(|node| python::int(&node.value));
    let positions = ["location", "received_location", "replayed_location"].map(|name| int(&["xlog", name]));
    (int(&["dcs_last_seen"]), positions.into_iter().flatten().max())
}
