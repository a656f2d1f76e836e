//! Who logs in to PostgreSQL, and how: libpq's parameters, with its variables and files as defaults.

use std::collections::BTreeMap;
use std::path::Path;

use crate::client::OnlineError;
use crate::client::address::{Address, Hidden};
use crate::client::postgresql::password_file::{Entry, PasswordFile};
use crate::client::postgresql::ssl_options::Ssl;
use crate::client::postgresql::{Server, service_file};

/// A role with its credentials.
#[derive(Clone, Debug)]
pub(crate) struct Login {
    /// The role.
    pub user: String,
    password: Option<Hidden>,
    password_file: PasswordFile,
    /// The database of the first session.
    pub database: String,
    pub(super) ssl: Ssl,
}

/// libpq's parameters by name, such as `user` and `sslmode`. It has no `Debug`, because it holds the password.
#[derive(Clone, Default)]
pub(crate) struct Parameters(pub BTreeMap<String, String>);

/// The parameters that are used, with the variable that is the default of each.
const VARIABLES: [(&str, &str); 18] = [
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("dbname", "PGDATABASE"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("requiressl", "PGREQUIRESSL"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("gssencmode", "PGGSSENCMODE"),
    ("require_auth", "PGREQUIREAUTH"),
    ("requirepeer", "PGREQUIREPEER"),
];

/// The parameters whose default is a file in the home directory, if that exists.
const HOME_FILES: [(&str, &str); 5] = [
    ("passfile", ".pgpass"),
    ("sslrootcert", ".postgresql/root.crt"),
    ("sslcrl", ".postgresql/root.crl"),
    ("sslcert", ".postgresql/postgresql.crt"),
    ("sslkey", ".postgresql/postgresql.key"),
];

impl Parameters {
    /// These with libpq's defaults: first those of the service, then those of the environment.
    ///
    /// # Errors
    ///
    /// The user's: no service file defines the service.
    pub fn with_defaults(&self) -> Result<Self, OnlineError> {
        let name = self.get("service").map(str::to_owned).or_else(|| std::env::var("PGSERVICE").ok());
        let service = name.filter(|name| !name.is_empty()).map(|name| {
            let reason = "the connection service is missing or malformed in ~/.pg_service.conf; check its name, PGSERVICE and PGSERVICEFILE";
            service_file::find(&name).ok_or_else(|| OnlineError::Settings(reason.to_owned()))
        });
        Ok(self.without(&["service"]).or(&Self(service.transpose()?.unwrap_or_default())).or(&Self::of_environment()))
    }

    /// What libpq takes from the environment of this process and from the home directory.
    fn of_environment() -> Self {
        let home = std::env::var("HOME").ok();
        let files = HOME_FILES.iter().filter_map(|(name, path)| Some((*name, format!("{}/{path}", home.as_ref()?))));
        let variables = VARIABLES.iter().filter_map(|(name, variable)| Some((*name, std::env::var(variable).ok()?)));
        let all = files.filter(|(_, path)| Path::new(path).is_file()).chain(variables);
        Self(all.filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name.to_owned(), value)).collect())
    }

    /// The value of a parameter.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// These, and of the defaults what these lack.
    pub fn or(&self, defaults: &Self) -> Self {
        Self(defaults.0.clone().into_iter().chain(self.0.clone()).collect())
    }

    /// The same without some parameters.
    pub fn without(&self, names: &[&str]) -> Self {
        Self(self.0.clone().into_iter().filter(|(name, _)| !names.contains(&name.as_str())).collect())
    }
}

impl Login {
    /// The login of a client that reaches a server through this proxy. It expects the proxy's name in the certificate, and sends
    /// the password that it has for the proxy.
    pub fn through(&self, proxy: &Server) -> Self {
        let server_name = proxy.address.host_and_port().map(|(host, _)| host.to_owned());
        let password = self.password.as_ref().or(self.entry(proxy, &self.database).map(|entry| &entry.password));
        Self { ssl: Ssl { server_name, ..self.ssl.clone() }, password: password.cloned(), ..self.clone() }
    }

    /// Whether it has `sslmode=verify-full`.
    pub fn verifies_name(&self) -> bool {
        !self.ssl.tls.any_name
    }
    /// The login that these parameters describe; by default the role and the database are `postgres`.
    ///
    /// # Errors
    ///
    /// The user's: `sslmode` is not one of libpq's.
    pub fn of(parameters: &Parameters) -> Result<Self, OnlineError> {
        let text = |name: &str| parameters.get(name).map(str::to_owned);
        Ok(Self {
            user: text("user").unwrap_or_else(|| "postgres".to_owned()),
            password: text("password").map(Hidden::new),
            password_file: parameters.get("passfile").map(PasswordFile::read).unwrap_or_default(),
            database: text("dbname").unwrap_or_else(|| "postgres".to_owned()),
            ssl: Ssl::of(&parameters.0)?,
        })
    }

    /// The address of a server, and the password for it. A server that is not trusted with the login's own password gets
    /// that of a line which names its host.
    pub(super) fn credentials(&self, server: &Server, database: &str) -> (Address, Option<&Hidden>) {
        match self.entry(server, database) {
            Some(entry) if entry.names_host() && !server.address.gets_secrets() => {
                (server.address.named_by_user(), Some(&entry.password))
            }
            entry => (server.address.clone(), self.password.as_ref().or(entry.map(|entry| &entry.password))),
        }
    }

    fn entry(&self, server: &Server, database: &str) -> Option<&Entry> {
        let (host, port) = server.address.host_and_port()?;
        self.password_file.find([host, &port.to_string(), database, &self.user])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::address::Voucher;

    #[test]
    fn the_password_for_a_proxy_goes_only_to_trusted_servers_behind_it() {
        let mut login = Login::of(&Parameters::default()).expect("the defaults are sound");
        login.password_file = PasswordFile::parse("proxy:5000:*:postgres:secret\n");
        let server = |address| Server { address, socket_directory: None };
        let login = login.through(&server(Address::configured("postgres://proxy:5000")));
        let sent = |address| {
            let (address, password) = login.credentials(&server(address), "postgres");
            address.secret(password.expect("the line fits")).map(str::to_owned)
        };
        let behind = Address::reported("postgres://pg2:5432", Voucher::default(), &[]);
        assert_eq!(sent(behind.named_by_user()).as_deref(), Some("secret"));
        assert_eq!(sent(behind), None);
    }

    #[test]
    fn only_a_line_that_names_the_host_makes_it_trusted() {
        let mut login = Login::of(&Parameters::default()).expect("the defaults are sound");
        login.password_file =
            PasswordFile::parse("# c\npg2:5432:*:postgres:a\\:b\n*:*:*:postgres:any\npg3:*:*:*:late\n");
        let sent = |login: &Login, host: &str| {
            let address = Address::reported(&format!("postgres://{host}:5432"), Voucher::default(), &[]);
            let server = Server { address, socket_directory: None };
            let (address, password) = login.credentials(&server, "postgres");
            address.secret(password.expect("a line fits")).map(str::to_owned)
        };
        assert_eq!(sent(&login, "pg2").as_deref(), Some("a:b"));
        assert_eq!(sent(&login, "pg3"), None);
        login.password = Some(Hidden::new("of the configuration"));
        assert_eq!(sent(&login, "pg2").as_deref(), Some("a:b"));
        assert_eq!(sent(&login, "pg3"), None);
    }
}
