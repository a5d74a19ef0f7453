#!/usr/bin/env bash
# Prints a contact of the file CONTACTS.
#
#   contact.sh maintainer|security [--required]
#
# Packages must name a maintainer, so one that is empty prints as nobody, unless it is required.
set -euo pipefail
contact=$(sed -n "s/^${1:?usage: contact.sh maintainer|security [--required]}: *//p" "$(dirname "$0")/../CONTACTS")
if [ -z "$contact" ] && [ "${2:-}" = --required ]; then
    printf 'error: CONTACTS has no %s\nhint: fill it in\n' "$1" >&2
    exit 1
fi
echo "${contact:-nobody <nobody@invalid>}"
