//! Notes how a run has reached its cluster, so that the commands of a plan do the same.

use std::collections::BTreeMap;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_plans::script::deployment::Deployment;

use crate::cli::Failure;
use crate::cli::input_options::InputOptions;

impl InputOptions {
    /// Fills in the way to the cluster of this snapshot.
    ///
    /// # Errors
    ///
    /// The user's: the commands would have to repeat a password.
    #[cfg_attr(not(feature = "online"), expect(unused_variables, reason = "only a live cluster has an address"))]
    pub(super) fn describe_access(&self, snapshot: &Snapshot, deployment: &mut Deployment) -> Result<(), Failure> {
        let configuration = self.node_configuration()?;
        deployment.way_in.configuration = configuration.path().map(lasting_path);
        deployment.way_in.env_file = configuration.env_file().map(lasting_path);
        #[cfg(feature = "online")]
        {
            let (online, way_in) = (&self.online, &mut deployment.way_in);
            deployment.omits_password = online.sql.omits_password();
            way_in.sql_options = online.sql.repeated();
            if !online.is_asked() {
                return Ok(());
            }
            let namespace = snapshot.clusters.first().map_or("service", |cluster| &cluster.namespace);
            way_in.dcs_url = online.dcs_url_with(namespace);
            way_in.uses_daemon_environment = configuration.has_daemon_environment();
            way_in.is_insecure = online.insecure;
            way_in.access_options = online.access_words();
            if online.hosts.ssh {
                way_in.access_options.extend(online.hosts.words()?);
            }
            way_in.ssh_command.clone_from(&online.hosts.ssh_command);
            way_in.ssh_hosts = BTreeMap::from_iter(online.hosts.ssh_host.iter().cloned());
            way_in.saved_hosts = self.saved_hosts()?;
            way_in.is_of_site = online.from_site;
            if let Some(scope) = self.choice.scope.as_deref().filter(|_| online.through_members) {
                way_in.patronictl_on_members = crate::cli::site::options(scope)?.patronictl;
            }
            way_in.directory = std::env::current_dir().ok().map(|path| path.display().to_string());
        }
        #[cfg(feature = "kubernetes")]
        if deployment.kubernetes.is_some() {
            deployment.kubernetes_context = self.online.kubernetes_context(configuration)?;
        }
        Ok(())
    }

    /// The members that `init` has seen, with their hosts, if this run is about their cluster.
    pub(super) fn saved_hosts(&self) -> Result<BTreeMap<String, String>, Failure> {
        #[cfg(feature = "online")]
        return Ok(self.online.saved_members(self.choice.scope.as_deref())?.hosts);
        #[cfg(not(feature = "online"))]
        return Ok(BTreeMap::new());
    }

    /// Those, and the members of `--ssh-host`.
    pub(super) fn named_hosts(&self) -> Result<Vec<(String, String)>, Failure> {
        #[cfg(feature = "online")]
        return Ok(self.saved_hosts()?.into_iter().chain(self.online.hosts.ssh_host.iter().cloned()).collect());
        #[cfg(not(feature = "online"))]
        return Ok(Vec::new());
    }
}

/// A path that leads to the same file in any directory.
fn lasting_path(path: &str) -> String {
    std::path::absolute(path).map_or_else(|_| path.to_owned(), |path| path.display().to_string())
}
