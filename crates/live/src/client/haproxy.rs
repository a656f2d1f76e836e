//! The statistics of a running HAProxy, as CSV. Source: HAProxy 2.6, doc/management.txt, `show stat` and `show servers state`.

use std::time::Duration;

use reqwest::header::HeaderMap;

use crate::client::address::Address;
use crate::client::http::Http;
use crate::client::settings::{Limits, Tls};

/// Reads them from the socket at this path. `None` if that does not answer in time.
#[cfg(unix)]
pub(crate) async fn from_socket(path: &str, limit: Duration) -> Option<String> {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    const MAX_BYTES: u64 = 8 << 20;
    let read = async {
        let (mut socket, mut text) = (tokio::net::UnixStream::connect(path).await.ok()?, String::new());
        socket.write_all(b"show stat;show servers state\n").await.ok()?;
        let length = socket.take(MAX_BYTES).read_to_string(&mut text).await.ok()?;
        ((length as u64) < MAX_BYTES).then_some(text)
    };
    tokio::time::timeout(limit, read).await.ok()?
}

/// There are no such sockets on this system.
#[cfg(not(unix))]
pub(crate) async fn from_socket(_path: &str, _limit: Duration) -> Option<String> {
    None
}

/// Reads them from a statistics page that needs no password.
pub(crate) async fn from_page(address: &Address, limits: Limits) -> Option<String> {
    let answer = Http::new(&Tls::default(), limits.of_members()).ok()?.get(address, HeaderMap::new()).await.ok()?;
    String::from_utf8(answer.body).ok().filter(|_| answer.status == 200)
}
