"""The whole HA loop of a node: real Ha.run_cycle(), with the real Postgresql, slots and synchronous replication around it.

Only what leaves the process is replaced: SQL, the commands of PostgreSQL, its files, writes to the DCS. A loop goes on as far as that:
promote, demote, restart and pg_rewind are asked for and do not happen."""
import ast
import atexit
import copy
import inspect
import os
import pathlib
import shutil
import sys
import tempfile
import textwrap
import traceback

import patroni.postgresql as PGMOD
import patroni.postgresql.slots as SLOTS

import run_oracle as O

POSTGRESQL = 160001
# Deep enough for every loop that ends.
FRAMES = 250
for _m in (PGMOD, SLOTS):
    O.patch_clock(_m)


class Rows(list):
    """the rows of a query; up to 3.1 Patroni gets a cursor"""

    def fetchone(self):
        return self[0] if self else None

    fetchall = list.copy

    @property
    def rowcount(self):
        return len(self)


def fields_of_the_monitoring_query():
    """their names in this release, from the list that Postgresql._cluster_info_state_get() gives to zip()"""
    tree = ast.parse(textwrap.dedent(inspect.getsource(PGMOD.Postgresql._cluster_info_state_get)))
    calls = [node for node in ast.walk(tree) if isinstance(node, ast.Call) and getattr(node.func, 'id', None) == 'zip']
    return [name.value for name in calls[0].args[0].elts]


FIELDS = fields_of_the_monitoring_query()


class Quiet:
    """stands for Rewind: nothing has diverged"""
    is_needed = executed = failed = can_rewind_or_reinitialize_allowed = False

    def checkpoint_after_promote(self):
        return True

    def __getattr__(self, name):
        return lambda *a, **kw: None


class LoopPostgresql(PGMOD.Postgresql):
    """the real class on facts of scenario["local"][name]"""
    _facts = {}

    def is_running(self):
        return self._facts.get('running', True)

    def _query(self, sql, *params):
        if sql != self.cluster_info_query:
            return Rows([('on',)] if sql.startswith('SHOW ') else [])
        f = self._facts
        primary, lsn = bool(f.get('primary')), f.get('lsn') or 0
        row = {'timeline': (f.get('timeline') or 1) if primary else 0, 'wal_position': lsn if primary else None,
               'received_tli': None if primary else f.get('timeline'), 'synchronous_commit': 'on',
               'synchronous_standby_names': f.get('synchronous_standby_names') or '',
               'pg_stat_replication': f.get('pg_stat_replication')}
        for name in 'replayed_location', 'received_location', 'replay_lsn', 'receive_lsn':
            row[name] = None if primary else lsn
        return Rows([tuple(row.get(name) for name in FIELDS)])

    def query(self, sql, *params, **kw):
        return self._query(sql, *params)

    def controldata(self):
        return {'Database system identifier': self._facts.get('sysid') or '', "Latest checkpoint's TimeLineID": '1'}

    def pg_isready(self):
        return PGMOD.STATE_REJECT if hasattr(PGMOD, 'STATE_REJECT') else PGMOD.PgIsReadyStatus.REJECT

    def data_directory_empty(self):
        return False

    def get_replica_timeline(self):
        return self._facts.get('timeline')

    def get_history(self, *a):
        return []

    def postmaster_start_time(self):
        return None

    def reload(self, *a, **kw):
        return True

    start = stop = follow = promote = restart = handle_parameter_change = reload


_template = None


def template():
    """Postgresql as its own constructor makes it, on a folder that looks like a data directory"""
    global _template
    if _template is None:
        folder = tempfile.mkdtemp(prefix='oracle-')
        atexit.register(shutil.rmtree, folder, True)
        data = pathlib.Path(folder, 'data')
        (data / 'global').mkdir(parents=True)
        (data / 'global' / 'pg_control').touch()
        (data / 'PG_VERSION').write_text('16')
        section = dict(copy.deepcopy(O.BASE_CONFIG['postgresql']), data_dir=str(data), pgpass=os.path.join(folder, 'pgpass'),
                       retry_timeout=10, bin_dir='/nonexistent', parameters={}, use_unix_socket=False)
        running, LoopPostgresql.is_running = LoopPostgresql.is_running, lambda self: None
        try:
            _template = LoopPostgresql(section, O.NULL_MPP) if O.NULL_MPP is not None and \
                len(inspect.signature(PGMOD.Postgresql.__init__).parameters) > 2 else LoopPostgresql(section)
        finally:
            LoopPostgresql.is_running = running
    return _template


def new_postgresql(name, facts):
    pg = LoopPostgresql.__new__(LoopPostgresql)
    pg.__dict__.update(template().__dict__)
    pg.name, pg._facts = name, facts
    pg._cluster_info_state = {}
    pg._Postgresql__cb_called = True        # this is not the first loop
    pg._major_version = facts.get('pg_version') or POSTGRESQL
    pg._major_version -= pg._major_version % (10000 if pg._major_version >= 100000 else 100)
    pg._sysid = facts.get('sysid') or ''
    pg.config = copy.copy(pg.config)
    pg.config._postgresql = pg
    pg.config.write_postgresql_conf = lambda *a, **kw: None
    pg.config.check_recovery_conf = lambda *a, **kw: (False, False)
    pg.config.recovery_params_match = lambda member: bool(facts.get('follows_remote'))
    pg.slots_handler = SLOTS.SlotsHandler(pg)
    if hasattr(pg, 'sync_handler'):
        pg.sync_handler = pg.sync_handler.__class__(pg)
    pg.set_state(enum('PostgresqlState', 'starting' if facts.get('starting') else 'running' if facts.get('running', True) else 'stopped'))
    role = 'replica' if not facts.get('primary') else 'primary' if hasattr(PGMOD, 'PostgresqlRole') or \
        O.PATRONI_VERSION.startswith('4.') else 'master'
    pg.set_role(enum('PostgresqlRole', role))
    return pg


def enum(kind, value):
    kind = getattr(PGMOD, kind, None)
    return kind(value) if kind else value


class LoopEtcd3(O.OracleEtcd3):
    """a store that takes every write, and shows that of the leader key"""
    raw = {}

    def attempt_to_acquire_leader(self, *a, **kw):
        self.writes.append(['leader', self._name])
        self._client.nodes = O.build_nodes(dict(self.raw, leader=self._name))
        return True

    def taken(self, *a, **kw):
        return True

    touch_member = set_config_value = _write_leader_optime = _write_status = _write_failsafe = _update_leader = initialize = \
        _delete_leader = cancel_initialization = set_history_value = taken


def do_loop(name, before, nodes, raw, facts, tells_where):
    """One loop of this node on the keys *raw*, after it has read *before*: whether it takes the leader key, and the exception that
    ends it."""
    tags = facts.get('tags') or {}
    env = O.Env(name, before, raw.get('config'), facts, tags)
    env.cycle_start()
    env.dcs.__class__ = LoopEtcd3
    env.dcs.raw, env.dcs._client.nodes = raw, nodes
    env.ha.state_handler = env.patroni.postgresql = new_postgresql(name, facts)
    env.ha._rewind = Quiet()
    out = {}
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(FRAMES)           # what recurses without end does so at any limit
    try:
        env.ha._run_cycle()
    except Exception as e:
        out['exception'] = O.exc_text(e)
        if tells_where:
            out['where'] = [frame.name for frame in traceback.extract_tb(e.__traceback__)][1:]
    finally:
        sys.setrecursionlimit(limit)
    out['takes_lock'] = ['leader', name] in env.dcs.writes
    O.TAP.take()
    return out


def do_loops(sc, tells_where):
    """Of every node, as a scenario of gen_loops.py asks for it: `led`, with the leader key as it is, and `unlocked`, once the leader has
    lost it and has come back as a replica."""
    led = sc['dcs']
    unlocked = {key: value for key, value in led.items() if key != 'leader'}
    before, out = O.build_nodes(led), {}
    O.REQUEST._pool.__class__.table = O.rest_table(O.rest_urls(led), sc['rest'])
    for phase, raw in ('led', led), ('unlocked', unlocked):
        nodes = O.build_nodes(raw)
        for name, facts in sorted(sc['local'].items()):
            facts = dict(facts, primary=phase == 'led' and name == led['leader'])
            out.setdefault(phase, {})[name] = do_loop(name, before, nodes, raw, facts, tells_where)
    return out
