//! SASL with DIGEST-MD5 (RFC 2831), which is what kazoo makes of the scheme `sasl` in `auth_data`.

use openssl::hash::{MessageDigest, hash};
use openssl::rand::rand_bytes;

use crate::client::zookeeper::session::{Session, SessionError};

/// The service and the host that all clients and servers of ZooKeeper use.
const URI: &str = "zookeeper/zk-sasl-md5";

pub(crate) async fn log_in(session: &mut Session, user: &str, password: &str) -> Result<(), SessionError> {
    let challenge = String::from_utf8_lossy(&session.sasl(&[]).await?).into_owned();
    let field =
        |name: &str| challenge.split(',').find_map(|field| field.strip_prefix(name)).map(|it| it.trim_matches('"'));
    let (Some(realm), Some(nonce)) = (field("realm="), field("nonce=")) else { return Err(SessionError::AuthFailed) };
    let mut random = [0; 16];
    rand_bytes(&mut random).map_err(|_| SessionError::AuthFailed)?;
    let cnonce = hex(&random);

    let secret = md5(format!("{user}:{realm}:{password}"))?;
    let secret = hex(&md5([secret, format!(":{nonce}:{cnonce}").into_bytes()].concat())?);
    let proof = |method: &str| {
        let target = hex(&md5(format!("{method}:{URI}"))?);
        md5(format!("{secret}:{nonce}:00000001:{cnonce}:auth:{target}")).map(|digest| hex(&digest))
    };
    let user = user.replace('\\', r"\\").replace('"', "\\\"");
    let response = format!(
        "charset=utf-8,username=\"{user}\",realm=\"{realm}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"{cnonce}\",\
         digest-uri=\"{URI}\",response={},qop=auth",
        proof("AUTHENTICATE")?
    );
    // The server proves that it knows the password, too.
    let confirmation = session.sasl(response.as_bytes()).await?;
    if confirmation == format!("rspauth={}", proof("")?).as_bytes() { Ok(()) } else { Err(SessionError::AuthFailed) }
}

fn md5(bytes: impl AsRef<[u8]>) -> Result<Vec<u8>, SessionError> {
    hash(MessageDigest::md5(), bytes.as_ref()).map(|digest| digest.to_vec()).map_err(|_| SessionError::AuthFailed)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
