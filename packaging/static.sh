#!/usr/bin/env bash
# Builds the static binaries jeton and jeton-mint in target/dist, with musl.
#
#   static.sh [TARGET]        by default, the one for this processor
set -euo pipefail
cd "$(dirname "$0")/.."
target=${1:-$(uname -m)-unknown-linux-musl}
cargo_home=$(realpath "${CARGO_HOME:-$HOME/.cargo}")
[ -d "$(rustc --print target-libdir --target "$target")" ] || {
    printf 'error: Rust cannot build for %s\n' "$target" >&2
    printf 'hint: rustup target add %s && apt-get install musl-tools\n' "$target" >&2
    printf 'hint: or link glibc, which is larger: make dist TARGET=%s\n' "${target%-*}-gnu" >&2
    exit 1
}

# Panics name their source files, and so do the errors of C code.
export RUSTFLAGS="--remap-path-prefix=$PWD=/jeton --remap-path-prefix=$cargo_home=/cargo"
export CFLAGS="-ffile-prefix-map=$PWD=/jeton -ffile-prefix-map=$cargo_home=/cargo"
RUSTFLAGS+=" -C target-feature=+crt-static"
"${CARGO:-cargo}" build --profile dist --locked --target "$target" --target-dir target
install -D -m 755 -t target/dist "target/$target/dist"/{jeton,jeton-mint}
[[ $target != "$(uname -m)"-* ]] || target/dist/jeton --version
