"""What a hazard and a guarantee are, and the lists of both."""
import dataclasses
import typing
import zlib

from harness.stage import SETUPS

HAZARDS, GUARANTEES = {}, {}


@dataclasses.dataclass
class Planted:
    """A hazard in a running cluster.

    `harm` is the condition that shows the damage after the maintenance. `repair` removes the hazard by hand. `goal` has to hold after a
    maintenance that went well, beside a healthy cluster. `inputs` returns further arguments for patrolint. `then` does what the help
    asks for in words, beside its commands.
    """
    harm: typing.Callable
    repair: typing.Callable
    goal: typing.Callable = lambda: True
    inputs: typing.Callable = list
    then: typing.Callable = lambda: None


@dataclasses.dataclass
class Case:
    """A function that gets a cluster. `prepare` changes the configuration before the cluster starts."""
    name: str
    kind: str
    what: str
    function: typing.Callable
    setup: tuple
    members: int = 2
    prepare: typing.Callable | None = None


@dataclasses.dataclass
class Hazard(Case):
    """`function` plants the hazard and returns a `Planted`. It is called twice, and the members may have changed roles in between.

    `code` is the rule that has to name it. patrolint and the commands of the help run on the member `on`, which is `primary` or
    `replica`. If the help has no command that does the whole fix, it has to match the regular expression `by_hand`.
    """
    code: str = ''
    on: str = 'primary'
    maintenance: str = 'switchover'
    by_hand: str | None = None


def register(cases, case, kind, function, options):
    name = function.__name__.replace('_', '-')
    cases[name] = case(name, kind, function.__doc__, function, **{'setup': SETUPS[zlib.crc32(name.encode()) % len(SETUPS)], **options})
    return function


def hazards_of(kind, **defaults):
    """A decorator for the hazards of one class. The function gives the name, and its docstring says what happens."""
    def hazard(code, **options):
        return lambda function: register(HAZARDS, Hazard, kind, function, {**defaults, **options, 'code': code})
    return hazard


def guarantees_of(kind, **defaults):
    """A decorator for functions that start a cluster and raise `Miss` if patrolint breaks a guarantee."""
    def guarantee(**options):
        return lambda function: register(GUARANTEES, Case, kind, function, {**defaults, **options})
    return guarantee
