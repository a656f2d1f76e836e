//! Collects the logs of a period from the members' pods: the output of Patroni's container, and PostgreSQL's own files.

use futures_util::future::join3;
use futures_util::{StreamExt as _, stream};

use patrolint_formats::capture_additions::LogSource;

use crate::capture::Picture;
use crate::capture::log_excerpt::{Excerpt, Period, Selection};
use crate::capture::logs::MemberLogs;
use crate::client::OnlineError;
use crate::client::clock::Stopwatch;
use crate::client::pods::Pods;

const MAX_BYTES: usize = 5 << 20;
const MAX_FILES: usize = 8;
const PODS_AT_ONCE: usize = 4;
const LIMIT_MS: u64 = 15_000;

/// Lists the files that PostgreSQL's collector has written in the last `$1` minutes, the newest first. It needs no running server.
/// The exit code is 3 if there is no collector, so that PostgreSQL writes to the container's output.
const LIST_FILES: &str = r#"data=${PGDATA:-$PATRONI_POSTGRESQL_DATA_DIR}
[ -n "$data" ] && cd "$data" || exit 1
[ -e current_logfiles ] || exit 3
read -r _ file <current_logfiles && cd "${file%/*}" &&
find "$PWD/" -maxdepth 1 -type f -size +0 -mmin "-$1" ! -name '*.gz' -exec ls -t {} +"#;
const NO_COLLECTOR: i32 = 3;

impl Picture {
    /// The logs of each member, masked.
    pub async fn pod_logs(&self, pods: &dyn Pods, period: &Period) -> Vec<MemberLogs> {
        let of_member =
            stream::iter(self.remote_members()).map(async |it| self.masked(collect(pods, &it.name, period).await));
        of_member.buffered(PODS_AT_ONCE).collect().await
    }
}

async fn collect(pods: &dyn Pods, pod: &str, period: &Period) -> MemberLogs {
    let mut logs = MemberLogs::new(Some(pod.to_owned()), period);
    let output = |is_previous| pods.log(pod, period.seconds(), is_previous);
    let (current, previous, paths) = join3(output(false), output(true), list_files(pods, pod, period)).await;
    let has_previous = current.is_ok() && previous.as_deref() != Ok("");
    if current.as_deref() == Ok("") {
        logs.sources.missing.push("its container printed nothing in the period; Patroni may log to a file".to_owned());
    }
    logs.add("Patroni", "the container's output", current, period);
    if has_previous {
        logs.add("Patroni", "the previous container's output", previous, period);
    }
    let paths = paths.unwrap_or_else(|error| {
        logs.add("PostgreSQL", "its log directory", Err(error), period);
        String::new()
    });
    for path in paths.lines().take(MAX_FILES) {
        logs.add("PostgreSQL", path, tail(pods, pod, path).await, period);
    }
    if MAX_FILES < paths.lines().count() {
        logs.sources.missing.push("older logs of PostgreSQL are left out for lack of room".to_owned());
    }
    logs
}

async fn list_files(pods: &dyn Pods, pod: &str, period: &Period) -> Result<String, OnlineError> {
    let minutes = (period.seconds() / 60 + 1).to_string();
    let output = pods.exec(pod, &["sh", "-c", LIST_FILES, "sh", &minutes], "").await?;
    match output.code {
        Some(0 | NO_COLLECTOR) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => Err(OnlineError::Gateway("it was not found from PGDATA".to_owned())),
    }
}

async fn tail(pods: &dyn Pods, pod: &str, path: &str) -> Result<String, OnlineError> {
    let output = pods.exec(pod, &["tail", "-c", &MAX_BYTES.to_string(), "--", path], "").await?;
    let text = (output.code == Some(0)).then(|| String::from_utf8_lossy(&output.stdout).into_owned());
    text.ok_or_else(|| OnlineError::Gateway("it cannot be read".to_owned()))
}

impl MemberLogs {
    fn add(&mut self, program: &str, from: &str, text: Result<String, OnlineError>, period: &Period) {
        let mut source = LogSource { program: program.to_owned(), from: from.to_owned(), ..LogSource::default() };
        match text {
            Ok(text) => {
                let is_structured = from.ends_with(".csv") || from.ends_with(".json");
                let selection = Selection {
                    marks: &[],
                    is_structured,
                    max_bytes: MAX_BYTES,
                    limit_ms: LIMIT_MS,
                    watch: Stopwatch::start(),
                };
                // A container's clock is usually in UTC, whatever the zone of this host. The kubelet has selected its lines already.
                let period = &if program == "Patroni" { Period::last(u32::MAX) } else { period.in_utc() };
                let is_tail = MAX_BYTES <= text.len();
                let lines = text.split_once('\n').filter(|_| is_tail).map_or(text.as_str(), |(_, rest)| rest);
                let excerpt = Excerpt::of_stream(lines.as_bytes(), period, selection);
                let is_cut = excerpt.is_cut || excerpt.error.is_some() || is_tail && !period.begins_in(lines);
                source.problem = is_cut.then(|| "some lines are left out for lack of room".to_owned());
                source.lines = Some(excerpt.text.lines().count());
                let earlier =
                    self.sources.sources.iter().filter(|it| it.program == program && it.file.is_some()).count();
                let rotation = if earlier == 0 { String::new() } else { format!(".{earlier}") };
                source.file = (!excerpt.text.is_empty()).then(|| format!("{}.log{rotation}", program.to_lowercase()));
                self.files.extend(source.file.clone().map(|name| (name, excerpt.text)));
            }
            Err(error) => source.problem = Some(error.to_string()),
        }
        self.sources
            .missing
            .extend(source.problem.iter().map(|it| format!("the log of {program} is incomplete, because {it}")));
        self.sources.sources.push(source);
    }
}
