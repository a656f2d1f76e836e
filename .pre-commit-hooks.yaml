# The hooks check the whole repository, because the files of a cluster are compared with each other.

- id: patrolint
  name: patrolint
  description: Check Patroni's configuration. The program is built once, which requires a C compiler, Perl and make.
  language: rust
  entry: patrolint check .
  pass_filenames: false
  types: [text]

- id: patrolint-system
  name: patrolint
  description: Check Patroni's configuration with the patrolint that is installed.
  language: system
  entry: patrolint check .
  pass_filenames: false
  types: [text]
