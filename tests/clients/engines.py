"""The recipes of docs/fleets.md on the recorded clusters."""
import contextlib
import json
import os
import pathlib
import re
import string
import subprocess
import tempfile
import unittest

import duckdb
import kubernetes_validate
import yaml

ROOT, PROGRAM = pathlib.Path.cwd(), os.environ['PATROLINT']


def shell(command):
    return subprocess.run(command, shell=True, env={**os.environ, 'PATH': f'{os.getcwd()}:{os.environ["PATH"]}'}, capture_output=True, text=True).stdout


class Engines(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        os.symlink(ROOT / 'fixtures/captured', 'captures')
        os.symlink(PROGRAM, 'patrolint')
        self.summary = json.loads(shell('patrolint check --fleet --format json -o jsonl=check.jsonl captures/'))
        self.lines = pathlib.Path('check.jsonl').read_text()
        self.assertEqual(self.lines.count('\n'), len(os.listdir('captures')))

    def test_duckdb_counts_as_the_summary_does(self):
        shell('patrolint predict crash --fleet -o jsonl=crash.jsonl captures/')
        duckdb.execute((ROOT / 'deploy/duckdb/fleet.sql').read_text())
        ranked = [(it['harm'], it['code'], it['text'], it['clusters']) for it in self.summary['topics'] if it['code']]
        # The view leaves out latent bugs, which the summary lists by title instead of by slug.
        ranked = [row for row in ranked if ' ' not in row[2]]
        self.assertEqual(duckdb.sql('FROM reach').fetchall(), ranked)
        self.assertIn('PTL405', dict(duckdb.sql('SELECT input, codes FROM without_failover').fetchall())['captures/all-replicas-nofailover-415'])
        self.assertIn(('captures/async-415-3n', 'demo', 23), duckdb.sql('FROM exposed').fetchall())

    def test_gnu_parallel_prints_what_one_process_does(self):
        self.assertEqual(shell(re.search('^seq .* parallel .*', (ROOT / 'docs/fleets.md').read_text(), re.M)[0]), self.lines)

    def test_the_job_is_valid_and_its_pods_cover_the_fleet(self):
        template = string.Template((ROOT / 'deploy/kubernetes/job.yaml').read_text())
        job = yaml.safe_load(template.safe_substitute(IMAGE='patrolint', SHARDS=3, CLAIM='fleet'))
        kubernetes_validate.validate(job, '1.35', strict=True)
        os.mkdir('lines')
        codes = []
        for index in range(job['spec']['completions']):
            arguments = [it.replace('$(JOB_COMPLETION_INDEX)', str(index)) for it in job['spec']['template']['spec']['containers'][0]['args']]
            codes.append(subprocess.run([PROGRAM, *arguments], capture_output=True).returncode)
        # In one capture the DCS did not answer, so its shard is undetermined.
        self.assertEqual(sorted(codes), [0, 0, 3])
        self.assertEqual(shell('sort -s -t: -k3,3n lines/*.jsonl'), self.lines)


unittest.main()
