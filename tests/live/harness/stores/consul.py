"""Real Consul: three servers, with ACLs that deny whatever a token is not granted."""

import base64
import json
import os
import pathlib
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
import uuid

from harness import programs
from harness.servers import HOST, SECRET, end, wait_for
from harness.stores import Store

# What Patroni's documentation grants to the daemon.
PATRONI_RULES = """
key_prefix "service/" { policy = "write" }
session_prefix "" { policy = "write" }
service_prefix "" { policy = "write" }
"""


def program():
    return programs.from_conda_forge("consul", "consul", "consul") / "consul"


class Agent:
    """One process of Consul. With `certificates` it also has `secure_url`; `url` stays open for the tests themselves."""

    def __init__(self, servers, name, settings, certificates=None):
        self.servers, self.name = servers, name
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=servers.folder, prefix=f"consul-{name}-"))
        self.ports = {kind: servers.free_port() for kind in ("http", "serf_lan", "serf_wan", "server")}
        if certificates:
            self.ports["https"] = servers.free_port()
            self.secure_url = f"https://{HOST}:{self.ports['https']}"
            files = {"ca_file": certificates.authority, "cert_file": certificates.server, "key_file": certificates.server_key}
            settings = {**settings, **{setting: str(path) for setting, path in files.items()}}
        self.host = f"{HOST}:{self.ports['http']}"
        self.url = f"http://{self.host}"
        self.raft_address = f"{HOST}:{self.ports['server']}"
        own = {"node_name": name, "data_dir": str(self.folder / "data"), "ports": {**self.ports, "dns": -1, "grpc": -1}}
        loopback = {"bind_addr": HOST, "client_addr": HOST, "disable_update_check": True, "disable_coordinates": True}
        (self.folder / "agent.json").write_text(json.dumps({**own, **loopback, **settings}))
        self.start()

    def start(self):
        command = [program(), "agent", "-config-file", self.folder / "agent.json"]
        self.process = self.servers.start(command, self.folder / "log", env={**os.environ, "CHECKPOINT_DISABLE": "1"})

    def stop(self):
        """Ends it as a crash would."""
        end(self.process)

    def request(self, method, path, body=None, token=SECRET):
        """The status and the body of its answer; the status is `None` if there is no answer."""
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        request = urllib.request.Request(f"{self.url}/v1/{path}", data, {"X-Consul-Token": token}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as answer:
            return answer.code, answer.read().decode()
        except OSError as error:
            return None, str(error)

    def json(self, method, path, body=None):
        status, text = self.request(method, path, body)
        # Autopilot answers with 429 while a server is unhealthy.
        if status not in (200, 429):
            raise RuntimeError(f"{method} {path} of Consul: {status} {text}")
        return json.loads(text)

    def cli(self, *arguments, token=SECRET):
        """Runs the program `consul` against this agent."""
        variables = {"CONSUL_HTTP_ADDR": self.host, "CONSUL_HTTP_TOKEN": token, "CHECKPOINT_DISABLE": "1"}
        return subprocess.run([program(), *arguments], env=variables, capture_output=True, text=True, timeout=60, check=False)


class Consul(Store):
    """One datacenter. Its management token is `SECRET`, and Patroni's is `token`. `primary` is another datacenter that has the ACLs."""

    def __init__(self, servers, count=3, datacenter="dc1", primary=None):
        self.servers, self.datacenter = servers, datacenter
        self.settings = {
            "datacenter": datacenter,
            "primary_datacenter": (primary or self).datacenter,
            "acl": {"enabled": True, "default_policy": "deny", "tokens": {"master": SECRET, "agent": SECRET}},
        }
        # Otherwise a dead server is removed after some seconds, and what a test sees depends on its speed.
        server = {"server": True, "bootstrap_expect": count, "autopilot": {"cleanup_dead_servers": False}}
        if primary:
            server["retry_join_wan"] = [f"{HOST}:{primary.agent.ports['serf_wan']}"]
        self.agents = []
        for number in range(1, count + 1):
            self.agents.append(Agent(servers, f"{datacenter}-server{number}", {**self.settings, **server, **self.join()}))
        self.agent = self.agents[0]
        self.wait()
        self.token = primary.token if primary else self.token_with(PATRONI_RULES)

    def join(self):
        return {"retry_join": [f"{HOST}:{agent.ports['serf_lan']}" for agent in self.agents], "retry_interval": "1s"}

    def wait(self):
        """Until every server is a healthy voter."""

        def is_healthy():
            status, text = self.agent.request("GET", "operator/autopilot/health")
            return status == 200 and sum(server["Voter"] for server in json.loads(text)["Servers"]) == len(self.agents)

        wait_for(is_healthy, "the servers of Consul", 180)

    def client(self, name, certificates=None, **settings):
        """Starts a client agent."""
        agent = Agent(self.servers, name, {**self.settings, **self.join(), **settings}, certificates)
        wait_for(lambda: agent.request("GET", "kv/nothing")[0] == 404, "a client agent of Consul", 120)
        return agent

    def token_with(self, rules):
        """A new token with these rules."""
        policy = {"Name": str(uuid.uuid4()), "Rules": rules}
        # The servers begin with the legacy ACL system, and refuse policies until all have left it.
        wait_for(lambda: self.agent.request("PUT", "acl/policy", policy)[0] == 200, "the ACLs of Consul", 120)
        token = self.agent.json("PUT", "acl/token", {"Policies": [{"Name": policy["Name"]}]})["SecretID"]
        # Without `stale` the leader answers, which may know the token earlier than this server does.
        wait_for(lambda: self.agent.request("GET", "acl/token/self?stale", token=token)[0] == 200, "a token of Consul")
        return token

    @property
    def section(self):
        return {"consul": {"host": self.agent.host, "token": self.token}}

    def put(self, key, value):
        self.agent.json("PUT", "kv" + urllib.parse.quote(key), value.encode())

    def delete(self, key, recurse=False):
        self.agent.json("DELETE", "kv" + urllib.parse.quote(key) + ("?recurse" if recurse else ""))

    def items(self, prefix):
        status, text = self.agent.request("GET", f"kv{urllib.parse.quote(prefix)}?recurse&stale")
        return json.loads(text) if status == 200 else []

    def keys(self, prefix):
        return {f"/{item['Key']}".removeprefix(prefix): base64.b64decode(item["Value"] or "").decode() for item in self.items(prefix)}

    def revision(self):
        """Changes with every write of a key."""
        return [item["ModifyIndex"] for item in self.items("/")]

    def version(self):
        return self.agent.json("GET", "agent/self")["Config"]["Version"]

    def lose_majority(self, lab=None):
        for agent in self.agents[1:]:
            agent.stop()
        wait_for(lambda: self.agent.json("GET", "status/leader") == "", "the end of Consul's leader")


STORES = {"consul": Consul}
