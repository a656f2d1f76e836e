//! The earlier values of a cluster's keys in a capture.

use serde_json::{Value, json};

use patrolint_formats::capture_additions::{HistoricValue, KeyHistory};
use patrolint_formats::input::RawFile;
use patrolint_formats::key_layout::ClusterName;
use patrolint_formats::stored::CAPTURE_VERSION;
use patrolint_model::disclosure::Origin;

use crate::capture::files::{MANIFEST, pretty, redacted};
use crate::capture::{Picture, Target};
use crate::client::etcd_history;
use crate::client::etcd_history::KeyVersion;
use crate::client::settings::Dcs;

/// The file in the folder of a cluster.
pub(super) const KEY_HISTORY: &str = "dcs/key-history.json";

/// The most Citus groups whose history is read.
const MAX_CLUSTERS: usize = 16;

impl Picture {
    /// Adds the earlier values that etcd's API v3 still has; other stores keep none. Returns why some could not be read.
    pub async fn add_key_history(&mut self, target: &Target) -> Option<String> {
        let Dcs::Etcd3(settings) = &target.dcs else { return None };
        for folder in self.cluster_folders().into_iter().take(MAX_CLUSTERS) {
            let (manifest, keys) = (self.json(&folder, MANIFEST), self.json(&folder, "dcs/keys.json"));
            let (Some(scope), Some(revision)) = (manifest["scope"].as_str(), keys["revision"].as_u64()) else {
                continue;
            };
            let group = manifest["group"].as_u64().and_then(|group| u32::try_from(group).ok());
            let namespace = manifest["namespace"].as_str().unwrap_or(&target.namespace);
            let prefix = ClusterName::new(namespace, scope, group).base();
            let past =
                etcd_history::read(settings, target.limits.sharing_deadline(), &format!("{prefix}/"), revision).await;
            let history = KeyHistory {
                patrolint_key_history: CAPTURE_VERSION,
                scope: scope.to_owned(),
                group,
                compacted: past.is_compacted,
                error: past.error.map(|error| error.to_string()),
                versions: past.keys.iter().map(|(name, all)| (name.to_owned(), hidden(name, all))).collect(),
            };
            let bytes = pretty(&json!(history)).into_bytes();
            self.files.push(RawFile { name: format!("{folder}/{KEY_HISTORY}"), bytes, ..RawFile::default() });
            if let Some(error) = history.error {
                return Some(format!("the history of the keys is incomplete: {error}"));
            }
        }
        None
    }

    /// The folders of the clusters.
    pub(super) fn cluster_folders(&self) -> Vec<String> {
        let manifests = self.files.iter().filter_map(|file| file.name.split_once('/').filter(|it| it.1 == MANIFEST));
        manifests.map(|(folder, _)| folder.to_owned()).collect()
    }

    /// The folder of a scope; of a Citus cluster, that of the group with this member.
    pub fn folder_of(&self, scope: Option<&str>, member: Option<&str>) -> Option<String> {
        self.cluster_folders().into_iter().rev().max_by_key(|folder| {
            let manifest = self.json(folder, MANIFEST);
            (manifest["scope"].as_str() == scope, member.is_some_and(|member| manifest["nodes"].get(member).is_some()))
        })
    }

    /// A JSON file in the folder of a cluster; null if it is not there.
    pub(super) fn json(&self, folder: &str, path: &str) -> Value {
        let file = self.files.iter().find(|file| file.name.split_once('/') == Some((folder, path)));
        file.and_then(|file| serde_json::from_slice(&file.bytes).ok()).unwrap_or_default()
    }
}

fn hidden(name: &str, versions: &[KeyVersion]) -> Vec<HistoricValue> {
    let hidden = |version: &KeyVersion| {
        let value = version.key.as_ref().map(|key| match str::from_utf8(&key.value) {
            Ok(text) => redacted(text, Origin::of_key(name)),
            Err(_) => "***".to_owned(),
        });
        HistoricValue { revision: version.revision, value }
    };
    versions.iter().map(hidden).collect()
}
