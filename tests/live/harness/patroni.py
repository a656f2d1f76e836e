"""What the clusters of `lab.py` and `cluster.py` have in common."""
import json
import urllib.error
import urllib.request

from harness.servers import wait_for


class BaseCluster:
    """A running cluster of Patroni."""

    def ailment(self):
        """What is not healthy, or `None`."""
        raise NotImplementedError

    def wait_for_health(self, is_healthy, seconds):
        """After a timeout, the error says what is not healthy."""
        try:
            wait_for(is_healthy, 'a healthy cluster', seconds)
        except TimeoutError as error:
            raise TimeoutError(f'{error}: {self.ailment()}') from None


class BaseMember:
    """A process of Patroni, and its REST API."""
    process = None
    # The host and port of the REST API, and how long a request waits by default.
    rest: str
    rest_seconds: float

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def ask(self, method, path, body=None, seconds=None):
        """The status and body of the REST API's answer. The status is `None` if there is no answer."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f'http://{self.rest}{path}', data, {'Content-Type': 'application/json'}, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=seconds or self.rest_seconds) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as answer:
            return answer.code, answer.read().decode()
        except OSError as error:
            return None, str(error)

    def status(self):
        """The answer to `GET /patroni`. It is empty if there is none."""
        status, body = self.ask('GET', '/patroni')
        return json.loads(body) if status else {}
