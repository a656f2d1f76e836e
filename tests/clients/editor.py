"""`patrolint lsp` under the client of pygls, which checks every message against the types of the protocol."""
import asyncio
import os
import pathlib
import tempfile
import textwrap
import unittest

from lsprotocol import types as lsp
from pygls.lsp.client import LanguageClient
from pygls.uris import to_fs_path
from pygls.workspace import TextDocument

SECRET = 'correct-horse-7'
LOCAL = f'''\
scope: demo
name: pg1
etcd3: {{hosts: "192.0.2.11:2379,192.0.2.12:2379,192.0.2.13:2379"}}
restapi: {{listen: "0.0.0.0:8008", connect_address: "192.0.2.1:8008"}}
tags: {{mood: 😀, nofailovr: true}}
bootstrap:
  dcs:
    ttl: 40
    synchronous_mode: qourum
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  authentication:
    superuser: {{username: postgres, password: {SECRET}}}
    replication: {{username: replicator, pasword: {SECRET}}}
  parameters:
    max_connections: 500
  pg_hba:
  - host all all 192.0.2.0/24 scram-sha-256
'''
CONFIG_MAP = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: db}\ndata:\n  patroni.yml: |\n' + textwrap.indent(LOCAL, '    ')


class Editing(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix='an editor ')))
        self.client, self.published = LanguageClient('test', '1'), asyncio.Queue()
        self.client.feature(lsp.TEXT_DOCUMENT_PUBLISH_DIAGNOSTICS)(lambda params: self.published.put_nowait(params))
        await self.client.start_io(os.environ['PATROLINT'], 'lsp', env={'HOME': str(self.folder)})
        await self.answer(self.client.initialize_async(lsp.InitializeParams(capabilities=lsp.ClientCapabilities())))
        self.client.initialized(lsp.InitializedParams())

    async def asyncTearDown(self):
        await self.answer(self.client.shutdown_async(None))
        self.client.exit(None)
        await self.client.stop()

    async def answer(self, awaited):
        answer = await asyncio.wait_for(awaited, 60)
        self.assertNotIn(SECRET, repr(answer))
        return answer

    async def found(self):
        return list((await self.answer(self.published.get())).diagnostics)

    async def open(self, name, text):
        self.file, self.text = lsp.TextDocumentIdentifier((self.folder / name).as_uri()), text
        self.client.text_document_did_open(lsp.DidOpenTextDocumentParams(lsp.TextDocumentItem(self.file.uri, 'yaml', 1, text)))
        return await self.found()

    async def type(self, text):
        self.text, file = text, lsp.VersionedTextDocumentIdentifier(version=2, uri=self.file.uri)
        self.client.text_document_did_change(lsp.DidChangeTextDocumentParams(file, [lsp.TextDocumentContentChangeWholeDocument(text)]))
        return await self.found()

    def behind(self, words):
        lines = self.text[:self.text.index(words) + len(words)].split('\n')
        return lsp.Position(len(lines) - 1, len(lines[-1].encode('utf-16-le')) // 2)

    async def hover(self, words):
        hover = await self.answer(self.client.text_document_hover_async(lsp.HoverParams(self.file, self.behind(words))))
        return hover and hover.contents.value

    async def complete(self, words):
        items = await self.answer(self.client.text_document_completion_async(lsp.CompletionParams(self.file, self.behind(words))))
        return [item.text_edit.new_text for item in items or []]

    async def fix(self, words):
        place = lsp.CodeActionParams(self.file, lsp.Range(self.behind(words), self.behind(words)), lsp.CodeActionContext([]))
        action, *_ = await self.answer(self.client.text_document_code_action_async(place))
        document = TextDocument(self.file.uri, self.text)
        for edit in sorted(action.edit.changes[self.file.uri], key=lambda edit: edit.range.start, reverse=True):
            document.apply_change(lsp.TextDocumentContentChangePartial(edit.range, edit.new_text))
        self.assertNotIn(action.diagnostics[0], await self.type(document.source))

    async def test_mistakes_are_marked_and_fixed(self):
        for name, text in ('patroni.yml', LOCAL), ('windows.yml', LOCAL.replace('\n', '\r\n')), ('map.yaml', CONFIG_MAP):
            ends = [it.range.end for it in await self.open(name, text)]
            for wrong, right in ('nofailovr', 'nofailover'), ('qourum', 'quorum'), ('pasword', 'password'):
                self.assertIn(self.behind(wrong), ends, (name, wrong))
                await self.fix(wrong)
                self.assertEqual(self.text, text := text.replace(wrong, right))

    async def test_hover_explains_and_shows_the_value_in_effect(self):
        for name, text in ('patroni.yml', LOCAL), ('map.yaml', CONFIG_MAP):
            await self.open(name, text)
            self.assertRegex(await self.hover('ttl'), r'(?s)at least 20.*default: `30`.*takes effect.*ttl: 40  # bootstrap.dcs')
            self.assertRegex(await self.hover('max_conn'), r'(?s)restart of PostgreSQL.*max_connections: 100.*500.*only the dynamic')
            self.assertIn('Secret', await self.hover('postgres, passw'))
            for word in text.split():
                await self.hover(word[:-1])

    async def test_completion_works_while_the_text_is_broken(self):
        await self.open('node.yml', LOCAL)
        self.assertLessEqual({'quorum', 'true'}, set(await self.complete('mode: q')))
        self.assertIn('md5', await self.complete('/24 s'))
        self.assertIn('nosync', await self.complete('nofa'))
        found = await self.type(LOCAL.replace('ttl: 40', 'loop').replace('max_connections: 500', 'wal_level: \n    work'))
        self.assertEqual([it.severity for it in found], [lsp.DiagnosticSeverity.Error])
        self.assertIn('loop_wait: ', await self.complete('loop'))
        self.assertIn('logical', await self.complete('wal_level: '))
        self.assertIn('work_mem: ', await self.complete('work'))

    async def test_a_dynamic_configuration_and_the_page_of_its_rule(self):
        self.assertIn('PTL201', [it.code for it in await self.open('demo-config.yaml', 'ttl: 20\nloop_wait: 10\nretry_timeout: 10\n')])
        pages = await self.answer(self.client.text_document_definition_async(lsp.DefinitionParams(self.file, self.behind('ttl'))))
        self.assertIn('retry_timeout', pathlib.Path(to_fs_path(pages[0].uri)).read_text())
        await self.type(self.text + 'fails')
        self.assertIn('failsafe_mode: ', await self.complete('fails'))
        self.assertIn('versions: since 3.0.0', await self.type(self.text + 'afe_mode: true') and await self.hover('fails'))

    async def test_pg_hba(self):
        found = await self.open('pg_hba.conf', 'local all all peer\nhostssl all all 192.0.2.0/24 md6\n')
        self.assertIn(self.behind('md6'), [it.range.end for it in found])
        self.assertIn('TLS', await self.hover('hosts'))
        self.assertIn('scram-sha-256', await self.complete('all pe'))

    async def test_settings_apply_once_they_are_saved(self):
        self.assertTrue(await self.open('patroni.yml', LOCAL))
        (self.folder / 'patrolint.yml').write_text('exclude: [patroni.yml]\n')
        self.client.text_document_did_save(lsp.DidSaveTextDocumentParams(self.file))
        self.assertEqual(await self.found(), [])

    async def test_closed_and_foreign_files_have_nothing(self):
        await self.open('patroni.yml', LOCAL)
        self.client.text_document_did_close(lsp.DidCloseTextDocumentParams(self.file))
        self.assertEqual(await self.found(), [])
        self.assertEqual((await self.open('ci.yml', 'name: CI\njobs: {}\n'), await self.hover('name'), await self.complete('jo')), ([], None, []))


unittest.main()
