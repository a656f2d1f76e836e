"""etcd with three servers: 3.5 with users, and the system's with both APIs."""

from harness import programs
from harness.servers import Etcd, Etcd2, has_api_2


def with_users(suite):
    def start(servers):
        etcd = Etcd(servers, count=3, programs=programs.etcd(suite))
        etcd.require_login("readwrite")
        return etcd

    return start


STORES = {
    "etcd3": lambda servers: Etcd(servers, count=3),
    "etcd3-trixie-users": with_users("trixie"),
    # The newest release in Debian. 3.5.28 to 3.5.31 tell their status only to root.
    "etcd3-sid-users": with_users("sid"),
}
if has_api_2():
    STORES["etcd2"] = lambda servers: Etcd2(Etcd(servers, count=3))
