# Builds all files of a release. For a pushed tag, it attests them and attaches them to a draft.
# Started by hand, it publishes nothing, and leaves them in the artifact `release`.
name: release
on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  # Update it together with the Dockerfile, and with the linker in packaging/requirements.txt.
  RUSTUP_TOOLCHAIN: 1.100.1
jobs:
  advisories:
    uses: ./.github/workflows/advisories.yml

  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      version: ${{ steps.read.outputs.version }}
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Compare the version with the tag
        id: read
        run: |
          version=$(cargo pkgid -p jeton | sed 's/.*[#@]//')
          echo "version=$version" >> "$GITHUB_OUTPUT"
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version."
            exit 1
          fi
      - name: Check the security contact
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          security=$(packaging/contact.sh security)
          if [[ $security == */security/advisories/new ]] &&
            [ "$(gh api "repos/$GITHUB_REPOSITORY/private-vulnerability-reporting" --jq .enabled)" != true ]; then
            echo "::warning::The packages send security reports to $security. Enable private vulnerability reporting in the repository's settings."
          fi

  test:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: make test check-licenses

  packages:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, profile: guided }
          - { arch: arm64, profile: dist }
    # The packages do not depend on the runner's CPU or glibc, because Zig links them.
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      # The checkout may have replaced an annotated tag with one that has no author.
      - name: Fetch the tag, whose author is the default maintainer
        if: github.ref_type == 'tag'
        run: git fetch --force --depth=1 origin "$GITHUB_REF:$GITHUB_REF"
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends libc6-arm64-cross qemu-user-static rpm
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target aarch64-unknown-linux-gnu
          python3 -m venv "$RUNNER_TEMP/zig"
          "$RUNNER_TEMP/zig/bin/pip" install --requirement packaging/requirements.txt
          echo "$RUNNER_TEMP/zig/bin" >> "$GITHUB_PATH"
      - if: matrix.profile == 'guided'
        run: make guided-deps
      - run: make deb rpm PROFILE=${{ matrix.profile }} ARCH=${{ matrix.arch }}
      - uses: actions/upload-artifact@v6
        with:
          name: part-packages-${{ matrix.arch }}
          path: |
            target/dist/*.deb
            target/dist/*.rpm
          if-no-files-found: error

  static:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, file: jeton-linux-x86_64, profile: guided }
          - { os: ubuntu-24.04-arm, file: jeton-linux-arm64, profile: dist }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - name: Install the tools
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends musl-tools
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target "$(uname -m)-unknown-linux-musl"
          cargo install --locked cargo-cyclonedx@0.5.9
      - if: matrix.profile == 'guided'
        run: make guided-deps
      - name: Build
        run: |
          make dist PROFILE=${{ matrix.profile }}
          cp target/dist/jeton "${{ matrix.file }}"
          cp target/dist/jeton.cdx.json "${{ matrix.file }}.cdx.json"
      - uses: actions/upload-artifact@v6
        with:
          name: part-${{ matrix.file }}
          path: ${{ matrix.file }}*
          if-no-files-found: error

  # image.yml pushes these archives to the registry when the draft is published.
  image:
    needs: [version, static]
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, arch: amd64, binary: jeton-linux-x86_64 }
          - { os: ubuntu-24.04-arm, arch: arm64, binary: jeton-linux-arm64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    env:
      IMAGE: jeton:${{ needs.version.outputs.version }}-${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          name: part-${{ matrix.binary }}
          path: packaging/static
      - name: Build
        run: |
          docker build --file packaging/container/Dockerfile --tag "$IMAGE" \
            --build-arg JETON_BINARY=packaging/static/${{ matrix.binary }} \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$IMAGE" --version
          docker save "$IMAGE" | gzip > jeton-image-${{ matrix.arch }}.tar.gz
      - uses: actions/upload-artifact@v6
        with:
          name: part-image-${{ matrix.arch }}
          path: jeton-image-${{ matrix.arch }}.tar.gz
          if-no-files-found: error

  minter:
    needs: version
    strategy:
      fail-fast: false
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
    timeout-minutes: 45
    env:
      TARGET: ${{ matrix.target }}
      # Otherwise the binary needs the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    steps:
      - uses: actions/checkout@v6
      # On Windows, rustup cannot reliably replace itself while it runs.
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target "$TARGET" --no-self-update
      - run: cargo test --locked -p jeton-mint
      - name: Build
        run: |
          cargo build --locked --profile dist -p jeton-mint --target "$TARGET"
          cp "target/$TARGET/dist/jeton-mint${{ matrix.suffix }}" "${{ matrix.file }}${{ matrix.suffix }}"
      - uses: actions/upload-artifact@v6
        with:
          name: part-${{ matrix.file }}
          path: ${{ matrix.file }}${{ matrix.suffix }}
          if-no-files-found: error

  collect:
    needs: [version, packages, static, image, minter]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          pattern: part-*
          merge-multiple: true
          path: release/files
      - name: Write the checksums and the notes
        run: |
          packaging/release.sh "${{ needs.version.outputs.version }}" release/files > release/notes.md
          cat release/notes.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release
          if-no-files-found: error

  # Only this job may write, and it runs no code from the repository or its dependencies.
  draft:
    if: github.event_name == 'push'
    needs: [advisories, test, collect]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      # In a private repository, attestations need GitHub Enterprise Cloud.
      - if: ${{ !github.event.repository.private }}
        uses: actions/attest@v4
        with:
          subject-path: files/*
      - name: Draft the release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "jeton ${GITHUB_REF_NAME#v}" \
            --notes-file notes.md files/*
