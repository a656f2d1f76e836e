-- Neovim 0.11 or newer: add this to init.lua.
vim.filetype.add({ filename = { ['pg_hba.conf'] = 'pg_hba' } })
vim.lsp.config('patrolint', {
  cmd = { 'patrolint', 'lsp' },
  filetypes = { 'yaml', 'json', 'pg_hba' },
  root_markers = { 'patrolint.yml', '.git' },
})
vim.lsp.enable('patrolint')
