"""The scenarios on a site in Debian's layout, with a tablespace, TLS, passwords, sudo and a repository host."""

import time

from harness.runner import expect
from suites.rebuild_lab.debian_host import TABLESPACE
from suites.rebuild_lab.plans import Plan, undisturbed
from suites.rebuild_lab.restores import printed_command
from suites.rebuild_lab.upgrades import release

ORDERS = "SELECT md5(string_agg(note, ',' ORDER BY note)) FROM orders"


def back_up_by_hand(site, major):
    def answer():
        site.repository_host.use(major)
        site.back_up()
        return "done"

    return answer


def expect_layout(site):
    for member in site.members:
        found = site.execute(member, "SHOW ssl", "SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'fast'").split()
        expect(found == ["on", TABLESPACE], f"ssl and the tablespace of {member.name} are {found}")


def restore(site, _):
    """gets a dropped table back while the client writes, rolls a cutover back, and then cuts over"""
    site.open()
    site.back_up()
    leader, settings = site.leader(), site.settings()
    moment, orders = site.ledger.marks(1)[0], site.execute(leader, ORDERS)
    with undisturbed(site):
        site.execute(leader, "DROP TABLE orders")
        plan = Plan(site, "restore", "--to", moment.time)
        dump = printed_command(plan.rehearse().output, "pg_dump").replace("DATABASE", "postgres").replace("TABLE", "orders")
        expect(site.run_on(site.desk, "sh", "-c", dump).code == 0, f"{dump} failed")
        leader.must(f"psql -Xq -v ON_ERROR_STOP=1 <<'DUMP'\n{(site.desk.home / 'table.sql').read_text()}\nDUMP")
        plan.roll_back()
    expect(site.execute(leader, ORDERS) == orders, "the table has not come back")
    site.ledger.expect_rows()
    for member in site.members:
        left = member.must(f"find {member.data.parent} /srv/fast -name '*restore-*'")
        expect(not left, f"the copy has left {left} on {member.name}")

    Plan(site, "restore", "--to", moment.time).abandon()
    site.expect_health(site.major, settings)
    expect_layout(site)
    timeline = site.timeline()
    Plan(site, "restore", "--to", moment.time).finish(back_up=back_up_by_hand(site, site.major))
    site.expect_health(site.major, settings, moment, timeline)
    expect_layout(site)


def upgrade(site, _):
    """rolls an upgrade from 15 to 18 back, and then finishes one; the script edits root's files"""
    site.open()
    site.back_up()
    site.settle()
    settings, arguments = site.settings(), ("upgrade", "--to", release(site, 18))
    files = [path.read_text() for member in site.members for path in (member.file, member.archiver)]
    plan = Plan(site, *arguments)
    plan.rehearse()
    plan.abandon()
    expect([path.read_text() for member in site.members for path in (member.file, member.archiver)] == files, "a file is not as it was")
    site.expect_health(site.major, settings)
    Plan(site, *arguments).finish(back_up=back_up_by_hand(site, 18))
    site.follow(18)
    site.expect_health(18, settings)
    expect_layout(site)


def downtime(site, _):
    """prints the downtime of a cutover with 2 GiB of data and 1 GiB of WAL"""
    site.open()
    moment = site.prepare_large_restore()
    settings, timeline, plan = site.settings(), site.timeline(), Plan(site, "restore", "--to", moment.time)
    plan.rehearse()
    began = time.monotonic()
    plan.finish(back_up=back_up_by_hand(site, site.major))
    site.ledger.advance()
    print(f"The longest time without a commit was {site.ledger.longest_gap(began):.1f} s.", flush=True)
    site.expect_health(site.major, settings, moment, timeline)
