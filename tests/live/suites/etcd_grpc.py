#!/usr/bin/env python3
"""patrolint reads real etcd through gRPC: what tests/live/suites/etcd.py does through the JSON gateway. Building it needs protoc.

    tests/live/suites/etcd_grpc.py
"""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from suites import etcd
from harness import full
from harness.servers import Certificates, Etcd, patrolint


def setUpModule():
    full.build()
    etcd.setUpModule()


class GrpcTest(etcd.EtcdTest):
    transport = ('--grpc',)
    # Of the API v2.
    test_api_2 = test_api_2_without_a_majority = test_other_api = None

    def setUp(self):
        super().setUp()
        self.addCleanup(setattr, etcd, 'patrolint', etcd.patrolint)
        etcd.patrolint = lambda *arguments: patrolint(*arguments, '--grpc')

    def test_tls(self):
        certificates = Certificates(self.servers)
        store = Etcd(self.servers, certificates=certificates)

        def way(**settings):
            section = {'hosts': store.hosts, 'protocol': 'https', **{name: str(value) for name, value in settings.items()}}
            return '--online', '-c', self.servers.configuration({'etcd3': section})
        own = {'cert': certificates.client, 'key': certificates.client_key}
        self.assert_works(store, *way(cacert=certificates.authority, **own))
        for settings in (own, {'cacert': certificates.client, **own}, {'cacert': certificates.authority}):
            self.assert_fails('TLS fails', *way(**settings), '--rest-timeout', '1')
        self.assert_fails('cannot use .*nowhere.crt', *way(cacert='nowhere.crt', **own))
        self.predict(*way(**own), '--insecure')


class NewerGrpcTest(etcd.NewerEtcdTest):
    transport = ('--grpc',)


# They are inherited, and not to run on their own.
def load_tests(loader, *_):
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, (GrpcTest, NewerGrpcTest)))


if __name__ == '__main__':
    unittest.main()
