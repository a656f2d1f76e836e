# A job for GitLab CI: findings appear in merge requests as a code quality report.
#
#   include:
#     - project: GROUP/patrolint
#       file: packaging/gitlab-ci.yml
#   variables:
#     PATROLINT_REPOSITORY: https://gitlab.example.com/GROUP/patrolint.git
#     PATROLINT_REVISION: v0.1.0
#
# The job builds the program from that repository, unless its image already has it.

patrolint:
  stage: test
  image: rust:1
  variables:
    PATROLINT_PATHS: .
    PATROLINT_ARGUMENTS: ""
  script:
    - command -v patrolint || cargo install --locked --git "${PATROLINT_REPOSITORY:?}" --rev "${PATROLINT_REVISION:?}" patrolint
    - patrolint check --output gitlab=gl-code-quality-report.json $PATROLINT_ARGUMENTS -- $PATROLINT_PATHS
  artifacts:
    when: always
    reports:
      codequality: gl-code-quality-report.json
