# Runs the end-to-end tests on loopback for each push to main. `make test-system` needs a dedicated
# machine; .ci/run runs its short tests.
name: e2e
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: e2e-${{ github.ref }}
jobs:
  e2e:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # The tests install Debian's packages. Ubuntu has Chromium only as a snap.
      image: rust:1.100.1-bookworm
      # In CI, a test that skips fails. Without root, a few would skip, because they trace the
      # service or open a tunnel. Root also gives each file a network of its own.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests build the last release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - uses: Swatinem/rust-cache@v2
      - run: tests/e2e/install.sh e2e
      - name: Write core dumps to files, for the test that jeton leaves none
        run: echo core > /proc/sys/kernel/core_pattern
      - run: make test-e2e
