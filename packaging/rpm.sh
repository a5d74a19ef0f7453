#!/usr/bin/env bash
# Builds the RPM package from a program: packaging/rpm.sh PROGRAM DIRECTORY
# With --check instead, it only checks for its tools.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
command -v rpmbuild >/dev/null || {
    printf 'error: rpmbuild is missing\nhint: sudo dnf install rpm-build, or sudo apt-get install rpm\n' >&2
    exit 1
}
[ "$1" != --check ] || exit 0
program=$(realpath "$1") to=$2
version=$("$here/cross.sh" run "$program" --version | cut -d' ' -f2)
cpu=$("$here/cross.sh" cpu "$program")
maintainer=$("$here/contact.sh" maintainer)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rpmbuild -bb --quiet "$here/rpm/jeton.spec" ${cpu:+--target "$cpu-linux"} --define "_topdir $work" \
    --define "program $program" ${maintainer:+--define "maintainer ${maintainer//%/%%}"} \
    --define "packaging $here" --define "version $version"
mkdir -p "$to"
cp -v "$work"/RPMS/*/*.rpm "$to/"
