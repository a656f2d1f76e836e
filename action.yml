name: patrolint
description: Check Patroni's configuration before it is deployed
inputs:
  paths:
    description: Files and directories to check, separated by spaces or line breaks. A name with a space needs a line of its own
    default: .
  arguments:
    description: Further options of patrolint check, separated by spaces or line breaks
    default: ""
  base:
    description: The git revision with which the job summary compares the checkout. If it is empty, nothing is compared
    default: ${{ github.event.pull_request.base.sha }}
  version:
    description: If it is set, the job fails unless this release is installed. The tag after @ in uses selects the release
    default: ""
  token:
    description: A token that can read the releases of the action's repository. Set it if that repository is private
    default: ${{ github.token }}
outputs:
  sarif:
    description: The report for github/codeql-action/upload-sarif; empty if patrolint could not check anything
    value: ${{ steps.check.outputs.sarif }}
runs:
  using: composite
  steps:
    - name: Look for patrolint
      id: program
      shell: bash
      run: |
        if ! command -v patrolint; then
          key=$("$GITHUB_ACTION_PATH/packaging/provide" key)
          echo "key=$key" >> "$GITHUB_OUTPUT"
        fi
    - name: Restore patrolint
      id: cache
      if: ${{ steps.program.outputs.key }}
      uses: actions/cache/restore@v6
      with:
        path: ${{ runner.temp }}/patrolint/${{ steps.program.outputs.key }}
        key: patrolint-${{ steps.program.outputs.key }}
    - name: Install patrolint
      shell: bash
      env:
        VERSION: ${{ inputs.version }}
        GH_TOKEN: ${{ inputs.token }}
      # The program comes from the action's own repository. No package is fetched by this project's name.
      run: |
        if ! command -v patrolint > /dev/null; then
          program=$("$GITHUB_ACTION_PATH/packaging/provide" path "$RUNNER_TEMP/patrolint")
          dirname "$program" >> "$GITHUB_PATH"
          PATH="$(dirname "$program"):$PATH"
        fi
        if [ -n "$VERSION" ] && [ "$(patrolint -V)" != "patrolint $VERSION" ]; then
          echo "::error::the input version is $VERSION, but this is $(patrolint -V)"
          exit 2
        fi
    # actions/cache alone saves only if the job succeeds, so a pull request with a finding would build the program every time.
    - name: Save patrolint
      if: ${{ steps.program.outputs.key && steps.cache.outputs.cache-hit != 'true' }}
      uses: actions/cache/save@v6
      with:
        path: ${{ runner.temp }}/patrolint/${{ steps.program.outputs.key }}
        key: patrolint-${{ steps.program.outputs.key }}
    - name: Check
      id: check
      shell: bash
      env:
        PATHS: ${{ inputs.paths }}
        ARGUMENTS: ${{ inputs.arguments }}
      run: |
        paths=()
        while read -r line; do
          read -ra words <<< "$line"
          if [ -e "$line" ]; then paths+=("$line"); else paths+=("${words[@]}"); fi
        done <<< "$PATHS"
        read -ra arguments <<< "${ARGUMENTS//$'\n'/ }"
        # A job can use the action twice, so each run has a folder of its own.
        reports=$(mktemp -d "$RUNNER_TEMP/patrolint.XXXXXX")
        status=0
        patrolint check --output github=- --output "markdown=$reports/summary.md" \
          --output "sarif=$reports/patrolint.sarif" "${arguments[@]}" -- "${paths[@]}" || status=$?
        if [ -f "$reports/patrolint.sarif" ]; then
          echo "sarif=$reports/patrolint.sarif" >> "$GITHUB_OUTPUT"
          # GitHub drops a summary of more than 1 MiB.
          LC_ALL=C awk '(size += length + 1) > 1000000 { print "\nThe other findings are in the log."; exit } 1' \
            "$reports/summary.md" >> "$GITHUB_STEP_SUMMARY"
        fi
        exit "$status"
    - name: Describe the change
      if: ${{ !cancelled() && steps.check.outputs.sarif && inputs.base }}
      shell: bash
      env:
        BASE: ${{ inputs.base }}
        PATHS: ${{ inputs.paths }}
      # The step before decides whether the job fails. This one only informs the reviewers.
      run: |
        [ -n "${BASE:-}" ] || exit 0
        if ! git merge-base --end-of-options "$BASE" HEAD > /dev/null; then
          echo "The change is not described, because the checkout lacks its base. Set fetch-depth: 0." >> "$GITHUB_STEP_SUMMARY"
          exit 0
        fi
        # Several paths can lead to the same cluster, so the directory that has them all is compared once.
        top=
        while read -r line; do
          read -ra words <<< "$line"
          if [ -e "$line" ]; then words=("$line"); fi
          for path in "${words[@]}"; do
            path=${path#"$PWD"/}
            path=${path#./}
            path=${path%/}
            top=${top:-${path:-.}}
            until [[ $top == [./] || $path/ == "$top"/* ]]; do top=$(dirname -- "$top"); done
          done
        done <<< "$PATHS"
        {
          patrolint diff --format markdown -- "$BASE" "${top:-.}" < /dev/null || [ $? != 2 ] ||
            echo "The change could not be described completely. The log of this step has the reason."
        } | LC_ALL=C awk '(size += length + 1) <= 1000000' >> "$GITHUB_STEP_SUMMARY"
