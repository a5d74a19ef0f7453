#!/usr/bin/env bash
# Builds the static program target/dist/jeton. It needs only Rust and a C compiler, as in the image
# that container/Dockerfile builds with.
#
#   static.sh [TARGET]        such as x86_64-unknown-linux-musl, if rustup has it
set -euo pipefail
cd "$(dirname "$0")/.."
target=${1:-$(rustc -vV | sed -n 's/^host: //p')}
cargo_home=$(realpath "${CARGO_HOME:-$HOME/.cargo}")

# Panics name their source files, and so do the errors of C code. Packed relocations save 0.5 MB.
export RUSTFLAGS="-C target-feature=+crt-static -C link-arg=-Wl,-z,pack-relative-relocs \
    --remap-path-prefix=$PWD=/jeton --remap-path-prefix=$cargo_home=/cargo"
export CFLAGS="-ffile-prefix-map=$PWD=/jeton -ffile-prefix-map=$cargo_home=/cargo"
"${CARGO:-cargo}" build --release --locked --target "$target" --target-dir target
install -D -m 755 "target/$target/release/jeton" target/dist/jeton
