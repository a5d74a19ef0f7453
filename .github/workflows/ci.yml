# Runs the Rust tests and the linters, and tests jeton-mint on each of its systems. e2e.yml has the
# end-to-end tests.
name: ci
on:
  pull_request:
  # These runs fill the cache that pull requests start from.
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
env:
  # Pinned, because each new clippy finds new warnings in unchanged code.
  RUSTUP_TOOLCHAIN: 1.100.1
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: make test simulate-short

  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: mamba-org/setup-micromamba@v3
      - run: tests/e2e/install.sh lint
      - run: make --keep-going fmt-check lint lint-scripts deny check-licenses check-core check-features doc

  minter:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      # On Windows, rustup cannot reliably replace itself while it runs.
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
        shell: bash
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --locked -p jeton-mint
