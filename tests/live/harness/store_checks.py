"""What patrolint has to say about a recorded cluster, whichever DCS holds it."""
from harness.servers import Recorded, commands, patrolint

RECORDED = 'quorum-405-3n-nc1'


class StoreChecks:
    """Assertions for a `unittest.TestCase` that has `servers`."""
    # Further arguments of each run.
    transport = ()

    def predict(self, *way):
        """The prediction of a switchover to pg2, which the leader refuses; and what was told on standard error."""
        outcome = patrolint('predict', 'switchover', '--candidate', 'pg2', *way, '--format', 'json', *self.transport)
        self.assertEqual(('refused', 'leader', 1), (outcome.json['verdict'], outcome.json['gate'], outcome.code), outcome.stderr)
        return outcome

    def assert_works(self, store, *way):
        """Every command tells something and complains of nothing; nothing is written, and of the members nothing is asked for
        but what they tell."""
        recorded = Recorded(self.servers, RECORDED).load(store)
        before = store.revision(), store.keys('/')
        self.assertEqual('', self.predict(*way).stderr)
        for command in commands(*way):
            outcome = patrolint(*command, *self.transport)
            self.assertIn(outcome.code, (0, 1), outcome.text)
            self.assertNotRegex(outcome.stderr, 'warning|error')
        self.assertEqual(before, (store.revision(), store.keys('/')))
        for member in recorded.members.values():
            self.assertIn('GET /patroni', member.requests)
            self.assertEqual([], [request for request in member.requests if not request.startswith('GET ')])

    def assert_fails(self, reason, *way):
        outcome = patrolint('predict', 'crash', *way, *self.transport)
        self.assertEqual((2, ''), (outcome.code, outcome.stdout))
        self.assertRegex(outcome.stderr, reason)

    def assert_empty(self, *way):
        """The DCS answers without a key of the cluster, which is a state of that cluster."""
        outcome = patrolint('status', '--format', 'json', *way, *self.transport)
        self.assertEqual((1, 'critical'), (outcome.code, outcome.json['assessment']['verdict']), outcome.stderr)
        self.assertIn('PTL495', [finding['code'] for finding in outcome.json['findings']])
        return outcome
