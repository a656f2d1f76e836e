"""What a fault is, and the list of all faults."""
import dataclasses
import typing
import zlib

from suites.fault_lab.roots import PRIMARY, Root

# Releases of Patroni, each with a major release of PostgreSQL that it supports.
OLD, MIDDLE, NEW = SETUPS = ('2.1.7', 12), ('3.3.11', 15), ('4.1.5', 17)
FAULTS = {}

# Several faults stop the primary's Patroni as one of their steps. That is a root cause, but it needs no fix of its own.
PRIMARY_STOPPED = Root('PTD406', PRIMARY)

# Wordings that several faults accept.
REINIT = r'reinit|rebuild|new copy|re-?clone'
FREE_SPACE = r'\bfree\b|enlarge|extend|grow|more (disk )?space|resize'


@dataclasses.dataclass
class Fault:
    """`steps` is a generator. It injects the fault, yields the condition that shows the symptom, and then repairs the fault.

    `roots` is the whole set of root causes. It follows from the steps, never from what patrolint prints. `fix` is a regular expression,
    or `None` if the cluster recovers by itself. A `fresh` fault gets members that have never been started.
    """
    name: str
    kind: str
    what: str
    steps: typing.Callable
    roots: list
    fix: str | None
    setup: tuple
    fresh: bool
    members: int

    def inject(self, cluster):
        """Returns when the symptom shows. The result is the function that repairs the fault."""
        steps = self.steps(cluster)
        if symptom := next(steps):
            cluster.wait(symptom)
        return lambda: next(steps, None)


def faults_of(kind, **defaults):
    """A decorator for the faults of one class. The function gives the name, and its docstring says what happens."""
    def fault(cause, fix, **options):
        def register(steps):
            name = steps.__name__.replace('_', '-')
            roots = [cause] if isinstance(cause, Root) else cause
            chosen = {'fresh': False, 'members': 2, 'setup': SETUPS[zlib.crc32(name.encode()) % len(SETUPS)],
                      **defaults, **options}
            FAULTS[name] = Fault(name, kind, steps.__doc__, steps, roots, fix=fix, **chosen)
            return FAULTS[name]
        return register
    return fault
