"""A cluster as Crunchy's PGO 5 creates it, and as its fork, Percona's operator 2, does.

Sources: internal/naming, internal/patroni/config.go and internal/postgres in CrunchyData/postgres-operator and
percona/percona-postgresql-operator. pgBackRest, pgAudit and the separate WAL directory are left out.
"""

import json

from suites.operator_lab.layout import MAJOR, TIMING, Resource, field_variables, literal_variables, pem

GROUP = "postgres-operator.crunchydata.com"
DATA, SOCKETS = f"/pgdata/pg{MAJOR}", "/tmp/postgres"
AUTHORITY, CERTIFICATE = (f"/etc/patroni/~postgres-operator/patroni.{kind}" for kind in ("ca-roots", "crt+key"))
REPLICATION = {
    "username": "_crunchyrepl",
    "sslmode": "verify-ca",
    "sslcert": "/tmp/replication/tls.crt",
    "sslkey": "/tmp/replication/tls.key",
    "sslrootcert": "/tmp/replication/ca.crt",
}
HBA = [
    'local all "postgres" peer',
    'hostssl replication "_crunchyrepl" all cert',
    'hostssl "postgres" "_crunchyrepl" all cert',
    'host all "_crunchyrepl" all reject',
    "hostssl all all all scram-sha-256",
]
PARAMETERS = {
    "unix_socket_directories": SOCKETS,
    "wal_level": "logical",
    "jit": "off",
    "password_encryption": "scram-sha-256",
    "ssl": "on",
    "ssl_cert_file": "/pgconf/tls/tls.crt",
    "ssl_key_file": "/pgconf/tls/tls.key",
    "ssl_ca_file": "/pgconf/tls/ca.crt",
    "archive_mode": "on",
    "archive_timeout": "60s",
    # The operator sets this command if backups are disabled.
    "archive_command": "true",
}
IMAGE_PARAMETERS = {"logging_collector": "on", "log_filename": "postgresql-%a.log", "shared_buffers": "16MB"}


class Crunchy:
    store, scheme = "endpoints", "https"
    exec_user, postgres_uid, home = "postgres", 26, "/var/lib/pgsql"
    command = ("patroni", "/etc/patroni")
    log_folder = f"{DATA}/log"
    image, image_variables = "crunchydata/crunchy-postgres", {}
    annotations = {"kubectl.kubernetes.io/default-container": "database"}
    owns_stateful_sets = True
    leader_label = "master"

    def __init__(self, name, size):
        self.name, self.scope, self.service, self.size = name, f"{name}-ha", f"{name}-pods", size
        self.stateful_sets = {f"{name}-instance1-{suffix}": 1 for suffix in ("x7kq", "4bzn", "m2wd")[:size]}
        self.pooler_labels = {f"{GROUP}/cluster": name, f"{GROUP}/role": "pgbouncer"}
        self.service_endpoints = {f"{name}-primary": {f"{GROUP}/cluster": name, f"{GROUP}/role": "primary"}}

    def spec(self):
        patroni = {"leaderLeaseDurationSeconds": TIMING["ttl"], "syncPeriodSeconds": TIMING["loop_wait"], "port": 8008}
        return {"postgresVersion": int(MAJOR), "instances": [{"name": "instance1", "replicas": self.size}], "patroni": patroni}

    def resources(self):
        """Each resource owns the next one."""
        return {Resource(GROUP, "v1beta1", "PostgresCluster"): self.spec()}

    def labels(self, stateful_set):
        labels = {"cluster": self.name, "patroni": self.scope, "instance-set": "instance1", "instance": stateful_set, "data": "postgres"}
        return {f"{GROUP}/{name}": value for name, value in labels.items()}

    def containers(self):
        variables = field_variables(PATRONI_NAME="metadata.name", PATRONI_KUBERNETES_POD_IP="status.podIP") + literal_variables(
            PGDATA=DATA,
            PGHOST=SOCKETS,
            PGPORT="5432",
            PATRONI_KUBERNETES_PORTS="- name: postgres\n  port: 5432\n  protocol: TCP\n",
            PATRONI_POSTGRESQL_CONNECT_ADDRESS=f"$(PATRONI_NAME).{self.service}:5432",
            PATRONI_POSTGRESQL_LISTEN="*:5432",
            PATRONI_POSTGRESQL_CONFIG_DIR=DATA,
            PATRONI_POSTGRESQL_DATA_DIR=DATA,
            PATRONI_RESTAPI_CONNECT_ADDRESS=f"$(PATRONI_NAME).{self.service}:8008",
            PATRONI_RESTAPI_LISTEN="*:8008",
            PATRONICTL_CONFIG_FILE="/etc/patroni",
        )
        ports = [{"name": "postgres", "containerPort": 5432}]
        return [
            {"name": "database", "image": self.image, "command": self.command, "env": variables, "ports": ports},
            {"name": "replication-cert-copy", "image": self.image},
        ]

    def install(self, pod, pki):
        container = pod.database
        for folder in ("/pgdata", SOCKETS):
            container.make_folder(folder)
        for name in (pod.name, REPLICATION["username"]):
            pki.issue(name, extensions=f"subjectAltName=DNS:{name}.{self.service}")
        for folder, name in ("/pgconf/tls", pod.name), ("/tmp/replication", REPLICATION["username"]):
            for target, source in ("tls.crt", f"{name}.crt"), ("tls.key", f"{name}.key"), ("ca.crt", "ca.crt"):
                container.write(f"{folder}/{target}", pem(pki, source))
        container.write(AUTHORITY, pem(pki, "ca.crt"))
        container.write(CERTIFICATE, pem(pki, f"{pod.name}.key") + pem(pki, f"{pod.name}.crt"))
        for name, content in self.configuration(pod).items():
            container.write(f"/etc/patroni/~postgres-operator_{name}.yaml", json.dumps(content, indent=1))

    def configuration(self, pod):
        postgresql = {"use_slots": False, "use_pg_rewind": True, "parameters": PARAMETERS, "pg_hba": HBA}
        cluster = {
            "scope": self.scope,
            "kubernetes": {
                "namespace": pod.namespace,
                "labels": {f"{GROUP}/cluster": self.name},
                "scope_label": f"{GROUP}/patroni",
                "role_label": f"{GROUP}/role",
                "leader_label_value": self.leader_label,
                "use_endpoints": True,
            },
            "postgresql": {"authentication": {"replication": REPLICATION, "rewind": REPLICATION}},
            "restapi": {"cafile": AUTHORITY, "certfile": CERTIFICATE, "verify_client": "optional"},
            "ctl": {"cacert": AUTHORITY, "certfile": CERTIFICATE, "insecure": False},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {**TIMING, "postgresql": postgresql}},
        }
        local = {"pgpass": "/tmp/.pgpass", "use_unix_socket": True, "basebackup": {"checkpoint": "fast"}, "parameters": IMAGE_PARAMETERS}
        return {"cluster": cluster, "instance": {"postgresql": local, "bootstrap": {"initdb": ["data-checksums", {"encoding": "UTF8"}]}}}


class Percona(Crunchy):
    image = "percona/percona-distribution-postgresql"
    leader_label = "primary"
    version = "2.9.0"

    def resources(self):
        return {Resource("pgv2.percona.com", "v2", "PerconaPGCluster"): {**self.spec(), "crVersion": self.version}, **super().resources()}

    def labels(self, stateful_set):
        product = "percona-postgresql"
        common = {"managed-by": f"{product}-operator", "name": product, "part-of": product, "instance": self.name, "component": "pg"}
        labels = {f"app.kubernetes.io/{name}": value for name, value in common.items()}
        return {**super().labels(stateful_set), **labels, "pgv2.percona.com/version": self.version}
