"""The manual steps of the plans for a whole cluster, as a user would do them, and the checks that they had their effect.

`run.py` runs the plans, and calls these functions.
"""

import json
import os
import pathlib
import signal
import socket
import ssl
import struct
import subprocess

from harness.lab import programs
from harness.pki import Pki
from harness.servers import SECRET, Etcd, Etcd2, wait_for
from harness.stimuli import ENVIRONMENT, psql, sql

TASKS = ("stop", "start", "change-password", "renew-certificates", "move-dcs")
# It contains the old one, so that a search of the output finds both.
NEW_PASSWORD = "renewed-" + SECRET
USERS = {"superuser": "postgres", "replication": "replicator", "rewind": "rewinder"}
RELOADED = "Reloading PostgreSQL configuration"
SSL_REQUEST = struct.pack("!II", 8, 80877103)


def edit(node, change):
    configuration = json.loads(node.configuration.read_text())
    change(configuration)
    node.configuration.write_text(json.dumps(configuration, indent=1))


def install(node, name, source):
    path = node.folder / name
    path.write_bytes(pathlib.Path(source).read_bytes())
    path.chmod(0o600)
    if node.lab.owner:
        os.chown(path, node.lab.owner["user"], node.lab.owner["group"])
    return str(path)


def install_certificate(node, name):
    node.certificate = node.lab.pki.file(f"{name}.crt")
    return install(node, "tls.crt", node.certificate), install(node, "tls.key", node.lab.pki.file(f"{name}.key"))


def trust(node, authorities):
    """Replaces the file of PostgreSQL and patronictl, and gives the REST API one with a new name."""
    source = node.lab.pki.file(authorities)
    cafile = install(node, f"rest-{authorities}", source)
    edit(node, lambda it: it["restapi"].update(cafile=cafile))
    return install(node, "root.crt", source)


def secure(node):
    certificate, key = install_certificate(node, "p256")
    root = trust(node, "ca.crt")

    def change(it):
        it["restapi"].update(certfile=certificate, keyfile=key, verify_client="optional")
        it["ctl"] = {"certfile": certificate, "keyfile": key, "cacert": root}
        section = it["postgresql"]
        section["parameters"].update(ssl="on", ssl_cert_file=certificate, ssl_key_file=key, ssl_ca_file=root)
        section["authentication"]["replication"].update(sslmode="verify-ca", sslrootcert=root)

    edit(node, change)
    reload(node)


def use_tls(lab):
    """The REST API requires a client certificate for changes, and replicas verify the primary's."""
    lab.pki, lab.next_certificate = Pki(lab.servers), "rsa"
    nodes = list(lab.nodes.values())
    for node in nodes:
        secure(node)
    streams = "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl"
    wait_for(lambda: int(sql(lab.nodes[lab.leader()], streams)) == len(nodes) - 1, "replication over TLS")
    wait_for(lambda: all("https://" in lab.keys()[f"members/{node.name}"] for node in nodes), "the new addresses")


def reload(node):
    before = node.log.read_text().count(RELOADED)
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: node.log.read_text().count(RELOADED) > before, f"the reload of {node.name}")
    assert "Failed to reload" not in node.log.read_text()


def restart(node):
    postmaster = node.postmaster()
    node.shut_down()
    node.start()
    assert node.postmaster() == postmaster, f"PostgreSQL on {node.name} was stopped"


def set_password(node, user):
    """Without a terminal, psql reads the answers to \\password from its input."""
    command = psql(node, f'\\password "{user}"')
    answers = f"{NEW_PASSWORD}\n" * 2
    subprocess.run(
        command, env=ENVIRONMENT, input=answers, text=True, check=True, capture_output=True, start_new_session=True
    )
    if user == USERS["superuser"]:
        ENVIRONMENT["PGPASSWORD"] = NEW_PASSWORD
        node.lab.servers.ends.callback(ENVIRONMENT.update, PGPASSWORD=SECRET)


def install_password(node, role):
    edit(node, lambda it: it["postgresql"]["authentication"][role].update(password=NEW_PASSWORD))


def new_store(lab):
    # From the v2 API, the cluster moves within its etcd.
    return lab.store.etcd if isinstance(lab.store, Etcd2) else Etcd(lab.servers)


def move(node):
    lab = node.lab

    def change(it):
        for name in lab.old_store.section_of(node):
            it.pop(name, None)
        it.update(lab.store.section_of(node))

    edit(node, change)
    restart(node)


def move_leader(node):
    lab = node.lab
    assert node.configuration == lab.configuration, "the commands read the file of another member"
    lab.old_store, lab.store = lab.store, lab.new_store
    move(node)
    # The most dangerous time is that in which the replicas see a free leader key.
    wait_for(lambda: "leader" not in lab.old_store.keys(lab.prefix), "the end of the old leader key")


def carry_out(lab, verb, subject, value):
    """Does one step, and returns whether it is one of these plans."""
    node, nodes = lab.nodes.get(subject), lab.nodes.values()
    if verb == "reload-patroni":
        reload(node)
    elif verb == "restart-patroni":
        restart(node)
    elif verb == "set-password":
        set_password(node, value)
    elif verb == "install-password":
        for each in nodes:
            install_password(each, value)
    elif verb == "trust-authority":
        lab.next_certificate = "stranger"
        for each in nodes:
            trust(each, "ca.crt+other-ca.crt")
    elif verb == "install-certificates":
        for each in nodes:
            install_certificate(each, lab.next_certificate)
    elif verb == "drop-authority":
        for each in nodes:
            trust(each, "other-ca.crt")
    elif verb == "check-new-dcs":
        lab.new_store = new_store(lab)
        assert not lab.new_store.keys(lab.prefix)
    elif verb == "move-leader":
        move_leader(node)
    elif verb == "move-replica":
        assert "leader" not in lab.old_store.keys(lab.prefix), "a replica took the old leader key"
        move(node)
    else:
        return False
    return True


def logs_in(node, user, password):
    host, port = node.postgres.split(":")
    way = f"host={host} port={port} user={user} dbname=postgres"
    command = [programs() / "psql", "-Xwc", "SELECT 1", way]
    ran = subprocess.run(command, env={**os.environ, "PGPASSWORD": password}, capture_output=True, check=False)
    return ran.returncode == 0


def presented(node, address):
    """The certificate of its REST API or its PostgreSQL, which its own file of authorities must accept."""
    context = ssl.create_default_context(cafile=node.folder / "root.crt")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.load_cert_chain(node.folder / "tls.crt", node.folder / "tls.key")
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=10) as plain:
        if address == node.postgres:
            plain.sendall(SSL_REQUEST)
            assert plain.recv(1) == b"S"
        with context.wrap_socket(plain, server_hostname=host) as connection:
            return connection.getpeercert(binary_form=True)


def lasting_state(lab):
    """What none of these plans may change."""
    keys = lab.keys()
    return keys["leader"], json.loads(keys["config"]), keys["initialize"]


def check_effect(lab, task):
    name, *operands = task.split()
    for node in lab.nodes.values():
        if name == "change-password":
            user = USERS[operands[0]]
            wait_for(lambda node=node, user=user: logs_in(node, user, NEW_PASSWORD), f"the password on {node.name}")
            assert not logs_in(node, user, SECRET)
        elif name == "renew-certificates":
            wanted = ssl.PEM_cert_to_DER_cert(pathlib.Path(node.certificate).read_text())
            assert presented(node, node.rest) == presented(node, node.postgres) == wanted, node.name
        elif name == "move-dcs":
            assert lab.keys().get(f"members/{node.name}")
