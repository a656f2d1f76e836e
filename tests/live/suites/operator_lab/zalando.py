"""A cluster as Zalando's operator creates it, with ConfigMaps (the default of 2.0) or Endpoints (the default of 1.14).

Sources: zalando/postgres-operator 2.0.1, pkg/cluster/k8sres.go; zalando/spilo 7cb50bd, configure_spilo.py and post_build.sh.
Spilo's extensions, callbacks, PAM and backups are left out.
"""

import json

from harness.servers import SECRET
from suites.operator_lab.layout import MAJOR, TIMING, Resource, field_variables, literal_variables, pem

ROOT = "/home/postgres/pgdata/pgroot"
LABELS = {"application": "spilo"}
HBA = [
    "local all all trust",
    "host all all 127.0.0.1/32 md5",
    "host all all ::1/128 md5",
    "local replication standby trust",
    "hostssl replication standby all md5",
    "hostnossl all all all reject",
    "hostssl all all all md5",
]
DYNAMIC_PARAMETERS = {
    "archive_mode": "on",
    "archive_timeout": "1800s",
    "wal_level": "hot_standby",
    "wal_log_hints": "on",
    "log_line_prefix": "%t [%p]: [%l-1] %c %x %d %u %a %h ",
    "log_connections": "on",
    "log_disconnections": "on",
    "log_statement": "ddl",
}
LOCAL_PARAMETERS = {
    "archive_command": "/bin/true",
    "shared_buffers": "16MB",
    "logging_collector": "on",
    "log_destination": "csvlog",
    "log_directory": "../pg_log",
    "log_filename": "postgresql-%u.log",
    "ssl": "on",
    "ssl_cert_file": "/run/certs/server.crt",
    "ssl_key_file": "/run/certs/server.key",
}


class Zalando:
    store, scheme = "configmaps", "http"
    exec_user, postgres_uid, home = "root", 101, "/home/postgres"
    command = ("patroni", "/home/postgres/postgres.yml")
    log_folder = f"{ROOT}/pg_log"
    image_variables = {"PGHOME": home, "PGDATA": f"{ROOT}/data", "PGLOG": log_folder}
    annotations = {}
    owns_stateful_sets = False

    def __init__(self, name, size):
        self.name = self.scope = self.service = name
        self.size = size
        self.stateful_sets = {name: size}
        self.pooler_labels = {"application": "db-connection-pooler", "cluster-name": name, "spilo-role": "master"}
        # The Endpoints of the Services have the cluster's labels even if Patroni does not use them.
        self.service_endpoints = {
            endpoints: {**self.labels(name), "spilo-role": role} for endpoints, role in ((name, "master"), (f"{name}-repl", "replica"))
        }

    def resources(self):
        spec = {"teamId": "acid", "numberOfInstances": self.size, "postgresql": {"version": MAJOR}, "patroni": TIMING}
        return {Resource("acid.zalan.do", "v1", "postgresql"): spec}

    def labels(self, _stateful_set):
        return {**LABELS, "cluster-name": self.name, "team": "acid"}

    def containers(self):
        variables = field_variables(POD_IP="status.podIP", POD_NAMESPACE="metadata.namespace") + literal_variables(
            SCOPE=self.scope,
            PGROOT=ROOT,
            PGUSER_SUPERUSER="postgres",
            PGUSER_STANDBY="standby",
            KUBERNETES_SCOPE_LABEL="cluster-name",
            KUBERNETES_ROLE_LABEL="spilo-role",
            KUBERNETES_LABELS=json.dumps(LABELS),
            DCS_ENABLE_KUBERNETES_API="true",
            SPILO_CONFIGURATION=json.dumps({"postgresql": {}, "bootstrap": {"dcs": {**TIMING, "failsafe_mode": False}}}),
        )
        if self.store == "configmaps":
            variables += literal_variables(KUBERNETES_USE_CONFIGMAPS="true")
        for name, user in ("PGPASSWORD_SUPERUSER", "postgres"), ("PGPASSWORD_STANDBY", "standby"):
            secret = {"name": f"{user}.{self.name}.credentials.postgresql.acid.zalan.do", "key": "password"}
            variables.append({"name": name, "valueFrom": {"secretKeyRef": secret}})
        ports = [{"containerPort": port} for port in (8008, 5432, 8080)]
        return [
            {"name": "postgres", "image": f"ghcr.io/zalando/spilo-{MAJOR}", "env": variables, "ports": ports},
            # Users define the sidecars, and some put a password into the manifest.
            {"name": "exporter", "image": "postgres-exporter", "env": literal_variables(DATA_SOURCE_PASS=SECRET)},
        ]

    def install(self, pod, pki):
        container = pod.database
        for folder in (ROOT, self.log_folder, "/run/postgresql"):
            container.make_folder(folder)
        for kind in ("crt", "key"):
            container.write(f"/run/certs/server.{kind}", pem(pki, f"self-signed.{kind}"))
        container.write("/run/postgres.yml", json.dumps(self.configuration(pod), indent=1))
        container.link(f"{self.home}/postgres.yml", "/run/postgres.yml")
        for home in (self.home, "/root"):
            container.link(f"{home}/.config/patroni/patronictl.yaml", f"{self.home}/postgres.yml")

    def configuration(self, pod):
        address = pod.host.address
        kubernetes = {"namespace": pod.namespace, "labels": LABELS, "scope_label": "cluster-name", "role_label": "spilo-role"}
        if self.store == "endpoints":
            kubernetes |= {"use_endpoints": True, "pod_ip": address, "ports": [{"port": 5432, "name": "postgresql"}]}
        postgresql = {"use_pg_rewind": True, "use_slots": True, "parameters": DYNAMIC_PARAMETERS}
        dynamic = {**TIMING, "retry_timeout": 10, "maximum_lag_on_failover": 32 << 20, "failsafe_mode": False, "postgresql": postgresql}
        return {
            "scope": self.scope,
            "kubernetes": {**kubernetes, "leader_label_value": "master"},
            "bootstrap": {"dcs": dynamic, "initdb": [{"encoding": "UTF8"}, "data-checksums"]},
            "restapi": {"listen": ":8008", "connect_address": f"{address}:8008"},
            "postgresql": {
                "name": pod.name,
                "listen": "*:5432",
                "connect_address": f"{address}:5432",
                "data_dir": f"{ROOT}/data",
                "pgpass": "/run/postgresql/pgpass",
                "use_unix_socket": True,
                "use_unix_socket_repl": True,
                "basebackup": {"checkpoint": "fast"},
                "parameters": LOCAL_PARAMETERS,
                "pg_hba": HBA,
                "authentication": {
                    "superuser": {"username": "postgres", "password": SECRET},
                    "replication": {"username": "standby", "password": SECRET},
                },
            },
        }


class ZalandoEndpoints(Zalando):
    store = "endpoints"
