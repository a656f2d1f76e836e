//! Live clusters, played by servers inside of the test: a recorded cluster behind etcd's gateway and the members' REST APIs.
//!
//! `tests/live` does the same with real servers.
#![cfg(feature = "online")]

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

/// A capture in which a switchover to a named candidate is refused, and one without is accepted.
const CAPTURE: &str = "fixtures/captured/quorum-405-3n-nc1";

/// What nobody may see.
const PASSWORD: &str = "planted-secret";

/// All that may be asked of a DCS and of members: nothing here writes.
const READS: [&str; 9] = [
    "GET /version",
    "POST /v3/auth/authenticate",
    "POST /v3/kv/range",
    "POST /v3/lease/timetolive",
    "POST /v3/cluster/member/list",
    "POST /v3/maintenance/status",
    "GET /patroni",
    "GET /cluster",
    "GET /config",
];

/// A recorded cluster that answers on loopback.
struct Cluster {
    port: u16,
    state: Arc<Mutex<State>>,
}

struct State {
    port: u16,
    /// Paths and values.
    keys: Vec<(String, String)>,
    /// `METHOD /path` of every request.
    requests: BTreeSet<String>,
    /// The ports that received a password or a token.
    trusted: BTreeSet<u16>,
    /// The port of the server in etcd's member list, if it is not etcd's own.
    listed: Option<u16>,
    /// Whether the users' passwords count.
    has_users: bool,
    /// Answers to this many more requests for keys, then `/sync` asks for no vote.
    flips_after: Option<usize>,
    /// Whether the leader's key is another one each time.
    is_restless: bool,
}

impl Cluster {
    fn start() -> Self {
        // One for etcd, one for each member.
        let listeners: [TcpListener; 4] =
            std::array::from_fn(|_| TcpListener::bind("127.0.0.1:0").expect("a port is free"));
        let [port, members @ ..] = listeners.each_ref().map(|it| it.local_addr().expect("it is bound").port());
        let state = Arc::new(Mutex::new(State::recorded(port, members.into_iter())));
        for listener in listeners {
            let shared = Arc::clone(&state);
            // The thread ends with the test's process.
            thread::spawn(move || {
                for stream in listener.incoming().flatten() {
                    let state = Arc::clone(&shared);
                    thread::spawn(move || serve(stream, &state));
                }
            });
        }
        Self { port, state }
    }

    fn url(&self) -> String {
        format!("etcd3://127.0.0.1:{}", self.port)
    }

    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        change(&mut self.state.lock().expect("no panic while it was held"))
    }
}

impl State {
    fn recorded(port: u16, mut members: impl Iterator<Item = u16>) -> Self {
        let dump = std::fs::read(top().join(CAPTURE).join("dcs/etcdctl-get.json")).expect("the capture holds a dump");
        let dump: Value = serde_json::from_slice(&dump).expect("it is JSON");
        let text = |node: &Value| {
            let bytes = STANDARD.decode(node.as_str().expect("a string")).expect("base64");
            String::from_utf8(bytes).expect("Patroni writes UTF-8")
        };
        let keys = dump["kvs"].as_array().expect("keys").iter().map(|item| (text(&item["key"]), text(&item["value"])));
        // Every member answers on a port of its own, below its own name.
        let keys = keys.map(|(path, value)| {
            let Some(name) = path.rsplit_once("/members/").map(|(_, name)| name.to_owned()) else {
                return (path, value);
            };
            let mut member: Value = serde_json::from_str(&value).expect("a member is JSON");
            let port = members.next().expect("there is a port for every member");
            member["api_url"] = json!(format!("http://127.0.0.1:{port}/patroni?{name}"));
            (path, member.to_string())
        });
        Self {
            port,
            keys: keys.collect(),
            requests: BTreeSet::new(),
            trusted: BTreeSet::new(),
            listed: None,
            has_users: false,
            flips_after: None,
            is_restless: false,
        }
    }

    fn answer(&mut self, method: &str, target: &str, head: &str, body: &str) -> (u16, String) {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        self.requests.insert(format!("{method} {path}"));
        let header = json!({ "cluster_id": "1", "member_id": "2", "revision": "29", "raft_term": "2" });
        let has_token = head.to_lowercase().contains("authorization: the-token");
        if self.has_users && path.starts_with("/v3/") && path != "/v3/auth/authenticate" && !has_token {
            return (400, json!({ "error": "etcdserver: user name is empty", "code": 3 }).to_string());
        }
        let asked: Value = serde_json::from_str(body).unwrap_or_default();
        let answer = match path {
            "/version" => json!({ "etcdserver": "3.5.9", "etcdcluster": "3.5.0" }),
            "/v3/auth/authenticate" if asked["password"] == PASSWORD => {
                json!({ "header": header, "token": "the-token" })
            }
            "/v3/auth/authenticate" => {
                let error = "etcdserver: authentication failed, invalid user ID or password";
                return (400, json!({ "error": error, "code": 3 }).to_string());
            }
            "/v3/kv/range" => {
                if let Some(left) = &mut self.flips_after {
                    if *left == 0 {
                        let sync = self.keys.iter_mut().find(|(path, _)| path.ends_with("/sync")).expect("it has one");
                        sync.1 = sync.1.replace("\"quorum\":1", "\"quorum\":0");
                    }
                    *left = left.saturating_sub(1);
                }
                if self.is_restless {
                    let leader = self.keys.iter_mut().find(|(path, _)| path.ends_with("/leader")).expect("it has one");
                    leader.1 = if leader.1 == "pg1" { "pg2".to_owned() } else { "pg1".to_owned() };
                }
                let range = |name: &str| STANDARD.decode(asked[name].as_str().unwrap_or_default()).expect("base64");
                let (start, end) = (range("key"), range("range_end"));
                let kept = self
                    .keys
                    .iter()
                    .filter(|(path, _)| start.as_slice() <= path.as_bytes() && path.as_bytes() < end.as_slice());
                let kvs: Vec<Value> = kept
                    .map(|(path, value)| {
                        json!({ "key": STANDARD.encode(path), "value": STANDARD.encode(value), "mod_revision": "7", "lease": "77" })
                    })
                    .collect();
                json!({ "header": header, "count": kvs.len().to_string(), "kvs": kvs })
            }
            "/v3/lease/timetolive" => json!({ "header": header, "ID": "77", "TTL": "14", "grantedTTL": "20" }),
            "/v3/cluster/member/list" => {
                let url = format!("http://127.0.0.1:{}", self.listed.unwrap_or(self.port));
                json!({ "header": header, "members": [{ "ID": "2", "name": "e1", "clientURLs": [url] }] })
            }
            "/v3/maintenance/status" => {
                json!({ "header": header, "version": "3.5.9", "dbSize": "36864", "leader": "2" })
            }
            "/health" => json!({ "health": "true" }),
            "/patroni" => {
                let file = top().join(CAPTURE).join("rest").join(query).join("patroni.json");
                return match std::fs::read_to_string(file) {
                    Ok(body) => (200, body),
                    Err(_) => (404, "no such member".to_owned()),
                };
            }
            _ => {
                let kind = if path == "/metrics" { "txt" } else { "json" };
                let file = top().join(CAPTURE).join(format!("rest/pg1{path}.{kind}"));
                let more = if path == "/metrics" { &format!("patroni_note{{text=\"{PASSWORD}\"}} 1\n") } else { "" };
                return (200, std::fs::read_to_string(file).expect("the capture holds it") + more);
            }
        };
        (200, answer.to_string())
    }
}

fn serve(mut stream: TcpStream, state: &Mutex<State>) -> Option<()> {
    let mut reader = BufReader::new(stream.try_clone().ok()?);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if reader.read_line(&mut head).ok()? == 0 {
                return None;
            }
        }
        let length = head.to_lowercase().lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        reader.read_exact(&mut body).ok()?;
        let mut words = head.split(' ');
        let (method, target) = (words.next()?, words.next()?);
        let body = String::from_utf8_lossy(&body);
        if head.to_lowercase().contains("authorization:") || body.contains(PASSWORD) {
            let port = stream.local_addr().ok()?.port();
            state.lock().expect("no panic while it was held").trusted.insert(port);
        }
        let (status, answer) = state.lock().expect("no panic while it was held").answer(method, target, &head, &body);
        let length = answer.len();
        write!(stream, "HTTP/1.1 {status} x\r\ncontent-length: {length}\r\n\r\n{answer}").ok()?;
    }
}

fn top() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// An empty folder for one test.
fn folder(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("online").join(name);
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).expect("the folder can be made");
    path
}

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    command.args(arguments).current_dir(top()).env_clear();
    command
}

/// Exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (i32, String, String) {
    let output = command(arguments).output().expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the output is UTF-8");
    (output.status.code().expect("it ends by itself"), text(output.stdout), text(output.stderr))
}

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

#[test]
fn a_live_cluster_is_predicted_as_its_capture_and_only_read() {
    let cluster = Cluster::start();
    let url = cluster.url();
    for action in
        [&["switchover", "--candidate", "pg2"][..], &["switchover"], &["failover", "--candidate", "pg3"], &["crash"]]
    {
        let online = [&["predict"], action, &["--dcs", &url, "--scope", "demo", "--format", "json"]].concat();
        let offline = [&["predict"], action, &[CAPTURE, "--format", "json"]].concat();
        let (online, offline) = (run(&online), run(&offline));
        assert_eq!((online.0, online.2.as_str()), (offline.0, ""));
        let (online, offline) = (parsed(&online.1), parsed(&offline.1));
        for field in ["verdict", "gate", "http_status", "http_body", "winners", "gates", "depends_on"] {
            assert_eq!(online[field], offline[field], "{action:?}: {field}");
        }
    }
    assert_eq!(run(&["quorum", "--dcs", &url, "--scope", "demo"]).0, 0);
    assert_eq!(run(&["check", "--dcs", &url, "--all-scopes"]).0, 1);
    let requests = cluster.change(|state| state.requests.clone());
    let reads: BTreeSet<String> = READS.map(str::to_owned).into();
    assert!(requests.is_subset(&reads), "{requests:?}");
    assert!(requests.contains("POST /v3/kv/range") && requests.contains("GET /patroni"), "{requests:?}");
}

#[test]
fn a_capture_says_what_the_live_cluster_said() {
    let cluster = Cluster::start();
    let folder = folder("capture");
    let configuration = folder.join("patroni.yml");
    let text = format!(
        "scope: demo\nname: pg1\netcd3: {{host: '127.0.0.1:{}'}}\npostgresql: {{listen: '10.0.0.1:5432', connect_address: \
         '10.0.0.1:5432', data_dir: /data, authentication: {{superuser: {{username: a, password: {PASSWORD}}}, replication: \
         {{username: b, password: {PASSWORD}}}}}}}\nrestapi: {{listen: '10.0.0.1:8008', connect_address: '10.0.0.1:8008'}}\n",
        cluster.port
    );
    std::fs::write(&configuration, text).expect("the folder is writable");
    let configuration = configuration.to_str().expect("UTF-8");
    let bundle = folder.join("demo.tar.zst");
    let bundle = bundle.to_str().expect("UTF-8");
    let (code, stdout, stderr) = run(&["capture", "-c", configuration, "-o", bundle]);
    assert_eq!((code, stdout.as_str()), (0, ""), "{stderr}");
    assert!(stderr.starts_with(&format!("{bundle}: ")), "{stderr}");
    let report = |arguments: &[&str]| {
        let (_, stdout, stderr) = run(arguments);
        assert!(!stdout.contains(PASSWORD) && !stderr.contains(PASSWORD));
        // Only the live run knows which path patronictl needs.
        let live = format!("patronictl -c {configuration} ");
        assert_eq!(stdout.contains(&live), arguments.contains(&"--online"));
        let mut report = parsed(&stdout.replace(&live, "patronictl "));
        let findings = report["findings"].as_array_mut().expect("it has findings");
        for label in findings.iter_mut().flat_map(|finding| finding["labels"].as_array_mut()).flatten() {
            // The same file goes by its name in the bundle.
            let is_configuration = label["file"].as_str().is_some_and(|file| file.ends_with("patroni.yml"));
            if is_configuration {
                label["file"] = json!("patroni.yml");
            }
        }
        (report["findings"].clone(), report["unknown"].clone())
    };
    let online = report(&["check", "--online", "-c", configuration, "--format", "json"]);
    assert_eq!(online, report(&["check", bundle, "--format", "json"]));
    assert_ne!(online.0, json!([]), "the known bug is found at least");
    let files = patrolint_formats::input::files::read(&[bundle.to_owned()]).expect("it was written");
    let has = |text: &str| files.iter().any(|file| String::from_utf8_lossy(&file.bytes).contains(text));
    assert!(!has(PASSWORD) && has("sha256:") && has("patroni_postgres_running{scope=\"demo\",name=\"pg1\"} 1"));
    assert!(files.iter().any(|file| file.name.ends_with("demo/config/pg1/patroni.yml")));
}

/// Takes a capture with these arguments, and returns its path.
fn capture(folder: &Path, arguments: &[&str]) -> String {
    let path = folder.join("demo.tar.zst").display().to_string();
    let (code, _, stderr) = run(&[&["capture", "-o", &path], arguments].concat());
    assert!(matches!(code, 0 | 3), "{stderr}");
    path
}

/// This field of each item in a list of the JSON that a command prints.
fn listed(arguments: &[&str], list: &str, field: &str) -> BTreeSet<String> {
    let document = parsed(&run(&[arguments, &["--format", "json"]].concat()).1);
    let items = document.pointer(list).and_then(Value::as_array).expect("it has the list");
    items.iter().map(|item| item[field].as_str().expect("a string").to_owned()).collect()
}

#[test]
fn a_capture_has_the_configuration_from_several_files_and_the_environment() {
    let (cluster, folder) = (Cluster::start(), folder("capture-of-parts"));
    let first = format!("scope: demo\netcd3: {{host: '127.0.0.1:{}'}}\n", cluster.port);
    let second = "postgresql: {listen: '10.0.0.1:5432', data_dir: /data}\ntags: {nofailovr: true}\n";
    let variables =
        format!("PATRONI_NAME=pg1\nPATRONI_SUPERUSER_PASSWORD={PASSWORD}\nPATRONI_REPLICATION_PASSWORD={PASSWORD}2\n");
    for (name, text) in [("a.yml", first.as_str()), ("b.yml", second), ("variables", &variables)] {
        std::fs::write(folder.join(name), text).expect("the folder is writable");
    }
    let (directory, variables) = (folder.display().to_string(), folder.join("variables").display().to_string());
    let source = ["-c", &directory, "--env-file", &variables];
    let live = listed(&[&["check", "--online"], &source[..]].concat(), "/findings", "code");
    let without = listed(&["check", "--dcs", &cluster.url(), "--scope", "demo"], "/findings", "code");
    let saved = capture(&folder, &source);
    assert_ne!(live, without);
    assert_eq!(listed(&["check", &saved], "/findings", "code"), live);
    let files = patrolint_formats::input::files::read(&[saved]).expect("it was written");
    let configuration = files.iter().find(|file| file.name.ends_with("config/pg1/patroni.yml")).expect("it has one");
    let text = String::from_utf8_lossy(&configuration.bytes);
    let marks: BTreeSet<&str> = text.lines().filter(|line| line.contains("\"password\"")).collect();
    assert!(!text.contains(PASSWORD) && marks.len() == 2, "{text}");
}

#[test]
fn a_host_that_ssh_does_not_reach_is_a_gap_in_the_capture_too() {
    let (cluster, folder) = (Cluster::start(), folder("capture-without-ssh"));
    let url = cluster.url();
    // `false` stands in for ssh, so nothing is connected to.
    let source = ["--dcs", &url, "--scope", "demo", "--no-sql", "--ssh", "--ssh-command", "/bin/false"];
    let gaps = |arguments: &[&str]| listed(arguments, "/coverage/gaps", "input");
    let live = gaps(&[&["status"], &source[..]].concat());
    assert_eq!(live.len(), 3);
    assert!(live.iter().zip(["pg1", "pg2", "pg3"]).all(|(input, member)| input.contains(member)), "{live:?}");
    let saved = capture(&folder, &source);
    assert_eq!(gaps(&["status", &saved]), live);
    assert_eq!(Vec::from_iter(listed(&["status", &saved], "/coverage/gaps", "kind")), ["not_checked"]);
}

/// Writes the configuration and the data directory of a member on this host, and returns the path of the configuration.
fn install_member(folder: &Path, name: &str, dcs_port: u16, archive_command: &str) -> String {
    use crate::support::program::file;

    file(folder, &format!("{name}/PG_VERSION"), "15\n");
    file(
        folder,
        &format!("{name}/postgresql.conf"),
        format!("archive_mode = on\narchive_command = '{archive_command}'\n"),
    );
    let configuration = format!(
        "scope: demo\nname: {name}\netcd3: {{host: '127.0.0.1:{dcs_port}'}}\n\
         postgresql: {{connect_address: '127.0.0.1:1', data_dir: '{}'}}\n",
        folder.join(name).display()
    );
    file(folder, &format!("{name}.yml"), configuration)
}

/// The text of each file in a capture whose name has this part.
fn captured_texts(capture: &str, part: &str) -> Vec<String> {
    let files = patrolint_formats::input::files::read(&[capture.to_owned()]).expect("it was written");
    let wanted = files.into_iter().filter(|file| file.name[capture.len()..].contains(part));
    wanted.map(|file| String::from_utf8(file.bytes).expect("it is text")).collect()
}

#[test]
fn a_capture_over_ssh_compares_the_hosts_as_the_live_run_does() {
    let (cluster, folder) = (Cluster::start(), folder("capture-with-marks"));
    let own = install_member(&folder, "pg1", cluster.port, "true one");
    install_member(&folder, "pg2", cluster.port, "true one");
    install_member(&folder, "pg3", cluster.port, "true another");
    // It stands in for ssh: it notes the remote command, which is its last argument, and runs it here.
    let script = "for command; do :; done\necho \"$command\" >> \"$0.calls\"\nexec /bin/sh -c \"$command\"\n";
    let ssh = format!("/bin/sh {}", crate::support::program::file(&folder, "ssh", script));
    let remote = format!("{} capture -c {}/{{member}}.yml", env!("CARGO_BIN_EXE_patrolint"), folder.display());
    let source = ["-c", &own, "--no-sql", "--ssh", "--ssh-command", &ssh, "--remote-command", &remote];
    let live = listed(&[&["check"], &source[..]].concat(), "/findings", "code");
    let saved = capture(&folder, &source);
    assert!(live.contains("PTL471"), "{live:?}");
    assert_eq!(listed(&["check", &saved], "/findings", "code"), live);

    let mark =
        |probe: &String| probe.split_once("\"mark\":").map(|(_, rest)| rest[..2].to_owned()).expect("it has one");
    let marks = Vec::from_iter(captured_texts(&saved, "/host/").iter().map(mark));
    assert_eq!(marks, ["1,", "1,", "2,"], "nothing that is derived from the values is kept");
    let calls = std::fs::read_to_string(folder.join("ssh.calls")).expect("ssh was run");
    let key = calls.trim_end().rsplit_once("--mark-key ").expect("the key is passed").1;
    assert!(captured_texts(&saved, "").iter().all(|text| !text.contains(key)));
}

/// A process that looks like `program` with these arguments, and has logged a line to a file. It ends with its standard input.
fn stand_in(program: &str, arguments: &[&str], log: &Path, line: &str) -> std::process::Child {
    use std::os::unix::process::CommandExt as _;

    let mut output = std::fs::File::create(log).expect("the folder is writable");
    writeln!(output, "{line}").expect("the folder is writable");
    let mut command = Command::new("/bin/sh");
    command.arg0(program).args(["-c", "read line"]).args(arguments).env_clear().stdin(Stdio::piped());
    command.stderr(output.try_clone().expect("it is a file")).stdout(output).spawn().expect("there is a shell")
}

#[test]
fn a_capture_has_the_logs_of_its_own_etcd_only() {
    use crate::support::program::file;

    let (cluster, folder) = (Cluster::start(), folder("capture-on-shared-host"));
    let line = r#"{"level":"info","ts":"2099-01-01T00:00:00.000Z","caller":"etcdserver/server.go:1","msg":"set initial cluster version"}"#;
    let own = file(&folder, "own.yml", format!("listen-client-urls: http://0.0.0.0:{}\n", cluster.port));
    let of_file = file(&folder, "other.yml", "listen-client-urls: http://127.0.0.1:1\n");
    let same_port = format!("--listen-client-urls=http://127.0.0.2:{}", cluster.port);
    let servers: [(&str, &[&str]); 4] = [
        ("etcd", &["--config-file", &own]),
        ("etcd-of-file", &["--config-file", &of_file]),
        ("etcd-same-port", &[&same_port]),
        ("etcd-with-defaults", &[]),
    ];
    let processes = servers.map(|(log, arguments)| stand_in("etcd", arguments, &folder.join(log), line));
    let saved = capture(&folder, &["--dcs", &cluster.url(), "--scope", "demo", "--since", "1h"]);
    for mut process in processes {
        process.wait().expect("it ends when its input is closed");
    }
    let sources = parsed(&captured_texts(&saved, "sources.json")[0]);
    let read = sources["sources"].as_array().expect("a list").iter().filter(|it| it["program"] == "etcd");
    assert_eq!(Vec::from_iter(read.map(|it| it["from"].clone())), [json!(folder.join("etcd"))]);
}

#[test]
fn a_capture_has_no_logs_of_another_server_member_or_cluster() {
    use crate::support::program::file;

    let (cluster, folder) = (Cluster::start(), folder("capture-beside-others"));
    let own = install_member(&folder, "pg1", cluster.port, "true");
    let settings = format!("logging_collector = on\nlog_directory = '{}'\n", folder.display());
    file(&folder, "pg1/postgresql.conf", settings);
    let line = "2099-01-01 00:00:00.000 UTC [7] LOG:  database system is ready to accept connections\n";
    let own_log = file(&folder, "postgresql-2099-01-01_000000.log", line);
    file(&folder, "postgresql-15-shop.log", line);
    file(&folder, "patroni.log", "2099-01-01 00:00:00,000 INFO: Lock owner: shop1; I am shop2\n");
    let files_read = |arguments: &[&str]| {
        let saved = capture(&folder, &[arguments, &["--since", "1h"]].concat());
        let sources = parsed(&captured_texts(&saved, "sources.json")[0]);
        let read = sources["sources"].as_array().expect("a list").iter().filter(|it| it["file"].is_string());
        Vec::from_iter(read.filter(|it| it["program"] != "kernel").map(|it| it["from"].clone()))
    };
    assert_eq!(files_read(&["-c", &own]), [json!(own_log)]);

    let text = std::fs::read_to_string(&own).expect("it was written");
    let of_other_cluster = file(&folder, "shop.yml", text.replace("scope: demo", "scope: shop"));
    assert_eq!(files_read(&["-c", &of_other_cluster, "--scope", "demo"]), [Value::Null; 0]);
}

#[test]
fn the_gap_of_an_unread_host_has_the_reason_of_ssh_and_none_of_its_other_words() {
    let (cluster, folder) = (Cluster::start(), folder("host-key"));
    let script = folder.join("ssh.sh");
    let text = "echo 'Host key verification failed.' >&2\necho 'tulipa has closed the connection' >&2\nexit 255\n";
    std::fs::write(&script, text).expect("the folder is writable");
    let (url, stand_in) = (cluster.url(), format!("/bin/sh '{}'", script.display()));
    let saved = capture(&folder, &["--dcs", &url, "--scope", "demo", "--no-sql", "--ssh", "--ssh-command", &stand_in]);
    let reasons = String::from_iter(listed(&["status", &saved], "/coverage/gaps", "reason"));
    assert!(reasons.contains("Host key verification failed") && !reasons.contains("tulipa"), "{reasons}");
}

/// The stand-in for ssh is a script that waits for a child, and both hold a named pipe open. Its end shows that they are gone.
#[test]
#[cfg(target_os = "linux")]
fn a_signal_to_patrolint_alone_ends_its_ssh_processes() {
    use std::os::unix::process::ExitStatusExt;

    let (cluster, folder) = (Cluster::start(), folder("interrupted-ssh"));
    for (name, number) in [("HUP", 1), ("INT", 2), ("TERM", 15)] {
        let (pipe, script) = (folder.join(name), folder.join("ssh.sh"));
        assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo starts").success());
        let child = "/bin/sh -c 'echo started; exec /bin/sleep 60'";
        let text = format!("exec >'{}'\n({child} && echo survived)\nexit 255\n", pipe.display());
        std::fs::write(&script, text).expect("the folder is writable");
        // The test can have inherited ignored signals, from `nohup` or a shell's `&`.
        let mut patrolint = Command::new("/usr/bin/env")
            .args(["--default-signal", env!("CARGO_BIN_EXE_patrolint"), "status", "--dcs", &cluster.url()])
            .args(["--scope", "demo", "--no-sql", "--ssh", "--ssh-command", &format!("/bin/sh '{}'", script.display())])
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .spawn()
            .expect("the program starts");
        let mut lines =
            BufReader::new(std::fs::File::open(&pipe).expect("the pipe opens")).lines().map_while(Result::ok);
        assert_eq!(Vec::from_iter(lines.by_ref().take(3)), ["started"; 3]);
        let kill = format!("kill -{name} {}", patrolint.id());
        assert!(Command::new("/bin/sh").args(["-c", &kill]).status().expect("the shell starts").success());
        assert_eq!(patrolint.wait().expect("it ends").signal(), Some(number));
        assert_eq!(lines.next(), None, "SIG{name}");
    }
}

#[test]
fn a_capture_that_shows_a_stream_ends_an_earlier_failure_of_it() {
    let (cluster, folder) = (Cluster::start(), folder("capture-of-one-host"));
    let (url, logs) = (cluster.url(), folder.join("logs"));
    std::fs::create_dir_all(logs.join("pg1")).expect("the folder is writable");
    let line = "2020-05-19 10:00:00.000 UTC [7] ERROR:  replication slot \"pg2\" does not exist\n";
    std::fs::write(logs.join("pg1/postgresql.log"), line).expect("the folder is writable");
    std::fs::write(logs.join("notes.txt"), "Collected for the review of pg1.\n").expect("the folder is writable");
    let saved = capture(&folder, &["--dcs", &url, "--scope", "demo", "--include-logs", &logs.display().to_string()]);
    assert_eq!(listed(&["status", &saved], "/coverage/gaps", "reason"), BTreeSet::new());
}

#[test]
fn users_are_known_by_their_password_which_nothing_shows() {
    let cluster = Cluster::start();
    cluster.change(|state| state.has_users = true);
    let folder = folder("users");
    let configuration = |name: &str, password: &str| {
        let path = folder.join(name);
        let etcd3 = format!("{{host: '127.0.0.1:{}', username: root, password: {password}}}", cluster.port);
        std::fs::write(&path, format!("scope: demo\netcd3: {etcd3}\n")).expect("the folder is writable");
        path.to_str().expect("UTF-8").to_owned()
    };
    let predict = |path: &str| run(&["predict", "switchover", "--online", "-c", path]);
    let (code, stdout, stderr) = predict(&configuration("good.yml", PASSWORD));
    assert_eq!((code, stderr.as_str()), (0, ""), "{stdout}");
    assert!(!stdout.contains(PASSWORD));
    let (code, stdout, stderr) = predict(&configuration("bad.yml", "wrong-secret"));
    assert_eq!((code, stdout.as_str()), (2, ""));
    let expect = format!(
        "error: cannot read the cluster: http://127.0.0.1:{}: authentication failed, invalid user ID or password (user root)\n",
        cluster.port
    );
    assert!(stderr.starts_with(&expect), "{stderr}");
    assert!(!stderr.contains("wrong-secret"), "{stderr}");
}

#[test]
fn credentials_stay_with_the_servers_that_the_configuration_names() {
    let cluster = Cluster::start();
    // Another server than the configured one, in a list that was read without TLS: it is one of the members.
    let listed = cluster.change(|state| {
        state.has_users = true;
        let member = &state.keys.iter().find(|(path, _)| path.contains("/members/")).expect("it has members").1;
        let port = member.split("http://127.0.0.1:").nth(1).and_then(|rest| rest.split('/').next()?.parse().ok());
        state.listed = port;
        port.expect("its URL has a port")
    });
    let configuration = folder("credentials").join("patroni.yml");
    let text = format!(
        "scope: demo\netcd3: {{host: '127.0.0.1:{}', username: root, password: {PASSWORD}}}\n\
         restapi: {{authentication: {{username: a, password: {PASSWORD}}}}}\n",
        cluster.port
    );
    std::fs::write(&configuration, text).expect("the folder is writable");
    let (code, stdout, _) = run(&["predict", "switchover", "--online", "-c", &configuration.display().to_string()]);
    assert_eq!(code, 0, "{stdout}");
    let (requests, trusted) = cluster.change(|state| (state.requests.clone(), state.trusted.clone()));
    assert!(requests.contains("GET /patroni"), "{requests:?}");
    assert_eq!(trusted, BTreeSet::from([cluster.port]), "the server in the list has port {listed}");
}

#[test]
fn a_cluster_that_is_not_there_is_told_with_those_that_are() {
    let cluster = Cluster::start();
    let (code, _, stderr) = run(&["quorum", "--dcs", &cluster.url(), "--scope", "demmo"]);
    assert_eq!(code, 2);
    assert_eq!(stderr, "error: the DCS contains no cluster demmo below /service\nhelp: it contains demo\n");
    let (code, _, stderr) = run(&["quorum", "--dcs", &format!("{}/elsewhere", cluster.url()), "--all-scopes"]);
    assert_eq!(code, 2);
    assert!(stderr.starts_with("error: the DCS contains no cluster below /elsewhere\n"), "{stderr}");
    let (code, _, stderr) = run(&["quorum", "--dcs", &cluster.url()]);
    assert_eq!(code, 2);
    assert!(stderr.starts_with("error: no cluster is selected\n"), "{stderr}");
}

#[test]
fn a_member_that_does_not_answer_leaves_a_verdict_from_the_rest() {
    let cluster = Cluster::start();
    cluster.change(|state| {
        let member = state.keys.iter_mut().find(|(path, _)| path.ends_with("/members/pg3")).expect("it has three");
        member.1 = member.1.replace("patroni?pg3", "patroni?nobody");
    });
    let (code, stdout, stderr) = run(&["predict", "switchover", "--dcs", &cluster.url(), "--scope", "demo"]);
    // pg2 alone has no vote besides its own; but pg3 may answer the others.
    assert!(code == 3 && stdout.starts_with("UNDETERMINED"), "{stdout}");
    let words = stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("can reach the REST API of pg3 (the attempt from here failed"), "{stdout}");
    assert!(words.contains("unreachable → the leader refuses (HTTP 503)"), "{stdout}");
    assert!(stderr.starts_with("warning: pg3, GET /patroni of http://127.0.0.1:"), "{stderr}");
}

#[test]
fn what_changes_while_it_is_read_is_read_again() {
    let predict = |cluster: &Cluster| {
        run(&["predict", "switchover", "--candidate", "pg2", "--dcs", &cluster.url(), "--scope", "demo"])
    };
    let cluster = Cluster::start();
    // The keys change before they are read a second time.
    cluster.change(|state| state.flips_after = Some(1));
    let (code, stdout, stderr) = predict(&cluster);
    assert_eq!((code, stderr.as_str()), (0, ""), "{stdout}");
    assert!(stdout.starts_with("ACCEPTED"), "{stdout}");
    let cluster = Cluster::start();
    cluster.change(|state| state.is_restless = true);
    let doubt = "/service/demo/leader changed while it was read";
    let (_, stdout, stderr) = predict(&cluster);
    let words: Vec<&str> = stdout.split_whitespace().collect();
    assert!(words.join(" ").contains(doubt), "{stdout}");
    assert!(stderr.contains(doubt), "{stderr}");
    let (_, stdout, _) = run(&["check", "--dcs", &cluster.url(), "--scope", "demo"]);
    assert!(stdout.contains("[PTL509]"), "{stdout}");
}

#[test]
fn a_change_of_the_verdict_is_printed_while_watching() {
    let cluster = Cluster::start();
    // Every look reads the keys twice.
    cluster.change(|state| state.flips_after = Some(4));
    let url = cluster.url();
    let arguments = ["predict", "switchover", "--candidate", "pg2", "--dcs", &url, "--scope", "demo", "--watch=0.1"];
    let mut child = command(&arguments).stdout(Stdio::piped()).spawn().expect("the program starts");
    let lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
    let mut verdicts = Vec::new();
    for line in lines.map_while(Result::ok) {
        let word = line.split(' ').next().unwrap_or_default().to_owned();
        if word == "REFUSED" || word == "ACCEPTED" || line.starts_with("== ") {
            verdicts.push(word);
        }
        if verdicts.len() == 3 {
            break;
        }
    }
    child.kill().expect("it runs");
    child.wait().expect("it ends");
    assert_eq!(verdicts, ["REFUSED", "==", "ACCEPTED"]);
}

#[test]
fn a_verdict_is_waited_for() {
    let cluster = Cluster::start();
    cluster.change(|state| state.flips_after = Some(2));
    let url = cluster.url();
    let predict = ["predict", "switchover", "--candidate", "pg2", "--dcs", &url, "--scope", "demo"];
    let wait =
        |verdict: &str, seconds: &str| run(&[&predict[..], &["--wait-for", verdict, "--timeout", seconds]].concat());
    let (code, stdout, stderr) = wait("accepted", "60");
    assert_eq!(code, 0);
    assert_eq!(stderr.matches("the wait may never end\nhelp: ").count(), 1, "{stderr}");
    assert!(stdout.starts_with("ACCEPTED"), "{stdout}");
    let (code, stdout, _) = wait("refused", "0.1");
    assert_eq!(code, 1);
    assert!(stdout.starts_with("ACCEPTED"), "{stdout}");
}

#[test]
fn monitoring_systems_are_told_in_their_own_form() {
    let cluster = Cluster::start();
    let url = cluster.url();
    let (code, stdout, _) = run(&["quorum", "--dcs", &url, "--scope", "demo", "--format", "nagios"]);
    let expect = "PATROLINT OK demo - the cluster tolerates the failure of any 1 member ";
    assert!(code == 0 && stdout.starts_with(expect), "{stdout}");
    let switchover = ["predict", "switchover", "--candidate", "pg2", "--dcs", &url, "--scope", "demo", "--format"];
    let (code, stdout, _) = run(&[&switchover[..], &["nagios"]].concat());
    assert!(
        code == 2 && stdout.starts_with("PATROLINT CRITICAL demo - Patroni would refuse a switchover from pg1 to pg2"),
        "{stdout}"
    );
    let (code, stdout, _) = run(&[&switchover[..], &["prometheus"]].concat());
    let line = "patrolint_accepted{scope=\"demo\",action=\"switchover\",candidate=\"pg2\",command=\"predict\"} 0\n";
    assert!(code == 1 && stdout.contains(line), "{stdout}");
    let (code, stdout, stderr) =
        run(&["check", "--dcs", "etcd3://127.0.0.1:1", "--scope", "demo", "--format", "nagios"]);
    assert_eq!(code, 3, "{stdout}{stderr}");
    assert!(stdout.starts_with("PATROLINT UNKNOWN - cannot read the cluster: http://127.0.0.1:1: "), "{stdout}");
}

#[test]
fn a_change_of_a_live_cluster_is_told_as_of_its_capture() {
    let cluster = Cluster::start();
    let folder = folder("diff");
    let write = |name: &str, text: &str| {
        std::fs::write(folder.join(name), text).expect("the folder is writable");
        folder.join(name).display().to_string()
    };
    let node = |more: &str| {
        let (port, password) = (cluster.port, format!("{{username: a, password: {PASSWORD}}}"));
        format!(
            "scope: demo\nname: pg1\netcd3: {{host: '127.0.0.1:{port}'}}\nrestapi: {{authentication: {password}}}\n\
             postgresql: {{data_dir: /data, authentication: {{superuser: {password}, replication: {password}}}}}\n{more}"
        )
    };
    let (file, changed) = (write("patroni.yml", &node("")), write("new.yml", &node("tags: {nosync: true}\n")));
    let environment =
        write("new.env", &format!("PATRONI_LOG_LEVEL=DEBUG\nPATRONI_REPLICATION_PASSWORD={PASSWORD}-2\n"));
    let (none, edit) = (write("none.env", ""), write("edit.yml", "ttl: 30\n"));
    let url = cluster.url();
    let capture = format!("{CAPTURE}/dcs/etcdctl-get.json");
    let rest = format!("{CAPTURE}/rest");
    // The same keys and answers, offline.
    let offline = folder.join("offline");
    std::fs::create_dir_all(&offline).expect("the folder is writable");
    std::fs::copy(top().join(&capture), offline.join("dump.json")).expect("it can be copied");
    for name in ["pg1", "pg2", "pg3"] {
        let target = offline.join("rest").join(name);
        std::fs::create_dir_all(&target).expect("the folder is writable");
        let answer = top().join(&rest).join(name).join("patroni.json");
        std::fs::copy(answer, target.join("patroni.json")).expect("it can be copied");
    }
    let offline = offline.display().to_string();
    let live = ["diff", "--online", "-c", &file, "--format", "json"];
    let still = ["diff", &offline, "-c", &file, "--format", "json"];
    let changes = [
        &["--set", "synchronous_mode=on"][..],
        &["--pg", "max_connections=100"],
        &["--apply", &edit],
        &["--replace", &edit],
        &[&edit],
        &[&changed],
        &["-c", &changed],
        &["--env-file", &none, "--env-file", &environment],
    ];
    for change in changes {
        let (online, offline) =
            (run(&[&live[..], &["--no-sql"], change].concat()), run(&[&still[..], change].concat()));
        assert!(!format!("{online:?}{offline:?}").contains(PASSWORD));
        assert_eq!((online.0, online.2.as_str()), (offline.0, ""), "{}", online.1);
        let (online, offline) = (parsed(&online.1), parsed(&offline.1));
        assert!(online["before"].as_str().is_some_and(|name| name.starts_with("the live cluster, ")), "{online}");
        for field in ["after", "leader", "nodes", "changes", "replication"] {
            assert_eq!(online[field], offline[field], "{field}");
        }
        // The commands differ in how they reach the cluster.
        let steps = |report: &Value| {
            Vec::from_iter(report["steps"].as_array().into_iter().flatten().map(|it| it["what"].clone()))
        };
        assert_eq!(steps(&online), steps(&offline));
        assert_ne!(online["changes"], json!([]));
    }
    // The DCS by itself will do, and no node's configuration is needed.
    let (code, stdout, stderr) = run(&["diff", "-v", "--dcs", &url, "--scope", "demo", "-s", "ttl=25"]);
    assert_eq!((code, stderr.as_str()), (0, ""), "{stdout}");
    assert!(
        stdout.starts_with("1 CHANGE  ")
            && stdout.contains("Takes effect in the next HA loop")
            && stdout.contains("the live cluster → edit-config -s ttl=25"),
        "{stdout}"
    );
    let requests = cluster.change(|state| state.requests.clone());
    assert!(requests.is_subset(&READS.map(str::to_owned).into()), "{requests:?}");
}

#[test]
fn what_makes_no_change_of_a_live_cluster_is_refused() {
    let cluster = Cluster::start();
    let folder = folder("diff-mistakes");
    let control = folder.join("patronictl.yaml");
    let text = format!("scope: demo\netcd3: {{host: '127.0.0.1:{}'}}\n", cluster.port);
    std::fs::write(&control, &text).expect("the folder is writable");
    let node = folder.join("patroni.yml");
    std::fs::write(&node, format!("{text}name: pg1\npostgresql: {{data_dir: /data}}\n"))
        .expect("the folder is writable");
    let (control, node, url) = (control.display().to_string(), node.display().to_string(), cluster.url());
    let refused = |arguments: &[&str], expected: &str| {
        let (code, stdout, stderr) = run(&[&["diff"], arguments].concat());
        assert_eq!((code, stdout.as_str()), (2, ""), "{arguments:?}");
        assert!(stderr.starts_with(expected), "{arguments:?}: {stderr}");
    };
    refused(&["--dcs", &url, "--scope", "demo"], "error: no change is given\n");
    let found = command(&["diff", "--online", "-s", "ttl=25"]).env("PATRONICTL_CONFIG_FILE", &control).output();
    let found = found.expect("the program starts");
    assert!(found.status.success() && found.stderr.ends_with(b"(from PATRONICTL_CONFIG_FILE)\n"), "{found:?}");
    // patronictl's configuration leads to the cluster, and is no node's.
    let unknown = "error: cannot tell which node's configuration changes\nhelp: name the node's configuration before";
    refused(&["--online", "-c", &control, "-c", &node], unknown);
    refused(&["--online", "-c", &control, "--env-file", &node, "--env-file", &node], unknown);
    let (code, stdout, _) = run(&["diff", "--online", "-c", &control, "-s", "ttl=25"]);
    assert!(code == 0 && stdout.starts_with("1 CHANGE"), "{stdout}");
}

#[test]
fn a_member_whose_configuration_is_no_yaml_still_gives_its_logs() {
    use crate::support::program::{file, finish, folder, program};

    let dcs = TcpListener::bind("127.0.0.1:0").expect("a free port");
    dcs.set_nonblocking(true).expect("it is a socket");
    let (root, address) = (folder("online-broken-configuration"), dcs.local_addr().expect("it is bound"));
    let now = jiff::Timestamp::now().strftime("%Y-%m-%d %H:%M:%S").to_string();
    file(&root, "patroni.log", format!("{now},000 INFO: Lock owner: pg1; I am pg2\n"));
    file(&root, "PG_VERSION", "15\n");
    let folder = root.display();
    let configuration = format!(
        "scope: demo\nname: pg2\nlog:\n  dir: {folder}\netcd3:\n  hosts: {address}\npostgresql:\n  use_unix_socket: true\n   data_dir: {folder}\n  \
         authentication:\n    superuser:\n      password: {PASSWORD}: x\ntags:\n\tnofailover: true\n"
    );
    let path = file(&root, "patroni.yml", configuration);
    let capture = root.join("capture.tar.zst");
    let run = finish(
        program(&["diagnose", "--online", "--timeline", "-c", &path, "--save-capture"]).arg(&capture).env("TZ", "UTC"),
    );
    assert!(run.stdout.contains("Lock owner: pg1") && run.stdout.contains("PTL001"), "{}{}", run.stdout, run.stderr);
    let (archive, mut saved) = (std::fs::File::open(capture).expect("it was saved"), String::new());
    ruzstd::decoding::StreamingDecoder::new(archive)
        .expect("it is packed")
        .read_to_string(&mut saved)
        .expect("it is text");
    assert!(saved.contains("nofailover") && !saved.contains(PASSWORD) && !run.stdout.contains(PASSWORD));
    assert!(dcs.accept().is_err(), "the broken line can be the one that asks for TLS");
}
