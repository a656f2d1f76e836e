# The hooks check the whole repository, because the files of a cluster are compared with each other.

- id: patrolint
  name: patrolint
  description: Check Patroni's configuration. The first run downloads the program from its release, or else builds it with cargo.
  language: script
  entry: packaging/provide run check .
  pass_filenames: false
  types: [text]

- id: patrolint-system
  name: patrolint
  description: Check Patroni's configuration with the patrolint that is installed.
  language: system
  entry: patrolint check .
  pass_filenames: false
  types: [text]
