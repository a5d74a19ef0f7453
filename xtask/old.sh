#!/usr/bin/env bash
# Builds the program of a release from the git history, as target/old/jeton.
#
#   old.sh COMMIT
#
# It takes the dependencies that have not changed from the build of the tests.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=${1:?usage: old.sh COMMIT}
old=target/old
[ ! -e "$old/of-$commit" ] || exit 0
git cat-file -e "$commit^{commit}" || {
    printf 'error: the git history lacks %s\nhint: git fetch --unshallow\n' "$commit" >&2
    exit 1
}

rm -rf "$old"
mkdir -p "$old/source"
git archive "$commit" | tar -x -C "$old/source"
# New dates, or cargo would take what it has built from an earlier release.
find "$old/source/src" -type f -exec touch {} +
# The build directory is shared, and the finished programs are not. The first two settings are the
# present ones, so that cargo takes the same dependencies. With the third, it tells this package
# from the present one even if both have the same version.
CARGO_BUILD_BUILD_DIR=$PWD/target "${CARGO:-cargo}" build --locked --bin jeton --test minter \
    --manifest-path "$old/source/Cargo.toml" --target-dir "$old/built" \
    --config profile.dev.debug=false \
    --config profile.dev.package.aws-lc-sys.opt-level=0 \
    --config profile.dev.package.jeton.incremental=false
cp "$old/built/debug/jeton" "$old/jeton"
rm -rf "$old/source" "$old/built"
touch "$old/of-$commit"
