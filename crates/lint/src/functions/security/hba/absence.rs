//! Clusters and files that have no rule of `pg_hba`.

use patrolint_model::postgresql::hba;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span};

use crate::facts::{Subject, bootstrap};
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::addresses::{advertised, host, is_loopback};
use crate::functions::security::hba::{lists, major};

/// The settings of a node that bring lines, or a file that does not come from `initdb`.
const SOURCES_OF_LINES: [&[&str]; 8] = [
    &["bootstrap", "pg_hba"],
    &["bootstrap", "post_bootstrap"],
    &["bootstrap", "post_init"],
    &["postgresql", "config_dir"],
    &["postgresql", "parameters", "hba_file"],
    &["postgresql", "pg_hba"],
    &["postgresql", "pg_hba_primary"],
    &["standby_cluster"],
];

/// The `bootstrap` section of a node that would create a cluster with only the lines of `initdb`, which accept no other host.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.append_pg_hba` and `replace_pg_hba`, 2.0.0 to 4.1.5.
pub(crate) fn clusters_without_rules(subject: &Subject<'_>) -> Hits {
    Ok(Vec::from_iter(without_rules(subject)))
}

fn without_rules(subject: &Subject<'_>) -> Option<Hit> {
    let (scene, file) = (subject.scene, subject.configuration?);
    let document = file.document.as_ref()?;
    let section = document.as_mapping()?.entry("bootstrap")?;
    let is_initdb = section.value.get("method").is_none_or(|method| method.as_str() == Some("initdb"));
    let (_, address) = advertised(document, &["postgresql", "connect_address"])?;
    let has_lines = |node: &Node| {
        SOURCES_OF_LINES.iter().any(|path| node.at(path).is_some_and(|setting| python::truthy(&setting.value)))
    };
    let initial = scene.configurations.iter().filter_map(|file| bootstrap(file)).map(|dynamic| dynamic.node);
    // A cluster that exists has its file already, whoever wrote it.
    let is_elsewhere = scene.cluster.is_some()
        || !scene.snapshot.access_files.is_empty()
        || scene.documents().chain(initial).any(has_lines);
    let is_missing = subject.is_whole() && is_initdb && !is_loopback(host(&address)) && !is_elsewhere;
    is_missing.then(|| Hit::at(section.key.span, ""))
}

/// A `pg_hba.conf` that has only comments.
///
/// Source: src/backend/libpq/hba.c, `load_hba`, PostgreSQL 10 to 18.
pub(crate) fn files_without_rules(subject: &Subject<'_>) -> Hits {
    let hit = subject.access_file.filter(|file| !file.is_ident).and_then(|file| {
        let source = subject.scene.snapshot.sources.get(file.source);
        let has_lines = lists(subject).iter().any(|list| !list.text.lines(hba::dialect(major(subject))).is_empty());
        let first = source.line(source.line_of(0)).map_or("", |(_, line)| line);
        (source.is_whole() && !has_lines).then(|| Hit::at(Span::new(file.source, 0, first.len()), ""))
    });
    Ok(Vec::from_iter(hit))
}
