//! The values that keys had before, which etcd keeps until its history is compacted.
//!
//! A watch would list every change, but through the gateway it never ends. So each value is read at the revision before the next one.

use std::collections::BTreeMap;

use crate::client::etcd::endpoints;
use crate::client::etcd3::{Etcd3, Gateway};
use crate::client::settings::{Etcd, Limits};
use crate::client::{OnlineError, StoredKey, first};

/// The keys whose history is read, each with the most values. `/history` contains its own past.
const KEYS: [(&str, usize); 7] = [
    ("config", 20),
    ("leader", 20),
    ("failover", 20),
    ("sync", 20),
    ("failsafe", 5),
    ("initialize", 3),
    ("history", 3),
];

/// The most requests for one key.
const MAX_REQUESTS: usize = 80;

/// No further value is read when all together have this size, in bytes.
const MAX_BYTES: usize = 2 << 20;

/// A member whose key expired is looked for up to 2 to the power of this many revisions ago.
const MEMBER_DOUBLINGS: u32 = 14;

/// The past of the keys below a prefix.
#[derive(Debug, Default)]
pub(crate) struct KeyPast {
    /// The values of each key by its name below the prefix, the newest first. Of a member that is gone it has the last one found.
    pub keys: BTreeMap<String, Vec<KeyVersion>>,
    /// Whether etcd has discarded revisions that were asked for.
    pub is_compacted: bool,
    /// Why the reading ended early.
    pub error: Option<OnlineError>,
}

/// A value of a key, or its deletion.
#[derive(Debug)]
pub(crate) struct KeyVersion {
    /// The revision that wrote or deleted it.
    pub revision: u64,
    /// The key; `None`: it was deleted, or it expired.
    pub key: Option<StoredKey>,
}

struct Walk<'a> {
    etcd: &'a Etcd3,
    gateway: Gateway<'a>,
    prefix: &'a str,
    requests_left: usize,
    bytes: usize,
    past: &'a mut KeyPast,
}

/// Reads the past of a cluster's keys from a revision backwards. What was read before an error or the time limit is kept.
pub(crate) async fn read(settings: &Etcd, limits: Limits, prefix: &str, revision: u64) -> KeyPast {
    read_keys(settings, limits, prefix, revision, &KEYS).await
}

/// The names of the members whose keys have expired, each with a value that its key had.
pub(crate) async fn former_members(
    settings: &Etcd,
    limits: Limits,
    prefix: &str,
    revision: u64,
) -> Vec<(String, Vec<u8>)> {
    let member = |(key, mut versions): (String, Vec<KeyVersion>)| {
        Some((key.strip_prefix("members/")?.to_owned(), versions.pop()?.key?.value))
    };
    read_keys(settings, limits, prefix, revision, &[]).await.keys.into_iter().filter_map(member).collect()
}

async fn read_keys(settings: &Etcd, limits: Limits, prefix: &str, revision: u64, keys: &[(&str, usize)]) -> KeyPast {
    let mut past = KeyPast::default();
    let work = async {
        let (etcd, endpoints) = (Etcd3::new(settings, limits)?, endpoints(settings, limits).await?);
        let gateway = first(&endpoints, limits.dcs / 2, async |endpoint| etcd.gateway(endpoint).await).await?;
        let mut walk = Walk { etcd: &etcd, gateway, prefix, requests_left: 0, bytes: 0, past: &mut past };
        walk.add_former_members(revision).await?;
        for &(name, most) in keys {
            walk.add_versions(name, most, revision).await?;
        }
        Ok(())
    };
    let late = |_| Err(OnlineError::Bound(format!("{} s", limits.dcs.as_secs_f64())));
    let error = tokio::time::timeout(limits.dcs, work).await.unwrap_or_else(late).err();
    KeyPast { error, ..past }
}

impl Walk<'_> {
    async fn add_versions(&mut self, name: &str, most: usize, mut revision: u64) -> Result<(), OnlineError> {
        self.requests_left = MAX_REQUESTS;
        for _ in 0..most {
            let Some((last_seen, key)) = self.last_value(name, revision).await? else { break };
            // A server that names a later revision must not lead the walk in a circle.
            let written = key.revision.unwrap_or(0).min(last_seen);
            self.bytes += key.value.len();
            let versions = self.past.keys.entry(name.to_owned()).or_default();
            if last_seen < revision {
                versions.push(KeyVersion { revision: last_seen + 1, key: None });
            }
            versions.push(KeyVersion { revision: written, key: Some(key) });
            revision = written.saturating_sub(1);
            if MAX_BYTES < self.bytes {
                break;
            }
        }
        Ok(())
    }

    /// The last revision up to this one in which the key existed, and the key. Where it is missing, the steps back double,
    /// so a value that lasted much shorter than the gap after it can be missed.
    async fn last_value(&mut self, name: &str, revision: u64) -> Result<Option<(u64, StoredKey)>, OnlineError> {
        let (mut present, mut absent, mut step) = (revision, revision.saturating_add(1), 1_u64);
        let mut key = loop {
            let Some(mut keys) = self.at(name, present).await? else { return Ok(None) };
            if let Some(key) = keys.pop() {
                break key;
            }
            // Near the first revision the steps get smaller again.
            (absent, present) = (present, present.saturating_sub(step).max(present / 2));
            step = step.saturating_mul(2);
        };
        while present + 1 < absent {
            let middle = present.midpoint(absent);
            match self.at(name, middle).await?.map(|mut keys| keys.pop()) {
                Some(Some(later)) => (present, key) = (middle, later),
                Some(None) => absent = middle,
                None => return Ok(None),
            }
        }
        Ok(Some((present, key)))
    }

    /// Adds the members whose keys have expired. Their hosts usually have the logs that explain a failure.
    async fn add_former_members(&mut self, revision: u64) -> Result<(), OnlineError> {
        self.requests_left = MAX_REQUESTS;
        let present = self.at("members/", revision).await?.unwrap_or_default();
        for doubling in 0..=MEMBER_DOUBLINGS {
            let Some(keys) = self.at("members/", revision.saturating_sub(1 << doubling)).await? else { break };
            for key in keys.into_iter().filter(|key| present.iter().all(|known| known.path != key.path)) {
                let Some(name) = key.path.strip_prefix(self.prefix).map(str::to_owned) else { continue };
                if self.bytes <= MAX_BYTES && !self.past.keys.contains_key(&name) {
                    self.bytes += key.path.len() + key.value.len();
                    let version = KeyVersion { revision: key.revision.unwrap_or(0), key: Some(key) };
                    self.past.keys.insert(name, vec![version]);
                }
            }
        }
        Ok(())
    }

    /// A key, or all below a name that ends with a slash, at a revision; `None`: the history or the requests have run out.
    async fn at(&mut self, name: &str, revision: u64) -> Result<Option<Vec<StoredKey>>, OnlineError> {
        // To etcd, revision 0 means the present.
        if revision == 0 || self.requests_left == 0 {
            return Ok(None);
        }
        self.requests_left -= 1;
        match self.etcd.keys_at(&self.gateway, &format!("{}{name}", self.prefix), revision).await {
            Err(error) if error.is_reported_as("required revision has been compacted") => {
                self.past.is_compacted = true;
                Ok(None)
            }
            answer => answer.map(Some),
        }
    }
}
