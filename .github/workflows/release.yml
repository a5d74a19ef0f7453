# Builds the packages for x86-64 and ARM, the static binary, jeton-mint for Linux, macOS and Windows, and their
# checksums from a tag, into a draft release.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  advisories:
    uses: ./.github/workflows/advisories.yml

  minter:
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-musl, file: jeton-mint-linux-x86_64 }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl, file: jeton-mint-linux-arm64 }
          - { os: macos-15, target: aarch64-apple-darwin, file: jeton-mint-macos-arm64 }
          - { os: macos-15, target: x86_64-apple-darwin, file: jeton-mint-macos-x86_64 }
          - os: windows-2025
            target: x86_64-pc-windows-msvc
            file: jeton-mint-windows-x86_64
            suffix: .exe
    runs-on: ${{ matrix.os }}
    defaults:
      run:
        shell: bash
    env:
      TARGET: ${{ matrix.target }}
      # Otherwise the binary needs the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    steps:
      - uses: actions/checkout@v6
      - run: cargo test --locked -p jeton-mint
      - name: Build
        run: |
          rustup target add "$TARGET"
          cargo build --locked --profile dist -p jeton-mint --target "$TARGET"
          cp "target/$TARGET/dist/jeton-mint${{ matrix.suffix }}" "${{ matrix.file }}${{ matrix.suffix }}"
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.file }}
          path: ${{ matrix.file }}${{ matrix.suffix }}
          if-no-files-found: error

  release:
    needs: [advisories, minter]
    permissions:
      contents: write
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
      - uses: actions/download-artifact@v7
        with:
          pattern: jeton-mint-*
          merge-multiple: true
          path: target/dist
      - name: Draft the release
        working-directory: target/dist
        run: |
          cp ../../packaging/THIRD-PARTY-LICENSES.txt .
          files=(jeton jeton.cdx.json THIRD-PARTY-LICENSES.txt jeton_*_{amd64,arm64}.deb jeton-*.{x86_64,aarch64}.rpm)
          files+=(jeton-mint-{linux,macos,windows}-*)
          sha256sum "${files[@]}" > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." "${files[@]}" SHA256SUMS
