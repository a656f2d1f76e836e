//! Recognises the files of etcd, HAProxy and PgBouncer, and the units that start etcd and Patroni.

use patrolint_formats::haproxy;
use patrolint_formats::path::file_name;

/// What a file is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FileKind {
    /// `haproxy.cfg`
    Haproxy,
    /// `pgbouncer.ini`
    Pgbouncer,
    /// The file of etcd's `--config-file`.
    EtcdYaml,
    /// A file of `ETCD_` variables.
    EtcdVariables,
    /// A unit of systemd that starts etcd.
    EtcdUnit,
    /// A unit of systemd that starts Patroni.
    PatroniUnit,
}

impl FileKind {
    /// What a task writes to this path from this template.
    pub fn of_template(destination: &str, text: &str) -> Option<Self> {
        let is_named = |program: &str| destination.contains(program);
        match Self::of_text(text) {
            None if is_named("haproxy") && destination.ends_with(".cfg") => Some(Self::Haproxy),
            Some(Self::EtcdYaml | Self::EtcdVariables) if !is_named("etcd") => None,
            kind => kind,
        }
    }

    /// What a file is that needs no rendering.
    pub(crate) fn of_file(path: &str, text: &str) -> Option<Self> {
        const EXTENSIONS: [&str; 7] = ["cfg", "conf", "env", "ini", "service", "yaml", "yml"];
        let name = file_name(path);
        if !name.rsplit_once('.').map_or(name.contains("etcd"), |(_, extension)| EXTENSIONS.contains(&extension)) {
            return None;
        }
        let kind = Self::of_finished_text(text)?;
        // A script or a shared `.env` may have etcd's variables without being what etcd gets.
        (kind != Self::EtcdVariables || path.contains("etcd")).then_some(kind)
    }

    /// What a text is that has no marks of a template.
    pub(crate) fn of_finished_text(text: &str) -> Option<Self> {
        let is_haproxy = || text.contains("server") && haproxy::section_keywords(text).is_some_and(|it| !it.is_empty());
        let kind = Self::of_text(text).or_else(|| is_haproxy().then_some(Self::Haproxy))?;
        let mut settings = text.lines().filter(|line| !line.trim_start().starts_with(['#', ';']));
        (!settings.any(|line| ["{{", "{%", "<%"].iter().any(|mark| line.contains(mark)))).then_some(kind)
    }

    fn of_text(text: &str) -> Option<Self> {
        let has_line = |start: &str| text.contains(start) && text.lines().any(|line| line.starts_with(start));
        if has_line("[Service]") {
            let starts = |program: &str| {
                let commands = text.lines().filter_map(|line| line.strip_prefix("ExecStart="));
                let mut words = commands.flat_map(str::split_whitespace);
                words.any(|word| file_name(word) == program)
            };
            return [("etcd", Self::EtcdUnit), ("patroni", Self::PatroniUnit)]
                .into_iter()
                .find_map(|(program, kind)| starts(program).then_some(kind));
        }
        let marks = [
            ("[pgbouncer]", Self::Pgbouncer),
            ("listen-client-urls:", Self::EtcdYaml),
            ("ETCD_LISTEN_CLIENT_URLS=", Self::EtcdVariables),
        ];
        marks.into_iter().find_map(|(start, kind)| has_line(start).then_some(kind))
    }
}
