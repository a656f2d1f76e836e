//! An error needs a value that is certain to reach Patroni. Any other finding is a warning that says what it assumes.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use proptest::prelude::any;
use proptest::sample::{Index, subsequence};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use proptest::{prop_assert, prop_assert_eq};

use super::discovery::{CLEAN, node, outcome};
use super::{check, run};
use crate::support::folder::folder;

#[test]
fn a_substitution_counts_only_for_its_own_file() {
    let config = node("${NAME}", "10.0.0.1");
    let cases = [
        ("envsubst < db/patroni.yml > /etc/out.yml", true),
        ("F=/etc/patroni.yml\nsudo sed -i \\\n  -e \"s/NAME/$1/\" \"$F\"", true),
        ("cat /in/patroni.yml | envsubst > /etc/out.yml", true),
        ("ssh db \"envsubst < /in/patroni.yml > /etc/out.yml\"", true),
        ("cp db/patroni.yml /tmp/in.yml\nenvsubst < /tmp/in.yml", true),
        ("grep scope db/patroni.yml\nenvsubst < \"$1\"", false),
        ("envsubst < dashboard.yml; cat db/patroni.yml", false),
        ("sed -n 's/^scope: //p' db/patroni.yml", false),
        ("# envsubst < db/patroni.yml", false),
    ];
    for (script, is_filled_in) in cases {
        let (_, found) = outcome("substituted", &[("db/patroni.yml", &config), ("run.sh", script)]);
        assert_eq!(found, Vec::from_iter((!is_filled_in).then_some("PTL011")), "{script}");
    }
}

#[test]
fn a_script_fills_in_the_file_beside_it_and_not_its_namesake() {
    let (one, two) = (node("${NAME}", "10.0.0.1"), node("${NAME}", "10.0.0.2").replace("orders", "bills"));
    let files = [("a/patroni.yml", &*one), ("b/patroni.yml", &two), ("a/run.sh", "envsubst < /in/patroni.yml\n")];
    let (_, findings, _) = check(&folder("certainty", "namesake", &files));
    let places = findings.iter().filter(|it| it.code == "PTL011").map(|it| it.places[0].0.as_str());
    assert_eq!(Vec::from_iter(places), ["b/patroni.yml"]);
}

#[test]
fn sed_replaces_words_and_values_but_no_keys() {
    let config = node("node_name", "127.0.0.1").replace("ttl: 30", "ttl: 1");
    let script = "sed -i -e 's/127.0.0.1/'$IP/ -e 's|^ *ttl:.*|  ttl: 30|' -e s/scope/scope/ /etc/patroni.yml\n";
    assert_eq!(outcome("sed-parts", &[("patroni.yml", &config), ("run.sh", script)]), CLEAN);
}

#[test]
fn a_program_that_gets_the_file_may_fill_in_its_marks() {
    let config = node("$POD_NAME", "$POD_IP");
    let handlers = [
        ("fill.py", "path = '/etc/patroni.yml'\nwith open(path, 'w') as file:\n    work(file)\n"),
        ("main.tf", "content = templatefile(\"patroni.yml\", {})\n"),
        ("Dockerfile", "FROM debian\nCOPY patroni.yml /in.yml\nCMD fill-in --from=/in.yml\n"),
    ];
    for (name, text) in handlers {
        let folder = folder("certainty", "handled", &[("patroni.yml", &config), (name, text)]);
        let (code, printed) = run(&folder, &["check", "."]);
        assert!(code == 0 && printed.contains(&format!("assumes that {name} does not fill in")), "{printed}");
        assert_eq!(run(&folder, &["check", "patroni.yml"]).0, 1, "a file that the user names is certain");
        let wrong = config.replace("ttl: 30", "ttl: 30\n    failsafe_mode: enabled");
        assert_eq!(outcome("handled-wrong", &[("patroni.yml", &wrong), (name, text)]).0, 1, "{name}");
    }
    let image = "FROM debian\nCOPY patroni.yml /in.yml\nCMD patroni /in.yml\n";
    let files = [("patroni.yml", &*config), ("Dockerfile", image), ("README.md", "Edit patroni.yml.\n")];
    assert_eq!(outcome("started-directly", &files).0, 1);
}

#[test]
fn a_template_shows_by_its_own_syntax() {
    let config = node("{{ env \"NAME\" }}", "10.0.0.1");
    assert_eq!(outcome("own-syntax", &[("node.yml", &config)]), CLEAN);
    assert_eq!(outcome("own-syntax", &[("node.yml", &config.replace("ttl: 30", "ttl: 20"))]).1, ["PTL201"]);
}

#[test]
fn a_mistake_under_an_unknown_condition_is_a_warning() {
    for (added, severity) in [("{% if a %}\nMISTAKE\n{% endif %}", "warning"), ("MISTAKE", "error")] {
        let added = added.replace("MISTAKE", "    failsafe_mode: enabled");
        let template = node("pg1", "10.0.0.1").replace("ttl: 30", &format!("ttl: 30\n{added}"));
        let (_, findings, report) = check(&folder("certainty", "branch", &[("patroni.yml.j2", &template)]));
        assert!(findings.iter().any(|it| it.code == "PTL120" && it.severity == severity), "{report}");
        assert_eq!(report.contains("assumes that a condition holds"), severity == "warning");
    }
}

const PLAY: &str = "- hosts: db\n  tasks:\n    - template: {src: patroni.yml.j2, dest: /etc/patroni.yml}\n";
const HOSTS: (&str, &str) = ("inventory", "[db]\npg1 address=172.30.5.1\npg2 address=172.30.5.2\n");

#[test]
fn sed_fills_in_the_copy_of_a_rendered_template() {
    let config = node("$HOST_NAME", "{{ address }}");
    let play = PLAY.replace("/etc/patroni.yml", "/etc/patroni.yml.tmpl");
    for (edited, is_found) in [("patroni.yml", false), ("motd.yml", true)] {
        let script =
            format!("cp /etc/patroni.yml.tmpl /etc/patroni.yml\nsed -i \"s/\\$HOST_NAME/$1/\" /etc/{edited}\n");
        let files = [("site.yml", &*play), HOSTS, ("templates/patroni.yml.j2", &config), ("boot.sh", &script)];
        let (_, found) = outcome("sed-copy", &files);
        assert_eq!(found.contains(&"PTL011".to_owned()), is_found, "{edited}: {found:?}");
    }
}

#[test]
fn a_variable_of_patroni_can_have_small_letters() {
    let compose = "services:\n  pg1:\n    image: patroni\n    env_file: patroni.env\n    \
                   command: patroni /etc/patroni.yml\n    volumes: [./patroni.yml:/etc/patroni.yml]\n";
    let variables = "PATRONI_SCOPE=orders\nPATRONI_app_OPTIONS=createdb\n";
    let config = node("pg1", "10.0.0.1");
    let files = [("compose.yml", compose), ("patroni.env", variables), ("patroni.yml", &config)];
    let (code, printed) = run(&folder("certainty", "small-letters", &files), &["check", "."]);
    assert!(code == 0 && !printed.contains("NAME=value"), "{printed}");
}

#[test]
fn the_guessed_branch_of_a_macro_is_no_value() {
    let lease = "{% macro lease(short) %}{% if short %}1{% else %}30{% endif %}{% endmacro %}\n";
    let config = node("{{ inventory_hostname }}", "{{ address }}");
    for (argument, is_found) in [("ansible_facts.is_small", false), ("true", true)] {
        let template = lease.to_owned() + &config.replace("ttl: 30", &format!("ttl: {{{{ lease({argument}) }}}}"));
        let (_, found) = outcome("macro", &[("site.yml", PLAY), HOSTS, ("templates/patroni.yml.j2", &template)]);
        assert_eq!(!found.is_empty(), is_found, "{argument}: {found:?}");
    }
}

#[test]
fn a_pg_hba_conf_counts_only_in_the_folder_of_the_node() {
    let config = node("{{ inventory_hostname }}", "{{ address }}");
    let (before, after) =
        (config.find("  pg_hba:").expect("a list"), config.rfind("  connect_address").expect("a key"));
    let list = &config[before..after];
    let config = config.replace(list, "").replace("  initdb:", &format!("{list}  initdb:"));
    for (path, is_found) in [("/etc/postgresql/16/main", false), ("/var/lib/postgresql/16/orders", true)] {
        let play = format!("{PLAY}    - template: {{src: pg_hba.conf.j2, dest: {path}/pg_hba.conf}}\n");
        let hba = ("templates/pg_hba.conf.j2", "local all all peer\nhost all all 127.0.0.1/32 scram-sha-256\n");
        let (_, found) =
            outcome("hba-folder", &[("site.yml", &play), HOSTS, ("templates/patroni.yml.j2", &config), hba]);
        assert_eq!(found.contains(&"PTL437".to_owned()), is_found, "{path}: {found:?}");
    }
}

#[test]
fn an_empty_file_says_nothing_unless_it_is_named() {
    let files = [("LICENSE", "MIT\n"), ("pg1.yml", &node("pg1", "10.0.0.1")), ("new-patroni.yml", "")];
    let folder = folder("certainty", "empty", &files);
    assert_eq!(run(&folder, &["check", "."]).0, 0);
    assert_eq!(run(&folder, &["check", "new-patroni.yml"]).0, 2);
}

#[test]
fn a_resource_that_cannot_be_evaluated_is_no_all_clear() {
    let resource = "{ apiVersion: 'acid.zalan.do/v1', kind: 'postgresql', spec: { numberOfInstances: 3 } }\n";
    let terraform = "resource \"kubernetes_manifest\" \"db\" {\n  manifest = {\n    apiVersion = \"acid.zalan.do/v1\"\n    \
                     kind = \"postgresql\"\n    spec = { numberOfInstances = 3 }\n  }\n}\n";
    for file in [("db.jsonnet", resource), ("db.tf", terraform)] {
        let folder = folder("certainty", "resource", &[file, ("pg1.yml", &node("pg1", "10.0.0.1"))]);
        let (code, printed) = run(&folder, &["check", "."]);
        assert!(code == 3 && printed.contains(file.0), "{printed}");
    }
}

const REPOSITORIES: [&str; 10] = [
    "render/repository",
    "services/ansible",
    "services/compose",
    "services/folder",
    "vendors/autobase",
    "vendors/crunchy",
    "vendors/edb",
    "vendors/gitlab",
    "vendors/patroni",
    "vendors/percona",
];

/// Files of other programs that share keys, names or commands with those of Patroni.
const FOREIGN_FILES: [(&str, &str); 9] = [
    (
        "apps/indexer/settings.yaml",
        "name: indexer\nscope: internal\npostgresql: {pool_size: 12}\nconsul: {health_path: /a}\n",
    ),
    ("apps/shop/config.yml", "name: shop\nscope: public\npostgresql: {host: db, port: 5432}\netcd: {host: kv}\n"),
    ("apps/mail/config.yml", "name: mail\nscope: mail\npostgresql:\n  parameters: {sslmode: require}\n"),
    ("apps/api/config.yml", "scope: api\nbootstrap: {seed: true}\npostgresql: {url: 'postgres://db/api'}\n"),
    ("charts/web/values.yaml", "image: web\npostgresql: {enabled: true}\netcd: {enabled: false}\nreplicas: 2\n"),
    ("examples/patroni-cluster.yml", ""),
    (
        "monitoring/patroni-alerts.yml",
        "groups:\n  - name: patroni\n    rules: [{alert: Down, expr: patroni_primary == 0}]\n",
    ),
    ("tools/dashboards.sh", "#!/bin/sh\ngrep scope patroni.yml\nenvsubst < board.yml | sed s/postgres/pg/ > out.yml\n"),
    ("jobs/web.nomad.hcl", "job \"web\" {\n  template { data = file(\"web.yml\") }\n}\n"),
];

/// Marks whose value no file of a repository has.
const MARKS: [&str; 4] = ["{{ env \"HIDDEN\" }}", "{{ lookup('pipe', 'hidden') }}", "${HIDDEN}", "<%= @hidden %>"];

#[test]
fn foreign_files_and_hidden_values_add_no_error() {
    let seed = std::env::var("PATROLINT_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    for repository in REPOSITORIES {
        let mut files = vec![("LICENSE".to_owned(), "MIT\n".to_owned())];
        read_tree(
            &Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/repositories").join(repository),
            "",
            &mut files,
        );
        let (code, known) = errors(&files);
        let rng_seed = RngSeed::Fixed(seed);
        let config = Config { cases: 8, rng_seed, failure_persistence: None, max_shrink_iters: 8, ..Config::default() };
        let changes = (subsequence(FOREIGN_FILES.to_vec(), 0..=FOREIGN_FILES.len()), any::<[(Index, Index); 3]>());
        let outcome = TestRunner::new(config).run(&changes, |(foreign, hidden)| {
            let mut changed = files.clone();
            changed.extend(foreign.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())));
            prop_assert_eq!(&errors(&changed), &(code, known.clone()));
            let lines: Vec<String> =
                hidden.iter().filter_map(|(value, mark)| hide(&mut changed, value, mark)).collect();
            let (_, found) = errors(&changed);
            prop_assert!(found.is_subset(&known), "{found:?} after {lines:?}");
            Ok(())
        });
        assert!(outcome.is_ok(), "{repository}, PATROLINT_SEED={seed}: {outcome:?}");
    }
}

/// The exit code, and the rule and the file of each error.
fn errors(files: &[(String, String)]) -> (i32, BTreeSet<(String, Option<String>)>) {
    let files = Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())));
    let (code, findings, _) = check(&folder("certainty", "property", &files));
    let errors = findings.into_iter().filter(|finding| finding.severity == "error");
    (code, errors.map(|it| (it.code, it.places.into_iter().next().map(|(file, _)| file))).collect())
}

/// Replaces one value in a configuration by a mark that a script or the file's own tool fills in, and returns the old line.
fn hide(files: &mut Vec<(String, String)>, value: &Index, mark: &Index) -> Option<String> {
    let is_setting = |line: &str| line.split_once(": ").is_some_and(|(_, it)| it.starts_with(char::is_alphanumeric));
    let configurations = files.iter().enumerate().filter(|(_, (_, text))| text.contains("\nrestapi:"));
    let lines = configurations.flat_map(|(file, (_, text))| text.lines().enumerate().map(move |it| (file, it)));
    let lines = Vec::from_iter(lines.filter(|(_, (_, line))| is_setting(line) && !line.contains(['#', '{'])));
    let (file, (number, line)) = *lines.get(value.index(lines.len().max(1)))?;
    let (line, (path, text)) = (line.to_owned(), &mut files[file]);
    let mark = if path.ends_with(".j2") { MARKS[1] } else { *mark.get(&MARKS) };
    let hidden = format!("{}: {mark}", line.split_once(": ")?.0);
    let lines = text.lines().enumerate().map(|(at, old)| if at == number { hidden.as_str() } else { old });
    *text = Vec::from_iter(lines).join("\n") + "\n";
    let script = format!("#!/bin/sh\nenvsubst < {path} > /etc/out.yml\n");
    let name = format!("fill-{}.sh", files.len());
    files.extend((!mark.starts_with("{{")).then_some((name, script)));
    Some(line)
}

fn read_tree(folder: &Path, prefix: &str, files: &mut Vec<(String, String)>) {
    let entries = fs::read_dir(folder).expect("the fixture is there");
    for path in BTreeSet::from_iter(entries.map(|entry| entry.expect("the fixture is readable").path())) {
        let name = format!("{prefix}{}", path.file_name().expect("it has a name").display());
        if path.is_dir() {
            read_tree(&path, &format!("{name}/"), files);
        } else {
            files.push((name, fs::read_to_string(&path).expect("the fixture is text")));
        }
    }
}
