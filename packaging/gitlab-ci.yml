# A job for GitLab CI: findings appear in merge requests as a code quality report.
#
#   include:
#     - project: GROUP/patrolint
#       ref: v0.1.0
#       file: packaging/gitlab-ci.yml
#   variables:
#     PATROLINT_REPOSITORY: https://gitlab.example.com/GROUP/patrolint.git
#     PATROLINT_REVISION: v0.1.0
#
# The job takes the program from that repository with packaging/provide, unless its image already has it.

patrolint:
  stage: test
  image: rust:1.100
  variables:
    PATROLINT_PATHS: .
    PATROLINT_ARGUMENTS: ""
  cache:
    key: patrolint-$PATROLINT_REVISION
    paths: [.patrolint-cache]
    # A finding fails the job, and the next run needs the program all the same.
    when: always
  script:
    - |
      if ! command -v patrolint; then
        clone=$(mktemp -d)
        git init --quiet "$clone"
        git -C "$clone" remote add origin "${PATROLINT_REPOSITORY:?}"
        # git offers the job's token only to this GitLab server.
        git -C "$clone" config "credential.$CI_SERVER_URL.helper" '!f() { echo username=gitlab-ci-token; echo "password=$CI_JOB_TOKEN"; }; f'
        if git -C "$clone" fetch --quiet --depth 1 origin "${PATROLINT_REVISION:?}"; then
          git -C "$clone" checkout --quiet FETCH_HEAD
        else
          # An abbreviated commit can only be found in the whole history.
          git -C "$clone" fetch --quiet origin
          git -C "$clone" checkout --quiet "$PATROLINT_REVISION"
        fi
        # If the include has no ref, this file can be newer than the revision.
        if [ ! -e "$clone/packaging/provide" ]; then
          git -C "$clone" fetch --quiet --depth 1 origin HEAD
          git -C "$clone" checkout --quiet FETCH_HEAD -- packaging/provide
        fi
        program=$("$clone/packaging/provide" path "$PWD/.patrolint-cache")
        PATH="$(dirname "$program"):$PATH"
        # If the revision is a branch, the cache would grow with each of its commits.
        find .patrolint-cache -mindepth 1 -maxdepth 1 ! -name "$(git -C "$clone" rev-parse HEAD)-*" -exec rm -r {} +
        rm -rf "$clone"
      fi
    - patrolint check --output gitlab=gl-code-quality-report.json $PATROLINT_ARGUMENTS -- $PATROLINT_PATHS
  artifacts:
    when: always
    reports:
      codequality: gl-code-quality-report.json
