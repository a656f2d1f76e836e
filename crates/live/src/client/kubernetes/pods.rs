//! The subresources `proxy`, `exec` and `log` of a pod.

use futures_util::{SinkExt as _, StreamExt as _};
use http_body_util::{BodyExt as _, Limited};
use kube::api::{AttachParams, GetParams, LogParams};
use kube::client::Body;
use kube::core::Request;
use serde_json::Value;
use tokio::time::timeout;

use crate::client::address::{Address, Voucher};
use crate::client::clock::Stopwatch;
use crate::client::http::Answer;
use crate::client::kubernetes::{Kubernetes, words};
use crate::client::pods::{Output, Pods};
use crate::client::{OnlineError, Pending};

/// The most that a command may print, and the largest answer of a member.
const MAX_OUTPUT_BYTES: usize = 8 << 20;

/// The first byte of each message of `exec` is its channel. Source: k8s.io/apimachinery, pkg/util/remotecommand/constants.go.
const STDIN: u8 = 0;
const STDOUT: u8 = 1;
const STATUS: u8 = 3;

/// The exit codes of curl that are due to the server.
const CURL_REFUSED: i32 = 7;
const CURL_TIMED_OUT: i32 = 28;

impl Pods for Kubernetes {
    fn get<'a>(&'a self, pod: &'a str, api: &'a Address, path: &'a str) -> Pending<'a, Result<Answer, OnlineError>> {
        Box::pin(async move {
            self.in_time(self.connect()).await?;
            let watch = Stopwatch::start();
            let proxied = timeout(self.limits.rest_api, self.proxy(pod, api, path)).await;
            let (status, body) = match proxied.unwrap_or_else(|_| Err(gateway("pods/proxy gave no answer in time"))) {
                // A network policy often keeps the API server away from the pods, but exec goes through the kubelet.
                Err(OnlineError::Gateway(first)) => self.curl(pod, api, path).await.map_err(|error| match error {
                    OnlineError::Gateway(second) => gateway(format!("{first}, and {second}")),
                    error => error,
                })?,
                answer => answer?,
            };
            let (headers, voucher) = (Default::default(), Voucher::default());
            Ok(Answer { status, headers, body, latency_ms: watch.milliseconds(), voucher })
        })
    }

    fn exec<'a>(
        &'a self,
        pod: &'a str,
        command: &'a [&'a str],
        input: &'a str,
    ) -> Pending<'a, Result<Output, OnlineError>> {
        Box::pin(self.in_time(async move {
            let container = self.settings.container.clone();
            let options = AttachParams { container, stdin: !input.is_empty(), ..AttachParams::default() };
            let request = self.pods().exec(pod, command.iter().copied(), &options).map_err(gateway)?;
            let connection = self.connect().await?.client.connect(request).await;
            let mut stream = connection.map_err(|error| self.refusal("exec", &error))?.into_stream();
            let broken = || gateway("the connection to pods/exec broke off");
            if !input.is_empty() {
                stream.send([&[STDIN], input.as_bytes()].concat().into()).await.map_err(|_| broken())?;
            }
            let mut stdout = Vec::new();
            while stdout.len() <= MAX_OUTPUT_BYTES {
                let message = stream.next().await.and_then(Result::ok).ok_or_else(broken)?;
                match message.is_binary().then(|| message.into_data()).as_deref() {
                    Some([STDOUT, bytes @ ..]) => stdout.extend(bytes),
                    Some([STATUS, status @ ..]) if !status.is_empty() => {
                        return Ok(Output { stdout, code: exit_code(status) });
                    }
                    _ => {}
                }
            }
            Err(gateway(format!("the command printed more than {} MiB", MAX_OUTPUT_BYTES >> 20)))
        }))
    }

    fn log<'a>(&'a self, pod: &'a str, seconds: i64, is_previous: bool) -> Pending<'a, Result<String, OnlineError>> {
        Box::pin(self.in_time(async move {
            let options = LogParams {
                container: self.settings.container.clone(),
                previous: is_previous,
                since_seconds: Some(seconds.max(1)),
                ..LogParams::default()
            };
            let request = self.pods().logs(pod, &options).map_err(gateway)?;
            let answer = self.connect().await?.client.send(request.map(Body::from)).await;
            let answer = answer.map_err(|error| self.refusal("log", &error))?;
            match answer.status().as_u16() {
                200 => {
                    Ok(String::from_utf8_lossy(&read(answer.into_body(), self.limits.dcs_bytes).await?).into_owned())
                }
                // The container has never been restarted.
                400 if is_previous => Ok(String::new()),
                status => Err(self.refusal_by_status("log", status)),
            }
        }))
    }
}

impl Kubernetes {
    fn pods(&self) -> Request {
        Request::new(format!("/api/v1/namespaces/{}/pods", self.settings.namespace))
    }

    async fn in_time<T>(&self, work: impl Future<Output = Result<T, OnlineError>>) -> Result<T, OnlineError> {
        let late =
            |_| gateway(format!("the pod gave no answer within {} s (--dcs-timeout)", self.limits.dcs.as_secs_f64()));
        timeout(self.limits.dcs, work).await.map_err(late)?
    }

    async fn proxy(&self, pod: &str, api: &Address, path: &str) -> Result<(u16, Vec<u8>), OnlineError> {
        let (_, port) = api.host_and_port().ok_or_else(|| api.fails("it is not a URL"))?;
        let name = format!("{}:{pod}:{port}/proxy{path}", scheme(api));
        let request = self.pods().get(&name, &GetParams::default()).map_err(gateway)?;
        let answer = self.connect().await?.client.send(request.map(Body::from)).await;
        let answer = answer.map_err(|error| self.refusal("proxy", &error))?;
        let (status, body) = (answer.status().as_u16(), read(answer.into_body(), MAX_OUTPUT_BYTES).await?);
        // Patroni answers with 503, too. The API server's own answer is a Status object.
        let own = serde_json::from_slice::<Value>(&body).ok().filter(|it| it["kind"] == "Status");
        match own.as_ref().map(|it| it["message"].as_str().unwrap_or_default()) {
            None => Ok((status, body)),
            Some(message) if message.ends_with("connection refused") => Err(api.fails("connection refused")),
            Some(_) => Err(self.refusal_by_status("proxy", status)),
        }
    }

    /// The request stays in the pod and has no credentials, so the certificate is not verified.
    async fn curl(&self, pod: &str, api: &Address, path: &str) -> Result<(u16, Vec<u8>), OnlineError> {
        let (host, port) = api.host_and_port().unwrap_or_default();
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        let (url, seconds) =
            (format!("{}://{host}:{port}{path}", scheme(api)), self.limits.rest_api.as_secs_f64().to_string());
        let command = ["curl", "-qsgk", "--noproxy", "*", "-m", &seconds, "-w", "%{http_code}", &url];
        let Output { stdout: mut body, code } = self.exec(pod, &command, "").await?;
        let status = String::from_utf8_lossy(&body.split_off(body.len().saturating_sub(3))).parse();
        match (code, status) {
            (Some(0), Ok(status)) => Ok((status, body)),
            (Some(CURL_REFUSED), _) => Err(api.fails("connection refused")),
            (Some(CURL_TIMED_OUT), _) => Err(OnlineError::no_answer(api, self.limits.rest_api)),
            _ => Err(gateway("curl failed in the pod")),
        }
    }

    fn refusal(&self, subresource: &str, error: &kube::Error) -> OnlineError {
        match error {
            kube::Error::Api(status) => self.refusal_by_status(subresource, status.code),
            error => gateway(format!("pods/{subresource} failed ({})", words(error))),
        }
    }

    fn refusal_by_status(&self, subresource: &str, status: u16) -> OnlineError {
        // A WebSocket begins with GET, and newer releases ask for create as well.
        let verbs = if subresource == "exec" { "get and create" } else { "get" };
        gateway(match status {
            403 => format!(
                "you need the permission to {verbs} pods/{subresource} in the namespace {}",
                self.settings.namespace
            ),
            status => format!("pods/{subresource} answered with HTTP status {status}"),
        })
    }
}

fn gateway(reason: impl ToString) -> OnlineError {
    OnlineError::Gateway(reason.to_string())
}

fn scheme(api: &Address) -> &'static str {
    if api.is_https() { "https" } else { "http" }
}

async fn read(body: Body, max_bytes: usize) -> Result<Vec<u8>, OnlineError> {
    let failed = |_| gateway(format!("the answer broke off, or is larger than {} MiB", max_bytes >> 20));
    Ok(Limited::new(body, max_bytes).collect().await.map_err(failed)?.to_bytes().into())
}

fn exit_code(status: &[u8]) -> Option<i32> {
    let status: Value = serde_json::from_slice(status).ok()?;
    if status["status"] == "Success" {
        return Some(0);
    }
    status["details"]["causes"].as_array()?.iter().find(|it| it["reason"] == "ExitCode")?["message"]
        .as_str()?
        .parse()
        .ok()
}
