//! Which cluster a command is about: what the user says, what `init` has saved, and the cluster that a plan belongs to.

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tokio::net::TcpSocket;

use super::server::{Request, Response, serve};
use crate::support::program::{Run, file, finish, folder, program};

const SYSTEM_ID: &str = "7311112222333344445";

/// A healthy cluster of db1 and db2, with its own etcd.
struct Cluster {
    dcs: String,
    leader_url: String,
    keys: Arc<Mutex<Vec<(String, String)>>>,
}

impl Cluster {
    /// The PostgreSQL of db1 is at `db1.DOMAIN`.
    fn start(scope: &'static str, domain: &str) -> Self {
        let config = json!({"ttl": 30, "loop_wait": 10, "retry_timeout": 10, "postgresql": {"use_pg_rewind": true}});
        let mut keys = vec![
            ("config".to_owned(), config.to_string()),
            ("initialize".to_owned(), SYSTEM_ID.to_owned()),
            ("leader".to_owned(), "db1".to_owned()),
            ("status".to_owned(), r#"{"optime": 500}"#.to_owned()),
            (
                "history".to_owned(),
                r#"[[1, 100, "no recovery target specified", "2027-01-01T00:00:00+00:00", "db1"]]"#.to_owned(),
            ),
        ];
        let mut urls = Vec::new();
        for (name, role) in [("db1", "primary"), ("db2", "replica")] {
            let mut key =
                json!({"state": "running", "role": role, "version": "4.1.5", "xlog_location": 500, "timeline": 2});
            let mut status = json!({
                "state": "running", "role": role, "server_version": 150_008, "timeline": 2,
                "database_system_identifier": SYSTEM_ID, "patroni": {"version": "4.1.5", "scope": scope, "name": name},
            });
            if role == "replica" {
                (key["replication_state"], status["replication_state"]) = (json!("streaming"), json!("streaming"));
                status["xlog"] = json!({"received_location": 500, "replayed_location": 500});
            } else {
                status["xlog"] = json!({"location": 500});
                status["replication"] =
                    json!([{"application_name": "db2", "state": "streaming", "sync_state": "async"}]);
            }
            urls.push(format!(
                "http://127.0.0.1:{}/patroni",
                serve(|_| move |_: &Request| Response::new(200, &status))
            ));
            (key["api_url"], key["conn_url"]) =
                (json!(urls.last()), json!(format!("postgres://{name}.{domain}:5432/postgres")));
            keys.push((format!("members/{name}"), key.to_string()));
        }
        let keys = Vec::from_iter(keys.into_iter().map(|(name, value)| (format!("/service/{scope}/{name}"), value)));
        let keys = Arc::new(Mutex::new(keys));
        let stored = Arc::clone(&keys);
        let port = serve(|port| move |request: &Request| etcd(port, &stored.lock().expect("no panic"), request));
        Self { dcs: format!("127.0.0.1:{port}"), leader_url: urls.remove(0), keys }
    }

    fn url(&self) -> String {
        format!("etcd3://{}", self.dcs)
    }

    fn keep_keys(&self, is_kept: impl Fn(&str) -> bool) {
        self.keys.lock().expect("no panic").retain(|(path, _)| is_kept(path));
    }
}

fn etcd(port: u16, keys: &[(String, String)], request: &Request) -> Response {
    let header = json!({"cluster_id": "7", "member_id": "1", "revision": "9", "raft_term": "2"});
    let answer = match request.target.as_str() {
        "/version" => json!({"etcdserver": "3.5.16", "etcdcluster": "3.5.0"}),
        "/health" => json!({"health": "true"}),
        "/v3/maintenance/alarm" => json!({"header": header}),
        "/v3/maintenance/status" => json!({"header": header, "version": "3.5.16", "dbSize": "20480", "leader": "1"}),
        "/v3/cluster/member/list" => {
            json!({"header": header, "members": [{"ID": "1", "name": "e1", "clientURLs": [format!("http://127.0.0.1:{port}")]}]})
        }
        "/v3/kv/range" => {
            let item = |(key, value): &(String, String)| json!({"key": STANDARD.encode(key), "value": STANDARD.encode(value), "mod_revision": "9"});
            json!({"header": header, "kvs": Value::from_iter(keys.iter().map(item)), "count": keys.len().to_string()})
        }
        _ => return Response::new(404, ""),
    };
    Response::new(200, answer)
}

/// A working directory that is also the user's directory of configurations.
struct Desk(PathBuf);

impl Desk {
    fn new(name: &str) -> Self {
        Self(folder(&format!("site-{name}")))
    }

    /// As after `init` on the cluster `orders`. The hosts of its members are never contacted, because ssh is off.
    fn set_up(name: &str, cluster: &Cluster) -> Self {
        let desk = Self::new(name);
        let members = "members: {db1: db1.invalid, db2: db2.invalid}";
        file(
            &desk.0,
            "patrolint/site.yml",
            format!("clusters:\n  orders:\n    init: ['--dcs={}']\n    {members}\n", cluster.url()),
        );
        desk
    }

    /// As after `init` with ssh. The stand-in for ssh runs the command here, after the lines of `before`, which can read `$host`.
    fn with_ssh(name: &str, cluster: &Cluster, before: &str) -> Self {
        let desk = Self::new(name);
        let temporary = desk.0.join("tmp");
        fs::create_dir(&temporary).expect("the folder is new");
        for member in ["db1", "db2"] {
            file(&desk.0, &format!("{member}/PG_VERSION"), "15\n");
            let postgresql = json!({"data_dir": desk.0.join(member), "connect_address": "127.0.0.1:5432"});
            let configuration =
                json!({"scope": "orders", "name": member, "etcd3": {"host": cluster.dcs}, "postgresql": postgresql});
            file(&desk.0, &format!("{member}.yml"), configuration.to_string());
        }
        let script = format!(
            "export PATH=/usr/bin:/bin TMPDIR={}\nwhile [ \"$1\" != -- ]; do shift; done\nhost=$2\n{before}\nexec sh -c \"$3\"\n",
            temporary.display()
        );
        let options = [
            format!("--dcs={}", cluster.url()),
            "--ssh".to_owned(),
            format!("--ssh-command=/bin/sh {}", file(&desk.0, "ssh", script)),
            format!("--remote-command=patrolint capture -c {}/{{member}}.yml", desk.0.display()),
            "--send-binary".to_owned(),
        ];
        let site = json!({"init": options, "members": {"db1": "db1.invalid", "db2": "db2.invalid"}});
        file(&desk.0, "patrolint/site.yml", json!({"clusters": {"orders": site}}).to_string());
        desk
    }

    fn command(&self, line: &str) -> std::process::Command {
        let mut command = program(&Vec::from_iter(line.split(' ')));
        command.current_dir(&self.0).env("XDG_CONFIG_HOME", &self.0);
        command
    }

    fn run(&self, line: &str) -> Run {
        finish(&mut self.command(line))
    }

    fn plan(&self, line: &str) -> Value {
        let run = self.run(&format!("plan {line} --no-sql --format json"));
        serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("no plan: {}", run.output()))
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).expect("the file was written")
    }
}

/// The members on which a plan has steps with this verb.
fn subjects<'a>(plan: &'a Value, verb: &str) -> Vec<&'a str> {
    let steps = plan["steps"].as_array().into_iter().flatten().filter(|step| step["verb"] == verb);
    steps.filter_map(|step| step["subject"].as_str()).collect()
}

#[test]
fn a_word_that_names_a_member_or_its_host_is_that_member() {
    let orders = Cluster::start("orders", "invalid");
    let desk = Desk::set_up("words", &orders);
    file(
        &desk.0,
        "db2/patroni.log",
        "2027-01-01 00:00:00,000 INFO: no action. I am (db2), a secondary, and following a leader (db1)\n",
    );
    desk.run("capture -o saved.tar.zst").exits(0);
    for words in ["db2", "db2.invalid", "db2 saved.tar.zst", "saved.tar.zst DB2.invalid", "--node db2.invalid"] {
        assert_eq!(subjects(&desk.plan(&format!("reboot {words}")), "reboot"), ["db2"], "{words}");
    }
    assert_eq!(subjects(&desk.plan("reboot db2/ saved.tar.zst"), "reboot").len(), 2);
    assert_eq!(subjects(&desk.plan("reboot db1,db2"), "reboot").len(), 2);
    assert_eq!(subjects(&desk.plan("reinit db2.invalid"), "reinit"), ["db2"]);
    for line in ["plan reboot db9.invalid", "plan recover --lost db9", "plan start --leader db9", "predict crash db9"] {
        assert!(desk.run(&format!("{line} --no-sql")).exits(2).stderr.contains("db9"), "{line}");
    }
}

#[test]
fn what_the_user_says_outranks_the_saved_cluster() {
    let (orders, staging) = (Cluster::start("orders", "invalid"), Cluster::start("orders", "staging.invalid"));
    let desk = Desk::set_up("precedence", &orders);
    let configuration = file(&desk.0, "staging.yml", format!("scope: orders\netcd3:\n  host: {}\n", staging.dcs));
    let run = finish(desk.command("plan stop --no-sql --format json").env("PATRONICTL_CONFIG_FILE", "staging.yml"));
    let plan: Value = serde_json::from_str(&run.stdout).expect("it is JSON");
    assert_eq!(plan["identity"]["dcs_servers"], json!([staging.dcs]));
    assert!(plan["way_in"].as_str().is_some_and(|options| options.contains(&configuration)), "{}", plan["way_in"]);

    let run = finish(desk.command("plan stop --no-sql --format json").env("DCS_URL", staging.url())).exits(0);
    assert!(run.stdout.contains(&staging.dcs) && !run.stdout.contains(&orders.dcs), "{}", run.stdout);
    assert!(desk.run("plan stop --scope billing").exits(2).stderr.contains("orders"));

    let billing = Cluster::start("billing", "invalid");
    let other_member = desk.run(&format!("plan stop --no-sql --member-url {}", billing.leader_url)).exits(2);
    assert!(other_member.stderr.contains("billing"), "{}", other_member.stderr);
    desk.run(&format!("plan stop --no-sql --member-url {}", orders.leader_url)).exits(0);

    let log = || fs::File::open(file(&desk.0, "piped.log", "a line\n")).expect("it was written");
    assert!(finish(desk.command("diagnose --no-sql").stdin(log())).exits(2).stderr.contains("standard input"));
    finish(desk.command("plan stop --no-sql --online").stdin(log())).exits(0);
}

#[test]
fn a_broken_site_file_is_named() {
    let desk = Desk::new("broken");
    file(&desk.0, "patrolint/site.yml", "clusters:\n  orders:\n    innit: []\n");
    let stderr = Vec::from_iter(desk.run("plan stop").exits(2).stderr.split_whitespace()).join(" ");
    assert!(stderr.contains("site.yml: line 3 "), "{stderr}");
    file(&desk.0, "patrolint/site.yml", "clusters:\n  orders:\n    init: [--dcs=etcd3://127.0.0.1:1, --sssh]\n");
    assert!(desk.run("plan stop").exits(2).stderr.contains("item 2"));
}

#[test]
fn init_saves_the_members_and_no_password_and_builds_on_its_last_run() {
    let (orders, desk) = (Cluster::start("orders", "invalid"), Desk::new("init"));
    let ssh = "--no-sql --ssh --ssh-command=/bin/false";
    desk.run(&format!("init --dcs etcd3://root:planted-secret@{} --scope orders {ssh}", orders.dcs)).exits(3);
    let saved = desk.read("patrolint/site.yml");
    assert!(!saved.contains("planted-secret") && saved.contains("db2: db2.invalid"), "{saved}");
    desk.run(&format!("init {ssh}")).exits(3);
    assert_eq!(desk.read("patrolint/site.yml"), saved);

    let with_password =
        finish(desk.command("init --ssh --ssh-command").arg("sshpass -p planted-secret false")).exits(2);
    assert!(!with_password.output().contains("planted-secret"));
}

#[test]
fn a_stop_is_done_when_nothing_runs_and_a_start_has_the_members_that_init_has_seen() {
    let orders = Cluster::start("orders", "invalid");
    let desk = Desk::set_up("start", &orders);
    desk.run("plan stop --no-sql -o plan.json").exits(0);
    // For `ttl` seconds, the keys say that the members have stopped. This port is held, and nothing listens on it.
    let closed = TcpSocket::new_v4().expect("there is a socket");
    closed.bind(([127, 0, 0, 1], 0).into()).expect("a port is free");
    orders.keep_keys(|path| !path.ends_with("/leader"));
    for (_, value) in orders.keys.lock().expect("no panic").iter_mut().filter(|(path, _)| path.contains("/members/")) {
        let mut key: Value = serde_json::from_str(value).expect("it is JSON");
        key["state"] = json!("stopped");
        key["api_url"] = json!(format!("http://{}/patroni", closed.local_addr().expect("it is bound")));
        key.as_object_mut().expect("it is an object").remove("replication_state");
        *value = key.to_string();
    }
    assert!(desk.run("plan --check plan.json --no-sql").exits(0).stdout.starts_with("DONE"));
    assert_eq!(desk.plan("start")["verdict"], "go");

    orders.keep_keys(|path| !path.contains("/members/") && !path.ends_with("/leader"));
    let plan = desk.plan("start");
    assert_eq!(subjects(&plan, "start"), ["db1", "db2"]);
    assert_eq!(plan["steps"][1]["command"], "ssh db2.invalid sudo systemctl start patroni");
}

#[test]
fn a_plan_refuses_a_clone_and_accepts_its_own_cluster_without_keys() {
    let (orders, clone) = (Cluster::start("orders", "invalid"), Cluster::start("orders", "clone.invalid"));
    let desk = Desk::new("clone");
    let on = |cluster: &Cluster| format!("--dcs {} --scope orders --no-sql", cluster.url());
    desk.run(&format!("plan stop {} -o plan.json -o plan.sh", on(&orders))).exits(0);
    desk.run(&format!("plan --check plan.json {}", on(&orders))).exits(0);
    assert!(desk.run(&format!("plan --check plan.json {}", on(&clone))).exits(2).stderr.contains(&orders.dcs));

    let script = desk.read("plan.sh");
    let facts =
        script.lines().find_map(|line| line.trim().strip_prefix("set -- dcs_servers=")?.strip_suffix(" \"$@\""));
    let facts = format!("dcs_servers={}", facts.expect("the script has the identity"));
    assert!(facts.contains(SYSTEM_ID) && script.contains(&format!("--dcs {}/service", orders.url())), "{script}");
    // Each fact is enough by itself, and none is waited for.
    for fact in [facts.as_str(), "db1.address=db1.invalid:5432", "system_identifier=1", "namespace=other"] {
        desk.run(&format!("wait {} leader=db1 {fact}", on(&clone))).exits(2);
    }
    orders.keep_keys(|_| false);
    clone.keep_keys(|_| false);
    desk.run(&format!("wait {} leader=none db1.state=down {facts}", on(&orders))).exits(0);
    desk.run(&format!("wait {} leader=none {facts}", on(&clone))).exits(2);
    assert!(desk.run(&format!("status {}", on(&orders))).exits(1).stdout.contains("PTL495"));
}

#[test]
fn the_commands_of_a_plan_take_the_whole_way_in() {
    let (orders, desk) = (Cluster::start("orders", "invalid"), Desk::new("way-in"));
    let configuration = file(&desk.0, "ctl.yml", "scope: orders\n");
    let ssh = "--ssh --ssh-command=/bin/false --ssh-host db2=jump.invalid";
    let plan = desk.plan(&format!("reboot -c ctl.yml --dcs {} -k {ssh}", orders.url()));
    let commands =
        Vec::from_iter(plan["steps"].as_array().into_iter().flatten().filter_map(|it| it["command"].as_str()));
    let patronictl = format!("patronictl -c {configuration} -d {}/service -k switchover ", orders.url());
    assert!(commands.contains(&"/bin/false jump.invalid sudo systemctl reboot"), "{plan}");
    assert!(commands.iter().any(|command| command.starts_with(&patronictl)), "{commands:?}");
}

/// How many of the members' hosts an answer has read.
fn hosts_read(answer: &Value) -> &Value {
    let mut layers = answer["coverage"]["layers"].as_array().into_iter().flatten();
    &layers.find(|it| it["layer"] == "hosts").unwrap_or_else(|| panic!("{answer}"))["checked"]
}

#[cfg(target_os = "linux")]
#[test]
fn a_sent_binary_reads_each_host_and_leaves_no_file() {
    let orders = Cluster::start("orders", "invalid");
    let desk = Desk::with_ssh("sent", &orders, "");
    // The raised timeout lifts the deadline. It needs --ssh, which only the saved options have.
    let run = desk.run("status --no-sql --ssh-timeout 300 --format json");
    let status: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.output()));
    assert_eq!(hosts_read(&status), 2, "{}", run.stderr);
    assert_eq!(fs::read_dir(desk.0.join("tmp")).expect("it exists").count(), 0);
}

#[cfg(target_os = "linux")]
#[test]
fn a_host_that_cannot_store_the_binary_does_not_keep_the_rest_from_answering() {
    let orders = Cluster::start("orders", "invalid");
    let desk = Desk::with_ssh("not-stored", &orders, "[ $host = db1.invalid ] || TMPDIR=$TMPDIR/absent");
    let run = desk.run("status --no-sql --ssh-timeout 300 --format json");
    let status: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.output()));
    assert_eq!((hosts_read(&status), &status["leader"]), (&json!(1), &json!("db1")), "{}", run.stderr);
    assert!(run.code != 0 && run.stderr.contains("db2 was not collected"), "{}", run.stderr);
}

#[cfg(target_os = "linux")]
#[test]
fn a_host_that_hangs_is_a_finding() {
    let orders = Cluster::start("orders", "invalid");
    let run = Desk::with_ssh("silent", &orders, "exec sleep 600").run("status --no-sql --ssh-timeout 1").exits(1);
    assert!(run.stdout.contains("PTL734"), "{}", run.output());
}
