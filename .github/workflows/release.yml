# A tag such as v0.1.0 makes a release, if the packages that are built from it pass their tests.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    # The tests install the packages in roots of their own.
    container:
      image: rust:1.100-bookworm
      options: --privileged
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: packaging/publish --check "$GITHUB_REF_NAME"
      # The newest libc6-dev is the one whose source the archive has.
      - run: |
          rustup target add wasm32-unknown-unknown
          apt-get update -qq && apt-get install -qqy python3-venv libc6-dev
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: packaging/release
      - run: packaging/test
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages
          if-no-files-found: error
  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: target/packages
      - run: packaging/publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
