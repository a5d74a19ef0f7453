#!/usr/bin/env bash
# Prints a contact for the packages, or nothing if there is none.
#
#   contact.sh maintainer   from CONTACTS, or else the author of this commit's release tag, or else
#                           the GitHub user who pushed that tag, because a lightweight tag has no author
#   contact.sh security     from CONTACTS, or else the private reporting page of the GitHub repository
set -euo pipefail
cd "$(dirname "$0")/.."
role=${1:?usage: contact.sh maintainer|security}

tagger() {
    git --git-dir=.git tag --list 'v[0-9]*' --points-at HEAD --sort=-taggerdate \
        --format='%(if)%(taggername)%(then)%(taggername) %(taggeremail)%(end)' 2>/dev/null | sed -n 1p || true
}

contact=$(sed -n "s/^$role: *//p" CONTACTS)
if [ -z "$contact" ] && [ "$role" = maintainer ]; then
    contact=$(tagger)
    if [ -z "$contact" ] && [ -n "${GITHUB_ACTOR_ID:-}" ]; then
        # GitHub gives each account this address for its commits.
        contact="$GITHUB_ACTOR <$GITHUB_ACTOR_ID+$GITHUB_ACTOR@users.noreply.${GITHUB_SERVER_URL#https://}>"
    fi
elif [ -z "$contact" ] && [ -n "${GITHUB_REPOSITORY:-}" ]; then
    contact=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/security/advisories/new
fi
echo "$contact"
