"""What the scripts of the labs share: options, the choice of cases, installation, and the line for each result."""
import argparse
import os
import re
import sys

from harness.lab import environment
from harness.programs import postgresql


class Miss(Exception):
    """patrolint gave a wrong answer, or the servers did not do what it says."""


def expect(holds, otherwise):
    if not holds:
        raise Miss(otherwise)


class Arguments(argparse.ArgumentParser):
    """The options of a lab. `--scratch` is set when the script runs again in its namespaces; see `isolation.rerun`."""

    def __init__(self, description):
        super().__init__(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
        self.add_argument('--scratch', help=argparse.SUPPRESS)

    def add_choice(self, listed, matched):
        """Adds the options that `choose` reads."""
        self.add_argument('--list', action='store_true', help=f'list {listed}')
        self.add_argument('--only', default='', metavar='REGEX', help=f'run those whose {matched} matches')

    def add_jobs(self):
        self.add_argument('--jobs', type=int, default=2, metavar='N', help='run so many clusters at a time (default: %(default)s)')

    def choose(self, options, cases, names, line):
        """The cases of which one of `names(case)` matches `--only`. With `--list`, it prints `line(case)` for each and exits."""
        chosen = [case for case in cases if any(re.search(options.only, name) for name in names(case))]
        if not chosen:
            self.error(f'nothing matches {options.only}')
        if options.list:
            print(*map(line, chosen), sep='\n')
            sys.exit(0)
        return chosen

    def require_root(self):
        if os.geteuid() != 0:
            self.error('this script needs root for its namespaces and mounts')


def install(setups):
    """Installs pairs of a Patroni release and a major release of PostgreSQL. Call it before entering namespaces, which have no network."""
    for release, major in set(setups):
        environment(release)
        postgresql(major)


def report(title, seconds, misses):
    """Prints the result of one case. It has passed if there are no lines in `misses`."""
    print(f'{"MISS" if misses else "ok":4} {seconds:3.0f} s  {title}', *misses, sep='\n       ', flush=True)


def print_logs(servers):
    """Prints the end of the Patroni log of each node of each `Lab`."""
    for log in sorted(servers.folder.glob('*/*/patroni.log')):
        print(f'\n{log}:', *log.read_text(errors='replace').splitlines()[-20:], sep='\n', flush=True)
