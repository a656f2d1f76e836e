"""The scenarios that run the script of a major `plan upgrade`."""

from harness.runner import expect
from suites.rebuild_lab.plans import Plan

# An upgrade must keep these, although initdb has other defaults.
FIXED = "SELECT current_setting('data_checksums'), current_setting('wal_segment_size'), current_setting('server_encoding')"


def release(site, major):
    return site.primary.must(f"{site.primary.bin_dir(major)}/pg_config --version").split()[1]


def upgrade(site, major, mode):
    """Rolls the first attempt back, and finishes the second."""
    site.back_up()
    site.settle()
    settings, fixed = site.settings(), site.execute(site.leader(), FIXED)
    arguments = "upgrade", "--to", release(site, major), "--mode", mode

    Plan(site, *arguments).abandon()
    site.expect_health(site.major, settings)
    plan = Plan(site, *arguments)
    plan.rehearse()
    plan.look()
    plan.finish()
    site.follow(major)
    site.expect_health(major, settings)
    found = site.execute(site.leader(), FIXED)
    expect(found == fixed, f"checksums, WAL segment size and encoding were {fixed}, and are now {found}")


def link(site, _):
    """upgrades from 15 to 18 with links, without checksums, and with the version in data_dir"""
    site.open(versioned=True, initdb=())
    upgrade(site, 18, "link")


def copy(site, _):
    """upgrades from 13 to 16 by copying, in strict mode, with small WAL segments and the same data_dir"""
    site.open(plain_ssh=True, synchronous=True, initdb=("data-checksums", {"wal-segsize": "4"}))
    site.set({"synchronous_mode_strict": True})
    upgrade(site, 16, "copy")


def spread_out(site, _):
    """upgrades from 16 to 18 with a configuration directory, a WAL directory and a tablespace"""
    site.open(versioned=True)
    site.spread_out()
    upgrade(site, 18, "link")


def guards(site, _):
    """stops at paths that the user has not changed, and refuses a rollback onto linked files that were used"""
    site.open()
    site.back_up()
    site.settle()
    leader, replica = site.leader(), site.replicas()[0]
    # No replacement of text can change a path that YAML spells with an escape.
    replica.file.write_text(replica.file.read_text().replace('postgresql-15/bin"', 'postgresql-15/bi\\x6e"'))
    plan = Plan(site, "upgrade", "--to", release(site, 18), "--mode", "link")
    run = plan.execute("--cutover", configure=lambda: "done")
    expect(run.code == 1 and "postgresql.bin_dir is not" in run.output, "the script went on with the old bin_dir")
    pg_ctl = f"{leader.bin_dir(18)}/pg_ctl -D {leader.data}"
    leader.must(f"{pg_ctl} -l by-hand.log start && {pg_ctl} stop")
    expect(plan.execute("--rollback").code != 0, "the rollback did not refuse")
    expect((leader.data / "PG_VERSION").read_text() == "18\n", "the rollback has touched the new data directory")
