//! What the readers of etcd need from each of its APIs.

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::{Address, Voucher};
use crate::client::http::Http;
use crate::client::{Keys, OnlineError};

/// Why a server is of no use though it answers.
pub(super) const NO_LEADER: &str = "it has no etcd leader";

/// One of the APIs.
pub(super) trait Api {
    /// What further requests to the same server need.
    type Connection<'a>;

    /// Every key below a path, as a server has it: confirmed by the others, or only its own data.
    async fn keys<'a>(
        &self,
        endpoint: &'a Address,
        prefix: &str,
        agreed: bool,
    ) -> Result<(Keys, Self::Connection<'a>), OnlineError>;

    /// The seconds that a lease has left, if the server tells.
    async fn time_to_live(&self, connection: &Self::Connection<'_>, lease: &str) -> Option<i64>;

    /// The servers in a server's member list, including itself, and what their addresses are good for.
    async fn members(&self, endpoint: &Address) -> Result<(Vec<Member>, Voucher), OnlineError>;

    /// Adds the status that a server reports.
    async fn ask(&self, endpoint: &Address, status: &mut ServerStatus) -> Result<(), OnlineError>;

    /// The client for what every server offers over HTTP.
    fn http(&self) -> &Http;
}

/// A server in the member list of another one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Member {
    pub id: Option<u64>,
    pub name: Option<String>,
    /// Empty if it has not started yet.
    pub client_urls: Vec<String>,
    pub peer_url: String,
    pub is_learner: bool,
}

/// What the server at an address says about itself.
#[derive(Debug, Default)]
pub(super) struct ServerStatus {
    /// Which member it is.
    pub id: Option<u64>,
    pub server: DcsServer,
}
