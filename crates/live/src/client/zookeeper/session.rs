//! The part of ZooKeeper's protocol that reads nodes. No request that writes can be made from here.
//!
//! Client libraries open their own connections, so they cannot use the TLS settings that Patroni has, or bound what a server sends.
//!
//! Source: ZooKeeper, zookeeper-jute/src/main/resources/zookeeper.jute and `ZooDefs.OpCode`, 3.9.3.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Until when the servers keep a session that could not be closed.
const SESSION_TIMEOUT_MS: i32 = 6000;

const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;
const AUTH_FAILED: i32 = -115;
const SESSION_CLOSED_REQUIRE_AUTH: i32 = -124;

/// The number of every request that adds credentials.
const AUTH_XID: i32 = -4;

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Stream for T {}

#[derive(Clone, Copy)]
enum Operation {
    GetData = 4,
    GetChildren = 8,
    Sync = 9,
    Auth = 100,
    Sasl = 102,
    CloseSession = -11,
}

/// Why a session cannot go on.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SessionError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("its answers are larger than {} MiB", .0 >> 20)]
    TooLarge(usize),
    #[error("its answer is not that of ZooKeeper")]
    Malformed,
    #[error("authentication failed; check zookeeper.auth_data")]
    AuthFailed,
    #[error("it answers with error {0}")]
    Code(i32),
}

/// The answer about one node.
pub(crate) enum Reply<T> {
    Found(T),
    Gone,
    /// Its ACL does not let this session read it.
    Forbidden,
}

pub(crate) struct Node {
    pub value: Vec<u8>,
    /// `mzxid`
    pub revision: i64,
    /// The session of an ephemeral node, otherwise 0.
    pub owner: i64,
    pub has_children: bool,
    /// Whether it has or ever had children.
    pub is_folder: bool,
}

pub(crate) struct Session {
    stream: Box<dyn Stream>,
    /// The number of the last request.
    xid: i32,
    max_bytes: usize,
    received_bytes: usize,
    /// Whether the server has no majority, and answers from its own data.
    pub is_read_only: bool,
}

/// Which servers may open a session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Servers {
    WithMajority,
    AlsoReadOnly,
}

impl Session {
    /// Opens a session whose answers may have `max_bytes` in all.
    pub async fn open(stream: Box<dyn Stream>, servers: Servers, max_bytes: usize) -> Result<Self, SessionError> {
        let mut session = Self { stream, xid: 0, max_bytes, received_bytes: 0, is_read_only: false };
        // The version of the protocol, the last zxid seen, the timeout, and no earlier session with its password.
        let request = [&[0; 12][..], &SESSION_TIMEOUT_MS.to_be_bytes(), &[0; 8], &sized(&[0; 16])].concat();
        session.send(&sized(&[request, vec![u8::from(servers == Servers::AlsoReadOnly)]].concat())).await?;
        let answer = session.receive().await?;
        let mut fields = Fields(&answer);
        fields.take::<16>()?;
        fields.bytes()?;
        session.is_read_only = fields.0 == [1];
        Ok(session)
    }

    pub async fn add_auth(&mut self, scheme: &str, data: &str) -> Result<(), SessionError> {
        let body = [vec![0; 4], sized(scheme.as_bytes()), sized(data.as_bytes())].concat();
        self.send(&request(AUTH_XID, Operation::Auth, &body)).await?;
        match self.answer(AUTH_XID).await? {
            Reply::Found(_) => Ok(()),
            _ => Err(SessionError::AuthFailed),
        }
    }

    /// Sends a token of SASL, and returns that of the server.
    pub async fn sasl(&mut self, token: &[u8]) -> Result<Vec<u8>, SessionError> {
        let mut replies = self.ask(Operation::Sasl, [sized(token)], |fields| Ok(fields.bytes()?.to_vec())).await?;
        match replies.pop() {
            Some(Reply::Found(token)) => Ok(token),
            _ => Err(SessionError::AuthFailed),
        }
    }

    /// Waits until the server has caught up with the leader of ZooKeeper.
    pub async fn sync(&mut self) -> Result<(), SessionError> {
        self.ask(Operation::Sync, [sized(b"/")], |_| Ok(())).await.map(drop)
    }

    pub async fn nodes(&mut self, paths: &[String]) -> Result<Vec<Reply<Node>>, SessionError> {
        let read = |fields: &mut Fields<'_>| {
            let value = fields.bytes()?.to_vec();
            let (_czxid, revision, _ctime, _mtime) = (fields.long()?, fields.long()?, fields.long()?, fields.long()?);
            let (_version, cversion, _aversion) = (fields.int()?, fields.int()?, fields.int()?);
            let (owner, _length, children) = (fields.long()?, fields.int()?, fields.int()?);
            Ok(Node { value, revision, owner, has_children: children > 0, is_folder: children > 0 || cversion != 0 })
        };
        self.ask(Operation::GetData, paths.iter().map(|path| unwatched(path)), read).await
    }

    /// The names of a node's children, but no more than `most` of them.
    pub async fn children(&mut self, path: &str, most: usize) -> Result<Reply<Vec<String>>, SessionError> {
        let read = |fields: &mut Fields<'_>| {
            let count = usize::try_from(fields.int()?).unwrap_or(0).min(most);
            (0..count).map(|_| Ok(String::from_utf8_lossy(fields.bytes()?).into_owned())).collect()
        };
        self.ask(Operation::GetChildren, [unwatched(path)], read).await?.pop().ok_or(SessionError::Malformed)
    }

    pub async fn close(mut self) -> Result<(), SessionError> {
        self.ask(Operation::CloseSession, [Vec::new()], |_| Ok(())).await.map(drop)
    }

    /// Sends all requests at once. A server answers in the same order.
    async fn ask<T>(
        &mut self,
        operation: Operation,
        bodies: impl IntoIterator<Item = Vec<u8>>,
        read: impl Fn(&mut Fields<'_>) -> Result<T, SessionError>,
    ) -> Result<Vec<Reply<T>>, SessionError> {
        let first = self.xid + 1;
        let mut requests = Vec::new();
        for body in bodies {
            self.xid += 1;
            requests.extend(request(self.xid, operation, &body));
        }
        self.send(&requests).await?;
        let mut replies = Vec::new();
        for xid in first..=self.xid {
            replies.push(match self.answer(xid).await? {
                Reply::Found(body) => Reply::Found(read(&mut Fields(&body))?),
                Reply::Gone => Reply::Gone,
                Reply::Forbidden => Reply::Forbidden,
            });
        }
        Ok(replies)
    }

    /// The next answer, without its header.
    async fn answer(&mut self, xid: i32) -> Result<Reply<Vec<u8>>, SessionError> {
        let answer = self.receive().await?;
        let mut fields = Fields(&answer);
        let (answered, _zxid, code) = (fields.int()?, fields.long()?, fields.int()?);
        match code {
            AUTH_FAILED | SESSION_CLOSED_REQUIRE_AUTH => Err(SessionError::AuthFailed),
            _ if answered != xid => Err(SessionError::Malformed),
            0 => Ok(Reply::Found(fields.0.to_vec())),
            NO_NODE => Ok(Reply::Gone),
            NO_AUTH => Ok(Reply::Forbidden),
            code => Err(SessionError::Code(code)),
        }
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes).await?;
        self.stream.flush().await
    }

    async fn receive(&mut self) -> Result<Vec<u8>, SessionError> {
        let length = usize::try_from(self.stream.read_i32().await?).map_err(|_| SessionError::Malformed)?;
        self.received_bytes = self.received_bytes.saturating_add(length);
        if self.received_bytes > self.max_bytes {
            return Err(SessionError::TooLarge(self.max_bytes));
        }
        let mut answer = vec![0; length];
        self.stream.read_exact(&mut answer).await?;
        Ok(answer)
    }
}

fn request(xid: i32, operation: Operation, body: &[u8]) -> Vec<u8> {
    sized(&[&xid.to_be_bytes(), &(operation as i32).to_be_bytes(), body].concat())
}

/// A path, and that no watch is to be set on it.
fn unwatched(path: &str) -> Vec<u8> {
    [sized(path.as_bytes()), vec![0]].concat()
}

/// The bytes after their length.
fn sized(bytes: &[u8]) -> Vec<u8> {
    [&i32::try_from(bytes.len()).unwrap_or(i32::MAX).to_be_bytes(), bytes].concat()
}

/// The unread rest of an answer.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take<const N: usize>(&mut self) -> Result<[u8; N], SessionError> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(SessionError::Malformed)?;
        self.0 = rest;
        Ok(*taken)
    }

    fn int(&mut self) -> Result<i32, SessionError> {
        self.take().map(i32::from_be_bytes)
    }

    fn long(&mut self) -> Result<i64, SessionError> {
        self.take().map(i64::from_be_bytes)
    }

    /// The length -1 stands for null, which is the value of a node that zkCli created without one.
    fn bytes(&mut self) -> Result<&'a [u8], SessionError> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        let (taken, rest) = self.0.split_at_checked(length).ok_or(SessionError::Malformed)?;
        self.0 = rest;
        Ok(taken)
    }
}
