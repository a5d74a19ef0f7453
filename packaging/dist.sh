#!/usr/bin/env bash
# Builds what a release consists of, in target/dist: the static binaries, the list of the
# packages in them (CycloneDX), and their checksums.
#
#   dist.sh [TARGET [guided]]        by default, musl for this processor
#
# reproduce.sh checks that they do not depend on the directory. Guided ones differ with each training.
set -euo pipefail
cd "$(dirname "$0")/.."
target=${1:-$(uname -m)-unknown-linux-musl}
cargo=${CARGO:-cargo}
"$cargo" cyclonedx --version >/dev/null 2>&1 || {
    printf 'error: cargo-cyclonedx is missing\nhint: cargo install --locked cargo-cyclonedx\n' >&2
    exit 1
}

if [ "${2:-}" = guided ]; then
    CARGO_TARGET_DIR=target make guided TARGET="$target" ARCH=
    install -D -m 755 -t target/dist "target/$target/guided"/{jeton,jeton-mint}
else
    packaging/static.sh "$target"
fi

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
"$cargo" cyclonedx --quiet --format json --spec-version 1.5 --describe binaries --no-build-deps \
    --target "$target"
sed "s|path+file://$PWD|path+file:///jeton|" jeton_bin.cdx.json > target/dist/jeton.cdx.json
# jeton contains all packages of jeton-mint.
rm -f jeton_bin.cdx.json crates/jeton-mint/*.cdx.json

cd target/dist
sha256sum jeton jeton-mint jeton.cdx.json | tee SHA256SUMS
