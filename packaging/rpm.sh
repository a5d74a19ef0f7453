#!/usr/bin/env bash
# Builds the RPM package from a program: packaging/rpm.sh PROGRAM DIRECTORY
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath "$1") to=$2
command -v rpmbuild >/dev/null || {
    printf 'error: rpmbuild is missing\nhint: apt-get install rpm\n' >&2
    exit 1
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rpmbuild -bb --quiet "$here/rpm/jeton.spec" --define "_topdir $work" --define "program $program" \
    --define "maintainer $("$here/contact.sh" maintainer)" \
    --define "packaging $here" --define "version $("$program" --version | cut -d' ' -f2)"
mkdir -p "$to"
cp -v "$work"/RPMS/*/*.rpm "$to/"
