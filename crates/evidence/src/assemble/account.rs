//! Accounts for the input that no reader has used. Beside the state of a cluster, it is not understood, unless
//! its whole content shows that it is unrelated. No name or mark exempts a file from that test.

use std::borrow::Cow;
use std::collections::HashSet;

use patrolint_formats::forms::problem::ZEROS;
use patrolint_formats::forms::{FileName, is_of_proxy, is_text_with_zeros, may_be_output, tool_of_yaml};
use patrolint_formats::input::files::archive::is_archive;
use patrolint_formats::input::files::exclusion::is_metadata;
use patrolint_formats::input::{RawFile, Unread, has_timed_lines, text};
use patrolint_formats::log::{Line, Program, names_cluster_program, read_line};
use patrolint_formats::{columns, pasted_report};
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::message::matcher::{KnownMessage, Writer};
use patrolint_logs::unknown_lines::{has_failure_mark, has_failure_word};
use patrolint_model::syntax::prompt::typed_command;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::assemble::Assembly;
use crate::assemble::projects::is_project_mark;
use crate::snapshot::{ClusterSnapshot, Dcs};

const UNKNOWN_OUTPUT: &str = "it may be about the cluster, but patrolint cannot read this kind of output";
const BINARY: &str = "it is not text, so patrolint cannot tell whether it is about the cluster";
const UNKNOWN_PART: &str = "a part of it may be about the cluster, but patrolint cannot read that kind of output";
const EXCLUDED: &str = "it is hidden or ignored, so it was not read; name it to have it read";
const PACKED: &str = "it is an archive inside a directory; name it to have it read";

impl Assembly {
    /// Makes a gap of each unknown output that can be about a running cluster.
    pub(super) fn account_for_unknown_output(&mut self) {
        let mut unknown = std::mem::take(&mut self.unknown_output);
        let has_state = |cluster: &ClusterSnapshot| cluster.dcs.as_ref().is_some_and(Dcs::settles_state);
        if !self.snapshot.clusters.iter().any(has_state) {
            // A diagnosis needs no state, and what was not read can be a log.
            unknown.retain(|file| self.may_be_unread_log(file));
            self.remainders.clear();
        }
        if unknown.is_empty() && self.remainders.is_empty() {
            return;
        }
        let names: HashSet<String> = self.snapshot.clusters.iter().flat_map(names_of).collect();
        let lost_probes = self.snapshot.clusters.iter().flat_map(|cluster| &cluster.probes.incomplete);
        let lost_probes: HashSet<&String> = lost_probes.map(|probe| &probe.file).collect();
        let gap = |file: RawFile| {
            let counts = !lost_probes.contains(&file.name) && !self.projects.is_only_deployment(&file.name);
            let reason = if counts { self.doubt(&file, &names)? } else { return None };
            Some(Unknown::new(&file.name, UnknownKind::UnknownOutput, reason))
        };
        let gaps: Vec<Unknown> = unknown.into_iter().filter_map(gap).collect();
        let files: HashSet<String> = gaps.iter().map(|gap| gap.subject.to_string()).collect();
        self.snapshot.skipped.retain(|file| !files.contains(&file.name));
        self.snapshot.read.retain(|file| !files.contains(&file.name));
        // Zeros are the reason why no message of such a log is known.
        self.snapshot
            .gaps
            .retain(|gap| gap.kind != UnknownKind::UnknownOutput || !files.contains(&gap.subject.to_string()));
        self.snapshot.gaps.extend(gaps);
        let mut named: HashSet<String> = self
            .snapshot
            .gaps
            .iter()
            .map(|gap| self.snapshot.sources.file_of(&gap.subject.to_string()).0.to_owned())
            .collect();
        for (file, rest) in std::mem::take(&mut self.remainders) {
            let mut printed = printed_lines(&pasted_report::other_lines(&rest.text));
            // The reader of requests takes what patronictl prints.
            printed.retain(|line| {
                KnownMessage::find(line.trim_start_matches("Error: "), Writer::Program(Program::Patronictl)).is_none()
            });
            if !self.projects.is_only_deployment(&file)
                && may_be_about(&names, "", &printed)
                && named.insert(file.clone())
            {
                self.snapshot.gaps.push(Unknown::new(file, UnknownKind::UnknownOutput, UNKNOWN_PART));
            }
        }
    }

    fn may_be_unread_log(&self, file: &RawFile) -> bool {
        let is_unread = self.snapshot.is_for_diagnosis && file.unread.is_some() && !file.is_digest();
        !self.read_as_logs.contains(&file.name) && (is_unread || is_text_with_zeros(&file.name, &file.bytes))
    }

    /// Why a file cannot be called unrelated to the clusters that have these names.
    fn doubt<'f>(&self, file: &'f RawFile, names: &HashSet<String>) -> Option<&'f str> {
        match &file.unread {
            Some(Unread::Skipped(reason)) => return Some(reason),
            Some(Unread::Withheld(reason)) => return Some(reason),
            _ => {}
        }
        let (name, is_in_project) = (FileName::of(&file.name, false), self.projects.is_in_project(&file.name));
        if file.is_excluded() {
            return (!is_metadata(name.name)).then_some(EXCLUDED);
        }
        if !is_in_project && !self.read_as_logs.contains(&file.name) && is_text_with_zeros(&file.name, &file.bytes) {
            return Some(ZEROS);
        }
        let Some(text) = text_of(file) else {
            return if is_archive(&file.bytes) { Some(PACKED) } else { (!is_in_project).then_some(BINARY) };
        };
        let lines = pasted_report::other_lines(&text);
        let has_table = || lines.windows(2).any(|pair| columns::begins_table(pair[0], pair[1]));
        let is_source = is_in_project && !may_be_output(name) && !name.is_ticket();
        let may_be_related = if is_source || self.read_as_logs.contains(&file.name) {
            has_table()
        } else {
            let is_doubtful = || may_be_about(names, &file.name, &lines) || !has_harmless_form(name, &lines);
            has_table() || !is_written(&file.name, &text, &lines) && is_doubtful()
        };
        may_be_related.then_some(UNKNOWN_OUTPUT)
    }

    /// For output that was understood, but could be of any of several clusters.
    pub(super) fn cannot_place(&mut self, file: String) {
        let reason = "it does not name its cluster; put it into one directory with the other files of that cluster";
        self.snapshot.gaps.push(Unknown::new(file, UnknownKind::UnknownOutput, reason));
    }
}

/// The text in a file; `None` if it is binary. A crash can leave zeros in a text.
fn text_of(file: &RawFile) -> Option<Cow<'_, str>> {
    if file.is_digest() || is_archive(&file.bytes) || text::is_binary(&file.bytes) {
        return None;
    }
    let text = text::decode(&file.bytes).text;
    Some(if text.contains('\0') { Cow::Owned(text.replace('\0', "")) } else { text })
}

/// Whether both the name and the content are those of a script, a configuration or a manual. Such a file names a cluster without reporting on it.
fn is_written(path: &str, text: &str, lines: &[&str]) -> bool {
    let name = FileName::of(path, false);
    let is_in_etc = path.split('/').rev().skip(1).any(|folder| folder == "etc");
    let is_named_so = if name.is_yaml() {
        // Programs print YAML, too.
        (is_in_etc || tool_of_yaml(text).is_some()) && !lines.iter().any(|line| line.trim() == "status:")
    } else {
        (is_in_etc || text.starts_with("#!") || !may_be_output(name)) && !is_of_proxy(name) && !name.is_ticket()
    };
    is_named_so && printed_lines(lines).is_empty()
}

/// Whether it is the log of a program, or only says who collected the input, where and with what. Any other text can report a failure in
/// words that no list has.
fn has_harmless_form(name: FileName<'_>, lines: &[&str]) -> bool {
    const IDENTITY_COMMANDS: [&str; 6] = ["date", "hostname", "id", "pwd", "uname", "whoami"];
    let is_identity = |command: &str| IDENTITY_COMMANDS.iter().any(|it| command.split([' ', '.']).next() == Some(it));
    let lines =
        Vec::from_iter(lines.iter().copied().filter(|line| !line.trim().is_empty() && !line.starts_with("```")));
    let (command, output) = match lines.first().and_then(|line| typed_command(line)) {
        Some(command) => (command, &lines[1..]),
        None => (name.name, &lines[..]),
    };
    let is_logged = |line: &&str| has_timed_lines(line.as_bytes());
    let is_log = output.first().is_none_or(is_logged)
        && output.iter().all(|line| is_logged(line) || line.starts_with([' ', '\t']));
    let names_sos = |line: &&str| line.contains("sos report") || line.contains("sosreport");
    is_log
        || output.len() == 1 && is_identity(command)
        || matches!(name.name, "version.txt" | "manifest.json") && output.iter().any(names_sos)
        || is_project_mark(name.name)
}

/// The lines that a program printed, among those that a person wrote. Between fences, that is all but settings and commands.
fn printed_lines<'t>(lines: &[&'t str]) -> Vec<&'t str> {
    let mut is_fenced = false;
    let is_printed = |line: &&str| {
        let bare = line.trim();
        is_fenced ^= bare.starts_with("```");
        if bare.starts_with(['`', '#', ';']) {
            return false;
        }
        let first = bare.split([' ', '\t']).next().unwrap_or_default();
        let is_setting =
            first == "-" || bare.contains('=') || first.ends_with(':') && first.starts_with(char::is_lowercase);
        let is_record =
            2 <= line.matches([',', '|']).count() && !line.contains([' ', '\t', '=', ':']) || line.starts_with("{\"");
        let is_field = line.starts_with("  ")
            && first.ends_with(':')
            && first.starts_with(char::is_uppercase)
            && first.contains(char::is_lowercase);
        let is_logged =
            line.starts_with(|it: char| it.is_ascii_digit() || it == '[') && has_timed_lines(line.as_bytes());
        is_record
            || is_field
            || is_logged
            || line.contains("-+-")
            || typed_command(line).is_some()
            || is_fenced && !is_setting && !first.ends_with("ctl")
            || !line.starts_with([' ', '\t']) && is_failure(line)
    };
    lines.iter().copied().filter(is_printed).collect()
}

fn is_failure(text: &str) -> bool {
    let is_known = |line: &Line| {
        KnownMessage::of_line(line).and_then(|it| it.definition()).is_some_and(|it| it.class == EventClass::Failure)
    };
    has_failure_mark(text) || read_line(text).iter().any(is_known)
}

/// The scope, the members and their hosts, in lower case.
fn names_of(cluster: &ClusterSnapshot) -> Vec<String> {
    let members = cluster.member_names();
    let hosts = members.iter().filter_map(|name| Some(cluster.postgres_endpoint(name)?.host));
    let hosts = hosts.filter(|host| !host.starts_with("127.") && host != "localhost");
    members.iter().copied().chain([cluster.name()]).map(str::to_lowercase).chain(hosts).collect()
}

/// Whether a text names the cluster or one of its programs. A failure and a row of figures can be about anything.
fn may_be_about(names: &HashSet<String>, path: &str, lines: &[&str]) -> bool {
    let mut lines =
        lines.iter().map(|line| line.trim()).filter(|line| !line.is_empty() && !names.contains(*line)).peekable();
    let has_name = |text: &str| {
        let text = text.to_lowercase();
        let words = text.split(|letter: char| !letter.is_alphanumeric() && !"_-.".contains(letter));
        let mut words = words.flat_map(|word| word.split('.').chain(word.split(['.', '-', '_'])).chain([word]));
        words.any(|word| names.contains(word)) || names_cluster_program(&text)
    };
    let is_row = |line: &str| {
        let has_figures =
            line.contains(|it: char| it.is_ascii_digit()) && (line.contains("  ") || line.contains(['|', '%']));
        (has_figures || line.starts_with("----")) && !has_timed_lines(line.as_bytes())
    };
    lines.peek().is_some() && has_name(FileName::of(path, false).name)
        || lines.any(|line| has_name(line) || is_row(line) || has_failure_word(line) || is_failure(line))
}
