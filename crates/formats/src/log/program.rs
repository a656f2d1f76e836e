//! The programs whose logs are read.

/// The program that wrote a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Program {
    /// The Patroni daemon.
    Patroni,
    /// patronictl.
    Patronictl,
    /// The PostgreSQL server, or a tool such as initdb, pg_basebackup or pg_rewind.
    Postgres,
    /// etcd.
    Etcd,
    /// Consul.
    Consul,
    /// ZooKeeper.
    ZooKeeper,
    /// The Linux kernel.
    Kernel,
    /// systemd.
    Systemd,
    /// Kubernetes.
    Kubernetes,
    /// pgBackRest.
    PgBackRest,
    /// WAL-G.
    #[strum(serialize = "wal-g")]
    WalG,
    /// A program that the line names, but that has no catalogue.
    Other,
}

/// PostgreSQL's tools, which put their name before each message.
pub(super) const POSTGRES_TOOLS: [&str; 10] = [
    "initdb",
    "pg_basebackup",
    "pg_rewind",
    "pg_ctl",
    "pg_controldata",
    "pg_receivewal",
    "pg_resetwal",
    "pg_upgrade",
    "postgres",
    "psql",
];

impl Program {
    /// Its name in output.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Whether it is a server of a DCS, which need not run on a member's host.
    pub fn is_dcs(self) -> bool {
        matches!(self, Self::Etcd | Self::Consul | Self::ZooKeeper)
    }

    /// The program behind a syslog identifier. There is none for Patroni and for wrappers, because other programs write to their output, too.
    pub(super) fn of_identifier(identifier: &str) -> Option<Self> {
        Some(match identifier.trim_end_matches(".service") {
            "postgres" | "postgresql" | "postmaster" => Self::Postgres,
            "etcd" => Self::Etcd,
            "consul" => Self::Consul,
            "zookeeper" | "zkServer.sh" => Self::ZooKeeper,
            "kernel" => Self::Kernel,
            "systemd" | "systemd-logind" | "systemd-shutdown" | "init.scope" => Self::Systemd,
            "kubelet" => Self::Kubernetes,
            "pgbackrest" => Self::PgBackRest,
            "wal-g" => Self::WalG,
            "haproxy" | "pgbouncer" | "keepalived" | "Keepalived_vrrp" | "vip-manager" | "confd" | "sshd" | "sudo"
            | "CRON" | "cron" | "crond" | "chronyd" | "ntpd" | "NetworkManager" | "rsyslogd" | "audit" => Self::Other,
            _ => return None,
        })
    }
}

/// How the names of the programs begin on which a cluster depends.
const PROGRAMS: [&str; 15] = [
    "consul",
    "etcd",
    "haproxy",
    "keepalived",
    "patroni",
    "pg_",
    "postmaster",
    "vip-manager",
    "wal-g",
    "pgbackrest",
    "pgbouncer",
    "pgsql",
    "postgres",
    "psql",
    "zookeeper",
];

/// Whether a word of a text begins with the name of such a program.
pub fn names_cluster_program(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let begins_word = |(at, _): (usize, &str)| !text[..at].ends_with(char::is_alphanumeric);
    PROGRAMS.iter().any(|program| text.match_indices(program).any(begins_word))
}
