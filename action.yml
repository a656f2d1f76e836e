name: patrolint
description: Check Patroni's configuration before it is deployed
inputs:
  paths:
    description: Files and directories to check, separated by blanks or line breaks
    default: .
  arguments:
    description: Further options of patrolint check, separated by blanks or line breaks
    default: ""
  version:
    description: If it is set, the job fails unless this release is installed. The tag after @ in uses selects the release
    default: ""
outputs:
  sarif:
    description: The report for github/codeql-action/upload-sarif
    value: ${{ steps.check.outputs.sarif }}
runs:
  using: composite
  steps:
    - name: Install patrolint
      shell: bash
      env:
        VERSION: ${{ inputs.version }}
      # The program is built from the action's own checkout. No package is fetched by this project's name.
      run: |
        if ! command -v patrolint; then
          (cd "$GITHUB_ACTION_PATH" && cargo install --locked --path . --root "$RUNNER_TEMP/patrolint")
          echo "$RUNNER_TEMP/patrolint/bin" >> "$GITHUB_PATH"
          PATH="$RUNNER_TEMP/patrolint/bin:$PATH"
        fi
        if [ -n "$VERSION" ] && [ "$(patrolint -V)" != "patrolint $VERSION" ]; then
          echo "::error::the input version is $VERSION, but this is $(patrolint -V)"
          exit 2
        fi
    - name: Check
      id: check
      shell: bash
      env:
        PATHS: ${{ inputs.paths }}
        ARGUMENTS: ${{ inputs.arguments }}
      run: |
        read -ra paths <<< "${PATHS//$'\n'/ }"
        read -ra arguments <<< "${ARGUMENTS//$'\n'/ }"
        echo "sarif=$RUNNER_TEMP/patrolint.sarif" >> "$GITHUB_OUTPUT"
        patrolint check --output github=- --output "markdown=$GITHUB_STEP_SUMMARY" \
          --output "sarif=$RUNNER_TEMP/patrolint.sarif" "${arguments[@]}" -- "${paths[@]}"
