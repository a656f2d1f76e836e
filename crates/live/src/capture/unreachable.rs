//! The start of a capture when neither the DCS nor a member shows the cluster.

use jiff::Timestamp;
use serde_json::json;

use patrolint_formats::input::RawFile;
use patrolint_formats::stored::CAPTURE_VERSION;

use crate::capture::files::{MANIFEST, pretty};
use crate::capture::waiting::Waits;
use crate::capture::{Picture, Target, file_name, probes};
use crate::client::clock;

impl Picture {
    /// A picture without the cluster, but with the clients' logins and the proxies, which this host can ask without the DCS.
    pub async fn of_client_path(target: &Target, reason: String, waits: &Waits) -> Self {
        let mut picture = Self::without_cluster(target, reason);
        let folder = file_name(target.scope.as_deref().unwrap_or_default());
        for (name, probe) in probes::of_client_path(target, None, waits).await {
            let (name, bytes) = (format!("{folder}/tools/{name}.jsonl"), probe.to_lines().into_bytes());
            picture.files.push(RawFile { name, bytes, ..RawFile::default() });
        }
        picture
    }

    /// A picture that only says why it is empty, to which logs can be added.
    pub fn without_cluster(target: &Target, reason: String) -> Self {
        let (scope, now) = (target.scope.as_deref().unwrap_or_default(), clock::now() as i64);
        let manifest = json!({
            "patrolint_capture": CAPTURE_VERSION,
            "patrolint_version": env!("CARGO_PKG_VERSION"),
            "scope": scope,
            "namespace": target.namespace,
            "capture_started": Timestamp::from_second(now).unwrap_or_default().to_string(),
            "nodes": {},
            "read": [{ "what": "keys", "error": reason }],
        });
        let file = |path: &str, text: String| RawFile {
            name: format!("{}/{path}", file_name(scope)),
            bytes: text.into_bytes(),
            ..RawFile::default()
        };
        let files = vec![file(MANIFEST, pretty(&manifest)), file("dcs/UNREACHABLE.txt", format!("{reason}\n"))];
        Self { files, failures: vec![reason], taken_at: now.unsigned_abs(), ..Self::default() }
    }
}
