//! SASL with DIGEST-MD5 (RFC 2831), which is what kazoo makes of the scheme `sasl` in `auth_data`.

use md5::{Digest as _, Md5};

use crate::client::zookeeper::session::{Session, SessionError};

/// The service and the host that all clients and servers of ZooKeeper use.
const URI: &str = "zookeeper/zk-sasl-md5";

pub(crate) async fn log_in(session: &mut Session, user: &str, password: &str) -> Result<(), SessionError> {
    let challenge = String::from_utf8_lossy(&session.sasl(&[]).await?).into_owned();
    let field =
        |name: &str| challenge.split(',').find_map(|field| field.strip_prefix(name)).map(|it| it.trim_matches('"'));
    let (Some(realm), Some(nonce)) = (field("realm="), field("nonce=")) else { return Err(SessionError::AuthFailed) };
    let mut random = [0; 16];
    crate::client::tls::RING.secure_random.fill(&mut random).map_err(|_| SessionError::AuthFailed)?;
    let cnonce = hex(&random);

    let secret = Md5::digest(format!("{user}:{realm}:{password}"));
    let secret = hex(&Md5::new().chain_update(secret).chain_update(format!(":{nonce}:{cnonce}")).finalize());
    let proof = |method: &str| {
        let target = hex(&Md5::digest(format!("{method}:{URI}")));
        hex(&Md5::digest(format!("{secret}:{nonce}:00000001:{cnonce}:auth:{target}")))
    };
    let user = user.replace('\\', r"\\").replace('"', "\\\"");
    let response = format!(
        "charset=utf-8,username=\"{user}\",realm=\"{realm}\",nonce=\"{nonce}\",nc=00000001,cnonce=\"{cnonce}\",\
         digest-uri=\"{URI}\",response={},qop=auth",
        proof("AUTHENTICATE")
    );
    // The server proves that it knows the password, too.
    let confirmation = session.sasl(response.as_bytes()).await?;
    if confirmation == format!("rspauth={}", proof("")).as_bytes() { Ok(()) } else { Err(SessionError::AuthFailed) }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
