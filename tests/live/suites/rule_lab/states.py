"""Makes the states that examples show, where a configuration alone does not. Each function gets a scene."""
import os
import pathlib
import signal
import time

from harness.network import run
from harness.servers import end, wait_for
from suites.rule_lab.observations import all_stream, is_synchronous
from suites.rule_lab.sandbox import give_to_postgres
from suites.rule_lab.scene import PREFIX

# Patroni has acted on a change after this time.
LOOPS_SECONDS = 3


def plain_file_as_watchdog(_):
    pathlib.Path('/dev/watchdog').touch()
    give_to_postgres('/dev/watchdog')


def etcd_user(scene):
    """Creates the user of the example's variables."""
    user, password = (scene.first.variables[f'PATRONI_ETCD3_{name}'] for name in ('USERNAME', 'PASSWORD'))
    scene.site.etcd.ctl('user', 'add', f'{user}:{password}')
    scene.site.etcd.checked('user', 'grant-role', user, 'patroni')


def settle(scene):
    wait_for(lambda: scene.member(scene.first).get('role') == 'primary', 'the leader')
    wait_for(lambda: all_stream(scene) and all(scene.member(node).get('replication_state') for node in scene.nodes[1:]), 'the replicas')


def crash_leader(scene):
    """The leader key is deleted, so that nobody has to wait for its ttl."""
    scene.first.kill()
    for key in ('leader', f'members/{scene.first.name}'):
        scene.site.etcd.delete(PREFIX + key)


def crash_with_lag(scene):
    """The leader crashes while its replica is some 20 MiB behind."""
    settle(scene)
    receiver = int(scene.last.sql('SELECT pid FROM pg_stat_wal_receiver'))
    os.kill(receiver, signal.SIGSTOP)
    position = int(scene.first.sql("SELECT pg_logical_emit_message(true, 'lab', repeat('x', 20 << 20)) - '0/0'"))
    wait_for(lambda: position <= scene.key('status').get('optime', 0), 'the position of the leader in /status')
    crash_leader(scene)
    os.kill(receiver, signal.SIGCONT)


def restart_postgres(scene):
    settle(scene)
    time.sleep(LOOPS_SECONDS)
    scene.restart_status = scene.first.ask('POST', '/restart')[0]


def restart_patroni(scene):
    end(scene.first.process, signal.SIGTERM)
    scene.first.start()


def on_leader(action):
    """An action on the first node, as soon as it leads."""
    def act(scene):
        settle(scene)
        action(scene.first)
    return act


def sql(*statements):
    def act(node):
        for statement in statements:
            if node.sql(statement) is None:
                raise RuntimeError(f'{statement} failed')
    return on_leader(act)


def shell(script):
    """Runs as the user postgres in the data directory."""
    return on_leader(lambda node: run(*node.host.inside('postgres'), 'sh', '-c', f'cd {node.data} && {script}'))


def alter_system(name, value=None):
    return sql(f"ALTER SYSTEM SET {name} = '{value}'" if value else f'ALTER SYSTEM RESET {name}', 'SELECT pg_reload_conf()')


def lower_wal_level_below_a_slot(scene):
    sql("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")(scene)
    scene.first.ctl('edit-config', '-p', 'wal_level=replica', '--force')


def crash_with_a_synchronous_standby(scene):
    wait_for(lambda: is_synchronous(scene), 'a synchronous standby')
    crash_leader(scene)


def bind_replica_to_loopback(scene):
    (scene.last.directory / 'loopback.yml').write_text('restapi: {listen: "127.0.0.1:8008"}')


def bind_replica_to_its_address(scene):
    (scene.last.directory / 'loopback.yml').unlink()
    scene.last.process.send_signal(signal.SIGHUP)


def hide_tags(node):
    (node.directory / 'untagged.yml').write_text('tags: null')


def remove_tags_of_replica(scene):
    hide_tags(scene.last)
    scene.first.ctl('reload', 'demo', scene.last.name, '--force')


def leader_without_tags(scene):
    """A node with nofailover does not take the leader key, so it gets its tags only when it leads."""
    hide_tags(scene.first)


def tag_leader_and_restart_replica(scene):
    settle(scene)
    (scene.first.directory / 'untagged.yml').unlink()
    scene.first.process.send_signal(signal.SIGHUP)
    wait_for(lambda: scene.member(scene.first).get('tags', {}) == scene.first.settings['tags'], 'the tags of the leader')
    scene.last.kill()
    time.sleep(LOOPS_SECONDS)
    scene.last.start()


def promote_during_pause(scene):
    settle(scene)
    scene.first.ctl('pause', '--wait')
    scene.last.sql('SELECT pg_promote()')


def lock_out_replicas(scene):
    settle(scene)
    scene.first.sql('ALTER ROLE replicator NOLOGIN')
    scene.first.sql('SELECT pg_terminate_backend(pid) FROM pg_stat_replication')


def pause_replay(scene):
    """Patroni would resume the replay if the cluster were not paused."""
    wait_for(lambda: is_synchronous(scene), 'a synchronous standby')
    scene.first.ctl('pause', '--wait')
    scene.last.sql('SELECT pg_wal_replay_pause()')


def second_address_of_leader(address):
    return lambda scene: run('ip', '-n', scene.first.host.name, 'address', 'replace', f'{address}/24', 'dev', 'eth0')
