# Every change passes `.ci/run`. Once a day the nightly rounds run, and the dependencies are compared with the database of advisories.
# Started by hand, as before a release, it runs all slow rounds.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  checks:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: rustup default 1.100 && rustup component add clippy rustfmt
      - id: rust
        run: echo "version=$(rustc --version | cut -d ' ' -f 2)" >> "$GITHUB_OUTPUT"
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry
            target/tools
            target/oracle
            target/live
            target/debug/build
          key: checks-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'tests/*/setup.sh', '.ci/lint-scripts') }}
          restore-keys: checks-${{ steps.rust.outputs.version }}-
      # As root, it installs the servers that the live tests need.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/run
      # The cache is saved without root.
      - run: sudo chown -R "$USER" target ~/.cargo
  rounds:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: echo "jobs=$(tests/run --long --jobs)" >> "$GITHUB_OUTPUT"
  long:
    needs: rounds
    runs-on: ubuntu-24.04
    # The rounds run as root and install Debian's packages.
    container:
      image: rust:1.100-bookworm
      # Network namespaces and chroot.
      options: --privileged
    timeout-minutes: 240
    strategy:
      fail-fast: false
      # One runner has too little disk space for all builds.
      matrix:
        rounds: ${{ fromJSON(github.event_name == 'schedule' && '["nightly"]' || needs.rounds.outputs.jobs) }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The round api reads the released commits.
          fetch-depth: 0
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy
          rustup target add wasm32-unknown-unknown
          apt-get update -qq && apt-get install -qqy python3-venv iproute2
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/cache@v6
        with:
          path: |
            /usr/local/cargo/registry
            target/tools
            target/oracle
            target/live
            target/*/build
          key: long-${{ matrix.rounds }}-${{ hashFiles('Cargo.lock', 'tests/long') }}
          restore-keys: long-${{ matrix.rounds }}-
      - run: tests/run --long ${{ matrix.rounds }}
  advisories:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - run: rustup default 1.100
      - run: .ci/run advisories
