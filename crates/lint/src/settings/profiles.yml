# What `--profile NAME` and `profile: NAME` in patrolint.yml stand for.

# A merge request fails on warnings as well: nobody reads them otherwise.
ci:
  fail_on: warning

# The hour before a window: what endangers a failover, without notes.
maintenance:
  fail_on: warning
  report: warning

# A ticket: everything is of interest, and nothing fails.
support:
  fail_on: never

# Whatever somebody allowed is reported again, and every finding about security is an error.
audit:
  fail_on: warning
  severity: { security: error }
  ignore_allowances: true
