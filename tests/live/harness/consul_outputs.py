"""What the program `consul` and its API print, and the states to print it in."""

from harness.servers import wait_for

PREFIX = "service/demo/"


def printed(agent, *arguments):
    ran = agent.cli(*arguments)
    ran.check_returncode()
    return ran.stdout


def dumps(agent):
    """File name → text, for each way to list all keys of the cluster."""
    return {
        "kv-export.json": printed(agent, "kv", "export", PREFIX),
        "kv-get-recurse.txt": printed(agent, "kv", "get", "-recurse", PREFIX),
        "kv-get-recurse-base64.txt": printed(agent, "kv", "get", "-recurse", "-base64", PREFIX),
        "kv-get-recurse-detailed.txt": printed(agent, "kv", "get", "-recurse", "-detailed", PREFIX),
        "kv-get-recurse-detailed-base64.txt": printed(agent, "kv", "get", "-recurse", "-detailed", "-base64", PREFIX),
        "kv-get-recurse-all.txt": printed(agent, "kv", "get", "-recurse"),
        "api-kv.json": agent.request("GET", f"kv/{PREFIX}?recurse")[1],
    }


def server_lists(agent):
    """File name → text, for each way to list the servers."""
    return {
        "members.txt": printed(agent, "members"),
        "members-detailed.txt": printed(agent, "members", "-detailed"),
        "list-peers.txt": printed(agent, "operator", "raft", "list-peers"),
        "api-autopilot-health.json": agent.request("GET", "operator/autopilot/health")[1],
        "api-members.json": agent.request("GET", "agent/members")[1],
    }


def add_other_keys(consul):
    """Consul is rarely Patroni's alone, and its web interface makes a key for each folder."""
    for key, value in (("/apps/", ""), ("/apps/web/port", "80"), ("/service/demo/", ""), ("/zones/a", "name: a\nsize: 1\n")):
        consul.put(key, value)


def stop_follower(consul):
    """Ends a server that neither leads nor is queried, and waits until the others have noticed."""
    leader = consul.agent.json("GET", "status/leader")
    victim = next(agent for agent in consul.agents[1:] if agent.raft_address != leader)
    victim.stop()
    wait_for(lambda: '"failed"' in consul.agent.request("GET", "operator/autopilot/health")[1], "a failed server")
    wait_for(lambda: "failed" in printed(consul.agent, "members"), "a failed member")
    return victim
