#!/usr/bin/env python3
"""Brings a live cluster into a state, and lets the script of each plan carry it out while a client writes.

    tests/live/suites/plans/run.py [--only PATTERN] [--part I/N] [--other-postgresql BIN_DIR]
    tests/live/suites/plans/run.py --quick

The states are those of fixtures/captured, and further ones of trouble. A plan passes if no step is refused, every state is the planned one,
no pause in writes is longer than stated, no commit is lost unannounced, and `plan --check` finds the right step. After a no-go the change
that it names is made, and the plan has to be a go. --quick runs five plans on one cluster, and does not judge times.
"""
import argparse
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import traceback

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from harness.steps import FAILSAFE, STRICT, TWO, play, roles
from harness.writer import COMMIT_SECONDS, Writer
from suites.plans import procedures
from harness.lab import Lab, Node, environment
from harness.servers import HOST, SECRET, Etcd, Servers, binary, part, patrolint, wait_for
from harness.stimuli import perform, sql
from harness.stores.zookeeper import ZooKeeper

# `restart` follows a change of max_connections and max_worker_processes to these values.
EVERY_TASK = ['reboot {leader}', 'restart 50 8', 'switch-site there={other}', 'dcs', 'change-mode {another_mode}', 'change-mode {mode}', 'pause',
              'resume', 'rename {other} renamed', 'add new', 'remove new', 'upgrade --to {release}']
QUICK = ['reboot {leader}', 'change-mode on', 'restart 50 8', 'remove {other}', 'dcs']
RECOVER = ['recover']
# A switchover makes every member connect again, with the new password or certificate.
PASSWORDS = ['change-password replication', 'change-password rewind', 'change-password superuser', 'switchover']
CERTIFICATES = ['renew-certificates', 'renew-certificates --new-authority', 'switchover']
BOTH_LOST = '0 crash S; 0 crash L; 25 wait 0'
DIVERGED = '0 stop S; 0 stop O; 0 write 1000; 2 crash L; 0 expire L; 0 start S; 0 start O; 20 start L; 15 wait 0'


def mix(lab):
    for name in ('pg2', 'pg3'):
        hook(lab, 'upgrade-patroni', name, '4.1.5')
    lab.wait_until_healthy()


def authenticate(lab):
    for node in lab.nodes.values():
        node.restapi = {'authentication': {'username': 'admin', 'password': SECRET}}
        node.reload()


def pause_replay(lab):
    sql(lab.nodes['pg3'], 'SELECT pg_wal_replay_pause()')


def leave_request(lab):
    play(lab, '0 set {"pause": true}; 4 crash O; 0 kill-postgres L; 25 wait 0')
    lab.store.put(lab.prefix + 'failover', json.dumps({'member': 'pg3'}))


def follow(lab):
    """Its standby cluster takes its place."""
    host, port = lab.nodes['pg1'].postgres.split(':')
    standby = Lab(lab.servers, lab.release, nodes=2, settings={'standby_cluster': {'host': host, 'port': int(port)}})
    standby.source = lab
    return standby


def state(title, release, mode, prepare='', tasks=EVERY_TASK, **lab):
    return title, release, mode, prepare, tasks, lab


STATES = [
    state('async-415-3n', '4.1.5', 'off', tasks=[*EVERY_TASK, 'restart 40 8', 'restart 50 6', 'reboot']),
    state('all-replicas-nofailover-415', '4.1.5', 'off', tags={name: {'nofailover': True} for name in ('pg2', 'pg3')}),
    state('failsafe-415-healthy, -after-etcd-restart', '4.1.5', 'off', '4 stop-dcs; 8 start-dcs; 8 wait 0', settings=FAILSAFE),
    state('mixed-leader-405', '4.0.5', 'quorum', mix),
    state('nofailover-415', '4.1.5', 'quorum', tags={'pg3': {'nofailover': True}}),
    state('nosync-415', '4.1.5', 'on', tags={'pg3': {'nosync': True}}),
    state('paused-415', '4.1.5', 'off', '0 set {"pause": true}; 4 wait 0'),
    state('quorum-405-3n-nc1', '4.0.5', 'quorum'),
    state('quorum-405-3n-nc2', '4.0.5', 'quorum', settings=TWO),
    state('quorum-406-3n-nc1', '4.0.6', 'quorum'),
    state('quorum-415-3n-nc1', '4.1.5', 'quorum', store=lambda servers: Etcd(servers, 3)),
    state('receive-lag-415', '4.1.5', 'off', '0 stall O; 0 write 4000000; 5 wait 0'),
    state('replay-paused-415', '4.1.5', 'off', pause_replay),
    state('restapi-auth-415', '4.1.5', 'off', authenticate),
    state('scheduled-switchover-415', '4.1.5', 'off', '0 schedule S 3000'),
    state('sync-3311-etcd2', '3.3.11', 'on', dcs='etcd'),
    state('sync-405-3n-nc1, -candidate-not-sync', '4.0.5', 'on'),
    state('sync-415-3n', '4.1.5', 'on'),
    state('sync-415-4n-nc2', '4.1.5', 'on', nodes=4, settings=TWO),
    state('zookeeper-415-quorum', '4.1.5', 'quorum', store=ZooKeeper),
    state('other: a standby cluster', '4.1.5', 'off', follow, ['reboot {leader}', 'promote-standby-cluster', 'demote-to-standby-cluster {source}'], nodes=1),
    state('other: an old release', '2.1.7', 'on', tasks=['restart 30 8', 'upgrade --to 4.1.5']),
    state('other: a strict pair', '4.1.5', 'on', tasks=['upgrade --to 4.0.5', 'reboot {leader}'], nodes=2, settings=STRICT),
    state('procedures: v2 to v3, passwords, stop and start', '4.1.5', 'on', tasks=['move-dcs etcd3', *PASSWORDS, 'stop'], dcs='etcd'),
    state('procedures: certificates, stop and start', '4.0.5', 'off', procedures.use_tls, [*CERTIFICATES, 'stop']),
    state('procedures: a cascade', '4.1.5', 'off', tasks=['reboot pg2', 'move-dcs etcd3', 'reboot'],
          tags={'pg3': {'replicatefrom': 'pg2', 'nofailover': True}}),
    state('more procedures: a strict quorum', '4.1.5', 'quorum', tasks=['move-dcs etcd3', 'stop'], settings=STRICT),
    state('more procedures: to another etcd in failsafe mode', '3.3.11', 'off', tasks=['move-dcs etcd3', 'stop'], settings=FAILSAFE),
    state('more procedures: PostgreSQL 12', '3.3.11', 'on', tasks=PASSWORDS, postgresql=12),
    state('trouble: failsafe-415-etcd-down', '4.1.5', 'off', '4 stop-dcs; 10 wait 0', RECOVER, settings=FAILSAFE),
    state('trouble: quorum-415-leader-crash', '4.1.5', 'quorum', '0 crash L; 8 wait 0', RECOVER),
    state('trouble: quorum-415-after-leader-crash', '4.1.5', 'quorum', '0 crash L; 35 wait 0', RECOVER),
    state('trouble: sync-415-leader-crash', '4.1.5', 'on', '0 crash L; 8 wait 0', RECOVER),
    state('trouble: sync-415-standby-crashed-expired', '4.1.5', 'on', '0 crash S; 25 wait 0', ['reboot {leader}', 'recover']),
    state('trouble: strict-no-standby-415', '4.1.5', 'on', '0 crash S; 0 crash O; 25 wait 0', RECOVER, settings=STRICT),
    state('trouble: writes hang for good', '4.1.5', 'on', '0 crash S; 25 wait 0', ['recover --lost pg2'], nodes=2, settings=STRICT),
    state('trouble: leader and standby are down', '4.1.5', 'on', BOTH_LOST, RECOVER),
    state('trouble: leader and standby are lost', '4.1.5', 'on', BOTH_LOST, ['recover --lost {leader} --lost {standby}']),
    state('trouble: too few votes', '4.1.5', 'quorum', BOTH_LOST, ['recover --lost {leader}']),
    state('trouble: too few votes for good', '4.1.5', 'quorum', BOTH_LOST, ['recover --lost {leader} --lost {standby}']),
    state('trouble: a stuck request', '4.1.5', 'off', leave_request, RECOVER),
    state('trouble: an old timeline', '4.1.5', 'off', DIVERGED, RECOVER,
          settings={'postgresql': {'parameters': {'shared_buffers': '16MB'}}}),
    state('trouble: two primaries', '4.1.5', 'off', '0 set {"pause": true}; 4 promote O; 5 wait 0', RECOVER),
    state('trouble: nobody may promote', '4.1.5', 'off', '0 crash L; 25 wait 0', ['recover --lost pg1'], nodes=2, tags={'pg2': {'nofailover': True}}),
]


def hook(lab, verb, subject='', value=''):
    """Does what a script leaves to its hook."""
    node, etcd = lab.nodes.get(subject), getattr(lab.store, 'etcd', lab.store)
    match verb:
        case 'stop' | 'start':
            perform(lab, f'{verb} {subject}')
        case 'reboot':
            node.start()
        case 'upgrade-patroni' | 'upgrade-postgresql':
            node.shut_down()
            node.environment, node.programs = (environment(value), node.programs) if verb == 'upgrade-patroni' else (node.environment, lab.other)
            node.configure()
            node.start()
        case 'rename':
            lab.nodes[value], node.name = lab.nodes.pop(subject), value
            node.configure()
            node.start()
        case 'add':
            node = lab.nodes[subject] = Node(lab, subject, {})
            node.start()
        case 'retire':
            del lab.nodes[subject]
        case 'catch-up':
            perform(lab, f'thaw {subject}')
            sql(node, 'SELECT pg_wal_replay_resume()')
        case 'nosync' | 'nofailover':
            tags = {tag: True for tag, is_set in {**node.tags, verb: json.loads(value)}.items() if is_set}
            perform(lab, f'tag {subject} {json.dumps(tags)}')
        case 'remove-request':
            lab.store.delete(lab.prefix + 'failover')
        case 'restart-dcs' | 'repair-dcs':
            number = next((number for number, host in enumerate(etcd.hosts) if host in subject), 0)
            etcd.stop(number)
            time.sleep(2 * lab.settings['retry_timeout'])
            etcd.start(number)
        case _:
            assert verb in ('examine', 'fence') or procedures.carry_out(lab, verb, subject, value), verb


class Work:
    """Plans on one cluster."""

    def __init__(self, lab, judges_times):
        self.lab, self.judges_times = lab, judges_times
        self.plan, self.script, self.hook = (lab.folder / name for name in ('plan.json', 'plan.sh', 'hook'))
        self.hook.write_text('#!/bin/sh\necho "HOOK $1|$2|$3" && read -r _\n')
        self.hook.chmod(0o755)
        (lab.folder / 'patrolint').symlink_to(binary())
        self.variables = {**os.environ, 'PATH': f'{lab.folder}:{lab.environment / "bin"}:{os.environ["PATH"]}', 'PLAN_HOOK': str(self.hook),
                          'PLAN_TIMEOUT': '180', 'LC_ALL': 'C.UTF-8'}

    def patrolint(self, *arguments):
        files = [node.configuration for node in self.lab.nodes.values()]
        return patrolint('plan', *arguments, *files[1:], '--online', '-c', files[0], '--rest-timeout', 10, '--sql-trust', HOST)

    def planned(self, task):
        outcome = self.patrolint(*task.split(), '-o', f'json={self.plan}', '-o', f'sh={self.script}')
        assert outcome.code != 2, outcome.text
        return json.loads(self.plan.read_text())

    def carry_out(self, task):
        """Returns what was done."""
        if task.split()[0] in procedures.TASKS:
            return self.follow_procedure(task)
        if task.startswith('restart'):
            task = self.change_parameters(*task.split()[1:])
        plan = self.planned(task)
        changes = plan['changes']
        for step in changes:
            if (step['command'] or '').startswith('patronictl'):
                self.shell(step['command'])
            else:
                hook(self.lab, step['verb'], step['subject'], step['value'])
            self.shell(step['wait'] or ':')
        plan = self.planned(task) if changes else plan
        assert plan['verdict'] == 'go', (plan['summary'], plan['depends_on'], plan['coverage']['gaps'])
        with Writer(self.lab) as writer:
            times = self.execute()
        return ''.join(f'[no-go: {step["title"][:40]}] ' for step in changes) + self.judge(plan, writer, times)

    def follow_procedure(self, task):
        """After a stop, the start is planned by the command that the last step names, once the member keys have expired."""
        before, plan = procedures.lasting_state(self.lab), self.planned(task)
        assert SECRET not in self.plan.read_text() + self.script.read_text()
        assert plan['verdict'] == 'go', (plan['summary'], plan['depends_on'], plan['coverage']['gaps'])
        with Writer(self.lab) as writer:
            times = self.execute(checks_every_step=True)
            if task == 'stop':
                assert not any(node.postmaster() for node in self.lab.nodes.values())
                wait_for(lambda: not any(key.startswith('members/') for key in self.lab.keys()), 'the end of the member keys')
                self.shell(f'{plan["steps"][-1]["go_back"]} -o json={self.plan} -o sh={self.script}')
                plan['steps'] += json.loads(self.plan.read_text())['steps']
                times[-1:] = self.execute(checks_every_step=True)
        assert writer.acknowledged and procedures.lasting_state(self.lab) == before
        assert not any(step['can_lose_commits'] for step in plan['steps'])
        procedures.check_effect(self.lab, task)
        return f'{self.judge(plan, writer, times)}; {len(writer.acknowledged)} commits, longest gap {writer.gap():.1f} s'

    def judge(self, plan, writer, times):
        gaps = [writer.gap(*during) for during in itertools.pairwise(times)]
        for step, gap in zip(plan['steps'], gaps, strict=True):
            stated = step['writes_stop_seconds']
            assert not self.judges_times or stated is None or gap <= stated + COMMIT_SECONDS, f'{step["title"]}: {gap:.1f} s, not {stated}'
        may_lose = any(step['can_lose_commits'] or step['writes'] == 'elsewhere' for step in plan['steps'])
        assert may_lose or not writer.lost(), 'commits are lost'
        steps = [step['verb'] + (f' ({gap:.0f} of {stated} s)' if (stated := step['writes_stop_seconds']) else '')
                 for step, gap in zip(plan['steps'], gaps)]
        return ', '.join(steps)

    def shell(self, command):
        subprocess.run(command, shell=True, env=self.variables, check=True, capture_output=True, timeout=180)

    def change_parameters(self, connections, workers):
        section = self.lab.settings['postgresql']
        parameters = {**section['parameters'], 'max_connections': int(connections), 'max_worker_processes': int(workers)}
        self.lab.set(postgresql={**section, 'parameters': parameters})
        wait_for(lambda: all(node.status().get('pending_restart') for node in self.lab.nodes.values()), 'pending restarts')
        return 'restart'

    def execute(self, checks_every_step=False):
        """When each step began, and when the last one ended."""
        subprocess.run(['shellcheck', self.script], check=True)
        times, lines = [], []
        with subprocess.Popen(['sh', self.script, '--execute'], env=self.variables, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as script:
            for line in script.stdout:
                lines.append(line)
                if line.startswith('== '):
                    times.append(time.monotonic())
                elif line.startswith('HOOK '):
                    if len(times) == 2 or checks_every_step:
                        check = self.patrolint('--check', self.plan, '--format', 'json').json
                        found = (check['progress']['done'], *check['progress']['alike'])
                        assert check['verdict'] == 'go' and len(times) - 1 in found, check
                    hook(self.lab, *line.removeprefix('HOOK ').rstrip().split('|'))
                    print(file=script.stdin, flush=True)
        assert script.returncode == 0 and not re.search('[Ff]ailed[,:]', ''.join(lines)), ''.join(lines[-25:])
        return [*times, time.monotonic()]

    def try_safeguards(self):
        """Without --execute, and where the cluster differs, a script does nothing."""
        self.planned('pause')
        dry = subprocess.run(['sh', self.script], env=self.variables, capture_output=True, text=True)
        assert dry.returncode == 0 and 'Nothing was changed' in dry.stdout, dry
        self.lab.nodes[roles(self.lab)['standby']].shut_down()
        late = subprocess.run(['sh', self.script, '--execute'], env={**self.variables, 'PLAN_PATIENCE': '1'}, capture_output=True, text=True)
        assert late.returncode == 1 and 'STOPPED at step 1' in late.stderr, late
        assert self.patrolint('--check', self.plan).code == 1 and not json.loads(self.lab.keys()['config']).get('pause')


def try_out(servers, options, title, release, mode, prepare, tasks, settings):
    lab = Lab(servers, release, mode, **{name: value(servers) if name == 'store' else value for name, value in settings.items()})
    Writer(lab).prepare()
    names = roles(lab)
    if callable(prepare):
        lab = prepare(lab) or lab
    else:
        play(lab, prepare)
    lab.other, work = options.other_postgresql, Work(lab, not options.quick)
    for task in tasks:
        names = names if task.startswith('recover') else roles(lab)
        source = lab.source.nodes['pg1'].postgres if hasattr(lab, 'source') else None
        task = task.format(**names, mode=mode, another_mode='off' if mode == 'on' else 'on', source=source,
                           release='4.0.5' if release == '4.1.5' else '4.1.5')
        print(f'ok      {title}: {task}: {work.carry_out(task)}', flush=True)
    if options.quick:
        work.try_safeguards()


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument('--only', default='', metavar='PATTERN', help='states whose title matches')
    arguments.add_argument('--part', type=part, default='1/1', metavar='I/N')
    arguments.add_argument('--other-postgresql', type=pathlib.Path, metavar='BIN_DIR', help='another minor release, to upgrade to')
    arguments.add_argument('--quick', action='store_true')
    options, failures = arguments.parse_args(), 0
    states = [state('quick', '4.0.5', 'quorum', tasks=QUICK)] if options.quick else STATES
    if options.other_postgresql:
        version = subprocess.check_output([options.other_postgresql / 'postgres', '--version'], text=True).split()[2]
        states.append(state('other: a minor release', '4.1.5', 'on', tasks=[f'upgrade --to {version}']))
    for chosen in [it for it in states if re.search(options.only, it[0])][options.part]:
        with Servers() as servers:
            try:
                try_out(servers, options, *chosen)
            except Exception:
                failures += 1
                print(f'FAILED  {chosen[0]}: {traceback.format_exc(limit=-2)}')
                for log in sorted(servers.folder.glob('*/*/patroni.log')):
                    print(f'{log}:', *log.read_text(errors='replace').splitlines()[-6:], sep='\n  ', flush=True)
    return 1 if failures else 0


if __name__ == '__main__':
    sys.exit(main())
