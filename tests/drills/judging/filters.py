"""The ways in which a log of Patroni loses its healthy loops, by a setting or by the person who collects it."""

import re
from collections.abc import Callable, Iterable, Iterator

LineFilter = Callable[[Iterable[bytes]], Iterator[bytes]]

HEAD = re.compile(rb"\d{4}-\d\d-\d\d [\d:,]+ [A-Z]+: ")
INFO = re.compile(rb"\d{4}-\d\d-\d\d [\d:,]+ INFO: .*\n")
HEARTBEAT = re.compile(rb" INFO: ((?:PAUSE: )?no action.*)")


def deduplicated(lines: Iterable[bytes]) -> Iterator[bytes]:
    """As with `log.deduplicate_heartbeat_logs`. A loop that logs more names the lock owner first, and its heartbeat is not remembered."""
    previous, names_owner = None, False
    for line in lines:
        if heartbeat := HEARTBEAT.search(line):
            if not names_owner and heartbeat[1] == previous:
                continue
            previous, names_owner = None if names_owner else heartbeat[1], False
        elif b" INFO: Lock owner: " in line:
            names_owner = True
        yield line


def warnings(lines: Iterable[bytes]) -> Iterator[bytes]:
    """As with `log.level: WARNING`. The output of PostgreSQL's programs stays."""
    return (INFO.sub(b"", line) for line in lines)


def without_heartbeats(lines: Iterable[bytes]) -> Iterator[bytes]:
    """As with `grep -v 'no action'`."""
    return (line for line in lines if b"no action" not in line)


FILTERS: dict[str, LineFilter] = {it.__name__: it for it in (deduplicated, warnings, without_heartbeats)}
