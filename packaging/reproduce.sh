#!/usr/bin/env bash
# Builds the last commit in two directories with dist.sh, and checks that the files are the same.
#
#   reproduce.sh [TARGET]
set -euo pipefail
repository=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Both at once: the repository may get another commit during a build.
git clone -q "$repository" "$work/one"
git clone -q "$work/one" "$work/another/directory"
for directory in one another/directory; do
    "$work/$directory/packaging/dist.sh" "$@"
done
cmp "$work"/{one,another/directory}/target/dist/SHA256SUMS || {
    printf 'error: the two builds differ\n' >&2
    exit 1
}
echo 'the two builds are the same'
