"""Says for each rule that can be an error where real servers show it, or why none do."""
import collections
import re

from harness.servers import LIVE, TOP, patrolint
from suites.rule_lab import page
from suites.rule_lab.cases import CASES

# A recording of real servers, below fixtures, on which the rule has to report an error.
RECORDINGS = {
    'PTL148': 'faults/replication-slots-used-up/cluster.txt',
    'PTL401': 'faults/bootstrap-library-missing/cluster.txt',
    'PTL403': 'faults/primary-disk-full/cluster.txt',
    'PTL405': 'captured/all-replicas-nofailover-415',
    'PTL418': 'faults/base-conf-syntax-error/cluster.txt',
    'PTL450': 'captured/strict-no-standby-415',
    'PTL476': 'present/leader-dead.tar.zst',
    'PTL477': 'present/leader-without-patroni.tar.zst',
    'PTL478': 'present/connections-used-up.tar.zst',
    'PTL491': 'outputs/psql/lost-slot.txt',
    'PTL495': 'present/etcd-empty.tar.zst',
    'PTL497': 'present/etcd-down.tar.zst',
    'PTL501': 'captured/failsafe-415-etcd-down',
    'PTL529': 'outputs/etcdctl-3.5/nospace.txt',
    'PTL801': 'captured/mixed-leader-405',
}
# A live suite that expects the rule's finding on real servers.
SUITES = {'PTL452': 'outage.py', 'PTL510': 'etcd.py', 'PTL511': 'consul.py'}
SUITES |= dict.fromkeys(('PTL725', 'PTL727', 'PTL728'), 'rebuild_lab/first_use.py')


def is_error_in(code, recording):
    report = patrolint('check', '--isolated', '--select', code, '--format', 'json', TOP / 'fixtures' / recording).json
    return any((finding['code'], finding['severity']) == (code, 'error') for finding in report.get('findings', []))


def proofs():
    """Yields a code, the kind of its proof, and the place; the strongest kind comes first."""
    for case in CASES:
        yield case.code, 'in the rule lab', case.observation.what
    for module in sorted((LIVE / 'suites/hazard_lab').glob('*.py')):
        for code in re.findall(r"^@hazard\('(\w+)'", module.read_text(), re.MULTILINE):
            yield code, 'in the hazard lab', module.name
    yield from ((code, 'in another live suite', suite) for code, suite in SUITES.items() if code in (LIVE / 'suites' / suite).read_text())
    yield from ((code, 'in a recording', recording) for code, recording in RECORDINGS.items() if is_error_in(code, recording))


def check(verbose):
    """Prints the rules that have no account, or two that contradict each other. Returns whether there are none."""
    shown, counts, complaints = {}, collections.Counter(), []
    for code, *proof in proofs():
        shown.setdefault(code, proof)
    for code, front_matter in page.front_matters().items():
        if not page.can_be_error(front_matter):
            continue
        reason = page.field(front_matter, 'not_reproduced')
        kind, place = shown.get(code) or (('not reproduced', reason) if reason else ('without an account', ''))
        counts[kind] += 1
        if verbose:
            print(f'{code}  {kind:22} {place}')
        if code in shown and reason:
            complaints.append(f'{code} is shown {kind} ({place}); remove not_reproduced from its page')
        if code not in shown and not reason:
            complaints.append(f'{code} is not shown on real servers; add a case to cases.py, or not_reproduced to its page')
    print(*complaints, f'{counts.total()} error rules: ' + ', '.join(f'{count} {kind}' for kind, count in counts.most_common()), sep='\n')
    return not complaints
