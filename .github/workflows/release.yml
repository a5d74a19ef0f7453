# Builds the packages, the static program and their checksums from a tag, into a draft release.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: write
jobs:
  release:
    # The packages need at least the C library of the system that builds them.
    runs-on: ubuntu-22.04
    steps:
      - uses: actions/checkout@v4
      - name: Check the tag and the contacts
        run: |
          test "$GITHUB_REF_NAME" = "v$(cargo pkgid -p jeton | sed 's/.*[#@]//')"
          packaging/contact.sh maintainer --required
          packaging/contact.sh security --required
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes musl-tools rpm
          rustup default stable
          rustup target add x86_64-unknown-linux-musl
          cargo install --locked cargo-cyclonedx
      - name: Build
        run: make test deb rpm dist PROFILE=dist
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: target/dist
        run: |
          files=(jeton jeton.cdx.json jeton_*.deb jeton-*.rpm)
          sha256sum "${files[@]}" > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." "${files[@]}" SHA256SUMS
