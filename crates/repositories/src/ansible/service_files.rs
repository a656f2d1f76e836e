//! The files that tasks write for etcd, HAProxy and PgBouncer, and the units that start etcd and Patroni.

use std::sync::Arc;

use crate::ansible::jinja::{is_unknown, python_str};
use crate::ansible::output;
use crate::ansible::output::{OutputKind, TemplateText};
use crate::ansible::variables::Scope;
use crate::file_kind::FileKind;
use crate::rendering::RenderedFile;

/// A larger inventory is not rendered for these services, because each host's file may list all hosts.
const MAX_HOSTS: usize = 100;

const ETCD_VERSIONS: [&str; 4] = ["etcd_version", "etcd_ver", "etcd_release", "etcd_package_version"];

/// The file, if it is that of a service. `is_certain` says whether the task is known to run.
pub(super) fn render(
    scope: &Arc<Scope>,
    host: usize,
    destination: &str,
    template: &TemplateText<'_>,
    is_certain: bool,
) -> Option<RenderedFile> {
    if scope.hosts.is_symbolic || MAX_HOSTS < scope.hosts.all.len() {
        return None;
    }
    let kind = FileKind::of_template(destination, template.text)?;
    scope.templar.aside(|| {
        let text = |name: &str| {
            let value = scope.get(name).filter(|it| !it.is_guess)?.value;
            (!is_unknown(&value)).then(|| python_str(&value))
        };
        // What the other branches of an unknown condition would write is marked as conditional in the first.
        let rendering = output::render(scope, template, OutputKind::Service).into_iter().next()?;
        Some(RenderedFile {
            inventory: String::new(),
            host: scope.hosts.all.get(host)?.name.clone(),
            address: text("ansible_host"),
            destination: destination.to_owned(),
            etcd_version: ETCD_VERSIONS.into_iter().find_map(text),
            kind,
            rendering,
            is_certain,
        })
    })
}
