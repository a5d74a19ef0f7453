#!/usr/bin/env bash
# Checks that DIRECTORY contains all files of a release, adds the licenses and SHA256SUMS, and prints
# the release notes. GITHUB_SERVER_URL and GITHUB_REPOSITORY give their addresses.
#
#   release.sh VERSION DIRECTORY
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cd "${2:?usage: release.sh VERSION DIRECTORY}"
version=$1
repository=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY

cp "$here/THIRD-PARTY-LICENSES.txt" .
sha256sum "jeton_${version}"_{amd64,arm64}.deb "jeton-$version-1".{x86_64,aarch64}.rpm \
    jeton-linux-{x86_64,arm64}{,.cdx.json} jeton-image-{amd64,arm64}.tar.gz \
    jeton-mint-{linux,macos}-{x86_64,arm64} jeton-mint-windows-x86_64.exe \
    THIRD-PARTY-LICENSES.txt >SHA256SUMS

sed -e "s|@VERSION@|$version|g" \
    -e "s|@REPOSITORY@|$GITHUB_REPOSITORY|g" \
    -e "s|@DOWNLOAD@|$repository/releases/download/v$version|g" \
    -e "s|@SOURCE@|$repository/blob/v$version|g" \
    -e "s|@IMAGE@|ghcr.io/${GITHUB_REPOSITORY,,}:$version|g" "$here/release-notes.md.in"
