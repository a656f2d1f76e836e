const { workspace } = require('vscode');
const { LanguageClient } = require('vscode-languageclient/node');

let client;

exports.activate = () => {
  const server = { command: workspace.getConfiguration('patrolint').get('path'), args: ['lsp'] };
  const files = [{ language: 'yaml' }, { language: 'json' }, { language: 'pg_hba' }, { pattern: '**/patroni*.{j2,tpl}' }];
  client = new LanguageClient('patrolint', server, { documentSelector: files.map(file => ({ scheme: 'file', ...file })) });
  return client.start();
};

exports.deactivate = () => client?.stop();
