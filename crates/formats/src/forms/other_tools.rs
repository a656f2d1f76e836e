//! Files of other tools: what they are, so that they are not taken for Patroni's, and an error can name them.

use patrolint_model::syntax::environment::is_assignment;
use patrolint_model::syntax::tree::Node;

use crate::forms::names::{FileName, at_margin, top};

/// What a document is that has these names at its top.
const MAPPINGS: &[(&[&str], &str)] = &[
    (&["$schema"], "a JSON Schema, or a file that has one"),
    (&["AWSTemplateFormatVersion"], "a CloudFormation template"),
    (&["advertise-client-urls"], "a configuration of etcd"),
    (&["apiVersion", "kind"], "a Kubernetes or Helm manifest"),
    (&["apiVersion", "name", "version"], "a Helm chart"),
    (&["authors", "name", "namespace"], "an Ansible collection"),
    (&["bootstrap_expect"], "a configuration of Consul"),
    (&["data-dir"], "a configuration of etcd"),
    (&["datacenter"], "a configuration of Consul"),
    (&["dependencies"], "a list of dependencies"),
    (&["driver", "platforms"], "a Molecule scenario"),
    (&["encrypt", "server"], "a configuration of Consul"),
    (&["galaxy_info"], "the description of an Ansible role"),
    (&["initial-cluster"], "a configuration of etcd"),
    (&["jobs"], "a workflow of a CI service"),
    (&["listen-client-urls"], "a configuration of etcd"),
    (&["openapi"], "a description of an API"),
    (&["packages"], "a cloud-init configuration"),
    (&["panels"], "a Grafana dashboard"),
    (&["receivers", "route"], "a configuration of Alertmanager"),
    (&["repos"], "a configuration of pre-commit"),
    (&["retry_join"], "a configuration of Consul"),
    (&["runcmd"], "a cloud-init configuration"),
    (&["scrape_configs"], "a configuration of Prometheus"),
    (&["services"], "a Compose file"),
    (&["site_name"], "a configuration of MkDocs"),
    (&["stages"], "a workflow of a CI service"),
    (&["swagger"], "a description of an API"),
    (&["terraform_version"], "a state of Terraform"),
    (&["write_files"], "a cloud-init configuration"),
];

/// What a text is that begins so, in lower case.
const STARTS: [(&str, &str); 15] = [
    ("#!", "a script"),
    ("#cloud-config", "a cloud-init configuration"),
    ("+++ ", "a patch"),
    ("-- logs begin", "a journal of systemd"),
    ("--- a/", "a patch"),
    ("-----begin", "a certificate or a key"),
    ("<!doctype html", "an HTML page"),
    ("<?xml", "XML"),
    ("<html", "an HTML page"),
    ("[service]", "a unit of systemd"),
    ("[unit]", "a unit of systemd"),
    ("curl: ", "the error message of a command"),
    ("diff --git", "a patch"),
    ("error: ", "the error message of a command"),
    ("traceback (most recent call last)", "a traceback of Python"),
];

/// What a text is whose file has this extension.
const EXTENSIONS: [(&str, &str); 19] = [
    ("cfg", "a configuration of another program"),
    ("conf", "a configuration of another program"),
    ("crt", "a certificate or a key"),
    ("csv", "a table"),
    ("env", ENVIRONMENT),
    ("go", "source code"),
    ("hcl", "a configuration in HCL"),
    ("ini", "a configuration of another program"),
    ("j2", "a Jinja template"),
    ("key", "a certificate or a key"),
    ("md", "documentation"),
    ("pem", "a certificate or a key"),
    ("py", "source code"),
    ("rst", "documentation"),
    ("service", "a unit of systemd"),
    ("sh", "a script"),
    ("sql", "SQL"),
    ("tf", "a configuration in HCL"),
    ("tpl", "a template"),
];

/// How the names of files begin that people write, and that have no telling extension.
const WRITTEN_FILES: [&str; 8] =
    ["Dockerfile", "Jenkinsfile", "LICENSE", "Makefile", "README", "Vagrantfile", "inventory", "requirements"];

const ENVIRONMENT: &str = "a file of environment variables (give it with --env-file)";

/// Whether the name of a file suggests the output of a program, and not source code, documentation or a configuration.
pub fn may_be_output(file: FileName<'_>) -> bool {
    let original = file.name.strip_suffix('~').or_else(|| Some(file.name.rsplit_once('.')?.0));
    let file = FileName { name: original.filter(|_| file.is_old_copy()).unwrap_or(file.name), ..file };
    let extension = file.name.rsplit_once('.').map(|(_, extension)| extension);
    let is_written = extension != Some("csv") && EXTENSIONS.iter().any(|(known, _)| extension == Some(*known));
    let is_written = is_written && !is_of_proxy(file);
    let is_known = WRITTEN_FILES.iter().any(|start| file.name.starts_with(start));
    !(is_written || is_known || file.is_yaml() || file.is_template() || file.is_source_code())
}

/// Whether a file is named as the configuration of a proxy that patrolint reads, so that it must not be passed over.
pub fn is_of_proxy(file: FileName<'_>) -> bool {
    [("haproxy", ".cfg"), ("pgbouncer", ".ini")]
        .iter()
        .any(|(name, end)| file.name.contains(name) && file.name.ends_with(end))
}

/// The tool that a document belongs to, if its names show it.
pub(crate) fn of_document(document: &Node) -> Option<&'static str> {
    if let Some(items) = document.as_sequence() {
        let all = |is_so: fn(&Node) -> bool| !items.is_empty() && items.iter().all(is_so);
        if all(|item| item.get("hosts").is_some() || item.get("import_playbook").is_some()) {
            return Some("an Ansible playbook");
        }
        return all(|item| item.get("name").is_some()).then_some("a list, such as of Ansible tasks");
    }
    of_names(&top(document).collect::<Vec<_>>())
}

/// The tool that a text belongs to which is not one YAML document: several, or a broken one.
pub fn of_lines(text: &str) -> Option<&'static str> {
    of_names(&at_margin(text).collect::<Vec<_>>())
}

/// Whether a text holds Kubernetes manifests and nothing else, as the output of `helm template` and `kustomize build` does.
pub(crate) fn is_manifests(text: &str) -> bool {
    let is_key = |line: &str| line.split_once(':').is_some_and(|(key, _)| key.chars().all(char::is_alphabetic));
    let is_yaml = |line: &str| line.is_empty() || line.starts_with([' ', '#', '-']) || is_key(line);
    text.lines().all(is_yaml) && ["apiVersion", "kind"].iter().all(|key| at_margin(text).any(|name| name == *key))
}

fn of_names(top: &[&str]) -> Option<&'static str> {
    MAPPINGS.iter().find(|(names, _)| names.iter().all(|name| top.contains(name))).map(|(_, tool)| *tool)
}

/// What a text is that is no document, if anything shows it.
pub(crate) fn of_text(file: FileName<'_>, text: &str) -> Option<&'static str> {
    let text = text.trim_start();
    let begins = |start: &str| text.get(..start.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(start));
    if let Some((_, what)) = STARTS.iter().find(|(start, _)| begins(start)) {
        return Some(what);
    }
    let extension = file.name.rsplit_once('.').map(|(_, extension)| extension);
    if let Some((_, what)) = EXTENSIONS.iter().find(|(known, _)| extension == Some(*known)) {
        return Some(what);
    }
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
    let first = lines.next()?;
    if first.starts_with('[') && first.ends_with(']') && !first.contains(['"', '{', ',']) {
        return Some("an INI file, such as a unit of systemd");
    }
    if is_assignment(first) && lines.all(is_assignment) {
        return Some(ENVIRONMENT);
    }
    let has_template = text.contains("{%") || text.contains("{{") && text.contains("}}");
    has_template.then_some("a template")
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::source_map::NOWHERE;
    use patrolint_model::syntax::yaml;

    #[test]
    fn tables_are_sorted() {
        assert!(MAPPINGS.is_sorted() && STARTS.is_sorted() && EXTENSIONS.is_sorted());
    }

    #[test]
    fn documents() {
        let check = |text: &str, expect: Option<&str>| {
            let document = yaml::parse(NOWHERE, text).expect("valid YAML");
            assert_eq!(of_document(&document), expect, "{text:?}");
        };
        check("services: {}\nname: shop\n", Some("a Compose file"));
        check("apiVersion: v1\nkind: Service\n", Some("a Kubernetes or Helm manifest"));
        check("on: push\njobs: {}\n", Some("a workflow of a CI service"));
        check("title: x\ntags: []\npanels: []\n", Some("a Grafana dashboard"));
        check("server: true\nbootstrap: true\nencrypt: a\n", Some("a configuration of Consul"));
        check("- hosts: all\n  tasks: []\n", Some("an Ansible playbook"));
        check("- name: install\n  apt: {}\n", Some("a list, such as of Ansible tasks"));
        check("a: 1\n", None);
        check("[]", None);
    }

    #[test]
    fn texts() {
        let check = |name: &str, text: &str, expect: Option<&str>| {
            assert_eq!(of_text(FileName::of(name, true), text), expect, "{name}: {text:?}");
        };
        check("x", "<!DOCTYPE html><html>", Some("an HTML page"));
        check("x", "-----BEGIN CERTIFICATE-----\n", Some("a certificate or a key"));
        check("x", "#!/bin/sh\n", Some("a script"));
        check("etcd.service", "# etcd\n[Unit]\n", Some("a unit of systemd"));
        check("x", "; a\n[section]\na = b\n", Some("an INI file, such as a unit of systemd"));
        check("x", "# environment\nETCD_NAME=e1\nexport A=b\n", Some(ENVIRONMENT));
        check("x", "Error: timed out\n", Some("the error message of a command"));
        check("client.go", "package etcd\n", Some("source code"));
        check("x", "name: {{ name }}\n", Some("a template"));
        check("x", "Read me", None);
    }

    #[test]
    fn several_documents() {
        let manifest = "apiVersion: v1\nkind: Service\n---\napiVersion: v1\nkind: Pod\n";
        assert_eq!(of_lines(manifest), Some("a Kubernetes or Helm manifest"));
        assert_eq!(of_lines("scope: demo\n  kind: a\nname: [\n"), None);
    }
}
