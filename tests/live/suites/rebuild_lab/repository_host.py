"""The host with pgBackRest's repository. It is no member, and pgBackRest uses ssh in both directions."""

from suites.rebuild_lab.debian_host import data_directory
from suites.rebuild_lab.debian_system import REPOSITORY_OWNER, DebianSystem

CONFIGURATION, REPOSITORY = "/etc/pgbackrest/pgbackrest.conf", "/srv/pgbackrest"
# The backups that a plan takes must not expire the first one.
ON_REPOSITORY_HOST = f"""[global]
repo1-path={REPOSITORY}
repo1-retention-full=9
start-fast=y
compress-type=lz4

[demo]
"""
ON_MEMBER = """[global]
repo1-host={address}
compress-type=lz4

[demo]
pg1-path={data}
"""


class RepositoryHost(DebianSystem):
    """`shell` and `must` run as the user pgbackrest, who owns the repository."""

    def __init__(self, site):
        super().__init__(site, "repository", site.network.host(), REPOSITORY_OWNER)
        self.repository = self.add_volume(REPOSITORY, REPOSITORY_OWNER, site.volume_gibibytes)
        self.boot(site.ssh_keys)

    def use(self, major):
        """Writes the members' data directory for this major version into its configuration."""
        members = (f"pg{number}-host={member.address}\npg{number}-path={data_directory(major)}\n"
                   for number, member in enumerate(self.site.members, 1))
        self.write(CONFIGURATION, ON_REPOSITORY_HOST + "".join(members), "root", REPOSITORY_OWNER, 0o640)

    def serve(self, member):
        """Writes the member's configuration of pgBackRest, and returns the lab's path of it."""
        return member.system.write(CONFIGURATION, ON_MEMBER.format(address=self.address, data=member.data), "root", "postgres", 0o640)
