#!/usr/bin/env bash
# Checks that the library's core and jeton-mint compile for Windows and macOS. It links nothing.
#
#   portable.sh             checks
#   portable.sh --ready     exits with 0 if a compiler has their standard libraries
#   portable.sh --install   installs these: with a compiler from conda-forge, or else with rustup
set -euo pipefail
cd "$(dirname "$0")/.."
targets=(x86_64-pc-windows-msvc aarch64-apple-darwin)
toolchain=$PWD/tests/e2e/.tools/rust
version=1.96.0

is_ready() {
    local target
    for target in "${targets[@]}"; do
        [ -d "$(rustc --print target-libdir --target "$target")" ] || return 1
    done
}

is_ready || PATH=$toolchain/bin:$PATH
case ${1:-} in
--ready) is_ready ;;
--install)
    if command -v micromamba >/dev/null; then
        libraries=("${targets[@]/#/rust-std-}")
        micromamba create -q -y -p "$toolchain" -c conda-forge "rust=$version" "${libraries[@]/%/=$version}"
    else
        rustup target add "${targets[@]}"
    fi
    ;;
*)
    is_ready || {
        printf 'error: Rust cannot build for %s\nhint: make test-deps\n' "${targets[*]}" >&2
        exit 1
    }
    check=(cargo check --locked --target-dir target/portable "${targets[@]/#/--target=}")
    "${check[@]}" -p jeton --lib --no-default-features
    "${check[@]}" -p jeton-mint --all-targets
    ;;
esac
