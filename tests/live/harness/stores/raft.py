"""Patroni's own Raft: every node is a server of the store, and two `patroni_raft_controller` are further ones."""

import json
import pathlib
import subprocess
import tempfile

from harness.lab import environment
from harness.servers import HOST, SECRET, end
from harness.stores import Store

# Joins as patronictl does, without a vote, and answers one request for each line.
CLIENT = """
import json, sys
from patroni.dcs.raft import KVStoreTTL
store = KVStoreTTL(None, None, None, patronictl=True, **json.loads(sys.argv[1]))
store.startAutoTick()
for line in sys.stdin:
    method, *arguments = json.loads(line)
    print(json.dumps(getattr(store, method)(*arguments)), flush=True)
"""


class Raft(Store):
    """For a `Lab` of up to three nodes. Of five servers, the controllers and the first node are a majority."""

    def __init__(self, servers, release="4.1.5"):
        self.programs = environment(release) / "bin"
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix="raft-"))
        names = ("pg1", "pg2", "pg3", "controller1", "controller2")
        self.addresses = {name: f"{HOST}:{servers.free_port()}" for name in names}
        self.controllers = []
        for name in names[3:]:
            configuration = self.folder / f"{name}.yml"
            configuration.write_text(json.dumps(self.section_at(name, self.folder / name)))
            command = [self.programs / "patroni_raft_controller", configuration]
            self.controllers.append(servers.start(command, self.folder / f"{name}.log"))
        settings = json.dumps({"partner_addrs": list(self.addresses.values()), "password": SECRET})
        self.client = subprocess.Popen(
            [self.programs / "python", "-I", "-c", CLIENT, settings], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        servers.ends.enter_context(self.client)
        servers.ends.callback(end, self.client)

    def section_of(self, node):
        return self.section_at(node.name, node.folder / "raft")

    def section_at(self, name, folder):
        partners = [address for other, address in self.addresses.items() if other != name]
        return {"raft": {"self_addr": self.addresses[name], "partner_addrs": partners, "data_dir": str(folder), "password": SECRET}}

    def call(self, *request):
        print(json.dumps(request), file=self.client.stdin, flush=True)
        return json.loads(self.client.stdout.readline())

    def keys(self, prefix):
        return {key.removeprefix(prefix): stored["value"] for key, stored in self.call("get", prefix, True).items()}

    def put(self, key, value):
        if not self.call("set", key, value):
            raise RuntimeError(f"Raft did not store {key}")

    def version(self):
        command = [self.programs / "python", "-c", "from pysyncobj.version import VERSION; print(VERSION)"]
        return "pysyncobj " + subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()

    def lose_majority(self, lab):
        """Two servers remain at most. The leader and the node whose configuration leads to the cluster are spared."""
        running = [node for node in lab.nodes.values() if node.runs()]
        spared = [node for node in running if node.name == lab.leader() or node.configuration == lab.configuration]
        for controller in self.controllers:
            end(controller)
        if len(running) == 3:
            next(node for node in running if node not in spared).kill()


STORES = {"raft": Raft}
