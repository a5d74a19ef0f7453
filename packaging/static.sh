#!/usr/bin/env bash
# Builds the static binaries jeton and jeton-mint in DIRECTORY/dist, with musl.
#
#   static.sh [TARGET [DIRECTORY]]        by default, the one for this processor, and `target`
set -euo pipefail
cd "$(dirname "$0")/.."
target=${1:-$(uname -m)-unknown-linux-musl}
directory=${2:-target}
cargo_home=$(realpath "${CARGO_HOME:-$HOME/.cargo}")
[ -d "$(rustc --print target-libdir --target "$target")" ] || {
    printf 'error: Rust cannot build for %s\n' "$target" >&2
    printf 'hint: rustup target add %s && apt-get install musl-tools\n' "$target" >&2
    printf 'hint: or link glibc, which is larger: make dist TARGET=%s\n' "${target%-*}-gnu" >&2
    exit 1
}

# Panics name their source files, and so do the errors of C code.
export RUSTFLAGS="${RUSTFLAGS:-} --remap-path-prefix=$PWD=/jeton --remap-path-prefix=$cargo_home=/cargo"
export CFLAGS="-ffile-prefix-map=$PWD=/jeton -ffile-prefix-map=$cargo_home=/cargo"
RUSTFLAGS+=" -C target-feature=+crt-static"
"${CARGO:-cargo}" build --profile dist --locked --target "$target" --target-dir "$directory"
install -D -m 755 -t "$directory/dist" "$directory/$target/dist"/{jeton,jeton-mint}
[[ $target != "$(uname -m)"-* ]] || "$directory/dist/jeton" --version
