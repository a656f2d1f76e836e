"""A client that measures downtime and data loss."""
import contextlib
import itertools
import select
import subprocess
import threading
import time

from harness.lab import programs
from harness.servers import end
from harness.stimuli import ENVIRONMENT

# A commit takes so long at most, and is given up then.
COMMIT_SECONDS = 3
# Between two commits.
PAUSE_SECONDS = .1


class Writer:
    """Commits one number after another where the cluster takes them, and remembers which were acknowledged, and when."""

    def __init__(self, lab):
        self.lab = lab
        hosts, ports = zip(*(node.postgres.split(':') for node in lab.nodes.values()))
        self.way = (f'host={",".join(hosts)} port={",".join(ports)} user=postgres dbname=postgres connect_timeout=2 '
                    'target_session_attrs=read-write')
        self.acknowledged, self.is_over = [], threading.Event()
        self.session = None
        self.thread = threading.Thread(target=self.write)

    def prepare(self):
        self.execute('CREATE TABLE written (number int PRIMARY KEY); CREATE TABLE load (filler text)')

    def __enter__(self):
        self.began = time.monotonic()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended = time.monotonic()
        self.is_over.set()
        self.thread.join()

    def write(self):
        first = time.time_ns() // 10**6 % 10**9
        for number in itertools.count(first):
            if self.is_over.wait(PAUSE_SECONDS):
                break
            if self.commit(number):
                self.acknowledged.append((time.monotonic(), number))
        self.hang_up()

    def commit(self, number):
        """Whether the commit of a number is acknowledged in time. A session that fails is given up."""
        if not self.session:
            self.session = subprocess.Popen([programs() / 'psql', '-XAtqv', 'ON_ERROR_STOP=1', self.way], env=ENVIRONMENT, text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        with contextlib.suppress(OSError):
            self.session.stdin.write(f'INSERT INTO written VALUES ({number}) RETURNING number;\n')
            self.session.stdin.flush()
            if select.select([self.session.stdout], [], [], COMMIT_SECONDS)[0] and self.session.stdout.readline().strip() == str(number):
                return True
        self.hang_up()
        return False

    def hang_up(self):
        if self.session:
            end(self.session)
            # What could not be written to it is lost.
            with contextlib.suppress(OSError):
                self.session.stdin.close()
            self.session = None

    def execute(self, statement):
        """What a statement prints on the leader, which may have become a standby leader."""
        host, port = self.lab.nodes[self.lab.leader()].postgres.split(':')
        command = [programs() / 'psql', '-XAtqc', statement, f'host={host} port={port} user=postgres dbname=postgres']
        return subprocess.run(command, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True,
                              timeout=60).stdout

    def gap(self, began=None, ended=None):
        """The longest time without an acknowledged commit, seconds."""
        began, ended = began or self.began, ended or self.ended
        times = [began, *(moment for moment, _ in self.acknowledged if began < moment < ended), ended]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def lost(self):
        """How many acknowledged commits the leader lacks."""
        if not self.acknowledged:
            return 0
        found = set(map(int, self.execute('SELECT number FROM written').split()))
        return sum(number not in found for _, number in self.acknowledged)
