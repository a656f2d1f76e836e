;; Emacs 29 or newer: add this to init.el, and run M-x eglot in a file of Patroni.
(with-eval-after-load 'eglot
  (add-to-list 'eglot-server-programs '((yaml-mode yaml-ts-mode conf-space-mode) . ("patrolint" "lsp"))))
