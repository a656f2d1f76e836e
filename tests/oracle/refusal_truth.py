"""Finds out why Patroni refused a request, and whether a paste shows it, by running Patroni's code on changed clusters.

A cause is a pair of a kind and a member. The member is None for kinds that concern the request or the whole cluster.
README.md beside this file defines the terms.
"""
import functools
import itertools
import json
import os
import pathlib
import re
import subprocess

import gen_refusals
from gen_refusals import MIB, TIMELINE, Member
from releases import number

HERE = pathlib.Path(__file__).resolve().parent
# For each kind of fault in a member, the facts of a member that does not have it.
REPAIRS = {
    'nofailover': {'barred_by': ''}, 'unreachable': {'api': 'up'}, 'not-running': {'state': 'running'},
    'watchdog': {'watchdog_failed': False}, 'lag': {'lag': 0, 'later_lag': 0}, 'timeline': {'timeline': TIMELINE},
    'not-sync': {'in_sync': True}, 'address': {'wrong_address': False},
}
MEMBER_KINDS = {*REPAIRS, 'nosync'}
NO_HIDDEN_FAULT = {'api': 'up', 'watchdog_failed': False, 'later_lag': 0, 'wrong_address': False}
HIDDEN_FAULTS = [{'api': 'down'}, {'api': 'flapping'}, {'watchdog_failed': True}, {'later_lag': 1 << 31}, {'wrong_address': True}]
BUG, QUORUM, NO_SYNC_STANDBY = ('known-bug', None), ('quorum', None), ('no-sync-standby', None)
WRONG_LEADER, NO_SUCH_MEMBER, ALREADY_LEADER = ('wrong-leader', None), ('no-such-member', None), ('already-leader', None)
NO_OTHER_MEMBER, PAUSED, REQUEST = ('no-other-member', None), ('paused', None), ('request', None)
# What the leader logs about a member, and the kinds that the line can stand for.
LOG_LINES = {
    r'Member (\S+) is not reachable': ['unreachable', 'not-running'],
    r'Member (\S+) is not allowed to promote': ['nofailover'],
    r'Member (\S+) is not watchdog capable': ['watchdog'],
    r'Member (\S+) exceeds maximum replication lag': ['lag', 'address'],
    r'Timeline \S+ of member (\S+) is behind': ['timeline'],
    r'candidate=(\S+) does not match with sync_standbys': ['not-sync'],
}


class Oracle:
    """Runs oracle_refusal.py, one process for each release, and remembers the answers."""

    script = 'oracle_refusal.py'

    def __init__(self, env, releases):
        self.releases = sorted(releases, key=number)
        self.processes = {
            release: subprocess.Popen(
                [env / 'venv' / 'bin' / 'python', HERE / self.script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                env=os.environ | {'PATRONI_SRC': str(env / 'src' / release), 'PYTHONHASHSEED': '0', 'TZ': 'UTC'})
            for release in releases}
        self.runs = 0
        self.answer = functools.lru_cache(maxsize=10_000)(self._answer)
        self.printed = functools.lru_cache(maxsize=1000)(self._printed)

    def close(self):
        for process in self.processes.values():
            process.communicate()

    def run(self, release, scenario):
        process = self.processes[release]
        print(json.dumps(scenario), file=process.stdin, flush=True)
        line = process.stdout.readline()
        if not line:
            raise SystemExit(f'The oracle of {release} failed on this scenario:\n{json.dumps(scenario)}')
        self.runs += 1
        return json.loads(line)

    def _answer(self, case):
        """The line with which patronictl reports the refusal, or None if the request is accepted."""
        result = self.run(case.release, gen_refusals.scenario(case) | {'tables': False})
        return None if result['accepted'] else result['text'].splitlines()[-1]

    def _printed(self, case, *args):
        return self.run(case.release, gen_refusals.scenario(case) | {'tables': True, 'args': args})['text']

    def logs(self, case):
        return self.run(case.release, gen_refusals.scenario(case) | {'tables': False})['logs']

    def logs_of_leader_alone(self, case):
        """What the leader logs about a switchover without a candidate, even if an earlier gate would refuse it."""
        scenario = gen_refusals.scenario(case._replace(paused=False)) | {'args': None}
        scenario['dcs']['failover'] = json.dumps({'leader': case.leader})
        return self.run(case.release, scenario)['logs']

    def paste(self, case, style):
        def command(*args):
            return f'{style.prompt}patronictl {" ".join(args)}\n{self.printed(case, *args)}'

        text = command(*gen_refusals.arguments(case))
        # Patroni 2 prints no table if patronictl itself refuses.
        if 'Current cluster topology' not in text:
            text = command('list', case.scope) + text
        if style.show_config:
            text += command('show-config', case.scope)
        if style.version_command:
            text += command('version', case.scope)
        return (style.sentence.format(case.release) + '\n\n' if style.sentence else '') + text

    def with_fixes(self, case):
        """The case on the newest release of its series."""
        return case._replace(release=[release for release in self.releases if number(release)[:2] == number(case.release)[:2]][-1])


def oddities(case):
    """Every fact in which the case differs from a flawless request to a flawless cluster. Not all of them matter to Patroni."""
    request = case.request
    present = {
        WRONG_LEADER: request.leader not in (None, case.leader),
        NO_SUCH_MEMBER: request.candidate not in (None, case.leader) and not case.member(request.candidate),
        ALREADY_LEADER: request.candidate == case.leader,
        REQUEST: request.action == 'failover' and not request.candidate,
        NO_OTHER_MEMBER: not case.members,
        NO_SYNC_STANDBY: case.mode != 'async' and not case.voters() and request.action == 'switchover' and not request.candidate,
        PAUSED: case.paused,
    }
    found = {cause for cause, is_present in present.items() if is_present}
    for member in case.members:
        found |= {(kind, member.name) for kind, facts in REPAIRS.items()
                  if member._replace(**facts) != member and (kind != 'not-sync' or case.mode != 'async')}
    return found


def repaired(case, keep):
    """The case with every oddity removed but those in `keep`. The release, the settings and the quorum of /sync stay."""
    remove = oddities(case) - keep
    for kind, name in remove:
        # It is normal that members other than the candidate are not in /sync.
        if kind in REPAIRS and (kind != 'not-sync' or name == case.request.candidate):
            case = case.with_members([name], **REPAIRS[kind])
    if NO_OTHER_MEMBER in remove:
        case = case._replace(members=(Member('added', in_sync=case.mode != 'async' and NO_SYNC_STANDBY not in keep),))
    if NO_SYNC_STANDBY in remove:
        case = case.with_members([member.name for member in case.members], in_sync=True)
    if PAUSED in remove:
        case = case._replace(paused=False)
    if WRONG_LEADER in remove:
        case = case.with_request(leader=case.leader)
    if remove & {NO_SUCH_MEMBER, ALREADY_LEADER, REQUEST} and case.members:
        name = case.members[0].name
        case = case.with_request(candidate=name).with_members([name], in_sync=case.mode != 'async')
    return case


class Truth:
    """Why one request is refused."""

    def __init__(self, oracle, case):
        self.oracle, self.case = oracle, case

    def answer_with_only(self, causes, case=None):
        """What Patroni answers if everything else is repaired, including a bug of the release."""
        case = case or self.case
        if BUG not in causes and has_bug(self.oracle, case):
            case = self.oracle.with_fixes(case)
        return self.oracle.answer(repaired(case, set(causes)))

    def is_obstacle(self, cause):
        """Whether this fact alone makes Patroni refuse the request or, if it is a member's, a request that names this member."""
        if cause == BUG:
            return has_bug(self.oracle, self.case)
        if cause not in oddities(self.case):
            return False
        case, name = self.case, cause[1]
        if name:
            # Old releases accept a faulty candidate if any other member in /sync is healthy, so the others are taken out of it.
            case = case.with_request(candidate=name).with_members(set(case.voters()) - {name}, in_sync=False)
        return bool(self.answer_with_only([cause], case))

    def is_explained_by(self, causes, answer):
        return all(map(self.is_obstacle, causes)) and self.answer_with_only(causes) == answer

    def is_bystander(self, cause):
        return self.case.request.candidate is not None and cause[1] not in (None, self.case.request.candidate)

    @functools.cached_property
    def obstacles(self):
        return sorted(filter(self.is_obstacle, oddities(self.case) | {BUG}), key=str)

    @functools.cached_property
    def explanations(self):
        """The smallest sets of obstacles that are enough for the very answer that Patroni gave."""
        answer, found = self.oracle.answer(self.case), []
        for size in range(1, len(self.obstacles) + 1):
            for causes in map(frozenset, itertools.combinations(self.obstacles, size)):
                if not any(smaller <= causes for smaller in found) and self.answer_with_only(causes) == answer:
                    found.append(causes)
        return found

    @functools.cached_property
    def lacks_quorum(self):
        case = self.case
        if case.mode != 'quorum' or case.request.candidate or case.request.action != 'switchover':
            return False
        if not self.answer_with_only(set(self.obstacles) - {WRONG_LEADER, PAUSED}):
            return False
        # 4.0.5 counts the votes but does not log it.
        return any('Quorum requirement' in line for line in self.oracle.logs_of_leader_alone(self.oracle.with_fixes(case)))

    def names_of(self, cause):
        """The causes that count as naming this one."""
        kind, name = cause
        names = {cause}
        if kind == 'not-sync':
            member = self.case.member(name)
            names |= {('nosync', name)} if member.nosync else set()
            names |= {('not-running', name)} if member.state != 'running' else set()
            names |= set() if self.case.voters() else {NO_SYNC_STANDBY}
        if cause == ALREADY_LEADER and self.case.request.leader == self.case.request.candidate:
            names.add(REQUEST)
        return names

    @functools.cached_property
    def true_causes(self):
        """What may be stated as a cause."""
        causes = {cause for cause in self.obstacles if not self.is_bystander(cause)}.union(*self.explanations)
        if self.lacks_quorum:
            causes.add(QUORUM)
        if self.case.request.candidate and self.case.request.candidate == self.case.request.leader:
            causes.add(REQUEST)
        return set().union(*map(self.names_of, causes))

    def is_covered_by(self, named):
        """Whether the named causes contain a whole explanation."""
        for causes in self.explanations:
            needed = [cause for cause in causes if not self.is_bystander(cause)] or causes
            if all(self.names_of(cause) & named for cause in needed):
                return True
            if QUORUM in named and self.lacks_quorum and not causes & {WRONG_LEADER, PAUSED}:
                return True
        return False

    def contradictions(self):
        """What is wrong with this truth, judged by a flawless cluster and by the leader's log."""
        if self.answer_with_only([]):
            yield 'the request is still refused when everything is repaired'
        if not self.explanations:
            yield 'nothing explains the answer'
        for line, (pattern, kinds) in itertools.product(self.oracle.logs(self.case), LOG_LINES.items()):
            match = re.search(pattern, line)
            if match and not any((kind, match[1]) in self.true_causes for kind in kinds):
                yield f'no true cause matches the log line "{line}"'


def has_bug(oracle, case):
    """Whether this release refuses the repaired case, and the newest of its series accepts it."""
    fixed = oracle.with_fixes(case)
    return fixed != case and bool(oracle.answer(repaired(case, set()))) and not oracle.answer(repaired(fixed, set()))


class Paste:
    """The text that a user pastes for a refused request, and the other cases for which Patroni prints the same text."""

    def __init__(self, oracle, case, style):
        self.oracle, self.case, self.style = oracle, case, style
        self.text = oracle.paste(case, style)
        self.answer = oracle.answer(case)
        self.truth = Truth(oracle, case)

    def has_same_table(self, case):
        return self.oracle.printed(case, 'list', case.scope) == self.oracle.printed(self.case, 'list', case.scope)

    def is_printed_for(self, case):
        return self.oracle.answer(case) == self.answer and self.oracle.paste(case, self.style) == self.text

    def other_releases(self):
        if self.style.version_command or self.style.sentence:
            return [{}]
        found = []
        for release in self.oracle.releases:
            both = ({'release': release, 'is_cut_off': is_cut_off} for is_cut_off in (False, True))
            found += itertools.islice((facts for facts in both if self.has_same_table(self.case._replace(**facts))), 1)
        return found

    def other_settings(self):
        case = self.case
        if self.style.show_config:
            return [{}]
        modes = [(case.mode, case.node_count)]
        if not case.voters():
            modes = [('async', 1), ('sync', 1), ('quorum', 1)]
        elif case.mode == 'quorum':
            modes = [('quorum', count) for count in range(1, len(case.voters()) + 1)]
        checks = [False, True] if any(member.timeline != TIMELINE for member in case.members) else [case.check_timeline]
        return [{'mode': mode, 'node_count': count, 'max_lag': limit, 'check_timeline': check}
                for (mode, count), limit, check in itertools.product(modes, [0, case.max_lag, 1 << 40], checks)]

    def other_lags(self):
        """The case with its own lags, and with the lowest and the highest that the table rounds to the same numbers."""
        case = self.case
        found = [case]
        for edge in (8 - MIB // 2, MIB // 2 - 8):
            # A lag of 0 also stands for a member that is ahead of the position in /status.
            lags = [round(member.lag / MIB) * MIB + edge for member in case.members]
            # A table of 4.1 shows the positions of the replicas, so only that of the leader can differ.
            shift = (min if edge > 0 else max)((lag - member.lag for lag, member in zip(lags, case.members, strict=True)), default=0)
            apart = case._replace(members=tuple(member._replace(lag=lag) for lag, member in zip(lags, case.members, strict=True)))
            together = case._replace(position=case.position + shift, members=tuple(m._replace(lag=m.lag + shift) for m in case.members))
            found += itertools.islice(filter(self.has_same_table, [apart, together]), 1)
        return found

    @functools.cached_property
    def backgrounds(self):
        """The combinations of release, settings and exact lags that the paste may allow, with no hidden fault in any member."""
        names = [member.name for member in self.case.members]
        cases = (case._replace(**release, **settings).with_steady_quorum().with_members(names, **NO_HIDDEN_FAULT)
                 for case, settings, release in itertools.product(self.other_lags(), self.other_settings(), self.other_releases()))
        return [case for case in dict.fromkeys(cases) if case.mode != 'quorum' or gen_refusals.has_quorum_mode(case.release)]

    def with_hidden_faults(self, background):
        names = [member.name for member in background.members]
        groups = [[name] for name in names] + [names]
        if self.case.request.candidate:
            groups = [[self.case.request.candidate]] + ([names] if len(background.voters()) > 1 else [])
        own = background
        for member in self.case.members:
            own = own.with_members([member.name], **{fact: getattr(member, fact) for fact in NO_HIDDEN_FAULT})
        others = [background.with_members(group, **facts) for group in groups for facts in HIDDEN_FAULTS]
        return list(dict.fromkeys([background, own, *others]))

    def variants(self, background):
        """The cases that add hidden faults to a background and print this very paste."""
        return filter(self.is_printed_for, self.with_hidden_faults(background))

    def always(self, holds):
        """Whether a statement about causes holds in every variant. If it holds in a background, one more fault cannot change that."""
        return all(holds(background) or all(map(holds, self.variants(background))) for background in self.backgrounds)

    @functools.cached_property
    def decides(self):
        return any(self.always(lambda case, causes=causes: Truth(self.oracle, case).is_explained_by(causes, self.answer))
                   for causes in self.truth.explanations)

    def is_possible(self, kind, name):
        """Whether a cause is true in some variant."""
        def is_among(causes):
            return any(kind == k and name in (None, n) for k, n in causes)

        def is_true(case):
            # The first test needs few runs of Patroni, and it rules out most cases.
            truth = Truth(self.oracle, case)
            related = [cause for cause in oddities(case) | {BUG} if is_among(truth.names_of(cause))]
            if not (case.mode == 'quorum' and not case.request.candidate if kind == 'quorum' else any(map(truth.is_obstacle, related))):
                return False
            return self.is_printed_for(case) and is_among(truth.true_causes)

        cases = (case for background in self.backgrounds for case in self.with_hidden_faults(background))
        return is_among(self.truth.true_causes) or any(map(is_true, cases))

    def try_switchover(self, leader, candidate):
        """The answer to another switchover on the true cluster, and whether the paste showed that it would be refused."""
        def asked(case):
            return case.with_request(action='switchover', leader=leader, candidate=candidate, force=True)

        answer = self.oracle.answer(asked(self.case))
        return answer, bool(answer) and self.always(lambda case: self.oracle.answer(asked(case)))
