"""What can befall a cluster, and in which state: the situations of `run.py`.

A question names members by their place: `{leader}`, `{standby}` (the synchronous one, if there is one) and `{other}`.
"""
import contextlib
import dataclasses
import json
import subprocess
import time
import typing

from harness.lab import ELECTION_SECONDS, LOOP_WAIT_SECONDS
from harness.network import is_available
from harness.servers import HOST, end, wait_for
from harness.steps import FAILSAFE
from harness.stimuli import ENVIRONMENT, meanwhile, perform, psql, sql

SYNC, QUORUM = {'synchronous_mode': True}, {'synchronous_mode': 'quorum'}
STRICT = {**SYNC, 'synchronous_mode_strict': True}


@dataclasses.dataclass
class Situation:
    """A question, what then happens, and in which state of the cluster."""
    question: str
    # Returns who leads then.
    happen: typing.Callable
    # Each holds until everything is over.
    states: tuple = ()
    settings: dict = dataclasses.field(default_factory=dict)
    # Whether the leader writes a lot meanwhile.
    is_busy: bool = False
    # For a question about a change of settings: what the answer contains.
    says: str = ''
    # Whether it befalls a standby cluster of the other one.
    is_standby: bool = False

    def __str__(self):
        settings = [f'{name}={json.dumps(value)}' for name, value in self.settings.items()]
        states = [getattr(state, 'words', state.__name__) for state in self.states]
        kinds = ['busy'] * self.is_busy + ['standby cluster'] * self.is_standby
        return ', '.join([self.question.removeprefix('predict '), *states, *settings, *kinds])

    def exists_in(self, release):
        is_old = int(release.split('.')[0]) < 4
        return not (is_old and self.settings.get('synchronous_mode') == 'quorum') and (is_available() or self.happen is not cut_off)

    @contextlib.contextmanager
    def state(self, lab, names):
        with contextlib.ExitStack() as stack:
            for state in self.states:
                stack.enter_context(state(lab, names))
            yield

    @staticmethod
    def undo(lab, _):
        """Starts what was stopped."""
        for node in lab.nodes.values():
            if not node.runs() and not node.is_down:
                node.start()

    def differences(self, answer, seen):
        """In which respects a change of settings did something else than it was said to do."""
        texts = '; '.join(consequence['text'] for consequence in answer['consequences'])
        if self.says not in texts:
            yield f'the answer does not contain {self.says!r}, but {texts!r}'
        if seen['lost'] and not any(word in texts for word in ('los', 'discarded')):
            yield f'{seen["lost"]} commits are lost; predicted: {texts}'


def kill_leader():
    """A leader that is killed while it writes a lot."""
    return Situation('predict crash', lose_at_once, is_busy=True)


class Load:
    """The leader writes a lot meanwhile, if it `is_busy`."""

    def __init__(self, lab, is_busy):
        self.lab, self.is_busy = lab, is_busy

    def __enter__(self):
        if self.is_busy:
            text = ('DO $$ BEGIN LOOP INSERT INTO load SELECT md5(random()::text) FROM generate_series(1, 20); COMMIT; '
                    'PERFORM pg_sleep(.002); END LOOP; END $$')
            leader = self.lab.nodes[self.lab.leader()]
            sql(leader, 'TRUNCATE load')
            self.process = subprocess.Popen(psql(leader, text), env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                            stderr=subprocess.DEVNULL)
            time.sleep(LOOP_WAIT_SECONDS)

    def __exit__(self, *_):
        if self.is_busy:
            end(self.process)


# What happens. Each returns who leads then.

def next_leader(lab, before):
    """Who takes over; `None`: nobody."""
    with contextlib.suppress(TimeoutError):
        return wait_for(lambda: lab.leader() not in (before, None) and lab.leader(), 'another leader', ELECTION_SECONDS)


def leader_after(lab, before, lost):
    """Who leads when these are lost; a leader that is not among them has time to notice."""
    if before in lost:
        return next_leader(lab, before)
    time.sleep(4 * LOOP_WAIT_SECONDS)
    return lab.leader()


def happens_to(*places):
    """Turns what happens to a node into what happens to those in these places."""
    def of(strike):
        def happen(lab, names):
            lost = [names[place] for place in places]
            for name in lost:
                strike(lab.nodes[name])
            return leader_after(lab, names['leader'], lost)
        return happen
    return of


def kill(node):
    node.kill()


def kill_patroni(node):
    perform(node.lab, f'kill-patroni {node.name}')


def shut(node):
    node.shut_down()


lose = happens_to('leader')(kill)
lose_patroni = happens_to('leader')(kill_patroni)
shut_down = happens_to('leader')(shut)
lose_standby = happens_to('standby')(kill)
lose_other = happens_to('other')(kill)
shut_down_standby = happens_to('standby')(shut)
lose_both = happens_to('leader', 'standby')(kill)
lose_standbys = happens_to('standby', 'other')(kill)


def lose_at_once(lab, names):
    """The keys of the leader that is killed vanish at once, not after `ttl`."""
    leader = names['leader']
    lab.nodes[leader].kill()
    perform(lab, f'expire {leader}')
    return next_leader(lab, leader)


def lose_postgres(lab, names):
    perform(lab, f'kill-postgres {names["leader"]}')
    time.sleep(3 * LOOP_WAIT_SECONDS)
    return lab.leader()


def freeze(lab, names):
    """Patroni and every process of PostgreSQL."""
    with meanwhile(lab, 'freeze', names['leader']):
        successor = next_leader(lab, names['leader'])
    time.sleep(LOOP_WAIT_SECONDS)
    if lab.leader() == names['leader'] and (mode := json.loads(lab.keys()['config']).get('synchronous_mode')):
        # PTB172: it has overwritten the leader key, and leaves the successor's /sync as it is for ever.
        lab.set(synchronous_mode=False)
        time.sleep(3 * LOOP_WAIT_SECONDS)
        lab.set(synchronous_mode=mode)
    return successor


def freeze_patroni(lab, names):
    """Patroni alone."""
    with meanwhile(lab, 'freeze-patroni', names['leader']):
        return next_leader(lab, names['leader'])


def cut_off(lab, names, place='leader'):
    """The node's cable is pulled until another one leads."""
    with meanwhile(lab, 'isolate', names[place]):
        return leader_after(lab, names['leader'], [names[place]])


def restart(place):
    def happen(lab, names):
        perform(lab, f'restart {names[place]}')
        return lab.leader()
    return happen


def outage(seconds):
    """Stops the DCS for so long."""
    def happen(lab, _):
        for words in ('stop-dcs', f'wait {seconds * 1000}', 'start-dcs'):
            perform(lab, words)
        # A leader that has given up may begin its demotion only now.
        time.sleep(LOOP_WAIT_SECONDS)
        return wait_for(lab.leader, 'a leader', ELECTION_SECONDS)
    return happen


def change_leader(kind, place):
    """Asks the leader for it."""
    def happen(lab, names):
        perform(lab, f'{kind} {names[place]}')
        return wait_for(lab.leader, 'a leader', ELECTION_SECONDS)
    return happen


def configure(**settings):
    def happen(lab, _):
        lab.set(**settings)
        time.sleep(2 * LOOP_WAIT_SECONDS)
        return wait_for(lab.leader, 'a leader', ELECTION_SECONDS)
    happen.settings = settings
    return happen


def become_standby(lab, _):
    """Of the cluster of which it was one at first."""
    return configure(standby_cluster=lab.settings['standby_cluster'])(lab, _)


# States. Each is a context manager.

def state(words):
    def of(function):
        manager = contextlib.contextmanager(function)
        manager.words = words
        return manager
    return of


def down(place):
    @state(f'{place} is down')
    def holds(lab, names):
        node = lab.nodes[names[place]]
        node.shut_down()
        node.is_down = True
        wait_for(lambda: f'members/{node.name}' not in lab.keys(), 'the end of its key', ELECTION_SECONDS)
        lab.wait_until_healthy()
        yield
        node.is_down = False
        node.start()
    return holds


def just_died(place):
    @state(f'{place} has just died')
    def holds(lab, names):
        lab.nodes[names[place]].kill()
        yield
    return holds


@state('the leader is dead behind its key')
def dead_leader(lab, names):
    """Long enough for its key to show it, which is all that shows it before 3.0.4."""
    lab.nodes[names['leader']].kill()
    time.sleep(lab.settings['loop_wait'] + lab.settings['retry_timeout'] + 1)
    yield


@state('it hangs instead')
def hangs_instead(*_):
    yield


def tagged(place, **tags):
    @state(f'{place} {json.dumps(tags)}')
    def holds(lab, names):
        lab.nodes[names[place]].tag(**tags)
        yield
        lab.nodes[names[place]].tag()
    return holds


@state('other replicates from standby')
def cascading(lab, names):
    with tagged('other', replicatefrom=names['standby'])(lab, names):
        yield


def unanswering(place):
    """Its Patroni hangs."""
    @state(f'Patroni of {place} hangs')
    def holds(lab, names):
        with meanwhile(lab, 'freeze-patroni', names[place]):
            yield
    return holds


def lagging(place):
    """It has stopped to receive WAL, and is more than `maximum_lag_on_failover` behind."""
    @state(f'{place} lags')
    def holds(lab, names):
        with meanwhile(lab, 'stall', names[place]):
            perform(lab, 'write 4000000')
            time.sleep(2 * LOOP_WAIT_SECONDS)
            yield
    return holds


def replay_paused(place):
    @state(f'replay of {place} is paused')
    def holds(lab, names):
        node = lab.nodes[names[place]]
        sql(node, 'SELECT pg_wal_replay_pause()')
        time.sleep(LOOP_WAIT_SECONDS)
        yield
        with contextlib.suppress(subprocess.SubprocessError):
            sql(node, 'SELECT pg_wal_replay_resume()')
    return holds


def configured(place, words, **changes):
    @state(f'{place} {words}')
    def holds(lab, names):
        node = lab.nodes[names[place]]
        node.reload(**{name: change(lab, names) if callable(change) else change for name, change in changes.items()})
        time.sleep(2 * LOOP_WAIT_SECONDS)
        yield
        node.reload()
        time.sleep(2 * LOOP_WAIT_SECONDS)
    return holds


def unwatched(place, device):
    """It requires a watchdog at a device that is none."""
    return configured(place, f'requires the watchdog {device}', watchdog={'mode': 'required', 'device': device})


@state('paused')
def paused(lab, _):
    lab.set(pause=True)
    wait_for(lambda: all(node.status().get('pause') for node in lab.nodes.values()), 'the pause')
    yield
    # A primary that still runs leads again before others race.
    with contextlib.suppress(TimeoutError):
        wait_for(lab.leader, 'a leader', 5 * LOOP_WAIT_SECONDS)
    lab.set(pause=False)
    wait_for(lambda: not any(node.status().get('pause') for node in lab.nodes.values()), 'the end of the pause')


@state('0.2 s after a switchover')
def just_moved(lab, names):
    # Without a candidate: 4.0.5 refuses any in quorum mode.
    perform(lab, 'request')
    wait_for(lambda: lab.leader() not in (None, names['leader']), 'the switchover', ELECTION_SECONDS)
    time.sleep(.2)
    yield


@state('other has just got another name')
def renamed(lab, names):
    """The key of its old name lives on."""
    node = lab.nodes[names['other']]
    old = node.name
    node.shut_down()
    node.name = 'pg9'
    lab.note('rename', old, node.name)
    node.configure()
    node.start()
    wait_for(lambda: 'members/pg9' in lab.keys(), 'its new key', ELECTION_SECONDS)
    lab.nodes = {it.name: it for it in lab.nodes.values()}
    yield
    node.shut_down()
    node.name = old
    node.configure()
    node.start()
    lab.nodes = {it.name: it for it in lab.nodes.values()}


def address_of(place):
    return lambda lab, names: lab.nodes[names[place]].rest


def dead_address(lab, _):
    return f'{HOST}:{lab.servers.free_port()}'


QUICK = [
    Situation('predict restart', restart('leader')),
    Situation('predict crash --what postgres', lose_postgres),
    Situation('predict dcs-outage --for 2s', outage(2)),
    Situation('predict dcs-outage --for 12s', outage(12)),
    Situation('predict shutdown', shut_down),
]
SITUATIONS = [
    *QUICK,
    Situation('predict crash --what host', lose, is_busy=True),
    Situation('predict crash --what patroni', lose_patroni),
    Situation('predict crash --what freeze', freeze),
    Situation('predict crash --what patroni', freeze_patroni, (hangs_instead,)),
    Situation('predict crash {standby}', lose_both, (dead_leader,)),
    Situation('predict partition', cut_off),
    Situation('predict partition {standby}', lambda lab, names: cut_off(lab, names, 'standby')),
    Situation('predict crash {standby}', lose_standby),
    Situation('predict restart {standby}', restart('standby')),
    Situation('predict crash', lose, (replay_paused('standby'),), is_busy=True),
    Situation('predict crash', lose, (lagging('other'),)),
    Situation('predict crash', lose, (lagging('standby'), lagging('other'))),
    Situation('predict switchover --leader {leader} --candidate {other} --via api', change_leader('switchover', 'other'), (lagging('other'),)),
    Situation('predict crash', lose, (down('standby'),)),
    Situation('predict crash', lose, (just_died('standby'),)),
    Situation('predict crash', lose, (paused,)),
    Situation('predict shutdown', shut_down, (paused,)),
    Situation('predict dcs-outage --for 12s', outage(12), (paused,)),
    Situation('predict crash', lose, (tagged('standby', nofailover=True),)),
    Situation('predict crash', lose, (cascading,), is_busy=True),
    Situation('predict crash', lose, (just_moved,)),
    Situation('predict switchover --leader {leader} --candidate {other} --via api', change_leader('switchover', 'other'), (just_moved,)),
    Situation('predict crash', lose, (unwatched('standby', '/nowhere'),)),
    Situation('predict crash', lose, (unwatched('standby', '/dev/null'),)),
    Situation('predict crash', lose, (renamed,)),
    Situation('predict crash', lose, (configured('other', 'announces the address of standby', rest=address_of('standby')),)),
    Situation('predict crash', lose, (configured('other', 'announces the address of leader', rest=address_of('leader')),)),
    Situation('predict crash', lose, (configured('other', 'announces a dead address', rest=dead_address),)),
    Situation('predict dcs-outage --for 4s', outage(4)),
    Situation('predict dcs-outage --for 8s', outage(8)),
    Situation('predict dcs-outage --for 60s', outage(60)),
    Situation('predict dcs-outage --for 30s', outage(30), settings=FAILSAFE),
    Situation('predict dcs-outage --for 12s', outage(12), (just_died('standby'),), FAILSAFE),
    Situation('predict dcs-outage --for 12s', outage(12), (unanswering('standby'),), FAILSAFE),
    Situation('predict crash', lose, settings=FAILSAFE),
    Situation('predict partition', cut_off, settings=FAILSAFE),
    Situation('predict crash', lose, settings=SYNC, is_busy=True),
    Situation('predict crash {standby}', lose_standby, settings=SYNC),
    Situation('predict crash {leader} {standby}', lose_both, settings=SYNC),
    Situation('predict crash --what freeze', freeze, settings=SYNC),
    Situation('predict partition', cut_off, settings=SYNC),
    Situation('predict shutdown {standby}', shut_down_standby, settings=SYNC),
    Situation('predict crash', lose, (just_moved,), SYNC),
    Situation('predict crash', lose, (replay_paused('standby'),), SYNC, is_busy=True),
    Situation('predict failover --candidate {other} --via api', change_leader('failover', 'other'), settings=SYNC),
    Situation('predict crash {standby} {other}', lose_standbys, settings=STRICT),
    Situation('diff --set synchronous_mode_strict=false', configure(synchronous_mode_strict=False), (down('other'), down('standby')),
              STRICT, says='writes continue'),
    Situation('predict crash', lose, settings=QUORUM, is_busy=True),
    Situation('predict crash {standby}', lose_standby, settings=QUORUM),
    Situation('predict crash {leader} {standby}', lose_both, settings=QUORUM),
    Situation('predict partition', cut_off, settings=QUORUM),
    Situation('predict crash', lose, (just_moved,), QUORUM),
    Situation('predict switchover --leader {leader} --candidate {other} --via api', change_leader('switchover', 'other'), settings=QUORUM),
    Situation('predict crash', lose, is_standby=True),
    Situation('predict partition', cut_off, is_standby=True),
    Situation('predict dcs-outage --for 12s', outage(12), is_standby=True),
    Situation('diff --set standby_cluster=null', configure(standby_cluster=None), says='promot', is_standby=True),
    Situation('diff --set standby_cluster.host={upstream} --set standby_cluster.port=5432', become_standby,
              settings={'standby_cluster': None}, says='demot', is_standby=True),
]
