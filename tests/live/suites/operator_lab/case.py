"""The base of the lab's tests."""

import base64
import unittest

from harness.servers import SECRET


class Case(unittest.TestCase):
    """The runner sets `cluster`, which all tests of a layout share."""

    cluster = None

    def __str__(self):
        return f"{self.cluster.namespace}: {self._testMethodName}"

    def setUp(self):
        self.plane, self.layout, self.namespace = self.cluster.plane, self.cluster.layout, self.cluster.namespace
        self.cluster.wait_until_healthy()
        self.leader, self.replica = self.cluster.leader(), self.cluster.replica()

    def patrolint(self, *arguments, user="dba"):
        return self.checked("patrolint", *arguments, "-n", self.namespace, user=user)

    def checked(self, *command, **options):
        outcome = self.plane.run(*command, **options)
        self.assert_no_secret(outcome.text)
        self.assert_lacks(outcome.text, "panicked", "unexpected argument")
        return outcome

    def assert_no_secret(self, text):
        self.assert_lacks(text, SECRET, base64.b64encode(SECRET.encode()).decode()[:8], "PRIVATE KEY", "SCRAM-SHA-256$")

    def assert_has(self, text, *parts):
        for part in parts:
            self.assertTrue(part in text, f"{part!r} is missing in:\n{text[:4000]}")

    def assert_lacks(self, text, *parts):
        for part in parts:
            position = text.find(part)
            self.assertTrue(position < 0, f"{part!r} is in:\n{text[max(0, position - 1500) : position + 1500]}")

    def assert_outcome(self, outcome, code, *parts):
        self.assertEqual(outcome.code, code, f"\n{outcome.text}")
        self.assert_has(outcome.text, *parts)

    def assert_coverage(self, outcome, **members):
        """Compares the number of members that were read in each of these layers."""
        layers = {layer["layer"]: layer["checked"] for layer in outcome.json["coverage"]["layers"]}
        self.assertEqual({name: layers[name] for name in members}, members, outcome.json["coverage"])
