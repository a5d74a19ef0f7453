# Checks the dependencies against the RustSec database, every Monday and before each release.
name: advisories
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
env:
  RUSTUP_TOOLCHAIN: 1.100.1
jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked cargo-deny
      - run: cargo deny --locked check advisories
