#!/usr/bin/env python3
"""Times every offline command in each of its formats, and the language server, on a usual input and on one ten times as large.

A row shows the larger size, then the processor time and the peak memory of one run on each size, and by how much the time grew.
The start of the program is included, so a cheap command grows by less than 10. It requires GNU time, tar and zstd.
"""

import argparse
import os
import resource
import shlex
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import growth_inputs as inputs
from commands import ROOT
from fleet import measure

sys.path.insert(0, str(ROOT / 'tests/laws'))
from same_answers import formats  # type: ignore[import-not-found]

# Ten times the input may take this many times as long, which leaves room for n log n and for noise.
MAX_GROWTH = 15
NAME_WIDTH = 42


@dataclass(frozen=True)
class Input:
    """A generated input, the arguments that name it within its folder, and its one or two sizes."""

    name: str
    write: Callable[[Path, int], None]
    paths: str
    sizes: tuple[int, ...] = (1,)
    stdin: str = os.devnull


@dataclass(frozen=True)
class Row:
    """A command on an input. The answer must contain `expected`."""

    command: str
    input: Input
    options: str = ''
    format: str = ''
    expected: str = ''

    @property
    def name(self) -> str:
        return ' '.join(filter(None, [self.input.name and f'{self.input.name}:', self.command, self.format]))

    @property
    def arguments(self) -> list[str]:
        chosen_format = ['--format', self.format] if self.format else []
        return [*shlex.split(f'{self.command} {self.options} {self.input.paths}'), *chosen_format]


@dataclass(frozen=True)
class Cost:
    seconds: float
    mebibytes: float


class FormatNotOffered(Exception):
    """The command lists a format that it writes only with other options, such as jsonl with --fleet."""


NOTHING = Input('', inputs.nothing, '')
NODES = Input('files', inputs.nodes, 'nodes', (10, 100))
MEMBERS = Input('members', inputs.members, 'dump.json', (5, 50))
PARAMETERS = Input('keys', inputs.parameters, 'dump.json', (20, 200))
DRILL = Input('drill days', inputs.drill_logs, 'logs', (1, 10))
SMALL_FLEET = Input('clusters', inputs.fleet_dump, 'dump.json', (10, 100))
ANSIBLE = Input('ansible', inputs.ansible_checkouts, 'after', (4, 40))
TICKETS = Input('tickets', inputs.tickets, 'tickets.txt', (300, 3000))
TIMELINES = Input('timelines', inputs.timelines, 'capture', (500, 5000))
BACKUPS = Input('timelines, backups', inputs.timelines_with_backups, 'capture', (50, 500))
EDITED_LINES = Input('lines', inputs.editor_session, '', (200, 2000), stdin='messages')

PREDICTIONS = {
    'switchover': '', 'failover': '--candidate pg2', 'crash': '', 'shutdown': '', 'restart': '', 'partition': '', 'dcs-outage': '',
}
PLANS = {
    'switchover': '', 'restart': 'pg1 pg2 pg3', 'reboot': '', 'upgrade': '--to 5.0.0', 'reinit': 'pg2', 'recover': '', 'rename': 'pg3 db3',
    'remove': 'pg3', 'add': 'pg4', 'dcs': '', 'switch-site': 'dc2=pg2,pg3', 'demote-to-standby-cluster': '10.1.0.1', 'change-mode': 'off',
    'pause': '', 'resume': '', 'stop': '', 'start': '', 'change-password': 'replication', 'renew-certificates': '', 'move-dcs': 'consul',
}

# Inputs that are slow to read or to analyse. One format is enough for them.
IN_ONE_FORMAT = [
    Row('check', Input('one file', inputs.one_file, 'patroni.yml')),
    Row('status', Input('after a failover', inputs.after_a_failover, 'capture.tar.zst')),
    Row('check', ANSIBLE, expected='Checked: the configuration files'),
    Row('diff', replace(ANSIBLE, paths='before after'), expected='work_mem'),
    Row('diagnose', Input('incident log MB', inputs.refusals_log, 'pg1.log', (2, 20))),
    Row('diagnose', Input('quiet log MB', inputs.quiet_logs, 'logs', (2, 20))),
    Row('check --fleet', Input('fleet', inputs.fleet_dump, 'dump.json', (400, 4000))),
    Row('check', Input('haproxy servers', inputs.haproxy, 'patroni.yml haproxy.cfg dump.json', (2000, 20_000))),
    # A file of more than 256 KiB is checked only together with a dump.
    Row('check', Input('haproxy servers, no dump', inputs.haproxy, 'patroni.yml haproxy.cfg', (200, 2000))),
    Row('check', TICKETS),
    Row('diagnose', TICKETS),
    Row('diff', Input('checkouts', inputs.checkouts, 'before after', (100, 1000)), expected='work_mem'),
    Row('plan restore', TIMELINES, f"--to '{inputs.RESTORE_TARGET}'", expected='You can restore'),
    Row('plan restore', BACKUPS, f"--to '{inputs.RESTORE_TARGET}'", expected='You can restore'),
    Row('plan reboot', Input('quorum', inputs.members, 'dump.json', (16,)), format='sh', expected='pg16'),
    Row('lsp', EDITED_LINES, '--isolated', expected=f'nofailover{inputs.KEYSTROKES}'),
]

IN_EACH_FORMAT = [
    *(Row(command, NODES) for command in ['check', 'show config', 'baseline']),
    *(Row(command, MEMBERS) for command in ['status', 'report', 'show cluster']),
    # quorum tries every set of failed members, so it is exponential and limited to 20 members.
    Row('quorum', replace(MEMBERS, sizes=(2, 20))),
    *(Row(f'predict {event}', MEMBERS, options) for event, options in PREDICTIONS.items()),
    Row('predict crash --trace', PARAMETERS),
    Row('diff', PARAMETERS, '--pg max_connections=500'),
    *(Row(f'plan {task}', PARAMETERS, options) for task, options in PLANS.items()),
    Row('plan restore', replace(BACKUPS, name='archive', sizes=(5, 50)), '--to latest'),
    Row('plan promote-standby-cluster', Input('site', inputs.standby_cluster, 'capture')),
    Row('plan --check', Input('saved plan', inputs.saved_plan, 'after'), 'plan.json'),
    Row('diagnose', DRILL),
    *(Row(f'{command} --fleet', SMALL_FLEET) for command in ['check', 'quorum', 'predict crash']),
    Row('rules test', Input('pages', inputs.rule_pages, 'pages', (5, 50))),
    Row('rules new', NOTHING, 'ACME001-ttl-too-short'),
    *(Row(command, NOTHING) for command in ['rules', 'explain PTL201', 'explain ttl', 'schema', 'sql', 'completions bash', 'man']),
]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('program', type=Path, metavar='PROGRAM')
    parser.add_argument('names', nargs='*', metavar='NAME', help='only the rows whose name contains one of these')
    parser.add_argument('--keep', type=Path, metavar='FOLDER', help='leave the inputs here, and print each command line')
    arguments = parser.parse_intermixed_args()
    program = arguments.program.resolve()
    selected = [row for row in rows(program) if any(name in row.name for name in arguments.names or [''])]
    if not selected:
        parser.error('no row has such a name')

    # The user's own settings must not change what is measured.
    path = os.environ['PATH']
    os.environ.clear()
    os.environ.update(PATH=path, LC_ALL='C.UTF-8')

    too_fast, not_offered = [], 0
    with tempfile.TemporaryDirectory() as scratch:
        root = (arguments.keep or Path(scratch)).resolve()
        print(f'{"input: command format":{NAME_WIDTH}} {"size":>5} {"ms":>6} {"MiB":>4} {"10x ms":>7} {"MiB":>4} {"growth":>6}')
        for row in selected:
            folders = [prepare(root, row.input, size) for size in row.input.sizes]
            try:
                costs = [run(program, row, folder, Path(scratch, 'answer')) for folder in folders]
            except FormatNotOffered:
                not_offered += 1
                continue
            print(table_line(row, costs), flush=True)
            if arguments.keep:
                print(*(f'    {command_line(program, row, folder)}' for folder in folders), sep='\n', flush=True)
            if growth(costs) > MAX_GROWTH:
                too_fast.append(f'  {row.name}: {growth(costs):.0f} times')
    if not_offered:
        print(f'\nFormats that a command lists but does not write here, which have no row: {not_offered}')
    if too_fast:
        print('\nThese rows grew faster than their input:', *too_fast, sep='\n')
    else:
        print('\nNo row grew faster than its input.')


def rows(program: Path) -> Iterator[Row]:
    yield from IN_ONE_FORMAT
    for row in IN_EACH_FORMAT:
        for name in formats(program, tuple(row.arguments)) or ['']:
            yield replace(row, format=name)


def prepare(root: Path, source: Input, size: int) -> Path:
    """Writes an input, unless an earlier row or run has. Returns its folder."""
    folder = root / f'{source.write.__name__}-{size}'
    if not folder.exists():
        root.mkdir(parents=True, exist_ok=True)
        # An interrupted run must not leave half an input for the next one.
        with tempfile.TemporaryDirectory(dir=root) as scratch:
            unfinished = Path(scratch, 'input')
            unfinished.mkdir()
            source.write(unfinished, size)
            unfinished.rename(folder)
    return folder


def command_line(program: Path, row: Row, folder: Path) -> str:
    return f'(cd {shlex.quote(str(folder))} && exec {shlex.join([str(program), *row.arguments])} <{row.input.stdin})'


def run(program: Path, row: Row, folder: Path, answer: Path) -> Cost:
    """Measures one run. Ends the script if the program fails or does not give the expected answer."""
    line = command_line(program, row, folder)
    script = f'{line} >{shlex.quote(str(answer))}'
    if row.format == 'nagios':
        # For Nagios, 2 is the answer CRITICAL and 3 is a failure.
        script += '; code=$?; exit $((code == 2 ? 1 : code == 3 ? 2 : code))'
    before = seconds_of_children()
    try:
        mebibytes = measure('sh', '-c', script, runs=1)[2]
    except AssertionError as complaint:
        said = f'{complaint}{answer.read_text(errors="replace")[:1000]}'
        if row.format and any(refusal in said for refusal in [f'cannot be written as {row.format}', 'this report has no diagram']):
            raise FormatNotOffered from None
        sys.exit(f'{row.name} failed: {line}\n{said}')
    seconds = seconds_of_children() - before
    text = answer.read_text(errors='replace')
    if row.expected not in text:
        sys.exit(f'{row.name} does not print {row.expected}: {line}\n{text[:1000]}')
    return Cost(seconds, mebibytes)


def seconds_of_children() -> float:
    # GNU time rounds to 10 ms, which is as much as the fastest commands take.
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def growth(costs: list[Cost]) -> float:
    return costs[-1].seconds / costs[0].seconds


def table_line(row: Row, costs: list[Cost]) -> str:
    usual, large = costs[0], costs[-1]
    # A long name gets a line of its own.
    name = f'{row.name:{NAME_WIDTH}}' if len(row.name) <= NAME_WIDTH else f'{row.name}\n{"":{NAME_WIDTH}}'
    line = f'{name} {row.input.sizes[-1]:5} {usual.seconds * 1000:6.0f} {usual.mebibytes:4.0f}'
    if len(costs) == 1:
        return line
    return f'{line} {large.seconds * 1000:7.0f} {large.mebibytes:4.0f} {growth(costs):6.1f}'


if __name__ == '__main__':
    main()
