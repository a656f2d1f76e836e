"""Runs `patrolint predict` on a `Lab`, performs the action, and compares."""
import json
import re

from harness.lab import ELECTION_SECONDS
from harness.servers import patrolint, wait_for


class Trial:
    """Predictions that are tried on a cluster."""

    def __init__(self):
        self.lab, self.pairs, self.failures = None, 0, 0

    def roles(self):
        """The leader and the others, those that /sync names first."""
        leader, names = self.lab.leader(), list(self.lab.nodes)
        standbys = (json.loads(self.lab.keys().get('sync') or '{}').get('sync_standby') or '').split(',')
        return leader, *sorted((name for name in names if name != leader), key=lambda name: (name not in standbys, name))

    def switchover(self, via, leader=None, candidate=None, at=None, site=None):
        return self.change('switchover', via, leader, candidate, at, site)

    def failover(self, via, candidate, leader=None):
        return self.change('failover', via, leader, candidate, None, None)

    def change(self, kind, via, leader, candidate, at, site):
        """Returns the prediction."""
        given = {'--leader': leader, '--candidate': candidate, '--at': at, '--site': site}
        words = [word for option, value in given.items() if value for word in (option, value)]
        before = self.lab.leader()
        log = self.lab.nodes[before].log
        logged = log.stat().st_size
        prediction = self.predict(kind, *words, '--via', via)
        do = {'api': self.ask_the_leader, 'ctl': self.run_patronictl, 'dcs': self.write_the_key}[via]
        seen = do(before, kind, leader, candidate, at, site)
        if seen.get('status') == 202:
            wait_for(lambda: not self.lab.request(), 'the scheduled switchover', 120)
        after = wait_for(self.lab.leader, 'a leader', ELECTION_SECONDS)
        seen.update(leader=after, accepted=after != before or seen.get('status') == 202)
        if not seen['accepted'] and seen['gate'] == 'leader':
            lines = log.read_bytes()[logged:].decode(errors='replace').splitlines()
            # Without the time.
            seen['log'] = [re.sub(r'^\S+ \S+ ', '', line) for line in lines]
        self.compare(f'{kind} {" ".join(words)} via {via}', prediction, before, seen)
        if seen['accepted']:
            self.lab.wait_until_healthy()
        return prediction

    def crash(self):
        """Kills the leader's Patroni and PostgreSQL."""
        before = self.lab.leader()
        prediction = self.predict('crash')
        self.lab.nodes[before].kill()
        try:
            after = wait_for(lambda: self.lab.leader() not in (before, None) and self.lab.leader(), '', ELECTION_SECONDS)
        except TimeoutError:
            after = None
        self.compare('crash', prediction, before, {'leader': after, 'accepted': after is not None, 'gate': 'race'})
        self.lab.nodes[before].start()
        self.lab.wait_until_healthy()

    def predict(self, *words):
        return patrolint('predict', *words, '--online', '-c', self.lab.configuration, '--format', 'json').json

    def ask_the_leader(self, before, kind, leader, candidate, at, site):
        body = {'leader': leader, 'candidate': candidate, 'scheduled_at': at, 'site': site}
        body = {name: value for name, value in body.items() if value}
        status, text = self.lab.nodes[before].ask('POST', '/' + kind, body)
        return answer(status, text)

    def run_patronictl(self, before, kind, leader, candidate, at, site):
        names = '--master' if self.lab.release.startswith('2.') else '--leader'
        given = {names: leader or (before if kind == 'switchover' else None), '--candidate': candidate, '--scheduled': at,
                 '--site': site}
        words = [word for option, value in given.items() if value for word in (option, value)]
        ran = self.lab.ctl(kind, self.lab.scope, *words, '--force')
        output = ran.stdout + ran.stderr
        if ran.returncode:
            return {'gate': 'ctl', 'status': None, 'message': output.split('Error: ')[-1].strip()}
        if failed := re.search(r' failed, details: (\d+), (.*)', output):
            return answer(int(failed[1]), failed[2])
        if done := re.search(r'Successfully .*', output):
            return answer(200, done[0])
        if done := re.search(r'Switchover scheduled', output):
            return answer(202, done[0])
        return answer(None, output)

    def write_the_key(self, before, kind, leader, candidate, at, site):
        key = {'leader': leader or (before if kind == 'switchover' else None), 'member': candidate, 'scheduled_at': at, 'site': site}
        self.lab.store.put(self.lab.prefix + 'failover', json.dumps({name: value for name, value in key.items() if value}))
        wait_for(lambda: not self.lab.request(), 'the end of the request', ELECTION_SECONDS)
        return {'gate': 'leader', 'status': None}

    def compare(self, question, prediction, before, seen):
        """Compares the prediction of a change of leader with what was seen."""
        outcome = seen['leader'] if seen['accepted'] else f'refused by {seen["gate"]}'
        told = ' '.join(str(part) for part in (seen.get('status'), seen.get('body') or seen.get('message')) if part)
        self.record(f'{before}: {question}: {outcome}{told and f" ({told})"}', list(differences_between(prediction, before, seen)))

    def record(self, title, differences):
        """Counts a prediction, and prints a line and what differs."""
        self.pairs += 1
        self.failures += bool(differences)
        print(f'{"DIFFERS" if differences else "ok":8}{self.lab.release:8}{title}', flush=True)
        for name, predicted, observed in differences:
            print(f'          {name}: predicted {predicted!r}, observed {observed!r}', flush=True)


def answer(status, body):
    """What an answer of the REST API tells; the gate is known from its status."""
    gate = {4: 'api', 5: 'leader'}.get((status or 0) // 100)
    return {'gate': gate, 'status': status, 'body': body}


def differences_between(prediction, before, seen):
    """What differs: its name, as predicted, as observed."""
    accepted, winners = seen['accepted'], prediction['winners']
    verdict = 'accepted' if accepted else 'refused'
    if prediction['verdict'] != verdict:
        yield 'verdict', prediction['verdict'], verdict
    gate = None if accepted else seen['gate']
    if prediction['gate'] != gate:
        yield 'gate', prediction['gate'], gate
    if 'status' in seen and prediction['http_status'] != seen['status']:
        yield 'status', prediction['http_status'], seen['status']
    # Which of several winners is first, nobody can tell.
    if 'body' in seen and len(winners) < 2 and prediction['http_body'] != seen['body']:
        yield 'body', prediction['http_body'], seen['body']
    if 'message' in seen:
        message = next((report['message'] for report in prediction['gates'] if report['gate'] == 'ctl'), None)
        if message != seen['message']:
            yield 'message', message, seen['message']
    if accepted and seen['leader'] not in winners:
        yield 'winner', winners, seen['leader']
    if not accepted and seen['leader'] not in (before, None):
        yield 'leader', before, seen['leader']
    for report in prediction['gates'] if 'log' in seen else []:
        for line in report['log_lines'] if report['gate'] == 'leader' else []:
            text = f'{line["level"]}: {line["text"]}'
            if text not in seen['log']:
                yield 'log', text, seen['log']
