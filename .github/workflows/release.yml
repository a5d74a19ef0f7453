# Builds the packages for x86-64 and ARM, the static binary and their checksums from a tag, into a draft release.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: write
jobs:
  release:
    # The packages do not depend on the runner's glibc, because Zig links them.
    runs-on: ubuntu-24.04
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v6
      - name: Check the tag and the contacts
        run: |
          test "$GITHUB_REF_NAME" = "v$(cargo pkgid -p jeton | sed 's/.*[#@]//')"
          # The checkout may have replaced an annotated tag with one that has no author.
          git fetch --force --depth=1 origin "$GITHUB_REF:$GITHUB_REF"
          packaging/contact.sh maintainer
          security=$(packaging/contact.sh security)
          if [[ $security == */security/advisories/new ]] &&
            [ "$(gh api "repos/$GITHUB_REPOSITORY/private-vulnerability-reporting" --jq .enabled)" != true ]; then
            echo "::warning::The packages send security reports to $security. Enable private vulnerability reporting in the repository's settings."
          fi
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends libc6-arm64-cross musl-tools qemu-user-static rpm
          rustup toolchain install stable --profile minimal --target aarch64-unknown-linux-gnu,x86_64-unknown-linux-musl
          rustup default stable
          cargo install --locked cargo-cyclonedx
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install --requirement packaging/requirements.txt
          echo "$RUNNER_TEMP/zig/bin" >> "$GITHUB_PATH"
      - name: Test
        run: make test check-licenses
      - name: Build
        run: |
          make deb rpm PROFILE=dist ARCH=amd64
          make deb rpm PROFILE=dist ARCH=arm64
          make dist
      - name: Draft the release
        working-directory: target/dist
        run: |
          cp ../../packaging/THIRD-PARTY-LICENSES.txt .
          files=(jeton jeton.cdx.json THIRD-PARTY-LICENSES.txt jeton_*_{amd64,arm64}.deb jeton-*.{x86_64,aarch64}.rpm)
          sha256sum "${files[@]}" > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." "${files[@]}" SHA256SUMS
