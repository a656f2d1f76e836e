"""What the layouts of all operators share."""

import pathlib
import typing

from harness import lab

MAJOR = lab.programs().parent.name
# The operators' default loop_wait is 10 s, which would only make the tests slower.
TIMING = {"ttl": 30, "loop_wait": 2}


class Resource(typing.NamedTuple):
    """A kind of custom resource."""

    group: str
    version: str
    kind: str

    @property
    def plural(self):
        return f"{self.kind.lower()}s"


def literal_variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def field_variables(**paths):
    return [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in paths.items()]


def pem(pki, name):
    return pathlib.Path(pki.file(name)).read_text()
