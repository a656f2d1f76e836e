//! The dynamic configuration of a cluster. What it means is always asked of [`GlobalConfig`], which reads it as Patroni does.

use patrolint_model::behaviour::Behaviours;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::tree::Node;
use patrolint_model::version::PatroniVersion;

use crate::snapshot::ClusterSnapshot;

impl ClusterSnapshot {
    /// `/config` as the newest release reads it; `None`: the input lacks that key. A decision takes it from its `World`, which has it
    /// for the release of each member.
    pub fn global_config(&self) -> Option<GlobalConfig> {
        let config = self.written_config()?.as_mapping()?;
        Some(GlobalConfig::read(Some(config), Behaviours::of(PatroniVersion::newest())))
    }

    /// Whether it follows another cluster. Without `/config`, a standby leader in a list of the members shows that.
    pub fn is_standby_cluster(&self) -> bool {
        let shown_by_list = self.dcs.as_ref().map(|dcs| &dcs.settings);
        self.written_config().and_then(Node::as_mapping).or(shown_by_list).is_some_and(GlobalConfig::is_standby_cluster)
    }

    /// `/config` as it is written, to point at a key, to check its spelling, or to merge it with a node's configuration.
    pub fn written_config(&self) -> Option<&Node> {
        self.dcs.as_ref()?.keys.get("config")?.json.as_deref()
    }
}
