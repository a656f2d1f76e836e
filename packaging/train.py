#!/usr/bin/env python3
"""Records the profile by which the distributed program is optimised: packaging/rustc-VERSION.profdata.gz.

It requires the llvm-profdata of the compiler's LLVM (`rustup component add llvm-tools`), there or on PATH.
"""
import gzip
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / 'benches'))
import commands
import fleet

QUESTIONS = ('check', 'predict crash', 'predict switchover --candidate pg2', 'quorum')


def output(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **options).stdout.strip()


def work(folder):
    """Every command that reads files. A branch that none of them takes is compiled for size."""
    dump = fleet.write_dump(folder / 'dump.json', 1000)
    for question in QUESTIONS:
        yield f'{question} --fleet --format jsonl', dump
    yield 'check --fleet', fleet.write_dump(folder / 'dump.json', 10_000)
    for write in commands.write_many_files, commands.write_many_clusters, commands.write_foreign_files:
        yield 'check', write(folder / write.__name__)
    yield 'diagnose', commands.write_log(folder / 'pg1.log', 20 * 10**6)
    yield from [('check', commands.write_configuration(folder / 'patroni.yml'))] * 200
    for path in sorted(ROOT.glob('fixtures/*/*')):
        yield from ((command, path) for command in ('check', 'diagnose'))
    for capture in fleet.CAPTURES:
        yield from ((command, capture) for command in (*QUESTIONS, 'report', 'plan reboot pg1'))


def main():
    tools = pathlib.Path(output('rustc', '--print', 'target-libdir')).with_name('bin')
    merger = shutil.which('llvm-profdata', path=f'{tools}:{os.environ["PATH"]}') or sys.exit(__doc__)
    program = output(ROOT / 'packaging/build', env={**os.environ, 'PATROLINT_TRAINS': '1', 'CARGO_TARGET_DIR': ROOT / 'target/training'})
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        # The counters are not atomic.
        variables = {'LLVM_PROFILE_FILE': folder / '%m.profraw', 'RAYON_NUM_THREADS': '1'}
        for command, path in work(folder):
            done = subprocess.run([program, *command.split(), path], env=variables, capture_output=True, text=True)
            assert 0 <= done.returncode <= 3 and 'Usage:' not in done.stderr, (command, path, done.stderr)
        output(merger, 'merge', '--sparse', '-o', folder / 'merged', *folder.glob('*.profraw'))
        for former in ROOT.glob('packaging/*.profdata.gz'):
            former.unlink()
        profile = ROOT / f'packaging/rustc-{output("rustc", "-V").split()[1]}.profdata.gz'
        profile.write_bytes(gzip.compress((folder / 'merged').read_bytes(), mtime=0))


if __name__ == '__main__':
    main()
