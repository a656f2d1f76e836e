"""How the configuration of a drill differs from that of the fault lab."""

TIMEOUTS = {"ttl": 20, "loop_wait": 3, "retry_timeout": 5}
HBA_WITHOUT_APP = ["local all all trust", "host replication replicator all md5", "host all postgres,rewinder,monitor all md5"]
HBA = [*HBA_WITHOUT_APP, "host shop app all md5"]
PARAMETERS = {
    "max_connections": 60,
    "shared_buffers": "16MB",
    "password_encryption": "md5",
    "wal_keep_size": "128MB",
    "checkpoint_timeout": "60s",
    "log_rotation_size": 0,
    "log_line_prefix": "%m [%p] %q%u@%d ",
    "log_autovacuum_min_duration": 0,
    "log_min_duration_statement": 1000,
    "wal_sender_timeout": "20s",
    "wal_receiver_timeout": "20s",
}


def patroni_changes(mode: str) -> dict[str, object]:
    return {
        "bootstrap.initdb": ["data-checksums", {"wal-segsize": "1"}, {"encoding": "UTF8"}],
        "bootstrap.dcs": {
            **TIMEOUTS,
            "synchronous_mode": {"off": False, "on": True, "quorum": "quorum"}[mode],
            "maximum_lag_on_failover": 16 << 20,
            "postgresql": {"use_pg_rewind": True, "pg_hba": HBA, "parameters": PARAMETERS},
        },
        # A local pg_hba would override the dynamic one.
        "postgresql.pg_hba": None,
    }
