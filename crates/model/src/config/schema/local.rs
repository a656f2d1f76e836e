//! The node's own configuration: `patroni.yml` and `PATRONI_*`, without what `postgresql` shares with the cluster's.

use crate::behaviour::Releases;
use crate::config::schema::key::{
    AS_IS, Apply, Environment, INT, Key, Kind, Need, PARSED, REAL, SINCE_5, Standing, TEXTS, THREADS, TRUTHY, local,
    one_of, v,
};
use crate::secrets::Content;

const RESTART: Apply = Apply::Restart;
const BOOTSTRAP: Apply = Apply::Bootstrap;
const PORT: Kind = INT.minimum(1).maximum(65_535).exact().kind();
const TIMEOUT: Kind = INT.minimum(1).unit("s").exact().kind();
const RAFT_TIME: Kind = REAL.above(0).unit("s").kind();
const SERVER: Kind = Kind::Address { needs_port: false };
const PEER: Kind = Kind::Address { needs_port: true };
const TEXT_MAP: Kind = Kind::Map(&Kind::Any);

/// The releases that read more variables as what their key holds.
const PARSED_SINCE: Releases = &[(v(2, 1, 0), None)];

/// The rows of the node's own configuration.
pub(super) const KEYS: &[Key] = &[
    local("name", Kind::Name, "Name of this node, unique in its cluster.").need(Need::Patroni).apply(RESTART).env(),
    local("scope", Kind::Name, "Name of the cluster; also PostgreSQL's cluster_name.")
        .need(Need::Patroni)
        .apply(RESTART)
        .env(),
    local("namespace", Kind::Name, "Path in the DCS under which Patroni stores the keys of its clusters.")
        .default("/service")
        .apply(RESTART)
        .env()
        .unchecked(),
    local("site", Kind::Name, "Data center or zone of this node. Set it only after all members run 5.0.0 or newer.")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    local(
        "thread_pool_size",
        INT.minimum(5).exact().kind(),
        "Number of threads that query other members. Patroni uses at least 5.",
    )
    .default("5")
    .apply(RESTART)
    .releases(THREADS)
    .env()
    .env_typed(&[]),
    local(
        "thread_stack_size",
        PARSED.minimum(65_536).multiple_of(65_536).base("B").exact().kind(),
        "Stack size of each thread.",
    )
    .default("524288")
    .apply(RESTART)
    .releases(THREADS)
    .env()
    .env_typed(&[]),
    // ---------------------------------------------------------------------------------------------------- log
    local("log", Kind::Section, "Settings for Patroni's own log."),
    local("log.type", one_of(&["plain", "json"], false), "Whether the log is written as plain text or JSON.")
        .default("plain")
        .releases(&[(v(3, 3, 0), None)])
        .env(),
    local(
        "log.level",
        one_of(&["DEBUG", "INFO", "WARN", "WARNING", "ERROR", "FATAL", "CRITICAL"], false),
        "Lowest level of the messages that are logged.",
    )
    .default("INFO")
    .env(),
    local("log.traceback_level", one_of(&["ERROR", "DEBUG"], true), "The level at which tracebacks are written.")
        .default("ERROR")
        .env(),
    local(
        "log.format",
        Kind::Or(&[Kind::Text, Kind::List(&Kind::Or(&[Kind::Text, Kind::Map(&Kind::Text)]))]),
        "Format of a log line. For a JSON log, it can also be a list of fields.",
    )
    .holds(Content::Name)
    .default("'%(asctime)s %(levelname)s: %(message)s'")
    .env()
    .env_typed(&[(v(3, 3, 0), None)]),
    local("log.dateformat", Kind::Text, "Format of the timestamps in the log.").holds(Content::Name).env(),
    local("log.static_fields", TEXT_MAP, "Fixed fields that are added to every line of a JSON log.")
        .holds(Content::Argument)
        .releases(&[(v(3, 3, 0), None)])
        .env(),
    local(
        "log.max_queue_size",
        AS_IS.exact().kind(),
        "Maximum number of log messages waiting to be written. Further messages are dropped.",
    )
    .default("1000")
    .env()
    .env_typed(PARSED_SINCE),
    local(
        "log.dir",
        Kind::Path,
        "Directory for log files, instead of standard error. Adding or removing the key only needs a reload.",
    )
    .apply(RESTART)
    .env(),
    local("log.file_num", INT.exact().kind(), "Number of rotated log files to keep.")
        .default("4")
        .env()
        .env_typed(PARSED_SINCE),
    local("log.file_size", INT.unit("bytes").exact().kind(), "Size at which the log file is rotated.")
        .default("25000000")
        .env()
        .env_typed(PARSED_SINCE),
    local("log.mode", PARSED.minimum(0).maximum(0o777).exact().kind(), "Permissions of log files.")
        .releases(&[(v(4, 0, 0), None)])
        .env(),
    local("log.loggers", TEXT_MAP, "Log levels for individual Python modules.").holds(Content::Word).env(),
    local("log.deduplicate_heartbeat_logs", TRUTHY, "Omits a heartbeat message if it is the same as the previous one.")
        .default("false")
        .releases(&[(v(4, 1, 0), None)])
        .env(),
    // ---------------------------------------------------------------------------------------------------- bootstrap
    local("bootstrap", Kind::Section, "Settings for creating a new cluster. They are used only once."),
    local(
        "bootstrap.dcs",
        Kind::Section,
        "Initial dynamic configuration of a new cluster. Later changes here have no effect.",
    )
    .need(Need::Validator)
    .apply(BOOTSTRAP),
    local(
        "bootstrap.method",
        Kind::Text,
        "How the cluster is initialised: initdb, or the name of a custom section under bootstrap.",
    )
    .holds(Content::Name)
    .default("initdb")
    .apply(BOOTSTRAP),
    local(
        "bootstrap.initdb",
        Kind::Lenient(&Kind::List(&Kind::Or(&[Kind::Text, TEXT_MAP])), &[TEXT_MAP]),
        "Options that are passed to initdb.",
    )
    .holds(Content::Name)
    .apply(BOOTSTRAP),
    local("bootstrap.post_bootstrap", Kind::Text, "Command that runs after the cluster has been initialised.")
        .holds(Content::Command)
        .apply(BOOTSTRAP)
        .unchecked(),
    local("bootstrap.post_init", Kind::Text, "Older name of post_bootstrap.")
        .holds(Content::Command)
        .standing(Standing::Renamed("bootstrap.post_bootstrap"))
        .apply(BOOTSTRAP)
        .unchecked(),
    local("bootstrap.pg_hba", TEXTS, "Initial lines for pg_hba.conf. They are ignored if postgresql.pg_hba is set.")
        .holds(Content::Access)
        .apply(BOOTSTRAP)
        .unchecked(),
    local("bootstrap.users", Kind::Section, "Roles to create in a new cluster.")
        .apply(BOOTSTRAP)
        .standing(Standing::Deprecated("create roles with bootstrap.post_bootstrap"))
        .releases(&[(v(2, 0, 0), Some(v(4, 0, 0)))])
        .unchecked(),
    local("bootstrap.users.*", Kind::Section, "A role to create, by name.")
        .apply(BOOTSTRAP)
        .releases(&[(v(2, 0, 0), Some(v(4, 0, 0)))])
        .unchecked(),
    local("bootstrap.users.*.password", Kind::Text, "Password of the role.")
        .apply(BOOTSTRAP)
        .releases(&[(v(2, 0, 0), Some(v(4, 0, 0)))])
        .unchecked(),
    local("bootstrap.users.*.options", TEXTS, "Attributes of the role, such as createdb.")
        .holds(Content::Word)
        .apply(BOOTSTRAP)
        .releases(&[(v(2, 0, 0), Some(v(4, 0, 0)))])
        .unchecked(),
    local("bootstrap.*", Kind::Section, "A custom way to initialise the cluster.").apply(BOOTSTRAP).unchecked(),
    local(
        "bootstrap.*.command",
        Kind::Text,
        "Command that initialises the cluster. The section's other keys are passed as options.",
    )
    .holds(Content::Command)
    .apply(BOOTSTRAP)
    .unchecked(),
    local("bootstrap.*.no_params", TRUTHY, "Calls the command without --scope and --datadir.")
        .default("false")
        .apply(BOOTSTRAP)
        .unchecked(),
    local("bootstrap.*.keep_existing_recovery_conf", TRUTHY, "Keeps the recovery settings that the command wrote.")
        .default("false")
        .apply(BOOTSTRAP)
        .unchecked(),
    local("bootstrap.*.recovery_conf", TEXT_MAP, "Recovery settings for the first start.").apply(BOOTSTRAP).unchecked(),
    local("bootstrap.*.*", Kind::Any, "An option that is passed to the bootstrap command.")
        .holds(Content::Argument)
        .apply(BOOTSTRAP)
        .unchecked(),
    // ---------------------------------------------------------------------------------------------------- restapi
    local("restapi", Kind::Section, "The node's REST API.").need(Need::Patroni),
    local(
        "restapi.listen",
        Kind::Listen { several: false, needs_port: true },
        "Address and port on which the REST API listens.",
    )
    .need(Need::Patroni)
    .env(),
    local(
        "restapi.connect_address",
        PEER,
        "Address that other members use to reach this REST API. Defaults to restapi.listen.",
    )
    .need(Need::Validator)
    .env(),
    local(
        "restapi.authentication",
        Kind::Section,
        "Credentials that the REST API requires for requests that change something.",
    ),
    local("restapi.authentication.username", Kind::Name, "User name that the REST API requires for changes.")
        .need(Need::Patroni)
        .env_as(Environment::Prefixed("RESTAPI_")),
    local("restapi.authentication.password", Kind::Text, "Password that the REST API requires for changes.")
        .need(Need::Patroni)
        .env_as(Environment::Prefixed("RESTAPI_")),
    local("restapi.auth", Kind::Text, "Credentials as user:password.")
        .standing(Standing::Renamed("restapi.authentication"))
        .unchecked(),
    local("restapi.certfile", Kind::Path, "Server certificate. If it is set, the REST API uses TLS.").env(),
    local("restapi.keyfile", Kind::Path, "Private key of the server certificate.").env(),
    local("restapi.keyfile_password", Kind::Text, "Password that decrypts the private key.")
        .releases(&[(v(2, 0, 2), None)])
        .env(),
    local("restapi.cafile", Kind::Path, "CA certificates for verifying client certificates.").env(),
    local("restapi.ciphers", Kind::Text, "TLS ciphers that the REST API accepts.")
        .holds(Content::Name)
        .releases(&[(v(2, 0, 2), None)])
        .env(),
    local(
        "restapi.verify_client",
        Kind::Enum {
            values: &["none", "optional", "required"],
            any_case: false,
            also: &["none", "optional", "required"],
        },
        "Whether clients need a certificate.",
    )
    .default("none")
    .env(),
    local(
        "restapi.allowlist",
        TEXTS,
        "Hosts and networks that may make changes through the REST API. By default, all may.",
    )
    .holds(Content::Address)
    .releases(&[(v(2, 1, 0), None)])
    .env(),
    local("restapi.allowlist_include_members", TRUTHY, "Adds the cluster's members to the allowlist.")
        .default("false")
        .releases(&[(v(2, 1, 0), None)])
        .env(),
    local("restapi.http_extra_headers", TEXT_MAP, "Headers that are added to every response.")
        .env()
        .env_typed(PARSED_SINCE),
    local("restapi.https_extra_headers", TEXT_MAP, "Headers that are added to every response over TLS.")
        .env()
        .env_typed(PARSED_SINCE),
    local(
        "restapi.request_queue_size",
        INT.minimum(0).maximum(4096).exact().kind(),
        "Maximum number of connections waiting to be accepted.",
    )
    .default("5")
    .releases(&[(v(3, 0, 3), None)])
    .apply(RESTART)
    .env(),
    local(
        "restapi.server_tokens",
        one_of(&["original", "minimal", "productonly"], true),
        "What the Server header contains.",
    )
    .default("original")
    .releases(&[(v(4, 1, 0), None)])
    .env(),
    local(
        "restapi.thread_pool_size",
        INT.minimum(5).exact().kind(),
        "Number of threads that handle REST requests. Patroni uses at least 5.",
    )
    .default("5")
    .apply(RESTART)
    .releases(THREADS)
    .env()
    .env_releases(&[(v(4, 1, 6), None)]),
    local("restapi.handshake_timeout", TIMEOUT, "How long a client may take for the TLS handshake.")
        .default("2")
        .releases(&[(v(4, 1, 6), None)])
        .env(),
    local("restapi.request_timeout", TIMEOUT, "How long the REST API waits for a client to send or receive data.")
        .default("5")
        .releases(&[(v(4, 1, 6), None)])
        .env(),
    // ---------------------------------------------------------------------------------------------------- ctl
    local("ctl", Kind::Section, "How patronictl and other members connect to REST APIs."),
    local("ctl.insecure", TRUTHY, "Connects to REST APIs without verifying their certificates.")
        .default("false")
        .env()
        .env_typed(PARSED_SINCE),
    local("ctl.cacert", Kind::Path, "CA certificates for verifying REST APIs. Defaults to restapi.cafile.").env(),
    local("ctl.certfile", Kind::Path, "Client certificate for connections to REST APIs.").env(),
    local("ctl.keyfile", Kind::Path, "Private key of the client certificate.").env(),
    local("ctl.keyfile_password", Kind::Text, "Password that decrypts the private key.")
        .releases(&[(v(2, 1, 3), None)])
        .env(),
    local(
        "ctl.authentication",
        Kind::Section,
        "Credentials for REST requests that change something. Defaults to restapi.authentication.",
    )
    .releases(&[(v(3, 1, 0), None)])
    .unchecked(),
    local("ctl.authentication.username", Kind::Name, "User name that is sent to REST APIs.")
        .need(Need::Patroni)
        .releases(&[(v(3, 1, 0), None)])
        .env_as(Environment::Prefixed("CTL_"))
        .unchecked(),
    local("ctl.authentication.password", Kind::Text, "Password that is sent to REST APIs.")
        .need(Need::Patroni)
        .releases(&[(v(3, 1, 0), None)])
        .env_as(Environment::Prefixed("CTL_"))
        .unchecked(),
    local("ctl.auth", Kind::Text, "Credentials as user:password.")
        .standing(Standing::Renamed("ctl.authentication"))
        .releases(&[(v(3, 1, 0), None)])
        .unchecked(),
    // ---------------------------------------------------------------------------------------------------- watchdog, tags, citus
    local("watchdog", Kind::Section, "Settings for the watchdog, which resets the host if Patroni hangs."),
    local(
        "watchdog.mode",
        Kind::Enum {
            values: &["automatic", "required", "off"],
            any_case: false,
            also: &["auto", "automatic", "require", "required", "off", "disable", "disabled"],
        },
        "Whether the leader needs a watchdog.",
    )
    .default("automatic"),
    local("watchdog.device", Kind::Path, "Path of the watchdog device.").default("/dev/watchdog"),
    local(
        "watchdog.safety_margin",
        AS_IS.minimum(-1).unit("s").exact().kind(),
        "Time between the watchdog's reset and the expiry of the leader key. With -1, it is half of ttl.",
    )
    .default("5"),
    local("watchdog.driver", Kind::Text, "Watchdog implementation that Patroni uses.")
        .holds(Content::Word)
        .default("default")
        .unchecked(),
    local("tags", Kind::Section, "Settings that change how the cluster treats this member."),
    local("tags.nofailover", TRUTHY, "Prevents this member from becoming the leader.").default("false"),
    local(
        "tags.failover_priority",
        PARSED.minimum(0).exact().kind(),
        "Among equally healthy candidates, the highest value wins. With 0, the member is never promoted.",
    )
    .default("1")
    .releases(&[(v(3, 2, 0), None)]),
    local("tags.nosync", TRUTHY, "Prevents this member from becoming a synchronous standby.").default("false"),
    local(
        "tags.sync_priority",
        PARSED.minimum(0).exact().kind(),
        "Members with higher values are preferred as synchronous standbys. With 0, the member is never chosen.",
    )
    .default("1")
    .releases(&[(v(4, 1, 0), None)]),
    local("tags.clonefrom", TRUTHY, "Makes this member a preferred source for cloning new replicas.").default("false"),
    local("tags.noloadbalance", TRUTHY, "Makes GET /replica return 503, so that load balancers skip this replica.")
        .default("false"),
    local("tags.replicatefrom", Kind::Name, "Member to stream from instead of the leader."),
    local(
        "tags.nostream",
        Kind::Boolean(super::Truth::Parsed),
        "Makes this member read WAL from the archive instead of streaming it.",
    )
    .default("false")
    .releases(&[(v(3, 3, 0), None)]),
    local("tags.*", Kind::Any, "A tag of your own.").holds(Content::Name).unchecked(),
    local("citus", Kind::Section, "Makes the cluster a group of a Citus cluster.")
        .releases(&[(v(3, 0, 0), None)])
        .apply(RESTART),
    local("citus.group", AS_IS.minimum(0).exact().kind(), "Number of the Citus group. Group 0 is the coordinator.")
        .need(Need::Patroni)
        .releases(&[(v(3, 0, 0), None)])
        .apply(RESTART)
        .env_any(),
    local("citus.database", Kind::Name, "Database that contains the Citus extension.")
        .need(Need::Patroni)
        .releases(&[(v(3, 0, 0), None)])
        .apply(RESTART)
        .env_any(),
    local(
        "citus.databases",
        TEXTS,
        "Databases that contain the Citus extension, instead of citus.database. Upgrade all members first.",
    )
    .holds(Content::Name)
    .releases(SINCE_5)
    .apply(RESTART)
    .env_any(),
    // ---------------------------------------------------------------------------------------------------- etcd
    local("etcd", Kind::Section, "Uses etcd as the DCS through its v2 API, which was removed in etcd 3.6.")
        .apply(RESTART),
    local("etcd3", Kind::Section, "Uses etcd as the DCS through its v3 API.").apply(RESTART),
    local("etcd|etcd3.host", SERVER, "Address of one etcd server.").apply(RESTART).env_any(),
    local("etcd|etcd3.hosts", Kind::Addresses, "Addresses of the servers, as a list or separated by commas.")
        .apply(RESTART)
        .env_any(),
    local("etcd|etcd3.url", Kind::Text, "URL of one etcd server.").holds(Content::Address).apply(RESTART).env_any(),
    local("etcd|etcd3.proxy", Kind::Text, "URL of an etcd proxy.").holds(Content::Address).apply(RESTART).env_any(),
    local("etcd|etcd3.srv", Kind::Text, "Domain whose SRV records name the servers.")
        .holds(Content::Address)
        .apply(RESTART)
        .env_any(),
    local("etcd|etcd3.srv_suffix", Kind::Text, "Suffix of the service name in the SRV lookup.")
        .holds(Content::Name)
        .releases(&[(v(2, 1, 1), None)])
        .apply(RESTART)
        .env_any(),
    local("etcd|etcd3.use_proxies", TRUTHY, "Treats hosts as proxies and does not discover other servers.")
        .default("false")
        .apply(RESTART)
        .env_any()
        .unchecked(),
    local("etcd|etcd3.protocol", one_of(&["http", "https"], true), "Protocol for connections to etcd.")
        .default("http")
        .apply(RESTART)
        .env_any(),
    local("etcd|etcd3.username", Kind::Name, "User name for etcd.").env_as(Environment::Beside),
    local("etcd|etcd3.password", Kind::Text, "Password for etcd.").env_as(Environment::Beside),
    local("etcd|etcd3.cacert", Kind::Path, "CA certificates for verifying the servers.").apply(RESTART).env_any(),
    local("etcd|etcd3.cert", Kind::Path, "Client certificate for connections to the DCS.").apply(RESTART).env_any(),
    local("etcd|etcd3.key", Kind::Path, "Private key of the client certificate.").apply(RESTART).env_any(),
    local("etcd|etcd3.verify", TRUTHY, "Checks the certificates of the etcd servers.")
        .default("true")
        .releases(SINCE_5)
        .apply(RESTART)
        .env_any(),
    local("etcd|etcd3.verify_hostname", TRUTHY, "Checks that a server's certificate has the name of its host.")
        .default("true")
        .releases(SINCE_5)
        .apply(RESTART)
        .env_any(),
    local(
        "etcd|etcd3.hostname_checks_common_name",
        TRUTHY,
        "Accepts the host name as the Common Name of a certificate that has no Subject Alternative Name.",
    )
    .releases(SINCE_5)
    .apply(RESTART)
    .env_any(),
    local("etcd|etcd3.port", PORT, "Port to use if host does not include one.")
        .default("2379")
        .apply(RESTART)
        .env_any()
        .unchecked(),
    local("etcd|etcd3.version_prefix", Kind::Text, "Prefix of the API's paths.")
        .holds(Content::Path)
        .releases(&[(v(3, 0, 4), None)])
        .apply(RESTART)
        .unchecked(),
    local("etcd|etcd3.discovery_srv", Kind::Text, "Older name of srv.")
        .holds(Content::Address)
        .standing(Standing::Renamed("etcd|etcd3.srv"))
        .apply(RESTART)
        .unchecked(),
    local("etcd|etcd3.srv_domain", Kind::Text, "Older name of srv.")
        .holds(Content::Address)
        .standing(Standing::Renamed("etcd|etcd3.srv"))
        .apply(RESTART)
        .unchecked(),
    // ---------------------------------------------------------------------------------------------------- consul
    local("consul", Kind::Section, "Uses Consul as the DCS.").apply(RESTART),
    local("consul.host", SERVER, "Address of the Consul agent.").default("127.0.0.1:8500").apply(RESTART).env_any(),
    local("consul.url", Kind::Text, "URL of the Consul agent.").holds(Content::Address).apply(RESTART).env_any(),
    local("consul.port", PORT, "Port to use if host does not include one.").default("8500").apply(RESTART).env_any(),
    local("consul.scheme", one_of(&["http", "https"], true), "Protocol for connections to Consul.")
        .default("http")
        .apply(RESTART)
        .env_any()
        .env_releases(&[(v(4, 1, 6), None)]),
    local("consul.token", Kind::Text, "ACL token for Consul.").env_any(),
    local("consul.verify", Kind::Boolean(super::Truth::Parsed), "Checks the agent's certificate.")
        .apply(RESTART)
        .env_any()
        .env_typed(PARSED_SINCE),
    local("consul.cacert", Kind::Path, "CA certificates for verifying the Consul agent.").apply(RESTART).env_any(),
    local("consul.cert", Kind::Path, "Client certificate for connections to the DCS.").apply(RESTART).env_any(),
    local("consul.key", Kind::Path, "Private key of the client certificate.").apply(RESTART).env_any(),
    local("consul.dc", Kind::Text, "Consul datacenter to use.").holds(Content::Name).env_any(),
    local("consul.checks", TEXTS, "Health checks that the session depends on.")
        .holds(Content::Name)
        .default("[]")
        .apply(RESTART)
        .env_any(),
    local("consul.register_service", TRUTHY, "Registers the cluster as a service.").default("false").env_any(),
    local("consul.service_tags", TEXTS, "Additional tags for the registered service.")
        .holds(Content::Name)
        .default("[]")
        .env_any()
        .env_releases(&[(v(3, 0, 0), None)]),
    local("consul.service_check_interval", Kind::Text, "How often the service is checked.")
        .holds(Content::Word)
        .default("5s")
        .apply(RESTART)
        .env_any(),
    local("consul.service_check_tls_server_name", Kind::Text, "Name to expect in the service's certificate.")
        .holds(Content::Address)
        .releases(&[(v(2, 1, 4), None)])
        .apply(RESTART)
        .env_any(),
    local(
        "consul.consistency",
        one_of(&["default", "consistent", "stale"], false),
        "Consistency mode for reads from Consul.",
    )
    .default("default")
    .env_any(),
    // ---------------------------------------------------------------------------------------------------- zookeeper, exhibitor
    local("zookeeper", Kind::Section, "Uses ZooKeeper as the DCS.").apply(RESTART),
    local("zookeeper.hosts", Kind::Addresses, "Addresses of the servers, as a list or separated by commas.")
        .need(Need::Patroni)
        .apply(RESTART)
        .env_any(),
    local("zookeeper.use_ssl", TRUTHY, "Connects to ZooKeeper over TLS.")
        .default("false")
        .apply(RESTART)
        .env_any()
        .env_typed(&[]),
    local("zookeeper.cacert", Kind::Path, "CA certificates for verifying the servers.").apply(RESTART).env_any(),
    local("zookeeper.cert", Kind::Path, "Client certificate for connections to the DCS.").apply(RESTART).env_any(),
    local("zookeeper.key", Kind::Path, "Private key of the client certificate.").apply(RESTART).env_any(),
    local("zookeeper.key_password", Kind::Text, "Password that decrypts the private key.").apply(RESTART).env_any(),
    local("zookeeper.verify", TRUTHY, "Checks the server's certificate.")
        .default("true")
        .apply(RESTART)
        .env_any()
        .env_typed(PARSED_SINCE),
    local(
        "zookeeper.set_acls",
        Kind::Map(&TEXTS),
        "Permissions on the znodes that Patroni creates, for each x509 principal or, since 5.0.0, scheme:id.",
    )
    .holds(Content::Name)
    .releases(&[(v(2, 1, 2), None)])
    .apply(RESTART)
    .env_any(),
    local("zookeeper.auth_data", TEXT_MAP, "Credentials for each authentication scheme.")
        .releases(&[(v(3, 3, 0), None)])
        .apply(RESTART)
        .env_any(),
    local("zookeeper.exhibitor", TEXT_MAP, "Former location of the exhibitor section.")
        .standing(Standing::Renamed("exhibitor"))
        .apply(RESTART)
        .unchecked(),
    local("exhibitor", Kind::Section, "Uses ZooKeeper as the DCS, and finds its servers through Exhibitor.")
        .apply(RESTART),
    local("exhibitor.hosts", TEXTS, "Initial Exhibitor nodes.")
        .holds(Content::Address)
        .need(Need::Patroni)
        .apply(RESTART)
        .env_any(),
    local("exhibitor.port", PORT, "Exhibitor's port.").need(Need::Patroni).apply(RESTART).env_any(),
    local(
        "exhibitor.poll_interval",
        AS_IS.minimum(1).unit("s").exact().kind(),
        "How often Patroni refreshes the list of servers.",
    )
    .default("300")
    .apply(RESTART),
    // ---------------------------------------------------------------------------------------------------- kubernetes
    local("kubernetes", Kind::Section, "Uses the Kubernetes API as the DCS.").apply(RESTART),
    local("kubernetes.labels", TEXT_MAP, "Labels that identify the cluster's Kubernetes objects.")
        .holds(Content::Name)
        .need(Need::Patroni)
        .apply(RESTART)
        .env_any(),
    local("kubernetes.namespace", Kind::Name, "Kubernetes namespace of the cluster's objects.")
        .default("default")
        .apply(RESTART)
        .env_any(),
    local("kubernetes.scope_label", Kind::Text, "Name of the label that holds the cluster's name.")
        .holds(Content::Name)
        .default("cluster-name")
        .apply(RESTART)
        .env_any(),
    local("kubernetes.role_label", Kind::Text, "Name of the label that holds a member's role.")
        .holds(Content::Name)
        .default("role")
        .apply(RESTART)
        .env_any(),
    local(
        "kubernetes.leader_label_value",
        Kind::Text,
        "Value of the role label on the leader. Before 4.0.0, the default was master.",
    )
    .holds(Content::Name)
    .default("primary")
    .releases(&[(v(3, 1, 0), None)])
    .apply(RESTART)
    .env_any(),
    local("kubernetes.follower_label_value", Kind::Text, "Value of the role label on replicas.")
        .holds(Content::Name)
        .default("replica")
        .releases(&[(v(3, 1, 0), None)])
        .apply(RESTART)
        .env_any(),
    local(
        "kubernetes.standby_leader_label_value",
        Kind::Text,
        "Value of the role label on a standby leader. Before 4.0.0, the default was master.",
    )
    .holds(Content::Name)
    .default("primary")
    .releases(&[(v(3, 1, 0), None)])
    .apply(RESTART)
    .env_any(),
    local(
        "kubernetes.tmp_role_label",
        Kind::Text,
        "Name of a temporary role label, which lets you change the label values without downtime.",
    )
    .holds(Content::Name)
    .releases(&[(v(3, 1, 0), None)])
    .apply(RESTART)
    .env_any(),
    local("kubernetes.bootstrap_labels", TEXT_MAP, "Labels that a pod has while it is being initialised.")
        .holds(Content::Name)
        .releases(&[(v(4, 1, 0), None)])
        .apply(RESTART)
        .env_any(),
    local("kubernetes.use_endpoints", TRUTHY, "Stores the leader key in Endpoints instead of ConfigMaps.")
        .default("false")
        .apply(RESTART)
        .env_any()
        .env_typed(&[(v(2, 0, 2), None)]),
    local("kubernetes.pod_ip", Kind::Ip, "The pod's address; needed with use_endpoints.").apply(RESTART).env_any(),
    local("kubernetes.ports", Kind::List(&Kind::Section), "Ports of the service; needed with use_endpoints.")
        .apply(RESTART)
        .env_any(),
    local("kubernetes.ports.[].name", Kind::Text, "Name of the port.")
        .holds(Content::Name)
        .need(Need::Validator)
        .apply(RESTART),
    local("kubernetes.ports.[].port", PORT, "Number of the port.").default("5432").need(Need::Validator).apply(RESTART),
    local("kubernetes.ports.[].protocol", Kind::Text, "Protocol of the port, such as TCP.")
        .unchecked()
        .holds(Content::Name)
        .apply(RESTART),
    local("kubernetes.bypass_api_service", TRUTHY, "Connects to the API servers directly instead of their service.")
        .default("false")
        .apply(RESTART)
        .env_any(),
    local(
        "kubernetes.retriable_http_codes",
        Kind::Lenient(&Kind::Or(&[INT.exact().kind(), Kind::List(&INT.exact().kind())]), &[Kind::Text]),
        "Additional HTTP status codes after which Patroni retries a request.",
    )
    .releases(&[(v(3, 0, 2), None)])
    .apply(RESTART)
    .env_any(),
    local("kubernetes.cacert", Kind::Path, "CA certificates for verifying the Kubernetes API.")
        .default("/var/run/secrets/kubernetes.io/serviceaccount/ca.crt")
        .apply(RESTART)
        .env_any(),
    local("kubernetes.context", Kind::Text, "The kubeconfig context to use if Patroni runs outside a pod.")
        .holds(Content::Name)
        .default("kind-kind")
        .apply(RESTART)
        .env_any()
        .unchecked(),
    // ---------------------------------------------------------------------------------------------------- raft
    local("raft", Kind::Section, "Uses Patroni's built-in Raft as the DCS.")
        .standing(Standing::Deprecated("use etcd3, Consul or ZooKeeper; raft is deprecated since 3.0.0"))
        .apply(RESTART),
    local("raft.self_addr", PEER, "Address that the other Raft nodes use to reach this one.")
        .need(Need::Patroni)
        .apply(RESTART)
        .env(),
    local(
        "raft.bind_addr",
        Kind::Listen { several: false, needs_port: true },
        "Address on which this Raft node listens.",
    )
    .releases(&[(v(2, 0, 1), None)])
    .apply(RESTART)
    .env(),
    local("raft.partner_addrs", Kind::List(&PEER), "Addresses of the other nodes.")
        .need(Need::Validator)
        .apply(RESTART)
        .env(),
    local("raft.data_dir", Kind::Path, "Directory for the Raft log.").apply(RESTART).env(),
    local("raft.password", Kind::Text, "Password that encrypts the Raft traffic.")
        .releases(&[(v(2, 0, 1), None)])
        .apply(RESTART)
        .env(),
    local("raft.append_entries_period", RAFT_TIME, "Time between two heartbeats of the Raft leader.")
        .default("0.1")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    local("raft.min_timeout", RAFT_TIME, "Shortest time without a heartbeat before a Raft election.")
        .default("0.4")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    local("raft.max_timeout", RAFT_TIME, "Longest time without a heartbeat before a Raft election.")
        .default("1.4")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    local("raft.connection_timeout", RAFT_TIME, "Time without data after which a Raft connection is closed.")
        .default("3.5")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    local(
        "raft.connection_retry_time",
        REAL.minimum(0).unit("s").kind(),
        "Time between two attempts to reach a Raft node.",
    )
    .default("5")
    .releases(SINCE_5)
    .apply(RESTART)
    .env(),
    local("raft.leader_fallback_timeout", RAFT_TIME, "Time without a majority after which the Raft leader steps down.")
        .default("30")
        .releases(SINCE_5)
        .apply(RESTART)
        .env(),
    // ---------------------------------------------------------------------------------------------------- postgresql, this node
    local(
        "postgresql.listen",
        Kind::Listen { several: true, needs_port: false },
        "Addresses on which PostgreSQL listens, followed by one port.",
    )
    .need(Need::Patroni)
    .apply(Apply::RestartPostgresql)
    .env(),
    local(
        "postgresql.connect_address",
        SERVER,
        "Address that others use to reach this PostgreSQL. Defaults to postgresql.listen.",
    )
    .need(Need::Validator)
    .env(),
    local("postgresql.proxy_address", SERVER, "Address of a pooler in front of PostgreSQL, published for clients.")
        .releases(&[(v(2, 1, 5), None)])
        .env(),
    local("postgresql.data_dir", Kind::Path, "PostgreSQL's data directory.").need(Need::Patroni).apply(RESTART).env(),
    local("postgresql.config_dir", Kind::Path, "Directory of PostgreSQL's configuration files. Defaults to data_dir.")
        .apply(RESTART)
        .env()
        .unchecked(),
    local("postgresql.pgpass", Kind::Path, "Password file that Patroni writes.")
        .default("~/pgpass")
        .apply(RESTART)
        .env()
        .unchecked(),
    local("postgresql.authentication", Kind::Section, "Roles that Patroni connects with.").need(Need::Patroni),
    local(
        "postgresql.authentication.superuser",
        Kind::Section,
        "The superuser role that Patroni uses to manage PostgreSQL.",
    )
    .need(Need::Validator),
    local(
        "postgresql.authentication.replication",
        Kind::Section,
        "The role that replicas use for streaming replication.",
    )
    .need(Need::Patroni),
    local(
        "postgresql.authentication.rewind",
        Kind::Section,
        "The role that pg_rewind uses on PostgreSQL 11 or newer. Defaults to the superuser.",
    ),
    local("postgresql.authentication.superuser.username", Kind::Name, "Name of the role.")
        .need(Need::Validator)
        .env_as(Environment::Path(2)),
    local("postgresql.authentication.replication|rewind.username", Kind::Name, "Name of the role.")
        .need(Need::Patroni)
        .env_as(Environment::Path(2)),
    local("postgresql.authentication.superuser|replication|rewind.password", Kind::Text, "Password of the role.")
        .env_as(Environment::Path(2)),
    local(
        "postgresql.authentication.superuser|replication|rewind.sslmode",
        one_of(&["prefer", "disable", "allow", "require", "verify-ca", "verify-full"], false),
        "Whether this role's connections use and verify TLS, as in libpq.",
    )
    .env_as(Environment::Path(2))
    .unchecked(),
    local(
        "postgresql.authentication.superuser|replication|rewind.sslcert|sslkey|sslrootcert|sslcrl",
        Kind::Path,
        "A TLS file for this role's connections, as in the libpq parameter of the same name.",
    )
    .env_as(Environment::Path(2))
    .unchecked(),
    local(
        "postgresql.authentication.superuser|replication|rewind.sslcrldir",
        Kind::Path,
        "Directory of certificate revocation lists, as in libpq.",
    )
    .releases(&[(v(2, 1, 2), None)])
    .env_as(Environment::Path(2))
    .unchecked(),
    local("postgresql.authentication.superuser|replication|rewind.sslpassword", Kind::Text, "Password of sslkey.")
        .releases(&[(v(2, 0, 1), None)])
        .env_as(Environment::Path(2))
        .unchecked(),
    local(
        "postgresql.authentication.superuser|replication|rewind.gssencmode",
        one_of(&["prefer", "disable", "require"], false),
        "Whether this role's connections use GSSAPI encryption, as in libpq.",
    )
    .env_as(Environment::Path(2))
    .unchecked(),
    local(
        "postgresql.authentication.superuser|replication|rewind.channel_binding",
        one_of(&["prefer", "disable", "require"], false),
        "Whether this role's connections use channel binding, as in libpq.",
    )
    .env_as(Environment::Path(2))
    .unchecked(),
    local(
        "postgresql.authentication.superuser|replication|rewind.sslnegotiation",
        one_of(&["postgres", "direct"], false),
        "How this role's connections negotiate TLS, as in libpq.",
    )
    .releases(&[(v(3, 3, 4), Some(v(4, 0, 0))), (v(4, 0, 3), None)])
    .env_as(Environment::Path(2))
    .unchecked(),
    local(
        "postgresql.superuser|replication",
        TEXT_MAP,
        "Former location of a role's credentials. It is read only if postgresql.authentication is unset.",
    )
    .standing(Standing::Renamed("postgresql.authentication"))
    .unchecked(),
    local("postgresql.pg_rewind", TEXT_MAP, "Former location of the superuser's credentials.")
        .standing(Standing::Renamed("postgresql.authentication.superuser"))
        .unchecked(),
    local("postgresql.name", Kind::Name, "Former location of the member's name.")
        .standing(Standing::Renamed("name"))
        .apply(RESTART)
        .unchecked(),
    local("postgresql.scope", Kind::Name, "Former location of the cluster's name.")
        .standing(Standing::Renamed("scope"))
        .apply(RESTART)
        .unchecked(),
];
